//! Random choices derived from a seed.

use std::cell::RefCell;
use std::time::Duration;

use leasehold_core::backoff::Random;

pub(super) struct Dice(RefCell<Random>);

impl Dice {
    pub(super) const fn new(seed: u64) -> Self {
        Self(RefCell::new(Random::new(seed)))
    }

    /// Returns an independent generator, whose use does not affect the sequence of this one.
    pub(super) fn fork(&self) -> Self {
        Self::new(self.bits())
    }

    pub(super) fn bits(&self) -> u64 {
        self.0.borrow_mut().bits()
    }

    pub(super) fn fraction(&self) -> f64 {
        self.0.borrow_mut().fraction()
    }

    pub(super) fn below(&self, bound: usize) -> usize {
        usize::try_from(self.bits() % bound as u64).expect("the value is below a usize bound")
    }

    pub(super) fn one_in(&self, count: usize) -> bool {
        self.below(count) == 0
    }

    pub(super) fn up_to(&self, most: Duration) -> Duration {
        most.mul_f64(self.fraction())
    }

    pub(super) fn pick<T: Clone>(&self, all: &[T]) -> T {
        all[self.below(all.len())].clone()
    }

    /// Returns up to `count` distinct items, in random order.
    pub(super) fn sample<T: Clone>(&self, all: &[T], count: usize) -> Vec<T> {
        let mut rest = all.to_vec();
        (0..count.min(all.len())).map(|_| rest.swap_remove(self.below(rest.len()))).collect()
    }
}
