//! Two gateways behind a balancer: one grants a hold, and the other releases it.

use leasehold_testbed::{Etcd, Postgres, Redis, ZooKeeper};
use serde_json::json;

use crate::lab::{Lab, eventually};
use crate::serve::gateway::Gateway;

/// No hold lapses during a test.
const HOUR: u64 = 3_600_000;

/// Takes and releases locks beside one hold that stays. `sessions` counts what the server keeps.
fn only_live_holds_are_kept(store: String, locks: usize, sessions: impl Fn() -> usize) {
    let lab = Lab::patient(store);
    // The records of etcd have leases, too.
    let gateways = [(); 2].map(|()| lab.gateway(&["--no-history"]));
    let stays = json!({ "token": gateways[0].take("stays", HOUR)["token"] });
    let before = sessions();
    for number in 0..locks {
        let key = format!("k{}", number % 7);
        let grant = gateways[0].take(&key, HOUR);
        assert_eq!(gateways[1].release(&key, &grant["token"]), true);
    }
    // Each gateway may have connected meanwhile.
    eventually("the end of the sessions", || (sessions() <= before + 2).then_some(()));
    assert_eq!(gateways[1].post("/v1/locks/stays/renew", &stays).status, 200);
}

fn channels(server: &Redis) -> usize {
    server.cli(&["pubsub", "channels", "leasehold:wake:*"]).lines().count()
}

#[test]
fn redis_keeps_no_channels_of_released_holds() {
    let server = Redis::start();
    only_live_holds_are_kept(format!("{}?timeout=20s", server.url()), 20, || channels(&server));
}

#[test]
fn redlock_keeps_no_channels_of_released_holds() {
    let servers = Redis::options().append_only().start_quorum(3);
    only_live_holds_are_kept(servers.url(), 20, || servers.iter().map(channels).max().unwrap());
}

#[test]
fn postgres_keeps_no_sessions_of_released_holds() {
    let server = Postgres::start();
    let rows = || server.psql("SELECT count(*) FROM leasehold.sessions").trim().parse().unwrap();
    only_live_holds_are_kept(server.url(), 20, rows);
}

#[test]
fn etcd_keeps_no_leases_of_released_holds() {
    let server = Etcd::start();
    let leases = || server.ctl_says(&["lease", "list"]).lines().count();
    only_live_holds_are_kept(server.url(), 20, leases);
}

#[test]
fn zookeeper_has_room_for_locks_and_stays_ready_if_full() {
    let server = ZooKeeper::options().config("maxClientCnxns", "30").start();
    let connections = || server.ask(0, "cons").matches("sid=").count();
    only_live_holds_are_kept(server.url(), 70, connections);

    let lab = Lab::at(server.url());
    let gateway = lab.gateway(&[]);
    let hold = json!({ "token": gateway.take("first", HOUR)["token"] });
    let take = |number| {
        gateway.post(&format!("/v1/locks/full{number}/acquire"), &json!({ "ttl_ms": HOUR }))
    };
    let refused = (0..31).map(take).find(|reply| reply.status != 200).expect("it is full");
    assert!(refused.text.contains("maxClientCnxns"), "{refused:?}");
    assert_eq!(gateway.post("/v1/locks/first/renew", &hold).status, 200);
    // Callers share the answer of `/readyz` for a moment. The line of a key takes the same way.
    for path in ["/readyz", "/v1/locks/first"] {
        assert_eq!(gateway.get(path).status, 200, "{path}");
    }
}

#[test]
fn a_full_gateway_refuses_only_new_claims() {
    let lab = Lab::new();
    let (full, other) = (lab.gateway(&["--max-holds", "2"]), lab.gateway(&[]));
    for _ in 0..5 {
        assert_eq!(other.release("k", &full.take("k", HOUR)["token"]), true);
    }
    let hold = json!({ "token": full.take("k", HOUR)["token"] });
    let mut waits = json!({ "keep_place": true, "wait_ms": 1, "ttl_ms": HOUR });
    waits["place"] = full.post("/v1/locks/k/acquire", &waits).body["place"].clone();
    let dapr = json!({ "resourceId": "r", "lockOwner": "o", "expiryInSeconds": 60 });
    for (path, ask) in [
        ("/v1/locks/new/acquire", json!({})),
        ("/v1/locks/new/acquire", json!({ "wait_ms": 1 })),
        ("/v1/elections/new/campaign", json!({})),
        ("/v1/jobs/new/begin", json!({ "version": "v1" })),
        ("/v1.0-alpha1/lock/new", dapr),
    ] {
        let refused = full.post(path, &ask);
        assert_eq!((refused.status, refused.problem()), (503, "overloaded"), "{path}");
        assert!(
            refused.text.contains("2 holds and queue positions")
                && refused.text.contains("--max-holds")
        );
    }
    assert_eq!(full.get("/readyz").status, 200);
    assert_eq!(full.post("/v1/locks/k/renew", &hold).status, 200);
    assert_eq!(full.post("/v1/locks/k/acquire", &waits).status, 202);
    other.take("elsewhere", HOUR);
    assert_eq!(full.release("k", &hold["token"]), true);
    full.take("new", HOUR);
}

/// The value of the sample that begins like this.
fn sample(gateway: &Gateway, begins: &str) -> Option<String> {
    let page = gateway.get("/metrics").text;
    let line = page.lines().find(|line| line.starts_with(begins))?;
    line.rsplit(' ').next().map(ToOwned::to_owned)
}

#[test]
fn lapsed_and_broken_holds_are_counted_once() {
    let lab = Lab::new();
    let (gateway, other) = (lab.gateway(&["--metric-key", "lost*"]), lab.gateway(&[]));
    other.release("released", &gateway.take("released", HOUR)["token"]);
    let take = |number| gateway.take(&format!("lost{number}"), 6_000);
    let lapsing: Vec<_> = (0..25).map(take).collect();
    let lapsed = r#"leasehold_losses_total{key="lost*",cause="not renewed in time"}"#;
    eventually("25 losses", || sample(&gateway, lapsed).filter(|count| count == "25"));
    let broken = gateway.take("lost", HOUR);
    other.post("/v1/locks/lost/break", &json!({}));
    for (key, grant) in [("lost0", &lapsing[0]), ("lost", &broken), ("lost", &broken)] {
        let hold = json!({ "token": grant["token"] });
        assert_eq!(gateway.post(&format!("/v1/locks/{key}/renew"), &hold).status, 410);
    }
    assert_eq!(sample(&gateway, lapsed).unwrap(), "25");
    let refused = r#"leasehold_losses_total{key="lost*",cause="it had ended before"#;
    assert_eq!(sample(&gateway, refused).unwrap(), "1");
    eventually("no hold", || sample(&gateway, r#"leasehold_held{key="*"}"#).filter(|it| it == "0"));
    assert_eq!(sample(&gateway, r#"leasehold_losses_total{key="*""#), None);
}
