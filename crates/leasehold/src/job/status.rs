//! Builds a job's status from its record and history.

use std::time::Duration;

use leasehold_core::{Fence, Key};
use leasehold_store::error::Result;

use super::next::{self, NextPeriod};
use super::pause::Pause;
use super::run::{PastRun, Run, RunState};
use super::schedule::Schedule;
use super::snapshot::{self, JobSnapshot};
use super::state::{ALARM_GRACE, Failure};
use super::{actions, failure};
use crate::recorder::action_log::{ActionReader, OperatorAction};
use crate::recorder::stored::{self, StoredHistory, StoredRun};
use crate::session::Handle;

const MIN_RUNS_FOR_ESTIMATE: usize = 3;
/// Each version does different work, so by default a run is only too long if it takes at least this
/// much longer than the slowest earlier success.
const VERSION_SLACK: Duration = Duration::from_hours(1);

/// A job's status and recent runs. Times are relative to the Unix epoch, by the store's clock if it
/// has one.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct JobStatus {
    /// The job's key.
    pub key: Key,
    /// The last run. Its state is [`RunState::Missed`] if the job has never run.
    pub last: Run,
    /// The last 50 runs and any missed periods between or after them, oldest first. Runs may be
    /// missing if their clients disabled [history](crate::ClientBuilder::history).
    pub runs: Vec<PastRun>,
    /// When the status was read.
    pub now: Duration,
    /// When the last successful run ended.
    pub last_success: Option<Duration>,
    /// The start of the period in which the next run is expected. `None` during an indefinite
    /// pause, and for a version unless one was requested [too soon](super::Begin::TooSoon).
    pub due_at: Option<Duration>,
    /// When the job becomes overdue unless its next run starts, or `None` if `due_at` is. With
    /// [`Job::alarm_after`](super::Job::alarm_after), this is instead the deadline for a success.
    pub overdue_at: Option<Duration>,
    /// When the last run becomes too long if it is still running, or `None` if there is no limit.
    pub too_long_at: Option<Duration>,
    /// The current pause, if any.
    pub pause: Option<Pause>,
    /// The recent operator actions on the job's key, oldest first.
    pub actions: Vec<OperatorAction>,
    pub(crate) failure: Option<Failure>,
    pub(crate) alarm_after: Option<Duration>,
    /// A version that was requested too soon and has not run since.
    pub(crate) postponed: Option<String>,
    /// See [`JobSnapshot::is_in_doubt`].
    pub(crate) is_in_doubt: bool,
    /// Runs before this time may never have been recorded.
    pub(crate) unrecorded_until: Option<Duration>,
}

/// Returns `None` if the job has no record and is not paused.
pub(super) async fn status(
    handle: &Handle,
    key: &Key,
    actions: Vec<OperatorAction>,
) -> Result<Option<JobStatus>> {
    let history = match stored::read(handle, key).await {
        Ok((history, _)) => history,
        // The status is still useful if the history is unreadable.
        Err(error) if !error.is_transient() => StoredHistory::default(),
        Err(error) => return Err(error),
    };
    status_with(handle, key, history, actions).await
}

/// Like [`status`], and also reads the job's operator actions.
pub(crate) async fn status_of(handle: &Handle, key: &Key) -> Result<Option<JobStatus>> {
    let actions = ActionReader::default().of_key(handle, key).await?.actions;
    status(handle, key, actions).await
}

/// Like [`status`], with a history that was already read. The last run comes from the job's own
/// record, which every runner writes.
pub(crate) async fn status_with(
    handle: &Handle,
    key: &Key,
    stored: StoredHistory,
    actions: Vec<OperatorAction>,
) -> Result<Option<JobStatus>> {
    Ok(snapshot::read_job(handle, key)
        .await?
        .map(|snapshot| from_snapshot(key, snapshot, stored, actions)))
}

