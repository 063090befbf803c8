//! Reads the wait-for graph from the store, to explain a busy key or detect a deadlock.
//!
//! It combines each key's queue with the waiters' *notices*, which name the locks that they hold
//! while they wait. A key's notices are stored on an internal key, its *board* (see `notice.rs`).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use leasehold_core::{ClaimId, Key, Line, Party};
use leasehold_store::error::Result;
use leasehold_store::store::Store;

use super::notice::{BOARD_PREFIX, Notice, board, has_boards};
use super::waits::{InnerWait, Waits};
use super::{Why, outer_names};

const MAX_CONCURRENT_READS: usize = 32;

/// A waiter stops following notices after this many queues.
const MAX_QUEUES: usize = 1024;

/// A wait-for graph: the queues of contended keys, and the holds that enclose each wait. See [the
/// guide](crate::guide::deadlock).
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct WaitGraph {
    /// Each key's queue, which may have no waiters.
    pub lines: BTreeMap<Key, Line>,
    /// Whether all queues were read in time.
    pub are_complete: bool,
    /// The holders of each key's board, whose notes are the notices.
    boards: BTreeMap<Key, Vec<Party>>,
}

#[derive(Debug)]
pub(crate) struct OwnDeadlock {
    pub(crate) why: Why,
    pub(crate) is_victim: bool,
}

async fn read_key(store: &dyn Store, key: Key) -> Result<(Key, Line, Vec<Party>)> {
    let line = store.inspect(&key).await?;
    if line.waiters.is_empty() || !has_boards(store) {
        return Ok((key, line, Vec::new()));
    }
    let shards = store.shards();
    let shard = shards.get(store.shard_of(&key)).map_or(store, AsRef::as_ref);
    match shard.inspect(&board(&key)).await {
        Ok(posted) => Ok((key, line, posted.holders)),
        Err(error) if error.is_transient() => Err(error),
        // The server may restrict this user to certain keys, so continue without the notices.
        Err(_) => Ok((key, line, Vec::new())),
    }
}

/// Keeps only the claims that are also in `later`, and adopts their ages, because only ages from a
/// single read show which waiter came last.
fn keep_unchanged(earlier: &mut Vec<Party>, later: &[Party]) {
    let ages: BTreeMap<_, _> = later.iter().map(|it| ((it.claim, it.units), it.age)).collect();
    earlier.retain_mut(|party| {
        let Some(age) = ages.get(&(party.claim, party.units)) else { return false };
        if party.claim.is_some() {
            party.age = *age;
        }
        true
    });
}

impl WaitGraph {
    /// Reads the queues of all keys under `prefix` that have waiters, omitting those that take
    /// longer than `limit`. Deadlocked queues are read twice.
    ///
    /// Cancel safe.
    ///
    /// # Errors
    ///
    /// Fails if a store request fails.
    pub async fn read(store: &dyn Store, prefix: &str, limit: Duration) -> Result<Self> {
        let mut graph = Self { are_complete: true, ..Self::default() };
        graph.add_awaited(store, prefix, limit).await?;
        Ok(graph)
    }

    /// Explains why `key` is busy, following its holders to the keys under `prefix`.
    pub(crate) async fn explain(store: &dyn Store, key: &Key, prefix: &str) -> Result<Why> {
        let mut graph = Self::default();
        graph.load(store, BTreeSet::from([key.clone()]), Duration::MAX).await?;
        // A listing can be expensive, so skip it if there is no holder to follow.
        if graph.lines.values().any(|line| !line.holders.is_empty()) {
            graph.add_awaited(store, prefix, Duration::MAX).await?;
        }
        Ok(graph.why(key))
    }

    /// Adds the keys with waiters, which are the only ones that can link one holder to another.
    async fn add_awaited(
        &mut self,
        store: &dyn Store,
        prefix: &str,
        limit: Duration,
    ) -> Result<()> {
        let mut keys = store.awaited(prefix).await?;
        keys.retain(|key| !self.lines.contains_key(key));
        self.load(store, keys.into_iter().collect(), limit).await?;
        self.confirm(store, self.deadlocked_keys(), limit).await
    }

    /// Reads the queues of `keys`, and transitively those of the holds that enclose their waiters.
    ///
    /// A waiter inside `leasehold run` only identifies its enclosing holds by owner name. If there
    /// is one and `may_list` is set, this reads all contended queues and returns `true`.
    pub(crate) async fn read_reachable(
        store: &dyn Store,
        mut keys: BTreeSet<Key>,
        may_list: bool,
    ) -> Result<(Self, bool)> {
        let (mut graph, mut has_listed) = (Self::default(), false);
        while !keys.is_empty() && graph.lines.len() < MAX_QUEUES {
            graph.load(store, keys.clone(), Duration::MAX).await?;
            let has_inner = keys.iter().filter_map(|key| graph.lines.get(key)).any(|line| {
                line.waiters.iter().any(|waiter| outer_names(&waiter.owner).next().is_some())
            });
            keys = graph.named_in(&keys);
            if has_inner && may_list && !has_listed {
                has_listed = true;
                // The server may not allow listing all keys.
                keys.extend(store.awaited("").await.unwrap_or_default());
            }
            keys.retain(|key| !graph.lines.contains_key(key));
        }
        Ok((graph, has_listed))
    }

