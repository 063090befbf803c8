//! Recommends a TTL for a lock, based on the renewal delays that its holders observed.
//!
//! With a short TTL, a process pause or a slow store can delay a renewal enough to lose the lock.
//! With a long TTL, everyone waits longer after a holder crashes. The delays differ between
//! deployments, so [`Experience`] measures them, and [`Experience::advice`] returns the shortest
//! TTL that appears safe.
//!
//! The estimate assumes that the future resembles the past. `tests/advice.rs` compares it with the
//! losses of simulated holders whose pauses are known.

use std::time::Duration;

use crate::Timing;

const CANDIDATE_TTL_SECS: [u64; 14] = [1, 2, 3, 5, 10, 15, 20, 30, 60, 120, 300, 600, 1800, 3600];

/// A histogram of renewal delays or hold times.
///
/// It has two buckets per doubling, from one millisecond to more than a day.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Durations([u64; Durations::GROUPS]);

impl Default for Durations {
    fn default() -> Self {
        Self([0; Self::GROUPS])
    }
}

impl Durations {
    /// The number of buckets.
    pub const GROUPS: usize = 56;

    /// Rebuilds a histogram from [`Durations::counts`]. Missing counts are zero.
    #[must_use]
    pub fn of(counts: &[u64]) -> Self {
        let mut durations = Self::default();
        for (known, count) in durations.0.iter_mut().zip(counts) {
            *known = *count;
        }
        durations
    }

    /// Returns the count in each bucket, shortest first.
    #[must_use]
    pub const fn counts(&self) -> &[u64] {
        &self.0
    }

    /// Returns the upper bound and count of each non-empty bucket, shortest first. All durations
    /// over two days are in the last bucket.
    pub fn groups(&self) -> impl Iterator<Item = (Duration, u64)> {
        let groups = self.0.iter().enumerate().filter(|(_, count)| **count > 0);
        groups.map(|(group, count)| (bucket_upper_bound(group), *count))
    }

    /// Records a duration.
    pub fn add(&mut self, duration: Duration) {
        let group = (0..Self::GROUPS - 1).find(|group| duration < bucket_upper_bound(*group));
        self.0[group.unwrap_or(Self::GROUPS - 1)] += 1;
    }

    /// Adds the counts from another histogram.
    pub fn merge(&mut self, other: &Self) {
        for (known, count) in self.0.iter_mut().zip(other.0) {
            *known = known.saturating_add(count);
        }
    }

    /// Returns the number of recorded durations.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.0.iter().fold(0, |sum, count| sum.saturating_add(*count))
    }

    /// Returns an upper bound on the recorded durations. It is valid for durations of up to a day.
    #[must_use]
    pub fn greatest(&self) -> Duration {
        self.0.iter().rposition(|count| *count > 0).map_or(Duration::ZERO, bucket_upper_bound)
    }

    fn count_above(&self, limit: Duration) -> u64 {
        let longer =
            self.0.iter().enumerate().filter(|(group, _)| bucket_upper_bound(*group) > limit);
        longer.fold(0, |sum, (_, count)| sum.saturating_add(*count))
    }
}

/// The bounds are 1 ms, 1.5 ms, 2 ms, 3 ms, 4 ms, 6 ms and so on.
fn bucket_upper_bound(group: usize) -> Duration {
    let half_millis = (2 + group as u64 % 2) << (group / 2);
    Duration::from_micros(half_millis * 500)
}

/// Combined statistics from all holders of a lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Experience {
    /// The number of holds.
    pub holds: u64,
    /// The total time that the lock was held.
    pub held: Duration,
    /// The duration of each hold.
    pub lengths: Durations,
    /// For each renewal, the time from when it was due until it was acknowledged.
    pub delays: Durations,
    /// How often the lock was lost because no renewal succeeded in time.
    pub losses: u64,
    /// How often a renewal succeeded in time after failed attempts.
    pub recoveries: u64,
    /// The TTL of the latest hold, if known.
    pub ttl: Option<Duration>,
}

