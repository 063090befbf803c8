//! Records a client's holds and job runs in the background: each key's history, the store's
//! incidents, and statistics for TTL advice.
//!
//! Acquiring and releasing a lock never wait for it. Callers wait briefly after a job run, at
//! shutdown, and in operator calls that read or change a history.

pub(crate) mod action_log;
pub(crate) mod brief;
pub(crate) mod budget;
pub(crate) mod incident_log;
pub(crate) mod journal;
mod pace;
pub(crate) mod redact;
mod reporter;
pub(crate) mod statistics;
mod store_wide;
pub(crate) mod stored;
mod updates;
pub(crate) mod watch_list;
mod writer;

use std::fmt;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use leasehold_core::{Claim, ClaimId, Fence, Key, Moment, Note, Party, Terms};
use leasehold_store::store::Store;

use self::brief::BriefHolds;
use self::incident_log::StoredIncident;
use self::stored::{HoldState, REFRESH_INTERVALS, StoredHold, StoredRun, id_of};
use self::updates::{HoldReport, PendingUpdates, WRITE_INTERVAL, local};
use self::writer::{Backlog, MAX_PENDING_KEYS, Writer, WriterState};
use crate::clock;
use crate::records::millis;
use crate::session::{Entry, Handle, Hold};
use crate::stores::memory::{ClientState, Disruption};

/// The start of a hold is written after this delay, so that a short hold's start and end share one
/// write.
const START_WRITE_DELAY: Duration = Duration::from_millis(50);
/// Shorter holds have too few renewals for TTL advice.
const MIN_HOLD_FOR_STATISTICS: Duration = Duration::from_secs(10);
/// A client prefetches the history of its first few keys while claiming them, so a process that
/// takes one lock and exits only needs a write, concurrent with its release.
const MAX_READ_AHEAD_KEYS: usize = 8;
const WRITE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a caller waits for a job run to be written. It is shorter than `WRITE_TIMEOUT`, because
/// runs are recorded even for users who did not ask for history.
const RUN_WRITE_TIMEOUT: Duration = Duration::from_secs(1);
/// If a hold ends soon after it starts, its end is written within this time of its start.
pub(crate) const MAX_END_WRITE_LAG: Duration = Duration::from_millis(1250);

/// A recorder shared by one or more clients. On drop, its tasks flush and exit.
pub(crate) struct Recorder(Arc<Writer>, Scope, Arc<BriefHolds>);

impl fmt::Debug for Recorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.1.fmt(f)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    /// Only job runs, which is the default.
    Runs,
    /// Also holds, deadlocks and TTL statistics.
    Everything,
}

impl Recorder {
    pub(crate) fn new(store: Arc<dyn Store>, handles: &[Arc<Handle>], scope: Scope) -> Arc<Self> {
        let writer = Arc::new(Writer::new(store, handles));
        Arc::new(Self(Arc::clone(&writer), scope, BriefHolds::new(writer)))
    }

    pub(crate) fn records_holds(&self) -> bool {
        self.1 == Scope::Everything
    }

    pub(crate) fn on_claim_start(&self, key: &Key) {
        if !self.needs_a_session() {
            self.read_ahead(key);
        }
    }

    /// Whether requests are only cheap while the client has a session open.
    ///
    /// On such a store (`ZooKeeper`), any other request opens a new connection, so the history is
    /// prefetched after the lock is granted instead of before.
    pub(crate) fn needs_a_session(&self) -> bool {
        self.0.store.guarantees().connects_sessions
    }

    fn read_ahead(&self, key: &Key) {
        let mut state = self.0.state.lock();
        let is_early = state.read_ahead < MAX_READ_AHEAD_KEYS;
        state.read_ahead += usize::from(is_early);
        drop(state);
        if is_early {
            self.0.update_backlog(key, false, |backlog| backlog.reads_ahead = true);
        }
    }

