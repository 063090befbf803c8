//! Distributes partitions across the live workers of a group.
//!
//! Each partition is a mutex. In each *step*, a worker reads the group's members and works out
//! which partitions to acquire or hand over to reach its fair share.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use leasehold_core::recipes::partitions::{Group, STUCK, Seen, Situation, Warning, Worker};
use leasehold_core::{Key, Line, Party};
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::random;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::AbortOnDropHandle;

use crate::client::Client;
use crate::clock;
use crate::guard::Guard;
use crate::lock::Lock;
use crate::records::MAX_CONCURRENT_READS;

const ATTEMPT: &str = "distribute the partitions of";

/// Slow stores use ten times this interval.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The timeout for one read. A step starts no more reads after `SEARCH_TIMEOUT`, so together they
/// keep it within a gateway's request timeout.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
const SEARCH_TIMEOUT: Duration = Duration::from_secs(2);

/// A group of workers that share a set of partitions. Partition `NAME` of group `GROUP` is the
/// mutex `GROUP/NAME`. See [the guide](crate::guide::pool).
///
/// ```
/// # leasehold::doc_test(async {
/// # let client = leasehold::Client::open("memory:")?;
/// let mut partitions = client.partition_group("orders", ["eu", "us"])?.join()?;
/// let partition = partitions.next().await?;
/// tokio::spawn(async move {
///     println!("{} has the fence {}", partition.name(), partition.guard.fence());
///     partition.revoked().cancelled().await;
///     // Finish the work here. The next owner starts when the partition is dropped.
///     drop(partition);
/// });
/// # Ok(()) });
/// ```
#[derive(Debug, Clone)]
pub struct PartitionGroup {
    client: Client,
    /// Each worker holds a read lock on the group's key, with its ID in the note.
    membership: Lock,
    partitions: Arc<[(String, Lock)]>,
}

/// The actions that a worker should take to reach its share.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rebalance {
    /// The partitions to hand over.
    pub release: Vec<String>,
    /// Partitions that were free. Try them in order until `wanted` are acquired.
    pub acquire: Vec<String>,
    /// How many more partitions the worker needs.
    pub wanted: usize,
    /// The delay before the next step.
    pub again: Duration,
    /// If set, try a read lock on the group's key with this note after handling the partitions.
    /// Then release the previous hold on that key, even if the attempt failed.
    pub join: Option<String>,
    /// Warnings to log.
    pub warnings: Vec<String>,
    /// The `state` to pass in the next report.
    pub state: String,
}

/// The input to [`PartitionGroup::step`], from a worker that manages its own locks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct WorkerReport {
    /// Whether the worker holds the group's key.
    pub is_joined: bool,
    /// The partitions that it is working on.
    pub owned: Vec<String>,
    /// The partitions whose work is still stopping after a handover or loss.
    pub stopping: Vec<String>,
    /// The `state` from the previous step, initially empty.
    pub state: String,
}

/// The state that a worker carries between steps, so that any gateway can serve it.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Worker")]
struct State {
    age: Duration,
    share: Option<usize>,
    adopted: BTreeSet<usize>,
    stopping: BTreeMap<usize, u64>,
    blocked: Option<usize>,
    orphan: Option<(usize, Duration)>,
    content: Duration,
    searches: usize,
    quiet: [Duration; 5],
}

/// The worker's side of a [`Partition`].
struct PartitionTokens {
    revoked: DropGuard,
    ended: CancellationToken,
}

/// The partitions assigned to a worker. Dropping this leaves the group and revokes them all.
#[derive(Debug)]
pub struct Partitions {
    assignments: mpsc::UnboundedReceiver<Result<Partition>>,
    _task: AbortOnDropHandle<()>,
}

/// A partition that this worker owns. Dropping it hands the partition over, so keep it until its
/// work has stopped. Even after a loss, this worker does not regain the partition until it is
/// dropped.
#[derive(Debug)]
#[must_use = "dropping a partition hands it over"]
pub struct Partition {
    /// The partition's lock and fencing token.
    pub guard: Guard,
    name: String,
    revoked: CancellationToken,
    _ended: [DropGuard; 2],
}

impl Partition {
    /// Returns the name, without the group prefix.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns a token that is cancelled when the partition is lost or should be handed over. After
    /// a loss, [`Guard::check`] fails and the work must stop immediately. Otherwise it may finish
    /// first.
    #[must_use]
    pub fn revoked(&self) -> CancellationToken {
        self.revoked.child_token()
    }
}

