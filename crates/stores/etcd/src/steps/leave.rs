//! Removes a holder or waiter (a *claim*) from a lock's queue, either because its owner releases it
//! or because an operator revokes it.

use leasehold_core::line::Share;
use leasehold_core::{Claim, ClaimId, Key, Left};
use leasehold_store::error::{Error, ErrorKind, Result};

use crate::claims::RemovalState;
use crate::cluster::EtcdCluster;
use crate::layout::{self, Contender, LeaseId};
use crate::procedure::{DELETE, TXN};
use crate::proto::Operand::{Create, Mod};
use crate::proto::{Operation, Relation, TxnRequest, TxnResponse};
use crate::queue::{self, Admission};
use crate::txn;
use crate::wire::Reply;

const LEAVE: &str = "release";
const REVOKE: &str = "break the lock on";
const END_WAITER: &str = "remove a waiter for";
/// By default, a transaction allows 128 conditions, including nested ones.
const MAX_BLOCKERS: usize = 120;

impl EtcdCluster {
    pub(crate) async fn leave(&self, lease: LeaseId, claim: &Claim) -> Result<Left> {
        let left = self.remove_claim(lease, claim).await?;
        if left.copies && left.body == Left::Gone {
            return Err(self.lost_response_error(LEAVE));
        }
        Ok(left.body)
    }

    pub(crate) async fn withdraw(&self, lease: LeaseId, claim: &Claim) -> Result<()> {
        self.remove_claim(lease, claim).await.map(drop)
    }

    /// The error for a resent removal that found the claim gone, probably because the first request
    /// removed it.
    fn lost_response_error(&self, attempt: &'static str) -> Error {
        let detail = "the lock is gone, but the first response was lost or late. The first \
                      request probably released it";
        self.wire.error(ErrorKind::Unavailable, attempt, detail).outcome_unknown()
    }

    async fn remove_claim(&self, lease: LeaseId, claim: &Claim) -> Result<Reply<Left>> {
        let mut removal_state = self.claims.removal_state(claim.id);
        // The process that opened the session may have a request in flight.
        removal_state.in_doubt |= !self.sessions.is_known(lease);
        let waiting = removal_state.created.is_some() && removal_state.fence.is_none();
        let left = if removal_state.in_doubt || waiting {
            self.remove_and_read_queue(lease, claim, removal_state).await?
        } else {
            self.remove_held(lease, claim).await?
        };
        self.forget(claim.id);
        Ok(left)
    }

    /// Deletes a claim that is held or already gone, and has no request in flight. The key is
    /// unique to this claim, so deleting it cannot affect another.
    async fn remove_held(&self, lease: LeaseId, claim: &Claim) -> Result<Reply<Left>> {
        let own = lease.claim_key(&claim.key, &claim.id);
        let Reply { body, copies } = self.wire.call(LEAVE, &DELETE, txn::delete(&own)).await?;
        Ok(Reply { body: if body.deleted > 0 { Left::Released } else { Left::Gone }, copies })
    }

    /// Removes a claim that may be waiting or have an `enter` request in flight.
    ///
    /// In the second case it also writes the session key, which makes that request fail. Otherwise
    /// the request could recreate the claim, which would last as long as the session is renewed.
    async fn remove_and_read_queue(
        &self,
        lease: LeaseId,
        claim: &Claim,
        mut removal_state: RemovalState,
    ) -> Result<Reply<Left>> {
        let own = lease.claim_key(&claim.key, &claim.id);
        let mut response =
            self.wire.call(LEAVE, &TXN, self.removal_request(lease, claim, removal_state)).await;
        if removal_state.in_doubt && is_full(&response) {
            // Delete only the claim. This does not stop late requests, but those are rare, and the
            // claim would otherwise block others until there is space.
            removal_state.in_doubt = false;
            response = self
                .wire
                .call(LEAVE, &TXN, self.removal_request(lease, claim, removal_state))
                .await;
        }
        let Reply { body: reply, copies } = response?;
        if removal_state.in_doubt && reply.succeeded {
            self.sessions.advance(lease, reply.revision());
        }
        Ok(Reply { body: found(claim, &own, removal_state, reply), copies })
    }

    fn removal_request(
        &self,
        lease: LeaseId,
        claim: &Claim,
        removal_state: RemovalState,
    ) -> TxnRequest {
        let own = lease.claim_key(&claim.key, &claim.id);
        let until = removal_state.created.unwrap_or_default();
        let read = Operation::Range(txn::page(&layout::child_range(&claim.key), 0, until));
        let end = vec![read, txn::take(&own)];
        if !removal_state.in_doubt {
            return txn::txn(Vec::new(), end, Vec::new());
        }
        let session = lease.session_key();
        let mut bump = end.clone();
        bump.push(txn::rewrite(&session, self.signature()));
        txn::txn(vec![txn::present(&session)], bump, end)
    }

    pub(crate) async fn revoke(&self, key: &Key, claim: ClaimId) -> Result<bool> {
        let line = queue::read(&self.wire, REVOKE, key).await?;
        let Some(found) = line.iter().find(|contender| contender.claim == Some(claim)) else {
            return Ok(false);
        };
        self.force_remove(REVOKE, found, &[]).await
    }

