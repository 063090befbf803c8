//! Jobs and idempotency keys through a gateway.
//!
//! For both, `begin` grants a *turn*: a hold that gives the right to do the work. The caller then
//! reports the outcome, which the gateway records. See `client.rs` for lost claims.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use leasehold::metrics::{DetachedMetrics, IdOutcome};
use leasehold::{
    Ahead, Begin, Delivery, ErrorKind, Key, Moment, Released, Result, RunState, clock,
};
use leasehold_operations::json::{Job, Party, Pause, Times, millis};
use leasehold_operations::{Ended, Granted, IdempotentRequest, JobRequest, LockRequest, RunInfo};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::client::{Remote, Step, Waited, Waiter};
use crate::gateways::{Call, Fault, Reply, unreadable};
use crate::lease::{Lease, RELEASE_ROUTE, RETRY_TIMEOUT, Ticket};
use crate::locks::{Need, ahead, is_nested};

const END_ROUTE: &str = "jobs/KEY/end";
/// The timeout for `begin`. It is long because the gateway waits for a job that is due soon, for up
/// to its `--longest-wait`.
const BEGIN_TIMEOUT: Duration = Duration::from_secs(65);
/// Lost `begin` requests count as crashed runs, so a caller adds retries to make up for its own.
/// This limit makes it give up eventually.
const MAX_EXTRA_RETRIES: u32 = 10;
/// The note of a caller that only waits for a job's key, and releases it as soon as it is granted.
const WAITING: &str = "waiting for the job";

#[derive(Deserialize)]
struct JobResponse {
    action: String,
    reason: Option<String>,
    turn: Option<Granted>,
    run: Option<Job>,
    pause: Option<Pause>,
    holder: Option<Party>,
    times: Option<Times>,
}

/// Why a job does not run now, other than that another host is running it.
pub enum Skip {
    Done(Job),
    Failed(Job),
    TooSoon(Job),
    Paused(Pause),
    Missed,
}

impl Skip {
    pub fn new(key: &Key, begin: Begin) -> Self {
        match begin {
            Begin::Ran(run) => Self::Done(Job::new(key, run)),
            Begin::Failed(run) => Self::Failed(Job::new(key, run)),
            Begin::TooSoon(run) => Self::TooSoon(Job::new(key, run)),
            Begin::Paused(pause) => Self::Paused(pause.into()),
            _ => Self::Missed,
        }
    }
}

pub enum JobStart {
    Turn(Box<RemoteTurn>),
    NoTurn { why: Box<Skip>, is_error: bool, times: Option<Times> },
}

/// The right to run a job now.
#[derive(Debug)]
pub struct RemoteTurn {
    pub lease: Lease,
    pub run: RunInfo,
    /// Set if the run is recorded as failed. Shared with the client.
    has_failed: Arc<AtomicBool>,
}

/// How a job's command ended. `ok` is `None` if it was interrupted or never started, in which case
/// the next host runs the job.
#[derive(Debug, Clone, Copy, Default)]
pub struct RunEnd {
    pub ok: Option<bool>,
    pub code: Option<i32>,
    pub signal: Option<i32>,
}

#[derive(Deserialize)]
struct Recorded {
    #[serde(deserialize_with = "Option::deserialize")]
    ok: Option<bool>,
}

/// The response to `begin` for an idempotency key. Both fields must be present, even if null,
/// because otherwise any JSON object would be read as "no turn, the work is done".
#[derive(Deserialize)]
struct IdResponse {
    #[serde(deserialize_with = "Option::deserialize")]
    turn: Option<Granted>,
    #[serde(deserialize_with = "Option::deserialize")]
    result: Option<String>,
}

#[derive(Debug)]
pub struct RemoteWork {
    pub lease: Lease,
    /// The fields of the `begin` request, which `finish` sends again.
    request: Value,
}

