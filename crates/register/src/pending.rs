//! A request that is being served by the worker task that performs all reads and writes of its key,
//! and the rules for the request's priority.
//!
//! Every write to a key is a compare-and-set on one value, so one client's write can make another
//! client's renewal fail. A request *yields* by delaying its write, so that a late renewal
//! succeeds.

use std::time::Duration;

use leasehold_core::register::{ClaimTicket, Condition, LineEntry, Operation, Response, View};
use leasehold_core::{Enter, Moment};
use leasehold_store::Effect;
use leasehold_store::failure::Failure;
use tokio::sync::oneshot;

use crate::concurrency::Route;
use crate::format::Nonces;
use crate::key_context::{ClaimScope, Reply, Request};
use crate::throttle::Priority;

/// The longest that a request yields, however many holders are late.
const MAX_YIELD: Duration = Duration::from_secs(4);
/// How long a key is assumed to stay busy after a snapshot showed a queue.
const ASSUME_BUSY_FOR: Duration = Duration::from_secs(5);

pub(crate) struct Pending {
    pub(crate) request: Request,
    /// Its unacknowledged writes: each nonce, and the response if that write was applied.
    pub(crate) writes: Vec<(u64, Response)>,
    /// The register's nonces before the first write with an unknown outcome.
    pub(crate) before: Option<Nonces>,
    /// Whether one of its writes failed or conflicted, which excludes it from backend batches.
    pub(crate) is_retried: bool,
    pub(crate) is_done_yielding: bool,
    /// Keeps the reply channel open for a background request, which has no caller.
    background_receiver: Option<oneshot::Receiver<Reply>>,
}

impl Pending {
    pub(crate) const fn new(request: Request) -> Self {
        Self {
            request,
            writes: Vec::new(),
            before: None,
            is_retried: false,
            is_done_yielding: false,
            background_receiver: None,
        }
    }

    /// Creates a request on the worker's own behalf.
    pub(crate) fn in_background(operation: Operation, created: Moment) -> Self {
        let (reply, replied) = oneshot::channel();
        let request =
            Request { operation: Some(operation), scope: ClaimScope::LocalClaim, created, reply };
        Self { background_receiver: Some(replied), ..Self::new(request) }
    }

    pub(crate) const fn is_in_background(&self) -> bool {
        self.background_receiver.is_some()
    }

    pub(crate) const fn operation(&self) -> Option<&Operation> {
        self.request.operation.as_ref()
    }

    pub(crate) fn respond(self, response: Option<Response>) {
        let _ = self.request.reply.send(Ok(response));
    }

    pub(crate) fn fail(self, mut failure: Failure) {
        let changes = self.operation().is_some_and(|it| !it.only_reads());
        let may_have_arrived = changes && !self.writes.is_empty();
        failure.effect = if may_have_arrived { Effect::Unknown } else { Effect::None };
        let _ = self.request.reply.send(Err(failure));
    }

    /// Reports a failure to the caller, and keeps retrying the request in the background.
    pub(crate) fn fail_and_continue(&mut self, failure: Failure) {
        let (reply, replied) = oneshot::channel();
        let caller = std::mem::replace(&mut self.request.reply, reply);
        self.background_receiver = Some(replied);
        let _ = caller.send(Err(failure.outcome_unknown()));
    }

    pub(crate) fn answers_once(&self) -> bool {
        self.operation().is_some_and(Operation::answers_once)
    }
}

/// Chooses the route for the next read or write. A key is only batched if no claim stays in its
/// queue, because that claim's renewal would wait behind the batch.
pub(crate) fn route(requests: &[Pending], view: &View) -> Route {
    let leaves = |entry: &LineEntry| {
        let mut operations = requests.iter().filter_map(Pending::operation);
        operations.any(|it| matches!(it, Operation::Leave(ticket) if ticket.claim.id == entry.id))
    };
    if requests.iter().any(|pending| pending.request.is_renewal()) {
        Route::Renewal
    } else if requests.iter().any(|pending| pending.is_retried)
        || view.state().is_some_and(|state| !state.line.iter().all(leaves))
    {
        Route::Unbatched
    } else {
        Route::Batch
    }
}

pub(crate) fn priority(requests: &[Pending], view: &View) -> Priority {
    if requests.iter().any(|pending| pending.request.is_from_holder(view)) {
        Priority::Holder
    } else if requests.iter().all(|pending| pending.request.can_back_off(view)) {
        Priority::Waiter
    } else {
        Priority::Normal
    }
}

impl Request {
    pub(crate) fn is_local(&self) -> bool {
        self.scope == ClaimScope::LocalClaim
    }

    /// The claim, if the request extends its lease.
    pub(crate) const fn leased(&self) -> Option<&ClaimTicket> {
        match &self.operation {
            Some(
                Operation::Enter(ticket, ..)
                | Operation::Renew(ticket)
                | Operation::RenewHold(ticket),
            ) => Some(ticket),
            _ => None,
        }
    }

