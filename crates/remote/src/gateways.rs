//! Failover: sends a request to each gateway in turn, until one returns a usable response.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::Duration;

use leasehold::{Effect, Error, ErrorKind, Key, Moment, clock};
use leasehold_operations::json::millis_up;
use leasehold_store::credentials::Account;
use leasehold_store::failure::Failure;
use leasehold_store::{random, url};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use crate::address::Address;
use crate::connection::Connection;
use crate::problem::{self, Problem};
use crate::version;

/// How long a healthy gateway may take beyond a request's wait. Its own store timeout is 10
/// seconds.
pub(crate) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);
/// The interval between health probes. A gateway is only probed while a response is overdue.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// The probe's path and timeout while another gateway is left to try.
const PROBE: (&str, Duration) = ("readyz", Duration::from_secs(2));
/// The probe for the last gateway to try. It does not check the store, so that the gateway has time
/// to report a failing store itself.
const LAST_PROBE: (&str, Duration) = ("healthz", Duration::from_secs(6));
/// The limit per gateway, because each request needs a file descriptor.
const MAX_CONCURRENT_REQUESTS: usize = 64;

/// A request, which may be sent several times.
pub(crate) struct Call {
    /// Completes "could not …" in an error message.
    attempt: &'static str,
    key: Option<Key>,
    path: String,
    pub(crate) body: Option<Value>,
    /// How long the gateway should wait for a lock or a permit.
    pub(crate) wait: Duration,
    /// How long the response may take beyond `wait`, as long as the gateway passes its health
    /// probes.
    pub(crate) timeout: Duration,
    /// Whether it is safe to send the request again after it may have taken effect.
    pub(crate) is_repeatable: bool,
    is_in_doubt: AtomicBool,
}

impl Call {
    /// A GET of `/v1/PATH`.
    pub(crate) fn new(attempt: &'static str, path: &str) -> Self {
        Self {
            attempt,
            key: None,
            path: format!("v1/{path}"),
            body: None,
            wait: Duration::ZERO,
            timeout: RESPONSE_TIMEOUT,
            is_repeatable: true,
            is_in_doubt: AtomicBool::new(false),
        }
    }

    /// A GET of a route in which `KEY` stands for the key.
    pub(crate) fn for_key(attempt: &'static str, route: &str, key: &Key) -> Self {
        let path = route.replace("KEY", &url::encode(key.as_str()));
        Self { key: Some(key.clone()), ..Self::new(attempt, &path) }
    }

    /// Makes it a POST. Null fields are omitted, so that similar routes can share a body.
    pub(crate) fn post(self, mut body: Value) -> Self {
        version::require(&mut body);
        Self { body: Some(without_nulls(body)), ..self }
    }

    /// Whether the request may have taken effect without a response that says so.
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.is_in_doubt.load(Relaxed)
    }

    pub(crate) fn error(&self, failure: Failure<impl Sized>, gateway: &str) -> Error {
        let effect = if self.is_in_doubt() { Effect::Unknown } else { Effect::None };
        let error = Failure { effect, ..failure }.into_error(self.attempt).at(gateway);
        self.key.iter().fold(error, Error::about)
    }

    fn parse<T: DeserializeOwned>(&self, body: &[u8]) -> Result<T, Failure> {
        #[derive(Deserialize)]
        struct About {
            key: String,
        }
        // A proxy that decodes the path turns `a%2F..%2Fb` into `b`.
        if let (Some(key), Ok(about)) = (&self.key, serde_json::from_slice::<About>(body))
            && about.key != key.as_str()
        {
            let detail =
                "the response is about another key. Make sure that no proxy decodes the path";
            return Err(Failure::new(ErrorKind::Invalid, detail).outcome_unknown());
        }
        serde_json::from_slice(body).map_err(|_| unreadable())
    }

    /// Serializes the body, with `wait` as the remaining wait time.
    fn text(&self, wait: Duration) -> Option<String> {
        let mut body = self.body.clone()?;
        let field = if body.get("lock").is_some() { &mut body["lock"] } else { &mut body };
        if !self.wait.is_zero() {
            field["wait_ms"] = millis_up(wait).max(1).into();
        }
        Some(body.to_string())
    }
}

