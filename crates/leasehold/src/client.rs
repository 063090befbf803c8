//! The client: a store, a TTL, and the session that they make.

mod builder;
pub(crate) mod hot_keys;
mod jobs;
mod response;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use leasehold_core::line::Share;
use leasehold_core::{Key, Rate, Timing};
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::property::Property;
use leasehold_store::store::Store;
use tokio_util::sync::CancellationToken;

pub use self::builder::ClientBuilder;
use self::hot_keys::HotKeys;

use crate::election::Election;
use crate::job::{Job, Schedule};
use crate::limiter::{Away, Limiter, Limiters};
use crate::lock::{Lock, newest};
use crate::recorder::Recorder;
use crate::rwlock::RwLock;
use crate::semaphore::Semaphore;
use crate::session::{Handle, Settings};
use crate::slots::Slots;
use crate::stores;
use crate::why::{WaitGraph, Why};

/// A client of a lock service. One session carries all its claims. Cloning is cheap, and clones
/// share the session. With [several stores](crate::stores::shard) there is a session for each.
///
/// The client connects for the first lock. This starts one background task on the tokio runtime of
/// the caller. The task renews every hold, and ends when the last handle (client, mutex or guard)
/// is dropped. So this runtime must keep running. It needs its timer and IO enabled, as
/// `#[tokio::main]` has them.
///
/// A forked child has no such task, so nothing answers there, and the guards belong to the parent.
/// Make a new client in the child. With `SQLite` this fails too, so start the child by `exec`.
///
/// # Promises
///
/// Read [the limits](crate#if-the-lock-is-lost) first. Clocks need not agree on the time, but their
/// rates must agree within [the drift margin](ClientBuilder::drift).
///
/// - A lock has one holder at a time, as long as the store keeps its data, the holder respects its
///   guard and nobody breaks the lock.
/// - A loss is signalled *before* the deadline, without the help of the store, while the process is
///   scheduled. The deadline counts from before the request was sent.
/// - Nobody releases or renews the hold of another client, and nothing revives a lapsed hold.
/// - A fencing token is strictly greater than that of every earlier conflicting grant of the same
///   key, as long as the store keeps its data. [`Property`] says which losses do no harm.
/// - If a future is dropped at any await, nothing stays behind for longer than a TTL.
///
/// [`Client::examine`] says which of these promises hold on your servers.
#[derive(Debug, Clone)]
pub struct Client {
    store: Arc<dyn Store>,
    /// The session at each shard, or one for a store that is not divided.
    handles: Arc<[Arc<Handle>]>,
    /// See [`Client::ended`].
    ended: Arc<[CancellationToken]>,
    limiters: Arc<Limiters>,
    pub(crate) hot_keys: Arc<HotKeys>,
    /// `None` if the client keeps no history.
    recorder: Option<Arc<Recorder>>,
}

impl Client {
    /// A client for the store at `url` with the default settings. No IO happens yet.
    ///
    /// | URL | store |
    /// |---|---|
    /// | `sqlite:` | the embedded store in the user's state directory |
    /// | `sqlite:PATH` | the embedded store in the file `PATH` |
    /// | `redis://…`, `rediss://…`, `redis+unix:///…` | a Redis server |
    /// | `redis+sentinel://…`, `rediss+sentinel://…` | the Redis server that sentinels call the primary |
    /// | `redis+cluster://…`, `rediss+cluster://…` | a Redis Cluster |
    /// | `redlock://…`, `redlocks://…` | a majority of independent Redis servers |
    /// | `postgres://…` | a PostgreSQL server |
    /// | `etcd://…`, `etcds://…` | an etcd cluster |
    /// | `zookeeper://…` | a ZooKeeper ensemble |
    /// | `shard:URL,URL,…` | several Redis or PostgreSQL servers that share the keys |
    /// | `memory:` | this process only, for tests |
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if `url` is not a URL, or has a wrong part or option.
    /// [`ErrorKind::Unsupported`] if no store of this build has its scheme.
    pub fn open(url: &str) -> Result<Self> {
        Self::builder().url(url).build()
    }

    /// A client with other settings.
    pub fn builder() -> ClientBuilder {
        ClientBuilder::default()
    }

