//! Converts responses and problems to Python values.

use std::time::Duration;

use leasehold_binding::Problem;
use pyo3::IntoPyObjectExt as _;
use pyo3::exceptions::{PyRuntimeError, PySystemExit};
use pyo3::prelude::*;
use pyo3::types::PyDict;
use serde_json::Value;

use crate::shutdown::unless_exiting;

/// Converts a problem to a client exception. During exit, a daemon thread gets `SystemExit`.
pub(crate) fn to_exception(py: Python<'_>, problem: &Problem) -> PyErr {
    unless_exiting(|| client_exception(py, problem)).unwrap_or_else(|| PySystemExit::new_err(()))
}

/// Each interpreter has its own exception classes.
fn client_exception(py: Python<'_>, problem: &Problem) -> PyErr {
    let Ok(error_of) = py.import("leasehold_native").and_then(|it| it.getattr("error_of")) else {
        return PyRuntimeError::new_err(problem.detail.clone());
    };
    let made = json_to_python(py, &problem.answer()).and_then(|answer| error_of.call1((answer,)));
    made.map_or_else(|error| error, PyErr::from_value)
}

pub(crate) fn json_to_python(py: Python<'_>, value: &Value) -> PyResult<Py<PyAny>> {
    match value {
        Value::Null => Ok(py.None()),
        Value::Bool(truth) => truth.into_py_any(py),
        Value::Number(number) => match number.as_i128() {
            Some(whole) => whole.into_py_any(py),
            None => number.as_f64().into_py_any(py),
        },
        Value::String(text) => text.into_py_any(py),
        Value::Array(items) => {
            let items = items.iter().map(|item| json_to_python(py, item));
            items.collect::<PyResult<Vec<_>>>()?.into_py_any(py)
        }
        Value::Object(fields) => {
            let dict = PyDict::new(py);
            for (name, field) in fields {
                dict.set_item(name, json_to_python(py, field)?)?;
            }
            dict.into_py_any(py)
        }
    }
}

/// Converts seconds to a duration, clamped between zero and a century.
pub(crate) fn seconds(seconds: f64) -> Duration {
    const CENTURY: f64 = 100.0 * 365.0 * 86_400.0;
    Duration::try_from_secs_f64(seconds.clamp(0.0, CENTURY)).unwrap_or_default()
}
