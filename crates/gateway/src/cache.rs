//! Briefly caches store queries, so that many dashboards and probes cost the store no more than
//! one.
//!
//! Some queries get slower with the number of keys, so each runs at most a tenth of the time while
//! the store is responding.

pub(crate) mod feeds;
pub(crate) mod leaders;
pub(crate) mod limiters;
pub(crate) mod rate_waits;
pub(crate) mod reading;
pub(crate) mod scan;

use std::sync::Arc;
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{
    Contention, Error, ErrorKind, Examination, JobStatus, Key, Listing, Moment, WaitGraph, clock,
};
use tokio::sync::{Mutex, OwnedMutexGuard};

use crate::cache::leaders::Leaders;
use crate::cache::reading::{READING, is_office, read_in_time};
use crate::cache::scan::Scan;
use crate::holds::sessions::Sessions;
use crate::trouble::late;

const KEYS_COUNT: Duration = Duration::from_secs(1);
/// How long a prefix query waits for its turn before it falls back to the list of all keys.
const TURN: Duration = Duration::from_secs(2);
const ANSWER_COUNTS: Duration = Duration::from_secs(1);
const LINES_COUNT: Duration = Duration::from_secs(2);
/// How long a caller waits for a slow query before it gets the stale result.
const SOON: Duration = Duration::from_secs(1);
const STANDS_IN: Duration = Duration::from_mins(2);
/// A query over all keys cannot be started again while it runs.
const LONGEST: Duration = Duration::from_mins(1);
/// Building the election list reads every key's record.
const OFFICES_COUNT: Duration = Duration::from_secs(5);
const JOBS_COUNT: Duration = Duration::from_secs(1);
/// Each health check acquires a test lock.
const HEALTH_COUNTS: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(crate) struct Cache {
    sessions: Arc<Sessions>,
    all_keys: LastAnswer<KeyList>,
    /// Separate from `all_keys`, so that prefix queries do not delay dashboards.
    some_keys: LastAnswer<KeyList>,
    health: LastAnswer<(Moment, Examination)>,
    offices: LastAnswer<OfficeKeys>,
    jobs: SlowAnswer<AllJobs>,
    lines: LastAnswer<WaitGraph>,
    contention: SlowAnswer<Contention>,
    scan: SlowAnswer<Scan>,
    leaders: SlowAnswer<Leaders>,
    /// When the last successful [`Self::answers`] query started.
    answered: Mutex<Option<Moment>>,
}

/// The keys under `prefix` that have a holder or a waiter.
#[derive(Debug)]
pub(crate) struct KeyList {
    prefix: String,
    pub(crate) keys: Vec<Key>,
}

#[derive(Debug)]
pub(crate) struct AllJobs {
    pub(crate) list: Listing<JobStatus>,
    /// When the read started.
    asked: Moment,
}

impl AllJobs {
    pub(crate) async fn read(client: &leasehold::Client, prefix: &str) -> leasehold::Result<Self> {
        let asked = clock::now();
        Ok(Self { list: Box::pin(client.job_list(prefix)).await?, asked })
    }

    pub(crate) fn age(&self) -> Duration {
        clock::now().since(self.asked)
    }
}

#[derive(Debug)]
pub(crate) struct OfficeKeys {
    pub(crate) keys: Vec<Key>,
    /// Whether every key's record was read in time.
    pub(crate) are_complete: bool,
}

impl Cache {
    pub(crate) fn new(sessions: Arc<Sessions>) -> Self {
        Self {
            sessions,
            all_keys: LastAnswer::default(),
            some_keys: LastAnswer::default(),
            health: LastAnswer::default(),
            offices: LastAnswer::default(),
            jobs: SlowAnswer::default(),
            lines: LastAnswer::default(),
            contention: SlowAnswer::default(),
            scan: SlowAnswer::default(),
            leaders: SlowAnswer::default(),
            answered: Mutex::default(),
        }
    }

