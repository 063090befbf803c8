//! Sends each request to all servers concurrently, one task per server, and tallies the responses.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::FutureExt as _;
use leasehold_core::quorum::{Ballot, majority};
use leasehold_core::{ClaimId, Fences, Key, Moment};
use leasehold_redis::late::Tombstones;
use leasehold_redis::wire::{Failure, FailureExt as _};
use leasehold_store::clock;
use leasehold_store::credentials::Authenticator;
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::random;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::mpsc::{Receiver, UnboundedReceiver, channel, unbounded_channel};

use super::config::Config;
use super::inbox::{Inbox, ServerInbox};
use super::unsettled::Unsettled;
use super::view::{Testimony, View};
use super::votes::{NoVoteFor, Vote, Votes};
use super::wire::{Ending, MissedRelease, Server};

const RETRY: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(1));
/// This is long enough for a restart. Without the release, a server that comes back with its data
/// keeps the vote until the TTL expires.
const REPEATED_FOR: Duration = Duration::from_mins(1);
/// Applies per server, and bounds a busy client's memory while a server is down.
const MOST_REPEATED: usize = 10_000;

#[derive(Debug)]
pub(super) struct Quorum {
    pub(super) config: Config,
    pub(super) servers: Vec<Arc<Server>>,
    pub(super) inbox: Arc<Inbox>,
    pub(super) tombstones: Tombstones,
    pub(super) unsettled: Unsettled,
    attempts: AtomicU64,
}

impl Quorum {
    pub(super) fn new(config: Config) -> Self {
        let inbox = Arc::new(Inbox::new(config.servers.len()));
        let inbox_of = |server| ServerInbox { server, inbox: Arc::clone(&inbox) };
        let servers = Server::each(&config.servers, inbox_of);
        Self {
            servers,
            inbox,
            tombstones: Tombstones::default(),
            unsettled: Unsettled::default(),
            attempts: AtomicU64::new(0),
            config,
        }
    }

    pub(super) fn majority(&self) -> usize {
        majority(self.servers.len())
    }

    /// Returns a number greater than all earlier attempts', including those of other processes that
    /// request the same claim.
    pub(super) fn next_attempt(&self) -> u64 {
        let clock = clock::wall_micros();
        let next = |last: u64| Some(clock.max(last + 1));
        let before = self.attempts.fetch_update(Ordering::Relaxed, Ordering::Relaxed, next);
        before.map_or(clock, |last| clock.max(last + 1))
    }

    /// The result is capped at the TTL divided by `part`.
    pub(super) fn patience(&self, ttl: Duration, part: u32) -> Duration {
        self.config.common().timeout.min(ttl / part)
    }

    /// Dropping the result does not cancel the requests, so none is interrupted halfway.
    pub(super) fn ask<T, F>(
        &self,
        patience: Duration,
        request: impl Fn(Arc<Server>) -> F,
    ) -> Answers<T>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, Failure>> + Send + 'static,
    {
        let (told, answers) = unbounded_channel();
        for (index, server) in self.servers.iter().enumerate() {
            let (told, request) = (told.clone(), request(Arc::clone(server)));
            // An async block would reserve space for two copies of the request.
            tokio::spawn(request.map(move |answer| {
                let _ = told.send((index, answer));
            }));
        }
        Answers::new(self, answers, patience)
    }

    /// Returns whether a majority had the claim, and fails if too few servers responded to tell.
    /// Slow servers are not awaited, but retried in the background.
    ///
    /// A quarantined server may have lost the claim. An operator must not be told that it was
    /// already gone, but its owner is told that it was lost, because the hold cannot be proven.
    pub(super) async fn end(
        &self,
        attempt: &'static str,
        ending: Ending,
        patience: Duration,
    ) -> Result<bool> {
        // A failed minority must not make a busy client reconnect aggressively all the time.
        let speak = self.servers.iter().filter(|server| !server.is_silent()).count();
        let _hurry = (speak < self.majority()).then(|| self.inbox.sessions.pace.hurry());
        let ending = Arc::new(ending);
        let answers = self.ask(patience, |server| {
            let ending = Arc::clone(&ending);
            async move {
                let is_forced = ending.is_forced();
                match end_at(&server, ending).await? {
                    Testimony { says: false, quarantine: Some(left) } if is_forced => {
                        Err(NoVoteFor(left).into_failure())
                    }
                    Testimony { says, .. } => Ok(says),
                }
            }
        });
        self.decide(attempt, answers).await
    }

