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
}

impl Page {
    fn add(&mut self, new: StoredAction) {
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
    fn drop_one(&mut self, is_candidate: impl Fn(&StoredAction) -> bool) -> Option<StoredAction> {
        let mut kinds: HashMap<&str, (usize, Reverse<usize>)> = HashMap::new();
        for (index, action) in self.actions.iter().enumerate().filter(|(_, it)| is_candidate(it)) {
            kinds.entry(&action.kind).or_insert((0, Reverse(index))).0 += 1;
        }
        let (_, Reverse(oldest)) = kinds.into_values().max()?;
        Some(self.actions.remove(oldest))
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
        if is_repeated && page.actions.contains(&action) {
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

/// Caches one shard's pages, so that each is read at most once.
#[derive(Default)]
pub(crate) struct ActionReader([OnceCell<Vec<OperatorAction>>; PAGES]);

impl ActionReader {
    /// The actions on `key`, oldest first.
    pub(crate) async fn of_key(&self, handle: &Handle, key: &Key) -> Result<Vec<OperatorAction>> {
        let page = page_of(key.as_str());
        let actions = self.0[page].get_or_try_init(|| Box::pin(read_page(handle, page))).await?;
        Ok(actions.iter().filter(|action| action.key == key.as_str()).cloned().collect())
    }
}

/// The actions on all of a shard's keys. Each key's actions are in order.
pub(crate) async fn of_shard(handle: &Handle) -> Result<Vec<OperatorAction>> {
    Ok(try_join_all((0..PAGES).map(|page| read_page(handle, page))).await?.concat())
}

async fn read_page(handle: &Handle, page: usize) -> Result<Vec<OperatorAction>> {
    let found = store_wide::read::<Page>(handle, &name(page), KIND).await;
    let page = default_if_unusable(found.map(|found| found.body))?.unwrap_or_default();
    Ok(page.actions.into_iter().filter_map(StoredAction::into_public).collect())
}
