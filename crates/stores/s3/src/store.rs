//! Stores each key's lock state in one object. This implements `Register`, the read and
//! compare-and-set interface on which `leasehold_register` builds locks.

use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::Key;
use leasehold_register::{
    Listed, Loaded, Profile, Register, Swapped, Value, key_of, may_have_claims,
};
use leasehold_store::ErrorKind;
use leasehold_store::failure::Failure;

use crate::conditions::UPGRADE_ADVICE;
use crate::config::Cloud;
use crate::names::{self, ParsedName};
use crate::wire::Version;
use crate::{Bucket, PROPERTIES};

/// Google Cloud Storage and R2 return 429 for more frequent writes to one object.
pub(crate) const WRITE_INTERVAL: Duration = Duration::from_secs(1);
/// Listings skip objects that were last written longer ago than this. Only a freeze, with which an
/// operator blocks a key, lasts longer.
pub(crate) const MAX_LISTED_AGE: Duration = Duration::from_hours(25);

impl Bucket {
    async fn list_within(
        &self,
        prefix: &str,
        age: Duration,
    ) -> Result<Vec<Listed<Version>>, Failure> {
        let mut found = Vec::new();
        for (name, size) in self.0.list(&names::head(prefix), age).await? {
            let listed = self.listed(&name, size).await?;
            found.extend(listed.filter(|listed| listed.key.as_str().starts_with(prefix)));
        }
        Ok(found)
    }

    /// Reads the object to find the key if its name is truncated.
    async fn listed(&self, name: &str, size: u64) -> Result<Option<Listed<Version>>, Failure> {
        Ok(match names::read(name) {
            ParsedName::Key(key) => {
                may_have_claims(&key, size).then_some(Listed { key, loaded: None })
            }
            ParsedName::Shortened => {
                let loaded = self.0.get(name).await?;
                let key = loaded.stored.as_ref().and_then(|stored| key_of(&stored.text));
                key.map(|key| Listed { key, loaded: Some(loaded) })
            }
            ParsedName::Other => None,
        })
    }
}

#[async_trait]
impl Register for Bucket {
    type Version = Version;

    fn profile(&self) -> Profile {
        let mut profile = Profile::new(PROPERTIES, Duration::from_secs(1));
        profile.skew = self.0.config.skew;
        if self.0.is_rate_limited() {
            profile.write_interval = WRITE_INTERVAL;
        }
        // All claims on a key share one write per second.
        if self.0.config.cloud == Cloud::Google {
            (profile.min_ttl, profile.longest_line) = (Duration::from_secs(15), 4);
        }
        profile
    }

    async fn prepare(&self) -> Result<(), Failure> {
        let Some(fault) = self.1.find_ignored_condition(&self.0).await? else { return Ok(()) };
        let detail = format!(
            "the service ignores write conditions, so two clients could hold a lock: it {fault}. \
             {UPGRADE_ADVICE}"
        );
        Err(Failure::new(ErrorKind::Unsupported, detail))
    }

    async fn read(&self, key: &Key) -> Result<Loaded<Version>, Failure> {
        self.0.get(&names::of(key)).await
    }

    async fn swap(
        &self,
        key: &Key,
        expected: Option<&Version>,
        value: Value<'_>,
    ) -> Result<Swapped<Version>, Failure> {
        self.1.put(&self.0, &names::of(key), expected, value.text).await
    }

    async fn list(&self, prefix: &str) -> Result<Vec<Listed<Version>>, Failure> {
        self.list_within(prefix, MAX_LISTED_AGE).await
    }

    async fn list_any_age(&self, prefix: &str) -> Result<Vec<Listed<Version>>, Failure> {
        self.list_within(prefix, Duration::MAX).await
    }

    async fn list_all(&self, prefix: &str) -> Result<Vec<Key>, Failure> {
        let mut found = Vec::new();
        for (name, _) in self.0.list(&names::head(prefix), Duration::MAX).await? {
            let key = self.listed(&name, u64::MAX).await?.map(|listed| listed.key);
            found.extend(key.filter(|key| key.as_str().starts_with(prefix)));
        }
        Ok(found)
    }
}
