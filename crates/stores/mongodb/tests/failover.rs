//! A replica set whose members fail.

use std::time::Duration;

use leasehold::{Client, Key, Severity};
use leasehold_mongodb::Collection;
use leasehold_register::{Register as _, ServerTime, Swapped, Value};
use leasehold_testbed::Mongodb;
use mongodb::bson::doc;

use crate::{at_last, client};

/// One test has several cases, because three servers take long to start.
#[tokio::test(flavor = "multi_thread")]
async fn a_failover_forgets_no_grant_and_no_fence() {
    let set = Mongodb::replica_set();
    // These options would lose grants, if they counted.
    let url = format!("{}?replicaSet=locks&w=1&readPreference=secondary", set.url());
    let (alice, bob) = (client(&url), client(&url));
    let guard = alice.mutex("k").unwrap().lock().await.unwrap();
    let found = at_last(async || alice.examine("").await).await;
    assert!(found.about("members").map(|it| it.severity).eq([Severity::Fine]), "{found:#?}");
    assert!(found.about("election").map(|it| it.severity).eq([Severity::Fine]), "{found:#?}");

    a_primary_without_a_majority_confirms_nothing(&set).await;

    set.members()[set.primary()].kill();
    let lock = bob.mutex("k").unwrap();
    assert!(at_last(async || lock.try_lock().await).await.is_none(), "alice holds");
    at_last(async || alice.store().inspect(guard.key()).await).await;
    let fence = guard.fence();
    drop(guard);
    let next = lock.lock_within(Duration::from_mins(2)).await.unwrap();
    assert!(next.fence() > fence);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_silent_primary_is_left_and_confirms_nothing_later() {
    let set = Mongodb::replica_set();
    let old = set.primary();
    let only_old = set.url_on(&[set.ports()[old]]);
    let alice = client(&format!("{only_old}?replicaSet=locks"));
    let first = alice.mutex("k").unwrap().lock().await.unwrap();
    let key = first.key().clone();
    let staying =
        Collection::new(&format!("{only_old}?directConnection=true&timeout=20s")).unwrap();
    let before = staying.read(&key).await.unwrap().stored.unwrap().version;

    set.members()[old].pause();
    // The URL names only the silent member.
    assert_eq!(at_last(async || alice.store().inspect(&key).await).await.holders.len(), 1);
    drop(first);
    let _second = alice.mutex("k").unwrap().lock_within(Duration::from_mins(2)).await.unwrap();
    let _new = alice.mutex("new").unwrap().lock_within(Duration::from_mins(2)).await.unwrap();

    // The old primary has not heard of the election when these requests arrive.
    let value = Value::new("{}", ServerTime(1));
    let resuming = async { set.members()[old].resume() };
    let (read, listed, written, ()) = tokio::join!(
        staying.read(&key),
        staying.list("new"),
        staying.swap(&key, Some(&before), value),
        resuming
    );
    assert!(!matches!(written, Ok(Swapped::Written { .. })), "{written:?}");
    assert!(read.ok().is_none_or(|read| read.stored.unwrap().version != before), "an old read");
    assert!(listed.ok().is_none_or(|listed| listed.len() == 1), "an old list");
}

#[tokio::test]
async fn a_member_that_was_started_standalone_grants_nothing() {
    let server = Mongodb::start();
    let url = format!("{}?timeout=30s", server.url());
    // A member keeps this document when it is started without `--replSet`.
    let configure = |members: &str| {
        let config = format!(r#"{{"q": {{"_id": "locks"}}, "u": {members}, "upsert": true}}"#);
        let update = format!(r#"{{"update": "system.replset", "updates": [{config}]}}"#);
        server.command("local", &update);
    };
    configure(r#"{"members": [{"host": "a"}, {"host": "b"}]}"#);
    let (collection, key) = (Collection::new(&url).unwrap(), Key::new("k").unwrap());
    let written = collection.swap(&key, None, Value::new("{}", ServerTime(1))).await;
    for failure in [written.unwrap_err(), collection.read(&key).await.unwrap_err()] {
        assert!(failure.had_no_effect() && failure.detail.contains("standalone"), "{failure}");
    }
    assert!(crate::pair(&url).await.unwrap_err().is_transient());
    // A URL with several hosts needs no check, because the driver ignores a standalone server.
    configure(r#"{"members": [{"host": "a"}]}"#);
    let several = server.url_on(&[server.ports()[0]; 2]).replacen("127.0.0.1", "localhost", 1);
    crate::pair(&several).await.unwrap_err();
    // The only member of a set has all of its locks.
    assert!(collection.read(&key).await.unwrap().stored.is_none());
    crate::pair(&url).await.unwrap();
}

/// The page names this TTL. The set has the default settings, so the test takes over a minute.
#[tokio::test(flavor = "multi_thread")]
async fn a_ttl_of_a_minute_outlives_a_silent_primary() {
    let set = Mongodb::replica_set();
    let admin = mongodb::Client::with_uri_str(set.url()).await.unwrap().database("admin");
    let mut answer = admin.run_command(doc! { "replSetGetConfig": 1 }).await.unwrap();
    let config = answer.get_document_mut("config").unwrap();
    config.remove("settings");
    config.insert("version", 100);
    admin.run_command(doc! { "replSetReconfig": config.clone() }).await.unwrap();

    let ttl = Duration::from_mins(1);
    let alice = Client::builder().url(&set.url()).ttl(ttl).build().unwrap();
    let guard = alice.mutex("k").unwrap().lock().await.unwrap();
    // sleep: the worst moment is just before the first renewal.
    tokio::time::sleep(ttl / 4).await;
    set.members()[set.primary()].pause();
    assert!(tokio::time::timeout(ttl, guard.lost()).await.is_err(), "the hold was lost");
}

/// The primary cannot tell whether the others have chosen another one.
async fn a_primary_without_a_majority_confirms_nothing(set: &Mongodb) {
    let primary = set.primary();
    let url = set.url_on(&[set.ports()[primary]]) + "?directConnection=true&w=1&timeout=2s";
    let (collection, key) = (Collection::new(&url).unwrap(), Key::new("k").unwrap());
    let _connected = collection.read(&key).await;
    let others = || (0..3).filter(|at| *at != primary).map(|at| &set.members()[at]);
    others().for_each(leasehold_testbed::Server::pause);
    let (new, value) = (Key::new("new").unwrap(), Value::new("{}", ServerTime(1)));
    let (read, listed, written) = tokio::join!(
        collection.read(&key),
        collection.list(""),
        collection.swap(&new, None, value)
    );
    others().for_each(leasehold_testbed::Server::resume);
    assert!(!matches!(written, Ok(Swapped::Written { .. })), "{written:?}");
    assert!(read.is_err() && listed.is_err(), "{read:?} {listed:?}");
}
