//! Operator calls that list jobs and elections, and pause, resume or retry jobs.

use std::fmt;

use futures::future::try_join_all;
use leasehold_core::{Fence, Key, Note};
use leasehold_store::error::{ErrorKind, Result};

use super::Client;
use crate::job::{self, JobStatus, Pause, PauseEnd, Retry, Run};
use crate::key_list::{Gap, KeyList, Listing};
use crate::recorder::action_log::{self, ActionKind, StoredAction};
use crate::recorder::redact::redacted;
use crate::recorder::stored::truncated;
use crate::records;
use crate::session::Handle;

impl Client {
    /// Lists the elections whose leaders kept a [history](crate::ClientBuilder::history), including
    /// those with no current leader.
    ///
    /// See [`Client::job_list`] for cancel safety and errors.
    pub async fn office_list(&self) -> Result<Listing<Key>> {
        let listing = self.of_all_shards(
            |key| key,
            |handle| async move {
                let (keys, gaps) = match KeyList::OFFICES.keys(handle).await {
                    Err(error)
                        if records::is_unreadable(&error) || error.kind() == ErrorKind::Denied =>
                    {
                        let gaps = vec![Gap { key: None, reason: error.to_string() }];
                        return Ok(Listing { found: Vec::new(), gaps });
                    }
                    listed => listed?,
                };
                Ok(Listing {
                    found: keys.iter().filter_map(|key| Key::new(key).ok()).collect(),
                    gaps,
                })
            },
        );
        listing.await
    }

    /// Lists elections like [`Client::office_list`], but only logs gaps.
    pub async fn offices(&self) -> Result<Vec<Key>> {
        self.office_list().await.map(Listing::without_gaps)
    }

    /// Lists the jobs under `prefix` with their recent runs and [health](JobStatus::health), and
    /// any reasons why jobs may be missing.
    ///
    /// The list fits 100,000 jobs with 100-byte keys. A job with only one version is delisted a
    /// week after it succeeds, but stays done. If the store loses a job's entry, the next client
    /// that requests the job restores it. Until then, the job is found if `prefix` is its exact key
    /// or it has an [incident](Client::incidents).
    ///
    /// Cancel safe.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Unsupported`] if the store does not support records. Also fails if a store
    /// request fails.
    pub async fn job_list(&self, prefix: &str) -> Result<Listing<JobStatus>> {
        self.of_all_shards(|job: &JobStatus| &job.key, |handle| job::list(handle, prefix)).await
    }

    /// Returns one job's status, or `None` if this client finds no job record under `key`.
    ///
    /// Cancel safe.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] for an invalid key, or [`ErrorKind::Corrupt`] if the job's record or
    /// pause is unreadable. Also fails if a store request fails.
    pub async fn job_status(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
    ) -> Result<Option<JobStatus>> {
        let key = self.key(key)?;
        if self.primitive_of(&key).await?.is_none_or(|it| it != "job") {
            return Ok(None);
        }
        Box::pin(job::status_of(self.handle_of(&key), &key)).await
    }

    /// Waits up to ten seconds for this client's jobs to appear in the [job
    /// list](Client::job_list). If you exit right after a job, call this before [`Client::close`],
    /// because updating a busy list may take longer than the job.
    ///
    /// Cancel safe: the writes continue in the background.
    #[doc(hidden)]
    pub async fn flush_job_list(&self) {
        futures::future::join_all(self.handles.iter().map(|handle| job::flush(handle))).await;
    }

    /// Lists jobs like [`Client::job_list`], but only logs gaps.
    pub async fn job_statuses(&self, prefix: &str) -> Result<Vec<JobStatus>> {
        self.job_list(prefix).await.map(Listing::without_gaps)
    }

    /// Lists jobs like [`Client::job_statuses`], with only their last runs.
    pub async fn jobs(&self, prefix: &str) -> Result<Vec<(Key, Run)>> {
        let jobs = self.job_statuses(prefix).await?;
        Ok(jobs.into_iter().map(|job| (job.key, job.last)).collect())
    }

    async fn of_all_shards<'a, T, F: Future<Output = Result<Listing<T>>>>(
        &'a self,
        key_of: fn(&T) -> &Key,
        list: impl Fn(&'a Handle) -> F,
    ) -> Result<Listing<T>> {
        let listing: Vec<F> = self.handles.iter().map(|handle| list(handle)).collect();
        let mut all = Listing::default();
        for (shard, Listing { found, gaps }) in try_join_all(listing).await?.into_iter().enumerate()
        {
            // A job that moved to another shard is still listed on the old one.
            let is_own = |key: &Key| self.store.shard_of(key) == shard;
            all.found.extend(found.into_iter().filter(|entry| is_own(key_of(entry))));
            all.gaps.extend(gaps.into_iter().filter(|gap| gap.key.as_ref().is_none_or(is_own)));
        }
        all.found.sort_by(|one, other| key_of(one).cmp(key_of(other)));
        Ok(all)
    }

