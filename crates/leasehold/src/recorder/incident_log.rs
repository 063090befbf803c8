//! The record that lists the *incidents* of all keys: holds and job runs that ended abnormally, and
//! deadlocks. Times are Unix milliseconds.
//!
//! Incidents are derived from changes to a key's history, which has already merged all processes'
//! reports, so a repeated release is not mistaken for a loss. Several processes may still report
//! the same incident, so each has an ID.

use std::collections::HashMap;
use std::time::Duration;

use leasehold_core::shard::hash;
use leasehold_core::{Key, Party, Record};
use leasehold_store::error::Result;
use leasehold_store::random;
use serde::{Deserialize, Serialize};

use super::store_wide::{self, CONFLICT_BACKOFF, MAX_CONFLICT_ATTEMPTS, ReadResult};
use super::stored::{
    HOLD_RETENTION_MS, HoldState, StoredHistory, StoredHold, StoredRun, id_of, truncated,
};
use crate::records;
use crate::session::Handle;

const NAME: &str = "leasehold:incidents";
const KIND: &str = "incidents/1";

const MAX_TEXT_BYTES: usize = 160;
const MAX_CYCLE_LEN: usize = 8;
const MAX_INCIDENTS: usize = 400;
/// If a release is written this late, its holder may already have been reported dead.
const LATE_RELEASE_MS: u64 = 10_000;

/// The kind of an incident.
// If two reports about a hold differ, the later variant wins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum IncidentKind {
    /// A hold disappeared without a release, because its holder died or could not reach the store.
    Died,
    /// A holder noticed that it had lost its lock.
    Lost,
    /// An operator broke a lock.
    Broken,
    /// A job run failed.
    Failed,
    /// A job run was abandoned, for example after a signal.
    Interrupted,
    /// Holders were waiting for each other in a cycle.
    Deadlock,
}

impl IncidentKind {
    /// Returns `died`, `lost`, `broken`, `failed`, `interrupted` or `deadlock`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Died => "died",
            Self::Lost => "lost",
            Self::Broken => "broken",
            Self::Failed => "failed",
            Self::Interrupted => "interrupted",
            Self::Deadlock => "deadlock",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredIncident {
    id: u64,
    pub(crate) kind: IncidentKind,
    pub(crate) key: String,
    /// The latest time at which it can have happened.
    pub(crate) at: u64,
    /// When the holder was last seen, if its end was not observed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) seen: Option<u64>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) owner: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) code: Option<i32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) signal: Option<i32>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) by: String,
    /// The operator's reason for a break, or why a run failed.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) reason: String,
    /// A deadlock's keys and their holders.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) circle: Vec<(String, String)>,
    /// The count and first time of earlier incidents with the same key and kind that did not fit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) earlier: Option<(u64, u64)>,
}

impl StoredIncident {
    fn new(id: u64, kind: IncidentKind, key: &Key, at: u64, owner: &str) -> Self {
        Self {
            id,
            kind,
            key: key.to_string(),
            at,
            seen: None,
            owner: truncated(owner, MAX_TEXT_BYTES),
            code: None,
            signal: None,
            by: String::new(),
            reason: String::new(),
            circle: Vec::new(),
            earlier: None,
        }
    }

    /// The incident for a dead holder, whose hold has no recorded end but is gone from the store.
    /// The hold had ended by `at`.
    pub(crate) fn death(key: &Key, hold: &StoredHold, at: u64) -> Self {
        let death = Self::new(id_of_hold(hold), IncidentKind::Died, key, at, &hold.owner);
        Self { seen: Some(hold.until), ..death }
    }

    fn from_hold(key: &Key, hold: &StoredHold) -> Option<Self> {
        let kind = match hold.state {
            HoldState::Died => IncidentKind::Died,
            HoldState::Lost => IncidentKind::Lost,
            HoldState::Broken => IncidentKind::Broken,
            HoldState::Held | HoldState::Ended | HoldState::Released => return None,
        };
        let [by, reason] = [&hold.by, &hold.reason].map(|text| truncated(text, MAX_TEXT_BYTES));
        let incident = Self::new(id_of_hold(hold), kind, key, hold.until, &hold.owner);
        Some(Self { seen: hold.seen, by, reason, ..incident })
    }

