//! Derives fencing tokens from commit numbers, for etcd and ZooKeeper.
//!
//! When a hold is handed from task to task within a process, each task needs its own token, and one
//! commit per task would be slow. Each commit therefore owns 256 tokens: the first for the grant
//! that the commit proves, and the rest for later tasks. All are smaller than the next commit's
//! tokens.
//!
//! JavaScript and Lua clients have only doubles, so tokens stay below 2^53. From commit 2^44
//! onward, each commit owns a single token, and every hold is released to the store instead of
//! being handed off.

use std::num::NonZeroU32;

use leasehold_core::{Fence, Fences};

/// The number of fencing tokens per commit.
pub const EACH: u32 = 256;
/// The first commit that owns only one token.
const SINGLE_FENCE_FROM: u64 = 1 << 44;

/// Returns the fencing token for the grant that this commit proves.
#[must_use]
pub fn first(commit: i64) -> Fence {
    let number = commit.unsigned_abs();
    let after = number.saturating_sub(SINGLE_FENCE_FROM);
    Fence::new((number - after) * u64::from(EACH) + after)
}

/// Returns the same commit's tokens after `fence`, for tasks that receive the hold later.
pub fn spare(fence: Fence) -> Option<Fences> {
    let next = fence.get().saturating_add(1);
    let end = first(commit(fence).saturating_add(1)).get();
    let count = u32::try_from(end.saturating_sub(next)).ok().and_then(NonZeroU32::new)?;
    Some(Fences { first: Fence::new(next), count })
}

/// Returns the commit that owns this token.
#[must_use]
pub fn commit(fence: Fence) -> i64 {
    let after = fence.get().saturating_sub(SINGLE_FENCE_FROM * u64::from(EACH));
    let number = (fence.get() - after) / u64::from(EACH) + after;
    i64::try_from(number).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONCE: i64 = SINGLE_FENCE_FROM.cast_signed();

    #[test]
    fn the_fences_of_a_commit_end_before_the_next_one() {
        for number in [0, 1, 7 << 32, ONCE - 2, ONCE - 1, ONCE, ONCE + 1, 1 << 52] {
            let last = spare(first(number)).map_or(first(number), Fences::last);
            assert!(first(number) <= last && last < first(number + 1), "{number}");
            assert!(last.get() < 1 << 53, "{number}");
            assert_eq!([first(number), last].map(commit), [number; 2]);
        }
    }

    #[test]
    fn a_hold_has_spare_fences_while_they_fit_into_a_double() {
        let all = spare(first(7)).unwrap();
        assert_eq!((all.first.get(), all.count.get()), (first(7).get() + 1, EACH - 1));
        assert_eq!(all.last().get() + 1, first(8).get());
        let rest = spare(all.first).unwrap();
        assert_eq!((rest.first.get(), rest.last()), (all.first.get() + 1, all.last()));
        assert_eq!(spare(all.last()), None);
        assert!(spare(first(ONCE - 1)).is_some());
        assert_eq!(spare(first(ONCE)), None);
    }

    /// The ZooKeeper page states these numbers. The epoch is the upper half of a `zxid`.
    #[test]
    fn fences_count_singly_from_the_epoch_4096_on() {
        let fence = |epoch: i64| first(epoch << 32 | 5).get();
        assert_eq!(fence(4095), 256 * (4095 << 32 | 5));
        assert_eq!(fence(4097), (4097 << 32 | 5) + 255 * (1 << 44));
        assert!(fence(1_000_000) < 1 << 53);
    }

    #[test]
    fn no_commit_is_too_great_for_a_fence() {
        assert!(first(i64::MAX) > first(i64::MAX - 1));
        assert_eq!(commit(first(i64::MAX)), i64::MAX);
        assert_eq!(commit(Fence::new(u64::MAX)), i64::MAX);
        assert_eq!(spare(Fence::new(u64::MAX)), None);
    }
}
