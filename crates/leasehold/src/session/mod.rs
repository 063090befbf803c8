//! The session of a client at a store, with all claims of the client.
//!
//! | type | what it is |
//! |---|---|
//! | `Handle` | a client's access to the store. The client, its locks and its guards share it |
//! | `Shared` | the part of the handle that the background task also uses. The task renews everything (`renewals.rs`) |
//! | `Entry` | a claim of this process, with its lease |
//! | `Pending` | the claims of one request, until they are granted (`acquire.rs`) |
//! | `Seat` | the place of a task in the client's queue for a key (`queues.rs`) |
//! | `Hold` | a granted claim, and the task that has it now |
//!
//! When the last owner of the handle is dropped, the channel to the task closes. The task then
//! releases everything and ends.

mod acquire;
mod awake;
mod concurrency;
mod entries;
mod entry;
mod hold;
mod leaving;
mod opening;
mod quarantine;
mod queues;
mod renewals;
mod request;
mod trouble;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::FutureExt as _;
use leasehold_core::advice::Experience;
use leasehold_core::duration::exact;
use leasehold_core::{Ahead, Key, Left, Moment, Party, Record, SessionId, Terms, Timing};
use leasehold_store::flight::Flights;
use parking_lot::Mutex;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use crate::clock;
use crate::error::{Error, ErrorKind, Result};
use crate::metrics::{self, KeyGroups};
use crate::property::Properties;
use crate::random::ClaimIds;
use crate::store::{LeaseScope, Store};
use concurrency::ConcurrencyLimit;
use entries::Entries;
pub(crate) use entry::Entry;
pub(crate) use hold::{Acquired, Hold};
use leaving::GivenUpClaims;
pub(crate) use leaving::close_later;
use queues::{Queues, StoreNews};
pub use request::Wait;
pub(crate) use request::{Observer, Request, Wanted};
use trouble::Trouble;

/// A healthy store answers within this time.
const PROMPT: Duration = Duration::from_millis(250);
/// The task says within this time how long it needs to release everything.
const CLOSING: Duration = Duration::from_secs(5);

/// The settings of a session.
#[derive(Debug, Clone)]
pub(crate) struct Settings {
    /// Each claim refers to it, because a copy has 64 bytes.
    pub(crate) timing: Arc<Timing>,
    pub(crate) terms: Terms,
    pub(crate) max_hold: Option<Duration>,
    /// How long after its grant a hold may be passed on within this process.
    pub(crate) quantum: Duration,
    /// The properties that the store must have.
    pub(crate) demand: Properties,
    /// The keys that the metrics distinguish.
    pub(crate) groups: KeyGroups,
}

/// A client's access to one store.
pub(crate) struct Handle {
    pub(crate) shared: Arc<Shared>,
    queues: Arc<Queues>,
    orders: UnboundedSender<TaskOrder>,
    /// The task's end of the channel, until the first use within a runtime spawns the task.
    unspawned: Mutex<Option<UnboundedReceiver<TaskOrder>>>,
    /// Opens a session for all callers that need one.
    opening: Flights<(), (), Error>,
}

/// The part of a [`Handle`] that the background task also uses.
pub(crate) struct Shared {
    store: Arc<dyn Store>,
    settings: Settings,
    state: Mutex<SessionState>,
    ids: ClaimIds,
    /// Cancelled when the task has ended, or can never begin.
    ended: CancellationToken,
    /// Trouble of the waiters and trouble of the renewals are separate, because one can go well
    /// while the other fails.
    waiting: Trouble,
    renewing: Trouble,
    /// The claims and the releases have separate limits, because a release must not wait for
    /// claims.
    entering: ConcurrencyLimit,
    leaving: ConcurrencyLimit,
    given_up: GivenUpClaims,
    /// The delays, losses and recoveries since they were last taken, for advice on the TTL.
    renewals: Mutex<Experience>,
    /// When the store last told of a loss, in nanoseconds.
    disturbed: AtomicU64,
}

#[derive(Debug, Default)]
struct SessionState {
    open: Option<Open>,
    entries: Entries,
    closed: bool,
    /// Whether a hold of the open session was detached, so that the session must outlive the task.
    detached: bool,
    /// The latest deadline of the holds that have to lapse and must not be released earlier.
    lapses_until: Moment,
    /// When the task that ends waits for the store no longer.
    closes_by: Moment,
    /// Why the store may still have the session after the end of the task.
    unconfirmed: Option<Error>,
}

