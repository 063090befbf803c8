//! The public description of a job run.

use std::time::Duration;

use leasehold_core::Fence;
use serde::{Deserialize, Serialize};

/// One run of a job. Times are durations since 1970, on the store's clock if it has one.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Run {
    /// The period's identifier: a version, or its start time in milliseconds since 1970.
    pub period: String,
    /// When the period started, or `None` for a version.
    pub period_begins: Option<Duration>,
    /// The state of the run.
    pub state: RunState,
    /// The client that ran the job.
    pub owner: String,
    /// The run's fencing token.
    pub fence: Option<Fence>,
    /// When the run started.
    pub started: Duration,
    /// When the run ended, or `None` if it is still running or its runner died.
    pub ended: Option<Duration>,
    /// Whether the run succeeded, or `None` if it is still running, was interrupted or its runner
    /// died.
    pub ok: Option<bool>,
    /// The exit code, if a program exited or could not start.
    pub code: Option<i32>,
    /// The signal number, if the run failed because a signal killed its program.
    pub signal: Option<i32>,
    /// Whether the run failed because it reached
    /// [`max_hold`](crate::ClientBuilder::max_hold).
    pub reached_max_hold: bool,
    /// Why the run failed, as one line of plain text: the reason from
    /// [`Turn::fail_with`](crate::Turn::fail_with), or else `exit code N`, `killed by signal N` or
    /// `reached max_hold`. `None` if the run did not fail or the reason is unknown.
    pub failure_reason: Option<String>,
    /// How many runs of this period failed, since the last [retry](crate::Client::retry_job) if any.
    pub failures: u32,
    /// When the next period starts, if there is one.
    pub next: Option<Duration>,
}

/// A run in a job's history, or a series of consecutive missed periods.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct PastRun {
    /// The run's state, or [`RunState::Missed`].
    pub state: RunState,
    /// The version, or the period's start in Unix milliseconds.
    pub period: String,
    /// When the period started, or `None` for a version.
    pub period_begins: Option<Duration>,
    /// The client that ran the job.
    pub owner: String,
    /// The run's fencing token.
    pub fence: Option<Fence>,
    /// When the run or the first missed period started.
    pub started: Duration,
    /// When the run or the last missed period ended. `None` if it is still running or its runner
    /// died.
    pub ended: Option<Duration>,
    /// The exit code, if a command exited or could not start.
    pub code: Option<i32>,
    /// The signal number, if the run failed because a signal killed its command.
    pub signal: Option<i32>,
    /// See [`Run::failure_reason`].
    pub failure_reason: Option<String>,
    /// The attempt number within the period or version, starting at 1. Zero for missed periods.
    pub tries: u32,
    /// The number of missed periods, or zero for a run.
    pub missed: u64,
    /// If `false`, `missed` is a lower bound. At most 2000 cron periods are counted.
    pub missed_is_exact: bool,
}

impl PastRun {
    /// Returns how long the run took, or has taken by `now`. Returns `None` for missed periods, or
    /// if the runner died.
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

/// The state of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum RunState {
    /// The run is in progress.
    #[default]
    Running,
    /// The work completed successfully.
    Succeeded,
    /// The run ended without completing the work.
    Failed,
    /// The runner gave up the run, so the next client runs the job.
    Interrupted,
    /// The runner died or lost the lock. The next client runs the job, unless too many consecutive
    /// runners have died.
    Died,
    /// No client ran the job in this period. A [`Run`] only has this state if the job has never
    /// run, and then describes the first client that arrived too late.
    Missed,
}

impl RunState {
    /// Returns the lowercase name: `running`, `succeeded`, `failed`, `interrupted`, `died` or
    /// `missed`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Succeeded => "succeeded",
            Self::Failed => "failed",
            Self::Interrupted => "interrupted",
            Self::Died => "died",
            Self::Missed => "missed",
        }
    }
}