    /// Returns whether a majority agreed, and fails if too few servers responded to tell.
    pub(super) async fn reserve(
        &self,
        (key, claim): (&Key, ClaimId),
        fences: Fences,
        patience: Duration,
    ) -> Result<bool> {
        let answers = self.ask(patience, |server| {
            let key = key.clone();
            async move { server.reserve(&key, claim, fences).await }
        });
        self.decide("reserve fencing tokens for", answers).await
    }

    /// Whether any server knows of a waiter for the key. A majority cannot rule one out, because
    /// only the servers that rejected a claim remember it.
    pub(super) async fn is_awaited(&self, key: &Key) -> Result<bool> {
        let mut answers = self.ask(self.config.common().timeout, |server| {
            let key = key.clone();
            async move { server.is_awaited(&key).await }
        });
        while let Some((_, answer)) = answers.next().await {
            if matches!(answer, Ok(true)) {
                return Ok(true);
            }
        }
        answers.are_enough("inspect", self).map(|()| false)
    }

    async fn decide(&self, attempt: &'static str, mut answers: Answers<bool>) -> Result<bool> {
        let mut ballot = Ballot::new(self.servers.len());
        while let Some((server, answer)) = answers.next().await {
            let Ok(says_yes) = answer else { continue };
            if !says_yes {
                answers.says(server, Vote::Denied);
            }
            ballot.told(server, says_yes);
            if let Some(result) = ballot.result() {
                return Ok(result);
            }
        }
        Err(answers.too_few(attempt, self))
    }

    /// Reads each key's holder from the servers that respond in time.
    pub(super) async fn look(
        &self,
        attempt: &'static str,
        keys: Vec<Key>,
        patience: Duration,
    ) -> Result<Vec<View>> {
        let keys = Arc::new(keys);
        let mut views = vec![View::new(self.servers.len()); keys.len()];
        let mut answers = self.ask(patience, |server| {
            let keys = Arc::clone(&keys);
            async move { server.inspect(&keys).await }
        });
        while !views.iter().all(View::is_certain)
            && let Some((_, seen)) = answers.next().await
        {
            for (view, sighting) in views.iter_mut().zip(seen.unwrap_or_default()) {
                view.add(sighting);
            }
        }
        answers.are_enough(attempt, self)?;
        Ok(views)
    }

    pub(super) fn listen_no_more(&self, channel: &str) {
        let channel: Arc<str> = channel.into();
        let _ = self.ask(Duration::ZERO, |server| {
            let channel = Arc::clone(&channel);
            async move { server.unsubscribe(&channel).await }
        });
    }
}

/// Retries in the background after a transient failure.
pub(super) async fn end_at(
    server: &Arc<Server>,
    ending: Arc<Ending>,
) -> Result<Testimony<bool>, Failure> {
    let ended = server.release(&ending).await;
    if ended.as_ref().is_err_and(|failure| failure.kind.is_transient()) {
        repeat(server, ending);
    }
    ended
}

/// Each server has a single retry task, because a busy client releases thousands of claims while a
/// server is down.
fn repeat(server: &Arc<Server>, ending: Arc<Ending>) {
    let release = MissedRelease { ending, until: clock::now() + REPEATED_FOR };
    let mut missed = server.missed.lock();
    if let Err(TrySendError::Closed(first)) = missed.try_send(release) {
        let (later, others) = channel(MOST_REPEATED);
        *missed = later;
        tokio::spawn(repeat_each(Arc::clone(server), first, others));
    }
}

