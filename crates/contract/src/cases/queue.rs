//! Tasks that share a client and want the same key queue locally. They pass the lock to each other
//! if the store can reserve fencing tokens.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use leasehold::internal::Contention;
use leasehold::{Client, Lock, Property, Released, clock};
use leasehold_core::line::Share;
use leasehold_core::{Claim, Fence, Left};
use tokio::sync::Notify;
use tokio::task::JoinSet;

use crate::Bench;
use crate::actor::{
    Actor, LASTING_TTL, claim, client, key, revoke_holder, share, soon, spawn, until,
};
use crate::needs::{Need, lacks};
use leasehold_torture::chaos::{Call, Chaos};
use leasehold_torture::history::{self, Held};

/// Acquires the lock `turns` times and returns the holds.
pub(super) async fn take_turns(lock: Lock, turns: usize) -> Vec<Held> {
    let mut holds = Vec::new();
    for _ in 0..turns {
        let guard = lock.lock().await.expect("failed to lock");
        let from = clock::now();
        tokio::task::yield_now().await;
        guard.check().expect("the lock should be held");
        let (fence, to) = (guard.fence(), clock::now());
        assert_eq!(guard.release().await.expect("failed to release"), Released::Held);
        holds.push(Held { key: key("k"), share: Share::MUTEX, fence, from, to });
    }
    holds
}

pub(crate) async fn tasks_of_one_client_hold_one_at_a_time(bench: &dyn Bench) {
    const TASKS: usize = 25;
    const TURNS: usize = 20;
    let chaos = Chaos::new(bench.handle());
    // Long enough for many turns, even if a slow disk delays each fencing token.
    let quantum = Duration::from_secs(1);
    let builder = Client::builder().shared_store(Arc::new(chaos.clone()));
    let alice = builder.ttl(LASTING_TTL).quantum(quantum).build().expect("invalid client");
    let bob = client(bench.handle(), LASTING_TTL);
    let mut tasks = JoinSet::new();
    for _ in 0..TASKS {
        let mutex = alice.mutex("k").expect("invalid mutex");
        tasks.spawn(take_turns(mutex, TURNS));
    }
    let other = take_turns(bob.mutex("k").expect("invalid mutex"), TURNS);
    let mut holds = soon("the other client", other).await;
    holds.extend(soon("the tasks", tasks.join_all()).await.into_iter().flatten());
    assert_eq!(holds.len(), (TASKS + 1) * TURNS);
    history::check(holds).unwrap_or_else(|violation| panic!("{violation}"));
    if alice.store().guarantees().reserves {
        let (asked, turns) = (chaos.count(Call::Enter), TASKS * TURNS);
        assert!(asked < turns / 2, "{asked} requests for {turns} acquisitions");
    }
}

pub(crate) async fn a_thousand_waiting_tasks_share_one_claim(bench: &dyn Bench) {
    const TASKS: usize = 1000;
    let (alice, bob) = (client(bench.handle(), LASTING_TTL), Actor::long_lived(bench).await);
    let hold = claim("k");
    let fence = bob.holds(&hold).await;
    let (notify, mut order) = tokio::sync::mpsc::unbounded_channel();
    let mut tasks = JoinSet::new();
    for task in 0..TASKS {
        let (mutex, notify) = (alice.mutex("k").expect("invalid mutex"), notify.clone());
        tasks.spawn(async move {
            let guard = mutex.lock().await.expect("failed to lock");
            notify.send((task, guard.fence())).expect("the receiver was dropped");
        });
        // Poll each task before spawning the next, to fix their order.
        tokio::task::yield_now().await;
    }
    // If the store has no queue, the client polls and is not listed as a waiter.
    let waiters = usize::from(alice.store().guarantees().has(Property::Line));
    until("one claim is queued", || async { bob.line("k").await.1.len() == waiters }).await;
    let free = alice.mutex("free").expect("invalid mutex");
    drop(soon("another key", free.lock()).await.expect("the lock should be free"));
    assert_eq!(bob.line("k").await, (vec![hold.id], bob.line("k").await.1));
    assert_eq!(bob.leave(&hold).await, Left::Released);
    let mut served = vec![];
    for _ in 0..TASKS {
        served.push(soon("the next task", order.recv()).await.expect("the channel closed"));
    }
    soon("the tasks", tasks.join_all()).await;
    let fences: Vec<Fence> = served.iter().map(|(_, fence)| *fence).collect();
    assert!(fences[0] > fence && fences.is_sorted_by(|a, b| a < b), "{fences:?}");
}

