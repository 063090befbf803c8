//! Partitions are spread evenly over the workers of a group, and nobody coordinates them.
//!
//! Each partition is a mutex, so it has one owner whatever the workers believe. The workers have
//! ranks, by the time at which they joined. Each worker gives up what it has above its [`quota`], and
//! takes free partitions while it has less.
//!
//! A join raises no other worker's quota, and a departure lowers none. So only the partitions of
//! the worker that came or went are moved.
//!
//! A dead worker stays in the group for its TTL, so a worker that restarts often is there many
//! times. Each join therefore begins a new *generation*, which the living workers confirm in their
//! notes. Partitions are handed over only for the workers of the newest generation.
//!
//! A worker may be unable to take a free partition, and then asks for help in its note. The others
//! *adopt* what stays free, beyond their quotas. They also do so while they cannot read the group.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::{Line, Party};

/// A hand-over that takes so long is reported.
pub const STUCK: Duration = Duration::from_secs(10);
/// The least time between two warnings of one kind.
const QUIET: Duration = Duration::from_mins(1);
/// A partition that is free for so many pauses will not be taken by the worker that lacks it.
const ORPHANED: u32 = 4;

/// How many of `partitions` belong to the worker with this `rank` among `workers`. The quotas differ
/// by one at most, and their sum is `partitions`.
#[must_use]
pub const fn quota(partitions: usize, workers: usize, rank: usize) -> usize {
    if rank < workers { partitions.saturating_sub(rank).div_ceil(workers) } else { 0 }
}

/// The indexes of `free` partitions in the order in which a worker tries them. Each worker begins at
/// another place, so that few ask for the same partition.
pub fn order(free: usize, workers: usize, rank: usize) -> impl Iterator<Item = usize> {
    let first = free * rank / workers.max(1);
    (0..free).map(move |step| (first + step) % free)
}

/// A worker, as its note shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Member<'a> {
    id: &'a str,
    /// The generation that its join began. It is 0 for a note with only an id.
    joined: u64,
    generation: u64,
    needs_help: bool,
}

impl<'a> Member<'a> {
    fn of(note: &'a str) -> Self {
        let parsed = || {
            let (id, rest) = note.rsplit_once(" joined=")?;
            let (joined, rest) = rest.split_once(" generation=")?;
            let (generation, help) = rest.split_once(" help=")?;
            let (joined, generation) = (joined.parse().ok()?, generation.parse().ok()?);
            Some(Self { id, joined, generation, needs_help: help.parse().ok()? })
        };
        parsed().unwrap_or(Self { id: note, joined: 0, generation: 0, needs_help: false })
    }

    fn note(self) -> String {
        let Self { id, joined, generation, needs_help } = self;
        format!("{id} joined={joined} generation={generation} help={needs_help}")
    }
}

/// A group, as one worker sees it in the line of the group's key.
#[derive(Debug)]
pub struct Group<'a> {
    /// A freeze or a writer, which keeps workers from joining.
    pub obstacle: Option<&'a Party>,
    /// The worker as it should be listed.
    own: Member<'a>,
    /// The members by their ranks.
    listed: Vec<Member<'a>>,
    /// Those of them that have confirmed the newest generation, and the worker itself.
    living: Vec<Member<'a>>,
}

impl<'a> Group<'a> {
    /// The group of the worker `id`.
    #[must_use]
    pub fn new(line: &'a Line, id: &'a str) -> Self {
        let is_whole = |party: &&Party| party.units == party.limit;
        let mut readers: Vec<_> = line.holders.iter().filter(|it| !is_whole(it)).collect();
        readers.sort_by_key(|party| (party.fence, party.note.as_str()));
        let mut listed: Vec<_> = readers.iter().map(|it| Member::of(it.note.as_str())).collect();
        let newest = listed.iter().map(|member| member.generation).max().unwrap_or_default();
        // A worker without generations counts all claims by their fences, and all must agree.
        let is_mixed = listed.iter().any(|member| member.joined == 0);
        if !is_mixed {
            // Of several claims of one worker, the last counts.
            listed.reverse();
            listed.sort_by_key(|member| (member.id, Reverse(member.generation)));
            listed.dedup_by_key(|member| member.id);
            listed.sort_by_key(|member| member.joined);
        }
        let next = newest.saturating_add(1);
        let own = match listed.iter().rfind(|member| member.id == id) {
            Some(own) if is_mixed => *own,
            Some(own) => Member { generation: newest, ..*own },
            None => Member { id, joined: next, generation: next, needs_help: false },
        };
        let mut living = listed.clone();
        living.retain(|member| is_mixed || member.generation == newest || member.id == id);
        let obstacle = line.holders.iter().chain(&line.waiters).find(is_whole);
        Self { obstacle, own, listed, living }
    }

