//! Checks a history of holds, as recorded by the holders, for mutual exclusion and increasing
//! fencing tokens.

use std::collections::HashMap;
use std::fmt;

use leasehold_core::line::Share;
use leasehold_core::{Fence, Key, Moment};

/// The prefixes of overlap messages, for two conflicting holds and for a full semaphore.
pub(crate) const TWO_HOLDERS: &str = "two holders at once";
pub(crate) const TOO_MANY_HOLDERS: &str = "too many holders at once";

/// One hold as observed by its holder, timed with a clock that all holders share.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Held {
    /// The locked key.
    pub key: Key,
    /// How much of the key was held. This is [`Share::MUTEX`] for a mutex.
    pub share: Share,
    /// The hold's fencing token.
    pub fence: Fence,
    /// A time when the lock was certainly already held, read *after* learning of the grant.
    pub from: Moment,
    /// A time when the lock was certainly still held, read *before* sending the release and before
    /// the deadline.
    pub to: Moment,
}

/// Two holds that violate mutual exclusion or fencing token order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Violation {
    /// The holds overlap, and together with any other holders they exceed the key's limit.
    Overlap(Held, Held),
    /// The holds are mutually exclusive, but the later one does not have a greater fencing token.
    Fence(Held, Held),
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Overlap(a, b) => {
                let (key, both) = (&a.key, a.to.min(b.to).since(a.from.max(b.from)));
                let fences = format!("the tokens {} and {}", a.fence, b.fence);
                let what = if a.excludes(b) { TWO_HOLDERS } else { TOO_MANY_HOLDERS };
                write!(f, "{what}: {key} was held under {fences} for {both:.1?}")
            }
            Self::Fence(a, b) => {
                let fences = format!("token {}, and later under {}", a.fence, b.fence);
                write!(f, "a fencing token did not increase: {} was held under {fences}", a.key)
            }
        }
    }
}

impl std::error::Error for Violation {}

/// Checks that a history of holds is linearizable.
///
/// A general linearizability checker has to search the possible orders of operations. Here the
/// holds and their fencing tokens reveal the order, so the check takes O(n log n) for any number of
/// keys and holders, unless many holds overlap. A test compares it with an exhaustive search.
///
/// # Errors
///
/// Returns the first two conflicting holds on one key. Either they exceed the limit at some point,
/// or they are mutually exclusive and their fencing tokens are out of order.
pub fn check(mut history: Vec<Held>) -> Result<(), Violation> {
    // Holds with equal start times may have been granted in any order.
    history.sort_by_key(|held| (held.from, held.fence));
    let mut keys: HashMap<&Key, KeyState<'_>> = HashMap::new();
    for held in &history {
        keys.entry(&held.key).or_default().admit(held)?;
    }
    Ok(())
}

/// The holds seen so far on one key.
#[derive(Default)]
struct KeyState<'a> {
    /// The holds that are still active.
    holders: Vec<&'a Held>,
    /// For each kind of share, the hold with the highest fencing token.
    greatest: Vec<&'a Held>,
}

impl<'a> KeyState<'a> {
    fn admit(&mut self, held: &'a Held) -> Result<(), Violation> {
        self.holders.retain(|before| before.to > held.from);
        let together = || self.holders.iter().copied().chain([held]);
        let units: u64 = together().map(|each| u64::from(each.share.units)).sum();
        let limit = together().map(|each| each.share.limit).min().unwrap_or(u32::MAX);
        if let Some(concurrent) = self.holders.last()
            && units > u64::from(limit)
        {
            return Err(Violation::Overlap((*concurrent).clone(), held.clone()));
        }
        for before in &self.greatest {
            if held.excludes(before) && held.fence <= before.fence {
                return Err(Violation::Fence((*before).clone(), held.clone()));
            }
        }
        self.holders.push(held);
        match self.greatest.iter_mut().find(|before| before.share == held.share) {
            Some(before) if before.fence < held.fence => *before = held,
            Some(_) => {}
            None => self.greatest.push(held),
        }
        Ok(())
    }
}

