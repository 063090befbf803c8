//! Lets a waiter block on an advisory lock (the *doorbell*) that the claim ahead of it unlocks on
//! release. Unlike `NOTIFY`, this wakes only one backend. See `doorbell.sql`.

use std::sync::Arc;

use leasehold_core::{Claim, Place};

use super::failure::{Failure, FailureExt as _};
use super::link::{ServerLink, Wire};
use super::params::{Id, Param};
use super::responses::{fence, get};
use super::statements::AWAIT_TURN;
use crate::holds::SessionUuid;

struct DoorbellWaitGuard(Arc<ServerLink>);

impl Drop for DoorbellWaitGuard {
    fn drop(&mut self) {
        *self.0.doorbell_waiter.lock() = None;
    }
}

impl Wire {
    /// Starts waiting for the claim's doorbell, unless that would delay other responses or
    /// notifications on the control connection. The grant is delivered to the mailbox even if the
    /// caller cancels, because no notification may be sent for it.
    pub(in super::super) fn wait_on_doorbell(
        self: &Arc<Self>,
        session: SessionUuid,
        claim: &Claim,
    ) {
        let Some(link) = self.current_link() else { return };
        let is_alone = self.inbox.mailbox.expected() == 1
            && link.control.pending_count() == 0
            && !link.queues.is_busy(claim.key.as_str());
        let mut doorbell_waiter = link.doorbell_waiter.lock();
        if !is_alone || link.is_pooled() || doorbell_waiter.is_some() {
            return;
        }
        *doorbell_waiter = Some(claim.id);
        drop(doorbell_waiter);
        let (wire, guard, claim) = (Arc::clone(self), DoorbellWaitGuard(link), claim.clone());
        let notify = self.inbox.mailbox.tell_later(claim.id);
        tokio::spawn(async move {
            let granted = wire.await_turn(&guard.0, session, &claim).await;
            let is_retired = guard.0.is_retired();
            drop(guard);
            match granted {
                Ok(None) => {}
                Ok(place) if !is_retired => notify(place),
                _ => notify(None),
            }
        });
    }

    async fn await_turn(
        &self,
        link: &ServerLink,
        session: SessionUuid,
        claim: &Claim,
    ) -> Result<Option<Place>, Failure> {
        let key = claim.key.as_str();
        let params: [&dyn Param; 3] = [&Id(session.0), &Id(claim.id), &key];
        // If this blocks on the key's row, the claim is simply sent again, so no other connection
        // is needed.
        let rows = self.send(&link.control, AWAIT_TURN, &params).await?;
        let row = rows.first().ok_or_else(Failure::invalid_response)?;
        get::<Option<i64>>(row, 0)?.map(|drawn| fence(drawn).map(Place::Held)).transpose()
    }
}

#[cfg(test)]
mod tests {
    use leasehold_core::ClaimId;
    use leasehold_testbed::Postgres;

    use super::*;
    use crate::config::Config;

    /// A process with one lock must not open a second connection just because its own release or
    /// history write overlaps its doorbell wait.
    #[tokio::test]
    async fn only_another_claim_makes_a_connection_beside_the_door() {
        let server = Postgres::start();
        let config = Config::parse(&format!("{}?timeout=3600", server.url()), None).unwrap();
        let wire = Wire::new(config, Arc::default(), Arc::default(), "secret");
        let link = wire.link().await.unwrap();
        let [own, other] = [1, 2].map(|id| ClaimId::from_random([id; 16]));
        *link.doorbell_waiter.lock() = Some(own);
        let mut waiting = Box::pin(link.control.run("SELECT 1"));
        assert!(futures::poll!(&mut waiting).is_pending());
        assert!(Arc::ptr_eq(&link.for_claim(own).await, &link.control));
        assert!(Arc::ptr_eq(&link.claims().await, &link.control));
        let mut another = Box::pin(link.for_claim(other));
        assert!(futures::poll!(&mut another).is_pending(), "it dials");
    }
}
