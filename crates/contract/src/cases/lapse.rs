//! Leases expire on their own, but never early.

use std::time::Duration;

use futures::future::join_all;
use leasehold::store::LeaseScope;
use leasehold::{ErrorKind, Property, clock};
use leasehold_core::{Enter, Left, Place};

use crate::Bench;
use crate::actor::{
    Actor, LASTING_TTL, assert_names_store, claim, is_lost, keep_renewed, renewable_ttl, short_ttl,
    until,
};

pub(crate) async fn an_unrenewed_hold_expires_but_not_before_its_ttl(bench: &dyn Bench) {
    let bob = Actor::long_lived(bench).await;
    let ttl = short_ttl(&*bob.store);
    let (alice, _, fence) = Actor::with_expiring_hold(bench, ttl, || claim("k")).await;
    let next = bob.until_held(&claim("k")).await;
    let lasted = clock::now().since(alice.opened);
    // The store's clock may run a little faster than ours, within the drift margin.
    assert!(lasted >= ttl * 9 / 10, "expired after {lasted:?} of {ttl:?}");
    assert!(next > fence, "{next:?} after {fence:?}");
}

pub(crate) async fn a_renewed_hold_does_not_expire(bench: &dyn Bench) {
    for seconds in [1, 2, 4, 8, 16] {
        let ttl = renewable_ttl(&*bench.handle(), seconds);
        if lasts_while_renewed(bench, &format!("k{seconds}"), ttl).await {
            return;
        }
    }
    panic!("this machine stalls too much to renew in time");
}

/// Holds a key for three TTLs while another client tries to acquire it. Returns `false` if a
/// renewal was late.
async fn lasts_while_renewed(bench: &dyn Bench, k: &str, ttl: Duration) -> bool {
    let bob = Actor::long_lived(bench).await;
    let (alice, hold, _) = Actor::with_expiring_hold(bench, ttl, || claim(k)).await;
    let begun = clock::now();
    let watching = async {
        while clock::now().since(begun) < ttl * 3 {
            if matches!(bob.tries(&claim(k)).await, Place::Held(_)) {
                return false;
            }
            // sleep: polls for an expiry.
            tokio::time::sleep(ttl / 10).await;
        }
        true
    };
    tokio::select! {
        // Poll the renewals first, because a late renewal explains an expiry.
        biased;
        () = keep_renewed(&alice, std::slice::from_ref(&hold), ttl) => false,
        refused = watching => {
            let renewed = alice.renew(std::slice::from_ref(&hold)).await;
            assert!(refused || is_lost(&renewed, &hold), "two holders");
            refused && alice.leave(&hold).await == Left::Released
        }
    }
}

pub(crate) async fn rule_1_nothing_revives_an_expired_hold(bench: &dyn Bench) {
    let bob = Actor::long_lived(bench).await;
    let (alice, stale, old) =
        Actor::with_expiring_hold(bench, short_ttl(&*bob.store), || claim("k")).await;
    let (hold, fence) = bob.until_free("k").await;

    let renewed = alice.renew(std::slice::from_ref(&stale)).await;
    assert!(is_lost(&renewed, &stale), "a stale renewal: {renewed:?}");
    assert_eq!(alice.leave(&stale).await, Left::Gone, "a stale release");
    assert!(is_lost(&alice.renew(std::slice::from_ref(&stale)).await, &stale));
    assert_eq!(bob.line("k").await, (vec![hold.id], vec![]), "the new hold was released");
    assert_eq!(bob.tries(&hold).await, Place::Held(fence));
    assert!(!is_lost(&bob.renew(std::slice::from_ref(&hold)).await, &hold));
    assert!(fence > old);
}

pub(crate) async fn an_expired_hold_is_lost_even_without_contention(bench: &dyn Bench) {
    let bob = Actor::long_lived(bench).await;
    let (alice, stale, _) =
        Actor::with_expiring_hold(bench, short_ttl(&*bob.store), || claim("k")).await;
    // Only inspect the key, so that no other claim is granted.
    until("the hold expires", || async { bob.line("k").await == (vec![], vec![]) }).await;
    let renewed = alice.renew(std::slice::from_ref(&stale)).await;
    assert!(is_lost(&renewed, &stale), "revived: {renewed:?}");
    assert_eq!(bob.line("k").await, (vec![], vec![]));
    bob.holds(&claim("k")).await;
}

/// Queues `count` claims on `k`, a few at a time, because sending all at once would cause timeouts
/// on a slow server.
async fn enqueue(actor: &Actor, count: usize) {
    let crowd: Vec<_> = (0..count).map(|_| claim("k")).collect();
    for some in crowd.chunks(8) {
        for place in join_all(some.iter().map(|waiter| actor.enter(waiter, Enter::Wait))).await {
            // On a slow machine, the session may expire before all are queued.
            if let Err(error) = place {
                assert!(error.is_transient(), "{error}");
            }
        }
    }
}

