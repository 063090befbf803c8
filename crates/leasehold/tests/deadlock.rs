//! Waits inside holds: which of them are a deadlock, who learns of it, and who gives way.

use std::time::Duration;

use futures::future::join_all;
use leasehold::internal::WaitGraph;
use leasehold::stores::Memory;
use leasehold::{Client, ErrorKind, Guard, Lock, Note, OuterHold, Result};
use leasehold::{blocking, clock, inside};
use tokio::task::JoinHandle;

use crate::errors::Log;

/// Each waiter has looked several times after this.
const LONG: Duration = Duration::from_mins(2);

/// Programs of one store, under the clock of the test.
fn programs<const N: usize>() -> [Client; N] {
    clock::simulate();
    let store = Memory::new();
    let client = |at| Client::builder().store(store.clone()).owner(&format!("p{at}")).build();
    std::array::from_fn(|at| client(at).unwrap())
}

async fn pass(time: Duration) {
    // sleep: the clock is paused, and the order of the waits is the subject.
    tokio::time::sleep(time).await;
}

fn failing(client: &Client, key: &str) -> Lock {
    client.mutex(key).unwrap().fail_on_deadlock()
}

/// A task that takes `outer`, and asks for `inner` inside it after so many seconds.
fn nested(outer: Lock, seconds: u64, inner: Lock) -> JoinHandle<Result<()>> {
    tokio::spawn(async move {
        let guard = outer.lock().await?;
        pass(Duration::from_secs(seconds)).await;
        inside([&guard], inner.lock()).await.map(drop)
    })
}

/// Which of the tasks gave way. The others must succeed.
async fn gave_way(tasks: impl IntoIterator<Item = JoinHandle<Result<()>>>) -> Vec<bool> {
    let ended = tokio::time::timeout(LONG, join_all(tasks)).await.expect("it goes on");
    let failed = |outcome: Result<()>| {
        outcome.inspect_err(|error| assert_eq!(error.kind(), ErrorKind::Deadlock)).is_err()
    };
    ended.into_iter().map(|task| failed(task.unwrap())).collect()
}

async fn deadlocks(client: &Client) -> Vec<Vec<String>> {
    let graph = WaitGraph::read(client.store().as_ref(), "", LONG).await.unwrap();
    let keys = |why: leasehold::Why| why.links.iter().map(|link| link.key.to_string()).collect();
    let mut all: Vec<Vec<String>> = graph.deadlocks().into_iter().map(keys).collect();
    all.sort();
    all
}

