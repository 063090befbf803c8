//! A client's local queue of tasks that want the same key.
//!
//! If ten thousand tasks in one process all joined the store's queue for a key, each would cost the
//! store requests and memory. They wait here instead, and the store sees only one or two of them.
//!
//! - **A task sends a request** if its share fits alongside this client's pending requests and the
//!   holds whose quantum is still running, and no other local task is in the store's queue. This
//!   applies the [`mod@line`] rule within one process: a task that does not fit cannot be granted
//!   until one of the others finishes.
//! - **A hold is handed off** to the next local task without contacting the store, for up to one
//!   *quantum* (a time slice) after the grant. After that, the next task joins the store's queue
//!   and the hold is released to the store, which serves processes in arrival order. The local
//!   queue therefore delays other processes by at most one quantum.
//! - **A new quantum starts** when the store reports that no other client is waiting. This check is
//!   sent before the old quantum ends, so no task waits for it. The new quantum is measured from
//!   when the check was sent, so a client that arrives just after it also waits at most one
//!   quantum.
//! - **A hold may linger** if no task is waiting: it stays cached for a while ([`Queue::linger`])
//!   so that the next task can take it ([`Queue::take_idle`]).
//!
//! ```
//! use std::time::Duration;
//! use leasehold_core::{Moment, line::Share, queue::Queue};
//!
//! let (mut queue, now) = (Queue::new(Duration::from_millis(10)), Moment::ORIGIN);
//! let first = queue.start(Share::MUTEX, now).unwrap(); // It sends a request.
//! assert_eq!(queue.start(Share::MUTEX, now), None);
//! let second = queue.join(Share::MUTEX, "the second task"); // It waits here.
//! queue.granted(first, now);
//! assert_eq!(queue.pass(first, now, |_| true), Some((second, "the second task")));
//! ```
//!
//! A task that is cancelled while its request is pending or queued hands off its position in the
//! same way. Otherwise the position would be lost, and tasks with a timeout could starve.
//!
//! Every reader has its own entry in the store's queue. Sharing one per process would save
//! requests, but each guard can change its note, be detached or be broken individually, and
//! overlapping readers could starve a writer.

mod linger;

use std::collections::BTreeMap;
use std::time::Duration;

use self::linger::Linger;
pub use self::linger::{IdleStep, LINGER_PATIENCE};
use crate::Moment;
use crate::line::{self, Share};

/// The most requests in flight for one key. Only readers and semaphores can reach this, because two
/// mutex requests never fit together.
const MAX_PENDING_REQUESTS: usize = 64;

/// Identifies a task in its queue. Tickets increase in arrival order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(u64);

/// One client's tasks that are waiting for, requesting or holding the same key. `W` is the caller's
/// data for a waiting task.
#[derive(Debug, Clone, Hash)]
pub struct Queue<W> {
    quantum: Duration,
    last: u64,
    /// Tasks that the store does not know about yet.
    waiting: BTreeMap<Ticket, (Share, W)>,
    /// Claims that have been sent to the store, sorted by ticket.
    claims: Vec<(Ticket, QueuedClaim)>,
    /// Holds that can still be handed off, sorted by the end of their quantum.
    in_quantum: Vec<(Moment, Ticket)>,
    requesting: usize,
    queued: usize,
    /// The total weight of the pending requests and the `in_quantum` holds.
    used_weight: u64,
    /// When the caller was last told to check for other waiting clients.
    last_check: Moment,
    /// Boxed, because most clients do not use linger.
    linger: Option<Box<Linger>>,
}

#[derive(Debug, Clone, Copy, Hash)]
struct QueuedClaim {
    share: Share,
    stage: Stage,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Stage {
    Requesting,
    Queued,
    /// Granted, and can be handed off until this time.
    Holding(Moment),
}

impl<W> Queue<W> {
    /// Creates an empty queue that hands off a hold for up to `quantum` after its grant. With a
    /// zero quantum, every hold is released to the store.
    #[must_use]
    pub const fn new(quantum: Duration) -> Self {
        Self::after(0, quantum)
    }

    /// Like [`Queue::new`], but replaces an earlier queue. Tickets continue from that queue's [last
    /// ticket](Queue::last_ticket), so an old ticket never matches a new task.
    #[must_use]
    pub const fn after(last_ticket: u64, quantum: Duration) -> Self {
        Self {
            quantum,
            last: last_ticket,
            waiting: BTreeMap::new(),
            claims: Vec::new(),
            in_quantum: Vec::new(),
            requesting: 0,
            queued: 0,
            used_weight: 0,
            last_check: Moment::ORIGIN,
            linger: None,
        }
    }

