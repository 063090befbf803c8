//! The line: names with slashes in them, and hand-overs.

use leasehold_core::{Claim, Left, Place, Renewed, Together};
use leasehold_scenes::node::{Node, ahead, claim, fence, key, share, soon, store};
use leasehold_testbed::Etcd;

use crate::cost::until_watched;

/// `a/b/…` is below `a/`. In etcd's own recipes the lock `a` therefore waits for the lock `a/b`.
#[tokio::test]
async fn names_with_slashes_are_names_of_their_own() {
    let etcd = Etcd::start();
    let node = Node::new(&etcd.url()).await;
    // The outer names come last, so that everything below them already exists.
    let names = ["a/b/c", "a/b/", "a/b", "a//", "a/", "/", "//", "a"];
    let held: Vec<Claim> = names.map(claim).into();
    let mut fences = Vec::new();
    for hold in &held {
        fences.push(node.acquire(hold).await);
    }
    for (hold, fence) in held.iter().zip(&fences) {
        assert_eq!(node.enter(hold).await, Place::Held(*fence), "asking again gives the same");
        let refused = ahead(node.attempt(&claim(hold.key.as_str())).await);
        assert_eq!(refused.holder.unwrap().claim, Some(hold.id));
        assert_eq!(refused.rank, Some(0));
    }
    let mut keys: Vec<&str> = names.to_vec();
    keys.sort_unstable();
    let listed = node.store.keys("").await.unwrap();
    assert_eq!(listed.iter().map(leasehold::Key::as_str).collect::<Vec<_>>(), keys);
    for hold in &held {
        assert_eq!(node.leave(hold).await, Left::Released);
    }
}

#[tokio::test]
async fn a_try_on_a_prefix_of_other_locks_leaves_nothing() {
    let etcd = Etcd::start();
    let node = Node::new(&etcd.url()).await;
    node.acquire(&claim("jobs/1")).await;
    let hold = claim("jobs");
    let granted = node.attempt(&hold).await;
    assert!(matches!(granted, Place::Held(_)), "{granted:?}");
    assert_eq!(node.attempt(&hold).await, granted, "asking again gives the same");
    assert!(matches!(node.attempt(&claim("jobs")).await, Place::Refused(_)));
    let below = etcd.ctl_says(&["get", "--prefix", "jobs/", "--keys-only"]);
    assert_eq!(below.lines().filter(|line| !line.is_empty()).count(), 2, "{below}");
}

#[tokio::test]
async fn application_data_is_not_listed_and_not_deleted() {
    let etcd = Etcd::start();
    let node = Node::new(&etcd.url()).await;
    let no_lease = "app/x-07070707070707070707070707070707";
    for data in
        ["app", "app/config", "app/1/2", "app/694d77aa", "app/694d77aa-not-a-claim", no_lease]
    {
        etcd.ctl(&["put", data, "x"]);
    }
    assert_eq!(node.store.keys("").await.unwrap(), vec![]);
    assert!(!node.store.revoke(&key("app"), &claim("app").id).await.unwrap());
    let hold = claim("app/lock");
    node.acquire(&hold).await;
    assert_eq!(node.store.keys("app/").await.unwrap(), vec![key("app/lock")]);
    assert_eq!(node.store.keys("app/lo").await.unwrap(), vec![key("app/lock")]);
    assert_eq!(node.store.keys("app/lock/").await.unwrap(), vec![]);
}

/// The message about a hand-over has the fence, so the waiter need not ask.
#[tokio::test]
async fn the_end_of_the_one_ahead_is_the_grant() {
    let etcd = Etcd::start();
    let [alice, bob] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    let [hold, waiter] = [claim("k"), claim("k")];
    let first = alice.acquire(&hold).await;
    bob.waits(&waiter).await;
    until_watched(&etcd, 2, 1).await;

    alice.leave(&hold).await;
    let deleted = etcd.revision();
    let told = bob.told(&waiter).await.expect("the grant itself");
    assert!(fence(&told) > first);
    assert!(fence(&told).get() <= 256 * deleted, "the fence is of the revision of the release");
    assert_eq!(bob.enter(&waiter).await, told, "asking again gives the same");
    // Another process also sees the fence once it is recorded.
    let other = Node { store: store(&etcd.url()), session: bob.session.clone() };
    soon(async { while written_fence(&other, "k").await.is_none() {} }).await;
    assert_eq!(other.enter(&waiter).await, told);
    assert_eq!(bob.leave(&waiter).await, Left::Released);
}

async fn written_fence(node: &Node, name: &str) -> Option<leasehold::Fence> {
    node.store.inspect(&key(name)).await.unwrap().holders[0].fence
}

