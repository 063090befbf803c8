//! The log of operator actions: pauses, freezes, retries and `forget`.
//!
//! Its records are shared between keys, so that one read covers the whole store and a forgotten key
//! leaves no record of its own.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::time::Duration;

use futures::future::try_join_all;
use leasehold_core::shard::hash;
use leasehold_core::{Key, Record};
use leasehold_store::error::{ErrorKind, Result};
use leasehold_store::property::Property;
use leasehold_store::random;
use serde::{Deserialize, Serialize};
use tokio::sync::OnceCell;

use super::redact::redacted;
use super::store_wide::{self, CONFLICT_BACKOFF, ReadResult};
use super::stored::{RUN_RETENTION_MS, truncated};
use crate::key_list::default_if_unusable;
use crate::records::{self, millis};
use crate::session::Handle;

const KIND: &str = "actions/1";
/// The log is split across this many records, by key hash, so the number is part of the stored
/// format. Each page fits about 100 actions.
const PAGES: usize = 8;
const MAX_PER_KEY: usize = 20;
/// Applies to an operator's name and reason.
const MAX_TEXT_BYTES: usize = 200;
/// The action has already taken effect, so its caller only waits this long for the log.
const WRITE_TIMEOUT: Duration = Duration::from_secs(2);

/// What an operator did.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum ActionKind {
    /// [Paused](crate::Client::pause_job) a job.
    Pause,
    /// [Resumed](crate::Client::resume_job) a job.
    Resume,
    /// [Froze](crate::Client::freeze) a key.
    Freeze,
    /// [Lifted](crate::Client::unfreeze) a freeze.
    Unfreeze,
    /// Allowed a failed job to [run again](crate::Client::retry_job).
    Retry,
    /// [Deleted](crate::Client::forget) a key's state, including its history and incidents.
    Forget,
}

impl ActionKind {
    /// Returns the CLI subcommand: `pause`, `resume`, `freeze`, `unfreeze`, `retry` or `forget`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Pause => "pause",
            Self::Resume => "resume",
            Self::Freeze => "freeze",
            Self::Unfreeze => "unfreeze",
            Self::Retry => "retry",
            Self::Forget => "forget",
        }
    }

    pub(crate) const fn has_duration(self) -> bool {
        matches!(self, Self::Pause | Self::Freeze)
    }

    /// Whether this action lifts or replaces an `earlier` one.
    const fn ends(self, earlier: Self) -> bool {
        match earlier {
            Self::Pause => matches!(self, Self::Pause | Self::Resume | Self::Forget),
            Self::Freeze => matches!(self, Self::Freeze | Self::Unfreeze),
            _ => false,
        }
    }
}

/// An operator's action on a key. Times are relative to the Unix epoch, by the store's clock if it
/// has one. Truncated strings end with `…`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct OperatorAction {
    /// What the operator did.
    pub kind: ActionKind,
    /// The key.
    pub key: String,
    /// The operator, or the client's name if the call does not take one.
    pub by: String,
    /// The operator's reason, which may be empty.
    pub reason: String,
    /// The version that a retry applies to. `None` for a periodic job and for other kinds.
    pub version: Option<String>,
    /// When it happened.
    pub at: Duration,
    /// When a pause or freeze ended or will end. `None` for an indefinite pause and for other
    /// kinds.
    pub until: Option<Duration>,
    /// How many of a job's periods overlap this pause or freeze and have no run. `None` if that is
    /// unknown, and in the [incident list](crate::Client::incidents).
    pub skipped_periods: Option<u64>,
}

impl OperatorAction {
    /// Whether the action happened, or was in effect, between `first` and `last`.
    pub(crate) fn is_during(&self, first: Duration, last: Duration) -> bool {
        let end = if self.kind == ActionKind::Pause { Duration::MAX } else { self.at };
        self.at <= last && first <= self.until.unwrap_or(end)
    }
}

/// Times are Unix milliseconds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredAction {
    /// An [`ActionKind`]. It is a string so that a later release can add kinds.
    kind: String,
    key: String,
    by: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    reason: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    at: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    until: Option<u64>,
    /// The time of the latest action on this key that was dropped to make room.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    dropped: Option<u64>,
}