    fn from_run(key: &Key, run: &StoredRun) -> Option<Self> {
        let kind = match run.ok {
            Some(true) => return None,
            Some(false) => IncidentKind::Failed,
            None => IncidentKind::Interrupted,
        };
        let id = hash(&format!("{key} {} {}", run.fence, run.began)) >> 16;
        let incident = Self::new(id, kind, key, run.ended?, &run.owner);
        Some(Self { code: run.code, signal: run.signal, reason: run.reason.clone(), ..incident })
    }

    /// All waiters in a cycle compute the same ID. The time is set when it is logged.
    pub(super) fn deadlock(key: &Key, owner: &str, circle: &[(&Key, &Party)]) -> Self {
        let claims = circle.iter().filter_map(|(_, holder)| holder.claim.as_ref());
        let id = claims.map(id_of).fold(1, u64::wrapping_add);
        let shown = circle.iter().take(MAX_CYCLE_LEN).map(|(key, holder)| {
            (
                truncated(key.as_str(), MAX_TEXT_BYTES),
                truncated(holder.owner.as_str(), MAX_TEXT_BYTES),
            )
        });
        Self { circle: shown.collect(), ..Self::new(id, IncidentKind::Deadlock, key, 0, owner) }
    }

    fn first(&self) -> u64 {
        self.earlier.map_or(self.at, |(_, first)| first)
    }

    fn count(&self) -> u64 {
        self.earlier.map_or(1, |(count, _)| count.saturating_add(1))
    }

