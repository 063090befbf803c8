//! All that a server has really done. No fault changes it, and only the rules read it.

use std::collections::BTreeMap;

use leasehold_core::{ClaimId, Fence, Key};

use crate::simulation::journal::Stamp;

/// How a claim has left its line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    Released,
    Lapsed,
    Revoked,
}

#[derive(Debug, Clone)]
pub(crate) struct Granted {
    pub(crate) claim: ClaimId,
    pub(crate) key: Key,
    pub(crate) process: usize,
    pub(crate) at: Stamp,
}

#[derive(Default)]
pub(crate) struct Ledger {
    /// The grants by their fences. A grant is also there by the first fence of each reservation.
    pub(crate) grants: BTreeMap<Fence, Granted>,
    pub(crate) ends: BTreeMap<ClaimId, End>,
    /// The holds that promise nothing any more: an operator broke them, or a server without a
    /// quarantine forgot them or their renewal.
    pub(crate) void: Vec<ClaimId>,
    /// When the line of each key last became empty.
    pub(crate) freed: BTreeMap<Key, Stamp>,
    pub(crate) lost_records: Vec<(Key, Stamp)>,
    pub(crate) lost_freezes: Vec<(Key, Stamp)>,
}

impl Ledger {
    pub(crate) fn grant_of(&self, fence: Fence) -> &Granted {
        self.grants.range(..=fence).next_back().expect("the server has given this fence").1
    }

    pub(crate) fn is_void(&self, fence: Fence) -> bool {
        self.void.contains(&self.grant_of(fence).claim)
    }
}
