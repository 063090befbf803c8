//! The cost of the operations, in steps of `SQLite`. It must not grow with the claims and sessions
//! of others.

use std::num::NonZeroU32;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use leasehold_core::{Claim, ClaimId, Enter, Key, Note, Place, SessionId};

use super::super::{Failure, Wire};
use super::{TTL, exclusive, open, open_session, step, terms};

/// How many steps the virtual machine of `SQLite` takes for `work`.
fn steps<T>(wire: &mut Wire, work: impl FnOnce(&mut Wire) -> Result<T, Failure>) -> u64 {
    let count = Arc::new(AtomicU64::new(0));
    let counting = Arc::clone(&count);
    let each = move || {
        counting.fetch_add(1, Ordering::Relaxed);
        false
    };
    wire.conn.progress_handler(1, Some(each)).unwrap();
    step(wire, work);
    wire.conn.progress_handler(0, None::<fn() -> bool>).unwrap();
    count.load(Ordering::Relaxed)
}

/// Enters a claim on `k` for each number.
fn queue_up(wire: &mut Wire, session: &SessionId, numbers: Range<u32>) {
    for number in numbers {
        let mut id = [9; 16];
        id[..4].copy_from_slice(&number.to_le_bytes());
        let (id, key) = (ClaimId::from_random(id), Key::new("k").unwrap());
        let claim = Claim::exclusive(id, key, Note::default());
        step(wire, |wire| wire.enter(1, session, &claim, Enter::Wait)).unwrap();
    }
}

/// Once, a thousand waiters kept the file busy by reading their line, and holders were renewed too
/// late.
#[test]
fn the_cost_for_holders_does_not_grow_with_the_waiters() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let [mine, theirs] = ["mine", "theirs"].map(|name| open_session(&mut wire, 1, name, TTL));
    let holders = [1, 2, 3].map(|id| exclusive(id, "k"));
    let mut costs = Vec::new();
    // The first round prepares the statements.
    for crowd in [10, 10, 200] {
        for claim in &holders {
            step(&mut wire, |wire| wire.enter(1, &mine, claim, Enter::Wait)).unwrap();
        }
        queue_up(&mut wire, &theirs, 0..crowd);
        let [first, second, _] = &holders;
        let renewal = steps(&mut wire, |wire| wire.renew(1, &mine, &holders));
        let note = steps(&mut wire, |wire| wire.amend(1, &mine, first));
        let release = steps(&mut wire, |wire| wire.leave(1, &mine, first));
        let grant = steps(&mut wire, |wire| wire.enter(1, &mine, second, Enter::Wait));
        let withdrawal = steps(&mut wire, |wire| wire.leave(1, &mine, &holders[2]));
        costs.push([renewal, note, release, grant, withdrawal]);
        step(&mut wire, |wire| wire.end_session(1, &theirs));
        step(&mut wire, |wire| wire.leave(1, &mine, second));
        step(&mut wire, |wire| wire.open_session(1, &theirs, &terms(TTL), "peer"));
    }
    assert_eq!(costs[1], costs[2]);
}

/// Once, it read all waiters twice, and asked the kernel for each of them whether its process was
/// alive.
#[test]
fn the_head_of_a_line_only_counts_the_other_waiters() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let session = open_session(&mut wire, 1, "s", TTL);
    let key = Key::new("k").unwrap();
    let mut costs = Vec::new();
    // The first round prepares the statements.
    for numbers in [0..10, 10..20, 20..220] {
        queue_up(&mut wire, &session, numbers);
        costs.push(steps(&mut wire, |wire| wire.head(1, &key, 1)));
    }
    let head = step(&mut wire, |wire| wire.head(1, &key, 1));
    assert_eq!((head.line.waiters.len(), head.more_waiters), (1, 218));
    // SQLite takes three steps to count a claim, and dozens of steps to read it.
    assert!(costs[2] - costs[1] < 200 * 6, "{costs:?}");
}

