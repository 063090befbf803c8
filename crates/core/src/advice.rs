//! Advice on the TTL of a lock, from what its holders saw.
//!
//! A short TTL loses the lock of a holder whose renewal is late: the process stood still, or the
//! store answered slowly. A long TTL makes everybody wait when a holder crashes. Which delays occur
//! depends on the machines, the network and the store, so nobody can know the best TTL in advance.
//! [`Experience`] counts the delays of the renewals. It then says for each TTL how often a lock
//! would be lost by mistake, and [`Experience::advice`] names the shortest TTL that seems safe.
//!
//! The estimate assumes that the future resembles the past. `tests/advice.rs` simulates holders
//! whose pauses are known, and compares their losses with the estimate.

use std::time::Duration;

use crate::Timing;

/// The TTLs to choose from, in seconds.
const TTLS: [u64; 14] = [1, 2, 3, 5, 10, 15, 20, 30, 60, 120, 300, 600, 1800, 3600];

/// How often something took how long: the delay of a renewal, or a hold.
///
/// There are two groups for each doubling of the time, from a millisecond to more than a day.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Durations([u64; Durations::GROUPS]);

impl Default for Durations {
    fn default() -> Self {
        Self([0; Self::GROUPS])
    }
}

impl Durations {
    /// The number of groups.
    pub const GROUPS: usize = 56;

    /// The same counts as [`Durations::counts`] gave. Missing counts are zero.
    #[must_use]
    pub fn of(counts: &[u64]) -> Self {
        let mut durations = Self::default();
        for (known, count) in durations.0.iter_mut().zip(counts) {
            *known = *count;
        }
        durations
    }

    /// The number of durations in each group, the shortest first.
    #[must_use]
    pub const fn counts(&self) -> &[u64] {
        &self.0
    }

    /// The end of each group that is not empty, and the number of its durations. The shortest come
    /// first. All durations of more than two days are in the last group.
    pub fn groups(&self) -> impl Iterator<Item = (Duration, u64)> {
        let groups = self.0.iter().enumerate().filter(|(_, count)| **count > 0);
        groups.map(|(group, count)| (end_of(group), *count))
    }

    /// Adds a duration.
    pub fn add(&mut self, duration: Duration) {
        let group = (0..Self::GROUPS - 1).find(|group| duration < end_of(*group));
        self.0[group.unwrap_or(Self::GROUPS - 1)] += 1;
    }

    /// Adds the durations that another holder saw.
    pub fn merge(&mut self, other: &Self) {
        for (known, count) in self.0.iter_mut().zip(other.0) {
            *known = known.saturating_add(count);
        }
    }

    /// The number of durations.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.0.iter().fold(0, |sum, count| sum.saturating_add(*count))
    }

    /// No duration up to a day was longer than this.
    #[must_use]
    pub fn greatest(&self) -> Duration {
        self.0.iter().rposition(|count| *count > 0).map_or(Duration::ZERO, end_of)
    }

    /// The number of durations that may have been longer than `limit`.
    fn above(&self, limit: Duration) -> u64 {
        let longer = self.0.iter().enumerate().filter(|(group, _)| end_of(*group) > limit);
        longer.fold(0, |sum, (_, count)| sum.saturating_add(*count))
    }
}

/// The end of a group: 1 ms, 1.5 ms, 2 ms, 3 ms, 4 ms, 6 ms…
fn end_of(group: usize) -> Duration {
    let half_millis = (2 + group as u64 % 2) << (group / 2);
    Duration::from_micros(half_millis * 500)
}

/// The delays that all holders of a lock saw together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Experience {
    /// How often the lock was held.
    pub holds: u64,
    /// How long it was held, all holds together.
    pub held: Duration,
    /// How long each hold lasted.
    pub lengths: Durations,
    /// How long after it was due each renewal was acknowledged.
    pub delays: Durations,
    /// How often the lock was lost because no renewal came in time.
    pub losses: u64,
    /// How often a renewal succeeded in time after others had failed.
    pub recoveries: u64,
    /// The TTL of the latest hold, if it is known.
    pub ttl: Option<Duration>,
}

/// How often a lock is lost although its holder lives: for every 1,000 holds, or for every 1,000
/// hours if a hold lasts for more than an hour.
#[derive(Debug, Clone, Copy, PartialEq)]
#[non_exhaustive]
pub struct Risk {
    /// The estimate.
    pub expected: f64,
    /// The upper limit, with a certainty of about 95 %.
    pub at_most: f64,
}

/// A TTL, and its consequences.
#[derive(Debug, Clone, Copy, PartialEq)]
#[non_exhaustive]
pub struct Choice {
    /// The TTL.
    pub ttl: Duration,
    /// How often the holder renews the lock.
    pub renew_every: Duration,
    /// How often a lock with this TTL would be lost by mistake, with the longer of the default
    /// graces of the library and of [a command](Timing::grace_of_a_command).
    pub risk: Risk,
    /// How long the others wait after a crash of the holder, on average.
    pub others_wait: Duration,
    /// The longest [grace](Timing::grace) with which the lock still outlasts twice the greatest
    /// delay. A longer grace leaves less time for a late renewal.
    pub longest_grace: Duration,
}

