//! Mutexes of leasehold and of Curator or kazoo on the same path exclude each other, in both
//! directions.

use leasehold::store::{Enter, Store};
use leasehold::{Attempt, ErrorKind, Key, Released};
use leasehold_scenes::node::{Node, TTL, exclude_a_peer, share, soon};
use leasehold_testbed::peer::Library;
use leasehold_testbed::{Peer, ZooKeeper};

use crate::client;

pub(crate) const KEY: &str = "jobs/nightly report";
pub(crate) const PATH: &str = "/jobs/nightly report";
pub(crate) const PEERS: [(Library, &str); 2] =
    [(Library::Curator, "curator"), (Library::Kazoo, "kazoo")];

pub(crate) fn url(server: &ZooKeeper, dialect: &str) -> String {
    format!("{}?dialect={dialect}", server.url())
}

/// The recipe of a library for a mutex.
pub(crate) fn mutex_of(library: Library) -> &'static str {
    if library == Library::Curator { "mutex" } else { "lock" }
}

/// A peer that holds by this recipe.
pub(crate) fn holding(library: Library, server: &ZooKeeper, recipe: &str) -> Peer {
    let mut peer = Peer::start(library, &["hold", &server.hosts(), PATH, recipe]);
    peer.expect("waiting");
    peer.expect("held");
    peer
}

/// A peer that waits by this recipe, in line behind `ahead` others.
pub(crate) async fn waiting(
    library: Library,
    server: &ZooKeeper,
    recipe: &str,
    store: &dyn Store,
    ahead: usize,
) -> Peer {
    let mut peer = Peer::start(library, &["hold", &server.hosts(), PATH, recipe]);
    peer.expect("waiting");
    let key = Key::new(KEY).unwrap();
    soon(async {
        loop {
            let line = store.inspect(&key).await.unwrap();
            if line.holders.len() + line.waiters.len() > ahead {
                return;
            }
        }
    })
    .await;
    peer
}

/// The answer of a peer that tries by this recipe. It may be refused because it is slow. It leaves
/// nothing behind.
pub(crate) fn tries(library: Library, server: &ZooKeeper, recipe: &str) -> Option<String> {
    let mut peer = Peer::start(library, &["try", &server.hosts(), PATH, recipe]);
    let word = peer.word();
    assert_eq!(peer.word(), None, "it ends");
    word
}

/// The peer releases.
pub(crate) fn ends(mut peer: Peer) {
    peer.tell();
    peer.expect("released");
}

#[tokio::test(flavor = "multi_thread")]
async fn ours_is_refused_and_waits_while_a_peer_holds() {
    for (library, _) in PEERS {
        // leasehold respects both dialects, whichever it writes.
        for dialect in ["curator", "kazoo"] {
            let server = ZooKeeper::start();
            let peer = holding(library, &server, mutex_of(library));
            let mutex = client(&url(&server, dialect), TTL).mutex(KEY).unwrap();
            let Attempt::Refused(ahead) = mutex.attempt().await.unwrap() else {
                panic!("held beside {library:?}")
            };
            assert!(ahead.foreign, "{library:?}: {ahead:?}");
            let waiting = tokio::spawn(async move { mutex.lock().await });
            ends(peer);
            let guard = soon(waiting).await.unwrap().unwrap();
            assert_eq!(guard.release().await.unwrap(), Released::Held);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_is_refused_and_waits_while_ours_holds() {
    for (library, dialect) in PEERS {
        let server = ZooKeeper::start();
        let mutex = client(&url(&server, dialect), TTL).mutex(KEY).unwrap();
        let peer = |verb: &str| Peer::start(library, &[verb, &server.hosts(), PATH]);
        exclude_a_peer(&mutex, peer).await;
        assert!(mutex.try_lock().await.unwrap().is_some(), "{library:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_crashed_frees_its_lock() {
    for (library, dialect) in PEERS {
        let server = ZooKeeper::start();
        let peer = holding(library, &server, mutex_of(library));
        let mutex = client(&url(&server, dialect), TTL).mutex(KEY).unwrap();
        let waiting = tokio::spawn(async move { mutex.lock().await });
        peer.kill();
        soon(waiting).await.unwrap().unwrap().check().unwrap();
    }
}

/// The peer's node has the name of a mutex of leasehold. But it has no limit to disagree with, so
/// the semaphore waits for it.
#[tokio::test(flavor = "multi_thread")]
async fn a_semaphore_waits_for_a_peer_and_does_not_disagree_with_it() {
    for (library, dialect) in PEERS {
        let server = ZooKeeper::start();
        let peer = holding(library, &server, mutex_of(library));
        let alice = Node::new(&url(&server, dialect)).await;
        let [ours, other] = [share(KEY, 1, 3), share(KEY, 1, 5)];
        alice.waits(&ours).await;
        let error = alice.try_enter(&other, Enter::Wait).await.expect_err("ours is in line");
        assert_eq!(error.kind(), ErrorKind::Disagrees, "{error}");
        ends(peer);
        alice.told(&ours).await;
        alice.acquire(&ours).await;
        // One unit of ours is the whole lock to the peer.
        let tried = tries(library, &server, mutex_of(library));
        assert_eq!(tried.as_deref(), Some("refused"), "{library:?}");
    }
}
