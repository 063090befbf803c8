//! Combines the servers' responses to determine who holds a key. Each server reports the party that
//! has its *vote*, and the holder is the party with a majority of the votes.

use std::time::Duration;

use leasehold_core::quorum::{Ballot, majority};
use leasehold_core::{Ahead, ClaimId, Fence, Party};

#[derive(Debug, Clone)]
pub(super) struct ServerReport<T> {
    pub(super) value: T,
    /// The time left in the server's quarantine, during which it may be missing other votes.
    pub(super) quarantine: Option<Duration>,
}

/// The party that has one server's vote, or the waiter for which that server reserves the key after
/// a release. A reservation has no `age`.
pub(super) type HolderReport = ServerReport<Option<Party>>;

/// A key's state on the servers that have responded so far.
#[derive(Debug, Clone)]
pub(super) struct View {
    servers: usize,
    seen: Vec<HolderReport>,
}

impl View {
    pub(super) fn new(servers: usize) -> Self {
        Self { servers, seen: Vec::with_capacity(servers) }
    }

    pub(super) fn add(&mut self, report: HolderReport) {
        self.seen.push(report);
    }

    pub(super) fn add_rejection(&mut self, party: Party) {
        self.add(ServerReport { value: Some(party), quarantine: None });
    }

    fn parties(&self) -> impl Iterator<Item = &Party> {
        self.seen.iter().filter_map(|report| report.value.as_ref())
    }

    /// Whether the missing responses cannot change the result.
    pub(super) fn is_certain(&self) -> bool {
        let free = self.seen.iter().filter(|it| it.value.is_none() && it.quarantine.is_none());
        self.seen.len() == self.servers
            || free.count() >= majority(self.servers)
            || self.holder().is_some_and(|holder| holder.claim.is_none() || holder.fence.is_some())
    }

    /// The holder on a majority of the servers. All holders from other libraries are treated as
    /// one.
    pub(super) fn holder(&self) -> Option<Party> {
        let majority = majority(self.servers);
        let parties = self.parties().filter(|party| self.of(party.claim).count() >= majority);
        // Prefer a report with an age, because a server that only reserves the key for the holder
        // does not know its name.
        let mut holder = parties.max_by_key(|party| party.age)?.clone();
        // Votes expire at different times. Report when fewer than a majority will remain.
        let mut lapses: Vec<Option<Duration>> =
            self.of(holder.claim).map(|party| party.left).collect();
        lapses.sort_unstable_by_key(|left| std::cmp::Reverse(left.unwrap_or(Duration::MAX)));
        (holder.fence, holder.left) = (self.fence(holder.claim), lapses[majority - 1]);
        Some(holder)
    }

    fn of(&self, claim: Option<ClaimId>) -> impl Iterator<Item = &Party> {
        self.parties().filter(move |party| party.claim == claim)
    }

    /// Returns the claim's fencing token, which is the counter value that a majority of the servers
    /// report. Their other values mean nothing.
    fn fence(&self, claim: Option<ClaimId>) -> Option<Fence> {
        let at = |fence: Fence| self.of(claim).filter(|party| party.fence == Some(fence)).count();
        let mut fences = self.of(claim).filter_map(|party| party.fence);
        fences.find(|fence| at(*fence) >= majority(self.servers))
    }

    /// Whether the claim has a majority and can be renewed. `None` if too few servers have
    /// responded to tell.
    pub(super) fn has(&self, claim: ClaimId) -> Option<bool> {
        let here = self.of(Some(claim)).count();
        let without = self.seen.len() - here;
        if here >= majority(self.servers) {
            Some(true)
        } else if self.servers - without < majority(self.servers) {
            Some(false)
        } else {
            None
        }
    }

    /// Whether a party could have a majority, counting servers that have not responded or may have
    /// lost their votes.
    fn may_hold(&self, is_it: impl Fn(&Party) -> bool) -> bool {
        let mut ballot = Ballot::new(self.servers);
        for (server, ServerReport { value, quarantine }) in self.seen.iter().enumerate() {
            ballot.saw(server, value.as_ref().is_some_and(&is_it), quarantine.is_some());
        }
        ballot.result() != Some(false)
    }

    /// The reported parties that hold or may hold the key.
    fn possible(&self) -> impl Iterator<Item = &Party> {
        self.parties().filter(|party| self.may_hold(|other| other.claim == party.claim))
    }

    /// The longest remaining quarantine, if a claim that no server reports could still hold the
    /// key.
    pub(super) fn quarantine(&self) -> Option<Duration> {
        let longest = self.seen.iter().filter_map(|report| report.quarantine).max();
        longest.filter(|_| self.holder().is_none() && self.may_hold(|_| false))
    }

    /// Whether a claim may have a majority although the responses do not show one.
    pub(super) fn may_hide_a_holder(&self) -> bool {
        self.holder().is_none() && self.possible().next().is_some()
    }

    /// Whether a leasehold claim holds or may hold the key.
    pub(super) fn may_be_ours(&self) -> bool {
        self.possible().any(|party| party.claim.is_some())
    }

