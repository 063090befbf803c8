//! Servers that are gone, frozen or cut off.

use std::time::Duration;

use leasehold::stores::redlock::Vote;
use leasehold::{Claimed, Effect, ErrorKind};
use leasehold_core::{Enter, Left, Place, Renewed};
use leasehold_testbed::proxy::Mode;
use leasehold_testbed::{Proxy, Redis};

use crate::{
    Node, RedlockNode as _, TTL, claim, places, quorum, soon, store, terms, until, values, votes,
};

/// Uses a quorum whose minority has a problem. A client that waited for the minority would wait for
/// its time-out, which is longer than `soon` allows.
async fn goes_on(node: &Node, key: &str) {
    let (held, refused) = (claim(key), claim(key));
    node.holds(&held).await;
    assert_eq!(node.refused(&refused).await.holder.unwrap().claim, Some(held.id));
    assert!(node.extends(&held).await);
    assert_eq!(node.holder(key).await, Some(held.id));
    assert_eq!(node.leave(&held).await, Left::Released);
    assert_eq!(node.holder(key).await, None);
}

#[tokio::test]
async fn a_frozen_server_is_not_waited_for_while_the_others_agree() {
    let servers = quorum(5);
    let node = Node::new(&format!("{}?timeout=10m", servers.url())).await;
    goes_on(&node, "before").await;
    servers[1].pause();
    goes_on(&node, "frozen").await;
    servers[1].resume();
    goes_on(&node, "after").await;
}

#[tokio::test]
async fn no_wait_for_a_silent_server_while_the_others_agree() {
    let servers = quorum(5);
    let proxy = Proxy::before(servers[4].port());
    let url = servers.url_on(|index, redis| if index == 4 { proxy.port() } else { redis.port() });
    let node = Node::new(&format!("{url}?timeout=10m")).await;
    goes_on(&node, "before").await;
    proxy.set(Mode::BlackHole);
    goes_on(&node, "swallowed").await;
    // A new handle, which has never reached this server.
    goes_on(&Node::new(&format!("{url}?timeout=10m")).await, "new").await;
}

#[tokio::test]
async fn a_silent_server_whose_vote_decides_costs_only_its_time_out() {
    let servers = quorum(5);
    let proxy = Proxy::before(servers[4].port());
    let url = servers.url_on(|index, redis| if index == 4 { proxy.port() } else { redis.port() });
    let node = Node::new(&format!("{url}?timeout=5s")).await;
    servers[2..4].iter().for_each(|redis| drop(redis.cli(&["SET", "job", "x"])));
    proxy.set(Mode::BlackHole);
    let tries = claim("job");
    // Two servers grant and two refuse. This is contention, and not a failure.
    node.refused(&tries).await;
    assert_eq!(places(&servers, &tries), 0, "given back before the try ends");
}

#[tokio::test]
async fn a_server_that_does_not_answer_is_not_waited_for_each_time() {
    let servers = quorum(3);
    let proxy = Proxy::before(servers[2].port());
    proxy.set(Mode::BlackHole);
    let url = servers.url_on(|index, redis| if index == 2 { proxy.port() } else { redis.port() });
    let holder = Node::new(&servers.url()).await;
    let node = Node::with_ttl(&format!("{url}?timeout=10m"), Duration::from_secs(12)).await;
    let keys: Vec<String> = (0..20).map(|number| format!("job/{number}")).collect();
    for key in &keys {
        holder.holds(&claim(key)).await;
    }
    // The client does not wait for a server that hangs.
    soon(async {
        for key in &keys {
            node.waits(&claim(key)).await;
        }
    })
    .await;
    proxy.set(Mode::Forward);
    let again = claim(&keys[0]);
    let known = || servers[2].cli(&["KEYS", "leasehold:{*}:next:job/0"]);
    soon(async {
        while known().is_empty() {
            node.waits(&again).await;
        }
    })
    .await;
}

