//! How the renewals of a lock went and how long its holds lasted, for advice on its TTL.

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
    /// The experience of the holders of `key`, for [advice on the TTL](Experience::advice). Clients
    /// with a [history](crate::ClientBuilder::history), such as the program `leasehold`, collect it
    /// from their holds of ten seconds or more. Empty if nobody did, and for a store that keeps no
    /// records.
    ///
    /// Cancel safe: it only reads.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`](crate::ErrorKind::Invalid) if `key` is not a valid key, and if the
    /// store cannot be reached or refuses.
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

    /// The locks with a [`Client::experience`] whose keys begin with `prefix`, in order. The list
    /// has room for some hundred keys. If it is full, the keys that came first leave it until their
    /// next hold.
    ///
    /// Cancel safe: it only reads.
    ///
    /// # Errors
    ///
    /// If the store cannot be reached or refuses.
    pub async fn experiences(&self, prefix: &str) -> Result<Vec<(Key, Experience)>> {
        let Some((handle, list)) = self.experienced() else { return Ok(Vec::new()) };
        let (listed, _) = records::read::<ExperiencedKeys>(handle, &list, LIST_KIND).await?;
        let keys = listed.unwrap_or_default().keys;
        let mut found = records::read_listed(keys, prefix, |key| self.experience(key)).await?;
        // The record of a lock expires before the list does.
        found.retain(|(_, seen)| seen.holds > 0);
        Ok(found)
    }

    /// Adds a hold of `key` to its [`Client::experience`], and with it all renewals of this client
    /// since the last call. `held` is how long the hold lasted. This costs two reads and a write,
    /// so leave out short holds, whose leases were hardly renewed. A client with a
    /// [history](crate::ClientBuilder::history) does this by itself.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future may lose the delays of these renewals.
    ///
    /// # Errors
    ///
    /// As for [`Client::experience`]. If others write at the same time, the hold may not be added.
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
        let new = statistics::of_a_hold(handle, held);
        statistics::add(|key| &**self.handle_of(key), &key, &new, true).await
    }

    /// The key of the list, and its session. `None` for a store that keeps no records.
    fn experienced(&self) -> Option<(&Handle, Key)> {
        let list = Key::new(records::EXPERIENCES).ok()?;
        let handle: &Handle = self.handle_of(&list);
        handle.store().guarantees().has(Property::Records).then_some((handle, list))
    }
}

/// The key of the record. `None` if there is no such record.
fn name(handle: &Handle, key: &Key) -> Option<Key> {
    let keeps = handle.store().guarantees().has(Property::Records);
    statistics::name(key).filter(|_| keeps)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stores::Memory;

    /// Older versions did not note losses and recoveries.
    #[test]
    fn the_experience_of_an_older_version_can_be_read() {
        let old = r#"{"holds":2,"held_ms":9,"lengths":[2],"delays":[1],"ttl_ms":null}"#;
        let seen = Experience::from(serde_json::from_str::<StoredExperience>(old).unwrap());
        assert_eq!((seen.holds, seen.losses, seen.recoveries), (2, 0, 0));
    }

    #[tokio::test]
    async fn a_full_list_drops_the_keys_that_came_first() {
        let client = Client::builder().store(Memory::new()).build().unwrap();
        let key = |number: usize| format!("{number:0400}");
        // The list has room for 40 keys of this length.
        for number in 0..50 {
            client.remember(key(number), Duration::from_mins(1)).await.unwrap();
        }
        let listed = client.experiences("").await.unwrap();
        let first = 50 - listed.len();
        assert!((10..20).contains(&first), "{first}");
        assert!(listed.iter().zip(first..).all(|((listed, _), came)| listed.as_str() == key(came)));
        assert_eq!(client.experiences(&key(49)).await.unwrap().len(), 1);
    }
}
