//! The short lease of a waiter with a long TTL.
//!
//! A store hands a key to the next claim without asking whether its client lives. A dead waiter
//! would then hold the key for the rest of its TTL. So such a waiter shortens its own lease every
//! few seconds (`Store::shorten`), and the store ends a dead one like any other claim that lapses.
//!
//! - **The store shortens a lease only while no hold depends on it**, and checks this in the same
//!   step. So a request that arrives late ends no hold.
//! - **A client uses a grant only when its lease has the whole TTL again.** If each claim has a
//!   lease, the client asks for its place, and believes no message. If the session has the lease,
//!   the client renews the session after each grant, for as long as [`ShortLease`] says.
//!
//! `tests/waiter.rs` has the model.

#![expect(deprecated, reason = "the deprecated names at the end use each other")]

use std::time::Duration;

/// A claim with a longer TTL has a short lease while it waits.
pub const LONG_TTL: Duration = Duration::from_secs(30);

/// How long the short lease lasts after each heartbeat.
pub const LEASE: Duration = Duration::from_secs(20);

/// The time between two heartbeats.
pub const HEARTBEAT: Duration = Duration::from_secs(5);

/// The knowledge of a client about whether its waiters have shortened the lease of a session.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct ShortLease {
    /// The heartbeats without an answer. They may arrive at any time.
    unanswered: u64,
    /// The heartbeats that shortened the lease, and how many of them a renewal has followed.
    shortened: u64,
    lengthened: u64,
}

impl ShortLease {
    /// Call this before a heartbeat is sent.
    pub const fn sending(&mut self) {
        self.unanswered += 1;
    }

    /// Notes the certain outcome of a heartbeat.
    pub fn answered(&mut self, has_shortened: bool) {
        self.unanswered -= 1;
        self.shortened += u64::from(has_shortened);
    }

    /// Notes an acknowledged renewal. `before` is a copy of this value from before it was sent.
    pub fn renewed(&mut self, before: Self) {
        self.lengthened = self.lengthened.max(before.shortened);
    }

    /// Whether a grant that the client knows by now needs a renewal before it is used.
    #[must_use]
    pub const fn needs_renewal(self) -> bool {
        self.unanswered > 0 || self.shortened > self.lengthened
    }
}

// Only released programs use the following names.

#[doc(hidden)]
#[deprecated(note = "use `Store::shorten`, because a record must not end a claim")]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum WaiterState {
    Waiting(Duration),
    Collected,
    Expired,
}

#[doc(hidden)]
#[deprecated(note = "use `Store::shorten`, because a record must not end a claim")]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WaiterStep {
    Write(WaiterState),
    Keep,
}

#[doc(hidden)]
#[deprecated(note = "use `Store::shorten`, because a record must not end a claim")]
#[must_use]
pub fn heartbeat(
    found: Option<WaiterState>,
    is_alone: bool,
    ttl: Duration,
    now: Duration,
) -> WaiterStep {
    match found {
        Some(WaiterState::Waiting(until)) if now.saturating_sub(until) < ttl => {}
        None | Some(WaiterState::Waiting(_)) if is_alone => {}
        _ => return WaiterStep::Keep,
    }
    WaiterStep::Write(WaiterState::Waiting(now + LEASE))
}

#[doc(hidden)]
#[deprecated(note = "use `Store::shorten`, because a record must not end a claim")]
#[must_use]
pub const fn collect(found: Option<WaiterState>) -> WaiterStep {
    match found {
        None | Some(WaiterState::Waiting(_)) => WaiterStep::Write(WaiterState::Collected),
        Some(WaiterState::Collected | WaiterState::Expired) => WaiterStep::Keep,
    }
}

#[doc(hidden)]
#[deprecated(note = "use `Store::shorten`, because a record must not end a claim")]
#[must_use]
pub fn expire(found: Option<WaiterState>, ttl: Duration, now: Duration) -> WaiterStep {
    match found {
        Some(WaiterState::Waiting(until)) if until < now && now.saturating_sub(until) < ttl => {
            WaiterStep::Write(WaiterState::Expired)
        }
        _ => WaiterStep::Keep,
    }
}

#[doc(hidden)]
#[deprecated(note = "use `Store::shorten`, because a record must not end a claim")]
#[must_use]
pub fn keep(ttl: Duration) -> Duration {
    ttl + LEASE * 3
}