#[tokio::test]
async fn two_of_five_may_die_and_come_back() {
    let servers = quorum(5);
    let node = Node::new(&servers.url()).await;
    let held = claim("job");
    let fence = node.holds_at_all(&held, &servers).await;
    servers[0].kill();
    servers[3].kill();
    assert!(node.extends(&held).await);
    goes_on(&node, "other").await;
    let waits = claim("job");
    assert_eq!(node.waits(&waits).await.holder.unwrap().claim, Some(held.id));
    assert_eq!(node.leave(&held).await, Left::Released);
    assert!(node.acquire(&waits).await > fence);
    servers[0].start_again();
    servers[3].start_again();
    assert!(node.extends(&waits).await);
}

#[tokio::test]
async fn three_of_five_dead_is_a_failure_that_tells_every_vote() {
    const PASSWORD: &str = "open-sesame";
    let servers = Redis::options().append_only().password(PASSWORD).start_quorum(5);
    let node = Node::new(&servers.url()).await;
    let (held, tries) = (claim("held"), claim("job"));
    node.holds(&held).await;
    for dead in [0, 2, 4] {
        servers[dead].kill();
    }
    for enter in [Enter::Try, Enter::Wait] {
        let error = node.try_enter(&tries, enter).await.unwrap_err();
        assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::Unknown));
        assert_eq!(error.store(), Some(node.store.to_string().as_str()), "{error}");
        assert!(error.to_string().contains("2 of 5 servers responded, but 3 must"), "{error}");
        let told = votes(&error);
        for (index, (server, vote)) in told.iter().enumerate() {
            assert_eq!(*server, format!("127.0.0.1:{}", servers[index].port()));
            let dead = index % 2 == 0;
            assert!(
                matches!((vote, dead), (Vote::Failed(_), true) | (Vote::Granted, false)),
                "{told:?}"
            );
        }
        let shown = format!("{error} {error:?} {told:?}");
        assert!(!shown.contains(PASSWORD) && !shown.contains(&tries.id.to_hex()), "{shown}");
        until("what was granted is given back", || {
            places(&servers[1..2], &tries) + places(&servers[3..4], &tries) == 0
        })
        .await;
    }
    // An unknown hold is not reported as lost.
    let error = node.try_renew(std::slice::from_ref(&held)).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::Unknown));
    let error = soon(node.store.leave(&node.session, &held)).await.unwrap_err();
    assert_eq!(votes(&error).len(), 5);
    let error = soon(node.store.inspect(&held.key)).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    let error = soon(node.store.keys("")).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
}

/// Once, the try waited for its time-out although every server had answered or failed.
#[tokio::test]
async fn a_try_fails_as_soon_as_all_servers_are_heard() {
    let servers = quorum(3);
    let node = Node::new(&format!("{}?timeout=10m", servers.url())).await;
    servers[..2].iter().for_each(Redis::kill);
    let error = node.try_enter(&claim("job"), Enter::Try).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
}

#[tokio::test]
async fn nobody_there_is_a_clear_error_without_an_effect() {
    let servers = quorum(3);
    let url = servers.url();
    servers.iter().for_each(Redis::stop);
    let store = store(&url);
    let error = soon(store.open(&terms(TTL))).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::None));
    assert!(votes(&error).iter().all(|(_, vote)| matches!(vote, Vote::Failed(_))), "{error:?}");
    servers.iter().for_each(Redis::start_again);
    let node = Node { session: soon(store.open(&terms(TTL))).await.unwrap(), store };
    node.holds(&claim("job")).await;
}

#[tokio::test]
async fn the_remaining_servers_tell_contention_from_failure() {
    let servers = quorum(5);
    let (alice, bob) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let held = claim("job");
    alice.holds_at_all(&held, &servers).await;
    servers[0].kill();
    servers[1].kill();
    assert_eq!(bob.refused(&claim("job")).await.holder.unwrap().claim, Some(held.id));
    servers[2].kill();
    let error = bob.try_enter(&claim("job"), Enter::Try).await.unwrap_err();
    let told = votes(&error);
    assert_eq!(told.iter().filter(|(_, vote)| *vote == Vote::Denied).count(), 2, "{told:?}");
    let error = alice.try_renew(std::slice::from_ref(&held)).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    servers[2].start_again();
    assert_eq!(alice.renew(&held).await, Renewed::Extended { lost: vec![] });
}

