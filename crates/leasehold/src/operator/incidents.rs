//! Reads a store's *incidents*: holds and job runs that ended abnormally, and deadlocks. Also sets
//! the history's size limit.
//!
//! Most come from the incident log. A crashed holder cannot log anything, so the keys on the
//! recorder's watch list are also checked for dead holders.

use std::time::Duration;

use futures::future::try_join_all;
use futures::{StreamExt as _, stream};
use leasehold_core::Key;
use leasehold_store::error::{ErrorKind, Result};

use crate::client::Client;
use crate::job::{JobStatus, PastRun, RunState, display_failure_reason};
use crate::key_list::Listing;
use crate::operator::history::{HistorySnapshot, ensure_history};
use crate::recorder::action_log::{self, OperatorAction};
use crate::recorder::incident_log::{self, IncidentKind, LogChange, StoredIncident};
use crate::recorder::stored::{self, HOLD_RETENTION_MS, StoredHold};
use crate::recorder::{budget, watch_list};
use crate::session::Handle;

/// The CLI matches this wording in gateway responses.
/// The gap of a store that is younger than the requested period.
pub const RECORDING_STARTED: &str = "incident recording started later";
const NOTHING_RECORDED: &str = "no client has recorded anything in this store";
const MAX_CONCURRENT_READS: usize = 16;
/// The CLI also matches this wording in gateway responses.
/// The gap that clients without history leave.
pub const UNRECORDED: &str = "some job runs may not have been recorded, because a client has history \
                          turned off or could not write it";

/// The holds and job runs that ended abnormally, across all keys. Times are durations since 1970,
/// on the store's clock if it has one.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Incidents {
    /// When the incidents were read.
    pub now: Duration,
    /// The start of the time range that the list covers.
    pub since: Duration,
    /// The incidents, oldest first.
    pub list: Vec<Incident>,
    /// The operator actions, oldest first. A `forget` deletes its key's earlier incidents.
    pub actions: Vec<OperatorAction>,
    /// Actions up to this time may be missing, because they were dropped to make room for others.
    pub actions_dropped_until: Option<Duration>,
    /// The storage used by history.
    pub budget: HistoryBudget,
    /// Incidents may be missing up to each of these times, for the given reason.
    pub(crate) gaps: Vec<(Duration, &'static str)>,
    /// When incident recording first started.
    pub(crate) began: Option<Duration>,
}

/// The storage for all history in a store, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct HistoryBudget {
    /// The estimated current size.
    pub used: u64,
    /// The size limit.
    pub limit: u64,
}

/// A hold or job run that ended abnormally, or a deadlock. Truncated strings end with `…`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Incident {
    /// The kind of incident.
    pub kind: IncidentKind,
    /// The key. For a deadlock, one of the keys being waited for.
    pub key: String,
    /// The holder, the runner, or the waiter that detected the deadlock.
    pub owner: String,
    /// The latest time at which it may have happened.
    pub at: Duration,
    /// The earliest time at which it may have happened. This is only before `at` if no client
    /// observed the end of the hold.
    pub after: Duration,
    /// The exit code of a failed run, if a program was run and exited.
    pub code: Option<i32>,
    /// The signal number, if a signal killed a failed run's program.
    pub signal: Option<i32>,
    /// Why a run failed: see [`Run::failure_reason`](crate::Run::failure_reason).
    pub failure_reason: Option<String>,
    /// The operator that broke the hold.
    pub broken_by: Option<String>,
    /// The reason that the operator gave.
    pub reason: Option<String>,
    /// The first eight keys in a deadlock cycle. Each is paired with its holder, which was waiting
    /// for the next key.
    pub circle: Vec<(String, String)>,
    /// How many earlier incidents with the same key and kind were only counted, to save space.
    pub earlier: u64,
    /// When the first of the `earlier` incidents happened, or `at` if there are none.
    pub first: Duration,
}

impl From<StoredIncident> for Incident {
    fn from(stored: StoredIncident) -> Self {
        let text = |text: String| Some(text).filter(|text| !text.is_empty());
        let (earlier, first) = stored.earlier.unwrap_or((0, stored.at));
        let is_failure = stored.kind == IncidentKind::Failed;
        Self {
            failure_reason: display_failure_reason(&stored.reason, stored.code, stored.signal)
                .filter(|_| is_failure),
            kind: stored.kind,
            key: stored.key,
            owner: stored.owner,
            at: Duration::from_millis(stored.at),
            after: Duration::from_millis(stored.seen.unwrap_or(stored.at).min(stored.at)),
            code: stored.code,
            signal: stored.signal,
            broken_by: text(stored.by),
            reason: text(stored.reason).filter(|_| !is_failure),
            circle: stored.circle,
            earlier,
            first: Duration::from_millis(first),
        }
    }
}

