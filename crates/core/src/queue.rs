//! The queue of one client's tasks that want the same key, and which of them asks the store next.
//!
//! Ten thousand tasks of one process may want one key. If each of them stood in the store's line,
//! each would cost the store requests and memory. They wait in this queue instead, and the store
//! sees one or two of them.
//!
//! - **A task asks the store** if its share fits beside two kinds of shares: those that this client
//!   is asking for, and the holds whose quantum is not over. Also, no other task of this client may
//!   stand in the store's line. This is the rule of [`mod@line`], applied within one process: a
//!   task that does not fit beside its neighbours cannot be granted before one of them ends.
//! - **A hold is passed on** to the next task of the queue, without a message to the store, for up
//!   to a *quantum* after the store granted it. After the quantum the next task asks the store and
//!   stands in its line. The hold then goes back to the store, which serves other processes in the
//!   order in which they came. So the queue of one process delays others for a quantum at most.
//! - **A new quantum begins** when the store answers that no other client waits. The question is
//!   sent before the old quantum ends, so no task waits for the answer. The new quantum counts from
//!   the moment at which the question was sent. So a client that comes right after the question
//!   waits for a quantum at most, too.
//! - **A hold may linger** if no task waits for it: it stays without a task for a while
//!   ([`Queue::linger`]), and the next task takes it ([`Queue::take_idle`]).
//!
//! ```
//! use std::time::Duration;
//! use leasehold_core::{Moment, line::Share, queue::Queue};
//!
//! let (mut queue, now) = (Queue::new(Duration::from_millis(10)), Moment::ORIGIN);
//! let first = queue.start(Share::MUTEX, now).unwrap(); // It asks the store.
//! assert_eq!(queue.start(Share::MUTEX, now), None);
//! let second = queue.join(Share::MUTEX, "the second task"); // It waits here.
//! queue.granted(first, now);
//! assert_eq!(queue.pass(first, now, |_| true), Some((second, "the second task")));
//! ```
//!
//! A task that gives up while it asks or stands in line passes its place on in the same way. The
//! place would otherwise be lost, and tasks with a time limit could starve.

mod linger;

use std::collections::BTreeMap;
use std::time::Duration;

use self::linger::Linger;
pub use self::linger::{IdleStep, LINGER_PATIENCE};
use crate::Moment;
use crate::line::{self, Share};

/// The most tasks of one queue that ask the store at the same time. Only readers and semaphores can
/// reach this number, because two requests for a mutex never fit beside each other.
const MOST_ASKING: usize = 64;

/// The number of a task in its queue. Numbers grow in the order in which the tasks came.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(u64);

/// The tasks of one client that want the same key: those that wait, ask or hold. `W` is what the
/// caller keeps for a task that waits.
#[derive(Debug, Clone, Hash)]
pub struct Queue<W> {
    quantum: Duration,
    last: u64,
    /// The tasks that the store does not know yet.
    waiting: BTreeMap<Ticket, (Share, W)>,
    /// The claims that the store knows, or is being asked for, by ticket.
    claims: Vec<(Ticket, QueuedClaim)>,
    /// The holds that may still be passed on, by the end of their quantum.
    fresh: Vec<(Moment, Ticket)>,
    asking: usize,
    in_line: usize,
    /// The weight of the claims that ask and of the fresh holds.
    taken: u64,
    /// When the caller was last told to ask whether other clients wait.
    looked: Moment,
    /// On the heap, because most clients have no linger.
    linger: Option<Box<Linger>>,
}

#[derive(Debug, Clone, Copy, Hash)]
struct QueuedClaim {
    share: Share,
    stage: Stage,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Stage {
    /// The store has not answered yet.
    Asking,
    /// The store said that others are ahead.
    InLine,
    /// The store granted the hold. It may be passed on until this moment.
    Holding(Moment),
}

impl<W> Queue<W> {
    /// An empty queue that passes a hold on for up to `quantum` after its grant. With a quantum of
    /// zero every hold goes back to the store.
    #[must_use]
    pub const fn new(quantum: Duration) -> Self {
        Self::after(0, quantum)
    }

    /// Like [`Queue::new`], for a queue that replaces another one. Its tickets follow the
    /// [last ticket](Queue::last_ticket) of the old queue, so an old ticket names none of its tasks.
    #[must_use]
    pub const fn after(last_ticket: u64, quantum: Duration) -> Self {
        Self {
            quantum,
            last: last_ticket,
            waiting: BTreeMap::new(),
            claims: Vec::new(),
            fresh: Vec::new(),
            asking: 0,
            in_line: 0,
            taken: 0,
            looked: Moment::ORIGIN,
            linger: None,
        }
    }

