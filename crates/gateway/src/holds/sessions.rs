//! Tracks this gateway's claims. Each has a session, which costs the store handle a subscription,
//! watch or connection, and the server a row or lease.
//!
//! The gateway is not notified when a claim expires or is released at another gateway. `reaper.rs`
//! therefore sweeps all claims whenever their number has grown by half, and new claims wait if it
//! falls behind. At any request rate, this keeps the tracked claims below about twice the live
//! ones.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use leasehold::metrics::DetachedMetrics;
use leasehold::store::{ClaimId, LeaseScope};
use leasehold::{Claimed, Client, Grant, HoldState, Job, Moment, clock};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use crate::holds::leases::Leases;
use crate::holds::log::HoldLog;
use crate::holds::tracked::TrackedClaim;
use crate::problem::{Kind, Problem};
use crate::trouble::soon;

/// A hung server must not delay the keys on other servers.
pub(crate) const PATIENCE: Duration = Duration::from_secs(1);
const RECENT: usize = 4096;

const LAPSED: &str = "not renewed in time";
const REFUSED: &str = "it had ended before its renewal";

#[derive(Debug)]
pub(crate) struct Sessions {
    pub(crate) client: Client,
    pub(crate) metrics: DetachedMetrics,
    pub(crate) log: HoldLog,
    leases: Leases,
    most: usize,
    /// The minimum growth that triggers a sweep, and the reaper's concurrency.
    pub(crate) few: usize,
    pub(crate) state: Mutex<SessionsState>,
    pub(crate) wake: Notify,
    /// The number of full sweeps completed.
    pub(crate) swept: watch::Sender<u64>,
}

#[derive(Debug, Default)]
pub(crate) struct SessionsState {
    pub(crate) claims: HashMap<ClaimId, TrackedClaim>,
    asking: usize,
    /// The number of claims that survived the last full sweep, lowered as claims finish here.
    pub(crate) living: usize,
    /// The number of queue entries that this sweep read, including other clients' claims.
    pub(crate) read: usize,
    /// The number of full sweeps started.
    pub(crate) sweeps: u64,
    /// Whether the reaper has no claims and is sleeping until woken.
    pub(crate) is_sweep_idle: bool,
    pub(crate) is_sweep_wanted: bool,
    /// Until this time, a full gateway rejects claims without sweeping, because the last sweep
    /// freed nothing.
    pub(crate) full_until: Option<Moment>,
    /// Two generations of claims that were released or counted as lost.
    ended: [HashSet<ClaimId>; 2],
}

impl SessionsState {
    /// Records that a claim has finished. Returns `false` if that was already recorded.
    fn note_end(&mut self, claim: &ClaimId) -> bool {
        let [newer, older] = &mut self.ended;
        if newer.len() >= RECENT {
            *older = std::mem::take(newer);
        }
        !older.contains(claim) && newer.insert(*claim)
    }

    pub(crate) fn remove(&mut self, claim: &ClaimId) -> Option<TrackedClaim> {
        let known = self.claims.remove(claim);
        self.living = self.living.min(self.claims.len());
        known
    }
}

pub(crate) struct Admission<'a>(&'a Sessions);

impl Drop for Admission<'_> {
    fn drop(&mut self) {
        self.0.state.lock().asking -= 1;
    }
}

impl Sessions {
    pub(crate) fn new(client: Client, metrics: DetachedMetrics, most: usize) -> Arc<Self> {
        // By default, ZooKeeper allows 60 connections per address.
        let few = if client.store().guarantees().connects_sessions { 6 } else { 256 };
        let (state, wake, swept) = (Mutex::default(), Notify::new(), watch::Sender::new(0));
        let (log, leases) = (HoldLog::default(), Leases::default());
        Arc::new(Self { client, metrics, log, leases, most, few, state, wake, swept })
    }

    /// The growth in claims since the last full sweep, in steps. A step is proportional to a
    /// sweep's cost, so the amortized cost per claim is constant.
    pub(crate) fn growth(&self, state: &SessionsState) -> usize {
        let step = self.few.max(state.living.max(state.read) / 2);
        state.claims.len().saturating_sub(state.living) / step
    }