impl Remote {
    /// Starts a job if it is due. Time since `requested_at` is not treated as lateness.
    pub async fn begin_job(
        &self,
        key: &Key,
        request: &JobRequest,
        requested_at: Moment,
        waiter: &Waiter<'_>,
    ) -> Result<Waited<JobStart>> {
        let began = clock::now();
        let (mut should_queue, mut retry_until, mut retries) = (false, None, request.retries);
        let step = async |left: Duration| {
            // `begin` has no queue, but deadlock detection only sees queued callers. A nested
            // caller therefore waits in the key's lock queue, and releases the lock at once.
            if std::mem::take(&mut should_queue) && !left.is_zero() {
                let request = LockRequest { note: Some(WAITING.into()), ..LockRequest::default() };
                match self.lock_one(std::slice::from_ref(key), &request, Need::All, waiter).await? {
                    Waited::Done(lease) => drop(lease),
                    Waited::Rejected(_, ahead) => return Ok(Step::Busy(ahead)),
                }
            }
            let step = match self.try_job(key, request, requested_at, &mut retries).await {
                // A request whose response was lost may have started the run, which other hosts
                // would then skip. Keep retrying for a short time, even though the wait is over.
                Err(error)
                    if error.is_transient()
                        && left.is_zero()
                        && self.may_be_own(None)
                        && clock::now()
                            < *retry_until.get_or_insert(clock::now() + RETRY_TIMEOUT) =>
                {
                    return Ok(Step::Blocked);
                }
                step => step?,
            };
            // Never queue behind another caller that is only waiting, or the two would pass the key
            // back and forth forever.
            should_queue = is_nested()
                && matches!(&step, Step::Busy(Ahead { holder: Some(it), .. }) if it.note.as_str() != WAITING);
            retry_until = None;
            Ok(step)
        };
        // If an operator froze the key, a versioned job fails instead of being reported as busy,
        // because no other host is running it.
        let is_version = request.version.is_some();
        let is_frozen =
            |ahead: &Ahead| ahead.holder.as_ref().is_some_and(leasehold::Party::is_freeze);
        match self.retry_until_done(key, waiter, step).await? {
            Waited::Rejected(_, ahead) if is_version && is_frozen(&ahead) => {
                let why = Box::new(Skip::new(key, Begin::behind(ahead)));
                Ok(Waited::Done(JobStart::NoTurn { why, is_error: true, times: None }))
            }
            Waited::Rejected(_, ahead) if !waiter.wait.is_zero() => {
                Err(self.timeout_error(waiter, &ahead, ("lock", "it was not granted")).about(key))
            }
            outcome => {
                if let Waited::Done(JobStart::Turn(_)) = outcome {
                    DetachedMetrics::new([key]).granted(key, began, None);
                }
                Ok(outcome)
            }
        }
    }

    /// Sends `begin` once, with `retries` instead of the request's own.
    async fn try_job(
        &self,
        key: &Key,
        request: &JobRequest,
        requested_at: Moment,
        retries: &mut u32,
    ) -> Result<Step<JobStart>> {
        let (mut fields, sent) = (self.fields(request), clock::now());
        fields["retries"] = (*retries).into();
        fields["no_later_than_ms"] = request
            .no_later_than_ms
            .map(|late| late.saturating_add(millis(sent.since(requested_at))))
            .into();
        let mut call = Call::for_key("start the job", "jobs/KEY/begin", key).post(fields);
        call.timeout = BEGIN_TIMEOUT;
        let own = key.clone();
        let claiming = self.claim(call, async move |shared, reply| {
            let Reply::<JobResponse> { body, sent } = reply?;
            let Some(turn) = &body.turn else { return Ok((None, body)) };
            let ticket =
                Ticket::new(&shared, own, turn.token.clone(), (END_ROUTE, Some(turn.fence)));
            Ok::<_, Fault>((Some(Lease::start(ticket, turn, sent).await), body))
        });
        let step = match claiming.await?? {
            (Some(lease), response) => {
                let run = response.turn.as_ref().and_then(RunInfo::of);
                let run = run
                    .ok_or_else(|| unreadable().into_error("start the job").at(self).about(key))?;
                let (lease, has_failed) =
                    (self.check_in_time(lease)?, Arc::clone(&self.has_failed_run));
                Step::Done(JobStart::Turn(Box::new(RemoteTurn { lease, run, has_failed })))
            }
            (None, response) => self
                .without_turn(response, sent)
                .ok_or_else(|| unreadable().into_error("start the job").at(self).about(key))?,
        };
        // The store cannot tell a lost `begin` from a crash, and fails a job after four crashes. If
        // our own lost request may have caused that, try again with more retries.
        if let Step::Done(JobStart::NoTurn { why, .. }) = &step
            && let Skip::Failed(run) = &**why
            && (run.state == RunState::Died && run.owner == self.owner() && self.has_lost_claim())
            && run.failures > *retries
            && run.failures <= request.retries.saturating_add(MAX_EXTRA_RETRIES)
        {
            *retries = run.failures;
            return Ok(Step::Blocked);
        }
        Ok(step)
    }

    /// Interprets a response that grants no turn. Returns `None` if it is malformed.
    fn without_turn(&self, response: JobResponse, sent: Moment) -> Option<Step<JobStart>> {
        let JobResponse { action, reason, run, pause, holder, times, .. } = response;
        let (reason, is_error, ahead) = (reason?, action != "skip", ahead(None, holder));
        self.note_holder(ahead.holder.as_ref(), sent);
        if reason == "running" && self.may_be_own(ahead.holder.as_ref()) {
            // Our own lost claim may hold the job. Other hosts would then skip it, so keep trying
            // until that claim expires.
            return Some(Step::Blocked);
        }
        let why = match reason.as_str() {
            "running" => return Some(Step::Busy(ahead)),
            // The key is frozen.
            "paused" if ahead.holder.is_some() => return Some(Step::Busy(ahead)),
            "paused" => Skip::Paused(pause?),
            "done" => Skip::Done(run?),
            "failed" => Skip::Failed(run?),
            "too_soon" => Skip::TooSoon(run?),
            "missed" => Skip::Missed,
            _ => return None,
        };
        Some(Step::Done(JobStart::NoTurn { why: Box::new(why), is_error, times }))
    }

