//! Performs the logins of a handle (one `Store` instance), and decides whether a rejection is
//! transient.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use leasehold_core::Moment;
use parking_lot::Mutex;
use secrecy::{ExposeSecret, SecretString};
use serde_json::Value;
use tokio_util::task::AbortOnDropHandle;

use super::output::Credentials;
use super::provider::{CredentialsProvider, SLOW_FETCH};
use super::schedule::Schedule;
use super::source::Source;
use crate::error::{ErrorKind, LoginRejected, Result};
use crate::failure::Failure;
use crate::text::invalid;
use crate::url::{Options, StoreUrl, doubt_of};
use crate::{clock, input};

/// How long a fetch may delay a login that could use the cached credentials.
const MAX_LOGIN_DELAY: Duration = Duration::from_millis(250);

/// The user and password for one login.
#[derive(Debug, Clone, Default)]
pub struct Account {
    /// The user from the credentials source, falling back to the URL's user.
    pub user: Option<String>,
    /// The password, or `None` if there is neither a password nor a source.
    pub password: Option<SecretString>,
}

impl Account {
    /// Returns the password, or an empty string if there is none.
    #[must_use]
    pub fn expose_password(&self) -> &str {
        self.password.as_ref().map_or("", ExposeSecret::expose_secret)
    }
}

impl PartialEq for Account {
    fn eq(&self, other: &Self) -> bool {
        self.user == other.user && self.expose_password() == other.expose_password()
    }
}

/// Supplies a store handle's credentials. Clones share their state.
///
/// A store awaits [`ready`](Self::ready) before it starts each request's timeout, and opens every
/// connection inside [`log_in`](Self::log_in).
#[derive(Debug, Clone, Default)]
pub struct Authenticator {
    configured: Account,
    provider: Option<CredentialsProvider>,
    can_change: bool,
    needs_user: bool,
    created: Option<Moment>,
    logins: Arc<Logins>,
}

#[derive(Debug, Default)]
struct Logins {
    has_succeeded: AtomicBool,
    refresher: Mutex<Option<AbortOnDropHandle<()>>>,
    /// Used only to rate-limit warnings about rejected logins.
    warnings: Mutex<Schedule>,
}

impl Authenticator {
    /// Selects the URL's password, one of its two file options, or a provider. Fails if more than
    /// one is set.
    pub fn choose(
        user: Option<String>,
        password: Option<SecretString>,
        password_file: Option<String>,
        credentials_file: Option<String>,
        provider: Option<&CredentialsProvider>,
    ) -> Result<Self> {
        let mut this = Self::fixed(user, password).or_file("password_file", password_file)?;
        this = this.or_file("credentials_file", credentials_file)?;
        match provider {
            Some(provider) => this.or("a credentials command or callback", provider.clone()),
            None => Ok(this),
        }
    }

    /// Calls [`choose`](Self::choose) with the `password_file` and `credentials_file` options.
    pub fn of_url(
        user: Option<String>,
        password: Option<SecretString>,
        options: &mut Options,
        provider: Option<&CredentialsProvider>,
    ) -> Result<Self> {
        let files = (options.text("password_file")?, options.text("credentials_file")?);
        Self::choose(user, password, files.0, files.1, provider)
    }

    /// Like [`of_url`](Self::of_url), for a store that needs both a user and a password, or
    /// neither.
    pub fn of_user(
        url: &StoreUrl<'_>,
        options: &mut Options,
        provider: Option<&CredentialsProvider>,
    ) -> Result<Self> {
        let may_name_user = provider.is_some() || options.has("credentials_file");
        let this = Self::of_url(url.user.clone(), url.password.clone(), options, provider)?;
        match (&url.user, this.has_password()) {
            (Some(_), false) if url.has_colon => Ok(Self::fixed(url.user.clone(), Some("".into()))),
            (Some(_), false) => Err(invalid(
                "the URL has a user but no password. Write USER:PASSWORD@, or add \
                 ?password_file=PATH",
            )),
            (None, true) if !may_name_user => {
                Err(invalid("the URL has a password but no user. Write USER:PASSWORD@"))
            }
            _ => Ok(Self { needs_user: true, ..this }),
        }
    }

    /// Creates an authenticator whose credentials never change.
    #[must_use]
    pub fn fixed(user: Option<String>, password: Option<SecretString>) -> Self {
        Self { configured: Account { user, password }, ..Self::default() }
    }

    /// Reads the password from the file that an option names. Only `credentials_file` may contain
    /// JSON.
    pub fn or_file(self, option: &str, path: Option<String>) -> Result<Self> {
        let Some(path) = path else { return Ok(self) };
        // A relative path may really be the password, so the error omits it.
        if !self.has_password() && !Path::new(&path).is_absolute() {
            return Err(invalid(format!("`{option}` must be an absolute path")));
        }
        let source = if option == "credentials_file" { Source::File } else { Source::PasswordFile };
        self.or(&format!("`{option}`"), CredentialsProvider::of(source(path.into())))
    }

