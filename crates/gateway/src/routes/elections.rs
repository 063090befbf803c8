//! Routes for leader election. An election is a lock whose holder also announces itself to
//! observers.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::Response;
use futures::stream::{self, StreamExt, TryStreamExt};
use leasehold::{Key, Leadership, Property};
use leasehold_operations::json::Leader;
use leasehold_operations::{Ended, Event, Granted, LockRequest, Watch};
use serde::{Deserialize, Serialize};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::cache::reading::MAX_CONCURRENT_READS;
use crate::gateway::Gateway;
use crate::holds::log::HoldKind;
use crate::problem::{Kind, Problem};
use crate::request::access::{Caller, Verb};
use crate::request::client_version::SupportedClient;
use crate::request::input::{Input, Lookup, Name, Params};
use crate::routes::events;
use crate::routes::locks::{self, Hold, Waiting, lost};

/// The `OpenAPI` schema for a [`LockRequest`] in an election.
struct Campaign;

impl PartialSchema for Campaign {
    fn schema() -> RefOr<Schema> {
        let mut schema = LockRequest::schema();
        if let RefOr::T(Schema::Object(fields)) = &mut schema {
            fields.description = Some("A request to become the leader.".to_owned());
            fields.properties.retain(|name, _| !LockRequest::SHARE.contains(&name.as_str()));
        }
        schema
    }
}

impl ToSchema for Campaign {}

/// Become the leader
///
/// An election is a lock, so the responses are the same as for `acquire`, and you renew and check
/// the hold through the lock routes. The fencing token is the leader's term. Use `resign` to step
/// down.
#[utoipa::path(
    post, path = "/v1/elections/{key}/campaign", tag = "elections",
    request_body = Campaign,
    params(Name),
    responses(
        (status = 200, description = "The caller is the leader", body = Granted),
        (status = 202, description = "With `keep_place`, the request is still waiting", body = Waiting),
        (status = 409, description = "Another client is the leader, and the request is not queued"),
        (status = 410, description = "The queue position expired. Retry without `place`"),
    ),
)]
pub(crate) async fn campaign(
    State(gateway): State<Arc<Gateway>>,
    _: SupportedClient,
    caller: Caller,
    Name(key): Name,
    Input(body): Input<LockRequest>,
) -> Result<Response, Problem> {
    locks::take(&gateway, &caller, &key, &body, HoldKind::Leader).await
}

/// A new note for the leader.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Proclaim {
    /// The `token` from the grant.
    token: String,
    /// The leader's new address, or any other string.
    note: String,
}

/// Change the leader's note
///
/// The leader and its term do not change. Safe to retry.
#[utoipa::path(
    post, path = "/v1/elections/{key}/proclaim", tag = "elections",
    request_body = Proclaim,
    params(Name),
    responses(
        (status = 200, description = "The new note is visible to others", body = Office),
        (status = 410, description = "The caller is no longer the leader"),
    ),
)]
pub(crate) async fn proclaim(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(body): Input<Proclaim>,
) -> Result<Json<Office>, Problem> {
    let grant = locks::hold(&caller, key.clone(), &body.token)?;
    let office = gateway.client.election(key.clone())?;
    if !gateway.call_store(office.proclaim(&grant, &body.note)).await? {
        return Err(lost(&key));
    }
    Ok(Json(Office::new(&key, gateway.call_store(office.leader()).await?)))
}

/// Resign as the leader
///
/// The next candidate takes over immediately. Safe to retry.
#[utoipa::path(
    post, path = "/v1/elections/{key}/resign", tag = "elections",
    request_body = Hold,
    params(Name),
    responses((status = 200, description = "The caller is not the leader", body = Ended)),
)]
pub(crate) async fn resign(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(body): Input<Hold>,
) -> Result<Json<Ended>, Problem> {
    let grant = locks::hold(&caller, key.clone(), &body.token)?;
    if let Err(error) =
        gateway.call_store(gateway.client.election(key)?.announce(&grant, true)).await
    {
        // Observers will still see a vacancy or the next leader.
        tracing::debug!(%error, "could not record the resignation");
    }
    locks::end(&gateway, &caller, HoldKind::Leader, &grant).await
}

