//! The capabilities of the stores that the model imitates.

use leasehold::store::{Guarantees, LeaseScope};
use leasehold::{Properties, Property, Timing};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A rollback loses holds, and the server grants their keys immediately.
    Redis,
    /// After a rollback, the server grants nothing for one TTL while holders restore their holds.
    RedisWithQuarantine,
    /// Like `RedisWithQuarantine`, but detached holds are durable and old claims never reappear.
    Postgres,
    Etcd,
    ZooKeeper,
    /// MySQL or MongoDB. Its waiters poll.
    Register,
}

impl Kind {
    pub(crate) const ALL: &[Self] = &[
        Self::Redis,
        Self::RedisWithQuarantine,
        Self::Postgres,
        Self::Etcd,
        Self::ZooKeeper,
        Self::Register,
    ];

    pub(crate) const fn is_redis(self) -> bool {
        matches!(self, Self::Redis | Self::RedisWithQuarantine)
    }

    /// Returns whether a crash or failover loses claims. These are also the stores that can be
    /// shards.
    pub(crate) const fn rolls_back(self) -> bool {
        self.is_redis() || matches!(self, Self::Postgres)
    }

    pub(crate) fn guarantees(self) -> Guarantees {
        use Property::{Counting, Line, Machines, Processes, Records};
        let is_register = self == Self::Register;
        let lease =
            if self.is_redis() || is_register { LeaseScope::Claim } else { LeaseScope::Session };
        let mut it = Guarantees::new(Timing::MIN_TTL, lease);
        let further = [
            (!is_register).then_some(Property::Wakes),
            (self != Self::Redis).then_some(Property::SurvivesCrash),
            self.rolls_back().then_some(Property::FencesSurviveDataLoss),
        ];
        let common = [Processes, Machines, Line, Counting, Records];
        it.properties = further.into_iter().flatten().chain(common).collect();
        if self == Self::RedisWithQuarantine {
            it.put_back = Properties::of(&[Property::SurvivesCrash, Property::SurvivesPowerLoss]);
        }
        it.renew_batch = if is_register { 1 } else { usize::MAX };
        it.answers_slowly = is_register;
        it.reserves = true;
        it.shortens = self.rolls_back() || is_register;
        it.seals = self.rolls_back();
        it.takes_permits = self.rolls_back();
        it.enters_together = self.rolls_back() || self == Self::Etcd;
        it.connects_sessions = self == Self::ZooKeeper;
        it.freezes = self != Self::ZooKeeper;
        it.tells_time_left = self != Self::ZooKeeper;
        it
    }
}