impl Incident {
    /// Builds the incident for a run that ended abnormally. `later` contains the subsequent runs.
    fn of_run(job: &JobStatus, run: &PastRun, later: &[PastRun]) -> Option<Self> {
        let kind = match run.state {
            RunState::Failed => IncidentKind::Failed,
            RunState::Interrupted => IncidentKind::Interrupted,
            RunState::Died => IncidentKind::Died,
            _ => return None,
        };
        let next = later.iter().find(|run| run.state != RunState::Missed).map(|run| run.started);
        let at = run.ended.or(next).unwrap_or(job.now);
        Some(Self {
            kind,
            key: job.key.to_string(),
            owner: run.owner.clone(),
            at,
            after: run.ended.unwrap_or(run.started),
            code: run.code,
            signal: run.signal,
            failure_reason: run.failure_reason.clone(),
            broken_by: None,
            reason: None,
            circle: Vec::new(),
            earlier: 0,
            first: at,
        })
    }

    /// Whether this incident describes `run`, or includes it in `earlier`.
    fn covers(&self, run: &Self) -> bool {
        use IncidentKind::{Broken, Died, Lost};
        let is_alike = if run.kind == Died {
            [Died, Lost, Broken].contains(&self.kind)
        } else {
            self.kind == run.kind
        };
        // Allow some slack, because the hold's end and the run's times come from separate readings
        // of the store's clock.
        let slack = if run.kind == Died { Duration::from_secs(1) } else { Duration::ZERO };
        let (from, until) = (self.first.min(self.after), self.at.saturating_add(slack));
        is_alike
            && self.key == run.key
            && from <= run.at.saturating_add(slack)
            && run.after <= until
    }
}

impl Incidents {
    /// The default time range for listing incidents.
    pub const USUAL: Duration = Duration::from_hours(24);

    /// Keeps only the incidents that happened, or may have happened, at or after `time`.
    #[must_use]
    pub fn since(mut self, time: Duration) -> Self {
        self.list.retain(|incident| time <= incident.at);
        self.actions.retain(|action| action.is_during(time, Duration::MAX));
        self.actions_dropped_until = self.actions_dropped_until.filter(|until| time <= *until);
        self.since = self.since.max(time);
        self
    }

    /// Keeps only the incidents in the [default range](Self::USUAL), or since recording started if
    /// that is later. Recording also restarts when a store loses its data. Use [`Incidents::since`]
    /// instead to have the time before that reported as a gap.
    #[must_use]
    pub fn recent(self) -> Self {
        let usual = self.now.saturating_sub(Self::USUAL);
        let mut recent = self.since(usual);
        recent.since = recent.since.max(recent.began.unwrap_or_default().min(recent.now));
        recent
    }

    /// Keeps only the incidents whose key passes `is_wanted`. A deadlock keeps the part of its
    /// cycle whose keys pass.
    #[must_use]
    pub fn of_keys(mut self, is_wanted: impl Fn(&str) -> bool) -> Self {
        self.actions.retain(|action| is_wanted(&action.key));
        self.list.retain_mut(|incident| {
            incident.circle.retain(|(key, _)| is_wanted(key));
            if let Some((key, holder)) =
                incident.circle.first().filter(|_| !is_wanted(&incident.key))
            {
                (incident.key, incident.owner) = (key.clone(), holder.clone());
            }
            is_wanted(&incident.key)
        });
        self
    }

    /// Adds abnormal job runs that have no incident yet. Pass `None` if the jobs could not be read.
    #[doc(hidden)]
    #[must_use]
    pub fn with_jobs(mut self, jobs: Option<&Listing<JobStatus>>) -> Self {
        if jobs.is_none_or(|jobs| !jobs.is_complete()) {
            self.gaps.push((
                Duration::MAX,
                "the job list is incomplete, or you lack permission to read it",
            ));
        }
        // Nothing was recorded, but the store has jobs, so it is not empty and its URL is not
        // misspelled. Its clients have history turned off.
        if self.began.is_none() && jobs.is_some_and(|jobs| !jobs.found.is_empty()) {
            let gaps = self.gaps.iter_mut().filter(|(_, why)| *why == NOTHING_RECORDED);
            gaps.for_each(|(_, why)| *why = UNRECORDED);
        }
        let oldest = self.now.saturating_sub(Duration::from_millis(HOLD_RETENTION_MS));
        let mut unreported = Vec::new();
        for job in jobs.iter().flat_map(|jobs| &jobs.found) {
            self.gaps.extend(job.unrecorded_until.map(|until| (until, UNRECORDED)));
            let runs = job.runs.iter().enumerate();
            let bad = runs.filter_map(|(at, run)| Incident::of_run(job, run, &job.runs[at + 1..]));
            let is_new = |run: &Incident| !self.list.iter().any(|known| known.covers(run));
            unreported.extend(bad.filter(|run| oldest <= run.after && is_new(run)));
        }
        self.now = unreported.iter().map(|run| run.at).fold(self.now, Duration::max);
        self.list.extend(unreported);
        self.list.sort_by_key(|incident| incident.at);
        self
    }

