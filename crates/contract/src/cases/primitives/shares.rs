//! Read-write locks and semaphores through the client API. Creating them fails on stores without
//! shared locks.

use std::future::{pending, ready};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use leasehold::{Claimed, Client, ErrorKind, Guard, Released, Wait};
use leasehold_core::Enter;

use crate::Bench;
use crate::actor::{
    Actor, LASTING_TTL, assert_times_out, chaos_client, client, key, revoke_holder, share, soon,
    spawn, until,
};
use crate::needs;
use leasehold_torture::chaos::{Call, Fault};

const MAX: u32 = u32::MAX;

async fn held(what: &str, guard: impl Future<Output = leasehold::Result<Guard>>) -> Guard {
    soon(what, guard).await.unwrap_or_else(|error| panic!("{what}: {error}"))
}

/// Waits until the key has this many holders and waiters.
async fn line_is(client: &Client, on: &str, holders: usize, waiters: usize) {
    until(&format!("{holders} holders and {waiters} waiters of {on:?}"), || async {
        let line = client.store().inspect(&key(on)).await.expect("answers");
        (line.holders.len(), line.waiters.len()) == (holders, waiters)
    })
    .await;
}

pub(crate) async fn a_client_of_a_store_that_does_not_count_is_told_at_once(bench: &dyn Bench) {
    let counting = needs::counting(bench).await;
    let client = client(bench.handle(), LASTING_TTL);
    // A semaphore of one is a mutex, which every store supports.
    let one = client.semaphore("one", 1).expect("a mutex by another name");
    held("the one unit", one.acquire()).await.release().await.expect("releases");
    for limit in [0, MAX] {
        let error = client.semaphore("k", limit).expect_err("no limit of a semaphore");
        let kinds = [ErrorKind::Invalid, ErrorKind::Unsupported];
        assert!(kinds.contains(&error.kind()), "{error}");
    }
    for units in [0, 2, MAX] {
        let error = one.units(units).expect_err("more than there are, or nothing");
        assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    }
    if counting {
        assert_eq!(client.semaphore("k", MAX - 1).expect("the largest").limit(), MAX - 1);
    }
}

pub(crate) async fn readers_share_and_a_waiting_writer_is_not_overtaken(bench: &dyn Bench) {
    let [alice, bob] = [client(bench.handle(), LASTING_TTL), client(bench.handle(), LASTING_TTL)];
    let [ours, theirs] = [alice.rwlock("k").expect("a lock"), bob.rwlock("k").expect("a lock")];
    let one = held("a reader", ours.read()).await;
    let two = held("another", theirs.read()).await;
    assert!(theirs.try_write().await.expect("answers").is_none(), "readers are there");
    let writing = spawn({
        let theirs = theirs.clone();
        async move { theirs.write().await }
    });
    line_is(&alice, "k", 2, 1).await;
    assert!(ours.try_read().await.expect("answers").is_none(), "a writer came before");
    let fences = one.fence().max(two.fence());
    assert_eq!(one.release().await.expect("releases"), Released::Held);
    assert_eq!(two.release().await.expect("releases"), Released::Held);
    let writer = held("the writer", async { writing.await.expect("no panic") }).await;
    assert!(writer.fence() > fences, "a writer's fence exceeds its readers'");
    assert!(ours.try_read().await.expect("answers").is_none());
    assert!(ours.try_write().await.expect("answers").is_none());
    let fence = writer.fence();
    assert_eq!(writer.release().await.expect("releases"), Released::Held);
    let next = held("a reader after it", ours.read()).await;
    assert!(next.fence() > fence);
}

