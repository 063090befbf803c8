use super::*;

const QUANTUM: Duration = Duration::from_millis(10);

fn at(millis: u64) -> Moment {
    Moment::ORIGIN + Duration::from_millis(millis)
}

/// One client's queue for a mutex, and a store queue that also contains other clients.
#[derive(Clone)]
struct World {
    now: Moment,
    tick: Duration,
    queue: Queue<()>,
    /// The store's queue, with the holder first. `None` is another client.
    line: Vec<Option<Ticket>>,
    asking: Vec<Ticket>,
    /// The holding task, as the client sees it.
    holder: Option<Ticket>,
    /// Since when this client's current hold has kept another client waiting.
    keeps_waiting: Option<Moment>,
    /// A check for other waiters that is in flight: its send time and result.
    answer: Option<(Moment, bool)>,
    joined: u8,
    served: Option<Ticket>,
    linger: Duration,
    /// When the idle hold was released.
    idle_since: Option<Moment>,
    /// Whether the client knows that another client is waiting for the current hold.
    knows_of_others: bool,
}

#[derive(Debug, Clone, Copy)]
enum Event {
    Join,
    StoreAnswers,
    Release,
    /// These three drop the first task that is waiting locally, requesting, or queued in the store.
    CancelWaiting,
    CancelAsking,
    CancelInLine,
    OtherEnters,
    OtherLeaves,
    TimePasses,
    AnswerArrives,
}

const EVENTS: [Event; 10] = [
    Event::Join,
    Event::StoreAnswers,
    Event::Release,
    Event::CancelWaiting,
    Event::CancelAsking,
    Event::CancelInLine,
    Event::OtherEnters,
    Event::OtherLeaves,
    Event::TimePasses,
    Event::AnswerArrives,
];

impl World {
    fn new(tick: Duration) -> Self {
        Self {
            now: at(0),
            tick,
            queue: Queue::new(QUANTUM),
            line: Vec::new(),
            asking: Vec::new(),
            holder: None,
            keeps_waiting: None,
            answer: None,
            joined: 0,
            served: None,
            linger: Duration::ZERO,
            idle_since: None,
            knows_of_others: false,
        }
    }

    fn release(&mut self, ticket: Ticket) {
        if let Some((next, ())) = self.queue.pass(ticket, self.now, |()| true) {
            let is_early = |since: Moment| self.now < since + QUANTUM;
            assert!(self.keeps_waiting.is_none_or(is_early), "another client waits longer");
            self.line[0] = Some(next);
            self.serve(next);
            if self.queue.is_time_to_look(self.now) {
                self.answer = Some((self.now, self.line[1..].contains(&None)));
            }
        } else if !self.linger.is_zero()
            && self.queue.linger(ticket, self.now, self.now + self.linger)
        {
            self.idle_since = Some(self.now);
        } else {
            self.line.remove(0);
            self.queue.end(ticket);
            self.hand_over();
        }
    }

    fn join(&mut self) {
        self.joined += 1;
        if let Some(ticket) = self.queue.take_idle(Share::MUTEX, self.now) {
            self.idle_since.take().expect("a task takes a hold that is not idle");
            self.line[0] = Some(ticket);
            self.serve(ticket);
        } else if let Some(ticket) = self.queue.start(Share::MUTEX, self.now) {
            self.asking.push(ticket);
        } else {
            self.queue.join(Share::MUTEX, ());
        }
    }

    fn tend_idle(&mut self) {
        match self.queue.idle_step(self.now) {
            Some(IdleStep::GiveBack) => {
                self.idle_since.take().expect("the hold of a task goes back");
                self.line.remove(0);
                self.hand_over();
            }
            Some(IdleStep::Ask) => self.answer = Some((self.now, self.line[1..].contains(&None))),
            None => {}
        }
    }

