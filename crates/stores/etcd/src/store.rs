//! The `Store` implementation for etcd. It forwards each request to `EtcdCluster`, and adds the
//! key's offset (see `offsets.rs`) to the fencing tokens in the result.

use std::num::NonZeroU32;
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::{
    Claim, ClaimId, Enter, Fence, Fences, Key, Left, Line, LineHead, Party, Place, Provided,
    Reading, Record, Renewed, SessionId, Terms, Together, Waiting,
};
use leasehold_store::error::{Error, Result};
use leasehold_store::random;
use leasehold_store::store::{Guarantees, Store};

use super::layout::LeaseId;
use super::offsets::Offsets;
use super::{Etcd, GUARANTEES};

fn about(key: &Key) -> impl FnOnce(Error) -> Error {
    move |error| error.about(key)
}

impl Etcd {
    async fn granted(&self, key: &Key, fences: Vec<&mut Fence>) -> Result<()> {
        let added = self.offsets.add_to(&self.cluster, key, fences).await;
        added.map_err(|error| error.about(key).outcome_unknown())
    }

    async fn place(&self, key: &Key, mut place: Place) -> Result<Place> {
        let fences = match &mut place {
            Place::Held(fence) => vec![fence],
            Place::Waiting(Waiting { ahead, .. }) | Place::Refused(ahead) => {
                fences_of(&mut ahead.holder)
            }
        };
        self.granted(key, fences).await.map(|()| place)
    }

    /// Loads the offsets while the session is `opening`, so that the first grant need not wait for
    /// them.
    async fn with_offsets<T>(&self, opening: impl Future<Output = T>) -> T {
        futures::join!(opening, self.offsets.load(&self.cluster)).0
    }
}

fn fences_of<'a>(parties: impl IntoIterator<Item = &'a mut Party>) -> Vec<&'a mut Fence> {
    parties.into_iter().filter_map(|party| party.fence.as_mut()).collect()
}

/// `take` keeps its default implementation, because etcd transactions cannot do arithmetic.
fn lease_for(claim: &Claim) -> LeaseId {
    let bits = u128::from_le_bytes(*random::session_bits(&claim.id).as_bytes());
    LeaseId(i64::try_from(bits >> 65).unwrap_or_default().max(1))
}

#[async_trait]
impl Store for Etcd {
    fn guarantees(&self) -> Guarantees {
        GUARANTEES
    }

    async fn open(&self, terms: &Terms) -> Result<SessionId> {
        GUARANTEES.admit(terms.ttl).map_err(|error| error.at(self))?;
        Ok(self.with_offsets(self.cluster.open(terms)).await?.session())
    }

    /// Transactions cannot create or revoke leases, so only the session key is created with the
    /// claim.
    async fn open_for(&self, terms: &Terms, claim: &Claim) -> Result<SessionId> {
        GUARANTEES.admit(terms.ttl).map_err(|error| error.at(self))?;
        let opening = self.cluster.open_without_key(lease_for(claim), terms);
        Ok(self.with_offsets(opening).await?.session())
    }

    fn session_for(&self, _terms: &Terms, claim: &Claim) -> Option<SessionId> {
        Some(lease_for(claim).session())
    }

    async fn renew(&self, session: &SessionId, roll: &[Claim]) -> Result<Renewed> {
        let _hurry = self.cluster.wire.shorten_backoff();
        self.cluster.renew(LeaseId::of(session), roll).await
    }

    async fn close(&self, session: &SessionId) -> Result<()> {
        self.cluster.close(LeaseId::of(session)).await
    }

    async fn enter(&self, session: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        let place = self.cluster.enter(LeaseId::of(session), claim, enter).await;
        self.place(&claim.key, place.map_err(about(&claim.key))?).await
    }

    async fn enter_all(&self, session: &SessionId, claims: &[Claim]) -> Result<Together> {
        let mut together = self.cluster.enter_all(LeaseId::of(session), claims).await?;
        match &mut together {
            Together::Held(fences) => {
                for (claim, fence) in claims.iter().zip(fences) {
                    self.granted(&claim.key, vec![fence]).await?;
                }
            }
            Together::Refused { at, ahead } => {
                self.granted(&claims[*at].key, fences_of(&mut ahead.holder)).await?;
            }
            Together::Apart => {}
        }
        Ok(together)
    }

    async fn changed(&self, _session: &SessionId, claim: &Claim) -> Result<Option<Place>> {
        let Some(place) = self.cluster.mailbox.told(claim.id).await else { return Ok(None) };
        self.place(&claim.key, place).await.map(Some)
    }

    async fn disturbed(&self, session: &SessionId) {
        self.cluster.mailbox.disturbed(session).await;
    }

    async fn leave(&self, session: &SessionId, claim: &Claim) -> Result<Left> {
        let _hurry = self.cluster.wire.shorten_backoff();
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
        let mut spare =
            self.cluster.reserve(LeaseId::of(session), claim).await.map_err(about(&claim.key))?;
        self.granted(&claim.key, spare.iter_mut().map(|spare| &mut spare.first).collect()).await?;
        Ok(spare)
    }

    async fn read(&self, key: &Key) -> Result<Reading> {
        self.cluster.read(key).await.map_err(about(key))
    }

    async fn write(&self, key: &Key, provided: Provided<'_>, record: &Record) -> Result<bool> {
        self.cluster.write(key, provided, record).await.map_err(about(key))
    }

    async fn records(&self, prefix: &str) -> Result<Vec<(Key, Duration)>> {
        let mut all = self.cluster.records(prefix).await?;
        let offsets = Offsets::as_keys(&self.cluster, prefix).await?;
        all.extend(offsets.into_iter().map(|key| (key, Duration::ZERO)));
        Ok(all)
    }

    async fn raise_fences(&self, prefix: &str, above: Fence) -> Result<()> {
        self.offsets.raise(&self.cluster, prefix, above).await
    }

    async fn revoke(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        self.cluster.revoke(key, *claim).await.map_err(about(key))
    }

    async fn revoke_waiter(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        self.cluster.revoke_waiter(key, *claim).await.map_err(about(key))
    }

    async fn inspect(&self, key: &Key) -> Result<Line> {
        Ok(self.head(key, usize::MAX).await?.line)
    }

    async fn head(&self, key: &Key, max: usize) -> Result<LineHead> {
        let mut head = self.cluster.head(key, max).await.map_err(about(key))?;
        let fences = fences_of(&mut head.line.holders);
        self.offsets.add_to(&self.cluster, key, fences).await.map_err(about(key))?;
        Ok(head)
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
