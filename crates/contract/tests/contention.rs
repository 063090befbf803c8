//! The reports about the callers in a client's queue, on a simulated clock.

use std::sync::Arc;
use std::time::Duration;

use leasehold::internal::Contention;
use leasehold::stores::Memory;
use leasehold::{Client, Guard, Key, TransferOptions, clock};
use leasehold_torture::chaos::{Call, Chaos, Fault};
use tokio::task::JoinSet;

/// A client whose callers wait, with its way to the store, and another client that holds `k`.
async fn start() -> (Chaos, Client, Client, Guard) {
    clock::simulate();
    let store = Memory::new();
    let chaos = Chaos::new(Arc::new(store.clone()));
    let web = Client::builder().shared_store(Arc::new(chaos.clone())).owner("web");
    let other = Client::builder().store(store).build().unwrap();
    let held = other.mutex("k").unwrap().lock().await.unwrap();
    (chaos, web.build().unwrap(), other, held)
}

/// Callers that each hold the key for ten seconds.
fn callers(client: &Client, key: &str, count: usize) -> JoinSet<()> {
    let mutexes = vec![client.mutex(key).unwrap(); count].into_iter();
    let call = |mutex: leasehold::Lock| async move {
        let _held = mutex.lock().await.unwrap();
        pass(10).await;
    };
    mutexes.map(call).collect()
}

async fn pass(seconds: u64) {
    // sleep: the clock is simulated.
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

/// For each owner, the callers that wait for `k`, and the seconds of the longest wait.
async fn seen(client: &Client) -> Vec<(usize, u64)> {
    let (store, key) = (client.store().as_ref(), Key::new("k").unwrap());
    let callers = Contention::read(store).await.callers(&key, &store.inspect(&key).await.unwrap());
    callers.iter().map(|it| (it.count, it.longest_wait.unwrap().as_secs())).collect()
}

#[tokio::test(start_paused = true)]
async fn the_longest_wait_counts_from_the_call_to_the_last_caller() {
    let (_, web, other, held) = start().await;
    drop(held);
    let _tasks = callers(&web, "k", 8);
    pass(18).await;
    assert_eq!(seen(&other).await, [(6, 17)]);
    pass(50).await;
    assert_eq!(seen(&other).await, [(1, 67)]);
    pass(5).await;
    assert_eq!(other.store().keys("leasehold:").await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn short_waits_and_a_lone_waiter_send_no_report() {
    let (chaos, web, _other, _held) = start().await;
    let crowd = callers(&web, "k", 40);
    pass(1).await;
    drop(crowd);
    let _standby = callers(&web, "k", 1);
    pass(60).await;
    assert_eq!(chaos.count(Call::Open), 1);
}

#[tokio::test(start_paused = true)]
async fn a_thousand_keys_share_one_report_that_has_the_worst() {
    let (chaos, web, other, _held) = start().await;
    let _many: Vec<_> = (0..1_000).map(|key| callers(&web, &key.to_string(), 3)).collect();
    let _worst = callers(&web, "k", 9);
    pass(8).await;
    assert_eq!(seen(&other).await[0].0, 9);
    assert_eq!(chaos.count(Call::Open), 3, "the session of the client, and two reports");
}

#[tokio::test(start_paused = true)]
async fn a_report_that_hangs_delays_no_caller() {
    let (chaos, web, _other, held) = start().await;
    let (began, tasks) = (clock::now(), callers(&web, "k", 4));
    pass(1).await;
    chaos.always(Call::Open, Fault::Freeze);
    drop(held);
    tasks.join_all().await;
    web.close().await.unwrap();
    assert!(chaos.count(Call::Open) > 1);
    assert_eq!(clock::now().since(began).as_secs(), 41);
}

#[tokio::test(start_paused = true)]
async fn a_leftover_report_counts_once_stops_no_move_and_lapses() {
    let (chaos, web, other, held) = start().await;
    chaos.always(Call::Close, Fault::Fail);
    let mut tasks = callers(&web, "k", 4);
    pass(8).await;
    assert_eq!(seen(&other).await[0].0, 4);
    tasks.shutdown().await;
    drop(held);
    pass(1).await;
    let key = Key::new("k").unwrap();
    let queued = async || Contention::read(other.store().as_ref()).await.queued(&key);
    assert_eq!((queued().await, seen(&other).await), (Some(3), vec![]));
    let target = Client::open("memory:").unwrap();
    let mut options = TransferOptions::default();
    (options.allow_lower_fences, options.rehearsal) = (true, true);
    other.transfer_to(&target, options).await.unwrap();
    pass(15).await;
    assert_eq!(queued().await, None);
}
