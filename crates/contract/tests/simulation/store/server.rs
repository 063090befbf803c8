//! One server: sessions, queues and records, which can revert to an older state.
//!
//! `core::Table` is unsuitable here, because it has neither per-claim leases nor a quarantine.
//! `assumptions.rs` lists the tests that verify each behavior on real servers.

mod rollback;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use leasehold::store::{Guarantees, LeaseScope};
use leasehold::{Error, Property, Result};
use leasehold_core::line::{self, Share};
use leasehold_core::table::NoEntry;
use leasehold_core::waiter::{LEASE, LONG_TTL};
use leasehold_core::{
    Ahead, Claim, ClaimId, Enter, Fence, Fences, Key, Left, Line, Order, Party, Place, Reading,
    Record, Renewed, SessionId, Taken, Terms, Together, Version, Waiting, Written,
};
use tokio::sync::Notify;

use super::kind::Kind;
use super::ledger::{End, Granted, Ledger};
use crate::simulation::journal::Journal;

/// The Unix time at which the library's simulated clocks start.
const BEGINS: Duration = Duration::from_hours(24 * 365 * 50);

/// The sender of a request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Peer {
    pub(crate) process: usize,
    /// Changes with each restart.
    pub(crate) pid: u64,
}

/// A waiter whose crash would block the queue for a long TTL.
pub(crate) struct LongWaiter {
    pub(crate) process: usize,
    pub(crate) key: Key,
    pub(crate) is_detached: bool,
    /// How long this has been the case.
    pub(crate) time: Duration,
}

struct Session {
    terms: Terms,
    expires: Duration,
    disturbed: Arc<Notify>,
}

#[derive(Clone)]
struct Entry {
    claim: Claim,
    session: SessionId,
    terms: Terms,
    peer: Peer,
    /// When it entered, or was granted.
    since: Duration,
    expires: Duration,
    /// Since when its lease was extended without a later request to shorten it.
    extended: Option<Duration>,
    fence: Option<Fence>,
    changed: Arc<Notify>,
}

impl Entry {
    fn extend(&mut self, now: Duration) {
        self.expires = now + self.terms.ttl;
        self.extended.get_or_insert(now);
    }
}

/// The part of a server's state that a snapshot contains.
#[derive(Clone, Default)]
pub(crate) struct Data {
    lines: BTreeMap<Key, Vec<Entry>>,
    /// Each record with its expiry time.
    records: BTreeMap<Key, (Written, Duration)>,
}

pub(crate) struct Server {
    kind: Kind,
    guarantees: Guarantees,
    journal: Arc<Journal>,
    /// The server's clock, measured from the start of the run.
    pub(super) now: Duration,
    /// The sender of the current request.
    peer: Peer,
    pub(crate) data: Data,
    sessions: BTreeMap<String, Session>,
    /// The last fencing token, version or session id. After a rollback, real servers resume from
    /// their clocks.
    pub(super) counter: u64,
    quarantine_ends: Duration,
    /// Holds that a rollback removed, and that their processes can restore.
    forgotten: Vec<Entry>,
    /// The claims that their clients have released. A late request can still bring one back.
    released: BTreeSet<ClaimId>,
    pub(crate) ledger: Ledger,
}

/// The requests.
impl Server {
    pub(super) fn new(kind: Kind, journal: Arc<Journal>) -> Self {
        Self {
            kind,
            guarantees: kind.guarantees(),
            journal,
            now: Duration::ZERO,
            peer: Peer::default(),
            data: Data::default(),
            sessions: BTreeMap::new(),
            counter: 0,
            quarantine_ends: Duration::ZERO,
            forgotten: Vec::new(),
            released: BTreeSet::new(),
            ledger: Ledger::default(),
        }
    }

