//! The example backend: a `Register` (one compare-and-set value per key) that is kept in memory.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::Key;
use leasehold_store::failure::Failure;
use leasehold_store::findings::{Examination, Examine, Finding};
use leasehold_store::property::{Properties, Property};
use leasehold_store::{Result, clock};
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::register::{Listed, Loaded, Profile, Register, ServerTime, Stored, Swapped, Value};

const PROPERTIES: Properties =
    Properties::of(&[Property::Line, Property::Wakes, Property::Counting, Property::Records]);

/// An in-memory register. Clones share their data, like connections to one server.
#[derive(Clone, Default)]
pub struct MemoryRegister(Arc<Mutex<Server>>);

#[derive(Default)]
struct Server {
    rows: BTreeMap<Key, Row>,
    /// The total write count. Each write uses it as its version, so versions never recur.
    writes: u64,
}

struct Row {
    text: String,
    version: u64,
    needed_until: ServerTime,
    /// Notifies receivers when the row is replaced or deleted.
    watchers: watch::Sender<()>,
}

impl MemoryRegister {
    /// Creates an empty register.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }
}

/// A real backend takes the server's time from each response.
fn server_time() -> ServerTime {
    ServerTime(clock::wall_micros())
}

#[async_trait]
impl Register for MemoryRegister {
    type Version = u64;

    fn profile(&self) -> Profile {
        let mut profile = Profile::new(PROPERTIES, Duration::from_micros(1));
        profile.min_ttl = Duration::from_millis(100);
        profile.poll = Duration::from_millis(100);
        profile.watches = true;
        profile
    }

    async fn read(&self, key: &Key) -> Result<Loaded<u64>, Failure> {
        let stored =
            |row: &Row| Stored { text: row.text.clone(), version: row.version, shown: None };
        Ok(Loaded { stored: self.0.lock().rows.get(key).map(stored), time: server_time() })
    }

    async fn swap(
        &self,
        key: &Key,
        expected: Option<&u64>,
        value: Value<'_>,
    ) -> Result<Swapped<u64>, Failure> {
        let mut server = self.0.lock();
        if server.rows.get(key).map(|row| &row.version) != expected {
            return Ok(Swapped::Conflict);
        }
        server.writes += 1;
        let (text, version) = (value.text.to_owned(), server.writes);
        let watchers = watch::Sender::new(());
        let row = Row { text, version, needed_until: value.needed_until, watchers };
        server.rows.insert(key.clone(), row);
        Ok(Swapped::Written { version, time: server_time() })
    }

    async fn list(&self, prefix: &str) -> Result<Vec<Listed<u64>>, Failure> {
        let server = self.0.lock();
        let keys = server.rows.keys().filter(|key| key.as_str().starts_with(prefix));
        Ok(keys.map(|key| Listed { key: key.clone(), loaded: None }).collect())
    }

    async fn list_all(&self, prefix: &str) -> Result<Vec<Key>, Failure> {
        Ok(self.list(prefix).await?.into_iter().map(|listed| listed.key).collect())
    }

    async fn changed(&self, key: &Key, seen: &u64) -> Result<(), Failure> {
        let watch = |row: &Row| (row.version == *seen).then(|| row.watchers.subscribe());
        let unchanged = self.0.lock().rows.get(key).and_then(watch);
        if let Some(mut row) = unchanged {
            let _ = row.changed().await;
        }
        Ok(())
    }

    async fn idle(&self, before: u64, most: usize) -> Result<Vec<Key>, Failure> {
        let server = self.0.lock();
        let idle = server.rows.iter().filter(|(_, row)| row.needed_until.0 < before);
        Ok(idle.map(|(key, _)| key.clone()).take(most).collect())
    }

    async fn delete(&self, key: &Key, expected: &u64) -> Result<bool, Failure> {
        let rows = &mut self.0.lock().rows;
        Ok(rows.get(key).is_some_and(|row| row.version == *expected) && rows.remove(key).is_some())
    }
}

#[async_trait]
impl Examine for MemoryRegister {
    async fn examine(&self, _ttl: Duration) -> Result<Examination> {
        let mut found = Examination::default();
        let finding = Finding::warning("reach", "Locks only coordinate tasks within this process.");
        found.add(finding.change("a server-based store"));
        Ok(found)
    }
}

impl fmt::Display for MemoryRegister {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an in-memory register")
    }
}

/// Omits the values, because they contain claim ids.
impl fmt::Debug for MemoryRegister {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MemoryRegister")
    }
}
