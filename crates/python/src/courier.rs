//! Brings log lines and losses to Python. This needs the GIL, for which no renewal may wait. So a
//! thread starts for it, and ends when nothing is left to bring. A handler of the log may block, so
//! losses have a thread of their own.

use std::sync::Arc;
use std::task::Wake;
use std::thread;
use std::time::Duration;

use leasehold_binding::log::{Level, forward, set_debug};
use parking_lot::{Condvar, Mutex};
use pyo3::prelude::*;

use crate::process::{begin_to_work, is_forked};

/// So many messages wait for the GIL at most. Further log lines are dropped.
const MOST: usize = 10_000;
/// How long the end of the interpreter waits for a handler of the log.
const PATIENCE: Duration = Duration::from_secs(1);

/// The interpreters that use this module, each with its function that logs a line. The first one
/// gets the lines. Only a thread with the GIL takes the lock, so a fork finds it free.
static INTERPRETERS: Mutex<Vec<(usize, Py<PyAny>)>> = Mutex::new(Vec::new());
static LINES: Courier = Courier::new();
static LOSSES: Courier = Courier::new();

struct Courier {
    mail: Mutex<Mail>,
    ended: Condvar,
}

struct Mail {
    messages: Vec<Message>,
    has_thread: bool,
    is_dismissed: bool,
}

enum Message {
    /// With the number that `logging` has for the level.
    Line(u8, String),
    Loss(Arc<LossWaker>),
}

/// Waking it calls this function of Python.
pub(crate) struct LossWaker(pub(crate) Py<PyAny>);

impl Wake for LossWaker {
    fn wake(self: Arc<Self>) {
        LOSSES.send(Message::Loss(self));
    }
}

fn log(level: Level, line: String) {
    let level = match level {
        Level::ERROR => 40,
        Level::WARN => 30,
        Level::INFO => 20,
        _ => 10,
    };
    LINES.send(Message::Line(level, line));
}

impl Courier {
    const fn new() -> Self {
        let mail = Mail { messages: Vec::new(), has_thread: false, is_dismissed: false };
        Self { mail: Mutex::new(mail), ended: Condvar::new() }
    }

    fn send(&'static self, message: Message) {
        begin_to_work();
        let mut mail = self.mail.lock();
        let is_too_much = mail.messages.len() >= MOST && matches!(message, Message::Line(..));
        if mail.is_dismissed || is_too_much {
            return;
        }
        mail.messages.push(message);
        if !mail.has_thread {
            // Without a thread, the next message tries again. `check` does not depend on it.
            let thread = thread::Builder::new().name("leasehold-courier".to_owned());
            mail.has_thread = thread.spawn(|| self.serve()).is_ok();
        }
    }

    fn serve(&self) {
        loop {
            let mut mail = self.mail.lock();
            let messages = std::mem::take(&mut mail.messages);
            if messages.is_empty() {
                mail.has_thread = false;
                self.ended.notify_all();
                return;
            }
            drop(mail);
            Python::try_attach(|py| deliver(py, messages));
        }
    }

    fn finish(&self, is_dismissed: bool) {
        let mut mail = self.mail.lock();
        mail.is_dismissed = is_dismissed;
        self.ended.wait_while_for(&mut mail, |mail| mail.has_thread, PATIENCE);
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

/// Says that an interpreter uses this module, and names its function that logs a line. The
/// argument of that function is a pair of the level and the text.
#[pyfunction]
pub(crate) fn connect(interpreter: usize, logs: Py<PyAny>, with_debug: bool) {
    let mut interpreters = INTERPRETERS.lock();
    if interpreters.iter().all(|(known, _)| *known != interpreter) {
        interpreters.push((interpreter, logs));
        for courier in [&LOSSES, &LINES] {
            courier.mail.lock().is_dismissed = false;
        }
    }
    drop(interpreters);
    forward(log);
    set_debug(with_debug);
}

/// Waits for the last messages of an interpreter. After the last interpreter, Python may end, and
/// no thread may ask for the GIL then.
#[pyfunction]
pub(crate) fn disconnect(py: Python<'_>, interpreter: usize) {
    if is_forked() {
        return;
    }
    let is_last = INTERPRETERS.lock().iter().all(|(known, _)| *known == interpreter);
    py.detach(|| {
        LOSSES.finish(is_last);
        LINES.finish(is_last);
    });
    // The end of a function may run code of Python, so the lock is released first.
    let ended: Vec<_> =
        INTERPRETERS.lock().extract_if(.., |(known, _)| *known == interpreter).collect();
    drop(ended);
}