    /// Starts handling a request. Like a real driver, it first restores the sender's holds.
    pub(super) fn accept(&mut self, peer: Peer) {
        self.peer = peer;
        for hold in self.forgotten.extract_if(.., |hold| hold.peer == peer) {
            let line = self.data.lines.entry(hold.claim.key.clone()).or_default();
            // Of two conflicting holds, the later one wins.
            line.retain(|it| it.fence.is_none() || !self.ledger.ends.contains_key(&it.claim.id));
            line.insert(0, hold);
        }
    }

    pub(super) fn open(&mut self, terms: &Terms) -> SessionId {
        self.counter += 1;
        self.open_as(&format!("{:032x}", self.counter), terms)
    }

    pub(super) fn open_as(&mut self, name: &str, terms: &Terms) -> SessionId {
        let expires = if self.leases_claims() { Duration::MAX } else { self.now + terms.ttl };
        let session = Session { terms: terms.clone(), expires, disturbed: Arc::default() };
        self.sessions.insert(name.to_owned(), session);
        SessionId::new(name)
    }

    pub(super) fn renew(&mut self, id: &SessionId, roll: &[Claim]) -> Renewed {
        let (now, leases_claims) = (self.now, self.leases_claims());
        let Some(session) = self.session(id) else { return Renewed::Ended };
        session.expires = session.expires.max(now + session.terms.ttl);
        let mut lost: Vec<_> = roll.iter().map(|claim| claim.id).collect();
        for entry in self.data.lines.values_mut().flatten() {
            let is_meant =
                entry.session == *id && (!leases_claims || lost.contains(&entry.claim.id));
            if is_meant && entry.expires > now {
                entry.extend(now);
                lost.retain(|claim| *claim != entry.claim.id);
            }
        }
        Renewed::Extended { lost }
    }

    pub(super) fn shorten(&mut self, id: &SessionId, claim: &Claim) -> bool {
        let (short, leases_claims) = (self.now + LEASE, self.leases_claims());
        let waiter = self.entry(&claim.key, claim.id).filter(|entry| entry.fence.is_none());
        let Some(loses_time) = waiter.map(|entry| short < entry.expires) else { return false };
        let mut same_lease: Vec<_> = self.data.lines.values_mut().flatten().collect();
        same_lease.retain(|it| it.session == *id && (!leases_claims || it.claim.id == claim.id));
        let is_allowed = !loses_time || same_lease.iter().all(|entry| entry.fence.is_none());
        for entry in same_lease {
            entry.extended = None;
            entry.expires = if is_allowed { short } else { entry.expires };
        }
        if let Some(session) = self.session(id).filter(|_| is_allowed && !leases_claims) {
            session.expires = short;
        }
        is_allowed && loses_time
    }

    pub(super) fn close(&mut self, id: &SessionId) {
        self.sessions.remove(id.as_str());
        let own = self.data.lines.values().flatten().filter(|entry| entry.session == *id);
        for claim in own.map(|entry| entry.claim.clone()).collect::<Vec<_>>() {
            self.leave(&claim);
        }
    }

    pub(super) fn enter(&mut self, id: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        let (key, now) = (&claim.key, self.now);
        if self.entry(key, claim.id).is_none() {
            let heeds = claim.is_unless_recorded() && self.guarantees.seals && enter == Enter::Try;
            if heeds && let Some(record) = self.read(key).written.filter(|it| !it.value.is_empty())
            {
                return Ok(Place::Refused(Ahead::recorded(record)));
            }
            self.join(id, claim, enter).map_err(|refusal| Error::no_entry(claim, refusal))?;
        }
        let (leases_claims, peer) = (self.leases_claims(), self.peer);
        let entry = self.entry(key, claim.id).expect("the claim should be queued");
        entry.peer = peer;
        if leases_claims {
            entry.extend(now);
        }
        if let Some(fence) = entry.fence {
            return Ok(Place::Held(fence));
        }
        let waiting = self.waiting(claim);
        if enter == Enter::Try {
            self.remove(key, claim.id, End::Released);
            return Ok(Place::Refused(waiting.ahead));
        }
        Ok(Place::Waiting(waiting))
    }

