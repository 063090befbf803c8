//! Tests for merging and trimming a history record.

use super::super::pace::BURST;
use super::*;

fn hold(id: u64, state: HoldState) -> StoredHold {
    let (began, until) = (Some(1_800_000_000_000 + id * 10), 1_800_000_000_005 + id * 10);
    let (fence, waited, owner) = (Some(1_800_000_000_000_000 + id), Some(0), "web-1:4242".into());
    StoredHold { id, fence, owner, began, waited, until, state, ..StoredHold::default() }
}

fn end(id: u64, state: HoldState) -> StoredHold {
    StoredHold { id, until: hold(id, state).until, state, ..StoredHold::default() }
}

const NOW: u64 = 1_800_000_010_000;

#[test]
fn a_release_may_be_recorded_before_its_acquisition() {
    let mut history = StoredHistory::default();
    history.add(end(1, HoldState::Released), false, false);
    history.add(end(2, HoldState::Lost), false, false);
    assert_eq!((history.holds.len(), history.ends.len()), (0, 1));
    history.add(hold(1, HoldState::Ended), false, false);
    assert_eq!((history.holds, history.ends), (vec![hold(1, HoldState::Released)], vec![]));
}

#[test]
fn the_most_certain_end_state_wins_in_any_order() {
    use HoldState::{Broken, Died, Lost, Released};
    for (one, other, expected) in
        [(Lost, Broken, Broken), (Lost, Released, Released), (Died, Lost, Lost)]
    {
        for states in [[one, other], [other, one]] {
            let mut merged = hold(1, HoldState::Held);
            for state in states {
                merged.merge(end(1, state), false);
            }
            assert_eq!(merged.state, expected, "{states:?}");
        }
    }
    let mut merged = hold(1, Released);
    merged.merge(hold(1, Lost), true);
    assert_eq!(merged.state, Lost, "the guard's report reflects the store's response");
}

#[test]
fn a_long_read_hold_is_kept_among_many_short_ones() {
    let reader = |id, state| StoredHold { share: Some((1, u32::MAX)), ..hold(id, state) };
    let mut history = StoredHistory::default();
    history.add(reader(0, HoldState::Held), true, false);
    for id in 1..200 {
        history.add(reader(id, HoldState::Released), true, false);
    }
    history.expire(NOW);
    assert_eq!((history.holds[0].id, history.holds[1].id, history.left_out), (0, 151, 150));
    history.add(hold(200, HoldState::Released), true, false);
    history.expire(NOW);
    assert_eq!(history.holds[0].id, 151, "a later writer proves that the reader is gone");
    history.expire(NOW + HOLD_RETENTION_MS);
    assert_eq!((history.holds.len(), history.left_out), (0, 201));
}

#[test]
fn long_strings_are_truncated_instead_of_dropping_entries() {
    for letter in ["n", "ü", "\u{1}"] {
        let (mut history, text) = (StoredHistory::default(), letter.repeat(1024 / letter.len()));
        for id in 0..60 {
            let long = StoredHold { note: text.clone(), ..hold(id, HoldState::Released) };
            history.add(long, true, false);
        }
        history.expire(NOW);
        let mut job = history.clone();
        assert!(history.record(Record::MAX_BYTES, NOW).is_some());
        assert_eq!((history.holds.len(), &*history.holds[0].owner), (MAX_ENTRIES, "web-1:4242"));
        assert!(history.holds[0].note.ends_with('…'));
        for began in NOW..NOW + 60 {
            let run = StoredRun { owner: text.clone(), began, ..StoredRun::default() };
            add_run(&mut job.runs, run);
        }
        assert!(job.record(Record::MAX_BYTES, NOW).is_some());
        assert_eq!(job.runs.len(), MAX_ENTRIES, "{letter:?}");
    }
}

#[test]
fn writes_are_limited_to_one_per_second_across_writers() {
    let (mut history, mut writes) = (StoredHistory::default(), 0);
    for now in (NOW..NOW + 600_000).step_by(10) {
        if history.write_delay(now).is_zero() {
            history.count_write(now);
            writes += 1;
        }
    }
    assert_eq!((writes, history.was_hot), (BURST + 600, true));
    assert!(history.write_delay(NOW - DAY).is_zero(), "the clock was set back");
}

#[test]
fn the_longest_keys_get_distinct_record_names() {
    let [one, other] = ["a", "b"].map(|end| Key::new(&("€".repeat(170) + end)).unwrap());
    assert_ne!(name(&one).unwrap(), name(&other).unwrap());
}

#[test]
fn an_older_releases_run_is_a_gap_until_its_hold_is_recorded() {
    let mut history = StoredHistory::default();
    let held = hold(1, HoldState::Released);
    history.add_run(StoredRun { fence: held.fence.unwrap(), began: 7, ..StoredRun::default() });
    assert_eq!(history.unrecorded_until(), Some(7));
    history.add(held, true, false);
    assert_eq!(history.unrecorded_until(), None);
}
