//! The retry loop in which a caller waits for a lock, a job, an id or permits, and the *request id*
//! with which a gateway recognizes a repeated claim.

use std::fmt;
use std::sync::atomic::Ordering;
use std::time::Duration;

use leasehold::duration::exact;
use leasehold::{Ahead, Error, ErrorKind, Key, Moment, Result, Wait, clock};
use leasehold_core::backoff::Backoff;
use leasehold_store::error::QuarantineLeft;
use leasehold_store::random;
use tokio::time::sleep;

use crate::client::Remote;
use crate::lease::Lease;

/// Prevents a busy loop if a gateway responds without waiting.
pub(crate) const MIN_REQUEST_INTERVAL: Duration = Duration::from_millis(50);
/// How often a caller whose wait is over asks again after its claim has ended.
const MAX_LATE_RESTARTS: u32 = 3;

type Observer<'a> = &'a (dyn Fn(&Key, &Wait<'_>) + Sync);

/// A caller's time limit, and the callback that receives its progress.
#[derive(Clone, Copy)]
pub struct Waiter<'a> {
    pub(crate) wait: Duration,
    until: Moment,
    observe: Observer<'a>,
}

impl fmt::Debug for Waiter<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Waiter").field("wait", &self.wait).finish_non_exhaustive()
    }
}

impl<'a> Waiter<'a> {
    /// Starts a wait. `wait` is zero for a single attempt, and `Duration::MAX` for no limit.
    pub fn new(wait: Duration, observe: Observer<'a>) -> Self {
        Self { wait, until: clock::now() + wait, observe }
    }

    /// Starts a wait whose progress nobody observes.
    #[must_use]
    pub fn unobserved(wait: Duration) -> Self {
        Self::new(wait, &|_, _| {})
    }

    pub(crate) fn left(&self) -> Duration {
        self.until.since(clock::now())
    }
}

/// The result of a wait.
#[derive(Debug)]
pub enum Waited<T> {
    /// The caller got what it waited for.
    Done(T),
    /// This key was still busy when the wait ended.
    Rejected(Key, Ahead),
}

/// The result of one request during a wait.
pub(crate) enum Step<T> {
    Done(T),
    /// The gateway keeps the caller's place, so the next request needs no backoff.
    Queued(Ahead),
    /// The next request follows after a pause.
    Busy(Ahead),
}

/// The state of one call across its requests.
///
/// The request id stays the same for as long as a gateway may have a claim under it, so that a
/// repeated request gets that claim. It must change once the client releases the claim, or a
/// gateway could grant it again just before the release arrives.
pub(crate) struct Attempts<'a> {
    remote: &'a Remote,
    key: &'a Key,
    waiter: Waiter<'a>,
    request_id: Option<String>,
    /// Whether the id outlives a claim that was rejected or has expired. The caller must then not
    /// release that claim.
    pub(crate) keeps_id: bool,
    backoff: Backoff,
    /// When the current request started.
    started: Moment,
    is_queued: bool,
    late_restarts: u32,
}

impl<'a> Attempts<'a> {
    pub(crate) fn new(remote: &'a Remote, key: &'a Key, waiter: Waiter<'a>) -> Self {
        // A place in a queue expires unless a request renews it.
        let max_delay = Duration::from_secs(1).min(remote.timing.ttl() / 10);
        let (backoff, started) = (random::backoff((max_delay / 16, max_delay)), clock::now());
        let (request_id, is_queued, late_restarts) = (None, false, 0);
        let keeps_id = false;
        Self {
            remote,
            key,
            waiter,
            request_id,
            keeps_id,
            backoff,
            started,
            is_queued,
            late_restarts,
        }
    }

    pub(crate) fn request_id(&mut self) -> Result<&str> {
        let id = self.request_id.take().map_or_else(random::token, Ok)?;
        Ok(self.request_id.insert(id))
    }

