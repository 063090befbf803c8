//! Records, as far as the contract does not test them: restarts, sessions that ended, and costs.

use std::time::Duration;

use leasehold_core::Provided;
use leasehold_scenes::node::{Node, claim, record, soon};
use leasehold_testbed::proxy::{Direction, Mode};
use leasehold_testbed::{Proxy, ZooKeeper};

use crate::server::{counted_url, requests, until_watched};

#[tokio::test]
async fn a_record_outlives_a_restart_and_its_writers_session() {
    let server = ZooKeeper::start();
    let url = format!("{}/apps/locks", server.url());
    let alice = Node::new(&url).await;
    assert!(alice.write("a/b", Provided::Unchanged(None), "kept").await);
    let written = alice.read("a/b").await.written.expect("written");
    alice.store.close(&alice.session).await.unwrap();
    server.kill(0);
    server.start_again(0);
    let bob = Node::new(&url).await;
    assert_eq!(bob.read("a/b").await.written, Some(written.clone()));
    assert!(bob.write("a/b", Provided::Unchanged(Some(written.version)), "next").await);
    let next = bob.read("a/b").await.written.expect("written");
    assert!(next.version > written.version);
    let shown = server.cli(&["ls -R /apps/locks/%leasehold"]);
    assert!(shown.contains("/a%2Fb") && shown.contains("/clock"), "{shown}");
}

#[tokio::test]
async fn the_time_is_the_leaders() {
    let server = ZooKeeper::start();
    let alice = Node::new(&server.url()).await;
    let before = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap();
    let at = alice.read("k").await.at.expect("a time");
    let after = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap();
    // The time has whole milliseconds. The server runs on this machine, with the same clock.
    let slack = Duration::from_millis(1);
    assert!(at + slack >= before && at <= after, "{before:?} {at:?} {after:?}");
}

/// The session ended while it could not be told. Its write must be refused.
#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_written_under_a_session_that_ended() {
    let server = ZooKeeper::start();
    let proxy = Proxy::before(server.port(0));
    let [alice, bob] =
        [Node::new(&server.url_on(proxy.port())).await, Node::new(&server.url()).await];
    let hold = claim("k");
    alice.acquire(&hold).await;
    let under = Provided::Held(&alice.session, &hold);
    assert!(alice.write("k", under, "held").await);
    proxy.set(Mode::Refuse);
    proxy.cut();
    // The lease runs out, as if the process were dead.
    let store = leasehold::stores::connect(&server.url()).unwrap();
    soon(store.close(&alice.session)).await.unwrap();
    proxy.set(Mode::Forward);
    let refused = soon(async {
        loop {
            // The link reconnects by itself.
            let write = alice.store.write(&hold.key, under, &record("late")).await;
            if let Ok(written) = write {
                return !written;
            }
        }
    });
    assert!(refused.await);
    let kept = bob.read("k").await.written.expect("kept");
    assert_eq!(kept.value.as_ref(), b"held");
}

/// The news about the hold comes late, so the client believes that it holds. The servers know
/// better.
#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_written_under_a_hold_that_is_believed_to_be_there() {
    let server = ZooKeeper::start();
    let proxy = Proxy::before(server.port(0));
    let [alice, bob] =
        [Node::new(&server.url_on(proxy.port())).await, Node::new(&server.url()).await];
    let hold = claim("k");
    alice.acquire(&hold).await;
    let under = Provided::Held(&alice.session, &hold);
    assert!(alice.write("k", under, "held").await);
    proxy.delay(Direction::Replies, Duration::from_secs(1));
    assert!(bob.store.revoke(&hold.key, &hold.id).await.unwrap());
    assert!(!alice.write("k", under, "revoked").await);
    let kept = bob.read("k").await.written.expect("kept");
    assert_eq!(kept.value.as_ref(), b"held");
}

#[tokio::test]
async fn what_records_cost() {
    let server = ZooKeeper::start();
    let alice = Node::new(&counted_url(&server)).await;
    let hold = claim("k");
    alice.acquire(&hold).await;
    // The first records create the parents.
    assert!(alice.write("k", Provided::Held(&alice.session, &hold), "0").await);
    let version = alice.read("k").await.written.expect("written").version;
    let counts = || (requests(&server, &alice), server.last_transaction(0));
    let since = |before: (u64, u64)| {
        let now = counts();
        (now.0 - before.0, now.1 - before.1)
    };
    until_watched(&server, 1).await;
    let before = counts();
    assert!(alice.write("k", Provided::Held(&alice.session, &hold), "1").await);
    assert_eq!(since(before), (1, 1), "under a hold: requests and commits");
    let before = counts();
    let now = alice.read("k").await.written.expect("written").version;
    assert_eq!(since(before), (3, 1), "a reading: the time and both nodes");
    assert!(now > version);
    let before = counts();
    assert!(alice.write("k", Provided::Unchanged(Some(now)), "2").await);
    assert_eq!(since(before), (4, 2), "a writing of what was read");
}
