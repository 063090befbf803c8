//! The list of keys whose histories may have an unfinished hold. Times are Unix milliseconds.
//!
//! A holder that dies writes nothing, and its key may never be used again. Holders therefore list
//! their keys in advance, and the incident reader checks each one. To avoid a request, releasing
//! does not update the list. Instead, a client that adds keys also checks some of the oldest
//! entries, logs their dead holders, and removes keys that have no live holder.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use leasehold_core::shard::hash;
use leasehold_core::{Key, Record};
use leasehold_store::error::Result;
use leasehold_store::random;
use serde::{Deserialize, Serialize};

use super::incident_log::{self, LogChange, StoredIncident};
use super::pace::Pace;
use super::store_wide::{self, CONFLICT_BACKOFF, MAX_CONFLICT_ATTEMPTS, ReadResult};
use super::stored::{self, HOLD_RETENTION_MS, id_of};
use crate::records;
use crate::session::Handle;

const KIND: &str = "watched/1";

/// The list is split across this many records, by key hash.
const PAGES: u64 = 4;
const MAX_UNCHECKED_KEYS: usize = 8;
const MAX_CHECKS_PER_WRITE: usize = 64;
const HOUR: u64 = 60 * 60 * 1000;

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct WatchPage {
    /// Keys and when they were listed. The first is checked next.
    pub(crate) keys: Vec<(String, u64)>,
    /// Holders that died before this time may be missing, because the page was full or too busy.
    #[serde(default)]
    pub(crate) crowded_until: u64,
    #[serde(default)]
    paid: Pace,
}

impl WatchPage {
    /// Adds or refreshes the keys. Returns `false` if some do not fit.
    fn list(&mut self, keys: &BTreeSet<&str>, now: u64) -> bool {
        let size = |key: &str| serde_json::to_string(key).map_or(0, |text| text.len()) + 20;
        let (mut new, mut used) = (keys.clone(), 200);
        for (key, listed) in &mut self.keys {
            used += size(key);
            if new.remove(key.as_str()) {
                *listed = now;
            }
        }
        new.into_iter().all(|key| {
            used += size(key);
            let fits = used <= Record::MAX_BYTES;
            self.keys.extend(fits.then(|| (key.to_owned(), now)));
            fits
        })
    }
}

fn name(page: u64) -> String {
    format!("leasehold:incidents:watched:{page}")
}

pub(crate) async fn read(handle: &Handle) -> Result<Vec<ReadResult<WatchPage>>> {
    let page = |page| async move { store_wide::read(handle, &name(page), KIND).await };
    try_join_all((0..PAGES).map(page)).await
}

/// Adds keys to the list. An exiting process sets `force_rewrite` to rewrite keys that are already
/// listed, so that a concurrent check cannot remove them.
pub(super) async fn add(handle: &Handle, keys: &[Key], force_rewrite: bool) -> Result<()> {
    let page = |page| async move {
        let keys: BTreeSet<&str> =
            keys.iter().map(Key::as_str).filter(|key| hash(key) % PAGES == page).collect();
        if keys.is_empty() {
            Ok(())
        } else {
            add_to(handle, &name(page), &keys, force_rewrite).await
        }
    };
    join_all((0..PAGES).map(page)).await.into_iter().collect()
}

async fn add_to(
    handle: &Handle,
    name: &str,
    keys: &BTreeSet<&str>,
    force_rewrite: bool,
) -> Result<()> {
    let (mut backoff, mut checked) = (random::backoff(CONFLICT_BACKOFF), None);
    for _ in 0..MAX_CONFLICT_ATTEMPTS {
        let ReadResult { body, is_corrupt, version, now } =
            store_wide::read::<WatchPage>(handle, name, KIND).await?;
        let mut page = body.unwrap_or_default();
        let listed = page.keys.iter().filter(|(key, _)| keys.contains(key.as_str())).count();
        if (listed >= keys.len() && !force_rewrite) || !page.paid.write_delay(now).is_zero() {
            return Ok(());
        }
        if checked.is_none() && page.keys.len() > MAX_UNCHECKED_KEYS {
            let count = (2 * keys.len() + 2).min(MAX_CHECKS_PER_WRITE).min(page.keys.len());
            checked = Some(check(handle, &page.keys[..count]).await?);
        }
        for (entry, stays) in checked.iter().flatten() {
            // An entry with a different time was relisted after the check.
            if let Some(at) = page.keys.iter().position(|listed| listed == entry) {
                let entry = page.keys.remove(at);
                page.keys.extend(stays.then_some(entry));
            }
        }
        page.paid.count_write(now);
        if !page.list(keys, now) || is_corrupt || !page.paid.write_delay(now).is_zero() {
            page.crowded_until = now.saturating_add(HOUR);
        }
        let Some(record) = records::record(KIND, &page, Duration::from_millis(HOLD_RETENTION_MS))
        else {
            break;
        };
        if store_wide::write(handle, name, version, &record).await? {
            break;
        }
        tokio::time::sleep(backoff.next_wait()).await;
    }
    Ok(())
}

/// Logs these keys' incidents, and returns whether each entry must stay listed.
async fn check(handle: &Handle, entries: &[(String, u64)]) -> Result<Vec<((String, u64), bool)>> {
    let results = join_all(entries.iter().map(|(key, _)| check_key(handle, key))).await;
    let (mut changes, mut checked) = (Vec::new(), Vec::new());
    for (entry, result) in entries.iter().zip(results) {
        // If the check fails, for example because this user lacks permission, the key stays listed.
        let (found, stays) = result.unwrap_or((Vec::new(), true));
        changes.extend(found);
        checked.push((entry.clone(), stays));
    }
    Ok(if incident_log::write(handle, &changes).await? { checked } else { Vec::new() })
}

/// Returns a key's incidents, and whether one of its holders may still be alive.
async fn check_key(handle: &Handle, key: &str) -> Result<(Vec<LogChange>, bool)> {
    let Ok(key) = Key::new(key) else { return Ok((Vec::new(), false)) };
    let (history, now) = stored::read(handle, &key).await?;
    let (mut found, mut stays, mut line) = (incident_log::changes_for(&key, &history), false, None);
    for (at, hold) in history.holds.iter().enumerate().filter(|(_, hold)| hold.is_active()) {
        // The holder is not presumed dead before this time, because its end may still be written.
        let lapsed = hold.expired_by().unwrap_or(hold.until.saturating_add(HOUR));
        if lapsed < now && line.is_none() {
            let inspecting = handle.store().inspect(&key);
            line = Some(handle.shared.with_ttl_timeout("inspect", inspecting).await?);
        }
        let mut claims = line.iter().flat_map(|line| &line.holders).filter_map(|it| it.claim);
        if now <= lapsed || claims.any(|claim| id_of(&claim) == hold.id) {
            stays = true;
        } else {
            found.push(StoredIncident::death(&key, hold, history.ended_by(at, now)).into());
        }
    }
    Ok((found, stays))
}
