//! Tests for lock requests that arrive late or are abandoned.

use std::num::NonZeroU32;
use std::time::Duration;

use leasehold_core::{ClaimId, Key, Left, Note, Terms};
use leasehold_testbed::Etcd;

use super::*;
use crate::config::Config;
use crate::procedure::PUT;
use crate::proto::PutRequest;

pub(crate) struct Opened {
    pub(crate) cluster: Arc<EtcdCluster>,
    pub(crate) lease: LeaseId,
}

impl Opened {
    pub(crate) async fn new(etcd: &Etcd) -> Self {
        Self::open(etcd, false).await
    }

    pub(crate) async fn open(etcd: &Etcd, detached: bool) -> Self {
        let cluster =
            EtcdCluster::new(Config::parse(&format!("{}?timeout=10s", etcd.url())).unwrap());
        let ttl = Duration::from_mins(10);
        let terms = Terms { ttl, owner: Note::default(), detached };
        let lease = cluster.open(&terms).await.unwrap();
        Self { cluster, lease }
    }

    pub(crate) fn entering<'a>(&'a self, claim: &'a Claim) -> EnterRequest<'a> {
        EnterRequest { cluster: &self.cluster, lease: self.lease, claim, enter: Enter::Wait }
    }

    /// Polls `entering` until it asks the server to remove the rejected `claim`, and drops it
    /// before the response.
    pub(crate) async fn until_refused(&self, claim: ClaimId, entering: impl Future) {
        let mut entering = std::pin::pin!(entering);
        std::future::poll_fn(|context| {
            assert!(entering.as_mut().poll(context).is_pending(), "the claim need not be ended");
            match self.cluster.claims.rejection(claim) {
                Some(_) => std::task::Poll::Ready(()),
                None => std::task::Poll::Pending,
            }
        })
        .await;
    }
}

fn claim(n: u8) -> Claim {
    let id = ClaimId::from_random([n; 16]);
    Claim::exclusive(id, Key::new("k").unwrap(), Note::default())
}

/// One of two slots.
fn slot(n: u8) -> Claim {
    let (id, key) = (ClaimId::from_random([n; 16]), Key::new("k").unwrap());
    let [units, limit] = [1, 2].map(|n| NonZeroU32::new(n).unwrap());
    Claim::counting(id, key, Note::default(), units, limit).unwrap()
}

/// A claim that arrives after its caller gave up would never expire under the session's lease.
#[tokio::test]
async fn an_enter_that_arrives_after_the_leave_leaves_no_ghost() {
    let etcd = Etcd::start();
    let opened = Opened::new(&etcd).await;
    let abandoned = claim(1);
    let entering = opened.entering(&abandoned);
    // The late request has the old epoch, as it would if a stalled member delivered it.
    let late = entering.request(opened.cluster.sessions.epoch(opened.lease).unwrap());
    opened.cluster.claims.mark_in_doubt(abandoned.id, opened.lease);
    opened.cluster.leave(opened.lease, &abandoned).await.unwrap();

    let reply = opened.cluster.wire.call(ATTEMPT, &TXN, late).await.unwrap().body;
    assert!(!reply.succeeded, "the session's key has changed since");
    let line = queue::read(&opened.cluster.wire, ATTEMPT, &abandoned.key).await.unwrap();
    assert_eq!(line, vec![]);
    // Another claim uses the session's current epoch and is unaffected.
    let next = claim(2);
    assert!(matches!(opened.entering(&next).run().await, Ok(Place::Held(_))));
}

/// The first member stalls, so the request is retried on a second one and rejected. When the first
/// member resumes, the lock is free, but its copy must not get a grant that is never released.
#[tokio::test]
async fn a_copy_of_a_refused_try_is_not_granted_later() {
    let etcd = Etcd::start();
    let opened = Opened::new(&etcd).await;
    let [hold, refused] = [claim(1), claim(2)];
    assert!(matches!(opened.entering(&hold).run().await, Ok(Place::Held(_))));
    let mut entering = opened.entering(&refused);
    entering.enter = Enter::Try;
    let copy = entering.request(opened.cluster.sessions.epoch(opened.lease).unwrap());
    opened.cluster.claims.mark_in_doubt(refused.id, opened.lease);
    assert!(matches!(entering.run().await, Ok(Place::Refused(_))));
    opened.cluster.leave(opened.lease, &hold).await.unwrap();

    opened.cluster.wire.call(ATTEMPT, &TXN, copy).await.unwrap();
    assert_eq!(queue::read(&opened.cluster.wire, ATTEMPT, &refused.key).await.unwrap(), vec![]);
}

