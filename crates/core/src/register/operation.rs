//! The requests to a register, and their answers.

use std::num::NonZeroU32;

use crate::record::{Reading, Record, Version};
use crate::table::NoEntry;
use crate::{Ahead, Claim, ClaimId, Enter, Fences, Left, Line, Place, Terms};

/// A claim, and the proof that the caller knows its session.
#[derive(Debug, Clone)]
pub struct ClaimTicket {
    /// The claim.
    pub claim: Claim,
    /// A hash of the name of its session.
    pub session: u64,
}

/// A request of the contract, for one key.
#[derive(Debug, Clone)]
pub enum Operation {
    /// Joins the line, or finds the place and renews it. Without terms, the claim cannot join.
    Enter(ClaimTicket, Enter, Option<Terms>),
    /// Renews a claim that holds or waits.
    Renew(ClaimTicket),
    /// Renews a claim only if it holds.
    RenewHold(ClaimTicket),
    /// Ends a claim.
    Leave(ClaimTicket),
    /// Gives a hold the note of the ticket, and its units if they are fewer.
    Amend(ClaimTicket),
    /// Reserves fences for a hold.
    Reserve(ClaimTicket, NonZeroU32),
    /// Ends the claim of another client.
    Revoke(ClaimId),
    /// Writes the record.
    Write(Condition, Record),
    /// Reads the record.
    Read,
    /// Reads the line.
    Inspect,
}

/// The condition for writing the record.
#[derive(Debug, Clone)]
pub enum Condition {
    /// The record has this version. With `None`: there is no record.
    Unchanged(Option<Version>),
    /// This claim holds.
    Held(ClaimTicket),
}

/// The answer to an [`Operation`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Response {
    /// The place of a claim that entered.
    Place(Place),
    /// The line is full, and keeps nothing of a claim that wants to wait.
    Outside(Ahead),
    /// The claim cannot enter.
    NoEntry(NoEntry),
    /// The state in which a claim was left.
    Left(Left),
    /// Whether a renewal, an amendment, a revocation or a write was carried out.
    Done(bool),
    /// The reserved fences, if the claim holds.
    Reserved(Option<Fences>),
    /// The record.
    Record(Reading),
    /// The line.
    Line(Line),
}

impl Operation {
    /// Whether a repetition would get another answer, because it finds the effect of the first.
    #[must_use]
    pub const fn answers_once(&self) -> bool {
        matches!(self, Self::Leave(_) | Self::Revoke(_) | Self::Write(..))
    }

    /// Whether it asks for no change.
    #[must_use]
    pub const fn only_reads(&self) -> bool {
        matches!(self, Self::Read | Self::Inspect)
    }
}
