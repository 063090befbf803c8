//! Sends the requests of one moment as one request.
//!
//! A server needs more time to begin a script or a statement than to take a free key. So a busy
//! handle sends its claims in *batches*, and its releases too. A batch serves only the requests
//! that need no line. Each other request then goes alone, as it does if the handle is not busy.
//!
//! A batch waits for no timer and for no other batch. Its task only lets the tasks go first that
//! are ready to run.

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use leasehold_core::ClaimId;
use parking_lot::Mutex;
use tokio::runtime::{Handle, Id};

use super::failure::Failure;
use super::flight::{self, Flight};
use crate::error::ErrorKind;

/// A handle is busy if so many requests are under way. The next request then joins a batch.
const BUSY: usize = 2;
/// Fewer requests than this cost the server less if each of them goes alone.
const FEWEST: usize = 4;
/// The most requests in a batch. The server does nothing else for their keys meanwhile.
const MOST: usize = 64;

/// The answers to the requests of a batch, in their order. A request without an answer was not
/// served, and had no effect.
pub(crate) type BatchAnswers<A, S> = Result<Vec<Option<A>>, Failure<S>>;

type BatchFlight<A, S> = Flight<Arc<BatchAnswers<A, S>>>;

/// The batches of one kind of request `Q`, whose answer is an `A`. `S` is the sign of a failure.
pub(crate) struct Batches<Q, A, S> {
    under_way: AtomicUsize,
    state: Arc<Mutex<BatchState<Q, A, S>>>,
}

struct BatchState<Q, A, S> {
    /// The batch that was begun last.
    last: Option<Batch<Q, A, S>>,
    /// The batch of each claim, until the batch has ended.
    of_claims: HashMap<ClaimId, BatchFlight<A, S>>,
}

struct Batch<Q, A, S> {
    /// The runtime of its task. The runtime of another caller may stand still.
    runtime: Id,
    /// `None` after the task has taken them.
    requests: Arc<Mutex<Option<Vec<(ClaimId, Q)>>>>,
    flight: BatchFlight<A, S>,
}

/// A request that is under way, in a batch or alone, until this is dropped.
pub(crate) struct UnderWay<'a> {
    count: &'a AtomicUsize,
    /// Whether the request should try a batch first.
    pub(crate) is_among_many: bool,
}

impl Drop for UnderWay<'_> {
    fn drop(&mut self) {
        self.count.fetch_sub(1, Ordering::Relaxed);
    }
}

impl<Q, A, S> Batches<Q, A, S>
where
    Q: Send + 'static,
    A: Copy + Send + Sync + 'static,
    S: Clone + Default + Send + Sync + 'static,
{
    /// Counts a request. Call this for each request of this kind.
    pub(crate) fn begin(&self) -> UnderWay<'_> {
        let others = self.under_way.fetch_add(1, Ordering::Relaxed);
        UnderWay { count: &self.under_way, is_among_many: others >= BUSY }
    }

    /// Adds the request for a claim to a batch, and waits for its answer. With `None`, the request
    /// has to go alone. If the request begins a batch, `send` sends this batch.
    ///
    /// The batch goes on if the caller gives up: see [`Batches::outwait`].
    pub(crate) async fn ask<F>(
        &self,
        claim: ClaimId,
        request: Q,
        send: impl FnOnce(Vec<Q>) -> F + Send + 'static,
    ) -> Result<Option<A>, Failure<S>>
    where
        F: Future<Output = BatchAnswers<A, S>> + Send + 'static,
    {
        let Some((flight, at)) = self.join(claim, request, send) else { return Ok(None) };
        match flight.await.as_deref() {
            Some(Ok(answers)) => Ok(answers.get(at).copied().flatten()),
            Some(Err(failure)) if failure.kind.is_transient() => Err(failure.clone()),
            // The reason may be the key of another request. Alone, each request gets its own error.
            Some(Err(_)) => Ok(None),
            None => {
                let detail = "the runtime that sent the request was shut down; ask again";
                Err(Failure::new(ErrorKind::Unavailable, detail).outcome_unknown())
            }
        }
    }

    /// Waits until the batch with the request for a claim has ended, if there is such a batch.
    ///
    /// The caller of a claim may give up before the batch is sent. The release must not overtake
    /// the batch, because the claim would then hold until its lease ends.
    pub(crate) async fn outwait(&self, claim: ClaimId) {
        let flight = self.state.lock().of_claims.get(&claim).cloned();
        if let Some(flight) = flight {
            flight.await;
        }
    }

    /// The batch that now has the request, and the index of the request. `None` if the claim is
    /// still in an earlier batch.
    fn join<F>(
        &self,
        claim: ClaimId,
        request: Q,
        send: impl FnOnce(Vec<Q>) -> F + Send + 'static,
    ) -> Option<(BatchFlight<A, S>, usize)>
    where
        F: Future<Output = BatchAnswers<A, S>> + Send + 'static,
    {
        let runtime = Handle::current().id();
        let mut state = self.state.lock();
        let BatchState { last, of_claims } = &mut *state;
        if of_claims.contains_key(&claim) {
            return None;
        }
        if let Some(batch) = last.as_ref().filter(|batch| batch.runtime == runtime)
            && let Some(requests) = batch.requests.lock().as_mut()
            && requests.len() < MOST
        {
            requests.push((claim, request));
            of_claims.insert(claim, batch.flight.clone());
            return Some((batch.flight.clone(), requests.len() - 1));
        }
        let requests = Arc::new(Mutex::new(Some(vec![(claim, request)])));
        // The task cannot end before the claim is noted, because it needs the state for that.
        let flight = flight::begin(carry(Arc::clone(&self.state), Arc::clone(&requests), send));
        of_claims.insert(claim, flight.clone());
        *last = Some(Batch { runtime, requests, flight: flight.clone() });
        Some((flight, 0))
    }
}