    /// Returns whether the event was possible.
    fn apply(&mut self, event: Event) -> bool {
        match event {
            Event::Join if self.joined < 4 => self.join(),
            Event::StoreAnswers if !self.asking.is_empty() => {
                let ticket = self.asking.remove(0);
                self.line.push(Some(ticket));
                self.queue.stands_in_line(ticket);
                self.hand_over();
            }
            Event::Release => {
                let Some(ticket) = self.holder.take() else { return false };
                self.release(ticket);
            }
            Event::CancelWaiting => {
                let Some((&ticket, _)) = self.queue.waiting.first_key_value() else { return false };
                self.queue.end_waiting(ticket);
            }
            Event::CancelAsking if !self.asking.is_empty() => {
                let ticket = self.asking.remove(0);
                match self.queue.pass(ticket, self.now, |()| true) {
                    Some((next, ())) => self.asking.push(next),
                    None => self.queue.end(ticket),
                }
            }
            Event::CancelInLine => {
                let ours = self.line.iter().skip(1).position(Option::is_some);
                let Some(place) = ours else { return false };
                let Some(ticket) = self.line[place + 1] else { return false };
                if let Some((next, ())) = self.queue.pass(ticket, self.now, |()| true) {
                    self.line[place + 1] = Some(next);
                } else {
                    self.line.remove(place + 1);
                    self.queue.end(ticket);
                }
            }
            Event::OtherEnters if self.line.len() < 4 => {
                self.line.push(None);
                self.keeps_waiting = self.keeps_waiting.or(Some(self.now));
            }
            Event::OtherLeaves if self.line.first() == Some(&None) => {
                self.line.remove(0);
                self.hand_over();
            }
            Event::TimePasses => self.now = self.now + self.tick,
            Event::AnswerArrives => {
                let Some((asked, others_wait)) = self.answer.take() else { return false };
                self.knows_of_others = others_wait && self.idle_since.is_some();
                if others_wait {
                    self.queue.others_wait();
                } else {
                    self.queue.nobody_waited(asked, self.now);
                }
            }
            _ => return false,
        }
        self.tend_idle();
        while let Some((ticket, ())) = self.queue.next(self.now) {
            self.asking.push(ticket);
        }
        true
    }

    fn hand_over(&mut self) {
        if let (Some(Some(ticket)), None, None) =
            (self.line.first().copied(), self.holder, self.idle_since)
        {
            self.knows_of_others = false;
            self.queue.granted(ticket, self.now);
            self.keeps_waiting = self.line[1..].contains(&None).then_some(self.now);
            self.serve(ticket);
        }
    }

    fn serve(&mut self, ticket: Ticket) {
        assert!(self.holder.is_none(), "two tasks hold at once");
        assert!(self.served < Some(ticket), "a task was overtaken by a later one");
        self.holder = Some(ticket);
        self.served = Some(ticket);
    }

    fn check(&self) {
        let in_line = self.line.iter().skip(1).flatten().count();
        assert!(self.asking.len() + in_line <= 1, "the store sees more than one waiter");
        let others_move = in_line + self.asking.len() > 0;
        assert!(
            self.queue.waiting() == 0 || others_move || self.queue.look_at().is_some(),
            "a task waits here, and nothing will wake it"
        );
        let Some(since) = self.idle_since else { return };
        assert!(self.queue.waiting() == 0 && !others_move, "a task waits for an idle hold");
        let ends = self.queue.idle_step_at().expect("a timer ends the linger");
        assert!(self.now < ends && ends <= since + self.linger, "the hold is idle for too long");
        let waits_since = self.keeps_waiting.filter(|_| self.knows_of_others);
        assert!(waits_since.is_none_or(|since| ends <= since + QUANTUM), "another client waits");
    }
}

/// Visits every sequence of `depth` events.
fn visit(world: &World, depth: u32) -> u64 {
    if depth == 0 {
        return 1;
    }
    let mut visited = 0;
    for event in EVENTS {
        let mut next = world.clone();
        if next.apply(event) {
            next.check();
            visited += visit(&next, depth - 1);
        }
    }
    visited
}

#[test]
fn a_mutex_is_fair_and_never_stuck_in_any_short_history() {
    assert!(visit(&World::new(QUANTUM), 10) > 1_000_000);
}

/// The client already holds, and three of its tasks wait.
#[test]
fn a_busy_client_delays_others_for_a_quantum_at_most() {
    let mut world = World::new(QUANTUM / 4);
    for event in [Event::Join, Event::StoreAnswers, Event::Join, Event::Join, Event::Join] {
        assert!(world.apply(event));
    }
    assert!(visit(&world, 10) > 10_000);
}

#[test]
fn a_hold_that_lingers_is_fair_and_never_stuck() {
    for tick in [QUANTUM / 2, QUANTUM * 2] {
        let mut world = World { linger: QUANTUM * 3, ..World::new(tick) };
        for event in [Event::Join, Event::StoreAnswers] {
            assert!(world.apply(event));
        }
        assert!(visit(&world, 9) > 10_000);
    }
}

