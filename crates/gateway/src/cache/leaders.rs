//! Finds the store's elections, and whether each has a leader.

use std::collections::BTreeMap;

use leasehold::{Client, Error, Gap, Key, Listing};

use crate::cache::reading::{is_election, read_within_budget};

/// If more keys than this are in use, only those with waiters are checked for an election, in
/// addition to the store's own list of elections.
const MAX_KEYS_TO_CHECK: usize = 1_000;

#[derive(Debug)]
pub(crate) struct Leaders {
    pub(crate) is_led: BTreeMap<Key, bool>,
    pub(crate) are_complete: bool,
    pub(crate) gaps: Vec<Gap>,
}

impl Leaders {
    pub(crate) async fn find(client: Client, in_use: Vec<Key>) -> leasehold::Result<Self> {
        let Listing { found: mut keys, gaps, .. } = client.office_list().await?;
        keys.extend(if in_use.len() > MAX_KEYS_TO_CHECK {
            client.store().awaited("").await?
        } else {
            in_use
        });
        let read = move |key: Key| {
            let client = client.clone();
            async move {
                if !is_election(client.store(), &key).await? {
                    return Ok((key, None));
                }
                let leader = client.election(key.clone())?.leader().await?;
                Ok::<_, Error>((key, Some(leader.is_some())))
            }
        };
        let (found, are_complete) = read_within_budget(keys, read).await?;
        let elections = found.into_iter().filter_map(|(key, is_led)| Some((key, is_led?)));
        Ok(Self { is_led: elections.collect(), are_complete, gaps })
    }
}
