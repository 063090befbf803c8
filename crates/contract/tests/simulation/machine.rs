//! A simulated machine, with its own clock and random numbers.

use std::time::Duration;

use leasehold::clock;
use tokio::runtime::{Builder, Runtime};
use tokio::task::LocalSet;
use tokio::time::Instant;

use super::dice::Dice;

/// A runtime with a paused clock.
pub(super) struct Machine {
    /// The workload tasks. The library's tasks run on the runtime.
    pub(super) tasks: LocalSet,
    runtime: Runtime,
    /// How fast its clock runs.
    rate: f64,
    /// Determines the random numbers that the library draws.
    dice: Dice,
    /// The clock's reading at the start of the run.
    began: Instant,
    /// How far this machine has run, in simulated real time.
    ran_until: Duration,
}

impl Machine {
    pub(super) fn new(rate: f64, dice: Dice) -> Self {
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        let runtime = runtime.expect("failed to build a runtime");
        let began = runtime.block_on(async { Instant::now() });
        Self { tasks: LocalSet::new(), runtime, rate, dice, began, ran_until: Duration::ZERO }
    }

    /// Runs `work` with this machine's clock and random numbers.
    pub(super) fn enter<T>(&self, work: impl FnOnce() -> T) -> T {
        clock::simulate_from(self.began, self.dice.bits());
        let _runtime = self.runtime.enter();
        work()
    }

    /// Runs between these true times. If the machine was stalled, its clock jumps forward.
    pub(super) fn run(&mut self, from: Duration, until: Duration) {
        clock::simulate_from(self.began, self.dice.bits());
        let has_stood = std::mem::replace(&mut self.ran_until, until) < from;
        let shown = |time: Duration| self.began + time.mul_f64(self.rate);
        self.tasks.block_on(&self.runtime, async {
            if has_stood {
                tokio::time::advance(shown(from).saturating_duration_since(Instant::now())).await;
            }
            // sleep: the clock is paused, so this runs everything that is due by then.
            tokio::time::sleep_until(shown(until)).await;
        });
    }

    pub(super) fn library_tasks(&self) -> usize {
        self.runtime.metrics().num_alive_tasks()
    }
}

/// The tasks may read the clock when they are dropped.
impl Drop for Machine {
    fn drop(&mut self) {
        let tasks = std::mem::take(&mut self.tasks);
        self.enter(|| drop(tasks));
    }
}

#[test]
fn a_simulated_clock_runs_at_its_rate() {
    let tick = Duration::from_millis(2);
    for rate in [0.96, 1.04] {
        let mut machine = Machine::new(rate, Dice::new(0));
        for at in (0..300).chain(700..1000) {
            machine.run(tick * at, tick * (at + 1));
        }
        let passed = machine.enter(|| machine.began.elapsed());
        let expected = tick.mul_f64(1000.0 * rate);
        assert!(passed.abs_diff(expected) < tick, "expected {expected:?}, got {passed:?}");
    }
}