/// If more than one claim is ahead, the end of the nearest one is a grant only if it had held.
#[tokio::test]
async fn a_waiter_that_gives_up_does_not_grant_the_next_one() {
    let etcd = Etcd::start();
    let nodes = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    let [hold, gives_up, waiter] = [claim("k"), claim("k"), claim("k")];
    nodes[0].acquire(&hold).await;
    assert!(matches!(nodes[0].enter(&gives_up).await, Place::Waiting(_)));
    assert_eq!(ahead(nodes[1].enter(&waiter).await).rank, Some(1));
    assert_eq!(nodes[0].leave(&gives_up).await, Left::Withdrawn);
    assert_eq!(nodes[1].told(&waiter).await, None, "only that something changed");
    assert_eq!(ahead(nodes[1].enter(&waiter).await).rank, Some(0));
    nodes[0].leave(&hold).await;
    // If the new watch began late, the claim is only told to look.
    nodes[1].told(&waiter).await;
    nodes[1].acquire(&waiter).await;
}

/// In a longer line, each holder records that it holds. So its end is the grant of the next claim.
#[tokio::test]
async fn a_deep_line_is_handed_on_without_asking() {
    let etcd = Etcd::start();
    let node = Node::new(&etcd.url()).await;
    let line = [claim("k"), claim("k"), claim("k"), claim("k")];
    let mut last = node.acquire(&line[0]).await;
    for waiter in &line[1..] {
        node.waits(waiter).await;
    }
    until_watched(&etcd, 1, 3).await;
    for pair in line.windows(2) {
        soon(async { while written_fence(&node, "k").await.is_none() {} }).await;
        assert_eq!(node.leave(&pair[0]).await, Left::Released);
        let told = node.told(&pair[1]).await.expect("the grant itself");
        assert!(fence(&told) > last);
        last = fence(&told);
    }
}

/// The limit is 2, a and b hold, and c waits. The end of a admits c, although b is directly ahead
/// of c.
#[tokio::test]
async fn a_semaphores_waiter_hears_of_every_end_that_lets_it_in() {
    let etcd = Etcd::start();
    let node = Node::new(&etcd.url()).await;
    let [a, b, c] = [share("k", 1, 2), share("k", 1, 2), share("k", 1, 2)];
    let fences = [node.acquire(&a).await, node.acquire(&b).await];
    node.waits(&c).await;
    node.leave(&a).await;
    node.told(&c).await;
    let third = node.acquire(&c).await;
    assert!(fences[0] < fences[1] && fences[1] < third, "{fences:?} {third}");
    assert_eq!(node.enter(&c).await, Place::Held(third), "asking again gives the same");
}

/// One end can admit several claims at one revision, for example the revocation of a whole session.
#[tokio::test]
async fn fences_of_claims_that_are_let_in_together_are_unique() {
    let etcd = Etcd::start();
    let [alice, bob] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    let writer = share("k", 5, 5);
    let mut fences = vec![alice.acquire(&writer).await];
    let readers: Vec<Claim> = (0..4).map(|_| share("k", 1, 5)).collect();
    for reader in &readers {
        bob.waits(reader).await;
    }
    soon(alice.store.close(&alice.session)).await.unwrap();
    for reader in &readers {
        fences.push(bob.wait(reader).await);
    }
    assert!(fences.is_sorted_by(|a, b| a < b), "{fences:?}");
}

/// There are more claims ahead than the waiter watches one by one.
#[tokio::test]
async fn a_wide_semaphore_wakes_its_waiter() {
    let etcd = Etcd::start();
    let [alice, bob] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    let held: Vec<Claim> = (0..40).map(|_| share("k", 1, 40)).collect();
    for hold in &held {
        alice.acquire(hold).await;
    }
    let waiter = share("k", 1, 40);
    bob.waits(&waiter).await;
    alice.leave(&held[20]).await;
    bob.told(&waiter).await;
    bob.acquire(&waiter).await;
}

/// The line is longer than a page.
#[tokio::test]
async fn a_line_longer_than_a_page_is_read_whole() {
    let etcd = Etcd::start();
    let [alice, bob] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    let line: Vec<Claim> = (0..140).map(|_| claim("k")).collect();
    alice.acquire(&line[0]).await;
    for waiter in &line[1..] {
        alice.waits(waiter).await;
    }
    let last = claim("k");
    assert_eq!(ahead(bob.enter(&last).await).rank, Some(139));
    assert_eq!(ahead(bob.enter(&last).await).rank, Some(139), "also when it asks again");
    assert_eq!(ahead(bob.attempt(&claim("k")).await).rank, Some(140));
    let seen = bob.store.inspect(&key("k")).await.unwrap();
    assert_eq!((seen.holders.len(), seen.waiters.len()), (1, 140));
    alice.leave(&line[139]).await;
    bob.told(&last).await;
    assert_eq!(ahead(bob.enter(&last).await).rank, Some(138));
    assert_eq!(bob.renew(&last).await, Renewed::Extended { lost: vec![] });
}

