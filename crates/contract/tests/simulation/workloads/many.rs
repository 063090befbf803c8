//! Several keys at once, in any order: `docs/many.md`. A deadlock violates [`Rule::Progress`].

use async_trait::async_trait;
use futures::future::join_all;
use leasehold::{AttemptAll, Guard, Lock, Result};

use crate::simulation::judge::Rule;
use crate::simulation::task::{Task, Workload, ran_out_unanswered};

pub(super) struct Many;

async fn acquire(task: &Task, locks: Vec<Lock>) -> Result<Option<Vec<Guard>>> {
    let client = &task.client;
    let (method, guards) = match (task.only_tries(), task.dice.one_in(2)) {
        (true, true) => ("Client::try_lock_all", client.try_lock_all(locks).await?),
        (true, false) => match client.attempt_all(locks).await? {
            AttemptAll::Held(guards) => ("Client::attempt_all", Some(guards)),
            AttemptAll::Refused(..) => return Ok(None),
        },
        (false, true) => ("Client::lock_all", task.may_cancel(client.lock_all(locks)).await?),
        (false, false) => match client.lock_all_within(locks, task.patience()).await {
            Err(error) if ran_out_unanswered(&error) => return Ok(None),
            guards => ("Client::lock_all_within", Some(guards?)),
        },
    };
    Ok(guards.inspect(|_| task.reach(&[method])))
}

#[async_trait(?Send)]
impl Workload for Many {
    async fn turn(&self, task: &Task) -> Result<()> {
        let ((locks, shares), asked) = (task.some_locks(&task.client)?, task.now());
        let Some(guards) = acquire(task, locks.clone()).await? else { return Ok(()) };
        let is_in_order = guards.iter().map(Guard::key).eq(locks.iter().map(Lock::key));
        task.judge.check(Rule::GuardsAreInOrder, is_in_order, format_args!("{locks:?}"));
        join_all(guards.iter().zip(shares).map(|(it, share)| task.work(it, share, asked))).await;
        for guard in guards {
            task.release(guard).await?;
        }
        Ok(())
    }
}
