//! A connection to a register in memory that counts its requests, and has the faults of a network
//! and of a cluster.

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::Key;
use leasehold_register::{
    Listed, Loaded, MemoryRegister, Profile, Register, ServerTime, Stored, Swapped, Value,
};
use leasehold_store::failure::Failure;
use leasehold_store::findings::{Examination, Examine};
use leasehold_store::property::Property;
use leasehold_store::{ErrorKind, Result, random};
use parking_lot::Mutex;
use tokio::sync::oneshot;

/// The fate of a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    /// It never arrives.
    Lost,
    /// It arrives, and its answer does not.
    Unanswered,
    /// It arrives just before the next write of the key.
    Late,
    /// It arrives just after the next write of the key.
    Overtaken,
    /// A proxy sends it twice, so the answer is a conflict.
    Repeated,
    /// It waits in [`Faulty::hanging`], where only the test can deliver and answer it.
    Hangs,
    /// The user may not write.
    Denied,
    /// Its condition is ignored.
    Unconditional,
}

/// A write that is under way.
pub(crate) struct Hanging {
    pub(crate) expected: Option<u64>,
    pub(crate) text: String,
    /// It is closed when the store gives the write up.
    pub(crate) answer: oneshot::Sender<Swapped<u64>>,
}

const AT_RANDOM: [Fault; 5] =
    [Fault::Lost, Fault::Unanswered, Fault::Late, Fault::Overtaken, Fault::Repeated];

static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

pub(crate) struct Faulty {
    server: MemoryRegister,
    pub(crate) profile: Profile,
    /// Whether a fault strikes one request in eight.
    pub(crate) is_random: bool,
    /// How far apart the clocks of the servers are.
    pub(crate) spread: Duration,
    /// The time of each way of a request.
    pub(crate) latency: Duration,
    /// By how many microseconds the clocks of the servers were set.
    pub(crate) shift: Arc<AtomicI64>,
    /// The fates of the next writes, the next one last.
    pub(crate) planned: Mutex<Vec<Fault>>,
    pub(crate) hanging: Mutex<Vec<Hanging>>,
    /// The answer to the next read, in place of the present value.
    pub(crate) replica: Mutex<Option<Stored<u64>>>,
    pub(crate) reads: AtomicUsize,
    pub(crate) writes: AtomicUsize,
    keys: Mutex<HashMap<Key, KeyFaults>>,
}

#[derive(Default)]
struct KeyFaults {
    /// The last value that this connection saw. A stale read returns it.
    seen: Option<Stored<u64>>,
    /// Whether the last write had a fault. The next write has none, so that no case gets an error.
    has_failed: bool,
    /// Whether the next read returns `seen`. Otherwise a thread that stalls could miss its nonce.
    is_pinned: bool,
    delayed: Option<(Fault, Option<u64>, String)>,
}

impl Faulty {
    /// A connection without faults.
    pub(crate) fn new(server: &MemoryRegister) -> Self {
        Self {
            server: server.clone(),
            profile: server.profile(),
            is_random: false,
            spread: Duration::ZERO,
            latency: Duration::ZERO,
            shift: Arc::default(),
            planned: Mutex::default(),
            hanging: Mutex::default(),
            replica: Mutex::default(),
            reads: AtomicUsize::new(0),
            writes: AtomicUsize::new(0),
            keys: Mutex::default(),
        }
    }

    /// A connection with all faults that the store must hide, coarse clocks, and no watch.
    pub(crate) fn at_random(server: &MemoryRegister) -> Self {
        let mut faulty = Self::new(server);
        (faulty.is_random, faulty.spread) = (true, Duration::from_millis(60));
        let profile = &mut faulty.profile;
        profile.properties = profile.properties - Property::Wakes.into();
        (profile.watches, profile.stale_reads) = (false, true);
        (profile.skew, profile.resolution) = (faulty.spread, Duration::from_millis(20));
        (profile.poll, profile.look) = (Duration::from_millis(30), Duration::from_secs(3));
        profile.min_ttl = Duration::from_millis(500);
        faulty
    }

    fn strikes(&self) -> bool {
        self.is_random && random::below(8) == 0
    }

    /// The time as one of the servers tells it.
    fn told(&self, time: ServerTime) -> ServerTime {
        let ahead = if random::below(2) == 0 { ServerTime::from(self.spread).0 } else { 0 };
        let time = (time.0 + ahead).saturating_add_signed(self.shift.load(Ordering::Relaxed));
        ServerTime(time - time % ServerTime::from(self.profile.resolution).0)
    }

    async fn travel(&self) {
        if !self.latency.is_zero() {
            // sleep: the network takes time.
            tokio::time::sleep(self.latency).await;
        }
    }

