//! The short lease of a waiter with a long TTL.
//!
//! A store hands a key to the next claim without asking whether its client lives. A dead waiter
//! would then hold the key for the rest of its TTL, and no store can change the TTL of a claim. So
//! such a waiter renews a record every few seconds, and a client that finds an overdue record of a
//! holder revokes this claim.
//!
//! **A waiter uses its grant only after it has written [`WaiterState::Collected`], and a client
//! revokes a claim only after it has written [`WaiterState::Expired`].** Both writes are a
//! compare-and-set of the same record, so only one of them succeeds, whatever the clocks say.
//! `tests/waiter.rs` has the model.

use std::time::Duration;

/// A claim with a longer TTL has a short lease while it waits. A lease that ends within this time
/// is left to the store.
pub const LONG_TTL: Duration = Duration::from_secs(30);

/// How long the short lease lasts after each heartbeat.
pub const LEASE: Duration = Duration::from_secs(20);

/// The time between two heartbeats.
pub const HEARTBEAT: Duration = Duration::from_secs(5);

/// The record of a waiter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum WaiterState {
    /// The waiter has not used a grant. Its short lease ends at this time of the store.
    Waiting(Duration),
    /// The waiter has its grant, and its TTL alone counts.
    Collected,
    /// The short lease has ended, and anybody may revoke the claim.
    Expired,
}

/// The next thing to do with a record that was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WaiterStep {
    /// Replace the record, if it is unchanged. Otherwise read it again.
    Write(WaiterState),
    /// Leave the record as it is.
    Keep,
}

/// A heartbeat at the store's time `now`, for a claim with this TTL.
///
/// Only a caller that `is_alone` with the claim creates the record, or renews a record that
/// [`expire`] no longer believes. Otherwise another process may have collected the grant long ago.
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

/// The waiter has heard of its grant. It also writes a missing record, because its first heartbeat
/// may still arrive.
#[must_use]
pub const fn collect(found: Option<WaiterState>) -> WaiterStep {
    match found {
        None | Some(WaiterState::Waiting(_)) => WaiterStep::Write(WaiterState::Collected),
        Some(WaiterState::Collected | WaiterState::Expired) => WaiterStep::Keep,
    }
}

/// Another client looks at the record of a holder with this TTL.
///
/// The claim of a dead waiter lapses within a TTL. So an older record says nothing about a claim
/// that still holds: it is a copy of the first heartbeat that arrived late.
#[must_use]
pub fn expire(found: Option<WaiterState>, ttl: Duration, now: Duration) -> WaiterStep {
    match found {
        Some(WaiterState::Waiting(until)) if until < now && now.saturating_sub(until) < ttl => {
            WaiterStep::Write(WaiterState::Expired)
        }
        _ => WaiterStep::Keep,
    }
}

/// How long the store keeps the record of a claim with this TTL. It outlasts the lease that the
/// claim had at the write, and the time in which [`expire`] believes an earlier heartbeat.
#[must_use]
pub fn keep(ttl: Duration) -> Duration {
    ttl + LEASE * 3
}
