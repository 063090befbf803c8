//! One atomic register update: removes expired claims, applies operations, and grants what fits.
//!
//! A register is the compare-and-set value that holds one key's queue and record.

use std::num::NonZeroU32;
use std::time::Duration;

use super::operation::{ClaimTicket, Condition, Operation, Response};
use super::state::{Foreign, ForeignLease, Leading, LineEntry, RegisterState, StoredRecord};
use super::view::{Bounds, Turn, View};
use super::writer::Writer;
use crate::line::{self, Share};
use crate::record::{Reading, Record, Version, Written};
use crate::table::NoEntry;
use crate::waiter::LEASE;
use crate::{Ahead, ClaimId, Enter, Fence, Fences, Left, Line, Moment, Place, Terms, Waiting};

/// A waiter polls the register to learn of its turn, but repeats `Enter` at least this often.
const REENTER_INTERVAL: Duration = Duration::from_mins(1);

/// The result of [`decide`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Plan {
    /// These responses need no write. They are valid only if the view was read for these
    /// operations.
    Answer(Vec<Response>),
    /// These responses are valid once the write is acknowledged.
    Write(Update, Vec<Response>),
    /// The register does not exist. Create this empty one, then decide again. A create must not
    /// carry a claim, because if it is delayed, it can still succeed after the register has been
    /// deleted again.
    Create(Update),
}

/// The new contents of a register.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Update {
    /// The new state.
    pub state: RegisterState,
    changes_shown: bool,
}

impl Update {
    /// Returns the holder that other programs must see.
    #[must_use]
    pub fn leading(&self) -> Leading<'_> {
        if !self.changes_shown {
            return Leading::Untouched;
        }
        let fence = self.state.holders().find_map(|entry| entry.fence);
        let ttl = self.state.holders().map(|entry| entry.ttl).max();
        let identity = &self.state.identity;
        fence.zip(ttl).map_or(Leading::Nobody, |(fence, ttl)| Leading::Held {
            identity,
            fence,
            ttl,
        })
    }

    /// Returns the published holder after this write is applied to the register in `view`.
    #[must_use]
    pub fn shown(&self, view: &View) -> Option<Foreign> {
        match self.leading() {
            Leading::Untouched => view.shown.clone(),
            Leading::Nobody => None,
            Leading::Held { identity, ttl, .. } => {
                Some(Foreign { identity: identity.to_owned(), beat: String::new(), ttl })
            }
        }
    }
}

/// Calls [`Writer::decide`] for a client that tracks only whether it [is in
/// doubt](Writer::is_in_doubt).
#[must_use]
pub fn decide<'a>(
    view: &View,
    operations: impl IntoIterator<Item = &'a Operation>,
    bounds: &Bounds,
    now: Moment,
    beat: u64,
    is_in_doubt: bool,
) -> Plan {
    Writer { is_in_doubt, ..Writer::default() }.decide(view, operations, bounds, now, beat)
}

/// Calls [`Writer::turn`] for a client that has seen no errors.
#[must_use]
pub fn turn(view: &View, id: ClaimId, bounds: &Bounds) -> Turn {
    Writer::default().turn(view, id, bounds)
}

