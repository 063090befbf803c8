//! A task of a simulated process, with the steps that all workloads share.

use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use async_trait::async_trait;
use leasehold::{Client, ClientBuilder, Error, Fence, Guard, Key, Lock, Result, clock};
use leasehold_core::line::Share;

use super::dice::Dice;
use super::journal::Stamp;
use super::judge::{Hold, Judge, Rule};
use super::plan::{Options, SEMAPHORE};
use super::run::{Phase, Run};

/// Exercises one feature and checks its rules. All tasks in a run share one instance.
#[async_trait(?Send)]
pub(super) trait Workload {
    /// Returns how many tasks this process runs for the workload.
    fn tasks(&self, process: usize, dice: &Dice) -> usize {
        dice.pick(&[0, 1, 1, 2, 3]).max(usize::from(process == 0))
    }

    /// Uses the feature once. The future is dropped if its process is killed.
    async fn turn(&self, task: &Task) -> Result<()>;

    /// Checks the rules about the current state. Called every few ticks.
    fn watch(&self, _run: &Run, _judge: &Judge) {}

    /// Checks the rules about the whole run.
    fn review(&self, _run: &Run, _judge: &Judge) {}
}

pub(super) struct Task {
    pub(super) run: Rc<Run>,
    pub(super) judge: Rc<Judge>,
    pub(super) process: usize,
    pub(super) options: Options,
    /// The process's client, and a builder for another one with the same store and TTL.
    pub(super) client: Client,
    pub(super) builder: ClientBuilder,
    pub(super) dice: Dice,
}

pub(super) async fn pass(time: Duration) {
    // sleep: the clock is simulated.
    tokio::time::sleep(time).await;
}

/// Returns whether a wait timed out before the first response about its current key. A wait with
/// several steps can end this way even on a healthy store.
pub(super) fn ran_out_unanswered(error: &Error) -> bool {
    error.to_string().contains("the store did not respond within")
}

impl Task {
    pub(super) fn now(&self) -> Stamp {
        self.run.journal.stamp()
    }

    pub(super) fn trace(&self, what: fmt::Arguments<'_>) {
        self.run.journal.trace(format_args!("p{} {what}", self.process));
    }

