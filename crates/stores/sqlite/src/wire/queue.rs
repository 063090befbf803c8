//! Reads and updates a key's queue of claims (lock requests) inside a transaction. A claim is
//! granted once its units, plus those ahead of it, fit within the limit.
//!
//! A queue is only read up to its first waiter, because later claims cannot affect earlier ones.
//! The cost of a grant or release is therefore independent of the number of waiters.

use std::collections::HashMap;
use std::time::Duration;

use leasehold_core::line::{Share, disagreement, holders};
use leasehold_core::{Claim, ClaimId, Fence, Key, Note, Party, SessionId};
use leasehold_store::error::ErrorKind;
use rusqlite::{Row, params};

use super::{LongQueues, Wire, failure_of};
use crate::failure::Failure;
use crate::wake::{OutgoingWake, WakeMessage};

const MAX_WAITER_COUNT: u32 = 1000;

/// How long to remember that a queue has `MAX_WAITER_COUNT` waiters. Lower counts are not cached.
const WAITER_COUNT_TTL_NANOS: i64 = 1_000_000_000;

/// A queued claim, joined with its session.
#[derive(Debug, Clone)]
pub(super) struct ClaimRow {
    pub(super) ticket: i64,
    pub(super) id: ClaimId,
    pub(super) session: SessionId,
    pub(super) share: Share,
    pub(super) note: Note,
    pub(super) entered: i64,
    /// Set when the claim is granted, and never changed.
    pub(super) fence: Option<i64>,
    pub(super) granted: Option<i64>,
    /// When the session expires, or 0 if it no longer exists.
    pub(super) expires: i64,
    pub(super) owner: Note,
    pub(super) peer: String,
    pub(super) detached: bool,
}

#[derive(Debug)]
pub(super) struct Head {
    pub(super) holders: Vec<ClaimRow>,
    pub(super) next: Option<ClaimRow>,
}

impl Head {
    pub(super) fn holder(&self, id: ClaimId) -> Option<&ClaimRow> {
        self.holders.iter().find(|entry| entry.id == id)
    }

    /// Checking the holders is enough, because a claim with a conflicting limit never enters the
    /// queue.
    pub(super) fn conflicting_limit(&self, claim: &Claim) -> Option<u32> {
        disagreement(self.holders.iter().map(|entry| entry.share), claim.limit())
    }

    pub(super) fn has_room(&self, claim: &Claim) -> bool {
        self.next.is_none() && self.fits(claim)
    }

    fn fits(&self, claim: &Claim) -> bool {
        let shares = self.holders.iter().map(|entry| entry.share);
        holders(shares.chain([Share::from(claim)])) > self.holders.len()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Ahead,
    Behind,
}

/// Selects a queue's claims with their sessions. The caller appends the start and the order.
macro_rules! read_claims {
    ($rest:literal) => {
        concat!(
            "SELECT c.ticket, c.id, c.session, c.units, c.\"limit\", c.note, c.entered, c.fence, c.granted,
                    coalesce(s.expires, 0), coalesce(s.owner, ''), coalesce(s.peer, ''),
                    coalesce(s.detached, 1)
             FROM claims c LEFT JOIN sessions s ON s.id = c.session WHERE c.key = ?1 ",
            $rest
        )
    };
}

pub(super) const SELECT_QUEUE: &str = read_claims!("ORDER BY c.ticket");

impl Wire {
    /// Deletes the dead claims at the front of a queue, and grants those that now fit.
    pub(super) fn settle(&mut self, now: i64, key: &Key) -> Result<Head, Failure> {
        let mut head = loop {
            let (head, lapsed) = self.read_head(now, key)?;
            for entry in &lapsed {
                self.delete(key, entry.ticket)?;
            }
            // This claim may now be the first waiter, which has to watch the holders.
            if let Some(next) = &head.next
                && lapsed.iter().any(|entry| entry.fence.is_none())
            {
                self.notify(&next.peer, WakeMessage::Moved(next.id));
            }
            let orphan = head.holders.iter().find(|entry| self.is_orphan(entry));
            match orphan.map(|entry| entry.peer.clone()) {
                Some(peer) => self.expire_peer(&peer)?,
                None => break head,
            }
        };
        let mut granted = false;
        for entry in head.holders.iter_mut().filter(|entry| entry.fence.is_none()) {
            self.grant(now, key, entry)?;
            granted = true;
        }
        // The first waiter only watched the claim directly ahead. That claim is now one of several
        // holders, and the waiter must watch them all.
        if let Some(next) = &head.next
            && granted
            && head.holders.len() > 1
        {
            self.notify(&next.peer, WakeMessage::Moved(next.id));
        }
        Ok(head)
    }

