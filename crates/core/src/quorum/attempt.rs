//! Acquires a lock on a majority of servers, and gets their counters to agree on one value. That
//! value is the grant's fencing token, or *fence*.
//!
//! *Token* alone means the random value that marks the lock's owner on a server.

use super::{Vote, majority};
use crate::Fence;

/// A counter that exceeds the smallest by more than this indicates a bad clock.
const MAX_COUNTER_SKEW_MICROS: u64 = 60_000_000;

/// One claim's attempt to get a grant from a majority.
///
/// It reads no clock and performs no I/O. The caller reports the servers' responses, and the
/// attempt returns the next step.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Attempt {
    servers: Vec<ServerState>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum ServerState {
    Pending,
    /// The value is the server's counter.
    HasToken(u64),
    /// The server has our token, and was told to raise its counter from the first value to the
    /// second.
    Raising(u64, u64),
    /// The server denied the claim, failed, or lost our token.
    Excluded,
}

/// The next step of an attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Wait for more responses.
    Wait,
    /// Tell these servers to raise their counters to the fence, then wait.
    Raise {
        /// The servers' indexes.
        servers: Vec<usize>,
        /// The value to raise the counters to.
        fence: u64,
    },
    /// A majority's counters equal this fence. The claim is granted unless its deadline has passed.
    Granted(Fence),
    /// A majority is no longer possible. Release the claim on all servers, including those that did
    /// not respond.
    Failed,
}

impl Attempt {
    /// Starts an attempt whose first request has been sent to all `servers` servers.
    #[must_use]
    pub fn new(servers: usize) -> Self {
        Self { servers: vec![ServerState::Pending; servers] }
    }

    /// Records a server's response to the first request. Ignores duplicates, and responses that
    /// arrive after the server was raised or given up on.
    pub fn answered(&mut self, server: usize, vote: Vote) {
        if self.servers[server] == ServerState::Pending {
            self.servers[server] = match vote {
                Vote::Granted(counter) => ServerState::HasToken(counter),
                Vote::Denied => ServerState::Excluded,
            };
        }
    }

    /// Records a server's response to a request to raise its counter to `fence`. Ignores
    /// unsolicited and duplicate responses.
    pub fn raised(&mut self, server: usize, fence: u64, vote: Vote) {
        if matches!(self.servers[server], ServerState::Raising(_, to) if to == fence) {
            self.servers[server] = match vote {
                Vote::Granted(counter) => ServerState::HasToken(counter),
                Vote::Denied => ServerState::Excluded,
            };
        }
    }

    /// Gives up on a server that failed or timed out. Does nothing if no response from it is
    /// pending.
    pub fn gave_up(&mut self, server: usize) {
        if matches!(self.servers[server], ServerState::Pending | ServerState::Raising(..)) {
            self.servers[server] = ServerState::Excluded;
        }
    }

