//! Tracks when one hold or queue position expires, and schedules the checks in which `reaper.rs`
//! asks the store whether it still exists.
//!
//! The store does not record how a hold ended. The gateway therefore keeps checking a hold whose
//! renewal is late, until just before its lease expires. If it is gone by then, it was released,
//! possibly at another gateway. If it disappears later, it expired.

use std::time::Duration;

use leasehold::metrics::HoldMetrics;
use leasehold::{Grant, Moment};

/// The minimum time between checks of a claim, unless it is about to expire.
const MIN_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The minimum time between the final check and the lease's expiry, if the TTL allows it.
const FINAL_CHECK_MARGIN: Duration = Duration::from_millis(500);

/// A claim that was made, resumed or renewed at this gateway.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub(crate) struct TrackedClaim {
    pub(crate) grant: Grant,
    /// Whether this gateway may close the session. A caller's token may refer to another process's
    /// session, which has other claims.
    pub(crate) may_close: bool,
    /// Whether the claim has waited here. If so, the store handle tracks it until it is released.
    pub(crate) has_waited: bool,
    /// Only the granting gateway measures a hold, so that sums across gateways are correct.
    pub(crate) metrics: Option<HoldMetrics>,
    /// When the next check is due, or `None` during a check.
    pub(crate) next_check: Option<Moment>,
    /// Whether the last check was inconclusive.
    pub(crate) has_failed: bool,
    since: Moment,
    /// The earliest time that the hold can expire. `None` for a queue position, or if the hold is
    /// renewed elsewhere and the store does not report its remaining time.
    expires_at: Option<Moment>,
    /// Whether `expires_at` is based on the remaining time that the store reported. Only then does
    /// it reflect renewals at other gateways.
    is_expiry_from_store: bool,
}

impl TrackedClaim {
    pub(crate) fn new(grant: &Grant, may_close: bool, now: Moment) -> Self {
        Self {
            grant: grant.clone(),
            may_close,
            has_waited: false,
            metrics: None,
            next_check: Some(now + MIN_CHECK_INTERVAL),
            has_failed: false,
            since: now,
            expires_at: None,
            is_expiry_from_store: false,
        }
    }

    pub(crate) fn extend_lease(&mut self, deadline: Moment, now: Moment) {
        let expires_at = deadline + self.drift();
        self.expires_at = self.expires_at.max(Some(expires_at));
        if self.next_check.is_some() {
            self.schedule_check(now);
        }
    }

    /// The fraction of the holder's working time per renewal that is still left, or `None` if
    /// another gateway may have renewed the hold unnoticed.
    pub(crate) fn margin(&self, now: Moment) -> Option<f64> {
        let left = self.expires_at?.since(now);
        let margin = left.saturating_sub(self.drift()).div_duration_f64(self.grant.acts_for());
        (self.is_expiry_from_store || left > self.grant.ttl() / 2).then_some(margin.min(1.0))
    }

    /// Records that the claim had `left` remaining at the time `queried_at`.
    pub(crate) fn observe_alive(
        &mut self,
        left: Option<Duration>,
        queried_at: Moment,
        lapse_delay: Duration,
    ) {
        let Some(expires_at) = self.expires_at else { return };
        self.is_expiry_from_store = left.is_some();
        self.expires_at = match left {
            Some(left) => Some(expires_at.max(queried_at + left)),
            // The store reports no remaining time. A hold that is alive well past its expiry was
            // renewed elsewhere, so its expiry is now unknown. The margin allows for ZooKeeper,
            // where a renewal extends the lease by up to two extra ticks.
            None => (queried_at < expires_at + lapse_delay * 3).then_some(expires_at),
        };
    }

    /// Whether a hold that is first found missing at `at` has expired.
    pub(crate) fn has_lapsed(&self, at: Moment) -> bool {
        self.expires_at.is_some_and(|expires_at| expires_at <= at)
    }

    pub(crate) fn schedule_check(&mut self, now: Moment) {
        let ttl = self.grant.ttl();
        // Back off in proportion to the claim's age, so that a claim that finished elsewhere stays
        // tracked for about as long as it lasted.
        let usual = now + now.since(self.since).min(ttl).max(MIN_CHECK_INTERVAL);
        let brink = self.drift().max(FINAL_CHECK_MARGIN.min(ttl / 3));
        self.next_check = Some(match self.expires_at {
            None => usual,
            Some(expires_at) if expires_at <= now => {
                now + now.since(expires_at).min(ttl).max(MIN_CHECK_INTERVAL)
            }
            Some(expires_at) if expires_at <= now + brink => expires_at,
            Some(expires_at) => usual.min(expires_at - brink.max(expires_at.since(now) / 2)),
        });
    }

    fn drift(&self) -> Duration {
        self.grant.ttl().saturating_sub(self.grant.acts_for())
    }
}
