//! Shares one attempt to connect, log in or resume a session among several callers.
//!
//! An attempt runs as a task, so it continues when a caller is cancelled. Callers with a short TTL
//! have short deadlines, and an attempt that was cancelled with each caller might never succeed.

use std::collections::HashMap;
use std::fmt;
use std::hash::Hash;

use futures::future::{BoxFuture, FutureExt, Shared};
use parking_lot::Mutex;
use tokio_util::task::AbortOnDropHandle;

/// An attempt's result, shared by all its callers. `None` if the task panicked or its runtime shut
/// down.
pub type Flight<T> = Shared<BoxFuture<'static, Option<T>>>;

/// Starts an attempt. It is aborted when the last reference to its result is dropped.
pub fn begin<T>(attempt: impl Future<Output = T> + Send + 'static) -> Flight<T>
where
    T: Clone + Send + Sync + 'static,
{
    let task = AbortOnDropHandle::new(tokio::spawn(attempt));
    async move { task.await.ok() }.boxed().shared()
}

/// Deduplicates attempts, so that at most one runs per key `K`.
pub struct Flights<K, T, E>(Mutex<HashMap<K, Flight<Result<T, E>>>>);

impl<K, T, E> Flights<K, T, E>
where
    K: Clone + Eq + Hash,
    T: Clone + Send + Sync + 'static,
    E: Clone + Send + Sync + 'static,
{
    /// Joins the current attempt for `what`, or starts one.
    pub async fn join<F>(&self, what: &K, attempt: impl Fn() -> F) -> Result<T, E>
    where
        F: Future<Output = Result<T, E>> + Send + 'static,
    {
        let flight = {
            let mut flights = self.0.lock();
            // All callers may have given up before the last attempt finished. Its success is still
            // useful, but a stale error is not.
            let last = flights.get(what).and_then(|last| last.clone().now_or_never());
            if matches!(last, Some(None | Some(Err(_)))) {
                flights.remove(what);
            }
            flights.entry(what.clone()).or_insert_with(|| begin(attempt())).clone()
        };
        let outcome = flight.clone().await;
        self.ended(what, &flight);
        match outcome {
            Some(outcome) => outcome,
            // Run inline, so that the caller sees the panic or the runtime's shutdown error.
            None => attempt().await,
        }
    }

    /// Discards the last attempt for `what`, so that its result is not kept if all its callers have
    /// given up.
    pub fn forget(&self, what: &K) {
        let last = self.0.lock().remove(what);
        drop(last);
    }

    /// Returns whether there are no attempts and no stored results.
    pub fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    fn ended(&self, what: &K, flight: &Flight<Result<T, E>>) {
        let mut flights = self.0.lock();
        if flights.get(what).is_some_and(|present| present.ptr_eq(flight)) {
            flights.remove(what);
        }
    }
}

impl<K, T, E> Default for Flights<K, T, E> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K, T, E> fmt::Debug for Flights<K, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Flights")
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::sync::Notify;

    use super::*;

    /// A login takes longer than each caller's deadline.
    #[tokio::test]
    async fn an_attempt_goes_on_when_its_callers_give_up() {
        let (flights, answer) = (Flights::<(), usize, ()>::default(), Arc::new(Notify::new()));
        let begun = Arc::new(AtomicUsize::new(0));
        let attempt = || {
            let (answer, begun) = (Arc::clone(&answer), Arc::clone(&begun));
            async move {
                let number = begun.fetch_add(1, Ordering::SeqCst);
                answer.notified().await;
                Ok(number)
            }
        };
        for _ in 0..3 {
            let mut caller = Box::pin(flights.join(&(), attempt));
            assert_eq!(futures::poll!(&mut caller), std::task::Poll::Pending);
            tokio::task::yield_now().await;
        }
        answer.notify_one();
        assert_eq!(flights.join(&(), attempt).await, Ok(0), "the first attempt");
        answer.notify_one();
        assert_eq!(flights.join(&(), attempt).await, Ok(1), "a new one after its end");
    }

    #[tokio::test]
    async fn an_old_error_is_not_given_to_a_new_caller() {
        let flights = Flights::<(), (), usize>::default();
        let tries = Arc::new(AtomicUsize::new(0));
        let attempt = || {
            let tries = Arc::clone(&tries);
            async move { Err(tries.fetch_add(1, Ordering::SeqCst)) }
        };
        let mut caller = Box::pin(flights.join(&(), attempt));
        assert_eq!(futures::poll!(&mut caller), std::task::Poll::Pending);
        tokio::task::yield_now().await;
        drop(caller);
        assert_eq!(flights.join(&(), attempt).await, Err(1));
    }

    /// Retrying in a task would panic again, and the caller would never learn why.
    #[tokio::test]
    #[should_panic(expected = "no timer")]
    async fn a_panic_reaches_the_caller() {
        let flights = Flights::<(), (), ()>::default();
        let _ = flights.join(&(), async || panic!("no timer")).await;
    }
}
