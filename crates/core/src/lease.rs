//! Lease timing: when to renew, when to signal a loss, and when a hold expires.
//!
//! The holder measures all times from when it *sent* an acknowledged request. The store measures
//! from when it *handled* the request, which is later, so the holder always gives up first. The
//! drift margin covers clocks that run at different rates.
//!
//! ```text
//!  sent            renew          lost      deadline   lapse
//!   |----------------|----- ... ----|---------|----------|-------> time
//!   |                |              |<-grace->|<-drift-->|
//!   |<- renew_every->|              |         |          |
//!   |<------------------------- ttl -------------------->|
//! ```

use std::time::Duration;

use crate::Moment;
use crate::duration::exact;

/// A lease's TTL, renewal interval, drift margin and grace period, validated against each other.
///
/// ```
/// use std::time::Duration;
/// use leasehold_core::Timing;
/// let timing = Timing::new(Duration::from_secs(30))?;
/// assert_eq!(timing.renew_every(), Duration::from_secs(10));
/// let grace = Some(Duration::from_secs(31));
/// assert!(Timing::custom(timing.ttl(), None, None, grace).is_err());
/// # Ok::<(), leasehold_core::TimingError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    ttl: Duration,
    renew_every: Duration,
    drift: Duration,
    grace: Duration,
}

/// An error from creating a [`Timing`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TimingError {
    /// The TTL is zero or too short to be renewed in time.
    #[error("a TTL of {} is too short: it must be at least {}", exact(*.ttl), exact(*.min))]
    TtlTooShort {
        /// The requested TTL.
        ttl: Duration,
        /// The minimum TTL.
        min: Duration,
    },
    /// The TTL is so long that a crashed holder would block other clients for days.
    #[error(
        "a TTL of {} is too long: it must be at most {}. Locks are renewed while their holder is \
         running, so the TTL only needs to outlast a failed renewal",
        exact(*.ttl), exact(*.max)
    )]
    TtlTooLong {
        /// The requested TTL.
        ttl: Duration,
        /// The maximum TTL.
        max: Duration,
    },
    /// The renewal interval is zero, or too long to leave time for a second attempt.
    #[error(
        "a renewal interval of {} is invalid: it must be greater than zero and less than half the \
         TTL of {}",
        exact(*.renew_every), exact(*.ttl)
    )]
    RenewEvery {
        /// The requested interval.
        renew_every: Duration,
        /// The TTL.
        ttl: Duration,
    },
    /// The grace period is too short to signal a loss before the deadline.
    #[error(
        "a grace of {} is too short: it must be at least {}, so that a loss can be signaled \
         before the deadline",
        exact(*.grace), exact(*.min)
    )]
    GraceTooShort {
        /// The requested grace period.
        grace: Duration,
        /// The minimum grace period.
        min: Duration,
    },
    /// The grace period and drift margin leave no time between a renewal and the loss signal.
    #[error(
        "a grace of {} and a drift margin of {} are too long: together with the renewal interval \
         of {}, they must be shorter than the TTL of {}",
        exact(*.grace), exact(*.drift), exact(*.renew_every), exact(*.ttl)
    )]
    NoTimeLeft {
        /// The requested grace period.
        grace: Duration,
        /// The drift margin.
        drift: Duration,
        /// The renewal interval.
        renew_every: Duration,
        /// The TTL.
        ttl: Duration,
    },
}

impl Timing {
    /// The shortest TTL that any store supports. Most stores have a higher minimum, which their
    /// guarantees state.
    pub const MIN_TTL: Duration = Duration::from_millis(20);
    /// The maximum TTL.
    pub const MAX_TTL: Duration = Duration::from_hours(24);
    /// The maximum length of a freeze: an operator's claim that blocks new holders, in a session
    /// with a long TTL that is never renewed.
    pub const MAX_FREEZE: Duration = Duration::from_hours(24 * 366);

    /// The minimum grace period. Timers have millisecond resolution, so with a shorter one the loss
    /// could be signaled after the deadline.
    pub const MIN_GRACE: Duration = Duration::from_millis(1);

    /// Returns the default timing for a TTL.
    ///
    /// - The renewal interval is a third of the TTL.
    /// - The drift margin is a tenth of the TTL. This covers either the holder's or the store's
    ///   clock being slewed at a time daemon's maximum rate (8.3% for chrony). If both slew that
    ///   fast in opposite directions, you need a sixth.
    /// - The grace period between the loss signal and the deadline is a twentieth of the TTL.
    ///
    /// # Errors
    ///
    /// Fails if `ttl` is not between [`Timing::MIN_TTL`] and [`Timing::MAX_TTL`].
    pub fn new(ttl: Duration) -> Result<Self, TimingError> {
        Self { ttl, renew_every: ttl / 3, drift: ttl / 10, grace: ttl / 20 }.checked()
    }

