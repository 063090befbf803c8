//! Requests that the server carries out long after the client gave them up.

use std::pin::pin;
use std::time::Duration;

use futures::FutureExt as _;
use leasehold::ErrorKind;
use leasehold_core::{Enter, Left, Place, Renewed};
use leasehold_testbed::proxy::Mode;
use leasehold_testbed::{Proxy, Redis};
use tokio::task::coop::unconstrained;

use crate::{Node, RedlockNode as _, TTL, claim, places, quorum, soon, terms, until};
use leasehold_scenes::redis::counted;

/// How often the server ran a script.
fn scripts(redis: &Redis) -> u64 {
    let counted = counted(redis);
    ["evalsha", "eval"].iter().filter_map(|command| counted.get(*command)).sum()
}

#[tokio::test]
async fn late_grants_of_a_frozen_majority_are_given_back() {
    let servers = quorum(5);
    let node = Node::new(&format!("{}?timeout=1s", servers.url())).await;
    let warm = claim("warm");
    node.holds(&warm).await;
    servers[..3].iter().for_each(Redis::pause);
    let tries = claim("job");
    let error = node.try_enter(&tries, Enter::Try).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    servers[..3].iter().for_each(Redis::resume);
    // The TTL is ten minutes, so the tokens did not expire: they were given back.
    until("nothing is left", || places(&servers, &tries) == 0).await;
    node.holds(&claim("job")).await;
}

/// After a failed try, the request that gives back a token hangs on a connection. Meanwhile the
/// same claim is entered again and holds. If the late request ended its new token at that server,
/// another claim could get a majority during the hold.
#[tokio::test]
async fn a_late_release_does_not_end_a_newer_token_of_the_same_claim() {
    let servers = quorum(5);
    let proxy = Proxy::before(servers[0].port());
    let url = servers.url_on(|index, redis| if index == 0 { proxy.port() } else { redis.port() });
    // The long time-out keeps the connection open, and the TTL ends the try.
    let slow = Node::with_ttl(&format!("{url}?timeout=10m"), Duration::from_secs(24)).await;
    let direct = Node::new(&servers.url()).await;
    // The servers learn the scripts now, so that each later request is one call.
    let warm = claim("warm");
    direct.holds_at_all(&warm, &servers).await;
    direct.leave(&warm).await;
    until("all are free", || places(&servers, &warm) == 0).await;

    // Two servers grant the claim, two refuse it, and the last one does not answer, which decides
    // the try.
    servers[2..4].iter().for_each(|redis| drop(redis.cli(&["SET", "job", "x"])));
    servers[4].pause();
    let held = claim("job");
    let again = held.clone();
    let trying = tokio::spawn(async move {
        let place = slow.store.enter(&slow.session, &again, Enter::Try).await;
        (slow, place)
    });
    until("the first one has the token", || places(&servers[..1], &held) == 1).await;
    proxy.set(Mode::Hold);
    let (_slow, place) = trying.await.unwrap();
    assert!(!matches!(place, Ok(Place::Held(_))), "{place:?}");
    assert_eq!(places(&servers[..1], &held), 1, "its release hangs");

    servers[2..4].iter().for_each(|redis| drop(redis.cli(&["DEL", "job"])));
    servers[4].resume();
    until("the late grant is given back", || places(&servers[4..], &held) == 0).await;
    direct.holds_at_all(&held, &servers).await;
    let before = scripts(&servers[0]);
    proxy.set(Mode::Forward);
    until("the late release arrives", || scripts(&servers[0]) > before).await;
    assert_eq!(places(&servers, &held), 5, "it ended a newer token");
    // The majority needs this server.
    servers[1..3].iter().for_each(Redis::kill);
    assert!(direct.extends(&held).await);
}

