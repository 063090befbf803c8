//! The updates to one key's history that this process has not written yet.

use std::sync::Arc;
use std::time::Duration;

use leasehold_core::Moment;
use leasehold_core::advice::Experience;

use super::stored::{
    HoldState, MAX_ENTRIES, StoredHistory, StoredHold, StoredRun, add_run, refresh_after,
};
use crate::session::Entry;

/// How many hold reports a key may have pending. Reports with and without a start time are counted
/// separately.
const MAX_REPORTS: usize = MAX_ENTRIES + 14;

/// The interval between writes to one key's history. An idle key may be written twice in a row, so
/// that a hold's end is not delayed by its start.
pub(super) const WRITE_INTERVAL: Duration = Duration::from_secs(1);
/// Updates are dropped after this many consecutive failures (about ten minutes).
pub(super) const MAX_WRITE_FAILURES: u32 = 25;

pub(super) fn retry_delay(failures: u32) -> Duration {
    (WRITE_INTERVAL * (1 << failures.min(6)) / 2).min(Duration::from_secs(30))
}

/// Keeps local times positive, because a hold may have started before this machine's monotonic
/// clock did.
const LOCAL_TIME_OFFSET: u64 = 1 << 44;

/// Converts a moment to a local time, which is translated to the store's time when written.
pub(super) const fn local(moment: Moment) -> u64 {
    LOCAL_TIME_OFFSET + moment.as_nanos() / 1_000_000
}

#[derive(Debug, Clone)]
pub(super) struct HoldReport {
    pub(super) hold: StoredHold,
    /// The claim, if the report comes from its guard.
    pub(super) entry: Option<Arc<Entry>>,
    pub(super) due: Moment,
    pub(super) is_written: bool,
}

impl HoldReport {
    const fn is_own(&self) -> bool {
        self.entry.is_some()
    }

    fn is_incident(&self) -> bool {
        use HoldState::{Broken, Died, Lost};
        self.hold.began.is_some() && matches!(self.hold.state, Died | Lost | Broken)
    }

    /// Whether a local guard will report the end.
    fn is_guarded(&self) -> bool {
        self.is_own() && self.hold.is_active()
    }

