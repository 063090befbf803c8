//! Tests for the file after a reboot, lost commits or replacement.

mod cost;
mod garbage;
mod model;
mod records;

use std::num::NonZeroU32;
use std::path::Path;
use std::time::Duration;

use leasehold_core::{
    Ahead, Claim, ClaimId, Enter, Key, Left, Note, Place, Renewed, SessionId, Terms,
};

use super::operations::Rejection;
use super::*;
use crate::aux_files::with_suffix;
use crate::wake::WakeMessage;

fn open(path: &Path, boot: &str, floor: i64) -> Wire {
    try_open(DatabaseFile::prepare(path).unwrap(), boot, floor).unwrap()
}

fn try_open(place: DatabaseFile, boot: &str, floor: i64) -> Result<Wire, Failure> {
    Wire::open(place, Boot::named(boot), floor, Arc::default())
}

const TTL: Duration = Duration::from_secs(10);

fn step<T>(wire: &mut Wire, work: impl FnOnce(&mut Wire) -> Result<T, Failure>) -> T {
    wire.begin(Durability::Fences).unwrap();
    let outcome = work(wire).unwrap();
    wire.commit().unwrap();
    outcome
}

fn terms(ttl: Duration) -> Terms {
    // Detached, because the model has no processes.
    Terms { ttl, owner: Note::new("o").unwrap(), detached: true }
}

fn exclusive(id: u8, key: &str) -> Claim {
    Claim::exclusive(ClaimId::from_random([id; 16]), Key::new(key).unwrap(), Note::default())
}

fn open_session(wire: &mut Wire, now: i64, name: &str, ttl: Duration) -> SessionId {
    let session = SessionId::new(name);
    step(wire, |wire| {
        let peer = wire.ensure_peer()?;
        wire.open_session(now, &session, &terms(ttl), &peer)
    });
    session
}

/// Acquires and releases a claim, and returns its fencing token.
fn take(wire: &mut Wire, now: i64, session: &SessionId, claim: &Claim) -> u64 {
    let entered = step(wire, |wire| wire.enter(now, session, claim, Enter::Try)).unwrap();
    let Place::Held(fence) = entered.place else {
        panic!("not held: {entered:?}");
    };
    assert_eq!(step(wire, |wire| wire.leave(now, session, claim)), Left::Released);
    fence.get()
}

/// If the handle lost track of the claim, it would hold its key as long as its session lived.
#[test]
fn a_claim_that_lands_in_the_transaction_of_its_leave_can_be_left() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let (session, claim) = (open_session(&mut wire, 1, "s", TTL), exclusive(1, "k"));
    let overtaken = |wire: &mut Wire, now| {
        wire.leave(now, &session, &claim)?;
        wire.enter(now, &session, &claim, Enter::Try)
    };
    step(&mut wire, |wire| overtaken(wire, 2)).unwrap();
    wire.begin(Durability::Fences).unwrap();
    overtaken(&mut wire, 3).unwrap().unwrap();
    wire.roll_back();
    assert_eq!(step(&mut wire, |wire| wire.leave(4, &session, &claim)), Left::Released);
    assert!(step(&mut wire, |wire| wire.keys(4, "", false)).is_empty());
}

#[test]
fn fences_grow_over_a_power_loss_that_took_the_last_commits() {
    let root = tempfile::tempdir().unwrap();
    let [live, lost] = ["live.db", "lost.db"].map(|name| root.path().join(name));
    let claim = exclusive(1, "k");

    let mut wire = open(&live, "first", 5_000);
    let session = open_session(&mut wire, 1, "s", TTL);
    // The last synced commit reserved the block, so at least this state survives a power failure.
    std::fs::copy(&live, &lost).unwrap();
    std::fs::copy(with_suffix(&live, "-wal"), with_suffix(&lost, "-wal")).unwrap();
    let given: Vec<u64> = (0..100).map(|_| take(&mut wire, 2, &session, &claim)).collect();
    assert!(given.is_sorted_by(|a, b| a < b));
    drop(wire);

    // The clock of a machine without a battery starts at 1970.
    let mut wire = open(&lost, "second", 0);
    assert_eq!(step(&mut wire, |wire| wire.renew(3, &session, &[])), Renewed::Ended);
    let session = open_session(&mut wire, 3, "t", TTL);
    assert!(take(&mut wire, 3, &session, &claim) > given[99]);
}

