//! The data that each server keeps: for how long, and how far from its clock.

use std::time::Duration;

use leasehold_scenes::node::store;
use leasehold_testbed::Redis;

use crate::{Node, RedlockNode as _, claim, quorum};

/// The rest of a key's TTL, in milliseconds.
fn left(redis: &Redis, name: &str) -> i64 {
    redis.cli(&["PTTL", name]).parse().unwrap()
}

/// At how many servers this is so. The store does not wait for the slowest one.
fn count(servers: &[Redis], is_so: impl Fn(&Redis) -> bool) -> usize {
    servers.iter().filter(|redis| is_so(redis)).count()
}

/// The clock of the server, in microseconds since 1970.
fn time(redis: &Redis) -> u64 {
    let time = redis.cli(&["TIME"]);
    let (seconds, micros) = time.split_once('\n').unwrap();
    seconds.parse::<u64>().unwrap() * 1_000_000 + micros.parse::<u64>().unwrap()
}

/// The first answers may have been lost. The client counts its lease from the last request.
#[tokio::test]
async fn asking_again_extends_the_tokens() {
    let servers = quorum(3);
    let node = Node::new(&servers.url()).await;
    let held = claim("job");
    let fence = node.holds_at_all(&held, &servers).await;
    servers.iter().for_each(|redis| drop(redis.cli(&["PEXPIRE", "job", "60000"])));
    // These handles do not know that the claim holds.
    let [other, last] =
        [(); 2].map(|()| Node { store: store(&servers.url()), session: node.session.clone() });
    assert_eq!(other.holds(&held).await, fence);
    assert!(count(&servers, |redis| left(redis, "job") > 500_000) >= 2);
    // A full server may evict the counter and not the token.
    for redis in &*servers {
        redis.cli(&["DEL", &redis.cli(&["KEYS", "leasehold:{*}:vote:job"])]);
    }
    assert!(last.holds(&held).await > fence, "it begins anew");
}

/// If the clock of a server is set back, its keys last for longer. The holder may be dead.
#[tokio::test]
async fn the_next_look_clamps_a_token_after_a_step_of_the_clock() {
    let servers = quorum(3);
    let brief = Node::with_ttl(&servers.url(), Duration::from_mins(1)).await;
    let node = Node::new(&servers.url()).await;
    brief.holds_at_all(&claim("job"), &servers).await;
    for stretch in [&["PEXPIRE", "job", "86400000"][..], &["PERSIST", "job"]] {
        servers.iter().for_each(|redis| drop(redis.cli(stretch)));
        node.refused(&claim("job")).await;
        let is_brief = |redis: &Redis| (0..=60_000).contains(&left(redis, "job"));
        assert!(count(&servers, is_brief) >= 2, "{stretch:?}");
    }
}

#[tokio::test]
async fn nothing_is_immortal_and_counters_outlive_their_tokens() {
    let servers = quorum(3);
    let (node, other) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let held = claim("job");
    node.holds_at_all(&held, &servers).await;
    let outlives = |redis: &Redis| {
        let counter = redis.cli(&["KEYS", "leasehold:{*}:vote:job"]);
        // It may be ten seconds ahead of the clock.
        (3_590_000..=3_620_000).contains(&(left(redis, &counter) - left(redis, "job")))
    };
    assert_eq!(count(&servers, outlives), 3, "after the grant");
    assert!(node.extends(&held).await);
    assert!(count(&servers, outlives) >= 2, "after a renewal");
    other.waits(&claim("job")).await;
    let all_end = |redis: &Redis| {
        let names = redis.keys();
        names.len() == 3 && names.iter().all(|name| left(redis, name) > 0)
    };
    assert!(count(&servers, all_end) >= 2, "the token, the counter and the claims that wait");
}

/// A server that loses its data goes on from its clock. So the clock of a client must not lead the
/// fences far away from it.
#[tokio::test]
async fn fences_stay_near_the_clocks_of_the_servers() {
    const MOST_AHEAD: u64 = 10_000_000;
    let servers = Redis::options().append_only().own_clock().start_quorum(3);
    // For the servers, the clock of the client is an hour ahead, and then an hour behind.
    for seconds in [-3600, 3600] {
        servers.iter().for_each(|redis| redis.set_clock(seconds));
        let node = Node::new(&servers.url()).await;
        let before = time(&servers[0]);
        let fence = node.holds(&claim(&format!("job {seconds}"))).await.get();
        let after = time(&servers[0]);
        assert!((before..=after + MOST_AHEAD).contains(&fence), "{fence}: {before} to {after}");
    }
}

#[tokio::test]
async fn a_fast_clock_gives_no_lock_to_two() {
    let servers = Redis::options().append_only().own_clock().start_quorum(3);
    let speed_up = |percent| servers.iter().for_each(|redis| redis.speed_up_clock(percent));
    leasehold_scenes::slew::the_margin_covers_a_fast_clock(&servers.url(), speed_up).await;
}
