//! The wait of a detached claim, which begins anew when the number of stored slots changes.

use std::pin::pin;
use std::sync::Arc;

use futures::future::maybe_done;
use leasehold_core::Enter;
use leasehold_core::line::Share;
use leasehold_store::error::{ErrorKind, Result};

use super::claim::{ATTEMPT, Claimed};
use super::short_limit;
use crate::client::Client;
use crate::clock;
use crate::grant::Grant;
use crate::lock::Lock;
use crate::recorder::stored::HoldState;
use crate::session::close_later;
use crate::slot_count::SlotShare;

impl Client {
    /// Claims `lock` for a detached hold, and waits for it until `patience` is ready.
    ///
    /// If the claim still waits then, it keeps its [place](Claimed::Waiting) for the rest of its
    /// lease: by default more than half of the TTL, while the store works. With a TTL above 30
    /// seconds it is 15 seconds on most stores, so that a dead waiter blocks nobody for long. To go
    /// on, call this with the same lock and the grant of the answer as `place`, in this process or in another. A call
    /// with a `place` may be repeated after a lost answer: a claim that holds gets the same fence
    /// again. [`Client::release`] gives a place up.
    ///
    /// A claim that is in line answers as soon as `patience` is ready, whatever the store does.
    /// Before that, the store gets the time for one answer.
    ///
    /// A store without [a queue](crate::Property::Line) has no places.
    /// It answers [`Claimed::Refused`] then.
    ///
    /// After an answer with a grant, this process should [end](Client::end) the session of the
    /// claim once the claim has ended.
    ///
    /// # Cancel safety
    ///
    /// Without a `place`, nobody else knows the claim. If the future is dropped, the claim is given
    /// up in the background. With a `place`, the claim stays for up to a TTL, because its owner may
    /// ask again.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Lost`] if the claim has ended and no newer request has superseded it: begin
    /// again without a `place`. For stored slots, see [`Lock::fail_on_outdated_place`].
    /// [`ErrorKind::Invalid`] if `place` belongs to another lock or TTL. Otherwise as for
    /// [`Lock::lock`], and if the store was in trouble when `patience` was ready. After
    /// [`ErrorKind::Deadlock`] and [`ErrorKind::Superseded`], release the `place`.
    pub async fn claim(
        &self,
        lock: &Lock,
        place: Option<Grant>,
        patience: impl Future<Output = ()>,
    ) -> Result<Claimed> {
        // The rare steps are on the heap, so that thousands of claims that wait stay small.
        let share = match &place {
            Some(place) => Share::from(&place.claim),
            None => Box::pin(lock.with_present_share(Enter::Try)).await?.share(),
        };
        match lock.slot_share(share, place.is_none().then(clock::now)) {
            Some(_) if place.is_some() && !lock.ends_outdated_place => {
                Box::pin(async { self.claim_share(&lock.as_claimed(share), place, patience).await })
                    .await
            }
            Some(wanted) => Box::pin(self.claim_slots(lock, wanted, place, patience)).await,
            None => self.claim_share(lock, place, patience).await,
        }
    }

    async fn claim_slots(
        &self,
        lock: &Lock,
        mut wanted: SlotShare<'_>,
        place: Option<Grant>,
        patience: impl Future<Output = ()>,
    ) -> Result<Claimed> {
        let mut patience = pin!(maybe_done(patience));
        loop {
            let mut changed = wanted.outdated().await;
            if let Some(place) =
                place.as_ref().filter(|it| changed.is_some() && it.key() == lock.key())
            {
                return self.end_place(lock, place).await;
            }
            let until_changed = async {
                if changed.is_none() {
                    changed = tokio::select! {
                        biased;
                        () = &mut patience => None,
                        slots = wanted.changed() => Some(slots),
                    };
                }
            };
            let present = lock.as_claimed(wanted.share);
            let claimed = self.claim_share(&present, place.clone(), until_changed).await;
            let grant = match &claimed {
                Ok(Claimed::Waiting(grant, ..) | Claimed::Held(grant, _)) => Some(grant),
                Err(error) if !error.is_transient() => return claimed,
                Ok(Claimed::Refused(_)) | Err(_) => None,
            };
            let grant = grant.filter(|_| place.is_none()).cloned();
            let mut undelivered = UndeliveredClaim { client: self, lock, grant };
            if changed.is_none() && matches!(claimed, Ok(Claimed::Held(..))) {
                changed = wanted.outdated().await;
            }
            let Some(slots) = changed else {
                undelivered.grant.take();
                return claimed;
            };
            if let Some(place) = &place {
                return self.end_place(lock, place).await;
            }
            wanted.follow(slots)?;
        }
    }

    /// Fails with [`ErrorKind::Lost`], and ends the place if it certainly still waits. Otherwise the
    /// release is left to the caller, which may hold already by the answer to another request.
    async fn end_place(&self, lock: &Lock, place: &Grant) -> Result<Claimed> {
        let store = self.store_of(place);
        if store.guarantees().freezes {
            let ending = store.revoke_waiter(place.key(), &place.claim.id);
            self.answered_within(short_limit(place.ttl()), place, ATTEMPT, ending).await?;
        }
        let detail = "the number of slots has changed. Release the `place`, and retry without it";
        Err(lock.error(ErrorKind::Lost, ATTEMPT, detail))
    }
}

/// A claim whose token no caller has. Dropping it gives the claim up in the background.
struct UndeliveredClaim<'a> {
    client: &'a Client,
    lock: &'a Lock,
    grant: Option<Grant>,
}

impl Drop for UndeliveredClaim<'_> {
    fn drop(&mut self) {
        if let Some(grant) = self.grant.take()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            if let Some(recorder) = self.client.recorder().filter(|_| !grant.is_place) {
                recorder.ended(grant.key(), grant.claim_id(), HoldState::Released);
            }
            let shared = Arc::clone(&self.lock.handle().shared);
            runtime.spawn(close_later(shared, grant.session, Some(grant.claim)));
        }
    }
}
