//! A holder with a long TTL that had waited keeps its lock, whatever the store forgets of the wait
//! or hears of it late. And a grant whose short lease has lapsed does not return after a crash.

use std::time::Duration;

use leasehold_testbed::{Postgres, Proxy, Redis, RedisCluster};
use serde_json::{Value, json};

use crate::lab::{Lab, Process, eventually};
use crate::long_waits::{TTL, WAITER_LEASE, acquire, release, token_of};
use crate::serve::gateway::{Gateway, Reply};

/// Keys of the node 0 of a cluster. There are several, because data under a random name could be
/// on the same node by chance.
const ON_FIRST_NODE: [&str; 4] = ["{b}1", "{b}2", "{b}3", "{b}4"];

/// The other primaries, each with its replica and one of its keys.
const OTHER_NODES: [(usize, usize, &str); 2] = [(1, 4, "c"), (2, 5, "a")];

const TTL_MS: u64 = 600_000;

#[test]
fn a_hold_outlasts_the_failover_of_other_nodes_of_a_cluster() {
    let cluster = RedisCluster::start(&Redis::options());
    let (lab, nodes) = (Lab::patient(cluster.url()), cluster.nodes());
    let queues = queue_on_first_node(&lab, &cluster);
    cluster.until_replicas_are_known();
    for (_, replica, _) in OTHER_NODES {
        // The replica cannot log in again, so it keeps the data of the wait.
        nodes[replica].cli(&["CONFIG", "SET", "masteruser", "nobody", "masterauth", "wrong"]);
        nodes[replica].cli(&["CLIENT", "KILL", "TYPE", "master"]);
    }
    let holds = queues.map(|queue| (queue.key, queue.hand_over(&lab)));
    for (primary, replica, key) in OTHER_NODES {
        nodes[primary].kill();
        assert_eq!(nodes[replica].cli(&["CLUSTER", "FAILOVER", "TAKEOVER"]), "OK");
        let knows = |node| cluster.serving(key, node) == replica;
        eventually("the failover", || [0, 3, 4, 5].into_iter().all(knows).then_some(()));
    }
    outlast_the_short_lease();
    for (key, token) in holds {
        assert_rival_is_refused(&lab, key);
        release(&lab, key, &token);
    }
}

#[test]
fn dead_nodes_of_a_cluster_block_no_waiter_on_a_healthy_node() {
    let cluster = RedisCluster::start(&Redis::options());
    let lab = Lab::patient(cluster.url());
    let queues = queue_on_first_node(&lab, &cluster);
    for (primary, ..) in OTHER_NODES {
        cluster.nodes()[primary].kill();
    }
    for queue in queues {
        release(&lab, queue.key, &queue.hand_over(&lab));
    }
}

#[test]
fn a_hold_that_is_put_back_on_a_replica_of_postgres_stays() {
    let primary = Postgres::start();
    let address = Proxy::before(primary.port());
    let lab = Lab::at(primary.url_on(address.port()));
    let first = acquire(&lab, "k");
    // A hold with a longer TTL is on the disk, and is not put back.
    let script = "echo $LEASEHOLD_FENCE > fence; until test -e go; do sleep 0.5; done";
    let holder = lab.start(&["run", "k", "--ttl=1m", "--", "sh", "-c", script]);
    lab.wait_for_line("k", 1, 1);
    // The replica gets nothing after the wait.
    let replica = Postgres::options().standby_of(&primary, "replica").start();
    replica.psql("SELECT pg_promote()");
    release(&lab, "k", &first);
    let fence: u64 = lab.wait_for_text("fence").parse().unwrap();

    address.redirect(format!("127.0.0.1:{}", replica.port()));
    primary.kill();
    outlast_the_short_lease();
    eventually("the hold", || (lab.inspect("k")["holders"][0]["fence"] == fence).then_some(()));
    assert_rival_is_refused(&lab, "k");
    std::fs::write(lab.path("go"), "").unwrap();
    let done = holder.finish();
    assert_eq!(done.code, Some(0), "{done:?}");
}

#[test]
fn a_hold_that_a_gateway_puts_back_on_a_snapshot_of_redis_stays() {
    let redis = Redis::start();
    redis.end_quarantine();
    let lab = Lab::patient(format!("{}?quarantine=1h", redis.url()));
    let gateway = lab.gateway(&[]);
    // The keys name the states of the two claims in the snapshot.
    let keys = ["waiting", "granted"];
    let firsts = keys.map(|key| gateway.take(key, TTL_MS));
    let places = keys.map(|key| (key, join_queue(&gateway, key)));
    gateway.release("granted", &firsts[1]["token"]);
    redis.cli(&["SAVE"]);
    gateway.release("waiting", &firsts[0]["token"]);
    let holds = places.map(|(key, place)| (key, collect(&gateway, key, &place)));

    redis.kill();
    redis.start_again();
    outlast_the_short_lease();
    for (key, hold) in holds {
        assert_rival_is_refused(&lab, key);
        assert_eq!(gateway.release(key, &hold["token"]), true, "{key}");
    }
}