    /// A lock on `key` for one holder at a time. No IO happens yet.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if `key` is not a valid [`Key`].
    pub fn mutex(&self, key: impl TryInto<Key, Error: fmt::Display>) -> Result<Lock> {
        self.lock(key, Share::MUTEX)
    }

    /// A lock on `key` for many readers or one writer at a time. No IO happens yet.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if `key` is not a valid key, [`ErrorKind::Unsupported`] for a store
    /// that does not count.
    pub fn rwlock(&self, key: impl TryInto<Key, Error: fmt::Display>) -> Result<RwLock> {
        self.lock(key, Share::READER).map(RwLock::new)
    }

    /// An election for the office `name`. No IO happens yet.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if `name` is not a valid [`Key`].
    pub fn election(&self, name: impl TryInto<Key, Error: fmt::Display>) -> Result<Election> {
        let lock = self.mutex(name)?;
        crate::records::ensure_not_internal(self.store(), "hold an election for", lock.key())?;
        Ok(Election::new(lock.without_passing()))
    }

    /// A job that succeeds at most once in each period of `schedule`, while the store keeps its
    /// record. No IO happens yet.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if `key` is not a valid key, [`ErrorKind::Unsupported`] for a store
    /// that keeps no records, or whose crash may forget them although the client
    /// [demands](ClientBuilder::demand) [`Property::SurvivesCrash`].
    pub fn job(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
        schedule: Schedule,
    ) -> Result<Job> {
        let lock = self.mutex(key)?.without_passing();
        self.check_record("create the job", lock.key())?;
        Job::new(lock, schedule)
    }

    /// Returns only when `version` of the job `key` is done: by `work`, or by another client. The
    /// result says whether `work` ran. [`Job::migrate`] has the details and the errors.
    ///
    /// **This call allows no retries**, so after one failure, every caller gets
    /// [`ErrorKind::JobFailed`]. If the migration is safe to rerun, use [`Job::retry_failed`]:
    ///
    /// ```
    /// # leasehold::doc_test(async {
    /// # let client = leasehold::Client::open("memory:")?;
    /// let alter = async |turn: &leasehold::Turn| {
    ///     println!("ALTER TABLE …, under the fencing token {}", turn.fence());
    ///     Ok::<_, leasehold::Error>(())
    /// };
    /// let job = client.job("schema", leasehold::Schedule::version("v42")?)?.retry_failed(2);
    /// assert!(job.migrate(alter).await?);
    /// assert!(!client.migrate("schema", "v42", alter).await?, "it is done already");
    /// # Ok(()) });
    /// ```
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the future of `work` is dropped too, and the next client migrates.
    pub async fn migrate<E: From<Error>>(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
        version: &str,
        work: impl AsyncFnOnce(&crate::Turn) -> Result<(), E>,
    ) -> Result<bool, E> {
        self.job(key, Schedule::version(version)?)?.migrate(work).await
    }

    /// A semaphore: `limit` units of `key`, which the holders share. All users of the key must give
    /// the same limit. No IO happens yet.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if `key` is not a valid key, or if `limit` is zero or above
    /// [`Semaphore::MAX_LIMIT`]. [`ErrorKind::Unsupported`] for a limit above 1 on a store that
    /// does not count.
    pub fn semaphore(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
        limit: u32,
    ) -> Result<Semaphore> {
        let lock = self.lock(key, Share { units: 1, limit })?;
        if (1..=Semaphore::MAX_LIMIT).contains(&limit) {
            return Ok(Semaphore::new(lock));
        }
        let detail = format!(
            "the limit must be between 1 and {max}, not {limit}",
            max = Semaphore::MAX_LIMIT
        );
        Err(lock.error(ErrorKind::Invalid, "create the semaphore", detail))
    }

    /// A semaphore whose limit is kept in the store, so that an operator can change it. No IO
    /// happens yet.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if `key` is not a valid key, [`ErrorKind::Unsupported`] for a store
    /// that does not count or keeps no records.
    pub fn slots(&self, key: impl TryInto<Key, Error: fmt::Display>) -> Result<Slots> {
        Slots::new(self.lock(key, Share::WRITER)?)
    }

