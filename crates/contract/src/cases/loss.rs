//! A guard detects a lost lock on its own and signals it before the deadline.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::join_all;
use leasehold::store::Store;
use leasehold::{Client, ErrorKind, Guard, Moment, Released, clock};

use crate::actor::{
    Actor, LASTING_TTL, client, long_grace_client, renewable_ttl, revoke_holder, soon, spawn,
};
use crate::needs::{Need, lacks};
use crate::{Bench, Server};
use leasehold_torture::chaos::{Call, Chaos, Fault};

/// The TTL for a lock that will be lost. Half of it outlasts a machine stall.
fn ttl(store: &dyn Store) -> Duration {
    renewable_ttl(store, 4)
}

/// Acquires a lock, injects `fault` into `call` or all calls, and checks that the loss is signalled
/// before the deadline. Returns `false` if a stall made the result inconclusive.
async fn lost_in_time(bench: &dyn Bench, call: Option<Call>, fault: Fault) -> bool {
    let chaos = Chaos::new(bench.handle());
    let alice = long_grace_client(Arc::new(chaos.clone()), ttl(&chaos));
    let mutex = alice.mutex(format!("{call:?} {fault:?}")).expect("invalid mutex");
    let guard = soon("a lock", mutex.lock()).await.expect("failed to lock");
    match call {
        Some(call) => chaos.always(call, fault),
        None => chaos.all(fault),
    }
    is_signalled_in_time(&guard).await
}

/// Waits for the loss signal. Returns its time, and whether the machine stalled before it.
async fn wait_for_loss(guard: &Guard) -> (Moment, bool) {
    let mut lost = pin!(guard.lost());
    let (mut before, mut longest) = (clock::now(), Duration::ZERO);
    let polling = async {
        loop {
            let is_lost = tokio::time::timeout(Duration::from_millis(20), &mut lost).await.is_ok();
            let now = clock::now();
            longest = longest.max(now.since(before));
            before = now;
            if is_lost {
                return now;
            }
        }
    };
    let at = soon("the loss", polling).await;
    assert_eq!(guard.check().expect_err("the lock should be lost").kind(), ErrorKind::Lost);
    assert_eq!(guard.remaining(), Duration::ZERO);
    (at, longest > Duration::from_millis(200))
}

/// Waits for the loss signal. Returns `false` if a stall delayed it past the deadline.
async fn is_signalled_in_time(guard: &Guard) -> bool {
    let (at, stalled) = wait_for_loss(guard).await;
    let in_time = at < guard.deadline();
    assert!(in_time || stalled, "signalled {:?} after the deadline", at.since(guard.deadline()));
    in_time
}

pub(crate) async fn rule_3_loss_comes_before_the_deadline_on_any_fault(bench: &dyn Bench) {
    let faults = [
        (Some(Call::Renew), Fault::Freeze),
        (None, Fault::Freeze),
        (None, Fault::Fail),
        // The store executes the renewals, but unacknowledged ones must not count.
        (None, Fault::DropReply),
        (None, Fault::HoldReply),
    ];
    // Each takes nearly a TTL, so run them concurrently.
    let losses =
        faults.map(|(call, fault)| async move { while !lost_in_time(bench, call, fault).await {} });
    join_all(losses).await;
}

pub(crate) async fn rule_3_loss_comes_before_the_deadline_without_the_server(bench: &dyn Bench) {
    // A store without a server cannot become unreachable.
    let Some(server) = bench.server() else { return lacks(Need::Server) };
    for stop in [true, false] {
        while !lost_without(server, bench, stop).await {}
    }
}

