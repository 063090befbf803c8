//! The run of this client. Its work is reported here, and `core::job` decides what is recorded.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{any, thread};

use leasehold_core::job::{Outcome, WorkEnd};
use leasehold_core::{Fence, Key, Moment, Provided};
use leasehold_store::error::{ErrorKind, Result};
use parking_lot::Mutex;

use super::failure;
use super::index::{self, Entering};
use super::state::{self, JobState};
use crate::guard::{Certainty, Guard, Released};
use crate::recorder::Recorder;
use crate::session::{ClaimEnd, Handle};
use crate::{clock, metrics, records};

/// The right to run the job now. If it is dropped without a result, the next client runs the job,
/// as if this process had died.
///
/// After three deaths in a row, each further death counts as a failure. A run also counts as dead
/// if it lost its lock. Otherwise a job that kills its runners would go from one to the next for
/// ever. A run that reaches [`max_hold`](crate::ClientBuilder::max_hold) has failed at that moment,
/// whatever its work does afterwards.
#[derive(Debug)]
#[must_use = "dropping a turn lets the next caller run the job"]
pub struct Turn {
    guard: Guard,
    state: JobState,
    /// When the run began, on the store's clock and on ours.
    began: (Duration, Moment),
    /// Whether the write of `state` may still arrive late.
    certainty: Certainty,
    /// Whether [`Turn::check`] has told the work of a loss.
    has_told_loss: AtomicBool,
    failure_reason: Mutex<Option<String>>,
    recorder: Option<Arc<Recorder>>,
    pub(super) listing: Entering,
}

impl Turn {
    /// Records the beginning of a run. `was_one_off` is of the state before it.
    pub(super) async fn begin(
        guard: Guard,
        state: JobState,
        began: (Duration, Moment),
        was_one_off: bool,
        recorder: Option<Arc<Recorder>>,
    ) -> Result<Self> {
        // The run may be recorded and not begin: the caller gives up, or the answer is lost. Such a
        // run must not count as a death.
        let unbegun = state.clone().ended(began.0, Outcome::Interruption, None).record();
        guard.if_dropped(ClaimEnd::AfterRecord(Box::new(unbegun)));
        let certainty = guard.write(&state.record()).await?;
        let max_hold = guard.handle().settings().max_hold;
        let overrun = max_hold.map(|_| ended(&guard, &state, began, Outcome::Overrun, None));
        guard.entry().begin_run(overrun.as_ref().map(JobState::record));
        let mut listing = index::enter(guard.handle(), guard.key(), &state, was_one_off);
        if state.past().after == Some(0) {
            listing.before_first_run().await;
        }
        // The store may have taken a long time to answer.
        if let Err(lost) = guard.check() {
            guard.entry().take_overrun();
            return Err(lost);
        }
        guard.if_dropped(ClaimEnd::Now);
        let (has_told_loss, failure_reason) = Default::default();
        let turn = Self {
            guard,
            state,
            began,
            certainty,
            has_told_loss,
            failure_reason,
            recorder,
            listing,
        };
        turn.add_to_history(&turn.state);
        Ok(turn)
    }

    fn add_to_history(&self, state: &JobState) {
        if let Some(recorder) = &self.recorder {
            recorder.ran(self.guard.key(), state.past());
        }
    }

    /// The hold of the run.
    pub const fn guard(&self) -> &Guard {
        &self.guard
    }

    /// Leaves the run without a result, as dropping it does, and returns its hold. The caller can
    /// then wait for the release.
    pub fn into_guard(self) -> Guard {
        self.guard
    }

    /// The fencing token of this run, as [`Guard::fence`].
    #[must_use]
    pub const fn fence(&self) -> Fence {
        self.guard.fence()
    }

    /// As [`Guard::check`].
    pub fn check(&self) -> Result<()> {
        self.guard.check().inspect_err(|_| self.has_told_loss.store(true, Ordering::Relaxed))
    }

    /// How many runs failed in this period before this one.
    #[must_use]
    pub const fn failures(&self) -> u32 {
        self.state.failures
    }

