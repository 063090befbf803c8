//! Writes the records of a transfer's steps to the new store.

use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use leasehold_core::{Importance, Provided, Record};
use leasehold_store::error::{ErrorKind, Result};

use super::diff::{Action, Step};
use super::options::rejection;
use crate::client::Client;
use crate::records::{self, MAX_CONCURRENT_READS};

pub(super) async fn write_all(new: &Client, steps: &[Step]) -> Result<()> {
    // Delete a job only after unlisting it, so that a rerun does not report it as lost.
    for deletes in [false, true] {
        let is_due = |it: &&Step| it.writes() && (it.action == Action::Delete) == deletes;
        let writes: Vec<_> = steps.iter().filter(is_due).map(|it| write(new, it)).collect();
        stream::iter(writes).buffer_unordered(MAX_CONCURRENT_READS).try_collect::<()>().await?;
    }
    Ok(())
}

/// Writes one step. It only replaces the version that the plan saw, because the undo file has no
/// backup of any other.
async fn write(new: &Client, step: &Step) -> Result<()> {
    let (handle, key) = (&new.handles()[step.entry.shard], &step.entry.key);
    let record = match step.value() {
        [] => Record::empty(),
        value => Record::new(value, step.entry.left().max(Record::MIN_KEEP))
            .map_err(|error| rejection(new, ErrorKind::Corrupt, error.to_string()).about(key))?
            .with_importance(
                match records::importance_of(&records::primitive(value).unwrap_or_default()) {
                    // A store that cannot keep the record must not get it.
                    Importance::Completion => Importance::Start,
                    other => other,
                },
            ),
    };
    let mut version = step.before.as_ref().and_then(|it| it.version);
    // Retry if the version changed only because the record expired or was deleted. A deleted record
    // keeps a version for a while.
    for _ in 0..3 {
        if records::write(handle, key, Provided::Unchanged(version), &record).await? {
            return Ok(());
        }
        match records::reading(handle, key).await?.written {
            Some(found) if *found.value == *record.value() => return Ok(()),
            Some(found) if !found.value.is_empty() => break,
            found => version = found.map(|it| it.version),
        }
    }
    let detail = "the record changed during the copy. Stop all clients, and run the command again";
    Err(rejection(new, ErrorKind::InProgress, detail).about(key))
}