    fn with<T>(&self, key: &Key, change: impl FnOnce(&mut KeyFaults) -> T) -> T {
        change(self.keys.lock().entry(key.clone()).or_default())
    }

    async fn land(&self, key: &Key, (_, expected, text): (Fault, Option<u64>, String)) {
        let value = Value::new(&text, ServerTime(0));
        self.server.swap(key, expected.as_ref(), value).await.unwrap();
    }

    async fn arrive(
        &self,
        key: &Key,
        expected: Option<&u64>,
        value: Value<'_>,
        fault: Option<Fault>,
    ) -> Result<Swapped<u64>, Failure> {
        let unknown = || Err(Failure::unanswered(self.latency).outcome_unknown());
        match fault {
            None => self.server.swap(key, expected, value).await,
            Some(Fault::Lost) => unknown(),
            Some(Fault::Unanswered) => self.server.swap(key, expected, value).await.and(unknown()),
            Some(fault @ (Fault::Late | Fault::Overtaken)) => {
                let delayed = (fault, expected.copied(), value.text.to_owned());
                self.with(key, |it| it.delayed = Some(delayed));
                unknown()
            }
            Some(Fault::Repeated) => {
                self.server.swap(key, expected, value).await?;
                self.server.swap(key, expected, value).await
            }
            Some(Fault::Hangs) => {
                let ((answer, answered), text) = (oneshot::channel(), value.text.to_owned());
                self.hanging.lock().push(Hanging { expected: expected.copied(), text, answer });
                answered.await.or_else(|_| unknown())
            }
            Some(Fault::Denied) => Err(Failure::new(ErrorKind::Denied, "this user may only read")),
            Some(Fault::Unconditional) => {
                let version = self.server.read(key).await?.stored.map(|stored| stored.version);
                self.server.swap(key, version.as_ref(), value).await
            }
        }
    }
}

#[async_trait]
impl Register for Faulty {
    type Version = u64;

    fn profile(&self) -> Profile {
        self.profile
    }

    async fn read(&self, key: &Key) -> Result<Loaded<u64>, Failure> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        self.travel().await;
        let Loaded { stored, time } = self.server.read(key).await?;
        let stored = self.with(key, |it| {
            if !std::mem::take(&mut it.is_pinned) && !self.strikes() {
                it.seen = stored;
            }
            it.seen.clone()
        });
        let (stored, time) = (self.replica.lock().take().or(stored), self.told(time));
        self.travel().await;
        Ok(Loaded { stored, time })
    }

    async fn swap(
        &self,
        key: &Key,
        expected: Option<&u64>,
        value: Value<'_>,
    ) -> Result<Swapped<u64>, Failure> {
        self.writes.fetch_add(1, Ordering::Relaxed);
        self.travel().await;
        // No other thread writes between a fault and the read that is pinned after it.
        let turn = if self.is_random { Some(TURN.lock().await) } else { None };
        let (has_failed, mut delayed) = self.with(key, |it| (it.has_failed, it.delayed.take()));
        let drawn = (!has_failed && self.strikes()).then(|| AT_RANDOM[random::below(5)]);
        let fault = self.planned.lock().pop().or(drawn);
        if let Some(late) = delayed.take_if(|(fault, ..)| *fault == Fault::Late) {
            self.land(key, late).await;
        }
        let swapped = self.arrive(key, expected, value, fault).await;
        if let Some(overtaken) = delayed {
            self.land(key, overtaken).await;
        }
        let seen = self.server.read(key).await?.stored;
        self.with(key, |it| {
            it.is_pinned = self.is_random && (has_failed || fault.is_some());
            it.has_failed = fault.is_some();
            if it.is_pinned || matches!(swapped, Ok(Swapped::Written { .. })) {
                it.seen = seen;
            }
        });
        drop(turn);
        self.travel().await;
        swapped.map(|swapped| match swapped {
            Swapped::Written { version, time } => {
                Swapped::Written { version, time: self.told(time) }
            }
            Swapped::Conflict => Swapped::Conflict,
        })
    }

    async fn list(&self, prefix: &str) -> Result<Vec<Listed<u64>>, Failure> {
        self.server.list(prefix).await
    }

    async fn changed(&self, key: &Key, seen: &u64) -> Result<(), Failure> {
        self.server.changed(key, seen).await
    }

    async fn idle(&self, before: u64, most: usize) -> Result<Vec<Key>, Failure> {
        self.server.idle(before, most).await
    }

    async fn delete(&self, key: &Key, expected: &u64) -> Result<bool, Failure> {
        self.server.delete(key, expected).await
    }
}

#[async_trait]
impl Examine for Faulty {
    async fn examine(&self, ttl: Duration) -> Result<Examination> {
        self.server.examine(ttl).await
    }
}

impl fmt::Display for Faulty {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.server.fmt(f)
    }
}
