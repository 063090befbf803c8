//! Client-side state for the sessions that this store handle opened. The requests that open, renew
//! and close them are in `session.rs`.

use std::collections::HashMap;

use leasehold_core::{Note, Terms};
use parking_lot::Mutex;

use super::layout::LeaseId;
use super::watch::WatchHandle;

/// The epoch of a session whose key does not exist yet. Missing keys have revision 0.
pub(super) const NO_SESSION_KEY: i64 = 0;

#[derive(Debug)]
struct OwnSessionState {
    owner: Note,
    /// Whether other processes may take over its claims.
    detached: bool,
    /// The revision that last modified the session key. An `enter` request only succeeds if its
    /// epoch is still current, so writing the session key invalidates requests in flight.
    epoch: i64,
    /// The number of rollbacks detected when the session was opened.
    restores: u32,
    /// A single-claim session is only watched if its claim waits.
    watch: Option<WatchHandle>,
    /// How often another client may have removed claims. `checked_changes` is how many of those
    /// events were followed by a check that the claims still exist (a *roll call*).
    external_changes: u64,
    checked_changes: u64,
    renewals: u32,
}

#[derive(Debug, Default)]
pub(super) struct Sessions(Mutex<HashMap<LeaseId, OwnSessionState>>);

impl Sessions {
    pub(super) fn add(&self, lease: LeaseId, terms: &Terms, epoch: i64, restores: u32) {
        let known = OwnSessionState {
            owner: terms.owner.clone(),
            detached: terms.detached,
            epoch,
            restores,
            watch: None,
            external_changes: 0,
            checked_changes: 0,
            renewals: 0,
        };
        self.0.lock().insert(lease, known);
    }

    pub(super) fn unwatched(&self, lease: LeaseId) -> Option<i64> {
        self.0.lock().get(&lease).filter(|known| known.watch.is_none()).map(|known| known.epoch)
    }

    pub(super) fn watched(&self, lease: LeaseId, watch: WatchHandle) {
        if let Some(known) = self.0.lock().get_mut(&lease) {
            known.watch = Some(watch);
        }
    }

    /// Whether only this handle requests the session's claims.
    pub(super) fn is_sole_client(&self, lease: LeaseId) -> bool {
        self.0.lock().get(&lease).is_some_and(|known| !known.detached)
    }

    pub(super) fn restores(&self, lease: LeaseId) -> Option<u32> {
        self.0.lock().get(&lease).map(|known| known.restores)
    }

    pub(super) fn forget(&self, lease: LeaseId) {
        self.0.lock().remove(&lease);
    }

    pub(super) fn is_known(&self, lease: LeaseId) -> bool {
        self.0.lock().contains_key(&lease)
    }

    pub(super) fn owner(&self, lease: LeaseId) -> Note {
        self.0.lock().get(&lease).map(|known| known.owner.clone()).unwrap_or_default()
    }

    pub(super) fn epoch(&self, lease: LeaseId) -> Option<i64> {
        self.0.lock().get(&lease).map(|known| known.epoch)
    }

    pub(super) fn advance(&self, lease: LeaseId, epoch: i64) {
        if let Some(known) = self.0.lock().get_mut(&lease) {
            known.epoch = known.epoch.max(epoch);
        }
    }

    /// Records that another client may have removed some of the session's claims.
    pub(super) fn suspect(&self, lease: LeaseId) {
        if let Some(known) = self.0.lock().get_mut(&lease) {
            known.external_changes += 1;
        }
    }

    /// Whether claims may have been removed since the last roll call. Always true for another
    /// handle's session, which is not watched.
    pub(super) fn is_suspect(&self, lease: LeaseId) -> bool {
        self.0
            .lock()
            .get(&lease)
            .is_none_or(|known| known.external_changes != known.checked_changes)
    }

    /// Starts a renewal, and returns the number of external changes so far and the renewal's
    /// number.
    pub(super) fn renewal(&self, lease: LeaseId) -> (u64, u32) {
        let mut sessions = self.0.lock();
        let Some(known) = sessions.get_mut(&lease) else { return (0, 0) };
        known.renewals = known.renewals.wrapping_add(1);
        (known.external_changes, known.renewals)
    }

    /// Records a successful roll call that covers the first `external_changes` changes.
    pub(super) fn mark_checked(&self, lease: LeaseId, external_changes: u64) {
        if let Some(known) = self.0.lock().get_mut(&lease) {
            known.checked_changes = known.checked_changes.max(external_changes);
        }
    }
}
