//! A machine of the simulation, with a clock and random numbers of its own.

use std::time::Duration;

use leasehold::clock;
use leasehold_core::backoff::Random;
use tokio::runtime::{Builder, Runtime};
use tokio::time::Instant;

use super::TICK;

/// A runtime with a paused clock.
pub(super) struct Machine {
    pub(super) runtime: Runtime,
    /// How fast its clock runs.
    pub(super) rate: f64,
    /// Determines the random numbers that the library draws.
    random: Random,
    /// The first time that its clock showed.
    began: Instant,
    /// The time that its clock has to show. Tokio's timers count whole milliseconds, so the sum of
    /// many short sleeps would be far too long.
    until: Instant,
    /// For how many ticks it still stands still.
    pub(super) stands: u32,
    /// The time that has passed meanwhile.
    missed: Duration,
}

impl Machine {
    pub(super) fn new(rate: f64, seed: u64) -> Self {
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        let runtime = runtime.expect("a runtime");
        let began = runtime.block_on(async { Instant::now() });
        let (random, missed) = (Random::new(seed), Duration::ZERO);
        Self { runtime, rate, random, began, until: began, stands: 0, missed }
    }

    /// Does something on this machine.
    pub(super) fn run<T>(&mut self, work: impl Future<Output = T>) -> T {
        self.enter();
        self.runtime.block_on(work)
    }

    /// Lets this thread use the clock and the random numbers of this machine.
    pub(super) fn enter(&mut self) {
        clock::simulate_from(self.began, self.random.bits());
    }

    pub(super) fn tick(&mut self) {
        let tick = TICK.mul_f64(self.rate);
        self.until += tick;
        if self.stands > 0 {
            self.stands -= 1;
            self.missed += tick;
            return;
        }
        let (until, missed) = (self.until, std::mem::take(&mut self.missed));
        self.run(async {
            if !missed.is_zero() {
                tokio::time::advance(missed).await;
            }
            // sleep: the clock is paused, so this runs all that is due until then.
            tokio::time::sleep_until(until).await;
        });
    }
}

/// The runtime drops its tasks afterwards. They may read the clock.
impl Drop for Machine {
    fn drop(&mut self) {
        self.enter();
    }
}

#[test]
fn a_simulated_clock_runs_at_its_rate() {
    for rate in [0.96, 1.04] {
        let mut machine = Machine::new(rate, 0);
        for _ in 0..1000 {
            machine.tick();
        }
        let began = machine.began;
        let passed = machine.run(async { began.elapsed() });
        let expected = TICK.mul_f64(1000.0 * rate);
        assert!(passed.abs_diff(expected) < TICK, "{passed:?} and not {expected:?}");
    }
}