    pub(super) fn enter_all(&mut self, id: &SessionId, claims: &[Claim]) -> Result<Together> {
        let (mut fences, mut new) = (Vec::new(), claims.to_vec());
        new.retain(|claim| !self.holds(claim));
        for (at, claim) in claims.iter().enumerate() {
            let refusal = match self.enter(id, claim, Enter::Try) {
                Ok(Place::Held(fence)) => {
                    fences.push(fence);
                    continue;
                }
                Ok(Place::Refused(ahead) | Place::Waiting(Waiting { ahead, .. })) => {
                    Ok(Together::Refused { at, ahead })
                }
                Err(error) => Err(error),
            };
            for claim in new {
                self.remove(&claim.key, claim.id, End::Released);
            }
            return refusal;
        }
        Ok(Together::Held(fences))
    }

    pub(super) fn leave(&mut self, claim: &Claim) -> Left {
        self.released.insert(claim.id);
        self.forgotten.retain(|hold| hold.claim.id != claim.id);
        match self.remove(&claim.key, claim.id, End::Released) {
            Some(Entry { fence: Some(_), .. }) => Left::Released,
            Some(_) => Left::Withdrawn,
            None => Left::Gone,
        }
    }

    pub(super) fn revoke(&mut self, key: &Key, claim: ClaimId) -> bool {
        let Some(entry) = self.remove(key, claim, End::Revoked) else { return false };
        entry.changed.notify_one();
        if let Some(session) = self.session(&entry.session) {
            session.disturbed.notify_one();
        }
        true
    }

    pub(super) fn amend(&mut self, claim: &Claim) -> bool {
        let hold = self.entry(&claim.key, claim.id).filter(|entry| entry.fence.is_some());
        let Some(hold) = hold else { return false };
        let units = NonZeroU32::new(claim.units()).expect("a claim has at least one unit");
        hold.claim = hold.claim.amended(claim.note.clone(), units);
        self.settle(&claim.key);
        true
    }

    pub(super) fn reserve(&mut self, claim: &Claim, count: NonZeroU32) -> Option<Fences> {
        let (fence, first) = (self.fence(&claim.key, claim.id)?, Fence::new(self.counter + 1));
        self.counter += u64::from(count.get());
        self.ledger.grants.insert(first, self.ledger.grant_of(fence).clone());
        Some(Fences { first, count })
    }

    pub(super) fn fence(&mut self, key: &Key, claim: ClaimId) -> Option<Fence> {
        self.entry(key, claim)?.fence
    }

    pub(super) fn holds(&mut self, claim: &Claim) -> bool {
        self.fence(&claim.key, claim.id).is_some()
    }

    pub(super) fn inspect(&mut self, key: &Key) -> Line {
        self.settle(key);
        let parties = self.line(key).iter().map(|entry| self.party(entry));
        let (holders, waiters) = parties.partition(|party| party.fence.is_some());
        let mut line = Line::new(holders, waiters);
        line.quarantine = self.quarantine();
        line
    }

    pub(super) fn read(&self, key: &Key) -> Reading {
        let kept = self.data.records.get(key).filter(|(_, until)| *until > self.now);
        Reading { written: kept.map(|(written, _)| written.clone()), at: Some(BEGINS + self.now) }
    }

    pub(super) fn write_if(&mut self, condition: bool, key: &Key, record: &Record) -> bool {
        if condition {
            self.counter += 1;
            let written =
                Written { value: record.value().into(), version: Version::new(self.counter) };
            self.data.records.insert(key.clone(), (written, self.now + record.keep()));
        }
        condition
    }

    pub(super) fn seal(&mut self, claim: &Claim, record: &Record) -> bool {
        let holds = self.holds(claim);
        if self.write_if(holds, &claim.key, record) {
            self.leave(claim);
        }
        self.read(&claim.key).written.is_some_and(|written| *written.value == *record.value())
    }

