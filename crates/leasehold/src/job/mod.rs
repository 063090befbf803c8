//! Jobs: work that one machine of a fleet does, once in each period or for each version.

#[cfg(feature = "cron")]
mod cron;
mod detached;
#[cfg(feature = "cron")]
mod expression;
mod health;
mod index;
mod look;
mod next;
mod operator;
mod pause;
mod schedule;
mod seen;
mod state;
mod status;

use std::sync::Arc;
use std::time::Duration;

use leasehold_core::schedule::{Due, Period, Policy};
use leasehold_core::{Ahead, Fence, Key, Moment, Provided};
use leasehold_store::error::{ErrorKind, Result};
use tokio::task::JoinHandle;

use self::state::JobState;
use crate::clock;
use crate::guard::{Certainty, Guard, Released};
use crate::lock::{Attempt, Lock};
use crate::metrics;
use crate::records;
use crate::session::Handle;

pub use self::health::{JobHealth, JobVerdict};
pub(crate) use self::index::{list, unlist};
pub(crate) use self::operator::{pause, resume};
pub(crate) use self::pause::name as pause_name;
pub use self::pause::{Pause, PauseEnd};
pub use self::schedule::{Schedule, Times};
pub use self::state::{Run, RunState};
pub(crate) use self::status::status_with;
pub use self::status::{JobStatus, PastRun};

/// Work that succeeds at most once in each period, or for each version, on one machine of a fleet.
///
/// The runs are in the record of the job's key. A runner writes the record only while it holds the
/// lock, so a runner that was paused past its lease, and replaced, writes nothing. If a runner dies
/// before it has recorded the end of its run, the next client runs the job. The store's clock
/// counts, if it has one, so the clocks of the machines need not agree.
///
/// *At most once* counts successes, and holds while the store keeps the record. A run that failed
/// or died may have done its work or a part of it. Protect the results with [`Turn::fence`]. The
/// [guide](crate::guide::job) lists the cases in which work is done twice.
///
/// ```
/// # leasehold::doc_test(async {
/// # let client = leasehold::Client::open("memory:")?;
/// use leasehold::{Begin, Schedule};
/// use std::time::Duration;
///
/// let job = client.job("report", Schedule::every(Duration::from_hours(1))?)?;
/// match job.begin().await? {
///     Begin::Turn(turn) => {
///         // … the work, under turn.fence() …
///         turn.succeed().await?;
///     }
///     Begin::Ran(run) => println!("{} did it", run.owner),
///     other => println!("not now: {other:?}"),
/// }
/// // Until the next hour begins, every other `begin` gets `Begin::Ran`.
/// # Ok(()) });
/// ```
#[derive(Debug, Clone)]
pub struct Job {
    lock: Lock,
    schedule: Schedule,
    policy: Policy,
    too_long: Option<Duration>,
}

/// The result of beginning a job.
#[derive(Debug)]
#[non_exhaustive]
pub enum Begin<T = Turn> {
    /// This client runs the job now.
    Turn(T),
    /// The job has had its run.
    Ran(Run),
    /// The job failed and is not repeated in this period or for this version. If another version
    /// ran since, this is the run of that version. Its state is [`RunState::Died`] if the last
    /// runners died: see [`Turn`].
    Failed(Run),
    /// The last run succeeded, and began too short a time ago ([`Job::at_least`]).
    /// [`Job::take_turn`] and [`Job::begin_detached`] also return this if the job is due in a
    /// moment. [`Job::look`] waits for that moment.
    TooSoon(Run),
    /// The period began too long ago for a late run ([`Job::no_later_than`]), or the first time of
    /// a cron expression with a year has not come yet. [`Job::times`] says when the job is due.
    Missed,
    /// Another client runs the job at this moment.
    Running(Ahead),
    /// An operator has [paused](crate::Client::pause_job) the job. **The work is not done**, so a
    /// program that needs a version must not go on.
    Paused(Pause),
}

