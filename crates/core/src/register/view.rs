//! One client's view of a register (the compare-and-set value that holds a key's state) and of its
//! server's clock.
//!
//! A claim's *beat* is a random number that each renewal changes. A claim has expired once the
//! client has *watched* the same beat for a whole TTL, or once it has *aged* out by the server's
//! clock.

use std::ops::Range;
use std::time::Duration;

use super::state::{Foreign, LineEntry, Pace, RegisterState};
use crate::{ClaimId, Moment, Note, Party};

/// How long a register is kept after it was last needed.
pub const IDLE: Duration = Duration::from_mins(10);

/// How far a stale read is assumed to lag at most. Cleanup never deletes a register this soon after
/// a write.
const MAX_READ_STALENESS: Duration = Duration::from_mins(5);

/// The limits of a service that the rules depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// The resolution of the server's clock.
    pub resolution: Duration,
    /// The maximum skew between the service's clocks.
    pub skew: Duration,
    /// The maximum number of claims in a queue.
    pub longest_line: usize,
    /// Whether other programs also hold keys.
    pub has_foreigners: bool,
    /// Whether a read may miss an acknowledged write. If so, every response needs a write.
    pub stale_reads: bool,
}

impl Bounds {
    /// Returns how long after its TTL a claim has aged out.
    #[must_use]
    pub const fn lapse_delay(&self) -> Duration {
        self.skew.saturating_add(self.resolution.saturating_mul(2))
    }

    /// Returns whether the clock is precise enough to report every lease's remaining time.
    #[must_use]
    pub const fn is_exact(&self) -> bool {
        self.lapse_delay().as_millis() <= 50
    }
}

/// The server's time, as reported in a response.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Timestamp {
    /// The time since 1970, rounded down to the resolution.
    pub time: Duration,
    /// When the request was sent.
    pub sent: Moment,
    /// When the response arrived.
    pub answered: Moment,
}

/// Whether a waiting claim can proceed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Turn {
    /// It should enter again, because it would be granted or find room in the queue.
    Now,
    /// It must keep waiting.
    Later {
        /// The number of waiters ahead of it.
        rank: usize,
        /// When a claim ahead of it expires unless it is renewed.
        lapse: Option<Moment>,
    },
}

/// The last register contents that a client saw, and when it first saw each beat.
#[derive(Debug, Clone, Default)]
pub struct View {
    pub(super) state: Option<RegisterState>,
    pub(super) shown: Option<Foreign>,
    pub(super) stamp: Timestamp,
    /// The estimated server time when the response arrived. With a coarse clock, several responses
    /// give a better estimate than one.
    estimated_time: Duration,
    beats: Vec<(ClaimId, u64, Moment)>,
    shown_since: Moment,
    /// The latency hints that came with beats.
    paces: Vec<(u64, Pace)>,
    own_beats: Vec<u64>,
    own_write: Option<OwnWrite>,
    /// Whether the contents may be older than `own_write`.
    is_behind: bool,
    /// The greatest fencing token seen, including before a deletion.
    pub(super) greatest_fence: u64,
}

/// This client's last acknowledged write.
#[derive(Debug, Clone, Copy)]
struct OwnWrite {
    beat: u64,
    fence: u64,
    /// The server time in the write's response.
    time: Duration,
}

impl OwnWrite {
    /// Whether `state` is provably at least as new as this write.
    fn precedes(&self, state: &RegisterState, bounds: &Bounds) -> bool {
        let latest = (self.time + bounds.resolution).saturating_add(bounds.skew);
        let is_later = |entry: &LineEntry| entry.beat == self.beat || entry.renewed > latest;
        state.fence > self.fence || state.line.iter().any(is_later)
    }
}

