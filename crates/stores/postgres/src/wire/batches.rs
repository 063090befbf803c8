//! The batches of a busy handle (`batches.sql`).

use std::sync::Arc;

use leasehold_core::{Claim, Fence};
use leasehold_store::batch::{BatchAnswers, Batches};
use tokio_postgres::Row;

use super::failure::{Failure, FailureExt as _, Sign};
use super::link::Wire;
use super::params::{Id, Param};
use super::told::{fence, get};
use crate::holds::SessionUuid;

/// A batch waits for no lock. So it belongs to no key whose statements wait for each other.
pub(super) const NO_KEY: &str = "";

/// The most requests in a batch. Other clients wait for the rows of their keys until the commit.
pub(super) const MOST: usize = 64;

type ClaimInSession = (SessionUuid, Claim);

/// The batches of a handle.
#[derive(Debug)]
pub(in super::super) struct PostgresBatches {
    pub(in super::super) entering: Batches<ClaimInSession, Fence, Sign>,
    pub(in super::super) leaving: Batches<ClaimInSession, (), Sign>,
}

impl PostgresBatches {
    pub(in super::super) fn new() -> Self {
        Self {
            entering: Batches::in_turns_behind_backlog(MOST),
            leaving: Batches::in_turns_behind_backlog(MOST),
        }
    }

    /// Asks for a key without claims. With `None`, the claim has to ask alone.
    pub(in super::super) async fn enter(
        &self,
        wire: &Arc<Wire>,
        session: SessionUuid,
        claim: &Claim,
    ) -> Result<Option<Fence>, Failure> {
        let own = Arc::clone(wire);
        let send = |claims| enter_each(own, claims);
        wire.in_one_life(self.entering.ask(claim.id, (session, claim.clone()), send)).await
    }

    /// Releases a hold that nobody waits for. With `false`, the claim has to leave alone.
    pub(in super::super) async fn leave(
        &self,
        wire: &Arc<Wire>,
        session: SessionUuid,
        claim: &Claim,
    ) -> Result<bool, Failure> {
        let own = Arc::clone(wire);
        let send = |claims| leave_each(own, claims);
        let asking = self.leaving.ask(claim.id, (session, claim.clone()), send);
        Ok(wire.in_one_life(asking).await?.is_some())
    }
}

async fn enter_each(wire: Arc<Wire>, claims: Vec<ClaimInSession>) -> BatchAnswers<Fence, Sign> {
    let (sessions, ids, keys) = names(&claims);
    let each = claims.iter().map(|(_, claim)| claim);
    let units: Vec<_> = each.clone().map(|claim| i64::from(claim.units())).collect();
    let limits: Vec<_> = each.clone().map(|claim| i64::from(claim.limit())).collect();
    let notes: Vec<_> = each.map(|claim| claim.note.as_str()).collect();
    let params: [&dyn Param; 6] = [&sessions, &ids, &keys, &units, &limits, &notes];
    let sql = "SELECT served, drawn FROM leasehold.enter_each($1, $2, $3, $4, $5, $6)";
    let row = wire.row(NO_KEY, sql, &params).await?;
    served(&row, claims.len(), fence(get(&row, 1)?)?)
}

async fn leave_each(wire: Arc<Wire>, claims: Vec<ClaimInSession>) -> BatchAnswers<(), Sign> {
    let (sessions, ids, keys) = names(&claims);
    let sql = "SELECT leasehold.leave_each($1, $2, $3)";
    served(&wire.row(NO_KEY, sql, &[&sessions, &ids, &keys]).await?, claims.len(), ())
}

/// The sessions, the ids and the keys of the claims.
fn names(claims: &[ClaimInSession]) -> (Vec<Id>, Vec<Id>, Vec<&str>) {
    claims
        .iter()
        .map(|(session, claim)| (Id(session.0), Id(claim.id), claim.key.as_str()))
        .collect()
}

/// `answer` for each of `count` claims that was served.
pub(super) fn served<A: Copy>(row: &Row, count: usize, answer: A) -> BatchAnswers<A, Sign> {
    numbered(count, get::<Vec<i64>>(row, 0)?.into_iter().map(|nth| (nth, answer)))
}

/// Puts answers in the order of the `count` claims, whose numbers begin at 1.
pub(super) fn numbered<A: Clone>(
    count: usize,
    given: impl IntoIterator<Item = (i64, A)>,
) -> BatchAnswers<A, Sign> {
    let mut answers = vec![None; count];
    for (nth, answer) in given {
        let at = usize::try_from(nth).ok().and_then(|nth| nth.checked_sub(1));
        *at.and_then(|at| answers.get_mut(at)).ok_or_else(Failure::strange_answer)? = Some(answer);
    }
    Ok(answers)
}
