//! Limits the total size of a store's histories.
//!
//! Listing all records is not an option, and a shared counter would need a contended write for each
//! new key, so a ledger keeps a sample instead. A record is sampled with a probability proportional
//! to its size, and then represents 1/128 of the budget. Sampling uses a hash of the name, so all
//! clients agree and repeated writes change nothing. The standard error is about 9%. Times are Unix
//! milliseconds.

use std::time::Duration;

use leasehold_core::shard::hash;
use leasehold_core::{Key, Moment, Record};
use leasehold_store::error::Result;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::store_wide::{self, ReadResult};
use crate::clock;
use crate::records::{self, millis};
use crate::session::Handle;

pub(crate) const NAME: &str = "leasehold:budget";
const KIND: &str = "budget/1";

const DEFAULT_LIMIT_BYTES: u64 = 32 << 20;
const SAMPLES_PER_BUDGET: u64 = 128;
const RECORD_OVERHEAD_BYTES: usize = 256;

const HOUR: u64 = 60 * 60 * 1000;
/// When the budget runs short, `tight_until` or `full_until` is set this far ahead, so that a full
/// store rarely needs to rewrite the ledger.
const SHORTAGE_MARGIN_MS: u64 = HOUR / 6;
/// How long a client caches the ledger, or the fact that the store is full.
const CACHE_TTL: Duration = Duration::from_secs(5);
const MAX_ATTEMPTS: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Room {
    Free,
    /// Three quarters are used. Keys with a single, normally released hold keep no history.
    Tight,
    /// No records are created, and existing ones only grow enough to record the end of a hold.
    Full,
}

/// A record's ID, the bytes that it represents, and its expiry hour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Sample(u64, u64, u64);

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct Ledger {
    /// When the first history was written. Earlier incidents are unknown.
    #[serde(default)]
    pub(crate) since: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    limit: Option<u64>,
    /// Until this time, normally released holds may have been omitted.
    #[serde(default)]
    pub(crate) tight_until: u64,
    /// Until this time, any hold on a new key may have been omitted.
    #[serde(default)]
    pub(crate) full_until: u64,
    samples: Vec<Sample>,
}

impl Ledger {
    pub(crate) fn limit(&self) -> u64 {
        self.limit.unwrap_or(DEFAULT_LIMIT_BYTES)
    }

    pub(crate) fn used(&self, now: u64) -> u64 {
        let live = self.samples.iter().filter(|sample| sample.2 >= now / HOUR);
        live.fold(0, |sum, sample| sum.saturating_add(sample.1))
    }

    /// The room for the record `name`, ignoring its own sample. Otherwise sampled records would hit
    /// the limit first, and the estimate would stop growing while the other records still grew.
    fn room(&self, name: &Key, now: u64) -> Room {
        let id = id_of(name);
        let own = self.samples.iter().find(|sample| sample.0 == id && sample.2 >= now / HOUR);
        match self.used(now).saturating_sub(own.map_or(0, |sample| sample.1)) {
            used if used >= self.limit() => Room::Full,
            used if used >= self.limit() / 4 * 3 => Room::Tight,
            _ => Room::Free,
        }
    }

    /// Accounts for a record's size and retention, ignoring small changes.
    pub(super) fn charge(&mut self, name: &Key, bytes: usize, keep: Duration, now: u64) {
        let (id, share) = (id_of(name), (self.limit() / SAMPLES_PER_BUDGET).max(1));
        let size = (bytes + name.as_str().len() + RECORD_OVERHEAD_BYTES) as u64;
        let is_sampled = id.saturating_mul(share) < size << 32 && millis(keep) > HOUR;
        let new = Sample(id, size.max(share), now.saturating_add(millis(keep)) / HOUR);
        let is_near =
            |old: &Sample| old.1.abs_diff(new.1) <= new.1 / 8 && old.2.abs_diff(new.2) < 24;
        let old = self.samples.iter().find(|sample| sample.0 == id);
        if old.map_or(!is_sampled, |old| is_sampled && is_near(old)) {
            return;
        }
        self.samples.retain(|sample| sample.0 != id && sample.2 >= now / HOUR);
        self.samples.extend(is_sampled.then_some(new));
    }

    pub(super) const fn note_shortage(&mut self, room: Room, now: u64) {
        let until = match room {
            Room::Free => return,
            Room::Tight => &mut self.tight_until,
            Room::Full => &mut self.full_until,
        };
        if *until < now {
            *until = now.saturating_add(SHORTAGE_MARGIN_MS);
        }
    }
}

/// A 32-bit ID that all clients agree on.
fn id_of(name: &Key) -> u64 {
    hash(name.as_str()) >> 32
}

pub(crate) async fn read(handle: &Handle) -> Result<ReadResult<Ledger>> {
    store_wide::read(handle, NAME, KIND).await
}

/// Sets a shard's budget. Returns `false` if every attempt hit a write conflict.
pub(crate) async fn set_limit(handle: &Handle, bytes: u64) -> Result<bool> {
    Budget::default().write(handle, |ledger| ledger.limit = Some(bytes)).await
}