    /// Checks that the store responds.
    pub(crate) async fn answers(&self) -> leasehold::Result<()> {
        let came = clock::now();
        let mut answered = self.answered.lock().await;
        if answered.is_some_and(|asked| came.since(asked) < ANSWER_COUNTS) {
            return Ok(());
        }
        let key = Key::new("leasehold-readyz").map_err(|error| {
            Error::new(ErrorKind::Invalid, "query the store", error.to_string())
        })?;
        let asked = clock::now();
        self.sessions.client.store().inspect(&key).await?;
        *answered = Some(asked);
        Ok(())
    }

    /// Checks that the store is reachable. A permission error passes, because the store's user may
    /// only have access to some keys.
    pub(crate) async fn is_there(&self) -> leasehold::Result<()> {
        match self.answers().await {
            Err(error) if error.kind() == ErrorKind::Denied => Ok(()),
            answer => answer,
        }
    }

    /// Lists the keys with a holder or a waiter. Only those under `prefix` are guaranteed to be
    /// included, because the store's user may not be allowed to list the rest.
    pub(crate) async fn keys(&self, prefix: &str) -> leasehold::Result<Arc<KeyList>> {
        // Dashboards keep this list fresh, and it covers every prefix.
        if let Some(all) = self.all_keys.present(KEYS_COUNT) {
            return Ok(all);
        }
        let store = self.sessions.client.store();
        let listing = list_keys(Arc::clone(store), String::new());
        let all = self.all_keys.gather(KEYS_COUNT, listing);
        if prefix.is_empty() {
            return all.await;
        }
        let has_them = move |last: &KeyList| prefix.starts_with(&last.prefix);
        let turn = tokio::select! {
            biased;
            turn = self.some_keys.turn(KEYS_COUNT, has_them) => turn,
            // If listing all keys fails, keep waiting for the turn.
            Ok(all) = async { tokio::time::sleep(TURN).await; all.await } => return Ok(all),
        };
        turn.answer(list_keys(Arc::clone(store), prefix.to_owned())).await
    }

    pub(crate) async fn lines(&self) -> leasehold::Result<Arc<WaitGraph>> {
        let store = Arc::clone(self.sessions.client.store());
        let reading = async move { WaitGraph::read(store.as_ref(), "", READING).await };
        self.lines.gather(LINES_COUNT, reading).await
    }

    /// The callers that are queued inside their clients.
    pub(crate) async fn contention(&self) -> leasehold::Result<Arc<Contention>> {
        let store = Arc::clone(self.sessions.client.store());
        let reading = async move { Ok(Contention::read(store.as_ref()).await) };
        self.contention.gather(LINES_COUNT, reading).await
    }

    pub(crate) async fn leaders(&self) -> leasehold::Result<Arc<Leaders>> {
        let (keys, client) = (self.keys("").await?, self.sessions.client.clone());
        let finding = async move { Leaders::find(client, keys.keys.clone()).await };
        self.leaders.gather(LINES_COUNT, finding).await
    }

    pub(crate) async fn scan(&self) -> leasehold::Result<Arc<Scan>> {
        let (keys, sessions) = (self.keys("").await?, Arc::clone(&self.sessions));
        let before = self.scan.before();
        let taking = async move { Scan::take(sessions, keys.keys.clone(), before).await };
        self.scan.gather(LINES_COUNT, taking).await
    }

    pub(crate) async fn offices(&self) -> leasehold::Result<Arc<OfficeKeys>> {
        let finding = find_offices(Arc::clone(self.sessions.client.store()));
        self.offices.gather(OFFICES_COUNT, finding).await
    }

    pub(crate) async fn jobs(&self) -> leasehold::Result<Arc<AllJobs>> {
        let client = self.sessions.client.clone();
        self.jobs.gather(JOBS_COUNT, async move { AllJobs::read(&client, "").await }).await
    }

    /// Lists at least the jobs under `prefix`. Uses the cache only if `is_shared` is set or there
    /// are many jobs.
    pub(crate) async fn jobs_of(
        &self,
        prefix: &str,
        is_shared: bool,
    ) -> leasehold::Result<Arc<AllJobs>> {
        const FEW: usize = 2_000;
        let count = |jobs: Arc<AllJobs>| {
            jobs.list.found.iter().filter(|job| job.key.as_str().starts_with(prefix)).count()
        };
        if is_shared || self.jobs.before().map_or(0, count) > FEW {
            return self.jobs().await;
        }
        AllJobs::read(&self.sessions.client, prefix).await.map(Arc::new)
    }

