//! One model of the whole promise: processes with clocks of their own, a store that forgets, a
//! network that delays, repeats and loses messages, and the resource that checks the fence.
//!
//! The code of the core makes the decisions: [`Timing`](leasehold_core::Timing) and
//! [`Lease`](leasehold_core::Lease) about deadlines, [`leasehold_core::queue`] about the tasks of a
//! process, [`Server`](server::Server) about grants, and `Fence::check` about writes. The model
//! adds the messages between them.
//!
//! The breaches are in [`Breach`], and the assumptions in [`Assumption`]. Without any one of the
//! assumptions, the search finds a breach.

mod message;
mod rules;
mod server;
mod world;

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::hash::BuildHasher as _;

use foldhash::quality::FixedState;
use leasehold_core::backoff::Random;

use rules::{Assumption, Breach, Rules, timing};
use world::{Step, World};

/// Two processes, each with one task. After six ticks, all leases of their claims have ended.
fn two() -> Rules {
    Rules {
        tasks: vec![0, 1],
        timings: vec![timing(3, 1); 2],
        limit: 1,
        quantum: 2,
        linger: 0,
        end: 6,
        slow: 1,
        turns: 1,
        renewals: 1,
        losses: 1,
        repeats: 0,
        copies: 0,
        revocations: 0,
        strays: false,
        is_brief: false,
        without: None,
    }
}

/// A process whose two tasks pass their holds on, and another process.
fn passing() -> Rules {
    Rules { tasks: vec![0, 0, 1], ..two() }
}

/// The store may go back to any earlier state.
fn going_back() -> Rules {
    Rules { copies: 1, slow: 0, ..two() }
}

/// The store may forget or go back, and then has only a brief quarantine.
fn brief() -> Rules {
    Rules { is_brief: true, ..going_back() }
}

/// Each task asks for the lock twice.
fn twice() -> Rules {
    Rules { turns: 2, renewals: 0, losses: 0, slow: 0, ..two() }
}

/// A process whose holds linger beyond their lease for its next turn, and another process.
fn lingering() -> Rules {
    Rules { linger: 4, ..twice() }
}

/// The worlds that were reached, each with the world before it and the step between them.
type Seen = HashMap<u64, (u64, Step), FixedState>;

/// Visits every world that can be reached. Returns their number, or the steps to the first breach
/// that is `wanted`.
fn explore(rules: &Rules, wanted: impl Fn(Breach) -> bool) -> Result<usize, String> {
    let first = World::new(rules);
    // 64 bits of a world stand for it. Two worlds that share them would hide one of many paths.
    let mut seen = Seen::default();
    let mut ahead = vec![first];
    while let Some(world) = ahead.pop() {
        let from = digest(&world);
        for step in world.steps(rules) {
            let mut next = world.clone();
            next.take(rules, step);
            let to = digest(&next);
            let Entry::Vacant(new) = seen.entry(to) else { continue };
            new.insert((from, step));
            if next.breaches.iter().any(|breach| wanted(*breach)) {
                return Err(tell(rules, &way(rules, &seen, to)));
            }
            if next.breaches.is_empty() {
                ahead.push(next);
            }
        }
    }
    Ok(seen.len())
}

fn digest(world: &World) -> u64 {
    FixedState::default().hash_one(world)
}

/// The steps from the first world to another.
fn way(rules: &Rules, seen: &Seen, mut to: u64) -> Vec<Step> {
    let (first, mut steps) = (digest(&World::new(rules)), Vec::new());
    while to != first {
        let (from, step) = seen[&to];
        steps.push(step);
        to = from;
    }
    steps.reverse();
    steps
}

fn tell(rules: &Rules, steps: &[Step]) -> String {
    let mut world = World::new(rules);
    let mut lines = Vec::new();
    for step in steps {
        lines.push(world.describe(*step));
        world.take(rules, *step);
    }
    format!("{:?}:\n{}", world.breaches, lines.join("\n"))
}

/// Takes steps at random, in many runs, until one is wrong.
fn walk(rules: &Rules, runs: u64) -> Result<(), String> {
    for seed in 0..runs {
        let (mut random, mut world) = (Random::new(seed), World::new(rules));
        let mut taken = Vec::new();
        while world.now < rules.end {
            let steps = world.steps(rules);
            // Time passes in every third step, or nothing would ever lapse.
            let at = match random.bits() % 3 {
                0 => 0,
                _ => usize::try_from(random.bits() % steps.len() as u64).unwrap(),
            };
            taken.push(steps[at]);
            world.take(rules, steps[at]);
            if !world.breaches.is_empty() {
                return Err(tell(rules, &taken));
            }
        }
    }
    Ok(())
}

