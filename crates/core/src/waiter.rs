//! The short lease that a waiter with a long TTL uses while it is queued.
//!
//! A store grants a key to the next claim without checking that its client is alive, so a crashed
//! waiter would hold the key for the rest of its TTL. To prevent this, the waiter shortens its own
//! lease every few seconds (`Store::shorten`). If it crashes, its claim expires like any other.
//!
//! - **The store shortens a lease only while no hold depends on it**, and checks this atomically. A
//!   delayed request therefore never cuts a hold short.
//! - **A client uses a grant only once its lease has the full TTL again.** If each claim has its
//!   own lease, the client queries its position and does not trust notifications. If a session's
//!   claims share one lease, it renews the session after each grant, for as long as [`ShortLease`]
//!   requires.
//!
//! `tests/waiter.rs` models these rules.

use std::time::Duration;

/// A claim with a longer TTL than this uses a short lease while it waits.
pub const LONG_TTL: Duration = Duration::from_secs(30);

/// How long the short lease lasts after each heartbeat.
pub const LEASE: Duration = Duration::from_secs(20);

/// The interval between heartbeats.
pub const HEARTBEAT: Duration = Duration::from_secs(5);

/// Tracks whether a client's waiters may have shortened its session's lease.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct ShortLease {
    /// Heartbeats that got no response, and may arrive at any time.
    unanswered: u64,
    /// Heartbeats that shortened the lease. `lengthened` is how many of them a renewal has undone.
    shortened: u64,
    lengthened: u64,
}

impl ShortLease {
    /// Records a heartbeat. Call this before sending it.
    pub const fn sending(&mut self) {
        self.unanswered += 1;
    }

    /// Records a heartbeat's definite outcome.
    pub fn answered(&mut self, has_shortened: bool) {
        self.unanswered -= 1;
        self.shortened += u64::from(has_shortened);
    }

    /// Records an acknowledged renewal. `before` is a copy of this value from before it was sent.
    pub fn renewed(&mut self, before: Self) {
        self.lengthened = self.lengthened.max(before.shortened);
    }

    /// Returns whether a grant that the client has seen by now needs a renewal before it is used.
    #[must_use]
    pub const fn needs_renewal(self) -> bool {
        self.unanswered > 0 || self.shortened > self.lengthened
    }
}
