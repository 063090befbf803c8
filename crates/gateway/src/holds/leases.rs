//! Whether the renewal of a hold is late.
//!
//! No store tells the TTL of a hold, but each renewal brings the time left back to it. So the
//! gateway keeps the longest time left that it has seen of each hold.

use std::collections::HashMap;
use std::time::Duration;

use leasehold::store::ClaimId;
use leasehold::{Moment, Party, clock};
use parking_lot::Mutex;

/// The note of the holds of Dapr. Other holds cannot be ended by the name of their owner.
pub(crate) const DAPR: &str = "dapr";
/// So many holds are remembered without a look for those that ended.
const FEW: usize = 1024;

/// The leases of the holds that the gateway has granted, renewed or looked at.
#[derive(Debug, Default)]
pub(crate) struct Leases(Mutex<SeenLeases>);

#[derive(Debug, Default)]
struct SeenLeases {
    /// The longest time left of each hold, and when its entry may go.
    longest: HashMap<ClaimId, (Duration, Moment)>,
    /// How many entries were left after the last removal.
    kept: usize,
}

impl Leases {
    /// Notes a holder as the store has just shown it, and returns its longest lease. `ttl` is the
    /// TTL of the hold, if the gateway has its token.
    pub(crate) fn note(&self, holder: &Party, ttl: Option<Duration>) -> Option<Duration> {
        let (claim, left) = (holder.claim?, holder.left?);
        let (mut seen, now) = (self.0.lock(), clock::now());
        if seen.longest.len() > FEW.max(seen.kept * 2) {
            seen.longest.retain(|_, (_, until)| *until > now);
            seen.kept = seen.longest.len();
        }
        let (longest, until) = seen.longest.entry(claim).or_default();
        *longest = ttl.unwrap_or_default().max(left).max(*longest);
        *until = now + left + Duration::from_mins(2);
        Some(*longest)
    }
}

/// Whether a holder with this lease should have renewed it. A client renews when two thirds are
/// left. Nobody renews a hold of Dapr, or a freeze.
pub(crate) fn is_late(holder: &Party, lease: Duration) -> bool {
    let is_renewed = holder.note.as_str() != DAPR && !holder.is_freeze();
    is_renewed && holder.left.is_some_and(|left| left < lease / 3)
}

/// A holder with its lease, as the answers show it.
pub(crate) fn shown(holder: &Party, lease: Option<Duration>) -> leasehold_json::Party {
    let party = leasehold_json::Party::shown(holder);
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
            is_late(&holder, leases.note(&holder, ttl.map(Duration::from_secs)).unwrap())
        };
        assert_eq!([29, 20, 9, 30].map(|left| look(1, left, None)), [false, false, true, false]);
        assert!(!look(2, 9, None), "its TTL may be 10 s");
        assert!(look(3, 9, Some(30)));
    }
}
