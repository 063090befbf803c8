//! Freezes and the newest waiter, where they meet the other features.

use std::time::Duration;

use futures::future::join_all;
use leasehold::stores::Memory;
use leasehold::{AttemptAll, Claimed, Client, ErrorKind, Lock, Observed, Schedule, clock};

const DAY: Duration = Duration::from_hours(24);
const SECOND: Duration = Duration::from_secs(1);

fn client() -> Client {
    clock::simulate();
    Client::builder().store(Memory::new()).build().unwrap()
}

async fn pass(time: Duration) {
    // sleep: the clock is paused, and the order of the events is the subject.
    tokio::time::sleep(time).await;
}

/// An operator, and a lock of another client with a long linger.
fn lingering() -> (Client, Lock) {
    let operator = client();
    let other = Client::builder().shared_store(operator.store().clone()).linger(SECOND * 25);
    (operator, other.build().unwrap().mutex("k").unwrap())
}

#[tokio::test(start_paused = true)]
async fn no_idle_hold_is_used_after_a_freeze() {
    for idle in [0, 3, 110, 900, 7000].map(Duration::from_millis) {
        let (operator, lock) = lingering();
        lock.run(async |_| ()).await.unwrap();
        pass(idle).await;
        operator.freeze("k", "ops", "an audit", DAY).await.unwrap();
        assert!(lock.try_lock().await.unwrap().is_none(), "after {idle:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_holder_passes_nothing_on_after_a_freeze() {
    let (operator, lock) = lingering();
    let guard = lock.lock().await.unwrap();
    operator.freeze("k", "ops", "an audit", DAY).await.unwrap();
    guard.release().await.unwrap();
    assert!(lock.try_lock().await.unwrap().is_none(), "by its linger");

    let lock = operator.mutex("other").unwrap();
    let guard = lock.lock().await.unwrap();
    let (next, ()) = tokio::join!(lock.lock_within(SECOND * 5), async {
        operator.freeze("other", "ops", "an audit", DAY).await.unwrap();
        drop(guard);
    });
    assert_eq!(next.unwrap_err().kind(), ErrorKind::TimedOut, "in its time slice");
}

#[tokio::test(start_paused = true)]
async fn a_hold_that_was_idle_for_long_is_used_without_a_freeze() {
    let (operator, lock) = lingering();
    let mut claims = Vec::new();
    for _ in 0..2 {
        lock.run(async |_| ()).await.unwrap();
        claims.push(operator.store().inspect(lock.key()).await.unwrap().holders[0].claim);
        pass(SECOND * 9).await;
    }
    assert_eq!(claims[0], claims[1]);
}

#[tokio::test(start_paused = true)]
async fn a_freeze_neither_leads_nor_works() {
    let client = client();
    client.freeze("k", "ops", "an audit", DAY).await.unwrap();
    assert_eq!(client.election("k").unwrap().observer().look().await.unwrap(), [Observed::Vacant]);
    let job = client.job("k", Schedule::version("1").unwrap()).unwrap();
    let no_turn = job.no_turn(&job.begin().await.unwrap()).unwrap();
    assert_eq!(no_turn.error, Some(ErrorKind::JobMissed));
    let refused = client.idempotency_key("k").unwrap().attempt().await.unwrap_err();
    for said in [no_turn.detail, refused.to_string()] {
        assert!(said.contains("frozen: an audit"), "{said}");
    }
}

#[tokio::test(start_paused = true)]
async fn each_request_for_a_frozen_semaphore_finds_it_taken() {
    let client = client();
    client.freeze("k", "ops", "an audit", SECOND * 10).await.unwrap();
    let slot = client.semaphore("k", 3).unwrap().units(1).unwrap();
    assert_eq!(slot.lock_within(SECOND).await.unwrap_err().kind(), ErrorKind::TimedOut);
    let both = [client.mutex("a").unwrap(), slot.clone()];
    let tried = client.attempt_all(both.clone()).await.unwrap();
    assert!(matches!(&tried, AttemptAll::Refused(key, _) if key == slot.key()), "{tried:?}");
    assert!(matches!(client.try_claim(&slot).await.unwrap(), Claimed::Refused(_)));
    let (all, detached) = tokio::join!(client.lock_all(both), client.claim(&slot, None, pass(DAY)));
    assert_eq!(all.unwrap().len(), 2);
    assert!(matches!(detached.unwrap(), Claimed::Held(..)));
}

#[tokio::test(start_paused = true)]
async fn a_freeze_warns_of_an_earlier_end() {
    let client = client();
    let warnings = async |key, length| {
        client.freeze(key, "ops", "an audit", length).await.unwrap().warnings.concat()
    };
    for length in [DAY, DAY, DAY * 9] {
        assert_eq!(warnings("k", length).await, "");
    }
    let said = warnings("k", DAY).await;
    assert!(said.contains("for only 1d") && said.contains("about 9d left"), "{said}");
}

fn numbered(client: &Client, number: u64) -> Lock {
    client.mutex("k").unwrap().newest_wins(Some(number)).unwrap()
}

#[tokio::test(start_paused = true)]
async fn only_a_living_waiter_supersedes_a_later_request() {
    let client = client();
    let wait = async |number, after, time| {
        pass(SECOND * after).await;
        numbered(&client, number).lock_within(SECOND * time).await.unwrap_err().kind()
    };
    let held = numbered(&client, 10).lock().await.unwrap();
    let ends = tokio::join!(wait(13, 0, 5), wait(12, 1, 2), wait(12, 6, 2));
    assert_eq!(ends, (ErrorKind::TimedOut, ErrorKind::Superseded, ErrorKind::TimedOut));
    held.release().await.unwrap();
    assert!(numbered(&client, 11).try_lock().await.unwrap().is_some());
}

#[tokio::test(start_paused = true)]
async fn equal_numbers_queue_and_the_greatest_can_be_forgotten() {
    let client = client();
    let (job, first) = (numbered(&client, 12), numbered(&client, 1));
    for ran in join_all([(); 3].map(|()| job.run(async |_| pass(SECOND).await))).await {
        ran.unwrap();
    }
    assert_eq!(client.why("k", "").await.unwrap().greatest_sequence, Some(12));
    let error = first.lock().await.unwrap_err();
    assert!(error.to_string().contains("`leasehold forget KEY`"), "{error}");
    client.forget("k").await.unwrap();
    first.lock().await.unwrap().check().unwrap();
}