impl StoredAction {
    /// An action without a time, which [`append`] then takes from the store's clock.
    pub(crate) fn new(kind: ActionKind, key: &Key, by: &str, reason: &str) -> Self {
        let [by, reason] = [by, &redacted(reason)].map(|text| truncated(text, MAX_TEXT_BYTES));
        Self {
            kind: kind.as_str().to_owned(),
            key: key.to_string(),
            by,
            reason,
            version: None,
            at: 0,
            until: None,
            dropped: None,
        }
    }

    /// Sets the times. If `at` is zero, `until` is relative to the time of the write.
    pub(crate) fn during(self, at: Duration, until: Option<Duration>) -> Self {
        Self { at: millis(at), until: until.map(millis), ..self }
    }

    pub(crate) fn with_version(self, version: Option<String>) -> Self {
        Self { version, ..self }
    }

    fn kind(&self) -> Option<ActionKind> {
        serde_json::from_value(self.kind.as_str().into()).ok()
    }

    pub(crate) fn into_public(self) -> Option<OperatorAction> {
        Some(OperatorAction {
            kind: self.kind()?,
            key: self.key,
            by: self.by,
            reason: self.reason,
            version: self.version,
            at: Duration::from_millis(self.at),
            until: self.until.map(Duration::from_millis),
            skipped_periods: None,
        })
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Page {
    /// Oldest first.
    actions: Vec<StoredAction>,
    /// The time of the latest dropped action whose key had no other action left to record that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    dropped: Option<u64>,
}

impl Page {
    /// The actions on the keys that `is_wanted` selects.
    fn select(&self, is_wanted: impl Fn(&str) -> bool) -> Logged {
        let wanted = self.actions.iter().filter(|action| is_wanted(&action.key));
        let dropped = wanted.clone().map(|action| action.dropped).fold(self.dropped, Option::max);
        Logged {
            actions: wanted.cloned().filter_map(StoredAction::into_public).collect(),
            dropped_until: dropped.map(Duration::from_millis),
        }
    }

    fn add(&mut self, new: StoredAction) {
        self.dropped = self.dropped.filter(|at| new.at.saturating_sub(*at) <= RUN_RETENTION_MS);
        self.actions
            .retain(|old| new.at.saturating_sub(old.until.unwrap_or(old.at)) <= RUN_RETENTION_MS);
        let mut count = 0;
        for old in self.actions.iter_mut().filter(|old| old.key == new.key) {
            if new.kind().zip(old.kind()).is_some_and(|(new, old)| new.ends(old)) {
                old.until = Some(old.until.unwrap_or(u64::MAX).min(new.at.max(old.at)));
            }
            count += 1;
        }
        if count >= MAX_PER_KEY {
            self.drop_one(|old| old.key == new.key);
        }
        self.actions.push(new);
    }

    fn into_record(mut self) -> Option<Record> {
        loop {
            if let Some(record) =
                records::record(KIND, &self, Duration::from_millis(RUN_RETENTION_MS))
            {
                return Some(record);
            }
            self.drop_one(|_| true)?;
        }
    }

    /// Drops the oldest candidate of the most common kind, so that a script that repeats one action
    /// thousands of times cannot hide the others.
    fn drop_one(&mut self, is_candidate: impl Fn(&StoredAction) -> bool) -> Option<()> {
        let mut kinds: HashMap<&str, (usize, Reverse<usize>)> = HashMap::new();
        for (index, action) in self.actions.iter().enumerate().filter(|(_, it)| is_candidate(it)) {
            kinds.entry(&action.kind).or_insert((0, Reverse(index))).0 += 1;
        }
        let (_, Reverse(oldest)) = kinds.into_values().max()?;
        let removed = self.actions.remove(oldest);
        let heir = self.actions.iter_mut().rfind(|action| action.key == removed.key);
        let dropped = heir.map_or(&mut self.dropped, |heir| &mut heir.dropped);
        *dropped = (*dropped).max(removed.dropped).max(Some(removed.at));
        Some(())
    }
}

fn page_of(key: &str) -> usize {
    usize::from(hash(key).to_le_bytes()[0]) % PAGES
}

/// Every release reserves this prefix, and the documented permissions cover it.
fn name(page: usize) -> String {
    format!("leasehold:incidents:actions:{page}")
}

/// Records an action that has taken effect. A failure is only logged.
pub(crate) async fn append(handle: &Handle, action: StoredAction) {
    if !handle.store().guarantees().has(Property::Records) {
        return;
    }
    let (kind, key) = (action.kind.clone(), action.key.clone());
    let error = match tokio::time::timeout(WRITE_TIMEOUT, Box::pin(write(handle, action))).await {
        Ok(Ok(())) => return,
        Ok(Err(error)) => error.to_string(),
        Err(_) => "the write timed out".to_owned(),
    };
    tracing::warn!(?key, %error, "`{kind}` succeeded, but may be missing from the history");
}

async fn write(handle: &Handle, mut action: StoredAction) -> Result<()> {
    let (name, mut backoff) = (name(page_of(&action.key)), random::backoff(CONFLICT_BACKOFF));
    let mut is_repeated = false;
    loop {
        let ReadResult { body, version, now, .. } =
            store_wide::read::<Page>(handle, &name, KIND).await?;
        if action.at == 0 {
            (action.at, action.until) = (now, action.until.map(|left| left.saturating_add(now)));
        }
        let mut page = body.unwrap_or_default();
        // A write that was reported as a conflict may have been applied.
        let is_ours = |it: &StoredAction| StoredAction { dropped: None, ..it.clone() } == action;
        if is_repeated && page.actions.iter().any(is_ours) {
            return Ok(());
        }
        page.add(action.clone());
        let too_large = || handle.error(ErrorKind::Invalid, "record the action", "it is too large");
        let record = page.into_record().ok_or_else(too_large)?;
        if store_wide::write(handle, &name, version, &record).await? {
            return Ok(());
        }
        is_repeated = true;
        tokio::time::sleep(backoff.next_wait()).await;
    }
}

/// Erases the reasons of the actions on `key`, and returns whether any but a `forget` had one.
pub(crate) async fn erase_reasons(handle: &Handle, key: &Key) -> Result<bool> {
    let (name, mut backoff) = (name(page_of(key.as_str())), random::backoff(CONFLICT_BACKOFF));
    let has_reason = |it: &StoredAction| it.key == key.as_str() && !it.reason.is_empty();
    let mut is_erased = false;
    loop {
        let ReadResult { body, version, .. } =
            store_wide::read::<Page>(handle, &name, KIND).await?;
        let Some(mut page) = body.filter(|page| page.actions.iter().any(has_reason)) else {
            return Ok(is_erased);
        };
        for action in page.actions.iter_mut().filter(|action| has_reason(action)) {
            is_erased |= action.kind() != Some(ActionKind::Forget);
            action.reason.clear();
        }
        let record = page.into_record().unwrap_or_else(Record::empty);
        if store_wide::write(handle, &name, version, &record).await? {
            return Ok(is_erased);
        }
        tokio::time::sleep(backoff.next_wait()).await;
    }
}

/// Actions read from the log. Each key's actions are in order, oldest first.
#[derive(Debug, Default)]
pub(crate) struct Logged {
    pub(crate) actions: Vec<OperatorAction>,
    /// Actions up to this time may be missing, because they were dropped to make room.
    pub(crate) dropped_until: Option<Duration>,
}

/// Caches one shard's pages, so that each is read at most once.
#[derive(Default)]
pub(crate) struct ActionReader([OnceCell<Page>; PAGES]);

impl ActionReader {
    pub(crate) async fn of_key(&self, handle: &Handle, key: &Key) -> Result<Logged> {
        let page = page_of(key.as_str());
        let page = self.0[page].get_or_try_init(|| Box::pin(read_page(handle, page))).await?;
        Ok(page.select(|other| other == key.as_str()))
    }
}

/// The actions on all of a shard's keys.
pub(crate) async fn of_shard(handle: &Handle) -> Result<Logged> {
    let mut all = Logged::default();
    for page in try_join_all((0..PAGES).map(|page| read_page(handle, page))).await? {
        let Logged { actions, dropped_until } = page.select(|_| true);
        all.actions.extend(actions);
        all.dropped_until = all.dropped_until.max(dropped_until);
    }
    Ok(all)
}

async fn read_page(handle: &Handle, page: usize) -> Result<Page> {
    let found = store_wide::read::<Page>(handle, &name(page), KIND).await;
    Ok(default_if_unusable(found.map(|found| found.body))?.unwrap_or_default())
}
