//! The public description of a job run.

use std::time::Duration;

use leasehold_core::Fence;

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
    /// How many runs of this period failed.
    pub failures: u32,
    /// When the next period starts, if there is one.
    pub next: Option<Duration>,
    /// Whether, according to the job indexes, only release 2145e984 has run the job.
    #[doc(hidden)]
    pub is_former: bool,
}

/// The state of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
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
