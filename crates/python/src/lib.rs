//! The extension module of the Python package `leasehold_native`. `leasehold_client` is its only
//! user, and `leasehold_native/_native.pyi` has its types.
//!
//! No thread that renews a hold ever takes the GIL. A request is a future that its caller polls
//! (`call.rs`), and a thread of its own brings log lines and losses to Python (`courier.rs`).

mod call;
mod courier;
mod engine;
mod hold;
mod process;
mod values;

use std::path::PathBuf;

use leasehold_binding::{fence, log};
use pyo3::prelude::*;

use crate::values::raised;

/// Names the functions that make an exception from a problem, log a line, and signal a loss.
#[pyfunction]
fn connect(error_of: Py<PyAny>, logs: Py<PyAny>, loses: Py<PyAny>, with_debug: bool) {
    values::ERROR_OF.get_or_init(|| error_of);
    courier::RECEIVERS.get_or_init(|| (logs, loses));
    log::forward(courier::log);
    log::set_debug(with_debug);
}

#[pyfunction]
fn default_store(py: Python<'_>) -> PyResult<String> {
    leasehold_binding::default_store().map_err(|problem| raised(py, &problem))
}

#[pyfunction]
fn write_fenced(py: Python<'_>, path: PathBuf, token: u64, contents: &[u8]) -> PyResult<()> {
    process::begin_to_work();
    py.detach(move || fence::write(&path, token, contents)).map_err(|problem| raised(py, &problem))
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
    fence::sql(dialect, schema, table, key, column).map_err(|problem| raised(py, &problem))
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
    module.add_function(wrap_pyfunction!(connect, module)?)?;
    module.add_function(wrap_pyfunction!(default_store, module)?)?;
    module.add_function(wrap_pyfunction!(write_fenced, module)?)?;
    module.add_function(wrap_pyfunction!(fence_sql, module)?)?;
    module.add_function(wrap_pyfunction!(courier::dismiss_courier, module)?)?;
    module.add_function(wrap_pyfunction!(process::works_in, module)?)
}