impl View {
    /// Records the response to a read or write. `state` is `None` if the register does not exist.
    pub fn observe(
        &mut self,
        state: Option<RegisterState>,
        shown: Option<Foreign>,
        stamp: Timestamp,
        bounds: &Bounds,
    ) {
        // A beat may have been written just before the response, so watch it from the arrival time.
        let line = state.iter().flat_map(|state| &state.line);
        let since = |entry| self.seen_since(entry).unwrap_or(stamp.answered);
        self.beats = line.map(|entry| (entry.id, entry.beat, since(entry))).collect();
        if shown != self.shown {
            self.shown_since = stamp.answered;
        }
        let at_sending = self.estimate(stamp.sent).min(stamp.time + bounds.resolution);
        self.estimated_time = stamp.time.max(at_sending + stamp.answered.since(stamp.sent));
        let beats = &self.beats;
        let is_in_line = |beat: u64| beats.iter().any(|(_, it, _)| *it == beat);
        self.paces.retain(|(beat, _)| is_in_line(*beat));
        self.own_beats.retain(|beat| is_in_line(*beat));
        self.is_behind = self.own_write.is_some_and(|own| {
            stamp.time < own.time + MAX_READ_STALENESS
                && !state.as_ref().is_some_and(|state| own.precedes(state, bounds))
        });
        self.greatest_fence = self.greatest_fence.max(state.as_ref().map_or(0, |it| it.fence));
        (self.state, self.shown, self.stamp) = (state, shown, stamp);
    }

    /// Records that the last response reflects this client's write with `beat`.
    pub fn wrote(&mut self, beat: u64) {
        let fence = self.state.as_ref().map_or(0, |state| state.fence);
        self.own_write = Some(OwnWrite { beat, fence, time: self.stamp.time });
        self.own_beats.push(beat);
        self.is_behind = false;
    }

    /// Records that the last response comes after the writes with these beats.
    pub fn follows(&mut self, beats: &[u64]) {
        self.is_behind &= !self.own_write.is_some_and(|own| beats.contains(&own.beat));
    }

    /// Returns whether the contents may predate this client's last write. If so, every response
    /// needs a write.
    #[must_use]
    pub const fn is_behind(&self) -> bool {
        self.is_behind
    }

    /// Returns whether this client wrote the given beat of a queued claim.
    #[must_use]
    pub fn is_own(&self, beat: u64) -> bool {
        self.own_beats.contains(&beat)
    }

    /// Records the latency hint that came with a beat in the last response.
    pub fn note_pace(&mut self, beat: u64, pace: Pace) {
        if pace != Pace::default() && self.pace(beat) == Pace::default() {
            self.paces.push((beat, pace));
        }
    }

    /// Returns the latency hint for a beat.
    #[must_use]
    pub fn pace(&self, beat: u64) -> Pace {
        self.paces.iter().find(|(it, _)| *it == beat).map(|(_, pace)| *pace).unwrap_or_default()
    }

    /// Returns the contents, or `None` if the register does not exist.
    #[must_use]
    pub const fn state(&self) -> Option<&RegisterState> {
        self.state.as_ref()
    }

    /// Returns when the last response arrived.
    #[must_use]
    pub const fn answered(&self) -> Moment {
        self.stamp.answered
    }

    /// Estimates the server's time. This is not a bound, so no lease or fencing token depends on
    /// it.
    #[must_use]
    pub fn estimate(&self, now: Moment) -> Duration {
        self.estimated_time + now.since(self.stamp.answered)
    }

    /// Returns the range in which the server's clock should be when a write sent now arrives. Only
    /// the server can verify this.
    #[must_use]
    pub fn presumed(&self, now: Moment) -> Range<Duration> {
        let passed = now.since(self.stamp.answered);
        let drift = (passed / 1000).min(Duration::from_millis(20));
        let start = self.stamp.time + passed.saturating_sub(drift);
        let trip = self.stamp.answered.since(self.stamp.sent);
        start..start + trip * 2 + Duration::from_millis(250)
    }

    /// Returns whether a write can skip the read: nothing here can have expired, and the bounds on
    /// the server's time are still tight enough for a lease of `ttl`.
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

    /// Returns whether the claim holds and no other program has overwritten its hold.
    #[must_use]
    pub fn holds(&self, id: ClaimId, bounds: &Bounds) -> bool {
        let mut holders = self.state.iter().flat_map(RegisterState::holders);
        !self.is_overwritten(bounds) && holders.any(|entry| entry.id == id && !entry.is_ousted)
    }

