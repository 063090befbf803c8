//! Decides when to fetch credentials. These rules perform no I/O and read no clock.
//!
//! A *rejection* is a failed login. A *denial* is a permission error on a request after a login.

use std::time::Duration;

use leasehold_core::Moment;

/// The delay between fetches while logins or fetches are failing.
const RETRY_DELAY_RANGE: (Duration, Duration) =
    (Duration::from_millis(100), Duration::from_secs(30));
/// The delay between fetches after denials. It is longer, because most denials are intentional.
const DENIAL_DELAY_RANGE: (Duration, Duration) = (Duration::from_secs(5), Duration::from_mins(1));
/// Keeps refreshes from getting ever more frequent. Some tools return the same token until it
/// expires, so its remaining lifetime shrinks with each fetch.
const MIN_REFRESH_INTERVAL: Duration = Duration::from_secs(1);
/// For a first login, credentials this recent are assumed not to be expired or replaced.
const MAX_FRESH_AGE: Duration = Duration::from_secs(10);
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct Schedule {
    /// When the last fetch finished.
    last_fetch: Option<Moment>,
    last_success: Option<Moment>,
    lifetime: Option<Duration>,
    is_rejected: bool,
    rejected_since: Option<Moment>,
    failing_since: Option<Moment>,
    /// The first and last denial in a series.
    denials: Option<(Moment, Moment)>,
    warned: Option<Moment>,
}

impl Schedule {
    pub(super) fn succeeded(&mut self, now: Moment, lifetime: Option<Duration>) {
        (self.last_fetch, self.last_success) = (Some(now), Some(now));
        (self.is_rejected, self.failing_since) = (false, None);
        // An expiry in the past may be due to a wrong clock, so let the server decide.
        self.lifetime = lifetime.filter(|lifetime| !lifetime.is_zero());
    }

    pub(super) fn failed(&mut self, now: Moment) {
        self.last_fetch = Some(now);
        self.failing_since.get_or_insert(now);
    }

    /// Returns whether this is the first rejection since a successful login.
    pub(super) fn rejected(&mut self, now: Moment) -> bool {
        self.is_rejected = true;
        let is_first = self.rejected_since.is_none();
        if is_first {
            // The first rejection usually indicates a rotation, so fetch without delay.
            (self.rejected_since, self.last_fetch) = (Some(now), None);
        }
        is_first
    }

    /// Returns whether this denied request starts a series.
    pub(super) fn denied(&mut self, now: Moment) -> bool {
        let series = self.denials.filter(|(_, last)| now.since(*last) < DENIAL_DELAY_RANGE.1);
        self.denials = Some((series.map_or(now, |(first, _)| first), now));
        self.last_fetch = series.and(self.last_fetch);
        series.is_none()
    }

    pub(super) fn should_fetch_after_denial(&self) -> bool {
        self.last_fetch.zip(self.denials).is_none_or(|(last_fetch, (first, last))| {
            last >= last_fetch
                + (last_fetch.since(first) / 4).clamp(DENIAL_DELAY_RANGE.0, DENIAL_DELAY_RANGE.1)
        })
    }

    pub(super) fn accepted(&mut self) {
        (self.is_rejected, self.rejected_since) = (false, None);
    }

    /// Whether there are no cached credentials that are likely to work.
    pub(super) fn is_stale(&self, now: Moment) -> bool {
        let is_expired = |at: Moment| self.lifetime.is_some_and(|lifetime| at + lifetime <= now);
        self.is_rejected || self.last_success.is_none_or(is_expired)
    }

    /// Whether the source responded recently, and not before `since`.
    pub(super) fn is_fresh(&self, now: Moment, since: Moment) -> bool {
        self.last_success.is_some_and(|at| at >= since && now.since(at) < MAX_FRESH_AGE)
    }

    /// The earliest time for the next fetch, which may cost money or create a user. The delay is a
    /// quarter of the outage so far, so it prolongs the outage by at most a quarter.
    pub(super) fn not_before(&self) -> Moment {
        let outage_start = self.rejected_since.into_iter().chain(self.failing_since).min();
        self.last_fetch.zip(outage_start).map_or(Moment::ORIGIN, |(last_fetch, since)| {
            last_fetch
                + (last_fetch.since(since) / 4).clamp(RETRY_DELAY_RANGE.0, RETRY_DELAY_RANGE.1)
        })
    }

    pub(super) fn refresh_at(&self) -> Option<Moment> {
        let due = self.last_success? + (self.lifetime? / 3 * 2).max(MIN_REFRESH_INTERVAL);
        Some(due.max(self.not_before()))
    }

    /// Returns whether a warning is due, and if so records it as logged.
    pub(super) fn should_warn(&mut self, now: Moment) -> bool {
        let is_due = self.warned.is_none_or(|at| now.since(at) >= WARNING_INTERVAL);
        if is_due {
            self.warned = Some(now);
        }
        is_due
    }
}
