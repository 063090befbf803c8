//! Reads a job's record and its pause, and decides whether the job is due. Also builds the record
//! that starts a run.

use std::time::Duration;

use leasehold_core::job::{Purpose, Reason};
use leasehold_core::schedule::{self as rule, Due, Period};
use leasehold_core::{Fence, Importance, Provided, Version};
use leasehold_store::error::Result;

use super::pause::{self, Pause};
use super::schedule::{Schedule, StoredPlan};
use super::scheduled::TurnInfo;
use super::state::{self, ALARM_GRACE, JobState};
use super::{Begin, Job, index, next};
use crate::{clock, records};

/// A cron run that starts within this time of its schedule was probably started by a scheduler.
const ON_TIME: Duration = Duration::from_secs(30);

pub(super) struct DueCheck {
    /// The store's time, if it has a clock.
    pub(super) now: Duration,
    pub(super) period: Period,
    pub(super) due: Due,
    state: Option<JobState>,
    version: Option<Version>,
    /// The most recent pause, which may be over.
    pause: Option<Pause>,
}

impl Job {
    /// Decides whether the job is due. Set `holds` if the caller holds the job's lock. No other
    /// client can then be running the job, so an unfinished run is treated as a crash.
    pub(super) async fn check_due(&self, holds: bool) -> Result<DueCheck> {
        let (handle, key) = (self.lock.handle(), self.lock.key());
        let reading = records::read::<JobState>(handle, key, state::KIND);
        // Boxed to keep the calling futures small.
        let both = Box::pin(futures::future::try_join(reading, pause::last(handle, key)));
        let ((state, reading), pause) = both.await?;
        let state = if holds { state.map(JobState::without_runner) } else { state };
        let now = reading.at.unwrap_or_else(clock::wall);
        let period = self.schedule.period(now)?;
        let retried = self.retried_period.filter(|_| self.schedule.version_name().is_none());
        let due = match (retried, period.early(now)) {
            (Some(begins), _) => self.due_for_retry(begins, now, &period, state.as_ref()),
            // A trigger just before the next period belongs to that period.
            (None, Some(wait)) => Due::Soon(wait),
            (None, None) => self.due(now, &period, state.as_ref()),
        };
        let version = reading.written.map(|written| written.version);
        Ok(DueCheck { now, period, due, state, version, pause })
    }

    fn due(&self, now: Duration, period: &Period, state: Option<&JobState>) -> Due {
        // The last run may be for a later version, and this version must not run after it.
        if state.is_some_and(|it| it.failures_before(&period.name) > self.policy.retries) {
            return Due::Failed;
        }
        let mut last = state.map(JobState::last);
        if let Some(last) = &mut last
            && let Some(until) = state.and_then(|it| it.covered_until(&self.schedule))
        {
            // A run covers the periods that start before its own.
            last.period_begins = Some(until.saturating_add(Duration::from_millis(1)));
        }
        let done = |name: &str| state.is_some_and(|state| state.is_done(name));
        let is_trigger =
            self.purpose == Purpose::Periodic && self.schedule.version_name().is_some();
        // `at_least` does not block an operator's retry. Each trigger has a new version, so there
        // the retry names the last run's.
        let retried = last.as_ref().filter(|_| is_trigger).map_or(&*period.name, |it| it.period);
        let mut policy = self.policy;
        if state.is_some_and(|it| it.is_retried(retried)) {
            policy.at_least = Duration::ZERO;
        }
        if is_trigger {
            return rule::due_for_trigger(now, period, last.as_ref(), done, policy);
        }
        rule::due(now, period, last.as_ref(), done, policy)
    }

    /// Like [`Job::due`], for a caller that may only run the period that started at `begins`.
    fn due_for_retry(
        &self,
        begins: Duration,
        now: Duration,
        period: &Period,
        state: Option<&JobState>,
    ) -> Due {
        if period.begins != Some(begins) {
            let last = state.map(JobState::last).filter(|it| it.period_begins == Some(begins));
            return if last.is_some_and(|it| it.ok == Some(true)) { Due::Ran } else { Due::Missed };
        }
        let is_over_after = |wait| period.next.is_some_and(|next| next <= now.saturating_add(wait));
        match self.due(now, period, state) {
            Due::Soon(wait) if is_over_after(wait) => Due::Missed,
            due => due,
        }
    }

