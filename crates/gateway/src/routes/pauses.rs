//! Routes for pausing and resuming jobs.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use leasehold::internal::input::shown;
use leasehold_operations::{PauseChange, PauseRequest};
use serde::Deserialize;
use utoipa::ToSchema;

use crate::gateway::Gateway;
use crate::problem::Problem;
use crate::request::access::{Caller, Verb};
use crate::request::input::{Input, Name};

/// An empty object.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ResumeWish {}

/// Pause a job
///
/// No new runs start, and the job raises no alarms. A run in progress continues. Pausing again
/// replaces the reason and the end time. Requires the `break` permission.
#[utoipa::path(
    post, path = "/v1/jobs/{key}/pause", tag = "jobs", operation_id = "pause_job",
    request_body = PauseRequest,
    params(Name),
    responses((status = 200, description = "The job is paused", body = PauseChange)),
)]
pub(crate) async fn pause(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(request): Input<PauseRequest>,
) -> Result<Json<PauseChange>, Problem> {
    caller.require(Verb::Break, &key)?;
    let change = gateway.call_store(request.apply(&gateway.client, &key, &caller.name)).await?;
    let reason = leasehold::internal::redacted(&request.reason);
    tracing::warn!(caller = %shown(&caller.name), ?key, ?reason, "paused a job");
    Ok(Json(change))
}

/// Resume a job
///
/// The job can run immediately if it is due, and only becomes overdue if it misses the next period.
/// Requires the `break` permission.
#[utoipa::path(
    post, path = "/v1/jobs/{key}/resume", tag = "jobs", operation_id = "resume_job",
    request_body = ResumeWish,
    params(Name),
    responses((status = 200, description = "The job is not paused", body = PauseChange)),
)]
pub(crate) async fn resume(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(ResumeWish {}): Input<ResumeWish>,
) -> Result<Json<PauseChange>, Problem> {
    caller.require(Verb::Break, &key)?;
    let resuming = leasehold_operations::resume(&gateway.client, &key, &caller.name);
    let change = gateway.call_store(resuming).await?;
    if change.pause.is_some() {
        tracing::warn!(caller = %shown(&caller.name), ?key, "resumed a job");
    }
    Ok(Json(change))
}
