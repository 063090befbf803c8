//! The history of a key.

use std::time::Duration;

use leasehold::{Fence, Key, KeyHistory, KeyKind};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::actions::OperatorAction;
use super::values::{millis, named, names_span, period_begins, run_state};

/// A key's recent holds, and a job's recent runs. Times are Unix time in milliseconds, according to
/// the store's clock.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct History {
    /// The key.
    key: String,
    /// `lock`, `job` or `office` (an election).
    kind: String,
    /// When the history was read.
    now_unix_ms: u64,
    /// The current holds and the last 50, oldest first. For an election, these are its leaders.
    holds: Vec<PastHold>,
    /// A job's last 50 runs and its missed periods, oldest first.
    runs: Vec<PastRun>,
    /// Up to 20 recent operator actions on the key, oldest first. Omitted if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    actions: Option<Vec<OperatorAction>>,
    /// How many holds were omitted because they are too old or the key was very busy.
    left_out: u64,
    /// If `false`, more holds may have been omitted.
    left_out_is_exact: bool,
    /// How far back the history goes without a gap. Missing runs are detected, but not holds that
    /// clients did not record.
    complete_since_unix_ms: u64,
    /// Whether the history covers the whole requested time. If `false`, an empty list does not mean
    /// that the key was never held.
    is_complete: bool,
}

impl From<KeyHistory> for History {
    fn from(history: KeyHistory) -> Self {
        Self {
            key: history.key.to_string(),
            kind: history.kind.as_str().to_owned(),
            now_unix_ms: millis(history.now),
            holds: history.holds.into_iter().map(PastHold::from).collect(),
            runs: history.runs.iter().map(|run| PastRun::new(run, history.now)).collect(),
            actions: OperatorAction::list(history.actions),
            left_out: history.left_out,
            left_out_is_exact: history.left_out_is_exact,
            complete_since_unix_ms: millis(history.complete_since),
            is_complete: history.is_complete,
        }
    }
}

/// A hold in a history. Truncated strings end with `…`.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct PastHold {
    /// The holder's name.
    owner: String,
    /// The holder's note. Empty if the note only identifies a trace span.
    note: String,
    /// The fencing token, if the store keeps it.
    fence: Option<u64>,
    /// How many units it held.
    #[schema(value_type = u64)]
    units: u32,
    /// How many units the key has.
    #[schema(value_type = u64)]
    limit: u32,
    /// `held`, `released`, `lost` (the holder noticed the loss), `broken`, `died` (the holder
    /// disappeared) or `ended` (cause unknown).
    state: String,
    /// When the hold started.
    began_unix_ms: u64,
    /// The hold lasted at least until this time.
    seen_unix_ms: u64,
    /// The hold lasted at most until this time. `null` while it is active.
    ended_unix_ms: Option<u64>,
    /// How long the holder waited, if it reported that.
    waited_ms: Option<u64>,
    /// The operator who broke the hold.
    broken_by: Option<String>,
    /// The operator's reason.
    reason: Option<String>,
}

impl From<leasehold::PastHold> for PastHold {
    fn from(hold: leasehold::PastHold) -> Self {
        Self {
            owner: hold.owner,
            note: if names_span(&hold.note) { String::new() } else { hold.note },
            fence: hold.fence.map(Fence::get),
            units: hold.units,
            limit: hold.limit,
            state: hold.state.as_str().to_owned(),
            began_unix_ms: millis(hold.began),
            seen_unix_ms: millis(hold.seen),
            ended_unix_ms: hold.ended.map(millis),
            waited_ms: hold.waited.map(millis),
            broken_by: hold.broken_by,
            reason: hold.reason,
        }
    }
}

