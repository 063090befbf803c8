//! Work that is done once for an id, such as the handling of a message.

use std::fmt::{self, Write as _};
use std::time::Duration;

use leasehold_core::recipes::idempotency::{Answer, Found, answer};
use leasehold_core::{Ahead, Fence, Key, Provided, Record};
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::random;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::client::Client;
use crate::grant::Grant;
use crate::guard::{Guard, Released};
use crate::lock::within::{self, Polled};
use crate::lock::{Attempt, Lock};
use crate::{clock, records};

const KIND: &str = "idempotency/1";
const ATTEMPT: &str = "process";

/// The note of the lock begins with this, and ends with the fingerprint.
const NOTE: &str = "payload ";

/// The first and the longest pause of a caller that waits for another caller's work.
const PAUSES: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(500));

#[derive(Serialize, Deserialize)]
struct Done {
    /// It makes the bytes differ from those of any other holder.
    fence: u64,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    fingerprint: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    result: Option<String>,
}

/// An idempotency key: its work is done once, and later callers get the stored result.
/// [The guide](crate::guide::idempotency) has the limits.
///
/// ```
/// # leasehold::doc_test(async {
/// # let client = leasehold::Client::open("memory:")?;
/// let event = client.idempotency_key("webhooks/evt_1")?.payload(b"the body");
/// let charge = async |_: &leasehold::Guard| Ok::<_, leasehold::Error>("ch_1".to_owned());
/// assert_eq!(event.run(charge).await?, "ch_1");
/// assert_eq!(event.run(async |_| -> leasehold::Result<_> { unreachable!() }).await?, "ch_1");
/// # Ok(()) });
/// ```
#[derive(Debug, Clone)]
pub struct IdempotencyKey {
    lock: Lock,
    keep: Duration,
    fingerprint: String,
}

/// The next step of a caller with an id.
#[derive(Debug)]
pub enum Delivery<T = Processing> {
    /// The caller does the work.
    First(T),
    /// The work is done. This is its result, unless that could not be stored.
    Done(Option<String>),
}

/// The right to do the work for an id. Dropping it frees the id for the next caller.
#[derive(Debug)]
#[must_use = "dropping it frees the id"]
pub struct Processing {
    key: IdempotencyKey,
    guard: Guard,
}

impl Client {
    /// The idempotency key `key`. This does nothing in the store.
    ///
    /// # Errors
    ///
    /// If the key is not valid, or if the store keeps no records.
    pub fn idempotency_key(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
    ) -> Result<IdempotencyKey> {
        let lock = self.mutex(key)?.recorded_by(None).without_passing().unless_recorded();
        records::ensure_records(self.store(), ATTEMPT, lock.key())?;
        records::ensure_not_internal(self.store(), ATTEMPT, lock.key())?;
        self.check_record(ATTEMPT, lock.key())?;
        Ok(IdempotencyKey { lock, keep: IdempotencyKey::DEFAULT_KEEP, fingerprint: String::new() })
    }
}

impl IdempotencyKey {
    /// How long a result is kept by default.
    pub const DEFAULT_KEEP: Duration = Duration::from_hours(24);
    /// The size of the largest result, in bytes.
    pub const MAX_RESULT: usize = 8000;
    /// The size of the longest fingerprint, in bytes.
    pub const MAX_FINGERPRINT: usize = 64;

    /// The same key, which is remembered for `keep` after its work is done.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] unless the time is from 100 ms to ten years.
    pub fn keep(self, keep: Duration) -> Result<Self> {
        match Record::new(&[], keep) {
            Ok(_) => Ok(Self { keep, ..self }),
            Err(error) => Err(self.error(ErrorKind::Invalid, format!("`keep`: {error}"))),
        }
    }

    /// The same key for this payload. A caller with another payload gets
    /// [`ErrorKind::PayloadMismatch`]. Only the SHA-256 of the payload is stored.
    #[must_use]
    pub fn payload(self, payload: &[u8]) -> Self {
        let mut fingerprint = String::new();
        for byte in Sha256::digest(payload) {
            // Writing to a `String` cannot fail.
            let _ = write!(fingerprint, "{byte:02x}");
        }
        self.with_fingerprint(fingerprint)
    }

    /// Like [`IdempotencyKey::payload`], for a caller that has the hash of the payload.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] unless it has 1 to 64 letters, digits, `-` and `_`.
    pub fn fingerprint(self, hash: &str) -> Result<Self> {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        if (1..=Self::MAX_FINGERPRINT).contains(&hash.len()) && hash.bytes().all(is_plain) {
            return Ok(self.with_fingerprint(hash.to_owned()));
        }
        let detail = "a fingerprint has 1 to 64 letters, digits, `-` and `_`; give the SHA-256 of \
                      the payload in hexadecimal digits";
        Err(self.error(ErrorKind::Invalid, detail))
    }

