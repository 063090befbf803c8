//! Moves a fleet to another store: copies the records, and raises the fencing tokens.
//!
//! Each step can be repeated, and the old store keeps all that it has. So a transfer that was
//! killed is begun again.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use leasehold_core::{Fence, Key, Moment, Provided, Record, Written};
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::property::Property;
use leasehold_store::store::Store;

use crate::client::Client;
use crate::records::{self, AT_ONCE, NEWEST_OF, PAUSE_OF, WAITER_OF};
use crate::stores::Shards;
use crate::{clock, job};

const ATTEMPT: &str = "move to another store";

/// The key that is locked to learn the present fencing token of a store.
const PROBE: &str = "leasehold:transfer";

/// The servers of one store may have different clocks, and so may have given greater tokens to
/// other keys. This is five seconds, in the unit of the tokens that follow a clock.
const MARGIN: u64 = 5_000_000;

/// How long a transfer waits for a probe, and for the clock of the new store to pass the old tokens.
const PATIENCE: Duration = Duration::from_secs(75);

/// How many keys an error names.
const SHOWN: usize = 5;

/// The choices of a [transfer](Client::transfer_to).
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command")]
pub struct TransferOptions {
    /// Replace the records of the new store that differ.
    pub overwrite: bool,
    /// Delete the records that only the new store has, as after a rehearsal.
    pub delete: bool,
    /// Keep the records that only the new store has, as those of another fleet.
    pub merge: bool,
    /// Go on if the new store cannot raise its fencing tokens.
    pub allow_lower_fences: bool,
}

/// The result of a transfer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Transferred {
    /// How many records were written.
    pub copied: usize,
    /// How many records the new store had already.
    pub present: usize,
    /// The last fencing token of the old store.
    pub old_fence: Fence,
    /// A fencing token of the new store. Later ones are greater.
    pub new_fence: Fence,
}

/// A record of the old store, and what the new store has in its place.
struct Pair {
    key: Key,
    /// When the record ends.
    until: Moment,
    old: Written,
    new: Option<Written>,
}

impl Pair {
    fn is_equal(&self) -> bool {
        self.new.as_ref().is_some_and(|new| new.value == self.old.value)
    }

    fn differs(&self) -> bool {
        !self.is_equal() && self.new.as_ref().is_some_and(|new| !new.value.is_empty())
    }
}

impl Client {
    /// Copies all records to the store of `new`, and raises its fencing tokens above those of this
    /// store. All clients of both stores must be stopped. See [the guide](crate::guide::moving).
    ///
    /// # Errors
    ///
    /// [`ErrorKind::InProgress`] while either store is in use. [`ErrorKind::Invalid`] if the new
    /// store has records that the old one lacks. [`ErrorKind::Unsupported`] if it cannot keep
    /// the records or raise its tokens. After any error, the call may be repeated.
    pub async fn transfer_to(&self, new: &Self, options: TransferOptions) -> Result<Transferred> {
        if self.store().to_string() == new.store().to_string() {
            return Err(new.refusal(ErrorKind::Invalid, "both URLs name the same store".to_owned()));
        }
        self.ensure_unlocked().await?;
        new.ensure_unlocked().await?;
        let pairs = self.pairs(new).await?;
        let surplus = new.surplus(&pairs).await?;
        new.ensure_agreement(&pairs, &surplus, options)?;
        let old_fence = self.probes().await?.into_iter().max().unwrap_or(Fence::new(0));
        let new_fence = new.raise_above(old_fence, options.allow_lower_fences).await?;
        let missing: Vec<_> =
            pairs.iter().filter(|it| !it.is_equal()).map(|it| new.put(it)).collect();
        let copied = missing.len();
        stream::iter(missing).buffer_unordered(AT_ONCE).try_collect::<()>().await?;
        let deleting = surplus.iter().filter(|_| options.delete).map(|it| new.delete(it));
        stream::iter(deleting.collect::<Vec<_>>())
            .buffer_unordered(AT_ONCE)
            .try_collect::<()>()
            .await?;
        // A client that was forgotten may have worked meanwhile.
        self.ensure_unlocked().await?;
        let later = self.pairs(new).await?;
        let changed: Vec<_> = later.iter().filter(|it| !it.is_equal()).map(|it| &it.key).collect();
        if !changed.is_empty() {
            let detail = format!(
                "the records of {} changed during the copy; stop all clients, and repeat the move \
                 with --overwrite",
                listed(&changed)
            );
            return Err(self.refusal(ErrorKind::InProgress, detail));
        }
        Ok(Transferred { copied, present: pairs.len() - copied, old_fence, new_fence })
    }

    /// Fails if this store has records that the operator has not decided about.
    fn ensure_agreement(
        &self,
        pairs: &[Pair],
        surplus: &[Pair],
        options: TransferOptions,
    ) -> Result<()> {
        let differing: Vec<_> = pairs.iter().filter(|it| it.differs()).map(|it| &it.key).collect();
        let detail = if !differing.is_empty() && !options.overwrite {
            format!(
                "it has other records than the old store for {}; if its clients have begun, the \
                 move is over. If the old store has the newer records, give --overwrite",
                listed(&differing)
            )
        } else if !surplus.is_empty() && !options.delete && !options.merge {
            format!(
                "it has records that the old store lacks, for {}, and their work would count as \
                 done; give --delete to delete them, or --merge to keep them",
                listed(&surplus.iter().map(|it| &it.key).collect::<Vec<_>>())
            )
        } else {
            return Ok(());
        };
        Err(self.refusal(ErrorKind::Invalid, detail))
    }

