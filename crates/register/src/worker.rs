//! The worker task for one key. It merges all pending operations into one compare-and-set write,
//! retries after a conflict, and exits when no requests are left.
//!
//! The value that it writes is the key's *register*. Each write adds a *nonce* (a random id), from
//! which a later read can tell whether the write was applied.

mod backoff;

use std::sync::Arc;
use std::time::Duration;

use leasehold_core::register::{Operation, Pace, Plan, Response, Update, View, Writer};
use leasehold_core::{Enter, Left, Moment, Place};
use leasehold_store::failure::Failure;
use leasehold_store::{ErrorKind, clock};
use tokio::sync::oneshot;

use crate::hedge::{FirstResponse, SLOW_REQUEST, send_hedged};
use crate::key_context::{ClaimScope, ConflictStreak, KeyContext, Reply, Request};
use crate::lost_race::{self, LostRace};
use crate::pending::{Pending, route};
use crate::register::Register;
use crate::service::{self, Proposal, Service, Snapshot};
use crate::throttle::{self, Priority, jittered};

/// How many times a write is retried after an unknown outcome.
const MAX_UNKNOWN_RETRIES: u32 = 2;
/// If several sessions are queued, a snapshot older than this is probably outdated.
const MAX_SHARED_SNAPSHOT_AGE: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_secs(1);
/// The longest that a request waits for a cleanup. A rate limiter needs its response within 1 s.
const MAX_CLEANUP_WAIT: Duration = Duration::from_millis(400);
/// A service is considered broken after rejecting its current version this often and for this long.
const MAX_CONFLICT_STREAK: (u32, Duration) = (4, Duration::from_secs(5));

/// Queues a request immediately. Dropping the future cancels it, unless it was already sent.
pub(crate) fn submit<R: Register>(
    service: &Arc<Service<R>>,
    context: &Arc<KeyContext<R::Version>>,
    operation: Option<Operation>,
    scope: ClaimScope,
) -> impl Future<Output = Reply> + use<R> {
    let (reply, replied) = oneshot::channel();
    let mut state = context.state.lock();
    state.queue.push(Request { operation, scope, created: clock::now(), reply });
    let has_worker = std::mem::replace(&mut state.has_worker, true);
    drop(state);
    if has_worker {
        context.requested.notify_one();
    } else {
        let (service, context, batch) = (Arc::clone(service), Arc::clone(context), Vec::new());
        let (unknowns, throttles, skips_read, is_done) = Default::default();
        tokio::spawn(
            Worker { service, context, batch, unknowns, throttles, skips_read, is_done }.run(),
        );
    }
    async move {
        replied.await.unwrap_or_else(|_| {
            let detail = "the runtime that sent the request was shut down";
            Err(Failure::new(ErrorKind::Unavailable, detail).outcome_unknown())
        })
    }
}

enum Attempt {
    /// Any remaining requests are attempted immediately.
    Finished,
    /// Another client wrote between our read and our write, or our write's outcome is unknown.
    BackOff,
    /// The service requested this delay.
    Throttled(Duration),
    /// Writes are delayed for another client's holder, until this time at the latest.
    Yields(Moment),
}

struct Worker<R: Register> {
    service: Arc<Service<R>>,
    context: Arc<KeyContext<R::Version>>,
    batch: Vec<Pending>,
    /// Consecutive writes with an unknown outcome.
    unknowns: u32,
    /// How many requests were throttled since another client last changed the register.
    throttles: u32,
    /// Whether a holder's write was throttled and had no effect, so that its retry needs no read.
    skips_read: bool,
    is_done: bool,
}

/// A runtime drops its tasks on shutdown, which must not leave callers waiting forever.
impl<R: Register> Drop for Worker<R> {
    fn drop(&mut self) {
        if !self.is_done {
            let mut state = self.context.state.lock();
            state.has_worker = false;
            state.queue.clear();
        }
    }
}

