//! Handles watch events. A change ahead of a waiter either grants it the lock or makes it reread
//! the queue, and another client's write to a session key makes that session renew early.

use std::sync::Arc;
use std::time::Duration;

use leasehold_core::{Fence, Place};

use crate::cluster::EtcdCluster;
use crate::fence::{self, FenceMark};
use crate::layout::{Label, LeaseId};
use crate::procedure::{RANGE, TXN};
use crate::proto::{Operation, RangeResponse};
use crate::watch::{QueuedClaim, WatchEvent, WatchListener, WatchPurpose};
use crate::{queue, txn};

const MAX_MARK_ATTEMPTS: u32 = 5;
const MARK_RETRY_DELAY: Duration = Duration::from_millis(200);

impl EtcdCluster {
    /// Grants a claim after a watch reported the deletion of the last contender ahead, provided
    /// that the claim still exists. If that cannot be confirmed, the claim rereads the queue. See
    /// [`crate::fence`].
    async fn grant(self: Arc<Self>, waiting: QueuedClaim, fence: Fence) {
        let QueuedClaim { lease, claim, created } = &waiting;
        let own = lease.claim_key(&claim.key, &claim.id);
        let granted = match self.wire.call("look up the request", &RANGE, txn::get(&own)).await {
            Ok(reply) if proves(&reply.body, *created, fence) => {
                self.claims.grant(claim.id, *created, fence)
            }
            response => {
                // The claim appears to be gone. If its owner did not release it, another client
                // did.
                if response.is_ok() && self.claims.created(claim.id) == Some(*created) {
                    self.suspect(*lease);
                }
                None
            }
        };
        self.mailbox.tell(claim.id, granted.map(|(fence, _)| Place::Held(fence)));
        if let Some((fence, true)) = granted {
            self.record_grant_later(waiting, fence);
        }
    }

    /// Stores the fencing token, so that others can see it and the next waiter need not reread the
    /// queue.
    pub(crate) fn record_grant_later(self: &Arc<Self>, granted: QueuedClaim, fence: Fence) {
        let cluster = Arc::clone(self);
        tokio::spawn(async move {
            for _ in 0..MAX_MARK_ATTEMPTS {
                if cluster.claims.fence(granted.claim.id, granted.created).is_none()
                    || cluster.mark(&granted, fence).await
                {
                    return;
                }
                tokio::time::sleep(MARK_RETRY_DELAY).await;
            }
        });
    }

    /// Writes the fencing token to the claim's key. Returns `false` if the request failed and
    /// should be retried.
    async fn mark(&self, granted: &QueuedClaim, fence: Fence) -> bool {
        let QueuedClaim { lease, claim, created } = granted;
        let own = lease.claim_key(&claim.key, &claim.id);
        let owner = self.sessions.owner(*lease);
        let label = Label::new(owner.as_str(), claim, Some(FenceMark::At(fence.get())));
        let read = Operation::Range(txn::get(&own));
        let request = txn::replace(&own, *created, label.to_bytes(), vec![read]);
        let Ok(reply) = self.wire.call("mark the request as granted", &TXN, request).await else {
            return false;
        };
        let marked = reply.body.succeeded
            || reply
                .body
                .ranges()
                .any(|found| found.kvs.first().is_some_and(|kv| kv.create_revision == *created));
        // The claim is gone. If its owner did not release it, another client did.
        if !marked && self.claims.fence(claim.id, *created).is_some() {
            self.suspect(*lease);
        }
        true
    }

    /// Makes a session renew early, because another client may have removed some of its claims.
    pub(crate) fn suspect(&self, lease: LeaseId) {
        self.sessions.suspect(lease);
        self.mailbox.disturb(&lease.session());
    }

    /// Handles a contender's deletion or amendment. `fence` is the waiter's token if nothing is
    /// ahead of it now. A detached claim instead rereads the queue and is granted by a write.
    fn wake_waiter(self: &Arc<Self>, waiting: &QueuedClaim, fence: Option<Fence>) {
        let claim = waiting.claim.id;
        self.claims.watch(claim, None);
        match fence.filter(|_| self.sessions.is_sole_client(waiting.lease)) {
            Some(fence) => drop(tokio::spawn(Arc::clone(self).grant(waiting.clone(), fence))),
            None => self.mailbox.tell(claim, None),
        }
    }
}

/// Whether the claim still existed when the last contender ahead was deleted, at the revision of
/// `fence`.
///
/// A stalled member may return stale data (etcd#20418, fixed in 3.4.42, 3.5.28 and 3.6.9). The
/// claim may have been deleted since, in which case the next claim would get the same token.
fn proves(found: &RangeResponse, created: i64, fence: Fence) -> bool {
    let is_new = found.header.is_some_and(|header| fence::of(header.revision) >= fence);
    is_new && found.kvs.first().is_some_and(|kv| kv.create_revision == created)
}

