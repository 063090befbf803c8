//! Takes the permits of a rate limit through gateways.

use std::time::Duration;

use leasehold::{Ahead, Away, Decision, ErrorKind, Key, Result};
use leasehold_operations::RateRequest;
use leasehold_operations::json::{millis, millis_up};
use leasehold_store::failure::Failure;
use serde::Deserialize;
use serde_json::json;

use crate::client::{Remote, Step, Waited, Waiter};
use crate::gateways::{Call, Fault};

const ATTEMPT: &str = "get a permit for";
/// The maximum wait of one request: normally, and with `--when-unavailable open`.
const MAX_LONG_POLLS: (Duration, Duration) = (Duration::from_secs(20), Duration::from_secs(1));
/// How long each gateway has to respond, beyond the request's wait. The help text promises this
/// value.
const GATEWAY_TIMEOUT: Duration = Duration::from_secs(4);

#[derive(Debug, Clone, Copy, Deserialize)]
pub struct Permits {
    pub allowed: bool,
    pub limit: u32,
    pub remaining: u32,
    pub retry_after_ms: u64,
    pub reset_after_ms: u64,
    /// Whether this process decided locally, because the store was unavailable.
    #[serde(skip)]
    pub alone: bool,
}

impl From<Decision> for Permits {
    fn from(decision: Decision) -> Self {
        let Decision { allowed, limit, remaining, retry_after, reset_after, alone, .. } = decision;
        let [retry_after_ms, reset_after_ms] = [retry_after, reset_after].map(millis_up);
        Self { allowed, limit, remaining, retry_after_ms, reset_after_ms, alone }
    }
}

impl Remote {
    /// Takes permits, or waits for them. `away` says what happens if no gateway responds.
    pub async fn take(
        &self,
        key: &Key,
        request: &RateRequest,
        wait: Duration,
        away: Away,
    ) -> Result<Permits> {
        let (gateways, is_open) = (&self.shared.gateways, away == Away::Open);
        let step = async |left: Duration| {
            let (mut fields, poll) =
                (json!(request), if is_open { MAX_LONG_POLLS.1 } else { MAX_LONG_POLLS.0 });
            fields["total_wait_ms"] = (left > poll).then(|| millis(left)).into();
            let mut call = Call::for_key(ATTEMPT, "limits/KEY/take", key).post(fields);
            call.wait = left.min(poll);
            let time_limit =
                GATEWAY_TIMEOUT * u32::try_from(gateways.count()).unwrap_or(1) + call.wait;
            let silent = || Fault {
                error: call.error(Failure::<()>::unanswered(time_limit), &gateways.name),
                problem: Box::default(),
            };
            let outcome = tokio::time::timeout(time_limit, gateways.send(&call)).await;
            let fault = match outcome.unwrap_or_else(|_| Err(silent())) {
                Ok(reply) => return Ok(Step::Done(reply.body)),
                Err(fault) if is_open && fault.is_outage() => {
                    return decide_locally(key, request).await.map(Step::Done);
                }
                Err(fault) => fault,
            };
            let rejection = fault.problem.decision.and_then(|it| Permits::deserialize(it).ok());
            Ok(match rejection.ok_or(fault.error)? {
                rejection if wait.is_zero() => Step::Done(Permits { allowed: false, ..rejection }),
                Permits { retry_after_ms: 0, .. } => Step::Queued(Ahead::default()),
                _ => Step::Busy(Ahead::default()),
            })
        };
        match self.retry_until_done(key, &Waiter::new(wait, &|_, _| {}), step).await? {
            Waited::Done(permits) => Ok(permits),
            Waited::Rejected(..) => {
                let wait = leasehold::duration::exact(wait);
                let detail = match request.permits() {
                    1 => format!("no permit became available within {wait}"),
                    count => format!("{count} permits did not become available within {wait}"),
                };
                Err(self.error(ErrorKind::TimedOut, ATTEMPT, &detail).about(key))
            }
        }
    }
}

async fn decide_locally(key: &Key, request: &RateRequest) -> Result<Permits> {
    let client = leasehold::Client::open("memory:")?;
    let limiter = request.limiter(&client, key.as_str(), Away::Open)?;
    Ok(Permits { alone: true, ..limiter.try_acquire(request.permits()).await?.into() })
}
