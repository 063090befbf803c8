//! `leasehold jobs`: the jobs that `once` ran.

use anstyle::{AnsiColor, Style};
use leasehold::{JobHealth, JobStatus, Run, RunState};
use leasehold_json::PastRun;
use serde::Serialize;

use super::{plain_client, tell_empty};
use crate::args::{Common, JobsArgs};
use crate::duration::{show, show_time};
use crate::exit::{self, Outcome};
use crate::output::{FAINT, Output, STRONG, printable};

const TROUBLE: Style = AnsiColor::Red.on_default().bold();

/// The number of signs in a strip.
const STRIP: usize = 50;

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
    failures: u32,
    next: Option<String>,
    health: &'static str,
    overdue: Option<String>,
    last_success: Option<String>,
    runs: Vec<PastRun>,
}

pub(crate) async fn jobs(args: &JobsArgs, common: &Common, output: Output) -> exit::Result {
    let client = plain_client(common)?;
    let jobs = client.job_statuses(&args.prefix).await?;
    if jobs.is_empty() && !args.json {
        tell_empty(output, "job", &args.prefix, client.store().as_ref());
    }
    for job in &jobs {
        let (key, run) = (&job.key, &job.last);
        if args.json {
            output.json(&JobOutput {
                key: key.as_str(),
                // The scripts of the release 2145e984 expect milliseconds (docs/upgrading.md).
                period: if run.is_former { run.period.clone() } else { period(run) },
                state: run.state.as_str(),
                owner: &run.owner,
                fence: run.fence.map(leasehold::Fence::get),
                started: show_time(run.started),
                ended: run.ended.map(show_time),
                ok: run.ok,
                code: run.code,
                failures: run.failures,
                next: run.next.map(show_time),
                health: job.health().as_str(),
                overdue: job.overdue_at.map(show_time),
                last_success: job.last_success.map(show_time),
                runs: job.runs.iter().map(|run| PastRun::new(run, job.now)).collect(),
            })?;
        } else {
            output.print(&human(job))?;
        }
    }
    let is_wrong = args.check && jobs.iter().any(|job| job.health() != JobHealth::Fine);
    Ok(if is_wrong { Outcome::Code(exit::DOUBTFUL) } else { Outcome::OK })
}

/// The version or the period of the run. A period is shown by the time at which it began.
fn period(run: &Run) -> String {
    run.period_begins.map_or_else(|| run.period.clone(), show_time)
}

fn human(job: &JobStatus) -> String {
    let run = &job.last;
    let took = show(run.ended.unwrap_or(job.now).saturating_sub(run.started));
    let how = match (run.state, run.code) {
        (RunState::Succeeded, _) if job.is_overdue() => format!("its last run succeeded in {took}"),
        (RunState::Succeeded, _) => format!("done in {took}"),
        (RunState::Failed, Some(code)) => format!("failed with exit code {code} after {took}"),
        (RunState::Failed, None) => format!("failed after {took}"),
        (RunState::Interrupted, _) => format!("interrupted after {took}"),
        (RunState::Died, _) => "died before its end".to_owned(),
        _ if job.is_too_long() => format!("is running too long: for {took}"),
        _ => "is running".to_owned(),
    };
    let state = match run.next.map(show_time) {
        Some(due) if job.is_overdue() => format!("overdue: it was due {due}; {how}"),
        Some(next) => format!("{how}, next {next}"),
        None => how,
    };
    let style = if job.health() == JobHealth::Fine { Style::new() } else { TROUBLE };
    format!(
        "{STRONG}{}{STRONG:#}  {style}{state}{style:#}\n  {FAINT}began {} on {}, for {}{FAINT:#}\n  \
         {}\n",
        printable(job.key.as_str()),
        show_time(run.started),
        printable(&run.owner),
        printable(&period(run)),
        strip(job),
    )
}

/// The last runs as signs, and how many there are of each kind.
fn strip(job: &JobStatus) -> String {
    /// More missed periods in a row would push the runs out of the strip.
    const MISSED: u64 = 10;
    const SIGNS: [(RunState, char); 6] = [
        (RunState::Succeeded, '+'),
        (RunState::Failed, 'x'),
        (RunState::Died, '!'),
        (RunState::Interrupted, '~'),
        (RunState::Missed, '.'),
        (RunState::Running, '>'),
    ];
    let signs = job.runs.iter().flat_map(|run| {
        let sign = SIGNS.iter().find(|(state, _)| *state == run.state).map_or('?', |it| it.1);
        (0..run.missed.clamp(1, MISSED)).map(move |_| sign)
    });
    let signs: Vec<char> = signs.collect();
    let signs: String = signs[signs.len().saturating_sub(STRIP)..].iter().collect();
    let counts = SIGNS.iter().filter_map(|(state, _)| {
        let runs = job.runs.iter().filter(|run| run.state == *state);
        let count = runs.map(|run| run.missed.max(1)).fold(0, u64::saturating_add);
        (count > 0).then(|| format!("{count} {}", state.as_str()))
    });
    format!("[{signs}]  {FAINT}{}{FAINT:#}", counts.collect::<Vec<_>>().join(", "))
}
