//! Derives a lock's queue from the names of its child nodes: who holds the lock, and which nodes a
//! waiter must watch.

use std::ops::Range;

use leasehold_core::line::{Share, holders};

use super::names::{Contender, Recipe};

const MAX_GRANT_TRIGGERS: usize = 32;

/// A key's holders and waiters, called *contenders*, in arrival order.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Queue {
    pub(super) contenders: Vec<Contender>,
    /// The number of holders, which come first.
    pub(super) holders: usize,
}

impl Queue {
    pub(super) fn of(children: &[String]) -> Self {
        let mut contenders: Vec<Contender> =
            children.iter().filter_map(|name| Contender::parse(name)).collect();
        // Sequence numbers may wrap, so sort by distance. All contenders are within half the range
        // of each other, so any of them can be the origin.
        if let Some(origin) = contenders.first().map(|first| first.sequence) {
            // A Curator writer that also takes the read lock has two nodes with the same number.
            contenders.sort_by_key(|contender| {
                (contender.sequence.wrapping_sub(origin), is_foreign_reader(contender))
            });
        }
        let mut queue = Self { contenders, holders: 0 };
        queue.count();
        queue
    }

    pub(super) fn position(&self, name: &str) -> Option<usize> {
        self.contenders.iter().position(|contender| contender.name == name)
    }

    pub(super) fn with(mut self, share: Share) -> Self {
        let sequence = self.contenders.last().map_or(0, |last| last.sequence.wrapping_add(1));
        let name = String::new();
        self.contenders.push(Contender { name, sequence, claim: None, share, recipe: None });
        self.count();
        self
    }

    pub(super) fn amend(&mut self, units: impl IntoIterator<Item = (usize, u32)>) {
        for (position, units) in units {
            let share = &mut self.contenders[position].share;
            share.units = share.units.min(units);
        }
        self.count();
    }

    fn count(&mut self) {
        self.holders = holders(shares(&self.contenders));
    }

    pub(super) const fn holds(&self, position: usize) -> bool {
        position < self.holders
    }

    /// The contenders that the waiter at `position` must watch. It cannot be granted while they
    /// keep all their units.
    ///
    /// For a mutex or a writer this is its predecessor, and for a reader the nearest writer.
    /// Otherwise it is the nearest contenders whose units, plus the waiter's, exceed their smallest
    /// limit. With a limit above 1, watching only the predecessor would miss another holder's
    /// release.
    pub(super) fn blockers(&self, position: usize) -> &[Contender] {
        &self.contenders[self.blocker_range(position)]
    }

    pub(super) fn blocker_range(&self, position: usize) -> Range<usize> {
        let ahead = &self.contenders[..position];
        let waiter = &self.contenders[position];
        let own = waiter.share;
        if let Some(at) = ahead.iter().rposition(|one| blocks(one, waiter)) {
            return at..at + 1;
        }
        // Only use the watched contenders' limits. If an unwatched one had the smallest limit, its
        // release could admit the claim without firing any watch.
        let (mut taken, mut limit) = (u64::from(own.units), own.limit);
        let near = ahead.iter().rev().take_while(|one| {
            let blocked = taken > u64::from(limit);
            taken += u64::from(one.share.units);
            limit = limit.min(one.share.limit);
            !blocked
        });
        position - near.count()..position
    }

    /// The [blockers](Self::blockers) whose deletion alone grants `position`. No claim can get
    /// ahead of it, and other deletions only make more room. Curator's writers are excluded,
    /// because a reader may take their place.
    pub(super) fn grant_triggers(&self, position: usize) -> impl Iterator<Item = &Contender> {
        // With more blockers, it is cheaper to query the server again.
        let few = Some(self.blockers(position)).filter(|some| some.len() <= MAX_GRANT_TRIGGERS);
        few.unwrap_or_default().iter().filter(move |one| {
            let line = self.contenders[..=position].iter().filter(|other| other != one);
            one.recipe != Some(Recipe::Writer) && holders(shares(line)) == position
        })
    }
}

/// Each contender's effective units and limit, which do not depend on the contenders behind it.
///
/// Another library's reader must not hold together with a semaphore claim, but has no limit to
/// conflict with. Once a queue contains both, every contender from there on is treated as
/// exclusive.
fn shares<'a>(line: impl IntoIterator<Item = &'a Contender>) -> impl Iterator<Item = Share> {
    let (mut reader, mut counted) = (false, false);
    line.into_iter().map(move |one| {
        reader |= is_foreign_reader(one);
        counted |= is_semaphore(one);
        if reader && counted { Share::MUTEX } else { one.share }
    })
}

