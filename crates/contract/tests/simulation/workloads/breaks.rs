//! An operator who breaks holds. This voids the guarantees of the broken hold only.

use async_trait::async_trait;
use leasehold::{Key, Result};

use crate::simulation::dice::Dice;
use crate::simulation::task::{Task, Workload};

pub(super) struct Breaks;

#[async_trait(?Send)]
impl Workload for Breaks {
    fn tasks(&self, process: usize, _: &Dice) -> usize {
        usize::from(process == 0)
    }

    async fn turn(&self, task: &Task) -> Result<()> {
        if !task.has_faults() {
            return Ok(());
        }
        let key = Key::new(task.dice.pick(&task.run.plan.keys)).expect("invalid key");
        let holders = task.client.store().inspect(&key).await?.holders;
        if let Some(holder) = holders.iter().find(|holder| !holder.is_freeze()) {
            task.run.server(&key, |server| server.ledger.void.extend(holder.claim));
            task.client.revoke(&key, holder, "an operator", "it hangs").await?;
            task.reach(&["Client::revoke"]);
        }
        Ok(())
    }
}
