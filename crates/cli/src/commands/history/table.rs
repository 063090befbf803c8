//! Table and time formatting for `leasehold history`.

use std::fmt::Write as _;
use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::output::{FAINT, printable};

pub(super) const DAY_AND_TIME: &str = "%F %T";

/// Formats a store timestamp in the local time zone.
pub(super) fn local(time: Duration, format: &str) -> String {
    let stamp = time.try_into().ok().and_then(|time| Timestamp::from_duration(time).ok());
    stamp.unwrap_or(Timestamp::MAX).to_zoned(TimeZone::system()).strftime(format).to_string()
}

pub(super) fn broken(by: Option<&str>, reason: Option<&str>) -> String {
    let by = by.map(|by| format!(" by {}", printable(by)));
    let reason = reason.map(|reason| format!(": {}", printable(reason)));
    format!("broken{}{}", by.unwrap_or_default(), reason.unwrap_or_default())
}

/// Aligns rows in columns. A very long cell only shifts the rest of its own row.
pub(super) fn table<const N: usize>(
    heading: [&str; N],
    rows: impl Iterator<Item = [String; N]>,
) -> String {
    const MAX_COLUMN_WIDTH: usize = 40;
    let rows: Vec<_> = std::iter::once(heading.map(str::to_owned)).chain(rows).collect();
    let widths: [usize; N] = std::array::from_fn(|column| {
        let widths = rows.iter().map(|row| row[column].chars().count());
        widths.filter(|width| *width <= MAX_COLUMN_WIDTH).max().unwrap_or_default()
    });
    let mut text = String::new();
    for (number, row) in rows.iter().enumerate() {
        let cells: Vec<_> =
            row.iter().zip(widths).map(|(it, width)| format!("{it:width$}")).collect();
        let style = if number == 0 { FAINT } else { anstyle::Style::new() };
        let _ = writeln!(text, "{style}{}{style:#}", cells.join("  ").trim_end());
    }
    text
}
