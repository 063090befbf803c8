//! `Call`, an in-flight request, and `Bell`, which wakes an event loop when a call can progress.
//!
//! The Python caller polls the request's future on its own thread, so a lock that is immediately
//! available needs no thread switch.

use std::sync::Arc;
use std::task::{Poll, Wake, Waker};

use futures::future::BoxFuture;
use leasehold_binding::{Problem, Result, Runtime};
use leasehold_system::bell;
use parking_lot::Mutex;
use pyo3::prelude::*;
use serde_json::Value;

use crate::delegation::{begin_delegated, delegate, send_delegated};
use crate::process::{discard, is_forked, runtime, with_thread_locals};
use crate::releases::BackgroundReleases;
use crate::values::{json_to_python, seconds, to_exception};

/// Builds a call's Python result once the thread has the GIL.
pub(crate) type Outcome = Box<dyn FnOnce(Python<'_>) -> PyResult<Py<PyAny>> + Send>;
pub(crate) type Work = BoxFuture<'static, Result<Outcome>>;

/// A request whose work can be delegated to the engine thread.
pub(crate) trait Delegable: Send {
    fn work(self: Box<Self>) -> Work;

    /// Delegates the work, and returns the part that remains for the caller.
    fn delegated(self: Box<Self>, runtime: &'static Runtime, caller: Waker) -> Work;
}

enum Stage {
    Delegable(Box<dyn Delegable>),
    New(Work),
    Begun(Work),
}

impl Stage {
    /// Returns the work to poll. If it has not started yet, this first starts any calls that are
    /// queued for the engine thread, so that it cannot overtake them.
    fn into_work(self, runtime: &Runtime) -> Work {
        let work = match self {
            Self::Begun(work) => return work,
            Self::New(work) => work,
            Self::Delegable(request) => request.work(),
        };
        begin_delegated(runtime);
        work
    }
}

pub(crate) fn json(value: Value) -> Outcome {
    Box::new(move |py| json_to_python(py, &value))
}

/// An in-flight request. `wait` and `poll` return `...` while it is pending.
#[pyclass(frozen, module = "leasehold_native._native")]
pub(crate) struct Call {
    work: Mutex<Option<Stage>>,
    /// If set, abandoned work continues here instead of being dropped.
    releases: Option<BackgroundReleases>,
    may_be_ready: bool,
}

impl Call {
    fn new(stage: Stage, releases: Option<BackgroundReleases>) -> Self {
        Self { work: Mutex::new(Some(stage)), releases, may_be_ready: true }
    }

    /// Marks a call that cannot finish without waiting for the store. A blocking caller then skips
    /// the initial poll with the GIL held.
    pub(crate) fn needing_store(mut self) -> Self {
        self.may_be_ready = false;
        self
    }

    pub(crate) fn of(work: impl Future<Output = Result<Outcome>> + Send + 'static) -> Self {
        Self::new(Stage::New(Box::pin(work)), None)
    }

    pub(crate) fn delegable(request: impl Delegable + 'static) -> Self {
        Self::new(Stage::Delegable(Box::new(request)), None)
    }

    /// Creates a call that releases or finishes a hold. Its work runs even if it is never polled.
    pub(crate) fn lasting(
        work: impl Future<Output = Result<Outcome>> + Send + 'static,
        releases: BackgroundReleases,
    ) -> Self {
        Self::new(Stage::New(Box::pin(work)), Some(releases))
    }

    /// Delegates an unstarted acquisition or release to the engine. Returns whether it did.
    fn delegate(&self, runtime: &'static Runtime, caller: &Waker) -> bool {
        let stage = self.work.lock().take();
        let (stage, is_delegated) = match stage {
            Some(Stage::Delegable(request)) => {
                (Some(Stage::Begun(request.delegated(runtime, caller.clone()))), true)
            }
            Some(Stage::New(work)) if self.releases.is_some() => {
                (Some(Stage::Begun(Box::pin(delegate(runtime, work, caller.clone())))), true)
            }
            other => (other, false),
        };
        *self.work.lock() = stage;
        is_delegated
    }

    /// Polls with the GIL held. If the call is pending, waits up to `wait` without the GIL.
    fn advance(
        &self,
        py: Python<'_>,
        waker: &Waker,
        wait: Option<f64>,
        delegates: bool,
    ) -> Result<Poll<Result<Outcome>>> {
        let runtime = runtime()?;
        if delegates && with_thread_locals(|| Ok(self.delegate(runtime, waker)))? {
            return Ok(Poll::Pending);
        }
        let stage = self.work.lock().take();
        let stage = stage.ok_or_else(|| Problem::invalid("this call has already finished"))?;
        let mut work = with_thread_locals(|| Ok(stage.into_work(runtime)))?;
        let mut polled = Poll::Pending;
        if self.may_be_ready || wait.is_none() {
            polled = with_thread_locals(|| runtime.poll(work.as_mut(), waker))?;
        }
        if let (Poll::Pending, Some(wait)) = (&polled, wait) {
            let piece = async { tokio::time::timeout(seconds(wait), &mut work).await };
            let waited = py.detach(|| with_thread_locals(|| runtime.block_on(piece)))?;
            polled = waited.map_or(Poll::Pending, Poll::Ready);
        }
        if polled.is_pending() {
            *self.work.lock() = Some(Stage::Begun(work));
        }
        Ok(polled)
    }
}

fn result(py: Python<'_>, polled: Result<Poll<Result<Outcome>>>) -> PyResult<Py<PyAny>> {
    match polled {
        Ok(Poll::Pending) => Ok(py.Ellipsis()),
        Ok(Poll::Ready(Ok(outcome))) => outcome(py),
        Ok(Poll::Ready(Err(problem))) | Err(problem) => Err(to_exception(py, &problem)),
    }
}

#[pymethods]
impl Call {
    /// Blocks for at most `seconds`. Python handles signals between calls.
    fn wait(&self, py: Python<'_>, seconds: f64) -> PyResult<Py<PyAny>> {
        result(py, self.advance(py, Waker::noop(), Some(seconds), false))
    }

    /// Polls without blocking. The bell rings with `number` when it is time to poll again. With
    /// `delegates`, a new call may wait for [`Bell::send`] or about a millisecond.
    fn poll(
        &self,
        py: Python<'_>,
        bell: &Bell,
        number: u64,
        delegates: bool,
    ) -> PyResult<Py<PyAny>> {
        let waker = Waker::from(Arc::new(BellWaker(Arc::clone(&bell.0), number)));
        result(py, self.advance(py, &waker, None, delegates))
    }

    /// Signals that the caller may never poll again. An acquisition is withdrawn, while a release
    /// continues in the engine and can still be polled.
    fn abandon(&self) {
        if is_forked() {
            return;
        }
        let Some(stage) = self.work.lock().take() else { return };
        match (&self.releases, stage) {
            (Some(releases), Stage::New(work) | Stage::Begun(work)) => {
                let result = releases.spawn(work);
                *self.work.lock() = Some(Stage::Begun(result));
            }
            (_, stage) => discard(stage),
        }
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        if self.work.get_mut().is_some() {
            self.abandon();
            discard(self.work.get_mut().take());
        }
    }
}

/// Wakes an event loop by making a socket readable.
#[pyclass(frozen, module = "leasehold_native._native")]
pub(crate) struct Bell(Arc<BellState>);

struct BellState {
    numbers: Mutex<Vec<u64>>,
    bell: bell::Bell,
}

struct BellWaker(Arc<BellState>, u64);

impl Wake for BellWaker {
    fn wake(self: Arc<Self>) {
        let mut numbers = self.0.numbers.lock();
        if numbers.is_empty() {
            self.0.bell.ring();
        }
        numbers.push(self.1);
    }
}

#[pymethods]
impl Bell {
    #[new]
    fn new() -> PyResult<Self> {
        Ok(Self(Arc::new(BellState { numbers: Mutex::default(), bell: bell::Bell::new()? })))
    }

    fn fileno(&self) -> u64 {
        self.0.bell.socket()
    }

    /// Starts the delegated calls.
    #[staticmethod]
    fn send() {
        if !is_forked() {
            send_delegated();
        }
    }

    /// Returns the numbers of the woken calls, or `None` in a forked child.
    fn take(&self) -> Option<Vec<u64>> {
        if is_forked() {
            return None;
        }
        let mut numbers = self.0.numbers.lock();
        self.0.bell.silence();
        Some(std::mem::take(&mut numbers))
    }
}
