//! The route that lets a failed job run again.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use leasehold::internal::input::shown;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::gateway::Gateway;
use crate::problem::Problem;
use crate::request::access::{Caller, Verb};
use crate::request::input::{Input, Name};

/// A request to retry a job.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RetryRequest {
    /// The reason, recorded in the history. At most 1024 bytes.
    #[serde(default)]
    reason: String,
    /// The version to retry. Default: the last run's period or version.
    version: Option<String>,
}

/// The result of a request to retry a job.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Retry {
    /// The key.
    key: String,
    /// Whether the job may now run again. If `false`, nothing was changed.
    is_allowed: bool,
    /// What happens next or why nothing does, as a clause whose subject is the job.
    detail: String,
}

/// Let a failed job run again
///
/// The next caller runs the failed period or version, and the job keeps its history. Nothing changes
/// if the job is running or has succeeded, or if the failed period is over. Requires the `break`
/// permission.
#[utoipa::path(
    post, path = "/v1/jobs/{key}/retry", tag = "jobs", operation_id = "retry_job",
    request_body = RetryRequest,
    params(Name),
    responses((status = 200, description = "Whether the job may run again", body = Retry)),
)]
pub(crate) async fn retry(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(RetryRequest { reason, version }): Input<RetryRequest>,
) -> Result<Json<Retry>, Problem> {
    caller.require(Verb::Break, &key)?;
    let retrying = gateway.client.retry_job(key.clone(), &caller.name, &reason, version.as_deref());
    let leasehold::Retry { is_allowed, detail, .. } =
        gateway.call_store(Box::pin(retrying)).await?;
    if is_allowed {
        let reason = leasehold::internal::redacted(&reason);
        tracing::warn!(caller = %shown(&caller.name), ?key, ?version, ?reason, "retried a job");
    }
    Ok(Json(Retry { key: key.to_string(), is_allowed, detail }))
}
