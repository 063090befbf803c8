//! Backoff for a process that competes with many others for the same permits.

use std::time::Duration;

use crate::Moment;
use crate::backoff::Random;

const MIN_DELAY: Duration = Duration::from_millis(1);
const MAX_LEVEL: u32 = 8;

/// The adaptive delay between one process's requests for permits.
///
/// The delay doubles when other processes took the permits first, and halves on success. With N
/// processes, the store then sees a few concurrent requests instead of N, and responds to each in
/// time.
#[derive(Debug, Clone)]
pub struct Crowd {
    level: u32,
    until: Moment,
    random: Random,
}

impl Crowd {
    /// The maximum delay.
    pub const LONGEST: Duration = Duration::from_millis(1 << MAX_LEVEL);

    /// Starts with no delay. The seed adds jitter between processes that lose at the same time.
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self { level: 0, until: Moment::ORIGIN, random: Random::new(seed) }
    }

    /// Records that other processes took the permits first.
    pub fn lost(&mut self, now: Moment) {
        let pause = MIN_DELAY * (1 << self.level);
        self.level = (self.level + 1).min(MAX_LEVEL);
        self.until = now + pause.mul_f64(0.5 + 0.5 * self.random.fraction());
    }

    /// Records that the store had the permits.
    pub const fn won(&mut self) {
        self.level = self.level.saturating_sub(1);
    }

    /// Returns when the process may contact the store again, or `None` if it may do so now.
    #[must_use]
    pub fn until(&self, now: Moment) -> Option<Moment> {
        (now < self.until).then_some(self.until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_race_doubles_the_pause_and_a_won_one_halves_it() {
        let (now, mut crowd) = (Moment::ORIGIN + Duration::from_secs(1), Crowd::new(7));
        assert_eq!(crowd.until(now), None);
        let pause = |crowd: &mut Crowd| {
            crowd.lost(now);
            crowd.until(now).map(|until| until.since(now)).unwrap_or_default()
        };
        for level in 0..20 {
            let full = MIN_DELAY * (1 << MAX_LEVEL.min(level));
            let paused = pause(&mut crowd);
            assert!(paused >= full / 2 && paused <= full, "{level}: {paused:?}");
            assert!(paused <= Crowd::LONGEST);
        }
        for _ in 0..MAX_LEVEL {
            crowd.won();
        }
        assert!(pause(&mut crowd) <= MIN_DELAY);
        assert_eq!(crowd.until(crowd.until(now).unwrap()), None, "then the store may be asked");
    }

    #[test]
    fn processes_that_lose_together_come_back_apart() {
        let now = Moment::ORIGIN + Duration::from_secs(1);
        let until = |seed| {
            let mut crowd = Crowd::new(seed);
            crowd.lost(now);
            crowd.until(now)
        };
        assert_ne!(until(1), until(2));
    }
}
