//! In-memory servers with URLs like `lab://NAME`. They can be shards, and they raise fencing tokens
//! with a per-prefix offset, as etcd does.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Once};
use std::time::Duration;

use async_trait::async_trait;
use leasehold::store::{Examine, Guarantees, Store};
use leasehold::stores::{self, Descriptor, Memory};
use leasehold::{Error, ErrorKind, Examination, Properties, Property, Result};
use leasehold_core::{
    Claim, ClaimId, Enter, Fence, Key, Left, Line, Place, Provided, Reading, Record, Renewed,
    SessionId, Terms,
};
use parking_lot::Mutex;

/// Like etcd, this server does not report its time.
pub(super) const CLOCKLESS: &str = "lab://clockless";

thread_local! {
    static SERVERS: RefCell<BTreeMap<String, Server>> = RefCell::default();
    /// How many more record writes succeed before all writes fail.
    pub(super) static WRITES_LEFT: Cell<usize> = const { Cell::new(usize::MAX) };
}

#[derive(Debug, Clone, Default)]
struct Server {
    url: String,
    memory: Memory,
    offsets: Arc<Mutex<BTreeMap<String, u64>>>,
}

/// Resets this thread's servers. Names are case-insensitive, so `lab://A` is an alias for
/// `lab://a`.
pub(super) fn reset() {
    static REGISTERED: Once = Once::new();
    let descriptor = Descriptor::new("lab", &["lab"], |url| {
        let server = SERVERS
            .with_borrow_mut(|servers| servers.entry(url.to_lowercase()).or_default().clone());
        Ok(Arc::new(Server { url: url.to_owned(), ..server }))
    });
    REGISTERED.call_once(|| stores::register(descriptor).unwrap());
    SERVERS.take();
    WRITES_LEFT.set(usize::MAX);
    leasehold::clock::simulate();
}

#[async_trait]
impl Store for Server {
    fn guarantees(&self) -> Guarantees {
        use Property::{Counting, FencesSurviveDataLoss, Line, Machines, Records};
        let mut guarantees =
            Guarantees::new(Duration::from_secs(1), leasehold::store::LeaseScope::Session);
        guarantees.properties =
            Properties::of(&[Line, Counting, Records, Machines, FencesSurviveDataLoss]);
        guarantees
    }

    async fn open(&self, terms: &Terms) -> Result<SessionId> {
        self.memory.open(terms).await
    }

    async fn renew(&self, session: &SessionId, roll: &[Claim]) -> Result<Renewed> {
        self.memory.renew(session, roll).await
    }

    async fn close(&self, session: &SessionId) -> Result<()> {
        self.memory.close(session).await
    }

    async fn enter(&self, session: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        let place = self.memory.enter(session, claim, enter).await?;
        let Place::Held(fence) = place else { return Ok(place) };
        let offsets = self.offsets.lock();
        let matching = offsets.iter().filter(|(prefix, _)| claim.key.as_str().starts_with(*prefix));
        Ok(Place::Held(Fence::new(
            fence.get() + matching.map(|(_, offset)| *offset).max().unwrap_or(0),
        )))
    }

    async fn leave(&self, session: &SessionId, claim: &Claim) -> Result<Left> {
        self.memory.leave(session, claim).await
    }

    async fn read(&self, key: &Key) -> Result<Reading> {
        let mut reading = self.memory.read(key).await?;
        reading.at = reading.at.filter(|_| self.url != CLOCKLESS);
        Ok(reading)
    }

    async fn write(&self, key: &Key, provided: Provided<'_>, record: &Record) -> Result<bool> {
        let unavailable =
            || Error::new(ErrorKind::Unavailable, "write", "the server is unreachable");
        WRITES_LEFT.set(WRITES_LEFT.get().checked_sub(1).ok_or_else(unavailable)?);
        self.memory.write(key, provided, record).await
    }

    async fn records(&self, prefix: &str) -> Result<Vec<(Key, Duration)>> {
        let mut all = self.memory.records(prefix).await?;
        for raised in self.offsets.lock().keys().filter(|raised| raised.starts_with(prefix)) {
            all.push((Key::new(&format!("{raised}leasehold:fences")).unwrap(), Duration::ZERO));
        }
        Ok(all)
    }

    async fn raise_fences(&self, prefix: &str, above: Fence) -> Result<()> {
        let mut offsets = self.offsets.lock();
        let offset = offsets.entry(prefix.to_owned()).or_default();
        *offset = above.get().max(*offset);
        Ok(())
    }

    async fn revoke(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        self.memory.revoke(key, claim).await
    }

    async fn inspect(&self, key: &Key) -> Result<Line> {
        self.memory.inspect(key).await
    }

    async fn keys(&self, prefix: &str) -> Result<Vec<Key>> {
        self.memory.keys(prefix).await
    }
}

#[async_trait]
impl Examine for Server {
    async fn examine(&self, ttl: Duration) -> Result<Examination> {
        self.memory.examine(ttl).await
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.url)
    }
}
