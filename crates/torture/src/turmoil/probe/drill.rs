//! Fixed request sequences for states that a random episode rarely reaches: many reserved fencing
//! tokens, a grant that arrives as a notification, and a record that replaces a short-lived one.
//!
//! Each drill has its own key and session, and few enough round trips to need no renewal.

use std::num::NonZeroU32;
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use leasehold::store::Store;
use leasehold::{Fence, Property, clock};
use leasehold_core::{Claim, Enter, Place, Provided, Record, SessionId, Terms};
use tokio::time::timeout;

use super::episode::{Stop, long_keep};
use crate::fixtures::{key, share, sleep_until};

/// A store may reserve fewer tokens than requested once they run ahead of its clock, which takes
/// many large reservations at once.
const RESERVATIONS: usize = 32;
const RESERVATION_SIZE: NonZeroU32 = NonZeroU32::new(8192).unwrap();

#[derive(Debug, Clone, Copy)]
enum Kind {
    Reserve,
    Notify,
    ReplaceLive,
    ReplaceExpired,
}

/// Runs the drills that the store supports, and returns the first violation.
pub(super) async fn run_all(store: &dyn Store, prefix: &str, terms: &Terms) -> Option<String> {
    let guarantees = store.guarantees();
    let kinds = [
        (Kind::Reserve, guarantees.reserves),
        (Kind::Notify, guarantees.has(Property::Wakes)),
        (Kind::ReplaceLive, guarantees.has(Property::Records)),
        (Kind::ReplaceExpired, guarantees.has(Property::Records)),
    ];
    let supported = kinds.into_iter().filter(|(_, is_supported)| *is_supported);
    let outcomes = join_all(supported.map(|(kind, _)| run(store, prefix, terms, kind))).await;
    outcomes.into_iter().find_map(|outcome| match outcome {
        Err(Stop::Violation(why)) => Some(why),
        Ok(()) | Err(Stop::Failed) => None,
    })
}

async fn run(store: &dyn Store, prefix: &str, terms: &Terms, kind: Kind) -> Result<(), Stop> {
    let session = &store.open(terms).await?;
    let drill = Drill { store, session, key: format!("{prefix}/{kind:?}"), ttl: terms.ttl };
    let outcome = match kind {
        Kind::Reserve => drill.reserve().await,
        Kind::Notify => drill.notify().await,
        Kind::ReplaceLive => drill.replace_record(false).await,
        Kind::ReplaceExpired => drill.replace_record(true).await,
    };
    // If this fails, the session expires.
    let _ = timeout(terms.ttl, store.close(session)).await;
    outcome
}

struct Drill<'a> {
    store: &'a dyn Store,
    session: &'a SessionId,
    key: String,
    ttl: Duration,
}

impl Drill<'_> {
    fn claim(&self) -> Claim {
        share(&self.key, 1, 1)
    }

    async fn acquire(&self, claim: &Claim) -> Result<Fence, Stop> {
        match self.store.enter(self.session, claim, Enter::Try).await? {
            Place::Held(fence) => Ok(fence),
            _ => Err(Stop::Failed),
        }
    }

    /// Reserved tokens must lie between the holder's token and the next holder's.
    async fn reserve(&self) -> Result<(), Stop> {
        let (store, session, held) = (self.store, self.session, self.claim());
        let before = self.acquire(&held).await?;
        let reserving = (0..RESERVATIONS).map(|_| store.reserve(session, &held, RESERVATION_SIZE));
        let reserved = try_join_all(reserving).await?;
        store.leave(session, &held).await?;
        let after = self.acquire(&self.claim()).await?;
        for fences in reserved.into_iter().flatten() {
            check_increase(before, fences.first)?;
            check_increase(fences.last(), after)?;
        }
        Ok(())
    }

    /// A notification must carry the token that the store has granted.
    async fn notify(&self) -> Result<(), Stop> {
        let (store, session, held, next) = (self.store, self.session, self.claim(), self.claim());
        let before = self.acquire(&held).await?;
        store.enter(session, &next, Enter::Wait).await?;
        store.leave(session, &held).await?;
        let notified = timeout(self.ttl / 4, store.changed(session, &next)).await;
        let Place::Held(fence) = store.enter(session, &next, Enter::Stay).await? else {
            return Ok(());
        };
        if let Ok(Ok(Some(Place::Held(announced)))) = notified
            && announced != fence
        {
            let why = format!("a waiter was told a wrong token: {announced} instead of {fence}");
            return Err(why.into());
        }
        Ok(check_increase(before, fence)?)
    }

    /// A new record must not inherit the expiry of the one that it replaces. An expired record is
    /// replaced in the way that an idempotency key is reused.
    async fn replace_record(&self, is_expired: bool) -> Result<(), Stop> {
        let record = |value: &[u8], keep| Record::new(value, keep).expect("it is within bounds");
        let (old, new) = (record(b"old", Record::MIN_KEEP), record(b"new", long_keep(self.ttl)));
        let claim = || self.claim().unless_recorded(is_expired && self.store.guarantees().seals);
        self.complete(&claim(), &old).await?;
        let expiry = clock::now() + Record::MIN_KEEP * 5 / 4;
        if is_expired {
            sleep_until(expiry).await;
        }
        self.complete(&claim(), &new).await?;
        sleep_until(expiry).await;
        let found = self.store.read(&key(&self.key)).await?.written;
        if found.is_none_or(|found| *found.value != *new.value()) {
            return Err("a record expired with the one that it replaced".to_owned().into());
        }
        Ok(())
    }

    /// Acquires the key, writes its record and releases it.
    async fn complete(&self, claim: &Claim, record: &Record) -> Result<(), Stop> {
        let (store, session) = (self.store, self.session);
        self.acquire(claim).await?;
        let is_written = if store.guarantees().seals {
            store.seal(session, claim, record).await?
        } else {
            let is_written =
                store.write(&claim.key, Provided::Held(session, claim), record).await?;
            store.leave(session, claim).await?;
            is_written
        };
        is_written.then_some(()).ok_or(Stop::Failed)
    }
}

fn check_increase(last: Fence, next: Fence) -> Result<(), String> {
    if next <= last {
        return Err(format!("a fencing token did not increase: {next} came after {last}"));
    }
    Ok(())
}
