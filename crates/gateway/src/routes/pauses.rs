//! Routes for pausing and resuming jobs.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use leasehold::PauseEnd;
use leasehold::internal::input::shown;
use leasehold_operations::json::Pause;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::gateway::Gateway;
use crate::problem::{Kind, Problem};
use crate::request::access::{Caller, Verb};
use crate::request::input::{Input, Name};

/// A request to pause a job. Without an end time, the pause lasts until the job is resumed.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PauseWish {
    /// The reason, shown to other users. At most 1024 bytes.
    reason: String,
    /// How long the pause lasts.
    for_ms: Option<u64>,
    /// When the pause ends, according to the store's clock.
    until_unix_ms: Option<u64>,
}

/// An empty object.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ResumeWish {}

/// A pause that started or ended.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PauseChange {
    /// The key.
    key: String,
    /// The pause. `null` if you resumed a job that was not paused.
    pause: Option<Pause>,
}

/// Pause a job
///
/// No new runs start, and the job raises no alarms. A run in progress continues. Pausing again
/// replaces the reason and the end time. Requires the `break` permission.
#[utoipa::path(
    post, path = "/v1/jobs/{key}/pause", tag = "jobs", operation_id = "pause_job",
    request_body = PauseWish,
    params(Name),
    responses((status = 200, description = "The job is paused", body = PauseChange)),
)]
pub(crate) async fn pause(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(PauseWish { reason, for_ms, until_unix_ms }): Input<PauseWish>,
) -> Result<Json<PauseChange>, Problem> {
    caller.require(Verb::Break, &key)?;
    let end = match (for_ms, until_unix_ms) {
        (None, None) => PauseEnd::Never,
        (Some(length), None) => PauseEnd::After(Duration::from_millis(length)),
        (None, Some(time)) => PauseEnd::At(Duration::from_millis(time)),
        _ => {
            return Err(Problem::new(
                Kind::Invalid,
                "pass only one of `for_ms` and `until_unix_ms`",
            ));
        }
    };
    let pausing = gateway.client.pause_job(key.clone(), &caller.name, &reason, end);
    let pause = gateway.call_store(Box::pin(pausing)).await?;
    let reason = leasehold::internal::redacted(&reason);
    tracing::warn!(caller = %shown(&caller.name), ?key, ?reason, "paused a job");
    Ok(Json(PauseChange { key: key.to_string(), pause: Some(pause.into()) }))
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
    let ended = gateway
        .call_store(gateway.client.on_behalf_of(&caller.name, "").resume_job(key.clone()))
        .await?;
    if ended.is_some() {
        tracing::warn!(caller = %shown(&caller.name), ?key, "resumed a job");
    }
    Ok(Json(PauseChange { key: key.to_string(), pause: ended.map(Pause::from) }))
}
