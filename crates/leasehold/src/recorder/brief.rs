//! Collects a gateway's brief holds, and writes them to [the journal](super::journal) in batches.
//!
//! A hold qualifies if it is this process's first recent hold on its key, has no note, did not
//! wait, and is released within a second. Any other hold goes to its key's own history.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use leasehold_core::shard::hash;
use leasehold_core::{Key, Moment};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::journal::{self, Entry, Journal, PAGES};
use super::stored::{HoldState, StoredHold};
use super::updates::{HoldReport, local};
use super::writer::Writer;
use crate::clock;
use crate::records::millis;

/// The longest brief hold, and its longest wait.
pub(crate) const MAX_LENGTH: Duration = Duration::from_secs(1);
const MAX_WAIT: Duration = Duration::from_millis(250);
/// The interval between batches. An idle process writes at once.
const BATCH_INTERVAL: Duration = Duration::from_millis(500);
/// How many keys each of the two generations of recent keys remembers.
const MAX_RECENT_KEYS: usize = 100_000;
/// Further holds go to their keys' histories, whose backlog has its own limit.
const MAX_UNWRITTEN: usize = 100_000;
/// How long holds go to their keys' histories after a failed batch. Those writes are retried, and
/// need other permissions.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_mins(1);

#[derive(Debug)]
pub(super) struct BriefHolds {
    writer: Arc<Writer>,
    state: Mutex<State>,
    wake: Notify,
}

#[derive(Debug, Default)]
struct State {
    /// The active holds that may still turn out to be brief, and when each will not.
    active: HashMap<Key, StoredHold>,
    deadlines: VecDeque<(Moment, Key)>,
    /// The hashes of recent keys. The older set is dropped when the newer one is full.
    recent: [HashSet<u64>; 2],
    released: Vec<Entry>,
    is_writing: bool,
    next_batch: Moment,
    paused_until: Moment,
    has_a_task: bool,
}

impl State {
    /// Remembers the key, and returns whether it is new.
    fn is_new(&mut self, key: &Key) -> bool {
        let ([newer, older], hash) = (&mut self.recent, hash(key.as_str()));
        if newer.len() >= MAX_RECENT_KEYS {
            *older = std::mem::take(newer);
        }
        newer.insert(hash) && !older.contains(&hash)
    }
}

impl BriefHolds {
    pub(super) fn new(writer: Arc<Writer>) -> Arc<Self> {
        Arc::new(Self { writer, state: Mutex::default(), wake: Notify::new() })
    }

    /// Keeps a new hold that may be brief, or else returns it.
    pub(super) fn start(self: &Arc<Self>, key: &Key, hold: StoredHold) -> Option<StoredHold> {
        let (mut state, now) = (self.state.lock(), clock::now());
        let qualifies = state.is_new(key)
            && hold.note.is_empty()
            && hold.waited <= Some(millis(MAX_WAIT))
            && state.paused_until <= now
            && state.released.len() < MAX_UNWRITTEN;
        let Some(runtime) = tokio::runtime::Handle::try_current().ok().filter(|_| qualifies) else {
            return Some(hold);
        };
        state.active.insert(key.clone(), hold);
        state.deadlines.push_back((now + MAX_LENGTH, key.clone()));
        let needs_a_task = !std::mem::replace(&mut state.has_a_task, true);
        // Unlock first, because a runtime that has shut down drops the task immediately.
        drop(state);
        if needs_a_task {
            runtime.spawn(BatchTask(Some(Arc::clone(self))).run());
        }
        None
    }

    /// Records a release, and returns whether its hold was brief.
    pub(super) fn release(&self, key: &Key, id: u64) -> bool {
        let mut state = self.state.lock();
        let is_same = state.active.get(key).is_some_and(|hold| hold.id == id);
        let Some(hold) = is_same.then(|| state.active.remove(key)).flatten() else { return false };
        let (until, ended) = (local(clock::now()), HoldState::Released);
        state.released.push(Entry::new(key, StoredHold { until, state: ended, ..hold }));
        if state.released.len() == 1 {
            self.wake.notify_one();
        }
        true
    }

    /// Moves the key's active hold to its own history, which is about to get another report.
    pub(super) fn promote(&self, key: &Key) {
        let hold = self.state.lock().active.remove(key);
        self.hand_over(hold.map(|hold| (key.clone(), hold)));
    }

