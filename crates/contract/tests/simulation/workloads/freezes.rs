//! An operator who freezes the keys of all other features: `docs/deploy.md`.

use std::cell::RefCell;
use std::time::Duration;

use async_trait::async_trait;
use leasehold::{Key, Result};

use crate::simulation::dice::Dice;
use crate::simulation::journal::Stamp;
use crate::simulation::judge::{Hold, Judge, Rule};
use crate::simulation::plan::{ELECTION, Feature, GROUP, JOB, PARTITION, SLOTS};
use crate::simulation::run::Run;
use crate::simulation::task::{Task, Workload, pass};

/// A period during which a key is definitely frozen.
#[derive(Debug)]
struct Frozen {
    key: Key,
    asked: Stamp,
    answered: Stamp,
    until: Duration,
}

#[derive(Default)]
pub(super) struct Freezes {
    frozen: RefCell<Vec<Frozen>>,
}

impl Freezes {
    fn may_end_at(&self, key: &Key, time: Duration) {
        for frozen in self.frozen.borrow_mut().iter_mut().filter(|it| it.key == *key) {
            frozen.until = frozen.until.min(time);
        }
    }

    async fn freeze(&self, task: &Task, key: &Key) -> Result<()> {
        // Redis rejects a freeze that is longer than its quarantine.
        let (asked, length) = (task.now(), task.run.plan.ttl / task.dice.pick(&[1, 1, 2]));
        let until = asked.time + length.div_f64(task.run.plan.store_rate);
        // A second freeze replaces the first.
        self.may_end_at(key, until);
        match task.client.freeze(key.clone(), "an operator", "audit", length).await {
            // The freeze expired before the waiters' order was restored.
            Err(error) if error.is_transient() && task.now().time >= until => return Ok(()),
            frozen => frozen?,
        };
        task.reach(&["Client::freeze"]);
        let frozen = Frozen { key: key.clone(), asked, answered: task.now(), until };
        task.trace(format_args!("has {frozen:?}"));
        self.frozen.borrow_mut().push(frozen);
        pass(task.dice.up_to(length * 2 / 3)).await;
        Ok(())
    }
}

#[async_trait(?Send)]
impl Workload for Freezes {
    fn tasks(&self, process: usize, _: &Dice) -> usize {
        usize::from(process == 1)
    }

    async fn turn(&self, task: &Task) -> Result<()> {
        let Task { run, dice, .. } = task;
        pass(dice.up_to(run.plan.ttl / 2)).await;
        if !task.has_faults() {
            return Ok(());
        }
        let mut keys = run.plan.keys.clone();
        let own = [(Feature::Elections, ELECTION), (Feature::Jobs, JOB), (Feature::Slots, SLOTS)];
        keys.extend(own.iter().filter(|(feature, _)| run.plan.has(*feature)).map(|(_, key)| key));
        keys.extend(keys.contains(&PARTITION).then_some(GROUP));
        let key = Key::new(dice.pick(&keys)).expect("invalid key");
        for _ in 0..dice.pick(&[1, 1, 2]) {
            self.freeze(task, &key).await?;
        }
        if !dice.one_in(4) {
            self.may_end_at(&key, task.now().time);
            task.client.unfreeze(key).await?;
            task.reach(&["Client::unfreeze"]);
        }
        Ok(())
    }

    fn review(&self, run: &Run, judge: &Judge) {
        let holds = judge.holds();
        for frozen in self.frozen.borrow().iter() {
            let network = run.network.lock();
            let ledger = &network.servers[run.shard_of(&frozen.key)].ledger;
            let lost =
                ledger.lost_freezes.iter().filter(|it| it.0 == frozen.key && it.1 > frozen.asked);
            let until = lost.map(|(_, at)| at.time).fold(frozen.until, Duration::min);
            let mut early = holds.iter().filter(|it| it.key == frozen.key && it.from.time < until);
            let new = early.find(|hold| {
                let grant = ledger.grant_of(hold.fence);
                // An earlier grant counts as a current holder, even if its client learns of it
                // later. The client may then hand it off for one time slice.
                let is_same = |it: &&Hold| {
                    it.key == hold.key && ledger.grant_of(it.fence).claim == grant.claim
                };
                let first = holds.iter().find(is_same).unwrap_or(hold);
                let is_passed_on = hold.asked.time > first.from.time + run.plan.tick();
                grant.at > frozen.answered || (is_passed_on && hold.asked > frozen.answered)
            });
            judge.check(Rule::FreezeKeepsOut, new.is_none(), format_args!("{new:?} in {frozen:?}"));
        }
    }
}
