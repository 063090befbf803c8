//! Tests for the table's individual rules. The random runs are in `model.rs`.

use std::num::NonZeroU32;

use super::*;
use crate::Note;

const TTL: Duration = Duration::from_secs(10);

fn exclusive(id: u8) -> Claim {
    Claim::exclusive(ClaimId::from_random([id; 16]), Key::new("a").unwrap(), Note::default())
}

fn opened(table: &mut Table, now: Moment, name: &str, ttl: Duration) -> SessionId {
    let id = SessionId::new(name);
    table.open(now, id.clone(), Terms { ttl, owner: Note::default(), detached: false });
    id
}

#[test]
fn many_dead_waiters_are_passed_over_in_one_step() {
    let mut table = Table::default();
    let start = Moment::ORIGIN;
    let alive = opened(&mut table, start, "alive", TTL * 10);
    let dead = opened(&mut table, start, "dead", TTL);
    table.enter(start, &alive, &exclusive(0), Enter::Wait).unwrap();
    for id in 1..200 {
        table.enter(start, &dead, &exclusive(id), Enter::Wait).unwrap();
    }
    table.enter(start, &alive, &exclusive(200), Enter::Wait).unwrap();
    table.take_woken();

    let later = start + TTL;
    assert_eq!(table.leave(later, &alive, &exclusive(0)), Left::Released);
    assert_eq!(table.take_woken(), vec![exclusive(200).id], "granted by the leave itself");
    let line = table.inspect(later, &exclusive(0).key);
    assert_eq!((line.holders.len(), line.waiters.len()), (1, 0));
}

#[test]
fn a_lease_ends_at_its_ttl_and_not_before() {
    let mut table = Table::default();
    let start = Moment::ORIGIN;
    let session = opened(&mut table, start, "s", TTL);
    table.enter(start, &session, &exclusive(1), Enter::Wait).unwrap();
    let last = start + TTL - Duration::from_nanos(1);
    assert_eq!(table.inspect(last, &exclusive(1).key).holders.len(), 1);
    assert_eq!(table.next_expiry_in(last, &exclusive(1).key), Some(Duration::from_nanos(1)));
    assert_eq!(table.inspect(start + TTL, &exclusive(1).key).holders.len(), 0);
    assert_eq!(table.renew(start + TTL, &session, &[]), Renewed::Ended, "never revived");
    assert_eq!(table.next_expiry_in(start + TTL, &exclusive(1).key), None);
}

#[test]
fn who_is_granted_without_asking_is_woken_once() {
    let mut table = Table::default();
    let now = Moment::ORIGIN;
    let session = opened(&mut table, now, "s", TTL);
    let [first, second, third] = [exclusive(1), exclusive(2), exclusive(3)];
    for claim in [&first, &second, &third] {
        table.enter(now, &session, claim, Enter::Wait).unwrap();
    }
    assert_eq!(table.take_woken(), vec![], "a caller that asks learns it from the answer");
    table.leave(now, &session, &first);
    assert_eq!(table.take_woken(), vec![second.id]);
    assert_eq!(table.take_woken(), vec![]);
    table.revoke(now, &second.key, second.id);
    assert_eq!(table.take_woken(), vec![third.id]);
}

fn sized(id: u8, units: u32, limit: u32) -> Claim {
    let [units, limit] = [units, limit].map(|number| NonZeroU32::new(number).unwrap());
    let key = Key::new("a").unwrap();
    Claim::counting(ClaimId::from_random([id; 16]), key, Note::default(), units, limit).unwrap()
}

#[test]
fn amending_to_fewer_units_grants_the_next_claims() {
    let mut table = Table::default();
    let now = Moment::ORIGIN;
    let session = opened(&mut table, now, "s", TTL);
    let [writer, reader, next] = [sized(1, 9, 9), sized(2, 1, 9), sized(3, 9, 9)];
    let Ok(Place::Held(fence)) = table.enter(now, &session, &writer, Enter::Wait) else {
        panic!("the line was empty");
    };
    table.enter(now, &session, &reader, Enter::Wait).unwrap();
    table.enter(now, &session, &next, Enter::Wait).unwrap();
    assert!(!table.amend(now, &session, &reader), "it waits");
    let note = Note::new("reads").unwrap();
    let reads = writer.amended(note.clone(), NonZeroU32::MIN);
    assert!(table.amend(now, &session, &reads));
    assert_eq!(table.take_woken(), vec![reader.id]);
    let line = table.inspect(now, &writer.key);
    assert_eq!(line.holders[0].fence, Some(fence));
    assert_eq!((&line.holders[0].note, line.holders[0].units), (&note, 1));
    assert_eq!((line.holders.len(), line.waiters.len()), (2, 1));
    assert!(table.amend(now, &session, &writer), "amending does not add units");
    assert_eq!(table.inspect(now, &writer.key).holders[0].units, 1);
    let other = opened(&mut table, now, "other", TTL);
    assert!(!table.amend(now, &other, &reads), "another's");
    assert!(!table.amend(now + TTL, &session, &reads), "it lapsed");
}

