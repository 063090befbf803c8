//! Rates and bursts, with their validation, parsing and formatting.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::Record;
use crate::duration::{self, exact};

pub(super) const NANOS_PER_MICRO: u64 = 1_000;

/// How long a batch of permits stays valid, measured from the start of its request.
///
/// If the response took more than half this time, the batch is valid for twice the response time.
/// Because a paused process finds its batch expired, this bounds how far the fleet can exceed the
/// rate ([`Quota::overshoot`]).
pub const WINDOW: Duration = Duration::from_millis(100);

/// The timeout for one request to the store, including retries. A later response is ignored, and
/// its permits are lost.
pub const ANSWER: Duration = Duration::from_secs(1);

/// How long a batch stays valid, given its response time. At least half is left when the response
/// arrives. Otherwise, with a slow store, a sequential caller would find every batch expired.
pub(super) fn window(answer: Duration) -> Duration {
    2 * answer.max(WINDOW / 2)
}

/// A number of permits per period, such as `100/s`, `5/min`, `1000/h` or `10/500ms`.
///
/// ```
/// use std::time::Duration;
/// use leasehold_core::Rate;
/// let rate: Rate = "10/500ms".parse()?;
/// assert_eq!(rate, Rate::new(10, Duration::from_millis(500))?);
/// # Ok::<(), leasehold_core::RateError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Rate {
    pub(super) permits: u32,
    /// Nanoseconds.
    pub(super) period: u64,
}

/// A rate and how it is enforced: [per period](Quota::per_period), or as a token bucket [with a
/// burst](Quota::new).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Quota {
    pub(super) rate: Rate,
    pub(super) burst: u32,
    pub(super) is_window: bool,
}

/// An error from creating or parsing a [`Rate`] or a [`Quota`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RateError {
    /// The string is not a valid rate.
    #[error("{} is not a rate such as 100/s, 5/min, 1000/h or 10/500ms", crate::text::quoted(.text))]
    Text {
        /// The input.
        text: String,
    },
    /// The number of permits is not between 1 and [`Quota::MAX_BURST`].
    #[error("a rate must have 1 to {max} permits, not {permits}", max = Quota::MAX_BURST)]
    Permits {
        /// The number of permits.
        permits: u64,
    },
    /// The period is not between [`Rate::MIN_PERIOD`] and [`Rate::MAX_PERIOD`].
    #[error("a rate's period must be between {} and {}, not {}",
        exact(Rate::MIN_PERIOD), exact(Rate::MAX_PERIOD), exact(*.period))]
    Period {
        /// The period.
        period: Duration,
    },
    /// The burst is not between 1 and [`Quota::MAX_BURST`].
    #[error("a burst must be 1 to {max} permits, not {burst}", max = Quota::MAX_BURST)]
    Burst {
        /// The burst.
        burst: u32,
    },
    /// Refilling the burst would take longer than [`Quota::MAX_REFILL`].
    #[error(
        "a burst of {burst} takes more than {days} days to refill at {rate}, which is longer than \
         any store keeps the count. Use a smaller burst",
        days = Quota::MAX_REFILL.as_secs() / 86_400
    )]
    Refill {
        /// The burst.
        burst: u32,
        /// The rate.
        rate: Rate,
    },
}

impl Rate {
    /// The shortest period.
    pub const MIN_PERIOD: Duration = Duration::from_micros(1);
    /// The longest period.
    pub const MAX_PERIOD: Duration = Duration::from_hours(24 * 366);

    /// Creates a rate of `permits` per `period`.
    ///
    /// # Errors
    ///
    /// Fails if `permits` is not between 1 and [`Quota::MAX_BURST`], or if `period` is out of
    /// range.
    pub fn new(permits: u32, period: Duration) -> Result<Self, RateError> {
        if !(1..=Quota::MAX_BURST).contains(&permits) {
            return Err(RateError::Permits { permits: permits.into() });
        }
        if !(Self::MIN_PERIOD..=Self::MAX_PERIOD).contains(&period) {
            return Err(RateError::Period { period });
        }
        Ok(Self { permits, period: saturating_u64(period.as_nanos()) })
    }

    /// Returns the permits per period.
    #[must_use]
    pub const fn permits(self) -> u32 {
        self.permits
    }

    /// Returns the period.
    #[must_use]
    pub const fn period(self) -> Duration {
        Duration::from_nanos(self.period)
    }

    /// The units of debt that one microsecond pays off, which a record calls parts.
    pub(super) fn per_us(self) -> u64 {
        u64::from(self.permits) * NANOS_PER_MICRO
    }

