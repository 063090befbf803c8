//! How workers divide partitions: the quotas, and examples for each rule of a worker's step.

use std::collections::HashSet;
use std::time::Duration;

use leasehold_core::recipes::partitions::Seen::{Free, Frozen, Held, Unknown};
use leasehold_core::recipes::partitions::{
    Group, Plan, Seen, Situation, Warning, Worker, order, quota,
};
use leasehold_core::{Fence, Line, Note, Party};

const PAUSE: Duration = Duration::from_secs(1);

fn note(id: &str, joined: u64, generation: u64, help: bool) -> String {
    format!("{id} joined={joined} generation={generation} help={help}")
}

/// The group key's holders, with increasing fencing tokens.
fn line(notes: impl IntoIterator<Item = String>) -> Line {
    let holders = notes.into_iter().zip(1..).map(|(note, fence)| {
        let mut party = Party::new(1, u32::MAX);
        (party.note, party.fence) = (Note::new(&note).unwrap(), Some(Fence::new(fence)));
        party
    });
    Line::new(holders.collect(), Vec::new())
}

/// Workers `a` and `b`, with a quota of three each.
fn pair(b_needs_help: bool) -> Line {
    line([note("a", 1, 2, false), note("b", 2, 2, b_needs_help)])
}

fn situation<'a>(line: &'a Line, id: &'a str, owned: &[usize]) -> Situation<'a> {
    let (group, owned) = (Some(Group::new(line, id)), owned.to_vec());
    Situation { partitions: 6, group, is_joined: true, owned, stopping: [].into(), pause: PAUSE }
}

fn step(worker: &mut Worker, now: &Situation<'_>, seen: &[(usize, Seen)]) -> Plan {
    worker.observe(now);
    worker.plan(now, &seen.iter().copied().collect(), Duration::ZERO)
}

/// A worker that is past its first step.
fn worker() -> Worker {
    Worker { age: PAUSE, content: PAUSE, ..Worker::default() }
}

/// The warnings of 90 equal steps, each with the number of steps before it.
fn warnings(now: &Situation<'_>, seen: &[(usize, Seen)]) -> Vec<(usize, Warning)> {
    let mut worker = worker();
    let of_step = |at| step(&mut worker, now, seen).warnings.into_iter().map(move |it| (at, it));
    (0..90).flat_map(of_step).collect()
}

#[test]
fn quotas_are_even_and_a_change_moves_the_fewest() {
    for partitions in 1..=70 {
        for workers in 1..=24 {
            let quotas = |workers| (0..workers).map(move |rank| quota(partitions, workers, rank));
            assert_eq!(quotas(workers).sum::<usize>(), partitions);
            assert!(quotas(workers).max().unwrap() - quotas(workers).min().unwrap() <= 1);
            assert_eq!(quota(partitions, workers, workers), 0);
            // After a join, the others only give.
            assert!(quotas(workers).zip(quotas(workers + 1)).all(|(old, new)| new <= old));
            // After any departure, the others only take.
            for gone in 0..=workers {
                let stay = quotas(workers + 1).enumerate().filter(|(rank, _)| *rank != gone);
                assert!(stay.zip(quotas(workers)).all(|((_, old), new)| new >= old));
            }
            let tried: HashSet<_> = order(partitions, workers, workers - 1).collect();
            assert_eq!(tried, (0..partitions).collect());
        }
    }
}

#[test]
fn each_worker_starts_at_another_free_partition() {
    assert_eq!(order(6, 3, 0).collect::<Vec<_>>(), [0, 1, 2, 3, 4, 5]);
    assert_eq!(order(6, 3, 2).collect::<Vec<_>>(), [4, 5, 0, 1, 2, 3]);
}

#[test]
fn a_new_worker_starts_a_generation_and_takes_nothing_yet() {
    let (line, mut worker) = (pair(false), Worker::default());
    let now = situation(&line, "c", &[]);
    assert!(!worker.observe(&now));
    for again in [Duration::from_millis(1), PAUSE] {
        let plan = step(&mut worker, &now, &[(0, Free)]);
        assert_eq!((plan.join, plan.wanted, plan.again), (Some(note("c", 3, 3, false)), 0, again));
    }
}

#[test]
fn a_member_rejoins_only_to_confirm_or_after_a_loss() {
    let line = line([note("a", 1, 1, false), note("b", 2, 2, false)]);
    let join = |id, is_joined| {
        step(&mut worker(), &Situation { is_joined, ..situation(&line, id, &[]) }, &[]).join
    };
    assert_eq!(join("a", true), Some(note("a", 1, 2, false)));
    assert_eq!(join("b", true), None);
    assert_eq!(join("b", false), Some(note("b", 2, 2, false)));
}