pub(crate) async fn a_writer_downgrades_without_a_gap(bench: &dyn Bench) {
    let alice = client(bench.handle(), LASTING_TTL);
    let ours = alice.rwlock("k").expect("a lock");
    let guard = held("the writer", ours.write()).await;
    assert_eq!(guard.units(), MAX);
    let fence = guard.fence();
    let later = |write: bool| {
        // Use a new client, because one client's tasks would queue locally rather than in the
        // store.
        let theirs = client(bench.handle(), LASTING_TTL).rwlock("k").expect("a lock");
        spawn(async move { if write { theirs.write().await } else { theirs.read().await } })
    };
    let reading = later(false);
    line_is(&alice, "k", 1, 1).await;
    let writing = later(true);
    line_is(&alice, "k", 1, 2).await;
    soon("the downgrade", guard.downgrade()).await.expect("downgrades");
    soon("the downgrade again", guard.downgrade()).await.expect("is one already");
    assert_eq!((guard.units(), guard.fence()), (1, fence));
    let reader = held("the reader beside it", async { reading.await.expect("no panic") }).await;
    guard.check().expect("holds on");
    line_is(&alice, "k", 2, 1).await;
    assert!(ours.try_read().await.expect("answers").is_none(), "the writer came before");
    assert_eq!(guard.release().await.expect("releases"), Released::Held);
    line_is(&alice, "k", 1, 1).await;
    assert_eq!(reader.release().await.expect("releases"), Released::Held);
    let writer = held("the writer at last", async { writing.await.expect("no panic") }).await;
    assert!(writer.fence() > fence);
    writer.release().await.expect("releases");

    let mutex = held("a mutex", alice.mutex("m").expect("a mutex").lock()).await;
    let error = mutex.downgrade().await.expect_err("there is nothing to share");
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    assert_eq!(mutex.release().await.expect("releases"), Released::Held);
}

pub(crate) async fn a_downgrade_whose_reply_got_lost_is_one(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let bob = client(bench.handle(), LASTING_TTL);
    let guard = held("the writer", alice.rwlock("k").expect("a lock").write()).await;
    chaos.once(Call::Amend, Fault::DropReply);
    soon("the downgrade", guard.downgrade()).await.expect("asks again");
    assert_eq!(chaos.count(Call::Amend), 2);
    let reader = bob.rwlock("k").expect("a lock").try_read().await.expect("answers");
    assert!(reader.is_some(), "it reads on, and so may others");
    assert_eq!(guard.release().await.expect("releases"), Released::Held);
}

pub(crate) async fn a_downgrade_after_the_loss_says_lost(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    // The guard is not notified of the loss, so the downgrade discovers it.
    chaos.always(Call::Disturbed, Fault::Freeze);
    let guard = held("the writer", alice.rwlock("k").expect("a lock").write()).await;
    let operator = Actor::long_lived(bench).await;
    revoke_holder(&*operator.store, "k").await;
    let other = share("k", MAX, MAX);
    operator.holds(&other).await;
    let error = soon("the downgrade", guard.downgrade()).await.expect_err("it is another's");
    assert_eq!(error.kind(), ErrorKind::Lost, "{error}");
    assert_eq!(guard.check().expect_err("and is known to be lost").kind(), ErrorKind::Lost);
    soon("the signal", guard.lost()).await;
    let late = operator.enter(&share("k", 1, MAX), Enter::Try).await.expect("answers");
    assert!(!matches!(late, leasehold_core::Place::Held(_)), "the other writer is alone");
}

pub(crate) async fn a_note_changes_under_a_guard(bench: &dyn Bench) {
    let alice = client(bench.handle(), LASTING_TTL);
    let guard = held("a reader", alice.rwlock("k").expect("a lock").write()).await;
    guard.set_note("10.0.0.1").await.expect("changes");
    guard.downgrade().await.expect("downgrades");
    let line = alice.store().inspect(&key("k")).await.expect("answers");
    assert_eq!(line.holders[0].note.as_str(), "10.0.0.1", "the downgrade keeps the note");
    guard.set_note("10.0.0.2").await.expect("changes");
    let line = alice.store().inspect(&key("k")).await.expect("answers");
    assert_eq!((line.holders[0].note.as_str(), line.holders[0].units), ("10.0.0.2", 1));
    let error = guard.set_note("a\0b").await.expect_err("NUL");
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    assert_eq!(guard.release().await.expect("releases"), Released::Held);
}

pub(crate) async fn a_semaphore_lets_in_its_limit_and_names_another(bench: &dyn Bench) {
    let [alice, bob] = [client(bench.handle(), LASTING_TTL), client(bench.handle(), LASTING_TTL)];
    let three = alice.semaphore("k", 3).expect("a semaphore");
    let [one, two] =
        [three.acquire().await.expect("free"), three.acquire_many(2).await.expect("free")];
    assert!(bob.semaphore("k", 3).expect("made").try_acquire().await.expect("answers").is_none());
    let five = bob.semaphore("k", 5).expect("a semaphore");
    for refused in [five.acquire().await.map(drop), five.try_acquire().await.map(drop)] {
        let error = refused.expect_err("they have to agree");
        assert_eq!(error.kind(), ErrorKind::Disagrees, "{error}");
        let said = error.to_string();
        assert!(said.contains("with 3 slots") && said.contains("with 5 slots"), "{said}");
    }
    let error = bob.mutex("k").expect("a mutex").try_lock().await.expect_err("nor is it a mutex");
    assert_eq!(error.kind(), ErrorKind::Disagrees, "{error}");
    one.release().await.expect("releases");
    two.release().await.expect("releases");
    let all = five.acquire_many(5).await.expect("those with the old limit have finished");
    assert_eq!(all.units(), 5);
    all.release().await.expect("releases");
}

