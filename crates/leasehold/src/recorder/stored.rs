//! The stored form of a key's history: its recent holds and job runs. Times are Unix milliseconds.
//!
//! Several processes may each send a *report* about one hold, such as the holder and an operator
//! who breaks the lock. This file merges those reports.

use std::time::Duration;

use leasehold_core::shard::hash;
use leasehold_core::{ClaimId, Key, Record};
use leasehold_store::error::Result;
use serde::{Deserialize, Serialize};

use super::pace::Pace;
use crate::clock;
use crate::records::{self, millis};
use crate::session::Handle;

pub(crate) const KIND: &str = "history/1";

/// A record keeps this many holds and this many runs.
pub(crate) const MAX_ENTRIES: usize = 50;
const MIN_HOLDS_WITH_RUNS: usize = 10;

const DAY: u64 = 24 * 60 * 60 * 1000;
pub(crate) const HOLD_RETENTION_MS: u64 = 30 * DAY;
/// A history with a single hold expires sooner, because many keys, such as order IDs, are held only
/// once.
pub(super) const SINGLE_HOLD_RETENTION_MS: u64 = 8 * DAY;
/// A job may run only once a year.
pub(super) const RUN_RETENTION_MS: u64 = 400 * DAY;
/// How long a hold's end is kept while waiting for another process to write its start.
const UNMATCHED_END_RETENTION_MS: u64 = 60_000;

/// The range of intervals at which an active hold is rewritten. This determines how precisely a
/// holder's death is dated.
pub(super) const REFRESH_INTERVALS: (Duration, Duration) =
    (Duration::from_mins(1), Duration::from_mins(5));
const MAX_REFRESH_DELAY_MS: u64 = 10_000;

pub(super) fn refresh_after(age: u64) -> Duration {
    Duration::from_millis(age / 4).clamp(REFRESH_INTERVALS.0, REFRESH_INTERVALS.1)
}

/// A longer key is truncated and hashed in a record's name, to leave room for the store's prefix.
pub(crate) const MAX_KEY_BYTES_IN_NAME: usize = 200;

pub(crate) fn name(key: &Key) -> Option<Key> {
    name_under(records::HISTORY_OF, key)
}

pub(crate) fn name_under(prefix: &str, key: &Key) -> Option<Key> {
    let whole = key.as_str();
    let name = if whole.len() <= MAX_KEY_BYTES_IN_NAME {
        format!("{prefix}{whole}")
    } else {
        // Longer than any name without a hash, so it cannot collide with a short key.
        format!("{prefix}{}#{:016x}", prefix_within(whole, MAX_KEY_BYTES_IN_NAME), hash(whole))
    };
    Key::new(&name).ok()
}

/// Returns the history without expired entries, and the store's time.
pub(crate) async fn read(handle: &Handle, key: &Key) -> Result<(StoredHistory, u64)> {
    let Some(name) = name(key) else { return Ok((StoredHistory::default(), 0)) };
    let (history, reading) = records::read::<StoredHistory>(handle, &name, KIND).await?;
    let now = millis(reading.at.unwrap_or_else(clock::wall));
    let mut history = history.unwrap_or_default();
    history.expire(now);
    Ok((history, now))
}

fn prefix_within(text: &str, max_bytes: usize) -> &str {
    let end = (0..=max_bytes).rfind(|end| text.is_char_boundary(*end));
    &text[..end.unwrap_or_default()]
}

/// Appends `…` if anything was removed, without exceeding the limit.
pub(crate) fn truncated(text: &str, max_bytes: usize) -> String {
    if text.len() <= max_bytes {
        text.to_owned()
    } else {
        format!("{}…", prefix_within(text, max_bytes - '…'.len_utf8()))
    }
}

/// Identifies a claim in a history. It is hashed because the real ID is enough to release the hold.
pub(crate) fn id_of(claim: &ClaimId) -> u64 {
    hash(&claim.to_hex()) >> 16
}

