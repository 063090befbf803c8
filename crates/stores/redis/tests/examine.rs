//! The examination of a server's configuration.

use std::time::Duration;

use leasehold::{Client, ErrorKind, Examination, Severity};
use leasehold_scenes::stalls::patient;
use leasehold_testbed::proxy::Direction;
use leasehold_testbed::{Proxy, Redis};

use crate::access::COMMANDS;
use Severity::{Danger, Fine, Note, Unknown, Warning};

/// A stall is no reason for a warning at this TTL.
const TTL: Duration = Duration::from_mins(5);

async fn examine(url: &str, prefix: &str, ttl: Duration) -> Examination {
    let client = Client::builder().url(&patient(url)).ttl(ttl).build().unwrap();
    client.examine(prefix).await.unwrap()
}

/// The severity of the finding about a topic, and the advice in it.
fn about<'a>(found: &'a Examination, topic: &str) -> (Severity, &'a str) {
    let mut findings = found.about(topic);
    let finding = findings.next().unwrap_or_else(|| panic!("nothing about {topic}: {found:#?}"));
    (finding.severity, finding.change.as_deref().unwrap_or_default())
}

fn says<'a>(found: &'a Examination, topic: &str) -> &'a str {
    found.about(topic).next().map_or("", |found| &found.says)
}

#[tokio::test]
async fn a_server_that_keeps_everything_is_not_warned_of() {
    let redis = Redis::options().append_only().start();
    let found = examine(&redis.url(), "", TTL).await;
    assert!(found.worst() <= Note, "{found:#?}");
    for topic in ["role", "durability", "eviction", "clients", "probe", "ttl", "clock"] {
        assert_eq!(about(&found, topic), (Fine, ""), "{topic}");
    }
    assert_eq!(about(&found, "replication").0, Note);
    let [server] = &found.servers[..] else { panic!("one server: {found:#?}") };
    assert_eq!(server.role.as_deref(), Some("primary"));
    assert!(server.version.as_ref().is_some_and(|version| version.contains('.')));
    // Server and client read one clock, which was not set in between.
    assert_eq!(server.clock.unwrap().at_least(), Duration::ZERO);
    assert!(server.round_trip.unwrap().min > Duration::ZERO);
}

#[tokio::test]
async fn the_loss_in_a_restart_is_reported() {
    let redis = Redis::options().stock().start();
    let found = examine(&redis.url(), "", TTL).await;
    let (severity, change) = about(&found, "durability");
    assert_eq!((found.worst(), severity), (Warning, Warning));
    assert!(says(&found, "durability").contains("since the last snapshot"));
    // The advice must remove the finding.
    for line in change.lines().filter(|line| *line != "CONFIG REWRITE") {
        assert_eq!(redis.cli(&line.split(' ').collect::<Vec<_>>()).trim(), "OK", "{line}");
    }
    let found = examine(&redis.url(), "", TTL).await;
    assert_eq!(about(&found, "durability").0, Note);
    assert!(says(&found, "durability").contains("everysec"));
    redis.cli(&["CONFIG", "SET", "appendonly", "no"]);
    redis.cli(&["CONFIG", "SET", "save", ""]);
    let found = examine(&redis.url(), "", TTL).await;
    assert!(says(&found, "durability").contains("all grants"));
}

#[tokio::test]
async fn a_server_that_deletes_locks_is_a_danger() {
    let redis = Redis::options().append_only().config("maxmemory-policy", "allkeys-lru").start();
    let found = examine(&redis.url(), "", TTL).await;
    assert_eq!(about(&found, "eviction").0, Warning, "there is no limit yet");
    redis.cli(&["CONFIG", "SET", "maxmemory", "100mb"]);
    let found = examine(&redis.url(), "", TTL).await;
    let (severity, change) = about(&found, "eviction");
    assert_eq!((found.worst(), severity), (Danger, Danger));
    assert!(change.starts_with("CONFIG SET maxmemory-policy noeviction"));
    for policy in ["volatile-lru", "noeviction"] {
        redis.cli(&["CONFIG", "SET", "maxmemory-policy", policy]);
        assert!(examine(&redis.url(), "", TTL).await.worst() <= Note);
    }
    // The memory has room only for the data that is already there.
    redis.cli(&["CONFIG", "SET", "maxmemory", "1"]);
    let found = examine(&redis.url(), "", TTL).await;
    assert_eq!(about(&found, "memory").0, Warning);
    assert_eq!(about(&found, "probe").0, Danger);
    assert!(says(&found, "probe").contains("maxmemory"));
}

