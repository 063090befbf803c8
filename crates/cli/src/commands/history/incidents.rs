//! `leasehold history` without a key: lists the incidents across the whole store.

use std::fmt::Write as _;

use leasehold::internal::UNRECORDED;
use leasehold::{ActionKind, IncidentKind};
use leasehold_operations::json::{Incident, Incidents};

use super::actions;
use super::table::{DAY_AND_TIME, broken, local, table};
use crate::args::HistoryArgs;
use crate::backend::Backend;
use crate::exec::job::{not_started, reason_suffix, shown_code, signal_suffix};
use crate::exit::{self, Outcome};
use crate::output::{FAINT, Output, STRONG, printable};

pub(super) async fn list(backend: &Backend, args: &HistoryArgs, output: Output) -> exit::Result {
    let since = args.since.map(|since| move |now| since.span(now).0);
    let incidents = backend.incidents(since).await?;
    // A job whose history was turned off on purpose is only treated as a gap with `--since`.
    let is_complete = incidents.gaps.iter().all(|gap| gap == UNRECORDED && args.since.is_none());
    if args.json {
        output.json(&incidents)?;
    } else {
        output.print(&human(&incidents, &printable(&backend.to_string())))?;
    }
    Ok(if is_complete { Outcome::OK } else { Outcome::Code(exit::DOUBTFUL) })
}

fn human(incidents: &Incidents, store: &str) -> String {
    let (gaps, since) = (&incidents.gaps, local(incidents.since, "%F %T %Z"));
    let counts = incidents.incidents.iter().map(|incident| incident.earlier.saturating_add(1));
    let has_forgotten =
        incidents.actions.iter().flatten().any(|action| action.kind == ActionKind::Forget);
    let found = match counts.fold(0, u64::saturating_add) {
        0 if gaps.is_empty() && !has_forgotten => "no incidents".to_owned(),
        0 => "no recorded incidents".to_owned(),
        1 => "1 incident".to_owned(),
        count => format!("{count} incidents"),
    };
    let mut text = format!("{STRONG}{found}{STRONG:#} since {since} at {store}\n");
    if !incidents.incidents.is_empty() {
        text.push('\n');
        text += &table(["when", "key", "who", "what"], incidents.incidents.iter().map(row));
    }
    text += &actions::section(incidents.actions.as_deref(), incidents.actions_dropped_until);
    text.push('\n');
    let forgotten = if has_forgotten { "forgotten keys and " } else { "" };
    let reach = match incidents.complete_since {
        since if since < incidents.now => format!(
            "complete since {}, except for {forgotten}locks whose clients do not record history",
            local(since, DAY_AND_TIME)
        ),
        _ => "incomplete for the whole period".to_owned(),
    };
    if !gaps.is_empty() {
        let _ = writeln!(text, "{STRONG}incomplete:{STRONG:#} {}", printable(&gaps.join("; ")));
    }
    let [used, limit] = [incidents.history_bytes, incidents.history_budget_bytes].map(size);
    let _ = writeln!(
        text,
        "{FAINT}the incident list is {reach}; histories use about {used} of {limit}{FAINT:#}"
    );
    text
}

pub(super) fn size(bytes: u64) -> String {
    match bytes >> 10 {
        kib if kib < 10 << 10 => format!("{kib}KiB"),
        kib => format!("{}MiB", kib >> 10),
    }
}

fn row(incident: &Incident) -> [String; 4] {
    let code = shown_code(incident.code, incident.failure_reason.as_deref());
    let mut what = match (incident.kind, code) {
        (IncidentKind::Died, _) => "holder died".to_owned(),
        (IncidentKind::Broken, _) => {
            broken(incident.broken_by.as_deref(), incident.reason.as_deref())
        }
        (IncidentKind::Failed, Some(code)) => format!("failed with exit code {code}"),
        (IncidentKind::Interrupted, Some(code)) => not_started(code),
        (IncidentKind::Deadlock, _) => {
            let holds = incident.circle.iter().map(|it| format!("{} held {}", it.owner, it.key));
            printable(&format!("deadlock: {}", holds.collect::<Vec<_>>().join(", ")))
        }
        (kind, _) => format!("{}{}", kind.as_str(), signal_suffix(incident.signal)),
    };
    what += &reason_suffix(incident.failure_reason.as_deref());
    let mut when = local(incident.at, DAY_AND_TIME);
    if incident.after < incident.at {
        when.insert_str(0, "by ");
        let _ = write!(what, ", last seen {}", local(incident.after, DAY_AND_TIME));
    }
    if incident.earlier > 0 {
        let first = local(incident.first, DAY_AND_TIME);
        let _ = write!(what, " (and {} more since {first})", incident.earlier);
    }
    [when, printable(&incident.key), printable(&incident.owner), what]
}
