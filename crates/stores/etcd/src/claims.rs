//! Client-side state for claims (requests for a lock).
//!
//! A claim only has an entry if it is waiting, was granted after waiting, was handed between tasks,
//! was rejected but may still exist in etcd, or is *in doubt*. In doubt means that a request to
//! create it may still reach the server.

use std::collections::HashMap;

use leasehold_core::{Ahead, ClaimId, Fence};
use leasehold_store::error::Result;
use parking_lot::Mutex;

use super::layout::LeaseId;
use super::queue::WatchTargets;
use super::watch::WatchHandle;

/// Why claims were rejected together: the blocked claim's index and what is ahead of it, or an
/// error for a conflicting limit.
pub(super) type Rejection = Result<(usize, Ahead)>;

#[derive(Debug)]
struct ClaimState {
    lease: LeaseId,
    /// Whether a copy of an `enter` request may still arrive.
    in_doubt: bool,
    waiting: Option<WaitingClaim>,
    rejection: Option<Box<Rejection>>,
    /// Whether the grant's spare fencing tokens were handed to this process's tasks.
    spares_taken: bool,
}

impl ClaimState {
    const fn new(lease: LeaseId) -> Self {
        Self { lease, in_doubt: false, waiting: None, rejection: None, spares_taken: false }
    }
}

#[derive(Debug, Default)]
struct WaitingClaim {
    /// The revision that created the claim's key.
    created: i64,
    /// Set once, so that a repeated request gets the same fencing token.
    fence: Option<Fence>,
    watch: Option<(WatchTargets, Vec<WatchHandle>)>,
}

#[derive(Debug, Default)]
pub(super) struct Claims(Mutex<HashMap<ClaimId, ClaimState>>);

#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) struct RemovalState {
    pub(super) in_doubt: bool,
    pub(super) created: Option<i64>,
    pub(super) fence: Option<Fence>,
}

impl Claims {
    /// Marks the claim as in doubt until [`Claims::clear_doubt`], and returns whether it already
    /// was. Must be called before sending an `enter`.
    pub(super) fn mark_in_doubt(&self, claim: ClaimId, lease: LeaseId) -> bool {
        let mut claims = self.0.lock();
        let state = claims.entry(claim).or_insert(ClaimState::new(lease));
        std::mem::replace(&mut state.in_doubt, true)
    }

    /// Call this once the `enter` got a response and no copy can still arrive.
    pub(super) fn clear_doubt(&self, claim: ClaimId) {
        let mut claims = self.0.lock();
        if let Some(state) = claims.get_mut(&claim) {
            state.in_doubt = false;
            if state.waiting.is_none() && state.rejection.is_none() && !state.spares_taken {
                claims.remove(&claim);
            }
        }
    }

    pub(super) fn created(&self, claim: ClaimId) -> Option<i64> {
        self.0.lock().get(&claim)?.waiting.as_ref().map(|waiting| waiting.created)
    }

    pub(super) fn mark_waiting(&self, claim: ClaimId, lease: LeaseId, created: i64) {
        let mut claims = self.0.lock();
        let state = claims.entry(claim).or_insert(ClaimState::new(lease));
        // A recreated key starts a new wait.
        if state.waiting.as_ref().is_none_or(|waiting| waiting.created != created) {
            state.waiting = Some(WaitingClaim { created, ..WaitingClaim::default() });
        }
    }

    pub(super) fn forget_wait(&self, claim: ClaimId) {
        if let Some(state) = self.0.lock().get_mut(&claim) {
            state.waiting = None;
        }
    }

    /// Gives a waiter `fence` unless it already has a token. Returns its token and whether this
    /// call set it, or `None` if the claim is no longer waiting or its key was recreated.
    pub(super) fn grant(
        &self,
        claim: ClaimId,
        created: i64,
        fence: Fence,
    ) -> Option<(Fence, bool)> {
        let mut claims = self.0.lock();
        let waiting = claims.get_mut(&claim)?.waiting.as_mut()?;
        if waiting.created != created {
            return None;
        }
        let first = waiting.fence.is_none();
        Some((*waiting.fence.get_or_insert(fence), first))
    }

    /// Remembers why a claim was rejected, until it is certain that etcd does not have the claim
    /// and will not receive it.
    pub(super) fn record_rejection(&self, claim: ClaimId, lease: LeaseId, rejection: Rejection) {
        let mut claims = self.0.lock();
        let state = claims.entry(claim).or_insert(ClaimState::new(lease));
        state.rejection = Some(Box::new(rejection));
    }

    pub(super) fn rejection(&self, claim: ClaimId) -> Option<Rejection> {
        self.0.lock().get(&claim)?.rejection.as_deref().cloned()
    }

    /// Whether etcd has a rejected claim or may still receive it.
    pub(super) fn needs_removal(&self, claim: ClaimId) -> bool {
        let claims = self.0.lock();
        claims.get(&claim).is_some_and(|state| state.in_doubt || state.rejection.is_some())
    }