async fn repeat_each(
    server: Arc<Server>,
    first: MissedRelease,
    mut others: Receiver<MissedRelease>,
) {
    let (mut next, mut backoff) = (Some(first), random::backoff(RETRY));
    while let Some(MissedRelease { ending, until }) = next {
        while clock::now() < until
            && server.release(&ending).await.is_err_and(|failure| failure.kind.is_transient())
        {
            tokio::time::sleep(backoff.next_wait()).await;
        }
        next = others.try_recv().ok();
        if next.is_none() {
            // From now on, a failed release starts a new task. One may have been queued just
            // before.
            others.close();
            next = others.recv().await;
        }
    }
}

/// The servers' responses to one request, in arrival order.
#[derive(Debug)]
pub(super) struct Answers<T> {
    told: UnboundedReceiver<(usize, Result<T, Failure>)>,
    until: Moment,
    /// Before the first login, the timeout only starts once the credentials are available.
    starting: Option<Box<(Authenticator, Duration)>>,
    votes: Vec<Vote>,
    failures: Vec<Failure>,
}

impl<T> Answers<T> {
    pub(super) fn new(
        quorum: &Quorum,
        told: UnboundedReceiver<(usize, Result<T, Failure>)>,
        patience: Duration,
    ) -> Self {
        let login = &quorum.config.common().login;
        Self {
            told,
            starting: login.is_starting().then(|| Box::new((login.clone(), patience))),
            until: clock::now() + patience,
            votes: vec![Vote::Silent(patience); quorum.servers.len()],
            failures: Vec::new(),
        }
    }

    /// Returns the next response, or `None` once all have arrived or the timeout has passed.
    pub(super) async fn next(&mut self) -> Option<(usize, Result<T, Failure>)> {
        if let Some((login, patience)) = self.starting.as_deref() {
            // If the credential source fails, each request reports that itself.
            let _ = login.ready().await;
            (self.until, self.starting) = (clock::now() + *patience, None);
        }
        let left = self.until.since(clock::now());
        let (server, answer) = tokio::time::timeout(left, self.told.recv()).await.ok()??;
        match &answer {
            Ok(_) => self.says(server, Vote::Granted),
            Err(failure) => {
                self.says(server, Vote::from(failure));
                self.failures.push(failure.clone());
            }
        }
        Some((server, answer))
    }

    pub(super) fn says(&mut self, server: usize, vote: Vote) {
        self.votes[server] = vote;
    }

    pub(super) fn answered(&self) -> usize {
        self.votes.iter().filter(|vote| matches!(vote, Vote::Granted | Vote::Denied)).count()
    }

    pub(super) async fn of_majority(
        &mut self,
        attempt: &'static str,
        quorum: &Quorum,
    ) -> Result<()> {
        while self.answered() < quorum.majority() && self.next().await.is_some() {}
        self.are_enough(attempt, quorum)
    }

    pub(super) fn are_enough(&self, attempt: &'static str, quorum: &Quorum) -> Result<()> {
        if self.answered() < quorum.majority() {
            return Err(self.too_few(attempt, quorum));
        }
        Ok(())
    }

    /// Includes the servers that failed.
    pub(super) fn heard(&self) -> Vec<bool> {
        self.votes.iter().map(|vote| !matches!(vote, Vote::Silent(_))).collect()
    }

    pub(super) fn wait_longer(&mut self, patience: Duration) {
        self.until = clock::now() + patience;
    }

