//! The beginning and the end of a job's run: whether a caller runs, skips or gets an error, and
//! what the record of the job says afterwards.
//!
//! Each front end only reports facts, and gets these decisions. `tests/job.rs` is their model, and
//! `clients/cases/runs.table` shows them on every front end.

use crate::schedule::Due;

/// The next step of a caller that got no turn and no error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Purpose {
    /// It asks again at its next trigger. This is the default of a period.
    Periodic,
    /// It leaves the version to the client that has run it, or runs it now. This is the default of
    /// a version.
    Version,
    /// It relies on the work, so the version must be done.
    Migration,
}

/// Why a caller gets no turn.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Reason {
    /// A run has succeeded.
    Done,
    /// Another client runs the job, and the caller waits no longer.
    Running,
    /// The last success began too short a time ago.
    TooSoon,
    /// An operator has paused the job.
    Paused,
    /// The job failed, and has no retry left.
    Failed,
    /// The period began too long ago, or has not begun.
    Missed,
}

impl Reason {
    /// The reason that the records of a job give. `None` if the holder of its lock may run it.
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

    /// Whether the caller gets an error. Otherwise it skips the work and goes on.
    #[must_use]
    pub const fn is_error(self, purpose: Purpose) -> bool {
        match self {
            Self::Done => false,
            Self::Running => matches!(purpose, Purpose::Migration),
            // A period comes again. Nobody would run the version.
            Self::TooSoon | Self::Paused => !matches!(purpose, Purpose::Periodic),
            Self::Failed | Self::Missed => true,
        }
    }

    /// The name in lower case: `done`, `running`, `too_soon`, `paused`, `failed` or `missed`.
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

/// The way in which the work of a run ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum WorkEnd {
    /// It came to its end.
    Returned,
    /// It ended with an error of its own.
    Failed,
    /// It was asked to stop and may have done so early, or it did not begin.
    Stopped,
    /// It still ran at the signal of `max_hold`.
    MaxHold,
}

impl From<Option<bool>> for WorkEnd {
    /// Reads the field `ok` of a request.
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
    /// The lease is good. This is also so while its client closes.
    Held,
    /// The signal of `max_hold` has come. The store keeps the hold for a last record.
    MaxHold,
    /// Another client may have the lock.
    Lost,
}

/// The end of a run, for the record of its job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Outcome {
    /// The period or the version is done.
    Success,
    /// The job runs again only if it has a retry left.
    Failure,
    /// The same, for work that reached `max_hold`. It would otherwise hang on each host in turn.
    Overrun,
    /// The next client runs the job.
    Interruption,
}

impl Outcome {
    /// Decides about a run. `None` if nothing may be recorded, so that the run counts as a death.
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

    /// The field `ok` of the record.
    #[must_use]
    pub const fn ok(self) -> Option<bool> {
        match self {
            Self::Success => Some(true),
            Self::Failure | Self::Overrun => Some(false),
            Self::Interruption => None,
        }
    }
}
