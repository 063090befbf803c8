//! Deadlock detection for nested locks: which waits form a cycle, how the cycle is reported, and
//! which waiter is chosen as the victim.

use std::time::Duration;

use futures::future::join_all;
use leasehold::internal::WaitGraph;
use leasehold::stores::Memory;
use leasehold::{Client, ErrorKind, Guard, Lock, Note, OuterHold, Result};
use leasehold::{blocking, clock, inside};
use tokio::task::JoinHandle;

use crate::errors::Log;

/// Long enough for every waiter to check for a deadlock several times.
const LONG: Duration = Duration::from_mins(2);

/// Creates clients of one store on a simulated clock. Their owners are `p0`, `p1` and so on.
fn clients<const N: usize>() -> [Client; N] {
    clock::simulate();
    let store = Memory::new();
    let client = |index| Client::builder().store(store.clone()).owner(&format!("p{index}")).build();
    std::array::from_fn(|index| client(index).unwrap())
}

async fn advance_time(time: Duration) {
    // sleep: the clock is simulated, and this fixes the order of the waits.
    tokio::time::sleep(time).await;
}

/// Returns a mutex that fails with a deadlock error if its waiter is chosen as the victim.
fn detecting_mutex(client: &Client, key: &str) -> Lock {
    client.mutex(key).unwrap().fail_on_deadlock()
}

/// Spawns a task that acquires `outer`, sleeps for `seconds`, and then waits for `inner`.
fn spawn_nested(outer: Lock, seconds: u64, inner: Lock) -> JoinHandle<Result<()>> {
    tokio::spawn(async move {
        let guard = outer.lock().await?;
        advance_time(Duration::from_secs(seconds)).await;
        inside([&guard], inner.lock()).await.map(drop)
    })
}

/// Returns whether each task failed with a deadlock error. All other tasks must succeed.
async fn victims(tasks: impl IntoIterator<Item = JoinHandle<Result<()>>>) -> Vec<bool> {
    let results =
        tokio::time::timeout(LONG, join_all(tasks)).await.expect("the deadlock was not resolved");
    let failed = |outcome: Result<()>| {
        outcome.inspect_err(|error| assert_eq!(error.kind(), ErrorKind::Deadlock)).is_err()
    };
    results.into_iter().map(|task| failed(task.unwrap())).collect()
}

/// Returns the keys of each deadlock cycle in the store.
async fn deadlocks(client: &Client) -> Vec<Vec<String>> {
    let graph = WaitGraph::read(client.store().as_ref(), "", LONG).await.unwrap();
    let keys = |why: leasehold::Why| why.links.iter().map(|link| link.key.to_string()).collect();
    let mut cycles: Vec<Vec<String>> = graph.deadlocks().into_iter().map(keys).collect();
    cycles.sort();
    cycles
}