#[test]
fn only_a_holder_reserves_fences_and_nobody_else_gets_them() {
    let (mut table, now) = (Table::new(41), Moment::ORIGIN);
    let [session, other] = ["s", "t"].map(|name| opened(&mut table, now, name, TTL));
    let (hold, next) = (exclusive(1), exclusive(2));
    let Ok(Place::Held(granted)) = table.enter(now, &session, &hold, Enter::Wait) else {
        panic!("the line was empty");
    };
    table.enter(now, &other, &next, Enter::Wait).unwrap();
    let three = NonZeroU32::new(3).unwrap();
    for claim in [&hold, &next] {
        assert_eq!(table.reserve(now, &other, claim, three), None, "of another, or waiting");
    }
    let [first, second] =
        [three, NonZeroU32::MIN].map(|count| table.reserve(now, &session, &hold, count).unwrap());
    assert_eq!(first.last().get(), first.first.get() + 2);
    assert!(first.first > granted && second.first > first.last(), "{first:?}, {second:?}");
    table.leave(now, &session, &hold);
    assert!(table.inspect(now, &next.key).holders[0].fence > Some(second.last()));
    assert_eq!(table.reserve(now, &session, &hold, three), None, "it was left");
    assert_eq!(table.reserve(now + TTL, &other, &next, three), None, "it lapsed");
}

#[test]
fn a_table_that_forgets_its_claims_keeps_its_records() {
    let (mut table, now) = (Table::default(), Moment::ORIGIN);
    let (hold, record) = (exclusive(1), Record::new(b"kept", TTL).unwrap());
    let before = opened(&mut table, now, "before", TTL);
    table.enter(now, &before, &hold, Enter::Wait).unwrap();
    assert!(table.write(now, &hold.key, Provided::Held(&before, &hold), &record));
    let written = table.read(now, &hold.key).unwrap();

    table.forget(99);
    assert_eq!(table.renew(now, &before, &[hold.id]), Renewed::Ended);
    assert_eq!(table.read(now, &hold.key).as_ref(), Some(&written));
    let after = opened(&mut table, now, "after", TTL);
    let place = table.enter(now, &after, &exclusive(2), Enter::Wait);
    assert!(matches!(place, Ok(Place::Held(fence)) if fence > Fence::new(99)), "{place:?}");
    assert!(table.write(now, &hold.key, Provided::Unchanged(Some(written.version)), &record));
    assert!(table.read(now, &hold.key).unwrap().version > written.version);
}

#[test]
fn a_record_is_written_only_if_its_condition_is_true() {
    let mut table = Table::default();
    let now = Moment::ORIGIN;
    let [session, other] = ["s", "t"].map(|name| opened(&mut table, now, name, TTL));
    let (hold, waiter) = (exclusive(1), exclusive(2));
    table.enter(now, &session, &hold, Enter::Wait).unwrap();
    table.enter(now, &other, &waiter, Enter::Wait).unwrap();
    let record = |text: &str| Record::new(text.as_bytes(), TTL * 2).unwrap();
    let key = &hold.key;
    assert_eq!(table.read(now, key), None);
    assert!(table.write(now, key, Provided::Unchanged(None), &record("one")));
    assert!(!table.write(now, key, Provided::Unchanged(None), &record("two")));
    let first = table.read(now, key).unwrap();
    assert_eq!(&*first.value, b"one");
    assert!(table.write(now, key, Provided::Held(&session, &hold), &record("held")));
    for (by, claim) in [(&other, &waiter), (&other, &hold), (&session, &waiter)] {
        assert!(!table.write(now, key, Provided::Held(by, claim), &record("stolen")));
    }
    assert!(!table.write(now, key, Provided::Unchanged(Some(first.version)), &record("stale")));
    let second = table.read(now, key).unwrap();
    assert_eq!(&*second.value, b"held");
    assert!(second.version > first.version);
    let later = now + TTL;
    assert!(!table.write(later, key, Provided::Held(&session, &hold), &record("lapsed")));
    assert_eq!(table.read(later, key), Some(second.clone()));
    assert_eq!(table.read(now + TTL * 2, key), None, "the record has expired");
    assert!(table.write(now + TTL * 2, key, Provided::Unchanged(None), &record("new")));
    assert!(table.read(now + TTL * 2, key).unwrap().version > second.version);
}

/// Reads and writes must not scan every key's record, because a limiter does both for each caller.
#[test]
fn a_read_looks_at_one_record_and_old_ones_do_not_pile_up() {
    let (mut table, record) = (Table::default(), Record::new(b"x", TTL).unwrap());
    let key = |number: usize| Key::new(&format!("k/{number}")).unwrap();
    let write = |table: &mut Table, now, number| {
        assert!(table.write(now, &key(number), Provided::Unchanged(None), &record));
    };
    for number in 0..10 {
        write(&mut table, Moment::ORIGIN, number);
    }
    let later = Moment::ORIGIN + TTL;
    assert_eq!(table.read(later, &key(0)), None);
    assert_eq!(table.records.len(), 9, "the others were not looked at");
    for number in 10..10 * MIN_SWEEP_SIZE {
        write(&mut table, later + TTL * u32::try_from(number).unwrap(), number);
    }
    assert!(table.records.len() <= MIN_SWEEP_SIZE, "{}", table.records.len());
}

#[test]
fn a_write_seldom_looks_at_the_records_of_all_keys() {
    let (mut table, record) = (Table::default(), Record::new(b"x", TTL).unwrap());
    for number in 0..2 * MIN_SWEEP_SIZE {
        let key = Key::new(&format!("k/{number}")).unwrap();
        assert!(table.write(Moment::ORIGIN, &key, Provided::Unchanged(None), &record));
    }
    assert_eq!(
        table.sweep_from,
        4 * MIN_SWEEP_SIZE,
        "the next look comes after as many new records"
    );
}

/// With 100,000 holds, each queue must not allocate room for four claims.
#[test]
fn the_line_of_a_lone_hold_has_room_for_one_claim() {
    let mut table = Table::default();
    let session = opened(&mut table, Moment::ORIGIN, "s", TTL);
    table.enter(Moment::ORIGIN, &session, &exclusive(1), Enter::Wait).unwrap();
    assert_eq!(table.queues[&exclusive(1).key].capacity(), 1);
}
