//! The `Store` implementation for ZooKeeper.

use std::num::NonZeroU32;
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::table::NoEntry;
use leasehold_core::{
    Claim, ClaimId, Enter, Fences, Key, Left, Line, LineHead, Place, Provided, Reading, Record,
    Renewed, SessionId, Terms,
};
use leasehold_store::clock;
use leasehold_store::error::{Error, Result};
use leasehold_store::store::{Guarantees, Store};

use super::enter::Entered;
use super::nodes::LinkResult;
use super::wire::{EnsembleLink, Failure, Sign};
use super::{DEFAULT_TICK, GUARANTEES, MIN_TTL_TICKS, ZooKeeper, browse};

impl ZooKeeper {
    fn failed_on(&self, attempt: &'static str, key: &Key) -> impl FnOnce(Failure) -> Error {
        move |failure| failure.into_error(attempt).about(key).at(self)
    }
}

fn unless_ended<T>(response: LinkResult<T>, otherwise: T) -> LinkResult<T> {
    match response {
        Err(Failure { sign: Sign::Ended, .. }) => Ok(otherwise),
        response => response,
    }
}

/// Two methods keep their default implementations:
///
/// - `enter_all`: A `multi` can create many nodes atomically, but cannot check for claims ahead. A
///   claim only learns its position once it has a node, which already blocks others.
/// - `take`: A transaction can compare and write, but not do arithmetic.
#[async_trait]
impl Store for ZooKeeper {
    fn guarantees(&self) -> Guarantees {
        // Sessions expire on tick boundaries.
        let mut guarantees = GUARANTEES;
        guarantees.lapse_delay = self.known_tick().unwrap_or(DEFAULT_TICK);
        let in_ticks = self.known_tick().unwrap_or_default() * MIN_TTL_TICKS;
        guarantees.min_ttl = guarantees.min_ttl.max(in_ticks);
        guarantees
    }

    async fn open(&self, terms: &Terms) -> Result<SessionId> {
        self.begin(terms).await.map_err(|error| error.at(self))
    }

    async fn renew(&self, session: &SessionId, roll: &[Claim]) -> Result<Renewed> {
        // If another process opened the session, resuming it is part of the renewal.
        let began = clock::now();
        let _hurry = self.shared.preferred.shorten_backoff();
        let renewed = async { self.session(session).await?.renew(began, roll).await }.await;
        let renewed = unless_ended(renewed, Renewed::Ended);
        if matches!(renewed, Ok(Renewed::Ended)) {
            // An expired session is never closed, so forget it here.
            self.forget(session);
        }
        renewed.map_err(|failure| failure.into_error("renew the session").at(self))
    }

    async fn close(&self, session: &SessionId) -> Result<()> {
        let closed = async { self.session(session).await?.close().await }.await;
        unless_ended(closed, ())
            .map_err(|failure| failure.into_error("close the session").at(self))?;
        self.forget(session);
        Ok(())
    }

    async fn enter(&self, session: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        // Register first, so that no watch event is lost between the response and the wait.
        self.mailbox().expect(claim.id);
        let entered = async { self.session(session).await?.enter(claim, enter).await }.await;
        let place = match entered {
            Ok(Entered::At(place)) => Ok(place),
            Ok(Entered::Disagrees { limit }) => Err(Error::disagrees(claim, limit).at(self)),
            Ok(Entered::Gone) => Err(Error::no_entry(claim, NoEntry::NoClaim).at(self)),
            Err(failure) => Err(self.failed_on("request the lock on", &claim.key)(failure)),
        };
        if !matches!(place, Ok(Place::Waiting(_))) {
            self.mailbox().forget(claim.id);
        }
        place
    }

    async fn changed(&self, _session: &SessionId, claim: &Claim) -> Result<Option<Place>> {
        Ok(self.mailbox().told(claim.id).await)
    }

    async fn disturbed(&self, session: &SessionId) {
        self.mailbox().disturbed(session).await;
    }

