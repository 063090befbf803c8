//! The randomized checker's fault injector, called a nemesis as in Jepsen. The same seed requests
//! the same faults.

use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Moment, Property, clock};
use leasehold_core::Party;
use leasehold_core::backoff::Random;
use leasehold_proxy::Proxy;

use super::Plan;
use super::audit::Audit;
use super::fleet::Fleet;
use super::judge::BrokenHold;
use super::log::Span;
use super::order;
use super::resource::KEYS;
use super::workload::Workload;
use crate::fixtures::{key, sleep_until};
use crate::{Bench, Server, Weather};

const MIN_HEALTHY_NODES: usize = 2;

/// The interval between quarantine checks while the store grants nothing.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The maximum delay before the first quarantine check, so that short quarantines are reported too.
const FIRST_POLL_DELAY: Duration = Duration::from_secs(3);

/// After this long in quarantine, the store is treated as stuck so that the run terminates.
const MAX_QUARANTINE: Duration = Duration::from_mins(20);

/// A kind of fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// A process is killed.
    Kill,
    /// A process is paused, often for longer than its lease.
    Stop,
    /// An operator revokes a lock that is in use.
    Break,
    /// A process's connections are reset, or its messages are buffered, dropped or delayed.
    Network,
    /// The service itself has a fault. See [`Bench::disturb`] and [`Bench::server`].
    Service,
}

impl Fault {
    /// Every kind of fault.
    pub const ALL: [Self; 5] = [Self::Kill, Self::Stop, Self::Break, Self::Network, Self::Service];

    const fn weight(self) -> usize {
        match self {
            Self::Kill | Self::Break | Self::Service => 2,
            Self::Stop => 3,
            Self::Network => 5,
        }
    }
}

/// The number of faults of each kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Faults {
    /// Bursts of faults.
    pub rounds: u32,
    /// Processes that were killed.
    pub kills: u32,
    /// Processes that were paused.
    pub stops: u32,
    /// Processes that were paused for longer than their leases.
    pub stops_past_the_ttl: u32,
    /// Holds that an operator revoked.
    pub breaks: u32,
    /// Connection resets, whether for one process or for all at once.
    pub cuts: u32,
    /// Network faults that buffered, dropped or delayed messages.
    pub weathers: u32,
    /// Network faults that outlasted the process's leases.
    pub weathers_past_the_ttl: u32,
    /// Faults injected through [`Bench::disturb`].
    pub disturbances: u32,
    /// Times that the service was paused.
    pub freezes: u32,
    /// Times that the service was killed and restarted.
    pub restarts: u32,
    /// Times that the service ran out of space for new data.
    pub full: u32,
    /// Times that the service's clock was stepped.
    pub clock_steps: u32,
}

/// A harsher form of a [`Fault`], for engines and gateways.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Hazard {
    /// A process is killed several times in a row.
    CrashLoop,
    /// One connection stalls for less than a TTL, while the others keep working.
    Stall,
    /// One connection stalls for several TTLs. The server then gets its requests, long after the
    /// client has abandoned the connection. A stalled PostgreSQL backend has the same effect.
    LateRequests,
}

pub(super) struct Nemesis<'a> {
    bench: &'a dyn Bench,
    fleet: Fleet<'a>,
    random: Random,
    liveness_timeout: Duration,
    kinds: Vec<Fault>,
    /// Whether a paused process can block all others, as when it is paused inside a transaction on
    /// an embedded store.
    embedded: bool,
    /// Whether this run steps the server's clock instead of killing the server. Doing both can make
    /// fencing tokens decrease, as the store docs warn.
    sets_clock: bool,
    faults: Faults,
    hazards: Vec<Hazard>,
    /// The nodes with a stalled connection, and the earliest time to deliver its requests.
    late: Vec<(usize, Moment)>,
}

impl<'a> Nemesis<'a> {
    pub(super) fn new(
        bench: &'a dyn Bench,
        fleet: Fleet<'a>,
        plan: &Plan,
        liveness_timeout: Duration,
    ) -> Self {
        let embedded = !bench.handle().guarantees().has(Property::Machines);
        let (mut random, faults) = (Random::new(plan.seed), Faults::default());
        let sets_clock = random.bits() % 2 == 0;
        let kinds = plan.faults.clone();
        let (hazards, late) = (Vec::new(), Vec::new());
        Self {
            bench,
            fleet,
            random,
            liveness_timeout,
            kinds,
            embedded,
            sets_clock,
            faults,
            hazards,
            late,
        }
    }

