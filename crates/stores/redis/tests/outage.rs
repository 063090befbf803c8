//! Servers that are gone, frozen or restarted, or that lost their data.

use leasehold::{Effect, ErrorKind};
use leasehold_core::{Enter, Left, Renewed};
use leasehold_scenes::pace::backs_off_and_keeps_its_hold;
use leasehold_testbed::{Memory, Proxy, Redis};

use crate::raw::Raw;
use crate::{Node, TTL, claim, soon, store, terms};

#[tokio::test]
async fn a_missing_server_is_a_clear_error_without_an_effect() {
    let server = Redis::start();
    let url = server.url();
    server.kill();
    let store = store(&url);
    let error = store.open(&terms(TTL)).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::None));
    assert!(error.is_transient() && error.to_string().contains(&url), "{error}");

    server.start_again();
    let node = Node { session: store.open(&terms(TTL)).await.unwrap(), store };
    node.acquire(&claim("job")).await;
}

#[tokio::test]
async fn scripts_that_the_server_forgot_are_sent_again_unseen() {
    let server = Redis::start();
    let (node, mut raw) = (Node::new(&server.url()).await, Raw::new(&server));
    let (held, waiting) = (claim("job"), claim("job"));
    let mut flush = || raw.run::<String>(&["SCRIPT", "FLUSH"]);
    flush();
    node.acquire(&held).await;
    node.enter(&waiting).await;
    flush();
    assert!(node.extends(&held).await);
    flush();
    assert_eq!(node.store.inspect(&held.key).await.unwrap().waiters.len(), 1);
    flush();
    assert_eq!(node.leave(&held).await, Left::Released);
    flush();
    assert!(node.store.revoke(&waiting.key, &waiting.id).await.unwrap());
}

#[tokio::test]
async fn a_wait_goes_on_when_its_connection_is_killed() {
    let server = Redis::start();
    let (holder, waiter) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    let mut raw = Raw::new(&server);
    for kind in ["normal", "pubsub"] {
        let (held, waiting) = (claim("job"), claim("job"));
        holder.acquire(&held).await;
        waiter.enter(&waiting).await;
        // The connections of the store are of either type, because they may have subscriptions. So
        // both types must be killed.
        let killed: i64 = raw.run(&["CLIENT", "KILL", "TYPE", kind, "SKIPME", "yes"]);
        let _: i64 = raw.run(&["CLIENT", "KILL", "TYPE", "pubsub"]);
        assert!(killed >= 2 || kind == "normal", "{killed}");
        let session = &waiter.session;
        soon(waiter.store.disturbed(session)).await;
        assert_eq!(soon(waiter.told(&waiting)).await, None, "messages may be lost: look again");
        assert!(crate::rank(&waiter.enter(&waiting).await) == 0);
        let release = async {
            loop {
                match holder.store.leave(&holder.session, &held).await {
                    Ok(Left::Released) => return,
                    Ok(other) => panic!("{other:?}"),
                    Err(error) => assert_eq!(error.kind(), ErrorKind::Unavailable),
                }
            }
        };
        soon(release).await;
        assert!(soon(waiter.told(&waiting)).await.is_some(), "subscribed again");
        waiter.leave(&waiting).await;
    }
}

#[tokio::test]
async fn a_frozen_server_hangs_no_request_and_is_used_again_later() {
    let server = Redis::start();
    let node = Node::new(&format!("{}?timeout=3s", server.url())).await;
    let (held, other) = (claim("job"), claim("other"));
    node.acquire(&held).await;
    server.pause();
    let error = soon(node.store.enter(&node.session, &other, Enter::Wait)).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::Unknown));
    // The next connection cannot even finish its handshake.
    let error =
        soon(node.store.renew(&node.session, std::slice::from_ref(&held))).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::None));
    server.resume();
    soon(node.store.disturbed(&node.session)).await;
    assert!(node.extends(&held).await);
    // If the first request had an effect, the claim id finds it. Otherwise the claim is entered
    // now.
    node.acquire(&other).await;
    assert_eq!(node.leave(&other).await, Left::Released);
}

#[tokio::test]
async fn a_server_that_restarts_during_a_wait_wakes_the_waiter() {
    let server = Redis::start();
    let (holder, waiter) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    let (held, waiting) = (claim("job"), claim("job"));
    holder.acquire(&held).await;
    waiter.enter(&waiting).await;
    server.restart(Memory::Lost);
    soon(waiter.store.disturbed(&waiter.session)).await;
    assert_eq!(soon(waiter.told(&waiting)).await, None);
    assert_eq!(waiter.renew(&waiting).await, Renewed::Extended { lost: vec![waiting.id] });
    assert_eq!(
        soon(renew_until_answered(&holder, &held)).await,
        Renewed::Extended { lost: vec![] }
    );
    holder.leave(&held).await;
    soon(waiter.wait(&claim("job"))).await;
}

async fn renew_until_answered(node: &Node, held: &leasehold_core::Claim) -> Renewed {
    loop {
        if let Ok(renewed) = node.store.renew(&node.session, std::slice::from_ref(held)).await {
            return renewed;
        }
    }
}

#[tokio::test]
async fn a_handle_survives_the_runtime_that_it_connected_in() {
    let server = Redis::start();
    let url = server.url();
    let node = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(Node::new(&url))
    });
    let node = node.join().unwrap();
    let held = claim("job");
    let first = node.store.enter(&node.session, &held, Enter::Wait).await;
    assert_eq!(first.unwrap_err().kind(), ErrorKind::Unavailable);
    node.acquire(&held).await;
}

#[tokio::test]
async fn a_read_only_replica_is_not_a_store() {
    let server = Redis::start();
    let mut raw = Raw::new(&server);
    let _: String = raw.run(&["REPLICAOF", "127.0.0.1", "1"]);
    let node = Node::new(&server.url()).await;
    let error = node.store.enter(&node.session, &claim("job"), Enter::Wait).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::None));
    assert!(error.to_string().contains("replica"), "{error}");
}

#[tokio::test]
async fn a_server_that_accepts_and_closes_is_asked_seldom() {
    let server = Redis::start();
    let proxy = Proxy::before(server.port());
    backs_off_and_keeps_its_hold(&server.url_on(proxy.port()), &[proxy]).await;
}

/// The handshake succeeds, and the first script ends the connection.
#[tokio::test]
async fn a_replica_that_serves_nobody_is_asked_seldom() {
    let server = Redis::start();
    server.cli(&["REPLICAOF", "127.0.0.1", &leasehold_testbed::Port::take().number().to_string()]);
    let proxy = Proxy::before(server.port());
    let node = Node::new(&server.url_on(proxy.port())).await;
    let asking = async {
        loop {
            node.try_enter(&claim("job"), Enter::Wait).await.unwrap_err();
        }
    };
    let _ = tokio::time::timeout(std::time::Duration::from_secs(1), asking).await;
    assert!(proxy.counts().connections <= 10, "{:?}", proxy.counts());
}
