//! A whole lock store as a plain data structure: sessions, records, and one queue of claims (lock
//! requests) per key.
//!
//! It backs the in-memory store, and is the reference that tests compare other stores against. The
//! caller passes in the time, which must never go backwards.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::num::NonZeroU32;
use std::time::Duration;

use crate::line::{self, Share};
use crate::place::{Ahead, Left, Line, Party, Place, Renewed, Together, Waiting};
use crate::rate::{Order, Taken};
use crate::record::{Provided, Record, Version, Written};
use crate::{Claim, ClaimId, Enter, Fence, Fences, Key, Moment, SessionId, Terms, waiter};

const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Below this many records, expired ones stay until they are read.
const MIN_SWEEP_SIZE: usize = 64;

/// All sessions, queues and records of one store.
#[derive(Debug, Default)]
pub struct Table {
    sessions: HashMap<SessionId, Session>,
    queues: BTreeMap<Key, Vec<Entry>>,
    records: HashMap<Key, KeptRecord>,
    /// The record count at which a write sweeps out expired records.
    sweep_from: usize,
    last_fence: u64,
    last_version: u64,
    woken: Vec<ClaimId>,
}

#[derive(Debug)]
struct KeptRecord {
    written: Written,
    until: Moment,
}

#[derive(Debug)]
struct Session {
    terms: Terms,
    expires: Moment,
    claims: BTreeMap<ClaimId, Key>,
}

#[derive(Debug)]
struct Entry {
    claim: Claim,
    session: SessionId,
    entered: Moment,
    /// Set on grant and never changed.
    grant: Option<Grant>,
}

#[derive(Debug, Clone, Copy)]
struct Grant {
    fence: Fence,
    at: Moment,
}

/// Why a claim cannot enter the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NoEntry {
    /// The session expired or was never opened.
    #[error("the session expired or was never opened")]
    NoSession,
    /// A claim in the queue has a different limit.
    #[error("a holder or waiter has a limit of {limit}")]
    Disagrees {
        /// That claim's limit.
        limit: u32,
    },
    /// The claim used [`Enter::Stay`] but is not in the queue.
    #[error("the request has expired, or was released or broken")]
    NoClaim,
}

impl Table {
    /// Creates an empty table whose first fencing token is greater than `last_fence`.
    #[must_use]
    pub fn new(last_fence: u64) -> Self {
        Self { last_fence, ..Self::default() }
    }

    /// Drops all sessions and claims, like a crashed server that kept them only in memory. Records
    /// are kept, and the next fencing token is greater than `last_fence`.
    pub fn forget(&mut self, last_fence: u64) {
        let (records, last_version) = (std::mem::take(&mut self.records), self.last_version);
        *self = Self { records, last_version, ..Self::new(last_fence) };
    }

    /// Makes the next fencing token greater than `floor`, and returns the number that it will
    /// exceed.
    pub fn raise_fences(&mut self, floor: u64) -> u64 {
        self.last_fence = self.last_fence.max(floor);
        self.last_fence
    }

    /// Opens a session. The id must be new.
    pub fn open(&mut self, now: Moment, id: SessionId, terms: Terms) {
        let expires = now + terms.ttl;
        self.sessions.insert(id, Session { terms, expires, claims: BTreeMap::new() });
    }

    /// Extends an unexpired session, and returns the claims in `roll` that it no longer has.
    pub fn renew(&mut self, now: Moment, id: &SessionId, roll: &[ClaimId]) -> Renewed {
        let Some(session) = self.live(now, id) else {
            return Renewed::Ended;
        };
        session.expires = now + session.terms.ttl;
        let lost =
            roll.iter().copied().filter(|claim| !session.claims.contains_key(claim)).collect();
        Renewed::Extended { lost }
    }

    /// Sets a waiting claim's session to expire after the [short lease](crate::waiter), and returns
    /// whether that shortened it. A session with a hold can only be extended.
    pub fn shorten(&mut self, now: Moment, id: &SessionId, claim: &Claim) -> bool {
        let Some(session) = self.sessions.get_mut(id).filter(|it| it.expires > now) else {
            return false;
        };
        let holds = |(id, key): (&ClaimId, &Key)| {
            let mut line = self.queues.get(key).into_iter().flatten();
            line.any(|entry| entry.claim.id == *id && entry.grant.is_some())
        };
        let (before, short) = (session.expires, now + waiter::LEASE);
        if session.claims.get_key_value(&claim.id).is_some_and(|it| !holds(it))
            && (before < short || !session.claims.iter().any(holds))
        {
            session.expires = short;
        }
        session.expires < before
    }

