//! The queue rule: *a claim holds when the units ahead of it, plus its own, fit within the limit.*
//!
//! A *line* is the queue of claims (lock requests) on one key, in arrival order. A new claim is
//! rejected if its limit conflicts with a claim ahead of it ([`disagreement`]). Some stores cannot
//! read and join the queue atomically, so a mismatched claim can still get in. The smallest limit
//! from the front of the queue up to and including that claim then applies. For example, a
//! semaphore claim cannot hold together with a mutex claim that is ahead of it.
//!
//! Along the queue, the sum of units only grows and the smallest limit only shrinks, so the holders
//! are always a prefix of the queue. This makes it fair: small claims cannot starve a large one.

/// The size of one claim: `units` out of `limit`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Share {
    /// The requested units.
    pub units: u32,
    /// The key's limit, according to this claim.
    pub limit: u32,
}

impl Share {
    /// A mutex: the only unit.
    pub const MUTEX: Self = Self { units: 1, limit: 1 };
    /// A reader: one unit of the greatest possible limit.
    pub const READER: Self = Self { units: 1, limit: u32::MAX };
    /// A writer: all units.
    pub const WRITER: Self = Self { units: u32::MAX, limit: u32::MAX };
}

impl From<&crate::Claim> for Share {
    fn from(claim: &crate::Claim) -> Self {
        Self { units: claim.units(), limit: claim.limit() }
    }
}

/// Returns how many claims at the front of `line` hold the key.
///
/// ```
/// use leasehold_core::line::{holders, Share};
/// let reader = Share { units: 1, limit: u32::MAX };
/// let writer = Share { units: u32::MAX, limit: u32::MAX };
/// assert_eq!(holders([reader, reader, writer, reader]), 2);
/// ```
#[must_use]
pub fn holders(line: impl IntoIterator<Item = Share>) -> usize {
    let mut taken = 0_u64;
    let mut limit = u32::MAX;
    line.into_iter()
        .take_while(|share| {
            taken = taken.saturating_add(u64::from(share.units));
            limit = limit.min(share.limit);
            taken <= u64::from(limit)
        })
        .count()
}

/// Returns the first limit in `line` that conflicts with `limit`.
///
/// Equal limits are compatible. A mutex (1 of 1) is also compatible with readers and writers, whose
/// limit is [`u32::MAX`], and holds alone like a writer.
///
/// ```
/// use leasehold_core::line::{disagreement, Share};
/// let of_three = Share { units: 1, limit: 3 };
/// assert_eq!(disagreement([of_three], 3), None);
/// assert_eq!(disagreement([of_three], 5), Some(3));
/// assert_eq!(disagreement([of_three], 1), Some(3));
/// let reader = Share { units: 1, limit: u32::MAX };
/// assert_eq!(disagreement([reader], 1), None);
/// ```
#[must_use]
pub fn disagreement(line: impl IntoIterator<Item = Share>, limit: u32) -> Option<u32> {
    let agree =
        |other: u32| other == limit || [other.min(limit), other.max(limit)] == [1, u32::MAX];
    line.into_iter().map(|share| share.limit).find(|other| !agree(*other))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_mutex_is_one_of_one() {
        assert_eq!(holders([]), 0);
        assert_eq!(holders([Share::MUTEX]), 1);
        assert_eq!(holders([Share::MUTEX; 3]), 1);
    }

    #[test]
    fn a_semaphore_counts_and_does_not_overtake() {
        let of_three = |units| Share { units, limit: 3 };
        assert_eq!(holders([of_three(1), of_three(1), of_three(1), of_three(1)]), 3);
        assert_eq!(holders([of_three(2), of_three(2), of_three(1)]), 1);
    }

    #[test]
    fn claims_that_disagree_are_judged_by_the_smallest_limit() {
        let of = |limit| Share { units: 1, limit };
        assert_eq!(holders([of(5), of(2), of(5)]), 2);
        assert_eq!(holders([of(1), of(100)]), 1);
        assert_eq!(holders([of(100), of(1)]), 1);
    }

    #[test]
    fn only_a_mutex_agrees_with_readers_and_writers() {
        let beside = |other, limit| disagreement([Share { units: 1, limit: other }], limit);
        for (other, limit) in [(3, 3), (1, u32::MAX), (u32::MAX, 1)] {
            assert_eq!(beside(other, limit), None);
        }
        for (other, limit) in [(3, 5), (3, 1), (1, 3), (3, u32::MAX)] {
            assert_eq!(beside(other, limit), Some(other));
        }
    }

    #[test]
    fn sums_do_not_wrap() {
        let writer = Share { units: u32::MAX, limit: u32::MAX };
        assert_eq!(holders([writer, writer, writer]), 1);
    }

    proptest! {
        #[test]
        fn the_units_held_never_exceed_any_holders_limit(
            line in proptest::collection::vec((1_u32..6, 1_u32..8), 0..20),
        ) {
            let line: Vec<Share> = line
                .into_iter()
                .map(|(units, limit)| Share { units: units.min(limit), limit })
                .collect();
            let held = &line[..holders(line.iter().copied())];
            let units: u32 = held.iter().map(|share| share.units).sum();
            for share in held {
                prop_assert!(units <= share.limit);
            }
            // The first claim always holds.
            prop_assert_eq!(held.is_empty(), line.is_empty());
        }

        #[test]
        fn a_longer_tail_changes_nobodys_hold(
            line in proptest::collection::vec((1_u32..6, 6_u32..8), 0..20),
            more in proptest::collection::vec((1_u32..6, 6_u32..8), 0..20),
        ) {
            let share = |&(units, limit): &(u32, u32)| Share { units, limit };
            let short = holders(line.iter().map(share));
            let long = holders(line.iter().chain(&more).map(share));
            prop_assert!(long >= short);
            if short < line.len() {
                prop_assert_eq!(long, short);
            }
        }
    }
}
