//! The line, read from a list of names: its holders, and the nodes that a waiter must watch.

use std::ops::Range;

use leasehold_core::line::{Share, holders};

use super::names::{Contender, Recipe};

/// The greatest number of obstacles that are checked one by one.
const FEW: usize = 32;

/// The contenders for a key, in the order of their arrival.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Lineup {
    pub(super) contenders: Vec<Contender>,
    /// The number of holders. They are the first contenders.
    pub(super) holders: usize,
}

impl Lineup {
    /// Reads the line from the names of the children of a key's node.
    pub(super) fn of(children: &[String]) -> Self {
        let mut contenders: Vec<Contender> =
            children.iter().filter_map(|name| Contender::parse(name)).collect();
        // Numbers may wrap, so only distances count. All contenders of a line arrived within half
        // of the range, so any of them can be the reference point.
        if let Some(origin) = contenders.first().map(|first| first.sequence) {
            // A writer of Curator that begins to read has two nodes with one number.
            contenders.sort_by_key(|contender| {
                (contender.sequence.wrapping_sub(origin), is_foreign_reader(contender))
            });
        }
        let mut lineup = Self { contenders, holders: 0 };
        lineup.count();
        lineup
    }

    /// The position of the node with this name.
    pub(super) fn position(&self, name: &str) -> Option<usize> {
        self.contenders.iter().position(|contender| contender.name == name)
    }

    /// The line with another claim at its end.
    pub(super) fn with(mut self, share: Share) -> Self {
        let sequence = self.contenders.last().map_or(0, |last| last.sequence.wrapping_add(1));
        let name = String::new();
        self.contenders.push(Contender { name, sequence, claim: None, share, recipe: None });
        self.count();
        self
    }

    /// Records the contenders that have fewer units than their names state, by position.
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

    /// Whether the contender at `position` holds.
    pub(super) const fn holds(&self, position: usize) -> bool {
        position < self.holders
    }

    /// The contenders ahead of `position` that a waiting claim must watch. As long as they keep all
    /// their units, the claim cannot hold. For a mutex and a writer this is the predecessor, for a
    /// reader the nearest writer. Otherwise these are the nearest contenders whose units, together
    /// with its own, exceed their smallest limit.
    ///
    /// If the limit is above 1, watching only the predecessor loses wake-ups: of two holders, the
    /// other one may leave.
    pub(super) fn obstacles(&self, position: usize) -> &[Contender] {
        &self.contenders[self.obstacles_at(position)]
    }

    pub(super) fn obstacles_at(&self, position: usize) -> Range<usize> {
        let ahead = &self.contenders[..position];
        let waiter = &self.contenders[position];
        let own = waiter.share;
        if let Some(at) = ahead.iter().rposition(|one| blocks(one, waiter)) {
            return at..at + 1;
        }
        // Only the limits of the watched contenders count. If the smallest limit came from an
        // unwatched contender, that contender could leave. The claim could then hold, and no watch
        // would report it.
        let (mut taken, mut limit) = (u64::from(own.units), own.limit);
        let near = ahead.iter().rev().take_while(|one| {
            let blocked = taken > u64::from(limit);
            taken += u64::from(one.share.units);
            limit = limit.min(one.share.limit);
            !blocked
        });
        position - near.count()..position
    }

    /// The [obstacles](Self::obstacles) whose end alone lets `position` hold. No claim can come
    /// ahead of it, and other ends only make more room. Curator's writers are an exception, because
    /// a reader may take their place.
    pub(super) fn deciding(&self, position: usize) -> impl Iterator<Item = &Contender> {
        // With more obstacles, it is cheaper to ask the server again.
        let few = Some(self.obstacles(position)).filter(|some| some.len() <= FEW);
        few.unwrap_or_default().iter().filter(move |one| {
            let line = self.contenders[..=position].iter().filter(|other| other != one);
            one.recipe != Some(Recipe::Writer) && holders(shares(line)) == position
        })
    }
}

