//! Decides whether a job is due, allowing at most one successful run per period or version.
//!
//! A *trigger* is one host's attempt to start the job, for example from cron. Times are durations
//! since 1970, from the store's clock if it has one.

use std::time::Duration;

/// How early a trigger may fire. Triggers fire on whole minutes, so half a minute best separates
/// early ones from late ones.
const MAX_TRIGGER_SKEW: Duration = Duration::from_secs(30);

/// How far a trigger's clock may be from the reference clock after `span`.
fn tolerance_of(span: Duration) -> Duration {
    (span / 10).min(MAX_TRIGGER_SKEW)
}

const RETRY_DELAY_RANGE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));

fn retry_delay(failures: u32) -> Duration {
    let (first, longest) = RETRY_DELAY_RANGE;
    first.saturating_mul(1_u32 << failures.saturating_sub(1).min(9)).min(longest)
}

/// What one run covers: a time interval or a version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Period {
    /// The run's identifier: a version, or the period's start in milliseconds.
    pub name: String,
    /// When the period starts. `None` for a version, or before the first period.
    pub begins: Option<Duration>,
    /// When the next period starts. `None` for a version, or if there is no next period.
    pub next: Option<Duration>,
}

impl Period {
    /// Returns the period for a version.
    #[must_use]
    pub fn version(name: &str) -> Self {
        Self { name: name.to_owned(), begins: None, next: None }
    }

    /// Returns the period that starts at `begins`.
    #[must_use]
    pub fn from(begins: Duration, next: Option<Duration>) -> Self {
        Self { name: begins.as_millis().to_string(), begins: Some(begins), next }
    }

    /// Returns the time before the first period, in which nothing runs.
    #[must_use]
    pub const fn before(first: Duration) -> Self {
        Self { name: String::new(), begins: None, next: Some(first) }
    }

    /// Returns the period that contains `now`, where periods start at multiples of `every` since
    /// 1970.
    ///
    /// Periods are aligned to the clock rather than to the last run. Otherwise hosts that trigger
    /// once per period, at slightly different times and in varying order, would run the job only
    /// every other period.
    ///
    /// `every` must be at least one millisecond.
    #[must_use]
    pub fn around(now: Duration, every: Duration) -> Self {
        let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        let every = millis(every).max(1);
        let begins = millis(now) / every * every;
        let at = Duration::from_millis;
        Self::from(at(begins), Some(at(begins.saturating_add(every))))
    }

    fn tolerance(&self) -> Duration {
        match (self.begins, self.next) {
            (Some(begins), Some(next)) => tolerance_of(next.saturating_sub(begins)),
            _ => MAX_TRIGGER_SKEW,
        }
    }

    /// Returns how long to wait if the next period starts within the tolerance after `now`. The
    /// trigger is then assigned to the next period, because its clock may be ahead.
    #[must_use]
    pub fn early(&self, now: Duration) -> Option<Duration> {
        let wait = self.next?.saturating_sub(now);
        (wait <= self.tolerance()).then_some(wait)
    }
}

/// The last run, as stored in the job's record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LastRun<'a> {
    /// The name of its period.
    pub period: &'a str,
    /// When that period started. `None` for a version.
    pub period_begins: Option<Duration>,
    /// When the run started.
    pub started: Duration,
    /// When the run finished. `None` if it is still running or its runner crashed.
    pub ended: Option<Duration>,
    /// Whether the run succeeded. `None` if it is still running, was interrupted, or its runner
    /// crashed.
    pub ok: Option<bool>,
    /// The number of failed runs in this period, including this one.
    pub failures: u32,
}