    pub(crate) fn granted(self: &Arc<Self>, hold: &Hold, requested_at: Moment) -> RecordedHold {
        let (handle, entry) = (Arc::clone(hold.handle()), Arc::clone(hold.entry()));
        if self.needs_a_session() {
            self.read_ahead(&entry.claim.key);
        }
        let hold =
            started_hold(&entry.claim, Some(hold.fence()), &handle.settings().terms, requested_at);
        self.report(&entry.claim.key, hold.clone(), Some(&entry));
        RecordedHold { recorder: Arc::clone(self), handle, entry, hold: hold.into() }
    }

    pub(crate) fn claimed(
        &self,
        claim: &Claim,
        fence: Option<Fence>,
        terms: &Terms,
        requested_at: Moment,
    ) {
        let hold = started_hold(claim, fence, terms, requested_at);
        if let Some(hold) = self.2.start(&claim.key, hold) {
            self.report(&claim.key, hold, None);
        }
    }

    /// Records the renewal of a detached hold, which has no guard to report on it. A minute's
    /// renewals share one write.
    pub(crate) fn renewed(&self, claim: &Claim, ttl: Duration) {
        self.2.promote(&claim.key);
        let state = self.0.state.lock();
        // Leave half of the backlog for new holds.
        let has_room =
            state.keys.len() < MAX_PENDING_KEYS / 2 || state.keys.contains_key(&claim.key);
        drop(state);
        let (id, now) = (id_of(&claim.id), clock::now());
        let hold =
            StoredHold { id, until: local(now), ttl: Some(millis(ttl)), ..StoredHold::default() };
        let report =
            HoldReport { hold, entry: None, due: now + REFRESH_INTERVALS.0, is_written: false };
        if has_room {
            self.0.update_backlog(&claim.key, false, |backlog| backlog.updates.add_hold(report));
        }
    }

    /// Records that `owner`'s wait for `key` is part of this deadlock cycle.
    pub(crate) fn deadlocked(&self, key: &Key, owner: &str, circle: &[(&Key, &Party)]) {
        let incident = StoredIncident::deadlock(key, owner, circle);
        self.0.shard_of(key).reporter.report(vec![incident.into()]);
    }

    /// Records the end of a detached hold. Its start may have been recorded by a different process,
    /// so the two reports are matched by claim ID.
    pub(crate) fn ended(&self, key: &Key, claim: &ClaimId, state: HoldState) {
        let (id, until) = (id_of(claim), local(clock::now()));
        if state != HoldState::Released || !self.2.release(key, id) {
            self.report(key, StoredHold { id, until, state, ..StoredHold::default() }, None);
        }
    }

    pub(crate) fn broken(&self, key: &Key, holder: &Party, by: &str, reason: &str) {
        let (state, by, reason) = (HoldState::Broken, by.to_owned(), redact::redacted(reason));
        let hold = hold_from_party(holder, local(clock::now()));
        self.report(key, StoredHold { state, by, reason, ..hold }, None);
    }

    pub(crate) fn record_run(&self, key: &Key, run: StoredRun) {
        self.2.promote(key);
        // Delay slightly, so that the release that follows shares the write.
        let due = clock::now() + START_WRITE_DELAY;
        self.0.update_backlog(key, true, |backlog| backlog.updates.add_run(run, due));
        self.0.state.lock().last_run = clock::now();
    }

    /// Writes the runs of `key` now, and briefly waits for one attempt.
    ///
    /// If that fails, the write is retried in the background. Set `is_incident` for an unsuccessful
    /// run, to also wait for the incident log to be written.
    pub(crate) async fn write_run(&self, key: &Key, is_incident: bool) {
        let writes =
            self.0.state.lock().keys.get_mut(key).and_then(|it| it.write_now(RUN_WRITE_TIMEOUT));
        let Some(writes) = writes else { return };
        let (end, reporter) = (clock::now() + RUN_WRITE_TIMEOUT, &self.0.shard_of(key).reporter);
        if is_incident {
            reporter.expedite(end);
        }
        let is_done = |state: &WriterState| {
            state.keys.get(key).is_none_or(|it| it.writes >= writes)
                && (!is_incident || reporter.is_done())
        };
        self.wait_until(end, is_done).await;
    }