/// An election and its leader.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Office {
    /// The key.
    key: String,
    /// The leader, if there is one.
    leader: Option<Leader>,
}

impl Office {
    fn new(key: &Key, leader: Option<Leadership>) -> Self {
        Self { key: key.to_string(), leader: leader.map(|leader| Leader::from(&leader)) }
    }
}

/// A page of elections.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct OfficePage {
    /// How many elections match the search, among those the caller may read.
    found: usize,
    /// One page of elections, sorted by key.
    offices: Vec<Office>,
    /// The matching elections with no leader and no candidates. Only includes elections whose
    /// leaders recorded history.
    vacant: Vec<String>,
    /// Whether the gateway read every key's record and the store's full election list in time. If
    /// not, some elections may be missing.
    is_complete: bool,
}

/// List the elections that have a leader or candidates, with pagination
///
/// A new election may take a few seconds to appear. The leaders are current.
#[utoipa::path(
    get, path = "/v1/elections", tag = "elections", operation_id = "list_offices", params(Lookup),
    responses((status = 200, description = "The elections", body = OfficePage)),
)]
pub(crate) async fn list(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Params(lookup): Params<Lookup>,
) -> Result<Json<OfficePage>, Problem> {
    caller.require_on_any_key(Verb::Read)?;
    if !gateway.client.store().guarantees().has(Property::Records) {
        let detail = "this store does not keep records, so elections cannot be distinguished from \
                      locks";
        return Err(Problem::new(Kind::Unsupported, detail));
    }
    let (all, leaders) = (gateway.cache.elections(), gateway.cache.leaders());
    let (all, leaders) =
        gateway.call_store(Box::pin(async { futures::try_join!(all, leaders) })).await?;
    let vacant = leaders.is_led.iter().filter(|(key, is_led)| !**is_led && !all.keys.contains(key));
    let vacant: Vec<_> = vacant.map(|(key, _)| key.clone()).collect();
    let vacant =
        lookup.matching(&caller.readable(&vacant)).iter().map(ToString::to_string).collect();
    let (found, shown) = lookup.page(&caller.readable(&all.keys));
    let reads = stream::iter(shown).map(async |key| {
        let leader = gateway.client.election(key.clone())?.leader().await?;
        Ok(Office::new(&key, leader))
    });
    let offices = gateway.call_store(reads.buffered(MAX_CONCURRENT_READS).try_collect()).await?;
    let is_complete = all.are_complete && leaders.are_complete && leaders.gaps.is_empty();
    Ok(Json(OfficePage { found, offices, vacant, is_complete }))
}

/// Show the leader
#[utoipa::path(
    get, path = "/v1/elections/{key}", tag = "elections",
    params(Name),
    responses((status = 200, description = "The election", body = Office)),
)]
pub(crate) async fn leader(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
) -> Result<Json<Office>, Problem> {
    caller.require(Verb::Read, &key)?;
    let leader = gateway.call_store(gateway.client.election(key.clone())?.leader()).await?;
    Ok(Json(Office::new(&key, leader)))
}

/// Stream leader changes as server-sent events
///
/// The first event is the current state, `leads` or `vacant`. Every change follows, however brief
/// the leadership. `missed` means that some changes are no longer stored.
#[utoipa::path(
    get, path = "/v1/elections/{key}/events", tag = "elections",
    params(Name),
    responses(
        (status = 200, description = "The events", body = Event, content_type = "text/event-stream"),
    ),
)]
pub(crate) async fn observe(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
) -> Result<Response, Problem> {
    caller.require(Verb::Read, &key)?;
    events::stream(&gateway, &caller, Watch::office(&gateway.client, key)?)
}
