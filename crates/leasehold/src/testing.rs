//! Helpers for unit tests on the [`memory:`](crate::stores::memory) store, whose page has an
//! example.
//!
//! Each helper fails with [`ErrorKind::Invalid`] on any other store, before it has any effect. For
//! a blocking client, pass [`as_async`](crate::blocking::Client::as_async).

use std::fmt;
use std::time::Duration;

use leasehold_core::Key;
use leasehold_store::error::{Error, ErrorKind, Result};
use tokio_util::sync::CancellationToken;

use crate::client::Client;
use crate::guard::Guard;
use crate::job::{Begin, Schedule, Turn};
use crate::session::Background;
use crate::stores::Memory;

/// Empties the client's store and ends any simulated outage, so that the next test starts fresh.
///
/// This removes all holds, freezes, job records, pauses, idempotency keys, rate limit counts and
/// history. Holders have lost their locks by the time it returns, and calls that are waiting
/// continue on the empty store. Fencing tokens keep increasing.
///
/// # Errors
///
/// [`ErrorKind::Invalid`] unless the client uses `memory:`.
pub fn reset(client: &Client) -> Result<()> {
    memory_of(client, "reset the store").map(Memory::reset)
}

/// Makes the client's store unreachable until the returned [`Outage`] is dropped.
///
/// It behaves like an outage that has already outlasted the TTL. All holds are lost at once,
/// requests fail with [`ErrorKind::Unavailable`], and waiting calls keep retrying until their wait
/// or the outage ends. Records and freezes survive.
///
/// # Errors
///
/// [`ErrorKind::Invalid`] unless the client uses `memory:`.
pub fn simulate_outage(client: &Client) -> Result<Outage> {
    let memory = memory_of(client, "simulate an outage")?.clone();
    Ok(Outage { id: memory.begin_outage(), memory })
}

/// Acquires `key` without waiting, for testing code that takes a [`Guard`].
///
/// # Errors
///
/// [`ErrorKind::Invalid`] unless the client uses `memory:`, or [`ErrorKind::TimedOut`] if the key
/// is busy.
pub async fn provide_hold(
    client: &Client,
    key: impl TryInto<Key, Error: fmt::Display>,
) -> Result<Guard> {
    memory_of(client, "provide a hold")?;
    client.mutex(key)?.lock_within(Duration::ZERO).await
}

/// Starts a run of the job `key`, for testing code that takes a [`Turn`].
///
/// # Errors
///
/// [`ErrorKind::Invalid`] unless the client uses `memory:` and the job is due.
pub async fn provide_turn(
    client: &Client,
    key: impl TryInto<Key, Error: fmt::Display>,
    schedule: Schedule,
) -> Result<Turn> {
    const ATTEMPT: &str = "provide a turn";
    memory_of(client, ATTEMPT)?;
    let job = client.job(key, schedule)?;
    if let Begin::Turn(turn) = job.begin().await? {
        return Ok(turn);
    }
    let detail = "the job is not due, or is already running. Reset the store first";
    Err(job.lock().error(ErrorKind::Invalid, ATTEMPT, detail))
}

/// A simulated outage, which ends when this is dropped or the store is [reset].
#[derive(Debug)]
#[must_use = "the outage ends when this is dropped"]
pub struct Outage {
    memory: Memory,
    id: u64,
}

impl Drop for Outage {
    fn drop(&mut self) {
        self.memory.end_outage(self.id);
    }
}

fn memory_of<'a>(client: &'a Client, attempt: &'static str) -> Result<&'a Memory> {
    Memory::behind(Background::wrapped(client.store().as_ref())).ok_or_else(|| {
        let detail = "test helpers only work on the memory store. Open the client with \"memory:\"";
        Error::new(ErrorKind::Invalid, attempt, detail).at(client.store())
    })
}

/// The parts that the language clients need, because they cannot keep an [`Outage`].
pub(crate) mod by_id {
    use super::{CancellationToken, Client, Memory, Result, memory_of};

    /// Starts an outage, and returns its id.
    pub fn begin_outage(client: &Client) -> Result<u64> {
        memory_of(client, "simulate an outage").map(Memory::begin_outage)
    }

    /// Ends an outage, unless it has already ended.
    pub fn end_outage(client: &Client, id: u64) -> Result<()> {
        memory_of(client, "end the outage").map(|memory| memory.end_outage(id))
    }

    /// Returns a token that the next reset or outage cancels, for a hold that has no guard.
    #[must_use]
    pub fn simulated_loss(client: &Client) -> CancellationToken {
        memory_of(client, "adopt").map(Memory::next_loss).unwrap_or_default()
    }
}
