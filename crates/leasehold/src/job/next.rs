//! Works out when a job's next run is expected, and when it becomes overdue.

use std::time::Duration;

use super::pause::Pause;
use super::schedule::Schedule;
use super::state::{ALARM_GRACE, JobState};
use crate::records::millis;

/// How far a daylight saving change moves a trigger relative to UTC.
const DST_SHIFT: Duration = Duration::from_hours(1);

/// The first period after the last run in which the job may run.
pub(super) struct NextPeriod {
    pub(super) begins: Duration,
    pub(super) ends: Duration,
    pub(super) overdue_at: Duration,
}

impl NextPeriod {
    /// Returns `None` if no run is expected. `schedule` is the last run's. If an older release did
    /// not record it, all periods are assumed to be as long as the last one.
    pub(super) fn after(
        state: &JobState,
        schedule: Option<&Schedule>,
        pause: Option<&Pause>,
    ) -> Option<Self> {
        Self::not_before(state, schedule, pause.map_or(Some(Duration::ZERO), |pause| pause.until)?)
    }

    /// Like [`NextPeriod::after`], for a scheduler that gives each run its own version. Triggers
    /// are skipped during a run, a pause and `at_least`.
    pub(super) fn of_trigger(state: &JobState, pause: Option<&Pause>) -> Option<Self> {
        let (trigger, last) = (state.trigger()?, state.last());
        let resumed = pause.map_or(Some(Duration::ZERO), |pause| pause.until)?;
        let allowed = last.started.saturating_add(state.plan().at_least());
        let from = allowed.max(resumed).max(last.ended.unwrap_or_default());
        let begins = if let Some(interval) = trigger.interval() {
            from.saturating_add(interval)
        } else {
            // A host whose clock is ahead runs a task before its time, by the store's clock.
            let around = trigger.period(last.started).ok()?;
            let length = around.next?.saturating_sub(around.begins.unwrap_or_default());
            let covered = last.started.saturating_add(ALARM_GRACE.min(length / 2));
            trigger.period(from.max(covered)).ok()?.next?
        };
        let overdue_at = begins.saturating_add(ALARM_GRACE);
        Some(Self { begins, ends: overdue_at, overdue_at })
    }

    fn not_before(
        state: &JobState,
        schedule: Option<&Schedule>,
        earliest: Duration,
    ) -> Option<Self> {
        let (last, plan) = (state.run(), state.plan());
        let (before, next) = last.period_begins.zip(last.next)?;
        let is_cron = schedule.is_some_and(|schedule| schedule.zone().is_some());
        // How far into each period the job is expected to be called, judging by the last run.
        let usual = if is_cron { Duration::ZERO } else { last.started.saturating_sub(before) };
        let mut from = next.max(earliest);
        if last.ok == Some(true) {
            // Skip periods in which `at_least` may reject the trigger.
            let allowed = last.started.saturating_add(plan.at_least());
            from = from.max(allowed.saturating_sub(usual.saturating_sub(DST_SHIFT)));
        }
        let length = next.saturating_sub(before);
        let begins = match schedule {
            _ if from == next => next,
            Some(schedule) => {
                let around = schedule.period(from).ok()?;
                around.begins.filter(|begins| *begins == from).or(around.next)?
            }
            None => {
                let length = millis(length).max(1);
                let skipped = millis(from.saturating_sub(next)).div_ceil(length);
                next.saturating_add(Duration::from_millis(skipped.saturating_mul(length)))
            }
        };
        let ends = schedule.and_then(|schedule| schedule.period(begins).ok()?.next);
        let ends = ends.unwrap_or(begins.saturating_add(length));
        let length = ends.saturating_sub(begins);
        let allowed_delay = match plan.late() {
            Some(late) => late.min(length),
            None if is_cron => ALARM_GRACE.min(length),
            None => {
                // The offset is unknown until a new schedule has run.
                let usual = if plan.has_had_no_run { length } else { usual };
                let shift = if length > DST_SHIFT { DST_SHIFT } else { Duration::ZERO };
                usual.saturating_add(ALARM_GRACE).min(length).saturating_add(shift)
            }
        };
        Some(Self { begins, ends, overdue_at: begins.saturating_add(allowed_delay) })
    }

    /// Returns the end of the current period if it started more than `late` ago, or else `now`.
    pub(super) fn too_late(
        &self,
        schedule: Option<&Schedule>,
        now: Duration,
        late: Duration,
    ) -> Duration {
        let present = schedule.and_then(|schedule| schedule.period(now).ok());
        let (begins, ends) = present.map_or((None, None), |period| (period.begins, period.next));
        let is_over = begins.unwrap_or(self.begins).saturating_add(late) < now;
        if is_over { ends.unwrap_or(self.ends).max(now) } else { now }
    }
}

/// The intervals between the last run and `until` in which runs were expected, excluding pauses.
pub(super) fn expected(
    state: &JobState,
    schedule: Option<&Schedule>,
    pause: Option<&Pause>,
    until: Duration,
) -> Vec<(Duration, Duration)> {
    let before = pause.and_then(|pause| {
        let next = NextPeriod::not_before(state, schedule, pause.previous_end)?;
        Some((next.begins, pause.since.min(until)))
    });
    let after = NextPeriod::after(state, schedule, pause).map(|next| (next.begins, until));
    let spans = before.into_iter().chain(after);
    spans.filter(|(from, until)| from < until).collect()
}
