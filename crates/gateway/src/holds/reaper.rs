//! Finds claims that expired or were released elsewhere, and closes their sessions.
//!
//! A session is only closed after the store reports that its claim is gone. That is safe because
//! the query is sent after the claim was made, every store responds from its latest data, and a
//! finished claim never returns. During a quarantine, the store may have lost the claim, so its
//! response proves nothing. The sweep never releases a hold, because only the holder knows when its
//! work has stopped.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, StreamExt};
use leasehold::store::{ClaimId, Renewed, Terms};
use leasehold::{Grant, Key, Moment, Note, clock};
use tokio::sync::oneshot;
use tokio::task::JoinSet;

use crate::holds::sessions::{PATIENCE, Sessions};
use crate::trouble::soon;

const TICK: Duration = Duration::from_millis(50);
const PULSE: Duration = Duration::from_millis(250);

type DueClaims = HashMap<Key, Vec<Grant>>;

struct WholeSweep {
    number: u64,
    began: Moment,
    claims: Vec<ClaimId>,
}

/// Runs the reaper and its related background work. Never returns.
pub(crate) async fn sweep(sessions: &Arc<Sessions>) {
    tokio::join!(make_rounds(sessions), stay_connected(sessions), feel_pulse(sessions));
}

async fn make_rounds(sessions: &Arc<Sessions>) {
    // A slow round keeps running alongside later ones.
    let mut rounds = JoinSet::new();
    loop {
        let is_idle = {
            let mut state = sessions.state.lock();
            state.is_sweep_idle = state.claims.is_empty();
            state.is_sweep_idle
        };
        tokio::select! {
            () = sessions.wake.notified() => {}
            () = tokio::time::sleep(TICK), if !is_idle => {}
        }
        while rounds.try_join_next().is_some() {}
        let (due, whole) = choose(sessions);
        let mut read = 0;
        if !due.is_empty() {
            let (sessions, (done, is_done)) = (Arc::clone(sessions), oneshot::channel());
            rounds.spawn(async move { done.send(look_at_all(&sessions, due).await) });
            if let Ok(Ok(parties)) = tokio::time::timeout(PATIENCE, is_done).await {
                read = parties;
            }
        }
        if let Some(whole) = whole {
            finish(sessions, &whole, read);
        }
    }
}

fn choose(sessions: &Sessions) -> (DueClaims, Option<WholeSweep>) {
    let (mut state, now) = (sessions.state.lock(), clock::now());
    let is_whole = std::mem::take(&mut state.is_sweep_wanted) || sessions.growth(&state) >= 1;
    let mut due = DueClaims::new();
    for known in state.claims.values_mut() {
        let is_wanted = is_whole && !known.has_failed;
        if known.look.take_if(|look| is_wanted || *look <= now).is_some() {
            due.entry(known.grant.key().clone()).or_default().push(known.grant.clone());
        }
    }
    let whole = is_whole.then(|| {
        state.sweeps += 1;
        let claims = state.claims.keys().copied().collect();
        WholeSweep { number: state.sweeps, began: now, claims }
    });
    (due, whole)
}

/// Records a full sweep's result, and wakes the new claims that are waiting for it.
fn finish(sessions: &Sessions, whole: &WholeSweep, read: usize) {
    let (mut state, now) = (sessions.state.lock(), clock::now());
    let living = whole.claims.iter().filter(|claim| state.claims.contains_key(claim)).count();
    (state.living, state.read) = (living, read);
    // Rejected callers keep retrying, so limit their sweeps to a tenth of the time.
    let rest = (now.since(whole.began) * 10).max(TICK);
    state.full_until = sessions.is_full(&state, living).then_some(now + rest);
    drop(state);
    sessions.swept.send_replace(whole.number);
}

/// Closes the sessions of the claims that are gone. Returns the number of queue entries read.
async fn look_at_all(sessions: &Sessions, due: DueClaims) -> usize {
    let looks = stream::iter(due).map(|(key, claims)| look(sessions, key, claims));
    let looks: Vec<_> = looks.buffer_unordered(sessions.few).collect().await;
    let read = looks.iter().map(|(read, _)| read).sum();
    let gone: Vec<Grant> = looks.into_iter().flat_map(|(_, gone)| gone).collect();
    stream::iter(gone).for_each_concurrent(sessions.few, |grant| end(sessions, grant)).await;
    read
}

