//! Simulates a fleet of processes that take permits in batches from one store. Demand comes in
//! bursts, processes are paused, answers are late or lost, and clocks disagree. The fleet must
//! never spend more than its rate, its burst and the stated overshoot allow.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::time::Duration;

use leasehold_core::backoff::Random;
use leasehold_core::rate::{Batch, Meter, Now};
use leasehold_core::{Moment, Order, Quota};

const HOUR: u64 = 3_600 * SECOND;
const SECOND: u64 = 1_000 * MILLI;
const MILLI: u64 = 1_000_000;

/// The processes of a simulated world, and its faults.
#[derive(Debug, Clone, Copy)]
struct Weather {
    processes: usize,
    /// The longest time of one way to or from the store. An exchange has four ways.
    way: u64,
    /// A client does not wait for an answer for longer than this.
    patience: u64,
    /// One in this many replies to a write is lost; 0 for none.
    lost: u64,
    /// After one in this many calls the process is paused for up to ten seconds; 0 for never.
    paused: u64,
    /// How far the clocks of the processes differ if the store has no clock; 0 if it has a clock.
    apart: u64,
    /// All processes call at the same times, in short and in long rushes. A process would like to
    /// spend the permits that it has left from one rush in the next.
    tides: bool,
    /// Each process has one caller. It asks for the next permit as soon as it has the last one.
    steady: bool,
}

const CALM: Weather = Weather {
    processes: 8,
    way: MILLI,
    patience: SECOND,
    lost: 0,
    paused: 0,
    apart: 0,
    tides: false,
    steady: false,
};

/// An exchange takes 100 ms on average, and up to 200 ms.
const FAR: Weather = Weather { way: 50 * MILLI, steady: true, ..CALM };

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Call,
    Read,
    Write,
    Answer { lost: bool },
}

/// One process. Its moments count from its own boot, and it has its own time since 1970.
struct Process {
    batch: Batch,
    booted: u64,
    clock: u64,
    paused_until: u64,
    /// Until when the process calls as often as it can.
    rush_until: u64,
    exchange: Option<Exchange>,
    spent: u64,
}

struct Exchange {
    permits: u32,
    order: Order,
    began: Moment,
    version: u64,
    meter: Meter,
    taken: u32,
}

struct World {
    quota: Quota,
    weather: Weather,
    random: Random,
    now: u64,
    events: BinaryHeap<Reverse<(u64, u64, usize, Event)>>,
    count: u64,
    processes: Vec<Process>,
    /// The record, and when it expires.
    record: Option<(Meter, u64)>,
    version: u64,
    writes: u64,
    /// A leaky bucket over all spent permits: the most that was spent in any time beyond the rate.
    level: u128,
    leaked: u64,
    most: u128,
    /// When each permit of the last period was spent, and the most that any period had.
    recent: VecDeque<u64>,
    most_in_a_period: usize,
}

impl World {
    fn new(quota: Quota, weather: Weather, seed: u64) -> Self {
        let mut random = Random::new(seed);
        let processes = (0..weather.processes)
            .map(|_| Process {
                batch: Batch::new(quota),
                booted: random.bits() % HOUR,
                clock: 10 * HOUR + random.bits() % (weather.apart + 1),
                paused_until: 0,
                rush_until: 0,
                exchange: None,
                spent: 0,
            })
            .collect();
        let mut world = Self {
            quota,
            weather,
            random,
            now: 0,
            events: BinaryHeap::new(),
            count: 0,
            processes,
            record: None,
            version: 0,
            writes: 0,
            level: 0,
            leaked: 0,
            most: 0,
            recent: VecDeque::new(),
            most_in_a_period: 0,
        };
        for process in 0..weather.processes {
            world.later(0, process, Event::Call);
        }
        world
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.random.bits() % bound.max(1)
    }

    fn one_in(&mut self, many: u64) -> bool {
        many > 0 && self.below(many) == 0
    }

