//! Locking several keys at once. Keys that are locked in one step share a cluster slot.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{AttemptAll, Client, ErrorKind, Guard, Lock, Property, Released, clock};
use leasehold_core::line::Share;
use leasehold_core::{Fence, Left, Together};
use tokio::task::JoinSet;

use crate::Bench;
use crate::actor::{
    Actor, LASTING_TTL, chaos_client, claim, client, key, long_grace_client, renewable_ttl, share,
    sleep_until, soon, spawn, until,
};
use crate::cases::trouble::latest_deadline;
use crate::needs::{Need, lacks};
use leasehold_torture::chaos::{Call, Chaos, Fault};
use leasehold_torture::history::{self, Held};

const KEYS: [&str; 3] = ["{k}/c", "{k}/a", "{k}/b"];

/// The call that enters several keys.
fn enter_call(store: &dyn Store) -> Call {
    if store.guarantees().enters_together { Call::EnterAll } else { Call::Enter }
}

async fn release(guards: Vec<Guard>) {
    for guard in guards {
        assert_eq!(guard.release().await.expect("releases"), Released::Held);
    }
}

async fn assert_nothing_is_left(actor: &Actor) {
    for key in KEYS {
        assert_eq!(actor.line(key).await, (vec![], vec![]), "{key}");
    }
}

async fn until_nothing_is_left(actor: &Actor) {
    for key in KEYS {
        actor.leave(&actor.until_free(key).await.0).await;
    }
}

pub(crate) async fn claims_entered_in_one_step_all_hold_or_none_is_left(bench: &dyn Bench) {
    let actors = [(); 3].map(|()| Actor::long_lived(bench));
    let [alice, bob, carol] = futures::future::join_all(actors).await.try_into().expect("three");
    let mut last = vec![Fence::new(0); 3];
    for _ in 0..2 {
        let claims = KEYS.map(claim);
        let Some(held) = alice.enters_all(&claims).await.expect("answers") else {
            assert_nothing_is_left(&alice).await;
            return lacks(Need::Together);
        };
        let Together::Held(fences) = &held else { panic!("all are free, and yet: {held:?}") };
        assert_eq!(fences.len(), 3);
        for ((claim, fence), last) in claims.iter().zip(fences).zip(&last) {
            let line = bob.inspect(claim.key.as_str()).await;
            let holders: Vec<_> = line.holders.iter().map(|it| (it.claim, it.fence)).collect();
            assert_eq!(holders, [(Some(claim.id), Some(*fence))]);
            assert!(fence > last, "{fence:?} after {last:?}");
        }
        last.clone_from(fences);
        assert_eq!(alice.enters_all(&claims).await.expect("answers"), Some(held), "asked again");
        // Another client's claims on the same keys are rejected without affecting the holder.
        let refused = bob.enters_all(&KEYS.map(claim)).await.expect("answers");
        assert!(matches!(refused, Some(Together::Refused { at: 0, .. })), "{refused:?}");
        for claim in &claims {
            assert_eq!(alice.leave(claim).await, Left::Released);
        }
        assert_nothing_is_left(&bob).await;
    }

    // The last key is held, and another claim waits for it.
    let (hold, waiting) = (claim(KEYS[2]), claim(KEYS[2]));
    bob.holds(&hold).await;
    carol.waits(&waiting).await;
    let claims = KEYS.map(claim);
    for _ in 0..2 {
        match alice.enters_all(&claims).await.expect("answers") {
            Some(Together::Refused { at: 2, ahead }) => {
                assert_eq!(ahead.holder.expect("somebody holds").claim, Some(hold.id));
                assert_eq!((ahead.rank, ahead.foreign), (Some(1), false));
            }
            other => panic!("one is not free, and yet: {other:?}"),
        }
        for free in &KEYS[..2] {
            assert_eq!(bob.line(free).await, (vec![], vec![]), "{free}");
        }
        assert_eq!(bob.line(KEYS[2]).await, (vec![hold.id], vec![waiting.id]));
    }
    for claim in &claims {
        assert_eq!(alice.leave(claim).await, Left::Gone, "there is nothing to leave");
    }
    bob.leave(&hold).await;
    carol.until_held(&waiting).await;
}

