//! Stores each key's lock state in one DynamoDB item. This implements `Register`, the read and
//! compare-and-set interface on which `leasehold_register` builds locks.

use std::fmt;
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::Key;
use leasehold_register::{Listed, Loaded, Profile, Register, ServerTime, Stored, Swapped, Value};
use leasehold_store::failure::Failure;
use leasehold_store::property::{Properties, Property};
use leasehold_store::{ErrorKind, random};
use tokio::sync::OnceCell;

use crate::config::Config;
use crate::description::Replication;
use crate::wire::{Filter, Item, Wire};

pub(crate) const PROPERTIES: Properties = Properties::of(&[
    Property::Processes,
    Property::Machines,
    Property::Line,
    Property::Counting,
    Property::Records,
    Property::SurvivesCrash,
    Property::FencesSurviveCrash,
]);

/// A key for requests that only test the table. It is never written.
pub(crate) const PROBE_KEY: &str = "leasehold:probe";
pub(crate) const USE_SAFE_TABLE: &str =
    "Use a table without replicas, or a global table whose MultiRegionConsistency is STRONG";
/// How many items a cleanup examines for each item that it may delete.
const SAMPLE_FACTOR: usize = 4;

/// A DynamoDB table that contains locks.
pub struct Table {
    pub(crate) wire: Wire,
    skew: Duration,
    /// Set once the table has passed `check`. Reads also require that check, because an eventually
    /// consistent global table could show a held lock as free.
    checked: OnceCell<()>,
}

impl Table {
    /// Creates a table handle from `url`, using the credentials and region from the environment.
    /// This only parses and validates the URL. No IO happens until the store is used.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if the URL is invalid.
    pub fn new(url: &str) -> leasehold_store::Result<Self> {
        Self::with_variables(url, leasehold_s3::environment())
    }

    /// Like [`Table::new`], but reads these variables instead of the environment. Use it in a
    /// program that works with several AWS accounts. The limits of
    /// [`Bucket::with_variables`](leasehold_s3::Bucket::with_variables) apply.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if the URL is invalid.
    pub fn with_variables(
        url: &str,
        variables: impl IntoIterator<Item = (String, String)>,
    ) -> leasehold_store::Result<Self> {
        let Config { table, access, timeout, skew } = Config::parse(url)?;
        Ok(Self {
            wire: Wire::new(table, access, timeout, variables),
            skew,
            checked: OnceCell::new(),
        })
    }

    async fn check(&self) -> Result<(), Failure> {
        if self.wire.replication().await? != Replication::Eventual {
            return Ok(());
        }
        let detail = format!(
            "this is a global table that is not strongly consistent, so clients in two regions \
             could hold the same lock. {USE_SAFE_TABLE}"
        );
        Err(Failure::new(ErrorKind::Unsupported, detail))
    }

    /// Lists the items that may still be needed according to any of the service's clocks.
    async fn scan(
        &self,
        prefix: &str,
        only_with_claims: bool,
    ) -> Result<Vec<(Item, ServerTime)>, Failure> {
        self.prepare().await?;
        // This read only returns the server's time.
        let (_, now) = self.wire.get(PROBE_KEY).await?;
        let needed_at = Duration::from(now).saturating_sub(self.skew).into();
        self.wire.list(Filter { prefix, needed_at, only_with_claims }).await
    }
}

#[async_trait]
impl Register for Table {
    /// 128 random bits, as hexadecimal digits.
    type Version = String;

    fn profile(&self) -> Profile {
        let mut profile = Profile::new(PROPERTIES, Duration::from_secs(1));
        profile.skew = self.skew;
        profile
    }

    async fn prepare(&self) -> Result<(), Failure> {
        self.checked.get_or_try_init(|| self.check()).await.copied()
    }

    async fn read(&self, key: &Key) -> Result<Loaded<String>, Failure> {
        self.prepare().await?;
        let (item, time) = self.wire.get(key.as_str()).await?;
        Ok(Loaded { stored: item.as_ref().map(stored).transpose()?, time })
    }

    async fn swap(
        &self,
        key: &Key,
        expected: Option<&String>,
        value: Value<'_>,
    ) -> Result<Swapped<String>, Failure> {
        let version = token()?;
        let expected = expected.map(String::as_str);
        let written = self.wire.put(key.as_str(), expected, &version, value).await?;
        Ok(written.map_or(Swapped::Conflict, |time| Swapped::Written { version, time }))
    }

    async fn list(&self, prefix: &str) -> Result<Vec<Listed<String>>, Failure> {
        // The store rereads a corrupt item, so that it can report the key.
        let listed = |(item, time): (Item, ServerTime)| {
            let loaded = stored(&item).ok().map(|stored| Loaded { stored: Some(stored), time });
            Some(Listed { key: key_of(&item)?, loaded })
        };
        Ok(self.scan(prefix, true).await?.into_iter().filter_map(listed).collect())
    }

    async fn list_all(&self, prefix: &str) -> Result<Vec<Key>, Failure> {
        Ok(self.scan(prefix, false).await?.iter().filter_map(|(item, _)| key_of(item)).collect())
    }

    /// Finds idle keys in a sample, because scanning the whole table for every few new keys would
    /// cost far more than the locks.
    ///
    /// The sample starts at a random position, because short-lived processes cannot keep a cursor,
    /// and would otherwise all examine the same items.
    async fn idle(&self, before: u64, most: usize) -> Result<Vec<Key>, Failure> {
        let count = most.saturating_mul(SAMPLE_FACTOR).max(1);
        let items = self.wire.sample_idle(&token()?, count, ServerTime(before)).await?;
        let mut keys: Vec<_> = items.iter().filter_map(key_of).collect();
        // In a small table, the sample wraps around and overlaps itself.
        keys.sort();
        keys.dedup();
        keys.truncate(most);
        Ok(keys)
    }

    async fn delete(&self, key: &Key, expected: &String) -> Result<bool, Failure> {
        self.wire.delete(key.as_str(), expected).await
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.wire.fmt(f)
    }
}

impl fmt::Debug for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Table({self})")
    }
}

/// `None` for a key that leasehold cannot have written.
fn key_of(item: &Item) -> Option<Key> {
    Key::new(item.key()?).ok()
}

fn stored(item: &Item) -> Result<Stored<String>, Failure> {
    let (Some(text), Some(version)) = (item.value().filter(|it| !it.is_empty()), item.version())
    else {
        let detail = "the key's item was not written by leasehold. Use a different key, or a table \
                      that contains only locks";
        return Err(Failure::new(ErrorKind::Corrupt, detail));
    };
    Ok(Stored { text: text.to_owned(), version: version.to_owned(), shown: None })
}

fn token() -> Result<String, Failure> {
    random::token().map_err(|error| {
        Failure::new(ErrorKind::Unavailable, "could not generate a random token").because(error)
    })
}
