//! Reads and records a lock's renewal delays and hold times, which are used to recommend a TTL.

use std::fmt;
use std::time::Duration;

use leasehold_core::Key;
use leasehold_core::advice::Experience;
use leasehold_store::error::Result;
use leasehold_store::property::Property;

use crate::client::Client;
use crate::recorder::statistics::{self, ExperiencedKeys, KIND, LIST_KIND, StoredExperience};
use crate::records;
use crate::session::Handle;

impl Client {
    /// Returns the statistics for `key` that [TTL advice](Experience::advice) is based on.
    ///
    /// Clients with [history](crate::ClientBuilder::history) enabled, such as the CLI, collect them
    /// from holds of at least ten seconds. The result is empty if there are none, or if the store
    /// keeps no records. This only reads, so it is cancel safe.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::Invalid`](crate::ErrorKind::Invalid) for an invalid key, or the store's
    /// error if the request fails.
    pub async fn experience(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
    ) -> Result<Experience> {
        let key = self.key(key)?;
        let handle = self.handle_of(&key);
        let Some(name) = name(handle, &key) else { return Ok(Experience::default()) };
        let (kept, _) = records::read::<StoredExperience>(handle, &name, KIND).await?;
        Ok(kept.map(Experience::from).unwrap_or_default())
    }

    /// Returns the [statistics](Client::experience) of all locks whose keys start with `prefix`, in
    /// order.
    ///
    /// The index fits a few hundred keys. When it is full, the oldest are dropped until their next
    /// hold. This only reads, so it is cancel safe.
    ///
    /// # Errors
    ///
    /// Fails if the store is unreachable or rejects the request.
    pub async fn experiences(&self, prefix: &str) -> Result<Vec<(Key, Experience)>> {
        let Some((handle, list)) = self.statistics_index() else { return Ok(Vec::new()) };
        let (listed, _) = records::read::<ExperiencedKeys>(handle, &list, LIST_KIND).await?;
        let keys = listed.unwrap_or_default().keys;
        let mut found = records::read_listed(keys, prefix, |key| self.experience(key)).await?;
        // A lock's record can expire before the index does.
        found.retain(|(_, seen)| seen.holds > 0);
        Ok(found)
    }

    /// Adds a hold that lasted for `held` to the [statistics](Client::experience) of `key`, along
    /// with all of this client's renewals since the last call.
    ///
    /// This costs two reads and a write, so skip short holds, which have few renewals. A client
    /// with [history](crate::ClientBuilder::history) enabled does this automatically.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future may lose those renewal delays.
    ///
    /// # Errors
    ///
    /// Same as [`Client::experience`]. Concurrent writes by other clients may cause the hold to be
    /// skipped.
    pub async fn remember(
        &self,
        key: impl TryInto<Key, Error: fmt::Display>,
        held: Duration,
    ) -> Result<()> {
        let key = self.key(key)?;
        let handle = self.handle_of(&key);
        if name(handle, &key).is_none() {
            return Ok(());
        }
        let new = statistics::for_hold(handle, held);
        statistics::add(|key| &**self.handle_of(key), &key, &new, true).await
    }

    fn statistics_index(&self) -> Option<(&Handle, Key)> {
        let list = Key::new(records::EXPERIENCES).ok()?;
        let handle: &Handle = self.handle_of(&list);
        handle.store().guarantees().has(Property::Records).then_some((handle, list))
    }
}

/// The name of the key's statistics record, or `None` if the store keeps no records or the name
/// would be too long.
fn name(handle: &Handle, key: &Key) -> Option<Key> {
    let keeps = handle.store().guarantees().has(Property::Records);
    statistics::name(key).filter(|_| keeps)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stores::Memory;

    /// Older releases did not record losses or recoveries.
    #[test]
    fn statistics_from_an_older_release_can_be_read() {
        let old = r#"{"holds":2,"held_ms":9,"lengths":[2],"delays":[1],"ttl_ms":null}"#;
        let seen = Experience::from(serde_json::from_str::<StoredExperience>(old).unwrap());
        assert_eq!((seen.holds, seen.losses, seen.recoveries), (2, 0, 0));
    }

    #[tokio::test]
    async fn a_full_index_drops_its_oldest_keys() {
        let client = Client::builder().store(Memory::new()).build().unwrap();
        let key = |number: usize| format!("{number:0400}");
        // The index fits 40 keys of this length.
        for number in 0..50 {
            client.remember(key(number), Duration::from_mins(1)).await.unwrap();
        }
        let listed = client.experiences("").await.unwrap();
        let first = 50 - listed.len();
        assert!((10..20).contains(&first), "{first}");
        assert!(
            listed.iter().zip(first..).all(|((listed, _), number)| listed.as_str() == key(number))
        );
        assert_eq!(client.experiences(&key(49)).await.unwrap().len(), 1);
    }
}