/// A retry may find some of its claims granted and one gone. If it is rejected, it must roll back
/// only its new claims.
pub(crate) async fn a_refusal_ends_no_claim_that_was_granted_before(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let claims = KEYS.map(claim);
    let Some(held) = alice.enters_all(&claims).await.expect("answers") else {
        return lacks(Need::Together);
    };
    assert!(matches!(held, Together::Held(_)), "{held:?}");
    let taken = claim(KEYS[1]);
    assert!(bob.store.revoke(&claims[1].key, &claims[1].id).await.expect("answers"));
    let new = bob.holds(&taken).await;
    let refused = alice.enters_all(&claims).await.expect("answers");
    assert!(matches!(refused, Some(Together::Refused { at: 1, .. })), "{refused:?}");
    for (claim, holder) in claims.iter().zip([claims[0].id, taken.id, claims[2].id]) {
        assert_eq!(bob.line(claim.key.as_str()).await, (vec![holder], vec![]));
    }
    // Once the key is free, both the existing and the new claims hold.
    bob.leave(&taken).await;
    let Together::Held(before) = held else { return };
    match alice.enters_all(&claims).await.expect("answers") {
        Some(Together::Held(fences)) => {
            assert_eq!([fences[0], fences[2]], [before[0], before[2]]);
            assert!(fences[1] > new, "{fences:?} after {new:?}");
        }
        other => panic!("all are free or held, and yet: {other:?}"),
    }
}

pub(crate) async fn a_session_that_ended_enters_no_lines_in_one_step(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    alice.close().await;
    match alice.enters_all(&KEYS.map(claim)).await {
        Ok(entered) => {
            assert_eq!(entered, None, "where it is not one step");
            lacks(Need::Together);
        }
        Err(error) => assert_eq!(error.kind(), ErrorKind::SessionEnded, "{error}"),
    }
    assert_nothing_is_left(&bob).await;
}

pub(crate) async fn shares_are_entered_in_one_step_beside_others(bench: &dyn Bench) {
    const MAX: u32 = u32::MAX;
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let reader = || share(KEYS[0], 1, MAX);
    let (reads, waits) = (reader(), share(KEYS[1], 2, 3));
    bob.holds(&reads).await;
    bob.holds(&share(KEYS[1], 2, 3)).await;
    // A second reader, a third semaphore unit, and a free key.
    let fits = [reader(), share(KEYS[1], 1, 3), claim(KEYS[2])];
    match alice.enters_all(&fits).await.expect("answers") {
        None => return lacks(Need::Together),
        Some(Together::Held(fences)) => assert_eq!(fences.len(), 3),
        Some(other) => panic!("all fit, and yet: {other:?}"),
    }
    assert_eq!(bob.line(KEYS[0]).await.0, [reads.id, fits[0].id]);
    let again = alice.enters_all(&fits).await.expect("answers");
    assert!(matches!(again, Some(Together::Held(_))), "{again:?}");
    for claim in &fits {
        assert_eq!(alice.leave(claim).await, Left::Released);
    }

    // The claim would fit, but an earlier claim is waiting for more units.
    bob.waits(&waits).await;
    let refused = alice.enters_all(&[reader(), share(KEYS[1], 1, 3)]).await.expect("answers");
    assert!(matches!(refused, Some(Together::Refused { at: 1, .. })), "{refused:?}");
    assert_eq!(bob.line(KEYS[0]).await.0, [reads.id]);
    // A limit mismatch error names the right key, whatever the order of the claims.
    for claims in [
        [reader(), share(KEYS[1], 1, 5), claim(KEYS[2])],
        [claim(KEYS[2]), reader(), share(KEYS[1], 1, 5)],
    ] {
        let error = alice.enters_all(&claims).await.expect_err("another limit");
        assert_eq!(
            (error.kind(), error.key()),
            (ErrorKind::Disagrees, Some(&key(KEYS[1]))),
            "{error}"
        );
        assert_eq!(bob.line(KEYS[0]).await.0, [reads.id]);
        assert_eq!(bob.line(KEYS[1]).await.1, [waits.id]);
        assert_eq!(bob.line(KEYS[2]).await, (vec![], vec![]));
    }
}