impl Partitions {
    /// Waits for the next partition assigned to this worker. Cancel safe.
    ///
    /// # Errors
    ///
    /// Returns the permanent error, such as bad credentials or a closed client, that made the
    /// worker leave the group. Later calls return [`ErrorKind::Invalid`]. Transient store errors
    /// are retried.
    pub async fn next(&mut self) -> Result<Partition> {
        let ended = || {
            Error::new(ErrorKind::Invalid, "wait for a partition", "the worker has left the group")
        };
        self.assignments.recv().await.ok_or_else(ended)?
    }
}

impl Client {
    /// Creates a partition group. All its workers must pass the same `names`. Performs no I/O.
    ///
    /// # Errors
    ///
    /// - [`ErrorKind::Invalid`] if a key is invalid, a name is empty or duplicated, or there are no
    ///   names or [too many](PartitionGroup::MAX_PARTITIONS).
    /// - [`ErrorKind::Unsupported`] if the store does not support read locks.
    pub fn partition_group(
        &self,
        group: impl TryInto<Key, Error: fmt::Display>,
        names: impl IntoIterator<Item: fmt::Display>,
    ) -> Result<PartitionGroup> {
        let membership = self.rwlock(group)?.reader().clone().without_handoff();
        let invalid = |detail: String| Err(membership.error(ErrorKind::Invalid, ATTEMPT, detail));
        let (mut partitions, mut seen) = (Vec::new(), BTreeSet::new());
        for name in names.into_iter().take(PartitionGroup::MAX_PARTITIONS + 1) {
            let name = name.to_string();
            if name.is_empty() || !seen.insert(name.clone()) {
                return invalid(format!("the name {name:?} is empty or duplicated"));
            }
            let lock = self.mutex(format!("{}/{name}", membership.key()).as_str())?;
            partitions.push((name, lock.without_handoff()));
        }
        if !(1..=PartitionGroup::MAX_PARTITIONS).contains(&partitions.len()) {
            return invalid(format!(
                "the number of partitions must be between 1 and {}",
                PartitionGroup::MAX_PARTITIONS
            ));
        }
        Ok(PartitionGroup { client: self.clone(), membership, partitions: partitions.into() })
    }
}

impl PartitionGroup {
    /// The maximum number of partitions.
    pub const MAX_PARTITIONS: usize = 4096;

    /// Returns the partitions' locks.
    pub fn locks(&self) -> impl Iterator<Item = &Lock> {
        self.partitions.iter().map(|(_, lock)| lock)
    }

    /// Joins the group as one worker. A Tokio task maintains its share until the result is dropped.
    ///
    /// ```
    /// # leasehold::doc_test(async {
    /// # let client = leasehold::Client::open("memory:")?;
    /// let group = client.partition_group("orders", ["eu"])?;
    /// let mut partitions = group.join()?;
    /// assert_eq!(partitions.next().await?.name(), "eu");
    /// drop(partitions); // leaves the group
    /// # Ok(()) });
    /// ```
    ///
    /// # Errors
    ///
    /// Fails outside a Tokio runtime, or if the client is closed. Store errors are reported by
    /// [`Partitions::next`].
    pub fn join(&self) -> Result<Partitions> {
        self.membership.handle().ensure_task()?;
        let (group, (sender, assignments)) = (self.clone(), mpsc::unbounded_channel());
        let task = tokio::spawn(async move {
            let Err(error) = group.keep_share(&sender).await;
            let _ = sender.send(Err(error));
        });
        Ok(Partitions { assignments, _task: AbortOnDropHandle::new(task) })
    }

    async fn keep_share(
        &self,
        assignments: &mpsc::UnboundedSender<Result<Partition>>,
    ) -> Result<Infallible> {
        let member = random::token()?;
        let (mut joined, mut running) = (None::<Guard>, BTreeMap::<String, PartitionTokens>::new());
        let (mut report, mut is_failing) = (WorkerReport::default(), false);
        loop {
            self.membership.handle().ensure_task()?;
            running.retain(|_, work| !work.ended.is_cancelled());
            let is_revoked = |name: &String| running[name].revoked.token().is_cancelled();
            (report.stopping, report.owned) = running.keys().cloned().partition(is_revoked);
            report.is_joined = joined.as_ref().is_some_and(|guard| guard.check().is_ok());
            let step = async {
                let mut plan = self.step(&member, &report).await?;
                report.state = plan.state;
                for work in plan.release.iter().filter_map(|name| running.get(name)) {
                    work.revoked.token().cancel();
                }
                for warning in plan.warnings {
                    tracing::warn!("{warning}");
                }
                for name in plan.acquire {
                    let lock = self.partitions.iter().find(|(own, _)| *own == name);
                    let Some((_, lock)) = lock.filter(|_| plan.wanted > 0) else { break };
                    let Some(guard) = self.try_lock(lock).await? else { continue };
                    let (revoked, ended) = (guard.cancellation(), CancellationToken::new());
                    let ends = [revoked.clone(), ended.clone()].map(CancellationToken::drop_guard);
                    let work = PartitionTokens { revoked: revoked.clone().drop_guard(), ended };
                    running.insert(name.clone(), work);
                    let _ = assignments.send(Ok(Partition { guard, name, revoked, _ended: ends }));
                    plan.wanted -= 1;
                }
                if let Some(note) = plan.join {
                    joined = self.try_lock(&self.membership.clone().note(&note)?).await?;
                }
                Ok::<_, Error>(plan.again)
            };
            let pause = step.await;
            match &pause {
                Err(error) if !error.is_transient() && error.kind() != ErrorKind::Lost => {
                    return Err(error.clone());
                }
                Err(error) if !is_failing => tracing::warn!("{}", self.unreachable(error)),
                _ => {}
            }
            is_failing = pause.is_err();
            tokio::time::sleep(pause.unwrap_or(POLL_INTERVAL)).await;
        }
    }

