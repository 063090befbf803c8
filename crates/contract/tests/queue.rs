//! The queue of one client, over the store in memory.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;

use futures::future::join_all;
use futures::poll;
use leasehold::store::Store;
use leasehold::stores::Memory;
use leasehold::{
    Attempt, Begin, Client, ErrorKind, Guard, Lock, Released, Result, RunState, Schedule, Wait,
    clock,
};
use leasehold_core::Key;
use leasehold_torture::chaos::{Call, Chaos, Fault};
use leasehold_torture::network::Network;
use tokio::task::JoinHandle;

const LONG: Duration = Duration::from_mins(1);
const SOON: Duration = Duration::from_secs(20);

fn client(store: &Memory, quantum: Duration) -> Client {
    over(Arc::new(store.clone()), quantum)
}

fn over(store: Arc<dyn Store>, quantum: Duration) -> Client {
    let builder = Client::builder().shared_store(store).ttl(15 * LONG).quantum(quantum);
    builder.owner("alice").build().unwrap()
}

/// A task that waits for `lock`.
async fn waits(lock: &Lock) -> JoinHandle<Result<Guard>> {
    let lock = lock.clone();
    let task = tokio::spawn(async move { lock.lock().await });
    for _ in 0..10 {
        tokio::task::yield_now().await;
    }
    task
}

async fn soon<T>(task: JoinHandle<Result<T>>) -> T {
    tokio::time::timeout(SOON, task).await.expect("in time").unwrap().unwrap()
}

/// A hold that was passed on, and with it fences for the next tasks.
async fn passed(lock: &Lock) -> Guard {
    let first = lock.lock().await.unwrap();
    let second = waits(lock).await;
    assert_eq!(first.release().await.unwrap(), Released::Held);
    soon(second).await
}

#[tokio::test]
async fn a_release_that_was_dropped_passes_on_no_hold() {
    let store = Memory::new();
    let chaos = Chaos::new(Arc::new(store.clone()));
    let alice = over(Arc::new(chaos.clone()), LONG);
    let mutex = alice.mutex("k").unwrap();
    let guard = passed(&mutex).await;
    chaos.once(Call::Leave, Fault::HoldReply);
    let third = {
        let mut release = pin!(guard.release());
        tokio::select! {
            biased;
            _ = &mut release => panic!("the answer is delayed"),
            () = chaos.arrived(Call::Leave, 1) => {}
        }
        waits(&mutex).await
    };
    chaos.let_go();
    let third = soon(third).await;
    // The store has ended the old hold, so it refuses another client only for a new one.
    let bob = client(&store, LONG).mutex("k").unwrap().try_lock().await.unwrap();
    assert!(bob.is_none(), "two hold: {} and {bob:?}", third.fence());
}

#[tokio::test]
async fn tries_and_waits_behind_an_own_hold_ask_nobody() {
    let chaos = Chaos::new(Arc::new(Memory::new()));
    let mutex = over(Arc::new(chaos.clone()), LONG).mutex("k").unwrap();
    let _guard = mutex.lock().await.unwrap();
    let asked = || [Call::Enter, Call::Leave].map(|call| chaos.count(call));
    let before = asked();
    assert!(mutex.try_lock().await.unwrap().is_none());
    for _ in 0..10 {
        let waiting = waits(&mutex).await;
        waiting.abort();
        assert!(waiting.await.expect_err("it gave up").is_cancelled());
    }
    assert_eq!(asked(), before);
}

#[tokio::test(start_paused = true)]
async fn tries_do_not_overtake_a_waiter_for_ever() {
    clock::simulate();
    let alice = client(&Memory::new(), Duration::from_millis(100));
    let units = alice.semaphore("k", 3).unwrap();
    let mut held = units.try_acquire().await.unwrap().expect("free");
    let whole = units.units(3).unwrap();
    let waiting = waits(&whole).await;
    let mut overtook = 0;
    for _ in 0..50 {
        // sleep: time itself is the subject.
        tokio::time::sleep(Duration::from_millis(20)).await;
        let Some(next) = units.try_acquire().await.unwrap() else { break };
        overtook += 1;
        held = next;
    }
    drop(held);
    drop(soon(waiting).await);
    assert!(overtook < 20, "{overtook} tries overtook a task that waits");
}

