//! Acquires, releases and inspects locks, each within one transaction. A *claim* is one request for
//! a lock, which either holds it or waits in its queue.
//!
//! These operations mirror the in-memory [`leasehold_core::Table`], which the tests compare them
//! against.

use std::num::NonZeroU32;
use std::time::Duration;

use leasehold_core::{
    Ahead, Claim, ClaimId, Enter, Fences, Key, Left, Line, LineHead, Place, SessionId, Together,
    Waiting,
};
use rusqlite::params;

use super::queue::{ClaimRow, Head, Side, fence_of, key_of, span};
use super::{Wire, failure_of};
use crate::failure::Failure;
use crate::wake::WakeMessage;

/// How far ahead a waiter searches for a claim to watch, past detached waiters.
const MAX_DETACHED_SKIPPED: u32 = 16;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum Rejection {
    /// The session has expired or was never opened.
    NoSession,
    /// Another session has a claim with this id on this key.
    OtherSession,
    /// A queued claim has a different limit.
    Disagrees { limit: u32 },
    /// The claim no longer exists, although the request expected it to.
    NoClaim,
    /// A grant is needed, but this transaction has no reserved fencing tokens.
    NoFences,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct FoundClaim {
    ticket: i64,
    pub(super) held: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in super::super) struct Entered {
    pub(in super::super) place: Place,
    /// The processes whose exit may let the claim advance.
    pub(in super::super) watch: Vec<String>,
}

impl Entered {
    fn at(place: Place) -> Self {
        Self { place, watch: Vec::new() }
    }
}

impl Wire {
    pub(in super::super) fn enter(
        &mut self,
        now: i64,
        id: &SessionId,
        claim: &Claim,
        enter: Enter,
    ) -> Result<Result<Entered, Rejection>, Failure> {
        if !(self.grants || self.is_alive(now, id)? && self.keeps_waiting(now, claim)?) {
            return Ok(Err(Rejection::NoFences));
        }
        if !self.is_alive(now, id)? {
            self.end_session(now, id)?;
            return Ok(Err(Rejection::NoSession));
        }
        let key = &claim.key;
        let found = self.find(id, key, claim.id)?;
        let head = self.settle_for(now, claim)?;
        // The response makes these wake-ups redundant.
        self.after.outbox.retain(|outgoing| !outgoing.is_about(claim.id));
        if let Some(entry) = head.holder(claim.id) {
            if entry.session != *id {
                return Ok(Err(Rejection::OtherSession));
            }
            let place = Place::Held(fence_of(entry.fence.unwrap_or_default()));
            return Ok(Ok(Entered::at(place)));
        }
        if enter == Enter::Stay && found.is_none() {
            return Ok(Err(Rejection::NoClaim));
        }
        let ticket = if let Some(found) = found {
            found.ticket
        } else {
            if let Some(limit) = head.conflicting_limit(claim) {
                return Ok(Err(Rejection::Disagrees { limit }));
            }
            let last = match &head.next {
                Some(_) => self.last_ticket(key)?,
                None => head.holders.last().map_or(0, |entry| entry.ticket),
            };
            // If another program stored the maximum ticket, SQLite rejects the duplicate. Wrapping
            // around would put this claim ahead of the holders.
            let ticket = last.saturating_add(1);
            if head.has_room(claim) {
                let fence = self.next_fence()?;
                self.append(now, id, claim, ticket, Some(fence))?;
                return Ok(Ok(Entered::at(Place::Held(fence_of(fence)))));
            }
            if enter == Enter::Wait {
                self.append(now, id, claim, ticket, None)?;
            }
            ticket
        };
        // Do this before counting the waiters ahead, because it expires those of dead processes.
        let waits = match enter {
            Enter::Wait | Enter::Stay => Some(self.watch_targets(now, claim, ticket, &head)?),
            Enter::Try => None,
        };
        let rank = match &head.next {
            Some(next) if next.id != claim.id => self.waiters_ahead(now, key, ticket)?,
            _ => 0,
        };
        let holder = head.holders.first().map(|entry| entry.party(now));
        let ahead = Ahead::new(Some(rank), holder, false);
        if let Some((watch, recheck)) = waits {
            return Ok(Ok(Entered { place: Place::Waiting(Waiting { ahead, recheck }), watch }));
        }
        if found.is_some() {
            self.leave(now, id, claim)?;
        }
        Ok(Ok(Entered::at(Place::Refused(ahead))))
    }

    /// Returns the processes that a waiter watches, and the time until the first relevant lease
    /// expires unless it is renewed.
    ///
    /// Each waiter watches the nearest claim ahead of it, so that a process's exit wakes only one
    /// waiter. The first waiter watches all holders, because with a limit above 1, any release may
    /// let it in.
    fn watch_targets(
        &self,
        now: i64,
        claim: &Claim,
        ticket: i64,
        head: &Head,
    ) -> Result<(Vec<String>, Duration), Failure> {
        let (mut lapse, mut passed) = (i64::MAX, 0);
        let mut dead = Vec::new();
        let ahead = self.nearest(now, &claim.key, Side::Ahead, ticket, |entry| {
            if !dead.contains(&entry.peer) && self.is_orphan(entry) {
                dead.push(entry.peer.clone());
            }
            if !entry.detached && dead.contains(&entry.peer) {
                return false;
            }
            lapse = lapse.min(entry.expires);
            // A detached claim outlives its process, so it may no longer be watching the claims
            // ahead of it. Look past it, but only so far, because this read blocks all processes.
            passed += 1;
            entry.fence.is_some() || !entry.detached || passed == MAX_DETACHED_SKIPPED
        })?;
        for peer in &dead {
            self.expire_peer(peer)?;
        }
        let mut peers: Vec<String> = match ahead {
            // If the waiter ahead is in this process, its watch covers this claim too.
            Some(entry) if entry.fence.is_none() => {
                self.is_foreign(&entry).then_some(entry.peer).into_iter().collect()
            }
            _ => {
                let foreign = head.holders.iter().filter(|entry| self.is_foreign(entry));
                lapse = head.holders.iter().map(|entry| entry.expires).fold(lapse, i64::min);
                foreign.map(|entry| entry.peer.clone()).collect()
            }
        };
        peers.sort_unstable();
        peers.dedup();
        Ok((peers, span(now, lapse)))
    }

    /// Grants all claims or none. If one is rejected, the earlier grants are released in the same
    /// transaction and never become visible.
    pub(in super::super) fn enter_all(
        &mut self,
        now: i64,
        id: &SessionId,
        claims: &[Claim],
    ) -> Result<Result<Together, (usize, Rejection)>, Failure> {
        // Holds from an earlier request have older tokens, and are kept.
        let before = fence_of(self.counter.reached(self.began));
        let (mut fences, mut fresh) = (Vec::with_capacity(claims.len()), Vec::new());
        for (at, claim) in claims.iter().enumerate() {
            let entered = self.enter(now, id, claim, Enter::Try)?;
            let refused = match entered.map(|entered| entered.place) {
                Ok(Place::Held(fence)) => {
                    fences.push(fence);
                    fresh.extend((fence > before).then_some(claim));
                    continue;
                }
                Ok(Place::Refused(ahead) | Place::Waiting(Waiting { ahead, .. })) => {
                    Ok(Together::Refused { at, ahead })
                }
                Err(rejection) => Err((at, rejection)),
            };
            for claim in fresh {
                self.leave(now, id, claim)?;
            }
            return Ok(refused);
        }
        Ok(Ok(Together::Held(fences)))
    }

    pub(in super::super) fn leave(
        &mut self,
        now: i64,
        id: &SessionId,
        claim: &Claim,
    ) -> Result<Left, Failure> {
        if !self.is_alive(now, id)? {
            self.end_session(now, id)?;
            return Ok(Left::Gone);
        }
        self.after.left.push((id.clone(), claim.id));
        self.end_claim(now, id, &claim.key, claim.id)
    }

    pub(super) fn end_claim(
        &mut self,
        now: i64,
        id: &SessionId,
        key: &Key,
        claim: ClaimId,
    ) -> Result<Left, Failure> {
        let Some(FoundClaim { ticket, held }) = self.find(id, key, claim)? else {
            return Ok(Left::Gone);
        };
        self.drop_claim(now, key, ticket, held)?;
        Ok(if held { Left::Released } else { Left::Withdrawn })
    }

    /// Deletes a claim from its queue, and grants the claims that then fit.
    fn drop_claim(&mut self, now: i64, key: &Key, ticket: i64, held: bool) -> Result<(), Failure> {
        self.delete(key, ticket)?;
        if !held && let Some(next) = self.nearest(now, key, Side::Behind, ticket, |_| true)? {
            // The next claim was watching the deleted waiter, and must now watch another.
            self.notify(&next.peer, WakeMessage::Moved(next.id));
        }
        self.settle(now, key).map(drop)
    }

    pub(in super::super) fn amend(
        &mut self,
        now: i64,
        id: &SessionId,
        claim: &Claim,
    ) -> Result<bool, Failure> {
        let key = &claim.key;
        let Some(held) = self.held(now, id, key, &claim.id)? else {
            return Ok(false);
        };
        let units = held.share.units.min(claim.units());
        self.run(
            "UPDATE claims SET note = ?3, units = ?4 WHERE key = ?1 AND ticket = ?2",
            params![key.as_str(), held.ticket, claim.note.as_str(), units],
        )?;
        self.settle(now, key)?;
        Ok(true)
    }

    /// Takes spare fencing tokens for a hold. Returns `None` if the claim is not held, or if the
    /// tokens are too far ahead of the clock.
    pub(in super::super) fn reserve(
        &mut self,
        now: i64,
        id: &SessionId,
        claim: &Claim,
        count: NonZeroU32,
    ) -> Result<Option<Fences>, Failure> {
        if self.held(now, id, &claim.key, &claim.id)?.is_none() {
            return Ok(None);
        }
        let Some(count) = self.counter.spare(self.began, count) else { return Ok(None) };
        let first = fence_of(self.next_fences(count.get())?);
        Ok(Some(Fences { first, count }))
    }

    pub(super) fn held(
        &mut self,
        now: i64,
        id: &SessionId,
        key: &Key,
        claim: &ClaimId,
    ) -> Result<Option<ClaimRow>, Failure> {
        if !self.is_alive(now, id)? {
            self.end_session(now, id)?;
            return Ok(None);
        }
        let head = self.settle(now, key)?;
        Ok(head.holder(*claim).filter(|entry| entry.session == *id).cloned())
    }

    pub(in super::super) fn revoke(
        &mut self,
        now: i64,
        key: &Key,
        claim: &ClaimId,
    ) -> Result<bool, Failure> {
        let (line, _) = self.first_claims(now, key, usize::MAX)?;
        self.force_remove(now, key, line.into_iter().find(|entry| entry.id == *claim))
    }

    pub(in super::super) fn revoke_waiter(
        &mut self,
        now: i64,
        key: &Key,
        claim: &ClaimId,
    ) -> Result<bool, Failure> {
        let (line, _) = self.first_claims(now, key, usize::MAX)?;
        let waiter = line.into_iter().find(|entry| entry.id == *claim && entry.fence.is_none());
        self.force_remove(now, key, waiter)
    }

    fn force_remove(
        &mut self,
        now: i64,
        key: &Key,
        entry: Option<ClaimRow>,
    ) -> Result<bool, Failure> {
        let Some(entry) = entry else { return Ok(false) };
        self.drop_claim(now, key, entry.ticket, entry.fence.is_some())?;
        self.notify(&entry.peer, WakeMessage::Disturbed(entry.session));
        self.notify(&entry.peer, WakeMessage::Moved(entry.id));
        Ok(true)
    }

    pub(in super::super) fn inspect(&mut self, now: i64, key: &Key) -> Result<Line, Failure> {
        Ok(self.head(now, key, usize::MAX)?.line)
    }

    /// Returns a key's first `max` holders and first `max` waiters, and counts the rest. The
    /// count of remaining waiters includes dead ones.
    pub(in super::super) fn head(
        &mut self,
        now: i64,
        key: &Key,
        max: usize,
    ) -> Result<LineHead, Failure> {
        let (living, read) = self.first_claims(now, key, max)?;
        let all: u32 = self.value("SELECT count(*) FROM claims WHERE key = ?1", [key.as_str()])?;
        let mut head = to_line(now, &living).head(max);
        head.more_waiters += (all as usize).saturating_sub(read);
        Ok(head)
    }

    /// Whether the key has a waiter, dead or alive. Holders come first in a queue, so checking the
    /// last claim is enough.
    pub(in super::super) fn is_awaited(&self, key: &Key) -> Result<bool, Failure> {
        let sql = "SELECT fence IS NULL FROM claims WHERE key = ?1 ORDER BY ticket DESC LIMIT 1";
        self.value(sql, [key.as_str()])
    }

    /// Lists the keys that are in use or, with `awaited`, only those with waiters.
    pub(in super::super) fn keys(
        &mut self,
        now: i64,
        prefix: &str,
        awaited: bool,
    ) -> Result<Vec<Key>, Failure> {
        self.expire_dead_peers(now)?;
        let mut statement = self
            .conn
            .prepare_cached(
                "SELECT DISTINCT c.key FROM claims c
                 WHERE c.key >= ?1 AND (c.fence IS NULL OR NOT ?3)
                   AND EXISTS (SELECT 1 FROM sessions s WHERE s.id = c.session AND s.expires > ?2)
                 ORDER BY c.key",
            )
            .map_err(failure_of)?;
        let mut rows = statement.query(params![prefix, now, awaited]).map_err(failure_of)?;
        let mut keys = Vec::new();
        // Keys with this prefix are contiguous and sort right after it.
        while let Some(row) = rows.next().map_err(failure_of)? {
            let key: String = row.get(0).map_err(failure_of)?;
            if !key.starts_with(prefix) {
                break;
            }
            keys.push(key_of(&key)?);
        }
        Ok(keys)
    }

    pub(super) fn find(
        &self,
        id: &SessionId,
        key: &Key,
        claim: ClaimId,
    ) -> Result<Option<FoundClaim>, Failure> {
        let Some(tickets) = self.state.tickets(id, claim) else { return Ok(None) };
        let (first, last) = tickets.into_inner();
        self.row(
            "SELECT ticket, fence IS NOT NULL FROM claims
             WHERE key = ?1 AND ticket BETWEEN ?2 AND ?3 AND id = ?4 AND session = ?5",
            params![key.as_str(), first, last, claim.as_bytes(), id.as_str()],
            |row| Ok(FoundClaim { ticket: row.get(0)?, held: row.get(1)? }),
        )
    }
}

fn to_line(now: i64, line: &[ClaimRow]) -> Line {
    let parties = |holds: bool| {
        let side = line.iter().filter(|entry| entry.fence.is_some() == holds);
        side.map(|entry| entry.party(now)).collect()
    };
    Line::new(parties(true), parties(false))
}
