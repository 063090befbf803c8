//! The sessions of a handle (one `RegisterStore` and its clones).
//!
//! The service does not store sessions, because each claim has its own lease. The handle keeps
//! their terms for new claims, and their claims for `close`.

use std::collections::{BTreeMap, HashMap};

use leasehold_core::register::ClaimTicket;
use leasehold_core::{Claim, ClaimId, Moment, SessionId, Terms};
use leasehold_store::clock;
use sha2::{Digest as _, Sha256};

const MIN_PRUNE_SIZE: usize = 256;

#[derive(Default)]
pub(crate) struct Sessions {
    by_id: HashMap<SessionId, Session>,
    /// The session count that triggers the next pruning.
    prune_at: usize,
}

struct Session {
    terms: Terms,
    is_closed: bool,
    used: Moment,
    /// The claims that may be queued, each with whether it currently holds.
    claims: BTreeMap<ClaimId, (Claim, bool)>,
}

impl Sessions {
    pub(crate) fn open(&mut self, id: SessionId, terms: Terms) {
        let used = clock::now();
        if self.by_id.len() >= self.prune_at.max(MIN_PRUNE_SIZE) {
            // If another process releases a detached claim, its session is never closed here.
            let has_lapsed = |it: &Session| it.used + it.terms.ttl + it.terms.ttl < used;
            self.by_id.retain(|_, it| !((it.terms.detached || it.is_closed) && has_lapsed(it)));
            self.prune_at = self.by_id.len() * 2;
        }
        self.by_id.insert(id, Session { terms, is_closed: false, used, claims: BTreeMap::new() });
    }

    /// Adds the claim to its session and returns the terms, if the session is open in this handle.
    pub(crate) fn record_enter(&mut self, id: &SessionId, claim: &Claim) -> Option<Terms> {
        let session = self.by_id.get_mut(id).filter(|session| !session.is_closed)?;
        session.used = clock::now();
        session.claims.entry(claim.id).or_insert_with(|| (claim.clone(), false));
        Some(session.terms.clone())
    }

    /// Marks the session as used, and returns whether the claim is known to hold.
    pub(crate) fn record_renewal(&mut self, id: &SessionId, claim: ClaimId) -> bool {
        let Some(session) = self.by_id.get_mut(id) else { return false };
        session.used = clock::now();
        session.claims.get(&claim).is_some_and(|(_, holds)| *holds)
    }

    /// Whether only this handle uses the claims of a session.
    pub(crate) fn is_local(&self, id: &SessionId) -> bool {
        self.by_id.get(id).is_some_and(|session| !session.terms.detached)
    }

    pub(crate) fn set_held(&mut self, id: &SessionId, claim: ClaimId, is_held: bool) {
        if let Some((_, holds)) = self.by_id.get_mut(id).and_then(|it| it.claims.get_mut(&claim)) {
            *holds = is_held;
        }
    }

    pub(crate) fn forget_claim(&mut self, id: &SessionId, claim: ClaimId) {
        if let Some(session) = self.by_id.get_mut(id) {
            session.claims.remove(&claim);
        }
    }

    pub(crate) fn holds(&self, id: &SessionId) -> impl Iterator<Item = &Claim> + use<'_> {
        let claims = self.by_id.get(id).into_iter().flat_map(|session| session.claims.values());
        claims.filter_map(|(claim, holds)| holds.then_some(claim))
    }

    pub(crate) fn is_held(&self, id: &SessionId, claim: ClaimId) -> bool {
        self.by_id.get(id).and_then(|it| it.claims.get(&claim)).is_some_and(|(_, holds)| *holds)
    }

    /// Closes a session to new claims, and returns the claims to release.
    pub(crate) fn close(&mut self, id: &SessionId) -> Vec<Claim> {
        let Some(session) = self.by_id.get_mut(id) else { return Vec::new() };
        session.is_closed = true;
        session.claims.values().map(|(claim, _)| claim.clone()).collect()
    }

    pub(crate) fn forget(&mut self, id: &SessionId) {
        self.by_id.remove(id);
    }
}

/// A register stores only a hash of the session id, so readers cannot forge a hold's token.
pub(crate) fn ticket(session: &SessionId, claim: &Claim) -> ClaimTicket {
    let hash = Sha256::digest(session.as_str());
    let session = hash.iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte));
    ClaimTicket { claim: claim.clone(), session }
}