    fn is_like(&self, other: &Self) -> bool {
        self.kind == other.kind && self.key == other.key
    }
}

/// The ID includes the fencing token, because tasks that pass a lock to each other within one
/// process share a claim.
fn id_of_hold(hold: &StoredHold) -> u64 {
    hold.id ^ hold.fence.unwrap_or_default()
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LogChange {
    Add(Box<StoredIncident>),
    /// The hold with this ID turned out to have been released.
    Retract(u64),
    Forget(Key),
    /// A client had to drop incidents.
    Gap,
}

impl From<StoredIncident> for LogChange {
    fn from(incident: StoredIncident) -> Self {
        Self::Add(Box::new(incident))
    }
}

pub(crate) fn changes_for(key: &Key, history: &StoredHistory) -> Vec<LogChange> {
    changes_between(key, &StoredHistory::default(), history, 0)
}

pub(super) fn changes_between(
    key: &Key,
    old: &StoredHistory,
    new: &StoredHistory,
    now: u64,
) -> Vec<LogChange> {
    let of_holds = new.holds.iter().filter_map(|hold| {
        let before = hold.find(true, old.holds.iter()).map(|at| old.holds[at].state);
        let was_doubted = match before {
            Some(HoldState::Held) => now.saturating_sub(hold.until) > LATE_RELEASE_MS,
            state => matches!(state, Some(HoldState::Died | HoldState::Lost)),
        };
        match hold.state {
            state if before == Some(state) => None,
            HoldState::Released => was_doubted.then(|| LogChange::Retract(id_of_hold(hold))),
            _ => StoredIncident::from_hold(key, hold).map(LogChange::from),
        }
    });
    let is_known = |run: &StoredRun| {
        old.runs
            .iter()
            .any(|it| (it.fence, it.began, it.ended) == (run.fence, run.began, run.ended))
    };
    let of_runs = new.runs.iter().filter(|run| !is_known(run));
    let of_runs = of_runs.filter_map(|run| StoredIncident::from_run(key, run));
    of_holds.chain(of_runs.map(LogChange::from)).collect()
}

/// The incidents for dead holders that were dropped when the history `whole` was trimmed to `kept`.
pub(super) fn dropped_deaths(
    key: &Key,
    whole: &StoredHistory,
    kept: &StoredHistory,
    now: u64,
) -> Vec<LogChange> {
    let death = |(at, hold): (usize, &StoredHold)| {
        let is_dropped = hold.is_active() && hold.find(true, kept.holds.iter()).is_none();
        let lapsed = hold.expired_by().filter(|lapsed| is_dropped && *lapsed < now)?;
        let next = whole.successor(at)?.began?;
        Some(StoredIncident::death(key, hold, lapsed.min(next)).into())
    };
    whole.holds.iter().enumerate().filter_map(death).collect()
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct IncidentLog {
    /// Oldest first.
    pub(crate) incidents: Vec<StoredIncident>,
    /// Incidents up to this time may have been dropped.
    #[serde(default)]
    pub(crate) cut: u64,
}

impl IncidentLog {
    pub(crate) fn apply(&mut self, change: &LogChange, now: u64) {
        match change {
            LogChange::Add(new) if new.at == 0 => {
                self.add(StoredIncident { at: now, ..(**new).clone() }, now);
            }
            LogChange::Add(new) => self.add((**new).clone(), now),
            LogChange::Retract(id) => {
                self.incidents.retain(|known| known.id != *id || known.earlier.is_some());
            }
            LogChange::Forget(key) => self.incidents.retain(|known| known.key != key.as_str()),
            LogChange::Gap => self.cut = self.cut.max(now),
        }
    }

    fn add(&mut self, new: StoredIncident, now: u64) {
        if let Some(at) = self.incidents.iter().position(|known| known.id == new.id) {
            let known = &self.incidents[at];
            if known.kind >= new.kind || known.earlier.is_some() {
                return;
            }
            self.incidents.remove(at);
        }
        let has_counted = |known: &StoredIncident| {
            known.earlier.is_some()
                && known.is_like(&new)
                && (known.first()..=known.at).contains(&new.at)
        };
        if now.saturating_sub(new.at) <= HOLD_RETENTION_MS
            && !self.incidents.iter().any(has_counted)
        {
            self.incidents.insert(self.incidents.partition_point(|known| known.at <= new.at), new);
        }
    }

    fn record(&mut self, now: u64) -> Option<Record> {
        self.incidents.retain(|known| now.saturating_sub(known.at) <= HOLD_RETENTION_MS);
        loop {
            let fits = self.incidents.len() <= MAX_INCIDENTS;
            let record =
                fits.then(|| records::record(KIND, self, Duration::from_millis(HOLD_RETENTION_MS)));
            match record.flatten() {
                None if !self.incidents.is_empty() => self.make_room(),
                record => return record,
            }
        }
    }

    /// Collapses repeats into a count first, so that a job that fails every minute cannot hide
    /// other keys.
    fn make_room(&mut self) {
        let mut places: HashMap<_, Vec<usize>> = HashMap::new();
        for (at, known) in self.incidents.iter().enumerate() {
            places.entry((known.kind, &known.key)).or_default().push(at);
        }
        let most = places.into_values().max_by_key(|places| (places.len(), usize::MAX - places[0]));
        if let [oldest, next, ..] = most.unwrap_or_default()[..] {
            let (old, next) = (self.incidents.remove(oldest), &mut self.incidents[next - 1]);
            let count = old.count().saturating_add(next.count() - 1);
            next.earlier = Some((count, old.first().min(next.first())));
        } else {
            self.cut = self.cut.max(self.incidents.remove(0).at);
        }
    }
}

pub(crate) async fn read(handle: &Handle) -> Result<ReadResult<IncidentLog>> {
    store_wide::read(handle, NAME, KIND).await
}

/// Returns `false` if every attempt hit a write conflict.
pub(crate) async fn write(handle: &Handle, changes: &[LogChange]) -> Result<bool> {
    if changes.is_empty() {
        return Ok(true);
    }
    let mut backoff = random::backoff(CONFLICT_BACKOFF);
    for _ in 0..MAX_CONFLICT_ATTEMPTS {
        let ReadResult { body, is_corrupt, version, now } = read(handle).await?;
        let old = body.unwrap_or_default();
        let mut log = old.clone();
        for change in changes.iter().chain(is_corrupt.then_some(&LogChange::Gap)) {
            log.apply(change, now);
        }
        let Some(record) = log.record(now).filter(|_| log != old) else { return Ok(true) };
        if store_wide::write(handle, NAME, version, &record).await? {
            return Ok(true);
        }
        tokio::time::sleep(backoff.next_wait()).await;
    }
    Ok(false)
}
