//! A model of the short lease of a waiter. The waiter sends heartbeats and collects its grant,
//! another process with its token sends a heartbeat, and a rival tries to expire it. Each write may
//! arrive at any later time, and the first heartbeat may arrive twice.

use std::collections::HashSet;
use std::time::Duration;

use leasehold_core::waiter::{self, WaiterState, WaiterStep};

const TTL: Duration = Duration::from_mins(1);
/// The lengths of a step in time: past the short lease, and past the life of a record.
const STEPS: [u64; 2] = [21, 121];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Broken {
    Nothing,
    RivalWritesBlindly,
    MissingRecordIsCollected,
    AnybodyCreates,
    OldRecordsCount,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Actor {
    Heartbeat,
    OtherHeartbeat,
    Collector,
    Rival,
}

/// A write, with the version that its sender has read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Write(Actor, Option<u32>, WaiterState);

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
struct World {
    now: Duration,
    steps: u32,
    /// The state, its version, and the time at which the store forgets it.
    record: Option<(WaiterState, u32, Duration)>,
    versions: u32,
    have_read: Vec<Actor>,
    under_way: Vec<Write>,
    /// Whether the deadline of the waiter has passed.
    is_late: bool,
    is_used: bool,
    is_revoked: bool,
}

impl World {
    fn read(mut self, actor: Actor, broken: Broken) -> Option<Self> {
        let has = |actor| self.have_read.contains(&actor);
        // The waiter alone sends its first heartbeat before it collects or gives its token away.
        if has(actor) || (actor != Actor::Heartbeat && !has(Actor::Heartbeat)) {
            return None;
        }
        self.have_read.push(actor);
        self.have_read.sort_by_key(|actor| *actor as u8);
        let found = self.record.map(|(state, ..)| state);
        let step = match actor {
            Actor::Heartbeat => waiter::heartbeat(found, true, TTL, self.now),
            Actor::OtherHeartbeat => {
                waiter::heartbeat(found, broken == Broken::AnybodyCreates, TTL, self.now)
            }
            Actor::Collector if found.is_none() && broken == Broken::MissingRecordIsCollected => {
                self.is_used = !self.is_late;
                WaiterStep::Keep
            }
            Actor::Collector => waiter::collect(found),
            Actor::Rival if broken == Broken::OldRecordsCount => {
                waiter::expire(found, Duration::MAX, self.now)
            }
            Actor::Rival => waiter::expire(found, TTL, self.now),
        };
        if let WaiterStep::Write(state) = step {
            let write = Write(actor, self.record.map(|(_, version, _)| version), state);
            let copies = if actor == Actor::Heartbeat { 2 } else { 1 };
            self.under_way.extend(std::iter::repeat_n(write, copies));
        }
        Some(self)
    }

    fn arrive(mut self, at: usize, broken: Broken) -> Self {
        let Write(actor, read, state) = self.under_way.remove(at);
        let is_blind = actor == Actor::Rival && broken == Broken::RivalWritesBlindly;
        if is_blind || read == self.record.map(|(_, version, _)| version) {
            self.versions += 1;
            self.record = Some((state, self.versions, self.now + waiter::keep(TTL)));
            self.is_used |= actor == Actor::Collector && !self.is_late;
            self.is_revoked |= actor == Actor::Rival;
        }
        self
    }

    fn pass(mut self, seconds: u64) -> Self {
        let step = Duration::from_secs(seconds);
        (self.now, self.steps) = (self.now + step, self.steps + 1);
        self.record = self.record.filter(|(.., until)| self.now < *until);
        // Nothing renews a revoked claim, and the waiter uses no grant after its deadline.
        self.is_late |= self.is_revoked && step >= TTL;
        self
    }
}

/// Whether a used grant can be revoked, and whether an unused one can.
fn explore(broken: Broken) -> (bool, bool) {
    let (mut seen, mut next) = (HashSet::new(), vec![World::default()]);
    let (mut used, mut unused) = (false, false);
    while let Some(world) = next.pop() {
        if !seen.insert(world.clone()) {
            continue;
        }
        used |= world.is_revoked && world.is_used;
        unused |= world.is_revoked && !world.is_used;
        let actors = [Actor::Heartbeat, Actor::OtherHeartbeat, Actor::Collector, Actor::Rival];
        next.extend(actors.into_iter().filter_map(|actor| world.clone().read(actor, broken)));
        next.extend((0..world.under_way.len()).map(|at| world.clone().arrive(at, broken)));
        next.extend(STEPS.iter().filter(|_| world.steps < 4).map(|by| world.clone().pass(*by)));
    }
    (used, unused)
}

#[test]
fn only_a_grant_that_nobody_uses_is_revoked() {
    assert_eq!(explore(Broken::Nothing), (false, true));
}

#[test]
fn each_rule_is_necessary() {
    for broken in [
        Broken::RivalWritesBlindly,
        Broken::MissingRecordIsCollected,
        Broken::AnybodyCreates,
        Broken::OldRecordsCount,
    ] {
        assert!(explore(broken).0, "{broken:?}");
    }
}
