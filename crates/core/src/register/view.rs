//! The knowledge of one client about a register, and about the clock of its server.

use std::ops::Range;
use std::time::Duration;

use super::state::{Foreign, LineEntry, Pace, RegisterState};
use crate::{ClaimId, Moment, Note, Party};

/// How long a register stays after it was last needed.
pub const IDLE: Duration = Duration::from_mins(10);

/// No read is taken to be staler than this. The clean-up deletes no register so soon.
const STALEST: Duration = Duration::from_mins(5);

/// The facts about a service that the rules depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// The step of the server's clock.
    pub resolution: Duration,
    /// The greatest difference between the clocks of the service.
    pub skew: Duration,
    /// The most claims in a line.
    pub longest_line: usize,
    /// Whether other programs hold keys too.
    pub has_foreigners: bool,
    /// Whether a read may miss an acknowledged write. Each answer then needs a write.
    pub stale_reads: bool,
}

impl Bounds {
    /// How much later than its TTL a claim has aged.
    #[must_use]
    pub const fn lapse_delay(&self) -> Duration {
        self.skew.saturating_add(self.resolution.saturating_mul(2))
    }

    /// Whether the clock is exact enough to tell the time left of every lease.
    #[must_use]
    pub const fn is_exact(&self) -> bool {
        self.lapse_delay().as_millis() <= 50
    }
}

/// The server's time in an answer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Timestamp {
    /// The time since 1970, rounded down to the resolution.
    pub time: Duration,
    /// When the request was sent.
    pub sent: Moment,
    /// When the answer arrived.
    pub answered: Moment,
}

/// The prospect of a claim that waits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Turn {
    /// It should enter again: it would be granted, or find room in the line.
    Now,
    /// It has to wait.
    Later {
        /// The number of waiters ahead of it.
        rank: usize,
        /// When a claim ahead of it lapses, unless it is renewed.
        lapse: Option<Moment>,
    },
}

/// The last contents of a register that a client saw, and since when it has seen each beat.
#[derive(Debug, Clone, Default)]
pub struct View {
    pub(super) state: Option<RegisterState>,
    pub(super) shown: Option<Foreign>,
    pub(super) stamp: Timestamp,
    /// The likely time of the server when the answer arrived. Several answers of a coarse clock
    /// tell more than one.
    likely: Duration,
    beats: Vec<(ClaimId, u64, Moment)>,
    shown_since: Moment,
    /// The hints that came with beats.
    paces: Vec<(u64, Pace)>,
    /// The beats that this client wrote.
    own_beats: Vec<u64>,
    own_write: Option<OwnWrite>,
    /// Whether the contents may be older than `own_write`.
    is_behind: bool,
    /// The greatest fence that the client saw, also before a deletion.
    pub(super) greatest_fence: u64,
}

/// The last acknowledged write of a client.
#[derive(Debug, Clone, Copy)]
struct OwnWrite {
    beat: u64,
    fence: u64,
    /// The time in its answer.
    time: Duration,
}

impl OwnWrite {
    /// Whether these contents show that they are not older than this write.
    fn precedes(&self, state: &RegisterState, bounds: &Bounds) -> bool {
        let latest = (self.time + bounds.resolution).saturating_add(bounds.skew);
        let is_later = |entry: &LineEntry| entry.beat == self.beat || entry.renewed > latest;
        state.fence > self.fence || state.line.iter().any(is_later)
    }
}

impl View {
    /// Notes the answer to a read, or to a write. `state` is `None` if there is no register.
    pub fn observe(
        &mut self,
        state: Option<RegisterState>,
        shown: Option<Foreign>,
        stamp: Timestamp,
        bounds: &Bounds,
    ) {
        // A beat may have been written just before the answer, so the watch begins at its arrival.
        let line = state.iter().flat_map(|state| &state.line);
        let since = |entry| self.seen_since(entry).unwrap_or(stamp.answered);
        self.beats = line.map(|entry| (entry.id, entry.beat, since(entry))).collect();
        if shown != self.shown {
            self.shown_since = stamp.answered;
        }
        let at_sending = self.estimate(stamp.sent).min(stamp.time + bounds.resolution);
        self.likely = stamp.time.max(at_sending + stamp.answered.since(stamp.sent));
        let beats = &self.beats;
        let is_in_line = |beat: u64| beats.iter().any(|(_, it, _)| *it == beat);
        self.paces.retain(|(beat, _)| is_in_line(*beat));
        self.own_beats.retain(|beat| is_in_line(*beat));
        self.is_behind = self.own_write.is_some_and(|own| {
            stamp.time < own.time + STALEST
                && !state.as_ref().is_some_and(|state| own.precedes(state, bounds))
        });
        self.greatest_fence = self.greatest_fence.max(state.as_ref().map_or(0, |it| it.fence));
        (self.state, self.shown, self.stamp) = (state, shown, stamp);
    }