    /// Adds a task that asks the store at once. `None`, without a change, if it has to wait.
    pub fn start(&mut self, share: Share, now: Moment) -> Option<Ticket> {
        self.let_age(now);
        if !self.waiting.is_empty() || !self.may_ask(share) {
            return None;
        }
        let ticket = self.number();
        self.insert(ticket, QueuedClaim { share, stage: Stage::Asking });
        Some(ticket)
    }

    /// Adds a task that waits until [`Queue::next`] or [`Queue::pass`] names it.
    pub fn join(&mut self, share: Share, waiter: W) -> Ticket {
        let ticket = self.number();
        self.waiting.insert(ticket, (share, waiter));
        ticket
    }

    /// Adds a hold that the store granted to a task that did not wait in the queue.
    pub fn join_holding(&mut self, share: Share, now: Moment) -> Ticket {
        let ticket = self.number();
        // Otherwise repeated tries could stop the waiting tasks from asking the store.
        let end = if self.waiting.is_empty() { now + self.quantum } else { now };
        self.insert(ticket, QueuedClaim { share, stage: Stage::Holding(end) });
        ticket
    }

    /// The next task that has to ask the store now. Call it again until it returns `None`, after
    /// every change and at the moment that [`Queue::look_at`] names.
    pub fn next(&mut self, now: Moment) -> Option<(Ticket, W)> {
        self.let_age(now);
        let (share, _) = self.waiting.first_key_value()?.1;
        if !self.may_ask(*share) {
            return None;
        }
        let (ticket, (share, waiter)) = self.waiting.pop_first()?;
        self.insert(ticket, QueuedClaim { share, stage: Stage::Asking });
        Some((ticket, waiter))
    }

    fn may_ask(&self, share: Share) -> bool {
        let ours = self.claims.iter().map(|(_, claimed)| claimed.share).take(1);
        // The store refuses such a claim, and the task should learn this at once.
        if line::disagreement(ours, share.limit).is_some() {
            return true;
        }
        let fits = self.taken == 0 || self.taken + weight(share) <= u64::from(share.limit);
        fits && self.in_line == 0 && self.asking < MOST_ASKING
    }

    /// The store answered that the task has to wait in its line.
    pub fn stands_in_line(&mut self, ticket: Ticket) {
        self.set_stage(ticket, Stage::InLine);
    }

    /// The task lost its place in the store's line and asks again.
    pub fn asks_again(&mut self, ticket: Ticket) {
        self.set_stage(ticket, Stage::Asking);
    }

    /// The store granted the hold.
    pub fn granted(&mut self, ticket: Ticket, now: Moment) {
        self.set_stage(ticket, Stage::Holding(now + self.quantum));
        self.begins_anew();
    }

    /// Keeps a hold with its task. The next task may then ask the store at once, before the quantum
    /// ends.
    pub fn keep(&mut self, ticket: Ticket) {
        if let Some(QueuedClaim { stage: Stage::Holding(_), .. }) = self.claimed(ticket) {
            self.set_stage(ticket, Stage::Holding(Moment::ORIGIN));
        }
    }

    /// Passes a hold, or a place in the store's line, on to the first task that waits here, and
    /// returns that task. Returns `None`, without a change, in these cases:
    ///
    /// - No task waits here.
    /// - The first task wants another share, or `suits` refuses it.
    /// - The quantum of the hold is over.
    /// - It is a hold, and a task of this client stands in the store's line.
    ///
    /// After `None`, the hold goes back to the store.
    pub fn pass(
        &mut self,
        from: Ticket,
        now: Moment,
        suits: impl FnOnce(&W) -> bool,
    ) -> Option<(Ticket, W)> {
        let claimed = self.claimed(from)?;
        let may_pass = match claimed.stage {
            Stage::Holding(end) => now < end && self.in_line == 0,
            Stage::Asking | Stage::InLine => true,
        };
        let (_, (share, waiter)) = self.waiting.first_key_value()?;
        if !may_pass || *share != claimed.share || !suits(waiter) {
            return None;
        }
        self.remove(from);
        let (to, (_, waiter)) = self.waiting.pop_first()?;
        self.insert(to, claimed);
        Some((to, waiter))
    }

    /// Whether the caller should now ask the store if other clients wait for the key. Call this
    /// after each hold that was passed on. A long hold is not passed on, so it causes no questions.
    ///
    /// This is `true` once in half a quantum, and only if a quantum ends within that time.
    pub fn is_time_to_look(&mut self, now: Moment) -> bool {
        self.let_age(now);
        let half = self.quantum / 2;
        let ends_soon = self.fresh.first().is_some_and(|(end, _)| *end <= now + half);
        let is_time = ends_soon && self.looked + half <= now;
        if is_time {
            self.looked = now;
        }
        is_time
    }

