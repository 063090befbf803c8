//! The JSON that the program, the HTTP gateway and the native packages of leasehold have in common.
//! The names of the fields are part of their interfaces. The comments on the fields are the text of
//! the gateway's `/openapi.json`.

mod errors;
mod history;
mod incidents;
mod jobs;
mod values;

use std::time::Duration;

use leasehold::{Experience, Key, Leadership};
use serde::Serialize;
use utoipa::ToSchema;

pub use self::errors::in_words_of_json;
pub use self::history::{History, PastHold, PastRun};
pub use self::incidents::Incidents;
pub use self::jobs::{Job, Pause, Times};
pub use self::values::{NAMES_SPAN, millis, millis_up, names_span, shown_note};

/// A holder or a waiter.
#[derive(Debug, Clone, Serialize, ToSchema)]
pub struct Party {
    /// Its name; empty if unknown.
    owner: String,
    /// Its note. Empty if the note only names a span for traces.
    note: String,
    /// The fencing token of a holder, if the store keeps it.
    fence: Option<u64>,
    /// The holder may have this fence in place of `fence`. Only for a hold that an earlier release
    /// took in etcd or `ZooKeeper`.
    #[serde(skip_serializing_if = "Option::is_none")]
    other_fence: Option<u64>,
    /// How long it has held or waited.
    age_ms: Option<u64>,
    /// How long until it lapses unless it is renewed. `null` if the store does not know it, or if
    /// it never lapses.
    left_ms: Option<u64>,
    /// The longest time left that the gateway has seen of the hold: its TTL, or less. Only in the
    /// answers for operators.
    #[serde(skip_serializing_if = "Option::is_none")]
    lease_ms: Option<u64>,
    /// Whether its renewal is late: less than a third of `lease_ms` is left.
    #[serde(skip_serializing_if = "Option::is_none")]
    is_late: Option<bool>,
    // An `int32` of Java ends at 2147483647, so the descriptions of such numbers say `int64`.
    /// How many units it has, or wants.
    #[schema(value_type = u64)]
    units: u32,
    /// How many units the key has. A reader has 1 unit of 4294967295.
    #[schema(value_type = u64)]
    limit: u32,
    /// Whether it is another program, not a leasehold client.
    foreign: bool,
}

impl Party {
    /// A party with its [`shown_note`].
    #[must_use]
    pub fn shown(party: &leasehold::Party) -> Self {
        Self::new(party, shown_note(&party.note))
    }

    /// A party with this text as its note. The gateway hides a note that only names a span for
    /// traces, and the program shows it.
    ///
    /// The claim is left out on purpose, because it is enough to end the hold.
    #[must_use]
    pub fn new(party: &leasehold::Party, note: String) -> Self {
        Self {
            owner: party.owner.as_str().to_owned(),
            note,
            fence: party.fence.map(leasehold::Fence::get),
            other_fence: party.other_fence.map(leasehold::Fence::get),
            age_ms: party.age.map(millis),
            left_ms: party.left.map(millis),
            lease_ms: None,
            is_late: None,
            units: party.units,
            limit: party.limit,
            foreign: party.claim.is_none(),
        }
    }

    /// The same holder, with the length of its lease.
    #[must_use]
    pub fn with_lease(self, lease: Duration, is_late: bool) -> Self {
        Self { lease_ms: Some(millis(lease)), is_late: Some(is_late), ..self }
    }
}

/// The threads or tasks of one owner that wait for a key. This is a hint, and may be seconds old.
#[derive(Debug, Clone, Serialize, ToSchema)]
pub struct Callers {
    /// The name of their client, which usually names a process; empty if unknown.
    owner: String,
    /// How many wait, at the store and in the queue of the client.
    count: usize,
    /// The longest of their waits.
    longest_wait_ms: Option<u64>,
}

impl From<&leasehold::Callers> for Callers {
    fn from(callers: &leasehold::Callers) -> Self {
        let (owner, count) = (callers.owner.as_str().to_owned(), callers.count);
        Self { owner, count, longest_wait_ms: callers.longest_wait.map(millis) }
    }
}

/// A hold, and what the work of its holder waits for.
#[derive(Debug, Serialize, ToSchema)]
pub struct Link {
    /// The key.
    key: String,
    /// The holder.
    holder: Party,
    /// The request with which the holder's work waits for the key of the next link.
    waiter: Option<Party>,
}

impl Link {
    /// A link whose parties are shown by `show`.
    #[must_use]
    pub fn new(link: &leasehold::Link, show: fn(&leasehold::Party) -> Party) -> Self {
        let waiter = link.waiter.as_ref().map(show);
        Self { key: link.key.to_string(), holder: show(&link.holder), waiter }
    }
}

