//! What a handle (one `RegisterStore` and its clones) keeps in memory for each key: pending
//! requests and the latest snapshot of the key's stored value.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use leasehold_core::register::{Operation, Response, Writer};
use leasehold_core::{Key, Moment};
use leasehold_store::clock;
use leasehold_store::failure::Failure;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot, watch};

use crate::outside::OutsideWaiters;
use crate::register::Profile;
use crate::service::Snapshot;
use crate::throttle::{ReadBackoff, Throttling};

const MIN_PRUNE_SIZE: usize = 256;
/// A key's context is kept for at least this long after its latest snapshot.
const MIN_RETENTION: Duration = Duration::from_mins(1);
const LATENCY_SAMPLE_TTL: Duration = Duration::from_secs(10);

/// A request that only refreshes the snapshot gets `Ok(None)`.
pub(crate) type Reply = Result<Option<Response>, Failure>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClaimScope {
    /// No other handle uses the claim, so only this handle can report a grant to its owner.
    LocalClaim,
    AnyClaim,
    /// The request must not affect a claim that holds. A renewal sets the short lease.
    Waiter,
}

impl ClaimScope {
    pub(crate) const fn claim(is_local: bool) -> Self {
        if is_local { Self::LocalClaim } else { Self::AnyClaim }
    }
}

pub(crate) struct Request {
    /// `None` only refreshes the snapshot, so that it is newer than the request.
    pub(crate) operation: Option<Operation>,
    pub(crate) scope: ClaimScope,
    pub(crate) created: Moment,
    pub(crate) reply: oneshot::Sender<Reply>,
}

pub(crate) struct KeyContext<V> {
    pub(crate) key: Key,
    pub(crate) state: Mutex<KeyState>,
    /// Wakes the worker for a new request.
    pub(crate) requested: Notify,
    pub(crate) snapshot: watch::Sender<Arc<Snapshot<V>>>,
    /// Ensures that only one task at a time watches the key.
    pub(crate) watching: tokio::sync::Mutex<()>,
}

#[derive(Default)]
pub(crate) struct KeyState {
    pub(crate) queue: Vec<Request>,
    pub(crate) has_worker: bool,
    /// Whether no write has failed since the snapshot.
    pub(crate) is_current: bool,
    /// Whether a write may still arrive.
    pub(crate) is_in_doubt: bool,
    /// The nonce of the last write known to have been applied.
    pub(crate) nonce: Option<u64>,
    pub(crate) outside: OutsideWaiters,
    /// The last write's duration and completion time.
    pub(crate) trip: (Duration, Moment),
    pub(crate) throttling: Throttling,
    pub(crate) backoff: ReadBackoff,
    /// Consecutive conflicts on the same version.
    pub(crate) streak: Option<ConflictStreak>,
}

pub(crate) struct ConflictStreak {
    pub(crate) digest: u64,
    pub(crate) since: Moment,
    pub(crate) conflicts: u32,
}

impl KeyState {
    /// Collects the client state for the next decision.
    pub(crate) fn writer(&self, profile: &Profile) -> Writer {
        let (mut writer, (trip, measured), now) = (Writer::default(), self.trip, clock::now());
        writer.is_in_doubt = self.is_in_doubt;
        writer.write_interval = profile.write_interval.max(self.throttling.interval(now));
        writer.trip = if now < measured + LATENCY_SAMPLE_TTL { trip } else { Duration::ZERO };
        writer.kept_places = self.outside.kept_places();
        writer
    }
}

impl<V> KeyContext<V> {
    pub(crate) fn last(&self) -> Arc<Snapshot<V>> {
        Arc::clone(&self.snapshot.borrow())
    }

    /// Whether the snapshot may save a read, or tracks an unexpired claim.
    fn is_useful(&self, now: Moment) -> bool {
        let last = self.last();
        let ttls = last.view.state().into_iter().flat_map(|state| &state.line).map(|it| it.ttl);
        now < last.view.answered() + ttls.fold(MIN_RETENTION, Duration::max)
    }
}

pub(crate) struct KeyContexts<V> {
    by_key: HashMap<Key, Arc<KeyContext<V>>>,
    /// The number of contexts that triggers the next pruning.
    prune_at: usize,
}

impl<V> KeyContexts<V> {
    pub(crate) fn new() -> Self {
        Self { by_key: HashMap::new(), prune_at: MIN_PRUNE_SIZE }
    }

    pub(crate) fn of(&mut self, key: &Key) -> Arc<KeyContext<V>> {
        if let Some(context) = self.by_key.get(key) {
            return Arc::clone(context);
        }
        if self.by_key.len() >= self.prune_at {
            let now = clock::now();
            self.by_key
                .retain(|_, context| Arc::strong_count(context) > 1 || context.is_useful(now));
            self.prune_at = MIN_PRUNE_SIZE.max(self.by_key.len() * 2);
        }
        let context = Arc::new(KeyContext {
            key: key.clone(),
            state: Mutex::default(),
            requested: Notify::new(),
            snapshot: watch::Sender::default(),
            watching: tokio::sync::Mutex::default(),
        });
        self.by_key.insert(key.clone(), Arc::clone(&context));
        context
    }
}