    /// Tries the lock with a short timeout, so that an unresponsive shard cannot keep the worker
    /// from the other shards for a whole TTL.
    async fn try_lock(&self, lock: &Lock) -> Result<Option<Guard>> {
        let (keys, trying) = (std::slice::from_ref(lock.key()), Box::pin(lock.try_lock()));
        self.client.with_response_timeout(keys, Some(RESPONSE_TIMEOUT * 2), trying).await
    }

    /// Like [`PartitionGroup::step`], for a stateless worker that holds a read lock on the group's
    /// key with the note `member`. While such a worker is in the group, dead members keep their
    /// shares.
    ///
    /// # Errors
    ///
    /// Fails if a store request fails.
    pub async fn rebalance(&self, member: &str, owned: &[String]) -> Result<Rebalance> {
        let report = WorkerReport { owned: owned.to_vec(), ..WorkerReport::default() };
        let mut worker = Worker::default();
        let Rebalance { release, acquire, wanted, .. } =
            self.decide(member, &report, &mut worker).await?;
        let release = if worker.share.is_some() { release } else { report.owned };
        Ok(Rebalance {
            release,
            acquire,
            wanted,
            again: self.poll_interval(),
            ..Rebalance::default()
        })
    }

    /// Computes one step of [`PartitionGroup::join`] for a worker that manages its own locks.
    /// `member` is its random ID. This only reads from the store.
    ///
    /// # Errors
    ///
    /// Fails if the store rejects a request, or if neither the group nor any partition can be read.
    pub async fn step(&self, member: &str, report: &WorkerReport) -> Result<Rebalance> {
        // If the state cannot be parsed, as when another release wrote it, it is reset. The worker
        // keeps its partitions.
        let mut state = serde_json::Deserializer::from_str(&report.state);
        let mut worker = State::deserialize(&mut state).unwrap_or_default();
        let plan = self.decide(member, report, &mut worker).await?;
        let state = State::serialize(&worker, serde_json::value::Serializer).unwrap_or_default();
        Ok(Rebalance { state: state.to_string(), ..plan })
    }

    async fn decide(
        &self,
        member: &str,
        report: &WorkerReport,
        worker: &mut Worker,
    ) -> Result<Rebalance> {
        let began = clock::now();
        let line = match read_queue(&self.membership, usize::MAX).await {
            Err(error) if !error.is_transient() => return Err(error),
            line => line,
        };
        let indexes: BTreeMap<_, _> = self.partitions.iter().map(|it| &it.0).zip(0..).collect();
        let mut now = Situation {
            partitions: self.partitions.len(),
            group: line.as_ref().ok().map(|line| Group::new(line, member)),
            is_joined: report.is_joined,
            owned: report.owned.iter().filter_map(|it| indexes.get(it).copied()).collect(),
            stopping: report.stopping.iter().filter_map(|it| indexes.get(it).copied()).collect(),
            pause: self.poll_interval(),
        };
        let (mut seen, mut first_error) = (BTreeMap::new(), line.as_ref().err().cloned());
        let (searches, owned) =
            (worker.observe(&now), now.owned.iter().copied().collect::<BTreeSet<_>>());
        let hands_over = worker.share.is_some_and(|it| owned.len() - worker.adopted.len() > it);
        let is_wanted = |at| if owned.contains(&at) { hands_over } else { searches };
        let mut frozen = BTreeSet::new();
        for (at, found) in self.search(is_wanted, worker.searches).await {
            match found {
                Err(error) if !error.is_transient() => return Err(error),
                found if !owned.contains(&at) => {
                    seen.insert(at, found.as_ref().map_or(Seen::Unknown, classify));
                    first_error = first_error.or(found.err());
                }
                Ok(line) if line.waiters.iter().any(Party::is_freeze) => {
                    frozen.insert(at);
                }
                _ => {}
            }
        }
        // A frozen partition would get no next owner, so it is handed over last.
        now.owned.sort_by_key(|at| !frozen.contains(at));
        if let Err(error) = &line
            && seen.values().all(|it| *it == Seen::Unknown)
        {
            return Err(error.clone());
        }
        let plan = worker.plan(&now, &seen, clock::now().since(began));
        let names = |all: &[usize]| all.iter().map(|at| self.partitions[*at].0.clone()).collect();
        let describe = |warning| self.describe(warning, &now, first_error.as_ref());
        Ok(Rebalance {
            release: names(&plan.release),
            acquire: names(&plan.acquire),
            wanted: plan.wanted,
            again: plan.again,
            join: plan.join,
            warnings: plan.warnings.into_iter().filter_map(describe).collect(),
            state: String::new(),
        })
    }

