//! The order of a mutex's waiters. Tasks in one client hand a hold off while others wait, so each
//! turn uses its own client, as the CLI does.

use std::cell::RefCell;
use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use leasehold::{Fence, Result, Wait};
use leasehold_core::line::Share;

use crate::simulation::journal::Stamp;
use crate::simulation::judge::Rule;
use crate::simulation::task::{Task, Workload};

#[derive(Default)]
pub(super) struct Fifo {
    /// Each holder's request time and fencing token.
    served: RefCell<Vec<(Stamp, Fence)>>,
}

#[async_trait(?Send)]
impl Workload for Fifo {
    async fn turn(&self, task: &Task) -> Result<()> {
        let (client, plan) = (task.builder.clone().build()?, &task.run.plan);
        // An operator sends waiters to the back of the queue.
        let key = if plan.has_operator() { "line" } else { "a" };
        let (asked, stood) = (task.now(), Arc::new(OnceLock::new()));
        let (journal, told) = (Arc::clone(&task.run.journal), Arc::clone(&stood));
        let lock = client.mutex(key)?.on_wait(move |wait| {
            if matches!(wait, Wait::Behind(_)) {
                told.get_or_init(|| journal.stamp());
            }
        });
        let guard = lock.lock().await?;
        if let Some(stood) = stood.get()
            && task.run.was_healthy(asked.time, task.process, lock.key())
        {
            let served = self.served.borrow();
            let later =
                served.iter().find(|(asked, fence)| asked > stood && *fence < guard.fence());
            let detail = format_args!("{later:?} overtook p{}, queued at {stood:?}", task.process);
            task.judge.check(Rule::Fifo, later.is_none(), detail);
        }
        self.served.borrow_mut().push((asked, guard.fence()));
        task.work(&guard, Share::MUTEX, asked).await;
        task.release(guard).await?;
        client.close().await?;
        task.reach(&["Client::close"]);
        Ok(())
    }
}