pub(crate) async fn locking_again_inside_a_run_is_an_error_and_not_a_hang(bench: &dyn Bench) {
    let alice = client(bench.handle(), LASTING_TTL);
    let lock = alice.mutex("k").expect("a mutex");
    let inside = lock.run(async |_guard| {
        let error = lock.lock().await.expect_err("it would wait for itself");
        assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
        assert!(error.to_string().contains("re-entrant"), "{error}");
        // This hold cannot deadlock a `try_lock`, a lock on another key, or another task.
        assert!(lock.try_lock().await.expect("answers").is_none());
        let other = alice.mutex("other").expect("a mutex");
        let free = other.run(async |_| other.key().clone()).await.expect("another key");
        let elsewhere = spawn({
            let lock = lock.clone();
            async move { assert_times_out(&lock).await }
        });
        elsewhere.await.expect("no panic");
        let theirs = client(bench.handle(), LASTING_TTL).mutex("k").expect("a mutex");
        assert_times_out(&theirs).await;
        free
    });
    assert_eq!(soon("the run", inside).await.expect("runs"), key("other"));
    held("after the run", lock.lock()).await.release().await.expect("releases");
    if needs::counting(bench).await {
        let shelf = alice.semaphore("shelf", 3).expect("a semaphore");
        let two = shelf.units(2).expect("units");
        let inside = two.run(async |_guard| {
            let third = held("the third unit", shelf.acquire()).await;
            let error = two.lock().await.expect_err("there are never that many");
            assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
            third.release().await.expect("releases")
        });
        assert_eq!(soon("the run", inside).await.expect("runs"), Released::Held);
        // A mutex is equivalent to a writer, so it also blocks readers of the same key.
        let lock = alice.rwlock("rw").expect("a lock");
        let mutex = alice.mutex("rw").expect("a mutex");
        let inside = mutex.run(async |_guard| lock.read().await.expect_err("behind itself").kind());
        assert_eq!(soon("the run", inside).await.expect("runs"), ErrorKind::Invalid);
        let inside = lock.writer().run(async |guard| {
            lock.read().await.expect_err("behind itself");
            guard.downgrade().await.expect("downgrades");
            held("beside itself", lock.read()).await.release().await.expect("releases");
        });
        soon("the run", inside).await.expect("runs");
    }
}

pub(crate) async fn a_task_that_waits_for_itself_is_warned_and_no_other_is(bench: &dyn Bench) {
    let alice = client(bench.handle(), LASTING_TTL);
    let warned = Arc::new(AtomicU32::new(0));
    let lock = alice.mutex("k").expect("a mutex").on_wait({
        let warned = Arc::clone(&warned);
        move |wait| {
            warned.fetch_add(u32::from(matches!(wait, Wait::BehindItself(_))), Ordering::SeqCst);
        }
    });
    let wait = Duration::from_secs(1);
    let task = spawn(async move {
        let guard = held("free", lock.lock()).await;
        let other = lock.clone();
        let elsewhere = spawn(async move { other.lock_within(wait).await.map(drop) });
        let error = elsewhere.await.expect("no panic").expect_err("it is held");
        assert_eq!(error.kind(), ErrorKind::TimedOut, "{error}");
        assert_eq!(warned.load(Ordering::SeqCst), 0, "another task waits for this one");
        let error = lock.lock_within(wait).await.expect_err("it waits for itself");
        assert_eq!(error.kind(), ErrorKind::TimedOut, "{error}");
        assert_eq!(warned.load(Ordering::SeqCst), 1);
        guard.release().await.expect("releases")
    });
    assert_eq!(soon("the task", task).await.expect("no panic"), Released::Held);
}

