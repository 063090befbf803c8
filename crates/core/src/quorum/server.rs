//! One server's responses in a majority lock, and the fencing tokens (*fences*) that a client may
//! request.
//!
//! A server stores a *token*, the random value that marks the lock's owner, and a *counter*, from
//! which fences are taken. Counters are in microseconds since 1970, and follow the clock.

use std::num::NonZeroU32;

use crate::{Fence, Fences};

/// How far a proposal may push a server's counter ahead of its clock, in microseconds. This keeps
/// one client with a bad clock from exhausting the numbers.
pub const PROPOSAL_AHEAD: u64 = 10_000_000;

/// How far a client's reserved fences may be ahead of its own proposal. Without this margin, it
/// could not reserve any if the previous holder's clock was slightly ahead of its own.
const RESERVE_MARGIN_MICROS: u64 = 1_000_000;

/// A server's response to an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Vote {
    /// The server has our token. The value is its counter.
    Granted(u64),
    /// The server has another client's token. A request to raise the counter is also denied if the
    /// server has no token.
    Denied,
}

/// A server's response to a renewal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Beat {
    /// The server has our token and restarted its TTL. The value is its counter.
    Extended(u64),
    /// The server does not have our token.
    Gone,
}

/// Returns the counter that a client proposes, given its clock in microseconds since 1970.
///
/// A server sets its counter to the proposal if that exceeds its earlier numbers and is between its
/// clock and [`PROPOSAL_AHEAD`] beyond it. If a majority does so, no second round trip is needed to
/// make the counters equal. The proposal is 5 s ahead, in the middle of that range, so a server's
/// clock may be up to 5 s ahead of or behind the client's.
#[must_use]
pub const fn proposal(clock: u64) -> u64 {
    clock.saturating_add(PROPOSAL_AHEAD / 2)
}

/// Returns the next block of at most `count` fences for a hold to reserve. A hold that is handed
/// from task to task needs a new fence for each task.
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
