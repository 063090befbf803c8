//! The verb `history`, and the times that a person gives it.

use std::time::Duration;

use clap::Args as Group;
use jiff::civil::{DateTime, Time};
use jiff::{Timestamp, Zoned};
use leasehold::Key;

use crate::duration;

/// Show the last holds of a key, or the last runs of a job
///
/// The store keeps the last 50 holds of a key for 30 days: who held it, when, after what wait, and
/// how the hold ended. The holds of an office are its leaders. A job keeps its last 50 runs, and
/// shows the periods that nobody ran as missed. `run`, `once`, `elect`, `acquire` and `serve` write
/// the history unless they have --no-history. A library writes it if it is switched on.
///
/// A hold is `held`, `released`, `lost` (its holder noticed that), `broken` (by whom and why),
/// `died` (gone without a word of its holder) or `ended` (nobody has said how). The time of a death
/// is known only within bounds. A hot key is written once a second, and the holds that are left out
/// are counted.
///
/// A TIME is 03:00 (the last such time), 2026-03-01 or "2026-03-01 03:00" in the local time zone,
/// 2026-03-01T03:00:00Z, a duration before now as in 2h, or Unix time in seconds or milliseconds.
///
/// With --json: {"key", "kind", "now_unix_ms", "holds": […], "runs": […], "left_out",
/// "left_out_is_exact"}, the oldest first. A hold is {"owner", "note", "fence", "units", "limit",
/// "state", "began_unix_ms", "seen_unix_ms", "ended_unix_ms", "waited_ms", "broken_by", "reason"}:
/// it lasted at least until `seen` and at most until `ended`. A run is {"state", "period",
/// "is_periodic", "owner", "fence", "started_unix_ms", "ended_unix_ms", "duration_ms", "code",
/// "tries", "missed"}. Missed periods in a row are one run, with their number in `missed`.
#[derive(Debug, Group)]
pub(crate) struct HistoryArgs {
    /// The key of a lock, a job or an office
    pub(crate) key: Key,
    /// Only who held the key at this time
    #[arg(long, value_name = "TIME", value_parser = past_time, conflicts_with = "since")]
    pub(crate) at: Option<PastTime>,
    /// Only what went on at this time or later
    #[arg(long, value_name = "TIME", value_parser = past_time)]
    pub(crate) since: Option<PastTime>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// A time that a person has named.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PastTime {
    Since1970(Duration),
    Ago(Duration),
}

impl PastTime {
    /// The time since 1970, if the store's time is `now`.
    pub(crate) const fn at(self, now: Duration) -> Duration {
        match self {
            Self::Since1970(time) => time,
            Self::Ago(span) => now.saturating_sub(span),
        }
    }
}

fn past_time(text: &str) -> Result<PastTime, &'static str> {
    read_time(text.trim(), &Zoned::now()).ok_or(
        "give a time as in 03:00, \"2026-03-01 03:00\" or 2026-03-01T03:00:00Z, or a duration \
         before now as in 2h",
    )
}

fn read_time(text: &str, now: &Zoned) -> Option<PastTime> {
    if text == "now" {
        return Some(PastTime::Ago(Duration::ZERO));
    }
    let digits = text.strip_prefix('@').unwrap_or(text);
    if let Ok(number) = digits.parse::<u64>() {
        // Seconds have ten digits until the year 2286. Fewer than nine are no time of a history.
        return match digits.len() {
            9..=11 => Some(PastTime::Since1970(Duration::from_secs(number))),
            12..=14 => Some(PastTime::Since1970(Duration::from_millis(number))),
            _ => None,
        };
    }
    let local = |time: DateTime| Some(time.to_zoned(now.time_zone().clone()).ok()?.timestamp());
    let stamp = if let Ok(stamp) = text.parse::<Timestamp>() {
        stamp
    } else if let Ok(time) = text.parse::<DateTime>() {
        local(time)?
    } else if let Some(time) = time_of_day(text) {
        let day = if time <= now.time() { now.date() } else { now.date().yesterday().ok()? };
        local(day.to_datetime(time))?
    } else {
        let span = text.strip_suffix(" ago").unwrap_or(text);
        return duration::parse(span).ok().filter(|_| !span.contains(':')).map(PastTime::Ago);
    };
    Some(PastTime::Since1970(stamp.as_duration().try_into().unwrap_or_default()))
}

/// Reads `3:00`, `03:00` and `03:00:15`. jiff would also accept an offset, and ignore it.
fn time_of_day(text: &str) -> Option<Time> {
    let (hour, _) = text.split_once(':').filter(|_| !text.contains(['+', '-']))?;
    format!("{}{text}", if hour.len() == 1 { "0" } else { "" }).parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_without_a_zone_is_local_and_past() {
        let now: Zoned = "2026-07-02T09:00[Europe/Berlin]".parse().unwrap();
        let seconds = Duration::try_from(now.timestamp().as_duration()).unwrap();
        let read = |text| read_time(text, &now).map(|time| duration::show_time(time.at(seconds)));
        for (text, time) in [
            ("3:00", "2026-07-02T01:00:00Z"),
            ("23:30:15", "2026-07-01T21:30:15Z"),
            ("2026-01-05 03:00", "2026-01-05T02:00:00Z"),
            ("2026-01-05", "2026-01-04T23:00:00Z"),
            ("2026-01-05T03:00:00Z", "2026-01-05T03:00:00Z"),
            ("2h", "2026-07-02T05:00:00Z"),
            ("7d ago", "2026-06-25T07:00:00Z"),
            ("@1800000000", "2027-01-15T08:00:00Z"),
            ("1800000000123", "2027-01-15T08:00:00Z"),
        ] {
            assert_eq!(read(text).as_deref(), Some(time), "{text}");
        }
        for text in ["", "3", "25:00", "25:00:00", "03:00+02:00", "soon", "2026-13-01"] {
            assert_eq!(read(text), None, "{text}");
        }
    }
}
