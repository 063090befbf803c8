//! Limits the combined rate at which all clients write one record, using a leaky bucket stored in
//! that record.
//!
//! Each write adds one `INTERVAL` of *debt*, which drains in real time. Writers wait while the debt
//! exceeds `BURST` intervals. Times are Unix milliseconds.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The average interval between writes.
const INTERVAL: u64 = 1000;
/// How many writes an idle record allows at once.
pub(super) const BURST: u64 = 120;

/// A leaky bucket, stored as the time at which it will be empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Pace(u64);

impl Pace {
    pub(super) fn write_delay(self, now: u64) -> Duration {
        Duration::from_millis(self.debt(now).saturating_sub(BURST * INTERVAL))
    }

    fn debt(self, now: u64) -> u64 {
        let debt = self.0.saturating_sub(now);
        // `count_write` never creates this much debt, so a clock must have been wrong.
        if debt > 2 * BURST * INTERVAL { 0 } else { debt }
    }

    /// Adds one write's debt.
    ///
    /// Important history updates, such as job runs and incidents, are written without waiting for
    /// `write_delay`. The debt is capped so that they cannot raise that delay above five seconds.
    pub(super) fn count_write(&mut self, now: u64) {
        self.0 = now.saturating_add((self.debt(now) + INTERVAL).min((BURST + 5) * INTERVAL));
    }
}
