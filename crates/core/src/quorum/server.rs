//! Server responses, and the counter values that a client may request.

use std::num::NonZeroU32;

use crate::{Fence, Fences};

/// How far a proposal may push a server's counter ahead of its clock, in microseconds. This keeps
/// one client with a bad clock from exhausting the numbers.
pub const PROPOSAL_AHEAD: u64 = 10_000_000;

/// How far a client's reserved fences may be ahead of its proposals. Without this margin, it could
/// not reserve fences after a client whose clock is slightly ahead.
const RESERVE_MARGIN_MICROS: u64 = 1_000_000;

/// A server's response to an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Vote {
    /// The server has the token, and its counter has this value.
    Granted(u64),
    /// The server has a different token. A raise is also denied if the server has no token.
    Denied,
}

/// A server's response to a renewal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Beat {
    /// The server has the token and restarted its TTL. The counter has this value.
    Extended(u64),
    /// The server does not have the token.
    Gone,
}

/// Returns the counter that a client proposes, given its clock in microseconds since 1970.
///
/// One round trip is enough if all servers start at the same number, so the proposal is ahead of
/// the clock by half of [`PROPOSAL_AHEAD`]. This tolerates server clocks that are up to that much
/// ahead of or behind the client's.
#[must_use]
pub const fn proposal(clock: u64) -> u64 {
    clock.saturating_add(PROPOSAL_AHEAD / 2)
}

/// Returns the next block of at most `count` fences for a hold to reserve.
///
/// `last` is the greatest number that the hold has had or requested, and `clock` is the client's
/// clock in microseconds since 1970. Returns `None` if the numbers are too far ahead of the clock,
/// because the next grant could then not be proposed above them.
#[must_use]
pub fn block(last: Fence, count: NonZeroU32, clock: u64) -> Option<Fences> {
    let most = proposal(clock).saturating_add(RESERVE_MARGIN_MICROS);
    let room = u32::try_from(most.saturating_sub(last.get())).unwrap_or(u32::MAX);
    let count = NonZeroU32::new(room)?.min(count);
    Some(Fences { first: Fence::new(last.get() + 1), count })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proposal_is_half_as_far_ahead_as_a_server_allows() {
        assert_eq!(2 * (proposal(7) - 7), PROPOSAL_AHEAD);
    }

    #[test]
    fn a_hold_asks_for_no_fences_far_ahead_of_its_clock() {
        let fences = |first, count| Fences {
            first: Fence::new(first),
            count: NonZeroU32::new(count).unwrap(),
        };
        let most = proposal(7) + RESERVE_MARGIN_MICROS;
        let block = |last| block(Fence::new(last), NonZeroU32::new(3).unwrap(), 7);
        assert_eq!(block(most - 4), Some(fences(most - 3, 3)));
        assert_eq!(block(most - 2), Some(fences(most - 1, 2)));
        assert_eq!([block(most), block(u64::MAX)], [None; 2]);
    }
}