pub(crate) async fn other_clients_see_callers_in_a_local_queue(bench: &dyn Bench) {
    let (alice, bob) = (client(bench.handle(), LASTING_TTL), client(bench.handle(), LASTING_TTL));
    let _held = bob.mutex("k").expect("invalid mutex").lock().await.expect("failed to lock");
    let mut tasks = JoinSet::new();
    for _ in 0..12 {
        let mutex = alice.mutex("k").expect("invalid mutex");
        tasks.spawn(async move { mutex.lock().await });
    }
    let (store, key) = (bob.store().as_ref(), key("k"));
    until("all callers are reported", || async {
        let line = store.inspect(&key).await.expect("the request failed");
        let callers = Contention::read(store).await.callers(&key, &line);
        matches!(&callers[..], [only] if only.count == 12 && only.owner.as_str() == alice.owner())
    })
    .await;
    tasks.shutdown().await;
    alice.close().await.expect("failed to close");
    until("the report is removed", || async {
        Contention::read(store).await.queued(&key).is_none()
    })
    .await;
}

pub(crate) async fn a_busy_client_does_not_starve_others(bench: &dyn Bench) {
    let [alice, bob] = [client(bench.handle(), LASTING_TTL), client(bench.handle(), LASTING_TTL)];
    let is_over = Arc::new(AtomicBool::new(false));
    let mut tasks = JoinSet::new();
    for _ in 0..8 {
        let (mutex, is_over) = (alice.mutex("k").expect("invalid mutex"), Arc::clone(&is_over));
        tasks.spawn(async move {
            while !is_over.load(Ordering::Acquire) {
                drop(mutex.lock().await.expect("failed to lock"));
            }
        });
    }
    let mutex = bob.mutex("k").expect("invalid mutex");
    for _ in 0..5 {
        drop(soon("the other client", mutex.lock()).await.expect("failed to lock"));
    }
    is_over.store(true, Ordering::Release);
    soon("the tasks", tasks.join_all()).await;
}

pub(crate) async fn a_client_keeps_a_hold_while_no_other_client_waits(bench: &dyn Bench) {
    let (chaos, quantum) = (Chaos::new(bench.handle()), Duration::from_millis(400));
    let builder = Client::builder().shared_store(Arc::new(chaos.clone()));
    let alice = builder.ttl(LASTING_TTL).quantum(quantum).build().expect("invalid client");
    let guarantees = alice.store().guarantees();
    if !guarantees.has(Property::Line) {
        return lacks(Need::Line);
    }
    if !guarantees.reserves {
        return lacks(Need::Reserves);
    }
    let is_over = Arc::new(AtomicBool::new(false));
    let mut tasks = JoinSet::new();
    for _ in 0..3 {
        let (mutex, is_over) = (alice.mutex("k").expect("invalid mutex"), Arc::clone(&is_over));
        tasks.spawn(async move {
            while !is_over.load(Ordering::Acquire) {
                let guard = mutex.lock().await.expect("failed to lock");
                // sleep: some stores reserve 256 tokens per hold, which must last several quanta.
                tokio::time::sleep(quantum / 20).await;
                drop(guard);
            }
        });
    }
    // Releasing after each quantum would show up as further `enter` requests.
    let lasts = async {
        let mut asked = 0;
        while asked == 0 || chaos.count(Call::Enter) > asked {
            asked = chaos.count(Call::Enter);
            // sleep: the passage of time is under test.
            tokio::time::sleep(quantum * 2).await;
        }
    };
    soon("a hold that lasts for two quanta", lasts).await;
    let mutex = client(bench.handle(), LASTING_TTL).mutex("k").expect("invalid mutex");
    drop(soon("the other client", mutex.lock()).await.expect("failed to lock"));
    is_over.store(true, Ordering::Release);
    soon("the tasks", tasks.join_all()).await;
}

pub(crate) async fn a_key_is_awaited_while_a_claim_is_queued(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let (name, [hold, next]) = (key("k"), [claim("k"), claim("k")]);
    let is_awaited = async || {
        let looking = alice.store.is_awaited(&name);
        soon("the waiter check", looking).await.expect("the request failed")
    };
    // A store without a queue may not know that there are no waiters.
    let unknown = !alice.store.guarantees().has(Property::Line);
    assert!(unknown || !is_awaited().await, "the key is free");
    alice.holds(&hold).await;
    assert!(unknown || !is_awaited().await, "the key has no waiters");
    bob.waits(&next).await;
    assert!(is_awaited().await, "the waiter was missed");
    bob.leave(&next).await;
    assert!(unknown || !is_awaited().await, "the waiter has left");
    if !alice.store.guarantees().has(Property::Counting) {
        return;
    }
    alice.leave(&hold).await;
    let [first, second, third] = [(); 3].map(|()| share("k", 1, 2));
    alice.holds(&first).await;
    alice.holds(&second).await;
    bob.waits(&third).await;
    assert!(is_awaited().await, "the waiter behind two holds was missed");
}

