//! The batches of a busy handle: one script takes many free mutexes, and another one releases many
//! mutexes that nobody waits for.

use std::sync::Arc;

use leasehold_core::{Claim, ClaimId, Fence, Key};

use super::keys;
use super::servers::Servers;
use super::session::SessionTerms;
use super::wire::{Failure, Sign, answers, scripts};
use crate::stores::batch::{BatchAnswers, Batches};

/// The batches of a handle.
#[derive(Debug, Default)]
pub(super) struct RedisBatches {
    pub(super) entering: Batches<(SessionTerms, Claim), Fence, Sign>,
    pub(super) leaving: Batches<(ClaimId, Key), (), Sign>,
}

impl RedisBatches {
    /// Asks for a free mutex. With `None`, the claim has to ask alone.
    pub(super) async fn enter(
        &self,
        servers: &Arc<Servers>,
        terms: &SessionTerms,
        claim: &Claim,
    ) -> Result<Option<Fence>, Failure> {
        if !suits(servers, claim) {
            return Ok(None);
        }
        let servers = Arc::clone(servers);
        let send = |claims| enter_each(servers, claims);
        self.entering.ask(claim.id, (terms.clone(), claim.clone()), send).await
    }

    /// Releases a mutex that nobody waits for. With `false`, the claim has to leave alone.
    pub(super) async fn leave(
        &self,
        servers: &Arc<Servers>,
        claim: &Claim,
    ) -> Result<bool, Failure> {
        if !suits(servers, claim) {
            return Ok(false);
        }
        let servers = Arc::clone(servers);
        let send = |claims| leave_each(servers, claims);
        Ok(self.leaving.ask(claim.id, (claim.id, claim.key.clone()), send).await?.is_some())
    }
}

/// Only a mutex holds without standing in line. In a cluster, a script has the keys of one slot.
fn suits(servers: &Servers, claim: &Claim) -> bool {
    claim.limit() == 1 && matches!(servers, Servers::One(_))
}

async fn enter_each(
    servers: Arc<Servers>,
    claims: Vec<(SessionTerms, Claim)>,
) -> BatchAnswers<Fence, Sign> {
    let each = || claims.iter().map(|(_, claim)| &claim.key);
    let beside = |kind| each().map(move |key| keys::name_beside(key, kind));
    let names = each().map(|key| key.as_str().to_owned());
    let names: Vec<_> = names.chain(beside("meta")).chain(beside("line")).collect();
    let mut arguments = Vec::with_capacity(4 * claims.len());
    for (terms, claim) in &claims {
        let memory = terms.memory().as_millis().to_string();
        let tail = keys::tail(terms.channel(), terms.owner(), &claim.note);
        arguments.extend([claim.id.to_hex(), terms.millis(), memory, tail]);
    }
    let answer = servers.request(&names[0], async |visit| {
        let enter = (&*scripts::ENTER_EACH, &names[..], &arguments[..]);
        let read = |answer| answers::entered_each(answer, claims.len());
        visit.run_for_certain(enter, read, |fences| fences.iter().any(Option::is_some)).await
    });
    answer.await
}

async fn leave_each(servers: Arc<Servers>, claims: Vec<(ClaimId, Key)>) -> BatchAnswers<(), Sign> {
    let names = claims.iter().map(|(_, key)| key.as_str().to_owned());
    let memories = claims.iter().map(|(_, key)| keys::name_beside(key, "meta"));
    let names: Vec<_> = names.chain(memories).collect();
    let tokens: Vec<_> = claims.iter().map(|(claim, _)| claim.to_hex()).collect();
    let answer = servers
        .request(&names[0], async |visit| visit.run(&scripts::LEAVE_EACH, &names, &tokens).await);
    let released = answers::flags(answer.await?, claims.len())?;
    Ok(released.into_iter().map(|is_released| is_released.then_some(())).collect())
}
