//! The renewals of a hold.

use super::{Beat, majority, proposal};
use crate::Fence;

/// The renewals of one hold, round after round. A renewal knows no time and sends nothing. The
/// caller tells it the answers of the servers, and it says what they prove.
///
/// A server counts only if our tenure there was not interrupted since the hold was last proven.
/// Every tenure begins with a raised counter, so the counter identifies the tenure: a server counts
/// if it extended the token *and* its counter is the one that was last proven.
///
/// After the grant, the proven counter of every server is the fence, also of a server that had not
/// answered by then. This is safe. Suppose another attempt began after the grant and got a
/// majority. It shares a server with the majority of the grant, and began above our fence there, so
/// its own fence is greater. But the counters of a majority equal our fence now. One of these
/// servers also granted the other attempt, so its counter would have had to fall. Counters never
/// fall, so there was no such attempt. Therefore a process that only knows the fence can renew the
/// hold as well.
///
/// A server that lost the token gets it again after the round has proven the hold
/// ([`Renewal::without`], [`Renewal::given`]), because then nobody else holds. The new tenure needs
/// a number of its own ([`Renewal::proposal`]). The server counts again once a later round has
/// proven the hold without it. The tenure must have been known when this round was sent. Until
/// then, the server may have voted for another claim that still asks for its majority.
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

/// One server, as the hold knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Tenure {
    /// The counter of our tenure, by the last answer before this round.
    known: u64,
    /// The value of `known` when the hold was last proven. If the counter still has this value, our
    /// tenure was not interrupted since.
    proven: u64,
    answer: Answer,
}

impl Tenure {
    /// The counter of our tenure, by the last answer.
    fn latest(&self) -> u64 {
        match self.answer {
            Answer::Beat(Beat::Extended(counter)) => counter,
            _ => self.known,
        }
    }

    /// Whether the server extended the token in this round, and kept it since the last proof.
    fn counts(&self) -> bool {
        self.answer == Answer::Beat(Beat::Extended(self.proven))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Answer {
    Awaited,
    None,
    Beat(Beat),
}

/// The result of a round of renewals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// Too few answers so far: wait for more.
    Wait,
    /// A majority kept our token without an interruption. The lease now counts from the moment
    /// before this round was sent. This is also true if the old deadline has passed: nobody else
    /// held in between.
    Kept,
    /// So many servers are without our token that no majority can have kept it. The holder has to
    /// stop, and then releases the claim on all servers, because a minority may still have it.
    Lost,
    /// Too few servers answered. The deadline stays; ask again before it.
    Unknown,
}

impl Renewal {
    /// The renewals of a hold that a majority of `servers` servers granted with `fence`.
    #[must_use]
    pub fn new(servers: usize, fence: Fence) -> Self {
        let at = fence.get();
        Self {
            fence,
            tenures: vec![Tenure { known: at, proven: at, answer: Answer::None }; servers],
        }
    }

    /// The fence, which each request carries.
    #[must_use]
    pub const fn fence(&self) -> Fence {
        self.fence
    }

    /// Begins a round, in which the requests go to all servers. The answers to earlier rounds must
    /// not be recorded any more.
    pub fn again(&mut self) {
        for tenure in &mut self.tenures {
            tenure.known = tenure.latest();
            tenure.answer = Answer::Awaited;
        }
    }

    /// Records a server's answer. A second answer in the same round changes nothing, nor does an
    /// answer after the server was given up.
    pub fn told(&mut self, server: usize, beat: Beat) {
        if self.tenures[server].answer != Answer::Awaited {
            return;
        }
        let was_kept = self.step() == Verdict::Kept;
        self.tenures[server].answer = Answer::Beat(beat);
        // This round proves nothing about later answers, because another claim may hold in between.
        // Nor does it prove a tenure that was not known before, because that tenure may have begun
        // after the round was sent.
        if !was_kept && self.step() == Verdict::Kept {
            for tenure in self.tenures.iter_mut().filter(|tenure| !tenure.counts()) {
                tenure.proven = tenure.known;
            }
        }
    }

    /// Gives up on a server for this round, because it failed or did not answer in time. The
    /// request may have had an effect.
    pub fn gave_up(&mut self, server: usize) {
        if self.tenures[server].answer == Answer::Awaited {
            self.tenures[server].answer = Answer::None;
        }
    }

    /// The number that a server is asked to begin with when it gets the token again. `clock` is the
    /// client's own clock in microseconds since 1970.
    ///
    /// The server may have forgotten its counter, and with it a vote for another claim. If it began
    /// at a number that it had before, this would look like a tenure without an interruption. If a
    /// majority began at the same number, another process would take this number for the fence.
    ///
    /// The clock may be behind that of the process that got the grant. So the number is also above
    /// all counters that the servers have told.
    #[must_use]
    pub fn proposal(&self, clock: u64) -> u64 {
        let greatest = self.tenures.iter().map(Tenure::latest).fold(self.fence.get(), u64::max);
        proposal(clock).max(greatest.saturating_add(1))
    }

    /// Records the counter of a server that got the token again. Call this after the round that
    /// proved the hold, and before the next one.
    pub fn given(&mut self, server: usize, counter: u64) {
        self.tenures[server].known = counter;
    }

    /// The servers that said in this round that the token is not there.
    pub fn without(&self) -> impl Iterator<Item = usize> + '_ {
        let gone = |tenure: &Tenure| tenure.answer == Answer::Beat(Beat::Gone);
        self.tenures.iter().enumerate().filter(move |(_, it)| gone(it)).map(|(server, _)| server)
    }

    /// The result so far. The renewal does not wait for a slow server once the result is certain.
    /// The caller should still record a late answer of this round, so that the server counts later.
    #[must_use]
    pub fn step(&self) -> Verdict {
        let (mut kept, mut gone, mut awaited) = (0, 0, 0);
        for tenure in &self.tenures {
            match tenure.answer {
                _ if tenure.counts() => kept += 1,
                Answer::Awaited => awaited += 1,
                Answer::Beat(Beat::Gone) => gone += 1,
                // The token is there, but our tenure may have been interrupted.
                Answer::Beat(Beat::Extended(_)) | Answer::None => {}
            }
        }
        let majority = majority(self.tenures.len());
        if kept >= majority {
            Verdict::Kept
        } else if self.tenures.len() - gone < majority {
            Verdict::Lost
        } else if awaited > 0 {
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

    /// The server may have voted for another claim after the first of the others answered.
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
