//! The gateway client, and the retry loop in which it waits for locks, jobs and permits.
//!
//! A *claim* is a request for a lock. If its response is lost, the lock may be held in this
//! client's name without its knowledge. The client tracks such lost claims, so that it does not
//! mistake its own hold for another client's.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use leasehold::duration::exact;
use leasehold::{Ahead, Client, CredentialsProvider, Error, ErrorKind, Key, Moment, Result, Wait};
use leasehold::{Party, Timing, clock};
use leasehold_operations::json::millis;
use leasehold_store::error::QuarantineLeft;
use leasehold_store::random;
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::address;
use crate::gateways::{Call, Fault, Gateways, Reply};
use crate::lease::{Lease, RETRY_TIMEOUT, Shared};

/// How long an exiting process waits for the response to an abandoned claim.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
/// How long after its TTL a store may still show a hold.
const LAPSE_DELAY: Duration = Duration::from_secs(10);
/// Prevents a busy loop if a gateway responds without waiting.
const MIN_REQUEST_INTERVAL: Duration = Duration::from_millis(50);

/// A caller's time limit, and the callback that receives its progress.
#[derive(Clone, Copy)]
pub struct Waiter<'a> {
    /// Zero for a single attempt, and `Duration::MAX` for no limit.
    pub(crate) wait: Duration,
    until: Moment,
    observe: &'a dyn Fn(&Key, &Wait<'_>),
}

impl<'a> Waiter<'a> {
    pub fn new(wait: Duration, observe: &'a dyn Fn(&Key, &Wait<'_>)) -> Self {
        Self { wait, until: clock::now() + wait, observe }
    }

    pub(crate) fn left(&self) -> Duration {
        self.until.since(clock::now())
    }
}

pub enum Waited<T> {
    Done(T),
    Rejected(Key, Ahead),
}

/// The result of one request during a wait.
pub(crate) enum Step<T> {
    Done(T),
    /// The gateway keeps the caller's place, so the next request needs no backoff.
    Queued(Ahead),
    /// The next request follows after a pause.
    Busy(Ahead),
    /// Like `Busy`, but the next request follows even if the wait is over.
    Blocked,
}

#[derive(Debug)]
pub struct Remote {
    pub(crate) shared: Arc<Shared>,
    owner: String,
    /// When the response to a claim was last lost. That claim may hold its key for a TTL.
    lost_claim: Arc<Mutex<Option<Moment>>>,
    is_failing: AtomicBool,
    /// Whether the last job run of this client was recorded as failed.
    pub(crate) has_failed_run: Arc<AtomicBool>,
    closing: CancellationToken,
}

impl fmt::Display for Remote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.shared.gateways.name)
    }
}

impl Remote {
    /// A client with the same owner and timing as `template`.
    pub fn new(
        url: &str,
        provider: Option<&CredentialsProvider>,
        template: Result<Client>,
    ) -> Result<Self> {
        let gateways = Gateways::new(address::parse(url, provider)?);
        let template = template.map_err(|error| error.at(&gateways.name))?;
        let shared = Shared { gateways, timing: template.timing(), cleanup: TaskTracker::new() };
        Ok(Self {
            shared: Arc::new(shared),
            owner: template.owner().to_owned(),
            lost_claim: Arc::default(),
            is_failing: AtomicBool::new(false),
            has_failed_run: Arc::default(),
            closing: CancellationToken::new(),
        })
    }

    pub fn owner(&self) -> &str {
        &self.owner
    }

    /// Waits briefly for the release of all dropped holds and places in queues. Those that are not
    /// released in time expire after their TTL.
    pub async fn close(&self) {
        let cleanup = &self.shared.cleanup;
        self.closing.cancel();
        cleanup.close();
        let done = async {
            // An abandoned claim starts a release when its grant arrives.
            while !cleanup.is_empty() {
                cleanup.wait().await;
            }
        };
        let _ = timeout(RETRY_TIMEOUT, done).await;
    }

    pub(crate) async fn get<T: DeserializeOwned>(&self, call: Call) -> Result<T> {
        Ok(self.shared.gateways.send(&call).await?.body)
    }

    pub(crate) fn error(&self, kind: ErrorKind, attempt: &'static str, detail: &str) -> Error {
        Error::new(kind, attempt, detail).at(self)
    }

    /// The fields of a request, with this client's owner and TTL.
    pub(crate) fn fields(&self, request: &impl Serialize) -> Value {
        let mut fields = json!(request);
        fields["owner"] = self.owner.as_str().into();
        fields["ttl_ms"] = millis(self.shared.timing.ttl()).into();
        fields
    }

    /// Sends a new claim from a task that outlives a cancelled caller. `adopt` wraps the response's
    /// tokens in tickets, which release them on drop, so an abandoned grant is released.
    pub(crate) async fn claim<T: DeserializeOwned + Send, F>(
        &self,
        call: Call,
        adopt: impl FnOnce(Arc<Shared>, Result<Reply<T>, Fault>) -> F + Send + 'static,
    ) -> Result<F::Output>
    where
        F: Future<Output: Send + 'static> + Send,
    {
        let (shared, lost_claim) = (Arc::clone(&self.shared), Arc::clone(&self.lost_claim));
        let closing = self.closing.clone();
        let task = self.shared.cleanup.spawn(async move {
            let outcome = tokio::select! {
                outcome = shared.gateways.send(&call) => outcome,
                () = async { closing.cancelled().await; sleep(DRAIN_TIMEOUT).await } => return None,
            };
            if call.is_in_doubt() {
                *lost_claim.lock() = Some(clock::now());
            }
            Some(adopt(shared, outcome).await)
        });
        let aborted = || self.error(ErrorKind::Unavailable, "lock", "the request was aborted");
        task.await.ok().flatten().ok_or_else(aborted)
    }

