//! Detects that a slow write has lost a race. Some services keep the loser waiting for seconds, so
//! a read can reveal the conflict sooner.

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
    /// Its expected version is gone, so it can only conflict.
    Certain,
    /// The register has changed, but the read may be stale.
    Probable,
}

/// Polls the register during the write with `nonce`, if a caller cannot wait for a slow conflict: a
/// holder would lose its lease, and a rate limiter would mistake contention for an outage. Returns
/// `None` if only the write's response can settle the outcome.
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
    // A handle's first write starts with `prepare`, which would otherwise be cancelled every time.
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
/// Each record write issues a fencing token, so a stale read cannot show a greater one. However,
/// cleanup resets a register's token and nonces. It waits for [`IDLE`] after the last write, so
/// both writes must be recent.
fn follows(read: &View, base: &View, sent: Duration) -> bool {
    read.state().is_some_and(|state| {
        base.state().is_none_or(|base| state.fence > base.fence)
            && read.estimate(read.answered()) < sent.min(state.written) + IDLE / 2
    })
}

/// Includes reads, because a read may need a write to confirm it.
const fn races_for_the_record(pending: &Pending) -> bool {
    use Operation::{Read, Write};
    matches!(pending.operation(), Some(Read | Write(Condition::Unchanged(_), _)))
}
