//! Renews a hold on a majority of servers.
//!
//! A *token* is the random value that marks the lock's owner on a server, and a *tenure* is one
//! uninterrupted stay of a token there. The *fence* is the hold's fencing token, which comes from
//! the servers' counters. A round *proves* the hold if a majority has kept the token throughout.

use super::{Beat, majority, proposal};
use crate::Fence;

/// Tracks the renewal rounds of one hold.
///
/// It reads no clock and performs no I/O. The caller reports the servers' responses, and the
/// renewal determines what they prove.
///
/// A server counts toward the majority only if our tenure there has been uninterrupted since the
/// hold was last proven. Every tenure starts by raising the counter, so the counter identifies the
/// tenure: a server counts if it extended the token *and* its counter is the one last proven.
///
/// After the grant, every server's proven counter is the fence, even for a server that had not
/// responded yet. To see why this is safe, suppose that another attempt started after the grant and
/// won a majority. That majority shares a server with the grant's, where the attempt started above
/// our fence, so its own fence is greater. But a majority's counters equal our fence now, and one
/// of those servers also granted the other attempt, so its counter must have decreased. Counters
/// never decrease, so there was no such attempt. A process that knows only the fence can therefore
/// renew the hold too.
///
/// If a server has lost the token, the token is restored after a round has proven the hold
/// ([`Renewal::without`], [`Renewal::given`]), because no other client holds at that point. The new
/// tenure needs its own number ([`Renewal::proposal`]). The server counts again once a later round
/// has proven the hold without it, provided that the tenure was already known when that round was
/// sent. Until then, the server may have voted for another claim that is still collecting its
/// majority.
///
/// ```
/// use leasehold_core::Fence;
/// use leasehold_core::quorum::{Beat, Renewal, Verdict};
/// let mut renewal = Renewal::new(3, Fence::new(7));
/// renewal.again(); // then send to *all* servers
/// renewal.told(0, Beat::Extended(7));
/// renewal.told(2, Beat::Gone);
/// assert_eq!(renewal.step(), Verdict::Wait);
/// renewal.told(1, Beat::Extended(7));
/// assert_eq!(renewal.step(), Verdict::Kept);
/// assert_eq!(renewal.without().collect::<Vec<_>>(), [2]);
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Renewal {
    fence: Fence,
    tenures: Vec<Tenure>,
}

/// This hold's view of one server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Tenure {
    /// Our tenure's counter, from the last response before this round.
    known: u64,
    /// The value of `known` when the hold was last proven. If the counter still has this value, our
    /// tenure has been uninterrupted since.
    proven: u64,
    response: RoundResponse,
}

impl Tenure {
    fn latest(&self) -> u64 {
        match self.response {
            RoundResponse::Beat(Beat::Extended(counter)) => counter,
            _ => self.known,
        }
    }

    /// Whether the server extended the token in this round and has had it since the last proof.
    fn counts(&self) -> bool {
        self.response == RoundResponse::Beat(Beat::Extended(self.proven))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum RoundResponse {
    Pending,
    None,
    Beat(Beat),
}

/// The result of a renewal round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// Wait for more responses.
    Wait,
    /// A majority kept our token without interruption. The lease is now measured from just before
    /// this round was sent. This applies even if the old deadline has passed, because no other
    /// client held in between.
    Kept,
    /// So many servers lack our token that no majority can have kept it. The holder must stop, and
    /// then release the claim on all servers, because a minority may still have it.
    Lost,
    /// Too few servers responded. The deadline is unchanged, so retry before it.
    Unknown,
}

impl Renewal {
    /// Starts tracking a hold that a majority of `servers` servers granted with `fence`.
    #[must_use]
    pub fn new(servers: usize, fence: Fence) -> Self {
        let at = fence.get();
        Self {
            fence,
            tenures: vec![Tenure { known: at, proven: at, response: RoundResponse::None }; servers],
        }
    }

    /// Returns the fence, which every request carries.
    #[must_use]
    pub const fn fence(&self) -> Fence {
        self.fence
    }

    /// Starts a round, in which requests are sent to all servers. Responses to earlier rounds must
    /// no longer be recorded.
    pub fn again(&mut self) {
        for tenure in &mut self.tenures {
            tenure.known = tenure.latest();
            tenure.response = RoundResponse::Pending;
        }
    }

