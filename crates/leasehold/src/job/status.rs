//! How a job is doing: its last runs, and whether it has failed, is overdue or runs too long.

use std::time::Duration;

use leasehold_core::{Fence, Key};

use super::schedule::Schedule;
use super::state::{self, Run, RunState};
use crate::error::Result;
use crate::recorder::stored::{self, StoredRun, add_run};
use crate::session::Handle;

/// How much later than usual a run may begin, unless the job has a limit of its own.
const GRACE: Duration = Duration::from_mins(5);
/// The durations of a job count after so many successes.
const ENOUGH_RUNS: usize = 3;
/// A run is too long only if it takes at least so much longer than each of those.
const SLACK: Duration = Duration::from_secs(10);

/// A job with its last runs. Times are durations since 1970, by the store's clock if it has one.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct JobStatus {
    /// The key.
    pub key: Key,
    /// The last run.
    pub last: Run,
    /// The last 50 runs and the missed periods between and after them, the oldest first. Without a
    /// [history](crate::ClientBuilder::history), only the last run is known.
    pub runs: Vec<PastRun>,
    /// When the job was read.
    pub now: Duration,
    /// When the last run ended that succeeded.
    pub last_success: Option<Duration>,
    /// When the job is overdue unless its next run begins; `None` for a version.
    pub overdue_at: Option<Duration>,
    /// When the last run is too long if it still runs; `None` if nothing says how long it takes.
    pub too_long_at: Option<Duration>,
}

/// The worst thing that is true of a job. The worst of them is the smallest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum JobHealth {
    /// See [`JobStatus::has_failed`].
    Failed,
    /// See [`JobStatus::is_overdue`].
    Overdue,
    /// See [`JobStatus::is_too_long`].
    TooLong,
    /// Nothing is wrong.
    Fine,
}

impl JobHealth {
    /// The name in lower case: `failed`, `overdue`, `too_long` or `fine`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Failed => "failed",
            Self::Overdue => "overdue",
            Self::TooLong => "too_long",
            Self::Fine => "fine",
        }
    }
}

/// A run in the history of a job, or periods in a row that nobody ran.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct PastRun {
    /// The state of the run, or [`RunState::Missed`].
    pub state: RunState,
    /// The period: a version, or the milliseconds since 1970 at which the period began.
    pub period: String,
    /// When the period began; `None` for a version.
    pub period_begins: Option<Duration>,
    /// The client that ran the job.
    pub owner: String,
    /// The fence of the run.
    pub fence: Option<Fence>,
    /// When the run began, or the first missed period.
    pub started: Duration,
    /// When the run ended, or the last missed period; `None` while it runs, and if its runner died.
    pub ended: Option<Duration>,
    /// The exit code, if a program was run and exited.
    pub code: Option<i32>,
    /// Which try of its period or version this was, from 1. Zero for missed periods.
    pub tries: u32,
    /// The number of missed periods; zero for a run. Of a cron expression, at most 100 count.
    pub missed: u64,
}

impl PastRun {
    /// How long the run took, or has taken until `now`. `None` if its runner died, and for missed
    /// periods.
    #[must_use]
    pub fn duration(&self, now: Duration) -> Option<Duration> {
        let end = match self.state {
            RunState::Running => now,
            RunState::Missed => return None,
            _ => self.ended?,
        };
        Some(end.saturating_sub(self.started))
    }
}

impl JobStatus {
    /// Whether the last run failed, or its runner died.
    #[must_use]
    pub const fn has_failed(&self) -> bool {
        matches!(self.last.state, RunState::Failed | RunState::Died)
    }

    /// Whether the next run should have begun. A job has time for as long as
    /// [`Job::no_later_than`](super::Job::no_later_than) says, or else for five minutes, and at
    /// most until the end of the period. With [`Schedule::every`], the five minutes begin as late
    /// in the period as the last run did.
    #[must_use]
    pub fn is_overdue(&self) -> bool {
        self.last.state != RunState::Running && self.overdue_at.is_some_and(|at| at < self.now)
    }

    /// Whether the job has been running for longer than its period. Also if it has succeeded three
    /// times, and takes twice as long as the longest of its successes, and ten seconds longer.
    #[must_use]
    pub fn is_too_long(&self) -> bool {
        self.last.state == RunState::Running && self.too_long_at.is_some_and(|at| at < self.now)
    }

    /// The worst thing that is true of the job.
    #[must_use]
    pub fn health(&self) -> JobHealth {
        match (self.has_failed(), self.is_overdue(), self.is_too_long()) {
            (true, ..) => JobHealth::Failed,
            (_, true, _) => JobHealth::Overdue,
            (.., true) => JobHealth::TooLong,
            _ => JobHealth::Fine,
        }
    }
}

/// The status of a job; `None` if it has had no run.
pub(super) async fn status(handle: &Handle, key: &Key) -> Result<Option<JobStatus>> {
    let runs = match stored::read(handle, key).await {
        Ok((history, _)) => history.runs,
        // The job has a status without its history.
        Err(error) if !error.is_transient() => Vec::new(),
        Err(error) => return Err(error),
    };
    status_with(handle, key, runs).await
}

