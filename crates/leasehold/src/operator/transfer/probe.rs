//! Takes short-lived locks during a transfer, to find a store's current fencing token and whether
//! two URLs share keys. Also raises the new store's tokens.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use leasehold_core::{Fence, Record};
use leasehold_store::error::{ErrorKind, Result};
use leasehold_store::random;

use super::options::rejection;
use crate::client::Client;
use crate::clock;
use crate::session::Handle;

pub(super) const PROBE_KEY: &str = "leasehold:transfer";

/// How far the new tokens must exceed the old store's: five seconds, for tokens that count
/// microseconds. A store's servers may have different clocks, and so may have issued higher tokens
/// for other keys.
const FENCE_MARGIN: u64 = 5_000_000;

/// The timeout for a probe, and for the new store's clock to pass the old tokens.
const PROBE_TIMEOUT: Duration = Duration::from_secs(75);

fn prober(shard: &Handle) -> Result<Client> {
    let store = Arc::clone(shard.store());
    let ttl = store.guarantees().min_ttl.max(Duration::from_secs(5));
    let owner = format!("leasehold move {:016x}", random::seed());
    let builder = Client::builder().shared_store(store).ttl(ttl).owner(owner.as_str());
    builder.history(false).ignoring_closing().build()
}

/// Returns each shard's highest fencing token. Prefixes in `offsets` have separate tokens.
pub(super) async fn fences(client: &Client, offsets: &BTreeSet<String>) -> Result<Vec<Fence>> {
    let (mut all, mut prefixes) = (Vec::new(), offsets.clone());
    prefixes.insert(String::new());
    for shard in client.handles() {
        let (prober, mut greatest) = (prober(shard)?, Fence::new(0));
        for prefix in &prefixes {
            let lock = prober.mutex(format!("{prefix}{PROBE_KEY}").as_str())?;
            greatest = greatest.max(lock.lock_within(PROBE_TIMEOUT).await?.fence());
        }
        prober.close().await?;
        all.push(greatest);
    }
    Ok(all)
}

/// Raises the tokens of `new` above `old`, and returns one of the new tokens.
pub(super) async fn raise_above(new: &Client, old: Fence, allows_lower: bool) -> Result<Fence> {
    let (floor, began) = (Fence::new(old.get().saturating_add(FENCE_MARGIN)), clock::now());
    let mut has_raised = false;
    loop {
        let lowest =
            fences(new, &BTreeSet::new()).await?.into_iter().min().unwrap_or(Fence::new(0));
        if lowest > floor {
            return Ok(lowest);
        }
        let behind = Duration::from_micros(floor.get() - lowest.get());
        if has_raised && clock::now().since(began) + behind > PROBE_TIMEOUT {
            let detail = format!(
                "its fencing tokens are at {lowest} and cannot be raised above {old}, so resources \
                 would reject its holders. Correct the stores' clocks, or pass \
                 --allow-lower-fences and reset the highest token stored by each resource"
            );
            let rejection = rejection(new, ErrorKind::Unsupported, detail);
            return if allows_lower { Ok(lowest) } else { Err(rejection) };
        }
        if std::mem::replace(&mut has_raised, true) {
            tokio::time::sleep(behind + Record::MIN_KEEP).await;
        }
        new.store().raise_fences("", floor).await?;
    }
}

/// The keys that both stores share. Comparing URLs is not enough, because a server has many names.
#[derive(Debug, Clone, Default)]
pub(super) struct Overlap {
    /// New shards that also belong to the old store.
    pub(super) shared: BTreeSet<usize>,
    /// Prefixes under which the old store sees the new store's keys.
    pub(super) new_in_old: BTreeSet<String>,
    /// Prefixes under which the new store sees the old store's keys.
    pub(super) old_in_new: BTreeSet<String>,
}

impl Overlap {
    pub(super) async fn find(old: &Client, new: &Client) -> Result<Self> {
        let mut overlap = Self::default();
        for (shard, prefix) in visible_shards(new, old).await? {
            if prefix.is_empty() {
                overlap.shared.insert(shard);
            } else {
                overlap.new_in_old.insert(prefix);
            }
        }
        if overlap.shared.len() == old.handles().len().max(new.handles().len()) {
            return Err(rejection(new, ErrorKind::Invalid, "both URLs point to the same store"));
        }
        let prefixes = visible_shards(old, new).await?.into_iter().map(|(_, prefix)| prefix);
        overlap.old_in_new.extend(prefixes.filter(|prefix| !prefix.is_empty()));
        Ok(overlap)
    }
}

/// The shards of `inner` whose locks `outer` sees, with the prefix under which it sees them.
async fn visible_shards(inner: &Client, outer: &Client) -> Result<Vec<(usize, String)>> {
    let mut seen = Vec::new();
    for (at, shard) in inner.handles().iter().enumerate() {
        let prober = prober(shard)?;
        let guard = prober.mutex(PROBE_KEY)?.lock_within(PROBE_TIMEOUT).await?;
        for other in outer.handles() {
            for key in other.store().keys("").await? {
                let Some(prefix) = key.as_str().strip_suffix(PROBE_KEY) else { continue };
                let holders = other.store().inspect(&key).await?.holders;
                if holders.iter().any(|holder| holder.owner.as_str() == prober.owner()) {
                    seen.push((at, prefix.to_owned()));
                }
            }
        }
        // If the probe lock expired during the search, an overlap may have been missed.
        guard.check()?;
        drop(guard);
        prober.close().await?;
    }
    Ok(seen)
}
