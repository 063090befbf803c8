//! Detached claims, which wait and hold independently of the process that created them.

use std::future::{pending, ready};
use std::time::Duration;

use futures::future::{join, join_all};
use leasehold::{
    Claimed, Client, Effect, Error, ErrorKind, Grant, Lock, Moment, Property, Released, Result,
    clock,
};
use leasehold_core::{Enter, Place};

use crate::Bench;
use crate::actor::{
    Actor, LASTING_TTL, assert_time_left, chaos_client, claim, client, detached_client, key,
    poll_pause, renewable_ttl, soon, spawn, until,
};
use crate::needs::{Need, lacks};
use leasehold_torture::chaos::{Call, Fault};

/// Round-trips the grant through its token, as if passing it to another process.
fn elsewhere(grant: &Grant) -> Grant {
    Grant::from_token(grant.key().clone(), &grant.token()).expect("a token")
}

/// Makes the store handle forget a claim that ended elsewhere, as a gateway does.
async fn forget(client: &Client, grant: &Grant) {
    let _ = client.release(grant).await;
    retry_unavailable(|| client.end(grant)).await.expect("answers");
}

async fn is_free(client: &Client) -> bool {
    let on = key("k");
    let line = retry_unavailable(|| client.store().inspect(&on)).await.expect("answers");
    line.holders.is_empty() && line.waiters.is_empty()
}

pub(crate) async fn a_detached_claim_goes_on_in_another_process(bench: &dyn Bench) {
    let [alice, bob, carol] = [(); 3].map(|()| client(bench.handle(), LASTING_TTL));
    let lock = |client: &Client| client.mutex("k").expect("a mutex").note("why").expect("a note");
    let claimed = alice.try_claim(&lock(&alice)).await.expect("answers");
    let Claimed::Held(first, deadline) = claimed else { panic!("{claimed:?}") };
    let now = clock::now();
    assert!(deadline > now && deadline <= now + first.acts_for(), "{deadline:?} at {now:?}");
    let refused = bob.try_claim(&lock(&bob)).await.expect("answers");
    assert!(matches!(refused, Claimed::Refused(_)), "{refused:?}");

    let waits = bob.claim(&lock(&bob), None, ready(())).await.expect("answers");
    if !bob.store().guarantees().has(Property::Line) {
        assert!(matches!(waits, Claimed::Refused(_)), "{waits:?}");
        return lacks(Need::Line);
    }
    let Claimed::Waiting(place, lapses, ahead) = waits else { panic!("{waits:?}") };
    assert_eq!(ahead.rank, Some(0));
    let now = clock::now();
    assert!(lapses > now && lapses <= now + place.acts_for(), "{lapses:?} at {now:?}");
    let renewed = carol.renew(&elsewhere(&place)).await;
    assert_eq!(renewed.expect_err("it does not hold").kind(), ErrorKind::Invalid);
    let other = carol.mutex("other").expect("a mutex");
    let refused = carol.claim(&other, Some(elsewhere(&place)), ready(())).await;
    assert_eq!(refused.expect_err("another key").kind(), ErrorKind::Invalid);
    let still = carol.claim(&lock(&carol), Some(elsewhere(&place)), ready(())).await;
    assert!(matches!(still, Ok(Claimed::Waiting(..))), "{still:?}");
    assert!(alice.check(&first).await.expect("answers").is_some());
    assert_eq!(bob.release(&elsewhere(&first)).await.expect("answers"), Released::Held);
    assert!(alice.check(&first).await.expect("answers").is_none());
    forget(&alice, &first).await;

    let go_on = async || {
        let wanted = lock(&carol);
        let held = carol.claim(&wanted, Some(elsewhere(&place)), pending());
        match soon("the grant", held).await.expect("answers") {
            Claimed::Held(grant, _) => grant,
            other => panic!("{other:?}"),
        }
    };
    let grant = go_on().await;
    assert!(grant.fence() > first.fence());
    // Retry as if the first response was lost.
    assert_eq!(go_on().await.fence(), grant.fence());
    let line = bob.store().inspect(&key("k")).await.expect("answers");
    assert_eq!(line.holders[0].note.as_str(), "why");
    assert_eq!(alice.release(&elsewhere(&grant)).await.expect("answers"), Released::Held);
    let over = carol.claim(&lock(&carol), Some(elsewhere(&place)), ready(())).await;
    assert_eq!(over.expect_err("it has ended").kind(), ErrorKind::Lost);
    assert!(is_free(&alice).await);
}