/// Whether a hold is still active, or how it ended.
// Ordered by certainty: if two reports about a hold differ, the later variant wins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum HoldState {
    /// The hold is still active.
    #[default]
    Held,
    /// The hold has ended, but how is unknown.
    Ended,
    /// The hold disappeared without a release, because its holder died or could not reach the
    /// store.
    Died,
    /// The holder noticed that it had lost the lock.
    Lost,
    /// The holder released the lock.
    Released,
    /// An operator broke the lock.
    Broken,
}

impl HoldState {
    /// Returns `held`, `ended`, `died`, `lost`, `released` or `broken`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Held => "held",
            Self::Ended => "ended",
            Self::Died => "died",
            Self::Lost => "lost",
            Self::Released => "released",
            Self::Broken => "broken",
        }
    }
}

/// What one process, or the record, knows about a hold.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct StoredHold {
    /// See [`id_of`]. Tasks that hand off a hold share this, but have different fencing tokens.
    pub(crate) id: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) fence: Option<u64>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) owner: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) note: String,
    /// The units and limit, or `None` for a mutex.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) share: Option<(u32, u32)>,
    /// `None` if only the end is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) began: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) waited: Option<u64>,
    /// When the hold ended, or when it was last written if it is active.
    pub(crate) until: u64,
    /// When the hold was last seen active, if its end was noticed later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) seen: Option<u64>,
    /// An active hold's TTL. Records from release 0.1.0 lack this field and `seen`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ttl: Option<u64>,
    pub(crate) state: HoldState,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) by: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) reason: String,
}

impl StoredHold {
    pub(crate) fn is_active(&self) -> bool {
        self.state == HoldState::Held
    }

    /// The time by which an unfinished hold must have expired, unless its entry is refreshed. This
    /// allows for a renewal that comes one TTL after the last write, and is then only recorded by
    /// the next write.
    pub(crate) fn expired_by(&self) -> Option<u64> {
        let age = self.until.saturating_sub(self.began.unwrap_or(self.until));
        let unwritten = millis(refresh_after(age)) + MAX_REFRESH_DELAY_MS;
        Some(self.until.saturating_add(unwritten).saturating_add(self.ttl?.saturating_mul(2)))
    }

    /// Whether the two holds cannot have overlapped.
    pub(crate) fn excludes(&self, other: &Self) -> bool {
        let is_alone = |hold: &Self| hold.share.is_none_or(|(units, limit)| units == limit);
        // A writer may have downgraded to a reader.
        let is_writer = self.share.is_some() && is_alone(self);
        self.id == other.id || is_alone(other) || (is_alone(self) && !is_writer)
    }

    /// Finds this hold in a list. Tasks in one process can share a claim, and only a report from a
    /// guard (`is_own`) knows the task's fencing token. Other reports match the claim's latest
    /// hold.
    pub(super) fn find<'a>(
        &self,
        is_own: bool,
        mut holds: impl DoubleEndedIterator<Item = &'a Self> + ExactSizeIterator,
    ) -> Option<usize> {
        holds.rposition(|hold| {
            hold.id == self.id && (!is_own || hold.fence.is_none() || hold.fence == self.fence)
        })
    }

    /// Merges another report about the same hold. `is_own` means that it comes from the guard.
    pub(super) fn merge(&mut self, new: Self, is_own: bool) {
        // Only the claiming process knows the wait time. An operator only has the hold's age.
        let knows_more = self.began.is_none() || (self.waited.is_none() && new.waited.is_some());
        if new.began.is_some() && knows_more {
            (self.began, self.waited, self.share) = (new.began, new.waited, new.share);
            (self.fence, self.owner) = (new.fence, new.owner);
        }
        if is_own || (new.began.is_some() && knows_more) {
            self.note = new.note;
        }
        // A report without a start or a release comes from a client that found the hold already
        // gone.
        let is_noticed = new.began.is_none() && new.state < HoldState::Released;
        self.until = match (self.is_active(), new.state == HoldState::Held) {
            (true, true) => self.until.max(new.until),
            (true, false) if is_noticed => {
                self.seen = Some(self.until).filter(|_| self.began.is_some());
                self.expired_by().map_or(new.until, |lapsed| lapsed.min(new.until))
            }
            (true, false) => new.until,
            (false, true) => self.until,
            (false, false) => self.until.min(new.until),
        };
        // A guard reports its release before the store has responded, so it may later correct that
        // to a loss.
        let is_corrected =
            is_own && (self.state, new.state) == (HoldState::Released, HoldState::Lost);
        if new.state > self.state || is_corrected {
            (self.state, self.by, self.reason) = (new.state, new.by, new.reason);
            self.seen = if is_noticed { self.seen } else { new.seen };
        }
        self.ttl = new.ttl.or(self.ttl).filter(|_| self.is_active());
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct StoredRun {
    /// Empty for a time-based period.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) version: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) period: Option<u64>,
    pub(crate) owner: String,
    pub(crate) fence: u64,
    pub(crate) began: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ended: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ok: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) code: Option<i32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) signal: Option<i32>,
    pub(crate) tries: u32,
    /// The start and count of the periods missed before this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) missed: Option<(u64, u64)>,
    /// Why the run failed. Records up to release 0.2.2 lack this field and `after`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) reason: String,
    /// The previous run's fencing token, or zero for the first run. Used to detect missing runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) after: Option<u64>,
}