    pub(crate) async fn health(&self) -> leasehold::Result<Arc<(Moment, Examination)>> {
        let client = self.sessions.client.clone();
        let examining = async move { Ok::<_, Error>((clock::now(), client.examine("").await?)) };
        self.health.gather(HEALTH_COUNTS, examining).await
    }
}

async fn list_keys(store: Arc<dyn Store>, prefix: String) -> leasehold::Result<KeyList> {
    let mut keys = store.keys(&prefix).await?;
    keys.retain(|key| !WaitGraph::is_notice_key(key));
    Ok(KeyList { prefix, keys })
}

async fn find_offices(store: Arc<dyn Store>) -> leasehold::Result<OfficeKeys> {
    let keys = store.keys("").await?;
    let read = move |key: Key| {
        let store = Arc::clone(&store);
        async move {
            let found = is_office(&store, &key).await?;
            Ok::<_, Error>((key, found))
        }
    };
    let (mut found, are_complete) = read_in_time(keys, read).await?;
    found.retain(|_, is_office| *is_office);
    Ok(OfficeKeys { keys: found.into_keys().collect(), are_complete })
}

type Timed<T> = (Arc<T>, Moment, Duration);

#[derive(Debug)]
struct LastAnswer<T>(Arc<Mutex<Option<Timed<T>>>>);

/// Either a cached result or the exclusive right to run the query.
#[derive(Debug)]
enum Turn<T> {
    Answered(Arc<T>),
    Asks(OwnedMutexGuard<Option<Timed<T>>>),
}

impl<T> Default for LastAnswer<T> {
    fn default() -> Self {
        Self(Arc::new(Mutex::new(None)))
    }
}

impl<T: Send + Sync + 'static> LastAnswer<T> {
    /// Runs `ask`, unless another caller's query started less than `fresh` before this call, or
    /// after it. A result stays cached for at least ten times its query's duration, and the store
    /// is not queried again before then.
    async fn gather(
        &self,
        fresh: Duration,
        ask: impl Future<Output = leasehold::Result<T>> + Send + 'static,
    ) -> leasehold::Result<Arc<T>> {
        self.turn(fresh, |_| true).await.answer(ask).await
    }

    /// Waits for a cached result that satisfies `fits`, or for the right to run the query.
    async fn turn(&self, fresh: Duration, fits: impl Fn(&T) -> bool) -> Turn<T> {
        let came = clock::now();
        loop {
            let last = Arc::clone(&self.0).lock_owned().await;
            let mut rest = Duration::ZERO;
            if let Some((answer, asked, took)) = &*last {
                let pause = *took * 10;
                if came.since(*asked) < fresh.max(pause) && fits(answer) {
                    return Turn::Answered(Arc::clone(answer));
                }
                rest = (*asked + pause).since(clock::now());
            }
            if rest.is_zero() {
                return Turn::Asks(last);
            }
            // Let other callers use the cached result during the wait.
            drop(last);
            tokio::time::sleep(rest).await;
        }
    }

    fn present(&self, fresh: Duration) -> Option<Arc<T>> {
        let last = self.0.try_lock().ok()?;
        let (answer, asked, took) = last.as_ref()?;
        let counts = clock::now().since(*asked) < fresh.max(*took * 10);
        counts.then(|| Arc::clone(answer))
    }
}

impl<T: Send + Sync + 'static> Turn<T> {
    /// Returns the cached result, or runs `ask`.
    ///
    /// The query continues if its caller cancels. Otherwise each caller would restart it, and it
    /// might never finish.
    async fn answer(
        self,
        ask: impl Future<Output = leasehold::Result<T>> + Send + 'static,
    ) -> leasehold::Result<Arc<T>> {
        let mut last = match self {
            Self::Answered(answer) => return Ok(answer),
            Self::Asks(last) => last,
        };
        let asking = tokio::spawn(async move {
            let asked = clock::now();
            let answer = tokio::time::timeout(LONGEST, ask).await;
            let answer = Arc::new(answer.unwrap_or_else(|_| Err(late()))?);
            *last = Some((Arc::clone(&answer), asked, clock::now().since(asked)));
            Ok::<_, Error>(answer)
        });
        // The task is only aborted when the gateway shuts down.
        asking.await.unwrap_or_else(|_| Err(late()))
    }
}

