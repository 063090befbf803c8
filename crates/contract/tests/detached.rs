//! Detached claims and holds, over the store in memory.

use std::future::{pending, ready};
use std::sync::Arc;
use std::time::Duration;

use leasehold::stores::Memory;
use leasehold::{Claimed, Client, Grant, Lock, clock};
use leasehold_torture::chaos::{Call, Chaos, Fault};
use leasehold_torture::network::Network;

use crate::clients::{SOON, TTL, over};

async fn hold(client: &Client, lock: &Lock) -> Grant {
    match client.try_claim(lock).await.unwrap() {
        Claimed::Held(grant, _) => grant,
        other => panic!("it is free, and yet: {other:?}"),
    }
}

async fn place(client: &Client, lock: &Lock) -> Grant {
    match client.claim(lock, None, ready(())).await.unwrap() {
        Claimed::Waiting(place, ..) => place,
        other => panic!("it is held, and yet: {other:?}"),
    }
}

#[tokio::test(start_paused = true)]
async fn a_short_detached_hold_outlasts_a_request_that_hangs() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).build().unwrap();
    let grant = hold(&alice, &alice.mutex("k").unwrap()).await;
    store.once(Call::Renew, Fault::Freeze);
    assert!(alice.renew(&grant).await.expect("the second is answered").is_some());
}

#[tokio::test(start_paused = true)]
async fn a_detached_hold_outlasts_an_outage_of_three_seconds() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).build().unwrap();
    let grant = hold(&alice, &alice.mutex("k").unwrap()).await;
    store.always(Call::Renew, Fault::Fail);
    let healing = async {
        // sleep: the clock is simulated, and this takes no time.
        tokio::time::sleep(Duration::from_secs(3)).await;
        store.heal();
    };
    let (renewed, ()) = futures::join!(alice.renew(&grant), healing);
    assert!(renewed.expect("it asks again").is_some());
}

/// Afterwards, the caller could not do anything about the error.
#[tokio::test(start_paused = true)]
async fn a_failed_renewal_is_told_within_the_lease() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).build().unwrap();
    let grant = hold(&alice, &alice.mutex("k").unwrap()).await;
    store.always(Call::Renew, Fault::Freeze);
    let renewed = tokio::time::timeout(TTL * 5 / 4, alice.renew(&grant)).await;
    renewed.expect("in time").expect_err("the store does not answer");
}

/// The last request may take the rest of the lease.
#[tokio::test(start_paused = true)]
async fn a_slow_store_renews_a_detached_hold() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).build().unwrap();
    let grant = hold(&alice, &alice.mutex("k").unwrap()).await;
    store.always(Call::Renew, Fault::HoldReply);
    let answering = async {
        // sleep: the clock is simulated, and this takes no time.
        tokio::time::sleep(Duration::from_secs(10)).await;
        store.let_go();
    };
    let (renewed, ()) = futures::join!(alice.renew(&grant), answering);
    assert!(renewed.expect("it was answered").is_some());
}

/// Some stores keep a connection for each session.
#[tokio::test]
async fn the_session_of_a_detached_hold_can_be_closed() {
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).build().unwrap();
    let grant = hold(&alice, &alice.mutex("k").unwrap()).await;
    alice.end(&grant).await.unwrap();
    assert_eq!(store.count(Call::Close), 1);
}

/// Of the holders of a mutex, the client reads only the first one.
#[tokio::test]
async fn a_check_finds_each_holder_of_a_semaphore() {
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).build().unwrap();
    let slot = alice.semaphore("k", 2).unwrap().units(1).unwrap();
    for _ in 0..2 {
        let grant = hold(&alice, &slot).await;
        assert!(alice.check(&grant).await.unwrap().is_some());
    }
}

