//! Lost, delayed and reordered messages between a client and its store.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::join_all;
use leasehold::store::{LeaseScope, Store};
use leasehold::{Client, ErrorKind, Moment, Property, Released, Wait, clock};

use crate::Bench;
use crate::actor::{
    Actor, LASTING_TTL, assert_names_store, chaos_client, claim, client, key, long_grace_client,
    poll_pause, renewable_ttl, short_ttl, sleep_until, soon, spawn, until,
};
use crate::needs::{Need, lacks};
use leasehold_torture::chaos::{Call, Chaos, Fault};

pub(crate) async fn rule_2_a_late_grant_is_released_unused(bench: &dyn Bench) {
    let chaos = Chaos::new(bench.handle());
    let ttl = renewable_ttl(&chaos, 8);
    let alice = long_grace_client(Arc::new(chaos.clone()), ttl);
    let bob = Actor::long_lived(bench).await;
    chaos.once(Call::Enter, Fault::HoldReply);
    let mutex = alice.mutex("k").expect("invalid mutex");
    let attempt = spawn(async move { mutex.try_lock().await });
    soon("the enter", chaos.arrived(Call::Enter, 1)).await;
    let sent =
        chaos.log().iter().find(|sent| sent.call == Call::Enter).expect("no lock request").at;
    until("the grant", || async { !bob.inspect("k").await.holders.is_empty() }).await;
    // The response arrives after the loss signal would be due, but before the request times out.
    sleep_until(sent + ttl / 2).await;
    chaos.let_go();
    let answer = soon("the attempt", attempt).await.expect("panicked");
    assert_eq!(answer.expect_err("the grant is too late").kind(), ErrorKind::Unavailable);
    soon("the release", chaos.arrived(Call::Leave, 1)).await;
    bob.until_free("k").await;
}

pub(crate) async fn rule_2_a_slow_response_does_not_extend_the_deadline(bench: &dyn Bench) {
    let calls = [Call::Open, Call::Enter, Call::Renew];
    join_all(calls.map(|slow| delay_response(bench, slow))).await;
}

async fn delay_response(bench: &dyn Bench, slow: Call) {
    let (chaos, alice) = chaos_client(bench, renewable_ttl(&*bench.handle(), 8));
    let mutex = alice.mutex(format!("{slow:?}")).expect("invalid mutex");
    chaos.once(slow, Fault::HoldReply);
    let locking = spawn(async move { mutex.lock().await });
    soon("the slow call", chaos.arrived(slow, 1)).await;
    // sleep: delays the response.
    tokio::time::sleep(alice.timing().renew_every() / 4).await;
    // A slow renewal is observed through the guard, whose deadline it extends.
    let early = (slow == Call::Renew).then(|| latest_deadline_before(&chaos, &alice));
    chaos.let_go();
    let guard = soon("a lock", locking).await.expect("panicked").expect("failed to lock");
    until("the deadline moves", || async { early.is_none_or(|early| guard.deadline() > early) })
        .await;
    let deadline = guard.deadline();
    let latest = latest_deadline(&chaos, &alice);
    assert!(deadline <= latest, "{slow:?}: {:?} too late", deadline.since(latest));
}

/// The latest possible deadline, ignoring responses that are still delayed.
fn latest_deadline_before(chaos: &Chaos, client: &Client) -> Moment {
    deadline_by(chaos, client, |fault| fault.is_none())
}

/// The latest possible deadline once all delayed responses have arrived.
pub(super) fn latest_deadline(chaos: &Chaos, client: &Client) -> Moment {
    deadline_by(chaos, client, |fault| matches!(fault, None | Some(Fault::HoldReply)))
}

