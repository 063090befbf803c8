//! Faults between a client and its session. The store of these tests can be told to hang.

mod fences;
mod store;

use std::fmt;
use std::num::NonZeroU32;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use leasehold::store::{
    Claim, ClaimId, Enter, Examine, Fences, Guarantees, Left, Order, Place, Provided, Reading,
    Record, Renewed, SessionId, Store, Taken, Terms, Together,
};
use leasehold::stores::Memory;
use leasehold::{
    Begin, Claimed, Client, ClientBuilder, Error, ErrorKind, Examination, Fence, Grant, Key, Line,
    LineHead, Lock, Released, Result, Schedule, Timing, blocking, clock,
};
use tokio::sync::Notify;

/// Long enough for everything that should happen.
const PATIENCE: Duration = Duration::from_secs(20);
/// Short enough for a test that waits until a lease lapses.
const TTL: Duration = Duration::from_millis(600);

/// The requests that can be caught.
#[derive(Clone, Copy)]
enum Call {
    Open,
    Renew,
    /// The response to a renewal.
    Renewed,
    Disturbed,
    Enter,
    Leave,
    Inspect,
    Reserve,
}

/// The place where requests are caught on their way to the store.
#[derive(Default)]
struct Gate {
    /// How many of the next requests are caught. Later requests pass.
    armed: AtomicUsize,
    caught: Notify,
    opened: Notify,
}

impl Gate {
    fn catches(&self) -> bool {
        let less = |armed: usize| armed.checked_sub(1);
        let catches = self.armed.fetch_update(Ordering::AcqRel, Ordering::Acquire, less).is_ok();
        if catches {
            self.caught.notify_one();
        }
        catches
    }

    async fn pass(&self) {
        if self.catches() {
            self.opened.notified().await;
        }
    }
}

/// A store in memory. Requests can be caught on their way to it.
#[derive(Clone, Default)]
struct Caught {
    memory: Memory,
    gates: Arc<[Gate; 8]>,
    /// Tells that a leave was carried out.
    left: Arc<Notify>,
    /// How many hours the store's clock is ahead.
    ahead: Arc<AtomicUsize>,
    /// How many messages about an old grant are on their way to the claims that wait.
    late: Arc<AtomicUsize>,
}

impl Caught {
    fn new() -> Self {
        Self { memory: Memory::new(), ..Self::default() }
    }

    /// The same on a simulated clock, so that no stall of the machine ends the short leases.
    fn simulated() -> Self {
        clock::simulate();
        Self::new()
    }

    fn builder(&self) -> ClientBuilder {
        Client::builder().store(self.clone()).ttl(TTL)
    }

    /// The lock `key` of a new client.
    fn mutex(&self) -> Lock {
        self.builder().build().unwrap().mutex("key").unwrap()
    }

    fn gate(&self, call: Call) -> &Gate {
        &self.gates[call as usize]
    }

    /// Catches the next requests.
    fn catch(&self, call: Call, count: usize) {
        self.gate(call).armed.store(count, Ordering::Release);
    }

    /// Waits until a request was caught.
    async fn caught(&self, call: Call) {
        within(self.gate(call).caught.notified()).await;
    }

    /// Lets a caught request go on.
    fn release(&self, call: Call) {
        self.gate(call).opened.notify_one();
    }
}

async fn within<T>(work: impl Future<Output = T>) -> T {
    tokio::time::timeout(PATIENCE, work).await.expect("it never happens")
}

#[tokio::test(start_paused = true)]
async fn a_session_that_opens_after_the_close_grants_nothing() {
    let store = Caught::simulated();
    let client = store.builder().build().unwrap();
    let mutex = client.mutex("key").unwrap();
    store.catch(Call::Open, 1);
    let locking = tokio::spawn(async move { mutex.lock().await });
    store.caught(Call::Open).await;
    client.close().await.unwrap();
    store.release(Call::Open);
    let error = within(locking).await.unwrap().expect_err("nobody would renew it");
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
}