    /// Describes the run that `state` records as started.
    pub(super) fn turn_info(&self, state: &JobState) -> TurnInfo {
        let (last, schedule) = (state.last(), self.monitored_schedule());
        // A trigger belongs to a time of its cron expression, even if it fired slightly early.
        let begins = last.period_begins.or_else(|| {
            let period = schedule.zone().and(schedule.period(last.started).ok())?;
            if period.early(last.started).is_some() { period.next } else { period.begins }
        });
        TurnInfo { attempt: state.tries(), scheduled_at: begins.map(|it| schedule.in_own_zone(it)) }
    }

    /// The schedule on which monitors expect runs.
    fn monitored_schedule(&self) -> &Schedule {
        let trigger = self.trigger.as_ref().filter(|_| self.schedule.version_name().is_some());
        trigger.unwrap_or(&self.schedule)
    }

    /// Whether a timer calls this job once per period, at an offset that depends on when its
    /// process started.
    fn has_fixed_rate(&self) -> bool {
        self.trigger.is_some() && self.schedule.interval().is_some() && self.policy.late.is_none()
    }
}

impl DueCheck {
    fn plan(&self, job: &Job) -> StoredPlan {
        let plan = StoredPlan::new(job.monitored_schedule(), job.policy, job.alarms);
        if job.has_fixed_rate() {
            let offset = self.now.saturating_sub(self.period.begins.unwrap_or_default());
            return plan.expected_within(Some(offset.saturating_add(ALARM_GRACE)));
        }
        let is_cron = job.schedule.zone().is_some();
        if job.policy.late.is_none() && (job.trigger.is_some() || is_cron && self.is_on_time(job)) {
            return plan.expected_within(None);
        }
        plan
    }

    /// Whether this period's run and the previous one both started on time. One such run could be a
    /// coincidence, if the callers poll.
    fn is_on_time(&self, job: &Job) -> bool {
        let state = self.state.as_ref().filter(|it| it.has_run() && it.follows(&job.schedule));
        let Some(state) = state else { return false };
        let (last, was_on_time) = (state.last(), state.plan().late().is_none());
        if last.period == self.period.name {
            return was_on_time;
        }
        let on_time = |started: Duration, begins: Option<Duration>| {
            begins.is_some_and(|begins| started.saturating_sub(begins) <= ON_TIME)
        };
        on_time(self.now, self.period.begins)
            && (was_on_time || on_time(last.started, last.period_begins))
    }

    pub(super) fn skip_reason(&self) -> Option<Begin> {
        let run = || self.state.as_ref().map(JobState::run).unwrap_or_default();
        let pause = self.active_pause();
        Some(match (Reason::of(self.due, pause.is_some())?, pause) {
            (Reason::Done, _) => Begin::Ran(run()),
            (Reason::Paused, Some(pause)) => Begin::Paused(pause.clone()),
            (Reason::TooSoon, _) => Begin::TooSoon(run()),
            (Reason::Failed, _) => Begin::Failed(run()),
            _ => Begin::Missed,
        })
    }

    fn active_pause(&self) -> Option<&Pause> {
        self.pause.as_ref().filter(|pause| pause.is_active_at(self.now))
    }

    pub(super) fn is_one_off(&self) -> bool {
        self.state.as_ref().is_some_and(JobState::is_one_off)
    }