/// The right to run the job now. If it is dropped without a result, the next client runs the job,
/// as if this process had died.
///
/// After three deaths in a row, each further death counts as a failure. A run also counts as dead
/// if it lost its lock. Otherwise a job that kills its runners would go from one to the next for
/// ever.
#[derive(Debug)]
#[must_use = "dropping a turn lets the next one try"]
pub struct Turn {
    guard: Guard,
    state: JobState,
    /// When the run began, on the store's clock and on ours.
    began: (Duration, Moment),
    /// Whether the write of `state` may still arrive late.
    certainty: Certainty,
    /// The task that adds the job to the list.
    listing: JoinHandle<()>,
}

/// How long the end of a run waits for the list of jobs. The list had the time of the whole run.
const LISTING: Duration = Duration::from_secs(1);
/// The same for a run without success. No monitor learns of it unless the job is listed.
const LISTING_OF_TROUBLE: Duration = Duration::from_secs(3);

impl Job {
    pub(crate) fn new(lock: Lock, schedule: Schedule) -> Result<Self> {
        records::ensure_records(lock.handle().store(), "make a job of", lock.key())?;
        records::ensure_not_internal(lock.handle().store(), "make a job of", lock.key())?;
        Ok(Self { lock, schedule, policy: Policy::default(), too_long: None })
    }

    /// The lock of the job.
    #[must_use]
    pub const fn lock(&self) -> &Lock {
        &self.lock
    }

    /// The same job, with at least this time between the beginning of a run that succeeded and that
    /// of the next run. Use it if the work takes less time than the clocks of the machines differ.
    /// A trigger that comes shortly before the end of this time (a tenth of it, at most 30 seconds)
    /// waits for the end. A run that failed, or whose runner died, may be repeated earlier.
    /// Default: none.
    #[must_use]
    pub const fn at_least(mut self, at_least: Duration) -> Self {
        self.policy.at_least = at_least;
        self
    }

    /// The same job, which is repeated up to `times` times in its period after a failure. The
    /// client that begins the job next repeats it, so call [`Job::begin`] again after a failure. It
    /// waits for the end of a pause, which doubles from one second to 30. Default: never. A version
    /// that did not succeed before a later version did has failed, too.
    #[must_use]
    pub const fn retry_failed(mut self, times: u32) -> Self {
        self.policy.retries = times;
        self
    }

    /// The same job, which skips a period that began longer ago than `late` and has had no run. A
    /// run that failed and may be repeated, or whose runner died, is repeated at any time of its
    /// period. The time that [`Job::begin_or_wait`] spends waiting for another run does not count
    /// as lateness. Default: no limit, so a first call at noon runs the job of the night.
    /// `leasehold once --cron` has five minutes as its default.
    ///
    /// The job is [overdue](JobStatus::is_overdue) after this time. With [`Duration::MAX`], and for
    /// a cron expression without a limit, it is overdue only when its period has ended.
    #[must_use]
    pub const fn no_later_than(mut self, late: Duration) -> Self {
        self.policy.late = Some(late);
        self
    }

    /// The same job, which [runs too long](JobStatus::is_too_long) after this time. The run is not
    /// ended: [`ClientBuilder::max_hold`](crate::ClientBuilder::max_hold) does that. Default: a
    /// guess from its period and its earlier runs.
    #[must_use]
    pub const fn too_long_after(mut self, limit: Duration) -> Self {
        self.too_long = Some(limit);
        self
    }

    /// Begins the job if it is due and nobody else runs it. If its time comes in a moment, waits
    /// for it.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the turn is given back in the background.
    ///
    /// # Errors
    ///
    /// If the store cannot be reached or refuses, and [`ErrorKind::Invalid`] if the record of the
    /// key belongs to something else.
    pub async fn begin(&self) -> Result<Begin> {
        loop {
            // A job that is not due needs no lock.
            if let Some(settled) = self.look().await? {
                return Ok(settled);
            }
            let guard = match self.lock.attempt().await? {
                Attempt::Held(guard) => guard,
                Attempt::Refused(ahead) => return Ok(Begin::Running(ahead)),
            };
            match self.take_turn(guard).await? {
                // Another client ran the job since the look, and its time comes again.
                Begin::TooSoon(_) => {}
                begun => return Ok(begun),
            }
        }
    }