impl WatchListener for EtcdCluster {
    fn on_event(self: Arc<Self>, purpose: &WatchPurpose, seen: WatchEvent) {
        match (purpose, seen) {
            (WatchPurpose::Session(lease), WatchEvent::Put { now, .. }) => {
                self.sessions.advance(*lease, now.mod_revision);
                if !self.is_ours(&now.value) {
                    self.suspect(*lease);
                }
            }
            (WatchPurpose::Session(lease), seen) => {
                self.suspect(*lease);
                if matches!(seen, WatchEvent::Deleted { .. })
                    && !self.sessions.is_sole_client(*lease)
                {
                    // A detached hold may outlive its client, so its session is never closed.
                    self.forget_session(*lease);
                }
            }
            // The claim rereads the queue and keeps its watch.
            (WatchPurpose::Turn { waiting, .. }, WatchEvent::Gap) => {
                self.mailbox.tell(waiting.claim.id, None);
            }
            (WatchPurpose::Turn { waiting, .. }, WatchEvent::Put { now, before }) => {
                if queue::share_changed(&waiting.claim.key, before, now) {
                    self.wake_waiter(waiting, None);
                }
            }
            (WatchPurpose::Turn { waiting, first }, WatchEvent::Deleted { revision, before }) => {
                let key = &waiting.claim.key;
                let fence = first
                    .and_then(|first| queue::fence_after_deletion(key, first, revision, before));
                self.wake_waiter(waiting, fence);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use leasehold_core::{Claim, ClaimId, Key, Note};
    use leasehold_testbed::Etcd;

    use super::*;
    use crate::procedure::DELETE;
    use crate::steps::enter::tests::Opened;

    /// A claim that waits behind a hold.
    async fn mark_waiting(opened: &Opened) -> QueuedClaim {
        let [hold, waits] = [1, 2].map(|n| {
            let id = ClaimId::from_random([n; 16]);
            Claim::exclusive(id, Key::new("k").unwrap(), Note::default())
        });
        assert!(matches!(opened.entering(&hold).run().await, Ok(Place::Held(_))));
        assert!(matches!(opened.entering(&waits).run().await, Ok(Place::Waiting(_))));
        let created = opened.cluster.claims.created(waits.id).expect("it waits");
        QueuedClaim { lease: opened.lease, claim: Arc::new(waits), created }
    }

    /// The response predates the holder's release, which in this test has not happened yet.
    #[tokio::test]
    async fn an_answer_with_older_data_grants_nothing() {
        let etcd = Etcd::start();
        let opened = Opened::new(&etcd).await;
        let waiting = mark_waiting(&opened).await;
        let (cluster, claim, created) = (&opened.cluster, waiting.claim.id, waiting.created);
        Arc::clone(cluster).grant(waiting, fence::of(created + 1000)).await;
        assert_eq!(cluster.claims.fence(claim, created), None);
    }

    /// A suspect session renews early, which tells its holder of the loss.
    #[tokio::test]
    async fn a_session_is_suspect_once_a_granted_claim_is_gone() {
        let etcd = Etcd::start();
        let opened = Opened::new(&etcd).await;
        let granted = mark_waiting(&opened).await;
        let (cluster, lease) = (&opened.cluster, opened.lease);
        let fence = fence::of(granted.created);
        cluster.claims.grant(granted.claim.id, granted.created, fence).expect("it waits");
        // The second time, the grant is already recorded.
        for _ in 0..2 {
            assert!(cluster.mark(&granted, fence).await);
            assert!(!cluster.sessions.is_suspect(lease));
        }
        let own = lease.claim_key(&granted.claim.key, &granted.claim.id);
        cluster.wire.call("delete", &DELETE, txn::delete(&own)).await.unwrap();
        assert!(cluster.mark(&granted, fence).await);
        assert!(cluster.sessions.is_suspect(lease));
    }

    /// A detached session is never closed. The client closes other sessions once it learns that
    /// they have expired.
    #[tokio::test]
    async fn only_a_detached_session_is_forgotten_at_its_end() {
        let etcd = Etcd::start();
        for detached in [false, true] {
            let opened = Opened::open(&etcd, detached).await;
            let (cluster, session) = (&opened.cluster, WatchPurpose::Session(opened.lease));
            Arc::clone(cluster).on_event(&session, WatchEvent::Gap);
            assert!(cluster.sessions.is_known(opened.lease), "it may live");
            Arc::clone(cluster)
                .on_event(&session, WatchEvent::Deleted { revision: 1, before: None });
            assert_eq!(cluster.sessions.is_known(opened.lease), !detached);
        }
    }
}
