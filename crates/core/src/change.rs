//! Derives a key's events by comparing two snapshots of its holders and waiters (its *parties*).

use std::collections::HashSet;

use crate::{ClaimId, Line, Party};

/// A change between two snapshots of a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change<'a> {
    /// This party no longer holds the key.
    Ended(&'a Party),
    /// This party stopped waiting and does not hold the key.
    GaveUp(&'a Party),
    /// This party now holds the key.
    Held(&'a Party),
    /// This party is now waiting.
    Waiting(&'a Party),
    /// The key has no holder.
    Free,
}

/// Returns the changes between two snapshots. Without `before`, everything is new.
///
/// Departures come before arrivals, so that a handoff reads in order.
#[must_use]
pub fn changes<'a>(before: Option<&'a Line>, now: &'a Line) -> Vec<Change<'a>> {
    let (was_holding, was_waiting) =
        before.map_or((&[][..], &[][..]), |line| (&line.holders[..], &line.waiters[..]));
    let (held_before, waited_before) = (party_ids(was_holding), party_ids(was_waiting));
    let (hold, wait) = (party_ids(&now.holders), party_ids(&now.waiters));

    let ended = was_holding.iter().filter(|party| !hold.contains(&party_id(party)));
    let gave_up = was_waiting
        .iter()
        .filter(|party| !wait.contains(&party_id(party)) && !hold.contains(&party_id(party)));
    let granted = now.holders.iter().filter(|party| !held_before.contains(&party_id(party)));
    let came = now.waiters.iter().filter(|party| !waited_before.contains(&party_id(party)));
    let was_free = before.is_some_and(|before| before.holders.is_empty());
    let free = now.holders.is_empty() && !was_free;

    ended
        .map(Change::Ended)
        .chain(gave_up.map(Change::GaveUp))
        .chain(granted.map(Change::Held))
        .chain(came.map(Change::Waiting))
        .chain(free.then_some(Change::Free))
        .collect()
}

/// Another library's client has no claim id, so its owner name identifies it.
fn party_id(party: &Party) -> (Option<ClaimId>, &str) {
    (party.claim, party.owner.as_str())
}

fn party_ids(parties: &[Party]) -> HashSet<(Option<ClaimId>, &str)> {
    parties.iter().map(party_id).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn party(number: u8) -> Party {
        Party { claim: Some(ClaimId::from_random([number; 16])), ..Party::default() }
    }

    fn line(holders: &[u8], waiters: &[u8]) -> Line {
        let parties = |numbers: &[u8]| numbers.iter().map(|&number| party(number)).collect();
        Line::new(parties(holders), parties(waiters))
    }

    #[test]
    fn a_hand_over_reads_in_order() {
        let (before, now) = (line(&[1], &[2, 3]), line(&[2], &[4]));
        assert_eq!(
            changes(Some(&before), &now),
            [
                Change::Ended(&party(1)),
                Change::GaveUp(&party(3)),
                Change::Held(&party(2)),
                Change::Waiting(&party(4)),
            ]
        );
    }

    #[test]
    fn the_first_look_and_nothing_new() {
        assert_eq!(changes(None, &line(&[], &[])), [Change::Free]);
        assert_eq!(changes(Some(&line(&[], &[])), &line(&[], &[])), []);
        assert_eq!(changes(None, &line(&[1], &[])), [Change::Held(&party(1))]);
        let (before, now) = (line(&[1], &[]), line(&[], &[]));
        assert_eq!(changes(Some(&before), &now), [Change::Ended(&party(1)), Change::Free]);
    }
}
