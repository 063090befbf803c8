//! `leasehold history`: the last holds of a key, or the last runs of a job.

mod timeline;

use std::fmt::Write as _;
use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use leasehold::{HoldState, KeyHistory, KeyKind, PastHold, PastRun, RunState};
use leasehold_json::{History, names_span};

use super::plain_client;
use crate::args::{Common, HistoryArgs};
use crate::duration::show;
use crate::exit::{self, Outcome};
use crate::output::{FAINT, Output, STRONG, printable};

const DAY_AND_TIME: &str = "%F %T";

pub(crate) async fn history(args: &HistoryArgs, common: &Common, output: Output) -> exit::Result {
    let client = plain_client(common)?;
    let whole = client.history(args.key.clone()).await?;
    let [at, since] = [args.at, args.since].map(|time| time.map(|time| time.at(whole.now)));
    let history = match (at, since) {
        (Some(at), _) => whole.clone().at(at),
        (None, since) => whole.clone().since(since.unwrap_or_default()),
    };
    if args.json {
        output.json(&History::from(history))?;
    } else if !history.holds.is_empty() || !history.runs.is_empty() {
        output.print(&human(&history, at))?;
    } else if whole.holds.is_empty() && whole.runs.is_empty() {
        output.note(format_args!("{:?} has no history at {}", args.key.as_str(), client.store()));
    } else {
        output.print(&nothing_then(&whole, at, since))?;
    }
    Ok(Outcome::OK)
}

/// A time of the store in the local time zone.
fn local(time: Duration, format: &str) -> String {
    let stamp = time.try_into().ok().and_then(|time| Timestamp::from_duration(time).ok());
    stamp.unwrap_or(Timestamp::MAX).to_zoned(TimeZone::system()).strftime(format).to_string()
}

/// The answer for a time without a hold. It is "nobody" only if the history reaches back so far.
fn nothing_then(whole: &KeyHistory, at: Option<Duration>, since: Option<Duration>) -> String {
    let (key, time) = (printable(whole.key.as_str()), at.or(since).unwrap_or_default());
    let when = format!("{} {}", if at.is_some() { "at" } else { "since" }, local(time, "%F %T %Z"));
    let holds = whole.holds.iter().map(|hold| hold.began);
    let first = holds.chain(whole.runs.iter().map(|run| run.started)).min().unwrap_or_default();
    let doubt = if time < first {
        format!("; the history begins at {}", local(first, DAY_AND_TIME))
    } else {
        left_out(whole).map(|text| format!("; {text}")).unwrap_or_default()
    };
    format!("{STRONG}{key}{STRONG:#} has no hold in its history {when}{doubt}\n")
}

fn left_out(history: &KeyHistory) -> Option<String> {
    let holds = if history.left_out == 1 { "hold is" } else { "holds are" };
    match (history.left_out, history.left_out_is_exact) {
        (0, true) => None,
        (count, true) => Some(format!("{count} {holds} left out")),
        (count, false) => Some(format!("at least {count} {holds} left out, as the key was hot")),
    }
}

fn human(history: &KeyHistory, at: Option<Duration>) -> String {
    let shows_runs = !history.runs.is_empty();
    let what = match history.kind {
        _ if shows_runs => "runs",
        KeyKind::Office => "leaders",
        _ => "holds",
    };
    let when = at.map(|at| format!(" at {}", local(at, DAY_AND_TIME))).unwrap_or_default();
    let (key, zone) = (printable(history.key.as_str()), local(at.unwrap_or(history.now), "%Z"));
    let mut text = format!("{STRONG}{key}{STRONG:#}  its {what}{when}; times are in {zone}\n\n");
    if shows_runs {
        let heading = ["began", "period", "host", "took", "try", "result"];
        text += &table(heading, history.runs.iter().map(|run| run_row(run, history.now)));
    } else {
        let fence = if history.kind == KeyKind::Office { "term" } else { "fence" };
        let heading = ["began", "ended", "held", "waited", "owner", fence, "state", "note"];
        text += &table(heading, history.holds.iter().map(hold_row));
    }
    // The hold of a run says who broke it.
    for hold in history.holds.iter().filter(|hold| shows_runs && hold.state == HoldState::Broken) {
        let (time, owner) = (local(hold.seen, DAY_AND_TIME), printable(&hold.owner));
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "{time}  the lock of {owner} was {}", state(hold));
    }
    if let Some(left_out) = left_out(history).filter(|_| !shows_runs && at.is_none()) {
        let _ = writeln!(text, "{FAINT}{left_out}{FAINT:#}");
    }
    if at.is_none() {
        let _ = write!(text, "\n{}", timeline::draw(history, |time| local(time, DAY_AND_TIME)));
    }
    text
}

