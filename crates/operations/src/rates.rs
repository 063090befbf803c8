//! The request for the permits of a rate.

use leasehold::{Away, Client, Limiter, Result};
use serde::Deserialize;
use utoipa::ToSchema;

/// The permits that a caller wants.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Take)]
pub struct RateRequest {
    /// Permits per period, such as `100/s`, `5/min` or `10/500ms`. All users of the key give the
    /// same.
    #[schema(example = "100/s")]
    pub rate: String,
    /// How many permits can be taken at once after an idle time. Default: those of one period.
    pub burst: Option<u32>,
    /// How many permits to take, all or none. Default: 1.
    pub permits: Option<u32>,
}

impl RateRequest {
    /// The limiter of `key`.
    pub fn limiter(&self, client: &Client, key: &str, away: Away) -> Result<Limiter> {
        let limiter = client.limiter(key, self.rate.as_str(), away)?;
        self.burst.into_iter().try_fold(limiter, Limiter::burst)
    }

    /// How many permits to take.
    #[must_use]
    pub fn permits(&self) -> u32 {
        self.permits.unwrap_or(1)
    }
}