pub(crate) async fn many_locks_through_a_lost_reply_are_the_same_claims(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let call = enter_call(&chaos);
    let bob = Actor::long_lived(bench).await;
    chaos.once(call, Fault::DropReply);
    let guards = soon("all", alice.try_lock_all(mutexes(&alice, &KEYS))).await;
    let guards = guards.expect("answers").expect("they were free");
    assert_eq!(chaos.count(Call::Leave), 0, "the same claims, asked again");
    for guard in &guards {
        let line = bob.inspect(guard.key().as_str()).await;
        assert_eq!((line.holders.len(), line.waiters.len()), (1, 0), "one claim, not two");
        assert_eq!(line.holders[0].fence, Some(guard.fence()), "the fence of the first grant");
    }
    release(guards).await;

    // A rejection whose response was lost leaves nothing behind.
    let hold = claim(KEYS[2]);
    bob.holds(&hold).await;
    chaos.once(call, Fault::DropReply);
    assert!(alice.try_lock_all(mutexes(&alice, &KEYS)).await.expect("answers").is_none());
    bob.leave(&hold).await;
    assert_nothing_is_left(&bob).await;

    // If every response is lost, the caller gets an error and all claims are released.
    chaos.always(call, Fault::DropReply);
    let error = soon("gives up", alice.try_lock_all(mutexes(&alice, &KEYS))).await;
    let error = error.expect_err("no answer");
    assert_eq!(
        (error.kind(), error.effect()),
        (ErrorKind::Unavailable, leasehold::Effect::Unknown)
    );
    chaos.heal();
    until_nothing_is_left(&bob).await;
}

pub(crate) async fn many_locks_that_land_after_their_caller_gave_up_are_left(bench: &dyn Bench) {
    let ttl = renewable_ttl(&*bench.handle(), 8);
    let (chaos, alice) = chaos_client(bench, ttl);
    let call = enter_call(&chaos);
    let bob = Actor::long_lived(bench).await;
    // Another hold keeps the session alive, along with any leaked claim.
    let other = alice.mutex("other").expect("a mutex").lock().await.expect("free");
    let before = chaos.count(call);
    chaos.once(call, Fault::HoldRequest);
    let (locks, client) = (mutexes(&alice, &KEYS), alice.clone());
    let locking = spawn(async move { client.try_lock_all(locks).await });
    soon("it is on its way", chaos.arrived(call, before + 1)).await;
    locking.abort();
    let asked = if call == Call::EnterAll { KEYS.len() } else { 1 };
    soon("the caller left all", chaos.arrived(Call::Leave, asked)).await;
    chaos.let_go();
    soon("it lands", chaos.landed(1)).await;
    // The late claims must disappear within about one TTL, although the session stays alive.
    until_nothing_is_left(&bob).await;
    other.check().expect("the session lives");
}

pub(crate) async fn many_locks_hold_from_before_they_were_asked_for(bench: &dyn Bench) {
    let ttl = renewable_ttl(&*bench.handle(), 12);
    let chaos = Chaos::new(bench.handle());
    let (alice, call) = (long_grace_client(Arc::new(chaos.clone()), ttl), enter_call(&chaos));
    let bob = Actor::long_lived(bench).await;
    let lock_late = async |pause: Duration| {
        let arrived = chaos.count(call);
        chaos.once(call, Fault::HoldReply);
        let (locks, client) = (mutexes(&alice, &KEYS), alice.clone());
        let locking = spawn(async move { client.try_lock_all(locks).await });
        soon("the slow call", chaos.arrived(call, arrived + 1)).await;
        sleep_until(clock::now() + pause).await;
        chaos.let_go();
        soon("an answer", locking).await.expect("no panic")
    };
    let guards = lock_late(alice.timing().renew_every() / 4).await;
    let guards = guards.expect("answers").expect("all are free");
    for guard in &guards {
        let latest = latest_deadline(&chaos, &alice);
        assert!(guard.deadline() <= latest, "{:?} too late", guard.deadline().since(latest));
    }
    release(guards).await;
    // The response arrives after the loss signal would be due, but before the request times out.
    chaos.always(Call::Renew, Fault::Fail);
    let late = lock_late(ttl / 2).await;
    chaos.heal();
    assert_eq!(late.expect_err("too late").kind(), ErrorKind::Unavailable);
    until_nothing_is_left(&bob).await;
}

