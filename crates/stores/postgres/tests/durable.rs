//! Durable holds that are stored in their lock row (`enter_durable.sql`, `leave_durable.sql`), and
//! the functions that do the same behind a pooler and for batches.

use std::sync::Arc;

use futures::future::join_all;
use leasehold::ErrorKind;
use leasehold_testbed::PgBouncer;

use super::alone::neighbour;
use super::*;

/// The number of holds in lock rows, claims in queues, and copies on disk.
fn places(server: &Server) -> String {
    server.psql(
        "SELECT (SELECT count(*) FROM leasehold.locks WHERE session IS NOT NULL AND NOT vacant), \
             (SELECT count(*) FROM leasehold.claims), (SELECT count(*) FROM leasehold.kept_claims)",
    )
}

/// Runs a test with a direct URL and with one through a pooler, each on new tables.
async fn direct_and_pooled(test: impl AsyncFn(&Server, &str)) {
    let server = Server::options().config("wal_writer_delay", "10s").start();
    let pooler = PgBouncer::before(&server, "transaction");
    for port in [pooler.port(), server.port()] {
        server.psql("DROP SCHEMA IF EXISTS leasehold CASCADE");
        test(&server, &format!("{}?timeout=2m", server.url_on(port))).await;
    }
}

#[tokio::test]
async fn a_hold_stays_in_its_row_until_another_claim_comes() {
    direct_and_pooled(async |server, url| {
        let (alice, bob) = (Node::new(url).await, Node::new(url).await);
        let (held, next) = (claim("k"), claim("k"));
        let first = alice.acquire(&held).await;
        assert!(alice.extends(&held).await);
        assert_eq!(bob.store.keys("").await.unwrap(), vec![held.key.clone()]);
        assert_eq!(places(server), "1|0|1");
        let holder = bob.waits(&next).await.holder.unwrap();
        assert_eq!((holder.claim, holder.fence), (Some(held.id), Some(first)));
        assert_eq!(places(server), "0|2|1");
        assert_eq!(alice.leave(&held).await, Left::Released);
        let second = bob.acquire(&next).await;
        assert_eq!(bob.leave(&next).await, Left::Released);
        let last = claim("k");
        assert!(alice.acquire(&last).await > second && second > first);
        assert_eq!(places(server), "1|0|1", "the release left the row vacant");
        assert_eq!(alice.leave(&last).await, Left::Released);
        assert_eq!(places(server), "0|0|0");
        assert_eq!(alice.renew(&last).await, Renewed::Extended { lost: vec![last.id] });
    })
    .await;
}

/// The lock row does not have the key, and it has the same claim id for a neighboring key.
#[tokio::test]
async fn only_its_own_session_and_key_release_a_hold() {
    direct_and_pooled(async |server, url| {
        let (alice, bob) = (Node::new(url).await, Node::new(url).await);
        // A handle that has sent a batch keeps batching, and its release would not vacate the row.
        let batching = Node::new(url).await.store;
        let (held, mut other) = (claim("k"), claim(&neighbour(server)));
        other.id = held.id;
        for is_batched in [false, true] {
            for (node, wrong) in [(&alice, &other), (&bob, &held), (&alice, &claim("k"))] {
                alice.acquire(&held).await;
                assert_eq!(places(server), "1|0|1");
                let [left] = if is_batched {
                    let (store, session) = (Arc::clone(&batching), node.session.clone());
                    Node { store, session }.leave_among_many([wrong]).await
                } else {
                    [node.leave(wrong).await]
                };
                assert_eq!(left, Left::Gone);
                assert!(matches!(bob.attempt(&claim("k")).await, Place::Refused(_)));
                assert_eq!(alice.leave(&held).await, Left::Released);
            }
        }
    })
    .await;
}

#[tokio::test]
async fn an_ended_session_neither_keeps_nor_gets_a_row() {
    direct_and_pooled(async |server, url| {
        for end in ["dead = true", "expires = now()"] {
            let (node, held) = (Node::new(url).await, claim("k"));
            node.acquire(&held).await;
            server.psql(&format!("UPDATE leasehold.sessions SET {end}"));
            assert_eq!(node.leave(&held).await, Left::Gone, "{end}");
            let error = node.try_enter(&claim("k"), Enter::Try).await.unwrap_err();
            assert_eq!(error.kind(), ErrorKind::SessionEnded, "{end}: {error}");
            assert_eq!(places(server), "0|0|0");
        }
        let closed = Node::new(url).await;
        closed.acquire(&claim("closed")).await;
        closed.store.close(&closed.session).await.unwrap();
        assert_eq!(server.psql("SELECT count(*) FROM leasehold.lines"), "0");
        Node::new(url).await.acquire(&claim("closed")).await;
    })
    .await;
}

