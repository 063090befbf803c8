//! Blocking idempotency keys, pools and freezes.

use std::fmt;
use std::time::Duration;

use leasehold_core::Key;
use leasehold_store::error::{Error, Result};

use super::runtime::FlushOnDrop;
use super::{Client, Guard, Lock};
use crate::lock::outer_holds::{self, Polled};
use crate::recipes::freeze::Frozen;
use crate::recipes::idempotency::{Delivery, IdempotencyKey, nested};
use crate::recipes::pool::Pool;

impl Client {
    /// Runs `work` unless it is already done, like [`IdempotencyKey::run`]. Create `key` with
    /// [`Client::as_async`]. A loss cannot interrupt `work`, so it should call
    /// [`crate::Guard::check`] before each step.
    ///
    /// ```
    /// # fn main() -> leasehold::Result<()> {
    /// # let client = leasehold::blocking::Client::open("memory:")?;
    /// let event = client.as_async().idempotency_key("webhooks/evt_1")?;
    /// let charge = |_: &leasehold::Guard| Ok::<_, leasehold::Error>("ch_1".to_owned());
    /// assert_eq!(client.idempotent(&event, charge)?, "ch_1");
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    ///
    /// Same as [`IdempotencyKey::run`].
    pub fn idempotent<E: From<Error>>(
        &self,
        key: &IdempotencyKey,
        work: impl FnOnce(&crate::Guard) -> Result<String, E>,
    ) -> Result<String, E> {
        let first = match self.runtime.wait(key.begin(None))? {
            Delivery::First(first) => first,
            Delivery::Done(result) => return Ok(key.replayed(result.as_deref())?),
        };
        let held = outer_holds::running(first.guard(), Polled::by_this_thread());
        let work = || nested::shielded_blocking(key.lock(), || work(first.guard()));
        let result = outer_holds::HELD.sync_scope(held, work);
        match &result {
            Ok(result) => self.runtime.wait(first.finish(Some(result)))?,
            // If the release fails, the lock expires.
            Err(_) => drop(self.runtime.wait(first.release())),
        }
        result
    }

    /// Acquires any one of `members`, like [`Pool::lock_within`], or [`Pool::lock`] if `wait` is
    /// `None`.
    ///
    /// ```
    /// # fn main() -> leasehold::Result<()> {
    /// # let client = leasehold::blocking::Client::open("memory:")?;
    /// let guard = client.lock_any([client.mutex("gpu/0")?, client.mutex("gpu/1")?], None)?;
    /// assert_eq!(guard.key().as_str(), "gpu/0");
    /// guard.release()?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    ///
    /// Any error from [`Pool::new`] or [`Pool::lock_within`].
    pub fn lock_any(
        &self,
        members: impl IntoIterator<Item = Lock>,
        wait: Option<Duration>,
    ) -> Result<Guard> {
        let pool = Pool::new(members.into_iter().map(|member| member.lock))?;
        let guard = match wait {
            Some(wait) => self.runtime.wait(pool.lock_within(wait))?,
            None => self.runtime.wait(pool.lock())?,
        };
        Ok(Guard { guard, runtime: FlushOnDrop::on(&self.runtime) })
    }

    /// Blocks new holders of `key`. See [`crate::Client::freeze`].
    pub fn freeze(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
        by: &str,
        reason: &str,
        length: Duration,
    ) -> Result<Frozen> {
        self.runtime.wait(self.client.freeze(key, by, reason, length))
    }

    /// Lifts a freeze. See [`crate::Client::unfreeze`].
    pub fn unfreeze(&self, key: impl TryInto<Key, Error: fmt::Display>) -> Result<bool> {
        self.runtime.wait(self.client.unfreeze(key))
    }
}

impl Lock {
    /// Lets newer requests supersede this wait. See [`crate::Lock::newest_wins`].
    pub fn newest_wins(self, sequence: Option<u64>) -> Result<Self> {
        Ok(Self { lock: self.lock.newest_wins(sequence)?, runtime: self.runtime })
    }
}