#[tokio::test]
async fn a_try_that_disagrees_on_the_limit_is_told_so() {
    let alice = client(&Memory::new(), LONG);
    let _guard = alice.mutex("k").unwrap().lock().await.unwrap();
    let tried = alice.semaphore("k", 3).unwrap().try_acquire().await;
    assert_eq!(tried.map(drop).map_err(|error| error.kind()), Err(ErrorKind::Disagrees));
}

#[tokio::test]
async fn a_freeze_that_ends_after_its_refusal_fails_no_semaphore() {
    let store = Memory::new();
    let (chaos, operator) = (Chaos::new(Arc::new(store.clone())), client(&store, LONG));
    let slot = over(Arc::new(chaos.clone()), LONG).semaphore("k", 3).unwrap().units(1).unwrap();
    operator.freeze("k", "ops", "an audit", LONG).await.unwrap();
    chaos.once(Call::Inspect, Fault::HoldRequest);
    let waiting = waits(&slot).await;
    chaos.arrived(Call::Inspect, 1).await;
    assert!(operator.unfreeze("k").await.unwrap());
    chaos.let_go();
    soon(waiting).await.check().unwrap();
}

#[tokio::test]
async fn a_refusal_names_the_owner() {
    let alice = client(&Memory::new(), LONG);
    let mutex = alice.mutex("k").unwrap();
    let _guard = mutex.lock().await.unwrap();
    let Attempt::Refused(ahead) = mutex.attempt().await.unwrap() else { panic!("it is held") };
    assert_eq!(ahead.holder.unwrap().owner.as_str(), "alice");
}

/// Two tasks hold a unit each, and the first one passes its unit on. The refusal once named the
/// second hold even after its end.
#[tokio::test]
async fn a_refusal_names_no_hold_that_has_ended() {
    let store = Memory::new();
    let units = client(&store, LONG).semaphore("k", 2).unwrap();
    let [first, second] = [units.acquire().await.unwrap(), units.acquire().await.unwrap()];
    let third = waits(&units.units(1).unwrap()).await;
    assert_eq!(first.release().await.unwrap(), Released::Held);
    let _third = soon(third).await;
    drop(second);
    let both = units.units(2).unwrap();
    // This waits for the release of the second hold.
    let Attempt::Refused(ahead) = both.attempt().await.unwrap() else { panic!("one is held") };
    let line = store.inspect(&Key::new("k").unwrap()).await.unwrap();
    assert_eq!(ahead.holder.unwrap().claim, line.holders[0].claim);
}

#[tokio::test]
async fn the_first_waiter_has_nobody_ahead_in_line() {
    let alice = client(&Memory::new(), LONG);
    let ranks = Arc::new(Mutex::new(Vec::new()));
    let told = Arc::clone(&ranks);
    let mutex = alice.mutex("k").unwrap().on_wait(move |wait| {
        if let Wait::Behind(ahead) = wait {
            told.lock().unwrap().push(ahead.rank);
        }
    });
    let _guard = mutex.lock().await.unwrap();
    let _waits = [waits(&mutex).await, waits(&mutex).await];
    assert_eq!(*ranks.lock().unwrap(), [Some(0), Some(1)]);
}

#[tokio::test(start_paused = true)]
async fn a_task_that_waits_for_itself_behind_another_is_told() {
    clock::simulate();
    let alice = client(&Memory::new(), Duration::ZERO);
    let itself = Arc::new(AtomicBool::new(false));
    let told = Arc::clone(&itself);
    let mutex = alice.mutex("k").unwrap();
    let observed = mutex.clone().on_wait(move |wait| {
        told.fetch_or(matches!(wait, Wait::BehindItself(_)), Ordering::AcqRel);
    });
    let task = tokio::spawn(async move {
        let _guard = mutex.lock().await.unwrap();
        let _other = waits(&mutex).await;
        let again = tokio::time::timeout(Duration::from_secs(7), observed.lock()).await;
        assert!(again.is_err(), "it waits for itself");
    });
    task.await.unwrap();
    assert!(itself.load(Ordering::Acquire), "nobody told it");
}

