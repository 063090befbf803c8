//! Implements `Store` for one process and one server. Each method sends a network message.

use std::fmt;
use std::future::pending;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use leasehold::store::{Examine, Guarantees, Store};
use leasehold::{Error, ErrorKind, Examination, Property, Result};
use leasehold_core::{
    Claim, ClaimId, Enter, Fence, Fences, Key, Left, Line, LineHead, Order, Place, Provided,
    Reading, Record, Renewed, SessionId, Taken, Terms, Together,
};
use tokio::sync::oneshot;

use super::network::{Network, Outage, SharedNetwork};
use super::server::{Peer, Server};
use crate::simulation::journal::Journal;

/// The contract makes duplicates of these requests harmless. A store whose other requests may be
/// duplicated must protect itself.
const MAY_REPEAT: &[&str] =
    &["open", "renew", "renew_hold", "close", "leave", "reserve", "take", "revoke"];

pub(crate) struct Link {
    pub(crate) peer: Peer,
    pub(crate) server: usize,
    pub(crate) guarantees: Guarantees,
    /// How long the driver waits for a response.
    pub(crate) timeout: Duration,
    pub(crate) network: SharedNetwork,
    pub(crate) journal: Arc<Journal>,
}

impl Link {
    /// The server executes every request that arrives, even if its caller is gone. `about`
    /// describes the request in the trace.
    async fn request<T: fmt::Debug + Send + 'static>(
        &self,
        method: &'static str,
        about: impl FnOnce() -> String,
        step: impl Fn(&mut Server) -> T + Clone + Send + 'static,
    ) -> Result<T> {
        let (peer, at, journal) = (self.peer, self.server, Arc::clone(&self.journal));
        let about = if journal.is_traced { about() } else { String::new() };
        let arrive = move |network: &mut Network, caller: Option<oneshot::Sender<T>>| {
            if network.outage(at).is_some() {
                return;
            }
            network.servers[at].accept(peer);
            let answer = step(&mut network.servers[at]);
            journal.reach(method);
            journal.trace(format_args!("p{} s{at} {method} {about}: {answer:?}", peer.process));
            network.respond(peer, Box::new(|_| drop(caller.map(|caller| caller.send(answer)))));
        };
        let (caller, answer) = oneshot::channel();
        let is_refused = self.network.lock().outage(at) == Some(Outage::Refuses);
        if !is_refused {
            let mut network = self.network.lock();
            let repeats = network.repeats(peer) && MAY_REPEAT.contains(&method);
            let copy = repeats.then(|| arrive.clone());
            let arrival = move |network: &mut Network| {
                arrive(network, Some(caller));
                if let Some(copy) = copy {
                    network.send(peer, Box::new(move |network| copy(network, None)));
                }
            };
            network.send(peer, Box::new(arrival));
        }
        self.answer(answer, is_refused).await
    }

    async fn answer<T>(&self, answer: oneshot::Receiver<T>, is_refused: bool) -> Result<T> {
        let failure = |why| Error::new(ErrorKind::Unavailable, "reach the store", why).at(self);
        // sleep: the shortest round trip.
        tokio::time::sleep(Duration::from_millis(1)).await;
        if is_refused {
            return Err(failure("connection refused"));
        }
        let arrived = async { if let Ok(it) = answer.await { it } else { pending().await } };
        let answer = tokio::time::timeout(self.timeout, arrived).await;
        answer.map_err(|_| failure("no response").outcome_unknown())
    }

    async fn of_claim<T: fmt::Debug + Send + 'static>(
        &self,
        method: &'static str,
        claim: &Claim,
        step: impl Fn(&mut Server, &Claim) -> T + Clone + Send + 'static,
    ) -> Result<T> {
        let own = claim.clone();
        self.request(method, || name(claim), move |server| step(server, &own)).await
    }

    async fn of_key<T: fmt::Debug + Send + 'static>(
        &self,
        method: &'static str,
        key: &Key,
        step: impl Fn(&mut Server, &Key) -> T + Clone + Send + 'static,
    ) -> Result<T> {
        let own = key.clone();
        self.request(method, || key.to_string(), move |server| step(server, &own)).await
    }
}

