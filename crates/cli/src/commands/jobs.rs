//! `leasehold jobs`: lists jobs with their health and recent runs.

mod nagios;

use std::time::Duration;

use anstyle::{AnsiColor, Style};
use leasehold::input::quoted;
use leasehold::{JobHealth, JobStatus, JobVerdict, Listing, Run, RunState};
use leasehold_operations::json::{OperatorAction, PastRun};
use serde::Serialize;

use super::describe_empty_list;
use super::history::actions::describe;
use crate::args::{Common, JobsArgs};
use crate::backend::Backend;
use crate::config::settings::{Flags, Settings};
use crate::duration::{show, show_time};
use crate::exec::job::{describe_pause, not_started, own_reason, shown_code, signal_suffix};
use crate::exit::{self, Failure, Outcome};
use crate::output::{FAINT, Output, STRONG, printable};

const ALARM_STYLE: Style = AnsiColor::Red.on_default().bold();

const MAX_STRIP_LENGTH: usize = 50;
const MAX_GAPS_SHOWN: usize = 10;
/// How many operator actions are shown for a job, and for how long.
const ACTION_LIMITS: (usize, Duration) = (3, Duration::from_hours(24 * 30));

/// A job, as `--json` prints it. The field names are part of the interface.
#[derive(Serialize)]
struct JobOutput<'a> {
    key: &'a str,
    period: String,
    state: &'static str,
    owner: &'a str,
    fence: Option<u64>,
    started: String,
    ended: Option<String>,
    ok: Option<bool>,
    code: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    signal: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    failure_reason: Option<&'a str>,
    failures: u32,
    next: Option<String>,
    health: &'static str,
    health_reason: String,
    overdue: Option<String>,
    last_success: Option<String>,
    runs: Vec<PastRun>,
    pause: Option<PauseOutput<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    actions: Option<Vec<OperatorAction>>,
    list_is_complete: bool,
}

#[derive(Serialize)]
struct PauseOutput<'a> {
    by: &'a str,
    reason: &'a str,
    since: String,
    until: Option<String>,
}

/// Returns the jobs, and the message to show if there are none.
async fn read(args: &JobsArgs, common: &Common) -> Result<(Listing<JobStatus>, String), Failure> {
    let settings = Settings::checked_leniently(common, Flags::default())?;
    let backend = Backend::open(&settings, |client| client.detached(true))?;
    let nothing = if args.exact {
        format!("found no job {} at {backend}", quoted(&args.prefix))
    } else {
        describe_empty_list("job", &args.prefix, &backend)
    };
    // Do not create a missing SQLite file. The path may be wrong, and the jobs may run as users
    // other than the one that is monitoring them.
    #[cfg(feature = "sqlite")]
    if is_a_missing_file(&settings.store.value) {
        return Ok((Listing::default(), nothing));
    }
    let mut jobs = backend.jobs(&args.prefix).await?;
    jobs.found.retain(|job| !args.exact || job.key.as_str() == args.prefix);
    Ok((jobs, nothing))
}

#[cfg(feature = "sqlite")]
fn is_a_missing_file(url: &str) -> bool {
    let file = url.split('?').next().filter(|file| file.trim_start().starts_with("sqlite:"));
    let store = file.and_then(|file| leasehold::stores::Sqlite::new(file).ok());
    store.is_some_and(|store| matches!(store.path().try_exists(), Ok(false)))
}

pub(crate) async fn jobs(args: &JobsArgs, common: &Common, output: Output) -> exit::Result {
    let (jobs, nothing) = match read(args, common).await {
        Ok((jobs, nothing)) if args.nagios => return Ok(nagios::of_jobs(&jobs, &nothing, output)),
        Err(failure) if args.nagios => return Ok(nagios::unknown(&failure.message, output)),
        read => read?,
    };
    if jobs.found.is_empty() && args.check {
        output.error(nothing);
    } else if jobs.found.is_empty() && !args.json {
        output.note(nothing);
    }
    for job in &jobs.found {
        let (key, run) = (&job.key, &job.last);
        if args.json {
            output.json(&JobOutput {
                key: key.as_str(),
                period: period(run),
                state: run.state.as_str(),
                owner: &run.owner,
                fence: run.fence.map(leasehold::Fence::get),
                started: show_time(run.started),
                ended: run.ended.map(show_time),
                ok: run.ok,
                code: run.code,
                signal: run.signal,
                failure_reason: run.failure_reason.as_deref(),
                failures: run.failures,
                next: run.next.map(show_time),
                health: job.health().as_str(),
                health_reason: job.health_reason(),
                overdue: job.overdue_at.map(show_time),
                last_success: job.last_success.map(show_time),
                runs: job.runs.iter().map(|run| PastRun::new(run, job.now)).collect(),
                pause: job.pause.as_ref().map(|pause| PauseOutput {
                    by: &pause.by,
                    reason: &pause.reason,
                    since: show_time(pause.since),
                    until: pause.until.map(show_time),
                }),
                actions: OperatorAction::list(job.actions.clone()),
                list_is_complete: jobs.is_complete(),
            })?;
        } else {
            output.print(&(human(job) + &recent_actions(job)))?;
        }
    }
    for gap in jobs.gaps.iter().take(MAX_GAPS_SHOWN) {
        output.warn_anyway(format_args!("the list is incomplete: {gap}"));
    }
    if jobs.gaps.len() > MAX_GAPS_SHOWN {
        output.warn_anyway(format_args!(
            "the list has {} more gaps",
            jobs.gaps.len() - MAX_GAPS_SHOWN
        ));
    }
    let is_wrong = !jobs.is_complete() || (args.check && jobs.verdict() != JobVerdict::Ok);
    Ok(if is_wrong { Outcome::Code(exit::DOUBTFUL) } else { Outcome::OK })
}

