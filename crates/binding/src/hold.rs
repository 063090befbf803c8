//! `Hold`, the one type that language clients use for a lock, leadership, job run or idempotency
//! key, and `Reply`, the result of a call.

#[cfg(feature = "gateway")]
pub(crate) mod remote;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use leasehold::metrics::DetachedMetrics;
use leasehold::{Client, Fence, Grant, Guard, Key, Leader, OuterHold, Processing, Released, Turn};
use leasehold_operations::RunInfo;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

#[cfg(feature = "gateway")]
use self::remote::RemoteHold;
use crate::adopted::{Adopted, forget_later};
use crate::problem::{Problem, Result, with_timeout};

/// A release that times out continues in the background.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);
/// When serving a parent process over the pipe, the parent's deadline for a hold may be this much
/// earlier than ours, because of the pipe's latency.
const MAX_PARENT_SKEW: Duration = Duration::from_millis(250);
/// The `cause` of a loss that only the parent process noticed, or that it failed to notice.
pub(crate) const PARENT_STALLED: &str = "the application stood still";

/// The result of a successful call.
#[derive(Debug)]
pub enum Reply {
    /// Granted holds. The transport assigns their ids with [`Handles::keep`](crate::Handles::keep).
    Holds(Vec<Hold>),
    /// Any other result.
    Value(serde_json::Value),
}

/// A lock, leadership or job run, which is renewed until it is released or lost.
///
/// Dropping it releases it in the background, except that an adopted hold is left to expire.
#[derive(Debug)]
pub struct Hold {
    key: Key,
    fence: u64,
    is_pool_member: bool,
    run: Option<Box<RunInfo>>,
    kind: Mutex<Option<HoldKind>>,
}

#[derive(Debug)]
pub(crate) enum HoldKind {
    /// A plain lock and its client. Closing the client releases all its locks together.
    Lock(Guard, Option<Arc<Client>>),
    /// A lock that can be handed to another process. The client has no holds of its own, and closes
    /// the lock's session once the handed-over hold has ended.
    Detached(Guard, Client),
    Adopted(Adopted, Client),
    /// Shared with any `proclaim` in progress.
    Leader(Arc<Leader>),
    Turn(Box<Turn>),
    Processing(Box<Processing>),
    #[cfg(feature = "gateway")]
    Remote(Box<RemoteHold>),
}

