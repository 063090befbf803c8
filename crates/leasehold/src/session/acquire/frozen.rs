//! A request for a frozen key whose limit differs from that of the freeze.
//!
//! A freeze of an idle key cannot know that the key is a semaphore, and claims it as a mutex. The
//! store then refuses the users of the semaphore. For them the key is taken, and they have no place
//! in its queue.

use std::time::Duration;

use leasehold_core::line::{Share, disagreement};
use leasehold_core::{Ahead, Key, Party};
use leasehold_store::error::{Error, Result};

use crate::session::handle::Handle;
use crate::session::request::Wanted;

/// The pause between two looks of a caller that waits.
const PAUSE: Duration = Duration::from_secs(1);

/// How many holders and waiters are searched for the first claim of leasehold.
const SEARCHED: usize = 8;

/// How often in a row a request is repeated whose limit was refused without a visible cause.
pub(crate) const REPEATS: u32 = 8;

/// The freeze that has caused the `refusal` of a limit. `None` if the cause has gone, so that the
/// caller asks again. `repeats` counts these answers.
pub(crate) async fn cause_of(
    handle: &Handle,
    wanted: &Wanted<'_>,
    refusal: Error,
    repeats: &mut u32,
) -> Result<Option<Ahead>> {
    let first = match first_claim(handle, wanted.key).await {
        Ok(first) => first,
        Err(error) => return Err(if error.is_transient() { error } else { refusal }),
    };
    if first.as_ref().is_some_and(Party::is_freeze) {
        *repeats = 0;
        return Ok(Some(Ahead::new(None, first, false)));
    }
    *repeats += 1;
    let share = first.map(|Party { units, limit, .. }| Share { units, limit });
    let stands = disagreement(share, wanted.share.limit).is_some() || *repeats > REPEATS;
    if stands { Err(refusal) } else { Ok(None) }
}

/// Resolves when the freeze may have ended. The next request reports trouble with the store.
pub(crate) async fn ended(handle: &Handle, key: &Key) {
    while !handle.shared.ended.is_cancelled() {
        tokio::time::sleep(PAUSE).await;
        if !matches!(first_claim(handle, key).await, Ok(Some(first)) if first.is_freeze()) {
            return;
        }
    }
}

/// The claim that sets the limit of a key. A request of another program sets none.
async fn first_claim(handle: &Handle, key: &Key) -> Result<Option<Party>> {
    let head = handle.shared.answered("inspect", handle.store().head(key, SEARCHED)).await;
    let line = head.map_err(|error| error.about(key))?.line;
    Ok(line.holders.into_iter().chain(line.waiters).find(|party| party.claim.is_some()))
}