/// Fails if a task ends, or if the store shows a deadlock.
async fn all_is_well(client: &Client, tasks: &[&JoinHandle<Result<()>>]) {
    pass(LONG).await;
    assert!(tasks.iter().all(|task| !task.is_finished()), "a wait has ended");
    assert_eq!(deadlocks(client).await, [[""; 0]; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_circle_of_scopes_is_seen_logged_and_goes_on() {
    let log = Log::default();
    let writer = log.clone();
    let subscriber = tracing_subscriber::fmt().with_writer(move || writer.clone()).finish();
    // With one subscriber alone, the thread of another test may switch the warning off.
    let _second = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new());
    let _follows = tracing::subscriber::set_default(subscriber);
    let [one, other] = programs();
    let note = "n".repeat(Note::MAX_BYTES);
    let cross = async |client: &Client, outer: &str, seconds, inner: &str| {
        let [outer, inner] =
            [outer, inner].map(|key| client.mutex(key).unwrap().note(&note).unwrap());
        let work = async |_: &Guard| {
            pass(Duration::from_secs(seconds)).await;
            inner.lock().await
        };
        outer.run(work).await.map(drop)
    };
    let looking = async {
        pass(LONG).await;
        let why = one.why("x", "").await.unwrap();
        assert!(why.deadlock().iter().map(|link| link.key.as_str()).eq(["x", "y"]));
        let closing = why.last_of_deadlock().unwrap();
        assert_eq!((closing.owner.as_str(), closing.note.as_str()), ("p1", note.as_str()));
    };
    tokio::select! {
        ended = cross(&one, "x", 1, "y") => panic!("{ended:?}"),
        ended = cross(&other, "y", 2, "x") => panic!("{ended:?}"),
        () = looking => {}
    }
    let warning = r#"part of a deadlock: "x" is held by p0, and "y" is held by p1"#;
    assert_eq!(log.text().matches(warning).count(), 2, "once for each: {}", log.text());
    pass(LONG).await;
    assert_eq!(one.store().keys("").await.unwrap(), [], "a notice is left");
}

#[tokio::test(start_paused = true)]
async fn one_wait_of_each_circle_gives_way() {
    let [p, q, r] = programs();
    let ring = |keys: [&str; 3]| {
        let next = |(at, client): (usize, &Client)| {
            nested(failing(client, keys[at]), 1, failing(client, keys[(at + 1) % 3]))
        };
        [&p, &q, &r].into_iter().enumerate().map(next).collect::<Vec<_>>()
    };
    let behind = nested(failing(&p, "behind"), 1, failing(&p, "a"));
    let (first, second) = (ring(["a", "b", "c"]), ring(["d", "e", "f"]));
    pass(Duration::from_millis(1_200)).await;
    assert_eq!(deadlocks(&p).await, [["a", "b", "c"], ["d", "e", "f"]]);
    for circle in [first, second] {
        assert_eq!(gave_way(circle).await.iter().filter(|failed| **failed).count(), 1);
    }
    assert_eq!(gave_way([behind]).await, [false]);
}

#[tokio::test(start_paused = true)]
async fn only_a_wait_that_allows_it_gives_way() {
    let [one, other] = programs();
    let early = nested(failing(&one, "x"), 1, failing(&one, "y"));
    let closing = nested(failing(&other, "y"), 20, other.mutex("x").unwrap());
    assert_eq!(gave_way([early, closing]).await, [true, false]);
}

/// Each reader waits for the writer, and the writer for both. Its error is enough, although its
/// wait is the oldest.
#[tokio::test(start_paused = true)]
async fn the_wait_that_frees_the_most_gives_way() {
    let [hub, one, other] = programs();
    let shared = |client: &Client| client.rwlock("shared").unwrap();
    let reader =
        |client: &Client| nested(shared(client).reader().clone(), 2, failing(client, "hub"));
    let writer = nested(failing(&hub, "hub"), 1, shared(&hub).writer().clone().fail_on_deadlock());
    assert_eq!(gave_way([writer, reader(&one), reader(&other)]).await, [true, false, false]);
}

#[tokio::test(start_paused = true)]
async fn unrelated_tasks_of_a_process_are_no_deadlock() {
    let [one, other] = programs();
    let _held = [failing(&one, "x").lock().await, failing(&other, "y").lock().await];
    let waits = nested(failing(&one, "p"), 1, failing(&one, "y"));
    let crosses = nested(failing(&other, "q"), 1, failing(&other, "x"));
    all_is_well(&one, &[&waits, &crosses]).await;
}

#[tokio::test(start_paused = true)]
async fn a_task_that_a_scope_spawns_is_not_inside_it() {
    let [one, other] = programs();
    let crosses = nested(failing(&other, "y"), 1, failing(&other, "x"));
    let (x, y) = (failing(&one, "x"), failing(&one, "y"));
    let work = async |_: &Guard| {
        let spawned = nested(failing(&one, "p"), 1, y);
        all_is_well(&one, &[&spawned, &crosses]).await;
    };
    x.run(work).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_later_holder_is_not_taken_for_the_named_one() {
    let [one, other] = programs();
    let first = failing(&one, "x").lock().await.unwrap();
    let names = [OuterHold::from(&first), OuterHold::new(first.key().clone(), first.fence())];
    // The next task of the client gets the same claim.
    let (x, y) = (failing(&one, "x"), failing(&one, "y"));
    let mut next = Box::pin(x.lock());
    assert!(futures::poll!(&mut next).is_pending());
    drop(first);
    let passed = next.await.unwrap();
    let crosses = nested(failing(&other, "y"), 1, failing(&other, "x"));
    pass(Duration::from_secs(2)).await;
    let wait = |name: &OuterHold| {
        let y = y.clone();
        tokio::spawn(inside([name.clone()], async move { y.lock().await.map(drop) }))
    };
    let stale = wait(&names[0]);
    all_is_well(&one, &[&stale, &crosses]).await;
    crosses.abort();
    drop(passed);
    assert_eq!(gave_way([stale]).await, [false]);

    let _later = x.lock().await.unwrap();
    let crosses = nested(failing(&other, "y"), 1, failing(&other, "x"));
    pass(Duration::from_secs(2)).await;
    all_is_well(&one, &[&wait(&names[1]), &crosses]).await;
}

/// The store knows neither the fence of the outer hold nor the claim of the inner wait.
#[tokio::test(start_paused = true)]
async fn a_passed_hold_and_a_wait_in_the_queue_count() {
    let [one, other] = programs();
    let crosses = nested(failing(&other, "y"), 3, other.mutex("x").unwrap());
    let first = failing(&one, "x").lock().await.unwrap();
    let passed = nested(failing(&one, "x"), 2, failing(&one, "y"));
    tokio::task::yield_now().await;
    let fence = first.fence();
    drop(first);
    let stands_in_line = nested(failing(&one, "p"), 1, failing(&one, "y"));
    pass(Duration::from_secs(1)).await;
    let line = one.store().inspect(failing(&one, "x").key()).await.unwrap();
    assert_eq!(line.holders[0].fence, Some(fence), "the hold was not passed on");
    assert_eq!(gave_way([passed, stands_in_line, crosses]).await, [true, false, false]);
}

#[tokio::test(start_paused = true)]
async fn a_semaphore_counts_only_if_all_its_holders_are_stuck() {
    let [client] = programs();
    let slot = || client.semaphore("pool", 3).unwrap().units(1).unwrap().fail_on_deadlock();
    let works = slot().lock().await.unwrap();
    let (one, other) = (nested(slot(), 1, slot()), nested(slot(), 1, slot()));
    all_is_well(&client, &[&one, &other]).await;
    let inner = slot();
    let last = tokio::spawn(async move { inside([&works], inner.lock()).await.map(drop) });
    assert_eq!(gave_way([one, other, last]).await.iter().filter(|failed| **failed).count(), 1);
}

#[tokio::test(start_paused = true)]
async fn lock_all_names_the_keys_that_it_keeps() {
    let [one, other] = programs();
    let [x, y] = ["x", "y"].map(|key| other.mutex(key).unwrap());
    let mut busy = y.lock().await.unwrap();
    let locks = ["y", "x"].map(|key| failing(&one, key));
    let all = tokio::spawn(async move { one.lock_all(locks).await.map(drop) });
    // The call is passed over until it keeps x while it waits for y.
    for next in [&x, &y, &x, &y] {
        pass(Duration::from_secs(5)).await;
        drop(std::mem::replace(&mut busy, next.lock().await.unwrap()));
    }
    pass(Duration::from_secs(5)).await;
    let crosses = tokio::spawn(async move { inside([&busy], x.lock()).await.map(drop) });
    assert_eq!(gave_way([all, crosses]).await, [true, false]);
}

#[tokio::test(start_paused = true)]
async fn a_circle_that_has_ended_since_it_was_read_is_none() {
    let [one, other] = programs();
    let waits = nested(failing(&one, "x"), 1, one.mutex("y").unwrap());
    let _crosses = nested(failing(&other, "y"), 1, other.mutex("x").unwrap());
    pass(LONG).await;
    let (store, y) = (one.store().as_ref(), failing(&one, "y"));
    let old = WaitGraph::read(store, "", LONG).await.unwrap();
    assert_eq!(old.why(y.key()).deadlock().len(), 2);
    let x = failing(&one, "x");
    let waiter = old.lines[x.key()].waiters[0].claim.unwrap();
    assert!(store.revoke(x.key(), &waiter).await.unwrap());
    assert_eq!(old.why_now(store, y.key()).await.unwrap().deadlock(), []);
    waits.abort();
}

#[tokio::test(start_paused = true)]
async fn an_old_graph_names_the_waiter_that_came_last() {
    let [one, other] = programs();
    let _waits = nested(failing(&one, "x"), 1, one.mutex("y").unwrap());
    let _crosses = nested(failing(&other, "y"), 2, other.mutex("x").unwrap());
    pass(LONG).await;
    let store = one.store().as_ref();
    let old = WaitGraph::read(store, "", LONG).await.unwrap();
    pass(Duration::from_secs(5)).await;
    for key in ["x", "y"] {
        let why = old.clone().why_now(store, failing(&one, key).key()).await.unwrap();
        assert_eq!(why.last_of_deadlock().unwrap().owner.as_str(), "p1", "asked for {key}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_short_wait_posts_no_notice() {
    let [one, other] = programs();
    let held = failing(&other, "y").lock().await.unwrap();
    let waits = nested(failing(&one, "x"), 0, failing(&one, "y"));
    let notices = async || one.store().keys("leasehold:").await.unwrap().len();
    pass(Duration::from_millis(90)).await;
    assert_eq!(notices().await, 0);
    pass(Duration::from_millis(20)).await;
    assert_eq!(notices().await, 1);
    drop(held);
    assert_eq!(gave_way([waits]).await, [false]);
}

#[test]
fn one_of_two_threads_gives_way() {
    let (client, met) = (blocking::Client::open("memory:").unwrap(), std::sync::Barrier::new(2));
    let [x, y] = ["x", "y"].map(|key| client.mutex(key).unwrap().fail_on_deadlock());
    let inner = |lock: &blocking::Lock| {
        met.wait();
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
