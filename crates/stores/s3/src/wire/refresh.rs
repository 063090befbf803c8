//! Caches temporary AWS credentials and refreshes them in the background, so that a lease renewal
//! does not wait for their source while they are valid.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use async_trait::async_trait;
use futures::channel::oneshot;
use futures::future::{FutureExt as _, Shared};
use leasehold_store::failure::Failure;
use leasehold_store::{ErrorKind, clock};
use object_store::CredentialProvider;
use object_store::aws::{AwsCredential, AwsCredentialProvider};
use parking_lot::Mutex;
use tokio::runtime::{Builder, Handle};

use super::connector::NoCredentials;
use super::credential_cache::driver_error;
use super::sdk::Issuer;

/// Long enough for a `credential_process` that asks its user for approval.
const FETCH_TIMEOUT: Duration = Duration::from_mins(1);
/// New credentials are used for at least this long, because the local clock may be wrong.
const MIN_LIFETIME: Duration = Duration::from_secs(5);
/// How often permission errors may trigger a refresh.
const DENIAL_INTERVAL: Duration = Duration::from_secs(5);
const MIN_RETRY_DELAY: Duration = Duration::from_secs(1);
const MAX_RETRY_DELAY: Duration = Duration::from_mins(1);

type Outcome = Result<Arc<AwsCredential>, Failure>;

/// A store's credentials. They outlive its connection, which is replaced after any denial.
#[derive(Clone, Default)]
pub(super) struct Cache(Arc<Mutex<State>>);

/// All times are on the wall clock, like the expiry that a source reports.
#[derive(Default)]
struct State {
    credential: Option<Arc<AwsCredential>>,
    expires_at: Duration,
    refresh_at: Duration,
    fetch: Option<Shared<oneshot::Receiver<Outcome>>>,
    fetch_started_at: Duration,
}

impl Cache {
    pub(super) fn provider(&self, issuer: Issuer) -> AwsCredentialProvider {
        Arc::new(Refreshing { cache: self.clone(), issuer: Arc::new(issuer) })
    }

    /// Discards credentials that the service has rejected.
    pub(super) fn discard(&self) {
        self.0.lock().credential = None;
    }

    /// Refreshes the credentials soon, and keeps using them until then.
    pub(super) fn note_denial(&self) {
        let mut state = self.0.lock();
        state.refresh_at = state.refresh_at.min(state.fetch_started_at + DENIAL_INTERVAL);
    }

    fn fetch(&self, issuer: &Issuer, store_runtime: Handle) -> Outcome {
        let runtime = Builder::new_current_thread().enable_all().build().map_err(unavailable)?;
        let fetch =
            async { tokio::time::timeout(FETCH_TIMEOUT, issuer.fetch(store_runtime)).await };
        let fetched = runtime.block_on(fetch).unwrap_or_else(|_| Err(NoCredentials::late().0));
        runtime.shutdown_background();
        let (now, mut state) = (clock::wall(), self.0.lock());
        match fetched {
            Ok((credential, expiry)) => {
                let expiry = expiry.map(|at| at.duration_since(UNIX_EPOCH).unwrap_or_default());
                let lifetime =
                    expiry.unwrap_or(Duration::MAX).saturating_sub(now).max(MIN_LIFETIME);
                state.expires_at = now.saturating_add(lifetime);
                state.refresh_at = now.saturating_add(lifetime / 3 * 2);
                Ok(Arc::clone(state.credential.insert(Arc::new(credential))))
            }
            Err(failure) => {
                let left = state.expires_at.saturating_sub(now);
                state.refresh_at = now + (left / 4).clamp(MIN_RETRY_DELAY, MAX_RETRY_DELAY);
                let is_covered = state.credential.is_some() && !left.is_zero();
                drop(state);
                if is_covered {
                    tracing::warn!(
                        "could not refresh the AWS credentials, so the current ones are used until \
                         they expire: {}",
                        failure.in_full()
                    );
                }
                Err(failure)
            }
        }
    }
}

struct Refreshing {
    cache: Cache,
    issuer: Arc<Issuer>,
}

impl Refreshing {
    /// Fetches on a new thread. The CLI reaps every child of its main thread, which would take the
    /// exit status of a `credential_process`.
    fn start_fetch(&self) -> Result<oneshot::Receiver<Outcome>, Failure> {
        let (cache, issuer) = (self.cache.clone(), Arc::clone(&self.issuer));
        let ((sender, receiver), runtime) = (oneshot::channel(), Handle::current());
        let thread = std::thread::Builder::new().name("leasehold-login".to_owned());
        thread
            .spawn(move || drop(sender.send(cache.fetch(&issuer, runtime))))
            .map_err(unavailable)?;
        Ok(receiver)
    }

    async fn get(&self) -> Outcome {
        let fetch = {
            let (now, mut state) = (clock::wall(), self.cache.0.lock());
            let valid = state.credential.clone().filter(|_| now < state.expires_at);
            let running =
                state.fetch.clone().filter(|fetch| fetch.clone().now_or_never().is_none());
            let fetch = match (running, &valid) {
                (Some(running), _) => running,
                (None, Some(valid)) if now < state.refresh_at => return Ok(Arc::clone(valid)),
                (None, _) => match self.start_fetch() {
                    Ok(fetch) => {
                        state.fetch_started_at = now;
                        state.fetch.insert(fetch.shared()).clone()
                    }
                    Err(failure) => return valid.ok_or(failure),
                },
            };
            if let Some(valid) = valid {
                return Ok(valid);
            }
            fetch
        };
        fetch.await.map_err(unavailable)?
    }
}

fn unavailable(cause: impl std::error::Error + Send + Sync + 'static) -> Failure {
    Failure::new(ErrorKind::Unavailable, "could not fetch the AWS credentials").because(cause)
}

#[async_trait]
impl CredentialProvider for Refreshing {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        self.get().await.map_err(|failure| driver_error(NoCredentials(failure)))
    }
}

impl fmt::Debug for Refreshing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Refreshing")
    }
}
