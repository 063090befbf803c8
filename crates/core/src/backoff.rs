//! Exponential backoff with seeded jitter.

use std::time::Duration;

/// Retry delays that double from `base` up to `cap`.
///
/// Each delay is drawn uniformly from the upper half of its step, so that clients that failed
/// together do not retry together. The same seed produces the same delays.
#[derive(Debug, Clone)]
pub struct Backoff {
    base: Duration,
    cap: Duration,
    attempt: u32,
    random: Random,
}

impl Backoff {
    /// Creates a backoff that grows from `base` to `cap`.
    #[must_use]
    pub const fn new(base: Duration, cap: Duration, seed: u64) -> Self {
        Self { base, cap, attempt: 0, random: Random::new(seed) }
    }

    /// Returns the next delay, which is between `base / 2` and `cap`.
    #[must_use]
    pub fn next_wait(&mut self) -> Duration {
        let doubled = self.base.saturating_mul(1_u32.checked_shl(self.attempt).unwrap_or(u32::MAX));
        self.attempt = self.attempt.saturating_add(1);
        doubled.min(self.cap).mul_f64(0.5 + 0.5 * self.random.fraction())
    }

    /// Restarts at `base`. Call this after a success.
    pub const fn reset(&mut self) {
        self.attempt = 0;
    }
}

/// The `SplitMix64` generator (Steele, Lea, Flood 2014). Suitable for jitter, but not for secrets.
#[derive(Debug, Clone)]
pub struct Random(u64);

impl Random {
    /// Creates a generator. Each seed produces a different sequence.
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Returns the next 64 bits.
    #[must_use]
    pub const fn bits(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns the next number in `0.0..1.0`.
    #[must_use]
    #[expect(clippy::cast_precision_loss, reason = "53 bits are what an f64 holds")]
    pub fn fraction(&mut self) -> f64 {
        (self.bits() >> 11) as f64 / (1_u64 << 53) as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BASE: Duration = Duration::from_millis(10);
    const CAP: Duration = Duration::from_secs(1);

    #[test]
    fn waits_grow_to_the_cap_and_stay_within_bounds() {
        let mut backoff = Backoff::new(BASE, CAP, 7);
        for attempt in 0..200_u32 {
            let wait = backoff.next_wait();
            let full = BASE.saturating_mul(1_u32.checked_shl(attempt).unwrap_or(u32::MAX)).min(CAP);
            assert!(wait >= full / 2 && wait <= full, "attempt {attempt}: {wait:?}");
        }
        backoff.reset();
        assert!(backoff.next_wait() <= BASE);
    }

    #[test]
    fn a_seed_determines_the_waits() {
        let waits = |seed| {
            let mut backoff = Backoff::new(BASE, CAP, seed);
            [(); 8].map(|()| backoff.next_wait())
        };
        assert_eq!(waits(1), waits(1));
        assert_ne!(waits(1), waits(2));
    }

    #[test]
    fn the_bits_are_those_of_splitmix64() {
        let mut random = Random::new(0);
        assert_eq!([random.bits(), random.bits()], [0xe220_a839_7b1d_cdaf, 0x6e78_9e6a_a1b9_65f4]);
    }
}