#[tokio::test]
async fn a_run_under_a_hold_that_was_passed_on_is_not_called_dead() {
    let store = Memory::new();
    let alice = client(&store, LONG);
    let job = alice.job("k", Schedule::version("1").unwrap()).unwrap();
    let guard = passed(job.lock()).await;
    let shown = store.inspect(&Key::new("k").unwrap()).await.unwrap().holders[0].fence;
    assert_eq!(shown, Some(guard.fence()));
    let Begin::Turn(turn) = job.take_turn(guard).await.unwrap() else { panic!("it is due") };
    assert_eq!(job.last().await.unwrap().unwrap().state, RunState::Running);
    turn.succeed().await.unwrap();
}

#[tokio::test]
async fn a_closed_client_keeps_no_task_waiting() {
    let alice = client(&Memory::new(), LONG);
    let mutex = alice.mutex("k").unwrap();
    let _guard = mutex.lock().await.unwrap();
    let waiting = waits(&mutex).await;
    alice.close().await.unwrap();
    let ended = tokio::time::timeout(SOON, waiting).await;
    assert!(ended.expect("it ends").unwrap().is_err());
}

/// The queue is emptied before the task comes, and the guard is not dropped.
#[tokio::test]
async fn a_client_that_closes_lets_no_task_wait() {
    let alice = client(&Memory::new(), LONG);
    let mutex = alice.mutex("k").unwrap();
    let _guard = mutex.lock().await.unwrap();
    let mut closing = Box::pin(alice.close());
    assert!(poll!(&mut closing).is_pending(), "its task has not ended yet");
    let mut late = Box::pin(mutex.lock());
    assert!(matches!(poll!(&mut late), Poll::Ready(Err(_))), "the client is closed");
}

/// The store may have given the key to others since.
#[tokio::test]
async fn a_lost_hold_is_passed_on_to_no_task() {
    let store = Memory::new();
    let mutex = client(&store, LONG).mutex("k").unwrap();
    let first = mutex.lock().await.unwrap();
    let second = waits(&mutex).await;
    let line = store.inspect(first.key()).await.unwrap();
    assert!(store.revoke(first.key(), &line.holders[0].claim.unwrap()).await.unwrap());
    first.lost().await;
    assert_eq!(first.release().await.unwrap(), Released::Lost);
    let _second = soon(second).await;
}

/// The renewals failed for a while.
#[tokio::test(start_paused = true)]
async fn the_next_task_gets_a_hold_with_time_to_work() {
    clock::simulate();
    let chaos = Chaos::new(Arc::new(Memory::new()));
    let mutex = over(Arc::new(chaos.clone()), 60 * LONG).mutex("k").unwrap();
    let first = mutex.lock().await.unwrap();
    let second = waits(&mutex).await;
    chaos.always(Call::Renew, Fault::Fail);
    // sleep: the clock is simulated, and this takes no time.
    tokio::time::sleep(12 * LONG).await;
    assert!(first.remaining() < LONG, "it is nearly lost");
    chaos.heal();
    assert_eq!(first.release().await.unwrap(), Released::Held);
    let left = soon(second).await.remaining();
    assert!(left > 10 * LONG, "{left:?}");
}

/// Others would read the note of the task before.
#[tokio::test]
async fn a_hold_is_not_passed_on_to_a_task_with_another_note() {
    let store = Memory::new();
    let mutex = client(&store, LONG).mutex("k").unwrap();
    let first = mutex.lock().await.unwrap();
    let second = waits(&mutex.note("second").unwrap()).await;
    assert_eq!(first.release().await.unwrap(), Released::Held);
    let second = soon(second).await;
    let line = store.inspect(second.key()).await.unwrap();
    assert_eq!(line.holders[0].note.as_str(), "second");
}

#[tokio::test]
async fn a_task_that_gets_no_fence_keeps_its_turn() {
    let chaos = Chaos::new(Arc::new(Memory::new()));
    let mutex = over(Arc::new(chaos.clone()), LONG).mutex("k").unwrap();
    let first = mutex.lock().await.unwrap();
    let [second, third] = [waits(&mutex).await, waits(&mutex).await];
    chaos.once(Call::Reserve, Fault::Fail);
    assert_eq!(first.release().await.unwrap(), Released::Held);
    drop(soon(second).await);
    drop(soon(third).await);
}

