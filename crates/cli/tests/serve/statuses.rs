//! A 2xx response to a claim means that the caller may work, so `curl --fail … && work` is correct.

use std::process::Command;

use serde_json::{Value, json};

use crate::lab::Lab;
use crate::serve::access::{entry, guarded};
use crate::serve::gateway::{Gateway, over_each};

#[test]
fn a_wait_that_times_out_fails_and_leaves_the_queue() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        gateway.take("k", 600_000);
        let id = "0f8fad5b-d9cb-469f-a165-70867728950e";
        for wait in [json!({ "wait_ms": 50 }), json!({ "wait_ms": 50, "request_id": id })] {
            for (path, request) in [
                ("/v1/locks/k/acquire", &wait),
                ("/v1/elections/k/campaign", &wait),
                ("/v1/acquire-any", &json!({ "keys": ["k"], "lock": wait })),
            ] {
                let reply = gateway.post(path, request);
                assert_eq!((reply.status, reply.problem()), (409, "held"), "{reply:?}");
                assert!(reply.body["holder"].is_object(), "{reply:?}");
                assert_eq!(gateway.get("/v1/locks/k").body["waiters"], json!([]), "{path}");
            }
        }
    });
}

#[test]
fn work_that_must_be_skipped_has_an_error_status() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let begin = |version| gateway.post("/v1/jobs/j/begin", &json!({ "version": version }));
    let outcome = |version| {
        let reply = begin(version);
        json!([reply.status, reply.problem(), reply.body["action"], reply.body["reason"]])
    };
    let end = |turn: &Value, ok: bool| {
        let fields = json!({ "token": turn["token"], "fence": turn["fence"], "ok": ok });
        assert_eq!(gateway.post("/v1/jobs/j/end", &fields).status, 200);
    };
    let turn = begin("1").body["turn"].take();
    assert_eq!(outcome("1"), json!([409, "skipped", "skip", "running"]));
    end(&turn, true);
    assert_eq!(outcome("1"), json!([409, "skipped", "skip", "done"]));
    end(&begin("2").body["turn"], false);
    assert_eq!(outcome("2"), json!([409, "job-failed", "error", "failed"]));
}

fn post_as(agent: &str, gateway: &Gateway, path: &str, body: &Value) -> Value {
    let url = format!("http://{}/v1/{path}", gateway.address);
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--noproxy", "*", "--user-agent", agent, &url]);
    curl.args(["--header", "content-type: application/json", "--data", &body.to_string()]);
    serde_json::from_slice(&curl.output().unwrap().stdout).unwrap()
}

#[test]
fn an_older_client_may_finish_its_work_but_not_start_more() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    for agent in ["leasehold/0.2.4", "leasehold-client/0.2.4 (python 3.11)"] {
        for (path, body) in [
            ("locks/k/acquire", json!({})),
            ("elections/k/campaign", json!({})),
            ("acquire-any", json!({ "keys": ["k"] })),
            ("jobs/k/begin", json!({ "version": "1" })),
            ("idempotency/k/begin", json!({})),
        ] {
            let problem = post_as(agent, &gateway, path, &body);
            assert!(problem["detail"].to_string().contains("Upgrade the client"), "{problem}");
        }
        let hold = json!({ "token": gateway.take("k", 600_000)["token"] });
        assert!(post_as(agent, &gateway, "locks/k/renew", &hold)["left_ms"].is_u64());
        assert_eq!(post_as(agent, &gateway, "locks/k/release", &hold)["held"], true);
    }
    for (key, agent) in [("a", "leasehold/0.3.0"), ("b", "leasehold-mine/0.1.0"), ("c", "")] {
        let grant = post_as(agent, &gateway, &format!("locks/{key}/acquire"), &json!({}));
        assert!(grant["token"].is_string(), "{grant}");
    }
}

#[test]
fn an_older_client_is_told_to_upgrade_before_it_needs_a_token() {
    let lab = Lab::new();
    let gateway = guarded(&lab, &entry("a", "a", ""));
    let problem = post_as("leasehold/0.2.4", &gateway, "locks/k/acquire", &json!({}));
    assert!(problem["detail"].to_string().contains("Upgrade the client"), "{problem}");
}