#[test]
fn partitions_are_handed_over_only_to_confirmed_workers() {
    for (line, released) in [
        (line([note("a", 1, 3, false), note("dead", 2, 2, false), note("c", 3, 3, false)]), 3..6),
        (line([note("a", 1, 2, false), note("b", 2, 3, false), note("c", 3, 3, false)]), 2..6),
        // A worker briefly has two claims while it replaces its note.
        (line([note("a", 1, 2, false), note("b", 2, 2, false), note("b", 2, 2, true)]), 3..6),
    ] {
        let plan = step(&mut worker(), &situation(&line, "a", &[0, 1, 2, 3, 4, 5]), &[]);
        assert_eq!(plan.release, released.collect::<Vec<_>>(), "{line:?}");
    }
}

#[test]
fn with_an_old_release_all_workers_rank_by_fencing_token() {
    let line = line([note("b", 3, 3, false), note("a", 2, 2, false), "old".to_owned()]);
    for (id, share) in [("b", 3), ("a", 2)] {
        let (now, mut worker) =
            (Situation { partitions: 7, ..situation(&line, id, &[]) }, worker());
        assert_eq!(step(&mut worker, &now, &[]).join, None);
        assert_eq!(worker.share, Some(share), "{id}");
    }
}

#[test]
fn a_worker_reads_partitions_only_to_take_one_or_to_help() {
    let reads = |help, owned| worker().observe(&situation(&pair(help), "a", owned));
    assert!(reads(false, &[0, 1]) && reads(true, &[0, 1, 2]));
    assert!(!reads(false, &[0, 1, 2]));
    assert!(!worker().observe(&situation(&pair(true), "b", &[3, 4, 5])));
}

#[test]
fn a_worker_tries_a_different_free_partition_first_each_step() {
    let (line, mut worker) = (pair(false), worker());
    for tried in [[2, 3, 5], [3, 5, 2], [5, 2, 3], [2, 3, 5]] {
        let seen = [(1, Frozen), (2, Free), (3, Free), (4, Held), (5, Free)];
        let plan = step(&mut worker, &situation(&line, "a", &[0]), &seen);
        assert_eq!((plan.acquire, plan.wanted), (tried.to_vec(), 2));
    }
}

#[test]
fn a_member_gets_four_steps_to_confirm_before_its_share_goes() {
    let line = line([note("a", 1, 3, false), note("slow", 2, 2, false), note("c", 3, 3, false)]);
    let (now, mut worker) = (situation(&line, "a", &[0, 1]), worker());
    assert_eq!([(); 5].map(|()| step(&mut worker, &now, &[(5, Free)]).wanted), [0, 0, 0, 0, 1]);
}

/// Otherwise each new process of a worker in a crash loop takes its dead predecessor's partitions.
#[test]
fn an_older_worker_takes_a_free_partition_before_a_new_one() {
    let notes = [note("older", 1, 3, false), note("dead", 2, 2, false), note("new", 3, 3, false)];
    let steps_before_attempt = |line: &Line, id, owned| {
        let (now, mut worker) = (situation(line, id, owned), worker());
        // The dead worker holds the partition until its TTL expires.
        for _ in 0..5 {
            step(&mut worker, &now, &[(5, Held)]);
        }
        (0..10).find(|_| step(&mut worker, &now, &[(5, Free)]).wanted > 0)
    };
    assert_eq!(steps_before_attempt(&line(notes.clone()), "older", &[0, 1]), Some(0));
    // Two workers' steps may be up to one pause apart.
    assert_eq!(steps_before_attempt(&line(notes), "new", &[]), Some(2));
    assert_eq!(steps_before_attempt(&pair(false), "b", &[]), Some(0));
}

#[test]
fn a_worker_that_cannot_reach_its_quota_asks_for_help() {
    let line = pair(false);
    let join = |owned, stopping: &[usize], seen| {
        let stopping = stopping.iter().copied().collect();
        let plan =
            step(&mut worker(), &Situation { stopping, ..situation(&line, "a", owned) }, seen);
        assert!(plan.acquire.is_empty());
        plan.join
    };
    let request = Some(note("a", 1, 2, true));
    assert_eq!(join(&[0], &[], &[(1, Unknown)]), request);
    assert_eq!(join(&[0], &[1], &[(1, Free)]), request);
    assert_eq!(join(&[0], &[1], &[(1, Held)]), None);
    assert_eq!(join(&[0, 1, 2], &[], &[(3, Unknown)]), None);
}

