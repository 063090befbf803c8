//! A hold that passes from task to task of one process: its cost and its fences.

use leasehold::Released;
use leasehold_core::{Left, Place};
use leasehold_scenes::node::{Node, claim, pass_through, passing, share, store};
use leasehold_testbed::Etcd;

use super::cost::{calls_of, cost};

#[tokio::test]
async fn two_hundred_grants_of_a_hot_key_are_two_commits() {
    let etcd = Etcd::start();
    // The hold passes on, however slow this machine is.
    let client = passing(&etcd.url());
    let mutex = client.mutex("k").unwrap();
    // The first pair opens the session.
    assert_eq!(mutex.lock().await.unwrap().release().await.unwrap(), Released::Held);
    let before = etcd.revision();
    let spent = cost(&etcd, pass_through(&mutex, 200)).await;
    // The first task that gets the hold from another one looks whether the claim still holds.
    assert_eq!(spent, calls_of(&[("DeleteRange", 1), ("Range", 1), ("Txn", 1)]));
    assert_eq!(etcd.revision() - before, 2);
}

/// The fences of a hold are used up before its quantum ends. The hold then goes back, and the tasks
/// get another one.
#[tokio::test]
async fn fences_grow_over_the_tasks_of_several_holds() {
    let etcd = Etcd::start();
    pass_through(&passing(&etcd.url()).mutex("k").unwrap(), 600).await;
}

#[tokio::test]
async fn the_fences_of_a_hold_are_reserved_once_by_a_look() {
    let etcd = Etcd::start();
    let [alice, bob] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    // Claims that entered at once, that waited for all units, and that waited for some of them.
    for [hold, next] in [[claim("k"), claim("k")], [share("s", 2, 2), share("s", 1, 2)]] {
        let first = alice.acquire(&hold).await;
        bob.waits(&next).await;
        assert_eq!(bob.reserve(&next).await, None, "it waits");
        let before = etcd.revision();
        let mut spare = None;
        let look = cost(&etcd, async { spare = alice.reserve(&hold).await }).await;
        assert_eq!(look, calls_of(&[("Range", 1)]));
        let spare = spare.expect("it holds");
        assert_eq!((spare.first.get(), spare.count.get()), (first.get() + 1, 255));
        assert_eq!(alice.enter(&hold).await, Place::Held(first), "asking again gives the same");
        assert_eq!(alice.reserve(&hold).await, None, "there are no more");
        assert_eq!(etcd.revision(), before);

        assert_eq!(alice.leave(&hold).await, Left::Released);
        assert_eq!(alice.reserve(&hold).await, None, "it holds no more");
        let second = bob.wait(&next).await;
        assert!(second > spare.last(), "{second} after {spare:?}");
        let spare = bob.reserve(&next).await.expect("it holds");
        assert_eq!((spare.first.get(), spare.count.get()), (second.get() + 1, 255));
        assert_eq!(bob.leave(&next).await, Left::Released);
        assert!(alice.acquire(&claim(next.key.as_str())).await > spare.last());
    }
}

/// Two handles would give the same fences to their tasks.
#[tokio::test]
async fn fences_are_reserved_only_where_the_session_was_opened() {
    let etcd = Etcd::start();
    let alice = Node::new(&etcd.url()).await;
    let other = Node { store: store(&etcd.url()), session: alice.session.clone() };
    let hold = claim("k");
    assert_eq!(other.acquire(&hold).await, alice.acquire(&hold).await);
    assert_eq!(other.reserve(&hold).await, None);
    assert!(alice.reserve(&hold).await.is_some());
}

#[tokio::test]
async fn a_hold_that_was_revoked_is_not_passed_on() {
    let etcd = Etcd::start();
    let [alice, operator] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    let hold = claim("k");
    alice.acquire(&hold).await;
    assert!(operator.store.revoke(&hold.key, &hold.id).await.unwrap());
    assert_eq!(alice.reserve(&hold).await, None);
}
