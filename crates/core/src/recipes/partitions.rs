//! Spreads partitions evenly over a group of workers, without a coordinator.
//!
//! Each partition is a mutex, so it has one owner regardless of what the workers believe. Workers
//! join by holding the group's key as readers, publish their state in that claim's *note*, and are
//! ranked by join order. They act in *steps*, with a pause in between. Each worker releases the
//! partitions above its [`quota`], and takes free ones while it is below it. A join never raises
//! another worker's quota and a departure never lowers one, so only the joining or departing
//! worker's partitions move.
//!
//! A crashed worker stays in the group for its TTL, so a worker that restarts often is listed many
//! times. Each join therefore starts a new *generation*, which live workers confirm in their notes.
//! Partitions are handed over only for workers in the newest generation. A worker in a crash loop
//! thus takes one share however often it restarts. That share is always idle if the worker crashes
//! within three steps.
//!
//! A worker that cannot take a free partition requests help in its note. The others then *adopt*
//! partitions that stay free, beyond their quotas. They also do this while they cannot read the
//! group.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::{Line, Party};

/// A handover that takes this long is reported.
pub const STUCK: Duration = Duration::from_secs(10);
/// The minimum time between two warnings of the same kind.
const WARNING_INTERVAL: Duration = Duration::from_mins(1);
/// If a partition stays free for this many pauses, another worker adopts it, even beyond its quota.
/// The worker that lacks it may be blocked, for example by old work that still runs after a loss.
const ORPHAN_PAUSES: u32 = 4;

/// Returns how many of `partitions` belong to the worker with this `rank` among `workers`. Quotas
/// differ by at most one and add up to `partitions`.
#[must_use]
pub const fn quota(partitions: usize, workers: usize, rank: usize) -> usize {
    if rank < workers { partitions.saturating_sub(rank).div_ceil(workers) } else { 0 }
}

/// Returns the order in which a worker tries the `free` partitions, as indexes. Each worker starts
/// at a different offset to reduce contention.
pub fn order(free: usize, workers: usize, rank: usize) -> impl Iterator<Item = usize> {
    let first = free * rank / workers.max(1);
    (0..free).map(move |step| (first + step) % free)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Member<'a> {
    id: &'a str,
    /// The generation that its join started, or 0 if the note has only an id.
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

/// One worker's view of its group, read from the queue of the group's key.
#[derive(Debug)]
pub struct Group<'a> {
    /// An operator's freeze, or a writer, that prevents workers from joining.
    pub obstacle: Option<&'a Party>,
    /// This worker's entry as it should be listed.
    own: Member<'a>,
    /// The members in rank order.
    listed: Vec<Member<'a>>,
    /// The members that have confirmed the newest generation, plus this worker.
    live: Vec<Member<'a>>,
}

impl<'a> Group<'a> {
    /// Builds the view for the worker `id`.
    #[must_use]
    pub fn new(line: &'a Line, id: &'a str) -> Self {
        let is_whole = |party: &&Party| party.units == party.limit;
        let mut readers: Vec<_> = line.holders.iter().filter(|it| !is_whole(it)).collect();
        readers.sort_by_key(|party| (party.fence, party.note.as_str()));
        let mut listed: Vec<_> = readers.iter().map(|it| Member::of(it.note.as_str())).collect();
        let newest = listed.iter().map(|member| member.generation).max().unwrap_or_default();
        // A worker from a release without generations ranks claims by fencing token. If one is
        // listed, all workers use that ranking, because they must agree.
        let is_mixed = listed.iter().any(|member| member.joined == 0);
        if !is_mixed {
            // If a worker has several claims, use the last.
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
        let mut active = listed.clone();
        active.retain(|member| is_mixed || member.generation == newest || member.id == id);
        let obstacle = line.holders.iter().chain(&line.waiters).find(is_whole);
        Self { obstacle, own, listed, live: active }
    }

    /// Whether this worker joined last and an earlier member may have crashed.
    fn may_have_restarted(&self) -> bool {
        self.own.joined == self.own.generation && self.live.len() < self.listed.len()
    }

    fn size_and_rank(&self, members: &[Member<'_>]) -> Option<(usize, usize)> {
        Some((members.len(), members.iter().position(|member| member.id == self.own.id)?))
    }

    fn quota(&self, partitions: usize, members: &[Member<'_>]) -> Option<usize> {
        self.size_and_rank(members).map(|(workers, rank)| quota(partitions, workers, rank))
    }
}

/// What a worker knows at the start of a step. Partitions are identified by index.
#[derive(Debug)]
pub struct Situation<'a> {
    /// The total number of partitions.
    pub partitions: usize,
    /// The group, or `None` if it could not be read.
    pub group: Option<Group<'a>>,
    /// Whether the worker holds the group's key.
    pub is_joined: bool,
    /// The partitions whose work is running. The last ones are handed over first.
    pub owned: Vec<usize>,
    /// The partitions whose work must stop after a handover or loss, but has not finished.
    pub stopping: BTreeSet<usize>,
    /// The normal pause between steps.
    pub pause: Duration,
}

/// A partition's state in the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Seen {
    /// It has no holder.
    Free,
    /// It has an owner.
    Held,
    /// A freeze holds it.
    Frozen,
    /// The store did not respond.
    Unknown,
}

/// A condition that keeps partitions from reaching their workers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Warning {
    /// The group or a partition could not be read.
    Unreachable,
    /// The group has an [obstacle](Group::obstacle).
    Closed,
    /// This partition is frozen.
    Frozen(usize),
    /// This partition's work has ignored its stop signal for [`STUCK`].
    Stuck(usize),
    /// The worker has been below its quota for [`STUCK`] longer than a join takes.
    Starved,
}