#[track_caller]
fn is_safe(rules: &Rules) {
    let worlds = explore(rules, |_| true).unwrap_or_else(|way| panic!("{way}"));
    println!("{worlds} worlds");
    assert!(worlds > 10_000, "{worlds} worlds");
}

#[test]
fn two_processes_are_safe_with_a_store_that_forgets() {
    is_safe(&two());
}

#[test]
fn two_processes_are_safe_with_a_store_that_goes_back() {
    is_safe(&going_back());
}

#[test]
fn two_processes_are_safe_with_a_brief_quarantine() {
    is_safe(&brief());
}

#[test]
fn two_processes_are_safe_if_each_asks_twice() {
    is_safe(&twice());
}

#[test]
fn two_processes_are_safe_if_a_request_arrives_twice() {
    is_safe(&Rules { repeats: 1, losses: 0, ..two() });
}

/// After the loss, the revoked hold and the next one may both come back, in any order.
#[test]
fn two_processes_are_safe_if_an_operator_ends_a_hold() {
    is_safe(&Rules { revocations: 1, slow: 0, ..two() });
}

#[test]
fn a_hold_that_tasks_pass_on_is_safe() {
    is_safe(&Rules { renewals: 0, ..passing() });
}

#[test]
fn a_hold_that_lingers_is_safe() {
    is_safe(&lingering());
}

#[test]
fn three_processes_are_safe() {
    is_safe(&Rules { tasks: vec![0, 1, 2], timings: vec![timing(3, 1); 3], renewals: 0, ..two() });
}

#[test]
fn many_processes_at_random_are_safe() {
    let large = Rules {
        tasks: vec![0, 0, 0, 1, 1, 2],
        timings: vec![timing(24, 2), timing(12, 1), timing(36, 3)],
        end: 400,
        slow: 3,
        turns: 20,
        renewals: 5,
        losses: 4,
        repeats: 5,
        strays: true,
        ..two()
    };
    for (limit, quantum, linger) in [(1, 2, 0), (2, 2, 3), (1, large.end, 30)] {
        for copies in [0, 3] {
            let rules = Rules { limit, quantum, linger, copies, ..large.clone() };
            walk(&rules, 1_000).unwrap_or_else(|way| panic!("{way}"));
        }
    }
    let trusting = Rules { copies: 3, without: Some(Assumption::OldDataIsALoss), ..large };
    walk(&trusting, 1_000).expect_err("the walks go back to states that matter");
}

/// The store cannot know which of them had ended. If it ended one that is good, another claim could
/// get its unit too early.
#[test]
fn holds_that_only_exceed_the_limit_together_all_stay() {
    let mut server = server::Server::new(2);
    server.promise(10);
    server.forget();
    assert!(server.begin(0));
    for claim in [2, 3, 1] {
        server.reclaim(claim, claim, 20, 5);
        server.end_earlier();
    }
    for claim in [1, 2] {
        assert_eq!(server.enter(4, 20, 10), None, "there is no room");
        assert_eq!(server.fence(claim, 10), Some(claim));
        server.leave(claim);
    }
    assert!(server.enter(4, 20, 10).is_some());
}

/// So the tests above would notice a breach.
#[test]
fn without_any_one_assumption_a_breach_is_found() {
    for (without, breach, rules) in [
        (Assumption::Drift, Breach::Overlap, two()),
        (Assumption::Quarantine, Breach::Overlap, two()),
        (Assumption::CountedFromTheLoss, Breach::Overlap, two()),
        (Assumption::RaisedFences, Breach::Fence, two()),
        (Assumption::RaisedFences, Breach::StaleWrite, two()),
        (Assumption::CountedFromTheSend, Breach::Overlap, two()),
        (Assumption::AnswerInTime, Breach::Overlap, two()),
        (Assumption::OldMessages, Breach::Overlap, two()),
        (Assumption::AnswersInOrder, Breach::Overlap, two()),
        (Assumption::FencesOfTasks, Breach::StaleWrite, passing()),
        (Assumption::FencesOfTasks, Breach::Fence, lingering()),
        (Assumption::CheckedFences, Breach::StaleWrite, two()),
        (Assumption::LaterStays, Breach::Both, Rules { revocations: 1, ..two() }),
        (Assumption::OldDataIsALoss, Breach::Overlap, going_back()),
        (Assumption::NewClaimIds, Breach::Overlap, twice()),
        (Assumption::NoEviction, Breach::Overlap, brief()),
        (Assumption::HoldersReturn, Breach::Overlap, brief()),
        (Assumption::Disturbed, Breach::Overlap, brief()),
    ] {
        let found = explore(&Rules { without: Some(without), ..rules }, |found| found == breach);
        println!("without {without:?}: {found:?}");
        found.expect_err("a search that finds nothing proves nothing");
    }
}
