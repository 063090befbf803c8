//! Elections: an office is a lock, whose holder also tells the observers.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::Response;
use futures::stream::{self, StreamExt, TryStreamExt};
use leasehold::{Key, Leadership, Property};
use leasehold_json::Leader;
use leasehold_operations::{Ended, Event, Granted, LockRequest, Watch};
use serde::{Deserialize, Serialize};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::cache::reading::AT_ONCE;
use crate::gateway::Gateway;
use crate::holds::log::HoldKind;
use crate::problem::{Kind, Problem};
use crate::request::access::{Caller, Verb};
use crate::request::input::{Input, Lookup, Name, Params};
use crate::routes::events;
use crate::routes::locks::{self, Hold, Waiting, lost};

/// The description of a [`LockRequest`] for an office.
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
/// An election is a lock, so the answers are those of `acquire`, and the paths of locks renew and
/// check the hold. The fencing token is the term of the leader. `resign` ends the leadership.
#[utoipa::path(
    post, path = "/v1/elections/{key}/campaign", tag = "elections",
    request_body = Campaign,
    params(Name),
    responses(
        (status = 200, description = "The caller leads", body = Granted),
        (status = 202, description = "The request still waits", body = Waiting),
        (status = 409, description = "There is a leader, and nothing is left"),
        (status = 410, description = "The place has lapsed: begin without it"),
    ),
)]
pub(crate) async fn campaign(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(body): Input<LockRequest>,
) -> Result<Response, Problem> {
    locks::take(&gateway, &caller, &key, &body, HoldKind::Leader).await
}

/// A new note of the leader.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Proclaim {
    /// The `token` of the grant.
    token: String,
    /// The new address of the leader, or another text.
    note: String,
}

/// Change the note of the leader
///
/// The leader and its term stay. The request may be repeated.
#[utoipa::path(
    post, path = "/v1/elections/{key}/proclaim", tag = "elections",
    request_body = Proclaim,
    params(Name),
    responses(
        (status = 200, description = "Others see the new note", body = Office),
        (status = 410, description = "The caller does not lead any more"),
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
    if !gateway.ask(office.proclaim(&grant, &body.note)).await? {
        return Err(lost(&key));
    }
    Ok(Json(Office::new(&key, gateway.ask(office.leader()).await?)))
}

/// Resign as the leader
///
/// The next candidate leads at once. The request may be repeated.
#[utoipa::path(
    post, path = "/v1/elections/{key}/resign", tag = "elections",
    request_body = Hold,
    params(Name),
    responses((status = 200, description = "The caller does not lead", body = Ended)),
)]
pub(crate) async fn resign(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(body): Input<Hold>,
) -> Result<Json<Ended>, Problem> {
    let grant = locks::hold(&caller, key.clone(), &body.token)?;
    if let Err(error) = gateway.ask(gateway.client.election(key)?.announce(&grant, true)).await {
        // Observers then see a vacant office, or the next leader.
        tracing::debug!(%error, "the resignation was not written down");
    }
    locks::end(&gateway, &caller, HoldKind::Leader, &grant).await
}

/// An election and its leader.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Office {
    /// The key.
    key: String,
    /// The leader; none if nobody leads.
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
    /// How many elections match the search. Only elections that the caller may read count.
    found: usize,
    /// A page of them, in the order of their keys.
    offices: Vec<Office>,
    /// The matching elections that have neither a leader nor candidates. Only elections whose
    /// leaders kept a history are known.
    vacant: Vec<String>,
    /// Whether the gateway could read the records of all keys in time, and the store's whole list
    /// of elections. If not, some elections may be missing.
    is_complete: bool,
}

/// List the elections that have a leader or candidates, a page at a time
///
/// A new election may be missing for some seconds. The leaders are those of this moment.
#[utoipa::path(
    get, path = "/v1/elections", tag = "elections", operation_id = "list_offices", params(Lookup),
    responses((status = 200, description = "The elections", body = OfficePage)),
)]
pub(crate) async fn list(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Params(lookup): Params<Lookup>,
) -> Result<Json<OfficePage>, Problem> {
    if !gateway.client.store().guarantees().has(Property::Records) {
        let detail = "this store keeps no records, which distinguish an election from a lock";
        return Err(Problem::new(Kind::Unsupported, detail));
    }
    let (all, leaders) = (gateway.cache.offices(), gateway.cache.leaders());
    let (all, leaders) = gateway.ask(Box::pin(async { futures::try_join!(all, leaders) })).await?;
    let vacant = leaders.is_led.iter().filter(|(key, is_led)| !**is_led && !all.keys.contains(key));
    let vacant: Vec<_> = vacant.map(|(key, _)| key.clone()).collect();
    let vacant = lookup.found(&caller.readable(&vacant)).iter().map(ToString::to_string).collect();
    let (found, shown) = lookup.page(&caller.readable(&all.keys));
    let looking = stream::iter(shown).map(async |key| {
        let leader = gateway.client.election(key.clone())?.leader().await?;
        Ok(Office::new(&key, leader))
    });
    let offices = gateway.ask(looking.buffered(AT_ONCE).try_collect()).await?;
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
    caller.must(Verb::Read, &key)?;
    let leader = gateway.ask(gateway.client.election(key.clone())?.leader()).await?;
    Ok(Json(Office::new(&key, leader)))
}

/// Follow the leaders, as server-sent events
///
/// The first event is the present state: `leads` or `vacant`. Then each change follows, also of a
/// leader that led for a short time only. `missed` says that changes were forgotten.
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
    caller.must(Verb::Read, &key)?;
    events::stream(&gateway, &caller, Watch::office(&gateway.client, key)?)
}