    /// The keys of the holds that enclose the waits for `keys`.
    fn named_in(&self, keys: &BTreeSet<Key>) -> BTreeSet<Key> {
        let boards = keys.iter().filter_map(|key| self.boards.get(key));
        let notices = boards.flat_map(|holders| Notice::read_all(holders).into_values());
        let holds = notices.flat_map(|(notice, _)| notice.within);
        holds.filter_map(|hold| hold.key()).take(MAX_QUEUES).collect()
    }

    async fn load(
        &mut self,
        store: &dyn Store,
        mut keys: BTreeSet<Key>,
        limit: Duration,
    ) -> Result<()> {
        keys.retain(|key| !Self::is_notice_key(key));
        let all = keys.len();
        let reading = stream::iter(keys)
            .map(|key| read_key(store, key))
            .buffer_unordered(MAX_CONCURRENT_READS);
        let found: Vec<_> = reading.take_until(tokio::time::sleep(limit)).try_collect().await?;
        self.are_complete &= found.len() == all;
        for (key, line, posted) in found {
            self.boards.insert(key.clone(), posted);
            self.lines.insert(key, line);
        }
        Ok(())
    }

    /// Rereads these queues and drops the claims that changed. Reads are not atomic, so they can
    /// show a cycle that never existed, but claims present in both reads did exist simultaneously.
    pub(crate) async fn confirm(
        &mut self,
        store: &dyn Store,
        keys: BTreeSet<Key>,
        limit: Duration,
    ) -> Result<()> {
        let mut later = Self { are_complete: true, ..Self::default() };
        later.load(store, keys.clone(), limit).await?;
        self.are_complete &= later.are_complete;
        for key in keys {
            let now = later.lines.remove(&key).unwrap_or_default();
            let posted = later.boards.remove(&key).unwrap_or_default();
            keep_unchanged(self.boards.entry(key.clone()).or_default(), &posted);
            let line = self.lines.entry(key).or_default();
            keep_unchanged(&mut line.holders, &now.holders);
            keep_unchanged(&mut line.waiters, &now.waiters);
        }
        Ok(())
    }

    fn waits(&self) -> Waits<'_> {
        Waits::new(&self.lines, &self.boards)
    }

    pub(crate) fn deadlocked_keys(&self) -> BTreeSet<Key> {
        let waits = self.waits();
        waits.deadlocks().iter().flat_map(|holds| waits.keys(holds)).cloned().collect()
    }

    /// The deadlock that includes the wait for `key` whose notice has this `id`. If the store
    /// rejected that notice, the wait is matched by `owner`.
    pub(crate) fn deadlock_of(&self, key: &Key, id: ClaimId, owner: &str) -> Option<OwnDeadlock> {
        let is_own = |wait: &InnerWait<'_>| {
            let has_no_notice = wait.notice.is_none() && wait.waiter.owner.as_str() == owner;
            wait.key == key && (wait.id == Some(id) || has_no_notice)
        };
        let waits = self.waits();
        let mut all = waits.deadlocks().into_iter();
        let own = all.find(|holds| waits.members(holds).iter().any(|(_, wait)| is_own(wait)))?;
        let is_victim = waits.victim(&own).is_some_and(is_own);
        Some(OwnDeadlock { why: waits.find_cycle(&own), is_victim })
    }

    /// Returns the subgraph of the keys that `keeps` accepts. Holders that wait for other keys
    /// appear to be working.
    #[must_use]
    pub fn only(&self, keeps: impl Fn(&Key) -> bool) -> Self {
        let mut part = self.clone();
        part.lines.retain(|key, _| keeps(key));
        part
    }

    /// Explains why `key` is busy, according to this graph.
    #[must_use]
    pub fn why(&self, key: &Key) -> Why {
        self.waits().why(key)
    }

    /// Like [`WaitGraph::why`], but first reads the queue of `key` and rereads those in its
    /// deadlock, so the graph may be stale or lack `key`.
    ///
    /// Cancel safe.
    ///
    /// # Errors
    ///
    /// Fails if a store request fails.
    pub async fn why_now(mut self, store: &dyn Store, key: &Key) -> Result<Why> {
        self.load(store, BTreeSet::from([key.clone()]), Duration::MAX).await?;
        let circle = self.why(key).deadlock().iter().map(|link| link.key.clone()).collect();
        self.confirm(store, circle, Duration::MAX).await?;
        Ok(self.why(key))
    }

    /// Returns one cycle for each deadlock. Its [links](Why::links) contain only the cycle.
    #[must_use]
    pub fn deadlocks(&self) -> Vec<Why> {
        let waits = self.waits();
        waits.deadlocks().iter().map(|holds| waits.find_cycle(holds)).collect()
    }

    /// Returns whether `key` holds internal wait reports rather than locks. Hide such keys when you
    /// display [`Store::keys`].
    #[must_use]
    pub fn is_notice_key(key: &Key) -> bool {
        key.as_str().starts_with(BOARD_PREFIX)
    }
}
