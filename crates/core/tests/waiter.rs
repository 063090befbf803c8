//! A model of the short lease, in the table of the store. Two tasks share a session: one waits and
//! sends heartbeats, and the other takes a free key. Each request and each answer may arrive at any
//! later time, or never.

use std::time::Duration;

use leasehold_core::waiter::{LEASE, ShortLease};
use leasehold_core::{Claim, ClaimId, Enter, Key, Moment, Note, SessionId, Table, Terms};

const TTL: Duration = Duration::from_mins(10);
const NOW: Moment = Moment::ORIGIN;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Broken {
    Nothing,
    OnlyTheWaiterRenews,
    OnlyAnsweredHeartbeatsCount,
    RenewalCoversLaterHeartbeats,
}

#[derive(Debug, Clone, Copy)]
enum Step {
    SendHeartbeat,
    Shorten,
    HearHeartbeat,
    /// A renewal for an earlier hold, which has ended meanwhile.
    SendRenewal,
    Renew,
    HearRenewal,
    HandOver,
    TakeFreeKey,
    /// The task of this key has heard of its grant, and uses it.
    Use(&'static str),
}

/// The steps of each sequence have their order, and the sequences interleave in all ways.
const SEQUENCES: [&[Step]; 4] = [
    &[Step::SendHeartbeat, Step::Shorten, Step::HearHeartbeat],
    &[Step::SendRenewal, Step::Renew, Step::HearRenewal],
    &[Step::HandOver, Step::Use("busy")],
    &[Step::TakeFreeKey, Step::Use("free")],
];

fn claim(id: u8, key: &str) -> Claim {
    Claim::exclusive(ClaimId::from_random([id; 16]), Key::new(key).unwrap(), Note::default())
}

/// Whether a used grant had a short lease after any step, and whether an unused one had.
fn play(steps: &[Step], broken: Broken) -> (bool, bool) {
    let (mut table, [ours, theirs]) = (Table::new(0), ["ours", "theirs"].map(SessionId::new));
    let (holder, waiter) = (claim(1, "busy"), claim(2, "busy"));
    for (session, claim) in [(&theirs, &holder), (&ours, &waiter)] {
        let terms = Terms { ttl: TTL, owner: Note::default(), detached: false };
        table.open(NOW, session.clone(), terms);
        table.enter(NOW, session, claim, Enter::Wait).unwrap();
    }
    let [mut known, mut before] = [ShortLease::default(); 2];
    let (mut has_shortened, mut is_used, mut found) = (false, false, (false, false));
    for step in steps {
        match (step, broken) {
            (Step::SendHeartbeat, Broken::OnlyAnsweredHeartbeatsCount) => {}
            (Step::SendHeartbeat, _) => known.sending(),
            (Step::Shorten, _) => has_shortened = table.shorten(NOW, &ours, &waiter),
            (Step::HearHeartbeat, Broken::OnlyAnsweredHeartbeatsCount) => {
                known.sending();
                known.answered(has_shortened);
            }
            (Step::HearHeartbeat, _) => known.answered(has_shortened),
            (Step::SendRenewal, _) => before = known,
            (Step::Renew, _) => _ = table.renew(NOW, &ours, &[]),
            (Step::HearRenewal, Broken::RenewalCoversLaterHeartbeats) => known.renewed(known),
            (Step::HearRenewal, _) => known.renewed(before),
            (Step::HandOver, _) => _ = table.leave(NOW, &theirs, &holder),
            (Step::TakeFreeKey, _) => _ = table.enter(NOW, &ours, &claim(3, "free"), Enter::Try),
            (Step::Use("free"), Broken::OnlyTheWaiterRenews) => is_used = true,
            (Step::Use(_), _) => {
                if known.needs_renewal() {
                    table.renew(NOW, &ours, &[]);
                    known.renewed(known);
                }
                is_used = true;
            }
        }
        let line = table.inspect(NOW, &waiter.key);
        let is_short = line.waiters.last().unwrap_or(&line.holders[0]).left == Some(LEASE);
        found.0 |= is_short && is_used;
        found.1 |= is_short && !is_used && line.waiters.is_empty();
    }
    found
}

fn explore(taken: &mut Vec<Step>, left: [&[Step]; 4], broken: Broken) -> (bool, bool) {
    let outcomes = (0..left.len()).filter_map(|at| {
        let (mut rest, (step, later)) = (left, left[at].split_first()?);
        rest[at] = later;
        taken.push(*step);
        let found = explore(taken, rest, broken);
        taken.pop();
        Some(found)
    });
    let found = outcomes.reduce(|one, other| (one.0 || other.0, one.1 || other.1));
    found.unwrap_or_else(|| play(taken, broken))
}

#[test]
fn only_a_grant_that_nobody_uses_has_a_short_lease() {
    assert_eq!(explore(&mut Vec::new(), SEQUENCES, Broken::Nothing), (false, true));
}

#[test]
fn each_rule_is_necessary() {
    for broken in [
        Broken::OnlyTheWaiterRenews,
        Broken::OnlyAnsweredHeartbeatsCount,
        Broken::RenewalCoversLaterHeartbeats,
    ] {
        assert!(explore(&mut Vec::new(), SEQUENCES, broken).0, "{broken:?}");
    }
}