/// Repeatedly tries overlapping key sets. No key may ever have two holders.
pub(crate) async fn tries_of_many_keys_never_overlap(bench: &dyn Bench) {
    const TURNS: usize = 25;
    let sets = [["{k}/a", "{k}/b"], ["{k}/b", "{k}/c"], ["{k}/c", "{k}/a"], ["{k}/b", "{k}/a"]];
    let clients = [client(bench.handle(), LASTING_TTL), client(bench.handle(), LASTING_TTL)];
    let tasks: JoinSet<_> = sets
        .into_iter()
        .enumerate()
        .map(|(task, set)| {
            let client = clients[task % 2].clone();
            async move {
                let mut holds = Vec::new();
                for _ in 0..TURNS {
                    let tried = client.try_lock_all(mutexes(&client, &set)).await;
                    let Some(guards) = tried.expect("answers") else { continue };
                    hold_for_a_moment(guards, &mut holds).await;
                }
                holds
            }
        })
        .collect();
    let holds = tasks.join_all().await.concat();
    assert!(!holds.is_empty(), "somebody got something");
    history::check(holds).unwrap_or_else(|violation| panic!("{violation}"));
}

/// Holds the keys briefly, releases them, and records the holds.
async fn hold_for_a_moment(guards: Vec<Guard>, holds: &mut Vec<Held>) {
    let from = clock::now();
    tokio::task::yield_now().await;
    for guard in &guards {
        guard.check().expect("still ours");
    }
    for guard in guards {
        let (key, fence, to) = (guard.key().clone(), guard.fence(), clock::now());
        holds.push(Held { share: Share::MUTEX, key, fence, from, to });
        assert_eq!(guard.release().await.expect("releases"), Released::Held);
    }
}

/// Two clients must never both fail by blocking each other. Only a holder may cause a rejection.
pub(crate) async fn of_two_who_try_the_same_keys_one_gets_them(bench: &dyn Bench) {
    let clients = [client(bench.handle(), LASTING_TTL), client(bench.handle(), LASTING_TTL)];
    if !clients[0].store().guarantees().has(Property::Line) {
        // The clients may split the servers' votes.
        return lacks(Need::Line);
    }
    let tried = async |client: &Client, order: [usize; 3]| {
        let locks = mutexes(client, &order.map(|at| KEYS[at]));
        client.try_lock_all(locks).await.expect("answers")
    };
    for round in 0..25 {
        let [one, other] = &clients;
        let (one, other) =
            futures::join!(tried(one, [0, 1, 2]), tried(other, [2, (round + 1) % 2, round % 2]));
        assert_ne!(one.is_some(), other.is_some(), "round {round}");
        for guards in [one, other].into_iter().flatten() {
            release(guards).await;
        }
    }
}

fn mutexes(client: &Client, keys: &[&str]) -> Vec<Lock> {
    keys.iter().map(|key| client.mutex(*key).expect("a mutex")).collect()
}

pub(crate) async fn many_keys_are_locked_all_or_nothing(bench: &dyn Bench) {
    let ((chaos, alice), bob) =
        (chaos_client(bench, LASTING_TTL), client(bench.handle(), LASTING_TTL));
    let keys = ["c", "a", "b"];
    let guards = soon("all", alice.lock_all(mutexes(&alice, &keys))).await.expect("all are free");
    let held: Vec<_> = guards.iter().map(|guard| guard.key().as_str()).collect();
    assert_eq!(held, keys, "in the order in which they were named");
    let refused = bob.try_lock_all(mutexes(&bob, &["x", "b", "y"])).await.expect("answers");
    assert!(refused.is_none());
    for free in ["x", "y"] {
        let line = bob.store().inspect(&key(free)).await.expect("answers");
        assert!(line.holders.is_empty() && line.waiters.is_empty(), "{free} was given back");
    }
    release(guards).await;
    let twice = alice.lock_all(mutexes(&alice, &["a", "b", "a"])).await.expect_err("named twice");
    assert_eq!((twice.kind(), twice.key()), (ErrorKind::Invalid, Some(&key("a"))), "{twice}");
    assert!(alice.lock_all([]).await.expect("nothing to lock").is_empty());

    // If one claim fails, the others are released.
    for call in [Call::Enter, Call::EnterAll] {
        chaos.always(call, Fault::Fail);
    }
    alice.try_lock_all(mutexes(&alice, &keys)).await.expect_err("the store refused one");
    let all = soon("after it", bob.lock_all(mutexes(&bob, &keys))).await.expect("locks");
    release(all).await;
}

