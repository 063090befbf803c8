//! Waiters are served in FIFO order and are woken when it is their turn.

use std::sync::Arc;
use std::time::Duration;

use leasehold::Property;
use leasehold::store::{LeaseScope, Store};
use leasehold_core::{Enter, Left, Line, Place};

use crate::Bench;
use crate::actor::{Actor, LASTING_TTL, chaos_client, claim, client, key, short_ttl, soon, spawn};
use crate::needs::{Need, lacks};
use leasehold_torture::chaos::{Call, Chaos};

pub(crate) async fn twenty_waiters_are_served_in_order(bench: &dyn Bench) {
    let actors = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let hold = claim("k");
    let mut fence = actors[0].holds(&hold).await;
    let room = actors[0].store.guarantees().longest_line - 1;
    let waiters: Vec<_> = (0..room.min(20)).map(|_| claim("k")).collect();
    let keeps_line = actors[0].store.guarantees().has(Property::Line);
    for (n, waiter) in waiters.iter().enumerate() {
        let ahead = actors[n % 2].waits(waiter).await;
        let rank = keeps_line.then(|| u32::try_from(n).expect("too large"));
        assert_eq!(ahead.rank, rank, "the position of waiter {n}");
    }
    if !keeps_line {
        // Without a queue, the order is arbitrary.
        return lacks(Need::Line);
    }
    let ids: Vec<_> = waiters.iter().map(|waiter| waiter.id).collect();
    assert_eq!(actors[1].line("k").await, (vec![hold.id], ids.clone()));

    assert_eq!(actors[0].leave(&hold).await, Left::Released);
    for (n, waiter) in waiters.iter().enumerate() {
        let actor = &actors[n % 2];
        assert_eq!(actors[1].line("k").await, (vec![waiter.id], ids[n + 1..].to_vec()));
        let granted = actor.until_held(waiter).await;
        assert!(granted > fence, "{granted:?} after {fence:?}");
        fence = granted;
        assert_eq!(actor.leave(waiter).await, Left::Released);
    }
}

pub(crate) async fn a_retry_keeps_its_position_and_fencing_token(bench: &dyn Bench) {
    let [alice, bob, carol] = [
        Actor::long_lived(bench).await,
        Actor::long_lived(bench).await,
        Actor::long_lived(bench).await,
    ];
    let [hold, second, third] = [claim("k"), claim("k"), claim("k")];
    let fence = alice.holds(&hold).await;
    for enter in [Enter::Try, Enter::Wait, Enter::Try] {
        let again = alice.enter(&hold, enter).await.expect("the request failed");
        assert_eq!(again, Place::Held(fence), "a retry got a new grant");
    }
    let places = [bob.waits(&second).await.rank, carol.waits(&third).await.rank];
    for _ in 0..3 {
        assert_eq!(bob.waits(&second).await.rank, places[0]);
        assert_eq!(carol.waits(&third).await.rank, places[1]);
    }
    assert_eq!(alice.leave(&hold).await, Left::Released, "one release should be enough");
    assert_eq!(alice.leave(&hold).await, Left::Gone);
    bob.until_held(&second).await;
    carol.waits(&third).await;
}

pub(crate) async fn leaving_the_queue_keeps_the_other_waiters_in_order(bench: &dyn Bench) {
    let alice = Actor::long_lived(bench).await;
    let bob = Actor::long_lived(bench).await;
    let [hold, first, second, third] = [claim("k"), claim("k"), claim("k"), claim("k")];
    alice.holds(&hold).await;
    for waiter in [&first, &second, &third] {
        bob.waits(waiter).await;
    }
    if !bob.store.guarantees().has(Property::Line) {
        assert_eq!(bob.line("k").await.1, vec![], "a store without a queue listed waiters");
        return lacks(Need::Line);
    }
    assert_eq!(bob.leave(&second).await, Left::Withdrawn);
    assert_eq!(bob.line("k").await, (vec![hold.id], vec![first.id, third.id]));
    assert_eq!(bob.waits(&third).await.rank, Some(1));
    assert_eq!(bob.leave(&first).await, Left::Withdrawn);
    assert_eq!(alice.leave(&hold).await, Left::Released);
    assert_eq!(bob.line("k").await, (vec![third.id], vec![]));
}

pub(crate) async fn a_release_wakes_the_waiter(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    for _ in 0..10 {
        let [hold, waiter] = [claim("k"), claim("k")];
        alice.holds(&hold).await;
        bob.waits(&waiter).await;
        let woken = bob.woken(&waiter);
        tokio::pin!(woken);
        // Spurious wake-ups are allowed, but the release must cause one.
        let early = tokio::time::timeout(Duration::from_millis(20), &mut woken).await;
        assert_eq!(alice.leave(&hold).await, Left::Released);
        let notified = match early {
            Ok(_) => bob.woken(&waiter).await,
            Err(_) => woken.await,
        };
        let fence = bob.until_held(&waiter).await;
        if let Some(announced) = notified {
            assert_eq!(announced, fence, "the notification had a different token");
        }
        assert_eq!(bob.leave(&waiter).await, Left::Released);
    }
}

