//! What a store handle remembers about its own sessions and claims, and the peer file that shows it
//! is alive (see `peers.rs`). This state survives a broken connection.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::Weak;

use leasehold_core::{Claim, ClaimId, Key, SessionId};
use leasehold_system::Lifeline;

use crate::database_file::DatabaseFile;
use crate::peers::OwnPeer;

#[derive(Debug, Default)]
pub(in super::super) struct HandleState {
    pub(super) peer: Option<OwnPeer>,
    sessions: HashMap<SessionId, SessionState>,
}

#[derive(Debug)]
struct SessionState {
    detached: bool,
    /// The claims that may be in the file, with their keys and tickets (queue numbers). These allow
    /// a direct lookup, so closing a session needs no table scan.
    claims: HashMap<ClaimId, (Key, RangeInclusive<i64>)>,
}

impl HandleState {
    pub(in super::super) fn fits(&self, database: &DatabaseFile) -> bool {
        self.peer.as_ref().is_none_or(|peer| peer.fits(database))
    }

    pub(super) fn open(&mut self, session: SessionId, detached: bool) {
        self.sessions.entry(session).or_insert(SessionState { detached, claims: HashMap::new() });
    }

    pub(super) fn close(&mut self, session: &SessionId) {
        self.sessions.remove(session);
    }

    /// Whether this handle opened the session, and therefore gets its claims' wake-ups.
    pub(in super::super) fn has(&self, session: &SessionId) -> bool {
        self.sessions.contains_key(session)
    }

    pub(super) fn is_in_use(&self) -> bool {
        !self.sessions.is_empty()
    }

    pub(in super::super) fn sessions_to_end(&self) -> Vec<SessionId> {
        let ending = self.sessions.iter().filter(|(_, own)| !own.detached);
        ending.map(|(id, _)| id.clone()).collect()
    }

    /// Records a claim before its commit, which may take effect even if it appears to fail. Any
    /// earlier ticket stays in the range, because a rollback may restore it.
    pub(super) fn remember(&mut self, session: &SessionId, claim: &Claim, ticket: i64) {
        if let Some(own) = self.sessions.get_mut(session) {
            let known = own.claims.get(&claim.id).map(|(_, tickets)| tickets.clone().into_inner());
            let (first, last) = known.unwrap_or((ticket, ticket));
            own.claims.insert(claim.id, (claim.key.clone(), first.min(ticket)..=last.max(ticket)));
        }
    }

    pub(super) fn forget(&mut self, session: &SessionId, claim: ClaimId) {
        if let Some(own) = self.sessions.get_mut(session) {
            own.claims.remove(&claim);
        }
    }

    /// The range of tickets that a claim may have, or `None` if it is not in the file.
    pub(super) fn tickets(
        &self,
        session: &SessionId,
        claim: ClaimId,
    ) -> Option<RangeInclusive<i64>> {
        // If another handle owns the session, it may have entered the claim with any ticket.
        let Some(own) = self.sessions.get(session) else { return Some(0..=i64::MAX) };
        own.claims.get(&claim).map(|(_, tickets)| tickets.clone())
    }

    /// The session's claims that may be in the file, or `None` if there are more than `max` or
    /// another handle opened the session.
    pub(super) fn claims_up_to(
        &self,
        session: &SessionId,
        max: usize,
    ) -> Option<Vec<(Key, ClaimId)>> {
        let own = self.sessions.get(session).filter(|own| own.claims.len() <= max)?;
        Some(own.claims.iter().map(|(id, (key, _))| (key.clone(), *id)).collect())
    }

    pub(super) fn name(&self) -> Option<&str> {
        self.peer.as_ref().map(OwnPeer::name)
    }

    pub(in super::super) fn lifeline(&self) -> Weak<Lifeline> {
        self.peer.as_ref().map(OwnPeer::lifeline).unwrap_or_default()
    }

    /// Removes this handle's peer files. All sessions that are not detached must already be closed.
    pub(in super::super) fn remove_peer(&mut self) {
        if let Some(peer) = self.peer.take() {
            peer.remove();
        }
    }
}
