//! Handles requests for a frozen key whose limit differs from the freeze's limit.
//!
//! Freezing an idle key claims it as a mutex, because nothing shows that it is a semaphore. The
//! store then rejects the semaphore's users with a limit mismatch. They treat the key as busy, and
//! have no position in its queue.

use std::time::Duration;

use leasehold_core::line::{Share, disagreement};
use leasehold_core::{Ahead, Key, Party};
use leasehold_store::error::{Error, Result};

use crate::session::handle::Handle;
use crate::session::request::KeyRequest;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

const MAX_SEARCHED_CLAIMS: usize = 8;

/// Limits consecutive retries after a limit mismatch that has no visible cause.
pub(crate) const MAX_MISMATCH_RETRIES: u32 = 8;

/// Returns the freeze that caused the limit mismatch `rejection`, or `None` if the cause is gone
/// and the caller should retry. `repeats` counts those retries.
pub(crate) async fn cause_of(
    handle: &Handle,
    wanted: &KeyRequest<'_>,
    rejection: Error,
    repeats: &mut u32,
) -> Result<Option<Ahead>> {
    let first = match first_claim(handle, wanted.key).await {
        Ok(first) => first,
        Err(error) => return Err(if error.is_transient() { error } else { rejection }),
    };
    if first.as_ref().is_some_and(Party::is_freeze) {
        *repeats = 0;
        return Ok(Some(Ahead::new(None, first, false)));
    }
    *repeats += 1;
    let share = first.map(|Party { units, limit, .. }| Share { units, limit });
    let stands =
        disagreement(share, wanted.share.limit).is_some() || *repeats > MAX_MISMATCH_RETRIES;
    if stands { Err(rejection) } else { Ok(None) }
}

/// Resolves when the freeze may be over. Store errors are left for the next request to report.
pub(crate) async fn ended(handle: &Handle, key: &Key) {
    while !handle.shared.ended.is_cancelled() {
        tokio::time::sleep(POLL_INTERVAL).await;
        if !matches!(first_claim(handle, key).await, Ok(Some(first)) if first.is_freeze()) {
            return;
        }
    }
}

/// The claim that determines the key's limit. Other libraries' requests set no limit.
async fn first_claim(handle: &Handle, key: &Key) -> Result<Option<Party>> {
    let head = handle
        .shared
        .with_ttl_timeout("inspect", handle.store().head(key, MAX_SEARCHED_CLAIMS))
        .await;
    let line = head.map_err(|error| error.about(key))?.line;
    Ok(line.holders.into_iter().chain(line.waiters).find(|party| party.claim.is_some()))
}
