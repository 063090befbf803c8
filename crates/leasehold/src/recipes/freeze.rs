//! A freeze keeps new holders from a key.
//!
//! A freeze is a claim in a session of its own, whose TTL is the length of the freeze and which
//! nobody renews. So every release of leasehold waits for it, and no lock has to ask about it.

use std::fmt;
use std::time::Duration;

use leasehold_core::duration::exact;
use leasehold_core::line::Share;
use leasehold_core::{Claim, Enter, Key, Line, Note, Party, Place, SessionId, Terms, Timing};
use leasehold_store::error::{ErrorKind, Result};

use crate::client::Client;
use crate::clock;
use crate::lock::Lock;

const ATTEMPT: &str = "freeze";

/// The size of the longest reason, in bytes. It is a part of a note.
const MAX_REASON: usize = 1000;

/// How long a freeze waits for one waiter to join the queue again, and for all of them.
const REJOINING: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(6));
/// The pause between two looks at the queue. A waiter may join twice, so the last look is repeated.
const LOOK: Duration = Duration::from_millis(20);
const CALM_LOOKS: u32 = 10;

/// A freeze that has begun.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Frozen {
    /// The holders that had the key before. They go on until they release it.
    pub holders: Vec<Party>,
}

impl Client {
    /// Keeps new holders from `key` for `length`, or until [`Client::unfreeze`]. Present holders go
    /// on, and present waiters wait behind the freeze. It needs no living process. Waiters see `by`
    /// and `reason`. A second freeze replaces the first. See [the guide](crate::guide::deploy).
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Unsupported`] if the store cannot keep a freeze. [`ErrorKind::Invalid`] for a
    /// length above [`Timing::MAX_FREEZE`]. After trouble with the store, repeat the call.
    pub async fn freeze(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
        by: &str,
        reason: &str,
        length: Duration,
    ) -> Result<Frozen> {
        let lock = self.mutex(key)?;
        if reason.trim().is_empty() || reason.len() > MAX_REASON {
            let detail =
                format!("give a reason of at most {MAX_REASON} bytes, for waiters to read");
            return Err(lock.error(ErrorKind::Invalid, ATTEMPT, detail));
        }
        let lock = lock.note(&[Party::FREEZE_NOTE, reason].concat())?;
        let (handle, guarantees) = (lock.handle(), self.store().guarantees());
        if !guarantees.freezes {
            let detail = "this store cannot keep a request in its queue without a living process; \
                          use another store";
            return Err(lock.error(ErrorKind::Unsupported, ATTEMPT, detail));
        }
        if !(guarantees.min_ttl..=Timing::MAX_FREEZE).contains(&length) {
            let [least, most] = [guarantees.min_ttl, Timing::MAX_FREEZE].map(exact);
            let detail = format!("a freeze lasts for {least} to {most}, not {}", exact(length));
            return Err(lock.error(ErrorKind::Invalid, ATTEMPT, detail));
        }
        let owner = Note::new(&[Party::FREEZE_OWNER, by].concat())
            .map_err(|error| lock.error(ErrorKind::Invalid, ATTEMPT, error.to_string()))?;
        self.release_idle(lock.key().clone()).await?;
        // All claims of a key must agree on its limit.
        let line = line_of(&lock).await?;
        let limit = line.holders.iter().chain(&line.waiters).next().map_or(1, |party| party.limit);
        let claim = handle.claim(&lock.sharing(Share { units: limit, limit }).wanted())?;
        let terms = Terms { ttl: length, owner, detached: true };
        let session = handle.shared.answered(ATTEMPT, handle.store().open(&terms)).await?;
        let ahead = match go_ahead(&lock, &session, &claim).await {
            Ok(ahead) => ahead,
            Err(error) => {
                // If this fails too, `unfreeze` finds the claim.
                let leaving = handle.store().leave(&session, &claim);
                let _ = handle.shared.answered(ATTEMPT, leaving).await;
                return Err(error.about(lock.key()));
            }
        };
        let holders = replace_older(&lock, &claim).await?;
        restore_order(&lock, &claim, ahead).await?;
        Ok(Frozen { holders })
    }

    /// Ends the freeze of `key`. Returns whether it had one.
    ///
    /// # Errors
    ///
    /// If the store cannot be reached or refuses.
    pub async fn unfreeze(&self, key: impl TryInto<Key, Error: fmt::Display>) -> Result<bool> {
        let lock = self.mutex(key)?;
        let Line { holders, waiters, .. } = line_of(&lock).await?;
        let mut has_ended = false;
        for freeze in holders.iter().chain(&waiters).filter(|party| party.is_freeze()) {
            has_ended |= revoke(&lock, freeze).await?;
        }
        Ok(has_ended)
    }
}

/// Joins the queue, and ends the waiters ahead. Their clients join again. Returns these waiters.
///
/// The last waiter is ended first, because its end lets nobody else in. A waiter that is granted the
/// key meanwhile is a holder like any other.
async fn go_ahead(lock: &Lock, session: &SessionId, freeze: &Claim) -> Result<Vec<Party>> {
    let entering = lock.handle().store().enter(session, freeze, Enter::Wait);
    if let Place::Refused(_) = lock.handle().shared.answered(ATTEMPT, entering).await? {
        return Err(not_kept(lock));
    }
    let (ahead, _) = around(lock, freeze, line_of(lock).await?)?.unwrap_or_default();
    let mut ended = Vec::new();
    for waiter in ahead.into_iter().rev().filter(|waiter| !waiter.is_freeze()) {
        if revoke_waiter(lock, &waiter).await? {
            ended.push(waiter);
        }
    }
    ended.reverse();
    Ok(ended)
}

/// Ends the freezes ahead of this one, and returns the other holders.
async fn replace_older(lock: &Lock, freeze: &Claim) -> Result<Vec<Party>> {
    let line = line_of(lock).await?;
    let others = line.holders.iter().filter(|holder| holder.claim != Some(freeze.id));
    let (older, holders): (Vec<_>, Vec<_>) = others.cloned().partition(Party::is_freeze);
    let Some((ahead, _)) = around(lock, freeze, line)? else { return Ok(holders) };
    for replaced in ahead.iter().filter(|waiter| waiter.is_freeze()).chain(&older) {
        revoke(lock, replaced).await?;
    }
    Ok(holders)
}

/// The waiters ahead of a freeze, and those behind it. `None` if a newer freeze has replaced it.
fn around(lock: &Lock, freeze: &Claim, line: Line) -> Result<Option<(Vec<Party>, Vec<Party>)>> {
    let is_own = |party: &Party| party.claim == Some(freeze.id);
    if line.holders.iter().any(is_own) {
        return Ok(Some((Vec::new(), line.waiters)));
    }
    match line.waiters.iter().position(is_own) {
        Some(own) => Ok(Some((line.waiters[..own].to_vec(), line.waiters[own + 1..].to_vec()))),
        None if line.holders.iter().chain(&line.waiters).any(Party::is_freeze) => Ok(None),
        None => Err(not_kept(lock)),
    }
}

/// Sends the waiters behind a freeze to the end of the queue, one by one, until they have this order.
/// They have new claims, so they are known by their owners and notes.
async fn restore_order(lock: &Lock, freeze: &Claim, mut order: Vec<Party>) -> Result<()> {
    let (until, mut changed, mut calm) = (clock::now() + REJOINING.1, clock::now(), 0);
    let is_same = |one: &Party, other: &Party| one.owner == other.owner && one.note == other.note;
    while order.len() > 1 && calm < CALM_LOOKS && clock::now() < until {
        tokio::time::sleep(LOOK).await;
        let Some((_, behind)) = around(lock, freeze, line_of(lock).await?)? else { break };
        let (mut sorted, mut others) = (0, Vec::new());
        for waiter in &behind {
            if order.get(sorted).is_some_and(|next| is_same(next, waiter)) {
                sorted += 1;
            } else {
                others.push(waiter);
            }
        }
        calm = if sorted == order.len() { calm + 1 } else { 0 };
        let Some(next) = order.get(sorted) else { continue };
        if let Some(misplaced) = others.into_iter().find(|waiter| is_same(next, waiter)) {
            revoke_waiter(lock, misplaced).await?;
            changed = clock::now();
        } else if clock::now().since(changed) > REJOINING.0 {
            order.remove(sorted);
        }
    }
    Ok(())
}

fn not_kept(lock: &Lock) -> leasehold_store::error::Error {
    let detail = "the queue of the key is full, or the freeze was ended at once; freeze it again";
    lock.error(ErrorKind::Unavailable, ATTEMPT, detail)
}

async fn line_of(lock: &Lock) -> Result<Line> {
    let (handle, key) = (lock.handle(), lock.key());
    let line = handle.shared.answered("inspect", handle.store().inspect(key)).await?;
    line.quarantine.map_or(Ok(line), |left| Err(handle.quarantined(ATTEMPT, left).about(key)))
}

/// The request of another program cannot be ended.
async fn revoke(lock: &Lock, party: &Party) -> Result<bool> {
    let Some(claim) = &party.claim else { return Ok(false) };
    lock.handle().shared.answered(ATTEMPT, lock.handle().store().revoke(lock.key(), claim)).await
}

async fn revoke_waiter(lock: &Lock, party: &Party) -> Result<bool> {
    let Some(claim) = &party.claim else { return Ok(false) };
    let ending = lock.handle().store().revoke_waiter(lock.key(), claim);
    lock.handle().shared.answered(ATTEMPT, ending).await
}
