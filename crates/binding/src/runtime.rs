//! The engine thread, which renews holds in the background and never runs Python or JavaScript.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use leasehold::blocking;
use tokio::task::JoinHandle;

use crate::problem::Result;

/// One thread that serves any number of engines. Keep it alive while they have holds.
#[derive(Debug, Clone)]
pub struct Runtime(blocking::Client);

impl Runtime {
    /// Starts the thread.
    pub fn start() -> Result<Self> {
        // The in-memory store is never used. The blocking client is only here for its runtime,
        // which lets a single caller do its I/O on its own thread.
        Ok(Self(blocking::Client::open("memory:")?))
    }

    /// Blocks the current thread until `future` is ready.
    pub fn block_on<F: Future>(&self, future: F) -> Result<F::Output> {
        Ok(self.0.block_on(future)?)
    }

    /// Polls `future` once on the current thread. That is usually enough to acquire a file-based
    /// lock, or one that another task in this process hands over.
    pub fn poll<F: Future + ?Sized>(
        &self,
        mut future: Pin<&mut F>,
        waker: &Waker,
    ) -> Result<Poll<F::Output>> {
        let mut context = Context::from_waker(waker);
        self.block_on(poll_fn(|_| Poll::Ready(future.as_mut().poll(&mut context))))
    }

    /// Runs `task` in the background.
    pub fn spawn<F>(&self, task: F) -> Result<JoinHandle<F::Output>>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        Ok(self.0.spawn(task)?)
    }
}
