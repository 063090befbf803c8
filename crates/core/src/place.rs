//! Store responses: the status of a claim (one lock request), the results of releases and renewals,
//! and queue snapshots.

use std::time::Duration;

use crate::{ClaimId, Fence, Note, Written};

/// A claim's status in the store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Place {
    /// The claim holds with this fencing token. Repeating the request returns the same token.
    Held(Fence),
    /// The claim is waiting. If the store has no queue, the client must retry.
    Waiting(Waiting),
    /// The claim used [`Enter::Try`](crate::Enter::Try) and other claims are ahead of it. The store
    /// keeps no state for it.
    Refused(Ahead),
}

/// The status of a waiting claim.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Waiting {
    /// The claims ahead of it.
    pub ahead: Ahead,
    /// How long to wait for a notification before checking again. A lease ahead of the claim may
    /// expire by then, or the store may be unable to send notifications.
    pub recheck: Duration,
}

/// The response to an atomic attempt to claim several keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Together {
    /// All claims hold. The fencing tokens are in the same order as the claims.
    Held(Vec<Fence>),
    /// One claim has others ahead of it. The store keeps no new state for any of the claims.
    Refused {
        /// The index of the blocked claim.
        at: usize,
        /// The claims ahead of it.
        ahead: Ahead,
    },
    /// The store cannot claim these keys atomically, and did nothing.
    Apart,
}

/// What prevents a claim from being granted.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Ahead {
    /// The number of waiters ahead, excluding holders. `None` if the store has no queue or the
    /// claim waits outside it. A store may stop counting at 1,000.
    pub rank: Option<u32>,
    /// The current holder, if the store knows it.
    pub holder: Option<Party>,
    /// Whether a client other than leasehold holds the key. The store cannot report when that hold
    /// ends, so the waiter must poll.
    pub foreign: bool,
    /// The key's record, if it [caused the rejection](crate::Claim::unless_recorded). `None` does
    /// not mean that the key has no record.
    pub record: Option<Box<Written>>,
}

impl Ahead {
    /// Creates the value for a store's response to a claim.
    #[must_use]
    pub const fn new(rank: Option<u32>, holder: Option<Party>, foreign: bool) -> Self {
        Self { rank, holder, foreign, record: None }
    }

    /// Creates the value for a claim that is rejected because its key has this record.
    #[must_use]
    pub fn recorded(record: Written) -> Self {
        Self { record: Some(Box::new(record)), ..Self::default() }
    }

    /// Returns the remaining quarantine time, if the store's quarantine blocks the claim and no
    /// holder does.
    ///
    /// A quarantine is a pause in grants after the store may have lost track of holders. When this
    /// returns `Some`, `holder` is [`Party::forgotten`] and not a real client.
    #[must_use]
    pub fn quarantine(&self) -> Option<Duration> {
        self.holder.as_ref().filter(|holder| holder.is_forgotten)?.left
    }
}

/// The response to `leave`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Left {
    /// The claim was holding and has been released.
    Released,
    /// The claim was waiting and has been removed from the queue.
    Withdrawn,
    /// The store did not know the claim: it expired, was revoked, or never arrived.
    Gone,
}

/// The response to `renew`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Renewed {
    /// The session was extended, except for the lost claims.
    Extended {
        /// The claims listed in the request that the store no longer knows.
        lost: Vec<ClaimId>,
    },
    /// The session has expired, never existed or is no longer valid. All its claims are lost.
    Ended,
}

/// A holder or waiter, as other clients see it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Party {
    /// The claim's id, or `None` for a client other than leasehold.
    pub claim: Option<ClaimId>,
    /// The client's self-reported name. Empty if unknown.
    pub owner: Note,
    /// The claim's note, which may be empty.
    pub note: Note,
    /// A holder's fencing token, if the store keeps it.
    pub fence: Option<Fence>,
    /// How long the claim has been holding or waiting. For display only, because a store may
    /// compute it from two machines' clocks.
    pub age: Option<Duration>,
    /// The time until the claim expires unless it is renewed, as measured by the store. It never
    /// exceeds what the store can guarantee. `None` if unknown, or for a foreign hold without a
    /// TTL.
    pub left: Option<Duration>,
    /// The requested units, or 1 for a mutex.
    pub units: u32,
    /// The limit stated in the claim, or 1 for a mutex.
    pub limit: u32,
    pub(crate) is_forgotten: bool,
}

