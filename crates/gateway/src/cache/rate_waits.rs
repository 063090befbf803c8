//! Keeps a wait for rate limit permits alive across several HTTP requests.
//!
//! If a request ends before its wait does, the wait is *parked* here, so that the caller's next
//! request can resume it without losing its place.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::future::BoxFuture;
use leasehold::{Decision, Key, Moment, Quota, clock};
use parking_lot::Mutex;

/// A parked wait expires quickly, because its permits must be used promptly.
const PARK_TIMEOUT: Duration = Duration::from_secs(1);

/// The caller, key, quota and permit count. Identical requests may resume each other's waits.
pub(crate) type WaitName = (String, Key, Quota, u32);

pub(crate) type RateWait = BoxFuture<'static, leasehold::Result<Decision>>;

struct ParkedWait {
    id: u64,
    until: Moment,
    wait: RateWait,
}

#[derive(Default)]
pub(crate) struct RateWaits {
    parked: Mutex<HashMap<WaitName, Vec<ParkedWait>>>,
    last_id: AtomicU64,
}

impl RateWaits {
    pub(crate) fn park(self: &Arc<Self>, name: WaitName, wait: RateWait) {
        let (id, until) =
            (self.last_id.fetch_add(1, Ordering::Relaxed), clock::now() + PARK_TIMEOUT);
        self.parked.lock().entry(name.clone()).or_default().push(ParkedWait { id, until, wait });
        let waits = Arc::clone(self);
        tokio::spawn(async move {
            tokio::time::sleep(PARK_TIMEOUT).await;
            drop(waits.remove(&name, |parked| parked.id == id));
        });
    }

    pub(crate) fn resume(&self, name: &WaitName) -> Option<RateWait> {
        self.remove(name, |parked| clock::now() < parked.until)
    }

    fn remove(&self, name: &WaitName, which: impl Fn(&ParkedWait) -> bool) -> Option<RateWait> {
        let mut parked = self.parked.lock();
        let waits = parked.get_mut(name)?;
        let found = waits.remove(waits.iter().position(which)?);
        if waits.is_empty() {
            parked.remove(name);
        }
        Some(found.wait)
    }
}
