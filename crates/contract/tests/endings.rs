//! Work under a hold that ends although the store refuses a part of it, over the store in memory.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use futures::poll;
use leasehold::stores::Memory;
use leasehold::{
    Begin, Client, ErrorKind, Guard, Lock, Released, Result, Schedule, Timing, blocking, clock,
};
use leasehold_torture::chaos::{Call, Chaos, Fault};
use tokio::task::JoinSet;

use crate::clients::{SOON, TTL, all_run, over, soon};

/// A full etcd refuses to write and still renews leases. The holder must not ask for ever.
#[tokio::test(start_paused = true)]
async fn a_refused_request_ends_though_the_hold_goes_on() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).build().unwrap();
    let guard = alice.mutex("k").unwrap().lock().await.unwrap();
    store.always(Call::Amend, Fault::Fail);
    let error = soon(guard.set_note("new")).await.expect_err("refused");
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    guard.check().expect("it was renewed meanwhile");
}

#[tokio::test(start_paused = true)]
async fn a_leader_resigns_though_its_record_cannot_be_written() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [(); 2].map(|()| over(&store).ttl(SOON * 10).build().unwrap());
    let leader = alice.election("office").unwrap().campaign("alice").await.unwrap();
    store.always(Call::Write, Fault::Fail);
    soon(leader.resign()).await.unwrap();
    store.heal();
    let _next = soon(bob.election("office").unwrap().campaign("bob")).await.unwrap();
}

/// The work ended while the lock was held. An error would let the caller repeat it.
#[tokio::test(start_paused = true)]
async fn a_run_returns_its_outcome_though_the_release_fails() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).build().unwrap();
    let mutex = alice.mutex("k").unwrap();
    let work = async |_: &_| {
        store.always(Call::Leave, Fault::Fail);
        42
    };
    assert_eq!(soon(mutex.run(work)).await.unwrap(), 42);
}

/// The holder renews often. A renewal that hangs takes longer than its interval, and the session
/// once looked at its holds too late.
#[tokio::test(start_paused = true)]
async fn a_renewal_that_hangs_does_not_delay_the_signal_of_a_loss() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let second = Duration::from_secs(1);
    let alice = over(&store).ttl(30 * second).renew_every(second).build().unwrap();
    let mutex = alice.mutex("k").unwrap();
    mutex.lock().await.unwrap().release().await.unwrap();
    store.always(Call::Renew, Fault::Fail);
    // sleep: the clock is simulated, and this takes no time.
    tokio::time::sleep(20 * second).await;
    store.always(Call::Renew, Fault::Freeze);
    soon(store.arrived(Call::Renew, store.count(Call::Renew) + 1)).await;
    let guard = mutex.lock().await.unwrap();
    soon(guard.cancellation().cancelled()).await;
    assert!(clock::now() < guard.deadline(), "the signal came after the deadline");
}

/// The client once waited for a part of its TTL before it asked again: for ten minutes or more, if
/// the TTL is a day.
#[tokio::test(start_paused = true)]
async fn a_release_that_failed_is_repeated_soon_with_any_ttl() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [(); 2].map(|()| over(&store).ttl(Timing::MAX_TTL).build().unwrap());
    let guard = alice.mutex("k").unwrap().lock().await.unwrap();
    store.once(Call::Leave, Fault::Fail);
    drop(guard);
    let _next = soon(bob.mutex("k").unwrap().lock()).await.unwrap();
}

/// The same for the renewal that tells a holder that somebody broke its lock.
#[tokio::test(start_paused = true)]
async fn a_broken_lock_is_noticed_soon_after_a_failed_renewal() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(Timing::MAX_TTL).build().unwrap();
    let guard = alice.mutex("k").unwrap().lock().await.unwrap();
    let line = alice.store().inspect(guard.key()).await.unwrap();
    let claim = line.holders[0].claim.unwrap();
    store.once(Call::Renew, Fault::Fail);
    assert!(alice.store().revoke(guard.key(), &claim).await.unwrap());
    soon(guard.lost()).await;
    assert_eq!(store.count(Call::Renew), 2);
}

