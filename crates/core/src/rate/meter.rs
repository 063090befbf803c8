//! The part of a rate that a fleet shares: the generic cell rate algorithm, in integers.

use std::time::Duration;

use super::quota::{MICRO, Quota, Rate, whole_nanos};
use crate::Record;

/// The debt for the permits that were given, and the time at which it was written down.
///
/// A permit costs as many units as the rate's period has nanoseconds. Each nanosecond pays off as
/// many units as the period has permits. There is no division, so no rounding error adds up. The
/// meter gives permits as long as the debt stays within the burst. The *theoretical arrival time*
/// of GCRA is the moment at which the debt is paid off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Meter {
    quota: Quota,
    /// Nanoseconds on the clock that the fleet uses.
    at: u64,
    /// The debt, in units.
    debt: u128,
}

/// The answer to a request for permits, with the fields that `redis-cell` returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Decision {
    /// Whether the caller gets the permits.
    pub allowed: bool,
    /// The most permits that can be taken at once: the burst.
    pub limit: u32,
    /// How many permits could be taken now.
    pub remaining: u32,
    /// How long until the caller can have the permits, if nobody else takes them; zero if it gets
    /// them now.
    pub retry_after: Duration,
    /// How long until the whole burst is there again, if nobody takes permits.
    pub reset_after: Duration,
    /// Whether the store was away, so that this process decided alone.
    pub alone: bool,
}

/// The time since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Now {
    /// By the store's clock, which all clients share.
    Store(Duration),
    /// By the clock of this machine, because the store has no clock.
    Own(Duration),
}

/// A [`Meter`] as the numbers of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Parts {
    /// The permits of the rate.
    pub permits: u32,
    /// Nanoseconds: the period of the rate.
    pub period: u64,
    /// The burst.
    pub burst: u32,
    /// When the record was written, in microseconds since 1970.
    pub at: u64,
    /// The debt at that time, as the time that paying it off takes, in whole microseconds.
    pub owed: u64,
    /// The rest of the debt. A microsecond pays off 1000 times `permits` of it.
    pub rest: u64,
}

/// A store's clock that goes back by more than this counts as set back. With a smaller step, time
/// stands still for the meter. Otherwise two servers whose clocks differ a little would give too
/// many permits in turn.
const SET_BACK: u64 = 1_000_000_000;

impl Meter {
    /// If a record has a greater debt, in microseconds, no limiter wrote it.
    pub const MOST_OWED_US: u64 = Quota::MAX_REFILL.as_secs() * 1_000_000 + 1_000_000;

    /// A meter without debt.
    #[must_use]
    pub const fn new(quota: Quota, at: u64) -> Self {
        Self { quota, at, debt: 0 }
    }

    /// The meter that was `written`, as it stands `now` for a client with `quota`. The second value
    /// says that the meter must be written down even if the client takes nothing, because it would
    /// otherwise go on at the old rate or time.
    ///
    /// A change of the rate takes no permits back. If clients have different quotas, the fleet
    /// never gets more than the greatest rate and the greatest burst allow. From now on the debt is
    /// paid off at the new rate. Only the part above the new burst is paid off at the faster of the
    /// two rates, so that a lowered limit does not block the clients.
    #[must_use]
    pub fn opened(quota: Quota, written: Option<Self>, now: Now) -> (Self, bool) {
        let (Now::Store(time) | Now::Own(time)) = now;
        // A record has whole microseconds.
        let nanos = whole_nanos(time.as_micros() * u128::from(MICRO)) / MICRO * MICRO;
        let Some(mut written) = written else { return (Self::new(quota, nanos), false) };
        // If each client uses its own clock, one slow clock must not set the others back.
        let set_back = matches!(now, Now::Store(_)) && nanos.saturating_add(SET_BACK) < written.at;
        if set_back {
            written.at = nanos;
        }
        let stands = written.drained_to(nanos);
        let (from, to) = (stands.quota.rate, quota.rate);
        if from == to {
            return (Self { quota, ..stands }, set_back);
        }
        let debt = exchanged(stands.debt, from, to);
        if debt > quota.full() && from.is_faster_than(to) {
            // No permit can be taken, so only the clients with the old rate write the record.
            return (Self { quota, debt: quota.full(), ..stands }, false);
        }
        (Self { quota, debt, ..stands }, true)
    }

    /// The same meter at a later time. An earlier time changes nothing.
    #[must_use]
    pub fn drained_to(self, at: u64) -> Self {
        let elapsed = u128::from(at.saturating_sub(self.at));
        let paid = elapsed * u128::from(self.quota.rate.permits);
        Self { at: self.at.max(at), debt: self.debt.saturating_sub(paid), ..self }
    }

