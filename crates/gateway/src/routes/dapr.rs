//! Dapr's HTTP lock API. Its locks are released by owner name instead of a token, so the gateway
//! stays stateless by looking the hold up in the store.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use leasehold::{Claimed, HoldState, Key};
use leasehold_operations::json::millis;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;

use crate::gateway::Gateway;
use crate::holds::leases::DAPR_NOTE;
use crate::holds::log::HoldKind;
use crate::problem::{Kind, Problem};
use crate::request::access::{Caller, Verb};
use crate::request::input::{self, Input, Name};

/// The longest expiry in seconds. With the margin for clock drift that `lock` adds, it fits in the
/// maximum TTL of one day.
const MAX_EXPIRY: u32 = 77_759;

/// A lock request in Dapr's format.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TryLock {
    /// The part of the key after the store name. Also accepted as `resource_id`.
    #[serde(alias = "resource_id")]
    resource_id: String,
    /// A unique name for this request. Anyone who knows it can release the lock. Also accepted as
    /// `lock_owner`.
    #[serde(alias = "lock_owner")]
    lock_owner: String,
    /// How long the caller may work, measured from when it sent the request: 1 to 77759. Also
    /// accepted as `expiry_in_seconds`, and as a string.
    #[serde(alias = "expiry_in_seconds", deserialize_with = "expiry")]
    expiry_in_seconds: u32,
}

/// Dapr uses the Protocol Buffers JSON mapping, in which a number may be a string.
fn expiry<'de, D: Deserializer<'de>>(from: D) -> Result<u32, D::Error> {
    let number = match Value::deserialize(from)? {
        Value::String(text) => text.parse::<f64>().ok(),
        other => other.as_f64(),
    };
    // `to_string` omits a zero fraction.
    let seconds = number.and_then(|number| number.to_string().parse().ok());
    seconds.filter(|seconds| (1..=MAX_EXPIRY).contains(seconds)).ok_or_else(|| {
        D::Error::custom(format!("`expiryInSeconds` must be a whole number from 1 to {MAX_EXPIRY}"))
    })
}

/// The response to a lock request.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Locked {
    /// Whether the caller now holds the lock.
    success: bool,
}

/// Acquire a lock through Dapr's API
///
/// The key is `STORE/resourceId`, and is shared by all applications. The hold cannot be renewed.
#[utoipa::path(
    post, path = "/v1.0-alpha1/lock/{store}", tag = "dapr",
    request_body = TryLock,
    params(("store" = String, Path, description = "The first part of the key")),
    responses((status = 200, description = "Whether the lock was free", body = Locked)),
)]
pub(crate) async fn lock(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(store): Name,
    Input(body): Input<TryLock>,
) -> Result<Json<Locked>, Problem> {
    let key = key(&store, &body.resource_id, &body.lock_owner)?;
    caller.require(Verb::Acquire, &key)?;
    // A Dapr client works for the full time that it requested, but a holder may only use nine
    // tenths of its TTL. The rest is a margin for clock drift, so add that here.
    let acts_for = Duration::from_secs(body.expiry_in_seconds.into());
    let ttl = acts_for * 10 / 9 + Duration::from_millis(1);
    let ttl = ttl.max(gateway.client.store().guarantees().min_ttl);
    let client = gateway.client_for(&caller, Some(millis(ttl)), Some(&body.lock_owner))?;
    let lock = client.mutex(key)?.note(DAPR_NOTE)?;
    let claimed = gateway.try_claim(&client, &lock).await.map_err(|problem| {
        // The store's error would mention a TTL that the caller never specified.
        let requested = body.expiry_in_seconds;
        problem.if_invalid(&format!("`expiryInSeconds` of {requested} needs a TTL of {ttl:.1?}"))
    })?;
    let owner = Some(body.lock_owner.as_str());
    gateway.sessions.log.claimed(HoldKind::Dapr, &caller.name, owner, &claimed, None);
    Ok(Json(Locked { success: matches!(claimed, Claimed::Held(..)) }))
}

/// An unlock request in Dapr's format.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Unlock {
    /// The part of the key after the store name. Also accepted as `resource_id`.
    #[serde(alias = "resource_id")]
    resource_id: String,
    /// The owner from the lock request. Also accepted as `lock_owner`.
    #[serde(alias = "lock_owner")]
    lock_owner: String,
}

/// The response to an unlock request.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Unlocked {
    /// 0: the lock was released. 1: the lock is not held. 2: another owner holds it.
    status: u8,
}

/// Release a lock through Dapr's API
#[utoipa::path(
    post, path = "/v1.0-alpha1/unlock/{store}", tag = "dapr",
    request_body = Unlock,
    params(("store" = String, Path, description = "The first part of the key")),
    responses((status = 200, description = "The result of the release", body = Unlocked)),
)]
pub(crate) async fn unlock(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(store): Name,
    Input(body): Input<Unlock>,
) -> Result<Json<Unlocked>, Problem> {
    let key = key(&store, &body.resource_id, &body.lock_owner)?;
    caller.require(Verb::Acquire, &key)?;
    let store = gateway.client.store();
    // A Dapr lock has one holder, but may have thousands of waiters.
    let holders = gateway.call_store(store.head(&key, 1)).await?.line.holders;
    let is_own = |holder: &&leasehold::Party| {
        holder.owner.as_str() == body.lock_owner && holder.note.as_str() == DAPR_NOTE
    };
    let own = holders.iter().find(is_own).and_then(|holder| holder.claim);
    let status = match own {
        None if holders.is_empty() => 1,
        None => 2,
        Some(claim) => {
            let ended = gateway.call_store(store.revoke(&key, &claim)).await?;
            if ended {
                gateway.client.note_end(&key, &claim, HoldState::Released);
                gateway.sessions.log.released(HoldKind::Dapr, &caller.name, &key, &claim);
            }
            gateway.sessions.end(&claim);
            u8::from(!ended)
        }
    };
    Ok(Json(Unlocked { status }))
}

fn key(store: &Key, resource: &str, owner: &str) -> Result<Key, Problem> {
    if resource.is_empty() || owner.is_empty() {
        let detail = "`resourceId` and `lockOwner` must not be empty";
        return Err(Problem::new(Kind::Invalid, detail));
    }
    input::key(&format!("{store}/{resource}"))
}

/// Dapr clients wait for this endpoint to respond before their first request.
pub(crate) async fn metadata() -> Json<Value> {
    Json(json!({ "id": "leasehold", "runtimeVersion": env!("CARGO_PKG_VERSION") }))
}
