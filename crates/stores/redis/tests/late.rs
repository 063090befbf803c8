//! Requests that the server carries out after the client has asked again, and released the hold.

use std::time::Duration;

use futures::future::join_all;
use leasehold_core::{Claim, Enter};
use leasehold_testbed::{Proxy, Redis};

use crate::{Node, claim, counted, held_in_the_end, soon};

/// The requests of `ask` hang on their connection. Its claims get their keys on another one, and
/// release them. Once, the late requests then took the keys for a TTL.
async fn takes_no_key(keys: usize, ask: impl AsyncFn(&Node, &[Claim])) {
    let server = Redis::start();
    let proxy = Proxy::before(server.port());
    let node = Node::new(&server.url_on(proxy.port())).await;
    let claims: Vec<_> = (0..keys).map(|n| claim(&format!("k{n}"))).collect();
    proxy.stall_after(0);
    ask(&node, &claims).await;
    for claim in &claims {
        held_in_the_end(&node, claim).await;
        soon(async { while node.store.leave(&node.session, claim).await.is_err() {} }).await;
    }
    resume_and_expect_no_key(&server, &proxy).await;
}

async fn resume_and_expect_no_key(server: &Redis, proxy: &Proxy) {
    server.cli(&["CONFIG", "RESETSTAT"]);
    assert!(proxy.resume());
    soon(async {
        while !counted(server).contains_key("evalsha") || proxy.counts().open > 1 {
            // sleep: no event tells it, so the test asks again.
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    })
    .await;
    assert_eq!(server.cli(&["KEYS", "*:meta:*"]), "");
}

/// All but the first requests are in a batch.
#[tokio::test]
async fn late_requests_and_their_batch_take_no_key() {
    takes_no_key(8, async |node, claims| {
        let asked = join_all(claims.iter().map(|claim| node.try_enter(claim, Enter::Wait))).await;
        assert!(asked.iter().any(Result::is_err));
    })
    .await;
}

#[tokio::test]
async fn a_late_request_for_several_keys_takes_none() {
    takes_no_key(2, async |node, claims| {
        node.store.enter_all(&node.session, claims).await.expect_err("it hangs");
    })
    .await;
}

/// The task that asks does not run again, like a daemon thread of a program that exits.
async fn takes_no_key_after_close(keys: usize, ask: impl AsyncFn(&Node, &[Claim])) {
    let server = Redis::start();
    let proxy = Proxy::before(server.port());
    let node = Node::new(&server.url_on(proxy.port())).await;
    let claims: Vec<_> = (0..keys).map(|n| claim(&format!("k{n}"))).collect();
    proxy.stall_after(0);
    let mut asking = Box::pin(ask(&node, &claims));
    tokio::select! {
        () = &mut asking => panic!("the request should hang"),
        () = proxy.stalled() => {}
    }
    // Switch to a new connection, so that the releases overtake the requests.
    soon(async { while node.store.inspect(&claims[0].key).await.is_err() {} }).await;
    soon(async { while node.store.close(&node.session).await.is_err() {} }).await;
    // This sends nothing, but lets the old connection end.
    drop(asking);
    resume_and_expect_no_key(&server, &proxy).await;
}

#[tokio::test]
async fn requests_in_flight_take_no_key_after_their_session_is_closed() {
    takes_no_key_after_close(8, async |node, claims| {
        join_all(claims.iter().map(|claim| node.try_enter(claim, Enter::Wait))).await;
    })
    .await;
}

#[tokio::test]
async fn a_request_for_several_keys_takes_none_after_its_session_is_closed() {
    takes_no_key_after_close(2, async |node, claims| {
        let _ = node.store.enter_all(&node.session, claims).await;
    })
    .await;
}