    /// Closes a session and removes all its claims.
    pub fn close(&mut self, now: Moment, id: &SessionId) {
        let Some(session) = self.sessions.remove(id) else {
            return;
        };
        let keys: BTreeSet<Key> = session.claims.into_values().collect();
        for key in keys {
            self.settle(now, &key);
        }
    }

    /// Adds a claim to the queue, or returns its existing position.
    ///
    /// # Errors
    ///
    /// Fails if the session expired or was never opened, if a new claim's limit conflicts with a
    /// claim ahead of it, or if a claim that should [stay](Enter::Stay) is gone.
    pub fn enter(
        &mut self,
        now: Moment,
        id: &SessionId,
        claim: &Claim,
        enter: Enter,
    ) -> Result<Place, NoEntry> {
        let session = self.live(now, id).ok_or(NoEntry::NoSession)?;
        if !session.claims.contains_key(&claim.id) {
            self.settle(now, &claim.key);
            if enter == Enter::Stay {
                return Err(NoEntry::NoClaim);
            }
            let line = self.queues.get(&claim.key).into_iter().flatten();
            let shares = line.map(|entry| Share::from(&entry.claim));
            if let Some(limit) = line::disagreement(shares, claim.limit()) {
                return Err(NoEntry::Disagrees { limit });
            }
            let entry =
                Entry { claim: claim.clone(), session: id.clone(), entered: now, grant: None };
            let session = self.live(now, id).ok_or(NoEntry::NoSession)?;
            session.claims.insert(claim.id, claim.key.clone());
            // Most queues have one claim, and a `Vec` would allocate four.
            let line = self.queues.entry(claim.key.clone());
            line.or_insert_with(|| Vec::with_capacity(1)).push(entry);
        }
        self.settle(now, &claim.key);
        let line = self.queues.get(&claim.key).map_or(&[][..], Vec::as_slice);
        let Some(at) = line.iter().position(|entry| entry.claim.id == claim.id) else {
            // The caller broke the contract by reusing a claim id for another key.
            return Err(NoEntry::NoSession);
        };
        if let Some(grant) = line[at].grant {
            self.woken.retain(|woken| *woken != claim.id);
            return Ok(Place::Held(grant.fence));
        }
        let held = line.iter().filter(|entry| entry.grant.is_some()).count();
        let ahead = Ahead {
            rank: Some(u32::try_from(at - held).unwrap_or(u32::MAX)),
            holder: line.first().map(|entry| self.party(now, entry)),
            foreign: false,
            record: None,
        };
        if enter == Enter::Try {
            self.leave(now, id, claim);
            return Ok(Place::Refused(ahead));
        }
        let recheck = self
            .next_expiry_in(now, &claim.key)
            .map_or(POLL_INTERVAL, |lapse| lapse.min(POLL_INTERVAL));
        Ok(Place::Waiting(Waiting { ahead, recheck }))
    }

    /// Grants all the claims, which must be on different keys, or queues none of them.
    ///
    /// # Errors
    ///
    /// Fails like [`Table::enter`], and includes the index of the claim.
    pub fn enter_all(
        &mut self,
        now: Moment,
        id: &SessionId,
        claims: &[Claim],
    ) -> Result<Together, (usize, NoEntry)> {
        let (mut fences, mut fresh) = (Vec::with_capacity(claims.len()), Vec::new());
        for (at, claim) in claims.iter().enumerate() {
            let known = self.live(now, id).is_some_and(|it| it.claims.contains_key(&claim.id));
            let entered = match self.enter(now, id, claim, Enter::Try) {
                Ok(Place::Held(fence)) => {
                    fences.push(fence);
                    fresh.extend((!known).then_some(claim));
                    continue;
                }
                Ok(Place::Refused(ahead) | Place::Waiting(Waiting { ahead, .. })) => {
                    Ok(Together::Refused { at, ahead })
                }
                Err(rejection) => Err((at, rejection)),
            };
            // No other client ran during this step, so it is as if the claims never entered.
            for claim in fresh {
                self.leave(now, id, claim);
            }
            return entered;
        }
        Ok(Together::Held(fences))
    }

