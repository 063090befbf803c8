//! Partition groups and pools with crashed workers, failed shards and work that ignores revocation.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use leasehold::store::{
    Claim, ClaimId, Enter, Examine, Guarantees, Left, Place, Renewed, SessionId, Store, Terms,
};
use leasehold::stores::Memory;
use leasehold::{Client, Error, ErrorKind, Key, Line, Partition, Pool, Result, clock};
use parking_lot::Mutex;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

use crate::waiters::advance_time;

const TTL: Duration = Duration::from_secs(30);
const SECOND: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy)]
enum Fault {
    Fails,
    Hangs,
}

/// One client's connection to a store with two shards. Keys that end in an odd digit are on shard
/// 1.
#[derive(Debug, Clone)]
struct Link {
    memory: Memory,
    faults: Arc<Mutex<[Option<Fault>; 2]>>,
    shard: usize,
}

impl Link {
    fn to(memory: &Memory) -> Self {
        Self { memory: memory.clone(), faults: Arc::default(), shard: 0 }
    }

    fn client(&self) -> Client {
        Client::builder().store(self.clone()).ttl(TTL).build().unwrap()
    }

    async fn connect(&self) -> Result<&Memory> {
        let fault = self.faults.lock()[self.shard];
        match fault {
            None => Ok(&self.memory),
            Some(Fault::Fails) => Err(Error::new(ErrorKind::Unavailable, "connect", "refused")),
            Some(Fault::Hangs) => std::future::pending().await,
        }
    }
}

#[async_trait]
impl Store for Link {
    fn guarantees(&self) -> Guarantees {
        self.memory.guarantees()
    }

    fn shards(&self) -> Vec<Arc<dyn Store>> {
        (0..2).map(|shard| Arc::new(Self { shard, ..self.clone() }) as _).collect()
    }

    fn shard_of(&self, key: &Key) -> usize {
        key.as_str().ends_with(['1', '3', '5', '7', '9']).into()
    }

    async fn open(&self, terms: &Terms) -> Result<SessionId> {
        self.connect().await?.open(terms).await
    }

    async fn renew(&self, session: &SessionId, roll: &[Claim]) -> Result<Renewed> {
        self.connect().await?.renew(session, roll).await
    }

    async fn close(&self, session: &SessionId) -> Result<()> {
        self.connect().await?.close(session).await
    }

    async fn enter(&self, session: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        self.connect().await?.enter(session, claim, enter).await
    }

    async fn changed(&self, session: &SessionId, claim: &Claim) -> Result<Option<Place>> {
        self.connect().await?.changed(session, claim).await
    }

    async fn leave(&self, session: &SessionId, claim: &Claim) -> Result<Left> {
        self.connect().await?.leave(session, claim).await
    }

    async fn revoke(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        self.connect().await?.revoke(key, claim).await
    }

    async fn inspect(&self, key: &Key) -> Result<Line> {
        self.connect().await?.inspect(key).await
    }

    async fn keys(&self, prefix: &str) -> Result<Vec<Key>> {
        self.connect().await?.keys(prefix).await
    }
}

impl Examine for Link {}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("link:")
    }
}

/// A worker in a group with 12 partitions. Dropping it simulates a crash, so it releases nothing.
struct Worker {
    link: Link,
    running: Arc<Mutex<Vec<Partition>>>,
    _task: AbortOnDropHandle<()>,
}

impl Worker {
    fn start(memory: &Memory) -> Self {
        Self::start_with(memory, |partition| partition.revoked().is_cancelled())
    }

    fn start_with(memory: &Memory, has_stopped: fn(&Partition) -> bool) -> Self {
        let (link, running) = (Link::to(memory), Arc::<Mutex<Vec<Partition>>>::default());
        let mut assignments = link.client().partition_group("g", 0..12).unwrap().join().unwrap();
        let task_running = Arc::clone(&running);
        let task = tokio::spawn(async move {
            loop {
                let assigned = timeout(SECOND / 10, assignments.next()).await;
                task_running.lock().extend(assigned.map(Result::unwrap));
                task_running.lock().retain(|partition| !has_stopped(partition));
            }
        });
        Self { link, running, _task: AbortOnDropHandle::new(task) }
    }

    fn fences(&self) -> Vec<u64> {
        let running = self.running.lock();
        let owned = running.iter().filter(|partition| !partition.revoked().is_cancelled());
        owned.map(|partition| partition.guard.fence().get()).collect()
    }

    fn owned_count(&self) -> usize {
        self.fences().len()
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        *self.link.faults.lock() = [Some(Fault::Fails); 2];
    }
}

async fn balanced_workers<const N: usize>(memory: &Memory) -> [Worker; N] {
    let workers = [(); N].map(|()| Worker::start(memory));
    advance_time(5 * SECOND).await;
    assert_eq!(workers.each_ref().map(Worker::owned_count), [12 / N; N]);
    workers
}