impl Writer {
    /// Applies `operations` in order to the register in `view`. `beat` marks the claims that this
    /// write renews, and must be a new random number.
    #[must_use]
    pub fn decide<'a>(
        &self,
        view: &View,
        operations: impl IntoIterator<Item = &'a Operation>,
        bounds: &Bounds,
        now: Moment,
        beat: u64,
    ) -> Plan {
        let mut step = Transaction::begin(self, view, bounds, now, beat);
        let (mut responses, mut needs_line, mut leaves) = (Vec::new(), false, false);
        for (index, operation) in operations.into_iter().enumerate() {
            let is_for_waiter = self.only_for_waiters.contains(&index);
            responses.push(match operation {
                Operation::Revoke(id) if is_for_waiter && step.state.is_granted(*id) => {
                    Response::Done(false)
                }
                Operation::Renew(ticket) if is_for_waiter => step.shorten(ticket),
                _ => step.apply(operation),
            });
            step.grant();
            needs_line |= !matches!(operation, Operation::Read);
            // A release must write, to invalidate a request to enter that may still be in flight.
            leaves |= matches!(operation, Operation::Leave(_));
        }
        let may_be_stale = bounds.stale_reads || self.must_confirm || view.is_behind();
        let confirms = may_be_stale && !responses.is_empty();
        let Some(before) = &view.state else {
            if !confirms && step.state == RegisterState::default() {
                return Plan::Answer(responses);
            }
            let written = view.latest(now, bounds);
            let state = RegisterState { written, ..RegisterState::default() };
            return Plan::Create(Update { state, changes_shown: false });
        };
        // An inspection also writes if it omits an expired claim. Otherwise an in-flight renewal
        // could revive a claim that a client has already seen disappear.
        let changes = step.renews || (needs_line && step.state != *before);
        if changes || leaves || confirms || (self.is_in_doubt && !responses.is_empty()) {
            Plan::Write(step.end(), responses)
        } else {
            Plan::Answer(responses)
        }
    }

    /// Returns when a claim waiting inside or outside the queue can proceed, as of the last
    /// response.
    #[must_use]
    pub fn turn(&self, view: &View, id: ClaimId, bounds: &Bounds) -> Turn {
        let now = view.answered();
        let step = Transaction::begin(self, view, bounds, now, 0);
        let state = &step.state;
        let at = state.line.iter().position(|entry| entry.id == id);
        if state.is_granted(id) || (at.is_none() && step.admits(id)) {
            return Turn::Now;
        }
        let ahead = &state.line[..at.unwrap_or(state.line.len())];
        let lapses = ahead.iter().map(|entry| {
            let ages_in = entry.until.saturating_add(bounds.skew).saturating_sub(view.stamp.time);
            view.lapses_at(entry, bounds).min(now + ages_in.max(bounds.resolution))
        });
        let foreign = view.foreign(bounds).map(|(_, lapse)| lapse).filter(|lapse| *lapse > now);
        let rank = ahead.iter().filter(|entry| entry.fence.is_none()).count();
        Turn::Later { rank, lapse: lapses.chain(foreign).min() }
    }
}

struct Transaction<'a> {
    writer: &'a Writer,
    view: &'a View,
    bounds: &'a Bounds,
    now: Moment,
    beat: u64,
    state: RegisterState,
    /// Another program's holder, which is at the front of the queue and takes all units.
    foreign: Option<&'a Foreign>,
    renews: bool,
    updates_hold: bool,
}

impl<'a> Transaction<'a> {
    fn begin(
        writer: &'a Writer,
        view: &'a View,
        bounds: &'a Bounds,
        now: Moment,
        beat: u64,
    ) -> Self {
        let mut state = view.state.clone().unwrap_or_default();
        state.line.retain(|entry| view.lapses_at(entry, bounds) > now);
        // Drop this client's waiters whose lease expired while they yielded to a holder. Their
        // owners were never told, so each rejoins at its saved position.
        state.line.retain(|entry| view.is_usable(entry) || writer.kept_place(entry.id).is_none());
        if view.is_overwritten(bounds) {
            state.line.iter_mut().for_each(|entry| entry.is_ousted = entry.fence.is_some());
        }
        let foreign = view.foreign(bounds).filter(|(_, lapse)| *lapse > now).map(|(it, _)| it);
        let mut step = Self {
            writer,
            view,
            bounds,
            now,
            beat,
            state,
            foreign,
            renews: false,
            updates_hold: false,
        };
        step.grant();
        step
    }

    fn end(mut self) -> Update {
        self.state.written = self.latest();
        if self.record().is_none() {
            self.state.record = None;
        }
        if !self.bounds.has_foreigners || self.foreign.is_some() {
            self.state.identity.clear();
            return Update { state: self.state, changes_shown: false };
        }
        // The identity omits the claim id, because other programs log it.
        let name = |entry: &LineEntry| Some(format!("{}#{}", entry.owner.as_str(), entry.fence?));
        let identity = self.state.holders().find_map(name).unwrap_or_default();
        let changes_shown = self.updates_hold
            || identity != self.state.identity
            || self.view.is_overwritten(self.bounds);
        Update { state: RegisterState { identity, foreign: None, ..self.state }, changes_shown }
    }

    fn apply(&mut self, operation: &Operation) -> Response {
        match operation {
            Operation::Enter(ticket, enter, terms) => {
                self.repair_expiries();
                self.enter(ticket, *enter, terms.as_ref()).unwrap_or_else(Response::NoEntry)
            }
            Operation::Renew(ticket) => self.change(self.usable(ticket), Self::renew),
            Operation::RenewHold(ticket) => self.change(self.held(ticket), Self::renew),
            Operation::Leave(ticket) => Response::Left(self.leave(ticket)),
            Operation::Amend(ticket) => self.change(self.held(ticket), |step, at| {
                let entry = &mut step.state.line[at];
                entry.note = ticket.claim.note.clone();
                entry.share.units = entry.share.units.min(ticket.claim.units());
            }),
            Operation::Reserve(ticket, count) => {
                Response::Reserved(self.held(ticket).map(|_| self.issue_fences(*count)))
            }
            Operation::Revoke(id) => {
                let at = self.state.line.iter().position(|entry| entry.id == *id);
                self.change(at, |step, at| drop(step.state.line.remove(at)))
            }
            Operation::Write(condition, record) => Response::Done(self.write(condition, record)),
            Operation::Read => {
                let at = Some(self.view.estimate(self.now));
                Response::Record(Reading { written: self.record().cloned(), at })
            }
            Operation::Inspect => Response::Line(self.inspect()),
        }
    }

