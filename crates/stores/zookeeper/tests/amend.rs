//! Holds that change in place, and the waiters that must hear of it.

use std::num::NonZeroU32;
use std::time::Duration;

use leasehold::Note;
use leasehold::store::{Claim, Enter, Left, Place};
use leasehold_scenes::node::{Node, claim, one_unit, share, soon};
use leasehold_testbed::{Proxy, ZooKeeper};

use crate::server::{counted_url, requests, until_watched};

fn noted(claim: &Claim, note: &str) -> Claim {
    claim.amended(Note::new(note).unwrap(), NonZeroU32::MAX)
}

/// The waiter must not ask again before it is told.
#[tokio::test]
async fn fewer_units_wake_who_waits_for_them() {
    let server = ZooKeeper::start();
    let [alice, bob] = [Node::new(&server.url()).await, Node::new(&server.url()).await];
    let [large, waiter, exclusive] = [share("k", 3, 3), share("k", 2, 3), share("k", 3, 3)];
    let first = alice.acquire(&large).await;
    bob.waits(&waiter).await;
    bob.waits(&exclusive).await;
    assert!(alice.amend(&large.amended(Note::default(), 2.try_into().unwrap())).await);
    assert_eq!(bob.told(&waiter).await, None, "told to look");
    bob.waits(&waiter).await;
    assert!(alice.amend(&one_unit(&large)).await);
    assert_eq!(bob.told(&waiter).await, None, "told to look");
    let second = bob.acquire(&waiter).await;
    assert!(second > first);
    assert_eq!(alice.enter(&large).await, Place::Held(first), "the fence stays");
    assert_eq!(bob.leave(&waiter).await, Left::Released);
    bob.waits(&exclusive).await;
    assert_eq!(alice.leave(&large).await, Left::Released);
    bob.acquire(&exclusive).await;
}

/// By their names, the twenty claims take all units.
#[tokio::test]
async fn a_claim_fits_beside_many_that_were_amended() {
    let server = ZooKeeper::start();
    let [alice, bob] = [Node::new(&server.url()).await, Node::new(&server.url()).await];
    for _ in 0..20 {
        let hold = share("k", 5, 100);
        alice.acquire(&hold).await;
        assert!(alice.amend(&one_unit(&hold)).await);
    }
    let [trying, waiting, too_much] =
        [share("k", 40, 100), share("k", 40, 100), share("k", 1, 100)];
    let tried = bob.attempt(&trying).await;
    assert!(matches!(tried, Place::Held(_)), "{tried:?}");
    bob.acquire(&waiting).await;
    let tried = bob.attempt(&too_much).await;
    assert!(matches!(tried, Place::Refused(_)), "20 + 40 + 40 + 1 are too many: {tried:?}");
    let line = bob.store.inspect(&waiting.key).await.unwrap();
    assert_eq!((line.holders.len(), line.waiters.len()), (22, 0));
    let head = bob.store.head(&waiting.key, 1).await.unwrap();
    assert_eq!((head.more_holders, head.more_waiters), (21, 0));
    assert_eq!(bob.leave(&waiting).await, Left::Released, "as it found itself");
}

/// If a hold is amended while the waiter is cut off, the waiter is told when it is back.
#[tokio::test(flavor = "multi_thread")]
async fn fewer_units_are_told_after_an_interruption() {
    let server = ZooKeeper::start();
    let proxy = Proxy::before(server.port(0));
    let [alice, bob] =
        [Node::new(&server.url()).await, Node::new(&server.url_on(proxy.port())).await];
    for _ in 0..5 {
        let [large, waiter] = [share("k", 3, 3), share("k", 1, 3)];
        alice.acquire(&large).await;
        bob.waits(&waiter).await;
        proxy.cut();
        assert!(alice.amend(&one_unit(&large)).await);
        bob.told(&waiter).await;
        soon(async {
            // The connection may break again during a request.
            loop {
                let place = bob.store.enter(&bob.session, &waiter, Enter::Wait).await;
                if let Ok(Place::Held(_)) = place {
                    break;
                }
            }
        })
        .await;
        assert_eq!(bob.leave(&waiter).await, Left::Released);
        assert_eq!(alice.leave(&large).await, Left::Released);
    }
}

#[tokio::test]
async fn another_note_wakes_nobody_and_costs_little() {
    let server = ZooKeeper::start();
    let [alice, bob] =
        [Node::new(&counted_url(&server)).await, Node::new(&counted_url(&server)).await];
    let [large, waiter] = [share("k", 3, 3), share("k", 1, 3)];
    alice.acquire(&large).await;
    bob.waits(&waiter).await;
    until_watched(&server, 3).await;
    let before = [requests(&server, &alice), requests(&server, &bob)];
    let commits = server.last_transaction(0);
    assert!(alice.amend(&noted(&large, "busy")).await);
    let woken = bob.store.changed(&bob.session, &waiter);
    assert!(tokio::time::timeout(Duration::from_secs(2), woken).await.is_err(), "nothing changed");
    assert_eq!(server.last_transaction(0) - commits, 1);
    let after = [requests(&server, &alice), requests(&server, &bob)];
    // One session syncs, reads and writes. The other one watches its node again.
    assert_eq!([after[0] - before[0], after[1] - before[1]], [4, 1]);
    // The watchers still watch.
    assert!(alice.amend(&one_unit(&large)).await);
    assert_eq!(bob.told(&waiter).await, None);
    bob.acquire(&waiter).await;
    assert!(bob.store.revoke(&large.key, &large.id).await.unwrap());
    soon(alice.store.disturbed(&alice.session)).await;
}

/// The message that the claim ahead left is the grant, unless its node was written meanwhile.
#[tokio::test]
async fn a_mutex_is_handed_over_after_its_note_changed() {
    let server = ZooKeeper::start();
    let [alice, bob] = [Node::new(&server.url()).await, Node::new(&server.url()).await];
    for round in 0..5 {
        let [hold, waiter] = [claim("k"), claim("k")];
        let first = alice.acquire(&hold).await;
        bob.waits(&waiter).await;
        assert!(alice.amend(&noted(&hold, &round.to_string())).await);
        assert_eq!(alice.leave(&hold).await, Left::Released);
        bob.told(&waiter).await;
        assert!(bob.acquire(&waiter).await > first);
        assert_eq!(bob.leave(&waiter).await, Left::Released);
    }
}
