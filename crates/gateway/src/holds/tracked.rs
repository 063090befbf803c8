//! Tracks one claim's expiry and schedules the reaper's checks.
//!
//! The store does not record how a hold ended. The gateway therefore keeps checking a hold whose
//! renewal is late, until just before its lease expires. If it is gone by then, it was released,
//! possibly at another gateway. If it disappears later, it expired.

use std::time::Duration;

use leasehold::metrics::HoldMetrics;
use leasehold::{Grant, Moment};

/// Does not apply to a claim that is about to expire.
const PAUSE: Duration = Duration::from_secs(1);
/// The minimum time between the final check and the lease's expiry, if the TTL allows it.
const BRINK: Duration = Duration::from_millis(500);

/// A claim that was made, resumed or renewed at this gateway.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub(crate) struct TrackedClaim {
    pub(crate) grant: Grant,
    /// Whether this gateway may close the session. A caller's token may refer to another process's
    /// session, which has other claims.
    pub(crate) may_end: bool,
    /// Whether the claim has waited here. If so, the store handle tracks it until it is released.
    pub(crate) has_waited: bool,
    /// Only the granting gateway measures a hold, so that sums across gateways are correct.
    pub(crate) measured: Option<HoldMetrics>,
    /// When the next check is due, or `None` during a check.
    pub(crate) look: Option<Moment>,
    /// Whether the last check was inconclusive.
    pub(crate) has_failed: bool,
    since: Moment,
    /// The earliest time that the hold can expire. `None` for a queue position, or if the hold is
    /// renewed elsewhere and the store does not report its remaining time.
    ends: Option<Moment>,
    /// Only the store's value reflects renewals at other gateways.
    is_told: bool,
}

impl TrackedClaim {
    pub(crate) fn new(grant: &Grant, may_end: bool, now: Moment) -> Self {
        Self {
            grant: grant.clone(),
            may_end,
            has_waited: false,
            measured: None,
            look: Some(now + PAUSE),
            has_failed: false,
            since: now,
            ends: None,
            is_told: false,
        }
    }

    pub(crate) fn holds(&mut self, deadline: Moment, now: Moment) {
        let ends = deadline + self.drift();
        self.ends = self.ends.max(Some(ends));
        if self.look.is_some() {
            self.plan(now);
        }
    }

    /// The fraction of the holder's time that remains, or `None` if another gateway may have
    /// renewed it unnoticed.
    pub(crate) fn margin(&self, now: Moment) -> Option<f64> {
        let left = self.ends?.since(now);
        let margin = left.saturating_sub(self.drift()).div_duration_f64(self.grant.acts_for());
        (self.is_told || left > self.grant.ttl() / 2).then_some(margin.min(1.0))
    }

    /// Records that the claim had `left` remaining at the time `asked`.
    pub(crate) fn lives(&mut self, left: Option<Duration>, asked: Moment, lapse_delay: Duration) {
        let Some(ends) = self.ends else { return };
        self.is_told = left.is_some();
        self.ends = match left {
            Some(left) => Some(ends.max(asked + left)),
            // A ZooKeeper renewal extends the lease by up to two extra ticks.
            None => (asked < ends + lapse_delay * 3).then_some(ends),
        };
    }

    /// Whether a hold that is first found missing at `at` has expired.
    pub(crate) fn has_lapsed(&self, at: Moment) -> bool {
        self.ends.is_some_and(|ends| ends <= at)
    }

    pub(crate) fn plan(&mut self, now: Moment) {
        let ttl = self.grant.ttl();
        // Back off in proportion to the claim's age, so that a claim that finished elsewhere stays
        // tracked for about as long as it lasted.
        let usual = now + now.since(self.since).min(ttl).max(PAUSE);
        let brink = self.drift().max(BRINK.min(ttl / 3));
        self.look = Some(match self.ends {
            None => usual,
            Some(ends) if ends <= now => now + now.since(ends).min(ttl).max(PAUSE),
            Some(ends) if ends <= now + brink => ends,
            Some(ends) => usual.min(ends - brink.max(ends.since(now) / 2)),
        });
    }

    fn drift(&self) -> Duration {
        self.grant.ttl().saturating_sub(self.grant.acts_for())
    }
}
