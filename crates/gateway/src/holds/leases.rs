//! Detects holders whose renewal is overdue, so that operators can see them before they expire.
//!
//! Stores do not report a hold's TTL, but each renewal resets its remaining time to the TTL. The
//! gateway therefore estimates it as the longest remaining time that it has seen.

use std::collections::HashMap;
use std::time::Duration;

use leasehold::store::ClaimId;
use leasehold::{Moment, Party, clock};
use parking_lot::Mutex;

/// The note on holds taken through the Dapr API. Only these can be released by owner name.
pub(crate) const DAPR_NOTE: &str = "dapr";
const MIN_PRUNE_SIZE: usize = 1024;

/// The estimated TTLs of holds that the gateway has granted, renewed or inspected.
#[derive(Debug, Default)]
pub(crate) struct Leases(Mutex<SeenLeases>);

#[derive(Debug, Default)]
struct SeenLeases {
    /// Each hold's longest remaining time, and when its entry expires.
    longest: HashMap<ClaimId, (Duration, Moment)>,
    kept: usize,
}

impl Leases {
    /// Records a freshly read holder and returns its estimated TTL. `ttl` is the actual TTL, if the
    /// gateway has the hold's token.
    pub(crate) fn observe(&self, holder: &Party, ttl: Option<Duration>) -> Option<Duration> {
        let (claim, left) = (holder.claim?, holder.left?);
        let (mut seen, now) = (self.0.lock(), clock::now());
        if seen.longest.len() > MIN_PRUNE_SIZE.max(seen.kept * 2) {
            seen.longest.retain(|_, (_, until)| *until > now);
            seen.kept = seen.longest.len();
        }
        let (longest, until) = seen.longest.entry(claim).or_default();
        *longest = ttl.unwrap_or_default().max(left).max(*longest);
        *until = now + left + Duration::from_mins(2);
        Some(*longest)
    }
}

/// Whether a holder's renewal is overdue. Clients renew with two thirds of the lease left. Dapr
/// holds and freezes are never renewed.
pub(crate) fn is_late(holder: &Party, lease: Duration) -> bool {
    let is_renewed = holder.note.as_str() != DAPR_NOTE && !holder.is_freeze();
    is_renewed && holder.left.is_some_and(|left| left < lease / 3)
}

pub(crate) fn to_json(
    holder: &Party,
    lease: Option<Duration>,
) -> leasehold_operations::json::Party {
    let party = leasehold_operations::json::Party::shown(holder);
    match lease {
        Some(lease) => party.with_lease(lease, is_late(holder, lease)),
        None => party,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renewal_is_late_in_the_last_third_of_the_longest_lease() {
        let leases = Leases::default();
        let look = |claim: u8, left: u64, ttl: Option<u64>| {
            let mut holder = Party::new(1, 1);
            holder.claim = Some(ClaimId::from_random([claim; 16]));
            holder.left = Some(Duration::from_secs(left));
            is_late(&holder, leases.observe(&holder, ttl.map(Duration::from_secs)).unwrap())
        };
        assert_eq!([29, 20, 9, 30].map(|left| look(1, left, None)), [false, false, true, false]);
        assert!(!look(2, 9, None), "its TTL may be 10 s");
        assert!(look(3, 9, Some(30)));
    }
}