pub(super) fn from_snapshot(
    key: &Key,
    snapshot: JobSnapshot,
    mut stored: StoredHistory,
    actions: Vec<OperatorAction>,
) -> JobStatus {
    let active = snapshot.active_pause().cloned();
    let JobSnapshot { state, last, is_in_doubt, pause, now, .. } = snapshot;
    if state.has_run() {
        stored.add_run(state.to_stored_run());
    }
    let mut runs = Vec::new();
    for run in &stored.runs {
        runs.extend(run.missed.map(|(first, count)| {
            let [first, end] = [first, run.period.unwrap_or(first)].map(Duration::from_millis);
            missed(first, end, count)
        }));
        runs.push(to_past_run(run, &last));
    }
    let plan = state.plan();
    let (schedule, late) = (plan.schedule(), plan.late());
    let next = NextPeriod::after(&state, schedule.as_ref(), pause.as_ref());
    // A period is only missed once no run can start in it.
    let until = late.zip(next.as_ref());
    let until = until.map_or(now, |(late, next)| next.too_late(schedule.as_ref(), now, late));
    for (from, until) in next::expected(&state, schedule.as_ref(), pause.as_ref(), until) {
        let (count, end) = match (&schedule, &next) {
            (Some(schedule), _) => schedule.periods(from, until),
            (None, Some(next)) => (u64::from(next.ends <= until), next.ends),
            (None, None) => continue,
        };
        runs.extend((count > 0).then(|| missed(from, end.min(now), count)));
    }
    let next = next.or_else(|| NextPeriod::of_trigger(&state, pause.as_ref()));
    let succeeded = runs.iter().filter(|run| run.state == RunState::Succeeded);
    let alarm_after = plan.alarm_after();
    let run_limit = plan
        .too_long()
        .or_else(|| default_run_limit(&last, &runs).filter(|_| alarm_after.is_none()));
    let (postponed, from) = state.postponed().unzip();
    // No run is expected during a pause.
    let resumed = pause.as_ref().map_or(Some(Duration::ZERO), |pause| pause.until);
    let after = |since: Duration, limit| Some(since.max(resumed?).saturating_add(limit));
    let overdue_at = match (alarm_after, from) {
        (Some(limit), _) => after(state.without_success_since(), limit),
        (None, Some(from)) => after(from, ALARM_GRACE),
        (None, None) => next.as_ref().map(|next| next.overdue_at),
    };
    let is_tolerated = alarm_after.is_some() && overdue_at.is_none_or(|limit| now <= limit);
    JobStatus {
        key: key.clone(),
        last_success: succeeded.filter_map(|run| run.ended).max().max(state.last_success()),
        due_at: from.or(next.map(|next| next.begins)),
        overdue_at,
        too_long_at: run_limit.map(|run_limit| last.started.saturating_add(run_limit)),
        pause: active,
        actions: actions::of_job(key, actions, pause.as_ref(), schedule.as_ref(), &runs, now),
        failure: state.failure(last.state, now).filter(|_| !is_tolerated),
        alarm_after,
        postponed,
        is_in_doubt,
        unrecorded_until: stored.unrecorded_until().map(Duration::from_millis),
        last,
        runs,
        now,
    }
}

fn default_run_limit(last: &Run, runs: &[PastRun]) -> Option<Duration> {
    let period =
        last.period_begins.zip(last.next).map(|(begins, next)| next.saturating_sub(begins));
    let slack = if last.period_begins.is_some() { ALARM_GRACE } else { VERSION_SLACK };
    let succeeded = runs.iter().filter(|run| run.state == RunState::Succeeded);
    let took: Vec<_> =
        succeeded.filter_map(|run| Some(run.ended?.saturating_sub(run.started))).collect();
    let usual = took.iter().max().filter(|_| took.len() >= MIN_RUNS_FOR_ESTIMATE);
    period.into_iter().chain(usual.map(|usual| usual.saturating_add(slack.max(*usual)))).min()
}

fn missed(first: Duration, end: Duration, count: u64) -> PastRun {
    PastRun {
        state: RunState::Missed,
        period: first.as_millis().to_string(),
        period_begins: Some(first),
        started: first,
        ended: Some(end),
        missed: count,
        missed_is_exact: Schedule::is_exact(count),
        ..PastRun::default()
    }
}

/// Only the `last` run can still be in progress, so any other unfinished run has died.
fn to_past_run(run: &StoredRun, last: &Run) -> PastRun {
    let (fence, started) =
        ((run.fence > 0).then(|| Fence::new(run.fence)), Duration::from_millis(run.began));
    let state = match (run.ended, run.ok) {
        (Some(_), Some(true)) => RunState::Succeeded,
        (Some(_), Some(false)) => RunState::Failed,
        (Some(_), None) => RunState::Interrupted,
        (None, _) if (fence, started) == (last.fence, last.started) => last.state,
        (None, _) => RunState::Died,
    };
    PastRun {
        state,
        period: run.period.map_or_else(|| run.version.clone(), |begins| begins.to_string()),
        period_begins: run.period.map(Duration::from_millis),
        owner: run.owner.clone(),
        fence,
        started,
        ended: run.ended.map(Duration::from_millis),
        code: run.code,
        signal: run.signal,
        failure_reason: failure::display_reason(&run.reason, run.code, run.signal)
            .filter(|_| state == RunState::Failed),
        tries: run.tries,
        missed: 0,
        missed_is_exact: true,
    }
}
