//! Serializes a rate limiter's shared state (its meter) as the JSON record that the store keeps.
//!
//! The numbers come last and are below 2^53, so Redis's Lua, which has only doubles, can read and
//! write them exactly.
//!
//! A sliding window ends with `"at_us":N,"counters":[N,N,…]}`. Releases before 0.3.0 reject its
//! kind, so they never issue permits beside it.
//!
//! Buckets from release 2145e984 have today's kind but end with `at_ns` and `debt`. They are still
//! readable, and the next write replaces them.

use std::str::FromStr;
use std::time::Duration;

use super::meter::{Meter, Parts};
use super::quota::{NANOS_PER_MICRO, Quota, Rate};

const BUCKET_KIND: &str = "limiter/1";
const WINDOW_KIND: &str = "limiter/2";
/// The kinds of record that a limiter writes.
pub const KINDS: [&str; 2] = [BUCKET_KIND, WINDOW_KIND];

/// The prefix of every record for this rate and kind of quota.
pub(super) fn head(quota: Quota) -> String {
    let Rate { permits, period } = quota.rate;
    let kind = if quota.is_window { WINDOW_KIND } else { BUCKET_KIND };
    format!(r#"{{"leasehold":"{kind}","permits":{permits},"period_ns":{period},"#)
}

impl Meter {
    /// Serializes the meter as a record's contents.
    #[must_use]
    pub fn text(&self) -> String {
        let Parts { burst, at, owed, rest, .. } = self.parts();
        let head = head(self.quota());
        if self.quota().is_window {
            let counters: Vec<_> = self.counters().map(|number| number.to_string()).collect();
            return format!(r#"{head}"at_us":{at},"counters":[{}]}}"#, counters.join(","));
        }
        format!(r#"{head}"burst":{burst},"at_us":{at},"owed_us":{owed},"rest":{rest}}}"#)
    }

    /// Parses a record's contents. Returns `None` if a limiter did not write them.
    #[must_use]
    pub fn parse(written: &[u8]) -> Option<Self> {
        let text = std::str::from_utf8(written).ok()?.strip_prefix(r#"{"leasehold":""#)?;
        let (kind, mut rest) = text.split_once('"')?;
        let text = &mut rest;
        let permits = number(text, r#","permits":"#)?;
        let period = number(text, r#","period_ns":"#)?;
        if kind != BUCKET_KIND {
            let rate = Rate::new(permits, Duration::from_nanos(period)).ok()?;
            return parse_window(rate, text).filter(|_| kind == WINDOW_KIND);
        }
        let burst = number(text, r#","burst":"#)?;
        let (at, owed, rest, end) = if let Some(at) = number::<u64>(text, r#","at_ns":"#) {
            let debt: u128 = number(text, r#","debt":""#)?;
            let per_us =
                u128::from(Rate::new(permits, Duration::from_nanos(period)).ok()?.per_us());
            let [owed, rest] = [debt / per_us, debt % per_us].map(|part| part.try_into().ok());
            // Rounding the time up pays off less debt, so it creates no extra permits.
            (at.div_ceil(NANOS_PER_MICRO), owed?, rest?, r#""}"#)
        } else {
            let at = number(text, r#","at_us":"#)?;
            (at, number(text, r#","owed_us":"#)?, number(text, r#","rest":"#)?, "}")
        };
        let parts = Parts { permits, period, burst, at, owed, rest };
        if *text == end { Self::from_parts(parts) } else { None }
    }
}

fn parse_window(rate: Rate, text: &mut &str) -> Option<Meter> {
    let at = number(text, r#","at_us":"#)?;
    *text = text.strip_prefix(r#","counters":["#)?;
    let mut counters = Vec::new();
    while *text != "]}" {
        counters.push(number(text, if counters.is_empty() { "" } else { "," })?);
    }
    Meter::from_counters(rate, at, &counters)
}

/// Consumes `name` and the digits after it from the start of `text`.
fn number<T: FromStr>(text: &mut &str, name: &str) -> Option<T> {
    let digits = text.strip_prefix(name)?;
    let end = digits.find(|c: char| !c.is_ascii_digit())?;
    let number = digits[..end].parse().ok()?;
    *text = &digits[end..];
    Some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_with_its_debt_as_a_text_keeps_the_debt() {
        let head = r#"{"leasehold":"limiter/1","permits":3,"period_ns":86400000000000,"burst":3,"#;
        let parse = |end: &str| Meter::parse(format!("{head}{end}").as_bytes());
        let meter = parse(r#""at_ns":1798237999257455001,"debt":"172800000000007"}"#).unwrap();
        let today = r#""at_us":1798237999257456,"owed_us":57600000000,"rest":7}"#;
        assert_eq!(meter.text(), format!("{head}{today}"));
        let meter = parse(r#""at_ns":1798237999257455000,"debt":"172800000000000"}"#).unwrap();
        assert_eq!(meter.available(), 1);
        for damaged in [
            r#""at_ns":1,"debt":"x"}"#,
            r#""at_ns":1,"debt":"1""#,
            r#""at_ns":1,"debt":"99999999999999999999999999999999"}"#,
            r#""at_ns":1,"owed_us":1,"rest":0}"#,
            r#""at_ns":,"at_us":1,"owed_us":1,"rest":0}"#,
        ] {
            assert_eq!(parse(damaged), None, "{damaged}");
        }
    }
}