    /// Returns the time since which the record has no gaps. Missing job runs are detected, but
    /// holds that clients did not record are not.
    #[must_use]
    pub fn complete_since(&self) -> Duration {
        self.gaps.iter().map(|(until, _)| *until).max().unwrap_or_default().min(self.now)
    }

    /// Returns the reasons why incidents after [`since`](field@Self::since) may be missing. The
    /// result is empty if the list is complete.
    #[must_use]
    pub fn gaps(&self) -> Vec<&'static str> {
        let gaps = self.gaps.iter().filter(|(until, _)| self.since < *until);
        let future = (self.now < self.since).then_some("this time is in the future");
        let mut gaps: Vec<_> = gaps.map(|(_, why)| *why).chain(future).collect();
        gaps.sort_unstable();
        gaps.dedup();
        gaps
    }
}

/// Reading a store's incidents. See [`ClientBuilder::history`](crate::ClientBuilder::history).
impl Client {
    /// Returns the crashed holders, lost and broken holds, failed runs and deadlocks of the last 30
    /// days, across all keys. Only clients with history enabled report incidents. In case a report
    /// was lost, the result also includes abnormal runs that are still in the [job
    /// list](Client::job_list).
    ///
    /// In addition to the jobs, this reads 14 records and the keys listed in four of them. Those
    /// list only keys that were held for at least a second, so a holder that crashes within its
    /// first second may be missing without a gap being reported. If a holder may have just crashed,
    /// the call waits for about a second.
    ///
    /// ```
    /// # leasehold::doc_test(async {
    /// use leasehold::{Begin, Client, IncidentKind, Schedule};
    /// let client = Client::builder().url("memory:").history(true).build()?;
    /// let job = client.job("migrate", Schedule::version("v42")?)?;
    /// if let Begin::Turn(turn) = job.begin().await? {
    ///     turn.end(false, Some(3)).await?;
    /// }
    /// client.flush_history().await;
    ///
    /// let failure = &client.incidents().await?.list[0];
    /// assert_eq!((failure.kind, failure.code), (IncidentKind::Failed, Some(3)));
    /// # Ok(()) });
    /// ```
    ///
    /// Cancel safe: it only reads.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Unsupported`] if the store does not support records. Also fails if the store or
    /// one of its shards is unreachable or rejects the request.
    pub async fn incidents(&self) -> Result<Incidents> {
        let reported = self.reported_incidents().await?;
        match Box::pin(self.job_list("")).await {
            Err(error) if error.is_transient() => Err(error),
            jobs => Ok(reported.with_jobs(jobs.as_ref().ok())),
        }
    }

    /// Like [`Client::incidents`], but without the jobs, for callers that have already listed them.
    #[doc(hidden)]
    pub async fn reported_incidents(&self) -> Result<Incidents> {
        let shards =
            try_join_all(self.handles().iter().map(|handle| shard_incidents(handle))).await?;
        let (now, since, budget) = (Duration::ZERO, Duration::ZERO, HistoryBudget::default());
        let mut all = Incidents {
            now,
            since,
            list: Vec::new(),
            actions: Vec::new(),
            actions_dropped_until: None,
            budget,
            gaps: Vec::new(),
            began: None,
        };
        for mut shard in shards {
            // A server that became a shard in a move still has the incidents for all keys.
            shard.list.retain(|incident| !all.list.contains(incident));
            shard.actions.retain(|action| !all.actions.contains(action));
            all.actions.extend(shard.actions);
            all.actions_dropped_until = all.actions_dropped_until.max(shard.actions_dropped_until);
            all.now = all.now.max(shard.now);
            all.list.extend(shard.list);
            all.gaps.extend(shard.gaps);
            all.began = all.began.into_iter().chain(shard.began).min();
            all.budget.used = all.budget.used.saturating_add(shard.budget.used);
            all.budget.limit = all.budget.limit.saturating_add(shard.budget.limit);
        }
        all.list.sort_by_key(|incident| incident.at);
        all.actions.sort_by_key(|action| action.at);
        // Each waiter in a deadlock reports it to its own key's shard, so remove the duplicates.
        all.list.dedup_by(|one, other| {
            let is_alike = one.circle.len() == other.circle.len() && one.key != other.key;
            is_alike
                && !one.circle.is_empty()
                && one.circle.iter().all(|link| other.circle.contains(link))
                && one.at.abs_diff(other.at) < Duration::from_mins(1)
        });
        Ok(all)
    }