    /// The queue entry of the claim whose lease the request extends.
    pub(crate) fn entry<'a>(&self, view: &'a View) -> Option<&'a LineEntry> {
        let ticket = self.leased()?;
        let mut line = view.state()?.line.iter();
        line.find(|entry| (entry.id, entry.session) == (ticket.claim.id, ticket.session))
    }

    pub(crate) const fn is_renewal(&self) -> bool {
        matches!(self.operation, Some(Operation::Renew(_) | Operation::RenewHold(_)))
    }

    pub(crate) fn ttl(&self) -> Option<Duration> {
        match &self.operation {
            Some(Operation::Enter(_, _, terms)) => terms.as_ref().map(|terms| terms.ttl),
            _ => None,
        }
    }

    /// Whether the request is for a claim that has not been granted, or has no operation and only
    /// refreshes the snapshot.
    pub(crate) fn is_from_waiter(&self, view: &View) -> bool {
        match &self.operation {
            Some(Operation::Enter(..) | Operation::Renew(_)) => {
                self.entry(view).is_none_or(|entry| entry.fence.is_none())
            }
            other => other.is_none(),
        }
    }

    /// Whether it renews or releases a hold, or records its result.
    fn is_from_holder(&self, view: &View) -> bool {
        let Some(
            Operation::Renew(ticket)
            | Operation::RenewHold(ticket)
            | Operation::Leave(ticket)
            | Operation::Write(Condition::Held(ticket), _),
        ) = &self.operation
        else {
            return false;
        };
        let line = view.state().map_or(&[][..], |state| &state.line);
        line.iter().any(|it| it.id == ticket.claim.id && it.fence.is_some())
    }

    /// Whether the request can be delayed while reads are throttled.
    ///
    /// The delay ignores the caller's deadline, so it only applies if the key was just seen busy,
    /// and never to the first waiter in the queue. A claim that other `RegisterStore` instances may
    /// use is exempt too, because it may be a hold that this one has not seen yet.
    fn can_back_off(&self, view: &View) -> bool {
        let line = view.state().map_or(&[][..], |state| &state.line);
        let is_next =
            line.iter().find(|it| it.fence.is_none()).is_some_and(|it| view.is_own(it.beat));
        let can_wait = match &self.operation {
            Some(Operation::Enter(_, Enter::Try, _)) => false,
            Some(Operation::Enter(_, Enter::Wait, _)) => {
                !line.is_empty() && self.created < view.answered() + ASSUME_BUSY_FOR
            }
            _ => self.is_local(),
        };
        can_wait && !is_next && self.is_from_waiter(view)
    }

    /// Whether its write may wait for a late holder. Holders' requests and requests that remove a
    /// claim from the queue never wait.
    pub(crate) fn may_yield(&self, view: &View) -> bool {
        match &self.operation {
            // If the claim is not queued, the write only invalidates a delayed request to enter.
            // That is common under contention.
            Some(Operation::Leave(ticket)) => {
                let mut line = view.state().into_iter().flat_map(|state| &state.line);
                !line.any(|entry| entry.id == ticket.claim.id)
            }
            Some(Operation::Enter(_, Enter::Try, _)) => self.entry(view).is_none(),
            Some(Operation::Write(Condition::Unchanged(_), _)) => true,
            Some(Operation::Read | Operation::Inspect) => {
                let mut line = view.state().into_iter().flat_map(|state| &state.line);
                !line.any(|entry| entry.fence.is_some() && view.is_own(entry.beat))
            }
            _ => self.is_from_waiter(view),
        }
    }

    /// When the request stops yielding. A claim's lease keeps running meanwhile, so the deadline
    /// depends on its TTL.
    pub(crate) fn yield_deadline(&self, view: &View) -> Moment {
        let share = self.entry(view).map(|entry| entry.ttl / 8).or(self.ttl().map(|ttl| ttl / 2));
        self.created + share.map_or(MAX_YIELD, |share| share.min(MAX_YIELD))
    }

    /// Whether the response rejects a claim that another handle may have just written. A stale read
    /// would give the same response, so the worker must confirm it before it responds.
    pub(crate) fn is_denied_by(&self, response: &Response) -> bool {
        let is_about_a_claim =
            !matches!(self.operation, Some(Operation::Write(Condition::Unchanged(_), _)));
        let denies = match &self.operation {
            Some(Operation::Enter(_, enter, _)) => {
                *enter == Enter::Stay && matches!(response, Response::NoEntry(_))
            }
            _ => matches!(response, Response::Done(false) | Response::Reserved(None)),
        };
        !self.is_local() && is_about_a_claim && denies
    }
}