    /// Waits until nobody else runs the job, and begins it if it is still due. This is right for
    /// migrations, where every instance goes on once one of them has migrated. Never returns
    /// [`Begin::Running`].
    ///
    /// Its cancel safety and its errors are those of [`Job::begin`].
    pub async fn begin_or_wait(&self) -> Result<Begin> {
        let asked = clock::now();
        loop {
            if let Some(settled) = self.asked_at(asked).look().await? {
                return Ok(settled);
            }
            let guard = self.lock.lock().await?;
            match self.asked_at(asked).take_turn(guard).await {
                // The hold was lost before the run began. The client goes to the back of the line.
                Err(error) if error.kind() == ErrorKind::Lost => {
                    tracing::info!(%error, "the job did not begin; waiting again");
                }
                // The client does not hold the lock while it waits for the job's time, because the
                // longest time of a hold could pass.
                Ok(Begin::TooSoon(_)) => {}
                begun => return begun,
            }
        }
    }

    /// The same job, for a caller that has waited since `asked` and was in time then.
    fn asked_at(&self, asked: Moment) -> Self {
        let (mut job, waited) = (self.clone(), clock::now().since(asked));
        job.policy.late = job.policy.late.map(|late| late.saturating_add(waited));
        job
    }

    /// Whether the job is certainly not due, without the lock; `None` if it may be due. If its time
    /// comes in a moment, waits for it.
    ///
    /// If the job is not due and its schedule has changed, this records the new schedule. The job
    /// would otherwise be overdue by the old one. If a job that has never run is missed, this adds
    /// it to the list of jobs. Cancel safe: no run depends on these writes.
    ///
    /// # Errors
    ///
    /// As for [`Job::begin`].
    pub async fn look(&self) -> Result<Option<Begin>> {
        loop {
            let looked = self.judge(false).await?;
            let Due::Soon(soon) = looked.due else {
                let settled = looked.settled();
                if settled.is_some() {
                    looked.replan(self).await;
                    if let Some(listing) = looked.list_unbegun(self).await {
                        listed(listing, self.lock.key(), false).await;
                    }
                }
                return Ok(settled);
            };
            tracing::debug!(job = ?self.lock.key(), ?soon, "its time has not come yet");
            tokio::time::sleep(soon).await;
        }
    }

    /// Begins the job with a hold of [`Job::lock`], if it is due. This is for callers that wait for
    /// the lock in their own way; [`Job::begin`] and [`Job::begin_or_wait`] do both. After
    /// [`Begin::TooSoon`], [`Job::look`] says whether the job is due in a moment.
    ///
    /// Cancel safe like [`Job::begin`].
    ///
    /// # Errors
    ///
    /// As for [`Job::begin`], [`ErrorKind::Lost`] if the hold was lost meanwhile, and
    /// [`ErrorKind::Invalid`] if the guard is for another key.
    pub async fn take_turn(&self, guard: Guard) -> Result<Begin> {
        self.lock.check_key_of(&guard, "begin the job")?;
        let looked = self.judge(true).await?;
        let (now, here) = (looked.now, clock::now());
        if let Some(settled) = looked.settled() {
            // If the release fails, the TTL ends the hold. There was nothing to do.
            guard.release().await.ok();
            return Ok(settled);
        }
        if let Some(listing) = looked.list_after_death(self) {
            let _ = tokio::time::timeout(LISTING, listing).await;
        }
        let was_one_off = looked.is_one_off();
        let state = looked.begun(self, guard.fence());
        // The run may be recorded and not begin: the caller gives up, or the answer is lost. Such a
        // run must not count as a death.
        let unbegun = state.clone().given_up(now).record();
        let (guard, certainty) = guard.write_beginning(&state.record(), unbegun).await?;
        guard.record(|recorded| recorded.ran(state.past()));
        let listing = index::enter(self.lock.handle(), self.lock.key(), &state, was_one_off);
        Ok(Begin::Turn(Turn { guard, state, began: (now, here), certainty, listing }))
    }

    /// The last run, if there was one.
    ///
    /// Cancel safe: it only reads.
    ///
    /// # Errors
    ///
    /// As for [`Job::begin`].
    pub async fn last(&self) -> Result<Option<Run>> {
        seen::last_of(self.lock.handle(), self.lock.key()).await
    }