fn without_nulls(value: Value) -> Value {
    let Value::Object(fields) = value else { return value };
    let fields = fields.into_iter().filter(|(_, value)| !value.is_null());
    fields.map(|(name, value)| (name, without_nulls(value))).collect()
}

pub(crate) struct Reply<T> {
    pub(crate) body: T,
    /// A moment before the gateway received the request. Leases are measured from it.
    pub(crate) sent: Moment,
}

pub(crate) struct Fault {
    pub(crate) error: Error,
    pub(crate) problem: Box<Problem>,
}

impl Fault {
    pub(crate) fn is_outage(&self) -> bool {
        self.error.is_transient() && !self.problem.is_rejected_login()
    }
}

impl From<Fault> for Error {
    fn from(fault: Fault) -> Self {
        fault.error
    }
}

#[derive(Debug)]
pub(crate) struct Gateways {
    all: Vec<(Address, Semaphore)>,
    /// The addresses, without their options.
    pub(crate) name: String,
    /// The index of the gateway to try first.
    preferred: AtomicUsize,
    /// Whether a gateway has responded, which shows that the address is right.
    has_responded: AtomicBool,
}

impl Gateways {
    pub(crate) fn new(addresses: Vec<Address>) -> Self {
        let name = addresses.iter().map(|it| it.base.as_str()).collect::<Vec<_>>().join(",");
        let all =
            addresses.into_iter().map(|it| (it, Semaphore::new(MAX_CONCURRENT_REQUESTS))).collect();
        Self { all, name, preferred: AtomicUsize::new(0), has_responded: AtomicBool::new(false) }
    }

    pub(crate) fn count(&self) -> usize {
        self.all.len()
    }

    pub(crate) fn preferred(&self) -> usize {
        self.preferred.load(Relaxed)
    }

    /// Tries each gateway at most once.
    pub(crate) async fn send<T: DeserializeOwned>(&self, call: &Call) -> Result<Reply<T>, Fault> {
        self.send_from(self.preferred(), call).await
    }

    /// Like [`Self::send`], but starts at the gateway with the index `first`.
    pub(crate) async fn send_from<T: DeserializeOwned>(
        &self,
        first: usize,
        call: &Call,
    ) -> Result<Reply<T>, Fault> {
        let began = clock::now();
        let (mut turn, mut rejection) = (0, None);
        loop {
            let (index, is_last) = ((first + turn) % self.count(), turn + 1 == self.count());
            let wait = call.wait.saturating_sub(clock::now().since(began));
            let mut failure = match Box::pin(self.send_to(index, call, wait, is_last)).await {
                Ok(reply) => {
                    self.preferred.store(index, Relaxed);
                    return Ok(reply);
                }
                Err(failure) => failure,
            };
            if failure.effect == Effect::Unknown && call.body.is_some() {
                call.is_in_doubt.store(true, Relaxed);
            }
            let problem = Box::new(std::mem::take(&mut failure.sign));
            let fault = Fault { error: call.error(failure, &self.all[index].0.base), problem };
            // A gateway that is shutting down returns the caller's place in the queue, which the
            // caller must send to the next gateway.
            let is_closing = fault.problem.place.is_some();
            if fault.problem.is_final() || is_closing {
                self.preferred.store(index + usize::from(is_closing), Relaxed);
                return Err(fault);
            }
            if is_last || (call.is_in_doubt() && !call.is_repeatable) {
                return Err(rejection.unwrap_or(fault));
            }
            tracing::debug!(error = ?fault.error, "trying the next gateway");
            // A rejected token or an old gateway is more useful to report than an outage.
            rejection = rejection.or((!fault.is_outage()).then_some(fault));
            turn += 1;
        }
    }

