//! The history of a key.

use std::time::Duration;

use leasehold::{Fence, HoldState, KeyHistory, KeyKind, RunState};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::actions::OperatorAction;
use super::as_millis;
use super::values::{names_span, period_begins};

/// A key's recent holds, and a job's recent runs. Times are Unix time in milliseconds, according to
/// the store's clock.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct History {
    /// The key.
    pub key: String,
    /// `lock`, `job` or `office` (an election).
    #[schema(value_type = String)]
    pub kind: KeyKind,
    /// When the history was read.
    #[serde(rename = "now_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub now: Duration,
    /// The current holds and the last 50, oldest first. For an election, these are its leaders.
    pub holds: Vec<PastHold>,
    /// A job's last 50 runs and its missed periods, oldest first.
    pub runs: Vec<PastRun>,
    /// Up to 20 recent operator actions on the key, oldest first. Omitted if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub actions: Option<Vec<OperatorAction>>,
    /// Actions up to this time may be missing, because they were dropped to make room for others.
    /// Omitted if none were dropped.
    #[serde(rename = "actions_dropped_until_unix_ms", with = "as_millis::option", default)]
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<u64>)]
    pub actions_dropped_until: Option<Duration>,
    /// How many holds were omitted because they are too old or the key was very busy.
    pub left_out: u64,
    /// If `false`, more holds may have been omitted.
    pub left_out_is_exact: bool,
    /// How far back the history goes without a gap. Missing runs are detected, but not holds that
    /// clients did not record.
    #[serde(rename = "complete_since_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub complete_since: Duration,
    /// Whether the history covers the whole requested time. If `false`, an empty list does not mean
    /// that the key was never held.
    pub is_complete: bool,
}

impl From<KeyHistory> for History {
    fn from(history: KeyHistory) -> Self {
        Self {
            key: history.key.to_string(),
            kind: history.kind,
            now: history.now,
            holds: history.holds.into_iter().map(PastHold::from).collect(),
            runs: history.runs.iter().map(|run| PastRun::new(run, history.now)).collect(),
            actions: OperatorAction::list(history.actions),
            actions_dropped_until: history.actions_dropped_until,
            left_out: history.left_out,
            left_out_is_exact: history.left_out_is_exact,
            complete_since: history.complete_since,
            is_complete: history.is_complete,
        }
    }
}

/// A hold in a history. Truncated strings end with `…`.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct PastHold {
    /// The holder's name.
    pub owner: String,
    /// The holder's note. Empty if the note only identifies a trace span.
    pub note: String,
    /// The fencing token, if the store keeps it.
    pub fence: Option<u64>,
    /// How many units it held.
    #[schema(value_type = u64)]
    pub units: u32,
    /// How many units the key has.
    #[schema(value_type = u64)]
    pub limit: u32,
    /// `held`, `released`, `lost` (the holder noticed the loss), `broken`, `died` (the holder
    /// disappeared) or `ended` (cause unknown).
    #[schema(value_type = String)]
    pub state: HoldState,
    /// When the hold started.
    #[serde(rename = "began_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub began: Duration,
    /// The hold lasted at least until this time.
    #[serde(rename = "seen_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub seen: Duration,
    /// The hold lasted at most until this time. `null` while it is active.
    #[serde(rename = "ended_unix_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub ended: Option<Duration>,
    /// How long the holder waited, if it reported that.
    #[serde(rename = "waited_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub waited: Option<Duration>,
    /// The operator who broke the hold.
    pub broken_by: Option<String>,
    /// The operator's reason.
    pub reason: Option<String>,
}

impl From<leasehold::PastHold> for PastHold {
    fn from(hold: leasehold::PastHold) -> Self {
        Self {
            owner: hold.owner,
            note: if names_span(&hold.note) { String::new() } else { hold.note },
            fence: hold.fence.map(Fence::get),
            units: hold.units,
            limit: hold.limit,
            state: hold.state,
            began: hold.began,
            seen: hold.seen,
            ended: hold.ended,
            waited: hold.waited,
            broken_by: hold.broken_by,
            reason: hold.reason,
        }
    }
}

/// A job run, or a series of consecutive missed periods.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct PastRun {
    /// `running`, `succeeded`, `failed`, `interrupted`, `died` or `missed`.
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
    /// When the run or the first missed period started.
    #[serde(rename = "started_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub started: Duration,
    /// When the run or the last missed period ended.
    #[serde(rename = "ended_unix_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub ended: Option<Duration>,
    /// How long the run took, or has taken so far.
    #[serde(rename = "duration_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub duration: Option<Duration>,
    /// The exit code, if a program was run.
    pub code: Option<i32>,
    /// The number of the signal that killed a failed run's command.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signal: Option<i32>,
    /// Why the run failed, as one line of plain text: an exception's type and location, `exit code
    /// N`, `killed by signal N` or `reached max_hold`. Omitted if unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure_reason: Option<String>,
    /// The attempt number within the period, starting at 1. 0 for missed periods.
    #[schema(value_type = u64)]
    pub tries: u32,
    /// How many periods were missed; 0 for a run.
    pub missed: u64,
    /// If `false`, more periods may have been missed. For a cron expression, counting stops at
    /// 2000.
    pub missed_is_exact: bool,
}

impl PastRun {
    /// Converts a run that was read at the store's time `now`.
    #[must_use]
    pub fn new(run: &leasehold::PastRun, now: Duration) -> Self {
        Self {
            state: run.state,
            period: run.period.clone(),
            is_periodic: run.period_begins.is_some(),
            owner: run.owner.clone(),
            fence: run.fence.map(Fence::get),
            started: run.started,
            ended: run.ended,
            duration: run.duration(now),
            code: run.code,
            signal: run.signal,
            failure_reason: run.failure_reason.clone(),
            tries: run.tries,
            missed: run.missed,
            missed_is_exact: run.missed_is_exact,
        }
    }

    /// When the run's period started, or `None` for a version.
    #[must_use]
    pub fn period_begins(&self) -> Option<Duration> {
        period_begins(&self.period, self.is_periodic)
    }
}
