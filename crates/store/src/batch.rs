//! Combines concurrent requests into one.
//!
//! Starting a script or statement costs a server more than taking a free key, so a busy `Store`
//! instance sends its claims (lock requests) and releases in *batches*. A batch serves only
//! requests that need no queue. Any other request is then sent individually, as it is when the
//! instance is not busy.
//!
//! A batch is sent once the other ready tasks have run, without a timer. It runs as a separate
//! task, so a caller that is not being polled cannot block the others.
//!
//! Responses to several batches often arrive together. They wake their callers one batch at a time,
//! so that the server can work on the first batch's next requests while the other callers run.
//!
//! A disk flush takes much longer than a request, so batches that wait for one use *group commit*:
//! each collects requests until the previous batch has its response. The backlog then waits in the
//! client, where a renewal can overtake it.

use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use leasehold_core::ClaimId;
use parking_lot::Mutex;
use tokio::runtime::{Handle, Id};
use tokio::task::yield_now;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::AbortOnDropHandle;

use super::failure::Failure;
use crate::error::ErrorKind;

/// The next request is batched if this many are in flight, or if the last batch had several
/// responses.
const BUSY_THRESHOLD: usize = 2;
/// Below this size, individual requests cost the server less than a batch.
const MIN_BATCH_SIZE: usize = 4;
/// With this many requests in flight, the server stays busy while a batch waits its turn.
const BACKLOG_THRESHOLD: usize = 16;

/// When a batch waits for the previous batch.
#[derive(Clone, Copy)]
enum WaitPolicy {
    Never,
    BehindBacklog,
    Always,
}

/// The responses to a batch's requests, in order.
///
/// `None` means that the request was not served and had no effect. A failure applies to all
/// requests.
pub type BatchAnswers<A, S> = Result<Vec<Option<A>>, Failure<S>>;

/// Batches requests of type `Q`, whose responses are of type `A`. For `S`, see [`Failure`].
pub struct Batches<Q, A, S> {
    most: usize,
    wait_policy: WaitPolicy,
    in_flight: AtomicUsize,
    /// Each completed batch keeps a weak reference to this until its callers have run.
    completed: Arc<()>,
    /// Whether the last finished batch had several responses. Its callers resume together, and the
    /// first of them would otherwise see no other request in flight.
    last_was_useful: AtomicBool,
    /// Oldest first. Finished batches are removed when the next one starts.
    begun: Mutex<Vec<Batch<Q, A, S>>>,
}

struct Batch<Q, A, S> {
    /// The runtime of the batch's task. Callers on other runtimes do not join the batch, because
    /// this runtime may be stalled.
    runtime: Id,
    claims: Vec<ClaimId>,
    /// Cancelled when the task finishes or all callers have given up.
    ended: CancellationToken,
    turn: Option<BatchTurn>,
    task: Weak<BatchTask<Q, A, S>>,
}

#[derive(Clone)]
struct BatchTurn {
    /// Cancelled when the previous batch finishes.
    after: Option<CancellationToken>,
    /// Cancelled when an earlier batch fails. All batches are then sent at once, because each would
    /// otherwise add its timeout to the next one's wait.
    failed: CancellationToken,
}

/// A batch's task, which its callers share. It is aborted when the last caller gives up.
struct BatchTask<Q, A, S> {
    content: Arc<BatchContent<Q, A, S>>,
    ended: CancellationToken,
    _ends: (AbortOnDropHandle<()>, DropGuard),
}

struct BatchContent<Q, A, S> {
    /// `None` after the task has taken the requests.
    requests: Mutex<Option<Vec<Q>>>,
    responses: OnceLock<BatchAnswers<A, S>>,
}

/// Counts a batched or individual request as in flight until this is dropped.
#[derive(Debug)]
pub struct UnderWay<'a> {
    count: &'a AtomicUsize,
    /// Whether the request should try a batch first.
    pub is_among_many: bool,
}

impl Drop for UnderWay<'_> {
    fn drop(&mut self) {
        self.count.fetch_sub(1, Ordering::Relaxed);
    }
}

