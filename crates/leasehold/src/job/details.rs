//! Reads one job for an operator who is about to act on it.

use leasehold_core::Key;
use leasehold_store::error::Result;
use leasehold_store::property::Property;

use super::status::{self, JobStatus};
use super::{retry, snapshot};
use crate::key_list::default_if_unusable;
use crate::recorder::stored;
use crate::records;
use crate::session::Handle;

/// A job's status, without its operator actions, and what an operator can do about it.
#[derive(Debug)]
pub struct JobDetails {
    /// The status.
    pub status: JobStatus,
    /// The schedule in words, if the job's record has one.
    pub schedule: Option<String>,
    /// Why a retry of the last run would have no effect, as a clause whose subject is the job.
    pub retry_obstacle: Option<String>,
}

/// Returns `None` if `key` is not a job.
pub(crate) async fn details(handle: &Handle, key: &Key) -> Result<Option<JobDetails>> {
    if !handle.store().guarantees().has(Property::Records) {
        return Ok(None);
    }
    let written = records::reading(handle, key).await?.written.filter(|it| !it.value.is_empty());
    if written.as_ref().is_some_and(|it| records::primitive(&it.value).as_deref() != Some("job")) {
        return Ok(None);
    }
    let (history, _) = default_if_unusable(stored::read(handle, key).await)?;
    let snapshot = snapshot::read_job(handle, key).await;
    // Without a record, the key is probably a lock, whose user may not have access to pauses.
    let snapshot = if written.is_some() { snapshot } else { default_if_unusable(snapshot) }?;
    Ok(snapshot.map(|snapshot| JobDetails {
        schedule: snapshot.state.plan().schedule_text(),
        retry_obstacle: retry::obstacle(&snapshot),
        status: status::from_snapshot(key, snapshot, history, Vec::new()),
    }))
}