#[derive(Debug, Clone)]
struct Open {
    id: SessionId,
    /// When the last acknowledged opening or renewal was sent. For several batches, the first batch
    /// counts.
    sent: Moment,
}

/// The orders of the handle to the task.
#[derive(Debug)]
enum TaskOrder {
    /// A session was opened: plan again.
    Look,
    /// A hold may be lost at this moment, earlier than the next planned look.
    Expect(Moment),
    /// End this claim, and repeat this until it is certain.
    GiveUp(Arc<Entry>, ClaimEnd),
    /// Report that all earlier orders were begun.
    Report(oneshot::Sender<()>),
    /// Renew now, and report the end of the renewal.
    Renew(oneshot::Sender<()>),
    /// Release everything and end.
    Close,
}

/// How a claim ends that was given up.
#[derive(Debug, Default)]
pub(crate) enum ClaimEnd {
    /// At once.
    #[default]
    Now,
    /// After this record of its key was written under the hold.
    AfterRecord(Box<Record>),
    /// At its deadline, without renewals, so that nobody else gets the key before.
    AtDeadline,
}

impl Handle {
    pub(crate) fn new(store: Arc<dyn Store>, settings: Settings) -> Arc<Self> {
        let (orders, receiver) = unbounded_channel();
        // Each task needs a fence of its own. `max_hold` counts for each hold by itself, and a
        // detached hold may be known to other processes.
        let passes =
            store.guarantees().reserves && settings.max_hold.is_none() && !settings.terms.detached;
        let quantum = if passes { settings.quantum } else { Duration::ZERO };
        Arc::new(Self {
            queues: Queues::new(quantum, settings.terms.owner.clone(), Arc::clone(&store)),
            shared: Arc::new(Shared::new(store, settings)),
            orders,
            unspawned: Mutex::new(Some(receiver)),
            opening: Flights::default(),
        })
    }

    pub(crate) fn store(&self) -> &Arc<dyn Store> {
        &self.shared.store
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.shared.settings
    }

    /// Releases everything and ends the task. The remaining guards are lost.
    pub(crate) async fn close(&self) -> Result<()> {
        self.shared.state.lock().closed = true;
        if self.unspawned.lock().take().is_some() {
            self.shared.ended.cancel();
            return Ok(());
        }
        self.order(TaskOrder::Close);
        self.queues.close();
        loop {
            match tokio::time::timeout(CLOSING, self.shared.ended.cancelled()).await {
                // Several calls may close the client, and each of them gets the result.
                Ok(()) => return self.shared.state.lock().unconfirmed.clone().map_or(Ok(()), Err),
                // Many claims take longer.
                Err(_) if clock::now() < self.shared.state.lock().closes_by + CLOSING => {}
                Err(_) => break,
            }
        }
        let detail = "the runtime that the client was first used on stands still; the TTL ends the \
                      holds";
        Err(self.error(ErrorKind::Unavailable, "close the client", detail))
    }

    /// The delays, losses and recoveries since the last call.
    pub(crate) fn take_renewals(&self) -> Experience {
        std::mem::take(&mut *self.shared.renewals.lock())
    }

    /// Cancelled when the last handle is gone and everything was released.
    pub(crate) fn ended(&self) -> CancellationToken {
        self.shared.ended.clone()
    }

    /// Waits at most for `wait`. `None` if that was too short.
    ///
    /// # Errors
    ///
    /// If there is no runtime with a timer, or the client was closed.
    pub(crate) async fn within<F: Future>(
        &self,
        wait: Duration,
        future: F,
    ) -> Result<Option<F::Output>> {
        self.ensure_task()?;
        Ok(tokio::time::timeout(wait, future).await.ok())
    }

    fn order(&self, order: TaskOrder) {
        // Without a task, because its runtime was shut down, nothing can be done. The TTL ends the
        // holds.
        let _ = self.orders.send(order);
    }

    /// Spawns the task at the first use.
    fn ensure_task(&self) -> Result<()> {
        if self.is_closed(&self.shared.state.lock()) {
            return Err(self.shared.closed());
        }
        let Ok(runtime) = tokio::runtime::Handle::try_current() else {
            let detail = "there is no tokio runtime; use leasehold::blocking outside of one";
            return Err(self.error(ErrorKind::Invalid, "use the client", detail));
        };
        self.queues.run_on(&runtime);
        if let Some(orders) = self.unspawned.lock().take() {
            let awake = awake::keep(&runtime, self.settings().timing.ttl() / 10);
            let renewals = renewals::run(Arc::clone(&self.shared), orders);
            let shared = Arc::clone(&self.shared);
            runtime.spawn(async move {
                tokio::select! {
                    biased;
                    () = renewals => {}
                    () = shared.entering.watch() => {}
                    () = shared.leaving.watch() => {}
                }
                drop(awake);
            });
        }
        Ok(())
    }

