//! Explains why a caller may not run a job, and decides whether that is an error. The CLI, the
//! gateway and the language bindings all share this decision.

use leasehold_core::duration::exact;
use leasehold_core::job::Reason;
use leasehold_core::text::{quoted, shown};
use leasehold_store::error::ErrorKind;

use super::scheduled::utc;
use super::{Begin, Job, Run, RunState};

/// Explains a [`Begin`] that has no turn.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct NoTurn {
    /// Why there is no turn.
    pub reason: Reason,
    /// The error that the caller should return, or `None` if it may skip the work and continue.
    pub error: Option<ErrorKind>,
    /// The cause and remedy, as a clause whose subject is the job: "is paused, …".
    pub detail: String,
}

impl Job {
    /// Decides whether the caller should skip the work or fail, based on its
    /// [purpose](Job::purpose). Returns `None` if `begin` is a turn.
    #[must_use]
    pub fn no_turn<T>(&self, begin: &Begin<T>) -> Option<NoTurn> {
        let (reason, detail) = match begin {
            Begin::Turn(_) => return None,
            Begin::Ran(_) => (Reason::Done, "is already done".to_owned()),
            Begin::Running(_) => {
                let detail =
                    "is not done yet, because another client is running it or holds its key";
                (Reason::Running, detail.to_owned())
            }
            // Only a trigger waits for `at_least` after a failure, and a later trigger runs again.
            Begin::TooSoon(run) if run.ok == Some(false) => {
                let (when, owner) = (utc(run.ended.unwrap_or(run.started)), shown(&run.owner));
                let detail = format!(
                    "failed at {when} on {owner}, and is skipped until {} after that run started. \
                     To let it run sooner, use `leasehold retry KEY`",
                    exact(self.policy.at_least)
                );
                return Some(NoTurn { reason: Reason::Failed, error: None, detail });
            }
            Begin::TooSoon(_) => {
                let at_least = exact(self.policy.at_least);
                let detail = format!(
                    "is not done, because its last successful run started less than {at_least} \
                     ago. Try again later, or set a shorter `at_least`"
                );
                (Reason::TooSoon, detail)
            }
            Begin::Paused(pause) => {
                (Reason::Paused, format!("is paused, and is not done: {:?}", pause.reason))
            }
            Begin::Failed(run) => (Reason::Failed, self.failed(run)),
            Begin::Missed => {
                let detail = "was missed: it was requested outside its scheduled time";
                (Reason::Missed, detail.to_owned())
            }
        };
        let kind = match reason {
            Reason::Running => ErrorKind::TimedOut,
            Reason::Failed => ErrorKind::JobFailed,
            _ => ErrorKind::JobMissed,
        };
        Some(NoTurn { reason, error: reason.is_error(self.purpose).then_some(kind), detail })
    }

    fn failed(&self, run: &Run) -> String {
        let version = self.schedule.version_name();
        let (when, owner) = (utc(run.ended.unwrap_or(run.started)), shown(&run.owner));
        let mut retry = "leasehold retry KEY";
        let mut retries = format!("set `retries` to at least {}, or ", run.failures);
        let what = if version.is_some_and(|asked| asked != run.period) {
            // The record only has details of the last run, which was for another version.
            retry = "leasehold retry KEY --version VERSION";
            retries.clear();
            format!(
                "failed for this version before version {} ran (`leasehold history KEY` shows \
                 when, where and why)",
                quoted(&run.period)
            )
        } else if run.state == RunState::Died {
            format!("failed because its last runs crashed (the last started at {when} on {owner})")
        } else if run.reached_max_hold {
            format!("failed at {when} on {owner} because it reached `max_hold`")
        } else {
            let reason = run.failure_reason.as_deref().unwrap_or("no reason was recorded");
            format!("failed at {when} on {owner} ({reason})")
        };
        let other =
            if version.is_some() { "use a new version" } else { "wait for the next period" };
        format!(
            "{what}, and will not be retried. To let it run again, use `{retry}`. You can also \
             {retries}{other}. `leasehold forget KEY` deletes all its runs"
        )
    }
}
