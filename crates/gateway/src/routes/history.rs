//! Routes for a key's recent holds and runs, and for incidents across all keys.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use leasehold_operations::ANSWER;
use leasehold_operations::HistoryRequest;
use leasehold_operations::json::{History, Incidents};
use serde::Deserialize;
use utoipa::IntoParams;

use crate::gateway::Gateway;
use crate::problem::Problem;
use crate::request::access::{Caller, Verb};
use crate::request::input::{Name, Parameters, Params};

impl Parameters for HistoryRequest {
    const USAGE: &str = "valid parameters are `at_unix_ms`, `since_unix_ms` and `until_unix_ms`, \
                         as Unix time in milliseconds";
}

/// Show the history of a lock, job or election
///
/// Returns all current holders, and the last 50 holds and runs from clients that record history.
/// Holds from other processes may take a second to appear. `is_complete` tells whether the history
/// covers the requested time.
#[utoipa::path(
    get, path = "/v1/locks/{key}/history", tag = "operators", operation_id = "history",
    params(Name, HistoryRequest),
    responses((status = 200, description = "The history, which may be empty", body = History)),
)]
pub(crate) async fn show(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Params(request): Params<HistoryRequest>,
) -> Result<Json<History>, Problem> {
    caller.require(Verb::Read, &key)?;
    Ok(Json(request.part_of(gateway.call_store(gateway.client.history(key)).await?)))
}

/// The incidents to show.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct Recent {
    /// Only incidents at or after this time.
    since_unix_ms: Option<u64>,
    /// Only incidents within this many milliseconds before now. Default: 24 hours.
    last_ms: Option<u64>,
}

impl Parameters for Recent {
    const USAGE: &str = "valid parameters are `since_unix_ms` (Unix time in milliseconds) and \
                         `last_ms` (milliseconds before now)";
}

/// List incidents across the store
///
/// Incidents are crashed holders, lost and broken holds, failed and interrupted runs, and
/// deadlocks, on keys that the caller may read. Only clients that record history report them, but
/// unsuccessful job runs are also included. `is_complete` tells whether the data goes back far
/// enough.
#[utoipa::path(
    get, path = "/v1/incidents", tag = "operators", operation_id = "incidents",
    params(Recent),
    responses((status = 200, description = "The list, which may be empty", body = Incidents)),
)]
pub(crate) async fn incidents(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Params(Recent { since_unix_ms: since, last_ms: last }): Params<Recent>,
) -> Result<Json<Incidents>, Problem> {
    caller.require_on_any_key(Verb::Read)?;
    let (reported, jobs) = tokio::join!(
        gateway.call_store(gateway.client.reported_incidents()),
        tokio::time::timeout(ANSWER, gateway.cache.jobs_of("", false)),
    );
    // The reported incidents are useful without the jobs, whose absence is reported as a gap.
    let jobs = jobs.ok().and_then(Result::ok);
    let all = reported?.with_jobs(jobs.as_ref().map(|jobs| &jobs.list));
    let usual = since.is_none().then_some(leasehold::Incidents::USUAL);
    let recent = last.map(Duration::from_millis).or(usual).map(|last| all.now.saturating_sub(last));
    let since = since.map(Duration::from_millis).max(recent).unwrap_or_default();
    Ok(Json(all.since(since).of_keys(|key| caller.can(Verb::Read, key)).into()))
}