/// The same for a caller that has read the history. The last run is that of the job's own record,
/// which every runner writes.
pub(crate) async fn status_with(
    handle: &Handle,
    key: &Key,
    mut stored: Vec<StoredRun>,
) -> Result<Option<JobStatus>> {
    let Some((state, last, now)) = state::look_at(handle, key).await? else { return Ok(None) };
    add_run(&mut stored, state.past());
    let mut runs = Vec::new();
    for run in &stored {
        runs.extend(run.missed.map(|(first, count)| {
            let [first, end] = [first, run.period.unwrap_or(first)].map(Duration::from_millis);
            missed(first, end, count)
        }));
        runs.push(past(run, &last));
    }
    let plan = state.plan();
    let (schedule, late) = (plan.schedule(), plan.late());
    let next = NextPeriod::after(&last, schedule.as_ref());
    if let Some(next) = &next {
        // A period is missed when no run can begin in it any more.
        let until = late.map_or(now, |late| next.too_late(schedule.as_ref(), now, late));
        let (count, end) = match &schedule {
            Some(schedule) => schedule.periods(next.begins, until),
            None => (u64::from(next.ends <= until), next.ends),
        };
        runs.extend((count > 0).then(|| missed(next.begins, end.min(now), count)));
    }
    let succeeded = runs.iter().filter(|run| run.state == RunState::Succeeded);
    let last_success = succeeded.filter_map(|run| run.ended).max().max(state.last_success());
    let overdue_at = next.map(|next| next.overdue_at(late));
    let too_long_at = longest(&last, &runs).map(|longest| last.started.saturating_add(longest));
    let key = key.clone();
    Ok(Some(JobStatus { key, last, runs, now, last_success, overdue_at, too_long_at }))
}

/// The period after that of the last run.
struct NextPeriod {
    begins: Duration,
    ends: Duration,
    /// How late in its period the job is usually asked for.
    usual: Duration,
}

impl NextPeriod {
    /// A release does not record the schedule. The period is then as long as the last one.
    fn after(last: &Run, schedule: Option<&Schedule>) -> Option<Self> {
        let (before, begins) = last.period_begins.zip(last.next)?;
        let length = begins.saturating_sub(before);
        let ends = schedule.and_then(|schedule| schedule.period(begins).ok()?.next);
        let is_cron = schedule.is_some_and(|schedule| schedule.zone().is_some());
        let usual = if is_cron { Duration::ZERO } else { last.started.saturating_sub(before) };
        Some(Self { begins, ends: ends.unwrap_or(begins.saturating_add(length)), usual })
    }

    fn overdue_at(&self, late: Option<Duration>) -> Duration {
        self.begins.saturating_add(late.unwrap_or(self.usual.saturating_add(GRACE))).min(self.ends)
    }

    /// The end of the present period if it began longer ago than `late`, and otherwise `now`.
    fn too_late(&self, schedule: Option<&Schedule>, now: Duration, late: Duration) -> Duration {
        let present = schedule.and_then(|schedule| schedule.period(now).ok());
        let (begins, ends) = present.map_or((None, None), |period| (period.begins, period.next));
        let is_over = begins.unwrap_or(self.begins).saturating_add(late) < now;
        if is_over { ends.unwrap_or(self.ends).max(now) } else { now }
    }
}

/// How long a run may take.
fn longest(last: &Run, runs: &[PastRun]) -> Option<Duration> {
    let period =
        last.period_begins.zip(last.next).map(|(begins, next)| next.saturating_sub(begins));
    let succeeded = runs.iter().filter(|run| run.state == RunState::Succeeded);
    let took: Vec<_> =
        succeeded.filter_map(|run| Some(run.ended?.saturating_sub(run.started))).collect();
    let usual = took.iter().max().filter(|_| took.len() >= ENOUGH_RUNS);
    period.into_iter().chain(usual.map(|usual| usual.saturating_add(SLACK.max(*usual)))).min()
}

fn missed(first: Duration, end: Duration, count: u64) -> PastRun {
    PastRun {
        state: RunState::Missed,
        period: first.as_millis().to_string(),
        period_begins: Some(first),
        started: first,
        ended: Some(end),
        missed: count,
        ..PastRun::default()
    }
}

/// A run of the history. Only the `last` run of the job can still be under way.
fn past(run: &StoredRun, last: &Run) -> PastRun {
    let (fence, started) =
        ((run.fence > 0).then(|| Fence::new(run.fence)), Duration::from_millis(run.began));
    let state = match (run.ended, run.ok) {
        (Some(_), Some(true)) => RunState::Succeeded,
        (Some(_), Some(false)) => RunState::Failed,
        (Some(_), None) => RunState::Interrupted,
        (None, _) if (fence, started) == (last.fence, last.started) => last.state,
        (None, _) => RunState::Died,
    };
    PastRun {
        state,
        period: run.period.map_or_else(|| run.version.clone(), |begins| begins.to_string()),
        period_begins: run.period.map(Duration::from_millis),
        owner: run.owner.clone(),
        fence,
        started,
        ended: run.ended.map(Duration::from_millis),
        code: run.code,
        tries: run.tries,
        missed: 0,
    }
}
