//! Tests for how queued calls are served, with and without the store.

use std::sync::atomic::{AtomicBool, Ordering};

use leasehold_core::Rate;
use leasehold_store::error::ErrorKind;

use super::super::exchange::enqueue;
use super::*;
use crate::stores;

type Outcome = oneshot::Receiver<Result<Decision>>;

fn callers() -> Callers {
    let rate: Rate = "1/h".parse().unwrap();
    let store = stores::connect("memory:").unwrap();
    Callers::new(store, Key::new("k").unwrap(), Quota::new(rate, 10).unwrap())
}

/// Queues a call as part of the current exchange.
fn queue(callers: &Callers, permits: u32, waits: bool) -> Outcome {
    let (reply, outcome) = oneshot::channel();
    let caller =
        PermitCall { permits, waits, until: None, away: Away::Closed, planned: true, reply };
    callers.state.lock().queue.push_back(caller);
    outcome
}

fn bring(callers: &Callers, taken: u32) {
    let mut meter = Meter::new(callers.quota, 0);
    meter.take(10);
    let drawn = Drawn { meter, taken, burst: None };
    callers.settle(clock::now(), &drawn);
}

fn allowed(mut outcome: Outcome) -> Option<bool> {
    outcome.try_recv().ok().map(|decision| decision.unwrap().allowed)
}

#[test]
fn nobody_overtakes_who_waits_for_more() {
    let callers = callers();
    let outcomes = [(2, true), (5, true), (1, true), (1, false)]
        .map(|(permits, waits)| queue(&callers, permits, waits));
    bring(&callers, 4);
    assert_eq!(outcomes.map(allowed), [Some(true), None, None, Some(false)]);
    let queue: Vec<u32> = callers.state.lock().queue.iter().map(|caller| caller.permits).collect();
    assert_eq!(queue, [5, 1]);
}

#[test]
fn permits_of_a_caller_that_gave_up_go_to_others_once() {
    let callers = callers();
    drop(queue(&callers, 3, true));
    let others = [queue(&callers, 2, false), queue(&callers, 2, false)];
    bring(&callers, 3);
    assert_eq!(others.map(allowed), [Some(true), Some(false)]);
    let now = clock::now();
    assert!(callers.state.lock().batch.stock(now) <= 1, "three, of which two are spent");
}

#[test]
fn nobody_waits_behind_a_caller_that_gave_up() {
    let callers = callers();
    drop(queue(&callers, 5, true));
    let next = queue(&callers, 1, false);
    bring(&callers, 3);
    assert_eq!(allowed(next), Some(true));
}

fn away(kind: ErrorKind) -> Error {
    Error::new(kind, "limit", "for the test")
}

fn caller(permits: u32, away: Away) -> (PermitCall, Outcome) {
    let (reply, outcome) = oneshot::channel();
    (PermitCall { permits, waits: false, until: None, away, planned: false, reply }, outcome)
}

#[test]
fn no_more_is_taken_than_those_in_turn_lack() {
    let callers = callers();
    let _waiting = [(2, true), (11, true), (1, true)].map(|(n, waits)| queue(&callers, n, waits));
    assert_eq!(callers.plan().pick(10), 2, "nothing for the calls behind the one that needs more");
    let began = clock::now();
    callers.state.lock().batch.keep(began, 2, 2);
    assert_eq!(callers.plan().pick(10), 0, "the stock is enough for them");
}

#[test]
fn a_lost_race_is_no_trouble_and_delays_later_tries() {
    let callers = Arc::new(callers());
    let (tries, waits) = (queue(&callers, 1, false), queue(&callers, 1, true));
    callers.yield_to_others();
    assert_eq!(allowed(tries), Some(false));
    assert_eq!(allowed(waits), None, "the call goes on waiting");
    assert!(callers.state.lock().outage.is_none() && callers.last_error().is_none());
    // During the backoff, this client does not contact the store.
    for away in [Away::Open, Away::Closed] {
        callers.state.lock().crowd.lost(clock::now() + std::time::Duration::from_mins(1));
        let (caller, _) = caller(1, away);
        let decision = enqueue(&callers, caller).unwrap().expect("at once").unwrap();
        assert!(!decision.allowed && !decision.alone, "{decision:?}");
        assert!(decision.retry_after > std::time::Duration::from_secs(30));
    }
}

