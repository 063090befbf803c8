//! Limits how many claims of a client ask the store at the same time. The releases have a limit of
//! their own, by the same rule.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use leasehold_core::Moment;
use parking_lot::Mutex;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, SemaphorePermit};
use tokio::task::coop::{cooperative, unconstrained};
use tokio_util::sync::CancellationToken;

use super::PROMPT;
use crate::clock;

/// How many claims of a client ask the store at the same time, and how many releases. If thousands
/// did, a busy store would answer the last ones after their deadlines. It would give the locks for
/// nothing, and get the releases again.
const AT_ONCE: usize = 512;

/// The longest wait for a permit, before the permits in use count no more.
const LONGEST: Duration = Duration::from_secs(2);

/// Lets a request count as one step of its task, when it ends.
///
/// Tokio lets a task take 128 steps, and then its futures do nothing until the next poll of the
/// task. They cannot even begin to wait for a permit. Each request has several steps. So a task
/// that awaited 100,000 locks at once polled nearly all of them again for every few locks that it
/// got.
pub(super) fn in_one_step<F: Future>(request: F) -> impl Future<Output = F::Output> {
    cooperative(unconstrained(request))
}

/// Limits the requests that have a response timeout. Thousands of them would keep the runtime so
/// busy with their first steps and their timers that it read no answer in time.
#[derive(Debug)]
pub(crate) struct Admission {
    free: Semaphore,
    refused: Notify,
}

impl Default for Admission {
    fn default() -> Self {
        Self { free: Semaphore::new(AT_ONCE), refused: Notify::new() }
    }
}

impl Admission {
    /// Waits for a permit, in the order of the calls. `None` if the store has fallen silent.
    pub(crate) async fn admit(&self) -> Option<SemaphorePermit<'_>> {
        tokio::select! {
            biased;
            () = self.refused.notified() => None,
            permit = self.free.acquire() => permit.ok(),
        }
    }

    /// Ends the waits for a permit, because a request ahead of them has found the store silent.
    pub(crate) fn refuse_waiting(&self) {
        self.refused.notify_waiters();
    }
}

/// The limit for all claims of a client, or for all its releases.
#[derive(Debug, Default)]
pub(super) struct ConcurrencyLimit {
    round: Mutex<Round>,
    /// Notified by each request that has to wait.
    awaited: Notify,
}

/// Permits that count together.
#[derive(Debug)]
struct Round {
    free: Arc<Semaphore>,
    /// When the last free permit was taken, or when requests began to wait. Or when the store
    /// answered a request of an earlier round.
    since: Moment,
    /// How long requests wait since then before another round begins.
    patience: Duration,
}

impl Default for Round {
    fn default() -> Self {
        let free = Arc::new(Semaphore::new(AT_ONCE));
        Self { free, since: clock::now(), patience: PROMPT }
    }
}

impl ConcurrencyLimit {
    /// Waits for a permit to ask the store, in the order of the calls. Dropping the permit gives it
    /// back. [`ConcurrencyLimit::watch`] must run meanwhile.
    pub(super) async fn permit(&self) -> OwnedSemaphorePermit {
        loop {
            let free = Arc::clone(&self.round.lock().free);
            // This is polled after the request has got its place in the queue.
            let waits = poll_fn(|_| {
                self.awaited.notify_one();
                Poll::<()>::Pending
            });
            let permit = tokio::select! {
                biased;
                permit = free.acquire_owned() => permit,
                () = waits => continue,
            };
            // An error means that a new round has begun.
            if let Ok(permit) = permit {
                // Nobody needs this time while permits are left, and most clients never take all.
                if permit.semaphore().available_permits() == 0 {
                    self.round.lock().since = clock::now();
                }
                return permit;
            }
        }
    }

    /// Like [`ConcurrencyLimit::permit`], but returns `None` after `ended`, when nobody watches the
    /// limit.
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

    /// Notes that the store answered the request with this permit.
    pub(super) fn answered(&self, permit: &OwnedSemaphorePermit) {
        let mut round = self.round.lock();
        if Arc::ptr_eq(permit.semaphore(), &round.free) {
            round.patience = PROMPT;
        } else {
            // The requests of the earlier round do not hang. The requests of this round may be
            // behind them at the server.
            round.since = clock::now();
        }
    }

