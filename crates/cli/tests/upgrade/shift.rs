//! Moves the timestamps in a copy of saved data forward, so that the data has the same age in every
//! test run. Several servers offer no way to set their clock back instead.

use std::fmt::Write as _;
use std::io::{Seek as _, Write as _};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

const DAY: i64 = 86_400;
/// The longest retention in the data is ten and a half years.
const LONGEST_RETENTION: i64 = 11 * 366 * DAY;
/// The deadline of the grant of `held` is its TTL, less the grace period, after the last write.
const DEADLINE_AFTER_SAVE: i64 = 45;
/// The only number that is a time in seconds.
const KUBERNETES_LABEL: &str = "needed-until\": \"";

/// Adds the same number of seconds to all times, and to the fencing tokens that come from a clock.
pub(super) struct Shift {
    /// When the data was saved, in Unix seconds.
    saved: i64,
    seconds: i64,
    age: Duration,
}

impl Shift {
    /// Makes the data `age` old. `expected` is one store's part of `expected.json`.
    pub(super) fn new(expected: &Value, age: Duration) -> Self {
        let deadline = expected["grant_of_held"]["deadline_unix_ms"].as_i64().unwrap();
        let saved = deadline / 1000 - DEADLINE_AFTER_SAVE;
        let seconds = (Timestamp::now() - age).as_second() - saved - 1;
        Self { saved, seconds, age }
    }

    pub(super) fn json(&self, value: &Value) -> Value {
        serde_json::from_str(&self.text(&value.to_string())).unwrap()
    }

