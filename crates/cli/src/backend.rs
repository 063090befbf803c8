//! `Backend` lets a subcommand use either a direct connection to a store or HTTP gateways in front
//! of one. Both return the gateway's JSON types, so each subcommand prints its result in one way.

use std::fmt;
use std::time::Duration;

use leasehold::internal::RECORDING_STARTED;
use leasehold::internal::WaitGraph;
use leasehold::{
    Client, ClientBuilder, ErrorKind, Forgotten, Grant, Key, Line, LineHead, Moment, Party,
    PauseEnd, Result,
};
use leasehold_operations::json::{History, Incidents, Pause};
use leasehold_operations::{Ended, process_environment};
use leasehold_remote::{HoldStatus, JobList, Remote, RemoteOptions, Retry};
use leasehold_store::error::QuarantineLeft;
use leasehold_system::process::{USER_VARIABLES, user_id};

use crate::config::settings::Settings;
use crate::exit::Failure;

#[derive(Debug)]
pub(crate) enum Backend {
    Store(Client),
    Gateway(Remote),
}

/// The URL, without secrets.
impl fmt::Display for Backend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Store(client) => client.store().fmt(f),
            Self::Gateway(remote) => remote.fmt(f),
        }
    }
}

impl Backend {
    /// Opens the configured store or gateways. `set` applies additional client options.
    pub(crate) fn open(
        settings: &Settings,
        set: impl FnOnce(ClientBuilder) -> ClientBuilder,
    ) -> Result<Self, Failure> {
        if !settings.is_gateway() {
            return settings.client(set).map(Self::Store);
        }
        // This client takes no locks. It only validates the timing and provides this process's
        // name.
        let template = set(Client::builder().url("memory:").ttl(settings.ttl.value)).build();
        let is_timing_valid = template.is_ok();
        let (url, provider) = (&settings.store.value, settings.provider());
        Remote::new(url, provider.as_ref(), template, RemoteOptions::default())
            .map(Self::Gateway)
            .map_err(|error| settings.with_store_origin_if(is_timing_valid, error))
    }

    pub(crate) const fn client(&self) -> Option<&Client> {
        match self {
            Self::Store(client) => Some(client),
            Self::Gateway(_) => None,
        }
    }

    /// The name that other clients see for this process.
    pub(crate) fn owner(&self) -> &str {
        match self {
            Self::Store(client) => client.owner(),
            Self::Gateway(remote) => remote.owner(),
        }
    }

    /// Gives up all places in queues, and any hold that was granted at the last moment. If that is
    /// not confirmed, they expire after their TTL.
    pub(crate) async fn close(self) {
        let closed = match self {
            Self::Store(client) => client.close().await,
            Self::Gateway(remote) => remote.close().await,
        };
        if let Err(error) = closed {
            tracing::debug!(%error, "the session was not closed, and will expire after its TTL");
        }
    }

    /// Waits for the history writes of this process. A gateway writes its own.
    pub(crate) async fn flush_history(&self) {
        if let Some(client) = self.client() {
            client.flush_history().await;
        }
    }

    pub(crate) async fn check(&self, key: &Key, token: &str) -> Result<Option<HoldStatus>> {
        match self {
            Self::Store(client) => {
                let standing = client.check(&Grant::from_token(key.clone(), token)?).await?;
                Ok(standing.map(|it| HoldStatus { fence: it.fence, left: it.left }))
            }
            Self::Gateway(remote) => remote.check(key, token).await,
        }
    }

    pub(crate) async fn renew(&self, key: &Key, token: &str) -> Result<Option<Moment>> {
        match self {
            Self::Store(client) => client.renew(&Grant::from_token(key.clone(), token)?).await,
            Self::Gateway(remote) => remote.renew(key, token).await,
        }
    }

    pub(crate) async fn release(&self, key: &Key, token: &str) -> Result<Ended> {
        match self {
            Self::Store(client) => {
                leasehold_operations::release(client, &Grant::from_token(key.clone(), token)?).await
            }
            Self::Gateway(remote) => remote.release(key, token).await,
        }
    }

    /// Lists the keys that have a holder or a waiter.
    pub(crate) async fn keys(&self, prefix: &str) -> Result<Vec<Key>> {
        let mut keys = match self {
            Self::Store(client) => client.store().keys(prefix).await?,
            Self::Gateway(remote) => remote.keys(prefix).await?,
        };
        keys.retain(|key| !WaitGraph::is_notice_key(key));
        if let (Self::Gateway(remote), []) = (self, &keys[..]) {
            remote.explain_empty_list(prefix).await;
        }
        Ok(keys)
    }

    /// Reads at most `max_entries` holders and `max_entries` waiters.
    pub(crate) async fn head(&self, key: &Key, max_entries: usize) -> Result<LineHead> {
        match self {
            Self::Store(client) => client.store().head(key, max_entries).await,
            Self::Gateway(remote) => Ok(remote.inspect(key, max_entries).await?.0),
        }
    }

    /// Like [`Self::head`], but also returns whether the key is a completed idempotency key.
    pub(crate) async fn inspect(&self, key: &Key, max_entries: usize) -> Result<(LineHead, bool)> {
        match self {
            Self::Store(client) => {
                Ok((self.head(key, max_entries).await?, client.is_done(key).await?))
            }
            Self::Gateway(remote) => remote.inspect(key, max_entries).await,
        }
    }

