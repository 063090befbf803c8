//! A replica that takes over from its primary.

use leasehold_core::{Left, Place, Renewed};
use leasehold_testbed::{Redis, RedisCluster};

use super::{cluster, key_of};
use crate::sentinel::a_wait_outlasts_a_failover;
use crate::{Node, claim, held_in_the_end, soon, store};

#[tokio::test]
async fn replicated_holds_survive_the_death_of_the_primary() {
    let cluster = cluster();
    let url = format!("{}?replicas=1", cluster.url());
    let (node, other) = (Node::new(&url).await, Node::new(&url).await);
    let key = key_of(0, 0);
    let (held, waiting) = (claim(&key), claim(&key));
    let elsewhere = claim(&key_of(1, 0));
    let first = node.acquire(&held).await;
    node.acquire(&elsewhere).await;
    other.enter(&waiting).await;
    assert!(other.extends(&waiting).await, "and the replica has the line");
    cluster.nodes()[0].kill();
    soon(node.store.disturbed(&node.session)).await;
    assert!(node.extends(&elsewhere).await, "the other nodes go on meanwhile");
    cluster.until_served_by(&key, 3);
    // Without a second replica, no replica can confirm any more.
    let url = cluster.url();
    let (node, other) = (Node { store: store(&url), ..node }, Node { store: store(&url), ..other });
    assert_eq!(held_in_the_end(&node, &held).await, first, "the same hold");
    assert!(node.extends(&held).await);
    assert_eq!(node.leave(&held).await, Left::Released);
    assert!(held_in_the_end(&other, &waiting).await > first);
}

#[tokio::test]
async fn a_grant_that_no_replica_has_is_restored_and_the_fence_grows() {
    let cluster = RedisCluster::start(&Redis::options().password("s3cret"));
    let (node, other) = (Node::new(&cluster.url()).await, Node::new(&cluster.url()).await);
    let key = key_of(0, 0);
    let (held, next) = (claim(&key), claim(&key));
    // The replica loses its primary, and cannot connect to it again.
    cluster.nodes()[3].cli(&["CONFIG", "SET", "masterauth", "wrong"]);
    cluster.nodes()[0].cli(&["CLIENT", "KILL", "TYPE", "replica"]);
    let before = node.acquire(&held).await;
    cluster.nodes()[0].kill();
    cluster.until_served_by(&key, 3);
    held_in_the_end(&other, &claim(&key_of(0, 1))).await;
    assert_eq!(other.waits(&next).await.holder.unwrap().claim, Some(held.id));
    assert_eq!(node.leave(&held).await, Left::Released);
    assert!(held_in_the_end(&other, &next).await > before);
}

#[tokio::test]
async fn a_paused_primary_is_left_and_comes_back_as_a_replica() {
    let cluster = cluster();
    // This client waits long enough to be there when the old primary comes back.
    let patient = Node::new(&format!("{}?timeout=20s&replicas=1", cluster.url())).await;
    let node = Node::new(&cluster.url()).await;
    let key = key_of(0, 0);
    let held = claim(&key);
    let first = patient.acquire(&held).await;
    cluster.nodes()[0].pause();
    let roll = std::slice::from_ref(&held);
    let hanging = patient.store.renew(&patient.session, roll);
    let after = async {
        cluster.until_served_by(&key, 3);
        let again = Node { store: store(&cluster.url()), session: patient.session.clone() };
        assert_eq!(held_in_the_end(&again, &held).await, first, "the same hold");
        // Until the quarantine is over, the first handle could restore the hold.
        held_in_the_end(&node, &claim(&key_of(0, 1))).await;
        assert_eq!(again.leave(&held).await, Left::Released);
        let next = claim(&key);
        let fence = held_in_the_end(&node, &next).await;
        cluster.nodes()[0].resume();
        cluster.until_served_by(&key, 3);
        (next, fence)
    };
    let (hung, (next, fence)) = tokio::join!(hanging, after);
    assert!(fence > first);
    if let Ok(renewed) = hung {
        // Either the new primary answered, or the old one before it knew of the failover. The hold
        // has ended in both cases.
        assert!(matches!(renewed, Renewed::Extended { .. }));
    }
    let renewed = patient.renew_at_last(roll).await;
    assert_eq!(renewed, Renewed::Extended { lost: vec![held.id] });
    assert!(node.extends(&next).await);
    assert_eq!(cluster.nodes()[3].holder(&key).unwrap(), next.id.to_hex());
}

#[tokio::test]
async fn a_client_waits_through_a_failover() {
    let cluster = cluster();
    let key = key_of(2, 0);
    let fail_over = || {
        // In an orderly failover the replica has all data.
        cluster.promote(&key, 5);
        cluster.nodes()[2].kill();
    };
    a_wait_outlasts_a_failover(&cluster.url(), &key, fail_over).await;
}

#[tokio::test]
async fn an_idle_client_notices_nothing_of_a_failover() {
    let cluster = cluster();
    let node = Node::new(&cluster.url()).await;
    let key = key_of(0, 0);
    node.leave(&{
        let held = claim(&key);
        node.acquire(&held).await;
        held
    })
    .await;
    cluster.promote(&key, 3);
    cluster.nodes()[0].kill();
    soon(node.store.disturbed(&node.session)).await;
    // Even a try holds, and it does not wait for a dead node.
    let held = claim(&key);
    assert!(matches!(node.attempt(&held).await, Place::Held(_)));
    assert_eq!(cluster.nodes()[3].holder(&key).unwrap(), held.id.to_hex());
}

#[tokio::test]
async fn a_grant_counts_only_when_the_replica_has_it() {
    let cluster = cluster();
    let url = format!("{}?replicas=1", cluster.url());
    let node = Node::new(&url).await;
    let (kept, other) = (claim(&key_of(0, 0)), claim(&key_of(1, 0)));
    node.acquire(&kept).await;
    assert!(cluster.nodes()[3].lock_key(kept.key.as_str()).is_some(), "the replica has it");
    cluster.nodes()[4].pause();
    let entered =
        node.store.enter(&node.session, &other, leasehold_core::Enter::Try).await.unwrap_err();
    assert!(entered.to_string().contains("0 of the 1 replicas"), "{entered}");
    assert_eq!(entered.effect(), leasehold::Effect::Unknown, "the session gives it back");
    assert!(node.extends(&kept).await, "each node counts its own replicas");
    cluster.nodes()[4].resume();
}

/// No connection closes, and the node's life is not in the lock's slot.
#[tokio::test]
async fn a_holder_restores_its_lock_on_a_flushed_node() {
    let cluster = cluster();
    let (node, other) = (Node::new(&cluster.url()).await, Node::new(&cluster.url()).await);
    let held = claim(&key_of(1, 0));
    node.acquire(&held).await;
    other.acquire(&claim(&key_of(1, 1))).await;
    cluster.nodes()[1].cli(&["FLUSHALL"]);
    let refused = crate::ahead(other.attempt(&claim(held.key.as_str())).await);
    assert_eq!(refused.holder.unwrap().claim, Some(held.id));
    assert!(node.extends(&held).await);
}
