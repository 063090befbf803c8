//! Guards against misreading a store in quarantine, the period after a restart or failover in which
//! it grants no new locks.
//!
//! Such a store may have forgotten holders, so a missing claim does not prove that it was released
//! or that the key is free.

use std::time::Duration;

use leasehold_core::change::{Change, changes};
use leasehold_core::{Key, Line};
use leasehold_store::error::{Error, ErrorKind, QuarantineLeft, Result};
use leasehold_store::store::Store;

/// `left` is the remaining quarantine time.
pub(super) fn error(store: &dyn Store, attempt: &'static str, left: Duration) -> Error {
    let detail = "the server restarted or failed over, and may have lost track of holders";
    Error::new(ErrorKind::Unavailable, attempt, detail).at(&store).because(QuarantineLeft(left))
}

/// Reads a key's holders and waiters, for a caller that reports the [`changes`] since `before`.
///
/// This is cancel safe, because it only reads.
///
/// # Errors
///
/// Fails like [`Store::inspect`]. During a [quarantine](Line::quarantine), also returns
/// [`ErrorKind::Unavailable`] if the key has no holder or a claim from `before` is missing.
pub async fn inspect_after(store: &dyn Store, key: &Key, before: Option<&Line>) -> Result<Line> {
    let line = store.inspect(key).await?;
    let Some(left) = line.quarantine else { return Ok(line) };
    let is_an_end = |change: &Change<'_>| matches!(change, Change::Ended(_) | Change::GaveUp(_));
    if line.holders.is_empty() || changes(before, &line).iter().any(is_an_end) {
        return Err(error(store, "inspect", left).about(key));
    }
    Ok(line)
}
