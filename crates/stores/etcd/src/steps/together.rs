//! Acquires several locks atomically: all of them or none.

use std::sync::Arc;

use leasehold_core::{Claim, Enter, Fence, Place, Together};
use leasehold_store::error::{ErrorKind, Result};

use crate::cluster::EtcdCluster;
use crate::fence;
use crate::layout::{self, LeaseId};
use crate::proto::Operand::Create;
use crate::proto::{Operation, RangeResponse, Relation, TxnRequest};
use crate::steps::enter::{EnterRequest, FoundPlace, unknown_unless_rejected};
use crate::txn::{self, none_after};

/// Each key and the session need one comparison and one operation, and the server allows 128 by
/// default.
const MAX_KEYS_PER_TXN: usize = 100;

struct EnterAllRequest<'a> {
    cluster: &'a Arc<EtcdCluster>,
    lease: LeaseId,
    claims: &'a [Claim],
    each: Vec<EnterRequest<'a>>,
}

enum FoundPlaces {
    /// Every claim is held or would fit.
    All(Vec<FoundPlace>),
    Refused(Together),
    /// A claim was deleted in the meantime, so the queues must be reread.
    Again,
}

impl EtcdCluster {
    pub(crate) async fn enter_all(
        self: &Arc<Self>,
        lease: LeaseId,
        claims: &[Claim],
    ) -> Result<Together> {
        if claims.len() > MAX_KEYS_PER_TXN {
            return Ok(Together::Apart);
        }
        EnterAllRequest::new(self, lease, claims).run().await
    }
}

impl<'a> EnterAllRequest<'a> {
    fn new(cluster: &'a Arc<EtcdCluster>, lease: LeaseId, claims: &'a [Claim]) -> Self {
        let entering = |claim| EnterRequest { cluster, lease, claim, enter: Enter::Try };
        Self { cluster, lease, claims, each: claims.iter().map(entering).collect() }
    }

    async fn run(self) -> Result<Together> {
        let known = self.claims.iter().find_map(|claim| self.cluster.claims.rejection(claim.id));
        let together = match known {
            Some(rejection) => rejection.map(|(at, ahead)| Together::Refused { at, ahead }),
            None => self.enter_with_retries().await,
        };
        let rejection = match &together {
            Ok(Together::Refused { at, ahead }) => Some(Ok((*at, ahead.clone()))),
            Err(error) if error.kind() == ErrorKind::Disagrees => Some(Err(error.clone())),
            _ => None,
        };
        if let Some(rejection) = rejection {
            self.cluster.withdraw_rejected(self.lease, self.claims, &rejection).await?;
        }
        together
    }

    async fn enter_with_retries(&self) -> Result<Together> {
        let Some(first) = self.each.first() else { return Ok(Together::Held(Vec::new())) };
        let mut epoch = first.epoch().await?;
        for _ in 0..txn::MAX_ATTEMPTS {
            let request = self.grant_if_empty_request(epoch);
            let reply = self.cluster.send_enter(self.lease, self.claims, request).await?;
            let revision = reply.revision();
            if reply.succeeded {
                return Ok(Together::Held(vec![fence::of(revision); self.claims.len()]));
            }
            let mut found = reply.ranges();
            let now = first.epoch_in(found.next())?;
            if now != epoch {
                epoch = now;
                continue;
            }
            // From here on, the claims may be held even if a later step fails.
            match self.locate(found, revision).await.map_err(unknown_unless_rejected)? {
                FoundPlaces::Refused(together) => return Ok(together),
                FoundPlaces::Again => {}
                FoundPlaces::All(seen) => {
                    let fences = self.enter_if_unchanged(&seen, revision, epoch).await;
                    if let Some(fences) = fences.map_err(unknown_unless_rejected)? {
                        return Ok(Together::Held(fences));
                    }
                }
            }
        }
        Err(first.contention_error())
    }

    /// Builds the transaction that grants all claims if every queue is empty, and otherwise reads
    /// the queues.
    fn grant_if_empty_request(&self, epoch: i64) -> TxnRequest {
        let below: Vec<_> =
            self.claims.iter().map(|claim| layout::child_range(&claim.key)).collect();
        let puts = self.each.iter().map(EnterRequest::put_granted).collect();
        let session = self.lease.session_key();
        let mut read = vec![Operation::Range(txn::get(&session))];
        read.extend(below.iter().map(|below| Operation::Range(txn::first_page(below))));
        let alone = below.iter().map(|below| none_after(below, 0)).collect();
        txn::in_epoch(&session, epoch, alone, puts, read)
    }

