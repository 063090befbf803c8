//! A session's table of claims (its waiting and held lock requests), with an index of the times at
//! which they reach `max_hold` (their *caps*).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use leasehold_core::{ClaimId, Moment};

use super::Entry;

/// Every waiting or held claim that the store may know about and that has not been abandoned.
///
/// Leases need no index, because each renewal visits and moves all of them. Caps stay fixed, so
/// they are kept sorted and adding a hold needs no scan.
#[derive(Debug, Default)]
pub(super) struct Entries {
    /// Ordered, so that simulations renew and lose claims deterministically.
    by_id: BTreeMap<ClaimId, Arc<Entry>>,
    caps: BTreeSet<(Moment, ClaimId)>,
    #[cfg(test)]
    pub(super) walks: std::sync::atomic::AtomicUsize,
}

impl Entries {
    pub(super) fn insert(&mut self, entry: Arc<Entry>) {
        self.by_id.insert(entry.claim.id, entry);
    }

    pub(super) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(super) fn get(&self, id: &ClaimId) -> Option<&Arc<Entry>> {
        self.by_id.get(id)
    }

    pub(super) fn remove(&mut self, id: &ClaimId) -> Option<Arc<Entry>> {
        let entry = self.by_id.remove(id)?;
        self.caps.remove(&(entry.max_hold_lost_at(), *id));
        Some(entry)
    }

    /// Makes a hold expire at `cap` despite renewals.
    pub(super) fn cap(&mut self, entry: &Entry, cap: Moment) {
        let id = entry.claim.id;
        // A claim that is not in the table is lost, so its deadline must not move.
        if self.by_id.contains_key(&id) {
            self.caps.remove(&(entry.max_hold_lost_at(), id));
            entry.cap(cap);
            self.caps.insert((entry.max_hold_lost_at(), id));
        }
    }

    pub(super) fn uncap(&mut self, entry: &Entry) {
        if self.caps.remove(&(entry.max_hold_lost_at(), entry.claim.id)) {
            entry.cap(Moment::from_nanos(u64::MAX));
        }
    }

    pub(super) fn next_cap(&self) -> Option<Moment> {
        self.caps.first().map(|(at, _)| *at)
    }

    pub(super) fn extract_capped(&mut self, now: Moment) -> Vec<Arc<Entry>> {
        std::iter::from_fn(|| {
            let (_, id) = *self.caps.first().filter(|(at, _)| *at <= now)?;
            self.remove(&id)
        })
        .collect()
    }

    pub(super) fn walk(&self) -> impl Iterator<Item = &Arc<Entry>> {
        #[cfg(test)]
        self.walks.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        self.by_id.values()
    }

    pub(super) fn extract(&mut self, which: impl Fn(&Entry) -> bool) -> Vec<Arc<Entry>> {
        let picked: Vec<_> =
            self.walk().filter(|entry| which(entry)).map(|entry| entry.claim.id).collect();
        picked.iter().filter_map(|id| self.remove(id)).collect()
    }
}