    /// Removes a claim only if it is still waiting.
    ///
    /// A claim is granted as soon as it fits, without any write, so the removal is conditional on
    /// its blockers being unchanged. The loop only repeats after a change to the queue.
    pub(crate) async fn revoke_waiter(&self, key: &Key, claim: ClaimId) -> Result<bool> {
        loop {
            let line = queue::read(&self.wire, END_WAITER, key).await?;
            let Some(at) = line.iter().position(|contender| contender.claim == Some(claim)) else {
                return Ok(false);
            };
            let Some(blockers) = queue::blockers(&line[..at], line[at].share()) else {
                return Ok(false);
            };
            if blockers.len() > MAX_BLOCKERS {
                let detail = format!(
                    "etcd cannot check more than {MAX_BLOCKERS} holders of a semaphore \
                     atomically. Freeze the key when it has no waiters"
                );
                return Err(self.wire.error(ErrorKind::Unsupported, END_WAITER, detail));
            }
            if self.force_remove(END_WAITER, &line[at], &blockers).await? {
                return Ok(true);
            }
        }
    }

    /// Deletes another client's claim and writes its session key in the same transaction. The write
    /// notifies the session and keeps its late requests from recreating the claim.
    async fn force_remove(
        &self,
        attempt: &'static str,
        found: &Contender,
        if_unchanged: &[&Contender],
    ) -> Result<bool> {
        let session = found.lease.session_key();
        let unchanged = |it: &&Contender| txn::compare(&it.key, Relation::Equal, Mod(it.changed));
        let mut there: Vec<_> = if_unchanged.iter().map(unchanged).collect();
        there.push(txn::compare(&found.key, Relation::Equal, Create(found.created)));
        let end = Operation::Delete(txn::delete(&found.key));
        let told = txn::txn(
            vec![txn::present(&session)],
            vec![end.clone(), txn::rewrite(&session, self.signature())],
            vec![end.clone()],
        );
        let alone = txn::txn(there.clone(), vec![end], Vec::new());
        let told = txn::txn(there, vec![Operation::Txn(told)], Vec::new());
        let mut response = self.wire.call(attempt, &TXN, told).await;
        if is_full(&response) {
            // Delete only the claim. Its session finds out at a later renewal.
            response = self.wire.call(attempt, &TXN, alone).await;
        }
        let Reply { body, copies } = response?;
        if self.sessions.is_known(found.lease) {
            // The watch ignores this handle's own writes, so mark the session here.
            self.suspect(found.lease);
        }
        if copies && !body.succeeded {
            return Err(self.lost_response_error(attempt));
        }
        Ok(body.succeeded)
    }
}

/// A full database rejects writes to a session key, but never deletions.
fn is_full(response: &Result<Reply<TxnResponse>>) -> bool {
    response.as_ref().is_err_and(|error| error.kind() == ErrorKind::Full)
}

fn found(claim: &Claim, own: &[u8], removal_state: RemovalState, reply: TxnResponse) -> Left {
    let (page, deletion) = reply.range_and_deletion();
    let Some(before) = deletion.prev_kvs.into_iter().next() else { return Left::Gone };
    let known =
        removal_state.fence.filter(|_| removal_state.created == Some(before.create_revision));
    let marked = Contender::read(&claim.key, before).and_then(|own| own.fence());
    if known.or(marked).is_some() {
        return Left::Released;
    }
    let (ahead, own) = queue::place(&claim.key, page.kvs, own);
    // A claim that is not on the first page is treated as waiting, which it usually is. If nested
    // keys filled the page, it may in fact be held. But its fencing token is unknown, so no work
    // runs under it, and finding out is not worth another request.
    let fits = own.is_some() && queue::admission(&ahead, Share::from(claim)) == Admission::Fits;
    if fits { Left::Released } else { Left::Withdrawn }
}

#[cfg(test)]
mod tests {
    use leasehold_core::{Fence, Note};

    use super::*;
    use crate::layout::Label;
    use crate::proto::{DeleteResponse, KeyValue, RangeResponse, Response, ResponseOp};

    /// The client knows of the grant, but the response does not show it: the grant is not recorded
    /// yet, and other locks' keys fill the queue's first page.
    #[test]
    fn a_release_counts_the_grant_that_the_client_was_told_of() {
        let (id, key) = (ClaimId::from_random([1; 16]), Key::new("k").unwrap());
        let claim = Claim::exclusive(id, key, Note::default());
        let own = LeaseId(1).claim_key(&claim.key, &id);
        let left = |told_of: i64| {
            let value = Label::new("", &claim, None).to_bytes();
            let own_key =
                KeyValue { key: own.clone(), value, create_revision: 7, ..KeyValue::default() };
            let deletion = DeleteResponse { prev_kvs: vec![own_key], ..DeleteResponse::default() };
            let answers = [Response::Range(RangeResponse::default()), Response::Delete(deletion)];
            let responses = answers.map(|response| ResponseOp { response: Some(response) }).into();
            let reply = TxnResponse { responses, ..TxnResponse::default() };
            let removal_state = RemovalState {
                in_doubt: false,
                created: Some(told_of),
                fence: Some(Fence::new(9)),
            };
            found(&claim, &own, removal_state, reply)
        };
        assert_eq!([7, 5].map(left), [Left::Released, Left::Withdrawn], "of this key and another");
    }
}
