//! A rejected login is not an outage, so a rate limiter must not fail open.

use std::fmt;
use std::time::Duration;

use async_trait::async_trait;
use leasehold::store::{
    Claim, ClaimId, Enter, Examine, Guarantees, Left, Place, Reading, Renewed, SessionId, Store,
    Terms,
};
use leasehold::stores::Memory;
use leasehold::{Away, Client, Error, ErrorKind, Key, Limiter, Line, Result, clock};
use leasehold::{Credentials, CredentialsProvider};
use leasehold_store::credentials::Authenticator;
use leasehold_store::failure::Failure;

/// A store that fails every request with `error` after `delay`.
#[derive(Debug)]
struct FailingStore {
    error: Error,
    delay: Duration,
}

impl FailingStore {
    async fn fail<T>(&self) -> Result<T> {
        // sleep: the clock is simulated.
        tokio::time::sleep(self.delay).await;
        Err(self.error.clone())
    }
}

#[async_trait]
impl Store for FailingStore {
    fn guarantees(&self) -> Guarantees {
        Memory::new().guarantees()
    }

    async fn open(&self, _: &Terms) -> Result<SessionId> {
        self.fail().await
    }

    async fn renew(&self, _: &SessionId, _: &[Claim]) -> Result<Renewed> {
        self.fail().await
    }

    async fn close(&self, _: &SessionId) -> Result<()> {
        self.fail().await
    }

    async fn enter(&self, _: &SessionId, _: &Claim, _: Enter) -> Result<Place> {
        self.fail().await
    }

    async fn leave(&self, _: &SessionId, _: &Claim) -> Result<Left> {
        self.fail().await
    }

    async fn read(&self, _: &Key) -> Result<Reading> {
        self.fail().await
    }

    async fn revoke(&self, _: &Key, _: &ClaimId) -> Result<bool> {
        self.fail().await
    }

    async fn inspect(&self, _: &Key) -> Result<Line> {
        self.fail().await
    }

    async fn keys(&self, _: &str) -> Result<Vec<Key>> {
        self.fail().await
    }
}

impl Examine for FailingStore {}

impl fmt::Display for FailingStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("failing:")
    }
}

fn fail_open_limiter(error: Error, delay: Duration) -> Limiter {
    clock::simulate();
    let client = Client::builder().store(FailingStore { error, delay }).build().unwrap();
    client.limiter("k", "100/s", Away::Open).unwrap()
}

fn error(kind: ErrorKind) -> Error {
    Error::new(kind, "log in", "failed")
}

#[tokio::test(start_paused = true)]
async fn a_rejected_login_does_not_fail_open() {
    let limiter = fail_open_limiter(error(ErrorKind::Denied), Duration::ZERO);
    assert_eq!(limiter.try_acquire(1).await.unwrap_err().kind(), ErrorKind::Denied);
    assert_eq!(limiter.acquire(1).await.unwrap_err().kind(), ErrorKind::Denied);
}

#[tokio::test(start_paused = true)]
async fn a_late_rejection_stops_the_limiter_from_failing_open() {
    for kind in [ErrorKind::Denied, ErrorKind::Unavailable] {
        let limiter = fail_open_limiter(error(kind), Duration::from_secs(3));
        assert!(limiter.try_acquire(1).await.unwrap().alone, "a timeout should fail open");
        // sleep: the clock is simulated.
        tokio::time::sleep(Duration::from_secs(3)).await;
        for _ in 0..5 {
            let outcome = limiter.try_acquire(1).await.map(|it| it.alone).map_err(|it| it.kind());
            assert_eq!(outcome, if kind == ErrorKind::Denied { Err(kind) } else { Ok(true) });
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_credential_rotation_is_retried_without_failing_open() {
    clock::simulate();
    let provider = CredentialsProvider::callback(|| async { Ok(Credentials::new("old")) });
    let auth = Authenticator::choose(None, None, None, None, Some(&provider)).unwrap();
    auth.ready().await.unwrap();
    auth.log_in(|_| async { Ok::<_, Failure>(()) }).await.unwrap();
    let rejected = |_| async { Err::<(), Failure>(Failure::new(ErrorKind::Denied, "rejected")) };
    let rejection = auth.log_in(rejected).await.unwrap_err().into_error("log in");

    let limiter = fail_open_limiter(rejection, Duration::ZERO);
    assert_eq!(limiter.try_acquire(1).await.unwrap_err().kind(), ErrorKind::Unavailable);
    limiter.peek().await.unwrap_err();
    tokio::time::timeout(Duration::from_mins(1), limiter.acquire(1)).await.unwrap_err();
}