pub(crate) async fn the_number_of_stored_slots_changes_while_they_are_held(bench: &dyn Bench) {
    let [alice, bob] = [client(bench.handle(), LASTING_TTL), client(bench.handle(), LASTING_TTL)];
    let [ours, theirs] = [alice.slots("k").expect("slots"), bob.slots("k").expect("slots")];
    assert_eq!(ours.get().await.expect("answers"), None);
    let error = ours.acquire().await.expect_err("nobody has said how many there are");
    assert_eq!((error.kind(), error.key()), (ErrorKind::Invalid, Some(&key("k"))), "{error}");
    for number in [0, leasehold::Slots::MAX + 1] {
        let error = ours.set(number).await.expect_err("no number of slots");
        assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    }
    ours.set(2).await.expect("is written down");
    assert_eq!(theirs.get().await.expect("answers"), Some(2));
    let error = theirs.units(3).try_lock().await.expect_err("more than there are");
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    let [one, two] = [held("one", ours.acquire()).await, held("two", theirs.acquire()).await];
    assert!(theirs.try_acquire().await.expect("answers").is_none(), "two of two are held");

    theirs.set(4).await.expect("is written down");
    assert!(theirs.try_acquire().await.expect("answers").is_none(), "nobody who holds is cut off");
    one.check().expect("held");
    let error = one.downgrade().await.expect_err("a part stays what it is");
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    one.release().await.expect("releases");
    let [three, four] =
        [held("a fourth", ours.acquire()).await, held("one", theirs.acquire()).await];
    assert!(ours.try_acquire().await.expect("answers").is_none(), "a half and two fourths");

    ours.set(1).await.expect("is written down");
    let alone = spawn(async move { theirs.acquire().await });
    line_is(&alice, "k", 3, 1).await;
    for guard in [two, three] {
        assert_eq!(guard.release().await.expect("releases"), Released::Held);
    }
    line_is(&alice, "k", 1, 1).await;
    assert_eq!(four.release().await.expect("releases"), Released::Held);
    let alone = soon("alone", alone).await.expect("no panic").expect("granted");
    assert!(alice.mutex("k").expect("a mutex").try_lock().await.expect("answers").is_none());
    alone.release().await.expect("releases");
}

pub(crate) async fn a_wait_for_stored_slots_outlasts_trouble(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let slots = alice.slots("k").expect("slots");
    slots.set(1).await.expect("is written down");
    let told = Arc::new(AtomicU32::new(0));
    let count = Arc::clone(&told);
    let one = slots.units(1).on_wait(move |wait| {
        count.fetch_add(u32::from(matches!(wait, Wait::Trouble(_))), Ordering::SeqCst);
    });
    chaos.once(Call::Read, Fault::Fail);
    let guard = held("a slot", one.lock()).await;
    assert_eq!(told.load(Ordering::SeqCst), 1, "the caller hears of the trouble");
    guard.release().await.expect("releases");
    chaos.once(Call::Read, Fault::Fail);
    let both = [one.clone(), alice.mutex("other").expect("a mutex")];
    for guard in soon("both", alice.lock_all(both)).await.expect("waits on") {
        guard.release().await.expect("releases");
    }
    chaos.once(Call::Read, Fault::Fail);
    let error = one.try_lock().await.expect_err("a try does not wait");
    assert!(error.is_transient(), "{error}");
}

pub(crate) async fn a_new_number_of_stored_slots_reaches_the_waiters(bench: &dyn Bench) {
    let [alice, bob] = [client(bench.handle(), LASTING_TTL), client(bench.handle(), LASTING_TTL)];
    let (slots, lock) = (alice.slots("k").expect("slots"), bob.slots("k").expect("slots").units(1));
    slots.set(1).await.expect("is written down");
    let lock = lock.fail_on_outdated_place();
    let first = held("the only slot", slots.acquire()).await;
    let claimed = bob.claim(&lock, None, ready(())).await.expect("answers");
    let Claimed::Waiting(place, ..) = claimed else { panic!("{claimed:?}") };
    let operator = async {
        line_is(&alice, "k", 1, 3).await;
        slots.set(2).await.expect("is written down");
        let error = bob.claim(&lock, Some(place.clone()), pending()).await.expect_err("outdated");
        assert_eq!(error.kind(), ErrorKind::Lost, "{error}");
        bob.release(&place).await.expect("answers");
        until("both waiters ask for a half", || async {
            let line = alice.store().inspect(&key("k")).await.expect("answers");
            line.waiters.iter().map(|waiter| waiter.units).eq([MAX / 2; 2])
        })
        .await;
        first.release().await.expect("releases");
    };
    let all = async { tokio::join!(lock.lock(), bob.claim(&lock, None, pending()), operator) };
    let (guard, claimed, ()) = soon("two holders", Box::pin(all)).await;
    assert!(guard.is_ok() && matches!(claimed, Ok(Claimed::Held(..))), "{guard:?} {claimed:?}");
    assert!(slots.try_acquire().await.expect("answers").is_none(), "two of two are held");
}
