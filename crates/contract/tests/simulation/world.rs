//! The phases of a run: faults, calm, process shutdown, and a move to another store.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::panic;
use std::rc::Rc;
use std::sync::Once;
use std::time::Duration;

use super::dice::Dice;
use super::faults::Faults;
use super::judge::{Judge, Rule};
use super::machine::Machine;
use super::plan::{Feature, Plan};
use super::process::{Process, Program, Status};
use super::run::{Phase, Run};
use super::store::server::Peer;
use super::workloads;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Outcome {
    pub(super) broken: BTreeMap<Rule, String>,
    /// The names of the methods, primitives, rules and faults that the run covered.
    pub(super) reached: BTreeSet<String>,
    pub(super) holds: usize,
    pub(super) time: Duration,
    digest: u64,
}

thread_local! {
    /// The last panic on this thread. Tokio would otherwise swallow a task's panic.
    static PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

fn notice_panics() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let print = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            PANIC.set(Some(panic.to_string()));
            print(panic);
        }));
    });
}

pub(super) fn simulate(plan: Plan, is_traced: bool) -> Outcome {
    notice_panics();
    let dice = Dice::new(!plan.seed);
    let run = Rc::new(Run::new(plan, is_traced, dice.fork()));
    run.journal.trace(format_args!("{:?}", run.plan));
    let judge = Rc::new(Judge::new(Rc::clone(&run)));
    let workloads = run.plan.features.iter().map(|it| (*it, workloads::of(*it, &dice))).collect();
    let program = Program { run: Rc::clone(&run), judge: Rc::clone(&judge), workloads };
    World { program, processes: Vec::new(), tick: run.plan.tick(), ticks: 0, dice }.play();
    let panic = PANIC.take();
    judge.check(Rule::NoPanic, panic.is_none(), format_args!("{panic:?}"));
    let mut reached: BTreeSet<_> = run.journal.reached().into_iter().map(str::to_owned).collect();
    reached.extend(judge.applied.borrow().iter().map(|rule| format!("{rule:?}")));
    reached.extend(run.injected.borrow().iter().map(|it| format!("{:?}", it.fault)));
    let (time, digest) = (run.journal.time(), run.journal.digest());
    Outcome { broken: judge.broken.take(), reached, holds: judge.holds().len(), time, digest }
}

struct World {
    program: Program,
    processes: Vec<Process>,
    tick: Duration,
    ticks: usize,
    dice: Dice,
}

impl World {
    fn play(mut self) {
        let (run, judge) = (Rc::clone(&self.program.run), Rc::clone(&self.program.judge));
        // The first request writes the shard list, which requires every shard to respond.
        let store = run.store(Peer::default());
        self.alone(async move { drop(store.keys("").await.expect("the request failed")) });
        let start = |process| Process::start(&self.program, process, &self.dice);
        self.processes = (0..run.plan.processes.len()).map(start).collect();
        let mut faults = Faults::new(&run, self.dice.fork());
        while run.journal.time() < run.plan.fault_period() {
            faults.tick(&self.program, &mut self.processes);
            self.tick();
        }
        if self.serve_all() && self.close_all() && self.dice.one_in(4) {
            self.alone(workloads::moving::move_the_fleet(Rc::clone(&run), Rc::clone(&judge)));
        }
        judge.check_history();
        self.program.workloads.iter().for_each(|(_, workload)| workload.review(&run, &judge));
    }

    /// Runs one tick, and returns its start and end times.
    fn tick(&mut self) -> (Duration, Duration) {
        let Program { run, judge, workloads } = &self.program;
        let from = run.journal.time();
        let until = from + self.tick;
        run.journal.advance(self.tick);
        run.network.lock().advance_to(until);
        self.ticks += 1;
        let count = self.processes.len();
        for turn in 0..count {
            self.processes[(self.ticks + turn) % count].run(from, until);
        }
        if self.ticks.is_multiple_of(8) {
            judge.watch_waiters();
            for (_, workload) in workloads {
                workload.watch(run, judge);
            }
        }
        (from, until)
    }

    /// Runs `work` after stopping all processes.
    fn alone(&mut self, work: impl Future<Output = ()> + 'static) {
        self.processes.clear();
        let mut machine = Machine::new(1.0, self.dice.fork());
        let work = machine.tasks.spawn_local(work);
        while !work.is_finished() {
            let (from, until) = self.tick();
            machine.run(from, until);
        }
    }

    /// Runs until `left` returns nothing. The rule is violated if that takes longer than `most`.
    fn drain<T: std::fmt::Debug>(
        &mut self,
        rule: Rule,
        most: Duration,
        left: impl Fn(&Self) -> Vec<T>,
    ) -> bool {
        let until = self.program.run.journal.time() + most;
        while self.tick().1 < until && !(self.ticks.is_multiple_of(8) && left(self).is_empty()) {}
        let left = left(self);
        self.program.judge.check(rule, left.is_empty(), format_args!("{left:?} after {most:?}"));
        left.is_empty()
    }

    fn tasks_without(&self, is_done: impl Fn(&Status) -> bool) -> Vec<(usize, Feature)> {
        let processes = self.processes.iter().enumerate();
        let all = processes.flat_map(|(at, it)| it.tasks.iter().map(move |task| (at, task)));
        all.filter(|(_, (_, status))| !is_done(status)).map(|(at, task)| (at, task.0)).collect()
    }

    fn serve_all(&mut self) -> bool {
        let run = Rc::clone(&self.program.run);
        // Enough time for long work to finish, a quarantine and dead claims to expire, and a long
        // queue of waiters to poll.
        let most = run.plan.ttl * 6 + Duration::from_mins(10);
        run.journal.trace(format_args!("CALM"));
        run.phase.set(Phase::Calm);
        self.drain(Rule::Progress, most, |world| world.tasks_without(|it| it.is_served.get()));
        run.journal.trace(format_args!("ENDING"));
        run.phase.set(Phase::Ending);
        self.drain(Rule::Progress, most, |world| world.tasks_without(|it| it.has_ended.get()))
    }

    fn close_all(&mut self) -> bool {
        let run = Rc::clone(&self.program.run);
        let last_fault = run.injected.borrow().iter().map(|it| it.until).max().unwrap_or_default();
        while self.tick().0 < last_fault + run.plan.ttl / 10 {}
        let is_empty = self.drain(Rule::NoClaimIsLeft, run.plan.recovery_time(), |_| {
            run.network.lock().servers.iter().flat_map(|server| server.keys("")).collect()
        });
        self.processes.iter_mut().for_each(Process::close);
        let has_ended = self.drain(Rule::NoTaskIsLeft, run.plan.recovery_time(), |world| {
            let tasks = world.processes.iter().map(|it| it.machine.library_tasks());
            tasks.enumerate().filter(|(_, tasks)| *tasks > 0).collect()
        });
        is_empty && has_ended
    }
}
