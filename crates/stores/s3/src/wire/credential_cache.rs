//! Caches temporary Google and Azure credentials, so that lease renewals do not depend on the
//! service that issues them.
//!
//! Shortly before credentials expire, the driver (`object_store`) refreshes them on every request,
//! and fails if that service is down.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::Moment;
use leasehold_store::clock;
use leasehold_store::flight::Flights;
use object_store::{CredentialProvider, Error};
use parking_lot::Mutex;
use tokio::time::timeout;

use super::connector::NoCredentials;

/// The driver starts refreshing credentials at least this long before they expire.
const REFRESH_MARGIN: Duration = Duration::from_mins(4);
/// How long a request waits for new credentials while the old ones are still valid.
const MAX_REFRESH_WAIT: Duration = Duration::from_millis(200);
const FETCH_TIMEOUT: Duration = Duration::from_secs(10);

type Provider<T> = Arc<dyn CredentialProvider<Credential = T>>;
/// Credentials, and when the driver returned them.
type Fetched<T> = (Arc<T>, Moment);

struct CachedProvider<T> {
    service: Provider<T>,
    attempts: Flights<(), Arc<T>, Arc<Error>>,
    last: Arc<Mutex<Option<Fetched<T>>>>,
}

/// Wraps `service` to fall back to its last credentials while it fails, for up to
/// [`REFRESH_MARGIN`].
pub(super) fn with_fallback<T: Send + Sync + 'static>(service: &Provider<T>) -> Provider<T> {
    let service = Arc::clone(service);
    Arc::new(CachedProvider { service, attempts: Flights::default(), last: Arc::default() })
}

#[async_trait]
impl<T: Send + Sync + 'static> CredentialProvider for CachedProvider<T> {
    type Credential = T;

    async fn get_credential(&self) -> object_store::Result<Arc<T>> {
        let attempt = || {
            let (service, last) = (Arc::clone(&self.service), Arc::clone(&self.last));
            async move {
                let fetch = timeout(FETCH_TIMEOUT, service.get_credential()).await;
                let credential = fetch.map_err(|_| driver_error(NoCredentials::late()))??;
                *last.lock() = Some((Arc::clone(&credential), clock::now()));
                Ok(credential)
            }
        };
        let last =
            self.last.lock().clone().filter(|(_, at)| clock::now().since(*at) < REFRESH_MARGIN);
        let fetch = self.attempts.join(&(), attempt);
        match last {
            Some((last, _)) => {
                Ok(timeout(MAX_REFRESH_WAIT, fetch).await.ok().and_then(Result::ok).unwrap_or(last))
            }
            None => fetch.await.map_err(driver_error),
        }
    }
}

pub(super) fn driver_error(cause: impl std::error::Error + Send + Sync + 'static) -> Error {
    Error::Generic { store: "credentials", source: Box::new(cause) }
}

impl<T> fmt::Debug for CachedProvider<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Lasting")
    }
}
