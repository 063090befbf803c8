//! Caches the connection to a bucket or another cloud service, and replaces it when its credentials
//! are rejected.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use http::Extensions;
use leasehold_store::ErrorKind;
use leasehold_store::failure::Failure;
use parking_lot::Mutex;

use super::answer::Answer;
use super::connector::{Exchange, Progress};
use super::failure;
use super::login::{Connection, Source};
use crate::config::Cloud;

pub(super) struct ConnectionCache<D: ?Sized> {
    cloud: Cloud,
    timeout: Duration,
    cached: Mutex<Option<Arc<Connection<D>>>>,
    has_had_credentials: AtomicBool,
    /// Whether the configuration files now specify a different endpoint than the first
    /// connection's.
    is_outdated: AtomicBool,
}

impl<D: ?Sized> ConnectionCache<D> {
    pub(super) fn new(cloud: Cloud, timeout: Duration) -> Self {
        let (cached, has_had_credentials, is_outdated) = Default::default();
        Self { cloud, timeout, cached, has_had_credentials, is_outdated }
    }

    pub(super) fn current(&self) -> Option<Arc<Connection<D>>> {
        self.cached.lock().clone()
    }

    pub(super) fn connection(
        &self,
        connect: impl FnOnce() -> Result<Arc<Connection<D>>, Failure>,
    ) -> Result<Arc<Connection<D>>, Failure> {
        let mut cached = self.cached.lock();
        if let Some(connection) = &*cached {
            return Ok(Arc::clone(connection));
        }
        Ok(Arc::clone(cached.insert(connect()?)))
    }

    /// Reloads the configuration files.
    ///
    /// A store never changes its endpoint, because a bucket or table with the same name elsewhere
    /// has different locks. If the endpoint has changed, the new credentials are not used either,
    /// since they are meant for another service.
    pub(super) fn reconnect(
        &self,
        rejected: &Arc<Connection<D>>,
        is_needed: bool,
        connect: impl FnOnce() -> Result<Arc<Connection<D>>, Failure>,
    ) -> Option<Arc<Connection<D>>> {
        let mut cached = self.cached.lock();
        if is_needed || cached.as_ref().is_some_and(|cached| Arc::ptr_eq(cached, rejected)) {
            let next = connect().ok()?;
            let is_outdated = next.endpoint != rejected.endpoint;
            self.is_outdated.store(is_outdated, Ordering::Relaxed);
            if is_outdated {
                return None;
            }
            *cached = Some(next);
        }
        cached.clone()
    }

    /// Like [`Self::send_once`], but reloads the configuration files if their source of credentials
    /// refuses to issue any. If it has worked before, the request is then sent with the new files,
    /// because the keys that assume a role may have been rotated.
    pub(super) async fn send<T, F>(
        &self,
        connection: &Arc<Connection<D>>,
        request: &impl Fn(Arc<Connection<D>>, Extensions) -> F,
        connect: impl FnOnce() -> Result<Arc<Connection<D>>, Failure>,
    ) -> Result<(Option<T>, Answer), Failure>
    where
        F: Future<Output = object_store::Result<T>>,
    {
        match self.send_once(connection, request).await {
            Err(failure)
                if failure.kind == ErrorKind::Denied
                    && (self.cloud, connection.source) == (Cloud::Aws, Source::Service) =>
            {
                match self.reconnect(connection, false, connect) {
                    Some(next) if self.has_had_credentials.load(Ordering::Relaxed) => {
                        self.send_once(&next, request).await
                    }
                    _ => Err(self.explain(failure)),
                }
            }
            outcome => outcome,
        }
    }

    /// Sends a request once. Driver errors are discarded, because they may contain a signed URL or
    /// a token echoed by the server. Errors are derived from the response instead.
    pub(super) async fn send_once<T, F>(
        &self,
        connection: &Arc<Connection<D>>,
        request: &impl Fn(Arc<Connection<D>>, Extensions) -> F,
    ) -> Result<(Option<T>, Answer), Failure>
    where
        F: Future<Output = object_store::Result<T>>,
    {
        let exchange = Exchange::default();
        let request = request(Arc::clone(connection), exchange.extensions());
        let outcome = tokio::time::timeout(self.timeout, request).await;
        let progress = exchange.progress();
        if !matches!(progress, Progress::Unsent) {
            self.has_had_credentials.store(true, Ordering::Relaxed);
        }
        match (progress, outcome) {
            (Progress::Answered(answer), outcome) => {
                Ok((outcome.ok().and_then(Result::ok), answer))
            }
            (Progress::Broken(failure), _) => Err(failure),
            (Progress::Sent, _) => Err(Failure::unanswered(self.timeout).outcome_unknown()),
            (Progress::Unsent, outcome) => {
                let error = outcome.ok().and_then(Result::err);
                let failure = failure::from_credentials(error.as_ref());
                // Most machines have no instance metadata service, so retrying would never end.
                let is_first = !self.has_had_credentials.load(Ordering::Relaxed);
                if connection.source == Source::Instance && is_first {
                    return Err(failure::no_instance(self.cloud, failure));
                }
                Err(failure)
            }
        }
    }

    /// Adds a hint to a denial if the profile has switched to another endpoint.
    pub(super) fn explain(&self, mut failure: Failure) -> Failure {
        if failure.kind == ErrorKind::Denied && self.is_outdated.load(Ordering::Relaxed) {
            failure.detail += ". The profile now specifies a different endpoint or region, so \
                               restart the process to use it";
        }
        failure
    }
}
