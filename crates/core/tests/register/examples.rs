//! Examples with exact numbers. The walks check only the promises, so they do not notice a bound
//! that is a little wrong, or a rule of progress.

use std::num::NonZeroU32;
use std::time::Duration;

use leasehold_core::line::Share;
use leasehold_core::register::{
    Bounds, ClaimTicket, Condition, Foreign, ForeignLease, IDLE, Leading, LineEntry, Operation,
    Pace, Plan, RegisterState, Response, Timestamp, Turn, Update, View, Writer,
};
use leasehold_core::table::NoEntry;
use leasehold_core::{Claim, ClaimId, Enter, Fence, Key, Left, Moment, Note, Place, Record, Terms};

const TTL: Duration = Duration::from_secs(10);
const COARSE: Bounds = Bounds {
    resolution: Duration::from_secs(1),
    skew: Duration::from_secs(2),
    longest_line: 64,
    has_foreigners: false,
    stale_reads: false,
};
const EXACT: Bounds =
    Bounds { resolution: Duration::from_micros(1), skew: Duration::ZERO, ..COARSE };
const SHARED: Bounds = Bounds { has_foreigners: true, ..COARSE };

const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// A moment of the client.
fn at(millis: u64) -> Moment {
    Moment::ORIGIN + ms(1_000_000 + millis)
}

/// A time of the server.
const fn time(millis: u64) -> Duration {
    ms(5_000_000 + millis)
}

fn id(number: u8) -> ClaimId {
    ClaimId::from_random([number; 16])
}

fn ticket(number: u8) -> ClaimTicket {
    let claim = Claim::exclusive(id(number), Key::new("k").unwrap(), Note::default());
    ClaimTicket { claim, session: number.into() }
}

fn entering(number: u8, enter: Enter) -> Operation {
    let terms = Terms { ttl: TTL, owner: Note::default(), detached: false };
    Operation::Enter(ticket(number), enter, Some(terms))
}

/// A claim that was renewed at the time 0. The claim 1 holds.
fn entry(number: u8) -> LineEntry {
    LineEntry {
        id: id(number),
        session: number.into(),
        owner: Note::default(),
        note: Note::default(),
        share: Share::MUTEX,
        ttl: TTL,
        beat: number.into(),
        since: time(0),
        renewed: time(0),
        until: time(11_000),
        fence: (number == 1).then(|| Fence::new(7)),
        is_ousted: false,
    }
}

fn state(line: impl IntoIterator<Item = LineEntry>) -> RegisterState {
    RegisterState { fence: 7, line: line.into_iter().collect(), ..RegisterState::default() }
}

/// An answer with this time of the server, to a request that was sent at `sent` and took 200 ms.
fn stamp(time: Duration, sent: u64) -> Timestamp {
    Timestamp { time, sent: at(sent), answered: at(sent + 200) }
}

fn seen(state: RegisterState, shown: Option<Foreign>, time: Duration, bounds: &Bounds) -> View {
    let mut view = View::default();
    view.observe(Some(state), shown, stamp(time, 0), bounds);
    view
}

fn view(line: impl IntoIterator<Item = LineEntry>) -> View {
    seen(state(line), None, time(0), &COARSE)
}

fn foreign(identity: &str) -> Option<Foreign> {
    (!identity.is_empty()).then(|| Foreign {
        identity: identity.into(),
        beat: "1".into(),
        ttl: TTL,
    })
}

fn decide(writer: &Writer, view: &View, operation: Operation, bounds: &Bounds) -> Decided {
    match writer.decide(view, &[operation], bounds, at(1200), 99) {
        Plan::Write(update, mut answers) => (answers.remove(0), Some(update)),
        Plan::Answer(mut answers) => (answers.remove(0), None),
        Plan::Create(_) => panic!("the register exists"),
    }
}

type Decided = (Response, Option<Update>);

fn step(view: &View, operation: Operation) -> Decided {
    decide(&Writer::default(), view, operation, &COARSE)
}

fn written(view: &View, operation: Operation) -> RegisterState {
    step(view, operation).1.expect("a write").state
}

#[test]
fn a_lease_is_written_with_both_bounds_of_the_clock() {
    let state = written(&view([]), entering(1, Enter::Try));
    let entry = &state.line[0];
    assert_eq!((entry.renewed, entry.since, entry.until), (time(900), time(1000), time(12_320)));
    assert_eq!(state.written, time(2320));
}

