//! The process that this copy of the module works in.
//!
//! A forked child has the memory of the threads, and not the threads. It loads another copy of the
//! module (`leasehold_native/__init__.py`), and must neither use nor drop a value of this copy.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};

use leasehold_binding::{Problem, Result, Runtime};
use pyo3::prelude::*;

/// 0 as long as this copy has no thread, no open file and no lock.
static WORKS_IN: AtomicU32 = AtomicU32::new(0);
static RUNTIME: OnceLock<Runtime> = OnceLock::new();

/// The id of the process in which this copy began to work, or 0.
#[pyfunction]
pub(crate) fn works_in() -> u32 {
    WORKS_IN.load(Ordering::Relaxed)
}

pub(crate) fn begin_to_work() {
    let _ = WORKS_IN.compare_exchange(0, std::process::id(), Ordering::Relaxed, Ordering::Relaxed);
}

pub(crate) fn is_forked() -> bool {
    ![0, std::process::id()].contains(&works_in())
}

/// The runtime, which starts with the first request.
pub(crate) fn runtime() -> Result<&'static Runtime> {
    if is_forked() {
        return Err(Problem::invalid(
            "this call belongs to the parent of this process; call again",
        ));
    }
    if let Some(runtime) = RUNTIME.get() {
        return Ok(runtime);
    }
    begin_to_work();
    let started = Runtime::start()?;
    Ok(RUNTIME.get_or_init(|| started))
}

/// Drops a value inside the runtime, so that its releases are sent at once. A child forgets it.
pub(crate) fn discard<T>(value: T) {
    if is_forked() {
        std::mem::forget(value);
    } else if let Some(runtime) = RUNTIME.get() {
        let _ = runtime.block_on(async move { drop(value) });
    }
}