fn hold_row(hold: &PastHold) -> [String; 8] {
    let is_same_day = |time| local(time, "%F") == local(hold.began, "%F");
    let time = |time| local(time, if is_same_day(time) { "%T" } else { DAY_AND_TIME });
    let length = show(hold.seen.saturating_sub(hold.began));
    let (ended, length) = match hold.ended {
        None => ("-".to_owned(), length),
        Some(ended) if ended == hold.seen => (time(ended), length),
        Some(ended) => (format!("by {}", time(ended)), format!("{length} or more")),
    };
    let owner = match (hold.units, hold.limit) {
        (units, limit) if units == limit => printable(&hold.owner),
        (1, u32::MAX) => format!("{} (shared)", printable(&hold.owner)),
        (_, u32::MAX) => format!("{} (slots)", printable(&hold.owner)),
        (units, limit) => format!("{} ({units} of {limit})", printable(&hold.owner)),
    };
    [
        local(hold.began, DAY_AND_TIME),
        ended,
        length,
        hold.waited.map_or_else(|| "-".to_owned(), show),
        owner,
        hold.fence.map_or_else(|| "-".to_owned(), |fence| fence.to_string()),
        state(hold),
        if names_span(&hold.note) { String::new() } else { printable(&hold.note) },
    ]
}

fn state(hold: &PastHold) -> String {
    match hold.state {
        HoldState::Died => "holder died".to_owned(),
        HoldState::Broken => {
            let by = hold.broken_by.as_ref().map(|by| format!(" by {}", printable(by)));
            let reason = hold.reason.as_ref().map(|reason| format!(": {}", printable(reason)));
            format!("broken{}{}", by.unwrap_or_default(), reason.unwrap_or_default())
        }
        other => other.as_str().to_owned(),
    }
}

fn run_row(run: &PastRun, now: Duration) -> [String; 6] {
    let period = run.period_begins.map(|begins| local(begins, DAY_AND_TIME));
    let period = period.unwrap_or_else(|| printable(&run.period));
    if run.state == RunState::Missed {
        let until = local(run.ended.unwrap_or(now), DAY_AND_TIME);
        let result = match run.missed {
            1 => "missed".to_owned(),
            count => format!("missed {count} periods, until {until}"),
        };
        return ["-".into(), period, "-".into(), "-".into(), "-".into(), result];
    }
    let code = run.code.filter(|_| run.state == RunState::Failed);
    let code = code.map(|code| format!(" with exit code {code}")).unwrap_or_default();
    [
        local(run.started, DAY_AND_TIME),
        period,
        printable(&run.owner),
        run.duration(now).map_or_else(|| "-".to_owned(), show),
        run.tries.to_string(),
        format!("{}{code}", run.state.as_str()),
    ]
}

/// Rows in columns. A very long cell moves only the rest of its own row.
fn table<const N: usize>(heading: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    const WIDEST: usize = 40;
    let rows: Vec<_> = std::iter::once(heading.map(str::to_owned)).chain(rows).collect();
    let widths: [usize; N] = std::array::from_fn(|column| {
        let widths = rows.iter().map(|row| row[column].chars().count());
        widths.filter(|width| *width <= WIDEST).max().unwrap_or_default()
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
