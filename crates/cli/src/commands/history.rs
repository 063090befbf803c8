//! `leasehold history`: shows a key's recent holds or a job's recent runs.

pub(super) mod actions;
mod incidents;
mod table;
mod timeline;

use std::fmt::Write as _;
use std::time::Duration;

use leasehold::{HoldState, KeyKind, RunState};
use leasehold_operations::json::{History, PastHold, PastRun};

use self::table::{DAY_AND_TIME, broken, local, table};
use super::{client_for, plain_backend};
use crate::args::{Common, HistoryArgs};
use crate::duration::show;
use crate::exec::job::{not_started, reason_suffix, shown_code, signal_suffix};
use crate::exit::{self, Outcome};
use crate::output::{FAINT, Output, STRONG, printable};

/// The first and last millisecond of a time span.
type TimeSpan = (Duration, Duration);

pub(crate) async fn history(args: &HistoryArgs, common: &Common, output: Output) -> exit::Result {
    if let Some(bytes) = args.set_budget {
        let client = client_for("`history --set-budget`", common)?;
        client.set_history_budget(bytes).await?;
        let (size, store) = (incidents::size(bytes), client.store());
        output.note(format_args!("the history limit at {store} is now {size}"));
        return Ok(Outcome::OK);
    }
    let backend = plain_backend(common)?;
    let Some(key) = &args.key else { return incidents::list(&backend, args, output).await };
    let whole = backend.history(key, None).await?;
    let has_entries = !whole.holds.is_empty() || !whole.runs.is_empty();
    let [at, since] = [args.at, args.since].map(|time| time.map(|time| time.span(whole.now)));
    let requested = at.or(since.map(|(first, _)| (first, Duration::MAX)));
    // A job with unrecorded runs has its whole earlier history marked as incomplete. That makes
    // `--since` exit with 1, but not `--at` for a time since the first recorded run.
    let recorded = whole.runs.iter().find(|run| run.state != RunState::Missed);
    let is_covered =
        at.zip(recorded).is_some_and(|((at, _), run)| (run.started..=whole.now).contains(&at));
    let history = if requested.is_some() { backend.history(key, requested).await? } else { whole };
    let is_in_doubt = requested.is_some() && !history.is_complete && !is_covered;
    if args.json {
        output.json(&history)?;
    } else if !history.holds.is_empty() || !history.runs.is_empty() {
        output.print(&human(&history, at))?;
    } else if let Some(requested) = requested.filter(|_| has_entries) {
        output.print(
            &(describe_no_holds(&history, requested)
                + &actions::section(history.actions.as_deref(), history.actions_dropped_until)),
        )?;
    } else if history.actions.is_some() || history.actions_dropped_until.is_some() {
        let (key, zone) = (printable(key.as_str()), local(history.now, "%Z"));
        let heading = format!("{STRONG}{key}{STRONG:#}  no recorded holds; times are in {zone}\n");
        output.print(
            &(heading
                + &actions::section(history.actions.as_deref(), history.actions_dropped_until)),
        )?;
    } else {
        output.note(format_args!("{:?} has no history at {backend}", key.as_str()));
    }
    Ok(if is_in_doubt { Outcome::Code(exit::DOUBTFUL) } else { Outcome::OK })
}

/// Formats a span. If it crosses a daylight saving change, each end shows its own time zone.
fn when((first, last): TimeSpan) -> String {
    let [from, to] = [first, last].map(|time| local(time, "%F %T %Z"));
    if last == Duration::MAX {
        format!("since {from}")
    } else if from == to {
        format!("at {from}")
    } else if local(first, "%F %Z") == local(last, "%F %Z") {
        format!("from {} to {}", local(first, DAY_AND_TIME), local(last, "%T %Z"))
    } else {
        format!("from {from} to {to}")
    }
}

/// Describes a span without recorded holds, with a caveat if the history does not cover it.
fn describe_no_holds(history: &History, requested: TimeSpan) -> String {
    let key = printable(&history.key);
    let doubt = match coverage(history) {
        _ if history.now < requested.0 => "; this time is in the future".to_owned(),
        coverage => coverage.map(|coverage| format!("; {coverage}")).unwrap_or_default(),
    };
    format!("{STRONG}{key}{STRONG:#} has no recorded holds {}{doubt}\n", when(requested))
}

