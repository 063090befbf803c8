//! Waiters with a long TTL: the dead ones are passed over, and the living ones are not.

use std::future::ready;
use std::pin::pin;
use std::time::Duration;

use futures::poll;
use leasehold::stores::Memory;
use leasehold::{Claimed, Client, ErrorKind, Grant, Lock, clock};
use tokio::time::timeout;

const LONG: Duration = Duration::from_mins(10);
/// A dead waiter blocks others for less than this.
const SHORT: Duration = Duration::from_secs(31);

/// Clients of one store with these TTLs, under the clock of the test.
fn clients<const N: usize>(ttls: [Duration; N]) -> [Client; N] {
    clock::simulate();
    let store = Memory::new();
    ttls.map(|ttl| Client::builder().store(store.clone()).ttl(ttl).build().unwrap())
}

pub(crate) async fn pass(time: Duration) {
    // sleep: the clock is paused, and the end of a lease is the subject.
    tokio::time::sleep(time).await;
}

/// A place in the queue, as another process reads it.
async fn place(client: &Client, lock: &Lock) -> Grant {
    let waits = client.claim(lock, None, ready(())).await.unwrap();
    let Claimed::Waiting(place, until, _) = waits else { panic!("{waits:?}") };
    assert!(until < clock::now() + SHORT, "the caller is told to come back soon");
    Grant::from_token(place.key().clone(), &place.token()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn many_dead_waiters_cost_one_short_lease() {
    let [long, usual] = clients([LONG, Duration::from_secs(30)]);
    let (theirs, ours) = (long.mutex("k").unwrap(), usual.mutex("k").unwrap());
    let guard = ours.lock().await.unwrap();
    let mut places = Vec::new();
    for _ in 0..20 {
        places.push(place(&long, &theirs).await);
    }
    guard.release().await.unwrap();
    let _guard = timeout(SHORT, ours.lock()).await.expect("a dead waiter holds").unwrap();
    let late = long.claim(&theirs, places.pop(), ready(())).await;
    assert_eq!(late.unwrap_err().kind(), ErrorKind::Lost);
}

#[tokio::test(start_paused = true)]
async fn each_kind_of_try_passes_a_dead_waiter() {
    let [client] = clients([LONG]);
    let pool = client.semaphore("pool", 2).unwrap().units(1).unwrap();
    let [a, b, c] = ["a", "b", "c"].map(|key| client.mutex(key).unwrap());
    let _alive = pool.lock().await.unwrap();
    for lock in [&a, &b, &c, &pool] {
        let guard = lock.lock().await.unwrap();
        place(&client, lock).await;
        guard.release().await.unwrap();
    }
    pass(Duration::from_secs(10)).await;
    assert!(a.try_lock().await.unwrap().is_none(), "the place has not lapsed yet");
    pass(SHORT).await;
    assert!(a.try_lock().await.unwrap().is_some());
    assert!(matches!(client.try_claim(&b).await.unwrap(), Claimed::Held(..)));
    assert!(client.try_lock_all([client.mutex("free").unwrap(), c]).await.unwrap().is_some());
    let _second = pool.try_lock().await.unwrap().expect("the slot of the dead waiter");
    assert!(pool.try_lock().await.unwrap().is_none());
}

#[tokio::test(start_paused = true)]
async fn a_grant_that_was_collected_lasts_for_its_ttl() {
    let [client, rival] = clients([LONG, LONG]);
    let (lock, rivals) = (client.mutex("k").unwrap(), rival.mutex("k").unwrap());
    let guard = lock.lock().await.unwrap();
    let place = place(&client, &lock).await;
    guard.release().await.unwrap();
    for _ in 0..2 {
        let held = client.claim(&lock, Some(place.clone()), ready(())).await.unwrap();
        assert!(matches!(held, Claimed::Held(..)), "also after a lost answer: {held:?}");
    }
    assert!(timeout(LONG / 2, rivals.lock()).await.is_err(), "the hold has ended");
}

#[tokio::test(start_paused = true)]
async fn a_task_that_stood_still_does_not_use_a_lapsed_grant() {
    let [client, rival] = clients([LONG, LONG]);
    let (lock, rivals) = (client.mutex("k").unwrap(), rival.mutex("k").unwrap());
    let guard = rivals.lock().await.unwrap();
    let mut stands_still = pin!(lock.lock());
    assert!(timeout(Duration::from_secs(2), &mut stands_still).await.is_err());
    guard.release().await.unwrap();
    let guard = timeout(SHORT, rivals.lock()).await.expect("the waiter holds").unwrap();
    assert!(poll!(&mut stands_still).is_pending());
    assert!(timeout(SHORT, &mut stands_still).await.is_err(), "two holders");
    guard.release().await.unwrap();
    let again = timeout(SHORT, stands_still).await.expect("it has joined the queue again");
    again.unwrap().check().unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_living_waiter_keeps_its_turn_through_a_long_wait() {
    let [client, rival] = clients([LONG, LONG]);
    let (lock, rivals) = (client.mutex("k").unwrap(), rival.mutex("k").unwrap());
    let guard = rivals.lock().await.unwrap();
    let mut waits = pin!(lock.lock());
    assert!(timeout(LONG / 2, &mut waits).await.is_err());
    guard.release().await.unwrap();
    pass(Duration::from_secs(5)).await;
    assert!(rivals.try_lock().await.unwrap().is_none());
    let guard = waits.await.unwrap();
    assert!(timeout(LONG * 2, rivals.lock()).await.is_err(), "the hold has ended");
    guard.check().unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_waiter_shortens_no_other_hold_of_its_session() {
    for holds_first in [true, false] {
        let [client, rival] = clients([LONG, LONG]);
        let _busy = rival.mutex("busy").unwrap().lock().await.unwrap();
        let [busy, free] = ["busy", "free"].map(|key| client.mutex(key).unwrap());
        let early = if holds_first { free.try_lock().await.unwrap() } else { None };
        assert!(timeout(SHORT, busy.lock()).await.is_err());
        let guard = early.or(free.try_lock().await.unwrap()).expect("it is free");
        assert!(timeout(LONG, rival.mutex("free").unwrap().lock()).await.is_err(), "two holders");
        guard.check().unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn the_lease_of_a_waiter_stays_short_through_renewals() {
    let [client, rival] = clients([Duration::from_secs(40), LONG]);
    let _busy = rival.mutex("k").unwrap().lock().await.unwrap();
    let lock = client.mutex("k").unwrap();
    let mut waits = pin!(lock.lock());
    for _ in 0..60 {
        assert!(timeout(Duration::from_secs(1), &mut waits).await.is_err());
        // A renewal of this very moment may be waiting for its heartbeat.
        assert!(poll!(&mut waits).is_pending());
        let line = rival.store().inspect(lock.key()).await.unwrap();
        assert!(line.waiters[0].left.unwrap() <= Duration::from_secs(20), "{line:?}");
    }
}
