//! Lock caching: a released hold *lingers* so that the client's next task can reuse it.
//!
//! - A hold lingers only if no other local task is waiting or requesting, and only one hold per key
//!   at a time. It is released as soon as a task arrives that cannot take it.
//! - As with handoffs, the client checks the store for other waiting clients. If there are any, the
//!   hold is released at the end of its *quantum*, the time slice in which local tasks may reuse
//!   it.
//! - The hold stays while that check is in flight, even past its quantum. Otherwise it could never
//!   linger if the task or the round trip took longer than a quantum.
//! - Checks become less frequent while a hold stays idle, because no task benefits from them.
//! - A task uses the hold only [after a recent check](Queue::is_confirmed). A freeze (an operator's
//!   block on new holders) relies on this to know when reuse has stopped.

use std::time::Duration;

use super::{Queue, QueuedClaim, Stage, Ticket};
use crate::Moment;
use crate::line::Share;

/// How long a hold lingers while a check for other waiting clients gets no response. A check's
/// result is valid for the same time, measured from when it was sent.
pub const LINGER_PATIENCE: Duration = Duration::from_millis(250);

const MIN_IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The caller's next action for an idle hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IdleStep {
    /// Release the hold. The queue has already removed it.
    GiveBack,
    /// Check the store for other waiting clients, then call [`Queue::nobody_waited`] or
    /// [`Queue::others_wait`].
    Ask,
}

#[derive(Debug, Clone, Default, Hash)]
pub(super) struct Linger {
    idle: Option<Idle>,
    others: OtherWaiters,
    /// When the last check that found no other waiters stops being valid.
    confirmed_until: Option<Moment>,
}

#[derive(Debug, Clone, Copy, Hash)]
struct Idle {
    ticket: Ticket,
    since: Moment,
    until: Moment,
}

#[derive(Debug, Clone, Copy, Default, Hash)]
enum OtherWaiters {
    #[default]
    NotSeen,
    /// A check was sent at this time and is still in flight.
    Checking(Moment),
    Present,
}

impl Linger {
    pub(super) fn nobody_waited(&mut self, asked: Moment) {
        self.confirmed_until = self.confirmed_until.max(Some(asked + LINGER_PATIENCE));
        if !matches!(self.others, OtherWaiters::Checking(later) if asked < later) {
            self.others = OtherWaiters::NotSeen;
        }
    }
}

impl<W> Queue<W> {
    /// Returns whether [`Queue::linger`] would keep this hold.
    #[must_use]
    pub fn may_linger(&self, hold: Ticket, now: Moment) -> bool {
        self.idle().is_none() && self.may_be_idle(hold, now)
    }

    /// Detaches a hold from its task and keeps it for the next task until `until`. Returns `false`
    /// and changes nothing if the hold must be released instead.
    pub fn linger(&mut self, hold: Ticket, now: Moment, until: Moment) -> bool {
        if !self.may_linger(hold, now) {
            return false;
        }
        let Some(claimed) = self.remove(hold) else { return false };
        let ticket = self.next_ticket();
        self.insert(ticket, claimed);
        self.linger.get_or_insert_default().idle = Some(Idle { ticket, since: now, until });
        true
    }

    /// Assigns the idle hold to a new task, if its share matches and it may still linger.
    pub fn take_idle(&mut self, share: Share, now: Moment) -> Option<Ticket> {
        let idle = self.idle().filter(|idle| self.still_lingers(*idle, now))?;
        self.claimed(idle.ticket).filter(|claimed| claimed.share == share)?;
        self.linger.as_mut()?.idle = None;
        Some(idle.ticket)
    }

    /// Returns whether a task may use the idle hold that it took, because the quantum is still
    /// running or a recent check found no other waiters. Otherwise the task must check the store
    /// first.
    #[must_use]
    pub fn is_confirmed(&self, hold: Ticket, now: Moment) -> bool {
        let confirmed_by_check = self.linger.as_ref().and_then(|linger| linger.confirmed_until);
        Some(now) < self.quantum_end(hold).max(confirmed_by_check)
    }

