//! Waiters whose lease is tracked only in this handle (one `RegisterStore` and its clones).
//!
//! Either the stored queue had no room for them, or they are delaying their writes for a late
//! holder and their stored lease may expire.
//!
//! Their renewals succeed without a write. This is safe because the owner only learns of a grant
//! through a later write by the same task.

use std::collections::BTreeMap;

use leasehold_core::ClaimId;
use leasehold_core::register::{Operation, RegisterState, Response};

#[derive(Default)]
pub(crate) struct OutsideWaiters(BTreeMap<ClaimId, OutsideWaiter>);

#[derive(Default)]
struct OutsideWaiter {
    /// The claims that were ahead of it, if it was in the queue.
    ahead: Option<Vec<ClaimId>>,
    /// Whether any write has included it.
    was_sent: bool,
}

impl OutsideWaiters {
    pub(crate) fn contains(&self, id: ClaimId) -> bool {
        self.0.contains_key(&id)
    }

    /// Saves a waiter's queue position.
    pub(crate) fn keep_place(&mut self, id: ClaimId, state: &RegisterState) {
        let ahead = state.line.iter().map(|entry| entry.id).take_while(|it| *it != id).collect();
        self.0.insert(id, OutsideWaiter { ahead: Some(ahead), was_sent: true });
    }

    pub(crate) fn kept_places(&self) -> Vec<(ClaimId, Vec<ClaimId>)> {
        self.0.iter().filter_map(|(id, it)| Some((*id, it.ahead.clone()?))).collect()
    }

    pub(crate) fn mark_sent(&mut self, operation: &Operation) {
        if let Operation::Enter(ticket, ..) = operation
            && let Some(waiter) = self.0.get_mut(&ticket.claim.id)
        {
            waiter.was_sent = true;
        }
    }

    /// Whether this claim has never been in the register.
    pub(crate) fn was_never_sent(&self, id: ClaimId) -> bool {
        self.0.get(&id).is_some_and(|it| !it.was_sent)
    }

    /// Records the response from `Writer::decide`, and returns the response for the caller.
    /// `was_sent` is true if an earlier write included the operation.
    pub(crate) fn record_response(
        &mut self,
        operation: &Operation,
        response: Response,
        was_sent: bool,
    ) -> Response {
        match (operation, &response) {
            (Operation::Enter(ticket, ..), Response::Outside(_)) => {
                self.0.entry(ticket.claim.id).or_default().was_sent |= was_sent;
            }
            (Operation::Renew(ticket), Response::Done(false)) => {
                return Response::Done(self.contains(ticket.claim.id));
            }
            (
                Operation::Enter(ticket, ..) | Operation::Renew(ticket) | Operation::Leave(ticket),
                _,
            ) => {
                self.0.remove(&ticket.claim.id);
            }
            _ => {}
        }
        response
    }
}