/// Requests are logged after the client timestamps them, so the result is never too early.
fn deadline_by(
    chaos: &Chaos,
    client: &Client,
    is_acknowledged: fn(Option<Fault>) -> bool,
) -> Moment {
    let by_claim = chaos.guarantees().lease == LeaseScope::Claim;
    let extends = |call| match call {
        Call::Open | Call::Renew => true,
        Call::Enter | Call::EnterAll => by_claim,
        _ => false,
    };
    let log = chaos.log();
    let sent = log.iter().filter(|sent| extends(sent.call) && is_acknowledged(sent.fault));
    let last = sent.map(|sent| sent.at).max().expect("no session was opened");
    last + client.timing().ttl() - client.timing().drift()
}

pub(crate) async fn rule_2_a_handoff_counts_from_the_last_acknowledged_renewal(bench: &dyn Bench) {
    let bob = &Actor::long_lived(bench).await;
    let ttl = renewable_ttl(&*bob.store, 6);
    // The time between the last renewal and the hand-over must count against the lease.
    let times = [Duration::ZERO, ttl / 4, ttl * 2 / 5];
    join_all(times.map(|passed| hand_off_after(bench, bob, ttl, passed))).await;
}

async fn hand_off_after(bench: &dyn Bench, bob: &Actor, ttl: Duration, passed: Duration) {
    let (chaos, alice) = chaos_client(bench, ttl);
    let on = format!("{passed:?}");
    let hold = claim(&on);
    bob.holds(&hold).await;
    let mutex = alice.mutex(&*on).expect("invalid mutex");
    let waiting = spawn(async move { mutex.lock().await });
    until("the waiter is queued", || async {
        !chaos.guarantees().has(Property::Line) || !bob.line(&on).await.1.is_empty()
    })
    .await;
    chaos.always(Call::Renew, Fault::Freeze);
    // sleep: ages the waiter before its grant.
    tokio::time::sleep(passed).await;
    bob.leave(&hold).await;
    let guard = match soon("the handoff", waiting).await.expect("panicked") {
        Ok(guard) => guard,
        Err(error) => panic!("not granted: {error}"),
    };
    let deadline = guard.deadline();
    let latest = latest_deadline(&chaos, &alice);
    assert!(deadline <= latest, "the deadline is {:?} too late", deadline.since(latest));
}

pub(crate) async fn a_short_lease_is_renewed_before_the_guard_is_returned(bench: &dyn Bench) {
    let bob = Actor::long_lived(bench).await;
    let (chaos, alice) = chaos_client(bench, renewable_ttl(&*bob.store, 8));
    let every = alice.timing().renew_every();
    for _ in 0..3 {
        let hold = claim("k");
        bob.until_held(&hold).await;
        let mutex = alice.mutex("k").expect("invalid mutex");
        let waiting = spawn(async move { mutex.lock().await });
        // sleep: ages the waiter before its grant.
        tokio::time::sleep(every / 2).await;
        bob.leave(&hold).await;
        let guard = soon("the grant", waiting).await.expect("panicked").expect("failed to lock");
        // The guard must last until the next renewal, but a stall also uses up time, so only a
        // gross shortfall fails the test.
        assert!(guard.deadline() > clock::now(), "the guard was returned after its deadline");
        guard.check().expect("the lock should be held");
        drop(guard);
    }
    drop(chaos);
}

pub(crate) async fn a_lost_enter_response_is_retried_with_the_same_claim(bench: &dyn Bench) {
    let bob = Actor::long_lived(bench).await;
    for wait in [false, true] {
        let (chaos, alice) = chaos_client(bench, LASTING_TTL);
        chaos.once(Call::Enter, Fault::DropReply);
        let mutex = alice.mutex("k").expect("invalid mutex");
        let guard = if wait {
            soon("a lock", mutex.lock()).await.expect("failed to lock")
        } else {
            soon("a try-lock", mutex.try_lock())
                .await
                .expect("the request failed")
                .expect("the lock should be free")
        };
        // Replacing the claim would also be safe, but would lose its queue position.
        assert_eq!(chaos.count(Call::Leave), 0, "the claim was replaced");
        let line = bob.inspect("k").await;
        assert_eq!((line.holders.len(), line.waiters.len()), (1, 0), "duplicate claim");
        assert_eq!(line.holders[0].fence, Some(guard.fence()), "the fencing token changed");
        assert_eq!(guard.release().await.expect("failed to release"), Released::Held);
    }
}

