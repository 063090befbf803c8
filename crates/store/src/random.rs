//! The library's only source of randomness. Bytes come from the operating system, except on a
//! thread that runs a seeded simulation.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use leasehold_core::ClaimId;
use leasehold_core::backoff::Backoff;
use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};

use crate::clock;
use crate::error::{Error, ErrorKind, Result};

/// Generates one client's claim ids. It fetches sixteen at a time from the operating system,
/// because a system call per id would cost more than the rest of creating a claim.
#[derive(Default)]
#[expect(missing_debug_implementations, reason = "the ids are secrets")]
pub struct ClaimIds(Mutex<Vec<[u8; 16]>>);

impl ClaimIds {
    /// Returns an unguessable claim id.
    pub fn next(&self) -> Result<ClaimId> {
        let mut left = self.0.lock();
        let mut id = if let Some(id) = left.pop() {
            id
        } else {
            let mut bytes = [0; 256];
            fill(&mut bytes)?;
            left.extend(bytes.as_chunks().0);
            left.pop().unwrap_or_default()
        };
        drop(left);
        // A forked process inherits the same buffered bytes. Mixing in the time keeps its ids
        // distinct without reducing their randomness.
        let now = clock::now().as_nanos().to_le_bytes();
        id.iter_mut().zip(now).for_each(|(byte, time)| *byte ^= time);
        Ok(ClaimId::from_random(id))
    }
}

/// Returns an unguessable claim id.
pub fn claim_id() -> Result<ClaimId> {
    let mut bytes = [0; 16];
    fill(&mut bytes)?;
    Ok(ClaimId::from_random(bytes))
}

/// Derives 128 bits for the id of a claim's [own session](crate::store::Store::session_for). They do
/// not reveal the claim id.
#[must_use]
pub fn session_bits(claim: &ClaimId) -> ClaimId {
    let hash = Sha256::new_with_prefix("session").chain_update(claim.as_bytes()).finalize();
    ClaimId::from_random(std::array::from_fn(|at| hash[at]))
}

/// Returns an unguessable positive number with 63 random bits.
pub fn positive() -> Result<i64> {
    let mut bytes = [0; 8];
    fill(&mut bytes)?;
    Ok((i64::from_le_bytes(bytes) & i64::MAX).max(1))
}

/// Returns 128 random bits as 32 hexadecimal digits.
pub fn token() -> Result<String> {
    Ok(claim_id()?.to_hex())
}

/// Returns a backoff from `first` to `longest`, with independent jitter.
#[must_use]
pub fn backoff((first, longest): (Duration, Duration)) -> Backoff {
    Backoff::new(first, longest, seed())
}

/// Returns the backoff for retrying requests after a transient store error.
#[must_use]
pub fn retries() -> Backoff {
    backoff((Duration::from_millis(20), Duration::from_millis(500)))
}

/// Returns a seed for jitter, which only needs to differ between calls and between processes.
pub fn seed() -> u64 {
    static FIRST: OnceLock<u64> = OnceLock::new();
    static CALLS: AtomicU64 = AtomicU64::new(0);
    #[cfg(feature = "simulation")]
    if let Some(seed) = clock::random_bits() {
        return seed;
    }
    let first = FIRST.get_or_init(|| {
        let mut bytes = [0; 8];
        let _ = fill(&mut bytes);
        u64::from_le_bytes(bytes)
    });
    // The time keeps seeds distinct in forked processes, and if `fill` failed.
    let calls = CALLS.fetch_add(0x9e37_79b9_7f4a_7c15, Ordering::Relaxed);
    first.wrapping_add(calls) ^ clock::now().as_nanos()
}

/// Returns a random number below `count`, or 0 if `count` is 0.
#[must_use]
pub fn below(count: usize) -> usize {
    usize::try_from(seed() % count.max(1) as u64).unwrap_or_default()
}

fn fill(bytes: &mut [u8]) -> Result<()> {
    #[cfg(feature = "simulation")]
    if let Some(seed) = clock::random_bits() {
        let mut random = leasehold_core::backoff::Random::new(seed);
        bytes.fill_with(|| random.bits().to_le_bytes()[0]);
        return Ok(());
    }
    getrandom::fill(bytes).map_err(|error| {
        Error::new(
            ErrorKind::Unavailable,
            "generate a random token",
            "the operating system's random source failed",
        )
        .because(error)
    })
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn no_claim_id_is_drawn_twice_and_a_fork_draws_others() {
        let (parent, child) = (ClaimIds::default(), ClaimIds::default());
        let mut seen = HashSet::from([parent.next().unwrap()]);
        *child.0.lock() = parent.0.lock().clone();
        for _ in 0..100 {
            assert!(seen.insert(parent.next().unwrap()) && seen.insert(child.next().unwrap()));
        }
        assert_ne!(seed(), seed());
    }
}
