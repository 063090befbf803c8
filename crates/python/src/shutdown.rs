//! Keeps daemon threads out of Python code that this module calls while the interpreter exits.
//!
//! Before 3.14, Python ends such a thread with `pthread_exit`, which aborts the process if it
//! unwinds through Rust's frames.

use std::cell::Cell;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::thread;
use std::time::{Duration, Instant};

const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

// These are atomics, because a forked child could inherit a locked mutex.
static IS_EXITING: AtomicBool = AtomicBool::new(false);
static ACTIVE_CALLS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    /// Whether this thread shuts Python down. It may still run finalizers that take locks.
    static IS_EXITING_THREAD: Cell<bool> = const { Cell::new(false) };
}

/// Runs `call`, or returns `None` if another thread is shutting Python down.
pub(crate) fn unless_exiting<T>(call: impl FnOnce() -> T) -> Option<T> {
    ACTIVE_CALLS.fetch_add(1, SeqCst);
    let result = (!IS_EXITING.load(SeqCst) || IS_EXITING_THREAD.get()).then(call);
    ACTIVE_CALLS.fetch_sub(1, SeqCst);
    result
}

/// Rejects further calls from other threads, and waits for those in progress. The caller must have
/// released the GIL.
pub(crate) fn begin() {
    IS_EXITING_THREAD.set(true);
    IS_EXITING.store(true, SeqCst);
    let started = Instant::now();
    while ACTIVE_CALLS.load(SeqCst) > 0 && started.elapsed() < DRAIN_TIMEOUT {
        thread::sleep(Duration::from_millis(1));
    }
}

/// Allows calls again, because a new interpreter uses the module.
pub(crate) fn cancel() {
    IS_EXITING.store(false, SeqCst);
}