/// An operator breaks a grant before its waiter hears of it, and the claim enters again. The client
/// cannot tell which grant a late response is about, so it gives up the second one too.
#[tokio::test(start_paused = true)]
async fn a_late_report_of_a_break_ends_the_claims_next_hold() {
    let store = Caught::simulated();
    let other = Client::builder().store(store.memory.clone()).build().unwrap();
    let mutex = other.mutex("key").unwrap();
    let first = mutex.lock().await.unwrap();
    // Like MySQL, this store reports a break to a waiter only in the response to a renewal.
    store.catch(Call::Disturbed, usize::MAX);
    let waiter = store.builder().ttl(PATIENCE).build().unwrap().mutex("key").unwrap();
    let (key, locking) = (first.key().clone(), tokio::spawn(async move { waiter.lock().await }));
    while store.inspect(&key).await.unwrap().waiters.is_empty() {
        tokio::task::yield_now().await;
    }
    store.catch(Call::Enter, usize::MAX);
    store.catch(Call::Renewed, 1);
    for _ in ["the first hold", "the waiter's grant"] {
        let holder = store.inspect(&key).await.unwrap().holders[0].claim.unwrap();
        assert!(store.revoke(&key, &holder).await.unwrap());
    }
    store.caught(Call::Renewed).await;
    store.catch(Call::Enter, 0);
    let second = within(locking).await.unwrap().unwrap();
    second.check().unwrap();
    store.release(Call::Renewed);
    within(second.lost()).await;
    assert!(mutex.try_lock().await.unwrap().is_none(), "the store has not ended this hold");
    assert_eq!(second.release().await.unwrap(), Released::Lost);
}

#[tokio::test]
async fn the_time_of_a_job_is_the_stores() {
    let store = Caught::new();
    let client = store.builder().ttl(PATIENCE).build().unwrap();
    let job = client.job("job", Schedule::every(Duration::from_hours(1)).unwrap()).unwrap();
    let mut started = Vec::new();
    for hours in [100_000, 100_001, 100_002] {
        store.ahead.store(hours, Ordering::Release);
        let Begin::Turn(turn) = job.begin().await.unwrap() else { panic!("another hour there") };
        turn.succeed().await.unwrap();
        started.push(job.last().await.unwrap().unwrap().started);
    }
    let here = std::time::UNIX_EPOCH.elapsed().unwrap();
    assert!(started[0] > here + Duration::from_hours(99_999), "{started:?}");
    // The store's clock is set right. The last run now lies years ahead. It must not keep the job
    // from running until then.
    store.ahead.store(0, Ordering::Release);
    assert!(matches!(job.begin().await.unwrap(), Begin::Turn(_)));
}

#[test]
fn a_blocking_run_is_not_entered_again_and_tells_of_the_loss() {
    let builder = Caught::new().builder().ttl(PATIENCE).grace(TTL / 6).max_hold(TTL * 6);
    let client = blocking::Client::build(builder).unwrap();
    let lock = client.mutex("key").unwrap();
    let inside = lock.run(|_guard| lock.lock().expect_err("it would wait for itself").kind());
    assert_eq!(inside.unwrap(), ErrorKind::Invalid);
    let lost = lock.run(blocking::Guard::lost).expect_err("it was kept for too long");
    assert_eq!(lost.kind(), ErrorKind::Lost, "{lost}");
}

/// A command under two locks was ended a moment after it began. The wait for the second lock had
/// taken nearly as long as the first lock might be held.
#[tokio::test]
async fn the_longest_hold_of_many_keys_counts_from_the_last_grant() {
    let store = Caught::new();
    let max_hold = PATIENCE;
    let alice = store.builder().ttl(PATIENCE * 2).max_hold(max_hold).build().unwrap();
    let bob = store.builder().ttl(PATIENCE * 2).build().unwrap();
    let last = bob.mutex("b").unwrap().lock().await.unwrap();
    let locks = ["a", "b"].map(|key| alice.mutex(key).unwrap());
    let locking = tokio::spawn({
        let alice = alice.clone();
        async move { alice.lock_all(locks).await }
    });
    while alice.store().inspect(&"b".parse().unwrap()).await.unwrap().waiters.is_empty() {
        tokio::task::yield_now().await;
    }
    let from = clock::now();
    last.release().await.unwrap();
    for guard in locking.await.unwrap().unwrap() {
        assert!(guard.deadline() >= from + max_hold, "{:?} was held while waiting", guard.key());
    }
}

