//! The requests of a detached claim that run late, or wait for a row.

use leasehold_testbed::Proxy;

use super::*;

/// A handle closes a session again after a lost answer.
#[tokio::test]
async fn a_tombstone_outlasts_the_end_of_its_session() {
    let server = Server::start();
    let proxy = Proxy::before(server.port());
    let store = leasehold_scenes::node::store(&server.url_on(proxy.port()));
    let (lost, terms) = (claim("k"), Terms { detached: true, ..terms(TTL) });
    let session = store.open_for(&terms, &lost).await.unwrap();
    proxy.forget();
    store.enter(&session, &lost, Enter::Wait).await.expect_err("it is swallowed");
    for _ in 0..2 {
        soon(async { while store.close(&session).await.is_err() {} }).await;
    }
    let (session, id) = (session.as_str(), lost.id.to_hex());
    let late = format!(
        "SELECT leasehold.enter_sole('{session}', '{id}', 'k', 1, 1, '', 'wait', 600000000, '', '')"
    );
    raw(&server).await.batch_execute(&late).await.expect_err("the id is taken");
}

/// Another gateway releases the hold, and does not end its session.
#[tokio::test]
async fn a_late_question_for_a_place_does_not_join_again() {
    let server = Server::start();
    let other = Node::new(&server.url()).await;
    let (ahead, waiting) = (claim("k"), claim("k"));
    other.acquire(&ahead).await;
    let proxy = Proxy::before(server.port());
    let url = format!("{}?application_name=late", server.url_on(proxy.port()));
    let store = leasehold_scenes::node::store(&url);
    let session = store.open_for(&Terms { detached: true, ..terms(TTL) }, &waiting).await.unwrap();
    let node = Node { store, session };
    node.waits(&waiting).await;
    node.waits(&waiting).await;
    let backends =
        server.psql("SELECT array_agg(pid) FROM pg_stat_activity WHERE application_name = 'late'");
    other.leave(&ahead).await;
    proxy.stall_after(0);
    node.wait(&waiting).await;
    assert_eq!(other.store.leave(&node.session, &waiting).await.unwrap(), Left::Released);
    assert!(proxy.resume());
    let ended = format!("SELECT count(*) = 0 FROM pg_stat_activity WHERE pid = ANY ('{backends}')");
    until(&server, &ended).await;
    assert_eq!(server.psql("SELECT count(*) FROM leasehold.lines"), "0");
}

/// Once, the claim kept the row of `state` while it waited, and all new sessions waited with it.
#[tokio::test]
async fn a_blocked_key_delays_no_detached_claim_of_another_key() {
    let server = Server::start();
    Node::new(&server.url()).await;
    let [slow, blocked, other] = [raw(&server).await, raw(&server).await, raw(&server).await];
    // Without this mark, the functions choose their own time limit for locks.
    blocked.batch_execute("SET lh.own = yes").await.unwrap();
    slow.batch_execute(LOCK_K).await.unwrap();
    until(&server, fences::BEHIND).await;
    let enter = |key| {
        format!(
            "SELECT leasehold.enter_sole(gen_random_uuid(), gen_random_uuid(), '{key}', 1, 1, '', \
             'wait', 600000000, '', '')::json->>'held'"
        )
    };
    let (first, second) = (enter("k"), enter("other"));
    let meanwhile = async {
        let fence: String = other.query_one(&second, &[]).await.expect("no wait").get(0);
        let age = format!(
            "SELECT extract(epoch FROM max(granted)) * 1e6 - {fence} < 1e6 * 30 FROM leasehold.lines"
        );
        assert_eq!(server.psql(&age), "t", "the fence follows the clock");
        commit(&slow).await;
    };
    server.psql("UPDATE leasehold.state SET fence_base = 0");
    while_blocked(&server, blocked.query_one(&first, &[]), meanwhile).await.unwrap();
}
