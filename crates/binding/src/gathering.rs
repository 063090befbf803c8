//! Collects a busy event loop's calls, so that they start together on the engine thread.
//!
//! A store batches requests that are made at the same moment. An event loop issues calls too slowly
//! for that, so each would wake the engine thread and be sent individually.

use std::collections::VecDeque;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::task::yield_now;
use tokio::time::timeout;

/// Once this many calls are queued, they start without waiting for the end of the event loop's
/// iteration, so that the store works in parallel with the loop.
const BATCH_SIZE: usize = 16;
/// The event loop may be blocked, so calls start after this delay regardless.
const MAX_BATCH_DELAY: Duration = Duration::from_millis(1);
/// Yield after this many calls, so that other tasks, including renewals, can run.
const MAX_CALLS_PER_YIELD: usize = 128;

/// A queue of calls that have not started yet. They start in arrival order.
#[derive(Debug)]
pub struct Gathering<T> {
    queue: Mutex<Queue<T>>,
    /// Held while a queued call is starting.
    beginning: Mutex<()>,
}

#[derive(Debug)]
struct Queue<T> {
    calls: VecDeque<T>,
    /// True from the first call's arrival until the last call has started.
    is_open: bool,
    /// Dropping this stops the wait for more calls.
    gate: Option<oneshot::Sender<()>>,
}

impl<T> Default for Gathering<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> Gathering<T> {
    /// Creates an empty queue.
    #[must_use]
    pub const fn new() -> Self {
        let queue = Queue { calls: VecDeque::new(), is_open: false, gate: None };
        Self { queue: Mutex::new(queue), beginning: Mutex::new(()) }
    }

    /// Returns whether a call started now might overtake a queued one.
    pub fn is_open(&self) -> bool {
        self.queue.lock().is_open
    }

    /// Queues a call. The first call of a batch returns a *gate*, which resolves when the batch
    /// should start. Spawn a task that passes the gate to [`Gathering::serve`].
    pub fn add(&self, call: T) -> Option<oneshot::Receiver<()>> {
        let mut queue = self.queue.lock();
        queue.calls.push_back(call);
        if !std::mem::replace(&mut queue.is_open, true) {
            let (sender, gate) = oneshot::channel();
            queue.gate = Some(sender);
            return Some(gate);
        }
        if queue.calls.len() == BATCH_SIZE {
            drop(queue);
            self.send();
        }
        None
    }

    /// Starts the queued calls without waiting for more.
    pub fn send(&self) {
        let gate = self.queue.lock().gate.take();
        drop(gate);
    }

    /// Starts the queued calls on the engine thread. `spawn` must spawn a task that calls
    /// [`Gathering::begin_next`].
    ///
    /// Each call needs its own task, because the library warns if a task waits for its own hold.
    pub async fn serve(&self, gate: oneshot::Receiver<()>, spawn: impl Fn()) {
        let _ = timeout(MAX_BATCH_DELAY, gate).await;
        loop {
            let waiting = self.queue.lock().calls.len();
            if waiting == 0 {
                return;
            }
            for _ in 0..waiting.min(MAX_CALLS_PER_YIELD) {
                spawn();
            }
            yield_now().await;
        }
    }

    /// Starts the oldest call, unless another thread is starting calls. `begin` must not panic.
    pub fn begin_next<R>(&self, begin: impl FnOnce(T) -> R) -> Option<R> {
        let _beginning = self.beginning.try_lock()?;
        self.pop(begin)
    }

    /// Starts the queued calls on this thread. On return, all earlier calls have started.
    pub fn begin_all(&self, begin: impl Fn(T)) {
        let _beginning = self.beginning.lock();
        while self.pop(&begin).is_some() {}
    }

    fn pop<R>(&self, begin: impl FnOnce(T) -> R) -> Option<R> {
        let call = self.queue.lock().calls.pop_front()?;
        let outcome = begin(call);
        let mut queue = self.queue.lock();
        queue.is_open = !queue.calls.is_empty();
        Some(outcome)
    }
}
