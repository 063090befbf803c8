//! Routes for acquiring any one lock from a pool of keys (its *members*), and for rebalancing
//! partitions among workers.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use futures::future::join_all;
use leasehold::{Attempt, Claimed, Client, Lock, Pool, clock};
use leasehold_operations::json::{Party, millis};
use leasehold_operations::{Granted, LockRequest, Rebalance, RebalanceRequest};
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;
use utoipa::ToSchema;

use crate::gateway::Gateway;
use crate::holds::log::HoldKind;
use crate::holds::sessions::UndeliveredGrant;
use crate::problem::{Kind, Problem};
use crate::request::access::{Caller, Verb};
use crate::request::client_version::SupportedClient;
use crate::request::input::{self, Input, Name};
use crate::routes::locks::{self, KeyedHold};
use crate::routes::nesting::Nesting;

/// How long the other members have to respond once one member's wait has finished. Their shard may
/// be unresponsive.
const STRAGGLER_TIMEOUT: Duration = Duration::from_millis(500);

/// A request for any one member of a pool.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AcquireAny {
    /// The members' keys, without percent-encoding. If several are free, the first is granted.
    keys: Vec<String>,
    /// The same options as for a single lock, except `place`, `within`, `newest` and `sequence`.
    #[serde(default)]
    lock: LockRequest,
    /// The `places` from an earlier response. Keep the rest of the request unchanged.
    #[serde(default, deserialize_with = "leasehold_operations::objects")]
    places: Vec<KeyedHold>,
}

/// A request that is still waiting for a member.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct WaitingForAny {
    /// The position in each member's queue. Repeat the request with these values, or release each
    /// of them to stop waiting.
    places: Vec<KeyedHold>,
    /// How long the queue positions are kept.
    left_ms: u64,
    /// The holder of the first member, if the store knows it.
    holder: Option<Party>,
}

/// The member that was granted.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct GrantedAny {
    /// The member's key.
    key: String,
    /// The fencing token, which increases with each grant of the key.
    fence: u64,
    /// The secret needed to renew, check and release the hold.
    token: String,
    /// The same as for a single lock.
    left_ms: u64,
    /// The same as for a single lock.
    waited_ms: u64,
    /// The request's other `places`. Release each of them now.
    places: Vec<KeyedHold>,
}

