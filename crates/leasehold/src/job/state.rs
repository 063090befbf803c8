//! The record stored under a job's key, and how it changes when a run starts or ends. It describes
//! the last run, and lists the versions that have succeeded or been attempted.

use std::time::Duration;

use leasehold_core::job::Outcome;
use leasehold_core::schedule::{LastRun, Period};
use leasehold_core::{Fence, Record};
use serde::{Deserialize, Serialize};

use super::failure;
use super::pause::Pause;
use super::run::{Run, RunState};
use super::schedule::{Schedule, StoredPlan};
use crate::recorder::stored::StoredRun;
use crate::records::{self, millis};

pub(super) const KIND: &str = "job/1";

const MAX_DONE_VERSIONS: usize = 64;

const MAX_TRIED_VERSIONS: usize = 32;

/// After this many crashes in a row, each further crash is treated as a failure.
const MAX_CONSECUTIVE_CRASHES: u32 = 3;

/// How much later than usual a run may start, unless the job sets a limit.
pub(super) const ALARM_GRACE: Duration = Duration::from_mins(5);

const ONE_OFF_LISTING_PERIOD: Duration = Duration::from_hours(24 * 7);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Failure {
    Died,
    NoRetryLeft,
    RetryIsLate,
    TooManyTries,
    /// The job had already failed before its last run, and has not succeeded since.
    Earlier,
    /// An operator has allowed a retry, which has not started.
    RetryIsAllowed,
}

/// A job's record, stored as JSON. Times are Unix milliseconds.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct JobState {
    period: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    period_begins: Option<u64>,
    owner: String,
    fence: u64,
    started: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ended: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ok: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) code: Option<i32>,
    /// The run ended without success or failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    interrupted: bool,
    #[serde(default)]
    pub(super) failures: u32,
    /// Consecutive crashes, across periods.
    #[serde(default)]
    deaths: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    next: Option<u64>,
    /// Successful versions, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    done: Vec<String>,
    /// Versions that had not succeeded when another one started, with their failure counts, oldest
    /// first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    tried: Vec<(String, u32)>,
    /// Versions whose failure counts an operator has reset since the last success. If an older
    /// release drops this field, their callers' `retries` decide whether they run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    retried: Vec<String>,
    // Older releases drop the fields below when they write, so no scheduling rule depends on them,
    // except the one for a changed time zone.
    /// The attempt number within the period, starting at 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tries: Option<u32>,
    /// The start and count of the periods missed before this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    missed: Option<(u64, u64)>,
    /// When the previous successful run ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    succeeded: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    plan: Option<StoredPlan>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) signal: Option<i32>,
    /// The job was already failing when this run started.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    failing: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    reached_max_hold: bool,
    /// When the first run started. Cleared once a run has succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    first: Option<u64>,
    /// A version that was rejected as too soon after this run, and when it may run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    postponed: Option<(String, u64)>,
    /// Why the run failed, from [`failure::sanitized`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) reason: Option<String>,
    /// See [`StoredRun::after`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    after: Option<u64>,
}

impl JobState {
    /// The state of a job that has never run, because `owner` called it too late in `period`.
    ///
    /// It is stored as an interrupted run. Its empty period name matches no period, so it does not
    /// affect scheduling.
    pub(super) fn never_run(period: &Period, now: Duration, owner: &str, plan: StoredPlan) -> Self {
        Self {
            period_begins: period.begins.map(millis),
            owner: owner.to_owned(),
            started: millis(now),
            next: period.next.map(millis),
            plan: Some(plan),
            ..Self::default().ended(now, Outcome::Interruption, None)
        }
    }

    /// A placeholder for a paused job without a record, which the store may have lost or 0.1.0 may
    /// have deleted.
    pub(super) fn paused_placeholder(pause: &Pause) -> Self {
        let period = Period::from(pause.since, None);
        Self::never_run(&period, pause.since, &pause.by, StoredPlan::default())
    }

