//! The settings of a gateway, and the state that its requests share.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use leasehold::metrics::DetachedMetrics;
use leasehold::{Claimed, Client, Lock, Properties};
use metrics_exporter_prometheus::PrometheusHandle;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::cache::Cache;
use crate::cache::feeds::Feeds;
use crate::cache::limiters::RecentLimiters;
use crate::cache::rate_waits::RateWaits;
use crate::holds::clients::RecentClients;
use crate::holds::sessions::Sessions;
use crate::problem::Problem;
use crate::request::access::{Access, Caller};
use crate::request::admission::AdmissionLimit;
use crate::trouble::{StoreTrouble, soon};

/// The settings of a gateway.
#[derive(Debug)]
pub struct Settings {
    /// The tokens that it accepts. Without them it serves this machine only.
    pub access: Option<Access>,
    /// How many requests may wait for a lock.
    pub most_waiting: usize,
    /// How many requests of one caller may wait for a lock. A caller is the owner of a token, or an
    /// address.
    pub most_waiting_each: usize,
    /// The longest wait of a request. It is shorter than the time-out of a proxy.
    pub longest_wait: Duration,
    /// The recorder of this process, whose metrics are served at `/metrics`.
    pub metrics: Option<PrometheusHandle>,
    /// The keys that the metrics distinguish: see [`ClientBuilder::metric_keys`]. The client of
    /// [`serve`] needs them too.
    ///
    /// [`serve`]: crate::serve
    /// [`ClientBuilder::metric_keys`]: leasehold::ClientBuilder::metric_keys
    pub metric_keys: Vec<String>,
    /// The properties that the store must have for the holds of callers: see
    /// [`ClientBuilder::demand`].
    ///
    /// [`ClientBuilder::demand`]: leasehold::ClientBuilder::demand
    pub demand: Properties,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            access: None,
            most_waiting: 10_000,
            most_waiting_each: 1_000,
            // Many proxies cut a connection that is silent for a minute.
            longest_wait: Duration::from_secs(50),
            metrics: None,
            metric_keys: Vec::new(),
            demand: Properties::NONE,
        }
    }
}

/// The bounds of a gateway on the claims of its callers.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Capacity {
    /// How many holds and places in line it looks after. Beyond this number it refuses new claims,
    /// and still renews and releases.
    pub most_holds: usize,
}

impl Default for Capacity {
    fn default() -> Self {
        Self { most_holds: 100_000 }
    }
}

/// The state that the requests share.
pub(crate) struct Gateway {
    /// For everything that does not depend on a caller's TTL.
    pub(crate) client: Client,
    pub(crate) settings: Settings,
    pub(crate) admission: Arc<AdmissionLimit>,
    /// Cancelled when the gateway was asked to end.
    pub(crate) closing: CancellationToken,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) cache: Cache,
    pub(crate) clients: RecentClients,
    pub(crate) feeds: Arc<Feeds>,
    pub(crate) limiters: Mutex<RecentLimiters>,
    pub(crate) rate_waits: Arc<RateWaits>,
    pub(crate) trouble: Arc<StoreTrouble>,
}

impl Gateway {
    pub(crate) fn new(client: Client, settings: Settings, capacity: Capacity) -> Arc<Self> {
        let admission = AdmissionLimit::new(settings.most_waiting, settings.most_waiting_each);
        let measured = DetachedMetrics::new(&settings.metric_keys);
        let sessions = Sessions::new(client.clone(), measured, capacity.most_holds);
        let trouble = Arc::<StoreTrouble>::default();
        Arc::new(Self {
            client,
            settings,
            admission,
            closing: CancellationToken::new(),
            cache: Cache::new(Arc::clone(&sessions)),
            sessions,
            clients: RecentClients::default(),
            feeds: Arc::new(Feeds::new(Arc::clone(&trouble))),
            limiters: Mutex::default(),
            rate_waits: Arc::default(),
            trouble,
        })
    }

    /// Waits for an answer of the store, but not for ever. The log learns of trouble.
    pub(crate) async fn ask<T>(
        &self,
        answer: impl Future<Output = leasehold::Result<T>>,
    ) -> leasehold::Result<T> {
        let answer = soon(answer).await;
        self.trouble.note(&answer);
        answer
    }

    /// Claims a lock if it is free, and if the gateway has room for the claim.
    pub(crate) async fn try_claim(&self, client: &Client, lock: &Lock) -> Result<Claimed, Problem> {
        // Each function that takes a future keeps room for a copy of it.
        self.sessions.claim(self.ask(Box::pin(client.try_claim(lock)))).await
    }

    /// Fails if the store does not answer the gateway. The log learns why.
    pub(crate) async fn reach_store(&self) -> leasehold::Result<()> {
        let answer = soon(self.cache.answers()).await;
        self.trouble.note_own(&answer);
        answer
    }

    /// A client with the TTL and the name that the caller wants. It shares the connections.
    pub(crate) fn client_for(
        &self,
        caller: &Caller,
        ttl_ms: Option<u64>,
        owner: Option<&str>,
    ) -> leasehold::Result<Client> {
        let ttl = ttl_ms.map_or_else(|| self.client.timing().ttl(), Duration::from_millis);
        let owner = owner.unwrap_or(&caller.name);
        self.clients.get(owner, ttl, || {
            Client::builder()
                .shared_store(Arc::clone(self.client.store()))
                .ttl(ttl)
                .owner(owner)
                .detached(true)
                .history_of(&self.client)
                .metric_keys(&self.settings.metric_keys)
                .demand(self.settings.demand)
                .build()
        })
    }
}

impl FromRequestParts<Arc<Gateway>> for Caller {
    type Rejection = Problem;

    async fn from_request_parts(
        parts: &mut Parts,
        gateway: &Arc<Gateway>,
    ) -> Result<Self, Problem> {
        Self::of(parts, gateway.settings.access.as_ref())
    }
}
