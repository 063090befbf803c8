//! Rates: the permits that all callers of a key share.

use std::time::Duration;

use leasehold::{Away, Decision, ErrorKind, Limiter};
use leasehold_json as shape;
use serde_json::{Value, json};

use crate::engine::Engine;
use crate::problem::Result;

/// After so many limiters, those that were not used since the last time are forgotten.
const MOST_LIMITERS: usize = 10_000;

/// The permits that a caller wants.
#[derive(Debug, Clone)]
pub struct RateWish {
    /// Such as `100/s`.
    pub rate: String,
    /// How many permits there are after an idle time. Default: those of one period.
    pub burst: Option<u32>,
    /// How many permits to take, all or none.
    pub permits: u32,
    /// Whether this process keeps to the rate alone while the store is away.
    pub is_open: bool,
}

impl Engine {
    /// Takes permits. The answer is the decision of the gateway, and `alone`. Callers that wait are
    /// served in their order.
    pub async fn take(&self, key: &str, wish: &RateWish, wait: Option<Duration>) -> Result<Value> {
        let limiter = self.limiter(key, wish)?;
        let decision = match wait {
            None => limiter.acquire(wish.permits).await?,
            Some(Duration::ZERO) => limiter.try_acquire(wish.permits).await?,
            Some(wait) => take_within(&limiter, wish.permits, wait).await?,
        };
        let mut answer = json!(shape::Decision::from(&decision));
        answer["alone"] = decision.alone.into();
        Ok(answer)
    }

    /// A limiter has permits in stock, and counts alone while the store is away. So it is kept.
    fn limiter(&self, key: &str, wish: &RateWish) -> Result<Limiter> {
        let RateWish { rate, burst, is_open, .. } = wish;
        let name = format!("{key}\0{rate}\0{burst:?}\0{is_open}");
        let [recent, earlier] = &mut *self.limiters.lock();
        if let Some(limiter) = recent.get(&name) {
            return Ok(limiter.clone());
        }
        // The library gives it the state of an earlier limiter that still exists.
        let away = if *is_open { Away::Open } else { Away::Closed };
        let mut limiter = self.reader.limiter(key, rate.as_str(), away)?;
        if let Some(burst) = burst {
            limiter = limiter.burst(*burst)?;
        }
        if recent.len() >= MOST_LIMITERS {
            *earlier = std::mem::take(recent);
        }
        recent.insert(name, limiter.clone());
        Ok(limiter)
    }
}

async fn take_within(
    limiter: &Limiter,
    permits: u32,
    wait: Duration,
) -> leasehold::Result<Decision> {
    match limiter.try_acquire(permits).await {
        Ok(decision) if decision.allowed || decision.retry_after > wait => return Ok(decision),
        Err(error) if !error.is_transient() => return Err(error),
        _ => {}
    }
    match limiter.acquire_within(permits, wait).await {
        // The refusal says when to ask again.
        Err(error) if error.kind() == ErrorKind::TimedOut => limiter.try_acquire(permits).await,
        taken => taken,
    }
}
