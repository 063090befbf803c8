//! A model of a fenced transaction (`TRANSACTIONS.md` of the crate `operations`). Three callers add 1
//! to a balance by a read and a write, and two of them have the same id. The database has snapshots,
//! and lets a write from an old snapshot pass, as MySQL does. A lease may lapse at any step.

use std::collections::HashSet;

use leasehold_core::Fence;

const IDS: [usize; 3] = [0, 0, 1];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Check {
    Id,
    Token,
    Snapshot,
    Lease,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Trouble {
    /// The store forgets a hold, and its holder does not learn of it.
    StoreForgets,
    /// A hook of the application reads at the beginning.
    EarlyRead,
    /// An operator deletes the row of the key.
    Pruning,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Harm {
    LostUpdate,
    Repeated,
    StaleWrite,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
enum Step {
    #[default]
    Locks,
    Begins,
    LocksRows,
    ChecksLease,
    Commits,
    Ended,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
struct Database {
    balance: u8,
    token: Option<Fence>,
    done: [bool; 2],
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
struct Caller {
    step: Step,
    token: u64,
    has_lease: bool,
    snapshot: Option<Database>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
struct World {
    callers: [Caller; 3],
    holder: Option<usize>,
    grants: u64,
    database: Database,
    last_writer: u64,
    harm: Option<Harm>,
}

impl World {
    fn is_row_locked(&self) -> bool {
        self.callers.iter().any(|it| matches!(it.step, Step::ChecksLease | Step::Commits))
    }

    fn step(mut self, at: usize, without: Option<Check>) -> Self {
        let (mut caller, newest) = (self.callers[at], self.database);
        let fails = |check, is_met: bool| !is_met && without != Some(check);
        let token = Fence::new(caller.token);
        caller.step = match caller.step {
            Step::Locks if self.holder.is_none() => {
                (self.holder, self.grants) = (Some(at), self.grants + 1);
                (caller.token, caller.has_lease) = (self.grants, true);
                Step::Begins
            }
            Step::Begins => Step::LocksRows,
            Step::LocksRows if !self.is_row_locked() => {
                let seen = caller.snapshot.get_or_insert(newest);
                let is_refused = fails(Check::Id, !newest.done[IDS[at]])
                    || fails(Check::Token, token.check("key", newest.token).is_ok())
                    || fails(Check::Snapshot, seen.token == newest.token);
                if is_refused { Step::Ended } else { Step::ChecksLease }
            }
            Step::ChecksLease if fails(Check::Lease, caller.has_lease) => Step::Ended,
            Step::ChecksLease => Step::Commits,
            Step::Commits => {
                let read = caller.snapshot.expect("a snapshot").balance;
                self.harm = (read != newest.balance)
                    .then_some(Harm::LostUpdate)
                    .or(newest.done[IDS[at]].then_some(Harm::Repeated))
                    .or((caller.token < self.last_writer).then_some(Harm::StaleWrite));
                self.database = Database { balance: read + 1, token: Some(token), ..newest };
                (self.database.done[IDS[at]], self.last_writer) = (true, caller.token);
                Step::Ended
            }
            waiting => waiting,
        };
        self.callers[at] = caller;
        self
    }

    fn next(self, troubles: &[Trouble], without: Option<Check>) -> Vec<Self> {
        let mut all: Vec<_> = (0..IDS.len()).map(|at| self.step(at, without)).collect();
        let mut or = |is_possible: bool, change: &dyn Fn(&mut Self)| {
            let mut next = self;
            change(&mut next);
            all.extend(is_possible.then_some(next));
        };
        let has = |trouble| troubles.contains(&trouble);
        or(has(Trouble::StoreForgets), &|it| it.holder = None);
        or(has(Trouble::Pruning) && !self.is_row_locked(), &|it| it.database.token = None);
        for (at, caller) in self.callers.iter().enumerate() {
            // A death, a failure of the work and a failed commit all roll back.
            or(true, &|it| it.callers[at] = Caller { step: Step::Ended, ..Caller::default() });
            or(self.holder == Some(at), &|it| {
                (it.holder, it.callers[at].has_lease) = (None, false);
            });
            let reads = has(Trouble::EarlyRead) && caller.step == Step::Begins;
            or(reads, &|it| it.callers[at].snapshot = Some(it.database));
        }
        all
    }
}

fn harms(troubles: &[Trouble], without: Option<Check>) -> HashSet<Harm> {
    let (mut seen, mut open) = (HashSet::new(), vec![World::default()]);
    while let Some(world) = open.pop() {
        open.extend(world.next(troubles, without).into_iter().filter(|it| seen.insert(*it)));
    }
    assert!(seen.iter().any(|world| world.database.balance == 2), "both ids can take effect");
    seen.iter().filter_map(|world| world.harm).collect()
}

#[test]
fn no_order_of_the_steps_does_harm() {
    for troubles in [&[Trouble::StoreForgets, Trouble::EarlyRead][..], &[Trouble::Pruning]] {
        assert_eq!(harms(troubles, None), HashSet::new());
    }
}

#[test]
fn each_check_is_necessary() {
    for (check, trouble, harm) in [
        (Check::Id, Trouble::StoreForgets, Harm::Repeated),
        (Check::Token, Trouble::StoreForgets, Harm::StaleWrite),
        (Check::Snapshot, Trouble::EarlyRead, Harm::LostUpdate),
        (Check::Lease, Trouble::Pruning, Harm::StaleWrite),
    ] {
        assert!(harms(&[trouble], Some(check)).contains(&harm), "{check:?}");
    }
}

/// So the page allows only the deletion of rows whose keys are no longer in use.
#[test]
fn deleting_the_row_of_a_busy_key_can_do_harm() {
    let with = |trouble| harms(&[Trouble::Pruning, trouble], None);
    assert_eq!(with(Trouble::StoreForgets), HashSet::from([Harm::StaleWrite]));
    assert_eq!(with(Trouble::EarlyRead), HashSet::from([Harm::LostUpdate]));
}