/// Acquire any one lock from a pool
///
/// `key` in the response identifies the member, which you renew and release like any lock. A
/// waiting request has a position in each member's queue. You must release the `places` that you
/// sent: those listed in the grant, or all of them if you give up after an error.
#[utoipa::path(
    post, path = "/v1/acquire-any", tag = "locks", operation_id = "acquire_any",
    request_body = AcquireAny,
    responses(
        (status = 200, description = "A member was acquired", body = GrantedAny),
        (status = 202, description = "With `keep_place`, the request is still waiting", body = WaitingForAny),
        (status = 409, description = "No member is free, and the request is not queued. `holder` \
                                      is the first member's holder"),
        (status = 410, description = "A queue position expired. Retry without `places`"),
    ),
)]
pub(crate) async fn acquire_any(
    State(gateway): State<Arc<Gateway>>,
    _: SupportedClient,
    caller: Caller,
    Input(AcquireAny { keys, lock: request, places }): Input<AcquireAny>,
) -> Result<Response, Problem> {
    let began = clock::now();
    if request.place.is_some() || !request.within.is_empty() {
        return Err(Problem::new(
            Kind::Invalid,
            "a pool request takes `places`, and does not support `place` or `within`",
        ));
    }
    for key in &keys {
        caller.require(Verb::Acquire, &input::key(key)?)?;
    }
    let client = gateway.client_for(&caller, request.ttl_ms, request.owner.as_deref())?;
    let (owner, note) = (request.owner.as_deref(), request.note.as_deref());
    let id = input::request_id(request.request_id.as_deref(), owner)?;
    let members = request.locks(&client, &keys.iter().map(String::as_str).collect::<Vec<_>>())?;
    let pool = Pool::new(members.into_iter().map(|member| member.for_request(id)))?;
    let respond = async |mut claimed: Claimed| {
        if places.is_empty() {
            claimed = Box::pin(same_member(&gateway, &client, &pool, claimed)).await?;
        }
        let Claimed::Held(grant, deadline) = &claimed else { return Err(none_is_free()) };
        gateway.sessions.log.claimed(HoldKind::Lock, &caller.name, owner, &claimed, note);
        let Granted { key, fence, token, left_ms, waited_ms, .. } =
            locks::granted(grant, *deadline, began)?;
        let places = places.iter().filter(|place| place.key != key).cloned().collect();
        Ok(Json(GrantedAny { key, fence, token, left_ms, waited_ms, places }).into_response())
    };
    let wait = Duration::from_millis(request.wait_ms.unwrap_or_default());
    if places.is_empty() {
        let trying = Box::pin(try_any(&gateway, &client, &pool, !wait.is_zero()));
        match gateway.sessions.claim(trying).await {
            Ok(claimed @ Claimed::Held(..)) => return respond(claimed).await,
            Ok(refused) if wait.is_zero() => {
                let holder = holder_of(&caller, &pool.members()[0], &refused);
                return Err(none_is_free().held_by(holder));
            }
            Err(problem) if wait.is_zero() || !problem.has_kind(Kind::StoreAway) => {
                return Err(problem);
            }
            _ => {}
        }
    }
    let _slot = gateway.admission.reserve(&caller.name)?;
    let (nesting, decided) = (Nesting::new(&caller, &request)?, gateway.closing.child_token());
    let responded = CancellationToken::new();
    let claim = async |member: &Lock| {
        let place = places.iter().find(|place| place.key == member.key().as_str());
        let (place, _) = locks::place_and_ttl(member.key(), place.map(|it| &*it.token), None)?;
        let waiting =
            locks::wait(&gateway, &caller, &client, member, place, (wait, &decided), &nesting);
        let claimed = unless_straggling(member, &responded, Box::pin(waiting)).await;
        if is_decisive(&claimed) {
            decided.cancel();
        }
        claimed
    };
    let mut outcomes = join_all(pool.members().iter().map(claim)).await;
    let held = outcomes.iter().position(|outcome| matches!(outcome, Ok(Claimed::Held(..))));
    let decisive = held.or_else(|| outcomes.iter().position(is_decisive));
    if let Some(decisive) = decisive.map(|at| outcomes.remove(at)) {
        give_up(&gateway, &caller, outcomes.into_iter().flatten(), &places).await;
        return respond(decisive?).await;
    }
    if places.is_empty() && request.keep_place != Some(true) {
        return Err(leave_queues(&gateway, &caller, &pool.members()[0], outcomes).await);
    }
    still_waiting(&caller, pool.members(), outcomes, &places)
}

/// Replaces a new hold with the member that an earlier copy of the request got, if there is one.
async fn same_member(
    gateway: &Gateway,
    client: &Client,
    pool: &Pool,
    claimed: Claimed,
) -> Result<Claimed, Problem> {
    let Claimed::Held(grant, _) = &claimed else { return Ok(claimed) };
    let undelivered = UndeliveredGrant::new(&gateway.sessions, grant);
    let Some(earlier) = gateway.call_store(client.earlier_member(pool.members(), grant)).await?
    else {
        undelivered.mark_delivered();
        return Ok(claimed);
    };
    gateway.sessions.track(&earlier, true);
    Ok(earlier)
}

/// Ends a wait that does not keep its places, and returns its error.
async fn leave_queues(
    gateway: &Gateway,
    caller: &Caller,
    first: &Lock,
    outcomes: Vec<Result<Claimed, Problem>>,
) -> Problem {
    let holder = outcomes[0].as_ref().ok().and_then(|it| holder_of(caller, first, it));
    // A member whose store did not respond may be free.
    let failure = outcomes.iter().find_map(|outcome| outcome.as_ref().err().cloned());
    give_up(gateway, caller, outcomes.into_iter().flatten(), &[]).await;
    let closing = gateway.closing.is_cancelled().then(locks::closing);
    closing.or(failure).unwrap_or_else(none_is_free).held_by(holder)
}

