//! The thread that renews the holds. It runs no code of the host language.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use leasehold::blocking;
use tokio::task::JoinHandle;

use crate::problem::Result;

/// One thread for any number of engines. Keep it as long as they have holds.
#[derive(Debug, Clone)]
pub struct Runtime(blocking::Client);

impl Runtime {
    /// Starts the thread.
    pub fn start() -> Result<Self> {
        // Only the runtime of this client is used. It lets a lone caller do its own IO.
        Ok(Self(blocking::Client::open("memory:")?))
    }

    /// Blocks this thread until `future` is ready.
    pub fn block_on<F: Future>(&self, future: F) -> Result<F::Output> {
        Ok(self.0.block_on(future)?)
    }

    /// Polls `future` once on this thread. A lock in a file is usually ready then, and so is a hold
    /// that passes from task to task.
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
