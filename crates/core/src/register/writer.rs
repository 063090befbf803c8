//! What a client knows about its own writes to a register (a key's compare-and-set value), which
//! the next update depends on.

use std::time::Duration;

use crate::ClaimId;

/// One client's write state. The default is a client that has seen no errors.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Writer {
    /// Whether an earlier write from this client may still arrive. If so, the next decision always
    /// writes, because the new version invalidates the earlier write.
    pub is_in_doubt: bool,
    /// Whether the view may be stale, so that responses are valid only after a write.
    pub must_confirm: bool,
    /// The time to use for new fencing tokens instead of the server's last reported time. The
    /// server must reject the write unless its clock is within
    /// [`View::presumed`](super::View::presumed).
    pub presumed_time: Option<Duration>,
    /// The minimum interval that the service allows between writes to one key.
    pub write_interval: Duration,
    /// The duration of one of this client's recent writes.
    pub trip: Duration,
    /// This client's waiters that delayed their writes for a late holder, each with the claims that
    /// were ahead of it. If such a waiter's lease has expired, it gets its position back.
    pub kept_places: Vec<(ClaimId, Vec<ClaimId>)>,
    /// The indexes of operations that must not affect a claim that holds: a
    /// [`Revoke`](super::Operation::Revoke), or a [`Renew`](super::Operation::Renew) that sets the
    /// [short lease](crate::waiter).
    pub only_for_waiters: Vec<usize>,
}

impl Writer {
    pub(super) fn kept_place(&self, id: ClaimId) -> Option<&[ClaimId]> {
        self.kept_places.iter().find(|(kept, _)| *kept == id).map(|(_, ahead)| &ahead[..])
    }
}
