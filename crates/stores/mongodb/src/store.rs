//! Stores each key's lock state in one MongoDB document. This implements `Register`, the read and
//! compare-and-set interface on which `leasehold_register` builds locks.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::Key;
use leasehold_register::{Listed, Loaded, Profile, Register, ServerTime, Stored, Swapped, Value};
use leasehold_store::credentials::CredentialsProvider;
use leasehold_store::failure::Failure;
use leasehold_store::property::{Properties, Property};
use leasehold_store::{ErrorKind, random};

use crate::config::Config;
use crate::wire::{Bson, COLLECTION, Concern, DateTime, Document, Wire, doc};

pub(crate) const PROPERTIES: Properties = Properties::of(&[
    Property::Processes,
    Property::Machines,
    Property::Line,
    Property::Counting,
    Property::Records,
    Property::SurvivesCrash,
    Property::SurvivesPowerLoss,
    Property::SurvivesMemberLoss,
    Property::SurvivesFailover,
    Property::FencesSurviveCrash,
    Property::FencesSurviveFailover,
]);

/// The collection that stores the locks, and the backend of [`Mongodb`](crate::Mongodb).
pub struct Collection {
    pub(crate) wire: Wire,
    has_index: AtomicBool,
}

impl Collection {
    /// Creates a handle to the collection in `url`, without connecting to the server.
    ///
    /// No I/O happens until the collection is used.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::Invalid`] if the URL is invalid.
    pub fn new(url: &str) -> leasehold_store::Result<Self> {
        Config::parse(url).map(Self::of)
    }

    /// Like [`Collection::new`], but gets the credentials from `provider` instead of the URL.
    pub(crate) fn with_credentials(
        url: &str,
        provider: &CredentialsProvider,
    ) -> leasehold_store::Result<Self> {
        Config::parse_with(url, Some(provider)).map(Self::of)
    }

    fn of(config: Config) -> Self {
        Self { wire: Wire::new(config), has_index: false.into() }
    }

    /// Each returned document includes the server's time.
    async fn find(&self, filter: Document) -> Result<Vec<Document>, Failure> {
        let fields = doc! { "version": 1, "value": 1, "now": "$$NOW" };
        let command = doc! { "find": COLLECTION, "filter": filter, "projection": fields };
        self.wire.find(command, Concern::Latest).await
    }

    /// Runs a `findAndModify`, and returns the matched document's last write time.
    async fn modify(&self, query: Document, how: Document) -> Result<Option<ServerTime>, Failure> {
        let mut command =
            doc! { "findAndModify": COLLECTION, "query": query, "fields": { "written": 1 } };
        command.extend(how);
        let response = self.wire.write(command).await?;
        let found = response.as_ref().and_then(|response| response.get_document("value").ok());
        found.map(|found| time(found, "written").map_err(Failure::outcome_unknown)).transpose()
    }
}

#[async_trait]
impl Register for Collection {
    /// 128 random bits in hexadecimal.
    type Version = String;

    fn profile(&self) -> Profile {
        let mut profile = Profile::new(PROPERTIES, Duration::from_millis(1));
        profile.skew = self.wire.config.skew;
        // Poll sparingly, because in a replica set each read writes a no-op entry to the oplog.
        profile.poll = Duration::from_millis(250);
        profile
    }

    async fn read(&self, key: &Key) -> Result<Loaded<String>, Failure> {
        match self.find(doc! { "_id": key.as_str() }).await?.pop() {
            Some(found) if key_in(&found).as_ref() == Some(key) => loaded(&found),
            Some(_) => {
                let detail = "the collection leasehold_locks has a collation, which treats \
                              different keys as equal. Drop the collection";
                Err(Failure::new(ErrorKind::Corrupt, detail))
            }
            None => {
                let hello = self.wire.query(doc! { "hello": 1 }).await?;
                Ok(Loaded { stored: None, time: time(&hello, "localTime")? })
            }
        }
    }

