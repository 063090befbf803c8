//! A client: it claims, renews, inspects and leaves, and may pause between any two steps.

use std::time::Duration;

use leasehold_core::line::Share;
use leasehold_core::register::{
    ClaimTicket, Condition, Foreign, Leading, Operation, Plan, Response, Timestamp, Update, View,
    decide,
};
use leasehold_core::{Ahead, Claim, ClaimId, Enter, Fence, Key, Left, Note, Place, Record, Terms};

use crate::register::world::{
    Breach, GO, RESOLUTION, Rule, TTL, Value, World, Write, holds, moment,
};

const LEASE: Duration = Duration::from_secs(TTL);

#[derive(Default)]
pub(crate) struct Client {
    view: View,
    /// The version that the view is of.
    version: Option<Value>,
    is_current: bool,
    is_in_doubt: bool,
    wish: Option<Wish>,
    call: Option<Call>,
}

/// The claim of a client.
struct Wish {
    ticket: ClaimTicket,
    enter: Enter,
    fence: Option<Fence>,
    is_over: bool,
    /// Whether the job had been recorded when the claim was granted.
    comes_after_job: bool,
}

/// An operation that is under way.
struct Call {
    operation: Operation,
    began: u64,
    /// Whether the hold had ended before the call began.
    is_too_late: bool,
    phase: Phase,
}

enum Phase {
    Reads { sent: u64 },
    Hears { sent: u64, value: Option<Value>, date: u64 },
    Decides { has_read: bool },
    Writes { sent: u64, number: u64, value: Value, answer: Option<Response> },
}

#[expect(clippy::large_enum_variant, reason = "the caller takes it apart at once")]
enum Progress {
    Next(Phase),
    /// `None` if the outcome is unknown.
    Done(Option<Response>),
}

/// Notes an answer of the server that arrives now.
pub(crate) fn observe(view: &mut View, value: Option<&Value>, date: u64, sent: u64, world: &World) {
    let mut stamp = Timestamp {
        time: Duration::from_secs(date),
        sent: moment(sent),
        answered: moment(world.now),
    };
    if world.lacks(Rule::FromAnswer) {
        stamp.answered = stamp.sent;
    } else if world.lacks(Rule::RoundUp) {
        stamp.sent = stamp.answered;
    }
    let mut value = value.cloned();
    if world.lacks(Rule::EmptyCreation) {
        value.get_or_insert_default();
    }
    if let Some(Value { state, holder, .. }) = &mut value {
        let is_held = state.line.iter().any(|entry| entry.fence.is_some());
        if world.lacks(Rule::Foreign) && holder == GO {
            holder.clear();
        } else if world.lacks(Rule::Ousted) && is_held {
            holder.clone_from(&state.identity);
        } else if world.lacks(Rule::OustedStay) && *holder != state.identity {
            state.line.retain(|entry| entry.fence.is_none());
        }
    }
    let shown = value.as_ref().filter(|value| !value.holder.is_empty()).map(|value| Foreign {
        identity: value.holder.clone(),
        beat: value.renewed.to_string(),
        ttl: LEASE,
    });
    view.observe(value.map(|value| value.state), shown, stamp, &world.bounds);
}

impl Wish {
    fn new(world: &mut World, share: Share, enter: Enter) -> Self {
        let id = ClaimId::from_random(u128::from(world.number()).to_le_bytes());
        let [units, limit] = [share.units, share.limit].map(|it| it.try_into().unwrap());
        let claim = Claim::counting(id, Key::new("k").unwrap(), Note::default(), units, limit);
        let ticket = ClaimTicket { claim: claim.unwrap(), session: 0 };
        Self { ticket, enter, fence: None, is_over: false, comes_after_job: false }
    }

    fn entering(&self, enter: Enter) -> Operation {
        let terms = Terms { ttl: LEASE, owner: Note::default(), detached: false };
        Operation::Enter(self.ticket.clone(), enter, Some(terms))
    }
}

impl Client {
    pub(crate) fn newcomer(world: &mut World, enter: Enter) -> Self {
        Self { wish: Some(Wish::new(world, world.shares[0], enter)), ..Self::default() }
    }

    /// Enters over a network without faults, in no time. Returns whether the claim holds.
    pub(crate) fn asks_calmly(&mut self, world: &mut World) -> Result<bool, Breach> {
        let wish = self.wish.as_ref().unwrap();
        let operation = wish.entering(wish.enter);
        let mut phase = Phase::Reads { sent: world.now };
        loop {
            match self.advance(&operation, phase, world) {
                Progress::Next(next) => phase = next,
                Progress::Done(answer) => {
                    return Ok(matches!(answer, Some(Response::Place(Place::Held(_)))));
                }
            }
            world.calm_down()?;
        }
    }

