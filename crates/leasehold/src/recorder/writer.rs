//! Writes the recorder's pending updates to each key's history record. Each key with updates has a
//! task, which normally writes at most once a second.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use leasehold_core::advice::Experience;
use leasehold_core::{Key, Moment, Provided, Record, Version};
use leasehold_store::error::{Effect, ErrorKind, Result};
use leasehold_store::random;
use leasehold_store::store::Store;
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};

use super::budget::{Budget, Ledger, Room};
use super::incident_log;
use super::reporter::Reporter;
use super::statistics;
use super::store_wide::{CONFLICT_BACKOFF, MAX_CONFLICT_ATTEMPTS};
use super::stored::{self, StoredHistory, StoredHold};
use super::updates::{MAX_WRITE_FAILURES, PendingUpdates, WRITE_INTERVAL, local, retry_delay};
use crate::clock;
use crate::records::{self, millis};
use crate::session::Handle;

/// Updates for additional keys are dropped.
pub(super) const MAX_PENDING_KEYS: usize = 20_000;
/// Limits how many histories a client creates if it cannot read the store's history budget.
const MAX_NEW_KEYS_PER_DAY: u32 = 20_000;
const DAY: Duration = Duration::from_hours(24);
/// History writes are limited so that they do not crowd out lock requests.
const MAX_CONCURRENT_WRITES: usize = 16;
/// When the budget is full, a record may still grow by this many bytes to record the end of a hold.
/// The Redis script `write.lua` allows the same amount.
const HOLD_END_BYTES: usize = 64;

#[derive(Debug, Default)]
pub(super) struct Backlog {
    pub(super) updates: PendingUpdates,
    /// When this client's write throttle for the key has fully recovered.
    pub(super) paid: Moment,
    pub(super) writes: u64,
    pub(super) is_writing: bool,
    write_began: Moment,
    /// Writes are not delayed until `writes` reaches this, because the process is exiting.
    pub(super) urgent_writes: u64,
    /// Whether to prefetch the record, so that the first write takes one request.
    pub(super) reads_ahead: bool,
    pub(super) wake: Arc<Notify>,
    wakes_at: Moment,
    failures: u32,
}

impl Backlog {
    pub(super) const fn is_urgent(&self) -> bool {
        self.writes < self.urgent_writes
    }

    pub(super) fn is_stalled(&self, timeout: Duration) -> bool {
        self.is_writing && self.write_began + timeout <= clock::now()
    }

    /// Skips the delay before the next write, and returns the value of `writes` to wait for.
    /// Returns `None` if the last write failed or has taken longer than `timeout`.
    pub(super) fn write_now(&mut self, timeout: Duration) -> Option<u64> {
        let now = clock::now();
        if self.failures > 0 || self.is_stalled(timeout) {
            return None;
        }
        let writes = u64::from(self.is_writing) + u64::from(self.updates.expedite(now));
        self.paid = self.paid.min(now);
        self.wake.notify_one();
        Some(self.writes + writes)
    }

    /// When the next write may start, or `None` if nothing is pending.
    fn next_write(&self) -> Option<Moment> {
        let due = self.updates.due()?;
        Some(if self.is_urgent() { due } else { due.max(self.paid - WRITE_INTERVAL) })
    }
}

#[derive(Debug, Default)]
pub(super) struct WriterState {
    pub(super) keys: BTreeMap<Key, Backlog>,
    /// Whether all clients are gone, so that tasks stop waiting for updates.
    pub(super) has_ended: bool,
    pub(super) read_ahead: usize,
    pub(super) last_run: Moment,
    /// The count of new records, and when it resets.
    created: (u32, Moment),
}

#[derive(Debug)]
pub(super) struct Writer {
    pub(super) store: Arc<dyn Store>,
    pub(super) shards: Vec<ShardWriter>,
    pub(super) state: Mutex<WriterState>,
    /// Notified when a write or task finishes.
    pub(super) progress: Arc<Notify>,
    permits: Semaphore,
}

#[derive(Debug)]
pub(super) struct ShardWriter {
    pub(super) handle: Arc<Handle>,
    pub(super) budget: Budget,
    pub(super) reporter: Arc<Reporter>,
}

/// A record as read, with a pair of matching store and local times.
struct Snapshot {
    history: StoredHistory,
    version: Option<Version>,
    /// The record's size, or zero if there is none.
    bytes: usize,
    clock: (u64, Moment),
}

impl Snapshot {
    const fn time(&self, local_time: u64) -> u64 {
        self.clock.0.saturating_add(local_time).saturating_sub(local(self.clock.1))
    }
}

