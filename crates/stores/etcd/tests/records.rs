//! Records, as far as the contract does not test them: leases, restarts, permissions.

use std::time::Duration;

use leasehold::ErrorKind;
use leasehold_core::{Provided, Record};
use leasehold_scenes::node::{Node, claim, key, record, soon, store};
use leasehold_testbed::Etcd;

fn leases(etcd: &Etcd) -> usize {
    // The first line has the number of leases.
    etcd.ctl_says(&["lease", "list"]).lines().count() - 1
}

#[tokio::test]
async fn a_record_outlives_a_restart_and_its_writers_session() {
    let etcd = Etcd::start();
    let alice = Node::new(&etcd.url()).await;
    assert!(alice.write("a/b", Provided::Unchanged(None), "kept").await);
    let reading = alice.read("a/b").await;
    assert_eq!(reading.at, None, "etcd shows no clock");
    let written = reading.written.expect("written");
    assert_eq!(etcd.ctl_says(&["get", "leasehold:record:a%2Fb", "--print-value-only"]), "kept");
    soon(alice.store.close(&alice.session)).await.unwrap();
    etcd.members()[0].kill();
    etcd.members()[0].start_again();
    let bob = Node::new(&etcd.url()).await;
    assert_eq!(bob.read("a/b").await.written, Some(written.clone()));
    assert!(bob.write("a/b", Provided::Unchanged(Some(written.version)), "next").await);
    assert!(bob.read("a/b").await.written.expect("written").version > written.version);
}

/// A program that starts for each write must not leave a lease each time.
#[tokio::test]
async fn records_share_leases() {
    let etcd = Etcd::start();
    let first = Node::new(&etcd.url()).await;
    assert!(first.write("k", Provided::Unchanged(None), "0").await);
    let before = leases(&etcd);
    for n in 1..5 {
        let handle = store(&etcd.url());
        let now = first.read("k").await.written.expect("written").version;
        let provided = Provided::Unchanged(Some(now));
        let (on, new) = (key("k"), record(&n.to_string()));
        assert!(soon(handle.write(&on, provided, &new)).await.unwrap());
        let other = format!("other {n}");
        assert!(first.write(&other, Provided::Unchanged(None), "another key's").await);
    }
    assert_eq!(leases(&etcd), before);
    // A record that is kept for a much shorter time gets another lease. Otherwise it would stay too
    // long.
    let brief = Record::new(b"brief", Duration::from_secs(2)).unwrap();
    let provided = Provided::Unchanged(None);
    assert!(soon(first.store.write(&key("brief"), provided, &brief)).await.unwrap());
    assert_eq!(leases(&etcd), before + 1);
}

#[tokio::test]
async fn a_lease_that_somebody_revoked_is_replaced() {
    let etcd = Etcd::start();
    let node = Node::new(&etcd.url()).await;
    let sessions = etcd.ctl_says(&["lease", "list"]);
    assert!(node.write("k", Provided::Unchanged(None), "gone").await);
    let all = etcd.ctl_says(&["lease", "list"]);
    let new = |line: &&str| !line.contains(' ') && !sessions.contains(line);
    let lease = all.lines().find(new).expect("the record's lease");
    etcd.ctl(&["lease", "revoke", lease]);
    assert_eq!(node.read("k").await.written, None);
    assert!(node.write("k", Provided::Unchanged(None), "here").await);
    assert_eq!(node.read("k").await.written.expect("written").value.as_ref(), b"here");
}

#[tokio::test]
async fn a_lock_with_a_records_name_is_a_lock_of_its_own() {
    let etcd = Etcd::start();
    let node = Node::new(&etcd.url()).await;
    for name in ["a", "leasehold:record:a", "leasehold:record:", "a/b", "a%2Fb"] {
        assert!(node.write(name, Provided::Unchanged(None), name).await);
        node.acquire(&claim(name)).await;
        node.acquire(&claim(&format!("{name}/"))).await;
        assert_eq!(node.read(name).await.written.expect("written").value.as_ref(), name.as_bytes());
    }
}

#[tokio::test]
async fn a_user_needs_permission_for_records() {
    const PASSWORD: &str = "open-sesame-4711";
    let etcd = Etcd::options().password(PASSWORD).start();
    etcd.ctl(&["role", "add", "locks"]);
    for prefix in ["k/", "leasehold:session:"] {
        etcd.ctl(&["role", "grant-permission", "--prefix", "locks", "readwrite", prefix]);
    }
    etcd.ctl(&["user", "add", "app:pass"]);
    etcd.ctl(&["user", "grant-role", "app", "locks"]);
    let node = Node::new(&etcd.url_as("app:pass@", etcd.ports())).await;
    let error = soon(node.store.read(&key("k"))).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Denied, "{error}");
    let provided = Provided::Unchanged(None);
    let error = soon(node.store.write(&key("k"), provided, &record("x"))).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Denied, "{error}");
    let records = "leasehold:record:";
    assert!(error.to_string().contains(records), "{error}");
    etcd.ctl(&["role", "grant-permission", "--prefix", "locks", "readwrite", records]);
    assert!(node.write("k", Provided::Unchanged(None), "x").await);
    assert!(node.read("k").await.written.is_some());
}
