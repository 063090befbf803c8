//! An election candidate that tells a neighboring application over HTTP whether it is the leader.
//!
//! Each positive response is a short lease: the application may act on it for `valid_ms`. The
//! sidecar therefore only resigns after all such responses have expired.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use leasehold::{Client, Election, Fence, Key, Leader, Leadership, Moment, Result, clock};
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::json;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::transport::connections;

/// A longer validity would also delay a resignation.
const VALID_MS: u64 = 1_000;
/// Both the timeout for looking up the leader, and how long the result is cached.
const LOOK: Duration = Duration::from_millis(800);

/// An election candidate that reports its status over HTTP, as `leasehold elect --listen` does.
#[derive(Debug, Clone)]
pub struct Sidecar(Arc<Candidate>);

#[derive(Debug)]
struct Candidate {
    election: Election,
    owner: String,
    office: Mutex<Option<HeldOffice>>,
    seen: tokio::sync::Mutex<Option<(Moment, Option<Leadership>)>>,
}

#[derive(Debug)]
struct HeldOffice {
    leader: Leader,
    note: String,
    promised: Moment,
}

#[derive(Deserialize)]
struct Question {
    valid_ms: Option<u64>,
}

struct Promise {
    fence: u64,
    valid_ms: u64,
    note: String,
}

impl Sidecar {
    /// Creates a candidate for the election `name`, without starting to campaign.
    pub fn new(client: &Client, name: Key) -> Result<Self> {
        Ok(Self(Arc::new(Candidate {
            election: client.election(name)?,
            owner: client.owner().to_owned(),
            office: Mutex::default(),
            seen: tokio::sync::Mutex::default(),
        })))
    }

    /// Waits until this candidate is the leader, and returns its term. See [`Election::campaign`].
    pub async fn campaign(&self, note: &str) -> Result<Fence> {
        let leader = self.0.election.campaign(note).await?;
        let (fence, note) = (leader.term(), note.to_owned());
        *self.0.office.lock() = Some(HeldOffice { leader, note, promised: Moment::ORIGIN });
        Ok(fence)
    }

    /// Resolves when this candidate is no longer the leader. Cancel safe.
    pub async fn lost(&self) {
        let loss = self.0.office.lock().as_ref().map(|office| office.leader.cancellation());
        if let Some(loss) = loss {
            loss.cancelled().await;
        }
    }

    /// Stops reporting leadership, and resigns once all earlier responses have expired. Dropping
    /// the future resigns immediately.
    pub async fn resign(&self) {
        let Some(HeldOffice { leader, promised, .. }) = self.0.office.lock().take() else { return };
        tokio::time::sleep(promised.since(clock::now())).await;
        if let Err(error) = leader.resign().await {
            tracing::warn!(%error, "could not resign. Leadership will expire after the TTL");
        }
    }

    /// Binds a listener to `address`. `[::]` means all addresses, even on a machine without IPv6.
    pub async fn listen(address: SocketAddr) -> io::Result<TcpListener> {
        connections::bind(address).await
    }

    /// Serves requests until the future is dropped.
    pub async fn serve(&self, listener: TcpListener) {
        let unknown = (StatusCode::NOT_FOUND, "valid paths are /, /fence and /healthz\n");
        let app = Router::new()
            .route("/", get(status))
            .route("/fence", get(fence))
            .route("/healthz", get(async || "the sidecar runs\n"))
            .fallback(async move || unknown)
            .with_state(Arc::clone(&self.0));
        connections::serve(listener, app, None, CancellationToken::new()).await;
    }
}

impl Candidate {
    /// Builds a positive response if this is the leader. Checks the clock every time, because after
    /// a process pause a request may arrive before the loss signal.
    fn promise(&self, question: &Question) -> Option<Promise> {
        let mut office = self.office.lock();
        let office = office.as_mut().filter(|office| office.leader.check().is_ok())?;
        let left = leasehold_json::millis(office.leader.guard().remaining());
        let valid_ms = left.min(question.valid_ms.unwrap_or(VALID_MS));
        office.promised = office.promised.max(clock::now() + Duration::from_millis(valid_ms));
        Some(Promise { fence: office.leader.term().get(), valid_ms, note: office.note.clone() })
    }

    /// The leader, if it is another candidate and the store responds in time.
    async fn other_leader(&self) -> Option<Leadership> {
        let mut seen = self.seen.lock().await;
        if seen.as_ref().is_none_or(|(at, _)| clock::now().since(*at) > LOOK) {
            let leader = tokio::time::timeout(LOOK, self.election.leader()).await;
            *seen = Some((clock::now(), leader.ok().and_then(Result::ok).flatten()));
        }
        let leader = seen.as_ref().and_then(|(_, leader)| leader.clone());
        leader.filter(|leader| leader.owner.as_str() != self.owner)
    }
}

async fn status(State(candidate): State<Arc<Candidate>>, question: Query<Question>) -> Response {
    let promise = candidate.promise(&question);
    let leader = match &promise {
        Some(Promise { fence, note, .. }) => {
            Some(json!({ "owner": candidate.owner, "address": note, "fence": fence }))
        }
        None => candidate.other_leader().await.map(|Leadership { owner, note, term, .. }| {
            let fence = term.map(Fence::get);
            json!({ "owner": owner.as_str(), "address": note.as_str(), "fence": fence })
        }),
    };
    let body = json!({
        "name": candidate.election.lock().key().as_str(),
        "leads": promise.is_some(),
        "fence": promise.as_ref().map(|promise| promise.fence),
        "valid_ms": promise.as_ref().map_or(0, |promise| promise.valid_ms),
        "leader": leader,
    });
    answer(promise.is_some(), Json(body))
}

async fn fence(State(candidate): State<Arc<Candidate>>, question: Query<Question>) -> Response {
    match candidate.promise(&question) {
        Some(Promise { fence, .. }) => answer(true, format!("{fence}\n")),
        None => answer(false, "this node is not the leader\n"),
    }
}

fn answer(leads: bool, body: impl IntoResponse) -> Response {
    let status = if leads { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (status, [(header::CACHE_CONTROL, "no-store")], body).into_response()
}
