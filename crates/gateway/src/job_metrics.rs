//! The metrics of all jobs of the store. Each scrape reads them from the store, so they are there
//! whether or not any host starts a job, and they end with `leasehold forget`.

use std::fmt::Write as _;
use std::time::Duration;

use leasehold::{JobStatus, Property, RunState};

use crate::Gateway;
use crate::access::{Caller, Verb};

/// The greatest number of values of the label `key`.
const MOST_JOBS: usize = 500;
/// How long a scrape waits for the jobs. Prometheus gives up after ten seconds by default.
const PATIENCE: Duration = Duration::from_secs(4);

/// The name of a gauge, its help, and its value for a job.
type JobGauge = (&'static str, &'static str, fn(&JobStatus) -> Option<f64>);

const GAUGES: [JobGauge; 5] = [
    ("last_success_timestamp_seconds", "When the last successful run of a job ended", |job| {
        job.last_success.map(|time| time.as_secs_f64())
    }),
    ("last_result", "1 if the last run with a result succeeded, 0 if it failed or died", |job| {
        job.runs.iter().rev().find_map(|run| match run.state {
            RunState::Succeeded => Some(1.0),
            RunState::Failed | RunState::Died => Some(0.0),
            _ => None,
        })
    }),
    ("next_due_timestamp_seconds", "When the period after that of the last run begins", |job| {
        job.last.next.map(|time| time.as_secs_f64())
    }),
    ("overdue", "1 if the next run of a job should have begun", |job| {
        Some(u8::from(job.is_overdue()).into())
    }),
    ("too_long", "1 if a job runs for longer than its period, or than usual", |job| {
        Some(u8::from(job.is_too_long()).into())
    }),
];

/// The metrics in the text format of Prometheus. Nothing for a store without jobs.
pub(crate) async fn read(gateway: &Gateway, caller: &Caller) -> String {
    if !gateway.client.store().guarantees().has(Property::Records) {
        return String::new();
    }
    let read = tokio::time::timeout(PATIENCE, gateway.cache.jobs(gateway)).await;
    let jobs = read.ok().and_then(Result::ok);
    let mut text = String::new();
    let is_read = [(String::new(), u8::from(jobs.is_some()).into())];
    gauge(&mut text, "jobs_readable", "1 if the store has told its jobs", is_read);
    if let Some(jobs) = jobs {
        text += &render(&jobs, |job| caller.can(Verb::Read, job.key.as_str()));
    }
    text
}

fn render(jobs: &[JobStatus], may_read: impl Fn(&JobStatus) -> bool) -> String {
    let mut shown: Vec<_> = jobs.iter().filter(|job| may_read(job)).collect();
    // The jobs in trouble come first, so that the limit hides no alert.
    shown.sort_by_key(|job| job.health());
    shown.truncate(MOST_JOBS);
    let mut text = String::new();
    let left_out = u32::try_from(jobs.len() - shown.len()).unwrap_or(u32::MAX);
    let help = "Jobs without metrics: the token may not read them, or there are too many";
    gauge(&mut text, "jobs_left_out", help, [(String::new(), left_out.into())]);
    for (name, help, value) in GAUGES {
        let values = shown.iter().filter_map(|job| Some((labels(job.key.as_str()), value(job)?)));
        gauge(&mut text, &format!("job_{name}"), help, values);
    }
    text
}

/// <https://prometheus.io/docs/instrumenting/exposition_formats/#text-format-details>
fn labels(key: &str) -> String {
    format!("{{key=\"{}\"}}", key.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n"))
}

fn gauge(text: &mut String, name: &str, help: &str, of: impl IntoIterator<Item = (String, f64)>) {
    // Writing to a `String` cannot fail.
    let _ = writeln!(text, "# HELP leasehold_{name} {help}\n# TYPE leasehold_{name} gauge");
    for (labels, value) in of {
        let _ = writeln!(text, "leasehold_{name}{labels} {value}");
    }
}

#[cfg(test)]
mod tests {
    use leasehold::{Begin, Client, Schedule};

    use super::*;

    #[tokio::test]
    async fn the_limit_of_the_labels_hides_no_failed_job() {
        let client = Client::open("memory:").unwrap();
        for (key, ok) in [("a", true), ("z\"\\\n", false)] {
            let job = client.job(key, Schedule::version("v1").unwrap()).unwrap();
            let Begin::Turn(turn) = job.begin().await.unwrap() else { panic!("not due") };
            turn.end(ok, None).await.unwrap();
        }
        let mut jobs = client.job_statuses("").await.unwrap();
        jobs.splice(..1, vec![jobs[0].clone(); MOST_JOBS + 9]);
        let text = render(&jobs, |_| true);
        assert!(text.contains(r#"leasehold_job_last_result{key="z\"\\\n"} 0"#), "{text}");
        assert_eq!(text.matches("leasehold_job_overdue{").count(), MOST_JOBS);
        assert!(text.contains("leasehold_jobs_left_out 10\n"), "{text}");
        assert!(!render(&jobs, |job| job.key.as_str() == "a").contains("key=\"z"));
    }
}