    fn is_closed(&self, state: &SessionState) -> bool {
        state.closed || self.orders.is_closed()
    }

    /// Gives up a claim in the background.
    fn give_up(&self, entry: &Arc<Entry>, end: ClaimEnd) {
        let mut state = self.shared.state.lock();
        state.entries.remove(&entry.claim.id);
        if matches!(end, ClaimEnd::AtDeadline) {
            state.lapses_until = state.lapses_until.max(entry.deadline());
        } else {
            // If the task of the session ends, nobody waits for the answer any more.
            self.shared.given_up.add(&entry.claim, self.shared.ended.child_token());
        }
        drop(state);
        self.order(TaskOrder::GiveUp(Arc::clone(entry), end));
    }

    /// Removes a claim from the renewals without leaving it. It lasts for its TTL.
    pub(crate) fn detach(&self, entry: &Entry) {
        let mut state = self.shared.state.lock();
        state.entries.remove(&entry.claim.id);
        // The guard of a lost hold can be detached later than its session ended.
        let is_open = state.open.as_ref().is_some_and(|open| open.id == entry.session);
        state.detached |= is_open;
    }

    /// Removes a claim from the renewals and asks the store once to end it. The claim is renewed
    /// until the request has a permit.
    pub(crate) async fn leave(&self, entry: &Entry) -> Result<Left> {
        let leaving = async {
            // The claim leaves the roll first. A pending renewal may then report it lost, which
            // concerns nobody.
            self.shared.state.lock().entries.remove(&entry.claim.id);
            self.store().leave(&entry.session, &entry.claim).await
        };
        let left = self.shared.left_with_permit("release", leaving).await;
        left.map_err(|error| error.about(&entry.claim.key))
    }

    /// The holder of a mutex. Thousands may wait for it, so this does not read the whole line.
    pub(crate) async fn holder(&self, key: &Key) -> Result<Option<Party>> {
        let head = self.shared.answered("inspect", self.store().head(key, 1)).await;
        Ok(head.map_err(|error| error.about(key))?.line.holders.into_iter().next())
    }

    /// The error of a wait for keys that ran out after `wait`. Each key comes with its session. The
    /// error distinguishes a busy lock from a store in trouble. `missed` is the message for a busy
    /// lock. Call this before the wait is dropped, because the queues then forget the last news of
    /// the store.
    pub(crate) fn ran_out<'a>(
        &self,
        keys: impl IntoIterator<Item = (&'a Self, &'a Key)>,
        wait: Duration,
        attempt: &'static str,
        missed: &str,
    ) -> Error {
        let (mut answered, mut silent) = (false, false);
        let heard = |(handle, key): (&'a Self, &Key)| Some((handle, handle.queues.heard(key)?));
        let mut heard: Vec<_> = keys.into_iter().filter_map(heard).collect();
        if heard.is_empty() {
            // The wait did not get as far as the queues.
            heard.extend(self.shared.waiting.last().map(|error| (self, StoreNews::Trouble(error))));
        }
        for (handle, heard) in heard {
            match heard {
                StoreNews::Trouble(error) => {
                    let detail = format!("the store still failed after {}", exact(wait));
                    return handle.error(error.kind(), attempt, detail).because(error);
                }
                StoreNews::Quarantine(left) => return handle.quarantined(attempt, left),
                StoreNews::Nothing => silent = true,
                StoreNews::Answer => answered = true,
            }
        }
        if silent || !answered {
            let detail = format!("the store did not answer within {}", exact(wait));
            // A healthy store may need longer than a shorter wait.
            let is_trouble = wait >= PROMPT;
            let kind = if is_trouble { ErrorKind::Unavailable } else { ErrorKind::TimedOut };
            return self.error(kind, attempt, detail);
        }
        self.error(ErrorKind::TimedOut, attempt, format!("{missed} within {}", exact(wait)))
    }

    /// Handles the store's answer that it does not know a hold any more.
    pub(crate) fn lost(&self, entry: &Entry) {
        let known = self.shared.state.lock().entries.remove(&entry.claim.id);
        entry.lose();
        if known.is_some() {
            renewals::tell_loss(&self.shared, entry, renewals::UNKNOWN);
        }
    }

    /// Asks the task for a renewal and waits until it was tried.
    async fn renew_now(&self) {
        let (done, renewed) = oneshot::channel();
        self.order(TaskOrder::Renew(done));
        let _ = renewed.await;
    }

    pub(crate) fn error(
        &self,
        kind: ErrorKind,
        attempt: &'static str,
        detail: impl Into<String>,
    ) -> Error {
        Error::new(kind, attempt, detail).at(self.store())
    }
}

