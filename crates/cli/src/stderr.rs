//! Writes to stderr from a separate thread, so that a stalled reader (`| less`, Ctrl-S, a full
//! pipe) cannot block lock renewals.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::sync::LazyLock;
use std::thread;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// How long a caller waits for its write, so that the text appears before the output of a command
/// that it starts next.
const WRITE_TIMEOUT: Duration = Duration::from_millis(50);
/// Messages beyond this limit are dropped.
const MAX_QUEUED_MESSAGES: usize = 1024;

/// The messages to write. The first stays in the queue until its write has finished.
static QUEUE: Mutex<VecDeque<Vec<u8>>> = Mutex::new(VecDeque::new());
static CHANGED: Condvar = Condvar::new();
static THREAD_STARTED: LazyLock<bool> =
    LazyLock::new(|| thread::Builder::new().name("stderr".to_owned()).spawn(write_loop).is_ok());

/// Queues `text` to be written in one piece.
pub(crate) fn write(text: Vec<u8>) {
    if !*THREAD_STARTED {
        // There is nowhere to report a failed write.
        let _ = io::stderr().write_all(&text);
        return;
    }
    let mut queue = QUEUE.lock();
    let was_idle = queue.is_empty();
    if queue.len() < MAX_QUEUED_MESSAGES {
        queue.push_back(text);
        CHANGED.notify_all();
    }
    if was_idle {
        let _ = CHANGED.wait_while_for(&mut queue, |queue| !queue.is_empty(), WRITE_TIMEOUT);
    }
}

pub(crate) fn has_backlog() -> bool {
    !QUEUE.lock().is_empty()
}

/// Waits until the queue is empty. Only call this when no locks are held, because a stalled reader
/// can block it forever. In that case, `stalled` is called first.
pub(crate) fn finish(stalled: impl FnOnce()) {
    let mut queue = QUEUE.lock();
    if CHANGED.wait_while_for(&mut queue, |queue| !queue.is_empty(), WRITE_TIMEOUT).timed_out() {
        stalled();
        CHANGED.wait_while(&mut queue, |queue| !queue.is_empty());
    }
}

fn write_loop() {
    // The command may own the terminal, which puts this process in the background.
    leasehold_system::stdio::allow_writes_in_background();
    loop {
        let mut queue = QUEUE.lock();
        CHANGED.wait_while(&mut queue, |queue| queue.is_empty());
        let text = queue.front().cloned().unwrap_or_default();
        drop(queue);
        let _ = io::stderr().write_all(&text);
        QUEUE.lock().pop_front();
        CHANGED.notify_all();
    }
}

pub(crate) struct LogWriter;

impl Write for LogWriter {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        write(text.to_vec());
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