#[test]
fn the_reservation_is_on_disk_before_a_fence_is_given() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let mut wire = open(&file, "boot", 0);
    let session = open_session(&mut wire, 1, "s", TTL);
    let claim = exclusive(1, "k");
    for _ in 0..3 {
        let fence = take(&mut wire, 2, &session, &claim);
        assert!(i64::try_from(fence).unwrap() <= wire.read_counter().unwrap().reserved);
        // The reservation is nearly used up, so the next transaction must first reserve more.
        step(&mut wire, |wire| {
            wire.counter.last = wire.counter.reserved - 1;
            Ok(())
        });
        assert!(!wire.try_begin(Durability::Fences), "a caller's thread does not sync");
    }
    let level: i64 = wire.conn.query_row("PRAGMA synchronous", [], |row| row.get(0)).unwrap();
    assert_eq!(level, 1, "back to NORMAL");
}

/// Processes that start together must not each sync in turn while the rest wait.
#[test]
fn a_reservation_of_another_process_is_enough() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let [mut first, mut second] = [(); 2].map(|()| open(&file, "boot", 0));
    // Both have found that no tokens are left.
    first.reserve_on_disk().unwrap();
    let reserved = first.read_counter().unwrap();
    second.reserve_on_disk().unwrap();
    assert_eq!(second.read_counter().unwrap(), reserved);
}

/// Otherwise later locks would sync on their callers' threads.
#[test]
fn commits_are_not_synced_after_a_failed_reservation() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    open_session(&mut wire, 1, "s", TTL);
    let counter = wire.read_counter().unwrap();
    let full = Counter { last: i64::MAX, reserved: i64::MAX, ..counter.clone() };
    wire.write_counter(&full).unwrap();
    assert!(wire.begin(Durability::Fences).is_err());
    // Another process reserves tokens.
    wire.write_counter(&counter).unwrap();
    step(&mut wire, |wire| {
        let level: i64 = wire.value("PRAGMA synchronous", [])?;
        assert_eq!(level, 1, "NORMAL");
        Ok(())
    });
}

/// Tokens must follow the clock across reboots. If they ran ahead, a new file, which starts at the
/// clock, would issue lower ones.
#[test]
fn fences_grow_over_a_boot_and_the_loss_of_the_file() {
    const HOUR: i64 = 3_600_000_000;
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let claim = exclusive(1, "k");
    let mut given = Vec::new();
    // The machine reboots, and an hour passes between uses.
    for (number, boot) in ["first", "second", "third"].into_iter().enumerate() {
        let clock = 1_000 * HOUR + i64::try_from(number).unwrap() * HOUR;
        let mut wire = open(&file, boot, clock);
        let session = open_session(&mut wire, 1, &format!("s{number}"), TTL);
        given.extend((0..10).map(|_| take(&mut wire, 2, &session, &claim)));
        let last = i64::try_from(*given.last().unwrap()).unwrap();
        assert!(last <= clock + HOUR / 2, "{last} is ahead of the clock, {clock}");
    }
    for suffix in ["", "-wal", "-shm"] {
        std::fs::remove_file(with_suffix(&file, suffix)).unwrap();
    }
    let mut wire = open(&file, "third", 1_003 * HOUR);
    let session = open_session(&mut wire, 1, "t", TTL);
    given.push(take(&mut wire, 2, &session, &claim));
    assert!(given.is_sorted_by(|earlier, later| earlier < later), "{given:?}");
}

