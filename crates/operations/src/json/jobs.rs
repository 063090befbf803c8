//! Jobs and their pauses.

use std::time::Duration;

use leasehold::{Fence, JobHealth, JobStatus, Key, Run, RunState};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::actions::OperatorAction;
use super::as_millis;
use super::history::PastRun;
use super::values::period_begins;

/// A job and its last run. Times are Unix time in milliseconds, according to the store's clock.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Job {
    /// The key.
    pub key: String,
    /// `running`, `succeeded`, `failed`, `interrupted` (abandoned) or `died`. `missed` if the job
    /// has never run, in which case the other fields describe the first client that arrived too
    /// late.
    #[schema(value_type = String)]
    pub state: RunState,
    /// The version, or the start time of the period.
    pub period: String,
    /// Whether `period` is a time.
    pub is_periodic: bool,
    /// The client that ran the job.
    pub owner: String,
    /// The fencing token of the run.
    pub fence: Option<u64>,
    /// When the run started.
    #[serde(rename = "started_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub started: Duration,
    /// When the run ended.
    #[serde(rename = "ended_unix_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub ended: Option<Duration>,
    /// The exit code, if a program was run.
    pub code: Option<i32>,
    /// The number of the signal that killed a failed run's command.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signal: Option<i32>,
    /// Why the run failed, as one line of plain text: an exception's type and location, `exit code
    /// N`, `killed by signal N` or `reached max_hold`. Omitted if unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure_reason: Option<String>,
    /// How many runs failed in this period, since the last `leasehold retry` if any.
    pub failures: u32,
    /// When the next period starts.
    #[serde(rename = "next_unix_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub next: Option<Duration>,
    /// The job's most severe condition: `failed`, `overdue` or `too_long`, which are alarms, or
    /// `retrying`, `paused` or `fine`. This field and the following ones only appear in job lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub health: Option<JobHealth>,
    /// One sentence that explains `health`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub health_reason: Option<String>,
    /// When the last successful run finished.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "last_success_unix_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub last_success: Option<Duration>,
    /// The pause, if the job is paused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pause: Option<Pause>,
    /// The start of the period in which the next run is expected.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "due_unix_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub due_at: Option<Duration>,
    /// When the job becomes overdue if its next run has not started.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "overdue_unix_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub overdue_at: Option<Duration>,
    /// The last 50 runs and the missed periods, oldest first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub runs: Option<Vec<PastRun>>,
    /// Up to 20 recent operator actions on the job, oldest first. Omitted if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub actions: Option<Vec<OperatorAction>>,
    /// When the job was read, unless it comes from JSON.
    #[serde(skip)]
    now: Option<Duration>,
}

impl From<JobStatus> for Job {
    fn from(job: JobStatus) -> Self {
        Self {
            health: Some(job.health()),
            health_reason: Some(job.health_reason()),
            last_success: job.last_success,
            pause: job.pause.map(Pause::from),
            due_at: job.due_at,
            overdue_at: job.overdue_at,
            runs: Some(job.runs.iter().map(|run| PastRun::new(run, job.now)).collect()),
            actions: OperatorAction::list(job.actions),
            now: Some(job.now),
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
            state: run.state,
            period: run.period,
            is_periodic: run.period_begins.is_some(),
            owner: run.owner,
            fence: run.fence.map(Fence::get),
            started: run.started,
            ended: run.ended,
            code: run.code,
            signal: run.signal,
            failure_reason: run.failure_reason,
            failures: run.failures,
            next: run.next,
            health: None,
            health_reason: None,
            last_success: None,
            pause: None,
            due_at: None,
            overdue_at: None,
            runs: None,
            actions: None,
            now: None,
        }
    }

    /// When the last run's period started, or `None` for a version.
    #[must_use]
    pub fn period_begins(&self) -> Option<Duration> {
        period_begins(&self.period, self.is_periodic)
    }

    /// The store's time when the job was read. JSON only reveals it while a run is in progress.
    #[must_use]
    pub fn now(&self) -> Option<Duration> {
        let running = self.runs.iter().flatten().find(|run| run.state == RunState::Running);
        self.now.or_else(|| running.and_then(|run| run.started.checked_add(run.duration?)))
    }
}

/// A schedule's times, as Unix time in milliseconds according to the store's clock.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Times {
    /// When the current period started.
    #[serde(rename = "previous_unix_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub previous: Option<Duration>,
    /// When the next period starts.
    #[serde(rename = "next_unix_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub next: Option<Duration>,
    /// The schedule's time zone.
    pub zone: String,
    /// How `cron` was interpreted, if Spring or Quartz would interpret it differently.
    pub note: Option<String>,
}

impl From<leasehold::Times> for Times {
    fn from(times: leasehold::Times) -> Self {
        Self { previous: times.previous, next: times.next, zone: times.zone, note: times.note }
    }
}

/// A job's pause. Times are Unix time in milliseconds, according to the store's clock.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Pause {
    /// The operator who paused the job.
    pub by: String,
    /// Why the job is paused.
    pub reason: String,
    /// When the pause started.
    #[serde(rename = "since_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub since: Duration,
    /// When the pause ends. `null` if it lasts until the job is resumed.
    #[serde(rename = "until_unix_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub until: Option<Duration>,
}

impl From<leasehold::Pause> for Pause {
    fn from(pause: leasehold::Pause) -> Self {
        Self { by: pause.by, reason: pause.reason, since: pause.since, until: pause.until }
    }
}