impl Party {
    /// Creates a party. The store then fills in the other fields that it knows.
    #[must_use]
    pub fn new(units: u32, limit: u32) -> Self {
        Self { units, limit, ..Self::default() }
    }

    /// The prefix of a freeze's owner name.
    pub const FREEZE_OWNER: &str = "a freeze by ";
    /// The prefix of a freeze's note, which is followed by the reason.
    pub const FREEZE_NOTE: &str = "frozen: ";

    /// Returns whether this is a freeze: a claim that an operator made to block new holders.
    #[must_use]
    pub fn is_freeze(&self) -> bool {
        self.owner.as_str().starts_with(Self::FREEZE_OWNER)
            && self.note.as_str().starts_with(Self::FREEZE_NOTE)
    }

    /// Returns a placeholder for holders that a store may have forgotten in a crash. `left` is the
    /// remaining quarantine, during which the store makes no new grants.
    #[must_use]
    pub fn forgotten(left: Duration) -> Self {
        let why = format!(
            "it restarted and may have lost track of holders, so no new locks are granted for {}s",
            left.as_secs() + 1
        );
        let [owner, note] = ["the server", &why].map(|text| Note::new(text).unwrap_or_default());
        Self { owner, note, left: Some(left), is_forgotten: true, ..Self::default() }
    }
}

/// A key's holders and waiters, in arrival order.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Line {
    /// The holders.
    pub holders: Vec<Party>,
    /// The waiters, starting with the next to be served.
    pub waiters: Vec<Party>,
    /// The remaining quarantine, if the store may have forgotten holders of the key. Those holders
    /// may still be acting and may reappear, so a claim that is missing here has not necessarily
    /// ended.
    pub quarantine: Option<Duration>,
}

impl Line {
    /// Creates a snapshot of a key's queue.
    #[must_use]
    pub const fn new(holders: Vec<Party>, waiters: Vec<Party>) -> Self {
        Self { holders, waiters, quarantine: None }
    }

    /// Truncates the holders and the waiters to `most` entries each.
    #[must_use]
    pub fn head(mut self, most: usize) -> LineHead {
        let cut = |side: &mut Vec<Party>| {
            let more = side.len().saturating_sub(most);
            side.truncate(most);
            more
        };
        let (more_holders, more_waiters) = (cut(&mut self.holders), cut(&mut self.waiters));
        LineHead { line: self, more_holders, more_waiters }
    }
}

/// The front of a possibly long queue. The counts may include expired claims.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LineHead {
    /// The first holders and the first waiters.
    pub line: Line,
    /// The number of omitted holders.
    pub more_holders: usize,
    /// The number of omitted waiters.
    pub more_waiters: usize,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_head_of_a_line_says_how_many_are_missing() {
        let parties = |units: &[u32]| -> Vec<Party> {
            units.iter().map(|units| Party::new(*units, 9)).collect()
        };
        let head = Line::new(parties(&[1, 2, 3]), parties(&[4])).head(2);
        assert_eq!(head.line, Line::new(parties(&[1, 2]), parties(&[4])));
        assert_eq!((head.more_holders, head.more_waiters), (1, 0));
    }

    #[test]
    fn a_server_in_quarantine_says_for_how_long() {
        let left = Duration::from_millis(2_500);
        let server = Party::forgotten(left);
        assert_eq!(server.owner.as_str(), "the server");
        assert!(server.note.as_str().ends_with("no new locks are granted for 3s"), "{server:?}");
        assert_eq!(server.left, Some(left));
        // A client can choose any name.
        let namesake = Party { is_forgotten: false, ..server.clone() };
        assert_eq!(Ahead::new(None, Some(namesake), false).quarantine(), None);
        assert_eq!(Ahead::new(None, Some(server), false).quarantine(), Some(left));
    }
}
