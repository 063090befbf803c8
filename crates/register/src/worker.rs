//! The task of a key. It merges all pending operations into one write, and repeats the write after
//! a conflict. It ends when no request is left.

use std::sync::Arc;
use std::time::Duration;

use leasehold_core::Place;
use leasehold_core::register::{Operation, Plan, Response, Update, decide};
use leasehold_store::failure::Failure;
use leasehold_store::{Effect, ErrorKind, clock, random};
use tokio::sync::oneshot;

use crate::format::Nonces;
use crate::lane::{Lane, Reply, Request};
use crate::register::Register;
use crate::service::{self, Service, Snapshot};

/// How often a write is repeated after an unknown outcome.
const REPEATS: u32 = 2;
/// A request that takes so long may hang. It is given up if it only holds up newer requests.
const SLOW: Duration = Duration::from_millis(250);
/// If several sessions stand in a line, an older snapshot than this has probably been replaced.
const SHARED: Duration = Duration::from_millis(50);
/// After so many conflicts in a row, holders pause too, because they compete with each other.
const HASTY: u32 = 4;
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// Queues a request at once. Dropping the future withdraws it, unless it was sent.
pub(crate) fn submit<R: Register>(
    service: &Arc<Service<R>>,
    lane: &Arc<Lane<R::Version>>,
    operation: Option<Operation>,
) -> impl Future<Output = Reply> + use<R> {
    let (reply, replied) = oneshot::channel();
    let mut state = lane.state.lock();
    state.queue.push(Request { operation, made: clock::now(), reply });
    let has_worker = std::mem::replace(&mut state.has_worker, true);
    drop(state);
    if has_worker {
        lane.requested.notify_one();
    } else {
        let (service, lane) = (Arc::clone(service), Arc::clone(lane));
        tokio::spawn(
            Worker { service, lane, batch: Vec::new(), unknowns: 0, is_done: false }.run(),
        );
    }
    async move {
        replied.await.unwrap_or_else(|_| {
            let detail = "the runtime that sent the request was shut down";
            Err(Failure::new(ErrorKind::Unavailable, detail).outcome_unknown())
        })
    }
}

/// A request that the worker has taken.
struct Pending {
    request: Request,
    /// Its writes without an acknowledgement: the nonce, and the answer if that write arrived.
    writes: Vec<(u64, Response)>,
    /// The nonces in the register before the first of them that had an unknown outcome.
    before: Option<Nonces>,
}

impl Pending {
    fn answer(self, answer: Option<Response>) {
        let _ = self.request.reply.send(Ok(answer));
    }

    fn fail(self, mut failure: Failure) {
        let changes = self.request.operation.as_ref().is_some_and(|it| !it.only_reads());
        let may_have_arrived = changes && !self.writes.is_empty();
        failure.effect = if may_have_arrived { Effect::Unknown } else { Effect::None };
        let _ = self.request.reply.send(Err(failure));
    }

    fn answers_once(&self) -> bool {
        self.request.operation.as_ref().is_some_and(Operation::answers_once)
    }
}

/// The end of one attempt.
#[derive(PartialEq, Eq)]
enum Attempt {
    /// The next attempt follows at once, if requests are left.
    Over,
    /// Another client wrote between our read and our write.
    Outrun,
}

struct Worker<R: Register> {
    service: Arc<Service<R>>,
    lane: Arc<Lane<R::Version>>,
    batch: Vec<Pending>,
    /// How many writes in a row had an unknown outcome.
    unknowns: u32,
    is_done: bool,
}

/// A runtime that ends drops its tasks. Their callers must not wait for ever.
impl<R: Register> Drop for Worker<R> {
    fn drop(&mut self) {
        if !self.is_done {
            let mut state = self.lane.state.lock();
            state.has_worker = false;
            state.queue.clear();
        }
    }
}

impl<R: Register> Worker<R> {
    async fn run(mut self) {
        let mut conflicts = 0;
        while self.refill() {
            let began = clock::now();
            match self.attempt().await {
                Ok(Attempt::Over) => conflicts = 0,
                Ok(Attempt::Outrun) => {
                    conflicts += 1;
                    self.back_off(conflicts, clock::now().since(began)).await;
                }
                Err(failure) => {
                    self.batch.drain(..).for_each(|pending| pending.fail(failure.clone()));
                    self.unknowns = 0;
                }
            }
        }
    }

    /// Takes the new requests. Returns `false` if there is no work.
    fn refill(&mut self) -> bool {
        let answered = self.lane.last().view.answered();
        let mut state = self.lane.state.lock();
        let new = |request| Pending { request, writes: Vec::new(), before: None };
        self.batch.extend(state.queue.drain(..).map(new));
        self.batch.retain(|pending| !pending.request.reply.is_closed());
        let is_served =
            |it: &mut Pending| it.request.operation.is_none() && it.request.made < answered;
        self.batch.extract_if(.., is_served).for_each(|pending| pending.answer(None));
        self.is_done = self.batch.is_empty();
        state.has_worker = !self.is_done;
        !self.is_done
    }