    /// The same after `span`.
    #[must_use]
    pub fn drained_by(self, span: Duration) -> Self {
        self.drained_to(self.at.saturating_add(whole_nanos(span.as_nanos())))
    }

    /// The quota that the meter uses.
    #[must_use]
    pub const fn quota(&self) -> Quota {
        self.quota
    }

    /// How many permits can be taken at the meter's time.
    #[must_use]
    pub fn available(&self) -> u32 {
        let left = self.quota.full().saturating_sub(self.debt);
        u32::try_from(left / u128::from(self.quota.rate.period)).unwrap_or(u32::MAX)
    }

    /// How long after the meter's time `permits` can be taken; zero if they can be taken at once.
    #[must_use]
    pub fn wait_for(&self, permits: u32) -> Duration {
        let after = self.debt + self.quota.cost(permits);
        self.quota.time_of(after.saturating_sub(self.quota.full()))
    }

    /// How long after the meter's time the debt is paid off.
    #[must_use]
    pub fn reset_after(&self) -> Duration {
        self.quota.time_of(self.debt)
    }

    /// The answer to a caller that takes nothing. `stock` permits were taken before and are not
    /// spent yet.
    #[must_use]
    pub fn peek(&self, stock: u32) -> Decision {
        self.decision(stock, if stock > 0 { Duration::ZERO } else { self.wait_for(1) })
    }

    /// Takes `permits` if there are enough.
    pub fn take(&mut self, permits: u32) -> Decision {
        if permits > self.available() {
            return self.decision(0, self.wait_for(permits));
        }
        self.owe(permits);
        self.decision(0, Duration::ZERO)
    }

    /// Takes `permits`, also if they are not earned yet.
    pub(super) fn owe(&mut self, permits: u32) {
        self.debt += self.quota.cost(permits);
    }

    /// The same meter without the debt for `permits`.
    pub(super) fn refunded(self, permits: u32) -> Self {
        Self { debt: self.debt.saturating_sub(self.quota.cost(permits)), ..self }
    }

    /// How long after the meter's time all reserved permits are earned.
    pub(super) fn backlog(&self) -> Duration {
        self.wait_for(0)
    }

    /// How much later the time of this meter is.
    pub(super) const fn since(&self, earlier: &Self) -> Duration {
        Duration::from_nanos(self.at.saturating_sub(earlier.at))
    }

    /// The record that keeps this meter.
    pub(super) fn record(&self) -> Option<Record> {
        Record::new(self.text().as_bytes(), self.keep()).ok()
    }

    /// The answer to a caller that can have its permits after this time. It gets them now if the
    /// time is zero. `stock` is as for [`Meter::peek`].
    pub(super) fn decision(&self, stock: u32, retry_after: Duration) -> Decision {
        Decision {
            allowed: retry_after.is_zero(),
            limit: self.quota.burst,
            remaining: self.available().saturating_add(stock).min(self.quota.burst),
            retry_after,
            reset_after: self.reset_after(),
            alone: false,
        }
    }

    /// How long the store must keep the record: until the debt is paid off, and a little longer.
    /// After that a client that finds no record also starts with the full burst, so nobody gains
    /// permits.
    #[must_use]
    pub fn keep(&self) -> Duration {
        let owed = self.reset_after();
        // The store's clock for the expiry may run faster than its clock for the answers.
        (owed + owed / 10 + Duration::from_secs(1)).min(Record::MAX_KEEP)
    }

    /// The numbers for the record.
    #[must_use]
    pub fn parts(&self) -> Parts {
        let Quota { rate: Rate { permits, period }, burst } = self.quota;
        let (owed, rest) = self.quota.parted(self.debt);
        Parts { permits, period, burst, at: self.at / MICRO, owed, rest }
    }

    /// The meter of a record; `None` if no limiter can have written these numbers.
    #[must_use]
    pub fn from_parts(parts: Parts) -> Option<Self> {
        let Parts { permits, period, burst, at, owed, rest } = parts;
        let rate = Rate::new(permits, Duration::from_nanos(period)).ok()?;
        let quota = Quota::new(rate, burst).ok()?;
        let debt = u128::from(owed) * u128::from(rate.per_us()) + u128::from(rest);
        let sound = owed <= Self::MOST_OWED_US && rest < rate.per_us();
        sound.then_some(Self { quota, at: at.checked_mul(MICRO)?, debt })
    }
}

/// The debt for the same permits at another rate, rounded up.
fn exchanged(debt: u128, from: Rate, to: Rate) -> u128 {
    let (from, to) = (u128::from(from.period), u128::from(to.period));
    // The whole permits come first, because the product of debt and period could overflow. Another
    // program can write a debt of so many permits that even their product with the period does.
    (debt / from).saturating_mul(to).saturating_add((debt % from * to).div_ceil(from))
}

#[cfg(test)]
#[path = "meter_tests.rs"]
mod tests;
