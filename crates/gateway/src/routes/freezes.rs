//! Routes for freezing a key, which blocks new holders, and for lifting the freeze.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use leasehold::internal::input::shown;
use leasehold_operations::{FreezeRequest, Frozen};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::gateway::Gateway;
use crate::problem::Problem;
use crate::request::access::{Caller, Verb};
use crate::request::input::{Input, Name};

/// An empty object.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct UnfreezeRequest {}

/// A key that is not frozen.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Unfrozen {
    /// Whether the key was frozen before this request.
    was_frozen: bool,
}

/// Freeze a key
///
/// Blocks new holders until the freeze ends. Current holders are not affected. Freezing again
/// replaces the reason and the end time. Requires the `break` permission.
#[utoipa::path(
    post, path = "/v1/locks/{key}/freeze", tag = "locks",
    request_body = FreezeRequest,
    params(Name),
    responses((status = 200, description = "The key is frozen", body = Frozen)),
)]
pub(crate) async fn freeze(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(body): Input<FreezeRequest>,
) -> Result<Json<Frozen>, Problem> {
    caller.require(Verb::Break, &key)?;
    let freezing = body.freeze(&gateway.client, key.clone(), &caller.name);
    let frozen = gateway.call_store(Box::pin(freezing)).await?;
    let reason = leasehold::internal::redacted(&body.reason);
    tracing::warn!(caller = %shown(&caller.name), ?key, ?reason, "froze a key");
    Ok(Json(frozen))
}

/// Lift the freeze on a key
///
/// Safe to retry. Requires the `break` permission.
#[utoipa::path(
    post, path = "/v1/locks/{key}/unfreeze", tag = "locks",
    request_body = UnfreezeRequest,
    params(Name),
    responses((status = 200, description = "The key is not frozen", body = Unfrozen)),
)]
pub(crate) async fn unfreeze(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(UnfreezeRequest {}): Input<UnfreezeRequest>,
) -> Result<Json<Unfrozen>, Problem> {
    caller.require(Verb::Break, &key)?;
    let was_frozen = gateway
        .call_store(gateway.client.on_behalf_of(&caller.name, "").unfreeze(key.clone()))
        .await?;
    if was_frozen {
        tracing::warn!(caller = %shown(&caller.name), ?key, "lifted a freeze");
    }
    Ok(Json(Unfrozen { was_frozen }))
}