    /// Returns whether the register may be deleted. If so, all clocks have passed its last fencing
    /// token.
    #[must_use]
    pub fn is_idle(&self, bounds: &Bounds) -> bool {
        let is_old = |state: &RegisterState| self.has_aged(state.needed_until() + IDLE, bounds);
        self.foreign(bounds).is_none() && self.state.as_ref().is_some_and(is_old)
    }

    /// Returns the unexpired claims as other clients see them. Holders have a fencing token.
    pub fn parties<'a>(&'a self, bounds: &'a Bounds) -> impl Iterator<Item = Party> + 'a {
        let (line, now) = (self.state.iter().flat_map(|state| &state.line), self.answered());
        let unexpired = line.filter(move |entry| self.lapses_at(entry, bounds) > now);
        unexpired.map(move |entry| self.party(entry, now, bounds))
    }

    /// An upper bound on the responding server's clock, which may run 10% faster than ours.
    pub(super) fn latest(&self, now: Moment, bounds: &Bounds) -> Duration {
        let passed = now.since(self.stamp.sent);
        self.stamp.time + bounds.resolution + passed + passed / 10
    }

    /// A lower bound on the responding server's clock.
    pub(super) fn earliest(&self, now: Moment) -> Duration {
        self.stamp.time + now.since(self.stamp.answered) * 9 / 10
    }

    /// Whether all of the service's clocks had passed `until` at the time of the response.
    pub(super) fn has_aged(&self, until: Duration, bounds: &Bounds) -> bool {
        self.stamp.time >= until.saturating_add(bounds.skew)
    }

    /// Whether the owner may still use a claim. Other clients wait longer, to allow for skew.
    pub(super) fn is_usable(&self, entry: &LineEntry) -> bool {
        !entry.is_ousted && self.stamp.time < entry.until
    }

    /// Roughly how long ago a claim's last renewal was sent.
    pub(super) fn age(&self, entry: &LineEntry, now: Moment) -> Duration {
        let latest = entry.until.saturating_sub(entry.ttl);
        let sent = if entry.renewed.is_zero() { latest } else { (entry.renewed + latest) / 2 };
        let watched = now.since(self.seen_since(entry).unwrap_or(now));
        self.estimate(now).saturating_sub(sent).max(watched)
    }

    /// When watching proves that a claim has expired, or the origin if it has already aged out.
    pub(super) fn lapses_at(&self, entry: &LineEntry, bounds: &Bounds) -> Moment {
        if self.has_aged(entry.until, bounds) {
            return Moment::ORIGIN;
        }
        self.seen_since(entry).unwrap_or(self.stamp.answered) + entry.ttl
    }

    /// Another program's holder and its expiry, computed as in `lapses_at`.
    pub(super) fn foreign(&self, bounds: &Bounds) -> Option<(&Foreign, Moment)> {
        let shown = self.shown.as_ref().filter(|_| self.is_overwritten(bounds))?;
        let lease = self.state.as_ref().and_then(|state| state.foreign.as_ref());
        let lease = lease.filter(|lease| lease.beat == shown.renewal());
        let has_aged = lease.is_some_and(|lease| self.has_aged(lease.until, bounds));
        Some((shown, if has_aged { Moment::ORIGIN } else { self.shown_since + shown.ttl }))
    }

    /// Whether the published holder is missing or differs from the one that we wrote.
    pub(super) fn is_overwritten(&self, bounds: &Bounds) -> bool {
        let ours = self.state.as_ref().map(|state| &state.identity);
        bounds.has_foreigners
            && self.shown.as_ref().is_none_or(|shown| Some(&shown.identity) != ours)
    }

    pub(super) fn party(&self, entry: &LineEntry, now: Moment, bounds: &Bounds) -> Party {
        // A watcher may remove the claim one TTL after its renewal, which is before `until` unless
        // the lease is short.
        let latest = self.latest(now, bounds).saturating_add(bounds.skew);
        let certain =
            (entry.renewed + entry.ttl).min(entry.until).saturating_sub(latest).min(entry.ttl);
        // A coarse clock would report a lease as expired while it still has seconds left.
        let is_meaningful = bounds.is_exact() || certain > bounds.lapse_delay();
        let left = if self.is_usable(entry) {
            is_meaningful.then_some(certain)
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
