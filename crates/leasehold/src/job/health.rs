//! Health checks for a single job and for a list of jobs.

use std::time::Duration;

use leasehold_core::duration::exact;
use leasehold_core::text::{printable, quoted};
use serde::{Deserialize, Serialize};

use super::run::RunState;
use super::state::Failure;
use super::status::JobStatus;
use crate::key_list::Listing;

/// A job's most serious condition. More serious conditions sort first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum JobHealth {
    /// See [`JobStatus::has_failed`].
    Failed,
    /// See [`JobStatus::is_overdue`].
    Overdue,
    /// See [`JobStatus::is_too_long`].
    TooLong,
    /// The last run was interrupted or failed with retries left, and the retry is not late yet.
    ///
    /// This also covers a job that has never run and a version that was requested too soon, until
    /// they become overdue.
    Retrying,
    /// An operator has [paused](crate::Client::pause_job) the job.
    Paused,
    /// Nothing is wrong.
    Fine,
}

impl JobHealth {
    /// All variants, from worst to best.
    pub const ALL: &[Self] =
        &[Self::Failed, Self::Overdue, Self::TooLong, Self::Retrying, Self::Paused, Self::Fine];

    /// Returns `failed`, `overdue`, `too_long`, `retrying`, `paused` or `fine`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Failed => "failed",
            Self::Overdue => "overdue",
            Self::TooLong => "too_long",
            Self::Retrying => "retrying",
            Self::Paused => "paused",
            Self::Fine => "fine",
        }
    }

    /// Returns whether the job needs attention because it has failed, is overdue or is running too
    /// long.
    #[must_use]
    pub const fn is_alarm(self) -> bool {
        matches!(self, Self::Failed | Self::Overdue | Self::TooLong)
    }
}

impl JobStatus {
    /// Returns whether the job has failed, which means one of the following:
    ///
    /// - Its runner died.
    /// - It failed with no retries left.
    /// - After a failure or interruption, no retry started within five minutes and in the same
    ///   period.
    /// - It started another attempt after more than `retries` + 3 unsuccessful ones.
    ///
    /// Only a success clears this state, except that a retry in the same period also clears a
    /// crash. With [`Job::alarm_after`](super::Job::alarm_after), none of this applies until that
    /// time has passed.
    #[must_use]
    pub const fn has_failed(&self) -> bool {
        self.failure.is_some() && self.pause.is_none()
    }

    /// Returns whether the next run should have started by now.
    ///
    /// A run must start within [`Job::no_later_than`](super::Job::no_later_than), and before the
    /// period is over. Without that limit, a cron job has five minutes if its last two runs
    /// started within 30 seconds of their times, and otherwise the whole period. A
    /// [`Schedule::every`](super::Schedule::every) job may start five minutes later in its period
    /// than the last run did, plus an hour for daylight saving changes if the period exceeds an
    /// hour.
    ///
    /// No run is expected in a period that [`Job::at_least`](super::Job::at_least) or a pause may
    /// block. A version that was requested too soon has five minutes after `at_least` has elapsed.
    /// With [`Job::alarm_after`](super::Job::alarm_after), only the time without a success matters.
    #[must_use]
    pub fn is_overdue(&self) -> bool {
        let has_begun = self.last.state == RunState::Running && self.alarm_after.is_none();
        !has_begun && self.has_passed(self.overdue_at)
    }

    /// Returns whether the current run has exceeded
    /// [`Job::too_long_after`](super::Job::too_long_after).
    ///
    /// The default limit is the job's period. After three successes, a run is also too long if it
    /// takes both twice as long as the slowest success and five minutes longer (an hour longer for
    /// a version).
    #[must_use]
    pub fn is_too_long(&self) -> bool {
        self.last.state == RunState::Running && self.has_passed(self.too_long_at)
    }

    fn has_passed(&self, limit: Option<Duration>) -> bool {
        self.pause.is_none() && limit.is_some_and(|limit| limit < self.now)
    }

    /// Returns the job's most serious condition. A paused job never raises an alarm.
    #[must_use]
    pub fn health(&self) -> JobHealth {
        match self.last.state {
            _ if self.pause.is_some() => JobHealth::Paused,
            _ if self.has_failed() => JobHealth::Failed,
            _ if self.is_overdue() => JobHealth::Overdue,
            _ if self.is_too_long() => JobHealth::TooLong,
            RunState::Running | RunState::Succeeded if self.postponed.is_none() => JobHealth::Fine,
            _ => JobHealth::Retrying,
        }
    }

