//! Requests for single-claim (*sole*) sessions, which the claim's first request opens and its
//! release closes. This saves two requests per lock. The rules are in [`leasehold_core::sole`].

use leasehold_core::table::NoEntry;
use leasehold_core::{Claim, Enter, Terms};

use super::Postgres;
use super::holds::SessionUuid;
use super::wire::{BatchedClaim, Entered, Failure, checks_record};

impl Postgres {
    /// Requests the lock for a single-claim session. Only the first request joins the queue,
    /// because a delayed later one could rejoin it after a release through another gateway.
    pub(super) async fn enter_sole(
        &self,
        session: SessionUuid,
        claim: &Claim,
        enter: Enter,
    ) -> Result<Entered, Failure> {
        let terms = self.sole.lock().begin(&session.session(), claim.id);
        if let Some(terms) = terms {
            return self.begin_sole(session, claim, enter, &terms).await;
        }
        let was_in_doubt = self.sole.lock().is_in_doubt(&session.session());
        self.decide_sole(session).await?;
        match self.wire.enter(session, claim, Enter::Stay).await? {
            // The session was opened, but the request that joins the queue may still be in flight.
            Entered::No(NoEntry::NoClaim) if was_in_doubt => {
                self.wire.close(session).await?;
                Ok(Entered::No(NoEntry::NoSession))
            }
            // An operator removed the claim while it was waiting.
            Entered::No(NoEntry::NoClaim) if enter != Enter::Stay => {
                self.wire.enter(session, claim, enter).await
            }
            Entered::Waiting { .. } if enter == Enter::Try => {
                self.wire.enter(session, claim, enter).await
            }
            entered => Ok(entered),
        }
    }

    async fn begin_sole(
        &self,
        session: SessionUuid,
        claim: &Claim,
        enter: Enter,
        terms: &Terms,
    ) -> Result<Entered, Failure> {
        let in_flight = self.flushed.entering.begin();
        let (checks_record, begins) = (checks_record(claim, enter), Some(terms.clone()));
        let entry = BatchedClaim { session, claim: claim.clone(), checks_record, begins };
        let is_among_many = in_flight.is_among_many && enter != Enter::Stay;
        let response = match self.flushed.enter(&self.wire, entry, is_among_many).await {
            Ok(None) => self.wire.enter_sole(session, claim, enter, terms).await,
            response => response.map(|response| response.map(Entered::from)),
        };
        let has_ended = match &response {
            Ok(entered) => matches!(entered, Some(Entered::Refused(_) | Entered::No(_))),
            Err(failure) => failure.had_no_effect(),
        };
        if has_ended {
            self.sole.lock().ended(&session.session());
        }
        let entered = match response? {
            Some(entered) => Ok(entered),
            None => self.wire.enter(session, claim, enter).await,
        };
        if entered.as_ref().err().is_none_or(Failure::had_no_effect) {
            self.sole.lock().begun(&session.session());
        }
        entered
    }

    /// Resolves an opening request that got no response, so that it cannot open the session later.
    pub(super) async fn decide_sole(&self, session: SessionUuid) -> Result<(), Failure> {
        let id = session.session();
        if self.sole.lock().is_in_doubt(&id) {
            if self.wire.decide_sole(session).await? {
                self.sole.lock().begun(&id);
            } else {
                self.sole.lock().ended(&id);
            }
        }
        Ok(())
    }
}
