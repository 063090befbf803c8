//! The simulated world: its processes, its store, and their faults.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use leasehold::limiter::ANSWER;
use leasehold::store::Store;
use leasehold::stores::Memory;
use leasehold::{Client, Moment, Quota, Rate};
use leasehold_contract::chaos::Chaos;
use leasehold_contract::history::{self, Held, Violation};
use leasehold_contract::network::Network;
use leasehold_core::backoff::Random;
use leasehold_core::rate::Meter;
use leasehold_core::{Claim, ClaimId, Enter, Note, Terms};

use super::journal::{Journal, Notes};
use super::machine::Machine;
use super::worker::Worker;
use super::{CALM, DRIFT, LINE, PROCESSES, RATE, REPEATED, TICK, TROUBLED, TTL};

/// How many tasks of a process want locks of all kinds.
const TASKS: usize = 3;
/// The locks, each with its limit.
const LOCKS: [(&str, u32); 6] =
    [("office", 1), ("pool", 3), ("book", u32::MAX), ("release", 1), ("only", 1), (LINE, 1)];
/// After the faults, no session lapses any more after this time, in ticks.
const SETTLES: u32 = 1_000;

/// The most lines that tell how a violation came about.
const TRACE: usize = 40;

struct Process {
    machine: Machine,
    network: Network,
    ends: Arc<AtomicBool>,
    /// How many locks or permits each task got.
    served: Vec<Arc<AtomicU64>>,
}

pub(super) struct World {
    seed: u64,
    random: Random,
    /// How long the store grants nothing new after it forgot its locks.
    quarantine: Duration,
    /// How many ticks there are between two disturbances, on average.
    pub(super) disturbs: u64,
    /// The same for the moments at which the store forgets its locks.
    pub(super) forgets: u64,
    /// The disturbances until now.
    disturbed: Vec<(Moment, String)>,
    journal: Arc<Journal>,
    store: Memory,
    server: Machine,
    processes: Vec<Process>,
}

impl World {
    /// The clock of the store runs `faster` times as fast as it may.
    pub(super) fn new(seed: u64, faster: f64, quarantine: Duration) -> Self {
        let mut random = Random::new(seed);
        let server = Machine::new(faster * rate(&mut random), random.bits());
        let mut world = Self {
            seed,
            random,
            quarantine,
            disturbs: 40,
            forgets: 3000,
            disturbed: Vec::new(),
            journal: Arc::default(),
            store: Memory::new(),
            server,
            processes: Vec::new(),
        };
        world.processes = (0..PROCESSES).map(|_| world.process()).collect();
        world
    }

    fn process(&mut self) -> Process {
        let mut machine = Machine::new(rate(&mut self.random), self.random.bits());
        // A client with a linger that is built outside of the simulation has a real thread.
        machine.enter();
        let network = Network::new(self.server.runtime.handle().clone(), self.random.bits());
        network.repeat(REPEATED, TTL / 4);
        let (ends, mut served) = (Arc::new(AtomicBool::new(false)), Vec::new());
        let store = Chaos::over(Arc::new(self.store.clone()), network.clone());
        let builder = Client::builder().store(store).ttl(TTL);
        let client = |linger| builder.clone().linger(linger).build().expect("a client");
        // Half of the processes linger, for less than a quantum or for many.
        let lingers = [Duration::ZERO, Duration::ZERO, TICK * 2, TTL / 10];
        let linger = lingers[usize::try_from(self.below(4)).expect("small")];
        let mut worker = |client: &Client| {
            let worker = Worker {
                client: client.clone(),
                random: Random::new(self.random.bits()),
                journal: Arc::clone(&self.journal),
                ends: Arc::clone(&ends),
                served: Arc::default(),
            };
            served.push(Arc::clone(&worker.served));
            worker
        };
        let shared = client(linger);
        for _ in 0..TASKS {
            machine.runtime.spawn(worker(&shared).work());
        }
        machine.runtime.spawn(worker(&shared).use_permits());
        // The tasks of one client pass a hold on for some milliseconds, while others stand in line.
        // So this task has a client of its own.
        machine.runtime.spawn(worker(&client(Duration::ZERO)).stand_in_line());
        Process { machine, network, ends, served }
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.random.bits() % bound
    }

    fn tick(&mut self) {
        self.journal.ticks.fetch_add(1, Relaxed);
        self.server.tick();
        self.processes.iter_mut().for_each(|process| process.machine.tick());
    }

    fn go_on(&mut self, ticks: u32) {
        for _ in 0..ticks {
            self.tick();
        }
    }

    /// Disturbs something.
    fn disturb(&mut self) {
        let at = usize::try_from(self.below(PROCESSES as u64)).expect("small");
        let past_the_ttl = 1 + u32::try_from(self.below(1500)).expect("small");
        let what = match self.below(12) {
            0 => {
                self.processes[at] = self.process();
                "is replaced".to_owned()
            }
            1..=3 => {
                self.processes[at].machine.stands = past_the_ttl;
                format!("stands still for {:?}", TICK * past_the_ttl)
            }
            4 => {
                self.server.stands = past_the_ttl / 3;
                format!("and the others get no answer for {:?}", TICK * (past_the_ttl / 3))
            }
            kind => {
                let (slowest, lost) = match kind {
                    5 => (TTL, 1.0),
                    6 => (TTL / 2, 0.1),
                    7 => (TTL / 10, 0.3),
                    _ => (TTL / 100, 0.0),
                };
                self.processes[at].network.set(slowest, lost);
                format!("has messages that take {slowest:?}, and loses {lost} of them")
            }
        };
        self.disturbed.push((self.journal.step(), format!("process {at} {what}")));
    }