impl<Q, A, S> Batches<Q, A, S>
where
    Q: Send + 'static,
    A: Clone + Send + Sync + 'static,
    S: Clone + Default + Send + Sync + 'static,
{
    #[must_use]
    /// Creates batches of at most `most` requests.
    pub fn of_at_most(most: usize) -> Self {
        let (in_flight, last_was_useful) = (AtomicUsize::new(0), AtomicBool::new(false));
        let (completed, begun) = (Arc::default(), Mutex::default());
        Self { most, wait_policy: WaitPolicy::Never, in_flight, completed, last_was_useful, begun }
    }

    /// Creates batches for group commit. Each is sent when the previous one has its response,
    /// however small it is, so a batch must never wait for a key.
    #[must_use]
    pub fn in_turns(most: usize) -> Self {
        Self { wait_policy: WaitPolicy::Always, ..Self::of_at_most(most) }
    }

    /// Creates batches for a server that responds to a backlog one request at a time.
    ///
    /// The follow-up requests would then also arrive one at a time and never form a batch. While
    /// many requests are in flight, each batch therefore waits for the previous one, unless that
    /// one is full. A batch must never wait for a key.
    #[must_use]
    pub fn in_turns_behind_backlog(most: usize) -> Self {
        Self { wait_policy: WaitPolicy::BehindBacklog, ..Self::of_at_most(most) }
    }

    /// Counts a request as in flight. Call this for every request of this type.
    pub fn begin(&self) -> UnderWay<'_> {
        let others = self.in_flight.fetch_add(1, Ordering::Relaxed);
        let is_among_many =
            others >= BUSY_THRESHOLD || self.last_was_useful.load(Ordering::Relaxed);
        UnderWay { count: &self.in_flight, is_among_many }
    }

    /// Adds a claim's request to a batch and waits for its response. Returns `None` if the request
    /// must be sent individually.
    ///
    /// If the request starts a new batch, `send` is used to send it. If the caller is cancelled,
    /// the batch continues for its other callers: see [`Batches::outwait`].
    pub async fn ask<F>(
        &self,
        claim: ClaimId,
        request: Q,
        send: impl FnOnce(Vec<Q>) -> F + Send + 'static,
    ) -> Result<Option<A>, Failure<S>>
    where
        F: Future<Output = BatchAnswers<A, S>> + Send + 'static,
    {
        let (task, at) = self.join(claim, request, send);
        task.ended.cancelled().await;
        match task.content.responses.get() {
            Some(Ok(responses)) => {
                self.last_was_useful.store(responses.len() > 1, Ordering::Relaxed);
                Ok(responses.get(at).cloned().flatten())
            }
            Some(Err(failure)) => Err(failure.clone()),
            None => {
                let detail = "the runtime that sent the request was shut down. Try again";
                Err(Failure::new(ErrorKind::Unavailable, detail).outcome_unknown())
            }
        }
    }

    /// Waits until every batch that contains a request for the claim has finished.
    ///
    /// A caller may be cancelled before its batch is sent. Its release must not overtake the batch,
    /// or the claim would hold until its lease expires.
    pub async fn outwait(&self, claim: ClaimId) {
        let ends: Vec<_> = {
            let begun = self.begun.lock();
            let its_own = begun.iter().filter(|batch| batch.claims.contains(&claim));
            its_own.map(|batch| batch.ended.clone()).collect()
        };
        for ended in ends {
            ended.cancelled().await;
        }
    }

    /// Returns the batch's task and the request's index in it.
    fn join<F>(
        &self,
        claim: ClaimId,
        request: Q,
        send: impl FnOnce(Vec<Q>) -> F + Send + 'static,
    ) -> (Arc<BatchTask<Q, A, S>>, usize)
    where
        F: Future<Output = BatchAnswers<A, S>> + Send + 'static,
    {
        let runtime = Handle::current().id();
        let mut begun = self.begun.lock();
        if let Some(last) = begun.last_mut()
            && last.runtime == runtime
            && last.claims.len() < self.most
            && let Some(task) = last.task.upgrade()
            && let Some(requests) = task.content.requests.lock().as_mut()
        {
            requests.push(request);
            last.claims.push(claim);
            return (Arc::clone(&task), requests.len() - 1);
        }
        begun.retain(|batch| !batch.ended.is_cancelled());
        let mut before = begun.iter().rfind(|batch| batch.runtime == runtime);
        let takes_turn = match self.wait_policy {
            WaitPolicy::Never => false,
            WaitPolicy::BehindBacklog => {
                // Do not wait behind a full batch, because one batch per round trip would leave a
                // distant server idle.
                before = before.filter(|batch| batch.claims.len() < self.most);
                self.in_flight.load(Ordering::Relaxed) >= BACKLOG_THRESHOLD
            }
            WaitPolicy::Always => true,
        };
        let turn = takes_turn.then(|| {
            let failed = before.and_then(|batch| Some(batch.turn.as_ref()?.failed.clone()));
            let failed = failed.filter(|failed| !failed.is_cancelled()).unwrap_or_default();
            BatchTurn { after: before.map(|batch| batch.ended.clone()), failed }
        });
        let completed = Arc::clone(&self.completed);
        let task = Arc::new(BatchTask::begin(request, self.most, turn.clone(), completed, send));
        let (mut claims, ended) = (Vec::with_capacity(self.most), task.ended.clone());
        claims.push(claim);
        begun.push(Batch { runtime, claims, ended, turn, task: Arc::downgrade(&task) });
        (task, 0)
    }
}

