//! The journal, which stores the brief holds of many keys together. Times are Unix milliseconds.
//!
//! A record for each key that is locked once, such as an order ID, would cost more than its lock.
//! The journal is split into pages by key hash. Each page has a *head* record with its newest
//! entries, and a ring of *segments* to which a full head is moved, overwriting the oldest one.

use std::time::Duration;

use futures::future::{join_all, try_join_all};
use leasehold_core::Key;
use leasehold_core::shard::hash;
use leasehold_store::error::{ErrorKind, Result};
use leasehold_store::random;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::budget::{Budget, Ledger, Room};
use super::store_wide::{self, CONFLICT_BACKOFF, MAX_CONFLICT_ATTEMPTS, ReadResult};
use super::stored::{HoldState, SINGLE_HOLD_RETENTION_MS, StoredHold};
use super::updates::local;
use crate::clock;
use crate::records::{self, millis};
use crate::session::Handle;

const KIND: &str = "journal/1";

pub(super) const PAGES: usize = 16;
/// The head is rewritten by each append, so it stays much smaller than a segment.
const MAX_HEAD_BYTES: usize = 4_000;
const MAX_SEGMENT_BYTES: usize = 16_000;
/// A reader fetches all of a page's segments.
const MAX_SEGMENTS: u64 = 32;
/// The journal takes at most this fraction of the history budget.
const BUDGET_DIVISOR: u64 = 4;
const RETENTION: Duration = Duration::from_millis(SINGLE_HOLD_RETENTION_MS);

/// A released hold: its key, ID, fencing token, owner, share, start, length and wait.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Entry(String, u64, Option<u64>, String, Option<(u32, u32)>, u64, u64, u64);

impl Entry {
    pub(super) fn new(key: &Key, hold: StoredHold) -> Self {
        let StoredHold { id, fence, owner, share, began, waited, until, .. } = hold;
        let (began, waited) = (began.unwrap_or(until), waited.unwrap_or_default());
        Self(key.to_string(), id, fence, owner, share, began, until.saturating_sub(began), waited)
    }

    pub(super) fn key(&self) -> &str {
        &self.0
    }

    pub(super) fn hold(self) -> StoredHold {
        let until = self.until();
        let Self(_, id, fence, owner, share, began, _, waited) = self;
        let (began, waited, state) = (Some(began), Some(waited), HoldState::Released);
        StoredHold { id, fence, owner, share, began, waited, until, state, ..StoredHold::default() }
    }

    const fn until(&self) -> u64 {
        self.5.saturating_add(self.6)
    }

    /// The serialized size, including a comma.
    fn bytes(&self) -> usize {
        serde_json::to_vec(self).map_or(0, |bytes| bytes.len() + 1)
    }
}

/// A head or a segment. Only a head has more than `entries`.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Stored {
    entries: Vec<Entry>,
    /// When the last hold in each segment ended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    segments: Vec<u64>,
    /// The segment to write next.
    #[serde(default)]
    next: usize,
    /// All overwritten holds had ended by this time.
    #[serde(default)]
    cut: u64,
}

impl Stored {
    /// Moves the entries out of a full head, and returns the segments to write. The ring may grow
    /// to `capacity` segments.
    fn roll(&mut self, capacity: usize) -> Vec<(usize, Self)> {
        let sizes: Vec<_> = self.entries.iter().map(Entry::bytes).collect();
        let mut left: usize = sizes.iter().sum();
        let (mut entries, mut rolled) = (sizes.into_iter().peekable(), Vec::new());
        while left > MAX_HEAD_BYTES {
            let (mut count, mut bytes) = (0, 0);
            while let Some(size) =
                entries.next_if(|it| count == 0 || bytes + it <= MAX_SEGMENT_BYTES)
            {
                (count, bytes) = (count + 1, bytes + size);
            }
            left -= bytes;
            let entries: Vec<_> = self.entries.drain(..count).collect();
            let until = entries.iter().map(Entry::until).max().unwrap_or_default();
            let at = if self.next < capacity.min(self.segments.len() + 1) { self.next } else { 0 };
            match self.segments.get_mut(at) {
                Some(old) => self.cut = self.cut.max(std::mem::replace(old, until)),
                None => self.segments.push(until),
            }
            self.next = at + 1;
            rolled.retain(|(other, _)| *other != at);
            rolled.push((at, Self { entries, ..Self::default() }));
        }
        rolled
    }
}

pub(super) fn page_of(key: &str) -> usize {
    // Shards are chosen by the hash too, so this uses other bits.
    usize::from(hash(key).to_le_bytes()[3]) % PAGES
}