impl<R: Register> Worker<R> {
    async fn run(mut self) {
        let mut conflicts = 0;
        while self.refill() {
            if let Some(left) = self.backoff_left() {
                self.defer_renewals(true);
                self.pause_until(left, |_| true).await;
                continue;
            }
            let began = clock::now();
            match self.attempt().await {
                Ok(Attempt::Finished) => conflicts = 0,
                Ok(Attempt::BackOff) => {
                    conflicts += 1;
                    self.defer_renewals(false);
                    self.back_off(conflicts, clock::now().since(began)).await;
                }
                Ok(Attempt::Throttled(retry_after)) => {
                    self.defer_renewals(true);
                    self.pause_after_throttling(retry_after).await;
                }
                Ok(Attempt::Yields(until)) => {
                    let poll = jittered(self.service.register.profile().poll);
                    self.pause_until(until.since(clock::now()).min(poll), |_| true).await;
                }
                Err(failure) => {
                    self.batch.drain(..).for_each(|pending| pending.fail(failure.clone()));
                    (self.unknowns, self.throttles) = (0, 0);
                }
            }
        }
    }

    /// Dequeues new requests, and completes those that need no IO. Returns whether work remains.
    fn refill(&mut self) -> bool {
        let last = self.context.last();
        let state = &mut *self.context.state.lock();
        self.batch.extend(state.queue.drain(..).map(Pending::new));
        self.batch.retain(|pending| !pending.request.reply.is_closed());
        // A `Leave` skips its write only if it is the only request, because an earlier request may
        // be about to add its claim to the queue.
        let is_alone = self.batch.len() == 1;
        for pending in std::mem::take(&mut self.batch) {
            match pending.operation() {
                None if pending.request.created < last.view.answered() => pending.respond(None),
                Some(Operation::Renew(ticket))
                    if state.outside.contains(ticket.claim.id)
                        && pending.request.entry(&last.view).is_none() =>
                {
                    pending.respond(Some(Response::Done(true)));
                }
                Some(leave @ Operation::Leave(ticket))
                    if is_alone && state.outside.was_never_sent(ticket.claim.id) =>
                {
                    let response =
                        state.outside.record_response(leave, Response::Left(Left::Gone), false);
                    pending.respond(Some(response));
                }
                _ => self.batch.push(pending),
            }
        }
        self.is_done = self.batch.is_empty();
        state.has_worker = !self.is_done;
        !self.is_done
    }

    async fn attempt(&mut self) -> Result<Attempt, Failure> {
        let (profile, mut base) = (self.service.register.profile(), self.context.last());
        let mut needs_read = !self.can_write_blindly(&base);
        self.skips_read = false;
        let (mut is_read, mut must_confirm) = (false, false);
        loop {
            if needs_read {
                match self.read(&base).await? {
                    Ok(read) => (base, is_read, needs_read) = (read, true, false),
                    Err(attempt) => return Ok(attempt),
                }
            }
            let (nonce, bounds, now) = (service::nonce()?, profile.bounds(), clock::now());
            let mut writer = self.writer();
            writer.must_confirm = must_confirm;
            // Without a fresh read, the last reported time may be behind a fencing token that the
            // service lost in a rollback. Propose a time that the service verifies instead.
            let presumed = (profile.checks_time && !is_read).then(|| base.view.presumed(now));
            writer.presumed_time = presumed.as_ref().map(|it| it.start);
            let plan = writer.decide(&base.view, self.operations(), &bounds, now, nonce);
            let quiet = writer.quiet_until(&base.view, &bounds, now).filter(|_| self.may_yield());
            let (update, responses) = match (plan, quiet) {
                (Plan::Answer(_), _) | (Plan::Write(..), Some(_)) if !is_read => {
                    needs_read = true;
                    continue;
                }
                (Plan::Answer(responses), _) if self.denies_a_claim(&responses) => {
                    must_confirm = true;
                    continue;
                }
                (Plan::Answer(responses), _) => {
                    self.deliver(responses);
                    return Ok(Attempt::Finished);
                }
                (Plan::Write(..), Some(until)) => {
                    return Ok(self.yield_to_holder(&writer, &base, until));
                }
                (Plan::Write(update, responses), None) => (update, Some(responses)),
                (Plan::Create(update), _) => (update, None),
            };
            let draws = base.view.state().is_some_and(|state| state.fence < update.state.fence);
            let mut proposal = self.propose(&base, update, nonce, &writer);
            proposal.between =
                presumed.filter(|_| draws).map(|it| (it.start.into(), it.end.into()));
            let was_idle = base.view.is_idle(&bounds);
            base = match self.write(&base, &proposal, responses.as_deref()).await? {
                Ok(written) => self.publish(written),
                Err(Attempt::BackOff) if !is_read => return Ok(Attempt::Finished),
                Err(attempt) => return Ok(attempt),
            };
            if was_idle || responses.is_none() {
                self.trigger_cleanup(&base.view).await;
            }
            if let Some(responses) = responses {
                self.conclude(&base.view, responses, proposal.pace).await;
                return Ok(Attempt::Finished);
            }
        }
    }

