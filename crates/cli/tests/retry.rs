//! `leasehold retry`, and the operator actions that `history` and `jobs` show.

use serde_json::json;

use crate::lab::{Finished, Lab, eventually};
use crate::serve::access::{entry, guarded};
use crate::serve::gateway::Gateway;

#[track_caller]
fn shows(done: &Finished, code: i32, parts: &[&str]) {
    assert_eq!(done.code, Some(code), "{done:?}");
    for part in parts {
        assert!(done.stdout.contains(part) || done.stderr.contains(part), "{part}: {done:?}");
    }
}

#[test]
fn a_failed_migration_is_retried_and_keeps_its_history() {
    for has_gateway in [false, true] {
        let lab = Lab::new();
        let gateway = has_gateway.then(|| lab.gateway(&[]));
        let url = gateway.as_ref().map_or_else(|| lab.store(), Gateway::url);
        let run = |arguments: &[&str]| lab.run_through(&url, arguments);
        let once = |version, command| run(&["once", "db", "--version", version, "--", command]);
        shows(&run(&["retry", "db"]), 64, &["no job has run"]);
        shows(&once("v1", "false"), 1, &[]);
        shows(&once("v1", "true"), 99, &["`leasehold retry db`"]);
        shows(&run(&["retry", "db", "--reason", "disk\u{1b}full"]), 0, &["run again", "\"v1\""]);
        shows(&once("v1", "true"), 0, &[]);
        shows(&run(&["retry", "db"]), 1, &["has succeeded"]);
        shows(&once("v1", "false"), 0, &["already done"]);
        let parts =
            ["failed with exit code 1", "succeeded", "retry allowed for v1: disk\\u{1b}full"];
        shows(&run(&["history", "db"]), 0, &parts);

        shows(&once("v2", "false"), 1, &[]);
        shows(&once("v3", "true"), 0, &[]);
        shows(&once("v2", "true"), 99, &["`leasehold retry db --version=v2`"]);
        shows(&run(&["retry", "db", "--version", "v2"]), 0, &["\"v2\""]);
        shows(&once("v2", "true"), 0, &[]);
    }
}

#[test]
fn a_command_gets_its_period_and_its_attempt() {
    const PRINT: &str =
        r#"echo "$LEASEHOLD_ATTEMPT/$LEASEHOLD_SCHEDULED_DATE/$LEASEHOLD_SCHEDULED_AT"; false"#;
    let line = |attempt| format!("{attempt}/2020-07-01/2020-07-01T23:30:00-04:00\n");
    for has_gateway in [false, true] {
        let lab = Lab::new();
        let gateway = has_gateway.then(|| lab.gateway(&[]));
        let url = gateway.as_ref().map_or_else(|| lab.store(), Gateway::url);
        let once = |flags: &[&str], command: &[&str]| {
            let arguments = [&["once"], flags, &["--"], command, &["sh", "-c", PRINT]];
            lab.run_through(&url, &arguments.concat()).stdout
        };
        let cron = "CRON_TZ=America/New_York 0 30 23 1 7 ? 2020,2999";
        let flags = ["report", "--cron", cron, "--catch-up", "--retries", "1"];
        assert_eq!(once(&flags, &[]), line(1) + &line(2));
        shows(&lab.run_through(&url, &["retry", "report"]), 0, &["run again"]);
        assert_eq!(once(&flags[..4], &[]), line(3));

        let inner = [env!("CARGO_BIN_EXE_leasehold"), "once", "inner", "--version", "v1", "--"];
        assert_eq!(once(&["outer", "--cron", cron, "--catch-up"], &inner), "1//\n");
    }
}