/// A job run, or a series of consecutive missed periods.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct PastRun {
    /// `running`, `succeeded`, `failed`, `interrupted`, `died` or `missed`.
    state: String,
    /// The version, or the start time of the period.
    period: String,
    /// Whether `period` is a time.
    is_periodic: bool,
    /// The client that ran the job.
    owner: String,
    /// The fencing token of the run.
    fence: Option<u64>,
    /// When the run or the first missed period started.
    started_unix_ms: u64,
    /// When the run or the last missed period ended.
    ended_unix_ms: Option<u64>,
    /// How long the run took, or has taken so far.
    duration_ms: Option<u64>,
    /// The exit code, if a program was run.
    code: Option<i32>,
    /// The number of the signal that killed a failed run's command.
    #[serde(skip_serializing_if = "Option::is_none")]
    signal: Option<i32>,
    /// Why the run failed, as one line of plain text: an exception's type and message, `exit code
    /// N`, `killed by signal N` or `reached max_hold`. Omitted if unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    failure_reason: Option<String>,
    /// The attempt number within the period, starting at 1. 0 for missed periods.
    #[schema(value_type = u64)]
    tries: u32,
    /// How many periods were missed; 0 for a run.
    missed: u64,
    /// If `false`, more periods may have been missed. For a cron expression, counting stops at
    /// 2000.
    missed_is_exact: bool,
}

impl PastRun {
    /// Converts a run that was read at the store's time `now`.
    #[must_use]
    pub fn new(run: &leasehold::PastRun, now: Duration) -> Self {
        Self {
            state: run.state.as_str().to_owned(),
            period: run.period.clone(),
            is_periodic: run.period_begins.is_some(),
            owner: run.owner.clone(),
            fence: run.fence.map(Fence::get),
            started_unix_ms: millis(run.started),
            ended_unix_ms: run.ended.map(millis),
            duration_ms: run.duration(now).map(millis),
            code: run.code,
            signal: run.signal,
            failure_reason: run.failure_reason.clone(),
            tries: run.tries,
            missed: run.missed,
            missed_is_exact: run.missed_is_exact,
        }
    }
}

// Conversions from JSON back to library types. They return `None` for an unknown name.

impl History {
    #[doc(hidden)]
    #[must_use]
    pub fn read(self) -> Option<KeyHistory> {
        let kinds = [KeyKind::Lock, KeyKind::Job, KeyKind::Office];
        let kind = kinds.into_iter().find(|kind| kind.as_str() == self.kind)?;
        let now = Duration::from_millis(self.now_unix_ms);
        let mut history = KeyHistory::reported(Key::new(&self.key).ok()?, kind, now);
        history.holds = self.holds.into_iter().map(PastHold::read).collect::<Option<_>>()?;
        history.runs = self.runs.into_iter().map(PastRun::read).collect::<Option<_>>()?;
        history.actions = OperatorAction::read(self.actions);
        (history.left_out, history.left_out_is_exact) = (self.left_out, self.left_out_is_exact);
        history.complete_since = Duration::from_millis(self.complete_since_unix_ms);
        history.is_complete = self.is_complete;
        Some(history)
    }
}

impl PastHold {
    fn read(self) -> Option<leasehold::PastHold> {
        let mut hold = leasehold::PastHold::reported(self.owner, self.note, named(&self.state)?);
        (hold.fence, hold.units, hold.limit) = (self.fence.map(Fence::new), self.units, self.limit);
        [hold.began, hold.seen] =
            [self.began_unix_ms, self.seen_unix_ms].map(Duration::from_millis);
        [hold.ended, hold.waited] =
            [self.ended_unix_ms, self.waited_ms].map(|it| it.map(Duration::from_millis));
        (hold.broken_by, hold.reason) = (self.broken_by, self.reason);
        Some(hold)
    }
}

impl PastRun {
    pub(crate) fn read(self) -> Option<leasehold::PastRun> {
        let mut run = leasehold::PastRun::default();
        run.state = run_state(&self.state)?;
        run.period_begins = period_begins(&self.period, self.is_periodic);
        (run.period, run.owner, run.fence) = (self.period, self.owner, self.fence.map(Fence::new));
        run.started = Duration::from_millis(self.started_unix_ms);
        run.ended = self.ended_unix_ms.map(Duration::from_millis);
        (run.code, run.signal, run.failure_reason) = (self.code, self.signal, self.failure_reason);
        (run.tries, run.missed, run.missed_is_exact) =
            (self.tries, self.missed, self.missed_is_exact);
        Some(run)
    }

    /// The store's time when this run was read, if it was still running.
    pub(crate) fn read_at(&self) -> Option<Duration> {
        let so_far = self.duration_ms.filter(|_| self.ended_unix_ms.is_none())?;
        Some(Duration::from_millis(self.started_unix_ms.saturating_add(so_far)))
    }
}
