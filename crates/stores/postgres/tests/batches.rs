//! The rules of `enter.sql` and `leave.sql` also hold in a batch.

use futures::future::join_all;
use leasehold::ErrorKind;
use leasehold_scenes::batches::BATCHED;

use super::alone::neighbour;
use super::*;

#[tokio::test]
async fn two_keys_of_a_batch_with_one_lock_both_hold() {
    let server = Server::start();
    let (node, _) = Node::after_using(&server.url(), &["k"]).await;
    let claims = [claim("k"), claim(&neighbour(&server))];
    for place in node.enter_among_many(claims.each_ref(), Enter::Try).await {
        fence(&place.unwrap());
    }
    assert_eq!(node.try_renew(&claims).await.unwrap(), Renewed::Extended { lost: vec![] });
    assert_eq!(node.leave_among_many(claims.each_ref()).await, [Left::Released; 2]);
}

/// The row of the lock has only one of the keys.
#[tokio::test]
async fn a_batch_ends_a_hold_only_under_its_key_and_session() {
    let server = Server::start();
    let (node, _) = Node::after_using(&server.url(), &["k"]).await;
    let (held, mut other) = (claim("k"), claim(&neighbour(&server)));
    other.id = held.id;
    let stranger = Node::with_ttl(&server.url(), BATCHED).await;
    for (leaver, leaving) in [(&node, &other), (&stranger, &held)] {
        node.acquire(&held).await;
        assert_eq!(leaver.leave_among_many([leaving]).await, [Left::Gone]);
        assert_eq!(node.leave(&held).await, Left::Released);
    }
}

/// Another client took and released the key after the batch had drawn its fence.
#[tokio::test]
async fn a_batch_grants_no_key_that_had_a_later_fence() {
    let server = Server::start();
    let (node, last) = Node::after_using(&server.url(), &["k"]).await;
    let later = last.get() + 1_000_000_000;
    let lock = "id = leasehold.lock_of('k')";
    server.psql(&format!("UPDATE leasehold.locks SET fence = {later} WHERE {lock}"));
    let [place] = node.enter_among_many([&claim("k")], Enter::Try).await;
    assert!(fence(&place.unwrap()).get() > later);
}

/// The mark `dead` counts even if the clock was set back, so that the session seems to live on.
#[tokio::test]
async fn a_session_that_ended_gets_and_ends_no_hold_in_a_batch() {
    let server = Server::start();
    for end in ["dead = true", "expires = now()"] {
        for is_entering in [true, false] {
            let (node, _) = Node::after_using(&server.url(), &["k", "held"]).await;
            let held = claim("held");
            node.acquire(&held).await;
            server.psql(&format!("UPDATE leasehold.sessions SET {end}"));
            if is_entering {
                let [place] = node.enter_among_many([&claim("k")], Enter::Try).await;
                assert_eq!(place.unwrap_err().kind(), ErrorKind::SessionEnded, "{end}");
            } else {
                assert_eq!(node.leave_among_many([&held]).await, [Left::Gone], "{end}");
            }
        }
    }
}

#[tokio::test]
async fn a_batch_grants_nothing_during_a_quarantine() {
    let server = Server::start();
    let (node, _) = Node::after_using(&server.url(), &["k"]).await;
    server.psql(
        "UPDATE leasehold.sessions SET grants_from = now() + interval '1 minute'; \
         UPDATE leasehold.life SET born = txid_current(), grants_from = now() + interval '1 minute'",
    );
    let [place] = node.enter_among_many([&claim("k")], Enter::Try).await;
    assert!(matches!(place, Ok(Place::Refused(_))), "{place:?}");
}

/// A hold that a batch grants is in the row of its lock. One that is granted alone is in the queue,
/// unless the lock was vacant.
#[tokio::test]
async fn a_batch_grants_unused_keys_and_those_of_durable_holds() {
    let server = Server::start();
    let (durable, used) = (Node::new(&server.url()).await, claim("used"));
    durable.acquire(&used).await;
    durable.leave(&used).await;
    let node = Node::with_ttl(&server.url(), BATCHED).await;
    for place in node.enter_among_many([&claim("used"), &claim("unused")], Enter::Try).await {
        fence(&place.unwrap());
    }
    let in_rows = "SELECT string_agg(key, ' ' ORDER BY key) FROM leasehold.locks \
                   WHERE session IS NOT NULL AND NOT vacant";
    assert_eq!(server.psql(in_rows), "unused used");
}

#[tokio::test]
async fn only_a_batch_of_durable_holds_waits_for_the_disk() {
    let server = Server::start();
    for (ttl, is_durable) in [(BATCHED, false), (TTL, true)] {
        let (node, db) = (Node::with_ttl(&server.url(), ttl).await, raw(&server).await);
        let ids = format!("'{{{}}}', '{{{}}}'", node.session.as_str(), claim("k").id.to_hex());
        let enter = format!(
            "enter_group({ids}, '{{k}}', '{{1}}', '{{1}}', '{{note}}', '{{f,t}}', '{{0}}', '{{}}', \
             '', false)"
        );
        let leave = format!("leave_group({ids}, '{{k}}', '{{f}}', '{{}}', '{{0}}') served");
        db.batch_execute("SET synchronous_commit = off").await.unwrap();
        for (call, copies) in [(enter, u8::from(is_durable)), (leave, 0)] {
            let sql = format!(
                "SELECT served, current_setting('synchronous_commit') = 'on' FROM leasehold.{call}"
            );
            let row = db.query_one(&sql, &[]).await.unwrap();
            assert_eq!((row.get(0), row.get(1)), (vec![1_i64], is_durable), "{call}");
            let on_disk = server.psql("SELECT count(*) FROM leasehold.kept_claims");
            assert_eq!(on_disk, copies.to_string(), "{call}");
        }
    }
}

/// The claim on the blocked key goes on alone, and waits for the transaction.
#[tokio::test]
async fn a_blocked_key_delays_no_other_key_of_its_batch() {
    let server = Server::start();
    let free: Vec<_> = (0..8).map(|number| number.to_string()).collect();
    let used: Vec<_> = free.iter().map(String::as_str).chain(["k"]).collect();
    let (node, _) = Node::after_using(&format!("{}?timeout=2m", server.url()), &used).await;
    let slow = raw(&server).await;
    slow.batch_execute(LOCK_K).await.unwrap();
    let (claims, blocked) = (free.iter().map(|key| claim(key)).collect::<Vec<_>>(), claim("k"));
    let others = async {
        join_all(claims.iter().map(|claim| node.acquire(claim))).await;
        commit(&slow).await;
    };
    futures::join!(others, node.acquire(&blocked));
}
