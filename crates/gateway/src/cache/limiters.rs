//! Caches recently used rate limiters and counts their permits.

use std::collections::HashMap;
use std::time::Duration;

use leasehold::{Key, Limiter, Moment, Quota, clock};

const LIMITER_RETENTION: Duration = Duration::from_secs(10);
const COUNTS_RETENTION: Duration = Duration::from_mins(10);
const MAX_GENERATION_SIZE: usize = 10_000;

#[derive(Debug, Default)]
pub(crate) struct RecentLimiters {
    /// Keeps each limiter's state alive between requests: the store's last response, whether it is
    /// unreachable, and which warnings were logged.
    limiters: RecentRates<Limiter>,
    permits: RecentRates<PermitCounts>,
}

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct PermitCounts {
    pub(crate) taken: u64,
    pub(crate) refused: u64,
}

/// A cache keyed by rate limit. Entries are moved to `previous` periodically, and dropped at the
/// next rotation unless they were used in between.
#[derive(Debug)]
struct RecentRates<T> {
    current: HashMap<RateName, T>,
    previous: HashMap<RateName, T>,
    since: Moment,
}

/// Identifies a rate limit. It includes the quota, because callers may mistakenly use one key with
/// several rates.
pub(crate) type RateName = (Key, Quota);

impl<T> Default for RecentRates<T> {
    fn default() -> Self {
        Self { current: HashMap::new(), previous: HashMap::new(), since: Moment::ORIGIN }
    }
}

impl<T> RecentRates<T> {
    /// Gets or inserts a value, and keeps it for at least `span` unless the cache overflows.
    fn get_or_insert(
        &mut self,
        rate: RateName,
        now: Moment,
        span: Duration,
        new: impl FnOnce() -> T,
    ) -> &mut T {
        if now.since(self.since) >= span || self.current.len() >= MAX_GENERATION_SIZE {
            (self.previous, self.since) = (std::mem::take(&mut self.current), now);
        }
        let old = self.previous.remove(&rate);
        self.current.entry(rate).or_insert_with(|| old.unwrap_or_else(new))
    }
}

impl RecentLimiters {
    pub(crate) fn keep(&mut self, limiter: &Limiter) {
        self.limiters
            .get_or_insert(name_of(limiter), clock::now(), LIMITER_RETENTION, || limiter.clone());
    }

    pub(crate) fn count(&mut self, limiter: &Limiter, permits: u32, are_taken: bool) {
        let rate = name_of(limiter);
        let counts =
            self.permits.get_or_insert(rate, clock::now(), COUNTS_RETENTION, PermitCounts::default);
        let count = if are_taken { &mut counts.taken } else { &mut counts.refused };
        *count += u64::from(permits);
    }

    pub(crate) fn counted(&self) -> Vec<(RateName, PermitCounts)> {
        let all = self.permits.previous.iter().chain(&self.permits.current);
        all.map(|(rate, counts)| (rate.clone(), *counts)).collect()
    }
}

fn name_of(limiter: &Limiter) -> RateName {
    (limiter.key().clone(), limiter.quota())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_known_for_a_while_after_its_last_use() {
        let (mut rates, minute) = (RecentRates::default(), Duration::from_mins(1));
        let mut uses = |key: &str, minutes: u32| {
            let quota = Quota::new("1/s".parse().unwrap(), 1).unwrap();
            let (rate, now) = ((Key::new(key).unwrap(), quota), Moment::ORIGIN + minutes * minute);
            let uses = rates.get_or_insert(rate, now, 10 * minute, || 0_u32);
            *uses += 1;
            *uses
        };
        assert_eq!([60, 69, 78, 87].map(|minutes| uses("a", minutes)), [1, 2, 3, 4]);
        assert_eq!([uses("b", 98), uses("a", 110)], [1, 1]);
    }

    #[test]
    fn very_many_rates_do_not_fill_the_memory() {
        let mut rates = RecentRates::default();
        let quota = Quota::new("1/s".parse().unwrap(), 1).unwrap();
        for number in 0..3 * MAX_GENERATION_SIZE {
            let name = (Key::new(&number.to_string()).unwrap(), quota);
            rates.get_or_insert(name, Moment::ORIGIN, LIMITER_RETENTION, || 0_u8);
        }
        assert!(rates.current.len() + rates.previous.len() <= 2 * MAX_GENERATION_SIZE);
    }
}
