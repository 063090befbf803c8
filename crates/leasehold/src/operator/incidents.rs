//! The incidents of all keys, for those who read them: the log, and the dead holders of the watched
//! keys. Also the budget of the history.

use std::time::Duration;

use futures::future::try_join_all;
use futures::{StreamExt as _, stream};
use leasehold_core::Key;
use leasehold_store::error::{ErrorKind, Result};

use crate::client::Client;
use crate::job::{JobStatus, PastRun, RunState, shown_failure};
use crate::key_list::Listing;
use crate::operator::history::{HistoryLook, ensure_history};
use crate::recorder::incident_log::{self, IncidentKind, LogChange, StoredIncident};
use crate::recorder::stored::{self, HOLD_AGE, StoredHold};
use crate::recorder::{budget, watch_list};
use crate::session::Handle;

/// The gap before the first record. The CLI recognizes it in the response of a gateway.
pub(crate) const RECORDING_STARTED: &str = "incident recording started later";
/// How many watched keys are read at the same time.
const AT_ONCE: usize = 16;
/// The CLI also recognizes this wording in the response of a gateway.
const UNRECORDED: &str = "some job runs may not have been recorded, because a client has history \
                          turned off, is older than 0.2.3, or could not write it";

/// The holds and runs of all keys that ended badly. Times are durations since 1970, by the store's
/// clock if it has one.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Incidents {
    /// When they were read.
    pub now: Duration,
    /// The beginning of the time that the list is about.
    pub since: Duration,
    /// The incidents, the oldest first.
    pub list: Vec<Incident>,
    /// The room that the histories take.
    pub budget: HistoryBudget,
    /// The times until which incidents may be missing, each with the reason.
    pub(crate) gaps: Vec<(Duration, &'static str)>,
    /// When the first record of incidents began.
    pub(crate) began: Option<Duration>,
}

/// The room of all histories of a store, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct HistoryBudget {
    /// An estimate of the room that they take.
    pub used: u64,
    /// The room that they may take.
    pub limit: u64,
}

/// A hold or a run that ended badly, or a deadlock. A text that was cut ends with `…`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Incident {
    /// The kind of the incident.
    pub kind: IncidentKind,
    /// The key. In a deadlock, a key that somebody waited for.
    pub key: String,
    /// The holder, the runner, or the waiter that noticed the deadlock.
    pub owner: String,
    /// When it happened, at the latest.
    pub at: Duration,
    /// When it happened, at the earliest. This is before `at` only if nobody saw the end of a hold.
    pub after: Duration,
    /// The exit code of a failed run, if a program was run and exited.
    pub code: Option<i32>,
    /// The number of the signal that killed the program of a failed run.
    pub signal: Option<i32>,
    /// Why a run failed: see [`Run::failure_reason`](crate::Run::failure_reason).
    pub failure_reason: Option<String>,
    /// The operator that broke the hold.
    pub broken_by: Option<String>,
    /// The reason that the operator gave.
    pub reason: Option<String>,
    /// The first eight keys of a deadlock, each with its holder, which waited for the next key.
    pub circle: Vec<(String, String)>,
    /// How many earlier incidents of the same key and kind had no room for their details.
    pub earlier: u64,
    /// When the first of these happened; otherwise `at`.
    pub first: Duration,
}

