//! Mutexes and guards, used through the client API.

use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Attempt, Client, ErrorKind, Released, clock};
use tokio::task::JoinSet;

use super::queue::take_turns;
use crate::Bench;
use crate::actor::{
    Actor, HANG_TIMEOUT, LASTING_TTL, assert_time_left, assert_times_out, chaos_client, claim,
    client, detached_client, key, renewable_ttl, revoke_holder, sleep_until, soon, spawn, until,
};
use leasehold_torture::chaos::{Call, Fault};
use leasehold_torture::history;

pub(crate) async fn a_hundred_tasks_lock_one_at_a_time(bench: &dyn Bench) {
    const TASKS: usize = 100;
    const TURNS: usize = 3;
    let clients = [(); 5].map(|()| client(bench.handle(), LASTING_TTL));
    let tasks: JoinSet<_> = (0..TASKS)
        .map(|n| take_turns(clients[n % clients.len()].mutex("k").expect("invalid mutex"), TURNS))
        .collect();
    let holds = tasks.join_all().await.concat();
    assert_eq!(holds.len(), TASKS * TURNS);
    history::check(holds).unwrap_or_else(|violation| panic!("{violation}"));
}

pub(crate) async fn a_rejected_attempt_names_the_holder(bench: &dyn Bench) {
    let alice = Client::builder()
        .shared_store(bench.handle())
        .ttl(LASTING_TTL)
        .owner("alice")
        .build()
        .expect("invalid client");
    let mutex = alice.mutex("k").expect("invalid mutex").note("busy").expect("invalid note");
    let guard = mutex.lock().await.expect("failed to lock");
    let bob = client(bench.handle(), LASTING_TTL).mutex("k").expect("invalid mutex");
    let ahead = match bob.attempt().await.expect("the request failed") {
        Attempt::Refused(ahead) => ahead,
        Attempt::Held(guard) => panic!("two holders: {guard:?}"),
    };
    let holder = ahead.holder.expect("the key has no holder");
    assert_eq!((holder.owner.as_str(), holder.note.as_str()), ("alice", "busy"));
    assert_eq!(holder.fence, Some(guard.fence()));
    assert!(bob.try_lock().await.expect("the request failed").is_none());
    assert_eq!(guard.release().await.expect("failed to release"), Released::Held);
    assert!(bob.try_lock().await.expect("the request failed").is_some());
}

pub(crate) async fn a_client_that_locks_twice_waits_for_itself(bench: &dyn Bench) {
    let alice = client(bench.handle(), LASTING_TTL);
    let mutex = alice.mutex("k").expect("invalid mutex");
    let first = mutex.lock().await.expect("failed to lock");
    assert!(
        mutex.try_lock().await.expect("the request failed").is_none(),
        "the lock is not re-entrant"
    );
    let waiting = spawn({
        let mutex = mutex.clone();
        async move { mutex.lock().await }
    });
    let fence = first.fence();
    drop(first);
    let second =
        soon("the second task", waiting).await.expect("failed to finish").expect("failed to lock");
    assert!(second.fence() > fence);
}

pub(crate) async fn dropping_a_guard_releases_it(bench: &dyn Bench) {
    let [alice, bob] = [client(bench.handle(), LASTING_TTL), client(bench.handle(), LASTING_TTL)];
    for _ in 0..5 {
        let guard = alice.mutex("k").expect("invalid mutex").lock().await.expect("failed to lock");
        let waiting = bob.mutex("k").expect("invalid mutex");
        let waiting = spawn(async move { waiting.lock().await });
        drop(guard);
        drop(soon("the waiter", waiting).await.expect("failed to finish").expect("failed to lock"));
    }
}

/// The attempt must not be rejected because the store still has the client's own previous hold.
pub(crate) async fn a_try_lock_succeeds_right_after_a_dropped_guard(bench: &dyn Bench) {
    let mutex = client(bench.handle(), LASTING_TTL).mutex("k").expect("invalid mutex");
    for _ in 0..5 {
        let tried = soon("a try-lock", mutex.try_lock()).await.expect("the request failed");
        drop(tried.expect("the lock should be free"));
    }
}

pub(crate) async fn closing_a_client_frees_everything_and_loses_its_guards(bench: &dyn Bench) {
    let (alice, bob) = (client(bench.handle(), LASTING_TTL), Actor::long_lived(bench).await);
    let mut guards = Vec::new();
    for n in 0..10 {
        guards.push(
            alice
                .mutex(&*format!("k{n}"))
                .expect("invalid mutex")
                .lock()
                .await
                .expect("failed to lock"),
        );
    }
    soon("the close", alice.close()).await.expect("failed to close");
    for (n, guard) in guards.iter().enumerate() {
        soon("the loss", guard.lost()).await;
        assert_eq!(guard.check().expect_err("the lock should be lost").kind(), ErrorKind::Lost);
        bob.holds(&claim(&format!("k{n}"))).await;
    }
    drop(guards);
}

