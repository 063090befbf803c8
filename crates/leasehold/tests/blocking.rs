//! The blocking API, including its use on a Tokio runtime's threads.

use std::time::Duration;

use leasehold::stores::Memory;
use leasehold::{Client, ErrorKind, Released, blocking, clock};

/// Long enough to survive a stall on a busy machine.
const TTL: Duration = Duration::from_secs(6);

fn client_for(store: &Memory) -> blocking::Client {
    blocking::Client::build(Client::builder().store(store.clone()).ttl(TTL)).unwrap()
}

#[tokio::test]
async fn a_blocking_client_works_inside_spawn_blocking() {
    let store = Memory::new();
    let work = move || {
        let client = client_for(&store);
        let guard = client.mutex("k").unwrap().lock().unwrap();
        assert!(client_for(&store).mutex("k").unwrap().try_lock().unwrap().is_none());
        guard.release().unwrap()
    };
    assert_eq!(tokio::task::spawn_blocking(work).await.unwrap(), Released::Held);
}

#[tokio::test]
async fn blocking_lost_returns_only_after_the_lock_is_lost() {
    let store = Memory::new();
    let wait_for_loss = move || {
        let builder = Client::builder().store(store).ttl(TTL).max_hold(TTL * 4 / 3);
        let client = blocking::Client::build(builder).unwrap();
        let start = clock::now();
        let guard = client.mutex("k").unwrap().lock().unwrap();
        guard.lost();
        assert!(guard.check().is_err());
        assert!(clock::now() >= start + TTL);
    };
    tokio::task::spawn_blocking(wait_for_loss).await.unwrap();
}

/// Application code may pass the token to a library that cancels it.
#[tokio::test]
async fn cancelling_the_guards_token_does_not_lose_the_lock() {
    let client = Client::builder().store(Memory::new()).build().unwrap();
    let guard = client.mutex("k").unwrap().lock().await.unwrap();
    guard.cancellation().cancel();
    guard.check().unwrap();
    assert!(!guard.cancellation().is_cancelled());
    assert_eq!(guard.release().await.unwrap(), Released::Held);
}

#[test]
fn close_does_not_release_a_lock_while_its_closure_runs() {
    let store = Memory::new();
    let client =
        blocking::Client::build(Client::builder().store(store.clone()).ttl(20 * TTL)).unwrap();
    let (lock, other) = (client.mutex("k").unwrap(), client_for(&store).mutex("k").unwrap());
    let barrier = std::sync::Barrier::new(2);
    std::thread::scope(|scope| {
        let holder = scope.spawn(|| lock.run(|_| [barrier.wait(), barrier.wait()].len()));
        barrier.wait();
        let (closed, acquired) = (client.close(), other.try_lock());
        barrier.wait();
        assert!(acquired.unwrap().is_none(), "a second client acquired the lock");
        assert_eq!(closed.unwrap_err().kind(), ErrorKind::TimedOut);
        assert_eq!(holder.join().unwrap().unwrap_err().kind(), ErrorKind::Lost);
    });
    drop(other.lock_within(5 * TTL).expect("the closure's return should release the lock"));
}

#[test]
fn close_succeeds_if_the_closure_stops_on_lock_loss() {
    let store = Memory::new();
    let client = client_for(&store);
    let (lock, started) = (client.mutex("k").unwrap(), std::sync::Barrier::new(2));
    std::thread::scope(|scope| {
        scope.spawn(|| {
            lock.run(|guard| {
                started.wait();
                while guard.check().is_ok() {
                    std::thread::yield_now();
                }
            })
        });
        started.wait();
        client.close().unwrap();
        assert!(client_for(&store).mutex("k").unwrap().try_lock().unwrap().is_some());
    });
}