    fn or(self, name: &str, provider: CredentialsProvider) -> Result<Self> {
        if self.has_password() {
            let first = if self.provider.is_some() { "a password file" } else { "a password" };
            return Err(invalid(format!(
                "the URL has both {first} and {name}. Use only one of them"
            )));
        }
        Ok(Self { provider: Some(provider), created: Some(clock::now()), ..self.changing() })
    }

    /// Declares that the store has its own source that may change, such as `.pgpass`.
    #[must_use]
    pub fn changing(self) -> Self {
        Self { can_change: true, ..self }
    }

    /// Returns the URL's user. A store's name contains this user, so rotating credentials never
    /// changes the name.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        self.configured.user.as_deref()
    }

    /// Returns whether there is a password or a source for one.
    #[must_use]
    pub fn has_password(&self) -> bool {
        self.configured.password.is_some() || self.provider.is_some()
    }

    /// Returns whether a later login may use different credentials.
    #[must_use]
    pub fn can_change(&self) -> bool {
        self.can_change
    }

    /// Returns whether [`ready`](Self::ready) may have to wait.
    #[must_use]
    pub fn is_starting(&self) -> bool {
        self.provider.is_some() && !self.has_logged_in()
    }

    /// Returns whether the source has supplied different credentials since `used`.
    #[must_use]
    pub fn is_outdated(&self, used: &Account) -> bool {
        self.last().is_ok_and(|last| last != *used)
    }

    /// Waits for the source, but only until the first login has succeeded. A source can therefore
    /// be slower than the store's timeout, without delaying renewals.
    pub async fn ready(&self) -> Result<(), Failure> {
        let Some(provider) = self.provider.as_ref().filter(|_| self.is_starting()) else {
            return Ok(());
        };
        Box::pin(provider.prefetch()).await;
        self.last().map(drop)
    }

    /// Returns the credentials to log in with now. If the source is slow or fails, these are the
    /// cached ones.
    pub async fn account(&self) -> Result<Account, Failure> {
        let Some(provider) = &self.provider else { return self.last() };
        let is_stale = provider.0.cache.lock().schedule.is_stale(clock::now());
        let is_due = is_stale || (provider.0.source.is_file() && !self.is_first_attempt());
        if is_due && let Some((began, fetching)) = provider.begin() {
            if provider.last().is_ok() {
                let _ =
                    tokio::time::timeout((began + MAX_LOGIN_DELAY).since(clock::now()), fetching)
                        .await;
            } else {
                fetching.await;
            }
        }
        self.last()
    }

    /// Reads the URL's file on the current thread, for a driver that is constructed without a
    /// runtime.
    pub fn blocking_account(&self) -> Result<Account, Failure> {
        match self.provider.as_ref().filter(|provider| provider.0.source.is_file()) {
            Some(provider) => self.account_of(provider.0.source.read(&Mutex::default())?),
            None => self.last(),
        }
    }

    /// Logs in, and retries once if the login is [denied](ErrorKind::Denied) and the source has
    /// different credentials.
    ///
    /// If this handle has logged in before and its credentials can change, a rejection is reported
    /// as [transient](ErrorKind::Unavailable), because a rotation may be in progress.
    ///
    /// This is cancel safe: a fetch from the source continues, and its result is cached.
    pub async fn log_in<T, S, F>(&self, attempt: impl Fn(Account) -> F) -> Result<T, Failure<S>>
    where
        S: Default,
        F: Future<Output = Result<T, Failure<S>>>,
    {
        let mut account = self.account().await.map_err(|failure| {
            let failure =
                Failure { source: failure.source, ..Failure::new(failure.kind, failure.detail) };
            self.classify_rejection(failure)
        })?;
        let mut may_retry = !self.is_first_attempt();
        loop {
            let mut rejection = match Box::pin(attempt(account.clone())).await {
                Err(failure) if failure.kind == ErrorKind::Denied => failure,
                outcome => return outcome.inspect(|_| self.accepted()),
            };
            let Some(provider) = &self.provider else {
                return Err(self.rejected_by_store(rejection));
            };
            if !self.is_outdated(&account) {
                provider.0.cache.lock().rejected();
                if may_retry {
                    provider.fetch().await;
                }
            }
            if let Some(next) = self.last().ok().filter(|next| may_retry && *next != account) {
                (account, may_retry) = (next, false);
                continue;
            }
            let failed = provider.0.cache.lock().failure.as_ref().map(Failure::in_full);
            let more = failed.or_else(|| self.doubt(&account));
            let more =
                more.unwrap_or_else(|| format!("the password came from {}", provider.0.source));
            rejection.detail = format!("{} ({more})", rejection.detail);
            return Err(self.rejected_by_store(rejection));
        }
    }

    /// Classifies the failure of a request that was made while logged in as `used`.
    ///
    /// A rotation may revoke a user's permissions without disabling its login. A denial is
    /// therefore transient if the source now names a different user or has not responded yet. The
    /// store then logs in again if `used` [is outdated](Self::is_outdated).
    pub async fn after_denial<S>(&self, used: &Account, mut failure: Failure<S>) -> Failure<S> {
        let Some(provider) = &self.provider else { return failure };
        let source = &*provider.0.source;
        if failure.kind != ErrorKind::Denied || matches!(source, Source::PasswordFile(_)) {
            return failure;
        }
        let is_replaced = || self.last().is_ok_and(|last| last.user != used.user);
        let should_fetch = !is_replaced() && (source.is_file() || provider.0.cache.lock().denied());
        let is_pending = should_fetch
            && Box::pin(tokio::time::timeout(SLOW_FETCH, provider.fetch())).await.is_err();
        if is_pending || is_replaced() {
            let state = if is_pending { "is being queried for" } else { "names" };
            failure.detail =
                format!("the user lacks a permission, and {source} {state} another user");
            failure.kind = ErrorKind::Unavailable;
        }
        failure
    }

    /// Returns the failure for a request that got no connection within `limit`. It names the source
    /// if that is still pending.
    #[must_use]
    pub fn unanswered<S: Default>(&self, limit: Duration) -> Failure<S> {
        let slow = self.provider.as_ref().filter(|it| it.0.cache.lock().is_awaited());
        let Some(provider) = slow else { return Failure::unanswered(limit) };
        let source = &provider.0.source;
        let detail =
            format!("could not log in within {limit:.1?}, because {source} has not responded yet");
        Failure::new(ErrorKind::Unavailable, detail)
    }

    /// Returns a [hint](doubt_of) if the password from `password_file` looks malformed.
    #[must_use]
    pub fn doubt(&self, account: &Account) -> Option<String> {
        let Source::PasswordFile(path) = &*self.provider.as_ref()?.0.source else { return None };
        if serde_json::from_str(account.expose_password()).is_ok_and(|it: Value| it.is_object()) {
            return Some(format!(
                "{} contains JSON. Use `credentials_file` for it",
                input::shown(path)
            ));
        }
        doubt_of(account.expose_password(), path)
    }

    fn has_logged_in(&self) -> bool {
        self.logins.has_succeeded.load(Ordering::Relaxed)
    }

    /// Whether the source has just responded for the first login, so that a refetch is pointless.
    fn is_first_attempt(&self) -> bool {
        let Some((provider, created)) = self.provider.as_ref().zip(self.created) else {
            return false;
        };
        !self.has_logged_in() && provider.0.cache.lock().schedule.is_fresh(clock::now(), created)
    }

    fn last(&self) -> Result<Account, Failure> {
        let Some(provider) = &self.provider else { return Ok(self.configured.clone()) };
        self.account_of(provider.last()?).inspect_err(|_| {
            provider.0.cache.lock().rejected();
        })
    }

    fn account_of(&self, credentials: Credentials) -> Result<Account, Failure> {
        let user = credentials.user.or_else(|| self.configured.user.clone());
        if self.needs_user && user.is_none() {
            let detail = "no user is set in the credentials or the URL. Write USER@HOST";
            return Err(Failure::new(ErrorKind::Invalid, detail));
        }
        Ok(Account { user, password: Some(credentials.password) })
    }

    fn accepted(&self) {
        self.logins.has_succeeded.store(true, Ordering::Relaxed);
        let Some(provider) = &self.provider else { return };
        provider.0.cache.lock().schedule.accepted();
        let mut refresher = self.logins.refresher.lock();
        if !provider.0.source.is_file()
            && refresher.as_ref().is_none_or(AbortOnDropHandle::is_finished)
        {
            *refresher = Some(AbortOnDropHandle::new(tokio::spawn(provider.clone().refresh())));
        }
    }

    fn rejected_by_store<S>(&self, rejection: Failure<S>) -> Failure<S> {
        let mut failure = self.classify_rejection(rejection);
        if failure.kind.is_transient() {
            failure.source = Some(Arc::new(LoginRejected(failure.source.take())));
        }
        failure
    }

    fn classify_rejection<S>(&self, mut failure: Failure<S>) -> Failure<S> {
        if self.can_change && self.has_logged_in() {
            failure.kind = ErrorKind::Unavailable;
            let should_warn = self.logins.warnings.lock().should_warn(clock::now());
            if should_warn {
                tracing::warn!("waiting for new credentials: {}", input::message(&failure.detail));
            }
        }
        failure
    }
}
