//! Examples for each rule that decides when a rate limiter's waiter reserves and spends permits.
//! `rate_turns.rs` simulates the rules together.
//!
//! Times are in milliseconds, and one permit accrues every 10 ms.

use std::time::Duration;

use leasehold_core::rate::{Booking, Drawn, Meter, Parts, Turn};
use leasehold_core::{Moment, Quota};

const BURST: u32 = 10_000;

fn at(millis: u64) -> Moment {
    Moment::ORIGIN + Duration::from_millis(millis)
}

/// `available` is negative if permits are reserved ahead.
fn meter(millis: u64, available: i64) -> Meter {
    let owed = u64::try_from(i64::from(BURST) - available).unwrap() * 10_000;
    let (permits, period) = (100, 1_000_000_000);
    Meter::from_parts(Parts { permits, period, burst: BURST, at: millis * 1000, owed, rest: 0 })
        .unwrap()
}

fn respond(turn: &mut Turn, millis: u64, available: i64) -> u32 {
    let drawn = Drawn { meter: meter(millis, available), taken: 0, burst: None };
    turn.answered(at(millis), drawn, Duration::ZERO)
}

/// A call that has waited since time 0, and has seen these pairs of time and available permits.
fn waiter(responses: &[(u64, i64)]) -> Turn {
    let mut turn = Turn::default();
    turn.waits(at(0));
    for (millis, available) in responses {
        respond(&mut turn, *millis, *available);
    }
    turn
}

/// A waiter that has seen others take every permit until `millis`.
fn overtaken(millis: u64) -> Turn {
    waiter(&[(0, 0), (millis, 0)])
}

/// A waiter that reserved `permits` at 2,000 ms.
fn reserved(permits: u32) -> Turn {
    let mut turn = overtaken(2000);
    let drawn = Drawn { meter: meter(2000, -i64::from(permits)), taken: permits, burst: None };
    assert_eq!(turn.answered(at(2000), drawn, Duration::ZERO), 0);
    turn
}

fn booking(turn: &Turn, millis: u64, permits: u32) -> Option<Booking> {
    turn.booking(at(millis), [permits].into_iter(), None)
}

/// The most permits that the waiter would reserve at this time.
fn largest_booking(turn: &Turn, millis: u64) -> Option<u32> {
    (1..=BURST).rfind(|permits| booking(turn, millis, *permits).is_some())
}

#[test]
fn only_an_overtaken_waiter_reserves() {
    assert!(booking(&waiter(&[(0, 0), (2000, 200)]), 2000, 300).is_none());
    assert!(booking(&waiter(&[(0, 0), (2000, 199)]), 2000, 300).is_some());
    assert!(booking(&waiter(&[(0, -1)]), 2000, 300).is_some());
}

#[test]
fn permits_taken_before_the_wait_overtake_nobody() {
    for (start, is_overtaken) in [(1240, true), (1250, false)] {
        let mut turn = Turn::default();
        respond(&mut turn, 0, 100);
        respond(&mut turn, 1000, -1);
        turn.waits(at(start));
        respond(&mut turn, 2000, 0);
        assert_eq!(booking(&turn, 2000, 10).is_some(), is_overtaken, "{start}");
    }
}

#[test]
fn a_waiter_reserves_once_and_not_before_250_ms() {
    assert!(booking(&overtaken(240), 240, 1).is_none());
    assert!(booking(&overtaken(250), 250, 1).is_some());
    assert!(booking(&reserved(10), 2000, 1).is_none());
}

#[test]
fn a_waiter_reserves_as_far_ahead_as_it_has_waited() {
    assert_eq!(largest_booking(&overtaken(2000), 2000), Some(200));
    // Since the last response, 100 permits have accrued and the wait has grown by as much.
    assert_eq!(largest_booking(&overtaken(2000), 3000), Some(400));
}

#[test]
fn time_behind_other_reservations_counts_one_eighth() {
    assert_eq!(largest_booking(&waiter(&[(0, -100), (8000, -1)]), 8000), Some(99));
    // The backlog ended at 1,000 ms, so 200 permits have accrued and 2,000 ms count in full.
    assert_eq!(largest_booking(&waiter(&[(0, -100)]), 3000), Some(400));
}

#[test]
fn an_older_waiter_may_join_a_longer_backlog() {
    for (waited, backlog) in [(10_000, 500), (30_000, 750)] {
        let behind = |backlog: i64| waiter(&[(0, 0), (waited, 0), (waited, -backlog)]);
        assert!(booking(&behind(backlog), waited, 1).is_some(), "{waited}");
        assert!(booking(&behind(backlog + 1), waited, 1).is_none(), "{waited}");
    }
}

#[test]
fn a_waiter_that_would_time_out_reserves_nothing() {
    let books = |until| overtaken(2000).booking(at(2000), [100].into_iter(), Some(at(until)));
    assert!(books(3100).is_some());
    assert!(books(3090).is_none());
}

