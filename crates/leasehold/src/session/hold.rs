//! A grant that passes from task to task within one client. `queues.rs` chooses the next task.

use std::fmt;
use std::num::NonZeroU32;
use std::sync::Arc;

use leasehold_core::{Ahead, Fence, Fences};
use parking_lot::Mutex;

use super::queues::{PassedHold, Seat, Served};
use super::request::Request;
use super::{ClaimEnd, Entry, Handle};
use crate::clock;
use crate::error::Result;
use crate::metrics::{HoldMetrics, WaitOutcome};

/// How many fences the store is asked for at least when a hold is first passed on. Each time they
/// are used up, the store is asked for twice as many, so that few requests serve many tasks and few
/// fences are skipped.
const FENCES: u32 = 16;
const MOST_FENCES: u32 = 8192;

/// The result of a request.
#[derive(Debug)]
pub(crate) enum Acquired {
    /// The holds, in the order of the request.
    Held(Vec<Hold>),
    Refused(Ahead),
    /// The store cannot lock these keys in one step.
    Apart,
}

impl Acquired {
    /// Completes the metrics and the span of the request that has this result.
    pub(crate) fn ends(request: Request<'_>, acquired: Result<Self>) -> Result<Self> {
        let (outcome, hold) = match &acquired {
            Ok(Self::Held(holds)) if holds.iter().any(Hold::was_passed_on) => {
                (WaitOutcome::PassedOn, holds.first())
            }
            Ok(Self::Held(holds)) => (WaitOutcome::Granted, holds.first()),
            Ok(Self::Refused(_)) => (WaitOutcome::Refused, None),
            // The locks are asked for one by one then.
            Ok(Self::Apart) => (WaitOutcome::Continued, None),
            Err(_) => (WaitOutcome::Failed, None),
        };
        request.ended(outcome, hold.map(|hold| (&hold.entry.claim, hold.fence)));
        acquired
    }
}

/// A hold of one task. If it is dropped, it goes to the next task of the client that waits for the
/// same share, or back to the store in the background.
pub(crate) struct Hold {
    handle: Arc<Handle>,
    entry: Arc<Entry>,
    fence: Fence,
    /// The place in the client's queue. `None` after the hold was passed on, or if nothing has to
    /// be released.
    seat: Option<Seat>,
    /// How the hold ends if this value is dropped.
    end: Mutex<ClaimEnd>,
    /// How many fences after `fence` are reserved for later tasks.
    spare: u32,
    /// How many fences were reserved the last time.
    reserved: u32,
    _measured: HoldMetrics,
}

impl fmt::Debug for Hold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (store, key) = (self.handle.store(), &self.entry.claim.key);
        write!(f, "{key:?} at {store} with fence {}", self.fence)
    }
}

impl Hold {
    /// A hold that the store granted.
    pub(super) fn new(handle: &Arc<Handle>, entry: Arc<Entry>, fence: Fence, seat: Seat) -> Self {
        entry.trace(fence);
        Self {
            _measured: HoldMetrics::begin(&handle.settings().groups, &entry.claim.key),
            handle: Arc::clone(handle),
            entry,
            fence,
            seat: Some(seat),
            end: Mutex::default(),
            spare: 0,
            reserved: 0,
        }
    }

    /// A hold that another task passed on. It needs [a fence of its own](Hold::renumber).
    pub(super) fn passed(handle: &Arc<Handle>, passed: PassedHold) -> Self {
        let PassedHold { seat, entry, fence, spare, reserved, measured } = passed;
        let (handle, seat, end) = (Arc::clone(handle), Some(seat), Mutex::default());
        Self { handle, entry, fence, seat, end, spare, reserved, _measured: measured }
    }

    pub(crate) const fn handle(&self) -> &Arc<Handle> {
        &self.handle
    }

    pub(crate) const fn entry(&self) -> &Arc<Entry> {
        &self.entry
    }

    pub(crate) const fn fence(&self) -> Fence {
        self.fence
    }

    /// Whether another task of this client had the hold before.
    pub(crate) const fn was_passed_on(&self) -> bool {
        self.reserved > 0
    }

    /// Whether the holder may still act.
    pub(crate) fn is_good(&self) -> bool {
        self.entry.is_good(clock::now())
    }

    /// Marks the hold as ended: the store has ended it, or somebody else will.
    pub(crate) fn forget(&mut self) {
        self.seat = None;
    }

    /// Keeps the hold with this task until it goes back to the store: a request for its claim may
    /// still be pending, or others know the claim by its id. Both would then affect the next task.
    pub(crate) fn keep(&self) {
        self.entry.pin();
        if let Some(seat) = &self.seat {
            seat.keeps();
        }
    }

