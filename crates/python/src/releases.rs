//! Finishes a release in the background if its Python caller was cancelled or interrupted.

use std::task::{Poll, Waker};
use std::time::Duration;

use futures::future::{BoxFuture, ready};
use leasehold_binding::{Problem, Result};
use tokio::sync::watch;

use crate::process::{runtime, with_thread_locals};

const CLOSE_TIMEOUT: Duration = Duration::from_secs(3);

/// Tracks an engine's background releases. Each one holds a receiver of this channel while it runs,
/// so `closed` waits for all of them. The value counts how often the engine was closed.
#[derive(Clone, Default)]
pub(crate) struct BackgroundReleases(watch::Sender<u64>);

impl BackgroundReleases {
    /// Finishes `work` on the engine thread. The returned future only awaits the result.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        mut work: BoxFuture<'static, Result<T>>,
    ) -> BoxFuture<'static, Result<T>> {
        let begun = with_thread_locals(move || -> Result<BoxFuture<'static, Result<T>>> {
            let runtime = runtime()?;
            // A file-based lock is released immediately, without another thread.
            if let Poll::Ready(result) = runtime.poll(work.as_mut(), Waker::noop())? {
                return Ok(Box::pin(ready(result)));
            }
            let running = self.0.subscribe();
            let task = runtime.spawn(async move {
                let _running = running;
                work.await
            })?;
            let bug = |_| Problem::panicked();
            Ok(Box::pin(async move { task.await.map_err(bug)? }))
        });
        begun.unwrap_or_else(|problem| Box::pin(ready(Err(problem))))
    }

    pub(crate) fn close_count(&self) -> u64 {
        *self.0.borrow()
    }

    /// Waits for the background releases before the engine closes. Closing the session earlier
    /// could keep a job run's result from being recorded.
    pub(crate) async fn finish(&self) {
        self.0.send_modify(|close_count| *close_count += 1);
        let _ = tokio::time::timeout(CLOSE_TIMEOUT, self.0.closed()).await;
    }
}