#[tokio::test]
async fn a_renewal_of_a_released_claim_begins_nothing() {
    let servers = quorum(3);
    let node = Node::new(&servers.url()).await;
    let (held, kept) = (claim("job"), claim("other"));
    node.holds_at_all(&held, &servers).await;
    node.holds_at_all(&kept, &servers).await;
    // A renewal that was prepared before the release and is sent after it. One comes from the same
    // process, and one from another process, which does not know of the release.
    node.leave(&held).await;
    until("all are free", || places(&servers, &held) == 0).await;
    let other = Node::new(&servers.url()).await;
    for node in [&node, &other] {
        let renewed = node.try_renew(&[held.clone(), kept.clone()]).await.unwrap();
        assert_eq!(renewed, Renewed::Extended { lost: vec![held.id] });
        assert_eq!(places(&servers, &held), 0);
    }
    assert_eq!(places(&servers, &kept), 3);
}

#[tokio::test]
async fn an_enter_that_nobody_waits_for_is_given_back() {
    let servers = quorum(3);
    let Node { store, session } = Node::new(&servers.url()).await;
    servers[1..].iter().for_each(Redis::pause);
    let dropped = claim("job");
    tokio::select! {
        _ = store.enter(&session, &dropped, Enter::Wait) => panic!("two of three are silent"),
        () = until("it is under way", || places(&servers[..1], &dropped) == 1) => {}
    }
    servers[1..].iter().for_each(Redis::resume);
    until("nothing is left", || places(&servers, &dropped) == 0).await;
}

/// Whether the last server was asked for its vote on a key.
async fn was_asked(node: &Node, servers: &[Redis], key: &str) -> bool {
    // The earlier requests were sent, or given up, before the last server has this token.
    node.holds_at_all(&claim(&format!("after/{key}")), servers).await;
    !servers[2].cli(&["KEYS", &format!("leasehold:{{*}}:vote:{key}")]).is_empty()
}

/// While a client connects to a server, its requests for this server wait. Once, a release could
/// overtake the request for its claim, and the server then kept the token until the TTL ended. If
/// the claim waited, the server later told it of a release, and not the next claim.
#[tokio::test]
async fn a_server_is_not_asked_for_a_claim_that_was_released() {
    let servers = quorum(3);
    let proxy = Proxy::before(servers[2].port());
    let url = servers.url_on(|index, redis| if index == 2 { proxy.port() } else { redis.port() });
    proxy.set(Mode::Hold);
    let node = Node::new(&format!("{url}?timeout=10m")).await;
    let released = claim("released");
    node.holds(&released).await;
    assert_eq!(node.leave(&released).await, Left::Released);
    servers[..2].iter().for_each(|redis| drop(redis.cli(&["SET", "awaited", "theirs"])));
    let gives_up = claim("awaited");
    node.waits(&gives_up).await;
    assert_eq!(node.leave(&gives_up).await, Left::Gone);
    proxy.set(Mode::Forward);
    for key in ["released", "awaited"] {
        assert!(!was_asked(&node, &servers, key).await, "{key}");
    }
}

/// A restarted server does not know the scripts, so the client sends their text. Once, the server
/// got this text after the release, and then kept the token until the TTL ended.
#[tokio::test]
async fn a_server_gets_no_script_for_a_claim_that_was_released() {
    let servers = quorum(3);
    let proxy = Proxy::before(servers[2].port());
    let url = servers.url_on(|index, redis| if index == 2 { proxy.port() } else { redis.port() });
    let node = Node::new(&format!("{url}?timeout=10m")).await;
    node.leave(&claim("unknown")).await;
    let knows_release = || counted(&servers[2]).contains_key("eval");
    until("the last server knows one script", knows_release).await;
    proxy.set(Mode::Hold);
    let released = claim("released");
    node.holds(&released).await;
    assert_eq!(node.leave(&released).await, Left::Released);
    proxy.set(Mode::Forward);
    assert!(!was_asked(&node, &servers, "released").await);
}

