//! Guards against lock requests that got no response but may still reach the server.
//!
//! A proxy or the network can deliver a request after the client has abandoned its connection,
//! retried and released the lock. The late request would then hold the key for a full TTL. To
//! prevent this, every request that can take a key names a *tombstone*, and does nothing if that
//! key exists. The client only writes the tombstone if the request got no response, or if its
//! session is closed while it is in flight.
//!
//! The requests in a batch share a tombstone. If one of them writes it too early for the others,
//! the server rejects the batch, and they are sent individually with their own tombstones.

use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use foldhash::HashMap;
use leasehold_core::{Claim, ClaimId, Key};
use leasehold_store::random;
use parking_lot::Mutex;

use super::keys;
use super::wire::Failure;

/// The tombstones for one handle's requests.
#[derive(Debug)]
pub struct Tombstones {
    /// Starts at a random value, so that request numbers do not collide.
    next: AtomicU64,
    /// The tombstones of each claim's requests in flight. A gateway may repeat one concurrently.
    in_flight: Mutex<HashMap<ClaimId, Vec<Arc<str>>>>,
    /// The tombstones to write before each claim's next request.
    due: Mutex<HashMap<ClaimId, Vec<String>>>,
}

impl Default for Tombstones {
    fn default() -> Self {
        Self { next: random::seed().into(), in_flight: Mutex::default(), due: Mutex::default() }
    }
}

impl Tombstones {
    /// Returns a tombstone name for a new request, in the same slot as `key`.
    pub fn name(&self, key: &Key) -> String {
        keys::name_of_tombstone(key, self.next.fetch_add(1, Ordering::Relaxed))
    }

    pub(super) fn begin<'a>(
        &'a self,
        claims: &'a [Claim],
        tombstone: &Arc<str>,
    ) -> InFlightRequest<'a> {
        let mut in_flight = self.in_flight.lock();
        for claim in claims {
            in_flight.entry(claim.id).or_default().push(Arc::clone(tombstone));
        }
        let tombstone = Arc::clone(tombstone);
        InFlightRequest { tombstones: self, claims, tombstone, may_arrive: true }
    }

    /// Gives up on the claim's requests in flight, so that their tombstones are due.
    pub(super) fn cancel(&self, claim: ClaimId) {
        for tombstone in self.in_flight.lock().get(&claim).into_iter().flatten() {
            self.add_due(claim, tombstone);
        }
    }

    fn add_due(&self, claim: ClaimId, tombstone: &str) {
        self.due.lock().entry(claim).or_default().push(tombstone.to_owned());
    }

    /// Returns a tombstone to write before the claim's next request.
    pub(super) fn due(&self, claim: ClaimId) -> Option<String> {
        self.due.lock().get(&claim)?.last().cloned()
    }

    pub(super) fn written(&self, claim: ClaimId, tombstone: &str) {
        let mut due = self.due.lock();
        let Some(names) = due.get_mut(&claim) else { return };
        names.retain(|name| name != tombstone);
        if names.is_empty() {
            due.remove(&claim);
        }
    }

    pub(super) fn forget(&self, claim: ClaimId) {
        self.due.lock().remove(&claim);
    }
}

/// A lock request in flight. If it is dropped without a response, its tombstone must be written
/// before the next request for any of its claims.
#[derive(Debug)]
pub(super) struct InFlightRequest<'a> {
    tombstones: &'a Tombstones,
    claims: &'a [Claim],
    tombstone: Arc<str>,
    may_arrive: bool,
}

impl InFlightRequest<'_> {
    /// Finishes the request. It needs no tombstone if it succeeded or had no effect.
    pub(super) fn end<T>(mut self, result: Result<T, Failure>) -> Result<T, Failure> {
        self.may_arrive = result.as_ref().is_err_and(|failure| !failure.had_no_effect());
        result
    }

    pub(super) fn end_unsent(mut self) {
        self.may_arrive = false;
    }
}

impl Drop for InFlightRequest<'_> {
    fn drop(&mut self) {
        let mut in_flight = self.tombstones.in_flight.lock();
        for claim in self.claims {
            if self.may_arrive {
                self.tombstones.add_due(claim.id, &self.tombstone);
            }
            let Entry::Occupied(mut names) = in_flight.entry(claim.id) else { continue };
            if let Some(at) = names.get().iter().position(|name| *name == self.tombstone) {
                names.get_mut().swap_remove(at);
            }
            if names.get().is_empty() {
                names.remove();
            }
        }
    }
}
