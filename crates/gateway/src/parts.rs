//! The parts that several answers have: a holder or waiter, its note, and the state of a rate.

use leasehold_json::Party;
pub(crate) use leasehold_json::{Decision, shown_note as shown};

/// The note of the holds of Dapr. Other holds cannot be ended by the name of their owner.
pub(crate) const DAPR: &str = "dapr";

/// A holder or a waiter, as the answers show it.
pub(crate) fn party(party: &leasehold::Party) -> Party {
    Party::shown(party)
}