    /// Randomly chooses this run's hazards and fault frequencies.
    pub(super) fn choose_hazards(&mut self) {
        for hazard in [Hazard::CrashLoop, Hazard::Stall, Hazard::LateRequests] {
            if self.random_below(4) > 0 {
                self.hazards.push(hazard);
            }
        }
        for kind in self.kinds.clone() {
            let more = self.random_below(3);
            self.kinds.extend(std::iter::repeat_n(kind, more));
        }
    }

    pub(super) const fn fleet(&self) -> &Fleet<'a> {
        &self.fleet
    }

    fn random_below(&mut self, bound: usize) -> usize {
        let bound = u64::try_from(bound).expect("small");
        usize::try_from(self.random.bits() % bound).expect("small")
    }

    fn random_duration(&mut self, max: Duration) -> Duration {
        max.mul_f64(self.random.fraction())
    }

    async fn random_sleep(&mut self, max: Duration) {
        let pause = self.random_duration(max);
        // sleep: randomizes the timing of faults.
        tokio::time::sleep(pause).await;
    }

    /// Injects several faults in quick succession.
    pub(super) async fn burst(&mut self, round: u32) {
        self.faults.rounds = round + 1;
        for _ in 0..4 + self.random_below(5) {
            let healthy = self.fleet.healthy();
            let faulty = self.fleet.faulty();
            if healthy.len() <= MIN_HEALTHY_NODES
                || (!faulty.is_empty() && self.random_below(4) == 0)
            {
                let at = faulty[self.random_below(faulty.len())];
                self.fleet.heal(at);
            } else {
                let at = self.victim();
                self.inject_fault(at).await;
            }
            self.random_sleep(self.fleet.ttl() / 4).await;
        }
        for at in self.fleet.faulty() {
            if self.random_below(2) == 0 || !self.fleet.node(at).is_unresponsive() {
                self.fleet.heal(at);
            }
        }
    }

    /// Chooses the node for the next fault. It prefers holders, because waiters are hit often
    /// enough by chance. Nodes with a slow network are eligible too, because their view of the
    /// lease is stale.
    fn victim(&mut self) -> usize {
        let connected = self.fleet.connected();
        let holders: Vec<usize> =
            connected.iter().copied().filter(|at| self.fleet.holds_lock(*at)).collect();
        let among =
            if holders.is_empty() || self.random_below(4) == 0 { connected } else { holders };
        among[self.random_below(among.len())]
    }

    async fn inject_fault(&mut self, at: usize) {
        let wires = self.fleet.node(at).link.as_ref().map_or(0, |link| link.wires());
        let possible = |kind: &&Fault| **kind != Fault::Network || wires > 0;
        let kinds = self.kinds.iter().filter(possible);
        let choices: Vec<Fault> =
            kinds.flat_map(|kind| std::iter::repeat_n(*kind, kind.weight())).collect();
        if choices.is_empty() {
            return;
        }
        let fault = choices[self.random_below(choices.len())];
        let at = if fault == Fault::Kill { self.permit_waiter().unwrap_or(at) } else { at };
        match self.hazard(fault, at) {
            Some(Hazard::CrashLoop) => return self.crash_loop(at).await,
            Some(Hazard::Stall) => return self.stall(at).await,
            Some(Hazard::LateRequests) => return self.delay_requests(at),
            None => {}
        }
        match fault {
            Fault::Service => self.disturb_service().await,
            Fault::Kill => self.kill(at).await,
            Fault::Stop => self.stop(at).await,
            Fault::Break => self.break_hold().await,
            Fault::Network if self.random_below(5) == 0 => self.reset_connections(at, wires),
            Fault::Network => self.degrade_network(at, wires),
        }
    }

    /// Half of the time, chooses the node that has waited longest for permits. It may have reserved
    /// them, so it has state to lose, like a holder.
    fn permit_waiter(&mut self) -> Option<usize> {
        let since = |at| Some(((*self.fleet.caller(at)?.waits_since.borrow())?, at));
        let (_, at) = (0..self.fleet.size()).filter_map(since).min()?;
        (self.random_below(2) == 0).then_some(at)
    }

    /// Sometimes chooses a harsher form of the fault.
    fn hazard(&mut self, fault: Fault, at: usize) -> Option<Hazard> {
        self.fleet.caller(at)?;
        let is_stalled = self.late.iter().any(|(node, _)| *node == at);
        let hazard = match (fault, self.random_below(6)) {
            (Fault::Kill, 0 | 1) => Hazard::CrashLoop,
            (Fault::Network, 0) if !is_stalled => Hazard::Stall,
            (Fault::Network, 1..=3) if !is_stalled => Hazard::LateRequests,
            _ => return None,
        };
        self.hazards.contains(&hazard).then_some(hazard)
    }

    async fn crash_loop(&mut self, at: usize) {
        self.fleet.recorder().count("crash_loops");
        for _ in 0..2 + self.random_below(3) {
            self.kill(at).await;
            self.random_sleep(self.fleet.ttl()).await;
        }
    }

    fn each_proxy(&mut self, at: usize, act: impl FnMut(&Proxy)) {
        let link = self.fleet.node(at).link.as_ref().expect("a network");
        link.proxied_handle().into_iter().flat_map(|(_, proxies)| proxies).for_each(act);
    }

    fn begin_stall(&mut self, at: usize) {
        self.fleet.log_fault(Some(at), "stalls one connection of");
        let requests = self.random.bits() % 8;
        self.each_proxy(at, |proxy| proxy.stall_after(requests));
    }

    /// Delivers the requests of the stalled connection, and counts this as `what`.
    fn end_stall(&mut self, at: usize, what: &'static str) {
        self.fleet.log_fault(Some(at), "delivers the stalled requests of");
        let mut has_stalled = false;
        self.each_proxy(at, |proxy| has_stalled |= proxy.resume());
        if has_stalled {
            self.fleet.recorder().count(what);
        }
    }

    async fn stall(&mut self, at: usize) {
        self.begin_stall(at);
        self.random_sleep(self.fleet.ttl()).await;
        self.end_stall(at, "stalled_connections");
    }

    fn delay_requests(&mut self, at: usize) {
        self.begin_stall(at);
        let delay = self.fleet.ttl() * 3 + self.random_duration(self.fleet.ttl() * 2);
        self.late.push((at, clock::now() + delay));
    }

    /// Heals every process, delivers the late requests, and checks the liveness rules. Returns
    /// whether they hold.
    pub(super) async fn audit(&mut self, workload: &Workload) -> bool {
        for at in self.fleet.faulty() {
            self.fleet.heal(at);
        }
        let mut late = std::mem::take(&mut self.late);
        late.sort_by_key(|(_, due)| *due);
        for (at, due) in late {
            sleep_until(due).await;
            self.end_stall(at, "late_requests");
            // The late requests need time to take effect.
            sleep_until(clock::now() + self.fleet.ttl() / 4).await;
        }
        self.fleet.log_fault(None, "pauses the workload of");
        let callers = (0..self.fleet.size()).filter_map(|at| self.fleet.caller(at).cloned());
        let callers: Vec<_> = callers.filter(|caller| !caller.is_previous).collect();
        let (store, recorder) = (self.bench.handle(), self.fleet.recorder());
        Audit { store: &*store, recorder, liveness_timeout: self.liveness_timeout }
            .run(workload, &callers)
            .await
    }

    /// Affects one node or all nodes, as if the server had closed the connections.
    fn reset_connections(&mut self, at: usize, wires: usize) {
        self.faults.cuts += 1;
        let all = self.random_below(3) == 0;
        self.fleet.log_fault((!all).then_some(at), "cuts off");
        let nodes = if all { 0..self.fleet.size() } else { at..at + 1 };
        for node in nodes {
            let link = self.fleet.node(node).link.as_ref().expect("a network");
            (0..wires).for_each(|wire| link.cut(wire));
        }
    }

    async fn break_hold(&mut self) {
        let (store, first) = (self.bench.handle(), self.random_below(KEYS.len()));
        let breaking = self.revoke(&*store, first);
        if let Ok(Ok(true)) = tokio::time::timeout(self.fleet.ttl() / 2, breaking).await {
            self.faults.breaks += 1;
        }
    }

    /// Revokes the first exclusive hold it finds, starting at `KEYS[first]`. Returns `false` if
    /// several passes find none.
    async fn revoke(&self, store: &dyn Store, first: usize) -> leasehold::Result<bool> {
        for name in KEYS.iter().cycle().skip(first).take(KEYS.len() * 5) {
            let key = key(name);
            // The judge identifies a hold by its token, which is ambiguous for shared holds.
            let line = store.inspect(&key).await?;
            let alone = line.holders.iter().find(|holder| holder.units == holder.limit);
            let Some(Party { claim: Some(claim), fence: Some(fence), owner, .. }) = alone else {
                continue;
            };
            self.fleet.record_break(BrokenHold {
                key: (*name).to_owned(),
                fence: *fence,
                claim: *claim,
                owner: owner.as_str().to_owned(),
                at: clock::now(),
                confirmed: None,
            });
            if store.revoke(&key, claim).await? {
                self.fleet.confirm_break();
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn kill(&mut self, at: usize) {
        self.faults.kills += 1;
        self.fleet.kill(at).await;
    }

    async fn stop(&mut self, at: usize) {
        self.faults.stops += 1;
        self.fleet.stop(at);
        if self.embedded {
            let store = self.bench.handle();
            let probe = key("probe");
            let open = tokio::time::timeout(self.fleet.ttl() / 2, store.inspect(&probe)).await;
            if !matches!(open, Ok(Ok(_))) {
                self.fleet.heal(at);
            }
        }
    }

    fn degrade_network(&mut self, at: usize, wires: usize) {
        self.faults.weathers += 1;
        let weather = match self.random_below(6) {
            0 | 1 => Weather::Held,
            2 => Weather::Swallowed,
            3 => Weather::Mute,
            _ => Weather::Slow(self.random_duration(self.fleet.ttl() / 3)),
        };
        let mut affected: Vec<usize> = (0..wires).filter(|_| self.random_below(2) == 0).collect();
        if affected.is_empty() {
            affected = (0..wires).collect();
        }
        self.fleet.set_network(at, &affected, weather);
        if weather == Weather::Held && self.random_below(3) == 0 {
            // In-flight messages are lost, and the new connection gets no responses.
            let link = self.fleet.node(at).link.as_ref().expect("a network");
            for wire in affected {
                link.cut(wire);
            }
        }
        self.fleet.node(at).partitioned = matches!(weather, Weather::Held | Weather::Swallowed);
    }

    /// Disturbs the service once, unless that has already happened `count` times. Returns whether
    /// more disturbances are needed.
    pub(super) async fn disturb_at_least(&mut self, count: u32) -> bool {
        let before = self.faults.disturbances;
        if before < count && self.kinds.contains(&Fault::Service) {
            self.disturb_service().await;
        }
        // The count does not increase if the bench has no `disturb`.
        (before + 1..count).contains(&self.faults.disturbances)
    }

    async fn disturb_service(&mut self) {
        if let Some(disturbing) = self.bench.disturb() {
            self.faults.disturbances += 1;
            self.fleet.log_fault(None, "disturbs the service for");
            let from = clock::now();
            disturbing.await;
            return self.fleet.recorder().history().disturbed.push(Span { from, to: clock::now() });
        }
        let Some(server) = self.bench.server() else { return };
        match self.random_below(4) {
            0 => self.fill(server).await,
            1 if self.sets_clock => self.set_clock(server).await,
            1 => self.restart(server).await,
            _ => self.freeze(server).await,
        }
    }

    /// Makes the server run out of space for a while. Existing holds must survive.
    async fn fill(&mut self, server: &dyn Server) {
        if !server.fill(true) {
            return self.freeze(server).await;
        }
        self.faults.full += 1;
        self.fleet.log_fault(None, "fills the server for");
        self.random_sleep(self.fleet.ttl()).await;
        server.fill(false);
        self.fleet.log_fault(None, "empties the server for");
    }

    async fn set_clock(&mut self, server: &dyn Server) {
        let offset_secs = if self.random_below(2) == 0 { 3600 } else { -3600 };
        let from = clock::now();
        if !server.set_clock(offset_secs) {
            return self.freeze(server).await;
        }
        self.faults.clock_steps += 1;
        self.fleet.log_fault(None, &format!("sets the clock by {offset_secs} s for"));
        self.random_sleep(self.fleet.ttl()).await;
        server.set_clock(0);
        self.fleet.log_fault(None, "sets the clock right for");
        self.fleet.recorder().history().disturbed.push(Span { from, to: clock::now() });
        // A forward step expires leases immediately. In-flight requests may still return an older
        // response.
        self.fleet.record_early_expiry(Span { from, to: clock::now() + self.fleet.ttl() / 4 });
    }

    /// Kills and restarts the server with its persisted data. Fencing tokens must keep increasing.
    async fn restart(&mut self, server: &dyn Server) {
        let guarantees = self.bench.handle().guarantees();
        let has_link = self.bench.link().is_some();
        if !has_link || !guarantees.has(Property::FencesSurviveCrash) {
            return self.freeze(server).await;
        }
        self.faults.restarts += 1;
        let from = clock::now();
        self.fleet.log_fault(None, "kills the server for");
        server.kill();
        server.start();
        self.fleet.log_fault(None, "starts the server for");
        self.fleet.recorder().history().disturbed.push(Span { from, to: clock::now() });
        if !guarantees.has(Property::SurvivesCrash) {
            self.fleet.record_early_expiry(Span { from, to: clock::now() });
        }
    }

    async fn freeze(&mut self, server: &dyn Server) {
        self.faults.freezes += 1;
        self.fleet.log_fault(None, "freezes");
        server.freeze();
        self.random_sleep(self.fleet.ttl() * 5 / 4).await;
        server.thaw();
        self.fleet.log_fault(None, "thaws");
    }

    /// Injects no new faults until every key has been granted again, which should take at most a
    /// TTL if a holder is faulty. Half of the time, keeps the existing faults beyond that TTL.
    pub(super) async fn calm(&mut self) {
        let from = self.wait_for_progress().await;
        if self.random_below(2) == 0 {
            let lapse = self.bench.handle().guarantees().lapse_delay;
            sleep_until(from + self.fleet.ttl() + lapse).await;
            for at in self.fleet.faulty() {
                let node = self.fleet.node(at);
                if std::mem::replace(&mut node.is_past_the_ttl, true) {
                    continue;
                }
                let count = if node.stopped {
                    &mut self.faults.stops_past_the_ttl
                } else {
                    &mut self.faults.weathers_past_the_ttl
                };
                *count += 1;
            }
        }
        self.fleet.record_calm(Span { from, to: clock::now() });
    }

    /// Waits for every key to be granted again. If this times out, the judge reports it. Returns
    /// the time from which grants were due, which is after any quarantine that the store reports.
    async fn wait_for_progress(&self) -> Moment {
        let began = clock::now();
        // If a quarantine ends before the first check, the remaining half of the timeout is enough.
        let (mut from, mut wait) = (began, FIRST_POLL_DELAY.min(self.liveness_timeout / 2));
        while !self.fleet.wait_for_grants(began, wait).await
            && clock::now() < from + self.liveness_timeout + POLL_INTERVAL
        {
            if clock::now() < began + MAX_QUARANTINE && self.is_in_quarantine().await {
                from = clock::now();
            }
            wait = POLL_INTERVAL;
        }
        if from > began {
            self.fleet.log_fault(None, "has waited for the end of a quarantine for");
            self.bench.was_in_quarantine(from.since(began));
        }
        from
    }

    async fn is_in_quarantine(&self) -> bool {
        let store = self.bench.handle();
        let found =
            tokio::time::timeout(self.liveness_timeout / 2, store.examine(self.fleet.ttl())).await;
        matches!(found, Ok(Ok(found)) if found.about("quarantine").next().is_some())
    }

    /// Checks FIFO order and finishes the run.
    ///
    /// No faults may follow, because this check uses a long TTL, and after a crash some stores
    /// grant nothing for the duration of the longest lease.
    pub(super) async fn end(self) -> (Faults, Fleet<'a>, Result<(), String>) {
        // The server may have crashed since the last grants, and a waiting process needs its grant
        // to exit.
        self.wait_for_progress().await;
        let store = self.bench.handle();
        let serving = tokio::time::timeout(self.liveness_timeout, order::is_fifo(&store, KEYS[0]));
        let ordered = match serving.await {
            Ok(Ok(false)) => Err("a client was overtaken in the queue of a key".to_owned()),
            _ => Ok(()),
        };
        (self.faults, self.fleet, ordered)
    }
}
