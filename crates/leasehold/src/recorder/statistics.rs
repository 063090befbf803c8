//! Stores each key's hold times and renewal delays, which are used to recommend a TTL.

use std::time::Duration;

use leasehold_core::Key;
use leasehold_core::advice::{Durations, Experience};
use leasehold_store::error::Result;
use serde::{Deserialize, Serialize};

use crate::records::{self, millis};
use crate::session::Handle;

pub(crate) const KIND: &str = "experience/1";
pub(crate) const LIST_KIND: &str = "experiences/1";

/// How long a key's statistics are kept after its last hold.
pub(super) const RETENTION: Duration = Duration::from_hours(24 * 90);

pub(super) const TYPICAL_RECORD_BYTES: usize = 300;

/// An index of the keys that have statistics, which avoids listing the store's records.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct ExperiencedKeys {
    /// Oldest first.
    pub(crate) keys: Vec<String>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct StoredExperience {
    holds: u64,
    held_ms: u64,
    lengths: Vec<u64>,
    delays: Vec<u64>,
    #[serde(default)]
    losses: u64,
    #[serde(default)]
    recoveries: u64,
    ttl_ms: Option<u64>,
}

/// Returns `None` if the name would be too long.
pub(crate) fn name(key: &Key) -> Option<Key> {
    Key::new(&format!("{}{key}", records::EXPERIENCE_OF)).ok()
}

/// Statistics for one hold, including all of the session's renewals since the last call.
pub(crate) fn for_hold(handle: &Handle, held: Duration) -> Experience {
    let ttl = Some(handle.settings().timing.ttl());
    let mut lengths = Durations::default();
    lengths.add(held);
    Experience { holds: 1, held, lengths, ttl, ..handle.take_renewals() }
}

/// Merges `new` into the statistics of `key`, and indexes the key. Only creates a record if
/// `may_create` is set. `handle_of` selects the shard.
pub(crate) async fn add<'a>(
    handle_of: impl Fn(&Key) -> &'a Handle,
    key: &Key,
    new: &Experience,
    may_create: bool,
) -> Result<()> {
    let (Some(name), Ok(list)) = (name(key), Key::new(records::EXPERIENCES)) else { return Ok(()) };
    let adding = records::change(handle_of(key), &name, KIND, |kept: Option<StoredExperience>| {
        let mut seen =
            kept.map(Experience::from).or_else(|| may_create.then(Experience::default))?;
        seen.merge(new);
        records::record(KIND, &StoredExperience::from(seen), RETENTION)
    });
    let with_key = |kept: Option<ExperiencedKeys>| {
        let mut keys = kept.unwrap_or_default().keys;
        if !may_create || keys.iter().any(|listed| listed == key.as_str()) {
            return None;
        }
        keys.push(key.as_str().to_owned());
        let without = |first: usize| ExperiencedKeys { keys: keys[first..].to_vec() };
        (0..keys.len()).find_map(|first| records::record(LIST_KIND, &without(first), RETENTION))
    };
    let listing = records::change(handle_of(&list), &list, LIST_KIND, with_key);
    let (added, listed) = futures::join!(adding, listing);
    added.and(listed).map(drop)
}

impl From<StoredExperience> for Experience {
    fn from(stored: StoredExperience) -> Self {
        Self {
            holds: stored.holds,
            held: Duration::from_millis(stored.held_ms),
            lengths: Durations::of(&stored.lengths),
            delays: Durations::of(&stored.delays),
            losses: stored.losses,
            recoveries: stored.recoveries,
            ttl: stored.ttl_ms.map(Duration::from_millis),
        }
    }
}

impl From<Experience> for StoredExperience {
    fn from(seen: Experience) -> Self {
        let Experience { holds, held, lengths, delays, losses, recoveries, ttl } = seen;
        let [lengths, delays] = [lengths, delays].map(|durations| {
            let counts = durations.counts();
            let used = counts.iter().rposition(|count| *count > 0).map_or(0, |last| last + 1);
            counts[..used].to_vec()
        });
        let (held_ms, ttl_ms) = (millis(held), ttl.map(millis));
        Self { holds, held_ms, lengths, delays, losses, recoveries, ttl_ms }
    }
}