/// Adds a run, or merges its end into an existing entry.
pub(super) fn add_run(runs: &mut Vec<StoredRun>, mut new: StoredRun) {
    if let Some(run) = runs.iter_mut().rfind(|it| (it.fence, it.began) == (new.fence, new.began)) {
        if run.ended.is_none() {
            (run.ended, run.ok, run.code, run.signal) = (new.ended, new.ok, new.code, new.signal);
        }
        run.after = run.after.or(new.after);
        if run.reason.is_empty() && run.ok == new.ok {
            run.reason = new.reason;
        }
        return;
    }
    // Older releases do not count attempts.
    let before = runs.last().filter(|it| it.period == new.period && it.version == new.version);
    if let Some(before) = before.filter(|before| before.began < new.began) {
        new.tries = new.tries.max(before.tries.saturating_add(1));
    }
    runs.insert(runs.partition_point(|run| run.began <= new.began), new);
    runs.drain(..runs.len().saturating_sub(MAX_ENTRIES));
}

/// A key's history. All lists are oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct StoredHistory {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) holds: Vec<StoredHold>,
    /// Releases of holds whose start has not been written yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    ends: Vec<StoredHold>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) runs: Vec<StoredRun>,
    /// How many holds were omitted from `holds`.
    #[serde(default)]
    pub(crate) left_out: u64,
    /// Whether writes to this record were ever throttled. If so, processes may have exited without
    /// adding their holds to `left_out`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) was_hot: bool,
    #[serde(default)]
    paid: Pace,
    /// All omitted holds had ended by this time. Records from release 0.1.0 lack this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cut: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    lacks_runs: bool,
    /// [`StoredHistory::unrecorded_until`] for the runs that were dropped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unrecorded: Option<u64>,
}

impl StoredHistory {
    pub(crate) fn add_run(&mut self, run: StoredRun) {
        if self.runs.len() + 1 >= MAX_ENTRIES {
            self.remember_oldest_gap();
        }
        add_run(&mut self.runs, run);
    }

    /// The time before which runs may never have been recorded, because their clients had history
    /// disabled or could not write it. This ignores runs that were dropped to make room.
    pub(crate) fn unrecorded_until(&self) -> Option<u64> {
        self.gap_among(self.runs.len())
    }

    /// Saves any gap before the two oldest runs. Call this before dropping the oldest run, because
    /// those gaps cannot be detected without it.
    fn remember_oldest_gap(&mut self) {
        self.unrecorded = self.gap_among(2);
    }

    /// Among the oldest `count` runs, the start of the last one whose predecessor may be missing.
    fn gap_among(&self, count: usize) -> Option<u64> {
        let follows_gap = |(at, run): &(usize, &StoredRun)| match run.after {
            _ if *at == 0 && self.may_lack_runs() => false,
            Some(0) => *at > 0,
            Some(fence) => self.runs.iter().all(|before| before.fence != fence),
            // An older release that records a run also records its hold and the previous run.
            None => !self.holds.iter().any(|it| it.fence == Some(run.fence) && it.waited.is_some()),
        };
        let gaps = self.runs.iter().enumerate().take(count).filter(follows_gap);
        gaps.map(|(_, run)| run.began).max().max(self.unrecorded)
    }

