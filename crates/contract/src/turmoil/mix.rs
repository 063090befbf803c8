//! The features that a seed selects for the engines and gateways, and their parameters.

use std::time::Duration;

use leasehold::Property;
use leasehold::store::Guarantees;
use leasehold_core::backoff::Random;

/// Long enough for waiters to shorten their leases. It is above a minute, so PostgreSQL stores
/// these locks durably and does not lengthen its quarantine because of a test.
pub(super) const LONG_TTL: Duration = Duration::from_secs(90);
/// The prefix of the keys that are locked with [`LONG_TTL`].
pub(super) const LONG_KEYS: &str = "long/";
/// No request waits for longer than this many TTLs.
pub(super) const LONGEST_WAIT: u32 = 3;

/// Permits per second, for both rate limits.
pub(super) const RATE: u32 = 10;
/// A burst that refills in two seconds, so waiters get their permits.
pub(super) const SMALL_BURST: u32 = 2 * RATE;
/// A burst that refills in ten minutes. A waiter for the full burst is never served, and must not
/// block others after it is gone.
pub(super) const LARGE_BURST: u32 = 600 * RATE;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Feature {
    Locks,
    Batches,
    LongTtls,
    SeveralKeys,
    IdempotencyKeys,
    Jobs,
    RateLimits,
    Freezes,
    Partitions,
}

impl Feature {
    /// Every run uses the first three, if the store supports them. Each of the others is part of
    /// two runs in three, because features that are always on can mask each other's bugs.
    pub(super) fn select(seed: u64, guarantees: &Guarantees, lingers: bool) -> Vec<Self> {
        let mut random = Random::new(!seed);
        let mut drawn = || !random.bits().is_multiple_of(3);
        let has_records = guarantees.has(Property::Records);
        let all = [
            (Self::Locks, true),
            (Self::Batches, true),
            (Self::LongTtls, guarantees.shortens),
            (Self::SeveralKeys, drawn()),
            (Self::IdempotencyKeys, drawn() && has_records),
            (Self::Jobs, drawn() && has_records),
            (Self::RateLimits, drawn() && has_records),
            // A lingering lock may be reused after a freeze.
            (Self::Freezes, drawn() && guarantees.freezes && !lingers),
            (Self::Partitions, drawn() && guarantees.has(Property::Counting)),
        ];
        all.into_iter().filter_map(|(feature, is_on)| is_on.then_some(feature)).collect()
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Locks => "locks",
            Self::Batches => "batches",
            Self::LongTtls => "long TTLs",
            Self::SeveralKeys => "several keys",
            Self::IdempotencyKeys => "idempotency keys",
            Self::Jobs => "jobs",
            Self::RateLimits => "rate limits",
            Self::Freezes => "freezes",
            Self::Partitions => "partitions",
        }
    }
}

/// Whether the store at this URL grants several locks in one request, with one fencing token.
pub(super) fn has_batches(url: &str) -> bool {
    let scheme = url.split(':').next().unwrap_or_default();
    let batching = ["redis", "valkey", "postgres"].iter().any(|name| scheme.starts_with(name));
    batching && !scheme.contains("cluster")
}

#[cfg(test)]
mod tests {
    use leasehold::store::Store as _;
    use leasehold::stores::Memory;

    use super::*;

    #[test]
    fn a_seed_repeats_its_mix_and_seeds_differ() {
        let guarantees = Memory::new().guarantees();
        let mix = |seed| Feature::select(seed, &guarantees, false);
        assert_eq!(mix(7), mix(7));
        let with = |feature| (0..100).filter(|seed| mix(*seed).contains(&feature)).count();
        assert_eq!([Feature::Batches, Feature::LongTtls].map(with), [100; 2]);
        for feature in [Feature::Jobs, Feature::RateLimits, Feature::Partitions] {
            assert!((50..85).contains(&with(feature)), "{feature:?}");
        }
    }
}
