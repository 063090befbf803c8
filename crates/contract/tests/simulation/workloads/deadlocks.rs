//! Nested locks: `docs/deadlock.md`. An undetected cycle violates [`Rule::Progress`].

use async_trait::async_trait;
use leasehold::{ErrorKind, Guard, Result};
use leasehold_core::line::Share;

use crate::simulation::dice::Dice;
use crate::simulation::judge::Rule;
use crate::simulation::task::{Task, Workload};

pub(super) struct Deadlocks {
    /// Whether all tasks lock their keys in the same order, so that there is no cycle.
    is_ordered: bool,
}

impl Deadlocks {
    pub(super) fn new(dice: &Dice) -> Self {
        Self { is_ordered: dice.one_in(2) }
    }
}

#[async_trait(?Send)]
impl Workload for Deadlocks {
    async fn turn(&self, task: &Task) -> Result<()> {
        let mut keys = task.dice.sample(&["x", "y", "z"], 2);
        if self.is_ordered {
            keys.sort_unstable();
        }
        let (outer, asked) = (task.client.mutex(keys[0])?, task.now());
        let inner = task.client.mutex(keys[1])?.fail_on_deadlock();
        let work = async |guard: &Guard| task.work(guard, Share::MUTEX, asked).await;
        let nested = async |guard: &Guard| {
            work(guard).await;
            inner.run(work).await
        };
        match outer.run(nested).await? {
            Err(error) if error.kind() == ErrorKind::Deadlock => {
                task.judge.check(Rule::DeadlockIsReal, !self.is_ordered, format_args!("{error}"));
                Ok(())
            }
            outcome => outcome.map(drop),
        }
    }
}
