//! Fork detection, and the runtime for this copy of the module.
//!
//! A forked child inherits the threads' memory but not the threads. It loads a fresh copy of the
//! module (`leasehold_native/__init__.py`), and must never use or drop a value from this one.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread;

use leasehold_binding::{Problem, Result, Runtime};
use pyo3::prelude::*;

/// The owning process's id, or 0 while this copy has no threads, open files or locks.
static OWNER_PID: AtomicU32 = AtomicU32::new(0);
static RUNTIME: OnceLock<Runtime> = OnceLock::new();

/// Returns the id of the process that first used this copy, or 0.
#[pyfunction]
pub(crate) fn works_in() -> u32 {
    OWNER_PID.load(Ordering::Relaxed)
}

/// Marks this copy as inherited through a fork. Comparing process ids is not enough, because a
/// descendant may reuse a dead ancestor's id.
#[pyfunction]
pub(crate) fn note_fork() {
    if works_in() != 0 {
        OWNER_PID.store(u32::MAX, Ordering::Relaxed);
    }
}

pub(crate) fn mark_in_use() {
    let _ = OWNER_PID.compare_exchange(0, std::process::id(), Ordering::Relaxed, Ordering::Relaxed);
}

pub(crate) fn is_forked() -> bool {
    ![0, std::process::id()].contains(&works_in())
}

pub(crate) fn runtime() -> Result<&'static Runtime> {
    if is_forked() {
        return Err(Problem::invalid(
            "this call belongs to the parent process. Repeat the call in this process",
        ));
    }
    if let Some(runtime) = RUNTIME.get() {
        return Ok(runtime);
    }
    mark_in_use();
    let started = Runtime::start()?;
    Ok(RUNTIME.get_or_init(|| started))
}

/// Drops a value inside the runtime, so that any holds in it are released immediately. A forked
/// child leaks the value instead.
pub(crate) fn discard<T: Send>(value: T) {
    if is_forked() {
        std::mem::forget(value);
    } else if let Some(runtime) = RUNTIME.get() {
        let _ = with_thread_locals(|| runtime.block_on(async move { drop(value) }));
    }
}

/// Runs `work`, on another thread if Tokio's thread-locals on this one have been destroyed. That
/// happens under uWSGI, which finalizes Python in a C exit handler.
pub(crate) fn with_thread_locals<T: Send>(work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
    let current = tokio::runtime::Handle::try_current();
    if !current.is_err_and(|error| error.is_thread_local_destroyed()) {
        return work();
    }
    thread::scope(|scope| {
        let thread = thread::Builder::new().spawn_scoped(scope, work).ok();
        let done = thread.and_then(|thread| thread.join().ok());
        done.unwrap_or_else(|| {
            Err(Problem::invalid("the process is exiting. Its locks will expire after their TTL"))
        })
    })
}
