//! The list of jobs: a record with their keys.

use std::sync::Arc;

use leasehold_core::Key;
use tokio::task::JoinHandle;

use super::state::{Run, last_of};
use super::status::{JobStatus, status};
use crate::error::Result;
use crate::key_list::{KeyList, or_nothing};
use crate::records;
use crate::session::Handle;

/// The list of the release 2145e984. No job is added to this list, and its key is not reserved.
const FORMER: KeyList = KeyList { key: "leasehold.jobs", ..KeyList::JOBS };

/// Adds a job to the list.
pub(super) fn enter(handle: &Arc<Handle>, job: &Key) -> JoinHandle<()> {
    KeyList::JOBS.enter(handle, job)
}

/// Removes a job from the list.
pub(crate) async fn unlist(handle: &Handle, job: &Key) -> Result<()> {
    or_nothing(FORMER.remove(handle, job).await)?;
    KeyList::JOBS.remove(handle, job).await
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
    let present = KeyList::JOBS.keys(handle).await?;
    let former = or_nothing(FORMER.keys(handle).await)?;
    let found = records::read_listed(&present | &former, prefix, read).await?;
    let jobs = found.into_iter().filter_map(|(job, found)| {
        let mut found = found?;
        last(&mut found).is_former = !present.contains(job.as_str());
        Some((job, found))
    });
    Ok(jobs.collect())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::stores::Memory;
    use crate::{Away, Client, ErrorKind, Schedule};

    fn client() -> Client {
        Client::builder().store(Memory::new()).build().unwrap()
    }

    #[tokio::test]
    async fn no_caller_can_write_an_internal_record() {
        let client = client();
        let hourly = || Schedule::every(Duration::from_hours(1)).unwrap();
        for key in ["jobs", "offices", "shards", "experiences", "experience:k", "history:k"] {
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
        client.slots(FORMER.key).unwrap().set(3).await.unwrap();
        assert!(client.jobs("").await.unwrap().is_empty());
        client.forget("job").await.unwrap();
        assert_eq!(client.slots(FORMER.key).unwrap().get().await.unwrap(), Some(3));
    }
}
