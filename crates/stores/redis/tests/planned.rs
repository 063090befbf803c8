//! A planned `SENTINEL FAILOVER`, in which the old primary stays healthy and notices nothing.

use std::time::Duration;

use leasehold::{Claimed, Delivery};
use leasehold_scenes::node::quiet_client;
use leasehold_testbed::{Redis, RedisSentinel};

use crate::{Node, ahead, claim, held_in_the_end, soon};

/// The sentinels name the new primary up to a second after they promote it. Until then, the old one
/// has an append-only file and a second replica, so its writes look durable.
#[tokio::test(flavor = "multi_thread")]
async fn whatever_is_confirmed_during_a_failover_survives_it() {
    let servers = RedisSentinel::start(&Redis::options());
    let _second_replica = servers.add_slow_replica();
    let client = quiet_client(&servers.url());
    client.mutex("connect").unwrap().lock().await.unwrap();
    servers.start_planned_failover();
    servers.until_promoted(1);
    let (id, mutex) = (client.idempotency_key("id").unwrap(), client.mutex("detached").unwrap());
    let (paid, claimed, frozen) = soon(futures::future::join3(
        id.run(async |_| Ok::<_, leasehold::Error>("paid".to_owned())),
        client.claim(&mutex, None, std::future::pending()),
        client.freeze("frozen", "al", "a reason", Duration::from_hours(1)),
    ))
    .await;
    assert_eq!(paid.unwrap(), "paid");
    assert!(matches!(claimed, Ok(Claimed::Held(..))), "{claimed:?}");
    frozen.unwrap();
    // These are read at once, because a process that has exited restores nothing.
    let new = &servers.servers()[1];
    assert!(new.holder("detached").is_some() && new.holder("frozen").is_some());
    let replay = quiet_client(&new.url()).idempotency_key("id").unwrap().attempt().await;
    assert!(matches!(replay, Ok(Delivery::Done(_))), "{replay:?}");
}

/// The sentinels demote an old primary only after several seconds, and may choose it again before.
#[tokio::test(flavor = "multi_thread")]
async fn holds_outlast_a_return_to_the_old_primary() {
    let servers = RedisSentinel::start(&Redis::options());
    Node::new(&servers.url()).await.acquire(&claim("before")).await;
    servers.start_planned_failover();
    servers.until_named(1);
    let (alice, held) = (Node::new(&servers.url_of_first_sentinel()).await, claim("k"));
    held_in_the_end(&alice, &held).await;
    servers.start_planned_failover();
    servers.until_named(0);
    let bob = Node::new(&servers.url_of_first_sentinel()).await;
    held_in_the_end(&bob, &claim("free")).await;
    assert_eq!(ahead(bob.attempt(&claim("k")).await).holder.unwrap().claim, Some(held.id));
}