/// The actions for one step.
#[derive(Debug, Default)]
pub struct Plan {
    /// The partitions to hand over.
    pub release: Vec<usize>,
    /// The partitions to try, until `wanted` are granted.
    pub acquire: Vec<usize>,
    /// How many partitions to take.
    pub wanted: usize,
    /// The note for a new claim on the group's key, which replaces the worker's current claim.
    pub join: Option<String>,
    /// The warnings to log.
    pub warnings: Vec<Warning>,
    /// The pause before the next step.
    pub again: Duration,
}

/// The state that a worker keeps between steps. Safety does not depend on it.
#[derive(Debug, Clone, Default)]
pub struct Worker {
    /// The total duration of its steps and pauses. No clock is used, because each step may run on a
    /// different machine.
    pub age: Duration,
    /// Its quota when it last read the group, or `None` if it was not a member.
    pub share: Option<usize>,
    /// The partitions that do not count toward its quota.
    pub adopted: BTreeSet<usize>,
    /// When each partition's work was told to stop, in seconds of `age`.
    pub stopping: BTreeMap<usize, u64>,
    /// A partition that it could not take because its own earlier work was still running.
    pub blocked: Option<usize>,
    /// A partition that has remained free, and since when.
    pub orphan: Option<(usize, Duration)>,
    /// When it last met its quota.
    pub content: Duration,
    /// The number of consecutive steps in which it was below its quota or helping.
    pub searches: usize,
    /// Until when each kind of warning is suppressed.
    pub quiet: [Duration; 5],
}

impl Worker {
    /// Starts a step. Returns whether [`Worker::plan`] needs the state of the partitions that this
    /// worker does not own.
    pub fn observe(&mut self, now: &Situation<'_>) -> bool {
        if let Some(group) = &now.group {
            self.share = group.quota(now.partitions, &group.live);
        }
        let helps = now.needs_help();
        self.adopted =
            now.owned.iter().copied().filter(|it| helps && self.adopted.contains(it)).collect();
        let since = |it| self.stopping.get(it).copied().unwrap_or(self.age.as_secs());
        self.stopping = now.stopping.iter().map(|it| (*it, since(it))).collect();
        self.blocked = self.blocked.filter(|it| now.stopping.contains(it));
        self.share.is_some_and(|share| helps || now.owned.len() < self.limit(now, share))
    }

    /// How many partitions the worker wants. Members get a few steps to confirm a generation, or
    /// every join would make every worker read all partitions.
    fn limit(&self, now: &Situation<'_>, share: usize) -> usize {
        let is_early = self.searches < ORPHAN_PAUSES as usize;
        let group = now.group.as_ref().filter(|group| is_early && !group.may_have_restarted());
        group.and_then(|group| group.quota(now.partitions, &group.listed)).unwrap_or(share)
    }

    /// Finishes a step that lasted `took`, and returns its actions. `seen` may be incomplete.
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
        let mut plan = self.rebalance(now, &free, seen);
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
        // Restart the `Starved` timer if the quota is met, or another warning explains why not.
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
            // A healthy join takes three pauses, which are long on a slow store.
            is_long(self.content.saturating_add(now.pause * 3)).then_some(Warning::Starved),
        ];
        for (warning, quiet) in warnings.into_iter().zip(&mut self.quiet) {
            if let Some(warning) = warning.filter(|_| *quiet <= self.age) {
                plan.warnings.push(warning);
                *quiet = self.age.saturating_add(WARNING_INTERVAL);
            }
        }
        plan.again = if is_first && plan.join.is_some() {
            Duration::from_millis(1)
        } else if !lacks && now.needs_help() {
            // A helper reads all partitions, so it polls less often.
            now.pause * ORPHAN_PAUSES
        } else {
            now.pause
        };
        self.age = self.age.saturating_add(plan.again);
        plan
    }

    fn rebalance(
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
        let is_orphaned = free_for >= Some(now.pause * ORPHAN_PAUSES);
        let group = now.group.as_ref();
        let counted = now.owned.iter().copied().filter(|it| !self.adopted.contains(it));
        let release = counted.skip(share).collect();
        let (workers, rank) = group.and_then(|it| it.size_and_rank(&it.live)).unwrap_or_default();
        let mut acquire: Vec<_> = order(free.len(), workers, rank).map(|at| free[at]).collect();
        // A failed attempt aborts the step, so the same partition must not always come first.
        acquire.rotate_left(self.searches % free.len().max(1));
        let mut wanted = self.limit(now, share).saturating_sub(now.owned.len());
        if group.is_some_and(Group::may_have_restarted) && free_for < Some(now.pause * 2) {
            // This worker may crash again, so older workers below their quota go first.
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
    /// Whether partitions may stay free even though every other worker takes what it can.
    fn needs_help(&self) -> bool {
        self.group.as_ref().is_none_or(|group| {
            group.listed.iter().any(|member| member.needs_help && member.id != group.own.id)
        })
    }
}
