//! The list of stores that keys are sharded across. Every shard keeps a copy, and a client with a
//! different list gets an error.
//!
//! Otherwise it would look for a key on a different shard, so two clients could hold it.

use std::sync::Arc;
use std::time::Duration;

use futures::future::try_join_all;
use leasehold_core::{Key, Moment, Provided, Reading, Record, Version};
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::store::Store;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::clock;

const NAME: &str = super::Shards::LIST;
const KIND: &str = "shards/1";
const ATTEMPT: &str = "verify the shard list";

/// How often a client rereads the list, to detect resharding.
const RECHECK_INTERVAL: Duration = Duration::from_mins(1);

const MAX_CAS_ATTEMPTS: usize = 8;

#[derive(Serialize, Deserialize)]
struct ShardList {
    leasehold: String,
    shards: Vec<String>,
    /// Whether every listed shard had this list. Until then it is not binding, because a competing
    /// list may have reached some shards first.
    agreed: bool,
}

pub(super) struct Shard {
    pub(super) store: Arc<dyn Store>,
    /// The sorted names of all shards. It is empty while resharding, which must ignore the lists.
    pub(super) list: Arc<[String]>,
    /// All shards, sorted by name.
    all: Arc<[Arc<dyn Store>]>,
    /// When the lists last matched.
    agreed: Mutex<Option<Moment>>,
}

impl Shard {
    pub(super) fn new(
        store: Arc<dyn Store>,
        list: &Arc<[String]>,
        all: &Arc<[Arc<dyn Store>]>,
    ) -> Self {
        Self { store, list: Arc::clone(list), all: Arc::clone(all), agreed: Mutex::default() }
    }

    pub(super) fn unchecked(store: Arc<dyn Store>) -> Self {
        Self::new(store, &Arc::default(), &Arc::default())
    }

    /// Returns the store, or fails if it has a different list. Requests that start or read
    /// something need this check, but requests for existing claims do not.
    pub(super) async fn agreed(&self) -> Result<&Arc<dyn Store>> {
        self.agreed_at(clock::now()).await
    }

    async fn agreed_at(&self, now: Moment) -> Result<&Arc<dyn Store>> {
        let last = *self.agreed.lock();
        if !self.list.is_empty() && last.is_none_or(|at| now.since(at) >= RECHECK_INTERVAL) {
            self.compare().await?;
            *self.agreed.lock() = Some(now);
        }
        Ok(&self.store)
    }

    async fn compare(&self) -> Result<()> {
        if let (Some(known), _) = self.read(&self.store).await?
            && known.agreed
        {
            return self.is_ours(&known);
        }
        // This store has no binding list yet, so its URL may be wrong. Check every other store
        // before writing.
        for (known, _) in try_join_all(self.all.iter().map(|store| self.read(store))).await? {
            known.map_or(Ok(()), |known| self.is_ours(&known))?;
        }
        // Another client may be initializing an overlapping set of stores. At most one list reaches
        // all its stores, and only that list becomes binding.
        for agreed in [false, true] {
            for store in &*self.all {
                self.replace(store, agreed, |known| self.is_ours(known)).await?;
            }
        }
        Ok(())
    }

    fn is_ours(&self, known: &ShardList) -> Result<()> {
        if *known.shards == *self.list {
            return Ok(());
        }
        let detail = format!(
            "other clients shard their keys across {:?}, but this client uses {:?}. Use the same \
             stores, or switch all clients to the new ones with `leasehold reshard`",
            known.shards, self.list
        );
        Err(self.error(ErrorKind::Invalid, detail))
    }

    pub(super) async fn known(&self) -> Result<Option<Vec<String>>> {
        Ok(self.read(&self.store).await?.0.filter(|known| known.agreed).map(|known| known.shards))
    }

    pub(super) async fn adopt(&self) -> Result<()> {
        self.replace(&self.store, true, |_| Ok(())).await
    }

    /// Writes this client's list unless the store already has it. `may` can veto the replacement.
    async fn replace(
        &self,
        store: &Arc<dyn Store>,
        agreed: bool,
        may: impl Fn(&ShardList) -> Result<()>,
    ) -> Result<()> {
        for _ in 0..MAX_CAS_ATTEMPTS {
            let (known, version) = self.read(store).await?;
            if let Some(known) = known {
                may(&known)?;
                if *known.shards == *self.list && (known.agreed || !agreed) {
                    return Ok(());
                }
            }
            if self.write(store, version, agreed).await? {
                return Ok(());
            }
        }
        Err(self.error(ErrorKind::Unavailable, "other clients are changing it. Try again"))
    }

    async fn read(&self, store: &Arc<dyn Store>) -> Result<(Option<ShardList>, Option<Version>)> {
        let Reading { written, .. } = store.read(&self.key()?).await?;
        let Some(written) = written else { return Ok((None, None)) };
        match serde_json::from_slice::<ShardList>(&written.value) {
            Ok(kept) if kept.leasehold == KIND => Ok((Some(kept), Some(written.version))),
            _ => {
                let detail = format!(
                    "the record {NAME} is corrupt, or was written by a newer version of leasehold"
                );
                Err(self.error(ErrorKind::Corrupt, detail))
            }
        }
    }

