//! Gateway requests that do not wait for a lock: operator commands, and renewing, checking or
//! releasing a hold by its token.

use std::time::Duration;

use leasehold::{
    Ahead, ErrorKind, Fence, Forgotten, Key, Line, LineHead, Moment, Party, PauseEnd, Result, clock,
};
use leasehold_operations::json::{self as json, History, Incidents, Pause, Why, millis};
use leasehold_operations::{Ended, Kind, ListedKey};
use leasehold_store::url::encode;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::call::{Call, unreadable};
use crate::client::Remote;
use crate::lease::{self, RELEASE_ROUTE, RETRY_TIMEOUT, Renewal};

/// The most keys that a gateway returns in one page.
const PAGE_SIZE: usize = 200;
/// Less than a page, so that pages overlap. Keys that are released between two requests shift the
/// later ones forward, which could otherwise skip them.
const PAGE_STEP: usize = 180;
/// How many keys fit in one request body, even if JSON has to escape all their characters.
pub const INSPECT_BATCH_SIZE: usize = 80;

/// A hold that the store still has.
#[derive(Debug, Clone, Copy)]
pub struct HoldStatus {
    /// The fencing token, if the store keeps it.
    pub fence: Option<Fence>,
    /// The remaining time, or `None` if the store does not report it.
    pub left: Option<Duration>,
}

/// The jobs under a prefix.
#[derive(Debug, Default, Deserialize)]
pub struct JobList {
    /// The jobs that were found.
    pub jobs: Vec<json::Job>,
    /// Why jobs may be missing.
    pub gaps: Vec<String>,
}

/// The result of retrying a failed job.
#[derive(Debug, Deserialize)]
pub struct Retry {
    /// Whether the job may run again.
    pub is_allowed: bool,
    /// An explanation.
    pub detail: String,
}

#[derive(Deserialize)]
struct Holders {
    holders: Vec<json::Party>,
    #[serde(default)]
    warnings: Vec<String>,
}

#[derive(Deserialize)]
struct PauseChange {
    #[serde(deserialize_with = "Option::deserialize")]
    pause: Option<Pause>,
}

#[derive(Deserialize)]
struct Inspection {
    holders: Vec<json::Party>,
    waiters: Vec<json::Party>,
    more_holders: usize,
    more_waiters: usize,
    quarantine_ms: Option<u64>,
    done: Option<bool>,
    #[serde(default)]
    callers_by_owner: Vec<json::Callers>,
}

impl From<Inspection> for ListedKey {
    fn from(seen: Inspection) -> Self {
        let mut line = Line::new(parties(seen.holders), parties(seen.waiters));
        line.quarantine = seen.quarantine_ms.map(Duration::from_millis);
        let Inspection { more_holders, more_waiters, done, callers_by_owner: callers, .. } = seen;
        let head = LineHead { line, more_holders, more_waiters };
        Self { head, is_done: done == Some(true), callers }
    }
}

fn parties(all: Vec<json::Party>) -> Vec<Party> {
    all.into_iter().map(json::Party::read).collect()
}