/// The first try hangs on its connections. The second one gets the key, and the claim releases it.
/// Once, the first try then took the key for a TTL.
#[tokio::test]
async fn a_try_that_arrives_after_the_release_takes_no_key() {
    let servers = quorum(3);
    let proxies = [0, 1, 2].map(|index| Proxy::before(servers[index].port()));
    let node = Node::new(&servers.url_on(|index, _| proxies[index].port())).await;
    // The servers learn the script, so that the late request runs.
    node.holds_at_all(&claim("warm"), &servers).await;
    for proxy in &proxies {
        proxy.stall_after(0);
    }
    let late = claim("job");
    node.try_enter(&late, Enter::Wait).await.expect_err("it hangs");
    node.wait(&late).await;
    soon(async { while node.store.leave(&node.session, &late).await.is_err() {} }).await;
    let is_given_back = |redis: &Redis| !redis.cli(&["KEYS", "leasehold:*:tombstone:*"]).is_empty();
    until("the first try is given back", || servers.iter().all(is_given_back)).await;
    assert!(proxies.iter().all(Proxy::resume));
    until("the old connections end", || proxies.iter().all(|it| it.counts().open <= 1)).await;
    until("nothing is left", || places(&servers, &late) == 0).await;
}

/// Another session of the same handle, whose try for `job` the first two servers have refused.
async fn refused_beside(node: &Node, servers: &[Redis]) -> Node {
    servers[..2].iter().for_each(|redis| drop(redis.cli(&["SET", "job", "theirs"])));
    let session = soon(node.store.open(&terms(TTL))).await.unwrap();
    let other = Node { store: node.store.clone(), session };
    other.refused(&claim("job")).await;
    other
}

/// A program ends after its session. Once, the slowest server then kept the vote for a TTL.
#[tokio::test]
async fn closing_waits_a_little_for_a_late_vote() {
    let servers = quorum(3);
    let proxy = Proxy::before(servers[2].port());
    let url = servers.url_on(|index, redis| if index == 2 { proxy.port() } else { redis.port() });
    let node = Node::new(&format!("{url}?timeout=10m")).await;
    node.holds_at_all(&claim("warm"), &servers).await;
    proxy.set(Mode::Hold);
    let refused = refused_beside(&node, &servers).await;
    let mut closing = unconstrained(refused.store.close(&refused.session));
    assert!((&mut closing).now_or_never().is_none(), "it did not wait");
    soon(closing).await.expect("a server that hangs is no failure");
}

#[tokio::test]
async fn closing_withdraws_a_request_that_has_no_connection() {
    let servers = quorum(3);
    let proxy = Proxy::before(servers[2].port());
    let url = servers.url_on(|index, redis| if index == 2 { proxy.port() } else { redis.port() });
    proxy.set(Mode::Hold);
    let node = Node::new(&format!("{url}?timeout=10m")).await;
    let refused = refused_beside(&node, &servers).await;
    let closing = unconstrained(refused.store.close(&refused.session));
    closing.now_or_never().expect("it does not wait").unwrap();
    proxy.set(Mode::Forward);
    assert!(!was_asked(&node, &servers, "job").await);
}

/// Nothing would release the lock, because closing has already released the session's claims.
#[tokio::test]
async fn a_split_vote_is_not_retried_after_its_session_is_closed() {
    let servers = quorum(5);
    let url = |each: [usize; 3]| {
        let hosts = each.map(|server| format!("127.0.0.1:{}", servers[server].port()));
        format!("redlock://{}?timeout=10m", hosts.join(","))
    };
    let (node, other) = (Node::new(&url([0, 1, 2])).await, Node::new(&url([0, 3, 4])).await);
    node.holds_at_all(&claim("warm"), &servers[..3]).await;
    // The first server's vote goes to the other node, and the second's to another library.
    let (held, late) = (claim("job"), claim("job"));
    other.holds(&held).await;
    until("it has all three votes", || places(&servers, &held) == 3).await;
    servers[1].cli(&["SET", "job", "theirs"]);
    servers[..2].iter().for_each(|redis| drop(redis.cli(&["CONFIG", "RESETSTAT"])));
    let mut trying = pin!(node.try_enter(&late, Enter::Try));
    assert!((&mut trying).now_or_never().is_none());
    until("both have voted", || servers[..2].iter().all(|redis| scripts(redis) > 0)).await;
    soon(node.store.close(&node.session)).await.unwrap();
    servers[1].cli(&["DEL", "job"]);
    let outcome = trying.await;
    assert!(!matches!(outcome, Ok(Place::Held(_))), "{outcome:?}");
    until("nothing is left", || places(&servers, &late) == 0).await;
}
