//! A task for each key with news, which writes them at most once a second.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use leasehold_core::{Key, Moment, Provided, Version};
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};

use super::news::{News, local};
use super::statistics;
use super::stored::{self, StoredHistory};
use crate::clock;
use crate::error::{Effect, Result};
use crate::random;
use crate::records::{self, millis};
use crate::session::Handle;
use crate::store::Store;

/// The time between two writes of a key. A key that was quiet has two writes at once, so that the
/// end of a hold does not wait for its beginning.
pub(super) const PACE: Duration = Duration::from_secs(1);
/// The greatest number of keys with news. The news of further keys are dropped.
const MOST_KEYS: usize = 20_000;
/// How many records a client creates in a day. Keys without number must not fill the store.
const NEW_KEYS: u32 = 20_000;
const DAY: Duration = Duration::from_hours(24);
/// How many keys use the store at the same time. The rest of its time is for locks.
const AT_ONCE: usize = 16;
/// How often a write is repeated when another client was faster, and the bounds of the pauses.
/// Many readers of a key may end at the same moment.
const RACES: usize = 64;
const RACE_PAUSES: (Duration, Duration) = (Duration::from_millis(2), Duration::from_millis(100));
/// After so many failures in a row, about ten minutes, the news are dropped.
const FAILURES: u32 = 25;
const LONGEST_PAUSE: Duration = Duration::from_secs(30);

/// The state of a key with a task.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    pub(super) news: News,
    /// When the writes so far are paid for.
    pub(super) paid: Moment,
    /// The number of writes that have ended.
    pub(super) writes: u64,
    pub(super) is_writing: bool,
    /// Until there are so many, a write has no pause before it, because the process ends.
    pub(super) urgent_writes: u64,
    /// Whether the record is read before there are news, so that their write is one request.
    pub(super) reads_ahead: bool,
    pub(super) wake: Arc<Notify>,
    /// When the task wakes by itself.
    wakes_at: Moment,
    failures: u32,
}

impl Backlog {
    pub(super) const fn is_urgent(&self) -> bool {
        self.writes < self.urgent_writes
    }

    /// When the next write may begin. `None` without news.
    fn next_write(&self) -> Option<Moment> {
        let due = self.news.due()?;
        Some(if self.is_urgent() { due } else { due.max(self.paid - PACE) })
    }
}

#[derive(Debug, Default)]
pub(super) struct WriterState {
    pub(super) keys: HashMap<Key, Backlog>,
    /// Whether all clients are gone. No task waits for more news then.
    pub(super) has_ended: bool,
    /// The number of keys that have read ahead.
    pub(super) read_ahead: usize,
    /// The number of new records, and when their day ends.
    created: (u32, Moment),
}

/// The part of a recorder that its tasks use.
#[derive(Debug)]
pub(super) struct Writer {
    pub(super) store: Arc<dyn Store>,
    handles: Arc<[Arc<Handle>]>,
    pub(super) state: Mutex<WriterState>,
    /// Tells that a write or a task has ended.
    pub(super) progress: Notify,
    permits: Semaphore,
}

/// A record as it was read, and the time of the store at a moment.
struct Snapshot {
    history: StoredHistory,
    version: Option<Version>,
    clock: (u64, Moment),
}

impl Snapshot {
    /// Turns a time of news into one of the store.
    const fn time(&self, of_news: u64) -> u64 {
        self.clock.0.saturating_add(of_news).saturating_sub(local(self.clock.1))
    }
}

/// The next thing that the task of a key does.
enum WriterStep {
    Write(News),
    Sleep(Moment),
    End,
}

