//! The extension module in the `leasehold_native` Python package. Its only user is
//! `leasehold_client`, and its types are in `leasehold_native/_native.pyi`.
//!
//! A thread that renews holds never takes the GIL. Each request is a future that its caller polls
//! (`call.rs`), unless a busy event loop delegates it to the engine (`delegation.rs`). Separate
//! threads deliver log lines and losses to Python (`callback_thread.rs`).

mod call;
mod callback_thread;
mod claim;
mod delegation;
mod engine;
mod hold;
mod process;
mod releases;
mod shutdown;
mod values;

use std::path::PathBuf;

use leasehold_binding::fence;
use pyo3::prelude::*;

use crate::values::to_exception;

/// Returns the default store's URL, and any warnings about it.
#[pyfunction]
fn default_store(py: Python<'_>) -> PyResult<(String, Vec<String>)> {
    let store = leasehold_binding::default_store().map_err(|problem| to_exception(py, &problem))?;
    Ok((store.url, store.warnings))
}

/// Returns the process's metrics as JSON. The first call enables them.
#[pyfunction]
fn metrics() -> String {
    // A forked child must not inherit its parent's metrics.
    process::mark_in_use();
    leasehold_binding::metrics::snapshot().to_string()
}

#[pyfunction]
fn write_fenced(py: Python<'_>, path: PathBuf, token: u64, contents: &[u8]) -> PyResult<()> {
    process::mark_in_use();
    py.detach(move || fence::write(&path, token, contents))
        .map_err(|problem| to_exception(py, &problem))
}

#[pyfunction]
fn check_fenced(py: Python<'_>, path: PathBuf, token: u64) -> PyResult<()> {
    process::mark_in_use();
    py.detach(move || fence::check(&path, token)).map_err(|problem| to_exception(py, &problem))
}

#[pyfunction]
fn fence_sql(
    py: Python<'_>,
    dialect: &str,
    schema: &str,
    table: Option<&str>,
    key: Option<&str>,
    column: Option<&str>,
) -> PyResult<String> {
    fence::sql(dialect, schema, table, key, column).map_err(|error| to_exception(py, &error.into()))
}

#[pymodule]
#[pyo3(name = "_native")]
fn native(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add("VERSION", env!("CARGO_PKG_VERSION"))?;
    module.add_class::<call::Bell>()?;
    module.add_class::<call::Call>()?;
    module.add_class::<engine::Engine>()?;
    module.add_class::<engine::Events>()?;
    module.add_class::<hold::Hold>()?;
    module.add_function(wrap_pyfunction!(callback_thread::connect, module)?)?;
    module.add_function(wrap_pyfunction!(default_store, module)?)?;
    module.add_function(wrap_pyfunction!(metrics, module)?)?;
    module.add_function(wrap_pyfunction!(write_fenced, module)?)?;
    module.add_function(wrap_pyfunction!(check_fenced, module)?)?;
    module.add_function(wrap_pyfunction!(fence_sql, module)?)?;
    module.add_function(wrap_pyfunction!(callback_thread::disconnect, module)?)?;
    module.add_function(wrap_pyfunction!(process::note_fork, module)?)?;
    module.add_function(wrap_pyfunction!(process::works_in, module)?)
}
