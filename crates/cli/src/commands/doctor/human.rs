//! The human-readable output of `doctor`.

use std::fmt::Write as _;
use std::time::Duration;

use anstyle::{AnsiColor, Style};
use leasehold::store::Guarantees;
use leasehold::{Examination, Finding, Severity};

use crate::duration::show;
use crate::output::{FAINT, STRONG, printable};

/// A severity's singular name, plural name and style.
const fn severity_style(severity: Severity) -> (&'static str, &'static str, Style) {
    match severity {
        Severity::Fine => ("fine", "fine", AnsiColor::Green.on_default()),
        Severity::Note => ("note", "notes", STRONG),
        Severity::Unknown => ("unknown", "unknown", AnsiColor::Magenta.on_default().bold()),
        Severity::Warning => ("warning", "warnings", AnsiColor::Yellow.on_default().bold()),
        _ => ("danger", "dangers", AnsiColor::Red.on_default().bold()),
    }
}

pub(super) fn human(
    store: &str,
    ttl: Duration,
    guarantees: Guarantees,
    found: &Examination,
    columns: usize,
) -> String {
    let mut text = verdict(found);
    let _ = writeln!(text, "{FAINT}{}, for a TTL of {}{FAINT:#}", printable(store), show(ttl));
    let several = found.servers.len() > 1;
    let topics = found.findings.iter().map(|finding| finding.topic.len());
    let indent = 4 + topics.max().unwrap_or_default();
    for severity in Severity::ALL.into_iter().rev() {
        if found.of(severity).next().is_none() {
            continue;
        }
        let (name, _, style) = severity_style(severity);
        let _ = writeln!(text, "\n{style}{name}{style:#}");
        for finding in found.of(severity) {
            text.push_str(&entry(finding, several, indent, columns));
        }
    }
    text.push_str(&guarantees_section(guarantees, columns));
    text.push_str(&measurements_section(found));
    text
}

/// Lists this store type's guarantees, using the names that `--demand` accepts.
fn guarantees_section(guarantees: Guarantees, columns: usize) -> String {
    let mut text = format!("\n{STRONG}guarantees of this store type{STRONG:#}\n");
    let width = columns.saturating_sub(2).max(20);
    let mut promises = vec![guarantees.properties.to_string()];
    for (lacking, whose) in [
        (guarantees.properties - guarantees.of_holds(true), "locks from `acquire` and `serve`"),
        (guarantees.put_back, "records of `once` and `limit`"),
    ] {
        if !lacking.is_empty() {
            promises.push(format!("not for {whose}: {lacking}"));
        }
    }
    for line in promises.iter().flat_map(|promise| wrap(promise, width)) {
        let _ = writeln!(text, "  {line}");
    }
    let min = show(guarantees.min_ttl);
    let delay = match guarantees.lapse_delay {
        Duration::ZERO => String::new(),
        delay => format!("; an expired lock may take up to {} longer to become free", show(delay)),
    };
    let _ = writeln!(text, "  minimum TTL {min}{delay}");
    text
}

pub(super) fn verdict(found: &Examination) -> String {
    let (_, _, style) = severity_style(found.worst());
    let says = match found.worst() {
        Severity::Fine | Severity::Note => "No risks to locks were found",
        Severity::Unknown | Severity::Warning if found.probe.is_none() => {
            "Could not determine whether locks work here"
        }
        Severity::Unknown => "Locks work here, but their safety could not be verified",
        Severity::Warning => "Locks work here, but not in every situation",
        _ => "Locks are unsafe here, or do not work",
    };
    let counts: Vec<String> = [Severity::Danger, Severity::Warning, Severity::Unknown]
        .into_iter()
        .filter_map(|severity| {
            let (one, more, _) = severity_style(severity);
            match found.of(severity).count() {
                0 => None,
                1 => Some(format!("1 {one}")),
                count => Some(format!("{count} {more}")),
            }
        })
        .collect();
    let colon = if counts.is_empty() { "" } else { ": " };
    format!("{style}{says}{colon}{}.{style:#}\n", counts.join(", "))
}

fn entry(finding: &Finding, several: bool, indent: usize, columns: usize) -> String {
    let server = finding.server.as_ref().filter(|_| several);
    let says = match server {
        Some(server) => format!("{}: {}", printable(server), printable(&finding.says)),
        None => printable(&finding.says),
    };
    let width = columns.saturating_sub(indent).max(20);
    let mut text = String::new();
    for (number, line) in wrap(&says, width).into_iter().enumerate() {
        let topic = if number == 0 { finding.topic } else { "" };
        let _ = writeln!(text, "  {topic:<0$}{line}", indent - 2);
    }
    // Do not wrap the fix, because the user copies it.
    for change in finding.change.iter().flat_map(|change| change.lines()) {
        let _ = writeln!(text, "{:indent$}{STRONG}{}{STRONG:#}", "", printable(change));
    }
    text
}

/// Wraps `text` at `width`. Only a single long word can exceed it.
pub(super) fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split(' ') {
        let line = lines.last_mut().map_or(0, |line| line.chars().count());
        if line > 0 && line + 1 + word.chars().count() > width {
            lines.push(word.to_owned());
        } else if let Some(last) = lines.last_mut() {
            if line > 0 {
                last.push(' ');
            }
            last.push_str(word);
        }
    }
    lines
}

fn measurements_section(found: &Examination) -> String {
    let mut text = format!("\n{STRONG}measured{STRONG:#}\n");
    for server in &found.servers {
        let mut details = vec![printable(&server.name)];
        details.extend(
            server.version.as_deref().map(|version| format!("version {}", printable(version))),
        );
        details.extend(server.role.as_deref().map(printable));
        let _ = writeln!(text, "  {}", details.join(", "));
        if let Some(trip) = &server.round_trip {
            let (min, median, max) = (millis(trip.min), millis(trip.median), millis(trip.max));
            let _ = writeln!(
                text,
                "    round trip  {median} ms ({min} to {max}, {} exchanges)",
                trip.exchanges
            );
        }
        if let Some(clock) = &server.clock {
            let side = if clock.ahead_micros < 0 { "behind" } else { "ahead" };
            let by = millis(Duration::from_micros(clock.ahead_micros.unsigned_abs()));
            let off = millis(clock.uncertainty);
            let _ = writeln!(text, "    clock       {by} ms {side}, \u{b1} {off} ms");
        }
    }
    match &found.probe {
        None => text.push_str("  could not take a test lock\n"),
        Some(probe) => {
            let steps = [
                ("open", probe.open),
                ("acquire", probe.enter),
                ("renew", probe.renew),
                ("release", probe.leave),
            ];
            let steps = steps.map(|(name, span)| format!("{name} {} ms", millis(span)));
            let _ = writeln!(text, "  test lock: {}", steps.join(", "));
        }
    }
    text
}

fn millis(span: Duration) -> String {
    let millis = span.as_secs_f64() * 1000.0;
    if millis < 100.0 { format!("{millis:.1}") } else { format!("{millis:.0}") }
}
