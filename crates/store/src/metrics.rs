//! The metrics that stores record. Without the feature `metrics` they do nothing.

use std::time::Duration;

/// Records a new connection to a server that may have forgotten locks. The server grants nothing
/// new for the time `left`.
#[cfg_attr(not(feature = "metrics"), expect(unused_variables, reason = "nobody records it"))]
pub fn quarantined(left: Duration) {
    #[cfg(feature = "metrics")]
    ::metrics::histogram!("leasehold_quarantine_seconds").record(left);
}