/// A detached hold has no session task to retry for it when a response is lost or the store rejects
/// a request during a leader election.
pub(crate) async fn a_detached_hold_outlasts_failed_requests(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let mutex = alice.mutex("k").expect("a mutex");
    for fault in [Fault::Fail, Fault::DropRequest, Fault::DropReply] {
        let claimed = alice.try_claim(&mutex).await.expect("answers");
        let Claimed::Held(grant, _) = claimed else { panic!("{claimed:?}") };
        for call in [Call::Renew, Call::Inspect, Call::Leave] {
            chaos.once(call, fault);
        }
        assert!(soon("renewal", alice.renew(&grant)).await.expect("asks again").is_some());
        assert!(soon("check", alice.check(&grant)).await.expect("asks again").is_some());
        let released = soon("release", alice.release(&grant)).await;
        // If the response was lost, the retry finds no hold, but must not report a loss.
        let expected = match fault {
            Fault::DropReply => !matches!(released, Ok(Released::Lost)),
            _ => matches!(released, Ok(Released::Held)),
        };
        assert!(expected, "{fault:?}: {released:?}");
        assert!(is_free(&alice).await);
    }
}

/// A burst of new waiters can overload a store for a while.
pub(crate) async fn a_detached_wait_outlasts_trouble(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let mutex = alice.mutex("k").expect("a mutex");
    chaos.once(Call::Open, Fault::Fail);
    let claimed = soon("a grant", alice.claim(&mutex, None, pending())).await;
    let Ok(Claimed::Held(grant, _)) = claimed else { panic!("{claimed:?}") };
    if alice.store().guarantees().has(Property::Line) {
        // Fail the requests that resume an existing claim.
        for call in [Call::Renew, Call::Enter] {
            chaos.once(call, Fault::Fail);
        }
        let again = alice.claim(&mutex, Some(elsewhere(&grant)), pending());
        let again = soon("the same grant", again).await;
        let Ok(Claimed::Held(again, _)) = again else { panic!("{again:?}") };
        assert_eq!(again.fence(), grant.fence());
        chaos.heal();
    }
    assert_eq!(alice.release(&grant).await.expect("answers"), Released::Held);
}

/// The wait must not overrun by seconds because the claim is renewed first.
pub(crate) async fn a_detached_wait_ends_in_time_through_trouble(bench: &dyn Bench) {
    let alice = client(bench.handle(), LASTING_TTL);
    let (chaos, bob) = chaos_client(bench, LASTING_TTL);
    if !alice.store().guarantees().has(Property::Line) {
        return lacks(Need::Line);
    }
    let _holder = alice.mutex("k").expect("a mutex").lock().await.expect("free");
    let wanted = bob.mutex("k").expect("a mutex");
    let (end, ended) = tokio::sync::oneshot::channel();
    let patience = async { ended.await.expect("the end of the patience") };
    let trouble = async {
        soon("the wait", chaos.arrived(Call::Changed, 1)).await;
        chaos.all(Fault::Freeze);
        end.send(()).expect("it waits");
    };
    let waiting = join(bob.claim(&wanted, None, patience), trouble);
    let (waits, ()) = soon("the answer", waiting).await;
    let Ok(Claimed::Waiting(place, ..)) = waits else { panic!("{waits:?}") };

    // A caller that does not wait gets the error after one request.
    chaos.all(Fault::Fail);
    let asked = chaos.log().len();
    let refused = bob.claim(&wanted, Some(elsewhere(&place)), ready(())).await;
    assert!(refused.expect_err("the store is away").is_transient());
    assert_eq!(chaos.log().len(), asked + 1);
    chaos.heal();
    let still = bob.claim(&wanted, Some(elsewhere(&place)), ready(())).await;
    assert!(matches!(still, Ok(Claimed::Waiting(..))), "{still:?}");
    assert_eq!(chaos.count(Call::Inspect), 0, "with many waiters, each would read all the others");
    assert_eq!(bob.release(&place).await.expect("answers"), Released::Lost, "it never held");
}

