//! A record that lists keys. No store can list its records, so the jobs and the offices have such a
//! list each.

use std::collections::BTreeSet;
use std::sync::Arc;

use leasehold_core::{Key, Record};
use serde::{Deserialize, Serialize};
use tokio::task::JoinHandle;

use crate::error::{Error, ErrorKind, Result};
use crate::records;
use crate::session::Handle;

/// A list in the store.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KeyList {
    /// The key of its record.
    pub(crate) key: &'static str,
    /// The kind of its record.
    pub(crate) kind: &'static str,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct ListedKeys {
    keys: BTreeSet<String>,
}

impl KeyList {
    pub(crate) const JOBS: Self = Self { key: records::JOBS, kind: "jobs/1" };
    pub(crate) const OFFICES: Self = Self { key: records::OFFICES, kind: "offices/1" };

    /// Adds a key in a task of its own, so that a slow list takes no time from the lease of a hold.
    /// The holder of a key that cannot be listed goes on all the same.
    pub(crate) fn enter(self, handle: &Arc<Handle>, key: &Key) -> JoinHandle<()> {
        let (handle, key) = (Arc::clone(handle), key.clone());
        tokio::spawn(async move {
            let (limit, list) = (handle.settings().timing.ttl(), self.key);
            let adding = self.change(&handle, &key, |keys| keys.insert(key.to_string()));
            match tokio::time::timeout(limit, adding).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) if error.is_transient() || self.may_be_denied(&error) => {
                    tracing::debug!(%error, ?key, list, "the key was not listed");
                }
                Ok(Err(error)) => {
                    tracing::warn!(%error, ?key, list, "the key is missing in a list");
                }
                Err(_) => tracing::debug!(?key, list, ?limit, "the key was not listed in time"),
            }
        })
    }

    /// The list of offices belongs to the history, and a leader needs no right to that.
    fn may_be_denied(self, error: &Error) -> bool {
        self.key == records::OFFICES && error.kind() == ErrorKind::Denied
    }

    pub(crate) async fn remove(self, handle: &Handle, key: &Key) -> Result<()> {
        self.change(handle, key, |keys| keys.remove(key.as_str())).await
    }

    /// Changes the list. `change` returns `false` if there is nothing to do.
    async fn change(
        self,
        handle: &Handle,
        key: &Key,
        change: impl Fn(&mut BTreeSet<String>) -> bool,
    ) -> Result<()> {
        let Ok(name) = Key::new(self.key) else { return Ok(()) };
        let changing = records::change(handle, &name, self.kind, |listed: Option<ListedKeys>| {
            let mut listed = listed.unwrap_or_default();
            if !change(&mut listed.keys) {
                return None;
            }
            let record = records::record(self.kind, &listed, Record::MAX_KEEP);
            if record.is_none() {
                tracing::warn!(
                    ?key,
                    list = self.key,
                    "a list is full; this key will not be listed"
                );
            }
            record
        });
        // If other clients were faster each time, the next holder tries again.
        changing.await.map(drop)
    }

    pub(crate) async fn keys(self, handle: &Handle) -> Result<BTreeSet<String>> {
        let Ok(name) = Key::new(self.key) else { return Ok(BTreeSet::new()) };
        let (listed, _) = records::read::<ListedKeys>(handle, &name, self.kind).await?;
        Ok(listed.unwrap_or_default().keys)
    }
}

/// The result of a request for a list that is not essential. A user may have no right to it, or
/// keep something else under its key.
pub(crate) fn or_nothing<T: Default>(result: Result<T>) -> Result<T> {
    result.or_else(|error| match error.kind() {
        ErrorKind::Invalid | ErrorKind::Corrupt | ErrorKind::Denied => Ok(T::default()),
        _ => Err(error),
    })
}
