//! `forget` through a gateway.

use std::process::Command;

use serde_json::json;

use crate::lab::{Finished, Lab};
use crate::serve::access::{entry, guarded};

#[track_caller]
fn assert_shows(done: &Finished, code: i32, text: &str) {
    assert_eq!(done.code, Some(code), "{done:?}");
    assert!(done.stdout.contains(text) || done.stderr.contains(text), "{text}: {done:?}");
}

#[test]
fn errors_that_recommend_forget_are_right() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let run = |line: &str| lab.run_through(&gateway.url(), &line.split(' ').collect::<Vec<_>>());
    for (key, before, blocked) in [
        ("a/job", "once a/job --version=1 -- false", "once a/job --version=1 -- echo ran"),
        ("deploy", "run deploy --sequence=9 -- true", "run deploy --sequence=1 -- echo ran"),
        ("reused", "once reused --version=1 -- true", "idempotent reused -- echo ran"),
    ] {
        run(before);
        let done = run(blocked);
        assert!(done.stdout.is_empty() && done.stderr.contains("leasehold forget"), "{done:?}");
        assert_shows(&run(&format!("forget {key}")), 0, "deleted the stored state");
        let done = run(blocked);
        assert_eq!((done.code, done.stdout.as_str()), (Some(0), "ran\n"), "{done:?}");
    }
    assert_shows(&run("forget unknown"), 0, "has no stored state");
}

#[test]
fn a_held_key_is_not_forgotten() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let once = || lab.run(&["once", "job", "--version=1", "--", "echo", "ran"]).stdout;
    assert_eq!(once(), "ran\n");
    let request = json!({ "ttl_ms": 600_000, "owner": "worker-7" });
    let grant = gateway.post("/v1/locks/job/acquire", &request).body;
    assert_shows(&lab.run_through(&gateway.url(), &["forget", "job"]), 75, "held by worker-7");
    assert_eq!(gateway.release("job", &grant["token"]), true);
    assert_eq!(once(), "");
}

#[test]
fn forget_needs_break_and_is_recorded() {
    let lab = Lab::new();
    let tokens = [
        entry("runner", "runner", r#"{ verbs = ["acquire", "read", "limit"] }"#),
        entry("other", "other", r#"{ prefix = "other", verbs = ["break"] }"#),
        entry("operator", "operator", r#"{ prefix = "job", verbs = ["break"] }"#),
    ];
    let mut gateway = guarded(&lab, &tokens.concat());
    assert_eq!(lab.run(&["once", "job", "--version=1", "--", "true"]).code, Some(0));
    let mut forget = |token: &str, key: &str, reason: &str| {
        gateway.token = Some(token.to_owned());
        gateway.post(&format!("/v1/locks/{key}/forget"), &json!({ "reason": reason }))
    };
    for key in ["job", "leasehold:pause:job"] {
        assert_eq!(["runner", "other"].map(|token| forget(token, key, "").status), [403; 2]);
    }
    for reserved in ["leasehold.jobs", "leasehold:history:job", "leasehold:pause:"] {
        assert_eq!(forget("operator", reserved, "").status, 422, "{reserved}");
    }
    assert_eq!(forget("operator", "job", &"x".repeat(1025)).status, 422);
    let reply = forget("operator", "job", "retired");
    assert_eq!(reply.body, json!({ "key": "job", "had_state": true }));
    let action = &lab.run(&["history", "job", "--json"]).json()["actions"][0];
    let recorded = [&action["kind"], &action["by"], &action["reason"]];
    assert_eq!(recorded, ["forget", "operator", "retired"]);
    gateway.logged("forgot a key");
}

#[test]
fn a_damaged_pause_is_forgotten_without_the_jobs_runs() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let run = |line: &str| lab.run_through(&gateway.url(), &line.split(' ').collect::<Vec<_>>());
    assert_shows(&run("once job --version=1 -- echo ran"), 0, "ran");
    assert_shows(&run("pause job --reason=repairs"), 0, "");
    let sql = "UPDATE records SET value = CAST('?' AS BLOB) WHERE key = 'leasehold:pause:job'";
    let mut sqlite = Command::new("sqlite3");
    sqlite.args(["-cmd", ".timeout 20000"]).arg(lab.path("locks.db")).arg(sql);
    assert!(sqlite.status().unwrap().success());
    assert_shows(&run("once job --version=2 -- echo ran"), 65, "`leasehold forget`");
    assert_shows(&run("forget leasehold:pause:job"), 0, "deleted");
    assert_shows(&run("once job --version=1 -- false"), 0, "already done");
    assert_eq!(run("once job --version=2 -- echo ran").stdout, "ran\n");
}