/// The server comes back with its data. Once, it then kept the token until the TTL ended. With
/// another server away, nobody could get the free key.
#[tokio::test]
async fn a_server_that_was_away_hears_of_a_release() {
    let servers = quorum(3);
    let url = format!("{}?timeout=10m", servers.url());
    let node = Node::new(&url).await;
    let held = claim("job");
    node.holds_at_all(&held, &servers).await;
    servers[2].kill();
    // This handle never had a connection to the server. So its request certainly had no effect.
    let other = Node { store: store(&url), session: node.session.clone() };
    assert_eq!(other.leave(&held).await, Left::Released);
    assert_eq!(other.holder("job").await, None);
    servers[2].start_again();
    until("the server has no token", || places(&servers[2..], &held) == 0).await;
}

/// Once, the servers that still answered kept the subscription of such a session.
#[tokio::test]
async fn a_session_whose_claim_cannot_be_released_listens_no_more() {
    let servers = quorum(3);
    let node = Node::new(&servers.url()).await;
    node.holds(&claim("job")).await;
    servers[1..].iter().for_each(Redis::kill);
    soon(node.store.close(&node.session)).await.unwrap_err();
    let listening = || servers[0].cli(&["PUBSUB", "NUMSUB", &node.channel()]);
    until("the subscription ends", || listening().ends_with("\n0")).await;
}

/// One server forgot the hold, and another one is away. A gateway took this for the end of the hold
/// and released it, while its holder worked.
#[tokio::test]
async fn a_hold_that_silent_servers_may_have_is_not_over() {
    let servers = quorum(3);
    let client = leasehold_scenes::node::quiet_client(&servers.url());
    let claimed = client.try_claim(&client.mutex("job").unwrap()).await.unwrap();
    let Claimed::Held(grant, _) = claimed else { panic!("{claimed:?}") };
    until("all have it", || !values(&servers, "job").contains(&String::new())).await;
    servers[1].cli(&["DEL", "job"]);
    servers[2].kill();
    let look = || soon(client.store().inspect(grant.key()));
    let error = look().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    assert_ne!(servers[0].cli(&["GET", "job"]), "", "it is still there");
    let keys = soon(client.store().keys("")).await.unwrap();
    assert_eq!(keys, [grant.key().clone()], "somebody may hold it");
    servers[2].start_again();
    let line = loop {
        if let Ok(line) = look().await {
            break line;
        }
    };
    assert_eq!(line.holders[0].claim, Some(*grant.claim_id()), "a majority has it");
}

/// A claim that comes or goes is at some servers only. With another server away, this looks like a
/// hold that cannot be seen. Once, a busy key let the whole list of locks on the dashboard fail.
#[tokio::test]
async fn a_claim_that_comes_or_goes_fails_no_look_at_its_key() {
    let servers = quorum(3);
    let node = Node::new(&servers.url()).await;
    servers[2].kill();
    servers[0].cli(&["SET", "job", "x", "PX", "100"]);
    assert_eq!(node.holder("job").await, None);
}

