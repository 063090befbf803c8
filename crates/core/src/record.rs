//! Records: a few bytes that a store keeps per key, alongside its queue. Jobs, elections and rate
//! limiters keep their state in records.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::duration::exact;
use crate::{Claim, SessionId};

/// The bytes to store for a key, and how long to keep them.
#[derive(Clone, PartialEq, Eq)]
pub struct Record {
    value: Arc<[u8]>,
    keep: Duration,
    importance: Importance,
}

/// What losing a [`Record`] would cost. A store that keeps every write durably can ignore this.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Importance {
    /// A store may evict the record, like that of a rate limiter or a history.
    Expendable,
    /// A store must not evict the record.
    Normal,
    /// Like `Completion`, but written before the work. A store that cannot make the record survive a
    /// crash rejects it without writing it, so that the work does not start.
    Start,
    /// Work is repeated if the record is lost. A store always writes it, but reports success only
    /// if it survives the crash of a server.
    Completion,
}

/// An error from creating a [`Record`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RecordError {
    /// The value is longer than [`Record::MAX_BYTES`].
    #[error("a record can be at most {max} bytes, but this one is {len}", max = Record::MAX_BYTES)]
    TooLong {
        /// The value's length, in bytes.
        len: usize,
    },
    /// The retention time is not between [`Record::MIN_KEEP`] and [`Record::MAX_KEEP`].
    #[error("a record must be kept for between {} and {}, not {}",
        exact(Record::MIN_KEEP), exact(Record::MAX_KEEP), exact(*.keep))]
    Keep {
        /// The requested retention time.
        keep: Duration,
    },
}

impl Record {
    /// The maximum size, in bytes.
    pub const MAX_BYTES: usize = 16 * 1024;
    /// The minimum retention time.
    pub const MIN_KEEP: Duration = Duration::from_millis(100);
    /// The maximum retention time: about ten years.
    pub const MAX_KEEP: Duration = Duration::from_hours(24 * 3653);

    /// Validates the size and retention time, and creates a record.
    ///
    /// # Errors
    ///
    /// Fails if `value` is longer than [`Record::MAX_BYTES`], or if `keep` is out of range.
    pub fn new(value: &[u8], keep: Duration) -> Result<Self, RecordError> {
        if value.len() > Self::MAX_BYTES {
            return Err(RecordError::TooLong { len: value.len() });
        }
        if !(Self::MIN_KEEP..=Self::MAX_KEEP).contains(&keep) {
            return Err(RecordError::Keep { keep });
        }
        Ok(Self { value: value.into(), keep, importance: Importance::Normal })
    }

    /// Returns an empty record with the minimum retention time. Write it over a record to delete
    /// that record.
    #[must_use]
    pub fn empty() -> Self {
        Self { value: Arc::default(), keep: Self::MIN_KEEP, importance: Importance::Expendable }
    }

    /// Sets what losing the record would cost. The default is [`Importance::Normal`].
    #[must_use]
    pub fn with_importance(self, importance: Importance) -> Self {
        Self { importance, ..self }
    }

    /// Returns what losing the record would cost.
    #[must_use]
    pub const fn importance(&self) -> Importance {
        self.importance
    }

    /// Returns the contents.
    #[must_use]
    pub fn value(&self) -> &[u8] {
        &self.value
    }

    /// Returns the minimum time that the store keeps the record after writing it.
    #[must_use]
    pub const fn keep(&self) -> Duration {
        self.keep
    }
}

impl fmt::Debug for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The bytes belong to the caller and may be secret.
        write!(f, "Record({} bytes, kept for {:?})", self.value.len(), self.keep)
    }
}

/// Identifies one write to a key's record. Later writes have greater versions, and a key never
/// reuses a version, even after its record expires.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Version(u64);

impl Version {
    /// Wraps a number issued by a store.
    #[must_use]
    pub const fn new(number: u64) -> Self {
        Self(number)
    }

    /// Returns the version as an integer.
    #[must_use]
    pub const fn get(self) -> u64 {
        self.0
    }
}

/// The result of reading a record.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Reading {
    /// The record, or `None` if it does not exist or has expired.
    pub written: Option<Written>,
    /// The store's time since 1970 when it handled the request, or `None` if it has no clock.
    pub at: Option<Duration>,
}

/// A stored record.
#[derive(Clone, PartialEq, Eq)]
pub struct Written {
    /// The contents.
    pub value: Arc<[u8]>,
    /// The record's version.
    pub version: Version,
}

impl fmt::Debug for Written {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Written({} bytes, {:?})", self.value.len(), self.version)
    }
}

/// The condition for writing a record.
#[derive(Debug, Clone, Copy)]
pub enum Provided<'a> {
    /// The record still has this version. `None` requires that there is no record.
    Unchanged(Option<Version>),
    /// This session's claim holds the key.
    Held(&'a SessionId, &'a Claim),
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: Duration = Duration::from_hours(24);

    #[test]
    fn a_record_is_bounded_in_size_and_time() {
        let largest = vec![7; 16_384];
        assert_eq!(Record::new(&largest, DAY).unwrap().value(), largest);
        let larger = vec![7; Record::MAX_BYTES + 1];
        assert_eq!(
            Record::new(&larger, DAY),
            Err(RecordError::TooLong { len: Record::MAX_BYTES + 1 })
        );
        for keep in [Duration::ZERO, Duration::from_millis(99), Record::MAX_KEEP + DAY] {
            assert_eq!(Record::new(b"", keep), Err(RecordError::Keep { keep }));
        }
        assert_eq!(Record::new(b"", Record::MAX_KEEP).unwrap().keep(), Record::MAX_KEEP);
        let error = Record::new(b"", Record::MAX_KEEP + DAY).unwrap_err().to_string();
        assert_eq!(error, "a record must be kept for between 100ms and 3653d, not 3654d");
    }

    #[test]
    fn debug_shows_no_bytes() {
        let record = Record::new(b"secret", DAY).unwrap();
        let written = Written { value: record.value.clone(), version: Version::new(3) };
        let shown = format!("{record:?} {written:?}");
        assert_eq!(shown, "Record(6 bytes, kept for 86400s) Written(6 bytes, Version(3))");
        assert_eq!(written.version.get(), 3);
    }
}