    fn later(&mut self, after: u64, process: usize, event: Event) {
        self.count += 1;
        self.events.push(Reverse((self.now + after, self.count, process, event)));
    }

    fn moment(&self, process: usize) -> Moment {
        Moment::from_nanos(self.now + self.processes[process].booted)
    }

    fn run(&mut self, until: u64) {
        while let Some(Reverse((at, _, process, event))) = self.events.pop() {
            if at > until {
                return;
            }
            self.now = at;
            // A paused process does nothing. The store goes on.
            let resumes = self.processes[process].paused_until;
            if matches!(event, Event::Call | Event::Answer { .. }) && resumes > at {
                self.later(resumes - at, process, event);
                continue;
            }
            match event {
                Event::Call => self.call(process),
                Event::Read => self.read(process),
                Event::Write => self.write(process),
                Event::Answer { lost } => self.answer(process, lost),
            }
        }
    }

    /// The next call of a caller that waits for each permit.
    fn call_steadily(&mut self, process: usize) {
        let now = self.moment(process);
        let batch = &mut self.processes[process].batch;
        batch.hear(now, 1);
        if batch.spend(now, 1).is_some() {
            self.spend(process, 1);
            self.later(MILLI / 100, process, Event::Call);
        } else if let Some(refused) = batch.refuse(now, 1, 0) {
            let wait = u64::try_from(refused.retry_after.as_nanos()).expect("fits");
            self.later(wait, process, Event::Call);
        } else {
            self.begin(process, 1);
        }
    }

    fn call(&mut self, process: usize) {
        if self.weather.steady {
            return self.call_steadily(process);
        }
        let now = self.moment(process);
        let permits =
            if self.one_in(20) { 1 + u32::try_from(self.below(5)).expect("small") } else { 1 };
        let busy = self.processes[process].exchange.is_some();
        let batch = &mut self.processes[process].batch;
        batch.hear(now, permits);
        if batch.spend(now, permits).is_some() {
            self.spend(process, permits);
        } else if !busy && batch.refuse(now, permits, 0).is_none() {
            self.begin(process, permits);
        }
        if self.one_in(self.weather.paused) {
            self.processes[process].paused_until = self.now + self.below(10 * SECOND);
        }
        let pause = if self.weather.tides { self.until_the_tide() } else { self.pause(process) };
        let pause = pause + 1;
        self.later(pause, process, Event::Call);
    }

    /// The time until the next change: a rush of 50 ms, which leaves permits over; a pause of 600
    /// ms, in which the burst comes back; and a rush of two seconds, which spends all permits.
    fn until_the_tide(&mut self) -> u64 {
        let within = self.now % (4 * SECOND);
        let silence = match within / MILLI {
            0..50 | 650..2_650 => 0,
            50..650 => 650 * MILLI - within,
            _ => 4 * SECOND - within,
        };
        silence + self.below(2 * MILLI)
    }

    fn pause(&mut self, process: usize) -> u64 {
        let rushing = self.processes[process].rush_until > self.now;
        if !rushing && self.one_in(30) {
            self.processes[process].rush_until = self.now + self.below(4 * SECOND);
        }
        self.below(if rushing { 2 * MILLI } else { 400 * MILLI })
    }

    fn begin(&mut self, process: usize, permits: u32) {
        let (began, meter) = (self.moment(process), Meter::new(self.quota, 0));
        let (order, _) = self.processes[process].batch.order(began, [permits].into_iter());
        let exchange = Exchange { permits, order, began, version: 0, meter, taken: 0 };
        self.processes[process].exchange = Some(exchange);
        let way = self.below(self.weather.way);
        self.later(way, process, Event::Read);
    }

