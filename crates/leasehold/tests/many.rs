//! A wait for several keys starves neither others nor itself.

use std::time::Duration;

use futures::future::join_all;
use leasehold::stores::Memory;
use leasehold::{Client, Guard, Lock, clock};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::timeout;

const WORK: Duration = Duration::from_mins(1);

/// Makes clients of one store, under the clock of the test.
fn programs() -> impl Fn() -> Client {
    clock::simulate();
    let store = Memory::new();
    move || Client::builder().store(store.clone()).build().unwrap()
}

async fn pass(time: Duration) {
    // sleep: the clock is paused, and the order of the waits is the subject.
    tokio::time::sleep(time).await;
}

fn slot(client: &Client) -> Lock {
    client.semaphore("all", 3).unwrap().units(1).unwrap()
}

/// Programs that take these locks in turn for ever, so that there is always a queue.
fn keep_busy(tasks: &mut JoinSet<()>, locks: impl Iterator<Item = Lock>, work: Duration) {
    for lock in locks {
        tasks.spawn(async move {
            loop {
                lock.run(async |_| pass(work).await).await.unwrap();
            }
        });
    }
}

async fn work_of_tenant(client: Client, tenant: &str) {
    let _guards = client.lock_all([client.mutex(tenant).unwrap(), slot(&client)]).await.unwrap();
    pass(WORK).await;
}

#[tokio::test(start_paused = true)]
async fn the_waiters_of_one_tenant_take_no_slots() {
    let program = programs();
    let big: JoinSet<_> = (0..20).map(|_| work_of_tenant(program(), "tenant/big")).collect();
    for _ in 0..15 {
        pass(Duration::from_secs(1)).await;
        let others = ["tenant/a", "tenant/b"].map(|tenant| work_of_tenant(program(), tenant));
        timeout(WORK + Duration::from_secs(2), join_all(others)).await.expect("they had to wait");
    }
    timeout(WORK * 6, big.join_all()).await.expect("the tenant was slowed down");
}