    /// Marks the hold as lost if its guard has lost the lock but has not been dropped.
    fn notice_loss(&mut self, now: Moment) {
        let Some(entry) = self.entry.as_ref().filter(|_| self.hold.is_active()) else { return };
        if !entry.is_valid(now) {
            let until = local(now.min(entry.deadline()));
            (self.hold.state, self.hold.until, self.due) = (HoldState::Lost, until, now);
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct PendingUpdates {
    holds: Vec<HoldReport>,
    /// How many holds did not fit in `holds`.
    pub(super) left_out: u64,
    runs: Vec<StoredRun>,
    runs_due: Option<Moment>,
    pub(super) experience: Option<Box<Experience>>,
}

impl PendingUpdates {
    pub(super) fn add_hold(&mut self, new: HoldReport) {
        if let Some(at) = new.hold.find(new.is_own(), self.holds.iter().map(|it| &it.hold)) {
            let known = &mut self.holds[at];
            let is_own = new.is_own();
            known.hold.merge(new.hold, is_own);
            known.entry = known.entry.take().or(new.entry);
            known.due = known.due.min(new.due);
            known.is_written |= new.is_written;
            return;
        }
        let has_begun = new.hold.began.is_some();
        self.holds.push(new);
        let is_alike = |report: &HoldReport| report.hold.began.is_some() == has_begun;
        if self.holds.iter().filter(|report| is_alike(report)).count() <= MAX_REPORTS {
            return;
        }
        let is_droppable = |report: &HoldReport| {
            let is_needed = report.is_written || report.is_incident();
            is_alike(report) && !is_needed && !report.is_guarded()
        };
        let at = self.holds.iter().position(is_droppable).unwrap_or(self.holds.len() - 1);
        let dropped = self.holds.remove(at);
        // Only the process that saw the start counts a hold. A guard reports it again when it ends.
        self.left_out += u64::from(has_begun && !dropped.is_guarded() && !dropped.is_written);
    }

    pub(super) fn add_run(&mut self, run: StoredRun, due: Moment) {
        add_run(&mut self.runs, run);
        self.runs_due.get_or_insert(due);
    }

    pub(super) fn add_experience(&mut self, seen: &Experience) {
        self.experience.get_or_insert_default().merge(seen);
    }

    /// Records that this hold's guard will not report its end.
    pub(super) fn detach(&mut self, hold: &StoredHold, now: Moment) {
        if let Some(at) = hold.find(true, self.holds.iter().map(|it| &it.hold)) {
            // Due now, so that the key is added to the watch list even if the process exits.
            (self.holds[at].entry, self.holds[at].due) = (None, now);
            self.holds[at].hold.until = local(now);
        }
    }

    pub(super) fn due(&self) -> Option<Moment> {
        let counts = (self.left_out > 0 || self.experience.is_some()).then_some(Moment::ORIGIN);
        self.holds.iter().map(|report| report.due).chain(self.runs_due).chain(counts).min()
    }

    /// Makes everything unwritten due now, and returns whether anything is due.
    pub(super) fn expedite(&mut self, now: Moment) -> bool {
        for report in &mut self.holds {
            report.notice_loss(now);
            if !report.is_written {
                report.due = report.due.min(now);
            }
        }
        self.runs_due = self.runs_due.map(|due| due.min(now));
        self.due().is_some_and(|due| due <= now)
    }

    pub(super) fn has_an_end(&self) -> bool {
        self.holds.iter().any(|report| !report.hold.is_active()) || !self.runs.is_empty()
    }

    pub(super) fn has_a_guard(&self) -> bool {
        self.holds.iter().any(HoldReport::is_guarded)
    }

    /// `None` if no hold is active. Otherwise, whether an active hold outlives this process.
    pub(super) fn active_hold_is_detached(&self) -> Option<bool> {
        self.holds.iter().filter(|report| report.hold.is_active()).map(|it| !it.is_own()).max()
    }

    /// Takes the updates for a write. A hold with a local guard also stays pending until it ends,
    /// so that its entry is refreshed.
    pub(super) fn take(&mut self, now: Moment) -> Self {
        let mut taken = std::mem::take(self);
        for mut report in std::mem::take(&mut taken.holds) {
            report.notice_loss(now);
            if report.due > now && report.hold.is_active() && !report.is_written {
                self.holds.push(report);
                continue;
            }
            if report.is_guarded() {
                report.hold.until = local(now);
                let age = local(now).saturating_sub(report.hold.began.unwrap_or_default());
                let due = now + refresh_after(age);
                self.holds.push(HoldReport { due, is_written: true, ..report.clone() });
            }
            taken.holds.push(report);
        }
        taken
    }

    /// Restores the updates from a write that did not happen.
    pub(super) fn restore(&mut self, older: Self) {
        let newer = std::mem::replace(self, older);
        for mut report in newer.holds {
            // `take` assumed that the write would succeed.
            let known = report.hold.find(true, self.holds.iter().map(|it| &it.hold));
            report.is_written &= known.is_none();
            self.add_hold(report);
        }
        for run in newer.runs {
            self.add_run(run, Moment::ORIGIN);
        }
        self.left_out += newer.left_out;
        if let Some(seen) = newer.experience {
            self.add_experience(&seen);
        }
    }

    pub(super) const fn has_runs(&self) -> bool {
        !self.runs.is_empty()
    }

    /// Whether to write even if the record is being throttled. This applies to updates that are
    /// rare, or without which the record would be misleading.
    pub(super) fn bypasses_throttle(&self, history: &StoredHistory) -> bool {
        let counts = |report: &HoldReport| {
            // Without its refresh, a hold would appear to have expired.
            (report.is_written && report.is_guarded())
                || report.is_incident()
                || history.is_ended_by(&report.hold, report.is_own())
        };
        self.has_runs() || self.holds.iter().any(counts)
    }

    /// `time` converts local times to the store's.
    pub(super) fn apply_to(&self, history: &mut StoredHistory, time: impl Fn(u64) -> u64) {
        for report in &self.holds {
            let (began, until) = (report.hold.began.map(&time), time(report.hold.until));
            let hold = StoredHold {
                began,
                until,
                seen: report.hold.seen.map(&time),
                ..report.hold.clone()
            };
            history.add(hold, report.is_own(), report.is_written);
        }
        history.left_out = history.left_out.saturating_add(self.left_out);
        for run in &self.runs {
            history.add_run(run.clone());
        }
    }
}
