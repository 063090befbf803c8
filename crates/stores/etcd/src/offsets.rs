//! Offsets that are added to the fencing tokens of keys migrated to this store.
//!
//! Tokens are derived from revisions, and no request can make a cluster's revision jump.
//! `Store::raise_fences` therefore stores an offset per key prefix, without a lease. A handle reads
//! the offsets only once, so the keys must have no clients while their offset is raised.

use std::sync::Arc;

use leasehold_core::{Fence, Key};
use leasehold_store::error::{ErrorKind, Result};
use parking_lot::Mutex;

use super::cluster::EtcdCluster;
use super::layout::{OFFSET_COPY_PREFIX, OFFSET_PREFIX};
use super::procedure::TXN;
use super::txn;

const READ: &str = "read the fencing token offsets";

type Table = Arc<[(String, u64)]>;

#[derive(Debug, Default)]
pub(super) struct Offsets(Mutex<Option<Table>>);

impl Offsets {
    /// A key's offset, or 0 if the offsets are not loaded yet. They are loaded before this handle
    /// reports its first grant.
    pub(super) fn of(&self, key: &Key) -> u64 {
        let table = self.0.lock();
        let all = table.iter().flat_map(|table| table.iter());
        let own = all.filter(|(prefix, _)| key.as_str().starts_with(prefix));
        own.map(|(_, offset)| *offset).max().unwrap_or(0)
    }

    pub(super) async fn load(&self, cluster: &EtcdCluster) -> Result<()> {
        if self.0.lock().is_none() {
            let table = read(cluster, OFFSET_PREFIX).await?;
            self.0.lock().get_or_insert(table);
        }
        Ok(())
    }

    pub(super) async fn add_to(
        &self,
        cluster: &EtcdCluster,
        key: &Key,
        fences: Vec<&mut Fence>,
    ) -> Result<()> {
        if fences.is_empty() {
            return Ok(());
        }
        match self.load(cluster).await {
            // The login just worked, so this user has no permission for records.
            Err(error) if error.kind() == ErrorKind::Denied => {
                let table = read(cluster, OFFSET_COPY_PREFIX).await?;
                self.0.lock().get_or_insert(table);
            }
            loaded => loaded?,
        }
        let offset = self.of(key);
        for fence in fences {
            *fence = Fence::new(fence.get().saturating_add(offset));
        }
        Ok(())
    }

    /// Returns the key `PREFIX` + `leasehold:fences` for each offset under `outer`, to be listed
    /// with the records. A migration of `outer` has no other way to learn that these keys have
    /// higher tokens.
    pub(super) async fn as_keys(cluster: &EtcdCluster, outer: &str) -> Result<Vec<Key>> {
        let table = match read(cluster, OFFSET_PREFIX).await {
            // This user may only list some records, and cannot move the store.
            Err(error) if error.kind() == ErrorKind::Denied => Table::default(),
            table => table?,
        };
        let below = table.iter().filter(|(prefix, _)| prefix.starts_with(outer) && prefix != outer);
        Ok(below
            .filter_map(|(prefix, _)| Key::new(&format!("{prefix}leasehold:fences")).ok())
            .collect())
    }

    pub(super) async fn raise(
        &self,
        cluster: &EtcdCluster,
        prefix: &str,
        above: Fence,
    ) -> Result<()> {
        let known = read(cluster, OFFSET_PREFIX).await?;
        if !known.iter().any(|(own, offset)| own == prefix && *offset >= above.get()) {
            let puts = [OFFSET_PREFIX, OFFSET_COPY_PREFIX].map(|area| {
                txn::put(format!("{area}{prefix}").as_bytes(), above.to_string().into_bytes(), 0)
            });
            let request = txn::txn(Vec::new(), puts.into(), Vec::new());
            cluster.wire.call("raise the fencing tokens", &TXN, request).await?;
        }
        self.0.lock().take();
        Ok(())
    }
}

async fn read(cluster: &EtcdCluster, area: &str) -> Result<Table> {
    let found = cluster.all_with_prefix(READ, area, std::convert::identity).await?;
    let row = |name: &[u8], value: &[u8]| {
        let prefix = str::from_utf8(name).ok()?.strip_prefix(area)?;
        Some((prefix.to_owned(), str::from_utf8(value).ok()?.parse().ok()?))
    };
    let rows = found.iter().map(|kv| row(&kv.key, &kv.value)).collect::<Option<_>>();
    rows.ok_or_else(|| {
        let detail = format!("a value under `{area}` is not a number. Restore its original value");
        cluster.wire.error(ErrorKind::Corrupt, READ, detail)
    })
}