    async fn attempt(&mut self) -> Result<Attempt, Failure> {
        let mut base = self.lane.last();
        let mut is_read = false;
        let mut needs_read = !self.can_write_blindly(&base);
        loop {
            if needs_read {
                let reading = self.service.read(&self.lane.key, &base.view);
                let Some(read) = self.unless_abandoned(reading).await else {
                    return Ok(Attempt::Over);
                };
                base = self.publish(read?);
                self.recognise_writes(&base);
                (is_read, needs_read) = (true, false);
            }
            let (nonce, bounds) = (service::nonce()?, self.service.bounds());
            let is_in_doubt = self.lane.state.lock().is_in_doubt;
            let plan =
                decide(&base.view, self.operations(), &bounds, clock::now(), nonce, is_in_doubt);
            let (update, answers) = match plan {
                Plan::Answer(_) if !is_read => {
                    needs_read = true;
                    continue;
                }
                Plan::Answer(answers) => {
                    let answers = self.mind_outsiders(answers);
                    self.deliver(answers);
                    return Ok(Attempt::Over);
                }
                Plan::Write(update, answers) => (update, Some(self.mind_outsiders(answers))),
                Plan::Create(update) => (update, None),
            };
            let Some(written) = self.write(&base, update, nonce, answers.as_deref()).await? else {
                return Ok(if is_read { Attempt::Outrun } else { Attempt::Over });
            };
            base = self.publish(written);
            if let Some(answers) = answers {
                self.deliver(answers);
                return Ok(Attempt::Over);
            }
            self.service.created(base.view.estimate(clock::now()));
        }
    }

    fn operations(&self) -> impl Iterator<Item = &Operation> {
        self.batch.iter().filter_map(|pending| pending.request.operation.as_ref())
    }

    /// Whether a write from the last snapshot is likely to succeed.
    fn can_write_blindly(&self, last: &Snapshot<R::Version>) -> bool {
        let ttls = self.operations().filter_map(|operation| match operation {
            Operation::Enter(_, _, terms) => terms.as_ref().map(|terms| terms.ttl),
            _ => None,
        });
        let (now, line) = (clock::now(), last.view.state().map_or(&[][..], |state| &state.line));
        let is_shared = line.iter().any(|entry| entry.session != line[0].session);
        self.lane.state.lock().is_current
            && (!is_shared || now < last.view.answered() + SHARED)
            && last.view.is_recent(now, ttls.min().unwrap_or(Duration::MAX), &self.service.bounds())
    }

    /// Sends a write. `None` if it has to be decided again.
    async fn write(
        &mut self,
        base: &Snapshot<R::Version>,
        update: Update,
        nonce: u64,
        answers: Option<&[Response]>,
    ) -> Result<Option<Snapshot<R::Version>>, Failure> {
        let (former, was_in_doubt) = {
            let mut state = self.lane.state.lock();
            state.is_current = false;
            (state.nonce, std::mem::replace(&mut state.is_in_doubt, true))
        };
        let nonces = base.nonces.with(nonce, former);
        let swapping = self.service.swap(&self.lane.key, base, update, nonces);
        let unknown = match self.unless_abandoned(swapping).await {
            Some(Ok(Some(written))) => {
                let mut state = self.lane.state.lock();
                (state.nonce, state.is_in_doubt) = (Some(nonce), false);
                self.unknowns = 0;
                return Ok(Some(written));
            }
            Some(Ok(None)) => {
                self.lane.state.lock().is_in_doubt = was_in_doubt;
                None
            }
            Some(Err(failure)) if failure.had_no_effect() => {
                self.lane.state.lock().is_in_doubt = was_in_doubt;
                return Err(failure);
            }
            Some(Err(failure)) => Some(failure),
            None => Some(Failure::unanswered(SLOW)),
        };
        // A conflict may be the answer to a copy of this write that a proxy has sent.
        let carried = self.batch.iter_mut().filter(|it| it.request.operation.is_some());
        for (pending, answer) in carried.zip(answers.unwrap_or_default()) {
            pending.writes.push((nonce, answer.clone()));
            if unknown.is_some() {
                pending.before.get_or_insert_with(|| base.nonces.clone());
            }
        }
        self.unknowns = if unknown.is_some() { self.unknowns + 1 } else { 0 };
        let is_final = |it: &Failure| self.unknowns > REPEATS || it.kind != ErrorKind::Unavailable;
        unknown.filter(is_final).map_or(Ok(None), Err)
    }