/// Reads a key's queue once for all its claims, which may number thousands. Returns the queue's
/// length and the claims that are gone.
async fn look(sessions: &Sessions, key: Key, mut claims: Vec<Grant>) -> (usize, Vec<Grant>) {
    let (store, asked) = (sessions.client.store(), clock::now());
    let mut line = soon(store.head(&key, sessions.few)).await;
    let is_missing = |head: &leasehold::LineHead, grant: &Grant| {
        let mut parties = head.line.holders.iter().chain(&head.line.waiters);
        !parties.any(|party| party.claim.as_ref() == Some(grant.claim_id()))
    };
    // Only the full queue proves that a claim is gone.
    if line.as_ref().is_ok_and(|head| {
        head.more_holders + head.more_waiters > 0
            && claims.iter().any(|grant| is_missing(head, grant))
    }) {
        line = soon(store.head(&key, usize::MAX)).await;
    }
    let is_complete = line.as_ref().is_ok_and(|head| head.line.quarantine.is_none());
    let living = line.ok().map(|head| {
        let parties = head.line.holders.iter().chain(&head.line.waiters);
        parties.filter_map(|party| Some((party.claim?, party.left))).collect::<HashMap<_, _>>()
    });
    let lapse_delay = store.guarantees().lapse_delay;
    let (mut state, now) = (sessions.state.lock(), clock::now());
    claims.retain(|grant| {
        let Some(known) = state.claims.get_mut(grant.claim_id()) else { return false };
        let found = living.as_ref().and_then(|living| living.get(grant.claim_id()));
        match found {
            Some(left) => known.lives(*left, asked, lapse_delay),
            None if is_complete => return true,
            None => {}
        }
        known.has_failed = found.is_none();
        known.plan(now);
        false
    });
    drop(state);
    for grant in &claims {
        sessions.gone(grant.claim_id(), asked);
    }
    (living.map_or(0, |living| living.len()), claims)
}

/// Removes a finished claim from the store handle, and closes its session.
async fn end(sessions: &Sessions, grant: Grant) {
    let (client, claim) = (&sessions.client, grant.claim_id());
    let known = sessions.state.lock().claims.get(claim).map(|it| (it.may_end, it.has_waited));
    let Some((may_end, has_waited)) = known else { return };
    let ending = async {
        // The handle tracks a queue position until told otherwise. On stores with per-claim leases,
        // it also tracks holds.
        if has_waited || sessions.has_mere_names() {
            let _ = client.forget_claim(&grant).await;
        }
        if may_end { client.end(&grant).await } else { Ok(()) }
    };
    let has_ended = soon(ending).await.is_ok();
    let mut state = sessions.state.lock();
    if has_ended {
        state.remove(claim);
    } else if let Some(known) = state.claims.get_mut(claim) {
        known.has_failed = true;
        known.plan(clock::now());
    }
}

/// Keeps an empty session open on stores that use a connection per session, so that queries can
/// reuse it. Otherwise each query would need a new connection, and a server at its connection limit
/// would reject the sweep and `/readyz`.
async fn stay_connected(sessions: &Sessions) {
    let store = sessions.client.store();
    if !store.guarantees().connects_sessions {
        return;
    }
    // ZooKeeper allows sessions of up to 20 ticks. The first attempt may only discover the tick.
    let ttl = || (store.guarantees().lapse_delay * 10).max(store.guarantees().min_ttl);
    loop {
        let terms = Terms { ttl: ttl(), owner: Note::default(), detached: false };
        let Ok(session) = soon(store.open(&terms)).await else {
            tokio::time::sleep(ttl() / 10).await;
            continue;
        };
        loop {
            tokio::time::sleep(terms.ttl / 3).await;
            if matches!(soon(store.renew(&session, &[])).await, Ok(Renewed::Ended)) {
                break;
            }
        }
    }
}

/// Measures process pauses while the gateway has claims, since they delay renewals.
async fn feel_pulse(sessions: &Sessions) {
    loop {
        let due = clock::now() + PULSE;
        tokio::time::sleep(PULSE).await;
        if !sessions.state.lock().claims.is_empty() {
            sessions.metrics.woke(due);
        }
    }
}

#[cfg(test)]
#[path = "reaper_tests.rs"]
mod tests;
