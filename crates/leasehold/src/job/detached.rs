//! The run of a process that has a [`Grant`] and no [`Turn`](super::Turn).

use leasehold_core::job::{Outcome, Tenure, WorkEnd};
use leasehold_core::{Fence, Provided};
use leasehold_store::error::{ErrorKind, Result};

use super::state::{self, JobState};
use super::{Begin, Job, RunState, failure, index};
use crate::clock;
use crate::grant::Grant;
use crate::lock::Lock;
use crate::metrics;
use crate::records;

/// Jobs with a detached hold of [`Job::lock`], as [`Client::claim`](crate::Client::claim) makes it.
impl Job {
    /// Begins a run with the hold if the job is due. Otherwise returns the reason.
    ///
    /// ```
    /// # leasehold::doc_test(async {
    /// # let client = leasehold::Client::open("memory:")?;
    /// use leasehold::{Begin, Claimed, Job, Schedule};
    ///
    /// let job = client.job("schema", Schedule::version("v42")?)?;
    /// let Claimed::Held(grant, _) = client.try_claim(job.lock()).await? else { panic!("busy") };
    /// assert!(job.begin_detached(&grant).await?.is_none(), "the run began");
    ///
    /// // … the work, and then the end, perhaps in another process …
    /// let fence = grant.fence().expect("a new grant has one");
    /// assert!(Job::end_detached(job.lock(), &grant, fence, Some(true), None).await?);
    /// client.release(&grant).await?;
    ///
    /// // The next holder of the lock finds that the job is done.
    /// let Claimed::Held(grant, _) = client.try_claim(job.lock()).await? else { panic!("busy") };
    /// assert!(matches!(job.begin_detached(&grant).await?, Some(Begin::Ran(_))));
    /// # Ok(()) });
    /// ```
    ///
    /// Release the hold after a reason and after an error. The request of a failed call may still
    /// be on its way, and the end of the hold makes sure that it changes nothing later.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future leaves it open whether the run began: release the hold.
    ///
    /// # Errors
    ///
    /// As for [`Job::begin`], and [`ErrorKind::Lost`] if the hold was lost meanwhile.
    pub async fn begin_detached(&self, grant: &Grant) -> Result<Option<Begin>> {
        let looked = self.judge(true).await?;
        if let Some(settled) = looked.settled() {
            return Ok(Some(settled));
        }
        let was_one_off = looked.is_one_off();
        let state = looked.begun(self, grant.fence().unwrap_or(Fence::new(0)));
        let (handle, key) = (self.lock.handle(), self.lock.key());
        if !records::write(handle, key, grant.provided_held(), &state.record()).await? {
            let detail = "the lock was lost before the run started";
            return Err(self.lock.error(ErrorKind::Lost, "start the job", detail));
        }
        if let Some(recorder) = self.lock.run_recorder() {
            recorder.ran(key, state.past());
        }
        drop(index::enter(handle, key, &state, was_one_off));
        Ok(None)
    }

    /// Records the end of a run that [`Job::begin_detached`] began: whether it succeeded, or `None`
    /// if it was given up and the next client runs the job. Then release the hold. `lock` is that
    /// of the job's key.
    ///
    /// Returns `false` if the hold was lost before the end was recorded. After an error the same
    /// call may be repeated, also after a release.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future leaves it open whether the end was recorded.
    ///
    /// # Errors
    ///
    /// As for [`Job::begin`].
    pub async fn end_detached(
        lock: &Lock,
        grant: &Grant,
        fence: Fence,
        ok: Option<bool>,
        code: Option<i32>,
    ) -> Result<bool> {
        Ok(Self::report_detached(lock, grant, fence, ok.into(), code).await?.is_some())
    }

    /// Like [`Job::end_detached`], for a runner that has a `max_hold` of its own. Returns the
    /// recorded state of the run, or `None` if the hold was lost.
    ///
    /// Its cancel safety and its errors are those of [`Job::end_detached`].
    pub async fn report_detached(
        lock: &Lock,
        grant: &Grant,
        fence: Fence,
        work: WorkEnd,
        code: Option<i32>,
    ) -> Result<Option<RunState>> {
        Self::report_detached_with_reason(lock, grant, fence, work, (code, None), "").await
    }

    /// [`Job::report_detached`] with a reason, as in [`Turn::fail_with`](super::Turn::fail_with),
    /// and with the signal that killed a program.
    #[doc(hidden)]
    pub async fn report_detached_with_reason(
        lock: &Lock,
        grant: &Grant,
        fence: Fence,
        work: WorkEnd,
        (code, signal): (Option<i32>, Option<i32>),
        reason: &str,
    ) -> Result<Option<RunState>> {
        // The store refuses the record if the hold is lost.
        let Some(outcome) = Outcome::of(work, Tenure::Held) else { return Ok(None) };
        let (handle, key, ok) = (lock.handle(), lock.key(), outcome.ok());
        let (mut state, mut reading) = records::read::<JobState>(handle, key, state::KIND).await?;
        // Another client began the run, and this read may be stale. A read after a renewal is not.
        if state.as_ref().and_then(|state| state.run().fence) < Some(fence)
            && let Provided::Held(session, claim) = grant.provided_held()
        {
            let renewing = handle.store().renew_hold(session, claim);
            if handle.shared.answered("renew", renewing).await? {
                (state, reading) = records::read::<JobState>(handle, key, state::KIND).await?;
            }
        }
        let run = state.as_ref().map(JobState::run).filter(|run| run.fence == Some(fence));
        let Some((mut state, run)) = state.zip(run) else { return Ok(None) };
        if run.ended.is_some() {
            // An earlier request failed or its response was lost, so the replicas may lack the
            // record. Writing it again waits for them, as does any write that comes in between.
            let version = reading.written.map(|written| written.version);
            records::write(handle, key, Provided::Unchanged(version), &state.record()).await?;
            return Ok((run.ok == ok).then_some(run.state));
        }
        let now = reading.at.unwrap_or_else(clock::wall);
        state.reason = failure::to_store(reason, lock.run_recorder().is_some());
        state.signal = signal.filter(|_| outcome == Outcome::Failure);
        // A run that was given up only has a code if its program could not start.
        let code = code.filter(|code| ok.is_some() || matches!(code, 126 | 127));
        let ended = state.ended(now, outcome, code);
        // The process that began the run may have stopped before it listed the job. This does not
        // wait for the list, because the caller still has to release the hold.
        drop(index::enter(handle, key, &ended, false));
        let written = records::write(handle, key, grant.provided_held(), &ended.record()).await?;
        if written {
            if let Some(recorder) = lock.run_recorder() {
                recorder.ran(key, ended.past());
            }
            metrics::ran(&handle.settings().groups, key, ok);
        }
        Ok(written.then(|| ended.run().state))
    }
}