    fn with_fingerprint(self, fingerprint: String) -> Self {
        let noted = self.lock.clone().note(&format!("{NOTE}{fingerprint}"));
        Self { lock: noted.unwrap_or(self.lock), fingerprint, keep: self.keep }
    }

    /// The lock that the first caller holds during its work.
    #[must_use]
    pub const fn lock(&self) -> &Lock {
        &self.lock
    }

    /// Runs `work` unless it is done, and returns its result or the stored one. While another caller
    /// works, this waits. An error of `work` frees the id. If the hold is lost, the future of `work`
    /// is dropped, as in [`Lock::run`].
    ///
    /// # Errors
    ///
    /// The error of `work`, or one of [`IdempotencyKey::begin`] and [`Processing::finish`].
    pub async fn run<E: From<Error>>(
        &self,
        work: impl AsyncFnOnce(&Guard) -> Result<String, E>,
    ) -> Result<String, E> {
        let first = match self.begin(None).await? {
            Delivery::First(first) => first,
            Delivery::Done(result) => return Ok(result.ok_or_else(|| self.without_result())?),
        };
        let guard = first.guard();
        let result = tokio::select! {
            biased;
            () = guard.lost() => Err(guard.loss_error().into()),
            result = within::HELD.scope(within::running(guard, Polled::ByFuture), work(guard)) => {
                result
            }
        };
        match &result {
            Ok(result) => first.finish(Some(result)).await?,
            // If the release fails, the TTL frees the id.
            Err(_) => drop(first.release().await),
        }
        result
    }

    /// Finds out whether this caller does the work. It waits for another caller's work, and through
    /// trouble with the store, for `wait`. `None` has no end.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::InProgress`] if another caller still works after the wait,
    /// [`ErrorKind::PayloadMismatch`], and the errors of [`Lock::try_lock`].
    pub async fn begin(&self, wait: Option<Duration>) -> Result<Delivery> {
        Self::repeat(wait, || self.attempt()).await
    }

    /// [`IdempotencyKey::begin`] without a wait.
    pub async fn attempt(&self) -> Result<Delivery> {
        // If the release fails, the TTL ends the hold.
        let release = |guard: Guard| async { drop(guard.release().await) };
        Ok(match self.attempt_by(self.lock.attempt(), release).await? {
            Delivery::First(guard) => Delivery::First(Processing { key: self.clone(), guard }),
            Delivery::Done(result) => Delivery::Done(result),
        })
    }

    /// Like [`IdempotencyKey::attempt`], for a caller that takes [the lock](IdempotencyKey::lock)
    /// in its own way. `claim` is awaited at most once. If its hold is not needed, `release` is
    /// awaited before the answer. Dropping the hold must release the lock too.
    pub async fn attempt_by<T, F: Future<Output = ()>>(
        &self,
        claim: impl Future<Output = Result<Attempt<T>>>,
        release: impl FnOnce(T) -> F,
    ) -> Result<Delivery<T>> {
        if let Some(done) = self.done().await? {
            return Ok(done);
        }
        let hold = match claim.await? {
            Attempt::Held(hold) => hold,
            Attempt::Refused(ahead) => {
                return self.done().await?.ok_or_else(|| self.held_by(&ahead));
            }
        };
        if self.lock.handle().store().guarantees().seals {
            return Ok(Delivery::First(hold));
        }
        match self.done().await.transpose() {
            None => Ok(Delivery::First(hold)),
            Some(Err(error)) if error.is_transient() => Err(error),
            Some(answer) => {
                release(hold).await;
                answer
            }
        }
    }

    /// Repeats an attempt as [`IdempotencyKey::begin`] does.
    pub async fn repeat<T, F: Future<Output = Result<T>>>(
        wait: Option<Duration>,
        attempt: impl Fn() -> F,
    ) -> Result<T> {
        let (began, mut backoff) = (clock::now(), random::backoff(PAUSES));
        loop {
            let outcome = attempt().await;
            let left = wait.unwrap_or(Duration::MAX).saturating_sub(clock::now().since(began));
            let passes =
                |error: &Error| error.is_transient() || error.kind() == ErrorKind::InProgress;
            if left.is_zero() || !outcome.as_ref().is_err_and(passes) {
                return outcome;
            }
            tokio::time::sleep(backoff.next_wait().min(left)).await;
        }
    }

