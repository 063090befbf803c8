//! Migrations: versioned jobs whose callers wait until the version is done.

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::thread;

use futures::FutureExt as _;
use leasehold_core::job::Purpose;
use leasehold_store::error::{Error, ErrorKind, Result};

use super::{Begin, Job, Turn};
use crate::lock::outer_holds::{self, Polled};

struct GiveUpOnDrop(Option<Turn>);

impl Drop for GiveUpOnDrop {
    fn drop(&mut self) {
        if let (Some(turn), Ok(runtime)) = (self.0.take(), tokio::runtime::Handle::try_current()) {
            runtime.spawn(turn.give_up());
        }
    }
}

impl Job {
    /// Runs `work` as a migration unless this job's version is already done, waiting for any client
    /// that is running it. Returns whether `work` ran.
    ///
    /// If `work` fails or panics, a failure is recorded with the error's type or `panic`.
    /// Call [`Turn::set_failure_reason`] to record your own reason instead. If the lock is lost,
    /// the `work` future is dropped, as in [`Lock::run`](crate::Lock::run). To
    /// [retry](Job::retry_failed), call this again.
    ///
    /// ```
    /// # leasehold::doc_test(async {
    /// # let client = leasehold::Client::open("memory:")?;
    /// let job = client.job("schema", leasehold::Schedule::version("v42")?)?;
    /// let alter = async |turn: &leasehold::Turn| {
    ///     println!("ALTER TABLE …, under the fencing token {}", turn.fence());
    ///     Ok::<_, leasehold::Error>(())
    /// };
    /// assert!(job.migrate(alter).await?);
    /// assert!(!job.migrate(alter).await?, "it is already done");
    /// # Ok(()) });
    /// ```
    ///
    /// # Cancel safety
    ///
    /// Dropping the future also drops `work`, and the next client runs the migration.
    /// `tokio::time::timeout` therefore limits both the wait and the work.
    ///
    /// # Errors
    ///
    /// - The error from `work`.
    /// - [`ErrorKind::JobFailed`] if this version has already failed and has no retries left.
    /// - [`ErrorKind::JobMissed`] if the job is paused or [ran too recently](Job::at_least).
    /// - [`ErrorKind::Lost`] if the lock was lost while `work` ran.
    /// - [`ErrorKind::Invalid`] if the job has no version.
    /// - The errors of [`Job::begin_or_wait`] and [`Turn::succeed`].
    #[expect(clippy::missing_panics_doc, reason = "only a panic of `work` comes out")]
    pub async fn migrate<E: From<Error>>(
        &self,
        work: impl AsyncFnOnce(&Turn) -> Result<(), E>,
    ) -> Result<bool, E> {
        let Some(turn) = Box::pin(self.begin_migration()).await? else { return Ok(false) };
        let mut unfinished = GiveUpOnDrop(None);
        let turn = &*unfinished.0.insert(turn);
        let held = outer_holds::running(turn.guard(), Polled::ByFuture);
        let work = AssertUnwindSafe(outer_holds::HELD.scope(held, async { work(turn).await }));
        let ended = tokio::select! {
            biased;
            () = turn.guard().lost() => Ok(Err(turn.guard().loss_error().into())),
            ended = work.catch_unwind() => ended,
        };
        // The work may have seen a lost lock through the guard and returned early. `check` notes
        // the loss on the turn, so that `end_work` gives up the run.
        let _ = turn.check();
        let turn = unfinished.0.take().expect("only this call and the drop take the turn");
        let has_returned = turn.note_result(&ended);
        let recorded = turn.end_work(has_returned).await;
        result_of_migration(ended, recorded)
    }

    /// Returns `None` if the version is already done.
    pub(crate) async fn begin_migration(&self) -> Result<Option<Turn>> {
        let job = self.clone().purpose(Purpose::Migration);
        let error = |kind, detail| job.lock.error(kind, "migrate", detail);
        if job.schedule.version_name().is_none() {
            let detail = "a migration needs a version, but this schedule is periodic. Use \
                          `Schedule::version`";
            return Err(error(ErrorKind::Invalid, detail.to_owned()));
        }
        match job.begin_or_wait().await? {
            Begin::Turn(turn) => Ok(Some(turn)),
            begin => match job.no_turn(&begin).and_then(|it| Some((it.error?, it.detail))) {
                Some((kind @ ErrorKind::JobFailed, detail)) => {
                    let hint = "In Rust, set `retries` with `Job::retry_failed`";
                    Err(error(kind, format!("the job {detail}. {hint}")))
                }
                Some((kind, detail)) => Err(error(kind, format!("the job {detail}"))),
                None => Ok(None),
            },
        }
    }
}

/// Builds the result of `migrate`. An error or panic in the work takes precedence over a failure to
/// record it.
pub(crate) fn result_of_migration<E: From<Error>>(
    ended: thread::Result<Result<(), E>>,
    recorded: Result<()>,
) -> Result<bool, E> {
    ended.unwrap_or_else(|panic| resume_unwind(panic))?;
    Ok(recorded.map(|()| true)?)
}
