//! The implementation of the contract.

use std::num::NonZeroU32;

use async_trait::async_trait;
use leasehold_core::{
    Claim, ClaimId, Enter, Fences, Key, Left, Line, LineHead, Place, Provided, Reading, Record,
    Renewed, SessionId, Terms, Together,
};
use leasehold_store::error::{Error, Result};
use leasehold_store::store::{Guarantees, Store};

use super::layout::LeaseId;
use super::{Etcd, GUARANTEES};

/// Says which key an error is about.
fn about(key: &Key) -> impl FnOnce(Error) -> Error {
    move |error| error.about(key)
}

/// `take` keeps its default, because a transaction of etcd can compare and write, but not compute.
#[async_trait]
impl Store for Etcd {
    fn guarantees(&self) -> Guarantees {
        GUARANTEES
    }

    async fn open(&self, terms: &Terms) -> Result<SessionId> {
        GUARANTEES.admit(terms.ttl).map_err(|error| error.at(self))?;
        Ok(self.cluster.open(terms).await?.session())
    }

    /// No transaction can make or end a lease. So only the key of the session comes with the claim.
    async fn open_for(&self, terms: &Terms, _claim: &Claim) -> Result<SessionId> {
        GUARANTEES.admit(terms.ttl).map_err(|error| error.at(self))?;
        Ok(self.cluster.open_without_key(terms).await?.session())
    }

    async fn renew(&self, session: &SessionId, roll: &[Claim]) -> Result<Renewed> {
        let _hurry = self.cluster.wire.for_a_hold();
        self.cluster.renew(LeaseId::of(session), roll).await
    }

    async fn close(&self, session: &SessionId) -> Result<()> {
        self.cluster.close(LeaseId::of(session)).await
    }

    async fn enter(&self, session: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        self.cluster.enter(LeaseId::of(session), claim, enter).await.map_err(about(&claim.key))
    }

    async fn enter_all(&self, session: &SessionId, claims: &[Claim]) -> Result<Together> {
        self.cluster.enter_all(LeaseId::of(session), claims).await
    }

    async fn changed(&self, _session: &SessionId, claim: &Claim) -> Result<Option<Place>> {
        Ok(self.cluster.mailbox.told(claim.id).await)
    }

    async fn disturbed(&self, session: &SessionId) {
        self.cluster.mailbox.disturbed(session).await;
    }

    async fn leave(&self, session: &SessionId, claim: &Claim) -> Result<Left> {
        let _hurry = self.cluster.wire.for_a_hold();
        self.cluster.leave(LeaseId::of(session), claim).await.map_err(about(&claim.key))
    }

    async fn amend(&self, session: &SessionId, claim: &Claim) -> Result<bool> {
        self.cluster.amend(LeaseId::of(session), claim).await.map_err(about(&claim.key))
    }

    async fn reserve(
        &self,
        session: &SessionId,
        claim: &Claim,
        _count: NonZeroU32,
    ) -> Result<Option<Fences>> {
        self.cluster.reserve(LeaseId::of(session), claim).await.map_err(about(&claim.key))
    }

    async fn read(&self, key: &Key) -> Result<Reading> {
        self.cluster.read(key).await.map_err(about(key))
    }

    async fn write(&self, key: &Key, provided: Provided<'_>, record: &Record) -> Result<bool> {
        self.cluster.write(key, provided, record).await.map_err(about(key))
    }

    async fn revoke(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        self.cluster.revoke(key, *claim).await.map_err(about(key))
    }

    async fn inspect(&self, key: &Key) -> Result<Line> {
        self.cluster.inspect(key).await.map_err(about(key))
    }

    async fn head(&self, key: &Key, most: usize) -> Result<LineHead> {
        self.cluster.head(key, most).await.map_err(about(key))
    }

    async fn is_awaited(&self, key: &Key) -> Result<bool> {
        self.cluster.is_awaited(key).await.map_err(about(key))
    }

    async fn keys(&self, prefix: &str) -> Result<Vec<Key>> {
        self.cluster.keys(prefix, 1).await
    }

    async fn awaited(&self, prefix: &str) -> Result<Vec<Key>> {
        self.cluster.keys(prefix, 2).await
    }
}