    /// Whether the worker was the last to join, and an earlier member may be dead.
    fn may_have_restarted(&self) -> bool {
        self.own.joined == self.own.generation && self.living.len() < self.listed.len()
    }

    /// The number of these members, and the rank of the worker among them.
    fn place(&self, members: &[Member<'_>]) -> Option<(usize, usize)> {
        Some((members.len(), members.iter().position(|member| member.id == self.own.id)?))
    }

    fn quota(&self, partitions: usize, members: &[Member<'_>]) -> Option<usize> {
        self.place(members).map(|(workers, rank)| quota(partitions, workers, rank))
    }
}

/// The knowledge of a worker at the beginning of a step. Partitions are given by their indexes.
#[derive(Debug)]
pub struct Situation<'a> {
    /// The number of all partitions.
    pub partitions: usize,
    /// `None` if the store did not show the group.
    pub group: Option<Group<'a>>,
    /// Whether the worker holds the key of the group.
    pub is_joined: bool,
    /// The partitions whose work goes on. The last ones are handed over first.
    pub owned: Vec<usize>,
    /// The partitions whose work has to stop, after a hand-over or a loss, and has not ended.
    pub stopping: BTreeSet<usize>,
    /// The usual pause between two steps.
    pub pause: Duration,
}

/// The state of a partition in the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Seen {
    /// Nobody holds it.
    Free,
    /// It has an owner.
    Held,
    /// A freeze holds it.
    Frozen,
    /// The store did not answer.
    Unknown,
}

/// Something that keeps partitions from their workers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Warning {
    /// The store did not show the group or a partition.
    Unreachable,
    /// The group has an [obstacle](Group::obstacle).
    Closed,
    /// This partition is frozen.
    Frozen(usize),
    /// The work of this partition has ignored its stop for [`STUCK`].
    Stuck(usize),
    /// The worker has lacked its share for [`STUCK`] longer than a join takes.
    Starved,
}

/// The decisions of one step.
#[derive(Debug, Default)]
pub struct Plan {
    /// The partitions to hand over.
    pub release: Vec<usize>,
    /// The partitions to try, until `wanted` are granted.
    pub acquire: Vec<usize>,
    /// How many partitions to take.
    pub wanted: usize,
    /// The note of a new claim on the group's key, which replaces the worker's claim.
    pub join: Option<String>,
    /// The warnings to log.
    pub warnings: Vec<Warning>,
    /// The pause before the next step.
    pub again: Duration,
}

/// The state that a worker keeps between its steps. No safety depends on it.
#[derive(Debug, Clone, Default)]
pub struct Worker {
    /// The sum of its steps and pauses. Each step may run on another machine, so no clock is used.
    pub age: Duration,
    /// Its quota when it last saw the group. `None` if it was no member.
    pub share: Option<usize>,
    /// The partitions that do not count for its quota.
    pub adopted: BTreeSet<usize>,
    /// Since when the work of each partition is stopping, in seconds of `age`.
    pub stopping: BTreeMap<usize, u64>,
    /// A partition that it could not take because of its old work.
    pub blocked: Option<usize>,
    /// A partition that stays free, and since when.
    pub orphan: Option<(usize, Duration)>,
    /// When it last had its share.
    pub content: Duration,
    /// For how many steps in a row it has lacked its share, or has helped.
    pub searches: usize,
    /// Until when each kind of warning is not repeated.
    pub quiet: [Duration; 5],
}

impl Worker {
    /// Begins a step. Returns whether [`Worker::plan`] needs a look at the partitions of others.
    pub fn observe(&mut self, now: &Situation<'_>) -> bool {
        if let Some(group) = &now.group {
            self.share = group.quota(now.partitions, &group.living);
        }
        let helps = now.needs_help();
        self.adopted =
            now.owned.iter().copied().filter(|it| helps && self.adopted.contains(it)).collect();
        let since = |it| self.stopping.get(it).copied().unwrap_or(self.age.as_secs());
        self.stopping = now.stopping.iter().map(|it| (*it, since(it))).collect();
        self.blocked = self.blocked.filter(|it| now.stopping.contains(it));
        self.share.is_some_and(|share| helps || now.owned.len() < self.limit(now, share))
    }

    /// How many partitions the worker wants. Members have some steps to confirm a generation.
    /// Otherwise each join would make each worker read all partitions.
    fn limit(&self, now: &Situation<'_>, share: usize) -> usize {
        let is_early = self.searches < ORPHANED as usize;
        let group = now.group.as_ref().filter(|group| is_early && !group.may_have_restarted());
        group.and_then(|group| group.quota(now.partitions, &group.listed)).unwrap_or(share)
    }

