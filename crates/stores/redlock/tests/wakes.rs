//! A waiting claim is told of the release.

use leasehold_core::{Claim, Enter, Left, Place};
use leasehold_testbed::Redis;

use crate::{Node, RedlockNode as _, claim, quorum, soon, until};

/// The claims that the servers would tell of the release of `job`.
fn waiters(servers: &[Redis]) -> Vec<String> {
    let count = |redis: &Redis| {
        let name = redis.cli(&["KEYS", "leasehold:{*}:next:job"]);
        redis.cli(&["ZCARD", &name])
    };
    servers.iter().map(count).collect()
}

/// Waits until the claim holds. The slowest servers may tell a waiter before a majority is free.
/// Then it is told again.
async fn until_held(node: &Node, claim: &Claim) {
    let granted = async {
        while !matches!(node.try_enter(claim, Enter::Wait).await, Ok(Place::Held(_))) {
            node.until_told(claim).await;
        }
    };
    soon(granted).await;
}

/// The TTL is ten minutes, so only the message can wake the waiter in time.
#[tokio::test]
async fn a_release_wakes_the_waiter_of_another_process() {
    let servers = quorum(5);
    let (alice, bob) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    for dead in [false, true] {
        if dead {
            servers[0].kill();
            servers[4].kill();
        }
        for _ in 0..10 {
            let (held, waits) = (claim("job"), claim("job"));
            alice.holds(&held).await;
            bob.waits(&waits).await;
            assert_eq!(alice.leave(&held).await, Left::Released);
            soon(bob.until_told(&waits)).await;
            until_held(&bob, &waits).await;
            assert_eq!(bob.leave(&waits).await, Left::Released);
        }
    }
}

/// The request of the process's next task arrives right after the release, and before the request
/// of the waiter.
#[tokio::test]
async fn a_process_does_not_get_a_key_back_before_its_waiter() {
    let servers = quorum(5);
    let (alice, bob) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    for round in 0..10 {
        let [held, next, waits] = [(); 3].map(|()| claim(&format!("job/{round}")));
        alice.holds(&held).await;
        bob.waits(&waits).await;
        let (left, next) = tokio::join!(alice.leave(&held), alice.try_enter(&next, Enter::Wait));
        assert_eq!(left, Left::Released);
        assert!(matches!(next, Ok(Place::Waiting(_))), "round {round}: {next:?}");
        until_held(&bob, &waits).await;
    }
}

/// Once, a client whose clock was ahead stood behind all later claims, and got no turn while two
/// other clients wanted the key.
#[tokio::test]
async fn a_clock_that_is_ahead_costs_a_waiter_few_turns() {
    let servers = Redis::options().append_only().own_clock().start_quorum(3);
    // For the servers, the clock of each client is an hour ahead.
    servers.iter().for_each(|redis| redis.set_clock(-3600));
    let (alice, bob) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let (held, waits) = (claim("job"), claim("job"));
    alice.holds_at_all(&held, &servers).await;
    bob.waits(&waits).await;
    until("all know the waiter", || waiters(&servers) == ["1"; 3]).await;
    for redis in &*servers {
        let name = redis.cli(&["KEYS", "leasehold:{*}:next:job"]);
        let line = redis.cli(&["ZRANGE", &name, "0", "-1", "WITHSCORES"]);
        let ticket: u64 = line.lines().nth(1).unwrap().parse().unwrap();
        let time: u64 = redis.cli(&["TIME"]).lines().next().unwrap().parse().unwrap();
        assert!(ticket / 1_000_000 <= time + 10, "{ticket} at {time}");
    }
}

/// The waiter never asks, as if its process stood still.
#[tokio::test]
async fn a_free_key_is_not_kept_for_ever() {
    let servers = quorum(3);
    let (alice, bob) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let (held, waits) = (claim("job"), claim("job"));
    alice.holds(&held).await;
    bob.waits(&waits).await;
    assert_eq!(alice.leave(&held).await, Left::Released);
    assert_eq!(alice.holder("job").await, None, "a kept key is no hold");
    until_held(&alice, &claim("job")).await;
}

#[tokio::test]
async fn a_revocation_wakes_waiters_and_disturbs_the_holder() {
    let servers = quorum(5);
    let (alice, bob) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let (held, waits) = (claim("job"), claim("job"));
    alice.holds(&held).await;
    bob.waits(&waits).await;
    let operator = Node::new(&servers.url()).await;
    assert!(operator.store.revoke(&held.key, &held.id).await.unwrap());
    soon(alice.store.disturbed(&alice.session)).await;
    soon(bob.until_told(&waits)).await;
}

