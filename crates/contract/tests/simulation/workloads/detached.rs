//! Holds without a guard, as the gateway and `leasehold acquire` take them: `docs/http.md`. Their
//! holders act until the deadline of the last answer.

use std::cell::RefCell;

use async_trait::async_trait;
use leasehold::{Claimed, ErrorKind, Grant, Lock, Moment, Pool, Result, clock};
use leasehold_core::line::Share;

use super::pools::share_of;
use crate::simulation::journal::Stamp;
use crate::simulation::plan::Feature;
use crate::simulation::task::{Task, Workload, pass};

#[derive(Default)]
pub(super) struct Detached {
    /// The holds with which any process may go on, and when they were asked for.
    tokens: RefCell<Vec<(Grant, Share, Stamp)>>,
}

/// The grant as another process gets it.
fn by_token(grant: &Grant) -> Result<Grant> {
    Grant::from_token(grant.key().clone(), &grant.token())
}

/// Claims like a caller of the gateway, which asks again with the token of its place.
pub(super) async fn claim(task: &Task, lock: &Lock) -> Result<Option<(Grant, Moment)>> {
    let (client, plan) = (&task.client, &task.run.plan);
    if task.only_tries() {
        let Claimed::Held(grant, until) = client.try_claim(lock).await? else { return Ok(None) };
        task.reach(&["Client::try_claim"]);
        return Ok(Some((grant, until)));
    }
    let (gives_up, mut place) = (clock::now() + task.patience(), None);
    let outcome = loop {
        let poll = pass(task.dice.up_to(plan.ttl));
        match task.may_cancel(client.claim(lock, place.clone(), poll)).await {
            Ok(Some(Claimed::Held(grant, until))) => {
                task.reach(&["Client::claim"]);
                return Ok(Some((grant, until)));
            }
            Ok(Some(Claimed::Waiting(grant, until, _))) => {
                place = Some(by_token(&grant)?);
                if clock::now() > gives_up {
                    break Ok(None);
                }
                pass(task.dice.up_to(until.since(clock::now()) / 2)).await;
            }
            // A freeze ends the places ahead of it.
            Err(it) if it.kind() == ErrorKind::Lost && plan.has(Feature::Freezes) => {
                break Ok(None);
            }
            other => break other.map(|_| None),
        }
    };
    if let Some(place) = place {
        release(task, &place).await?;
    }
    outcome
}

/// Works under a grant, and renews it. Returns whether the hold has lasted.
pub(super) async fn work(
    task: &Task,
    (grant, mut until): (&Grant, Moment),
    share: Share,
    asked: Stamp,
) -> Result<bool> {
    if clock::now() >= until {
        return Ok(false);
    }
    let hold = task.begin(grant.key(), share, grant.fence().expect("a fence"), asked);
    let ends = clock::now() + task.length_of_work();
    loop {
        // A holder may use all of its time, and is then too late to renew.
        let is_last = task.dice.one_in(3);
        let step = until.since(clock::now()).mul_f64(if is_last { 0.99 } else { 0.5 });
        pass(step.min(ends.since(clock::now()))).await;
        if clock::now() >= until {
            return Ok(false);
        }
        task.judge.acts(hold);
        if is_last || clock::now() >= ends {
            return Ok(clock::now() + task.run.plan.soon() < until);
        }
        let Some(later) = task.client.renew(&by_token(grant)?).await? else {
            task.judge.loses(hold);
            return Ok(false);
        };
        task.reach(&["Client::renew"]);
        until = later;
    }
}

pub(super) async fn release(task: &Task, grant: &Grant) -> Result<()> {
    task.client.release(grant).await?;
    task.client.end(grant).await?;
    task.reach(&["Client::release", "Client::end"]);
    Ok(())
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

/// Goes on with the hold of another process.
async fn take_over(task: &Task, grant: &Grant, share: Share, asked: Stamp) -> Result<()> {
    let before = clock::now();
    let Some(standing) = task.client.check(grant).await? else {
        task.client.forget_claim(grant).await?;
        task.reach(&["Client::forget_claim"]);
        return Ok(());
    };
    task.reach(&["Client::check"]);
    let until = match standing.left.filter(|left| *left > task.run.plan.soon()) {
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
        if task.is_troubled() && task.dice.one_in(5) {
            return self.acquire_and_exit(task).await;
        }
        let (lock, share) = task.lock_of(&task.client, task.dice.pick(&task.run.plan.keys))?;
        let asked = task.now();
        let Some((grant, until)) = claim(task, &lock).await? else { return Ok(()) };
        if task.is_troubled() && task.dice.one_in(5) {
            self.tokens.borrow_mut().push((grant, share, asked));
            return Ok(());
        }
        work(task, (&grant, until), share, asked).await?;
        release(task, &grant).await
    }
}