    /// Notes that the last answer shows a write of this client, which had this `beat`.
    pub fn wrote(&mut self, beat: u64) {
        let fence = self.state.as_ref().map_or(0, |state| state.fence);
        self.own_write = Some(OwnWrite { beat, fence, time: self.stamp.time });
        self.own_beats.push(beat);
        self.is_behind = false;
    }

    /// Notes that the last answer follows the writes with these beats.
    pub fn follows(&mut self, beats: &[u64]) {
        self.is_behind &= !self.own_write.is_some_and(|own| beats.contains(&own.beat));
    }

    /// Whether the contents may be older than the last write of this client. Each answer then needs
    /// a write.
    #[must_use]
    pub const fn is_behind(&self) -> bool {
        self.is_behind
    }

    /// Whether this client wrote the beat of a claim in the line.
    #[must_use]
    pub fn is_own(&self, beat: u64) -> bool {
        self.own_beats.contains(&beat)
    }

    /// Notes the hint that came with a beat in the last answer.
    pub fn note_pace(&mut self, beat: u64, pace: Pace) {
        if pace != Pace::default() && self.pace(beat) == Pace::default() {
            self.paces.push((beat, pace));
        }
    }

    /// The hint that came with a beat.
    #[must_use]
    pub fn pace(&self, beat: u64) -> Pace {
        self.paces.iter().find(|(it, _)| *it == beat).map(|(_, pace)| *pace).unwrap_or_default()
    }

    /// The contents; `None` if there is no register.
    #[must_use]
    pub const fn state(&self) -> Option<&RegisterState> {
        self.state.as_ref()
    }

    /// When the last answer arrived.
    #[must_use]
    pub const fn answered(&self) -> Moment {
        self.stamp.answered
    }

    /// The likely time of the server. It is no bound, so no lease and no fence depends on it.
    #[must_use]
    pub fn estimate(&self, now: Moment) -> Duration {
        self.likely + now.since(self.stamp.answered)
    }

    /// Where the server's clock should be when a write arrives that is sent now. Only the server
    /// can tell whether this is true.
    #[must_use]
    pub fn presumed(&self, now: Moment) -> Range<Duration> {
        let passed = now.since(self.stamp.answered);
        let drift = (passed / 1000).min(Duration::from_millis(20));
        let start = self.stamp.time + passed.saturating_sub(drift);
        let trip = self.stamp.answered.since(self.stamp.sent);
        start..start + trip * 2 + Duration::from_millis(250)
    }

    /// Whether a write can do without a read: nothing here may have lapsed, and the bounds of the
    /// server's time are still close enough for a lease of `ttl`.
    #[must_use]
    pub fn is_recent(&self, now: Moment, ttl: Duration, bounds: &Bounds) -> bool {
        let latest = self.latest(now, bounds);
        now.since(self.stamp.sent) <= ttl
            && self.foreign(bounds).is_none()
            && self.state.as_ref().is_some_and(|state| {
                state.line.iter().all(|entry| latest < entry.until)
                    && state.record.iter().all(|record| latest < record.until)
            })
    }

    /// Whether the claim holds, and no other program has overwritten its hold.
    #[must_use]
    pub fn holds(&self, id: ClaimId, bounds: &Bounds) -> bool {
        let mut holders = self.state.iter().flat_map(RegisterState::holders);
        !self.is_overwritten(bounds) && holders.any(|entry| entry.id == id && !entry.is_ousted)
    }

    /// Whether the register may be deleted. All clocks have then passed its last fence.
    #[must_use]
    pub fn is_idle(&self, bounds: &Bounds) -> bool {
        let is_old = |state: &RegisterState| self.has_aged(state.needed_until() + IDLE, bounds);
        self.foreign(bounds).is_none() && self.state.as_ref().is_some_and(is_old)
    }

    /// The claims that have not lapsed, as others see them. Holders have a fence.
    pub fn parties<'a>(&'a self, bounds: &'a Bounds) -> impl Iterator<Item = Party> + 'a {
        let (line, now) = (self.state.iter().flat_map(|state| &state.line), self.answered());
        let living = line.filter(move |entry| self.lapses_at(entry, bounds) > now);
        living.map(move |entry| self.party(entry, now, bounds))
    }

