//! How long a store outage a hold survives. Checks the figures in `doctor` and in the TTL guide.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use leasehold::store::{
    Claim, ClaimId, Enter, Examine, Guarantees, Left, Place, Renewed, SessionId, Store, Terms,
};
use leasehold::stores::Memory;
use leasehold::{Client, Error, ErrorKind, Guard, Key, Line, Moment, Result, Timing, clock};
use parking_lot::Mutex;

const TTL: Duration = Duration::from_secs(30);

/// A store whose outage starts at the first renewal, which is the worst case. Renewals first fail
/// and then hang, as when a server crashes and then loses its address.
#[derive(Debug, Clone)]
struct OutageStore {
    memory: Memory,
    fails_for: Duration,
    duration: Duration,
    started_at: Arc<Mutex<Option<Moment>>>,
}

#[async_trait]
impl Store for OutageStore {
    fn guarantees(&self) -> Guarantees {
        self.memory.guarantees()
    }

    async fn open(&self, terms: &Terms) -> Result<SessionId> {
        self.memory.open(terms).await
    }

    async fn renew(&self, session: &SessionId, roll: &[Claim]) -> Result<Renewed> {
        let elapsed = clock::now().since(*self.started_at.lock().get_or_insert_with(clock::now));
        if elapsed < self.fails_for {
            return Err(Error::new(ErrorKind::Unavailable, "renew", "the connection was refused"));
        }
        if elapsed < self.duration {
            return std::future::pending().await;
        }
        self.memory.renew(session, roll).await
    }

    async fn close(&self, session: &SessionId) -> Result<()> {
        self.memory.close(session).await
    }

    async fn enter(&self, session: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        self.memory.enter(session, claim, enter).await
    }

    async fn leave(&self, session: &SessionId, claim: &Claim) -> Result<Left> {
        self.memory.leave(session, claim).await
    }

    async fn revoke(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        self.memory.revoke(key, claim).await
    }

    async fn inspect(&self, key: &Key) -> Result<Line> {
        self.memory.inspect(key).await
    }

    async fn keys(&self, prefix: &str) -> Result<Vec<Key>> {
        self.memory.keys(prefix).await
    }
}

impl Examine for OutageStore {}

impl fmt::Display for OutageStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("away:")
    }
}

async fn hold(timing: Timing, fails_for: Duration, duration: Duration) -> (OutageStore, Guard) {
    let store =
        OutageStore { memory: Memory::new(), fails_for, duration, started_at: Arc::default() };
    let client = Client::builder().store(store.clone()).ttl(TTL).grace(timing.grace());
    (store, client.build().unwrap().mutex("k").unwrap().lock().await.unwrap())
}

/// Returns the default timings for a command and for the library.
fn timings() -> [Timing; 2] {
    let graces = [Some(Timing::grace_of_a_command(TTL)), None];
    graces.map(|grace| Timing::custom(TTL, None, None, grace).unwrap())
}

#[tokio::test(start_paused = true)]
async fn a_hold_survives_the_outage_that_doctor_reports() {
    clock::simulate();
    for timing in timings() {
        let duration = timing.outage().saturating_sub(Duration::from_millis(10));
        for percent in 0..=100 {
            let fails_for = duration * percent / 100;
            let (_, guard) = hold(timing, fails_for, duration).await;
            let lost = tokio::time::timeout(2 * TTL, guard.lost()).await;
            assert!(lost.is_err(), "requests failed for {fails_for:?} of {duration:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_longer_outage_loses_the_hold_only_after_the_slack() {
    clock::simulate();
    let guide = include_str!("../docs/ttl.md");
    for timing in timings() {
        let (store, guard) = hold(timing, Duration::ZERO, Duration::MAX).await;
        guard.lost().await;
        let time_to_loss = clock::now().since(store.started_at.lock().unwrap());
        assert!((timing.slack()..TTL).contains(&time_to_loss), "{time_to_loss:?}");
        let figures = [timing.grace(), timing.outage(), timing.slack()];
        let cells = figures.map(|time| format!("| {:.1} s ", time.as_secs_f64()).replace(".0", ""));
        assert!(guide.contains(&cells.concat()), "{cells:?}");
    }
}
