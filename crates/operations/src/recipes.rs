//! The requests for idempotency keys, partitions and freezes, and their answers.

use std::fmt::Display;
use std::time::Duration;

use leasehold::{Client, Error, ErrorKind, IdempotencyKey, Key, Result, Timing, WorkerReport};
use leasehold_json::{Party, millis};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The work that a caller wants done once.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct IdempotentRequest {
    /// How long the id is remembered after its work is done. Default: a day.
    pub keep_ms: Option<u64>,
    /// The SHA-256 of the payload, in lower-case hexadecimal digits. The same id with another
    /// fingerprint is the problem `payload-mismatch`.
    pub fingerprint: Option<String>,
}

impl IdempotentRequest {
    /// The idempotency key `key`.
    pub fn key(
        &self,
        client: &Client,
        key: impl TryInto<Key, Error: Display>,
    ) -> Result<IdempotencyKey> {
        let key = client.idempotency_key(key)?;
        let key =
            self.keep_ms.iter().try_fold(key, |key, ms| key.keep(Duration::from_millis(*ms)))?;
        self.fingerprint.iter().try_fold(key, |key, hash| key.fingerprint(hash))
    }
}

/// Work that is done.
#[derive(Debug, Serialize, ToSchema)]
pub struct StoredResult {
    /// The result that the first caller gave. `null` if it gave none, or if it was too large.
    pub result: Option<String>,
}

/// A worker that asks what it has to do to get its share of the partitions.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RebalanceRequest {
    /// The names of all partitions. The partition `NAME` is the lock `KEY/NAME`.
    pub names: Option<Vec<String>>,
    /// The number of partitions, in place of `names`. They are then named from `0` on.
    pub count: Option<u32>,
    /// A random id of the worker. A worker without `state` holds the key `shared`, with this id as its
    /// `note`.
    pub member: String,
    /// The partitions that the worker holds, without those that it is handing over.
    #[serde(default)]
    pub owned: Vec<String>,
    /// The partitions whose work has to stop, after a hand-over or a loss, and has not ended.
    #[serde(default)]
    pub stopping: Vec<String>,
    /// Whether the worker holds the key of its group.
    #[serde(default)]
    pub joined: bool,
    /// The `state` of the last answer, and an empty text at first. Without it, `stopping` and `joined`
    /// are ignored, and the worker joins by itself.
    pub state: Option<String>,
}

/// The steps by which a worker gets its share.
#[derive(Debug, Serialize, ToSchema)]
pub struct Rebalance {
    /// The partitions to hand over: finish their work, and then release their locks.
    release: Vec<String>,
    /// The partitions that were free. Try their locks in this order, until `wanted` are granted.
    acquire: Vec<String>,
    /// How many partitions the worker lacks.
    wanted: usize,
    /// The pause before the next request.
    again_ms: u64,
    /// After the partitions, try the key of the group `shared`, with this `note`. Then release the
    /// earlier hold of that key, also after a refusal.
    join: Option<String>,
    /// The warnings for the log of the worker.
    warnings: Vec<String>,
    /// The state of the worker. Send it unchanged with the next request.
    state: String,
}

impl RebalanceRequest {
    /// Reads the group `key`.
    pub async fn answer(&self, client: &Client, key: Key) -> Result<Rebalance> {
        let group = match (&self.names, self.count) {
            (Some(names), None) => client.partition_group(key, names)?,
            (None, Some(count)) => client.partition_group(key, 0..count)?,
            _ => {
                let detail = "give either the `names` of the partitions or their `count`";
                return Err(Error::new(ErrorKind::Invalid, "spread partitions", detail));
            }
        };
        let plan = if let Some(state) = &self.state {
            let mut report = WorkerReport::default();
            (report.owned, report.stopping) = (self.owned.clone(), self.stopping.clone());
            (report.is_joined, report.state) = (self.joined, state.clone());
            group.step(&self.member, &report).await?
        } else {
            group.rebalance(&self.member, &self.owned).await?
        };
        let leasehold::Rebalance { release, acquire, wanted, join, warnings, state, .. } = plan;
        let again_ms = millis(plan.again);
        Ok(Rebalance { release, acquire, wanted, again_ms, join, warnings, state })
    }
}

/// The freeze that an operator wants.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct FreezeRequest {
    /// Why, for waiters to read: at most 1000 bytes.
    pub reason: String,
    /// The freeze ends after this time. Default: 366 days, which is the longest.
    pub for_ms: Option<u64>,
}

/// A freeze that has begun.
#[derive(Debug, Serialize, ToSchema)]
pub struct Frozen {
    /// The holders that had the key before. They go on until they release it.
    holders: Vec<Party>,
    /// The ways in which the freeze may not do what its operator expects.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

impl FreezeRequest {
    /// Freezes `key` in the name of `by`.
    pub async fn freeze(&self, client: &Client, key: Key, by: &str) -> Result<Frozen> {
        let length = self.for_ms.map_or(Timing::MAX_FREEZE, Duration::from_millis);
        let frozen = client.freeze(key, by, &self.reason, length).await?;
        let holders = frozen.holders.iter().map(Party::shown).collect();
        Ok(Frozen { holders, warnings: frozen.warnings })
    }
}
