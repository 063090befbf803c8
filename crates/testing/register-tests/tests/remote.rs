//! A service as its users report it: far away, slow, throttled, stale, or with a wrong clock.

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use leasehold::{Client, ClientBuilder, Moment, Timing};
use leasehold_core::Key;
use leasehold_register::{
    Listed, Loaded, MemoryRegister, Profile, Register, RegisterStore, ServerTime, Stored, Swapped,
    Value, throttled,
};
use leasehold_store::failure::Failure;
use leasehold_store::findings::{Examination, Examine};
use leasehold_store::{ErrorKind, Result, clock, random};
use parking_lot::Mutex;

use crate::process::{pass, simulate};

pub(crate) const SECOND: Duration = Duration::from_secs(1);
/// The round trip of a client beside the service.
pub(crate) const NEAR: Duration = Duration::from_millis(2);

/// The behaviour of a service. A test may change it at any time.
#[derive(Default)]
pub(crate) struct Behaviour {
    /// The time that each write waits at the service before its condition is checked.
    pub(crate) webhook: Duration,
    /// A write within this time after the last write of its key is throttled.
    pub(crate) interval: Duration,
    /// The capacity that all clients share, for reads and for writes.
    pub(crate) capacity: [Option<Arc<Capacity>>; 2],
    /// A read shows the key as it was this long ago.
    pub(crate) staleness: Duration,
    /// Whether only one read in two is stale.
    pub(crate) is_patchy: bool,
    /// How many of the next reads, writes, lists and preparations are throttled.
    pub(crate) throttles: [u32; 4],
    /// Every read before this time is throttled.
    pub(crate) down_until: Moment,
    /// Each watch, list and search for idle keys is told to wait this long.
    pub(crate) retry_after: Option<Duration>,
    pub(crate) refuses_updates: bool,
    /// How many of the next writes are never answered.
    pub(crate) hangs: u32,
    /// How far the clock is behind.
    pub(crate) slowed: Duration,
    /// The numbers of reads and of writes.
    pub(crate) requests: [usize; 2],
    /// The versions of each key, the latest one last, as far as a read can show them.
    versions: HashMap<Key, Vec<(Moment, Stored<u64>)>>,
}

/// A token bucket that holds one second of units. As on DynamoDB, a large item can overdraw it.
pub(crate) struct Capacity {
    unit: Duration,
    /// When the bucket is full again.
    full: Mutex<Moment>,
}

impl Capacity {
    pub(crate) fn per_second(units: u32) -> Arc<Self> {
        Arc::new(Self { unit: SECOND / units, full: Mutex::default() })
    }

    fn spend(&self, units: usize) -> Result<(), Failure> {
        let (now, mut full) = (clock::now(), self.full.lock());
        if *full + self.unit > now + SECOND {
            return Err(slow_down(None));
        }
        *full = now.max(*full) + self.unit * u32::try_from(units).unwrap();
        Ok(())
    }
}

/// A service, and a connection to it. Its clones are further connections.
#[derive(Clone)]
pub(crate) struct Remote {
    pub(crate) server: MemoryRegister,
    pub(crate) behaviour: Arc<Mutex<Behaviour>>,
    pub(crate) profile: Profile,
    round_trip: Duration,
}

impl Remote {
    /// A service like MySQL: an exact clock, and no watch.
    pub(crate) fn database() -> Self {
        simulate();
        let server = MemoryRegister::new();
        let mut profile = server.profile();
        (profile.watches, profile.poll, profile.checks_time) = (false, SECOND / 4, true);
        Self { server, behaviour: Arc::default(), profile, round_trip: NEAR }
    }

    /// A service like a bucket: a clock in seconds.
    pub(crate) fn bucket() -> Self {
        let mut remote = Self::database();
        let profile = &mut remote.profile;
        (profile.resolution, profile.skew) = (SECOND, 5 * SECOND);
        (profile.poll, profile.checks_time) = (SECOND, false);
        remote.round_trip = SECOND / 25;
        remote
    }

    /// A service like Kubernetes: the same with a watch.
    pub(crate) fn cluster() -> Self {
        let mut remote = Self::bucket();
        (remote.profile.watches, remote.round_trip) = (true, NEAR * 5);
        remote
    }

    pub(crate) fn with(self, change: impl FnOnce(&mut Behaviour)) -> Self {
        change(&mut self.behaviour.lock());
        self
    }

    pub(crate) fn away(&self, round_trip: Duration) -> Self {
        Self { round_trip, ..self.clone() }
    }

    pub(crate) fn builder(&self) -> ClientBuilder {
        Client::builder().store(RegisterStore::new(self.clone()))
    }

    /// A client with the timing of a command, whose loss is signalled early.
    pub(crate) fn client(&self, seconds: u32) -> Client {
        let ttl = SECOND * seconds;
        self.builder().ttl(ttl).grace(Timing::grace_of_a_command(ttl)).build().unwrap()
    }

    fn told(&self) -> ServerTime {
        let time = clock::wall_micros() - ServerTime::from(self.behaviour.lock().slowed).0;
        ServerTime(time - time % ServerTime::from(self.profile.resolution).0)
    }