/// Once, the next request overtook the release, and stood in line behind its own old claim.
#[tokio::test]
async fn a_lock_right_after_a_dropped_guard_stands_in_no_line() {
    let store = Chaos::new(Arc::new(Memory::new()));
    let mutex = over(&store).ttl(SOON * 10).build().unwrap().mutex("k").unwrap();
    for _ in 0..5 {
        drop(soon(mutex.lock()).await.unwrap());
    }
    assert_eq!(store.count(Call::Changed), 0);
}

/// The same for a caller on a thread of its own. A `yield_now` does nothing there.
#[test]
fn a_blocking_lock_after_a_dropped_guard_stands_in_no_line() {
    let store = Chaos::new(Arc::new(Memory::new()));
    let client = blocking::Client::build(over(&store).ttl(SOON * 10).ttl(SOON * 10)).unwrap();
    let mutex = client.mutex("k").unwrap();
    for _ in 0..100 {
        drop(mutex.lock().unwrap());
    }
    assert_eq!(store.count(Call::Changed), 0);
}

/// Once, each try waited for the answers to all releases on its key.
#[tokio::test(start_paused = true)]
async fn a_try_for_a_free_share_waits_for_no_release() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let semaphore = over(&store).build().unwrap().semaphore("k", 2).unwrap();
    store.always(Call::Leave, Fault::Freeze);
    drop(semaphore.acquire().await.unwrap());
    let asked = clock::now();
    let _second = semaphore.try_acquire().await.unwrap().expect("one is free");
    assert_eq!(clock::now(), asked);
}

/// The store refuses the try because of the old hold, and the release hangs.
#[tokio::test(start_paused = true)]
async fn a_try_waits_for_no_release_of_a_closed_client() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).build().unwrap();
    let mutex = alice.mutex("k").unwrap();
    let guard = mutex.lock().await.unwrap();
    store.always(Call::Leave, Fault::Freeze);
    drop(guard);
    let trying = tokio::spawn(async move { mutex.try_lock().await });
    all_run().await;
    assert_eq!(store.count(Call::Enter), 2);
    let closed = clock::now();
    alice.close().await.unwrap();
    trying.await.unwrap().expect_err("the client is closed");
    assert_eq!(clock::now(), closed);
}

/// Once, the second task waited for the task of the session before it went on with the claim. If it
/// gave up meanwhile, the place in line was lost.
#[tokio::test]
async fn a_place_in_line_outlives_two_tasks_that_give_up() {
    let store = Chaos::new(Arc::new(Memory::new()));
    let mutex = over(&store).ttl(SOON * 10).build().unwrap().mutex("k").unwrap();
    store.always(Call::Leave, Fault::Freeze);
    drop(mutex.lock().await.unwrap());
    let first = mutex.clone();
    let first = tokio::spawn(async move { first.lock().await });
    // It stands behind the old hold, whose release hangs.
    soon(store.arrived(Call::Changed, 1)).await;
    let [mut second, mut third] = [(); 2].map(|()| Box::pin(mutex.lock()));
    assert!(poll!(&mut second).is_pending() && poll!(&mut third).is_pending());
    first.abort();
    first.await.expect_err("it was aborted");
    assert!(poll!(&mut second).is_pending());
    drop(second);
    all_run().await;
    assert_eq!(store.count(Call::Leave), 1, "the third task has the place");
}

/// A client with a hold, and a thousand tasks whose requests for other locks hang.
async fn a_thousand_hang() -> (Chaos, Client, Guard, JoinSet<Result<Guard>>) {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).build().unwrap();
    let guard = alice.mutex("first").unwrap().lock().await.unwrap();
    store.always(Call::Enter, Fault::Freeze);
    let mut tasks = JoinSet::new();
    for number in 0..1000 {
        let mutex = alice.mutex(number.to_string()).unwrap();
        tasks.spawn(async move { mutex.lock().await });
    }
    all_run().await;
    (store, alice, guard, tasks)
}

