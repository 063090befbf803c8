//! Releases claims (waiting or held lock requests) and closes sessions, retrying until the store
//! has definitely forgotten them.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use leasehold_core::{Claim, ClaimId, Key, Left, Record, SessionId};
use leasehold_store::error::{Error, Result};
use leasehold_store::random;
use leasehold_store::store::LeaseScope;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use super::concurrency::as_one_budget_unit;
use super::reporter::report;
use super::{Entry, Shared};
use crate::{clock, metrics};

/// Retry delays scale with the TTL, but the first is capped: most failures are brief, and a long
/// TTL should not keep a key blocked.
pub(super) const MAX_FIRST_RETRY_DELAY: Duration = Duration::from_millis(500);
pub(super) const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);
pub(super) const SHUTDOWN_TIME_PER_CLAIM: Duration = Duration::from_micros(200);
/// A store can release this many claims in one round of requests. Larger sessions use `close_many`.
pub(super) const MANY_CLAIMS_THRESHOLD: usize = 32;
/// How many claims `repeat_release` handles at once, keeping the latest. Every acquisition that is
/// cancelled during a request adds one, so a long-lived client needs a limit.
const MAX_SUSPECT_CLAIMS: u64 = 10_000;

/// Abandoned claims whose release is not yet confirmed, by key.
///
/// A task may drop a guard and immediately request the same key while the store still has the old
/// claim. The store would then reject a try-lock or a claim with a different limit, and queue any
/// other claim.
#[derive(Debug, Default)]
pub(super) struct AbandonedClaims {
    /// Each token is cancelled after the first release attempt, and becomes `None` if that attempt
    /// failed. Claims are ordered to keep simulations deterministic.
    by_key: Mutex<HashMap<Key, BTreeMap<ClaimId, Option<CancellationToken>>>>,
}

impl AbandonedClaims {
    pub(super) fn add(&self, claim: &Claim, attempted: CancellationToken) {
        self.by_key.lock().entry(claim.key.clone()).or_default().insert(claim.id, Some(attempted));
    }

    fn record_attempt(&self, claim: &Claim, is_gone: bool) {
        let mut by_key = self.by_key.lock();
        let Some(claims) = by_key.get_mut(&claim.key) else { return };
        let attempted = if is_gone {
            claims.remove(&claim.id).flatten()
        } else {
            claims.get_mut(&claim.id).and_then(Option::take)
        };
        if claims.is_empty() {
            by_key.remove(&claim.key);
        }
        // Cancelling wakes tasks, so unlock first.
        drop(by_key);
        if let Some(attempted) = attempted {
            attempted.cancel();
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_key.lock().is_empty()
    }

    pub(super) fn len(&self) -> usize {
        self.by_key.lock().values().map(BTreeMap::len).sum()
    }

    pub(super) fn first_key(&self) -> Option<Key> {
        self.by_key.lock().keys().min().cloned()
    }

    pub(super) fn has(&self, key: &Key) -> bool {
        self.by_key.lock().contains_key(key)
    }

    /// Waits for the first release attempt of each claim currently listed under `keys`, and returns
    /// `false` if one failed. Later claims are not awaited, because on a busy key they never stop.
    pub(super) async fn wait_until_released(&self, keys: &[&Key]) -> bool {
        let attempts: Vec<CancellationToken> = {
            let by_key = self.by_key.lock();
            let claims = keys.iter().filter_map(|key| by_key.get(*key));
            claims.flat_map(BTreeMap::values).flatten().cloned().collect()
        };
        for attempted in attempts {
            attempted.cancelled().await;
        }
        let by_key = self.by_key.lock();
        let mut claims = keys.iter().filter_map(|key| by_key.get(*key)).flat_map(BTreeMap::values);
        claims.all(Option::is_some)
    }
}

impl Shared {
    /// Sends a release request once a permit is available. The timeout starts after the permit.
    pub(super) async fn send_release(
        &self,
        attempt: &'static str,
        leaving: impl Future<Output = Result<Left>>,
    ) -> Result<Left> {
        let request = async {
            let permit = self.leaving.permit_until(&self.ended).await;
            let left = self.with_short_timeout(attempt, leaving).await;
            if let (Some(permit), Ok(_)) = (&permit, &left) {
                self.leaving.record_response(permit);
            }
            left
        };
        as_one_budget_unit(request).await
    }

