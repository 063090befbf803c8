//! A client's local wait queues. Tasks that want the same key wait here, while one of them waits at
//! the store on behalf of all. [`leasehold_core::queue`] has the logic, and this file adds locking,
//! wake-ups and timers.

mod idle;
mod long_waits;

use std::collections::HashMap;
use std::collections::hash_map::Entry as Slot;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use leasehold_core::line::{Share, disagreement};
use leasehold_core::queue::{LINGER_PATIENCE, Queue, Ticket};
use leasehold_core::{Ahead, Fence, Fences, Key, Moment, Note, Party};
use leasehold_store::error::Error;
use leasehold_store::property::Property;
use leasehold_store::store::Store;
use parking_lot::Mutex;
use tokio::sync::mpsc::WeakUnboundedSender;
use tokio::sync::oneshot;
use tokio_util::task::AbortOnDropHandle;

use self::idle::Lingering;
use self::long_waits::LongWaits;
use super::{Command, Entry, Shared};
use crate::clock;
use crate::metrics::{self, HoldMetrics};

pub(super) struct Queues {
    quantum: Duration,
    linger: Duration,
    owner: Note,
    shared: Arc<Shared>,
    commands: WeakUnboundedSender<Command>,
    by_key: Mutex<HashMap<Key, Box<KeyTasks>>>,
    /// The highest ticket of any removed queue. New queues start above it, because a
    /// `QueuePosition` or `WaitingTask` may outlive its queue. Only accessed while `by_key` is
    /// locked.
    last_ticket: AtomicU64,
    /// The runtime for timers, since a guard may be dropped outside a runtime.
    runtime: OnceLock<tokio::runtime::Handle>,
    /// Never lock this while `by_key` is locked.
    long_waits: Mutex<LongWaits>,
}

impl fmt::Debug for Queues {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Queues").finish_non_exhaustive()
    }
}

#[derive(Debug)]
struct KeyTasks {
    queue: Queue<Waiter>,
    status: KeyStatus,
    /// Rechecks the queue when the quantum, the time allowed for local handoffs, expires.
    timer: Option<AbortOnDropHandle<()>>,
    waiter_check: Option<AbortOnDropHandle<()>>,
    handoffs: u32,
    previous_handoffs: u32,
    lingering: Option<Box<Lingering>>,
}

#[derive(Debug)]
struct Waiter {
    note: Note,
    outcome: oneshot::Sender<QueueOutcome>,
    accepts_handoff: bool,
}

/// A key's last known status, for queued tasks, which do not query the store themselves.
#[derive(Debug)]
enum KeyStatus {
    /// The store has not responded since the first task asked for the key, at this time.
    NoResponse(Moment),
    /// The store is responding, but the holder is not known yet.
    Responding,
    /// Other claims are ahead in the store's queue. Boxed because a client may hold 100,000 keys.
    Behind(Box<Ahead>),
    HeldLocally(Ticket, Arc<Entry>),
    Failing(Error),
}

#[derive(Debug)]
pub(super) enum StoreStatus {
    /// For this long.
    NoResponse(Duration),
    Responding,
    /// Only a quarantine, with this much time left, blocks the key.
    Quarantine(Duration),
    Failing(Error),
}

/// The outcome of a wait in the local queue. Dropping this does not release a claim, so whichever
/// task ends up with it (sender or receiver) must convert it to a `Pending` or a `Hold`.
#[derive(Debug)]
pub(super) enum QueueOutcome {
    SubmitClaim(QueuePosition),
    /// This task takes over the waiting claim of a cancelled task.
    InheritedClaim(QueuePosition, Arc<Entry>),
    Held(HoldHandoff),
    /// Another task got an error that applies to this one too.
    Failed(Error),
}

#[derive(Debug)]
pub(super) struct HoldHandoff {
    pub(super) position: QueuePosition,
    pub(super) claim: NumberedClaim,
    pub(super) measured: HoldMetrics,
}

#[derive(Debug, Clone)]
pub(super) struct NumberedClaim {
    pub(super) entry: Arc<Entry>,
    /// The most recent owner's token.
    pub(super) fence: Fence,
    /// Tokens reserved for later tasks.
    pub(super) spare: Option<Fences>,
    /// The size of the last reservation.
    pub(super) reserved: u32,
}