    /// The previous and the next time of the job, by the store's clock. They explain why a job is
    /// not due. `None` for a version.
    ///
    /// Cancel safe: it only reads.
    ///
    /// # Errors
    ///
    /// As for [`Job::begin`].
    pub async fn times(&self) -> Result<Option<Times>> {
        if matches!(self.schedule.0, schedule::When::Version(_)) {
            return Ok(None);
        }
        let Period { begins: previous, next, .. } = self.judge(false).await?.period;
        let zone = self.schedule.zone().unwrap_or("UTC").to_owned();
        Ok(Some(Times { previous, next, zone, note: self.schedule.note().map(str::to_owned) }))
    }
}

impl Turn {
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
        self.guard.check()
    }

    /// How many runs failed in this period before this one.
    #[must_use]
    pub const fn failures(&self) -> u32 {
        self.state.failures
    }

    /// Records that the work is done, and releases the lock.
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

    /// Like [`Turn::fail`], for a program that the signal with this number has killed.
    pub async fn fail_by_signal(mut self, signal: i32) -> Result<()> {
        self.state.signal = Some(signal);
        self.end(false, None).await
    }

    /// Gives the work back, for example because this process must end. The next client runs the
    /// job. Records this if the store answers soon, and returns whether the hold was still ours.
    ///
    /// If the work took up the longest time of its hold
    /// ([`ClientBuilder::max_hold`](crate::ClientBuilder::max_hold)), this records a failure. Work
    /// that hangs would otherwise hang on one machine after the other.
    ///
    /// Its cancel safety and its errors are those of [`Guard::release`].
    pub async fn give_up(self) -> Result<Released> {
        let (state, now, failed) = (self.state.clone(), self.now(), self.guard.is_used_up());
        let state = if failed { state.ended(now, false, None) } else { state.given_up(now) };
        match self.guard.write_once(&state.record()).await {
            Ok(true) => self.guard.record(|recorded| recorded.ran(state.past())),
            // The record then looks like that of a dead runner, and the history must say the same.
            // Such a run is also repeated.
            outcome => tracing::debug!(?outcome, "that the job was given up was not written down"),
        }
        let ended = failed.then_some(false);
        metrics::ran(&self.guard.handle().settings().groups, self.guard.key(), ended);
        let key = self.guard.key().clone();
        let released = self.guard.release().await?;
        listed(self.listing, &key, false).await;
        Ok(released)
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
    pub async fn end(self, ok: bool, code: Option<i32>) -> Result<()> {
        let ended = self.now();
        let state = self.state.ended(ended, ok, code);
        let guard = if ok {
            self.guard.write_success(&state.record()).await?
        } else {
            self.guard.write_failure(&state.record()).await?;
            self.guard
        };
        guard.record(|recorded| recorded.ran(state.past()));
        metrics::ran(&guard.handle().settings().groups, guard.key(), Some(ok));
        let (handle, key) = (Arc::clone(guard.handle()), guard.key().clone());
        let released = guard.release().await;
        // The wait comes after the release, so that it blocks nobody.
        listed(self.listing, &key, ok).await;
        match self.certainty {
            // The end is recorded, and the hold was ours until then. If the release failed, the TTL
            // ends the hold.
            Certainty::Done => Ok(()),
            Certainty::MayComeAgain => {
                released?;
                confirm(&handle, &key, &state).await
            }
        }
    }

    /// The time on the store's clock, computed from our clock since the run began.
    fn now(&self) -> Duration {
        let (began, here) = self.began;
        began.saturating_add(clock::now().since(here))
    }
}

/// Waits for a while until the job is listed, because the process may end now.
async fn listed(listing: JoinHandle<()>, job: &Key, has_succeeded: bool) {
    let patience = if has_succeeded { LISTING } else { LISTING_OF_TROUBLE };
    if tokio::time::timeout(patience, listing).await.is_err() && !has_succeeded {
        tracing::warn!(?job, "the list of jobs does not answer, so monitors may miss this run");
    }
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
            let detail = "another client began the job before the end of this run was recorded";
            return Err(handle.error(ErrorKind::Lost, "end the job", detail).about(key));
        };
        let provided = Provided::Unchanged(Some(version.version));
        records::write(handle, key, provided, &ended.record()).await?;
    }
}
