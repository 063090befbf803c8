//! Routes for freezing a key, which blocks new holders, and for lifting the freeze.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use leasehold::Key;
use leasehold::internal::input::shown;
use leasehold::internal::{inspect_after, lift_freeze};
use leasehold_operations::{FreezeRequest, Frozen};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::gateway::Gateway;
use crate::problem::{Kind, Problem};
use crate::request::access::{Caller, Verb};
use crate::request::input::{Input, Name};
use crate::routes::operator::public_id;

/// The freeze to lift. Default: whichever the key has.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct UnfreezeRequest {
    /// Only lift the freeze with this `id`, from `GET /v1/locks/{key}`.
    id: Option<String>,
}

/// The result of lifting a freeze.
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
    responses(
        (status = 200, description = "The freeze has ended", body = Unfrozen),
        (status = 409, description = "The key has a different freeze, which stays in place"),
    ),
)]
pub(crate) async fn unfreeze(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(UnfreezeRequest { id }): Input<UnfreezeRequest>,
) -> Result<Json<Unfrozen>, Problem> {
    caller.require(Verb::Break, &key)?;
    let client = gateway.client.on_behalf_of(&caller.name, "");
    let was_frozen = match id {
        Some(id) => lift(&gateway, &client, &key, &id).await?,
        None => gateway.call_store(client.unfreeze(key.clone())).await?,
    };
    if was_frozen {
        tracing::warn!(caller = %shown(&caller.name), ?key, "lifted a freeze");
    }
    Ok(Json(Unfrozen { was_frozen }))
}

/// Lifts the freeze with this `id`. Fails if it has ended but the key has another freeze.
async fn lift(
    gateway: &Gateway,
    client: &leasehold::Client,
    key: &Key,
    id: &str,
) -> Result<bool, Problem> {
    let read_freezes = || async {
        let line = gateway.call_store(inspect_after(client.store().as_ref(), key, None)).await?;
        let parties = line.holders.into_iter().chain(line.waiters);
        Ok::<Vec<_>, Problem>(parties.filter(leasehold::Party::is_freeze).collect())
    };
    let freezes = read_freezes().await?;
    if let Some(freeze) = freezes.iter().find(|it| public_id(it).as_deref() == Some(id))
        && gateway.call_store(lift_freeze(client, key, freeze)).await?
    {
        return Ok(true);
    }
    let Some(other) = read_freezes().await?.pop() else { return Ok(false) };
    let detail = format!(
        "the freeze on {key:?} was replaced by {} ({}), so nothing was lifted. Check the new \
         freeze first",
        shown(other.owner.as_str()),
        shown(other.note.as_str())
    );
    Err(Problem::new(Kind::Changed, detail))
}