/// A task's position in a local queue, from its first store request until it releases the hold.
/// Dropping it lets the next task proceed.
#[derive(Debug)]
pub(crate) struct QueuePosition {
    queues: Arc<Queues>,
    key: Key,
    ticket: Ticket,
}

/// A waiting task. Dropping it removes the task from the queue.
#[derive(Debug)]
pub(super) struct WaitingTask {
    queues: Arc<Queues>,
    key: Key,
    ticket: Ticket,
    outcome: oneshot::Receiver<QueueOutcome>,
}

impl Queues {
    pub(super) fn new(
        quantum: Duration,
        owner: Note,
        shared: Arc<Shared>,
        commands: WeakUnboundedSender<Command>,
    ) -> Arc<Self> {
        let linger = if quantum.is_zero() { Duration::ZERO } else { shared.settings.linger };
        Arc::new(Self {
            quantum,
            linger,
            owner,
            shared,
            commands,
            by_key: Mutex::default(),
            last_ticket: AtomicU64::new(0),
            runtime: OnceLock::new(),
            long_waits: Mutex::default(),
        })
    }

    pub(super) fn run_on(&self, runtime: &tokio::runtime::Handle) {
        self.runtime.get_or_init(|| runtime.clone());
    }

    /// Wakes all waiting tasks, which then see that the client is closed.
    pub(super) fn close(&self) {
        let mut waiters = Vec::new();
        for tasks in self.by_key.lock().values_mut() {
            waiters.extend(tasks.queue.clear());
        }
        // This wakes tasks, so do it after unlocking.
        drop(waiters);
    }

    /// Adds a task that can go to the store immediately. Returns `None` if it would have to wait.
    pub(super) fn start(self: &Arc<Self>, key: &Key, share: Share) -> Option<QueuePosition> {
        let ticket = self.change(key, |tasks, now| tasks.queue.start(share, now))?;
        Some(QueuePosition { queues: Arc::clone(self), key: key.clone(), ticket })
    }

    pub(super) fn join(
        self: &Arc<Self>,
        key: &Key,
        share: Share,
        note: &Note,
        accepts_handoff: bool,
    ) -> WaitingTask {
        let (sender, outcome) = oneshot::channel();
        let waiter = Waiter { note: note.clone(), outcome: sender, accepts_handoff };
        let ticket = self.change(key, |tasks, _| tasks.queue.join(share, waiter));
        WaitingTask { queues: Arc::clone(self), key: key.clone(), ticket, outcome }
    }

    /// Adds a task that acquired the key without queuing here.
    pub(super) fn join_holding(self: &Arc<Self>, entry: &Arc<Entry>) -> QueuePosition {
        let (key, share) = (&entry.claim.key, Share::from(&entry.claim));
        let ticket = self.change(key, |tasks, now| {
            let ticket = tasks.queue.join_holding(share, now);
            tasks.status = KeyStatus::HeldLocally(ticket, Arc::clone(entry));
            ticket
        });
        QueuePosition { queues: Arc::clone(self), key: key.clone(), ticket }
    }

    /// What the last task in the queue is waiting behind, as far as the client knows.
    pub(super) fn ahead(&self, key: &Key) -> Option<Ahead> {
        let by_key = self.by_key.lock();
        let tasks = by_key.get(key)?;
        tasks.ahead(&self.owner, tasks.queue.waiting().saturating_sub(1))
    }

    /// Returns the holder if a local task holds the key and leaves no room for `share`.
    pub(super) fn local_blocker(&self, key: &Key, share: Share) -> Option<Ahead> {
        let by_key = self.by_key.lock();
        let tasks = by_key.get(key)?;
        let KeyStatus::HeldLocally(_, entry) = &tasks.status else { return None };
        let held = Share::from(&entry.claim);
        let all = |share: Share| share.units == share.limit;
        // An amended claim may use fewer units than it states. If the limits differ, let the store
        // reject the claim, so that the caller gets that error.
        let is_certain = (all(held) || all(share))
            && !entry.is_pinned()
            && entry.is_valid(clock::now())
            && disagreement([held], share.limit).is_none();
        if is_certain { tasks.ahead(&self.owner, tasks.queue.waiting()) } else { None }
    }

