//! Rows that another program wrote. Each operation ends with a value or an error.

use std::cell::RefCell;
use std::time::Duration;

use leasehold_core::{ClaimId, Enter, Order, Place, Quota, Rate, SessionId};
use proptest::prelude::*;
use proptest::sample::select;

use super::super::operations::Entered;
use super::super::{Durability, Wire};
use super::{TTL, exclusive, open, open_session, step, terms};

/// A value for a column. One in ten does not fit.
fn value(fitting: &'static [&'static str]) -> impl Strategy<Value = &'static str> {
    let others = vec![
        "NULL",
        "''",
        "'x'",
        "x'ff'",
        "CAST(x'ff' AS TEXT)",
        "0",
        "-1",
        "1.5",
        "1e300",
        "9223372036854775807",
        "-9223372036854775808",
    ];
    prop_oneof![9 => select(fitting), 1 => select(others)]
}

/// A statement that writes a row.
fn row(
    table: &'static str,
    columns: &'static [&'static [&'static str]],
) -> impl Strategy<Value = String> {
    let values: Vec<_> = columns.iter().copied().map(value).collect();
    values.prop_map(move |values| {
        format!("INSERT OR REPLACE INTO {table} VALUES ({})", values.join(", "))
    })
}

fn rows() -> impl Strategy<Value = Vec<String>> {
    const LATE: &str = "9000000000000000000";
    let claim = row(
        "claims",
        &[
            &["'k'"],
            &["1", "2", "9223372036854775807"],
            &["zeroblob(16)"],
            &["'mine'", "'theirs'"],
            &["1"],
            &["1", "3"],
            &["'note'"],
            &["1"],
            &["NULL", "7"],
            &["NULL", "1"],
        ],
    );
    let session =
        row("sessions", &[&["'theirs'"], &[LATE], &["1"], &["'owner'"], &["'peer'"], &["0", "1"]]);
    let record = row("records", &[&["'k'"], &["x'7b7d'"], &["1"], &[LATE], &[LATE]]);
    let counter =
        row("counter", &[&["1"], &["0"], &["0"], &[LATE], &["'boot'"], &["''", "'boot'"]]);
    let row = prop_oneof![6 => claim, 2 => session, 1 => record, 1 => counter];
    proptest::collection::vec(row, 1..8)
}

fn use_rows(wire: &mut Wire, session: &SessionId) {
    let now = 2;
    let claims = [1, 2].map(|id| exclusive(id, "k"));
    let held = claims.each_ref().map(|claim| {
        let entered = wire.enter(now, session, claim, Enter::Wait);
        matches!(entered, Ok(Ok(Entered { place: Place::Held(_), .. })))
    });
    assert_ne!(held, [true, true], "both hold a mutex");
    let [claim, _] = &claims;
    let _ = (wire.head(now, &claim.key, 1), wire.inspect(now, &claim.key));
    let _ = wire.keys(now, "", false);
    let _ = (wire.renew(now, session, &claims), wire.amend(now, session, claim));
    let rate = Rate::new(1, Duration::from_secs(1)).unwrap();
    let (order, _) = Order::new(Quota::new(rate, 5).unwrap(), [1], 0);
    let _ = (wire.take(now, Duration::ZERO, &claim.key, &order), wire.carry_records_over());
    let _ = wire.revoke(now, &claim.key, &ClaimId::from_random([0; 16]));
    let _ = (wire.leave(now, session, claim), wire.end_session(now, &SessionId::new("theirs")));
    // An earlier case may have looked for dead sessions a moment ago.
    wire.swept_until = 0;
    let _ = wire.open_session(now, &SessionId::new("new"), &terms(TTL), "peer");
}

#[test]
fn any_rows_of_a_file_can_be_read() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let session = open_session(&mut wire, 1, "mine", TTL);
    let wire = RefCell::new(wire);
    let config = ProptestConfig { failure_persistence: None, ..ProptestConfig::default() };
    proptest!(config, |(rows in rows())| {
        let mut wire = wire.borrow_mut();
        // Nothing is committed, so all cases can use one file.
        wire.roll_back();
        wire.begin(Durability::Fences).unwrap();
        for row in &rows {
            // SQLite itself refuses some of them.
            let _ = wire.batch(row);
        }
        if matches!(wire.load_counter(Durability::Fences), Ok(true)) {
            use_rows(&mut wire, &session);
        }
    });
}

/// Once, nobody could use the line of such a claim.
#[test]
fn a_note_that_is_no_text_does_not_close_a_line() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let session = open_session(&mut wire, 1, "mine", TTL);
    let claim = exclusive(1, "k");
    step(&mut wire, |wire| wire.enter(1, &session, &claim, Enter::Wait)).unwrap();
    wire.batch("UPDATE claims SET note = CAST(x'ff' AS TEXT)").unwrap();
    wire.batch("UPDATE sessions SET owner = x'ff'").unwrap();
    let line = step(&mut wire, |wire| wire.inspect(1, &claim.key));
    assert_eq!(line.holders.len(), 1);
}

/// Once, the next ticket was the smallest one. Its claim then got a lock that was held.
#[test]
fn no_claim_comes_after_the_greatest_ticket() {
    let root = tempfile::tempdir().unwrap();
    let mut wire = open(&root.path().join("l.db"), "boot", 0);
    let session = open_session(&mut wire, 1, "mine", TTL);
    let [first, second] = [1, 2].map(|id| exclusive(id, "k"));
    step(&mut wire, |wire| wire.enter(1, &session, &first, Enter::Wait)).unwrap();
    wire.batch("UPDATE claims SET ticket = 9223372036854775807").unwrap();
    wire.begin(Durability::Fences).unwrap();
    assert!(wire.enter(1, &session, &second, Enter::Wait).is_err());
    wire.roll_back();
}
