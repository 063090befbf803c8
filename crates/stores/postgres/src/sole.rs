//! The requests of a session with a sole claim, by the rules of [`leasehold_core::sole`].

use leasehold_core::table::NoEntry;
use leasehold_core::{Claim, Enter, Terms};

use super::Postgres;
use super::holds::SessionUuid;
use super::wire::{Entered, Failure, GroupEntry, heeds_record};

impl Postgres {
    /// Enters the sole claim of a session. Only its first request joins the line. If another one
    /// arrived late, it would join again after a release at another gateway.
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
            // The session was only opened, and the request that joins may still arrive.
            Entered::No(NoEntry::NoClaim) if was_in_doubt => {
                self.wire.close(session).await?;
                Ok(Entered::No(NoEntry::NoSession))
            }
            // An operator has ended the claim while it waited.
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
        let under_way = self.flushed.entering.begin();
        let (heeds_record, begins) = (heeds_record(claim, enter), Some(terms.clone()));
        let entry = GroupEntry { session, claim: claim.clone(), heeds_record, begins };
        let is_among_many = under_way.is_among_many && enter != Enter::Stay;
        let answer = match self.flushed.enter(&self.wire, entry, is_among_many).await {
            Ok(None) => self.wire.enter_sole(session, claim, enter, terms).await,
            answer => answer.map(|answer| answer.map(Entered::from)),
        };
        let has_ended = match &answer {
            Ok(entered) => matches!(entered, Some(Entered::Refused(_) | Entered::No(_))),
            Err(failure) => failure.had_no_effect(),
        };
        if has_ended {
            self.sole.lock().ended(&session.session());
        }
        let entered = match answer? {
            Some(entered) => Ok(entered),
            None => self.wire.enter(session, claim, enter).await,
        };
        if entered.as_ref().err().is_none_or(Failure::had_no_effect) {
            self.sole.lock().begun(&session.session());
        }
        entered
    }

    /// Makes sure that a first request without an answer does not begin the session later.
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