    /// The period in nanoseconds, rounded up to the microsecond precision of a record.
    pub(super) const fn whole_period(self) -> u64 {
        self.period.next_multiple_of(NANOS_PER_MICRO)
    }

    pub(super) fn permits_in(self, span: Duration) -> u64 {
        saturating_u64(span.as_nanos() * u128::from(self.permits) / u128::from(self.period))
    }

    pub(super) fn is_faster_than(self, other: Self) -> bool {
        u128::from(self.permits) * u128::from(other.period)
            > u128::from(other.permits) * u128::from(self.period)
    }
}

impl Quota {
    /// The maximum burst, and the maximum permits per period.
    pub const MAX_BURST: u32 = 1_000_000_000;
    /// The maximum time to refill a burst: half of a record's maximum retention.
    pub const MAX_REFILL: Duration = Duration::from_secs(Record::MAX_KEEP.as_secs() / 2);

    /// Creates a quota that admits at most the rate's permits in any interval of one period.
    #[must_use]
    pub const fn per_period(rate: Rate) -> Self {
        Self { rate, burst: rate.permits, is_window: true }
    }

    /// Creates a token bucket that holds `burst` permits and refills evenly at `rate`.
    ///
    /// # Errors
    ///
    /// Fails if `burst` is not between 1 and [`Quota::MAX_BURST`], or takes longer than
    /// [`Quota::MAX_REFILL`] to refill.
    pub fn new(rate: Rate, burst: u32) -> Result<Self, RateError> {
        if !(1..=Self::MAX_BURST).contains(&burst) {
            return Err(RateError::Burst { burst });
        }
        let quota = Self { rate, burst, is_window: false };
        if quota.time_to_repay(quota.burst_debt()) > Self::MAX_REFILL {
            return Err(RateError::Refill { burst, rate });
        }
        Ok(quota)
    }

    /// Returns the rate.
    #[must_use]
    pub const fn rate(self) -> Rate {
        self.rate
    }

    /// Returns whether this is a sliding window from [`Quota::per_period`].
    #[must_use]
    pub const fn is_window(self) -> bool {
        self.is_window
    }

    /// Returns how many permits can be taken at once after an idle period.
    #[must_use]
    pub const fn burst(self) -> u32 {
        self.burst
    }

    /// Returns how many permits a fleet can spend beyond `rate × span + burst` in any interval
    /// `span`.
    ///
    /// The excess arises because permits are taken before they are spent, and is `rate × lag` for
    /// all processes combined. `lag` is the longer of [`WINDOW`] and twice the slowest response,
    /// since a permit is spent within that time of being taken. If the store has no clock, add the
    /// largest skew between the processes' clocks.
    #[must_use]
    pub fn overshoot(self, slowest_answer: Duration, clocks_apart: Duration) -> u64 {
        self.rate.permits_in(window(slowest_answer) + clocks_apart).saturating_add(1)
    }

    /// The debt for a full burst, in [`Meter`](super::Meter) units.
    pub(super) fn burst_debt(self) -> u128 {
        self.cost(self.burst)
    }

    pub(super) fn cost(self, permits: u32) -> u128 {
        u128::from(permits) * u128::from(self.rate.period)
    }

    /// Splits a debt into whole microseconds and the remaining parts.
    pub(super) fn split_debt(self, debt: u128) -> (u64, u64) {
        let per_us = u128::from(self.rate.per_us());
        (saturating_u64(debt / per_us), saturating_u64(debt % per_us))
    }

    pub(super) fn time_to_repay(self, debt: u128) -> Duration {
        Duration::from_nanos(saturating_u64(debt.div_ceil(u128::from(self.rate.permits))))
    }
}

pub(super) fn saturating_u64(number: u128) -> u64 {
    u64::try_from(number).unwrap_or(u64::MAX)
}

impl FromStr for Rate {
    type Err = RateError;

    fn from_str(text: &str) -> Result<Self, RateError> {
        let bad = || RateError::Text { text: text.to_owned() };
        let (permits, period) = text.split_once('/').ok_or_else(bad)?;
        let (permits, period) = (permits.trim(), period.trim());
        let period = duration::unit(period).or_else(|| duration::nanos(period)).ok_or_else(bad)?;
        // `parse` would also accept a sign.
        if permits.is_empty() || !permits.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(bad());
        }
        let permits: u64 = permits.parse().map_err(|_| bad())?;
        let permits = u32::try_from(permits).map_err(|_| RateError::Permits { permits })?;
        Self::new(permits, Duration::from_nanos(saturating_u64(period)))
    }
}