#[tokio::test(start_paused = true)]
async fn a_key_that_is_used_briefly_is_not_kept_from_its_users() {
    let (program, mut tasks) = (programs(), JoinSet::new());
    keep_busy(&mut tasks, (0..3).map(|_| program().mutex("z").unwrap()), WORK);
    let client = program();
    pass(Duration::from_secs(1)).await;
    let locks = ["a", "z"].map(|key| client.mutex(key).unwrap());
    let both = tokio::spawn(async move { client.lock_all(locks).await.map(drop) });
    let brief = program().mutex("a").unwrap();
    while !both.is_finished() {
        let _guard = brief.lock_within(Duration::from_secs(2)).await.unwrap();
        pass(Duration::from_millis(100)).await;
    }
    both.await.unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn keys_that_are_never_free_are_all_granted_in_the_end() {
    let (program, mut tasks) = (programs(), JoinSet::new());
    let mutexes = |client: &Client| ["a", "z"].map(|key| client.mutex(key).unwrap());
    keep_busy(&mut tasks, (0..3).flat_map(|_| mutexes(&program())), WORK);
    keep_busy(&mut tasks, (0..6).map(|_| slot(&program())), WORK * 7 / 5);
    pass(Duration::from_secs(20)).await;
    let client = program();
    let locks = mutexes(&client).into_iter().chain([slot(&client)]);
    timeout(WORK * 60, client.lock_all(locks)).await.expect("it starves").unwrap();
}

/// Released programs keep each key while they wait for a greater one.
#[tokio::test(start_paused = true)]
async fn programs_that_wait_in_the_order_of_the_keys_make_no_deadlock() {
    let (program, mut tasks) = (programs(), JoinSet::new());
    for client in (0..5).map(|_| program()) {
        tasks.spawn(async move {
            loop {
                let _slot = slot(&client).lock().await.unwrap();
                let _tenant = client.mutex("tenant").unwrap().lock().await.unwrap();
                pass(WORK).await;
            }
        });
    }
    pass(Duration::from_secs(1)).await;
    timeout(WORK * 120, work_of_tenant(program(), "tenant")).await.expect("it never ends");
}

/// Starts `lock_all` for `a` and `z`, while another program holds `z`.
async fn behind_z(client: &Client, other: &Client) -> (JoinHandle<()>, Guard) {
    let busy = other.mutex("z").unwrap().lock().await.unwrap();
    let (client, locks) = (client.clone(), ["z", "a"].map(|key| client.mutex(key).unwrap()));
    let waiting = tokio::spawn(async move {
        for guard in client.lock_all(locks).await.unwrap() {
            guard.release().await.unwrap();
        }
    });
    pass(Duration::from_millis(10)).await;
    (waiting, busy)
}

/// Returns whether such a call holds `a` after 10 ms, and after a further `wait`.
async fn holds_a(client: &Client, other: &Client, wait: Duration) -> [bool; 2] {
    let is_held = async || other.mutex("a").unwrap().try_lock().await.unwrap().is_none();
    let (waiting, busy) = behind_z(client, other).await;
    let at_first = is_held().await;
    pass(wait).await;
    let at_last = is_held().await;
    busy.release().await.unwrap();
    waiting.await.unwrap();
    [at_first, at_last]
}

#[tokio::test(start_paused = true)]
async fn hot_keys_are_taken_in_order_while_waits_are_brief() {
    let program = programs();
    let (client, other) = (program(), program());
    let [brief, long] = [10, 300].map(Duration::from_millis);
    assert_eq!(holds_a(&client, &other, brief).await, [false, false], "nothing is known yet");
    assert_eq!(holds_a(&client, &other, brief).await, [true, true]);
    pass(Duration::from_secs(1)).await;
    assert_eq!(holds_a(&client, &other, long).await, [true, false], "it keeps `a` for a moment");
    assert_eq!(holds_a(&client, &other, brief).await, [false, false], "the last wait was long");
    pass(WORK).await;
    assert_eq!(holds_a(&client, &other, brief).await, [false, false], "the key has cooled");
}

#[tokio::test(start_paused = true)]
async fn a_call_that_gives_up_makes_its_keys_cold() {
    let program = programs();
    let (client, other) = (program(), program());
    holds_a(&client, &other, Duration::ZERO).await;
    let (waiting, busy) = behind_z(&client, &other).await;
    waiting.abort();
    pass(Duration::from_millis(10)).await;
    busy.release().await.unwrap();
    assert_eq!(holds_a(&client, &other, Duration::ZERO).await, [false, false], "after a cancel");

    let busy = other.mutex("z").unwrap().lock().await.unwrap();
    let locks = ["a", "z"].map(|key| client.mutex(key).unwrap());
    client.lock_all_within(locks, Duration::from_millis(100)).await.unwrap_err();
    pass(Duration::from_millis(10)).await;
    busy.release().await.unwrap();
    assert_eq!(holds_a(&client, &other, Duration::ZERO).await, [false, false], "after a timeout");
}

/// Calls for `a` and `z` keep arriving while `z` is held. Meanwhile, the same client also has brief
/// waits for `a`, which must not make the other calls keep it again.
#[tokio::test(start_paused = true)]
async fn many_calls_behind_a_long_hold_leave_the_other_key_free() {
    let program = programs();
    let (client, other) = (program(), program());
    holds_a(&client, &other, Duration::ZERO).await;
    let busy = other.mutex("z").unwrap().lock().await.unwrap();
    let mut calls = JoinSet::new();
    let mut call = |second: &str| {
        let (client, locks) = (client.clone(), ["a", second].map(|key| client.mutex(key).unwrap()));
        calls.spawn(async move { drop(client.lock_all(locks).await.unwrap()) });
    };
    (0..100).for_each(|_| call("z"));
    for round in 0..100 {
        let a = other.mutex("a").unwrap().try_lock().await.unwrap();
        assert!(a.is_some() || round < 10, "`a` is still blocked in round {round}");
        call("b");
        pass(Duration::from_millis(20)).await;
        drop(a);
        pass(Duration::from_millis(20)).await;
        call("z");
        pass(Duration::from_millis(20)).await;
    }
    drop(busy);
    timeout(WORK, calls.join_all()).await.expect("every call gets its keys");
}

#[tokio::test(start_paused = true)]
async fn hot_keys_do_not_deadlock_with_the_opposite_order() {
    let program = programs();
    let (client, other) = (program(), program());
    holds_a(&client, &other, Duration::ZERO).await;
    let (waiting, busy) = behind_z(&client, &other).await;
    let a = other.mutex("a").unwrap();
    assert!(a.try_lock().await.unwrap().is_none(), "the call takes the keys in order");
    drop((a.lock_within(Duration::from_secs(1)).await.unwrap(), busy));
    timeout(Duration::from_secs(1), waiting).await.expect("it never ends").unwrap();
}