/// The row must not point to a copy that was never written.
#[tokio::test]
async fn a_session_that_is_being_closed_gets_no_hold() {
    let server = Server::start();
    let node = Node::new(&format!("{}?timeout=2m", server.url())).await;
    let (closing, held) = (raw(&server).await, claim("k"));
    let close = format!("BEGIN; SELECT leasehold.close('{}')", node.session.as_str());
    closing.batch_execute(&close).await.unwrap();
    let entered = while_blocked(&server, node.try_enter(&held, Enter::Try), commit(&closing)).await;
    assert_eq!(entered.unwrap_err().kind(), ErrorKind::SessionEnded);
    assert_eq!(places(&server), "0|0|0");
}

/// Each flush also saves all earlier commits, so the grant and the release each get a crash.
#[tokio::test]
async fn a_crash_undoes_neither_a_grant_nor_a_release() {
    direct_and_pooled(async |server, url| {
        for releases in [true, false] {
            let (node, held) = (Node::new(url).await, claim("k"));
            node.acquire(&held).await;
            assert_eq!(places(server), "1|0|1");
            if releases {
                assert_eq!(node.leave(&held).await, Left::Released);
            }
            drop(node);
            server.kill();
            server.start_again();
            let copies = server.psql("SELECT key FROM leasehold.kept_claims");
            assert_eq!(copies, if releases { "" } else { "k" });
            // The pooler may still have backends from before the crash.
            soon(async { while Postgres::new(url).unwrap().keys("").await.is_err() {} }).await;
        }
    })
    .await;
}

#[tokio::test]
async fn a_waiter_does_not_shorten_the_lease_of_a_hold_in_a_row() {
    let server = Server::start();
    let (alice, bob) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    let (held, waiting) = (claim("k"), claim("taken"));
    bob.acquire(&claim("taken")).await;
    alice.acquire(&held).await;
    alice.waits(&waiting).await;
    assert_eq!(places(&server), "1|2|2");
    assert!(!alice.store.shorten(&alice.session, &waiting).await.unwrap());
    alice.leave(&held).await;
    assert!(alice.store.shorten(&alice.session, &waiting).await.unwrap());
}

/// Two gateways may send the first request of one claim at the same time.
#[tokio::test]
async fn two_handles_get_one_grant_for_one_claim() {
    direct_and_pooled(async |server, url| {
        let one = Node::open(url, &Terms { detached: true, ..terms(TTL) }).await;
        let store = Arc::clone(&Node::new(url).await.store);
        let other = Node { store, session: one.session.clone() };
        let (slow, held) = (raw(server).await, claim("k"));
        slow.batch_execute(&format!("BEGIN; {}", enter_sql(&one.session, &held))).await.unwrap();
        let repeated = while_blocked(server, other.acquire(&held), commit(&slow)).await;
        assert_eq!(one.acquire(&held).await, repeated);
        for number in 0..20 {
            let held = claim(&number.to_string());
            let (first, second) = tokio::join!(one.acquire(&held), other.acquire(&held));
            assert_eq!(first, second);
        }
        assert_eq!(places(server), "0|21|21");
    })
    .await;
}

/// A claim that its batch does not serve costs a flush of its own.
#[tokio::test]
async fn a_batch_serves_keys_that_share_a_row() {
    let server = Server::start();
    let (node, db) = (Node::new(&server.url()).await, raw(&server).await);
    let other = neighbour(&server);
    let enter = async |keys: [&str; 2]| {
        let (claims, session) = (keys.map(claim), node.session.as_str());
        let [one, two] = claims.each_ref().map(|claim| claim.id.to_hex());
        let sql = format!(
            "SELECT ARRAY(SELECT unnest(served) ORDER BY 1) FROM leasehold.enter_group( \
             '{{{session},{session}}}', '{{{one},{two}}}', '{{{}}}', '{{1,1}}', '{{1,1}}', \
             '{{a,b}}', '{{f,f,f}}', '{{0,0}}', '{{}}', '', false)",
            keys.join(",")
        );
        (db.query_one(&sql, &[]).await.unwrap().get::<_, Vec<i64>>(0), claims)
    };
    let (granted, claims) = enter(["k", &other]).await;
    assert_eq!((granted, places(&server)), (vec![1, 2], "0|2|2".to_owned()));
    assert_eq!(join_all(claims.iter().map(|it| node.leave(it))).await, [Left::Released; 2]);
    let (granted, _) = enter(["k", "free"]).await;
    assert_eq!((granted, places(&server)), (vec![1, 2], "2|0|2".to_owned()));
    let (granted, _) = enter(["k", &other]).await;
    assert_eq!((granted, places(&server)), (vec![2], "1|2|3".to_owned()), "`k` is held");
}