    /// Begins a new round if requests wait and none of them gets a permit within [`PROMPT`]. The
    /// permits in use then count no more. Their requests may hang, because a node of a cluster is
    /// away. Or nobody polls their futures, because their task waits for something else. A store
    /// that is only slow goes on answering, and gets no more requests.
    ///
    /// A slow store may give its first answers later than that. So each round waits twice as long
    /// for them as the round before, until the store answers a request of the present round.
    ///
    /// The requests cannot do this themselves, because nobody may poll those that wait, either. A
    /// timer for each of a hundred thousand requests would cost too much.
    pub(super) async fn watch(&self) {
        loop {
            let (free, stale) = {
                let round = self.round.lock();
                (Arc::clone(&round.free), round.since + round.patience)
            };
            if free.available_permits() > 0 {
                // No request waits, because it would have got this permit.
                self.awaited.notified().await;
                self.round.lock().since = clock::now();
            } else if clock::now() < stale {
                clock::sleep_until(stale).await;
            } else {
                let mut round = self.round.lock();
                let patience = (round.patience * 2).min(LONGEST);
                *round = Round { patience, ..Round::default() };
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

    /// A new limit, and a task that watches it.
    fn watched() -> Arc<ConcurrencyLimit> {
        clock::simulate();
        let limit = Arc::new(ConcurrencyLimit::default());
        let watching = Arc::clone(&limit);
        tokio::spawn(async move { watching.watch().await });
        limit
    }

    /// The most requests at the same time, if the last of them takes `longest` times as long as
    /// [`PROMPT`], and the others less.
    async fn most_at_once(longest: u32) -> u64 {
        let (limit, now, most) = (watched(), AtomicU64::new(0), AtomicU64::new(0));
        let count = 4 * u32::try_from(AT_ONCE).unwrap();
        join_all((1..=count).map(async |number| {
            let permit = limit.permit().await;
            most.fetch_max(now.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
            // sleep: the store answers slowly.
            sleep(PROMPT * longest * number / count).await;
            now.fetch_sub(1, Ordering::Relaxed);
            drop(permit);
        }))
        .await;
        most.into_inner()
    }

    /// Once, a slow store got all requests at once. It then answered after the deadlines, and the
    /// claims asked again without an end.
    #[tokio::test(start_paused = true)]
    async fn a_slow_store_gets_no_more_requests() {
        assert_eq!(most_at_once(8).await, AT_ONCE as u64);
    }

    /// A claim may need several requests, and a server handles the requests of all claims in the
    /// order of their arrival. So the first claims keep their permits for long. Once, more and more
    /// claims asked meanwhile, and the store was too slow for all of them.
    #[tokio::test(start_paused = true)]
    async fn a_store_that_answers_late_gets_few_more_requests() {
        const EACH: Duration = Duration::from_millis(1);
        let (limit, now, most) = (watched(), AtomicU64::new(0), AtomicU64::new(0));
        let free_at = Mutex::new(clock::now());
        join_all((0..8 * AT_ONCE).map(async |_| {
            let permit = limit.permit().await;
            most.fetch_max(now.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
            for _ in 0..2 {
                let answered = {
                    let mut free_at = free_at.lock();
                    *free_at = clock::now().max(*free_at) + EACH;
                    *free_at
                };
                clock::sleep_until(answered).await;
            }
            now.fetch_sub(1, Ordering::Relaxed);
            limit.answered(&permit);
        }))
        .await;
        let most = most.into_inner();
        assert!(most < 4 * AT_ONCE as u64, "{most} claims asked at the same time");
    }

    #[tokio::test(start_paused = true)]
    async fn requests_that_hang_hold_up_no_others() {
        let limit = watched();
        let _hanging = join_all((0..AT_ONCE).map(|_| limit.permit())).await;
        let later = timeout(PROMPT * 3 / 2, join_all((0..AT_ONCE).map(|_| limit.permit())));
        later.await.expect("a whole new round begins soon");
    }

    /// Once, the answer counted only if it came while all permits were taken. So a client with few
    /// claims after some trouble noticed the next trouble late.
    #[tokio::test(start_paused = true)]
    async fn an_answer_ends_the_patience_with_a_slow_store() {
        let limit = watched();
        let _hanging = join_all((0..AT_ONCE).map(|_| limit.permit())).await;
        let answered = limit.permit().await;
        limit.answered(&answered);
        drop(answered);
        let _hanging_later = join_all((0..AT_ONCE).map(|_| limit.permit())).await;
        let _permit =
            timeout(PROMPT * 3 / 2, limit.permit()).await.expect("a new round begins soon");
    }

    /// The client does nothing while permits are left.
    #[tokio::test(start_paused = true)]
    async fn a_calm_time_is_no_reason_for_more_patience() {
        let limit = watched();
        // sleep: the clock is simulated, and this takes no time.
        sleep(LONGEST * 8).await;
        let _hanging = join_all((0..AT_ONCE).map(|_| limit.permit())).await;
        let _permit =
            timeout(PROMPT * 3 / 2, limit.permit()).await.expect("a new round begins soon");
    }

    /// Once, only the claim that had waited longest had a timer. If nobody polled this claim, the
    /// client got no lock any more.
    #[tokio::test(start_paused = true)]
    async fn a_waiting_claim_that_nobody_polls_holds_up_no_others() {
        let limit = watched();
        let _hanging = join_all((0..AT_ONCE).map(|_| limit.permit())).await;
        // A task may poll only some futures before it has to yield.
        tokio::task::yield_now().await;
        let mut unpolled = Box::pin(limit.permit());
        assert!(poll!(&mut unpolled).is_pending());
        let _permit = timeout(PROMPT * 2, limit.permit()).await.expect("a new round begins");
    }
}