/// Neither the client's renewals nor its inspections of the key keep the claim alive.
pub(crate) async fn a_detached_claim_ends_with_its_own_lease(bench: &dyn Bench) {
    let alice = client(bench.handle(), renewable_ttl(&*bench.handle(), 6));
    let renewed = alice.mutex("other").expect("a mutex").lock().await.expect("free");
    let wanted = alice.mutex("k").expect("a mutex");
    let grant = soon("a grant", async {
        loop {
            // An attempt fails if the response takes longer than the TTL.
            if let Ok(Claimed::Held(grant, _)) = alice.try_claim(&wanted).await {
                return grant;
            }
            poll_pause().await;
        }
    })
    .await;
    until("the end of the lease", || is_free(&alice)).await;
    forget(&alice, &grant).await;
    let next = client(bench.handle(), LASTING_TTL).mutex("k").expect("a mutex");
    assert!(next.try_lock().await.expect("answers").is_some(), "it is free");
    drop(renewed);
}

/// The worker that received the token has crashed, but the client that detached the hold is alive.
pub(crate) async fn a_detached_hold_ends_though_its_client_goes_on(bench: &dyn Bench) {
    let ttl = renewable_ttl(&*bench.handle(), 2);
    let alice = detached_client(bench.handle(), ttl);
    let guard = alice.mutex("k").expect("a mutex").lock().await.expect("free");
    let _nobody = guard.detach();
    let next = client(bench.handle(), LASTING_TTL).mutex("k").expect("a mutex");
    let _next = soon("the end of the lease", next.lock()).await.expect("locks");
    // The client still works.
    let other = alice.mutex("other").expect("a mutex");
    let _other = soon("another lock", other.lock()).await.expect("locks");
}

/// Creates two conflicting locks on one key.
type Contenders = fn(&Client, &str) -> [Lock; 2];

fn mutexes(client: &Client, k: &str) -> [Lock; 2] {
    [(); 2].map(|()| client.mutex(k).expect("a mutex"))
}

fn writer_and_reader(client: &Client, k: &str) -> [Lock; 2] {
    let rows = client.rwlock(k).expect("a readers-writer lock");
    [rows.writer().clone(), rows.reader().clone()]
}

fn two_slots_and_one(client: &Client, k: &str) -> [Lock; 2] {
    let slots = client.semaphore(k, 2).expect("a semaphore");
    [2, 1].map(|units| slots.units(units).expect("fits"))
}

/// A script acquires a lock after a long wait, and other processes renew and check it.
pub(crate) async fn a_detached_hold_lasts_as_long_as_it_is_renewed(bench: &dyn Bench) {
    const LOCK_PAIRS: [Contenders; 3] = [mutexes, writer_and_reader, two_slots_and_one];
    let counts = bench.handle().guarantees().has(Property::Counting);
    for seconds in [2, 4, 8, 16] {
        let ttl = renewable_ttl(&*bench.handle(), seconds);
        let some =
            LOCK_PAIRS.into_iter().take(if counts { LOCK_PAIRS.len() } else { 1 }).enumerate();
        let lasting = some.map(|(n, locks)| lasts(bench, format!("k{seconds}.{n}"), ttl, locks));
        if join_all(lasting).await.into_iter().all(|has_lasted| has_lasted) {
            return;
        }
    }
    panic!("this machine stalls too much to renew in time");
}

/// Returns `false` if a stall made the result inconclusive.
async fn lasts(bench: &dyn Bench, k: String, ttl: Duration, locks: Contenders) -> bool {
    let [alice, bob] = [detached_client(bench.handle(), ttl), client(bench.handle(), LASTING_TTL)];
    let [first, _] = locks(&bob, &k);
    let held = first.lock().await.expect("free");
    let [_, wanted] = locks(&alice, &k);
    let waiting = spawn(async move { wanted.lock().await });
    // sleep: the wait outlasts the claim's TTL.
    tokio::time::sleep(ttl * 5 / 4).await;
    held.release().await.expect("releases");
    let guard = soon("the grant", waiting).await.expect("no panic").expect("locks");
    let (deadline, grant) = (guard.deadline(), elsewhere(&guard.detach()));
    let closing = clock::now();
    let closed = alice.close().await;
    if has_timed_out(closed.as_ref().err(), closing, ttl) {
        return false;
    }
    closed.expect("closes");
    renewed_in_time(&bob, &grant, deadline).await
}

