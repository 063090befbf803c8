//! The assumptions, the bounds of a search, and the rules that must not be broken.

use std::time::Duration;

use leasehold_core::line::Share;
use leasehold_core::{Fence, Moment, Timing};

/// The microseconds of one step of the time.
pub(crate) const TICK: u64 = 10_000;

/// An assumption of the proof, or a rule that the proof needs. A search without it must find a
/// breach.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Assumption {
    /// Within a TTL, a clock falls behind by at most the drift margin.
    Drift,
    /// The quarantine is as long as the longest TTL.
    Quarantine,
    /// The quarantine counts from the loss or later, and not from the start of the server.
    CountedFromTheLoss,
    /// After a loss, the fences go on from the store's clock.
    RaisedFences,
    /// A deadline counts from before the request was sent, and not from its answer.
    CountedFromTheSend,
    /// An answer counts only if it arrives before the present deadline.
    AnswerInTime,
    /// If a lease has passed between the first request and its answer, a message about a grant is
    /// only a hint. The claim may have been granted and have lapsed meanwhile.
    OldMessages,
    /// The answer to a claim is not read after the answer to its next request. That answer extends
    /// the lease, and the store may have forgotten the grant between the two.
    AnswersInOrder,
    /// A hold that passes to another task of the process gets a new fence.
    FencesOfTasks,
    /// The resource refuses a fence that is smaller than the greatest it has seen.
    CheckedFences,
    /// Of two holds that come back after a loss and exclude each other, only the later one stays.
    LaterStays,
    /// A store that returns with older data begins a quarantine, like a store that returns empty.
    OldDataIsALoss,
    /// The id of a claim is not used again after its release. A late release would end the next
    /// hold.
    NewClaimIds,
    /// The store evicts no lock. It could not tell that it had, so no quarantine would follow.
    NoEviction,
    /// Every holder reaches the store during a brief quarantine, and restores its hold.
    HoldersReturn,
    /// A process that finds a new life during a brief quarantine trusts no earlier answer.
    Disturbed,
}

/// The bounds of a search.
#[derive(Clone)]
pub(crate) struct Rules {
    /// The process of each task.
    pub(crate) tasks: Vec<usize>,
    /// The timing of each process.
    pub(crate) timings: Vec<Timing>,
    /// How many may hold at the same time.
    pub(crate) limit: u32,
    /// For how many ticks a hold passes from task to task. This is longer if nobody else waits.
    pub(crate) quantum: u64,
    /// For how many ticks a released hold stays for the next task.
    pub(crate) linger: u64,
    /// When the time of a run is over.
    pub(crate) end: u64,
    /// How many of the processes have a clock that falls behind.
    pub(crate) slow: usize,
    /// How often each task wants the lock, and how often it renews a claim.
    pub(crate) turns: u8,
    pub(crate) renewals: u8,
    /// How often the store loses data, and how often a request arrives twice.
    pub(crate) losses: u8,
    pub(crate) repeats: u8,
    /// How many copies of the store are made, each at any moment. After a loss, the store is empty
    /// or has the data of any copy.
    pub(crate) copies: usize,
    /// How often an operator ends a hold and its owner does not hear of it.
    pub(crate) revocations: u8,
    /// Whether requests of claims that have ended still arrive. They can only keep others waiting,
    /// so a search of every execution leaves them out.
    pub(crate) strays: bool,
    /// Whether the quarantine lasts one tick instead of the longest TTL, as by default on Redis.
    pub(crate) is_brief: bool,
    pub(crate) without: Option<Assumption>,
}

impl Rules {
    pub(crate) fn keep(&self, assumption: Assumption) -> bool {
        self.without != Some(assumption)
    }

    pub(crate) fn share(&self) -> Share {
        Share { units: 1, limit: self.limit }
    }

    /// A claim has the number of its first task, plus the number of tasks for each later turn.
    pub(crate) fn timing(&self, claim: u64) -> Timing {
        self.timings[self.tasks[usize::try_from(claim).unwrap() % self.tasks.len()]]
    }

    pub(crate) fn ttl(&self, claim: u64) -> u64 {
        u64::try_from(self.timing(claim).ttl().as_micros()).unwrap()
    }
}

/// A timing of whole ticks. The loss is signalled within the last tick before the deadline.
pub(crate) fn timing(ttl: u64, drift: u64) -> Timing {
    let [ttl, drift] = [ttl, drift].map(|ticks| Duration::from_micros(ticks * TICK));
    Timing::custom(ttl, None, Some(drift), Some(Timing::MIN_GRACE)).unwrap()
}

pub(crate) fn moment(ticks: u64) -> Moment {
    Moment::from_nanos(ticks * TICK * 1000)
}

/// A rule that was broken.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Breach {
    /// More hold than may, each by its own clock and its own deadline. A hold that an operator
    /// ended does not count.
    Overlap,
    /// The store has two holds that exclude each other, and renews both.
    Both,
    /// A later grant has no greater fence.
    Fence,
    /// The resource accepted a write of a holder after a newer holder had written.
    StaleWrite,
}

/// The resource that the lock protects.
#[derive(Default)]
pub(crate) struct Resource(Option<Fence>);

impl Resource {
    /// Whether a write under this fence passes.
    pub(crate) fn accepts(&mut self, rules: &Rules, fence: u64) -> bool {
        let fence = Fence::new(fence);
        if rules.keep(Assumption::CheckedFences) && fence.check("it", self.0).is_err() {
            return false;
        }
        self.0 = self.0.max(Some(fence));
        true
    }
}
