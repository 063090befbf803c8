//! Large pools, which skip their full members instead of trying each one.

use leasehold::{Client, Pool};
use leasehold_proxy::Proxy;
use leasehold_testbed::{Postgres, Redis};
use serde_json::{Value, json};

use crate::lab::{Lab, eventually, patient};
use crate::serve::gateway::Gateway;

const TTL_MS: u64 = 600_000;

fn members(name: &str, count: usize) -> Vec<String> {
    (0..count).map(|at| format!("{name}{at}")).collect()
}

fn acquire_any(gateway: &Gateway, keys: &[String], lock: &Value) -> Value {
    gateway.post("/v1/acquire-any", &json!({ "keys": keys, "lock": lock })).body
}

fn hold(gateway: &Gateway, keys: &[String]) {
    for key in keys {
        gateway.take(key, TTL_MS);
    }
}

/// Trying each busy member would take more than 90 round trips.
fn busy_members_cost_few_round_trips(port: u16, url: impl Fn(u16) -> String) {
    let (lab, keys) = (Lab::patient(url(port)), members("m", 100));
    let holder = lab.gateway(&["--no-history"]);
    hold(&holder, &keys[..90]);
    hold(&holder, &keys[91..95]);
    let list = keys.join(",");
    let run = ["run", "--any", list.as_str(), "--", "sh", "-c", "echo $LEASEHOLD_KEY"];
    // A check that is slow because the machine has stalled falls back to trying each member.
    eventually("a run with few round trips", || {
        let proxy = Proxy::before(port);
        let done = Lab::patient(url(proxy.port())).run(&run);
        assert_eq!(done.stdout.trim(), "m90", "{done:?}");
        (proxy.round_trips() < 35).then_some(())
    });

    let proxy = Proxy::before(port);
    let behind_proxy = Lab::patient(url(proxy.port()));
    let gateway = behind_proxy.gateway(&["--no-history"]);
    eventually("a grant with few round trips", || {
        let before = proxy.round_trips();
        let grant = acquire_any(&gateway, &keys, &json!({}));
        let round_trips = proxy.round_trips() - before;
        assert_eq!(grant["key"], "m90", "{grant}");
        gateway.release("m90", &grant["token"]);
        (round_trips < 25).then_some(())
    });
}

fn available_members_are_not_skipped(url: &str) {
    let lab = Lab::patient(url.to_owned());
    let (gateway, keys) = (lab.gateway(&["--no-history"]), members("a", 12));
    hold(&gateway, &keys[..11]);

    // No other member is free, so a repeated request has to find its own hold.
    let request = json!({ "request_id": "0f8fad5bd9cb469fa16570867728950e", "ttl_ms": TTL_MS });
    let grant = acquire_any(&gateway, &keys, &request);
    assert_eq!(grant["key"], "a11", "{grant}");
    assert_eq!(acquire_any(&gateway, &keys, &request)["token"], grant["token"]);
    gateway.release("a11", &grant["token"]);

    // The release of a dropped guard may not have reached the store yet.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let client = Client::open(&patient(url)).unwrap();
        let pool = Pool::new(keys.iter().map(|key| client.mutex(key.as_str()).unwrap())).unwrap();
        for _ in 0..10 {
            assert_eq!(pool.try_lock().await.unwrap().unwrap().key().as_str(), "a11");
        }
        client.close().await.unwrap();
    });

    let slots = members("s", 12);
    let lock = json!({ "slots": 2, "ttl_ms": TTL_MS });
    for key in slots[..11].iter().flat_map(|key| [key, key]) {
        assert_eq!(acquire_any(&gateway, &slots, &lock)["key"], key.as_str());
    }

    // This holder's gateway is gone, so only the pool can notice that its holds have expired.
    let crashed = lab.gateway(&["--no-history"]);
    crashed.take("a11", 5_000);
    let expiring = json!({ "slots": 2, "units": 2, "ttl_ms": 5_000 });
    crashed.take_or_queue("s11", expiring);
    drop(crashed);
    eventually("the grant of an expired mutex", || {
        (acquire_any(&gateway, &keys, &json!({}))["key"] == "a11").then_some(())
    });
    eventually("the grant of an expired slot", || {
        (acquire_any(&gateway, &slots, &lock)["key"] == "s11").then_some(())
    });
}

#[test]
fn redis_skips_busy_members_in_few_round_trips() {
    let server = Redis::start();
    busy_members_cost_few_round_trips(server.port(), |port| server.url_on(port));
}

#[test]
fn postgres_skips_busy_members_in_few_round_trips() {
    let server = Postgres::start();
    busy_members_cost_few_round_trips(server.port(), |port| server.url_on(port));
}

#[test]
fn redis_never_skips_an_available_member() {
    available_members_are_not_skipped(&Redis::start().url());
}

#[test]
fn postgres_never_skips_an_available_member() {
    available_members_are_not_skipped(&Postgres::start().url());
}