pub(crate) async fn a_loss_is_signalled_only_to_the_current_task(bench: &dyn Bench) {
    let builder = Client::builder().shared_store(bench.handle()).ttl(LASTING_TTL);
    // A long quantum ensures a local hand-over even on a slow machine.
    let alice = builder.quantum(Duration::from_mins(1)).build().expect("invalid client");
    let mutex = alice.mutex("k").expect("invalid mutex");
    let first = mutex.lock().await.expect("failed to lock");
    let first_signal = first.cancellation();
    let waiting = spawn(async move { mutex.lock().await });
    tokio::task::yield_now().await;
    assert_eq!(first.release().await.expect("failed to release"), Released::Held);
    let second =
        soon("the second task", waiting).await.expect("failed to finish").expect("failed to lock");
    revoke_holder(&*bench.handle(), "k").await;
    soon("the loss", second.lost()).await;
    assert_eq!(second.release().await.expect("the request failed"), Released::Lost);
    assert!(!first_signal.is_cancelled(), "the previous holder was notified");
}

pub(crate) async fn cancelled_tasks_do_not_block_the_queue(bench: &dyn Bench) {
    let alice = client(bench.handle(), LASTING_TTL);
    let mutex = alice.mutex("k").expect("invalid mutex");
    for round in 0..20 {
        let guard = soon("the lock", mutex.lock()).await.expect("failed to lock");
        let waiting: Vec<_> = (0..10)
            .map(|_| {
                let mutex = mutex.clone();
                spawn(async move { mutex.lock().await.map(drop) })
            })
            .collect();
        for _ in 0..round {
            tokio::task::yield_now().await;
        }
        // Some tasks cancel before the release, and others during the hand-over.
        waiting.iter().step_by(3).for_each(tokio::task::JoinHandle::abort);
        drop(guard);
        waiting.iter().skip(1).step_by(3).for_each(tokio::task::JoinHandle::abort);
        for task in waiting {
            match soon("a task", task).await {
                Ok(outcome) => outcome.expect("failed to lock"),
                Err(error) => assert!(error.is_cancelled(), "{error}"),
            }
        }
    }
    let bob = Actor::long_lived(bench).await;
    bob.until_free("k").await;
}

pub(crate) async fn a_cancelled_task_passes_its_position_to_the_next(bench: &dyn Bench) {
    let [alice, carol] = [client(bench.handle(), LASTING_TTL), client(bench.handle(), LASTING_TTL)];
    let bob = Actor::long_lived(bench).await;
    if !alice.store().guarantees().has(Property::Line) {
        return lacks(Need::Line);
    }
    let hold = claim("k");
    bob.holds(&hold).await;
    let wait = |client: &Client, notify: &Arc<Notify>| {
        let notify = Arc::clone(notify);
        let mutex = client.mutex("k").expect("invalid mutex").on_wait(move |_| notify.notify_one());
        spawn(async move { mutex.lock().await })
    };
    let [others, notify] = [(); 2].map(|()| Arc::new(Notify::new()));
    let in_line = async |what: &str, waiters: usize| {
        until(what, || async { bob.line("k").await.1.len() == waiters }).await;
    };
    let first = wait(&alice, &others);
    in_line("the first task is queued", 1).await;
    let other = wait(&carol, &others);
    in_line("the other client is queued", 2).await;
    let second = wait(&alice, &notify);
    soon("the second task waits in the queue", notify.notified()).await;
    first.abort();
    assert!(first.await.expect_err("it was cancelled").is_cancelled());
    assert_eq!(bob.leave(&hold).await, Left::Released);
    let guard =
        soon("the second task", second).await.expect("failed to finish").expect("failed to lock");
    assert!(!other.is_finished(), "the other client overtook the task");
    drop(guard);
    drop(soon("the other client", other).await.expect("failed to finish").expect("failed to lock"));
}

pub(crate) async fn reserved_fences_lie_between_the_grants_around_them(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [hold, next] = [claim("k"), claim("k")];
    let reserve = async |actor: &Actor, of: &Claim, count: u32| {
        let count = NonZeroU32::new(count).expect("zero count");
        let reserving = actor.store.reserve(&actor.session, of, count);
        soon("reserve", reserving).await.expect("the request failed")
    };
    let granted = alice.holds(&hold).await;
    if !alice.store.guarantees().reserves {
        assert_eq!(reserve(&alice, &hold, 1).await, None);
        return lacks(Need::Reserves);
    }
    bob.waits(&next).await;
    assert_eq!(reserve(&bob, &next, 3).await, None, "the claim is not a holder");
    // A store with a fixed block of tokens per hold returns all of them at once.
    let (mut last, mut all) = (granted, false);
    for wanted in [1, 7, 8192] {
        let fences = reserve(&alice, &hold, wanted).await;
        assert!(all || fences.is_some(), "a holder could not reserve tokens");
        let Some(fences) = fences else { break };
        all |= fences.count.get() > wanted;
        assert!(fences.first > last, "{fences:?} after {last}");
        last = fences.last();
    }
    assert_eq!(alice.leave(&hold).await, Left::Released);
    assert!(bob.until_held(&next).await > last);
    assert_eq!(reserve(&alice, &hold, 1).await, None, "the hold was released");
    assert_eq!(bob.leave(&next).await, Left::Released);
    let (_, fence) = alice.until_free("k").await;
    assert!(fence > last, "{fence} after {last}");
}
