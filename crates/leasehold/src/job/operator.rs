//! Operator commands that pause and resume a job.

use std::time::Duration;

use leasehold_core::{Key, Record};
use leasehold_store::error::{ErrorKind, Result};

use super::index;
use super::pause::{self, Pause, PauseEnd};
use super::state::{self, JobState};
use crate::session::Handle;
use crate::{clock, records};

/// Reads a job's state. An unknown job is an error, because otherwise an operator who mistyped the
/// key would not notice that the real job is still running.
pub(super) async fn read_known_job(
    handle: &Handle,
    job: &Key,
    attempt: &'static str,
) -> Result<JobState> {
    records::ensure_records(handle.store(), attempt, job)?;
    let (state, reading) = records::read::<JobState>(handle, job, state::KIND).await?;
    let state = if state.is_some() {
        state
    } else {
        let (last, now) = (pause::last(handle, job).await?, reading.at.unwrap_or_else(clock::wall));
        last.filter(|last| last.is_active_at(now)).as_ref().map(JobState::paused_placeholder)
    };
    let detail = "no job has run under this key. Use `leasehold jobs` to list the jobs in this \
                  store";
    state.ok_or_else(|| handle.error(ErrorKind::Invalid, attempt, detail).about(job))
}

/// Returns the pause, and the store's time when it was written.
pub(crate) async fn pause(
    handle: &Handle,
    job: &Key,
    by: &str,
    reason: &str,
    end: PauseEnd,
) -> Result<(Pause, Duration)> {
    const ATTEMPT: &str = "pause the job";
    let state = read_known_job(handle, job, ATTEMPT).await?;
    let pausing = pause::change(handle, job, |last, now| {
        let until = match end {
            PauseEnd::Never => None,
            PauseEnd::After(length) => Some(now.saturating_add(length)),
            PauseEnd::At(time) => Some(time),
        };
        let (since, previous_end) = match last {
            Some(last) if last.is_active_at(now) => (last.since, last.previous_end),
            last => (now, last.and_then(|last| last.until).unwrap_or_default()),
        };
        let pause =
            Pause { by: by.to_owned(), reason: reason.to_owned(), since, until, previous_end };
        let is_near = until.is_none_or(|until| until <= now.saturating_add(Record::MAX_KEEP));
        (pause.is_active_at(now) && is_near).then_some(pause)
    });
    let Some(pause) = pausing.await? else {
        let detail = "the pause would end in the past, or more than ten years from now";
        return Err(handle.error(ErrorKind::Invalid, ATTEMPT, detail).about(job));
    };
    // The job may have been dropped from the list.
    index::add(handle, job, &state).await?;
    Ok(pause)
}

/// Ends the job's pause, provided that `is_meant` accepts it at the moment of the write.
pub(crate) async fn resume(
    handle: &Handle,
    job: &Key,
    is_meant: impl Fn(&Pause) -> bool,
) -> Result<Option<Pause>> {
    let state = read_known_job(handle, job, "resume the job").await?;
    let ended = |last: Option<Pause>, now: Duration| {
        // End the pause slightly in the past. With a coarse store clock, the next caller may read
        // an earlier time, and would still find the job paused.
        let until = Some(now.saturating_sub(handle.store().guarantees().clock_uncertainty));
        last.filter(|it| it.is_active_at(now) && is_meant(it)).map(|last| Pause { until, ..last })
    };
    let ended = pause::change(handle, job, ended).await?;
    if ended.is_some() && !state.has_run() {
        // A listed job with neither a record nor a pause would be reported as lost.
        index::unlist(handle, job).await?;
    }
    Ok(ended.map(|(pause, _)| pause))
}
