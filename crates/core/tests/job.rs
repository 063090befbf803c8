//! A model of the hosts that ask for a version of a job. It visits every order of their steps, with
//! deaths, broken locks, pauses, stops, `max_hold`, and records that arrive late or never.

use std::collections::HashSet;
use std::time::Duration;

use leasehold_core::job::{Outcome, Purpose, Reason, Tenure, WorkEnd};
use leasehold_core::schedule::{LastRun, Period, Policy, due};

const HOSTS: usize = 3;
const VERSION: &str = "v2";
const AT_LEAST: Duration = Duration::from_hours(1);

/// The decisions under test. A mutant replaces one of them.
#[derive(Clone, Copy)]
struct Rules {
    is_error: fn(Reason, Purpose) -> bool,
    outcome: fn(WorkEnd, Tenure) -> Option<Outcome>,
    /// Whether the engine reports `max_hold` by itself, without a word of the work.
    reports_max_hold: bool,
}

const RULES: Rules =
    Rules { is_error: Reason::is_error, outcome: Outcome::of, reports_max_hold: true };

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Host {
    Asks,
    Works(Tenure),
    Gone,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct World {
    hosts: [Host; HOSTS],
    holder: Option<usize>,
    /// The field `ok` of the last run of the version, if it has had a run.
    #[expect(clippy::option_option, reason = "a run may have no result")]
    last: Option<Option<bool>>,
    failures: u32,
    /// The record of each host that is on its way to the store.
    sent: [Option<Outcome>; HOSTS],
    is_paused: bool,
    /// Whether `at_least` has passed since the success of the version before.
    has_waited: bool,
    /// Whether some work came to its end under a good lease. No host knows this.
    is_complete: bool,
    /// How often work reached `max_hold` and the store kept its hold for the record.
    overruns: u32,
}

struct Model {
    rules: Rules,
    purpose: Purpose,
    retries: u32,
}

type Steps = Result<Vec<World>, &'static str>;

impl Model {
    /// The verdict of the records for a host, if nobody else runs the job.
    fn reason(&self, world: &World) -> Option<Reason> {
        let (period, started) = (Period::version(VERSION), Duration::ZERO);
        let (name, ok) = world.last.map_or(("v1", Some(true)), |ok| (VERSION, ok));
        let (ended, failures) = (Some(started), world.failures);
        let last = LastRun { period: name, period_begins: None, started, ended, ok, failures };
        let now = if world.has_waited { AT_LEAST } else { AT_LEAST / 2 };
        let policy = Policy { at_least: AT_LEAST, retries: self.retries, late: None };
        Reason::of(due(now, &period, Some(&last), |_| false, policy), world.is_paused)
    }

    fn asks(&self, mut world: World, host: usize) -> Steps {
        let reason = self.reason(&world).or(world.holder.map(|_| Reason::Running));
        let Some(reason) = reason else {
            if world.last == Some(Some(true)) {
                return Err("a version ran again after its success");
            }
            if world.overruns > self.retries {
                return Err("work that hangs went from host to host");
            }
            (world.hosts[host], world.holder) = (Host::Works(Tenure::Held), Some(host));
            world.last = Some(None);
            return Ok(vec![world]);
        };
        let leaves_it_to_a_runner = self.purpose == Purpose::Version && world.holder.is_some();
        let goes_on = !(self.rules.is_error)(reason, self.purpose);
        if goes_on && !world.is_complete && !leaves_it_to_a_runner {
            return Err("a host went on without the version");
        }
        world.hosts[host] = Host::Gone;
        Ok(vec![world])
    }

    fn works(&self, world: &World, host: usize, tenure: Tenure) -> Vec<World> {
        let with = |change: &dyn Fn(&mut World)| {
            let mut world = world.clone();
            change(&mut world);
            world
        };
        let ends = [WorkEnd::Returned, WorkEnd::Failed, WorkEnd::Stopped].map(|work| {
            with(&|world| {
                // After a signal, work may return before its end.
                world.is_complete |= work == WorkEnd::Returned && tenure == Tenure::Held;
                world.sent[host] = (self.rules.outcome)(work, tenure).or(world.sent[host]);
                world.hosts[host] = Host::Gone;
            })
        });
        let mut next = ends.to_vec();
        next.push(with(&|world| world.hosts[host] = Host::Gone));
        if tenure == Tenure::Held {
            next.push(with(&|world| world.hosts[host] = Host::Works(Tenure::Lost)));
            next.push(with(&|world| {
                world.hosts[host] = Host::Works(Tenure::MaxHold);
                let outcome = (self.rules.outcome)(WorkEnd::MaxHold, Tenure::Held);
                world.sent[host] = outcome.filter(|_| self.rules.reports_max_hold);
            }));
        }
        next
    }

    /// The store takes a record only from the holder.
    fn arrives(mut world: World, host: usize) -> World {
        let outcome = world.sent[host].take().filter(|_| world.holder == Some(host));
        if let Some(outcome) = outcome.filter(|_| world.last == Some(None)) {
            world.last = Some(outcome.ok());
            world.failures += u32::from(outcome.ok() == Some(false));
        }
        world
    }

    fn steps(&self, world: &World) -> Steps {
        let mut next = vec![
            World { is_paused: !world.is_paused, ..world.clone() },
            World { has_waited: true, ..world.clone() },
            // The hold lapses or is broken, perhaps before its last record arrives.
            World { holder: None, ..world.clone() },
        ];
        for (host, state) in world.hosts.into_iter().enumerate() {
            next.push(Self::arrives(world.clone(), host));
            match state {
                Host::Asks => next.extend(self.asks(world.clone(), host)?),
                Host::Works(tenure) => next.extend(self.works(world, host, tenure)),
                Host::Gone => {}
            }
            // The engine releases work that hangs, after its record has arrived.
            if state == Host::Works(Tenure::MaxHold) && world.holder == Some(host) {
                let world = Self::arrives(world.clone(), host);
                next.push(World { holder: None, overruns: world.overruns + 1, ..world });
            }
        }
        Ok(next)
    }

    /// Returns how many states there are, or the rule that one of them breaks.
    fn check(&self) -> Result<usize, &'static str> {
        let first = World {
            hosts: [Host::Asks; HOSTS],
            holder: None,
            last: None,
            failures: 0,
            sent: [None; HOSTS],
            is_paused: false,
            has_waited: false,
            is_complete: false,
            overruns: 0,
        };
        let (mut seen, mut open) = (HashSet::from([first.clone()]), vec![first]);
        while let Some(world) = open.pop() {
            if world.last == Some(Some(true)) && !world.is_complete {
                return Err("work counts as done, and is not");
            }
            open.extend(self.steps(&world)?.into_iter().filter(|next| seen.insert(next.clone())));
        }
        Ok(seen.len())
    }
}