    /// Merges a report about a hold. `is_counted` means that the hold was written before, so if it
    /// has been dropped since, it is already counted in `left_out`.
    pub(super) fn add(&mut self, mut new: StoredHold, is_own: bool, is_counted: bool) {
        if let Some(at) = new.find(is_own, self.holds.iter()) {
            return self.holds[at].merge(new, is_own);
        }
        if let Some(at) = new.find(false, self.ends.iter()) {
            new.merge(self.ends.remove(at), false);
        }
        if new.began.is_some() {
            self.left_out = self.left_out.saturating_sub(is_counted.into());
            self.holds.insert(self.holds.partition_point(|hold| hold.began <= new.began), new);
        } else if new.state == HoldState::Released {
            self.ends.push(new);
        }
    }

    /// Adds holds from the journal.
    pub(crate) fn add_brief(&mut self, holds: Vec<StoredHold>, now: u64) {
        for hold in holds {
            self.add(hold, false, false);
        }
        self.expire(now);
    }

    /// Whether the holder would appear dead without this report.
    pub(super) fn is_ended_by(&self, new: &StoredHold, is_own: bool) -> bool {
        let known = new.find(is_own, self.holds.iter());
        !new.is_active() && known.is_some_and(|at| self.holds[at].is_active())
    }

    /// The first later hold that proves that the hold at index `at` has ended.
    pub(crate) fn successor(&self, at: usize) -> Option<&StoredHold> {
        self.holds[at + 1..].iter().find(|later| self.holds[at].excludes(later))
    }

    /// The latest possible end of the hold at index `at`, given that it is gone at `now`.
    pub(crate) fn ended_by(&self, at: usize, now: u64) -> u64 {
        let next = self.successor(at).and_then(|next| next.began);
        next.into_iter().chain(self.holds[at].expired_by()).fold(now, u64::min)
    }

    /// The time since which the record's limits have not dropped any hold.
    pub(crate) fn holds_since(&self, now: u64) -> u64 {
        let first = self.holds.first().and_then(|hold| hold.began).unwrap_or(now);
        let cut = match self.cut {
            Some(cut) => cut.saturating_add(1),
            None if self.was_hot => now,
            None if self.left_out > 0 => first,
            // An earlier record with a single hold may have expired.
            None => first.saturating_sub(SINGLE_HOLD_RETENTION_MS),
        };
        cut.max(now.saturating_sub(HOLD_RETENTION_MS)).min(now)
    }

    pub(crate) const fn may_lack_runs(&self) -> bool {
        self.lacks_runs || self.runs.len() >= MAX_ENTRIES
    }

    /// The time since which no run is missing, or `None` if there are no runs.
    pub(crate) fn runs_since(&self, now: u64) -> Option<u64> {
        let first = self.runs.first()?.began;
        // A reader adds the job's last run, which may displace the first one.
        let second =
            self.runs.get(1).filter(|_| self.runs.len() >= MAX_ENTRIES).map(|run| run.began);
        Some(second.unwrap_or(if self.lacks_runs {
            first
        } else {
            now.saturating_sub(RUN_RETENTION_MS)
        }))
    }

    /// Whether the key was held just once, without incident, as is typical for an order ID.
    pub(super) fn is_unremarkable(&self) -> bool {
        let is_only_a_run = self.holds.is_empty() && !self.runs.is_empty();
        (is_only_a_run || matches!(&self.holds[..], [only] if only.state == HoldState::Released))
            && matches!(&self.runs[..], [] | [StoredRun { ok: Some(true), .. }])
            && self.left_out == 0
    }

    pub(super) fn write_delay(&self, now: u64) -> Duration {
        self.paid.write_delay(now)
    }

    pub(super) fn count_write(&mut self, now: u64) {
        self.paid.count_write(now);
        let pause = millis(self.write_delay(now));
        if pause > 0 {
            // A process that exits during the delay writes nothing.
            (self.was_hot, self.cut) = (true, self.cut.max(Some(now.saturating_add(pause))));
        }
    }