    /// False for a [`JobState::never_run`] placeholder.
    pub(super) const fn has_run(&self) -> bool {
        !(self.period.is_empty() && self.fence == 0 && self.period_begins.is_some())
    }

    /// The state as seen by the next lock holder, for whom an unfinished run means a crash.
    pub(super) fn without_runner(mut self) -> Self {
        if self.ended.is_none() {
            self.deaths = self.deaths.saturating_add(1);
            if self.deaths > MAX_CONSECUTIVE_CRASHES {
                (self.ok, self.failures) = (Some(false), self.failures.saturating_add(1));
            }
        }
        self
    }

    pub(super) fn begun(self, period: &Period, now: Duration, owner: &str, fence: Fence) -> Self {
        let is_repeated = self.period == period.name;
        let failures = if is_repeated { self.failures } else { self.failures_before(&period.name) };
        let earlier = if is_repeated { self.tries() } else { failures };
        let succeeded = self.last_success().map(millis);
        let failing = !self.period.is_empty()
            && match self.run().state {
                RunState::Running if !is_repeated => true,
                state => self.failure(state, now).is_some(),
            };
        let first = self.first.or((self.started > 0).then_some(self.started));
        let mut tried = self.tried;
        tried.retain(|(version, _)| *version != period.name);
        let is_version = self.period_begins.is_none() && !self.period.is_empty();
        if is_version && !is_repeated && self.ok != Some(true) {
            tried.push((self.period, self.failures));
            let forgotten = tried.len().saturating_sub(MAX_TRIED_VERSIONS);
            tried.drain(..forgotten);
        }
        let mut retried = self.retried;
        retried.retain(|name| *name == period.name || tried.iter().any(|(it, _)| it == name));
        Self {
            period: period.name.clone(),
            period_begins: period.begins.map(millis),
            owner: owner.to_owned(),
            fence: fence.get(),
            started: millis(now),
            ended: None,
            ok: None,
            code: None,
            interrupted: false,
            failures,
            deaths: self.deaths,
            next: period.next.map(millis),
            done: self.done,
            tried,
            retried,
            tries: Some(earlier.saturating_add(1)),
            missed: None,
            succeeded,
            plan: None,
            signal: None,
            failing,
            reached_max_hold: false,
            first: first.filter(|_| succeeded.is_none()),
            postponed: None,
            reason: None,
            after: Some(self.fence),
        }
    }

    pub(super) fn planned(mut self, plan: StoredPlan, missed: Option<(Duration, u64)>) -> Self {
        (self.plan, self.missed) =
            (Some(plan), missed.map(|(first, count)| (millis(first), count)));
        self
    }

    pub(super) fn follows(&self, schedule: &Schedule) -> bool {
        if let Some(plan) = &self.plan {
            return plan.is_of(schedule);
        }
        let period = schedule.period(Duration::from_millis(self.started)).ok();
        period.is_some_and(|it| {
            (it.begins.map(millis), it.next.map(millis)) == (self.period_begins, self.next)
        })
    }

    /// If the job has moved to a time zone that is behind the last successful run's, returns when
    /// that run's scheduled local time comes around again. The run covers all periods until then.
    pub(super) fn covered_until(&self, schedule: &Schedule) -> Option<Duration> {
        let begins = Duration::from_millis(self.period_begins.filter(|_| self.ok == Some(true))?);
        let zone = self.plan.as_ref()?.zone_of_last_run(schedule)?;
        schedule.same_local_time(begins, zone).filter(|again| *again > begins)
    }