    /// Call this after a write to an absent or idle key. The cleanup runs only if it is due.
    async fn trigger_cleanup(&self, view: &View) {
        let ttls = self.requests().filter_map(Request::ttl);
        let timeout = ttls.map(|ttl| ttl / 8).fold(MAX_CLEANUP_WAIT, Duration::min);
        self.service.record_new_key(view.estimate(clock::now()), timeout).await;
    }

    fn requests(&self) -> impl Iterator<Item = &Request> {
        self.batch.iter().map(|pending| &pending.request)
    }

    fn operations(&self) -> impl Iterator<Item = &Operation> {
        self.batch.iter().filter_map(Pending::operation)
    }

    fn writer(&self) -> Writer {
        let profile = self.service.register.profile();
        let mut writer = self.context.state.lock().writer(&profile);
        let with_operation =
            self.requests().filter(|request| request.operation.is_some()).enumerate();
        writer.only_for_waiters = with_operation
            .filter(|(_, request)| request.scope == ClaimScope::Waiter)
            .map(|(at, _)| at)
            .collect();
        writer
    }

    fn has_only_waiters(&self) -> bool {
        let last = self.context.last();
        self.requests().all(|request| request.is_from_waiter(&last.view))
    }

    fn may_yield(&self) -> bool {
        let last = self.context.last();
        self.batch
            .iter()
            .all(|pending| !pending.is_done_yielding && pending.request.may_yield(&last.view))
    }

    fn denies_a_claim(&self, responses: &[Response]) -> bool {
        let with_operation = self.requests().filter(|request| request.operation.is_some());
        with_operation.zip(responses).any(|(request, response)| request.is_denied_by(response))
    }

    /// Whether a write from the last snapshot is likely to succeed.
    fn can_write_blindly(&self, last: &Snapshot<R::Version>) -> bool {
        let ttl = self.requests().filter_map(Request::ttl).min().unwrap_or(Duration::MAX);
        let (now, line) = (clock::now(), last.view.state().map_or(&[][..], |state| &state.line));
        let is_shared = line.iter().any(|entry| entry.session != line[0].session);
        // A holder's throttled write is retried without a read. That is no different from the
        // original write being delayed on its way.
        let is_retry = self.skips_read && self.batch.iter().all(|pending| pending.is_retried);
        (is_retry && now < last.view.answered() + throttle::MAX_RETRY_AFTER)
            || (self.context.state.lock().is_current
                && (!is_shared || now < last.view.answered() + MAX_SHARED_SNAPSHOT_AGE)
                && last.view.is_recent(now, ttl, &self.service.bounds()))
    }

    /// Reads the register. The inner error is the attempt's outcome if there is no snapshot.
    async fn read(
        &mut self,
        last: &Snapshot<R::Version>,
    ) -> Result<Result<Arc<Snapshot<R::Version>>, Attempt>, Failure> {
        let (route, priority) = (route(&self.batch, &last.view), self.priority());
        let (service, key) = (&self.service, &self.context.key);
        let read = || async move {
            match priority {
                Priority::Normal => service.read_by(route, key, &last.view).await,
                Priority::Holder | Priority::Waiter => {
                    service.read_once(route, key, &last.view).await
                }
            }
        };
        let mut read = match send_hedged(&self.context, &self.batch, read)
            .await
            .map(|first_response| first_response.response)
        {
            Some(Ok(read)) => read,
            Some(Err(failure)) => return self.after_failed_read(failure, priority).map(Err),
            None => return Ok(Err(Attempt::Finished)),
        };
        self.context.state.lock().backoff.succeeded(clock::now());
        let mut unacknowledged = self.batch.iter().flat_map(|pending| &pending.writes).rev();
        if let Some((nonce, _)) = unacknowledged.find(|(nonce, _)| read.nonces.contains(*nonce)) {
            read.view.wrote(*nonce);
            // The next write replaces this nonce. Otherwise each lost response would evict another
            // writer's nonce.
            self.context.state.lock().nonce = Some(*nonce);
        }
        // Only another client's write resets the count. Otherwise a write that is applied but
        // always reported as throttled would be retried forever.
        let is_own = read.nonces.all().last().copied() == self.context.state.lock().nonce;
        if read.digest != last.digest && !is_own {
            self.throttles = 0;
        }
        let read = self.publish(read);
        self.recognise_writes(&read);
        Ok(Ok(read))
    }