    pub(super) fn expire(&mut self, now: u64) {
        let is_recent = |time: u64, age: u64| now.saturating_sub(time) <= age;
        self.runs.retain(|run| is_recent(run.ended.unwrap_or(run.began), RUN_RETENTION_MS));
        self.ends.retain(|end| is_recent(end.until, UNMATCHED_END_RETENTION_MS));
        self.ends.drain(..self.ends.len().saturating_sub(MAX_ENTRIES));
        while let Some(at) =
            self.holds.iter().position(|hold| !is_recent(hold.until, HOLD_RETENTION_MS))
        {
            self.drop_hold_at(at, now);
        }
        while self.holds.len() > MAX_ENTRIES {
            self.drop_oldest_hold(now);
        }
    }

    /// Prefers a hold that is finished and expects no further report.
    fn drop_oldest_hold(&mut self, now: u64) {
        let is_over = |at: &usize| {
            let has_lapsed = self.holds[*at].expired_by().is_none_or(|lapsed| lapsed < now);
            !self.holds[*at].is_active() || (has_lapsed && self.successor(*at).is_some())
        };
        let at = (0..self.holds.len().div_ceil(2)).find(is_over).unwrap_or_default();
        self.drop_hold_at(at, now);
    }

    fn drop_hold_at(&mut self, at: usize, now: u64) {
        let hold = &self.holds[at];
        self.cut =
            self.cut.max(Some(if hold.is_active() { self.ended_by(at, now) } else { hold.until }));
        self.holds.remove(at);
        self.left_out = self.left_out.saturating_add(1);
    }

    /// Serializes as much as fits. Long strings are truncated first, so that one long note does not
    /// displace any holds.
    pub(super) fn record(&mut self, max_bytes: usize, now: u64) -> Option<Record> {
        let mut max_text_bytes = 1024;
        loop {
            let record = records::record(KIND, self, self.keep());
            let is_small = record.is_some();
            if let Some(record) = record.filter(|record| record.value().len() <= max_bytes) {
                return Some(record);
            }
            // If only the history budget keeps the record from growing, drop its oldest entries
            // rather than shortening strings further.
            let rolls = is_small && self.holds.len().max(self.runs.len()) > 1;
            if max_text_bytes > 64 {
                max_text_bytes /= 2;
            } else if !self.ends.is_empty() {
                self.ends.remove(0);
            } else if !self.runs.is_empty() && self.holds.len() > MIN_HOLDS_WITH_RUNS {
                self.drop_oldest_hold(now);
            } else if max_text_bytes > 16 && !rolls {
                max_text_bytes /= 2;
            } else if self.runs.len() > self.holds.len().max(1) {
                self.remember_oldest_gap();
                self.runs.remove(0);
                self.lacks_runs = true;
            } else if self.holds.len() <= 1 {
                return None;
            } else {
                self.drop_oldest_hold(now);
            }
            self.truncate_strings(max_text_bytes);
        }
    }

    fn truncate_strings(&mut self, max_text_bytes: usize) {
        let of_holds = self
            .holds
            .iter_mut()
            .flat_map(|hold| [&mut hold.owner, &mut hold.note, &mut hold.by, &mut hold.reason]);
        let of_runs = self
            .runs
            .iter_mut()
            .flat_map(|run| [&mut run.owner, &mut run.version, &mut run.reason]);
        for text in of_holds.chain(of_runs).filter(|text| text.len() > max_text_bytes) {
            *text = truncated(text, max_text_bytes);
        }
    }

    fn keep(&self) -> Duration {
        Duration::from_millis(match &self.holds[..] {
            _ if self.runs.len() > 1 => RUN_RETENTION_MS,
            // A single run needs no long retention. The job's own record also has it, and the next
            // runner adds it to the history again.
            _ if !self.runs.is_empty() => HOLD_RETENTION_MS,
            [] => UNMATCHED_END_RETENTION_MS,
            [only] if self.left_out == 0 && !only.is_active() => SINGLE_HOLD_RETENTION_MS,
            _ => HOLD_RETENTION_MS,
        })
    }
}

#[cfg(test)]
#[path = "stored_tests.rs"]
mod tests;
