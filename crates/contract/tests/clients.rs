//! Clients of a store with faults, and how the tests wait for them.

use std::sync::Arc;
use std::time::Duration;

use leasehold::{Client, ClientBuilder};
use leasehold_torture::chaos::Chaos;

pub(crate) const TTL: Duration = Duration::from_secs(3);
/// Long enough for everything that should happen.
pub(crate) const SOON: Duration = Duration::from_secs(20);

pub(crate) fn over(store: &Chaos) -> ClientBuilder {
    Client::builder().shared_store(Arc::new(store.clone())).ttl(TTL)
}

pub(crate) async fn soon<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(SOON, future).await.expect("in time")
}

/// Lets all tasks run. Time stands still as long as a task has something to do.
pub(crate) async fn all_run() {
    for _ in 0..1000 {
        tokio::task::yield_now().await;
    }
}
