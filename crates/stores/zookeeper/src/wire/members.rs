//! Chooses an ensemble member to connect to, and fails over between them.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::future::FutureExt as _;
use leasehold_store::pace::{Hurry, Pace};
use leasehold_store::random;
use leasehold_store::reach::{Port, race};
use leasehold_store::url::Member;
use parking_lot::Mutex;

use super::dial::{Connected, Hello, dial, explain};
use super::failure::{Failure, FailureExt as _};
use crate::config::Config;

/// State shared by all of a handle's links: the last working member, which they try first, and each
/// member's backoff.
#[derive(Debug)]
pub(in super::super) struct Preferred {
    first: AtomicUsize,
    members: Vec<MemberState>,
}

#[derive(Debug)]
struct MemberState {
    pace: Pace,
    /// Why the last attempt failed. The backoff only applies after a failure: every session opens
    /// its own connection, so pacing all attempts would delay sessions on a healthy server.
    failure: Mutex<Option<Failure>>,
}

impl Preferred {
    /// Starts at a random member, to spread clients over the ensemble.
    pub(in super::super) fn of(members: usize) -> Self {
        let pace = Pace::default();
        let member = |_| MemberState { pace: pace.beside(), failure: Mutex::default() };
        let first = AtomicUsize::new(random::below(members));
        Self { first, members: (0..members).map(member).collect() }
    }

    /// Shortens the reconnect backoff until the result is dropped. Use it for renewals and
    /// releases.
    pub(in super::super) fn shorten_backoff(&self) -> Hurry<'_> {
        self.members[0].pace.hurry()
    }
}

pub(super) struct MemberDialer {
    pub(super) config: Arc<Config>,
    pub(super) preferred: Arc<Preferred>,
    /// The member of the latest connection.
    pub(super) at: usize,
    pub(super) hello: Hello,
    pub(super) member_timeout: Duration,
}

impl MemberDialer {
    /// Tries each member once, sequentially, because two connections would steal the session from
    /// each other. Returns the last failure if none responds.
    pub(super) async fn round(&mut self) -> Result<Connected, Failure> {
        let mut failure = no_member();
        for at in self.order() {
            // If the caller gives up now, the next attempt starts with another member.
            self.prefer(at + 1);
            failure = match self.dial(at).await {
                Ok(connected) => return Ok(self.connected(at, connected)),
                Err(failure) if !failure.is_retryable() => return Err(failure),
                Err(failure) => failure,
            };
        }
        Err(failure)
    }

    /// Opens a new session on whichever member responds first. If a slower member also opens one,
    /// that session has no claims and simply expires.
    pub(super) async fn race(&mut self) -> Result<Connected, Failure> {
        let dialer = &*self;
        let open = |at| {
            let opening = async move {
                match dialer.dial(at).await {
                    Err(failure) if failure.is_retryable() => Err(failure),
                    // Success and fatal errors both stop the race, because the other members would
                    // reject the session too.
                    ended => Ok((at, ended)),
                }
            };
            opening.boxed()
        };
        match race(dialer.order(), open).await {
            Ok((at, connected)) => Ok(self.connected(at, connected?)),
            Err(mut failures) => Err(failures.pop().unwrap_or_else(no_member)),
        }
    }

    fn order(&self) -> impl Iterator<Item = usize> + use<> {
        let members = self.config.members.len();
        let first = self.preferred.first.load(Ordering::Relaxed);
        (0..members).map(move |step| (first + step) % members)
    }

    pub(super) fn prefer(&self, at: usize) {
        self.preferred.first.store(at % self.config.members.len(), Ordering::Relaxed);
    }

    fn connected(&mut self, at: usize, connected: Connected) -> Connected {
        self.prefer(at);
        self.at = at;
        connected
    }

    async fn dial(&self, at: usize) -> Result<Connected, Failure> {
        let MemberState { pace, failure } = &self.preferred.members[at];
        let last = failure.lock().clone();
        if let Some(last) = &last
            && !pace.turn(self.member_timeout / 2).await
        {
            return Err(last.clone());
        }
        let dialled = match self.dial_now(at).await {
            Err(cause) => {
                let member = &self.config.members[at];
                Err(Box::pin(explain(&self.config, member, cause, last.as_ref())).await)
            }
            connected => connected,
        };
        // Trying a closed port is cheap, so skip the backoff to detect a restart immediately.
        let failed = dialled.as_ref().err().filter(|it| it.is_retryable() && !it.is_nobody_there());
        *failure.lock() = failed.cloned();
        if failed.is_none() {
            pace.reset();
        }
        dialled
    }

    async fn dial_now(&self, at: usize) -> Result<Connected, Failure> {
        let member = &self.config.members[at];
        let Member { host, port } = member;
        let at =
            Port { scheme: self.config.scheme(), secure: Some("zookeepers"), host, number: *port };
        let member_timeout = self.member_timeout;
        let dialling = at.connect(member_timeout, dial(&self.config, member, &self.hello).boxed());
        tokio::time::timeout(member_timeout, dialling).await.unwrap_or_else(|_| {
            let detail = format!("{host}:{port} did not respond within {member_timeout:.1?}");
            Err(Failure::unreachable(detail))
        })
    }
}

fn no_member() -> Failure {
    Failure::unreachable("the URL lists no server")
}
