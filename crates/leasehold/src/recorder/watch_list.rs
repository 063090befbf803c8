//! The keys whose histories may have a hold without an end. Times are milliseconds since 1970.
//!
//! A holder that dies writes nothing, and nobody may take its key again. So a holder lists its key
//! in advance, and the reader of incidents looks at each listed key. A release does not touch the
//! list, so it costs no request. Instead, a client that adds keys checks some of the oldest
//! entries. It moves their dead holders into the log, and removes the keys without a living holder.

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
use super::store_wide::{self, Found, RACE_PAUSES, RACES};
use super::stored::{self, HOLD_AGE, id_of};
use crate::records;
use crate::session::Handle;

const KIND: &str = "watched/1";

/// The number of records of the list. The hash of a key chooses its page.
const PAGES: u64 = 4;
/// A page with so few keys is not worth the requests of a check.
const FEW: usize = 8;
/// The greatest number of keys that one write checks.
const MOST_CHECKS: usize = 64;
const HOUR: u64 = 60 * 60 * 1000;

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct WatchPage {
    /// Each key with the time at which it was listed. The first key is checked next.
    pub(crate) keys: Vec<(String, u64)>,
    /// Holders that died until this time may be missing, because the page was full or too busy.
    #[serde(default)]
    pub(crate) crowded_until: u64,
    #[serde(default)]
    paid: Pace,
}

impl WatchPage {
    /// Gives each key the time `now`. Returns `false` if some keys have no room.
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

/// All pages of a shard.
pub(crate) async fn read(handle: &Handle) -> Result<Vec<Found<WatchPage>>> {
    let page = |page| async move { store_wide::read(handle, &name(page), KIND).await };
    try_join_all((0..PAGES).map(page)).await
}

/// Lists keys. With `insists`, a listed key is written again, so that no check that is under way
/// removes it. This is for a process that ends, and will not list the key again.
pub(super) async fn add(handle: &Handle, keys: &[Key], insists: bool) -> Result<()> {
    let page = |page| async move {
        let keys: BTreeSet<&str> =
            keys.iter().map(Key::as_str).filter(|key| hash(key) % PAGES == page).collect();
        if keys.is_empty() { Ok(()) } else { add_to(handle, &name(page), &keys, insists).await }
    };
    join_all((0..PAGES).map(page)).await.into_iter().collect()
}

async fn add_to(handle: &Handle, name: &str, keys: &BTreeSet<&str>, insists: bool) -> Result<()> {
    let (mut backoff, mut checked) = (random::backoff(RACE_PAUSES), None);
    for _ in 0..RACES {
        let Found { body, is_damaged, version, now } =
            store_wide::read::<WatchPage>(handle, name, KIND).await?;
        let mut page = body.unwrap_or_default();
        let listed = page.keys.iter().filter(|(key, _)| keys.contains(key.as_str())).count();
        if (listed >= keys.len() && !insists) || !page.paid.pause(now).is_zero() {
            return Ok(());
        }
        if checked.is_none() && page.keys.len() > FEW {
            let count = (2 * keys.len() + 2).min(MOST_CHECKS).min(page.keys.len());
            checked = Some(check(handle, &page.keys[..count]).await?);
        }
        for (entry, stays) in checked.iter().flatten() {
            // An entry with another time was listed again after its check.
            if let Some(at) = page.keys.iter().position(|listed| listed == entry) {
                let entry = page.keys.remove(at);
                page.keys.extend(stays.then_some(entry));
            }
        }
        page.paid.pay(now);
        if !page.list(keys, now) || is_damaged || !page.paid.pause(now).is_zero() {
            page.crowded_until = now.saturating_add(HOUR);
        }
        let Some(record) = records::record(KIND, &page, Duration::from_millis(HOLD_AGE)) else {
            break;
        };
        if store_wide::write(handle, name, version, &record).await? {
            break;
        }
        tokio::time::sleep(backoff.next_wait()).await;
    }
    Ok(())
}

/// Logs the incidents of these keys, and says of each entry whether it must stay in the list.
async fn check(handle: &Handle, entries: &[(String, u64)]) -> Result<Vec<((String, u64), bool)>> {
    let looks = join_all(entries.iter().map(|(key, _)| look_at(handle, key))).await;
    let (mut changes, mut checked) = (Vec::new(), Vec::new());
    for (entry, look) in entries.iter().zip(looks) {
        // This user may have no right to the key.
        let (found, stays) = look.unwrap_or((Vec::new(), true));
        changes.extend(found);
        checked.push((entry.clone(), stays));
    }
    Ok(if incident_log::write(handle, &changes).await? { checked } else { Vec::new() })
}

/// The incidents in the history of a key, and whether one of its holders may still live.
async fn look_at(handle: &Handle, key: &str) -> Result<(Vec<LogChange>, bool)> {
    let Ok(key) = Key::new(key) else { return Ok((Vec::new(), false)) };
    let (history, now) = stored::read(handle, &key).await?;
    let (mut found, mut stays, mut line) = (incident_log::all_of(&key, &history), false, None);
    for (at, hold) in history.holds.iter().enumerate().filter(|(_, hold)| hold.goes_on()) {
        // Before this time, the end of the hold may be on its way.
        let lapsed = hold.lapsed_by().unwrap_or(hold.until.saturating_add(HOUR));
        if lapsed < now && line.is_none() {
            let inspecting = handle.store().inspect(&key);
            line = Some(handle.shared.answered("inspect", inspecting).await?);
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
