//! Tests of the MongoDB store against real servers. The suite in `leasehold-contract` runs on a
//! standalone server as well.

mod access;
mod commands;
mod contract;
mod errors;
mod failover;
mod faults;

use std::time::Duration;

use leasehold::{Client, Result};

leasehold_contract::suite!(standalone, contract::start);
leasehold_contract::worker!(leasehold::stores::connect);

/// A client that sends no renewal during a test.
fn client(url: &str) -> Client {
    leasehold_scenes::node::quiet_client(url)
}

/// Asks until a primary answers.
async fn at_last<T>(ask: impl AsyncFn() -> Result<T>) -> T {
    let asking = async {
        loop {
            match ask().await {
                Ok(answer) => return answer,
                Err(error) => assert!(error.is_transient(), "{error:?}"),
            }
            // sleep: no event tells of the end of the election.
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::time::timeout(Duration::from_mins(2), asking).await.expect("a primary answers")
}

/// Takes and releases a free key with a new client.
async fn pair(url: &str) -> Result<()> {
    let guard = client(url).mutex("k")?.try_lock().await?.expect("it is free");
    guard.release().await.map(drop)
}
