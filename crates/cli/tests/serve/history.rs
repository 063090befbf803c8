//! The history of the holds and runs of callers.

use leasehold_testbed::Redis;
use serde_json::json;

use crate::history::each;
use crate::lab::{Lab, eventually};
use crate::serve::gateway::over_each;

const HISTORY: &str = "/v1/locks/k/history";

#[test]
fn a_hold_may_begin_and_end_at_different_gateways() {
    over_each(|lab| {
        let (one, other) = (lab.gateway(&[]), lab.gateway(&[]));
        let wanted = json!({ "owner": "alice", "note": "n", "ttl_ms": 600_000 });
        let first = one.post("/v1/locks/k/acquire", &wanted).body;
        assert_eq!(other.release("k", &first["token"]), true);
        assert_eq!(one.release("k", &first["token"]), false, "a repetition is no loss");
        one.take("k", 600_000);
        assert_eq!(other.post("/v1/locks/k/break", &json!({ "reason": "why" })).status, 200);
        one.take("k", 6_000);
        let holds = eventually("three ends", || {
            let holds = other.get(HISTORY).body["holds"].clone();
            (each(&holds, "state") == json!(["released", "broken", "died"])).then_some(holds)
        });
        assert_eq!((&holds[0]["owner"], &holds[0]["fence"]), (&json!("alice"), &first["fence"]));
        assert!(holds[1]["reason"] == "why" && holds[1]["broken_by"].is_string(), "{holds}");
        assert_eq!(one.get(&format!("{HISTORY}?at_unix_ms=1")).body["holds"], json!([]));
        assert_eq!(one.get(&format!("{HISTORY}?at=noon")).status, 422);
    });
}

#[test]
fn a_gateway_counts_every_hold_and_writes_at_its_end() {
    let lab = Lab::new();
    let (gateway, silent) = (lab.gateway(&[]), lab.gateway(&["--no-history"]));
    silent.release("k", &silent.take("k", 600_000)["token"]);
    for _ in 0..70 {
        gateway.release("k", &gateway.take("k", 600_000)["token"]);
    }
    let turn = &gateway.post("/v1/jobs/j/begin", &json!({ "version": "v1" })).body["turn"];
    let end = json!({ "token": turn["token"], "fence": turn["fence"], "ok": false, "code": 3 });
    assert_eq!(gateway.post("/v1/jobs/j/end", &end).status, 200);
    gateway.process.terminate();
    eventually("its end", || (!gateway.process.is_running()).then_some(()));
    let history = silent.get(HISTORY).body;
    assert_eq!(each(&history["holds"], "state"), json!(vec!["released"; 50]));
    assert_eq!(history["left_out"], 20);
    let job = &silent.get("/v1/jobs").body["jobs"][0];
    assert_eq!((&job["health"], each(&job["runs"], "code")), (&json!("failed"), json!([3])));
    assert_eq!(silent.get("/v1/locks/j/history").body["kind"], "job");
}

#[test]
fn a_brief_hold_is_listed_without_a_record_of_its_own() {
    let redis = Redis::start();
    let lab = Lab::at(format!("{}?timeout=20s", redis.url()));
    let (gateway, reader) = (lab.gateway(&[]), lab.gateway(&[]));
    let hold = |key: &str| {
        let grant = gateway.take(key, 600_000);
        gateway.release(key, &grant["token"]);
        grant["fence"].clone()
    };
    let fences =
        |key: &str| each(&reader.get(&format!("/v1/locks/{key}/history")).body["holds"], "fence");
    let first: Vec<_> = (0..200).map(|order| hold(&format!("order-{order}"))).collect();
    for order in [0, 100, 199] {
        let key = format!("order-{order}");
        eventually(&key, || (fences(&key) == json!([first[order]])).then_some(()));
    }
    // On a stalled machine, a few holds last too long for the journal.
    let records = redis.cli(&["KEYS", "*:record:leasehold:history:*"]).lines().count();
    assert!(records < 50, "{records} keys have their own history");

    let both = json!([first[7], hold("order-7")]);
    eventually("both holds", || (fences("order-7") == both).then_some(()));
    for key in ["order-7", "order-100"] {
        assert_eq!(lab.run(&["forget", key]).code, Some(0));
        assert_eq!(fences(key), json!([]));
    }
    assert_eq!(fences("order-199"), json!([first[199]]));
}

#[test]
fn a_journaled_hold_does_not_hide_a_full_budget() {
    let lab = Lab::new();
    assert_eq!(lab.run(&["history", "--set-budget", "1KiB"]).code, Some(0));
    let (gateway, reader) = (lab.gateway(&[]), lab.gateway(&["--no-history"]));
    let hold = || gateway.release("k", &gateway.take("k", 600_000)["token"]);
    hold();
    eventually("the first hold", || (reader.get(HISTORY).body["holds"] != json!([])).then_some(()));
    hold();
    gateway.process.terminate();
    eventually("its end", || (!gateway.process.is_running()).then_some(()));
    let history = reader.get(HISTORY).body;
    // On a stalled machine, the first hold gets its own record, which may have room for both.
    let has_both = each(&history["holds"], "state") == json!(["released", "released"]);
    assert!(has_both || history["is_complete"] == false, "{history}");
}
