//! Jobs and their pauses.

use std::time::Duration;

use leasehold::{Fence, JobHealth, JobStatus, Key, Run, RunState};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::actions::OperatorAction;
use super::history::PastRun;
use super::values::{millis, period_begins, run_state};

/// A job and its last run. Times are Unix time in milliseconds, according to the store's clock.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Job {
    /// The key.
    key: String,
    /// `running`, `succeeded`, `failed`, `interrupted` (abandoned) or `died`. `missed` if the job
    /// has never run, in which case the other fields describe the first client that arrived too
    /// late.
    state: String,
    /// The version, or the start time of the period.
    period: String,
    /// Whether `period` is a time.
    is_periodic: bool,
    /// The client that ran the job.
    owner: String,
    /// The fencing token of the run.
    fence: Option<u64>,
    /// When the run started.
    started_unix_ms: u64,
    /// When the run ended.
    ended_unix_ms: Option<u64>,
    /// The exit code, if a program was run.
    code: Option<i32>,
    /// The number of the signal that killed a failed run's command.
    #[serde(skip_serializing_if = "Option::is_none")]
    signal: Option<i32>,
    /// Why the run failed, as one line of plain text: an exception's type and message, `exit code
    /// N`, `killed by signal N` or `reached max_hold`. Omitted if unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    failure_reason: Option<String>,
    /// How many runs failed in this period, since the last `leasehold retry` if any.
    failures: u32,
    /// When the next period starts.
    next_unix_ms: Option<u64>,
    /// The job's most severe condition: `failed`, `overdue` or `too_long`, which are alarms, or
    /// `retrying`, `paused` or `fine`. This field and the following ones only appear in job lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    health: Option<String>,
    /// One sentence that explains `health`.
    #[serde(skip_serializing_if = "Option::is_none")]
    health_reason: Option<String>,
    /// When the last successful run finished.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_success_unix_ms: Option<u64>,
    /// The pause, if the job is paused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pause: Option<Pause>,
    /// The start of the period in which the next run is expected.
    #[serde(skip_serializing_if = "Option::is_none")]
    due_unix_ms: Option<u64>,
    /// When the job becomes overdue if its next run has not started.
    #[serde(skip_serializing_if = "Option::is_none")]
    overdue_unix_ms: Option<u64>,
    /// The last 50 runs and the missed periods, oldest first.
    #[serde(skip_serializing_if = "Option::is_none")]
    runs: Option<Vec<PastRun>>,
    /// Up to 20 recent operator actions on the job, oldest first. Omitted if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    actions: Option<Vec<OperatorAction>>,
}

impl From<JobStatus> for Job {
    fn from(job: JobStatus) -> Self {
        Self {
            health: Some(job.health().as_str().to_owned()),
            health_reason: Some(job.health_reason()),
            last_success_unix_ms: job.last_success.map(millis),
            pause: job.pause.map(Pause::from),
            due_unix_ms: job.due_at.map(millis),
            overdue_unix_ms: job.overdue_at.map(millis),
            runs: Some(job.runs.iter().map(|run| PastRun::new(run, job.now)).collect()),
            actions: OperatorAction::list(job.actions),
            ..Self::new(&job.key, job.last)
        }
    }
}

impl Job {
    /// Describes the job `key` by its last run.
    #[must_use]
    pub fn new(key: &Key, run: Run) -> Self {
        Self {
            key: key.to_string(),
            state: run.state.as_str().to_owned(),
            period: run.period,
            is_periodic: run.period_begins.is_some(),
            owner: run.owner,
            fence: run.fence.map(Fence::get),
            started_unix_ms: millis(run.started),
            ended_unix_ms: run.ended.map(millis),
            code: run.code,
            signal: run.signal,
            failure_reason: run.failure_reason,
            failures: run.failures,
            next_unix_ms: run.next.map(millis),
            health: None,
            health_reason: None,
            last_success_unix_ms: None,
            pause: None,
            due_unix_ms: None,
            overdue_unix_ms: None,
            runs: None,
            actions: None,
        }
    }
}

