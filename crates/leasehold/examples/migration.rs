//! Ten instances start at once. One of them migrates the database, and all of them go on
//! afterwards. See docs/recipes/migration.md.
//!
//! `cargo run --example migration -- [URL]`

use leasehold::{Client, Schedule, Turn};

/// An error of the store, or the failure of the migration.
type Failure = Box<dyn std::error::Error + Send + Sync>;

/// Brings the database to `version` with `migrate`, or waits for the instance that does.
///
/// # Errors
///
/// If the store cannot be reached, and if the migration failed here or has no retries left. This
/// instance must not serve then.
pub(crate) async fn ready(
    client: &Client,
    version: &str,
    migrate: impl AsyncFnOnce(u64) -> Result<(), Failure>,
) -> Result<&'static str, Failure> {
    // The transaction of the migration should begin with a check of the fence: see docs/fences.md.
    let work = async |turn: &Turn| migrate(turn.fence().get()).await;
    // Without retries, one transient error would stop every instance from starting.
    let job = client.job("schema", Schedule::version(version)?)?.retry_failed(2);
    Ok(if job.migrate(work).await? { "migrated" } else { "was migrated" })
}

#[tokio::main]
#[allow(dead_code, reason = "not a program where a test uses it")]
async fn main() -> Result<(), Failure> {
    let url = std::env::args().nth(1).unwrap_or_else(|| "sqlite:".to_owned());
    let client = Client::open(&url)?;
    let migrate = async |fence| {
        println!("ALTER TABLE … under fence {fence}");
        Ok(())
    };
    println!("{}", ready(&client, "v42", migrate).await?);
    client.close().await?;
    Ok(())
}