    /// Returns the timing for a TTL, overriding the defaults of [`Timing::new`].
    ///
    /// The values are validated together. For example, a long renewal interval requires a short
    /// grace period and drift margin.
    ///
    /// # Errors
    ///
    /// Fails if any of these is true:
    ///
    /// - `ttl` is out of range.
    /// - The renewal interval is zero, or at least half the TTL.
    /// - The grace period is shorter than [`Timing::MIN_GRACE`].
    /// - The interval, drift margin and grace period add up to the TTL or more.
    pub fn custom(
        ttl: Duration,
        renew_every: Option<Duration>,
        drift: Option<Duration>,
        grace: Option<Duration>,
    ) -> Result<Self, TimingError> {
        let default = Self::new(ttl)?;
        Self {
            ttl,
            renew_every: renew_every.unwrap_or(default.renew_every),
            drift: drift.unwrap_or(default.drift),
            grace: grace.unwrap_or(default.grace),
        }
        .checked()
    }

    /// Returns how long a `Store` implementation trusts a lease, measured from when it sent the
    /// request. After that, another client may hold the lock.
    ///
    /// The rest of the TTL is the default drift margin of [`Timing::new`].
    #[must_use]
    pub fn trusted(ttl: Duration) -> Duration {
        ttl * 9 / 10
    }

    fn checked(self) -> Result<Self, TimingError> {
        let Self { ttl, renew_every, drift, grace } = self;
        if ttl < Self::MIN_TTL {
            return Err(TimingError::TtlTooShort { ttl, min: Self::MIN_TTL });
        }
        if ttl > Self::MAX_TTL {
            return Err(TimingError::TtlTooLong { ttl, max: Self::MAX_TTL });
        }
        if renew_every.is_zero() || renew_every >= ttl / 2 {
            return Err(TimingError::RenewEvery { renew_every, ttl });
        }
        if grace < Self::MIN_GRACE {
            return Err(TimingError::GraceTooShort { grace, min: Self::MIN_GRACE });
        }
        if renew_every.saturating_add(drift).saturating_add(grace) >= ttl {
            return Err(TimingError::NoTimeLeft { grace, drift, renew_every, ttl });
        }
        Ok(self)
    }

    /// Returns the time to live: how long the store keeps a hold after a renewal.
    #[must_use]
    pub const fn ttl(&self) -> Duration {
        self.ttl
    }

    /// Returns the renewal interval.
    #[must_use]
    pub const fn renew_every(&self) -> Duration {
        self.renew_every
    }

    /// Returns the time from when a renewal is due until the loss signal. If the store stops
    /// responding, the loss is signaled no sooner than this.
    #[must_use]
    pub fn slack(&self) -> Duration {
        self.ttl.saturating_sub(self.drift + self.grace + self.renew_every)
    }

    /// Returns the timeout for a request that keeps a hold alive. It leaves time for another
    /// attempt before the loss signal.
    #[must_use]
    pub fn patience(&self) -> Duration {
        (self.renew_every / 2).max(self.slack() / 3)
    }

    /// Returns the longest store outage that every hold survives, provided that the store responds
    /// immediately afterwards.
    ///
    /// This is less than the [slack](Timing::slack), because the last request during the outage may
    /// hang for the full [timeout](Timing::patience).
    #[must_use]
    pub fn outage(&self) -> Duration {
        self.slack().saturating_sub(self.patience())
    }

    /// Returns the default grace period for a command that runs under a lock: a quarter of the TTL,
    /// up to five seconds.
    #[must_use]
    pub fn grace_of_a_command(ttl: Duration) -> Duration {
        (ttl / 4).min(Duration::from_secs(5))
    }

    /// Returns how far the holder's and the store's clocks may drift apart within one TTL.
    #[must_use]
    pub const fn drift(&self) -> Duration {
        self.drift
    }

    /// Returns the time between the loss signal and the deadline.
    #[must_use]
    pub const fn grace(&self) -> Duration {
        self.grace
    }
}

/// The holder's view of a lease: how long the last acknowledged request allows it to act.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lease {
    sent: Moment,
    timing: Timing,
}

impl Lease {
    /// Creates a lease from a request that was sent at `sent`.
    #[must_use]
    pub const fn new(sent: Moment, timing: Timing) -> Self {
        Self { sent, timing }
    }

    /// Returns the send time from which the lease is measured.
    #[must_use]
    pub const fn sent(&self) -> Moment {
        self.sent
    }

    /// Returns the time until which the holder may act: sent + TTL − drift margin.
    #[must_use]
    pub fn deadline(&self) -> Moment {
        self.sent + self.timing.ttl.saturating_sub(self.timing.drift)
    }

    /// Returns when the loss is signaled: one grace period before the deadline.
    #[must_use]
    pub fn lost_at(&self) -> Moment {
        self.deadline() - self.timing.grace
    }