/// Asserts that the tasks keep waiting and that the store reports no deadlock.
async fn assert_no_deadlock(client: &Client, tasks: &[&JoinHandle<Result<()>>]) {
    advance_time(LONG).await;
    assert!(tasks.iter().all(|task| !task.is_finished()), "a task stopped waiting");
    assert_eq!(deadlocks(client).await, [[""; 0]; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_deadlock_is_reported_but_not_broken_by_default() {
    let log = Log::default();
    let writer = log.clone();
    let subscriber = tracing_subscriber::fmt().with_writer(move || writer.clone()).finish();
    // With a single subscriber, another test's thread could disable the warning globally.
    let _second = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new());
    let _subscriber = tracing::subscriber::set_default(subscriber);
    let [one, other] = clients();
    let note = "n".repeat(Note::MAX_BYTES);
    let lock_both = async |client: &Client, outer: &str, seconds, inner: &str| {
        let [outer, inner] =
            [outer, inner].map(|key| client.mutex(key).unwrap().note(&note).unwrap());
        let work = async |_: &Guard| {
            advance_time(Duration::from_secs(seconds)).await;
            inner.lock().await
        };
        outer.run(work).await.map(drop)
    };
    let inspect = async {
        advance_time(LONG).await;
        let why = one.why("x", "").await.unwrap();
        assert!(why.deadlock().iter().map(|link| link.key.as_str()).eq(["x", "y"]));
        let last_waiter = why.last_of_deadlock().unwrap();
        assert_eq!((last_waiter.owner.as_str(), last_waiter.note.as_str()), ("p1", note.as_str()));
    };
    tokio::select! {
        result = lock_both(&one, "x", 1, "y") => panic!("{result:?}"),
        result = lock_both(&other, "y", 2, "x") => panic!("{result:?}"),
        () = inspect => {}
    }
    let warning = r#"part of a deadlock: "x" is held by p0, and "y" is held by p1"#;
    assert_eq!(log.text().matches(warning).count(), 2, "one warning per waiter: {}", log.text());
    advance_time(LONG).await;
    assert_eq!(one.store().keys("").await.unwrap(), [], "a wait notice was left behind");
}

#[tokio::test(start_paused = true)]
async fn each_cycle_has_exactly_one_victim() {
    let [p, q, r] = clients();
    let ring = |keys: [&str; 3]| {
        let next = |(index, client): (usize, &Client)| {
            spawn_nested(
                detecting_mutex(client, keys[index]),
                1,
                detecting_mutex(client, keys[(index + 1) % 3]),
            )
        };
        [&p, &q, &r].into_iter().enumerate().map(next).collect::<Vec<_>>()
    };
    let outside_cycle = spawn_nested(detecting_mutex(&p, "behind"), 1, detecting_mutex(&p, "a"));
    let (first, second) = (ring(["a", "b", "c"]), ring(["d", "e", "f"]));
    advance_time(Duration::from_millis(1_200)).await;
    assert_eq!(deadlocks(&p).await, [["a", "b", "c"], ["d", "e", "f"]]);
    for cycle in [first, second] {
        assert_eq!(victims(cycle).await.iter().filter(|failed| **failed).count(), 1);
    }
    assert_eq!(victims([outside_cycle]).await, [false]);
}

#[tokio::test(start_paused = true)]
async fn only_a_fail_on_deadlock_waiter_can_be_the_victim() {
    let [one, other] = clients();
    let early = spawn_nested(detecting_mutex(&one, "x"), 1, detecting_mutex(&one, "y"));
    let late = spawn_nested(detecting_mutex(&other, "y"), 20, other.mutex("x").unwrap());
    assert_eq!(victims([early, late]).await, [true, false]);
}

/// Each reader waits for the writer, which waits for both readers. Failing the writer resolves both
/// cycles, so it is the victim even though it has waited longest.
#[tokio::test(start_paused = true)]
async fn the_victim_is_the_waiter_that_unblocks_the_most() {
    let [hub, one, other] = clients();
    let shared = |client: &Client| client.rwlock("shared").unwrap();
    let reader = |client: &Client| {
        spawn_nested(shared(client).reader().clone(), 2, detecting_mutex(client, "hub"))
    };
    let writer = spawn_nested(
        detecting_mutex(&hub, "hub"),
        1,
        shared(&hub).writer().clone().fail_on_deadlock(),
    );
    assert_eq!(victims([writer, reader(&one), reader(&other)]).await, [true, false, false]);
}

#[tokio::test(start_paused = true)]
async fn unrelated_tasks_in_one_process_are_not_a_deadlock() {
    let [one, other] = clients();
    let _held =
        [detecting_mutex(&one, "x").lock().await, detecting_mutex(&other, "y").lock().await];
    let waiting = spawn_nested(detecting_mutex(&one, "p"), 1, detecting_mutex(&one, "y"));
    let opposite = spawn_nested(detecting_mutex(&other, "q"), 1, detecting_mutex(&other, "x"));
    assert_no_deadlock(&one, &[&waiting, &opposite]).await;
}

#[tokio::test(start_paused = true)]
async fn a_spawned_task_does_not_inherit_the_outer_hold() {
    let [one, other] = clients();
    let opposite = spawn_nested(detecting_mutex(&other, "y"), 1, detecting_mutex(&other, "x"));
    let (x, y) = (detecting_mutex(&one, "x"), detecting_mutex(&one, "y"));
    let work = async |_: &Guard| {
        let spawned = spawn_nested(detecting_mutex(&one, "p"), 1, y);
        assert_no_deadlock(&one, &[&spawned, &opposite]).await;
    };
    x.run(work).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_later_holder_is_not_mistaken_for_the_outer_hold() {
    let [one, other] = clients();
    let first = detecting_mutex(&one, "x").lock().await.unwrap();
    let outer_holds = [OuterHold::from(&first), OuterHold::new(first.key().clone(), first.fence())];
    // The lock is handed to the client's next task, which reuses the same claim.
    let (x, y) = (detecting_mutex(&one, "x"), detecting_mutex(&one, "y"));
    let mut next = Box::pin(x.lock());
    assert!(futures::poll!(&mut next).is_pending());
    drop(first);
    let handed_over = next.await.unwrap();
    let opposite = spawn_nested(detecting_mutex(&other, "y"), 1, detecting_mutex(&other, "x"));
    advance_time(Duration::from_secs(2)).await;
    let wait = |outer: &OuterHold| {
        let y = y.clone();
        tokio::spawn(inside([outer.clone()], async move { y.lock().await.map(drop) }))
    };
    let stale = wait(&outer_holds[0]);
    assert_no_deadlock(&one, &[&stale, &opposite]).await;
    opposite.abort();
    drop(handed_over);
    assert_eq!(victims([stale]).await, [false]);

    let _later = x.lock().await.unwrap();
    let opposite = spawn_nested(detecting_mutex(&other, "y"), 1, detecting_mutex(&other, "x"));
    advance_time(Duration::from_secs(2)).await;
    assert_no_deadlock(&one, &[&wait(&outer_holds[1]), &opposite]).await;
}

/// The store has neither the outer hold's fencing token nor the inner wait's claim, because both
/// only exist in the client.
#[tokio::test(start_paused = true)]
async fn detection_covers_local_handovers_and_local_queues() {
    let [one, other] = clients();
    let opposite = spawn_nested(detecting_mutex(&other, "y"), 3, other.mutex("x").unwrap());
    let first = detecting_mutex(&one, "x").lock().await.unwrap();
    let handed_over = spawn_nested(detecting_mutex(&one, "x"), 2, detecting_mutex(&one, "y"));
    tokio::task::yield_now().await;
    let fence = first.fence();
    drop(first);
    let queued = spawn_nested(detecting_mutex(&one, "p"), 1, detecting_mutex(&one, "y"));
    advance_time(Duration::from_secs(1)).await;
    let line = one.store().inspect(detecting_mutex(&one, "x").key()).await.unwrap();
    assert_eq!(line.holders[0].fence, Some(fence), "the hold should be handed over locally");
    assert_eq!(victims([handed_over, queued, opposite]).await, [true, false, false]);
}

#[tokio::test(start_paused = true)]
async fn a_semaphore_deadlocks_only_if_all_holders_are_blocked() {
    let [client] = clients();
    let slot = || client.semaphore("pool", 3).unwrap().units(1).unwrap().fail_on_deadlock();
    let active = slot().lock().await.unwrap();
    let (one, other) = (spawn_nested(slot(), 1, slot()), spawn_nested(slot(), 1, slot()));
    assert_no_deadlock(&client, &[&one, &other]).await;
    let inner = slot();
    let last = tokio::spawn(async move { inside([&active], inner.lock()).await.map(drop) });
    assert_eq!(victims([one, other, last]).await.iter().filter(|failed| **failed).count(), 1);
}

#[tokio::test(start_paused = true)]
async fn detection_covers_the_keys_that_lock_all_holds() {
    let [one, other] = clients();
    let [x, y] = ["x", "y"].map(|key| other.mutex(key).unwrap());
    let mut busy = y.lock().await.unwrap();
    let locks = ["y", "x"].map(|key| detecting_mutex(&one, key));
    let all = tokio::spawn(async move { one.lock_all(locks).await.map(drop) });
    // Starve `lock_all` until it resorts to holding x while it waits for y.
    for next in [&x, &y, &x, &y] {
        advance_time(Duration::from_secs(5)).await;
        drop(std::mem::replace(&mut busy, next.lock().await.unwrap()));
    }
    advance_time(Duration::from_secs(5)).await;
    let opposite = tokio::spawn(async move { inside([&busy], x.lock()).await.map(drop) });
    assert_eq!(victims([all, opposite]).await, [true, false]);
}

#[tokio::test(start_paused = true)]
async fn a_cycle_that_no_longer_exists_is_not_reported() {
    let [one, other] = clients();
    let waiting = spawn_nested(detecting_mutex(&one, "x"), 1, one.mutex("y").unwrap());
    let _opposite = spawn_nested(detecting_mutex(&other, "y"), 1, other.mutex("x").unwrap());
    advance_time(LONG).await;
    let (store, y) = (one.store().as_ref(), detecting_mutex(&one, "y"));
    let old = WaitGraph::read(store, "", LONG).await.unwrap();
    assert_eq!(old.why(y.key()).deadlock().len(), 2);
    let x = detecting_mutex(&one, "x");
    let waiter = old.lines[x.key()].waiters[0].claim.unwrap();
    assert!(store.revoke(x.key(), &waiter).await.unwrap());
    assert_eq!(old.why_now(store, y.key()).await.unwrap().deadlock(), []);
    waiting.abort();
}

#[tokio::test(start_paused = true)]
async fn a_stale_graph_still_identifies_the_last_waiter() {
    let [one, other] = clients();
    let _waiting = spawn_nested(detecting_mutex(&one, "x"), 1, one.mutex("y").unwrap());
    let _opposite = spawn_nested(detecting_mutex(&other, "y"), 2, other.mutex("x").unwrap());
    advance_time(LONG).await;
    let store = one.store().as_ref();
    let old = WaitGraph::read(store, "", LONG).await.unwrap();
    advance_time(Duration::from_secs(5)).await;
    for key in ["x", "y"] {
        let why = old.clone().why_now(store, detecting_mutex(&one, key).key()).await.unwrap();
        assert_eq!(why.last_of_deadlock().unwrap().owner.as_str(), "p1", "starting from {key}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_short_wait_does_not_publish_a_notice() {
    let [one, other] = clients();
    let held = detecting_mutex(&other, "y").lock().await.unwrap();
    let waiting = spawn_nested(detecting_mutex(&one, "x"), 0, detecting_mutex(&one, "y"));
    let notices = async || one.store().keys("leasehold:").await.unwrap().len();
    advance_time(Duration::from_millis(90)).await;
    assert_eq!(notices().await, 0);
    advance_time(Duration::from_millis(20)).await;
    assert_eq!(notices().await, 1);
    drop(held);
    assert_eq!(victims([waiting]).await, [false]);
}

#[test]
fn one_of_two_deadlocked_threads_is_the_victim() {
    let (client, barrier) =
        (blocking::Client::open("memory:").unwrap(), std::sync::Barrier::new(2));
    let [x, y] = ["x", "y"].map(|key| client.mutex(key).unwrap().fail_on_deadlock());
    let inner = |lock: &blocking::Lock| {
        barrier.wait();
        lock.lock().err().map(|error| error.kind())
    };
    let kinds = std::thread::scope(|threads| {
        let other = threads.spawn(|| y.run(|_| inner(&x)).unwrap());
        let guard = x.lock().unwrap();
        let own = blocking::inside([&guard], || inner(&y));
        drop(guard);
        [own, other.join().unwrap()]
    });
    assert!(kinds.contains(&None) && kinds.contains(&Some(ErrorKind::Deadlock)), "{kinds:?}");
}