pub(crate) async fn a_lost_enter_response_does_not_queue_twice(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let bob = Actor::long_lived(bench).await;
    let hold = claim("k");
    bob.holds(&hold).await;
    chaos.once(Call::Enter, Fault::DropReply);
    let mutex = alice.mutex("k").expect("invalid mutex");
    let waiting = spawn(async move { mutex.lock().await });
    soon("a retry", chaos.arrived(Call::Enter, 2)).await;
    soon("waiting", chaos.arrived(Call::Changed, 1)).await;
    let waiters = bob.line("k").await.1.len();
    assert_eq!(waiters, usize::from(chaos.guarantees().has(Property::Line)), "duplicate waiter");
    assert_eq!(chaos.count(Call::Leave), 0, "the queue position was lost");
    bob.leave(&hold).await;
    let guard = soon("the grant", waiting).await.expect("panicked").expect("failed to lock");
    // A store may record a hand-over's fencing token after the grant.
    let shown = soon("the fencing token", async {
        loop {
            if let Some(fence) = bob.inspect("k").await.holders[0].fence {
                return fence;
            }
            poll_pause().await;
        }
    });
    assert_eq!(shown.await, guard.fence());
    drop(guard);
    bob.until_free("k").await;
}

pub(crate) async fn a_lost_rejection_leaves_no_state(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let bob = Actor::long_lived(bench).await;
    let hold = claim("k");
    bob.holds(&hold).await;
    chaos.once(Call::Enter, Fault::DropReply);
    let attempt =
        alice.mutex("k").expect("invalid mutex").try_lock().await.expect("the retry failed");
    assert!(attempt.is_none());
    bob.leave(&hold).await;
    assert_eq!(bob.line("k").await, (vec![], vec![]));
}

pub(crate) async fn a_release_succeeds_despite_a_lost_response(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let bob = Actor::long_lived(bench).await;
    let guard = alice.mutex("k").expect("invalid mutex").lock().await.expect("failed to lock");
    chaos.once(Call::Leave, Fault::DropReply);
    assert_eq!(soon("release", guard.release()).await.expect("failed to release"), Released::Held);
    bob.holds(&claim("k")).await;
}

pub(crate) async fn a_release_survives_lost_responses_until_the_deadline(bench: &dyn Bench) {
    let chaos = Chaos::new(bench.handle());
    // The release starts before the loss signal is due, and must finish before the deadline, which
    // is half a TTL later.
    let alice = long_grace_client(Arc::new(chaos.clone()), renewable_ttl(&chaos, 4));
    let mutex = alice.mutex("k").expect("invalid mutex");
    loop {
        let guard = mutex.lock().await.expect("failed to lock");
        let (deadline, loss) = (guard.deadline(), clock::now() + guard.remaining());
        let releases = chaos.count(Call::Leave);
        chaos.always(Call::Leave, Fault::DropReply);
        let release = spawn(guard.release());
        soon("a release", chaos.arrived(Call::Leave, releases + 1)).await;
        sleep_until(loss).await;
        chaos.heal();
        let outcome = soon("release", release).await.expect("the task failed");
        let mut sent = chaos.log().into_iter().filter(|sent| sent.call == Call::Leave);
        // Start over if a stall made the release start or finish too late.
        if clock::now() < deadline && sent.nth(releases).is_some_and(|first| first.at < loss) {
            assert_eq!(outcome.expect("failed to release"), Released::Held);
            return;
        }
    }
}

