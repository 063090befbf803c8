//! Helpers that tolerate stalls, because any process on a busy test machine may freeze for seconds.

use std::fmt::Debug;
use std::time::Duration;

use leasehold::{ErrorKind, Result, clock};

/// No store has a shorter timeout.
const MIN_STORE_TIMEOUT: Duration = Duration::from_millis(150);

/// Awaits `step`, and panics if it takes more than a minute.
pub async fn soon<F: IntoFuture>(step: F) -> F::Output {
    tokio::time::timeout(Duration::from_mins(1), step).await.expect("it hangs")
}

/// Adds a request timeout that outlasts a stall, unless the URL already has one.
pub fn patient(url: &str) -> String {
    let limit = match url.split_once(':').map_or("", |(scheme, _)| scheme) {
        _ if url.contains("?timeout=") || url.contains("&timeout=") => return url.to_owned(),
        // Each shard has its own options.
        "shard" if !url.contains('?') => {
            return url.replace(",redis:", "?timeout=10s,redis:") + "?timeout=10s";
        }
        // A client needs most of this time to report that its cluster is down.
        "redis+cluster" | "rediss+cluster" => "6s",
        "postgres" | "postgresql" => "15",
        "etcd" | "etcds" | "mongodb" | "mysql" => "10s",
        scheme if scheme.starts_with("redis") || scheme.starts_with("redlock") => "10s",
        _ => return url.to_owned(),
    };
    format!("{url}{}timeout={limit}", if url.contains('?') { '&' } else { '?' })
}

/// Runs an idempotent request, and retries it after a timeout, because a short TTL shortens most
/// stores' timeouts. An immediate error is returned as is.
pub async fn answer<T, F: Future<Output = Result<T>>>(request: impl Fn() -> F) -> Result<T> {
    let sent = clock::now();
    match soon(request()).await {
        Err(error)
            if error.kind() == ErrorKind::Unavailable
                && clock::now() >= sent + MIN_STORE_TIMEOUT =>
        {
            soon(outcome_at_last(request)).await
        }
        outcome => outcome,
    }
}

/// Retries while the store is unavailable, as it is during a leader election.
pub async fn at_last<T, F: Future<Output = Result<T>>>(request: impl Fn() -> F) -> Result<T> {
    soon(outcome_at_last(request)).await
}

async fn outcome_at_last<T, F: Future<Output = Result<T>>>(request: impl Fn() -> F) -> Result<T> {
    loop {
        match request().await {
            Err(error) if error.kind() == ErrorKind::Unavailable => eprintln!("again: {error}"),
            outcome => return outcome,
        }
        // sleep: no event signals that the store is back.
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Asserts that one of up to ten rounds has the expected cost. A stall can only add requests, so a
/// round without one shows the true cost.
pub async fn assert_costs<T: PartialEq + Debug>(expected: T, mut round: impl AsyncFnMut() -> T) {
    let mut costs = Vec::new();
    while costs.last() != Some(&expected) {
        assert!(costs.len() < 10, "no round costs {expected:?}: {costs:?}");
        costs.push(round().await);
    }
}