    /// Removes a holding or waiting claim.
    pub fn leave(&mut self, now: Moment, id: &SessionId, claim: &Claim) -> Left {
        let Some(session) = self.live(now, id) else {
            return Left::Gone;
        };
        if session.claims.remove(&claim.id).is_none() {
            return Left::Gone;
        }
        let held = self.queues.get(&claim.key).is_some_and(|line| {
            line.iter().any(|entry| entry.claim.id == claim.id && entry.grant.is_some())
        });
        self.settle(now, &claim.key);
        if held { Left::Released } else { Left::Withdrawn }
    }

    /// Changes a hold's note and reduces its units, then grants the claims that now fit. Returns
    /// `false` if the claim does not hold.
    pub fn amend(&mut self, now: Moment, id: &SessionId, claim: &Claim) -> bool {
        if self.live(now, id).is_none() {
            return false;
        }
        self.settle(now, &claim.key);
        let line = self.queues.get_mut(&claim.key).into_iter().flatten();
        let mut ours = line.filter(|entry| entry.claim.id == claim.id && entry.session == *id);
        let Some(entry) = ours.next().filter(|entry| entry.grant.is_some()) else {
            return false;
        };
        let units = claim.units().try_into().unwrap_or(NonZeroU32::MIN);
        entry.claim = entry.claim.amended(claim.note.clone(), units);
        self.settle(now, &claim.key);
        true
    }

    /// Reserves `count` fencing tokens for a hold. Returns `None` if the claim does not hold.
    pub fn reserve(
        &mut self,
        now: Moment,
        id: &SessionId,
        claim: &Claim,
        count: NonZeroU32,
    ) -> Option<Fences> {
        self.settle(now, &claim.key);
        if !self.holds(now, id, claim) {
            return None;
        }
        let first = Fence::new(self.last_fence + 1);
        self.last_fence += u64::from(count.get());
        Some(Fences { first, count })
    }

    /// Returns a key's record, unless it has expired.
    pub fn read(&mut self, now: Moment, key: &Key) -> Option<Written> {
        let kept = self.records.get(key)?;
        if kept.until > now {
            return Some(kept.written.clone());
        }
        self.records.remove(key);
        None
    }

    /// Returns the keys under `prefix` that have a record, each with its remaining retention time.
    #[must_use]
    pub fn records(&self, now: Moment, prefix: &str) -> Vec<(Key, Duration)> {
        let all = self.records.iter().filter(|(_, kept)| kept.until > now);
        let own = all.filter(|(key, _)| key.as_str().starts_with(prefix));
        own.map(|(key, kept)| (key.clone(), kept.until.since(now))).collect()
    }

    /// Takes permits from the meter in a key's record. `wall` is the time since 1970.
    pub fn take(&mut self, now: Moment, key: &Key, order: &Order, wall: Duration) -> Taken {
        let written = self.read(now, key);
        let value = written.as_ref().map(|written| &*written.value);
        let Some((drawn, record)) = order.fill(value, wall) else { return Taken::Apart };
        if let Some(record) = record {
            let version = written.map(|written| written.version);
            self.write(now, key, Provided::Unchanged(version), &record);
        }
        Taken::Drawn(drawn)
    }

    /// Writes a key's record if the `provided` condition is met, and returns whether it was.
    pub fn write(
        &mut self,
        now: Moment,
        key: &Key,
        provided: Provided<'_>,
        record: &Record,
    ) -> bool {
        let is_met = match provided {
            Provided::Unchanged(version) => {
                self.read(now, key).map(|written| written.version) == version
            }
            Provided::Held(id, claim) => {
                self.settle(now, key);
                claim.key == *key && self.holds(now, id, claim)
            }
        };
        if is_met {
            self.last_version += 1;
            let version = Version::new(self.last_version);
            let written = Written { value: record.value().into(), version };
            self.records.insert(key.clone(), KeptRecord { written, until: now + record.keep() });
            if self.records.len() >= self.sweep_from {
                self.records.retain(|_, kept| kept.until > now);
                self.sweep_from = MIN_SWEEP_SIZE.max(self.records.len() * 2);
            }
        }
        is_met
    }

    /// Forcibly removes another client's claim on `key`. Returns its session if the claim existed.
    pub fn revoke(&mut self, now: Moment, key: &Key, claim: ClaimId) -> Option<SessionId> {
        self.settle(now, key);
        let entry = self.queues.get(key)?.iter().find(|entry| entry.claim.id == claim)?;
        let owner = entry.session.clone();
        self.sessions.get_mut(&owner)?.claims.remove(&claim);
        self.settle(now, key);
        Some(owner)
    }

