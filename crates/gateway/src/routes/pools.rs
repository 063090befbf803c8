//! One lock of a pool, and the partitions of a group.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use futures::future::join_all;
use leasehold::{Claimed, Grant, Lock, clock};
use leasehold_json::{Party, millis};
use leasehold_operations::{Granted, LockRequest, Rebalance, RebalanceRequest};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::gateway::Gateway;
use crate::holds::log::HoldKind;
use crate::problem::{Kind, Problem};
use crate::request::access::{Caller, Verb};
use crate::request::input::{self, Input, Name};
use crate::routes::locks::{self, KeyedHold};
use crate::routes::nesting::Nesting;

/// The pool of which a caller wants one member.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AcquireAny {
    /// The members, as they are. If several are free, the first is granted.
    keys: Vec<String>,
    /// The options, as for one lock, but without `place`, `within`, `newest` and `sequence`.
    #[serde(default)]
    lock: LockRequest,
    /// The `places` of an earlier answer. The request is otherwise the same as before.
    #[serde(default, deserialize_with = "leasehold_operations::objects")]
    places: Vec<KeyedHold>,
}

/// A request that still waits for a member.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct WaitingForAny {
    /// The place in the queue of each member. Send the same request again with them, or release each
    /// of them to give up.
    places: Vec<KeyedHold>,
    /// How long the places are kept.
    left_ms: u64,
    /// The holder of the first member, if the store knows it.
    holder: Option<Party>,
}

/// The member that a caller has got.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct GrantedAny {
    /// The key of the member.
    key: String,
    /// The fencing token: greater for each later grant of this key.
    fence: u64,
    /// The secret that renews, checks and releases the hold.
    token: String,
    /// As in the grant of one lock.
    left_ms: u64,
    /// As in the grant of one lock.
    waited_ms: u64,
    /// The other `places` of the request. Release each of them now.
    places: Vec<KeyedHold>,
}

/// Take any one lock of a pool
///
/// The `key` of the answer names the member, which is renewed and released like any lock. A request
/// that waits has a place in the queue of each member. The caller releases the places that it has
/// sent: those in the grant, and all of them if it gives up after a problem.
#[utoipa::path(
    post, path = "/v1/acquire-any", tag = "locks", operation_id = "acquire_any",
    request_body = AcquireAny,
    responses(
        (status = 200, description = "A member is held", body = GrantedAny),
        (status = 202, description = "The request still waits", body = WaitingForAny),
        (status = 409, description = "No member is free, and nothing is left. `holder` has the first member"),
        (status = 410, description = "A place has lapsed: begin without `places`"),
    ),
)]
pub(crate) async fn acquire_any(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Input(AcquireAny { keys, lock: request, places }): Input<AcquireAny>,
) -> Result<Response, Problem> {
    let began = clock::now();
    if request.place.is_some() || !request.within.is_empty() {
        return Err(Problem::new(Kind::Invalid, "a pool has `places`, and no `place` or `within`"));
    }
    for key in &keys {
        caller.must(Verb::Acquire, &input::key(key)?)?;
    }
    let client = gateway.client_for(&caller, request.ttl_ms, request.owner.as_deref())?;
    let pool = request.pool(&client, &keys.iter().map(String::as_str).collect::<Vec<_>>())?;
    let answer = |claimed: &Claimed, grant: &Grant, deadline| {
        let (owner, note) = (request.owner.as_deref(), request.note.as_deref());
        gateway.sessions.log.claimed(HoldKind::Lock, &caller.name, owner, claimed, note);
        let Granted { key, fence, token, left_ms, waited_ms } =
            locks::granted(grant, deadline, began)?;
        let places = places.iter().filter(|place| place.key != key).cloned().collect();
        Ok(Json(GrantedAny { key, fence, token, left_ms, waited_ms, places }).into_response())
    };
    if places.is_empty() {
        let mut refusals = Vec::new();
        for member in pool.members() {
            let claimed = gateway.try_claim(&client, member).await?;
            if let Claimed::Held(grant, deadline) = &claimed {
                return answer(&claimed, grant, *deadline);
            }
            refusals.push(claimed);
        }
        if request.wait_ms.unwrap_or_default() == 0 {
            return Err(none_is_free().held_by(first_holder(&caller, pool.members(), &refusals)));
        }
    }
    let _seat = gateway.admission.join(&caller.name)?;
    let (nesting, decided) = (Nesting::new(&caller, &request)?, gateway.closing.child_token());
    let wait = Duration::from_millis(request.wait_ms.unwrap_or_default());
    let claim = async |member: &Lock| {
        let place = places.iter().find(|place| place.key == member.key().as_str());
        let (place, _) = locks::place_and_ttl(member.key(), place.map(|it| &*it.token), None)?;
        let waiting =
            locks::wait(&gateway, &caller, &client, member, place, (wait, &decided), &nesting);
        let claimed = Box::pin(waiting).await;
        if matches!(claimed, Ok(Claimed::Held(..)) | Err(_)) {
            decided.cancel();
        }
        claimed
    };
    let mut outcomes = join_all(pool.members().iter().map(claim)).await;
    let held = outcomes.iter().position(|outcome| matches!(outcome, Ok(Claimed::Held(..))));
    let decisive = held.or_else(|| outcomes.iter().position(Result::is_err));
    if let Some(decisive) = decisive.map(|at| outcomes.remove(at)) {
        give_up(&gateway, &caller, outcomes.into_iter().flatten(), &places).await;
        let claimed = decisive?;
        let Claimed::Held(grant, deadline) = &claimed else { return Err(none_is_free()) };
        return answer(&claimed, grant, *deadline);
    }
    still_waiting(&caller, pool.members(), outcomes.into_iter().flatten().collect())
}