/// In each round, another request of the wait arrives after a second gateway has the hold.
#[test]
fn a_hold_outlasts_a_late_request_of_its_wait_and_an_eviction() {
    let redis = Redis::start();
    let network = Proxy::before(redis.port());
    let [lab, far_lab] = [redis.url(), redis.url_on(network.port())].map(Lab::patient);
    // The history would add requests of its own.
    let [near, far] = [&lab, &far_lab].map(|lab| lab.gateway(&["--no-history"]));
    near.take("busy", TTL_MS);
    let records = || redis.cli(&["KEYS", "leasehold:*:record:*"]);
    let mut holds = Vec::new();
    // The first three requests join the queue, subscribe and ask again.
    for requests in 3..=4 {
        // This opens the connections and loads the scripts.
        join_queue(&far, "busy");
        let key = format!("k{requests}");
        let first = near.take(&key, TTL_MS);
        let earlier = records();
        network.stall_after(requests);
        let place = join_queue(&far, &key);
        near.release(&key, &first["token"]);
        // There is no place if the request for it is the late one.
        let hold = (place.status == 202).then(|| collect(&near, &key, &place));
        for record in records().lines().filter(|record| !earlier.contains(record)) {
            redis.cli(&["DEL", record]);
        }
        if network.resume() {
            holds.extend(hold.map(|hold| (key, hold)));
        }
    }
    assert!(!holds.is_empty(), "no request was late");
    outlast_the_short_lease();
    for (key, hold) in holds {
        assert_rival_is_refused(&lab, &key);
        assert_eq!(near.release(&key, &hold["token"]), true, "{key}");
    }
}

#[test]
fn a_lapsed_grant_is_not_put_back_on_redis() {
    let redis = Redis::start();
    redis.end_quarantine();
    let lab = Lab::patient(format!("{}?quarantine=1h", redis.url()));
    assert_lapsed_place_stays_lost(&lab, || {
        redis.kill();
        redis.start_again();
    });
}

#[test]
fn a_lapsed_grant_does_not_return_from_the_disk_of_postgres() {
    // A crash loses the commits that did not wait for the disk.
    let server = Postgres::options().config("wal_writer_delay", "10s");
    let server = server.config("bgwriter_delay", "10s").start();
    let lab = Lab::at(server.url());
    assert_lapsed_place_stays_lost(&lab, || {
        server.kill();
        server.start_again();
    });
}

fn assert_lapsed_place_stays_lost(lab: &Lab, crash: impl FnOnce()) {
    // A write of the history would bring all earlier commits to the disk.
    let gateway = lab.gateway(&["--no-history"]);
    let first = acquire(lab, "k");
    let place = join_queue(&gateway, "k");
    release(lab, "k", &first);
    let holder = lab.start_holding(&["--no-history"], "sleep 1000");
    // The holder is the last to hear of the crash.
    lab.stop(&holder);
    crash();
    eventually("the store", || (gateway.get("/v1/locks/k").status == 200).then_some(()));
    let ask = json!({ "ttl_ms": TTL_MS, "wait_ms": 50_000, "place": place.body["place"] });
    let late = gateway.post("/v1/locks/k/acquire", &ask);
    assert_eq!(late.status, 410, "{late:?}");
}

/// After a crash, its client would put back a grant that has lapsed, beside the next holder.
#[test]
fn a_session_that_postgres_forgets_has_no_short_lease() {
    let server = Postgres::start();
    let lab = Lab::at(server.url());
    acquire(&lab, "k");
    let _waiter = lab.start(&["run", "k", "--ttl=1m", "--", "true"]);
    let left = eventually("the time of two heartbeats", || {
        let waiter = &lab.inspect("k")["waiters"][0];
        (waiter["age_ms"].as_u64()? > 6000).then_some(waiter["left_ms"].as_u64()?)
    });
    assert!(Duration::from_millis(left) > WAITER_LEASE, "{left} ms");
}

/// A holder, and a `leasehold acquire` that waits behind it.
struct Queue {
    key: &'static str,
    holder: String,
    waiter: Process,
}

impl Queue {
    /// Releases the lock, and returns the token of the waiter.
    fn hand_over(self, lab: &Lab) -> String {
        release(lab, self.key, &self.holder);
        token_of(&self.waiter.finish())
    }
}

fn queue_on_first_node(lab: &Lab, cluster: &RedisCluster) -> [Queue; 4] {
    ON_FIRST_NODE.map(|key| {
        assert_eq!(cluster.serving(key, 0), 0);
        let (holder, waiter) = (acquire(lab, key), lab.start(&["acquire", key, TTL]));
        lab.wait_for_line(key, 1, 1);
        Queue { key, holder, waiter }
    })
}

fn join_queue(gateway: &Gateway, key: &str) -> Reply {
    gateway.post(
        &format!("/v1/locks/{key}/acquire"),
        &json!({ "ttl_ms": TTL_MS, "keep_place": true, "wait_ms": 10 }),
    )
}

/// Returns the grant of a place whose turn has come.
fn collect(gateway: &Gateway, key: &str, place: &Reply) -> Value {
    assert_eq!(place.status, 202, "{place:?}");
    let ask = json!({ "ttl_ms": TTL_MS, "wait_ms": 50_000, "place": place.body["place"] });
    let held = gateway.post(&format!("/v1/locks/{key}/acquire"), &ask);
    assert_eq!(held.status, 200, "{held:?}");
    held.body
}

fn outlast_the_short_lease() {
    // sleep: the subject is that nothing happens at the end of this time.
    std::thread::sleep(WAITER_LEASE + Duration::from_secs(1));
}

fn assert_rival_is_refused(lab: &Lab, key: &str) {
    let rival = lab.run(&["acquire", key, "--ttl=30s", "--try"]);
    assert_eq!(rival.code, Some(75), "{key}: {rival:?}");
}