pub(crate) async fn when_one_of_many_keys_fails_the_others_are_given_back(bench: &dyn Bench) {
    let ((chaos, alice), bob) =
        (chaos_client(bench, LASTING_TTL), client(bench.handle(), LASTING_TTL));
    let first = bob.mutex("a").expect("a mutex").lock().await.expect("is free");
    let locking = spawn({
        let five = alice.semaphore("b", 5).expect("a semaphore").units(1).expect("units");
        let locks = [alice.mutex("a").expect("a mutex"), five];
        async move { alice.lock_all(locks).await }
    });
    // The second key was free on the first attempt, and has been released again.
    soon("the wait for the first", chaos.arrived(Call::Enter, 1)).await;
    let three = bob.semaphore("b", 3).expect("a semaphore").acquire().await.expect("is free");
    first.release().await.expect("releases");
    let error = soon("the end", locking).await.expect("no panic").expect_err("they disagree");
    assert_eq!((error.kind(), error.key()), (ErrorKind::Disagrees, Some(&key("b"))), "{error}");
    let again = soon("given back", bob.mutex("a").expect("a mutex").lock()).await.expect("locks");
    again.release().await.expect("releases");
    three.release().await.expect("releases");
}

pub(crate) async fn a_wait_for_many_keys_outlasts_trouble(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let keys = ["a", "b"];
    for call in [Call::EnterAll, Call::Enter] {
        chaos.once(call, Fault::Fail);
    }
    release(soon("both", alice.lock_all(mutexes(&alice, &keys))).await.expect("waits on")).await;
}

pub(crate) async fn a_wait_for_many_keys_keeps_no_free_one(bench: &dyn Bench) {
    let [alice, bob] = [client(bench.handle(), LASTING_TTL), client(bench.handle(), LASTING_TTL)];
    let operator = Actor::long_lived(bench).await;
    let last = bob.mutex("c").expect("a mutex").lock().await.expect("is free");
    let (waits, mut waiting) = tokio::sync::watch::channel(false);
    let locks = mutexes(&alice, &["c", "a", "b"]).into_iter().map(move |lock| {
        let waits = waits.clone();
        lock.on_wait(move |_| _ = waits.send_replace(true))
    });
    let locks: Vec<_> = locks.collect();
    let locking = spawn(async move { alice.lock_all(locks).await });
    soon("the wait", waiting.wait_for(|waits| *waits)).await.expect("it waits");
    for free in ["a", "b"] {
        until("a free key", || async { operator.line(free).await.0.is_empty() }).await;
    }
    let refused = bob.attempt_all(mutexes(&bob, &["a", "c", "b"])).await.expect("answers");
    assert!(matches!(&refused, AttemptAll::Refused(busy, _) if *busy == key("c")), "{refused:?}");
    last.release().await.expect("releases");
    release(soon("the end", locking).await.expect("no panic").expect("all are ours")).await;
}

pub(crate) async fn many_keys_in_any_order_do_not_deadlock(bench: &dyn Bench) {
    const TURNS: usize = 5;
    let orders = [["a", "b", "c"], ["c", "b", "a"], ["b", "c", "a"], ["c", "a", "b"]];
    let tasks: JoinSet<_> = orders
        .into_iter()
        .map(|order| {
            let client = client(bench.handle(), LASTING_TTL);
            async move {
                let mut holds = Vec::new();
                for turn in 0..TURNS {
                    // Some turns use two keys.
                    let keys = &order[turn % 2..];
                    let guards = client.lock_all(mutexes(&client, keys)).await.expect("locks");
                    hold_for_a_moment(guards, &mut holds).await;
                }
                holds
            }
        })
        .collect();
    let holds = tasks.join_all().await.concat();
    let keys: BTreeSet<_> = holds.iter().map(|hold| hold.key.clone()).collect();
    assert_eq!(keys.len(), 3);
    history::check(holds).unwrap_or_else(|violation| panic!("{violation}"));
}