    /// Adds a task that sends its request immediately. Returns `None` and changes nothing if the
    /// task would have to wait.
    pub fn start(&mut self, share: Share, now: Moment) -> Option<Ticket> {
        self.expire_quanta(now);
        if !self.waiting.is_empty() || !self.may_request(share) {
            return None;
        }
        let ticket = self.next_ticket();
        self.insert(ticket, QueuedClaim { share, stage: Stage::Requesting });
        Some(ticket)
    }

    /// Adds a task that waits until [`Queue::next`] or [`Queue::pass`] returns it.
    pub fn join(&mut self, share: Share, waiter: W) -> Ticket {
        let ticket = self.next_ticket();
        self.waiting.insert(ticket, (share, waiter));
        ticket
    }

    /// Adds a hold that the store granted to a task that bypassed the queue.
    pub fn join_holding(&mut self, share: Share, now: Moment) -> Ticket {
        let ticket = self.next_ticket();
        // The hold gets no quantum if tasks are waiting. Otherwise repeated try-locks could keep
        // them from ever sending a request.
        let end = if self.waiting.is_empty() { now + self.quantum } else { now };
        self.insert(ticket, QueuedClaim { share, stage: Stage::Holding(end) });
        ticket
    }

    /// Returns the next task that must send its request now. Call this until it returns `None`,
    /// after every change and at the time returned by [`Queue::look_at`].
    pub fn next(&mut self, now: Moment) -> Option<(Ticket, W)> {
        self.expire_quanta(now);
        let (share, _) = self.waiting.first_key_value()?.1;
        if !self.may_request(*share) {
            return None;
        }
        let (ticket, (share, waiter)) = self.waiting.pop_first()?;
        self.insert(ticket, QueuedClaim { share, stage: Stage::Requesting });
        Some((ticket, waiter))
    }

    fn may_request(&self, share: Share) -> bool {
        let ours = self.claims.iter().map(|(_, claimed)| claimed.share).take(1);
        // The store rejects a mismatched limit, and the task should learn that immediately.
        if line::disagreement(ours, share.limit).is_some() {
            return true;
        }
        let fits =
            self.used_weight == 0 || self.used_weight + weight(share) <= u64::from(share.limit);
        fits && self.queued == 0 && self.requesting < MAX_PENDING_REQUESTS
    }

    /// Records that the task is waiting in the store's queue.
    pub fn stands_in_line(&mut self, ticket: Ticket) {
        self.set_stage(ticket, Stage::Queued);
    }

    /// Records that the task lost its position in the store's queue and is retrying.
    pub fn asks_again(&mut self, ticket: Ticket) {
        self.set_stage(ticket, Stage::Requesting);
    }

    /// Records that the store granted the hold.
    pub fn granted(&mut self, ticket: Ticket, now: Moment) {
        self.set_stage(ticket, Stage::Holding(now + self.quantum));
        self.reset_linger();
    }

    /// Pins a hold to its task, so that it is not handed off. The next task can then send its
    /// request without waiting for the quantum to end.
    pub fn keep(&mut self, ticket: Ticket) {
        if let Some(QueuedClaim { stage: Stage::Holding(_), .. }) = self.claimed(ticket) {
            self.set_stage(ticket, Stage::Holding(Moment::ORIGIN));
        }
    }