    /// Like [`Table::revoke`], but does nothing if the claim holds.
    pub fn revoke_waiter(&mut self, now: Moment, key: &Key, claim: ClaimId) -> Option<SessionId> {
        self.settle(now, key);
        let entry = self.queues.get(key)?.iter().find(|entry| entry.claim.id == claim)?;
        if entry.grant.is_some() { None } else { self.revoke(now, key, claim) }
    }

    /// Returns a key's holders and waiters.
    pub fn inspect(&mut self, now: Moment, key: &Key) -> Line {
        self.settle(now, key);
        let mut seen = Line::default();
        for entry in self.queues.get(key).into_iter().flatten() {
            let side = if entry.grant.is_some() { &mut seen.holders } else { &mut seen.waiters };
            side.push(self.party(now, entry));
        }
        seen
    }

    /// Returns whether any claim is waiting for the key, even one whose session has expired.
    #[must_use]
    pub fn is_awaited(&self, key: &Key) -> bool {
        // Holders are a prefix of the queue, so checking the last claim is enough.
        let line = self.queues.get(key).map(Vec::as_slice);
        matches!(line, Some([.., Entry { grant: None, .. }]))
    }

    /// Returns the keys under `prefix` that have a holder or waiter, in sorted order.
    pub fn keys(&mut self, now: Moment, prefix: &str) -> Vec<Key> {
        let named: Vec<Key> =
            self.queues.keys().filter(|key| key.as_str().starts_with(prefix)).cloned().collect();
        named
            .into_iter()
            .filter(|key| {
                self.settle(now, key);
                self.queues.contains_key(key)
            })
            .collect()
    }

    /// Returns the claims that were granted since the last call as a side effect of other requests.
    /// Their waiters should be notified.
    pub fn take_woken(&mut self) -> Vec<ClaimId> {
        std::mem::take(&mut self.woken)
    }

    fn next_expiry_in(&self, now: Moment, key: &Key) -> Option<Duration> {
        let line = self.queues.get(key)?;
        line.iter()
            .filter_map(|entry| self.sessions.get(&entry.session))
            .map(|session| session.expires.since(now))
            .min()
    }

    /// Whether this session's claim holds. Call [`Table::settle`] first.
    fn holds(&mut self, now: Moment, id: &SessionId, claim: &Claim) -> bool {
        self.live(now, id).is_some()
            && self.queues.get(&claim.key).into_iter().flatten().any(|entry| {
                entry.claim.id == claim.id && entry.session == *id && entry.grant.is_some()
            })
    }

    fn live(&mut self, now: Moment, id: &SessionId) -> Option<&mut Session> {
        if self.sessions.get(id)?.expires <= now {
            self.close(now, id);
            return None;
        }
        self.sessions.get_mut(id)
    }

    /// Removes all expired claims from the key's queue in one step, and grants those that now fit.
    fn settle(&mut self, now: Moment, key: &Key) {
        let Some(line) = self.queues.get_mut(key) else {
            return;
        };
        line.retain(|entry| {
            self.sessions.get(&entry.session).is_some_and(|session| {
                session.expires > now && session.claims.contains_key(&entry.claim.id)
            })
        });
        let fitting = line::holders(line.iter().map(|entry| Share::from(&entry.claim)));
        for entry in line.iter_mut().take(fitting).filter(|entry| entry.grant.is_none()) {
            self.last_fence += 1;
            entry.grant = Some(Grant { fence: Fence::new(self.last_fence), at: now });
            self.woken.push(entry.claim.id);
        }
        if line.is_empty() {
            self.queues.remove(key);
        }
    }

    fn party(&self, now: Moment, entry: &Entry) -> Party {
        let session = self.sessions.get(&entry.session);
        Party {
            claim: Some(entry.claim.id),
            owner: session.map(|session| session.terms.owner.clone()).unwrap_or_default(),
            note: entry.claim.note.clone(),
            fence: entry.grant.map(|grant| grant.fence),
            age: Some(now.since(entry.grant.map_or(entry.entered, |grant| grant.at))),
            left: session.map(|session| session.expires.since(now)),
            units: entry.claim.units(),
            limit: entry.claim.limit(),
            is_forgotten: false,
        }
    }
}

#[cfg(test)]
mod model;
#[cfg(test)]
mod tests;