    /// Detects whether a proxy repeated the claim that was sent at `sent`. The first copy then
    /// holds the key under this client's name. Containers can share that name, so only a hold that
    /// began during the request counts.
    pub(crate) fn note_holder(&self, holder: Option<&Party>, sent: Moment) {
        let is_new = |age| Timing::trusted(age) <= clock::now().since(sent);
        if holder.is_some_and(|it| it.owner.as_str() == self.owner && it.age.is_some_and(is_new)) {
            *self.lost_claim.lock() = Some(clock::now());
        }
    }

    /// Whether the caller may be blocked by its own earlier claim, whose response was lost.
    pub(crate) fn may_be_own(&self, holder: Option<&Party>) -> bool {
        let Some(lost) = *self.lost_claim.lock() else { return false };
        let (since, ttl) = (clock::now().since(lost), self.shared.timing.ttl());
        match holder {
            // Nobody renews a lost claim, so a hold that lasts belongs to a client with the same name.
            Some(holder) if holder.owner.as_str() == self.owner => {
                holder.age.unwrap_or(since).min(since) < ttl + LAPSE_DELAY
            }
            Some(holder) if holder.units == holder.limit => false,
            _ => since < ttl,
        }
    }

    pub(crate) fn has_lost_claim(&self) -> bool {
        self.lost_claim.lock().is_some()
    }

    /// Whether `error` may be caused by a lost claim that reached a gateway after its retry.
    pub(crate) fn may_have_superseded_itself(&self, error: &Error) -> bool {
        error.kind() == ErrorKind::Superseded
            && self.has_lost_claim()
            && format!("{error} ").contains(&format!("request from {} ", self.owner))
    }

    /// The error for a key that [may be held](Self::may_be_own) by a lost claim. "Busy" would mean
    /// that another client is doing the work.
    pub(crate) fn behind_lost_claim(&self, attempt: &'static str, key: &Key) -> Error {
        let detail = "a response was lost, so this request may keep the key locked for up to one \
                      TTL. Retry, or use a longer --wait";
        self.error(ErrorKind::Unavailable, attempt, detail).about(key)
    }

    /// Returns the lease, or releases it and fails if it arrived too late to be used.
    pub(crate) fn check_in_time(&self, lease: Lease) -> Result<Lease> {
        if lease.remaining().is_zero() {
            let detail = "the response arrived after the lease deadline. Use a longer TTL";
            return Err(self.error(ErrorKind::Unavailable, "lock", detail).about(lease.key()));
        }
        Ok(lease)
    }

    /// Logs when requests start to fail during a wait, and when they succeed again.
    pub(crate) fn log_outage(&self, error: Option<&Error>) {
        match (error, self.is_failing.swap(error.is_some(), Ordering::Relaxed)) {
            (Some(error), false) => tracing::warn!(?error, "store request failed, retrying"),
            (None, true) => tracing::warn!("the store is responding again"),
            _ => {}
        }
    }

    /// Repeats `step`, passing it the remaining time, until it is done or the wait is over.
    pub(crate) async fn retry_until_done<T>(
        &self,
        key: &Key,
        waiter: &Waiter<'_>,
        mut step: impl AsyncFnMut(Duration) -> Result<Step<T>>,
    ) -> Result<Waited<T>> {
        // A place in a queue expires unless a request renews it.
        let max_delay = Duration::from_secs(1).min(self.shared.timing.ttl() / 10);
        let mut backoff = random::backoff((max_delay / 16, max_delay));
        loop {
            let (sent_at, outcome) = (clock::now(), step(waiter.left()).await);
            let (left, mut pause) = (waiter.left(), backoff.next_wait());
            if outcome.is_ok() {
                self.log_outage(None);
            }
            match &outcome {
                Ok(Step::Queued(ahead) | Step::Busy(ahead)) if !waiter.wait.is_zero() => {
                    (waiter.observe)(key, &Wait::Behind(ahead));
                }
                _ => {}
            }
            match outcome {
                Ok(Step::Done(done)) => return Ok(Waited::Done(done)),
                Ok(Step::Queued(ahead) | Step::Busy(ahead)) if left.is_zero() => {
                    return Ok(Waited::Rejected(key.clone(), ahead));
                }
                Ok(Step::Queued(_)) => {
                    backoff.reset();
                    pause = (sent_at + MIN_REQUEST_INTERVAL).since(clock::now()).min(left);
                }
                Ok(Step::Busy(_)) => pause = pause.min(left),
                Ok(Step::Blocked) => {}
                // The place in the queue expired, or the hold was lost before its response arrived.
                // Retry quickly, because with `--newest` our new claim would supersede a newer
                // caller that arrived during the pause.
                Err(error) if error.kind() == ErrorKind::Lost && !left.is_zero() => {
                    pause = pause.min(MIN_REQUEST_INTERVAL);
                }
                Err(error) if error.is_transient() && !left.is_zero() => {
                    self.log_outage(Some(&error));
                    (waiter.observe)(key, &Wait::Trouble(&error));
                    pause = pause.min(left);
                }
                Err(error) => return Err(error),
            }
            sleep(pause).await;
        }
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
