//! Metrics that stores record. Without the `metrics` feature, these functions do nothing.

use std::time::Duration;

/// Records a new connection to a server that may have forgotten locks, and makes no new grants for
/// `left`.
#[cfg_attr(not(feature = "metrics"), expect(unused_variables, reason = "nobody records it"))]
pub fn quarantined(left: Duration) {
    #[cfg(feature = "metrics")]
    ::metrics::histogram!("leasehold_quarantine_seconds").record(left);
}
