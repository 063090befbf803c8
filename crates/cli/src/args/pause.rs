//! The verbs that pause and resume a job.

use std::time::Duration;

use clap::Args as Group;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Timestamp, Zoned};
use leasehold::{Key, Note};

use crate::{duration, exit};

/// Pause a job
///
/// No run begins until the pause ends, and the job raises no alarm. A run that has begun goes on.
/// `once` exits with 0 for a paused job, but with 99 for a --version that is not done, because its
/// caller must not go on. The job keeps its history, and no period of the pause counts as missed.
/// A second call replaces the reason and the end.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct PauseArgs {
    /// The job. It must have had or missed a run
    pub(crate) key: Key,
    /// Why, for others to read
    #[arg(long, value_name = "TEXT", value_parser = Note::new)]
    pub(crate) reason: Note,
    /// End the pause after this time [default: it lasts until `leasehold resume`]
    #[arg(long = "for", value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) length: Option<Duration>,
    /// End the pause at this time, as in "2027-03-01 08:00" (local time) or 2027-03-01T08:00Z
    #[arg(long, value_name = "TIME", value_parser = date_and_time, conflicts_with = "length")]
    pub(crate) until: Option<Duration>,
}

/// End the pause of a job
///
/// The job may run at once if it is due. It is overdue only if it misses the next period that
/// begins. Exits with 0 also if the job was not paused.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct ResumeArgs {
    /// The job
    pub(crate) key: Key,
}

/// Reads a time with its date, as a duration since 1970.
fn date_and_time(text: &str) -> Result<Duration, &'static str> {
    let local = || text.parse::<DateTime>().ok()?.to_zoned(TimeZone::system()).ok();
    let stamp = if text.contains('[') {
        text.parse::<Zoned>().ok().map(|time| time.timestamp())
    } else {
        text.parse::<Timestamp>().ok().or_else(|| local().map(|time| time.timestamp()))
    };
    stamp.and_then(|stamp| stamp.as_duration().try_into().ok()).ok_or(
        "give a date and a time, as in \"2027-03-01 08:00\" or 2027-03-01T08:00Z, or use --for",
    )
}