/// The work finished before the release started, so it was protected even though the lease expires
/// before the response arrives.
pub(crate) async fn a_release_confirmed_after_the_deadline_succeeds(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, short_ttl(&*bench.handle()) * 2);
    let mutex = alice.mutex("k").expect("invalid mutex");
    loop {
        let guard = soon("a lock", mutex.lock()).await.expect("failed to lock");
        chaos.always(Call::Renew, Fault::Freeze);
        let (deadline, loss) = (guard.deadline(), clock::now() + guard.remaining());
        // The request timeout is a sixth of the TTL.
        sleep_until(deadline - alice.timing().ttl() / 10).await;
        let releases = chaos.count(Call::Leave);
        chaos.always(Call::Leave, Fault::DropReply);
        let release = spawn(guard.release());
        soon("a release", chaos.arrived(Call::Leave, releases + 1)).await;
        chaos.always(Call::Leave, Fault::HoldReply);
        sleep_until(deadline).await;
        chaos.let_go();
        let outcome = soon("the release", release).await.expect("the task failed");
        chaos.heal();
        let log = chaos.log();
        let mut sent = log.iter().filter(|sent| sent.call == Call::Leave).skip(releases);
        // Start over if a stall made the release start too late or time out.
        if let Ok(released) = outcome
            && sent.next().is_some_and(|first| first.at < loss)
        {
            assert_eq!(released, Released::Held);
            return;
        }
    }
}

/// The store still has the hold, but a backup could have restored it after others held the key.
pub(crate) async fn a_release_after_a_signalled_loss_reports_it(bench: &dyn Bench) {
    let chaos = Chaos::new(bench.handle());
    let alice = long_grace_client(Arc::new(chaos.clone()), renewable_ttl(&chaos, 4));
    let guard = soon("a lock", alice.mutex("k").expect("invalid mutex").lock())
        .await
        .expect("failed to lock");
    chaos.always(Call::Renew, Fault::Freeze);
    soon("the loss", guard.lost()).await;
    chaos.heal();
    assert_eq!(
        soon("the release", guard.release()).await.expect("the request failed"),
        Released::Lost
    );
}

pub(crate) async fn a_dropped_guard_is_released_despite_errors(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL / 15);
    let bob = Actor::long_lived(bench).await;
    let guard = alice.mutex("k").expect("invalid mutex").lock().await.expect("failed to lock");
    chaos.always(Call::Leave, Fault::Fail);
    drop(guard);
    soon("a failed release", chaos.arrived(Call::Leave, 1)).await;
    chaos.heal();
    // The client retries until the release is confirmed. Expiry alone would take a minute.
    bob.until_free("k").await;
}

pub(crate) async fn a_renewal_racing_a_release_does_not_revive_it(bench: &dyn Bench) {
    // Each waits for two renewals, so run them concurrently.
    let crossings = [Fault::HoldRequest, Fault::HoldReply];
    join_all(crossings.map(|crossing| release_during_a_renewal(bench, crossing))).await;
}

async fn release_during_a_renewal(bench: &dyn Bench, crossing: Fault) {
    let (chaos, alice) = chaos_client(bench, renewable_ttl(&*bench.handle(), 12));
    let bob = Actor::long_lived(bench).await;
    let on = format!("{crossing:?}");
    // Another hold keeps the renewals going.
    let other = alice
        .mutex(format!("{on}/other"))
        .expect("invalid mutex")
        .lock()
        .await
        .expect("failed to lock");
    let guard = alice.mutex(&*on).expect("invalid mutex").lock().await.expect("failed to lock");
    let lost = guard.cancellation();
    chaos.once(Call::Renew, crossing);
    let renewals = chaos.count(Call::Renew);
    soon("a renewal", chaos.arrived(Call::Renew, renewals + 1)).await;
    let released = soon("release", guard.release()).await.expect("failed to release");
    assert_eq!(released, Released::Held);
    chaos.let_go();
    soon("the next renewal", chaos.arrived(Call::Renew, renewals + 2)).await;
    bob.holds(&claim(&on)).await;
    assert!(!lost.is_cancelled(), "the release signalled a loss");
    other.check().expect("the other lock should be held");
}