impl LastRun<'_> {
    /// Returns whether the run started so far after `now` that a clock must have been wrong, then
    /// or now. Such a run is ignored for other periods, or the job might not run for years.
    #[must_use]
    pub fn is_ahead(&self, now: Duration, period: &Period) -> bool {
        self.period != period.name && self.started > now.saturating_add(period.tolerance())
    }

    /// The remaining delay before a failed run may be retried. Without it, hosts that trigger at
    /// the same time would use up all retries at once.
    fn remaining_backoff(&self, now: Duration, period: &Period) -> Option<Duration> {
        // A new period ignores the previous period's failure. Versions have no such boundary, and
        // two of them may fail alternately.
        let counts = self.ok == Some(false) && self.period_begins == period.begins;
        let pause = retry_delay(self.failures);
        let left = self.ended.filter(|_| counts)?.saturating_add(pause).saturating_sub(now);
        // A longer remainder means that a clock was set back.
        (!left.is_zero() && left <= 2 * pause).then_some(left)
    }
}

/// The rules for running a job again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Policy {
    /// The minimum time from the start of a successful run to the start of the next run.
    pub at_least: Duration,
    /// How many times a failed run is retried within its period.
    pub retries: u32,
    /// How long after its start a period's first run may begin. `None` allows the whole period.
    pub late: Option<Duration>,
}

/// Whether to run the job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Due {
    /// Run it now.
    Now,
    /// Skip it, because this period or a later one has already run.
    Ran,
    /// Skip it, because the runs for this period or a later one failed and no retries are left.
    Failed,
    /// Skip it, because the last run succeeded and started too recently.
    TooSoon,
    /// Run it after this delay. Either the last run just failed, or it succeeded almost long enough
    /// ago and the trigger's clock may be ahead.
    Soon(Duration),
    /// Skip it, because the period started too long ago or the first period has not started.
    Missed,
}

/// Returns whether a run for `period` is due at `now`, assuming that no other client is running the
/// job.
///
/// `done` reports whether a version has already run. A run that started but never finished is
/// treated as crashed, and is repeated.
#[must_use]
pub fn due(
    now: Duration,
    period: &Period,
    last: Option<&LastRun<'_>>,
    done: impl Fn(&str) -> bool,
    policy: Policy,
) -> Due {
    if period.begins.is_none() && period.next.is_some() {
        return Due::Missed;
    }
    if done(&period.name) {
        return Due::Ran;
    }
    let same = last.is_some_and(|last| last.period == period.name);
    if let Some(last) = last.filter(|last| !last.is_ahead(now, period)) {
        // After a schedule change or a clock being set back, this period may precede the last
        // run's. That run then covers this period too.
        let is_earlier =
            period.begins.zip(last.period_begins).is_some_and(|(ours, theirs)| ours < theirs);
        let covers = same || is_earlier;
        if covers && last.ok == Some(true) {
            return Due::Ran;
        }
        if covers && last.ok == Some(false) && last.failures > policy.retries {
            return Due::Failed;
        }
        if let Some(rest) = last.remaining_backoff(now, period) {
            return Due::Soon(rest);
        }
        // `at_least` keeps two triggers from running a short job twice. It does not apply after a
        // failed or crashed run, which achieved nothing and whose retry must not wait that long.
        // Nor does it apply if the run started after `now`, because a clock was set back.
        let counts = last.ok == Some(true) && last.started <= now;
        let left = last.started.saturating_add(policy.at_least).saturating_sub(now);
        if counts && !left.is_zero() {
            let soon = left <= tolerance_of(policy.at_least);
            return if soon { Due::Soon(left) } else { Due::TooSoon };
        }
    }
    // The `late` limit does not apply to a retry, whose first run started in time.
    if let (Some(begins), Some(limit), false) = (period.begins, policy.late, same)
        && now > begins.saturating_add(limit)
    {
        return Due::Missed;
    }
    Due::Now
}