    async fn ask<T>(&self, request: impl Future<Output = T>) -> T {
        pass(self.round_trip / 2).await;
        let answer = request.await;
        pass(self.round_trip / 2).await;
        answer
    }

    fn throttle(&self, kind: usize) -> Result<(), Failure> {
        let left = &mut self.behaviour.lock().throttles[kind];
        left.checked_sub(1).map_or(Ok(()), |rest| {
            *left = rest;
            Err(slow_down(None))
        })
    }

    /// A read unit covers 4 KB, and a write unit 1 KB.
    fn spend(&self, kind: usize, bytes: usize) -> Result<(), Failure> {
        let units = bytes.div_ceil([4096, 1024][kind]).max(1);
        self.behaviour.lock().capacity[kind].as_ref().map_or(Ok(()), |it| it.spend(units))
    }

    fn hold_back(&self) -> Result<(), Failure> {
        self.behaviour.lock().retry_after.map_or(Ok(()), |time| Err(slow_down(Some(time))))
    }

    async fn write(
        &self,
        key: &Key,
        expected: Option<&u64>,
        value: Value<'_>,
    ) -> Result<Swapped<u64>, Failure> {
        let (webhook, hangs) = {
            let mut it = self.behaviour.lock();
            it.requests[1] += 1;
            let left = it.hangs.saturating_sub(1);
            (it.webhook, std::mem::replace(&mut it.hangs, left) > 0)
        };
        if hangs {
            return std::future::pending().await;
        }
        self.throttle(1).map_err(Failure::outcome_unknown)?;
        self.spend(1, value.text.len())?;
        if !webhook.is_zero() {
            pass(webhook).await;
        }
        let (time, now) = (self.told(), clock::now());
        {
            let it = self.behaviour.lock();
            let last = it.versions.get(key).and_then(|versions| versions.last());
            if last.is_some_and(|(at, _)| now < *at + it.interval) {
                return Err(slow_down(None));
            }
            let is_untimely = value.between.is_some_and(|(from, to)| time < from || to < time);
            if is_untimely || (it.refuses_updates && expected.is_some()) {
                return Ok(Swapped::Conflict);
            }
        }
        let Swapped::Written { version, .. } = self.server.swap(key, expected, value).await? else {
            return Ok(Swapped::Conflict);
        };
        let it = &mut *self.behaviour.lock();
        let versions = it.versions.entry(key.clone()).or_default();
        let hidden = versions.iter().filter(|(at, _)| *at + it.staleness < now).count();
        versions.drain(..hidden.saturating_sub(1));
        versions.push((now, Stored { text: value.text.to_owned(), version, shown: None }));
        Ok(Swapped::Written { version, time })
    }
}

fn slow_down(retry_after: Option<Duration>) -> Failure {
    throttled(Failure::new(ErrorKind::Unavailable, "slow down"), retry_after)
}

#[async_trait]
impl Register for Remote {
    type Version = u64;

    fn profile(&self) -> Profile {
        self.profile
    }

    async fn prepare(&self) -> Result<(), Failure> {
        self.throttle(3)
    }

    async fn read(&self, key: &Key) -> Result<Loaded<u64>, Failure> {
        let read = async {
            self.throttle(0)?;
            if clock::now() < self.behaviour.lock().down_until {
                return Err(slow_down(None));
            }
            let (mut stored, time) = (self.server.read(key).await?.stored, self.told());
            self.spend(0, stored.as_ref().map_or(0, |stored| stored.text.len()))?;
            let mut it = self.behaviour.lock();
            it.requests[0] += 1;
            let is_fresh = it.staleness.is_zero() || (it.is_patchy && random::below(2) == 0);
            if !is_fresh {
                let mut versions = it.versions.get(key).into_iter().flatten();
                let shown = versions.rfind(|(at, _)| *at + it.staleness <= clock::now());
                stored = shown.map(|(_, stored)| stored.clone());
            }
            Ok(Loaded { stored, time })
        };
        self.ask(read).await
    }

    async fn swap(
        &self,
        key: &Key,
        expected: Option<&u64>,
        value: Value<'_>,
    ) -> Result<Swapped<u64>, Failure> {
        self.ask(self.write(key, expected, value)).await
    }

    async fn list(&self, prefix: &str) -> Result<Vec<Listed<u64>>, Failure> {
        self.throttle(2).and(self.hold_back())?;
        self.ask(self.server.list(prefix)).await
    }

    async fn changed(&self, key: &Key, seen: &u64) -> Result<(), Failure> {
        self.hold_back()?;
        self.ask(self.server.changed(key, seen)).await
    }

    async fn idle(&self, before: u64, most: usize) -> Result<Vec<Key>, Failure> {
        self.hold_back()?;
        self.ask(self.server.idle(before, most)).await
    }

    async fn delete(&self, key: &Key, expected: &u64) -> Result<bool, Failure> {
        self.ask(self.server.delete(key, expected)).await
    }
}

#[async_trait]
impl Examine for Remote {
    async fn examine(&self, ttl: Duration) -> Result<Examination> {
        self.server.examine(ttl).await
    }
}

impl fmt::Display for Remote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.server.fmt(f)
    }
}
