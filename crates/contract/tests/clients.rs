//! Helpers that build clients on a fault-injecting store and wait for them.

use std::sync::Arc;
use std::time::Duration;

use leasehold::{Client, ClientBuilder};
use leasehold_torture::chaos::Chaos;

pub(crate) const TTL: Duration = Duration::from_secs(3);
/// The timeout for anything that a test expects to happen.
pub(crate) const SOON: Duration = Duration::from_secs(20);

pub(crate) fn client_for(store: &Chaos) -> ClientBuilder {
    Client::builder().shared_store(Arc::new(store.clone())).ttl(TTL)
}

pub(crate) async fn soon<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(SOON, future).await.expect("timed out")
}

/// Lets all tasks run. The paused clock does not advance while any task is runnable.
pub(crate) async fn run_tasks() {
    for _ in 0..1000 {
        tokio::task::yield_now().await;
    }
}
