//! Tries to acquire a lock on a majority. An attempt sends its request to all servers concurrently,
//! and releases its votes if it fails.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use leasehold_core::quorum::{Attempt, Step, Vote as Told, proposal};
use leasehold_core::{Claim, Enter, Fence, Timing};
use leasehold_redis::session::SessionTerms;
use leasehold_redis::wire::Failure;
use leasehold_store::clock;
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::random;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::inbox::{QuorumHold, SPLIT};
use super::quorum::{Answers, Quorum, end_at};
use super::view::View;
use super::votes::Vote;
use super::wire::{self, Server, Tenure};

pub(super) const ENTER: &str = "request the lock on";

#[derive(Debug)]
pub(super) enum AttemptOutcome {
    Granted(Fence),
    /// Other claims have too many votes for this one to get a majority. Contains the servers'
    /// responses and the number of waiters ahead.
    Contended(View, u32),
}

#[derive(Debug)]
enum Reply {
    Acquired(wire::ClaimVote),
    Raised { to: u64, at: Option<u64> },
}

type ServerAnswer = (usize, Result<Reply, Failure>);

/// Whether an attempt keeps its votes. Dropping the sender without a decision releases them.
type Keep = watch::Receiver<Option<bool>>;

/// Tries to get a majority for a claim. Fails only if too few servers responded or the majority
/// granted the lock too late.
///
/// Concurrent clients can split the vote so that none wins. A waiter retries later anyway, but a
/// non-waiting claim would be rejected although the key is free. It is therefore retried here, for
/// at most one request timeout.
///
/// Dropping the future releases the attempt's votes, including any that arrive later.
pub(super) async fn attempt(
    quorum: &Quorum,
    terms: &SessionTerms,
    claim: &Claim,
    enter: Enter,
) -> Result<AttemptOutcome> {
    let until = clock::now() + quorum.patience(terms.ttl(), 4);
    let mut splits = None;
    loop {
        let outcome = attempt_once(quorum, terms, claim, enter).await?;
        let is_split = enter == Enter::Try
            && matches!(&outcome, AttemptOutcome::Contended(view, _) if view.holder().is_none());
        if !is_split {
            return Ok(outcome);
        }
        let pause = splits.get_or_insert_with(|| random::backoff(SPLIT)).next_wait();
        if clock::now() + pause >= until {
            return Ok(outcome);
        }
        tokio::time::sleep(pause).await;
    }
}

async fn attempt_once(
    quorum: &Quorum,
    terms: &SessionTerms,
    claim: &Claim,
    enter: Enter,
) -> Result<AttemptOutcome> {
    let (sent, number) = (clock::now(), quorum.next_attempt());
    let ticket = (enter == Enter::Wait).then(|| quorum.inbox.asks(claim.id, number));
    let (proposal, tombstone) =
        (proposal(clock::wall_micros()), quorum.tombstones.name(&claim.key));
    let tenure = Tenure::new(terms, claim, number, proposal, ticket, tombstone);
    let (keep, kept) = watch::channel(None);
    let mut running = Try::begin(quorum, terms, &Arc::new(tenure), claim, &kept);
    let fence = running.decide().await;
    let late = clock::now().since(sent) >= Timing::trusted(terms.ttl());
    if let Some(fence) = fence.filter(|_| !late) {
        quorum.inbox.holds(claim.id, QuorumHold::new(quorum.servers.len(), fence, number));
        let _ = keep.send(Some(true));
        return Ok(AttemptOutcome::Granted(fence));
    }
    let _ = keep.send(Some(false));
    running.hear_out().await;
    running.given_back().await;
    if fence.is_some() {
        let detail = "a majority granted the lock too late, so it was released. The servers are \
                      too slow for this TTL";
        let error = Error::new(ErrorKind::Unavailable, ENTER, detail).at(&quorum.config);
        return Err(error.outcome_unknown());
    }
    running.answers.are_enough(ENTER, quorum)?;
    Ok(AttemptOutcome::Contended(running.seen, running.before))
}

struct Try<'a> {
    quorum: &'a Quorum,
    claim: &'a Claim,
    /// Applies to each round of requests.
    patience: Duration,
    attempt: Attempt,
    /// The tasks for the servers that may have granted a vote.
    asked: Vec<Option<JoinHandle<()>>>,
    tell: UnboundedSender<ServerAnswer>,
    answers: Answers<Reply>,
    seen: View,
    before: u32,
}