/// The caller misses the rejection and retries. A stalled member may still execute the removal of
/// the rejected claim, so the claim must not be granted even though the key is free.
#[tokio::test]
async fn a_claim_whose_refusal_was_lost_is_refused_again() {
    let etcd = Etcd::start();
    let opened = Opened::new(&etcd).await;
    let [hold, behind, disagrees] = [claim(1), claim(2), slot(3)];
    assert!(matches!(opened.entering(&hold).run().await, Ok(Place::Held(_))));
    let trying = || EnterRequest { enter: Enter::Try, ..opened.entering(&behind) };
    // A copy of the request may still arrive.
    opened.cluster.claims.mark_in_doubt(behind.id, opened.lease);
    opened.until_refused(behind.id, trying().run()).await;
    opened.until_refused(disagrees.id, opened.entering(&disagrees).run()).await;
    opened.cluster.leave(opened.lease, &hold).await.unwrap();

    assert!(matches!(trying().run().await, Ok(Place::Refused(_))));
    let refused = opened.entering(&disagrees).run().await.unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Disagrees);
    assert_eq!(queue::read(&opened.cluster.wire, ATTEMPT, &hold.key).await.unwrap(), vec![]);
    for ended in [behind.id, disagrees.id] {
        assert!(!opened.cluster.claims.needs_removal(ended));
    }
}

#[tokio::test]
async fn an_enter_that_was_dropped_is_doubtful_until_its_leave() {
    let etcd = Etcd::start();
    let opened = Opened::new(&etcd).await;
    let dropped = claim(1);
    {
        let entering = opened.entering(&dropped).run();
        tokio::pin!(entering);
        let polled = std::future::poll_fn(|context| {
            std::task::Poll::Ready(entering.as_mut().poll(context).is_pending())
        });
        assert!(polled.await, "it has only been sent");
    }
    assert!(opened.cluster.claims.removal_state(dropped.id).in_doubt);
    let before = opened.cluster.sessions.epoch(opened.lease).unwrap();
    opened.cluster.leave(opened.lease, &dropped).await.unwrap();
    assert!(opened.cluster.sessions.epoch(opened.lease).unwrap() > before);
    assert!(!opened.cluster.claims.removal_state(dropped.id).in_doubt);
}

/// The member may execute the request later, so releasing the claim must neutralize it.
#[tokio::test]
async fn an_enter_without_an_answer_is_doubtful() {
    let etcd = Etcd::start();
    let opened = Opened::new(&etcd).await;
    let asked = claim(1);
    // A request may take a third of this time.
    opened.cluster.wire.cap_timeout_for_ttl(Duration::from_secs(3));
    etcd.members()[0].pause();
    let error = opened.entering(&asked).run().await.unwrap_err();
    assert_eq!(error.effect(), Effect::Unknown);
    assert!(opened.cluster.claims.removal_state(asked.id).in_doubt);
    // The caller can retry, and the claim may be granted then.
    assert!(opened.cluster.claims.rejection(asked.id).is_none());
}

/// If the cached epoch were too high, every claim would cost an extra request.
#[tokio::test]
async fn a_waiter_that_leaves_keeps_the_epoch_of_its_session() {
    let etcd = Etcd::start();
    let opened = Opened::new(&etcd).await;
    let [hold, waits] = [claim(1), claim(2)];
    assert!(matches!(opened.entering(&hold).run().await, Ok(Place::Held(_))));
    assert!(matches!(opened.entering(&waits).run().await, Ok(Place::Waiting(_))));
    let before = opened.cluster.sessions.epoch(opened.lease);
    let left = opened.cluster.leave(opened.lease, &waits).await.unwrap();
    assert_eq!((left, opened.cluster.sessions.epoch(opened.lease)), (Left::Withdrawn, before));
}

/// A full database rejects writes to the session key. The claims must not block others for as long
/// as their session lives.
#[tokio::test]
async fn claims_can_be_ended_while_the_database_is_full() {
    let etcd = Etcd::options().arg("--quota-backend-bytes=65536").start();
    let opened = Opened::new(&etcd).await;
    let [in_doubt, broken] = [claim(1), claim(2)];
    assert!(matches!(opened.entering(&in_doubt).run().await, Ok(Place::Held(_))));
    assert!(matches!(opened.entering(&broken).run().await, Ok(Place::Waiting(_))));
    opened.cluster.claims.mark_in_doubt(in_doubt.id, opened.lease);
    let page = || PutRequest { key: b"page".to_vec(), value: vec![0; 4096], ..Default::default() };
    while opened.cluster.wire.call("fill", &PUT, page()).await.is_ok() {}
    assert!(opened.cluster.revoke(&broken.key, broken.id).await.unwrap());
    let left = opened.cluster.leave(opened.lease, &in_doubt).await;
    assert_eq!(left.unwrap(), Left::Released);
}

