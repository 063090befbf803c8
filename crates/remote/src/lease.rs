//! A lock held through a gateway: its deadline, its renewals and its release.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt as _};
use leasehold::metrics::{DetachedMetrics, HoldMetrics};
use leasehold::{ErrorKind, Fence, Key, Moment, Released, Result, Timing, clock};
use leasehold_operations::{Ended, Granted};
use leasehold_store::clock::sleep_until;
use leasehold_store::failure::Failure;
use leasehold_store::random;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::task::{AbortOnDropHandle, TaskTracker};

use crate::gateways::{Call, Gateways, RESPONSE_TIMEOUT, Reply};

pub(crate) const RELEASE_ROUTE: &str = "locks/KEY/release";

/// How long a release is retried, which is long enough to outlast the restart of a gateway.
pub(crate) const RETRY_TIMEOUT: Duration = Duration::from_secs(4);
/// The longest time before a renewal without a response is also sent to the next gateway.
const MAX_HEDGE_DELAY: Duration = Duration::from_secs(2);
const NEVER: Moment = Moment::from_nanos(u64::MAX);

// The causes of a loss, as the library names them in `leasehold_losses_total` and in the log.
const LAPSED: (&str, &str) = ("not renewed in time", "not renewed in time");
const MAX_HOLD_REACHED: (&str, &str) =
    ("held for as long as a hold may last", "held for as long as a hold may last");
const BROKEN: (&str, &str) = (
    "somebody broke the lock, or the store forgot it",
    "an operator broke the lock, or the store lost it in a restart, a failover or an eviction",
);

/// The state that a client shares with its background tasks.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) gateways: Gateways,
    pub(crate) timing: Timing,
    /// The requests that should finish before the process exits.
    pub(crate) cleanup: TaskTracker,
}

/// The token of a hold or of a place in a queue, which is released in the background on drop.
pub(crate) struct Ticket {
    shared: Arc<Shared>,
    pub(crate) key: Key,
    pub(crate) token: String,
    release: Option<Call>,
}

impl Ticket {
    /// `route` is where the token is released. The route for a job also needs the `fence`.
    pub(crate) fn new(
        shared: &Arc<Shared>,
        key: Key,
        token: String,
        (route, fence): (&str, Option<u64>),
    ) -> Self {
        let body = json!({ "token": token, "fence": fence });
        let release = Some(Call::for_key("release", route, &key).post(body));
        Self { shared: Arc::clone(shared), key, token, release }
    }

    pub(crate) fn gateways(&self) -> &Gateways {
        &self.shared.gateways
    }

    /// Makes the drop release a job's lock without recording an outcome, which marks the run as
    /// crashed.
    pub(crate) fn abandon_run(&mut self) {
        let body = json!({ "token": self.token });
        self.release = Some(Call::for_key("release", RELEASE_ROUTE, &self.key).post(body));
    }

    /// Leaves the hold or place in the store when the ticket is dropped.
    pub(crate) fn keep(&mut self) {
        self.release = None;
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let runtime = tokio::runtime::Handle::try_current();
        let (Some(call), Ok(runtime)) = (self.release.take(), runtime) else { return };
        let (shared, until) = (Arc::clone(&self.shared), clock::now() + RETRY_TIMEOUT);
        let release = async move {
            shared.gateways.send_with_retries::<IgnoredAny>(&call, until).await.is_ok()
        };
        self.shared.cleanup.spawn_on(release, &runtime);
    }
}

#[derive(Deserialize)]
pub(crate) struct Renewal {
    left_ms: u64,
}

impl Reply<Renewal> {
    pub(crate) fn deadline(&self) -> Moment {
        self.sent + Duration::from_millis(self.body.left_ms)
    }
}

#[derive(Debug, Clone, Copy)]
struct State {
    /// The end of the lease. The gateway has already subtracted the drift margin.
    expires: Moment,
    /// The end of `--max-hold`.
    cap: Moment,
    /// Whether the loss has been signaled.
    is_lost: bool,
}

/// A hold that is renewed until it is lost, released or dropped. It is lost one grace period before
/// its deadline, and no later response revives it.
pub struct Lease {
    pub(crate) ticket: Ticket,
    fence: Fence,
    state: watch::Sender<State>,
    _renewals: AbortOnDropHandle<()>,
    _held: HoldMetrics,
}

