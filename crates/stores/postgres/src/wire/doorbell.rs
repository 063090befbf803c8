//! Waits for a grant inside a statement, so that the release needs no `NOTIFY` (`doorbell.sql`).

use std::sync::Arc;
use std::sync::atomic::Ordering;

use leasehold_core::{Claim, Place};

use super::link::{ServerLink, Wire};
use super::params::{Id, Param};
use super::shortcuts::AWAIT_TURN;
use super::{Failure, fence, get};
use crate::holds::SessionUuid;

/// The first connection of a link, while a statement waits on it. Claims take another connection.
struct Occupied(Arc<ServerLink>);

impl Drop for Occupied {
    fn drop(&mut self) {
        self.0.is_at_door.store(false, Ordering::Relaxed);
    }
}

impl Wire {
    /// Lets a waiting claim wait for its doorbell, unless this would delay others: the answers and
    /// the messages of the first connection wait meanwhile. The grant goes to the mailbox, also if
    /// the caller gives up, because no message may come for it.
    pub(in super::super) fn go_to_door(self: &Arc<Self>, session: SessionUuid, claim: &Claim) {
        let Some(link) = self.made_link() else { return };
        let is_alone = self.inbox.mailbox.expected() == 1
            && link.control.unanswered() == 0
            && !link.queues.is_busy(claim.key.as_str());
        if !is_alone || link.is_pooled() || link.is_at_door.swap(true, Ordering::Relaxed) {
            return;
        }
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
        let row = self.one(link, &link.control, key, AWAIT_TURN, &params).await?;
        get::<Option<i64>>(&row, 0)?.map(|drawn| fence(drawn).map(Place::Held)).transpose()
    }
}
