//! Maps each key to one of several stores with rendezvous hashing (Thaler and Ravishankar, "Using
//! name-based mappings to increase hit rates", 1998).
//!
//! Each store has a score for each key, independent of the other stores, and the highest score
//! wins. Adding a store therefore moves only the keys that it wins, and removing one moves only its
//! own keys.
//!
//! All clients must pick the same store, so these hashes must never change.

use crate::Key;
use crate::backoff::Random;

/// Distributes keys across stores, regardless of the order in which the stores are listed.
///
/// As in Redis Cluster, if a key contains a tag in braces, only the tag is hashed. For example,
/// `{account}/1` and `{account}/2` are in the same store and can be locked atomically.
///
/// ```
/// use leasehold_core::{Key, shard::Shards};
/// let key = Key::new("jobs/42")?;
/// let two = Shards::new(["redis://a", "redis://b"]);
/// let three = Shards::new(["redis://a", "redis://b", "redis://c"]);
/// assert!(three.of(&key) == two.of(&key) || three.of(&key) == 2);
/// # Ok::<(), leasehold_core::KeyError>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shards {
    seeds: Vec<u64>,
}

impl Shards {
    /// Creates the mapping for the stores with these names.
    pub fn new(names: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        Self { seeds: names.into_iter().map(|name| hash(name.as_ref())).collect() }
    }

    /// Returns the index of the store for `key`, or 0 if there are no stores.
    #[must_use]
    pub fn of(&self, key: &Key) -> usize {
        let key = hash(hashed_part(key.as_str()));
        // Break ties by seed, so that the order of the names has no effect.
        let score = |seed: u64| (Random::new(key ^ seed).bits(), seed);
        let best = self.seeds.iter().enumerate().max_by_key(|(_, seed)| score(**seed));
        best.map_or(0, |(at, _)| at)
    }
}

/// Returns a key's hash tag: the text between the first `{` and the next `}`, or the whole key if
/// that is missing or empty.
///
/// <https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#hash-tags>
#[must_use]
pub fn hashed_part(key: &str) -> &str {
    let tag = key.split_once('{').and_then(|(_, rest)| rest.split_once('}')).map(|(tag, _)| tag);
    tag.filter(|tag| !tag.is_empty()).unwrap_or(key)
}

/// Returns a hash that is stable across processes. It is FNV-1a followed by one round of
/// `SplitMix64`, because FNV alone maps similar strings to similar values.
#[must_use]
pub fn hash(text: &str) -> u64 {
    let fnv = text.bytes().fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
    });
    Random::new(fnv).bits()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(count: usize) -> Vec<String> {
        (1..=count).map(|number| format!("redis://locks-{number}:6379/0")).collect()
    }

    fn keys(count: usize) -> impl Iterator<Item = Key> {
        (0..count).map(|number| Key::new(&format!("jobs/{number}")).unwrap())
    }

    #[test]
    fn an_added_store_takes_its_share_and_nothing_else_moves() {
        for before in 1..=9 {
            let (old, new) = (Shards::new(names(before)), Shards::new(names(before + 1)));
            let mut moved = 0_usize;
            for key in keys(100_000) {
                if old.of(&key) != new.of(&key) {
                    assert_eq!(new.of(&key), before, "{key:?} moved between two old stores");
                    moved += 1;
                }
            }
            let share = 100_000 / (before + 1);
            assert!(moved.abs_diff(share) < share / 20, "{moved} of {share} expected keys moved");
        }
    }

    #[test]
    fn stores_with_similar_names_have_equal_shares() {
        let shards = Shards::new(names(16));
        let mut counts = [0_usize; 16];
        keys(160_000).for_each(|key| counts[shards.of(&key)] += 1);
        assert!(counts.iter().all(|count| count.abs_diff(10_000) < 500), "{counts:?}");
    }

    #[test]
    fn the_order_of_the_stores_does_not_matter() {
        let (names, mut turned) = (names(5), names(5));
        turned.reverse();
        let (one, other) = (Shards::new(&names), Shards::new(&turned));
        for key in keys(1000) {
            assert_eq!(names[one.of(&key)], turned[other.of(&key)], "{key:?}");
        }
    }

    /// Clients of all versions must agree.
    #[test]
    fn the_way_of_a_key_never_changes() {
        assert_eq!(hash(""), 0xc381_7c01_6ba4_ff30);
        let shards = Shards::new(names(4));
        let found: Vec<usize> = keys(12).map(|key| shards.of(&key)).collect();
        assert_eq!(found, [1, 1, 3, 1, 1, 0, 2, 3, 1, 3, 0, 0]);
    }

    #[test]
    fn keys_with_the_same_text_in_braces_are_in_one_store() {
        let parts = ["{a}/1", "x{a}y{b}", "{}a", "{a", "a}", "{a{b}}"].map(hashed_part);
        assert_eq!(parts, ["a", "a", "{}a", "{a", "a}", "a{b"]);
    }
}