    /// Whether a local task holds the key, or the client may have an idle hold on it.
    pub(super) fn holds(&self, key: &Key) -> bool {
        self.by_key.lock().get(key).is_some_and(|tasks| {
            tasks.lingering.is_some() || matches!(tasks.status, KeyStatus::HeldLocally(..))
        })
    }

    pub(super) fn is_releasing(&self, key: &Key) -> bool {
        let by_key = self.by_key.lock();
        let status = by_key.get(key).map(|tasks| &tasks.status);
        matches!(status, Some(KeyStatus::HeldLocally(_, entry)) if entry.is_leaving())
    }

    pub(super) fn store_status(&self, key: &Key) -> Option<StoreStatus> {
        Some(match &self.by_key.lock().get(key)?.status {
            KeyStatus::NoResponse(at) => StoreStatus::NoResponse(clock::now().since(*at)),
            KeyStatus::Responding | KeyStatus::HeldLocally(..) => StoreStatus::Responding,
            KeyStatus::Behind(ahead) => {
                ahead.quarantine().map_or(StoreStatus::Responding, StoreStatus::Quarantine)
            }
            KeyStatus::Failing(error) => StoreStatus::Failing(error.clone()),
        })
    }

    fn check_for_waiters(
        self: &Arc<Self>,
        key: &Key,
        now: Moment,
    ) -> Option<AbortOnDropHandle<()>> {
        let (queues, store) = (Arc::downgrade(self), Arc::clone(&self.shared.store));
        // A store without a queue does not know all waiting clients. Give them a chance after every
        // quantum, unless the user opted into linger.
        if !self.lingers() && !store.guarantees().has(Property::Line) {
            return None;
        }
        // Time out the check, because a later response would be useless.
        let limit = if self.lingers() { self.quantum.max(LINGER_PATIENCE) } else { self.quantum };
        let looking = check_for_waiters(queues, store, key.clone(), now, limit);
        Some(AbortOnDropHandle::new(self.runtime.get()?.spawn(looking)))
    }

    /// Applies `change` to a key's queue, and wakes any tasks whose turn at the store has come.
    fn change<T>(
        self: &Arc<Self>,
        key: &Key,
        change: impl FnOnce(&mut KeyTasks, Moment) -> T,
    ) -> T {
        let mut by_key = self.by_key.lock();
        let now = clock::now();
        let mut slot = match by_key.entry(key.clone()) {
            Slot::Occupied(slot) => slot,
            Slot::Vacant(slot) => {
                let queue = Queue::after(self.last_ticket.load(Ordering::Relaxed), self.quantum);
                slot.insert_entry(Box::new(KeyTasks::new(queue)))
            }
        };
        let tasks = slot.get_mut();
        let outcome = change(tasks, now);
        self.advance_idle(key, tasks, now);
        let asking: Vec<_> = std::iter::from_fn(|| tasks.queue.next(now)).collect();
        let look_at = tasks.queue.look_at().filter(|_| tasks.timer.is_none());
        if tasks.queue.is_empty() {
            self.last_ticket.fetch_max(slot.remove().queue.last_ticket(), Ordering::Relaxed);
        } else if let (Some(at), Some(runtime)) = (look_at, self.runtime.get()) {
            let looking = runtime.spawn(recheck_at(Arc::downgrade(self), key.clone(), at));
            tasks.timer = Some(AbortOnDropHandle::new(looking));
        }
        drop(by_key);
        for (ticket, waiter) in asking {
            let position = QueuePosition { queues: Arc::clone(self), key: key.clone(), ticket };
            waiter.deliver(QueueOutcome::SubmitClaim(position));
        }
        outcome
    }
}

/// Starts a new quantum if the store reports that no other client is waiting for the key.
async fn check_for_waiters(
    queues: Weak<Queues>,
    store: Arc<dyn Store>,
    key: Key,
    asked: Moment,
    limit: Duration,
) {
    let response = metrics::request("look for waiters of", store.is_awaited(&key));
    let response = tokio::time::timeout(limit, response).await;
    let Some(queues) = queues.upgrade() else { return };
    queues.change(&key, |tasks, now| match response {
        Ok(Ok(false)) => tasks.queue.nobody_waited(asked, now),
        _ => tasks.queue.others_wait(),
    });
}