pub(crate) async fn many_dead_waiters_cost_one_ttl(bench: &dyn Bench) {
    const DEAD_WAITERS: usize = 40;
    let bob = Actor::long_lived(bench).await;
    // Long enough to queue all the waiters.
    let ttl = short_ttl(&*bob.store) * 2;
    // The wait below would time out if each dead claim cost a TTL.
    assert!(ttl * u32::try_from(DEAD_WAITERS).expect("too large") > crate::actor::HANG_TIMEOUT);
    let (alice, ..) = Actor::with_expiring_hold(bench, ttl, || claim("k")).await;
    enqueue(&alice, DEAD_WAITERS).await;
    let waiter = claim("k");
    bob.until_held(&waiter).await;
    assert_eq!(bob.line("k").await, (vec![waiter.id], vec![]));
}

pub(crate) async fn a_release_skips_dead_waiters_atomically(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    // Long enough to queue all the waiters.
    let (ttl, guarantees) = (renewable_ttl(&*bob.store, 3), bob.store.guarantees());
    let dead = Actor::open(bench.handle(), ttl).await;
    let hold = claim("k");
    alice.holds(&hold).await;
    enqueue(&dead, 100.min(guarantees.longest_line - 2)).await;
    let waiter = claim("k");
    bob.waits(&waiter).await;
    // Do not inspect the key, because that could remove the dead claims before the release does.
    // sleep: lets them expire, which happens late on a busy server.
    tokio::time::sleep(ttl * 2 + guarantees.lapse_delay).await;
    assert_eq!(alice.leave(&hold).await, Left::Released);
    if bob.store.guarantees().has(Property::Line) {
        assert_eq!(
            bob.line("k").await,
            (vec![waiter.id], vec![]),
            "the release should grant the waiter"
        );
    }
    bob.until_held(&waiter).await;
}

pub(crate) async fn closing_a_session_releases_all_its_claims(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let holds: Vec<_> = (0..5).map(|n| claim(&format!("k{n}"))).collect();
    for hold in &holds {
        alice.holds(hold).await;
    }
    let other = claim("other");
    bob.holds(&other).await;
    let waiting = claim("other");
    alice.waits(&waiting).await;
    alice.close().await;

    for hold in &holds {
        bob.holds(&claim(hold.key.as_str())).await;
        assert!(is_lost(&alice.renew(std::slice::from_ref(hold)).await, hold));
        assert_eq!(alice.leave(hold).await, Left::Gone);
    }
    assert_eq!(bob.line("other").await, (vec![other.id], vec![]), "a waiting claim stayed");
    alice.close().await;
    assert_eq!(bob.line("other").await, (vec![other.id], vec![]), "the second close had an effect");
}

pub(crate) async fn a_closed_session_cannot_lock(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    alice.close().await;
    for enter in [Enter::Try, Enter::Wait] {
        let error = alice.enter(&claim("k"), enter).await.expect_err("the session is closed");
        assert_eq!(error.kind(), ErrorKind::SessionEnded, "{error}");
        assert_eq!(error.effect(), leasehold::Effect::None, "{error}");
        assert_eq!(error.key().map(leasehold_core::Key::as_str), Some("k"), "{error}");
        assert_names_store(&error, &*alice.store);
        assert!(error.is_transient(), "a new session would succeed");
    }
    assert_eq!(bob.line("k").await, (vec![], vec![]));
    bob.holds(&claim("k")).await;
}

pub(crate) async fn rule_6_a_late_enter_leaves_no_permanent_claim(bench: &dyn Bench) {
    let bob = Actor::long_lived(bench).await;
    let by_claim = bob.store.guarantees().lease == LeaseScope::Claim;
    let ttl = if by_claim { renewable_ttl(&*bob.store, 4) } else { LASTING_TTL };
    let alice = Actor::open(bench.handle(), ttl).await;
    // The caller gave up and sent `leave`, but its `enter` arrives afterwards.
    let late = claim("k");
    assert_eq!(alice.leave(&late).await, Left::Gone);
    let _late = alice.enter(&late, Enter::Wait).await.expect("the request failed");
    if by_claim {
        // The renewals do not list the claim, so it expires.
        tokio::select! {
            _ = bob.until_free("k") => {}
            () = keep_renewed(&alice, &[], ttl) => {
                bob.until_free("k").await;
            }
        }
    } else {
        // The session keeps the claim alive, so the caller leaves again once `enter` returns.
        assert_eq!(alice.leave(&late).await, Left::Released);
        bob.holds(&claim("k")).await;
    }
}