#[test]
fn a_new_quantum_begins_if_no_other_client_waits() {
    let mut queue = Queue::new(QUANTUM);
    let tickets = [(); 3].map(|()| queue.join(Share::MUTEX, ()));
    assert_eq!(queue.next(at(0)), Some((tickets[0], ())));
    queue.granted(tickets[0], at(0));
    assert!(!queue.is_time_to_look(at(4)), "the quantum has just begun");
    assert!(queue.is_time_to_look(at(5)));
    assert!(!queue.is_time_to_look(at(9)), "the answer is on its way");
    queue.nobody_waited(at(5), at(9));
    assert_eq!(queue.next(at(14)), None);
    assert_eq!(queue.pass(tickets[0], at(14), |()| true), Some((tickets[1], ())));
    queue.nobody_waited(at(14), at(15));
    assert_eq!(queue.pass(tickets[1], at(15), |()| true), None, "the answer came too late");
    assert_eq!(queue.next(at(15)), Some((tickets[2], ())));
}

/// The check was for the first hold. The second hold gets its own full quantum.
#[test]
fn a_late_answer_takes_no_time_from_the_next_hold() {
    let mut queue = Queue::new(QUANTUM);
    let first = queue.join_holding(Share::MUTEX, at(0));
    assert!(queue.is_time_to_look(at(5)));
    queue.end(first);
    let second = queue.join_holding(Share::MUTEX, at(6));
    let next = queue.join(Share::MUTEX, ());
    queue.nobody_waited(at(5), at(7));
    assert_eq!(queue.pass(second, at(15), |()| true), Some((next, ())));
}

#[test]
fn an_answer_gives_no_time_to_a_hold_that_stays_with_its_task() {
    let mut queue = Queue::new(QUANTUM);
    let held = queue.join_holding(Share::MUTEX, at(0));
    let next = queue.join(Share::MUTEX, ());
    queue.keep(held);
    queue.nobody_waited(at(5), at(6));
    assert_eq!(queue.next(at(6)), Some((next, ())));
}

#[test]
fn ten_thousand_waiters_are_one_to_the_store() {
    let mut queue = Queue::new(QUANTUM);
    let tickets: Vec<_> = (0..10_000).map(|_| queue.join(Share::MUTEX, ())).collect();
    assert_eq!(queue.next(at(0)), Some((tickets[0], ())));
    assert_eq!(queue.next(at(0)), None, "the others wait for the answer");
    queue.stands_in_line(tickets[0]);
    assert_eq!(queue.next(at(99)), None, "one stands in line for all");
    queue.granted(tickets[0], at(100));
    for (from, to) in tickets.iter().zip(&tickets[1..]) {
        assert_eq!(queue.pass(*from, at(109), |()| true), Some((*to, ())));
    }
}

#[test]
fn readers_ask_together_until_one_has_to_wait() {
    let mut queue = Queue::new(QUANTUM);
    let readers: Vec<_> = (0..200).map(|_| queue.join(Share::READER, ())).collect();
    let mut asked = Vec::new();
    while let Some((ticket, ())) = queue.next(at(0)) {
        asked.push(ticket);
    }
    assert_eq!(asked, readers[..MAX_PENDING_REQUESTS]);
    queue.stands_in_line(asked[0]);
    queue.granted(asked[1], at(0));
    assert_eq!(queue.next(at(0)), None, "a writer is ahead in the store's line");
    queue.granted(asked[0], at(1));
    assert_eq!(queue.next(at(1)), Some((readers[MAX_PENDING_REQUESTS], ())));
}

#[test]
fn a_task_that_lost_its_place_in_line_asks_again() {
    let mut queue = Queue::new(QUANTUM);
    let [first, second] = [(); 2].map(|()| queue.join(Share::READER, ()));
    assert_eq!(queue.next(at(0)), Some((first, ())));
    queue.stands_in_line(first);
    assert_eq!(queue.next(at(0)), None, "one stands in line for both");
    queue.asks_again(first);
    assert_eq!(queue.next(at(0)), Some((second, ())));
}

#[test]
fn tasks_that_stop_waiting_leave_nothing_behind() {
    let mut queue = Queue::new(QUANTUM);
    let [first, ..] = ["a", "b", "c"].map(|task| queue.join(Share::MUTEX, task));
    assert_eq!(queue.end_waiting(first), Some("a"));
    assert_eq!((queue.waiting(), queue.is_empty()), (2, false));
    assert!(queue.clear().eq(["b", "c"]));
    assert!(queue.is_empty());
}