async fn try_any(
    gateway: &Gateway,
    client: &Client,
    pool: &Pool,
    waits: bool,
) -> leasehold::Result<Claimed> {
    let attempt = |member| async move {
        Ok(match gateway.call_store(Box::pin(client.try_claim(member))).await? {
            Claimed::Refused(ahead) => Attempt::Refused(ahead),
            held => Attempt::Held(held),
        })
    };
    Ok(match pool.attempt_with(waits, attempt).await? {
        Attempt::Held(held) => held,
        Attempt::Refused(ahead) => Claimed::Refused(ahead),
    })
}

/// Whether one member's outcome cancels the wait for the others.
fn is_decisive(outcome: &Result<Claimed, Problem>) -> bool {
    match outcome {
        Ok(claimed) => matches!(claimed, Claimed::Held(..)),
        Err(problem) => !problem.has_kind(Kind::StoreAway),
    }
}

/// Awaits one member, but gives up shortly after any member has responded.
async fn unless_straggling(
    member: &Lock,
    responded: &CancellationToken,
    waiting: impl Future<Output = Result<Claimed, Problem>>,
) -> Result<Claimed, Problem> {
    let outcome = tokio::select! {
        biased;
        outcome = waiting => outcome,
        () = async { responded.cancelled().await; tokio::time::sleep(STRAGGLER_TIMEOUT).await } => {
            let detail = format!("the store for {:?} did not respond. Send the request again", member.key());
            Err(Problem::new(Kind::StoreAway, detail))
        }
    };
    if is_decisive(&outcome) || matches!(outcome, Ok(Claimed::Waiting(..))) {
        responded.cancel();
    }
    outcome
}

fn holder_of(caller: &Caller, member: &Lock, claimed: &Claimed) -> Option<Party> {
    let (Claimed::Waiting(.., ahead) | Claimed::Refused(ahead)) = claimed else { return None };
    locks::holder_ahead(caller, member.key(), ahead)
}

/// Builds the 202 response from one outcome per member. A member whose store did not respond keeps
/// the position in `sent`.
fn still_waiting(
    caller: &Caller,
    members: &[Lock],
    outcomes: Vec<Result<Claimed, Problem>>,
    sent: &[KeyedHold],
) -> Result<Response, Problem> {
    let holder = outcomes[0].as_ref().ok().and_then(|it| holder_of(caller, &members[0], it));
    let (mut places, mut ends) = (Vec::new(), Vec::new());
    let mut problem = none_is_free().held_by(holder.clone());
    for (member, outcome) in members.iter().zip(outcomes) {
        match outcome {
            Ok(Claimed::Waiting(place, until, _)) => {
                places.push(KeyedHold { key: place.key().to_string(), token: place.token() });
                ends.push(until);
            }
            Ok(_) => {}
            Err(error) => {
                places.extend(sent.iter().find(|it| it.key == member.key().as_str()).cloned());
                problem = error;
            }
        }
    }
    let left_ms = millis(ends.into_iter().min().ok_or(problem)?.since(clock::now()));
    Ok((StatusCode::ACCEPTED, Json(WaitingForAny { places, left_ms, holder })).into_response())
}

fn none_is_free() -> Problem {
    Problem::new(Kind::Held, "no member of the pool is free. Retry later, or wait with `wait_ms`")
}

/// Releases the holds and queue positions whose tokens the caller has not received.
///
/// Only the caller may release its `places`. It may also have sent them to another gateway, and
/// been granted one of them there.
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
            locks::give_up(gateway, caller, &grant).await;
        }
    });
    join_all(ending).await;
}

/// Get the steps that bring a worker to its share of the partitions
///
/// A worker sends this request periodically to report which partitions it is running. It then
/// acquires and releases the `KEY/NAME` locks and the group's key as the response directs. The
/// request itself changes nothing.
#[utoipa::path(
    post, path = "/v1/partitions/{key}/rebalance", tag = "locks",
    request_body = RebalanceRequest,
    params(Name),
    responses((status = 200, description = "The worker's next steps", body = Rebalance)),
)]
pub(crate) async fn rebalance(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(body): Input<RebalanceRequest>,
) -> Result<Json<Rebalance>, Problem> {
    caller.require(Verb::Acquire, &key)?;
    Ok(Json(gateway.call_store(Box::pin(body.answer(&gateway.client, key))).await?))
}