impl Remote {
    /// Sends a request to a route in which `KEY` stands for the key, and returns the response
    /// unchanged. A request with a `body` is a POST.
    ///
    /// `attempt` completes "could not …" in an error message. Only a request that `is_repeatable`
    /// is sent again after it may have taken effect.
    pub async fn forward(
        &self,
        (attempt, route): (&'static str, &str),
        key: &Key,
        body: Option<Value>,
        is_repeatable: bool,
    ) -> Result<Value> {
        let mut call = body.into_iter().fold(Call::for_key(attempt, route, key), Call::post);
        call.is_repeatable = is_repeatable;
        self.get(call).await
    }

    /// Returns the new deadline, or `None` if the hold has ended.
    pub async fn renew(&self, key: &Key, token: &str) -> Result<Option<Moment>> {
        let call = lease::renewal(key, token);
        match self
            .shared
            .gateways
            .send_with_retries::<Renewal>(&call, clock::now() + RETRY_TIMEOUT)
            .await
        {
            Ok(reply) => Ok(Some(reply.deadline())),
            Err(fault) if fault.problem.has_kind(Kind::Lost) => Ok(None),
            Err(fault) => Err(fault.error),
        }
    }

    /// Reads a hold from the store, or returns `None` if it has ended.
    pub async fn check(&self, key: &Key, token: &str) -> Result<Option<HoldStatus>> {
        #[derive(Deserialize)]
        struct Standing {
            fence: Option<u64>,
            #[serde(deserialize_with = "Option::deserialize")]
            left_ms: Option<u64>,
        }
        let call = Call::for_key("check", "locks/KEY/check", key).post(json!({ "token": token }));
        let reply = match self
            .shared
            .gateways
            .send_with_retries::<Standing>(&call, clock::now() + RETRY_TIMEOUT)
            .await
        {
            Ok(reply) => reply,
            Err(fault) if fault.problem.has_kind(Kind::Lost) => return Ok(None),
            Err(fault) => return Err(fault.error),
        };
        let left = |ms| (reply.sent + Duration::from_millis(ms)).since(clock::now());
        let (fence, left) = (reply.body.fence.map(Fence::new), reply.body.left_ms.map(left));
        Ok((left != Some(Duration::ZERO)).then_some(HoldStatus { fence, left }))
    }

    /// Releases a hold by its token.
    pub async fn release(&self, key: &Key, token: &str) -> Result<Ended> {
        let call = Call::for_key("release", RELEASE_ROUTE, key).post(json!({ "token": token }));
        lease::release(&self.shared.gateways, &call, clock::now() + RETRY_TIMEOUT).await
    }

    /// Lists the keys that have a holder or a waiter.
    pub async fn keys(&self, prefix: &str) -> Result<Vec<Key>> {
        #[derive(Deserialize)]
        struct Page {
            found: usize,
            keys: Vec<String>,
        }
        let (mut keys, mut skip) = (Vec::new(), 0);
        loop {
            let query = format!("locks?prefix={}&skip={skip}&most={PAGE_SIZE}", encode(prefix));
            let page: Page = self.get(Call::new("list the keys", &query)).await?;
            if skip > 0 && page.keys.first().is_none_or(|first| Some(first) > keys.last()) {
                skip -= PAGE_STEP;
                continue;
            }
            let last = keys.last().cloned();
            keys.extend(page.keys.into_iter().filter(|key| Some(key) > last.as_ref()));
            if page.found <= skip + PAGE_SIZE {
                let keys = keys.iter().map(|key| Key::new(key).ok()).collect::<Option<_>>();
                return keys.ok_or_else(|| unreadable().into_error("list the keys").at(self));
            }
            skip += PAGE_STEP;
        }
    }

    /// Warns if the gateway may have omitted keys from an empty list, because the access token may
    /// not read them.
    pub async fn explain_empty_list(&self, prefix: &str) {
        let Ok(key) = Key::new(&format!("{prefix}*")) else { return };
        if self.inspect(&key, 1).await.is_err_and(|error| error.kind() == ErrorKind::Denied) {
            tracing::warn!("the list only covers the keys that the access token may read");
        }
    }

    /// Returns a key's holders and waiters, and whether it is a completed idempotency key.
    pub async fn inspect(&self, key: &Key, max_entries: usize) -> Result<(LineHead, bool)> {
        let route = format!("locks/KEY?most={}", u32::try_from(max_entries).unwrap_or(u32::MAX));
        let seen: Inspection = self.get(Call::for_key("inspect", &route, key)).await?;
        let ListedKey { head, is_done, .. } = seen.into();
        Ok((head, is_done))
    }

    /// Inspects up to [`INSPECT_BATCH_SIZE`] keys with one request. Also returns whether the
    /// gateway could read all clients' reports of their waiting callers.
    pub async fn inspect_many(
        &self,
        keys: &[Key],
        max_entries: usize,
    ) -> Result<(Vec<ListedKey>, bool)> {
        const ATTEMPT: &str = "inspect the keys";
        #[derive(Deserialize)]
        struct Queues {
            lines: Vec<Inspection>,
            is_complete: bool,
        }
        let names: Vec<_> = keys.iter().map(Key::as_str).collect();
        let body = json!({ "keys": names, "most": u32::try_from(max_entries).ok() });
        let seen: Queues = self.get(Call::new(ATTEMPT, "inspect").post(body)).await?;
        if seen.lines.len() != keys.len() {
            return Err(unreadable().into_error(ATTEMPT).at(self));
        }
        Ok((seen.lines.into_iter().map(Into::into).collect(), seen.is_complete))
    }

    /// Explains what the holders and waiters of a key are waiting for.
    pub async fn why(&self, key: &Key) -> Result<Why> {
        let mut why: Why = self.get(Call::for_key("inspect", "locks/KEY/why", key)).await?;
        if why.is_complete.take() == Some(false) {
            tracing::warn!("the gateway could not read all queues, so some waits may be missing");
        }
        Ok(why)
    }

    /// Lists the jobs under `prefix`.
    pub async fn jobs(&self, prefix: &str) -> Result<JobList> {
        self.get(Call::new("list the jobs", &format!("jobs?prefix={}", encode(prefix)))).await
    }

    /// Returns the key's history, or the part of it from the first to the last time in `span`.
    pub async fn history(&self, key: &Key, span: Option<(Duration, Duration)>) -> Result<History> {
        let query = span.map(|(first, last)| {
            format!("?since_unix_ms={}&until_unix_ms={}", millis(first), millis(last))
        });
        let route = format!("locks/KEY/history{}", query.unwrap_or_default());
        self.get(Call::for_key("read the history of", &route, key)).await
    }

    /// The incidents since a time, or those of the last 24 hours.
    pub async fn incidents(&self, since: Option<Duration>) -> Result<Incidents> {
        let query = since.map(|since| format!("?since_unix_ms={}", millis(since)));
        let call =
            Call::new("read the incidents", &format!("incidents{}", query.unwrap_or_default()));
        self.get(call).await
    }

    /// Breaks the hold of `holder`, which must come from [`Self::inspect`], and returns whether it
    /// was still active.
    pub async fn revoke(&self, key: &Key, holder: &Party, reason: &str) -> Result<bool> {
        let Some(id) = holder.claim else { return Ok(false) };
        let fence = holder.fence.map(Fence::get);
        let body = json!({ "id": id.to_hex(), "fence": fence, "reason": reason });
        let call = Call::for_key("break", "locks/KEY/break", key).post(body);
        Ok(!self.get::<Holders>(call).await?.holders.is_empty())
    }

    /// Freezes the key, which blocks new acquisitions, and returns its current holders.
    pub async fn freeze(&self, key: &Key, reason: &str, length: Duration) -> Result<Vec<Party>> {
        let body = json!({ "reason": reason, "for_ms": millis(length) });
        let call = Call::for_key("freeze", "locks/KEY/freeze", key).post(body);
        let Holders { holders, warnings } = self.get(call).await?;
        for warning in warnings {
            tracing::warn!("{}", leasehold::internal::input::printable(&warning));
        }
        Ok(parties(holders))
    }

    /// Lifts a freeze, and returns whether there was one.
    pub async fn unfreeze(&self, key: &Key) -> Result<bool> {
        #[derive(Deserialize)]
        struct Unfrozen {
            was_frozen: bool,
        }
        let call = Call::for_key("unfreeze", "locks/KEY/unfreeze", key).post(json!({}));
        Ok(self.get::<Unfrozen>(call).await?.was_frozen)
    }

    /// Pauses a job.
    pub async fn pause(&self, key: &Key, reason: &str, end: PauseEnd) -> Result<Pause> {
        let body = match end {
            PauseEnd::After(length) => json!({ "reason": reason, "for_ms": millis(length) }),
            PauseEnd::At(time) => json!({ "reason": reason, "until_unix_ms": millis(time) }),
            _ => json!({ "reason": reason }),
        };
        let call = Call::for_key("pause the job", "jobs/KEY/pause", key).post(body);
        let pause = self.get::<PauseChange>(call).await?.pause;
        pause.ok_or_else(|| unreadable().into_error("pause the job").at(self))
    }

    /// Returns whether the job was paused.
    pub async fn resume(&self, key: &Key) -> Result<bool> {
        let call = Call::for_key("resume the job", "jobs/KEY/resume", key).post(json!({}));
        Ok(self.get::<PauseChange>(call).await?.pause.is_some())
    }

    /// Deletes the key's stored state, unless the key is held.
    pub async fn forget(&self, key: &Key, reason: &str) -> Result<Forgotten> {
        #[derive(Deserialize)]
        struct ForgottenKey {
            had_state: bool,
        }
        let body = json!({ "reason": reason });
        let mut call = Call::for_key("forget", "locks/KEY/forget", key).post(body);
        // A second attempt could delete the record of work that was done after the first one.
        call.is_repeatable = false;
        match self.shared.gateways.send::<ForgottenKey>(&call).await {
            Ok(reply) if reply.body.had_state => Ok(Forgotten::Done),
            Ok(_) => Ok(Forgotten::Nothing),
            Err(fault) if fault.problem.has_kind(Kind::Held) => {
                let holder = fault.problem.holder.map(json::Party::read);
                Ok(Forgotten::Held(Ahead::new(None, holder, false)))
            }
            Err(fault) => Err(fault.error),
        }
    }

    /// Lets a failed job run again.
    pub async fn retry(&self, key: &Key, reason: &str, version: Option<&str>) -> Result<Retry> {
        let body = json!({ "reason": reason, "version": version });
        let mut call = Call::for_key("retry the job", "jobs/KEY/retry", key).post(body);
        // A second attempt could retry the run that the first one allowed.
        call.is_repeatable = false;
        self.get(call).await
    }
}