#[test]
fn why_says_that_a_job_has_failed_or_is_paused() {
    for has_gateway in [false, true] {
        let lab = Lab::new();
        let gateway = has_gateway.then(|| lab.gateway(&[]));
        let url = gateway.as_ref().map_or_else(|| lab.store(), Gateway::url);
        let run = |arguments: &[&str]| lab.run_through(&url, arguments);
        let once = |command| run(&["once", "db", "--version", "v1", "--", command]);
        shows(&once("false"), 1, &[]);
        shows(&run(&["why", "db"]), 0, &["db  failed at", "no retries left", "exit code 1"]);
        assert_eq!(run(&["why", "db", "--json"]).json()["job"]["health"], "failed");
        shows(&run(&["pause", "db", "--reason", "audit"]), 0, &[]);
        shows(&run(&["why", "db"]), 0, &["db  paused at", "until it is resumed: audit"]);
        shows(&run(&["resume", "db"]), 0, &[]);
        shows(&run(&["retry", "db"]), 0, &[]);
        shows(&once("true"), 0, &[]);
        shows(&run(&["why", "db"]), 0, &["db  free at", "The last run succeeded"]);
    }
}

#[test]
fn an_expired_pause_and_a_forget_leave_a_trace() {
    let lab = Lab::new();
    let as_carol = |arguments: &[&str]| {
        let mut command = lab.leasehold(arguments);
        crate::lab::Process::of(command.env("SUDO_USER", "carol")).finish()
    };
    shows(&lab.run(&["once", "tick", "--every", "1s", "--", "false"]), 1, &[]);
    shows(&as_carol(&["pause", "tick", "--reason", "audit", "--for", "3s"]), 0, &[]);
    eventually("the end of the pause", || {
        lab.run(&["jobs", "--json"]).json()["pause"].is_null().then_some(())
    });
    for report in [&["jobs"][..], &["history", "tick"]] {
        shows(&lab.run(report), 0, &["carol", "paused until", "periods skipped): audit"]);
    }
    assert_eq!(lab.run(&["jobs", "--json"]).json()["actions"][0]["kind"], "pause");

    shows(&as_carol(&["forget", "tick", "--reason", "retired"]), 0, &[]);
    shows(&lab.run(&["history", "tick"]), 0, &["carol", "forgotten", ": retired"]);
    let parts = ["no recorded incidents", "tick", ": retired", "except for forgotten keys"];
    shows(&lab.run(&["history"]), 0, &parts);
}

