//! A slow write that another write has overtaken. Some services keep the loser of a race waiting
//! for seconds, and a read tells of the conflict sooner.

use std::time::Duration;

use leasehold_core::Key;
use leasehold_core::register::{Condition, IDLE, Operation, View};
use leasehold_store::clock;

use crate::flight::SLOW;
use crate::pending::Pending;
use crate::register::Register;
use crate::service::{Service, Snapshot};

/// The fate of a write that is still under way, as a read shows it.
pub(crate) enum Overtaken {
    /// Its version is gone, so it can only end in a conflict.
    Certainly,
    /// The register has other contents, but the read may be stale.
    Probably,
}

/// Watches the write of `batch`, which has this `nonce`, if a caller has no time to wait for the
/// conflict. A holder would lose its lease, and a limiter would take contention for an outage.
/// `None` if only the answer to the write can tell.
pub(crate) async fn watch<R: Register>(
    service: &Service<R>,
    key: &Key,
    batch: &[Pending],
    base: &Snapshot<R::Version>,
    nonce: u64,
) -> Option<Overtaken> {
    let mut entries = batch.iter().filter_map(|pending| pending.request.entry(&base.view));
    let hold = entries.find(|entry| entry.fence.is_some());
    let (patience, pause) = match hold {
        Some(hold) => ((SLOW * 3).max(base.view.pace(hold.beat).trip * 2), SLOW),
        None if batch.iter().any(races_for_the_record) => (SLOW, SLOW / 2),
        None => return None,
    };
    let sent = base.view.estimate(clock::now());
    // The first write of a handle begins with this, which would otherwise be cut off each time.
    service.prepare().await.ok()?;
    tokio::time::sleep(patience).await;
    loop {
        let read = service.read(key, &base.view).await.ok()?;
        if read.nonces.contains(nonce) {
            return None;
        }
        if read.nonces.all() != base.nonces.all() && !read.view.is_behind() {
            if hold.is_some() {
                return Some(Overtaken::Probably);
            }
            if follows(&read.view, &base.view, sent) {
                return read.nonces.reach_back_to(&base.nonces).then_some(Overtaken::Certainly);
            }
        }
        tokio::time::sleep(pause).await;
    }
}

/// Whether `read` shows a later version of the register than `base`, with no clean-up since the
/// write was `sent`, on the server's clock.
///
/// Each write of the record draws a fence, so a stale read has no greater fence. But a register
/// begins again without a fence and without nonces after a clean-up. The clean-up waits for
/// [`IDLE`] after the last write, so both writes must be recent.
fn follows(read: &View, base: &View, sent: Duration) -> bool {
    read.state().is_some_and(|state| {
        base.state().is_none_or(|base| state.fence > base.fence)
            && read.estimate(read.answered()) < sent.min(state.written) + IDLE / 2
    })
}

/// A read is part of a write if it has to be confirmed.
const fn races_for_the_record(pending: &Pending) -> bool {
    use Operation::{Read, Write};
    matches!(pending.operation(), Some(Read | Write(Condition::Unchanged(_), _)))
}
