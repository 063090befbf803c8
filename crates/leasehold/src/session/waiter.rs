//! The short lease of a waiter with a long TTL. [`leasehold_core::waiter`] has the rules.

use std::sync::atomic::Ordering;
use std::time::Duration;

use leasehold_core::table::NoEntry;
use leasehold_core::waiter::{HEARTBEAT, LONG_TTL, ShortLease};
use leasehold_core::{Claim, Renewed, SessionId};
use leasehold_store::error::{Effect, Error, Result};
use leasehold_store::property::Property;
use leasehold_store::store::LeaseScope;

use super::{Entry, Shared};
use crate::clock;

/// A task sends no heartbeat so soon after a grant to its client, unless it has waited for this
/// time. So a busy key gets no slower.
const BUSY: Duration = Duration::from_millis(100);

impl Shared {
    /// Whether waiters have a short lease. They need none if the store notices their death.
    pub(crate) fn shortens(&self, is_detached: bool) -> bool {
        self.settings.timing.ttl() > LONG_TTL && {
            let guarantees = self.store.guarantees();
            let properties = guarantees.of_holds(is_detached || self.settings.terms.detached);
            guarantees.shortens && !properties.contains(Property::FreesAtOnce)
        }
    }

    /// Sends a heartbeat. Returns the answer, or `None` if the outcome is unknown. A failure costs
    /// the place at worst, and the wait reports trouble itself.
    pub(crate) async fn shorten(&self, session: &SessionId, claim: &Claim) -> Option<bool> {
        let shortening = self.store.shorten(session, claim);
        match self.answered_within(HEARTBEAT, "wait for", shortening).await {
            Ok(has_shortened) => Some(has_shortened),
            Err(error) => {
                tracing::debug!(%error, "a waiter could not shorten its lease");
                (error.effect() == Effect::None).then_some(false)
            }
        }
    }

    /// Sends the heartbeat of a task. Returns the time until the next one.
    pub(super) async fn heartbeat(&self, entry: &Entry) -> Duration {
        let since = entry.asked().as_nanos().min(self.granted.load(Ordering::Relaxed));
        if (clock::now() - BUSY).as_nanos() < since {
            return BUSY;
        }
        entry.set_doubtful();
        if self.short_lease(&entry.session, ShortLease::sending).is_some()
            && let Some(has_shortened) = self.shorten(&entry.session, &entry.claim).await
        {
            self.short_lease(&entry.session, |lease| lease.answered(has_shortened));
        }
        HEARTBEAT
    }

    /// Gives the session of a granted claim its whole TTL again, if any waiter may have shortened it.
    pub(super) async fn lengthen(&self, entry: &Entry) -> Result<()> {
        self.granted.store(clock::now().as_nanos(), Ordering::Relaxed);
        if self.store.guarantees().lease == LeaseScope::Claim {
            return Ok(());
        }
        let ended = || Error::no_entry(&entry.claim, NoEntry::NoSession).at(&self.store);
        let before = self.short_lease(&entry.session, |lease| *lease).ok_or_else(ended)?;
        if before.needs_renewal() {
            let renewing = self.store.renew(&entry.session, &[]);
            if self.answered_soon("renew the session", renewing).await? == Renewed::Ended {
                return Err(ended());
            }
            self.short_lease(&entry.session, |lease| lease.renewed(before));
        }
        Ok(())
    }

    /// `None` if the session has ended.
    fn short_lease<T>(&self, id: &SessionId, step: impl FnOnce(&mut ShortLease) -> T) -> Option<T> {
        let mut state = self.state.lock();
        state.open.as_mut().filter(|open| open.id == *id).map(|open| step(&mut open.short_lease))
    }
}