    /// Like `settle`, but also removes dead processes' waiters that would keep the new `claim` from
    /// taking free units.
    pub(super) fn settle_for(&mut self, now: i64, claim: &Claim) -> Result<Head, Failure> {
        loop {
            let head = self.settle(now, &claim.key)?;
            match self.dead_blocking_peer(&head, claim) {
                Some(peer) => self.expire_peer(peer)?,
                None => return Ok(head),
            }
        }
    }

    /// Returns the first waiter's peer if it is dead and `claim` would fit without it.
    fn dead_blocking_peer<'a>(&self, head: &'a Head, claim: &Claim) -> Option<&'a str> {
        let next = head.next.as_ref().filter(|_| head.fits(claim))?;
        self.is_orphan(next).then_some(next.peer.as_str())
    }

    /// Whether the claim has to wait and [`Wire::settle_for`] would change nothing.
    pub(super) fn keeps_waiting(&self, now: i64, claim: &Claim) -> Result<bool, Failure> {
        let (head, lapsed) = self.read_head(now, &claim.key)?;
        let holds = |entry: &ClaimRow| entry.fence.is_some() && !self.is_orphan(entry);
        let stays = lapsed.is_empty() && head.holders.iter().all(holds) && !head.has_room(claim);
        Ok(stays && self.dead_blocking_peer(&head, claim).is_none())
    }

    /// Returns the live claims at the front of a queue, and the expired ones found among them.
    fn read_head(&self, now: i64, key: &Key) -> Result<(Head, Vec<ClaimRow>), Failure> {
        let mut statement = self.conn.prepare_cached(SELECT_QUEUE).map_err(failure_of)?;
        let mut rows = statement.query_map([key.as_str()], entry).map_err(failure_of)?;
        let (mut living, mut lapsed, mut failed) = (Vec::new(), Vec::new(), Ok(()));
        // `holders` reads claims until one does not fit.
        let fitting = holders(std::iter::from_fn(|| {
            loop {
                match rows.next()? {
                    Ok(entry) if entry.expires <= now => lapsed.push(entry),
                    Ok(entry) => {
                        let share = entry.share;
                        living.push(entry);
                        return Some(share);
                    }
                    Err(error) => {
                        failed = Err(failure_of(error));
                        return None;
                    }
                }
            }
        }));
        failed?;
        let next = if living.len() > fitting { living.pop() } else { None };
        Ok((Head { holders: living, next }, lapsed))
    }

    /// Deletes all of a queue's expired claims, and wakes the claim behind each deleted waiter,
    /// because it was watching that waiter.
    pub(super) fn purge_expired(&mut self, now: i64, key: &Key) -> Result<(), Failure> {
        let mut moved_up = false;
        for entry in self.rows(SELECT_QUEUE, [key.as_str()], entry)? {
            if entry.expires <= now {
                self.delete(key, entry.ticket)?;
                moved_up |= entry.fence.is_none();
                continue;
            }
            if moved_up && entry.fence.is_none() {
                self.notify(&entry.peer, WakeMessage::Moved(entry.id));
                moved_up = false;
            }
        }
        Ok(())
    }

    /// Lists a queue's live claims up to its `max`th waiter, skipping those of dead processes.
    /// Also returns the number of rows read. This serves operator commands.
    pub(super) fn first_claims(
        &mut self,
        now: i64,
        key: &Key,
        max: usize,
    ) -> Result<(Vec<ClaimRow>, usize), Failure> {
        loop {
            self.settle(now, key)?;
            let (living, read) = self.read_first(now, key, max)?;
            let orphans = living.iter().filter(|entry| self.is_orphan(entry));
            let mut orphans: Vec<String> = orphans.map(|entry| entry.peer.clone()).collect();
            if orphans.is_empty() {
                return Ok((living, read));
            }
            orphans.dedup();
            for peer in &orphans {
                self.expire_peer(peer)?;
            }
        }
    }

    fn read_first(
        &self,
        now: i64,
        key: &Key,
        max: usize,
    ) -> Result<(Vec<ClaimRow>, usize), Failure> {
        let mut statement = self.conn.prepare_cached(SELECT_QUEUE).map_err(failure_of)?;
        let rows = statement.query_map([key.as_str()], entry).map_err(failure_of)?;
        let (mut living, mut read, mut waiting) = (Vec::new(), 0, 0);
        for row in rows {
            let entry = row.map_err(failure_of)?;
            read += 1;
            if entry.expires <= now {
                continue;
            }
            waiting += usize::from(entry.fence.is_none());
            living.push(entry);
            if waiting == max {
                break;
            }
        }
        Ok((living, read))
    }

    pub(super) fn nearest(
        &self,
        now: i64,
        key: &Key,
        side: Side,
        ticket: i64,
        mut wanted: impl FnMut(&ClaimRow) -> bool,
    ) -> Result<Option<ClaimRow>, Failure> {
        let sql = match side {
            Side::Ahead => read_claims!("AND c.ticket < ?2 ORDER BY c.ticket DESC"),
            Side::Behind => read_claims!("AND c.ticket > ?2 ORDER BY c.ticket"),
        };
        let mut statement = self.conn.prepare_cached(sql).map_err(failure_of)?;
        let mut rows =
            statement.query_map(params![key.as_str(), ticket], entry).map_err(failure_of)?;
        rows.find(|row| row.as_ref().map_or(true, |it| it.expires > now && wanted(it)))
            .transpose()
            .map_err(failure_of)
    }

    /// Counts the live waiters ahead of `ticket`, up to 1,000. A count of 1,000 is cached for a
    /// second, or 10,000 simultaneous checks would keep the file busy for a minute.
    pub(super) fn waiters_ahead(
        &mut self,
        now: i64,
        key: &Key,
        ticket: i64,
    ) -> Result<u32, Failure> {
        if now.saturating_sub(self.long_queues.since) >= WAITER_COUNT_TTL_NANOS {
            self.long_queues = LongQueues { since: now, tickets: HashMap::new() };
        }
        if self.long_queues.tickets.get(key).is_some_and(|first| *first <= ticket) {
            return Ok(MAX_WAITER_COUNT);
        }
        let count: u32 = self.value(
            "SELECT count(*) FROM (SELECT 1 FROM claims c JOIN sessions s ON s.id = c.session
             WHERE c.key = ?1 AND c.ticket < ?2 AND c.fence IS NULL AND s.expires > ?3 LIMIT ?4)",
            params![key.as_str(), ticket, now, MAX_WAITER_COUNT],
        )?;
        if count >= MAX_WAITER_COUNT {
            self.long_queues.tickets.insert(key.clone(), ticket);
        }
        Ok(count)
    }

    pub(super) fn last_ticket(&self, key: &Key) -> Result<i64, Failure> {
        self.value("SELECT coalesce(max(ticket), 0) FROM claims WHERE key = ?1", [key.as_str()])
    }

    /// Whether a claim's process is known to be dead. Always false for this handle's sessions, and
    /// for detached sessions, which outlive their process.
    pub(super) fn is_orphan(&self, entry: &ClaimRow) -> bool {
        self.is_foreign(entry) && self.directory.is_dead(&entry.peer)
    }

    /// Whether the claim's lifetime is tied to another process.
    pub(super) fn is_foreign(&self, entry: &ClaimRow) -> bool {
        !entry.detached && self.state.name() != Some(entry.peer.as_str())
    }

    pub(super) fn delete(&self, key: &Key, ticket: i64) -> Result<(), Failure> {
        let row = params![key.as_str(), ticket];
        self.run("DELETE FROM claims WHERE key = ?1 AND ticket = ?2", row)
    }

    /// A claim with a fencing token is inserted as granted.
    pub(super) fn append(
        &mut self,
        now: i64,
        session: &SessionId,
        claim: &Claim,
        ticket: i64,
        fence: Option<i64>,
    ) -> Result<(), Failure> {
        self.run(
            "INSERT INTO claims VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10)",
            params![
                claim.key.as_str(),
                ticket,
                claim.id.as_bytes(),
                session.as_str(),
                claim.units(),
                claim.limit(),
                claim.note.as_str(),
                now,
                fence,
                fence.map(|_| now)
            ],
        )?;
        self.state.remember(session, claim, ticket);
        // A late request may re-add a claim that was released earlier in this transaction, so the
        // commit must not forget it.
        self.after.left.retain(|(left_by, left)| (left_by, *left) != (session, claim.id));
        Ok(())
    }

    fn grant(&mut self, now: i64, key: &Key, entry: &mut ClaimRow) -> Result<(), Failure> {
        let fence = self.next_fence()?;
        self.run(
            "UPDATE claims SET fence = ?3, granted = ?4 WHERE key = ?1 AND ticket = ?2",
            params![key.as_str(), entry.ticket, fence, now],
        )?;
        entry.fence = Some(fence);
        entry.granted = Some(now);
        self.notify(&entry.peer, WakeMessage::Granted(entry.id, fence_of(fence)));
        Ok(())
    }

    pub(super) fn notify(&mut self, peer: &str, message: WakeMessage) {
        self.after.outbox.push(OutgoingWake { peer: peer.to_owned(), message });
    }
}

