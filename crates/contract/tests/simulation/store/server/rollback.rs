//! The ways in which a server loses data. Each loss is recorded in the ledger.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use leasehold_core::Key;

use super::{Data, Server};
use crate::simulation::store::kind::Kind;

impl Server {
    pub(crate) fn roll_back(&mut self, older: &Data, quarantine: Duration) {
        self.roll_back_records(older);
        let lines = if self.kind.is_redis() { older.lines.clone() } else { BTreeMap::new() };
        for entry in std::mem::replace(&mut self.data.lines, lines).into_values().flatten() {
            let (key, is_freeze) = (entry.claim.key.clone(), self.party(&entry).is_freeze());
            let line = self.data.lines.entry(key.clone()).or_default();
            if self.kind == Kind::Postgres && entry.terms.detached && entry.fence.is_some() {
                line.push(entry);
                continue;
            }
            if is_freeze {
                self.ledger.lost_freezes.push((key, self.journal.stamp()));
            }
            if entry.fence.is_none() {
                continue;
            }
            if self.kind == Kind::Redis {
                // The driver knows its hold, and does not mistake an older queue position for it.
                line.retain(|it| it.claim.id != entry.claim.id || it.fence == entry.fence);
                self.ledger.void.push(entry.claim.id);
            } else {
                self.forgotten.push(entry);
            }
        }
        for hold in &self.forgotten {
            let line = self.data.lines.entry(hold.claim.key.clone()).or_default();
            line.retain(|it| it.claim.id != hold.claim.id);
        }
        if self.kind != Kind::Redis {
            self.quarantine_ends = self.now + quarantine;
        }
        self.sessions.values().for_each(|session| session.disturbed.notify_one());
    }

    pub(crate) fn roll_back_records(&mut self, older: &Data) {
        let newer = std::mem::replace(&mut self.data.records, older.records.clone());
        for key in newer.keys().chain(older.records.keys()).collect::<BTreeSet<_>>() {
            if newer.get(key) != older.records.get(key) {
                self.ledger.lost_records.push((key.clone(), self.journal.stamp()));
            }
        }
    }

    pub(crate) fn evict(&mut self, key: &Key) {
        self.data.records.remove(key);
        self.ledger.lost_records.push((key.clone(), self.journal.stamp()));
    }
}
