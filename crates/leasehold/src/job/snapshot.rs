//! Reads a job's state without holding its lock, and detects runners that have died.

use std::time::Duration;

use leasehold_core::{Fence, Key, Version};
use leasehold_store::error::Result;

use super::pause::{self, Pause};
use super::run::{Run, RunState};
use super::state::{JobState, KIND};
use crate::session::Handle;
use crate::{clock, records};

pub(super) struct JobSnapshot {
    pub(super) state: JobState,
    pub(super) version: Option<Version>,
    pub(super) last: Run,
    /// Whether the last run is only assumed to be running. The store is in quarantine after
    /// possibly losing data, so it may have forgotten the runner's lock.
    pub(super) is_in_doubt: bool,
    /// The most recent pause, which may be over.
    pub(super) pause: Option<Pause>,
    /// The store's time.
    pub(super) now: Duration,
}

impl JobSnapshot {
    pub(super) fn active_pause(&self) -> Option<&Pause> {
        self.pause.as_ref().filter(|pause| pause.is_active_at(self.now))
    }
}

pub(super) async fn read_last_run(handle: &Handle, key: &Key) -> Result<Option<Run>> {
    let (snapshot, _) = read_without_pause(handle, key).await?;
    Ok(snapshot.filter(|snapshot| snapshot.state.has_run()).map(|snapshot| snapshot.last))
}

/// Returns `None` if the job has no record and is not paused.
pub(super) async fn read_job(handle: &Handle, key: &Key) -> Result<Option<JobSnapshot>> {
    let ((snapshot, now), pause) =
        futures::try_join!(read_without_pause(handle, key), pause::last(handle, key))?;
    let snapshot = snapshot.or_else(|| {
        let state =
            JobState::paused_placeholder(pause.as_ref().filter(|pause| pause.is_active_at(now))?);
        Some(JobSnapshot {
            last: state.run(),
            state,
            version: None,
            is_in_doubt: false,
            pause: None,
            now,
        })
    });
    Ok(snapshot.map(|snapshot| JobSnapshot { pause, ..snapshot }))
}

async fn read_without_pause(handle: &Handle, key: &Key) -> Result<(Option<JobSnapshot>, Duration)> {
    let mut without_lock = None;
    loop {
        let (state, reading) = records::read::<JobState>(handle, key, KIND).await?;
        let now = reading.at.unwrap_or_else(clock::wall);
        let Some(state) = state else { return Ok((None, now)) };
        let (mut last, mut is_in_doubt) = (state.run(), false);
        if last.state == RunState::Running && without_lock == Some(last.fence) {
            last.state = RunState::Died;
        } else if last.state == RunState::Running {
            match is_still_running(handle, key, last.fence).await {
                Ok(true) => {}
                Ok(false) => {
                    // The runner no longer holds the lock. Read again before reporting it dead, in
                    // case the run has just finished.
                    without_lock = Some(last.fence);
                    continue;
                }
                Err(error) if error.quarantine().is_some() => is_in_doubt = true,
                Err(error) => return Err(error),
            }
        }
        let version = reading.written.map(|written| written.version);
        return Ok((
            Some(JobSnapshot { state, version, last, is_in_doubt, pause: None, now }),
            now,
        ));
    }
}

async fn is_still_running(handle: &Handle, key: &Key, fence: Option<Fence>) -> Result<bool> {
    let holder = handle.holder(key).await?.filter(|holder| !holder.is_freeze());
    // Some stores do not expose fencing tokens, so any holder is assumed to be the runner.
    Ok(holder.is_some_and(|holder| holder.fence.is_none() || holder.fence == fence))
}