    fn after_failed_read(
        &mut self,
        failure: Failure,
        priority: Priority,
    ) -> Result<Attempt, Failure> {
        let retry_after = throttle::retry_after(&failure).filter(|_| priority != Priority::Normal);
        let Some(retry_after) = retry_after else { return Err(failure) };
        if priority == Priority::Holder {
            return self.retry_throttled(&failure, retry_after).ok_or(failure);
        }
        self.context.state.lock().backoff.throttled(clock::now(), retry_after);
        // A caller that has had no response yet must learn the cause. Its retry is then delayed.
        self.retry_throttled(&failure, retry_after)
            .filter(|_| !self.enters())
            .map(|_| Attempt::Finished)
            .ok_or(failure)
    }

    fn propose(
        &self,
        base: &Snapshot<R::Version>,
        update: Update,
        nonce: u64,
        writer: &Writer,
    ) -> Proposal {
        let oldest = self.requests().filter(|it| it.leased().is_some()).map(|it| it.created).min();
        let lag = oldest.map(|oldest| clock::now().since(oldest)).unwrap_or_default();
        let state = self.context.state.lock();
        let pace = Pace { lag, trip: state.trip.0.max(writer.write_interval) };
        let nonces = base.nonces.with(nonce, state.nonce);
        Proposal { update, nonce, nonces, pace, between: None }
    }

    /// Sends a write. The inner error says why it must be decided again.
    async fn write(
        &mut self,
        base: &Snapshot<R::Version>,
        proposal: &Proposal,
        responses: Option<&[Response]>,
    ) -> Result<Result<Snapshot<R::Version>, Attempt>, Failure> {
        let was_in_doubt = {
            let mut state = self.context.state.lock();
            state.is_current = false;
            self.operations().for_each(|operation| state.outside.mark_sent(operation));
            std::mem::replace(&mut state.is_in_doubt, true)
        };
        let route = route(&self.batch, &base.view);
        let swap = || self.service.swap(route, &self.context.key, base, proposal);
        let (key, sent) = (&self.context.key, clock::now());
        let watch = lost_race::watch(&self.service, key, &self.batch, base, proposal.nonce);
        let first_response = tokio::select! {
            biased;
            first_response = send_hedged(&self.context, &self.batch, swap) => first_response,
            Some(verdict) = watch => match verdict {
                LostRace::Certain => Some(FirstResponse {
                    response: Ok((None, clock::now().since(sent))),
                    may_arrive_again: false,
                }),
                LostRace::Probable => None,
            },
        };
        let unanswered = || FirstResponse {
            response: Err(Failure::unanswered(clock::now().since(sent))),
            may_arrive_again: true,
        };
        let FirstResponse { response, may_arrive_again } =
            first_response.unwrap_or_else(unanswered);
        let failure = match response {
            Ok((written, took)) => {
                let mut state = self.context.state.lock();
                state.trip = (took, clock::now());
                if let Some(written) = written {
                    (state.nonce, state.is_in_doubt) = (Some(proposal.nonce), false);
                    (self.unknowns, self.throttles) = (0, 0);
                    return Ok(Ok(written));
                }
                None
            }
            Err(failure) => Some(failure),
        };
        self.batch.iter_mut().for_each(|pending| pending.is_retried = true);
        let is_unknown = may_arrive_again || failure.as_ref().is_some_and(|it| !it.had_no_effect());
        self.context.state.lock().is_in_doubt = was_in_doubt || is_unknown;
        // A conflict may be the response to a duplicate of this write, sent by a proxy.
        if is_unknown || failure.is_none() {
            let carried = self.batch.iter_mut().filter(|it| it.request.operation.is_some());
            for (pending, response) in carried.zip(responses.unwrap_or_default()) {
                pending.writes.push((proposal.nonce, response.clone()));
                if is_unknown {
                    pending.before.get_or_insert_with(|| base.nonces.clone());
                }
            }
        }
        match failure {
            Some(failure) => self.after_failure(failure, is_unknown).map(Err),
            None => self.after_conflict(base).map(Err),
        }
    }

