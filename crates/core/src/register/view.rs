//! The knowledge of one client about a register, and about the clock of its server.

use std::time::Duration;

use super::state::{Foreign, LineEntry, RegisterState};
use crate::{ClaimId, Moment, Note, Party};

/// How long a register stays after it was last needed.
pub const IDLE: Duration = Duration::from_mins(10);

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
        (self.state, self.shown, self.stamp) = (state, shown, stamp);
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

    /// The likely time of the server. It is no bound, so no lease depends on it.
    #[must_use]
    pub fn estimate(&self, now: Moment) -> Duration {
        self.likely + now.since(self.stamp.answered)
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
        // A watcher may end the claim one TTL after its renewal, which is before `until`.
        let latest = self.latest(now, bounds).saturating_add(bounds.skew);
        let certain = (entry.renewed + entry.ttl).saturating_sub(latest).min(entry.ttl);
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
