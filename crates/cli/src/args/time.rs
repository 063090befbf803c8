//! Parses past times for `history`. A time covers the span of its precision, so `03:00` is a whole
//! minute and `2026-03-01` is a whole day.

use std::time::Duration;

use jiff::civil::{Date, DateTime, Time};
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use jiff::{SignedDuration, Timestamp, Zoned};

use crate::duration;

const INVALID_TIME: &str = "expected a time such as 03:00, \"yesterday 03:00\", \
    \"2026-03-01 03:00 UTC\" or 2026-03-01T03:00:00Z, or a duration before now such as 2h";
const INVALID_ZONE: &str = "unknown or ambiguous time zone. Use a form such as UTC, \
    Europe/Berlin or +01:00";

/// Common unambiguous time zone abbreviations, with their offsets in hours.
const ABBREVIATIONS: [(&[&str], i8); 12] = [
    (&["PST"], -8),
    (&["PDT", "MST"], -7),
    (&["MDT"], -6),
    (&["CDT", "EST"], -5),
    (&["EDT"], -4),
    (&["UTC", "GMT", "Z", "WET"], 0),
    (&["CET", "WEST"], 1),
    (&["CEST", "EET"], 2),
    (&["EEST", "MSK"], 3),
    (&["JST", "KST"], 9),
    (&["AEST"], 10),
    (&["AEDT"], 11),
];

const MILLISECOND: SignedDuration = SignedDuration::from_millis(1);
const SECOND: SignedDuration = SignedDuration::from_secs(1);
const DAY: SignedDuration = SignedDuration::from_hours(24);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PastTime {
    /// The first and last millisecond since the Unix epoch.
    Span(Duration, Duration),
    Ago(Duration),
}

impl PastTime {
    /// The span's first and last millisecond since the Unix epoch, given the store's time `now`.
    pub(crate) const fn span(self, now: Duration) -> (Duration, Duration) {
        match self {
            Self::Span(first, last) => (first, last),
            Self::Ago(span) => (now.saturating_sub(span), now.saturating_sub(span)),
        }
    }

    fn of(first: Timestamp, end: Timestamp) -> Self {
        let since_epoch = |time: SignedDuration| time.try_into().unwrap_or_default();
        let last = (end.as_duration() - MILLISECOND).max(first.as_duration());
        Self::Span(since_epoch(first.as_duration()), since_epoch(last))
    }
}

pub(super) fn past_time(text: &str) -> Result<PastTime, &'static str> {
    read(text.trim(), &Zoned::now())
}

fn read(text: &str, now: &Zoned) -> Result<PastTime, &'static str> {
    let span = text.strip_suffix(" ago").unwrap_or(text);
    let digits = text.strip_prefix('@').unwrap_or(text);
    if text.eq_ignore_ascii_case("now") {
        return Ok(PastTime::Ago(Duration::ZERO));
    } else if digits.bytes().all(|byte| byte.is_ascii_digit()) {
        let compact = || parse_calendar_time(text, now).ok();
        let unix = unix_time(digits);
        // Ten digits can also be a date and hour such as 2026030103, which is in the future as Unix
        // time.
        let past = unix.filter(|(time, _)| *time <= now.timestamp() + DAY);
        let span =
            |(time, unit): (Timestamp, _)| Some(PastTime::of(time, time.checked_add(unit).ok()?));
        return past
            .and_then(span)
            .or_else(compact)
            .or_else(|| unix.and_then(span))
            .ok_or(INVALID_TIME);
    } else if let (Ok(span), false) = (duration::parse(span), span.contains(':')) {
        return Ok(PastTime::Ago(span));
    }
    parse_calendar_time(text, now)
}

/// Parses a Unix time, whose unit follows from its length. Twelve and fourteen digits are excluded,
/// because they are a date with minutes or seconds.
fn unix_time(digits: &str) -> Option<(Timestamp, SignedDuration)> {
    let nanos = match digits.len() {
        9 | 10 => 1_000_000_000,
        13 => 1_000_000,
        16 => 1_000,
        19 => 1,
        _ => return None,
    };
    let millis = digits.parse::<i64>().ok()?.checked_mul(nanos)? / 1_000_000;
    Some((Timestamp::from_millisecond(millis).ok()?, SignedDuration::from_nanos(nanos)))
}