    /// Sets the total size limit for the store's history, for all clients. The default is 32 MiB
    /// per shard. Existing history is kept until it expires.
    ///
    /// # Cancel safety
    ///
    /// If you drop the future, the limit may or may not have been changed.
    ///
    /// # Errors
    ///
    /// The same as [`Client::incidents`], plus [`ErrorKind::Unavailable`] if concurrent writes keep
    /// conflicting with this one.
    pub async fn set_history_budget(&self, bytes: u64) -> Result<()> {
        const ATTEMPT: &str = "set the history size limit";
        for handle in self.handles() {
            ensure_history(handle, ATTEMPT)?;
            if !budget::set_limit(handle, bytes / self.handles().len() as u64).await? {
                let detail = "other clients kept changing it. Try again";
                return Err(handle.error(ErrorKind::Unavailable, ATTEMPT, detail));
            }
        }
        Ok(())
    }
}

async fn shard_incidents(handle: &Handle) -> Result<Incidents> {
    const ALWAYS: u64 = u64::MAX;
    ensure_history(handle, "read the incidents")?;
    // A client logs a key's incidents before removing it from the watch list, so read the log last.
    let (pages, ledger, actions) = futures::try_join!(
        watch_list::read(handle),
        budget::read(handle),
        action_log::of_shard(handle)
    )?;
    let listed = pages.iter().flat_map(|page| &page.body).flat_map(|page| &page.keys);
    let keys = listed.filter_map(|(key, _)| Key::new(key).ok()).collect();
    let (found, is_partial) = check_watched_keys(handle, keys).await?;
    let stored = incident_log::read(handle).await?;
    let (mut log, now) = (stored.body.unwrap_or_default(), stored.now);
    for change in &found {
        log.apply(change, now);
    }
    let is_corrupt = stored.is_corrupt || pages.iter().any(|page| page.is_corrupt);
    let crowded = pages.iter().flat_map(|page| &page.body).map(|page| page.crowded_until).max();
    let ledger = ledger.body.unwrap_or_default();
    let gaps = [
        (Some(now.saturating_sub(HOLD_RETENTION_MS)), "incidents are kept for 30 days"),
        (ledger.since, RECORDING_STARTED),
        (ledger.since.is_none().then_some(ALWAYS), NOTHING_RECORDED),
        (Some(log.cut), "older incidents did not fit, or could not be written"),
        (Some(ledger.full_until), "the history was full, so crashed holders may be missing"),
        (crowded, "there were too many holds to track, so crashed holders may be missing"),
        (is_corrupt.then_some(ALWAYS), "an incident record is corrupt"),
        (
            is_partial.then_some(ALWAYS),
            "a key's history is corrupt, or you lack permission to read it",
        ),
    ];
    let gaps =
        gaps.into_iter().filter_map(|(until, why)| Some((Duration::from_millis(until?), why)));
    Ok(Incidents {
        now: Duration::from_millis(now),
        since: Duration::ZERO,
        list: log.incidents.into_iter().map(Incident::from).collect(),
        actions: actions.actions,
        actions_dropped_until: actions.dropped_until,
        budget: HistoryBudget { used: ledger.used(now), limit: ledger.limit() },
        gaps: gaps.collect(),
        began: ledger.since.map(Duration::from_millis),
    })
}

/// Returns the incidents in these keys' histories, and whether any history was unreadable.
async fn check_watched_keys(handle: &Handle, mut keys: Vec<Key>) -> Result<(Vec<LogChange>, bool)> {
    let (mut found, mut is_partial) = (Vec::new(), false);
    for is_last in [false, true] {
        let reading = stream::iter(std::mem::take(&mut keys)).map(|key| key_incidents(handle, key));
        let (mut results, mut pause) =
            (reading.buffer_unordered(MAX_CONCURRENT_READS), Duration::ZERO);
        while let Some((key, result)) = results.next().await {
            match result {
                Ok((_, Some(delay))) if !is_last => {
                    pause = pause.max(delay);
                    keys.push(key);
                }
                Ok((changes, _)) => found.extend(changes),
                Err(error) if error.is_transient() => return Err(error),
                Err(_) => is_partial = true,
            }
        }
        tokio::time::sleep(pause).await;
    }
    Ok((found, is_partial))
}

/// Returns a key's incidents, and how long to wait if a hold's end may still be being written.
async fn key_incidents(
    handle: &Handle,
    key: Key,
) -> (Key, Result<(Vec<LogChange>, Option<Duration>)>) {
    let reading = async {
        let (history, _) = stored::read(handle, &key).await?;
        if !history.holds.iter().any(StoredHold::is_active) {
            return Ok((incident_log::changes_for(&key, &history), None));
        }
        let snapshot = HistorySnapshot::take(handle, &key).await?;
        Ok((snapshot.incidents(&key), snapshot.recheck_delay()))
    };
    let result = reading.await;
    (key, result)
}
