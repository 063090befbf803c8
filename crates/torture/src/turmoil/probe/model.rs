//! What a probe knows for certain about its claims (lock requests), and which store responses would
//! therefore violate a safety rule.
//!
//! A claim is certainly valid until shortly before its lease expires, and certainly gone once it
//! was released, revoked, replaced or long expired. In between, every response is accepted.

use leasehold::{Fence, Moment};
use leasehold_core::Claim;

use crate::history::TWO_HOLDERS;
use crate::turmoil::log::Span;

pub(super) struct Entry {
    pub(super) claim: Claim,
    /// The index of its session in the probe.
    pub(super) session: usize,
    /// Whether the store has confirmed that the claim holds.
    pub(super) is_holder: bool,
    /// Whether later claims must wait for this one.
    pub(super) is_queued: bool,
    /// The claim's greatest fencing token, including reserved ones.
    pub(super) fence: Option<Fence>,
    /// A response that arrives before this time must respect the claim.
    pub(super) valid_until: Option<Moment>,
    /// A request that is sent after this time must not find the claim.
    pub(super) gone_at: Option<Moment>,
}

impl Entry {
    pub(super) fn is_gone(&self, at: Moment) -> bool {
        self.gone_at.is_some_and(|gone| gone <= at)
    }

    pub(super) fn end(&mut self, at: Moment) {
        (self.valid_until, self.gone_at) = (None, Some(at));
    }

    fn conflicts_with(&self, claim: &Claim) -> bool {
        self.claim.id != claim.id && self.claim.key == claim.key && !fits(claim, [self])
    }
}

/// All claims on a key have the same limit.
fn fits<'a>(claim: &Claim, others: impl IntoIterator<Item = &'a Entry>) -> bool {
    let taken: u64 = others.into_iter().map(|other| u64::from(other.claim.units())).sum();
    taken + u64::from(claim.units()) <= u64::from(claim.limit())
}

/// The claims of one probe, in the order of their first requests.
///
/// Each check validates one response. It takes the claim's index, the request's span, and what the
/// store did, such as "renewed", and returns a description of any violated rule.
#[derive(Default)]
pub(super) struct Model {
    pub(super) entries: Vec<Entry>,
}

impl Model {
    pub(super) fn check_exists(&self, at: usize, span: Span, did: &str) -> Result<(), String> {
        if self.entries[at].is_gone(span.from) {
            return Err(format!("an expired or released claim was revived: the store {did} it"));
        }
        Ok(())
    }

    pub(super) fn check_holds(&mut self, at: usize, span: Span, did: &str) -> Result<(), String> {
        let Entry { claim, is_holder, .. } = &self.entries[at];
        let rivals = self.entries.iter().enumerate().filter(|(index, other)| {
            *index != at && other.claim.key == claim.key && other.valid_until > Some(span.to)
        });
        if !fits(claim, rivals.clone().map(|(_, other)| other).filter(|other| other.is_holder)) {
            return Err(format!("{TWO_HOLDERS}: the store {did} a claim during another's lease"));
        }
        self.check_exists(at, span, did)?;
        let ahead = rivals.filter(|(index, it)| it.is_holder || (*index < at && it.is_queued));
        if !is_holder && !fits(claim, ahead.map(|(_, other)| other)) {
            return Err(format!("a waiter was overtaken: the store {did} a later claim"));
        }
        let claim = claim.clone();
        self.entries[at].is_holder = true;
        for replaced in &mut self.entries {
            if replaced.is_holder && replaced.conflicts_with(&claim) {
                replaced.end(span.to);
            }
        }
        Ok(())
    }

    /// Checks the range of fencing tokens that the store issued to a holder.
    pub(super) fn check_issued(
        &mut self,
        at: usize,
        first: Fence,
        last: Fence,
    ) -> Result<(), String> {
        let Entry { claim, fence, .. } = &self.entries[at];
        let earlier = self.entries.iter().filter(|other| other.conflicts_with(claim));
        let greatest = earlier.filter_map(|other| other.fence).chain(*fence).max();
        if let Some(greatest) = greatest.filter(|greatest| *greatest >= first) {
            return Err(format!("a fencing token did not increase: {first} came after {greatest}"));
        }
        self.entries[at].fence = Some(last);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::share;

    fn at(nanos: u64) -> Span {
        Span { from: Moment::from_nanos(nanos), to: Moment::from_nanos(nanos + 1) }
    }

    /// Claims for these units of a semaphore of 3, which are valid until 50 and gone at 100.
    fn claims(units: &[u32]) -> Model {
        let entry = |units: &u32| Entry {
            claim: share("k", *units, 3),
            session: 0,
            is_holder: false,
            is_queued: true,
            fence: None,
            valid_until: Some(at(50).from),
            gone_at: Some(at(100).from),
        };
        Model { entries: units.iter().map(entry).collect() }
    }

    #[track_caller]
    fn rejected(outcome: Result<(), String>, why: &str) {
        let found = outcome.unwrap_err();
        assert!(found.starts_with(why), "{found}");
    }

    #[test]
    fn holders_must_fit_while_their_leases_are_certain() {
        let mut model = claims(&[1, 2, 1]);
        model.check_holds(0, at(1), "granted").unwrap();
        model.check_holds(1, at(2), "granted").unwrap();
        rejected(model.check_holds(2, at(3), "granted"), TWO_HOLDERS);
        model.check_holds(2, at(49), "granted").unwrap();
    }

    #[test]
    fn a_replaced_or_expired_claim_must_stay_gone() {
        let mut model = claims(&[3, 3]);
        model.check_holds(0, at(1), "granted").unwrap();
        model.check_holds(0, at(60), "renewed").unwrap();
        model.check_holds(1, at(70), "granted").unwrap();
        rejected(model.check_holds(0, at(80), "renewed"), "an expired or released claim");
        model.check_exists(1, at(99), "renewed").unwrap();
        rejected(model.check_exists(1, at(100), "renewed"), "an expired or released claim");
    }

    #[test]
    fn a_valid_waiter_must_not_be_overtaken() {
        rejected(claims(&[3, 1]).check_holds(1, at(1), "granted"), "a waiter was overtaken");
        claims(&[3, 1]).check_holds(1, at(60), "granted").unwrap();
        // The first claim may hold too, without knowing it yet.
        claims(&[2, 1]).check_holds(1, at(1), "granted").unwrap();
    }

    #[test]
    fn a_token_must_exceed_those_of_conflicting_claims() {
        let (mut model, fence) = (claims(&[2, 1, 3]), Fence::new);
        model.check_issued(0, fence(5), fence(9)).unwrap();
        model.check_issued(1, fence(4), fence(4)).unwrap();
        rejected(model.check_issued(2, fence(9), fence(9)), "a fencing token did not increase");
        model.check_issued(2, fence(10), fence(10)).unwrap();
    }
}
