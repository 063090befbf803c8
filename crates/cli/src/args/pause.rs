//! The arguments of `pause`, `resume` and `retry`.

use std::time::Duration;

use clap::Args as Group;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Timestamp, Zoned};
use leasehold::{Key, Note};

use crate::{duration, exit};

/// Pause a job
///
/// While a job is paused, no new runs start and it raises no alarms. A run in progress continues.
/// `once` exits with 0 for a paused job, except that it exits with 99 for an unfinished --version,
/// because its caller must not proceed. The job keeps its history, and paused periods are not
/// reported as missed. Pausing again replaces the reason and the end time.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct PauseArgs {
    /// The job, which must have run or been missed at least once
    pub(crate) key: Key,
    /// The reason, shown to other users
    #[arg(long, value_name = "TEXT", value_parser = Note::new)]
    pub(crate) reason: Note,
    /// Resume after this long [default: paused until `leasehold resume`]
    #[arg(long = "for", value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) length: Option<Duration>,
    /// Resume at this time, such as "2027-03-01 08:00" (local time) or 2027-03-01T08:00Z
    #[arg(long, value_name = "TIME", value_parser = date_and_time, conflicts_with = "length")]
    pub(crate) until: Option<Duration>,
}

/// Resume a paused job
///
/// The job can run immediately if it is due, and only becomes overdue if it misses the next period.
/// Exits with 0 even if the job was not paused.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct ResumeArgs {
    /// The job
    pub(crate) key: Key,
}

/// Let a failed job run again
///
/// The next caller runs the failed period, version or migration again, and the job keeps its
/// history. This does not start the job. If the job is running or has succeeded, or if the failed
/// period is over, nothing changes and the exit code is 1.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct RetryArgs {
    /// The job
    pub(crate) key: Key,
    /// The version to retry [default: the last run's period or version]
    #[arg(long, value_name = "VERSION")]
    pub(crate) version: Option<String>,
    /// The reason, recorded in the history
    #[arg(long, value_name = "TEXT", value_parser = Note::new)]
    pub(crate) reason: Option<Note>,
}

/// Parses a date and time into a duration since the Unix epoch.
fn date_and_time(text: &str) -> Result<Duration, &'static str> {
    let local = || text.parse::<DateTime>().ok()?.to_zoned(TimeZone::system()).ok();
    let stamp = if text.contains('[') {
        text.parse::<Zoned>().ok().map(|time| time.timestamp())
    } else {
        text.parse::<Timestamp>().ok().or_else(|| local().map(|time| time.timestamp()))
    };
    stamp.and_then(|stamp| stamp.as_duration().try_into().ok()).ok_or(
        "expected a date and time, such as \"2027-03-01 08:00\" or 2027-03-01T08:00Z. For a \
         duration, use --for",
    )
}
