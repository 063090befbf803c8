//! Parses human-readable durations: `500ms`, `30s`, `5min`, `1h30m`, `1 hr, 30 mins`, `7d`, `1.5s`,
//! `00:00:30`, and ISO 8601's `PT30S`.

use std::time::Duration;

/// The units and their names, largest first. Rates use the same names for their periods, and are
/// displayed with a unit's first name. Months and years are omitted because their lengths vary.
pub(crate) const UNITS: &[(&[&str], Duration)] = &[
    (&["w", "week"], Duration::from_hours(7 * 24)),
    (&["d", "day"], Duration::from_hours(24)),
    (&["h", "hr", "hrs", "hour"], Duration::from_hours(1)),
    (&["min", "m", "minute"], Duration::from_mins(1)),
    (&["s", "sec", "second"], Duration::from_secs(1)),
    (&["ms", "msec", "milli", "millisecond"], Duration::from_millis(1)),
    (&["us", "µs", "usec", "µsec", "micro", "microsecond"], Duration::from_micros(1)),
    (&["ns", "nsec", "nano", "nanosecond"], Duration::from_nanos(1)),
];

/// An error from parsing a duration. The message does not include the input.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DurationError {
    /// The number has no unit. There is no default, because tools disagree on one.
    #[error("it has no unit. Write it like 30s or 500ms")]
    NoUnit,
    /// The input is malformed, or the duration is too long to represent.
    #[error("expected a duration such as 500ms or 1h30m. Valid units are ms, s, min, h, d and w")]
    Unknown,
}

/// Parses a duration. Every number except 0 needs a unit.
///
/// ```
/// # use std::time::Duration;
/// # use leasehold_core::duration::parse;
/// assert_eq!(parse("1m30s"), Ok(Duration::from_secs(90)));
/// assert!(parse("90").is_err());
/// ```
///
/// # Errors
///
/// Returns a [`DurationError`] if the unit is missing or the input is invalid.
pub fn parse(text: &str) -> Result<Duration, DurationError> {
    let text = text.trim();
    if text == "0" {
        return Ok(Duration::ZERO);
    }
    let number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let whole = |nanos: u128| {
        let (seconds, rest) = (nanos / 1_000_000_000, nanos % 1_000_000_000);
        Some(Duration::new(seconds.try_into().ok()?, rest.try_into().ok()?))
    };
    // The only valid negative duration is zero.
    let duration = match text.strip_prefix('-').or_else(|| text.strip_suffix("ago")) {
        Some(back) => nanos(back.trim()).filter(|nanos| *nanos == 0),
        None => nanos(text.strip_prefix('+').unwrap_or(text)),
    };
    let why = if number { DurationError::NoUnit } else { DurationError::Unknown };
    duration.and_then(whole).ok_or(why)
}

/// Formats a duration for an error message. `Debug` would print ten days as `864000s` and zero as
/// `0ns`.
#[must_use]
pub fn exact(duration: Duration) -> String {
    if duration.is_zero() {
        return "0s".to_owned();
    }
    let seconds = duration.as_secs();
    let long = [("d", 86_400), ("h", 3600), ("m", 60)];
    let is_whole = |length: u64| duration.subsec_nanos() == 0 && seconds.is_multiple_of(length);
    match long.into_iter().find(|(_, length)| is_whole(*length)) {
        Some((unit, length)) => format!("{}{unit}", seconds / length),
        None => format!("{duration:?}"),
    }
}

/// Returns the length of the named unit in nanoseconds. Words may be plural, as in `5 minutes`.
pub(crate) fn unit(name: &str) -> Option<u128> {
    let singular = name.strip_suffix('s').filter(|word| word.len() > 2);
    let is_named = |known: &&str| *known == name || Some(*known) == singular;
    let (_, length) = UNITS.iter().find(|(names, _)| names.iter().any(is_named))?;
    Some(length.as_nanos())
}

/// Parses an unsigned duration into nanoseconds.
pub(crate) fn nanos(text: &str) -> Option<u128> {
    if let Some(iso) = text.to_ascii_lowercase().strip_prefix("pt") {
        return sum_parts(iso, |name| unit(name).filter(|_| ["h", "m", "s"].contains(&name)));
    }
    match text.splitn(4, ':').collect::<Vec<_>>()[..] {
        [_] => sum_parts(text, unit),
        [hours, minutes, seconds] => sum_parts(&format!("{hours}h{minutes}m{seconds}s"), unit),
        // `1:30` is ambiguous: either number could be the minutes.
        _ => None,
    }
}