    async fn locate(
        &self,
        mut pages: impl Iterator<Item = RangeResponse>,
        revision: i64,
    ) -> Result<FoundPlaces> {
        let mut seen = Vec::with_capacity(self.each.len());
        for (at, entering) in self.each.iter().enumerate() {
            let page = pages.next().ok_or_else(|| entering.unexpected_response())?;
            let found = entering.locate(page, revision).await;
            match found.map_err(|error| error.about(&entering.claim.key))? {
                FoundPlace::At { place: Place::Refused(ahead), .. } => {
                    return Ok(FoundPlaces::Refused(Together::Refused { at, ahead }));
                }
                FoundPlace::Again => return Ok(FoundPlaces::Again),
                found => seen.push(found),
            }
        }
        Ok(FoundPlaces::All(seen))
    }

    /// Adds the claims alongside the contenders `seen` at `revision`, provided that none has joined
    /// since.
    async fn enter_if_unchanged(
        &self,
        seen: &[FoundPlace],
        revision: i64,
        epoch: i64,
    ) -> Result<Option<Vec<Fence>>> {
        let both = || self.each.iter().zip(seen);
        let puts: Vec<_> = both()
            .filter(|(_, seen)| matches!(seen, FoundPlace::Fits))
            .map(|(entering, _)| entering.put_granted())
            .collect();
        let mut entered = revision;
        if !puts.is_empty() {
            let unchanged = both().map(|(entering, seen)| match seen {
                FoundPlace::At { created, .. } => {
                    txn::compare(&entering.own(), Relation::Equal, Create(*created))
                }
                _ => none_after(&layout::child_range(&entering.claim.key), revision),
            });
            let session = self.lease.session_key();
            let request = txn::in_epoch(&session, epoch, unchanged.collect(), puts, Vec::new());
            let reply = self.cluster.send_enter(self.lease, self.claims, request).await?;
            if !reply.succeeded {
                return Ok(None);
            }
            entered = reply.revision();
        }
        let fence = |seen: &FoundPlace| match seen {
            FoundPlace::At { place: Place::Held(fence), .. } => *fence,
            _ => fence::of(entered),
        };
        Ok(Some(seen.iter().map(fence).collect()))
    }
}

#[cfg(test)]
mod tests {
    use leasehold_core::{ClaimId, Key, Note};
    use leasehold_store::block;
    use leasehold_testbed::Etcd;

    use super::*;
    use crate::procedure::TXN;
    use crate::queue;
    use crate::steps::enter::ATTEMPT_ALL;
    use crate::steps::enter::tests::Opened;

    fn claims<const N: usize>(first: u8, keys: [&str; N]) -> [Claim; N] {
        let mut id = first;
        keys.map(|key| {
            id += 1;
            let key = Key::new(key).unwrap();
            Claim::exclusive(ClaimId::from_random([id; 16]), key, Note::default())
        })
    }

    fn all<'a>(opened: &'a Opened, claims: &'a [Claim]) -> EnterAllRequest<'a> {
        EnterAllRequest::new(&opened.cluster, opened.lease, claims)
    }

    async fn assert_free(opened: &Opened, claims: &[Claim]) {
        for claim in claims {
            assert_eq!(
                queue::read(&opened.cluster.wire, ATTEMPT_ALL, &claim.key).await.unwrap(),
                vec![]
            );
        }
    }

    /// The first member stalls, so the request is retried on a second one and rejected. When the
    /// first member resumes, the keys are free, but its copy must not get grants that are never
    /// released.
    #[tokio::test]
    async fn a_copy_of_refused_claims_is_not_granted_later() {
        let etcd = Etcd::start();
        let opened = Opened::new(&etcd).await;
        let ([hold], refused) = (claims(0, ["b"]), claims(1, ["a", "b"]));
        assert!(matches!(opened.entering(&hold).run().await, Ok(Place::Held(_))));
        let entering = all(&opened, &refused);
        let copy =
            entering.grant_if_empty_request(opened.cluster.sessions.epoch(opened.lease).unwrap());
        for claim in &refused {
            opened.cluster.claims.mark_in_doubt(claim.id, opened.lease);
        }
        assert!(matches!(entering.run().await, Ok(Together::Refused { at: 1, .. })));
        opened.cluster.leave(opened.lease, &hold).await.unwrap();

        opened.cluster.wire.call(ATTEMPT_ALL, &TXN, copy).await.unwrap();
        assert_free(&opened, &refused).await;
        for claim in &refused {
            assert!(!opened.cluster.claims.removal_state(claim.id).in_doubt);
        }
    }

