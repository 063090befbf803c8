//! A group with one worker in each process: `docs/pool.md`.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use futures::stream::{FuturesUnordered, StreamExt as _};
use leasehold::{Key, Partition, Result};
use leasehold_core::line::Share;

use crate::simulation::dice::Dice;
use crate::simulation::journal::Stamp;
use crate::simulation::judge::{Judge, Rule};
use crate::simulation::plan::{Fault, GROUP, PARTITION};
use crate::simulation::run::{Phase, Run, Target};
use crate::simulation::task::{Task, Workload, pass};

/// The partitions that a worker is processing.
type Running = RefCell<Vec<Key>>;

pub(super) struct Partitions {
    keys: Vec<Key>,
    /// Each process's worker, while it is alive.
    workers: RefCell<BTreeMap<usize, Weak<Running>>>,
    /// When a rule was last satisfied or excused, for each partition or worker.
    last_fine: RefCell<BTreeMap<(Rule, usize), Duration>>,
}

impl Partitions {
    pub(super) fn new(dice: &Dice) -> Self {
        let key = |at| Key::new(&format!("{GROUP}/{at}")).expect("invalid key");
        let keys = (0..dice.pick(&[2, 5, 8, 12])).map(key).collect();
        Self { keys, workers: RefCell::default(), last_fine: RefCell::default() }
    }

    /// A rule may be unsatisfied until dead claims have expired and the workers have polled again.
    fn check_soon(&self, run: &Run, judge: &Judge, (rule, of): (Rule, usize), is_fine: bool) {
        let (now, mut last_fine) = (run.journal.time(), self.last_fine.borrow_mut());
        let since = last_fine.entry((rule, of)).or_insert(now);
        if is_fine {
            *since = now;
            return;
        }
        let looks =
            Duration::from_secs(if run.plan.kind.guarantees().answers_slowly { 40 } else { 4 });
        let is_recent =
            now < *since + run.plan.recovery_time() + looks + run.plan.prompt_time() * 3;
        judge.check(rule, is_recent, format_args!("unsatisfied for number {of} since {since:?}"));
    }
}

async fn work(task: &Task, running: &Running, partition: Partition, joined: Stamp) {
    let key = partition.guard.key();
    let detail = format_args!("p{} runs {key} twice", task.process);
    task.judge.check(Rule::PartitionRunsOnce, !running.borrow().contains(key), detail);
    task.reach(&["Client::partition_group", "PartitionGroup", "Partitions"]);
    running.borrow_mut().push(key.clone());
    let stopping = || pass(task.dice.up_to(Duration::from_secs(2)));
    let handed_over = async {
        partition.revoked().cancelled().await;
        stopping().await;
    };
    if !task.work_until(&partition.guard, Share::MUTEX, joined, handed_over).await {
        stopping().await;
    }
    running.borrow_mut().retain(|it| it != key);
}

#[async_trait(?Send)]
impl Workload for Partitions {
    fn tasks(&self, _: usize, _: &Dice) -> usize {
        1
    }

    async fn turn(&self, task: &Task) -> Result<()> {
        let (plan, joined) = (&task.run.plan, task.now());
        let mut worker = task.client.partition_group(GROUP, 0..self.keys.len())?.join()?;
        let running = Rc::new(Running::default());
        self.workers.borrow_mut().insert(task.process, Rc::downgrade(&running));
        let rest = plan.fault_period().saturating_sub(joined.time) + plan.prompt_time();
        let stays = if task.dice.one_in(4) { task.dice.up_to(rest) } else { rest };
        let (mut leaves, mut works) = (std::pin::pin!(pass(stays)), FuturesUnordered::new());
        loop {
            tokio::select! {
                biased;
                Some(()) = works.next() => {}
                () = &mut leaves => break,
                gained = worker.next() => works.push(work(task, &running, gained?, joined)),
            }
        }
        task.trace(format_args!("leaves {GROUP}"));
        drop(worker);
        works.collect::<()>().await;
        Ok(())
    }

    fn watch(&self, run: &Run, judge: &Judge) {
        // Other features may hold or freeze a shared partition.
        if run.phase.get() != Phase::Faults || run.plan.keys.contains(&PARTITION) {
            return;
        }
        let mut injected = run.injected.borrow().clone();
        injected.retain(|it| it.until + run.plan.prompt_time() >= run.journal.time());
        let is_hit = |target| injected.iter().any(|it| it.target == target);
        let is_up = |key: &Key| !is_hit(Target::Server(run.shard_of(key)));
        let group_is_up = is_up(&Key::new(GROUP).expect("invalid key"));
        let workers = self.workers.borrow();
        let workers: Vec<_> =
            (0..run.plan.processes.len()).map(|at| workers.get(&at)?.upgrade()).collect();
        // A faulty worker may keep its share without working on it.
        let are_well = (0..workers.len()).all(|at| !is_hit(Target::Process(at)));
        let can_work = group_is_up && are_well && workers.iter().any(Option::is_some);
        for (at, key) in self.keys.iter().enumerate() {
            let has_owner = workers.iter().flatten().any(|it| it.borrow().contains(key));
            let is_fine = has_owner || !can_work || !is_up(key);
            self.check_soon(run, judge, (Rule::PartitionsHaveOwners, at), is_fine);
        }
        // A live worker that cannot hand over keeps more than its share.
        let only_die = injected.iter().all(|it| {
            matches!(it.fault, Fault::Kill | Fault::CrashLoop)
                || matches!(it.target, Target::Records(_))
        });
        let share = self.keys.len() / workers.len();
        // If a process restarts faster than the others poll, only their total share is guaranteed.
        let healthy = workers.iter().enumerate().filter(|(at, _)| !is_hit(Target::Process(*at)));
        let owned: Vec<_> =
            healthy.filter_map(|(_, it)| Some(it.as_ref()?.borrow().len())).collect();
        let have_their_sum = injected.iter().any(|it| it.fault == Fault::CrashLoop)
            && owned.iter().sum::<usize>() >= share * owned.len();
        for (at, worker) in workers.iter().enumerate() {
            let has_share = worker.as_ref().is_none_or(|it| it.borrow().len() >= share);
            let is_fine = has_share || have_their_sum || !only_die || is_hit(Target::Process(at));
            self.check_soon(run, judge, (Rule::WorkerHasItsShare, at), is_fine);
        }
    }
}
