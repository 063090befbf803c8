//! Injects the faults of the plan at random times.

use std::collections::VecDeque;
use std::time::Duration;

use super::dice::Dice;
use super::plan::Fault;
use super::process::{Process, Program};
use super::run::{InjectedFault, Run, Target};
use super::store::network::{NetworkFault, Outage};
use super::store::server::Data;

/// How many snapshots of each server are kept. Together they span a TTL.
const SNAPSHOTS: u32 = 12;

/// Without this record, each shard depends on all others, which would excuse too many errors.
const LIST_OF_SHARDS: &str = "leasehold:shards";

struct CrashLoop {
    process: usize,
    every: Duration,
    next: Duration,
    until: Duration,
}

pub(super) struct Faults {
    dice: Dice,
    next_fault: Duration,
    next_snapshot: Duration,
    snapshots: VecDeque<Vec<Data>>,
    crash_loop: Option<CrashLoop>,
    /// If set, all faults hit this process and this server, so errors elsewhere are never excused.
    victims: Option<(usize, usize)>,
}

impl Faults {
    pub(super) fn new(run: &Run, dice: Dice) -> Self {
        Self {
            next_fault: dice.up_to(run.plan.ttl),
            next_snapshot: Duration::ZERO,
            snapshots: VecDeque::new(),
            crash_loop: None,
            victims: dice.one_in(2).then(|| draw_victims(run, &dice)),
            dice,
        }
    }

    pub(super) fn tick(&mut self, program: &Program, processes: &mut [Process]) {
        let (run, now) = (&program.run, program.run.journal.time());
        if now >= self.next_snapshot {
            self.next_snapshot = now + run.plan.ttl / SNAPSHOTS;
            let data = run.network.lock().servers.iter().map(|it| it.data.clone()).collect();
            self.snapshots.push_front(data);
            self.snapshots.truncate(SNAPSHOTS as usize);
        }
        self.crash_loop.take_if(|it| now > it.until);
        if let Some(it) = self.crash_loop.as_mut().filter(|it| now >= it.next) {
            it.next = now + it.every;
            run.journal.trace(format_args!("FAULT p{} restarts", it.process));
            processes[it.process] = Process::start(program, it.process, &self.dice);
        }
        if now >= self.next_fault && !run.plan.faults.is_empty() {
            self.next_fault = now + self.dice.up_to(run.plan.between_faults * 2);
            let fault = self.dice.pick(&run.plan.faults);
            if let Some((target, until)) = self.inject(fault, program, processes) {
                run.journal.trace(format_args!("FAULT {fault:?} of {target:?} until {until:.3?}"));
                run.injected.borrow_mut().push(InjectedFault { fault, target, until });
            }
        }
    }

    /// Returns the fault's target and end time, or `None` if the fault cannot be injected now.
    fn inject(
        &mut self,
        fault: Fault,
        program: &Program,
        processes: &mut [Process],
    ) -> Option<(Target, Duration)> {
        let (run, plan, dice) = (&program.run, &program.run.plan, &self.dice);
        let (now, ttl) = (run.journal.time(), plan.ttl);
        let (process, server) = self.victims.unwrap_or_else(|| draw_victims(run, dice));
        let after = |length: Duration| plan.fault_period().min(now + length);
        let until = after(dice.up_to(dice.pick(&[ttl / 4, ttl, ttl * 3])));
        let older = &self.snapshots[dice.below(self.snapshots.len())][server];
        let mut ends = until;
        match fault {
            Fault::Kill => {
                processes[process] = Process::start(program, process, dice);
                processes[process].stands_until = until;
            }
            Fault::CrashLoop if self.crash_loop.is_some() => return None,
            Fault::CrashLoop => {
                ends = after(plan.recovery_time() * 3);
                let every = ttl / dice.pick(&[3, 6, 12]);
                self.crash_loop = Some(CrashLoop { process, every, next: now, until: ends });
            }
            Fault::Stall => processes[process].stands_until = until,
            Fault::Unpolled => {
                dice.sample(&processes[process].tasks, 1).pop()?.1.unpolled_until.set(until);
            }
            Fault::BadNetwork => {
                let (slowest, lost) = dice.pick(&[(ttl, 1.0), (ttl / 2, 0.1), (ttl / 20, 0.3)]);
                run.network
                    .lock()
                    .faults
                    .insert(process, (NetworkFault::Lossy { slowest, lost }, until));
                ends += slowest;
            }
            Fault::LateRequests => {
                let latest = ttl * dice.pick(&[1, 3, 6]);
                run.network.lock().faults.insert(process, (NetworkFault::Late(latest), until));
                ends += latest;
            }
            Fault::SlowResponses => {
                // A client waits a sixth of its TTL for a renewal.
                let delay = plan.processes[process].ttl / dice.pick(&[7, 8, 9]);
                run.network
                    .lock()
                    .faults
                    .insert(process, (NetworkFault::SlowResponses(delay), until));
                ends += delay;
            }
            Fault::Outage => {
                let until = dice.pick(&[until, until, after(plan.recovery_time() * 3)]);
                let outage = dice.pick(&[Outage::Refuses, Outage::Silent]);
                run.network.lock().outages.insert(server, (outage, until));
                return Some((Target::Server(server), until));
            }
            // A server that is always in quarantine would test nothing.
            Fault::Rollback if run.had_fault(now, |it| it.fault == fault) && !dice.one_in(6) => {
                return None;
            }
            Fault::Rollback => {
                run.network.lock().servers[server].roll_back(older, plan.quarantine);
                return Some((Target::Server(server), now + plan.quarantine));
            }
            Fault::RecordRollback => {
                run.network.lock().servers[server].roll_back_records(older);
                return Some((Target::Records(server), now));
            }
            Fault::Eviction => {
                let mut records = run.network.lock().servers[server].records("");
                records.retain(|(key, _)| key.as_str() != LIST_OF_SHARDS);
                run.network.lock().servers[server].evict(&dice.sample(&records, 1).pop()?.0);
                return Some((Target::Records(server), now));
            }
        }
        Some((Target::Process(process), ends))
    }
}

fn draw_victims(run: &Run, dice: &Dice) -> (usize, usize) {
    (dice.below(run.plan.processes.len()), dice.below(run.plan.shards))
}
