//! Tests of the contention reports about a client's local queue, on a simulated clock.

use std::sync::Arc;
use std::time::Duration;

use leasehold::internal::Contention;
use leasehold::stores::Memory;
use leasehold::{Client, Guard, Key, TransferOptions, clock};
use leasehold_torture::chaos::{Call, Chaos, Fault};
use tokio::task::JoinSet;

/// Returns a client with its fault injector, and a second client that holds `k`.
async fn start() -> (Chaos, Client, Client, Guard) {
    clock::simulate();
    let store = Memory::new();
    let chaos = Chaos::new(Arc::new(store.clone()));
    let web = Client::builder().shared_store(Arc::new(chaos.clone())).owner("web");
    let other = Client::builder().store(store).build().unwrap();
    let held = other.mutex("k").unwrap().lock().await.unwrap();
    (chaos, web.build().unwrap(), other, held)
}

/// Spawns callers that each hold the key for ten seconds.
fn callers(client: &Client, key: &str, count: usize) -> JoinSet<()> {
    let mutexes = vec![client.mutex(key).unwrap(); count].into_iter();
    let call = |mutex: leasehold::Lock| async move {
        let _held = mutex.lock().await.unwrap();
        elapse(10).await;
    };
    mutexes.map(call).collect()
}

async fn elapse(seconds: u64) {
    // sleep: the clock is simulated.
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

/// Returns, for each owner, the number of callers waiting for `k` and their longest wait in
/// seconds.
async fn seen(client: &Client) -> Vec<(usize, u64)> {
    let (store, key) = (client.store().as_ref(), Key::new("k").unwrap());
    let callers = Contention::read(store).await.callers(&key, &store.inspect(&key).await.unwrap());
    callers.iter().map(|it| (it.count, it.longest_wait.unwrap().as_secs())).collect()
}

#[tokio::test(start_paused = true)]
async fn the_longest_wait_is_measured_from_the_original_call() {
    let (_, web, other, held) = start().await;
    drop(held);
    let _tasks = callers(&web, "k", 8);
    elapse(18).await;
    assert_eq!(seen(&other).await, [(6, 17)]);
    elapse(50).await;
    assert_eq!(seen(&other).await, [(1, 67)]);
    elapse(5).await;
    assert_eq!(other.store().keys("leasehold:").await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn short_waits_and_a_lone_waiter_send_no_report() {
    let (chaos, web, _other, _held) = start().await;
    let crowd = callers(&web, "k", 40);
    elapse(1).await;
    drop(crowd);
    let _standby = callers(&web, "k", 1);
    elapse(60).await;
    assert_eq!(chaos.count(Call::Open), 1);
}

#[tokio::test(start_paused = true)]
async fn a_thousand_keys_share_one_report_of_the_busiest() {
    let (chaos, web, other, _held) = start().await;
    let _many: Vec<_> = (0..1_000).map(|key| callers(&web, &key.to_string(), 3)).collect();
    let _worst = callers(&web, "k", 9);
    elapse(8).await;
    assert_eq!(seen(&other).await[0].0, 9);
    assert_eq!(chaos.count(Call::Open), 3, "expected the client's session and two reports");
}

#[tokio::test(start_paused = true)]
async fn a_hanging_report_does_not_delay_callers() {
    let (chaos, web, _other, held) = start().await;
    let (began, tasks) = (clock::now(), callers(&web, "k", 4));
    elapse(1).await;
    chaos.always(Call::Open, Fault::Freeze);
    drop(held);
    tasks.join_all().await;
    web.close().await.unwrap();
    assert!(chaos.count(Call::Open) > 1);
    assert_eq!(clock::now().since(began).as_secs(), 41);
}

#[tokio::test(start_paused = true)]
async fn a_stale_report_counts_once_allows_transfers_and_expires() {
    let (chaos, web, other, held) = start().await;
    chaos.always(Call::Close, Fault::Fail);
    let mut tasks = callers(&web, "k", 4);
    elapse(8).await;
    assert_eq!(seen(&other).await[0].0, 4);
    tasks.shutdown().await;
    drop(held);
    elapse(1).await;
    let key = Key::new("k").unwrap();
    let queued = async || Contention::read(other.store().as_ref()).await.queued(&key);
    assert_eq!((queued().await, seen(&other).await), (Some(3), vec![]));
    let target = Client::open("memory:").unwrap();
    let mut options = TransferOptions::default();
    (options.allow_lower_fences, options.rehearsal) = (true, true);
    other.transfer_to(&target, options).await.unwrap();
    elapse(15).await;
    assert_eq!(queued().await, None);
}
