//! `--log-holds`: a line of JSON for each grant and each release.

use std::io::{BufRead as _, BufReader};

use serde_json::{Value, json};

use crate::lab::{Lab, eventually};
use crate::serve::gateway::{Gateway, send};

/// The events that a gateway has printed, as soon as they are so many.
fn events(gateway: &Gateway, count: usize) -> Vec<Value> {
    eventually("the events", || {
        let log = gateway.process.log();
        let events: Vec<_> = log.lines().flat_map(serde_json::from_str).collect();
        (events.len() >= count).then_some(events)
    })
}

#[test]
fn each_grant_and_release_has_a_line_without_its_token() {
    let lab = Lab::new();
    let gateway = lab.gateway(&["--log-holds"]);
    let post = |path: &str, body: Value| gateway.post(path, &body).body;
    let note = "a\n\u{9b}\"b";
    let lock = post("/v1/locks/k/acquire", json!({ "owner": "web-1", "note": note }));
    let place =
        post("/v1/locks/k/acquire", json!({ "keep_place": true, "wait_ms": 1 }))["place"].clone();
    for _ in 0..2 {
        gateway.release("k", &lock["token"]);
        post("/v1/locks/k/acquire", json!({ "place": place, "wait_ms": 30_000 }));
    }
    post("/v1/locks/k/break", json!({ "reason": "it hangs" }));
    let leader = post("/v1/elections/e/campaign", json!({}));
    post("/v1/elections/e/resign", json!({ "token": leader["token"] }));
    let turn = post("/v1/jobs/j/begin", json!({ "version": "1" }))["turn"].clone();
    post("/v1/jobs/j/end", json!({ "token": turn["token"], "fence": turn["fence"], "ok": true }));
    let dapr = json!({ "resourceId": "r", "lockOwner": "o", "expiryInSeconds": 600 });
    post("/v1.0-alpha1/lock/s", dapr.clone());
    post("/v1.0-alpha1/unlock/s", dapr);

    let events = events(&gateway, 10);
    let short = |event: &Value| ["event", "kind", "key"].map(|it| event[it].to_string()).join(" ");
    let said: Vec<_> = events.iter().map(|event| short(event).replace('"', "")).collect();
    let expected = "grant lock k, release lock k, grant lock k, break lock k, grant leader e, \
                    release leader e, grant job j, release job j, grant dapr s/r, release dapr s/r";
    assert_eq!(said.join(", "), expected);
    for event in &events[..2] {
        assert_eq!((&event["fence"], &event["note"]), (&lock["fence"], &json!(note)));
        assert_eq!((&event["owner"], &event["caller"]), (&json!("web-1"), &json!("127.0.0.1")));
        event["time"].as_str().unwrap().parse::<jiff::Timestamp>().unwrap();
    }
    assert_eq!(events[3]["reason"], "it hangs");
    let log = gateway.process.log();
    assert!(!log.contains('\u{9b}'), "{log}");
    for token in [&lock["token"], &place, &leader["token"], &turn["token"]] {
        let mut secrets = token.as_str().unwrap().split('.').filter(|part| part.len() >= 20);
        assert!(secrets.clone().count() > 0 && secrets.all(|part| !log.contains(part)), "{log}");
    }
}

#[test]
fn the_lines_of_two_gateways_name_the_same_hold() {
    let lab = Lab::new();
    let [first, second] = [(); 2].map(|()| lab.gateway(&["--log-holds"]));
    second.release("k", &first.take("k", 600_000)["token"]);
    let (grant, release) = (&events(&first, 1)[0], &events(&second, 1)[0]);
    assert!(grant["hold"].is_string() && grant["hold"] == release["hold"], "{grant} {release}");
    first.take("short", 6_000);
    assert_eq!(events(&first, 3)[2]["event"], "lapse");

    let silent = lab.gateway(&[]);
    silent.release("k", &silent.take("k", 600_000)["token"]);
    silent.process.terminate();
    assert!(!silent.process.log().contains('{'));
}

#[test]
fn a_reader_that_stands_still_holds_up_no_request() {
    let lab = Lab::new();
    let mut serve = lab.leasehold(&["serve", "--no-auth", "--listen=127.0.0.1:0", "--log-holds"]);
    let mut process = serve.spawn().unwrap();
    let said = BufReader::new(process.stderr.take().unwrap()).lines().next().unwrap().unwrap();
    let post = |path: &str, body: Value| {
        let (address, kind) = (said.split_once("at http://").unwrap().1, Some("application/json"));
        let reply = send(address, None, "POST", path, kind, body.to_string().as_bytes()).unwrap();
        assert_eq!(reply.status, 200, "{reply:?}");
        reply.body
    };
    // Nobody reads stdout, and these lines are three times as long as a pipe.
    let long = json!({ "owner": "\"".repeat(1_000), "note": "\"".repeat(1_000) });
    for number in 0..50 {
        let grant = post(&format!("/v1/locks/{number}/acquire"), long.clone());
        post(&format!("/v1/locks/{number}/renew"), json!({ "token": grant["token"] }));
    }
    crate::lab::signal(process.id(), "TERM");
    assert_eq!(process.wait().unwrap().code(), Some(0));
}