#[tokio::test(start_paused = true)]
async fn a_detached_wait_may_be_longer_than_its_lease() {
    clock::simulate();
    let network = Network::new(tokio::runtime::Handle::current(), 1);
    network.set(Duration::from_millis(10), 0.0);
    let store = Chaos::new(Arc::new(Chaos::over(Arc::new(Memory::new()), network)));
    let [alice, bob] = [(); 2].map(|()| over(&store).build().unwrap());
    let guard = alice.mutex("k").unwrap().lock().await.unwrap();
    let releasing = async {
        // sleep: the clock is simulated, and this takes no time.
        tokio::time::sleep(TTL * 4).await;
        guard.release().await
    };
    let wanted = bob.mutex("k").unwrap();
    let (claimed, released) = futures::join!(bob.claim(&wanted, None, pending()), releasing);
    released.unwrap();
    assert!(matches!(claimed, Ok(Claimed::Held(..))), "{claimed:?}");
    let asked = store.count(Call::Enter);
    assert!(asked < 50, "the client asked {asked} times in {:?}", TTL * 4);
}

/// The lease began when the store opened the session.
#[tokio::test(start_paused = true)]
async fn a_slow_answer_moves_no_deadline_of_a_detached_hold() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).build().unwrap();
    let mutex = alice.mutex("k").unwrap();
    store.once(Call::Open, Fault::HoldReply);
    let asked = clock::now();
    let answering = async {
        // sleep: the clock is simulated, and this takes no time.
        tokio::time::sleep(SOON).await;
        store.let_go();
    };
    let (claimed, ()) = futures::join!(alice.try_claim(&mutex), answering);
    let Ok(Claimed::Held(grant, deadline)) = claimed else { panic!("{claimed:?}") };
    assert!(deadline <= asked + grant.acts_for(), "{deadline:?} is too late");
}

/// The deadline of the hold counts from the renewal.
#[tokio::test(start_paused = true)]
async fn an_old_place_is_renewed_before_it_holds() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [(); 2].map(|()| over(&store).ttl(Duration::from_secs(30)).build().unwrap());
    let guard = alice.mutex("k").unwrap().lock().await.unwrap();
    let wanted = bob.mutex("k").unwrap();
    let place = place(&bob, &wanted).await;
    // sleep: the clock is simulated, and this takes no time.
    tokio::time::sleep(Duration::from_secs(15)).await;
    guard.release().await.unwrap();
    let claimed = bob.claim(&wanted, Some(place), pending()).await.unwrap();
    let Claimed::Held(grant, deadline) = claimed else { panic!("{claimed:?}") };
    // sleep: the same.
    tokio::time::sleep(deadline.since(clock::now()) * 9 / 10).await;
    assert!(bob.check(&grant).await.unwrap().is_some(), "it ended before its deadline");
}

/// The place would lapse if the request had the usual time.
#[tokio::test(start_paused = true)]
async fn a_short_place_outlasts_a_request_that_hangs() {
    clock::simulate();
    for call in [Call::Renew, Call::Enter] {
        let memory = Memory::new();
        let [to_alice, to_bob] = [(); 2].map(|()| Chaos::new(Arc::new(memory.clone())));
        let [alice, bob] = [&to_alice, &to_bob].map(|store| over(store).build().unwrap());
        let guard = alice.mutex("k").unwrap().lock().await.unwrap();
        let wanted = bob.mutex("k").unwrap();
        let place = place(&bob, &wanted).await;
        guard.release().await.unwrap();
        to_bob.once(call, Fault::Freeze);
        let claimed = bob.claim(&wanted, Some(place), pending()).await;
        assert!(matches!(claimed, Ok(Claimed::Held(..))), "{call:?}: {claimed:?}");
    }
}

/// The claim keeps its share of the slots.
#[tokio::test]
async fn a_place_outlasts_a_change_of_the_number_of_slots() {
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).build().unwrap();
    let slots = alice.slots("k").unwrap();
    slots.set(2).await.unwrap();
    let _both = slots.units(2).lock().await.unwrap();
    let wanted = slots.units(1);
    let place = place(&alice, &wanted).await;
    slots.set(3).await.unwrap();
    let still = alice.claim(&wanted, Some(place), ready(())).await;
    assert!(matches!(still, Ok(Claimed::Waiting(..))), "{still:?}");
}
