//! Holders put their holds back after a crash. Some of these holds had ended, and their owners have
//! not heard of it.

use futures::future::FutureExt;
use leasehold_scenes::node::replace_holds;
use leasehold_testbed::Proxy;

use super::quarantine::{LEASE, in_time, renewed};
use super::*;

/// The request with which a connection puts a hold back.
fn reclaim_sql(node: &Node, hold: &Claim) -> String {
    format!(
        "SELECT leasehold.reclaim('{}', 60000000, '', '', ARRAY['{}'::uuid], ARRAY['{}'], \
             ARRAY[1::bigint], ARRAY[1::bigint], ARRAY[''], ARRAY[7::bigint])",
        node.session.as_str(),
        hold.id.to_hex(),
        hold.key
    )
}

/// Such a request may arrive after the release that was sent on the next connection, or after the
/// quarantine.
#[tokio::test]
async fn a_late_request_puts_back_no_hold_that_ended() {
    const LINES: &str = "SELECT count(*) FROM leasehold.lines";
    let server = Server::start();
    in_time(LEASE, async || {
        server.psql("DROP SCHEMA IF EXISTS leasehold CASCADE");
        let alice = Node::with_ttl(&server.url(), LEASE).await;
        let bob = Node::with_ttl(&server.url(), LEASE).await;
        let [left, revoked, closed] = ["left", "revoked", "closed"].map(claim);
        server.psql(&reclaim_sql(&alice, &left));
        assert_eq!(server.psql(LINES), "0", "there is no quarantine");
        alice.acquire(&left).await;
        alice.acquire(&revoked).await;
        bob.acquire(&closed).await;
        server.kill();
        server.start_again();
        let kept = Renewed::Extended { lost: vec![] };
        assert_eq!(renewed(&alice, &[left.clone(), revoked.clone()]).await, kept);
        assert_eq!(renewed(&bob, std::slice::from_ref(&closed)).await, kept);

        assert_eq!(alice.leave(&left).await, Left::Released);
        assert!(bob.store.revoke(&revoked.key, &revoked.id).await.unwrap());
        bob.store.close(&bob.session).await.unwrap();
        let unknown = claim("released before it was put back");
        assert_eq!(alice.leave(&unknown).await, Left::Gone);
        for (node, hold) in
            [(&alice, &left), (&alice, &revoked), (&alice, &unknown), (&bob, &closed)]
        {
            server.psql(&reclaim_sql(node, hold));
            assert_eq!(server.psql(LINES), "0", "{}", hold.key);
        }
    })
    .await;
}

/// A task may read its answer late. Once, the next connection put such a hold back although it was
/// released, and the hold lasted as long as its client.
#[tokio::test]
async fn an_answer_that_is_read_after_a_crash_does_not_count() {
    let server = Server::start();
    let proxy = Proxy::before(server.port());
    in_time(LEASE, async || {
        server.psql("DROP SCHEMA IF EXISTS leasehold CASCADE");
        let alice = Node::with_ttl(&server.url_on(proxy.port()), LEASE).await;
        let (held, granted) = ([claim("held")], claim("granted"));
        alice.acquire(&held[0]).await;
        let mut leaving = alice.store.leave(&alice.session, &held[0]);
        let mut entering = alice.store.enter(&alice.session, &granted, Enter::Wait);
        assert!(futures::poll!(&mut leaving).is_pending());
        assert!(futures::poll!(&mut entering).is_pending());
        // The answers come in the order of the requests.
        alice.try_renew(&[]).await.unwrap();
        // As after the loss of a machine, nothing tells the client that the old connection is dead.
        proxy.forget();
        server.kill();
        server.start_again();
        assert_eq!(renewed(&alice, &held).await, Renewed::Extended { lost: vec![] });
        leaving.await.expect_err("the hold has come back");
        entering.await.expect_err("the server has forgotten the grant");
        assert_eq!(alice.leave(&held[0]).await, Left::Released);
        alice.waits(&granted).await;
    })
    .await;
}

