//! Reads the slot count (the limit) of a `Slots` semaphore from the store, and keeps waiters'
//! requests in sync when it changes.
//!
//! The store always sees the same limit. With N slots, a request for one slot asks for 1/N of that
//! limit, which is the request's share.

use std::sync::{Arc, Weak};
use std::time::Duration;

use leasehold_core::line::Share;
use leasehold_core::{Key, Moment};
use leasehold_store::error::{ErrorKind, Result};
use serde::{Deserialize, Serialize};

use crate::session::Handle;
use crate::{clock, records};

pub(crate) const KIND: &str = "slots/1";

/// How often waiters reread the count. Also caps the read timeout in [`SlotShare::outdated`].
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The count is normally checked again after a grant, unless it was read this recently.
const MAX_COUNT_AGE: Duration = Duration::from_millis(10);

#[derive(Serialize, Deserialize)]
pub(crate) struct SlotCount {
    pub(crate) slots: u32,
}

pub(crate) async fn read(handle: &Handle, key: &Key) -> Result<Option<u32>> {
    let (count, _) = records::read::<SlotCount>(handle, key, KIND).await?;
    Ok(count.map(|count| count.slots))
}

pub(crate) async fn share(handle: &Handle, key: &Key, units: u32) -> Result<Share> {
    share_of(handle, key, units, read(handle, key).await?)
}

fn share_of(handle: &Handle, key: &Key, units: u32, slots: Option<u32>) -> Result<Share> {
    if let Some(slots) = slots.filter(|slots| (1..=*slots).contains(&units)) {
        return Ok(part(units, slots));
    }
    let detail = match slots {
        Some(slots) => format!(
            "the number of units must be between 1 and the key's {slots} slots, not {units}"
        ),
        None => "the number of slots is not set. Set it with `leasehold slots KEY N`".to_owned(),
    };
    Err(handle.error(ErrorKind::Invalid, "take units of", detail).about(key))
}

/// A waiter's share, which tracks the slot count.
pub(crate) struct SlotShare<'a> {
    pub(crate) handle: &'a Handle,
    pub(crate) key: &'a Key,
    pub(crate) units: u32,
    pub(crate) share: Share,
    /// When the count was read. `None` if the share comes from an earlier request.
    pub(crate) read_at: Option<Moment>,
}

impl SlotShare<'_> {
    /// Waits for a slot count that changes the share, and returns it.
    ///
    /// Only a client's first waiter polls. The mutex is fair, so the others see a change in order
    /// and keep that order when they requeue.
    pub(crate) async fn changed(&self) -> u32 {
        let shared = {
            let mut known = self.handle.slot_counts.lock();
            known.get(self.key).and_then(Weak::upgrade).unwrap_or_else(|| {
                if known.len() == known.capacity() {
                    known.retain(|_, last| last.strong_count() > 0);
                }
                let last = Arc::new(tokio::sync::Mutex::new((None, clock::now())));
                known.insert(self.key.clone(), Arc::downgrade(&last));
                last
            })
        };
        let mut last = shared.lock().await;
        loop {
            let (slots, asked) = *last;
            if let Some(slots) = slots.filter(|it| Some(asked) > self.read_at && self.differs(*it))
            {
                return slots;
            }
            clock::sleep_until(asked + POLL_INTERVAL).await;
            let asked = clock::now();
            // Store errors are ignored here, because the wait for the semaphore already reports
            // them.
            *last = (read(self.handle, self.key).await.ok().flatten(), asked);
        }
    }

    /// Returns the current count if it changes the share. If the read fails, the share stands,
    /// because its count was valid during the wait.
    pub(crate) async fn outdated(&mut self) -> Option<u32> {
        if self.read_at.is_some_and(|at| clock::now().since(at) < MAX_COUNT_AGE) {
            return None;
        }
        let read_timeout = POLL_INTERVAL.min(self.handle.settings().timing.ttl() / 8);
        let slots = tokio::time::timeout(read_timeout, read(self.handle, self.key)).await;
        self.read_at = Some(clock::now());
        slots.ok()?.ok()?.filter(|slots| self.differs(*slots))
    }

    /// Recomputes the share for a new slot count. Fails if the requested units no longer fit.
    pub(crate) fn follow(&mut self, slots: u32) -> Result<()> {
        self.share = share_of(self.handle, self.key, self.units, Some(slots))?;
        self.read_at = Some(clock::now());
        Ok(())
    }

    fn differs(&self, slots: u32) -> bool {
        !(1..=slots).contains(&self.units) || part(self.units, slots) != self.share
    }
}

const fn part(units: u32, slots: u32) -> Share {
    Share { units: Share::WRITER.units / slots * units, ..Share::WRITER }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::slots::Slots;

    #[test]
    fn the_share_of_one_slot_fits_exactly_slot_count_times() {
        for slots in 1..=Slots::MAX {
            let one = u64::from(part(1, slots).units);
            assert!(one * u64::from(slots) <= u64::from(Share::WRITER.limit), "{slots}");
            assert!(one * u64::from(slots + 1) > u64::from(Share::WRITER.limit), "{slots}");
            assert_eq!(u64::from(part(slots, slots).units), one * u64::from(slots));
        }
    }
}
