//! Leaders and runs over the stores with servers of their own kind. Each request goes to another
//! gateway, so the store has to accept requests about the session of another process.

use leasehold_testbed::{Etcd, PgBouncer, Postgres, Redis, ZooKeeper};
use serde_json::{Value, json};

use crate::lab::Lab;

fn leads_and_runs(store: String) {
    let lab = Lab::patient(store);
    let [a, b] = [lab.gateway(&[]), lab.gateway(&[])];
    let ask = json!({ "note": "one", "ttl_ms": 60_000 });
    let leader = a.post("/v1/elections/boss/campaign", &ask);
    assert_eq!(leader.status, 200, "{leader:?}");
    let hold = json!({ "token": leader.body["token"], "note": "two" });
    let office = b.post("/v1/elections/boss/proclaim", &hold);
    assert_eq!((office.status, &office.body["leader"]["note"]), (200, &json!("two")), "{office:?}");
    let hold = json!({ "token": leader.body["token"] });
    assert_eq!(b.post("/v1/elections/boss/resign", &hold).body["held"], true);
    assert_eq!(a.get("/v1/elections/boss").body["leader"], Value::Null);

    let ask = json!({ "version": "v1", "ttl_ms": 60_000 });
    let run = a.post("/v1/jobs/report/begin", &ask);
    assert_eq!((run.status, &run.body["outcome"]), (200, &json!("turn")), "{run:?}");
    let turn = &run.body["turn"];
    let end = json!({ "token": turn["token"], "fence": turn["fence"], "ok": true });
    for gateway in [&b, &a] {
        let ended = gateway.post("/v1/jobs/report/end", &end);
        assert_eq!(ended.status, 200, "{ended:?}");
    }
    assert_eq!(b.post("/v1/jobs/report/begin", &ask).body["outcome"], "ran");
    let page = b.get("/v1/lines").body;
    assert_eq!(page["keys"], 0, "nothing is left: {page}");
}

#[test]
fn postgres_keeps_leaders_and_runs_of_other_gateways() {
    let server = Postgres::start();
    leads_and_runs(server.url());
}

#[test]
fn etcd_keeps_leaders_and_runs_of_other_gateways() {
    let server = Etcd::start();
    leads_and_runs(server.url());
}

#[test]
fn zookeeper_keeps_leaders_and_runs_of_other_gateways() {
    let server = ZooKeeper::start();
    leads_and_runs(server.url());
}

/// The gateway learns of the pooler only when it connects. Once, it granted locks all the same.
#[test]
fn a_gateway_behind_a_pooler_keeps_to_its_demand() {
    let server = Postgres::start();
    let pooler = PgBouncer::before(&server, "transaction");
    for (port, status) in [(server.port(), 200), (pooler.port(), 501)] {
        let lab = Lab::at(server.url_on(port));
        let gateway = lab.gateway(&["--demand", "wakes"]);
        let answer = gateway.post(&format!("/v1/locks/{port}/acquire"), &json!({}));
        assert_eq!(answer.status, status, "{answer:?}");
    }
}

/// It keeps no records, so a leader has no history and a job has no memory.
#[test]
fn redlock_has_leaders_and_no_jobs() {
    let servers = Redis::options().append_only().start_quorum(3);
    let lab = Lab::patient(servers.url());
    let [a, b] = [lab.gateway(&[]), lab.gateway(&[])];
    let leader = a.post("/v1/elections/boss/campaign", &json!({ "note": "one", "ttl_ms": 60_000 }));
    assert_eq!(leader.status, 200, "{leader:?}");
    assert_eq!(b.get("/v1/elections/boss").body["leader"]["note"], "one");
    let refused = a.post("/v1/jobs/report/begin", &json!({ "version": "v1" }));
    assert_eq!((refused.status, refused.problem()), (501, "unsupported"), "{refused:?}");
    assert_eq!(b.get("/v1/lines").body["lines"][0]["key"], "boss");
}
