//! A credentials source with its cache. Only one fetch runs at a time.

use std::ffi::OsString;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use leasehold_core::Moment;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use super::output::Credentials;
use super::schedule::Schedule;
use super::source::Source;
use crate::clock;
use crate::failure::Failure;
use crate::flight::{self, Flight};

/// A fetch that takes longer than this may be hung.
pub(super) const SLOW_FETCH: Duration = Duration::from_secs(2);

/// The source of a store's password: a callback, command or file. Clones share one cache.
///
/// Credentials are fetched for the first login, before they [expire](Credentials::expires_in), and
/// after a rejected login. A fetch times out after 30 seconds. While fetches fail, the last
/// credentials stay in use.
#[derive(Clone)]
pub struct CredentialsProvider(pub(super) Arc<Provider>);

// Panics in the callback are caught, and no lock is held while it runs. These impls keep existing
// user types that contain a provider unwind safe.
impl std::panic::UnwindSafe for CredentialsProvider {}
impl std::panic::RefUnwindSafe for CredentialsProvider {}

pub(super) struct Provider {
    pub(super) source: Arc<Source>,
    pub(super) cache: Mutex<Cache>,
    fetched: Notify,
}

#[derive(Default)]
pub(super) struct Cache {
    pub(super) credentials: Option<Credentials>,
    pub(super) failure: Option<Failure>,
    pub(super) schedule: Schedule,
    fetching: Option<(Moment, Flight<()>)>,
    /// Cancelled if the server starts rejecting the credentials while a fetch is in flight.
    invalidated: CancellationToken,
}

impl Cache {
    pub(super) fn rejected(&mut self) {
        if self.schedule.rejected(clock::now()) {
            self.invalidated.cancel();
        }
    }

    /// Records a denied request, and returns whether it justifies a fetch.
    pub(super) fn denied(&mut self) -> bool {
        if self.schedule.denied(clock::now()) {
            self.invalidated.cancel();
        }
        self.schedule.should_fetch_after_denial()
    }

    /// Whether logins depend on the fetch in flight.
    pub(super) fn is_awaited(&self) -> bool {
        self.fetching.is_some() && self.schedule.is_stale(clock::now())
    }
}

impl CredentialsProvider {
    /// Gets credentials from an async callback.
    ///
    /// The callback runs as a task alongside lease renewals, so it must not block its thread. Its
    /// future is dropped on timeout, and its errors are logged.
    pub fn callback<F>(callback: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<Credentials, Box<dyn std::error::Error + Send + Sync>>>
            + Send
            + 'static,
    {
        Self::of(Source::Callback(Box::new(move || callback().boxed())))
    }

    /// Gets credentials by running a program with arguments, without a shell or stdin.
    ///
    /// The program prints a password, or JSON with `password` and optionally `username` and
    /// `expires_in` (in seconds). JSON from AWS Secrets Manager, Vault and `az` also works.
    pub fn command(words: impl IntoIterator<Item = impl Into<OsString>>) -> Self {
        Self::of(Source::Command(words.into_iter().map(Into::into).collect()))
    }

    /// Runs a [command](Self::command) in `sh`, or in `cmd.exe` on Windows.
    pub fn shell(script: impl Into<String>) -> Self {
        Self::of(Source::Shell(script.into()))
    }

    /// Reads a file on each login. It has the same format as a [command](Self::command)'s output.
    pub fn file(path: impl Into<PathBuf>) -> Self {
        Self::of(Source::File(path.into()))
    }

    /// Fetches credentials now, unless valid ones are cached.
    ///
    /// This keeps a slow source from delaying a first request that has a short timeout. If the
    /// fetch fails, that request reports the error.
    pub async fn prefetch(&self) {
        let is_stale = self.0.cache.lock().schedule.is_stale(clock::now());
        if is_stale {
            self.fetch().await;
        }
    }

    pub(super) fn of(source: Source) -> Self {
        let (source, cache) = (Arc::new(source), Mutex::default());
        Self(Arc::new(Provider { source, cache, fetched: Notify::new() }))
    }

    /// The cached credentials, regardless of their age.
    pub(super) fn last(&self) -> Result<Credentials, Failure> {
        let cache = self.0.cache.lock();
        let ended = || self.0.source.unavailable("its runtime has shut down");
        cache.credentials.clone().ok_or_else(|| cache.failure.clone().unwrap_or_else(ended))
    }

    pub(super) async fn fetch(&self) {
        if let Some((_, fetching)) = self.begin() {
            fetching.await;
        }
    }

    /// Joins the current fetch or starts one, and returns its start time. `None` during backoff.
    pub(super) fn begin(&self) -> Option<(Moment, Flight<()>)> {
        let (mut cache, now) = (self.0.cache.lock(), clock::now());
        // A fetch may have been dropped along with another client's runtime.
        cache.fetching.take_if(|(_, fetching)| fetching.clone().now_or_never().is_some());
        let may_fetch = self.0.source.is_file() || now >= cache.schedule.not_before();
        if cache.fetching.is_none() && may_fetch {
            let (source, provider) = (Arc::clone(&self.0.source), Arc::downgrade(&self.0));
            cache.invalidated = CancellationToken::new();
            let invalidated = cache.invalidated.clone().cancelled_owned();
            let request = async move {
                // A hold cannot wait for a hung refresh to time out, so a rejected login restarts
                // the fetch once, as soon as it has become slow.
                let response = tokio::select! {
                    biased;
                    response = source.fetch() => response,
                    () = invalidated.then(|()| clock::sleep_until(now + SLOW_FETCH)) => {
                        source.fetch().await
                    }
                };
                if let Some(provider) = provider.upgrade() {
                    provider.cache_result(response);
                }
            };
            cache.fetching = Some((now, flight::begin(request)));
        }
        cache.fetching.clone()
    }

    /// Refreshes the credentials before they expire, so that new connections need not wait.
    pub(super) async fn refresh(self) {
        loop {
            let fetched = self.0.fetched.notified();
            let due = self.0.cache.lock().schedule.refresh_at();
            tokio::select! {
                biased;
                () = fetched => {}
                () = clock::sleep_until(due.unwrap_or(Moment::ORIGIN)), if due.is_some() => {
                    self.fetch().await;
                    // While a runtime is shutting down, every fetch finishes immediately.
                    tokio::task::yield_now().await;
                }
            }
        }
    }
}

impl Provider {
    fn cache_result(&self, response: Result<Credentials, Failure>) {
        let (mut cache, now) = (self.cache.lock(), clock::now());
        (cache.fetching, cache.failure) = (None, response.as_ref().err().cloned());
        match response {
            Ok(credentials) => {
                cache.schedule.succeeded(now, credentials.lifetime);
                cache.credentials = Some(credentials);
            }
            Err(failure) => {
                cache.schedule.failed(now);
                if cache.credentials.is_some() && cache.schedule.should_warn(now) {
                    drop(cache);
                    tracing::warn!("{}. The previous credentials remain in use", failure.in_full());
                }
            }
        }
        self.fetched.notify_waiters();
    }
}

impl fmt::Debug for CredentialsProvider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "CredentialsProvider({})", self.0.source)
    }
}