    /// Returns the next step. Once a majority has our token, slow servers are not waited for.
    pub fn step(&mut self) -> Step {
        let majority = majority(self.servers.len());
        let count = |wanted: &dyn Fn(&ServerState) -> bool| {
            self.servers.iter().filter(|state| wanted(state)).count()
        };
        if count(&|state| *state != ServerState::Excluded) < majority {
            return Step::Failed;
        }
        let counters = self.servers.iter().filter_map(|state| match state {
            ServerState::HasToken(counter) | ServerState::Raising(counter, _) => Some(*counter),
            ServerState::Pending | ServerState::Excluded => None,
        });
        let mut counters: Vec<u64> = counters.collect();
        counters.sort_unstable();
        // One server with a bad clock must not raise everyone's fences while the others can still
        // agree without it.
        let far = counters
            .first()
            .map_or(u64::MAX, |smallest| smallest.saturating_add(MAX_COUNTER_SKEW_MICROS));
        let near = counters.partition_point(|counter| *counter <= far);
        if near + count(&|state| *state == ServerState::Pending) >= majority {
            counters.truncate(near);
        }
        let Some(&fence) = counters.last() else {
            return Step::Wait;
        };
        // The counter must match exactly. A greater one does not prove that our token was there
        // when the counter equaled the fence.
        if count(&|state| *state == ServerState::HasToken(fence)) >= majority {
            return Step::Granted(Fence::new(fence));
        }
        if counters.len() < majority {
            return Step::Wait;
        }
        let mut servers = Vec::new();
        for (index, state) in self.servers.iter_mut().enumerate() {
            match *state {
                ServerState::HasToken(counter) if counter < fence => {
                    *state = ServerState::Raising(counter, fence);
                    servers.push(index);
                }
                _ => {}
            }
        }
        if servers.is_empty() { Step::Wait } else { Step::Raise { servers, fence } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn servers_that_agree_grant_in_one_round() {
        let mut attempt = Attempt::new(3);
        attempt.answered(0, Vote::Granted(7));
        assert_eq!(attempt.step(), Step::Wait);
        attempt.answered(2, Vote::Granted(7));
        (0..3).for_each(|server| attempt.gave_up(server));
        assert_eq!(attempt.step(), Step::Granted(Fence::new(7)), "only the second is given up");
    }

    #[test]
    fn servers_that_fell_short_are_raised() {
        let mut attempt = Attempt::new(3);
        attempt.answered(0, Vote::Granted(7));
        attempt.answered(1, Vote::Granted(9));
        assert_eq!(attempt.step(), Step::Raise { servers: vec![0], fence: 9 });
        assert_eq!(attempt.step(), Step::Wait);
        attempt.raised(0, 9, Vote::Granted(9));
        assert_eq!(attempt.step(), Step::Granted(Fence::new(9)));
    }

    #[test]
    fn nothing_is_raised_before_a_majority_has_answered() {
        let mut attempt = Attempt::new(5);
        attempt.answered(0, Vote::Granted(7));
        attempt.answered(1, Vote::Granted(9));
        assert_eq!(attempt.step(), Step::Wait, "the next counter may be greater");
        attempt.answered(2, Vote::Granted(8));
        assert_eq!(attempt.step(), Step::Raise { servers: vec![0, 2], fence: 9 });
    }

    #[test]
    fn one_wrong_clock_does_not_raise_the_fences_of_all() {
        let ahead = 7 + MAX_COUNTER_SKEW_MICROS + 1;
        let mut attempt = Attempt::new(3);
        attempt.answered(0, Vote::Granted(ahead));
        attempt.answered(1, Vote::Granted(7));
        assert_eq!(attempt.step(), Step::Wait, "the other two may agree");
        let mut alone = attempt.clone();
        attempt.answered(2, Vote::Granted(7));
        assert_eq!(attempt.step(), Step::Granted(Fence::new(7)));
        alone.gave_up(2);
        assert_eq!(alone.step(), Step::Raise { servers: vec![1], fence: ahead }, "it is needed");
    }

    #[test]
    fn a_split_vote_fails_as_soon_as_it_is_certain() {
        let mut attempt = Attempt::new(3);
        attempt.answered(0, Vote::Granted(1));
        attempt.answered(1, Vote::Denied);
        assert_eq!(attempt.step(), Step::Wait);
        attempt.gave_up(2);
        assert_eq!(attempt.step(), Step::Failed);
    }

    #[test]
    fn a_counter_above_the_fence_is_no_acknowledgement() {
        let mut attempt = Attempt::new(3);
        attempt.answered(0, Vote::Granted(5));
        attempt.answered(1, Vote::Granted(3));
        assert_eq!(attempt.step(), Step::Raise { servers: vec![1], fence: 5 });
        attempt.raised(1, 5, Vote::Granted(8));
        assert_eq!(attempt.step(), Step::Raise { servers: vec![0], fence: 8 });
        attempt.raised(0, 8, Vote::Denied);
        assert_eq!(attempt.step(), Step::Wait, "the third server has not answered");
    }
}