/// The share of each contender in a line. It does not depend on the contenders behind it.
///
/// A reader of another library and a claim of a semaphore cannot hold together. The reader has no
/// limit with which the claim could disagree. So from the point where both are in line, every
/// contender counts as exclusive.
fn shares<'a>(line: impl IntoIterator<Item = &'a Contender>) -> impl Iterator<Item = Share> {
    let (mut reader, mut counted) = (false, false);
    line.into_iter().map(move |one| {
        reader |= is_foreign_reader(one);
        counted |= is_counted(one);
        if reader && counted { Share::MUTEX } else { one.share }
    })
}

/// Whether our `waiter` cannot hold while `one` is ahead of it.
fn blocks(one: &Contender, waiter: &Contender) -> bool {
    let units = u64::from(one.share.units) + u64::from(waiter.share.units);
    units > u64::from(one.share.limit.min(waiter.share.limit))
        || is_foreign_reader(one) && is_counted(waiter)
}

fn is_foreign_reader(one: &Contender) -> bool {
    one.recipe == Some(Recipe::Reader)
}

/// Whether the claim is a part of a semaphore, and not exclusive, a reader or a writer.
const fn is_counted(one: &Contender) -> bool {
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
            let lineup = Lineup::of(&children.map(Clone::clone));
            let names: Vec<&String> = lineup.contenders.iter().map(|one| &one.name).collect();
            assert_eq!(names, [&before, &after, &last]);
            assert_eq!(lineup.holders, 1);
        }
    }

    #[test]
    fn of_two_holders_either_may_leave_first() {
        let lineup = Lineup::of(&[name(1, 1, 2, 0), name(2, 1, 2, 1), name(3, 1, 2, 2)]);
        assert_eq!(lineup.holders, 2);
        assert_eq!(lineup.obstacles(2).len(), 2, "watching b alone sleeps through a's leave");
    }

    #[test]
    fn a_claim_watches_all_whose_end_may_let_it_in() {
        let lineup = Lineup::of(&[name(1, 1, 5, 0), name(2, 2, 5, 1), name(3, 3, 5, 2)]);
        assert_eq!((lineup.holders, lineup.obstacles(2).len()), (2, 2));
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
        let lineup = Lineup::of(&children);
        assert_eq!((lineup.holders, &lineup.contenders[2].name), (2, &writer));
        for reader in [3, 4] {
            assert_eq!(lineup.obstacles(reader), &lineup.contenders[2..3]);
        }
    }

    #[test]
    fn the_end_of_a_sole_holder_decides() {
        let children: Vec<String> = (0..3).map(|n| format!("{n:032x}__lock__{n:010}")).collect();
        let lineup = Lineup::of(&children);
        assert_eq!(lineup.deciding(1).collect::<Vec<_>>(), [&lineup.contenders[0]]);
        assert_eq!(lineup.deciding(2).count(), 0, "the holder is still there");
        let two =
            Lineup::of(&[name(1, 1, 2, 0), name(2, 1, 2, 1), name(3, 1, 2, 2), name(4, 1, 2, 3)]);
        assert_eq!(two.deciding(2).count(), 2);
        assert_eq!(two.deciding(3).count(), 0);
    }

    #[test]
    fn a_foreign_holder_takes_everything() {
        let lineup = Lineup::of(&["x-1-0000000000".into(), name(1, 1, 5, 1)]);
        assert_eq!(lineup.holders, 1);
        assert!(!lineup.with(Share { units: 1, limit: 5 }).holds(2));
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
            let beside = Lineup::of(&[foreign.clone(), name(1, 1, max, 1), reader(2)]);
            assert_eq!(beside.holders, 3);
            for other in [name(1, max, max, 1), name(1, 1, 1, 1), name(1, 1, 3, 1)] {
                let lineup = Lineup::of(&[foreign.clone(), other, name(2, 1, max, 2)]);
                assert_eq!(lineup.holders, 1);
                assert_eq!(lineup.obstacles(1), &lineup.contenders[..1]);
            }
        }
    }

    /// The reader came first and waits by its own recipe. The semaphore must not overtake it.
    #[test]
    fn a_semaphore_does_not_overtake_a_reader_of_others() {
        let lineup = Lineup::of(&[name(1, 1, 3, 0), reader(1), name(2, 1, 3, 2)]);
        assert_eq!(lineup.holders, 1);
        assert_eq!(lineup.obstacles(2), &lineup.contenders[1..2]);
        let trying = lineup.with(Share { units: 1, limit: 3 });
        assert!(!trying.holds(3));
    }

    #[test]
    fn the_end_of_curators_writer_decides_nothing() {
        let max = u32::MAX;
        let writes = [curator("__WRIT__", 0), name(1, max, max, 1)];
        assert_eq!(Lineup::of(&writes).deciding(1).count(), 0);
        // The writer also reads, with two nodes of the same number.
        for [first, second] in [["__WRIT__", "__READ__"], ["__READ__", "__WRIT__"]] {
            let both = [curator(first, 0), curator(second, 0), name(1, max, max, 1)];
            let lineup = Lineup::of(&both);
            assert_eq!((lineup.holders, &lineup.contenders[0].name), (1, &writes[0]));
            assert_eq!(lineup.deciding(2).count(), 0);
        }
        let reads = [curator("__READ__", 0), name(1, max, max, 1)];
        assert_eq!(Lineup::of(&reads).deciding(1).count(), 1);
    }

    /// Pieces of the names that libraries give to their nodes.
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

        /// Everybody with access to the servers can make a node below the name of a lock.
        #[test]
        fn any_names_of_nodes_can_be_read(
            names in proptest::collection::vec(
                proptest::collection::vec(select(PIECES.to_vec()), 0..4),
                1..6,
            ),
        ) {
            let names: Vec<String> = names.iter().map(|pieces| pieces.concat()).collect();
            let lineup = Lineup::of(&names);
            for position in 0..lineup.contenders.len() {
                assert!(lineup.obstacles(position).len() <= position);
                assert!(lineup.deciding(position).count() <= position);
            }
        }
    }

    proptest! {
        /// If an end grants a claim, this claim must have watched a contender that left.
        #[test]
        fn no_wake_up_is_lost(
            line in proptest::collection::vec((1_u32..4, 1_u32..9), 2..12),
            leaver in 0_usize..12,
            amends in any::<bool>(),
        ) {
            let children: Vec<String> = line.iter().enumerate().map(|(n, &(units, limit))| {
                let sequence = i32::try_from(n).unwrap();
                match limit {
                    // Readers and writers of leasehold, and readers of other libraries.
                    6 => name(n, 1, u32::MAX, sequence),
                    7 => name(n, u32::MAX, u32::MAX, sequence),
                    8 => reader(sequence),
                    _ => name(n, units.min(limit), limit, sequence),
                }
            }).collect();
            let before = Lineup::of(&children);
            let leaver = leaver % children.len();
            let mut after = children.clone();
            let after = if amends {
                let mut after = before.clone();
                after.amend([(leaver, 1)]);
                after
            } else {
                after.remove(leaver);
                Lineup::of(&after)
            };
            // Only holds are amended.
            let waiting = before.holders..before.contenders.len();
            for position in waiting.filter(|position| !amends || *position != leaver) {
                let waiter = &before.contenders[position];
                let now = after.position(&waiter.name);
                if now.is_some_and(|now| after.holds(now)) {
                    let gone = &before.contenders[leaver];
                    prop_assert!(before.obstacles(position).contains(gone));
                    prop_assert!(!amends || waiter.share.units < waiter.share.limit, "exclusive");
                }
            }
        }
    }
}