/// The holder that a refusal names. There is one claim for each member.
fn first_holder(caller: &Caller, members: &[Lock], claims: &[Claimed]) -> Option<Party> {
    let (Claimed::Waiting(.., ahead) | Claimed::Refused(ahead)) = claims.first()? else {
        return None;
    };
    locks::holder_ahead(caller, members.first()?.key(), ahead)
}

fn still_waiting(
    caller: &Caller,
    members: &[Lock],
    claims: Vec<Claimed>,
) -> Result<Response, Problem> {
    let holder = first_holder(caller, members, &claims);
    let waits = claims.into_iter().filter_map(|claimed| match claimed {
        Claimed::Waiting(place, until, _) => {
            Some((KeyedHold { key: place.key().to_string(), token: place.token() }, until))
        }
        _ => None,
    });
    let (places, ends): (Vec<_>, Vec<_>) = waits.unzip();
    let left_ms = millis(ends.into_iter().min().ok_or_else(none_is_free)?.since(clock::now()));
    Ok((StatusCode::ACCEPTED, Json(WaitingForAny { places, left_ms, holder })).into_response())
}

fn none_is_free() -> Problem {
    Problem::new(
        Kind::Held,
        "no member of the pool is free; ask again later, or wait with `wait_ms`",
    )
}

/// Ends the claims that the caller does not know. If this fails, the TTL ends them.
///
/// The caller may have sent its `places` to another gateway too, and may hold one of them by that
/// answer. So only the caller ends those.
async fn give_up(
    gateway: &Gateway,
    caller: &Caller,
    claims: impl Iterator<Item = Claimed>,
    places: &[KeyedHold],
) {
    let ending = claims.map(async |claimed| {
        if let Claimed::Held(grant, _) | Claimed::Waiting(grant, ..) = claimed
            && places.iter().all(|place| place.key != grant.key().as_str())
        {
            let _ = locks::end(gateway, caller, HoldKind::Lock, &grant).await;
        }
    });
    join_all(ending).await;
}

/// Ask what a worker has to do to get its share of the partitions
///
/// A worker holds the key of the group `shared`, with a random id as its `note`. It sends this
/// request again and again, and takes and releases the locks `KEY/NAME` as the answer says. The
/// request changes nothing.
#[utoipa::path(
    post, path = "/v1/partitions/{key}/rebalance", tag = "locks",
    request_body = RebalanceRequest,
    params(Name),
    responses((status = 200, description = "The next steps of the worker", body = Rebalance)),
)]
pub(crate) async fn rebalance(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(body): Input<RebalanceRequest>,
) -> Result<Json<Rebalance>, Problem> {
    caller.must(Verb::Acquire, &key)?;
    Ok(Json(gateway.ask(Box::pin(body.answer(&gateway.client, key))).await?))
}
