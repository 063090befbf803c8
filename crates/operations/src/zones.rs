//! Decides whether a cron expression may omit its time zone.
//!
//! The scheduler that starts a job usually runs in local time, so assuming UTC would skip runs.
//! Assuming the local zone is no better: hosts can differ, and a job that has completed in one
//! zone's period runs again in another's.

use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use leasehold::internal::input::quoted;
use leasehold::{Error, ErrorKind, Result, Schedule};

use crate::origin::process_environment;

/// Long enough to include both daylight saving changes.
const LOOKAHEAD: SignedDuration = SignedDuration::from_hours(366 * 24);

/// Builds a schedule in UTC, unless a local zone would change it. `reported` has a remote caller's
/// zones. If it is empty, `CRON_TZ` and this host's zone apply.
pub(crate) fn cron_without_zone(times: &str, reported: &[String]) -> Result<Schedule> {
    let schedule = Schedule::cron(times, "UTC")?;
    // The expression has its own zone, or is an `@every`.
    if times.contains("TZ=") || schedule.zone().is_none() {
        return Ok(schedule);
    }
    let named = |name: &str| (name.to_owned(), DateTimeParser::new().parse_time_zone(name).ok());
    let mut zones: Vec<_> = reported.iter().map(|name| named(name)).collect();
    if zones.is_empty() {
        // Only some crons honor `CRON_TZ`, so it does not replace the host's zone.
        zones.extend(process_environment("CRON_TZ").map(|name| named(&name.to_string_lossy())));
        let host = TimeZone::system();
        let name = host.iana_name().map(str::to_owned);
        let name = name.unwrap_or_else(|| format!("UTC{}", host.to_offset(Timestamp::now())));
        zones.push((name, Some(host)));
    }
    let is_same = |zone: &TimeZone| schedule.is_same_at(&offsets(zone));
    let Some((name, _)) = zones.iter().find(|(_, zone)| !zone.as_ref().is_some_and(is_same)) else {
        return Ok(schedule);
    };
    let detail = format!(
        "the cron expression {} needs a time zone, because the local zone {} gives other times \
         than UTC. Pass your scheduler's zone as --tz (`zone` in a client). UTC keeps the periods \
         of a job that has run without a zone, while another zone can repeat its last run",
        quoted(times),
        quoted(name)
    );
    Err(Error::new(ErrorKind::Invalid, "create a schedule", detail))
}

/// The zone's offsets from UTC in the coming year, in seconds.
fn offsets(zone: &TimeZone) -> Vec<i32> {
    let now = Timestamp::now();
    let changes = zone.following(now);
    let changes = changes.take_while(|change| change.timestamp().duration_since(now) < LOOKAHEAD);
    let offsets = changes.map(|change| change.offset()).chain([zone.to_offset(now)]);
    offsets.map(jiff::tz::Offset::seconds).collect()
}
