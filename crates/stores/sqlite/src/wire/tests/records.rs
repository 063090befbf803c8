//! Records over time and across boots.

use std::time::Duration;

use leasehold_core::{Key, Provided, Record, Version};

use super::super::{Durability, Wire};
use super::{TTL, open, open_session, step};

const SECOND: i64 = 1_000_000_000;

fn key(name: &str) -> Key {
    Key::new(name).unwrap()
}

fn put(wire: &mut Wire, now: i64, wall: u64, on: &str, last: Option<Version>, keep: u64) -> bool {
    let record = Record::new(on.as_bytes(), Duration::from_secs(keep)).unwrap();
    let (on, wall) = (key(on), Duration::from_secs(wall));
    step(wire, |wire| wire.write(now, wall, &on, Provided::Unchanged(last), &record))
}

fn version(wire: &mut Wire, now: i64, on: &str) -> Option<Version> {
    step(wire, |wire| wire.read(now, &key(on))).map(|written| written.version)
}

fn count(wire: &Wire, table: &str) -> i64 {
    wire.conn.query_row(&format!("SELECT count(*) FROM {table}"), [], |row| row.get(0)).unwrap()
}

#[test]
fn versions_are_never_used_again_even_after_deletions() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let mut last = None;
    for hour in [1, 2] {
        let mut wire = open(&file, "boot", hour * 3_600_000_000);
        for round in 0..3 {
            let now = 100 * SECOND * (round + 1);
            assert!(put(&mut wire, now, 0, "k", None, 10), "none (any more)");
            let new = version(&mut wire, now, "k");
            assert!(new > last, "{new:?} after {last:?}");
            assert!(!put(&mut wire, now + 10 * SECOND, 0, "k", new, 10), "its time is over");
            last = new;
        }
        step(&mut wire, |wire| wire.batch("DELETE FROM records"));
        assert!(put(&mut wire, SECOND, 0, "k", None, 10));
        let new = version(&mut wire, SECOND, "k");
        assert!(new > last, "{new:?} after {last:?}");
        last = new;
        drop(wire);
        for suffix in ["", "-wal", "-shm"] {
            std::fs::remove_file(super::with_suffix(&file, suffix)).unwrap();
        }
    }
}

#[test]
fn later_writers_and_openers_delete_expired_records() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    for number in 0..100 {
        assert!(put(&mut wire, 1, 0, &format!("k{number}"), None, 10));
    }
    assert!(put(&mut wire, 1, 0, "long", None, 1000));
    let later = 20 * SECOND;
    // Two new records, and an opener.
    for (number, left) in [(0, 98), (1, 95)] {
        assert!(put(&mut wire, later, 0, &format!("new{number}"), None, 1000));
        assert_eq!(count(&wire, "records"), left);
    }
    let long = version(&mut wire, later, "long");
    assert!(put(&mut wire, later, 0, "long", long, 1000));
    assert_eq!(count(&wire, "records"), 95, "whoever changes one adds none");
    for number in 0..6 {
        open_session(&mut wire, later, &format!("s{number}"), TTL);
    }
    assert_eq!(count(&wire, "records"), 3);
    assert!(version(&mut wire, later, "long").is_some());
}

#[test]
fn a_record_outlives_a_boot_for_as_long_as_the_wall_clock_says() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let mut wire = open(&file, "first", 0);
    let uptime = wire.now();
    // Long after the boot, at 1000 s by the wall clock.
    let late = uptime + 1_000_000 * SECOND;
    for (on, keep) in [("short", 50), ("long", 200)] {
        assert!(put(&mut wire, late, 1000, on, None, keep));
    }
    let before = version(&mut wire, late, "long");
    drop(wire);

    // The machine was down for 90 s.
    let mut wire = open(&file, "second", 1_090_000_000);
    step(&mut wire, |_| Ok(()));
    let now = wire.now();
    assert_eq!(version(&mut wire, now, "short"), None);
    assert_eq!(version(&mut wire, now, "long"), before);
    let (almost, over) = (uptime + 109 * SECOND, wire.now() + 110 * SECOND);
    assert_eq!(version(&mut wire, almost, "long"), before, "109 of the 110 s that are left");
    assert_eq!(version(&mut wire, over, "long"), None);
    assert!(put(&mut wire, now, 1090, "short", None, 50));
    assert!(version(&mut wire, now, "short") > before, "after the reserved ones");
    drop(wire);

    // A clock that starts at 1970 keeps the record for longer.
    let mut wire = open(&file, "third", 0);
    step(&mut wire, |_| Ok(()));
    let later = wire.now() + 1100 * SECOND;
    assert_eq!(version(&mut wire, later, "long"), before);
}

#[test]
fn only_writes_under_a_hold_are_synced() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let level = |wire: &Wire| -> i64 {
        wire.conn.query_row("PRAGMA synchronous", [], |row| row.get(0)).unwrap()
    };
    for durability in [Durability::Fences, Durability::All, Durability::All, Durability::Fences] {
        wire.begin(durability).unwrap();
        // This also works if fences must be reserved first.
        wire.counter.last = wire.counter.reserved;
        assert_eq!(level(&wire), if durability == Durability::All { 2 } else { 1 });
        wire.commit().unwrap();
    }
}