/// The journal's records, each of which is on the shard that its own name selects.
pub(crate) struct Journal<'a>(pub(crate) &'a (dyn Fn(&Key) -> &'a Handle + Sync));

impl Journal<'_> {
    /// The names share the prefix of the incident log, so the same permissions cover them.
    pub(super) fn name(page: usize, segment: Option<usize>) -> Key {
        let segment = segment.map(|at| format!(":{at}")).unwrap_or_default();
        Key::new(&format!("leasehold:incidents:journal:{page}{segment}")).expect("a valid key")
    }

    async fn read<T: DeserializeOwned>(&self, name: &Key) -> Result<ReadResult<T>> {
        store_wide::read(self.0(name), name.as_str(), KIND).await
    }

    /// Rewrites a record unless `change` returns `None`, and returns its value and the record's size.
    async fn update<T>(
        &self,
        name: &Key,
        change: impl Fn(&mut Stored, u64) -> Option<T>,
    ) -> Result<Option<(T, usize)>> {
        let (handle, mut backoff) = (self.0(name), random::backoff(CONFLICT_BACKOFF));
        for _ in 0..MAX_CONFLICT_ATTEMPTS {
            let sent = clock::now();
            let ReadResult { body, version, now, .. } = self.read::<Stored>(name).await?;
            // The store read its clock at some point during the request.
            let now = millis(clock::wall()).clamp(now, now + millis(clock::now().since(sent)));
            let mut stored = body.unwrap_or_default();
            let Some(value) = change(&mut stored, now) else { return Ok(None) };
            let Some(record) = records::record(KIND, &stored, RETENTION) else { break };
            if store_wide::write(handle, name.as_str(), version, &record).await? {
                return Ok(Some((value, record.value().len())));
            }
            tokio::time::sleep(backoff.next_wait()).await;
        }
        Err(handle.error(ErrorKind::Unavailable, "write the journal", "it is too busy"))
    }

    /// Adds entries with local times to a page, and charges `budget`, which is that of its head.
    pub(super) async fn append(&self, page: usize, new: &[Entry], budget: &Budget) -> Result<()> {
        let head = Self::name(page, None);
        budget.refresh(self.0(&head)).await;
        let appending = self.update(&head, |stored, now| {
            let offset = |time: u64| (now + time).saturating_sub(local(clock::now()));
            stored.entries.retain(|entry| is_recent(entry.until(), now));
            stored.entries.extend(new.iter().cloned().map(|mut entry| {
                entry.5 = offset(entry.5);
                entry
            }));
            let share = budget.limit() / BUDGET_DIVISOR / (PAGES * MAX_SEGMENT_BYTES) as u64;
            let mut capacity = usize::try_from(share.min(MAX_SEGMENTS)).unwrap_or_default();
            if budget.room(&head, now).is_some_and(|room| room != Room::Free) {
                capacity = capacity.min(stored.segments.len());
            }
            Some((stored.roll(capacity), now))
        });
        let Some(((segments, now), _)) = appending.await? else { return Ok(()) };
        let writes = segments.iter().map(|(at, segment)| async move {
            let name = Self::name(page, Some(*at));
            let replace = |stored: &mut Stored, _| {
                stored.entries.clone_from(&segment.entries);
                Some(())
            };
            let written = self.update(&name, replace).await;
            (name, written.ok().flatten().map(|((), bytes)| bytes))
        });
        let written = join_all(writes).await;
        let charge = |ledger: &mut Ledger| {
            // The head's average size, because the ledger would otherwise follow each append.
            ledger.charge(&head, MAX_HEAD_BYTES / 2, RETENTION, now);
            for (name, bytes) in &written {
                match bytes {
                    Some(bytes) => ledger.charge(name, *bytes, RETENTION, now),
                    None => ledger.note_shortage(Room::Tight, now),
                }
            }
        };
        budget.account(self.0(&head), now, charge).await;
        Ok(())
    }

    /// Returns the records of the page that has `key`, and the time of its last overwritten hold.
    async fn page(&self, key: &Key) -> Result<(Vec<(Key, Vec<Entry>)>, u64)> {
        let page = page_of(key.as_str());
        let name = Self::name(page, None);
        let ReadResult { body, now, .. } = self.read::<Stored>(&name).await?;
        let head = body.unwrap_or_default();
        let live = head.segments.iter().enumerate().filter(|(_, until)| is_recent(**until, now));
        let reads = live.map(|(at, _)| async move {
            let name = Self::name(page, Some(at));
            let segment = self.read::<Stored>(&name).await?.body.unwrap_or_default();
            Result::<_>::Ok((name, segment.entries))
        });
        let mut records: Vec<_> = try_join_all(reads).await?;
        records.push((name, head.entries));
        for (_, entries) in &mut records {
            entries.retain(|entry| entry.key() == key.as_str() && is_recent(entry.until(), now));
        }
        Ok((records, head.cut))
    }

    /// Returns the holds of `key`, and the time up to which some may have been overwritten.
    pub(crate) async fn holds(&self, key: &Key) -> Result<(Vec<StoredHold>, u64)> {
        let (records, cut) = self.page(key).await?;
        Ok((records.into_iter().flat_map(|(_, entries)| entries).map(Entry::hold).collect(), cut))
    }

    /// Removes the holds of `key`, and returns whether there were any.
    pub(crate) async fn erase(&self, key: &Key) -> Result<bool> {
        let (mut records, _) = self.page(key).await?;
        records.retain(|(_, entries)| !entries.is_empty());
        let remove = |stored: &mut Stored, _| {
            stored.entries.extract_if(.., |entry| entry.key() == key.as_str()).last()
        };
        try_join_all(records.iter().map(|(name, _)| self.update(name, remove))).await?;
        Ok(!records.is_empty())
    }
}

const fn is_recent(until: u64, now: u64) -> bool {
    now.saturating_sub(until) <= SINGLE_HOLD_RETENTION_MS
}
