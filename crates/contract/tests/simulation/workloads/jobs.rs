//! Jobs for periods and versions, migrations, pauses and retries: `docs/job.md`.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use async_trait::async_trait;
use leasehold::{Begin, ErrorKind, PauseEnd, Result, Schedule, Turn};
use leasehold_core::line::Share;

use crate::simulation::dice::Dice;
use crate::simulation::journal::Stamp;
use crate::simulation::judge::Rule;
use crate::simulation::plan::JOB;
use crate::simulation::task::{Task, Workload, pass};

const PAUSE: &str = "leasehold:pause:job";

#[derive(Default)]
pub(super) struct Jobs {
    has_versions: bool,
    /// The periods or versions whose work succeeded.
    worked: RefCell<BTreeSet<String>>,
    /// Those whose success was recorded, and when their runner made its call.
    succeeded: RefCell<BTreeMap<String, Stamp>>,
    /// Whether the run's single pause has started.
    has_paused: Cell<bool>,
    pause: Cell<Option<Pause>>,
}

#[derive(Debug, Clone, Copy)]
struct Pause {
    asked: Stamp,
    answered: Stamp,
    until: Duration,
}

impl Jobs {
    pub(super) fn new(dice: &Dice) -> Self {
        Self { has_versions: dice.one_in(2), ..Self::default() }
    }

    /// Returns whether the lock was held throughout.
    async fn work(&self, task: &Task, turn: &Turn, period: &str, asked: Stamp) -> bool {
        let run = &task.run;
        task.reach(&["Client::job", "Job", "Turn"]);
        if task.really_holds(turn.guard()) {
            let earlier = self.succeeded.borrow().get(period).copied();
            let earlier = earlier.filter(|at| run.kept_record(JOB, *at));
            let detail = format_args!("{period} already succeeded for a call at {earlier:?}");
            task.judge.check(Rule::JobRunsOnce, earlier.is_none(), detail);
        }
        let pause = self.pause.get().filter(|it| {
            let is_kept = run.kept_record(PAUSE, it.asked);
            is_kept && it.answered < asked && run.journal.time() < it.until
        });
        task.judge.check(Rule::PausedJobDoesNotRun, pause.is_none(), format_args!("{pause:?}"));
        task.work(turn.guard(), Share::MUTEX, asked).await
    }

    fn check_done(&self, task: &Task, period: &str) {
        let has_run = self.worked.borrow().contains(period);
        task.judge.check(Rule::DoneJobHasRun, has_run, format_args!("{period}"));
    }

    async fn run(&self, task: &Task, schedule: Schedule, version: Option<&str>) -> Result<()> {
        let (job, asked) = (task.client.job(JOB, schedule)?.retry_failed(2), task.now());
        let begun = if task.only_tries() {
            task.may_cancel(job.begin()).await?
        } else {
            task.may_cancel(job.begin_or_wait()).await?
        };
        if let Some(Begin::Ran(run)) = &begun {
            self.check_done(task, version.unwrap_or(&run.period));
        }
        let Some(Begin::Turn(turn)) = begun else { return Ok(()) };
        let own = job.last().await?.filter(|run| run.fence == Some(turn.fence()));
        let Some(period) = own.map(|run| run.period) else { return Ok(()) };
        match (self.work(task, &turn, &period, asked).await, task.dice.below(8)) {
            (false, _) | (_, 0) => drop(turn),
            (_, 1) => turn.fail().await?,
            (_, 2) => drop(turn.give_up().await?),
            _ => {
                self.worked.borrow_mut().insert(period.clone());
                turn.succeed().await?;
                self.succeeded.borrow_mut().insert(period, asked);
            }
        }
        Ok(())
    }

    async fn migrate(&self, task: &Task, version: &str) -> Result<()> {
        let asked = task.now();
        let work = async |turn: &Turn| {
            self.work(task, turn, version, asked).await;
            turn.check()?;
            self.worked.borrow_mut().insert(version.to_owned());
            Ok(())
        };
        match task.may_cancel(task.client.migrate(JOB, version, work)).await {
            Ok(Some(has_run)) => {
                task.reach(&["Client::migrate"]);
                self.check_done(task, version);
                self.succeeded.borrow_mut().extend(has_run.then(|| (version.to_owned(), asked)));
                Ok(())
            }
            Err(error) if error.kind() == ErrorKind::JobFailed => Ok(()),
            Err(error) if error.kind() == ErrorKind::JobMissed && self.has_paused.get() => Ok(()),
            other => other.map(drop),
        }
    }

    /// `Rule::JobRunsOnce` checks that a retry never repeats a success.
    async fn retry(task: &Task, version: Option<&str>) -> Result<()> {
        match task.may_cancel(task.client.retry_job(JOB, "an operator", "fixed", version)).await {
            Ok(Some(retry)) if retry.is_allowed => task.reach(&["Client::retry_job"]),
            // `Invalid` means that the store has no record of the job.
            Err(error) if error.kind() != ErrorKind::Invalid => return Err(error),
            _ => {}
        }
        Ok(())
    }

    async fn pause(&self, task: &Task) -> Result<()> {
        let (asked, length) = (task.now(), task.run.plan.ttl * 2);
        match task.client.pause_job(JOB, "an operator", "audit", PauseEnd::After(length)).await {
            // The store has no record of the job.
            Err(error) if error.kind() == ErrorKind::Invalid => return Ok(()),
            paused => paused?,
        };
        let until = asked.time + length * 9 / 10;
        self.pause.set(Some(Pause { asked, answered: task.now(), until }));
        pass(task.dice.up_to(length)).await;
        self.pause.set(None);
        let is_paused = || task.run.kept_record(PAUSE, asked) && task.now().time < until;
        match task.client.resume_job(JOB).await {
            // The store may have lost the record of the job, too.
            Err(error) if error.kind() == ErrorKind::Invalid && !is_paused() => return Ok(()),
            resumed => resumed?,
        };
        task.reach(&["Client::pause_job", "Client::resume_job"]);
        Ok(())
    }
}

#[async_trait(?Send)]
impl Workload for Jobs {
    async fn turn(&self, task: &Task) -> Result<()> {
        let plan = &task.run.plan;
        if task.has_faults() && task.dice.one_in(30) && !self.has_paused.replace(true) {
            return self.pause(task).await;
        }
        let period = Duration::from_secs(plan.ttl.as_secs().div_ceil(3));
        if task.has_faults() && task.dice.one_in(6) {
            Self::retry(task, None).await?;
        }
        if !self.has_versions {
            return self.run(task, Schedule::every(period)?, None).await;
        }
        // Some instances are older than others. The record has room for all versions of a run.
        let newest = task.now().time.min(plan.fault_period()).as_secs() / period.as_secs();
        let version = format!("v{}", newest.saturating_sub(task.dice.pick(&[0, 0, 1, 3])));
        if task.has_faults() && task.dice.one_in(6) {
            Self::retry(task, Some(&version)).await?;
        }
        if task.dice.one_in(2) {
            return self.migrate(task, &version).await;
        }
        self.run(task, Schedule::version(&version)?, Some(&version)).await
    }
}
