//! Finds deadlocks in a wait-for graph, and chooses the *victim* of each, which is the wait that
//! fails to break it. Performs no I/O.
//!
//! A wait is *nested inside* a hold if that hold cannot be released until the wait ends.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use leasehold_core::line::{self, Share};
use leasehold_core::{ClaimId, Key, Line, Party};

use super::notice::{NamedHold, Notice};
use super::{Link, Why, outer_names};

/// With more candidates than this, the victim is the latest wait.
const MAX_VICTIM_CANDIDATES: usize = 32;

/// Indexes into `Waits::holds`.
pub(super) type Holds = BTreeSet<usize>;

/// A wait that is nested inside holds.
pub(super) struct InnerWait<'a> {
    pub(super) key: &'a Key,
    pub(super) waiter: Party,
    /// The ID of its notice, or else of its claim.
    pub(super) id: Option<ClaimId>,
    /// May be absent inside `leasehold run`, where the owner name identifies the enclosing holds.
    pub(super) notice: Option<Notice>,
}

/// The holds in a set of queues, and the waits nested inside them.
#[derive(Default)]
pub(super) struct Waits<'a> {
    holds: Vec<(&'a Key, &'a Party)>,
    of_key: BTreeMap<&'a Key, Range<usize>>,
    quarantines: BTreeMap<&'a Key, Duration>,
    freezes: BTreeMap<&'a Key, &'a Party>,
    inner: Vec<InnerWait<'a>>,
    /// For each hold, the indexes of its nested waits.
    inside: Vec<Vec<usize>>,
}

fn inner_waits<'a>(key: &'a Key, line: &Line, board: &[Party]) -> Vec<InnerWait<'a>> {
    let noticed = Notice::read_all(board).into_iter().filter_map(|(id, (notice, owner))| {
        let waiter = notice.waiter(id, owner, &line.waiters)?;
        Some(InnerWait { key, waiter, id: Some(id), notice: Some(notice) })
    });
    let mut waits: Vec<_> = noticed.collect();
    let known: BTreeSet<_> = waits.iter().filter_map(|wait| wait.waiter.claim).collect();
    let others = line.waiters.iter().filter(|waiter| {
        outer_names(&waiter.owner).next().is_some()
            && waiter.claim.is_none_or(|id| !known.contains(&id))
    });
    let unnoticed =
        |waiter: &Party| InnerWait { key, waiter: waiter.clone(), id: waiter.claim, notice: None };
    waits.extend(others.map(unnoticed));
    waits
}

fn reach<'a>(start: &'a Key, edges: &BTreeMap<&'a Key, Vec<&'a Key>>) -> BTreeSet<&'a Key> {
    let (mut seen, mut next) = (BTreeSet::new(), vec![start]);
    while let Some(key) = next.pop() {
        if seen.insert(key) {
            next.extend(edges.get(key).into_iter().flatten());
        }
    }
    seen
}

impl<'a> Waits<'a> {
    /// `boards` contains the holders of each key's notice board.
    pub(super) fn new(lines: &'a BTreeMap<Key, Line>, boards: &BTreeMap<Key, Vec<Party>>) -> Self {
        let mut all = Self::default();
        let mut of_owner = BTreeMap::<&str, Vec<usize>>::new();
        for (key, line) in lines {
            all.quarantines.extend(line.quarantine.map(|left| (key, left)));
            let freeze = line.holders.iter().chain(&line.waiters).find(|it| it.is_freeze());
            all.freezes.extend(freeze.map(|freeze| (key, freeze)));
            let first = all.holds.len();
            for holder in &line.holders {
                of_owner.entry(holder.owner.as_str()).or_default().push(all.holds.len());
                all.holds.push((key, holder));
            }
            all.of_key.insert(key, first..all.holds.len());
            all.inner.extend(inner_waits(key, line, boards.get(key).map_or(&[], Vec::as_slice)));
        }
        let mut inside = vec![Vec::new(); all.holds.len()];
        for (at, wait) in all.inner.iter().enumerate() {
            let runs = outer_names(&wait.waiter.owner).filter_map(|name| of_owner.get(name));
            let named = wait.notice.iter().flat_map(|notice| &notice.within);
            let named = named.filter_map(|named| all.find(named, &wait.waiter));
            for hold in runs.flatten().copied().chain(named) {
                inside[hold].push(at);
            }
        }
        Self { inside, ..all }
    }

    /// Finds the hold that a notice names. Holders that share a key may have the same fencing
    /// token, so this prefers one with the waiter's owner.
    fn find(&self, named: &NamedHold, waiter: &Party) -> Option<usize> {
        let holder = |hold: &usize| self.holds[*hold].1;
        let same = self.holds_of(&named.key()?).filter(|hold| named.is_of(holder(hold)));
        same.min_by_key(|hold| (holder(hold).owner != waiter.owner, holder(hold).units))
    }

    fn holds_of(&self, key: &Key) -> Range<usize> {
        self.of_key.get(key).cloned().unwrap_or_default()
    }

    /// Whether `by` blocks `wait` even if all other claims are released.
    fn is_blocked(&self, wait: usize, by: &Holds) -> bool {
        let InnerWait { key, waiter, .. } = &self.inner[wait];
        let stay = by.range(self.holds_of(key)).map(|hold| self.holds[*hold].1);
        let share = |party: &Party| Share { units: party.units, limit: party.limit };
        let together: Vec<Share> = stay.chain([waiter]).map(share).collect();
        together.len() > 1 && line::holders(together.iter().copied()) < together.len()
    }