fn name(claim: &Claim) -> String {
    format!("{} [{}]", claim.key, &claim.id.to_hex()[..4])
}

fn names(claims: &[Claim]) -> String {
    claims.iter().map(name).collect::<Vec<_>>().join(", ")
}

#[async_trait]
impl Store for Link {
    fn guarantees(&self) -> Guarantees {
        self.guarantees
    }

    async fn open(&self, terms: &Terms) -> Result<SessionId> {
        let own = terms.clone();
        self.request("open", || format!("{terms:?}"), move |server| server.open(&own)).await
    }

    async fn open_for(&self, terms: &Terms, claim: &Claim) -> Result<SessionId> {
        let terms = terms.clone();
        self.of_claim("open_for", claim, move |server, claim| {
            server.open_as(&claim.id.to_hex(), &terms)
        })
        .await
    }

    fn session_for(&self, _terms: &Terms, claim: &Claim) -> Option<SessionId> {
        (!self.guarantees.connects_sessions).then(|| SessionId::new(&claim.id.to_hex()))
    }

    async fn renew(&self, session: &SessionId, roll: &[Claim]) -> Result<Renewed> {
        let (session, own) = (session.clone(), roll.to_vec());
        self.request("renew", || names(roll), move |server| server.renew(&session, &own)).await
    }

    async fn renew_hold(&self, session: &SessionId, claim: &Claim) -> Result<bool> {
        let session = session.clone();
        let renew = move |server: &mut Server, claim: &Claim| {
            server.holds(claim)
                && server.renew(&session, std::slice::from_ref(claim)) != Renewed::Ended
        };
        self.of_claim("renew_hold", claim, renew).await
    }

    async fn shorten(&self, session: &SessionId, claim: &Claim) -> Result<bool> {
        let session = session.clone();
        self.of_claim("shorten", claim, move |server, claim| server.shorten(&session, claim)).await
    }

    async fn close(&self, session: &SessionId) -> Result<()> {
        let session = session.clone();
        self.request("close", String::new, move |server| server.close(&session)).await
    }

    async fn enter(&self, session: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        let session = session.clone();
        self.of_claim("enter", claim, move |server, it| server.enter(&session, it, enter)).await?
    }

    async fn enter_all(&self, session: &SessionId, claims: &[Claim]) -> Result<Together> {
        if !self.guarantees.enters_together {
            return Ok(Together::Apart);
        }
        let (session, own) = (session.clone(), claims.to_vec());
        self.request("enter_all", || names(claims), move |it| it.enter_all(&session, &own)).await?
    }

    async fn changed(&self, _: &SessionId, claim: &Claim) -> Result<Option<Place>> {
        if !self.guarantees.has(Property::Wakes) {
            return pending().await;
        }
        let news = self.network.lock().servers[self.server].news_of_claim(claim);
        if let Some(news) = news {
            news.notified().await;
        }
        let fence = self.of_claim("changed", claim, |server, it| server.fence(&it.key, it.id));
        Ok(fence.await?.map(Place::Held))
    }

    async fn disturbed(&self, session: &SessionId) {
        let news = self.network.lock().servers[self.server].news_of_session(session);
        match news.filter(|_| self.guarantees.has(Property::Wakes)) {
            Some(news) => news.notified().await,
            None => pending().await,
        }
        self.journal.reach("disturbed");
    }

    async fn leave(&self, _: &SessionId, claim: &Claim) -> Result<Left> {
        self.of_claim("leave", claim, Server::leave).await
    }

    async fn forget_claim(&self, _: &SessionId, claim: &Claim) -> Result<()> {
        self.of_claim("forget_claim", claim, Server::leave).await.map(drop)
    }

