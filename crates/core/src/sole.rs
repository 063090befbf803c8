//! Sessions with a sole claim. Such a session may begin with the first request of its claim, and
//! end with the last. A lock and its release then take two requests, and not four.
//!
//! **Only one request that may arrive begins the session.** A second one could arrive after the
//! hold has ended, and would revive it under the token of its old holder. If the one request is
//! lost, the store does not know the session, and the caller begins with another session and claim.
//! Should it arrive late, its claim has no token, and lapses. `tests/sole.rs` has the model.

use std::collections::HashMap;

use crate::{ClaimId, SessionId, Terms};

/// The sessions of a store handle that have a sole claim, until they are closed.
#[derive(Debug, Clone, Default)]
pub struct SoleSessions(HashMap<SessionId, (ClaimId, SoleStage)>);

#[derive(Debug, Clone)]
enum SoleStage {
    /// No request can have begun the session.
    Named(Terms),
    /// The store may have the session.
    Sent,
    /// The store has said that it ended the session.
    Ended,
}

impl SoleSessions {
    /// Notes a new session, of which the store knows nothing.
    pub fn name(&mut self, session: SessionId, claim: ClaimId, terms: Terms) {
        self.0.insert(session, (claim, SoleStage::Named(terms)));
    }

    /// The terms of the session, if the next request of this claim has to begin it.
    pub fn begin(&mut self, session: &SessionId, claim: ClaimId) -> Option<Terms> {
        let (_, stage) = self.0.get_mut(session).filter(|(sole, _)| *sole == claim)?;
        match std::mem::replace(stage, SoleStage::Sent) {
            SoleStage::Named(terms) => Some(terms),
            later => {
                *stage = later;
                None
            }
        }
    }

    /// Whether the release of this claim may end the session.
    #[must_use]
    pub fn ends_with(&self, session: &SessionId, claim: ClaimId) -> bool {
        self.0.get(session).is_some_and(|(sole, _)| *sole == claim)
    }

    /// Notes that the store has ended the session.
    pub fn ended(&mut self, session: &SessionId) {
        if let Some((_, stage)) = self.0.get_mut(session) {
            *stage = SoleStage::Ended;
        }
    }

    /// Forgets any session. Returns whether the store may have it.
    pub fn close(&mut self, session: &SessionId) -> bool {
        matches!(self.0.remove(session), None | Some((_, SoleStage::Sent)))
    }
}
