//! Takes snapshots of every key's holders and waiters, so that the dashboard can sort and search
//! them and find late renewals.
//!
//! Each round reads for a few seconds, starting with the stalest keys. The rest keep their previous
//! snapshot, so successive rounds cover a store of any size.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use leasehold::{Key, Line, Moment, Party, clock};

use crate::cache::reading::read_within_budget;
use crate::holds::leases;
use crate::holds::sessions::Sessions;

pub(crate) const MAX_PARTIES_PER_KEY: usize = 32;

#[derive(Debug)]
pub(crate) struct QueueSnapshot {
    pub(crate) line: Line,
    /// The total number of holders, including those omitted from `line`.
    pub(crate) holders: usize,
    pub(crate) at: Moment,
    /// The first holder with a late renewal, and its lease.
    pub(crate) late: Option<(Party, Duration)>,
}

#[derive(Debug)]
pub(crate) struct Scan {
    pub(crate) snapshots: BTreeMap<Key, Arc<QueueSnapshot>>,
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
        let old = |key: &Key| before.as_ref().and_then(|before| before.snapshots.get(key)).cloned();
        keys.sort_by_cached_key(|key| old(key).map(|snapshot| snapshot.at));
        let read = move |key: Key| {
            let sessions = Arc::clone(&sessions);
            // An unreachable server must not hide the keys on other servers.
            async move { Ok((key.clone(), take_snapshot(&sessions, &key).await.ok())) }
        };
        let (mut new, _) = read_within_budget(keys.clone(), read).await?;
        let (count, has_failed) = (keys.len(), new.values().any(Option::is_none));
        let latest = keys.into_iter().filter_map(|key| {
            let snapshot = new.remove(&key).flatten().or_else(|| old(&key))?;
            Some((key, snapshot))
        });
        let snapshots: BTreeMap<_, _> = latest.collect();
        Ok(Self { is_complete: snapshots.len() == count && !has_failed, snapshots })
    }

    pub(crate) fn age(&self) -> Duration {
        let oldest = self.snapshots.values().map(|snapshot| snapshot.at).min();
        oldest.map_or(Duration::ZERO, |oldest| clock::now().since(oldest))
    }
}

async fn take_snapshot(sessions: &Sessions, key: &Key) -> leasehold::Result<Arc<QueueSnapshot>> {
    let head = sessions.client.store().head(key, MAX_PARTIES_PER_KEY).await?;
    let (holders, line) = (head.line.holders.len() + head.more_holders, head.line);
    let mut late = None;
    for holder in &line.holders {
        let lease = sessions.lease_of(holder).filter(|lease| leases::is_late(holder, *lease));
        late = late.or_else(|| Some((holder.clone(), lease?)));
    }
    Ok(Arc::new(QueueSnapshot { line, holders, at: clock::now(), late }))
}
