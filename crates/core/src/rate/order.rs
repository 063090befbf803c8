//! A request for a rate limiter's permits, in a form that a store can execute atomically.
//!
//! [`Order::fill`] is the reference implementation. A store that implements it in Lua or SQL uses
//! [`Order::window_numbers`] or [`Order::numbers`], and the tests compare that implementation with `fill`.

use std::time::Duration;

use super::meter::{Meter, Now, Parts};
use super::quota::{NANOS_PER_MICRO, Quota, saturating_u64};
use super::text;
use crate::Record;

/// A request for permits, as a list of offers. The store takes the largest offer that fits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Order {
    quota: Quota,
    offers: Vec<Offer>,
    delay: Duration,
}

/// A series of amounts: for each `i` from 0 to `more`, take `take + i × step` permits if
/// `room + i × stride` are available.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Offer {
    /// The permits to take at the first step.
    pub take: u32,
    /// The additional permits to take at each later step.
    pub step: u32,
    /// The permits that must be available for the first step.
    pub room: u32,
    /// The additional permits that must be available for each later step.
    pub stride: u32,
    /// The number of steps after the first.
    pub more: u32,
}

/// The result of an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Drawn {
    /// The updated meter, at the store's time.
    pub meter: Meter,
    /// The number of permits taken.
    pub taken: u32,
    /// The burst in the previous record, or `None` if there was no token bucket.
    pub burst: Option<u32>,
}

/// A store's response to an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "nearly every response has a meter")]
pub enum Taken {
    /// The store executed the order.
    Drawn(Drawn),
    /// The store cannot execute orders, or cannot do so with this record's contents. Read and write
    /// the record instead.
    Apart,
}

/// The parameters of a sliding window's order, for an implementation in another language.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WindowNumbers {
    /// The permits per period.
    pub limit: u32,
    /// How long the permits count after they accrue, in microseconds.
    pub counts_for: u64,
}

/// The parameters of a token bucket's order, for an implementation in another language.
///
/// One permit costs `each` whole microseconds plus `each_rest` parts, where a microsecond has
/// `per_us` parts. All numbers are below 2^53.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Numbers {
    /// The burst.
    pub burst: u32,
    /// The number of parts in a microsecond.
    pub per_us: u64,
    /// The cost of one permit, in whole microseconds.
    pub each: u64,
    /// The remainder of a permit's cost, in parts.
    pub each_rest: u64,
    /// The cost of a burst, in whole microseconds.
    pub full: u64,
    /// The remainder of a burst's cost, in parts.
    pub full_rest: u64,
}

impl Order {
    /// The maximum number of offers in an order. Remaining calls are left for the next order.
    pub const MAX_OFFERS: usize = 64;

    /// Builds an order for the calls in `queue`, given `stock` permits already in hand.
    ///
    /// The order serves as many calls as possible from the front of the queue, and the second value
    /// is how many it covers. Use [`Order::ahead`] to prefetch more permits.
    pub fn new(quota: Quota, queue: impl IntoIterator<Item = u32>, stock: u32) -> (Self, usize) {
        let mut order = Self { quota, offers: Vec::new(), delay: Duration::ZERO };
        let (mut sum, mut covered) = (0_u32, 0);
        for permits in queue {
            let Some(next) = sum.checked_add(permits) else { break };
            let lacks = next.saturating_sub(stock);
            if lacks > quota.burst() || (lacks > 0 && !order.offer(lacks, lacks)) {
                break;
            }
            (sum, covered) = (next, covered + 1);
        }
        (order, covered)
    }

    /// Builds an order that takes `permits` even if they have not accrued yet.
    #[must_use]
    pub fn reserving(quota: Quota, permits: u32) -> Self {
        let offers = vec![Offer { take: permits, step: 1, room: 0, stride: 1, more: 0 }];
        Self { quota, offers, delay: Duration::ZERO }
    }

    /// Makes a sliding window count the permits for `delay` longer, because they may be spent that
    /// much later than the store's clock shows.
    #[must_use]
    pub fn spent_within(self, delay: Duration) -> Self {
        if self.quota.is_window { Self { delay: self.delay + delay, ..self } } else { self }
    }

    /// Prefetches permits for up to `calls` more calls of `each` permits, if the store can serve
    /// the whole queue. The order takes at most half of the permits that then remain, leaving the
    /// rest for other processes.
    #[must_use]
    pub fn ahead(mut self, calls: u32, each: u32) -> Self {
        let base = self.offers.last().map_or(0, |last| last.take + last.more * last.step);
        if let Some(more) = calls.checked_sub(1) {
            let stride = 2 * each;
            let (take, room) = (base + each, base + stride);
            self.offers.push(Offer { take, step: each, room, stride, more });
        }
        self
    }