    /// Records that the work is done, and releases the lock. This is also possible while the client
    /// [closes](crate::Client::close).
    ///
    /// # Cancel safety
    ///
    /// Dropping the future leaves it open whether the success was recorded. If not, the next client
    /// runs the job, but not before the deadline of this hold, or before the end of this process if
    /// the store notices that (`SQLite`).
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Lost`] if the hold was lost: another client may also have done the work, or
    /// will do it. Also if the store cannot be reached: the success may be recorded or not, as
    /// after dropping the future.
    pub async fn succeed(self) -> Result<()> {
        self.end(true, None).await
    }

    /// Records that the work failed, and releases the lock. This is also possible after a loss, if
    /// the reason is [`ClientBuilder::max_hold`](crate::ClientBuilder::max_hold).
    ///
    /// Its cancel safety and its errors are those of [`Turn::succeed`].
    pub async fn fail(self) -> Result<()> {
        self.end(false, None).await
    }

    /// Like [`Turn::fail`], and records why the work failed. The reason appears in the job's status,
    /// in its history and in the [`ErrorKind::JobFailed`] error of later callers.
    ///
    /// Only the first line is stored, up to 200 bytes. Passwords and query values in URLs are removed
    /// and control characters are escaped, but other secrets are not detected. If
    /// [history](crate::ClientBuilder::history) is off, `TYPE: MESSAGE` is stored as `TYPE`.
    pub async fn fail_with(self, reason: &str) -> Result<()> {
        self.set_failure_reason(reason);
        self.fail().await
    }

    /// Sets the reason to record if this run fails, as in [`Turn::fail_with`]. Call it inside the
    /// work of [`Job::migrate`](super::Job::migrate), which cannot read your error's message.
    pub fn set_failure_reason(&self, reason: &str) {
        *self.failure_reason.lock() = failure::to_store(reason, self.recorder.is_some());
    }

    /// Like [`Turn::fail`], for a program that the signal with this number has killed.
    pub async fn fail_by_signal(mut self, signal: i32) -> Result<()> {
        self.state.signal = Some(signal);
        self.end(false, None).await
    }

    /// Gives the work back, for example because this process must end. The next client runs the
    /// job. Records this if the store answers soon, and returns whether the hold was still ours.
    ///
    /// Its cancel safety and its errors are those of [`Guard::release`].
    pub async fn give_up(self) -> Result<Released> {
        let (outcome, code) = (self.decide(WorkEnd::Stopped), self.state.code);
        Box::pin(self.record_and_release(outcome, code)).await.1
    }

    /// Like [`Turn::give_up`], for a program that could not start here. Records the exit code that
    /// a shell has for the cause, such as 127.
    pub async fn give_up_with_code(mut self, code: i32) -> Result<Released> {
        self.state.code = Some(code);
        self.give_up().await
    }

    /// Records the end of the work, with the exit code of a program, and releases the lock.
    ///
    /// Its cancel safety and its errors are those of [`Turn::succeed`].
    pub async fn end(mut self, ok: bool, code: Option<i32>) -> Result<()> {
        self.state.reason = self.failure_reason.get_mut().take();
        let outcome = match self.decide(Some(ok).into()) {
            Some(outcome @ (Outcome::Success | Outcome::Failure)) => outcome,
            None => return Err(self.guard.loss_error()),
            outcome => {
                let lost = self.guard.loss_error();
                let (is_recorded, _) = Box::pin(self.record_and_release(outcome, None)).await;
                return if is_recorded && !ok { Ok(()) } else { Err(lost) };
            }
        };
        let state = ended(&self.guard, &self.state, self.began, outcome, code);
        let turn = if ok {
            Self { guard: self.guard.write_success(&state.record()).await?, ..self }
        } else {
            self.guard.write(&state.record()).await?;
            self
        };
        turn.add_to_history(&state);
        let (handle, key) = (Arc::clone(turn.guard.handle()), turn.guard.key().clone());
        let certainty = turn.certainty;
        let released = turn.release(Some(ok)).await;
        match certainty {
            // The end is recorded, and the hold was ours until then. If the release failed, the TTL
            // ends the hold.
            Certainty::Done => Ok(()),
            Certainty::MayComeAgain => {
                released?;
                confirm(&handle, &key, &state).await
            }
        }
    }

    /// Sets the reason if a function of the caller failed, and returns whether it succeeded.
    pub(crate) fn note_result<E>(&self, ended: &thread::Result<Result<(), E>>) -> bool {
        match ended {
            Ok(Ok(())) => return true,
            // `E` need not implement `Display`, and a new bound would break existing programs.
            Ok(Err(_)) => {
                let mut reason = self.failure_reason.lock();
                *reason = reason.take().or_else(|| failure::to_store(any::type_name::<E>(), true));
            }
            Err(panic) => self.set_failure_reason(&failure::of_panic(&**panic)),
        }
        false
    }

    /// Ends the run after a function of the caller. If the function has heard of a loss, it may
    /// have returned early.
    pub(crate) async fn end_work(self, has_returned: bool) -> Result<()> {
        if !self.has_told_loss.load(Ordering::Relaxed) {
            return Box::pin(self.end(has_returned, None)).await;
        }
        let lost = self.guard.loss_error();
        self.give_up().await.and(Err(lost))
    }

    fn decide(&self, work: WorkEnd) -> Option<Outcome> {
        // If the session has taken its record, the clock shows the signal of `max_hold` below.
        self.guard.entry().take_overrun();
        Outcome::of(work, self.guard.tenure())
    }

    /// Ends a run whose work was cut off, without a long wait for the store. Returns whether the
    /// outcome is recorded. If not, the run looks like that of a dead runner, and is also repeated.
    async fn record_and_release(
        self,
        outcome: Option<Outcome>,
        code: Option<i32>,
    ) -> (bool, Result<Released>) {
        let mut is_recorded = false;
        if let Some(state) = outcome.map(|it| ended(&self.guard, &self.state, self.began, it, code))
        {
            let written = self.guard.write_once(&state.record()).await;
            is_recorded = match written {
                Ok(false) if outcome == Some(Outcome::Overrun) => self.has_recorded(&state).await,
                Ok(is_written) => is_written,
                Err(error) => {
                    tracing::debug!(%error, "the run's result was not recorded");
                    false
                }
            };
            if is_recorded {
                self.add_to_history(&state);
            }
        }
        (is_recorded, self.release(outcome.and_then(Outcome::ok)).await)
    }

    /// Whether the session has recorded this end, before it released the hold.
    async fn has_recorded(&self, ended: &JobState) -> bool {
        let read = records::read::<JobState>(self.guard.handle(), self.guard.key(), state::KIND);
        matches!(read.await, Ok((Some(found), _)) if found.is_of(ended) && found.remembers(ended))
    }

    async fn release(self, ok: Option<bool>) -> Result<Released> {
        metrics::ran(&self.guard.handle().settings().groups, self.guard.key(), ok);
        let Self { guard, recorder, listing, .. } = self;
        let key = guard.key().clone();
        let releasing = async {
            let released = guard.release().await;
            // The wait comes after the release, so that it blocks nobody.
            if released.is_ok() || ok.is_some() {
                listing.finish(ok != Some(true)).await;
            }
            released
        };
        // The process may exit as soon as this returns.
        let recording = async {
            if let Some(recorder) = &recorder {
                recorder.write_run(&key, ok != Some(true)).await;
            }
        };
        Box::pin(futures::future::join(releasing, recording)).await.0
    }
}

/// The record after a run that `began` with `state`.
fn ended(
    guard: &Guard,
    state: &JobState,
    (began, here): (Duration, Moment),
    outcome: Outcome,
    code: Option<i32>,
) -> JobState {
    let mut state = state.clone();
    // The session and the runner write the same record of an overrun.
    let (at, code) = if outcome == Outcome::Overrun {
        state.signal = None;
        (guard.entry().capped_at(), None)
    } else {
        (clock::now(), code)
    };
    state.ended(began.saturating_add(at.since(here)), outcome, code)
}

/// Makes sure that the end of the run is recorded. The write of its beginning was cut off and may
/// have arrived late, after the end was written. It cannot arrive any more, because the hold has
/// ended.
async fn confirm(handle: &Handle, key: &Key, ended: &JobState) -> Result<()> {
    loop {
        let (found, reading) = records::read::<JobState>(handle, key, state::KIND).await?;
        if found.as_ref().is_some_and(|found| found.remembers(ended)) {
            return Ok(());
        }
        let Some(version) = reading.written.filter(|_| found.is_some_and(|it| it.is_of(ended)))
        else {
            let detail = "another client started the job before this run's result was recorded";
            return Err(handle.error(ErrorKind::Lost, "finish the job", detail).about(key));
        };
        let provided = Provided::Unchanged(Some(version.version));
        records::write(handle, key, provided, &ended.record()).await?;
    }
}