#[test]
fn a_hold_is_lost_with_a_runtime_that_never_ran_the_task() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let client = Caught::new().builder().ttl(PATIENCE).build().unwrap();
    // The store answers at once, so the session's task is spawned but never polled.
    let guard = runtime.block_on(client.mutex("key").unwrap().lock()).unwrap();
    drop(runtime);
    assert!(guard.cancellation().is_cancelled(), "nobody renews it, and nobody says so");
}

#[test]
fn durations_that_fit_together_are_not_refused_for_a_default() {
    let seconds = Duration::from_secs;
    let timed = || Client::builder().url("memory:").ttl(seconds(20)).renew_every(seconds(8));
    timed().drift(seconds(11)).grace(Timing::MIN_GRACE).build().unwrap();
    timed().grace(seconds(11)).drift(Duration::ZERO).build().unwrap();
    timed().grace(seconds(11)).build().expect_err("no time is left");
}

#[tokio::test]
async fn a_session_that_ends_before_its_grant_is_replaced() {
    let store = Caught::new();
    // Each grant leaves less than a renewal interval, so it waits for a renewal.
    let (ttl, renew_every) = (PATIENCE, PATIENCE * 2 / 5);
    let builder = store.builder().ttl(ttl).renew_every(renew_every).grace(Timing::MIN_GRACE);
    let rest = renew_every + Timing::MIN_GRACE + Duration::from_nanos(1);
    let drift = ttl.saturating_sub(rest);
    let client = builder.drift(drift).build().unwrap();
    let (first, second) = (client.mutex("first").unwrap(), client.mutex("second").unwrap());
    store.catch(Call::Renew, 1);
    let trying = tokio::spawn(async move { first.try_lock().await });
    store.caught(Call::Renew).await;
    let locking = tokio::spawn(async move { second.lock().await });
    // One thread runs all tasks in turn. Meanwhile the second task comes to wait for the renewal
    // that is under way.
    for _ in 0..100 {
        tokio::task::yield_now().await;
    }
    store.release(Call::Renew);
    let _first = within(trying).await.unwrap().expect("a new session").expect("it is free");
    let _second = within(locking).await.unwrap().expect("a new session");
}