    /// Returns the holders and waiters. Fails if there is no holder but the store is in quarantine,
    /// because a store that just restarted may have forgotten one.
    pub(crate) async fn known_line(&self, key: &Key) -> Result<Line> {
        if let Self::Store(client) = self {
            return leasehold::internal::inspect_after(client.store().as_ref(), key, None).await;
        }
        let line = self.head(key, usize::MAX).await?.line;
        let Some(left) = line.quarantine.filter(|_| line.holders.is_empty()) else {
            return Ok(line);
        };
        let detail = "the server restarted or failed over, and may have lost track of holders";
        let error = leasehold::Error::new(ErrorKind::Unavailable, "inspect", detail);
        Err(error.at(self).about(key).because(QuarantineLeft(left)))
    }

    pub(crate) async fn jobs(&self, prefix: &str) -> Result<JobList> {
        match self {
            Self::Store(client) => {
                let list = client.job_list(prefix).await?;
                let jobs = list.found.into_iter().map(Into::into).collect();
                Ok(JobList { jobs, gaps: list.gaps.into_iter().map(|gap| gap.reason).collect() })
            }
            Self::Gateway(remote) => {
                let jobs = remote.jobs(prefix).await?;
                if jobs.jobs.is_empty() {
                    remote.explain_empty_list(prefix).await;
                }
                Ok(jobs)
            }
        }
    }

    /// Returns the key's history, or the part of it from the first to the last time in `span`.
    pub(crate) async fn history(
        &self,
        key: &Key,
        span: Option<(Duration, Duration)>,
    ) -> Result<History> {
        match (self, span) {
            (Self::Store(client), None) => Ok(client.history(key.clone()).await?.into()),
            (Self::Store(client), Some((first, last))) => {
                Ok(client.history(key.clone()).await?.during(first, last).into())
            }
            (Self::Gateway(remote), span) => remote.history(key, span).await,
        }
    }

    /// Returns the recent incidents, or those after the time that `since` computes from the store's
    /// current time.
    pub(crate) async fn incidents(
        &self,
        since: Option<impl Fn(Duration) -> Duration>,
    ) -> Result<Incidents> {
        match self {
            Self::Store(client) => {
                let all = client.incidents().await?;
                let since = since.map(|since| since(all.now));
                Ok(if let Some(since) = since { all.since(since) } else { all.recent() }.into())
            }
            Self::Gateway(remote) => {
                let recent = remote.incidents(None).await?;
                match since {
                    Some(since) => remote.incidents(Some(since(recent.now))).await,
                    // A store that is less than a day old is listed from its start. Earlier
                    // incidents stay, because recording only starts when the first one is written.
                    None if recent.gaps == [RECORDING_STARTED] => {
                        let since = recent.complete_since;
                        Ok(Incidents { since, is_complete: true, gaps: Vec::new(), ..recent })
                    }
                    None => Ok(recent),
                }
            }
        }
    }

    /// Breaks the hold of `holder`, and returns whether it was still active.
    pub(crate) async fn revoke(&self, key: &Key, holder: &Party, reason: &str) -> Result<bool> {
        match self {
            Self::Store(client) => client.revoke(key, holder, &operator(client), reason).await,
            Self::Gateway(remote) => remote.revoke(key, holder, reason).await,
        }
    }

    /// Freezes the key and returns its current holders.
    pub(crate) async fn freeze(
        &self,
        key: &Key,
        reason: &str,
        length: Duration,
    ) -> Result<Vec<Party>> {
        match self {
            Self::Store(client) => {
                Ok(client.freeze(key.clone(), &operator(client), reason, length).await?.holders)
            }
            Self::Gateway(remote) => remote.freeze(key, reason, length).await,
        }
    }

    pub(crate) async fn unfreeze(&self, key: &Key) -> Result<bool> {
        match self {
            Self::Store(client) => {
                client.on_behalf_of(&operator(client), "").unfreeze(key.clone()).await
            }
            Self::Gateway(remote) => remote.unfreeze(key).await,
        }
    }

    pub(crate) async fn pause(&self, key: &Key, reason: &str, end: PauseEnd) -> Result<Pause> {
        match self {
            Self::Store(client) => {
                Ok(client.pause_job(key.clone(), &operator(client), reason, end).await?.into())
            }
            Self::Gateway(remote) => remote.pause(key, reason, end).await,
        }
    }

    /// Returns whether the job was paused.
    pub(crate) async fn resume(&self, key: &Key) -> Result<bool> {
        match self {
            Self::Store(client) => Ok(client
                .on_behalf_of(&operator(client), "")
                .resume_job(key.clone())
                .await?
                .is_some()),
            Self::Gateway(remote) => remote.resume(key).await,
        }
    }

    pub(crate) async fn forget(&self, key: &Key, reason: &str) -> Result<Forgotten> {
        match self {
            Self::Store(client) => {
                client.on_behalf_of(&operator(client), reason).forget(key.clone()).await
            }
            Self::Gateway(remote) => remote.forget(key, reason).await,
        }
    }

    pub(crate) async fn retry(
        &self,
        key: &Key,
        reason: &str,
        version: Option<&str>,
    ) -> Result<Retry> {
        match self {
            Self::Store(client) => {
                let retry =
                    client.retry_job(key.clone(), &operator(client), reason, version).await?;
                Ok(Retry { is_allowed: retry.is_allowed, detail: retry.detail })
            }
            Self::Gateway(remote) => remote.retry(key, reason, version).await,
        }
    }
}

/// Names the user who runs the CLI. A gateway uses the access token's name instead.
pub(crate) fn operator(client: &Client) -> String {
    let names = ["SUDO_USER"].iter().chain(USER_VARIABLES).copied().filter_map(process_environment);
    let user = names.map(|name| name.to_string_lossy().into_owned()).find(|name| !name.is_empty());
    let user = user.or_else(|| Some(format!("user {}", user_id()?)));
    let user = user.unwrap_or_else(|| "an unknown user".to_owned());
    format!("{user} at {}", client.owner())
}
