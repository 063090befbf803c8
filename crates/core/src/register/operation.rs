//! Operations on a register (the compare-and-set value that holds a key's state), and their
//! responses.

use std::num::NonZeroU32;

use crate::record::{Reading, Record, Version};
use crate::table::NoEntry;
use crate::{Ahead, Claim, ClaimId, Enter, Fences, Left, Line, Place, Terms};

/// A claim, with proof that the caller knows its session.
#[derive(Debug, Clone)]
pub struct ClaimTicket {
    /// The claim.
    pub claim: Claim,
    /// A hash of the session id.
    pub session: u64,
}

/// A store operation on one key.
#[derive(Debug, Clone)]
pub enum Operation {
    /// Joins the queue, or finds and renews an existing position. Joining requires the session's
    /// terms.
    Enter(ClaimTicket, Enter, Option<Terms>),
    /// Renews a holding or waiting claim.
    Renew(ClaimTicket),
    /// Renews a claim only if it holds.
    RenewHold(ClaimTicket),
    /// Releases or withdraws a claim.
    Leave(ClaimTicket),
    /// Sets a hold's note to the ticket's, and its units too if the ticket has fewer.
    Amend(ClaimTicket),
    /// Reserves fencing tokens for a hold.
    Reserve(ClaimTicket, NonZeroU32),
    /// Removes another client's claim.
    Revoke(ClaimId),
    /// Writes the record.
    Write(Condition, Record),
    /// Reads the record.
    Read,
    /// Reads the queue.
    Inspect,
}

/// The condition for writing the record.
#[derive(Debug, Clone)]
pub enum Condition {
    /// The record has this version. `None` requires that there is no record.
    Unchanged(Option<Version>),
    /// This claim holds.
    Held(ClaimTicket),
}

/// The response to an [`Operation`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Response {
    /// The status of a claim that entered.
    Place(Place),
    /// The claim wants to wait, but the queue is full and keeps no state for it.
    Outside(Ahead),
    /// The claim cannot enter.
    NoEntry(NoEntry),
    /// The claim's state when it was removed.
    Left(Left),
    /// Whether a renewal, amendment, revocation or write was applied.
    Done(bool),
    /// The reserved fencing tokens, if the claim holds.
    Reserved(Option<Fences>),
    /// The record.
    Record(Reading),
    /// The queue.
    Line(Line),
}

impl Operation {
    /// Returns whether a retry would get a different response because it sees the first attempt's
    /// effect.
    #[must_use]
    pub const fn answers_once(&self) -> bool {
        matches!(self, Self::Leave(_) | Self::Revoke(_) | Self::Write(..))
    }

    /// Returns whether the operation is read-only.
    #[must_use]
    pub const fn only_reads(&self) -> bool {
        matches!(self, Self::Read | Self::Inspect)
    }
}