/// Parses a date, a time of day or both, with an optional time zone.
fn parse_calendar_time(text: &str, now: &Zoned) -> Result<PastTime, &'static str> {
    let (text, name) = split_zone(text);
    let (day, rest) = split_day(text).ok_or(INVALID_TIME)?;
    let (clock, offset) = rest.split_at(rest.find(['+', '-', 'Z', 'z']).unwrap_or(rest.len()));
    let (time, unit) = match (clock.trim(), &day) {
        ("", Day::Last) => return Err(INVALID_TIME),
        ("", _) => (Time::midnight(), DAY),
        (clock, Day::Last) if !clock.contains(':') => return Err(INVALID_TIME),
        (clock, _) => time_of_day(clock).ok_or(INVALID_TIME)?,
    };
    let in_zone = |zone: &TimeZone| {
        let there = now.with_time_zone(zone.clone());
        let date = match day {
            Day::Date(date) => Ok(date),
            Day::Last if there.time() < time => there.date().yesterday(),
            Day::Yesterday => there.date().yesterday(),
            Day::Today | Day::Last => Ok(there.date()),
        };
        date.map(|date| date.to_datetime(time)).map_err(|_| INVALID_TIME)
    };
    let zone = match name {
        _ if !offset.is_empty() => TimeZone::fixed(read_offset(offset).ok_or(INVALID_TIME)?),
        Some(name) => {
            zone_of(name, now.time_zone(), in_zone(now.time_zone())?).ok_or(INVALID_ZONE)?
        }
        None => now.time_zone().clone(),
    };
    span_of(in_zone(&zone)?, unit, &zone).ok_or(INVALID_TIME)
}

/// A time that occurs twice when daylight saving ends spans both occurrences.
fn span_of(time: DateTime, unit: SignedDuration, zone: &TimeZone) -> Option<PastTime> {
    let stamp = |time| zone.to_ambiguous_timestamp(time);
    let last = stamp(time.checked_add(unit.max(MILLISECOND) - MILLISECOND).ok()?).later().ok()?;
    Some(PastTime::of(stamp(time).compatible().ok()?, last.checked_add(MILLISECOND).ok()?))
}

/// Splits off a trailing time zone, such as `[Asia/Tokyo]` or `UTC`.
fn split_zone(text: &str) -> (&str, Option<&str>) {
    let bracket = text.strip_suffix(']').and_then(|text| text.rsplit_once('['));
    let word = text.rsplit_once(' ').filter(|(_, word)| word.starts_with(char::is_alphabetic));
    bracket.or(word).map_or((text, None), |(rest, name)| (rest.trim_end(), Some(name)))
}

#[derive(Clone, Copy)]
enum Day {
    Date(Date),
    Today,
    Yesterday,
    /// No date was given, so use the most recent occurrence of the time.
    Last,
}

fn split_day(text: &str) -> Option<(Day, &str)> {
    let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
    match &*word.to_ascii_lowercase() {
        "today" => return Some((Day::Today, rest)),
        "yesterday" => return Some((Day::Yesterday, rest)),
        _ if !text.bytes().take(4).all(|byte| byte.is_ascii_digit()) => {
            return Some((Day::Last, text));
        }
        _ => {}
    }
    let length = if matches!(text.as_bytes().get(4), Some(b'-' | b'/')) { 10 } else { 8 };
    let (date, rest) = text.split_at_checked(length)?;
    let date: Date =
        date.replace('/', "-").parse().ok().filter(|date: &Date| date.year() >= 1970)?;
    Some((Day::Date(date), rest.strip_prefix(['T', 't', ' ']).unwrap_or(rest)))
}

/// Parses `3:00`, `0300`, `03:00:15` or `03:00:15.25`, and also returns its precision.
fn time_of_day(text: &str) -> Option<(Time, SignedDuration)> {
    let text = if text.find(':') == Some(1) { format!("0{text}") } else { text.to_owned() };
    let unit = match text.bytes().filter(u8::is_ascii_digit).count() {
        _ if text.contains('[') => return None,
        2 => SignedDuration::from_hours(1),
        4 => SignedDuration::from_mins(1),
        6 => SECOND,
        7 => SECOND / 10,
        8 => SECOND / 100,
        _ => MILLISECOND,
    };
    Some((text.parse().ok()?, unit))
}

/// Parses `Z`, `+01`, `+0100` or `+01:00`.
fn read_offset(text: &str) -> Option<Offset> {
    let noon: Timestamp = format!("1970-01-02T12:00{text}").parse().ok()?;
    Offset::from_seconds((36 * 3600 - noon.as_second()).try_into().ok()?).ok()
}

