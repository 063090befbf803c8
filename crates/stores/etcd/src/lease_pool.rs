//! Lets records (stored values with an expiry) share the etcd leases that make them expire.
//!
//! A lease per write would double the commits of a client that writes often. Records with a similar
//! retention therefore share a lease for as long as enough of it remains. Leases are never
//! extended, so a record is kept for at least its retention. It is kept at most five times as long,
//! plus the slack for a slow request and a few seconds of rounding.

use std::collections::HashMap;
use std::time::Duration;

use leasehold_core::Moment;
use leasehold_store::clock;
use parking_lot::Mutex;

use super::layout::LeaseId;

#[derive(Debug, Default)]
pub(super) struct LeasePool {
    by_class: Mutex<HashMap<u64, PooledLease>>,
    /// The lease of a record that this handle read. Its retention class is unknown.
    seen: Mutex<Option<PooledLease>>,
}

/// A lease that lasts at least `span` after `from`, by the server's clock.
#[derive(Debug, Clone, Copy)]
struct PooledLease {
    lease: LeaseId,
    from: Moment,
    span: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LeaseRequirements {
    /// The retention class, for records whose requested retention is at most this many seconds, and
    /// more than half as many.
    class: u64,
    pub(super) min_remaining: Duration,
    /// The TTL for a new lease, in whole seconds.
    pub(super) span: Duration,
}

impl LeaseRequirements {
    /// `keep` is the record's retention, and `slack` the longest that its write can take.
    pub(super) fn new(keep: Duration, slack: Duration) -> Self {
        let seconds = keep.as_secs() + u64::from(keep.subsec_nanos() > 0);
        let class = seconds.max(1).next_power_of_two();
        let span = Duration::from_secs(class * 5 / 2 + slack.as_secs() + 1);
        Self { class, min_remaining: keep + slack, span }
    }

    pub(super) fn is_met_by(self, left: Duration) -> bool {
        (self.min_remaining..=self.span).contains(&left)
    }
}

impl LeasePool {
    pub(super) fn find(&self, wanted: LeaseRequirements) -> Option<LeaseId> {
        self.find_at(clock::now(), wanted)
    }

    fn find_at(&self, now: Moment, wanted: LeaseRequirements) -> Option<LeaseId> {
        let own = self.by_class.lock().get(&wanted.class).copied();
        let seen = self.seen.lock().filter(|seen| wanted.is_met_by(seen.span));
        // The server's clock may run up to a tenth faster than ours.
        let lasts =
            |kept: &PooledLease| now.since(kept.from) * 11 / 10 + wanted.min_remaining <= kept.span;
        own.into_iter().chain(seen).find(lasts).map(|kept| kept.lease)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.seen.lock().is_none() && self.by_class.lock().is_empty()
    }

    /// Remembers the lease of a record that was read, which lasts at least `span` after `from`.
    pub(super) fn remember_read(&self, lease: LeaseId, from: Moment, span: Duration) {
        *self.seen.lock() = Some(PooledLease { lease, from, span });
    }

    pub(super) fn put(
        &self,
        wanted: LeaseRequirements,
        lease: LeaseId,
        from: Moment,
        span: Duration,
    ) {
        self.by_class.lock().insert(wanted.class, PooledLease { lease, from, span });
    }

    pub(super) fn forget(&self, gone: LeaseId) {
        self.by_class.lock().retain(|_, pooled| pooled.lease != gone);
        self.seen.lock().take_if(|pooled| pooled.lease == gone);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// This must hold whenever the lease is reused, even if the clock is a tenth slow and the
        /// request is executed late.
        #[test]
        fn a_record_is_kept_for_its_time(
            keep in 100_u64..1_000_000,
            other in 100_u64..1_000_000,
            after in 0_u64..3_000_000,
            slack in 10_u64..20_000,
        ) {
            let [keep, other, after, slack] = [keep, other, after, slack].map(Duration::from_millis);
            let (from, lease_pool) = (Moment::from_nanos(1), LeasePool::default());
            let (first, second) =
                (LeaseRequirements::new(other, slack), LeaseRequirements::new(keep, slack));
            lease_pool.put(first, LeaseId(7), from, first.span);
            if lease_pool.find_at(from + after, second).is_some() {
                prop_assert!(after * 11 / 10 + slack + keep <= first.span);
            }
            prop_assert!(second.span <= keep * 5 + slack + Duration::from_secs(7));
            prop_assert!(lease_pool.find_at(from, first).is_some(), "a new one lasts long enough");
        }
    }

    #[test]
    fn the_lease_of_a_record_serves_only_while_it_fits() {
        let (from, lease_pool, seconds) =
            (Moment::from_nanos(1), LeasePool::default(), Duration::from_secs);
        lease_pool.remember_read(LeaseId(7), from, seconds(100));
        let find = |after, keep| {
            lease_pool
                .find_at(from + seconds(after), LeaseRequirements::new(seconds(keep), seconds(6)))
        };
        assert_eq!(
            [find(0, 64), find(30, 64), find(0, 99), find(0, 8)],
            [Some(LeaseId(7)), None, None, None]
        );
        lease_pool.forget(LeaseId(7));
        assert!(lease_pool.is_empty());
    }

    #[test]
    fn a_lease_serves_many_writings() {
        let (from, lease_pool) = (Moment::from_nanos(1), LeasePool::default());
        let wanted = LeaseRequirements::new(Duration::from_secs(64), Duration::from_secs(6));
        lease_pool.put(wanted, LeaseId(7), from, wanted.span);
        assert_eq!(lease_pool.find_at(from + Duration::from_secs(64), wanted), Some(LeaseId(7)));
        assert_eq!(lease_pool.find_at(from + Duration::from_secs(128), wanted), None);
        assert!(wanted.is_met_by(Duration::from_secs(70)));
        assert!(!wanted.is_met_by(Duration::from_secs(69)), "it would be forgotten too early");
        assert!(!wanted.is_met_by(Duration::from_secs(1000)), "and here too late");
        lease_pool.forget(LeaseId(7));
        assert_eq!(lease_pool.find_at(from, wanted), None);
    }
}