/// Whether a request timed out. Some stores time out after a fraction of the TTL.
fn has_timed_out(error: Option<&Error>, sent: Moment, ttl: Duration) -> bool {
    error.is_some_and(Error::is_transient) && clock::now().since(sent) >= ttl / 10
}

/// Checks and renews a hold for two TTLs. Returns `false` if a request was late.
async fn renewed_in_time(client: &Client, grant: &Grant, mut deadline: Moment) -> bool {
    let (store, begun) = (client.store(), clock::now());
    // etcd counts in whole seconds.
    let precision = store.guarantees().min_ttl / 2;
    let mut latest = begun + grant.acts_for();
    while clock::now().since(begun) < grant.ttl() * 2 {
        let asked = clock::now();
        let checked = client.check(grant).await;
        let now = clock::now();
        if deadline.since(now) <= now.since(asked) + precision
            || has_timed_out(checked.as_ref().err(), asked, grant.ttl())
        {
            return false;
        }
        let standing = checked.expect("answers").expect("its holder may still act");
        assert_time_left(&**store, standing.left, Duration::ZERO..=latest.since(asked) + precision);
        // sleep: ages the lease.
        tokio::time::sleep(grant.ttl() / 5).await;
        let sent = clock::now();
        let renewed = client.renew(grant).await;
        latest = clock::now() + grant.acts_for();
        if clock::now() >= deadline || has_timed_out(renewed.as_ref().err(), sent, grant.ttl()) {
            return false;
        }
        deadline = renewed.expect("answers").expect("it was renewed in time");
    }
    let sent = clock::now();
    let released = client.release(grant).await;
    let in_time =
        clock::now() < deadline && !has_timed_out(released.as_ref().err(), sent, grant.ttl());
    assert!(!in_time || matches!(released, Ok(Released::Held)), "{released:?}");
    in_time
}

pub(crate) async fn rule_2_a_slow_renewal_by_token_moves_no_deadline(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let claimed = alice.try_claim(&alice.mutex("k").expect("a mutex")).await.expect("answers");
    let Claimed::Held(grant, _) = claimed else { panic!("{claimed:?}") };
    chaos.once(Call::Renew, Fault::HoldReply);
    let (bob, hold) = (alice.clone(), elsewhere(&grant));
    let renewing = spawn(async move { bob.renew(&hold).await });
    soon("the renewal", chaos.arrived(Call::Renew, 1)).await;
    let sent = chaos.log().iter().find(|sent| sent.call == Call::Renew).expect("arrived").at;
    // sleep: delays the response.
    tokio::time::sleep(Duration::from_millis(50)).await;
    chaos.let_go();
    let renewed = soon("the answer", renewing).await.expect("no panic").expect("answers");
    let deadline = renewed.expect("it is held");
    assert!(deadline <= sent + grant.acts_for(), "{:?} too late", deadline.since(sent));
}

/// One process waits with a token while another releases it. The release's first response is lost.
pub(crate) async fn a_place_that_was_given_up_does_not_come_back(bench: &dyn Bench) {
    let ((to_alice, alice), (to_bob, bob)) =
        (chaos_client(bench, LASTING_TTL), chaos_client(bench, LASTING_TTL));
    if !alice.store().guarantees().has(Property::Line) {
        return lacks(Need::Line);
    }
    let holder = alice.mutex("k").expect("a mutex").lock().await.expect("free");
    let wanted = bob.mutex("k").expect("a mutex");
    let waits = bob.claim(&wanted, None, ready(())).await.expect("answers");
    let Claimed::Waiting(place, ..) = waits else { panic!("{waits:?}") };
    let again = elsewhere(&place);
    let waiting = spawn(async move { bob.claim(&wanted, Some(again), pending()).await });
    soon("the wait", to_bob.arrived(Call::Enter, 2)).await;
    // sleep: lets the store respond, which has no visible effect.
    tokio::time::sleep(Duration::from_millis(100)).await;
    to_alice.once(Call::Leave, Fault::DropReply);
    assert_eq!(alice.release(&place).await.expect("answers"), Released::Lost);
    holder.release().await.expect("releases");
    let ended = soon("the end of the wait", waiting).await.expect("no panic");
    assert_eq!(ended.expect_err("it was released").kind(), ErrorKind::Lost);
    assert!(is_free(&alice).await);
}

