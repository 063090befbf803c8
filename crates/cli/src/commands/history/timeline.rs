//! Draws a history as a text timeline, with one lane per holder and time running left to right.

use std::fmt::Write as _;
use std::time::Duration;

use leasehold::{HoldState, RunState};
use leasehold_operations::json::{History, PastHold, PastRun};

use crate::output::{FAINT, printable};

/// The widths of a lane and of its name, in characters.
const LANE_WIDTH: usize = 56;
const NAME: usize = 20;
/// With more holders than this, they are grouped by host. With too many hosts, all share one lane.
const MAX_LANES: usize = 8;

const LEGEND: [(char, &str); 5] = [
    ('=', "held"),
    ('?', "possibly held"),
    ('x', "failed, lost, broken or died"),
    ('>', "ongoing"),
    ('.', "missed"),
];

struct Bar<'a> {
    owner: &'a str,
    from: Duration,
    until: Duration,
    fill: char,
    end: char,
}

/// Draws the timeline. `show` formats the times on its axis.
pub(super) fn draw(history: &History, show: impl Fn(Duration) -> String) -> String {
    let bars: Vec<_> = if history.runs.is_empty() {
        history.holds.iter().flat_map(hold_bars).collect()
    } else {
        history.runs.iter().map(run_bar).collect()
    };
    let first = bars.iter().map(|bar| bar.from).min().unwrap_or_default();
    let last = bars.iter().map(|bar| bar.until).max().unwrap_or_default();
    let column = |time: Duration| {
        let whole = last.saturating_sub(first).as_millis().max(1);
        let column = time.saturating_sub(first).as_millis() * LANE_WIDTH as u128 / whole;
        usize::try_from(column).unwrap_or(LANE_WIDTH).min(LANE_WIDTH - 1)
    };
    let namings: [fn(&str) -> &str; 3] =
        [|owner| owner, |owner| owner.split(':').next().unwrap_or(owner), |_| "all"];
    let mut lanes: Vec<(&str, [char; LANE_WIDTH])> = Vec::new();
    for name_of in namings {
        lanes.clear();
        for bar in &bars {
            let name = name_of(bar.owner);
            let at = lanes.iter().position(|(known, _)| *known == name).unwrap_or(lanes.len());
            if at == lanes.len() {
                lanes.push((name, [' '; LANE_WIDTH]));
            }
            let (from, until) = (column(bar.from), column(bar.until));
            // Keep a failure visible when other holds fall into the same column.
            for (place, cell) in lanes[at].1.iter_mut().enumerate().take(until + 1).skip(from) {
                if *cell != 'x' {
                    *cell = if place == until { bar.end } else { bar.fill };
                }
            }
        }
        if lanes.len() <= MAX_LANES {
            break;
        }
    }
    let mut text = String::new();
    for (name, cells) in &lanes {
        let (name, cells) = (printable(name), cells.iter().collect::<String>());
        let _ = writeln!(text, "{name:NAME$.NAME$} |{cells}|");
    }
    let used = LEGEND.iter().filter(|(sign, _)| lanes.iter().any(|(_, it)| it.contains(sign)));
    let legend: Vec<_> = used.map(|(sign, meaning)| format!("{sign} {meaning}")).collect();
    let (first, last, half) = (show(first), show(last), LANE_WIDTH / 2);
    let _ = writeln!(text, "{FAINT}{:NAME$}  {first:half$}{last:>half$}", "");
    let _ = writeln!(text, "{:NAME$}  {}{FAINT:#}", "", legend.join("   "));
    text
}

fn hold_bars(hold: &PastHold) -> impl Iterator<Item = Bar<'_>> {
    let end = match hold.state {
        HoldState::Held => '>',
        HoldState::Released | HoldState::Ended => '=',
        _ => 'x',
    };
    let (owner, seen) = (hold.owner.as_str(), hold.seen);
    let unsure = hold.ended.filter(|ended| seen < *ended);
    let unsure = unsure.map(|until| Bar { owner, from: seen, until, fill: '?', end });
    let end = if unsure.is_some() { '=' } else { end };
    unsure.into_iter().chain([Bar { owner, from: hold.began, until: seen, fill: '=', end }])
}

fn run_bar(run: &PastRun) -> Bar<'_> {
    let (owner, fill, end) = match run.state {
        RunState::Missed => ("no host", '.', '.'),
        RunState::Running => (run.owner.as_str(), '=', '>'),
        RunState::Failed | RunState::Died => (run.owner.as_str(), '=', 'x'),
        _ => (run.owner.as_str(), '=', '='),
    };
    let until = run.ended.unwrap_or(run.started + run.duration.unwrap_or_default());
    Bar { owner, from: run.started, until, fill, end }
}
