//! The dashboard's routes for store health and for pages of keys with their holders and waiters.
//! The API calls a key's holders and waiters its *line*.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use futures::stream::{self, StreamExt};
use leasehold::internal::Contention;
use leasehold::{Key, LineHead, clock};
use leasehold_operations::json::{Finding, Party, millis, millis_up};
use leasehold_operations::record_of;
use serde::Serialize;
use utoipa::ToSchema;

use crate::cache::reading::{MAX_CONCURRENT_READS, collect_successful};
use crate::cache::scan::MAX_PARTIES_PER_KEY;
use crate::gateway::Gateway;
use crate::holds::leases;
use crate::problem::Problem;
use crate::request::access::{Caller, Verb};
use crate::request::input::{LinesWanted, Params};
use crate::routes::selection::{Selection, callers_in, select};

const MAX_GROUPS: usize = 20;
/// An unreachable server must not hide the keys on other servers.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// A page of keys with their queues.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Page {
    /// How many keys have a holder or a waiter, among those the caller may read.
    keys: usize,
    /// How many of those keys match the search.
    found: usize,
    /// The keys grouped by prefix, largest group first.
    groups: Vec<KeyGroup>,
    /// The keys, ordered by `sort`. A key is omitted if the store cannot currently report its
    /// holders.
    lines: Vec<Summary>,
    /// Whether the gateway could read every queue needed for the page, search and sort. If not,
    /// some keys are missing or sorted last.
    is_complete: bool,
    /// The age of the oldest queue data used for `text`, `age` or `left`.
    age_ms: Option<u64>,
    /// After a restart or failover, how much longer holders that the store has lost track of may
    /// still be active. Their keys are missing from the page.
    quarantine_ms: Option<u64>,
}

/// A group of keys with a common prefix.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct KeyGroup {
    /// The common prefix, up to the first `/` after the request's `prefix`.
    prefix: String,
    /// How many keys have this prefix.
    keys: usize,
}

fn groups(keys: &[&Key], prefix: &str) -> Vec<KeyGroup> {
    let mut groups = BTreeMap::<&str, usize>::new();
    for key in keys {
        let rest = key.as_str().strip_prefix(prefix).and_then(|rest| rest.split_once('/'));
        if let Some((_, behind)) = rest {
            let begin = key.as_str().len() - behind.len();
            *groups.entry(&key.as_str()[..begin]).or_default() += 1;
        }
    }
    let groups = groups.into_iter().filter(|(_, keys)| *keys > 1);
    let mut groups: Vec<_> =
        groups.map(|(prefix, keys)| KeyGroup { prefix: prefix.to_owned(), keys }).collect();
    groups.sort_by_key(|group| Reverse(group.keys));
    groups.truncate(MAX_GROUPS);
    groups
}

/// A summary of the holders and waiters of a key.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Summary {
    /// The key.
    key: String,
    /// The type of record stored for the key: `election`, `job`, `slots` or `limiter`.
    record: Option<String>,
    /// The number of holders.
    holders: usize,
    /// The number of waiters in the store. All callers in one client usually appear as a single
    /// waiter.
    waiters: usize,
    /// How many callers are known to be waiting, including those queued inside their clients.
    callers: usize,
    /// The first holder.
    holder: Option<Party>,
    /// Whether the key has a freeze, which may still be queued behind a holder.
    is_frozen: bool,
}

