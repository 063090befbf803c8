//! Jobs over HTTP.

use leasehold_testbed::{Proxy, Redis};
use serde_json::{Value, json};

use crate::lab::{Lab, eventually};
use crate::serve::access::{entry, guarded};
use crate::serve::gateway::{Gateway, over_each};

fn begin(gateway: &Gateway, ask: &Value) -> Value {
    let reply = gateway.post("/v1/jobs/report/begin", ask);
    assert_eq!(reply.status, if reply.body["action"] == "run" { 200 } else { 409 }, "{reply:?}");
    reply.body
}

/// Ends a run. Returns the status.
fn end(gateway: &Gateway, turn: &Value, ok: &Value) -> u16 {
    let body = json!({ "token": turn["token"], "fence": turn["fence"], "ok": ok });
    gateway.post("/v1/jobs/report/end", &body).status
}

/// Whether `leasehold once` runs a command for this version.
fn runs(lab: &Lab, version: &str) -> bool {
    let once = ["once", "report", "--version", version, "-q", "--", "echo", "it ran"];
    lab.run(&once).stdout.contains("it ran")
}

#[test]
fn one_of_many_clients_runs_a_job() {
    over_each(|lab| {
        let gateways = [lab.gateway(&[]), lab.gateway(&[])];
        let ask = json!({ "version": "v42", "ttl_ms": 600_000, "owner": "ci" });
        let begun: Vec<Value> = std::thread::scope(|scope| {
            let threads: Vec<_> = (0..8)
                .map(|client| {
                    scope.spawn({
                        let (gateways, ask) = (&gateways, &ask);
                        move || begin(&gateways[client % 2], ask)
                    })
                })
                .collect();
            threads.into_iter().map(|thread| thread.join().unwrap()).collect()
        });
        let turns: Vec<_> = begun.iter().filter(|begun| begun["outcome"] == "turn").collect();
        let [turn] = turns[..] else { panic!("{begun:?}") };
        let running = begun.iter().filter(|begun| begun["outcome"] == "running").count();
        assert_eq!(running, 7, "{begun:?}");

        // The answer was lost, so the client sends the end again, to another gateway.
        for gateway in &gateways {
            assert_eq!(end(gateway, &turn["turn"], &json!(true)), 200);
        }
        assert_eq!(end(&gateways[0], &turn["turn"], &json!(false)), 410, "it succeeded");
        let ran = begin(&gateways[1], &ask);
        assert_eq!((&ran["outcome"], &ran["run"]["owner"]), (&json!("ran"), &json!("ci")));
        eventually("the list", || {
            let jobs = gateways[0].get("/v1/jobs?prefix=rep").body["jobs"].clone();
            (jobs[0]["state"] == "succeeded" && jobs[0]["period"] == "v42").then_some(())
        });
        assert!(!runs(lab, "v42") && runs(lab, "v43"));
        assert_eq!(begin(&gateways[0], &json!({ "version": "v43" }))["outcome"], "ran");
    });
}

#[test]
fn a_run_that_failed_or_was_given_up_is_repeated() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let ask = json!({ "every_ms": 288_000_000_000_u64, "retries": 1, "ttl_ms": 600_000 });
        for (result, next) in
            [(json!(null), "turn"), (json!(false), "turn"), (json!(false), "failed")]
        {
            let turn = begin(&gateway, &ask);
            assert_eq!(turn["outcome"], "turn", "{turn}");
            assert_eq!(end(&gateway, &turn["turn"], &result), 200);
            let then = begin(&gateway, &ask);
            assert_eq!(then["outcome"], next, "after {result}: {then}");
            if next == "turn" {
                assert_eq!(end(&gateway, &then["turn"], &json!(null)), 200);
            }
        }
    });
}

#[test]
fn a_runner_that_died_is_replaced_and_cannot_end_the_job() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        // A busy machine may need longer than this TTL to answer.
        let dead = eventually("a short run", || {
            let ask = json!({ "version": "v1", "ttl_ms": 500 });
            let reply = gateway.post("/v1/jobs/report/begin", &ask);
            (reply.body["outcome"] == "turn").then_some(reply.body)
        });
        let next = eventually("the next run", || {
            let next = begin(&gateway, &json!({ "version": "v1", "ttl_ms": 600_000 }));
            (next["outcome"] == "turn").then_some(next)
        });
        assert!(next["turn"]["fence"].as_u64() > dead["turn"]["fence"].as_u64());
        assert_eq!(end(&gateway, &dead["turn"], &json!(true)), 410);
        assert_eq!(end(&gateway, &next["turn"], &json!(true)), 200);
    });
}

