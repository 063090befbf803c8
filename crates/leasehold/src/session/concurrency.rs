//! Limits a client's concurrent store requests. Lock requests (claims) and releases have separate
//! limits.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use leasehold_core::Moment;
use parking_lot::Mutex;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, SemaphorePermit};
use tokio::task::coop::{cooperative, unconstrained};
use tokio_util::sync::CancellationToken;

use super::HEALTHY_LATENCY;
use crate::clock;

/// With thousands of requests in flight, a busy store would grant the last claims after their
/// deadlines, and the client would have to release them again.
const MAX_IN_FLIGHT: usize = 512;

const MAX_STALL_TIMEOUT: Duration = Duration::from_secs(2);

/// Charges a whole request as one unit of Tokio's cooperative budget, when it completes.
///
/// Once a task has used its 128 units, its futures cannot even queue for a permit until the next
/// poll. A request normally uses several units, so a task awaiting 100,000 locks would poll nearly
/// all of them again for every few that it acquired.
pub(super) fn as_one_budget_unit<F: Future>(request: F) -> impl Future<Output = F::Output> {
    cooperative(unconstrained(request))
}

/// Limits concurrent calls to `Client::with_response_timeout`. Starting thousands of them and their
/// timers would keep the runtime too busy to read any response in time.
#[derive(Debug)]
pub(crate) struct Admission {
    free: Semaphore,
    rejected: Notify,
}

impl Default for Admission {
    fn default() -> Self {
        Self { free: Semaphore::new(MAX_IN_FLIGHT), rejected: Notify::new() }
    }
}

impl Admission {
    /// Waits for a permit in FIFO order. Returns `None` if the store has stopped responding.
    pub(crate) async fn admit(&self) -> Option<SemaphorePermit<'_>> {
        tokio::select! {
            biased;
            () = self.rejected.notified() => None,
            permit = self.free.acquire() => permit.ok(),
        }
    }

    pub(crate) fn reject_waiting(&self) {
        self.rejected.notify_waiters();
    }
}

#[derive(Debug, Default)]
pub(super) struct ConcurrencyLimit {
    round: Mutex<Round>,
    awaited: Notify,
}

/// A set of permits. If the requests that hold them all stall, a new round replaces it.
#[derive(Debug)]
struct Round {
    free: Arc<Semaphore>,
    /// When the stall timer was last reset: the last permit was taken, requests started waiting, or
    /// a request from an earlier round got a response.
    since: Moment,
    /// The next round starts this long after `since`.
    stall_timeout: Duration,
}

impl Default for Round {
    fn default() -> Self {
        let free = Arc::new(Semaphore::new(MAX_IN_FLIGHT));
        Self { free, since: clock::now(), stall_timeout: HEALTHY_LATENCY }
    }
}

impl ConcurrencyLimit {
    /// Waits for a permit in FIFO order. [`ConcurrencyLimit::watch`] must be running.
    pub(super) async fn permit(&self) -> OwnedSemaphorePermit {
        loop {
            let free = Arc::clone(&self.round.lock().free);
            // Polled only after the request has joined the semaphore's queue.
            let waits = poll_fn(|_| {
                self.awaited.notify_one();
                Poll::<()>::Pending
            });
            let permit = tokio::select! {
                biased;
                permit = free.acquire_owned() => permit,
                () = waits => continue,
            };
            // The semaphore is closed when a new round starts.
            if let Ok(permit) = permit {
                // Avoid the clock and the lock while permits remain, which is the common case.
                if permit.semaphore().available_permits() == 0 {
                    self.round.lock().since = clock::now();
                }
                return permit;
            }
        }
    }

    /// Like [`ConcurrencyLimit::permit`], but returns `None` once `ended` is cancelled, because
    /// `watch` has stopped by then.
    pub(super) async fn permit_until(
        &self,
        ended: &CancellationToken,
    ) -> Option<OwnedSemaphorePermit> {
        tokio::select! {
            biased;
            permit = self.permit() => Some(permit),
            () = ended.cancelled() => None,
        }
    }

    pub(super) fn record_response(&self, permit: &OwnedSemaphorePermit) {
        let mut round = self.round.lock();
        if Arc::ptr_eq(permit.semaphore(), &round.free) {
            round.stall_timeout = HEALTHY_LATENCY;
        } else {
            // This response shows that the earlier round is not hung. The current round's requests
            // may just be queued behind it at the server, so restart the stall timer.
            round.since = clock::now();
        }
    }

    /// Starts a new round of permits if no waiting request gets one within [`HEALTHY_LATENCY`].
    ///
    /// The requests that hold the old permits may be hung, because a cluster node is unreachable or
    /// their task is not polling them. A store that is merely slow keeps responding, so it gets no
    /// extra requests. Its first responses may be late, though, so each round waits twice as long
    /// as the previous one until a request from the current round gets a response.
    ///
    /// Waiting requests cannot do this themselves: they may not be polled either, and 100,000
    /// timers would be too expensive.
    pub(super) async fn watch(&self) {
        loop {
            let (free, stale) = {
                let round = self.round.lock();
                (Arc::clone(&round.free), round.since + round.stall_timeout)
            };
            if free.available_permits() > 0 {
                // No request is waiting, or it would have taken the permit.
                self.awaited.notified().await;
                self.round.lock().since = clock::now();
            } else if clock::now() < stale {
                clock::sleep_until(stale).await;
            } else {
                let mut round = self.round.lock();
                let stall_timeout = (round.stall_timeout * 2).min(MAX_STALL_TIMEOUT);
                *round = Round { stall_timeout, ..Round::default() };
                drop(round);
                free.close();
            }
        }
    }
}

