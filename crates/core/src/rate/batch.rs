//! The permits that one process has taken, and the last state of the store that it has seen.

use std::time::Duration;

use super::meter::{Decision, Meter};
use super::order::Order;
use super::quota::{ANSWER, Quota, window};
use crate::Moment;

/// The shortest wait that a refused caller is told.
const SOON: Duration = Duration::from_nanos(1);

/// The number of calls in the time of a batch from which on the process takes permits ahead of
/// demand. With fewer calls it takes exactly the permits that the callers ask for.
const MANY: u32 = 8;

/// How long the process relies on the last state that it saw in the store. After this time somebody
/// may have changed the rate or deleted the record.
pub const RECHECK: Duration = Duration::from_secs(5);

/// The share of one process in a [`Meter`].
///
/// The clocks of the store and of the process need not agree, because a batch passes only spans of
/// time from one to the other.
#[derive(Debug, Clone)]
pub struct Batch {
    quota: Quota,
    stock: u32,
    /// When the stock expires.
    until: Moment,
    seen: Option<SeenMeter>,
    /// How long the last answer took, or half of the time before, if this is longer: a batch that
    /// was ordered for a slow answer must last as long after a fast one.
    answer: Duration,
    /// When the process began to ask the store; `None` after the answer.
    asked: Option<Moment>,
    demand: Demand,
}

/// The meter as the store had it at some time after the exchange began.
#[derive(Debug, Clone, Copy)]
struct SeenMeter {
    meter: Meter,
    began: Moment,
}

/// The calls in the present time of a batch and in the one before, at the last call.
#[derive(Debug, Clone, Copy, Default)]
struct Demand {
    since: Moment,
    present: AskedPermits,
    before: AskedPermits,
}

#[derive(Debug, Clone, Copy, Default)]
struct AskedPermits {
    calls: u32,
    permits: u32,
}

impl AskedPermits {
    /// The permits of an average call.
    fn each(self) -> u32 {
        self.permits.checked_div(self.calls).unwrap_or_default().max(1)
    }
}

impl Batch {
    /// A batch without permits and without knowledge of the store.
    #[must_use]
    pub fn new(quota: Quota) -> Self {
        Self {
            quota,
            stock: 0,
            until: Moment::ORIGIN,
            seen: None,
            answer: Duration::ZERO,
            asked: None,
            demand: Demand::default(),
        }
    }

    /// Records a call for `permits`, whether it succeeds or not.
    pub fn hear(&mut self, now: Moment, permits: u32) {
        let pace = self.pace();
        self.demand.turn(now, pace);
        self.demand.present.calls = self.demand.present.calls.saturating_add(1);
        self.demand.present.permits = self.demand.present.permits.saturating_add(permits);
    }

    /// The permits that are left of the batch.
    #[must_use]
    pub fn stock(&self, now: Moment) -> u32 {
        if now < self.until { self.stock } else { 0 }
    }

    /// Spends `permits` of the stock if it has enough.
    pub fn spend(&mut self, now: Moment, permits: u32) -> Option<Decision> {
        let left = self.stock(now).checked_sub(permits)?;
        self.stock = left;
        Some(self.granted(now, left))
    }

    /// Refuses `permits` if the store certainly cannot give them, after the `queued` permits that
    /// others asked for earlier. When many permits are asked for, also refuses if the store could
    /// not give enough to be worth an exchange. With `None`, ask the store.
    ///
    /// Other processes can only add to the debt, unless they have a faster rate. So the last state
    /// that this process saw is an upper bound.
    #[must_use]
    pub fn refuse(&self, now: Moment, permits: u32, queued: u32) -> Option<Decision> {
        let wait = self.wait_for(now, permits.saturating_add(queued), queued)?;
        (!wait.is_zero()).then(|| self.describe(now, self.stock(now), wait))
    }

    /// Refuses `permits` that an exchange should have brought. `left` permits can still be spent.
    #[must_use]
    pub fn refused(&self, now: Moment, left: u32, permits: u32) -> Decision {
        // The store has earned permits since it answered, but this caller cannot have them.
        let wait = self.wait_for(now, permits.saturating_sub(left), 0).unwrap_or(SOON);
        self.describe(now, left, wait.max(SOON))
    }

    /// Refuses `permits` because this process must not ask the store before `until`.
    #[must_use]
    pub fn held_back(&self, now: Moment, permits: u32, until: Moment) -> Decision {
        let wait = self.estimate(now).map_or(Duration::ZERO, |meter| meter.wait_for(permits));
        self.describe(now, self.stock(now), wait.max(until.since(now)).max(SOON))
    }

    /// How long to wait until it is worth asking the store for `permits`, while callers wait for
    /// `queued` permits. `None` if the process knows nothing recent about the store.
    #[must_use]
    pub fn wait_for(&self, now: Moment, permits: u32, queued: u32) -> Option<Duration> {
        let wanted = permits.max(self.worth(queued)).saturating_sub(self.stock(now));
        // The store never has more than the burst. The callers at the end of the queue wait for a
        // later exchange.
        Some(self.estimate(now)?.wait_for(wanted.min(self.quota.burst())))
    }

