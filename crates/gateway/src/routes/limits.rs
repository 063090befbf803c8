//! Routes for rate limits, whose permits are shared by all callers of a key.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::HeaderValue;
use axum::response::{IntoResponse, Response};
use futures::stream::{self, StreamExt};
use leasehold::{Away, Error, Limiter};
use leasehold_operations::json::Decision;
use leasehold_operations::{RateRequest, take_within};
use serde::Serialize;
use utoipa::ToSchema;

use crate::cache::limiters::{PermitCounts, RateName};
use crate::cache::reading::{MAX_CONCURRENT_READS, collect_successful};
use crate::gateway::Gateway;
use crate::problem::{Kind, Problem, seconds};
use crate::request::access::{Caller, Verb};
use crate::request::input::{Input, Name};

const MAX_LISTED: usize = 200;

/// Take permits from a rate limit
///
/// Takes all the requested permits or none. With `wait_ms`, the request waits for its turn, and
/// smaller requests cannot overtake it. The headers `RateLimit-Limit`, `RateLimit-Remaining` and
/// `RateLimit-Reset` (in seconds) repeat the values in the body. If the response is lost, the
/// permits are still consumed.
#[utoipa::path(
    post, path = "/v1/limits/{key}/take", tag = "limits",
    request_body = RateRequest,
    params(Name),
    responses(
        (status = 200, description = "The permits were taken", body = Decision, headers(
            ("RateLimit-Limit" = u64, description = "The most permits that can be taken at once"),
            ("RateLimit-Remaining" = u64, description = "How many permits are available now"),
            ("RateLimit-Reset" = u64, description = "Seconds until all permits are refilled")
        )),
        (status = 429, description = "Not enough permits. See `decision`", headers(
            ("Retry-After" = u64, description = "Seconds until enough permits may be available"),
            ("RateLimit-Limit" = u64, description = "The most permits that can be taken at once"),
            ("RateLimit-Remaining" = u64, description = "How many permits are available now"),
            ("RateLimit-Reset" = u64, description = "Seconds until all permits are refilled")
        )),
    ),
)]
pub(crate) async fn take(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
    Name(key): Name,
    Input(body): Input<RateRequest>,
) -> Result<Response, Problem> {
    caller.require(Verb::Limit, &key)?;
    if let Some(access) = &gateway.settings.access {
        caller.check_rate_limit_scope(access, &key)?;
    }
    let limiter = body.limiter(&gateway.client, key.as_str(), Away::Closed)?;
    gateway.limiters.lock().keep(&limiter);
    let permits = body.permits();
    let decision = match body.wait_ms {
        None | Some(0) => limiter.try_acquire(permits).await?,
        Some(wait_ms) => Box::pin(wait(&gateway, &caller, &limiter, &body, wait_ms)).await?,
    };
    // A denial with a zero `retry_after` is a wait that the caller will resume, so do not count it.
    if decision.allowed || !decision.retry_after.is_zero() {
        gateway.limiters.lock().count(&limiter, permits, decision.allowed);
    }
    let shown = Decision::from(&decision);
    let mut response = if decision.allowed {
        Json(shown).into_response()
    } else {
        let detail = format!(
            "the rate limit for {} does not have enough permits. Retry after `Retry-After`",
            limiter.quota().rate()
        );
        Problem::new(Kind::Exceeded, detail)
            .with_decision(shown, decision.retry_after)
            .into_response()
    };
    for (name, number) in [
        ("ratelimit-limit", decision.limit.into()),
        ("ratelimit-remaining", decision.remaining.into()),
        ("ratelimit-reset", seconds(decision.reset_after)),
    ] {
        response.headers_mut().insert(name, HeaderValue::from(number));
    }
    Ok(response)
}