    fn read(&mut self, process: usize) {
        let forgotten = self.record.as_ref().is_some_and(|(_, until)| *until <= self.now);
        if forgotten {
            self.record = None;
            self.version += 1;
        }
        let written = self.record.map(|(meter, _)| meter);
        // The answer arrives after its way back.
        let arrives = self.now + self.below(self.weather.way);
        let now = if self.weather.apart == 0 {
            Now::Store(Duration::from_nanos(9 * HOUR + self.now))
        } else {
            Now::Own(Duration::from_nanos(self.processes[process].clock + arrives))
        };
        let version = self.version;
        let Some(exchange) = &mut self.processes[process].exchange else { return };
        let (drawn, _) = exchange.order.draw(written, now);
        (exchange.version, exchange.meter, exchange.taken) = (version, drawn.meter, drawn.taken);
        let way = arrives - self.now + self.below(self.weather.way);
        self.later(way, process, Event::Write);
    }

    fn write(&mut self, process: usize) {
        let way = self.below(self.weather.way);
        let Some(exchange) = &self.processes[process].exchange else { return };
        if exchange.taken == 0 {
            return self.later(way, process, Event::Answer { lost: false });
        }
        if exchange.version != self.version {
            let permits = exchange.permits;
            return self.begin(process, permits);
        }
        let keep = u64::try_from(exchange.meter.keep().as_nanos()).expect("fits");
        self.record = Some((exchange.meter, self.now + keep));
        self.version += 1;
        self.writes += 1;
        let lost = self.one_in(self.weather.lost);
        self.later(way, process, Event::Answer { lost });
    }

    fn answer(&mut self, process: usize, lost: bool) {
        let now = self.moment(process);
        let Some(exchange) = self.processes[process].exchange.take() else { return };
        if self.weather.steady {
            self.later(MILLI / 100, process, Event::Call);
        }
        let late = now.since(exchange.began) > Duration::from_nanos(self.weather.patience);
        if lost || late {
            return;
        }
        let batch = &mut self.processes[process].batch;
        let pool = batch.arrive(now, exchange.began, exchange.meter, exchange.taken);
        let left = pool.checked_sub(exchange.permits);
        batch.keep(exchange.began, left.unwrap_or(pool), exchange.taken);
        if left.is_some() {
            self.spend(process, exchange.permits);
        }
    }

    fn spend(&mut self, process: usize, permits: u32) {
        let rate = self.quota.rate();
        let given = u128::from(self.now - self.leaked) * u128::from(rate.permits());
        self.leaked = self.now;
        self.level =
            self.level.saturating_sub(given) + u128::from(permits) * rate.period().as_nanos();
        self.most = self.most.max(self.level);
        self.processes[process].spent += u64::from(permits);
        // A call gets its permits up to three ways after the store has counted them.
        let period = u64::try_from(rate.period().as_nanos()).expect("fits");
        let period = period.saturating_sub(3 * self.weather.way);
        while self.recent.front().is_some_and(|at| at + period <= self.now) {
            self.recent.pop_front();
        }
        self.recent.extend((0..permits).map(|_| self.now));
        self.most_in_a_period = self.most_in_a_period.max(self.recent.len());
    }
}

fn quota(rate: &str, burst: u32) -> Quota {
    Quota::new(rate.parse().expect("a rate"), burst).expect("a quota")
}

/// Runs an hour and returns the number of permits that each process spent.
fn an_hour(quota: Quota, weather: Weather, seed: u64) -> Vec<u64> {
    let mut world = World::new(quota, weather, seed);
    world.run(HOUR);
    let slowest = Duration::from_nanos((4 * weather.way).min(weather.patience));
    // A pause between the answer and the reading of the clock counts as a slow answer.
    let slowest = if weather.paused > 0 { Duration::from_nanos(weather.patience) } else { slowest };
    let overshoot = quota.overshoot(slowest, Duration::from_nanos(weather.apart));
    let most = u64::try_from(world.most.div_ceil(quota.rate().period().as_nanos())).expect("fits");
    let bound = u64::from(quota.burst()) + overshoot;
    assert!(
        most <= bound,
        "{quota:?}, {weather:?}, seed {seed}: {most} above the rate, not {bound}"
    );
    assert!(world.writes > 100, "the fleet is alive: {}", world.writes);
    world.processes.iter().map(|process| process.spent).collect()
}