    /// Stores the changed schedule of a caller that is skipping `period`. Returns `None` if nothing
    /// changed or a runner may still write the record. If `may_postpone` is set, a later limit in
    /// `plan` is a change too.
    pub(super) fn replanned(
        &self,
        schedule: &Schedule,
        mut plan: StoredPlan,
        period: &Period,
        may_postpone: bool,
    ) -> Option<Self> {
        let is_version = period.begins.or(period.next).is_none() || self.period_begins.is_none();
        if is_version || self.ended.is_none() {
            return None;
        }
        let mut state = self.clone();
        if self.follows(schedule) {
            // Other callers' lateness limits are not compared, because they grow during a wait.
            let stored = self.plan.as_ref().filter(|it| {
                it.at_least() != plan.at_least() || (may_postpone && it.late() < plan.late())
            })?;
            plan.has_had_no_run = stored.has_had_no_run;
        } else {
            let covered = self.covered_until(schedule).filter(|it| period.begins <= Some(*it));
            let next = covered.map_or(period.next, |it| schedule.period(it).ok()?.next);
            (state.next, plan.has_had_no_run) = (next.map(millis), true);
        }
        if plan.has_had_no_run {
            plan.ran_in = self.plan().zone_of_last_run(schedule).map(str::to_owned);
        }
        Some(Self { plan: Some(plan), ..state })
    }

    /// Records that `version` may run after `from`. Returns `None` if nothing changed or a runner
    /// may still write the record.
    pub(super) fn postponing(&self, version: &str, from: Duration) -> Option<Self> {
        let postponed = Some((version.to_owned(), millis(from)));
        let is_new = self.ended.is_some() && self.postponed != postponed;
        is_new.then(|| Self { postponed, ..self.clone() })
    }

    /// Resets the counters that keep the last run's period or version from running again. The
    /// attempt number and any alarm carry over.
    pub(super) fn retrying(&self, last: RunState, now: Duration) -> Self {
        let failing = self.failing || (self.ended.is_some() && self.failure(last, now).is_some());
        let tries = Some(self.tries());
        let state = Self { failures: 0, deaths: 0, tries, failing, ..self.clone() };
        if self.period_begins.is_none() { state.with_retried(&self.period) } else { state }
    }

    fn with_retried(mut self, version: &str) -> Self {
        self.retried.retain(|name| name != version);
        self.retried.push(version.to_owned());
        self
    }

    /// Resets the failures of a version other than the last run's, if the record has it.
    pub(super) fn retrying_earlier(&self, version: &str) -> Option<Self> {
        let mut state = self.clone();
        state.tried.iter_mut().find(|(name, _)| name == version)?.1 = 0;
        Some(state.with_retried(version))
    }

    /// Whether an operator has retried `version` since the last success.
    pub(super) fn is_retried(&self, version: &str) -> bool {
        self.retried.iter().any(|name| name == version)
    }

    /// The schedule of the scheduler that gives each run its own version, if it is known.
    pub(super) fn trigger(&self) -> Option<Schedule> {
        self.plan.as_ref().filter(|_| self.period_begins.is_none())?.schedule()
    }

    pub(super) fn has_earlier_failures(&self) -> bool {
        self.tried.iter().any(|(_, failures)| *failures > 0)
    }

    pub(super) fn postponed(&self) -> Option<(String, Duration)> {
        self.postponed.clone().map(|(version, from)| (version, Duration::from_millis(from)))
    }

    /// See [`JobStatus::has_failed`](super::JobStatus::has_failed).
    pub(super) fn failure(&self, state: RunState, now: Duration) -> Option<Failure> {
        let retries = self.plan().retries;
        match state {
            RunState::Succeeded | RunState::Missed => None,
            RunState::Died => Some(Failure::Died),
            RunState::Failed if self.failing && self.failures == 0 => Some(Failure::RetryIsAllowed),
            RunState::Failed if self.failures > retries => Some(Failure::NoRetryLeft),
            _ if self.failing => Some(Failure::Earlier),
            _ if self.tries() > retries.saturating_add(1 + MAX_CONSECUTIVE_CRASHES) => {
                Some(Failure::TooManyTries)
            }
            RunState::Running => None,
            _ => {
                let expected =
                    self.ended.unwrap_or(self.started).saturating_add(millis(ALARM_GRACE));
                let is_late = expected.min(self.next.unwrap_or(u64::MAX)) <= millis(now);
                is_late.then_some(Failure::RetryIsLate)
            }
        }
    }