    /// Lets the store forget all locks. A session that nobody renews then holds all of them for the
    /// time of the quarantine.
    fn forget(&mut self) {
        let terms = Terms { ttl: self.quarantine, owner: Note::default(), detached: false };
        let store = self.store.clone();
        self.server.run(async {
            store.forget();
            let session = store.open(&terms).await.expect("a session");
            for (id, (key, limit)) in (1..).zip(LOCKS) {
                let (id, key) = (ClaimId::from_random([id; 16]), key.parse().expect("a key"));
                let all = NonZeroU32::new(limit).expect("a limit");
                let claim = Claim::counting(id, key, Note::default(), all, all).expect("a claim");
                store.enter(&session, &claim, Enter::Wait).await.expect("a hold");
            }
        });
        self.disturbed.push((self.journal.step(), "the store forgets all locks".to_owned()));
    }

    /// The last holds of the key and the last disturbances before a violation.
    fn trace(&self, violation: &Violation, holds: &[Held]) -> String {
        let (Violation::Overlap(_, last) | Violation::Fence(_, last)) = violation;
        let holds = holds.iter().filter(|held| held.key == last.key);
        let mut lines: Vec<(Moment, String)> =
            holds.map(|held| (held.from, format!("{held:?}"))).collect();
        lines.extend(self.disturbed.iter().cloned());
        lines.retain(|(at, _)| *at <= last.from);
        lines.sort();
        let shown = lines.iter().skip(lines.len().saturating_sub(TRACE));
        let shown = shown.map(|(at, what)| format!("\n{} {what}", at.as_nanos()));
        format!("seed {}: {violation}{}", self.seed, shown.collect::<String>())
    }

    /// Runs through the faults and some time after them. If two processes held at the same time,
    /// returns how this came about.
    pub(super) fn hold(&mut self) -> Result<(), String> {
        for _ in 0..TROUBLED {
            if self.below(self.disturbs) == 0 {
                self.disturb();
            }
            if self.below(self.forgets) == 0 {
                self.forget();
            }
            self.tick();
        }
        self.journal.calm.store(true, Relaxed);
        self.server.stands = 0;
        for process in &mut self.processes {
            process.machine.stands = 0;
            // The messages still overtake each other.
            process.network.set(TTL / 100, 0.0);
            process.network.repeat(0.0, Duration::ZERO);
            process.served.iter().for_each(|served| served.store(0, Relaxed));
        }
        self.go_on(SETTLES);
        self.journal.notes().settled = self.journal.step();
        self.go_on(CALM - SETTLES);
        let holds = self.journal.notes().holds.clone();
        history::check(holds.clone()).map_err(|violation| self.trace(&violation, &holds))
    }

    /// Checks that the processes together kept to the rate in any time.
    fn check_permits(&self, notes: &Notes) {
        let rate: Rate = RATE.parse().expect("a rate");
        let quota = Quota::new(rate, rate.permits()).expect("a quota");
        // A permit is used within two seconds. In this time, the clocks run apart by less than a
        // quarter of a second. Each process may also stop between a permit and its note.
        let apart = ANSWER / 4;
        let above = u64::from(quota.burst()) + quota.overshoot(ANSWER, apart) + PROCESSES as u64;
        let most = Quota::new(rate, above.try_into().expect("few")).expect("a quota");
        let (mut meter, mut before) = (Meter::new(most, 0), 0);
        for tick in notes.permits.iter().copied() {
            // The rate counts on the clock of the store.
            meter = meter.drained_by(TICK.mul_f64(self.server.rate) * (tick - before));
            before = tick;
            let allowed = meter.take(1).allowed;
            assert!(allowed, "seed {}: {above} permits above the rate at {tick}", self.seed);
        }
    }

    /// Runs to the end. Returns the notes of the processes, or how a rule was broken.
    pub(super) fn run(mut self) -> Result<Notes, String> {
        self.hold()?;
        for (at, process) in self.processes.iter().enumerate() {
            let served: Vec<u64> = process.served.iter().map(|it| it.load(Relaxed)).collect();
            let all = served.iter().all(|served| *served > 0);
            assert!(all, "seed {}: the tasks of process {at} got {served:?}", self.seed);
            process.ends.store(true, Relaxed);
        }
        self.go_on(CALM);
        for process in &self.processes {
            let tasks = process.machine.runtime.metrics().num_alive_tasks();
            assert_eq!(tasks, 0, "seed {}: tasks are left", self.seed);
        }
        let notes = self.journal.notes().clone();
        let checked = notes.check_writes().and_then(|()| notes.check_order());
        checked.map_err(|why| format!("seed {}: {why}", self.seed))?;
        self.check_permits(&notes);
        let mut done = notes.done.clone();
        let runs = done.len();
        done.sort();
        done.dedup();
        assert!(runs > 0 && runs == done.len(), "seed {}: {runs} runs of {done:?}", self.seed);
        let left = self.server.run(self.store.keys("")).expect("the keys");
        assert!(left.is_empty(), "seed {}: {left:?} is still locked", self.seed);
        Ok(notes)
    }
}

fn rate(random: &mut Random) -> f64 {
    1.0 + DRIFT * (random.fraction() - 0.5)
}