    /// Records a server's response. Ignores a second response in the same round, and a response
    /// from a server that was given up on.
    pub fn told(&mut self, server: usize, beat: Beat) {
        if self.tenures[server].response != RoundResponse::Pending {
            return;
        }
        let was_kept = self.step() == Verdict::Kept;
        self.tenures[server].response = RoundResponse::Beat(beat);
        // This round proves nothing about later responses, because another claim may hold in
        // between. Nor does it prove a previously unknown tenure, which may have started after the
        // round was sent.
        if !was_kept && self.step() == Verdict::Kept {
            for tenure in self.tenures.iter_mut().filter(|tenure| !tenure.counts()) {
                tenure.proven = tenure.known;
            }
        }
    }

    /// Gives up on a server for this round, because it failed or timed out. The request may still
    /// have taken effect.
    pub fn gave_up(&mut self, server: usize) {
        if self.tenures[server].response == RoundResponse::Pending {
            self.tenures[server].response = RoundResponse::None;
        }
    }

    /// Returns the counter to propose when restoring the token on a server. `clock` is the client's
    /// clock, in microseconds since 1970.
    ///
    /// The server may have forgotten its counter, along with a vote for another claim. If it
    /// restarted at a number that it had before, the tenure would look uninterrupted. If a majority
    /// restarted at the same number, another process would mistake that number for the fence.
    ///
    /// The clock may be behind that of the process that got the grant, so the result also exceeds
    /// every counter that the servers have reported.
    #[must_use]
    pub fn proposal(&self, clock: u64) -> u64 {
        let greatest = self.tenures.iter().map(Tenure::latest).fold(self.fence.get(), u64::max);
        proposal(clock).max(greatest.saturating_add(1))
    }

    /// Records the counter of a server whose token was restored. Call this after the round that
    /// proved the hold and before the next round.
    pub fn given(&mut self, server: usize, counter: u64) {
        self.tenures[server].known = counter;
    }

    /// Returns the servers that reported the token missing in this round.
    pub fn without(&self) -> impl Iterator<Item = usize> + '_ {
        let gone = |tenure: &Tenure| tenure.response == RoundResponse::Beat(Beat::Gone);
        self.tenures.iter().enumerate().filter(move |(_, it)| gone(it)).map(|(server, _)| server)
    }

