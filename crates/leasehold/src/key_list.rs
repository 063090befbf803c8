//! The lists of all job and election keys. They are kept in records (small values in the store),
//! because not every store can enumerate its records.
//!
//! A list's first record is filled first, so a short list is a single record. Other keys overflow into
//! pages chosen by key hash, and a directory record lists the existing pages.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use futures::stream::{self, StreamExt};
use leasehold_core::shard::hash;
use leasehold_core::text::quoted;
use leasehold_core::{Key, Provided, Record, Version};
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::random;
use serde::{Deserialize, Serialize};
use tokio::task::JoinHandle;

use crate::clock;
use crate::records::{self, MAX_CONCURRENT_READS, millis};
use crate::session::Handle;

pub(crate) const PAGE_KIND: &str = "list-page/1";
pub(crate) const DIRECTORY_KIND: &str = "list-directory/1";

/// Part of the stored format. Enough for 100,000 keys of 100 bytes.
const PAGE_COUNT: u64 = 1024;
const PAGE_CAPACITY: usize = Record::MAX_BYTES - 128;
pub(crate) const FIRST_RECORD_CAPACITY: usize = 14 * 1024;
/// A larger first record was stored by a release without pages, which dropped the keys that did not
/// fit. The list is reported as incomplete until some of its keys have moved to pages.
const SPILL_THRESHOLD: usize = 15 * 1024;
const MAX_FIRST_RECORD_ATTEMPTS: usize = 4;
/// Checking this many keys on each insertion keeps stale keys to at most a quarter.
const PRUNE_SAMPLE_SIZE: usize = 4;
/// A full page that rejects a key is reported as incomplete for at least this long.
pub(crate) const MIN_INCOMPLETE_TIME: Duration = Duration::from_hours(24 * 8);

/// The entries of a list, with any reasons why it may be incomplete.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Listing<T> {
    /// The entries, sorted by key.
    pub found: Vec<T>,
    /// Why entries may be missing. The list is complete only if this is empty.
    pub gaps: Vec<Gap>,
}

impl<T> Listing<T> {
    /// Returns `true` if no entries are known to be missing.
    #[must_use]
    pub const fn is_complete(&self) -> bool {
        self.gaps.is_empty()
    }

    pub(crate) fn without_gaps(self) -> Vec<T> {
        if let Some(gap) = self.gaps.first() {
            tracing::warn!("the list is incomplete: {gap}");
        }
        self.found
    }
}

impl<T> Default for Listing<T> {
    fn default() -> Self {
        Self { found: Vec::new(), gaps: Vec::new() }
    }
}

/// A reason why a [`Listing`] is incomplete.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Gap {
    /// The missing key, or `None` if unknown keys may be missing.
    pub key: Option<Key>,
    /// The problem and how to fix it.
    pub reason: String,
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)
    }
}

type IsStale = for<'a> fn(&'a Handle, Key) -> BoxFuture<'a, bool>;

