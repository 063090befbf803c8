//! Keeps clients from using a store that a final move or a reshard has closed.
//!
//! The record `leasehold:closed` closes a store. A read that finds no such record acts like a
//! lease: it covers every claim that the store acknowledges within [`VALIDITY`] of sending it.
//! Whoever closes the store waits for [`DRAIN_TIME`] and then lists the locks, so a covered claim is
//! either in that list or already gone.
//!
//! The read runs next to a lock request, so it adds no round trip, and an idle client sends none.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::stream::{FuturesUnordered, StreamExt as _};
use leasehold_core::{Key, Moment};
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::flight::{self, Flight};
use leasehold_store::input::printable;
use leasehold_store::property::Property;
use leasehold_store::store::Store;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::shard;
use crate::clock;

pub(crate) const CLOSED: &str = "leasehold:closed";
pub(crate) const CLOSED_KIND: &str = "closed/1";
const ATTEMPT: &str = "lock";

const VALIDITY: Duration = Duration::from_secs(10);
/// A busy client reads again at this age, so that its requests never wait for the read.
const REFRESH_AGE: Duration = Duration::from_secs(8);
/// [`VALIDITY`], plus a margin for clocks that run at different rates.
pub(crate) const DRAIN_TIME: Duration = Duration::from_secs(11);
/// How soon a read that failed, or found the store closed, is repeated in the background.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
const STALLED_AFTER: Duration = Duration::from_millis(500);
const MIN_READ_TIMEOUT: Duration = Duration::from_secs(5);

/// The body of the record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Closed {
    /// The new store's URL, without its password.
    pub(crate) to: String,
    /// If this server is also part of the new store, the [`layout`] of the clients that may use it.
    pub(crate) open_to: Option<Vec<String>>,
}

impl Closed {
    pub(crate) fn excludes(&self, layout: &[String]) -> bool {
        self.open_to.as_deref() != Some(layout)
    }
}

/// The sorted names of a store's shards. It is empty for a single server, with or without `shard:`.
pub(crate) fn layout(store: &dyn Store) -> Vec<String> {
    let shards = store.shards();
    let mut names: Vec<_> = shards.iter().map(|it| shard::name(&it.to_string())).collect();
    names.retain(|_| shards.len() > 1);
    names.sort_unstable();
    names
}

/// Whether the store keeps records, and another process can reach it to write one.
pub(crate) fn can_close(store: &dyn Store) -> bool {
    let guarantees = store.guarantees();
    guarantees.has(Property::Records)
        && (guarantees.has(Property::Processes) || guarantees.has(Property::Machines))
}

#[derive(Debug, Default)]
struct Findings {
    /// When the last read that found the store open was sent.
    open_at: Option<Moment>,
    /// The rejection from the last read, and when it arrived.
    closed: Option<(Error, Moment)>,
}

/// What is known about a store's shards. Clients that are derived from one client share it, so that
/// a gateway does not read once for each of its callers.
#[derive(Debug, Default)]
pub(crate) struct Gates {
    layout: Arc<[String]>,
    findings: Mutex<HashMap<String, Arc<Mutex<Findings>>>>,
    is_enforced: bool,
}

impl Gates {
    /// Returns `inherited` if it fits `store`. The default value lets every request pass.
    pub(crate) fn enforced(store: &dyn Store, inherited: Option<Arc<Self>>) -> Arc<Self> {
        let layout: Arc<[String]> = layout(store).into();
        inherited.filter(|it| it.is_enforced && it.layout == layout).unwrap_or_else(|| {
            Arc::new(Self { layout, findings: Mutex::default(), is_enforced: true })
        })
    }

    pub(crate) fn of(&self, shard: &Arc<dyn Store>, ttl: Duration) -> Gate {
        Gate((self.is_enforced && can_close(shard.as_ref())).then(|| {
            let reader = Reader {
                store: Arc::clone(shard),
                layout: Arc::clone(&self.layout),
                findings: Arc::clone(self.findings.lock().entry(shard.to_string()).or_default()),
                timeout: ttl.max(MIN_READ_TIMEOUT),
            };
            Arc::new((reader, Mutex::default()))
        }))
    }
}

/// The latest read, and when it started.
type LastRead = Mutex<Option<(Flight<Result<()>>, Moment)>>;

/// A client's check of one store or shard. The default value lets every request pass.
#[derive(Clone, Default)]
pub(crate) struct Gate(Option<Arc<(Reader, LastRead)>>);

impl Gate {
    /// Call this before a request for a lock or permit. It starts a read if one is due, and fails
    /// if the store has just been found closed.
    pub(crate) fn prepare(&self) -> Result<()> {
        let Some((reader, last)) = self.0.as_deref() else { return Ok(()) };
        let (now, findings) = (clock::now(), reader.findings.lock());
        if findings.open_at.is_some_and(|at| now.since(at) < REFRESH_AGE) {
            return Ok(());
        }
        if let Some((error, at)) = &findings.closed
            && now.since(*at) < RETRY_INTERVAL
        {
            return Err(error.clone());
        }
        drop(findings);
        let is_due = last.lock().as_ref().is_none_or(|(_, at)| now.since(*at) >= RETRY_INTERVAL);
        if is_due {
            drop(reader.start(last));
        }
        Ok(())
    }

