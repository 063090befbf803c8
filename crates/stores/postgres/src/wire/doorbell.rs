//! Waits for a grant on an advisory lock (the doorbell), so that the release needs no `NOTIFY`. See
//! `doorbell.sql`.

use std::sync::Arc;

use leasehold_core::{Claim, Place};

use super::failure::{Failure, FailureExt as _};
use super::link::{ServerLink, Wire};
use super::params::{Id, Param};
use super::shortcuts::AWAIT_TURN;
use super::told::{fence, get};
use crate::holds::SessionUuid;

struct Occupied(Arc<ServerLink>);

impl Drop for Occupied {
    fn drop(&mut self) {
        *self.0.at_door.lock() = None;
    }
}

impl Wire {
    /// Starts waiting for the claim's doorbell, unless that would delay other responses or
    /// notifications on the control connection. The grant is delivered to the mailbox even if the
    /// caller cancels, because no notification may be sent for it.
    pub(in super::super) fn go_to_door(self: &Arc<Self>, session: SessionUuid, claim: &Claim) {
        let Some(link) = self.made_link() else { return };
        let is_alone = self.inbox.mailbox.expected() == 1
            && link.control.unanswered() == 0
            && !link.queues.is_busy(claim.key.as_str());
        let mut at_door = link.at_door.lock();
        if !is_alone || link.is_pooled() || at_door.is_some() {
            return;
        }
        *at_door = Some(claim.id);
        drop(at_door);
        let (wire, occupied, claim) = (Arc::clone(self), Occupied(link), claim.clone());
        let tell = self.inbox.mailbox.tell_later(claim.id);
        tokio::spawn(async move {
            let granted = wire.await_turn(&occupied.0, session, &claim).await;
            let is_retired = occupied.0.is_retired();
            drop(occupied);
            match granted {
                Ok(None) => {}
                Ok(place) if !is_retired => tell(place),
                _ => tell(None),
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
        let row = rows.first().ok_or_else(Failure::strange_answer)?;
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
        *link.at_door.lock() = Some(own);
        let mut waiting = Box::pin(link.control.run("SELECT 1"));
        assert!(futures::poll!(&mut waiting).is_pending());
        assert!(Arc::ptr_eq(&link.for_claim(own).await, &link.control));
        assert!(Arc::ptr_eq(&link.claims().await, &link.control));
        let mut another = Box::pin(link.for_claim(other));
        assert!(futures::poll!(&mut another).is_pending(), "it dials");
    }
}
