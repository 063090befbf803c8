//! A store in quarantine grants nothing, although nobody may hold the key. A caller that took this
//! for a busy lock would skip its work. So the store counts as unavailable.

use std::time::Duration;

use leasehold_core::Ahead;

use super::Handle;
use crate::error::{Error, ErrorKind, QuarantineLeft, Result};

impl Handle {
    /// Fails if a quarantine keeps a claim out, and no holder does. Call this before a caller
    /// hears that a lock is not free.
    pub(crate) fn check_quarantine(&self, attempt: &'static str, ahead: &Ahead) -> Result<()> {
        ahead.quarantine().map_or(Ok(()), |left| Err(self.quarantined(attempt, left)))
    }

    pub(super) fn quarantined(&self, attempt: &'static str, left: Duration) -> Error {
        let detail = "the server restarted or took over, and may have forgotten holds";
        self.error(ErrorKind::Unavailable, attempt, detail).because(QuarantineLeft(left))
    }
}
