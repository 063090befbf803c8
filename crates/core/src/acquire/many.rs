//! When a caller acquires several keys, decides which locks it keeps while it waits for the next.
//!
//! A lock that the caller cannot use yet blocks others, but a caller that keeps nothing may never
//! find all its keys free. It therefore keeps nothing at first, and keeps more after repeated
//! waits. It keeps a lock indefinitely only while it waits for a greater key. Every leasehold
//! version waits in this order, so callers cannot deadlock.

use std::time::Duration;

use crate::Key;

/// Until it has waited this many times, a caller keeps its locks only briefly.
const BRIEF_KEEP_WAITS: u32 = 3;

/// The upper limit for "briefly". It is enough to wait for a key that others hold for milliseconds.
const MAX_BRIEF_KEEP: Duration = Duration::from_secs(1);

/// The initial and maximum time that a caller keeps a mutex while it waits for a semaphore with a
/// smaller key. The time doubles with each wait.
const MUTEX_KEEP_RANGE: (Duration, Duration) = (Duration::from_secs(10), Duration::from_mins(10));

/// After this many waits, only key order applies. A caller that takes its semaphores last would
/// starve if other callers keep all the slots while they wait for its mutex.
const KEY_ORDER_ONLY_AFTER: u32 = 15;

/// A lock's position in the acquisition order.
///
/// Semaphores come last, because an unused semaphore slot can block unrelated work, while an unused
/// mutex blocks only the same work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rank<'a> {
    /// Whether the lock is a semaphore.
    pub is_semaphore: bool,
    /// The lock's key.
    pub key: &'a Key,
}

/// Returns how long a caller keeps `held` while it waits for `wanted`, or `None` for the whole
/// wait.
///
/// `waits` is the number of grants that the caller has had to wait for, and `spent` is the time
/// spent so far.
#[must_use]
pub fn keep(held: Rank<'_>, wanted: Rank<'_>, waits: u32, spent: Duration) -> Option<Duration> {
    let (is_smaller, is_earlier) = (held.key < wanted.key, held < wanted);
    match waits {
        0 => Some(Duration::ZERO),
        KEY_ORDER_ONLY_AFTER.. if is_smaller => None,
        BRIEF_KEEP_WAITS..KEY_ORDER_ONLY_AFTER if is_earlier && is_smaller => None,
        BRIEF_KEEP_WAITS..KEY_ORDER_ONLY_AFTER if is_earlier => Some(
            spent
                .min(MUTEX_KEEP_RANGE.1)
                .min(MUTEX_KEEP_RANGE.0 * (1 << (waits - BRIEF_KEEP_WAITS))),
        ),
        _ => Some(MAX_BRIEF_KEEP.min(spent / 8)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_smaller_key_is_kept_without_a_limit() {
        let keys = ["a", "b"].map(|key| Key::new(key).unwrap());
        let ranks = [false, true]
            .map(|is_semaphore| keys.each_ref().map(|key| Rank { is_semaphore, key }))
            .concat();
        for (held, wanted) in ranks.iter().flat_map(|a| ranks.iter().map(move |b| (*a, *b))) {
            let kept = |waits| keep(held, wanted, waits, Duration::from_hours(10));
            assert_eq!(kept(0), Some(Duration::ZERO));
            assert!((1..BRIEF_KEEP_WAITS).all(|waits| kept(waits) == Some(MAX_BRIEF_KEEP)));
            assert!((0..20).all(|waits| kept(waits).is_some() || held.key < wanted.key));
            // Otherwise a caller could starve.
            assert_eq!(kept(u32::MAX).is_none(), held.key < wanted.key);
        }
    }

    #[test]
    fn the_limit_depends_on_rank_waits_and_time_spent() {
        let [a, b] = ["a", "b"].map(|key| Key::new(key).unwrap());
        let mutex = |key| Rank { is_semaphore: false, key };
        let semaphore = |key| Rank { is_semaphore: true, key };
        for (held, wanted, waits, spent, limit) in [
            (mutex(&a), mutex(&b), 2, 4000, Some(500)),
            (mutex(&a), mutex(&b), 3, 4000, None),
            (mutex(&a), semaphore(&b), 3, 4000, None),
            (mutex(&b), mutex(&a), 3, 4000, Some(500)),
            (mutex(&a), mutex(&a), 3, 4000, Some(500)),
            (semaphore(&a), mutex(&b), 14, 4000, Some(500)),
            (semaphore(&a), mutex(&b), 15, 4000, None),
            // A mutex is kept longer with each wait for a semaphore that has a smaller key.
            (mutex(&b), semaphore(&a), 3, 4000, Some(4000)),
            (mutex(&b), semaphore(&a), 3, 900_000, Some(10_000)),
            (mutex(&b), semaphore(&a), 5, 900_000, Some(40_000)),
            (mutex(&b), semaphore(&a), 14, 900_000, Some(600_000)),
            (mutex(&b), semaphore(&a), 15, 900_000, Some(1000)),
        ] {
            assert_eq!(
                keep(held, wanted, waits, Duration::from_millis(spent)),
                limit.map(Duration::from_millis),
                "{held:?} while waiting for {wanted:?}, after {waits} waits and {spent} ms"
            );
        }
    }
}