/// What renews a hold, and knows its deadline.
enum Renewer<'a> {
    Guard(&'a Guard),
    Adopted(&'a Adopted),
    #[cfg(feature = "gateway")]
    Lease(&'a leasehold_remote::Lease),
}

impl HoldKind {
    fn renewer(&self) -> Renewer<'_> {
        match self {
            Self::Lock(guard, _) | Self::Detached(guard, _) => Renewer::Guard(guard),
            Self::Leader(leader) => Renewer::Guard(leader.guard()),
            Self::Turn(turn) => Renewer::Guard(turn.guard()),
            Self::Processing(work) => Renewer::Guard(work.guard()),
            Self::Adopted(adopted, _) => Renewer::Adopted(adopted),
            #[cfg(feature = "gateway")]
            Self::Remote(remote) => Renewer::Lease(remote.lease()),
        }
    }

    fn remaining(&self) -> Duration {
        match self.renewer() {
            Renewer::Guard(guard) => guard.remaining(),
            Renewer::Adopted(adopted) => adopted.remaining(),
            #[cfg(feature = "gateway")]
            Renewer::Lease(lease) => lease.remaining(),
        }
    }

    fn cancellation(&self) -> CancellationToken {
        match self.renewer() {
            Renewer::Guard(guard) => guard.cancellation(),
            Renewer::Adopted(adopted) => adopted.cancellation(),
            #[cfg(feature = "gateway")]
            Renewer::Lease(lease) => lease.cancellation(),
        }
    }

    async fn release(self) -> leasehold::Result<Released> {
        match self {
            Self::Lock(guard, _) | Self::Detached(guard, _) => guard.release().await,
            // Boxed to keep a plain lock's release future small.
            Self::Adopted(adopted, _) => Box::pin(adopted.release()).await,
            Self::Turn(turn) => Box::pin(give_up(*turn)).await,
            Self::Processing(work) => Box::pin(work.release()).await,
            #[cfg(feature = "gateway")]
            Self::Remote(remote) => Box::pin(remote.release(MAX_PARENT_SKEW)).await,
            Self::Leader(leader) => match Arc::into_inner(leader) {
                Some(leader) => Box::pin(leader.resign()).await,
                // The `proclaim` in progress resigns when it drops the last reference.
                None => Ok(Released::Held),
            },
        }
    }
}

/// Adds the consequence to an error that occurred while closing a client.
pub(crate) fn unreleased(mut cause: Problem) -> Problem {
    cause
        .detail
        .insert_str(0, "these locks were not released, and stay held until their TTL expires: ");
    cause
}

/// Gives up a job run without a result.
///
/// If the hold is about to be lost, this waits for the loss first. The caller may have stopped the
/// run at its own, slightly earlier `max_hold` deadline, and such a run is only recorded as failed
/// once our deadline has passed too.
async fn give_up(turn: Turn) -> leasehold::Result<Released> {
    if turn.guard().remaining() < MAX_PARENT_SKEW {
        let _ = tokio::time::timeout(MAX_PARENT_SKEW, turn.guard().lost()).await;
    }
    turn.give_up().await
}

impl Hold {
    pub(crate) const fn new(key: Key, fence: u64, kind: HoldKind) -> Self {
        Self { key, fence, is_pool_member: false, run: None, kind: Mutex::new(Some(kind)) }
    }

    pub(crate) fn into_pool_member(self) -> Self {
        Self { is_pool_member: true, ..self }
    }

    pub(crate) fn into_run(self, run: RunInfo) -> Self {
        Self { run: Some(Box::new(run)), ..self }
    }

    /// Returns the attempt and the scheduled time, if this is a job run.
    #[must_use]
    pub fn run(&self) -> Option<&RunInfo> {
        self.run.as_deref()
    }

    /// The key, if the engine chose it from a pool.
    pub(crate) fn chosen_key(&self) -> Option<&str> {
        self.is_pool_member.then(|| self.key())
    }

    /// Returns the key.
    #[must_use]
    pub fn key(&self) -> &str {
        self.key.as_str()
    }

    /// Returns the fencing token.
    #[must_use]
    pub const fn fence(&self) -> u64 {
        self.fence
    }

    /// Returns this hold as an `outer` argument for calls such as
    /// [`Engine::acquire`](crate::Engine::acquire), or `None` after its release.
    #[must_use]
    pub fn as_outer(&self) -> Option<OuterHold> {
        let by_fence = || OuterHold::new(self.key.clone(), Fence::new(self.fence));
        self.kind.lock().as_ref().map(|kind| match kind.renewer() {
            Renewer::Guard(guard) => guard.into(),
            Renewer::Adopted(_) => by_fence(),
            #[cfg(feature = "gateway")]
            Renewer::Lease(_) => by_fence(),
        })
    }

    /// Returns the time until the hold is lost unless a renewal succeeds, or zero if it is lost or
    /// released. It reads the clock, so it is correct after a process pause.
    #[must_use]
    pub fn remaining(&self) -> Duration {
        self.kind.lock().as_ref().map_or(Duration::ZERO, HoldKind::remaining)
    }

    /// Resolves when the hold is lost. The future needs no runtime.
    ///
    /// Drop it when the hold is released. Otherwise it would wait forever, or report a loss that
    /// belongs to the next task holding the key.
    pub fn lost(&self) -> impl Future<Output = ()> + Send + use<> {
        let token = self.kind.lock().as_ref().map(HoldKind::cancellation);
        async move {
            if let Some(token) = token {
                token.cancelled().await;
            }
        }
    }

    /// Releases a lock, resigns a leadership or gives up a job run. Returns whether it was still
    /// held, judging by the deadline if the store does not respond.
    pub fn release(&self) -> impl Future<Output = bool> + Send + use<> {
        let kind = self.kind.lock().take();
        async move {
            let Some(kind) = kind else { return false };
            let was_ours = !kind.remaining().is_zero();
            let released = with_timeout(RELEASE_TIMEOUT, pin!(kind.release())).await;
            was_ours && !matches!(released, Ok(Released::Lost))
        }
    }

    /// Makes sure that a loss is counted after the parent process's own deadline has passed.
    ///
    /// If our deadline is about to pass too, this waits for it, so that the metrics and the history
    /// get the real cause.
    pub(crate) async fn count_as_overdue(&self, metrics: &DetachedMetrics) {
        let left = self.remaining();
        if !left.is_zero() && left < MAX_PARENT_SKEW {
            tokio::time::sleep(left).await;
        }
        if !self.remaining().is_zero() {
            metrics.lost(&self.key, PARENT_STALLED);
        }
    }

    /// Like [`Hold::release`], but fails unless the store confirms the release.
    pub(crate) async fn release_confirmed(&self) -> Result<()> {
        let Some(kind) = self.kind.lock().take() else { return Ok(()) };
        Ok(kind.release().await.map(drop)?)
    }

    /// Takes out a plain lock's guard and its client, whose closing confirms the release. Other
    /// kinds of hold are unaffected.
    pub(crate) fn take_lock(&self) -> Option<(Guard, Arc<Client>)> {
        let lock = self.kind.lock().take_if(|kind| matches!(kind, HoldKind::Lock(_, Some(_))));
        if let Some(HoldKind::Lock(guard, client)) = lock { Some((guard, client?)) } else { None }
    }

    /// Turns a job run into a plain lock, so that releasing it is recorded as a crash. If the run
    /// were given up instead, a job that kills its process every time would be retried forever.
    pub(crate) fn abandon_run(&self) {
        #[cfg(feature = "gateway")]
        if let Some(remote) = self.take_remote() {
            *self.kind.lock() = Some(HoldKind::Remote(Box::new(remote.abandon_run())));
        }
        if let Some(turn) = self.take_turn() {
            *self.kind.lock() = Some(HoldKind::Lock(turn.into_guard(), None));
        }
    }

    fn take_turn(&self) -> Option<Box<Turn>> {
        let turn = self.kind.lock().take_if(|kind| matches!(kind, HoldKind::Turn(_)));
        if let Some(HoldKind::Turn(turn)) = turn { Some(turn) } else { None }
    }

    /// Records the result of a job run, with an optional exit code. `ok` is `None` if the work was
    /// stopped.
    ///
    /// If the future fails, another client may also do the work. Any other kind of hold is rejected
    /// immediately and stays held.
    pub fn end(
        &self,
        ok: Option<bool>,
        code: Option<i32>,
        failure_reason: Option<&str>,
    ) -> Result<BoxFuture<'static, Result<()>>> {
        #[cfg(feature = "gateway")]
        if let Some(remote) = self.take_remote() {
            let ending = remote.end((ok, code, failure_reason), MAX_PARENT_SKEW);
            return ending.map_err(|remote| self.put_back(remote, "job run"));
        }
        let turn = self.take_turn().ok_or_else(|| self.wrong_kind("job run"))?;
        turn.set_failure_reason(failure_reason.unwrap_or_default());
        let key = self.key.clone();
        Ok(Box::pin(async move {
            match ok {
                Some(ok) => Ok(turn.end(ok, code).await?),
                None if with_timeout(RELEASE_TIMEOUT, give_up(*turn)).await? == Released::Held => {
                    Ok(())
                }
                None => Err(Problem::lost(&key)),
            }
        }))
    }

    /// Records that an idempotency key's work is done, and releases the hold. Any other kind of
    /// hold is rejected immediately and stays held.
    pub fn finish(&self, result: Option<String>) -> Result<BoxFuture<'static, Result<()>>> {
        #[cfg(feature = "gateway")]
        if let Some(remote) = self.take_remote() {
            let finishing = remote.finish(result);
            return finishing.map_err(|it| self.put_back(it, "hold for an idempotency key"));
        }
        let work = self.kind.lock().take_if(|kind| matches!(kind, HoldKind::Processing(_)));
        let Some(HoldKind::Processing(work)) = work else {
            return Err(self.wrong_kind("hold for an idempotency key"));
        };
        Ok(Box::pin(async move { Ok(work.finish(result.as_deref()).await?) }))
    }

    fn wrong_kind(&self, kind: &str) -> Problem {
        if self.kind.lock().is_none() {
            return Problem::lost(&self.key);
        }
        Problem::invalid(format!("the hold on {:?} is not a {kind}. It is still held", self.key))
    }

    /// Changes the leader's note.
    pub async fn proclaim(&self, note: &str) -> Result<()> {
        #[cfg(feature = "gateway")]
        if let Some(proclaiming) = self.proclaim_remotely(note) {
            return Ok(proclaiming.await?);
        }
        let leader = match &*self.kind.lock() {
            Some(HoldKind::Leader(leader)) => Some(Arc::clone(leader)),
            _ => None,
        };
        let leader = leader.ok_or_else(|| self.wrong_kind("leadership"))?;
        Ok(leader.proclaim(note).await?)
    }

    /// Stops renewing the hold, and returns a `FENCE:TOKEN` string for
    /// `Engine::adopt`. Must be called inside the runtime.
    pub fn detach(&self) -> Result<String> {
        #[cfg(feature = "gateway")]
        match self.take_remote().map(|remote| *remote) {
            Some(RemoteHold::Detached(it)) => return Ok(format!("{}:{}", self.fence, it.detach())),
            Some(other) => *self.kind.lock() = Some(HoldKind::Remote(Box::new(other))),
            None => {}
        }
        let mut kind = self.kind.lock();
        let (grant, client): (Grant, _) = match kind.take() {
            Some(HoldKind::Detached(guard, client)) => (guard.detach(), client),
            Some(HoldKind::Adopted(adopted, client)) => (adopted.detach(), client),
            None => return Err(Problem::lost(&self.key)),
            other => {
                *kind = other;
                return Err(Problem::invalid(format!(
                    "the hold on {:?} is tied to this process. Acquire it with the `detached` \
                     option",
                    self.key
                )));
            }
        };
        let token = format!("{}:{}", self.fence, grant.token());
        tokio::spawn(forget_later(client, grant));
        Ok(token)
    }
}

#[cfg(feature = "gateway")]
impl Hold {
    fn take_remote(&self) -> Option<Box<RemoteHold>> {
        let kind = self.kind.lock().take_if(|kind| matches!(kind, HoldKind::Remote(_)));
        if let Some(HoldKind::Remote(remote)) = kind { Some(remote) } else { None }
    }

    /// Keeps a hold that turned out not to be of the `expected` kind, and returns the error.
    fn put_back(&self, remote: Box<RemoteHold>, expected: &str) -> Problem {
        *self.kind.lock() = Some(HoldKind::Remote(remote));
        self.wrong_kind(expected)
    }

    fn proclaim_remotely(
        &self,
        note: &str,
    ) -> Option<impl Future<Output = leasehold::Result<()>> + use<>> {
        let kind = self.kind.lock();
        let HoldKind::Remote(remote) = kind.as_ref()? else { return None };
        matches!(**remote, RemoteHold::Leader(_)).then(|| remote.lease().proclaim(note))
    }

    /// Signals the loss of a gateway's hold that this process has broken.
    pub(crate) fn mark_broken(&self) {
        if let Some(HoldKind::Remote(remote)) = &*self.kind.lock() {
            remote.lease().mark_broken();
        }
    }
}