    /// Ends a step that has lasted for `took`. `seen` may lack partitions.
    pub fn plan(
        &mut self,
        now: &Situation<'_>,
        seen: &BTreeMap<usize, Seen>,
        took: Duration,
    ) -> Plan {
        let is_first = self.age.is_zero();
        self.age = self.age.saturating_add(took);
        let all = |state| seen.iter().filter(move |(_, it)| **it == state).map(|(at, _)| *at);
        let (blocked, free): (Vec<_>, Vec<_>) =
            all(Seen::Free).partition(|it| now.stopping.contains(it));
        let mut plan = self.share_out(now, &free, seen);
        let lacks = self.share.is_none_or(|share| now.owned.len() < share);
        self.blocked = self.blocked.or(blocked.first().copied());
        self.searches = if lacks || now.needs_help() { self.searches.wrapping_add(1) } else { 0 };
        let (is_blind, frozen) = (all(Seen::Unknown).next().is_some(), all(Seen::Frozen).next());
        let open = now.group.as_ref().filter(|group| group.obstacle.is_none());
        if let Some(group) = open {
            let needs_help = lacks && (is_blind || self.blocked.is_some());
            let own = Member { needs_help, ..group.own };
            plan.join = (!now.is_joined || !group.listed.contains(&own)).then(|| own.note());
        }
        // The other warnings name the cause of a lack.
        if !lacks || is_blind || frozen.is_some() || open.is_none() || self.blocked.is_some() {
            self.content = self.age;
        }
        let is_long = |since| self.age.saturating_sub(since) >= STUCK;
        let stuck = self.stopping.iter().find(|(_, since)| is_long(Duration::from_secs(**since)));
        let warnings = [
            (is_blind || now.group.is_none()).then_some(Warning::Unreachable),
            (open.is_none() && now.group.is_some()).then_some(Warning::Closed),
            frozen.map(Warning::Frozen),
            stuck.map(|(at, _)| Warning::Stuck(*at)),
            // A healthy join takes three pauses, which are long at a slow store.
            is_long(self.content.saturating_add(now.pause * 3)).then_some(Warning::Starved),
        ];
        for (warning, quiet) in warnings.into_iter().zip(&mut self.quiet) {
            if let Some(warning) = warning.filter(|_| *quiet <= self.age) {
                plan.warnings.push(warning);
                *quiet = self.age.saturating_add(QUIET);
            }
        }
        plan.again = if is_first && plan.join.is_some() {
            Duration::from_millis(1)
        } else if !lacks && now.needs_help() {
            // Each helper reads all partitions, so it does so less often.
            now.pause * ORPHANED
        } else {
            now.pause
        };
        self.age = self.age.saturating_add(plan.again);
        plan
    }

    /// Decides what the worker hands over, and which of the `free` partitions it takes.
    fn share_out(
        &mut self,
        now: &Situation<'_>,
        free: &[usize],
        seen: &BTreeMap<usize, Seen>,
    ) -> Plan {
        let is_unread = |at| !seen.is_empty() && !seen.contains_key(at) && !now.owned.contains(at);
        let orphan = self.orphan.as_ref().filter(|(at, _)| free.contains(at) || is_unread(at));
        self.orphan = orphan.copied().or_else(|| Some((*free.first()?, self.age)));
        let Some(share) = self.share else { return Plan::default() };
        let free_for = self.orphan.map(|(_, since)| self.age.saturating_sub(since));
        let is_orphaned = free_for >= Some(now.pause * ORPHANED);
        let group = now.group.as_ref();
        let counted = now.owned.iter().copied().filter(|it| !self.adopted.contains(it));
        let release = counted.skip(share).collect();
        let (workers, rank) = group.and_then(|it| it.place(&it.living)).unwrap_or_default();
        let mut acquire: Vec<_> = order(free.len(), workers, rank).map(|at| free[at]).collect();
        // A try that fails ends the step, so the same partition must not always be first.
        acquire.rotate_left(self.searches % free.len().max(1));
        let mut wanted = self.limit(now, share).saturating_sub(now.owned.len());
        if group.is_some_and(Group::may_have_restarted) && free_for < Some(now.pause * 2) {
            // It may die again, so an older worker that lacks partitions goes first.
            wanted = 0;
        }
        if wanted == 0 {
            acquire.truncate(if is_orphaned && now.needs_help() { share.max(1) } else { 0 });
            self.adopted.extend(&acquire);
            wanted = acquire.len();
        }
        Plan { release, acquire, wanted, ..Plan::default() }
    }
}

impl Situation<'_> {
    /// Whether free partitions may be left over although each other worker takes what it can.
    fn needs_help(&self) -> bool {
        self.group.as_ref().is_none_or(|group| {
            group.listed.iter().any(|member| member.needs_help && member.id != group.own.id)
        })
    }
}