/// The version was never run, and yet it counted as failed.
#[test]
fn a_run_whose_beginning_was_not_answered_has_not_died() {
    let redis = Redis::start();
    let proxy = Proxy::before(redis.port());
    let lab = Lab::at(redis.url_on(proxy.port()));
    let gateway = lab.gateway(&[]);
    let ask = json!({ "version": "v1", "ttl_ms": 5_000 });
    for lost in 1..=4 {
        proxy.drop_reply_to(br#""job/1""#);
        eventually("the record of the beginning", || {
            if proxy.counts().dropped_replies == lost {
                return Some(());
            }
            gateway.post("/v1/jobs/report/begin", &ask);
            None
        });
    }
    let outcome = eventually("a decision", || {
        let outcome = gateway.post("/v1/jobs/report/begin", &ask).body["outcome"].clone();
        ["turn", "failed"].iter().any(|decided| outcome == *decided).then_some(outcome)
    });
    assert_eq!(outcome, "turn");
}

#[test]
fn a_job_needs_one_schedule() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    for (ask, says) in [
        (json!({}), "every_ms"),
        (json!({ "version": "v1", "every_ms": 1_000 }), "every_ms"),
        (json!({ "cron": "soon" }), "cron"),
        (json!({ "cron": "0 3 * * *", "zone": "Mars" }), "time zone"),
        (json!({ "every_ms": 1 }), "period"),
    ] {
        let reply = gateway.post("/v1/jobs/report/begin", &ask);
        assert_eq!((reply.status, reply.problem()), (422, "invalid"), "{ask}: {reply:?}");
        assert!(reply.body["detail"].as_str().unwrap().contains(says), "{ask}: {reply:?}");
    }
    let ask = json!({ "cron": "0 3 * * *", "zone": "Europe/Berlin", "ttl_ms": 600_000 });
    assert_eq!(begin(&gateway, &ask)["outcome"], "turn");
    assert_eq!(begin(&gateway, &ask)["outcome"], "running");
}

/// The answer said that the hold had ended.
#[test]
fn the_end_of_a_run_needs_its_fence() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let turn = begin(&gateway, &json!({ "version": "v1", "ttl_ms": 600_000 }))["turn"].clone();
    let wrong = json!({ "token": turn["token"], "fence": 1, "ok": true });
    let refused = gateway.post("/v1/jobs/report/end", &wrong);
    assert_eq!((refused.status, refused.problem()), (410, "lost"));
    assert!(refused.text.contains("`fence` does not match its `turn`"), "{refused:?}");
    assert_eq!(end(&gateway, &turn, &json!(true)), 200);
}

/// A gateway stopped right after it began a run, and nobody added the job to the list later.
#[test]
fn the_end_of_a_run_lists_the_job() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let turn = begin(&gateway, &json!({ "version": "v1", "ttl_ms": 600_000 }));
        let jobs = || gateway.get("/v1/jobs").body["jobs"].clone();
        eventually("the list", || (jobs()[0]["state"] == "running").then_some(()));
        let forgot = lab.run(&["forget", "leasehold:jobs", "-q"]);
        assert_eq!(forgot.code, Some(0), "{forgot:?}");
        assert_eq!(jobs(), json!([]));
        assert_eq!(end(&gateway, &turn["turn"], &json!(true)), 200);
        eventually("the list", || (jobs()[0]["state"] == "succeeded").then_some(()));
    });
}

#[test]
fn a_missed_job_names_its_times_and_runs_without_a_limit() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let mut ask = json!({ "cron": "0 0 29 2 *", "zone": "Asia/Tokyo", "no_later_than_ms": 1000 });
    let missed = begin(&gateway, &ask);
    let times = &missed["times"];
    assert_eq!((&missed["outcome"], &times["zone"]), (&json!("missed"), &json!("Asia/Tokyo")));
    let [previous, next] = ["previous_unix_ms", "next_unix_ms"].map(|at| times[at].as_u64());
    assert_eq!(next.unwrap() - previous.unwrap(), (4 * 365 + 1) * 86_400_000, "{missed}");
    ask["no_later_than_ms"] = Value::Null;
    assert_eq!(begin(&gateway, &ask)["outcome"], "turn");
}

#[test]
fn a_paused_job_is_not_begun_and_a_version_is_missed() {
    let lab = Lab::new();
    let tokens = [
        entry("operator", "operator", "{ verbs = [\"acquire\", \"read\", \"break\"] }"),
        entry("runner", "runner", "{ verbs = [\"acquire\"] }"),
    ];
    let mut gateway = guarded(&lab, &tokens.concat());
    assert!(runs(&lab, "v1"));
    let (pause, resume) = ("/v1/jobs/report/pause", "/v1/jobs/report/resume");
    let ask = json!({ "reason": "moving", "for_ms": 3_600_000 });
    gateway.token = Some("runner".to_owned());
    assert_eq!(
        [gateway.post(pause, &ask), gateway.post(resume, &json!({}))].map(|it| it.status),
        [403; 2]
    );
    gateway.token = Some("operator".to_owned());
    assert_eq!(gateway.post("/v1/jobs/reprot/pause", &ask).status, 422);
    assert_eq!(gateway.post(pause, &ask).body["pause"]["by"], "operator");
    for (ask, outcome) in [
        (json!({ "every_ms": 3_600_000_000_u64 }), "paused"),
        (json!({ "version": "v2" }), "missed"),
    ] {
        let begun = begin(&gateway, &ask);
        assert_eq!(
            (&begun["outcome"], &begun["pause"]["reason"]),
            (&json!(outcome), &json!("moving"))
        );
    }
    let list = gateway.get("/v1/jobs").body;
    assert_eq!(
        (&list["jobs"][0]["health"], &list["is_complete"]),
        (&json!("paused"), &json!(true))
    );
    assert!(gateway.post(resume, &json!({})).body["pause"].is_object());
    let ask = json!({ "version": "v2", "ttl_ms": 600_000, "too_long_after_ms": 1 });
    assert_eq!(begin(&gateway, &ask)["outcome"], "turn");
    eventually("a long run", || {
        (gateway.get("/v1/jobs").body["jobs"][0]["health"] == "too_long").then_some(())
    });
}