/// The keys of other locks fill the first page of the line.
#[tokio::test]
async fn a_hold_among_many_keys_of_other_locks_is_seen() {
    let etcd = Etcd::start();
    let [alice, bob] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    for n in 0..127 {
        alice.acquire(&claim(&format!("jobs/{n}"))).await;
    }
    let others = (0..30).map(|n| claim(&format!("jobs/together/{n}")));
    let together: Vec<Claim> = others.chain([claim("jobs")]).collect();
    let entered = alice.store.enter_all(&alice.session, &together).await.unwrap();
    assert!(matches!(entered, Together::Held(_)), "{entered:?}");
    assert_eq!(ahead(bob.attempt(&claim("jobs")).await).rank, Some(0));
    let waits = claim("jobs");
    assert_eq!(ahead(bob.enter(&waits).await).rank, Some(0));
    let seen = bob.store.inspect(&key("jobs")).await.unwrap();
    assert_eq!((seen.holders.len(), seen.waiters.len()), (1, 1));
}

/// An administrator deletes a waiter's key by hand. The waiter must not be granted.
#[tokio::test]
async fn a_waiter_that_was_revoked_is_not_granted() {
    let etcd = Etcd::start();
    let [alice, bob] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    let [hold, revoked, next] = [claim("k"), claim("k"), claim("k")];
    alice.acquire(&hold).await;
    bob.waits(&revoked).await;
    alice.waits(&next).await;
    assert!(alice.store.revoke(&key("k"), &revoked.id).await.unwrap());
    soon(bob.store.disturbed(&bob.session)).await;
    assert_eq!(alice.leave(&hold).await, Left::Released);
    assert_eq!(bob.told(&revoked).await, None, "told to look, not granted");
    assert_eq!(bob.renew(&revoked).await, Renewed::Extended { lost: vec![revoked.id] });
    alice.wait(&next).await;
}

/// The same for a session that another handle opened. Only that handle hears of the revocation.
#[tokio::test]
async fn a_revoked_waiter_of_another_handle_is_not_granted() {
    let etcd = Etcd::start();
    let [alice, opener] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    let bob = Node { store: store(&etcd.url()), session: opener.session.clone() };
    // A watch that begins late wakes its claim, too. In most rounds it does not.
    for _ in 0..5 {
        let [hold, revoked] = [claim("k"), claim("k")];
        alice.acquire(&hold).await;
        bob.waits(&revoked).await;
        assert!(alice.store.revoke(&key("k"), &revoked.id).await.unwrap());
        assert_eq!(alice.leave(&hold).await, Left::Released);
        assert_eq!(bob.told(&revoked).await, None, "told to look, not granted");
    }
}

/// The server limits the conditions of a transaction.
#[tokio::test]
async fn a_waiter_is_ended_only_if_one_step_can_check_the_holders() {
    let etcd = Etcd::start();
    let node = Node::new(&etcd.url()).await;
    for (slots, outcome) in [(120, Ok(true)), (121, Err(leasehold::ErrorKind::Unsupported))] {
        let slot = || share(&slots.to_string(), 1, slots);
        for _ in 0..slots {
            node.acquire(&slot()).await;
        }
        let waiter = slot();
        node.waits(&waiter).await;
        let ended = node.store.revoke_waiter(&waiter.key, &waiter.id).await;
        assert_eq!(ended.map_err(|error| error.kind()), outcome);
    }
}

/// The client remembers when its claim came into line. The claim has ended since, and another claim
/// has come.
#[tokio::test]
async fn a_try_after_a_revocation_is_refused_by_a_later_hold() {
    let etcd = Etcd::start();
    let [alice, bob] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    let [hold, revoked, next] = [claim("k"), claim("k"), claim("k")];
    alice.acquire(&hold).await;
    bob.waits(&revoked).await;
    assert!(alice.store.revoke(&key("k"), &revoked.id).await.unwrap());
    assert_eq!(alice.leave(&hold).await, Left::Released);
    alice.acquire(&next).await;
    assert_eq!(ahead(bob.attempt(&revoked).await).holder.unwrap().claim, Some(next.id));
}

