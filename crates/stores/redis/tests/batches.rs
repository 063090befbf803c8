//! The rules of the fast path also hold in a batch, and for several keys in one step.

use std::sync::Arc;

use leasehold::ErrorKind;
use leasehold_core::{Claim, Enter, Note, Place, Provided, Together};
use leasehold_scenes::batches::BATCHED;
use leasehold_scenes::node::{record, terms};
use leasehold_testbed::{Memory, Redis};

use crate::raw::{Raw, aux};
use crate::{Node, ahead, claim, counted, fence, sharing};

#[tokio::test]
async fn a_batch_saves_all_but_three_of_eighteen_requests() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    // Only the second time, the slots have a last fence.
    for _ in 0..2 {
        let claims: Vec<_> = (0..18).map(|number| claim(&number.to_string())).collect();
        server.cli(&["CONFIG", "RESETSTAT"]);
        futures::future::join_all(claims.iter().map(|claim| node.acquire(claim))).await;
        assert_eq!(counted(&server)["evalsha"], 3);
        futures::future::join_all(claims.iter().map(|claim| node.leave(claim))).await;
        assert_eq!(counted(&server)["evalsha"], 6);
        assert_eq!(node.store.keys("").await.unwrap(), []);
    }
}

#[tokio::test]
async fn a_batch_needs_two_commands_for_each_lock() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let claims: Vec<_> = (0..18).map(|n| claim(&n.to_string()).unless_recorded(true)).collect();
    server.cli(&["CONFIG", "RESETSTAT"]);
    futures::future::join_all(claims.iter().map(|claim| node.attempt(claim))).await;
    futures::future::join_all(claims.iter().map(|claim| node.leave(claim))).await;
    let mut spent = counted(&server);
    spent.retain(|_, calls| *calls >= 16);
    assert_eq!(spent.into_keys().collect::<Vec<_>>(), ["zadd", "zrem"]);
}

/// The cancelled claim's retry writes the tombstone that the whole batch shares.
#[tokio::test]
async fn a_cancelled_claim_fails_no_other_claim_of_its_batch() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let claims: Vec<_> = (0..10).map(|number| claim(&number.to_string())).collect();
    let mut entering: Vec<_> =
        claims.iter().map(|claim| Box::pin(node.try_enter(claim, Enter::Try))).collect();
    for request in &mut entering {
        assert!(futures::poll!(request).is_pending());
    }
    entering.pop();
    entering.push(Box::pin(node.try_enter(&claims[9], Enter::Try)));
    for place in futures::future::join_all(entering).await {
        fence(&place.unwrap());
    }
    assert_ne!(server.cli(&["KEYS", "*:tombstone:*"]), "");
}

#[tokio::test]
async fn each_claim_of_a_batch_keeps_its_own_ttl_and_note() {
    let server = Redis::start();
    let long = Node::new(&server.url()).await;
    let session = long.store.open(&terms(BATCHED)).await.unwrap();
    let short = Node { store: Arc::clone(&long.store), session };
    let asked = [(&long, ""), (&long, "a b"), (&long, "a b"), (&short, "a b"), (&long, "c")];
    let asked = asked.repeat(3).into_iter().enumerate().map(|(number, (node, note))| {
        let (plain, note) = (claim(&number.to_string()), Note::new(note).unwrap());
        (node, Claim::exclusive(plain.id, plain.key, note))
    });
    let asked: Vec<_> = asked.collect();
    server.cli(&["CONFIG", "RESETSTAT"]);
    futures::future::join_all(asked.iter().map(|(node, claim)| node.acquire(claim))).await;
    assert_eq!(counted(&server)["evalsha"], 3);
    for (node, claim) in &asked {
        let holder = long.store.inspect(&claim.key).await.unwrap().holders.remove(0);
        assert_eq!((holder.claim, &holder.note), (Some(claim.id), &claim.note));
        assert_eq!(holder.left.unwrap() <= BATCHED, node.session == short.session);
    }
}

#[tokio::test]
async fn a_fence_of_a_batch_grows_if_the_clock_was_set_back() {
    let server = Redis::start();
    let (node, first) = (Node::new(&server.url()).await, claim("job"));
    node.acquire(&first).await;
    node.leave(&first).await;
    let last = Raw::new(&server).put_the_last_fence_ahead();
    let [place] = node.enter_among_many([&claim("job")], Enter::Try).await;
    assert!(fence(&place.unwrap()).get() > last);
}

#[tokio::test]
async fn fences_of_several_keys_grow_if_the_clock_was_set_back() {
    let server = Redis::start();
    let (node, first) = (Node::new(&server.url()).await, claim("job"));
    node.acquire(&first).await;
    node.leave(&first).await;
    let last = Raw::new(&server).put_the_last_fence_ahead();
    let entered = node.store.enter_all(&node.session, &["job", "new"].map(claim)).await.unwrap();
    assert!(matches!(&entered, Together::Held(fences) if fences[0].get() > last), "{entered:?}");
}

/// The hold has lapsed, and the first waiter has not noticed this yet.
#[tokio::test]
async fn a_batch_overtakes_no_waiter_even_without_the_memory() {
    for (has_memory, is_batch) in [(true, true), (false, true), (true, false), (false, false)] {
        let server = Redis::start();
        let (node, mut raw) = (Node::new(&server.url()).await, Raw::new(&server));
        node.acquire(&claim("job")).await;
        node.waits(&claim("job")).await;
        assert!(if has_memory { raw.lapse("job") } else { server.delete_lock("job") });
        if is_batch {
            let [place] = node.enter_among_many([&claim("job")], Enter::Try).await;
            assert!(matches!(place, Ok(Place::Refused(_))), "{place:?}");
        } else {
            let entered = node.store.enter_all(&node.session, &["new", "job"].map(claim)).await;
            assert!(matches!(entered, Ok(Together::Refused { at: 1, .. })), "{entered:?}");
        }
    }
}