    /// Like [`Self::send`], but retries transient errors until `until`.
    ///
    /// Once a gateway has responded, errors that do not come from a gateway (a proxy's, for
    /// example) are retried too, because work that is not reported would run again.
    pub(crate) async fn send_with_retries<T: DeserializeOwned>(
        &self,
        call: &Call,
        until: Moment,
    ) -> Result<Reply<T>, Fault> {
        let mut backoff = random::backoff((Duration::from_millis(50), Duration::from_millis(500)));
        loop {
            let (outcome, pause) = (self.send(call).await, backoff.next_wait());
            let is_retryable = |Fault { error, problem }: &Fault| {
                error.is_transient()
                    || (!problem.is_from_gateway() && self.has_responded.load(Relaxed))
            };
            match &outcome {
                Err(fault) if is_retryable(fault) && clock::now() + pause < until => {}
                _ => return outcome,
            }
            sleep(pause).await;
        }
    }

    async fn send_to<T: DeserializeOwned>(
        &self,
        index: usize,
        call: &Call,
        wait: Duration,
        is_last: bool,
    ) -> Result<Reply<T>, Failure<Problem>> {
        let ((address, requests), is_sent) = (&self.all[index], &AtomicBool::new(false));
        address.login.ready().await?;
        let attempt = |account: Account| async move {
            let _permit = requests.acquire().await;
            let (token, mut sent) = (account.expose_password(), clock::now());
            let exchange = async {
                let connection = Connection::open(address).await?;
                sent = clock::now();
                is_sent.store(true, Relaxed);
                connection.exchange(&call.path, call.text(wait), token).await
            };
            let response = match exchange.await {
                Ok(response) => response,
                Err(lost) if lost.kind.is_transient() && is_sent.load(Relaxed) => {
                    return Err(lost.outcome_unknown().into());
                }
                // The proxy may have denied the request. Hide the error from `log_in`, which would
                // conclude that the access token was rejected.
                Err(failure) if failure.kind == ErrorKind::Denied && address.proxy.is_some() => {
                    return Ok(Err(failure.into()));
                }
                Err(failure) => return Err(failure.into()),
            };
            if response.status().is_success() {
                let body = call.parse(response.body())?;
                self.has_responded.store(true, Relaxed);
                return Ok(Ok(Reply { body, sent }));
            }
            let failure = problem::read(&response, call.key.as_ref(), token);
            let mut failure = version::explain(failure, &response, address, token).await;
            if failure.sign.is_from_gateway() {
                self.has_responded.store(true, Relaxed);
            } else if failure.kind == ErrorKind::Invalid && self.has_responded.load(Relaxed) {
                // Traefik, for example, returns 404 while the gateway's container restarts.
                failure.kind = ErrorKind::Unavailable;
            }
            // An outer `Err` can make `log_in` fetch a new token, so only return one if the token
            // may have been rejected.
            if failure.sign.is_authenticated() { Ok(Err(failure)) } else { Err(failure) }
        };
        let began = clock::now();
        let probe = if is_last { LAST_PROBE } else { PROBE };
        tokio::select! {
            biased;
            outcome = address.login.log_in(attempt) => outcome?,
            _ = timeout(wait + call.timeout, until_unready(address, wait, probe)) => {
                let failure = address.login.unanswered(clock::now().since(began));
                Err(if is_sent.load(Relaxed) { failure.outcome_unknown() } else { failure })
            }
        }
    }
}

pub(crate) fn unreadable() -> Failure {
    let detail = "the response is not from a compatible gateway. Check the address and its path";
    Failure::new(ErrorKind::Unavailable, detail).outcome_unknown()
}

/// Returns once an overdue gateway is frozen, unreachable or disconnected from its store. A plain
/// timeout could not tell this from a slow store, or from a job that is due in a moment.
async fn until_unready(address: &Address, wait: Duration, (path, limit): (&str, Duration)) {
    sleep(wait).await;
    loop {
        sleep(PROBE_INTERVAL).await;
        let probe = async { Connection::open(address).await?.exchange(path, None, "").await };
        match timeout(limit, probe).await {
            Ok(Ok(response)) if response.status().is_server_error() => return,
            // A gateway that is shutting down refuses connections, but finishes its requests.
            Ok(_) => {}
            Err(_) => return,
        }
    }
}