#[test]
fn several_answers_of_a_coarse_clock_tell_its_time() {
    let mut view = view([]);
    assert_eq!(view.presumed(at(10_200)), time(9990)..time(10_640));
    assert_eq!(view.presumed(at(100_200)).start, time(99_980));
    for (sent, likely) in [(500, 500), (5000, 1200)] {
        view.observe(None, None, stamp(time(0), sent), &COARSE);
        assert_eq!(view.estimate(at(sent + 200)), time(likely));
    }
}

#[test]
fn others_are_told_only_a_time_that_is_certainly_left() {
    let left = |entry, bounds: &Bounds| {
        let view = seen(state([entry]), None, time(0), bounds);
        view.parties(bounds).map(|party| party.left).collect::<Vec<_>>()
    };
    assert_eq!(left(entry(1), &COARSE), [Some(ms(6780))]);
    assert_eq!(left(LineEntry { ttl: ms(7220), ..entry(1) }, &COARSE), [None]);
    assert_eq!(left(LineEntry { ttl: ms(100), ..entry(1) }, &EXACT), [Some(Duration::ZERO)]);
    assert_eq!(left(LineEntry { until: time(0), ..entry(1) }, &COARSE), [Some(Duration::ZERO)]);
    assert_eq!(left(LineEntry { until: time(0), ..entry(1) }, &EXACT), []);
    let mut watching = view([entry(1)]);
    watching.observe(Some(state([entry(1)])), None, stamp(time(0), 10_000), &COARSE);
    assert_eq!(watching.parties(&COARSE).count(), 0);
    let is_exact = |skew| Bounds { resolution: ms(20), skew: ms(skew), ..COARSE }.is_exact();
    assert!(is_exact(9) && is_exact(10) && !is_exact(11));
}

#[test]
fn a_write_needs_a_read_if_anything_may_have_lapsed() {
    let is_recent = |view: &View, ttl| view.is_recent(at(1000), ms(ttl), &COARSE);
    assert!(is_recent(&view([entry(1)]), 1000) && !is_recent(&view([entry(1)]), 999));
    assert!(!is_recent(&View::default(), u64::MAX));
    let record = Record::new(b"x", TTL).unwrap();
    let mut with_record = written(&view([]), Operation::Write(Condition::Unchanged(None), record));
    assert_eq!(with_record.record.as_ref().unwrap().until, time(12_320));
    for (until, expected) in [(2101, true), (2100, false), (2099, false)] {
        let line = view([LineEntry { until: time(until), ..entry(1) }]);
        with_record.record.as_mut().unwrap().until = time(until);
        let record = seen(with_record.clone(), None, time(0), &COARSE);
        assert_eq!([is_recent(&line, 5000), is_recent(&record, 5000)], [expected; 2], "{until}");
    }
    assert!(!seen(state([]), foreign("other"), time(0), &SHARED).is_recent(at(300), TTL, &SHARED));
}

#[test]
fn only_a_granted_claim_that_nobody_overwrote_holds() {
    let both = view([entry(1), entry(2)]);
    assert!(both.holds(id(1), &COARSE) && !both.holds(id(2), &COARSE));
    assert!(!both.holds(id(1), &SHARED), "another program has emptied the lease");
    assert!(!view([LineEntry { is_ousted: true, ..entry(1) }]).holds(id(1), &COARSE));
}

#[test]
fn a_register_is_idle_long_after_its_last_lease() {
    let idle_at = time(11_000) + IDLE + COARSE.skew;
    let is_idle = |time, shown| seen(state([entry(1)]), shown, time, &SHARED).is_idle(&SHARED);
    assert!(is_idle(idle_at, None) && !is_idle(idle_at.saturating_sub(ms(1)), None));
    assert!(!is_idle(idle_at, foreign("other")));
}