    async fn swap(
        &self,
        key: &Key,
        expected: Option<&String>,
        value: Value<'_>,
    ) -> Result<Swapped<String>, Failure> {
        let version = random::token().map_err(|error| {
            Failure::new(ErrorKind::Unavailable, "could not generate a version").because(error)
        })?;
        // If `expected` is `None`, an existing document does not match, and the upsert then fails
        // with a duplicate `_id`.
        let old = expected.map_or_else(|| doc! { "$exists": false }.into(), Bson::from);
        let query = doc! { "_id": key.as_str(), "version": old };
        let needed_until = date(value.needed_until.0);
        let update = doc! {
            "$set": { "version": &version, "value": value.text, "needed_until": needed_until },
            "$currentDate": { "written": true },
        };
        let how = doc! { "update": update, "upsert": expected.is_none(), "new": true };
        Ok(match self.modify(query, how).await? {
            Some(time) => Swapped::Written { version, time },
            None => Swapped::Conflict,
        })
    }

    async fn list(&self, prefix: &str) -> Result<Vec<Listed<String>>, Failure> {
        let skew = i64::try_from(self.wire.config.skew.as_millis()).unwrap_or(i64::MAX);
        // Filter on the server, because most documents have no claims or only expired ones.
        let in_use = doc! {
            "_id": with_prefix(prefix),
            "value": { "$not": { "$regex": r#""line":\[\]"# } },
            "$expr": { "$gte": ["$needed_until", { "$subtract": ["$$NOW", skew] }] },
        };
        let found = self.find(in_use).await?;
        // The store rereads a corrupt document, so that the error can name its key.
        let listed = |found| Some(Listed { key: key_in(found)?, loaded: loaded(found).ok() });
        Ok(found.iter().filter_map(listed).collect())
    }

    async fn list_all(&self, prefix: &str) -> Result<Vec<Key>, Failure> {
        let needed =
            doc! { "_id": with_prefix(prefix), "$expr": { "$gte": ["$needed_until", "$$NOW"] } };
        Ok(self.find(needed).await?.iter().filter_map(key_in).collect())
    }

    async fn idle(&self, before: u64, most: usize) -> Result<Vec<Key>, Failure> {
        if !self.has_index.swap(true, Ordering::Relaxed) {
            let index = doc! { "key": { "needed_until": 1 }, "name": "needed_until" };
            // Ignore errors, because the index only speeds up the query.
            let _ = self.wire.write(doc! { "createIndexes": COLLECTION, "indexes": [index] }).await;
        }
        let search = doc! {
            "find": COLLECTION,
            "filter": { "needed_until": { "$lt": date(before) } },
            "projection": { "_id": 1 },
            // Newest first, so that documents that cannot be deleted do not crowd out the others.
            "sort": { "needed_until": -1 },
            "limit": i64::try_from(most).unwrap_or(i64::MAX),
        };
        Ok(self.wire.find(search, Concern::Committed).await?.iter().filter_map(key_in).collect())
    }

    async fn delete(&self, key: &Key, expected: &String) -> Result<bool, Failure> {
        let query = doc! { "_id": key.as_str(), "version": expected };
        Ok(self.modify(query, doc! { "remove": true }).await?.is_some())
    }
}

fn with_prefix(prefix: &str) -> Document {
    let last = format!("{prefix}{}", char::MAX.to_string().repeat(Key::MAX_BYTES / 4));
    doc! { "$gte": prefix, "$lte": last }
}

impl fmt::Display for Collection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.wire.config.fmt(f)
    }
}

impl fmt::Debug for Collection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Collection({self})")
    }
}

/// Returns `None` for an `_id` that leasehold cannot have written.
fn key_in(found: &Document) -> Option<Key> {
    Key::new(found.get_str("_id").ok()?).ok()
}

fn loaded(found: &Document) -> Result<Loaded<String>, Failure> {
    let text = |field| found.get_str(field).map(str::to_owned).map_err(|_| corrupt_document());
    let stored = Stored { text: text("value")?, version: text("version")?, shown: None };
    Ok(Loaded { stored: Some(stored), time: time(found, "now")? })
}

fn time(found: &Document, field: &str) -> Result<ServerTime, Failure> {
    let millis = found.get_datetime(field).map_err(|_| corrupt_document())?.timestamp_millis();
    Ok(ServerTime(u64::try_from(millis).map_err(|_| corrupt_document())?.saturating_mul(1000)))
}

fn date(micros: u64) -> DateTime {
    DateTime::from_millis((micros / 1000).cast_signed())
}

fn corrupt_document() -> Failure {
    let detail = "its document in leasehold_locks was not written by leasehold. Delete the \
                  document";
    Failure::new(ErrorKind::Corrupt, detail)
}
