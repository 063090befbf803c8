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
use super::line::Lineup;
use super::paths::path_of;
use super::wire::{Code, EnsembleLink, Failure, FailureExt as _, Request, Stat, TypedRequest};

pub(super) const LOOKS: u32 = 16;
/// The server may delete a new parent while it is still empty.
const PARENTS: u32 = 5;
/// The servers' `znode.container.checkIntervalMs`.
const SWEEP: Duration = Duration::from_mins(1);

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
        if *since + SWEEP <= now {
            (*since, *paths) = (now, HashSet::new());
        }
        ancestors(path).filter(|path| paths.insert(hash(path))).collect()
    }
}

/// The member may lag behind the leader, so it is synced first.
pub(super) async fn read_line(link: &EnsembleLink, parent: &str) -> LinkResult<Lineup> {
    let synced = link.ask(Request::sync(parent.to_owned()));
    let children = link.ask(Request::children(parent.to_owned()));
    synced.await?;
    line_in(children.await)
}

/// The queue is empty if the parent does not exist.
pub(super) fn line_in(answer: LinkResult<Vec<String>>) -> LinkResult<Lineup> {
    match answer {
        Ok(children) => Ok(Lineup::of(&children)),
        Err(failure) if failure.is(Code::NO_NODE) => Ok(Lineup::default()),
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
    let mut refusal = Failure::answered(Code::NO_NODE);
    for _ in 0..=PARENTS {
        let making: Vec<_> = missing.into_iter().map(|parent| link.ask(parent)).collect();
        let created = create();
        for made in join_all(making).await {
            // Keep the root cause. If one parent is rejected, its descendants fail with "no node".
            if let Err(failure) = made
                && !failure.is(Code::NODE_EXISTS)
                && !failure.is(Code::NO_NODE)
            {
                refusal = failure;
            }
        }
        if let Some(created) = created.await? {
            return Ok(created);
        }
        missing = parents();
    }
    Err(refusal)
}

pub(super) async fn read_node(
    link: &EnsembleLink,
    path: String,
) -> LinkResult<Option<(Vec<u8>, Stat)>> {
    node_in(link.ask(Request::data(path)).await)
}

fn node_in(answer: LinkResult<(Vec<u8>, Stat)>) -> LinkResult<Option<(Vec<u8>, Stat)>> {
    match answer {
        Ok(node) => Ok(Some(node)),
        Err(failure) if failure.is(Code::NO_NODE) => Ok(None),
        Err(failure) => Err(failure),
    }
}

/// Like [`read_node`], but syncs the member first.
pub(super) async fn read_fresh(
    link: &EnsembleLink,
    path: &str,
) -> LinkResult<Option<(Vec<u8>, Stat)>> {
    let synced = link.ask(Request::sync(path.to_owned()));
    let node = read_node(link, path.to_owned());
    let (synced, node) = futures::join!(synced, node);
    synced?;
    node
}

pub(super) fn line_path(config: &Config, key: &Key) -> String {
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

pub(super) fn units_in(answer: LinkResult<(Vec<u8>, Stat)>) -> LinkResult<Option<u32>> {
    Ok(node_in(answer)?.map(|(data, _)| label::units(&data)))
}