/// The store would answer the last ones after their deadlines. But requests for a node that is away
/// hang, and the other claims must not wait for them.
#[tokio::test(start_paused = true)]
async fn not_all_of_a_thousand_claims_ask_at_once() {
    let (store, alice, _guard, _tasks) = a_thousand_hang().await;
    assert_eq!(store.count(Call::Enter), 1 + 512);
    store.heal();
    let _other = soon(alice.mutex("other").unwrap().lock()).await.unwrap();
}

/// The requests hang for longer than this test waits, and the client gives no more turns.
#[tokio::test(start_paused = true)]
async fn a_closed_client_keeps_no_claim_waiting_for_its_turn() {
    let (_store, alice, _guard, mut tasks) = a_thousand_hang().await;
    alice.close().await.unwrap();
    for _ in 512..1000 {
        assert!(soon(tasks.join_next()).await.unwrap().unwrap().is_err());
    }
}

/// These futures have all turns to ask, and their task waits for another lock meanwhile.
#[tokio::test(start_paused = true)]
async fn a_thousand_futures_that_nobody_polls_delay_no_lock() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).build().unwrap();
    let _guard = alice.mutex("first").unwrap().lock().await.unwrap();
    store.always(Call::Enter, Fault::Freeze);
    let locks: Vec<_> = (0..1000).map(|n| alice.mutex(n.to_string()).unwrap()).collect();
    let mut locking = join_all(locks.iter().map(Lock::lock));
    // Afterwards, the others wait for a turn.
    for _ in 0..1000 {
        assert!(poll!(&mut locking).is_pending());
        tokio::task::yield_now().await;
    }
    assert_eq!(store.count(Call::Enter), 1 + 512);
    store.heal();
    let _other = soon(alice.mutex("other").unwrap().lock()).await.unwrap();
}

/// The requests that hang have all turns of the claims.
#[tokio::test(start_paused = true)]
async fn a_release_does_not_wait_for_claims_that_hang() {
    let (_store, _alice, guard, _tasks) = a_thousand_hang().await;
    let asked = clock::now();
    assert_eq!(guard.release().await.unwrap(), Released::Held);
    assert_eq!(clock::now(), asked);
}

/// A thousand locks that a client holds. Its releases hang.
async fn a_thousand_held() -> (Chaos, Vec<Lock>, Vec<Guard>) {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON).build().unwrap();
    let locks: Vec<_> = (0..1000).map(|n| alice.mutex(n.to_string()).unwrap()).collect();
    let guards = join_all(locks.iter().map(Lock::lock)).await;
    store.always(Call::Leave, Fault::Freeze);
    (store, locks, guards.into_iter().map(Result::unwrap).collect())
}

/// The store would answer the last ones after their time-outs, and get them again.
#[tokio::test(start_paused = true)]
async fn not_all_of_a_thousand_dropped_guards_leave_at_once() {
    let (store, locks, guards) = a_thousand_held().await;
    drop(guards);
    all_run().await;
    assert_eq!(store.count(Call::Leave), 512);
    store.heal();
    let again = soon(join_all(locks.iter().map(Lock::lock))).await;
    assert!(again.iter().all(Result::is_ok));
}

/// These futures have all turns to release, and their task waits for a lock meanwhile.
#[tokio::test(start_paused = true)]
async fn a_thousand_releases_that_nobody_polls_delay_no_other() {
    let (store, locks, mut guards) = a_thousand_held().await;
    let last = guards.pop();
    let mut releasing = join_all(guards.into_iter().map(Guard::release));
    for _ in 0..1000 {
        assert!(poll!(&mut releasing).is_pending());
        tokio::task::yield_now().await;
    }
    assert_eq!(store.count(Call::Leave), 512);
    store.heal();
    drop(last);
    let _again = soon(locks[999].lock()).await.unwrap();
}

/// Some stores need a request for each hold. The client once waited for two seconds only.
#[tokio::test(start_paused = true)]
async fn a_client_with_many_holds_has_more_time_to_close() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON).build().unwrap();
    let guards = join_all((0..20_000).map(async |number| {
        let mutex = alice.mutex(number.to_string()).unwrap();
        mutex.lock().await.unwrap()
    }));
    let _guards = guards.await;
    store.always(Call::Close, Fault::HoldReply);
    let closing = tokio::spawn(alice.close());
    store.arrived(Call::Close, 1).await;
    // sleep: the clock is simulated, and this takes no time.
    tokio::time::sleep(Duration::from_millis(5500)).await;
    store.let_go();
    closing.await.unwrap().unwrap();
}

