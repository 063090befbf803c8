//! Shortens the lease of a waiter with a long TTL, so that it expires quickly if the process
//! crashes.
//!
//! The waiter keeps the short lease alive with *heartbeats* (`Store::shorten`).
//! [`leasehold_core::waiter`] has the logic.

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

/// A task skips its heartbeat if it has waited less than this and the client received a grant
/// within this time. That avoids slowing down a busy key.
const HEARTBEAT_SKIP_WINDOW: Duration = Duration::from_millis(100);

impl Shared {
    /// Whether waiters shorten their lease. That is unnecessary if the store detects crashed
    /// clients.
    pub(crate) fn uses_short_lease(&self, is_detached: bool) -> bool {
        self.settings.timing.ttl() > LONG_TTL && {
            let guarantees = self.store.guarantees();
            let properties = guarantees.of_holds(is_detached || self.settings.terms.detached);
            guarantees.shortens && !properties.contains(Property::FreesAtOnce)
        }
    }

    /// Sends a heartbeat, and returns whether it shortened the lease, or `None` if that is unknown.
    /// At worst a failure costs the queue position, and the wait reports store errors itself.
    pub(crate) async fn shorten(&self, session: &SessionId, claim: &Claim) -> Option<bool> {
        let shortening = self.store.shorten(session, claim);
        match self.with_timeout(HEARTBEAT, "wait for", shortening).await {
            Ok(has_shortened) => Some(has_shortened),
            Err(error) => {
                tracing::debug!(%error, "a waiter could not shorten its lease");
                (error.effect() == Effect::None).then_some(false)
            }
        }
    }

    /// Sends a task's heartbeat, and returns the delay until the next one.
    pub(super) async fn heartbeat(&self, entry: &Entry) -> Duration {
        let since = entry.first_request_at().as_nanos().min(self.granted.load(Ordering::Relaxed));
        if (clock::now() - HEARTBEAT_SKIP_WINDOW).as_nanos() < since {
            return HEARTBEAT_SKIP_WINDOW;
        }
        entry.set_doubtful();
        if self.short_lease(&entry.session, ShortLease::sending).is_some()
            && let Some(has_shortened) = self.shorten(&entry.session, &entry.claim).await
        {
            self.short_lease(&entry.session, |lease| lease.answered(has_shortened));
        }
        HEARTBEAT
    }

    /// Restores the full TTL of a granted claim's session, if any waiter may have shortened it.
    pub(super) async fn restore_lease(&self, entry: &Entry) -> Result<()> {
        self.granted.store(clock::now().as_nanos(), Ordering::Relaxed);
        if self.store.guarantees().lease == LeaseScope::Claim {
            return Ok(());
        }
        let ended = || Error::no_entry(&entry.claim, NoEntry::NoSession).at(&self.store);
        let before = self.short_lease(&entry.session, |lease| *lease).ok_or_else(ended)?;
        if before.needs_renewal() {
            let renewing = self.store.renew(&entry.session, &[]);
            if self.with_short_timeout("renew the session", renewing).await? == Renewed::Ended {
                return Err(ended());
            }
            self.short_lease(&entry.session, |lease| lease.renewed(before));
        }
        Ok(())
    }

    /// Applies `step` to the session's short lease state. Returns `None` if it is no longer open.
    fn short_lease<T>(&self, id: &SessionId, step: impl FnOnce(&mut ShortLease) -> T) -> Option<T> {
        let mut state = self.state.lock();
        state.open.as_mut().filter(|open| open.id == *id).map(|open| step(&mut open.short_lease))
    }
}
