//! Holds without a guard, as used by the gateway and `leasehold acquire`: `docs/http.md`. Holders
//! act until the deadline in the last response.

use std::cell::RefCell;

use async_trait::async_trait;
use leasehold::{Grant, Pool, Result, clock};
use leasehold_core::line::Share;

use super::gateway::{release, work};
use super::pools::share_of;
use super::repeats;
use crate::simulation::journal::Stamp;
use crate::simulation::task::{Task, Workload};

#[derive(Default)]
pub(super) struct Detached {
    /// Holds that any process may take over, and when they were requested.
    tokens: RefCell<Vec<(Grant, Share, Stamp)>>,
}

impl Detached {
    /// Does what `leasehold acquire --any` does.
    async fn acquire_and_exit(&self, task: &Task) -> Result<()> {
        let client = task.builder.clone().detached(true).build()?;
        let (members, shares) = task.some_locks(&client)?;
        let (pool, asked) = (Pool::new(members)?, task.now());
        let guard = pool.lock_within(task.patience()).await?;
        let share = share_of(&guard, &pool, &shares);
        self.tokens.borrow_mut().push((guard.detach(), share, asked));
        client.close().await
    }
}

/// Takes over another process's hold.
async fn take_over(task: &Task, grant: &Grant, share: Share, asked: Stamp) -> Result<()> {
    let before = clock::now();
    let Some(standing) = task.client.check(grant).await? else {
        task.client.forget_claim(grant).await?;
        task.reach(&["Client::forget_claim"]);
        return Ok(());
    };
    task.reach(&["Client::check"]);
    let until = match standing.left.filter(|left| *left > task.run.plan.prompt_time()) {
        Some(left) => Some(before + left),
        None => task.client.renew(grant).await?,
    };
    if let Some(until) = until {
        work(task, (grant, until), share, asked).await?;
    }
    release(task, grant).await
}

#[async_trait(?Send)]
impl Workload for Detached {
    async fn turn(&self, task: &Task) -> Result<()> {
        let token = self.tokens.borrow_mut().pop();
        if let Some((grant, share, asked)) = token {
            return take_over(task, &grant, share, asked).await;
        }
        if task.has_faults() && task.dice.one_in(5) {
            return self.acquire_and_exit(task).await;
        }
        let (lock, share) = task.lock_of(&task.client, task.dice.pick(&task.run.plan.keys))?;
        let asked = task.now();
        let Some((grant, until)) = repeats::claim(task, &lock, true).await? else { return Ok(()) };
        if task.has_faults() && task.dice.one_in(5) {
            self.tokens.borrow_mut().push((grant, share, asked));
            return Ok(());
        }
        work(task, (&grant, until), share, asked).await?;
        release(task, &grant).await
    }
}