/// A cached query that may take seconds, and serves its stale result while it runs.
#[derive(Debug)]
struct SlowAnswer<T> {
    last: LastAnswer<T>,
    /// The last result returned, and when. Stored separately because a query locks `last`.
    given: parking_lot::Mutex<Option<(Arc<T>, Moment)>>,
}

impl<T> Default for SlowAnswer<T> {
    fn default() -> Self {
        Self { last: LastAnswer::default(), given: parking_lot::Mutex::new(None) }
    }
}

impl<T: Send + Sync + 'static> SlowAnswer<T> {
    fn before(&self) -> Option<Arc<T>> {
        let (answer, given) = self.given.lock().clone()?;
        (clock::now().since(given) < STANDS_IN).then_some(answer)
    }

    /// Like [`LastAnswer::gather`], but returns the stale result if the query is slow.
    async fn gather(
        &self,
        fresh: Duration,
        ask: impl Future<Output = leasehold::Result<T>> + Send + 'static,
    ) -> leasehold::Result<Arc<T>> {
        let answer = tokio::select! {
            biased;
            answer = self.last.gather(fresh, ask) => answer?,
            Some(before) = async { tokio::time::sleep(SOON).await; self.before() } => {
                return Ok(before);
            }
        };
        *self.given.lock() = Some((Arc::clone(&answer), clock::now()));
        Ok(answer)
    }
}

#[cfg(test)]
mod tests {
    use leasehold::store::{Claim, ClaimId, Enter, Provided, Record, Terms};
    use leasehold::stores::Memory;
    use leasehold::{Client, Note};
    use leasehold_contract::chaos::{Call, Chaos, Fault};

    use super::*;
    use crate::gateway::{Capacity, Gateway, Settings};

    fn start() -> (Chaos, Arc<Gateway>) {
        clock::simulate();
        let store = Chaos::new(Arc::new(Memory::new()));
        let client = Client::builder().shared_store(Arc::new(store.clone())).build().unwrap();
        (store, Gateway::new(client, Settings::default(), Capacity::default()))
    }

