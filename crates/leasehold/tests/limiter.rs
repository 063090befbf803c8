//! Limiters over the store in memory: their behaviour within one process.

use std::time::Duration;

use futures::FutureExt as _;
use leasehold::stores::Memory;
use leasehold::{Away, Client, ErrorKind, blocking};
use tokio::runtime::{Builder, Runtime};

/// Long enough for every event that must happen.
const PATIENCE: Duration = Duration::from_secs(20);

fn client() -> Client {
    Client::builder().store(Memory::new()).build().expect("a client")
}

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().expect("a runtime")
}

#[cfg(feature = "simulation")]
#[tokio::test(start_paused = true)]
async fn limiters_of_one_client_share_what_was_taken() {
    leasehold::clock::simulate();
    let client = client();
    let [one, other] = [client.clone(), client.clone()]
        .map(|client| client.limiter("k", "1000/s", Away::Closed).expect("a limiter"));
    // After many calls, permits are taken ahead, so fewer than a hundred are left in the store.
    for _ in 0..100 {
        assert!(one.try_acquire(1).await.expect("answers").allowed);
    }
    let elsewhere = client.limiter("k", "1000/s", Away::Closed).expect("a limiter");
    let elsewhere = elsewhere.burst(999).expect("a burst");
    let seen = [one.peek().await, other.peek().await, elsewhere.peek().await];
    let [one, other, elsewhere] = seen.map(|seen| seen.expect("answers").remaining);
    assert!(one <= other && other >= 1_000 - 100, "they have the same in stock: {one} {other}");
    assert!(elsewhere < other, "and others do not have it: {elsewhere} {other}");
}

/// The permits of the call counted until the limiter's task noticed that its caller was gone.
#[tokio::test]
async fn a_try_after_a_wait_that_was_given_up_is_not_refused() {
    let limiter = client().limiter("k", "1/h", Away::Closed).expect("a limiter");
    let limiter = limiter.burst(5).expect("a burst");
    assert!(limiter.try_acquire(2).await.expect("answers").allowed);
    assert!(limiter.acquire(5).now_or_never().is_none(), "three are left");
    assert!(limiter.try_acquire(3).await.expect("answers").allowed);
}

/// The limiter's task once slept until the first call could have its permits, for up to five
/// seconds. A try that came meanwhile waited for the task.
#[cfg(feature = "simulation")]
#[tokio::test(start_paused = true)]
async fn a_try_is_answered_soon_behind_a_call_that_waits() {
    leasehold::clock::simulate();
    let limiter = client().limiter("k", "1/h", Away::Closed).expect("a limiter");
    assert!(limiter.try_acquire(1).await.expect("answers").allowed);
    // sleep: the clock is simulated, and this takes no time.
    tokio::time::sleep(Duration::from_secs(4)).await;
    let mut waiting = Box::pin(limiter.acquire(1));
    assert!((&mut waiting).now_or_never().is_none());
    // sleep: the same. The last answer of the store is then too old to refuse a call by it.
    tokio::time::sleep(Duration::from_secs(2)).await;
    let tried = tokio::time::timeout(leasehold::limiter::ANSWER, limiter.try_acquire(1)).await;
    assert!(!tried.expect("an answer in time").expect("answers").allowed);
}

#[test]
fn a_limiter_outlives_the_runtime_that_served_it() {
    let limiter = client().limiter("k", "1/h", Away::Closed).expect("a limiter");
    let limiter = limiter.burst(2).expect("a burst");
    let first = runtime();
    let (waiter, entered) = (limiter.clone(), std::sync::mpsc::channel());
    first.block_on(async {
        assert!(limiter.try_acquire(1).await.expect("answers").allowed);
        // The call is in the queue, and a task of this runtime serves it.
        let mut waiting = Box::pin(async move { waiter.acquire(2).await });
        assert!((&mut waiting).now_or_never().is_none());
        tokio::spawn(async move {
            let outcome = waiting.await;
            let _ = entered.0.send(outcome);
        });
    });
    drop(first);
    let second = runtime();
    second.block_on(async {
        let tried = tokio::time::timeout(PATIENCE, limiter.try_acquire(1)).await;
        assert!(tried.expect("nobody waits for a task that is gone").expect("answers").allowed);
    });
    // Once, the last two calls panicked.
    for answer in [
        limiter.acquire(1).now_or_never(),
        limiter.acquire_within(1, PATIENCE).now_or_never(),
        limiter.peek().now_or_never(),
    ] {
        let error = answer.expect("at once").expect_err("no runtime");
        assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    }
}

#[test]
fn the_blocking_twin_takes_waits_and_tells() {
    let client = blocking::Client::build(Client::builder().store(Memory::new())).expect("a client");
    let limiter = client.limiter("k", "50/s", Away::Open).expect("a limiter");
    let limiter = limiter.burst(3).expect("a burst");
    assert_eq!((limiter.key().as_str(), limiter.quota().burst()), ("k", 3));
    assert_eq!(limiter.away(), Away::Open);
    assert!(limiter.try_acquire(3).expect("answers").allowed);
    assert!(limiter.acquire(2).expect("answers").allowed);
    let slow = client.limiter("slow", "1/h", Away::Closed).expect("a limiter");
    assert!(slow.try_acquire(1).expect("answers").allowed);
    assert_eq!(slow.peek().expect("answers").remaining, 0);
    let error = slow.acquire_within(1, Duration::from_millis(20)).expect_err("an hour away");
    assert_eq!(error.kind(), ErrorKind::TimedOut);
    client.close().expect("closes");
}
