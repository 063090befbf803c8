//! The past of a key: its last holds, and the last runs of a job.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use leasehold_json::History;
use serde::Deserialize;
use utoipa::IntoParams;

use crate::Gateway;
use crate::access::{Caller, Verb};
use crate::input::{self, Name};
use crate::problem::Problem;

/// The part of a history to show.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct Stretch {
    /// Only the holds and runs that went on at this time, or may have.
    at_unix_ms: Option<u64>,
    /// Only the holds and runs that went on at this time or later.
    since_unix_ms: Option<u64>,
}

impl<S: Send + Sync> FromRequestParts<S> for Stretch {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let known = "the parameters are `at_unix_ms` and `since_unix_ms`: milliseconds since 1970";
        input::query(parts, known)
    }
}

/// Show the history of a lock, a job or an office
///
/// It has the last 50 holds and runs of the clients that keep a history, and all present holders.
/// The holds of other processes may be missing for a second.
#[utoipa::path(
    get, path = "/v1/locks/{key}/history", tag = "operators", operation_id = "history",
    params(Name, Stretch),
    responses((status = 200, description = "The history, perhaps empty", body = History), Problem),
)]
pub(crate) async fn show(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    stretch: Stretch,
) -> Result<Json<History>, Problem> {
    caller.must(Verb::Read, &key)?;
    let mut history = gateway.ask(gateway.client.history(key)).await?;
    if let Some(since) = stretch.since_unix_ms {
        history = history.since(Duration::from_millis(since));
    }
    if let Some(at) = stretch.at_unix_ms {
        history = history.at(Duration::from_millis(at));
    }
    Ok(Json(history.into()))
}
