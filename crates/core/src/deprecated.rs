//! Deprecated names, kept so that existing programs still compile (docs/upgrading.md).

use std::time::Duration;

use crate::{Lease, Moment, Timing, TimingError};

impl Timing {
    #[doc(hidden)]
    #[deprecated(note = "use `Timing::custom`")]
    pub fn with_renew_every(self, renew_every: Duration) -> Result<Self, TimingError> {
        Self::custom(self.ttl(), Some(renew_every), Some(self.drift()), Some(self.grace()))
    }

    #[doc(hidden)]
    #[deprecated(note = "use `Timing::custom`")]
    pub fn with_drift(self, drift: Duration) -> Result<Self, TimingError> {
        Self::custom(self.ttl(), Some(self.renew_every()), Some(drift), Some(self.grace()))
    }

    #[doc(hidden)]
    #[deprecated(note = "use `Timing::custom`")]
    pub fn with_grace(self, grace: Duration) -> Result<Self, TimingError> {
        Self::custom(self.ttl(), Some(self.renew_every()), Some(self.drift()), Some(grace))
    }
}

impl Lease {
    #[doc(hidden)]
    #[deprecated(note = "compare with `Lease::lost_at`")]
    #[must_use]
    pub fn is_good(&self, now: Moment) -> bool {
        now < self.lost_at()
    }
}

#[cfg(test)]
#[expect(deprecated, reason = "these names are the subject")]
mod tests {
    use super::*;

    #[test]
    fn each_setter_changes_one_time_and_checks_the_result() {
        let seconds = Duration::from_secs;
        let timing = Timing::new(seconds(30)).unwrap().with_renew_every(seconds(4)).unwrap();
        let timing = timing.with_drift(seconds(5)).unwrap().with_grace(seconds(6)).unwrap();
        let times = [timing.ttl(), timing.renew_every(), timing.drift(), timing.grace()];
        assert_eq!(times, [30, 4, 5, 6].map(seconds));
        assert!(timing.with_grace(seconds(21)).is_err());

        let lease = Lease::new(Moment::from_nanos(0), timing);
        assert!(lease.is_good(lease.sent() + seconds(18)));
        assert!(!lease.is_good(lease.sent() + seconds(19)));
    }
}