#[test]
fn a_read_is_behind_unless_it_shows_that_it_follows() {
    let after = |state, time| {
        let mut view = view([entry(1)]);
        view.wrote(1);
        assert!(view.is_own(1) && !view.is_own(2) && !view.is_behind());
        view.observe(Some(state), None, stamp(time, 300), &COARSE);
        view
    };
    let renewed = |millis| state([LineEntry { renewed: time(millis), ..entry(2) }]);
    for (state, millis, is_behind) in [
        (state([entry(1)]), 0, false),
        (RegisterState { fence: 8, ..state([]) }, 0, false),
        (renewed(3001), 0, false),
        (renewed(3000), 0, true),
        (state([]), 299_999, true),
        (state([]), 300_000, false),
    ] {
        let view = after(state.clone(), time(millis));
        assert_eq!(view.is_behind(), is_behind, "{millis}: {state:?}");
        assert_eq!(step(&view, Operation::Read).1.is_some(), is_behind);
    }
    assert!(after(state([entry(1)]), time(0)).is_own(1));
    let mut view = after(state([]), time(0));
    for (beats, is_behind) in [([2], true), ([1], false), ([2], false)] {
        view.follows(&beats);
        assert_eq!((view.is_behind(), view.is_own(1)), (is_behind, false));
    }
}

#[test]
fn only_a_change_or_a_doubt_needs_a_write() {
    let in_doubt = |mut writer: Writer| {
        writer.is_in_doubt = true;
        writer
    };
    let (view, mut confirming) = (view([entry(1)]), Writer::default());
    confirming.must_confirm = true;
    let stale = Bounds { stale_reads: true, ..COARSE };
    for (writer, bounds, writes) in [
        (Writer::default(), COARSE, false),
        (Writer::default(), stale, true),
        (confirming, COARSE, true),
        (in_doubt(Writer::default()), COARSE, true),
    ] {
        assert_eq!(decide(&writer, &view, Operation::Inspect, &bounds).1.is_some(), writes);
        assert_eq!(writer.decide(&view, [], &bounds, at(300), 99), Plan::Answer(Vec::new()));
    }
    for (bounds, creates) in [(COARSE, false), (stale, true)] {
        let plan =
            Writer::default().decide(&View::default(), &[Operation::Read], &bounds, at(0), 9);
        assert_eq!(matches!(plan, Plan::Create(_)), creates);
    }
    assert!(step(&view, Operation::Leave(ticket(2))).1.is_some(), "its request may still arrive");
    let (read, leave) = (Operation::Read, Operation::Leave(ticket(1)));
    assert!(read.only_reads() && !read.answers_once());
    assert!(leave.answers_once() && !leave.only_reads());
}

#[test]
fn a_waiter_that_is_granted_in_the_same_write_is_not_revoked() {
    let (view, mut writer) = (view([entry(1), entry(2), entry(3)]), Writer::default());
    writer.only_for_waiters = vec![1, 2];
    let operations = [Operation::Revoke(id(1)), Operation::Revoke(id(2)), Operation::Revoke(id(3))];
    let Plan::Write(update, answers) = writer.decide(&view, &operations, &COARSE, at(1200), 99)
    else {
        panic!("two claims end")
    };
    assert_eq!(answers, [true, false, true].map(Response::Done));
    assert_eq!(update.state.line.iter().map(|entry| entry.id).collect::<Vec<_>>(), [id(2)]);
}

#[test]
fn a_request_changes_only_its_own_claim() {
    let view = view([entry(1), entry(2), entry(3)]);
    let ids = |operation| written(&view, operation).line.iter().map(|it| it.id).collect::<Vec<_>>();
    assert_eq!(ids(Operation::Revoke(id(2))), [id(1), id(3)]);
    let done = |operation| step(&view, operation).0;
    assert_eq!(done(Operation::Leave(ticket(1))), Response::Left(Left::Released));
    assert_eq!(done(Operation::Leave(ticket(2))), Response::Left(Left::Withdrawn));
    assert_eq!(done(Operation::RenewHold(ticket(2))), Response::Done(false));
    assert_eq!(done(entering(4, Enter::Stay)), Response::NoEntry(NoEntry::NoClaim));
    let Response::Place(Place::Waiting(third)) = done(entering(3, Enter::Wait)) else { panic!() };
    assert_eq!((third.ahead.rank, third.ahead.holder.unwrap().claim), (Some(1), Some(id(1))));
    let Response::Line(line) = done(Operation::Inspect) else { panic!() };
    assert_eq!((line.holders.len(), line.waiters.len()), (1, 2));

    let writing =
        |version| Operation::Write(Condition::Unchanged(version), Record::new(b"x", TTL).unwrap());
    let view = seen(written(&view, writing(None)), None, time(0), &COARSE);
    let Response::Record(read) = step(&view, Operation::Read).0 else { panic!() };
    assert_eq!(step(&view, writing(None)).0, Response::Done(false));
    assert_eq!(step(&view, writing(Some(read.written.unwrap().version))).0, Response::Done(true));
}