/// Removes the key of a task that its runtime drops.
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
    pub(super) fn new(store: Arc<dyn Store>, handles: Arc<[Arc<Handle>]>) -> Self {
        let (state, progress) = (Mutex::default(), Notify::new());
        Self { store, handles, state, progress, permits: Semaphore::new(AT_ONCE) }
    }

    fn handle_of(&self, key: &Key) -> &Handle {
        self.handles.get(self.store.shard_of(key)).unwrap_or(&self.handles[0])
    }

    /// Changes the backlog of a key, and starts its task. This does no IO. `is_end` gives the
    /// news more room, because a hold without its end looks like that of a dead holder.
    pub(super) fn note(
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
        let has_room = state.keys.len() < MOST_KEYS * (1 + usize::from(is_end));
        let runtime = tokio::runtime::Handle::try_current().ok();
        let Some(runtime) = runtime.filter(|_| has_room) else { return };
        let mut backlog = Backlog::default();
        change(&mut backlog);
        let wake = Arc::clone(&backlog.wake);
        state.keys.insert(key.clone(), backlog);
        // A runtime that was shut down drops the task at once.
        drop(state);
        runtime.spawn(KeyTask { writer: Arc::clone(self), key: key.clone(), wake }.run());
    }

    async fn read(&self, key: &Key, name: &Key) -> Result<Snapshot> {
        let asked = clock::now();
        let (history, reading) = records::read(self.handle_of(key), name, stored::KIND).await?;
        let (now, wall) = (clock::now(), clock::wall());
        // The store has read its clock at some time during the request.
        let time =
            reading.at.map_or(wall, |at| wall.clamp(at, at.saturating_add(now.since(asked))));
        let version = reading.written.map(|written| written.version);
        Ok(Snapshot { history: history.unwrap_or_default(), version, clock: (millis(time), now) })
    }

    /// Adds the news to the record. Returns a pause if other clients write too often.
    async fn write(
        &self,
        key: &Key,
        name: &Key,
        news: &News,
        mut known: Option<Snapshot>,
    ) -> Result<Option<Duration>> {
        let mut backoff = random::backoff(RACE_PAUSES);
        for race in 0..RACES {
            // The first write may be based on an old reading.
            if race > 1 {
                tokio::time::sleep(backoff.next_wait()).await;
            }
            let read = match known.take() {
                Some(read) => read,
                None => self.read(key, name).await?,
            };
            let now = read.time(local(clock::now()));
            let pause = read.history.pause(now);
            if !pause.is_zero() && !news.cannot_wait(&read.history) {
                return Ok(Some(pause));
            }
            let mut history = read.history.clone();
            news.tell(&mut history, |time| read.time(time));
            let may_write = || read.version.is_some() || news.has_runs() || self.may_create();
            if history == read.history || !may_write() {
                return Ok(None);
            }
            history.expire(now);
            history.pay(now);
            let Some(record) = history.record() else { return Ok(None) };
            let unchanged = Provided::Unchanged(read.version);
            if records::write(self.handle_of(key), name, unchanged, &record).await? {
                return Ok(None);
            }
        }
        Ok(Some(PACE))
    }

    /// Counts a new record, if the day has room for it.
    fn may_create(&self) -> bool {
        let (mut state, now) = (self.state.lock(), clock::now());
        if state.created.1 <= now {
            state.created = (0, now + DAY);
        }
        state.created.0 = state.created.0.saturating_add(1);
        let created = state.created.0;
        drop(state);
        if created == NEW_KEYS + 1 {
            tracing::warn!("{NEW_KEYS} new keys within a day: further new keys get no history");
        }
        created <= NEW_KEYS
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
        // The claim that made the record be read may still wait.
        let stays = clock::now() + if reads_ahead { PACE } else { Duration::ZERO };
        loop {
            match self.next_step(stays) {
                WriterStep::End => return,
                WriterStep::Sleep(until) => {
                    let _ =
                        tokio::time::timeout(until.since(clock::now()), self.wake.notified()).await;
                }
                WriterStep::Write(news) => {
                    // This is on the heap, because most tasks sleep.
                    Box::pin(self.write(&name, news, known.take())).await;
                    let goes_on = self.with_backlog(|backlog| backlog.news.has_a_guard());
                    if reads_ahead && goes_on == Some(true) {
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
        // Without news, the task stays for as long as its last write counts.
        let rests = Some(backlog.paid.max(stays)).filter(|until| now < *until);
        match backlog.next_write() {
            Some(next) if next <= now => {
                (backlog.is_writing, backlog.wakes_at) = (true, Moment::ORIGIN);
                backlog.paid = backlog.paid.max(now) + PACE;
                WriterStep::Write(backlog.news.take(now))
            }
            next => {
                backlog.urgent_writes = 0;
                let Some(until) = next.or(rests).filter(|_| !has_ended) else {
                    state.keys.remove(&self.key);
                    return WriterStep::End;
                };
                backlog.wakes_at = until;
                WriterStep::Sleep(until)
            }
        }
    }

    /// Writes news, and puts them back if a later write can succeed.
    async fn write(&self, name: &Key, mut news: News, known: Option<Snapshot>) {
        let (writer, key, experience) = (&*self.writer, &self.key, news.experience.take());
        let permit = writer.permits.acquire().await;
        let counting = async {
            let Some(seen) = experience else { return };
            if let Err(error) = statistics::add(|key| writer.handle_of(key), key, &seen).await {
                tracing::debug!(%error, "the delays of the renewals were not noted");
            }
        };
        let (written, ()) = futures::join!(writer.write(key, name, &news, known), counting);
        drop(permit);
        if let Err(error) = &written {
            tracing::debug!(%error, "the history was not written");
        }
        self.with_backlog(|backlog| {
            let now = clock::now();
            backlog.failures = if written.is_err() { backlog.failures + 1 } else { 0 };
            let most = if backlog.is_urgent() { 2 } else { FAILURES };
            let pause = match written {
                Ok(pause) => pause.filter(|_| !backlog.is_urgent()),
                Err(error) if error.is_transient() && backlog.failures < most => {
                    if error.effect() == Effect::Unknown {
                        // A hold that is written twice stays one hold. A number would not.
                        news.left_out = 0;
                    }
                    Some((PACE * (1 << backlog.failures.min(6)) / 2).min(LONGEST_PAUSE))
                }
                Err(_) => None,
            };
            if let Some(pause) = pause {
                backlog.paid = now + pause + PACE;
                backlog.urgent_writes += u64::from(backlog.is_urgent());
                backlog.news.put_back(news);
            }
            (backlog.is_writing, backlog.writes) = (false, backlog.writes + 1);
        });
        writer.progress.notify_waiters();
    }
}
