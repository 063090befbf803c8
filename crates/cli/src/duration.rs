//! Parses and formats durations and times.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

pub(crate) use leasehold::duration::parse;
use leasehold::{Moment, clock};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WaitTime {
    None,
    For(Duration),
    Forever,
}

impl WaitTime {
    pub(crate) const fn as_duration(self) -> Duration {
        match self {
            Self::None => Duration::ZERO,
            Self::For(wait) => wait,
            Self::Forever => Duration::MAX,
        }
    }

    /// The time left after `waited`, or `None` if the wait is over.
    pub(crate) fn remaining_after(self, waited: Duration) -> Option<Self> {
        match self {
            Self::None => None,
            Self::For(wait) => Some(Self::For(wait.checked_sub(waited)?)),
            Self::Forever => Some(Self::Forever),
        }
    }
}

/// Parses a duration or `forever`. Zero means not to wait.
pub(crate) fn parse_wait_time(text: &str) -> Result<WaitTime, String> {
    if text.trim() == "forever" {
        return Ok(WaitTime::Forever);
    }
    let wait_time = |wait: Duration| {
        if wait.is_zero() { WaitTime::None } else { WaitTime::For(wait) }
    };
    parse(text).map(wait_time).map_err(|error| format!("{error} (or \"forever\")"))
}

/// Formats a duration, rounded down, as in `350ms`, `1.2s`, `1m30s` or `2h5m`.
pub(crate) fn show(duration: Duration) -> String {
    let seconds = duration.as_secs();
    let (hours, minutes, rest) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    match (hours, minutes, rest) {
        (0, 0, 0) => format!("{}ms", duration.as_millis()),
        (0, 0, 1..10) => {
            let tenths = duration.subsec_millis() / 100;
            if tenths == 0 { format!("{rest}s") } else { format!("{rest}.{tenths}s") }
        }
        (0, 0, _) => format!("{rest}s"),
        (0, _, 0) => format!("{minutes}m"),
        (0, ..) => format!("{minutes}m{rest}s"),
        (_, 0, _) => format!("{hours}h"),
        _ => format!("{hours}h{minutes}m"),
    }
}

/// Converts a moment to Unix time, using the current wall clock.
pub(crate) fn unix_millis(moment: Moment) -> u128 {
    let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    (wall + moment.since(clock::now())).as_millis()
}

/// Formats a store timestamp as RFC 3339, in whole seconds.
pub(crate) fn show_time(since_epoch: Duration) -> String {
    let seconds = i64::try_from(since_epoch.as_secs()).unwrap_or(i64::MAX);
    jiff::Timestamp::from_second(seconds)
        .map_or_else(|_| format!("{seconds} s since 1970"), |time| time.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Existing scripts rely on a release that parsed durations with jiff.
    #[test]
    fn each_duration_of_jiff_is_read_the_same() {
        let units = "h hr hrs hour hours m min mins minute minutes s sec secs second seconds ms \
                     msec msecs milli millis millisecond milliseconds us µs usec usecs µsec µsecs \
                     micro micros microsecond microseconds ns nsec nsecs nano nanos nanosecond \
                     nanoseconds H M S";
        let mut compared = 0;
        for sign in ["", "+", "-"] {
            for head in ["", "2h", "2 hrs ", "2h, ", "2h,\t", "PT", "pt", "Pt2H", "0:0:", "99:99:"]
            {
                for number in ["0", "7", "007", "1.5", "1,25", "0.123456789", "123456789012"] {
                    for (gap, end) in [("", ""), (" ", ""), ("", " ago"), ("", " 3ns")] {
                        for unit in units.split(' ').chain([""]) {
                            let text = format!("{sign}{head}{number}{gap}{unit}{end}");
                            let Ok(signed) = text.parse::<jiff::SignedDuration>() else { continue };
                            assert_eq!(parse(&text).ok(), signed.try_into().ok(), "{text}");
                            compared += 1;
                        }
                    }
                }
            }
        }
        assert!(compared > 9_000, "{compared}");
    }

    #[test]
    fn forever_is_a_time_to_wait() {
        assert_eq!(parse_wait_time("forever"), Ok(WaitTime::Forever));
        assert_eq!(parse_wait_time("1s"), Ok(WaitTime::For(Duration::from_secs(1))));
        assert_eq!(parse_wait_time("0s"), Ok(WaitTime::None));
        assert!(parse_wait_time("never").unwrap_err().contains("forever"));
    }

    #[test]
    fn a_wait_has_a_rest_until_it_is_over() {
        let seconds = Duration::from_secs;
        let wait = WaitTime::For(seconds(5));
        assert_eq!(wait.remaining_after(seconds(3)), Some(WaitTime::For(seconds(2))));
        assert_eq!(wait.remaining_after(seconds(6)), None);
        assert_eq!(WaitTime::None.remaining_after(Duration::ZERO), None);
        assert_eq!(WaitTime::Forever.remaining_after(seconds(6)), Some(WaitTime::Forever));
    }

    #[test]
    fn shows_what_matters() {
        for (millis, shown) in [
            (0, "0ms"),
            (999, "999ms"),
            (1_000, "1s"),
            (1_250, "1.2s"),
            (12_900, "12s"),
            (60_000, "1m"),
            (61_000, "1m1s"),
            (3_600_000, "1h"),
            (5_430_000, "1h30m"),
        ] {
            assert_eq!(show(Duration::from_millis(millis)), shown);
        }
    }
}
