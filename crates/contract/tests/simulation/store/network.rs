//! The servers, and the messages in flight to and from them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::server::{Peer, Server};
use crate::simulation::dice::Dice;
use crate::simulation::journal::Journal;
use crate::simulation::plan::Plan;

/// A fault that affects one process's messages.
#[derive(Debug, Clone, Copy)]
pub(crate) enum NetworkFault {
    /// Each message takes up to `slowest`, and the fraction `lost` is dropped.
    Lossy { slowest: Duration, lost: f64 },
    /// One request in four takes up to this time.
    Late(Duration),
    /// Requests arrive as usual, and each response takes this long.
    SlowResponses(Duration),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outage {
    Refuses,
    Silent,
}

type Arrival = Box<dyn FnOnce(&mut Network) + Send>;

pub(crate) struct Network {
    /// The shards, followed by the empty server that the fleet moves to at the end.
    pub(crate) servers: Vec<Server>,
    /// The latest fault of each server and process, with its end time.
    pub(crate) outages: BTreeMap<usize, (Outage, Duration)>,
    pub(crate) faults: BTreeMap<usize, (NetworkFault, Duration)>,
    /// Messages ordered by arrival time, with ties broken randomly.
    messages: BTreeMap<(Duration, u64), Arrival>,
    now: Duration,
    plan: Plan,
    dice: Dice,
}

#[derive(Clone)]
pub(crate) struct SharedNetwork(Arc<Mutex<Network>>);

impl SharedNetwork {
    pub(crate) fn new(plan: &Plan, journal: &Arc<Journal>, dice: Dice) -> Self {
        let server = |_| Server::new(plan.kind, Arc::clone(journal));
        Self(Arc::new(Mutex::new(Network {
            servers: (0..=plan.shards).map(server).collect(),
            outages: BTreeMap::new(),
            faults: BTreeMap::new(),
            messages: BTreeMap::new(),
            now: Duration::ZERO,
            plan: plan.clone(),
            dice,
        })))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Network> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Network {
    /// Sets the clocks of the servers, and delivers the messages that are due.
    pub(crate) fn advance_to(&mut self, now: Duration) {
        self.now = now;
        let shown = now.mul_f64(self.plan.store_rate);
        self.servers.iter_mut().for_each(|server| server.now = shown);
        while let Some(due) = self.messages.first_entry().filter(|first| first.key().0 <= now) {
            due.remove()(self);
        }
    }

    pub(crate) fn outage(&self, server: usize) -> Option<Outage> {
        self.outages.get(&server).filter(|(_, until)| self.now < *until).map(|(it, _)| *it)
    }

    fn fault_of(&self, peer: Peer) -> Option<NetworkFault> {
        self.faults.get(&peer.process).filter(|(_, until)| self.now < *until).map(|(it, _)| *it)
    }

    /// Decides whether a proxy duplicates the next request.
    pub(super) fn repeats(&self, peer: Peer) -> bool {
        self.fault_of(peer).is_some() && self.dice.one_in(10)
    }

    /// Sends a response to `peer`.
    pub(super) fn respond(&mut self, peer: Peer, arrival: Arrival) {
        match self.fault_of(peer) {
            Some(NetworkFault::SlowResponses(delay)) => self.deliver_after(delay, arrival),
            _ => self.send(peer, arrival),
        }
    }

    /// Sends a message from or to `peer`. It may arrive within this call.
    pub(super) fn send(&mut self, peer: Peer, arrival: Arrival) {
        let delay = match self.fault_of(peer) {
            Some(NetworkFault::Lossy { lost, .. }) if self.dice.fraction() < lost => return,
            Some(NetworkFault::Lossy { slowest, .. }) => self.dice.up_to(slowest),
            Some(NetworkFault::Late(latest)) if self.dice.one_in(4) => self.dice.up_to(latest),
            _ if self.dice.fraction() < self.plan.slow_messages => Duration::from_nanos(1),
            _ => return arrival(self),
        };
        self.deliver_after(delay, arrival);
    }

    fn deliver_after(&mut self, delay: Duration, arrival: Arrival) {
        self.messages.insert((self.now + delay, self.dice.bits()), arrival);
    }
}
