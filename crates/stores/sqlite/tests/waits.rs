//! Waits, wake-ups, and futures that are dropped.

use futures::FutureExt as _;
use leasehold_core::{Claim, Enter, Left, Place, Renewed, Waiting};
use leasehold_scenes::node::{Node, claim, soon};

use crate::support::open;

/// Waits for the message about the grant. Asking again is not allowed.
async fn told(node: &Node, claim: &Claim) {
    soon(async { while !matches!(node.told(claim).await, Some(Place::Held(_))) {} }).await;
}

#[tokio::test]
async fn a_path_too_long_for_a_socket_works_as_well() {
    let root = tempfile::tempdir().unwrap();
    let deep = root.path().join("d".repeat(200)).join("e".repeat(200));
    std::fs::create_dir_all(&deep).unwrap();
    let file = deep.join("l.db");
    // Two handles in one process know as little of each other as two processes.
    let (ours, theirs) = (open(&file).await, open(&file).await);
    let (first, second) = (claim("k"), claim("k"));
    let before = ours.acquire(&first).await;
    theirs.waits(&second).await;
    assert_eq!(ours.leave(&first).await, Left::Released);
    told(&theirs, &second).await;
    assert!(theirs.acquire(&second).await > before);
}

#[tokio::test]
async fn two_names_of_one_file_are_one_store() {
    let root = tempfile::tempdir().unwrap();
    std::fs::create_dir(root.path().join("real")).unwrap();
    std::os::unix::fs::symlink(root.path().join("real"), root.path().join("link")).unwrap();
    let ours = open(&root.path().join("real/l.db")).await;
    let theirs = open(&root.path().join("link/l.db")).await;
    let (first, second) = (claim("k"), claim("k"));
    ours.acquire(&first).await;
    theirs.waits(&second).await;
    ours.leave(&first).await;
    told(&theirs, &second).await;
}

/// Another gateway may go on with a claim that waits, but the messages go to the first gateway.
/// Once, the other gateway relied on them, and asked again only after one to ten seconds.
#[tokio::test]
async fn a_claim_that_waits_on_in_another_process_asks_often() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let (ours, theirs) = (open(&file).await, open(&file).await);
    let waiting = claim("k");
    ours.acquire(&claim("k")).await;
    let recheck = async |node: &Node| {
        let place = soon(node.store.enter(&ours.session, &waiting, Enter::Wait)).await.unwrap();
        let Place::Waiting(Waiting { recheck, .. }) = place else { panic!("{place:?}") };
        recheck
    };
    let told = recheck(&ours).await;
    assert!(recheck(&theirs).await < told);
}

#[tokio::test]
async fn a_handle_that_is_dropped_ends_its_sessions() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let (ours, theirs) = (open(&file).await, open(&file).await);
    ours.acquire(&claim("k")).await;
    let second = claim("k");
    theirs.waits(&second).await;
    drop(ours);
    theirs.wait(&second).await;
}

#[tokio::test]
async fn a_leave_after_a_cancelled_enter_leaves_nothing() {
    let root = tempfile::tempdir().unwrap();
    let node = open(&root.path().join("l.db")).await;
    for _ in 0..200 {
        let claim = claim("k");
        // The first poll sends the request. It is carried out before the leave, or not at all.
        let _ = node.store.enter(&node.session, &claim, Enter::Wait).now_or_never();
        let left = node.leave(&claim).await;
        assert!(matches!(left, Left::Released | Left::Gone), "{left:?}");
    }
    assert!(node.store.keys("").await.unwrap().is_empty());
}

#[tokio::test]
async fn a_revoked_holder_is_told() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let (ours, theirs) = (open(&file).await, open(&file).await);
    let held = claim("k");
    ours.acquire(&held).await;
    let revoked = async {
        // Only a handle that listens gets messages. The holder begins to listen a moment after
        // `disturbed` was called.
        let socket = root.path().join("l.db-peers");
        while !std::fs::read_dir(&socket).unwrap().any(|entry| {
            entry.unwrap().path().extension().is_some_and(|extension| extension == "wake")
        }) {
            tokio::task::yield_now().await;
        }
        assert!(theirs.store.revoke(&held.key, &held.id).await.unwrap());
        assert!(!theirs.store.revoke(&held.key, &held.id).await.unwrap());
    };
    tokio::join!(soon(ours.store.disturbed(&ours.session)), revoked);
    assert_eq!(ours.renew(&held).await, Renewed::Extended { lost: vec![held.id] });
}