/// A schedule's times, as Unix time in milliseconds according to the store's clock.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Times {
    /// When the current period started.
    previous_unix_ms: Option<u64>,
    /// When the next period starts.
    next_unix_ms: Option<u64>,
    /// The schedule's time zone.
    zone: String,
    /// How `cron` was interpreted, if Spring or Quartz would interpret it differently.
    note: Option<String>,
}

impl From<leasehold::Times> for Times {
    fn from(times: leasehold::Times) -> Self {
        Self {
            previous_unix_ms: times.previous.map(millis),
            next_unix_ms: times.next.map(millis),
            zone: times.zone,
            note: times.note,
        }
    }
}

/// A job's pause. Times are Unix time in milliseconds, according to the store's clock.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Pause {
    /// The operator who paused the job.
    by: String,
    /// Why the job is paused.
    reason: String,
    /// When the pause started.
    since_unix_ms: u64,
    /// When the pause ends. `null` if it lasts until the job is resumed.
    until_unix_ms: Option<u64>,
}

impl From<leasehold::Pause> for Pause {
    fn from(pause: leasehold::Pause) -> Self {
        let (since_unix_ms, until_unix_ms) = (millis(pause.since), pause.until.map(millis));
        Self { by: pause.by, reason: pause.reason, since_unix_ms, until_unix_ms }
    }
}

// Conversions from JSON back to library types. They return `None` for an unknown name.

impl Job {
    #[doc(hidden)]
    #[must_use]
    pub fn last_run(&self) -> Option<Run> {
        let mut run = Run::default();
        run.state = run_state(&self.state)?;
        run.period_begins = period_begins(&self.period, self.is_periodic);
        (run.period, run.owner) = (self.period.clone(), self.owner.clone());
        run.fence = self.fence.map(Fence::new);
        run.started = Duration::from_millis(self.started_unix_ms);
        [run.ended, run.next] =
            [self.ended_unix_ms, self.next_unix_ms].map(|it| it.map(Duration::from_millis));
        let has_result = matches!(run.state, RunState::Succeeded | RunState::Failed);
        run.ok = has_result.then_some(run.state == RunState::Succeeded);
        (run.code, run.signal, run.failures) = (self.code, self.signal, self.failures);
        run.failure_reason.clone_from(&self.failure_reason);
        run.reached_max_hold = run.failure_reason.as_deref() == Some("reached max_hold");
        Some(run)
    }

    /// The JSON only shows the store's time during a run. Otherwise `now` stands in for it.
    #[doc(hidden)]
    #[must_use]
    pub fn status(self, now: Duration) -> Option<JobStatus> {
        let (key, last) = (Key::new(&self.key).ok()?, self.last_run()?);
        let health =
            JobHealth::ALL.iter().find(|it| Some(it.as_str()) == self.health.as_deref())?;
        let mut job = JobStatus::reported(key, last, *health, self.health_reason?);
        let runs = self.runs?;
        job.now = runs.iter().find_map(PastRun::read_at).unwrap_or(now);
        job.runs = runs.into_iter().map(PastRun::read).collect::<Option<_>>()?;
        [job.last_success, job.due_at, job.overdue_at] =
            [self.last_success_unix_ms, self.due_unix_ms, self.overdue_unix_ms]
                .map(|it| it.map(Duration::from_millis));
        job.actions = OperatorAction::read(self.actions);
        job.pause = self.pause.map(Pause::read);
        Some(job)
    }
}

impl Times {
    #[doc(hidden)]
    #[must_use]
    pub fn read(self) -> leasehold::Times {
        let times =
            [self.previous_unix_ms, self.next_unix_ms].map(|it| it.map(Duration::from_millis));
        leasehold::Times::reported(times, self.zone, self.note)
    }
}

impl Pause {
    #[doc(hidden)]
    #[must_use]
    pub fn read(self) -> leasehold::Pause {
        let (since, until) = (Duration::from_millis(self.since_unix_ms), self.until_unix_ms);
        leasehold::Pause::reported(self.by, self.reason, since, until.map(Duration::from_millis))
    }
}
