//! Detects that a slow compare-and-set write has lost a race, because another client wrote first.
//!
//! Some backends take seconds to report the conflict. Reading the key's value (its *register*)
//! while the write is in flight can reveal it sooner.

use std::time::Duration;

use leasehold_core::Key;
use leasehold_core::register::{Condition, IDLE, Operation, View};
use leasehold_store::clock;

use crate::hedge::SLOW_REQUEST;
use crate::pending::Pending;
use crate::register::Register;
use crate::service::{Service, Snapshot};

/// What a read reveals about an in-flight write.
pub(crate) enum LostRace {
    /// The version that the write expects has been replaced, so the write can only conflict.
    Certain,
    /// The register has changed, but the read may be stale.
    Probable,
}

/// Polls the register while the write with `nonce`, which replaces `base`, is in flight. Returns
/// `None` if only the write's response can settle the outcome.
///
/// It polls only for callers that cannot wait for a slow conflict: a holder would lose its lease,
/// and a rate limiter would mistake contention for an outage.
pub(crate) async fn watch<R: Register>(
    service: &Service<R>,
    key: &Key,
    batch: &[Pending],
    base: &Snapshot<R::Version>,
    nonce: u64,
) -> Option<LostRace> {
    let mut entries = batch.iter().filter_map(|pending| pending.request.entry(&base.view));
    let hold = entries.find(|entry| entry.fence.is_some());
    let (initial_delay, pause) = match hold {
        Some(hold) => ((SLOW_REQUEST * 3).max(base.view.pace(hold.beat).trip * 2), SLOW_REQUEST),
        None if batch.iter().any(races_for_the_record) => (SLOW_REQUEST, SLOW_REQUEST / 2),
        None => return None,
    };
    let sent = base.view.estimate(clock::now());
    // The first write also runs `prepare`. Let that finish, because a result from this function
    // cancels the write, and a slow `prepare` would then never complete.
    service.prepare().await.ok()?;
    tokio::time::sleep(initial_delay).await;
    loop {
        let read = service.read(key, &base.view).await.ok()?;
        if read.nonces.contains(nonce) {
            return None;
        }
        if read.nonces.all() != base.nonces.all() && !read.view.is_behind() {
            if hold.is_some() {
                return Some(LostRace::Probable);
            }
            if follows(&read.view, &base.view, sent) {
                return read.nonces.reach_back_to(&base.nonces).then_some(LostRace::Certain);
            }
        }
        tokio::time::sleep(pause).await;
    }
}

/// Whether `read` shows a later version than `base`, with no cleanup since the write was `sent` (in
/// server time).
///
/// Writing the key's record advances the register's `fence` counter, so a greater counter normally
/// proves that the read is newer. Cleanup breaks this by deleting the register with its counter and
/// nonces, but only after [`IDLE`] without a write. Both our write and the one that `read` shows
/// must therefore be recent.
fn follows(read: &View, base: &View, sent: Duration) -> bool {
    read.state().is_some_and(|state| {
        base.state().is_none_or(|base| state.fence > base.fence)
            && read.estimate(read.answered()) < sent.min(state.written) + IDLE / 2
    })
}

/// Whether the request competes with other clients for the key's record (the data that jobs and
/// limiters store).
///
/// Reads count too, because a possibly stale read is confirmed with a conditional write, which can
/// lose the race.
const fn races_for_the_record(pending: &Pending) -> bool {
    use Operation::{Read, Write};
    matches!(pending.operation(), Some(Read | Write(Condition::Unchanged(_), _)))
}
