//! Resets and simulated outages of the memory store, which `leasehold::testing` exposes.
//!
//! Clients keep state of their own, such as holds and cached permits. They register it with the
//! store, which updates it in the same step as its table, so a disruption never causes a second
//! holder and is complete when the call returns.

use std::any::Any;
use std::sync::{Arc, Weak};

use leasehold_core::{Key, Table};
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::store::Store;
use tokio_util::sync::CancellationToken;

use super::Memory;
use crate::clock;
use crate::stores::prefixed::Prefixed;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Disruption {
    Reset,
    OutageStart,
    OutageEnd,
}

/// Client-side state that depends on the store's contents or availability.
pub(crate) trait ClientState: Send + Sync {
    /// Called while the store is locked, so it must not send requests.
    fn disrupt(&self, disruption: Disruption);
}

#[derive(Default)]
pub(super) struct Disruptions {
    clients: Vec<Weak<dyn ClientState>>,
    /// The ids of the outages in progress, which may overlap.
    outages: Vec<u64>,
    last_outage: u64,
    /// Cancelled and replaced whenever all holds are lost.
    loss: CancellationToken,
}

impl Memory {
    /// Returns `store` if it is a memory store, with or without a prefix.
    pub(crate) fn behind(store: &dyn Store) -> Option<&Self> {
        let store: &dyn Any = store;
        match store.downcast_ref::<Prefixed>() {
            Some(prefixed) => Self::behind(prefixed.store.as_ref()),
            None => store.downcast_ref(),
        }
    }

    pub(crate) fn register(&self, state: &Arc<impl ClientState + 'static>) {
        let clients = &mut self.shared.disruptions.lock().clients;
        if clients.len() == clients.capacity() {
            clients.retain(|client| client.strong_count() > 0);
        }
        let state: Weak<_> = Arc::downgrade(state);
        clients.push(state);
    }

    /// Returns a token that the next reset or outage cancels.
    pub(crate) fn next_loss(&self) -> CancellationToken {
        self.shared.disruptions.lock().loss.child_token()
    }

    pub(crate) fn reset(&self) {
        let mut table = self.table();
        self.shared.disruptions.lock().outages.clear();
        // Fencing tokens keep increasing, because the test's database may remember them.
        *table = Table::new(table.raise_fences(0));
        self.notify(Disruption::Reset);
    }

    /// Returns the id that ends the outage.
    pub(crate) fn begin_outage(&self) -> u64 {
        let (mut table, now) = (self.table(), clock::now());
        let mut disruptions = self.shared.disruptions.lock();
        disruptions.last_outage += 1;
        let id = disruptions.last_outage;
        disruptions.outages.push(id);
        drop(disruptions);
        // Every lease would expire in a long outage, except that of a freeze.
        for key in table.keys(now, "") {
            let line = table.inspect(now, &key);
            let parties = line.waiters.iter().chain(&line.holders).filter(|it| !it.is_freeze());
            for claim in parties.filter_map(|party| party.claim) {
                table.revoke(now, &key, claim);
            }
        }
        self.notify(Disruption::OutageStart);
        id
    }

    /// Does nothing if the outage has already ended.
    pub(crate) fn end_outage(&self, id: u64) {
        let _table = self.table();
        let mut disruptions = self.shared.disruptions.lock();
        let is_last = disruptions.outages == [id];
        disruptions.outages.retain(|other| *other != id);
        drop(disruptions);
        if is_last {
            self.notify(Disruption::OutageEnd);
        }
    }

    /// Fails during an outage, like a server that refuses connections.
    pub(super) fn ensure_reachable(&self, attempt: &'static str, key: Option<&Key>) -> Result<()> {
        if self.shared.disruptions.lock().outages.is_empty() {
            return Ok(());
        }
        let detail = "the store is unreachable, because a test is simulating an outage";
        let error = Error::new(ErrorKind::Unavailable, attempt, detail).at(self);
        Err(key.into_iter().fold(error, Error::about))
    }

    /// The caller must have locked the table.
    fn notify(&self, disruption: Disruption) {
        let mut disruptions = self.shared.disruptions.lock();
        let clients: Vec<_> = disruptions.clients.iter().filter_map(Weak::upgrade).collect();
        if disruption != Disruption::OutageEnd {
            std::mem::take(&mut disruptions.loss).cancel();
        }
        drop(disruptions);
        for client in clients {
            client.disrupt(disruption);
        }
        self.shared.mailbox.tell_all();
    }
}
