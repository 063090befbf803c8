use super::*;

const QUANTUM: Duration = Duration::from_millis(10);

fn at(millis: u64) -> Moment {
    Moment::ORIGIN + Duration::from_millis(1000 + millis)
}

/// A hold that was granted at 0, released at 1, and lingers until `until`.
fn idle(share: Share, until: u64) -> Queue<()> {
    let mut queue = Queue::new(QUANTUM);
    let hold = queue.join_holding(share, at(0));
    assert!(queue.linger(hold, at(1), at(until)));
    queue
}

#[test]
fn the_next_task_takes_an_idle_hold_until_its_time() {
    let mut queue = idle(Share::MUTEX, 11);
    assert_eq!((queue.idle_step(at(1)), queue.idle_step_at()), (None, Some(at(11))));
    assert_eq!(queue.clone().take_idle(Share::MUTEX, at(11)), None);
    assert_eq!(queue.clone().idle_step(at(11)), Some(IdleStep::GiveBack));
    assert_eq!(queue.take_idle(Share::WRITER, at(2)), None, "another share");
    assert!(queue.take_idle(Share::MUTEX, at(10)).is_some());
    assert_eq!(queue.take_idle(Share::MUTEX, at(10)), None, "a task has it");
    assert_eq!((queue.idle_step(at(11)), queue.idle_step_at()), (None, None));
}

#[test]
fn an_idle_hold_goes_back_for_a_task_that_cannot_take_it() {
    let mut queue = idle(Share::READER, 500);
    let writer = queue.join(Share::WRITER, ());
    assert_eq!(queue.idle_step(at(2)), Some(IdleStep::GiveBack));
    assert_eq!(queue.next(at(2)), Some((writer, ())));

    let mut queue = idle(Share::MUTEX, 500);
    queue.recall_idle();
    assert_eq!(queue.idle_step(at(2)), Some(IdleStep::GiveBack));
    assert!(queue.is_empty());
}

#[test]
fn another_client_ends_the_linger_with_the_quantum() {
    let mut queue = idle(Share::MUTEX, 500);
    assert_eq!(queue.idle_step_at(), Some(at(5)));
    assert_eq!(queue.idle_step(at(5)), Some(IdleStep::Ask));
    queue.others_wait();
    let hold = queue.take_idle(Share::MUTEX, at(8)).expect("the quantum goes on");
    assert!(!queue.may_linger(hold, at(10)));
    assert!(queue.linger(hold, at(9), at(509)));
    assert_eq!((queue.idle_step(at(9)), queue.idle_step_at()), (None, Some(at(10))));
    assert_eq!(queue.idle_step(at(10)), Some(IdleStep::GiveBack));
}

#[test]
fn a_long_hold_lingers_until_the_answer_is_overdue() {
    let mut queue = Queue::<()>::new(QUANTUM);
    let hold = queue.join_holding(Share::MUTEX, at(0));
    assert!(queue.linger(hold, at(50), at(900)));
    assert_eq!(queue.idle_step(at(50)), Some(IdleStep::Ask));
    queue.nobody_waited(at(49), at(51));
    assert_eq!(queue.idle_step_at(), Some(at(50) + LINGER_PATIENCE), "an older answer");
    assert_eq!(queue.idle_step(at(50) + LINGER_PATIENCE), Some(IdleStep::GiveBack));
}

#[test]
fn a_hold_that_stays_idle_asks_less_and_less_often() {
    let (mut queue, mut questions) = (idle(Share::MUTEX, 1000), Vec::new());
    while let Some(now) = queue.idle_step_at() {
        if queue.idle_step(now) == Some(IdleStep::Ask) {
            queue.nobody_waited(now, now);
            questions.push(now);
        }
    }
    assert_eq!(questions, [5, 105, 209, 417, 833].map(at));
}

#[test]
fn a_kept_hold_and_a_second_hold_do_not_linger() {
    let mut queue = Queue::<()>::new(QUANTUM);
    let [kept, first, second] = [(); 3].map(|()| queue.join_holding(Share::READER, at(0)));
    queue.keep(kept);
    assert!(!queue.linger(kept, at(1), at(9)));
    assert!(queue.linger(first, at(1), at(9)));
    assert!(!queue.linger(second, at(1), at(9)));

    let mut queue = Queue::<()>::new(Duration::ZERO);
    let hold = queue.join_holding(Share::MUTEX, at(0));
    assert!(!queue.linger(hold, at(0), at(9)), "each hold goes back without a quantum");
}

#[test]
fn no_hold_lingers_while_another_task_asks_the_store() {
    let mut queue = Queue::<()>::new(QUANTUM);
    let [hold, other] = [(); 2].map(|()| queue.join_holding(Share::READER, at(0)));
    assert!(queue.may_linger(hold, at(1)));
    queue.asks_again(other);
    assert!(!queue.may_linger(hold, at(1)));
    queue.stands_in_line(other);
    assert!(!queue.may_linger(hold, at(1)));
}

#[test]
fn other_clients_count_until_no_older_hold_is_left() {
    for has_ended in [false, true] {
        let mut queue = idle(Share::READER, 500);
        queue.others_wait();
        let older = queue.take_idle(Share::READER, at(2)).unwrap();
        if has_ended {
            queue.end(older);
        }
        let hold = queue.start(Share::READER, at(3)).unwrap();
        queue.granted(hold, at(3));
        assert_eq!(queue.may_linger(hold, at(50)), has_ended);
    }
}

#[test]
fn an_idle_hold_is_used_only_with_a_recent_answer() {
    let mut queue = idle(Share::MUTEX, 9000);
    let hold = queue.take_idle(Share::MUTEX, at(2)).unwrap();
    assert_eq!([9, 10].map(|now| queue.is_confirmed(hold, at(now))), [true, false]);
    queue.nobody_waited(at(1000), at(1200));
    assert_eq!([1249, 1250].map(|now| queue.is_confirmed(hold, at(now))), [true, false]);
}