    /// Whether a claim that the store acknowledged by `acknowledged` may be used without a read.
    pub(crate) fn covers(&self, acknowledged: Moment) -> bool {
        self.0.as_deref().is_none_or(|(reader, _)| {
            reader.findings.lock().open_at.is_some_and(|at| acknowledged <= at + VALIDITY)
        })
    }

    /// Waits until such a claim is covered. Fails if the store is closed or cannot be read.
    pub(crate) async fn confirm(&self, acknowledged: Moment) -> Result<()> {
        let (mut reads, mut patience) = (FuturesUnordered::new(), STALLED_AFTER);
        while let Some((reader, last)) = self.0.as_deref().filter(|_| !self.covers(acknowledged)) {
            // A read may be lost or only slow, so it keeps running next to the following one.
            reads.push(reader.start(last));
            match tokio::time::timeout(patience, reads.next()).await {
                Ok(Some(Some(outcome))) => outcome?,
                // The runtime that ran the read was shut down.
                Ok(_) => reader.read().await?,
                Err(_) => patience *= 2,
            }
        }
        Ok(())
    }

    /// Fails if the store is closed now, regardless of earlier reads.
    pub(crate) async fn ensure_open(&self) -> Result<()> {
        self.confirm(clock::now() + VALIDITY).await
    }

    /// Runs a request that takes something from the store, and discards it if the store is closed.
    pub(crate) async fn admit<T>(self, request: impl Future<Output = Result<T>>) -> Result<T> {
        self.prepare()?;
        let response = request.await?;
        self.confirm(clock::now()).await?;
        Ok(response)
    }

    /// Returns the rejection if the last read found the store closed.
    pub(crate) fn rejection(&self) -> Option<Error> {
        Some(self.0.as_deref()?.0.findings.lock().closed.as_ref()?.0.clone())
    }
}

#[derive(Clone)]
struct Reader {
    store: Arc<dyn Store>,
    layout: Arc<[String]>,
    findings: Arc<Mutex<Findings>>,
    timeout: Duration,
}

impl Reader {
    /// Returns the read that is in flight, or starts one if there is none or it has stalled.
    fn start(&self, last: &LastRead) -> Flight<Result<()>> {
        let mut last = last.lock();
        if let Some((read, began)) = last.as_ref()
            && clock::now().since(*began) < STALLED_AFTER
            && read.clone().now_or_never().is_none()
        {
            return read.clone();
        }
        let reader = self.clone();
        let read = flight::begin(async move { reader.read().await });
        *last = Some((read.clone(), clock::now()));
        read
    }

    async fn read(&self) -> Result<()> {
        let error = |kind, detail: String| Error::new(kind, ATTEMPT, detail).at(&self.store);
        let key = Key::new(CLOSED).map_err(|it| error(ErrorKind::Invalid, it.to_string()))?;
        let sent = clock::now();
        let written = match tokio::time::timeout(self.timeout, self.store.read(&key)).await {
            Ok(Ok(reading)) => reading.written.filter(|it| !it.value.is_empty()),
            // A user who may only take locks cannot read the record, and must keep working.
            Ok(Err(it)) if it.kind() == ErrorKind::Denied => None,
            // The client's prefix leaves no room for the record's name.
            Ok(Err(it)) if it.kind() == ErrorKind::Invalid && it.key().is_some() => None,
            Ok(Err(error)) => return Err(error),
            Err(_) => {
                let detail = format!("no response within {:.1?}", self.timeout);
                return Err(error(ErrorKind::Unavailable, detail));
            }
        };
        let rejection = match written.map(|it| serde_json::from_slice::<Closed>(&it.value)) {
            Some(Ok(closed)) if closed.excludes(&self.layout) => Some(format!(
                "the store is closed, because its clients have moved to {}. Use that URL. If the \
                 move was interrupted, repeat it, or cancel it with `leasehold move --reopen`",
                printable(&closed.to)
            )),
            Some(Err(_)) => Some(format!(
                "the store may be closed, because the record {CLOSED} is corrupt or was written \
                 by a newer version of leasehold. Check the URL, and upgrade leasehold"
            )),
            _ => None,
        };
        let mut findings = self.findings.lock();
        findings.closed = rejection.map(|it| (error(ErrorKind::Invalid, it), clock::now()));
        findings.open_at = findings.open_at.max(Some(sent)).filter(|_| findings.closed.is_none());
        findings.closed.as_ref().map_or(Ok(()), |(error, _)| Err(error.clone()))
    }
}
