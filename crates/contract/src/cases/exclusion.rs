//! Mutual exclusion, and rejected attempts that leave no state behind.

use std::sync::Arc;
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Property, clock};
use leasehold_core::line::Share;
use leasehold_core::{Left, Place};
use tokio::task::JoinSet;

use crate::Bench;
use crate::actor::{Actor, LASTING_TTL, assert_time_left, claim, key, note, terms, until};
use leasehold_torture::history::{self, Held};

pub(crate) async fn a_rejected_claim_names_the_holder(bench: &dyn Bench) {
    let store = bench.handle();
    let session = store.open(&terms(LASTING_TTL, "alice on host 7")).await.expect("failed to open");
    let alice = Actor::of(store, session);
    let bob = Actor::long_lived(bench).await;
    let mut hold = claim("k");
    hold.note = note("rebuilding the index");
    let fence = alice.holds(&hold).await;

    for ahead in [bob.refused(&claim("k")).await, bob.waits(&claim("k")).await] {
        let holder = ahead.holder.expect("the key has no holder");
        assert!(!ahead.foreign, "the holder is reported as foreign");
        assert_eq!(holder.claim, Some(hold.id));
        assert_eq!(holder.owner.as_str(), "alice on host 7");
        assert_eq!(holder.note.as_str(), "rebuilding the index");
        assert_eq!(holder.fence, Some(fence));
        assert_time_left(&*bob.store, holder.left, LASTING_TTL / 2..=LASTING_TTL);
        assert_eq!((holder.units, holder.limit), (1, 1));
    }
}

pub(crate) async fn a_rejected_try_lock_leaves_no_state(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let hold = claim("k");
    alice.holds(&hold).await;
    let attempt = claim("k");
    bob.refused(&attempt).await;

    assert_eq!(alice.line("k").await, (vec![hold.id], vec![]), "the try-lock joined the queue");
    assert_eq!(bob.leave(&attempt).await, Left::Gone);
    assert_eq!(alice.leave(&hold).await, Left::Released);
    assert_eq!(alice.line("k").await, (vec![], vec![]), "the rejected claim was granted");
    assert!(
        alice.store.keys("").await.expect("failed to list").is_empty(),
        "the key is still listed"
    );
}

pub(crate) async fn a_hundred_contenders_hold_one_at_a_time(bench: &dyn Bench) {
    const TURNS: usize = 3;
    let handles = [(); 4].map(|()| bench.handle());
    // Without a queue every contender polls, and a hundred would load a small machine for minutes.
    let count = if handles[0].guarantees().has(Property::Line) { 100 } else { 20 };
    let contenders: JoinSet<_> =
        (0..count).map(|n| contend(Arc::clone(&handles[n % handles.len()]), TURNS)).collect();
    let holds = contenders.join_all().await.concat();
    assert_eq!(holds.len(), count * TURNS);
    history::check(holds).unwrap_or_else(|violation| panic!("{violation}"));
}

/// Acquires the key `turns` times and returns the holds.
async fn contend(store: Arc<dyn Store>, turns: usize) -> Vec<Held> {
    let actor = Actor::open(store, LASTING_TTL).await;
    let mut holds = Vec::new();
    for _ in 0..turns {
        let hold = claim("k");
        // No extra timeout, because a hundred contenders take a while.
        let fence = actor.until_held_without_timeout(&hold).await;
        let from = clock::now();
        tokio::task::yield_now().await;
        holds.push(Held { key: key("k"), share: Share::MUTEX, fence, from, to: clock::now() });
        assert_eq!(actor.leave(&hold).await, Left::Released);
    }
    actor.close().await;
    holds
}

pub(crate) async fn claims_in_one_session_exclude_each_other(bench: &dyn Bench) {
    let alice = Actor::long_lived(bench).await;
    let [first, second] = [claim("k"), claim("k")];
    let fence = alice.holds(&first).await;
    alice.waits(&second).await;
    alice.refused(&claim("k")).await;

    // A store without a queue does not track waiters.
    let stood =
        if alice.store.guarantees().has(Property::Line) { Left::Withdrawn } else { Left::Gone };
    assert_eq!(alice.leave(&second).await, stood, "the second claim was granted");
    assert_eq!(alice.tries(&first).await, Place::Held(fence), "the first claim was lost");
    alice.waits(&second).await;
    assert_eq!(alice.leave(&first).await, Left::Released);
    assert!(alice.until_held(&second).await > fence);
}

pub(crate) async fn keys_do_not_exclude_each_other(bench: &dyn Bench) {
    let alice = Actor::long_lived(bench).await;
    for n in 0..20 {
        alice.holds(&claim(&format!("k{n}"))).await;
    }
}

pub(crate) async fn rule_8_a_ttl_below_the_minimum_is_rejected(bench: &dyn Bench) {
    let store = bench.handle();
    let min = store.guarantees().min_ttl;
    for ttl in [Duration::ZERO, min.saturating_sub(Duration::from_nanos(1))] {
        let error = store.open(&terms(ttl, "hasty")).await.expect_err("the TTL is too short");
        assert_eq!(error.kind(), leasehold::ErrorKind::Invalid, "{error}");
        assert_eq!(error.store(), Some(store.to_string().as_str()), "{error}");
        assert!(error.to_string().contains(&format!("{min:?}")), "the minimum is missing: {error}");
    }
    // Requests time out within the TTL, which may be too short on a busy machine.
    let opens = || async {
        let opened = store.open(&terms(min, "at the limit")).await;
        opened.inspect_err(|error| assert!(error.is_transient(), "{error}")).is_ok()
    };
    until("a session opens with the minimum TTL", opens).await;
}
