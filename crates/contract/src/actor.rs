//! Shared helpers for the conformance test cases, including [`Actor`]: a store session that a case
//! drives one request at a time.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::FutureExt as _;
use leasehold::store::Store;
use leasehold::{Client, Error, ErrorKind, Lock, Result, clock};
use leasehold_core::{
    Ahead, Claim, ClaimId, Enter, Fence, Left, Line, Moment, Place, Renewed, SessionId, Terms,
    Together, Waiting,
};
use leasehold_torture::chaos::Chaos;
pub(crate) use leasehold_torture::fixtures::{
    HANG_TIMEOUT, LASTING_TTL, client, is_test_runner_output, key, note, random_bytes, share,
    sleep_until, terms,
};
use tokio::task::JoinHandle;

use crate::Bench;

/// A TTL short enough to wait out, but long enough for a few requests on a loaded machine.
pub(crate) fn short_ttl(store: &dyn Store) -> Duration {
    let shortest = store.guarantees().min_ttl;
    (shortest * 2).clamp(Duration::from_secs(1), Duration::from_secs(2)).max(shortest)
}

/// A TTL that can be renewed in time despite a brief stall: `seconds`, or more if the store needs
/// it.
pub(crate) fn renewable_ttl(store: &dyn Store, seconds: u64) -> Duration {
    Duration::from_secs(seconds).max(short_ttl(store))
}

pub(crate) async fn soon<F: IntoFuture>(what: &str, future: F) -> F::Output {
    let outcome = tokio::time::timeout(HANG_TIMEOUT, future).await;
    outcome.unwrap_or_else(|_| panic!("{what}: timed out after {HANG_TIMEOUT:?}"))
}

/// Yields up to `max` round numbers. Stops after a minute, once at least a quarter are done, so
/// that a slow server does not hit the case timeout, which is meant to catch hangs.
pub(crate) fn rounds(max: usize) -> impl Iterator<Item = usize> {
    let until = clock::now() + Duration::from_mins(1);
    (0..max).take_while(move |round| *round < max / 4 || clock::now() < until)
}

/// Sleeps between polls. A store built on compare-and-set may confirm each read with a write, so a
/// tight loop would starve the key's other clients.
pub(crate) async fn poll_pause() {
    // sleep: the polling interval.
    tokio::time::sleep(Duration::from_millis(5)).await;
}

/// Polls until `condition` returns `true`, for events that have no notification.
pub(crate) async fn until<F: Future<Output = bool>>(what: &str, mut condition: impl FnMut() -> F) {
    let polling = async {
        while !condition().await {
            poll_pause().await;
        }
    };
    soon(what, polling).await;
}

/// Like [`tokio::spawn`], but boxes the future to avoid compiling a copy per caller.
pub(crate) fn spawn<T: Send + 'static>(
    task: impl Future<Output = T> + Send + 'static,
) -> JoinHandle<T> {
    tokio::spawn(task.boxed())
}

/// Revokes the key's first holder, as an operator would.
pub(crate) async fn revoke_holder(store: &dyn Store, key_text: &str) {
    let line = store.inspect(&key(key_text)).await.expect("the request failed");
    let held = line.holders.first().and_then(|holder| holder.claim).expect("the key has no holder");
    assert!(store.revoke(&key(key_text), &held).await.expect("failed to revoke"));
}

pub(crate) fn claim(key_text: &str) -> Claim {
    Claim::exclusive(ClaimId::from_random(random_bytes()), key(key_text), note("from the suite"))
}

/// Checks the remaining lease that a store reports. A store that does not know it must not guess.
pub(crate) fn assert_time_left(
    store: &dyn Store,
    left: Option<Duration>,
    possible: RangeInclusive<Duration>,
) {
    assert!(left.is_some() || !store.guarantees().tells_time_left, "`tells_time_left` is set");
    if let Some(left) = left {
        assert!(
            !left.is_zero() && possible.contains(&left),
            "{left:?} left, expected {possible:?}"
        );
    }
}

/// Checks that an error names the store, or the shard that failed.
pub(crate) fn assert_names_store(error: &Error, store: &dyn Store) {
    let shards = store.shards();
    let names = shards.iter().map(ToString::to_string).chain([store.to_string()]);
    assert!(names.into_iter().any(|name| error.store() == Some(&name)), "{error}");
}

/// Checks that waiting for a held lock times out. If the wait expires before the store responds,
/// the lock's state is unknown, so this retries with a longer wait.
pub(crate) async fn assert_times_out(lock: &Lock) {
    let mut wait = Duration::from_millis(50);
    loop {
        let error = lock.lock_within(wait).await.expect_err("the lock should be held");
        if error.kind() != ErrorKind::Unavailable || wait > HANG_TIMEOUT / 4 {
            assert_eq!(error.kind(), ErrorKind::TimedOut, "{error}");
            return;
        }
        wait *= 4;
    }
}

