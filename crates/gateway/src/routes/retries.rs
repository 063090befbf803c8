//! The route that lets a failed job run again.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use leasehold::internal::input::shown;
use leasehold_operations::{Retry, RetryRequest};

use crate::gateway::Gateway;
use crate::problem::Problem;
use crate::request::access::{Caller, Verb};
use crate::request::input::{Input, Name};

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
    Input(request): Input<RetryRequest>,
) -> Result<Json<Retry>, Problem> {
    caller.require(Verb::Break, &key)?;
    let retry = gateway.call_store(request.apply(&gateway.client, &key, &caller.name)).await?;
    if retry.is_allowed {
        let (reason, version) = (leasehold::internal::redacted(&request.reason), &request.version);
        tracing::warn!(caller = %shown(&caller.name), ?key, ?version, ?reason, "retried a job");
    }
    Ok(Json(retry))
}
