//! Behavior that the client and the simulation rely on, but that no other case tests directly.

use leasehold::internal::RequestId;
use leasehold::store::LeaseScope;
use leasehold::{Claimed, ErrorKind, Property, Released, clock};
use leasehold_core::{Enter, Left, Place, Provided, Record};
use leasehold_torture::fixtures::{random_bytes, terms};

use crate::Bench;
use crate::actor::{
    Actor, LASTING_TTL, claim, detached_client, key, renewable_ttl, sleep_until, soon,
};
use crate::needs::{Need, lacks};

/// With a lease per claim, a repeated `enter` extends it. With a lease per session, a renewal
/// extends even the claims that it does not list, which is why a late `enter` must be released.
pub(crate) async fn a_lease_is_extended_according_to_its_scope(bench: &dyn Bench) {
    let bob = Actor::long_lived(bench).await;
    for seconds in [3, 6, 12, 24] {
        let (ttl, on) = (renewable_ttl(&*bob.store, seconds), format!("k{seconds}"));
        let (alice, hold, fence) = Actor::with_expiring_hold(bench, ttl, || claim(&on)).await;
        let is_per_claim = alice.store.guarantees().lease == LeaseScope::Claim;
        let (mut extended, mut is_in_time) = (alice.opened, true);
        while is_in_time && extended < alice.opened + ttl * 3 / 2 {
            sleep_until(extended + ttl / 4).await;
            let sent = clock::now();
            // The check below notices a request that failed.
            if is_per_claim {
                drop(alice.enter(&hold, Enter::Wait).await);
            } else {
                drop(alice.store.renew(&alice.session, &[]).await);
            }
            is_in_time = clock::now() < extended + ttl * 3 / 4;
            extended = sent;
        }
        let holders = bob.inspect(&on).await.holders;
        if is_in_time && clock::now() < extended + ttl * 3 / 4 {
            let found: Vec<_> = holders.iter().map(|it| (it.claim, it.fence)).collect();
            assert_eq!(found, [(Some(hold.id), Some(fence))], "the hold expired");
            return;
        }
    }
    panic!("this machine stalls too much to renew in time");
}

pub(crate) async fn renew_hold_detects_a_released_claim(bench: &dyn Bench) {
    let [alice, bob] = [Actor::detached(bench).await, Actor::long_lived(bench).await];
    let (hold, other_handle) = (claim("k"), bench.handle());
    alice.holds(&hold).await;
    let holds =
        async || other_handle.renew_hold(&alice.session, &hold).await.expect("the request failed");
    assert!(holds().await);
    assert_eq!(alice.leave(&hold).await, Left::Released);
    assert!(!holds().await);
    bob.holds(&claim("k")).await;
}

pub(crate) async fn a_seal_requires_the_hold_and_is_idempotent(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let guarantees = alice.store.guarantees();
    if !guarantees.seals || !guarantees.has(Property::Records) {
        return lacks(Need::Seals);
    }
    let [ours, other] =
        [b"ours", b"them"].map(|it| Record::new(it, LASTING_TTL).expect("invalid record"));
    let seal = async |actor: &Actor, claim, record| {
        actor.store.seal(&actor.session, claim, record).await.expect("the request failed")
    };
    let [hold, stranger, next] = [(); 3].map(|()| claim("k"));
    alice.holds(&hold).await;
    assert!(!seal(&bob, &stranger, &other).await, "the claim is not a holder");
    assert!(seal(&alice, &hold, &ours).await);
    let try_id = async || bob.tries(&claim("k").unless_recorded(true)).await;
    assert!(matches!(try_id().await, Place::Refused(_)), "the record should reject the claim");
    bob.holds(&next).await;
    assert!(seal(&alice, &hold, &ours).await, "repeating the seal should succeed");
    assert!(!seal(&alice, &hold, &other).await, "sealed a different record");
    assert_eq!(bob.line("k").await.0, [next.id], "a repeated seal released the next holder");
    let written =
        bob.store.read(&key("k")).await.expect("the request failed").written.expect("no record");
    assert_eq!(*written.value, *ours.value());

    let (provided, empty) = (Provided::Held(&bob.session, &next), Record::empty());
    assert!(bob.store.write(&next.key, provided, &empty).await.expect("the request failed"));
    bob.leave(&next).await;
    assert!(matches!(try_id().await, Place::Held(_)), "an empty record blocked the claim");
}

/// A store without `session_for` or records must report an error instead of a busy lock.
pub(crate) async fn a_repeated_request_gets_its_own_hold(bench: &dyn Bench) {
    let id = RequestId::parse(&format!("{:032x}", u128::from_be_bytes(random_bytes())), None).ok();
    let [first, second] = [(); 2].map(|()| detached_client(bench.handle(), LASTING_TTL));
    let request = async |client: &leasehold::Client| {
        let lock = client.mutex("k").expect("an invalid key").for_request(id);
        soon("a claim", client.try_claim(&lock)).await
    };
    let Ok(Claimed::Held(grant, _)) = request(&first).await else { panic!("the key is not free") };
    let store = second.store();
    let can_adopt = store.guarantees().has(Property::Records)
        && store.session_for(&terms(LASTING_TTL, "owner"), &claim("k")).is_some();
    match request(&second).await {
        Ok(Claimed::Held(again, _)) => {
            assert_eq!((again.claim_id(), again.fence()), (grant.claim_id(), grant.fence()));
            assert!(!first.may_abandon(&grant).await, "an adopted hold was abandoned");
            let released = soon("a release", second.release(&again)).await;
            assert_eq!(released.expect("failed to release"), Released::Held);
        }
        Err(error) if !can_adopt => assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}"),
        other => panic!("the repeated request got {other:?}"),
    }
}
