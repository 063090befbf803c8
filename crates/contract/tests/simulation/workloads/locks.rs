//! Mutexes, read-write locks and semaphores, with linger: `docs/rwlock.md`, `docs/semaphore.md` and
//! `docs/linger.md`. The judge checks their rules.

use async_trait::async_trait;
use leasehold::Result;
use leasehold_core::line::Share;

use crate::simulation::task::{Task, Workload, pass};

pub(super) struct Locks;

#[async_trait(?Send)]
impl Workload for Locks {
    async fn turn(&self, task: &Task) -> Result<()> {
        let Task { client, dice, .. } = task;
        let key = dice.pick(&task.run.plan.keys);
        let (lock, share) = task.lock_of(client, key)?;
        // Linger only has an effect if the caller locks again.
        for _ in 0..if task.has_faults() { dice.pick(&[1, 1, 2, 6]) } else { 1 } {
            let asked = task.now();
            let Some(guard) = task.acquire(&lock).await? else { continue };
            task.reach(match share {
                Share::MUTEX => &["Client::mutex", "Lock", "Guard"],
                Share::READER | Share::WRITER => &["Client::rwlock", "RwLock"],
                _ => &["Client::semaphore", "Semaphore"],
            });
            if task.work(&guard, share, asked).await && dice.one_in(8) {
                match share {
                    Share::WRITER => guard.downgrade().await?,
                    _ => guard.set_note("nearly done").await?,
                }
                pass(dice.up_to(task.run.plan.prompt_time())).await;
            }
            task.release(guard).await?;
            pass(dice.up_to(task.options.linger)).await;
        }
        if dice.one_in(10) {
            client.release_idle(key).await?;
            client.release_all_idle().await;
            task.reach(&["Client::release_idle", "Client::release_all_idle"]);
        }
        Ok(())
    }
}
