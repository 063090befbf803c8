//! Parses cron expressions in the cron, Spring and Quartz dialects.
//!
//! Anything that `croner` accepts keeps its meaning, because stores already contain runs for those
//! times. Only the forms that it rejects are translated.

use std::ops::RangeInclusive;

use croner::parser::CronParser;
use leasehold_core::text::quoted;

/// The largest N for which `L-N` exists in every month.
const MAX_DAYS_BEFORE_LAST: u16 = 27;

const WEEKDAYS: [&str; 7] = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"];
const MONTHS: [&str; 12] =
    ["JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC"];

/// Longer spellings of the names above, each before any spelling that it starts with.
const LONG_NAMES: &str = "SUNDAY MONDAY TUESDAY TUES WEDNESDAY WEDS THURSDAY THURS THUR FRIDAY \
                          SATURDAY JANUARY FEBRUARY MARCH APRIL JUNE JULY AUGUST SEPTEMBER SEPT \
                          OCTOBER NOVEMBER DECEMBER";

/// Field indexes in a seven-field expression.
const DAY: usize = 3;
const MONTH: usize = 4;
const WEEKDAY: usize = 5;
const YEAR: usize = 6;

/// Each field's name, range and alternative syntax.
const FIELDS: [(&str, RangeInclusive<u16>, &str); 7] = [
    ("second", 0..=59, ""),
    ("minute", 0..=59, ""),
    ("hour", 0..=23, ""),
    ("day of the month", 1..=31, ", L, LW, 15W, or by itself L-1 to L-27 with ? as the weekday"),
    ("month", 1..=12, ", or JAN to DEC"),
    ("day of the week", 0..=6, ", or SUN to SAT, FRI#2, FRIL"),
    ("year", 1970..=5000, ""),
];

#[derive(Debug, Clone)]
pub(super) struct Expression {
    pub(super) times: croner::Cron,
    /// The N in `L-N`, which means N days before the month's last day. `times` then matches that
    /// day for every possible month length, so the caller must filter its matches.
    pub(super) before_last: Option<u16>,
    /// How the expression was interpreted, if another dialect would differ.
    pub(super) note: Option<String>,
}

impl Expression {
    /// Parses an expression, and rejects one that never matches.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let invalid = |why: String| format!("the cron expression {} {why}", quoted(text));
        let abbreviate = |text: String, name: &str| text.replace(name, &name[..3]);
        let upper = LONG_NAMES.split(' ').fold(text.trim().to_uppercase(), abbreviate);
        let mut fields: Vec<&str> = upper.split_whitespace().collect();
        let count = fields.len();
        if upper.starts_with('@') {
            return Self::from_nickname(&upper).map_err(invalid);
        }
        if !(5..=7).contains(&count) {
            let noun = if count == 1 { "field" } else { "fields" };
            return Err(invalid(format!(
                "has {count} {noun}, but needs five (minute, hour, day of the month, month, day \
                 of the week), six (with seconds first) or seven (with seconds first and the year \
                 last)"
            )));
        }
        if count == 5 {
            fields.insert(0, "0");
        }
        Self::from_fields(&fields, count).map_err(|why| {
            let shifted = [&["0"], &fields[..]].concat();
            if count == 6 && Self::from_fields(&shifted, 7).is_ok() {
                let hint = "if the last field is the year, add 0 for the seconds at the start";
                return invalid(format!(
                    "{why}. With six fields the first one is the second, so {hint}"
                ));
            }
            invalid(why)
        })
    }

    fn from_nickname(name: &str) -> Result<Self, String> {
        // Cron supports this name, but `croner` does not.
        let name = if name == "@MIDNIGHT" { "@DAILY" } else { name };
        let times = name.parse().map_err(|_| {
            "is not one of @yearly, @annually, @monthly, @weekly, @daily, @midnight, @hourly and \
             @every DURATION"
        })?;
        Ok(Self { times, before_last: None, note: None })
    }

    /// Parses six or seven fields, of which the user wrote `count`.
    fn from_fields(fields: &[&str], count: usize) -> Result<Self, String> {
        let (day, weekday) = (fields[DAY], fields[WEEKDAY]);
        let before_last = day.strip_prefix("L-").and_then(|days| days.parse::<u16>().ok());
        let before_last =
            before_last.filter(|days| *days <= MAX_DAYS_BEFORE_LAST && is_any(weekday));
        let translate = |(index, field): (usize, &&str)| match (index, before_last) {
            (DAY, Some(days)) => Ok(format!("{}-{}", 28 - days, 31 - days)),
            (WEEKDAY, _) if weekday == "L" && is_any(day) => Ok("SAT".to_owned()),
            _ => translate_field(index, field),
        };
        let translated = fields.iter().enumerate().map(translate).collect::<Result<Vec<_>, _>>()?;
        let translated = translated.join(" ");
        // A date must match both day fields if either starts with `*`. Like cron (`DOM_STAR` in
        // `entry.c`), check only the first character, so `*/2` is treated like `*`. An expression
        // with a year is not from cron, so the rule does not apply to it.
        let needs_both = count < 7 && (day.starts_with('*') || weekday.starts_with('*'));
        // If no day matches both fields, the expression can only mean either field.
        let mut readings = [needs_both, false].into_iter().filter_map(|both| {
            CronParser::builder().dom_and_dow(both).build().parse(&translated).ok()
        });
        let times = readings.find(ever_matches).ok_or(
            "never matches, because that day does not exist in any of its months (such as \
             February 30)",
        )?;
        // Spring and Quartz have no five-field expressions.
        let note = if count > 5 { note(fields, &times) } else { None };
        Ok(Self { times, before_last, note })
    }
}