    pub(crate) const fn is_full(&self, state: &SessionsState, known: usize) -> bool {
        known + state.asking >= self.most
    }

    pub(crate) async fn claim(
        &self,
        claiming: impl Future<Output = leasehold::Result<Claimed>>,
    ) -> Result<Claimed, Problem> {
        let _admission = self.admit().await?;
        let claimed = claiming.await?;
        self.remember(&claimed, true);
        Ok(claimed)
    }

    /// Reserves capacity for a new claim until the result is dropped.
    pub(crate) async fn admit(&self) -> Result<Admission<'_>, Problem> {
        if let Some(sweep) = self.sweep_to_wait_for() {
            let mut swept = self.swept.subscribe();
            let waiting = swept.wait_for(|ended| *ended >= sweep);
            let _ = tokio::time::timeout(PATIENCE * 2, waiting).await;
        }
        let mut state = self.state.lock();
        if self.is_full(&state, state.claims.len()) {
            let detail = format!(
                "this gateway has reached its limit of {} holds and queue positions. Use another \
                 gateway, retry after a release, or raise --max-holds",
                self.most
            );
            return Err(Problem::new(Kind::Overloaded, detail));
        }
        state.asking += 1;
        Ok(Admission(self))
    }

    /// If a new claim must wait for a sweep, requests one and returns its number.
    fn sweep_to_wait_for(&self) -> Option<u64> {
        let mut state = self.state.lock();
        let may_make_room = self.is_full(&state, state.claims.len())
            && state.full_until.is_none_or(|until| until <= clock::now());
        (may_make_room || self.growth(&state) >= 2).then(|| {
            state.is_sweep_wanted = true;
            self.wake.notify_one();
            state.sweeps + 1
        })
    }

    fn change<T>(
        &self,
        grant: &Grant,
        may_end: bool,
        change: impl FnOnce(&mut TrackedClaim, Moment) -> T,
    ) -> T {
        let (mut state, now) = (self.state.lock(), clock::now());
        let known = state.claims.entry(*grant.claim_id());
        let changed = change(known.or_insert_with(|| TrackedClaim::new(grant, may_end, now)), now);
        if std::mem::take(&mut state.is_sweep_idle) || self.growth(&state) >= 1 {
            self.wake.notify_one();
        }
        changed
    }

    /// Records the result of a claim. `is_new` is true if this gateway opened its session.
    pub(crate) fn remember(&self, claimed: &Claimed, is_new: bool) {
        let (Claimed::Held(grant, until) | Claimed::Waiting(grant, until, _)) = claimed else {
            return;
        };
        self.change(grant, is_new || self.has_mere_names(), |known, now| {
            known.grant = grant.clone();
            if grant.is_place() {
                known.has_waited = true;
            } else {
                known.holds(*until, now);
                known.measured.get_or_insert_with(|| self.metrics.held(grant.key()));
            }
        });
    }

    /// Tracks a queue position before its wait resumes. It may come from another gateway, and if
    /// the caller disconnects, the store handle would have a claim for which no result is ever
    /// recorded.
    ///
    /// Returns the position, including the start of its wait if this gateway knows it.
    pub(crate) fn go_on(&self, place: Grant) -> Grant {
        let known = self.change(&place, self.has_mere_names(), |known, _| {
            known.has_waited = true;
            known.grant.clone()
        });
        if known.token() == place.token() { known } else { place }
    }

    /// Adds the note to a grant parsed from a token, if this gateway made the grant.
    pub(crate) fn as_granted(&self, read: Grant) -> Grant {
        let known = self.state.lock().claims.get(read.claim_id()).map(|known| known.grant.clone());
        known
            .filter(|known| known.key() == read.key() && known.token() == read.token())
            .unwrap_or(read)
    }

    pub(crate) fn lease_of(&self, holder: &leasehold::Party) -> Option<Duration> {
        let ttl = self.state.lock().claims.get(&holder.claim?).map(|known| known.grant.ttl());
        self.leases.note(holder, ttl)
    }

    /// With per-claim leases, closing a session cannot affect another process's claims.
    pub(crate) fn has_mere_names(&self) -> bool {
        self.client.store().guarantees().lease == LeaseScope::Claim
    }

    pub(crate) fn renewed(&self, grant: &Grant, deadline: Moment) {
        // Tokens from early versions do not include the TTL.
        if grant.acts_for().is_zero() {
            return;
        }
        let margin = self.change(grant, false, |known, now| {
            let margin = known.margin(now);
            known.holds(deadline, now);
            margin
        });
        if let Some(margin) = margin {
            self.metrics.renewed(margin);
        }
    }

    pub(crate) fn refused(&self, grant: &Grant) {
        let mut state = self.state.lock();
        let known = state.claims.get(grant.claim_id());
        let has_lapsed = known.is_some_and(|known| known.has_lapsed(clock::now()));
        if state.note_end(grant.claim_id()) {
            self.metrics.lost(grant.key(), if has_lapsed { LAPSED } else { REFUSED });
        }
    }

    /// Records that the store no longer had a claim at the time `asked`.
    pub(crate) fn gone(&self, claim: &ClaimId, asked: Moment) {
        let mut state = self.state.lock();
        let Some(known) = state.claims.get_mut(claim) else { return };
        let has_lapsed = known.measured.take().is_some() && known.has_lapsed(asked);
        let key = known.grant.key().clone();
        if !known.grant.is_place() {
            let how = if known.has_lapsed(asked) { HoldState::Died } else { HoldState::Ended };
            self.client.note_end(&key, claim, how);
        }
        if has_lapsed {
            self.log.ended_alone("lapse", claim);
        }
        self.log.ended(claim);
        if has_lapsed && state.note_end(claim) {
            self.metrics.lost(&key, LAPSED);
        }
    }

    /// Closes the session of a claim that finished here, in the background.
    pub(crate) fn end(self: &Arc<Self>, claim: &ClaimId) {
        let mut state = self.state.lock();
        state.note_end(claim);
        self.log.ended_alone("release", claim);
        if let Some(TrackedClaim { grant, may_end: true, .. }) = state.remove(claim) {
            let sessions = Arc::clone(self);
            tokio::spawn(async move {
                if soon(sessions.client.end(&grant)).await.is_err() {
                    // The session will expire, but the store handle still tracks it. Let the reaper
                    // close it once the store recovers.
                    sessions.change(&grant, true, |_, _| ());
                }
            });
        }
    }
}

