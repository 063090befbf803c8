//! Server-sent events: the route for a key's changes, and the limits for all streams.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::response::sse::{self, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use futures::stream::StreamExt;
use leasehold_operations::{Event, Watch};

use crate::gateway::Gateway;
use crate::problem::Problem;
use crate::request::access::{Caller, Verb};
use crate::request::input::Name;

/// Stops nginx from buffering events until the stream closes.
const UNBUFFERED: (&str, &str) = ("x-accel-buffering", "no");
/// Limits how long an abandoned stream occupies a slot.
const MAX_STREAM_DURATION: Duration = Duration::from_mins(10);

/// Streams events until the client disconnects or loses its permission, the gateway shuts down or
/// the stream times out. A stream counts as a waiting request.
pub(crate) fn stream(
    gateway: &Arc<Gateway>,
    caller: &Caller,
    watch: Watch,
) -> Result<Response, Problem> {
    let slot = gateway.admission.reserve(&caller.name)?;
    let (closing, shared) = (gateway.closing.clone(), Arc::clone(gateway));
    let (reader, key) = (caller.clone(), watch.key.clone());
    let revoked = async move {
        match &shared.settings.access {
            Some(access) => access.revoked(&reader, &key).await,
            None => std::future::pending().await,
        }
    };
    let over = Box::pin(async move {
        tokio::select! {
            () = closing.cancelled() => {}
            () = revoked => {}
            () = tokio::time::sleep(MAX_STREAM_DURATION) => {}
        }
    });
    let subject =
        format!("{}/{}", if watch.is_office() { "elections" } else { "locks" }, watch.key);
    let messages = gateway.feeds.subscribe(subject, watch).map(move |text| {
        let _slot = &slot;
        Ok::<_, Infallible>(sse::Event::default().data(&*text))
    });
    let events = Sse::new(messages.take_until(over)).keep_alive(KeepAlive::default());
    Ok(([UNBUFFERED], events).into_response())
}

/// Stream changes to a key as server-sent events
///
/// The first events are the current holders and waiters, or `free`. The gateway polls once per
/// second, so shorter holds may be missed.
#[utoipa::path(
    get, path = "/v1/locks/{key}/events", tag = "operators",
    params(Name),
    responses(
        (status = 200, description = "The events", body = Event, content_type = "text/event-stream"),
    ),
)]
pub(crate) async fn watch(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
) -> Result<Response, Problem> {
    caller.require(Verb::Read, &key)?;
    stream(&gateway, &caller, Watch::line(&gateway.client, key))
}
