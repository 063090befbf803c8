//! Scans every key's queue, for sorting, searching and finding late renewals.
//!
//! Each round reads for a few seconds, starting with the stalest keys. The rest keep their previous
//! snapshot, so successive rounds cover a store of any size.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use leasehold::{Key, Line, Moment, Party, clock};

use crate::cache::reading::read_in_time;
use crate::holds::leases;
use crate::holds::sessions::Sessions;

const PARTIES: usize = 32;

#[derive(Debug)]
pub(crate) struct Sighting {
    pub(crate) line: Line,
    /// The total number of holders, including those omitted from `line`.
    pub(crate) holders: usize,
    pub(crate) at: Moment,
    /// The first holder with a late renewal, and its lease.
    pub(crate) late: Option<(Party, Duration)>,
}

#[derive(Debug)]
pub(crate) struct Scan {
    pub(crate) sightings: BTreeMap<Key, Arc<Sighting>>,
    /// Whether every key has a snapshot and no read failed in the last round.
    pub(crate) is_complete: bool,
}

impl Scan {
    /// Runs one round, building on the previous one.
    pub(crate) async fn take(
        sessions: Arc<Sessions>,
        mut keys: Vec<Key>,
        before: Option<Arc<Self>>,
    ) -> leasehold::Result<Self> {
        let old = |key: &Key| before.as_ref().and_then(|before| before.sightings.get(key)).cloned();
        keys.sort_by_cached_key(|key| old(key).map(|sighting| sighting.at));
        let read = move |key: Key| {
            let sessions = Arc::clone(&sessions);
            // An unreachable server must not hide the keys on other servers.
            async move { Ok((key.clone(), sight(&sessions, &key).await.ok())) }
        };
        let (mut new, _) = read_in_time(keys.clone(), read).await?;
        let (count, has_failed) = (keys.len(), new.values().any(Option::is_none));
        let latest = keys.into_iter().filter_map(|key| {
            let sighting = new.remove(&key).flatten().or_else(|| old(&key))?;
            Some((key, sighting))
        });
        let sightings: BTreeMap<_, _> = latest.collect();
        Ok(Self { is_complete: sightings.len() == count && !has_failed, sightings })
    }

    pub(crate) fn age(&self) -> Duration {
        let oldest = self.sightings.values().map(|sighting| sighting.at).min();
        oldest.map_or(Duration::ZERO, |oldest| clock::now().since(oldest))
    }
}

async fn sight(sessions: &Sessions, key: &Key) -> leasehold::Result<Arc<Sighting>> {
    let head = sessions.client.store().head(key, PARTIES).await?;
    let (holders, line) = (head.line.holders.len() + head.more_holders, head.line);
    let mut late = None;
    for holder in &line.holders {
        let lease = sessions.lease_of(holder).filter(|lease| leases::is_late(holder, *lease));
        late = late.or_else(|| Some((holder.clone(), lease?)));
    }
    Ok(Arc::new(Sighting { line, holders, at: clock::now(), late }))
}