pub(crate) async fn refund(handle: &Handle, names: &[Key]) -> Result<()> {
    let refund = |ledger: &mut Ledger| {
        for name in names {
            ledger.charge(name, 0, Duration::ZERO, 0);
        }
    };
    Budget::default().write(handle, refund).await.map(drop)
}

/// A client's cached copy of one shard's ledger.
#[derive(Debug, Default)]
pub(super) struct Budget {
    state: Mutex<BudgetState>,
    io_lock: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct BudgetState {
    /// `None` if this user cannot read the ledger.
    found: Option<ReadResult<Ledger>>,
    /// Whether the version in `found` is known to be stale.
    is_outdated: bool,
    fresh_until: Moment,
    store_full_until: Moment,
}

impl Budget {
    pub(super) async fn refresh(&self, handle: &Handle) {
        let is_fresh = || {
            let state = self.state.lock();
            clock::now() < state.fresh_until && !state.is_outdated
        };
        if is_fresh() {
            return;
        }
        let _io_guard = self.io_lock.lock().await;
        if !is_fresh()
            && let Err(error) = self.read(handle).await
        {
            tracing::debug!(%error, "could not read the history size limit");
        }
    }

    async fn read(&self, handle: &Handle) -> Result<ReadResult<Ledger>> {
        let found = read(handle).await;
        let mut state = self.state.lock();
        state.fresh_until = clock::now() + CACHE_TTL;
        if let Ok(found) = &found {
            (state.found, state.is_outdated) = (Some(found.clone()), false);
        }
        found
    }

    /// The room for `name` according to the cache, or `None` if nothing is cached.
    pub(super) fn room(&self, name: &Key, now: u64) -> Option<Room> {
        let state = self.state.lock();
        if clock::now() < state.store_full_until {
            return Some(Room::Full);
        }
        Some(
            state.found.as_ref()?.body.as_ref().map_or(Room::Free, |ledger| ledger.room(name, now)),
        )
    }

    pub(super) fn discard(&self) {
        *self.state.lock() = BudgetState::default();
    }

    /// The shard's budget in bytes, according to the cache.
    pub(super) fn limit(&self) -> u64 {
        let state = self.state.lock();
        let ledger = state.found.as_ref().and_then(|found| found.body.as_ref());
        ledger.map_or(DEFAULT_LIMIT_BYTES, Ledger::limit)
    }

    pub(super) fn note_store_full(&self) {
        self.state.lock().store_full_until = clock::now() + CACHE_TTL;
    }

    /// Updates the ledger for a history write. Most changes leave the cached copy unchanged, and
    /// need no request.
    pub(super) async fn account(&self, handle: &Handle, now: u64, change: impl Fn(&mut Ledger)) {
        let change = |ledger: &mut Ledger| {
            ledger.since.get_or_insert(now);
            change(ledger);
        };
        let is_needed = |found: &ReadResult<Ledger>| changed(found, change).is_some();
        if self.state.lock().found.as_ref().is_some_and(is_needed)
            && let Err(error) = self.write(handle, change).await
        {
            tracing::debug!(%error, "could not update the history size accounting");
        }
    }

    async fn write(&self, handle: &Handle, change: impl Fn(&mut Ledger)) -> Result<bool> {
        let _io_guard = self.io_lock.lock().await;
        for _ in 0..MAX_ATTEMPTS {
            let known = {
                let state = self.state.lock();
                state.found.clone().filter(|_| !state.is_outdated)
            };
            let found = match known {
                Some(found) => found,
                None => self.read(handle).await?,
            };
            let Some(ledger) = changed(&found, &change) else { return Ok(true) };
            let Some(record) = records::record(KIND, &ledger, Record::MAX_KEEP) else { break };
            self.state.lock().is_outdated = true;
            if store_wide::write(handle, NAME, found.version, &record).await? {
                self.state.lock().found = Some(ReadResult { body: Some(ledger), ..found });
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn changed(found: &ReadResult<Ledger>, change: impl Fn(&mut Ledger)) -> Option<Ledger> {
    let old = found.body.clone().unwrap_or_default();
    let mut new = old.clone();
    change(&mut new);
    (new != old).then_some(new)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sample_estimates_small_and_large_records() {
        let (now, keep) = (1_800_000_000_000, Duration::from_hours(24 * 8));
        for bytes in [200, 2_000, 16_000] {
            let (mut ledger, mut total) = (Ledger::default(), 0);
            for number in 0.. {
                let name = Key::new(&format!("leasehold:history:order/{number}")).unwrap();
                ledger.charge(&name, bytes, keep, now);
                ledger.charge(&name, bytes, keep, now + HOUR);
                total += (bytes + name.as_str().len() + RECORD_OVERHEAD_BYTES) as u64;
                if ledger.used(now) >= DEFAULT_LIMIT_BYTES {
                    break;
                }
            }
            assert!(
                total.abs_diff(DEFAULT_LIMIT_BYTES) < DEFAULT_LIMIT_BYTES / 4,
                "{bytes}: {total}"
            );
            assert_eq!(ledger.samples.len() as u64, SAMPLES_PER_BUDGET);
            assert_eq!(ledger.used(now + millis(keep) + 2 * HOUR), 0);
        }
    }
}