impl TryFrom<&str> for Rate {
    type Error = RateError;

    fn try_from(text: &str) -> Result<Self, RateError> {
        text.parse()
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/", self.permits)?;
        let units = duration::UNITS.iter();
        let mut units = units.map(|(names, length)| (names[0], saturating_u64(length.as_nanos())));
        let whole = units.find(|(_, unit)| self.period.is_multiple_of(*unit));
        let (name, unit) = whole.unwrap_or(("ns", 1));
        match self.period / unit {
            1 => f.write_str(name),
            count => write!(f, "{count}{name}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MILLI: u64 = 1_000 * NANOS_PER_MICRO;
    const SECOND: u64 = 1_000 * MILLI;
    const MINUTE: u64 = 60 * SECOND;
    const HOUR: u64 = 60 * MINUTE;
    const DAY: u64 = 24 * HOUR;

    #[test]
    fn reads_what_people_write_and_writes_it_back() {
        for (text, permits, nanos, shown) in [
            ("100/s", 100, SECOND, "100/s"),
            ("5/min", 5, MINUTE, "5/min"),
            ("5/m", 5, MINUTE, "5/min"),
            ("1000/h", 1_000, HOUR, "1000/h"),
            ("10/500ms", 10, 500 * MILLI, "10/500ms"),
            ("1 / 24h", 1, DAY, "1/d"),
            ("7/90s", 7, 90 * SECOND, "7/90s"),
            ("5/hr", 5, HOUR, "5/h"),
            ("5/1h, 30m", 5, 90 * MINUTE, "5/90min"),
            ("5/PT1.5S", 5, 1_500 * MILLI, "5/1500ms"),
            ("50/week", 50, 7 * DAY, "50/w"),
            ("3/1001us", 3, 1_001 * NANOS_PER_MICRO, "3/1001us"),
            ("3/1001ns", 3, 1_001, "3/1001ns"),
            ("1000000000/us", 1_000_000_000, NANOS_PER_MICRO, "1000000000/us"),
            ("1/366d", 1, 366 * DAY, "1/366d"),
        ] {
            let rate: Rate = text.parse().unwrap_or_else(|error| panic!("{text}: {error}"));
            assert_eq!(rate, Rate { permits, period: nanos }, "{text}");
            assert_eq!(rate.to_string(), shown);
            assert_eq!(shown.parse(), Ok(rate));
        }
    }

    #[test]
    fn refuses_the_rest() {
        for bad in [
            "",
            "/",
            "100",
            "/s",
            "100/",
            "100/5",
            "x/s",
            "-1/s",
            "+1/s",
            "1/-1s",
            "1/s/s",
            "1.5/s",
            "1/parsec",
            "1/99999999999999999999s",
            "99999999999999999999/s",
        ] {
            assert!(matches!(bad.parse::<Rate>(), Err(RateError::Text { .. })), "{bad}");
        }
        for bad in ["0/s", "1000000001/s", "4294967296/s"] {
            assert!(matches!(bad.parse::<Rate>(), Err(RateError::Permits { .. })), "{bad}");
        }
        for bad in ["1/999ns", "1/367d", "1/0s", "1/9999999999999999999d"] {
            assert!(matches!(bad.parse::<Rate>(), Err(RateError::Period { .. })), "{bad}");
        }
        let rate: Rate = "1/d".parse().unwrap();
        assert!(Quota::new(rate, 1_826).is_ok());
        assert_eq!(Quota::new(rate, 0), Err(RateError::Burst { burst: 0 }));
        assert_eq!(Quota::new(rate, 1_827), Err(RateError::Refill { burst: 1_827, rate }));
        let burst = Quota::MAX_BURST + 1;
        assert_eq!(Quota::new("1/us".parse().unwrap(), burst), Err(RateError::Burst { burst }));
    }

    #[test]
    fn rates_are_compared_by_their_speed() {
        let [slow, same, fast] =
            ["10/s", "600/min", "601/min"].map(|it| it.parse::<Rate>().unwrap());
        assert!(fast.is_faster_than(slow) && !same.is_faster_than(slow));
        assert_eq!(same.permits(), 600);
    }

    #[test]
    fn the_overshoot_is_the_rate_in_a_window_and_between_the_clocks() {
        let quota = Quota::new("100/s".parse().unwrap(), 5).unwrap();
        assert_eq!(quota.overshoot(Duration::ZERO, Duration::ZERO), 11);
        assert_eq!(quota.overshoot(Duration::from_millis(200), Duration::from_secs(1)), 141);
    }
}
