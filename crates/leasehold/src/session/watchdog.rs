//! A backup thread that tells a holder that its lock is lost, if the renewal task fails to.
//!
//! The renewal task runs on the user's runtime. Both it and the store drivers call the user's
//! tracing subscriber and metrics recorder. If one of those blocks, work on other threads must
//! still stop before the deadline, so this thread watches the deadlines and runs no user code.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::{process, thread};

use leasehold_core::Moment;
use parking_lot::{Condvar, Mutex};
use tokio_util::sync::CancellationToken;

use super::Entry;
use crate::clock;

static WATCHED: Mutex<Watched> =
    Mutex::new(Watched { holds: BTreeMap::new(), checks: BTreeMap::new(), last: 0, thread: None });
static EARLIER_CHECK_ADDED: Condvar = Condvar::new();

struct Watched {
    /// Each hold's next check time, by alarm number.
    holds: BTreeMap<u64, Moment>,
    checks: BTreeMap<(Moment, u64), (Arc<Entry>, CancellationToken)>,
    last: u64,
    /// The process that owns the thread, and the thread's next wake-up time.
    thread: Option<(u32, Moment)>,
}

/// A hold's loss signal. The watchdog monitors the hold until this is dropped.
#[derive(Debug)]
pub(crate) struct Alarm {
    number: u64,
    process: u32,
    pub(crate) lost: CancellationToken,
}

impl Alarm {
    pub(crate) fn of(entry: &Arc<Entry>) -> Self {
        let (lost, process) = (entry.lost().child_token(), process::id());
        if clock::is_simulated() {
            return Self { number: 0, process, lost };
        }
        let mut watched = WATCHED.lock();
        watched.last += 1;
        let (number, at) = (watched.last, entry.overdue_at());
        watched.holds.insert(number, at);
        watched.checks.insert((at, number), (Arc::clone(entry), lost.clone()));
        if let Some((_, wakes)) = watched.thread.filter(|(owner, _)| *owner == process) {
            if at < wakes {
                EARLIER_CHECK_ADDED.notify_one();
            }
        } else {
            // If spawning fails, only the renewal task signals the loss.
            let thread = thread::Builder::new().name("leasehold-watch".to_owned()).spawn(watch);
            watched.thread = thread.ok().map(|_| (process, at));
        }
        Self { number, process, lost }
    }
}

impl Drop for Alarm {
    fn drop(&mut self) {
        // In a forked child, the mutex may have been held by one of the parent's threads.
        if self.process != process::id() {
            return;
        }
        let mut watched = WATCHED.lock();
        let at = watched.holds.remove(&self.number);
        let check = at.and_then(|at| watched.checks.remove(&(at, self.number)));
        // Unlock first, because dropping an entry closes its span, which calls the subscriber.
        drop(watched);
        drop(check);
    }
}

/// The thread's main loop, which exits when it wakes to find no holds. Releasing a hold does not
/// wake it, so a series of short holds reuses one thread.
fn watch() {
    let mut watched = WATCHED.lock();
    while let Some(first) = watched.checks.first_entry() {
        let ((at, number), now) = (*first.key(), clock::now());
        if now < at {
            watched.thread = Some((process::id(), at));
            EARLIER_CHECK_ADDED.wait_for(&mut watched, at.since(now));
            continue;
        }
        let (entry, lost) = first.remove();
        let overdue_at = entry.overdue_at();
        if now < overdue_at {
            watched.holds.insert(number, overdue_at);
            watched.checks.insert((overdue_at, number), (entry, lost));
        } else {
            // The guard still owns the entry, so its span is not closed on this thread.
            drop(entry);
            drop(watched);
            lost.cancel();
            watched = WATCHED.lock();
        }
    }
    watched.thread = None;
}