/// Pauses or kills the server during a hold. Returns `false` if a stall made the result
/// inconclusive.
async fn lost_without(server: &dyn Server, bench: &dyn Bench, stop: bool) -> bool {
    let store = bench.handle();
    let alice = long_grace_client(Arc::clone(&store), ttl(&*store));
    let mutex = alice.mutex(if stop { "stopped" } else { "gone" }).expect("invalid mutex");
    let guard = soon("a lock", mutex.lock()).await.expect("failed to lock");
    if stop {
        server.freeze();
    } else {
        server.kill();
    }
    let in_time = is_signalled_in_time(&guard).await;
    if stop {
        server.thaw();
    } else {
        server.start();
    }
    let next =
        client(bench.handle(), LASTING_TTL).mutex(guard.key().clone()).expect("invalid mutex");
    let next = soon("the next holder", next.lock()).await.expect("failed to lock");
    assert!(next.fence() > guard.fence(), "{:?} after {:?}", next.fence(), guard.fence());
    in_time
}

pub(crate) async fn rule_3_and_4_the_first_check_after_a_stop_fails(bench: &dyn Bench) {
    let stopped = |bench: &dyn Bench| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.expect("failed to build a runtime").block_on(async {
            let store = bench.handle();
            let ttl = ttl(&*store);
            let guard = client(store, ttl)
                .mutex("k")
                .expect("invalid mutex")
                .lock()
                .await
                .expect("failed to lock");
            guard.check().expect("the lock should be held");
            // No cancellation token was requested, so no library thread watches the guard.
            // sleep: blocks the only thread, like SIGSTOP, so no client code runs.
            std::thread::sleep(ttl);
            let first = guard.check();
            assert_eq!(first.expect_err("the deadline has passed").kind(), ErrorKind::Lost);
            assert_eq!(guard.remaining(), Duration::ZERO);
            soon("the loss", guard.lost()).await;
        });
    };
    tokio::task::block_in_place(|| {
        let outcome = std::thread::scope(|scope| scope.spawn(|| stopped(bench)).join());
        outcome.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    });
}