#[test]
fn a_reservation_keeps_the_debt_within_the_records_limit() {
    let day = Duration::from_hours(24);
    let burst = u32::try_from((Quota::MAX_REFILL / 2).as_secs() / day.as_secs()).unwrap() - 2;
    let (period, owed) = (86_400_000_000_000, u64::from(burst) * 86_400_000_000);
    let (mut turn, waited) = (waiter(&[]), 10 * 86_400_000);
    for millis in [0, waited] {
        let parts = Parts { permits: 1, period, burst, at: millis * 1000, owed, rest: 0 };
        let drawn = Drawn { meter: Meter::from_parts(parts).unwrap(), taken: 0, burst: None };
        turn.answered(at(millis), drawn, Duration::ZERO);
    }
    assert_eq!(largest_booking(&turn, waited), Some(2));
}

#[test]
fn small_calls_reserve_250_ms_of_permits_together() {
    for (queue, permits) in [([10, 15, 1], 25), ([10, 16, 1], 10), ([100, 1, 1], 100)] {
        let booking = overtaken(2000).booking(at(2000), queue.into_iter(), None).unwrap();
        assert_eq!(booking.order(&meter(2000, 0)).pick(0), permits, "{queue:?}");
    }
}

#[test]
fn a_reservation_only_serves_a_call_that_could_have_made_it() {
    assert!(overtaken(2000).suits(1));
    assert!(reserved(25).suits(1) && !reserved(25).suits(26));
    assert!(reserved(100).suits(100) && !reserved(100).suits(99));
}

#[test]
fn an_order_takes_nothing_if_the_backlog_has_grown() {
    let booking = booking(&overtaken(2000), 2000, 100).unwrap();
    assert_eq!(booking.order(&meter(2000, -100)).pick(0), 100);
    assert_eq!(booking.order(&meter(2000, -101)).pick(0), 0);
}

#[test]
fn only_a_short_first_reservation_skips_the_compare_and_set() {
    let booking = booking(&overtaken(100_000), 100_000, 6001).unwrap();
    assert!(booking.may_insist(&meter(100_000, 1)));
    assert!(!booking.may_insist(&meter(100_000, 0)));
    let booking = self::booking(&overtaken(2000), 2000, 1).unwrap();
    assert!(!booking.may_insist(&meter(2000, -1)));
}

#[test]
fn reserved_permits_are_spent_once_they_have_accrued() {
    let mut turn = reserved(200);
    assert_eq!((respond(&mut turn, 3990, -1), turn.reserved()), (0, 200));
    assert_eq!((respond(&mut turn, 4000, 0), turn.reserved()), (200, 0));
    assert_eq!(respond(&mut turn, 4010, 1), 0);
}

#[test]
fn a_waiter_that_is_over_a_second_late_loses_its_permits() {
    for (millis, uncertainty, permits) in
        [(5000, 0, 200), (5010, 0, 0), (5500, 500, 200), (5510, 500, 0)]
    {
        let mut turn = reserved(200);
        let drawn = Drawn { meter: meter(millis, 0), taken: 0, burst: None };
        let spent = turn.answered(at(millis), drawn, Duration::from_millis(uncertainty));
        assert_eq!((spent, turn.reserved()), (permits, 0), "{millis}");
    }
}

#[test]
fn a_reservation_that_the_store_lost_is_not_spent() {
    let mut turn = reserved(200);
    assert_eq!((respond(&mut turn, 3000, -99), turn.reserved()), (0, 0));
    assert!(booking(&turn, 3000, 1).is_some(), "the waiter keeps its credit");
    assert_eq!(respond(&mut turn, 4000, 1), 0);
}

#[test]
fn permits_are_refunded_unless_another_client_has_written() {
    let reservation = reserved(200).end().unwrap();
    let record = reservation.refund(meter(2000, -200)).unwrap();
    assert_eq!(Meter::parse(record.value()), Some(meter(2000, 0)));
    assert!(reservation.refund(meter(2000, -201)).is_none());
}

#[test]
fn a_large_call_checks_whether_it_was_overtaken() {
    assert_eq!(Turn::default().next_look(at(0), 2), None);
    for (responses, now, next) in [
        (&[][..], 0, 250),
        (&[(100, 0)], 100, 350),
        (&[(2000, 0)], 2000, 4000),
        (&[(9000, 0)], 9000, 14_000),
    ] {
        assert_eq!(waiter(responses).next_look(at(now), 2), Some(at(next)));
        assert_eq!(waiter(responses).next_look(at(now), 1), None);
    }
}

#[test]
fn an_overtaken_waiter_checks_when_it_can_reserve() {
    for (turn, now, permits, next) in [
        (overtaken(100), 100, 1, 250),
        (overtaken(2000), 2000, 300, 3000),
        (waiter(&[(0, 0), (10_000, 0), (10_000, -700)]), 10_000, 1, 12_000),
        // These fall back to the regular check.
        (overtaken(2000), 2000, 600, 4000),
        (overtaken(2000), 3000, 300, 4000),
    ] {
        assert_eq!(turn.next_look(at(now), permits), Some(at(next)), "{turn:?}");
    }
}

#[test]
fn a_waiter_checks_when_its_reserved_permits_accrue() {
    let mut turn = reserved(200);
    respond(&mut turn, 3000, -100);
    assert_eq!(turn.next_look(at(3000), 200), Some(at(4000)));
    assert_eq!(reserved(900).next_look(at(2000), 900), Some(at(7000)));
}