    /// Pauses a job until `end` or [`Client::resume_job`]. `by` names the operator.
    ///
    /// While paused, the job starts no runs ([`Begin::Paused`](crate::Begin::Paused)) and raises no
    /// alerts. A run in progress continues. Pausing again replaces the reason and end time.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the job may or may not be paused.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if no job has run under `key`, `end` is in the past or more than ten
    /// years ahead, or `reason` exceeds 1024 bytes. Also any error from [`Client::job_list`].
    pub async fn pause_job(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
        by: &str,
        reason: &str,
        end: PauseEnd,
    ) -> Result<Pause> {
        let key = self.key(key)?;
        self.check_reason(reason, "pause the job", &key)?;
        self.handle_of(&key).shared.gate.ensure_open().await?;
        let masked = truncated(&redacted(reason), Note::MAX_BYTES);
        let (pause, now) = job::pause(self.handle_of(&key), &key, by, &masked, end).await?;
        let action = StoredAction::new(ActionKind::Pause, &key, by, reason);
        self.record(&key, action.during(now, pause.until)).await;
        Ok(pause)
    }

    /// Resumes a job, and returns the pause that it lifted, if any. The job may run immediately if
    /// it is due, but only becomes overdue if it misses the next period.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the job may still be paused.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if no job has run under `key`, or any error from
    /// [`Client::job_list`].
    pub async fn resume_job(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
    ) -> Result<Option<Pause>> {
        self.resume_if(self.key(key)?, |_| true).await
    }

    pub(crate) async fn resume_if(
        &self,
        key: Key,
        is_meant: impl Fn(&Pause) -> bool,
    ) -> Result<Option<Pause>> {
        let ended = job::resume(self.handle_of(&key), &key, is_meant).await?;
        if ended.is_some() {
            self.record_action(ActionKind::Resume, &key).await;
        }
        Ok(ended)
    }

    /// Lets the next caller run a failed job again, with all its [retries](crate::Job::retry_failed).
    /// The job keeps its history, which records `by` and `reason`.
    ///
    /// This applies to `version`, or by default to the last run's period or version. Nothing
    /// changes if the job is running, if that period or version has succeeded, or if the period is
    /// over. If another version succeeds first, the retried one is treated as failed again.
    /// [`Job::at_least`](crate::Job::at_least) does not delay the retried run.
    ///
    /// ```
    /// # leasehold::doc_test(async {
    /// # let client = leasehold::Client::open("memory:")?;
    /// use leasehold::{Begin, Schedule};
    ///
    /// let job = client.job("schema", Schedule::version("v42")?)?;
    /// let Begin::Turn(turn) = job.begin().await? else { panic!("not due") };
    /// turn.fail().await?;
    /// assert!(matches!(job.begin().await?, Begin::Failed(_)));
    ///
    /// assert!(client.retry_job("schema", "carol", "the disk was full", None).await?.is_allowed);
    /// assert!(matches!(job.begin().await?, Begin::Turn(_)));
    /// # Ok(()) });
    /// ```
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the retry may or may not have been allowed.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if no job has run under `key` or `reason` exceeds 1024 bytes. Also
    /// any error from [`Client::job_list`].
    pub async fn retry_job(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
        by: &str,
        reason: &str,
        version: Option<&str>,
    ) -> Result<Retry> {
        self.retry_run(self.key(key)?, by, reason, version, None).await
    }

    pub(crate) async fn retry_run(
        &self,
        key: Key,
        by: &str,
        reason: &str,
        version: Option<&str>,
        only_after: Option<Fence>,
    ) -> Result<Retry> {
        self.check_reason(reason, "retry the job", &key)?;
        let retrying = job::retry(self.handle_of(&key), &key, version, only_after);
        let (retry, version) = Box::pin(retrying).await?;
        if retry.is_allowed {
            let action = StoredAction::new(ActionKind::Retry, &key, by, reason);
            self.record(&key, action.with_version(version)).await;
        }
        Ok(retry)
    }

    fn check_reason(&self, reason: &str, attempt: &'static str, key: &Key) -> Result<()> {
        Note::new(reason).map(drop).map_err(|error| {
            self.error(ErrorKind::Invalid, attempt, format!("invalid reason: {error}")).about(key)
        })
    }

    /// Adds an operator's action to the log, unless history is turned off.
    pub(crate) async fn record(&self, key: &Key, action: StoredAction) {
        if self.run_recorder().is_some() {
            action_log::append(self.handle_of(key), action).await;
        }
    }
}
