//! Tests of the renewal statistics that a client records, on the in-memory store.

use std::sync::Arc;
use std::time::Duration;

use leasehold::stores::Memory;
use leasehold::{Client, Experience, Guard, clock};
use leasehold_torture::chaos::{Call, Chaos, Fault};

const MINUTE: Duration = Duration::from_mins(1);

struct Holder {
    store: Chaos,
    client: Client,
}

impl Holder {
    /// A holder with a simulated clock.
    fn new() -> Self {
        clock::simulate();
        let store = Chaos::new(Arc::new(Memory::new()));
        let builder = Client::builder().shared_store(Arc::new(store.clone()));
        Self { store, client: builder.ttl(Duration::from_secs(3)).build().unwrap() }
    }

    async fn lock(&self) -> Guard {
        self.client.mutex("k").unwrap().lock().await.unwrap()
    }

    /// Waits for a renewal that starts after this call to complete.
    async fn renewed(&self) {
        self.store.arrived(Call::Renew, self.store.count(Call::Renew) + 2).await;
    }

    async fn recorded(&self) -> Experience {
        self.client.remember("k", MINUTE).await.unwrap();
        self.client.experience("k").await.unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn a_retried_renewal_counts_as_a_recovery() {
    let alice = Holder::new();
    let _guard = alice.lock().await;
    alice.store.once(Call::Renew, Fault::Fail);
    alice.renewed().await;
    alice.renewed().await;
    let seen = alice.recorded().await;
    assert_eq!((seen.losses, seen.recoveries), (0, 1));
}

/// Regression test: the session expired before its holds were examined, so only pauses shorter than
/// the TTL were recorded.
#[tokio::test(start_paused = true)]
async fn a_pause_longer_than_the_ttl_is_recorded() {
    let alice = Holder::new();
    let guard = alice.lock().await;
    alice.renewed().await;
    tokio::time::advance(MINUTE).await;
    guard.cancellation().cancelled().await;
    let seen = alice.recorded().await;
    assert_eq!((seen.losses, seen.recoveries), (1, 0));
    assert!(seen.delays.greatest() > MINUTE / 2, "{seen:?}");
}

/// Regression test: the first renewal after an outage was counted as delayed by the whole time
/// since the outage.
#[tokio::test(start_paused = true)]
async fn an_outage_does_not_count_as_a_renewal_delay() {
    let alice = Holder::new();
    let guard = alice.lock().await;
    alice.store.always(Call::Renew, Fault::Fail);
    guard.cancellation().cancelled().await;
    drop(guard);
    // sleep: the clock is simulated.
    tokio::time::sleep(MINUTE).await;
    alice.store.heal();
    let _guard = alice.lock().await;
    alice.renewed().await;
    let seen = alice.recorded().await;
    assert_eq!((seen.losses, seen.recoveries), (1, 0));
    assert!(seen.delays.greatest() < MINUTE / 2, "{seen:?}");
}

/// The TTL recommendation only considers holders.
#[tokio::test(start_paused = true)]
async fn a_lost_queue_position_does_not_count_as_a_loss() {
    let alice = Holder::new();
    let bob = Client::builder().shared_store(Arc::new(alice.store.clone())).ttl(60 * MINUTE);
    let _guard = bob.build().unwrap().mutex("k").unwrap().lock().await.unwrap();
    let mutex = alice.client.mutex("k").unwrap();
    let waiting = tokio::spawn(async move { mutex.lock().await });
    alice.store.arrived(Call::Changed, 1).await;
    alice.store.always(Call::Renew, Fault::Fail);
    // sleep: the clock is simulated.
    tokio::time::sleep(MINUTE).await;
    waiting.abort();
    assert_eq!(alice.recorded().await.losses, 0);
}