    /// Takes one step.
    pub(crate) fn live(&mut self, world: &mut World) -> Result<(), Breach> {
        let Some(Call { operation, began, is_too_late, phase }) = self.call.take() else {
            self.call = world.chance(0.6).then(|| self.begin(world));
            return Ok(());
        };
        match self.advance(&operation, phase, world) {
            Progress::Next(phase) => {
                self.call = Some(Call { operation, began, is_too_late, phase });
            }
            Progress::Done(answer) if matches!(operation, Operation::Write(..)) => {
                world.is_job_done |= answer == Some(Response::Done(true));
            }
            Progress::Done(answer) => self.conclude(answer, began, is_too_late, world)?,
        }
        Ok(())
    }

    fn begin(&mut self, world: &mut World) -> Call {
        let wish = self.wish.get_or_insert_with(|| {
            let (share, enter) = (world.any(world.shares), world.any(&[Enter::Try, Enter::Wait]));
            Wish::new(world, share, enter)
        });
        let id = wish.ticket.claim.id;
        let operation = match wish.fence {
            _ if world.chance(0.1) => Operation::Inspect,
            _ if wish.is_over => Operation::Leave(wish.ticket.clone()),
            Some(_) if world.has_job && world.chance(0.5) => {
                let record = Record::new(b"done", Record::MAX_KEEP).unwrap();
                world.any(&[
                    Operation::Read,
                    Operation::Write(Condition::Held(wish.ticket.clone()), record),
                ])
            }
            Some(_) if world.chance(0.7) => Operation::RenewHold(wish.ticket.clone()),
            Some(_) => wish.entering(Enter::Stay),
            None => wish.entering(wish.enter),
        };
        let is_too_late = wish.fence.is_some_and(|fence| world.ended.contains(&(id, fence)));
        let phase =
            if self.is_current && self.view.is_recent(moment(world.now), LEASE, &world.bounds) {
                Phase::Decides { has_read: false }
            } else {
                Phase::Reads { sent: world.now }
            };
        Call { operation, began: world.now, is_too_late, phase }
    }

    fn conclude(
        &mut self,
        answer: Option<Response>,
        began: u64,
        is_too_late: bool,
        world: &mut World,
    ) -> Result<(), Breach> {
        let wish = self.wish.as_mut().unwrap();
        let (id, share) = (wish.ticket.claim.id, Share::from(&wish.ticket.claim));
        let granted = match answer {
            Some(Response::Left(_) | Response::Place(Place::Refused(_))) => {
                world.given_up.insert(id);
                self.wish = None;
                return Ok(());
            }
            Some(Response::Place(Place::Held(fence))) => Some(fence),
            Some(Response::Done(true)) => wish.fence,
            Some(Response::Record(reading)) => {
                // A hold that has lapsed cannot begin the job.
                let acts = world.acting.get(&id).is_some_and(|(_, end)| *end > world.now);
                if reading.written.is_none() && wish.comes_after_job && acts {
                    return Err(Breach::JobTwice);
                }
                None
            }
            Some(Response::Line(line)) => {
                let is_shown = |fence| line.holders.iter().any(|it| it.fence == Some(fence));
                let hidden = holds(self.version.as_ref()).filter(|(_, fence)| !is_shown(*fence));
                world.seen_gone.extend(hidden);
                None
            }
            Some(Response::Done(false) | Response::NoEntry(_)) => {
                wish.is_over = true;
                None
            }
            _ => None,
        };
        // A grant after its deadline is given back.
        wish.is_over |= granted.is_some() && world.now >= began + TTL;
        if let Some(fence) = granted.filter(|_| !wish.is_over) {
            world.act(id, share, began + TTL)?;
            wish.comes_after_job |=
                self.version.as_ref().is_some_and(|it| it.state.record.is_some())
                    && world.is_job_done;
            match wish.fence.replace(fence) {
                Some(known) if is_too_late || known != fence => return Err(Breach::HoldCameBack),
                None if !world.deleted.contains(&id) => world.granted(share, fence)?,
                _ => {}
            }
        }
        wish.is_over |= world.chance(0.2);
        if wish.is_over {
            world.acting.remove(&id);
        }
        Ok(())
    }

