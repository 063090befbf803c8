//! The inputs of a client to a decision, beside its view of the register.

use std::time::Duration;

use crate::ClaimId;

/// The circumstances of one client. The default is a client that has met no trouble.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Writer {
    /// An earlier write of this client may still arrive. The step then writes in any case, because
    /// the new version stops the earlier write.
    pub is_in_doubt: bool,
    /// The answers count only after a write, because the view may be stale.
    pub must_confirm: bool,
    /// A time for new fences, in place of the last time that the server told. The server must
    /// refuse the write unless its clock is in [`View::presumed`](super::View::presumed).
    pub presumed_time: Option<Duration>,
    /// The least time between two writes that the service takes for one key.
    pub write_interval: Duration,
    /// How long a recent write of this client took.
    pub trip: Duration,
    /// The waiters of this client that yielded, each with the claims that were ahead of it. If the
    /// lease of such a waiter has lapsed, the waiter gets its place again.
    pub kept_places: Vec<(ClaimId, Vec<ClaimId>)>,
    /// The indexes of the operations that leave a claim alone if it holds: a
    /// [`Revoke`](super::Operation::Revoke), or a [`Renew`](super::Operation::Renew) that gives the
    /// [short lease](crate::waiter).
    pub only_for_waiters: Vec<usize>,
}

impl Writer {
    /// The claims that were ahead of a waiter whose place is kept.
    pub(super) fn kept_place(&self, id: ClaimId) -> Option<&[ClaimId]> {
        self.kept_places.iter().find(|(kept, _)| *kept == id).map(|(_, ahead)| &ahead[..])
    }
}
