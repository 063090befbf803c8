//! The state of one run: its plan, its store, and the faults so far.

use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::time::Duration;

use leasehold::Key;
use leasehold::store::Store;
use leasehold::stores::Shards;
use leasehold_core::shard;

use super::dice::Dice;
use super::journal::{Journal, Stamp};
use super::plan::{Fault, Plan};
use super::store::link::Link;
use super::store::network::SharedNetwork;
use super::store::server::{Peer, Server};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    /// Faults happen, work may be long, and callers may give up.
    Faults,
    /// Work is short, and callers wait until they are served.
    Calm,
    /// No task starts another turn.
    Ending,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Target {
    Process(usize),
    Server(usize),
    /// A lost record only excuses the rules that consult [`Run::record_losses`].
    Records(usize),
}

/// An injected fault.
#[derive(Debug, Clone, Copy)]
pub(super) struct InjectedFault {
    pub(super) fault: Fault,
    pub(super) target: Target,
    pub(super) until: Duration,
}

pub(super) struct Run {
    pub(super) plan: Plan,
    pub(super) journal: Arc<Journal>,
    pub(super) network: SharedNetwork,
    pub(super) phase: Cell<Phase>,
    pub(super) injected: RefCell<Vec<InjectedFault>>,
    shards: shard::Shards,
}

impl Run {
    pub(super) fn new(plan: Plan, is_traced: bool, dice: Dice) -> Self {
        let journal = Arc::new(Journal::new(is_traced));
        Self {
            network: SharedNetwork::new(&plan, &journal, dice),
            shards: shard::Shards::new((0..plan.shards).map(|at| format!("simulated://s{at}"))),
            phase: Cell::new(Phase::Faults),
            injected: RefCell::default(),
            journal,
            plan,
        }
    }

    pub(super) fn link(&self, peer: Peer, server: usize) -> Arc<dyn Store> {
        Arc::new(Link {
            peer,
            server,
            guarantees: self.plan.kind.guarantees(),
            timeout: self.plan.ttl.min(Duration::from_secs(5)),
            network: self.network.clone(),
            journal: Arc::clone(&self.journal),
        })
    }

    /// Returns one process's handle to the fleet's store.
    pub(super) fn store(&self, peer: Peer) -> Arc<dyn Store> {
        if self.plan.shards == 1 {
            return self.link(peer, 0);
        }
        let links = (0..self.plan.shards).map(|server| self.link(peer, server));
        Arc::new(Shards::new(links.collect()).expect("invalid shards"))
    }

    pub(super) fn shard_of(&self, key: &Key) -> usize {
        self.shards.of(key)
    }

    /// Accesses the server of a key directly, bypassing the network.
    pub(super) fn server<T>(&self, key: &Key, look: impl FnOnce(&mut Server) -> T) -> T {
        look(&mut self.network.lock().servers[self.shard_of(key)])
    }

    /// Returns whether a fault that matches `counts` may have had an effect since this time.
    pub(super) fn had_fault(
        &self,
        since: Duration,
        counts: impl Fn(&InjectedFault) -> bool,
    ) -> bool {
        let earliest = since.saturating_sub(self.plan.recovery_time());
        let is_recent = |it: &InjectedFault| it.until >= earliest;
        let matters = |it: &InjectedFault| !matches!(it.target, Target::Records(_)) && counts(it);
        self.injected.borrow().iter().any(|it| is_recent(it) && matters(it))
    }

    /// Returns whether this process and this key's server have been healthy since this time.
    pub(super) fn was_healthy(&self, since: Duration, process: usize, key: &Key) -> bool {
        let own = [Target::Process(process), Target::Server(self.shard_of(key))];
        !self.had_fault(since, |fault| own.contains(&fault.target))
    }

    /// Returns the times at which a fault changed this record.
    pub(super) fn record_losses(&self, key: &str) -> Vec<Stamp> {
        let network = self.network.lock();
        let all = network.servers.iter().flat_map(|server| &server.ledger.lost_records);
        all.filter(|(lost, _)| lost.as_str() == key).map(|(_, at)| *at).collect()
    }

    pub(super) fn kept_record(&self, key: &str, since: Stamp) -> bool {
        self.record_losses(key).iter().all(|at| *at < since)
    }
}