/// The client remembers when its claim came into line. The new key of the claim is younger.
#[tokio::test]
async fn a_waiter_that_was_revoked_can_enter_again() {
    let etcd = Etcd::start();
    let [alice, bob] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    let [hold, revoked] = [claim("k"), claim("k")];
    alice.acquire(&hold).await;
    bob.waits(&revoked).await;
    assert!(alice.store.revoke(&key("k"), &revoked.id).await.unwrap());
    assert_eq!(alice.leave(&hold).await, Left::Released);
    let fence = bob.acquire(&revoked).await;
    assert_eq!(bob.enter(&revoked).await, Place::Held(fence), "asking again gives the same");
}

/// The same with `etcdctl del`, which does not tell the session. The waiter and the next claim had
/// the same fence then.
#[tokio::test]
async fn a_waiter_whose_key_was_deleted_is_not_granted() {
    let etcd = Etcd::start();
    let [alice, bob] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    // A watch that begins late wakes its claim, too. In most rounds it does not.
    for _ in 0..5 {
        let [hold, deleted, next] = [claim("k"), claim("k"), claim("k")];
        alice.acquire(&hold).await;
        bob.waits(&deleted).await;
        let own = format!("k/{}-{}", bob.session.as_str(), deleted.id.to_hex());
        assert_eq!(etcd.ctl_says(&["del", &own]), "1");
        alice.waits(&next).await;
        assert_eq!(alice.leave(&hold).await, Left::Released);
        assert_eq!(bob.told(&deleted).await, None, "told to look, not granted");
        soon(bob.store.disturbed(&bob.session)).await;
        assert_eq!(bob.renew(&deleted).await, Renewed::Extended { lost: vec![deleted.id] });
        alice.wait(&next).await;
        assert_eq!(alice.leave(&next).await, Left::Released);
    }
}

/// A gateway goes on with a claim that another gateway put in line.
#[tokio::test]
async fn a_claim_that_goes_on_elsewhere_keeps_its_owner() {
    let etcd = Etcd::start();
    let alice = Node::new(&etcd.url()).await;
    for [hold, waiter] in [[claim("k"), claim("k")], [share("k", 2, 2), share("k", 1, 2)]] {
        alice.acquire(&hold).await;
        let bob = Node::new(&etcd.url()).await;
        bob.waits(&waiter).await;
        let Node { store: first, session } = bob;
        drop(first);
        let bob = Node { store: store(&etcd.url()), session };
        assert_eq!(alice.leave(&hold).await, Left::Released);
        bob.wait(&waiter).await;
        // The grant of an exclusive claim is recorded a moment later.
        let holder = soon(async {
            loop {
                let line = alice.store.inspect(&key("k")).await.unwrap();
                if let Some(holder) = line.holders.into_iter().find(|it| it.fence.is_some()) {
                    return holder;
                }
            }
        })
        .await;
        assert_eq!(holder.owner.as_str(), "node:1");
        assert_eq!(bob.leave(&waiter).await, Left::Released);
    }
}

/// The claim then waits by a new key. The server tells of the release for the old wait and for the
/// new one, in any order.
#[tokio::test]
async fn a_waiter_that_entered_again_hears_of_the_release() {
    let etcd = Etcd::start();
    let [alice, bob] = [Node::new(&etcd.url()).await, Node::new(&etcd.url()).await];
    for _ in 0..8 {
        let [hold, deleted] = [claim("k"), claim("k")];
        alice.acquire(&hold).await;
        bob.waits(&deleted).await;
        let own = format!("k/{}-{}", bob.session.as_str(), deleted.id.to_hex());
        assert_eq!(etcd.ctl_says(&["del", &own]), "1");
        bob.waits(&deleted).await;
        assert_eq!(alice.leave(&hold).await, Left::Released);
        bob.told(&deleted).await;
        bob.acquire(&deleted).await;
        assert_eq!(bob.leave(&deleted).await, Left::Released);
    }
}

/// The end of a lease deletes the hold and the waiting claim of its session at one revision. The
/// server may tell of the hold first. In 57 of 60 tries etcd 3.4 did so. The client must not take
/// this for a grant.
#[tokio::test]
async fn the_end_of_a_lease_grants_none_of_its_claims() {
    let etcd = Etcd::start();
    let bob = Node::new(&etcd.url()).await;
    for _ in 0..10 {
        let alice = Node::new(&etcd.url()).await;
        let [hold, ghost, next] = [claim("k"), claim("k"), claim("k")];
        alice.acquire(&hold).await;
        alice.waits(&ghost).await;
        bob.waits(&next).await;
        etcd.ctl(&["lease", "revoke", alice.session.as_str()]);
        assert_eq!(alice.told(&ghost).await, None, "told to look, not granted");
        bob.acquire(&next).await;
        assert_eq!(bob.leave(&next).await, Left::Released);
    }
}
