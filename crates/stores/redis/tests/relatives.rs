//! Other servers and proxies that speak the protocol of Redis. `docs/stores.md` lists them.

use std::net::TcpStream;
use std::time::Duration;

use leasehold::{Client, Error, ErrorKind, Severity};
use leasehold_core::{Enter, Left};
use leasehold_scenes::node::{key, quiet_client};
use leasehold_scenes::redis::imitation::{
    INTEGERS, refusing, with_role, with_time, with_version, without_large_numbers,
};
use leasehold_scenes::stalls::patient;
use leasehold_testbed::{Port, Redis, Server, Spec, require};

use crate::{Node, claim, soon};

fn client(server: &Redis, port: u16) -> Client {
    quiet_client(&server.url_on(port))
}

/// The error of a wait without a limit.
async fn end_of_wait(client: &Client, says: &str) -> Error {
    let error = soon(client.mutex("k").unwrap().lock()).await.expect_err(says);
    assert!(error.kind() == ErrorKind::Unsupported, "{error:?}");
    assert!(error.to_string().contains(says), "{error:?}");
    error
}

/// Two servers of KeyDB granted the same key, because only the role `replica` was refused.
#[tokio::test]
async fn only_a_primary_grants() {
    let server = Redis::start();
    for role in ["active-replica", "co-leader"] {
        let client = client(&server, with_role(&server, role).await);
        end_of_wait(&client, role).await;
        let found = client.examine("").await.unwrap();
        let finding = found.about("role").next().unwrap();
        assert!(finding.severity == Severity::Danger && finding.says.contains(role), "{found:?}");
    }
    assert_eq!(server.holder("k"), None);
    // This is Dragonfly's word for a replica, which may become the primary.
    let node = Node::new(&server.url_on(with_role(&server, "slave").await)).await;
    let error = node.try_enter(&claim("k"), Enter::Try).await.unwrap_err();
    assert!(error.is_transient() && error.to_string().contains("replica"), "{error:?}");
}

#[tokio::test]
async fn the_time_may_be_integers_as_at_dragonfly() {
    let server = Redis::start();
    let port = with_time(&server, INTEGERS).await;
    let node = Node::new(&patient(&server.url_on(port))).await;
    let (first, second) = (claim("k"), claim("k"));
    let fence = node.acquire(&first).await;
    assert_eq!(fence.get().to_string().len(), 16);
    node.waits(&second).await;
    assert_eq!(node.leave(&first).await, Left::Released);
    assert!(node.wait(&second).await > fence);
    node.store.read(&key("job")).await.unwrap();
    // Requests of one moment share a script.
    let many: Vec<_> = (0..20).map(|number| claim(&format!("k{number}"))).collect();
    futures::future::join_all(many.iter().map(|claim| node.acquire(claim))).await;
}

/// The queue is kept for four TTLs, which is 1e8 milliseconds here.
#[tokio::test]
async fn a_waiter_with_a_round_ttl_waits_on_redis_7_2_4() {
    let server = Redis::options().version_7_2_4().start();
    let node = Node::with_ttl(&server.url(), Duration::from_secs(25_000)).await;
    node.acquire(&claim("k")).await;
    node.waits(&claim("k")).await;
}

#[tokio::test]
async fn scripts_format_the_large_numbers_that_they_pass_to_commands() {
    let server = Redis::start();
    let url = patient(&server.url_on(without_large_numbers(&server).await));
    crate::access::everything(&Node::with_ttl(&url, Duration::from_secs(100_000)).await).await;
}

#[tokio::test]
async fn an_error_in_a_script_ends_a_wait() {
    let server = Redis::start();
    for (time, says) in [("nil", "attempt to index"), ("redis.call('TIME', 1)", "number of args")] {
        server.cli(&["SCRIPT", "FLUSH"]);
        end_of_wait(&client(&server, with_time(&server, time).await), says).await;
    }
}

#[tokio::test]
async fn a_proxy_that_lacks_a_command_ends_a_wait() {
    let server = Redis::start();
    for (command, line, says) in [
        ("HELLO", "NOPROTO unsupported protocol version", "proxy"),
        ("HELLO", "ERR unknown command 'HELLO', with args beginning with: 3", "proxy"),
        ("HELLO", "ERR command 'HELLO' is not allowed", "proxy"),
        ("EVAL", "unsupported command 'EVALSHA'", "unsupported command"),
        ("EVAL", "ERR command eval not support for your account", "not support"),
    ] {
        let client = client(&server, refusing(&server, command, line).await);
        let error = end_of_wait(&client, says).await;
        assert!(!error.to_string().contains("too old"), "{error:?}");
    }
}

/// Envoy with RESP3 names the version 6.0.0 for each server behind it.
#[tokio::test]
async fn an_old_version_may_be_that_of_a_proxy() {
    let server = Redis::start();
    end_of_wait(&client(&server, with_version(&server, "6.0.0").await), "Envoy reports 6.0.0")
        .await;
}

/// twemproxy hangs up at `HELLO`, as a plain proxy does whose server is down.
#[tokio::test]
async fn twemproxy_ends_a_wait() {
    let (server, home) = (Redis::start(), tempfile::tempdir().unwrap());
    let ports = [Port::take(), Port::take()];
    let [port, statistics] = ports.each_ref().map(Port::number);
    let (file, behind) = (home.path().join("pools.yml"), server.port());
    let pool = format!("  listen: 127.0.0.1:{port}\n  redis: true\n  servers:\n");
    std::fs::write(&file, format!("pool:\n{pool}   - 127.0.0.1:{behind}:1\n")).unwrap();
    let args = ["-a", "127.0.0.1", "-s", &statistics.to_string(), "-c", file.to_str().unwrap()];
    let _proxy = Server::start(Spec {
        name: "twemproxy",
        program: require("nutcracker", "nutcracker"),
        args: args.map(Into::into).into(),
        env: Vec::new(),
        log: home.path().join("log"),
        ready: Box::new(move || {
            TcpStream::connect(("127.0.0.1", port)).map(drop).map_err(|why| why.to_string())
        }),
    });
    end_of_wait(&client(&server, port), "twemproxy").await;
}