    /// A rate, such as `"100/s"`, that all users of the store and the key keep together: see
    /// [`limiter`](crate::limiter). `away` says what happens while the store cannot be reached. No
    /// IO happens yet.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if `key` is not a valid key or `rate` not a valid [`Rate`],
    /// [`ErrorKind::Unsupported`] as for [`Client::job`].
    pub fn limiter(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
        rate: impl TryInto<Rate, Error: fmt::Display>,
        away: Away,
    ) -> Result<Limiter> {
        let key = self.key(key)?;
        let rate = rate.try_into().map_err(|error| {
            self.error(ErrorKind::Invalid, "limit", error.to_string()).about(&key)
        })?;
        self.check_record("limit", &key)?;
        Limiter::new(self.store(), &self.limiters, key, rate, away)
    }

    /// Fails if the store has a demanded property only because processes put their holds back. No
    /// process puts back the record of a job or a limiter.
    pub(crate) fn check_record(&self, attempt: &'static str, key: &Key) -> Result<()> {
        let missing = self.settings().demand.common(self.store.guarantees().put_back);
        if missing.is_empty() {
            return Ok(());
        }
        let detail = format!(
            "{}. This store provides it for locks, but may lose the record of a job or a rate \
             limiter",
            stores::without(missing, false)
        );
        Err(self.error(ErrorKind::Unsupported, attempt, detail).about(key))
    }

    pub(crate) fn key(&self, key: impl TryInto<Key, Error: fmt::Display>) -> Result<Key> {
        key.try_into()
            .map_err(|error| self.error(ErrorKind::Invalid, "use the key", error.to_string()))
    }

    fn lock(&self, key: impl TryInto<Key, Error: fmt::Display>, share: Share) -> Result<Lock> {
        let key = self.key(key)?;
        if share.limit > 1 && !self.store().guarantees().has(Property::Counting) {
            let detail = "this store only supports a limit of 1. Use a different store for \
                          semaphores and shared locks";
            let error = self.error(ErrorKind::Unsupported, "take a shared lock on", detail);
            return Err(error.about(&key));
        }
        Ok(Lock::new(Arc::clone(self.handle_of(&key)), key, share).recorded_by(self.run_recorder()))
    }

    fn error(&self, kind: ErrorKind, attempt: &'static str, detail: impl Into<String>) -> Error {
        Error::new(kind, attempt, detail).at(&self.store)
    }

    /// The name of the holder, for others to read: see [`ClientBuilder::owner`].
    #[must_use]
    pub fn owner(&self) -> &str {
        self.settings().terms.owner.as_str()
    }

    /// Tells why `key` is not free: who holds it, for which key the work of the holder waits,
    /// who holds that key, and so on. A circle is a deadlock: see [`Why::deadlock`].
    ///
    /// This follows the waits [inside other holds](crate::guide::deadlock): in a scope, in a block
    /// of a client, or in the command of a `leasehold run`. It reads the lines of all keys that
    /// begin with `prefix` and that somebody waits for. Give a prefix if the server allows this
    /// user only some keys, otherwise `""`.
    ///
    /// Cancel safe: it only reads.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if `key` is not a valid key, and if the store cannot be reached or
    /// refuses.
    pub async fn why(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
        prefix: &str,
    ) -> Result<Why> {
        let (store, key) = (self.store().as_ref(), self.key(key)?);
        // Only a key that somebody waits for can lead from one holder to another.
        let mut keys = store.awaited(prefix).await?;
        keys.push(key.clone());
        let mut why = WaitGraph::of_keys(store, keys, Duration::MAX).await?.why(&key);
        why.greatest_sequence = self.greatest_sequence(&key).await?;
        why.is_done = self.is_done(&key).await?;
        Ok(why)
    }

    /// Whether `key` is an [idempotency key](crate::IdempotencyKey) whose work is done. `false` also
    /// if this client cannot read records.
    ///
    /// # Errors
    ///
    /// If the store cannot be reached.
    pub async fn is_done(&self, key: &Key) -> Result<bool> {
        let written = match crate::records::reading(self.handle_of(key), key).await {
            Ok(reading) => reading.written,
            Err(error) if error.is_transient() && error.quarantine().is_none() => {
                return Err(error);
            }
            // The store may keep no records, or the user may have no right to them.
            Err(_) => None,
        };
        let primitive = written.and_then(|it| crate::records::primitive(&it.value));
        Ok(primitive.is_some_and(|it| it == "idempotency"))
    }