    /// The number of permits that makes an exchange worthwhile: the demand, but at most the permits
    /// that the rate gives in the time of a batch, and at most half of the burst.
    fn worth(&self, queued: u32) -> u32 {
        let pressure = self.demand.heavy().permits.max(queued);
        pressure.min(self.earned()).min(self.quota.burst() / 2)
    }

    /// The time for which a batch should last: half of its window. A slow answer takes as long, so
    /// the rate gives the next batch meanwhile.
    fn pace(&self) -> Duration {
        window(self.answer) / 2
    }

    /// The permits that the rate gives in the time of a batch, and at most the burst.
    fn earned(&self) -> u32 {
        let (given, burst) = (self.quota.rate().gives(self.pace()), self.quota.burst());
        u32::try_from(given).map_or(burst, |given| given.min(burst))
    }

    /// The order to send to the store for the calls in `queue`, and the number of calls that it
    /// covers, from the first on.
    ///
    /// If there were many calls lately, the order takes permits ahead of demand for as many calls.
    /// Unspent permits expire and are lost, so the order takes at most as many as the rate gives in
    /// the time of a batch, and at most half of the permits that are left. When few are left, it
    /// takes them one by one.
    pub fn order(
        &mut self,
        now: Moment,
        queue: impl ExactSizeIterator<Item = u32>,
    ) -> (Order, usize) {
        self.asked.get_or_insert(now);
        let all = queue.len();
        // A part of the stock may expire before the answer arrives.
        let (order, covered) = Order::new(self.quota, queue, self.stock(now + self.answer));
        if covered < all {
            return (order, covered);
        }
        let heavy = self.demand.heavy();
        let each = heavy.each();
        (order.ahead(heavy.calls.min(self.earned() / each), each), covered)
    }

    /// Records the answer to an exchange that `began` then and took permits. Returns the number of
    /// permits to spend, with those in stock. The callers that waited for this exchange get their
    /// permits even if the window has passed. [`Batch::keep`] puts the rest into stock.
    pub fn arrive(&mut self, now: Moment, began: Moment, meter: Meter, taken: u32) -> u32 {
        self.seen = Some(SeenMeter { meter, began });
        self.answer = now.since(began).min(ANSWER).max(self.answer / 2);
        // A caller that waits for the store cannot call again. Its demand would look small, and it
        // would get one permit with each answer, if this time counted.
        let waited = self.asked.take().map_or(Duration::ZERO, |asked| now.since(asked));
        self.demand.since = now.min(self.demand.since + waited);
        let stock = self.stock(now);
        self.stock = 0;
        stock.saturating_add(taken)
    }

    /// Puts the `left` permits of an exchange into stock. The exchange `began` then and took
    /// `taken` permits.
    pub fn keep(&mut self, began: Moment, left: u32, taken: u32) {
        if taken > 0 {
            self.until = began + window(self.answer);
            // The permits beyond `taken` are from an older batch. Their time must not be extended,
            // so they are lost.
            self.stock = left.min(taken);
        } else {
            self.stock = left;
        }
    }

    /// Forgets the last state of the store, because permits were given back.
    pub const fn forget(&mut self) {
        self.seen = None;
    }

    /// The answer to a caller that gets its permits, with `left` others to spend.
    #[must_use]
    pub fn granted(&self, now: Moment, left: u32) -> Decision {
        self.describe(now, left, Duration::ZERO)
    }

    /// The meter with the most permits that the store can have now. The store earns permits while
    /// the answer is on its way, and afterwards.
    fn estimate(&self, now: Moment) -> Option<Meter> {
        let seen = self.seen.filter(|seen| now < seen.began + RECHECK)?;
        Some(seen.meter.drained_by(now.since(seen.began)))
    }

    fn describe(&self, now: Moment, stock: u32, retry_after: Duration) -> Decision {
        let meter = self.estimate(now).unwrap_or_else(|| Meter::new(self.quota, 0));
        meter.decision(stock, retry_after)
    }
}

impl Demand {
    fn turn(&mut self, now: Moment, pace: Duration) {
        let passed = now.since(self.since);
        if passed >= 2 * pace {
            *self = Self { since: now, ..Self::default() };
        } else if passed >= pace {
            let (since, before) = (self.since + pace, self.present);
            *self = Self { since, present: AskedPermits::default(), before };
        }
    }

    /// The calls in the time of a batch; none if there were only few.
    fn heavy(&self) -> AskedPermits {
        let many = [self.present, self.before].into_iter().filter(|asked| asked.calls >= MANY);
        many.max_by_key(|asked| asked.permits).unwrap_or_default()
    }
}

#[cfg(test)]
#[path = "batch_tests.rs"]
mod tests;