#[tokio::test]
async fn a_task_that_waits_for_a_hold_passed_on_to_it_is_told() {
    let itself = Arc::new(AtomicBool::new(false));
    let told = Arc::clone(&itself);
    let mutex = client(&Memory::new(), LONG).mutex("k").unwrap();
    let first = mutex.lock().await.unwrap();
    let second = tokio::spawn(async move {
        let _guard = mutex.lock().await.unwrap();
        let observed = mutex.on_wait(move |wait| {
            told.fetch_or(matches!(wait, Wait::BehindItself(_)), Ordering::AcqRel);
        });
        let mut again = Box::pin(observed.lock());
        assert!(poll!(&mut again).is_pending(), "it waits for itself");
    });
    tokio::task::yield_now().await;
    assert_eq!(first.release().await.unwrap(), Released::Held);
    tokio::time::timeout(SOON, second).await.expect("in time").unwrap();
    assert!(itself.load(Ordering::Acquire), "nobody told it");
}

/// Otherwise clients that come later would be served before it.
#[tokio::test(start_paused = true)]
async fn a_task_stands_in_line_after_the_quantum_of_a_hold() {
    clock::simulate();
    let store = Memory::new();
    let mutex = client(&store, LONG).mutex("k").unwrap();
    let guard = mutex.lock().await.unwrap();
    let _waiting = waits(&mutex).await;
    let waiters = async || store.inspect(guard.key()).await.unwrap().waiters.len();
    assert_eq!(waiters().await, 0);
    // sleep: the clock is simulated, and this takes no time.
    tokio::time::sleep(2 * LONG).await;
    assert_eq!(waiters().await, 1);
}

#[tokio::test]
async fn a_writer_that_gave_up_holds_up_no_reader() {
    let lock = client(&Memory::new(), LONG).rwlock("k").unwrap();
    let _reader = lock.read().await.unwrap();
    let writing = waits(lock.writer()).await;
    writing.abort();
    assert!(writing.await.expect_err("it gave up").is_cancelled());
    let _other = soon(waits(lock.reader()).await).await;
}

/// The other tasks have the right limit.
#[tokio::test]
async fn a_task_with_a_wrong_limit_fails_alone() {
    let alice = client(&Memory::new(), Duration::ZERO);
    let right = alice.semaphore("k", 2).unwrap().units(2).unwrap();
    let wrong = alice.semaphore("k", 3).unwrap().units(3).unwrap();
    let first = right.lock().await.unwrap();
    // The first of these tasks stands in line, and the others wait behind it.
    let [second, third] = [waits(&right).await, waits(&right).await];
    let refused = waits(&wrong).await;
    let last = waits(&right).await;
    assert_eq!(first.release().await.unwrap(), Released::Held);
    let refused = tokio::time::timeout(SOON, refused).await.expect("in time").unwrap();
    assert_eq!(refused.expect_err("another limit").kind(), ErrorKind::Disagrees);
    for task in [second, third, last] {
        drop(soon(task).await);
    }
}

/// The caller has to tell a busy lock from a store that is away.
#[tokio::test(start_paused = true)]
async fn a_wait_that_ends_before_the_queue_names_the_trouble() {
    clock::simulate();
    for (fault, has_source) in [(Fault::Freeze, false), (Fault::Fail, true)] {
        let chaos = Chaos::new(Arc::new(Memory::new()));
        let slot = over(Arc::new(chaos.clone()), LONG).slots("k").unwrap().units(1);
        // The number of slots is read first.
        chaos.always(Call::Read, fault);
        let error = slot.lock_within(Duration::from_secs(1)).await.expect_err("no answer");
        let found = (error.kind(), std::error::Error::source(&error).is_some());
        assert_eq!(found, (ErrorKind::Unavailable, has_source), "{error}");
    }
}