/// A store may need a minute for the requests of all holds.
#[tokio::test(start_paused = true)]
async fn many_holds_are_released_while_the_store_answers() {
    clock::simulate();
    for answers in [true, false] {
        let store = Chaos::new(Arc::new(Memory::new()));
        let alice = over(&store).ttl(Duration::from_mins(10)).build().unwrap();
        let locks: Vec<_> = (0..100).map(|n| alice.mutex(n.to_string()).unwrap()).collect();
        let _guards = join_all(locks.iter().map(Lock::lock)).await;
        store.once(Call::Close, Fault::HoldReply);
        if !answers {
            store.always(Call::Inspect, Fault::Freeze);
        }
        let closing = tokio::spawn(alice.close());
        // sleep: the clock is simulated, and this takes no time.
        tokio::time::sleep(Duration::from_mins(1)).await;
        store.let_go();
        assert_eq!(closing.await.unwrap().is_ok(), answers);
    }
}

/// The session of a detached hold must live on, so the other holds are released one by one.
#[tokio::test(start_paused = true)]
async fn a_close_beside_a_detached_hold_tells_its_failure() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).detached(true).build().unwrap();
    let _grant = alice.mutex("detached").unwrap().lock().await.unwrap().detach();
    let _guard = alice.mutex("k").unwrap().lock().await.unwrap();
    store.always(Call::Leave, Fault::Freeze);
    assert_eq!(alice.close().await.expect_err("it is still held").kind(), ErrorKind::Unavailable);
}

/// Once, only the first call was told that the store may still have the holds.
#[tokio::test]
async fn each_call_that_closes_a_client_gets_the_result() {
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).build().unwrap();
    let _guard = alice.mutex("k").unwrap().lock().await.unwrap();
    store.always(Call::Close, Fault::Fail);
    let calls = [alice.clone().close(), alice.close()];
    for closed in soon(join_all(calls)).await {
        assert_eq!(closed.expect_err("it was refused").kind(), ErrorKind::Unavailable);
    }
}

/// Once, the caller was told that everything was released.
#[test]
fn a_close_after_the_end_of_the_runtime_is_an_error() {
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let alice = over(&Chaos::new(Arc::new(Memory::new()))).build().unwrap();
    let first = runtime();
    drop(first.block_on(alice.mutex("k").unwrap().lock()).unwrap());
    // The release would begin in the background.
    drop(first);
    let closed = runtime().block_on(alice.close());
    assert_eq!(closed.expect_err("nobody released it").kind(), ErrorKind::Unavailable);
}

/// Once, the client gave up after a TTL. The handle of the store then remembered the session for
/// ever, and some stores keep a task or a watch for each session.
#[tokio::test(start_paused = true)]
async fn the_session_of_a_claim_is_closed_after_a_long_outage() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).build().unwrap();
    let mutex = alice.mutex("k").unwrap();
    for call in [Call::Enter, Call::Close] {
        store.always(call, Fault::Fail);
    }
    alice.claim(&mutex, None, std::future::ready(())).await.expect_err("the store is away");
    // sleep: the clock is simulated, and this takes no time.
    tokio::time::sleep(10 * TTL).await;
    store.heal();
    soon(store.arrived(Call::Close, store.count(Call::Close) + 1)).await;
}

/// Once, the task that closed the session kept the client, and both went on for ever.
#[tokio::test(start_paused = true)]
async fn a_dropped_client_ends_although_its_store_is_gone() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).build().unwrap();
    let mutex = alice.mutex("k").unwrap();
    for call in [Call::Enter, Call::Leave, Call::Close] {
        store.always(call, Fault::Fail);
    }
    alice.claim(&mutex, None, std::future::ready(())).await.expect_err("the store is away");
    drop((alice, mutex));
    soon(async {
        while tokio::runtime::Handle::current().metrics().num_alive_tasks() > 0 {
            // sleep: the clock is simulated, and this takes no time.
            tokio::time::sleep(TTL).await;
        }
    })
    .await;
}