#[test]
fn a_backup_that_is_restored_after_a_boot_gives_no_fence_twice() {
    let root = tempfile::tempdir().unwrap();
    let [file, backup] = ["l.db", "backup.db"].map(|name| root.path().join(name));
    let claim = exclusive(1, "k");
    let mut given = Vec::new();
    let mut use_it = |name: &str, boot: &str, clock: i64| {
        let mut wire = open(&file, boot, clock);
        let session = open_session(&mut wire, 1, name, TTL);
        given.extend((0..10).map(|_| take(&mut wire, 2, &session, &claim)));
        wire.batch("PRAGMA wal_checkpoint(TRUNCATE)").unwrap();
    };
    use_it("a", "first", 3_600_000_000);
    use_it("b", "second", 7_200_000_000);
    std::fs::copy(&file, &backup).unwrap();
    use_it("c", "second", 10_800_000_000);
    for suffix in ["-wal", "-shm"] {
        std::fs::remove_file(with_suffix(&file, suffix)).unwrap();
    }
    std::fs::rename(&backup, &file).unwrap();
    use_it("d", "second", 14_400_000_000);
    assert!(given.is_sorted_by(|earlier, later| earlier < later), "{given:?}");
}

#[test]
fn a_boot_ends_leases_that_are_over() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let claim = exclusive(1, "k");
    let mut before = open(&file, "first", 0);
    let session = open_session(&mut before, 1_000, "s", TTL);
    step(&mut before, |wire| wire.enter(1_000, &session, &claim, Enter::Wait)).unwrap();

    // The second boot's clock has not yet reached the lease expiry from the first boot.
    drop(before);
    let mut after = open(&file, "second", 0);
    assert!(step(&mut after, |wire| wire.keys(10, "", false)).is_empty());
    let second = open_session(&mut after, 10, "t", TTL);
    let other = exclusive(2, "k");
    let entered = step(&mut after, |wire| wire.enter(10, &second, &other, Enter::Try)).unwrap();
    assert!(matches!(entered.place, Place::Held(_)));
}

/// Its client may run on another machine that did not reboot.
#[test]
fn a_detached_hold_outlasts_a_boot_until_its_ttl() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let mut before = open(&file, "first", 0);
    // The first boot's uptime was an hour longer than the second's.
    let now = before.now();
    let late = now + 3_600_000_000_000;
    let ttl = Duration::from_nanos(u64::try_from(late).unwrap());
    let session = open_session(&mut before, late, "s", ttl);
    step(&mut before, |wire| wire.enter(late, &session, &exclusive(1, "k"), Enter::Try)).unwrap();
    drop(before);

    let mut after = open(&file, "second", 0);
    let mut is_free = |at: i64, id: u8| {
        let session = open_session(&mut after, at, &format!("t{id}"), TTL);
        let claim = exclusive(id, "k");
        let entered = step(&mut after, |wire| wire.enter(at, &session, &claim, Enter::Try));
        matches!(entered.unwrap().place, Place::Held(_))
    };
    assert!(!is_free(now, 2));
    assert!(!is_free(late - 1, 3));
    assert!(is_free(late, 4), "one TTL after the boot");
}

#[test]
fn two_machines_at_once_are_noticed_and_nothing_is_deleted() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let mut before = open(&file, "first", 0);
    let session = open_session(&mut before, 1_000, "s", TTL);
    let claim = exclusive(1, "k");
    step(&mut before, |wire| wire.enter(1_000, &session, &claim, Enter::Wait)).unwrap();
    let mut after = open(&file, "second", 0);
    assert_eq!(after.begin(Durability::Fences).unwrap_err().kind, ErrorKind::Unsupported);
    let renewed =
        step(&mut before, |wire| wire.renew(1_000, &session, std::slice::from_ref(&claim)));
    assert_eq!(renewed, Renewed::Extended { lost: Vec::new() });

    // With no holders, the second process may start. The first notices on its next transaction.
    step(&mut before, |wire| wire.end_session(1_000, &session));
    after.begin(Durability::Fences).unwrap();
    after.commit().unwrap();
    assert_eq!(before.begin(Durability::Fences).unwrap_err().kind, ErrorKind::Unsupported);
}

/// SQLite gives both connections the same shared memory, so the second would grant locks that other
/// processes hold.
#[test]
fn a_file_is_not_opened_beside_a_connection_with_old_files() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let old = open(&file, "boot", 0);
    std::fs::remove_file(with_suffix(&file, "-shm")).unwrap();
    let opened = try_open(DatabaseFile::prepare(&file).unwrap(), "boot", 0);
    assert_eq!(opened.unwrap_err().kind, ErrorKind::Unavailable);
    drop(old);
    open(&file, "boot", 0);
}