#[test]
fn a_semaphore_asks_for_what_fits_beside_its_own_holds() {
    let mut queue = Queue::new(QUANTUM);
    let of_three = Share { units: 1, limit: 3 };
    let tickets = [(); 5].map(|()| queue.join(of_three, ()));
    for ticket in &tickets[..3] {
        assert_eq!(queue.next(at(0)), Some((*ticket, ())));
        queue.granted(*ticket, at(0));
    }
    assert_eq!(queue.next(at(9)), None);
    assert_eq!(queue.pass(tickets[1], at(9), |()| true), Some((tickets[3], ())));
    assert_eq!(queue.look_at(), Some(at(10)));
    assert_eq!(queue.next(at(10)), Some((tickets[4], ())), "the holds are not fresh any more");
}

#[test]
fn each_hold_is_fresh_for_a_quantum_of_its_own() {
    let mut queue = Queue::new(QUANTUM);
    let of_two = Share { units: 1, limit: 2 };
    for granted in [at(0), at(5)] {
        queue.join_holding(of_two, granted);
    }
    assert_eq!(queue.look_at(), None, "nobody waits");
    let [first, second] = [(); 2].map(|()| queue.join(of_two, ()));
    assert_eq!(queue.look_at(), Some(at(10)));
    assert_eq!(queue.next(at(10)), Some((first, ())));
    assert_eq!(queue.next(at(14)), None);
    assert_eq!(queue.next(at(15)), Some((second, ())));
}

#[test]
fn a_claim_that_disagrees_on_the_limit_learns_it_at_once() {
    let mut queue = Queue::<()>::new(QUANTUM);
    let held = queue.join_holding(Share { units: 3, limit: 3 }, at(0));
    let other = queue.start(Share { units: 1, limit: 5 }, at(0)).expect("asks");
    queue.end(other);
    queue.end(held);
    assert!(queue.is_empty());
}

#[test]
fn a_writer_does_not_get_the_hold_of_a_reader() {
    let mut queue = Queue::new(QUANTUM);
    let reader = queue.join_holding(Share::READER, at(0));
    let writer = queue.join(Share::WRITER, ());
    assert_eq!(queue.next(at(1)), None, "the store would not grant it beside the reader");
    assert_eq!(queue.pass(reader, at(1), |()| true), None);
    queue.end(reader);
    assert_eq!(queue.next(at(1)), Some((writer, ())));
}

#[test]
fn steady_tries_do_not_keep_a_task_from_asking() {
    let mut queue = Queue::new(QUANTUM);
    let of_three = |units| Share { units, limit: 3 };
    let first = queue.join_holding(of_three(1), at(0));
    let all = queue.join(of_three(3), ());
    let mut held = vec![first];
    for now in 1..10 {
        held.push(queue.join_holding(of_three(1), at(now)));
        queue.end(held.remove(0));
    }
    assert_eq!(queue.next(at(10)), Some((all, ())));
}

#[test]
fn a_hold_that_stays_with_its_task_delays_nobody() {
    let mut queue = Queue::new(QUANTUM);
    let held = queue.join_holding(Share::MUTEX, at(0));
    let next = queue.join(Share::MUTEX, ());
    assert_eq!(queue.next(at(1)), None);
    queue.keep(held);
    assert_eq!(queue.next(at(1)), Some((next, ())));
    assert_eq!(queue.pass(held, at(1), |()| true), None);
}

/// A client may hold 100,000 keys, so each queue must not allocate room for four claims.
#[test]
fn the_queue_of_a_lone_hold_has_room_for_one_claim() {
    let mut queue: Queue<()> = Queue::new(QUANTUM);
    let held = queue.start(Share::MUTEX, at(0)).expect("nobody else asks");
    queue.granted(held, at(1));
    assert_eq!((queue.claims.capacity(), queue.in_quantum.capacity()), (1, 1));
}

#[test]
fn a_new_task_that_fits_does_not_overtake_a_waiting_one() {
    let mut queue = Queue::new(QUANTUM);
    queue.start(Share::READER, at(0)).unwrap();
    assert_eq!(queue.start(Share::WRITER, at(0)), None);
    queue.join(Share::WRITER, ());
    assert_eq!(queue.start(Share::READER, at(0)), None);
}