    fn hand_over(&self, holds: impl IntoIterator<Item = (Key, StoredHold)>) {
        for (key, hold) in holds {
            let report = HoldReport { hold, entry: None, due: clock::now(), is_written: false };
            self.writer.update_backlog(&key, false, |backlog| backlog.updates.add_hold(report));
        }
    }

    /// Promotes all active holds and starts the next batch, because the process may be exiting.
    pub(super) fn flush(&self) {
        let mut state = self.state.lock();
        let keys = std::mem::take(&mut state.deadlines).into_iter();
        let active: Vec<_> = keys.filter_map(|(_, key)| state.active.remove_entry(&key)).collect();
        drop(state);
        self.hand_over(active);
        self.expedite();
    }

    pub(super) fn expedite(&self) {
        self.state.lock().next_batch = Moment::ORIGIN;
        self.wake.notify_one();
    }

    /// Whether a released hold may be unwritten. With a key, only holds on that key count.
    pub(super) fn is_pending(&self, key: Option<&Key>) -> bool {
        let state = self.state.lock();
        let is_meant = |entry: &Entry| key.is_none_or(|key| key.as_str() == entry.key());
        state.has_a_task && (state.is_writing || state.released.iter().any(is_meant))
    }

    /// Promotes the holds that have lasted too long. Returns the batch that is due, or else when to
    /// look again, which is `None` if nothing is left.
    fn next_step(&self) -> Result<Vec<Entry>, Option<Moment>> {
        let (mut state, now, mut long) = (self.state.lock(), clock::now(), Vec::new());
        while let Some((_, key)) = state.deadlines.pop_front_if(|(deadline, _)| *deadline <= now) {
            long.extend(state.active.remove_entry(&key));
        }
        let batch = (!state.released.is_empty()).then_some(state.next_batch);
        let step = if batch.is_some_and(|due| due <= now) {
            (state.is_writing, state.next_batch) = (true, now + BATCH_INTERVAL);
            Ok(std::mem::take(&mut state.released))
        } else {
            // Rounded up, so that a busy process does not wake for each deadline.
            let deadline = state.deadlines.front().map(|(at, _)| *at + MAX_LENGTH / 10);
            let next = batch.into_iter().chain(deadline).min();
            state.has_a_task = next.is_some();
            Err(next)
        };
        drop(state);
        self.hand_over(long);
        step
    }

    async fn write(&self, batch: Vec<Entry>) {
        let mut pages: [Vec<Entry>; PAGES] = Default::default();
        for entry in batch {
            pages[journal::page_of(entry.key())].push(entry);
        }
        let handle_of = |name: &Key| &*self.writer.shard_of(name).handle;
        let journal = &Journal(&handle_of);
        let used = pages.into_iter().enumerate().filter(|(_, entries)| !entries.is_empty());
        let writes = used.map(|(page, entries)| async move {
            let budget = &self.writer.shard_of(&Journal::name(page, None)).budget;
            if let Err(error) = journal.append(page, &entries, budget).await {
                tracing::debug!(%error, "could not write the journal of brief holds");
                self.state.lock().paused_until = clock::now() + PAUSE_AFTER_FAILURE;
                // If the batch was written after all, readers merge the two reports.
                let with_key = |it: Entry| Some((Key::new(it.key()).ok()?, it.hold()));
                self.hand_over(entries.into_iter().filter_map(with_key));
            }
        });
        join_all(writes).await;
        self.state.lock().is_writing = false;
        self.writer.progress.notify_waiters();
    }
}

/// Lets a new task start if the runtime drops this one.
struct BatchTask(Option<Arc<BriefHolds>>);

impl BatchTask {
    async fn run(mut self) {
        while let Some(holds) = &self.0 {
            match holds.next_step() {
                Ok(batch) => Box::pin(holds.write(batch)).await,
                Err(Some(until)) => {
                    let woken = holds.wake.notified();
                    let _ = tokio::time::timeout(until.since(clock::now()), woken).await;
                }
                Err(None) => self.0 = None,
            }
        }
    }
}

impl Drop for BatchTask {
    fn drop(&mut self) {
        if let Some(holds) = &self.0 {
            let mut state = holds.state.lock();
            (state.has_a_task, state.is_writing) = (false, false);
            drop(state);
            holds.writer.progress.notify_waiters();
        }
    }
}