#[test]
fn a_helper_adopts_an_orphan_until_the_request_is_withdrawn() {
    let (helped, healthy, mut worker) = (pair(true), pair(false), worker());
    let now = situation(&helped, "a", &[0, 1, 2]);
    let plan = step(&mut worker, &now, &[(5, Free)]);
    assert_eq!((plan.wanted, plan.again), (0, PAUSE * 4));
    let plan = step(&mut worker, &now, &[(5, Free)]);
    assert_eq!((plan.acquire, plan.wanted), (vec![5], 1));
    assert!(step(&mut worker, &situation(&helped, "a", &[0, 1, 2, 5]), &[]).release.is_empty());
    assert_eq!(step(&mut worker, &situation(&healthy, "a", &[0, 1, 2, 5]), &[]).release, [5]);
}

#[test]
fn a_partition_must_be_free_for_four_pauses_to_be_adopted() {
    for (pauses, wanted) in [(3, 0), (4, 1)] {
        let mut worker = worker();
        for _ in 0..pauses {
            step(&mut worker, &situation(&pair(false), "a", &[0, 1, 2]), &[(5, Free)]);
        }
        let plan = step(&mut worker, &situation(&pair(true), "a", &[0, 1, 2]), &[(5, Free)]);
        assert_eq!(plan.wanted, wanted, "after {pauses} pauses");
    }
}

#[test]
fn without_a_request_a_worker_stays_within_its_quota() {
    let (line, mut worker) = (pair(false), worker());
    for _ in 0..10 {
        let plan = step(&mut worker, &situation(&line, "a", &[0, 1, 2]), &[(5, Free)]);
        assert_eq!((plan.acquire, plan.wanted, plan.again), (vec![], 0, PAUSE));
    }
}

#[test]
fn a_partition_is_an_orphan_until_it_is_seen_to_be_taken() {
    let line = pair(true);
    for (owned, seen, is_remembered) in [
        ([0, 1, 2], &[(4, Held)][..], true),
        ([0, 1, 2], &[(5, Held)], false),
        ([0, 1, 5], &[(4, Held)], false),
        ([0, 1, 2], &[], false),
    ] {
        let mut worker = worker();
        step(&mut worker, &situation(&line, "a", &[0, 1, 2]), &[(5, Free)]);
        step(&mut worker, &situation(&line, "a", &owned), seen);
        assert_eq!(worker.orphan.is_some(), is_remembered, "{owned:?} {seen:?}");
    }
}

#[test]
fn a_worker_that_cannot_read_the_group_keeps_its_share() {
    let (line, mut worker) = (pair(false), worker());
    let now = situation(&line, "a", &[0, 1, 2]);
    step(&mut worker, &now, &[]);
    let now = Situation { group: None, ..now };
    let plan = step(&mut worker, &now, &[(5, Free)]);
    assert_eq!((plan.release, plan.warnings), (vec![], vec![Warning::Unreachable]));
    assert_eq!(step(&mut worker, &now, &[(5, Free)]).acquire, [5]);
}

#[test]
fn each_warning_names_its_cause_and_repeats_once_a_minute() {
    let line = pair(false);
    let (short, full) = (situation(&line, "a", &[0]), situation(&line, "a", &[0, 1, 2]));
    let from = |first, warning| [(first, warning), (first + 60, warning)];
    assert_eq!(warnings(&full, &[]), []);
    assert_eq!(warnings(&short, &[(1, Held)]), from(13, Warning::Starved));
    assert_eq!(warnings(&short, &[(1, Unknown)]), from(0, Warning::Unreachable));
    assert_eq!(warnings(&short, &[(1, Frozen)]), from(0, Warning::Frozen(1)));
    let blocked = Situation { stopping: [1].into(), ..short };
    assert_eq!(warnings(&blocked, &[(1, Free)]), from(10, Warning::Stuck(1)));

    let closed = Line::new(line.holders.clone(), vec![Party::new(u32::MAX, u32::MAX)]);
    let newcomer = situation(&closed, "c", &[]);
    assert_eq!(warnings(&newcomer, &[]), from(0, Warning::Closed));
    assert_eq!(step(&mut worker(), &newcomer, &[]).join, None);
}