/// Why a key is not free.
#[derive(Debug, Serialize, ToSchema)]
pub struct Why {
    /// The holder of the key, then the holder that the first one waits for, and so on.
    links: Vec<Link>,
    /// The callers that are known to wait for the key. The owner with the most comes first.
    callers_by_owner: Vec<Callers>,
    /// The keys whose holders wait for each other in a cycle.
    deadlock: Vec<String>,
    /// The waiter that closed the cycle. If it gives up, the others can go on.
    closed_by: Option<Party>,
    /// For how long the store may still have forgotten holders. A key without links is then not
    /// known to be free.
    #[serde(skip_serializing_if = "Option::is_none")]
    quarantine_ms: Option<u64>,
    /// The freeze of the key. It may still wait behind a holder.
    #[serde(skip_serializing_if = "Option::is_none")]
    freeze: Option<Party>,
    /// The greatest `sequence` that has had the key. A smaller one is superseded.
    #[serde(skip_serializing_if = "Option::is_none")]
    greatest_sequence: Option<u64>,
    /// `true` for an idempotency key whose work is done. Otherwise it is absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    done: Option<bool>,
    /// Whether the gateway could read all queues in time. If not, a holder that waits for another
    /// key may seem to work.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = bool, required = true)]
    is_complete: Option<bool>,
}

impl Why {
    /// The answer, with parties that are shown by `show`. Only the gateway gives `is_complete`.
    #[must_use]
    pub fn new(
        why: &leasehold::Why,
        show: fn(&leasehold::Party) -> Party,
        is_complete: Option<bool>,
    ) -> Self {
        let Deadlock { keys: deadlock, closed_by, .. } = Deadlock::new(why, show);
        let links = why.links.iter().map(|link| Link::new(link, show)).collect();
        let quarantine_ms = why.quarantine.map(millis_up);
        let (freeze, greatest_sequence) = (why.freeze.as_ref().map(show), why.greatest_sequence);
        Self {
            links,
            callers_by_owner: Vec::new(),
            deadlock,
            closed_by,
            quarantine_ms,
            freeze,
            greatest_sequence,
            done: why.is_done.then_some(true),
            is_complete,
        }
    }

    /// The same answer, with the callers that wait for its key.
    #[must_use]
    pub fn with_callers(self, callers: &[leasehold::Callers]) -> Self {
        Self { callers_by_owner: callers.iter().map(Into::into).collect(), ..self }
    }
}

/// Holds that wait for each other in a cycle.
#[derive(Debug, Serialize, ToSchema)]
pub struct Deadlock {
    /// Their keys. The holder of each waits for the next one, and the last for the first.
    pub keys: Vec<String>,
    /// The holds, in the same order.
    links: Vec<Link>,
    /// The waiter that closed the cycle. If it gives up, the others can go on.
    closed_by: Option<Party>,
}

impl Deadlock {
    /// The circle of `why`, with parties that are shown by `show`.
    #[must_use]
    pub fn new(why: &leasehold::Why, show: fn(&leasehold::Party) -> Party) -> Self {
        Self {
            keys: why.deadlock().iter().map(|link| link.key.to_string()).collect(),
            links: why.deadlock().iter().map(|link| Link::new(link, show)).collect(),
            closed_by: why.last_of_deadlock().map(show),
        }
    }
}

/// A finding about the store.
#[derive(Debug, Serialize, ToSchema)]
pub struct Finding {
    /// How bad it is, as for `worst`.
    severity: &'static str,
    /// Its subject, for programs.
    topic: &'static str,
    /// The server, if the store has several.
    server: Option<String>,
    /// The facts, and their meaning for locks.
    says: String,
    /// The settings to change.
    change: Option<String>,
}

impl From<&leasehold::Finding> for Finding {
    fn from(finding: &leasehold::Finding) -> Self {
        Self {
            severity: finding.severity.as_str(),
            topic: finding.topic,
            server: finding.server.clone(),
            says: finding.says.clone(),
            change: finding.change.clone(),
        }
    }
}

