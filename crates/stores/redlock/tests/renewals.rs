//! Holds that continue while servers lose data, and the answers about holds that do not continue.

use std::time::Duration;

use leasehold::stores::redlock::Vote;
use leasehold::{Effect, ErrorKind};
use leasehold_core::{Claim, Enter, Left, Renewed};
use leasehold_store::error::PartlyRenewed;
use leasehold_testbed::{Memory, Proxy, Redis};

use crate::{Node, RedlockNode as _, claim, places, quorum, soon, until, votes};

/// Renews like a session until the lost tokens are restored. For a server that restarted, the first
/// renewal only notices the end of the connection. The server that answers last gets its token
/// last.
pub(super) async fn renews_until(node: &Node, held: &Claim, is_so: impl Fn() -> bool) {
    let renewing = async {
        while !is_so() {
            assert!(node.extends(held).await);
            // sleep: a session also waits between two renewals.
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    soon(renewing).await;
}

#[tokio::test]
async fn a_server_that_forgot_gets_the_token_again_and_counts_later() {
    let servers = quorum(5);
    // Some renewals below take this time to fail.
    let node = Node::new(&format!("{}?timeout=2s", servers.url())).await;
    let (held, anew) = (claim("job"), claim("anew"));
    for claim in [&held, &anew] {
        node.holds_at_all(claim, &servers).await;
    }
    for server in [3, 4] {
        servers[server].restart(Memory::Lost);
    }
    assert_eq!(places(&servers, &held), 3);
    renews_until(&node, &held, || places(&servers[3..], &held) == 2).await;
    // The tokens are at these servers now. They count after a renewal that is sent when the client
    // has read their answers, and chance decides when that is.
    soon(async {
        loop {
            assert!(node.extends(&held).await);
            servers[..2].iter().for_each(Redis::pause);
            let without_two = node.try_renew(std::slice::from_ref(&held)).await;
            servers[..2].iter().for_each(Redis::resume);
            if without_two.is_ok() {
                break;
            }
        }
    })
    .await;
    servers[0].kill();
    servers[1].kill();
    assert!(node.extends(&held).await, "the majority needs both that were given it anew");
    // The other claim was not renewed since the servers lost it. So too few of the servers that
    // granted it are left.
    let error = node.try_renew(&[anew]).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::Unknown));
}

/// One server is away, and the answer of another one is lost.
#[tokio::test]
async fn a_renewal_asks_again_while_there_is_time() {
    let servers = quorum(3);
    let proxy = Proxy::before(servers[1].port());
    let url = servers.url_on(|index, redis| if index == 1 { proxy.port() } else { redis.port() });
    let node = Node::new(&format!("{url}?timeout=10m")).await;
    let held = claim("job");
    node.holds_at_all(&held, &servers).await;
    servers[2].kill();
    proxy.drop_reply_to(held.id.to_hex().as_bytes());
    assert!(node.extends(&held).await);
}

/// The servers that answer cannot decide about one claim of a roll. This is not a loss.
#[tokio::test]
async fn an_undecided_renewal_is_unknown_and_never_a_loss() {
    let servers = quorum(5);
    let node = Node::new(&servers.url()).await;
    let old: Vec<_> = (0..20).map(|n| claim(&format!("old/{n}"))).collect();
    for claim in &old {
        node.holds_at_all(claim, &servers).await;
    }
    servers[4].kill();
    servers[3].kill();
    servers[2].restart(Memory::Lost);
    let error = node.try_renew(&old).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::Unknown));
    // The servers come back with their data, so nothing was lost.
    servers[3].start_again();
    let renewed = loop {
        if let Ok(renewed) = node.try_renew(&old).await {
            break renewed;
        }
    };
    assert_eq!(renewed, Renewed::Extended { lost: vec![] });
}