/// The second connection must be rejected before it checkpoints the wrong pages.
#[test]
fn a_new_log_is_not_copied_by_the_old_shared_memory() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let mut old = open(&file, "boot", 0);
    let session = open_session(&mut old, 1, "s", TTL);
    for _ in 0..200 {
        take(&mut old, 1, &session, &exclusive(1, "k"));
    }
    step(&mut old, |wire| wire.end_session(1, &session));
    let (before, log) = (std::fs::read(&file).unwrap(), with_suffix(&file, "-wal"));
    let length = std::fs::read(&log).unwrap().len();
    std::fs::remove_file(&log).unwrap();
    std::fs::write(&log, vec![0xaa; length]).unwrap();
    let opened = try_open(DatabaseFile::prepare(&file).unwrap(), "boot", 0);
    assert_eq!(opened.unwrap_err().kind, ErrorKind::Unavailable);
    assert!(std::fs::read(&file).unwrap() == before, "the database is as it was");
}

/// Otherwise the process that is opening the file could get a live holder's lock.
#[test]
fn a_log_removed_during_the_opening_lets_nobody_in() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    drop(open(&file, "boot", 0));
    let place = DatabaseFile::prepare(&file).unwrap();
    let parts = ["-wal", "-shm"].map(|suffix| with_suffix(&file, suffix));
    // A holder has these files open, so their inode numbers are not reused.
    let _open = parts.each_ref().map(|part| std::fs::File::open(part).unwrap());
    let _holder = OwnPeer::new(&Directory::open(&place).unwrap()).unwrap();
    for part in &parts {
        std::fs::remove_file(part).unwrap();
    }
    let opened = try_open(place, "boot", 0);
    assert_eq!(opened.unwrap_err().kind, ErrorKind::Unavailable);
}

#[test]
fn a_claim_id_of_another_session_is_not_taken_for_ones_own() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let [mine, theirs] = ["s", "t"].map(|name| open_session(&mut wire, 1, name, TTL));
    let claim = exclusive(1, "k");
    step(&mut wire, |wire| wire.enter(1, &mine, &claim, Enter::Wait)).unwrap();
    let entered = step(&mut wire, |wire| wire.enter(1, &theirs, &claim, Enter::Wait));
    assert_eq!(entered, Err(Rejection::OtherSession));
    assert_eq!(step(&mut wire, |wire| wire.leave(1, &theirs, &claim)), Left::Gone);
    assert_eq!(step(&mut wire, |wire| wire.leave(1, &mine, &claim)), Left::Released);
}

fn lasting_session(wire: &mut Wire, name: &str) -> SessionId {
    let session = SessionId::new(name);
    step(wire, |wire| {
        let peer = wire.ensure_peer()?;
        wire.open_session(1, &session, &Terms { detached: false, ..terms(TTL) }, &peer)
    });
    session
}

/// Checks the watched processes and the wake-ups.
#[test]
fn each_waiter_watches_the_claim_ahead_and_moves_up_after_it() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let mut wires: Vec<Wire> = (0..3).map(|_| open(&file, "boot", 0)).collect();
    let sessions: Vec<SessionId> = wires
        .iter_mut()
        .enumerate()
        .map(|(at, it)| lasting_session(it, &format!("s{at}")))
        .collect();
    let claims = [1, 2, 3].map(|id| exclusive(id, "k"));
    let names: Vec<String> = wires.iter().map(|it| it.state.name().unwrap().to_owned()).collect();
    let enter = |wires: &mut Vec<Wire>, at: usize| {
        let (session, claim) = (&sessions[at], &claims[at]);
        step(&mut wires[at], |wire| wire.enter(2, session, claim, Enter::Wait)).unwrap().watch
    };
    assert!(enter(&mut wires, 0).is_empty());
    assert_eq!(enter(&mut wires, 1), names[..1]);
    assert_eq!(enter(&mut wires, 2), names[1..2]);

    // The middle claim gives up, so the last one is woken to watch the holder instead.
    let told = step(&mut wires[1], |wire| {
        wire.leave(3, &sessions[1], &claims[1])?;
        Ok(wire.after.outbox.clone())
    });
    assert_eq!(
        told,
        [OutgoingWake { peer: names[2].clone(), message: WakeMessage::Moved(claims[2].id) }]
    );
    assert_eq!(enter(&mut wires, 2), names[..1]);

    // The holder's process dies, and the last claim is granted.
    drop(wires.remove(0));
    let entered =
        step(&mut wires[1], |wire| wire.enter(4, &sessions[2], &claims[2], Enter::Wait)).unwrap();
    assert!(matches!(entered.place, Place::Held(_)), "{entered:?}");
    let ended = step(&mut wires[1], |wire| wire.renew(4, &sessions[0], &[]));
    assert_eq!(ended, Renewed::Ended, "what was judged dead stays dead");
}

