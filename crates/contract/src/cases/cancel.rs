//! Cancel safety: any future may be dropped at any await point.

use std::future::pending;
use std::task::Poll;
use std::thread;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt as _};
use leasehold_core::{Claim, Enter, Left, Place};
use tokio::sync::oneshot;
use tokio::task::unconstrained;

use crate::Bench;
use crate::actor::{Actor, LASTING_TTL, claim, is_lost, key, soon, spawn, terms};

/// More polls than any call here needs.
const MAX_POLLS: usize = 12;

/// Polls `future` at most `polls` times and then drops it, or drops it earlier if it stays pending
/// for too long.
pub(super) async fn dropped_after<F: Future>(polls: usize, future: F) -> Option<F::Output> {
    let mut left = polls;
    let polled = async {
        tokio::pin!(future);
        std::future::poll_fn(|context| {
            if left == 0 {
                return Poll::Ready(None);
            }
            left -= 1;
            match future.as_mut().poll(context) {
                Poll::Ready(output) => Poll::Ready(Some(output)),
                // Drop the future at exactly this await point.
                Poll::Pending if left == 0 => Poll::Ready(None),
                Poll::Pending => Poll::Pending,
            }
        })
        .await
    };
    tokio::time::timeout(Duration::from_millis(50), polled).await.unwrap_or(None)
}

pub(crate) async fn rule_6_a_dropped_enter_is_undone_by_a_leave(bench: &dyn Bench) {
    let [alice, bob] = [Actor::short_lived(bench).await, Actor::long_lived(bench).await];
    for enter in [Enter::Try, Enter::Wait] {
        for polls in 0..MAX_POLLS {
            let k = format!("{enter:?} {polls}");
            let attempt = claim(&k);
            dropped_after(polls, alice.store.enter(&alice.session, &attempt, enter)).await;
            alice.leave(&attempt).await;
            // The key is free immediately, or within one TTL if the `leave` overtook the `enter`.
            bob.until_free(&k).await;
        }
    }
}

pub(crate) async fn rule_6_a_dropped_enter_alone_lasts_one_ttl_at_most(bench: &dyn Bench) {
    let bob = &Actor::long_lived(bench).await;
    // Each waits out a lease, so run them concurrently. `FuturesUnordered` only polls woken
    // futures.
    let dropped = (0..4).map(|polls| async move {
        let alice = Actor::short_lived(bench).await;
        let k = format!("{polls}");
        let attempt = claim(&k);
        dropped_after(polls, alice.store.enter(&alice.session, &attempt, Enter::Wait)).await;
        // No release and no renewal, as if the process had crashed.
        bob.until_free(&k).await;
    });
    let mut dropped: FuturesUnordered<_> = dropped.collect();
    while dropped.next().await.is_some() {}
}

pub(crate) async fn a_dropped_enter_can_be_retried(bench: &dyn Bench) {
    let alice = Actor::long_lived(bench).await;
    for polls in 0..MAX_POLLS {
        let k = format!("{polls}");
        let hold = claim(&k);
        let first = alice.store.enter(&alice.session, &hold, Enter::Wait);
        let first = dropped_after(polls, first).await;
        let fence = alice.until_held(&hold).await;
        if let Some(answer) = first {
            assert_eq!(
                answer.expect("the request failed"),
                Place::Held(fence),
                "the retry got a new grant"
            );
        }
        assert_eq!(alice.line(&k).await, (vec![hold.id], vec![]), "duplicate claim");
        assert_eq!(alice.leave(&hold).await, Left::Released);
    }
}

pub(crate) async fn a_dropped_leave_can_be_retried(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    for polls in 0..MAX_POLLS {
        let k = format!("{polls}");
        let hold = claim(&k);
        alice.holds(&hold).await;
        dropped_after(polls, alice.store.leave(&alice.session, &hold)).await;
        alice.leave(&hold).await;
        assert_eq!(alice.leave(&hold).await, Left::Gone);
        bob.holds(&claim(&k)).await;
    }
}

pub(crate) async fn a_dropped_wait_does_not_lose_the_next_wakeup(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    for polls in 0..MAX_POLLS {
        let k = format!("{polls}");
        let [hold, waiter] = [claim(&k), claim(&k)];
        alice.holds(&hold).await;
        bob.waits(&waiter).await;
        dropped_after(polls, bob.woken(&waiter)).await;
        assert_eq!(alice.leave(&hold).await, Left::Released);
        bob.woken(&waiter).await;
        bob.until_held(&waiter).await;
    }
}

pub(crate) async fn other_dropped_calls_leave_the_store_usable(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let hold = claim("k");
    let roll: Vec<Claim> = vec![hold.clone()];
    let fence = alice.holds(&hold).await;
    let never = claim("k").id;
    let terms = terms(LASTING_TTL, "dropped");
    for polls in 0..MAX_POLLS {
        dropped_after(polls, alice.store.renew(&alice.session, &roll)).await;
        dropped_after(polls, alice.store.inspect(&hold.key)).await;
        dropped_after(polls, alice.store.keys("")).await;
        dropped_after(polls, alice.store.revoke(&hold.key, &never)).await;
        dropped_after(polls, alice.store.open(&terms)).await;
        dropped_after(polls, alice.store.disturbed(&alice.session)).await;
        assert!(!is_lost(&alice.renew(&roll).await, &hold), "after {polls} polls");
        assert_eq!(alice.tries(&hold).await, Place::Held(fence));
    }
    for polls in 0..MAX_POLLS {
        let closing = Actor::long_lived(bench).await;
        let k = format!("closing {polls}");
        closing.holds(&claim(&k)).await;
        dropped_after(polls, closing.store.close(&closing.session)).await;
        closing.close().await;
        bob.holds(&claim(&k)).await;
    }
    assert_eq!(alice.store.keys("k").await.expect("failed to list"), vec![key("k")]);
}

/// A runtime that is shutting down runs no new tasks. A request must not keep restarting server
/// discovery then, or the process hangs on exit.
pub(crate) async fn a_request_does_not_block_runtime_shutdown(bench: &dyn Bench) {
    let store = bench.handle();
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime =
        runtime.worker_threads(2).enable_all().build().expect("failed to build a runtime");
    let ((begins, begun), (task, ended)) = (oneshot::channel(), oneshot::channel::<()>());
    runtime.spawn(async move {
        let _task = task;
        begins.send(()).expect("the receiver was dropped");
        // Meanwhile, the runtime's other thread cancels all tasks.
        while !spawn(pending::<()>()).is_finished() {
            thread::yield_now();
        }
        // A session's background task sends requests the same way.
        let _ = unconstrained(store.inspect(&key("k"))).await;
    });
    soon("the task", begun).await.expect("the task failed");
    runtime.shutdown_background();
    soon("the task to exit", ended).await.expect_err("the task should be dropped");
}
