//! The sessions that this process opened.

use std::collections::HashMap;

use leasehold_core::{Note, Terms};
use parking_lot::Mutex;

use super::layout::LeaseId;
use super::watch::WatchHandle;

/// The epoch of a session whose key is not made yet. A key that does not exist has this revision.
pub(super) const NO_KEY: i64 = 0;

/// A session of this handle.
#[derive(Debug)]
struct OwnSessionState {
    owner: Note,
    /// Whether other processes may go on with its claims.
    detached: bool,
    /// The revision of the last change of the session's key. An `enter` is only valid for this
    /// epoch.
    epoch: i64,
    /// How often the cluster had gone back to older data when the session was opened.
    restores: u32,
    /// A session with a sole claim is watched only if the claim waits.
    watch: Option<WatchHandle>,
    /// How often another client touched the session, and how many of these events a roll call has
    /// covered.
    suspicions: u64,
    allayed: u64,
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
            suspicions: 0,
            allayed: 0,
            renewals: 0,
        };
        self.0.lock().insert(lease, known);
    }

    /// The epoch of a session whose key is not watched.
    pub(super) fn unwatched(&self, lease: LeaseId) -> Option<i64> {
        self.0.lock().get(&lease).filter(|known| known.watch.is_none()).map(|known| known.epoch)
    }

    /// Keeps the watch on the key of a session until the session is forgotten.
    pub(super) fn watched(&self, lease: LeaseId, watch: WatchHandle) {
        if let Some(known) = self.0.lock().get_mut(&lease) {
            known.watch = Some(watch);
        }
    }

    /// Whether only this handle asks for the claims of the session.
    pub(super) fn is_alone(&self, lease: LeaseId) -> bool {
        self.0.lock().get(&lease).is_some_and(|known| !known.detached)
    }

    /// How often the cluster had gone back to older data when the session was opened.
    pub(super) fn restores(&self, lease: LeaseId) -> Option<u32> {
        self.0.lock().get(&lease).map(|known| known.restores)
    }

    /// Forgets a session that ended.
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

    /// Records a later change of the session's key.
    pub(super) fn advance(&self, lease: LeaseId, epoch: i64) {
        if let Some(known) = self.0.lock().get_mut(&lease) {
            known.epoch = known.epoch.max(epoch);
        }
    }

    /// Records that another client may have ended claims of the session.
    pub(super) fn suspect(&self, lease: LeaseId) {
        if let Some(known) = self.0.lock().get_mut(&lease) {
            known.suspicions += 1;
        }
    }

    /// Whether another client may have ended claims of the session. This handle hears nothing about
    /// a session that another handle opened.
    pub(super) fn is_suspect(&self, lease: LeaseId) -> bool {
        self.0.lock().get(&lease).is_none_or(|known| known.suspicions != known.allayed)
    }

    /// Begins a renewal. Returns the number of suspicions so far and the number of the renewal.
    pub(super) fn renewal(&self, lease: LeaseId) -> (u64, u32) {
        let mut sessions = self.0.lock();
        let Some(known) = sessions.get_mut(&lease) else { return (0, 0) };
        known.renewals = known.renewals.wrapping_add(1);
        (known.suspicions, known.renewals)
    }

    /// A roll call was answered that began after `suspicions`.
    pub(super) fn allay(&self, lease: LeaseId, suspicions: u64) {
        if let Some(known) = self.0.lock().get_mut(&lease) {
            known.allayed = known.allayed.max(suspicions);
        }
    }
}