    pub(super) fn without_success_since(&self) -> Duration {
        self.last_success().unwrap_or(Duration::from_millis(self.first.unwrap_or(self.started)))
    }

    /// Whether the job has had only one version, and it succeeded. Jobs written by older releases
    /// are excluded, because their users expect them to stay listed.
    pub(super) const fn is_one_off(&self) -> bool {
        let is_done = self.period_begins.is_none() && matches!(self.ok, Some(true));
        let is_alone = self.done.len() == 1 && self.tried.is_empty() && self.postponed.is_none();
        is_done && is_alone && matches!(&self.plan, Some(plan) if !plan.has_schedule())
    }

    pub(super) fn is_expired_one_off(&self, now: Duration) -> bool {
        let is_old = |ended: Duration| ended.saturating_add(ONE_OFF_LISTING_PERIOD) < now;
        self.is_one_off() && self.last_success().is_some_and(is_old)
    }

    pub(super) fn plan(&self) -> StoredPlan {
        self.plan.clone().unwrap_or_default()
    }

    pub(super) fn tries(&self) -> u32 {
        self.tries.unwrap_or(self.failures.saturating_add(u32::from(self.ok != Some(false))))
    }

    pub(super) fn last_success(&self) -> Option<Duration> {
        self.ended.filter(|_| self.ok == Some(true)).or(self.succeeded).map(Duration::from_millis)
    }

    pub(super) fn to_stored_run(&self) -> StoredRun {
        let is_only_run = self.is_one_off()
            && self.tries() == 1
            && self.succeeded.is_none()
            && self.first.is_none();
        StoredRun {
            version: if self.period_begins.is_none() { self.period.clone() } else { String::new() },
            period: self.period_begins,
            owner: self.owner.clone(),
            fence: self.fence,
            began: self.started,
            ended: self.ended,
            ok: self.ok,
            code: self.code,
            signal: self.signal,
            tries: self.tries(),
            missed: self.missed,
            reason: self.stored_reason().to_owned(),
            after: self.after.or(is_only_run.then_some(0)),
        }
    }

    fn stored_reason(&self) -> &str {
        if self.reached_max_hold { failure::MAX_HOLD } else { self.reason.as_deref().unwrap_or("") }
    }

    pub(super) fn ended(mut self, now: Duration, outcome: Outcome, code: Option<i32>) -> Self {
        (self.ended, self.ok, self.code, self.deaths) = (Some(millis(now)), outcome.ok(), code, 0);
        self.interrupted = outcome == Outcome::Interruption;
        self.reached_max_hold = outcome == Outcome::Overrun;
        self.reason = self.reason.filter(|_| outcome == Outcome::Failure);
        if self.ok == Some(false) {
            self.failures = self.failures.saturating_add(1);
        } else if outcome == Outcome::Success && self.period_begins.is_none() {
            self.done.retain(|name| *name != self.period);
            self.done.push(self.period.clone());
            let forgotten = self.done.len().saturating_sub(MAX_DONE_VERSIONS);
            self.done.drain(..forgotten);
            // An earlier version must not run after a later one, so earlier versions that crashed
            // or were abandoned are now treated as failed. An operator's retry lapses, however many
            // retries the caller allows.
            let retried = std::mem::take(&mut self.retried);
            for (version, failures) in &mut self.tried {
                *failures = if retried.contains(version) { u32::MAX } else { (*failures).max(1) };
            }
        }
        self
    }

    pub(super) fn is_done(&self, name: &str) -> bool {
        self.done.iter().any(|done| done == name)
    }

    /// The failure count of a version other than the last run's.
    pub(super) fn failures_before(&self, name: &str) -> u32 {
        let tried = self.tried.iter().find(|(version, _)| version == name);
        tried.map_or(0, |(_, failures)| *failures)
    }