    /// The caller misses the rejection and retries. A stalled member may still execute the removal
    /// of a rejected claim.
    #[tokio::test]
    async fn claims_whose_refusal_was_lost_are_refused_again() {
        let etcd = Etcd::start();
        let opened = Opened::new(&etcd).await;
        let ([hold], refused) = (claims(0, ["b"]), claims(1, ["a", "b"]));
        assert!(matches!(opened.entering(&hold).run().await, Ok(Place::Held(_))));
        // A copy of their request may still arrive.
        for claim in &refused {
            opened.cluster.claims.mark_in_doubt(claim.id, opened.lease);
        }
        opened.until_refused(refused[0].id, all(&opened, &refused).run()).await;
        opened.cluster.leave(opened.lease, &hold).await.unwrap();

        let again = all(&opened, &refused).run().await;
        assert!(matches!(again, Ok(Together::Refused { at: 1, .. })), "{again:?}");
        assert_free(&opened, &refused).await;
    }

    #[tokio::test]
    async fn claims_that_arrive_after_they_were_left_leave_no_ghosts() {
        let etcd = Etcd::start();
        let opened = Opened::new(&etcd).await;
        let abandoned = claims(0, ["a", "b"]);
        let entering = all(&opened, &abandoned);
        let late =
            entering.grant_if_empty_request(opened.cluster.sessions.epoch(opened.lease).unwrap());
        for claim in &abandoned {
            opened.cluster.claims.mark_in_doubt(claim.id, opened.lease);
        }
        for claim in &abandoned {
            opened.cluster.leave(opened.lease, claim).await.unwrap();
        }
        let reply = opened.cluster.wire.call(ATTEMPT_ALL, &TXN, late).await.unwrap().body;
        assert!(!reply.succeeded, "the session's key has changed since");
        assert_free(&opened, &abandoned).await;
    }

    /// If another claim joins or a hold is released between the read and the write, the client must
    /// read again.
    #[tokio::test]
    async fn what_fitted_at_the_look_enters_only_if_all_is_as_it_was() {
        let etcd = Etcd::start();
        let opened = Opened::new(&etcd).await;
        let cluster = &opened.cluster;
        let epoch = cluster.sessions.epoch(opened.lease).unwrap();
        let wanted = claims(0, ["a", "b"]);
        let (entering, [other]) = (all(&opened, &wanted), claims(2, ["b"]));
        let Ok(Place::Held(since)) = opened.entering(&wanted[0]).run().await else {
            panic!("free")
        };
        let revision = block::commit(since);
        let held = || FoundPlace::At { place: Place::Held(since), created: revision };
        let seen = || [held(), FoundPlace::Fits];
        // Another claim took the free key.
        assert!(matches!(opened.entering(&other).run().await, Ok(Place::Held(_))));
        let entered = entering.enter_if_unchanged(&seen(), revision, epoch).await.unwrap();
        assert_eq!(entered, None);
        cluster.leave(opened.lease, &other).await.unwrap();
        assert_free(&opened, &wanted[1..]).await;
        // The key is free again, and a claim that came and went is harmless.
        let entered = entering.enter_if_unchanged(&seen(), revision, epoch).await.unwrap();
        assert!(entered.is_some_and(|fences| fences[0] == since && fences[1] > since));
        cluster.leave(opened.lease, &wanted[1]).await.unwrap();
        // The held claim was released.
        cluster.leave(opened.lease, &wanted[0]).await.unwrap();
        let entered = entering.enter_if_unchanged(&seen(), revision, epoch).await.unwrap();
        assert_eq!(entered, None);
        assert_free(&opened, &wanted).await;
    }

    #[tokio::test]
    async fn plain_holds_leave_nothing_in_memory() {
        let etcd = Etcd::start();
        let opened = Opened::new(&etcd).await;
        let plain = claims(0, ["a", "b"]);
        assert!(matches!(all(&opened, &plain).run().await, Ok(Together::Held(_))));
        for claim in &plain {
            let nothing = crate::claims::RemovalState::default();
            assert_eq!(opened.cluster.claims.removal_state(claim.id), nothing);
        }
    }
}