impl fmt::Debug for Lease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lease").field("key", self.key()).finish_non_exhaustive()
    }
}

/// Computes when a new grant's lease expires.
///
/// The lease started after a wait that the gateway measured. Its clock may run fast, so the
/// reported wait is reduced by the drift margin. After a long wait, that would leave too little of
/// the lease, so the deadline comes from sending `renew` instead.
async fn first_deadline(shared: &Shared, grant: &Granted, sent: Moment, renew: &Call) -> Moment {
    let (ttl, waited) = (shared.timing.ttl(), Duration::from_millis(grant.waited_ms));
    let left = Duration::from_millis(grant.left_ms).min(ttl);
    if waited <= ttl {
        return (sent + Timing::trusted(waited)).min(clock::now()) + left;
    }
    match timeout(left, shared.gateways.send_with_retries::<Renewal>(renew, clock::now() + left))
        .await
    {
        Ok(Ok(reply)) => reply.deadline().min(reply.sent + ttl),
        _ => sent,
    }
}

impl Lease {
    /// Starts renewing a grant whose request was sent at `sent`.
    pub(crate) async fn start(ticket: Ticket, grant: &Granted, sent: Moment) -> Self {
        let key = ticket.key.clone();
        let call = Call::for_key("renew", "locks/KEY/renew", &key);
        let call = call.post(json!({ "token": ticket.token }));
        let expires = first_deadline(&ticket.shared, grant, sent, &call).await;
        let state = watch::Sender::new(State { expires, cap: NEVER, is_lost: false });
        let metrics = DetachedMetrics::new([&key]);
        let held = metrics.held(&key);
        let renewer = Renewer {
            shared: Arc::clone(&ticket.shared),
            key,
            call,
            state: state.clone(),
            metrics,
        };
        let renewals = AbortOnDropHandle::new(tokio::spawn(renewer.run()));
        Self { ticket, fence: Fence::new(grant.fence), state, _renewals: renewals, _held: held }
    }

    pub const fn key(&self) -> &Key {
        &self.ticket.key
    }

    pub const fn fence(&self) -> Fence {
        self.fence
    }

    pub fn start_max_hold_timer(&self, max_hold: Duration) {
        self.state.send_modify(|state| state.cap = clock::now() + max_hold);
    }

    /// The holder may act until this moment.
    pub fn deadline(&self) -> Moment {
        let state = self.state.borrow();
        state.expires.min(state.cap)
    }

    /// The time until the loss, which is zero for a lost hold.
    pub fn remaining(&self) -> Duration {
        let left = (self.deadline() - self.ticket.shared.timing.grace()).since(clock::now());
        if self.state.borrow().is_lost { Duration::ZERO } else { left }
    }

    pub async fn lost(&self) {
        // This cannot fail, because `self` has a sender.
        let _ = self.state.subscribe().wait_for(|state| state.is_lost).await;
    }

    /// The timeout for reporting the work's outcome, which leaves time for a second attempt.
    pub(crate) fn report_timeout(&self) -> Duration {
        (self.remaining() / 2).clamp(RETRY_TIMEOUT, RESPONSE_TIMEOUT)
    }

    pub(crate) fn has_reached_max_hold(&self) -> bool {
        let State { expires, cap, .. } = *self.state.borrow();
        cap <= expires && cap - self.ticket.shared.timing.grace() <= clock::now()
    }

    /// Stops the renewals and returns the token, with which another process can keep the hold.
    pub fn detach(mut self) -> String {
        self.ticket.keep();
        self.ticket.token.clone()
    }

    pub async fn release(mut self) -> Result<Released> {
        let until = clock::now() + RETRY_TIMEOUT.min(self.remaining());
        let Some(call) = self.ticket.release.take() else { return Ok(Released::Lost) };
        let held = release(self.ticket.gateways(), &call, until).await?.held;
        Ok(if held { Released::Held } else { Released::Lost })
    }
}