#[test]
fn no_reserved_fence_is_ahead_of_the_clock() {
    let reserve = |fence, count| {
        let view = seen(RegisterState { fence, ..state([entry(1)]) }, None, time(0), &COARSE);
        let operation = Operation::Reserve(ticket(1), NonZeroU32::new(count).unwrap());
        let (Response::Reserved(Some(fences)), Some(update)) = step(&view, operation) else {
            panic!("it holds")
        };
        (fences.first.get(), fences.count.get(), update.state.fence)
    };
    let (now, next) = (5_000_000_000, 5_001_000_000);
    assert_eq!(reserve(7, 5), (now - 4, 5, now));
    assert_eq!(reserve(now, 5), (now + 1, 5, now + 5));
    assert_eq!(reserve(next - 3, 5), (next - 2, 2, next - 1));
    assert_eq!(reserve(next, 5), (next + 1, 1, next + 1));
}

#[test]
fn an_end_that_is_impossibly_far_ahead_is_written_anew() {
    for (until, after) in [(26_320, 26_320), (26_321, 12_320)] {
        let view = view([LineEntry { until: time(until), ..entry(1) }]);
        assert_eq!(written(&view, entering(2, Enter::Wait)).line[0].until, time(after));
    }
    let wait = |state| {
        let view = seen(state, foreign("other"), time(0), &SHARED);
        let (answer, update) = decide(&Writer::default(), &view, entering(2, Enter::Wait), &SHARED);
        let Response::Place(Place::Waiting(waiting)) = answer else { panic!("{answer:?}") };
        assert_eq!(waiting.ahead.holder.unwrap().owner.as_str(), "other");
        update.unwrap().state
    };
    let mut state = wait(state([]));
    for (beat, until, after) in [("", 5000, 5000), ("", 99_000, 12_320), (" old", 5000, 12_320)] {
        let lease = state.foreign.as_mut().unwrap();
        (lease.beat, lease.until) = (format!("other 1{beat}"), time(until));
        assert_eq!(wait(state.clone()).foreign.unwrap().until, time(after));
    }
}

#[test]
fn a_try_is_refused_until_every_clock_has_passed_the_lease() {
    let is_granted = |state, shown, millis, bounds: &Bounds| {
        let view = seen(state, shown, time(millis), bounds);
        let (answer, _) = decide(&Writer::default(), &view, entering(2, Enter::Try), bounds);
        matches!(answer, Response::Place(Place::Held(_)))
    };
    let theirs = |beat: &str| RegisterState {
        foreign: Some(ForeignLease { beat: beat.into(), until: time(11_000) }),
        ..state([])
    };
    for (millis, has_passed) in [(12_999, false), (13_000, true)] {
        assert_eq!(is_granted(state([entry(1)]), None, millis, &COARSE), has_passed);
        assert_eq!(is_granted(theirs("other 1"), foreign("other"), millis, &SHARED), has_passed);
        assert!(!is_granted(theirs("other 0"), foreign("other"), millis, &SHARED), "it renewed");
    }
}

#[test]
fn other_programs_see_only_the_renewal_of_a_holder() {
    let state = RegisterState { identity: "#7".into(), ..state([entry(1), entry(2)]) };
    let view = seen(state, foreign("#7"), time(0), &SHARED);
    let update = |operation| decide(&Writer::default(), &view, operation, &SHARED).1.unwrap();
    assert_eq!(update(Operation::Renew(ticket(2))).leading(), Leading::Untouched);
    let held = Leading::Held { identity: "#7", fence: Fence::new(7), ttl: TTL };
    assert_eq!(update(Operation::Renew(ticket(1))).leading(), held);
    assert_eq!(update(Operation::Renew(ticket(2))).shown(&view), foreign("#7"));
    assert_eq!(view.state().map(|state| state.identity.as_str()), Some("#7"));
}