    fn blocked(&self, hold: usize, by: &Holds) -> impl Iterator<Item = usize> {
        self.inside[hold].iter().copied().filter(move |wait| self.is_blocked(*wait, by))
    }

    /// The subset of `holds` that stays blocked even if all other holds and the wait `without`
    /// finish.
    fn stuck(&self, mut holds: Holds, without: Option<usize>) -> Holds {
        loop {
            let waits_on =
                |hold: &usize| self.blocked(*hold, &holds).any(|wait| Some(wait) != without);
            let left: Holds = holds.iter().copied().filter(waits_on).collect();
            if left.len() == holds.len() {
                return left;
            }
            holds = left;
        }
    }

    /// Returns each set of holds that wait for each other and stay blocked even if all other
    /// deadlocks are resolved. Holds that merely wait behind a deadlock are excluded.
    pub(super) fn deadlocks(&self) -> Vec<Holds> {
        let (mut found, mut open) = (Vec::new(), vec![(0..self.holds.len()).collect()]);
        while let Some(holds) = open.pop() {
            let stuck = self.stuck(holds, None);
            let Some(first) = stuck.first().map(|hold| self.holds[*hold].0) else { continue };
            let [mut onward, mut back] = [(); 2].map(|()| BTreeMap::<_, Vec<_>>::new());
            for hold in &stuck {
                for wait in self.blocked(*hold, &stuck) {
                    let (held, awaited) = (self.holds[*hold].0, self.inner[wait].key);
                    onward.entry(held).or_default().push(awaited);
                    back.entry(awaited).or_default().push(held);
                }
            }
            let circle = &reach(first, &onward) & &reach(first, &back);
            let (ours, others): (Holds, Holds) =
                stuck.into_iter().partition(|hold| circle.contains(self.holds[*hold].0));
            if others.is_empty() {
                found.push(ours);
            } else {
                open.extend([others, ours]);
            }
        }
        found
    }

    pub(super) fn keys(&self, holds: &Holds) -> BTreeSet<&'a Key> {
        holds.iter().map(|hold| self.holds[*hold].0).collect()
    }

    pub(super) fn members(&self, deadlock: &Holds) -> Vec<(usize, &InnerWait<'a>)> {
        let waits = deadlock.iter().flat_map(|hold| self.blocked(*hold, deadlock));
        let waits: BTreeSet<usize> = waits.collect();
        waits.into_iter().map(|at| (at, &self.inner[at])).collect()
    }

    /// Chooses the wait that fails, by a rule on which all waiters agree. Among the waits that
    /// opted in, it picks the one that frees the most holds, and then the latest.
    pub(super) fn victim(&self, deadlock: &Holds) -> Option<&InnerWait<'a>> {
        let members = self.members(deadlock);
        let willing = members.iter().filter_map(|(at, wait)| {
            let notice = wait.notice.as_ref().filter(|notice| notice.gives_way)?;
            Some((*at, *wait, notice.since))
        });
        let is_few = willing.clone().count() <= MAX_VICTIM_CANDIDATES;
        let left = |at| is_few.then(|| self.stuck(deadlock.clone(), Some(at)).len());
        let best = willing.min_by_key(|(at, wait, since)| (left(*at), Reverse((*since, wait.id))));
        best.map(|(_, wait, _)| wait)
    }

    pub(super) fn why(&self, key: &Key) -> Why {
        let why = self.follow(key, &self.stuck((0..self.holds.len()).collect(), None));
        let freeze = self.freezes.get(key).copied().cloned();
        Why { quarantine: self.quarantines.get(key).copied(), freeze, ..why }
    }

    pub(super) fn find_cycle(&self, deadlock: &Holds) -> Why {
        let first = deadlock.first().map(|hold| self.follow(self.holds[*hold].0, deadlock));
        Why {
            links: first.unwrap_or_default().deadlock().to_vec(),
            circle: Some(0),
            ..Why::default()
        }
    }

    fn follow(&self, key: &Key, stuck: &Holds) -> Why {
        let (mut why, mut are_stuck) = (Why::default(), Vec::new());
        let (mut holds, mut last) = (self.holds_of(key), None::<usize>);
        loop {
            let waits = |hold: &usize| !self.inside[*hold].is_empty();
            // An exclusive claim needs every hold to be released. A shared claim may need only one.
            let needs_all = last.is_none_or(|wait| {
                let waiter = &self.inner[wait].waiter;
                waiter.units == waiter.limit || self.is_blocked(wait, stuck)
            });
            let found = if needs_all {
                stuck.range(holds.clone()).next().copied().or_else(|| holds.clone().find(waits))
            } else {
                holds.clone().find(|hold| !waits(hold))
            };
            let Some(hold) = found.or(holds.next()) else { return why };
            let blocked = self.blocked(hold, stuck).next();
            are_stuck.push(blocked.is_some());
            last = blocked.or(self.inside[hold].first().copied());
            let ((key, holder), wait) = (self.holds[hold], last.map(|wait| &self.inner[wait]));
            let waiter = wait.map(|wait| wait.waiter.clone());
            why.links.push(Link { key: key.clone(), holder: holder.clone(), waiter });
            let Some(wait) = wait else { return why };
            if let Some(begin) = why.links.iter().position(|link| link.key == *wait.key) {
                why.circle = are_stuck[begin..].iter().all(|stuck| *stuck).then_some(begin);
                return why;
            }
            holds = self.holds_of(wait.key);
        }
    }
}