    pub(super) fn take(&mut self, key: &Key, order: &Order) -> Taken {
        let written = self.read(key).written;
        let filled = order.fill(written.as_ref().map(|it| &*it.value), BEGINS + self.now);
        let Some((drawn, record)) = filled else { return Taken::Apart };
        if let Some(record) = record {
            self.write_if(true, key, &record);
        }
        Taken::Drawn(drawn)
    }

    pub(super) fn news_of_claim(&self, claim: &Claim) -> Option<Arc<Notify>> {
        let entry = self.line(&claim.key).iter().find(|entry| entry.claim.id == claim.id)?;
        Some(Arc::clone(&entry.changed))
    }

    pub(super) fn news_of_session(&mut self, id: &SessionId) -> Option<Arc<Notify>> {
        Some(Arc::clone(&self.session(id)?.disturbed))
    }
}

/// The queues.
impl Server {
    fn leases_claims(&self) -> bool {
        self.guarantees.lease == LeaseScope::Claim
    }

    fn quarantine(&self) -> Option<Duration> {
        self.quarantine_ends.checked_sub(self.now).filter(|left| !left.is_zero())
    }

    fn session(&mut self, id: &SessionId) -> Option<&mut Session> {
        self.sessions.get_mut(id.as_str()).filter(|session| session.expires > self.now)
    }

    fn line(&self, key: &Key) -> &[Entry] {
        self.data.lines.get(key).map_or(&[], Vec::as_slice)
    }

    fn entry(&mut self, key: &Key, claim: ClaimId) -> Option<&mut Entry> {
        self.settle(key);
        self.data.lines.get_mut(key)?.iter_mut().find(|entry| entry.claim.id == claim)
    }

    fn join(&mut self, id: &SessionId, claim: &Claim, enter: Enter) -> Result<(), NoEntry> {
        let (now, peer) = (self.now, self.peer);
        let session = self.session(id).ok_or(NoEntry::NoSession)?;
        let entry = Entry {
            claim: claim.clone(),
            session: id.clone(),
            terms: session.terms.clone(),
            peer,
            since: now,
            expires: session.expires.min(now + session.terms.ttl),
            extended: Some(now),
            fence: None,
            changed: Arc::default(),
        };
        if enter == Enter::Stay {
            return Err(NoEntry::NoClaim);
        }
        let shares = self.line(&claim.key).iter().map(|entry| Share::from(&entry.claim));
        if let Some(limit) = line::disagreement(shares, claim.limit()) {
            return Err(NoEntry::Disagrees { limit });
        }
        self.ledger.ends.remove(&claim.id);
        self.data.lines.entry(claim.key.clone()).or_default().push(entry);
        Ok(())
    }

    fn remove(&mut self, key: &Key, claim: ClaimId, end: End) -> Option<Entry> {
        let entry = self.entry(key, claim)?.clone();
        self.data.lines.get_mut(key)?.retain(|entry| entry.claim.id != claim);
        self.ledger.ends.insert(claim, end);
        self.settle(key);
        Some(entry)
    }

    /// Removes expired claims, and grants those that fit.
    fn settle(&mut self, key: &Key) {
        let grants = self.quarantine().is_none();
        let Some(line) = self.data.lines.get_mut(key) else { return };
        for lapsed in line.extract_if(.., |entry| entry.expires <= self.now) {
            self.ledger.ends.insert(lapsed.claim.id, End::Lapsed);
        }
        let fitting = line::holders(line.iter().map(|entry| Share::from(&entry.claim)));
        for entry in line[..fitting].iter_mut().filter(|entry| grants && entry.fence.is_none()) {
            self.counter += 1;
            let (fence, process) = (Fence::new(self.counter), entry.peer.process);
            (entry.fence, entry.since) = (Some(fence), self.now);
            entry.changed.notify_one();
            let (claim, at) = (entry.claim.id, self.journal.stamp());
            self.journal.trace(format_args!("p{process} is granted {key} with token {fence}"));
            self.ledger.grants.insert(fence, Granted { claim, key: key.clone(), process, at });
        }
        if line.is_empty() {
            self.data.lines.remove(key);
            self.ledger.freed.insert(key.clone(), self.journal.stamp());
        }
    }

