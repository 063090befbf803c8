//! The rules for a job run: whether a caller runs, skips or fails, and what the job's record says
//! afterwards.
//!
//! Front ends, such as the library, CLI and gateway, only report facts and leave the decisions to
//! this module. `tests/job.rs` models the rules, and `clients/cases/runs.table` checks them on
//! every front end.

use crate::schedule::Due;

/// What a caller needs from a job, which determines whether a skipped run is an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Purpose {
    /// The caller tries again at its next trigger. This is the default for a periodic job.
    Periodic,
    /// The caller leaves the version to the client that ran it or is running it. This is the
    /// default for a versioned job.
    Version,
    /// The caller depends on the work, so the version must have completed.
    Migration,
}

/// Why a caller does not get to run a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Reason {
    /// A run has succeeded.
    Done,
    /// Another client is running the job, and the caller has stopped waiting.
    Running,
    /// The last successful run started too recently.
    TooSoon,
    /// An operator has paused the job.
    Paused,
    /// The job failed and has no retries left.
    Failed,
    /// The period started too long ago, or has not started yet.
    Missed,
}

impl Reason {
    /// Derives the reason from a job's records. Returns `None` if the lock holder may run the job.
    #[must_use]
    pub const fn of(due: Due, is_paused: bool) -> Option<Self> {
        match due {
            Due::Ran => Some(Self::Done),
            _ if is_paused => Some(Self::Paused),
            Due::Now => None,
            Due::TooSoon | Due::Soon(_) => Some(Self::TooSoon),
            Due::Failed => Some(Self::Failed),
            Due::Missed => Some(Self::Missed),
        }
    }

    /// Returns whether the caller gets an error. Otherwise it skips the work and continues.
    #[must_use]
    pub const fn is_error(self, purpose: Purpose) -> bool {
        match self {
            Self::Done => false,
            Self::Running => matches!(purpose, Purpose::Migration),
            // A periodic job gets another period, but nothing would run a skipped version.
            Self::TooSoon | Self::Paused => !matches!(purpose, Purpose::Periodic),
            Self::Failed | Self::Missed => true,
        }
    }

    /// Returns `done`, `running`, `too_soon`, `paused`, `failed` or `missed`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Running => "running",
            Self::TooSoon => "too_soon",
            Self::Paused => "paused",
            Self::Failed => "failed",
            Self::Missed => "missed",
        }
    }
}

/// How a run's work ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum WorkEnd {
    /// It returned normally.
    Returned,
    /// It failed with its own error.
    Failed,
    /// It was told to stop and may have stopped early, or it never started.
    Stopped,
    /// It was still running when `max_hold` was signaled.
    MaxHold,
}

impl From<Option<bool>> for WorkEnd {
    /// Converts a request's `ok` field.
    fn from(ok: Option<bool>) -> Self {
        match ok {
            Some(true) => Self::Returned,
            Some(false) => Self::Failed,
            None => Self::Stopped,
        }
    }
}

/// The state of a run's hold when its work ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Tenure {
    /// The lease is valid. This includes the time while the client is closing.
    Held,
    /// `max_hold` was signaled. The store keeps the hold for one final record.
    MaxHold,
    /// Another client may hold the lock.
    Lost,
}

/// A run's outcome, as stored in the job's record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Outcome {
    /// The period or version is complete.
    Success,
    /// The job runs again only if it has a retry left.
    Failure,
    /// A failure because the work reached `max_hold`. If it were not a failure, the work would hang
    /// on each host in turn.
    Overrun,
    /// The next client runs the job.
    Interruption,
}

impl Outcome {
    /// Determines a run's outcome. Returns `None` if nothing may be recorded, in which case the run
    /// is treated as a crash.
    #[must_use]
    pub const fn of(work: WorkEnd, tenure: Tenure) -> Option<Self> {
        Some(match (work, tenure) {
            (_, Tenure::Lost) => return None,
            // Work that returns after the signal may have stopped early.
            (WorkEnd::MaxHold, _) | (_, Tenure::MaxHold) => Self::Overrun,
            (WorkEnd::Returned, Tenure::Held) => Self::Success,
            (WorkEnd::Failed, Tenure::Held) => Self::Failure,
            (WorkEnd::Stopped, Tenure::Held) => Self::Interruption,
        })
    }

    /// Returns the record's `ok` field.
    #[must_use]
    pub const fn ok(self) -> Option<bool> {
        match self {
            Self::Success => Some(true),
            Self::Failure | Self::Overrun => Some(false),
            Self::Interruption => None,
        }
    }
}