    fn change(&mut self, at: Option<usize>, change: impl FnOnce(&mut Self, usize)) -> Response {
        Response::Done(at.map(|at| change(self, at)).is_some())
    }

    fn enter(
        &mut self,
        ticket: &ClaimTicket,
        enter: Enter,
        terms: Option<&Terms>,
    ) -> Result<Response, NoEntry> {
        let at = if self.state.line.iter().any(|entry| entry.id == ticket.claim.id) {
            self.usable(ticket).ok_or(NoEntry::NoClaim)?
        } else if enter == Enter::Stay {
            return Err(NoEntry::NoClaim);
        } else {
            let terms = terms.ok_or(NoEntry::NoSession)?;
            let shares = self.state.line.iter().map(|entry| entry.share);
            if let Some(limit) = line::disagreement(shares, ticket.claim.limit()) {
                return Err(NoEntry::Disagrees { limit });
            }
            if !self.admits(ticket.claim.id) {
                let ahead = self.ahead(None);
                return Ok(match enter {
                    Enter::Try => Response::Place(Place::Refused(ahead)),
                    _ => Response::Outside(ahead),
                });
            }
            self.join(ticket, terms)
        };
        let place = match self.state.line[at].fence {
            Some(fence) => Place::Held(fence),
            None if enter == Enter::Try => {
                self.state.line.remove(at);
                return Ok(Response::Place(Place::Refused(self.ahead(Some(at)))));
            }
            None => {
                Place::Waiting(Waiting { ahead: self.ahead(Some(at)), recheck: REENTER_INTERVAL })
            }
        };
        // The caller measures its lease from this request, so the claim is renewed.
        self.renew(at);
        Ok(Response::Place(place))
    }

    fn admits(&self, id: ClaimId) -> bool {
        self.state.has_room(self.bounds.longest_line)
            && (self.writer.kept_place(id).is_some()
                || self.writer.has_writes_left(self.view, &self.state))
    }

    /// Adds a claim at the back of the queue, or at its saved position. It has no lease until it is
    /// renewed.
    fn join(&mut self, ticket: &ClaimTicket, terms: &Terms) -> usize {
        let line = &self.state.line;
        let kept = self.writer.kept_place(ticket.claim.id).and_then(|ahead| {
            line.iter().position(|entry| entry.fence.is_none() && !ahead.contains(&entry.id))
        });
        let at = kept.unwrap_or(line.len());
        let entry = LineEntry {
            id: ticket.claim.id,
            session: ticket.session,
            owner: terms.owner.clone(),
            note: ticket.claim.note.clone(),
            share: Share::from(&ticket.claim),
            ttl: terms.ttl,
            beat: self.beat,
            since: self.view.estimate(self.now),
            renewed: Duration::ZERO,
            until: Duration::ZERO,
            fence: None,
            is_ousted: false,
        };
        self.state.line.insert(at, entry);
        self.grant();
        at
    }

    fn renew(&mut self, at: usize) {
        let latest = self.latest();
        let entry = &mut self.state.line[at];
        entry.beat = self.beat;
        entry.renewed = self.view.earliest(self.now);
        entry.until = latest.saturating_add(entry.ttl);
        self.renews = true;
        self.updates_hold |= entry.fence.is_some();
    }

    /// Renews a waiting claim for the short lease only. Its TTL is kept for the next renewal.
    fn shorten(&mut self, ticket: &ClaimTicket) -> Response {
        let waits = self.usable(ticket).filter(|at| self.state.line[*at].fence.is_none());
        self.change(waits, |step, at| {
            step.renew(at);
            step.state.line[at].until = step.latest() + LEASE;
        })
    }

    fn leave(&mut self, ticket: &ClaimTicket) -> Left {
        let Some(at) = self.find(ticket) else { return Left::Gone };
        let entry = self.state.line.remove(at);
        match entry.fence {
            _ if !self.view.is_usable(&entry) => Left::Gone,
            Some(_) => Left::Released,
            None => Left::Withdrawn,
        }
    }