fn blocks(one: &Contender, waiter: &Contender) -> bool {
    let units = u64::from(one.share.units) + u64::from(waiter.share.units);
    units > u64::from(one.share.limit.min(waiter.share.limit))
        || is_foreign_reader(one) && is_semaphore(waiter)
}

fn is_foreign_reader(one: &Contender) -> bool {
    one.recipe == Some(Recipe::Reader)
}

/// Whether the claim belongs to a semaphore, rather than a mutex or a read-write lock.
const fn is_semaphore(one: &Contender) -> bool {
    !matches!(one.share.limit, 1 | u32::MAX)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::select;

    use super::*;

    fn name(id: usize, units: u32, limit: u32, sequence: i32) -> String {
        format!("{id:032x}-{units}of{limit}__lock__{sequence:010}")
    }

    #[test]
    fn the_counter_wraps_and_the_order_stays() {
        let before = format!("{:032x}__lock__2147483647", 1);
        let after = format!("{:032x}__lock__-2147483648", 2);
        let last = format!("{:032x}__lock__-2147483647", 3);
        for children in
            [[&before, &after, &last], [&last, &after, &before], [&after, &before, &last]]
        {
            let queue = Queue::of(&children.map(Clone::clone));
            let names: Vec<&String> = queue.contenders.iter().map(|one| &one.name).collect();
            assert_eq!(names, [&before, &after, &last]);
            assert_eq!(queue.holders, 1);
        }
    }

    #[test]
    fn of_two_holders_either_may_leave_first() {
        let queue = Queue::of(&[name(1, 1, 2, 0), name(2, 1, 2, 1), name(3, 1, 2, 2)]);
        assert_eq!(queue.holders, 2);
        assert_eq!(queue.blockers(2).len(), 2, "watching b alone sleeps through a's leave");
    }

    #[test]
    fn a_claim_watches_all_whose_end_may_let_it_in() {
        let queue = Queue::of(&[name(1, 1, 5, 0), name(2, 2, 5, 1), name(3, 3, 5, 2)]);
        assert_eq!((queue.holders, queue.blockers(2).len()), (2, 2));
    }

    #[test]
    fn a_reader_waits_for_the_nearest_writer() {
        let max = u32::MAX;
        let writer = format!("{:032x}__lock__0000000002", 9);
        let children = [
            name(1, 1, max, 0),
            name(2, 1, max, 1),
            writer.clone(),
            name(3, 1, max, 3),
            name(4, 1, max, 4),
        ];
        let queue = Queue::of(&children);
        assert_eq!((queue.holders, &queue.contenders[2].name), (2, &writer));
        for reader in [3, 4] {
            assert_eq!(queue.blockers(reader), &queue.contenders[2..3]);
        }
    }

    #[test]
    fn the_end_of_a_sole_holder_decides() {
        let children: Vec<String> = (0..3).map(|n| format!("{n:032x}__lock__{n:010}")).collect();
        let queue = Queue::of(&children);
        assert_eq!(queue.grant_triggers(1).collect::<Vec<_>>(), [&queue.contenders[0]]);
        assert_eq!(queue.grant_triggers(2).count(), 0, "the holder is still there");
        let two =
            Queue::of(&[name(1, 1, 2, 0), name(2, 1, 2, 1), name(3, 1, 2, 2), name(4, 1, 2, 3)]);
        assert_eq!(two.grant_triggers(2).count(), 2);
        assert_eq!(two.grant_triggers(3).count(), 0);
    }

    #[test]
    fn a_foreign_holder_takes_everything() {
        let queue = Queue::of(&["x-1-0000000000".into(), name(1, 1, 5, 1)]);
        assert_eq!(queue.holders, 1);
        assert!(!queue.with(Share { units: 1, limit: 5 }).holds(2));
    }

    fn reader(sequence: i32) -> String {
        format!("{:032x}__rlock__{sequence:010}", 77)
    }

    fn curator(mark: &str, sequence: i32) -> String {
        format!("_c_01234567-89ab-cdef-0123-456789abcdef-{mark}{sequence:010}")
    }

    #[test]
    fn readers_of_others_stand_beside_readers_only() {
        let max = u32::MAX;
        for foreign in [reader(0), curator("__READ__", 0)] {
            let beside = Queue::of(&[foreign.clone(), name(1, 1, max, 1), reader(2)]);
            assert_eq!(beside.holders, 3);
            for other in [name(1, max, max, 1), name(1, 1, 1, 1), name(1, 1, 3, 1)] {
                let queue = Queue::of(&[foreign.clone(), other, name(2, 1, max, 2)]);
                assert_eq!(queue.holders, 1);
                assert_eq!(queue.blockers(1), &queue.contenders[..1]);
            }
        }
    }

    /// The reader came first and is waiting under its own library's rules.
    #[test]
    fn a_semaphore_does_not_overtake_a_reader_of_others() {
        let queue = Queue::of(&[name(1, 1, 3, 0), reader(1), name(2, 1, 3, 2)]);
        assert_eq!(queue.holders, 1);
        assert_eq!(queue.blockers(2), &queue.contenders[1..2]);
        let trying = queue.with(Share { units: 1, limit: 3 });
        assert!(!trying.holds(3));
    }

    #[test]
    fn the_end_of_curators_writer_decides_nothing() {
        let max = u32::MAX;
        let writes = [curator("__WRIT__", 0), name(1, max, max, 1)];
        assert_eq!(Queue::of(&writes).grant_triggers(1).count(), 0);
        // The writer also reads, using two nodes with the same number.
        for [first, second] in [["__WRIT__", "__READ__"], ["__READ__", "__WRIT__"]] {
            let both = [curator(first, 0), curator(second, 0), name(1, max, max, 1)];
            let queue = Queue::of(&both);
            assert_eq!((queue.holders, &queue.contenders[0].name), (1, &writes[0]));
            assert_eq!(queue.grant_triggers(2).count(), 0);
        }
        let reads = [curator("__READ__", 0), name(1, max, max, 1)];
        assert_eq!(Queue::of(&reads).grant_triggers(1).count(), 1);
    }

    /// Fragments of the node names that libraries use.
    const PIECES: [&str; 16] = [
        "_c_01234567-89ab-cdef-0123-456789abcdef-",
        "0123456789abcdef0123456789abcdef",
        "-2of5",
        "-0of0",
        "-1of4294967295",
        "lock-",
        "latch-",
        "__lock__",
        "__rlock__",
        "__READ__",
        "__WRIT__",
        "x-",
        "0000000001",
        "2147483647",
        "-2147483648",
        "é",
    ];

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None,
            ..ProptestConfig::with_cases(2_000)
        })]

        /// Anyone with access to the servers can create a node under a lock's name.
        #[test]
        fn any_names_of_nodes_can_be_read(
            names in proptest::collection::vec(
                proptest::collection::vec(select(PIECES.to_vec()), 0..4),
                1..6,
            ),
        ) {
            let names: Vec<String> = names.iter().map(|pieces| pieces.concat()).collect();
            let queue = Queue::of(&names);
            for position in 0..queue.contenders.len() {
                assert!(queue.blockers(position).len() <= position);
                assert!(queue.grant_triggers(position).count() <= position);
            }
        }
    }

    proptest! {
        /// If a release grants a claim, that claim must have been watching the released contender.
        #[test]
        fn no_wake_up_is_lost(
            line in proptest::collection::vec((1_u32..4, 1_u32..9), 2..12),
            leaver in 0_usize..12,
            amends in any::<bool>(),
        ) {
            let children: Vec<String> = line.iter().enumerate().map(|(n, &(units, limit))| {
                let sequence = i32::try_from(n).unwrap();
                match limit {
                    // leasehold's readers and writers, and other libraries' readers.
                    6 => name(n, 1, u32::MAX, sequence),
                    7 => name(n, u32::MAX, u32::MAX, sequence),
                    8 => reader(sequence),
                    _ => name(n, units.min(limit), limit, sequence),
                }
            }).collect();
            let before = Queue::of(&children);
            let leaver = leaver % children.len();
            let mut after = children.clone();
            let after = if amends {
                let mut after = before.clone();
                after.amend([(leaver, 1)]);
                after
            } else {
                after.remove(leaver);
                Queue::of(&after)
            };
            // Only holds are amended.
            let waiting = before.holders..before.contenders.len();
            for position in waiting.filter(|position| !amends || *position != leaver) {
                let waiter = &before.contenders[position];
                let now = after.position(&waiter.name);
                if now.is_some_and(|now| after.holds(now)) {
                    let gone = &before.contenders[leaver];
                    prop_assert!(before.blockers(position).contains(gone));
                    prop_assert!(!amends || waiter.share.units < waiter.share.limit, "exclusive");
                }
            }
        }
    }
}