enum WriterStep {
    Write(PendingUpdates),
    Sleep(Moment),
    End,
}

/// Removes the key's backlog if the runtime drops the task.
struct KeyTask {
    writer: Arc<Writer>,
    key: Key,
    wake: Arc<Notify>,
}

impl Drop for KeyTask {
    fn drop(&mut self) {
        let mut state = self.writer.state.lock();
        if state.keys.get(&self.key).is_some_and(|it| Arc::ptr_eq(&it.wake, &self.wake)) {
            state.keys.remove(&self.key);
        }
        drop(state);
        self.writer.progress.notify_waiters();
    }
}

impl Writer {
    pub(super) fn new(store: Arc<dyn Store>, handles: &[Arc<Handle>]) -> Self {
        let (state, progress) = (Mutex::default(), Arc::new(Notify::new()));
        let shard = |handle: &Arc<Handle>| ShardWriter {
            handle: Arc::clone(handle),
            budget: Budget::default(),
            reporter: Reporter::new(Arc::clone(handle), Arc::clone(&progress)),
        };
        let shards = handles.iter().map(shard).collect();
        Self { store, shards, state, progress, permits: Semaphore::new(MAX_CONCURRENT_WRITES) }
    }

    pub(super) fn shard_of(&self, key: &Key) -> &ShardWriter {
        self.shards.get(self.store.shard_of(key)).unwrap_or(&self.shards[0])
    }

    /// Discards all pending updates and cached records, because the store was emptied.
    pub(super) fn discard_all(&self) {
        for backlog in self.state.lock().keys.values_mut() {
            backlog.updates = PendingUpdates::default();
            (backlog.paid, backlog.failures) = (Moment::ORIGIN, 0);
            backlog.wake.notify_one();
        }
        for shard in &self.shards {
            shard.budget.discard();
            shard.reporter.discard();
        }
    }

    /// Applies `change` to the key's backlog and starts its task if necessary, without I/O.
    /// `is_end` doubles `MAX_PENDING_KEYS`, because a hold whose end is dropped looks like a dead
    /// holder.
    pub(super) fn update_backlog(
        self: &Arc<Self>,
        key: &Key,
        is_end: bool,
        change: impl FnOnce(&mut Backlog),
    ) {
        let mut state = self.state.lock();
        if let Some(backlog) = state.keys.get_mut(key) {
            change(backlog);
            if backlog.next_write().is_some_and(|next| next < backlog.wakes_at) {
                backlog.wake.notify_one();
            }
            return;
        }
        let has_room = state.keys.len() < MAX_PENDING_KEYS * (1 + usize::from(is_end));
        let runtime = tokio::runtime::Handle::try_current().ok();
        let Some(runtime) = runtime.filter(|_| has_room) else { return };
        let mut backlog = Backlog::default();
        change(&mut backlog);
        let wake = Arc::clone(&backlog.wake);
        state.keys.insert(key.clone(), backlog);
        // Unlock first, because a runtime that has shut down drops the task immediately.
        drop(state);
        runtime.spawn(KeyTask { writer: Arc::clone(self), key: key.clone(), wake }.run());
    }

    async fn read(&self, key: &Key, name: &Key) -> Result<Snapshot> {
        let (ShardWriter { handle, budget, .. }, requested_at) = (self.shard_of(key), clock::now());
        let (read, ()) =
            futures::join!(records::read(handle, name, stored::KIND), budget.refresh(handle));
        let (history, reading) = read?;
        let (now, wall) = (clock::now(), clock::wall());
        // The store read its clock at some point during the request.
        let time = reading
            .at
            .map_or(wall, |at| wall.clamp(at, at.saturating_add(now.since(requested_at))));
        let bytes = reading.written.as_ref().map_or(0, |written| written.value.len());
        let version = reading.written.map(|written| written.version);
        let (history, clock) = (history.unwrap_or_default(), (millis(time), now));
        Ok(Snapshot { history, version, bytes, clock })
    }

    /// Merges `updates` into the record. Returns a delay if other clients are writing too often.
    async fn write(
        &self,
        key: &Key,
        name: &Key,
        updates: &PendingUpdates,
        mut known: Option<Snapshot>,
    ) -> Result<Option<Duration>> {
        let mut backoff = random::backoff(CONFLICT_BACKOFF);
        for race in 0..MAX_CONFLICT_ATTEMPTS {
            // The first conflict may just be a stale prefetch.
            if race > 1 {
                tokio::time::sleep(backoff.next_wait()).await;
            }
            let read = match known.take() {
                Some(read) => read,
                None => self.read(key, name).await.inspect_err(|error| {
                    if !error.is_transient() {
                        self.report_without_a_history(key, updates);
                    }
                })?,
            };
            let now = read.time(local(clock::now()));
            let pause = read.history.write_delay(now);
            if !pause.is_zero() && !updates.bypasses_throttle(&read.history) {
                return Ok(Some(pause));
            }
            if self.replace(key, name, updates, &read, now).await? {
                return Ok(None);
            }
        }
        Ok(Some(WRITE_INTERVAL))
    }