pub(crate) fn chaos_client(bench: &dyn Bench, ttl: Duration) -> (Chaos, Client) {
    let chaos = Chaos::new(bench.handle());
    // A background history write could consume a fault meant for another request.
    let builder = Client::builder().store(chaos.clone()).ttl(ttl).history(false);
    (chaos, builder.build().expect("invalid client"))
}

/// A client that signals a loss half a TTL before the deadline, in case the machine stalls between
/// the signal and reading the clock.
pub(crate) fn long_grace_client(store: Arc<dyn Store>, ttl: Duration) -> Client {
    let builder = Client::builder().shared_store(store).ttl(ttl).grace(ttl / 2);
    builder.build().expect("invalid client")
}

/// A client whose locks outlive it once their guards are detached.
pub(crate) fn detached_client(store: Arc<dyn Store>, ttl: Duration) -> Client {
    let builder = Client::builder().shared_store(store).ttl(ttl).detached(true);
    builder.build().expect("invalid client")
}

#[derive(Debug)]
pub(crate) struct Actor {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) session: SessionId,
    ttl: Duration,
    /// When the request to open the session was sent.
    pub(crate) opened: Moment,
    /// The latest response for each waiting claim.
    waiting: Mutex<HashMap<ClaimId, Waiting>>,
}

impl Actor {
    pub(crate) async fn long_lived(bench: &dyn Bench) -> Self {
        Self::open(bench.handle(), LASTING_TTL).await
    }

    pub(crate) async fn short_lived(bench: &dyn Bench) -> Self {
        let store = bench.handle();
        let ttl = short_ttl(&*store);
        Self::open(store, ttl).await
    }

    /// Acquires a free key in a session that is never renewed. Retries with a new session if a
    /// stall makes it expire before the grant.
    pub(crate) async fn with_expiring_hold(
        bench: &dyn Bench,
        ttl: Duration,
        wanted: impl Fn() -> Claim,
    ) -> (Self, Claim, Fence) {
        let mut stalled = false;
        let holding = async {
            loop {
                let (actor, hold) = (Self::open(bench.handle(), ttl).await, wanted());
                let place = actor.enter(&hold, Enter::Try).await;
                stalled |= clock::now().since(actor.opened) >= ttl / 4;
                match place {
                    Ok(Place::Held(fence)) => return (actor, hold, fence),
                    // The previous attempt's claim may still hold the key.
                    Ok(Place::Refused(_)) if stalled => {}
                    Err(error) if stalled && error.is_transient() => {}
                    other => panic!("{:?} should be free: {other:?}", hold.key),
                }
            }
        };
        soon("a short hold", holding).await
    }

    /// Opens a session that outlasts any case and that other handles may also use.
    pub(crate) async fn detached(bench: &dyn Bench) -> Self {
        Self::begin(bench.handle(), &Terms { detached: true, ..terms(LASTING_TTL, "an actor") })
            .await
    }

    pub(crate) async fn open(store: Arc<dyn Store>, ttl: Duration) -> Self {
        Self::begin(store, &terms(ttl, "an actor")).await
    }

    async fn begin(store: Arc<dyn Store>, terms: &Terms) -> Self {
        let opening = async {
            loop {
                let sent = clock::now();
                match store.open(terms).await {
                    // A busy server may close a connection that it has just accepted.
                    Err(error) if error.is_transient() => poll_pause().await,
                    opened => return (opened.expect("failed to open a session"), sent),
                }
            }
        };
        let (session, opened) = soon("a session", opening).await;
        Self { ttl: terms.ttl, opened, ..Self::of(store, session) }
    }

    pub(crate) fn of(store: Arc<dyn Store>, session: SessionId) -> Self {
        Self { store, session, ttl: LASTING_TTL, opened: clock::now(), waiting: Mutex::default() }
    }