impl<Q: Send + 'static, A: Send + Sync + 'static, S: Send + Sync + 'static> BatchTask<Q, A, S> {
    fn begin<F>(
        first: Q,
        most: usize,
        turn: Option<BatchTurn>,
        completed: Arc<()>,
        send: impl FnOnce(Vec<Q>) -> F + Send + 'static,
    ) -> Self
    where
        F: Future<Output = BatchAnswers<A, S>> + Send + 'static,
    {
        let mut requests = Vec::with_capacity(most);
        requests.push(first);
        let requests = Mutex::new(Some(requests));
        let content = Arc::new(BatchContent { requests, responses: OnceLock::new() });
        let ended = CancellationToken::new();
        let (own, ends) = (Arc::clone(&content), ended.clone().drop_guard());
        let task = tokio::spawn(async move {
            if let Some(BatchTurn { after: Some(after), failed }) = &turn {
                failed.run_until_cancelled(after.cancelled()).await;
            }
            // Tokio runs a new task first, so yield to let other ready tasks add their requests.
            yield_now().await;
            let requests = own.requests.lock().take().unwrap_or_default();
            let responses = if requests.len() < MIN_BATCH_SIZE && turn.is_none() {
                Ok(Vec::new())
            } else {
                // Boxed, because Tokio copies a new task's future several times.
                Box::pin(send(requests)).await
            };
            if let (Err(_), Some(turn)) = (&responses, &turn) {
                turn.failed.cancel();
            }
            // Let the callers of earlier completed batches run first. This yields once per batch
            // instead of waiting in a queue, so that a stalled runtime cannot block the others.
            let (ahead, _counted) = (Arc::weak_count(&completed), Arc::downgrade(&completed));
            for _ in 0..ahead {
                yield_now().await;
            }
            own.responses.get_or_init(|| responses);
            drop(ends);
            // Stay counted until this batch's callers have run.
            yield_now().await;
        });
        // A stalled runtime does not drop an aborted task, so a second guard is needed.
        Self { content, _ends: (AbortOnDropHandle::new(task), ended.clone().drop_guard()), ended }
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
    use tokio::task::JoinSet;

    use super::*;

    type Numbers = Batches<u8, (u8, usize), ()>;

    const MOST: usize = 64;

    fn id(number: u8) -> ClaimId {
        ClaimId::from_random([number; 16])
    }

    /// Responds to each even number with that number and the batch size.
    fn serve(numbers: &[u8]) -> Vec<Option<(u8, usize)>> {
        let answer = |number: &u8| number.is_multiple_of(2).then_some((*number, numbers.len()));
        numbers.iter().map(answer).collect()
    }

    async fn ask(batches: &Numbers, number: u8) -> Option<(u8, usize)> {
        batches.ask(id(number), number, async |numbers| Ok(serve(&numbers))).await.unwrap()
    }

    #[test]
    fn a_request_goes_alone_while_few_are_under_way() {
        let batches = Numbers::of_at_most(MOST);
        for _ in 0..2 {
            let in_flight = [(); 4].map(|()| batches.begin());
            assert_eq!(in_flight.map(|request| request.is_among_many), [false, false, true, true]);
        }
    }

    #[tokio::test]
    async fn each_request_of_a_moment_gets_its_own_answer() {
        let batches = Numbers::of_at_most(MOST);
        let responses = join_all((0..70).map(|number| ask(&batches, number))).await;
        for (number, answer) in (0_u8..).zip(responses) {
            let size = if usize::from(number) < MOST { MOST } else { 70 - MOST };
            assert_eq!(answer, number.is_multiple_of(2).then_some((number, size)));
        }
        let few = join_all([0, 2, 4].map(|number| ask(&batches, number))).await;
        assert_eq!(few, [None; 3], "so few go alone");
        assert_eq!(batches.begun.lock().len(), 1);
    }

    #[tokio::test]
    async fn a_handle_is_busy_until_a_batch_is_too_small() {
        let batches = Numbers::of_at_most(MOST);
        join_all((0..8).map(|number| ask(&batches, number))).await;
        assert!(batches.begin().is_among_many);
        assert_eq!(ask(&batches, 0).await, None);
        assert!(!batches.begin().is_among_many);
    }

    #[tokio::test]
    async fn the_server_gets_work_before_all_answered_callers_have_run() {
        const SIZE: u8 = 8;
        let batches = Arc::new(Numbers::of_at_most(SIZE.into()));
        let (answer, events) = (Arc::new(Semaphore::new(0)), Arc::new(Mutex::new(String::new())));
        let mut callers = JoinSet::new();
        for number in 0..4 * SIZE {
            let (batches, answer) = (Arc::clone(&batches), Arc::clone(&answer));
            let (events, own) = (Arc::clone(&events), Arc::clone(&events));
            let send = async move |numbers: Vec<u8>| {
                own.lock().push('S');
                drop(answer.acquire().await);
                Ok(serve(&numbers))
            };
            callers.spawn(async move {
                batches.ask(id(number), number, send.clone()).await.unwrap();
                events.lock().push('c');
                batches.ask(id(number), number, send).await.unwrap();
            });
        }
        while events.lock().len() < 4 {
            yield_now().await;
        }
        events.lock().clear();
        answer.add_permits(4);
        callers.join_all().await;
        let events = events.lock();
        assert!(events.find('S').unwrap() <= 2 * usize::from(SIZE), "sends and callers: {events}");
    }

    #[tokio::test]
    async fn batches_take_turns_until_one_fails() {
        let (batches, answer) = (Numbers::in_turns(4), Arc::new(Semaphore::new(0)));
        let (sizes, mut callers) = (Arc::new(Mutex::new(Vec::new())), Vec::new());
        let settle = async || {
            for _ in 0..16 {
                yield_now().await;
            }
        };
        for number in 0..11 {
            let (answer, sizes) = (Arc::clone(&answer), Arc::clone(&sizes));
            let send = async move |numbers: Vec<u8>| {
                sizes.lock().push(numbers.len());
                answer.acquire().await.unwrap().forget();
                if number == 0 {
                    Ok(serve(&numbers))
                } else {
                    Err(Failure::new(ErrorKind::Full, ""))
                }
            };
            let mut caller = Box::pin(batches.ask(id(number), number, send));
            assert!(poll!(&mut caller).is_pending());
            callers.push(caller);
            settle().await;
        }
        for sent in [(1, 1), (2, 5), (4, 11)] {
            let sizes = sizes.lock().clone();
            assert_eq!((sizes.len(), sizes.iter().sum::<usize>()), sent);
            answer.add_permits(1);
            settle().await;
        }
    }

    #[tokio::test]
    async fn requests_that_come_one_by_one_form_a_batch_behind_a_backlog() {
        let batches = Numbers::in_turns_behind_backlog(MOST);
        assert_eq!(ask(&batches, 0).await, None, "without a backlog, it goes alone");
        let _backlog = [(); BACKLOG_THRESHOLD].map(|()| batches.begin());
        let (answer, mut callers) = (CancellationToken::new(), Vec::new());
        let answered = answer.clone();
        let send = async move |numbers: Vec<u8>| {
            answered.cancelled().await;
            Ok(serve(&numbers))
        };
        for number in (0..u8::MAX).step_by(2).take(1 + MOST) {
            let mut caller = Box::pin(batches.ask(id(number), number, send.clone()));
            assert!(poll!(&mut caller).is_pending());
            callers.push(caller);
            for _ in 0..4 {
                yield_now().await;
            }
        }
        let later = join_all([200; MIN_BATCH_SIZE].map(|number| ask(&batches, number))).await;
        assert_eq!(
            later,
            [Some((200, MIN_BATCH_SIZE)); MIN_BATCH_SIZE],
            "no batch waits for a full one"
        );
        answer.cancel();
        let responses = join_all(callers).await.into_iter();
        let sizes: Vec<_> = responses.map(|answer| answer.unwrap().unwrap().1).collect();
        assert_eq!(sizes, [&[1][..], &[MOST; MOST]].concat());
    }

    #[tokio::test]
    async fn all_requests_of_a_batch_get_its_failure() {
        let batches = Numbers::of_at_most(MOST);
        let fail = async |_| Err(Failure::new(ErrorKind::Full, "").outcome_unknown());
        for answer in join_all((0..8).map(|number| batches.ask(id(number), number, fail))).await {
            assert!(answer.is_err_and(|failure| !failure.had_no_effect()));
        }
    }

    #[tokio::test]
    async fn a_release_waits_for_the_batch_of_its_claim_only() {
        let (batches, answer) = (Numbers::of_at_most(MOST), Arc::new(Semaphore::new(0)));
        let waits = Arc::clone(&answer);
        let send = async move |numbers: Vec<u8>| {
            drop(waits.acquire().await);
            Ok(serve(&numbers))
        };
        let mut first = Box::pin(batches.ask(id(0), 0, send));
        assert!(poll!(&mut first).is_pending());
        assert!((1..8).all(|number| ask(&batches, number).now_or_never().is_none()));
        assert_eq!(batches.outwait(id(8)).now_or_never(), Some(()));
        let mut outwaiting = Box::pin(batches.outwait(id(1)));
        for _ in 0..4 {
            assert!(poll!(&mut outwaiting).is_pending());
            yield_now().await;
        }
        answer.add_permits(1);
        // The first caller is not polled during this wait.
        outwaiting.await;
        assert_eq!(first.await.unwrap(), Some((0, 8)));
    }

    #[test]
    fn a_runtime_that_stands_still_holds_up_no_other() {
        let batches = Numbers::of_at_most(MOST);
        let [idle, busy] = [(); 2].map(|()| Builder::new_current_thread().enable_time().build());
        let (idle, busy) = (idle.unwrap(), busy.unwrap());
        let mut stalled = Box::pin(ask(&batches, 100));
        assert!(idle.block_on(async { poll!(&mut stalled) }).is_pending());
        busy.block_on(async {
            let asking = join_all((0..8).map(|number| ask(&batches, number)));
            let responses = tokio::time::timeout(std::time::Duration::from_mins(1), asking).await;
            assert_eq!(responses.expect("they have a batch of their own")[0], Some((0, 8)));
        });
        drop(stalled);
        assert_eq!(batches.outwait(id(100)).now_or_never(), Some(()), "its batch is never sent");
    }
}