pub(crate) async fn rule_4_check_passes_only_until_the_loss(bench: &dyn Bench) {
    let chaos = Chaos::new(bench.handle());
    let alice = long_grace_client(Arc::new(chaos.clone()), ttl(&chaos));
    let bob = Actor::long_lived(bench).await;
    let guard = alice.mutex("k").expect("invalid mutex").lock().await.expect("failed to lock");
    let before = chaos.log().len();
    chaos.all(Fault::Freeze);
    // An in-flight renewal may still extend the deadline.
    let latest = clock::now() + alice.timing().ttl() - alice.timing().drift();
    loop {
        let held = guard.check().is_ok();
        if clock::now() >= guard.deadline() {
            assert!(guard.check().is_err(), "the check passed after the deadline");
            break;
        }
        if !held {
            assert!(guard.check().is_err(), "a lost lock was revived");
        }
        // sleep: the interval between checks.
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    assert!(guard.deadline() <= latest, "the deadline moved without a renewal");
    assert!(chaos.log().len() < before + 100, "checks sent requests");
    // The lease expires in the store after the client's deadline.
    let (_, fence) = bob.until_free("k").await;
    assert!(guard.check().is_err() && fence > guard.fence());
}

pub(crate) async fn rule_4_run_drops_its_future_on_loss(bench: &dyn Bench) {
    struct Dropped(Arc<AtomicBool>);
    impl Drop for Dropped {
        fn drop(&mut self) {
            self.0.store(true, Ordering::SeqCst);
        }
    }
    let alice = client(bench.handle(), LASTING_TTL);
    let (entered, started) = tokio::sync::oneshot::channel();
    let dropped = Arc::new(AtomicBool::new(false));
    let flag = Dropped(Arc::clone(&dropped));
    let mutex = alice.mutex("k").expect("invalid mutex");
    let running = spawn(async move {
        let work = async |guard: &Guard| {
            let _flag = flag;
            let _ = entered.send(guard.fence());
            std::future::pending::<()>().await;
        };
        mutex.run(work).await
    });
    soon("the work to start", started).await.expect("the task failed");
    revoke_holder(&*bench.handle(), "k").await;
    let error = soon("the run to finish", running)
        .await
        .expect("panicked")
        .expect_err("the lock should be lost");
    assert_eq!(error.kind(), ErrorKind::Lost, "{error}");
    assert!(dropped.load(Ordering::SeqCst), "the work is still running");

    let fine = alice.mutex("k").expect("invalid mutex").run(async |guard| guard.fence()).await;
    assert!(fine.is_ok(), "undisturbed work failed: {fine:?}");
    assert!(
        client(bench.handle(), LASTING_TTL)
            .mutex("k")
            .expect("invalid mutex")
            .try_lock()
            .await
            .expect("the request failed")
            .is_some(),
        "the lock was not released"
    );
}

pub(crate) async fn rule_7_max_hold_expires_a_hold_despite_renewals(bench: &dyn Bench) {
    while !expires_at_max_hold(bench).await {}
}

/// Returns `false` if a stall made the result inconclusive.
async fn expires_at_max_hold(bench: &dyn Bench) -> bool {
    let store = bench.handle();
    let ttl = renewable_ttl(&*store, 8);
    let max_hold = ttl * 5 / 4;
    let alice = Client::builder().shared_store(store).ttl(ttl).grace(ttl / 8).max_hold(max_hold);
    let alice = alice.build().expect("invalid client");
    let bob = Actor::long_lived(bench).await;
    let begun = clock::now();
    let guard = soon("a lock", alice.mutex("k").expect("invalid mutex").lock())
        .await
        .expect("failed to lock");
    let granted = clock::now();
    assert!(guard.deadline() <= granted + max_hold, "the deadline exceeds `max_hold`");
    let (at, stalled) = wait_for_loss(&guard).await;
    let lasted = at.since(begun);
    let is_right = lasted >= ttl && at < guard.deadline();
    if stalled && !is_right {
        return false;
    }
    assert!(is_right, "lost after {lasted:?}");
    // The hold must expire although the client and guard still exist.
    bob.until_free("k").await;
    assert_eq!(guard.release().await.expect("the request failed"), Released::Lost);
    true
}

pub(crate) async fn rule_7_renewal_stops_with_the_last_handle(bench: &dyn Bench) {
    let chaos = Chaos::new(bench.handle());
    let every = Duration::from_millis(500);
    let bob = Actor::long_lived(bench).await;
    let alice = Client::builder().store(chaos.clone()).ttl(LASTING_TTL).renew_every(every);
    let alice = alice.build().expect("invalid client");
    let mutex = alice.mutex("k").expect("invalid mutex");
    let guard = mutex.lock().await.expect("failed to lock");
    drop((alice, mutex));
    // The guard alone keeps the renewals going.
    let renewed = chaos.count(Call::Renew);
    soon("more renewals", chaos.arrived(Call::Renew, renewed + 3)).await;
    guard.check().expect("the lock should be held");
    drop(guard);
    soon("the session is closed", chaos.arrived(Call::Close, 1)).await;
    let (hold, _) = bob.until_free("k").await;
    bob.leave(&hold).await;
    let renewed = chaos.count(Call::Renew);
    // sleep: several intervals, to catch any renewal.
    tokio::time::sleep(every * 4).await;
    assert_eq!(chaos.count(Call::Renew), renewed, "renewals continued");
}

pub(crate) async fn dropping_the_last_handle_releases_every_lock(bench: &dyn Bench) {
    let bob = Actor::long_lived(bench).await;
    let alice = client(bench.handle(), LASTING_TTL);
    let mut guards = Vec::new();
    for n in 0..10 {
        guards.push(
            alice
                .mutex(&*format!("k{n}"))
                .expect("invalid mutex")
                .lock()
                .await
                .expect("failed to lock"),
        );
    }
    drop((alice, guards));
    for n in 0..10 {
        // The TTL is 15 minutes, so a free key must have been released.
        bob.until_free(&format!("k{n}")).await;
    }
}
