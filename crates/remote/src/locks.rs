//! Acquires locks through gateways: one key, several keys, a member of a pool, or leadership.
//!
//! A waiting caller long-polls. Each response gives it a *place*, a token for its position in the
//! queue, which it sends with the next request.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use leasehold::metrics::DetachedMetrics;
use leasehold::{Ahead, ClientBuilder, ErrorKind, Key, Result, clock};
use leasehold_operations::json::Party;
use leasehold_operations::{Granted, Kind, LockRequest, OnDeadlock, Within, process_environment};
use serde::Deserialize;
use serde_json::json;
use tracing::Instrument as _;

use crate::client::{Remote, Step, Waited, Waiter};
use crate::gateways::{Call, Fault, Reply, unreadable};
use crate::lease::{Lease, RELEASE_ROUTE, Shared, Ticket};

/// The minimum and maximum wait of one request. A gateway needs about two seconds to find a
/// deadlock. After a longer wait at a frozen gateway, the place could expire before the failover.
const LONG_POLL_RANGE: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(5));
/// For this many rounds, a caller that needs several keys releases all the others while it waits
/// for one.
const YIELDING_ROUNDS: u32 = 3;
/// A gateway accepts 128 holds in `within`, and a nested command needs one of them.
const MAX_WITHIN: usize = 127;

/// What a caller needs of its keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    All,
    Any,
    /// Leadership in the election with this key.
    Leadership,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Response {
    Granted(Granted),
    Queued { key: String, place: String, rank: Option<u32>, holder: Option<Party> },
    QueuedForAny { places: Vec<Place>, holder: Option<Party> },
}

#[derive(Deserialize)]
struct Place {
    key: String,
    token: String,
}

/// The outcome of a request, and the places that it returned.
type Progress = (Result<Step<Lease>>, Vec<Ticket>);

pub(crate) fn ahead(rank: Option<u32>, holder: Option<Party>) -> Ahead {
    let holder = holder.map(Party::read);
    let is_foreign = holder.as_ref().is_some_and(|holder| holder.claim.is_none());
    Ahead::new(rank, holder, is_foreign)
}

/// Whether this process runs inside the command of another `leasehold`, which holds a lock.
pub(crate) fn is_nested() -> bool {
    process_environment(ClientBuilder::OUTER_HOLDER).is_some()
}

impl Remote {
    /// Acquires the locks, and returns them in the same order. Only a caller that does not wait
    /// gets a rejection. A wait that times out is an error.
    pub async fn lock(
        &self,
        wanted: &[(Key, LockRequest)],
        need: Need,
        waiter: &Waiter<'_>,
    ) -> Result<Waited<Vec<Lease>>> {
        let began = clock::now();
        let keys: Vec<Key> = wanted.iter().map(|(key, _)| key.clone()).collect();
        let outcome = if need == Need::All && keys.len() > 1 {
            self.lock_all(wanted, waiter).await?
        } else {
            match self.lock_one(&keys, &wanted[0].1, need, waiter).await? {
                Waited::Done(lease) => Waited::Done(vec![lease]),
                Waited::Rejected(key, ahead) => Waited::Rejected(key, ahead),
            }
        };
        match &outcome {
            Waited::Done(leases) => {
                let (key, term) =
                    (leases[0].key(), (need == Need::Leadership).then(|| leases[0].fence()));
                DetachedMetrics::new([key]).granted(key, began, term);
            }
            Waited::Rejected(key, ahead)
                if self.may_be_own(ahead.holder.as_ref().filter(|_| need != Need::Any)) =>
            {
                return Err(self.behind_lost_claim("lock", key));
            }
            Waited::Rejected(..) if waiter.wait.is_zero() => {}
            Waited::Rejected(_, ahead) if need == Need::Any => {
                let missed = ("lock a member of a pool", "no member was granted");
                return Err(self.timeout_error(waiter, ahead, missed));
            }
            Waited::Rejected(_, ahead) if keys.len() > 1 => {
                let keys: Vec<_> = keys.iter().map(|key| format!("{key:?}")).collect();
                let missed = format!("{} were not all granted", keys.join(", "));
                return Err(self.timeout_error(waiter, ahead, ("lock all keys", &missed)));
            }
            Waited::Rejected(key, ahead) => {
                return Err(self
                    .timeout_error(waiter, ahead, ("lock", "it was not granted"))
                    .about(key));
            }
        }
        Ok(outcome)
    }

