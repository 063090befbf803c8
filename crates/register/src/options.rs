//! URL options that all register-based stores share.

use std::time::Duration;

use leasehold_store::Result;
use leasehold_store::url::Options;

/// Parses the `skew` option for [`Profile::skew`](crate::Profile::skew). With a skew of years, a
/// claim can only be expired by a client that watches it for its whole TTL.
pub fn read_skew(options: &mut Options, default: Duration) -> Result<Duration> {
    let skews = Duration::ZERO..=Duration::from_hours(24 * 3653);
    Ok(options.duration("skew", skews)?.unwrap_or(default))
}

/// Parses the `timeout` option, which applies to each request.
pub fn read_timeout(options: &mut Options, default: Duration) -> Result<Duration> {
    let timeouts = Duration::from_millis(100)..=Duration::from_mins(10);
    Ok(options.duration("timeout", timeouts)?.unwrap_or(default))
}