/// Retries while the store is unavailable. A short TTL can cause timeouts on a busy server, and
/// some stores close a handle's connection when another handle uses its session.
pub(super) async fn retry_unavailable<T, F: Future<Output = Result<T>>>(
    mut ask: impl FnMut() -> F,
) -> Result<T> {
    let asking = async {
        loop {
            match ask().await {
                Err(error) if error.kind() == ErrorKind::Unavailable => poll_pause().await,
                answer => return answer,
            }
        }
    };
    soon("an answer", asking).await
}

/// Two processes resume a claim that a third has released. If the claim rejoined the queue, nobody
/// would release it, and it would block the key until its lease expired.
pub(crate) async fn a_claim_that_ended_elsewhere_does_not_join_again(bench: &dyn Bench) {
    let alice = Actor::detached(bench).await;
    let [bob, carol] = [(); 2].map(|()| bench.handle());
    let (alone, hold, waiter) = (claim("alone"), claim("k"), claim("k"));
    let session = &alice.session;
    let mut claims = Vec::new();
    for hold in [&alone, &hold] {
        claims.push((hold, Some(alice.holds(hold).await)));
    }
    if bob.guarantees().has(Property::Line) {
        alice.waits(&waiter).await;
        claims.push((&waiter, None));
    }
    // Release in reverse order, so that the other claims keep their positions.
    for (known, fence) in claims.into_iter().rev() {
        for store in [&alice.store, &bob] {
            let place = retry_unavailable(|| store.enter(session, known, Enter::Stay)).await;
            match place.expect("it has a place") {
                Place::Held(same) => assert_eq!(Some(same), fence),
                Place::Waiting(waiting) => assert_eq!((fence, waiting.ahead.rank), (None, Some(0))),
                refused @ Place::Refused(_) => panic!("it keeps its place: {refused:?}"),
            }
        }
        retry_unavailable(|| carol.leave(session, known)).await.expect("releases");
        for store in [&alice.store, &bob] {
            let ended = retry_unavailable(|| store.enter(session, known, Enter::Stay)).await;
            let ended = ended.expect_err("it was released");
            let found = (ended.kind(), ended.effect());
            assert_eq!(found, (ErrorKind::SessionEnded, Effect::None), "{ended}");
        }
    }
    let next = client(bench.handle(), LASTING_TTL);
    assert!(is_free(&next).await);
    let wanted = next.mutex("k").expect("a mutex");
    assert!(wanted.try_lock().await.expect("answers").is_some(), "another client gets it at once");
}

pub(crate) async fn a_detached_claim_that_nobody_knows_is_given_up(bench: &dyn Bench) {
    let alice = client(bench.handle(), LASTING_TTL);
    let (chaos, bob) = chaos_client(bench, LASTING_TTL);
    let mutex = alice.mutex("k").expect("a mutex");
    let holder = mutex.lock().await.expect("free");
    let wanted = bob.mutex("k").expect("a mutex");
    let waits = spawn(async move { bob.claim(&wanted, None, pending()).await });
    soon("the request", chaos.arrived(Call::Enter, 1)).await;
    if alice.store().guarantees().has(Property::Line) {
        until("the waiter", || async {
            !alice.store().inspect(&key("k")).await.expect("answers").waiters.is_empty()
        })
        .await;
    }
    waits.abort();
    let _ = waits.await;
    holder.release().await.expect("releases");
    until("a free key", || is_free(&alice)).await;
    // The handle tracks a claim until `leave` is called, even if its session has ended.
    soon("a release of the claim", chaos.arrived(Call::Leave, 1)).await;
}
