//! A hold without a task: it *lingers* for the next task of its client.
//!
//! - A hold lingers only if no other task of the client waits or asks, and only one hold of a key
//!   at a time. It goes back to the store as soon as a task comes that cannot take it.
//! - The store is asked whether other clients wait, as for a hold that is passed on. If they do,
//!   the hold goes back at the end of its quantum.
//! - The hold stays while the answer is on its way, also after its quantum. Otherwise no hold would
//!   linger whose task works for longer than a quantum, or whose store is further away.
//! - A hold that stays idle asks less and less often, because no task profits from the answer.
//! - A task uses the hold only [with a recent answer](Queue::is_confirmed). A freeze relies on this.

use std::time::Duration;

use super::{Queue, QueuedClaim, Stage, Ticket};
use crate::Moment;
use crate::line::Share;

/// How long a hold lingers without an answer to the question whether other clients wait. An
/// answer counts for the same time, from its question.
pub const LINGER_PATIENCE: Duration = Duration::from_millis(250);

/// The shortest time between two questions for a hold that stays idle.
const PAUSE: Duration = Duration::from_millis(100);

/// The next step of the caller for an idle hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IdleStep {
    /// Release it. The queue has forgotten it.
    GiveBack,
    /// Ask the store whether other clients wait. The answer goes to [`Queue::nobody_waited`] or to
    /// [`Queue::others_wait`].
    Ask,
}

/// The state of a queue in which a hold has lingered.
#[derive(Debug, Clone, Default, Hash)]
pub(super) struct Linger {
    idle: Option<Idle>,
    others: Others,
    /// Until when the last answer counts that no other client waited.
    confirmed_until: Option<Moment>,
}

#[derive(Debug, Clone, Copy, Hash)]
struct Idle {
    ticket: Ticket,
    since: Moment,
    until: Moment,
}

/// The knowledge about other clients.
#[derive(Debug, Clone, Copy, Default, Hash)]
enum Others {
    #[default]
    NotSeen,
    /// The store was asked at this moment, and has not answered.
    Asked(Moment),
    Wait,
}

impl Linger {
    /// Records that no other client waited at `asked`.
    pub(super) fn nobody_waited(&mut self, asked: Moment) {
        self.confirmed_until = self.confirmed_until.max(Some(asked + LINGER_PATIENCE));
        if !matches!(self.others, Others::Asked(later) if asked < later) {
            self.others = Others::NotSeen;
        }
    }
}

impl<W> Queue<W> {
    /// Whether [`Queue::linger`] would keep this hold.
    #[must_use]
    pub fn may_linger(&self, hold: Ticket, now: Moment) -> bool {
        self.idle().is_none() && self.may_be_idle(hold, now)
    }

    /// Takes a hold from its task, and keeps it for the next task until `until`. Returns `false`,
    /// without a change, if the hold has to go back to the store.
    pub fn linger(&mut self, hold: Ticket, now: Moment, until: Moment) -> bool {
        if !self.may_linger(hold, now) {
            return false;
        }
        let Some(claimed) = self.remove(hold) else { return false };
        let ticket = self.number();
        self.insert(ticket, claimed);
        self.linger.get_or_insert_default().idle = Some(Idle { ticket, since: now, until });
        true
    }

    /// Gives the idle hold to a new task, if the hold has this share and its time is not over.
    pub fn take_idle(&mut self, share: Share, now: Moment) -> Option<Ticket> {
        let idle = self.idle().filter(|idle| self.stays(*idle, now))?;
        self.claimed(idle.ticket).filter(|claimed| claimed.share == share)?;
        self.linger.as_mut()?.idle = None;
        Some(idle.ticket)
    }

    /// Whether a task may use the idle hold that it has taken: the quantum goes on, or no other
    /// client waited a moment ago. Otherwise the task has to ask the store first.
    #[must_use]
    pub fn is_confirmed(&self, hold: Ticket, now: Moment) -> bool {
        let by_answer = self.linger.as_ref().and_then(|linger| linger.confirmed_until);
        Some(now) < self.quantum_end(hold).max(by_answer)
    }

    /// Ends the time of the idle hold, because it is in the way of a task that does not wait here.
    pub fn recall_idle(&mut self) {
        if let Some(Linger { idle: Some(idle), .. }) = self.linger.as_deref_mut() {
            idle.until = Moment::ORIGIN;
        }
    }

    /// Records that another client waits for the key, or that the store cannot tell.
    pub fn others_wait(&mut self) {
        if let Some(linger) = &mut self.linger {
            linger.others = Others::Wait;
        }
    }

    /// The next step for the idle hold. Call it before [`Queue::next`], after every change and at
    /// the moment that [`Queue::idle_step_at`] names.
    pub fn idle_step(&mut self, now: Moment) -> Option<IdleStep> {
        let idle = self.idle()?;
        if !self.stays(idle, now) {
            self.remove(idle.ticket);
            self.linger.as_mut()?.idle = None;
            return Some(IdleStep::GiveBack);
        }
        self.question_at(idle).filter(|at| *at <= now)?;
        self.looked = now;
        self.linger.as_mut()?.others = Others::Asked(now);
        Some(IdleStep::Ask)
    }

    /// When [`Queue::idle_step`] may name a step although nothing else has changed.
    #[must_use]
    pub fn idle_step_at(&self) -> Option<Moment> {
        let idle = self.idle()?;
        let limit = self.limit(self.quantum_end(idle.ticket)?);
        // Near the end of the linger, the answer would hardly free the key sooner.
        let question = self.question_at(idle).filter(|at| *at + self.quantum < idle.until);
        [idle.until].into_iter().chain(limit).chain(question).min()
    }

    /// Forgets the other clients, if no older hold is left that could keep them waiting.
    pub(super) fn begins_anew(&mut self) {
        if self.claims.len() == 1 {
            self.linger = None;
        }
    }

    fn idle(&self) -> Option<Idle> {
        self.linger.as_ref()?.idle
    }

    fn stays(&self, idle: Idle, now: Moment) -> bool {
        now < idle.until && self.may_be_idle(idle.ticket, now)
    }

    fn may_be_idle(&self, hold: Ticket, now: Moment) -> bool {
        let is_wanted = !self.waiting.is_empty() || self.asking + self.in_line > 0;
        let is_in_time = |end| self.limit(end).is_none_or(|limit| now < limit);
        !is_wanted && !self.quantum.is_zero() && self.quantum_end(hold).is_some_and(is_in_time)
    }

    /// `None` for a claim that does not hold, or that [stays with its task](Queue::keep).
    fn quantum_end(&self, hold: Ticket) -> Option<Moment> {
        match self.claimed(hold)? {
            QueuedClaim { stage: Stage::Holding(end), .. } if end > Moment::ORIGIN => Some(end),
            _ => None,
        }
    }

    /// When other clients end the linger of a hold whose quantum ends at `end`.
    fn limit(&self, end: Moment) -> Option<Moment> {
        match self.linger.as_ref()?.others {
            Others::NotSeen => None,
            Others::Asked(asked) => Some(end.max(asked + LINGER_PATIENCE)),
            Others::Wait => Some(end),
        }
    }

    /// When the store has to be asked next.
    fn question_at(&self, idle: Idle) -> Option<Moment> {
        let Others::NotSeen = self.linger.as_ref()?.others else { return None };
        let half = self.quantum / 2;
        let pause =
            if self.looked < idle.since { half } else { self.looked.since(idle.since).max(PAUSE) };
        Some((self.quantum_end(idle.ticket)? - half).max(self.looked + pause))
    }
}

#[cfg(test)]
#[path = "linger_tests.rs"]
mod tests;
