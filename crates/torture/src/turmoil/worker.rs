//! A child process of the randomized checker. It takes random locks through the Rust library, and
//! reports each step until told to stop.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Client, Error, ErrorKind, Guard, Lock, Property, Released, Result, clock};
use leasehold_core::backoff::Random;
use leasehold_core::line::Share;
use tokio_util::sync::CancellationToken;

use super::log::{Step, StepKind};
use super::resource::{Counters, Increment, KEYS};
use crate::chaos::Chaos;
use crate::fixtures::print_line;

const CONCURRENT_LOCKS: u8 = 2;
const CHECK_INTERVAL: Duration = Duration::from_millis(3);

/// The default grace period, which the workers use.
pub(super) fn grace(ttl: Duration) -> Duration {
    ttl / 20
}

pub(super) fn owner(seed: u64) -> String {
    format!("worker {seed}")
}

/// Makes holders ignore lock loss, so that a test can verify that the judge catches it.
const IGNORE_LOSS_ENV: &str = "LEASEHOLD_TURMOIL_CARELESS";

/// Takes locks and increments the file's counters until standard input is closed.
pub(crate) async fn lock_randomly(
    store: Arc<dyn Store>,
    ttl: Duration,
    linger: Duration,
    seed: u64,
    counters: &Path,
) -> Result<()> {
    // A guard does not reveal its claim id, so this wrapper records it. It injects no faults.
    let store = &Chaos::new(store);
    let builder = Client::builder().store(store.clone()).owner(&owner(seed));
    let client = builder.ttl(ttl).linger(linger).build()?;
    let end = CancellationToken::new();
    let ended = end.clone();
    let ignores_loss = std::env::var_os(IGNORE_LOSS_ENV).is_some();
    std::thread::spawn(move || {
        let _ = std::io::read_to_string(std::io::stdin());
        ended.cancel();
    });
    let counters = &Counters::open(counters).expect("the parent has made the file");
    let lanes = (0..CONCURRENT_LOCKS).map(|lane| {
        let mut random = Random::new(seed ^ (u64::from(lane) << 32));
        let (client, end) = (client.clone(), end.clone());
        async move {
            for turn in (u64::from(lane)..).step_by(CONCURRENT_LOCKS.into()) {
                if end.is_cancelled() {
                    break;
                }
                let (client, random) = (&client, &mut random);
                Turn { client, store, counters, number: turn, random, ignores_loss }.take().await?;
            }
            Ok::<(), Error>(())
        }
    });
    futures::future::try_join_all(lanes).await?;
    match client.close().await {
        // Closing may time out on a busy machine. The session then expires on its own.
        Err(error) if error.is_transient() => Ok(()),
        outcome => outcome,
    }
}

/// One lock request and the resulting hold.
struct Turn<'a> {
    client: &'a Client,
    store: &'a Chaos,
    counters: &'a Counters,
    number: u64,
    random: &'a mut Random,
    ignores_loss: bool,
}

impl Turn<'_> {
    fn random_below(&mut self, bound: u64) -> u64 {
        self.random.bits() % bound
    }

    fn random_duration(&mut self, max: Duration) -> Duration {
        max.mul_f64(self.random.fraction())
    }

    fn report(&self, what: StepKind) {
        self.report_at(clock::now(), what);
    }

    fn report_at(&self, at: leasehold::Moment, what: StepKind) {
        print_line(&Step { turn: self.number, at, what }.to_string());
    }

    fn lock(&mut self) -> Result<(Lock, &'static str, Share)> {
        let has_shared_locks = self.client.store().guarantees().has(Property::Counting);
        let [only, pool, book] = KEYS;
        Ok(match self.random_below(3) {
            1 if has_shared_locks => {
                let units = 1 + u32::try_from(self.random_below(2)).expect("small");
                let lock = self.client.semaphore(pool, 3)?.units(units)?;
                (lock, pool, Share { units, limit: 3 })
            }
            2 if has_shared_locks && self.random_below(3) > 0 => {
                (self.client.rwlock(book)?.reader().clone(), book, Share::READER)
            }
            2 if has_shared_locks => {
                (self.client.rwlock(book)?.writer().clone(), book, Share::WRITER)
            }
            1 => (self.client.mutex(pool)?, pool, Share::MUTEX),
            2 => (self.client.mutex(book)?, book, Share::MUTEX),
            _ => (self.client.mutex(only)?, only, Share::MUTEX),
        })
    }

    async fn take(mut self) -> Result<()> {
        let (lock, key, share) = self.lock()?;
        self.report(StepKind::Want { share, key: key.to_owned() });
        let ttl = self.client.timing().ttl();
        let granted = match self.random_below(6) {
            0 => lock.try_lock().await,
            1 => match lock.lock_within(self.random_duration(ttl / 2)).await {
                Err(error) if error.kind() == ErrorKind::TimedOut => Ok(None),
                granted => granted.map(Some),
            },
            _ => match lock.lock().await {
                Ok(guard) => Ok(Some(guard)),
                Err(error) => {
                    self.report(StepKind::Failed { why: format!("{error:?}") });
                    return Ok(());
                }
            },
        };
        match granted {
            Ok(Some(guard)) => self.hold(guard, share).await,
            Ok(None) => self.report(StepKind::GaveUp),
            Err(error) if error.is_transient() => self.report(StepKind::GaveUp),
            Err(error) => self.report(StepKind::Failed { why: format!("{error:?}") }),
        }
        Ok(())
    }

    async fn hold(&mut self, guard: Guard, share: Share) {
        let (held, deadline, fence) = (clock::now(), guard.deadline(), guard.fence());
        if guard.check().is_err() {
            self.report_at(held, StepKind::Late { fence });
            return;
        }
        self.report_at(held, StepKind::Held { fence, deadline });
        let ttl = self.client.timing().ttl();
        let end = held
            + match self.random_below(80) {
                0 => ttl + self.random_duration(ttl / 2),
                1..=5 => self.random_duration(ttl / 4),
                _ => self.random_duration(CHECK_INTERVAL * 3),
            };
        // Only exclusive holders write, because shared holders run concurrently.
        let is_exclusive = share.units == share.limit;
        while clock::now() < end {
            let key = guard.key().as_str();
            let seen = is_exclusive.then(|| self.counters.get(key));
            // sleep: simulates work under the lock.
            tokio::time::sleep(CHECK_INTERVAL).await;
            if let Some(seen) = seen {
                // The lock may already be lost, because checking and writing cannot be atomic.
                let (key, number, deadline) = (key.to_owned(), seen + 1, guard.deadline());
                let at = clock::now();
                self.counters.append(&Increment { key, number, at, fence, held, deadline });
            }
            let (at, deadline) = (clock::now(), guard.deadline());
            if guard.check().is_err() && !self.ignores_loss {
                self.report_at(at, StepKind::Lost);
                return;
            }
            self.report_at(at, StepKind::Good { deadline });
        }
        self.report(StepKind::Leaving);
        if self.random_below(4) == 0 {
            drop(guard);
            return;
        }
        let claim = self.store.claim_of(guard.key(), fence);
        let found = guard.release().await.ok();
        if let Some(claim) = claim.filter(|_| found == Some(Released::Lost)) {
            self.report(StepKind::Claim(claim));
        }
        self.report(StepKind::Left { found });
    }
}