async fn recheck_at(queues: Weak<Queues>, key: Key, at: Moment) {
    clock::sleep_until(at).await;
    if let Some(queues) = queues.upgrade() {
        queues.change(&key, |tasks, _| tasks.timer = None);
    }
}

impl Waiter {
    /// If the task was cancelled, dropping `outcome` serves the next one.
    fn deliver(self, outcome: QueueOutcome) {
        drop(self.outcome.send(outcome));
    }
}

impl KeyTasks {
    fn new(queue: Queue<Waiter>) -> Self {
        Self {
            queue,
            status: KeyStatus::NoResponse(clock::now()),
            timer: None,
            waiter_check: None,
            handoffs: 0,
            previous_handoffs: 0,
            lingering: None,
        }
    }

    fn forget_holder(&mut self, ticket: Ticket) {
        if matches!(&self.status, KeyStatus::HeldLocally(holder, _) if *holder == ticket) {
            self.status = KeyStatus::Responding;
        }
    }

    /// What a task is waiting behind, given that `before` local tasks precede it.
    fn ahead(&self, owner: &Note, before: usize) -> Option<Ahead> {
        let before = u32::try_from(before).unwrap_or(u32::MAX);
        match &self.status {
            KeyStatus::NoResponse(_) | KeyStatus::Failing(_) => None,
            KeyStatus::Responding => Some(Ahead::default()),
            KeyStatus::Behind(ahead) => {
                let mut ahead = Ahead::clone(ahead);
                ahead.rank = ahead.rank.map(|rank| rank.saturating_add(1).saturating_add(before));
                Some(ahead)
            }
            KeyStatus::HeldLocally(_, entry) => {
                let mut holder = Party::new(entry.claim.units(), entry.claim.limit());
                holder.claim = Some(entry.claim.id);
                (holder.owner, holder.note) = (owner.clone(), entry.claim.note.clone());
                holder.left = Some(entry.deadline().since(clock::now()));
                Some(Ahead::new(Some(before), Some(holder), false))
            }
        }
    }
}

impl QueuePosition {
    pub(super) fn set_queued(&self, ahead: &Ahead) {
        self.change(|tasks, ticket| {
            tasks.queue.stands_in_line(ticket);
            tasks.status = KeyStatus::Behind(Box::new(ahead.clone()));
        });
    }

    /// Records that the task must submit its claim again, after an error or after losing its
    /// position in the store's queue.
    pub(super) fn set_retrying(&self, error: Option<&Error>) {
        self.change(|tasks, ticket| {
            tasks.queue.asks_again(ticket);
            tasks.status = match error {
                Some(error) => KeyStatus::Failing(error.clone()),
                None => KeyStatus::Responding,
            };
        });
    }

    pub(super) fn set_held(&self, entry: &Arc<Entry>) {
        self.queues.change(&self.key, |tasks, now| {
            tasks.queue.granted(self.ticket, now);
            tasks.status = KeyStatus::HeldLocally(self.ticket, Arc::clone(entry));
            tasks.previous_handoffs = std::mem::take(&mut tasks.handoffs);
        });
    }

    /// Estimates how many tasks will use this hold, based on the previous hold.
    pub(super) fn expected_tasks(&self) -> u32 {
        self.queues.by_key.lock().get(&self.key).map_or(0, |tasks| tasks.previous_handoffs)
    }

    pub(super) fn pin(&self) {
        self.change(|tasks, ticket| tasks.queue.keep(ticket));
    }