    fn report(&self, key: &Key, hold: StoredHold, entry: Option<&Arc<Entry>>) {
        self.2.promote(key);
        let (now, is_end) = (clock::now(), !hold.is_active());
        self.0.update_backlog(key, is_end, |backlog| {
            let due = match (is_end, now < backlog.paid) {
                (true, _) => now,
                (false, false) => now + START_WRITE_DELAY,
                // This key was written recently, so wait longer. On a busy key, most holds then end
                // before the next write, and only need to be written once.
                (false, true) => now + WRITE_INTERVAL,
            };
            let entry = entry.cloned();
            backlog.updates.add_hold(HoldReport { hold, entry, due, is_written: false });
        });
    }

    pub(crate) fn forget(&self, key: &Key) {
        if let Some(backlog) = self.0.state.lock().keys.get_mut(key) {
            backlog.updates = PendingUpdates::default();
        }
    }

    pub(crate) fn has_guards(&self) -> bool {
        self.0.state.lock().keys.values().any(|backlog| backlog.updates.has_a_guard())
    }

    /// Waits until the holds on `key` that have ended so far are written.
    pub(crate) async fn written(&self, key: &Key) {
        if self.2.is_pending(Some(key)) {
            self.2.expedite();
            self.wait_until(clock::now() + WRITE_TIMEOUT, |_| !self.2.is_pending(Some(key))).await;
        }
        let writes = self.0.state.lock().keys.get(key).map(|backlog| {
            backlog.writes + u64::from(backlog.is_writing) + u64::from(backlog.updates.has_an_end())
        });
        let Some(writes) = writes else { return };
        let is_done =
            |state: &WriterState| state.keys.get(key).is_none_or(|it| it.writes >= writes);
        self.wait_until(clock::now() + WRITE_TIMEOUT, is_done).await;
    }

    pub(crate) async fn flush(&self) {
        self.2.flush();
        expedite(&mut self.0.state.lock());
        let reporters = || self.0.shards.iter().map(|shard| &shard.reporter);
        for reporter in reporters() {
            reporter.expedite(clock::now() + WRITE_TIMEOUT);
        }
        let is_done = |state: &WriterState| {
            let is_given_up =
                |it: &Backlog| self.1 == Scope::Runs && it.is_stalled(RUN_WRITE_TIMEOUT);
            state.keys.values().all(|backlog| !backlog.is_urgent() || is_given_up(backlog))
                && !self.2.is_pending(None)
                && reporters().all(|reporter| reporter.is_done())
        };
        // If only runs are recorded, count the timeout from the last run. `write_run` has already
        // waited for a hung write, and shutdown must not wait for it again.
        let end = match self.1 {
            Scope::Runs => self.0.state.lock().last_run + RUN_WRITE_TIMEOUT,
            Scope::Everything => clock::now() + WRITE_TIMEOUT,
        };
        self.wait_until(end, is_done).await;
    }

    async fn wait_until(&self, end: Moment, is_done: impl Fn(&WriterState) -> bool) {
        loop {
            let mut progress = pin!(self.0.progress.notified());
            progress.as_mut().enable();
            if is_done(&self.0.state.lock()) {
                return;
            }
            if tokio::time::timeout(end.since(clock::now()), progress).await.is_err() {
                return;
            }
        }
    }
}

impl ClientState for Recorder {
    fn disrupt(&self, disruption: Disruption) {
        if disruption == Disruption::Reset {
            self.0.discard_all();
        }
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        self.2.flush();
        let mut state = self.0.state.lock();
        state.has_ended = true;
        expedite(&mut state);
        drop(state);
        for shard in &self.0.shards {
            shard.reporter.end();
        }
    }
}