    /// Answers the operations that must not be repeated, if one of their writes has arrived.
    fn recognise_writes(&mut self, read: &Snapshot<R::Version>) {
        let (nonces, line) = (&read.nonces, read.view.state().map_or(&[][..], |state| &state.line));
        for pending in std::mem::take(&mut self.batch) {
            let arrived = pending.writes.iter().find(|(nonce, _)| nonces.contains(*nonce));
            // A claim that is still there shows that its release has not arrived.
            let is_known = pending.before.as_ref().is_none_or(|it| nonces.reach_back_to(it))
                || matches!(&pending.request.operation, Some(Operation::Leave(ticket))
                    if line.iter().any(|entry| entry.id == ticket.claim.id));
            match arrived.map(|(_, answer)| answer.clone()) {
                Some(answer) if pending.answers_once() => pending.answer(Some(answer)),
                // The claim has left its place, and a repetition would name another rank.
                Some(answer @ Response::Place(Place::Refused(_))) => pending.answer(Some(answer)),
                None if pending.answers_once() && !is_known => {
                    let detail = "the answer to a write was lost; ask again";
                    pending.fail(Failure::new(ErrorKind::Unavailable, detail));
                }
                _ => self.batch.push(pending),
            }
        }
    }

    /// Lets the renewal of a claim outside the line succeed, although the register lacks the claim.
    /// This is safe, because only a write that is decided later can grant it.
    fn mind_outsiders(&self, mut answers: Vec<Response>) -> Vec<Response> {
        let outside = &mut self.lane.state.lock().outside;
        for (operation, answer) in self.operations().zip(&mut answers) {
            match operation {
                Operation::Renew(ticket) if outside.contains(&ticket.claim.id) => {
                    *answer = Response::Done(true);
                }
                Operation::Enter(..) if matches!(answer, Response::Outside(_)) => {}
                Operation::Enter(ticket, ..) | Operation::Leave(ticket) => {
                    outside.remove(&ticket.claim.id);
                }
                _ => {}
            }
        }
        answers
    }

    fn deliver(&mut self, answers: Vec<Response>) {
        let mut answers = answers.into_iter();
        for pending in self.batch.drain(..) {
            let answer = pending.request.operation.as_ref().and_then(|_| answers.next());
            if let Some(Operation::Enter(ticket, ..)) = &pending.request.operation {
                let outside = &mut self.lane.state.lock().outside;
                if matches!(answer, Some(Response::Outside(_))) {
                    outside.insert(ticket.claim.id);
                } else {
                    outside.remove(&ticket.claim.id);
                }
            }
            pending.answer(answer);
        }
    }

    fn publish(&self, snapshot: Snapshot<R::Version>) -> Arc<Snapshot<R::Version>> {
        let snapshot = Arc::new(snapshot);
        self.lane.state.lock().is_current = true;
        self.lane.snapshot.send_replace(Arc::clone(&snapshot));
        snapshot
    }

    /// Waits for a request to the service. `None` if it hangs while newer requests wait, and its
    /// callers or a renewal have given up. A new connection may then save a hold.
    async fn unless_abandoned<T>(&self, request: impl Future<Output = T>) -> Option<T> {
        let is_abandoned = || {
            let state = self.lane.state.lock();
            let sent = || self.batch.iter().map(|pending| &pending.request);
            let is_missed_renewal = |request: &Request| {
                matches!(request.operation, Some(Operation::Renew(_) | Operation::RenewHold(_)))
                    && request.reply.is_closed()
            };
            state.queue.iter().any(|request| !request.reply.is_closed())
                && (sent().all(|request| request.reply.is_closed())
                    || sent().chain(&state.queue).any(is_missed_renewal))
        };
        let abandoned = async {
            tokio::time::sleep(SLOW).await;
            while !is_abandoned() {
                tokio::time::sleep(SLOW / 5).await;
            }
        };
        tokio::select! {
            biased;
            answer = request => Some(answer),
            () = abandoned => None,
        }
    }

    /// Pauses after a conflict, in units of the time that the attempt `took`. Only claims that wait
    /// give way, so that they starve no holder.
    async fn back_off(&self, conflicts: u32, took: Duration) {
        let last = self.lane.last();
        let is_urgent = |request: &Request| match &request.operation {
            Some(Operation::Enter(ticket, ..) | Operation::Renew(ticket)) => {
                last.view.state().is_some_and(|state| state.is_granted(ticket.claim.id))
            }
            other => other.is_some(),
        };
        let pause = |doublings: u32| {
            let longest = took.max(Duration::from_millis(1)) * (1 << doublings.min(6));
            let longest = longest.min(LONGEST_PAUSE);
            tokio::time::sleep(random::backoff((longest, longest)).next_wait())
        };
        if self.batch.iter().any(|pending| is_urgent(&pending.request)) {
            if conflicts >= HASTY {
                pause(conflicts / HASTY - 1).await;
            }
            return;
        }
        let needed = async {
            while !self.lane.state.lock().queue.iter().any(is_urgent) {
                self.lane.requested.notified().await;
            }
        };
        tokio::select! {
            biased;
            () = needed => {}
            () = pause(conflicts) => {}
        }
    }
}