    async fn amend(&self, _: &SessionId, claim: &Claim) -> Result<bool> {
        self.of_claim("amend", claim, Server::amend).await
    }

    async fn reserve(
        &self,
        _: &SessionId,
        claim: &Claim,
        count: NonZeroU32,
    ) -> Result<Option<Fences>> {
        self.of_claim("reserve", claim, move |server, claim| server.reserve(claim, count)).await
    }

    async fn read(&self, key: &Key) -> Result<Reading> {
        self.of_key("read", key, |server, key| server.read(key)).await
    }

    async fn write(&self, key: &Key, provided: Provided<'_>, record: &Record) -> Result<bool> {
        let about = || format!("{key} {}", String::from_utf8_lossy(record.value()));
        let (key, record) = (key.clone(), record.clone());
        let (hold, version) = match provided {
            Provided::Held(_, claim) => (Some(claim.id), None),
            Provided::Unchanged(version) => (None, version),
        };
        let write = move |server: &mut Server| {
            let condition = match hold {
                Some(claim) => server.fence(&key, claim).is_some(),
                None => server.read(&key).written.map(|written| written.version) == version,
            };
            server.write_if(condition, &key, &record)
        };
        self.request("write", about, write).await
    }

    async fn seal(&self, _: &SessionId, claim: &Claim, record: &Record) -> Result<bool> {
        assert!(self.guarantees.seals, "this store does not seal");
        let record = record.clone();
        self.of_claim("seal", claim, move |server, claim| server.seal(claim, &record)).await
    }

    async fn records(&self, prefix: &str) -> Result<Vec<(Key, Duration)>> {
        let prefix = prefix.to_owned();
        self.request("records", String::new, move |server| server.records(&prefix)).await
    }

    async fn raise_fences(&self, _: &str, above: Fence) -> Result<()> {
        let raise = move |server: &mut Server| server.counter = server.counter.max(above.get());
        self.request("raise_fences", String::new, raise).await
    }

    async fn take(&self, key: &Key, order: &Order) -> Result<Taken> {
        if !self.guarantees.takes_permits {
            return Ok(Taken::Apart);
        }
        let order = order.clone();
        self.of_key("take", key, move |server, key| server.take(key, &order)).await
    }

    async fn revoke(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        let claim = *claim;
        self.of_key("revoke", key, move |server, key| server.revoke(key, claim)).await
    }

    async fn revoke_waiter(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        let claim = *claim;
        let revoke = move |server: &mut Server, key: &Key| {
            server.fence(key, claim).is_none() && server.revoke(key, claim)
        };
        self.of_key("revoke_waiter", key, revoke).await
    }

    async fn inspect(&self, key: &Key) -> Result<Line> {
        self.of_key("inspect", key, Server::inspect).await
    }

    async fn head(&self, key: &Key, most: usize) -> Result<LineHead> {
        self.of_key("head", key, move |server, key| server.inspect(key).head(most)).await
    }

    async fn is_awaited(&self, key: &Key) -> Result<bool> {
        self.of_key("is_awaited", key, |server, key| !server.inspect(key).waiters.is_empty()).await
    }

    async fn may_have_copy(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        let own = *claim;
        let is_copy = move |id: ClaimId| id != own && id.as_bytes()[8..] == own.as_bytes()[8..];
        let search = move |server: &mut Server, key: &Key| {
            let line = server.inspect(key);
            line.holders.iter().chain(&line.waiters).filter_map(|it| it.claim).any(is_copy)
        };
        self.of_key("may_have_copy", key, search).await
    }

    async fn keys(&self, prefix: &str) -> Result<Vec<Key>> {
        let prefix = prefix.to_owned();
        self.request("keys", String::new, move |server| server.keys(&prefix)).await
    }
}

#[async_trait]
impl Examine for Link {
    async fn examine(&self, _: Duration) -> Result<Examination> {
        Ok(Examination::default())
    }
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "simulated://s{}", self.server)
    }
}

impl fmt::Debug for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
