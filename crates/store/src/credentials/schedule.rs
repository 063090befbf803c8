//! Decides when to fetch credentials. These rules perform no I/O and read no clock.

use std::time::Duration;

use leasehold_core::Moment;

/// The delay between fetches while logins or fetches are failing.
const PAUSES: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(30));
/// These delays are longer, because most denials are intentional.
const DENIAL_PAUSES: (Duration, Duration) = (Duration::from_secs(5), Duration::from_mins(1));
/// Some tools return the same token until it expires, so its lifetime shrinks with each fetch.
const LEAST_REFRESH: Duration = Duration::from_secs(1);
/// For a first login, credentials this recent are assumed not to be expired or replaced.
const FRESH: Duration = Duration::from_secs(10);
const WARN_EVERY: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct Schedule {
    /// When the last fetch finished.
    asked: Option<Moment>,
    answered: Option<Moment>,
    lifetime: Option<Duration>,
    is_refused: bool,
    refused_since: Option<Moment>,
    failing_since: Option<Moment>,
    /// The first and last denial in a series.
    denials: Option<(Moment, Moment)>,
    warned: Option<Moment>,
}

impl Schedule {
    pub(super) fn answered(&mut self, now: Moment, lifetime: Option<Duration>) {
        (self.asked, self.answered) = (Some(now), Some(now));
        (self.is_refused, self.failing_since) = (false, None);
        // An expiry in the past may be due to a wrong clock, so let the server decide.
        self.lifetime = lifetime.filter(|lifetime| !lifetime.is_zero());
    }

    pub(super) fn failed(&mut self, now: Moment) {
        self.asked = Some(now);
        self.failing_since.get_or_insert(now);
    }

    /// Returns whether this is the first rejection since a successful login.
    pub(super) fn refused(&mut self, now: Moment) -> bool {
        self.is_refused = true;
        let is_first = self.refused_since.is_none();
        if is_first {
            // The first rejection usually indicates a rotation, so fetch without delay.
            (self.refused_since, self.asked) = (Some(now), None);
        }
        is_first
    }

    /// Returns whether this denied request starts a series.
    pub(super) fn denied(&mut self, now: Moment) -> bool {
        let series = self.denials.filter(|(_, last)| now.since(*last) < DENIAL_PAUSES.1);
        self.denials = Some((series.map_or(now, |(first, _)| first), now));
        self.asked = series.and(self.asked);
        series.is_none()
    }

    pub(super) fn doubts_denial(&self) -> bool {
        self.asked.zip(self.denials).is_none_or(|(asked, (first, last))| {
            last >= asked + (asked.since(first) / 4).clamp(DENIAL_PAUSES.0, DENIAL_PAUSES.1)
        })
    }

    pub(super) fn accepted(&mut self) {
        (self.is_refused, self.refused_since) = (false, None);
    }

    /// Whether there are no cached credentials that are likely to work.
    pub(super) fn is_stale(&self, now: Moment) -> bool {
        let is_expired = |at: Moment| self.lifetime.is_some_and(|lifetime| at + lifetime <= now);
        self.is_refused || self.answered.is_none_or(is_expired)
    }

    /// Whether the source responded recently, and not before `since`.
    pub(super) fn is_fresh(&self, now: Moment, since: Moment) -> bool {
        self.answered.is_some_and(|at| at >= since && now.since(at) < FRESH)
    }

    /// The earliest time for the next fetch, which may cost money or create a user. The delay is a
    /// quarter of the outage so far, so it prolongs the outage by at most a quarter.
    pub(super) fn not_before(&self) -> Moment {
        let trouble = self.refused_since.into_iter().chain(self.failing_since).min();
        self.asked.zip(trouble).map_or(Moment::ORIGIN, |(asked, since)| {
            asked + (asked.since(since) / 4).clamp(PAUSES.0, PAUSES.1)
        })
    }

    pub(super) fn refresh_at(&self) -> Option<Moment> {
        let due = self.answered? + (self.lifetime? / 3 * 2).max(LEAST_REFRESH);
        Some(due.max(self.not_before()))
    }

    /// Returns whether a warning is due, and if so records it as logged.
    pub(super) fn warns(&mut self, now: Moment) -> bool {
        let is_due = self.warned.is_none_or(|at| now.since(at) >= WARN_EVERY);
        if is_due {
            self.warned = Some(now);
        }
        is_due
    }
}