    /// Waits for one busy key at a time, and tries the others. A caller that is repeatedly
    /// overtaken keeps the keys that sort earlier, as all clients do, so it neither starves nor
    /// deadlocks.
    async fn lock_all(
        &self,
        wanted: &[(Key, LockRequest)],
        waiter: &Waiter<'_>,
    ) -> Result<Waited<Vec<Lease>>> {
        let mut sorted = BTreeMap::new();
        for (key, request) in wanted {
            if sorted.insert(key, request).is_some() {
                let detail = "it is listed twice, so the second lock would wait for the first";
                return Err(leasehold::Error::new(ErrorKind::Invalid, "lock", detail).about(key));
            }
        }
        let (mut held, mut rounds) = (BTreeMap::<&Key, Lease>::new(), 0);
        while let Some((&key, &request)) = sorted.iter().find(|(key, _)| !held.contains_key(*key)) {
            let keys = std::slice::from_ref(key);
            let once = Waiter::new(Duration::ZERO, &|_, _| {});
            let mut outcome = self.lock_one(keys, request, Need::All, &once).await;
            let must_wait = match &outcome {
                Ok(tried) => matches!(tried, Waited::Rejected(..)),
                Err(error) => error.is_transient(),
            };
            if must_wait && !waiter.wait.is_zero() {
                held.retain(|kept, _| rounds >= YIELDING_ROUNDS && *kept < key);
                rounds += 1;
                let within = held.values().rev().take(MAX_WITHIN);
                let within =
                    within.map(|it| Within { key: it.key().to_string(), fence: it.fence().get() });
                let request = LockRequest { within: within.collect(), ..request.clone() };
                outcome = self.lock_one(keys, &request, Need::All, waiter).await;
            }
            match outcome? {
                Waited::Done(lease) => held.insert(key, lease),
                Waited::Rejected(key, ahead) => return Ok(Waited::Rejected(key, ahead)),
            };
            if let Some(lost) = held.extract_if(.., |_, it| it.remaining().is_zero()).last()
                && waiter.left().is_zero()
            {
                self.check_in_time(lost.1)?;
            }
        }
        Ok(Waited::Done(wanted.iter().filter_map(|(key, _)| held.remove(key)).collect()))
    }

    /// Acquires one of `keys`. There are several only for a pool.
    pub(crate) async fn lock_one(
        &self,
        keys: &[Key],
        request: &LockRequest,
        need: Need,
        waiter: &Waiter<'_>,
    ) -> Result<Waited<Lease>> {
        let mut request = LockRequest { on_deadlock: Some(OnDeadlock::Fail), ..request.clone() };
        if need != Need::Any && is_nested() {
            // The owner name links this wait to the `leasehold run` around it, but a gateway only
            // looks for a deadlock from the keys in `within`. No hold has the fencing token 0.
            request.within.push(Within { key: keys[0].to_string(), fence: 0 });
        }
        let poll = (self.shared.timing.ttl() / 3).clamp(LONG_POLL_RANGE.0, LONG_POLL_RANGE.1);
        let mut places: Vec<Ticket> = Vec::new();
        let step = async |left: Duration| {
            let mut call = self.call(keys, &request, need, &places);
            let (keys, sent) = (keys.to_vec(), clock::now());
            let (step, returned) = if places.is_empty() {
                // Make the first request return a place at once, so that the caller keeps its
                // position if the gateway fails during the wait.
                call.wait = waiter.wait.min(Duration::from_millis(1));
                self.claim(call, move |shared, reply| adopt(shared, keys, need, reply)).await?
            } else {
                call.wait = left.min(poll);
                let reply = self.shared.gateways.send(&call).await;
                adopt(Arc::clone(&self.shared), keys, need, reply).await
            };
            let may_retry = request.newest == Some(true) && !waiter.left().is_zero();
            let step = match step {
                // With `--newest`, this grant arrived too late to use, but a new claim would
                // supersede the callers that have arrived since. Resending the place lets the
                // gateway decide, so the late grant must not be released.
                Ok(Step::Done(late))
                    if may_retry && !places.is_empty() && late.remaining().is_zero() =>
                {
                    late.detach();
                    return Ok(Step::Blocked);
                }
                Err(error) if may_retry && self.may_have_superseded_itself(&error) => {
                    Ok(Step::Blocked)
                }
                step => step,
            };
            if let (Ok(Step::Queued(ahead) | Step::Busy(ahead)), []) = (&step, &places[..]) {
                self.note_holder(ahead.holder.as_ref(), sent);
            }
            // Dropping an old place releases it, which must not happen if it has been granted or
            // the response replaced its token.
            let granted = if let Ok(Step::Done(lease)) = &step { Some(lease.key()) } else { None };
            for place in &mut places {
                if granted == Some(&place.key) || returned.iter().any(|new| new.key == place.key) {
                    place.keep();
                }
            }
            if !returned.is_empty() || !step.as_ref().is_err_and(leasehold::Error::is_transient) {
                places = returned;
            }
            match step? {
                Step::Done(lease) => self.check_in_time(lease).map(Step::Done),
                step => Ok(step),
            }
        };
        let span = tracing::info_span!("wait", key = keys[0].as_str());
        self.retry_until_done(&keys[0], waiter, step).instrument(span).await
    }

