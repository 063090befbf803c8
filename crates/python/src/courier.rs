//! Brings log lines and losses to Python. This needs the GIL, for which no renewal may wait. So a
//! thread starts for it, and ends when nothing is left to bring.

use std::sync::{Arc, OnceLock};
use std::task::Wake;
use std::thread;
use std::time::Duration;

use leasehold_binding::log::Level;
use parking_lot::{Condvar, Mutex};
use pyo3::prelude::*;

use crate::process::{begin_to_work, is_forked};

/// So many messages wait for the GIL at most. Further log lines are dropped.
const MOST: usize = 10_000;
/// How long the end of the interpreter waits for a handler of the log.
const PATIENCE: Duration = Duration::from_secs(1);

/// The functions that log a line, and that signal a loss.
pub(crate) static RECEIVERS: OnceLock<(Py<PyAny>, Py<PyAny>)> = OnceLock::new();
static MAIL: Mutex<Mail> =
    Mutex::new(Mail { messages: Vec::new(), has_thread: false, is_dismissed: false });
static ENDED: Condvar = Condvar::new();

struct Mail {
    messages: Vec<Message>,
    has_thread: bool,
    is_dismissed: bool,
}

enum Message {
    /// With the number that `logging` has for the level.
    Line(u8, String),
    Loss(u64),
}

/// Waking it tells Python of the loss of the hold with this number.
pub(crate) struct LossWaker(pub(crate) u64);

impl Wake for LossWaker {
    fn wake(self: Arc<Self>) {
        send(Message::Loss(self.0));
    }
}

pub(crate) fn log(level: Level, line: String) {
    let level = match level {
        Level::ERROR => 40,
        Level::WARN => 30,
        Level::INFO => 20,
        _ => 10,
    };
    send(Message::Line(level, line));
}

fn send(message: Message) {
    begin_to_work();
    let mut mail = MAIL.lock();
    if mail.is_dismissed || (mail.messages.len() >= MOST && matches!(message, Message::Line(..))) {
        return;
    }
    mail.messages.push(message);
    if !mail.has_thread {
        // Without a thread, the next message tries again. `check` does not depend on it.
        let thread = thread::Builder::new().name("leasehold-courier".to_owned());
        mail.has_thread = thread.spawn(serve).is_ok();
    }
}

fn serve() {
    loop {
        let mut mail = MAIL.lock();
        let messages = std::mem::take(&mut mail.messages);
        if messages.is_empty() {
            mail.has_thread = false;
            ENDED.notify_all();
            return;
        }
        drop(mail);
        Python::try_attach(|py| deliver(py, messages));
    }
}

fn deliver(py: Python<'_>, mut messages: Vec<Message>) {
    let Some((logs, loses)) = RECEIVERS.get() else { return };
    // A handler of the log may be slow.
    messages.sort_by_key(|message| matches!(message, Message::Line(..)));
    for message in messages {
        let delivered = match message {
            Message::Line(level, line) => logs.call1(py, (level, line)),
            Message::Loss(number) => loses.call1(py, (number,)),
        };
        if let Err(error) = delivered {
            error.write_unraisable(py, None);
        }
    }
}

/// Waits for the last messages. No thread may ask for the GIL while the interpreter ends.
#[pyfunction]
pub(crate) fn dismiss_courier(py: Python<'_>) {
    if is_forked() {
        return;
    }
    py.detach(|| {
        let mut mail = MAIL.lock();
        mail.is_dismissed = true;
        ENDED.wait_while_for(&mut mail, |mail| mail.has_thread, PATIENCE);
    });
}
