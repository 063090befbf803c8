//! How claims go back to a store that fails, over the store in memory.

use std::future::ready;
use std::sync::Arc;

use leasehold::stores::Memory;
use leasehold::{ErrorKind, clock};
use leasehold_torture::chaos::{Call, Chaos, Fault};

use crate::clients::{SOON, TTL, all_run, over, soon};

#[tokio::test(start_paused = true)]
async fn a_dropped_guard_is_released_once() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).build().unwrap();
    drop(alice.mutex("k").unwrap().lock().await.unwrap());
    // sleep: the clock is simulated, and this takes no time.
    tokio::time::sleep(TTL * 4).await;
    assert_eq!(store.count(Call::Leave), 1);
}

/// The waits between the requests grow during the outage.
#[tokio::test(start_paused = true)]
async fn a_release_comes_soon_after_a_long_outage() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [(); 2].map(|()| over(&store).build().unwrap());
    store.always(Call::Leave, Fault::Fail);
    drop(alice.mutex("k").unwrap().lock().await.unwrap());
    // sleep: the clock is simulated, and this takes no time.
    tokio::time::sleep(TTL * 100).await;
    soon(store.arrived(Call::Leave, store.count(Call::Leave) + 1)).await;
    store.heal();
    let mutex = bob.mutex("k").unwrap();
    let _next = tokio::time::timeout(TTL, mutex.lock()).await.expect("in time").unwrap();
}

/// The end of the client does not close its session, because the detached hold needs it.
#[tokio::test(start_paused = true)]
async fn the_last_release_is_repeated_beside_a_detached_hold() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [true, false]
        .map(|detached| over(&store).ttl(SOON * 10).detached(detached).build().unwrap());
    let _grant = alice.mutex("detached").unwrap().lock().await.unwrap().detach();
    let guard = alice.mutex("k").unwrap().lock().await.unwrap();
    store.always(Call::Leave, Fault::Fail);
    drop((guard, alice));
    soon(store.arrived(Call::Leave, 2)).await;
    store.heal();
    let _next = soon(bob.mutex("k").unwrap().lock()).await.unwrap();
}

/// The store has granted the claim, and its answer was lost.
#[tokio::test(start_paused = true)]
async fn a_claim_is_given_up_though_its_client_has_ended() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [(); 2].map(|()| over(&store).ttl(SOON * 10).build().unwrap());
    let mutex = alice.mutex("k").unwrap();
    store.once(Call::Enter, Fault::DropReply);
    for call in [Call::Leave, Call::Close] {
        store.always(call, Fault::Fail);
    }
    alice.claim(&mutex, None, ready(())).await.expect_err("the answer was lost");
    drop((alice, mutex));
    soon(store.arrived(Call::Close, 2)).await;
    store.heal();
    let _next = soon(bob.mutex("k").unwrap().lock()).await.unwrap();
}

/// Once, the lock failed at once, because the client's own old claim had another limit.
#[tokio::test]
async fn a_lock_with_another_limit_waits_for_the_release() {
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).build().unwrap();
    let slot = alice.semaphore("k", 2).unwrap().acquire().await.unwrap();
    store.once(Call::Leave, Fault::HoldRequest);
    drop(slot);
    let mutex = alice.mutex("k").unwrap();
    let locking = tokio::spawn(async move { mutex.lock().await });
    soon(store.arrived(Call::Enter, 2)).await;
    all_run().await;
    store.let_go();
    let _guard = soon(locking).await.unwrap().expect("nobody else wants it");
}

/// The same if the first release fails. The client releases the old claim again a moment later.
#[tokio::test(start_paused = true)]
async fn a_lock_with_another_limit_outlasts_a_failed_release() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).build().unwrap();
    let slot = alice.semaphore("k", 2).unwrap().acquire().await.unwrap();
    store.once(Call::Leave, Fault::Fail);
    drop(slot);
    let _guard = soon(alice.mutex("k").unwrap().lock()).await.expect("nobody else wants it");
}

/// The claim that this client gives up may be the reason for the refusal. So the client asks again,
/// but not for ever.
#[tokio::test(start_paused = true)]
async fn a_lock_with_another_limit_than_others_is_refused() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [(); 2].map(|()| over(&store).ttl(SOON * 10).build().unwrap());
    let _slot = bob.semaphore("k", 2).unwrap().acquire().await.unwrap();
    drop(alice.semaphore("k", 2).unwrap().acquire().await.unwrap());
    let locked = soon(alice.mutex("k").unwrap().lock()).await;
    assert_eq!(locked.expect_err("it is a semaphore").kind(), ErrorKind::Disagrees);
}
