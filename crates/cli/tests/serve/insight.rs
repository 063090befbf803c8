//! Why a lock is not free, and which TTL suits it: the gateway says the same as the program.

use std::io::{BufRead as _, BufReader};
use std::time::Duration;

use serde_json::{Value, json};

use crate::advise::note_holds;
use crate::lab::{Lab, signal};
use crate::serve::access::{entry, guarded};
use crate::serve::gateway::Gateway;

#[test]
fn the_advice_is_that_of_the_program() {
    let lab = Lab::new();
    note_holds(&lab, "k", 2);
    let gateway = lab.gateway(&[]);
    let advice = gateway.get("/v1/locks/k/advice").body;
    assert_eq!(advice, lab.run(&["advise", "k", "--json"]).json());
    assert_eq!((&advice["ttl_ms"], &advice["advised_ttl_ms"]), (&json!(30_000), &json!(120_000)));
    // The group of 500 s ends after 524.288 s.
    assert_eq!(advice["advised_max_hold_ms"], 2 * 524_288);
    let unknown = gateway.get("/v1/locks/unknown/advice").body;
    assert_eq!((&unknown["holds"], &unknown["advised_ttl_ms"]), (&json!(0), &Value::Null));
}

/// Takes a key, or a place in its line. The names are those of commands of `leasehold run`.
fn claim(gateway: &Gateway, key: &str, owner: &str) {
    gateway.take_or_queue(key, json!({ "owner": owner, "ttl_ms": 600_000 }));
}

fn close_a_cycle(gateway: &Gateway) {
    for (key, owner) in [("a", "h:1"), ("b", "i:2"), ("b", "h:3 in h:1")] {
        claim(gateway, key, owner);
    }
    // sleep: the ages of the waits must differ by more than the reading of their keys can take.
    std::thread::sleep(Duration::from_secs(3));
    claim(gateway, "a", "i:4 in i:2");
}

#[test]
fn watch_tells_who_closed_a_deadlock() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    close_a_cycle(&gateway);
    let mut watch = lab.leasehold(&["watch", "a", "--json"]).spawn().unwrap();
    let lines = BufReader::new(watch.stdout.take().unwrap()).lines();
    let mut events = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
    let deadlock = events.find(|event| event["event"] == "deadlock").unwrap();
    assert_eq!(deadlock["owner"], "i:4 in i:2");
    signal(watch.id(), "INT");
    watch.wait().unwrap();
}

#[test]
fn a_deadlock_is_named_to_those_who_may_read_its_keys() {
    let lab = Lab::new();
    let tokens = [
        entry("all", "all", "{ verbs = [\"acquire\", \"read\"] }"),
        entry("some", "some", "{ prefix = \"a\", verbs = [\"read\"] }"),
    ];
    let mut gateway = guarded(&lab, &tokens.concat());
    gateway.token = Some("all".to_owned());
    close_a_cycle(&gateway);
    let why = gateway.get("/v1/locks/a/why").body;
    assert_eq!(why["deadlock"], json!(["a", "b"]));
    assert_eq!(why["closed_by"]["owner"], "i:4 in i:2");
    let program = lab.run(&["why", "a", "--json"]).json();
    assert_eq!(why["deadlock"], program["deadlock"]);
    assert_eq!(program["closed_by"]["owner"], "i:4 in i:2");

    gateway.token = Some("some".to_owned());
    let why = gateway.get("/v1/locks/a/why").body;
    let links = why["links"].as_array().unwrap();
    assert_eq!((links.len(), &why["deadlock"]), (1, &json!([])), "{why}");
    // The token may see the waiter of `a`, but not the holder of `b`.
    assert!(!why.to_string().contains("\"i:2\"") && why["closed_by"].is_null(), "{why}");
    assert_eq!(gateway.get("/v1/locks/b/why").status, 403);
}

/// Takes `x` and `y`, and returns the requests with which each holder asks for the other key.
fn crossing(gateway: &Gateway) -> [Value; 2] {
    ["x", "y"].map(|key| {
        let ask = json!({ "ttl_ms": 600_000 });
        let fence = &gateway.post(&format!("/v1/locks/{key}/acquire"), &ask).body["fence"];
        let within = json!([{ "key": key, "fence": fence }]);
        json!({ "ttl_ms": 600_000, "keep_place": true, "wait_ms": 1, "note": "mine", "within": within })
    })
}

#[test]
fn claims_within_holds_are_a_deadlock_between_requests() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let [in_x, mut in_y] = crossing(&gateway);
    let waits = gateway.post("/v1/locks/y/acquire", &in_x);
    assert_eq!((waits.status, &waits.body["deadlock"]), (202, &Value::Null));
    (in_y["wait_ms"], in_y["on_deadlock"]) = (json!(50_000), json!("tell"));
    let told = gateway.post("/v1/locks/x/acquire", &in_y);
    assert_eq!((told.status, &told.body["deadlock"]), (202, &json!(["x", "y"])));

    let why = gateway.get("/v1/locks/x/why").body;
    assert_eq!((&why["deadlock"], &why["closed_by"]["note"]), (&json!(["x", "y"]), &json!("mine")));
    assert_eq!(lab.run(&["why", "y"]).code, Some(1));
    assert_eq!(lab.run(&["ls"]).stdout, "x\ny\n");
    assert_eq!(gateway.get("/v1/locks").body["keys"], json!(["x", "y"]));

    gateway.post("/v1/locks/x/release", &json!({ "token": told.body["place"] }));
    assert_eq!(gateway.get("/v1/locks/y/why").body["deadlock"], json!([]));
    in_y["on_deadlock"] = json!("fail");
    let failed = gateway.post("/v1/locks/x/acquire", &in_y);
    assert_eq!((failed.status, &failed.body["type"]), (409, &json!("/problems#deadlock")));
}

#[test]
fn a_caller_cannot_name_the_holds_of_other_keys() {
    let lab = Lab::new();
    let tokens = [
        entry("all", "all", "{ verbs = [\"acquire\", \"read\"] }"),
        entry("some", "some", "{ prefix = \"x\", verbs = [\"acquire\"] }"),
    ];
    let mut gateway = guarded(&lab, &tokens.concat());
    gateway.token = Some("all".to_owned());
    let [in_x, mut in_y] = crossing(&gateway);
    assert_eq!(gateway.post("/v1/locks/y/acquire", &in_x).status, 202);
    gateway.token = Some("some".to_owned());
    assert_eq!(gateway.post("/v1/locks/x/acquire", &in_y).status, 202);
    assert_eq!(lab.run(&["why", "x"]).code, Some(0));
    in_y["within"] = json!(vec![in_y["within"][0].clone(); 129]);
    assert_eq!(gateway.post("/v1/locks/x/acquire", &in_y).status, 422);
}

#[test]
fn a_long_line_is_shown_in_part() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    for owner in ["holder", "first", "second", "third"] {
        claim(&gateway, "k", owner);
    }
    let line = gateway.get("/v1/locks/k?most=2").body;
    let waiters = line["waiters"].as_array().unwrap().iter();
    let waiters: Vec<_> = waiters.map(|waiter| waiter["owner"].as_str().unwrap()).collect();
    assert_eq!(waiters, ["first", "second"]);
    assert_eq!((&line["more_holders"], &line["more_waiters"]), (&json!(0), &json!(1)));
    let whole = gateway.get("/v1/locks/k").body;
    assert_eq!(
        (whole["waiters"].as_array().unwrap().len(), &whole["more_waiters"]),
        (3, &json!(0))
    );
}
