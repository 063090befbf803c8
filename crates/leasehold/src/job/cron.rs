//! Finds the period that a time falls in, for a job with a cron expression and a time zone.
//!
//! Most callers are started by cron, so daylight saving changes must follow the same rules as Vixie
//! cron and Debian's cron(8). A job with fixed times runs once for each: a skipped time runs right
//! after the change, and a repeated time runs only the first time. A job with `*` or `*/N` as its
//! hour, minute or second follows the wall clock.

use std::collections::BTreeSet;
use std::time::Duration;

use croner::CronDateTime;
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::{AmbiguousOffset, TimeZone};
use jiff::{SignedDuration, Timestamp, Zoned};
use leasehold_core::schedule::Period;

use super::expression::Expression;

#[derive(Debug, Clone)]
pub(super) struct Cron {
    text: String,
    expression: Expression,
    zone: TimeZone,
}

trait ClockTime: CronDateTime + Ord {
    fn day(&self) -> Date;
    fn at(&self, time: Time) -> Option<Self>;
}

impl ClockTime for DateTime {
    fn day(&self) -> Date {
        self.date()
    }

    fn at(&self, time: Time) -> Option<Self> {
        Some(self.date().to_datetime(time))
    }
}

impl ClockTime for Zoned {
    fn day(&self) -> Date {
        self.date()
    }

    fn at(&self, time: Time) -> Option<Self> {
        self.date().to_datetime(time).to_zoned(self.time_zone().clone()).ok()
    }
}

