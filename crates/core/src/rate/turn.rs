//! Reservations, which keep other processes from starving a call that waits for a rate limiter's
//! permits.
//!
//! Small calls take each permit as soon as it accrues, so a large call might never find enough at
//! once. An overtaken waiter therefore *reserves* its permits by adding them to the debt, beyond
//! the limit. Other clients then simply find no permits, without needing to know about
//! reservations. The waiter spends its permits when the meter would have issued them, so the rate
//! is preserved.
//!
//! If the waiter crashes, its permits are lost and everyone else waits until they have accrued. To
//! bound this cost, **a waiter reserves no further ahead than it has already waited.** It also
//! reserves only if it was overtaken, will still be waiting when its permits accrue, and joins a
//! short *backlog*: the time until all earlier reservations have accrued.

use std::time::Duration;

use super::batch::RECHECK;
use super::meter::Meter;
use super::order::{Drawn, Order};
use super::quota::{ANSWER, Quota, WINDOW};
use crate::{Moment, Record};

/// How long a call must wait at the front of its process's queue before it may reserve.
const MIN_WAIT_TO_RESERVE: Duration = Duration::from_millis(250);
/// The longest backlog of other reservations that a waiter may join. Several killed waiters
/// therefore block the key for up to this much longer than one would.
const MAX_BACKLOG: Duration = Duration::from_secs(10);
/// Waiting earns *credit*: how far ahead the waiter may reserve. Time spent behind other
/// reservations earns it this many times more slowly.
///
/// That time must earn some credit, or a stream of small reservations would starve a large one.
/// With this value, a process in a crash loop leaves the others about half of the rate.
const BLOCKED_DISCOUNT: u32 = 8;
/// The longest wait that may be reserved without a compare-and-set. If waiters reserve at the same
/// instant and are then killed, each can block the key for this much longer, but no more than it
/// had waited.
const MAX_UNCHECKED_WAIT: Duration = Duration::from_mins(1);

/// The waiting state of the first call in one process's queue.
#[derive(Debug, Clone, Default)]
pub struct Turn {
    /// The meter in the last response, and when that response arrived.
    seen: Option<(Meter, Moment)>,
    since: Option<Moment>,
    /// How long the meter had no backlog during this wait, up to the last response. This is the
    /// main source of credit.
    ///
    /// If blocked time counted fully, crash-looping processes would each reserve just as another's
    /// reservation ran out, and starve everyone else.
    unblocked: Duration,
    is_overtaken: bool,
    reservation: Option<Reservation>,
}

/// A request to reserve permits.
#[derive(Debug, Clone, Copy)]
pub struct Booking {
    quota: Quota,
    permits: u32,
    allowed_backlog: Duration,
    left: Duration,
    /// How far ahead the reservation may reach.
    credit: Duration,
}

/// Permits that have been added to the meter's debt but have not accrued yet.
#[derive(Debug, Clone, Copy)]
pub struct Reservation {
    permits: u32,
    meter: Meter,
}

impl Turn {
    /// Records that the first call is waiting.
    pub fn waits(&mut self, now: Moment) {
        if self.since.is_none() {
            self.since = Some(now);
            // Permits that others took before the wait did not overtake this call.
            self.seen = self.seen.filter(|(_, at)| now.since(*at) < MIN_WAIT_TO_RESERVE);
        }
    }

    /// Finishes the wait and returns its reservation, if any.
    pub const fn end(&mut self) -> Option<Reservation> {
        (self.since, self.unblocked, self.is_overtaken) = (None, Duration::ZERO, false);
        self.reservation.take()
    }

    /// Returns the number of reserved permits.
    #[must_use]
    pub fn reserved(&self) -> u32 {
        self.reservation.map_or(0, |reservation| reservation.permits)
    }

    /// Returns whether this turn can serve a queue whose first call needs `permits`. The call that
    /// started the turn may have been cancelled.
    #[must_use]
    pub fn suits(&self, permits: u32) -> bool {
        self.reservation.is_none_or(|reservation| {
            (permits..=permits.max(max_group_permits(reservation.meter.quota())))
                .contains(&reservation.permits)
        })
    }

    /// Returns the reservation to request now, if any. `queue` lists the permits that each waiting
    /// call needs, and the first call times out at `until`.
    #[must_use]
    pub fn booking(
        &self,
        now: Moment,
        mut queue: impl Iterator<Item = u32>,
        until: Option<Moment>,
    ) -> Option<Booking> {
        let ((meter, at), waited) = (self.seen?, now.since(self.since?));
        if !self.is_overtaken || waited < MIN_WAIT_TO_RESERVE || self.reservation.is_some() {
            return None;
        }
        let (quota, mut permits) = (meter.quota(), queue.next()?);
        for next in queue {
            if permits.saturating_add(next) > max_group_permits(quota) {
                break;
            }
            permits += next;
        }
        let left = until.map_or(Duration::MAX, |until| until.since(now));
        let credit =
            (self.unblocked + self.unblocked_since_seen(now)).max(waited / BLOCKED_DISCOUNT);
        let booking =
            Booking { quota, permits, allowed_backlog: allowed_backlog(waited), left, credit };
        booking.fits(&meter.drained_by(now.since(at))).then_some(booking)
    }