#[test]
fn later_openers_clear_away_a_crowd_of_dead_sessions() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    for number in 0..100 {
        let session = open_session(&mut wire, 1, &format!("s{number}"), TTL);
        let claim = exclusive(number, &format!("k{number}"));
        step(&mut wire, |wire| wire.enter(1, &session, &claim, Enter::Try)).unwrap();
    }
    let later = i64::try_from(TTL.as_nanos()).unwrap() * 2;
    assert!(step(&mut wire, |wire| wire.keys(later, "", false)).is_empty(), "ghosts are not shown");
    for number in 0..3 {
        open_session(&mut wire, later, &format!("t{number}"), TTL);
    }
    let count = |table: &str| -> i64 {
        let sql = format!("SELECT count(*) FROM {table}");
        wire.conn.query_row(&sql, [], |row| row.get(0)).unwrap()
    };
    assert_eq!((count("sessions"), count("claims")), (3, 0));
}

/// Such a session's claims are found by a scan rather than individually.
#[test]
fn the_end_of_a_session_with_many_holds_tells_the_next_claims() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let [ends, next] = ["ends", "next"].map(|name| open_session(&mut wire, 1, name, TTL));
    for number in 0..20 {
        let key = format!("k{number}");
        for (session, id) in [(&ends, number), (&next, number + 100)] {
            let claim = exclusive(id, &key);
            step(&mut wire, |wire| wire.enter(1, session, &claim, Enter::Wait)).unwrap();
        }
    }
    let told = step(&mut wire, |wire| {
        wire.end_session(1, &ends)?;
        Ok(wire.after.outbox.clone())
    });
    let granted = told.iter().filter(|it| matches!(it.message, WakeMessage::Granted(..)));
    assert_eq!(granted.count(), 20);
}

/// Three handles for one file, each with a session.
fn three_processes(root: &Path) -> [(Wire, SessionId); 3] {
    ["a", "b", "c"].map(|name| {
        let mut wire = open(&root.join("l.db"), "boot", 0);
        let session = lasting_session(&mut wire, name);
        (wire, session)
    })
}

/// Otherwise the claim would watch a process that has already exited, and miss the holder's exit.
#[test]
fn a_waiter_watches_the_claim_before_a_dead_waiter() {
    let root = tempfile::tempdir().unwrap();
    let [(mut first, a), (mut second, b), (mut third, c)] = three_processes(root.path());
    let [holder, dying, last] = [1, 2, 3].map(|id| exclusive(id, "k"));
    step(&mut first, |wire| wire.enter(1, &a, &holder, Enter::Wait)).unwrap();
    step(&mut second, |wire| wire.enter(1, &b, &dying, Enter::Wait)).unwrap();
    drop(second);

    let entered = step(&mut third, |wire| wire.enter(2, &c, &last, Enter::Wait)).unwrap();
    assert_eq!(entered.watch, [first.state.name().unwrap().to_owned()]);
    assert!(
        matches!(
            entered.place,
            Place::Waiting(leasehold_core::Waiting { ahead: Ahead { rank: Some(0), .. }, .. })
        ),
        "{entered:?}"
    );
}