/// Sends a release, with retries. If a response was lost, `held: false` may only mean that the
/// first attempt succeeded, so it is reported as an error instead of a lost lock.
pub(crate) async fn release(gateways: &Gateways, call: &Call, until: Moment) -> Result<Ended> {
    let ended: Ended = gateways.send_with_retries(call, until).await?.body;
    if !ended.held && call.is_in_doubt() {
        let detail = "a response was lost, and the lock was no longer held at the next attempt";
        return Err(call.error(Failure::<()>::new(ErrorKind::Unavailable, detail), &gateways.name));
    }
    Ok(ended)
}

struct Renewer {
    shared: Arc<Shared>,
    key: Key,
    call: Call,
    state: watch::Sender<State>,
    metrics: DetachedMetrics,
}

impl Renewer {
    async fn run(self) {
        let renewing = async {
            tokio::select! {
                biased;
                () = self.until(|state| state.expires) => self.lose(LAPSED),
                () = self.renew() => self.lose(BROKEN),
            }
        };
        let mut renewing = std::pin::pin!(renewing);
        tokio::select! {
            biased;
            () = &mut renewing => return,
            () = self.until(|state| state.cap) => self.lose(MAX_HOLD_REACHED),
        }
        // Keep renewing while the command is stopped for `--max-hold`, so that a job can still
        // record its failure.
        let _ = timeout(self.shared.timing.grace(), renewing).await;
    }

    /// Waits until one grace period before a moment that may still move.
    async fn until(&self, moment: fn(&State) -> Moment) {
        let mut changes = self.state.subscribe();
        loop {
            let at = moment(&changes.borrow_and_update()) - self.shared.timing.grace();
            tokio::select! {
                biased;
                _ = changes.changed() => {}
                () = sleep_until(at) => return,
            }
        }
    }

    fn lose(&self, (label, cause): (&'static str, &str)) {
        if self.state.send_if_modified(|state| !std::mem::replace(&mut state.is_lost, true)) {
            self.metrics.lost(&self.key, label);
            tracing::warn!(key = ?self.key, cause, "lost");
        }
    }

    /// Renews the lease, and only returns when a gateway reports that the hold has ended.
    ///
    /// A slow request is never cancelled in favor of the next one, because its response may still
    /// be the first to arrive.
    async fn renew(&self) {
        let Shared { gateways, timing, .. } = &*self.shared;
        let lost_at = || self.state.borrow().expires - timing.grace();
        let hedge = MAX_HEDGE_DELAY.min(timing.slack() / 4);
        let (mut requests, mut backoff) =
            (FuturesUnordered::new(), random::backoff((hedge / 8, hedge)));
        let (mut next, mut is_failing, mut first) = (lost_at() - timing.slack(), false, 0);
        loop {
            let outcome = tokio::select! {
                biased;
                Some(outcome) = requests.next() => outcome,
                () = sleep_until(next) => {
                    // If a renewal is still in flight, try the next gateway too. Each lease keeps
                    // its own index, because with a shared index, an even number of leases would
                    // all come back to the same unresponsive gateway.
                    first = if requests.is_empty() { gateways.preferred() } else { first + 1 };
                    requests.push(gateways.send_from::<Renewal>(first, &self.call));
                    next = clock::now() + hedge;
                    continue;
                }
            };
            match outcome {
                Ok(_) if lost_at() <= clock::now() => return std::future::pending().await,
                Ok(reply) => {
                    let left = self.state.borrow().expires.since(clock::now());
                    self.metrics.renewed(left.div_duration_f64(Timing::trusted(timing.ttl())));
                    let expires = reply.deadline().min(reply.sent + timing.ttl());
                    self.state.send_modify(|state| state.expires = state.expires.max(expires));
                    requests.clear();
                    backoff.reset();
                    next = lost_at() - timing.slack();
                    if std::mem::take(&mut is_failing) {
                        tracing::warn!("lock renewals are succeeding again");
                    }
                }
                Err(fault) if fault.error.kind() == ErrorKind::Lost => return,
                Err(fault) => {
                    next = next.min(clock::now() + backoff.next_wait());
                    if !std::mem::replace(&mut is_failing, true) {
                        tracing::warn!(error = ?fault.error, "lock renewal failed, retrying");
                    }
                }
            }
        }
    }
}
