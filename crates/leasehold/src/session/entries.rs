//! The claims of this process, and the times at which `max_hold` ends them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use leasehold_core::{ClaimId, Moment};

use super::Entry;

/// Every claim, waiting or held, that the store may know and that was not given up.
///
/// Each renewal moves the leases, and goes through all claims anyway. The caps do not move, so they
/// are kept in order. So a new hold does not cost a search through all other holds.
#[derive(Debug, Default)]
pub(super) struct Entries {
    /// In an order, so that a simulation repeats the order in which claims are renewed and lost.
    by_id: BTreeMap<ClaimId, Arc<Entry>>,
    /// The times at which capped holds are lost.
    caps: BTreeSet<(Moment, ClaimId)>,
    /// How often all claims were walked through.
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
        self.caps.remove(&(entry.capped_at(), *id));
        Some(entry)
    }

    /// Ends a hold at `cap`, even if it is renewed. A later call replaces an earlier one.
    pub(super) fn cap(&mut self, entry: &Entry, cap: Moment) {
        let id = entry.claim.id;
        // A claim that is missing here is lost, so its deadline must not move.
        if self.by_id.contains_key(&id) {
            self.caps.remove(&(entry.capped_at(), id));
            entry.cap(cap);
            self.caps.insert((entry.capped_at(), id));
        }
    }

    /// Takes the cap of a hold away.
    pub(super) fn uncap(&mut self, entry: &Entry) {
        if self.caps.remove(&(entry.capped_at(), entry.claim.id)) {
            entry.cap(Moment::from_nanos(u64::MAX));
        }
    }

    /// The time at which the next capped hold is lost.
    pub(super) fn next_cap(&self) -> Option<Moment> {
        self.caps.first().map(|(at, _)| *at)
    }

    /// Removes the holds whose cap was reached by `now`.
    pub(super) fn extract_capped(&mut self, now: Moment) -> Vec<Arc<Entry>> {
        std::iter::from_fn(|| {
            let (_, id) = *self.caps.first().filter(|(at, _)| *at <= now)?;
            self.remove(&id)
        })
        .collect()
    }

    /// All claims, in the order of their ids.
    pub(super) fn walk(&self) -> impl Iterator<Item = &Arc<Entry>> {
        #[cfg(test)]
        self.walks.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        self.by_id.values()
    }

    /// Removes the claims for which `which` returns `true`.
    pub(super) fn extract(&mut self, which: impl Fn(&Entry) -> bool) -> Vec<Arc<Entry>> {
        let picked: Vec<_> =
            self.walk().filter(|entry| which(entry)).map(|entry| entry.claim.id).collect();
        picked.iter().filter_map(|id| self.remove(id)).collect()
    }
}
