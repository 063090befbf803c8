//! Which holds a caller keeps while it waits for another of its keys.
//!
//! A hold that its caller cannot use yet keeps others out. But a caller that keeps nothing may never
//! find all its keys free. So it keeps nothing at first, and more after it was passed over. It
//! keeps a hold without a limit only while it waits for a greater key. All releases wait in this
//! order, so they cannot wait for each other in a circle.

use std::time::Duration;

use crate::Key;

/// For how many waits a caller keeps its holds only for a moment.
const YIELDS: u32 = 3;

/// The longest such moment. It is enough for a key that others hold for milliseconds.
const MOMENT: Duration = Duration::from_secs(1);

/// How long a caller then keeps a mutex while it waits for a semaphore with a smaller key: at first,
/// and at most. The time doubles with each further wait.
const PATIENCE: (Duration, Duration) = (Duration::from_secs(10), Duration::from_mins(10));

/// After so many waits, only the order of the keys counts. A caller that takes its semaphores last
/// would starve beside callers that keep all slots while they wait for its mutex.
const BY_KEYS: u32 = 15;

/// The position of a lock in the order in which a caller takes its locks. Semaphores come last,
/// because others may need an idle slot for any work, and an idle mutex only for the same work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rank<'a> {
    /// Whether the lock takes slots.
    pub is_semaphore: bool,
    /// The key.
    pub key: &'a Key,
}

/// How long a caller keeps `held` while it waits for `wanted`. `None` means until the end of the
/// wait. The caller has had `waits` grants after a wait, in the time `spent`.
#[must_use]
pub fn keep(held: Rank<'_>, wanted: Rank<'_>, waits: u32, spent: Duration) -> Option<Duration> {
    let (is_smaller, is_earlier) = (held.key < wanted.key, held < wanted);
    match waits {
        0 => Some(Duration::ZERO),
        BY_KEYS.. if is_smaller => None,
        YIELDS..BY_KEYS if is_earlier && is_smaller => None,
        YIELDS..BY_KEYS if is_earlier => {
            Some(spent.min(PATIENCE.1).min(PATIENCE.0 * (1 << (waits - YIELDS))))
        }
        _ => Some(MOMENT.min(spent / 8)),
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
            assert!((1..YIELDS).all(|waits| kept(waits) == Some(MOMENT)));
            assert!((0..20).all(|waits| kept(waits).is_some() || held.key < wanted.key));
            // Otherwise a caller could be passed over for ever.
            assert_eq!(kept(u32::MAX).is_none(), held.key < wanted.key);
        }
    }
}