    /// Makes one compare-and-set attempt. Returns `false` if it must be retried.
    async fn replace(
        &self,
        key: &Key,
        name: &Key,
        updates: &PendingUpdates,
        read: &Snapshot,
        now: u64,
    ) -> Result<bool> {
        let ShardWriter { handle, budget, reporter } = self.shard_of(key);
        let mut whole = read.history.clone();
        updates.apply_to(&mut whole, |time| read.time(time));
        let is_new = whole != read.history;
        let mut kept = whole.clone();
        kept.expire(now);
        kept.count_write(now);
        let room = budget.room(name, now).unwrap_or_else(|| {
            let has_room = !is_new || read.bytes > 0 || updates.has_runs() || self.may_create();
            if has_room { Room::Free } else { Room::Full }
        });
        let (record, shortage) = match room {
            _ if !is_new => (None, Room::Free),
            Room::Tight | Room::Full if kept.is_unremarkable() => {
                ((read.bytes > 0).then(Record::empty), Room::Tight)
            }
            Room::Full if read.bytes == 0 => (None, Room::Full),
            Room::Full => {
                let record = kept.record(read.bytes + HOLD_END_BYTES, now);
                let shortage = if record.is_some() { Room::Free } else { Room::Full };
                (record, shortage)
            }
            Room::Free | Room::Tight => (kept.record(Record::MAX_BYTES, now), Room::Free),
        };
        let writing = async {
            let Some(record) = &record else { return Ok(true) };
            records::write(handle, name, Provided::Unchanged(read.version), record).await
        };
        let accounting = budget.account(handle, now, |ledger| {
            ledger.note_shortage(shortage, now);
            if let Some(record) = &record {
                ledger.charge(name, record.value().len(), record.keep(), now);
            }
        });
        let (written, ()) = futures::join!(writing, accounting);
        match &written {
            Ok(false) => return Ok(false),
            Err(error) if error.kind() == ErrorKind::Full && room != Room::Full => {
                budget.note_store_full();
                return Ok(false);
            }
            // Report incidents even on error, because after a lost response the retry may see no
            // change.
            Ok(true) | Err(_) => {}
        }
        let mut changes = incident_log::changes_between(key, &read.history, &whole, now);
        changes.extend(incident_log::dropped_deaths(key, &whole, &kept, now));
        reporter.report(changes);
        if !kept.holds.iter().any(StoredHold::is_active) {
            reporter.unwatch(key);
        } else if let Some(is_detached) =
            updates.active_hold_is_detached().filter(|_| shortage == Room::Free)
        {
            reporter.watch(key, is_detached);
        }
        written
    }

    /// Reports incidents for a key whose history is corrupt or inaccessible.
    fn report_without_a_history(&self, key: &Key, updates: &PendingUpdates) {
        let (now, wall) = (local(clock::now()), millis(clock::wall()));
        let mut history = StoredHistory::default();
        updates.apply_to(&mut history, |time| wall.saturating_add(time).saturating_sub(now));
        self.shard_of(key).reporter.report(incident_log::changes_for(key, &history));
    }

    /// Statistics share the history budget.
    async fn update_statistics(&self, key: &Key, seen: &Experience) {
        let (ShardWriter { handle, budget, .. }, now) = (self.shard_of(key), millis(clock::wall()));
        let Some(name) = statistics::name(key) else { return };
        let may_create = budget.room(&name, now).is_none_or(|room| room == Room::Free);
        let charge = |ledger: &mut Ledger| {
            if may_create {
                ledger.charge(&name, statistics::TYPICAL_RECORD_BYTES, statistics::RETENTION, now);
            }
        };
        let adding = statistics::add(|key| &*self.shard_of(key).handle, key, seen, may_create);
        if let (Err(error), ()) = futures::join!(adding, budget.account(handle, now, charge)) {
            tracing::debug!(%error, "could not record renewal delays");
        }
    }