/// Enough servers respond, but too few of those that granted the claim. The claim is undecided, and
/// the other claims in the roll are renewed.
#[tokio::test]
async fn a_claim_without_proof_does_not_cost_other_claims_their_holds() {
    let servers = quorum(5);
    let (node, other) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let old = claim("old");
    node.holds_at_all(&old, &servers).await;
    servers[4].kill();
    servers[3].kill();
    servers[2].restart(Memory::Lost);
    let new = claim("new");
    // Only now may the client notice that its connection to the restarted server has ended.
    while node.try_enter(&new, Enter::Try).await.is_err() {}
    let error = node.try_renew(&[old.clone(), new.clone()]).await.unwrap_err();
    let cause = std::error::Error::source(&error).and_then(|cause| cause.downcast_ref());
    let PartlyRenewed { lost, undecided } = cause.expect("the new claim was renewed");
    assert_eq!((&lost[..], &undecided[..]), (&[][..], &[old.id][..]));
    assert_eq!(places(&servers[..3], &old), 2, "its holder is still running");
    // Two servers had it, and two are away. So the store cannot say whether it was still held.
    let error = soon(node.store.leave(&node.session, &old)).await.unwrap_err();
    let told: Vec<Vote> = votes(&error).into_iter().map(|(_, vote)| vote).take(3).collect();
    assert_eq!(told, [Vote::Granted, Vote::Granted, Vote::Denied]);
    other.holds(&claim("old")).await;
    assert!(node.extends(&new).await);
}

#[tokio::test]
async fn only_a_majority_that_lost_the_key_ends_the_hold() {
    let servers = quorum(5);
    let node = Node::new(&servers.url()).await;
    let held = claim("job");
    node.holds_at_all(&held, &servers).await;
    servers[..2].iter().for_each(|redis| drop(redis.cli(&["DEL", "job"])));
    renews_until(&node, &held, || places(&servers, &held) == 5).await;
    servers[..3].iter().for_each(|redis| drop(redis.cli(&["SET", "job", "theirs"])));
    assert_eq!(node.renew(&held).await, Renewed::Extended { lost: vec![held.id] });
    // Each server has now handled all that the renewal sent.
    let later = claim("later");
    node.holds_at_all(&later, &servers).await;
    assert_eq!(places(&servers, &held), 2, "its holder may not know of the loss yet");
    assert_eq!(node.leave(&held).await, Left::Gone);
    until("the rest is given back", || places(&servers, &held) == 0).await;
    assert_eq!(servers[0].cli(&["GET", "job"]), "theirs", "and theirs is left alone");
}

#[tokio::test]
async fn another_process_goes_on_with_a_hold_and_ends_it() {
    let servers = quorum(5);
    let (node, other) = (Node::new(&servers.url()).await, Node::new(&servers.url()).await);
    let held = claim("job");
    let fence = node.holds_at_all(&held, &servers).await;
    servers[0].kill();
    let going_on = Node { store: other.store.clone(), session: node.session.clone() };
    assert!(going_on.extends(&held).await);
    assert!(going_on.extends(&held).await);
    let line = soon(other.store.inspect(&held.key)).await.unwrap();
    assert_eq!(line.holders[0].fence, Some(fence));
    assert_eq!(going_on.leave(&held).await, Left::Released);
    assert_eq!(node.renew(&held).await, Renewed::Extended { lost: vec![held.id] });
}

#[tokio::test]
async fn a_majority_that_forgot_is_a_loss() {
    let servers = quorum(5);
    let node = Node::new(&servers.url()).await;
    let held = claim("job");
    node.holds_at_all(&held, &servers).await;
    servers[1..4].iter().for_each(|redis| redis.restart(Memory::Lost));
    let renewed = node.renew(&held).await;
    assert_eq!(renewed, Renewed::Extended { lost: vec![held.id] });
    assert_eq!(node.leave(&held).await, Left::Gone);
    until("nothing is left", || places(&servers, &held) == 0).await;
}