#[tokio::test]
async fn a_wait_goes_on_when_its_connections_are_killed() {
    let servers = quorum(3);
    let (alice, bob) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let (held, waits) = (claim("job"), claim("job"));
    alice.holds_at_all(&held, &servers).await;
    bob.waits(&waits).await;
    for redis in &*servers {
        redis.cli(&["CLIENT", "KILL", "TYPE", "pubsub"]);
        redis.cli(&["CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"]);
    }
    until("bob listens again", || {
        servers
            .iter()
            .all(|redis| redis.cli(&["PUBSUB", "NUMSUB", &bob.channel()]).ends_with("\n1"))
    })
    .await;
    assert_eq!(alice.leave(&held).await, Left::Released);
    soon(bob.until_told(&waits)).await;
    until("all have released it", || places(&servers, &held) == 0).await;
    assert!(matches!(bob.try_enter(&waits, Enter::Wait).await.unwrap(), Place::Held(_)));
    until("all have bob's", || {
        values(&servers, "job") == [waits.id.to_hex(), waits.id.to_hex(), waits.id.to_hex()]
    })
    .await;
}

#[tokio::test]
async fn servers_that_accept_and_close_are_asked_seldom() {
    let servers = quorum(3);
    let proxies: Vec<_> = (0..3).map(|index| Proxy::before(servers[index].port())).collect();
    let url = servers.url_on(|index, _| proxies[index].port());
    leasehold_scenes::pace::backs_off_and_keeps_its_hold(&url, &proxies).await;
}

#[tokio::test]
async fn a_minority_that_accepts_and_closes_is_asked_seldom() {
    let servers = quorum(3);
    let proxy = Proxy::before(servers[0].port());
    proxy.set(Mode::Refuse);
    let url = servers.url_on(|index, redis| if index == 0 { proxy.port() } else { redis.port() });
    let (node, began) = (Node::new(&url).await, std::time::Instant::now());
    for _ in 0..100 {
        let held = claim("job");
        node.wait(&held).await;
        node.leave(&held).await;
    }
    let most = 15 + began.elapsed().as_secs();
    assert!(proxy.counts().connections <= most, "{:?}", proxy.counts());
}

/// Replicas keep their connections, and these accept writes. Once, their votes counted.
#[tokio::test]
async fn servers_that_became_replicas_have_no_vote() {
    let servers = Redis::options().config("replica-read-only", "no").append_only().start_quorum(3);
    let (node, held) = (Node::new(&format!("{}?timeout=1m", servers.url())).await, claim("job"));
    node.holds_at_all(&held, &servers).await;
    let nowhere = leasehold_testbed::Port::take();
    for redis in &servers[1..] {
        redis.cli(&["REPLICAOF", "127.0.0.1", &nowhere.number().to_string()]);
    }
    // sleep: requests share the question for the role for 10 ms.
    tokio::time::sleep(Duration::from_millis(20)).await;
    let error = node.try_enter(&claim("other"), Enter::Try).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    let is_replica = |(_, vote): &(String, Vote)| vote.to_string().contains("replica");
    assert_eq!(votes(&error).iter().filter(|vote| is_replica(vote)).count(), 2, "{error:?}");
    soon(node.store.inspect(&held.key)).await.expect_err("their copies may be old");
}

/// A server refuses all requests while a script of somebody else runs.
#[tokio::test]
async fn a_wait_outlasts_servers_that_are_busy() {
    let servers = Redis::options().config("lua-time-limit", "1").append_only().start_quorum(3);
    let node = Node::new(&format!("{}?timeout=1m", servers.url())).await;
    node.holds_at_all(&claim("warm"), &servers).await;
    let mut scripts = Vec::new();
    for redis in &servers[1..] {
        let mut stream = std::net::TcpStream::connect(("127.0.0.1", redis.port())).unwrap();
        std::io::Write::write_all(&mut stream, b"EVAL 'while true do end' 0\r\n").unwrap();
        scripts.push(stream);
    }
    let waiting = claim("job");
    let error = soon(async {
        loop {
            // The scripts may not have begun yet.
            if let Err(error) = node.try_enter(&claim("probe"), Enter::Try).await {
                break error;
            }
        }
    })
    .await;
    assert!(error.is_transient() && format!("{error:?}").contains("busy"), "{error:?}");
    servers[1..].iter().for_each(|redis| drop(redis.cli(&["SCRIPT", "KILL"])));
    node.wait(&waiting).await;
}
