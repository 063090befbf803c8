//! Buffers server notifications for one `Store` instance's claims (lock requests) and sessions
//! until a waiter reads them.

use std::sync::Arc;

use foldhash::HashMap;
use leasehold_core::{ClaimId, Place, SessionId};
use parking_lot::Mutex;
use tokio::sync::Notify;

/// The pending notifications for one `Store` instance's waiting claims and sessions.
#[derive(Debug, Default)]
pub struct Mailbox {
    claims: Mutex<HashMap<ClaimId, Arc<Slot>>>,
    sessions: Mutex<HashMap<SessionId, Arc<Notify>>>,
}

/// Keeps a new status until the waiter reads it, so a notification that arrives between `enter`'s
/// response and the call to `changed` is not lost.
#[derive(Debug, Default)]
struct Slot {
    changed: Notify,
    nudged: Notify,
    place: Mutex<Option<Place>>,
}

/// A guard that removes a claim from the mailbox when dropped.
#[derive(Debug)]
pub struct LeavingClaim<'a>(&'a Mailbox, ClaimId);

impl Drop for LeavingClaim<'_> {
    fn drop(&mut self) {
        self.0.forget(self.1);
    }
}

impl Mailbox {
    /// Starts buffering notifications for a claim. Call this before sending each `enter`.
    ///
    /// Earlier notifications are discarded, because the response will be newer, and a crashed
    /// server may have forgotten a grant that it announced.
    pub fn expect(&self, claim: ClaimId) {
        if let Some(old) = self.claims.lock().insert(claim, Arc::default()) {
            old.changed.notify_waiters();
        }
    }

    /// Stops buffering notifications for a claim that was granted, rejected or removed.
    pub fn forget(&self, claim: ClaimId) {
        if let Some(slot) = self.claims.lock().remove(&claim) {
            slot.changed.notify_waiters();
        }
    }

    /// Returns a guard that stops buffering a claim's notifications when dropped.
    ///
    /// Drop it after the response to the release, or when giving up because the server is
    /// unreachable. Dropping it wakes any other task that is waiting for the claim, and that task
    /// sends `enter` again. If the guard is dropped before the release, that `enter` could put the
    /// claim back in the queue.
    pub const fn leaving(&self, claim: ClaimId) -> LeavingClaim<'_> {
        LeavingClaim(self, claim)
    }

    /// Notifies a claim that its status may have changed. `place` is the new status, if known. The
    /// latest notification wins.
    pub fn tell(&self, claim: ClaimId, place: Option<Place>) {
        if let Some(slot) = self.claims.lock().get(&claim) {
            *slot.place.lock() = place;
            slot.changed.notify_one();
        }
    }

    /// Returns a deferred [`Mailbox::tell`] for a request that is sent now and whose response
    /// another task reads. If the claim has re-entered by then, the status may be stale and is
    /// omitted.
    pub fn tell_later(self: &Arc<Self>, claim: ClaimId) -> impl FnOnce(Option<Place>) + use<> {
        let (mailbox, original) = (Arc::clone(self), self.claims.lock().get(&claim).cloned());
        move |place| {
            if let Some(slot) = mailbox.claims.lock().get(&claim) {
                let is_same = original.is_some_and(|original| Arc::ptr_eq(&original, slot));
                *slot.place.lock() = place.filter(|_| is_same);
                slot.changed.notify_one();
            }
        }
    }

    /// Notifies a claim that it is still waiting but the queue is moving. Any other notification
    /// takes precedence.
    pub fn nudge(&self, claim: ClaimId) {
        if let Some(slot) = self.claims.lock().get(&claim) {
            slot.nudged.notify_one();
        }
    }

    /// Resolves when the claim is [nudged](Mailbox::nudge). Never resolves for an unknown claim.
    pub async fn nudged(&self, claim: ClaimId) {
        let slot = self.claims.lock().get(&claim).cloned();
        match slot {
            Some(slot) => slot.nudged.notified().await,
            None => std::future::pending().await,
        }
    }

    /// Tells all claims to check again, because the connection was interrupted and notifications
    /// may have been lost.
    pub fn tell_all(&self) {
        for slot in self.claims.lock().values() {
            *slot.place.lock() = None;
            slot.changed.notify_one();
        }
        self.disturb_all();
    }

    /// Resolves when the claim is notified, or immediately for an unknown claim.
    pub async fn told(&self, claim: ClaimId) -> Option<Place> {
        let slot = self.claims.lock().get(&claim).cloned()?;
        slot.changed.notified().await;
        slot.place.lock().take()
    }

    /// Returns the number of claims that expect a notification.
    pub fn expected(&self) -> usize {
        self.claims.lock().len()
    }

    /// Returns whether no claim or session expects a notification.
    pub fn is_empty(&self) -> bool {
        self.claims.lock().is_empty() && self.sessions.lock().is_empty()
    }

    /// Starts buffering notifications for a session.
    pub fn expect_session(&self, session: &SessionId) {
        self.sessions.lock().entry(session.clone()).or_default();
    }

    /// Stops buffering notifications for a session.
    pub fn forget_session(&self, session: &SessionId) {
        self.sessions.lock().remove(session);
    }

    /// Tells a session to renew early.
    pub fn disturb(&self, session: &SessionId) {
        if let Some(notify) = self.sessions.lock().get(session) {
            notify.notify_one();
        }
    }

    /// Tells all sessions to renew early, because notifications may have been lost.
    pub fn disturb_all(&self) {
        for session in self.sessions.lock().values() {
            session.notify_one();
        }
    }

    /// Resolves when the session is told to renew early. Never resolves for an unknown session.
    pub async fn disturbed(&self, session: &SessionId) {
        let notify = self.sessions.lock().get(session).cloned();
        match notify {
            Some(notify) => notify.notified().await,
            None => std::future::pending().await,
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use leasehold_core::Fence;

    use super::*;

    /// An operator may have revoked the grant, and the claim may be waiting again.
    #[test]
    fn a_late_grant_for_an_earlier_request_is_only_a_hint() {
        let (mailbox, claim) = (Arc::<Mailbox>::default(), ClaimId::from_random([1; 16]));
        let held = Some(Place::Held(Fence::new(7)));
        mailbox.expect(claim);
        let [in_time, late] = [(); 2].map(|()| mailbox.tell_later(claim));
        in_time(held.clone());
        assert_eq!(mailbox.told(claim).now_or_never(), Some(held.clone()));
        mailbox.expect(claim);
        late(held);
        assert_eq!(mailbox.told(claim).now_or_never(), Some(None));
    }
}
