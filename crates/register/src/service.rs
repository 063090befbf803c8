//! The requests of one handle to its service, in the terms of the rules, and the clean-up.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use leasehold_core::register::{Bounds, IDLE, Timestamp, Update, View};
use leasehold_core::{Key, Moment};
use leasehold_store::failure::Failure;
use leasehold_store::{ErrorKind, clock, random};
use tokio::sync::{OnceCell, Semaphore};

use crate::format::{self, Nonces};
use crate::register::{Loaded, Register, ServerTime, Swapped, Value};

/// The step of [`Value::needed_until`]: ten minutes, in microseconds.
const COARSE: u64 = 600_000_000;

/// How many requests of a handle are under way at the same time.
pub(crate) const AT_ONCE: usize = 32;
/// A handle cleans up after its first creation, and then after so many. It deletes up to twice as
/// many registers each time, so the clean-up keeps pace with any number of new keys.
const CREATIONS: usize = 16;

pub(crate) struct Service<R> {
    pub(crate) register: R,
    permits: Semaphore,
    prepared: OnceCell<()>,
    creations: AtomicUsize,
}

/// A register as this handle saw it last.
#[derive(Clone)]
pub(crate) struct Snapshot<V> {
    pub(crate) view: View,
    /// `None` if there is no register.
    pub(crate) version: Option<V>,
    pub(crate) nonces: Nonces,
}

impl<V> Default for Snapshot<V> {
    fn default() -> Self {
        Self { view: View::default(), version: None, nonces: Nonces::default() }
    }
}

impl<R: Register> Service<R> {
    pub(crate) fn new(register: R) -> Self {
        let (prepared, creations) = (OnceCell::new(), AtomicUsize::new(0));
        Self { register, permits: Semaphore::new(AT_ONCE), prepared, creations }
    }

    pub(crate) fn bounds(&self) -> Bounds {
        self.register.profile().bounds()
    }

    pub(crate) async fn prepare(&self) -> Result<(), Failure> {
        self.prepared.get_or_try_init(|| self.register.prepare()).await.copied()
    }

    /// Reads a register. `earlier` knows since when its beats have been seen.
    pub(crate) async fn read(
        &self,
        key: &Key,
        earlier: &View,
    ) -> Result<Snapshot<R::Version>, Failure> {
        let _permit = self.permits.acquire().await;
        let sent = clock::now();
        let loaded = self.register.read(key).await?;
        self.snapshot(key, loaded, sent, earlier)
    }

    /// The snapshot in the answer to a request that was `sent` then.
    pub(crate) fn snapshot(
        &self,
        key: &Key,
        Loaded { stored, time }: Loaded<R::Version>,
        sent: Moment,
        earlier: &View,
    ) -> Result<Snapshot<R::Version>, Failure> {
        let contents = stored.as_ref().map(|stored| format::decode(key, &stored.text));
        let (state, nonces) = contents.transpose()?.unzip();
        let (version, shown) = stored.map(|stored| (stored.version, stored.shown)).unzip();
        let mut view = earlier.clone();
        view.observe(state, shown.flatten(), stamp(time, sent), &self.bounds());
        Ok(Snapshot { view, version, nonces: nonces.unwrap_or_default() })
    }

    /// Replaces the register of `base`. `None` is a conflict.
    pub(crate) async fn swap(
        &self,
        key: &Key,
        base: &Snapshot<R::Version>,
        update: Update,
        nonces: Nonces,
    ) -> Result<Option<Snapshot<R::Version>>, Failure> {
        self.prepare().await?;
        let text = format::encode(key, &update.state, &nonces);
        let _permit = self.permits.acquire().await;
        let sent = clock::now();
        let mut value = Value::new(&text, base.view.estimate(sent).into());
        // Most writes then leave the index on this time alone.
        let needed_until = value.time.max(update.state.needed_until().into());
        value.needed_until = ServerTime(needed_until.0.div_ceil(COARSE).saturating_mul(COARSE));
        value.leading = update.leading();
        let swapped = self.register.swap(key, base.version.as_ref(), value).await?;
        let Swapped::Written { version, time } = swapped else { return Ok(None) };
        let (mut view, shown) = (base.view.clone(), update.shown(&base.view));
        view.observe(Some(update.state), shown, stamp(time, sent), &self.bounds());
        Ok(Some(Snapshot { view, version: Some(version), nonces }))
    }

    /// Notes that this handle created a register, at this time of the server.
    pub(crate) fn created(self: &Arc<Self>, time: Duration) {
        if !self.creations.fetch_add(1, Ordering::Relaxed).is_multiple_of(CREATIONS) {
            return;
        }
        let service = Arc::clone(self);
        tokio::spawn(async move {
            if let Err(failure) = service.clean_up(time).await {
                tracing::debug!(store = %service.register, %failure, "idle keys were not deleted");
            }
        });
    }

    async fn clean_up(&self, time: Duration) -> Result<(), Failure> {
        let bounds = self.bounds();
        let before = ServerTime::from(time.saturating_sub(IDLE).saturating_sub(bounds.skew));
        for key in self.register.idle(before.0, 2 * CREATIONS).await? {
            let Snapshot { view, version, .. } = match self.read(&key, &View::default()).await {
                Err(failure) if failure.kind == ErrorKind::Corrupt => continue,
                read => read?,
            };
            let is_ours = view.state().is_some_and(|state| !state.written.is_zero());
            if let Some(version) = version.filter(|_| is_ours && view.is_idle(&bounds)) {
                self.register.delete(&key, &version).await?;
            }
        }
        Ok(())
    }
}

/// A random number for one write.
pub(crate) fn nonce() -> Result<u64, Failure> {
    let failed = |error| Failure::new(ErrorKind::Unavailable, "no random number").because(error);
    random::positive().map(i64::unsigned_abs).map_err(failed)
}

fn stamp(time: ServerTime, sent: Moment) -> Timestamp {
    Timestamp { time: time.into(), sent, answered: clock::now() }
}