    pub(super) fn ahead(&self) -> Ahead {
        let holder = self.holder().filter(|party| party.claim.is_none() || party.age.is_some());
        let foreign = holder.as_ref().is_some_and(|holder| holder.claim.is_none());
        Ahead::new(None, holder, foreign)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn held(claim: u8, fence: u64, left: u64) -> Party {
        let mut party = Party::new(1, 1);
        party.claim = Some(ClaimId::from_random([claim; 16]));
        party.fence = Some(Fence::new(fence));
        party.left = Some(Duration::from_secs(left));
        party.age = Some(Duration::from_secs(60 - left));
        party
    }

    /// Each party has one server's vote, and the key is free on `free` other servers.
    fn view(parties: &[Party], free: usize) -> View {
        let parties = parties.iter().cloned().map(Some);
        let value = parties.chain(std::iter::repeat_n(None, free));
        View {
            servers: 5,
            seen: value.map(|value| ServerReport { value, quarantine: None }).collect(),
        }
    }

    #[test]
    fn servers_in_quarantine_may_hide_a_holder() {
        let left = Duration::from_secs(9);
        let with_forgetful = |parties: &[Party], free, forgetful| {
            let mut view = view(parties, free);
            (0..forgetful)
                .for_each(|_| view.add(ServerReport { value: None, quarantine: Some(left) }));
            view
        };
        let hidden = with_forgetful(&[held(1, 7, 9)], 2, 2);
        assert!(hidden.may_hide_a_holder() && hidden.may_be_ours());
        assert!(!with_forgetful(&[held(1, 7, 9)], 3, 1).may_hide_a_holder());
        assert!(!with_forgetful(&[], 2, 1).is_certain() && with_forgetful(&[], 3, 1).is_certain());
        assert_eq!(with_forgetful(&[], 2, 3).quarantine(), Some(left));
        assert_eq!(with_forgetful(&[], 3, 2).quarantine(), None);
    }

    #[test]
    fn a_majority_holds_for_as_long_as_a_majority_has_it() {
        let all = view(&[held(1, 7, 9), held(1, 7, 3), held(1, 8, 5), held(1, 7, 8)], 1);
        let holder = all.holder().unwrap();
        assert_eq!(holder.left, Some(Duration::from_secs(5)), "then two have it");
        assert_eq!(holder.age, Some(Duration::from_secs(57)));
        assert_eq!(holder.fence, Some(Fence::new(7)), "where a majority stands");
        let split = view(&[held(1, 7, 9), held(1, 8, 9), held(1, 9, 9)], 0);
        assert_eq!(split.holder().unwrap().fence, None, "nobody stands where a majority stands");
        assert!(!split.is_certain() && all.is_certain());
    }

    #[test]
    fn a_claim_that_the_key_is_kept_for_does_not_hold_yet() {
        let claim = ClaimId::from_random([1; 16]);
        let kept = || {
            let mut party = Party::new(1, 1);
            (party.claim, party.left) = (Some(claim), Some(Duration::from_millis(90)));
            party
        };
        let free = view(&[kept(), kept(), kept()], 0);
        assert_eq!(free.ahead(), Ahead::default());
        assert_eq!(free.holder().unwrap().left, Some(Duration::from_millis(90)), "until then");
        let taken = view(&[kept(), held(1, 7, 9), kept()], 0).ahead().holder.unwrap();
        assert_eq!((taken.claim, taken.age), (Some(claim), Some(Duration::from_secs(51))));
    }

    #[test]
    fn two_of_five_hold_nothing_and_strangers_hold_for_ever() {
        let split = view(&[held(1, 7, 9), held(1, 7, 9), held(2, 7, 9), held(2, 7, 9)], 0);
        assert_eq!((split.holder(), split.is_certain()), (None, false));
        let stranger = Party::default;
        let ahead = view(&[stranger(), held(1, 7, 9), stranger(), stranger()], 0).ahead();
        assert!(ahead.foreign && ahead.holder.unwrap().left.is_none());
    }

    #[test]
    fn a_claim_is_gone_only_when_no_majority_can_have_it() {
        let claim = ClaimId::from_random([1; 16]);
        assert_eq!(view(&[held(1, 7, 9), held(1, 7, 9), held(1, 7, 9)], 0).has(claim), Some(true));
        assert_eq!(view(&[held(1, 7, 9), held(2, 7, 9)], 1).has(claim), None);
        assert_eq!(view(&[held(2, 7, 9)], 2).has(claim), Some(false));
        assert_eq!(view(&[], 0).has(claim), None);
    }

    #[test]
    fn silent_servers_may_hide_a_holder() {
        let (one, other, stranger) = (|| held(1, 7, 9), held(2, 7, 9), Party::default);
        let hides = |parties: &[Party], free| view(parties, free).may_hide_a_holder();
        assert!(hides(&[one()], 2), "the other two may have its token");
        assert!(hides(&[one(), one()], 2));
        assert!(!hides(&[one(), other], 2), "none of them can have three");
        assert!(!hides(&[one(), one()], 3), "all have answered");
        assert!(!hides(&[], 3) && !hides(&[one(), one(), one()], 0));
        assert!(hides(&[stranger()], 2), "whoever it is");
        assert!(!view(&[stranger()], 2).may_be_ours());
    }
}
