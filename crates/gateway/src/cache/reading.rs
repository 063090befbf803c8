//! Reads many keys concurrently, within a time budget.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, Stream, StreamExt, TryStreamExt};
use leasehold::Key;
use leasehold::store::Store;
use leasehold_operations::record_of;

pub(crate) const MAX_CONCURRENT_READS: usize = 32;
pub(crate) const READ_BUDGET: Duration = Duration::from_secs(5);

/// Reads the keys in order, and reports whether it read them all within the budget.
pub(crate) async fn read_within_budget<T, R>(
    mut keys: Vec<Key>,
    read: impl Fn(Key) -> R,
) -> leasehold::Result<(BTreeMap<Key, T>, bool)>
where
    R: Future<Output = leasehold::Result<(Key, T)>>,
{
    let mut listed = HashSet::new();
    keys.retain(|key| listed.insert(key.clone()));
    let all = keys.len();
    let reading = stream::iter(keys).map(move |key: Key| {
        let reading = read(key);
        async move {
            // A read from an in-process store never yields, and renewals need this thread too.
            tokio::task::yield_now().await;
            reading.await
        }
    });
    let reading = reading.buffer_unordered(MAX_CONCURRENT_READS);
    let in_time = reading.take_until(tokio::time::sleep(READ_BUDGET));
    let found: BTreeMap<_, _> = in_time.try_collect().await?;
    let are_all = found.len() == all;
    Ok((found, are_all))
}

/// Collects the successful reads, and fails only if all of them failed. An unreachable server must
/// not hide the keys on other servers.
pub(crate) async fn collect_successful<T>(
    lines: impl Stream<Item = leasehold::Result<T>>,
) -> leasehold::Result<Vec<T>> {
    let lines: Vec<_> = lines.collect().await;
    let is_known = lines.iter().any(Result::is_ok);
    lines.into_iter().filter(|line| line.is_ok() || !is_known).collect()
}

pub(crate) async fn is_election(store: &Arc<dyn Store>, key: &Key) -> leasehold::Result<bool> {
    let record = record_of(store, key).await?;
    let kind = record.as_ref().and_then(|record| record["leasehold"].as_str());
    Ok(kind.is_some_and(|kind| kind.starts_with("election/")))
}

#[cfg(test)]
mod tests {
    use leasehold::{Error, ErrorKind};

    use super::*;

    #[tokio::test]
    async fn a_line_that_cannot_be_read_does_not_hide_the_others() {
        let away = || Err(Error::new(ErrorKind::Unavailable, "look", "away"));
        assert_eq!(
            collect_successful(stream::iter([Ok(1_u8), away(), Ok(3)])).await.unwrap(),
            [1_u8, 3]
        );
        assert!(collect_successful(stream::iter([away(), away()])).await.is_err());
    }
}
