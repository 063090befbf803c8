//! Renders the health of all jobs as Prometheus gauges for `/metrics`.
//!
//! The values come from the job records in the store, through the gateway's cache. A job therefore
//! has metrics even if no host starts it any more, until `leasehold forget` removes its record.

use std::fmt::Write as _;
use std::time::Duration;

use leasehold::{JobHealth, JobStatus, Property, RunState};

use crate::gateway::Gateway;
use crate::request::access::{Caller, Verb};

const MAX_JOBS: usize = 500;
/// Prometheus's default scrape timeout is ten seconds.
const READ_TIMEOUT: Duration = Duration::from_secs(4);

/// A gauge's name, help string and value.
type JobGauge = (&'static str, &'static str, fn(&JobStatus) -> Option<f64>);

const GAUGES: [JobGauge; 6] = [
    ("last_success_timestamp_seconds", "When the job's last successful run finished", |job| {
        job.last_success.map(|time| time.as_secs_f64())
    }),
    ("last_result", "0 if the job has failed, 1 if its last completed run succeeded", |job| {
        let has_result = |state: &RunState| {
            matches!(state, RunState::Succeeded | RunState::Failed | RunState::Died)
        };
        let result = job.runs.iter().map(|run| run.state).rfind(has_result);
        if job.has_failed() {
            Some(0.0)
        } else {
            (result == Some(RunState::Succeeded)).then_some(1.0)
        }
    }),
    ("next_due_timestamp_seconds", "When the job's next run is expected", |job| {
        job.due_at.map(|time| time.as_secs_f64())
    }),
    ("overdue", "1 if the job's next run should have started", |job| {
        Some(u8::from(job.is_overdue()).into())
    }),
    (
        "too_long",
        "1 if the job is running longer than its limit, its period or its usual duration",
        |job| Some(u8::from(job.is_too_long()).into()),
    ),
    ("paused", "1 if an operator has paused the job", |job| {
        Some(u8::from(job.pause.is_some()).into())
    }),
];

pub(crate) async fn read(gateway: &Gateway, caller: &Caller) -> String {
    if !gateway.client.store().guarantees().has(Property::Records) {
        return String::new();
    }
    // Also check the store, because the cached jobs may predate an outage.
    let cache = &gateway.cache;
    let reading = futures::future::try_join(cache.jobs(), cache.probe());
    let jobs =
        tokio::time::timeout(READ_TIMEOUT, Box::pin(reading)).await.ok().and_then(Result::ok);
    let mut text = String::new();
    let one = |value: f64| [(String::new(), value)];
    let is_read = u8::from(jobs.is_some()).into();
    gauge(&mut text, "jobs_readable", "1 if the jobs could be read from the store", one(is_read));
    if let Some((jobs, _)) = jobs {
        let is_complete = u8::from(jobs.list.is_complete()).into();
        gauge(&mut text, "jobs_complete", "1 if the job list is complete", one(is_complete));
        let help = "How long ago the gateway started reading the jobs";
        gauge(&mut text, "jobs_age_seconds", help, one(jobs.age().as_secs_f64()));
        text += &render(&jobs.list.found, |job| caller.can(Verb::Read, job.key.as_str()));
    }
    text
}

fn render(jobs: &[JobStatus], may_read: impl Fn(&JobStatus) -> bool) -> String {
    let number = |count: usize| f64::from(u32::try_from(count).unwrap_or(u32::MAX));
    let mut shown: Vec<_> = jobs.iter().filter(|job| may_read(job)).collect();
    let (mut text, readable) = (String::new(), shown.len());
    let counts = JobHealth::ALL.iter().map(|health| {
        let count = shown.iter().filter(|job| job.health() == *health).count();
        (format!("{{health=\"{}\"}}", health.as_str()), number(count))
    });
    gauge(&mut text, "jobs", "The number of jobs that the token may read, by health", counts);
    // Sort the least healthy jobs first, so that `MAX_JOBS` cuts healthy ones before any that
    // should raise an alert. Within each health state, periodic jobs come before jobs that run once
    // per version, which have no `period_begins`.
    shown.sort_by_cached_key(|job| (job.health(), job.last.period_begins.is_none()));
    let cut = shown.split_off(readable.min(MAX_JOBS));
    let help = "Jobs omitted because the token may not read them, or because there are too many";
    gauge(&mut text, "jobs_left_out", help, [(String::new(), number(jobs.len() - shown.len()))]);
    let hidden = jobs.len() - readable + cut.iter().filter(|job| job.health().is_alarm()).count();
    let help = "Omitted jobs that are unhealthy, or that the token may not read";
    gauge(&mut text, "jobs_unwatched", help, [(String::new(), number(hidden))]);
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
        for (key, ok) in [("a", true), ("z\n\"\\", false)] {
            let job = client.job(key, Schedule::version("v1").unwrap()).unwrap();
            let Begin::Turn(turn) = job.begin().await.unwrap() else { panic!("not due") };
            turn.end(ok, None).await.unwrap();
        }
        let mut jobs = client.job_statuses("").await.unwrap();
        jobs.splice(..1, vec![jobs[0].clone(); MAX_JOBS + 9]);
        let text = render(&jobs, |_| true);
        assert!(text.contains(r#"leasehold_job_last_result{key="z\n\"\\"} 0"#), "{text}");
        assert_eq!(text.matches("leasehold_job_overdue{").count(), MAX_JOBS);
        assert!(text.contains("leasehold_jobs_left_out 10\n"), "{text}");
        assert!(text.contains("leasehold_jobs_unwatched 0\n"), "{text}");
        assert!(text.contains("leasehold_jobs{health=\"fine\"} 509\n"), "{text}");
        let failed = vec![jobs[MAX_JOBS + 9].clone(); MAX_JOBS + 2];
        assert!(render(&failed, |_| true).contains("leasehold_jobs_unwatched 2\n"));
        assert!(!render(&jobs, |job| job.key.as_str() == "a").contains("key=\"z"));
    }
}