#[test]
fn a_try_leaves_the_stock_to_who_waits() {
    let callers = Arc::new(callers());
    let _waiting = queue(&callers, 5, true);
    let began = clock::now();
    {
        let mut state = callers.state.lock();
        state.batch.keep(began, 3, 3);
        state.served = true;
    }
    let (caller, mut outcome) = caller(1, Away::Closed);
    assert!(enqueue(&callers, caller).unwrap().is_none());
    assert!(outcome.try_recv().is_err(), "it is in the queue");
}

#[test]
fn a_full_store_is_away_and_a_corrupt_record_is_not() {
    assert!(is_outage(&away(ErrorKind::Full)) && is_outage(&away(ErrorKind::Unavailable)));
    for kind in [ErrorKind::Corrupt, ErrorKind::Denied, ErrorKind::Invalid] {
        assert!(!is_outage(&away(kind)), "{kind:?}");
    }
}

#[test]
fn a_store_that_is_away_is_not_asked_for_a_while() {
    let callers = callers();
    callers.fail(&away(ErrorKind::Unavailable));
    let (_, until) = callers.state.lock().outage.clone().unwrap();
    assert!(until > clock::now(), "for 25 milliseconds at least");
    callers.state.lock().last_error = Some(away(ErrorKind::Unavailable));
    bring(&callers, 0);
    assert!(callers.state.lock().outage.is_none() && callers.last_error().is_none());
}

/// Otherwise a slow log would block all callers.
#[test]
fn a_store_that_is_away_is_logged_without_the_lock() {
    let callers = Arc::new(callers());
    let _waiting = queue(&callers, 1, true);
    let unlocked = Arc::new(AtomicBool::new(false));
    let (looking, result) = (Arc::clone(&callers), Arc::clone(&unlocked));
    let log = tracing_subscriber::fmt().with_writer(move || {
        result.store(looking.state.try_lock().is_some(), Ordering::Relaxed);
        std::io::sink()
    });
    // With a single subscriber, `tracing` only asks the first thread that logs a message whether it
    // is enabled. That may be another test's thread, which has no subscriber.
    let _second = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new());
    let fail = || callers.fail(&away(ErrorKind::Unavailable));
    tracing::subscriber::with_default(log.finish(), fail);
    assert!(unlocked.load(Ordering::Relaxed), "the callers were locked, or nothing was logged");
}

#[test]
fn an_open_limiter_alone_keeps_to_the_burst_and_the_rate() {
    let callers = callers();
    let now = clock::now();
    let alone = |now| {
        let (caller, _) = caller(10, Away::Open);
        let error = away(ErrorKind::Unavailable);
        callers.state.lock().decide_locally(now, &caller, &error, 0).unwrap().unwrap().allowed
    };
    assert!(alone(now) && !alone(now));
    let hours = std::time::Duration::from_hours;
    assert!(!alone(now + hours(9)) && alone(now + hours(10)));
}

#[test]
fn without_the_store_the_calls_keep_their_order_too() {
    let callers = Arc::new(callers());
    let error = away(ErrorKind::Unavailable);
    let until = clock::now() + std::time::Duration::from_hours(10);
    callers.state.lock().outage = Some((error, until));
    let full = || Meter::new(callers.quota, clock::now().as_nanos());
    callers.state.lock().alone = full();
    callers.state.lock().alone.take(4);
    let (mut waits, waiting) = caller(8, Away::Open);
    waits.waits = true;
    callers.state.lock().queue.push_back(waits);
    let (tries, _) = caller(1, Away::Open);
    callers.state.lock().served = true;
    let decision = enqueue(&callers, tries).unwrap().expect("at once").unwrap();
    assert!(!decision.allowed, "six permits are left, but another call waits for eight");
    // The local meter refills before the next store retry.
    let NextStep::WaitUntil(next) = callers.next() else { panic!("the call waits") };
    assert!(next < until, "{next:?} is not before {until:?}");
    callers.state.lock().alone = full();
    assert!(matches!(callers.next(), NextStep::End), "nobody waits any more");
    assert_eq!(allowed(waiting), Some(true));
}