/// Which TTL suits a lock.
#[derive(Debug, Serialize, ToSchema)]
pub struct Advice {
    /// The key.
    key: String,
    /// How many holds the advice is from. `leasehold run`, `once` and `elect` note those of 10 s
    /// and longer, if the store keeps records.
    holds: u64,
    /// How long all of them lasted together.
    held_ms: u64,
    /// How many of them lasted for how long, the shortest first.
    lengths: Vec<HoldLengths>,
    /// How often they were renewed.
    renewals: u64,
    /// No renewal was later than this.
    slowest_ms: u64,
    /// How often the lock was lost because no renewal came in time.
    losses: u64,
    /// How often a renewal succeeded in time after others had failed.
    recoveries: u64,
    /// The TTL of the last hold. Without a hold, that of the gateway.
    ttl_ms: u64,
    /// The TTL that suits the lock. `null` if there were too few renewals, or if no TTL up to an
    /// hour is enough.
    advised_ttl_ms: Option<u64>,
    /// The limit for a hold that suits the lock: twice the time in which 99 of 100 holds ended.
    /// `null` after fewer than 20 holds, and if the lock is usually held for days.
    advised_max_hold_ms: Option<u64>,
    /// The consequences of each TTL, the shortest first. Empty without any renewal.
    choices: Vec<Choice>,
}

/// Holds of about the same length.
#[derive(Debug, Serialize, ToSchema)]
pub struct HoldLengths {
    /// They were shorter than this. The next smaller length is two thirds or three quarters of it.
    up_to_ms: u64,
    /// How many they are.
    holds: u64,
}

/// A TTL, and its consequences.
#[derive(Debug, Serialize, ToSchema)]
pub struct Choice {
    /// The TTL.
    ttl_ms: u64,
    /// How often the holder renews the lock.
    renew_every_ms: u64,
    /// How many of 1000 holds would be lost although their holders live. If a hold lasts for more
    /// than an hour: how many in 1000 hours.
    lost_of_1000: f64,
    /// With a certainty of about 95 %, it is not more than this.
    lost_of_1000_at_most: f64,
    /// How long the others wait after a crash of the holder, on average.
    others_wait_ms: u64,
    /// A holder with a longer grace would lose the lock if a renewal took twice as long as the
    /// slowest one.
    longest_grace_ms: u64,
}

impl Advice {
    /// The advice on a lock whose present TTL is `ttl`. `advised` and `choices` are from `seen`.
    #[must_use]
    pub fn new(
        key: &Key,
        seen: &Experience,
        ttl: Duration,
        advised: Option<Duration>,
        choices: &[leasehold::Choice],
    ) -> Self {
        let lengths =
            seen.lengths.groups().map(|(end, holds)| HoldLengths { up_to_ms: millis(end), holds });
        Self {
            key: key.to_string(),
            holds: seen.holds,
            held_ms: millis(seen.held),
            lengths: lengths.collect(),
            renewals: seen.delays.count(),
            slowest_ms: millis(seen.delays.greatest()),
            losses: seen.losses,
            recoveries: seen.recoveries,
            ttl_ms: millis(ttl),
            advised_ttl_ms: advised.map(millis),
            advised_max_hold_ms: seen.max_hold().map(millis),
            choices: choices.iter().map(Into::into).collect(),
        }
    }
}

impl From<&leasehold::Choice> for Choice {
    fn from(choice: &leasehold::Choice) -> Self {
        Self {
            ttl_ms: millis(choice.ttl),
            renew_every_ms: millis(choice.renew_every),
            lost_of_1000: choice.risk.expected,
            lost_of_1000_at_most: choice.risk.at_most,
            others_wait_ms: millis(choice.others_wait),
            longest_grace_ms: millis(choice.longest_grace),
        }
    }
}

/// A leader.
#[derive(Debug, Serialize, ToSchema)]
pub struct Leader {
    /// Its term, if the store knows it: the fencing token of its hold. It is greater than every
    /// earlier term.
    fence: Option<u64>,
    /// Its name.
    owner: String,
    /// Its address, or another text.
    note: String,
}

impl From<&Leadership> for Leader {
    fn from(leader: &Leadership) -> Self {
        Self {
            fence: leader.term.map(leasehold::Fence::get),
            owner: leader.owner.as_str().to_owned(),
            note: shown_note(&leader.note),
        }
    }
}

/// The state of a rate.
#[derive(Debug, Clone, Serialize, ToSchema)]
pub struct Decision {
    /// Whether the caller got the permits.
    allowed: bool,
    /// The burst.
    #[schema(value_type = u64)]
    limit: u32,
    /// How many permits could be taken now.
    #[schema(value_type = u64)]
    remaining: u32,
    /// How long until the permits can be there. 0 if the caller got them.
    retry_after_ms: u64,
    /// How long until the whole burst is there, if nobody takes a permit.
    reset_after_ms: u64,
}

impl From<&leasehold::Decision> for Decision {
    fn from(decision: &leasehold::Decision) -> Self {
        Self {
            allowed: decision.allowed,
            limit: decision.limit,
            remaining: decision.remaining,
            retry_after_ms: millis_up(decision.retry_after),
            reset_after_ms: millis_up(decision.reset_after),
        }
    }
}