/// The run's version, or the start time of its period.
fn period(run: &Run) -> String {
    run.period_begins.map_or_else(|| run.period.clone(), show_time)
}

fn human(job: &JobStatus) -> String {
    let run = &job.last;
    let took = show(run.ended.unwrap_or(job.now).saturating_sub(run.started));
    let how = match (run.state, shown_code(run.code, run.failure_reason.as_deref())) {
        (RunState::Succeeded, _) if job.is_overdue() => format!("last run succeeded in {took}"),
        (RunState::Succeeded, _) => format!("done in {took}"),
        (RunState::Failed, Some(code)) => format!("failed with exit code {code} after {took}"),
        (RunState::Failed, None) => format!("failed after {took}{}", signal_suffix(run.signal)),
        (RunState::Interrupted, Some(code)) => not_started(code),
        (RunState::Interrupted, None) => format!("interrupted after {took}"),
        (RunState::Missed, _) if job.pause.is_some() => "no recorded runs".to_owned(),
        (RunState::Missed, _) => "has never run: it was started too late".to_owned(),
        (RunState::Died, _) => "died before finishing".to_owned(),
        _ if job.is_too_long() => format!("is running too long ({took})"),
        _ => "is running".to_owned(),
    };
    let how = match (job.health(), run.state) {
        (JobHealth::Failed, RunState::Running | RunState::Interrupted) => {
            let since = job.last_success.map(|time| format!("since {}", show_time(time)));
            format!("failed: no success {}; {how}", since.as_deref().unwrap_or("on record"))
        }
        (JobHealth::Retrying, RunState::Missed | RunState::Succeeded) => how,
        (JobHealth::Retrying, _) => format!("{how}, waiting to retry"),
        _ => how,
    };
    let (is_overdue, is_due) = (job.health() == JobHealth::Overdue, job.due_at < Some(job.now));
    let state = match (&job.pause, job.due_at.map(show_time)) {
        (Some(pause), _) => format!("{}; {how}", describe_pause(pause)),
        (_, Some(due)) if is_overdue && is_due => format!("overdue: it was due {due}; {how}"),
        _ if is_overdue => format!("overdue; {how}"),
        (_, Some(due)) if is_due => format!("{how}, due since {due}"),
        (_, Some(next)) => format!("{how}, next {next}"),
        (_, None) => how,
    };
    let began = if run.state == RunState::Missed { "first requested" } else { "started" };
    let style = if job.health().is_alarm() { ALARM_STYLE } else { Style::new() };
    let reason = own_reason(run.failure_reason.as_deref());
    let reason = reason.map(|reason| format!("  reason: {reason}\n")).unwrap_or_default();
    format!(
        "{STRONG}{}{STRONG:#}  {style}{state}{style:#}\n{reason}  {FAINT}{began} {} on {}, for \
         {}{FAINT:#}\n  {}\n  {}: {}\n",
        printable(job.key.as_str()),
        show_time(run.started),
        printable(&run.owner),
        printable(&period(run)),
        strip(job),
        job.health().as_str(),
        job.health_reason(),
    )
}

fn recent_actions(job: &JobStatus) -> String {
    let (max_count, age) = ACTION_LIMITS;
    let last = job.actions.iter().skip(job.actions.len().saturating_sub(max_count));
    let recent = last.filter(|it| job.now.saturating_sub(it.until.unwrap_or(it.at)) < age);
    let lines = recent.map(|it| {
        format!("  {} by {}: {}\n", show_time(it.at), printable(&it.by), describe(it, show_time))
    });
    lines.collect::<Vec<_>>().concat()
}

/// Shows each recent run as a symbol, followed by a count per state.
fn strip(job: &JobStatus) -> String {
    /// Caps consecutive missed periods, so that they do not push real runs out of the strip.
    const MAX_MISSED_SYMBOLS: u64 = 10;
    const SYMBOLS: [(RunState, char); 6] = [
        (RunState::Succeeded, '+'),
        (RunState::Failed, 'x'),
        (RunState::Died, '!'),
        (RunState::Interrupted, '~'),
        (RunState::Missed, '.'),
        (RunState::Running, '>'),
    ];
    if job.runs.is_empty() {
        return format!("{FAINT}no recorded runs{FAINT:#}");
    }
    let symbols = job.runs.iter().flat_map(|run| {
        let symbol = SYMBOLS.iter().find(|(state, _)| *state == run.state).map_or('?', |it| it.1);
        (0..run.missed.clamp(1, MAX_MISSED_SYMBOLS)).map(move |_| symbol)
    });
    let symbols: Vec<char> = symbols.collect();
    let symbols: String =
        symbols[symbols.len().saturating_sub(MAX_STRIP_LENGTH)..].iter().collect();
    let counts = SYMBOLS.iter().filter_map(|(state, _)| {
        let runs = job.runs.iter().filter(|run| run.state == *state);
        let bound = if runs.clone().all(|run| run.missed_is_exact) { "" } else { "at least " };
        let count = runs.map(|run| run.missed.max(1)).fold(0, u64::saturating_add);
        (count > 0).then(|| format!("{bound}{count} {}", state.as_str()))
    });
    format!("[{symbols}]  {FAINT}{}{FAINT:#}", counts.collect::<Vec<_>>().join(", "))
}