    fn after_failure(&mut self, failure: Failure, is_unknown: bool) -> Result<Attempt, Failure> {
        if let Some(retry_after) = throttle::retry_after(&failure) {
            self.context.state.lock().throttling.note(clock::now());
            let attempt = self.retry_throttled(&failure, retry_after).ok_or(failure)?;
            self.skips_read = !is_unknown && self.priority() == Priority::Holder;
            return Ok(attempt);
        }
        self.unknowns += 1;
        let repeats = is_unknown
            && self.unknowns <= MAX_UNKNOWN_RETRIES
            && failure.kind == ErrorKind::Unavailable;
        if repeats { Ok(Attempt::BackOff) } else { Err(failure) }
    }

    /// Fails if the service keeps rejecting the version that it reports as current.
    fn after_conflict(&mut self, base: &Snapshot<R::Version>) -> Result<Attempt, Failure> {
        self.unknowns = 0;
        let (mut state, now) = (self.context.state.lock(), clock::now());
        let first = ConflictStreak { digest: base.digest, since: now, conflicts: 0 };
        let streak = state.streak.get_or_insert(first);
        streak.conflicts += 1;
        if streak.conflicts < MAX_CONFLICT_STREAK.0 || now < streak.since + MAX_CONFLICT_STREAK.1 {
            return Ok(Attempt::BackOff);
        }
        state.streak = None;
        let (kind, advice) = if self.service.has_updated() {
            (ErrorKind::Unavailable, "Its reads are stale, so check its replicas and proxies")
        } else {
            (
                ErrorKind::Unsupported,
                "Its conditional writes are broken, so use a different service",
            )
        };
        let detail = format!(
            "the service rejected every write for {:?}, even for the version that it reports as \
             current. {advice}",
            MAX_CONFLICT_STREAK.1
        );
        Err(Failure::new(kind, detail))
    }

    /// Completes non-idempotent operations if `read` shows that one of their writes was applied.
    fn recognise_writes(&mut self, read: &Snapshot<R::Version>) {
        let (nonces, line) = (&read.nonces, read.view.state().map_or(&[][..], |state| &state.line));
        for pending in std::mem::take(&mut self.batch) {
            let arrived = pending.writes.iter().find(|(nonce, _)| nonces.contains(*nonce));
            // If the claim is still queued, its release was not applied.
            let is_known = pending.before.as_ref().is_none_or(|it| nonces.reach_back_to(it))
                || matches!(pending.operation(), Some(Operation::Leave(ticket))
                    if line.iter().any(|entry| entry.id == ticket.claim.id));
            match arrived.map(|(_, response)| response.clone()) {
                Some(response) if pending.answers_once() => self.respond(pending, response),
                // The claim has left the queue, so a retry would report a different rank.
                Some(response @ Response::Place(Place::Refused(_))) => {
                    self.respond(pending, response);
                }
                None if pending.answers_once() && !is_known => {
                    let detail = "the response to a write was lost. Try again";
                    pending.fail(Failure::new(ErrorKind::Unavailable, detail));
                }
                _ => self.batch.push(pending),
            }
        }
    }

    fn respond(&self, pending: Pending, response: Response) {
        let was_sent = !pending.writes.is_empty();
        let response = (pending.operation()).map(|operation| {
            self.context.state.lock().outside.record_response(operation, response, was_sent)
        });
        pending.respond(response);
    }

    fn deliver(&mut self, responses: Vec<Response>) {
        let mut responses = responses.into_iter();
        for pending in std::mem::take(&mut self.batch) {
            match pending.operation().and_then(|_| responses.next()) {
                Some(response) => self.respond(pending, response),
                None => pending.respond(None),
            }
        }
    }

