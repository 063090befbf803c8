//! Timestamps that the caller passes in, since this crate reads no clock.

use std::fmt;
use std::ops::{Add, Sub};
use std::time::Duration;

/// A point in time, in nanoseconds since a clock-specific origin such as system boot or the start
/// of a simulation.
///
/// The clock keeps running while the machine is suspended. Arithmetic saturates at the origin and
/// at the last representable moment, 584 years later.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub struct Moment(u64);

impl Moment {
    /// The clock's origin.
    pub const ORIGIN: Self = Self(0);

    /// Returns the moment `nanos` nanoseconds after the origin.
    #[must_use]
    pub const fn from_nanos(nanos: u64) -> Self {
        Self(nanos)
    }

    /// Returns the nanoseconds since the origin.
    #[must_use]
    pub const fn as_nanos(self) -> u64 {
        self.0
    }

    /// Returns the time elapsed since `earlier`, or zero if `earlier` is later.
    #[must_use]
    pub fn since(self, earlier: Self) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

fn nanos(span: Duration) -> u64 {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)
}

impl Add<Duration> for Moment {
    type Output = Self;

    fn add(self, span: Duration) -> Self {
        Self(self.0.saturating_add(nanos(span)))
    }
}

impl Sub<Duration> for Moment {
    type Output = Self;

    fn sub(self, span: Duration) -> Self {
        Self(self.0.saturating_sub(nanos(span)))
    }
}

impl fmt::Debug for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", Duration::from_nanos(self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If a moment wrapped, a lease could seem to last for centuries.
    #[test]
    fn a_moment_does_not_leave_its_bounds() {
        let (first, last) = (Moment::ORIGIN, Moment::from_nanos(u64::MAX));
        for span in [Duration::from_nanos(1), Duration::MAX] {
            assert_eq!((first - span, last + span), (first, last));
        }
        assert_eq!(last - Duration::from_nanos(1), Moment::from_nanos(u64::MAX - 1));
        assert_eq!(first.since(last), Duration::ZERO);
        assert_eq!((first + Duration::from_secs(1)).since(first), Duration::from_secs(1));
    }

    #[test]
    fn a_moment_is_shown_as_the_time_since_the_origin() {
        let moment = Moment::from_nanos(1_500_000_000);
        assert_eq!(moment.as_nanos(), 1_500_000_000);
        assert_eq!(format!("{moment:?}"), "1.5s");
    }
}