/// Show the holders and waiters of many keys, with pagination
///
/// The list of keys may be a second old, or older if the store has a very large number of keys.
/// Holders and waiters are current. Searching and sorting use data that may be a few seconds old.
#[utoipa::path(
    get, path = "/v1/lines", tag = "operators", params(LinesWanted),
    responses((status = 200, description = "The keys and their queues", body = Page)),
)]
pub(crate) async fn lines(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Params(wanted): Params<LinesWanted>,
) -> Result<Json<Page>, Problem> {
    caller.require_on_any_key(Verb::Read)?;
    // Also check the store, because the cached keys may predate an outage.
    let (all, probed) = tokio::join!(
        gateway.call_store(gateway.cache.keys("")),
        tokio::time::timeout(PROBE_TIMEOUT, gateway.cache.probe()),
    );
    let (all, probed) = (all?, probed.ok().and_then(Result::ok));
    let readable = caller.readable(&all.keys);
    let lookup = wanted.lookup();
    let contention = gateway.cache.contention().await.unwrap_or_default();
    let Selection { keys: found, is_complete, age } = gateway
        .call_store(select(&gateway, lookup.matching(&readable), &wanted, &contention))
        .await?;
    let (shown, groups) = (lookup.paginate(&found), groups(&found, &lookup.prefix));
    let (keys, found) = (readable.len(), found.len());
    let wanted_lines = shown.len();
    let reading = stream::iter(shown)
        .map(|key| summary(&gateway, key, &contention))
        .buffered(MAX_CONCURRENT_READS);
    let lines = gateway.call_store(collect_successful(reading)).await?;
    let is_complete = is_complete && lines.len() == wanted_lines && probed.is_some();
    let (age_ms, quarantine_ms) = (age.map(millis), probed.flatten().map(millis_up));
    Ok(Json(Page { keys, found, groups, lines, is_complete, age_ms, quarantine_ms }))
}

async fn summary(
    gateway: &Gateway,
    key: Key,
    contention: &Contention,
) -> leasehold::Result<Summary> {
    let store = gateway.client.store();
    let (LineHead { line, more_holders, more_waiters }, record) =
        futures::try_join!(store.head(&key, MAX_PARTIES_PER_KEY), record_of(store, &key))?;
    let kind = record.as_ref().and_then(|record| record["leasehold"].as_str());
    let waiters = callers_in(&line).count() + more_waiters;
    Ok(Summary {
        key: key.to_string(),
        record: kind.and_then(|kind| kind.split('/').next()).map(ToOwned::to_owned),
        holders: line.holders.len() + more_holders,
        waiters,
        callers: waiters + contention.queued(&key).unwrap_or(0),
        holder: line.holders.first().map(|it| leases::to_json(it, gateway.sessions.lease_of(it))),
        is_frozen: line.holders.iter().chain(&line.waiters).any(leasehold::Party::is_freeze),
    })
}

/// The health of the store.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Health {
    /// The store, without its password.
    store: String,
    /// The highest severity among the findings: `fine`, `note`, `unknown`, `warning` or `danger`.
    worst: &'static str,
    /// How long ago the store was checked.
    age_ms: u64,
    /// The findings, most severe first.
    findings: Vec<Finding>,
    /// How much longer the store grants no locks after a restart or failover, which may be more
    /// recent than the findings.
    quarantine_ms: Option<u64>,
}

/// Check the store's health
///
/// Returns the result of `leasehold doctor` for the gateway's TTL. It may be 30 seconds old, or
/// older if the check is slow, but the request fails as soon as the store is unreachable. Requires
/// the `read` permission for all keys.
#[utoipa::path(
    get, path = "/v1/health", tag = "operators",
    responses((status = 200, description = "The findings", body = Health)),
)]
pub(crate) async fn health(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
) -> Result<Json<Health>, Problem> {
    caller.require_on_all_keys(Verb::Read)?;
    let quarantine = gateway.call_store(gateway.cache.probe()).await?;
    let examined = gateway.call_store(gateway.cache.health()).await?;
    let (began, found) = &*examined;
    Ok(Json(Health {
        store: gateway.client.store().to_string(),
        worst: found.worst().as_str(),
        age_ms: millis(clock::now().since(*began)),
        findings: found.findings.iter().map(Into::into).collect(),
        quarantine_ms: quarantine.map(millis_up),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_grouped_by_their_beginnings() {
        let keys =
            ["a/1", "b", "jobs/1", "jobs/eu/1", "jobs/eu/2"].map(|key| Key::new(key).unwrap());
        let keys: Vec<&Key> = keys.iter().collect();
        let of = |prefix: &str| {
            let groups = groups(&keys, prefix).into_iter();
            groups.map(|group| format!("{} {}", group.prefix, group.keys)).collect::<Vec<_>>()
        };
        assert_eq!(of(""), ["jobs/ 3"]);
        assert_eq!(of("jobs/"), ["jobs/eu/ 2"]);
        assert_eq!(of("jobs/eu/"), [""; 0]);
    }
}
