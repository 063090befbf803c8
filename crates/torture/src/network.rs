//! A simulated network between a client and a store that runs on a separate runtime with its own
//! clock.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use leasehold::{Error, ErrorKind, Result};
use leasehold_core::backoff::Random;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

/// Similar to the timeouts of real networked stores.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// A simulated network between one client and the store.
///
/// Latency varies, so messages can be reordered. Clones share their settings.
#[derive(Debug, Clone)]
pub struct Network {
    server: Handle,
    state: Arc<Mutex<NetworkState>>,
}

#[derive(Debug)]
struct NetworkState {
    random: Random,
    slowest: Duration,
    lost: f64,
    /// The fraction of requests that are duplicated.
    repeated: f64,
    /// The maximum delay of a duplicate.
    latest: Duration,
}

impl Network {
    /// Creates a network without loss or latency. Requests execute on the `server` runtime.
    #[must_use]
    pub fn new(server: Handle, seed: u64) -> Self {
        let state = NetworkState {
            random: Random::new(seed),
            slowest: Duration::ZERO,
            lost: 0.0,
            repeated: 0.0,
            latest: Duration::ZERO,
        };
        Self { server, state: Arc::new(Mutex::new(state)) }
    }

    /// Executes the fraction `part` of subsequent requests a second time, up to `latest` after the
    /// first, and discards the second response.
    ///
    /// This applies only to requests whose duplicates must be harmless. It excludes those that
    /// claim a key, write a record or amend a hold.
    pub fn repeat(&self, part: f64, latest: Duration) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        (state.repeated, state.latest) = (part, latest);
    }

    /// Delays each subsequent message by up to `slowest`, and drops the fraction `lost` of them.
    pub fn set(&self, slowest: Duration, lost: f64) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        (state.slowest, state.lost) = (slowest, lost);
    }

    /// The next message's latency, or `None` if it is dropped.
    fn next_latency(&self) -> Option<Duration> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let (lost, slowest) = (state.lost, state.slowest);
        let arrives = state.random.fraction() >= lost;
        arrives.then(|| slowest.mul_f64(state.random.fraction()))
    }

    /// The delay of the next request's duplicate, or `None` if it is not duplicated.
    pub(crate) fn duplicate_delay(&self) -> Option<Duration> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let (repeated, latest) = (state.repeated, state.latest);
        let repeats = state.random.fraction() < repeated;
        repeats.then(|| latest.mul_f64(state.random.fraction()))
    }

    /// Sends a request and waits for the response, timing out if either is dropped. The store
    /// executes a delivered request even if the caller is gone, and then any duplicate after its
    /// delay.
    ///
    /// If `waits` is set, the request only waits for a notification. It is then cancelled with its
    /// caller, and hangs instead of timing out.
    pub(crate) async fn round_trip<T: Send + 'static, F>(
        &self,
        request: F,
        duplicate: Option<(Duration, F)>,
        waits: bool,
    ) -> Result<T>
    where
        F: Future<Output = Result<T>> + Send + 'static,
    {
        let (mut respond, response) = oneshot::channel();
        if let Some(there) = self.next_latency() {
            let network = self.clone();
            self.server.spawn(async move {
                // sleep: request latency.
                tokio::time::sleep(there).await;
                let reply = tokio::select! {
                    biased;
                    reply = request => reply,
                    () = respond.closed(), if waits => return,
                };
                if let Some((later, duplicate)) = duplicate {
                    network.server.spawn(async move {
                        // sleep: the duplicate's delay.
                        tokio::time::sleep(later).await;
                        let _dropped = duplicate.await;
                    });
                }
                if let Some(back) = network.next_latency() {
                    // sleep: response latency.
                    tokio::time::sleep(back).await;
                    let _ = respond.send(reply);
                }
            });
        } else {
            drop(respond);
        }
        match response.await {
            Ok(reply) => reply,
            Err(_lost) if waits => std::future::pending().await,
            Err(_lost) => {
                // sleep: the store's request timeout.
                tokio::time::sleep(REQUEST_TIMEOUT).await;
                let detail = format!("no answer within {REQUEST_TIMEOUT:?}");
                let error = Error::new(ErrorKind::Unavailable, "reach the store", detail);
                Err(error.outcome_unknown())
            }
        }
    }
}