    /// Adds an offer, which must be the largest so far. Returns `false` if the order is full.
    fn offer(&mut self, take: u32, room: u32) -> bool {
        if let Some(last) = self.offers.last_mut() {
            let step = take - (last.take + last.more * last.step);
            let stride = room - (last.room + last.more * last.stride);
            if last.more == 0 || (last.step, last.stride) == (step, stride) {
                (last.step, last.stride, last.more) = (step, stride, last.more + 1);
                return true;
            }
            // The last offer is reserved for `ahead`.
            if self.offers.len() + 1 >= Self::MAX_OFFERS {
                return false;
            }
        }
        self.offers.push(Offer { take, step: 1, room, stride: 1, more: 0 });
        true
    }

    /// Returns the rate and burst.
    #[must_use]
    pub const fn quota(&self) -> Quota {
        self.quota
    }

    /// Returns the offers, sorted by the permits that they need.
    #[must_use]
    pub fn offers(&self) -> &[Offer] {
        &self.offers
    }

    /// Returns how many permits the store takes when `available` are available.
    #[must_use]
    pub fn pick(&self, available: u32) -> u32 {
        let fits = self.offers.iter().rev().find(|offer| offer.room <= available);
        fits.map_or(0, |offer| {
            let steps = ((available - offer.room) / offer.stride).min(offer.more);
            offer.take + steps * offer.step
        })
    }

    /// Executes the order against the stored record, at the store's time `now`. Returns the result
    /// and any record to write, or `None` for [`Taken::Apart`].
    #[must_use]
    pub fn fill(&self, written: Option<&[u8]>, now: Duration) -> Option<(Drawn, Option<Record>)> {
        let before = match written {
            None | Some([]) => None,
            Some(bytes) => {
                let is_same = |meter: &Meter| text::head(meter.quota()) == self.head();
                Some(Meter::parse(bytes).filter(is_same)?)
            }
        };
        Some(self.draw(before, Now::Store(now)))
    }

    /// Executes the order for a caller that reads and writes the record itself. The `written` meter
    /// may have any rate.
    #[must_use]
    pub fn draw(&self, written: Option<Meter>, now: Now) -> (Drawn, Option<Record>) {
        let (mut meter, turned) = Meter::opened(self.quota, written, now);
        let taken = self.pick(meter.available());
        meter.add_debt(taken, self.delay);
        let burst = written.map(|meter| meter.quota()).filter(|it| !it.is_window).map(Quota::burst);
        let record = (taken > 0 || turned).then(|| meter.record()).flatten();
        (Drawn { meter, taken, burst }, record)
    }

    /// Returns the record's prefix for this rate. It is followed by `"at_us":N,"counters":[…]}` for
    /// a window, and by `"burst":N,"at_us":N,"owed_us":N,"rest":N}` for a bucket.
    #[must_use]
    pub fn head(&self) -> String {
        text::head(self.quota)
    }

    /// Returns the parameters for an implementation in another language, if the quota is a sliding
    /// window. Decode its response with [`Order::drawn_window`].
    #[must_use]
    pub fn window_numbers(&self) -> Option<WindowNumbers> {
        let delay = saturating_u64(self.delay.as_nanos()).div_ceil(NANOS_PER_MICRO);
        let counts_for = self.quota.rate.whole_period() / NANOS_PER_MICRO + delay;
        self.quota.is_window.then_some(WindowNumbers { limit: self.quota.burst, counts_for })
    }

    /// Decodes a window's response: the permits taken, the time, and the counters as in a record.
    /// Returns `None` if the values are invalid.
    #[must_use]
    pub fn drawn_window(&self, taken: u32, at: u64, counters: &[u64]) -> Option<Drawn> {
        let meter = Meter::from_counters(self.quota.rate, at, counters)?;
        Some(Drawn { meter, taken, burst: None })
    }

    /// Returns a token bucket's parameters for an implementation in another language.
    #[must_use]
    pub fn numbers(&self) -> Numbers {
        let per_us = self.quota.rate().per_us();
        let (each, each_rest) = self.quota.split_debt(self.quota.cost(1));
        let (full, full_rest) = self.quota.split_debt(self.quota.burst_debt());
        Numbers { burst: self.quota.burst(), per_us, each, each_rest, full, full_rest }
    }

    /// Decodes such an implementation's response: the permits taken, the time, the debt at that
    /// time, and the previous record's burst. Returns `None` if the values are invalid.
    #[must_use]
    pub fn drawn(
        &self,
        taken: u32,
        at: u64,
        (owed, rest): (u64, u64),
        burst: Option<u32>,
    ) -> Option<Drawn> {
        let rate = self.quota.rate();
        let (permits, period, own) = (rate.permits, rate.period, self.quota.burst());
        let parts = Parts { permits, period, burst: own, at, owed, rest };
        Some(Drawn { meter: Meter::from_parts(parts)?, taken, burst })
    }
}

#[cfg(test)]
#[path = "order_tests.rs"]
mod tests;
