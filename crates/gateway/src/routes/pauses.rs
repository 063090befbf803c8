//! Routes for pausing and resuming jobs.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use leasehold::internal::input::shown;
use leasehold::internal::{job_details, resume_if};
use leasehold_operations::json::Pause;
use leasehold_operations::{PauseChange, PauseRequest};
use serde::Deserialize;
use utoipa::ToSchema;

use crate::gateway::Gateway;
use crate::problem::{Kind, Problem};
use crate::request::access::{Caller, Verb};
use crate::request::input::{Input, Name};

/// The pause to end. Default: whichever the job has.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ResumeWish {
    /// Only end this pause, exactly as an earlier response described it.
    pause: Option<Pause>,
}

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
    responses(
        (status = 200, description = "The job is not paused", body = PauseChange),
        (status = 409, description = "The job has a different pause, which stays in place"),
    ),
)]
pub(crate) async fn resume(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(ResumeWish { pause }): Input<ResumeWish>,
) -> Result<Json<PauseChange>, Problem> {
    caller.require(Verb::Break, &key)?;
    let client = gateway.client.on_behalf_of(&caller.name, "");
    let is_meant = |it: &leasehold::Pause| {
        pause.as_ref().is_none_or(|seen| {
            (&seen.by, &seen.reason, seen.since, seen.until)
                == (&it.by, &it.reason, it.since, it.until)
        })
    };
    let ended = gateway.call_store(Box::pin(resume_if(&client, key.clone(), is_meant))).await?;
    if ended.is_some() {
        tracing::warn!(caller = %shown(&caller.name), ?key, "resumed a job");
    } else if pause.is_some()
        && let Some(job) = gateway.call_store(job_details(&client, &key)).await?
        && let Some(other) = job.status.pause
    {
        let detail = format!(
            "{} has paused {key:?} again ({}), so it was not resumed. Check the new pause first",
            shown(&other.by),
            shown(&other.reason)
        );
        return Err(Problem::new(Kind::Changed, detail));
    }
    Ok(Json(PauseChange { key: key.to_string(), pause: ended.map(Pause::from) }))
}
