//! The fleet's library worker, which takes random locks and reports each step until told to stop.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Client, Error, ErrorKind, Guard, Lock, Property, Released, Result, clock};
use leasehold_core::backoff::Random;
use leasehold_core::line::Share;
use tokio_util::sync::CancellationToken;

use super::log::{Step, StepKind};
use super::resource::{Addition, KEYS, Numbers};
use crate::Chaos;
use crate::actor::say;

const LANES: u8 = 2;
const LOOK: Duration = Duration::from_millis(3);

/// The default grace period, which the workers use.
pub(super) fn grace(ttl: Duration) -> Duration {
    ttl / 20
}

pub(super) fn owner(seed: u64) -> String {
    format!("worker {seed}")
}

/// Makes holders ignore lock loss, so that a test can verify that the judge catches it.
const CARELESS: &str = "LEASEHOLD_TURMOIL_CARELESS";

/// Takes locks and increments the file's counters until standard input is closed.
pub(crate) async fn toil(
    store: Arc<dyn Store>,
    ttl: Duration,
    linger: Duration,
    seed: u64,
    numbers: &Path,
) -> Result<()> {
    // A guard does not reveal its claim id, so this wrapper records it. It injects no faults.
    let store = &Chaos::new(store);
    let builder = Client::builder().store(store.clone()).owner(&owner(seed));
    let client = builder.ttl(ttl).linger(linger).build()?;
    let end = CancellationToken::new();
    let ended = end.clone();
    let careless = std::env::var_os(CARELESS).is_some();
    std::thread::spawn(move || {
        let _ = std::io::read_to_string(std::io::stdin());
        ended.cancel();
    });
    let numbers = &Numbers::open(numbers).expect("the parent has made the file");
    let lanes = (0..LANES).map(|lane| {
        let mut random = Random::new(seed ^ (u64::from(lane) << 32));
        let (client, end) = (client.clone(), end.clone());
        async move {
            for turn in (u64::from(lane)..).step_by(LANES.into()) {
                if end.is_cancelled() {
                    break;
                }
                let (client, random) = (&client, &mut random);
                Turn { client, store, numbers, number: turn, random, careless }.take().await?;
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
    numbers: &'a Numbers,
    number: u64,
    random: &'a mut Random,
    careless: bool,
}

impl Turn<'_> {
    fn below(&mut self, bound: u64) -> u64 {
        self.random.bits() % bound
    }

    fn some(&mut self, most: Duration) -> Duration {
        most.mul_f64(self.random.fraction())
    }

    fn note(&self, what: StepKind) {
        self.note_at(clock::now(), what);
    }

    fn note_at(&self, at: leasehold::Moment, what: StepKind) {
        say(&Step { turn: self.number, at, what }.to_string());
    }

    fn lock(&mut self) -> Result<(Lock, &'static str, Share)> {
        let counts = self.client.store().guarantees().has(Property::Counting);
        let [only, pool, book] = KEYS;
        Ok(match self.below(3) {
            1 if counts => {
                let units = 1 + u32::try_from(self.below(2)).expect("small");
                let lock = self.client.semaphore(pool, 3)?.units(units)?;
                (lock, pool, Share { units, limit: 3 })
            }
            2 if counts && self.below(3) > 0 => {
                (self.client.rwlock(book)?.reader().clone(), book, Share::READER)
            }
            2 if counts => (self.client.rwlock(book)?.writer().clone(), book, Share::WRITER),
            1 => (self.client.mutex(pool)?, pool, Share::MUTEX),
            2 => (self.client.mutex(book)?, book, Share::MUTEX),
            _ => (self.client.mutex(only)?, only, Share::MUTEX),
        })
    }

    async fn take(mut self) -> Result<()> {
        let (lock, key, share) = self.lock()?;
        self.note(StepKind::Want { share, key: key.to_owned() });
        let ttl = self.client.timing().ttl();
        let granted = match self.below(6) {
            0 => lock.try_lock().await,
            1 => match lock.lock_within(self.some(ttl / 2)).await {
                Err(error) if error.kind() == ErrorKind::TimedOut => Ok(None),
                granted => granted.map(Some),
            },
            _ => match lock.lock().await {
                Ok(guard) => Ok(Some(guard)),
                Err(error) => {
                    self.note(StepKind::Failed { why: format!("{error:?}") });
                    return Ok(());
                }
            },
        };
        match granted {
            Ok(Some(guard)) => self.hold(guard, share).await,
            Ok(None) => self.note(StepKind::GaveUp),
            Err(error) if error.is_transient() => self.note(StepKind::GaveUp),
            Err(error) => self.note(StepKind::Failed { why: format!("{error:?}") }),
        }
        Ok(())
    }

    async fn hold(&mut self, guard: Guard, share: Share) {
        let (held, deadline, fence) = (clock::now(), guard.deadline(), guard.fence());
        if guard.check().is_err() {
            self.note_at(held, StepKind::Late { fence });
            return;
        }
        self.note_at(held, StepKind::Held { fence, deadline });
        let ttl = self.client.timing().ttl();
        let end = held
            + match self.below(80) {
                0 => ttl + self.some(ttl / 2),
                1..=5 => self.some(ttl / 4),
                _ => self.some(LOOK * 3),
            };
        // Only exclusive holders write, because shared holders run concurrently.
        let is_whole = share.units == share.limit;
        while clock::now() < end {
            let key = guard.key().as_str();
            let seen = is_whole.then(|| self.numbers.get(key));
            // sleep: simulates work under the lock.
            tokio::time::sleep(LOOK).await;
            if let Some(seen) = seen {
                // The lock may already be lost, because checking and writing cannot be atomic.
                let (key, number, deadline) = (key.to_owned(), seen + 1, guard.deadline());
                let at = clock::now();
                self.numbers.add(&Addition { key, number, at, fence, held, deadline });
            }
            let (at, deadline) = (clock::now(), guard.deadline());
            if guard.check().is_err() && !self.careless {
                self.note_at(at, StepKind::Lost);
                return;
            }
            self.note_at(at, StepKind::Good { deadline });
        }
        self.note(StepKind::Leaving);
        if self.below(4) == 0 {
            drop(guard);
            return;
        }
        let claim = self.store.claim_of(guard.key(), fence);
        let found = guard.release().await.ok();
        if let Some(claim) = claim.filter(|_| found == Some(Released::Lost)) {
            self.note(StepKind::Claim(claim));
        }
        self.note(StepKind::Left { found });
    }
}