#[tokio::test]
async fn a_replica_and_its_primary_are_told_apart() {
    let primary = Redis::options().append_only().start();
    let port = primary.port().to_string();
    let replica = Redis::options().config("replicaof", &format!("127.0.0.1 {port}")).start();
    // Until then the replica has no data, and the primary has no replica.
    while !replica.cli(&["INFO", "replication"]).contains("master_link_status:up") {
        tokio::task::yield_now().await;
    }
    let found = examine(&replica.url(), "", TTL).await;
    let (severity, change) = about(&found, "role");
    assert_eq!(severity, Danger);
    assert!(change.contains(&format!("redis://127.0.0.1:{port} ")), "{change}");
    assert_eq!(about(&found, "probe").0, Danger);
    assert_eq!(found.servers[0].role.as_deref(), Some("replica"));
    let found = examine(&primary.url(), "", TTL).await;
    assert_eq!((found.worst(), about(&found, "replication").0), (Warning, Warning));
    assert!(says(&found, "replication").contains(&format!(":{} ", replica.port())));
    let (_, change) = about(&found, "replication");
    assert!(change.contains("min-replicas-to-write"));
    primary.cli(&["CONFIG", "SET", "min-replicas-to-write", "1"]);
    let found = examine(&primary.url(), "", TTL).await;
    assert_eq!(about(&found, "replication"), (Warning, ""), "nothing more can be done");
}

#[tokio::test]
async fn a_setting_that_may_not_be_read_is_not_fine() {
    let keys = "~jobs/* ~leasehold:* &leasehold:wake:*";
    let redis = Redis::options()
        .append_only()
        .user("locker", "secret-4711", &format!("{keys} {COMMANDS}"))
        .user("reader", "secret-4711", &format!("{keys} {COMMANDS} +info +config|get"))
        .start();
    let found = examine(&redis.url_as("locker", "secret-4711"), "jobs/", TTL).await;
    assert_eq!(found.worst(), Unknown, "{found:#?}");
    for topic in ["info", "durability", "eviction"] {
        let (severity, change) = about(&found, topic);
        assert_eq!(severity, Unknown, "{topic}");
        assert!(change.contains("+info +config|get"), "{change}");
    }
    assert_eq!(about(&found, "probe").0, Fine);
    assert!(!format!("{found:?}").contains("4711"));
    let found = examine(&redis.url_as("locker", "secret-4711"), "", TTL).await;
    let told = about(&found, "probe");
    assert_eq!(told, (Unknown, "leasehold doctor PREFIX"), "a key that it may not use");
    let found = examine(&redis.url_as("reader", "secret-4711"), "jobs/", TTL).await;
    assert!(found.worst() <= Note, "what is advised suffices: {found:#?}");
}

#[tokio::test]
async fn a_provider_that_took_config_away_is_told_of() {
    let redis = Redis::options().append_only().config("rename-command", "CONFIG \"\"").start();
    let found = examine(&redis.url(), "", TTL).await;
    assert_eq!(found.worst(), Unknown, "{found:#?}");
    assert_eq!(about(&found, "durability").0, Unknown, "it may be everysec");
    assert_eq!(about(&found, "eviction").0, Fine, "INFO tells it");
}

#[tokio::test]
async fn a_ttl_too_short_for_the_way_to_the_server_is_a_danger() {
    let redis = Redis::options().append_only().start();
    let proxy = Proxy::before(redis.port());
    // The whole delay is on one way. So the clock seems as wrong as it can be, but not more.
    let delay = Duration::from_millis(180);
    proxy.delay(Direction::Replies, delay);
    let url = redis.url_on(proxy.port());
    let short = Duration::from_secs(1);
    let found = examine(&url, "", short).await;
    let (severity, change) = about(&found, "ttl");
    assert_eq!(severity, Danger, "a renewal is given up after a sixth of a second");
    assert!(change.starts_with("--ttl "), "{change}");
    let server = &found.servers[0];
    assert!(server.round_trip.unwrap().min >= delay);
    assert_eq!(server.clock.unwrap().at_least(), Duration::ZERO);
    assert!(server.clock.unwrap().ahead_micros < 0);
    assert_eq!(about(&examine(&url, "", TTL).await, "ttl").0, Fine);
}

#[tokio::test]
async fn a_prefix_that_leaves_no_room_is_refused() {
    let redis = Redis::start();
    let client = Client::open(&redis.url()).unwrap();
    for prefix in ["k".repeat(512), "a\0b".to_owned()] {
        let error = client.examine(&prefix).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    }
}

#[tokio::test]
async fn valkey_is_shown_with_its_own_version() {
    let server = leasehold_testbed::Redis::options().valkey().start();
    let version = crate::raw::Raw::new(&server).info_text("server", "valkey_version");
    let found =
        leasehold::Client::open(&patient(&server.url())).unwrap().examine("").await.unwrap();
    assert_eq!(found.servers[0].version, Some(format!("{version} (Valkey)")));
}