    /// Hands off a hold, or a position in the store's queue, to the first local waiter, and returns
    /// that waiter.
    ///
    /// Returns `None` and changes nothing in these cases, and the hold must then be released:
    ///
    /// - No task is waiting locally.
    /// - The first waiter wants a different share, or `suits` rejects it.
    /// - The hold's quantum is over.
    /// - `from` is a hold, and one of this client's tasks is in the store's queue.
    pub fn pass(
        &mut self,
        from: Ticket,
        now: Moment,
        suits: impl FnOnce(&W) -> bool,
    ) -> Option<(Ticket, W)> {
        let claimed = self.claimed(from)?;
        let may_pass = match claimed.stage {
            Stage::Holding(end) => now < end && self.queued == 0,
            Stage::Requesting | Stage::Queued => true,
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

    /// Returns whether the caller should now check the store for other waiting clients.
    ///
    /// Call this after each handoff. A long hold is not handed off, so it causes no checks. The
    /// result is `true` at most once per half quantum, and only if a quantum ends within that time.
    pub fn is_time_to_look(&mut self, now: Moment) -> bool {
        self.expire_quanta(now);
        let half = self.quantum / 2;
        let ends_soon = self.in_quantum.first().is_some_and(|(end, _)| *end <= now + half);
        let is_time = ends_soon && self.last_check + half <= now;
        if is_time {
            self.last_check = now;
        }
        is_time
    }

    /// Records that a check sent at `asked` found no other waiting client. Each hold whose quantum
    /// is still running starts a new one from `asked`.
    pub fn nobody_waited(&mut self, asked: Moment, now: Moment) {
        self.expire_quanta(now);
        if let Some(linger) = &mut self.linger {
            linger.nobody_waited(asked);
        }
        let end = asked + self.quantum;
        // `set_stage` keeps `in_quantum` sorted, so the next hold to extend is always the first.
        for _ in 0..self.in_quantum.partition_point(|(before, _)| *before < end) {
            let (_, ticket) = self.in_quantum[0];
            self.set_stage(ticket, Stage::Holding(end));
        }
    }

    /// Removes a task that is requesting, holding or waiting in the store's queue.
    pub fn end(&mut self, ticket: Ticket) {
        self.remove(ticket);
    }

    /// Removes a task if it is waiting locally, and returns its data.
    pub fn end_waiting(&mut self, ticket: Ticket) -> Option<W> {
        self.waiting.remove(&ticket).map(|(_, waiter)| waiter)
    }

    /// Removes all locally waiting tasks.
    pub fn clear(&mut self) -> impl Iterator<Item = W> + use<W> {
        std::mem::take(&mut self.waiting).into_values().map(|(_, waiter)| waiter)
    }

    /// Returns the end of a quantum, when [`Queue::next`] may return a task even if nothing else
    /// has changed.
    #[must_use]
    pub fn look_at(&self) -> Option<Moment> {
        let (end, _) = self.in_quantum.first()?;
        (!self.waiting.is_empty() && self.queued == 0).then_some(*end)
    }

    /// Returns the number of locally waiting tasks.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// Returns whether the queue has no tasks and no idle hold.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.claims.is_empty()
    }

    /// Returns the newest ticket number, for [`Queue::after`].
    #[must_use]
    pub const fn last_ticket(&self) -> u64 {
        self.last
    }

    fn next_ticket(&mut self) -> Ticket {
        self.last += 1;
        Ticket(self.last)
    }

    /// Once its quantum is over, a hold no longer keeps other tasks from sending requests.
    fn expire_quanta(&mut self, now: Moment) {
        let aged = self.in_quantum.partition_point(|(end, _)| *end <= now);
        for (_, ticket) in self.in_quantum.drain(..aged).collect::<Vec<_>>() {
            self.used_weight -= self.claimed(ticket).map_or(0, |claimed| weight(claimed.share));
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
            // A client may hold 100,000 keys, most with one claim, and a `Vec` would allocate four.
            self.claims.reserve_exact(1);
            self.in_quantum.reserve_exact(1);
        }
        match claimed.stage {
            Stage::Requesting => self.requesting += 1,
            Stage::Queued => self.queued += 1,
            Stage::Holding(end) => {
                let at = self.in_quantum.partition_point(|other| *other < (end, ticket));
                self.in_quantum.insert(at, (end, ticket));
            }
        }
        if claimed.stage != Stage::Queued {
            self.used_weight += weight(claimed.share);
        }
        let at = self.claims.partition_point(|(other, _)| *other < ticket);
        self.claims.insert(at, (ticket, claimed));
    }

    fn remove(&mut self, ticket: Ticket) -> Option<QueuedClaim> {
        let at = self.claims.binary_search_by_key(&ticket, |(ticket, _)| *ticket).ok()?;
        let (_, claimed) = self.claims.remove(at);
        let counts = match claimed.stage {
            Stage::Requesting => {
                self.requesting -= 1;
                true
            }
            Stage::Queued => {
                self.queued -= 1;
                false
            }
            Stage::Holding(end) => match self.in_quantum.binary_search(&(end, ticket)) {
                Ok(at) => {
                    self.in_quantum.remove(at);
                    true
                }
                Err(_) => false,
            },
        };
        if counts {
            self.used_weight -= weight(claimed.share);
        }
        Some(claimed)
    }
}

/// A claim for all units excludes every other claim regardless of that claim's limit, so its weight
/// exceeds every limit. Any other claim weighs its units.
fn weight(share: Share) -> u64 {
    if share.units == share.limit { 1 << 40 } else { u64::from(share.units) }
}

#[cfg(test)]
mod tests;