#[tokio::test]
async fn a_batch_leaves_foreign_locks_and_data_alone() {
    let server = Redis::start();
    let (node, _) = Node::after_using(&sharing(&server), &["foreign", "damaged"]).await;
    let mut raw = Raw::new(&server);
    let memory = aux("meta", "damaged");
    raw.run::<()>(&["SET", "foreign", "token"]);
    raw.run::<u32>(&["DEL", &memory]);
    raw.run::<u32>(&["HSET", &memory, "field", "value"]);
    let claims = ["foreign", "damaged"].map(claim);
    let [foreign, damaged] = node.enter_among_many(claims.each_ref(), Enter::Try).await;
    assert!(ahead(foreign.unwrap()).foreign);
    assert_eq!(damaged.unwrap_err().kind(), ErrorKind::Corrupt);
}

/// The server refuses the whole script.
#[tokio::test]
async fn a_forbidden_key_fails_no_other_claim_of_its_batch() {
    let rules = "~other/* ~allowed ~leasehold:* &* +@all";
    let server = Redis::options().user("app", "secret", rules).start();
    let node = Node::new(&server.url_as("app", "secret")).await;
    let claims = ["allowed", "forbidden"].map(claim);
    let [allowed, forbidden] = node.enter_among_many(claims.each_ref(), Enter::Try).await;
    assert!(matches!(allowed, Ok(Place::Held(_))), "{allowed:?}");
    assert_eq!(forbidden.unwrap_err().kind(), ErrorKind::Denied);
}

/// The batch does not serve the claim. Nobody would end it if it then went alone.
#[tokio::test]
async fn a_claim_of_a_batch_does_not_outlive_its_session() {
    let server = Redis::start();
    let (alice, bob) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    bob.acquire(&claim("job")).await;
    let late = claim("job");
    let mut entering = Box::pin(alice.enter_among_many([&late], Enter::Wait));
    assert!(futures::poll!(&mut entering).is_pending());
    alice.store.close(&alice.session).await.unwrap();
    assert_eq!(bob.store.keys("").await.unwrap(), std::slice::from_ref(&late.key));
    let [place] = entering.await;
    assert_eq!(place.unwrap_err().kind(), ErrorKind::SessionEnded);
}

/// The server refuses the whole script, because another claim of the batch needs memory.
#[tokio::test]
async fn a_full_server_still_refuses_a_try_of_a_batch() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    node.acquire(&claim("job")).await;
    node.waits(&claim("job")).await;
    server.cli(&["CONFIG", "SET", "maxmemory", "1"]);
    let [place] = node.enter_among_many([&claim("job")], Enter::Try).await;
    assert!(matches!(place, Ok(Place::Refused(_))), "{place:?}");
}

#[tokio::test]
async fn a_batch_grants_nothing_during_a_quarantine() {
    let server = Redis::start();
    server.restart(Memory::Lost);
    let node = Node::with_ttl(&format!("{}?quarantine=15m", server.url()), BATCHED).await;
    let [place] = node.enter_among_many([&claim("job")], Enter::Try).await;
    assert!(matches!(place, Ok(Place::Refused(_))), "{place:?}");
}

#[tokio::test]
async fn a_grant_of_a_batch_needs_the_replicas_too() {
    let server = Redis::start();
    let node = Node::new(&format!("{}?replicas=1", server.url())).await;
    let [place] = node.enter_among_many([&claim("job")], Enter::Try).await;
    assert_eq!(place.unwrap_err().kind(), ErrorKind::Unavailable);
}

#[tokio::test]
async fn a_new_id_takes_two_scripts_and_a_known_id_one() {
    let server = Redis::start();
    for (ids, scripts) in [(1, 1), (18, 3)] {
        let (node, done) = (Node::new(&server.url()).await, record("done"));
        let id = |number| claim(&format!("{ids}/{number}")).unless_recorded(true);
        let claims: Vec<_> = (0..ids).map(id).collect();
        server.cli(&["CONFIG", "RESETSTAT"]);
        futures::future::join_all(claims.iter().map(|claim| node.attempt(claim))).await;
        let seals = claims.iter().map(|claim| node.store.seal(&node.session, claim, &done));
        assert!(futures::future::join_all(seals).await.into_iter().all(Result::unwrap));
        assert_eq!(counted(&server)["evalsha"], 2 * scripts);
        for place in futures::future::join_all(claims.iter().map(|it| node.attempt(it))).await {
            assert_eq!(*ahead(place).record.unwrap().value, *b"done");
        }
        assert_eq!(counted(&server)["evalsha"], 3 * scripts);
    }
    assert_eq!(server.keys().len(), 19, "only the records stay");
}

#[tokio::test]
async fn a_damaged_record_fails_no_other_id_of_its_batch() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    assert!(node.write("bad", Provided::Unchanged(None), "x").await);
    let name = server.cli(&["KEYS", "*record*"]);
    for (command, value) in [("SET", "short"), ("SET", "no version, but long"), ("LPUSH", "x")] {
        server.cli(&["DEL", name.trim()]);
        server.cli(&[command, name.trim(), value]);
        let claims = ["bad", value].map(|key| claim(key).unless_recorded(true));
        let [bad, good] = node.enter_among_many(claims.each_ref(), Enter::Try).await;
        bad.expect_err(value);
        fence(&good.unwrap());
    }
}
