//! Lists holders, waiters, keys and records.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use futures::stream::{self, StreamExt, TryStreamExt};
use leasehold_core::line::holders;
use leasehold_core::{Key, Line, LineHead};
use leasehold_store::error::{ErrorKind, Result};

use super::cluster::EtcdCluster;
use super::layout::{self, Contender, LeaseId};
use super::procedure::{RANGE, TIME_TO_LIVE};
use super::proto::{KeyValue, LeaseRequest, RangeRequest};
use super::{queue, txn};

const LIST_PAGE_SIZE: i64 = 1000;
/// Keeps `is_awaited` cheap, because a client calls it regularly while its tasks pass a lock
/// around.
const WAITER_CHECK_LIMIT: i64 = 8;
const MAX_CONCURRENT_LOOKUPS: usize = 8;

const INSPECT: &str = "inspect";

impl EtcdCluster {
    /// Reads the whole queue, which the server would have to sort anyway. Only the first `max`
    /// holders and waiters are returned and have their leases looked up, because each costs a
    /// request.
    pub(super) async fn head(&self, key: &Key, max: usize) -> Result<LineHead> {
        let line = queue::read(&self.wire, INSPECT, key).await?;
        let (held, waiting) = line.split_at(holders(line.iter().map(Contender::share)));
        let (held, more_holders) = held.split_at(held.len().min(max));
        let (waiting, more_waiters) = waiting.split_at(waiting.len().min(max));
        let shown = held.iter().chain(waiting);
        let left = self.times_left(shown.map(|contender| contender.lease.0).collect()).await?;
        let party = |contender: &Contender| {
            let mut party = contender.party();
            party.left = left.get(&contender.lease).copied().flatten();
            party
        };
        let parties = |side: &[Contender]| side.iter().map(party).collect();
        let line = Line::new(parties(held), parties(waiting));
        let (more_holders, more_waiters) = (more_holders.len(), more_waiters.len());
        Ok(LineHead { line, more_holders, more_waiters })
    }

    /// Whether the key may have a waiter. Only [`WAITER_CHECK_LIMIT`] keys under its name are read,
    /// so the result is `true` if there are more, even if they are all holders or belong to other
    /// locks.
    pub(super) async fn is_awaited(&self, key: &Key) -> Result<bool> {
        let few = RangeRequest {
            limit: WAITER_CHECK_LIMIT,
            ..txn::first_page(&layout::child_range(key))
        };
        let page = self.wire.call(INSPECT, &RANGE, few).await?.body;
        let line = queue::contenders(key, page.kvs);
        Ok(page.more || holders(line.iter().map(Contender::share)) < line.len())
    }

    async fn times_left(
        &self,
        leases: BTreeSet<i64>,
    ) -> Result<HashMap<LeaseId, Option<Duration>>> {
        let lookups = leases
            .into_iter()
            .map(|id| async move { Ok((LeaseId(id), self.time_left(LeaseId(id)).await?)) });
        stream::iter(lookups).buffer_unordered(MAX_CONCURRENT_LOOKUPS).try_collect().await
    }

    /// A lease's remaining time in whole seconds. Returns zero if the lease is gone, and `None` if
    /// there is no lease or a new leader has not started its countdown yet.
    pub(super) async fn time_left(&self, lease: LeaseId) -> Result<Option<Duration>> {
        if lease.0 == 0 {
            return Ok(None);
        }
        match self.wire.call(INSPECT, &TIME_TO_LIVE, LeaseRequest { id: lease.0 }).await {
            Ok(reply) => Ok(remaining_time(reply.body.ttl)),
            Err(error) if error.kind() == ErrorKind::SessionEnded => Ok(Some(Duration::ZERO)),
            Err(error) => Err(error),
        }
    }