#[tokio::test(start_paused = true)]
async fn an_enter_that_arrives_after_the_release_is_left_again() {
    let store = Caught::simulated();
    let mutex = store.mutex();
    store.catch(Call::Enter, 1);
    let guard = within(mutex.lock()).await.unwrap();
    store.caught(Call::Enter).await;
    guard.release().await.unwrap();
    store.release(Call::Enter);
    store.caught(Call::Enter).await;
    let _guard = within(mutex.lock()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_try_that_arrives_after_the_refusal_is_left_again() {
    let store = Caught::simulated();
    let mutex = store.mutex();
    // The lock is held by another client. A client that holds the lock itself refuses a try without
    // a request.
    let other = store.mutex();
    let guard = within(other.lock()).await.unwrap();
    store.catch(Call::Enter, 1);
    assert!(within(mutex.try_lock()).await.unwrap().is_none());
    store.caught(Call::Enter).await;
    guard.release().await.unwrap();
    store.release(Call::Enter);
    store.caught(Call::Enter).await;
    let _guard = within(mutex.lock()).await.unwrap();
}

/// A release may wait for its batch, while a later try goes to the store at once.
#[tokio::test(start_paused = true)]
async fn a_try_is_not_refused_by_a_hold_whose_release_has_begun() {
    let store = Caught::simulated();
    let mutex = store.mutex();
    let guard = within(mutex.lock()).await.unwrap();
    store.catch(Call::Leave, 1);
    let releasing = tokio::spawn(guard.release());
    store.caught(Call::Leave).await;
    let (tried, ()) = tokio::join!(within(mutex.try_lock()), async {
        // sleep: the try is refused meanwhile, on the simulated clock.
        tokio::time::sleep(Duration::from_millis(5)).await;
        store.release(Call::Leave);
    });
    assert!(tried.unwrap().is_some());
    assert_eq!(within(releasing).await.unwrap().unwrap(), Released::Held);
}

/// Ten thousand tasks may wait for one key, so the future of each must be small.
#[tokio::test]
async fn a_task_that_waits_for_its_turn_is_small() {
    let mutex = Client::open("memory:").unwrap().mutex("key").unwrap();
    let size = size_of_val(&mutex.lock());
    assert!(size <= 1344, "the future of a lock has {size} bytes");
}

#[tokio::test(start_paused = true)]
async fn an_enter_that_outlasts_a_long_outage_is_left_again() {
    let store = Caught::simulated();
    let mutex = store.mutex();
    store.catch(Call::Enter, 1);
    let guard = within(mutex.lock()).await.unwrap();
    store.caught(Call::Enter).await;
    // The client gives up each leave after some time. All of them together take much longer than a
    // TTL.
    store.catch(Call::Leave, 12);
    drop(guard);
    within(store.left.notified()).await;
    // The server finds the enter in its queue, behind the first leave that it answered.
    store.release(Call::Enter);
    store.caught(Call::Enter).await;
    let _guard = within(mutex.lock()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_leave_that_hangs_is_repeated_while_the_session_goes_on() {
    let store = Caught::simulated();
    let mutex = store.mutex();
    // The client gives up each leave after some time. All of them together take much longer than a
    // TTL.
    store.catch(Call::Leave, 12);
    drop(within(mutex.lock()).await.unwrap());
    let _guard = within(mutex.lock()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_release_that_hangs_is_sent_again_before_the_deadline() {
    let store = Caught::simulated();
    let client = store.builder().ttl(TTL * 10).build().unwrap();
    let guard = within(client.mutex("key").unwrap().lock()).await.unwrap();
    store.catch(Call::Leave, 1);
    let released = within(guard.release()).await.expect("the second is answered");
    assert_eq!(released, Released::Held);
}

#[tokio::test(start_paused = true)]
async fn tries_do_not_queue_for_a_store_that_does_not_answer() {
    let store = Caught::simulated();
    let mutex = store.mutex();
    // Each attempt to open a session would hang for a TTL. One after the other, they would take
    // longer than the patience of the test.
    store.catch(Call::Open, 100);
    let tries = (0..100).map(|_| mutex.try_lock());
    for outcome in within(futures::future::join_all(tries)).await {
        let error = outcome.expect_err("no session");
        assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_trouble_of_a_lock_that_timed_out_is_its_source() {
    let store = Caught::simulated();
    let mutex = store.mutex();
    store.catch(Call::Enter, usize::MAX);
    let error = mutex.lock_within(TTL).await.expect_err("the store is in trouble");
    let source = std::error::Error::source(&error).expect("the trouble").to_string();
    assert!(source.contains("the connection broke"), "{source}");
    assert!(!error.to_string().contains("the connection broke"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_store_that_hangs_does_not_hang_work_on_a_detached_hold() {
    let store = Caught::simulated();
    let client = store.builder().detached(true).build().unwrap();
    let grant = within(client.mutex("key").unwrap().lock()).await.unwrap().detach();
    for call in [Call::Renew, Call::Inspect, Call::Leave] {
        store.catch(call, usize::MAX);
    }
    let unanswered = [
        within(client.renew(&grant)).await.err(),
        within(client.check(&grant)).await.err(),
        within(client.release(&grant)).await.err(),
    ];
    for error in unanswered {
        let error = error.expect("it was not answered");
        assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
        assert_eq!(error.key(), Some(grant.key()), "{error}");
    }
}

/// With the default TTL, the first request once had the whole TTL, and no other followed.
#[tokio::test(start_paused = true)]
async fn a_long_detached_hold_outlasts_a_request_that_hangs() {
    let store = Caught::simulated();
    let client = store.builder().ttl(PATIENCE * 2).detached(true).build().unwrap();
    let grant = within(client.mutex("key").unwrap().lock()).await.unwrap().detach();
    store.catch(Call::Leave, 1);
    assert_eq!(within(client.release(&grant)).await.unwrap(), Released::Held);
}

/// The lease was renewed before the second request, and the store called the claim lost.
#[tokio::test]
async fn a_detached_claim_outlasts_the_loss_of_its_first_request() {
    let store = Caught::new();
    let often = Duration::from_millis(1);
    let client = store.builder().ttl(PATIENCE).renew_every(often).build().unwrap();
    store.catch(Call::Enter, 1);
    let mutex = client.mutex("key").unwrap();
    let claimed = within(client.claim(&mutex, None, std::future::pending())).await.unwrap();
    assert!(matches!(claimed, Claimed::Held(..)), "{claimed:?}");
}

/// A server may grant a longer lease than it was asked for. The clocks may drift apart by more than
/// the margin meanwhile.
#[tokio::test]
async fn a_longer_lease_gives_a_detached_holder_no_more_time() {
    let long = Duration::from_mins(10);
    let client = Caught::new().builder().ttl(long).detached(true).build().unwrap();
    let granted = within(client.mutex("key").unwrap().lock()).await.unwrap().detach();
    let token = granted.token().replace(".600000.60000.", ".1000.100.");
    let grant = Grant::from_token(granted.key().clone(), &token).unwrap();
    assert_eq!(grant.ttl(), Duration::from_secs(1));
    let standing = within(client.check(&grant)).await.unwrap().expect("it is held");
    assert!(standing.left.unwrap() <= grant.acts_for(), "{standing:?}");
}

/// A store that comes back as another store, or with older data, may never say that a session has
/// ended.
#[tokio::test(start_paused = true)]
async fn a_session_that_is_never_answered_is_over_after_its_ttl() {
    let store = Caught::simulated();
    let client = store.builder().build().unwrap();
    let guard = within(client.mutex("held").unwrap().lock()).await.unwrap();
    for call in [Call::Renew, Call::Enter] {
        store.catch(call, usize::MAX);
    }
    let mutex = client.mutex("key").unwrap();
    store.catch(Call::Open, 1);
    let locking = tokio::spawn(async move { mutex.lock().await });
    store.caught(Call::Open).await;
    assert!(guard.check().is_err(), "it belongs to the session that is over");
    for call in [Call::Renew, Call::Enter] {
        store.catch(call, 0);
    }
    store.release(Call::Open);
    let _guard = within(locking).await.unwrap().expect("the new session works");
}

#[test]
fn blocking_code_locks_many_keys_or_none() {
    let client = blocking::Client::open("memory:").unwrap();
    let both = || ["a", "b"].map(|key| client.mutex(key).unwrap());
    let guards = client.lock_all(both()).unwrap();
    assert!(client.try_lock_all(both()).unwrap().is_none());
    for guard in guards {
        assert_eq!(guard.release().unwrap(), Released::Held);
    }
    let guards = client.try_lock_all(both()).unwrap().expect("free");
    assert_eq!(guards.iter().map(|guard| guard.key().as_str()).collect::<Vec<_>>(), ["a", "b"]);
}

/// The lost requests may have put the claim in line. It may have been granted and have lapsed.
#[tokio::test(start_paused = true)]
async fn an_old_message_about_a_grant_is_not_believed() {
    let store = Caught::simulated();
    let [holder, mutex] = [store.mutex(), store.mutex()];
    let _guard = within(holder.lock()).await.unwrap();
    // With the pauses in between, these take longer than a TTL.
    store.catch(Call::Enter, 8);
    store.late.store(1, Ordering::Release);
    let error = mutex.lock_within(TTL * 6).await.unwrap_err();
    assert_eq!((error.kind(), store.late.load(Ordering::Acquire)), (ErrorKind::TimedOut, 0));
}
