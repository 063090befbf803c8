//! Operations on a granted claim (a *hold*): checking that it is still held, changing its note or
//! units, and handing out spare fencing tokens to the local tasks that inherit it.

use leasehold_core::{Claim, Fence, Fences};
use leasehold_store::block;
use leasehold_store::error::{ErrorKind, Result};

use crate::cluster::EtcdCluster;
use crate::fence::FenceMark;
use crate::layout::{Contender, LeaseId};
use crate::procedure::{RANGE, TXN};
use crate::proto::Operation;
use crate::queue::{self, Admission};
use crate::txn;

const AMEND: &str = "modify the hold on";
const RESERVE: &str = "reserve fencing tokens for";

/// The key of a granted claim, which holds the lock until the key is deleted.
pub(crate) struct ProvenHold {
    pub(crate) contender: Contender,
    granted: FenceMark,
}

impl ProvenHold {
    /// Returns an operation that stores the fencing token in the claim's key, unless the key has
    /// changed. Returns `None` if the token is already stored or this process does not know it.
    pub(crate) fn mark(&self) -> Option<Operation> {
        let Contender { key, changed, label, .. } = &self.contender;
        let is_known = matches!(self.granted, FenceMark::At(_));
        let label = label.as_ref().filter(|_| is_known && self.contender.fence().is_none())?;
        let marked = label.marked(self.granted).to_bytes();
        Some(Operation::Txn(txn::replace(key, *changed, marked, Vec::new())))
    }
}

impl EtcdCluster {
    /// Changes a hold's note and reduces its units, which waiters see through their watches.
    ///
    /// The key is only written if it differs from `claim`. Returns `false` if the claim is not
    /// held.
    pub(crate) async fn amend(&self, lease: LeaseId, claim: &Claim) -> Result<bool> {
        for _ in 0..txn::MAX_ATTEMPTS {
            let Some(ProvenHold { contender, granted }) =
                self.find_hold(AMEND, lease, claim).await?
            else {
                return Ok(false);
            };
            let Some(label) = &contender.label else {
                let detail = if contender.is_newer {
                    "the lock was written by a newer version of leasehold. Upgrade leasehold"
                } else {
                    "the lock's data is corrupt. Release the lock, and acquire it again"
                };
                return Err(self.wire.error(ErrorKind::Corrupt, AMEND, detail));
            };
            let amended = label.amended(claim, granted);
            if amended == *label {
                return Ok(true);
            }
            let Contender { key, changed, .. } = &contender;
            let request = txn::replace(key, *changed, amended.to_bytes(), Vec::new());
            if self.wire.call(AMEND, &TXN, request).await?.body.succeeded {
                return Ok(true);
            }
        }
        let detail = "other clients are changing the hold faster than it can be modified. Try \
                      again";
        Err(self.wire.error(ErrorKind::Unavailable, AMEND, detail).outcome_unknown())
    }

    pub(crate) async fn reserve(&self, lease: LeaseId, claim: &Claim) -> Result<Option<Fences>> {
        // Several handles may use a session, but only the one that opened it hands out spare
        // tokens.
        if !self.sessions.is_known(lease) || self.claims.spares_taken(claim.id) {
            return Ok(None);
        }
        // The claim may have been revoked, with the event still in flight.
        let found = self.find_hold(RESERVE, lease, claim).await?;
        // A grant that has not been reported yet has no fencing token.
        let Some(ProvenHold { granted: FenceMark::At(granted), .. }) = found else {
            return Ok(None);
        };
        let spare = block::spare(Fence::new(granted));
        Ok(spare.filter(|_| self.claims.take_spares(claim.id, lease)))
    }

    pub(crate) async fn find_hold(
        &self,
        attempt: &'static str,
        lease: LeaseId,
        claim: &Claim,
    ) -> Result<Option<ProvenHold>> {
        let own = lease.claim_key(&claim.key, &claim.id);
        let found = self.wire.call(attempt, &RANGE, txn::get(&own)).await?.body.first();
        let Some(contender) = found.and_then(|kv| Contender::read(&claim.key, kv)) else {
            return Ok(None);
        };
        let known_fence = self.claims.fence(claim.id, contender.created);
        if let Some(fence) = known_fence.or(contender.fence()) {
            return Ok(Some(ProvenHold { contender, granted: FenceMark::At(fence.get()) }));
        }
        // The claim may fit by now, although no request has noticed.
        let line = queue::read(&self.wire, attempt, &claim.key).await?;
        let before = |other: &Contender| other.created < contender.created;
        let ahead: Vec<Contender> = line.into_iter().filter(before).collect();
        let fits = queue::admission(&ahead, contender.share()) == Admission::Fits;
        Ok(fits.then_some(ProvenHold { contender, granted: FenceMark::Here }))
    }
}
