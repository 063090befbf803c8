//! Fixed request sequences for states that a random episode rarely reaches: many reserved fencing
//! tokens, a grant that arrives as a notification, and a record that replaces a short-lived one.

use std::num::NonZeroU32;
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Fence, Property, clock};
use leasehold_core::{Claim, Enter, Place, Provided, Record, SessionId};
use tokio::time::timeout;

use super::episode::{Stop, long_keep};
use crate::fixtures::{key, share, sleep_until};

/// A store may reserve fewer tokens than requested once they run ahead of its clock, which takes
/// many large reservations in a row.
const RESERVATIONS: usize = 32;
const RESERVATION_SIZE: NonZeroU32 = NonZeroU32::new(8192).unwrap();

pub(super) struct Drill<'a> {
    pub(super) store: &'a dyn Store,
    pub(super) session: &'a SessionId,
    pub(super) prefix: &'a str,
    pub(super) ttl: Duration,
}

impl Drill<'_> {
    pub(super) async fn run(&self) -> Result<(), Stop> {
        let guarantees = self.store.guarantees();
        if guarantees.has(Property::Line) {
            self.hand_over().await?;
        }
        if guarantees.has(Property::Records) {
            self.replace_records().await?;
        }
        Ok(())
    }

    /// A holder reserves tokens and releases its key to a waiter.
    async fn hand_over(&self) -> Result<(), Stop> {
        let (store, session) = (self.store, self.session);
        let [first, next] = [(); 2].map(|()| share(&format!("{}/handed", self.prefix), 1, 1));
        let Place::Held(mut last) = store.enter(session, &first, Enter::Try).await? else {
            return Ok(());
        };
        let Place::Waiting(_) = store.enter(session, &next, Enter::Wait).await? else {
            return Ok(());
        };
        for _ in 0..RESERVATIONS {
            let Some(fences) = store.reserve(session, &first, RESERVATION_SIZE).await? else {
                break;
            };
            check_increase(last, fences.first)?;
            last = fences.last();
        }
        store.leave(session, &first).await?;
        let notified = timeout(self.ttl / 10, store.changed(session, &next)).await;
        if let Place::Held(fence) = store.enter(session, &next, Enter::Stay).await? {
            check_increase(last, fence)?;
            if let Ok(Ok(Some(Place::Held(announced)))) = notified
                && announced != fence
            {
                let why =
                    format!("a waiter was told a wrong token: {announced} instead of {fence}");
                return Err(why.into());
            }
        }
        store.leave(session, &next).await?;
        Ok(())
    }

    /// Replaces two short-lived records, one before it has expired and one afterward. Neither new
    /// record may inherit the old expiry.
    async fn replace_records(&self) -> Result<(), Stop> {
        let record = |value: &[u8], keep| Record::new(value, keep).expect("it is within bounds");
        let (old, new) = (record(b"old", Record::MIN_KEEP), record(b"new", long_keep(self.ttl)));
        let [live, expired] = ["live", "expired"].map(|it| format!("{}/{it}", self.prefix));
        let mut replaced = Vec::new();
        self.complete(share(&live, 1, 1), &old).await?;
        replaced.extend(self.complete(share(&live, 1, 1), &new).await?.then_some(&live));
        let id = || share(&expired, 1, 1).unless_recorded(self.store.guarantees().seals);
        self.complete(id(), &old).await?;
        sleep_until(clock::now() + Record::MIN_KEEP * 5 / 4).await;
        replaced.extend(self.complete(id(), &new).await?.then_some(&expired));
        for name in replaced {
            let found = self.store.read(&key(name)).await?.written;
            if found.is_none_or(|found| *found.value != *new.value()) {
                return Err("a record expired with the one that it replaced".to_owned().into());
            }
        }
        Ok(())
    }

    /// Acquires a key, writes its record and releases it. Returns whether the record is written.
    async fn complete(&self, claim: Claim, record: &Record) -> Result<bool, Stop> {
        let (store, session) = (self.store, self.session);
        let Place::Held(_) = store.enter(session, &claim, Enter::Try).await? else {
            return Ok(false);
        };
        if store.guarantees().seals {
            return Ok(store.seal(session, &claim, record).await?);
        }
        let is_written = store.write(&claim.key, Provided::Held(session, &claim), record).await?;
        store.leave(session, &claim).await?;
        Ok(is_written)
    }
}

fn check_increase(last: Fence, next: Fence) -> Result<(), String> {
    if next <= last {
        return Err(format!("a fencing token did not increase: {next} came after {last}"));
    }
    Ok(())
}
