//! Lets a busy event loop delegate calls to the engine thread, which does not need the GIL.

use std::future::poll_fn;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};

use futures::future::{BoxFuture, FutureExt as _};
use leasehold_binding::{Gathering, Problem, Result, Runtime};
use parking_lot::Mutex;
use tokio::task::unconstrained;

/// Shared by all event loops, so that the process's calls start in order.
static GATHERING: Gathering<BoxFuture<'static, ()>> = Gathering::new();

struct Slot<T> {
    /// `None` once finished or cancelled.
    work: Option<BoxFuture<'static, Result<T>>>,
    result: Option<Result<T>>,
    caller: Waker,
    task: Option<Waker>,
}

/// The result of delegated work. Dropping it cancels the work immediately, like any other future.
pub(crate) struct Delegated<T>(Arc<Mutex<Slot<T>>>);

impl<T> Future for Delegated<T> {
    type Output = Result<T>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<T>> {
        let mut slot = self.0.lock();
        if slot.result.is_none() {
            slot.caller.clone_from(context.waker());
        }
        slot.result.take().map_or(Poll::Pending, Poll::Ready)
    }
}

impl<T> Drop for Delegated<T> {
    fn drop(&mut self) {
        let mut slot = self.0.lock();
        let (left, task) = ((slot.work.take(), slot.result.take()), slot.task.take());
        drop(slot);
        drop(left);
        if let Some(task) = task {
            task.wake();
        }
    }
}

/// Runs `work` on the engine thread, and wakes `caller` when it finishes.
pub(crate) fn delegate<T: Send + 'static>(
    runtime: &'static Runtime,
    work: BoxFuture<'static, Result<T>>,
    caller: Waker,
) -> Delegated<T> {
    let slot = Arc::new(Mutex::new(Slot { work: Some(work), result: None, caller, task: None }));
    let shared = Arc::clone(&slot);
    if let Some(gate) = GATHERING.add(poll_fn(move |context| advance(&shared, context)).boxed()) {
        let serving = GATHERING.serve(gate, || {
            tokio::spawn(do_next());
        });
        if runtime.spawn(serving).is_err() {
            begin_delegated(runtime);
        }
    }
    Delegated(slot)
}

async fn do_next() {
    let begin = |mut work: BoxFuture<'static, ()>| {
        // Bypass Tokio's cooperative budget, so that the first poll gets as far as it would on the
        // Python caller's thread.
        let ended = unconstrained(work.as_mut()).now_or_never();
        ended.is_none().then_some(work)
    };
    if let Some(Some(work)) = GATHERING.begin_next(begin) {
        work.await;
    }
}

fn advance<T>(shared: &Mutex<Slot<T>>, context: &mut Context<'_>) -> Poll<()> {
    let mut slot = shared.lock();
    slot.task.get_or_insert_with(|| context.waker().clone()).clone_from(context.waker());
    let Some(work) = &mut slot.work else { return Poll::Ready(()) };
    let result = ready!(AssertUnwindSafe(work).catch_unwind().poll_unpin(context));
    let bug = |_| Err(Problem::panicked());
    (slot.work, slot.task, slot.result) = (None, None, Some(result.unwrap_or_else(bug)));
    let caller = std::mem::replace(&mut slot.caller, Waker::noop().clone());
    drop(slot);
    caller.wake();
    Poll::Ready(())
}

pub(crate) fn send_delegated() {
    GATHERING.send();
}

/// Starts all delegated work now. Call this before starting other work, to preserve call order.
pub(crate) fn begin_delegated(runtime: &Runtime) {
    if GATHERING.is_open() {
        GATHERING.begin_all(|mut task| {
            if let Ok(Poll::Pending) = runtime.poll(task.as_mut(), Waker::noop()) {
                // Spawning only fails in a forked child, which has no delegated work.
                let _ = runtime.spawn(task);
            }
        });
    }
}