#[tokio::test]
async fn a_plain_hold_leaves_nothing_in_memory() {
    let etcd = Etcd::start();
    let opened = Opened::new(&etcd).await;
    let plain = claim(1);
    assert!(matches!(opened.entering(&plain).run().await, Ok(Place::Held(_))));
    assert_eq!(
        opened.cluster.claims.removal_state(plain.id),
        crate::claims::RemovalState::default()
    );
}

/// Nested keys fill the queue's first page, and another claim is granted and released between the
/// two pages. The later grant must have the greater fencing token.
#[tokio::test]
async fn a_hold_between_two_pages_has_a_smaller_fence() {
    let etcd = Etcd::start();
    let opened = Opened::new(&etcd).await;
    let call = async |request| opened.cluster.wire.call(ATTEMPT, &TXN, request).await.unwrap().body;
    let data = (0..txn::FIRST_PAGE_SIZE)
        .map(|n| txn::put(format!("k/data/{n}").as_bytes(), Vec::new(), 0));
    assert!(call(txn::txn(Vec::new(), data.collect(), Vec::new())).await.succeeded);
    let [first, brief, last] = [claim(1), claim(2), claim(3)];
    assert!(matches!(opened.entering(&first).run().await, Ok(Place::Held(_))));
    let epoch = opened.cluster.sessions.epoch(opened.lease).unwrap();
    // Queue these claims without a watch, so that no event grants them.
    for waiting in [&brief, &last] {
        assert!(call(opened.entering(waiting).request(epoch)).await.succeeded);
    }
    let page = Operation::Range(txn::page(&layout::child_range(&last.key), 0, 0));
    let seen = call(txn::txn(Vec::new(), vec![page], Vec::new())).await;
    let revision = seen.revision();
    let page = seen.ranges().next().unwrap();
    assert!(page.more, "the claims are on the next page");

    opened.cluster.leave(opened.lease, &first).await.unwrap();
    let Ok(Place::Held(earlier)) = opened.entering(&brief).run().await else { panic!("it holds") };
    opened.cluster.leave(opened.lease, &brief).await.unwrap();
    let found = opened.entering(&last).locate(page, revision).await.unwrap();
    let FoundPlace::At { place: Place::Held(later), .. } = found else { panic!("it holds") };
    assert!(later > earlier, "{later} after {earlier}");
}

/// One transaction creates several keys at the same revision. If a page stops among them, the next
/// page must start with the rest.
#[tokio::test]
async fn contenders_behind_ten_thousand_keys_are_seen() {
    const STEPS: usize = 95;
    const KEYS: usize = 110;
    let etcd = Etcd::start();
    let opened = Opened::new(&etcd).await;
    let wire = &opened.cluster.wire;
    let put = async |names: Vec<String>| {
        let puts = names.iter().map(|name| txn::put(name.as_bytes(), Vec::new(), 0)).collect();
        wire.call(ATTEMPT, &TXN, txn::txn(Vec::new(), puts, Vec::new())).await.unwrap();
    };
    for step in 0..STEPS {
        put((0..KEYS).map(|n| format!("long/{step}-{n}")).collect()).await;
        put((0..KEYS).map(|n| format!("wide/data/{step}-{n}")).collect()).await;
    }
    put(vec!["wide/z".to_owned()]).await;
    for (name, contenders) in [("long", STEPS * KEYS), ("wide", 1)] {
        let line = queue::read(wire, ATTEMPT, &Key::new(name).unwrap()).await.unwrap();
        assert_eq!(line.len(), contenders, "{name}");
    }
}

/// The queue is too long for one transaction, and other locks are nested under its name.
#[tokio::test]
async fn a_long_line_above_other_locks_is_read_whole() {
    const KEYS: usize = 110;
    let etcd = Etcd::start();
    let opened = Opened::new(&etcd).await;
    let wire = &opened.cluster.wire;
    for beginning in ["k/0/", "k/1", "k/2"] {
        let name = |n: usize| format!("{beginning}-{n}");
        let puts = (0..KEYS).map(|n| txn::put(name(n).as_bytes(), Vec::new(), 0)).collect();
        wire.call(ATTEMPT, &TXN, txn::txn(Vec::new(), puts, Vec::new())).await.unwrap();
    }
    let line = queue::read(wire, ATTEMPT, &Key::new("k").unwrap()).await.unwrap();
    assert_eq!(line.len(), 2 * KEYS);
}

