//! Paused and frozen jobs, through the CLI, the gateway and the pipe.

use leasehold_testbed::Redis;
use serde_json::{Value, json};

use crate::lab::Lab;
use crate::pipe::Pipe;

const RECORD: &str = "leasehold:pause:report";

/// Runs version 1 of the job, and then pauses it.
fn pause(lab: &Lab) {
    assert_eq!(lab.run(&["once", "report", "--version=1", "--", "true"]).code, Some(0));
    assert_eq!(lab.run(&["pause", "report", "--reason=repairs"]).code, Some(0));
}

/// Asserts that every front end fails with an error that names the record and contains `advice`.
fn assert_nothing_runs(lab: &Lab, code: i32, advice: &str) {
    let explains = |text: &str| text.contains(RECORD) && text.contains(advice);
    let (gateway, mut pipe) = (lab.gateway(&[]), Pipe::open(lab));
    for schedule in ["--every=1h", "--version=2"] {
        let once = ["once", "report", schedule, "--wait=60s", "--", "echo", "ran"];
        for done in [lab.run(&once), lab.run_through(&gateway.url(), &once)] {
            assert_eq!((done.code, done.stdout.as_str()), (Some(code), ""), "{done:?}");
            assert!(explains(&done.stderr), "{done:?}");
        }
    }
    let migration = json!({ "version": "2", "migration": true });
    for mut request in [json!({ "every_ms": 3_600_000 }), json!({ "version": "2" }), migration] {
        let served = gateway.post("/v1/jobs/report/begin", &request).body;
        (request["op"], request["key"]) = ("begin".into(), "report".into());
        for problem in [&served, &pipe.ask(request)["problem"]] {
            assert!(problem["detail"].as_str().is_some_and(explains), "{problem}");
        }
    }
    let listed = lab.run(&["jobs", "--check"]);
    assert!(listed.code != Some(0) && explains(&listed.stderr), "{listed:?}");
}

#[test]
fn a_job_fails_without_permission_to_read_its_pause() {
    let redis = Redis::start();
    pause(&Lab::patient(redis.url()));
    // These patterns match every key that the job needs, except those ending in `:pause:report`.
    let rules = "ACL SETUSER app on >secret &* +@all ~report ~*[^s]?:report ~*leasehold:[^p{]* \
                 ~*}:due ~*}:life*";
    redis.cli(&rules.split(' ').collect::<Vec<_>>());
    assert_nothing_runs(&Lab::patient(redis.url_as("app", "secret")), 77, "Grant this client");
}

#[test]
fn a_job_fails_if_its_pause_record_is_unusable() {
    for (value, code, advice) in [
        (r#"{"leasehold":"slots/1"}"#, 64, "`leasehold forget`"),
        (r#"{"leasehold":"pause/2"}"#, 65, "Upgrade leasehold"),
        ("garbage", 65, "`leasehold forget`"),
    ] {
        let lab = Lab::new();
        pause(&lab);
        let sql =
            format!("UPDATE records SET value = CAST('{value}' AS BLOB) WHERE key = '{RECORD}'");
        let mut sqlite = std::process::Command::new("sqlite3");
        assert!(sqlite.arg(lab.path("locks.db")).arg(sql).status().unwrap().success());
        assert_nothing_runs(&lab, code, advice);
        // The advice works, and does not repeat completed work.
        assert_eq!(lab.run(&["forget", RECORD]).code, Some(0));
        for (version, output) in [("--version=1", ""), ("--version=2", "ran\n")] {
            let done = lab.run(&["once", "report", version, "--", "echo", "ran"]);
            assert_eq!((done.code, done.stdout.as_str()), (Some(0), output), "{done:?}");
        }
    }
}

#[test]
fn a_frozen_migration_is_paused_rather_than_running() {
    let lab = Lab::new();
    let (gateway, mut pipe) = (lab.gateway(&[]), Pipe::open(&lab));
    assert_eq!(lab.run(&["freeze", "schema", "--reason=an audit"]).code, Some(0));
    let fields = |it: &Value| json!([it["outcome"], it["reason"], it["action"], it["error"]]);
    for (migration, outcome) in [(true, "paused"), (false, "missed")] {
        let expected = json!([outcome, "paused", "error", "job-missed"]);
        let mut request = json!({ "version": "1", "migration": migration });
        let served = gateway.post("/v1/jobs/schema/begin", &request).body;
        assert_eq!(fields(&served), expected, "{served}");
        // Clients recognize a freeze by its holder, and poll until it is lifted.
        assert_eq!(served["holder"]["note"], "frozen: an audit", "{served}");
        (request["op"], request["key"]) = ("begin".into(), "schema".into());
        request["wait_ms"] = 0.into();
        assert_eq!(
            fields(&pipe.ask(request)["value"]),
            json!(["missed", "paused", "error", "job-missed"])
        );
    }
}

/// A caller that only reads `outcome` must not continue as if the migration were done.
#[test]
fn a_migration_that_an_operator_paused_is_missed() {
    let lab = Lab::new();
    pause(&lab);
    let request = json!({ "version": "2", "migration": true });
    let served = lab.gateway(&[]).post("/v1/jobs/report/begin", &request).body;
    assert_eq!(json!([served["outcome"], served["reason"]]), json!(["missed", "paused"]));
}