    /// Delivers the responses to a write that carried the latency hint `announced`.
    async fn conclude(&mut self, view: &View, responses: Vec<Response>, announced: Pace) {
        // If the write was much slower than announced, other clients must learn that before they
        // write. An immediate renewal gets ahead of them.
        let took = self.context.state.lock().trip.0;
        let again = self.requests().filter(|request| request.is_local()).find_map(|request| {
            let hold = request.entry(view).filter(|entry| entry.fence.is_some())?;
            let is_slow = took > (hold.ttl / 10).max(announced.trip * 2).max(MAX_BACKOFF);
            let renewal = Operation::RenewHold(request.leased().filter(|_| is_slow)?.clone());
            Some(Pending::in_background(renewal, request.created))
        });
        let has_renewed = self.requests().any(Request::is_renewal);
        self.deliver(responses);
        if let Some(again) = again {
            self.batch.push(again);
        } else if has_renewed && took > SLOW_REQUEST {
            // The caller may have retried a slow renewal, so give it time to cancel the retry.
            tokio::time::sleep(SLOW_REQUEST / 25).await;
        }
    }

    fn publish(&self, snapshot: Snapshot<R::Version>) -> Arc<Snapshot<R::Version>> {
        let snapshot = Arc::new(snapshot);
        let mut state = self.context.state.lock();
        state.is_current = true;
        state.streak.take_if(|it| it.digest != snapshot.digest);
        drop(state);
        self.context.snapshot.send_replace(Arc::clone(&snapshot));
        snapshot
    }

    /// Lets another client's late holder renew: completes the requests that need no write, and
    /// delays the rest.
    fn yield_to_holder(
        &mut self,
        writer: &Writer,
        base: &Snapshot<R::Version>,
        until: Moment,
    ) -> Attempt {
        self.defer_renewals(true);
        let (view, bounds, now) = (&base.view, self.service.bounds(), clock::now());
        let mut until = until;
        for mut pending in std::mem::take(&mut self.batch) {
            let Some(operation) = pending.operation().filter(|_| !pending.is_in_background())
            else {
                self.batch.push(pending);
                continue;
            };
            let (needs_write, response) = match writer.decide(view, [operation], &bounds, now, 0) {
                Plan::Answer(mut responses) => (false, responses.pop()),
                Plan::Write(_, mut responses) => (true, responses.pop()),
                Plan::Create(_) => (true, None),
            };
            let request = &pending.request;
            let (yield_deadline, is_in_line) =
                (request.yield_deadline(view), request.entry(view).is_some());
            let waits = matches!(operation, Operation::Enter(_, Enter::Wait, _));
            match response {
                Some(response) if !needs_write && !request.is_denied_by(&response) => {
                    self.respond(pending, response);
                }
                Some(response @ Response::Place(Place::Waiting(_)))
                    if yield_deadline <= now && self.save_position(request, view) =>
                {
                    pending.respond(Some(response));
                }
                Some(Response::Place(Place::Waiting(mut waiting)))
                    if waits && !is_in_line && yield_deadline <= now =>
                {
                    waiting.ahead.rank = None;
                    self.respond(pending, Response::Outside(waiting.ahead));
                }
                _ => {
                    (pending.is_done_yielding, until) =
                        (yield_deadline <= now, until.min(yield_deadline));
                    self.batch.push(pending);
                }
            }
        }
        if self.batch.is_empty() { Attempt::Finished } else { Attempt::Yields(until) }
    }

    /// Saves the queue position of a local, waiting claim in this handle. Returns whether it did.
    fn save_position(&self, request: &Request, view: &View) -> bool {
        let entry = request.entry(view).filter(|entry| entry.fence.is_none());
        let waiter = entry.zip(view.state()).filter(|_| request.is_local() && !view.is_behind());
        let Some((entry, state)) = waiter else { return false };
        self.context.state.lock().outside.keep_place(entry.id, state);
        true
    }

    /// Acknowledges waiters' overdue renewals, or `all` of them, and writes them in the background.
    fn defer_renewals(&mut self, all: bool) {
        let (last, now) = (self.context.last(), clock::now());
        for pending in std::mem::take(&mut self.batch) {
            let request = &pending.request;
            match pending.operation() {
                Some(renewal @ Operation::Renew(_))
                    if !pending.is_in_background()
                        && (all || request.yield_deadline(&last.view) <= now)
                        && self.save_position(request, &last.view) =>
                {
                    self.batch.push(Pending::in_background(renewal.clone(), request.created));
                    pending.respond(Some(Response::Done(true)));
                }
                _ => self.batch.push(pending),
            }
        }
    }
}