/// Marks a job's run as abandoned. Otherwise it would be recorded as a crash.
async fn give_up_run(client: &Client, grant: &Grant) {
    if let (Ok(lock), Some(fence)) = (client.mutex(grant.key().clone()), grant.fence()) {
        let ending = Job::end_detached(&lock, grant, fence, None, None);
        if let Err(error) = soon(ending).await {
            tracing::debug!(%error, "could not abandon a run that never started");
        }
    }
}

/// Guards a new claim whose token the caller has not received. If the caller disconnects or a later
/// step fails, dropping this releases the claim, which no one else could do.
pub(crate) struct Unanswered<'a> {
    sessions: &'a Arc<Sessions>,
    grant: Option<Grant>,
    /// Whether the claim may have started a job's run.
    pub(crate) has_run: bool,
}

impl<'a> Unanswered<'a> {
    pub(crate) fn new(sessions: &'a Arc<Sessions>, grant: &Grant) -> Self {
        Self { sessions, grant: Some(grant.clone()), has_run: false }
    }

    pub(crate) fn answered(mut self) {
        self.grant = None;
    }
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        if let Some(grant) = self.grant.take() {
            let (sessions, has_run) = (Arc::clone(self.sessions), self.has_run);
            tokio::spawn(async move {
                if has_run {
                    give_up_run(&sessions.client, &grant).await;
                }
                sessions.client.note_end(grant.key(), grant.claim_id(), HoldState::Released);
                sessions.end(grant.claim_id());
            });
        }
    }
}