    async fn write(
        &self,
        store: &Arc<dyn Store>,
        version: Option<Version>,
        agreed: bool,
    ) -> Result<bool> {
        let kept = ShardList { leasehold: KIND.to_owned(), shards: self.list.to_vec(), agreed };
        // Serializing strings cannot fail.
        let bytes = serde_json::to_vec(&kept).unwrap_or_default();
        let record = Record::new(&bytes, Record::MAX_KEEP)
            .map_err(|error| self.error(ErrorKind::Invalid, error.to_string()))?;
        store.write(&self.key()?, Provided::Unchanged(version), &record).await
    }

    fn key(&self) -> Result<Key> {
        Key::new(NAME).map_err(|error| self.error(ErrorKind::Invalid, error.to_string()))
    }

    fn error(&self, kind: ErrorKind, detail: impl Into<String>) -> Error {
        Error::new(kind, ATTEMPT, detail).at(&self.store)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stores::Memory;

    fn member(store: &Memory, list: &[&str]) -> Shard {
        member_of(store, &[store], list)
    }

    fn member_of(store: &Memory, all: &[&Memory], list: &[&str]) -> Shard {
        let list: Vec<String> = list.iter().map(ToString::to_string).collect();
        let shared = |store: &Memory| Arc::new(store.clone()) as Arc<dyn Store>;
        let all: Vec<_> = all.iter().map(|store| shared(store)).collect();
        Shard::new(shared(store), &Arc::from(list), &Arc::from(all))
    }

    /// Such a client would lock keys there that others hold on another shard.
    #[tokio::test]
    async fn a_list_with_an_unused_store_is_rejected() {
        let (used, unused) = (Memory::new(), Memory::new());
        member(&used, &["a", "b"]).agreed().await.unwrap();
        let wrong = member_of(&unused, &[&used, &unused], &["a", "c"]);
        for _ in 0..2 {
            let error = wrong.agreed().await.map(|_| ()).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
        }
    }

    #[tokio::test]
    async fn the_first_client_stores_the_list_and_others_must_match() {
        let store = Memory::new();
        let [first, same] = [(); 2].map(|()| member(&store, &["a", "b"]));
        let other = member(&store, &["a", "c"]);
        first.agreed().await.unwrap();
        same.agreed().await.unwrap();
        let error = other.agreed().await.map(|_| ()).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Invalid);
        let message = error.to_string();
        assert!(
            message.contains(r#"["a", "b"]"#) && message.contains(r#"["a", "c"]"#),
            "{message}"
        );
        assert!(other.agreed().await.is_err(), "a retry should be rejected too");
    }

    /// Both clients start with unused stores. The slower one must not accept a store just because
    /// it wrote its own list there.
    #[tokio::test]
    async fn a_partially_written_list_is_rejected() {
        let [one, both, other] = [(); 3].map(|()| Memory::new());
        let slower = member_of(&one, &[&one, &both], &["a", "b"]);
        assert!(slower.write(&slower.store, None, false).await.unwrap());
        member_of(&other, &[&both, &other], &["b", "c"]).agreed().await.unwrap();
        slower.agreed().await.map(|_| ()).unwrap_err();
    }

    #[tokio::test]
    async fn a_running_client_notices_a_changed_list() {
        let store = Memory::new();
        let [old, new] = [member(&store, &["a"]), member(&store, &["a", "b"])];
        let start = clock::now();
        old.agreed_at(start).await.unwrap();
        new.adopt().await.unwrap();
        new.agreed_at(start).await.unwrap();
        old.agreed_at(start + RECHECK_INTERVAL - Duration::from_secs(1)).await.unwrap();
        old.agreed_at(start + RECHECK_INTERVAL).await.map(|_| ()).unwrap_err();
        old.agreed_at(start + RECHECK_INTERVAL).await.map(|_| ()).unwrap_err();
    }

    /// Otherwise repeated cancellations could keep an outdated list in use forever.
    #[cfg(feature = "sqlite")]
    #[tokio::test]
    async fn a_cancelled_call_does_not_postpone_the_recheck() {
        let root = tempfile::tempdir().unwrap();
        let [old, new] = ["a", "b"].map(|name| {
            let store = crate::stores::Sqlite::at(root.path().join("l.db")).unwrap();
            let store = Arc::new(store) as Arc<dyn Store>;
            Shard::new(Arc::clone(&store), &Arc::from([name.to_owned()]), &Arc::from([store]))
        });
        new.adopt().await.unwrap();
        let start = clock::now();
        *old.agreed.lock() = Some(start);
        // A handle's first request goes to another thread, so the first poll is pending.
        let mut cancelled = Box::pin(old.agreed_at(start + RECHECK_INTERVAL));
        drop(futures::poll!(&mut cancelled));
        drop(cancelled);
        let later = start + RECHECK_INTERVAL + Duration::from_secs(1);
        old.agreed_at(later).await.map(|_| ()).unwrap_err();
    }
}
