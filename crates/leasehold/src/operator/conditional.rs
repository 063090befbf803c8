//! Operator actions that only affect the freeze, pause or run that the operator has seen. The store
//! checks each condition atomically, by a claim's id or with a compare-and-set.

use leasehold_core::{Fence, Key, Party};
use leasehold_store::error::Result;

use crate::client::Client;
use crate::job::{self, JobDetails, Pause, Retry};
use crate::recorder::action_log::ActionKind;

/// Reads the job that an operator is about to act on. Returns `None` if `key` is not a job.
pub async fn job_details(client: &Client, key: &Key) -> Result<Option<JobDetails>> {
    Box::pin(job::details(client.handle_of(key), key)).await
}

/// Like [`Client::unfreeze`], but lifts only `freeze`. Returns whether it was still in place.
pub async fn lift_freeze(client: &Client, key: &Key, freeze: &Party) -> Result<bool> {
    let Some(claim) = freeze.claim.filter(|_| freeze.is_freeze()) else { return Ok(false) };
    let has_ended = client.store().revoke(key, &claim).await?;
    if has_ended {
        client.record_action(ActionKind::Unfreeze, key).await;
    }
    Ok(has_ended)
}

/// Like [`Client::resume_job`], but leaves a pause in place unless `is_meant` accepts it.
pub async fn resume_if(
    client: &Client,
    key: Key,
    is_meant: impl Fn(&Pause) -> bool,
) -> Result<Option<Pause>> {
    client.resume_if(key, is_meant).await
}

/// Like [`Client::retry_job`], but with `only_after`, the job's last run must have that fencing
/// token.
pub async fn retry_run(
    client: &Client,
    key: Key,
    by: &str,
    reason: &str,
    version: Option<&str>,
    only_after: Option<Fence>,
) -> Result<Retry> {
    client.retry_run(key, by, reason, version, only_after).await
}