    fn waiting(&self, claim: &Claim) -> Waiting {
        let line = self.line(&claim.key);
        let mut waiters = line.iter().filter(|entry| entry.fence.is_none());
        let rank = waiters.position(|entry| entry.claim.id == claim.id);
        let holder = line.first().filter(|entry| entry.fence.is_some()).map(|it| self.party(it));
        let holder = holder.or_else(|| self.quarantine().map(Party::forgotten));
        let poll = Duration::from_secs(if self.guarantees.has(Property::Wakes) { 5 } else { 1 });
        let lapses = line.iter().map(|entry| entry.expires.saturating_sub(self.now));
        Waiting {
            ahead: Ahead::new(rank.and_then(|rank| rank.try_into().ok()), holder, false),
            recheck: lapses.chain(self.quarantine()).fold(poll, Duration::min),
        }
    }

    fn party(&self, entry: &Entry) -> Party {
        let mut party = Party::new(entry.claim.units(), entry.claim.limit());
        party.claim = Some(entry.claim.id);
        party.owner = entry.claim.owner().unwrap_or(&entry.terms.owner).clone();
        party.note = entry.claim.note.clone();
        party.fence = entry.fence;
        party.age = self.now.checked_sub(entry.since);
        party.left =
            entry.expires.checked_sub(self.now).filter(|_| self.guarantees.tells_time_left);
        party
    }
}

/// Read-only views, so that checking a rule never grants a waiter as a side effect.
impl Server {
    pub(crate) fn keys(&self, prefix: &str) -> Vec<Key> {
        let keys = self.data.lines.keys().filter(|key| key.as_str().starts_with(prefix));
        keys.filter(|key| self.line(key).iter().any(|it| it.expires > self.now)).cloned().collect()
    }

    pub(crate) fn records(&self, prefix: &str) -> Vec<(Key, Duration)> {
        let all = self.data.records.iter().filter(|(key, _)| key.as_str().starts_with(prefix));
        all.filter_map(|(key, (_, end))| Some((key.clone(), end.checked_sub(self.now)?))).collect()
    }

    /// Returns whether the hold with this token excludes others for more than `time` without a
    /// renewal.
    pub(crate) fn protects(&self, fence: Fence, time: Duration) -> bool {
        let Granted { claim, key, .. } = self.ledger.grant_of(fence);
        let is_it = |it: &Entry| {
            it.claim.id == *claim
                && it.expires > self.now + time
                && it.fence.is_some_and(|it| it <= fence)
        };
        self.line(key).iter().chain(&self.forgotten).any(is_it)
    }

    pub(crate) fn long_waiters(&self) -> Vec<LongWaiter> {
        let waiters = self.data.lines.values().flatten().filter(|it| it.fence.is_none());
        let waiters = waiters.filter(|it| !self.released.contains(&it.claim.id));
        let long =
            waiters.filter(|it| it.expires > self.now + LONG_TTL && !self.party(it).is_freeze());
        let describe = |it: &Entry| {
            Some(LongWaiter {
                process: it.peer.process,
                key: it.claim.key.clone(),
                is_detached: it.terms.detached,
                time: self.now.checked_sub(it.extended?)?,
            })
        };
        long.filter_map(describe).collect()
    }

    pub(crate) fn is_free_since(&self, key: &Key, since: Duration) -> bool {
        !self.data.lines.contains_key(key)
            && self.ledger.freed.get(key).is_none_or(|at| at.time < since)
    }
}
