//! The route that deletes a key's stored state.

use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequestParts, Path, State};
use axum::http::request::Parts;
use leasehold::internal::input::shown;
use leasehold::{Forgotten, Key, Note};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::locks::holder_ahead;
use crate::gateway::Gateway;
use crate::problem::{Kind, Problem};
use crate::request::access::{Caller, Verb};
use crate::request::input::{Input, Name};

/// The start of the name of a job's pause record.
const PAUSE_PREFIX: &str = "leasehold:pause:";

/// The key in the path. Unlike other reserved keys, a job's pause record is accepted, because the
/// error about a damaged one recommends forgetting it.
pub(crate) struct Target {
    record: Key,
    /// The key on which the caller needs the permission.
    subject: Key,
}

impl<S: Send + Sync> FromRequestParts<S> for Target {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        if let Ok(Path(text)) = Path::<String>::from_request_parts(parts, state).await
            && let Some(job) = text.strip_prefix(PAUSE_PREFIX)
            && let (Ok(record), Ok(subject)) = (Key::new(&text), Key::new(job))
        {
            return Ok(Self { record, subject });
        }
        let Name(key) = Name::from_request_parts(parts, state).await?;
        Ok(Self { record: key.clone(), subject: key })
    }
}

/// A request to delete a key's stored state.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ForgetRequest {
    /// The reason, recorded in the history. At most 1024 bytes.
    #[serde(default)]
    reason: String,
}

/// A key without stored state.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ForgottenKey {
    /// The key.
    key: String,
    /// Whether the key had stored state before this request.
    had_state: bool,
}

/// Delete a key's stored state
///
/// Deletes a job's runs and pause, an idempotency key's result, a rate limit's count, the number of
/// slots, the highest `sequence` and the key's history. Completed work can then run again, so do
/// not retry automatically. Requires the `break` permission.
#[utoipa::path(
    post, path = "/v1/locks/{key}/forget", tag = "operators",
    request_body = ForgetRequest,
    params(Name),
    responses(
        (status = 200, description = "The key has no stored state", body = ForgottenKey),
        (status = 409, description = "The key is held, so nothing was deleted"),
    ),
)]
pub(crate) async fn forget(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Target { record: key, subject }: Target,
    Input(ForgetRequest { reason }): Input<ForgetRequest>,
) -> Result<Json<ForgottenKey>, Problem> {
    caller.require(Verb::Break, &subject)?;
    Note::new(&reason).map_err(|why| Problem::new(Kind::Invalid, format!("`reason`: {why}")))?;
    let operator = gateway.client.on_behalf_of(&caller.name, &reason);
    let had_state = match gateway.call_store(Box::pin(operator.forget(key.clone()))).await? {
        Forgotten::Held(ahead) => {
            let detail =
                format!("{key:?} is held, so nothing was deleted. Retry after its release");
            let holder = holder_ahead(&caller, &subject, &ahead);
            return Err(Problem::new(Kind::Held, detail).held_by(holder));
        }
        forgotten => forgotten == Forgotten::Done,
    };
    if had_state {
        let reason = leasehold::internal::redacted(&reason);
        tracing::warn!(caller = %shown(&caller.name), ?key, ?reason, "forgot a key");
    }
    Ok(Json(ForgottenKey { key: key.to_string(), had_state }))
}
