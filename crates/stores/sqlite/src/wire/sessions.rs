//! Opens, renews and closes sessions, each within one transaction.
//!
//! A *session* is a lease shared by a client's claims. It ends when it expires or its process dies,
//! except that a *detached* session outlives its process.

use leasehold_core::waiter::LEASE;
use leasehold_core::{Claim, Enter, Key, Left, Place, Renewed, SessionId, Terms};
use rusqlite::params;

use super::Wire;
use super::operations::{Entered, Rejection};
use super::queue::key_of;
use crate::failure::Failure;

const MAX_ROWS_PER_SWEEP: i64 = 64;

/// Sweeps for dead sessions are spaced out, because each one reads all sessions.
const SWEEP_INTERVAL_NANOS: i64 = 1_000_000_000;

/// A session with more claims is closed by scanning the claims table.
const MAX_CLAIMS_WITHOUT_SCAN: usize = 16;

impl Wire {
    pub(in super::super) fn open_session(
        &mut self,
        now: i64,
        id: &SessionId,
        terms: &Terms,
        peer: &str,
    ) -> Result<(), Failure> {
        if now >= self.swept_until {
            self.sweep(now)?;
        }
        self.sweep_records(now, MAX_ROWS_PER_SWEEP)?;
        self.add_session(now, id, terms, peer)
    }

    /// Opens a detached session together with its only claim, and closes it if the claim is
    /// refused. The session only needs a peer file, for wake-ups, if the claim waits.
    pub(in super::super) fn enter_sole(
        &mut self,
        now: i64,
        id: &SessionId,
        terms: &Terms,
        claim: &Claim,
        enter: Enter,
    ) -> Result<Result<Entered, Rejection>, Failure> {
        self.add_session(now, id, terms, "")?;
        // The session must be registered before its claim can be.
        self.state.open(id.clone(), true);
        let entered = self.enter(now, id, claim, enter)?;
        match entered.as_ref().map(|entered| &entered.place) {
            Ok(Place::Refused(_)) => self.end_session(now, id)?,
            // Without a peer, the waiter polls.
            Ok(Place::Waiting(_)) if let Ok(peer) = self.ensure_peer() => {
                self.run("UPDATE sessions SET peer = ?2 WHERE id = ?1", [id.as_str(), &peer])?;
            }
            _ => {}
        }
        Ok(entered)
    }

    pub(in super::super) fn leave_sole(
        &mut self,
        now: i64,
        id: &SessionId,
        claim: &Claim,
    ) -> Result<Left, Failure> {
        let left = self.leave(now, id, claim)?;
        self.end_session(now, id)?;
        Ok(left)
    }

    fn add_session(
        &mut self,
        now: i64,
        id: &SessionId,
        terms: &Terms,
        peer: &str,
    ) -> Result<(), Failure> {
        let ttl = i64::try_from(terms.ttl.as_nanos()).unwrap_or(i64::MAX);
        self.run(
            "INSERT INTO sessions VALUES (?1, ?2, ?3, ?4, ?5, ?6)",
            params![
                id.as_str(),
                now.saturating_add(ttl),
                ttl,
                terms.owner.as_str(),
                peer,
                terms.detached
            ],
        )?;
        self.after.opened.push((id.clone(), terms.detached));
        Ok(())
    }

    pub(in super::super) fn renew(
        &mut self,
        now: i64,
        id: &SessionId,
        roll: &[Claim],
    ) -> Result<Renewed, Failure> {
        // Only the row decides, so a session that was marked as dead is never revived.
        let alive = self.change(
            "UPDATE sessions SET expires = ?2 + ttl WHERE id = ?1 AND expires > ?2",
            params![id.as_str(), now],
        )?;
        if alive == 0 {
            if self.grants {
                self.end_session(now, id)?;
            } else {
                // Deleting the session could grant its locks to waiters, but this transaction has
                // no reserved fencing tokens. The waiters will notice the expiry themselves.
                self.after.ended.push(id.clone());
            }
            return Ok(Renewed::Ended);
        }
        let mut lost = Vec::new();
        for claim in roll {
            if self.find(id, &claim.key, claim.id)?.is_none() {
                lost.push(claim.id);
            }
        }
        Ok(Renewed::Extended { lost })
    }

