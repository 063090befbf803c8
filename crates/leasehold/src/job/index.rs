//! The list of jobs: a record with their keys.

use std::collections::BTreeSet;
use std::sync::Arc;

use leasehold_core::{Key, Record};
use serde::{Deserialize, Serialize};
use tokio::task::JoinHandle;

use super::state::{Run, last_of};
use super::status::{JobStatus, status};
use crate::error::{ErrorKind, Result};
use crate::records;
use crate::session::Handle;

/// The kind of record that the list uses.
const KIND: &str = "jobs/1";

/// The key under which the release 2145e984 lists its jobs. No job is added to this list.
const FORMER: &str = "leasehold.jobs";

#[derive(Debug, Default, Serialize, Deserialize)]
struct JobList {
    keys: BTreeSet<String>,
}

/// Adds a job to the list in a task of its own, so that a slow list takes no time from the lease of
/// the run. A job that cannot be listed runs all the same.
pub(super) fn enter(handle: &Arc<Handle>, job: &Key) -> JoinHandle<()> {
    let (handle, job) = (Arc::clone(handle), job.clone());
    tokio::spawn(async move {
        let limit = handle.settings().timing.ttl();
        match tokio::time::timeout(limit, try_enter(&handle, &job)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) if error.is_transient() => {
                tracing::debug!(%error, ?job, "the job was not listed");
            }
            Ok(Err(error)) => {
                tracing::warn!(%error, ?job, "the job is missing in the list of jobs");
            }
            Err(_) => tracing::debug!(?job, ?limit, "the job was not listed in time"),
        }
    })
}

async fn try_enter(handle: &Handle, job: &Key) -> Result<()> {
    change(handle, records::JOBS, job, |keys| keys.insert(job.as_str().to_owned())).await
}

/// Removes a job from the list.
pub(crate) async fn unlist(handle: &Handle, job: &Key) -> Result<()> {
    let remove = |keys: &mut BTreeSet<String>| keys.remove(job.as_str());
    or_nothing(change(handle, FORMER, job, remove).await)?;
    change(handle, records::JOBS, job, remove).await
}

/// Changes the list. `change` returns `false` if there is nothing to do.
async fn change(
    handle: &Handle,
    list: &str,
    job: &Key,
    change: impl Fn(&mut BTreeSet<String>) -> bool,
) -> Result<()> {
    let Ok(key) = Key::new(list) else { return Ok(()) };
    let changing = records::change(handle, &key, KIND, |jobs: Option<JobList>| {
        let mut jobs = jobs.unwrap_or_default();
        if !change(&mut jobs.keys) {
            return None;
        }
        let record = records::record(KIND, &jobs, Record::MAX_KEEP);
        if record.is_none() {
            tracing::warn!(?job, "the list of jobs is full; this one will not be listed");
        }
        record
    });
    // If other clients were faster each time, the next run tries again.
    changing.await.map(drop)
}

/// All jobs whose keys begin with `prefix`, in order, each with its last run.
pub(crate) async fn all(handle: &Handle, prefix: &str) -> Result<Vec<(Key, Run)>> {
    let last = |job: Key| async move { last_of(handle, &job).await };
    read_all(handle, prefix, last, |run| run).await
}

/// The same jobs, each with its status.
pub(crate) async fn statuses(handle: &Handle, prefix: &str) -> Result<Vec<(Key, JobStatus)>> {
    let read = |job: Key| async move { status(handle, &job).await };
    read_all(handle, prefix, read, |status| &mut status.last).await
}

/// The listed jobs for which `read` finds something. `last` is the last run in it.
async fn read_all<T, F: Future<Output = Result<Option<T>>>>(
    handle: &Handle,
    prefix: &str,
    read: impl Fn(Key) -> F,
    last: fn(&mut T) -> &mut Run,
) -> Result<Vec<(Key, T)>> {
    let present = listed(handle, records::JOBS).await?;
    let former = or_nothing(listed(handle, FORMER).await)?;
    let found = records::read_listed(&present | &former, prefix, read).await?;
    let jobs = found.into_iter().filter_map(|(job, found)| {
        let mut found = found?;
        last(&mut found).is_former = !present.contains(job.as_str());
        Some((job, found))
    });
    Ok(jobs.collect())
}

async fn listed(handle: &Handle, list: &str) -> Result<BTreeSet<String>> {
    let Ok(key) = Key::new(list) else { return Ok(BTreeSet::new()) };
    let (jobs, _) = records::read::<JobList>(handle, &key, KIND).await?;
    Ok(jobs.unwrap_or_default().keys)
}

/// The result of a request for the former list. Its key is not reserved: a user may keep something
/// else there, or have no right to it.
fn or_nothing<T: Default>(result: Result<T>) -> Result<T> {
    result.or_else(|error| match error.kind() {
        ErrorKind::Invalid | ErrorKind::Corrupt | ErrorKind::Denied => Ok(T::default()),
        _ => Err(error),
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::stores::Memory;
    use crate::{Away, Client, Schedule};

    fn client() -> Client {
        Client::builder().store(Memory::new()).build().unwrap()
    }

    #[tokio::test]
    async fn no_caller_can_write_an_internal_record() {
        let client = client();
        let hourly = || Schedule::every(Duration::from_hours(1)).unwrap();
        for key in ["jobs", "shards", "experiences", "experience:k", "history:k"] {
            let key = format!("leasehold:{key}");
            let errors = [
                client.limiter(&*key, "1/s", Away::Closed).err(),
                client.job(&*key, hourly()).err(),
                client.election(&*key).err(),
                client.slots(&*key).err(),
            ];
            let kinds = errors.map(|error| error.map(|error| error.kind()));
            assert_eq!(kinds, [Some(ErrorKind::Invalid); 4], "{key}");
        }
        assert!(client.job("leasehold:mine", hourly()).is_ok());
    }

    #[tokio::test]
    async fn another_use_of_the_former_key_breaks_no_list() {
        let client = client();
        client.slots(FORMER).unwrap().set(3).await.unwrap();
        assert!(client.jobs("").await.unwrap().is_empty());
        client.forget("job").await.unwrap();
        assert_eq!(client.slots(FORMER).unwrap().get().await.unwrap(), Some(3));
    }
}