    pub(super) fn too_few(&self, attempt: &'static str, quorum: &Quorum) -> Error {
        let names = quorum.servers.iter().map(|server| server.name.clone());
        let votes = Votes::new(names.zip(self.votes.iter().cloned()));
        let asked = self.votes.len();
        let silent = votes.each().filter(|(_, vote)| matches!(vote, Vote::Silent(_))).count();
        let no_effect = self.failures.iter().all(Failure::had_no_effect);
        let mut failures = self.failures.clone();
        failures.resize(failures.len() + silent, Failure::new(ErrorKind::Unavailable, "silent"));
        let kind = Failure::of_several(failures, asked).map(|why| why.kind);
        let detail = format!(
            "{} of {asked} servers responded, but {} must agree",
            votes.answered(),
            quorum.majority()
        );
        let nothing_done = no_effect && silent == 0 && votes.answered() == 0;
        let error = Error::new(kind.unwrap_or(ErrorKind::Unavailable), attempt, detail);
        let error = error.at(&quorum.config).because(votes);
        if nothing_done { error } else { error.outcome_unknown() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Three servers that are not running.
    fn nobody() -> Quorum {
        Quorum::new(Config::parse("redlock://127.0.0.1:1,127.0.0.2:1,127.0.0.3:1").unwrap())
    }

    /// A busy client releases thousands of claims while a server is down.
    #[tokio::test]
    async fn releases_that_servers_miss_need_few_tasks() {
        let (quorum, key) = (nobody(), Key::new("k").unwrap());
        for number in 0..100 {
            let ending = Ending::leave(&key, ClaimId::from_random([number; 16]), "");
            quorum.end("release", ending, Duration::from_mins(1)).await.unwrap_err();
        }
        let tasks = tokio::runtime::Handle::current().metrics().num_alive_tasks();
        assert!(tasks < 100, "{tasks}");
    }

    /// Otherwise later releases would be stuck behind it, and the server would keep their votes.
    #[tokio::test]
    async fn a_release_that_was_answered_is_not_repeated() {
        let servers = leasehold_testbed::Redis::options().append_only().start_quorum(3);
        let quorum = Quorum::new(Config::parse(&servers.url()).unwrap());
        let ending = Ending::leave(&Key::new("k").unwrap(), ClaimId::from_random([1; 16]), "");
        let until = clock::now() + Duration::from_hours(1);
        let missed = MissedRelease { ending: Arc::new(ending), until };
        let repeating = repeat_each(Arc::clone(&quorum.servers[0]), missed, channel(1).1);
        tokio::time::timeout(Duration::from_mins(1), repeating).await.expect("it was answered");
    }

    /// The clock was set back. If the new attempt had a lower number, an earlier attempt's late
    /// release would remove its votes.
    #[test]
    fn a_later_attempt_has_a_greater_number() {
        let quorum = nobody();
        let ahead = clock::wall_micros() + 3_600_000_000;
        quorum.attempts.store(ahead, Ordering::Relaxed);
        assert_eq!([(); 2].map(|()| quorum.next_attempt()), [ahead + 1, ahead + 2]);
    }

    /// There must be time for another request before the TTL expires.
    #[test]
    fn a_silent_server_costs_a_part_of_the_ttl() {
        assert_eq!(nobody().patience(Duration::from_secs(4), 4), Duration::from_secs(1));
    }

    /// One server's wrong password does not fail a waiter while the silent server may still vote.
    #[tokio::test]
    async fn a_refusal_is_not_final_while_a_server_is_silent() {
        let (quorum, (tell, told)) = (nobody(), unbounded_channel());
        let mut answers = Answers::new(&quorum, told, Duration::from_mins(1));
        tell.send((0, Ok(()))).unwrap();
        tell.send((1, Err(Failure::new(ErrorKind::Denied, "a wrong password")))).unwrap();
        assert!(answers.next().await.is_some() && answers.next().await.is_some());
        assert_eq!(answers.heard(), [true, true, false]);
        assert_eq!(answers.too_few("ask", &quorum).kind(), ErrorKind::Unavailable);
    }

    /// A slow first round must not use up the second round's time.
    #[test]
    fn a_second_round_has_its_own_time_limit() {
        let (_tell, told) = unbounded_channel::<(usize, Result<(), Failure>)>();
        let mut answers = Answers::new(&nobody(), told, Duration::ZERO);
        let first = answers.until;
        answers.wait_longer(Duration::from_mins(1));
        assert!(answers.until > first);
    }
}