    /// [`Processing::finish`] for a detached hold with this fencing token. The caller then releases
    /// the grant, unless the store [seals](crate::store::Guarantees::seals). It may be repeated.
    /// Returns `false` if the work is recorded [without its result](IdempotencyKey::without_result).
    pub async fn finish_detached(
        &self,
        grant: &Grant,
        fence: Fence,
        result: Option<&str>,
    ) -> Result<bool> {
        let (handle, key) = (self.lock.handle(), self.lock.key());
        let (record, stored) = self.record(fence, result);
        let is_written = match grant.provided_held() {
            Provided::Held(session, claim) if handle.store().guarantees().seals => {
                let sealing = handle.store().seal(session, claim, &record);
                handle.shared.answered("write the record of", sealing).await?
            }
            provided => {
                let is_own = |found: leasehold_core::Written| *found.value == *record.value();
                records::write(handle, key, provided, &record).await?
                    || records::reading(handle, key).await?.written.is_some_and(is_own)
            }
        };
        if is_written { Ok(stored.is_ok()) } else { Err(self.not_recorded(ErrorKind::Lost)) }
    }

    async fn done<T>(&self) -> Result<Option<Delivery<T>>> {
        let (done, _) = records::read::<Done>(self.lock.handle(), self.lock.key(), KIND).await?;
        let Some(done) = done else { return Ok(None) };
        match answer(Found::Recorded(&done.fingerprint), &self.fingerprint) {
            Answer::Done => Ok(Some(Delivery::Done(done.result))),
            _ => Err(self.mismatch()),
        }
    }

    /// The record of a result, and the error if the result is too large for it. The work is done in
    /// both cases, so it must be recorded.
    fn record(&self, fence: Fence, result: Option<&str>) -> (Record, Result<()>) {
        let of = |result: Option<&str>| {
            let (fingerprint, result) = (self.fingerprint.clone(), result.map(str::to_owned));
            records::record(KIND, &Done { fence: fence.get(), fingerprint, result }, self.keep)
        };
        match of(result).filter(|_| result.unwrap_or_default().len() <= Self::MAX_RESULT) {
            Some(record) => (record, Ok(())),
            None => (of(None).unwrap_or_else(Record::empty), Err(self.without_result())),
        }
    }

    /// The error of a caller that needs a result which could not be stored.
    #[must_use]
    pub fn without_result(&self) -> Error {
        let detail = format!(
            "the work is done and recorded, but its result is not stored, because a result is a text \
             of at most {} bytes; return a smaller result, such as the id of what was made",
            Self::MAX_RESULT
        );
        self.error(ErrorKind::Invalid, detail)
    }

    fn held_by(&self, ahead: &Ahead) -> Error {
        if ahead.foreign {
            let detail = "another program holds this key, or has its own data under this name; wait \
                          for it, or give the ids a prefix that nothing else in the store has";
            return self.error(ErrorKind::InProgress, detail);
        }
        let holder = ahead.holder.as_ref();
        if let Some(freeze) = holder.filter(|holder| holder.is_freeze()) {
            let (by, note) = (freeze.owner.as_str(), freeze.note.as_str());
            let detail = format!("it cannot begin during {by} ({note}); ask again later, or wait");
            return self.error(ErrorKind::InProgress, detail);
        }
        let other = holder.and_then(|holder| holder.note.as_str().strip_prefix(NOTE));
        if answer(Found::Held(other.unwrap_or_default()), &self.fingerprint) == Answer::Mismatch {
            return self.mismatch();
        }
        let owner = holder.map(|holder| holder.owner.as_str()).filter(|owner| !owner.is_empty());
        let detail = format!(
            "it is in progress at {}, and may still fail; ask again later, or wait",
            owner.unwrap_or("another caller")
        );
        self.error(ErrorKind::InProgress, detail)
    }

    fn mismatch(&self) -> Error {
        let detail = "this id was used with another payload; give each message an id of its own";
        self.error(ErrorKind::PayloadMismatch, detail)
    }

    fn not_recorded(&self, kind: ErrorKind) -> Error {
        self.error(
            kind,
            "the work has ended, but may not be recorded, so another caller may repeat it",
        )
    }

    fn error(&self, kind: ErrorKind, detail: impl Into<String>) -> Error {
        self.lock.error(kind, ATTEMPT, detail)
    }
}

impl Processing {
    /// The hold of the id, with its fencing token.
    pub const fn guard(&self) -> &Guard {
        &self.guard
    }

    /// Records that the work is done, and releases the hold. Without a `result`, later callers
    /// learn only that the work is done.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if the result is [too large](IdempotencyKey::MAX_RESULT): the work is
    /// then recorded without it. After any other error, another caller may repeat the work.
    pub async fn finish(self, result: Option<&str>) -> Result<()> {
        let Self { key, guard } = self;
        let (record, stored) = key.record(guard.fence(), result);
        match guard.seal(&record).await {
            Ok(()) => stored,
            Err(error) => {
                // `Invalid` would say that the work is recorded.
                let is_invalid = error.kind() == ErrorKind::Invalid;
                let kind = if is_invalid { ErrorKind::Unsupported } else { error.kind() };
                Err(key.not_recorded(kind).outcome_unknown().because(error))
            }
        }
    }

    /// Frees the id after a failure of the work. It fails like [`Guard::release`].
    pub async fn release(self) -> Result<Released> {
        self.guard.release().await
    }
}
