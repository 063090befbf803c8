//! Sessions that end or stand still while their client has holds, over the store in memory.

use std::sync::Arc;

use leasehold::stores::Memory;
use leasehold::{Client, ErrorKind, Guard, clock};
use leasehold_torture::chaos::{Call, Chaos, Fault};
use tokio::runtime::{Builder, Runtime};

use crate::clients::{SOON, TTL, over, soon};

/// A client that has a session without holds, and its store.
async fn idle() -> (Memory, Client) {
    let store = Memory::new();
    let client = Client::builder().store(store.clone()).ttl(SOON * 10).build().unwrap();
    client.mutex("k").unwrap().lock().await.unwrap().release().await.unwrap();
    (store, client)
}

/// The caller need not know that the server has restarted.
#[tokio::test]
async fn a_try_gets_the_lock_though_the_session_is_forgotten() {
    let (store, client) = idle().await;
    store.forget();
    let tried = client.mutex("k").unwrap().try_lock().await;
    let _guard = tried.expect("a new session").expect("it is free");
}

/// The next renewal is a minute away.
#[tokio::test(start_paused = true)]
async fn a_loss_in_the_next_session_is_told_at_once() {
    clock::simulate();
    let (store, client) = idle().await;
    store.forget();
    let guard = client.mutex("k").unwrap().lock().await.unwrap();
    let line = client.store().inspect(guard.key()).await.unwrap();
    let claim = line.holders[0].claim.unwrap();
    assert!(client.store().revoke(guard.key(), &claim).await.unwrap());
    soon(guard.lost()).await;
}

/// Another client may have the lock.
#[tokio::test(start_paused = true)]
async fn a_hold_in_a_forgotten_session_ends_with_a_renewal() {
    clock::simulate();
    let (store, client) = idle().await;
    let guard = client.mutex("k").unwrap().lock().await.unwrap();
    let lapses = clock::now() + guard.remaining();
    store.forget();
    guard.lost().await;
    assert!(clock::now() < lapses, "the client used the lease to its end");
}

/// A server without memory may lose each session at once.
#[tokio::test(start_paused = true)]
async fn a_try_ends_though_every_session_is_forgotten() {
    clock::simulate();
    let memory = Memory::new();
    let store = Chaos::new(Arc::new(memory.clone()));
    store.always(Call::Open, Fault::HoldReply);
    let opening = store.clone();
    tokio::spawn(async move {
        for opened in 1.. {
            opening.landed(opened).await;
            memory.forget();
            opening.let_go();
        }
    });
    let tried = soon(over(&store).build().unwrap().mutex("k").unwrap().try_lock()).await;
    assert_eq!(tried.expect_err("no session lasts").kind(), ErrorKind::SessionEnded);
}

/// A server that comes back could extend the session, and with it claims that nobody has any more.
#[tokio::test(start_paused = true)]
async fn a_session_without_answers_is_closed_after_its_ttl() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).build().unwrap();
    let _guard = alice.mutex("k").unwrap().lock().await.unwrap();
    store.always(Call::Renew, Fault::Fail);
    soon(store.arrived(Call::Close, 1)).await;
}

#[tokio::test(start_paused = true)]
async fn a_hold_beside_a_detached_one_is_renewed() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).detached(true).build().unwrap();
    let guard = alice.mutex("k").unwrap().lock().await.unwrap();
    let _grant = alice.mutex("detached").unwrap().lock().await.unwrap().detach();
    // sleep: the clock is simulated, and this takes no time.
    tokio::time::sleep(TTL * 4).await;
    guard.check().expect("it was renewed");
}

/// A runtime with a paused clock. It stands still unless a thread drives it.
fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().start_paused(true).build().unwrap()
}

async fn held(client: &Client) -> Guard {
    clock::simulate();
    client.mutex("k").unwrap().lock().await.unwrap()
}

#[test]
fn a_loss_is_told_though_the_first_runtime_stands_still() {
    let [first, second] = [runtime(), runtime()];
    let client = Client::open("memory:").unwrap();
    let guard = first.block_on(held(&client));
    let told = second.block_on(async {
        guard.lost().await;
        clock::now()
    });
    assert!(told < guard.deadline(), "it was told after the deadline");
}

#[test]
fn a_close_ends_though_the_first_runtime_stands_still() {
    let [first, second] = [runtime(), runtime()];
    let client = Client::open("memory:").unwrap();
    let _guard = first.block_on(held(&client));
    let closed = second.block_on(soon(client.close()));
    assert_eq!(closed.expect_err("nobody releases it").kind(), ErrorKind::Unavailable);
}

/// A freeze ends a waiter, which joins again with its claim. A renewal has missed it in between.
#[tokio::test(start_paused = true)]
async fn a_late_answer_about_an_ended_waiter_ends_no_hold() {
    clock::simulate();
    let (memory, holder) = idle().await;
    let store = Chaos::new(Arc::new(memory));
    let client = Client::builder().store(store.clone()).ttl(SOON * 10).build().unwrap();
    let held = holder.mutex("k").unwrap().lock().await.unwrap();
    // sleep: the paused clock moves only when every task is idle.
    let settle = || tokio::time::sleep(std::time::Duration::from_millis(1));
    let lock = client.mutex("k").unwrap();
    let waiter = tokio::spawn(async move { lock.lock().await });
    settle().await;
    let waiters = async || holder.store().inspect(held.key()).await.unwrap().waiters;
    let claim = waiters().await[0].claim.unwrap();
    store.once(Call::Renew, Fault::HoldReply);
    store.once(Call::Enter, Fault::Fail);
    assert!(holder.store().revoke_waiter(held.key(), &claim).await.unwrap());
    settle().await;
    assert_eq!((store.count(Call::Renew), waiters().await.len()), (1, 0));
    while waiters().await.is_empty() {
        settle().await;
    }
    assert_eq!(waiters().await[0].claim, Some(claim));
    held.release().await.unwrap();
    settle().await;
    store.let_go();
    let guard = soon(waiter).await.unwrap().unwrap();
    settle().await;
    guard.check().expect("nobody has ended the hold");
}