    fn advance(&mut self, operation: &Operation, phase: Phase, world: &mut World) -> Progress {
        Progress::Next(match phase {
            Phase::Reads { sent } => Phase::Hears { sent, value: world.read(), date: world.date() },
            Phase::Hears { sent, value, date } => {
                self.see(value, date, sent, world);
                Phase::Decides { has_read: true }
            }
            Phase::Decides { has_read } => return self.decide(operation, has_read, world),
            Phase::Writes { sent, number, value, answer } => {
                let Some((is_written, date)) = world.arrived.get(&number).copied() else {
                    if world.chance(world.haste) {
                        self.is_in_doubt = true;
                        return Progress::Done(None);
                    }
                    return Progress::Next(Phase::Writes { sent, number, value, answer });
                };
                if world.chance(world.loss) {
                    self.is_in_doubt = true;
                    return Progress::Done(None);
                }
                // A proxy may have sent the write twice.
                if is_written && !world.chance(world.loss / 2.0) {
                    self.is_in_doubt = false;
                    self.see(Some(value), date, sent, world);
                    if !world.lacks(Rule::OwnWrite) {
                        self.view.wrote(number);
                    }
                    let again = Progress::Next(Phase::Decides { has_read: true });
                    return answer.map_or(again, |answer| Progress::Done(Some(answer)));
                }
                if world.lacks(Rule::Reread)
                    && matches!(operation, Operation::Enter(_, Enter::Try, _))
                {
                    return Progress::Done(Some(Response::Place(Place::Refused(Ahead::default()))));
                }
                Phase::Reads { sent: world.now }
            }
        })
    }

    fn see(&mut self, value: Option<Value>, date: u64, sent: u64, world: &World) {
        if world.lacks(Rule::Watch) || world.lacks(Rule::OwnBeat) && value != self.version {
            self.view = View::default();
        }
        observe(&mut self.view, value.as_ref(), date, sent, world);
        (self.version, self.is_current) = (value, true);
    }

    fn decide(&mut self, operation: &Operation, has_read: bool, world: &mut World) -> Progress {
        let number = world.number();
        let beat = if world.lacks(Rule::NewBeat) { 0 } else { number };
        let is_in_doubt = self.is_in_doubt && !world.lacks(Rule::Void);
        let now = moment(world.now);
        let (update, mut answer) =
            match decide(&self.view, [operation], &world.bounds, now, beat, is_in_doubt) {
                Plan::Answer(_) if !has_read => {
                    return Progress::Next(Phase::Reads { sent: world.now });
                }
                Plan::Answer(mut answers) => return Progress::Done(answers.pop()),
                Plan::Write(update, mut answers) => (update, answers.pop()),
                Plan::Create(update) => (update, None),
            };
        if has_read && answer.as_ref().is_some_and(|answer| self.skips_write(answer, world)) {
            return Progress::Done(answer);
        }
        let mut value = self.value(&update, number, world);
        if world.lacks(Rule::Floor) {
            self.count_fences(&mut value, &mut answer);
        }
        world.send(Write { number, expected: self.version.clone(), value: value.clone() });
        self.is_current = false;
        Progress::Next(Phase::Writes { sent: world.now, number, value, answer })
    }

    /// Whether the missing rule is the one that demands the write of this answer.
    fn skips_write(&self, answer: &Response, world: &World) -> bool {
        let mut before = holds(self.version.as_ref());
        match answer {
            Response::Place(Place::Held(fence)) => {
                world.lacks(Rule::WriteToExtend) && before.any(|(_, granted)| granted == *fence)
            }
            Response::Place(Place::Refused(_)) => world.lacks(Rule::Restamp) && !self.is_in_doubt,
            Response::Left(Left::Gone) => world.lacks(Rule::Void),
            Response::Line(_) => world.lacks(Rule::WriteLapse),
            _ => false,
        }
    }

    /// The Lease after a write, as the backend for Kubernetes makes it.
    fn value(&self, update: &Update, number: u64, world: &World) -> Value {
        let Value { mut holder, mut renewed, .. } = self.version.clone().unwrap_or_default();
        match update.leading() {
            Leading::Untouched => {}
            Leading::Nobody => holder.clear(),
            Leading::Held { identity, .. } => {
                let least = if world.lacks(Rule::WholeSecond) { 0 } else { renewed + RESOLUTION };
                renewed = self.view.estimate(moment(world.now)).as_secs().max(least);
                identity.clone_into(&mut holder);
            }
        }
        let nonce = if world.lacks(Rule::Nonce) { 0 } else { number };
        Value { nonce, state: update.state.clone(), holder, renewed }
    }

    /// Replaces the new fences by those of a plain counter.
    fn count_fences(&self, value: &mut Value, answer: &mut Option<Response>) {
        let last = self.version.as_ref().map_or(0, |before| before.state.fence);
        value.state.fence = last;
        let fences = value.state.line.iter_mut().filter_map(|entry| entry.fence.as_mut());
        for fence in fences.filter(|fence| fence.get() > last) {
            value.state.fence += 1;
            let counted = Fence::new(value.state.fence);
            if *answer == Some(Response::Place(Place::Held(*fence))) {
                *answer = Some(Response::Place(Place::Held(counted)));
            }
            *fence = counted;
        }
    }
}
