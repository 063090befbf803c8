//! Limits the concurrent requests of a handle (one `RegisterStore` and its clones), and decides
//! when to batch them.

use std::time::Duration;

use leasehold_core::Moment;
use leasehold_store::clock;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};

/// The maximum number of unbatched requests in flight. Renewals have a separate limit of the same
/// size.
pub(crate) const MAX_CONCURRENT: usize = 32;
const MAX_CONCURRENT_BATCHED: usize = 256;
/// Up to this many requests are faster in parallel than in sequential batches.
const BATCHING_THRESHOLD: usize = 8;
/// How long batching continues after the handle was last busy. A batch's callers all resume
/// together, so without this delay the first of them would see no requests in flight.
const STAY_BUSY_FOR: Duration = Duration::from_millis(50);

/// How a request is sent to the service.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Route {
    /// Batched, if the handle is busy and the backend supports it.
    Batch,
    Unbatched,
    /// Unbatched, bypassing the backlog of the other routes.
    Renewal,
}

pub(crate) struct ConcurrencyLimiter {
    batched: Semaphore,
    single: Semaphore,
    renewals: Semaphore,
    busy_until: Mutex<Moment>,
}

impl ConcurrencyLimiter {
    pub(crate) fn new() -> Self {
        let [batched, single, renewals] =
            [MAX_CONCURRENT_BATCHED, MAX_CONCURRENT, MAX_CONCURRENT].map(Semaphore::new);
        Self { batched, single, renewals, busy_until: Mutex::default() }
    }

    /// Counts a request as in flight until the permit is dropped. Also returns whether to batch it.
    pub(crate) async fn begin(&self, route: Route) -> (Option<SemaphorePermit<'_>>, bool) {
        if route != Route::Batch {
            return (None, false);
        }
        let permit = self.batched.acquire().await.ok();
        let (now, mut busy_until) = (clock::now(), self.busy_until.lock());
        if MAX_CONCURRENT_BATCHED - self.batched.available_permits() > BATCHING_THRESHOLD {
            *busy_until = now + STAY_BUSY_FOR;
        }
        (permit, now < *busy_until)
    }

    pub(crate) async fn acquire_unbatched(&self, route: Route) -> Option<SemaphorePermit<'_>> {
        let permits = if route == Route::Renewal { &self.renewals } else { &self.single };
        permits.acquire().await.ok()
    }
}