    /// Records that these parts of the public API were exercised.
    pub(super) fn reach(&self, names: &[&'static str]) {
        for name in names {
            self.run.journal.reach(name);
        }
    }

    pub(super) fn has_faults(&self) -> bool {
        self.run.phase.get() == Phase::Faults
    }

    /// Decides whether the caller uses a try-lock. After the fault phase, every caller waits.
    pub(super) fn only_tries(&self) -> bool {
        self.has_faults() && self.dice.one_in(4)
    }

    /// Chooses the caller's timeout.
    pub(super) fn patience(&self) -> Duration {
        if self.has_faults() && self.dice.one_in(2) {
            return self.run.plan.prompt_time() + self.dice.up_to(self.run.plan.ttl / 3);
        }
        Duration::from_hours(24)
    }

    /// Sometimes drops a call at one of its awaits.
    pub(super) async fn may_cancel<T>(
        &self,
        call: impl Future<Output = Result<T>>,
    ) -> Result<Option<T>> {
        if !self.has_faults() || !self.dice.one_in(6) {
            return call.await.map(Some);
        }
        let plan = &self.run.plan;
        let most = self.dice.pick(&[Duration::from_millis(4), plan.prompt_time(), plan.ttl]);
        tokio::time::timeout(self.dice.up_to(most), call).await.ok().transpose()
    }

    /// Returns a lock on `key` with a random share that the key allows.
    pub(super) fn lock_of(&self, client: &Client, key: &str) -> Result<(Lock, Share)> {
        if key == SEMAPHORE {
            let share = Share { units: self.dice.pick(&[1, 1, 2, 3]), limit: 3 };
            return Ok((client.semaphore(key, share.limit)?.units(share.units)?, share));
        }
        Ok(match self.dice.below(6) {
            0 => (client.rwlock(key)?.reader().clone(), Share::READER),
            1 => (client.rwlock(key)?.writer().clone(), Share::WRITER),
            _ => (client.mutex(key)?, Share::MUTEX),
        })
    }

    /// Returns locks on up to three of the shared keys.
    pub(super) fn some_locks(&self, client: &Client) -> Result<(Vec<Lock>, Vec<Share>)> {
        let keys = self.dice.sample(&self.run.plan.keys, self.dice.pick(&[2, 3]));
        keys.into_iter().map(|key| self.lock_of(client, key)).collect()
    }

    /// Acquires a lock in a random way. Returns `None` if the caller gave up.
    pub(super) async fn acquire(&self, lock: &Lock) -> Result<Option<Guard>> {
        if self.only_tries() {
            return lock.try_lock().await;
        }
        self.may_cancel(lock.lock_within(self.patience())).await
    }

    pub(super) async fn release(&self, guard: Guard) -> Result<()> {
        if !self.dice.one_in(4) {
            self.may_cancel(guard.release()).await?;
        }
        Ok(())
    }

    /// Checks that none of the keys was free when a try-lock failed.
    pub(super) async fn check_refusal(&self, locks: &[Lock], asked: Stamp) {
        // Another task of this client may be ahead, with a request that is still in flight.
        pass(self.run.plan.prompt_time()).await;
        for key in locks.iter().map(Lock::key) {
            if self.run.was_healthy(asked.time, self.process, key) {
                let since = asked.time.saturating_sub(self.run.plan.prompt_time());
                let was_free = self.run.server(key, |server| server.is_free_since(key, since));
                let detail = format_args!("p{} tried {key} at {asked:?}", self.process);
                self.judge.check(Rule::FreeKeyIsGranted, !was_free, detail);
            }
        }
    }

    pub(super) fn length_of_work(&self) -> Duration {
        let ttl = self.run.plan.ttl;
        self.dice.up_to(match self.dice.below(10) {
            0 if self.has_faults() => ttl * 2,
            1..=3 if self.has_faults() => ttl / 5,
            0..=6 => self.run.plan.tick() * 3,
            _ => Duration::from_millis(5),
        })
    }

    /// Reports a new hold to the judge, and returns its index.
    pub(super) fn begin(&self, key: &Key, share: Share, fence: Fence, asked: Stamp) -> usize {
        let (process, key, from) = (self.process, key.clone(), self.now());
        self.judge.begins(Hold { process, key, share, fence, asked, from, to: from })
    }

    /// Returns whether the holder may act and no fault has voided the hold's guarantees.
    pub(super) fn really_holds(&self, guard: &Guard) -> bool {
        guard.check().is_ok() && !self.judge.is_void(guard.key(), guard.fence())
    }

    /// Works under a guard for a random time. Returns whether the lock was held throughout.
    pub(super) async fn work(&self, guard: &Guard, share: Share, asked: Stamp) -> bool {
        self.work_until(guard, share, asked, pass(self.length_of_work())).await
    }

    pub(super) async fn work_until(
        &self,
        guard: &Guard,
        share: Share,
        asked: Stamp,
        end: impl Future<Output = ()>,
    ) -> bool {
        if guard.check().is_err() {
            return false;
        }
        let (hold, began) = (self.begin(guard.key(), share, guard.fence(), asked), clock::now());
        let mut end = std::pin::pin!(end);
        loop {
            // The moment just before a loss is signalled is the most dangerous one.
            let last = guard.remaining().saturating_sub(Duration::from_millis(2));
            let step = last.clamp(Duration::from_millis(1), self.options.ttl / 4);
            let has_ended = tokio::time::timeout(step, &mut end).await.is_ok();
            if guard.check().is_err() {
                let taken = self.now().time.saturating_sub(asked.time);
                if self.options.max_hold.is_none_or(|most| taken < most * 4 / 5) {
                    self.judge.loses(hold);
                }
                return false;
            }
            self.judge.acts(hold);
            self.judge.relies(hold, guard.deadline().since(clock::now()));
            if let Some(most) = self.options.max_hold {
                let length = clock::now().since(began);
                self.judge.check(
                    Rule::MaxHold,
                    length <= most,
                    format_args!("{length:?} {guard:?}"),
                );
            }
            if has_ended {
                return true;
            }
        }
    }
}