#[test]
fn a_waiter_learns_its_rank_and_the_next_lapse() {
    let turn = |view: &View, number| Writer::default().turn(view, id(number), &COARSE);
    let three = view([entry(1), entry(2), entry(3)]);
    assert_eq!((turn(&three, 1), turn(&three, 4)), (Turn::Now, Turn::Now));
    assert_eq!(turn(&three, 3), Turn::Later { rank: 1, lapse: Some(at(10_200)) });
    let old = view([LineEntry { until: time(1000), ..entry(1) }, entry(2)]);
    assert_eq!(turn(&old, 2), Turn::Later { rank: 0, lapse: Some(at(3200)) });
    let behind = seen(state([entry(2)]), foreign("other"), time(0), &SHARED);
    let turn = Writer::default().turn(&behind, id(2), &SHARED);
    assert_eq!(turn, Turn::Later { rank: 0, lapse: Some(at(10_200)) });
}

#[test]
fn a_line_takes_no_claim_that_may_not_fit() {
    for (letter, length, most) in
        [("a", 0, 64), (" ", 1024, 51), ("\"", 1024, 10), ("\u{1}", 1024, 10)]
    {
        let text = Note::new(&letter.repeat(length)).unwrap();
        let full = |number| LineEntry { owner: text.clone(), note: text.clone(), ..entry(number) };
        for (count, is_outside) in [(most - 1, false), (most, true)] {
            let (answer, _) = step(&view((1..=count).map(full)), entering(200, Enter::Wait));
            assert_eq!(matches!(answer, Response::Outside(_)), is_outside, "{count} of {letter}");
        }
    }
}

#[test]
fn no_waiter_joins_once_a_third_of_the_writes_is_used() {
    let is_admitted = |writer: &Writer, waiters: u8, trip| {
        let line = (1..=waiters + 1).map(|number| LineEntry { ttl: 3 * TTL, ..entry(number) });
        let mut view = view(line);
        for beat in 1..=waiters + 1 {
            view.note_pace(beat.into(), Pace { lag: ms(1), trip: ms(trip) });
        }
        writer.turn(&view, id(200), &COARSE) == Turn::Now
    };
    let mut writer = Writer::default();
    assert!(is_admitted(&writer, 7, 500) && !is_admitted(&writer, 8, 500));
    assert!(is_admitted(&writer, 9, 300) && !is_admitted(&writer, 9, 400));
    writer.write_interval = ms(1000);
    assert!(is_admitted(&writer, 2, 0) && !is_admitted(&writer, 4, 0));
    writer.kept_places.push((id(200), Vec::new()));
    assert!(is_admitted(&writer, 4, 0));
}

#[test]
fn a_waiter_that_yielded_gets_its_place_again() {
    let mut writer = Writer::default();
    writer.kept_places.push((id(3), vec![id(2)]));
    let lapsed = LineEntry { until: time(0), ..entry(3) };
    for view in [view([1, 2, 4].map(entry)), view([entry(1), entry(2), lapsed, entry(4)])] {
        let (_, update) = decide(&writer, &view, entering(3, Enter::Wait), &COARSE);
        let line = update.expect("it joins").state.line;
        assert_eq!(line.iter().map(|it| it.id).collect::<Vec<_>>(), [1, 2, 3, 4].map(id));
    }
}

#[test]
fn others_are_quiet_while_a_holder_is_late() {
    // The last renewal was sent at about the time 500. So the window is from 4500 to 7000.
    let late = |entry, written| {
        let state = RegisterState { written: time(written), ..state([entry]) };
        seen(state, None, time(5000), &COARSE)
    };
    let quiet = |view: &View| Writer::default().quiet_until(view, &COARSE, at(200));
    let mut view = late(entry(1), 5000);
    assert_eq!(quiet(&view), Some(at(2200)));
    assert_eq!(quiet(&late(entry(1), 2501)), Some(at(2200)));
    assert_eq!(quiet(&late(entry(1), 2500)), None, "nobody has written for a whole window");
    assert_eq!(quiet(&late(LineEntry { is_ousted: true, ..entry(1) }, 5000)), None);
    let pace = Pace { lag: ms(300), trip: ms(100) };
    for hint in [Pace::default(), pace, Pace { lag: ms(1), ..pace }] {
        view.note_pace(1, hint);
    }
    assert_eq!((view.pace(1), quiet(&view)), (pace, Some(at(2100))));
    view.wrote(1);
    assert_eq!(quiet(&view), None, "it is the client's own hold");
}
