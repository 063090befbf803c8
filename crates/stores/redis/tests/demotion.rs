//! A primary that becomes a replica, and keeps its connections.

use std::time::Duration;

use leasehold::{ErrorKind, Result};
use leasehold_core::Enter;
use leasehold_scenes::node::key;
use leasehold_testbed::{Port, Redis};

use crate::{Node, claim};

fn refused<T: std::fmt::Debug>(answer: Result<T>) {
    let error = answer.expect_err("a replica must not answer");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    assert!(error.to_string().contains("replica"), "{error}");
}

/// Once, a replica that accepts writes went on granting and renewing. Any replica refused tries,
/// swallowed releases and answered reads, by its old data.
#[tokio::test]
async fn no_client_stays_at_a_server_that_became_a_replica() {
    for (read_only, options) in [("no", ""), ("yes", ""), ("no", "&quarantine=15m")] {
        let server = Redis::options().config("replica-read-only", read_only).start();
        server.end_quarantine();
        let url = format!("{}?timeout=1m{options}", server.url());
        let mut nodes = Vec::new();
        for _ in 0..7 {
            nodes.push(Node::new(&url).await);
        }
        let held = claim("k");
        nodes[0].acquire(&held).await;
        let nowhere = Port::take();
        server.cli(&["REPLICAOF", "127.0.0.1", &nowhere.number().to_string()]);
        // sleep: requests share the question for the role for 10 ms.
        tokio::time::sleep(Duration::from_millis(20)).await;

        refused(nodes[0].try_renew(std::slice::from_ref(&held)).await);
        refused(nodes[1].try_enter(&claim("free"), Enter::Try).await);
        refused(nodes[2].try_enter(&claim("k"), Enter::Try).await);
        refused(nodes[3].store.leave(&nodes[3].session, &claim("elsewhere")).await);
        refused(nodes[4].store.inspect(&held.key).await);
        refused(nodes[5].store.read(&key("job")).await);
        refused(nodes[6].store.keys("none").await);
    }
}

/// The address leads to the new primary, and only new connections get there.
#[tokio::test]
async fn a_client_of_a_demoted_server_connects_to_its_address() {
    let [old, new] = [(); 2].map(|()| Redis::options().config("replica-read-only", "no").start());
    let address = leasehold_testbed::Proxy::before(old.port());
    let node = Node::new(&old.url_on(address.port())).await;
    node.acquire(&claim("before")).await;
    address.redirect(format!("127.0.0.1:{}", new.port()));
    old.cli(&["REPLICAOF", "127.0.0.1", &new.port().to_string()]);
    // sleep: requests share the question for the role for 10 ms.
    tokio::time::sleep(Duration::from_millis(20)).await;
    let held = claim("k");
    crate::held_in_the_end(&node, &held).await;
    assert_eq!(new.holder("k").unwrap(), held.id.to_hex());
}
