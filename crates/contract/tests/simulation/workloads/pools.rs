//! Any one of several keys: `docs/pool.md`. The pools overlap, and their members are ordinary keys.

use async_trait::async_trait;
use leasehold::{Guard, Pool, Result};
use leasehold_core::line::Share;

use crate::simulation::task::{Task, Workload};

pub(super) struct Pools;

/// Returns the share of the pool member that a guard holds.
pub(super) fn share_of(guard: &Guard, pool: &Pool, shares: &[Share]) -> Share {
    shares[pool.members().iter().position(|it| it.key() == guard.key()).expect("not a member")]
}

#[async_trait(?Send)]
impl Workload for Pools {
    async fn turn(&self, task: &Task) -> Result<()> {
        let (members, shares) = task.some_locks(&task.client)?;
        let (pool, asked) = (Pool::new(members)?, task.now());
        let guard = if task.only_tries() {
            let tried = pool.try_lock().await;
            if !matches!(tried, Ok(Some(_))) {
                task.check_refusal(pool.members(), asked).await;
            }
            tried?
        } else {
            task.may_cancel(pool.lock_within(task.patience())).await?
        };
        let Some(guard) = guard else { return Ok(()) };
        task.reach(&["Pool"]);
        task.work(&guard, share_of(&guard, &pool, &shares), asked).await;
        task.release(guard).await
    }
}