/// Like [`due`], for a scheduler that has no periods and uses a new version for each trigger.
///
/// All hosts trigger at about the same time, so `at_least` also applies after a failure. Otherwise
/// each host would repeat the failed run in turn.
#[must_use]
pub fn due_for_trigger(
    now: Duration,
    version: &Period,
    last: Option<&LastRun<'_>>,
    done: impl Fn(&str) -> bool,
    policy: Policy,
) -> Due {
    let last = last.cloned().map(|last| {
        let is_other_version = version.begins.is_none() && last.period != version.name;
        LastRun { ok: last.ok.map(|ok| ok || is_other_version), ..last }
    });
    due(now, version, last.as_ref(), done, policy)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const HOUR: Duration = Duration::from_hours(1);

    fn at(minutes: u64) -> Duration {
        Duration::from_mins(minutes)
    }

    fn never(_: &str) -> bool {
        false
    }

    /// A run that finished instantly.
    fn last(period: &Period, started: Duration, ok: Option<bool>, failures: u32) -> LastRun<'_> {
        let (period, period_begins, ended) = (&period.name, period.begins, ok.map(|_| started));
        LastRun { period, period_begins, started, ended, ok, failures }
    }

    #[test]
    fn one_success_a_period_is_enough() {
        let first = Period::around(at(61), HOUR);
        assert_eq!((first.begins, first.next), (Some(at(60)), Some(at(120))));
        assert_eq!(due(at(61), &first, None, never, Policy::default()), Due::Now);
        let ran = last(&first, at(61), Some(true), 0);
        for minute in [61, 90, 119] {
            let period = Period::around(at(minute), HOUR);
            assert_eq!(due(at(minute), &period, Some(&ran), never, Policy::default()), Due::Ran);
        }
        let last_moment = Period::around(at(120).saturating_sub(Duration::from_millis(1)), HOUR);
        assert_eq!(last_moment, first);
        let next = Period::around(at(120), HOUR);
        assert_eq!(due(at(120), &next, Some(&ran), never, Policy::default()), Due::Now);
        // A clock was set back a little.
        let ran = last(&first, at(60), Some(true), 0);
        let before = at(60).saturating_sub(Duration::from_secs(20));
        let period = Period::around(before, HOUR);
        assert_eq!(due(before, &period, Some(&ran), never, Policy::default()), Due::Ran);
    }

    #[test]
    fn two_runs_at_a_border_are_kept_apart() {
        let policy = Policy { at_least: at(5), ..Policy::default() };
        let ran = Period::around(at(119), HOUR);
        let ran = last(&ran, at(119), Some(true), 0);
        let next =
            |minute| due(at(minute), &Period::around(at(minute), HOUR), Some(&ran), never, policy);
        assert_eq!([next(120), next(123), next(124)], [Due::TooSoon, Due::TooSoon, Due::Now]);
    }

    #[test]
    fn a_failure_keeps_the_next_trigger_away_but_a_death_does_not() {
        let policy = Policy { at_least: at(5), ..Policy::default() };
        let [first, second] =
            ["1", "2"].map(|name| Period { name: name.to_owned(), begins: None, next: None });
        let after = |ok, version, minute| {
            due_for_trigger(at(minute), version, Some(&last(&first, at(0), ok, 1)), never, policy)
        };
        assert_eq!(after(Some(false), &second, 1), Due::TooSoon);
        assert_eq!(after(Some(false), &second, 5), Due::Now);
        assert_eq!(after(None, &second, 1), Due::Now);
        // The failed version is never treated as done.
        assert_eq!(after(Some(false), &first, 1), Due::Failed);
    }

    #[test]
    fn a_run_as_often_as_allowed_is_not_skipped_every_other_time() {
        // The last trigger fired on the hour, and its run started a moment later.
        let second = Duration::from_secs(1);
        let before = Period::around(at(60), HOUR);
        let ran = last(&before, at(60) + second, Some(true), 0);
        let policy = Policy { at_least: HOUR, ..Policy::default() };
        let next = |now| due(now, &Period::around(now, HOUR), Some(&ran), never, policy);
        assert_eq!(next(at(120)), Due::Soon(second));
        assert_eq!(next(at(120) + second), Due::Now);
        // A trigger may be early by this much and no more.
        let late = last(&before, at(60) + 31 * second, Some(true), 0);
        assert_eq!(
            due(at(120), &Period::around(at(120), HOUR), Some(&late), never, policy),
            Due::TooSoon
        );
    }

    #[test]
    fn failures_are_repeated_as_allowed_and_deaths_always() {
        let period = Period::version("v42");
        let with = |ok, failures, retries| {
            let policy = Policy { retries, ..Policy::default() };
            due(at(9), &period, Some(&last(&period, at(1), ok, failures)), never, policy)
        };
        assert_eq!(with(Some(false), 1, 0), Due::Failed);
        assert_eq!(with(Some(false), 1, 1), Due::Now);
        assert_eq!(with(Some(false), 2, 1), Due::Failed);
        assert_eq!(with(None, 7, 0), Due::Now);
        let policy = Policy { at_least: HOUR, retries: 1, ..Policy::default() };
        let again = |ok| due(at(9), &period, Some(&last(&period, at(1), ok, 1)), never, policy);
        assert_eq!(again(None), Due::Now, "a run whose runner died is repeated");
        assert_eq!(again(Some(false)), Due::Now, "and so is a run that failed");
        let before = Period::version("v41");
        let ran = |started| {
            due(at(9), &period, Some(&last(&before, started, Some(true), 0)), never, policy)
        };
        assert_eq!(ran(at(1)), Due::TooSoon);
        assert_eq!(ran(at(9) + Duration::from_secs(1)), Due::Now, "the clock was set back");
    }

    /// Without backoff, ten hosts can use up five attempts within 160 ms.
    #[test]
    fn a_failed_run_is_repeated_after_a_pause_that_doubles() {
        let seconds = Duration::from_secs;
        let (v1, v2) = (Period::version("v1"), Period::version("v2"));
        let policy = Policy { retries: 99, ..Policy::default() };
        let after = |passed: Duration, failures| {
            let failed = last(&v1, at(9), Some(false), failures);
            due(at(9) + passed, &v1, Some(&failed), never, policy)
        };
        for (failures, pause) in [(1, 1), (2, 2), (3, 4), (5, 16), (6, 30), (99, 30)] {
            assert_eq!(after(seconds(0), failures), Due::Soon(seconds(pause)), "{failures}");
            assert_eq!(after(seconds(pause), failures), Due::Now, "{failures}");
        }
        let failed = last(&v1, at(9), Some(false), 3);
        let next = due(at(9), &v2, Some(&failed), never, Policy::default());
        assert_eq!(next, Due::Soon(seconds(4)), "two versions fail in turns");
        let before = due(at(8), &v1, Some(&failed), never, policy);
        assert_eq!(before, Due::Now, "the clock was set back");
        let [ours, next] = [61, 120].map(|minute| Period::around(at(minute), HOUR));
        let failed = last(&ours, at(120), Some(false), 3);
        assert_eq!(due(at(120), &next, Some(&failed), never, policy), Due::Now);
    }

    #[test]
    fn an_older_version_is_not_done_again() {
        let (old, new) = (Period::version("v41"), Period::version("v42"));
        let ran = last(&new, at(1), Some(true), 0);
        let done = |name: &str| name == "v41";
        assert_eq!(due(at(9), &old, Some(&ran), done, Policy::default()), Due::Ran);
        assert_eq!(due(at(9), &old, Some(&ran), never, Policy::default()), Due::Now);
    }

    #[test]
    fn a_trigger_shortly_before_its_time_belongs_to_it() {
        let second = Duration::from_secs(1);
        let hour = Period::around(at(179), HOUR);
        assert_eq!(hour.early(at(180).saturating_sub(second)), Some(second));
        assert_eq!(hour.early(at(180).saturating_sub(30 * second)), Some(30 * second));
        assert_eq!(hour.early(at(180).saturating_sub(31 * second)), None);
        assert_eq!(hour.early(at(120)), None);
        let short = Period::around(Duration::from_millis(19_500), 10 * second);
        assert_eq!(short.early(Duration::from_millis(19_500)), Some(second / 2));
        assert_eq!(short.early(Duration::from_millis(18_900)), None, "a tenth of the period");
        assert_eq!(Period::version("v").early(at(1)), None);
        assert_eq!(Period::from(at(1), None).early(at(1)), None);
    }

    #[test]
    fn a_run_in_the_future_silences_no_job() {
        let (now, years) = (at(61), HOUR * 24 * 365 * 4);
        let ours = Period::around(now, HOUR);
        let wrong = Period::around(now + years, HOUR);
        for ok in [Some(true), Some(false), None] {
            let ran = last(&wrong, now + years, ok, 1);
            assert!(ran.is_ahead(now, &ours));
            let policy = Policy { at_least: HOUR, ..Policy::default() };
            assert_eq!(due(now, &ours, Some(&ran), never, policy), Due::Now, "{ok:?}");
        }
        // A small skew is not treated as a wrong clock.
        let next = Period::around(at(120), HOUR);
        let ran = last(&next, at(120), Some(true), 0);
        let before = at(120).saturating_sub(Duration::from_secs(20));
        assert_eq!(due(before, &ours, Some(&ran), never, Policy::default()), Due::Ran);
        // A run for the same period still counts.
        let ran = last(&ours, at(100), Some(true), 0);
        assert_eq!(due(now, &ours, Some(&ran), never, Policy::default()), Due::Ran);
    }

    #[test]
    fn a_failed_or_died_run_is_tried_again_however_late() {
        let period = Period::from(at(180), Some(at(1620)));
        let policy = Policy { late: Some(at(5)), retries: 1, ..Policy::default() };
        for (ok, failures) in [(Some(false), 1), (None, 0)] {
            let began = last(&period, at(181), ok, failures);
            assert_eq!(due(at(240), &period, Some(&began), never, policy), Due::Now, "{ok:?}");
        }
        let failed = last(&period, at(181), Some(false), 2);
        assert_eq!(due(at(240), &period, Some(&failed), never, policy), Due::Failed);
        let before = Period::from(at(60), Some(at(180)));
        let failed = last(&before, at(61), Some(false), 1);
        assert_eq!(due(at(240), &period, Some(&failed), never, policy), Due::Missed);
    }

    /// Moving a failed job's schedule to an earlier time must not make it look done.
    #[test]
    fn a_failed_run_of_a_later_period_has_not_done_the_job() {
        let [ours, later] = [60, 120].map(|minute| Period::from(at(minute), Some(at(1_500))));
        let after = |ok, retries| {
            let ran = last(&later, at(121), ok, 1);
            let policy = Policy { retries, ..Policy::default() };
            due(at(130), &ours, Some(&ran), never, policy)
        };
        assert_eq!(after(Some(true), 0), Due::Ran);
        assert_eq!(after(Some(false), 0), Due::Failed);
        assert_eq!(after(Some(false), 1), Due::Now);
        assert_eq!(after(None, 0), Due::Now, "a run whose runner died is repeated");
    }

    #[test]
    fn who_is_late_skips_unless_it_may_catch_up() {
        let period = Period::from(at(180), Some(at(1620)));
        let policy = Policy { late: Some(at(5)), ..Policy::default() };
        assert_eq!(due(at(185), &period, None, never, policy), Due::Now);
        assert_eq!(due(at(186), &period, None, never, policy), Due::Missed);
        assert_eq!(due(at(1619), &period, None, never, Policy::default()), Due::Now);
    }

    proptest! {
        #[test]
        fn now_is_within_its_period(now in 0_u64..1 << 50, every in 1_u64..1 << 40) {
            let [now, every] = [now, every].map(Duration::from_millis);
            let period = Period::around(now, every);
            let (begins, next) = (period.begins.unwrap(), period.next.unwrap());
            prop_assert!(begins <= now && now < next && next.saturating_sub(begins) == every);
            let later = Period::around(next, every);
            prop_assert_eq!(later.begins, Some(next));
            prop_assert_ne!(later.name, period.name);
        }
    }

    #[test]
    fn a_run_is_ahead_only_beyond_the_tolerance() {
        let (period, next) = (Period::around(at(119), HOUR), Period::around(at(120), HOUR));
        let is_ahead = |by| last(&next, at(119) + by, None, 0).is_ahead(at(119), &period);
        assert!(!is_ahead(period.tolerance()));
        assert!(is_ahead(period.tolerance() + Duration::from_nanos(1)));
    }
}
