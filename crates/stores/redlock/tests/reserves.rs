//! Fences that a hold reserves for later tasks of its process.

use std::num::NonZeroU32;

use leasehold::Result;
use leasehold_core::{Claim, Fences, Left};
use leasehold_testbed::proxy::Mode;
use leasehold_testbed::{Proxy, Redis};

use crate::{Node, RedlockNode as _, claim, places, quorum, soon, until};

/// Most of a second of the clock, so that a later grant does not exceed the block by chance.
const MANY: u32 = 900_000;

async fn reserve(node: &Node, claim: &Claim, count: u32) -> Result<Option<Fences>> {
    let count = NonZeroU32::new(count).unwrap();
    soon(node.store.reserve(&node.session, claim, count)).await
}

/// Two servers never hear of the reservation, and the next majority needs both.
#[tokio::test]
async fn later_grants_exceed_fences_that_a_bare_majority_reserved() {
    let servers = quorum(5);
    let proxies = [0, 1].map(|index: usize| Proxy::before(servers[index].port()));
    let url = servers.url_on(|index, redis| proxies.get(index).map_or(redis.port(), Proxy::port));
    let (alice, bob) = (Node::new(&url).await, Node::new(&servers.url()).await);
    for node in [&alice, &bob] {
        let warm = claim("warm");
        node.holds_at_all(&warm, &servers).await;
        reserve(node, &warm, 1).await.unwrap().unwrap();
        node.leave(&warm).await;
        until("all are free", || places(&servers, &warm) == 0).await;
    }
    let (held, next) = (claim("job"), claim("job"));
    let fence = alice.holds_at_all(&held, &servers).await;
    for proxy in &proxies {
        proxy.set(Mode::BlackHole);
    }
    let block = reserve(&alice, &held, MANY).await.unwrap().expect("it holds");
    assert!(block.first > fence);
    for proxy in &proxies {
        proxy.set(Mode::Forward);
    }
    assert_eq!(alice.leave(&held).await, Left::Released);
    until("all are free", || places(&servers, &held) == 0).await;
    servers[3..].iter().for_each(Redis::pause);
    let later = bob.holds(&next).await;
    servers[3..].iter().for_each(Redis::resume);
    assert!(later > block.last(), "{later} is not above {block:?}");
}

#[tokio::test]
async fn only_a_majority_with_the_token_reserves_fences() {
    let servers = quorum(5);
    let node = Node::new(&servers.url()).await;
    let held = claim("job");
    node.holds_at_all(&held, &servers).await;
    servers[..2].iter().for_each(|redis| drop(redis.cli(&["DEL", "job"])));
    let first = reserve(&node, &held, 5).await.unwrap().expect("three have it");
    servers[2].cli(&["SET", "job", "theirs"]);
    assert_eq!(reserve(&node, &held, 5).await.unwrap(), None, "two have it");
    servers[2].cli(&["SET", "job", &held.id.to_hex()]);
    let second = reserve(&node, &held, 5).await.unwrap().expect("three have it again");
    assert!(second.first > first.last(), "{second:?} after {first:?}");
}

/// Another process does not know which fences the first one reserved.
#[tokio::test]
async fn another_process_cannot_reserve_the_same_fences() {
    let servers = quorum(3);
    let (node, other) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let held = claim("job");
    node.holds_at_all(&held, &servers).await;
    reserve(&node, &held, 9).await.unwrap().expect("it holds");
    let going_on = Node { store: other.store.clone(), session: node.session.clone() };
    assert_eq!(reserve(&going_on, &held, 9).await.unwrap(), None, "it knows no hold");
    assert!(going_on.extends(&held).await);
    assert_eq!(reserve(&going_on, &held, 9).await.unwrap(), None, "the numbers are taken");
    assert!(node.extends(&held).await, "a reservation does not interrupt the hold");
}

/// The clock of the client is an hour ahead. A server that loses its data goes on from its own
/// clock, and could give far fences again.
#[tokio::test]
async fn no_fences_are_reserved_far_ahead_of_the_servers() {
    let servers = Redis::options().append_only().own_clock().start_quorum(3);
    servers.iter().for_each(|redis| redis.set_clock(-3600));
    let node = Node::new(&servers.url()).await;
    let held = claim("job");
    node.holds_at_all(&held, &servers).await;
    let mut blocks = 0;
    while reserve(&node, &held, MANY).await.unwrap().is_some() {
        blocks += 1;
        assert!(blocks < 100, "they are a minute and a half ahead");
    }
}