    async fn leave(&self, session: &SessionId, claim: &Claim) -> Result<Left> {
        let _leaving = self.mailbox().leaving(claim.id);
        let _hurry = self.shared.preferred.shorten_backoff();
        let left = async { self.session(session).await?.leave(claim).await }.await;
        // Disconnect from a resumed session that has no claims left here, because servers allow few
        // connections per address. The next request resumes it again.
        if self
            .cached_session(session)
            .is_some_and(|cached_session| cached_session.claims.is_resumed_and_empty())
        {
            self.forget(session);
        }
        unless_ended(left, Left::Gone).map_err(self.failed_on("release", &claim.key))
    }

    async fn amend(&self, session: &SessionId, claim: &Claim) -> Result<bool> {
        let amended = async { self.session(session).await?.amend(claim).await }.await;
        unless_ended(amended, false).map_err(self.failed_on("modify the hold on", &claim.key))
    }

    async fn reserve(
        &self,
        session: &SessionId,
        claim: &Claim,
        _count: NonZeroU32,
    ) -> Result<Option<Fences>> {
        let reserved = async { self.session(session).await?.reserve(claim).await }.await;
        unless_ended(reserved, None)
            .map_err(self.failed_on("reserve fencing tokens for", &claim.key))
    }

    async fn read(&self, key: &Key) -> Result<Reading> {
        let reading = self.with_any_link(async |link| self.records(link).read(key).await).await;
        reading.map_err(self.failed_on("read the record of", key))
    }

    async fn write(&self, key: &Key, provided: Provided<'_>, record: &Record) -> Result<bool> {
        let written = match provided {
            Provided::Unchanged(version) => {
                let replacing = async |link: &EnsembleLink| {
                    self.records(link).replace(key, version, record).await
                };
                self.with_any_link(replacing).await
            }
            Provided::Held(session, claim) if claim.key == *key => {
                let writing = async {
                    let session = self.session(session).await?;
                    let records = self.records(&session.link);
                    session.write_under_hold(&records, claim, record).await
                };
                unless_ended(writing.await, false)
            }
            Provided::Held(..) => Ok(false),
        };
        written.map_err(self.failed_on("write the record of", key))
    }

    async fn records(&self, prefix: &str) -> Result<Vec<(Key, Duration)>> {
        let listed = self.with_any_link(async |link| self.records(link).list(prefix).await).await;
        listed.map_err(|failure| failure.into_error("list the records").at(self))
    }

    async fn revoke(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        let revoking =
            async |link: &EnsembleLink| browse::revoke(link, self.config(), key, *claim).await;
        self.with_any_link(revoking).await.map_err(self.failed_on("break the lock on", key))
    }

    async fn inspect(&self, key: &Key) -> Result<Line> {
        Ok(self.head(key, usize::MAX).await?.line)
    }

    async fn head(&self, key: &Key, max: usize) -> Result<LineHead> {
        let looking = async |link: &EnsembleLink| browse::head(link, self.config(), key, max).await;
        self.with_any_link(looking).await.map_err(self.failed_on("inspect", key))
    }

    async fn is_awaited(&self, key: &Key) -> Result<bool> {
        let looking =
            async |link: &EnsembleLink| browse::is_awaited(link, self.config(), key).await;
        self.with_any_link(looking).await.map_err(self.failed_on("inspect", key))
    }

    async fn keys(&self, prefix: &str) -> Result<Vec<Key>> {
        self.with_any_link(async |link| browse::keys(link, self.config(), prefix, 1).await)
            .await
            .map_err(|failure| failure.into_error("list the keys").at(self))
    }

    async fn awaited(&self, prefix: &str) -> Result<Vec<Key>> {
        self.with_any_link(async |link| browse::keys(link, self.config(), prefix, 2).await)
            .await
            .map_err(|failure| failure.into_error("list the keys").at(self))
    }
}