/// A writer that is killed while waiting must not block later readers until its TTL.
#[test]
fn a_dead_waiter_keeps_nobody_from_free_units() {
    let root = tempfile::tempdir().unwrap();
    let [(mut first, a), (mut second, b), (mut third, c)] = three_processes(root.path());
    let claim = |id: u8, units: NonZeroU32| {
        let (id, key) = (ClaimId::from_random([id; 16]), Key::new("k").unwrap());
        Claim::counting(id, key, Note::default(), units, NonZeroU32::MAX).unwrap()
    };
    let (reader, writer) = (claim(1, NonZeroU32::MIN), claim(2, NonZeroU32::MAX));
    step(&mut first, |wire| wire.enter(1, &a, &reader, Enter::Wait)).unwrap();
    step(&mut second, |wire| wire.enter(1, &b, &writer, Enter::Wait)).unwrap();

    let late = claim(3, NonZeroU32::MIN);
    let mut attempt = |grants: bool| {
        third.begin(Durability::Fences).unwrap();
        third.grants = grants;
        let entered = third.enter(2, &c, &late, Enter::Try).unwrap();
        third.commit().unwrap();
        entered.map(|entered| entered.place)
    };
    assert!(matches!(attempt(true), Ok(Place::Refused(_))));
    drop(second);
    assert_eq!(attempt(false), Err(Rejection::NoFences));
    assert!(matches!(attempt(true), Ok(Place::Held(_))));
}

/// Otherwise the next lock would sync the new log's header on its caller's thread.
#[test]
fn a_log_in_the_database_has_begun_anew() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let mut wire = open(&file, "boot", 0);
    let session = open_session(&mut wire, 1, "s", TTL);
    // The header's two salts, which change for each new log (section 4.1 of the file format).
    let salt = || std::fs::read(with_suffix(&file, "-wal")).unwrap()[16..24].to_vec();
    let (before, counter) = (salt(), wire.read_counter().unwrap());
    checkpoint_and_restart(&file).unwrap();
    assert_ne!(salt(), before);
    assert_eq!(wire.read_counter().unwrap(), counter);
    take(&mut wire, 2, &session, &exclusive(1, "k"));
}

/// The log must not keep the size that it reached during a long read.
#[test]
fn a_log_that_grew_is_cut_when_it_begins_anew() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let _wire = open(&file, "boot", 0);
    let size = || std::fs::metadata(with_suffix(&file, "-wal")).unwrap().len();
    let other = Connection::open(&file).unwrap();
    other.execute_batch("CREATE TABLE large AS SELECT zeroblob(3 << 20) AS zeros").unwrap();
    assert!(size() > 3 << 20);
    checkpoint_and_restart(&file).unwrap();
    assert_eq!(size(), 1 << 20);
}

/// A checkpoint must not block writers for five seconds whenever someone is reading the file.
#[test]
fn a_reader_does_not_keep_the_writers_waiting() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let mut wire = open(&file, "boot", 0);
    let session = open_session(&mut wire, 1, "s", TTL);
    let reader = Connection::open(&file).unwrap();
    reader.execute_batch("BEGIN; SELECT * FROM sessions").unwrap();
    take(&mut wire, 2, &session, &exclusive(1, "k"));
    let began = leasehold_store::clock::now();
    // This holds the write lock while it waits for the reader.
    checkpoint_and_restart(&file).unwrap();
    assert!(leasehold_store::clock::now().since(began) < wal::BUSY_TIMEOUT);
}

/// Recompiling it on every use would dominate the cost of a lock.
#[test]
fn the_statement_that_reads_a_line_is_compiled_once() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let session = open_session(&mut wire, 1, "s", TTL);
    for key in ["a", "b", "a"] {
        take(&mut wire, 2, &session, &exclusive(1, key));
    }
    let statement = wire.conn.prepare_cached(queue::SELECT_QUEUE).unwrap();
    assert!(statement.get_status(rusqlite::StatementStatus::Run) > 0, "it is the statement");
    assert_eq!(statement.get_status(rusqlite::StatementStatus::RePrepare), 0);
}