/// Sums parts such as `1h30m`, in nanoseconds. Each unit must be smaller than the one before.
fn sum_parts(mut rest: &str, unit: impl Fn(&str) -> Option<u128>) -> Option<u128> {
    let (mut total, mut last) = (0, u128::MAX);
    loop {
        let (number, tail) = rest.split_at(rest.find(|c: char| !"0123456789.,".contains(c))?);
        let (name, tail) =
            tail.split_at(tail.find(|c: char| c.is_ascii_digit()).unwrap_or(tail.len()));
        // A separating comma needs a space after it, so `1h,5m` is not mistaken for a fraction.
        let listed = name.trim_end().strip_suffix(',').filter(|_| !name.ends_with(','));
        let name = listed.filter(|_| !tail.is_empty()).unwrap_or(name);
        let length = unit(name.trim()).filter(|length| *length < last)?;
        total += multiply_decimal(number, length)?;
        if tail.is_empty() {
            return Some(total);
        }
        (rest, last) = (tail, length);
    }
}

/// Multiplies a decimal such as `1.5` by `length`, rounding down.
fn multiply_decimal(number: &str, length: u128) -> Option<u128> {
    let (whole, fraction) = number.split_once(['.', ',']).unwrap_or((number, ""));
    let whole =
        if whole.is_empty() && !fraction.is_empty() { 0 } else { whole.parse::<u64>().ok()? };
    let tenth =
        |sum: u128, digit: char| Some((sum + u128::from(digit.to_digit(10)?) * length) / 10);
    Some(u128::from(whole) * length + fraction.chars().rev().try_fold(0, tenth)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_what_people_write() {
        for (text, millis) in [
            ("30s", 30_000),
            ("500ms", 500),
            ("1ms", 1),
            ("333ms", 333),
            ("5m", 300_000),
            ("5min", 300_000),
            ("5 minutes", 300_000),
            ("90sec", 90_000),
            ("1 hour 30 mins", 5_400_000),
            ("1w", 604_800_000),
            ("2weeks1day", 1_296_000_000),
            ("2h", 7_200_000),
            ("1d12h", 129_600_000),
            ("1h30m", 5_400_000),
            ("1m2s3ms", 62_003),
            ("PT30S", 30_000),
            ("PT1H30M", 5_400_000),
            ("PT0.5S", 500),
            ("1.5s", 1_500),
            (".5s", 500),
            ("1,5s", 1_500),
            ("1hr", 3_600_000),
            ("500msec", 500),
            ("pt30s", 30_000),
            ("00:00:30", 30_000),
            ("1h, 30m", 5_400_000),
            ("0", 0),
            ("0s", 0),
            (" 2s ", 2_000),
            ("1000000h", 3_600_000_000_000),
        ] {
            assert_eq!(parse(text), Ok(Duration::from_millis(millis)), "{text}");
        }
    }

    #[test]
    fn shows_what_people_read() {
        for text in ["0s", "20ms", "1.5s", "30s", "90s", "5m", "90m", "2h", "1d", "100000d"] {
            assert_eq!(exact(parse(text).unwrap()), text);
        }
    }

    #[test]
    fn refuses_the_rest_with_advice() {
        assert_eq!(parse("30"), Err(DurationError::NoUnit));
        for bad in [
            "",
            "x",
            "-5s",
            "5s ago",
            "30 parsecs",
            "s",
            "1e9s",
            "99999999999999999999h",
            "PT",
            "P1D",
            "1s1s",
            "1s1m",
            "1m1min",
            "5M",
            "1month",
            "1y",
            "1.2.3s",
            "inf",
            "nan",
            ".s",
            "1s2",
            "1:30",
            "1:2:3:4",
            "::",
            "1h,5m",
            "1h,",
            "PT5ms",
        ] {
            assert_eq!(parse(bad), Err(DurationError::Unknown), "{bad}");
        }
    }

    #[test]
    fn only_a_word_has_a_plural() {
        assert_eq!((unit("mins"), unit("mss")), (Some(60_000_000_000), None));
    }
}