/// Resolves a time zone name. For an abbreviation such as `IST`, the local zone's meaning wins.
fn zone_of(name: &str, local: &TimeZone, time: DateTime) -> Option<TimeZone> {
    let offsets = match local.to_ambiguous_timestamp(time).offset() {
        AmbiguousOffset::Unambiguous { offset } => [offset, offset],
        AmbiguousOffset::Gap { before, after } | AmbiguousOffset::Fold { before, after } => {
            [before, after]
        }
    };
    let is_named = |offset: &Offset| {
        let stamp = offset.to_timestamp(time);
        stamp.is_ok_and(|at| local.to_offset_info(at).abbreviation().eq_ignore_ascii_case(name))
    };
    let upper = name.to_ascii_uppercase();
    let usual = ABBREVIATIONS.iter().find(|(names, _)| names.contains(&upper.as_str()));
    let offset =
        offsets.into_iter().find(is_named).or(usual.map(|(_, hours)| Offset::constant(*hours)));
    offset.or_else(|| read_offset(name)).map(TimeZone::fixed).or_else(|| TimeZone::get(name).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_in_berlin(text: &str) -> Result<(String, u128), &'static str> {
        let now: Zoned = "2026-07-02T09:00[Europe/Berlin]".parse().unwrap();
        let (first, last) =
            read(text, &now)?.span(now.timestamp().as_duration().try_into().unwrap());
        Ok((duration::show_time(first), last.abs_diff(first).as_millis() + 1))
    }

    #[test]
    fn a_time_is_the_span_of_its_precision_in_its_zone() {
        let (minute, hour) = (60_000, 3_600_000);
        for (text, first, length) in [
            ("3:00", "2026-07-02T01:00:00Z", minute),
            ("23:30:15", "2026-07-01T21:30:15Z", 1000),
            ("03:00+03:00", "2026-07-02T00:00:00Z", minute),
            ("08:00 UTC", "2026-07-01T08:00:00Z", minute),
            ("yesterday", "2026-06-30T22:00:00Z", 24 * hour),
            ("Yesterday 3:00", "2026-07-01T01:00:00Z", minute),
            ("today", "2026-07-01T22:00:00Z", 24 * hour),
            ("2026-01-05 03:00", "2026-01-05T02:00:00Z", minute),
            ("2026/01/05", "2026-01-04T23:00:00Z", 24 * hour),
            ("2026-03-29", "2026-03-28T23:00:00Z", 23 * hour),
            ("2025-10-26 02:30", "2025-10-26T00:30:00Z", hour + minute),
            ("2025-10-26 02:30 CET", "2025-10-26T01:30:00Z", minute),
            ("2026-01-05T03:00:00Z", "2026-01-05T03:00:00Z", 1000),
            ("2026-01-05T03:00:00.25Z", "2026-01-05T03:00:00Z", 10),
            ("2026-01-05 03:00:00 -0500", "2026-01-05T08:00:00Z", 1000),
            ("2026-03-01T11:00[Asia/Tokyo]", "2026-03-01T02:00:00Z", minute),
            ("2026-03-01T11:00+09:00[Asia/Tokyo]", "2026-03-01T02:00:00Z", minute),
            ("2026-03-01 11:00 Asia/Tokyo", "2026-03-01T02:00:00Z", minute),
            ("2026-03-01 03:00 UTC", "2026-03-01T03:00:00Z", minute),
            ("2026-03-01 03:00 CET", "2026-03-01T02:00:00Z", minute),
            ("2026-03-01 03:00 pst", "2026-03-01T11:00:00Z", minute),
            ("2026-03-01 UTC", "2026-03-01T00:00:00Z", 24 * hour),
            ("20260301", "2026-02-28T23:00:00Z", 24 * hour),
            ("2026030103", "2026-03-01T02:00:00Z", hour),
            ("202603010300", "2026-03-01T02:00:00Z", minute),
            ("20260301030015", "2026-03-01T02:00:15Z", 1000),
            ("20260301T0300Z", "2026-03-01T03:00:00Z", minute),
            ("2h", "2026-07-02T05:00:00Z", 1),
            ("7d ago", "2026-06-25T07:00:00Z", 1),
            ("@1800000000", "2027-01-15T08:00:00Z", 1000),
            ("1780000000", "2026-05-28T20:26:40Z", 1000),
            ("1800000000123", "2027-01-15T08:00:00Z", 1),
            ("1780000000123456", "2026-05-28T20:26:40Z", 1),
        ] {
            assert_eq!(read_in_berlin(text), Ok((first.to_owned(), length)), "{text}");
        }
    }

    #[test]
    fn a_time_that_could_be_misread_is_refused() {
        for text in
            ["", "3", "0300", "25:00", "25:00:00", "soon", "2026-13-01", "178000000012", "ä"]
        {
            assert_eq!(read_in_berlin(text), Err(INVALID_TIME), "{text}");
        }
        for text in ["03:00 IST", "03:00 pm", "2026-03-01T11:00[Asia/Tokio]"] {
            assert_eq!(read_in_berlin(text), Err(INVALID_ZONE), "{text}");
        }
    }
}