    /// Decides how the hold ends if it is dropped. With [`ClaimEnd::Now`], which is the default,
    /// another task may get it instead.
    pub(crate) fn if_dropped(&self, end: ClaimEnd) {
        *self.end.lock() = end;
    }

    /// Passes the hold on to the next task of this client that waits for the same share. Returns
    /// `false`, without an effect, if the hold has to go back to the store.
    pub(crate) fn pass_on(&mut self) -> bool {
        let entry = &self.entry;
        // The next task needs time to work.
        let lasts = entry.lost_at() >= clock::now() + entry.timing().renew_every();
        if !self.is_good() || !lasts || entry.is_pinned() || entry.is_suspect() {
            return false;
        }
        let Some(seat) = self.seat.take() else { return false };
        let passed = seat.pass(entry, |seat| {
            entry.change_owner();
            Served::Held(PassedHold {
                seat,
                entry: Arc::clone(entry),
                fence: self.fence,
                spare: self.spare,
                reserved: self.reserved,
                measured: HoldMetrics::begin(&self.handle.settings().groups, &entry.claim.key),
            })
        });
        match passed {
            // The next task is gone. Its hold goes to another task, or back to the store.
            Ok(Some(Served::Held(unread))) => drop(Self::passed(&self.handle, unread)),
            Ok(_) => {}
            Err(seat) => self.seat = Some(seat),
        }
        self.seat.is_none()
    }

    /// Takes the next fence for the task that now has the hold.
    ///
    /// Returns `Err` with the place in the queue if the hold is lost or the store reserved no
    /// fences. The hold is then released, and the task asks the store itself.
    pub(super) async fn renumber(mut self) -> Result<Self, Option<Seat>> {
        self.entry.belongs_here();
        if self.spare == 0 {
            let expected = || self.seat.as_ref().map_or(0, Seat::expected_tasks);
            let count = fences_to_reserve(self.reserved, expected);
            match self.reserve(count).await {
                // A server that came back with old data may offer fences again.
                Ok(Some(Fences { first, count })) if first > self.fence => {
                    (self.fence, self.spare, self.reserved) = (first, count.get(), count.get());
                }
                refused => {
                    tracing::debug!(?refused, "a hold that was passed on got no fence");
                    return Err(self.give_up());
                }
            }
        } else {
            self.fence = Fence::new(self.fence.get() + 1);
        }
        self.spare -= 1;
        self.entry.trace(self.fence);
        if self.is_good() { Ok(self) } else { Err(self.give_up()) }
    }

    async fn reserve(&self, count: u32) -> Result<Option<Fences>> {
        let count = NonZeroU32::new(count).unwrap_or(NonZeroU32::MIN);
        let reserving = self.handle.store().reserve(&self.entry.session, &self.entry.claim, count);
        self.handle.shared.answered_soon("reserve fences for", reserving).await
    }

    /// Releases the hold to the store and keeps the place in the queue.
    fn give_up(mut self) -> Option<Seat> {
        let seat = self.seat.take();
        self.handle.give_up(&self.entry, ClaimEnd::Now);
        seat.inspect(|seat| seat.asks_again(None))
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        if self.seat.is_none() {
            return;
        }
        match std::mem::take(self.end.get_mut()) {
            ClaimEnd::Now if self.pass_on() => {}
            end => self.handle.give_up(&self.entry, end),
        }
    }
}

/// How many fences the store is asked for. `last` is the number that it reserved for this hold the
/// last time, or zero. `expected` says how many tasks will probably get the hold.
///
/// While no other client waits, a hold may go through billions of tasks. So these numbers may be
/// large.
fn fences_to_reserve(last: u32, expected: impl FnOnce() -> u32) -> u32 {
    let count = if last == 0 {
        // A few more than expected, because a second request would take the tasks' time.
        (expected() / 4).saturating_mul(5)
    } else {
        last.saturating_mul(2)
    };
    count.clamp(FENCES, MOST_FENCES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hold_of_billions_of_tasks_is_followed_by_usual_requests() {
        assert_eq!(fences_to_reserve(0, || u32::MAX), MOST_FENCES);
        assert_eq!(fences_to_reserve(u32::MAX, || 0), MOST_FENCES);
        assert_eq!(fences_to_reserve(0, || 100), 125);
        assert_eq!(fences_to_reserve(0, || 0), FENCES);
        assert_eq!(fences_to_reserve(20, || 0), 40);
    }
}
