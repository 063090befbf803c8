//! Reads and writes the records that all keys on a shard share: the history budget, the incident
//! and action logs, and the watch list.
//!
//! Writers replace a corrupt record, because no user would know that it needs repair.

use std::time::Duration;

use leasehold_core::{Key, Provided, Record, Version};
use leasehold_store::error::{ErrorKind, Result};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::clock;
use crate::records::{self, millis};
use crate::session::Handle;

const ATTEMPT: &str = "read the record of";

/// Many shared holds may end simultaneously, so conflicts are common.
pub(super) const MAX_CONFLICT_ATTEMPTS: usize = 64;
pub(super) const CONFLICT_BACKOFF: (Duration, Duration) =
    (Duration::from_millis(2), Duration::from_millis(100));

#[derive(Debug, Clone)]
pub(crate) struct ReadResult<T> {
    /// `None` if the record is missing or corrupt.
    pub(crate) body: Option<T>,
    pub(crate) is_corrupt: bool,
    pub(super) version: Option<Version>,
    /// The store's time, in Unix milliseconds.
    pub(crate) now: u64,
}

/// Matches the body of any record.
#[derive(Deserialize)]
struct AnyBody {}

fn key(handle: &Handle, name: &str) -> Result<Key> {
    Key::new(name).map_err(|error| handle.error(ErrorKind::Invalid, ATTEMPT, error.to_string()))
}

/// Fails if the record has a different kind, such as a newer format.
pub(super) async fn read<T: DeserializeOwned>(
    handle: &Handle,
    name: &str,
    kind: &str,
) -> Result<ReadResult<T>> {
    let key = key(handle, name)?;
    let reading = records::reading(handle, &key).await?;
    let bytes = reading.written.as_ref().map_or(&[][..], |written| &written.value[..]);
    let (body, is_corrupt) = match records::parse(bytes, kind) {
        Ok(body) => (body, false),
        Err(_) if records::primitive(bytes).is_none() => (None, true),
        Err(_) if records::parse::<AnyBody>(bytes, kind).is_ok() => (None, true),
        Err((kind, detail)) => return Err(handle.error(kind, ATTEMPT, detail).about(&key)),
    };
    let now = millis(reading.at.unwrap_or_else(clock::wall));
    Ok(ReadResult {
        body,
        is_corrupt,
        version: reading.written.map(|written| written.version),
        now,
    })
}

/// Returns `false` if the record's version has changed.
pub(super) async fn write(
    handle: &Handle,
    name: &str,
    version: Option<Version>,
    record: &Record,
) -> Result<bool> {
    records::write(handle, &key(handle, name)?, Provided::Unchanged(version), record).await
}