    /// Lists the keys that have a leasehold claim and `at_least` this many contenders. Unrelated
    /// data under the prefix is skipped, but the server still has to list it.
    pub(super) async fn keys(&self, prefix: &str, at_least: usize) -> Result<Vec<Key>> {
        let (mut first, end) = layout::prefix_range(prefix);
        let (mut keys, mut in_line) = (BTreeSet::new(), HashMap::<Vec<u8>, usize>::new());
        loop {
            let request = txn::names(first.clone(), end.clone(), LIST_PAGE_SIZE);
            let page = self.wire.call("list the keys", &RANGE, request).await?.body;
            let named = page.kvs.iter().filter_map(|kv| layout::parse_claim_key(&kv.key));
            keys.extend(named.map(|(key, _)| key).filter(|key| key.as_str().starts_with(prefix)));
            for kv in page.kvs.iter().filter(|_| at_least > 1) {
                if let Some(slash) = kv.key.iter().rposition(|byte| *byte == b'/') {
                    *in_line.entry(kv.key[..slash].to_vec()).or_default() += 1;
                }
            }
            match page.kvs.into_iter().last() {
                Some(last) if page.more => {
                    first = last.key;
                    first.push(0);
                }
                _ => break,
            }
        }
        let all = |key: &Key| in_line.get(key.as_str().as_bytes()).copied().unwrap_or(1);
        Ok(keys.into_iter().filter(|key| all(key) >= at_least).collect())
    }

    pub(super) async fn records(&self, prefix: &str) -> Result<Vec<(Key, Duration)>> {
        let without_value = |kv| KeyValue { value: Vec::new(), ..kv };
        let mut found = Vec::new();
        for area in [layout::RECORD_PREFIX, layout::CLOSING_PREFIX] {
            let name = layout::record_name(area, prefix);
            found.extend(self.all_with_prefix("list the records", &name, without_value).await?);
        }
        let left = self.times_left(found.iter().map(|kv| kv.lease).collect()).await?;
        // The server rounds down to seconds.
        let left =
            |lease| left[&LeaseId(lease)].map_or(Duration::MAX, |it| it + Duration::from_secs(1));
        Ok(found
            .iter()
            .filter_map(|kv| Some((layout::key_of_record(&kv.key)?, left(kv.lease))))
            .collect())
    }

    /// Lists the keys with `prefix`, passing each through `reduce`. It always requests the values,
    /// because etcd 3.7 omits the leases from a keys-only response.
    pub(super) async fn all_with_prefix(
        &self,
        attempt: &'static str,
        prefix: &str,
        reduce: fn(KeyValue) -> KeyValue,
    ) -> Result<Vec<KeyValue>> {
        let ((mut first, end), mut all) = (layout::prefix_range(prefix), Vec::new());
        loop {
            let request =
                RangeRequest { keys_only: false, ..txn::names(first, end.clone(), LIST_PAGE_SIZE) };
            let page = self.wire.call(attempt, &RANGE, request).await?.body;
            all.extend(page.kvs.into_iter().map(reduce));
            match all.last() {
                Some(KeyValue { key, .. }) if page.more => first = [key, &[0][..]].concat(),
                _ => return Ok(all),
            }
        }
    }
}

/// `seconds` is negative if the lease is gone. A new leader starts the countdown shortly after its
/// election, and until then reports Go's maximum duration (`Lease.Remaining` in etcd's
/// `lessor.go`).
fn remaining_time(seconds: i64) -> Option<Duration> {
    const COUNTDOWN_NOT_STARTED: i64 = i64::MAX / 1_000_000_000;
    let left = Duration::from_secs(u64::try_from(seconds).unwrap_or_default());
    (seconds < COUNTDOWN_NOT_STARTED).then_some(left)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_whose_time_nobody_counts_has_no_known_end() {
        assert_eq!(remaining_time(9_223_372_036), None, "292 years");
        assert_eq!(remaining_time(7), Some(Duration::from_secs(7)));
        assert_eq!(
            (remaining_time(0), remaining_time(-1)),
            (Some(Duration::ZERO), Some(Duration::ZERO))
        );
    }
}