impl Held {
    /// Whether these two holds alone exceed the limit.
    fn excludes(&self, other: &Self) -> bool {
        let units = u64::from(self.share.units) + u64::from(other.share.units);
        units > u64::from(self.share.limit.min(other.share.limit))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use leasehold_core::backoff::Random;

    use super::*;

    fn held(key: &str, fence: u64, from: u64, to: u64) -> Held {
        shared(key, Share::MUTEX, fence, from, to)
    }

    fn shared(key: &str, share: Share, fence: u64, from: u64, to: u64) -> Held {
        Held {
            key: Key::new(key).unwrap(),
            share,
            fence: Fence::new(fence),
            from: Moment::from_nanos(from),
            to: Moment::from_nanos(to),
        }
    }

    #[test]
    fn one_after_the_other_is_fine_and_keys_are_apart() {
        check(vec![held("k", 2, 20, 30), held("k", 1, 10, 20), held("other", 1, 15, 25)]).unwrap();
    }

    #[test]
    fn an_overlap_is_found_also_inside_a_longer_hold() {
        let history = vec![held("k", 1, 10, 100), held("k", 2, 20, 30), held("k", 3, 40, 50)];
        assert!(matches!(check(history), Err(Violation::Overlap(..))));
    }

    #[test]
    fn a_fence_that_falls_or_repeats_is_found() {
        for second in [1, 2] {
            let history = vec![held("k", 2, 10, 20), held("k", second, 20, 30)];
            assert!(matches!(check(history), Err(Violation::Fence(..))));
        }
    }

    #[test]
    fn holds_of_the_same_moment_may_be_in_any_order() {
        check(vec![held("k", 2, 10, 10), held("k", 1, 10, 10), held("k", 3, 10, 20)]).unwrap();
    }

    #[test]
    fn shares_are_beside_each_other_up_to_their_limit() {
        let share =
            |units, fence, from, to| shared("k", Share { units, limit: 3 }, fence, from, to);
        check(vec![share(1, 2, 10, 20), share(2, 1, 11, 30), share(1, 3, 20, 40)]).unwrap();
        let three_and_one = vec![share(1, 1, 10, 20), share(2, 2, 11, 30), share(1, 3, 19, 40)];
        assert!(matches!(check(three_and_one), Err(Violation::Overlap(..))));
    }

    #[test]
    fn readers_are_beside_each_other_and_a_writer_is_alone() {
        let reader = |fence, from, to| shared("k", Share::READER, fence, from, to);
        let writer = |fence, from, to| shared("k", Share::WRITER, fence, from, to);
        check(vec![reader(2, 10, 20), reader(1, 11, 30), writer(3, 30, 40)]).unwrap();
        let concurrent = vec![reader(1, 10, 20), reader(2, 11, 30), writer(3, 29, 40)];
        assert!(matches!(check(concurrent), Err(Violation::Overlap(..))));
        let mutex_beside = vec![reader(1, 10, 20), held("k", 2, 19, 40)];
        assert!(matches!(check(mutex_beside), Err(Violation::Overlap(..))));
    }

    #[test]
    fn a_writer_needs_a_greater_fence_than_every_reader_before() {
        let reader = |fence, from, to| shared("k", Share::READER, fence, from, to);
        let history =
            vec![reader(5, 10, 20), reader(3, 11, 20), shared("k", Share::WRITER, 4, 20, 30)];
        assert!(matches!(check(history), Err(Violation::Fence(..))));
    }

    /// A hold, plus when it was requested and when its release was acknowledged.
    #[derive(Debug)]
    struct Told {
        held: Held,
        wanted: u64,
        left: u64,
    }

    /// Whether `new` may be granted after the operations in the bit set `done`.
    fn admits(told: &[Told], done: u32, new: &Held) -> bool {
        let (mut units, mut limit) = (u64::from(new.share.units), new.share.limit);
        for (hold, Told { held, .. }) in told.iter().enumerate() {
            let [is_granted, has_ended] = [2 * hold, 2 * hold + 1].map(|at| done & (1 << at) != 0);
            if is_granted && new.excludes(held) && new.fence <= held.fence {
                return false;
            }
            if is_granted && !has_ended {
                units += u64::from(held.share.units);
                limit = limit.min(held.share.limit);
            }
        }
        units <= u64::from(limit)
    }

    /// Searches for a valid order of all grants and releases, where each takes effect between its
    /// request and its response.
    fn is_linearizable(told: &[Told]) -> bool {
        // Request and response times for each hold's grant, followed by its release.
        let mut operations = Vec::new();
        for Told { held, wanted, left } in told {
            operations.push((*wanted, held.from.as_nanos()));
            operations.push((held.to.as_nanos(), *left));
        }
        // A state is a bit set of the operations that took effect.
        let (mut seen, mut ahead) = (HashSet::new(), vec![0_u32]);
        while let Some(done) = ahead.pop() {
            let rest: Vec<usize> =
                (0..operations.len()).filter(|at| done & (1 << at) == 0).collect();
            let Some(answer) = rest.iter().map(|at| operations[*at].1).min() else { return true };
            for at in rest {
                let may_be_next = operations[at].0 <= answer;
                let is_release = at % 2 == 1;
                if may_be_next && (is_release || admits(told, done, &told[at / 2].held)) {
                    let next = done | (1 << at);
                    if seen.insert(next) {
                        ahead.push(next);
                    }
                }
            }
        }
        false
    }

    #[test]
    fn the_check_agrees_with_a_search_of_all_orders() {
        const THREE: Share = Share { units: 1, limit: 3 };
        let shares =
            [Share::MUTEX, Share::READER, Share::WRITER, THREE, Share { units: 2, ..THREE }];
        let mut random = Random::new(7);
        let mut judged = [0; 2];
        for _ in 0..5_000 {
            let mut told = Vec::new();
            for hold in 0..4 {
                let (mut at, mut moments) = (random.bits() % 16, [0; 4]);
                for (number, moment) in (0..).zip(&mut moments) {
                    at += random.bits() % 4;
                    // Makes all timestamps distinct.
                    *moment = at * 16 + hold * 4 + number;
                }
                let [wanted, from, to, left] = moments;
                let share = shares[usize::try_from(random.bits() % 5).unwrap()];
                let held = shared("k", share, from / 16 + random.bits() % 3, from, to);
                told.push(Told { held, wanted, left });
            }
            let is_good = check(told.iter().map(|told| told.held.clone()).collect()).is_ok();
            assert_eq!(is_good, is_linearizable(&told), "{told:?}");
            judged[usize::from(is_good)] += 1;
        }
        assert!(judged.iter().all(|count| *count > 1000), "{judged:?}");
    }
}
