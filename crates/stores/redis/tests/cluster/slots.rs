//! The slots of keys. All data of a key is in one slot.

use std::collections::BTreeSet;
use std::time::Duration;

use leasehold_core::{Left, Place};

use super::{cluster, key_of};
use crate::RedisNode as _;
use crate::{Node, claim, soon};

#[tokio::test]
async fn keys_with_braces_are_locked_handed_over_and_listed() {
    let cluster = cluster();
    let url = cluster.url();
    let (node, other) = (Node::new(&url).await, Node::new(&url).await);
    let keys =
        ["k", "a}b", "{}x", "{u}:1", "{{a}", "a{", "{", "x{y}z{w}", "ключ", "a b", "*?[x]\\"];
    let mut served_by = BTreeSet::new();
    for key in keys {
        let (held, waiting) = (claim(key), claim(key));
        let first = node.acquire(&held).await;
        other.enter(&waiting).await;
        assert!(node.extends(&held).await && other.extends(&waiting).await, "{key}");
        let primary = cluster.serving(key, 0);
        served_by.insert(primary);
        let mut names = cluster.nodes()[primary].keys();
        names.retain(|name| !name.contains(":tombstone:"));
        assert_eq!(names.len(), 3, "all three of {key} and nothing else: {names:?}");
        assert_eq!(node.store.keys("").await.unwrap(), std::slice::from_ref(&held.key));
        assert_eq!(node.store.inspect(&held.key).await.unwrap().waiters.len(), 1);
        assert_eq!(node.leave(&held).await, Left::Released);
        // The script that grants the next claim can publish only in the slot of the key.
        let told = soon(other.told(&waiting)).await;
        assert!(matches!(told, Some(Place::Held(fence)) if fence > first), "{key}: {told:?}");
        assert!(other.store.revoke(&waiting.key, &waiting.id).await.unwrap());
    }
    assert_eq!(served_by, BTreeSet::from([0, 1, 2]));
}

#[tokio::test]
async fn a_revoked_holder_is_told_and_old_subscriptions_end() {
    let cluster = cluster();
    let (node, other) = (Node::new(&cluster.url()).await, Node::new(&cluster.url()).await);
    let (held, waiting) = (claim("job"), claim("job"));
    node.acquire(&held).await;
    assert!(other.store.revoke(&held.key, &held.id).await.unwrap());
    soon(node.store.disturbed(&node.session)).await;

    node.acquire(&held).await;
    other.enter(&waiting).await;
    let channels = || {
        let served = cluster.nodes()[cluster.serving("job", 0)].cli(&["PUBSUB", "SHARDCHANNELS"]);
        served.lines().filter(|channel| channel.contains(":wake:{")).count()
    };
    assert_eq!(channels(), 1, "the waiter's, in the slot of the key");
    assert_eq!(other.leave(&waiting).await, Left::Withdrawn);
    soon(async {
        while channels() > 0 {
            // sleep: the subscription ends in the background, so the test asks again.
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    })
    .await;
    // Two claims wait in one slot. When one of them leaves, the other still listens.
    let [a, b] = [claim("job"), claim("job")];
    other.enter(&a).await;
    other.enter(&b).await;
    assert_eq!(other.leave(&a).await, Left::Withdrawn);
    assert_eq!(node.leave(&held).await, Left::Released);
    assert!(matches!(soon(other.told(&b)).await, Some(Place::Held(_))));
}

#[tokio::test]
async fn without_sharded_messages_the_first_in_line_asks() {
    // The nodes behave as before Redis 7.0.
    let options = leasehold_testbed::Redis::options()
        .config("rename-command", "SPUBLISH \"\"")
        .config("rename-command", "SSUBSCRIBE \"\"");
    let cluster = leasehold_testbed::RedisCluster::start(&options);
    let (node, other) = (Node::new(&cluster.url()).await, Node::new(&cluster.url()).await);
    let key = key_of(1, 0);
    let (held, waiting) = (claim(&key), claim(&key));
    let first = node.acquire(&held).await;
    let place = other.enter(&waiting).await;
    // Nobody tells the next claim of its grant either. Once, it slept for two seconds.
    let Place::Waiting(next) = other.enter(&claim(&key)).await else { panic!("two hold") };
    assert!(next.recheck < Duration::from_millis(100), "{:?}", next.recheck);
    assert_eq!(node.leave(&held).await, Left::Released);
    assert_eq!(soon(other.woken(&waiting, place)).await, None, "long before the hold would lapse");
    assert!(other.acquire(&waiting).await > first);
    assert!(node.store.revoke(&waiting.key, &waiting.id).await.unwrap());
}

#[tokio::test]
async fn a_grant_before_the_waiter_listens_is_found() {
    let cluster = cluster();
    let (node, other) = (Node::new(&cluster.url()).await, Node::new(&cluster.url()).await);
    for number in 0..30 {
        let key = key_of(number % 3, number);
        let (held, waiting) = (claim(&key), claim(&key));
        node.acquire(&held).await;
        // Nobody listens in this slot yet, and the release follows at once.
        let (place, left) = tokio::join!(other.enter(&waiting), node.leave(&held));
        assert_eq!(left, Left::Released);
        let place = match place {
            Place::Waiting(_) => soon(other.told(&waiting)).await,
            held => Some(held),
        };
        assert!(!matches!(place, Some(Place::Waiting(_) | Place::Refused(_))), "{place:?}");
        other.acquire(&waiting).await;
    }
}
