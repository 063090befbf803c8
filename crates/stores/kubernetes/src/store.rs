//! Stores each key's lock state in one Kubernetes Lease. This implements `Register`, the read and
//! compare-and-set interface on which `leasehold_register` builds locks.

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
use crate::lease::{self, Lease, MICROS_PER_SEC, NEEDED_UNTIL_LABEL};
use crate::names;
use crate::wire::watch::Watches;
use crate::wire::{ApiResponse, Verb, Wire, failure};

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
const CLOCK_RESOLUTION: Duration = Duration::from_secs(1);
const PAGE_SIZE: usize = 200;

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

    async fn page(&self, query: &str) -> Result<(Vec<Lease>, ApiResponse), Failure> {
        let response = self.wire.leases(Verb::List, query, None).await?;
        let mut response = self.wire.error_for_status(Verb::List, response).await?;
        let items = response.body.get_mut("items").map(Json::take);
        let Some(Json::Array(items)) = items else { return Err(failure::not_a_lease()) };
        Ok((items.into_iter().filter_map(Lease::new).collect(), response))
    }
}

#[async_trait]
impl Register for Leases {
    type Version = Lease;

    fn profile(&self) -> Profile {
        let mut profile = Profile::new(PROPERTIES, CLOCK_RESOLUTION);
        profile.min_ttl = Duration::from_secs(2);
        profile.skew = self.wire.config.skew;
        profile.watches = true;
        profile
    }

    async fn read(&self, key: &Key) -> Result<Loaded<Lease>, Failure> {
        let response = self.wire.leases(Verb::Get, &path(key), None).await?;
        if response.is_missing() {
            return Ok(Loaded { stored: None, time: response.time()? });
        }
        let response = self.wire.error_for_status(Verb::Get, response).await?;
        let time = response.time()?;
        let lease = Lease::new(response.body).ok_or_else(failure::not_a_lease)?;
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
        let body = lease::write_body(key, expected, &value);
        let response = self.wire.leases(verb, &rest, Some(&body)).await?;
        if response.is_conflict() {
            return Ok(Swapped::Conflict);
        }
        let response = self.wire.error_for_status(verb, response).await?;
        let time = response.time().map_err(Failure::outcome_unknown)?;
        let version = Lease::new(response.body).ok_or_else(failure::not_a_lease)?;
        Ok(Swapped::Written { version, time })
    }

    async fn list(&self, prefix: &str) -> Result<Vec<Listed<Lease>>, Failure> {
        let (mut listed, mut next) = (Vec::new(), String::new());
        loop {
            let (leases, response) =
                self.page(&format!("?limit={PAGE_SIZE}&continue={next}")).await?;
            let time = response.time()?;
            // Later pages show the Leases as of the first page, so the store must reread those.
            let is_fresh = next.is_empty();
            listed.extend(leases.into_iter().filter_map(|lease| {
                let key = lease.key().filter(|key| key.as_str().starts_with(prefix))?;
                let loaded = is_fresh.then(|| Loaded { stored: Some(lease.into_stored()), time });
                Some(Listed { key, loaded })
            }));
            next = url::encode(response.body["metadata"]["continue"].as_str().unwrap_or_default());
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
        let selector = url::encode(&format!("{NEEDED_UNTIL_LABEL}<{}", before / MICROS_PER_SEC));
        let (leases, _) = self.page(&format!("?limit={most}&labelSelector={selector}")).await?;
        Ok(leases.iter().filter_map(Lease::key).take(most).collect())
    }

    async fn delete(&self, key: &Key, expected: &Lease) -> Result<bool, Failure> {
        let body = expected.delete_body();
        let response = self.wire.leases(Verb::Delete, &path(key), Some(&body)).await?;
        if response.is_conflict() {
            return Ok(false);
        }
        self.wire.error_for_status(Verb::Delete, response).await.map(|_| true)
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
