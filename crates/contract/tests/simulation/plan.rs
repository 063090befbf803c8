//! The combination of store, options, features and faults that a seed selects.
//!
//! Most seeds use only a few features and faults. With all of them at once, no key would ever be
//! idle, and every error would be excused.

use std::time::Duration;

use super::dice::Dice;
use super::store::kind::Kind;

/// Defines an enum with a list of its variants, so that seeds and coverage include them all.
macro_rules! listed {
    ($(#[$doc:meta])* enum $name:ident { $($(#[$each:meta])* $variant:ident,)* }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub(super) enum $name { $($(#[$each])* $variant,)* }

        impl $name {
            pub(super) const ALL: &[Self] = &[$(Self::$variant,)*];
        }
    };
}
pub(super) use listed;

listed! {
    /// Each has a file in `workloads`.
    enum Feature {
        Locks,
        Fifo,
        Many,
        Deadlocks,
        Slots,
        Detached,
        Elections,
        Jobs,
        Idempotency,
        Limiters,
        Pools,
        Partitions,
        Newest,
        Freezes,
        Breaks,
        Transactions,
    }
}

listed! {
    enum Fault {
        /// A process is killed and restarted.
        Kill,
        /// A process is killed and restarted every few seconds, for several TTLs.
        CrashLoop,
        /// A process is paused.
        Stall,
        /// The future of one task is not polled, while its session is renewed.
        Unpolled,
        /// A process's messages are delayed, reordered, duplicated and lost.
        BadNetwork,
        /// Some of a process's requests arrive up to six TTLs after it abandoned them.
        LateRequests,
        /// Responses to a process arrive just before it would time out.
        SlowResponses,
        /// One server refuses all requests, or does not respond.
        Outage,
        /// One server reverts to an older state, as its [`Kind`] does after a crash or failover.
        Rollback,
        /// Only the records of one server revert to an older state.
        RecordRollback,
        /// One record is deleted.
        Eviction,
    }
}

/// Keys with a special purpose. Any other key is a mutex or a read-write lock.
pub(super) const SEMAPHORE: &str = "semaphore";
pub(super) const SLOTS: &str = "slots";
pub(super) const ELECTION: &str = "office";
pub(super) const JOB: &str = "job";
pub(super) const GROUP: &str = "orders";
pub(super) const PARTITION: &str = "orders/0";

/// The options of the clients of one process.
#[derive(Debug, Clone, Copy)]
pub(super) struct Options {
    pub(super) ttl: Duration,
    pub(super) linger: Duration,
    pub(super) quantum: Duration,
    pub(super) max_hold: Option<Duration>,
    pub(super) history: bool,
}

#[derive(Debug, Clone)]
pub(super) struct Plan {
    pub(super) seed: u64,
    pub(super) kind: Kind,
    pub(super) shards: usize,
    pub(super) features: Vec<Feature>,
    pub(super) faults: Vec<Fault>,
    /// The keys that the features share.
    pub(super) keys: Vec<&'static str>,
    /// The longest TTL of all processes.
    pub(super) ttl: Duration,
    /// The longest pause of a task between two turns.
    pub(super) pause: Duration,
    /// The mean time between two faults.
    pub(super) between_faults: Duration,
    /// The fraction of healthy messages that take a tick. The others take a millisecond.
    pub(super) slow_messages: f64,
    /// How fast the clock of the store runs.
    pub(super) store_rate: f64,
    /// How long a server that restores holds makes no new grants after a rollback.
    pub(super) quarantine: Duration,
    pub(super) processes: Vec<Options>,
}

impl Plan {
    pub(super) fn of(seed: u64) -> Self {
        let dice = Dice::new(seed).fork();
        let kind = dice.pick(Kind::ALL);
        let ttl = Duration::from_secs(dice.pick(&[1, 1, 2, 5, 10, 30, 40, 45, 60, 60, 150]));
        let mut features = dice.sample(Feature::ALL, dice.pick(&[1, 2, 2, 3, 3, 4, 6]));
        // These two interact with all other features.
        features.extend(dice.one_in(3).then_some(Feature::Locks));
        features.extend(dice.one_in(6).then_some(Feature::Freezes));
        features.retain(|feature| *feature != Feature::Freezes || kind.guarantees().freezes);
        if features.iter().all(|feature| matches!(feature, Feature::Freezes | Feature::Breaks)) {
            features.push(Feature::Locks);
        }
        features.sort();
        features.dedup();
        let mut faults = Fault::ALL.to_vec();
        faults.retain(|fault| *fault != Fault::Rollback || kind.rolls_back());
        let mut keys = vec!["a"];
        keys.extend(dice.sample(&["b", "c", SEMAPHORE], dice.below(4)));
        let own = [
            (Feature::Elections, ELECTION),
            (Feature::Jobs, JOB),
            (Feature::Partitions, PARTITION),
        ];
        let shared = own.iter().filter(|(feature, _)| features.contains(feature) && dice.one_in(3));
        keys.extend(shared.map(|(_, key)| key));
        let may_limit_holds = !features.contains(&Feature::Partitions);
        let options = |_| {
            let ttl = (ttl / dice.pick(&[1, 1, 1, 1, 3])).max(Duration::from_secs(1));
            let [none, brief] = [0, 10].map(Duration::from_millis);
            Options {
                ttl,
                linger: dice.pick(&[none, none, brief, ttl / 10, ttl / 2]),
                quantum: dice.pick(&[brief, brief, brief, none]),
                max_hold: (may_limit_holds && dice.one_in(12)).then_some(ttl * 3 / 2),
                history: dice.one_in(10),
            }
        };
        Self {
            seed,
            kind,
            shards: if kind.rolls_back() { dice.pick(&[1, 2, 3]) } else { 1 },
            features,
            faults: dice.sample(&faults, dice.pick(&[0, 1, 1, 1, 2, 2, 3, 4, Fault::ALL.len()])),
            keys,
            ttl,
            pause: ttl / dice.pick(&[1, 3, 10]),
            between_faults: ttl * 2 / dice.pick(&[1, 4, 12]),
            slow_messages: dice.pick(&[0.02, 0.3, 0.9]),
            store_rate: clock_rate(&dice),
            quarantine: ttl,
            processes: (0..dice.pick(&[2, 3, 3, 4])).map(options).collect(),
        }
    }

    pub(super) fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    /// Returns whether an operator may revoke claims on the shared keys.
    pub(super) fn has_operator(&self) -> bool {
        self.has(Feature::Freezes) || self.has(Feature::Breaks)
    }

    /// Returns how long each process runs before the next one does. Clocks therefore differ by a
    /// tick in addition to their drift, and the sum must fit within the library's 10% margin.
    pub(super) fn tick(&self) -> Duration {
        let ticks = self.processes.iter().map(|options| options.ttl / 64);
        ticks.fold(Duration::from_millis(200), Duration::min)
    }

    /// Returns the length of the phase in which faults occur.
    pub(super) fn fault_period(&self) -> Duration {
        self.ttl * 5 + Duration::from_secs(10)
    }

    /// Returns how long a fault's effects may last after it ends: a lease expires, and a waiter
    /// retries.
    pub(super) fn recovery_time(&self) -> Duration {
        self.ttl * 5 / 4 + Duration::from_secs(6)
    }

    /// Returns a time within which a healthy store responds to several requests.
    pub(super) fn prompt_time(&self) -> Duration {
        self.tick() * 12
    }
}

/// Returns a random clock rate. Two clocks differ by up to 8%.
pub(super) fn clock_rate(dice: &Dice) -> f64 {
    0.96 + 0.08 * dice.fraction()
}
