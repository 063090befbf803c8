//! A client cannot release or extend another client's claim. Only an operator can revoke it.

use leasehold::{ErrorKind, Property};
use leasehold_core::{Claim, Left, Place};

use crate::Bench;
use crate::actor::{Actor, claim, is_lost, key, share, soon};
use crate::needs::{Need, lacks};

pub(crate) async fn rule_1_no_claim_releases_another(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let hold = claim("k");
    let fence = alice.holds(&hold).await;
    let stranger = claim("k");
    assert_eq!(bob.leave(&stranger).await, Left::Gone, "an unknown claim");
    assert_eq!(
        alice.leave(&stranger).await,
        Left::Gone,
        "an unknown claim in the holder's session"
    );
    let mut elsewhere = hold.clone();
    elsewhere.key = key("another key");
    assert_eq!(bob.leave(&elsewhere).await, Left::Gone);
    assert_eq!(alice.tries(&hold).await, Place::Held(fence), "the hold was released");
    bob.refused(&claim("k")).await;
}

pub(crate) async fn rule_1_a_second_leave_does_not_free_the_next_holder(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [first, second] = [claim("k"), claim("k")];
    alice.holds(&first).await;
    bob.waits(&second).await;
    assert_eq!(alice.leave(&first).await, Left::Released);
    let fence = bob.until_held(&second).await;
    for _ in 0..3 {
        assert_eq!(alice.leave(&first).await, Left::Gone);
    }
    assert_eq!(bob.tries(&second).await, Place::Held(fence));
    alice.refused(&claim("k")).await;
}

pub(crate) async fn renewing_a_released_claim_reports_it_lost(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [kept, left, never] = [claim("kept"), claim("left"), claim("never")];
    alice.holds(&kept).await;
    alice.holds(&left).await;
    alice.leave(&left).await;
    let renewed = alice.renew(&[kept.clone(), left.clone(), never.clone()]).await;
    assert!(!is_lost(&renewed, &kept), "{renewed:?}");
    assert!(is_lost(&renewed, &left), "the renewal revived a released claim");
    assert!(is_lost(&renewed, &never), "an unknown claim");
    for freed in ["left", "never"] {
        bob.holds(&claim(freed)).await;
    }
    bob.refused(&claim("kept")).await;
}

pub(crate) async fn revoking_frees_the_key_and_notifies_the_holder(bench: &dyn Bench) {
    let [alice, bob, operator] = [
        Actor::long_lived(bench).await,
        Actor::long_lived(bench).await,
        Actor::long_lived(bench).await,
    ];
    let [hold, waiter] = [claim("k"), claim("k")];
    let fence = alice.holds(&hold).await;
    bob.waits(&waiter).await;
    assert!(
        operator.store.revoke(&hold.key, &hold.id).await.expect("failed to revoke"),
        "the hold was missing"
    );
    soon("the owner's notification", alice.store.disturbed(&alice.session)).await;
    let renewed = alice.renew(std::slice::from_ref(&hold)).await;
    assert!(is_lost(&renewed, &hold), "{renewed:?}");
    assert!(bob.until_held(&waiter).await > fence);
    assert_eq!(alice.leave(&hold).await, Left::Gone);
    assert!(
        !operator.store.revoke(&hold.key, &hold.id).await.expect("the request failed"),
        "revoked twice"
    );
    assert!(!is_lost(&bob.renew(std::slice::from_ref(&waiter)).await, &waiter));
}

pub(crate) async fn a_revoked_waiter_leaves_the_queue(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [hold, waiter] = [claim("k"), claim("k")];
    alice.holds(&hold).await;
    bob.waits(&waiter).await;
    let was_there = alice.store.revoke(&waiter.key, &waiter.id).await.expect("failed to revoke");
    assert_eq!(
        was_there,
        alice.store.guarantees().has(Property::Line),
        "only a store with a queue knows the waiter"
    );
    assert_eq!(alice.line("k").await, (vec![hold.id], vec![]));
    assert_eq!(alice.leave(&hold).await, Left::Released);
    assert_eq!(alice.line("k").await, (vec![], vec![]), "the revoked waiter was granted");
}

pub(crate) async fn revoke_waiter_never_revokes_a_holder(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let end = async |claim: &Claim| alice.store.revoke_waiter(&claim.key, &claim.id).await;
    if !alice.store.guarantees().freezes {
        let refusal = end(&claim("k")).await.expect_err("`freezes` is not set");
        assert_eq!(refusal.kind(), ErrorKind::Unsupported);
        return lacks(Need::Freezes);
    }
    for (name, units) in [("mutex", [1, 1, 1, 1]), ("semaphore", [2, 1, 2, 1])] {
        let limit = units[0];
        let [hold, first, second, third] = units.map(|units| share(name, units, limit));
        alice.holds(&hold).await;
        assert!(!end(&hold).await.expect("the request failed"), "revoked the only holder");
        for waiter in [&first, &second, &third] {
            bob.waits(waiter).await;
        }
        assert_eq!(alice.leave(&hold).await, Left::Released);
        bob.until_held(&first).await;
        assert!(!end(&first).await.expect("the request failed"), "revoked a former waiter's hold");
        assert!(end(&third).await.expect("the request failed"), "it waits despite the free unit");
        assert!(!end(&third).await.expect("the request failed"), "revoked twice");
        assert_eq!(alice.line(name).await, (vec![first.id], vec![second.id]));
    }
}

pub(crate) async fn revoking_must_match_the_claim_and_the_key(bench: &dyn Bench) {
    let alice = Actor::long_lived(bench).await;
    let [hold, other] = [claim("k"), claim("other")];
    let fence = alice.holds(&hold).await;
    alice.holds(&other).await;
    let revoke = |on: &'static str, which: leasehold_core::ClaimId| {
        let store = alice.store.clone();
        async move { store.revoke(&key(on), &which).await.expect("the request failed") }
    };
    assert!(!revoke("k", other.id).await, "a claim on another key");
    assert!(!revoke("nobody's", hold.id).await, "a free key");
    assert!(!revoke("k", claim("k").id).await, "an unknown claim");
    assert_eq!(alice.tries(&hold).await, Place::Held(fence));
    assert!(!is_lost(&alice.renew(&[hold.clone(), other.clone()]).await, &other));
    assert!(revoke("k", hold.id).await);
}

pub(crate) async fn a_hold_removed_externally_is_lost(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let hold = claim("k");
    let fence = alice.holds(&hold).await;
    bench.sever(&hold.key).await;
    let renewed = alice.renew(std::slice::from_ref(&hold)).await;
    assert!(is_lost(&renewed, &hold), "{renewed:?}");
    let (next, next_fence) = bob.until_free("k").await;
    assert!(next_fence > fence, "{next_fence:?} after {fence:?}");
    assert_eq!(alice.leave(&hold).await, Left::Gone);
    assert_eq!(bob.tries(&next).await, Place::Held(next_fence));
}

pub(crate) async fn a_waiter_succeeds_a_hold_removed_externally(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [hold, waiter] = [claim("k"), claim("k")];
    let fence = alice.holds(&hold).await;
    bob.waits(&waiter).await;
    bench.sever(&hold.key).await;
    assert!(bob.until_held(&waiter).await > fence);
    let renewed = alice.renew(std::slice::from_ref(&hold)).await;
    assert!(is_lost(&renewed, &hold), "{renewed:?}");
}