/// How often a running holder loses its lock, per 1,000 holds, or per 1,000 hours if a hold lasts
/// more than an hour.
#[derive(Debug, Clone, Copy, PartialEq)]
#[non_exhaustive]
pub struct Risk {
    /// The expected number of losses.
    pub expected: f64,
    /// The upper bound, with about 95% confidence.
    pub at_most: f64,
}

/// A candidate TTL and its consequences.
#[derive(Debug, Clone, Copy, PartialEq)]
#[non_exhaustive]
pub struct Choice {
    /// The TTL.
    pub ttl: Duration,
    /// The renewal interval.
    pub renew_every: Duration,
    /// How often this TTL would lose the lock spuriously. It assumes the longer of two default
    /// grace periods: the library's and [a command's](Timing::grace_of_a_command).
    pub risk: Risk,
    /// How long other clients wait, on average, after the holder crashes.
    pub others_wait: Duration,
    /// The longest [grace period](Timing::grace) with which the lock still survives twice the
    /// longest delay. A longer grace period leaves less time for a late renewal.
    pub longest_grace: Duration,
}

impl Experience {
    /// A shorter TTL is recommended only if it almost certainly stays within this loss rate.
    const MAX_LOSSES_PER_1000: f64 = 10.0;
    const MIN_HOLD_SAMPLES: u64 = 20;

    /// Adds another holder's statistics.
    pub fn merge(&mut self, other: &Self) {
        self.holds = self.holds.saturating_add(other.holds);
        self.held = self.held.saturating_add(other.held);
        self.lengths.merge(&other.lengths);
        self.delays.merge(&other.delays);
        self.losses = self.losses.saturating_add(other.losses);
        self.recoveries = self.recoveries.saturating_add(other.recoveries);
        self.ttl = other.ttl.or(self.ttl);
    }

    /// Estimates how often this timing would lose the lock spuriously. Returns `None` if no renewal
    /// was recorded.
    #[must_use]
    #[expect(clippy::cast_precision_loss, reason = "an estimate")]
    pub fn risk(&self, timing: Timing) -> Option<Risk> {
        let renewals = self.delays.count();
        if renewals == 0 || self.holds == 0 {
            return None;
        }
        let late = self.delays.count_above(timing.slack()) as f64;
        let hold = (self.held.as_secs_f64() / self.holds as f64).min(3600.0);
        let renewals_of_a_hold = hold / timing.renew_every().as_secs_f64();
        let of_1000 =
            |late: f64| (late / renewals as f64 * renewals_of_a_hold * 1000.0).min(1000.0);
        // Approximates the Poisson upper bound, which is 3.0 for no events and 4.8 for one.
        let at_most = late + 1.0 + 2.0 * (late + 1.0).sqrt();
        Some(Risk { expected: of_1000(late), at_most: of_1000(at_most) })
    }

    /// Recommends a TTL, given the current TTL `present` and the store's minimum `least`.
    ///
    /// - A lease must survive twice the longest delay. If the current TTL is too short for that, a
    ///   longer one is recommended immediately.
    /// - A shorter TTL is recommended only once enough renewals show that it almost certainly loses
    ///   fewer than 1 in 100 holds.
    ///
    /// Returns `None` if there are too few renewals, or if no TTL up to an hour is long enough.
    #[must_use]
    pub fn advice(&self, least: Duration, present: Duration) -> Option<Duration> {
        let needed = self.delays.greatest() * 2;
        let suits = |ttl: Duration| Timing::new(ttl).is_ok_and(|timing| timing.slack() >= needed);
        if !suits(present) {
            return ttls(least.max(present)).find(|ttl| suits(*ttl));
        }
        let is_proven = |ttl: Duration| {
            let risk = Timing::new(ttl).ok().and_then(|timing| self.risk(timing));
            risk.is_some_and(|risk| risk.at_most <= Self::MAX_LOSSES_PER_1000)
        };
        let shorter = ttls(least).take_while(|ttl| *ttl < present);
        shorter.chain([present]).find(|ttl| suits(*ttl) && is_proven(*ttl))
    }