/// Only some hundred claims ask the store at the same time. The others had the deadline of the
/// renewal before their wait, so their grants came too late and were given back, again and again.
#[tokio::test(start_paused = true)]
async fn claims_that_wait_for_longer_than_the_ttl_to_ask_are_granted_at_once() {
    const COUNT: usize = 15_000;
    clock::simulate();
    let network = Network::new(tokio::runtime::Handle::current(), 1);
    network.set(Duration::from_millis(100), 0.0);
    let store = Chaos::new(Arc::new(Chaos::over(Arc::new(Memory::new()), network)));
    let builder = Client::builder().shared_store(Arc::new(store.clone()));
    let alice = builder.ttl(Duration::from_secs(2)).build().unwrap();
    let guards = join_all((0..COUNT).map(async |number| {
        let mutex = alice.mutex(format!("k/{number}")).unwrap();
        mutex.lock().await.unwrap()
    }));
    let guards = guards.await;
    assert_eq!(store.count(Call::Enter), COUNT);
    assert!(guards.iter().all(|guard| guard.check().is_ok()));
}

/// Counts the polls of a future.
async fn counted<F: Future>(polls: &AtomicUsize, future: F) -> F::Output {
    let mut future = pin!(future);
    let poll = poll_fn(|context| {
        polls.fetch_add(1, Ordering::Relaxed);
        future.as_mut().poll(context)
    });
    poll.await
}

/// Once, a task that awaited 100,000 locks at once polled most of them thousands of times.
#[tokio::test(start_paused = true)]
async fn a_task_polls_none_of_its_thousands_of_locks_in_vain() {
    const COUNT: usize = 8192;
    clock::simulate();
    let network = Network::new(tokio::runtime::Handle::current(), 1);
    let store = Chaos::over(Arc::new(Memory::new()), network);
    let alice = over(Arc::new(store), Duration::ZERO);
    let mutex = |number| alice.mutex(format!("k/{number}")).unwrap();
    let locks: Vec<Lock> = (0..COUNT).map(mutex).collect();
    let polls = AtomicUsize::new(0);
    let guards = join_all(locks.iter().map(|lock| counted(&polls, lock.lock()))).await;
    let locking = polls.swap(0, Ordering::Relaxed);
    assert!(locking < 8 * COUNT, "{locking} polls for {COUNT} locks");
    let releases = guards.into_iter().map(|guard| counted(&polls, guard.unwrap().release()));
    join_all(releases).await;
    let releasing = polls.into_inner();
    assert!(releasing < 8 * COUNT, "{releasing} polls for {COUNT} releases");
}

/// The store has answered during the whole wait, and the request for the next key has just left.
#[tokio::test(start_paused = true)]
async fn a_wait_that_runs_out_between_two_keys_is_no_outage() {
    clock::simulate();
    for (silence, kind) in [(10, ErrorKind::TimedOut), (900, ErrorKind::Unavailable)] {
        let (memory, wait) = (Memory::new(), Duration::from_secs(2));
        let (ours, other) = (client(&memory, LONG), client(&memory, LONG));
        let first = other.mutex("a").unwrap().lock().await.unwrap();
        let chaos = Chaos::new(Arc::new(memory));
        // The try of the second key fails, and the wait for it gets no answer.
        chaos.once(Call::Enter, Fault::Fail);
        chaos.always(Call::Enter, Fault::Freeze);
        let locks = [ours.mutex("a").unwrap(), over(Arc::new(chaos), LONG).mutex("b").unwrap()];
        let releasing = async {
            // sleep: the clock is simulated.
            tokio::time::sleep(wait.saturating_sub(Duration::from_millis(silence))).await;
            first.release().await.unwrap();
        };
        let (locked, ()) = tokio::join!(ours.lock_all_within(locks, wait), releasing);
        assert_eq!(locked.unwrap_err().kind(), kind, "after {silence} ms");
    }
}

/// A copy of the claim could arrive after the release, and nobody would release it again.
#[tokio::test(start_paused = true)]
async fn a_release_is_carried_out_twice_and_a_claim_once() {
    clock::simulate();
    let network = Network::new(tokio::runtime::Handle::current(), 1);
    network.repeat(1.0, Duration::from_millis(2));
    let store = Chaos::new(Arc::new(Memory::new()));
    let client = over(Arc::new(Chaos::over(Arc::new(store.clone()), network)), LONG);
    client.mutex("k").unwrap().lock().await.unwrap().release().await.unwrap();
    // sleep: the clock is paused, and the copy arrives in this time.
    tokio::time::sleep(Duration::from_millis(20)).await;
    assert_eq!((store.count(Call::Enter), store.count(Call::Leave)), (1, 2));
}
