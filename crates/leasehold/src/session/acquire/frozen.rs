//! Tells a freeze apart from a real limit mismatch. A freeze is a claim with which an operator
//! blocks a key.
//!
//! All claims on a key must have the same limit. Freezing an unused key claims it with a limit of
//! 1, because nothing shows that it is a semaphore. The store then rejects the semaphore's users
//! with a limit mismatch. They treat the key as busy instead of failing, and have no position in
//! its queue.

use std::time::Duration;

use leasehold_core::line::{Share, disagreement};
use leasehold_core::{Ahead, Key, Party};
use leasehold_store::error::{Error, Result};

use crate::session::handle::Handle;
use crate::session::request::KeyRequest;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

const MAX_SEARCHED_CLAIMS: usize = 8;

/// How many times in a row to retry a mismatch when the key's queue shows neither a freeze nor a
/// claim with a different limit.
pub(crate) const MAX_MISMATCH_RETRIES: u32 = 8;

/// Looks for the cause of the limit mismatch `rejection`. Returns the freeze, `None` if the cause
/// is gone and the caller should retry, or `rejection` if it stands. `repeats` counts the retries.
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

/// The first leasehold claim on the key, which determines its limit. Entries without a claim ID
/// belong to other lock libraries that share the store, and set no limit.
async fn first_claim(handle: &Handle, key: &Key) -> Result<Option<Party>> {
    let head = handle
        .shared
        .with_ttl_timeout("inspect", handle.store().head(key, MAX_SEARCHED_CLAIMS))
        .await;
    let line = head.map_err(|error| error.about(key))?.line;
    Ok(line.holders.into_iter().chain(line.waiters).find(|party| party.claim.is_some()))
}
