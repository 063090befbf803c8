//! Derives fencing tokens from cluster revisions. No other file makes this conversion.
//!
//! Revisions increase with every write, across restarts and elections. A revision *proves* a grant
//! if, at that revision, the key of the claim (the lock request) exists and no claim ahead blocks
//! it. The grant gets the first token in that revision's [`block`]. Below, a *contender* is any
//! holder or waiter, and a *detached* claim is one that outlives its process.
//!
//! - If the claim fit immediately, the write of its key proves the grant.
//! - If it waited for some of the units, another write of its key does, because one release can
//!   admit several claims.
//! - If it waited and is detached, another write of its key does too, because several processes may
//!   request its token.
//! - If it waited for all units and a watch reported the deletion of the last contender ahead, that
//!   deletion does, provided that a read after the event still finds the claim's key.
//! - If it waited for all units and a read found no contender ahead, that read does.
//!
//! Two conflicting grants never get the same token:
//!
//! - The earlier claim's key exists at the revision that proves its grant. The later claim can only
//!   be granted after that key is deleted or its units are reduced, so a greater revision proves
//!   the later grant.
//! - Tasks that inherit the earlier hold use the rest of its revision's block, which is below the
//!   tokens of any greater revision.
//! - After losing a lock, the client creates a new claim with a new key, which is an ordinary later
//!   grant.
//!
//! A watch event alone proves no grant, because the claim may have been deleted before the
//! contender ahead of it. Its client may learn that only later, since etcd orders events within a
//! watch but not across watches. Without the read, this client and the next waiter would derive
//! their tokens from the same deletion.

use leasehold_core::Fence;
use leasehold_store::block;
use serde::{Deserialize, Serialize};

/// The fencing token as stored in a holder's value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum FenceMark {
    /// The token of the revision that wrote this value.
    Here,
    At(u64),
}

impl FenceMark {
    pub(super) fn read(self, revision: i64) -> Fence {
        match self {
            Self::Here => of(revision),
            Self::At(fence) => Fence::new(fence),
        }
    }
}

pub(super) fn of(revision: i64) -> Fence {
    block::first(revision)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_has_the_fence_of_its_grant() {
        let told = FenceMark::At(of(7).get());
        assert_eq!([FenceMark::Here.read(7), told.read(12)], [of(7); 2]);
    }
}