    pub(super) fn time_to_close(&self) -> Duration {
        SHUTDOWN_TIMEOUT.max(self.state.lock().closes_by.since(clock::now()))
    }
}

/// Releases a claim at its deadline, since the holder may work until then. The client no longer
/// renews the claim, but the store may still have it and extend it along with the session.
pub(super) async fn leave_at_deadline(shared: Arc<Shared>, entry: Arc<Entry>) {
    if entry.max_hold_lost_at() <= clock::now()
        && let Some(record) = entry.take_overrun()
    {
        write_last(&shared, &entry, &record).await;
    }
    clock::sleep_until(entry.deadline()).await;
    leave(shared, entry).await;
}

pub(super) async fn write_and_leave(shared: Arc<Shared>, entry: Arc<Entry>, record: Record) {
    write_last(&shared, &entry, &record).await;
    leave(shared, entry).await;
}

async fn write_last(shared: &Shared, entry: &Entry, record: &Record) {
    let writing = shared.store.write(&entry.claim.key, entry.provided_held(), record);
    if let Err(error) = shared.with_short_timeout("write the record of", writing).await {
        let key = entry.claim.key.clone();
        report(move || {
            tracing::debug!(
                %error,
                ?key,
                "could not write the last record"
            );
        });
    }
}

pub(super) async fn close(shared: &Shared, session: &SessionId) -> Result<()> {
    let limit = shared.time_to_close();
    shared.with_timeout(limit, "close the session", shared.store.close(session)).await
}

/// Closes a session that has many claims, one of them on `key`. The store may need a request per
/// claim and reports no progress, so this waits as long as it responds to reads of `key`, up to the
/// TTL.
pub(super) async fn close_many(shared: &Shared, session: &SessionId, key: &Key) -> Result<()> {
    let began = clock::now();
    let limit = began + shared.time_to_close();
    let closing = async {
        let mut backoff = random::retries();
        loop {
            match metrics::request("close the session", shared.store.close(session)).await {
                Err(error) if error.is_transient() && clock::now() < limit => {}
                closed => return closed,
            }
            tokio::time::sleep(backoff.next_wait()).await;
        }
    };
    let silence = async {
        clock::sleep_until(limit).await;
        while clock::now() < began + shared.settings.timing.ttl() {
            shared.state.lock().closes_by = clock::now() + SHUTDOWN_TIMEOUT * 2;
            if shared
                .with_timeout(SHUTDOWN_TIMEOUT, "inspect", shared.store.head(key, 1))
                .await
                .is_err()
            {
                break;
            }
            tokio::time::sleep(SHUTDOWN_TIMEOUT / 2).await;
        }
        Err(shared.timeout_error(clock::now().since(began), "close the session"))
    };
    tokio::select! {
        biased;
        closed = closing => closed,
        silent = silence => silent,
    }
}

/// Closes an unused session as soon as the store responds. Until then, its claims may block any
/// client, including this one.
///
/// The store handle keeps local state for a session until it is closed, even after it expires, and
/// for a waiting claim until it is released. This therefore also releases `claim`, and retries
/// throughout an outage until both the client has shut down and the session has expired.
pub(crate) async fn close_later(shared: Arc<Shared>, session: SessionId, claim: Option<Claim>) {
    let timing = &shared.settings.timing;
    let (ttl, lapsed) = (timing.ttl(), clock::now() + timing.ttl() + timing.drift());
    let mut backoff = random::backoff(((ttl / 64).min(MAX_FIRST_RETRY_DELAY), ttl / 4));
    loop {
        let limit = shared.cleanup_timeout(lapsed);
        let leaving = async {
            let Some(claim) = &claim else { return Ok(()) };
            let left = shared.store.leave(&session, claim);
            shared.with_timeout(limit, "release", left).await.map(drop)
        };
        let closing = shared.with_timeout(limit, "close the session", shared.store.close(&session));
        let (left, closed) = futures::join!(leaving, closing);
        let transient =
            [left, closed].into_iter().filter_map(Result::err).find(Error::is_transient);
        let Some(error) = transient else { return };
        report(move || {
            tracing::debug!(
                %error,
                "could not close an unused session, retrying"
            );
        });
        if shared.ended.is_cancelled() && lapsed <= clock::now() {
            return;
        }
        tokio::time::sleep(backoff.next_wait()).await;
    }
}

pub(super) async fn leave(shared: Arc<Shared>, entry: Arc<Entry>) {
    let timing = &shared.settings.timing;
    let (ttl, expires_at) = (timing.ttl(), clock::now() + timing.ttl() + timing.drift());
    let mut backoff = random::backoff(((ttl / 64).min(MAX_FIRST_RETRY_DELAY), ttl / 4));
    let shares_lease = shared.store.guarantees().lease == LeaseScope::Session;
    // A request whose response was lost may still reach the store, and with a per-session lease its
    // claim would last as long as the session. Release such a claim repeatedly for one TTL, and
    // then less often in `repeat_release`. That TTL starts at the store's first response, because a
    // paused server may handle the old request after the first `leave`.
    let suspect = shares_lease && entry.is_suspect();
    let mut responding_since = None;
    let mut traced = entry.trace_release();
    loop {
        if let Some(release) = &mut traced {
            release.record_attempt();
        }
        let leaving = shared.store.leave(&entry.session, &entry.claim);
        let left = shared.send_release("release the lock on", leaving).await;
        let pause: Duration = backoff.next_wait();
        let next = clock::now() + pause;
        // Until a release succeeds, the claim lasts as long as its lease.
        let has_lapsed = next >= expires_at && !(shares_lease && shared.is_open(&entry.session));
        shared.abandoned.record_attempt(&entry.claim, left.is_ok() || has_lapsed);
        if let Err(error) = left {
            let key = entry.claim.key.clone();
            report(move || {
                tracing::debug!(
                    %error,
                    ?key,
                    "could not release the lock, retrying"
                );
            });
            responding_since = None;
            if has_lapsed {
                return;
            }
        } else if !suspect {
            return;
        } else if next >= *responding_since.get_or_insert_with(clock::now) + ttl {
            tokio::spawn(repeat_release(shared, entry.session.clone(), entry.claim.clone()));
            return;
        }
        tokio::time::sleep(pause).await;
    }
}

/// Releases a claim repeatedly for as long as its session is renewed, because nothing limits how
/// late an unanswered `enter` can run: a stalled PostgreSQL backend runs it whenever it resumes.
///
/// The interval is an eighth of the claim's age, so a late request blocks its key for at most a
/// quarter of the TTL or an eighth of its own delay, whichever is longer. A day costs about 60
/// requests.
async fn repeat_release(shared: Arc<Shared>, session: SessionId, claim: Claim) {
    let (ttl, began) = (shared.settings.timing.ttl(), clock::now());
    let number = shared.suspects.fetch_add(1, Ordering::Relaxed);
    let repeating = async {
        loop {
            tokio::time::sleep((ttl + clock::now().since(began)) / 8).await;
            let is_recent = shared.suspects.load(Ordering::Relaxed) - number <= MAX_SUSPECT_CLAIMS;
            if !is_recent || !shared.is_open(&session) {
                return;
            }
            let leaving = shared.store.leave(&session, &claim);
            let _ = shared.send_release("release the lock on", leaving).await;
        }
    };
    shared.ended.run_until_cancelled(repeating).await;
}

#[cfg(test)]
mod tests {
    use std::task::Poll;

    use futures::poll;
    use leasehold_core::Note;

    use super::*;

    /// On a busy key, waiting for later releases too would make a try-lock time out.
    #[tokio::test]
    async fn try_lock_does_not_wait_for_later_releases() {
        let (abandoned, key) = (AbandonedClaims::default(), Key::new("k").unwrap());
        let claim = |id| Claim::exclusive(ClaimId::from_random(id), key.clone(), Note::default());
        let [first, later] = [[1; 16], [2; 16]].map(claim);
        abandoned.add(&first, CancellationToken::new());
        let keys = [&key];
        let mut waiting = Box::pin(abandoned.wait_until_released(&keys));
        assert!(poll!(&mut waiting).is_pending());
        abandoned.add(&later, CancellationToken::new());
        abandoned.record_attempt(&first, true);
        assert_eq!(poll!(&mut waiting), Poll::Ready(true));
    }
}
