//! The `Register` implementation for Kubernetes, with one Lease per key.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::Key;
use leasehold_register::{Listed, Loaded, Profile, Register, Swapped, Value};
use leasehold_store::error::Result;
use leasehold_store::failure::Failure;
use leasehold_store::property::{Properties, Property};
use leasehold_store::url;
use serde_json::Value as Json;

use crate::config::Config;
use crate::lease::{self, Lease, MICROS, NEEDED};
use crate::names;
use crate::wire::watch::Watches;
use crate::wire::{Answer, Verb, Wire, failure};

pub(crate) const PROPERTIES: Properties = Properties::of(&[
    Property::Processes,
    Property::Machines,
    Property::ForeignClients,
    Property::Line,
    Property::Wakes,
    Property::Counting,
    Property::Records,
    Property::SurvivesCrash,
    Property::SurvivesPowerLoss,
    Property::SurvivesMemberLoss,
    Property::SurvivesFailover,
    Property::FencesSurviveCrash,
    Property::FencesSurviveFailover,
]);

/// The `Date` header only has whole seconds.
const RESOLUTION: Duration = Duration::from_secs(1);
const PAGE: usize = 200;

/// The Leases in one namespace, and the backend of [`Kubernetes`](crate::Kubernetes).
pub struct Leases {
    pub(crate) wire: Arc<Wire>,
    watches: Watches,
}

impl Leases {
    /// Creates a handle to the namespace in `url`, without connecting to the cluster.
    ///
    /// No I/O happens until the handle is used.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::Invalid`](leasehold_store::ErrorKind::Invalid) if the URL is invalid.
    pub fn new(url: &str) -> Result<Self> {
        Ok(Self { wire: Arc::new(Wire::new(Config::parse(url)?)), watches: Watches::default() })
    }

    async fn page(&self, query: &str) -> Result<(Vec<Lease>, Answer), Failure> {
        let answer = self.wire.leases(Verb::List, query, None).await?;
        let mut answer = self.wire.accepted(Verb::List, answer).await?;
        let items = answer.body.get_mut("items").map(Json::take);
        let Some(Json::Array(items)) = items else { return Err(failure::no_lease()) };
        Ok((items.into_iter().filter_map(Lease::new).collect(), answer))
    }
}

#[async_trait]
impl Register for Leases {
    type Version = Lease;

    fn profile(&self) -> Profile {
        let mut profile = Profile::new(PROPERTIES, RESOLUTION);
        profile.min_ttl = Duration::from_secs(2);
        profile.skew = self.wire.config.skew;
        profile.watches = true;
        profile
    }

    async fn read(&self, key: &Key) -> Result<Loaded<Lease>, Failure> {
        let answer = self.wire.leases(Verb::Get, &path(key), None).await?;
        if answer.is_missing() {
            return Ok(Loaded { stored: None, time: answer.time()? });
        }
        let answer = self.wire.accepted(Verb::Get, answer).await?;
        let time = answer.time()?;
        let lease = Lease::new(answer.body).ok_or_else(failure::no_lease)?;
        Ok(Loaded { stored: Some(lease.into_stored()), time })
    }

    async fn swap(
        &self,
        key: &Key,
        expected: Option<&Lease>,
        value: Value<'_>,
    ) -> Result<Swapped<Lease>, Failure> {
        let (verb, rest) = match expected {
            Some(_) => (Verb::Update, path(key)),
            None => (Verb::Create, String::new()),
        };
        let body = lease::written(key, expected, &value);
        let answer = self.wire.leases(verb, &rest, Some(&body)).await?;
        if answer.is_conflict() {
            return Ok(Swapped::Conflict);
        }
        let answer = self.wire.accepted(verb, answer).await?;
        let time = answer.time().map_err(Failure::outcome_unknown)?;
        let version = Lease::new(answer.body).ok_or_else(failure::no_lease)?;
        Ok(Swapped::Written { version, time })
    }

    async fn list(&self, prefix: &str) -> Result<Vec<Listed<Lease>>, Failure> {
        let (mut listed, mut next) = (Vec::new(), String::new());
        loop {
            let (leases, answer) = self.page(&format!("?limit={PAGE}&continue={next}")).await?;
            let time = answer.time()?;
            // Later pages show the Leases as of the first page.
            let is_fresh = next.is_empty();
            listed.extend(leases.into_iter().filter_map(|lease| {
                let key = lease.key().filter(|key| key.as_str().starts_with(prefix))?;
                let loaded = is_fresh.then(|| Loaded { stored: Some(lease.into_stored()), time });
                Some(Listed { key, loaded })
            }));
            next = url::encode(answer.body["metadata"]["continue"].as_str().unwrap_or_default());
            if next.is_empty() {
                return Ok(listed);
            }
        }
    }

    async fn list_all(&self, prefix: &str) -> Result<Vec<Key>, Failure> {
        Ok(self.list(prefix).await?.into_iter().map(|listed| listed.key).collect())
    }

    async fn changed(&self, key: &Key, seen: &Lease) -> Result<(), Failure> {
        let Some(seen) = seen.revision() else { return std::future::pending().await };
        self.watches.changed(&self.wire, &names::of(key), seen).await
    }

    async fn idle(&self, before: u64, most: usize) -> Result<Vec<Key>, Failure> {
        let selector = url::encode(&format!("{NEEDED}<{}", before / MICROS));
        let (leases, _) = self.page(&format!("?limit={most}&labelSelector={selector}")).await?;
        Ok(leases.iter().filter_map(Lease::key).take(most).collect())
    }

    async fn delete(&self, key: &Key, expected: &Lease) -> Result<bool, Failure> {
        let body = expected.deletion();
        let answer = self.wire.leases(Verb::Delete, &path(key), Some(&body)).await?;
        if answer.is_conflict() {
            return Ok(false);
        }
        self.wire.accepted(Verb::Delete, answer).await.map(|_| true)
    }
}

fn path(key: &Key) -> String {
    format!("/{}", names::of(key))
}

impl fmt::Debug for Leases {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Leases({self})")
    }
}

impl fmt::Display for Leases {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.wire.config)
    }
}