#[derive(Debug, Clone, Copy)]
pub(crate) struct KeyList {
    /// The first record's key.
    pub(crate) key: &'static str,
    pub(crate) kind: &'static str,
    /// `None` if keys are only removed by [`KeyList::remove`].
    pub(crate) is_stale: Option<IsStale>,
}

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct AddOptions {
    /// How soon a client will try to add the key again, such as a job's period.
    pub(crate) period: Duration,
    /// Whether another client may be pruning the key. If so, the record is rewritten even if it
    /// contains the key, so that the other client's compare-and-set fails.
    pub(crate) may_have_left: bool,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct ListedKeys {
    keys: BTreeSet<String>,
    /// Until when the page is incomplete, in Unix milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    incomplete_until: Option<u64>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Directory {
    pages: BTreeSet<u64>,
}

/// A snapshot of one record of a list.
struct ListPart {
    name: Key,
    kind: &'static str,
    listed: ListedKeys,
    version: Option<Version>,
    now: Duration,
}

#[derive(PartialEq, Eq)]
enum AddResult {
    Added,
    Conflict,
    Full,
}

pub(crate) fn page_of(key: &str) -> u64 {
    hash(key) % PAGE_COUNT
}

fn size_of_key(key: &str) -> usize {
    serde_json::Value::from(key).to_string().len() + 1
}

impl ListPart {
    async fn read(handle: &Handle, name: Key, kind: &'static str) -> Result<Self> {
        let (listed, reading) = records::read::<ListedKeys>(handle, &name, kind).await?;
        let (listed, now) = (listed.unwrap_or_default(), reading.at.unwrap_or_else(clock::wall));
        Ok(Self { name, kind, listed, version: reading.written.map(|it| it.version), now })
    }

    fn size(&self) -> usize {
        serde_json::to_vec(&self.listed.keys).map_or(0, |bytes| bytes.len())
    }

    fn longest(&self) -> Option<&String> {
        self.listed.keys.iter().max_by_key(|key| key.len())
    }

    /// Returns `false` if the record has changed since it was read.
    async fn write(&self, handle: &Handle) -> Result<bool> {
        let Some(record) = records::record(self.kind, &self.listed, Record::MAX_KEEP) else {
            let detail = "it is too long, so another program must have written it";
            return Err(handle.error(ErrorKind::Corrupt, "change", detail).about(&self.name));
        };
        records::write(handle, &self.name, Provided::Unchanged(self.version), &record).await
    }

    async fn prune(&mut self, handle: &Handle, is_stale: IsStale, count: usize) {
        let keys = &self.listed.keys;
        let from = random::below(keys.len().max(1));
        let some = keys.iter().cycle().skip(from).take(count.min(keys.len()));
        let some: Vec<Key> = some.filter_map(|key| Key::new(key).ok()).collect();
        let asking: Vec<_> = some.iter().map(|key| is_stale(handle, key.clone())).collect();
        for (key, is_stale) in some.iter().zip(join_all(asking).await) {
            if is_stale {
                self.listed.keys.remove(key.as_str());
            }
        }
    }
}

impl KeyList {
    pub(crate) const OFFICES: Self =
        Self { key: records::OFFICES, kind: "offices/1", is_stale: None };

    /// Adds a key in a separate task, so that a slow list does not use up the holder's lease. A
    /// failure does not affect the holder.
    pub(crate) fn enter(
        self,
        handle: &Arc<Handle>,
        key: &Key,
        options: AddOptions,
    ) -> JoinHandle<()> {
        let (tasks, handle, key) = (&handle.listing, Arc::clone(handle), key.clone());
        tasks.spawn(async move {
            let (limit, list) = (handle.settings().timing.ttl(), self.key);
            let adding = async {
                // Retry, because the key may never be added again.
                let mut backoff = random::retries();
                loop {
                    match self.add(&handle, &key, options).await {
                        Err(error) if error.is_transient() => {
                            tokio::time::sleep(backoff.next_wait()).await;
                        }
                        added => return added,
                    }
                }
            };
            match tokio::time::timeout(limit, adding).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) if self.may_be_denied(&error) => {
                    tracing::debug!(%error, ?key, list, "could not add the key to a list");
                }
                Ok(Err(error)) => {
                    tracing::warn!(%error, ?key, list, "the key is missing from a list");
                }
                Err(_) => tracing::debug!(?key, list, ?limit, "timed out adding the key to a list"),
            }
        })
    }

    /// A permission error on the election list is expected, because that list is part of the
    /// history, which a leader need not be allowed to write.
    fn may_be_denied(self, error: &Error) -> bool {
        self.key == records::OFFICES && error.kind() == ErrorKind::Denied
    }

    fn name(self, handle: &Handle, suffix: impl fmt::Display) -> Result<Key> {
        Key::new(&format!("{}{suffix}", self.key))
            .map_err(|error| handle.error(ErrorKind::Invalid, "read a list", error.to_string()))
    }

    async fn first(self, handle: &Handle) -> Result<ListPart> {
        ListPart::read(handle, self.name(handle, "")?, self.kind).await
    }

    async fn page(self, handle: &Handle, number: u64) -> Result<ListPart> {
        ListPart::read(handle, self.name(handle, format!(":{number}"))?, PAGE_KIND).await
    }

    pub(crate) async fn add(self, handle: &Handle, key: &Key, options: AddOptions) -> Result<()> {
        let (mut added, mut is_crowded) = (AddResult::Conflict, false);
        for _ in 0..MAX_FIRST_RECORD_ATTEMPTS {
            let mut first = self.first(handle).await?;
            is_crowded = first.size() > SPILL_THRESHOLD;
            added = self.add_to(handle, &mut first, key, options).await?;
            if added != AddResult::Conflict {
                break;
            }
        }
        if added != AddResult::Added && !self.add_to_page(handle, key, options).await? {
            tracing::warn!(?key, list = self.key, "a list is full, so this key will not be listed");
        }
        if is_crowded { self.make_room(handle).await } else { Ok(()) }
    }

    async fn add_to(
        self,
        handle: &Handle,
        part: &mut ListPart,
        key: &Key,
        options: AddOptions,
    ) -> Result<AddResult> {
        if !part.listed.keys.contains(key.as_str()) {
            let room = if part.kind == PAGE_KIND { PAGE_CAPACITY } else { FIRST_RECORD_CAPACITY };
            let fits = |part: &ListPart| part.size() + size_of_key(key.as_str()) <= room;
            let count = match (fits(part), part.kind) {
                (true, _) => PRUNE_SAMPLE_SIZE,
                (false, PAGE_KIND) => MAX_CONCURRENT_READS,
                // Do not prune a full first record, because every run of every job that is listed
                // in a page gets here.
                (false, _) => return Ok(AddResult::Full),
            };
            if let Some(is_stale) = self.is_stale {
                part.prune(handle, is_stale, count).await;
            }
            if !fits(part) {
                return Ok(AddResult::Full);
            }
            part.listed.keys.insert(key.to_string());
        } else if !options.may_have_left {
            return Ok(AddResult::Added);
        }
        Ok(if part.write(handle).await? { AddResult::Added } else { AddResult::Conflict })
    }

    /// Adds the key to its page. If the page is full, marks it as incomplete and returns `false`.
    async fn add_to_page(self, handle: &Handle, key: &Key, options: AddOptions) -> Result<bool> {
        let (number, directory) = (page_of(key.as_str()), self.name(handle, ":pages")?);
        let with_page = |found: Option<Directory>| {
            let mut found = found.unwrap_or_default();
            found.pages.insert(number).then_some(())?;
            records::record(DIRECTORY_KIND, &found, Record::MAX_KEEP)
        };
        let mut backoff = random::retries();
        while !records::change(handle, &directory, DIRECTORY_KIND, with_page).await? {
            tokio::time::sleep(backoff.next_wait()).await;
        }
        loop {
            let mut page = self.page(handle, number).await?;
            match self.add_to(handle, &mut page, key, options).await? {
                AddResult::Added => return Ok(true),
                AddResult::Conflict => {}
                AddResult::Full => {
                    // Mark the page for two periods or more. By then, the key will have been listed
                    // or rejected again.
                    let lasts = options.period.saturating_mul(2).max(MIN_INCOMPLETE_TIME);
                    let until = Some(millis(page.now.saturating_add(lasts)));
                    page.listed.incomplete_until = page.listed.incomplete_until.max(until);
                    if page.write(handle).await? {
                        return Ok(false);
                    }
                }
            }
            tokio::time::sleep(backoff.next_wait()).await;
        }
    }

    /// Moves the first record's longest key to its page. Readers read pages last, so they cannot
    /// miss a moving key.
    async fn make_room(self, handle: &Handle) -> Result<()> {
        let mut first = self.first(handle).await?;
        let Some(key) = first.longest().and_then(|key| Key::new(key).ok()) else { return Ok(()) };
        if self.add_to_page(handle, &key, AddOptions::default()).await? {
            first.listed.keys.remove(key.as_str());
            first.write(handle).await?;
        }
        Ok(())
    }

    pub(crate) async fn remove(self, handle: &Handle, key: &Key) -> Result<()> {
        self.remove_from_first(handle, key).await?;
        loop {
            let mut page = self.page(handle, page_of(key.as_str())).await?;
            if !page.listed.keys.remove(key.as_str()) || page.write(handle).await? {
                return Ok(());
            }
        }
    }

    pub(crate) async fn remove_from_first(self, handle: &Handle, key: &Key) -> Result<()> {
        loop {
            let mut first = self.first(handle).await?;
            if !first.listed.keys.remove(key.as_str()) || first.write(handle).await? {
                return Ok(());
            }
        }
    }

    pub(crate) async fn first_keys(self, handle: &Handle) -> Result<BTreeSet<String>> {
        Ok(self.first(handle).await?.listed.keys)
    }

    pub(crate) async fn keys(self, handle: &Handle) -> Result<(BTreeSet<String>, Vec<Gap>)> {
        let (first, mut reasons) = (self.first(handle).await?, Vec::new());
        let longest = first.longest().map_or(0, |key| size_of_key(key));
        let room = Record::MAX_BYTES - r#"{"leasehold":"","keys":}"#.len() - self.kind.len();
        if first.size() > SPILL_THRESHOLD.max(room.saturating_sub(longest)) {
            reasons.push(format!(
                "an earlier release filled {}, so keys may be missing until they are next \
                 used",
                quoted(self.key)
            ));
        }
        let (mut keys, directory) = (first.listed.keys, self.name(handle, ":pages")?);
        let (directory, _) = records::read::<Directory>(handle, &directory, DIRECTORY_KIND).await?;
        let numbers = stream::iter(directory.unwrap_or_default().pages);
        let mut pages =
            numbers.map(|number| self.page(handle, number)).buffered(MAX_CONCURRENT_READS);
        let mut is_full = false;
        while let Some(page) = pages.next().await {
            match page {
                Ok(page) => {
                    is_full |= page.listed.incomplete_until > Some(millis(page.now));
                    keys.extend(page.listed.keys);
                }
                Err(error) if records::is_unreadable(&error) => reasons.push(error.to_string()),
                Err(error) => return Err(error),
            }
        }
        if is_full {
            reasons.push(format!(
                "the list {} was full, and has rejected keys. Forget old keys, or use shorter keys",
                quoted(self.key)
            ));
        }
        Ok((keys, reasons.into_iter().map(|reason| Gap { key: None, reason }).collect()))
    }
}

/// Ignores errors for an optional record that the user cannot access or uses for something else.
pub(crate) fn default_if_unusable<T: Default>(result: Result<T>) -> Result<T> {
    result.or_else(|error| match error.kind() {
        ErrorKind::Invalid | ErrorKind::Corrupt | ErrorKind::Denied => Ok(T::default()),
        _ => Err(error),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pages_fit_a_hundred_thousand_keys() {
        let mut sizes = std::collections::BTreeMap::<u64, usize>::new();
        for key in (0..100_000).map(|number| format!("{number:0100}")) {
            *sizes.entry(hash(&key) % PAGE_COUNT).or_default() += size_of_key(&key);
        }
        assert!(sizes.values().all(|size| *size < PAGE_CAPACITY));
        let directory = Directory { pages: (0..PAGE_COUNT).collect() };
        assert!(records::record(DIRECTORY_KIND, &directory, Record::MAX_KEEP).is_some());
    }
}