    /// Returns the verdict so far, without waiting for slow servers once it is certain. The caller
    /// should still record late responses to this round, so that those servers count later.
    #[must_use]
    pub fn step(&self) -> Verdict {
        let (mut kept, mut gone, mut pending) = (0, 0, 0);
        for tenure in &self.tenures {
            match tenure.response {
                _ if tenure.counts() => kept += 1,
                RoundResponse::Pending => pending += 1,
                RoundResponse::Beat(Beat::Gone) => gone += 1,
                // The token is there, but our tenure may have been interrupted.
                RoundResponse::Beat(Beat::Extended(_)) | RoundResponse::None => {}
            }
        }
        let majority = majority(self.tenures.len());
        if kept >= majority {
            Verdict::Kept
        } else if self.tenures.len() - gone < majority {
            Verdict::Lost
        } else if pending > 0 {
            Verdict::Wait
        } else {
            Verdict::Unknown
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A hold with fence 7.
    fn hold() -> Renewal {
        Renewal::new(3, Fence::new(7))
    }

    fn round(renewal: &mut Renewal, beats: [Option<Beat>; 3]) -> Verdict {
        renewal.again();
        for (server, beat) in beats.into_iter().enumerate() {
            assert_ne!(renewal.step(), Verdict::Unknown, "answers are still awaited");
            match beat {
                Some(beat) => renewal.told(server, beat),
                None => renewal.gave_up(server),
            }
        }
        renewal.step()
    }

    const SAME: Option<Beat> = Some(Beat::Extended(7));
    const NEW: Option<Beat> = Some(Beat::Extended(9));
    const GONE: Option<Beat> = Some(Beat::Gone);

    #[test]
    fn an_uninterrupted_majority_keeps_the_hold() {
        assert_eq!(round(&mut hold(), [SAME, SAME, None]), Verdict::Kept);
        assert_eq!(round(&mut hold(), [SAME, SAME, GONE]), Verdict::Kept);
        assert_eq!(round(&mut hold(), [SAME, None, SAME]), Verdict::Kept, "heard of now only");
    }

    #[test]
    fn a_topped_up_server_counts_after_a_proof_without_it() {
        let mut renewal = hold();
        assert_eq!(round(&mut renewal, [SAME, SAME, GONE]), Verdict::Kept);
        assert_eq!(round(&mut renewal, [SAME, None, NEW]), Verdict::Unknown, "never proven");
        assert_eq!(round(&mut renewal, [SAME, SAME, None]), Verdict::Kept, "what was said, counts");
        assert_eq!(round(&mut renewal, [SAME, None, NEW]), Verdict::Kept);

        let mut renewal = hold();
        assert_eq!(round(&mut renewal, [SAME, SAME, GONE]), Verdict::Kept);
        assert_eq!(renewal.without().collect::<Vec<_>>(), [2]);
        renewal.given(2, 9);
        assert_eq!(round(&mut renewal, [SAME, None, NEW]), Verdict::Unknown, "not proven since");
        assert_eq!(round(&mut renewal, [SAME, SAME, None]), Verdict::Kept);
        assert_eq!(round(&mut renewal, [None, SAME, NEW]), Verdict::Kept);
    }

    #[test]
    fn an_answer_after_the_proof_counts_after_the_next_one() {
        let mut renewal = hold();
        assert_eq!(round(&mut renewal, [SAME, SAME, NEW]), Verdict::Kept);
        assert_eq!(round(&mut renewal, [SAME, None, NEW]), Verdict::Unknown);
        assert_eq!(round(&mut renewal, [SAME, SAME, None]), Verdict::Kept);
        assert_eq!(round(&mut renewal, [SAME, None, NEW]), Verdict::Kept);
    }

    /// The server may have voted for another claim after the first of the others responded.
    #[test]
    fn a_round_does_not_prove_a_tenure_that_it_finds_first() {
        let mut renewal = hold();
        assert_eq!(round(&mut renewal, [NEW, SAME, SAME]), Verdict::Kept);
        assert_eq!(round(&mut renewal, [NEW, SAME, None]), Verdict::Unknown);
        assert_eq!(round(&mut renewal, [NEW, SAME, SAME]), Verdict::Kept);
        assert_eq!(round(&mut renewal, [NEW, SAME, None]), Verdict::Kept);
    }

    #[test]
    fn each_server_gets_the_token_again_with_another_number() {
        let fence = proposal(5);
        let mut renewal = Renewal::new(3, Fence::new(fence));
        assert_eq!(renewal.proposal(9), proposal(9));
        assert_eq!(renewal.proposal(0), fence + 1, "the clock is behind");
        renewal.given(2, fence + 1);
        assert_eq!(renewal.proposal(0), fence + 2);
        renewal.again();
        renewal.told(1, Beat::Extended(fence + 2));
        assert_eq!(renewal.proposal(0), fence + 3);
    }

    #[test]
    fn a_tenure_that_began_anew_does_not_count_as_extended() {
        let mut renewal = hold();
        assert_eq!(round(&mut renewal, [SAME, None, None]), Verdict::Unknown);
        assert_eq!(round(&mut renewal, [SAME, NEW, None]), Verdict::Unknown);
        assert_eq!(round(&mut renewal, [SAME, NEW, NEW]), Verdict::Unknown);
    }

    #[test]
    fn a_round_without_any_answer_leaves_the_hold_as_it_was() {
        let mut renewal = hold();
        assert_eq!(round(&mut renewal, [None, None, None]), Verdict::Unknown);
        assert_eq!(round(&mut renewal, [SAME, SAME, None]), Verdict::Kept);
    }

    #[test]
    fn a_hold_is_lost_only_when_no_majority_can_have_it() {
        assert_eq!(round(&mut hold(), [GONE, None, None]), Verdict::Unknown);
        assert_eq!(round(&mut hold(), [NEW, None, SAME]), Verdict::Unknown);
        assert_eq!(round(&mut hold(), [GONE, None, GONE]), Verdict::Lost);
        assert_eq!(round(&mut hold(), [SAME, GONE, GONE]), Verdict::Lost);
    }

    #[test]
    fn only_the_first_answer_of_a_round_is_heard() {
        let mut renewal = hold();
        renewal.again();
        renewal.told(0, Beat::Gone);
        renewal.told(0, Beat::Extended(7));
        renewal.gave_up(1);
        renewal.told(1, Beat::Extended(7));
        renewal.told(2, Beat::Gone);
        assert_eq!(renewal.step(), Verdict::Lost);
    }
}
