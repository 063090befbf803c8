//! A bucket as a register: one object for each key, and conditional writes.

use std::time::Duration;

use async_trait::async_trait;
use futures::future::try_join3;
use leasehold_core::Key;
use leasehold_register::{Listed, Loaded, Profile, Register, Swapped, Value, key_of};
use leasehold_store::failure::Failure;
use leasehold_store::{ErrorKind, random};

use crate::config::Cloud;
use crate::names::{self, Named};
use crate::wire::Version;
use crate::{Bucket, PROPERTIES};

/// The object on which the conditions are tried. No key has this name.
pub(crate) const PROBE: &str = "leasehold.probe";
/// Older objects have no claims.
pub(crate) const LISTED_FOR: Duration = Duration::from_hours(25);

impl Bucket {
    /// Sends three writes whose conditions are false if the object of the probe exists. Returns the
    /// first condition that the service has ignored.
    pub(crate) async fn ignored_condition(&self) -> Result<Option<&'static str>, Failure> {
        let wire = &self.0;
        let wrong = wire.impossible_version();
        // A faulty service creates this object, so the next probe needs another name.
        let missing = format!("{PROBE}.{:016x}", random::seed());
        // The first creation in a bucket rightly succeeds.
        for _ in 0..2 {
            let answers = try_join3(
                wire.put(PROBE, None, "{}"),
                wire.put(PROBE, Some(&wrong), "{}"),
                wire.put(&missing, Some(&wrong), "{}"),
            );
            match answers.await? {
                (_, Swapped::Written { .. }, _) => {
                    return Ok(Some("replaced an object that had another version (If-Match)"));
                }
                (.., Swapped::Written { .. }) => {
                    return Ok(Some("created an object that had to exist (If-Match)"));
                }
                (Swapped::Conflict, ..) => return Ok(None),
                _ => {}
            }
        }
        Ok(Some("replaced an object that had to be missing (If-None-Match)"))
    }

    /// The key of a shortened name is in its object.
    async fn listed(&self, name: &str) -> Result<Option<Listed<Version>>, Failure> {
        Ok(match names::read(name) {
            Named::Key(key) => Some(Listed { key, loaded: None }),
            Named::Shortened => {
                let loaded = self.0.get(name).await?;
                let key = loaded.stored.as_ref().and_then(|stored| key_of(&stored.text));
                key.map(|key| Listed { key, loaded: Some(loaded) })
            }
            Named::Other => None,
        })
    }
}

#[async_trait]
impl Register for Bucket {
    type Version = Version;

    fn profile(&self) -> Profile {
        let mut profile = Profile::new(PROPERTIES, Duration::from_secs(1));
        profile.skew = self.0.config.skew;
        // An object there takes one write a second, which all claims of a key have to share.
        if self.0.config.cloud == Cloud::Google {
            (profile.min_ttl, profile.longest_line) = (Duration::from_secs(15), 4);
        }
        profile
    }

    async fn prepare(&self) -> Result<(), Failure> {
        let Some(fault) = self.ignored_condition().await? else { return Ok(()) };
        let detail = format!(
            "the service ignores the conditions of writes, so two clients could hold a lock: it \
             {fault}; upgrade it or use another store (for Google Cloud Storage, use gs://)"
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
        self.0.put(&names::of(key), expected, value.text).await
    }

    async fn list(&self, prefix: &str) -> Result<Vec<Listed<Version>>, Failure> {
        let mut found = Vec::new();
        for name in self.0.list(&names::head(prefix), LISTED_FOR).await? {
            let listed = self.listed(&name).await?;
            found.extend(listed.filter(|listed| listed.key.as_str().starts_with(prefix)));
        }
        Ok(found)
    }
}