    /// Evaluates `present` and each candidate TTL, shortest first. The result is empty if no
    /// renewal was recorded.
    ///
    /// `least` is the store's minimum TTL. The store frees a crashed holder's lock up to
    /// `lapse_delay` after its TTL.
    #[must_use]
    pub fn choices(
        &self,
        least: Duration,
        present: Duration,
        lapse_delay: Duration,
    ) -> Vec<Choice> {
        let mut all: Vec<Duration> = ttls(least).chain([present]).collect();
        all.sort();
        all.dedup();
        let choice = |ttl: Duration| {
            let timing = Timing::new(ttl).ok()?;
            let renew_every = timing.renew_every();
            // On average, a holder crashes halfway between two renewals.
            let others_wait = ttl.saturating_sub(renew_every / 2) + lapse_delay;
            let spare = timing.slack() + timing.grace();
            let longest_grace = spare.saturating_sub(self.delays.greatest() * 2);
            let grace = timing.grace().max(Timing::grace_of_a_command(ttl));
            let risk = self.risk(Timing::custom(ttl, None, None, Some(grace)).ok()?)?;
            Some(Choice { ttl, renew_every, risk, others_wait, longest_grace })
        };
        all.into_iter().filter_map(choice).collect()
    }

    /// Recommends a `max_hold` of twice the 99th percentile of the hold times. This stops hung
    /// work, but hardly ever work that is making progress.
    ///
    /// Returns `None` for fewer than 20 holds, or if more than 1 in 100 holds lasted for days.
    #[must_use]
    pub fn max_hold(&self) -> Option<Duration> {
        let holds = self.lengths.count();
        // Skip the last bucket, which has no upper bound.
        let mut ends = (0..Durations::GROUPS - 1).map(bucket_upper_bound);
        let usual = ends.find(|end| self.lengths.count_above(*end) <= holds / 100)?;
        (holds >= Self::MIN_HOLD_SAMPLES).then_some(usual * 2)
    }
}