    /// Records that no other client waited for the key when the store was asked at `asked`. A new
    /// quantum begins at that moment for each hold whose quantum is not over yet.
    pub fn nobody_waited(&mut self, asked: Moment, now: Moment) {
        self.let_age(now);
        if let Some(linger) = &mut self.linger {
            linger.nobody_waited(asked);
        }
        let end = asked + self.quantum;
        // Each change moves the first hold behind those that end earlier than `end`.
        for _ in 0..self.fresh.partition_point(|(before, _)| *before < end) {
            let (_, ticket) = self.fresh[0];
            self.set_stage(ticket, Stage::Holding(end));
        }
    }

    /// Removes a task that asks, stands in the store's line or holds.
    pub fn end(&mut self, ticket: Ticket) {
        self.remove(ticket);
    }

    /// Removes a task if it waits here, and returns what was kept for it.
    pub fn end_waiting(&mut self, ticket: Ticket) -> Option<W> {
        self.waiting.remove(&ticket).map(|(_, waiter)| waiter)
    }

    /// Removes all tasks that wait here.
    pub fn clear(&mut self) -> impl Iterator<Item = W> + use<W> {
        std::mem::take(&mut self.waiting).into_values().map(|(_, waiter)| waiter)
    }

    /// When [`Queue::next`] may name a task although nothing else has changed: at the end of a
    /// quantum.
    #[must_use]
    pub fn look_at(&self) -> Option<Moment> {
        let (end, _) = self.fresh.first()?;
        (!self.waiting.is_empty() && self.in_line == 0).then_some(*end)
    }

    /// How many tasks wait here.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// Whether no task waits, asks or holds, and no hold is idle.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.claims.is_empty()
    }

    /// The number of the newest ticket, for [`Queue::after`].
    #[must_use]
    pub const fn last_ticket(&self) -> u64 {
        self.last
    }

    fn number(&mut self) -> Ticket {
        self.last += 1;
        Ticket(self.last)
    }

    /// After its quantum, a hold no longer stops other tasks from asking the store.
    fn let_age(&mut self, now: Moment) {
        let aged = self.fresh.partition_point(|(end, _)| *end <= now);
        for (_, ticket) in self.fresh.drain(..aged).collect::<Vec<_>>() {
            self.taken -= self.claimed(ticket).map_or(0, |claimed| weight(claimed.share));
        }
    }

    fn claimed(&self, ticket: Ticket) -> Option<QueuedClaim> {
        let at = self.claims.binary_search_by_key(&ticket, |(ticket, _)| *ticket).ok()?;
        Some(self.claims[at].1)
    }

    fn set_stage(&mut self, ticket: Ticket, stage: Stage) {
        if let Some(before) = self.remove(ticket) {
            self.insert(ticket, QueuedClaim { stage, ..before });
        }
    }

    fn insert(&mut self, ticket: Ticket, claimed: QueuedClaim) {
        if self.claims.capacity() == 0 {
            // A client may hold 100,000 keys, and most of these queues never have a second claim.
            // By itself, a vector begins with room for four.
            self.claims.reserve_exact(1);
            self.fresh.reserve_exact(1);
        }
        match claimed.stage {
            Stage::Asking => self.asking += 1,
            Stage::InLine => self.in_line += 1,
            Stage::Holding(end) => {
                let at = self.fresh.partition_point(|other| *other < (end, ticket));
                self.fresh.insert(at, (end, ticket));
            }
        }
        if claimed.stage != Stage::InLine {
            self.taken += weight(claimed.share);
        }
        let at = self.claims.partition_point(|(other, _)| *other < ticket);
        self.claims.insert(at, (ticket, claimed));
    }

    fn remove(&mut self, ticket: Ticket) -> Option<QueuedClaim> {
        let at = self.claims.binary_search_by_key(&ticket, |(ticket, _)| *ticket).ok()?;
        let (_, claimed) = self.claims.remove(at);
        let counts = match claimed.stage {
            Stage::Asking => {
                self.asking -= 1;
                true
            }
            Stage::InLine => {
                self.in_line -= 1;
                false
            }
            Stage::Holding(end) => match self.fresh.binary_search(&(end, ticket)) {
                Ok(at) => {
                    self.fresh.remove(at);
                    true
                }
                Err(_) => false,
            },
        };
        if counts {
            self.taken -= weight(claimed.share);
        }
        Some(claimed)
    }
}

/// The units of a share. A claim of all units excludes every other claim, whatever limit the other
/// claim has. So its weight is above every limit.
fn weight(share: Share) -> u64 {
    if share.units == share.limit { 1 << 40 } else { u64::from(share.units) }
}

#[cfg(test)]
mod tests;