/// The longest time of a hold counts from the last of several grants. A hold that waits for the
/// others is therefore not ended by it.
#[tokio::test(start_paused = true)]
async fn a_long_wait_for_many_keys_ends_none_of_their_holds() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let max_hold = Duration::from_millis(300);
    let alice = over(&store).max_hold(max_hold).build().unwrap();
    let bob = over(&store).build().unwrap();
    let mut last = bob.mutex("b").unwrap().lock().await.unwrap();
    let locks = ["a", "b"].map(|key| alice.mutex(key).unwrap());
    let locking = tokio::spawn(async move { alice.lock_all(locks).await });
    // The call is passed over until it keeps the first key while it waits.
    for key in ["a", "b", "a", "b"] {
        // sleep: the clock is simulated.
        tokio::time::sleep(max_hold * 2).await;
        drop(std::mem::replace(&mut last, bob.mutex(key).unwrap().lock().await.unwrap()));
    }
    let line = async |key: &str| {
        let key = leasehold::Key::new(key).unwrap();
        bob.store().inspect(&key).await.unwrap()
    };
    let holder = async || line("a").await.holders.first().and_then(|holder| holder.claim);
    let first = soon(async {
        loop {
            match holder().await {
                Some(claim) if !line("b").await.waiters.is_empty() => break claim,
                // sleep: the clock is simulated.
                _ => tokio::time::sleep(Duration::from_millis(1)).await,
            }
        }
    });
    let first = first.await;
    // sleep: the longest time of a hold has to pass.
    tokio::time::sleep(max_hold * 2).await;
    assert_eq!(holder().await, Some(first), "it was not taken again");
    last.release().await.unwrap();
    let guards = soon(locking).await.unwrap().unwrap();
    let granted = clock::now();
    for guard in &guards {
        assert!(guard.deadline() <= granted + max_hold, "the last grant begins the time");
        soon(guard.lost()).await;
    }
}

/// The same for keys that are tried one by one, because their clients have no common step.
#[tokio::test]
async fn the_longest_hold_of_a_try_counts_from_the_last_grant() {
    let stores = [(); 2].map(|()| Chaos::new(Arc::new(Memory::new())));
    let [alice, bob] =
        stores.each_ref().map(|store| over(store).ttl(SOON * 2).max_hold(SOON).build().unwrap());
    let locks = [alice.mutex("a").unwrap(), bob.mutex("b").unwrap()];
    stores[1].once(Call::Enter, Fault::HoldReply);
    let trying = tokio::spawn(async move { alice.try_lock_all(locks).await });
    soon(stores[1].arrived(Call::Enter, 1)).await;
    let from = clock::now();
    stores[1].let_go();
    let guards = soon(trying).await.unwrap().unwrap().expect("both are free");
    for guard in &guards {
        assert!(guard.deadline() >= from + SOON, "{:?} was held before the last", guard.key());
    }
}

#[tokio::test(start_paused = true)]
async fn a_wait_for_another_run_makes_nobody_late() {
    // The simulation begins with an hour.
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [(); 2].map(|()| over(&store).build().unwrap());
    let before = alice.mutex("job").unwrap().lock().await.unwrap();
    let minute = Duration::from_mins(1);
    let job = bob.job("job", Schedule::every(60 * minute).unwrap()).unwrap();
    let job = job.no_later_than(5 * minute);
    let waiting = tokio::spawn({
        let job = job.clone();
        async move { job.begin_or_wait().await.unwrap() }
    });
    // sleep: the clock is simulated, and this takes no time.
    tokio::time::sleep(10 * minute).await;
    assert!(matches!(job.look().await.unwrap(), Some(Begin::Missed)), "it would ask too late now");
    before.release().await.unwrap();
    assert!(matches!(waiting.await.unwrap(), Begin::Turn(_)), "it asked in time");
}

