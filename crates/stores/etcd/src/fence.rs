//! The fence of each grant. This is the only file that makes a revision of the cluster a fence.
//!
//! Revisions grow with every write, through restarts and elections. A revision proves a grant if
//! the key of the claim exists at this revision, and no claim ahead is in its way. The grant has
//! the first of the [fences](block) of this revision.
//!
//! | grant | revision |
//! |---|---|
//! | The claim entered, and fitted at once. | the write of the claim's key |
//! | The claim waited for some of the units. | another write of the claim's key, because one end can admit several claims |
//! | The claim waited, and is detached. | another write of the claim's key, because several processes may ask for its fence |
//! | The claim waited for all units, and a message said that the last contender ahead ended. | this end, if the claim's key is still there when the client looks after the message |
//! | The claim waited for all units, and a look found nobody ahead. | the look |
//!
//! Two conflicting grants never have the same fence:
//!
//! - The key of the earlier claim exists at the revision that proves its grant. The later claim can
//!   only be granted once this key is deleted, or has fewer units. So a greater revision proves the
//!   later grant.
//! - The tasks that get the earlier hold afterwards have the other fences of its revision. All of
//!   them are smaller than the fences of a greater revision.
//! - After a loss, the client makes a new claim with a new key. This is a later grant like any
//!   other.
//!
//! The message alone proves no grant, because the claim may have ended before the contender ahead
//! of it. Its client may hear of this later: etcd orders the events of each watch, but not the
//! events of different watches. Without the look, this client and the next client in line would
//! take their fences from the same end.

use leasehold_core::Fence;
use leasehold_store::block;
use serde::{Deserialize, Serialize};

/// The fence in the value of a holder's key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum FenceMark {
    /// The fence of the revision that wrote this value.
    Here,
    /// This fence.
    At(u64),
}

impl FenceMark {
    /// The fence, in a value that was written at `revision`.
    pub(super) fn read(self, revision: i64) -> Fence {
        match self {
            Self::Here => of(revision),
            Self::At(fence) => Fence::new(fence),
        }
    }
}

/// The fence of a grant that `revision` proves.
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