    fn write(&mut self, condition: &Condition, record: &Record) -> bool {
        let is_true = match condition {
            Condition::Unchanged(version) => self.record().map(|it| it.version) == *version,
            Condition::Held(ticket) => self.held(ticket).is_some(),
        };
        if is_true {
            let version = Version::new(self.issue_fences(NonZeroU32::MIN).first.get());
            let written = Written { value: record.value().into(), version };
            let until = self.latest() + record.keep();
            self.state.record = Some(StoredRecord { written, until });
        }
        is_true
    }

    /// Sets `until` for a foreign holder, and for claims whose `until` is impossibly far ahead
    /// because the server's clock was set back. Otherwise new clients would be rejected forever.
    fn repair_expiries(&mut self) {
        let (latest, delay) = (self.latest(), self.bounds.lapse_delay());
        let is_possible = |until, ttl: Duration| until <= (latest + ttl * 2).saturating_add(delay);
        for entry in &mut self.state.line {
            if !is_possible(entry.until, entry.ttl) {
                (entry.renewed, entry.until) = (Duration::ZERO, latest + entry.ttl);
            }
        }
        let Some(foreign) = self.foreign else { return };
        let (beat, lease) = (foreign.renewal(), self.state.foreign.as_ref());
        if !lease.is_some_and(|lease| lease.beat == beat && is_possible(lease.until, foreign.ttl)) {
            self.state.foreign = Some(ForeignLease { beat, until: latest + foreign.ttl });
        }
    }

    fn grant(&mut self) {
        if self.foreign.is_some() {
            return;
        }
        for at in 0..line::holders(self.state.line.iter().map(|entry| entry.share)) {
            if self.state.line[at].fence.is_none() {
                let fence = self.issue_fences(NonZeroU32::MIN).first;
                let entry = &mut self.state.line[at];
                (entry.fence, entry.since) = (Some(fence), self.view.estimate(self.now));
                self.updates_hold = true;
            }
        }
    }

    /// Issues up to `count` fencing tokens.
    ///
    /// They follow the server's clock in microseconds, and end at a time that it has shown, so
    /// tokens issued after the register is deleted are greater. A coarse clock's reading covers its
    /// whole tick.
    fn issue_fences(&mut self, count: NonZeroU32) -> Fences {
        let micros = |time: Duration| u64::try_from(time.as_micros()).unwrap_or_default();
        let time = micros(self.writer.presumed_time.unwrap_or(self.view.stamp.time));
        let end_of_step = time.saturating_add(micros(self.bounds.resolution).saturating_sub(1));
        let before = self.state.fence.max(self.view.greatest_fence);
        let last = (before + u64::from(count.get())).clamp(time, end_of_step).max(before + 1);
        let free = u32::try_from(last - before).ok().and_then(NonZeroU32::new);
        let count = free.map_or(count, |free| free.min(count));
        self.state.fence = last;
        Fences { first: Fence::new(last + 1 - u64::from(count.get())), count }
    }

    fn latest(&self) -> Duration {
        self.view.latest(self.now, self.bounds)
    }

    fn find(&self, ticket: &ClaimTicket) -> Option<usize> {
        let mut line = self.state.line.iter();
        line.position(|entry| (entry.id, entry.session) == (ticket.claim.id, ticket.session))
    }

    fn usable(&self, ticket: &ClaimTicket) -> Option<usize> {
        self.find(ticket).filter(|at| self.view.is_usable(&self.state.line[*at]))
    }

    fn held(&self, ticket: &ClaimTicket) -> Option<usize> {
        self.usable(ticket).filter(|at| self.state.line[*at].fence.is_some())
    }

    fn record(&self) -> Option<&Written> {
        let record = self.state.record.as_ref()?;
        (!self.view.has_aged(record.until, self.bounds)).then_some(&record.written)
    }

    /// The claims ahead of this queue position, or ahead of a claim outside the queue.
    fn ahead(&self, at: Option<usize>) -> Ahead {
        let rank = at.map(|at| at.saturating_sub(self.state.holders().count()));
        let ours = || Some(self.view.party(self.state.holders().next()?, self.now, self.bounds));
        let holder = self.foreign.map(Foreign::party).or_else(ours);
        Ahead::new(rank.and_then(|rank| rank.try_into().ok()), holder, self.foreign.is_some())
    }

    fn inspect(&self) -> Line {
        let ours = self.state.line.iter().map(|it| self.view.party(it, self.now, self.bounds));
        let (holders, waiters): (Vec<_>, _) = ours.partition(|party| party.fence.is_some());
        Line::new(self.foreign.map(Foreign::party).into_iter().chain(holders).collect(), waiters)
    }
}
