//! Reads all of a store's records for a transfer. Each is classified by its role and by its
//! *fleet*, which is the group of clients that share a key prefix.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use leasehold_core::{Key, Moment, Record, Version};
use leasehold_store::error::Result;
use leasehold_store::property::Property;
use serde_json::Value;

use crate::client::Client;
use crate::clock;
use crate::recorder::stored;
use crate::records::{
    self, DEPARTURE, EXPERIENCE_OF, HISTORY_OF, MAX_CONCURRENT_READS, NEWEST_OF, PAUSE_OF,
    REQUEST_OF, WAITER_OF,
};
use crate::session::Handle;
use crate::stores::Shards;
use crate::stores::gate::{CLOSED, Closed};

/// A store lists this key under every prefix that has a fencing token offset.
const FENCE_OFFSET_KEY: &str = "leasehold:fences";

const USER_RECORD_KINDS: [&str; 5] = ["job", "idempotency", "election", "limiter", "slots"];

/// The formats that `summaries` can merge.
const SUMMARY_FORMATS: [&str; 9] = [
    "actions/1",
    "jobs/1",
    "offices/1",
    "list-page/1",
    "list-directory/1",
    "experiences/1",
    "incidents/1",
    "watched/1",
    "budget/1",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// Decides whether work runs.
    Work,
    /// Informational only.
    Report,
    /// Covers many keys on its shard, like a list.
    Summary,
    /// Specific to its store, and never moved.
    Local,
}

#[derive(Clone)]
pub(super) struct Entry {
    pub(super) shard: usize,
    pub(super) key: Key,
    pub(super) value: Arc<[u8]>,
    pub(super) version: Option<Version>,
    pub(super) until: Moment,
    pub(super) has_clock: bool,
    /// The primitive that wrote the record, such as `job`.
    pub(super) kind: String,
    pub(super) role: Role,
    /// The length of the fleet's prefix in `key`. It is only known for internal records, because
    /// nothing marks where the prefix ends in a user's key.
    prefix_len: Option<usize>,
}

impl Entry {
    pub(super) fn new(shard: usize, key: Key, value: Arc<[u8]>, until: Moment) -> Self {
        let body: Value = serde_json::from_slice(&value).unwrap_or_default();
        let format = body["leasehold"].as_str().unwrap_or("unknown");
        let (kind, text) = (format.split('/').next().unwrap_or_default().to_owned(), key.as_str());
        let (is_of_user, is_summary) =
            (USER_RECORD_KINDS.contains(&&*kind), SUMMARY_FORMATS.contains(&format));
        let is_own =
            |name: &str| records::is_internal(name) || (is_summary && name == "leasehold.jobs");
        let mut starts = text.match_indices("leasehold").map(|(at, _)| at);
        let prefix_len = starts.find(|at| !is_of_user && is_own(&text[*at..]));
        let role = match prefix_len.map(|at| &text[at..]) {
            None if is_of_user || !text.starts_with("leasehold:") => Role::Work,
            Some(name) if name.starts_with(PAUSE_OF) || name.starts_with(NEWEST_OF) => Role::Work,
            Some(name) if name.starts_with(WAITER_OF) || [DEPARTURE, CLOSED].contains(&name) => {
                Role::Local
            }
            Some(name) if name.starts_with(REQUEST_OF) => Role::Local,
            Some(_) if text == Shards::LIST => Role::Local,
            Some(_) if is_summary => Role::Summary,
            _ => Role::Report,
        };
        Self { shard, key, value, version: None, until, has_clock: true, kind, role, prefix_len }
    }

    /// The fleet's prefix, if this is an internal record.
    pub(super) fn fleet(&self) -> Option<&str> {
        self.prefix_len.map(|len| &self.key.as_str()[..len])
    }

    /// Whether clients with this prefix see the record.
    pub(super) fn is_under(&self, prefix: &str) -> bool {
        self.fleet().unwrap_or(self.key.as_str()).starts_with(prefix)
    }

    pub(super) fn body(&self) -> Value {
        serde_json::from_slice(&self.value).unwrap_or_default()
    }

    /// The fencing token in a job or idempotency record.
    pub(super) fn fence(&self) -> Option<u64> {
        self.body()["fence"].as_u64()
    }