    pub(super) fn fence(&self, claim: ClaimId, created: i64) -> Option<Fence> {
        let claims = self.0.lock();
        let waiting = claims.get(&claim)?.waiting.as_ref()?;
        waiting.fence.filter(|_| waiting.created == created)
    }

    pub(super) fn spares_taken(&self, claim: ClaimId) -> bool {
        self.0.lock().get(&claim).is_some_and(|state| state.spares_taken)
    }

    /// Returns `false` if the spare fencing tokens were already taken.
    pub(super) fn take_spares(&self, claim: ClaimId, lease: LeaseId) -> bool {
        let mut claims = self.0.lock();
        let state = claims.entry(claim).or_insert(ClaimState::new(lease));
        !std::mem::replace(&mut state.spares_taken, true)
    }

    pub(super) fn is_watching(&self, claim: ClaimId, watch: &WatchTargets) -> bool {
        let claims = self.0.lock();
        let waiting = claims.get(&claim).and_then(|state| state.waiting.as_ref());
        waiting.and_then(|waiting| waiting.watch.as_ref()).is_some_and(|(now, _)| now == watch)
    }

    /// Replaces a waiting claim's watches, which cancels the old ones.
    pub(super) fn watch(&self, claim: ClaimId, watch: Option<(WatchTargets, Vec<WatchHandle>)>) {
        let mut claims = self.0.lock();
        if let Some(waiting) = claims.get_mut(&claim).and_then(|state| state.waiting.as_mut()) {
            waiting.watch = watch;
        }
    }

    pub(super) fn removal_state(&self, claim: ClaimId) -> RemovalState {
        let claims = self.0.lock();
        let Some(state) = claims.get(&claim) else { return RemovalState::default() };
        RemovalState {
            in_doubt: state.in_doubt,
            created: state.waiting.as_ref().map(|waiting| waiting.created),
            fence: state.waiting.as_ref().and_then(|waiting| waiting.fence),
        }
    }

    pub(super) fn forget(&self, claim: ClaimId) {
        self.0.lock().remove(&claim);
    }

    pub(super) fn forget_all(&self, lease: LeaseId) -> Vec<ClaimId> {
        let mut claims = self.0.lock();
        claims.extract_if(|_, state| state.lease == lease).map(|(claim, _)| claim).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_spare_fences_of_a_grant_are_given_once() {
        let (claims, claim, lease) = (Claims::default(), ClaimId::from_random([1; 16]), LeaseId(1));
        assert!(!claims.spares_taken(claim) && claims.take_spares(claim, lease));
        // The holder repeats its request.
        claims.mark_in_doubt(claim, lease);
        claims.clear_doubt(claim);
        assert!(claims.spares_taken(claim) && !claims.take_spares(claim, lease));
        claims.forget(claim);
        assert!(!claims.spares_taken(claim));
    }

    /// The holder keeps using the first fencing token that it received.
    #[test]
    fn a_claim_keeps_its_fence_as_long_as_its_key() {
        let (claims, claim, lease) = (Claims::default(), ClaimId::from_random([1; 16]), LeaseId(1));
        let [first, later] = [7, 9].map(Fence::new);
        claims.mark_waiting(claim, lease, 5);
        assert_eq!(claims.grant(claim, 5, first), Some((first, true)));
        // The claim repeats its request.
        claims.mark_in_doubt(claim, lease);
        claims.clear_doubt(claim);
        claims.mark_waiting(claim, lease, 5);
        assert_eq!(claims.grant(claim, 5, later), Some((first, false)));
        // The key was deleted, and the claim waits again.
        claims.mark_waiting(claim, lease, 6);
        assert_eq!(claims.grant(claim, 6, later), Some((later, true)));
    }

    /// Otherwise the claim would miss events for the contender that is now ahead of it.
    #[test]
    fn a_claim_whose_line_changed_needs_another_watch() {
        let (claims, claim) = (Claims::default(), ClaimId::from_random([1; 16]));
        let any = |key: &str| WatchTargets::Any(vec![key.into()]);
        claims.mark_waiting(claim, LeaseId(1), 5);
        claims.watch(claim, Some((any("k/1"), Vec::new())));
        assert_eq!(["k/1", "k/2"].map(|key| claims.is_watching(claim, &any(key))), [true, false]);
    }

    #[test]
    fn the_end_of_a_session_forgets_its_own_claims() {
        let claims = Claims::default();
        let [ended, other] = [1, 2].map(|n| ClaimId::from_random([n; 16]));
        claims.mark_waiting(ended, LeaseId(1), 5);
        claims.mark_waiting(other, LeaseId(2), 6);
        assert_eq!(claims.forget_all(LeaseId(1)), [ended]);
        assert_eq!([ended, other].map(|claim| claims.created(claim)), [None, Some(6)]);
    }
}