#[tokio::test(start_paused = true)]
async fn a_crash_looping_worker_takes_at_most_one_share() {
    clock::simulate();
    for lifetime in [400, 2_500, 12_000, 40_000].map(Duration::from_millis) {
        let (memory, until) = (Memory::new(), clock::now() + 3 * TTL);
        let healthy = balanced_workers::<2>(&memory).await;
        while clock::now() < until {
            let _killed = Worker::start(&memory);
            for _ in 0..10 {
                advance_time(lifetime / 10).await;
                let counts = healthy.each_ref().map(Worker::owned_count);
                assert!(counts.iter().all(|count| *count >= 4), "{counts:?} with {lifetime:?}");
            }
        }
        advance_time(TTL + 5 * SECOND).await;
        assert_eq!(healthy.each_ref().map(Worker::owned_count), [6, 6]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_shard_does_not_block_takeover_on_the_other() {
    clock::simulate();
    // The group's own key is on shard 0.
    for (shard, fault) in [0, 1].into_iter().flat_map(|it| [(it, Fault::Fails), (it, Fault::Hangs)])
    {
        let [one, killed, other] = balanced_workers(&Memory::new()).await;
        let set_fault =
            |fault| [&one, &other].map(|worker| worker.link.faults.lock()[shard] = fault);
        set_fault(Some(fault));
        drop(killed);
        advance_time(2 * TTL).await;
        assert_eq!(one.owned_count() + other.owned_count(), 6, "shard {shard} {fault:?}");
        set_fault(None);
        advance_time(2 * TTL).await;
        assert_eq!([one.owned_count(), other.owned_count()], [6, 6], "shard {shard} {fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn partitions_that_one_worker_cannot_reach_move_to_others() {
    clock::simulate();
    let [cut_off, other] = balanced_workers(&Memory::new()).await;
    cut_off.link.faults.lock()[1] = Some(Fault::Fails);
    advance_time(2 * TTL).await;
    assert_eq!(cut_off.owned_count() + other.owned_count(), 12);
}

#[tokio::test(start_paused = true)]
async fn a_lost_partition_that_still_runs_restarts_elsewhere() {
    clock::simulate();
    let memory = Memory::new();
    let [other] = balanced_workers(&memory).await;
    let unresponsive = Worker::start_with(&memory, |_| false);
    advance_time(5 * SECOND).await;
    let key = unresponsive.running.lock()[0].guard.key().clone();
    let claim = memory.inspect(&key).await.unwrap().holders[0].claim.unwrap();
    assert!(memory.revoke(&key, &claim).await.unwrap());
    advance_time(TTL).await;
    assert_eq!([unresponsive.owned_count(), other.owned_count()], [5, 7]);
    let before = other.fences();
    advance_time(TTL).await;
    assert_eq!(other.fences(), before, "no other partition should move");
    drop(unresponsive.running.lock().remove(0));
    advance_time(10 * SECOND).await;
    assert_eq!([unresponsive.owned_count(), other.owned_count()], [6, 6]);
}

#[tokio::test(start_paused = true)]
async fn a_stateless_worker_gets_its_share() {
    clock::simulate();
    let memory = Memory::new();
    let workers = balanced_workers::<2>(&memory).await;
    let client = Link::to(&memory).client();
    let membership = client.rwlock("g").unwrap().reader().clone().note("id").unwrap();
    let _joined = membership.lock().await.unwrap();
    advance_time(5 * SECOND).await;
    let plan = client.partition_group("g", 0..12).unwrap().rebalance("id", &[]).await.unwrap();
    assert_eq!(
        [workers[0].owned_count(), workers[1].owned_count(), plan.wanted, plan.acquire.len()],
        [4; 4]
    );
}

#[tokio::test(start_paused = true)]
async fn a_pool_skips_members_on_a_failed_shard() {
    clock::simulate();
    for fault in [Fault::Fails, Fault::Hangs] {
        let link = Link::to(&Memory::new());
        link.faults.lock()[1] = Some(fault);
        let [pool, other_pool] = [link.client(), link.client()].map(|client| {
            Pool::new(["1", "3", "2", "5"].map(|key| client.mutex(key).unwrap())).unwrap()
        });
        let held = timeout(SECOND, other_pool.try_lock()).await.unwrap().unwrap().unwrap();
        assert_eq!(pool.try_lock().await.unwrap_err().kind(), ErrorKind::Unavailable);
        let release = async {
            advance_time(SECOND).await;
            drop(held);
        };
        let (granted, ()) = tokio::join!(pool.lock_within(2 * SECOND), release);
        assert_eq!(granted.unwrap().key().as_str(), "2", "{fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_hung_shard_delays_a_pool_by_one_response_timeout() {
    clock::simulate();
    let link = Link::to(&Memory::new());
    link.faults.lock()[1] = Some(Fault::Hangs);
    let (client, other_client) = (link.client(), link.client());
    let _held = other_client.mutex("2").unwrap().lock().await.unwrap();
    let pool = Pool::new(["1", "3", "5", "2"].map(|key| client.mutex(key).unwrap())).unwrap();
    for margin in [SECOND, 3 * SECOND] {
        let attempt = pool.attempt_with(false, |member| {
            let keys = std::slice::from_ref(member.key());
            client.with_response_timeout(keys, Some(margin), member.attempt())
        });
        let outcome = timeout(margin + SECOND / 2, attempt).await.unwrap();
        assert_eq!(outcome.unwrap_err().kind(), ErrorKind::Unavailable);
    }
}

#[tokio::test(start_paused = true)]
async fn a_frozen_partition_is_handed_over_last() {
    clock::simulate();
    let memory = Memory::new();
    let [first] = balanced_workers(&memory).await;
    let operator = Client::builder().store(memory.clone()).build().unwrap();
    operator.freeze("g/9", "ann", "audit", 10 * TTL).await.unwrap();
    let second = Worker::start(&memory);
    advance_time(5 * SECOND).await;
    assert_eq!([first.owned_count(), second.owned_count()], [6, 6]);
}