impl ClaimRow {
    pub(super) fn party(&self, now: i64) -> Party {
        let mut party = Party::new(self.share.units, self.share.limit);
        party.claim = Some(self.id);
        (party.owner, party.note) = (self.owner.clone(), self.note.clone());
        party.fence = self.fence.map(fence_of);
        party.age = Some(span(self.granted.unwrap_or(self.entered), now));
        party.left = Some(span(now, self.expires));
        party
    }
}

/// Fencing tokens start at 1 and fit in an `i64`.
pub(super) fn fence_of(number: i64) -> Fence {
    Fence::new(number.unsigned_abs())
}

pub(super) fn span(from: i64, to: i64) -> Duration {
    Duration::from_nanos(u64::try_from(to.saturating_sub(from)).unwrap_or(0))
}

fn entry(row: &Row<'_>) -> rusqlite::Result<ClaimRow> {
    let text = |column: usize| row.get_ref(column)?.as_str().map_err(rusqlite::Error::from);
    // An invalid note or owner must not make the queue unusable.
    let note = |column: usize| text(column).ok().and_then(|text| Note::new(text).ok());
    Ok(ClaimRow {
        ticket: row.get(0)?,
        id: ClaimId::from_random(row.get(1)?),
        session: SessionId::new(text(2)?),
        share: Share { units: row.get(3)?, limit: row.get(4)? },
        note: note(5).unwrap_or_default(),
        entered: row.get(6)?,
        fence: row.get(7)?,
        granted: row.get(8)?,
        expires: row.get(9)?,
        owner: note(10).unwrap_or_default(),
        peer: row.get(11)?,
        detached: row.get(12)?,
    })
}

pub(super) fn key_of(text: &str) -> Result<Key, Failure> {
    Key::new(text).map_err(|error| {
        Failure::new(ErrorKind::Corrupt, "the file contains a key that leasehold did not write")
            .because(error)
    })
}
