//! The API for code without async, also on threads of a runtime.

use std::time::Duration;

use leasehold::stores::Memory;
use leasehold::{Client, ErrorKind, Released, blocking, clock};

/// Longer than a stall of the machine.
const TTL: Duration = Duration::from_secs(6);

fn over(store: &Memory) -> blocking::Client {
    blocking::Client::build(Client::builder().store(store.clone()).ttl(TTL)).unwrap()
}

#[tokio::test]
async fn a_blocking_client_works_inside_spawn_blocking() {
    let store = Memory::new();
    let work = move || {
        let client = over(&store);
        let guard = client.mutex("k").unwrap().lock().unwrap();
        assert!(over(&store).mutex("k").unwrap().try_lock().unwrap().is_none());
        guard.release().unwrap()
    };
    assert_eq!(tokio::task::spawn_blocking(work).await.unwrap(), Released::Held);
}

#[tokio::test]
async fn a_blocking_wait_for_the_loss_ends_only_with_the_loss() {
    let store = Memory::new();
    let waiting = move || {
        let brief = Client::builder().store(store).ttl(TTL).max_hold(TTL * 4 / 3);
        let client = blocking::Client::build(brief).unwrap();
        let began = clock::now();
        let guard = client.mutex("k").unwrap().lock().unwrap();
        guard.lost();
        assert!(guard.check().is_err());
        assert!(clock::now() >= began + TTL);
    };
    tokio::task::spawn_blocking(waiting).await.unwrap();
}

/// A library may cancel the token that it was given.
#[tokio::test]
async fn a_cancelled_copy_of_the_token_does_not_end_the_hold() {
    let client = Client::builder().store(Memory::new()).build().unwrap();
    let guard = client.mutex("k").unwrap().lock().await.unwrap();
    guard.cancellation().cancel();
    guard.check().unwrap();
    assert!(!guard.cancellation().is_cancelled());
    assert_eq!(guard.release().await.unwrap(), Released::Held);
}

#[test]
fn close_keeps_the_lock_of_a_block_that_is_running() {
    let store = Memory::new();
    let client =
        blocking::Client::build(Client::builder().store(store.clone()).ttl(20 * TTL)).unwrap();
    let (lock, other) = (client.mutex("k").unwrap(), over(&store).mutex("k").unwrap());
    let step = std::sync::Barrier::new(2);
    std::thread::scope(|scope| {
        let block = scope.spawn(|| lock.run(|_| [step.wait(), step.wait()].len()));
        step.wait();
        let (closed, taken) = (client.close(), other.try_lock());
        step.wait();
        assert!(taken.unwrap().is_none(), "a second holder");
        assert_eq!(closed.unwrap_err().kind(), ErrorKind::TimedOut);
        assert_eq!(block.join().unwrap().unwrap_err().kind(), ErrorKind::Lost);
    });
    drop(other.lock_within(5 * TTL).expect("it is released when the block returns"));
}

#[test]
fn close_succeeds_if_a_block_stops_at_the_loss() {
    let store = Memory::new();
    let client = over(&store);
    let (lock, began) = (client.mutex("k").unwrap(), std::sync::Barrier::new(2));
    std::thread::scope(|scope| {
        scope.spawn(|| {
            lock.run(|guard| {
                began.wait();
                while guard.check().is_ok() {
                    std::thread::yield_now();
                }
            })
        });
        began.wait();
        client.close().unwrap();
        assert!(over(&store).mutex("k").unwrap().try_lock().unwrap().is_some());
    });
}
