//! Writes the log lines of lock renewals and releases on a separate thread.
//!
//! A `tracing` subscriber may block, for example if it sends logs over the network that has just
//! failed. On the renewal task's thread, that would delay renewals and loss signals.

use std::collections::VecDeque;
use std::sync::mpsc;
use std::time::Duration;
use std::{process, thread};

use parking_lot::{Condvar, Mutex};
use tracing::subscriber::NoSubscriber;
use tracing::{Dispatch, Span, dispatcher};

use crate::clock;

/// How long a caller waits for its line to be written, so that a healthy subscriber receives lines
/// in order.
const WRITE_TIMEOUT: Duration = Duration::from_millis(10);
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
const THREAD_IDLE_TIMEOUT: Duration = Duration::from_secs(1);
/// New lines are dropped while this many are waiting.
const MAX_BACKLOG: usize = 10_000;

type Report = Box<dyn FnOnce() + Send>;

static BACKLOG: Mutex<Backlog> =
    Mutex::new(Backlog { reports: VecDeque::new(), is_writing: false, thread_in: None });
static ADDED: Condvar = Condvar::new();

struct Backlog {
    reports: VecDeque<Report>,
    is_writing: bool,
    /// The process that owns the thread. A forked child needs its own.
    thread_in: Option<u32>,
}

impl Backlog {
    fn is_busy(&self) -> bool {
        self.thread_in == Some(process::id()) && (self.is_writing || !self.reports.is_empty())
    }
}

/// Runs `write` on the log thread, with the caller's subscriber and span.
pub(super) fn report(write: impl FnOnce() + Send + 'static) {
    if clock::is_simulated() {
        return write();
    }
    let (dispatch, span) = (dispatcher::get_default(Dispatch::clone), Span::current());
    let (done, written) = mpsc::channel::<()>();
    let report = Box::new(move || {
        let _done = done;
        if dispatch.is::<NoSubscriber>() {
            // Setting a subscriber would disable forwarding to the `log` crate.
            write();
        } else {
            dispatcher::with_default(&dispatch, || span.in_scope(write));
        }
    });
    if add(report) {
        let _ = written.recv_timeout(WRITE_TIMEOUT);
    }
}

/// Queues a report, and returns whether it is the next to be written.
fn add(report: Report) -> bool {
    let mut backlog = BACKLOG.lock();
    let was_busy = backlog.is_busy();
    if backlog.reports.len() < MAX_BACKLOG {
        backlog.reports.push_back(report);
    }
    if backlog.thread_in != Some(process::id()) {
        // If spawning fails, the next report tries again.
        let thread = thread::Builder::new().name("leasehold-log".to_owned()).spawn(serve);
        backlog.thread_in = thread.ok().map(|_| process::id());
    }
    ADDED.notify_one();
    !was_busy && backlog.thread_in.is_some()
}

fn serve() {
    let mut backlog = BACKLOG.lock();
    loop {
        ADDED.wait_while_for(
            &mut backlog,
            |backlog| backlog.reports.is_empty(),
            THREAD_IDLE_TIMEOUT,
        );
        let Some(report) = backlog.reports.pop_front() else { break };
        backlog.is_writing = true;
        drop(backlog);
        // The panic hook has already reported a panic, and later lines may still succeed.
        let _ = std::panic::catch_unwind(std::panic::AssertUnwindSafe(report));
        backlog = BACKLOG.lock();
        backlog.is_writing = false;
    }
    backlog.thread_in = None;
}

/// Waits for pending lines, because the process may be about to exit.
pub(super) async fn flush() {
    if clock::is_simulated() {
        return;
    }
    let written = async {
        while BACKLOG.lock().is_busy() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    let _ = tokio::time::timeout(FLUSH_TIMEOUT, written).await;
}