pub(crate) async fn a_timed_out_lock_leaves_no_state(bench: &dyn Bench) {
    let (alice, bob) = (Actor::long_lived(bench).await, client(bench.handle(), LASTING_TTL));
    let hold = claim("k");
    alice.holds(&hold).await;
    let mutex = bob.mutex("k").expect("invalid mutex");
    // The first connection may take longer than the waits below.
    assert!(mutex.try_lock().await.expect("the request failed").is_none());
    for wait in [0, 1, 10, 100].map(Duration::from_millis) {
        let begun = clock::now();
        let error = mutex.lock_within(wait).await.expect_err("the lock should be held");
        let waited = clock::now().since(begun);
        // If the store had no time to respond, the lock's state is unknown.
        let unheard = error.kind() == ErrorKind::Unavailable;
        assert!(unheard || error.kind() == ErrorKind::TimedOut, "{error}");
        assert_eq!(error.key(), Some(&key("k")), "{error}");
        assert!(waited >= wait, "gave up after {waited:?} of {wait:?}");
        assert!(waited < wait + HANG_TIMEOUT, "gave up only after {waited:?} of {wait:?}");
    }
    assert_times_out(&mutex).await;
    until("the queue is empty", || async { alice.line("k").await == (vec![hold.id], vec![]) })
        .await;
    alice.leave(&hold).await;
    let late = soon("the lock", mutex.lock_within(HANG_TIMEOUT)).await.expect("failed to lock");
    assert_eq!(late.release().await.expect("failed to release"), Released::Held);
}

pub(crate) async fn a_release_reports_whether_the_lock_was_held(bench: &dyn Bench) {
    let (alice, bob) = (client(bench.handle(), LASTING_TTL), Actor::long_lived(bench).await);
    let mutex = alice.mutex("k").expect("invalid mutex");
    let guard = mutex.lock().await.expect("failed to lock");
    assert_eq!(guard.release().await.expect("failed to release"), Released::Held);

    let guard = mutex.lock().await.expect("failed to lock");
    bench.sever(&key("k")).await;
    let (next, fence) = bob.until_free("k").await;
    assert!(fence > guard.fence());
    assert_eq!(guard.release().await.expect("the request failed"), Released::Lost);
    assert_eq!(bob.line("k").await, (vec![next.id], vec![]), "the next hold was released");
}

pub(crate) async fn a_revoked_holder_is_notified_immediately(bench: &dyn Bench) {
    let alice = client(bench.handle(), LASTING_TTL);
    let guard = alice.mutex("k").expect("invalid mutex").lock().await.expect("failed to lock");
    revoke_holder(&*bench.handle(), "k").await;
    // The next scheduled renewal is minutes away.
    soon("the loss", guard.lost()).await;
    assert_eq!(guard.check().expect_err("the lock should be lost").kind(), ErrorKind::Lost);
    assert_eq!(guard.release().await.expect("the request failed"), Released::Lost);
}

/// The loss notification may arrive before the response that grants the lock.
pub(crate) async fn a_revocation_before_the_grant_arrives_is_detected(bench: &dyn Bench) {
    let ((chaos, alice), bob) = (chaos_client(bench, LASTING_TTL), Actor::long_lived(bench).await);
    let mutex = alice.mutex("k").expect("invalid mutex");
    chaos.once(Call::Enter, Fault::HoldReply);
    let locking = spawn(async move { mutex.lock().await });
    soon("the grant", chaos.landed(1)).await;
    soon("a listener", chaos.arrived(Call::Disturbed, 1)).await;
    let listened = chaos.count(Call::Disturbed);
    revoke_holder(&*bob.store, "k").await;
    // The client has renewed its holds and is listening again.
    soon("the loss notification", chaos.arrived(Call::Disturbed, listened + 1)).await;
    chaos.let_go();
    let guard = soon("the lock", locking).await.expect("panicked").expect("failed to lock");
    if bob.line("k").await.0.is_empty() {
        // The guard has the revoked hold. The next scheduled renewal is minutes away.
        soon("the loss", guard.lost()).await;
    }
}

