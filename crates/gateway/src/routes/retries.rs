//! Routes that tell whether a failed job can be retried, and let it run again.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use leasehold::Fence;
use leasehold::internal::input::shown;
use leasehold::internal::{JobDetails, job_details, retry_run};
use leasehold_operations::Retry;
use leasehold_operations::json::Job;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::gateway::Gateway;
use crate::problem::Problem;
use crate::request::access::{Caller, Verb};
use crate::request::input::{Input, Name};

/// A key's job.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct JobReport {
    /// The key.
    key: String,
    /// The job, without its `actions`. `null` if the key is not a job.
    job: Option<Job>,
    /// The schedule, such as `every 1h` or `0 3 * * * (Europe/Berlin)`. `null` for a job that runs
    /// once per version, or if its runner did not record a schedule.
    schedule: Option<String>,
    /// Whether `retry` would let the last run's period or version run again, and the caller may
    /// request it.
    can_retry: bool,
    /// Why not, as a clause whose subject is the job.
    retry_obstacle: Option<String>,
}

/// Show one job
///
/// Unlike the list of jobs, this is never cached.
#[utoipa::path(
    get, path = "/v1/jobs/{key}", tag = "jobs", operation_id = "show_job",
    params(Name),
    responses((status = 200, description = "The job, if the key has one", body = JobReport)),
)]
pub(crate) async fn show(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
) -> Result<Json<JobReport>, Problem> {
    caller.require(Verb::Read, &key)?;
    let details = gateway.call_store(job_details(&gateway.client, &key)).await?;
    let Some(JobDetails { status, schedule, retry_obstacle }) = details else {
        return Ok(Json(JobReport { key: key.to_string(), ..JobReport::default() }));
    };
    let retry_obstacle = retry_obstacle.or_else(|| {
        let detail = "can only be retried with a token that has the `break` permission";
        (!caller.can(Verb::Break, key.as_str())).then(|| detail.to_owned())
    });
    let (job, can_retry) = (Some(status.into()), retry_obstacle.is_none());
    Ok(Json(JobReport { key: key.to_string(), job, schedule, can_retry, retry_obstacle }))
}

/// A request to retry a job.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RetryRequest {
    /// The reason, recorded in the history. At most 1024 bytes.
    #[serde(default)]
    reason: String,
    /// The version to retry. Default: the last run's period or version.
    version: Option<String>,
    /// Only retry if the job's last run has this fencing token, so that a later failure is not
    /// affected.
    fence: Option<u64>,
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
    Input(RetryRequest { reason, version, fence }): Input<RetryRequest>,
) -> Result<Json<Retry>, Problem> {
    caller.require(Verb::Break, &key)?;
    let (client, fence) = (&gateway.client, fence.map(Fence::new));
    let retrying = retry_run(client, key.clone(), &caller.name, &reason, version.as_deref(), fence);
    let leasehold::Retry { is_allowed, detail, .. } =
        gateway.call_store(Box::pin(retrying)).await?;
    if is_allowed {
        let reason = leasehold::internal::redacted(&reason);
        tracing::warn!(caller = %shown(&caller.name), ?key, ?version, ?reason, "retried a job");
    }
    Ok(Json(Retry { key: key.to_string(), is_allowed, detail }))
}
