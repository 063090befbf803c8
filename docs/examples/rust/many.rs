use leasehold::{Client, Guard, Released};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let client = Client::open(&std::env::var("LEASEHOLD_STORE")?)?;
    let outcome = transfer(&client).await;
    client.close().await?;
    outcome
}

async fn transfer(client: &Client) -> Result<(), Box<dyn std::error::Error>> {
    let accounts = [client.mutex("accounts/1")?, client.mutex("accounts/2")?];
    let guards = client.lock_all(accounts).await?;
    let (from, to) = (guards[0].fence(), guards[1].fence());
    guards.iter().try_for_each(Guard::check)?; // fails if one of the locks is lost
    println!("transferring with tokens {from} and {to}");
    for guard in guards {
        if guard.release().await? != Released::Held {
            return Err("a lock was lost during the transfer".into());
        }
    }
    Ok(())
}
