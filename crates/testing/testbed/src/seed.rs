//! Seeds for tests that inject random faults.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};

/// Returns the next seed of this process, and prints it for the report of a failed test.
///
/// The seeds count up from `LEASEHOLD_TURMOIL_SEED`, or else from `PROPTEST_RNG_SEED`, which
/// `./test` sets. Without either variable, they are random.
pub fn next_seed() -> u64 {
    static SEEDS_DRAWN: AtomicU64 = AtomicU64::new(0);
    let fixed = ["LEASEHOLD_TURMOIL_SEED", "PROPTEST_RNG_SEED"].into_iter().find_map(|variable| {
        let value = std::env::var(variable).ok()?;
        Some(value.parse::<u64>().unwrap_or_else(|error| panic!("{variable}={value}: {error}")))
    });
    let first = fixed.unwrap_or_else(|| RandomState::new().hash_one(()) >> 32);
    let seed = first.wrapping_add(SEEDS_DRAWN.fetch_add(1, Ordering::Relaxed));
    println!("LEASEHOLD_TURMOIL_SEED={seed}");
    seed
}