fn expedite(state: &mut WriterState) {
    let now = clock::now();
    for backlog in state.keys.values_mut() {
        let writes = u64::from(backlog.is_writing) + u64::from(backlog.updates.expedite(now));
        backlog.urgent_writes = backlog.writes + writes;
        backlog.wake.notify_one();
    }
}

fn started_hold(
    claim: &Claim,
    fence: Option<Fence>,
    terms: &Terms,
    requested_at: Moment,
) -> StoredHold {
    let now = clock::now();
    StoredHold {
        id: id_of(&claim.id),
        fence: fence.map(Fence::get),
        owner: terms.owner.as_str().to_owned(),
        ttl: Some(millis(terms.ttl)),
        note: claim.note.as_str().to_owned(),
        share: Some((claim.units(), claim.limit())).filter(|(_, limit)| *limit > 1),
        began: Some(local(now)),
        waited: Some(millis(now.since(requested_at))),
        until: local(now),
        ..StoredHold::default()
    }
}

pub(crate) fn hold_from_party(holder: &Party, now: u64) -> StoredHold {
    StoredHold {
        id: holder.claim.as_ref().map(id_of).unwrap_or_default(),
        fence: holder.fence.map(Fence::get),
        owner: holder.owner.as_str().to_owned(),
        note: holder.note.as_str().to_owned(),
        share: Some((holder.units, holder.limit)).filter(|(_, limit)| *limit > 1),
        began: Some(now.saturating_sub(holder.age.map(millis).unwrap_or_default())),
        until: now,
        ..StoredHold::default()
    }
}

/// Tracks a guard's hold, and records its end on drop.
#[derive(Debug)]
pub(crate) struct RecordedHold {
    recorder: Arc<Recorder>,
    handle: Arc<Handle>,
    entry: Arc<Entry>,
    hold: parking_lot::Mutex<StoredHold>,
}

impl RecordedHold {
    pub(crate) fn set_note(&self, note: &Note) {
        let mut hold = self.hold.lock();
        note.as_str().clone_into(&mut hold.note);
        self.report(&hold);
    }

    /// Records the end of the hold. The write runs concurrently with the release.
    pub(crate) fn end(&self) {
        let (mut hold, now) = (self.hold.lock(), clock::now());
        if !hold.is_active() {
            return;
        }
        hold.state = if self.entry.is_valid(now) { HoldState::Released } else { HoldState::Lost };
        (hold.until, hold.ttl) = (local(now.min(self.entry.deadline())), None);
        let length =
            Duration::from_millis(local(now).saturating_sub(hold.began.unwrap_or_default()));
        if length >= MIN_HOLD_FOR_STATISTICS {
            let seen = statistics::for_hold(&self.handle, length);
            let key = &self.entry.claim.key;
            self.recorder
                .0
                .update_backlog(key, true, |backlog| backlog.updates.add_experience(&seen));
        }
        self.report(&hold);
    }

    /// Records that the release found the hold already lost.
    pub(crate) fn was_lost(&self) {
        let mut hold = self.hold.lock();
        if std::mem::replace(&mut hold.state, HoldState::Lost) != HoldState::Lost {
            self.report(&hold);
        }
    }

    pub(crate) fn detach(&self) {
        let mut hold = self.hold.lock();
        self.recorder.0.update_backlog(&self.entry.claim.key, false, |backlog| {
            backlog.updates.detach(&hold, clock::now());
        });
        // Makes the drop a no-op.
        hold.state = HoldState::Ended;
    }

    fn report(&self, hold: &StoredHold) {
        self.recorder.report(&self.entry.claim.key, hold.clone(), Some(&self.entry));
    }
}

impl Drop for RecordedHold {
    fn drop(&mut self) {
        self.end();
    }
}