    /// Returns when the next renewal is due. `jitter`, from 0.0 to 1.0, spreads a fleet's renewals
    /// over the last fifth of the interval.
    #[must_use]
    pub fn renew_at(&self, jitter: f64) -> Moment {
        let early = 0.2 * jitter.clamp(0.0, 1.0);
        self.sent + self.timing.renew_every.mul_f64(1.0 - early)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn at(seconds: u64) -> Moment {
        Moment::ORIGIN + SECOND * u32::try_from(seconds).unwrap()
    }

    #[test]
    fn bad_timing_is_refused() {
        assert!(matches!(Timing::new(Duration::ZERO), Err(TimingError::TtlTooShort { .. })));
        assert!(matches!(
            Timing::new(Duration::from_millis(19)),
            Err(TimingError::TtlTooShort { .. })
        ));
        assert!(matches!(
            Timing::new(Timing::MAX_TTL + Duration::from_nanos(1)),
            Err(TimingError::TtlTooLong { .. })
        ));
        let custom = |renew_every, drift, grace| {
            Timing::custom(30 * SECOND, renew_every, drift, grace).unwrap_err()
        };
        for renew_every in [15 * SECOND, Duration::ZERO] {
            let refused = custom(Some(renew_every), None, None);
            assert!(matches!(refused, TimingError::RenewEvery { .. }));
        }
        for (drift, grace) in
            [(None, Some(17 * SECOND)), (Some(20 * SECOND), None), (None, Some(Duration::MAX))]
        {
            assert!(matches!(custom(None, drift, grace), TimingError::NoTimeLeft { .. }));
        }
        for grace in [Duration::ZERO, Timing::MIN_GRACE.saturating_sub(Duration::from_nanos(1))] {
            let refused = custom(None, None, Some(grace));
            assert!(matches!(refused, TimingError::GraceTooShort { .. }));
        }
    }

    /// The message must not say `8640000000s`.
    #[test]
    fn an_error_has_its_times_as_people_write_them() {
        let too_long = Timing::new(100_000 * Timing::MAX_TTL).unwrap_err().to_string();
        assert!(
            too_long.starts_with("a TTL of 100000d is too long: it must be at most 1d."),
            "{too_long}"
        );
        let too_short = Timing::new(Duration::ZERO).unwrap_err().to_string();
        assert_eq!(too_short, "a TTL of 0s is too short: it must be at least 20ms");
    }

    #[test]
    fn the_default_timing_is_valid_for_every_ttl() {
        for ttl in [Timing::MIN_TTL, SECOND, 30 * SECOND, Timing::MAX_TTL] {
            Timing::new(ttl).unwrap();
        }
    }

    #[test]
    fn a_handle_trusts_a_lease_as_long_as_a_holder_with_defaults() {
        let timing = Timing::new(30 * SECOND).unwrap();
        assert_eq!(at(0) + Timing::trusted(timing.ttl()), Lease::new(at(0), timing).deadline());
    }

    #[test]
    fn the_deadline_counts_from_before_the_send_less_the_drift() {
        let timing = Timing::custom(30 * SECOND, None, None, Some(5 * SECOND)).unwrap();
        assert_eq!(timing.drift(), 3 * SECOND);
        let lease = Lease::new(at(100), timing);
        assert_eq!(lease.deadline(), at(127));
        assert_eq!(lease.lost_at(), at(122));
    }

    #[test]
    fn jitter_makes_a_renewal_earlier_and_never_later() {
        let lease = Lease::new(at(100), Timing::new(30 * SECOND).unwrap());
        assert_eq!([0.0, 1.0].map(|jitter| lease.renew_at(jitter)), [at(110), at(108)]);
    }

    #[test]
    fn a_command_has_a_longer_grace_and_bears_a_shorter_outage() {
        assert_eq!(Timing::grace_of_a_command(8 * SECOND), 2 * SECOND);
        let grace = Timing::grace_of_a_command(30 * SECOND);
        assert_eq!(grace, 5 * SECOND);
        let timing = Timing::custom(30 * SECOND, None, None, Some(grace)).unwrap();
        assert_eq!(timing.outage(), 7 * SECOND);
    }

    proptest! {
        #[test]
        fn the_order_is_renew_lost_deadline_lapse(
            ttl in 20_u64..86_400_000,
            sent in 0_u64..1 << 60,
            jitter in 0.0..1.0_f64,
        ) {
            let timing = Timing::new(Duration::from_millis(ttl)).unwrap();
            let lease = Lease::new(Moment::from_nanos(sent), timing);
            prop_assert!(lease.sent() < lease.renew_at(jitter));
            prop_assert!(lease.renew_at(jitter) < lease.lost_at());
            prop_assert!(lease.lost_at() < lease.deadline());
            prop_assert!(lease.deadline() < lease.sent() + timing.ttl());
        }
    }

    /// Renewing more often must not make a slow store more likely to cost the lock.
    #[test]
    fn a_short_interval_leaves_as_much_time_for_an_answer() {
        let usual = Timing::new(30 * SECOND).unwrap();
        assert_eq!(usual.patience().as_millis(), 5_166);
        let often = Timing::custom(30 * SECOND, Some(SECOND / 10), None, None).unwrap();
        assert!(often.patience() >= usual.patience(), "{:?}", often.patience());
        // After a timeout, there is still time for another request.
        for timing in [usual, often] {
            let lost_at = Lease::new(at(0), timing).lost_at();
            assert!(at(0) + timing.renew_every() + timing.patience() < lost_at, "{timing:?}");
        }
    }
}