#[cfg(test)]
#[cfg(feature = "simulation")]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use futures::future::join_all;
    use futures::poll;
    use tokio::time::{sleep, timeout};

    use super::*;

    fn watched_limit() -> Arc<ConcurrencyLimit> {
        clock::simulate();
        let limit = Arc::new(ConcurrencyLimit::default());
        let watching = Arc::clone(&limit);
        tokio::spawn(async move { watching.watch().await });
        limit
    }

    /// Returns the peak concurrency when latency grows up to `longest` times [`HEALTHY_LATENCY`].
    async fn peak_concurrency(longest: u32) -> u64 {
        let (limit, in_flight, peak) = (watched_limit(), AtomicU64::new(0), AtomicU64::new(0));
        let count = 4 * u32::try_from(MAX_IN_FLIGHT).unwrap();
        join_all((1..=count).map(async |number| {
            let permit = limit.permit().await;
            peak.fetch_max(in_flight.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
            // sleep: simulates a slow store.
            sleep(HEALTHY_LATENCY * longest * number / count).await;
            in_flight.fetch_sub(1, Ordering::Relaxed);
            drop(permit);
        }))
        .await;
        peak.into_inner()
    }

    /// A slow store that got all requests at once would respond after their deadlines, and the
    /// claims would retry forever.
    #[tokio::test(start_paused = true)]
    async fn a_slow_store_does_not_raise_the_limit() {
        assert_eq!(peak_concurrency(8).await, MAX_IN_FLIGHT as u64);
    }

    /// A claim may need several requests, which the server handles in arrival order, so the first
    /// claims hold their permits for a long time. Admitting ever more claims would overload the
    /// store.
    #[tokio::test(start_paused = true)]
    async fn a_backlogged_store_gets_few_extra_requests() {
        const SERVICE_TIME: Duration = Duration::from_millis(1);
        let (limit, in_flight, peak) = (watched_limit(), AtomicU64::new(0), AtomicU64::new(0));
        let free_at = Mutex::new(clock::now());
        join_all((0..8 * MAX_IN_FLIGHT).map(async |_| {
            let permit = limit.permit().await;
            peak.fetch_max(in_flight.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
            for _ in 0..2 {
                let responds_at = {
                    let mut free_at = free_at.lock();
                    *free_at = clock::now().max(*free_at) + SERVICE_TIME;
                    *free_at
                };
                clock::sleep_until(responds_at).await;
            }
            in_flight.fetch_sub(1, Ordering::Relaxed);
            limit.record_response(&permit);
        }))
        .await;
        let peak = peak.into_inner();
        assert!(peak < 4 * MAX_IN_FLIGHT as u64, "{peak} claims were in flight at once");
    }

    #[tokio::test(start_paused = true)]
    async fn hung_requests_do_not_block_others() {
        let limit = watched_limit();
        let _hanging = join_all((0..MAX_IN_FLIGHT).map(|_| limit.permit())).await;
        let later =
            timeout(HEALTHY_LATENCY * 3 / 2, join_all((0..MAX_IN_FLIGHT).map(|_| limit.permit())));
        later.await.expect("a full set of new permits should be issued soon");
    }

    /// A response must reset the stall timeout even while permits are free. Otherwise a lightly
    /// loaded client would be slow to detect the next outage.
    #[tokio::test(start_paused = true)]
    async fn a_response_resets_the_stall_timeout() {
        let limit = watched_limit();
        let _hanging = join_all((0..MAX_IN_FLIGHT).map(|_| limit.permit())).await;
        let completed = limit.permit().await;
        limit.record_response(&completed);
        drop(completed);
        let _hanging_later = join_all((0..MAX_IN_FLIGHT).map(|_| limit.permit())).await;
        let _permit = timeout(HEALTHY_LATENCY * 3 / 2, limit.permit())
            .await
            .expect("new permits should be issued soon");
    }

    #[tokio::test(start_paused = true)]
    async fn idle_time_does_not_increase_the_stall_timeout() {
        let limit = watched_limit();
        // sleep: instant on the simulated clock.
        sleep(MAX_STALL_TIMEOUT * 8).await;
        let _hanging = join_all((0..MAX_IN_FLIGHT).map(|_| limit.permit())).await;
        let _permit = timeout(HEALTHY_LATENCY * 3 / 2, limit.permit())
            .await
            .expect("new permits should be issued soon");
    }

    /// If only the oldest waiting claim had a timer, not polling it would block the whole client.
    #[tokio::test(start_paused = true)]
    async fn an_unpolled_claim_does_not_block_others() {
        let limit = watched_limit();
        let _hanging = join_all((0..MAX_IN_FLIGHT).map(|_| limit.permit())).await;
        // Reset the task's cooperative budget.
        tokio::task::yield_now().await;
        let mut unpolled = Box::pin(limit.permit());
        assert!(poll!(&mut unpolled).is_pending());
        let _permit = timeout(HEALTHY_LATENCY * 2, limit.permit())
            .await
            .expect("new permits should be issued");
    }
}
