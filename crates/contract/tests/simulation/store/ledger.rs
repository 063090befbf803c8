//! A record of what a server actually did. Faults never change it, and only the rules read it.

use std::collections::BTreeMap;

use leasehold_core::{ClaimId, Fence, Key};

use crate::simulation::journal::Stamp;

/// How a claim left its queue.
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
    /// Grants by fencing token. Each grant is also listed under the first token of each
    /// reservation.
    pub(crate) grants: BTreeMap<Fence, Granted>,
    pub(crate) ends: BTreeMap<ClaimId, End>,
    /// Holds whose guarantees no longer apply: an operator broke them, or a server without a
    /// quarantine lost them or their renewal.
    pub(crate) void: Vec<ClaimId>,
    /// When each key's queue last became empty.
    pub(crate) freed: BTreeMap<Key, Stamp>,
    pub(crate) lost_records: Vec<(Key, Stamp)>,
    pub(crate) lost_freezes: Vec<(Key, Stamp)>,
}

impl Ledger {
    pub(crate) fn grant_of(&self, fence: Fence) -> &Granted {
        self.grants.range(..=fence).next_back().expect("the server never issued this token").1
    }

    pub(crate) fn is_void(&self, fence: Fence) -> bool {
        self.void.contains(&self.grant_of(fence).claim)
    }
}