fn ttls(least: Duration) -> impl Iterator<Item = Duration> {
    CANDIDATE_TTL_SECS.into_iter().map(Duration::from_secs).filter(move |ttl| *ttl >= least)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delay_is_below_the_end_of_its_group() {
        for millis in [0, 1, 2, 3, 5, 8, 1000, 86_400_000] {
            let mut delays = Durations::default();
            delays.add(Duration::from_millis(millis));
            let end = delays.greatest();
            assert!(end > Duration::from_millis(millis), "{millis}: {end:?}");
            assert!(end <= Duration::from_millis((millis * 3 / 2).max(2)), "{millis}: {end:?}");
            assert_eq!(Durations::of(delays.counts()), delays);
            assert!(delays.groups().eq([(end, 1)]));
        }
        let mut delays = Durations::default();
        delays.add(bucket_upper_bound(Durations::GROUPS - 1));
        delays.add(Duration::MAX);
        assert_eq!(delays.counts().last(), Some(&2));
    }

    #[test]
    fn a_hold_may_last_for_twice_the_usual_time() {
        let after = |mut seen: Experience, holds: u32, length: Duration| {
            (0..holds).for_each(|_| seen.lengths.add(length));
            seen
        };
        let (minute, week) = (Duration::from_mins(1), Duration::from_hours(24 * 7));
        let few = after(Experience::default(), 19, minute);
        assert_eq!(few.max_hold(), None);
        let enough = after(few, 81, minute);
        // One minute falls in the bucket that ends at 65.536 s.
        let twice = Some(Duration::from_millis(131_072));
        assert_eq!(enough.max_hold(), twice);
        assert_eq!(after(enough, 1, week).max_hold(), twice, "one hold hung");
        assert_eq!(after(enough, 2, week).max_hold(), None, "it is held for weeks");
    }

    #[test]
    fn the_longest_grace_leaves_time_for_late_renewals() {
        let held = Duration::from_hours(1);
        let mut seen = Experience { holds: 1, held, ..Default::default() };
        seen.delays.add(Duration::from_secs(1));
        for choice in seen.choices(Duration::from_secs(5), held, Duration::ZERO) {
            let grace = Some(choice.longest_grace);
            let timing = Timing::custom(choice.ttl, None, None, grace).unwrap();
            assert_eq!(timing.slack(), seen.delays.greatest() * 2, "{choice:?}");
            assert_eq!(choice.renew_every, timing.renew_every());
        }
    }

    /// The risk must not be 0 for a command that loses its lock in every hold.
    #[test]
    fn the_risk_counts_the_delay_at_which_a_command_loses() {
        let ttl = Duration::from_secs(30);
        let mut seen = Experience { holds: 1, held: ttl, losses: 1, ..Default::default() };
        seen.delays.add(Duration::from_millis(12_001));
        let choice = seen.choices(ttl, ttl, Duration::ZERO)[0];
        assert!(choice.ttl == ttl && choice.risk.expected > 999.0, "{choice:?}");
    }

    #[test]
    fn a_shorter_ttl_needs_many_renewals_and_a_longer_one_needs_one() {
        let [least, present] = [Duration::ZERO, Duration::from_secs(30)];
        let mut seen =
            Experience { holds: 60, held: Duration::from_hours(1), ..Default::default() };
        assert_eq!(seen.risk(Timing::new(present).unwrap()), None);
        assert_eq!(seen.advice(least, present), None);
        let after = |mut seen: Experience, renewals: u32, delay: Duration| {
            (0..renewals).for_each(|_| seen.delays.add(delay));
            seen
        };
        let prompt = Duration::from_millis(900);
        assert_eq!(after(seen, 1000, prompt).advice(least, present), None);
        assert_eq!(after(seen, 2000, prompt).advice(least, present), Some(present));
        assert_eq!(
            after(seen, 20_000, prompt).advice(least, present),
            Some(Duration::from_secs(5))
        );
        let twelve = Duration::from_secs(12);
        let advised = after(seen, 20_000, prompt).advice(twelve, present);
        assert_eq!(advised, Some(Duration::from_secs(15)));
        seen.delays.add(Duration::from_secs(20));
        assert_eq!(seen.advice(least, present), Some(Duration::from_mins(2)));
        seen.delays.add(Duration::from_hours(2));
        assert_eq!(seen.advice(least, present), None);
    }

    #[test]
    fn the_experience_of_two_holders_adds_up() {
        let mut seen = Experience { holds: 1, losses: 2, ..Default::default() };
        seen.delays.add(Duration::from_secs(1));
        let other = seen;
        seen.merge(&other);
        assert_eq!((seen.holds, seen.losses, seen.delays.count()), (2, 4, 2));
    }

    #[test]
    fn a_choice_has_its_risk_and_the_wait_after_a_crash() {
        let (second, ttl) = (Duration::from_secs(1), Duration::from_secs(30));
        // A hold has one renewal, and 3 of 1,000 renewals are too late.
        let mut seen = Experience { holds: 1000, held: 10_000 * second, ..Default::default() };
        (0..1000).for_each(|renewal| seen.delays.add(if renewal < 3 { ttl } else { second }));
        let Choice { risk, others_wait, .. } = seen.choices(ttl, ttl, second)[0];
        assert!((risk.expected - 3.0).abs() + (risk.at_most - 8.0).abs() < 1e-9, "{risk:?}");
        assert_eq!(others_wait, 26 * second);
    }
}