impl Experience {
    /// A shorter TTL is advised only if it is almost certain that it loses fewer of 1,000 holds.
    const FEW: f64 = 10.0;
    /// A limit for the holds is advised only after so many holds.
    const ENOUGH_HOLDS: u64 = 20;

    /// Adds what another holder saw.
    pub fn merge(&mut self, other: &Self) {
        self.holds = self.holds.saturating_add(other.holds);
        self.held = self.held.saturating_add(other.held);
        self.lengths.merge(&other.lengths);
        self.delays.merge(&other.delays);
        self.losses = self.losses.saturating_add(other.losses);
        self.recoveries = self.recoveries.saturating_add(other.recoveries);
        self.ttl = other.ttl.or(self.ttl);
    }

    /// How often a lock with this timing would be lost by mistake. `None` without any renewal.
    #[must_use]
    #[expect(clippy::cast_precision_loss, reason = "an estimate")]
    pub fn risk(&self, timing: Timing) -> Option<Risk> {
        let renewals = self.delays.count();
        if renewals == 0 || self.holds == 0 {
            return None;
        }
        let late = self.delays.above(timing.slack()) as f64;
        let hold = (self.held.as_secs_f64() / self.holds as f64).min(3600.0);
        let renewals_of_a_hold = hold / timing.renew_every().as_secs_f64();
        let of_1000 =
            |late: f64| (late / renewals as f64 * renewals_of_a_hold * 1000.0).min(1000.0);
        // Close to the exact upper limit of a Poisson distribution: 3.0 for none, 4.8 for one.
        let at_most = late + 1.0 + 2.0 * (late + 1.0).sqrt();
        Some(Risk { expected: of_1000(late), at_most: of_1000(at_most) })
    }

    /// The TTL that suits the lock, in place of `present`. The store allows no TTL under `least`.
    ///
    /// - A lease must outlast twice the greatest delay. If the present TTL is too short for that, a
    ///   longer one is advised at once.
    /// - A shorter TTL is advised only after so many renewals that it is almost certain to lose
    ///   fewer than 1 of 100 holds.
    ///
    /// `None` if the renewals are too few to advise anything, or if no TTL up to an hour is enough.
    #[must_use]
    pub fn advice(&self, least: Duration, present: Duration) -> Option<Duration> {
        let needed = self.delays.greatest() * 2;
        let suits = |ttl: Duration| Timing::new(ttl).is_ok_and(|timing| timing.slack() >= needed);
        if !suits(present) {
            return ttls(least.max(present)).find(|ttl| suits(*ttl));
        }
        let is_proven = |ttl: Duration| {
            let risk = Timing::new(ttl).ok().and_then(|timing| self.risk(timing));
            risk.is_some_and(|risk| risk.at_most <= Self::FEW)
        };
        let shorter = ttls(least).take_while(|ttl| *ttl < present);
        shorter.chain([present]).find(|ttl| suits(*ttl) && is_proven(*ttl))
    }

    /// The consequences of `present` and of the TTLs that a person may choose from, the shortest
    /// first. Empty without any renewal.
    ///
    /// The store allows no TTL under `least`. It frees the lock of a dead holder up to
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
            // A holder crashes at any time between two renewals.
            let others_wait = ttl.saturating_sub(renew_every / 2) + lapse_delay;
            let spare = timing.slack() + timing.grace();
            let longest_grace = spare.saturating_sub(self.delays.greatest() * 2);
            let grace = timing.grace().max(Timing::grace_of_a_command(ttl));
            let risk = self.risk(Timing::custom(ttl, None, None, Some(grace)).ok()?)?;
            Some(Choice { ttl, renew_every, risk, others_wait, longest_grace })
        };
        all.into_iter().filter_map(choice).collect()
    }

    /// The limit for a hold that suits the lock: twice the time in which 99 of 100 holds ended. It
    /// ends work that hangs, and hardly ever work that goes on.
    ///
    /// `None` after fewer than 20 holds, and if more than 1 of 100 holds lasted for days.
    #[must_use]
    pub fn max_hold(&self) -> Option<Duration> {
        let holds = self.lengths.count();
        // The last group has no end.
        let mut ends = (0..Durations::GROUPS - 1).map(end_of);
        let usual = ends.find(|end| self.lengths.above(*end) <= holds / 100)?;
        (holds >= Self::ENOUGH_HOLDS).then_some(usual * 2)
    }
}

/// The TTLs that a person may choose from, the shortest first.
fn ttls(least: Duration) -> impl Iterator<Item = Duration> {
    TTLS.into_iter().map(Duration::from_secs).filter(move |ttl| *ttl >= least)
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
        delays.add(end_of(Durations::GROUPS - 1));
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
        // The group of a minute ends after 65.536 s.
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

    /// The risk was 0 for a command that had lost its lock in each hold.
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