    /// Hands a hold or a queued claim to the next local task with the same share and note.
    /// `make_outcome` builds the message for that task.
    ///
    /// Returns `Err(self)` if there is no such task, or `Ok(Some(message))` if it was just
    /// cancelled.
    pub(super) fn hand_off(
        mut self,
        entry: &Arc<Entry>,
        make_outcome: impl FnOnce(Self) -> QueueOutcome,
    ) -> Result<Option<QueueOutcome>, Self> {
        let mut by_key = self.queues.by_key.lock();
        let next = by_key.get_mut(&self.key).and_then(|tasks| {
            let suits = |waiter: &Waiter| waiter.accepts_handoff && waiter.note == entry.claim.note;
            let now = clock::now();
            let (ticket, waiter) = tasks.queue.pass(self.ticket, now, suits)?;
            if tasks.queue.is_time_to_look(now) {
                tasks.waiter_check = self.queues.check_for_waiters(&self.key, now);
            }
            tasks.handoffs = tasks.handoffs.saturating_add(1);
            // The status may refer to a different local hold.
            if let KeyStatus::HeldLocally(holder, _) = &mut tasks.status
                && *holder == self.ticket
            {
                *holder = ticket;
            }
            Some((ticket, waiter))
        });
        drop(by_key);
        let Some((ticket, waiter)) = next else { return Err(self) };
        self.ticket = ticket;
        Ok(waiter.outcome.send(make_outcome(self)).err())
    }

    /// Fails all queued tasks with an error that a retry would not fix.
    pub(super) fn fail_waiters(&self, error: &Error) {
        let waiters: Vec<_> = {
            let mut by_key = self.queues.by_key.lock();
            by_key.get_mut(&self.key).into_iter().flat_map(|tasks| tasks.queue.clear()).collect()
        };
        for waiter in waiters {
            waiter.deliver(QueueOutcome::Failed(error.clone()));
        }
    }

    fn change(&self, change: impl FnOnce(&mut KeyTasks, Ticket)) {
        self.queues.change(&self.key, |tasks, _| change(tasks, self.ticket));
    }
}

impl Drop for QueuePosition {
    fn drop(&mut self) {
        self.change(|tasks, ticket| {
            tasks.queue.end(ticket);
            tasks.forget_holder(ticket);
        });
    }
}

impl WaitingTask {
    /// Returns `None` if the client was closed.
    pub(super) async fn outcome(&mut self) -> Option<QueueOutcome> {
        (&mut self.outcome).await.ok()
    }

    /// Closes the channel, and returns the message if one was sent but not read.
    pub(super) fn close_and_take(&mut self) -> Option<QueueOutcome> {
        self.outcome.close();
        self.outcome.try_recv().ok()
    }
}

impl Drop for WaitingTask {
    fn drop(&mut self) {
        // A task that was served has already left the queue.
        let waiter = self.queues.change(&self.key, |tasks, _| tasks.queue.end_waiting(self.ticket));
        drop(waiter);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Client;
    use crate::stores::Memory;

    fn queues_and_key() -> (Arc<Queues>, Key) {
        let client = Client::builder().store(Memory::new()).build().unwrap();
        let key = Key::new("k").unwrap();
        (Arc::clone(&client.handle_of(&key).queues), key)
    }

    #[test]
    fn dropping_a_task_late_does_not_remove_a_later_waiter() {
        let (queues, key) = queues_and_key();
        let two_tasks = || {
            let position = queues.start(&key, Share::MUTEX).unwrap();
            (position, queues.join(&key, Share::MUTEX, &Note::default(), true))
        };
        let (position, mut cancelled) = two_tasks();
        drop(position);
        drop(cancelled.close_and_take());
        assert!(!queues.is_in_use());

        let (position, mut later) = two_tasks();
        drop(cancelled);
        drop(position);
        assert!(matches!(later.close_and_take(), Some(QueueOutcome::SubmitClaim(_))));
    }

    #[test]
    fn dropping_a_position_late_does_not_remove_a_later_claim() {
        let (queues, key) = queues_and_key();
        let position = queues.start(&key, Share::MUTEX).unwrap();
        // A lingering hold can be released before its position is dropped.
        position.change(|tasks, ticket| tasks.queue.end(ticket));
        assert!(!queues.is_in_use());

        let _later = queues.start(&key, Share::MUTEX).unwrap();
        drop(position);
        assert!(queues.is_in_use());
    }

    /// A client may hold 100,000 keys, each with its own queue.
    #[test]
    fn a_keys_queue_is_small() {
        let size = size_of::<KeyTasks>();
        assert!(size <= 192, "{size} bytes");
    }
}