    /// Returns the lease, or releases it and fails if it arrived too late to be used.
    pub(crate) fn accept(&mut self, lease: Lease) -> Result<Lease> {
        (self.request_id, self.is_queued) = (None, false);
        if lease.remaining().is_zero() {
            return Err(self.remote.too_late(lease.key()));
        }
        Ok(lease)
    }

    fn restart(&mut self) {
        self.request_id.take_if(|_| !self.keeps_id);
        self.is_queued = false;
    }

    /// Handles a request's outcome. Returns `None` when it is time for the next request.
    pub(crate) async fn settle<T>(
        &mut self,
        outcome: Result<Step<T>>,
    ) -> Result<Option<Waited<T>>> {
        let (left, backoff) = (self.waiter.left(), self.backoff.next_wait());
        let observe = self.waiter.observe;
        if outcome.is_ok() {
            self.remote.log_outage(None);
        }
        if let Ok(Step::Queued(ahead) | Step::Busy(ahead)) = &outcome
            && !self.waiter.wait.is_zero()
        {
            observe(self.key, &Wait::Behind(ahead));
        }
        let pause = match outcome {
            Ok(Step::Done(done)) => return Ok(Some(Waited::Done(done))),
            Ok(Step::Queued(ahead) | Step::Busy(ahead)) if left.is_zero() => {
                return Ok(Some(Waited::Rejected(self.key.clone(), ahead)));
            }
            Ok(Step::Queued(_)) => {
                let has_waited = clock::now().since(self.started) >= MIN_REQUEST_INTERVAL;
                if std::mem::replace(&mut self.is_queued, true) && !has_waited {
                    backoff.min(left)
                } else {
                    self.backoff.reset();
                    Duration::ZERO
                }
            }
            Ok(Step::Busy(_)) => {
                self.restart();
                backoff.min(left)
            }
            // The place in the queue expired, or the hold was lost before its response arrived.
            Err(error) if error.kind() == ErrorKind::Lost => {
                self.late_restarts += u32::from(left.is_zero());
                if self.late_restarts > MAX_LATE_RESTARTS {
                    return Err(error);
                }
                self.restart();
                backoff.min(MIN_REQUEST_INTERVAL)
            }
            Err(error) if error.is_transient() && !left.is_zero() => {
                self.remote.log_outage(Some(&error));
                observe(self.key, &Wait::Trouble(&error));
                backoff.min(left)
            }
            Err(error) => return Err(error),
        };
        if !pause.is_zero() {
            sleep(pause).await;
        }
        self.started = clock::now();
        Ok(None)
    }
}

impl Remote {
    /// Logs when requests start to fail during a wait, and when they succeed again.
    pub(crate) fn log_outage(&self, error: Option<&Error>) {
        match (error, self.shared.is_failing.swap(error.is_some(), Ordering::Relaxed)) {
            (Some(error), false) => tracing::warn!(?error, "store request failed, retrying"),
            (None, true) => tracing::warn!("the store is responding again"),
            _ => {}
        }
    }

    pub(crate) fn too_late(&self, key: &Key) -> Error {
        let detail = "the response arrived after the lease deadline. Use a longer TTL";
        self.error(ErrorKind::Unavailable, "lock", detail).about(key)
    }

    /// The error for a wait that timed out. `ahead` is what blocked the caller, and `missed` says
    /// what did not happen.
    pub(crate) fn timeout_error(
        &self,
        waiter: &Waiter<'_>,
        ahead: &Ahead,
        (attempt, missed): (&'static str, &str),
    ) -> Error {
        if let Some(left) = ahead.quarantine() {
            let detail = "the server restarted or failed over, and may have lost track of holders";
            return self
                .error(ErrorKind::Unavailable, attempt, detail)
                .because(QuarantineLeft(left));
        }
        self.error(ErrorKind::TimedOut, attempt, &format!("{missed} within {}", exact(waiter.wait)))
    }
}