    /// The records of this store that decide about work, and are not among `pairs`.
    async fn surplus(&self, pairs: &[Pair]) -> Result<Vec<Pair>> {
        let known: BTreeSet<_> = pairs.iter().map(|pair| &pair.key).collect();
        let decides = |name: &str| {
            !name.starts_with("leasehold:")
                || name.starts_with(NEWEST_OF)
                || name.starts_with(PAUSE_OF)
        };
        self.pairs_of(self, |key| decides(key.as_str()) && !known.contains(key)).await
    }

    async fn ensure_unlocked(&self) -> Result<()> {
        let keys = self.store().keys("").await?;
        // A transfer that was killed may have left its probe.
        let held: Vec<_> = keys.iter().filter(|key| key.as_str() != PROBE).collect();
        if held.is_empty() {
            return Ok(());
        }
        let detail = format!(
            "it has locks or freezes on {}; stop its clients, and wait until `leasehold ls` is empty",
            listed(&held)
        );
        Err(self.refusal(ErrorKind::InProgress, detail))
    }

    /// The records to move. The list of shards and the leases of waiters belong to their store.
    async fn pairs(&self, new: &Self) -> Result<Vec<Pair>> {
        self.pairs_of(new, |key| {
            key.as_str() != Shards::LIST && !key.as_str().starts_with(WAITER_OF)
        })
        .await
    }

    async fn pairs_of(&self, new: &Self, is_wanted: impl Fn(&Key) -> bool) -> Result<Vec<Pair>> {
        if !self.store().guarantees().has(Property::Records) {
            return Ok(Vec::new());
        }
        let mut kept = self.store().records("").await?;
        kept.retain(|(key, _)| is_wanted(key));
        let pairs = stream::iter(kept).map(|(key, left)| self.pair(new, key, left));
        let pairs: Vec<_> = pairs.buffer_unordered(AT_ONCE).try_collect().await?;
        Ok(pairs.into_iter().flatten().collect())
    }

    async fn pair(&self, new: &Self, key: Key, left: Duration) -> Result<Option<Pair>> {
        let until = clock::now() + left.min(Record::MAX_KEEP);
        let (old, new) = futures::try_join!(
            records::reading(self.handle_of(&key), &key),
            records::reading(new.handle_of(&key), &key)
        )?;
        // A record that ends in a moment would look like a change after the copy.
        let old = old.written.filter(|old| !old.value.is_empty() && left > Record::MIN_KEEP);
        Ok(old.map(|old| Pair { key, until, old, new: new.written }))
    }

    async fn put(&self, Pair { key, until, old, new }: &Pair) -> Result<()> {
        let record = Record::new(&old.value, until.since(clock::now()).max(Duration::from_secs(1)))
            .map_err(|error| self.refusal(ErrorKind::Corrupt, error.to_string()).about(key))?;
        let unchanged = Provided::Unchanged(new.as_ref().map(|new| new.version));
        // If another client was faster, the comparison after the copy finds it.
        records::write(self.handle_of(key), key, unchanged, &record).await.map(drop)
    }

    async fn delete(&self, Pair { key, old, .. }: &Pair) -> Result<()> {
        let (handle, unchanged) = (self.handle_of(key), Provided::Unchanged(Some(old.version)));
        records::write(handle, key, unchanged, &Record::empty()).await?;
        job::unlist(handle, key).await
    }

    /// A new fencing token of each shard.
    async fn probes(&self) -> Result<Vec<Fence>> {
        let mut shards = self.store().shards();
        if shards.is_empty() {
            shards.push(Arc::clone(self.store()));
        }
        stream::iter(shards).then(probe).try_collect().await
    }

    async fn raise_above(&self, old: Fence, allows_lower: bool) -> Result<Fence> {
        let (floor, began) = (Fence::new(old.get().saturating_add(MARGIN)), clock::now());
        let mut has_raised = false;
        loop {
            let least = self.probes().await?.into_iter().min().unwrap_or(Fence::new(0));
            if least > floor {
                return Ok(least);
            }
            let behind = Duration::from_micros(floor.get() - least.get());
            if has_raised && clock::now().since(began) + behind > PATIENCE {
                let detail = format!(
                    "its fencing tokens are at {least} and cannot be raised above {old}, so resources \
                     would refuse its holders; correct the clocks of the stores, or give \
                     --allow-lower-fences and reset the greatest token of each resource"
                );
                let refusal = self.refusal(ErrorKind::Unsupported, detail);
                return if allows_lower { Ok(least) } else { Err(refusal) };
            }
            if std::mem::replace(&mut has_raised, true) {
                tokio::time::sleep(behind + Record::MIN_KEEP).await;
            }
            self.store().raise_fences("", floor).await?;
        }
    }

    fn refusal(&self, kind: ErrorKind, detail: String) -> Error {
        Error::new(kind, ATTEMPT, detail).at(self.store())
    }
}

async fn probe(store: Arc<dyn Store>) -> Result<Fence> {
    let ttl = store.guarantees().min_ttl.max(Duration::from_secs(5));
    let client = Client::builder().shared_store(store).ttl(ttl).history(false).build()?;
    let fence = client.mutex(PROBE)?.lock_within(PATIENCE).await?.fence();
    client.close().await.map(|()| fence)
}

fn listed(keys: &[&Key]) -> String {
    let shown: Vec<_> = keys.iter().take(SHOWN).map(|key| format!("{key:?}")).collect();
    let more = keys.len().checked_sub(SHOWN + 1).map(|more| format!(" and {} more", more + 1));
    shown.join(", ") + &more.unwrap_or_default()
}