    /// Returns a sentence that explains the job's [health](Self::health).
    #[must_use]
    pub fn health_reason(&self) -> String {
        let last = self.last_run();
        let span = |time: Option<Duration>| rounded(time.unwrap_or(self.now).abs_diff(self.now));
        let (due, limit) = (span(self.due_at), span(self.overdue_at));
        let alarm = self.overdue_at.map(|_| format!("; the alarm fires in {limit}"));
        let postponed = self.postponed.as_ref().map(quoted);
        let reason = match (self.health(), self.alarm_after.map(exact), postponed) {
            (JobHealth::Paused, ..) => {
                let by = self.pause.as_ref().map(|pause| printable(&pause.by)).unwrap_or_default();
                format!("No alarm will fire, because {by} has paused the job")
            }
            (JobHealth::TooLong, ..) => {
                let limit = self.too_long_at.unwrap_or_default().saturating_sub(self.last.started);
                format!("{last}, and has exceeded its limit of {}", rounded(limit))
            }
            (JobHealth::Failed | JobHealth::Overdue, Some(after), _) => {
                format!("{last}, and no run has succeeded for more than {after}")
            }
            (_, Some(after), _) => {
                format!(
                    "{last}; the alarm fires in {limit}, after {after} without a success or a \
                     pause"
                )
            }
            (JobHealth::Failed, ..) => format!("{last}{}", self.consequence()),
            (JobHealth::Overdue, _, Some(version)) => {
                format!("Version {version} was requested too soon, and could have run {due} ago")
            }
            (JobHealth::Overdue, ..) => {
                format!(
                    "No run has started since the job became due {due} ago, and its limit has \
                     passed"
                )
            }
            (_, _, Some(version)) => {
                let alarm = alarm.unwrap_or_default();
                format!("Version {version} was requested too soon, and has not run{alarm}")
            }
            _ => match self.last.state {
                RunState::Failed | RunState::Interrupted => {
                    format!("{last}; the alarm fires unless a retry starts {}", self.retry_limit())
                }
                RunState::Running => match self.too_long_at {
                    Some(_) => format!("{last}; the alarm fires in {}", span(self.too_long_at)),
                    None => format!("{last}, and has no time limit yet"),
                },
                _ => match alarm {
                    Some(alarm) => format!("{last}{alarm} unless the next run starts"),
                    None => format!("{last}, and no more runs are expected"),
                },
            },
        };
        reason + "."
    }

    fn last_run(&self) -> String {
        let ago = rounded(self.now.saturating_sub(self.last.ended.unwrap_or(self.last.started)));
        match self.last.state {
            RunState::Running => format!("A run started {ago} ago"),
            RunState::Succeeded => format!("The last run succeeded {ago} ago"),
            RunState::Failed if self.last.reached_max_hold => {
                format!("The last run reached its max_hold {ago} ago")
            }
            RunState::Failed => format!("The last run failed {ago} ago"),
            RunState::Interrupted => format!("The last run was interrupted {ago} ago"),
            RunState::Died => format!("The run that started {ago} ago died or lost its lock"),
            RunState::Missed => "The job has never run".to_owned(),
        }
    }

    fn consequence(&self) -> String {
        let clause = match self.failure {
            Some(Failure::RetryIsLate) => {
                return format!(", and no retry started {}", self.retry_limit());
            }
            Some(Failure::Died) => ", and no client has restarted it",
            Some(Failure::NoRetryLeft) => ", and there are no retries left",
            Some(Failure::TooManyTries) => {
                ", and the unsuccessful attempts exceed its retries by more than three"
            }
            Some(Failure::Earlier) => ", and no run has succeeded since its alarm fired",
            Some(Failure::RetryIsAllowed) => ", and an operator has allowed a retry",
            None => "",
        };
        clause.to_owned()
    }

    const fn retry_limit(&self) -> &'static str {
        match self.last.period_begins {
            Some(_) => "within five minutes of its end and within its period",
            None => "within five minutes of its end",
        }
    }
}

/// Rounds down to the largest unit that fits at least twice.
fn rounded(time: Duration) -> String {
    let unit = [86_400, 3600, 60].into_iter().find(|unit| time.as_secs() >= 2 * unit).unwrap_or(1);
    exact(Duration::from_secs(time.as_secs() / unit * unit))
}

/// The overall result of a job check, as a Nagios or Icinga status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JobVerdict {
    /// There is at least one job, the list is complete, and no job raises an alarm.
    Ok,
    /// A job is running too long.
    Warning,
    /// A job has failed or is overdue.
    Critical,
    /// No job has run or the list is incomplete, and no known job has failed or is overdue.
    Unknown,
}

impl Listing<JobStatus> {
    /// Returns the overall status of these jobs. An empty list is not OK, because the store or
    /// prefix may be wrong.
    #[must_use]
    pub fn verdict(&self) -> JobVerdict {
        let jobs: Vec<_> = self.found.iter().map(|job| (job.health(), job.last.state)).collect();
        JobVerdict::of(&jobs, self.is_complete())
    }
}

impl JobVerdict {
    /// Judges a list from each job's health and the state of its last run.
    #[doc(hidden)]
    #[must_use]
    pub fn of(jobs: &[(JobHealth, RunState)], is_complete: bool) -> Self {
        match jobs.iter().map(|(health, _)| *health).min() {
            Some(JobHealth::Failed | JobHealth::Overdue) => Self::Critical,
            None => Self::Unknown,
            _ if jobs.iter().all(|(_, state)| *state == RunState::Missed) => Self::Unknown,
            _ if !is_complete => Self::Unknown,
            Some(JobHealth::TooLong) => Self::Warning,
            Some(_) => Self::Ok,
        }
    }
}