    pub(super) fn left(&self) -> Duration {
        self.until.since(clock::now())
    }
}

#[derive(Default)]
pub(super) struct Inventory {
    pub(super) entries: Vec<Entry>,
    pub(super) offsets: BTreeSet<String>,
}

impl Inventory {
    /// Reads each shard separately, because a record's name does not always determine its shard.
    pub(super) async fn read(client: &Client) -> Result<Self> {
        let mut all = Self::default();
        if !client.store().guarantees().has(Property::Records) {
            return Ok(all);
        }
        for (shard, handle) in client.handles().iter().enumerate() {
            let listed: BTreeMap<_, _> = handle.store().records("").await?.into_iter().collect();
            let offsets =
                listed.keys().filter_map(|key| key.as_str().strip_suffix(FENCE_OFFSET_KEY));
            all.offsets.extend(offsets.map(str::to_owned));
            let now = clock::now();
            let reading = stream::iter(listed)
                .map(|(key, left)| entry(handle, shard, key, now + left.min(Record::MAX_KEEP)));
            let found: Vec<_> = reading.buffered(MAX_CONCURRENT_READS).try_collect().await?;
            all.entries.extend(found.into_iter().flatten());
        }
        Ok(all)
    }

    /// The prefixes of the other fleets that are known to use this store, relative to its URL's
    /// prefix.
    pub(super) fn fleets(&self) -> impl Iterator<Item = &str> {
        let of_records = self.entries.iter().filter_map(Entry::fleet);
        of_records.chain(self.offsets.iter().map(String::as_str)).filter(|it| !it.is_empty())
    }

    /// The record that closes this store to clients with this layout.
    pub(super) fn closure(&self, layout: &[String]) -> Option<Closed> {
        let records = self.entries.iter().filter(|it| it.key.as_str() == CLOSED);
        let mut closures =
            records.filter_map(|it| serde_json::from_slice::<Closed>(&it.value).ok());
        closures.find(|it| it.excludes(layout))
    }

    /// The departure record of each shard that the fleet has left.
    pub(super) fn departures(&self) -> BTreeMap<usize, &Entry> {
        let marks = self.entries.iter().filter(|it| it.key.as_str() == DEPARTURE);
        marks.map(|it| (it.shard, it)).collect()
    }
}

async fn entry(handle: &Handle, shard: usize, key: Key, until: Moment) -> Result<Option<Entry>> {
    let reading = records::reading(handle, &key).await?;
    let written = reading.written.filter(|it| !it.value.is_empty());
    Ok(written.map(|it| Entry {
        version: Some(it.version),
        has_clock: reading.at.is_some(),
        ..Entry::new(shard, key, it.value, until)
    }))
}

/// Finds a record's shard, which is that of the key it describes.
pub(super) struct Router {
    /// Long keys, by the truncated form used in history and pause record names.
    long_keys: BTreeMap<Key, Key>,
}

impl Router {
    pub(super) fn new<'a>(entries: impl Iterator<Item = &'a Entry>) -> Self {
        let long = entries.filter(|it| it.key.as_str().len() > stored::MAX_KEY_BYTES_IN_NAME);
        let keys = long.filter_map(|it| subject(&it.key, [NEWEST_OF, EXPERIENCE_OF]));
        Self {
            long_keys: keys.filter_map(|key| Some((stored::name_under("", &key)?, key))).collect(),
        }
    }

    /// A record whose key is unknown belongs on every shard.
    pub(super) fn belongs(&self, entry: &Entry, client: &Client, shard: usize) -> bool {
        let key = match subject(&entry.key, [HISTORY_OF, PAUSE_OF]) {
            Some(key) if key == entry.key => subject(&key, [NEWEST_OF, EXPERIENCE_OF]),
            Some(key) if key.as_str().len() > stored::MAX_KEY_BYTES_IN_NAME => {
                self.long_keys.get(&key).cloned()
            }
            key => key,
        };
        key.is_none_or(|key| client.store().shard_of(&key) == shard)
    }
}

fn subject(name: &Key, prefixes: [&str; 2]) -> Option<Key> {
    let rest = prefixes.iter().find_map(|prefix| name.as_str().strip_prefix(prefix));
    Key::new(rest.unwrap_or(name.as_str())).ok()
}
