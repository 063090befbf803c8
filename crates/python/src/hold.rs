//! A hold, for Python.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Waker};

use futures::future::BoxFuture;
use leasehold_binding as binding;
use parking_lot::Mutex;
use pyo3::IntoPyObjectExt as _;
use pyo3::prelude::*;
use serde_json::Value;

use crate::call::{Call, Outcome, json};
use crate::courier::LossWaker;
use crate::process::{discard, is_forked};

/// In a forked child, the client calls only `remaining`.
#[pyclass(frozen, module = "leasehold_native._native")]
pub(crate) struct Hold {
    /// `None` only while it is dropped.
    inner: Option<Arc<binding::Hold>>,
    #[pyo3(get)]
    fence: u64,
    loss: Mutex<Option<BoxFuture<'static, ()>>>,
    is_released: AtomicBool,
}

impl Hold {
    pub(crate) fn of(hold: binding::Hold) -> Self {
        let (loss, is_released) = Default::default();
        Self { fence: hold.fence(), inner: Some(Arc::new(hold)), loss, is_released }
    }

    pub(crate) fn outcome(hold: binding::Hold) -> Outcome {
        Box::new(move |py| Self::of(hold).into_py_any(py))
    }

    pub(crate) fn hold(&self) -> &Arc<binding::Hold> {
        self.inner.as_ref().expect("only the drop takes it")
    }

    /// The hold, whose loss concerns nobody from now on.
    fn ending(&self) -> Arc<binding::Hold> {
        // The end of a function may run code of Python, so the lock is released first.
        let loss = self.loss.lock().take();
        drop(loss);
        Arc::clone(self.hold())
    }
}

#[pymethods]
impl Hold {
    fn remaining(&self) -> f64 {
        if is_forked() { 0.0 } else { self.hold().remaining().as_secs_f64() }
    }

    /// Lets the courier call `tell` at the loss. This needs no task.
    fn watch(&self, tell: Py<PyAny>) {
        let waker = Waker::from(Arc::new(LossWaker(tell)));
        let mut loss: BoxFuture<'static, ()> = Box::pin(self.hold().lost());
        if loss.as_mut().poll(&mut Context::from_waker(&waker)).is_ready() {
            waker.wake();
        } else {
            *self.loss.lock() = Some(loss);
        }
    }

    fn release(&self) -> Call {
        let releasing = self.ending().release();
        self.is_released.store(true, Ordering::Relaxed);
        Call::of(async move { Ok(json(releasing.await.into())) })
    }

    fn end(&self, ok: bool, code: Option<i32>) -> Call {
        let hold = self.ending();
        Call::of(async move { hold.end(Some(ok), code)?.await.map(|()| json(Value::Null)) })
    }

    fn proclaim(&self, note: String) -> Call {
        let hold = Arc::clone(self.hold());
        Call::of(async move { hold.proclaim(&note).await.map(|()| json(Value::Null)) })
    }

    fn detach(&self) -> Call {
        let hold = self.ending();
        Call::of(async move { hold.detach().map(|token| json(token.into())) })
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        // Only memory is left of a released hold, and `discard` costs a system call.
        if !*self.is_released.get_mut() || self.loss.get_mut().is_some() {
            discard((self.inner.take(), self.loss.get_mut().take()));
        }
    }
}