/// The task of a batch.
async fn carry<Q, A, S, F: Future<Output = BatchAnswers<A, S>>>(
    state: Arc<Mutex<BatchState<Q, A, S>>>,
    requests: Arc<Mutex<Option<Vec<(ClaimId, Q)>>>>,
    send: impl FnOnce(Vec<Q>) -> F,
) -> Arc<BatchAnswers<A, S>> {
    // Tokio runs a new task before the other ready tasks, which may have requests too.
    tokio::task::yield_now().await;
    let requests = requests.lock().take().unwrap_or_default();
    let (claims, requests): (Vec<_>, Vec<_>) = requests.into_iter().unzip();
    let answers = if requests.len() < FEWEST { Ok(Vec::new()) } else { send(requests).await };
    let mut state = state.lock();
    for claim in &claims {
        state.of_claims.remove(claim);
    }
    Arc::new(answers)
}

impl<Q, A, S> Default for Batches<Q, A, S> {
    fn default() -> Self {
        let state = BatchState { last: None, of_claims: HashMap::new() };
        Self { under_way: AtomicUsize::new(0), state: Arc::new(Mutex::new(state)) }
    }
}

impl<Q, A, S> fmt::Debug for Batches<Q, A, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Batches")
    }
}

#[cfg(test)]
mod tests {
    use futures::future::{FutureExt as _, join_all};
    use futures::poll;
    use tokio::runtime::Builder;
    use tokio::sync::Semaphore;

    use super::*;

    type Numbers = Batches<u8, (u8, usize), ()>;

    fn id(number: u8) -> ClaimId {
        ClaimId::from_random([number; 16])
    }

    /// Answers each even number with itself and the size of its batch.
    fn serve(numbers: &[u8]) -> Vec<Option<(u8, usize)>> {
        let answer = |number: &u8| number.is_multiple_of(2).then_some((*number, numbers.len()));
        numbers.iter().map(answer).collect()
    }

    async fn ask(batches: &Numbers, number: u8) -> Option<(u8, usize)> {
        batches.ask(id(number), number, async |numbers| Ok(serve(&numbers))).await.unwrap()
    }

    #[test]
    fn a_request_goes_alone_while_few_are_under_way() {
        let batches = Numbers::default();
        for _ in 0..2 {
            let under_way = [(); 4].map(|()| batches.begin());
            assert_eq!(under_way.map(|request| request.is_among_many), [false, false, true, true]);
        }
    }

    #[tokio::test]
    async fn each_request_of_a_moment_gets_its_own_answer() {
        let batches = Numbers::default();
        let answers = join_all((0..70).map(|number| ask(&batches, number))).await;
        for (number, answer) in (0_u8..).zip(answers) {
            let size = if usize::from(number) < MOST { MOST } else { 70 - MOST };
            assert_eq!(answer, number.is_multiple_of(2).then_some((number, size)));
        }
        assert!(batches.state.lock().of_claims.is_empty());
        let few = join_all([0, 2, 4].map(|number| ask(&batches, number))).await;
        assert_eq!(few, [None; 3], "so few go alone");
    }

    #[tokio::test]
    async fn only_trouble_with_the_server_fails_all_requests() {
        let batches = Numbers::default();
        for (kind, is_told) in [(ErrorKind::Unavailable, true), (ErrorKind::Denied, false)] {
            let fail = async move |_| Err(Failure::new(kind, "").outcome_unknown());
            for answer in join_all((0..8).map(|n| batches.ask(id(n), n, fail))).await {
                let told = answer.map_err(|failure| failure.had_no_effect());
                assert_eq!(told, if is_told { Err(false) } else { Ok(None) }, "{kind:?}");
            }
        }
    }

    #[tokio::test]
    async fn a_release_waits_for_the_batch_of_its_claim_only() {
        let (batches, answer) = (Numbers::default(), Arc::new(Semaphore::new(0)));
        for number in 0..8 {
            let answer = Arc::clone(&answer);
            let send = async move |numbers: Vec<u8>| {
                drop(answer.acquire().await);
                Ok(serve(&numbers))
            };
            assert!(batches.ask(id(number), number, send).now_or_never().is_none());
        }
        assert_eq!(batches.outwait(id(8)).now_or_never(), Some(()));
        assert_eq!(ask(&batches, 0).now_or_never(), Some(None), "it is in a batch already");
        let mut outwaiting = Box::pin(batches.outwait(id(0)));
        for _ in 0..4 {
            assert!(poll!(&mut outwaiting).is_pending());
            tokio::task::yield_now().await;
        }
        answer.add_permits(1);
        outwaiting.await;
    }

    #[test]
    fn a_request_joins_no_batch_of_a_runtime_that_stands_still() {
        let batches = Numbers::default();
        let [idle, busy] = [(); 2].map(|()| Builder::new_current_thread().enable_time().build());
        let (idle, busy) = (idle.unwrap(), busy.unwrap());
        assert!(idle.block_on(async { ask(&batches, 100).now_or_never() }).is_none());
        busy.block_on(async {
            let asking = join_all((0..8).map(|number| ask(&batches, number)));
            let answers = tokio::time::timeout(std::time::Duration::from_mins(1), asking).await;
            assert_eq!(answers.expect("they have a batch of their own")[0], Some((0, 8)));
        });
    }
}