    fn call(&self, keys: &[Key], request: &LockRequest, need: Need, places: &[Ticket]) -> Call {
        let mut fields = self.fields(request);
        if need == Need::Any {
            let keys: Vec<_> = keys.iter().map(Key::as_str).collect();
            let places =
                places.iter().map(|it| json!({ "key": it.key.as_str(), "token": it.token }));
            let body =
                json!({ "keys": keys, "lock": fields, "places": places.collect::<Vec<_>>() });
            return Call::new("lock a member of a pool", "acquire-any").post(body);
        }
        fields["place"] = places.first().map(|place| place.token.as_str()).into();
        let route =
            if need == Need::Leadership { "elections/KEY/campaign" } else { "locks/KEY/acquire" };
        Call::for_key("lock", route, &keys[0]).post(fields)
    }
}

/// Wraps the grant or the places in a response in tickets, so that they are released on drop.
async fn adopt(
    shared: Arc<Shared>,
    keys: Vec<Key>,
    need: Need,
    outcome: Result<Reply<Response>, Fault>,
) -> Progress {
    let ticket = |key: &str, token: String, route| {
        let key = keys.iter().find(|asked| asked.as_str() == key)?;
        Some(Ticket::new(&shared, key.clone(), token, (route, None)))
    };
    let (step, places) = match outcome.map(|reply| (reply.body, reply.sent)) {
        Ok((Response::Granted(grant), sent)) => {
            let route =
                if need == Need::Leadership { "elections/KEY/resign" } else { RELEASE_ROUTE };
            let step = match ticket(&grant.key, grant.token.clone(), route) {
                Some(ticket) => Ok(Step::Done(Lease::start(ticket, &grant, sent).await)),
                None => Err(unreadable().into_error("lock").at(&shared.gateways.name)),
            };
            (step, vec![])
        }
        Ok((Response::Queued { key, place, rank, holder }, _)) => {
            (Ok(Step::Queued(ahead(rank, holder))), vec![Place { key, token: place }])
        }
        Ok((Response::QueuedForAny { places, holder }, _)) => {
            (Ok(Step::Queued(ahead(None, holder))), places)
        }
        Err(Fault { problem, .. }) if problem.has_kind(Kind::Held) => {
            (Ok(Step::Busy(ahead(None, problem.holder))), vec![])
        }
        Err(Fault { error, problem }) => {
            let place = problem.place.map(|token| Place { key: keys[0].to_string(), token });
            (Err(error), place.into_iter().collect())
        }
    };
    (step, places.into_iter().filter_map(|it| ticket(&it.key, it.token, RELEASE_ROUTE)).collect())
}
