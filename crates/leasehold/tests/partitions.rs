//! Partitions and pools beside dead workers, dead shards and work that does not stop.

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

use crate::waiters::pass;

const TTL: Duration = Duration::from_secs(30);
const SECOND: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy)]
enum Fault {
    Refuses,
    Hangs,
}

/// One client's way to a shard. Shard 1 has the keys that end with an odd digit.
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

    async fn reach(&self) -> Result<&Memory> {
        let fault = self.faults.lock()[self.shard];
        match fault {
            None => Ok(&self.memory),
            Some(Fault::Refuses) => Err(Error::new(ErrorKind::Unavailable, "connect", "refused")),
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
        self.reach().await?.open(terms).await
    }

    async fn renew(&self, session: &SessionId, roll: &[Claim]) -> Result<Renewed> {
        self.reach().await?.renew(session, roll).await
    }

    async fn close(&self, session: &SessionId) -> Result<()> {
        self.reach().await?.close(session).await
    }

    async fn enter(&self, session: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        self.reach().await?.enter(session, claim, enter).await
    }

    async fn changed(&self, session: &SessionId, claim: &Claim) -> Result<Option<Place>> {
        self.reach().await?.changed(session, claim).await
    }

    async fn leave(&self, session: &SessionId, claim: &Claim) -> Result<Left> {
        self.reach().await?.leave(session, claim).await
    }

    async fn revoke(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        self.reach().await?.revoke(key, claim).await
    }

    async fn inspect(&self, key: &Key) -> Result<Line> {
        self.reach().await?.inspect(key).await
    }

    async fn keys(&self, prefix: &str) -> Result<Vec<Key>> {
        self.reach().await?.keys(prefix).await
    }
}

impl Examine for Link {}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("link:")
    }
}

/// A worker of 12 partitions. Dropping it is a kill, so it releases nothing.
struct Worker {
    link: Link,
    running: Arc<Mutex<Vec<Partition>>>,
    _task: AbortOnDropHandle<()>,
}

impl Worker {
    fn start(memory: &Memory) -> Self {
        Self::with(memory, |partition| partition.revoked().is_cancelled())
    }

    fn with(memory: &Memory, has_ended: fn(&Partition) -> bool) -> Self {
        let (link, running) = (Link::to(memory), Arc::<Mutex<Vec<Partition>>>::default());
        let mut gains = link.client().partition_group("g", 0..12).unwrap().join().unwrap();
        let own = Arc::clone(&running);
        let task = tokio::spawn(async move {
            loop {
                let gained = timeout(SECOND / 10, gains.next()).await;
                own.lock().extend(gained.map(Result::unwrap));
                own.lock().retain(|partition| !has_ended(partition));
            }
        });
        Self { link, running, _task: AbortOnDropHandle::new(task) }
    }

    fn fences(&self) -> Vec<u64> {
        let running = self.running.lock();
        let owned = running.iter().filter(|partition| !partition.revoked().is_cancelled());
        owned.map(|partition| partition.guard.fence().get()).collect()
    }

    fn share(&self) -> usize {
        self.fences().len()
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        *self.link.faults.lock() = [Some(Fault::Refuses); 2];
    }
}

async fn settled<const N: usize>(memory: &Memory) -> [Worker; N] {
    let workers = [(); N].map(|()| Worker::start(memory));
    pass(5 * SECOND).await;
    assert_eq!(workers.each_ref().map(Worker::share), [12 / N; N]);
    workers
}