    pub(super) const fn is_of(&self, run: &Self) -> bool {
        self.fence == run.fence
    }

    /// Whether this state has the result of the run `ended`, or is a later state that is consistent
    /// with that result.
    pub(super) fn includes_result(&self, ended: &Self) -> bool {
        if self.is_of(ended) {
            return self.ok == ended.ok;
        }
        // A failure may be followed by a retry or a new period, but a version stays done.
        ended.ok != Some(true)
            || self.is_done(&ended.period)
            || (ended.period_begins.is_some() && self.period != ended.period)
    }

    pub(super) fn last(&self) -> LastRun<'_> {
        LastRun {
            period: &self.period,
            period_begins: self.period_begins.map(Duration::from_millis),
            started: Duration::from_millis(self.started),
            ended: self.ended.map(Duration::from_millis),
            ok: self.ok,
            failures: self.failures,
        }
    }

    /// The run as recorded. If it is unfinished, its runner may have died.
    pub(super) fn run(&self) -> Run {
        let state = match (self.ok, self.interrupted) {
            _ if !self.has_run() => RunState::Missed,
            (Some(true), _) => RunState::Succeeded,
            // A crash that was counted as a failure.
            (Some(false), _) if self.ended.is_none() => RunState::Died,
            (Some(false), _) => RunState::Failed,
            (None, true) => RunState::Interrupted,
            (None, false) => RunState::Running,
        };
        let missed = self.period_begins.filter(|_| !self.has_run());
        Run {
            period: missed.map_or_else(|| self.period.clone(), |begins| begins.to_string()),
            period_begins: self.period_begins.map(Duration::from_millis),
            state,
            owner: self.owner.clone(),
            fence: (self.fence > 0).then(|| Fence::new(self.fence)),
            started: Duration::from_millis(self.started),
            ended: self.ended.filter(|_| self.has_run()).map(Duration::from_millis),
            ok: self.ok,
            code: self.code,
            signal: self.signal,
            reached_max_hold: self.reached_max_hold,
            failure_reason: failure::display_reason(self.stored_reason(), self.code, self.signal)
                .filter(|_| state == RunState::Failed),
            failures: self.failures,
            next: self.next.map(Duration::from_millis),
        }
    }

    pub(super) fn record(&self) -> Record {
        // 96 versions of 128 bytes and a 1024-byte owner always fit, unless they contain control
        // characters, which JSON expands sixfold. Then drop optional fields and the oldest
        // versions.
        let mut state = self.clone();
        loop {
            if let Some(record) = records::record(KIND, &state, Record::MAX_KEEP) {
                return record;
            }
            let (done, tried) = (state.done.len().div_ceil(2), state.tried.len().div_ceil(2));
            if state.postponed.take().is_some()
                || state.reason.take().is_some()
                || state.plan.take().is_some()
                || !std::mem::take(&mut state.retried).is_empty()
            {
                continue;
            }
            if done + tried == 0 {
                // The rest is far below the limit, unless other software wrote it.
                state.owner.clear();
                state.period.clear();
            }
            state.done.drain(..done);
            state.tried.drain(..tried);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_mins(1);

    #[test]
    fn the_oldest_versions_are_forgotten() {
        let mut state = JobState::default();
        for n in 0..100 {
            let period = Period::version(&format!("v{n}"));
            state = state.begun(&period, MINUTE, "o", Fence::new(n + 1));
            assert_eq!((state.last().ok, state.run().ended), (None, None));
            state = state.ended(2 * MINUTE, Outcome::Success, Some(0));
        }
        assert!(state.is_done("v99") && state.is_done("v36") && !state.is_done("v35"));
        assert!(state.is_done("v50"));
    }

    #[test]
    fn failures_are_counted_per_period() {
        let (one, two) = (Period::from(MINUTE, None), Period::from(2 * MINUTE, None));
        let fail = |state: JobState, period| {
            state.begun(period, MINUTE, "o", Fence::new(1)).ended(MINUTE, Outcome::Failure, Some(3))
        };
        let twice = fail(fail(JobState::default(), &one), &one);
        assert_eq!((twice.failures, twice.run().code), (2, Some(3)));
        assert_eq!(twice.last().ended, Some(MINUTE), "the retry delay starts here");
        assert_eq!(fail(twice, &two).failures, 1);
    }

    /// Otherwise a job that exhausts memory would crash one host after another.
    #[test]
    fn consecutive_crashes_become_a_failure() {
        let begin = |state: JobState, name: &str| {
            state.without_runner().begun(&Period::version(name), MINUTE, "o", Fence::new(1))
        };
        let mut state =
            JobState::default().begun(&Period::version("v1"), MINUTE, "o", Fence::new(1));
        for _ in 0..3 {
            assert_eq!(state.clone().without_runner().last().ok, None);
            state = begin(state, "v1");
        }
        let dead = state.clone().without_runner();
        assert_eq!(
            (dead.last().ok, dead.failures, dead.run().state),
            (Some(false), 1, RunState::Died)
        );
        assert_eq!(state.run().state, RunState::Running, "the runner may still be alive");
        // A new version does not reset the count, because two versions may crash alternately.
        let other = begin(state, "v2");
        assert_eq!((other.failures, other.clone().without_runner().failures), (0, 1));
        let ended = other.ended(MINUTE, Outcome::Interruption, None);
        assert_eq!(begin(ended, "v2").without_runner().last().ok, None, "the crash count is reset");
    }

    #[test]
    fn a_version_that_did_not_succeed_is_remembered() {
        let begin = |state: JobState, name: &str| {
            state.begun(&Period::version(name), MINUTE, "o", Fence::new(1))
        };
        let failed = begin(JobState::default(), "v1").ended(MINUTE, Outcome::Failure, None);
        let died = begin(failed, "v2");
        let later = begin(died, "v3");
        assert_eq!((later.failures_before("v1"), later.failures_before("v2")), (1, 0));
        let later = later.ended(MINUTE, Outcome::Success, None);
        assert_eq!((later.failures_before("v2"), later.failures_before("v3")), (1, 0));
        let again = begin(later, "v1");
        assert_eq!((again.failures, again.failures_before("v1")), (1, 0));
        let done = begin(again.ended(MINUTE, Outcome::Success, None), "v4");
        assert_eq!((done.failures_before("v1"), done.failures_before("v2")), (0, 1));
        // A time-based period is not a version.
        let hour = Period::from(MINUTE, None);
        let failed =
            done.begun(&hour, MINUTE, "o", Fence::new(1)).ended(MINUTE, Outcome::Failure, None);
        assert_eq!(begin(failed, "v5").failures_before(&hour.name), 0);
    }

    #[test]
    fn the_largest_state_fits_in_a_record() {
        for letter in ["\u{1}", "v"] {
            let mut state = JobState { owner: letter.repeat(1024), ..JobState::default() };
            for n in 100..300_u32 {
                let name = format!("{}{n}", letter.repeat(125));
                let owner = state.owner.clone();
                state = state.begun(&Period::version(&name), MINUTE, &owner, Fence::new(1));
                let outcome = [Outcome::Success, Outcome::Failure][n as usize % 2];
                state = state.ended(MINUTE, outcome, None);
            }
            let record = state.record();
            assert!(record.value().len() <= Record::MAX_BYTES);
            let was_trimmed = !String::from_utf8_lossy(record.value()).contains(&state.done[0]);
            assert_eq!(was_trimmed, letter != "v", "only control characters need trimming");
        }
    }

    /// Other software can write such a record, and serializing it must still terminate.
    #[test]
    fn an_oversized_period_name_is_dropped() {
        let period = "v".repeat(Record::MAX_BYTES);
        let state = JobState { period, ..JobState::default() };
        assert!(state.ended(MINUTE, Outcome::Success, None).record().value().len() < 1000);
    }
}
