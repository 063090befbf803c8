//! Tests of releasing claims while the store fails, on the in-memory store.

use std::future::ready;
use std::sync::Arc;

use leasehold::stores::Memory;
use leasehold::{ErrorKind, clock};
use leasehold_torture::chaos::{Call, Chaos, Fault};

use crate::clients::{SOON, TTL, client_for, run_tasks, soon};

#[tokio::test(start_paused = true)]
async fn a_dropped_guard_is_released_once() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = client_for(&store).build().unwrap();
    drop(alice.mutex("k").unwrap().lock().await.unwrap());
    // sleep: the clock is simulated.
    tokio::time::sleep(TTL * 4).await;
    assert_eq!(store.count(Call::Leave), 1);
}

/// The retry delay grows during the outage.
#[tokio::test(start_paused = true)]
async fn a_release_is_retried_soon_after_a_long_outage() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [(); 2].map(|()| client_for(&store).build().unwrap());
    store.always(Call::Leave, Fault::Fail);
    drop(alice.mutex("k").unwrap().lock().await.unwrap());
    // sleep: the clock is simulated.
    tokio::time::sleep(TTL * 100).await;
    soon(store.arrived(Call::Leave, store.count(Call::Leave) + 1)).await;
    store.heal();
    let mutex = bob.mutex("k").unwrap();
    let _next = tokio::time::timeout(TTL, mutex.lock()).await.expect("timed out").unwrap();
}

/// Dropping the client does not close its session, because the detached hold needs it.
#[tokio::test(start_paused = true)]
async fn the_last_release_is_retried_despite_a_detached_hold() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [true, false]
        .map(|detached| client_for(&store).ttl(SOON * 10).detached(detached).build().unwrap());
    let _grant = alice.mutex("detached").unwrap().lock().await.unwrap().detach();
    let guard = alice.mutex("k").unwrap().lock().await.unwrap();
    store.always(Call::Leave, Fault::Fail);
    drop((guard, alice));
    soon(store.arrived(Call::Leave, 2)).await;
    store.heal();
    let _next = soon(bob.mutex("k").unwrap().lock()).await.unwrap();
}

/// The store granted the claim, but the response was lost.
#[tokio::test(start_paused = true)]
async fn a_claim_is_released_after_its_client_is_dropped() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [(); 2].map(|()| client_for(&store).ttl(SOON * 10).build().unwrap());
    let mutex = alice.mutex("k").unwrap();
    store.once(Call::Enter, Fault::DropReply);
    for call in [Call::Leave, Call::Close] {
        store.always(call, Fault::Fail);
    }
    alice.claim(&mutex, None, ready(())).await.expect_err("the response was lost");
    drop((alice, mutex));
    soon(store.arrived(Call::Close, 2)).await;
    store.heal();
    let _next = soon(bob.mutex("k").unwrap().lock()).await.unwrap();
}

/// The lock must not fail just because the client's own old claim has a different limit.
#[tokio::test]
async fn a_lock_with_another_limit_waits_for_the_release() {
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = client_for(&store).ttl(SOON * 10).build().unwrap();
    let slot = alice.semaphore("k", 2).unwrap().acquire().await.unwrap();
    store.once(Call::Leave, Fault::HoldRequest);
    drop(slot);
    let mutex = alice.mutex("k").unwrap();
    let locking = tokio::spawn(async move { mutex.lock().await });
    soon(store.arrived(Call::Enter, 2)).await;
    run_tasks().await;
    store.let_go();
    let _guard = soon(locking).await.unwrap().expect("the lock should be free");
}

/// Likewise if the first release fails. The client retries it a moment later.
#[tokio::test(start_paused = true)]
async fn a_lock_with_another_limit_survives_a_failed_release() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = client_for(&store).ttl(SOON * 10).build().unwrap();
    let slot = alice.semaphore("k", 2).unwrap().acquire().await.unwrap();
    store.once(Call::Leave, Fault::Fail);
    drop(slot);
    let _guard = soon(alice.mutex("k").unwrap().lock()).await.expect("the lock should be free");
}

/// The claim that this client is releasing may have caused the rejection, so the client retries,
/// but not forever.
#[tokio::test(start_paused = true)]
async fn a_limit_that_conflicts_with_other_clients_is_rejected() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [(); 2].map(|()| client_for(&store).ttl(SOON * 10).build().unwrap());
    let _slot = bob.semaphore("k", 2).unwrap().acquire().await.unwrap();
    drop(alice.semaphore("k", 2).unwrap().acquire().await.unwrap());
    let locked = soon(alice.mutex("k").unwrap().lock()).await;
    assert_eq!(locked.expect_err("the key is a semaphore").kind(), ErrorKind::Disagrees);
}
