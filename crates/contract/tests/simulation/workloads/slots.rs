//! A semaphore whose limit is in the store, and changes while it is used: `docs/semaphore.md`.

use async_trait::async_trait;
use leasehold::{ErrorKind, Result};
use leasehold_core::line::Share;

use crate::simulation::plan::SLOTS;
use crate::simulation::task::{Task, Workload, ran_out_unanswered};

/// One slot at the highest limit.
const SHARE: Share = Share { units: 1, limit: 3 };

pub(super) struct Slots;

#[async_trait(?Send)]
impl Workload for Slots {
    async fn turn(&self, task: &Task) -> Result<()> {
        let (slots, asked) = (task.client.slots(SLOTS)?, task.now());
        if task.dice.one_in(8) || slots.get().await?.is_none() {
            slots.set(task.dice.pick(&[1, 2, SHARE.limit])).await?;
        }
        let guard = match task.acquire(&slots.units(1)).await {
            Err(it) if it.kind() == ErrorKind::Invalid && !task.run.kept_record(SLOTS, asked) => {
                None
            }
            // A new limit makes the waiter queue again, possibly just before its wait is over.
            Err(it) if ran_out_unanswered(&it) => None,
            guard => guard?,
        };
        let Some(guard) = guard else { return Ok(()) };
        task.reach(&["Client::slots", "Slots"]);
        task.work(&guard, SHARE, asked).await;
        task.release(guard).await
    }
}