pub(crate) async fn a_waiter_reports_and_retries_store_errors(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let saw_error = Arc::new(AtomicBool::new(false));
    let seen = Arc::clone(&saw_error);
    chaos.all(Fault::Fail);
    let mutex = alice.mutex("k").expect("invalid mutex").on_wait(move |wait| {
        if let Wait::Trouble(error) = wait {
            assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
            seen.store(true, Ordering::SeqCst);
        }
    });
    let error =
        mutex.lock_within(Duration::from_millis(300)).await.expect_err("the store is failing");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "expected the store's error: {error}");
    assert_eq!(error.key(), Some(&key("k")), "{error}");
    let error = mutex.try_lock().await.expect_err("a try-lock fails on a dead server");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    assert_names_store(&error, &chaos);

    let opens = chaos.count(Call::Open);
    let waiting = spawn(async move { mutex.lock().await });
    soon("a retry", chaos.arrived(Call::Open, opens + 2)).await;
    assert!(saw_error.load(Ordering::SeqCst), "the waiter was not notified");
    chaos.heal();
    let guard = soon("the grant", waiting).await.expect("panicked").expect("failed to lock");
    guard.check().expect("the lock should be held");
}

/// A server that drops packets never responds, and a waiter must not hang silently.
pub(crate) async fn a_waiter_reports_an_unresponsive_store(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let reports = Arc::new(tokio::sync::Semaphore::new(0));
    let seen = Arc::clone(&reports);
    chaos.all(Fault::Freeze);
    let mutex = alice.mutex("k").expect("invalid mutex").on_wait(move |wait| {
        if let Wait::Trouble(error) = wait {
            assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
            assert!(error.to_string().contains("has not responded"), "{error}");
            assert_eq!(error.key(), Some(&key("k")), "{error}");
            seen.add_permits(1);
        }
    });
    let waiting = spawn(async move { mutex.lock().await });
    soon("the error report", reports.acquire()).await.expect("the semaphore closed").forget();
    assert_eq!(reports.available_permits(), 0, "once");
    waiting.abort();
}

pub(crate) async fn a_waiter_survives_a_server_restart(bench: &dyn Bench) {
    let store = bench.handle();
    let alice = client(Arc::clone(&store), renewable_ttl(&*store, 6));
    let mutex = alice.mutex("k").expect("invalid mutex");
    let first = mutex.lock().await.expect("failed to lock");
    let Some(server) = bench.server() else {
        // This store cannot become unreachable, so only test waiting for the holder.
        let waiting = spawn(async move { mutex.lock().await });
        drop(first);
        drop(soon("the grant", waiting).await.expect("panicked").expect("failed to lock"));
        return lacks(Need::Server);
    };
    drop(first);
    server.kill();
    let error = mutex.try_lock().await.expect_err("the server is down");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    assert_names_store(&error, &*store);
    let waiting = spawn(async move { mutex.lock().await });
    server.start();
    let guard = soon("the grant", waiting).await.expect("panicked").expect("failed to lock");
    guard.check().expect("the lock should be held");
}

pub(crate) async fn a_client_replaces_its_expired_session(bench: &dyn Bench) {
    // A release after the deadline is sent once, with a timeout of a sixth of the TTL.
    let (chaos, alice) = chaos_client(bench, renewable_ttl(&*bench.handle(), 10));
    let guard = alice.mutex("k").expect("invalid mutex").lock().await.expect("failed to lock");
    chaos.always(Call::Renew, Fault::Freeze);
    soon("the loss", guard.lost()).await;
    let bob = Actor::long_lived(bench).await;
    let (hold, _) = bob.until_free("k").await;
    chaos.heal();
    assert_eq!(guard.release().await.expect("the request failed"), Released::Lost);
    bob.leave(&hold).await;
    let again = soon("a new lock", alice.mutex("k").expect("invalid mutex").lock())
        .await
        .expect("failed to lock");
    again.check().expect("the lock should be held");
}
