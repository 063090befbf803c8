//! Guards against lock requests that got no response but may still reach the server.
//!
//! A proxy or the network can deliver a request after the client has abandoned its connection,
//! retried and released the lock. The late request would then hold the key for a full TTL. To
//! prevent this, every request that can take a key names a *tombstone*, and does nothing if that
//! key exists. The client only writes the tombstone if the request got no response.
//!
//! The requests in a batch share a tombstone. If one of them writes it too early for the others,
//! the server rejects the batch, and they are sent individually with their own tombstones.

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
    /// The tombstones to write before each claim's next request.
    due: Mutex<HashMap<ClaimId, Vec<String>>>,
}

impl Default for Tombstones {
    fn default() -> Self {
        Self { next: random::seed().into(), due: Mutex::default() }
    }
}

impl Tombstones {
    /// Returns a tombstone name for a new request, in the same slot as `key`.
    pub fn name(&self, key: &Key) -> String {
        keys::name_of_tombstone(key, self.next.fetch_add(1, Ordering::Relaxed))
    }

    pub(super) fn begin<'a>(&'a self, key: &'a Key, claims: &'a [Claim]) -> InFlightRequest<'a> {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        InFlightRequest { tombstones: self, key, number, claims, shared: None }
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
    key: &'a Key,
    pub(super) number: u64,
    claims: &'a [Claim],
    /// Replaces the request's own tombstone while it is in a batch.
    pub(super) shared: Option<Arc<str>>,
}

impl InFlightRequest<'_> {
    pub(super) fn tombstone(&self) -> String {
        let own = || keys::name_of_tombstone(self.key, self.number);
        self.shared.as_deref().map_or_else(own, str::to_owned)
    }

    /// Finishes the request. It needs no tombstone if it succeeded or had no effect.
    pub(super) fn end<T>(mut self, result: Result<T, Failure>) -> Result<T, Failure> {
        if result.as_ref().err().is_none_or(Failure::had_no_effect) {
            self.claims = &[];
        }
        result
    }
}

impl Drop for InFlightRequest<'_> {
    fn drop(&mut self) {
        for claim in self.claims {
            self.tombstones.due.lock().entry(claim.id).or_default().push(self.tombstone());
        }
    }
}
