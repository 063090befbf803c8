//! A runner reads the records of its job, and finds out whether the job is due.

use std::time::Duration;

use leasehold_core::schedule::{self as rule, Due, Period};
use leasehold_core::{Fence, Provided, Version};
use leasehold_store::error::Result;
use tokio::task::JoinHandle;

use super::pause::{self, Pause};
use super::schedule::StoredPlan;
use super::state::{self, JobState};
use super::{Begin, Job, index, next};
use crate::{clock, records};

/// The state of a job when it was read.
pub(super) struct JobLook {
    /// The store's time, if it has a clock.
    pub(super) now: Duration,
    pub(super) period: Period,
    pub(super) due: Due,
    state: Option<JobState>,
    version: Option<Version>,
    /// The last pause. It may have ended.
    pause: Option<Pause>,
}

impl Job {
    /// Reads the record, and judges it. `holds` says whether the lock is ours. If it is, nobody
    /// works on a run that has not ended.
    pub(super) async fn judge(&self, holds: bool) -> Result<JobLook> {
        let (handle, key) = (self.lock.handle(), self.lock.key());
        let reading = records::read::<JobState>(handle, key, state::KIND);
        // Each future that awaits this one would have room for both requests.
        let both = Box::pin(futures::future::try_join(reading, pause::last(handle, key)));
        let ((state, reading), pause) = both.await?;
        let state = if holds { state.map(JobState::without_runner) } else { state };
        let now = reading.at.unwrap_or_else(clock::wall);
        let period = self.schedule.period(now)?;
        // If the next period begins in a moment, the trigger belongs to it.
        let early = period.early(now).map(Due::Soon);
        let due = early.unwrap_or_else(|| self.due(now, &period, state.as_ref()));
        let version = reading.written.map(|written| written.version);
        Ok(JobLook { now, period, due, state, version, pause })
    }

    fn due(&self, now: Duration, period: &Period, state: Option<&JobState>) -> Due {
        // The last run may be for a later version, whose work this version must not follow.
        if state.is_some_and(|it| it.failures_before(&period.name) > self.policy.retries) {
            return Due::Failed;
        }
        let last = state.map(JobState::last);
        let done = |name: &str| state.is_some_and(|state| state.is_done(name));
        rule::due(now, period, last.as_ref(), done, self.policy)
    }

    fn plan(&self) -> StoredPlan {
        StoredPlan::new(&self.schedule, self.policy, self.too_long)
    }
}

impl JobLook {
    /// The result if there is certainly nothing to do.
    pub(super) fn settled(&self) -> Option<Begin> {
        let run = || self.state.as_ref().map(JobState::run).unwrap_or_default();
        match (self.due, self.pause.as_ref().filter(|pause| pause.lasts_at(self.now))) {
            (Due::Ran, _) => Some(Begin::Ran(run())),
            (Due::TooSoon | Due::Soon(_), _) => Some(Begin::TooSoon(run())),
            (_, Some(pause)) => Some(Begin::Paused(pause.clone())),
            (Due::Now, None) => None,
            (Due::Failed, None) => Some(Begin::Failed(run())),
            (Due::Missed, None) => Some(Begin::Missed),
        }
    }

    pub(super) fn is_one_off(&self) -> bool {
        self.state.as_ref().is_some_and(JobState::is_one_off)
    }

    /// Records the schedule of `job` if it has changed. This needs no lock: the write changes
    /// nothing that decides about a run, and fails if a runner has written since the look.
    pub(super) async fn replan(&self, job: &Job) {
        let Some(state) = &self.state else { return };
        // Hosts with different schedules that all come too late would put off the alarm for ever.
        if self.due == Due::Missed && state.plan().has_had_no_run {
            return;
        }
        let Some(state) = state.replanned(&job.schedule, job.plan(), &self.period) else { return };
        let (provided, record) = (Provided::Unchanged(self.version), state.record());
        if let Err(error) =
            records::write(job.lock.handle(), job.lock.key(), provided, &record).await
        {
            tracing::debug!(%error, "the new schedule was not recorded");
        }
    }

    /// Records and lists a job that has never run and is missed. With a wrong time zone, it would
    /// be missed each time, and no monitor would know it. This needs no lock, like `replan`.
    pub(super) async fn list_unbegun(self, job: &Job) -> Option<JoinHandle<()>> {
        let (handle, key) = (job.lock.handle(), job.lock.key());
        if self.due != Due::Missed || self.period.begins.is_none() {
            return None;
        }
        if let Some(state) = self.state {
            // The client that wrote the record may have ended before it listed the job.
            return (!state.has_run()).then(|| index::enter(handle, key, &state, false));
        }
        let (mut plan, owner) = (job.plan(), handle.settings().terms.owner.as_str());
        plan.has_had_no_run = true;
        let state = JobState::unbegun(&self.period, self.now, owner, plan);
        let (provided, record) = (Provided::Unchanged(self.version), state.record());
        let written = records::write(handle, key, provided, &record).await;
        if let Err(error) = &written {
            tracing::warn!(%error, "the missed job was not recorded, so no monitor knows it");
        }
        written.ok()?.then(|| index::enter(handle, key, &state, false))
    }

    /// Lists a job whose last run has no end. Its process may have died before it listed the job,
    /// and the next process may die as quickly.
    pub(super) fn list_after_death(&self, job: &Job) -> Option<JoinHandle<()>> {
        let state = self.state.as_ref().filter(|state| state.run().ended.is_none())?;
        Some(index::enter(job.lock.handle(), job.lock.key(), state, state.is_one_off()))
    }

    /// The periods without a run before this one: when the first began, and their number. Nobody
    /// knows when a schedule was changed, so the time until then has no missed periods.
    fn missed(&self, job: &Job) -> Option<(Duration, u64)> {
        let state = self.state.as_ref().filter(|state| state.follows(&job.schedule))?;
        let (schedule, pause) = (&job.schedule, self.pause.as_ref());
        let spans = next::expected(state, Some(schedule), pause, self.period.begins?);
        let counted =
            spans.into_iter().map(|(from, until)| (from, schedule.periods(from, until).0));
        let missed = counted.filter(|(_, count)| *count > 0);
        missed.reduce(|(first, before), (_, after)| (first, before.saturating_add(after)))
    }

    /// The state when a run begins under a hold with this fence.
    pub(super) fn begun(self, job: &Job, fence: Fence) -> JobState {
        let missed = self.missed(job);
        let (Self { now, period, state, .. }, lock) = (self, &job.lock);
        if let Some(note) = job.schedule.note() {
            tracing::warn!(job = ?lock.key(), "{note}");
        }
        if let Some(last) = state.as_ref().filter(|state| state.last().is_ahead(now, &period)) {
            let ahead = last.last().started.saturating_sub(now);
            tracing::warn!(
                job = ?lock.key(),
                "the last run began {ahead:?} after the present time of the store: a clock was \
                 wrong, so this run is ignored"
            );
        }
        let owner = lock.handle().settings().terms.owner.as_str();
        if let Some((recorder, last)) =
            lock.recorder().zip(state.as_ref().filter(|it| it.has_run()))
        {
            // The last runner may have died, or have kept no history.
            recorder.ran(lock.key(), last.past());
        }
        state.unwrap_or_default().begun(&period, now, owner, fence).planned(job.plan(), missed)
    }
}