    fn poll_interval(&self) -> Duration {
        if self.client.store().guarantees().answers_slowly {
            POLL_INTERVAL * 10
        } else {
            POLL_INTERVAL
        }
    }

    /// Reads the wanted partitions, each shard independently. Time may run out, so each `round`
    /// starts at a different offset.
    async fn search(
        &self,
        is_wanted: impl Fn(usize) -> bool,
        round: usize,
    ) -> Vec<(usize, Result<Line>)> {
        let until = clock::now() + SEARCH_TIMEOUT;
        let mut shards = BTreeMap::<usize, Vec<usize>>::new();
        for (at, lock) in self.locks().enumerate().filter(|(at, _)| is_wanted(*at)) {
            shards.entry(self.client.store().shard_of(lock.key())).or_default().push(at);
        }
        let read = |mut all: Vec<usize>| async move {
            let (first, mut found) =
                (round.wrapping_mul(MAX_CONCURRENT_READS) % all.len(), Vec::new());
            all.rotate_left(first);
            for some in all.chunks(MAX_CONCURRENT_READS) {
                let seen =
                    join_all(some.iter().map(|at| read_queue(&self.partitions[*at].1, 1))).await;
                let is_down = seen.iter().all(Result::is_err);
                found.extend(some.iter().copied().zip(seen));
                if is_down || clock::now() > until {
                    break;
                }
            }
            found
        };
        join_all(shards.into_values().map(read)).await.concat()
    }

    fn describe(
        &self,
        warning: Warning,
        now: &Situation<'_>,
        first_error: Option<&Error>,
    ) -> Option<String> {
        let (group, key) = (self.membership.key(), |at: usize| self.partitions[at].1.key());
        Some(match warning {
            Warning::Unreachable => self.unreachable(first_error?),
            Warning::Closed => {
                let party = now.group.as_ref()?.obstacle?;
                let how = if party.is_freeze() { "frozen" } else { "locked" };
                let (owner, note) = (party.owner.as_str(), party.note.as_str());
                format!(
                    "the group {group:?} is {how} ({owner:?}, {note:?}). Its current workers \
                     continue, but no new worker can join until that ends"
                )
            }
            Warning::Frozen(at) => {
                format!(
                    "the partition {:?} is frozen, and has no owner until the freeze ends",
                    key(at)
                )
            }
            Warning::Stuck(at) => format!(
                "the handover of the partition {:?} is stuck: its work was told to stop more than \
                 {STUCK:?} ago, and is still running. Make the work respond to the stop signal, \
                 or stop this process",
                key(at)
            ),
            Warning::Starved => format!(
                "this worker has had less than its share of {group:?} for more than {STUCK:?}. \
                 Either a handover is stuck, a crashed owner's TTL has not expired, the work \
                 keeps exiting, or the group is full. Run `leasehold ls -l` to see the owners"
            ),
        })
    }

    fn unreachable(&self, error: &Error) -> String {
        let group = self.membership.key();
        format!("some partitions of {group:?} may have no owner, retrying: {error:?}")
    }
}

fn classify(partition: &Line) -> Seen {
    match partition.holders.first() {
        None => Seen::Free,
        Some(holder) if holder.is_freeze() => Seen::Frozen,
        Some(_) => Seen::Held,
    }
}

/// Fails during a quarantine, when the store may have lost data and so may not show every worker
/// and owner.
async fn read_queue(lock: &Lock, max_entries: usize) -> Result<Line> {
    let (handle, key) = (lock.handle(), lock.key());
    let head = handle.shared.with_timeout(
        RESPONSE_TIMEOUT,
        "inspect",
        handle.store().head(key, max_entries),
    );
    let line = head.await.map_err(|error| error.about(key))?.line;
    line.quarantine.map_or(Ok(line), |left| Err(handle.quarantined(ATTEMPT, left)))
}
