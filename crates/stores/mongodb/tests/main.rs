//! Tests of the MongoDB store against real servers. The suite in `leasehold-contract` runs on a
//! standalone server as well.

mod access;
mod commands;
mod contract;
mod failover;

use std::time::Duration;

use leasehold::{Client, Result};

leasehold_contract::suite!(standalone, contract::start);
leasehold_contract::worker!(leasehold::stores::connect);

/// A client that sends no renewal during a test.
fn client(url: &str) -> Client {
    Client::builder().url(url).ttl(Duration::from_mins(10)).build().unwrap()
}

/// Takes and releases a free key with a new client.
async fn pair(url: &str) -> Result<()> {
    let guard = client(url).mutex("k")?.try_lock().await?.expect("it is free");
    guard.release().await.map(drop)
}