    /// The greatest [sequence number](Lock::newest_wins) that has had `key`. `None` also if this
    /// client cannot read such records.
    ///
    /// # Errors
    ///
    /// If the store cannot be reached.
    pub async fn greatest_sequence(&self, key: &Key) -> Result<Option<u64>> {
        newest::greatest(self.handle_of(key), key).await
    }

    /// The store, for [`Store::inspect`], [`Store::keys`] and [`Store::revoke`].
    #[must_use]
    pub fn store(&self) -> &Arc<dyn Store> {
        &self.store
    }

    /// The session for this key.
    pub(crate) fn handle_of(&self, key: &Key) -> &Arc<Handle> {
        self.handles.get(self.store.shard_of(key)).unwrap_or(&self.handles[0])
    }

    /// The session at each shard.
    pub(crate) fn handles(&self) -> &[Arc<Handle>] {
        &self.handles
    }

    /// The recorder, if it records holds.
    pub(crate) fn recorder(&self) -> Option<&Arc<Recorder>> {
        self.run_recorder().filter(|recorder| recorder.records_holds())
    }

    pub(crate) const fn run_recorder(&self) -> Option<&Arc<Recorder>> {
        self.recorder.as_ref()
    }

    /// The settings, which are the same for all sessions.
    pub(crate) fn settings(&self) -> &Settings {
        self.handles[0].settings()
    }

    /// Cancelled when the last handle is gone and everything is released and written.
    pub(crate) fn ended(&self) -> Vec<CancellationToken> {
        self.ended.to_vec()
    }

    /// The durations that govern its leases.
    #[must_use]
    pub fn timing(&self) -> Timing {
        *self.settings().timing
    }

    /// Writes all that the [history](ClientBuilder::history) still lacks, and waits for this for at
    /// most two seconds. [`Client::close`] does it too.
    ///
    /// Cancel safe: the writes go on in the background.
    pub async fn flush_history(&self) {
        if let Some(recorder) = self.run_recorder() {
            recorder.flush().await;
        }
    }

    /// Gives back the [idle hold](ClientBuilder::linger) of `key`, and waits for the store's
    /// answer. Without an answer, the release goes on in the background.
    ///
    /// Cancel safe.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if `key` is not a valid [`Key`].
    pub async fn release_idle(&self, key: impl TryInto<Key, Error: fmt::Display>) -> Result<()> {
        let key = self.key(key)?;
        self.handle_of(&key).release_idle(Some(&key)).await;
        Ok(())
    }

    /// Like [`Client::release_idle`], for all keys.
    pub async fn release_all_idle(&self) {
        join_all(self.handles.iter().map(|handle| handle.release_idle(None))).await;
    }

    /// Gives back the permits that waiters have reserved, as [`Client::close`] does. A call that
    /// goes on waiting may reserve again.
    ///
    /// Cancel safe: the refund goes on in the background.
    #[doc(hidden)]
    pub async fn refund_permits(&self) {
        self.limiters.refund().await;
    }

    /// Releases everything and ends the background task. The remaining guards are lost at this
    /// moment. Work that waits for its loss, as in [`Lock::run`], has a grace to drop its guard,
    /// and a second at most. A [`Turn`](crate::Turn) has three seconds to record its end. Then
    /// others may hold. So end the work under all guards first.
    ///
    /// Dropping the last handle does the same in the background. At the end of a program the
    /// runtime may stop before that, so call `close` there.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, closing goes on in the background.
    ///
    /// # Errors
    ///
    /// If the store did not confirm within a few seconds, and a second more for each 5,000 holds.
    /// With more than 32 holds, closing then goes on for as long as the store answers.
    /// Also if the runtime that the client was first used on was shut down before. The TTL then
    /// ends the holds.
    pub async fn close(self) -> Result<()> {
        let has_guards = self.recorder().is_some_and(|recorder| recorder.has_guards());
        if !has_guards && self.run_recorder().is_some_and(|recorder| recorder.needs_a_session()) {
            self.flush_history().await;
        }
        let closing = join_all(self.handles.iter().map(|handle| handle.close()));
        let (closed, (), ()) = futures::join!(closing, self.flush_history(), self.refund_permits());
        if has_guards {
            self.flush_history().await;
        }
        closed.into_iter().collect()
    }
}
