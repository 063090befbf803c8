//! Single-claim sessions, which open with the claim's first request and close with its last.
//!
//! A *claim* is one request for a lock, and its *session* carries the lease. With a single-claim
//! session, acquiring and releasing a lock takes two requests instead of four. This relies on two
//! rules, which `tests/sole.rs` models.
//!
//! **Only one request that can reach the store opens the session and joins the queue.** A second
//! one could arrive after the hold has ended, and revive it under the old holder's token. The
//! claim's later requests therefore only query its position.
//!
//! **If that request gets no response, it is resolved before any other request in the session.**
//! Either the store has the session, or it writes a tombstone for it and the caller starts over
//! with a new session and claim. Without the tombstone, a delayed request would take the key for a
//! full TTL under a token that no client has. A store that executes requests in order needs no
//! tombstone.

use std::collections::HashMap;

use crate::{ClaimId, SessionId, Terms};

/// Tracks one `Store` instance's single-claim sessions until they are closed.
#[derive(Debug, Clone, Default)]
pub struct SoleSessions(HashMap<SessionId, (ClaimId, SoleStage)>);

#[derive(Debug, Clone)]
enum SoleStage {
    /// No request can have opened the session yet.
    Unopened(Terms),
    /// The opening request got no response and may still arrive.
    Opening,
    Open,
    /// The store confirmed that it closed the session or will never open it.
    Closed,
}

impl SoleSessions {
    /// Registers a new session that the store does not know yet.
    pub fn name(&mut self, session: SessionId, claim: ClaimId, terms: Terms) {
        self.0.insert(session, (claim, SoleStage::Unopened(terms)));
    }

    /// Returns the session's terms if this claim's next request must open it, and marks that
    /// request as sent.
    pub fn begin(&mut self, session: &SessionId, claim: ClaimId) -> Option<Terms> {
        let (_, stage) = self.0.get_mut(session).filter(|(sole, _)| *sole == claim)?;
        match std::mem::replace(stage, SoleStage::Opening) {
            SoleStage::Unopened(terms) => Some(terms),
            later => {
                *stage = later;
                None
            }
        }
    }

    /// Returns whether the opening request may still arrive.
    #[must_use]
    pub fn is_in_doubt(&self, session: &SessionId) -> bool {
        matches!(self.0.get(session), Some((_, SoleStage::Opening)))
    }

    /// Records that the store has opened the session.
    pub fn begun(&mut self, session: &SessionId) {
        if let Some((_, stage @ SoleStage::Opening)) = self.0.get_mut(session) {
            *stage = SoleStage::Open;
        }
    }

    /// Returns whether releasing this claim may close the session.
    #[must_use]
    pub fn ends_with(&self, session: &SessionId, claim: ClaimId) -> bool {
        self.0.get(session).is_some_and(|(sole, _)| *sole == claim)
    }

    /// Records that the store has closed the session or will never open it.
    pub fn ended(&mut self, session: &SessionId) {
        if let Some((_, stage)) = self.0.get_mut(session) {
            *stage = SoleStage::Closed;
        }
    }

    /// Stops tracking a session, and returns whether the store may still have it. This is `true`
    /// for an untracked session.
    pub fn close(&mut self, session: &SessionId) -> bool {
        matches!(self.0.remove(session), None | Some((_, SoleStage::Opening | SoleStage::Open)))
    }
}
