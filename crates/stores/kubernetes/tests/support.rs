//! The parts that the tests share.

use std::time::Duration;

use futures::future::LocalBoxFuture;
use leasehold::{Client, Key};
use leasehold_testbed::Kubernetes;

/// Only a test that fails waits for so long.
const PATIENCE: Duration = Duration::from_secs(90);

/// A case that needs an API server.
type Case = for<'a> fn(&'a Kubernetes) -> LocalBoxFuture<'a, ()>;

/// Runs each case on a thread of its own, because `kubectl` blocks. Clients renew on a worker.
pub(crate) fn side_by_side(cluster: &Kubernetes, cases: &[Case]) {
    std::thread::scope(|scope| {
        for case in cases {
            scope.spawn(move || {
                let mut runtime = tokio::runtime::Builder::new_multi_thread();
                runtime.worker_threads(1).enable_all().build().unwrap().block_on(case(cluster));
            });
        }
    });
}

pub(crate) fn key(text: &str) -> Key {
    Key::new(text).unwrap()
}

pub(crate) fn client(url: &str, owner: &str, ttl: Duration) -> Client {
    Client::builder().url(url).owner(owner).ttl(ttl).build().unwrap()
}

pub(crate) async fn soon<F: IntoFuture>(step: F) -> F::Output {
    tokio::time::timeout(PATIENCE, step).await.expect("it hangs")
}

/// Asks again and again until the answer is yes.
pub(crate) async fn until(what: &str, mut is_so: impl AsyncFnMut() -> bool) {
    let asking = async {
        while !is_so().await {
            // sleep: no event tells of it.
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    assert!(tokio::time::timeout(PATIENCE, asking).await.is_ok(), "it never happens: {what}");
}