/// With the lock in its hands, the next host could use up its longest hold before it begins.
#[tokio::test(start_paused = true)]
async fn a_failed_job_rests_and_leaves_the_lock_free() {
    clock::simulate();
    let store = Chaos::new(Arc::new(Memory::new()));
    let [alice, bob] = [(); 2].map(|()| over(&store).build().unwrap());
    let [first, next] = [&alice, &bob].map(|client| {
        let schedule = Schedule::version("v1").unwrap();
        client.job("job", schedule).unwrap().retry_failed(1)
    });
    let Begin::Turn(turn) = first.begin().await.unwrap() else { panic!("it is due") };
    let waiting = tokio::spawn(async move { next.begin_or_wait().await.unwrap() });
    let second = Duration::from_secs(1);
    // sleep: the clock is simulated, and this takes no time.
    tokio::time::sleep(second).await;
    turn.fail().await.unwrap();
    let failed = clock::now();
    // sleep: the same.
    tokio::time::sleep(second / 2).await;
    let free = alice.mutex("job").unwrap().try_lock().await.unwrap();
    free.expect("nobody holds it").release().await.unwrap();
    assert!(matches!(waiting.await.unwrap(), Begin::Turn(_)));
    assert!(clock::now().since(failed) >= second * 9 / 10, "the job did not rest");
}

/// Callers on two runtimes waited for the same session, and one of the runtimes ended. Each caller
/// on the other runtime then opened a session, and only the holds of the last session were renewed.
#[tokio::test]
async fn callers_share_a_session_after_a_runtime_has_ended() {
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).build().unwrap();
    // The first use decides which runtime renews the holds.
    store.once(Call::Open, Fault::Fail);
    alice.mutex("k").unwrap().try_lock().await.expect_err("refused");
    let lock = |key: &'static str| {
        let mutex = alice.mutex(key).unwrap();
        async move { mutex.lock().await }
    };
    let other = tokio::runtime::Runtime::new().unwrap();
    store.once(Call::Open, Fault::Freeze);
    other.spawn(lock("there"));
    soon(store.arrived(Call::Open, 2)).await;
    let locking = ["a", "b"].map(|key| tokio::spawn(lock(key)));
    all_run().await;
    store.always(Call::Open, Fault::HoldReply);
    other.shutdown_background();
    soon(store.landed(2)).await;
    store.let_go();
    for task in locking {
        soon(task).await.unwrap().unwrap().check().unwrap();
    }
    assert_eq!(store.count(Call::Close), 1, "both use the session that was opened first");
}

#[test]
fn a_lock_outside_of_a_runtime_is_an_error() {
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).build().unwrap();
    let mutex = alice.mutex("k").unwrap();
    let locked = pollster::block_on(mutex.lock());
    assert_eq!(locked.expect_err("no runtime").kind(), ErrorKind::Invalid);
    let within = pollster::block_on(mutex.lock_within(SOON));
    assert_eq!(within.expect_err("no runtime").kind(), ErrorKind::Invalid);
}

/// A long quantum needs a timer for a queue. The timer ends with its queue.
#[tokio::test]
async fn queues_that_emptied_leave_no_timers() {
    let store = Chaos::new(Arc::new(Memory::new()));
    let alice = over(&store).ttl(SOON * 10).quantum(SOON * 100).build().unwrap();
    let mutex = alice.mutex("k").unwrap();
    let tasks = || tokio::runtime::Handle::current().metrics().num_alive_tasks();
    let contend = async || {
        let first = mutex.lock().await.unwrap();
        let second = tokio::spawn({
            let mutex = mutex.clone();
            async move { mutex.lock().await }
        });
        // sleep: the second task joins the queue; nothing tells of it.
        tokio::time::sleep(Duration::from_millis(5)).await;
        first.release().await.unwrap();
        soon(second).await.unwrap().unwrap().release().await.unwrap();
    };
    contend().await;
    let before = tasks();
    for _ in 0..20 {
        contend().await;
    }
    soon(async {
        while tasks() > before + 2 {
            tokio::task::yield_now().await;
        }
    })
    .await;
}