impl Cron {
    pub(super) fn parse(times: &str, zone: TimeZone) -> Result<Self, String> {
        Ok(Self { text: times.to_owned(), expression: Expression::parse(times)?, zone })
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    pub(super) fn zone(&self) -> &str {
        self.zone.iana_name().unwrap_or("UTC")
    }

    /// How many seconds the zone is ahead of UTC at `time`.
    pub(super) fn utc_offset(&self, time: Duration) -> i32 {
        let second = i64::try_from(time.as_secs()).unwrap_or(i64::MAX);
        self.zone.to_offset(Timestamp::from_second(second).unwrap_or(Timestamp::MAX)).seconds()
    }

    /// When the local time here is what it was in another `zone` at `time`. Returns `None` if the
    /// expression follows the wall clock, because its local times may then occur twice.
    pub(super) fn same_local_time(&self, time: Duration, zone: &str) -> Option<Duration> {
        if zone == self.zone() || self.follows_wall_clock() {
            return None;
        }
        let time = Timestamp::from_millisecond(time.as_millis().try_into().ok()?).ok()?;
        self.first_instant_at(TimeZone::get(zone).ok()?.to_datetime(time)).ok().map(unix_time)
    }

    pub(super) fn note(&self) -> Option<&str> {
        self.expression.note.as_deref()
    }

    pub(super) fn period(&self, now: Duration) -> Result<Period, String> {
        let millis = i64::try_from(now.as_millis()).unwrap_or(i64::MAX);
        let now = Timestamp::from_millisecond(millis)
            .map_err(|error| format!("the store's time is out of range: {error}"))?;
        let (begins, next): (Option<_>, Option<_>) = if self.follows_wall_clock() {
            let now = now.to_zoned(self.zone.clone());
            [self.last(&now), self.next(&now)].map(|time| Some(time?.timestamp())).into()
        } else {
            let now = self.latest_local_time(now);
            [self.last(&now), self.next(&now)].map(|time| self.first_instant_at(time?).ok()).into()
        };
        let next = next.map(unix_time);
        Ok(match begins {
            Some(begins) => Period::from(unix_time(begins), next),
            None => {
                Period::before(next.ok_or("the cron expression never matches in this time zone")?)
            }
        })
    }

    /// Whether the hour, minute or second is `*` or `*/N`. `croner`'s own rule is not used, because
    /// it also makes lists such as `2,14` follow the wall clock.
    fn follows_wall_clock(&self) -> bool {
        let times = &self.expression.times.pattern;
        [&times.hours, &times.minutes, &times.seconds].iter().any(|field| field.from_wildcard)
    }

    /// Whether the expression matches at the same instants in UTC and in a zone that has these
    /// offsets, in seconds.
    pub(super) fn is_same_at(&self, offsets: &[i32]) -> bool {
        const MINUTES_PER_DAY: i32 = 24 * 60;
        if offsets.iter().all(|offset| *offset == 0) {
            return true;
        }
        let times = &self.expression.times.pattern;
        let days = [(&times.days, 31), (&times.months, 12), (&times.days_of_week, 7)];
        let is_daily = days.iter().all(|(field, all)| field.values().len() >= *all)
            && times.years.from_wildcard
            && times.years.step == 1;
        let hours = times.hours.values();
        let minutes = times.minutes.values();
        let starts = hours.iter().flat_map(|hour| minutes.iter().map(move |it| hour * 60 + it));
        let starts: BTreeSet<i32> = starts.map(i32::from).collect();
        let is_unchanged = |offset: &i32| {
            let shifted = |start: &i32| (start + offset / 60).rem_euclid(MINUTES_PER_DAY);
            offset % 60 == 0 && starts.iter().all(|start| starts.contains(&shifted(start)))
        };
        // A fixed time does not occur again in a repeated hour.
        let is_constant = offsets.iter().all(|offset| *offset == offsets[0]);
        is_daily && offsets.iter().all(is_unchanged) && (is_constant || self.follows_wall_clock())
    }

    /// The last match at or before `now`.
    fn last<T: ClockTime>(&self, now: &T) -> Option<T> {
        let times = &self.expression.times;
        let mut last = times.find_previous_occurrence(now, true).ok()?;
        while !self.matches_days_before_last(last.day()) {
            last = times.find_previous_occurrence(&last.at(Time::MIN)?.min(last), false).ok()?;
        }
        Some(last)
    }

    fn next<T: ClockTime>(&self, now: &T) -> Option<T> {
        let (times, end) = (&self.expression.times, Time::constant(23, 59, 59, 0));
        let mut next = times.find_next_occurrence(now, false).ok()?;
        while !self.matches_days_before_last(next.day()) {
            next = times.find_next_occurrence(&next.at(end)?.max(next), false).ok()?;
        }
        Some(next)
    }

    /// For `L-N` (N days before the month's last day), `croner` only finds candidates. This checks
    /// whether `day` is the right one for its month.
    fn matches_days_before_last(&self, day: Date) -> bool {
        let left = i32::from(day.days_in_month() - day.day());
        self.expression.before_last.is_none_or(|days| left == i32::from(days))
    }

    /// The latest local time reached by `now`. During a repeated hour this stays at the end of that
    /// hour, so that no time matches twice.
    fn latest_local_time(&self, now: Timestamp) -> DateTime {
        let shown = self.zone.to_datetime(now);
        // `preceding` excludes a transition at exactly the given time.
        let after = now.checked_add(SignedDuration::from_millis(1)).unwrap_or(now);
        let change = self.zone.preceding(after).next();
        // Cron expressions have a resolution of one second.
        let before = change
            .and_then(|change| change.timestamp().checked_sub(SignedDuration::from_secs(1)).ok());
        before.map_or(shown, |before| shown.max(self.zone.to_datetime(before)))
    }

    /// The first instant at which the local time is `time` or later.
    fn first_instant_at(&self, time: DateTime) -> Result<Timestamp, jiff::Error> {
        let moments = self.zone.to_ambiguous_timestamp(time);
        let is_skipped = matches!(moments.offset(), AmbiguousOffset::Gap { .. });
        // For a skipped time, this is shortly before the transition.
        let earlier = moments.earlier()?;
        let change = if is_skipped { self.zone.following(earlier).next() } else { None };
        Ok(change.map_or(earlier, |change| change.timestamp()))
    }
}

fn unix_time(time: Timestamp) -> Duration {
    Duration::from_millis(u64::try_from(time.as_millisecond()).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::sample::subsequence;

    /// Zones that shift by an hour at night, by half an hour, by two hours, at midnight, and across
    /// a date boundary.
    const ZONES: [&str; 7] = [
        "Europe/Berlin",
        "America/New_York",
        "Australia/Lord_Howe",
        "Antarctica/Troll",
        "Asia/Beirut",
        "America/Santiago",
        "America/Nuuk",
    ];

    fn parse(expression: &str, zone: &str) -> Result<Cron, String> {
        Cron::parse(expression, TimeZone::get(zone).unwrap())
    }

    fn at(text: &str) -> Duration {
        unix_time(text.parse().unwrap())
    }

    /// The start of the current period and of the next one.
    fn period_bounds(cron: &Cron, now: Duration) -> (Duration, Duration) {
        let period = cron.period(now).unwrap();
        (period.begins.unwrap(), period.next.unwrap())
    }

    #[test]
    fn the_error_reports_a_wrong_number_of_fields() {
        for (expression, expected) in [("daily", "has 1 field,"), ("0 3 * *", "has 4 fields,")] {
            let error = parse(expression, "UTC").unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn a_fixed_time_runs_once_across_a_dst_change() {
        // Both changes (2:00 to 3:00, and 3:00 back to 2:00) happen at 1:00 UTC.
        for expression in ["0 2 * * *", "0 2,14 * * *", "0,30 2 * * *", "0-59/10 2 * * *"] {
            let cron = parse(expression, "Europe/Berlin").unwrap();
            let spring = at("2026-03-29T01:00:00Z");
            assert_eq!(
                period_bounds(&cron, spring).0,
                spring,
                "{expression}: right after the skipped hour"
            );
        }
        let cron = parse("0 2,14 * * *", "Europe/Berlin").unwrap();
        let autumn = (at("2026-10-25T00:00:00Z"), at("2026-10-25T13:00:00Z"));
        for now in ["2026-10-25T00:00:00Z", "2026-10-25T01:00:00Z", "2026-10-25T01:59:59.999Z"] {
            assert_eq!(period_bounds(&cron, at(now)), autumn, "{now}");
        }
    }

    #[test]
    fn a_wildcard_time_follows_the_wall_clock_across_dst() {
        for (expression, now, begins, next) in [
            ("30 * * * *", "2026-10-25T01:00Z", "2026-10-25T00:30Z", "2026-10-25T01:30Z"),
            ("@hourly", "2026-10-25T01:00Z", "2026-10-25T01:00Z", "2026-10-25T02:00Z"),
            ("*/30 2 * * *", "2026-10-25T01:00Z", "2026-10-25T01:00Z", "2026-10-25T01:30Z"),
            ("*/30 2 * * *", "2026-03-29T01:00Z", "2026-03-28T01:30Z", "2026-03-30T00:00Z"),
        ] {
            let cron = parse(expression, "Europe/Berlin").unwrap();
            assert_eq!(
                period_bounds(&cron, at(now)),
                (at(begins), at(next)),
                "{expression} at {now}"
            );
        }
    }

    /// `*/2` with Monday must match both fields, not either one.
    #[test]
    fn day_of_month_and_weekday_combine_as_in_cron() {
        // A Monday.
        let now = at("2026-12-21T12:00Z");
        for (expression, begins, next) in [
            ("0 3 */2 * 1", "2026-12-21T03:00Z", "2027-01-11T03:00Z"),
            ("0 3 1-7 * */7", "2026-12-06T03:00Z", "2027-01-03T03:00Z"),
            ("0 0 3 */2 * MON", "2026-12-21T03:00Z", "2027-01-11T03:00Z"),
            ("0 3 1,15 * 1", "2026-12-21T03:00Z", "2026-12-28T03:00Z"),
            ("0 3 15 * *", "2026-12-15T03:00Z", "2027-01-15T03:00Z"),
            ("0 3 * * 0", "2026-12-20T03:00Z", "2026-12-27T03:00Z"),
            ("@midnight", "2026-12-21T00:00Z", "2026-12-22T00:00Z"),
        ] {
            let cron = parse(expression, "UTC").unwrap();
            assert_eq!(period_bounds(&cron, now), (at(begins), at(next)), "{expression}");
        }
    }

    #[test]
    fn spring_and_quartz_syntax_is_supported() {
        // A Wednesday.
        let now = at("2026-12-23T12:07Z");
        for (expression, begins, next) in [
            ("0 0/5 8-20 * * *", "2026-12-23T12:05Z", "2026-12-23T12:10Z"),
            ("5/15 * * * *", "2026-12-23T12:05Z", "2026-12-23T12:20Z"),
            ("0 /20 * * * ?", "2026-12-23T12:00Z", "2026-12-23T12:20Z"),
            ("0 0 9 1/10 * ?", "2026-12-21T09:00Z", "2026-12-31T09:00Z"),
            ("0 9 * * FRI-MON", "2026-12-21T09:00Z", "2026-12-25T09:00Z"),
            ("0 9 * * 7-2", "2026-12-22T09:00Z", "2026-12-27T09:00Z"),
            ("0 9 * * tue/2", "2026-12-22T09:00Z", "2026-12-24T09:00Z"),
            ("0 22-2 * * *", "2026-12-23T02:00Z", "2026-12-23T22:00Z"),
            ("0 10,21-4/3 * * *", "2026-12-23T10:00Z", "2026-12-23T21:00Z"),
            ("0 0 1 NOV-FEB/2 *", "2026-11-01T00:00Z", "2027-01-01T00:00Z"),
            ("0 0 9 * * ? *", "2026-12-23T09:00Z", "2026-12-24T09:00Z"),
            ("0 0 9 1 1 ? 2024/4", "2024-01-01T09:00Z", "2028-01-01T09:00Z"),
            ("0 0 9 ? * L", "2026-12-19T09:00Z", "2026-12-26T09:00Z"),
            ("0 0 9 ? * FRIL", "2026-11-27T09:00Z", "2026-12-25T09:00Z"),
            ("0 0 9 L-3 * ?", "2026-11-27T09:00Z", "2026-12-28T09:00Z"),
            ("* * * L-1 2 ?", "2026-02-27T23:59:59Z", "2027-02-27T00:00Z"),
            ("0 0 0 L-1 2 ? 2024,2028", "2024-02-28T00:00Z", "2028-02-28T00:00Z"),
        ] {
            let cron = parse(expression, "UTC").unwrap();
            assert_eq!(period_bounds(&cron, now), (at(begins), at(next)), "{expression}");
            assert_eq!(cron.note(), None, "{expression}");
        }
        let hourly = parse("0 0 0/1 * * ?", "Europe/Berlin").unwrap();
        let repeated = at("2026-10-25T01:00Z");
        assert_eq!(period_bounds(&hourly, repeated).0, repeated, "`0/1` follows the clock");
    }

    #[test]
    fn an_ambiguous_expression_gets_a_note_with_the_alternative() {
        // A Wednesday.
        let now = at("2026-12-23T12:07Z");
        for (expression, expected, fix, next) in [
            (
                "0 0 9 ? * 2-4",
                r#""TUE-THU", like in cron and Spring. In Quartz it means "MON-WED""#,
                "? * MON-WED",
                "12-28",
            ),
            (
                "0 0 9 ? * 6#4 *",
                r#""SAT#4", like in cron and Spring. In Quartz it means "FRI#4""#,
                "? * FRI#4",
                "12-25",
            ),
            (
                "0 0 9 ? * 6L",
                r#""SATL", like in cron and Spring. In Quartz it means "FRIL""#,
                "? * FRIL",
                "12-25",
            ),
            (
                "0 0 9 * * */3",
                "SUN,WED,SAT, like in cron and Quartz. In Spring it means MON,THU,SUN",
                "* * MON,THU,SUN",
                "12-24",
            ),
            ("0 0 9 24,25 * FRI", "put + before", "24,25 * +FRI", "12-25"),
        ] {
            let (parsed, next) =
                (parse(expression, "UTC").unwrap(), at(&format!("2026-{next}T09:00Z")));
            assert!(
                parsed.note().is_some_and(|note| note.contains(expected)),
                "{:?}",
                parsed.note()
            );
            assert_ne!(period_bounds(&parsed, now).1, next, "{expression}");
            let fixed = parse(&format!("0 0 9 {fix}"), "UTC").unwrap();
            assert_eq!((period_bounds(&fixed, now).1, fixed.note()), (next, None), "{fix}");
        }
        for expression in ["0 9 * * 2-6", "0 0 9 * * 2-6", "0 0 9 ? * 0-4", "0 0 9 ? * 1-7"] {
            assert_eq!(parse(expression, "UTC").unwrap().note(), None, "{expression}");
        }
    }

    /// The first release passed every expression to `croner`, and stores contain runs for those
    /// times.
    #[test]
    fn expressions_from_the_first_release_keep_their_times() {
        let days = ["*", "?", "13", "1-7", "*/15", "L", "LW", "15W", "30"];
        let weekdays = ["*", "?", "2-6", "7", "SUN-SUN", "+fri", "*/2", "1#2", "5L", "5,L"];
        let now: Zoned = "2026-12-23T12:07[Europe/Berlin]".parse().unwrap();
        let mut compared = 0;
        for (day, weekday) in days.iter().flat_map(|day| weekdays.map(|weekday| (day, weekday))) {
            for (second, year) in [("", ""), ("30", ""), ("0", "*"), ("0", "2020-2030")] {
                let expression = format!("{second} 0 9 {day} 1,2 {weekday} {year}");
                let old: croner::Cron = expression.parse().unwrap();
                let Ok(last) = old.find_previous_occurrence(&now, true) else { continue };
                let cron = parse(&expression, "Europe/Berlin").unwrap();
                // Since the second release, a step in a day field is interpreted as in cron.
                if year.is_empty() && (*day == "*/15" || weekday == "*/2") {
                    continue;
                }
                let period = cron.period(unix_time(now.timestamp())).unwrap();
                assert_eq!(
                    period.name,
                    last.timestamp().as_millisecond().to_string(),
                    "{expression}"
                );
                compared += 1;
            }
        }
        assert!(compared > 300, "{compared}");
    }

    /// A model of Debian's cron, which waits during a repeated hour and catches up after a skipped
    /// one. Returns the start times between `from` and `to`, in five-minute steps.
    fn starts(
        zone: &TimeZone,
        hours: &[i8],
        minutes: &[i8],
        from: Timestamp,
        to: Timestamp,
    ) -> Vec<Timestamp> {
        let step = SignedDuration::from_mins(5);
        let mut reached = zone.to_datetime(from);
        let mut starts = Vec::new();
        let mut now = from;
        while now < to {
            now += step;
            let mut is_due = false;
            while reached < zone.to_datetime(now) {
                reached = reached.checked_add(step).unwrap();
                is_due |= hours.contains(&reached.hour()) && minutes.contains(&reached.minute());
            }
            starts.extend(is_due.then_some(now));
        }
        starts
    }

    fn list(values: &[i8]) -> String {
        values.iter().map(i8::to_string).collect::<Vec<_>>().join(",")
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None,
            ..ProptestConfig::with_cases(10)
        })]

        #[test]
        fn fixed_times_match_debian_cron_at_every_dst_change(
            hours in subsequence((0..24).collect::<Vec<i8>>(), 1..6),
            minutes in subsequence((0..60).step_by(5).collect::<Vec<i8>>(), 1..4),
        ) {
            let expression = format!("{} {} * * *", list(&minutes), list(&hours));
            let day = SignedDuration::from_hours(24);
            let since: Timestamp = "2024-01-01T00:00:00Z".parse().unwrap();
            for name in ZONES {
                let cron = parse(&expression, name).unwrap();
                let zone = TimeZone::get(name).unwrap();
                for change in zone.following(since).take(6) {
                    let change = change.timestamp();
                    let starts = starts(&zone, &hours, &minutes, change - day, change + day);
                    for pair in starts.windows(2) {
                        let expected = (unix_time(pair[0]), unix_time(pair[1]));
                        let just_before = expected.1.checked_sub(Duration::from_millis(1)).unwrap();
                        for now in [expected.0, (expected.0 + expected.1) / 2, just_before] {
                            let found = period_bounds(&cron, now);
                            prop_assert_eq!(found, expected, "{} {} {:?}", expression, name, now);
                        }
                    }
                }
            }
        }
    }
}