/// Once, the question read all claims that hold beside each other.
#[test]
fn a_look_for_waiters_costs_the_same_for_any_number_of_holders() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let session = open_session(&mut wire, 1, "s", TTL);
    let key = Key::new("k").unwrap();
    let mut costs = Vec::new();
    // The first round prepares the statement.
    for holders in [0..1, 1..2, 2..200_u8] {
        for id in holders {
            let id = ClaimId::from_random([id; 16]);
            let (one, all) = (NonZeroU32::MIN, NonZeroU32::MAX);
            let reader = Claim::counting(id, key.clone(), Note::default(), one, all).unwrap();
            step(&mut wire, |wire| wire.enter(1, &session, &reader, Enter::Try)).unwrap();
        }
        costs.push(steps(&mut wire, |wire| wire.is_awaited(&key)));
    }
    assert_eq!(costs[1], costs[2]);
}

/// Once, the end of a session read all claims of the file, even if the last claim of the session
/// had left in the same transaction. A gateway may have to end thousands of sessions at once.
#[test]
fn the_end_of_a_session_costs_the_same_beside_any_others() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let crowd = open_session(&mut wire, 1, "crowd", TTL);
    let mut costs = Vec::new();
    // The first round prepares the statements.
    for numbers in [0..10, 10..20, 20..220] {
        queue_up(&mut wire, &crowd, numbers);
        let [left, ended] = ["left", "ended"].map(|name| open_session(&mut wire, 1, name, TTL));
        let [first, second] = [1, 2].map(|id| exclusive(id, "k"));
        for (session, claim) in [(&left, &first), (&ended, &second)] {
            step(&mut wire, |wire| wire.enter(1, session, claim, Enter::Wait)).unwrap();
        }
        let leaving = steps(&mut wire, |wire| {
            wire.leave(1, &left, &first)?;
            wire.end_session(1, &left)
        });
        let ending = steps(&mut wire, |wire| wire.end_session(1, &ended));
        costs.push([leaving, ending]);
    }
    assert_eq!(costs[1], costs[2]);
    let line = step(&mut wire, |wire| wire.inspect(1, &Key::new("k").unwrap()));
    assert_eq!((line.holders.len(), line.waiters.len()), (1, 219));
}

/// Once, each opener read all sessions. A gateway opens a session for each request.
#[test]
fn the_cost_of_a_session_does_not_grow_with_the_sessions() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let mut costs = Vec::new();
    // The first round prepares the statements.
    for numbers in [0..10, 10..20, 20..220] {
        for number in numbers {
            open_session(&mut wire, 1, &format!("s{number}"), TTL);
        }
        let next = SessionId::new(&format!("next {}", costs.len()));
        costs.push(steps(&mut wire, |wire| wire.open_session(1, &next, &terms(TTL), "peer")));
    }
    assert_eq!(costs[1], costs[2]);
}

/// Once, each of ten thousand waiters counted a thousand others each time it asked, and read a
/// hundred of them.
#[test]
fn a_waiter_in_a_long_line_reads_few_of_the_others() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let [mine, _crowd] = ["mine", "crowd"].map(|name| open_session(&mut wire, 1, name, TTL));
    let [holder, waiter] = [1, 2].map(|id| exclusive(id, "k"));
    step(&mut wire, |wire| wire.enter(1, &mine, &holder, Enter::Wait)).unwrap();
    let crowd = "WITH RECURSIVE n(i) AS (SELECT 2 UNION ALL SELECT i + 1 FROM n WHERE i < 1200)
        INSERT INTO claims
        SELECT 'k', i, randomblob(16), 'crowd', 1, 1, '', 1, NULL, NULL FROM n";
    wire.batch(crowd).unwrap();
    let first = steps(&mut wire, |wire| wire.enter(1, &mine, &waiter, Enter::Wait));
    let again = steps(&mut wire, |wire| wire.enter(1, &mine, &waiter, Enter::Wait));
    assert!(again * 10 < first, "{again} steps after {first}");

    wire.batch("DELETE FROM claims WHERE ticket BETWEEN 2 AND 1190").unwrap();
    let later = 1 + 1_000_000_000;
    let entered = step(&mut wire, |wire| wire.enter(later, &mine, &waiter, Enter::Wait)).unwrap();
    let Place::Waiting(waiting) = &entered.place else { panic!("{entered:?}") };
    assert_eq!(waiting.ahead.rank, Some(10));
}