fn is_any(field: &str) -> bool {
    matches!(field, "*" | "?")
}

/// Searches in both directions from a fixed date. That date comes after a leap day, so that
/// February 29 is found.
fn ever_matches(times: &croner::Cron) -> bool {
    let day = jiff::civil::date(2023, 11, 15).at(0, 0, 0, 0);
    times.find_previous_occurrence(&day, true).is_ok()
        || times.find_next_occurrence(&day, false).is_ok()
}

fn parse_field(index: usize, field: &str) -> Option<croner::Cron> {
    let mut fields = ["*"; 7];
    fields[index] = field;
    fields.join(" ").parse().ok()
}

fn translate_field(index: usize, field: &str) -> Result<String, String> {
    if parse_field(index, field).is_some() {
        return Ok(field.to_owned());
    }
    let (both, items) = field.strip_prefix('+').map_or(("", field), |items| ("+", items));
    let items =
        items.split(',').map(|item| Ok(expand_item(index, item)?.unwrap_or(item.to_owned())));
    let items: Vec<String> = items.collect::<Result<_, String>>()?;
    let translated = format!("{both}{}", items.join(","));
    if parse_field(index, &translated).is_some() {
        return Ok(translated);
    }
    let (name, values, others) = &FIELDS[index];
    // Jenkins uses `H`, and OpenBSD cron and cronie use `~`.
    if field.contains('~') || field.split(',').any(|item| item.starts_with('H')) {
        return Err(format!(
            "has {} as its {name}, which means a random time that the hosts would not agree on. \
             Set the period with --every or \"@every 1h\", and let the trigger choose the time \
             within it",
            quoted(field)
        ));
    }
    let (field, first, last) = (quoted(field), values.start(), values.end());
    Err(format!("has {field} as its {name}. Expected {first} to {last}{others}"))
}