impl<'a> Try<'a> {
    fn begin(
        quorum: &'a Quorum,
        terms: &SessionTerms,
        tenure: &Arc<Tenure>,
        claim: &'a Claim,
        kept: &Keep,
    ) -> Self {
        let (tell, told) = unbounded_channel();
        let unsettled = quorum.unsettled.counter(terms);
        let servers = quorum.servers.iter().cloned().enumerate();
        let asked = servers.map(|(index, server)| {
            let (tell, tenure, kept) = (tell.clone(), Arc::clone(tenure), kept.clone());
            let (id, inbox, unsettled) = (claim.id, Arc::clone(&quorum.inbox), unsettled.clone());
            Some(tokio::spawn(async move {
                // Count the request only once it has a connection, so that closing the session does
                // not wait for a server that is down.
                let counted = &OnceLock::<Option<watch::Receiver<bool>>>::new();
                // During a reconnect, the release waits alongside this request and may arrive
                // first. The server would then keep the vote until its TTL expires, or keep the
                // claim as a waiter.
                let (decided, waits) = (kept.clone(), tenure.has_ticket());
                let is_over = move || {
                    let closed =
                        counted.get_or_init(|| unsettled.as_ref().map(watch::Sender::subscribe));
                    let is_closed = closed.as_ref().is_some_and(|closed| *closed.borrow());
                    (waits || is_closed || *decided.borrow() == Some(true)) && !inbox.wants(id)
                };
                let vote = server.acquire(&tenure, is_over).await;
                let has = matches!(vote, Ok(wire::ClaimVote::Granted(_)));
                let may_be_late = vote.as_ref().is_err_and(|failure| !failure.had_no_effect());
                let _ = tell.send((index, vote.map(Reply::Acquired)));
                if has || may_be_late {
                    give_back_unless(kept, &server, &tenure, may_be_late).await;
                }
            }))
        });
        let asked: Vec<_> = asked.collect();
        let patience = quorum.patience(terms.ttl(), 4);
        Self {
            attempt: Attempt::new(asked.len()),
            answers: Answers::new(quorum, told, patience),
            seen: View::new(asked.len()),
            before: 0,
            quorum,
            claim,
            patience,
            asked,
            tell,
        }
    }

    /// Returns the fencing token if a majority grants the claim.
    async fn decide(&mut self) -> Option<Fence> {
        loop {
            match self.attempt.step() {
                Step::Granted(fence) => return Some(fence),
                Step::Failed => return None,
                Step::Raise { servers, fence } => self.raise(&servers, fence),
                Step::Wait => match self.answers.next().await {
                    Some((server, Ok(reply))) => self.hears(server, reply),
                    Some((server, Err(_))) => self.attempt.gave_up(server),
                    None => (0..self.asked.len()).for_each(|server| self.attempt.gave_up(server)),
                },
            }
        }
    }

    fn hears(&mut self, server: usize, reply: Reply) {
        match reply {
            Reply::Acquired(wire::ClaimVote::Granted(counter)) => {
                self.attempt.answered(server, Told::Granted(counter));
            }
            Reply::Acquired(wire::ClaimVote::Denied(party, before)) => {
                self.answers.says(server, Vote::Denied);
                self.before = self.before.max(before);
                self.seen.add_refusal(party);
                self.attempt.answered(server, Told::Denied);
            }
            Reply::Raised { to, at } => {
                if at.is_none() {
                    self.answers.says(server, Vote::Denied);
                }
                self.attempt.raised(server, to, at.map_or(Told::Denied, Told::Granted));
            }
        }
    }

    /// Raises the servers' counters to `fence`, with a new timeout.
    fn raise(&mut self, servers: &[usize], fence: u64) {
        for &index in servers {
            let (server, tell) = (Arc::clone(&self.quorum.servers[index]), self.tell.clone());
            let (key, claim) = (self.claim.key.clone(), self.claim.id);
            tokio::spawn(async move {
                let raised = server.raise(&key, claim, fence).await;
                let _ = tell.send((index, raised.map(|at| Reply::Raised { to: fence, at })));
            });
        }
        self.answers.wait_longer(self.patience);
    }

    /// An attempt can fail before it is known whether the cause is contention or too few responses.
    async fn hear_out(&mut self) {
        while self.answers.answered() < self.quorum.majority()
            && self.answers.heard().contains(&false)
        {
            match self.answers.next().await {
                Some((server, Ok(reply))) => self.hears(server, reply),
                Some((_, Err(_))) => {}
                None => return,
            }
        }
    }

    /// Only waits for the servers that responded. The others release their votes when they respond.
    async fn given_back(&mut self) {
        let answered = self.answers.heard();
        let asked = self.asked.iter_mut().zip(answered).filter(|(_, answered)| *answered);
        let ended = asked.filter_map(|(task, _)| task.take());
        let _ = tokio::time::timeout(self.patience, futures::future::join_all(ended)).await;
    }
}

/// A request that `may_be_late` gets a tombstone, even if the attempt won.
async fn give_back_unless(
    mut kept: Keep,
    server: &Arc<Server>,
    tenure: &Tenure,
    may_be_late: bool,
) {
    let is_kept = kept.wait_for(Option::is_some).await.is_ok_and(|kept| *kept == Some(true));
    if may_be_late || !is_kept {
        let ending = if is_kept { tenure.bury() } else { tenure.give_back(may_be_late) };
        let _ = end_at(server, Arc::new(ending)).await;
    }
}
