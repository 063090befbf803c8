//! The trait that a backend implements: one versioned value for each key.

use std::fmt;
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::{Fence, Key};
use leasehold_store::failure::Failure;
use leasehold_store::findings::Examine;
use leasehold_store::property::Properties;

/// A service that keeps one value for each key, and replaces it only if it has not changed.
///
/// `Display` shows the URL without its secrets. Each future may be dropped at any await. A method
/// sends its request once: switch the retries of the driver off, and give each request a time limit.
/// If a write may have arrived, its failure says [`Failure::outcome_unknown`].
#[async_trait]
pub trait Register: Examine + fmt::Display + Send + Sync + 'static {
    /// Names one write of one key. It never comes back, also not after a deletion. A hash of the
    /// value is enough, because each value has random bytes.
    type Version: Clone + Send + Sync + 'static;

    /// The limits of the service. This does no IO.
    fn profile(&self) -> Profile;

    /// Makes the service ready for writes, and refuses a service that cannot keep the promises of
    /// [`Register::swap`]. The store calls this before its first write, until it has succeeded.
    async fn prepare(&self) -> Result<(), Failure> {
        Ok(())
    }

    /// The value of a key, and the time of the server. It may come before [`Register::prepare`].
    async fn read(&self, key: &Key) -> Result<Loaded<Self::Version>, Failure>;

    /// Writes `value` if the key still has the version `expected`, in one atomic step. `None`
    /// expects that the key has no value. With `Some`, a key without a value is a conflict.
    async fn swap(
        &self,
        key: &Key,
        expected: Option<&Self::Version>,
        value: Value<'_>,
    ) -> Result<Swapped<Self::Version>, Failure>;

    /// The keys that begin with `prefix` and have a value, in any order. It may omit keys that
    /// nobody has written for 25 hours, because no lease lasts so long.
    async fn list(&self, prefix: &str) -> Result<Vec<Listed<Self::Version>>, Failure>;

    /// Resolves when the key may have another version than `seen`. This is a hint: it may come
    /// early, or never. Only a service with [`Profile::watches`] needs it.
    async fn changed(&self, _key: &Key, _seen: &Self::Version) -> Result<(), Failure> {
        std::future::pending().await
    }

    /// Up to `most` keys that leasehold created, and that nobody may have written since `before`
    /// (microseconds, as in [`ServerTime`]). The store reads each key before it deletes the key. A
    /// service without [`Register::delete`] returns no keys.
    async fn idle(&self, _before: u64, _most: usize) -> Result<Vec<Key>, Failure> {
        Ok(Vec::new())
    }

    /// Deletes the value if the key still has the version `expected`, in one atomic step. Returns
    /// whether it did.
    async fn delete(&self, _key: &Key, _expected: &Self::Version) -> Result<bool, Failure> {
        Ok(false)
    }
}

/// The limits and the abilities of a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Profile {
    /// The promises of the store.
    pub properties: Properties,
    /// The shortest TTL.
    pub min_ttl: Duration,
    /// The step of the server's clock: a second for the header `Date`.
    pub resolution: Duration,
    /// The greatest difference between the clocks of the service's own servers and proxies.
    pub skew: Duration,
    /// The most claims in the line of a key. Further claims wait outside, without a rank.
    pub longest_line: usize,
    /// The pause between two reads of the next waiter, if nothing wakes it.
    pub poll: Duration,
    /// Whether the service has [`Register::changed`].
    pub watches: bool,
}

impl Profile {
    /// A service with one clock that is read in steps of `resolution`.
    #[must_use]
    pub const fn new(properties: Properties, resolution: Duration) -> Self {
        Self {
            properties,
            min_ttl: Duration::from_secs(1),
            resolution,
            skew: Duration::ZERO,
            longest_line: 64,
            poll: Duration::from_secs(1),
            watches: false,
        }
    }
}

/// The clock of the server at a moment between a request and its answer, in microseconds since
/// 1970. It is rounded down to [`Profile::resolution`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ServerTime(pub u64);

/// The answer to [`Register::read`].
#[derive(Debug, Clone)]
pub struct Loaded<V> {
    /// `None` if the key has no value.
    pub stored: Option<Stored<V>>,
    /// The time of the answer.
    pub time: ServerTime,
}

/// The value of a key.
#[derive(Debug, Clone)]
pub struct Stored<V> {
    /// The text of the last [`Value`]. It is empty if another program created the key.
    pub text: String,
    /// The condition for the next write.
    pub version: V,
    /// The holder that the service shows to other programs, as they or we wrote it last.
    pub shown: Option<Foreign>,
}

/// A holder in the form that other programs read and write, such as the `spec` of a Lease. If its
/// identity is not that of the last [`Leading`], it belongs to another program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Foreign {
    /// The name of the holder. It is not empty.
    pub identity: String,
    /// A text that changes with each renewal.
    pub beat: String,
    /// How long the hold lasts after a renewal.
    pub ttl: Duration,
}

/// One write.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Value<'a> {
    /// The state of the key, as JSON. The service keeps it unchanged.
    pub text: &'a str,
    /// The time of the write, estimated from the last answer of the server.
    pub time: ServerTime,
    /// The holder that other programs must see. A service without such programs ignores it.
    pub leading: Leading<'a>,
}

impl<'a> Value<'a> {
    /// A write that leaves the shown holder as it is.
    #[must_use]
    pub const fn new(text: &'a str, time: ServerTime) -> Self {
        Self { text, time, leading: Leading::Untouched }
    }
}

/// The change that a write makes to [`Stored::shown`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leading<'a> {
    /// Another program holds the key, so its holder stays as it is.
    Untouched,
    /// Nobody holds the key.
    Nobody,
    /// Clients of leasehold hold the key. Other programs must take this write for a renewal.
    Held {
        /// The name to show. It contains the owner and the fence, and no secret.
        identity: &'a str,
        /// The fence of the first holder.
        fence: Fence,
        /// The longest TTL of the holders. Round it up.
        ttl: Duration,
    },
}

/// The answer to [`Register::swap`].
#[derive(Debug, Clone)]
pub enum Swapped<V> {
    /// The value was written.
    Written {
        /// The condition for the next write.
        version: V,
        /// The time of the answer.
        time: ServerTime,
    },
    /// The condition was false, and nothing was written.
    Conflict,
}

/// A key in the answer to [`Register::list`].
#[derive(Debug, Clone)]
pub struct Listed<V> {
    /// The key.
    pub key: Key,
    /// Its value and the time, if the answer had them. Otherwise the store reads the key.
    pub loaded: Option<Loaded<V>>,
}
