//! The round trips of `leasehold run KEY -- true`, from the connection to the exit. The page about
//! performance says what each of them is for.

use std::time::Duration;

use leasehold_proxy::{Direction, Proxy};
use leasehold_testbed::{Etcd, Postgres, Redis, ZooKeeper};

use crate::lab::Lab;

/// On a busy machine a proxy may count too many round trips, but never too few. So the least count
/// of several runs is the true one.
const RUNS: u32 = 12;

/// `url` makes the URL of the store from the ports of the proxies before its `servers`.
fn assert_round_trips(expected: u64, servers: &[u16], url: impl Fn(&[u16]) -> String) {
    assert_round_trips_with(&[], expected, servers, url);
}

fn assert_round_trips_with(
    options: &[&str],
    expected: u64,
    servers: &[u16],
    url: impl Fn(&[u16]) -> String,
) {
    let run = |ports: &[u16]| {
        let done = Lab::at(url(ports)).run(&[&["run", "k"], options, &["--", "true"]].concat());
        assert_eq!(done.code, Some(0), "{done:?}");
    };
    run(servers);
    let mut counts = Vec::new();
    for number in 1..=RUNS {
        let proxies: Vec<_> = servers.iter().map(|port| Proxy::before(*port)).collect();
        for proxy in &proxies {
            proxy.delay(Direction::Replies, Duration::from_millis(100) * number.min(3));
        }
        run(&proxies.iter().map(Proxy::port).collect::<Vec<_>>());
        counts.extend(proxies.iter().map(Proxy::round_trips).max());
        if counts.iter().any(|count| *count <= expected) {
            break;
        }
    }
    assert_eq!(counts.iter().min(), Some(&expected), "{counts:?}");
}

#[test]
fn redis_needs_four_and_gets_few_hellos_and_no_scripts() {
    let redis = Redis::start();
    assert_round_trips(4, &[redis.port()], |ports| redis.url_on(ports[0]));
    redis.cli(&["CONFIG", "RESETSTAT"]);
    assert_eq!(Lab::at(redis.url()).run(&["run", "k", "--", "true"]).code, Some(0));
    let stats = redis.cli(&["INFO", "commandstats"]);
    let calls = |command: &str| -> u64 {
        let (_, rest) = stats.split_once(&format!("cmdstat_{command}:calls=")).expect(&stats);
        rest.split(',').next().unwrap().parse().unwrap()
    };
    // The handshake has one `HELLO`, and a script that only shows that the others are loaded. Each
    // later script may carry another one, which asks for the role.
    assert!(calls("hello") <= calls("evalsha"), "{stats}");
    // Only the scripts that read the server's settings and its life are sent in full.
    assert!(!stats.contains("cmdstat_script") && calls("eval") == 2, "{stats}");
}

#[test]
fn redlock_needs_four() {
    let servers = Redis::options().start_quorum(3);
    // sleep: in its first 30 s, a server is also asked whether it syncs every write.
    std::thread::sleep(Duration::from_secs(32));
    let ports: Vec<_> = servers.iter().map(Redis::port).collect();
    assert_round_trips(4, &ports, |ports| servers.url_on(|index, _| ports[index]));
}

#[test]
fn postgres_needs_six_and_two_more_for_a_password() {
    let server = Postgres::start();
    let url = |ports: &[u16]| format!("{}?sslmode=disable", server.url_on(ports[0]));
    assert_round_trips(8, &[server.port()], url);
    std::fs::write(server.psql("SHOW hba_file"), "local all all trust\nhost all all all trust\n")
        .unwrap();
    server.psql("SELECT pg_reload_conf()");
    assert_round_trips(6, &[server.port()], url);
}

#[test]
fn etcd_needs_five() {
    let etcd = Etcd::start();
    assert_round_trips(5, etcd.ports(), |ports| etcd.url_on(ports));
}

#[test]
fn zookeeper_needs_six_and_four_without_the_history() {
    let server = ZooKeeper::start();
    let url = |ports: &[u16]| server.url_on(ports[0]);
    assert_round_trips_with(&["--no-history"], 4, &[server.port(0)], url);
    assert_round_trips(6, &[server.port(0)], url);
}
