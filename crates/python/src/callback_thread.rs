//! Delivers log lines and loss notifications to Python.
//!
//! That requires the GIL, which renewals must never wait for, so a thread starts on demand and
//! exits when its queue is empty. Losses use a separate thread, because a log handler may block.

use std::sync::Arc;
use std::task::Wake;
use std::thread;
use std::time::Duration;

use leasehold_binding::log::{Level, forward, set_debug};
use parking_lot::{Condvar, Mutex};
use pyo3::prelude::*;

use crate::process::{is_forked, mark_in_use};
use crate::shutdown;

const MAX_QUEUED_LINES: usize = 10_000;
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// The interpreters using this module, and their log functions. The first receives the log. Only
/// threads holding the GIL take this lock, so it is never held during a fork.
static INTERPRETERS: Mutex<Vec<(usize, Py<PyAny>)>> = Mutex::new(Vec::new());
static LOG_THREAD: CallbackThread = CallbackThread::new();
static LOSS_THREAD: CallbackThread = CallbackThread::new();

struct CallbackThread {
    queue: Mutex<CallbackQueue>,
    ended: Condvar,
}

struct CallbackQueue {
    messages: Vec<Message>,
    has_thread: bool,
    is_closed: bool,
}

enum Message {
    /// The level is a `logging` level number.
    Line(u8, String),
    Loss(Arc<LossWaker>),
}

pub(crate) struct LossWaker(pub(crate) Py<PyAny>);

impl Wake for LossWaker {
    fn wake(self: Arc<Self>) {
        LOSS_THREAD.send(Message::Loss(self));
    }
}

fn log(level: Level, line: String) {
    let level = match level {
        Level::ERROR => 40,
        Level::WARN => 30,
        Level::INFO => 20,
        _ => 10,
    };
    LOG_THREAD.send(Message::Line(level, line));
}

impl CallbackThread {
    const fn new() -> Self {
        let queue = CallbackQueue { messages: Vec::new(), has_thread: false, is_closed: false };
        Self { queue: Mutex::new(queue), ended: Condvar::new() }
    }

    fn send(&'static self, message: Message) {
        mark_in_use();
        let mut queue = self.queue.lock();
        let is_full =
            queue.messages.len() >= MAX_QUEUED_LINES && matches!(message, Message::Line(..));
        if queue.is_closed || is_full {
            return;
        }
        queue.messages.push(message);
        if !queue.has_thread {
            // If this fails, the next message retries. `check` does not depend on the thread.
            let thread = thread::Builder::new().name("leasehold-courier".to_owned());
            queue.has_thread = thread.spawn(|| self.serve()).is_ok();
        }
    }

    fn serve(&self) {
        loop {
            let mut queue = self.queue.lock();
            let messages = std::mem::take(&mut queue.messages);
            if messages.is_empty() {
                queue.has_thread = false;
                self.ended.notify_all();
                return;
            }
            drop(queue);
            Python::try_attach(|py| deliver(py, messages));
        }
    }

    fn finish(&self, is_closed: bool) {
        let mut queue = self.queue.lock();
        queue.is_closed = is_closed;
        self.ended.wait_while_for(&mut queue, |queue| queue.has_thread, SHUTDOWN_TIMEOUT);
    }
}

fn deliver(py: Python<'_>, messages: Vec<Message>) {
    let logs = INTERPRETERS.lock().first().map(|(_, logs)| logs.clone_ref(py));
    for message in messages {
        let delivered = match message {
            Message::Line(level, line) => {
                let Some(logs) = &logs else { continue };
                logs.call1(py, ((level, line),))
            }
            Message::Loss(waker) => waker.0.call0(py),
        };
        if let Err(error) = delivered {
            error.write_unraisable(py, None);
        }
    }
}

/// Registers an interpreter and its log function, which takes a `(level, message)` tuple.
#[pyfunction]
pub(crate) fn connect(interpreter: usize, logs: Py<PyAny>, with_debug: bool) {
    let mut interpreters = INTERPRETERS.lock();
    if interpreters.iter().all(|(known, _)| *known != interpreter) {
        interpreters.push((interpreter, logs));
        shutdown::cancel();
        for callbacks in [&LOSS_THREAD, &LOG_THREAD] {
            callbacks.queue.lock().is_closed = false;
        }
    }
    drop(interpreters);
    forward(log);
    set_debug(with_debug);
}

/// Unregisters an interpreter, after waiting for pending messages. After the last one, Python may
/// shut down, so no thread may request the GIL any more.
#[pyfunction]
pub(crate) fn disconnect(py: Python<'_>, interpreter: usize) {
    if is_forked() {
        return;
    }
    let is_last = INTERPRETERS.lock().iter().all(|(known, _)| *known == interpreter);
    py.detach(|| {
        LOSS_THREAD.finish(is_last);
        LOG_THREAD.finish(is_last);
        if is_last {
            shutdown::begin();
        }
    });
    // Dropping a function may run Python code, so release the lock first.
    let ended: Vec<_> =
        INTERPRETERS.lock().extract_if(.., |(known, _)| *known == interpreter).collect();
    drop(ended);
}
