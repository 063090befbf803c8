//! Deployments where the newest one wins: `docs/deploy.md`.

use std::cell::RefCell;

use async_trait::async_trait;
use leasehold::{ErrorKind, Fence, Key, Lock, Result, clock};
use leasehold_core::line::Share;

use super::{gateway, repeats};
use crate::simulation::dice::Dice;
use crate::simulation::journal::Stamp;
use crate::simulation::judge::Rule;
use crate::simulation::task::{Task, Workload, ran_out_unanswered};

const KEY: &str = "a";
const RECORD: &str = "leasehold:newest:a";

#[derive(Debug, Clone, Copy)]
struct Request {
    process: usize,
    sequence: Option<u64>,
    asked: Stamp,
    has_begun: bool,
    /// When its turn ended. Stays `None` if its process was killed.
    ended: Option<Stamp>,
}

pub(super) struct Newest {
    has_numbers: bool,
    requests: RefCell<Vec<Request>>,
}

impl Newest {
    pub(super) fn new(dice: &Dice) -> Self {
        Self { has_numbers: !dice.one_in(4), requests: RefCell::default() }
    }

    fn begins(&self, task: &Task, at: usize, key: &Key, fence: Fence) {
        if task.judge.is_void(key, fence) {
            return;
        }
        let mut requests = self.requests.borrow_mut();
        requests[at].has_begun = true;
        let own = requests[at];
        let mut greater = requests.iter().filter(|it| it.has_begun && it.sequence > own.sequence);
        let greater = greater.find(|it| task.run.kept_record(RECORD, it.asked));
        let detail = format_args!("{own:?} begins after {greater:?}");
        task.judge.check(Rule::SequenceGrows, greater.is_none(), detail);
    }

    fn is_superseded(&self, task: &Task, at: usize, key: &Key) {
        let (run, mut others) = (&task.run, self.requests.borrow().clone());
        let own = others.remove(at);
        if !run.kept_record(RECORD, own.asked) {
            return;
        }
        let may_wait = |it: &Request| {
            it.ended.is_none_or(|ended| ended.time + run.plan.prompt_time() >= own.asked.time)
                || !run.was_healthy(it.asked.time, it.process, key)
        };
        // A caller that gives up just after its grant may have recorded its start.
        let may_have_begun = |it: &Request| {
            let time = it.asked..it.ended.unwrap_or(own.asked);
            run.server(key, |server| {
                let mut grants = server.ledger.grants.values().filter(|grant| grant.key == *key);
                grants.any(|grant| grant.process == it.process && time.contains(&grant.at))
            })
        };
        let mut greater = others.iter().filter(|it| it.sequence > own.sequence);
        let by_greater = greater.any(|it| it.has_begun || may_wait(it) || may_have_begun(it));
        let by_equal = others.iter().any(|it| it.sequence == own.sequence && may_wait(it));
        task.judge.check(Rule::SuccessorExists, by_greater || by_equal, format_args!("{own:?}"));
        if self.has_numbers && by_equal {
            task.judge.check(Rule::EqualNumbersQueue, by_greater, format_args!("{own:?}"));
        }
    }

    async fn deploy(&self, task: &Task, at: usize, lock: &Lock, asked: Stamp) -> Result<()> {
        if task.dice.one_in(4) {
            let Some((grant, until)) = repeats::claim(task, lock, false).await? else {
                return Ok(());
            };
            if clock::now() < until {
                self.begins(task, at, lock.key(), grant.fence().expect("no fencing token"));
            }
            gateway::work(task, (&grant, until), Share::MUTEX, asked).await?;
            return gateway::release(task, &grant).await;
        }
        let Some(guard) = task.acquire(lock).await? else { return Ok(()) };
        if guard.check().is_ok() {
            self.begins(task, at, lock.key(), guard.fence());
        }
        task.work(&guard, Share::MUTEX, asked).await;
        task.release(guard).await
    }
}

#[async_trait(?Send)]
impl Workload for Newest {
    async fn turn(&self, task: &Task) -> Result<()> {
        let (at, asked, process) = (self.requests.borrow().len(), task.now(), task.process);
        // Pipelines do not reach the deploy step in sequence order.
        let sequence = self.has_numbers.then(|| (at / 2 + task.dice.pick(&[0, 1, 2, 3, 6])) as u64);
        let request = Request { process, sequence, asked, has_begun: false, ended: None };
        task.trace(format_args!("deploys {sequence:?}"));
        self.requests.borrow_mut().push(request);
        let lock = task.client.mutex(KEY)?.newest_wins(sequence)?;
        let outcome = self.deploy(task, at, &lock, asked).await;
        task.trace(format_args!("ends the deployment {sequence:?}: {outcome:?}"));
        self.requests.borrow_mut()[at].ended = Some(task.now());
        match outcome {
            Err(error) if error.kind() == ErrorKind::Superseded => {
                self.is_superseded(task, at, lock.key());
            }
            Err(error) if ran_out_unanswered(&error) => {}
            other => other?,
        }
        if self.requests.borrow()[at].has_begun {
            let greatest = task.client.greatest_sequence(lock.key()).await?;
            task.reach(&["Client::greatest_sequence"]);
            let is_kept = greatest >= sequence || !task.run.kept_record(RECORD, asked);
            task.judge.check(Rule::GreatestNumberIsKept, is_kept, format_args!("{request:?}"));
        }
        Ok(())
    }
}
