//! Lock acquisition: adds a claim (a request for a lock) to the lock's queue and determines whether
//! it is granted.
//!
//! Requests that add a claim are conditional on the session's *epoch*, the revision that last
//! modified its session key. A *detached* claim outlives its process, so several processes may
//! request it. See `fence.rs` for how a revision *proves* a grant.

use std::sync::Arc;
use std::time::Duration;

use leasehold_core::line::Share;
use leasehold_core::table::NoEntry;
use leasehold_core::{Ahead, Claim, Enter, Fence, Place, Waiting};
use leasehold_store::error::{Effect, Error, ErrorKind, Result};

use crate::claims::Rejection;
use crate::cluster::EtcdCluster;
use crate::fence::{self, FenceMark};
use crate::layout::{self, Contender, Label, LeaseId};
use crate::procedure::{RANGE, TXN};
use crate::proto::{KeyValue, Operation, RangeResponse, TxnRequest, TxnResponse};
use crate::queue::{self, Admission, WatchTargets};
use crate::sessions::NO_SESSION_KEY;
use crate::txn::{self, absent, none_after};
use crate::watch::{QueuedClaim, Registration, WatchPurpose};

const HINT_TIMEOUT: Duration = Duration::from_secs(1);
/// Watches lose no events, but a waiter still checks this often. Each check makes the server read
/// the whole queue.
const RECHECK_INTERVAL: Duration = Duration::from_secs(30);
pub(crate) const ATTEMPT: &str = "request the lock on";
pub(crate) const ATTEMPT_ALL: &str = "request several locks";

pub(crate) struct EnterRequest<'a> {
    pub(crate) cluster: &'a Arc<EtcdCluster>,
    pub(crate) lease: LeaseId,
    pub(crate) claim: &'a Claim,
    pub(crate) enter: Enter,
}

pub(crate) enum FoundPlace {
    /// The claim has this position. If it is queued, `created` is its key's creation revision.
    At { place: Place, created: i64 },
    /// The claim is not queued, but would fit.
    Fits,
    /// The claim was deleted in the meantime, so the queue must be reread.
    Again,
}

impl EtcdCluster {
    pub(crate) async fn enter(
        self: &Arc<Self>,
        lease: LeaseId,
        claim: &Claim,
        enter: Enter,
    ) -> Result<Place> {
        EnterRequest { cluster: self, lease, claim, enter }.run().await
    }

    /// Sends a transaction that may add the claims.
    ///
    /// They are *in doubt* until the response arrives, and stay so if the request is dropped or may
    /// have taken effect. Releasing a claim in doubt must also invalidate late copies of the
    /// request.
    pub(crate) async fn send_enter(
        &self,
        lease: LeaseId,
        claims: &[Claim],
        request: TxnRequest,
    ) -> Result<TxnResponse> {
        let sending = |claim: &Claim| (claim.id, self.claims.mark_in_doubt(claim.id, lease));
        let sent: Vec<_> = claims.iter().map(sending).collect();
        let attempt = if claims.len() == 1 { ATTEMPT } else { ATTEMPT_ALL };
        let response = self.wire.call(attempt, &TXN, request).await;
        let none_in_flight = match &response {
            Ok(reply) => !reply.copies,
            Err(error) => error.effect() == Effect::None,
        };
        for (claim, in_doubt) in sent {
            if none_in_flight && !in_doubt {
                self.claims.clear_doubt(claim);
            }
        }
        Ok(response?.body)
    }

    /// Removes rejected claims, because callers do not call `leave` for them. Such a claim may be
    /// queued, or a late copy of its request could get a grant that is never released.
    ///
    /// If the removal's response is lost, the caller retries with the same claims and must get the
    /// same rejection. If the retry were granted, a stalled member could execute the removal late
    /// and delete the new hold.
    pub(crate) async fn withdraw_rejected(
        &self,
        lease: LeaseId,
        claims: &[Claim],
        rejection: &Rejection,
    ) -> Result<()> {
        for claim in claims.iter().filter(|claim| self.claims.needs_removal(claim.id)) {
            self.claims.record_rejection(claim.id, lease, rejection.clone());
            let withdrawn = self.withdraw(lease, claim).await;
            withdrawn.map_err(|error| error.outcome_unknown().about(&claim.key))?;
        }
        Ok(())
    }
}

