//! The models of `recipes`: all orders of the steps of a few callers.

use std::collections::HashSet;
use std::hash::Hash;

use leasehold_core::recipes::idempotency::{Answer, Found, answer};
use leasehold_core::recipes::newest::{Candidate, Contest, Verdict};

/// All states that `next` can reach.
fn explore<S: Clone + Eq + Hash>(first: S, next: impl Fn(&S) -> Vec<S>) -> HashSet<S> {
    let (mut seen, mut open) = (HashSet::from([first.clone()]), vec![first]);
    while let Some(state) = open.pop() {
        open.extend(next(&state).into_iter().filter(|later| seen.insert(later.clone())));
    }
    seen
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
enum Step {
    #[default]
    Reads,
    Claims,
    Granted,
    Works,
    Succeeded,
    Ended,
}

#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Deliveries {
    callers: [Step; 3],
    holder: Option<usize>,
    is_recorded: bool,
    /// A holder began its work although the id had a record.
    is_repeated: bool,
}

/// `refuses`: the store refuses the claim of a key with a record, so the caller does not read first.
/// `rereads`: the caller reads again.
fn deliveries(refuses: bool, rereads: bool) -> HashSet<Deliveries> {
    explore(Deliveries::default(), |state| {
        // A lease may lapse at any moment, which also stands for a death and for a failure.
        let mut all = vec![Deliveries { holder: None, ..state.clone() }];
        for caller in 0..state.callers.len() {
            let (mut next, holds) = (state.clone(), state.holder == Some(caller));
            next.callers[caller] = match state.callers[caller] {
                Step::Reads if !refuses && state.is_recorded => Step::Ended,
                Step::Reads => Step::Claims,
                Step::Claims if refuses && state.is_recorded => Step::Ended,
                Step::Claims if state.holder.is_some() => Step::Reads,
                Step::Claims => {
                    next.holder = Some(caller);
                    Step::Granted
                }
                Step::Granted if rereads && state.is_recorded => Step::Ended,
                Step::Granted => {
                    next.is_repeated |= holds && state.is_recorded;
                    Step::Works
                }
                Step::Works if holds => {
                    (next.is_recorded, next.holder) = (true, None);
                    Step::Succeeded
                }
                Step::Works => Step::Ended,
                last => last,
            };
            all.push(next);
        }
        all
    })
}

#[test]
fn recorded_work_is_not_begun_again() {
    for (refuses, rereads) in [(true, false), (false, true)] {
        let states = deliveries(refuses, rereads);
        assert!(states.iter().any(|state| state.is_recorded));
        for state in states {
            let successes = state.callers.iter().filter(|step| **step == Step::Succeeded);
            assert!(!state.is_repeated && successes.count() <= 1);
        }
    }
}

#[test]
fn one_read_before_the_lock_is_not_enough() {
    assert!(deliveries(false, false).iter().any(|state| state.is_repeated));
}

#[test]
fn only_two_known_payloads_can_differ() {
    for (found, own, expected) in [
        (Found::Recorded("a"), "a", Answer::Done),
        (Found::Recorded(""), "a", Answer::Done),
        (Found::Recorded("a"), "", Answer::Done),
        (Found::Recorded("a"), "b", Answer::Mismatch),
        (Found::Held("a"), "a", Answer::InProgress),
        (Found::Held("a"), "b", Answer::Mismatch),
    ] {
        assert_eq!(answer(found, own), expected, "{found:?} {own:?}");
    }
}

#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Deployments {
    /// `Reads` is before the announcement, and `Claims` is the wait.
    callers: [Step; 3],
    record: Contest,
    announced: Vec<usize>,
    ran: Vec<usize>,
}

/// With `forgets`, an announcement may be ignored at any moment, as that of a dead waiter is.
fn deployments(numbers: [Option<u64>; 3], forgets: bool) -> HashSet<Deployments> {
    explore(Deployments::default(), |state| {
        let forgotten = Contest { announced: None, ..state.record };
        let mut all =
            Vec::from_iter(forgets.then(|| Deployments { record: forgotten, ..state.clone() }));
        for (caller, sequence) in numbers.into_iter().enumerate() {
            let (own, step) = (Candidate { id: caller as u64, sequence }, state.callers[caller]);
            if !matches!(step, Step::Reads | Step::Claims) {
                continue;
            }
            let (mut next, verdict) = (state.clone(), state.record.judge(own, step == Step::Reads));
            if matches!(verdict, Verdict::YieldsToWaiter | Verdict::YieldsToStarted) {
                next.callers[caller] = Step::Ended;
                all.push(next);
                continue;
            }
            if step == Step::Claims {
                let mut granted = state.clone();
                granted.record = state.record.after_start(own);
                granted.callers[caller] = Step::Succeeded;
                granted.ran.push(caller);
                all.push(granted);
            } else {
                next.announced.push(caller);
            }
            if verdict == Verdict::Announces {
                next.record.announced = Some(own);
            }
            next.callers[caller] = Step::Claims;
            all.push(next);
        }
        all
    })
}

#[test]
fn a_smaller_number_never_runs_after_a_greater_one() {
    for numbers in
        [[Some(1), Some(2), Some(3)], [Some(1), None, Some(3)], [Some(1), Some(2), Some(2)]]
    {
        for state in deployments(numbers, true) {
            assert!(state.ran.iter().filter_map(|caller| numbers[*caller]).is_sorted());
        }
    }
}

#[test]
fn no_request_with_the_greatest_number_is_ended() {
    for first in [6, 7] {
        for state in deployments([Some(first), Some(7), Some(7)], true) {
            assert!(!state.callers[1..].contains(&Step::Ended));
        }
    }
}

#[test]
fn the_announcement_of_a_dead_waiter_ends_no_later_request() {
    let [own, dead] = [12, 13].map(|id| Candidate { id, sequence: Some(id) });
    let record = Contest { announced: Some(dead), started: None };
    assert_eq!(record.judge(own, true), Verdict::Announces);
}

#[test]
fn the_newest_request_always_runs_and_runs_last() {
    for numbers in [[Some(1), Some(2), Some(3)], [None; 3]] {
        let has_ended = |step: &Step| matches!(step, Step::Succeeded | Step::Ended);
        let mut ends = Vec::from_iter(deployments(numbers, false));
        ends.retain(|state| state.callers.iter().all(has_ended));
        assert!(ends.iter().any(|state| state.ran.len() == 1));
        for state in ends {
            let newest = state.announced.iter().max_by_key(|caller| numbers[**caller]);
            assert_eq!(state.ran.last(), newest);
        }
    }
}

#[test]
fn a_request_that_has_started_yields_to_no_waiter() {
    let [own, newer] = [12, 13].map(|id| Candidate { id, sequence: Some(id) });
    let record = Contest { announced: Some(newer), started: Some(own) };
    assert_eq!(record.judge(own, false), Verdict::Stays);
}