#[tokio::test]
async fn of_two_holds_that_come_back_the_later_one_stays() {
    let server = Server::start();
    in_time(LEASE, async || {
        server.psql("DROP SCHEMA IF EXISTS leasehold CASCADE");
        let alice = Node::with_ttl(&server.url(), LEASE).await;
        let bob = Node::with_ttl(&server.url(), LEASE).await;
        let [revoked, later] = replace_holds(&alice, &bob).await;
        server.kill();
        server.start_again();
        let kept = Renewed::Extended { lost: vec![] };
        assert_eq!(renewed(&alice, &revoked).await, kept, "bob is not back yet");
        // The end of the old connections disturbed the session, too.
        let _ = alice.store.disturbed(&alice.session).now_or_never();
        assert_eq!(renewed(&bob, &later).await, kept);
        let told = alice.store.disturbed(&alice.session);
        tokio::time::timeout(LEASE / 2, told).await.expect("alice is told");
        let lost = revoked.iter().map(|claim| claim.id).collect();
        assert_eq!(renewed(&alice, &revoked).await, Renewed::Extended { lost });

        // The request of an old connection may arrive after the later hold has ended, too.
        assert_eq!(bob.leave(&later[0]).await, Left::Released);
        server.psql(&reclaim_sql(&alice, &revoked[0]));
        let line = bob.store.inspect(&later[0].key).await.unwrap();
        assert!(line.holders.is_empty(), "{line:?}");
    })
    .await;
}

/// An operator ended one of these holds, but nobody knows which one. Once, the first hold was
/// ended. After the quarantine, another client could get its unit while its owner still acted.
#[tokio::test]
async fn holds_that_only_exceed_the_limit_together_all_stay() {
    let server = Server::start();
    in_time(LEASE, async || {
        server.psql("DROP SCHEMA IF EXISTS leasehold CASCADE");
        let alice = Node::with_ttl(&server.url(), LEASE).await;
        let bob = Node::with_ttl(&server.url(), LEASE).await;
        let one_of_three = || share("k", 1, 3);
        let first = [one_of_three(), one_of_three()];
        let later = [one_of_three(), one_of_three()];
        alice.acquire(&first[0]).await;
        alice.acquire(&first[1]).await;
        assert!(bob.store.revoke(&first[1].key, &first[1].id).await.unwrap());
        bob.acquire(&later[0]).await;
        bob.acquire(&later[1]).await;
        server.kill();
        server.start_again();
        let kept = Renewed::Extended { lost: vec![] };
        assert_eq!(renewed(&alice, &first).await, kept);
        assert_eq!(renewed(&bob, &later).await, kept);
        assert_eq!(renewed(&alice, &first).await, kept);

        // Nothing new is granted until there is room.
        server.psql(
            "UPDATE leasehold.life SET grants_from = now(), born = txid_current() & 4294967295",
        );
        let carol = Node::with_ttl(&server.url(), LEASE).await;
        for released in &first {
            assert!(matches!(carol.attempt(&one_of_three()).await, Place::Refused(_)));
            assert_eq!(alice.leave(released).await, Left::Released);
        }
        carol.acquire(&one_of_three()).await;
    })
    .await;
}

/// After a failover or a restore, the disk may have a hold that was released since.
#[tokio::test]
async fn an_old_hold_on_the_disk_ends_there_for_a_later_one() {
    let server = Server::start();
    in_time(LEASE, async || {
        server.psql("DROP SCHEMA IF EXISTS leasehold CASCADE");
        server.psql("DROP TABLE IF EXISTS old_claims");
        // The holds of a session with a long TTL are on the disk.
        let alice = Node::new(&server.url()).await;
        let bob = Node::with_ttl(&server.url(), LEASE).await;
        let (released, held) = (claim("k"), [claim("k")]);
        alice.acquire(&released).await;
        server.psql("CREATE TABLE old_claims AS SELECT * FROM leasehold.kept_claims");
        assert_eq!(alice.leave(&released).await, Left::Released);
        bob.acquire(&held[0]).await;
        server.psql("INSERT INTO leasehold.kept_claims SELECT * FROM old_claims");
        server.kill();
        server.start_again();
        assert_eq!(renewed(&bob, &held).await, Renewed::Extended { lost: vec![] });
        assert_eq!(server.psql("SELECT count(*) FROM leasehold.kept_claims"), "0");
    })
    .await;
}

/// Once, such a claim came back from a crash as a hold, with its old fence, although another client
/// had got the lock meanwhile.
#[tokio::test]
async fn a_claim_that_waits_anew_is_not_put_back_as_a_hold() {
    let server = Server::start();
    in_time(LEASE, async || {
        server.psql("DROP SCHEMA IF EXISTS leasehold CASCADE");
        let alice = Node::with_ttl(&server.url(), LEASE).await;
        let bob = Node::with_ttl(&server.url(), LEASE).await;
        let revoked = claim("k");
        alice.acquire(&revoked).await;
        assert!(bob.store.revoke(&revoked.key, &revoked.id).await.unwrap());
        bob.acquire(&claim("k")).await;
        assert!(matches!(alice.enter(&revoked).await, Place::Waiting(_)));
        server.kill();
        server.start_again();
        // Bob is still away.
        let lost = vec![revoked.id];
        assert_eq!(renewed(&alice, &[revoked]).await, Renewed::Extended { lost });
    })
    .await;
}