#[tokio::test]
async fn a_claim_that_does_not_wait_is_told_nothing() {
    let servers = quorum(3);
    let (alice, bob) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let (held, waits, more) = (claim("job"), claim("job"), claim("job"));
    alice.holds_at_all(&held, &servers).await;
    bob.refused(&claim("job")).await;
    assert_eq!(waiters(&servers), ["0"; 3]);
    bob.waits(&waits).await;
    bob.waits(&more).await;
    bob.waits(&waits).await;
    until("all know both", || waiters(&servers) == ["2"; 3]).await;
    bob.leave(&waits).await;
    until("one gave up", || waiters(&servers) == ["1"; 3]).await;
    bob.leave(&more).await;
    until("both gave up", || waiters(&servers) == ["0"; 3]).await;
}

/// The TTL is ten minutes, so the other claims sleep until they get a message.
#[tokio::test]
async fn a_waiter_that_is_told_and_gives_up_lets_the_next_one_know() {
    let servers = quorum(5);
    let alice = Node::new(&servers.url()).await;
    let (bob, carol) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let (held, first, second) = (claim("job"), claim("job"), claim("job"));
    alice.holds_at_all(&held, &servers).await;
    bob.waits(&first).await;
    carol.waits(&second).await;
    until("all know both", || waiters(&servers) == ["2"; 5]).await;
    alice.leave(&held).await;
    soon(bob.until_told(&first)).await;
    until("only the first was told", || waiters(&servers) == ["1"; 5]).await;
    for redis in &*servers {
        let name = redis.cli(&["KEYS", "leasehold:{*}:next:job"]);
        let left = redis.cli(&["ZRANGE", &name, "0", "-1"]);
        assert!(left.starts_with(&second.id.to_hex()), "{left}");
    }
    bob.leave(&first).await;
    let told = waiters(&servers).iter().filter(|left| *left == "0").count();
    assert!(told >= 3, "the servers that answered have told the second: {told}");
    until("the second is told", || waiters(&servers) == ["0"; 5]).await;
    soon(carol.until_told(&second)).await;
    assert!(matches!(carol.try_enter(&second, Enter::Wait).await.unwrap(), Place::Held(_)));
}

/// A renewal restores a lost token, and its claim may still be among the waiters of that server.
/// The release then told this claim, and kept the key from the others.
#[tokio::test]
async fn a_release_does_not_tell_its_own_claim() {
    let servers = quorum(3);
    let (alice, bob) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let (held, waits) = (claim("job"), claim("job"));
    alice.holds_at_all(&held, &servers).await;
    bob.waits(&waits).await;
    until("all know the waiter", || waiters(&servers) == ["1"; 3]).await;
    let own = format!("{} {}", held.id.to_hex(), alice.channel().replace("leasehold:wake:", ""));
    for redis in &*servers {
        let name = redis.cli(&["KEYS", "leasehold:{*}:next:job"]);
        assert_eq!(redis.cli(&["ZADD", &name, "0", &own]), "1");
    }
    assert_eq!(alice.leave(&held).await, Left::Released);
    until("the waiter is told", || waiters(&servers) == ["0"; 3]).await;
}

/// A process that died cannot be told. Then the claim behind it is told.
#[tokio::test]
async fn a_release_passes_over_waiters_whose_process_is_gone() {
    let servers = quorum(3);
    let (alice, bob) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let (held, waits) = (claim("job"), claim("job"));
    alice.holds_at_all(&held, &servers).await;
    for _ in 0..3 {
        let gone = Node::new(&servers.url()).await;
        gone.waits(&claim("job")).await;
        let channel = gone.channel();
        drop(gone);
        until("it hears nothing more", || {
            let heard = |redis: &Redis| redis.cli(&["PUBSUB", "NUMSUB", &channel]);
            servers.iter().all(|redis| heard(redis).ends_with("\n0"))
        })
        .await;
    }
    bob.waits(&waits).await;
    until("all know them", || waiters(&servers) == ["4"; 3]).await;
    alice.leave(&held).await;
    soon(bob.until_told(&waits)).await;
    assert!(matches!(bob.try_enter(&waits, Enter::Wait).await.unwrap(), Place::Held(_)));
}

/// A published message is only a hint.
#[tokio::test]
async fn published_messages_grant_nothing() {
    let servers = quorum(3);
    let (alice, bob) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let (held, waits) = (claim("job"), claim("job"));
    alice.holds(&held).await;
    bob.waits(&waits).await;
    let held_by_bob = format!("held {} 7", waits.id.to_hex());
    let free = format!("free {} 1", waits.id.to_hex());
    for text in ["free 1", "free ", "free", "", "lost x", &held_by_bob, &free] {
        for redis in &*servers {
            redis.cli(&["PUBLISH", &bob.channel(), text]);
        }
    }
    soon(bob.until_told(&waits)).await;
    bob.waits(&waits).await;
    assert!(alice.extends(&held).await);
}
