use std::time::Duration;

use leasehold::{Away, Client};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let client = Client::open(&std::env::var("LEASEHOLD_STORE")?)?;
    let api = client.limiter("api", "100/s", Away::Closed)?;
    for call in 1..=3 {
        api.acquire_within(1, Duration::from_secs(10)).await?; // fails without a permit
        println!("call {call}");
    }
    Ok(client.close().await?)
}