/// Waits for permits. If the wait outlasts this request, the denial tells the caller to retry
/// immediately.
async fn wait(
    gateway: &Gateway,
    caller: &Caller,
    limiter: &Limiter,
    request: &RateRequest,
    wait_ms: u64,
) -> Result<leasehold::Decision, Problem> {
    let _slot = gateway.admission.reserve(&caller.name)?;
    let total = Duration::from_millis(request.total_wait_ms.unwrap_or_default().max(wait_ms));
    let longest = Duration::from_millis(wait_ms).min(gateway.settings.longest_wait);
    let (own, permits) = (limiter.clone(), request.permits());
    if longest.is_zero() {
        return Ok(limiter.try_acquire(permits).await?);
    }
    let name = (caller.name.clone(), limiter.key().clone(), limiter.quota(), permits);
    let resumed = gateway.rate_waits.resume(&name);
    let ends_by_itself = resumed.is_none() && total <= longest;
    let mut waiting =
        resumed.unwrap_or_else(|| Box::pin(async move { take_within(&own, permits, total).await }));
    let interrupted = async {
        tokio::select! {
            () = tokio::time::sleep(longest), if !ends_by_itself => {}
            () = gateway.closing.cancelled() => {}
        }
        limiter.peek().await
    };
    let mut denial = tokio::select! {
        biased;
        decision = &mut waiting => return Ok(decision?),
        seen = interrupted => seen?,
    };
    // `peek` may show free permits, but those are reserved for waiters.
    (denial.allowed, denial.remaining) = (false, 0);
    if total > longest {
        gateway.rate_waits.park(name, waiting);
        denial.retry_after = Duration::ZERO;
    } else {
        denial.retry_after = denial.retry_after.max(Duration::from_millis(1));
    }
    Ok(denial)
}

/// A list of rate limits.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Rates {
    /// The total number of rate limits.
    found: usize,
    /// The first 200 rate limits, sorted by key. A rate limit is omitted if the store cannot
    /// currently report its permits.
    rates: Vec<UsedRate>,
}

/// A rate limit used by this gateway's callers.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct UsedRate {
    /// The key.
    key: String,
    /// Permits per period, such as `100/s`.
    rate: String,
    /// The most permits that can be taken at once.
    #[schema(value_type = u64)]
    limit: u32,
    /// How many permits are available now.
    #[schema(value_type = u64)]
    remaining: u32,
    /// How many permits this gateway's callers have taken. The count may reset after ten idle
    /// minutes.
    taken: u64,
    /// How many permits were denied over the same period.
    refused: u64,
}

/// List the rate limits recently used through this gateway
///
/// A rate limit stays in the list for at least ten minutes. Other gateways and clients may use rate
/// limits that are not listed. Only includes those that the caller may read.
#[utoipa::path(
    get, path = "/v1/limits", tag = "limits", operation_id = "list_rates",
    responses((status = 200, description = "The rate limits", body = Rates)),
)]
pub(crate) async fn list(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
) -> Result<Json<Rates>, Problem> {
    caller.require_on_any_key(Verb::Read)?;
    let mut counted = gateway.limiters.lock().counted();
    counted.retain(|((key, _), _)| caller.can(Verb::Read, key.as_str()));
    // Keep the order stable when a key has several rates.
    counted.sort_by_cached_key(|((key, quota), _)| {
        (key.clone(), quota.rate().to_string(), quota.burst(), quota.is_window())
    });
    let found = counted.len();
    let limiter = |((key, quota), counts): (RateName, PermitCounts)| -> leasehold::Result<_> {
        let limiter = gateway.client.limiter(key, quota.rate(), Away::Closed)?;
        Ok((if quota.is_window() { limiter } else { limiter.burst(quota.burst())? }, counts))
    };
    let shown: leasehold::Result<Vec<_>> =
        counted.into_iter().take(MAX_LISTED).map(limiter).collect();
    let reads = stream::iter(shown?).map(async |(limiter, counts): (Limiter, PermitCounts)| {
        let left = limiter.peek().await?;
        Ok::<_, Error>(UsedRate {
            key: limiter.key().to_string(),
            rate: limiter.quota().rate().to_string(),
            limit: left.limit,
            remaining: left.remaining,
            taken: counts.taken,
            refused: counts.refused,
        })
    });
    let rates =
        gateway.call_store(collect_successful(reads.buffered(MAX_CONCURRENT_READS))).await?;
    Ok(Json(Rates { found, rates }))
}