    /// Stops the idle hold from lingering, because it blocks a task that is not in this queue.
    pub fn recall_idle(&mut self) {
        if let Some(Linger { idle: Some(idle), .. }) = self.linger.as_deref_mut() {
            idle.until = Moment::ORIGIN;
        }
    }

    /// Records that another client is waiting for the key, or that the store cannot tell.
    pub fn others_wait(&mut self) {
        if let Some(linger) = &mut self.linger {
            linger.others = OtherWaiters::Present;
        }
    }

    /// Returns the next action for the idle hold. Call this before [`Queue::next`], after every
    /// change and at the time returned by [`Queue::idle_step_at`].
    pub fn idle_step(&mut self, now: Moment) -> Option<IdleStep> {
        let idle = self.idle()?;
        if !self.still_lingers(idle, now) {
            self.remove(idle.ticket);
            self.linger.as_mut()?.idle = None;
            return Some(IdleStep::GiveBack);
        }
        self.next_check_at(idle).filter(|at| *at <= now)?;
        self.last_check = now;
        self.linger.as_mut()?.others = OtherWaiters::Checking(now);
        Some(IdleStep::Ask)
    }

    /// Returns when [`Queue::idle_step`] may return an action even if nothing else has changed.
    #[must_use]
    pub fn idle_step_at(&self) -> Option<Moment> {
        let idle = self.idle()?;
        let limit = self.yield_deadline(self.quantum_end(idle.ticket)?);
        // Near the end of the linger time, a check would hardly free the key any sooner.
        let next_check = self.next_check_at(idle).filter(|at| *at + self.quantum < idle.until);
        [idle.until].into_iter().chain(limit).chain(next_check).min()
    }

    /// Resets what is known about other clients, unless an older hold could still be blocking them.
    pub(super) fn reset_linger(&mut self) {
        if self.claims.len() == 1 {
            self.linger = None;
        }
    }

    fn idle(&self) -> Option<Idle> {
        self.linger.as_ref()?.idle
    }

    fn still_lingers(&self, idle: Idle, now: Moment) -> bool {
        now < idle.until && self.may_be_idle(idle.ticket, now)
    }

    fn may_be_idle(&self, hold: Ticket, now: Moment) -> bool {
        let is_wanted = !self.waiting.is_empty() || self.requesting + self.queued > 0;
        let is_in_time = |end| self.yield_deadline(end).is_none_or(|limit| now < limit);
        !is_wanted && !self.quantum.is_zero() && self.quantum_end(hold).is_some_and(is_in_time)
    }

    /// `None` if the claim does not hold, or is [pinned to its task](Queue::keep).
    fn quantum_end(&self, hold: Ticket) -> Option<Moment> {
        match self.claimed(hold)? {
            QueuedClaim { stage: Stage::Holding(end), .. } if end > Moment::ORIGIN => Some(end),
            _ => None,
        }
    }

    /// When a hold whose quantum ends at `end` must stop lingering because of other clients.
    fn yield_deadline(&self, end: Moment) -> Option<Moment> {
        match self.linger.as_ref()?.others {
            OtherWaiters::NotSeen => None,
            OtherWaiters::Checking(asked) => Some(end.max(asked + LINGER_PATIENCE)),
            OtherWaiters::Present => Some(end),
        }
    }

    fn next_check_at(&self, idle: Idle) -> Option<Moment> {
        let OtherWaiters::NotSeen = self.linger.as_ref()?.others else { return None };
        let half = self.quantum / 2;
        let pause = if self.last_check < idle.since {
            half
        } else {
            self.last_check.since(idle.since).max(MIN_IDLE_CHECK_INTERVAL)
        };
        Some((self.quantum_end(idle.ticket)? - half).max(self.last_check + pause))
    }
}

#[cfg(test)]
#[path = "linger_tests.rs"]
mod tests;