/// The debug text of clients, locks and guards contains this. So it has no more than the store.
impl fmt::Debug for Handle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.store())
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        if self.unspawned.lock().is_some() {
            self.shared.ended.cancel();
        }
    }
}

impl Shared {
    fn new(store: Arc<dyn Store>, settings: Settings) -> Self {
        Self {
            store,
            settings,
            state: Mutex::default(),
            ids: ClaimIds::default(),
            ended: CancellationToken::new(),
            waiting: Trouble::new(
                "the store is in trouble; asking again",
                "the store answers again",
            ),
            renewing: Trouble::new(
                "locks cannot be renewed; asking again",
                "locks are renewed again",
            ),
            entering: ConcurrencyLimit::default(),
            leaving: ConcurrencyLimit::default(),
            given_up: GivenUpClaims::default(),
            renewals: Mutex::default(),
            disturbed: AtomicU64::new(0),
        }
    }

    /// Notes that the store told of a loss.
    fn set_disturbed(&self) {
        self.disturbed.store(clock::now().as_nanos(), Ordering::SeqCst);
    }

    /// Whether the store has told of a loss since `moment`.
    fn is_disturbed_since(&self, moment: Moment) -> bool {
        self.disturbed.load(Ordering::SeqCst) >= moment.as_nanos()
    }

    fn closed(&self) -> Error {
        let detail = "it was closed, or the runtime that it was first used on was shut down; make \
                      a new client";
        Error::new(ErrorKind::Invalid, "use the client", detail).at(&self.store)
    }

    /// Waits for an answer of the store as long as the answer can be of use.
    pub(crate) async fn answered<T>(
        &self,
        attempt: &'static str,
        request: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        self.answered_within(self.settings.timing.ttl(), attempt, request).await
    }

    /// The same for a request that must be repeated in time.
    pub(crate) async fn answered_soon<T>(
        &self,
        attempt: &'static str,
        request: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        self.answered_within(self.settings.timing.patience(), attempt, request).await
    }

    pub(crate) async fn answered_within<T>(
        &self,
        limit: Duration,
        attempt: &'static str,
        request: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let answer = tokio::time::timeout(limit, request).map(|answered| {
            answered.unwrap_or_else(|_| {
                let detail = format!("no answer within {limit:.1?}");
                let error = Error::new(ErrorKind::Unavailable, attempt, detail);
                Err(error.at(&self.store).outcome_unknown())
            })
        });
        metrics::request(attempt, answer).await
    }

    /// Whether the holder is a claim of the present task.
    fn is_of_this_task(&self, ahead: &Ahead) -> bool {
        let holder = ahead.holder.as_ref().and_then(|holder| holder.claim);
        let task = holder.and_then(|claim| self.state.lock().entries.get(&claim)?.task());
        task.is_some() && task == tokio::task::try_id()
    }

    /// Whether `session` is the open one and is being renewed.
    fn goes_on(&self, session: &SessionId) -> bool {
        self.state.lock().open.as_ref().is_some_and(|open| open.id == *session)
    }

    /// When the open session is over if no renewal is acknowledged, whatever the store says then.
    ///
    /// With a lease for each claim, each lease ends by itself, and the session is only a name.
    fn over_at(&self) -> Option<Moment> {
        if self.store.guarantees().lease == LeaseScope::Claim {
            return None;
        }
        let timing = &self.settings.timing;
        self.state.lock().open.as_ref().map(|open| open.sent + timing.ttl() + timing.drift())
    }

    /// Forgets a session that the store does not know any more. Its claims are lost.
    fn end(&self, session: &SessionId) {
        let mut state = self.state.lock();
        if state.open.as_ref().is_some_and(|open| open.id == *session) {
            state.open = None;
        }
        let ended = state.entries.extract(|entry| entry.session == *session);
        drop(state);
        for entry in &ended {
            entry.lose();
            renewals::tell_loss(self, entry, "its session lapsed");
        }
    }
}