    /// Updates what job monitoring sees, even if this caller does not run the job.
    ///
    /// A skipped call may record a new schedule, a missed first run or a postponed version. Also
    /// repairs the job's entry in the job list, which may never have been written or may have been
    /// lost.
    pub(super) async fn report_to_monitors(&mut self, job: &Job, is_skipped: bool) {
        let (handle, key) = (job.lock.handle(), job.lock.key());
        let was_one_off = self.is_one_off();
        // No lock is needed: this write does not affect whether the job runs, and it fails if a
        // runner has written since our read.
        if let Some(state) = self.updated_state(job).filter(|_| is_skipped) {
            let provided = Provided::Unchanged(self.version);
            let record = state.record().with_importance(Importance::Normal);
            match records::write(handle, key, provided, &record).await {
                Ok(true) => self.state = Some(state),
                Ok(false) => {}
                Err(error) => {
                    tracing::warn!(
                        %error,
                        "could not record for monitors why the job was not run"
                    );
                }
            }
        }
        let paused = self.active_pause().map(JobState::paused_placeholder);
        let is_paused = paused.is_some();
        let Some(state) = self.state.clone().or(paused) else { return };
        // A runner normally adds its job to the job list. If the last run never finished, add the
        // job here, because each runner may be crashing before it gets that far.
        let gets_turn = !is_skipped && state.run().ended.is_some();
        if !gets_turn && (is_paused || !state.is_expired_one_off(self.now)) {
            let is_unsuccessful = is_skipped && !is_paused && state.run().ok != Some(true);
            let may_have_left = was_one_off && !state.is_one_off();
            index::spawn_listing(handle, key, &state, may_have_left).finish(is_unsuccessful).await;
        }
    }

    /// The record that a caller writes when it skips the job, or `None` if nothing changes.
    fn updated_state(&self, job: &Job) -> Option<JobState> {
        let Some(state) = &self.state else {
            // The job has never run, so record a call that came too late. Otherwise, with a wrong
            // time zone, every run would be missed without any monitor noticing.
            self.period.begins.filter(|_| self.due == Due::Missed)?;
            let (mut plan, owner) =
                (self.plan(job), job.lock.handle().settings().terms.owner.as_str());
            plan.has_had_no_run = true;
            return Some(JobState::never_run(&self.period, self.now, owner, plan));
        };
        match (self.due, job.schedule.version_name()) {
            (Due::TooSoon, Some(version)) if job.purpose != Purpose::Periodic => {
                state.postponing(version, state.run().started.saturating_add(job.policy.at_least))
            }
            // Keep a stored schedule that has not run yet. Otherwise, late hosts with different
            // schedules would keep replacing it, and postpone the alarm forever.
            (Due::Missed, _) if state.plan().has_had_no_run => None,
            // The instance that ran the job may stop, so expect the next run at the latest offset
            // of all fixed-rate callers.
            _ => state.replanned(&job.schedule, self.plan(job), &self.period, job.has_fixed_rate()),
        }
    }

    /// The start and count of the periods missed before this one. After a schedule change there are
    /// none, because the time of the change is unknown.
    fn missed(&self, job: &Job) -> Option<(Duration, u64)> {
        let state = self.state.as_ref().filter(|state| state.follows(&job.schedule))?;
        let (schedule, pause) = (&job.schedule, self.pause.as_ref());
        let spans = next::expected(state, Some(schedule), pause, self.period.begins?);
        let counted =
            spans.into_iter().map(|(from, until)| (from, schedule.periods(from, until).0));
        let missed = counted.filter(|(_, count)| *count > 0);
        missed.reduce(|(first, before), (_, after)| (first, before.saturating_add(after)))
    }

    pub(super) fn begun(self, job: &Job, fence: Fence) -> JobState {
        let (missed, plan) = (self.missed(job), self.plan(job));
        let (Self { now, period, state, .. }, lock) = (self, &job.lock);
        if let Some(note) = job.schedule.note() {
            tracing::warn!(job = ?lock.key(), "{note}");
        }
        if let Some(last) = state.as_ref().filter(|state| state.last().is_ahead(now, &period)) {
            let ahead = last.last().started.saturating_sub(now);
            tracing::warn!(
                job = ?lock.key(),
                "ignoring the last run, which started {ahead:?} after the store's current time, \
                 so a clock must have been wrong"
            );
        }
        let owner = lock.handle().settings().terms.owner.as_str();
        if let Some((recorder, last)) =
            lock.run_recorder().zip(state.as_ref().filter(|it| it.has_run()))
        {
            // Add the previous run to the history, because its runner may have died or had history
            // disabled.
            recorder.record_run(lock.key(), last.to_stored_run());
        }
        state.unwrap_or_default().begun(&period, now, owner, fence).planned(plan, missed)
    }
}
