//! A request for permits, in a form that a store can carry out in one step.
//!
//! [`Order::fill`] is this step. A store that runs it in another language (a Lua script, a function
//! in SQL) uses the numbers of [`Order::numbers`], and the tests compare it with `fill`.

use std::time::Duration;

use super::meter::{Meter, Now, Parts};
use super::quota::Quota;
use super::text;
use crate::Record;

/// A list of offers. The store takes as many permits as the greatest offer that fits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Order {
    quota: Quota,
    offers: Vec<Offer>,
}

/// For each `i` from 0 to `more`: take `take + i × step` permits if `room + i × stride` are there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Offer {
    /// The permits of the first step.
    pub take: u32,
    /// How many more permits each further step takes.
    pub step: u32,
    /// How many permits must be there for the first step.
    pub room: u32,
    /// How many more permits must be there for each further step.
    pub stride: u32,
    /// How many steps there are after the first.
    pub more: u32,
}

/// The result of an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Drawn {
    /// The meter afterwards, at the store's time.
    pub meter: Meter,
    /// How many permits the store took.
    pub taken: u32,
    /// The burst in the old record; `None` if there was no record.
    pub burst: Option<u32>,
}

/// The answer of a store to an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Taken {
    /// The store carried out the order.
    Drawn(Drawn),
    /// The store has no such step, or cannot use it with the contents of this record. Read and
    /// write the record instead.
    Apart,
}

/// The numbers of an order, for a step in another language.
///
/// One permit costs `each` whole microseconds and `each_rest` parts of a microsecond. A microsecond
/// has `per_us` parts. All numbers are below 2^53.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Numbers {
    /// The burst.
    pub burst: u32,
    /// How many parts a microsecond has.
    pub per_us: u64,
    /// The cost of one permit, in whole microseconds.
    pub each: u64,
    /// The rest of this cost, in parts.
    pub each_rest: u64,
    /// The cost of a burst, in whole microseconds.
    pub full: u64,
    /// The rest of this cost, in parts.
    pub full_rest: u64,
}

impl Order {
    /// The greatest number of offers in an order. The next order asks for the rest.
    pub const MAX_OFFERS: usize = 64;

    /// Asks for the permits of the calls in `queue`, in their order. `stock` permits are already
    /// there. The order takes permits for as many calls from the head of the queue as possible. The
    /// second value is the number of calls that the order covers.
    ///
    /// [`Order::ahead`] adds the permits that are taken ahead of demand.
    pub fn new(quota: Quota, queue: impl IntoIterator<Item = u32>, stock: u32) -> (Self, usize) {
        let mut order = Self { quota, offers: Vec::new() };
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

    /// Takes `permits`, also if they are not earned yet.
    pub(super) fn reserving(quota: Quota, permits: u32) -> Self {
        Self { quota, offers: vec![Offer { take: permits, step: 1, room: 0, stride: 1, more: 0 }] }
    }

    /// Adds permits ahead of demand, for the case that the store can serve all calls in the queue.
    /// They are for up to `calls` further calls of `each` permits. The order takes at most half of
    /// the permits that are left then, because the other half is for other processes.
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

    /// Adds an offer, which must be greater than all others. `false` if the order is full.
    fn offer(&mut self, take: u32, room: u32) -> bool {
        if let Some(last) = self.offers.last_mut() {
            let step = take - (last.take + last.more * last.step);
            let stride = room - (last.room + last.more * last.stride);
            if last.more == 0 || (last.step, last.stride) == (step, stride) {
                (last.step, last.stride, last.more) = (step, stride, last.more + 1);
                return true;
            }
            // The last offer is for `ahead`.
            if self.offers.len() + 1 >= Self::MAX_OFFERS {
                return false;
            }
        }
        self.offers.push(Offer { take, step: 1, room, stride: 1, more: 0 });
        true
    }

    /// The rate and the burst.
    #[must_use]
    pub const fn quota(&self) -> Quota {
        self.quota
    }

    /// The offers, in the order of the permits that they need.
    #[must_use]
    pub fn offers(&self) -> &[Offer] {
        &self.offers
    }

    /// How many permits the store takes if `available` are there.
    #[must_use]
    pub fn pick(&self, available: u32) -> u32 {
        let fits = self.offers.iter().rev().find(|offer| offer.room <= available);
        fits.map_or(0, |offer| {
            let steps = ((available - offer.room) / offer.stride).min(offer.more);
            offer.take + steps * offer.step
        })
    }

    /// The step itself. It gets the record and the store's clock, and returns the result and the
    /// new record, if there is one. `None` stands for [`Taken::Apart`].
    #[must_use]
    pub fn fill(&self, written: Option<&[u8]>, now: Duration) -> Option<(Drawn, Option<Record>)> {
        let before = match written {
            None | Some([]) => None,
            Some(bytes) => {
                let is_same = |meter: &Meter| meter.quota().rate() == self.quota.rate();
                Some(Meter::parse(bytes).filter(is_same)?)
            }
        };
        Some(self.draw(before, Now::Store(now)))
    }

    /// The same step for a caller that reads and writes the record itself. The meter that was
    /// written may have any rate.
    #[doc(hidden)]
    #[must_use]
    pub fn draw(&self, written: Option<Meter>, now: Now) -> (Drawn, Option<Record>) {
        let (mut meter, turned) = Meter::opened(self.quota, written, now);
        let taken = self.pick(meter.available());
        meter.owe(taken);
        let burst = written.map(|meter| meter.quota().burst());
        let record = (taken > 0 || turned).then(|| meter.record()).flatten();
        (Drawn { meter, taken, burst }, record)
    }

    /// The beginning of the record for this rate. `"burst":N,"at_us":N,"owed_us":N,"rest":N}`
    /// follows it.
    #[must_use]
    pub fn head(&self) -> String {
        text::head(self.quota.rate())
    }

    /// The numbers for a step in another language.
    #[must_use]
    pub fn numbers(&self) -> Numbers {
        let per_us = self.quota.rate().per_us();
        let (each, each_rest) = self.quota.parted(self.quota.cost(1));
        let (full, full_rest) = self.quota.parted(self.quota.full());
        Numbers { burst: self.quota.burst(), per_us, each, each_rest, full, full_rest }
    }

    /// Reads the answer of such a step: the permits that it took, the time, the debt at that time,
    /// and the burst in the old record. `None` if the answer makes no sense.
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