    /// An upper bound of the clock that answered. It may run faster than ours by a tenth.
    pub(super) fn latest(&self, now: Moment, bounds: &Bounds) -> Duration {
        let passed = now.since(self.stamp.sent);
        self.stamp.time + bounds.resolution + passed + passed / 10
    }

    /// A lower bound of the clock that answered.
    pub(super) fn earliest(&self, now: Moment) -> Duration {
        self.stamp.time + now.since(self.stamp.answered) * 9 / 10
    }

    /// Whether each clock of the service had passed `until` when it answered.
    pub(super) fn has_aged(&self, until: Duration, bounds: &Bounds) -> bool {
        self.stamp.time >= until.saturating_add(bounds.skew)
    }

    /// Whether the owner may still use a claim. Others wait longer, for the skew.
    pub(super) fn is_usable(&self, entry: &LineEntry) -> bool {
        !entry.is_ousted && self.stamp.time < entry.until
    }

    /// About how long ago the last renewal of a claim was sent.
    pub(super) fn age(&self, entry: &LineEntry, now: Moment) -> Duration {
        let latest = entry.until.saturating_sub(entry.ttl);
        let sent = if entry.renewed.is_zero() { latest } else { (entry.renewed + latest) / 2 };
        let watched = now.since(self.seen_since(entry).unwrap_or(now));
        self.estimate(now).saturating_sub(sent).max(watched)
    }

    /// When the watch proves that a claim has lapsed. The origin if it has aged.
    pub(super) fn lapses_at(&self, entry: &LineEntry, bounds: &Bounds) -> Moment {
        if self.has_aged(entry.until, bounds) {
            return Moment::ORIGIN;
        }
        self.seen_since(entry).unwrap_or(self.stamp.answered) + entry.ttl
    }

    /// The holder of another program, and the same moment for it.
    pub(super) fn foreign(&self, bounds: &Bounds) -> Option<(&Foreign, Moment)> {
        let shown = self.shown.as_ref().filter(|_| self.is_overwritten(bounds))?;
        let lease = self.state.as_ref().and_then(|state| state.foreign.as_ref());
        let lease = lease.filter(|lease| lease.beat == shown.renewal());
        let has_aged = lease.is_some_and(|lease| self.has_aged(lease.until, bounds));
        Some((shown, if has_aged { Moment::ORIGIN } else { self.shown_since + shown.ttl }))
    }

    /// Whether other programs see another holder than the one that we wrote, or none.
    pub(super) fn is_overwritten(&self, bounds: &Bounds) -> bool {
        let ours = self.state.as_ref().map(|state| &state.identity);
        bounds.has_foreigners
            && self.shown.as_ref().is_none_or(|shown| Some(&shown.identity) != ours)
    }

    pub(super) fn party(&self, entry: &LineEntry, now: Moment, bounds: &Bounds) -> Party {
        // A watcher may end the claim one TTL after its renewal, which is before `until` unless
        // the lease is short.
        let latest = self.latest(now, bounds).saturating_add(bounds.skew);
        let certain =
            (entry.renewed + entry.ttl).min(entry.until).saturating_sub(latest).min(entry.ttl);
        // A coarse clock would call a lease over that has seconds left.
        let is_telling = bounds.is_exact() || certain > bounds.lapse_delay();
        let left = if self.is_usable(entry) {
            is_telling.then_some(certain)
        } else {
            Some(Duration::ZERO)
        };
        Party {
            claim: Some(entry.id),
            owner: entry.owner.clone(),
            note: entry.note.clone(),
            fence: entry.fence,
            age: Some(self.estimate(now).saturating_sub(entry.since)),
            left,
            ..Party::new(entry.share.units, entry.share.limit)
        }
    }

    fn seen_since(&self, entry: &LineEntry) -> Option<Moment> {
        let mut beats = self.beats.iter();
        beats.find(|(id, beat, _)| (*id, *beat) == (entry.id, entry.beat)).map(|(.., since)| *since)
    }
}

impl Foreign {
    pub(super) fn party(&self) -> Party {
        let name = &self.identity[..self.identity.floor_char_boundary(Note::MAX_BYTES)];
        Party { owner: Note::new(name).unwrap_or_default(), ..Party::new(1, 1) }
    }
}
