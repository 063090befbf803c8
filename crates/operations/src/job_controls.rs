//! Requests that retry, pause and resume a job, and their responses.

use std::time::Duration;

use leasehold::{Client, Error, ErrorKind, Key, PauseEnd, Result};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::json::Pause;

/// A request to retry a job.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RetryRequest {
    /// The reason, recorded in the history. At most 1024 bytes.
    #[serde(default)]
    pub reason: String,
    /// The version to retry. Default: the last run's period or version.
    pub version: Option<String>,
}

/// The result of a request to retry a job.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Retry {
    /// The key.
    pub key: String,
    /// Whether the job may now run again. If `false`, nothing was changed.
    pub is_allowed: bool,
    /// What happens next or why nothing does, as a clause whose subject is the job.
    pub detail: String,
}

impl RetryRequest {
    /// Lets the job run again on behalf of the operator `by`.
    pub async fn apply(&self, client: &Client, key: &Key, by: &str) -> Result<Retry> {
        let retrying = client.retry_job(key.clone(), by, &self.reason, self.version.as_deref());
        let leasehold::Retry { is_allowed, detail, .. } = Box::pin(retrying).await?;
        Ok(Retry { key: key.to_string(), is_allowed, detail })
    }
}

/// A request to pause a job. Without an end time, the pause lasts until the job is resumed.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = PauseWish)]
pub struct PauseRequest {
    /// The reason, shown to other users. At most 1024 bytes.
    pub reason: String,
    /// How long the pause lasts.
    pub for_ms: Option<u64>,
    /// When the pause ends, according to the store's clock.
    pub until_unix_ms: Option<u64>,
}

/// A pause that started or ended.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct PauseChange {
    /// The key.
    pub key: String,
    /// The pause. `null` if you resumed a job that was not paused.
    pub pause: Option<Pause>,
}

impl PauseRequest {
    /// Pauses the job on behalf of the operator `by`.
    pub async fn apply(&self, client: &Client, key: &Key, by: &str) -> Result<PauseChange> {
        let end = match (self.for_ms, self.until_unix_ms) {
            (None, None) => PauseEnd::Never,
            (Some(length), None) => PauseEnd::After(Duration::from_millis(length)),
            (None, Some(time)) => PauseEnd::At(Duration::from_millis(time)),
            _ => {
                let detail = "it has both a length and an end time. Pass only one of them";
                return Err(Error::new(ErrorKind::Invalid, "pause the job", detail).about(key));
            }
        };
        let pause = Box::pin(client.pause_job(key.clone(), by, &self.reason, end)).await?;
        Ok(PauseChange { key: key.to_string(), pause: Some(pause.into()) })
    }
}

/// Resumes a job on behalf of the operator `by`.
pub async fn resume(client: &Client, key: &Key, by: &str) -> Result<PauseChange> {
    let ended = client.on_behalf_of(by, "").resume_job(key.clone()).await?;
    Ok(PauseChange { key: key.to_string(), pause: ended.map(Pause::from) })
}