    /// Retries an idempotent request if it times out. Some stores time out after a fraction of the
    /// TTL, which can be too short for a busy server.
    async fn retry_on_timeout<T, F>(&self, what: &str, request: impl Fn() -> F) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        let retrying = async {
            loop {
                let sent = clock::now();
                let response = request().await;
                let was_slow = clock::now().since(sent) >= self.ttl / 10;
                match response {
                    Err(error) if was_slow && error.kind() == ErrorKind::Unavailable => {}
                    response => return response,
                }
            }
        };
        soon(what, retrying).await
    }

    pub(crate) async fn enter(&self, claim: &Claim, enter: Enter) -> Result<Place> {
        let place =
            self.retry_on_timeout("enter", || self.store.enter(&self.session, claim, enter)).await;
        if let Ok(Place::Waiting(waiting)) = &place {
            self.waiting.lock().expect("panicked").insert(claim.id, waiting.clone());
        }
        place
    }

    /// Waits until a waiting claim is notified or is due to poll again.
    pub(crate) async fn woken(&self, claim: &Claim) -> Option<Fence> {
        soon("a wake-up", self.woken_without_timeout(claim)).await
    }

    async fn woken_without_timeout(&self, claim: &Claim) -> Option<Fence> {
        let waiting = self.waiting.lock().expect("panicked").get(&claim.id).cloned();
        let waiting = waiting.expect("the claim is not waiting");
        self.store.woken(&self.session, claim, waiting).await.expect("the wait failed")
    }

    /// Enters all claims in one step. Returns `None` if the store enters them one by one.
    pub(crate) async fn enters_all(&self, claims: &[Claim]) -> Result<Option<Together>> {
        let entering = self.store.enter_all(&self.session, claims);
        let together = soon("enter all", entering).await?;
        let can = self.store.guarantees().enters_together;
        assert_eq!(together != Together::Apart, can, "`enters_together`: {together:?}");
        Ok(Some(together).filter(|together| *together != Together::Apart))
    }

    pub(crate) async fn tries(&self, claim: &Claim) -> Place {
        self.enter(claim, Enter::Try).await.expect("the request failed")
    }

    /// Tries to acquire, and panics unless the claim is granted.
    pub(crate) async fn holds(&self, claim: &Claim) -> Fence {
        match self.tries(claim).await {
            Place::Held(fence) => fence,
            other => panic!("{:?} should be free: {other:?}", claim.key),
        }
    }

    /// Tries to acquire, and panics unless the claim is rejected.
    pub(crate) async fn refused(&self, claim: &Claim) -> Ahead {
        match self.tries(claim).await {
            Place::Refused(ahead) => ahead,
            other => panic!("{:?} should be busy: {other:?}", claim.key),
        }
    }

    /// Enters the claim, and panics unless it has to wait.
    pub(crate) async fn waits(&self, claim: &Claim) -> Ahead {
        match self.enter(claim, Enter::Wait).await.expect("the request failed") {
            Place::Waiting(waiting) => waiting.ahead,
            other => panic!("{:?} should be busy: {other:?}", claim.key),
        }
    }

    /// Waits for the grant as a client does, by repeating the request after each wake-up.
    pub(crate) async fn until_held(&self, claim: &Claim) -> Fence {
        soon(&format!("a grant of {:?}", claim.key), self.until_held_without_timeout(claim)).await
    }

    pub(crate) async fn until_held_without_timeout(&self, claim: &Claim) -> Fence {
        loop {
            match self.enter(claim, Enter::Wait).await.expect("the request failed") {
                Place::Held(fence) => return fence,
                Place::Waiting(_) => drop(self.woken_without_timeout(claim).await),
                refused @ Place::Refused(_) => panic!("a wait was rejected: {refused:?}"),
            }
        }
    }

    /// Polls until the key is acquired, without joining the queue.
    pub(crate) async fn until_free(&self, key_text: &str) -> (Claim, Fence) {
        let attempts = async {
            loop {
                let attempt = claim(key_text);
                if let Place::Held(fence) = self.tries(&attempt).await {
                    return (attempt, fence);
                }
                // sleep: the polling interval, which also works for stores without a queue.
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        soon(&format!("{key_text:?} becomes free"), attempts).await
    }

    pub(crate) async fn leave(&self, claim: &Claim) -> Left {
        self.retry_on_timeout("leave", || self.store.leave(&self.session, claim))
            .await
            .expect("the request failed")
    }

    pub(crate) async fn amend(&self, claim: &Claim) -> bool {
        soon("amend", self.store.amend(&self.session, claim)).await.expect("the request failed")
    }

    pub(crate) async fn renew(&self, roll: &[Claim]) -> Renewed {
        self.retry_on_timeout("renew", || self.store.renew(&self.session, roll))
            .await
            .expect("the request failed")
    }

    pub(crate) async fn inspect(&self, key_text: &str) -> Line {
        soon("inspect", self.store.inspect(&key(key_text))).await.expect("the request failed")
    }

    /// The key's holders and waiters, in arrival order.
    pub(crate) async fn line(&self, key_text: &str) -> (Vec<ClaimId>, Vec<ClaimId>) {
        let line = self.inspect(key_text).await;
        let ids = |side: Vec<leasehold_core::Party>| {
            side.into_iter().map(|party| party.claim.expect("no claim id")).collect()
        };
        (ids(line.holders), ids(line.waiters))
    }

    pub(crate) async fn close(&self) {
        soon("close", self.store.close(&self.session)).await.expect("the request failed");
    }
}

pub(crate) fn is_lost(renewed: &Renewed, claim: &Claim) -> bool {
    match renewed {
        Renewed::Ended => true,
        Renewed::Extended { lost } => lost.contains(&claim.id),
    }
}

/// Renews `roll` every quarter of `ttl`, and panics if a claim is lost despite timely renewals.
/// Returns if a stall delayed a renewal, because a loss would then prove nothing.
pub(crate) async fn keep_renewed(actor: &Actor, roll: &[Claim], ttl: Duration) {
    let mut acknowledged = actor.opened;
    loop {
        // sleep: the renewal interval.
        tokio::time::sleep(ttl / 4).await;
        let sent = clock::now();
        let renewed = actor.renew(roll).await;
        if clock::now().since(acknowledged) >= ttl * 3 / 4 {
            return;
        }
        for claim in roll {
            assert!(!is_lost(&renewed, claim), "lost although renewed in time: {renewed:?}");
        }
        acknowledged = sent;
    }
}
