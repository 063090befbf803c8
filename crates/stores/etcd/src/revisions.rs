//! Detects a cluster that was rolled back to older data.
//!
//! Revisions only increase, so a response that needed consensus has at least the highest revision
//! known when its request was sent. A lower one means that the cluster was restored from a backup
//! or recreated. It may then contain claims that this process has already released, and renewals
//! would keep those for as long as the session lives. Sessions from before the restore are
//! therefore no longer renewed.

use parking_lot::Mutex;

#[derive(Debug, Default)]
pub(super) struct Revisions(Mutex<KnownRevision>);

/// The highest known revision, and the number of rollbacks detected.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) struct KnownRevision {
    pub(super) revision: i64,
    pub(super) restores: u32,
}

impl Revisions {
    pub(super) fn seen(&self) -> KnownRevision {
        *self.0.lock()
    }

    /// Records a response's revision. `before` is what was known when the request was sent.
    pub(super) fn observe(&self, before: KnownRevision, revision: i64) {
        let mut seen = self.0.lock();
        if before.restores != seen.restores {
            // The response may predate the restore.
            return;
        }
        if revision < before.revision {
            *seen = KnownRevision { revision, restores: seen.restores + 1 };
        } else {
            seen.revision = seen.revision.max(revision);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::slice;

    use leasehold_core::{Claim, ClaimId, Key, Note, Renewed};
    use leasehold_testbed::Etcd;

    use super::super::procedure::{PUT, RANGE};
    use super::super::proto::PutRequest;
    use super::super::txn;
    use super::*;
    use crate::steps::enter::tests::Opened;

    #[test]
    fn only_an_answer_to_a_later_request_shows_a_restore() {
        let revisions = Revisions::default();
        let [first, second] = [revisions.seen(), revisions.seen()];
        revisions.observe(first, 9);
        // The requests were in flight at the same time.
        revisions.observe(second, 7);
        assert_eq!(revisions.seen(), KnownRevision { revision: 9, restores: 0 });
        let [third, fourth] = [revisions.seen(), revisions.seen()];
        revisions.observe(third, 4);
        assert_eq!(revisions.seen(), KnownRevision { revision: 4, restores: 1 });
        revisions.observe(fourth, 3);
        revisions.observe(second, 9);
        assert_eq!(
            revisions.seen(),
            KnownRevision { revision: 4, restores: 1 },
            "the same restore"
        );
        revisions.observe(revisions.seen(), 5);
        assert_eq!(revisions.seen(), KnownRevision { revision: 5, restores: 1 });
    }

    /// Closing the session before its holders learn of the loss would let them act at the same time
    /// as the next holders.
    #[tokio::test]
    async fn a_restore_frees_no_hold_before_its_holder_knows() {
        let etcd = Etcd::start();
        let opened = Opened::new(&etcd).await;
        let id = ClaimId::from_random([1; 16]);
        let claim = Claim::exclusive(id, Key::new("k").unwrap(), Note::default());
        opened.entering(&claim).run().await.unwrap();
        let (wire, lease) = (&opened.cluster.wire, opened.lease);
        wire.revisions.observe(wire.revisions.seen(), 1);
        assert_eq!(wire.revisions.seen().restores, 1);
        let renewed = opened.cluster.renew(lease, slice::from_ref(&claim)).await;
        assert_eq!(renewed.unwrap(), Renewed::Ended);
        let own = txn::get(&lease.claim_key(&claim.key, &claim.id));
        let found = wire.call("look", &RANGE, own).await.unwrap().body;
        assert_eq!(found.kvs.len(), 1, "the holder still has the key");
    }

    /// A renewal's response only carries one member's revision.
    #[tokio::test]
    async fn a_member_that_is_behind_does_not_end_a_session() {
        let etcd = Etcd::options().members(3).start();
        let opened = Opened::new(&etcd).await;
        let wire = &opened.cluster.wire;
        for (behind, member) in etcd.members().iter().enumerate() {
            if wire.preferred().member == behind {
                wire.fail_over(wire.preferred());
            }
            member.pause();
            for _ in 0..20 {
                let put = PutRequest { key: b"grows".to_vec(), ..PutRequest::default() };
                wire.call("grow", &PUT, put).await.unwrap();
            }
            while wire.preferred().member != behind {
                wire.fail_over(wire.preferred());
            }
            member.resume();
            for _ in 0..2 {
                let renewed = opened.cluster.renew(opened.lease, &[]).await.unwrap();
                assert_eq!(renewed, Renewed::Extended { lost: Vec::new() });
                wire.call("look", &RANGE, txn::get(b"grows")).await.unwrap();
                assert_eq!(wire.revisions.seen().restores, 0);
            }
        }
    }
}