/// Translates a step from a single value (`5/15`) or a range that wraps around (`FRI-MON`). Returns
/// `None` for anything else.
fn expand_item(index: usize, item: &str) -> Result<Option<String>, String> {
    let (first, last) = (*FIELDS[index].1.start(), *FIELDS[index].1.end());
    let (range, step) = item.split_once('/').unwrap_or((item, "1"));
    let Some(step) = step.parse::<u16>().ok().filter(|step| *step > 0) else { return Ok(None) };
    if let Some((from, to)) = range.split_once('-') {
        // Spring allows a range to start with 7 for Sunday.
        if index == WEEKDAY && from == "7" && to != "7" {
            return Ok(Some(format!("0-{to}/{step}")));
        }
        let ends = value(index, from).zip(value(index, to));
        let Some((from, to)) = ends.filter(|(from, to)| from > to && index != YEAR) else {
            return Ok(None);
        };
        let values = (from..=last).chain(first..=to).step_by(step.into());
        return Ok(Some(values.map(|value| value.to_string()).collect::<Vec<_>>().join(",")));
    }
    let from = if range.is_empty() { Some(first) } else { value(index, range) };
    let Some(from) = from.filter(|_| item.contains('/')) else { return Ok(None) };
    if index == WEEKDAY && from > 0 && (7 - from) % step == 0 {
        let days = WEEKDAYS[from.into()..].iter().step_by(step.into()).copied();
        let days = days.collect::<Vec<_>>().join(",");
        return Err(format!(
            "has {} as its day of the week, which only includes Sunday in some dialects. Write \
             {days} or {days},SUN",
            quoted(item)
        ));
    }
    // `0/5` means `*/5`, even across daylight saving changes. Day fields keep the explicit range,
    // because `*` also changes how they combine.
    let is_all = from == first && index < DAY;
    Ok(Some(if is_all { format!("*/{step}") } else { format!("{from}-{last}/{step}") }))
}

fn value(index: usize, text: &str) -> Option<u16> {
    let names: &[&str] = match index {
        MONTH => &MONTHS,
        WEEKDAY if text == "7" => return Some(0),
        WEEKDAY => &WEEKDAYS,
        _ => &[],
    };
    let values = &FIELDS[index].1;
    let found = values.clone().zip(names).find(|(_, name)| **name == text);
    found.map(|(value, _)| value).or(text.parse().ok()).filter(|value| values.contains(value))
}

/// Explains how the day fields were interpreted, if Spring or Quartz would differ.
fn note(fields: &[&str], times: &croner::Cron) -> Option<String> {
    let (day, weekday) = (fields[DAY], fields[WEEKDAY]);
    if is_any(weekday) {
        return None;
    }
    let read = format!("the day of the week {} is interpreted", quoted(weekday));
    if !is_any(day) && !times.pattern.matches_dom_and_dow() {
        return Some(format!(
            "{read} as in cron: a day must match either it or the day of the month. In Spring, a \
             day must match both. To get that behavior, put + before the day of the week"
        ));
    }
    if let Some(step @ 2..) = weekday.strip_prefix("*/").and_then(|step| step.parse().ok()) {
        let [ours, springs] = [0, 1].map(|first| {
            let week = WEEKDAYS.iter().cycle().skip(first).take(7);
            week.step_by(step).copied().collect::<Vec<_>>().join(",")
        });
        return Some(format!(
            "{read} as {ours}, like in cron and Quartz. In Spring it means {springs}. Use day \
             names to be unambiguous"
        ));
    }
    // Quartz requires `?` in one day field, and only Quartz has a year.
    if day != "?" && fields.len() < 7 {
        return None;
    }
    let (ours, theirs) = (with_names(weekday, 0)?, with_names(weekday, 1)?);
    let days = |field: &str| {
        let days =
            parse_field(WEEKDAY, &translate_field(WEEKDAY, field).ok()?)?.pattern.days_of_week;
        Some((days.values(), days.has_modifiers().then_some(days)))
    };
    (days(&ours) != days(&theirs)).then(|| {
        let (ours, theirs) = (quoted(&ours), quoted(&theirs));
        format!(
            "{read} as {ours}, like in cron and Spring. In Quartz it means {theirs}. Use day \
             names to be unambiguous"
        )
    })
}

/// Replaces weekday numbers with names, given the dialect's number for Sunday. Returns `None` if a
/// number is invalid in that dialect.
fn with_names(field: &str, sunday: u32) -> Option<String> {
    let (mut named, mut is_count) = (String::new(), false);
    for character in field.chars() {
        is_count = matches!(character, '#' | '/') || (is_count && character != ',');
        match character.to_digit(10).filter(|_| !is_count) {
            Some(day) => named.push_str(WEEKDAYS[day.checked_sub(sunday)? as usize % 7]),
            None => named.push(character),
        }
    }
    Some(named)
}