    /// Shifts a dump, including the records that it contains in hexadecimal or Base64.
    pub(super) fn text(&self, text: &str) -> String {
        let mut text = self.plain(text);
        for start in ["X'", "'\\x"] {
            text = replace_between(&text, start, '\'', |hex| self.hexadecimal(hex));
        }
        for (start, end) in [(r#"base64":""#, '"'), (r#"base64\":\""#, '\\')] {
            text = replace_between(&text, start, end, |encoded| {
                STANDARD.encode(self.record(STANDARD.decode(encoded).unwrap()))
            });
        }
        text
    }

    /// Shifts a SQLite store in place. Its boot id stays, so leasehold sees a file from before a
    /// reboot.
    pub(super) fn sqlite_store(&self, file: &Path) {
        let updates = sqlite(
            file,
            "SELECT printf('UPDATE records SET value = %s, version = %d, lasts = %d \
                 WHERE rowid = %d;', quote(value), version, lasts, rowid) FROM records;
             SELECT printf('UPDATE claims SET fence = %d WHERE id = %s;', fence, quote(id))
                 FROM claims WHERE fence IS NOT NULL;
             SELECT printf('UPDATE counter SET last = %d, reserved = %d;', last, reserved)
                 FROM counter;",
        );
        sqlite(file, &format!("BEGIN; {} COMMIT;", self.text(&updates)));
        // Leases are measured from the boot, and those that could be from this boot survive it.
        let last_grant = sqlite(file, "SELECT ifnull(max(granted), 0) FROM claims");
        let age = i64::try_from(self.age.as_nanos()).unwrap();
        let by = uptime_nanos() - age - last_grant.trim().parse::<i64>().unwrap();
        sqlite(
            file,
            &format!(
                "UPDATE sessions SET expires = expires + {by};
                 UPDATE claims SET entered = entered + {by}, granted = granted + {by};"
            ),
        );
    }

    /// Shifts the tables of fenced transactions in a SQLite database.
    pub(super) fn sqlite_transactions(&self, file: &Path) {
        let by = self.seconds;
        sqlite(
            file,
            &format!("UPDATE leasehold_idempotency_keys SET expires_at = expires_at + {by}"),
        );
    }

    fn hexadecimal(&self, hex: &str) -> String {
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
        let record = self.record((0..hex.len()).step_by(2).map(byte).collect());
        record.iter().fold(String::new(), |mut hex, byte| {
            write!(hex, "{byte:02x}").unwrap();
            hex
        })
    }

    fn record(&self, bytes: Vec<u8>) -> Vec<u8> {
        std::str::from_utf8(&bytes).ok().map(|text| self.plain(text).into_bytes()).unwrap_or(bytes)
    }

    /// Shifts the numbers and the dates that are whole words.
    fn plain(&self, text: &str) -> String {
        let mut shifted = String::with_capacity(text.len());
        let mut rest = text;
        while let Some(start) = rest.find(|c: char| c.is_ascii_alphanumeric()) {
            shifted.push_str(&rest[..start]);
            rest = &rest[start..];
            let end = rest.find(|c: char| !c.is_ascii_alphanumeric()).unwrap_or(rest.len());
            let word = &rest[..end];
            let units: &[i64] = if shifted.ends_with(KUBERNETES_LABEL) {
                &[1]
            } else {
                &[1000, 1_000_000, 1_000_000_000]
            };
            let new = self.date(rest).or_else(|| self.number(word, units));
            let new = new.as_deref().unwrap_or(word);
            shifted.push_str(new);
            rest = &rest[new.len()..];
        }
        shifted + rest
    }

    /// `units` are the possible numbers of units per second. Leading zeros stay.
    fn number(&self, word: &str, units: &[i64]) -> Option<String> {
        let number: i64 = word.parse().ok()?;
        let unit = units.iter().find(|unit| self.applies_to(number / *unit))?;
        Some(format!("{:0width$}", number + self.seconds * unit, width = word.len()))
    }

    /// Shifts the UTC date and time at the start of `text`, without the fraction of a second.
    fn date(&self, text: &str) -> Option<String> {
        let text = text.get(.."2027-01-03T00:40:04".len())?;
        let format = ["%Y-%m-%dT%H:%M:%S", "%Y-%m-%d %H:%M:%S"]
            .into_iter()
            .find(|format| text.as_bytes()[10] == format.as_bytes()[8] && text.starts_with("20"))?;
        let time = Offset::UTC.to_timestamp(DateTime::strptime(format, text).ok()?).unwrap();
        let shifted = time + SignedDuration::from_secs(self.seconds);
        self.applies_to(time.as_second()).then(|| shifted.strftime(format).to_string())
    }

    /// The start of a year stays, because it is a period of the yearly job `job/cron`.
    fn applies_to(&self, second: i64) -> bool {
        let starts_year = || {
            let time = Offset::UTC.to_datetime(Timestamp::from_second(second).unwrap());
            time == time.first_of_year().start_of_day()
        };
        (self.saved - DAY..self.saved + LONGEST_RETENTION).contains(&second) && !starts_year()
    }
}

fn replace_between(text: &str, start: &str, end: char, replace: impl Fn(&str) -> String) -> String {
    let mut parts = text.split(start);
    let mut replaced = parts.next().unwrap().to_owned();
    for part in parts {
        let (inside, rest) = part.split_once(end).unwrap();
        write!(replaced, "{start}{}{end}{rest}", replace(inside)).unwrap();
    }
    replaced
}

fn sqlite(file: &Path, sql: &str) -> String {
    let mut script = tempfile::tempfile().unwrap();
    script.write_all(sql.as_bytes()).unwrap();
    script.rewind().unwrap();
    let output = Command::new("sqlite3").arg("-bail").arg(file).stdin(script).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The clock of the SQLite store, which ignores time namespaces.
fn uptime_nanos() -> i64 {
    let now = i64::try_from(leasehold_store::clock::now().as_nanos()).unwrap();
    now - leasehold_system::boot::clock_offset()
}

#[test]
fn only_times_are_shifted() {
    let shift = Shift { saved: 1_798_936_795, seconds: 400 * DAY, age: Duration::ZERO };
    for (saved, shifted) in [
        ("1798936795001 0001798936795001", "1833496795001 0001833496795001"),
        ("1798936795000000001", "1833496795000000001"),
        ("1798936795000001{", "1833496795000001{"),
        ("'2027-01-03 00:39:55.5+00'", "'2028-02-07 00:39:55.5+00'"),
        ("2027-01-03T00:39:55Z", "2028-02-07T00:39:55Z"),
        (r#"needed-until": "1798937400""#, r#"needed-until": "1833497400""#),
        ("X'31373938393336373935303031'", "X'31383333343936373935303031'"),
        (r#"base64":"MTc5ODkzNjc5NTAwMQ==""#, r#"base64":"MTgzMzQ5Njc5NTAwMQ==""#),
    ] {
        assert_eq!(shift.text(saved), shifted);
    }
    let others = "PX 1798936795 a1798936795001 31622400000000 1830297600000 2026-01-02T03:04:05 é";
    assert_eq!(shift.text(others), others);
}
