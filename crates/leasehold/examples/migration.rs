//! Ten instances start at once. One of them migrates the database, and all of them go on
//! afterwards. See docs/recipes/migration.md.
//!
//! `cargo run --example migration -- [URL]`

use leasehold::{Client, Turn};

/// An error of the store, or the failure of the migration.
type Failure = Box<dyn std::error::Error + Send + Sync>;

/// Brings the database to `version` with `migrate`, or waits for the instance that does.
///
/// # Errors
///
/// If the store cannot be reached, and if the migration failed here or elsewhere. This instance
/// must not serve then.
pub(crate) async fn ready(
    client: &Client,
    version: &str,
    migrate: impl AsyncFnOnce(u64) -> bool,
) -> Result<&'static str, Failure> {
    // The transaction of the migration should begin with a check of the fence: see docs/fences.md.
    let work = async |turn: &Turn| {
        let is_done = migrate(turn.fence().get()).await;
        if is_done { Ok(()) } else { Err(Failure::from("the migration failed here")) }
    };
    Ok(if client.migrate("schema", version, work).await? { "migrated" } else { "was migrated" })
}

#[tokio::main]
#[allow(dead_code, reason = "not a program where a test uses it")]
async fn main() -> Result<(), Failure> {
    let url = std::env::args().nth(1).unwrap_or_else(|| "sqlite:".to_owned());
    let client = Client::open(&url)?;
    let migrate = async |fence| {
        println!("ALTER TABLE … under fence {fence}");
        true
    };
    println!("{}", ready(&client, "v42", migrate).await?);
    client.close().await?;
    Ok(())
}