#[test]
fn a_version_counts_as_done_only_when_it_is() {
    for purpose in [Purpose::Version, Purpose::Migration] {
        for retries in [0, 1] {
            let states = Model { rules: RULES, purpose, retries }.check().unwrap();
            assert!(states > 1000, "{states} states");
        }
    }
}

#[test]
fn the_model_finds_each_broken_rule() {
    let is_error = |is_error| Rules { is_error, ..RULES };
    let outcome = |outcome| Rules { outcome, ..RULES };
    let (went_on, not_done) = ("a host went on", "work counts as done");
    let mutants = [
        (is_error(|it, purpose| it != Reason::TooSoon && it.is_error(purpose)), went_on),
        (is_error(|it, purpose| it != Reason::Paused && it.is_error(purpose)), went_on),
        (is_error(|it, _| it.is_error(Purpose::Version)), went_on),
        (outcome(|work, _| Outcome::of(work, Tenure::Held)), not_done),
        (outcome(|_, tenure| Outcome::of(WorkEnd::Returned, tenure)), not_done),
        (Rules { reports_max_hold: false, ..RULES }, "work that hangs"),
    ];
    for (rules, fault) in mutants {
        let found = Model { rules, purpose: Purpose::Migration, retries: 0 }.check().unwrap_err();
        assert!(found.starts_with(fault), "{found}, and not {fault}");
    }
}

#[test]
fn a_period_is_skipped_while_it_may_come_again() {
    let skipped = [Reason::Done, Reason::Running, Reason::TooSoon, Reason::Paused];
    assert!(skipped.iter().all(|reason| !reason.is_error(Purpose::Periodic)));
    assert!([Reason::Failed, Reason::Missed].iter().all(|it| it.is_error(Purpose::Periodic)));
}

#[test]
fn reasons_keep_the_names_that_clients_match_on() {
    use Reason::{Done, Failed, Missed, Paused, Running, TooSoon};
    assert_eq!(
        [Done, Running, TooSoon, Paused, Failed, Missed].map(Reason::as_str),
        ["done", "running", "too_soon", "paused", "failed", "missed"]
    );
}