#[test]
fn eight_processes_for_an_hour_in_all_weathers() {
    let weathers = [
        CALM,
        Weather { paused: 200, ..CALM },
        Weather { way: 25 * MILLI, ..CALM },
        Weather { way: 25 * MILLI, lost: 10, ..CALM },
        Weather { way: 400 * MILLI, lost: 20, paused: 500, ..CALM },
        Weather { way: 5 * MILLI, apart: 300 * MILLI, ..CALM },
        Weather { way: 5 * MILLI, apart: 3 * SECOND, lost: 50, paused: 500, ..CALM },
    ];
    let quotas = [("300/s", 50), ("1000/s", 1_000), ("40/s", 400), ("5/s", 2), ("2000/min", 90)];
    for (number, weather) in weathers.into_iter().enumerate() {
        let (rate, burst) = quotas[number % quotas.len()];
        an_hour(quota(rate, burst), weather, 1 + number as u64);
    }
}

#[test]
fn permits_taken_ahead_are_not_kept_for_the_next_rush() {
    for (rate, burst) in [("1000/s", 500), ("300/s", 180)] {
        an_hour(quota(rate, burst), Weather { tides: true, ..CALM }, 11);
    }
}

#[test]
fn a_fleet_that_wants_more_than_its_rate_gets_nearly_all_of_it() {
    for (rate, burst, permits) in [("100/s", 100, 100), ("20/s", 20, 20), ("600/min", 10, 10)] {
        let spent: u64 = an_hour(quota(rate, burst), CALM, 7).into_iter().sum();
        let given = 3_600 * permits;
        assert!(spent * 10 >= given * 7, "{rate}: {spent} of {given}");
    }
}

#[test]
fn a_lone_caller_gets_nearly_the_whole_rate_of_a_far_store() {
    // The answers alone would give it 10 permits a second.
    for (rate, burst, permits) in [("1000/s", 1_000, 1_000), ("100/s", 20, 100), ("30/s", 30, 30)] {
        let spent = an_hour(quota(rate, burst), Weather { processes: 1, ..FAR }, 5);
        let given = 3_600 * permits;
        assert!(spent[0] * 10 >= given * 8, "{rate}: {} of {given}", spent[0]);
    }
}

#[test]
fn eight_callers_of_a_far_store_share_its_rate() {
    let spent = an_hour(quota("1000/s", 1_000), FAR, 5);
    let share = 3_600 * 1_000 / 8;
    assert!(spent.iter().all(|spent| spent * 2 >= share), "{spent:?} of {share}");
}

#[test]
fn the_overshoot_is_no_more_than_it_must_be() {
    // Permits are spent late, so more than the burst can come together. A bound without the
    // overshoot would be wrong.
    let quota = quota("1000/s", 1_000);
    let mut world = World::new(quota, FAR, 3);
    world.run(60 * SECOND);
    let most = world.most.div_ceil(quota.rate().period().as_nanos());
    assert!(most > 1_001, "{most}");
}

#[test]
fn without_a_burst_no_period_exceeds_the_rate() {
    let lone = Weather { processes: 1, ..FAR };
    for (rate, weather, least_percent) in [
        ("1000/s", Weather { tides: true, ..CALM }, 40),
        ("300/s", Weather { lost: 10, ..CALM }, 60),
        ("5/10s", CALM, 90),
        ("1000/s", Weather { steady: true, ..CALM }, 85),
        ("1000/s", lone, 60),
    ] {
        let quota = Quota::per_period(rate.parse().expect("a rate"));
        let mut world = World::new(quota, weather, 9);
        world.run(100 * SECOND);
        assert!(world.most_in_a_period <= quota.burst() as usize, "{rate}, {weather:?}");
        let spent: u64 = world.processes.iter().map(|process| process.spent).sum();
        let percent = spent * quota.rate().period().as_secs() / u64::from(quota.burst());
        assert!(percent >= least_percent, "{rate}, {weather:?}: {percent}%");
    }
}