fn coverage(history: &History) -> Option<String> {
    let since = local(history.complete_since, DAY_AND_TIME);
    (!history.is_complete).then(|| format!("the history is only complete since {since}"))
}

fn left_out(history: &History) -> Option<String> {
    let holds = if history.left_out == 1 { "hold is" } else { "holds are" };
    match (history.left_out, history.left_out_is_exact) {
        (0, true) => None,
        (count, true) => Some(format!("{count} {holds} omitted")),
        (count, false) => {
            Some(format!("at least {count} {holds} omitted because the key was very busy"))
        }
    }
}

fn human(history: &History, at: Option<TimeSpan>) -> String {
    let shows_runs = !history.runs.is_empty();
    let what = match history.kind {
        _ if shows_runs => "runs",
        KeyKind::Office => "leaders",
        _ => "holds",
    };
    let when = at.map(|at| format!(" {}", when(at))).unwrap_or_default();
    let zone = local(at.map_or(history.now, |(first, _)| first), "%Z");
    let key = printable(&history.key);
    let mut text = format!("{STRONG}{key}{STRONG:#}  {what}{when}; times are in {zone}\n\n");
    if shows_runs {
        let heading = ["started", "period", "host", "took", "attempt", "result"];
        text += &table(heading, history.runs.iter().map(|run| run_row(run, history.now)));
    } else {
        let fence = if history.kind == KeyKind::Office { "term" } else { "fence" };
        let heading = ["started", "ended", "held", "waited", "owner", fence, "state", "note"];
        text += &table(heading, history.holds.iter().map(hold_row));
    }
    // A run does not record who broke its lock, so show that from the job's holds.
    for hold in history.holds.iter().filter(|hold| shows_runs && hold.state == HoldState::Broken) {
        let (time, owner) = (local(hold.seen, DAY_AND_TIME), printable(&hold.owner));
        let _ = writeln!(text, "{time}  the lock held by {owner} was {}", state(hold));
    }
    if let Some(left_out) = left_out(history).filter(|_| !shows_runs && at.is_none()) {
        let _ = writeln!(text, "{FAINT}{left_out}{FAINT:#}");
    }
    for hold in history.holds.iter().filter(|hold| at.is_some_and(|(first, _)| hold.seen < first)) {
        let (owner, seen) = (printable(&hold.owner), local(hold.seen, DAY_AND_TIME));
        let _ = writeln!(
            text,
            "{owner} was last seen at {seen}, and may not have held the lock at this time"
        );
    }
    if let Some(coverage) = coverage(history) {
        let _ = writeln!(text, "{coverage}");
    }
    text += &actions::section(history.actions.as_deref(), history.actions_dropped_until);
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
        printable(&hold.note),
    ]
}

fn state(hold: &PastHold) -> String {
    match hold.state {
        HoldState::Died => "holder died".to_owned(),
        HoldState::Broken => broken(hold.broken_by.as_deref(), hold.reason.as_deref()),
        other => other.as_str().to_owned(),
    }
}

fn run_row(run: &PastRun, now: Duration) -> [String; 6] {
    let period = run.period_begins().map(|begins| local(begins, DAY_AND_TIME));
    let period = period.unwrap_or_else(|| printable(&run.period));
    if run.state == RunState::Missed {
        let until = local(run.ended.unwrap_or(now), DAY_AND_TIME);
        let result = match run.missed {
            1 => "missed".to_owned(),
            count if run.missed_is_exact => format!("missed {count} periods, until {until}"),
            count => format!("missed at least {count} periods, until {until}"),
        };
        return ["-".into(), period, "-".into(), "-".into(), "-".into(), result];
    }
    let state = run.state.as_str();
    let result = match (run.state, shown_code(run.code, run.failure_reason.as_deref())) {
        (RunState::Succeeded, _) | (_, None) => format!("{state}{}", signal_suffix(run.signal)),
        (RunState::Interrupted, Some(code)) => not_started(code),
        (_, Some(code)) => format!("{state} with exit code {code}"),
    };
    [
        local(run.started, DAY_AND_TIME),
        period,
        printable(&run.owner),
        run.duration.map_or_else(|| "-".to_owned(), show),
        run.tries.to_string(),
        result + &reason_suffix(run.failure_reason.as_deref()),
    ]
}
