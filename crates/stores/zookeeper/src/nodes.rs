//! Helpers for reading nodes and queues, and for creating parent nodes.

use std::collections::HashSet;
use std::time::Duration;

use futures::future::join_all;
use leasehold_core::shard::hash;
use leasehold_core::{Key, Moment};
use leasehold_store::clock;
use parking_lot::Mutex;

use super::config::Config;
use super::label;
use super::paths::path_of;
use super::queue::Queue;
use super::wire::{Code, EnsembleLink, Failure, FailureExt as _, Request, Stat, TypedRequest};

pub(super) const MAX_WRITE_ATTEMPTS: u32 = 16;
/// Creating parents is retried, because the server may delete a new one while it is still empty.
const MAX_PARENT_RETRIES: u32 = 5;
/// How often the servers delete empty parents (the default `znode.container.checkIntervalMs`).
const CONTAINER_SWEEP_INTERVAL: Duration = Duration::from_mins(1);

pub(super) type LinkResult<T> = Result<T, Failure>;

/// The hashed paths of the parents that this handle's claims used recently.
///
/// These nodes probably exist, and all others probably do not. A claim creates the missing ones
/// along with its own node, or the first claim on each key would fail and need a retry.
#[derive(Debug, Default)]
pub(super) struct UsedParents(Mutex<(Moment, HashSet<u64>)>);

impl UsedParents {
    /// Returns `path` and its ancestors that are probably missing, root first, and marks them as
    /// used.
    pub(super) fn missing(&self, path: &str) -> Vec<String> {
        let now = clock::now();
        let mut used = self.0.lock();
        let (since, paths) = &mut *used;
        if *since + CONTAINER_SWEEP_INTERVAL <= now {
            (*since, *paths) = (now, HashSet::new());
        }
        ancestors(path).filter(|path| paths.insert(hash(path))).collect()
    }
}

/// Lists a lock's queue. The connected server may lag behind the leader, so it is synced first.
pub(super) async fn read_queue(link: &EnsembleLink, parent: &str) -> LinkResult<Queue> {
    let synced = link.request(Request::sync(parent.to_owned()));
    let children = link.request(Request::children(parent.to_owned()));
    synced.await?;
    parse_queue(children.await)
}

pub(super) fn parse_queue(response: LinkResult<Vec<String>>) -> LinkResult<Queue> {
    match response {
        Ok(children) => Ok(Queue::of(&children)),
        Err(failure) if failure.has_code(Code::NO_NODE) => Ok(Queue::default()),
        Err(failure) => Err(failure),
    }
}

/// Pipelines `create` behind the requests for the probably `missing` parents. If it returns `None`
/// because a parent is still missing, creates all `parents`, root first, and retries.
pub(super) async fn with_parents<T, F: Future<Output = LinkResult<Option<T>>>>(
    link: &EnsembleLink,
    mut missing: Vec<TypedRequest<()>>,
    parents: impl Fn() -> Vec<TypedRequest<()>>,
    create: impl Fn() -> F,
) -> LinkResult<T> {
    let mut rejection = Failure::answered(Code::NO_NODE);
    for _ in 0..=MAX_PARENT_RETRIES {
        let making: Vec<_> = missing.into_iter().map(|parent| link.request(parent)).collect();
        let created = create();
        for made in join_all(making).await {
            // Keep the root cause. If one parent is rejected, its descendants fail with "no node".
            if let Err(failure) = made
                && !failure.has_code(Code::NODE_EXISTS)
                && !failure.has_code(Code::NO_NODE)
            {
                rejection = failure;
            }
        }
        if let Some(created) = created.await? {
            return Ok(created);
        }
        missing = parents();
    }
    Err(rejection)
}

pub(super) async fn read_node(
    link: &EnsembleLink,
    path: String,
) -> LinkResult<Option<(Vec<u8>, Stat)>> {
    node_in(link.request(Request::data(path)).await)
}

fn node_in(response: LinkResult<(Vec<u8>, Stat)>) -> LinkResult<Option<(Vec<u8>, Stat)>> {
    match response {
        Ok(node) => Ok(Some(node)),
        Err(failure) if failure.has_code(Code::NO_NODE) => Ok(None),
        Err(failure) => Err(failure),
    }
}

/// Like [`read_node`], but syncs the member first.
pub(super) async fn read_fresh(
    link: &EnsembleLink,
    path: &str,
) -> LinkResult<Option<(Vec<u8>, Stat)>> {
    let synced = link.request(Request::sync(path.to_owned()));
    let node = read_node(link, path.to_owned());
    let (synced, node) = futures::join!(synced, node);
    synced?;
    node
}

pub(super) fn queue_path(config: &Config, key: &Key) -> String {
    format!("{}{}", config.chroot, path_of(key))
}

pub(super) fn name_of(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

/// `/a`, `/a/b` and `/a/b/c` for `/a/b/c`.
pub(super) fn ancestors(path: &str) -> impl Iterator<Item = String> {
    path.char_indices()
        .skip(1)
        .filter(|(_, c)| *c == '/')
        .map(|(at, _)| path[..at].to_owned())
        .chain([path.to_owned()])
}

pub(super) fn parse_units(response: LinkResult<(Vec<u8>, Stat)>) -> LinkResult<Option<u32>> {
    Ok(node_in(response)?.map(|(data, _)| label::units(&data)))
}