impl EnterRequest<'_> {
    pub(crate) async fn run(self) -> Result<Place> {
        self.cluster.mailbox.expect(self.claim.id);
        let mut place = match self.cluster.claims.rejection(self.claim.id) {
            Some(rejection) => rejection.map(|(_, ahead)| Place::Refused(ahead)),
            None if self.enter == Enter::Stay => self.find().await,
            None => self.enter_with_retries().await,
        };
        let rejection = match &place {
            Ok(Place::Refused(ahead)) => Some(Ok((0, ahead.clone()))),
            Err(error) if error.kind() == ErrorKind::Disagrees => Some(Err(error.clone())),
            _ => None,
        };
        if let Some(rejection) = rejection
            && let Err(error) =
                self.cluster.withdraw_rejected(self.lease, self.claims(), &rejection).await
        {
            place = Err(error);
        }
        if matches!(place, Ok(Place::Waiting(_))) {
            self.cluster.watch_session(self.lease);
        } else {
            self.cluster.mailbox.forget(self.claim.id);
        }
        place
    }

    /// Joins the queue, or finds the claim's position in it. [`Enter::Stay`] must not join, and
    /// uses [`Self::find`] instead.
    async fn enter_with_retries(&self) -> Result<Place> {
        if let Some(place) = self.reread_position().await? {
            return Ok(place);
        }
        let mut epoch = self.epoch().await?;
        for _ in 0..txn::MAX_ATTEMPTS {
            let reply = self.send(self.request(epoch)).await?;
            let revision = reply.revision();
            if !reply.succeeded {
                epoch = self.epoch_in(reply.ranges().next())?;
                continue;
            }
            if epoch == NO_SESSION_KEY {
                epoch = revision;
                self.cluster.sessions.advance(self.lease, epoch);
            }
            let alone = reply.inner().ok_or_else(|| self.unexpected_response())?;
            if alone.succeeded {
                return Ok(Place::Held(fence::of(revision)));
            }
            let page = match self.enter {
                Enter::Try | Enter::Stay => alone.ranges().next(),
                Enter::Wait => alone.inner().and_then(|joined| joined.ranges().next()),
            };
            let page = page.ok_or_else(|| self.unexpected_response())?;
            // From here on, the claim may be queued even if a later step fails.
            match self.locate(page, revision).await.map_err(unknown_unless_rejected)? {
                FoundPlace::At { place, .. } => return Ok(place),
                FoundPlace::Fits => {
                    let entered = self.enter_if_unchanged(revision, epoch).await;
                    if let Some(fence) = entered.map_err(unknown_unless_rejected)? {
                        return Ok(Place::Held(fence));
                    }
                }
                FoundPlace::Again => {}
            }
        }
        Err(self.contention_error())
    }

    /// Finds the position for [`Enter::Stay`]. This only writes the claim's key if it exists, so a
    /// claim that another process released does not come back.
    async fn find(&self) -> Result<Place> {
        for _ in 0..txn::MAX_ATTEMPTS {
            if let Some(place) = self.reread_position().await? {
                return Ok(place);
            }
            // The claim is gone, its key changed during the read, or only other handles have seen
            // it so far.
            let request = txn::get(&self.own());
            let found = self.cluster.wire.call(ATTEMPT, &RANGE, request).await?.body.first();
            let Some(own) = found else {
                self.cluster.forget_lost(self.claim.id);
                let ended = Error::no_entry(self.claim, NoEntry::NoClaim);
                return Err(ended.at(self.cluster.wire.config()));
            };
            self.cluster.claims.mark_waiting(self.claim.id, self.lease, own.create_revision);
        }
        Err(self.contention_error())
    }

    /// Reads a queued claim's position. Returns `None` if this handle has not seen the claim
    /// queued, if the claim has since changed or been deleted, or for [`Enter::Try`].
    ///
    /// This uses a plain read, because a transaction that may write waits for the servers' disks
    /// and is rejected by a full database.
    async fn reread_position(&self) -> Result<Option<Place>> {
        let created = self.cluster.claims.created(self.claim.id);
        let Some(created) = created.filter(|_| self.enter != Enter::Try) else { return Ok(None) };
        // Later keys do not affect the claim's position.
        let request = txn::page(&layout::child_range(&self.claim.key), 0, created);
        let page = self.cluster.wire.call(ATTEMPT, &RANGE, request).await?.body;
        let revision = queue::revision_of(&self.cluster.wire, ATTEMPT, page.header)?;
        Ok(match self.locate(page, revision).await.map_err(unknown_unless_rejected)? {
            FoundPlace::At { place, .. } => Some(place),
            FoundPlace::Fits | FoundPlace::Again => None,
        })
    }

    /// Builds the transaction that grants the claim if the queue is empty. Otherwise it joins the
    /// queue or only reads it.
    fn request(&self, epoch: i64) -> TxnRequest {
        let own = self.own();
        let below = layout::child_range(&self.claim.key);
        let read = Operation::Range(txn::first_page(&below));
        let otherwise = match self.enter {
            // Without waiting, the claim may only enter if it fits alongside all queued claims.
            Enter::Try | Enter::Stay => read,
            Enter::Wait => {
                let again = Operation::Range(txn::page(&below, 0, 0));
                let join = vec![self.put(None), read];
                Operation::Txn(txn::txn(vec![absent(&own)], join, vec![again]))
            }
        };
        let alone =
            txn::txn(vec![none_after(&below, 0)], vec![self.put_granted()], vec![otherwise]);
        let session = self.lease.session_key();
        // Delete a key that never exists, to check that the user can also release the lock. The
        // server does not check permissions in nested transactions.
        let probe = txn::take(&self.lease.unused_key(&self.claim.key));
        let otherwise = vec![Operation::Range(txn::get(&session)), probe];
        let mut then = vec![Operation::Txn(alone)];
        if epoch == NO_SESSION_KEY {
            then.push(txn::put(&session, self.cluster.signature(), self.lease.0));
        }
        txn::in_epoch(&session, epoch, Vec::new(), then, otherwise)
    }

    pub(crate) fn put_granted(&self) -> Operation {
        self.put(Some(FenceMark::Here))
    }

    fn put(&self, granted: Option<FenceMark>) -> Operation {
        let owner = self.cluster.sessions.owner(self.lease);
        let label = Label::new(owner.as_str(), self.claim, granted).to_bytes();
        txn::put(&self.own(), label, self.lease.0)
    }

    pub(crate) fn own(&self) -> Vec<u8> {
        self.lease.claim_key(&self.claim.key, &self.claim.id)
    }

    fn claims(&self) -> &[Claim] {
        std::slice::from_ref(self.claim)
    }

    async fn send(&self, request: TxnRequest) -> Result<TxnResponse> {
        self.cluster.send_enter(self.lease, self.claims(), request).await
    }

    pub(crate) async fn locate(&self, page: RangeResponse, revision: i64) -> Result<FoundPlace> {
        let (kvs, last) = self.read_remaining(page, revision).await?;
        let (ahead, own) = queue::place(&self.claim.key, kvs, &self.own());
        self.check_limit(&ahead, own.as_ref())?;
        let head = ahead.first().map(|head| head.lease);
        let created = own.as_ref().map_or(0, |own| own.created);
        let place = match (own, queue::admission(&ahead, Share::from(self.claim))) {
            (Some(own), standing) => self.resolve_position(own, standing, revision, last).await?,
            // The claim was just deleted, or has rejoined since it was last seen.
            (None, _) if self.enter != Enter::Try => {
                self.cluster.claims.forget_wait(self.claim.id);
                None
            }
            (None, Admission::Fits) => return Ok(FoundPlace::Fits),
            (None, Admission::Behind(ahead, _)) => Some(Place::Refused(ahead)),
        };
        let Some(mut place) = place else { return Ok(FoundPlace::Again) };
        if let Place::Waiting(Waiting { ahead, .. }) | Place::Refused(ahead) = &mut place {
            self.add_time_left(ahead, head).await;
        }
        Ok(FoundPlace::At { place, created })
    }

    /// Rejects a claim whose limit conflicts with the queue's, unless it is already granted. A
    /// claim is created before the queue is read, so of two concurrent conflicting claims, one sees
    /// the other.
    fn check_limit(&self, ahead: &[Contender], own: Option<&Contender>) -> Result<()> {
        let Some(limit) = queue::disagreement(ahead, self.claim.limit()) else { return Ok(()) };
        if let Some(own) = own {
            let known_fence = self.cluster.claims.fence(self.claim.id, own.created);
            if known_fence.or(own.fence()).is_some() {
                return Ok(());
            }
        }
        let rejection = Error::disagrees(self.claim, limit).at(self.cluster.wire.config());
        if own.is_some() {
            self.cluster.claims.record_rejection(self.claim.id, self.lease, Err(rejection.clone()));
        }
        Err(rejection)
    }

    /// The queue's first page was read at `revision`, and its last page at `last`.
    async fn resolve_position(
        &self,
        own: Contender,
        standing: Admission,
        revision: i64,
        last: i64,
    ) -> Result<Option<Place>> {
        // Keep the first fencing token that the client received, even if it is not stored yet.
        let known_fence = self.cluster.claims.fence(self.claim.id, own.created);
        if let Some(fence) = known_fence.or(own.fence()) {
            return Ok(Some(Place::Held(fence)));
        }
        // Revision `last` proves the grant of an exclusive claim, which only fits with nothing
        // ahead. Any other claim must have been created at that revision.
        let is_proven = self.claim.is_exclusive() || own.created == last;
        match standing {
            Admission::Fits if is_proven && self.cluster.sessions.is_sole_client(self.lease) => {
                Ok(Some(Place::Held(self.grant(&own, fence::of(last)))))
            }
            Admission::Fits => self.mark(&own).await,
            Admission::Behind(ahead, _) if self.enter == Enter::Try => {
                self.cluster.claims.record_rejection(
                    self.claim.id,
                    self.lease,
                    Ok((0, ahead.clone())),
                );
                Ok(Some(Place::Refused(ahead)))
            }
            Admission::Behind(ahead, watch) => {
                self.watch(&own, watch, revision);
                // A watch event may have granted the claim before this response arrived.
                let known_fence = self.cluster.claims.fence(self.claim.id, own.created);
                let waiting = Waiting { ahead, recheck: RECHECK_INTERVAL };
                Ok(Some(known_fence.map_or(Place::Waiting(waiting), Place::Held)))
            }
        }
    }

    /// Adds the holder's remaining lease time to `ahead`. This is only informational, so errors and
    /// slow responses are ignored.
    async fn add_time_left(&self, ahead: &mut Ahead, holder: Option<LeaseId>) {
        if let (Some(party), Some(holder)) = (&mut ahead.holder, holder)
            && let Ok(Ok(left)) =
                tokio::time::timeout(HINT_TIMEOUT, self.cluster.time_left(holder)).await
        {
            party.left = left;
        }
    }

    /// Records the grant and returns the claim's fencing token. If a watch event already gave the
    /// claim a token, it keeps that one.
    fn grant(&self, own: &Contender, fence: Fence) -> Fence {
        let claims = &self.cluster.claims;
        claims.mark_waiting(self.claim.id, self.lease, own.created);
        let Some((fence, first)) = claims.grant(self.claim.id, own.created, fence) else {
            return fence;
        };
        if first {
            self.cluster.record_grant_later(self.in_line(own), fence);
        }
        fence
    }

    fn in_line(&self, own: &Contender) -> QueuedClaim {
        let claim = Arc::new(self.claim.clone());
        QueuedClaim { lease: self.lease, claim, created: own.created }
    }

    /// Grants a claim by rewriting its key, and derives the fencing token from that write. This is
    /// needed because one release can admit several counting claims at the same revision, and
    /// because all processes that request a detached claim must get the same token.
    async fn mark(&self, own: &Contender) -> Result<Option<Place>> {
        let label = Label::new(own.owner(), self.claim, Some(FenceMark::Here)).to_bytes();
        let request = txn::replace(&own.key, own.changed, label, Vec::new());
        let marked = self.cluster.wire.call(ATTEMPT, &TXN, request).await?.body;
        let fence = fence::of(marked.revision());
        Ok(marked.succeeded.then_some(Place::Held(fence)))
    }

    /// Adds a non-waiting claim that fit at `revision`, provided that no claim has joined since.
    async fn enter_if_unchanged(&self, revision: i64, epoch: i64) -> Result<Option<Fence>> {
        let unchanged = none_after(&layout::child_range(&self.claim.key), revision);
        let (session, put) = (self.lease.session_key(), self.put_granted());
        let request = txn::in_epoch(&session, epoch, vec![unchanged], vec![put], Vec::new());
        let reply = self.send(request).await?;
        Ok(reply.succeeded.then(|| fence::of(reply.revision())))
    }

    /// Reads the rest of the queue, if any, and returns it with the revision that proves a grant.
    ///
    /// No new claim can appear ahead after the first page, and a watch from that revision covers
    /// later deletions.
    async fn read_remaining(
        &self,
        page: RangeResponse,
        revision: i64,
    ) -> Result<(Vec<KeyValue>, i64)> {
        if !page.more {
            return Ok((page.kvs, revision));
        }
        let (wire, key, own) = (&self.cluster.wire, &self.claim.key, self.own());
        queue::read_all_pages(wire, ATTEMPT, key, &page.kvs, revision, &own).await
    }

    fn watch(&self, own: &Contender, watch: WatchTargets, revision: i64) {
        let claims = &self.cluster.claims;
        claims.mark_waiting(self.claim.id, self.lease, own.created);
        if claims.is_watching(self.claim.id, &watch) {
            return;
        }
        let waiting = self.in_line(own);
        let register = |key: &[u8], end: Vec<u8>, first| {
            let purpose = WatchPurpose::Turn { waiting: waiting.clone(), first };
            let (key, from) = (key.to_vec(), revision.saturating_add(1));
            let registration = Registration { key, end, from, begun: false, purpose };
            self.cluster.watches.watch(registration, &self.cluster.wire, self.cluster)
        };
        let watches = match &watch {
            WatchTargets::Next { key, first } => vec![register(key, Vec::new(), Some(*first))],
            WatchTargets::Any(keys) => {
                keys.iter().map(|key| register(key, Vec::new(), None)).collect()
            }
            WatchTargets::Whole => {
                let (first, end) = layout::child_range(&self.claim.key);
                vec![register(&first, end, None)]
            }
        };
        claims.watch(self.claim.id, Some((watch, watches)));
    }

    pub(crate) async fn epoch(&self) -> Result<i64> {
        if let Some(epoch) = self.cluster.sessions.epoch(self.lease) {
            return Ok(epoch);
        }
        // Another process opened the session.
        let request = txn::get(&self.lease.session_key());
        self.epoch_in(Some(self.cluster.wire.call(ATTEMPT, &RANGE, request).await?.body))
    }

    pub(crate) fn epoch_in(&self, session: Option<RangeResponse>) -> Result<i64> {
        let epoch = session.and_then(RangeResponse::first).map(|kv| kv.mod_revision);
        let epoch = epoch.ok_or_else(|| {
            let detail = "the session has expired. Open a new one";
            self.cluster.wire.error(ErrorKind::SessionEnded, ATTEMPT, detail)
        })?;
        self.cluster.sessions.advance(self.lease, epoch);
        Ok(epoch)
    }

    pub(crate) fn contention_error(&self) -> Error {
        let detail = "other clients are changing the queue faster than this request can join it. \
                      Try again";
        self.cluster.wire.error(ErrorKind::Unavailable, ATTEMPT, detail)
    }

    pub(crate) fn unexpected_response(&self) -> Error {
        let detail = "the server's response does not match the request";
        self.cluster.wire.error(ErrorKind::Corrupt, ATTEMPT, detail).outcome_unknown()
    }
}

/// Marks any error except a limit conflict as having an unknown outcome, because the claim may be
/// queued.
pub(crate) fn unknown_unless_rejected(error: Error) -> Error {
    if error.kind() == ErrorKind::Disagrees { error } else { error.outcome_unknown() }
}

#[cfg(test)]
#[path = "enter_tests.rs"]
pub(crate) mod tests;