/// Otherwise another process that requests the claim before the grant is recorded would get a
/// different fencing token.
#[tokio::test]
async fn a_detached_claim_is_granted_by_a_write_of_its_key() {
    let etcd = Etcd::start();
    let [alice, bob] = [Opened::new(&etcd).await, Opened::open(&etcd, true).await];
    let [hold, waits] = [claim(1), claim(2)];
    assert!(matches!(alice.entering(&hold).run().await, Ok(Place::Held(_))));
    assert!(matches!(bob.entering(&waits).run().await, Ok(Place::Waiting(_))));
    alice.cluster.leave(alice.lease, &hold).await.unwrap();
    assert_eq!(bob.cluster.mailbox.told(waits.id).await, None, "told to look, not granted");
    let Ok(Place::Held(told)) = bob.entering(&waits).run().await else { panic!("it holds") };
    let line = queue::read(&bob.cluster.wire, ATTEMPT, &waits.key).await.unwrap();
    assert_eq!([line[0].fence(), Some(fence::of(line[0].changed))], [Some(told); 2]);
}

/// One process sent a request to two members and got one response, and another process released the
/// claim. The late copy must not hold the lock until the lease expires.
#[tokio::test]
async fn a_late_copy_enters_nothing_after_a_release_elsewhere() {
    let etcd = Etcd::start();
    let opened = Opened::open(&etcd, true).await;
    let hold = claim(1);
    let entering = opened.entering(&hold);
    let copy = entering.request(opened.cluster.sessions.epoch(opened.lease).unwrap());
    assert!(matches!(entering.run().await, Ok(Place::Held(_))));
    let elsewhere =
        EtcdCluster::new(Config::parse(&format!("{}?timeout=10s", etcd.url())).unwrap());
    let left = elsewhere.leave(opened.lease, &hold).await.unwrap();
    assert_eq!(left, Left::Released);

    opened.cluster.wire.call(ATTEMPT, &TXN, copy).await.unwrap();
    assert_eq!(queue::read(&elsewhere.wire, ATTEMPT, &hold.key).await.unwrap(), vec![]);
}

/// The handle must not keep such a claim until its session closes.
#[tokio::test]
async fn a_claim_that_ended_elsewhere_leaves_nothing_in_memory() {
    let etcd = Etcd::start();
    let opened = Opened::open(&etcd, true).await;
    let elsewhere =
        EtcdCluster::new(Config::parse(&format!("{}?timeout=10s", etcd.url())).unwrap());
    let [hold, waits] = [claim(1), claim(2)];
    assert!(matches!(opened.entering(&hold).run().await, Ok(Place::Held(_))));
    assert!(matches!(opened.entering(&waits).run().await, Ok(Place::Waiting(_))));
    elsewhere.leave(opened.lease, &waits).await.unwrap();
    let staying = EnterRequest { enter: Enter::Stay, ..opened.entering(&waits) };
    assert_eq!(staying.run().await.unwrap_err().kind(), ErrorKind::SessionEnded);
    assert!(opened.cluster.claims.forget_all(opened.lease).is_empty());
}

/// The grant is recorded a moment later, and other writes in between must not change its token.
#[tokio::test]
async fn a_claim_of_a_semaphore_keeps_the_fence_that_it_got() {
    let etcd = Etcd::start();
    let opened = Opened::new(&etcd).await;
    let [first, beside] = [slot(1), slot(2)];
    assert!(matches!(opened.entering(&first).run().await, Ok(Place::Held(_))));
    let told = opened.entering(&beside).run().await.unwrap();
    assert!(matches!(told, Place::Held(_)));
    let wire = &opened.cluster.wire;
    let recorded =
        async || queue::read(wire, ATTEMPT, &beside.key).await.unwrap()[1].fence().is_some();
    while !recorded().await {}
    // Restore the key's value from before the grant was recorded.
    let own = opened.lease.claim_key(&beside.key, &beside.id);
    let unmark = txn::rewrite(&own, Label::new("", &beside, None).to_bytes());
    wire.call(ATTEMPT, &TXN, txn::txn(Vec::new(), vec![unmark], Vec::new())).await.unwrap();
    assert_eq!(opened.entering(&beside).run().await.unwrap(), told, "asking again gives the same");
}