    /// Sets a waiter's session to the short lease, unless that would cut a hold short.
    ///
    /// Checking the session for holds scans all claims. Only the first call after a renewal needs
    /// the scan, because later calls extend the lease.
    pub(in super::super) fn shorten(
        &self,
        now: i64,
        id: &SessionId,
        claim: &Claim,
    ) -> Result<bool, Failure> {
        if self.find(id, &claim.key, claim.id)?.is_none_or(|found| found.held) {
            return Ok(false);
        }
        let short = now.saturating_add(i64::try_from(LEASE.as_nanos()).unwrap_or(i64::MAX));
        let changed = self.change(
            "UPDATE sessions SET expires = ?3 WHERE id = ?1 AND expires > ?2 AND (expires < ?3
                 OR NOT EXISTS (SELECT 1 FROM claims WHERE session = ?1 AND fence IS NOT NULL))",
            params![id.as_str(), now, short],
        )?;
        Ok(changed > 0)
    }

    /// Deletes a session and its claims, and grants the claims that were waiting for them.
    pub(in super::super) fn end_session(
        &mut self,
        now: i64,
        id: &SessionId,
    ) -> Result<(), Failure> {
        let known = self.change("DELETE FROM sessions WHERE id = ?1", [id.as_str()])?;
        self.after.ended.push(id.clone());
        if known == 0 {
            return Ok(());
        }
        let Some(claims) = self.state.claims_up_to(id, MAX_CLAIMS_WITHOUT_SCAN) else {
            return self.clear_claims(now);
        };
        for (key, claim) in claims {
            self.end_claim(now, id, &key, claim)?;
        }
        Ok(())
    }

    /// Deletes the claims of deleted sessions, and grants the claims that were waiting for them.
    /// This scans all claims.
    fn clear_claims(&mut self, now: i64) -> Result<(), Failure> {
        for key in self.keys_to_hand_over()? {
            self.purge_expired(now, &key)?;
            self.settle(now, &key)?;
        }
        // Uncontended claims are deleted in bulk.
        self.run("DELETE FROM claims WHERE session NOT IN (SELECT id FROM sessions)", [])
    }

    fn keys_to_hand_over(&self) -> Result<Vec<Key>, Failure> {
        let keys: Vec<String> = self.rows(
            "SELECT DISTINCT key FROM claims AS gone
             WHERE session NOT IN (SELECT id FROM sessions) AND EXISTS (
                 SELECT 1 FROM claims AS other
                 WHERE other.key = gone.key AND other.session IN (SELECT id FROM sessions)
             ) ORDER BY key",
            [],
            |row| row.get(0),
        )?;
        keys.iter().map(|key| key_of(key)).collect()
    }

    pub(super) fn expire_dead_peers(&self, now: i64) -> Result<(), Failure> {
        let sql = "SELECT DISTINCT peer FROM sessions WHERE detached = 0 AND expires > ?1";
        let peers: Vec<String> = self.rows(sql, [now], |row| row.get(0))?;
        let own = self.state.name();
        for peer in &peers {
            if own != Some(peer.as_str()) && self.directory.is_dead(peer) {
                self.expire_peer(peer)?;
            }
        }
        Ok(())
    }

    /// Expires a dead peer's sessions, except detached ones. This is final, because expired
    /// sessions cannot be renewed.
    pub(super) fn expire_peer(&self, peer: &str) -> Result<(), Failure> {
        self.run("UPDATE sessions SET expires = 0 WHERE peer = ?1 AND detached = 0", [peer])
    }

    /// Cleans up after dead processes: their sessions now, and their files after the commit. Also
    /// deletes a limited number of expired sessions.
    fn sweep(&mut self, now: i64) -> Result<(), Failure> {
        self.after.dead = self.directory.dead();
        for dead in &self.after.dead {
            self.expire_peer(&dead.peer)?;
        }
        // Usually nothing has expired. Check first, because the deletion needs a temporary table.
        let any = "SELECT EXISTS (SELECT 1 FROM sessions WHERE expires <= ?1)";
        let lapsed = if self.value(any, [now])? {
            self.change(
                "DELETE FROM sessions WHERE id IN (
                     SELECT id FROM sessions WHERE expires <= ?1 LIMIT ?2)",
                params![now, MAX_ROWS_PER_SWEEP],
            )?
        } else {
            0
        };
        if lapsed > 0 {
            self.clear_claims(now)?;
        }
        // If more remain, the next session to open continues the sweep.
        let was_last = i64::try_from(lapsed).is_ok_and(|lapsed| lapsed < MAX_ROWS_PER_SWEEP);
        self.swept_until = if was_last { now.saturating_add(SWEEP_INTERVAL_NANOS) } else { now };
        Ok(())
    }

    pub(super) fn is_alive(&self, now: i64, id: &SessionId) -> Result<bool, Failure> {
        self.value("SELECT expires > ?2 FROM sessions WHERE id = ?1", params![id.as_str(), now])
    }
}