    fn may_create(&self) -> bool {
        let (mut state, now) = (self.state.lock(), clock::now());
        if state.created.1 <= now {
            state.created = (0, now + DAY);
        }
        state.created.0 = state.created.0.saturating_add(1);
        let created = state.created.0;
        drop(state);
        if created == MAX_NEW_KEYS_PER_DAY + 1 {
            tracing::warn!(
                "{MAX_NEW_KEYS_PER_DAY} new keys in one day, so no history is recorded for \
                 additional new keys"
            );
        }
        created <= MAX_NEW_KEYS_PER_DAY
    }
}

impl KeyTask {
    async fn run(self) {
        let Some(name) = stored::name(&self.key) else { return };
        let mut known = None;
        let reads_ahead = self.with_backlog(|backlog| backlog.reads_ahead) == Some(true);
        if reads_ahead {
            known = self.writer.read(&self.key, &name).await.ok();
        }
        // Keep the prefetched record for a while, because the lock may not have been granted yet.
        let stays = clock::now() + if reads_ahead { WRITE_INTERVAL } else { Duration::ZERO };
        loop {
            match self.next_step(stays) {
                WriterStep::End => return,
                WriterStep::Sleep(until) => {
                    let _ =
                        tokio::time::timeout(until.since(clock::now()), self.wake.notified()).await;
                }
                WriterStep::Write(updates) => {
                    // Boxed, because most tasks are sleeping.
                    Box::pin(self.write(&name, updates, known.take())).await;
                    let has_guard = self.with_backlog(|backlog| backlog.updates.has_a_guard());
                    if reads_ahead && has_guard == Some(true) {
                        known = self.writer.read(&self.key, &name).await.ok();
                    }
                }
            }
        }
    }

    fn with_backlog<T>(&self, change: impl FnOnce(&mut Backlog) -> T) -> Option<T> {
        self.writer.state.lock().keys.get_mut(&self.key).map(change)
    }

    fn next_step(&self, stays: Moment) -> WriterStep {
        let (mut state, now) = (self.writer.state.lock(), clock::now());
        let has_ended = state.has_ended;
        let Some(backlog) = state.keys.get_mut(&self.key) else { return WriterStep::End };
        // An idle task stays until its write throttle has recovered.
        let idle_until = Some(backlog.paid.max(stays)).filter(|until| now < *until);
        match backlog.next_write() {
            Some(next) if next <= now => {
                (backlog.is_writing, backlog.wakes_at) = (true, Moment::ORIGIN);
                (backlog.paid, backlog.write_began) = (backlog.paid.max(now) + WRITE_INTERVAL, now);
                WriterStep::Write(backlog.updates.take(now))
            }
            next => {
                backlog.urgent_writes = 0;
                let Some(until) = next.or(idle_until).filter(|_| !has_ended) else {
                    state.keys.remove(&self.key);
                    return WriterStep::End;
                };
                backlog.wakes_at = until;
                WriterStep::Sleep(until)
            }
        }
    }

    /// Writes `updates`. If the write is throttled or fails, they go back in the backlog, provided
    /// that a later write could succeed.
    async fn write(&self, name: &Key, mut updates: PendingUpdates, known: Option<Snapshot>) {
        let (writer, key, experience) = (&*self.writer, &self.key, updates.experience.take());
        let permit = writer.permits.acquire().await;
        let counting = async {
            if let Some(seen) = experience {
                writer.update_statistics(key, &seen).await;
            }
        };
        let (written, ()) = futures::join!(writer.write(key, name, &updates, known), counting);
        drop(permit);
        if let Err(error) = &written {
            tracing::debug!(%error, "could not write the history");
        }
        self.with_backlog(|backlog| {
            let now = clock::now();
            backlog.failures = if written.is_err() { backlog.failures + 1 } else { 0 };
            let max_failures = if backlog.is_urgent() { 2 } else { MAX_WRITE_FAILURES };
            let pause = match written {
                Ok(pause) => pause.filter(|_| !backlog.is_urgent()),
                Err(error) if error.is_transient() && backlog.failures < max_failures => {
                    if error.effect() == Effect::Unknown {
                        // Writing a hold twice is harmless, but this count would be added twice.
                        updates.left_out = 0;
                    }
                    Some(retry_delay(backlog.failures))
                }
                Err(_) => None,
            };
            if let Some(pause) = pause {
                backlog.paid = now + pause + WRITE_INTERVAL;
                backlog.urgent_writes += u64::from(backlog.is_urgent());
                backlog.updates.restore(updates);
            }
            (backlog.is_writing, backlog.writes) = (false, backlog.writes + 1);
        });
        writer.progress.notify_waiters();
    }
}