pub(crate) async fn a_guard_outlives_its_ttl_and_renewals_are_shared(bench: &dyn Bench) {
    const GUARDS: usize = 300;
    let ttl = renewable_ttl(&*bench.handle(), 10);
    let (chaos, alice) = chaos_client(bench, ttl);
    let every = alice.timing().renew_every();
    let begun = clock::now();
    let mut guards = Vec::new();
    for n in 0..GUARDS {
        guards.push(
            alice
                .mutex(&*format!("k{n}"))
                .expect("invalid mutex")
                .lock()
                .await
                .expect("failed to lock"),
        );
    }
    // Without renewals, no guard would last a whole TTL.
    sleep_until(clock::now() + ttl).await;
    let stalled = guards.iter().filter(|guard| guard.check().is_err()).count();
    assert_eq!(stalled, 0, "guards out of {GUARDS} were lost on a healthy store");
    let elapsed = clock::now().since(begun);
    let batch = chaos.guarantees().renew_batch.min(GUARDS);
    // Regular renewal rounds are at least four fifths of the interval apart. Two extra rounds allow
    // for renewals that start early.
    let rounds = elapsed.as_millis() / (every.as_millis() * 4 / 5) + 2;
    // The bound is doubled, because renewals that time out on a busy server are retried.
    let calls = u128::try_from(GUARDS.div_ceil(batch)).expect("too large") * rounds * 2;
    let made = chaos.count(Call::Renew);
    assert!(u128::try_from(made).expect("too large") <= calls, "{made} renewals, limit {calls}");
}

pub(crate) async fn any_client_with_the_token_controls_a_detached_hold(bench: &dyn Bench) {
    let alice = detached_client(bench.handle(), LASTING_TTL);
    let guard = soon("the lock", alice.mutex("k").expect("invalid mutex").lock())
        .await
        .expect("failed to lock");
    let (fence, token) = (guard.fence(), guard.detach().token());
    alice.close().await.expect("failed to close");

    let bob = detached_client(bench.handle(), LASTING_TTL);
    let grant = leasehold::Grant::from_token(key("k"), &token).expect("invalid token");
    assert!(
        bob.mutex("k")
            .expect("invalid mutex")
            .try_lock()
            .await
            .expect("the request failed")
            .is_none()
    );
    let standing = bob
        .check(&grant)
        .await
        .expect("the request failed")
        .expect("the hold should outlive its client");
    assert!(standing.fence.is_none_or(|seen| seen == fence), "{standing:?}");
    // The drift margin is subtracted.
    assert_time_left(&**bob.store(), standing.left, Duration::ZERO..=grant.acts_for());
    let sent = clock::now();
    let deadline =
        bob.renew(&grant).await.expect("the request failed").expect("the lock should be held");
    assert!(deadline >= sent + grant.acts_for(), "the renewal should restore the full TTL");
    assert_eq!(bob.release(&grant).await.expect("the request failed"), Released::Held);
    assert_eq!(bob.release(&grant).await.expect("the request failed"), Released::Lost);

    let guard = soon("the lock", bob.mutex("k").expect("invalid mutex").lock())
        .await
        .expect("failed to lock");
    let grant = guard.detach();
    revoke_holder(&**bob.store(), "k").await;
    let renewed = bob.renew(&grant).await.expect("the request failed");
    assert_eq!(renewed, None, "a broken hold was renewed");
    assert_eq!(bob.check(&grant).await.expect("the request failed"), None);
    assert_eq!(bob.release(&grant).await.expect("the request failed"), Released::Lost);
}

/// A script can check a hold without knowing the TTL it was acquired with.
pub(crate) async fn a_grant_is_checked_against_its_own_ttl(bench: &dyn Bench) {
    let short = renewable_ttl(&*bench.handle(), 10);
    for (granted, other) in [(short, LASTING_TTL), (LASTING_TTL, short)] {
        let [alice, bob] = [granted, other].map(|ttl| detached_client(bench.handle(), ttl));
        let begun = clock::now();
        let guard = soon("the lock", alice.mutex("k").expect("invalid mutex").lock())
            .await
            .expect("failed to lock");
        // The store starts the lease at most this much later than the holder does.
        let took = clock::now().since(begun);
        let (deadline, token) = (guard.deadline(), guard.detach().token());
        let grant = leasehold::Grant::from_token(key("k"), &token).expect("invalid token");
        // The acquiring process has exited, as in a script.
        alice.close().await.expect("failed to close");
        let asked = clock::now();
        let standing =
            bob.check(&grant).await.expect("the request failed").expect("the lock should be held");
        // The store's clock may have a resolution of a second.
        let latest = deadline.since(asked) + took + Duration::from_secs(1);
        assert_time_left(&**bob.store(), standing.left, Duration::ZERO..=latest);
        assert_eq!(bob.release(&grant).await.expect("the request failed"), Released::Held);
    }
}