#[tokio::test(start_paused = true)]
async fn a_worker_that_restarts_costs_the_others_one_share() {
    clock::simulate();
    for life in [400, 2_500, 12_000, 40_000].map(Duration::from_millis) {
        let (memory, until) = (Memory::new(), clock::now() + 3 * TTL);
        let healthy = settled::<2>(&memory).await;
        while clock::now() < until {
            let _killed = Worker::start(&memory);
            for _ in 0..10 {
                pass(life / 10).await;
                let shares = healthy.each_ref().map(Worker::share);
                assert!(shares.iter().all(|share| *share >= 4), "{shares:?} with {life:?}");
            }
        }
        pass(TTL + 5 * SECOND).await;
        assert_eq!(healthy.each_ref().map(Worker::share), [6, 6]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_dead_shard_stops_no_take_over_at_the_other() {
    clock::simulate();
    // Shard 0 has the key of the group.
    for (shard, fault) in
        [0, 1].into_iter().flat_map(|it| [(it, Fault::Refuses), (it, Fault::Hangs)])
    {
        let [one, killed, other] = settled(&Memory::new()).await;
        let set = |fault| [&one, &other].map(|worker| worker.link.faults.lock()[shard] = fault);
        set(Some(fault));
        drop(killed);
        pass(2 * TTL).await;
        assert_eq!(one.share() + other.share(), 6, "shard {shard} {fault:?}");
        set(None);
        pass(2 * TTL).await;
        assert_eq!([one.share(), other.share()], [6, 6], "shard {shard} {fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn others_adopt_what_one_worker_cannot_reach() {
    clock::simulate();
    let [cut_off, other] = settled(&Memory::new()).await;
    cut_off.link.faults.lock()[1] = Some(Fault::Refuses);
    pass(2 * TTL).await;
    assert_eq!(cut_off.share() + other.share(), 12);
}

#[tokio::test(start_paused = true)]
async fn lost_work_that_goes_on_begins_only_at_another_worker() {
    clock::simulate();
    let memory = Memory::new();
    let [other] = settled(&memory).await;
    let deaf = Worker::with(&memory, |_| false);
    pass(5 * SECOND).await;
    let key = deaf.running.lock()[0].guard.key().clone();
    let claim = memory.inspect(&key).await.unwrap().holders[0].claim.unwrap();
    assert!(memory.revoke(&key, &claim).await.unwrap());
    pass(TTL).await;
    assert_eq!([deaf.share(), other.share()], [5, 7]);
    let before = other.fences();
    pass(TTL).await;
    assert_eq!(other.fences(), before, "nothing moves meanwhile");
    drop(deaf.running.lock().remove(0));
    pass(10 * SECOND).await;
    assert_eq!([deaf.share(), other.share()], [6, 6]);
}

#[tokio::test(start_paused = true)]
async fn a_worker_without_a_state_gets_its_share() {
    clock::simulate();
    let memory = Memory::new();
    let workers = settled::<2>(&memory).await;
    let client = Link::to(&memory).client();
    let membership = client.rwlock("g").unwrap().reader().clone().note("id").unwrap();
    let _joined = membership.lock().await.unwrap();
    pass(5 * SECOND).await;
    let plan = client.partition_group("g", 0..12).unwrap().rebalance("id", &[]).await.unwrap();
    assert_eq!([workers[0].share(), workers[1].share(), plan.wanted, plan.acquire.len()], [4; 4]);
}

#[tokio::test(start_paused = true)]
async fn a_pool_passes_over_the_members_of_a_dead_shard() {
    clock::simulate();
    for fault in [Fault::Refuses, Fault::Hangs] {
        let link = Link::to(&Memory::new());
        link.faults.lock()[1] = Some(fault);
        let [pool, rival] = [link.client(), link.client()].map(|client| {
            Pool::new(["1", "3", "2", "5"].map(|key| client.mutex(key).unwrap())).unwrap()
        });
        let held = timeout(SECOND, rival.try_lock()).await.unwrap().unwrap().unwrap();
        assert_eq!(pool.try_lock().await.unwrap_err().kind(), ErrorKind::Unavailable);
        let release = async {
            pass(SECOND).await;
            drop(held);
        };
        let (granted, ()) = tokio::join!(pool.lock_within(2 * SECOND), release);
        assert_eq!(granted.unwrap().key().as_str(), "2", "{fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_silent_shard_costs_a_pool_one_response_timeout() {
    clock::simulate();
    let link = Link::to(&Memory::new());
    link.faults.lock()[1] = Some(Fault::Hangs);
    let (client, rival) = (link.client(), link.client());
    let _held = rival.mutex("2").unwrap().lock().await.unwrap();
    let pool = Pool::new(["1", "3", "5", "2"].map(|key| client.mutex(key).unwrap())).unwrap();
    for margin in [SECOND, 3 * SECOND] {
        let trying = pool.attempt_with(false, |member| {
            let keys = std::slice::from_ref(member.key());
            client.with_response_timeout(keys, Some(margin), member.attempt())
        });
        let outcome = timeout(margin + SECOND / 2, trying).await.unwrap();
        assert_eq!(outcome.unwrap_err().kind(), ErrorKind::Unavailable);
    }
}

#[tokio::test(start_paused = true)]
async fn a_frozen_partition_is_handed_over_last() {
    clock::simulate();
    let memory = Memory::new();
    let [first] = settled(&memory).await;
    let operator = Client::builder().store(memory.clone()).build().unwrap();
    operator.freeze("g/9", "ann", "audit", 10 * TTL).await.unwrap();
    let second = Worker::start(&memory);
    pass(5 * SECOND).await;
    assert_eq!([first.share(), second.share()], [6, 6]);
}