    /// With 20,000 keys, reading all of them would make every request time out.
    #[tokio::test(start_paused = true)]
    async fn keys_that_take_too_long_are_left_out() {
        let (store, gateway) = start();
        let (ttl, owner) = (Duration::from_hours(1), Note::default());
        let session = store.open(&Terms { ttl, owner, detached: false }).await.unwrap();
        for (number, key) in (0_u8..).zip(["a", "a", "b", "b"]) {
            let (id, key) = (ClaimId::from_random([number; 16]), Key::new(key).unwrap());
            let claim = Claim::exclusive(id, key, Note::default());
            store.enter(&session, &claim, Enter::Wait).await.unwrap();
        }
        store.once(Call::Inspect, Fault::Freeze);
        let found = gateway.cache.lines().await.unwrap();
        assert_eq!((found.lines.len(), found.are_complete), (1, false));

        // The next scan round continues with the key that this one skips.
        store.once(Call::Inspect, Fault::Freeze);
        let first = gateway.cache.scan().await.unwrap();
        assert_eq!((first.sightings.len(), first.is_complete), (1, false));
        let reads = store.count(Call::Inspect);
        assert!(Arc::ptr_eq(&first, &gateway.cache.scan().await.unwrap()));
        assert_eq!(store.count(Call::Inspect), reads, "callers share it");
        // sleep: the store may be queried again.
        tokio::time::sleep(Duration::from_mins(1)).await;
        assert!(gateway.cache.scan().await.unwrap().is_complete);

        let election = Record::new(br#"{"leasehold":"election/1"}"#, ttl).unwrap();
        for key in ["a", "b"] {
            let (key, new) = (Key::new(key).unwrap(), Provided::Unchanged(None));
            assert!(store.write(&key, new, &election).await.unwrap());
        }
        store.once(Call::Read, Fault::Freeze);
        let found = gateway.cache.offices().await.unwrap();
        assert_eq!((found.keys.len(), found.are_complete), (1, false));
    }

    /// A prefix query must reuse the full list that a dashboard has just fetched.
    #[tokio::test(start_paused = true)]
    async fn the_list_of_all_keys_answers_for_each_prefix() {
        let (store, gateway) = start();
        for prefix in ["", "a", "b"] {
            gateway.cache.keys(prefix).await.unwrap();
        }
        assert_eq!(store.count(Call::Keys), 1);
        // sleep: the cached list expires.
        tokio::time::sleep(KEYS_COUNT).await;
        gateway.cache.keys("a").await.unwrap();
        assert_eq!(store.count(Call::Keys), 2);
    }

    /// A 3-second listing blocks the next one for 30 seconds, but requests time out after 10.
    #[tokio::test(start_paused = true)]
    async fn a_slow_list_does_not_fail_requests_with_other_prefixes() {
        let (store, gateway) = start();
        store.always(Call::Keys, Fault::HoldReply);
        let asking = async {
            for prefix in ["a", "b", "c"] {
                gateway.ask(gateway.cache.keys(prefix)).await.unwrap();
            }
        };
        let answering = async {
            for _ in 0..20 {
                // sleep: each list takes up to three seconds.
                tokio::time::sleep(Duration::from_secs(3)).await;
                store.let_go();
            }
        };
        tokio::select! {
            () = asking => {}
            () = answering => panic!("a request got no answer"),
        }
        assert_eq!(store.count(Call::Keys), 2, "the list of all keys is for the other prefixes");
    }

    #[tokio::test(start_paused = true)]
    async fn callers_share_an_answer_and_no_error() {
        let (store, gateway) = start();
        let ask = || gateway.cache.answers();
        store.once(Call::Inspect, Fault::Fail);
        let (failed, answered) = futures::join!(ask(), ask());
        assert!(failed.is_err() && answered.is_ok(), "{failed:?}, {answered:?}");
        ask().await.unwrap();
        assert_eq!(store.count(Call::Inspect), 2);
        // sleep: the cached result expires.
        tokio::time::sleep(ANSWER_COUNTS).await;
        ask().await.unwrap();
        assert_eq!(store.count(Call::Inspect), 3);
    }

    /// With a server down, a health check can outlast its caller. If the next caller restarted it,
    /// it would never finish.
    #[tokio::test(start_paused = true)]
    async fn a_long_examination_goes_on_without_its_caller() {
        let (store, gateway) = start();
        store.always(Call::Examine, Fault::HoldReply);
        gateway.ask(gateway.cache.health()).await.unwrap_err();
        store.let_go();
        gateway.ask(gateway.cache.health()).await.unwrap();
        assert_eq!(store.count(Call::Examine), 1);
    }

    /// Callers with different prefixes must not keep the gateway listing keys continuously.
    #[tokio::test(start_paused = true)]
    async fn different_questions_take_a_tenth_of_the_time() {
        const SECOND: Duration = Duration::from_secs(1);
        async fn ask(question: u32) -> leasehold::Result<u32> {
            // sleep: the query takes a second.
            tokio::time::sleep(SECOND).await;
            Ok(question)
        }
        clock::simulate();
        let (shared, began) = (LastAnswer::<u32>::default(), clock::now());
        let get = async |question: u32| {
            let turn = shared.turn(SECOND, |last| *last == question).await;
            turn.answer(ask(question)).await
        };
        assert_eq!(*get(1).await.unwrap(), 1);
        tokio::select! {
            biased;
            _ = get(2) => panic!("the store was asked again at once"),
            answer = get(1) => assert_eq!(*answer.unwrap(), 1),
        }
        assert_eq!(*get(2).await.unwrap(), 2);
        assert_eq!(*get(1).await.unwrap(), 1);
        let took = clock::now().since(began);
        assert!(took >= 21 * SECOND, "{took:?}");
    }
}