pub(crate) async fn a_notification_before_the_wait_is_not_lost(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [hold, waiter] = [claim("k"), claim("k")];
    alice.holds(&hold).await;
    bob.waits(&waiter).await;
    assert_eq!(alice.leave(&hold).await, Left::Released);
    // A notification sent before the waiter listens must not be lost.
    bob.woken(&waiter).await;
    bob.until_held(&waiter).await;
}

pub(crate) async fn a_waiter_is_woken_after_many_timed_out_waits(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [hold, waiter] = [claim("k"), claim("k")];
    alice.holds(&hold).await;
    bob.waits(&waiter).await;
    for _ in 0..20 {
        let _gave_up = tokio::time::timeout(Duration::from_millis(2), bob.woken(&waiter)).await;
    }
    assert_eq!(alice.leave(&hold).await, Left::Released);
    bob.woken(&waiter).await;
    bob.until_held(&waiter).await;
}

pub(crate) async fn inspect_reports_holders_and_waiters(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    assert_eq!(alice.inspect("k").await, Line::default(), "the queue should be empty");
    let [hold, waiter] = [claim("k"), claim("k")];
    let fence = alice.holds(&hold).await;
    bob.waits(&waiter).await;

    let line = bob.inspect("k").await;
    assert_eq!(line.holders.len(), 1);
    let holder = &line.holders[0];
    assert_eq!((holder.claim, holder.fence), (Some(hold.id), Some(fence)));
    assert_eq!((holder.owner.as_str(), holder.note.as_str()), ("an actor", "from the suite"));
    assert!(holder.age.is_none_or(|age| age < Duration::from_mins(4)), "{holder:?}");
    if bob.store.guarantees().has(Property::Line) {
        assert_eq!(line.waiters.len(), 1);
        let waiting = &line.waiters[0];
        assert_eq!((waiting.claim, waiting.fence), (Some(waiter.id), None));
        assert_eq!((waiting.owner.as_str(), waiting.note.as_str()), ("an actor", "from the suite"));
    } else {
        assert_eq!(line.waiters, vec![], "a store without a queue listed waiters");
    }
    let keys = alice.store.keys("").await.expect("failed to list");
    assert_eq!(keys, vec![key("k")]);
}

pub(crate) async fn head_counts_the_omitted_waiters(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    alice.holds(&claim("k")).await;
    for _ in 0..3 {
        bob.waits(&claim("k")).await;
    }
    let whole = bob.inspect("k").await;
    let head = bob.store.head(&key("k"), 1).await.expect("the request failed");
    assert_eq!(head.more_waiters, whole.waiters.len().saturating_sub(1));
    assert_eq!((head.line.holders.len(), head.more_holders), (1, 0));
    let first = |line: &Line| line.waiters.first().map(|waiter| waiter.claim);
    assert_eq!((first(&head.line), head.line.waiters.len() <= 1), (first(&whole), true));
    let all = bob.store.head(&key("k"), usize::MAX).await.expect("the request failed");
    assert_eq!((all.line.waiters.len(), all.more_waiters), (whole.waiters.len(), 0));
}

pub(crate) async fn why_reads_only_queues_with_waiters(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    for free in ["a", "b", "c", "k"] {
        alice.holds(&claim(free)).await;
    }
    bob.waits(&claim("k")).await;
    let (chaos, carol) = chaos_client(bench, LASTING_TTL);
    let why = carol.why("a", "").await.expect("the request failed");
    assert_eq!(why.links.len(), 1);
    // A store may also list keys that have no waiters.
    let mut awaited = bob.store.awaited("").await.expect("the request failed");
    assert!(awaited.contains(&key("k")) || !bob.store.guarantees().has(Property::Line));
    awaited.retain(|other| *other != key("a"));
    let guarantees = bob.store.guarantees();
    let notices = usize::from(guarantees.has(Property::Line) && guarantees.has(Property::Counting));
    let expected = 1 + awaited.len() + notices;
    assert_eq!(
        chaos.count(Call::Inspect),
        expected,
        "expected reads of the key, the awaited keys and the notices"
    );
}

pub(crate) async fn a_waiter_is_renewed_only_if_the_store_queues_it(bench: &dyn Bench) {
    let bob = Actor::long_lived(bench).await;
    let hold = claim("k");
    bob.holds(&hold).await;
    let chaos = Chaos::new(bench.handle());
    let ttl = short_ttl(&chaos);
    let mutex = client(Arc::new(chaos.clone()), ttl).mutex("k").expect("invalid mutex");
    let waiting = spawn(async move { mutex.lock().await });
    if chaos.guarantees().has(Property::Line) || chaos.guarantees().lease == LeaseScope::Session {
        soon("a renewal", chaos.arrived(Call::Renew, 1)).await;
    } else {
        // The store does not track the waiter, so a renewal would report the claim as lost.
        // sleep: longer than the TTL, to catch any renewal.
        tokio::time::sleep(ttl * 6 / 5).await;
        soon("a second attempt", chaos.arrived(Call::Enter, 2)).await;
        assert_eq!(chaos.count(Call::Renew), 0, "a waiter without a queue was renewed");
    }
    bob.leave(&hold).await;
    drop(soon("a lock", waiting).await.expect("panicked").expect("failed to lock"));
}