    /// Whether this client's last run failed, and the job has one of its `retries` left.
    pub async fn may_retry(&self, key: &Key, retries: u32) -> bool {
        if !self.has_failed_run.swap(false, Ordering::Relaxed) {
            return false;
        }
        // An access token without the `read` permission gets an empty list. Retry in that case, and
        // let the gateway's response to `begin` decide.
        let jobs = self.jobs(key.as_str()).await.unwrap_or_default();
        jobs.jobs.iter().all(|job| job.key != key.as_str() || job.failures <= retries)
    }

    /// Makes one attempt to start the work for an id.
    pub async fn begin_id(
        &self,
        key: &Key,
        request: &IdempotentRequest,
        will_retry: bool,
    ) -> Result<Delivery<RemoteWork>> {
        let mut call = Call::for_key("process", "idempotency/KEY/begin", key);
        // Request a minimal wait if the caller will retry, because the gateway only checks for a
        // nested call (which would wait for itself) in requests that wait.
        call.wait = Duration::from_millis(will_retry.into());
        let (own, fields, sent) = (key.clone(), self.fields(request), clock::now());
        let claiming = self.claim(call.post(fields), async move |shared, reply| {
            let Reply::<IdResponse> { body, sent } = reply?;
            let Some(turn) = body.turn else { return Ok(Delivery::Done(body.result)) };
            let ticket = Ticket::new(&shared, own, turn.token.clone(), (RELEASE_ROUTE, None));
            Ok(Delivery::First(Lease::start(ticket, &turn, sent).await))
        });
        let outcome = claiming.await?.map_err(|Fault { error, problem }| {
            let holder = problem.holder.map(Party::read);
            self.note_holder(holder.as_ref(), sent);
            let is_own = error.kind() == ErrorKind::InProgress && self.may_be_own(holder.as_ref());
            if is_own { self.behind_lost_claim("process", key) } else { error }
        });
        self.log_outage(outcome.as_ref().err().filter(|it| will_retry && it.is_transient()));
        Ok(match outcome? {
            Delivery::Done(result) => Delivery::Done(result),
            Delivery::First(lease) => {
                let lease = self.check_in_time(lease)?;
                DetachedMetrics::new([key]).delivered(key, IdOutcome::First);
                Delivery::First(RemoteWork { lease, request: json!(request) })
            }
        })
    }
}

impl RemoteTurn {
    /// Records the end of a run and releases its lock.
    pub async fn end(self, end: RunEnd) -> Result<Released> {
        let Self { mut lease, has_failed, .. } = self;
        let reached_max_hold = lease.has_reached_max_hold();
        if lease.remaining().is_zero() && !reached_max_hold {
            lease.ticket.abandon_run();
            return Ok(Released::Lost);
        }
        let is_success = end.ok == Some(true);
        let until = clock::now() + if is_success { lease.remaining() } else { RETRY_TIMEOUT };
        let mut call = Call::for_key("finish the job", END_ROUTE, lease.key()).post(json!({
            "token": lease.ticket.token,
            "fence": lease.fence().get(),
            "ok": end.ok,
            "code": end.code,
            "signal": end.signal,
            "reached_max_hold": reached_max_hold.then_some(true),
        }));
        call.timeout = lease.report_timeout();
        // If the outcome is not recorded, a release would make the next host repeat the work.
        lease.ticket.keep();
        let ok = match lease.ticket.gateways().send_with_retries::<Recorded>(&call, until).await {
            Ok(reply) => reply.body.ok,
            // Only trust `Lost` if no response went missing. Otherwise an earlier attempt may have
            // succeeded, and a later run may have replaced its record.
            Err(fault) if fault.error.kind() == ErrorKind::Lost && !call.is_in_doubt() => {
                return Ok(Released::Lost);
            }
            Err(fault) => return Err(fault.error),
        };
        has_failed.store(ok == Some(false), Ordering::Relaxed);
        DetachedMetrics::new([lease.key()]).ran(lease.key(), ok);
        // A run that reached `--max-hold` has failed, whatever its command reports.
        Ok(if is_success && ok != Some(true) { Released::Lost } else { Released::Held })
    }
}

impl RemoteWork {
    /// Records that the work is done, and releases its lock.
    pub async fn finish(self, result: Option<&str>) -> Result<()> {
        let Self { mut lease, request: mut fields } = self;
        fields["token"] = lease.ticket.token.as_str().into();
        fields["fence"] = lease.fence().get().into();
        fields["result"] = result.into();
        let mut call = Call::for_key("process", "idempotency/KEY/finish", lease.key()).post(fields);
        call.timeout = lease.report_timeout();
        lease.ticket.keep();
        let until = clock::now() + lease.remaining();
        match lease.ticket.gateways().send_with_retries::<Ended>(&call, until).await {
            Ok(_) => Ok(()),
            Err(fault) if fault.problem.reason.as_deref() == Some("no-result") => {
                Err(fault.error.no_result())
            }
            Err(fault) => Err(fault.error),
        }
    }
}