#[test]
fn a_retry_needs_the_break_permission_for_its_key() {
    let lab = Lab::new();
    let tokens = [
        entry("operator", "operator", r#"{ verbs = ["read", "break"] }"#),
        entry("runner", "runner", r#"{ verbs = ["acquire", "read"] }"#),
        entry("other", "other", r#"{ prefix = "web/", verbs = ["read", "break"] }"#),
    ];
    let mut gateway = guarded(&lab, &tokens.concat());
    shows(&lab.run(&["once", "db", "--version", "v1", "--", "false"]), 1, &[]);
    for (token, status) in [("runner", 403), ("other", 403), ("operator", 200)] {
        gateway.token = Some(token.to_owned());
        assert_eq!(gateway.post("/v1/jobs/db/retry", &json!({})).status, status, "{token}");
    }
    let too_long = json!({ "reason": "x".repeat(1025) });
    assert_eq!(gateway.post("/v1/jobs/db/retry", &too_long).status, 422);
    let actions = gateway.get("/v1/incidents").body["actions"].clone();
    assert_eq!((&actions[0]["by"], &actions[1]), (&json!("operator"), &json!(null)));
    gateway.token = Some("other".to_owned());
    assert_eq!(gateway.get("/v1/incidents").body["actions"], json!(null));
}

#[test]
fn a_retry_lapses_when_another_version_succeeds() {
    let lab = Lab::new();
    let once = |version, retries, command| {
        lab.run(&["once", "db", "--version", version, "--retries", retries, "--", command])
    };
    shows(&once("v1", "1", "false"), 1, &[]);
    shows(&lab.run(&["retry", "db"]), 0, &["unless another version succeeds"]);
    shows(&once("v2", "1", "true"), 0, &[]);
    shows(&once("v1", "1", "true"), 99, &["--version=v1"]);
    shows(&lab.run(&["retry", "db", "--version", "v1"]), 0, &[]);
    shows(&once("v3", "1", "true"), 0, &[]);
    shows(&once("v1", "9", "true"), 99, &[]);
    shows(&lab.run(&["retry", "db", "--version", "v1"]), 0, &[]);
    shows(&once("v1", "1", "true"), 0, &[]);
}

#[test]
fn forget_erases_the_reasons_of_earlier_actions() {
    let lab = Lab::new();
    for key in ["customer", "other"] {
        let reason = format!("secret of {key}");
        shows(&lab.run(&["freeze", key, "--reason", &reason]), 0, &[]);
        shows(&lab.run(&["unfreeze", key]), 0, &[]);
    }
    shows(&lab.run(&["forget", "customer", "--reason", "requested"]), 0, &["deleted"]);
    let all = lab.run(&["history", "--json"]).stdout;
    assert!(!all.contains("secret of customer"), "{all}");
    assert!(all.contains("secret of other") && all.contains("requested"), "{all}");
    assert_eq!(lab.run(&["history", "customer", "--json"]).json()["actions"][0]["kind"], "freeze");
}

#[test]
fn history_says_when_it_has_dropped_actions() {
    let lab = Lab::new();
    let is_reported = |arguments: &[&str]| lab.run(arguments).stdout.contains("may be missing");
    shows(&lab.run(&["once", "db", "--version", "v1", "--", "true"]), 0, &[]);
    for _ in 0..20 {
        shows(&lab.run(&["pause", "db", "--reason", "audit"]), 0, &[]);
    }
    assert!(!is_reported(&["history", "db"]));
    shows(&lab.run(&["resume", "db"]), 0, &[]);
    assert!(is_reported(&["history", "db"]) && is_reported(&["history"]));
    assert!(!is_reported(&["history", "other"]));
    assert!(lab.run(&["history", "db", "--json"]).json()["actions_dropped_until_unix_ms"].is_u64());
}

#[test]
fn a_pattern_is_not_frozen_but_a_known_key_is() {
    let lab = Lab::new();
    for key in ["deploy/*", "deploy/", "web-?", "deploy/{a,b}", "deploy/[ab]"] {
        shows(&lab.run(&["freeze", key, "--reason", "audit"]), 64, &["patterns"]);
        shows(&lab.run(&["unfreeze", key]), 64, &["patterns"]);
        shows(&lab.run(&["run", key, "--", "true"]), 0, &[]);
        shows(&lab.run(&["freeze", key, "--reason", "audit"]), 0, &[]);
        shows(&lab.run(&["run", key, "--try", "--", "true"]), 75, &[]);
        shows(&lab.run(&["unfreeze", key]), 0, &[]);
    }
}

#[test]
fn a_gateway_checks_the_zones_that_its_caller_reports() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let cases = [
        ("0 3 * * *", "-0500", 422),
        ("0 3 * * *", "Asia/Tokyo", 422),
        ("0 * * * *", "-0500", 200),
    ];
    for (cron, zone, status) in cases {
        let body = json!({ "cron": cron, "local_zones": [zone] });
        assert_eq!(gateway.post("/v1/jobs/report/begin", &body).status, status, "{body}");
    }
}

#[test]
fn a_run_whose_retry_cannot_start_reports_its_failure() {
    for has_gateway in [false, true] {
        let lab = Lab::new();
        let gateway = has_gateway.then(|| lab.gateway(&[]));
        let url = gateway.as_ref().map_or_else(|| lab.store(), Gateway::url);
        let once = |key: &str, every: &str, script: &str| {
            let flags = ["once", key, "--every", every, "--retries", "2"];
            lab.run_through(&url, &[&flags[..], &["--", "sh", "-c", script]].concat())
        };
        let program = env!("CARGO_BIN_EXE_leasehold");
        let script = format!("'{program}' pause paused --reason audit && exit 3");
        shows(&once("paused", "8000h", &script), 3, &["was not run because it is paused"]);

        let script = "test -e failed && exit 0; touch failed; sleep 1; exit 3";
        shows(&once("late", "1s", script), 3, &["its period ends before it can be retried"]);
        shows(&once("late", "1s", "echo attempt $LEASEHOLD_ATTEMPT"), 0, &["attempt 1"]);
        shows(&once("in-time", "8000h", "test $LEASEHOLD_ATTEMPT = 2"), 0, &["will be retried"]);
    }
}
