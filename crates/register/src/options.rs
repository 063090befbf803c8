//! The options of a URL that all stores over a register have.

use std::time::Duration;

use leasehold_store::Result;
use leasehold_store::url::Options;

/// Reads the option `skew`, for [`Profile::skew`](crate::Profile::skew). With a skew of years, only
/// a client that watches a claim for its TTL can end it.
pub fn read_skew(options: &mut Options, default: Duration) -> Result<Duration> {
    let skews = Duration::ZERO..=Duration::from_hours(24 * 3653);
    Ok(options.duration("skew", skews)?.unwrap_or(default))
}

/// Reads the option `timeout`: the time limit of each request.
pub fn read_timeout(options: &mut Options, default: Duration) -> Result<Duration> {
    let timeouts = Duration::from_millis(100)..=Duration::from_mins(10);
    Ok(options.duration("timeout", timeouts)?.unwrap_or(default))
}