    /// The time waited since the last response, excluding that response's backlog.
    fn unblocked_since_seen(&self, now: Moment) -> Duration {
        let seen = self.seen.zip(self.since);
        seen.map_or(Duration::ZERO, |((meter, at), since)| {
            now.since(since.max(at + meter.backlog()))
        })
    }

    /// Returns when a call for `permits` must check the store, even though it cannot take them yet.
    #[must_use]
    pub fn next_look(&self, now: Moment, permits: u32) -> Option<Moment> {
        let since = self.since?;
        let Some((meter, at)) = self.seen else {
            return (permits > 1).then(|| since + MIN_WAIT_TO_RESERVE);
        };
        if let Some(Reservation { meter: written, .. }) = self.reservation {
            return Some(at + written.backlog().saturating_sub(meter.since(&written)).min(RECHECK));
        }
        let regular = at + at.since(since).clamp(MIN_WAIT_TO_RESERVE, RECHECK);
        if !self.is_overtaken {
            return (permits > 1).then_some(regular);
        }
        let allowed = at + meter.backlog().saturating_sub(allowed_backlog(now.since(since)));
        let earned = at + meter.wait_for(permits).saturating_sub(self.unblocked);
        let allowed = allowed.max(since + MIN_WAIT_TO_RESERVE).max(earned);
        Some(if allowed > now { allowed.min(regular) } else { regular })
    }

    /// Records a response from the store, and returns the permits that may be spent now. Two
    /// readings of the store's clock may differ by `uncertainty`.
    pub fn answered(&mut self, now: Moment, drawn: Drawn, uncertainty: Duration) -> u32 {
        let Drawn { meter, taken, .. } = drawn;
        if meter.backlog().is_zero() {
            self.unblocked += self.unblocked_since_seen(now);
        }
        let before = self.seen.replace((meter, now));
        if taken > 0 {
            self.reservation = Some(Reservation { permits: taken, meter });
        }
        let Some(Reservation { permits, meter: written }) = self.reservation else {
            let has_grown = before.is_some_and(|(before, _)| {
                meter.reset_after() > before.drained_by(meter.since(&before)).reset_after()
            });
            self.is_overtaken |= self.since.is_some() && (has_grown || !meter.backlog().is_zero());
            return 0;
        };
        // Use the store's clock, because the local clock may run faster.
        let (passed, due) = (meter.since(&written), written.backlog());
        let is_forgotten = meter.backlog() < due.saturating_sub(passed);
        // If this process was paused, others may have just taken a full burst. The waiter therefore
        // starts over if it was paused for more than a second when its permits became available,
        // or if the store's response took that long.
        let is_missed = passed > due + ANSWER + uncertainty;
        if is_missed {
            // The permits are lost, so the next reservation needs a new wait.
            self.end();
        } else if is_forgotten {
            self.reservation = None;
        } else if passed >= due {
            self.end();
            return permits;
        }
        0
    }
}

/// Limits how many permits several small calls reserve together.
fn max_group_permits(quota: Quota) -> u32 {
    u32::try_from(quota.rate().permits_in(MIN_WAIT_TO_RESERVE))
        .unwrap_or(u32::MAX)
        .min(quota.burst())
}

/// The longest backlog that a call may join. It grows with the wait towards [`MAX_BACKLOG`], so
/// older waiters reserve first.
fn allowed_backlog(waited: Duration) -> Duration {
    MAX_BACKLOG.mul_f64(waited.div_duration_f64(waited + MAX_BACKLOG))
}

impl Booking {
    fn fits(&self, meter: &Meter) -> bool {
        let wait = meter.wait_for(self.permits);
        meter.backlog() <= self.allowed_backlog
            && wait <= self.credit
            && wait + WINDOW <= self.left
            // A record with a debt above `Meter::MOST_OWED_US` is treated as corrupt.
            && wait + self.quota.time_to_repay(self.quota.burst_debt()) <= Quota::MAX_REFILL / 2
    }

    /// Returns the order for a meter that was just read. It takes nothing if the backlog is too
    /// long.
    #[must_use]
    pub fn order(&self, meter: &Meter) -> Order {
        Order::reserving(self.quota, if self.fits(meter) { self.permits } else { 0 })
    }

    /// Returns whether a waiter that lost a compare-and-set may have the store execute the order
    /// atomically. That always wins against small calls, but does not recheck the backlog.
    #[must_use]
    pub fn may_insist(&self, meter: &Meter) -> bool {
        meter.backlog().is_zero() && meter.wait_for(self.permits) <= MAX_UNCHECKED_WAIT
    }
}

impl Reservation {
    /// Returns the record that refunds the permits. Returns `None` if another client has since
    /// written the meter, because a later reservation's timing depends on this debt.
    #[must_use]
    pub fn refund(&self, written: Meter) -> Option<Record> {
        (written == self.meter).then(|| written.refunded(self.permits).record())?
    }
}