impl From<StoredIncident> for Incident {
    fn from(stored: StoredIncident) -> Self {
        let text = |text: String| Some(text).filter(|text| !text.is_empty());
        let (earlier, first) = stored.earlier.unwrap_or((0, stored.at));
        let is_failure = stored.kind == IncidentKind::Failed;
        Self {
            failure_reason: shown_failure(&stored.reason, stored.code, stored.signal)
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
    /// The incident of a run that ended badly. `later` has the runs after it.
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

    /// Whether this incident is that of `run`, or counts it.
    fn tells_of(&self, run: &Self) -> bool {
        use IncidentKind::{Broken, Died, Lost};
        let is_alike = if run.kind == Died {
            [Died, Lost, Broken].contains(&self.kind)
        } else {
            self.kind == run.kind
        };
        // The history times the end of a hold by another reading of the store's clock.
        let slack = if run.kind == Died { Duration::from_secs(1) } else { Duration::ZERO };
        let (from, until) = (self.first.min(self.after), self.at.saturating_add(slack));
        is_alike
            && self.key == run.key
            && from <= run.at.saturating_add(slack)
            && run.after <= until
    }
}

impl Incidents {
    /// The time that an operator wants to know about, unless the operator names another one.
    pub const USUAL: Duration = Duration::from_hours(24);

    /// Only the incidents that happened at `time` or later, or may have.
    #[must_use]
    pub fn since(mut self, time: Duration) -> Self {
        self.list.retain(|incident| time <= incident.at);
        self.since = self.since.max(time);
        self
    }

    /// Only the incidents of the [usual](Self::USUAL) time. If the record is younger, the list is
    /// about the time since its beginning. The record of a store that has lost its data is young
    /// too: [`Incidents::since`] calls the time before it unknown.
    #[must_use]
    pub fn recent(self) -> Self {
        let usual = self.now.saturating_sub(Self::USUAL);
        let mut recent = self.since(usual);
        recent.since = recent.since.max(recent.began.unwrap_or_default().min(recent.now));
        recent
    }

    /// Only the incidents of the keys that `is_wanted` accepts. A deadlock keeps the part of its
    /// circle with such keys.
    #[must_use]
    pub fn of_keys(mut self, is_wanted: impl Fn(&str) -> bool) -> Self {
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

    /// Adds the bad runs of all jobs that no incident tells of. `None` if the jobs cannot be read.
    #[doc(hidden)]
    #[must_use]
    pub fn with_jobs(mut self, jobs: Option<&Listing<JobStatus>>) -> Self {
        if jobs.is_none_or(|jobs| !jobs.is_complete()) {
            self.gaps.push((
                Duration::MAX,
                "the job list is incomplete, or you lack permission to read it",
            ));
        }
        let oldest = self.now.saturating_sub(Duration::from_millis(HOLD_AGE));
        let mut unreported = Vec::new();
        for job in jobs.iter().flat_map(|jobs| &jobs.found) {
            self.gaps.extend(job.unrecorded_until.map(|until| (until, UNRECORDED)));
            let runs = job.runs.iter().enumerate();
            let bad = runs.filter_map(|(at, run)| Incident::of_run(job, run, &job.runs[at + 1..]));
            let is_new = |run: &Incident| !self.list.iter().any(|known| known.tells_of(run));
            unreported.extend(bad.filter(|run| oldest <= run.after && is_new(run)));
        }
        self.now = unreported.iter().map(|run| run.at).fold(self.now, Duration::max);
        self.list.extend(unreported);
        self.list.sort_by_key(|incident| incident.at);
        self
    }

    /// How far back the record reaches without a gap. Missing job runs are detected, but not holds
    /// that clients did not record.
    #[must_use]
    pub fn complete_since(&self) -> Duration {
        self.gaps.iter().map(|(until, _)| *until).max().unwrap_or_default().min(self.now)
    }

    /// The reasons why incidents after [`since`](field@Self::since) may be missing. Empty if the
    /// list is complete.
    #[must_use]
    pub fn gaps(&self) -> Vec<&'static str> {
        let gaps = self.gaps.iter().filter(|(until, _)| self.since < *until);
        let future = (self.now < self.since).then_some("this time is in the future");
        let mut gaps: Vec<_> = gaps.map(|(_, why)| *why).chain(future).collect();
        gaps.sort_unstable();
        gaps.dedup();
        gaps
    }

    /// Whether the list is complete apart from job runs that their clients did not record.
    #[doc(hidden)]
    #[must_use]
    pub fn is_complete_as_recorded(&self) -> bool {
        self.gaps().iter().all(|gap| *gap == UNRECORDED)
    }
}

/// The incidents of a store: see [`ClientBuilder::history`](crate::ClientBuilder::history).
impl Client {
    /// The dead holders, the lost and broken holds, the failed runs and the deadlocks of the last
    /// 30 days, of all keys. Only clients that keep a history report them. The bad runs that the
    /// [jobs](Client::job_list) still know are added, in case a report was lost.
    ///
    /// Beside the jobs, this reads six records. It looks at no more keys than four of them can list: those whose
    /// holds lasted a second or more. So a holder that dies within its first second may be missing,
    /// and no gap says so. This waits about a second if a holder may have died just now.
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
    /// [`ErrorKind::Unsupported`] for a store that keeps no records; and if the store, or one of
    /// its shards, cannot be reached or refuses.
    pub async fn incidents(&self) -> Result<Incidents> {
        let reported = self.reported_incidents().await?;
        match Box::pin(self.job_list("")).await {
            Err(error) if error.is_transient() => Err(error),
            jobs => Ok(reported.with_jobs(jobs.as_ref().ok())),
        }
    }

    /// [`Client::incidents`] without the jobs, for a caller that has their list already.
    #[doc(hidden)]
    pub async fn reported_incidents(&self) -> Result<Incidents> {
        let shards = try_join_all(self.handles().iter().map(|handle| of_a_shard(handle))).await?;
        let (now, since, budget) = (Duration::ZERO, Duration::ZERO, HistoryBudget::default());
        let mut all =
            Incidents { now, since, list: Vec::new(), budget, gaps: Vec::new(), began: None };
        for mut shard in shards {
            // A server that a move has made a shard still has the incidents of all keys.
            shard.list.retain(|incident| !all.list.contains(incident));
            all.now = all.now.max(shard.now);
            all.list.extend(shard.list);
            all.gaps.extend(shard.gaps);
            all.began = all.began.into_iter().chain(shard.began).min();
            all.budget.used = all.budget.used.saturating_add(shard.budget.used);
            all.budget.limit = all.budget.limit.saturating_add(shard.budget.limit);
        }
        all.list.sort_by_key(|incident| incident.at);
        // The waiters of a deadlock report to the shards of their keys.
        all.list.dedup_by(|one, other| {
            let is_alike = one.circle.len() == other.circle.len() && one.key != other.key;
            is_alike
                && !one.circle.is_empty()
                && one.circle.iter().all(|link| other.circle.contains(link))
                && one.at.abs_diff(other.at) < Duration::from_mins(1)
        });
        Ok(all)
    }

    /// Sets the room that all histories of the store may take together, for all its clients.
    /// Default: 32 MiB for each shard. Histories that exist stay until they expire.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future leaves it open whether the budget was changed.
    ///
    /// # Errors
    ///
    /// As for [`Client::incidents`].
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

async fn of_a_shard(handle: &Handle) -> Result<Incidents> {
    const ALWAYS: u64 = u64::MAX;
    ensure_history(handle, "read the incidents")?;
    // A client logs the incidents of a key before it takes the key off the list.
    let (pages, ledger) = futures::try_join!(watch_list::read(handle), budget::read(handle))?;
    let listed = pages.iter().flat_map(|page| &page.body).flat_map(|page| &page.keys);
    let keys = listed.filter_map(|(key, _)| Key::new(key).ok()).collect();
    let (found, is_partial) = look_at(handle, keys).await?;
    let stored = incident_log::read(handle).await?;
    let (mut log, now) = (stored.body.unwrap_or_default(), stored.now);
    for change in &found {
        log.apply(change, now);
    }
    let is_damaged = stored.is_damaged || pages.iter().any(|page| page.is_damaged);
    let crowded = pages.iter().flat_map(|page| &page.body).map(|page| page.crowded_until).max();
    let ledger = ledger.body.unwrap_or_default();
    let gaps = [
        (Some(now.saturating_sub(HOLD_AGE)), "incidents are kept for 30 days"),
        (ledger.since, RECORDING_STARTED),
        (ledger.since.is_none().then_some(ALWAYS), "no client has recorded anything in this store"),
        (Some(log.cut), "older incidents did not fit, or could not be written"),
        (Some(ledger.full_until), "the history was full, so crashed holders may be missing"),
        (crowded, "there were too many holds to track, so crashed holders may be missing"),
        (is_damaged.then_some(ALWAYS), "an incident record is corrupt"),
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
        budget: HistoryBudget { used: ledger.used(now), limit: ledger.limit() },
        gaps: gaps.collect(),
        began: ledger.since.map(Duration::from_millis),
    })
}

/// The incidents in the histories of these keys, and whether a history could not be read.
async fn look_at(handle: &Handle, mut keys: Vec<Key>) -> Result<(Vec<LogChange>, bool)> {
    let (mut found, mut is_partial) = (Vec::new(), false);
    for is_last in [false, true] {
        let looking = stream::iter(std::mem::take(&mut keys)).map(|key| of_a_key(handle, key));
        let (mut looks, mut pause) = (looking.buffer_unordered(AT_ONCE), Duration::ZERO);
        while let Some((key, look)) = looks.next().await {
            match look {
                Ok((_, Some(doubt))) if !is_last => {
                    pause = pause.max(doubt);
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

/// The incidents of a key, and the time for which the end of a hold may still be on its way.
async fn of_a_key(handle: &Handle, key: Key) -> (Key, Result<(Vec<LogChange>, Option<Duration>)>) {
    let looking = async {
        let (history, _) = stored::read(handle, &key).await?;
        if !history.holds.iter().any(StoredHold::goes_on) {
            return Ok((incident_log::all_of(&key, &history), None));
        }
        let look = HistoryLook::take(handle, &key).await?;
        Ok((look.incidents(&key), look.pause()))
    };
    let look = looking.await;
    (key, look)
}
