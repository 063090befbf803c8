//! Operations that need a connection but no particular session: inspecting a lock's queue, listing
//! keys and revoking claims.

use futures::future::try_join_all;
use leasehold_core::{ClaimId, Key, Line, LineHead};
use leasehold_store::error::ErrorKind;

use super::config::Config;
use super::label;
use super::names::Contender;
use super::nodes::{parse_queue, queue_path, read_node, read_queue};
use super::paths::{key_of, text_of};
use super::wire::{ANY_VERSION, Code, EnsembleLink, Failure, FailureExt as _, Request, Sign, Stat};

/// Limits the search for keys, because an ensemble may have millions of nodes that are not locks.
const MAX_SCANNED_NODES: usize = 200_000;
/// Keeps `is_awaited` cheap, because a client calls it regularly while its tasks pass a lock
/// around.
const WAITER_CHECK_LIMIT: i32 = 16;
const MAX_CONCURRENT_REQUESTS: usize = 512;

/// Lists all nodes, but only reads the data of the holders and the first `max` waiters.
pub(super) async fn head(
    link: &EnsembleLink,
    config: &Config,
    key: &Key,
    max: usize,
) -> Result<LineHead, Failure> {
    let parent = queue_path(config, key);
    let mut queue = read_queue(link, &parent).await?;
    let mut nodes: Vec<Option<(Vec<u8>, Stat)>> = Vec::new();
    loop {
        // A claim that was released after the listing has no node.
        let gone = nodes.iter().skip(queue.holders).filter(|node| node.is_none()).count();
        let wanted = queue.holders.saturating_add(max).saturating_add(gone);
        let (known, wanted) = (nodes.len(), wanted.min(queue.contenders.len()));
        if wanted <= known {
            break;
        }
        let reading = queue.contenders[known..wanted]
            .iter()
            .map(|contender| read_node(link, format!("{parent}/{}", contender.name)));
        nodes.extend(try_join_all(reading).await?);
        // Holders with fewer units than their names say leave room for others.
        queue.amend(nodes.iter().enumerate().skip(known).map(|(position, node)| {
            (position, node.as_ref().map_or(0, |(data, _)| label::units(data)))
        }));
    }
    let (mut seen, others) = (Line::default(), queue.contenders.len() - nodes.len());
    for (position, node) in nodes.into_iter().enumerate() {
        let Some((data, stat)) = node else { continue };
        let contender = &queue.contenders[position];
        if queue.holds(position) {
            seen.holders.push(label::holder(contender, &data, &stat));
        } else {
            seen.waiters.push(label::party(contender, &data, &stat));
        }
    }
    let mut head = seen.head(max);
    head.more_waiters += others;
    Ok(head)
}

/// Whether the key may have a waiter, judged by node names alone.
///
/// With more than [`WAITER_CHECK_LIMIT`] children, the result is `true` even if they are all
/// holders or belong to other keys. After an amendment, a holder may also be mistaken for a waiter.
///
/// The member is synced first. It can lag the leader by seconds, and a stale `false` would let the
/// holder keep the lock for that long.
pub(super) async fn is_awaited(
    link: &EnsembleLink,
    config: &Config,
    key: &Key,
) -> Result<bool, Failure> {
    let path = queue_path(config, key);
    let synced = link.request(Request::sync(path.clone()));
    let node = link.request(Request::exists(path.clone()));
    synced.await?;
    let children = match node.await {
        Ok(stat) => stat.children,
        Err(failure) if failure.has_code(Code::NO_NODE) => 0,
        Err(failure) => return Err(failure),
    };
    if !(2..=WAITER_CHECK_LIMIT).contains(&children) {
        return Ok(children > WAITER_CHECK_LIMIT);
    }
    let queue = parse_queue(link.request(Request::children(path)).await)?;
    Ok(queue.holders < queue.contenders.len())
}

/// Forcibly removes a leasehold claim. Returns `false` if it does not exist.
pub(super) async fn revoke(
    link: &EnsembleLink,
    config: &Config,
    key: &Key,
    claim: ClaimId,
) -> Result<bool, Failure> {
    let parent = queue_path(config, key);
    let queue = read_queue(link, &parent).await?;
    let mut revoked = false;
    for contender in queue.contenders.iter().filter(|one| one.claim == Some(claim)) {
        let path = format!("{parent}/{}", contender.name);
        match read_node(link, path.clone()).await? {
            Some((data, _)) if label::is_ours(&data) => {}
            _ => continue,
        }
        match link.request(Request::delete(path, ANY_VERSION)).await {
            Ok(()) => revoked = true,
            Err(failure) if failure.has_code(Code::NO_NODE) => {}
            Err(failure) => return Err(failure),
        }
    }
    Ok(revoked)
}

/// Lists the keys with `prefix` that have a leasehold claim and at least `min_contenders`
/// contenders. This only walks the parts of the chroot that can contain such a key.
pub(super) async fn keys(
    link: &EnsembleLink,
    config: &Config,
    prefix: &str,
    min_contenders: usize,
) -> Result<Vec<Key>, Failure> {
    link.request(Request::sync("/".to_owned())).await?;
    let (mut found, mut seen) = (Vec::new(), 0);
    // These paths are relative to the chroot.
    let mut level = vec![String::new()];
    while !level.is_empty() {
        seen += level.len();
        if seen > MAX_SCANNED_NODES {
            let detail = format!(
                "there are more than {MAX_SCANNED_NODES} nodes to scan. Use a longer prefix"
            );
            return Err(Failure::new(ErrorKind::Unsupported, detail));
        }
        let mut next = Vec::new();
        for batch in level.chunks(MAX_CONCURRENT_REQUESTS) {
            // Sequential requests would take minutes on a large ensemble.
            let scans =
                batch.iter().map(|path| scan_node(link, config, path, prefix, min_contenders));
            for (key, below) in try_join_all(scans).await? {
                found.extend(key);
                next.extend(below);
            }
        }
        level = next;
    }
    found.sort();
    Ok(found)
}

/// Returns the node's key if that should be listed, and the children that may lead to other
/// matching keys.
async fn scan_node(
    link: &EnsembleLink,
    config: &Config,
    path: &str,
    prefix: &str,
    min_contenders: usize,
) -> Result<(Option<Key>, Vec<String>), Failure> {
    let node = format!("{}{path}", config.chroot);
    let node = if node.is_empty() { "/".to_owned() } else { node };
    let names = match link.request(Request::children(node)).await {
        Ok(names) => names,
        // The node is gone, or we may not read it.
        Err(Failure { sign: Sign::Answered(Code::NO_NODE | Code::NO_AUTH), .. }) => Vec::new(),
        Err(failure) => return Err(failure),
    };
    let (mut contenders, mut below) = (Vec::new(), Vec::new());
    for name in names {
        match Contender::parse(&name) {
            Some(contender) => contenders.push(contender),
            None => below.push(format!("{path}/{name}")),
        }
    }
    below.retain(|path| may_match_prefix(path, prefix));
    let key = key_of(path)
        .filter(|key| key.as_str().starts_with(prefix) && contenders.len() >= min_contenders);
    let is_listed = key.is_some() && has_leasehold_claim(link, config, path, &contenders).await?;
    Ok((key.filter(|_| is_listed), below))
}

async fn has_leasehold_claim(
    link: &EnsembleLink,
    config: &Config,
    path: &str,
    contenders: &[Contender],
) -> Result<bool, Failure> {
    for contender in contenders.iter().filter(|one| one.claim.is_some()) {
        match read_node(link, format!("{}{path}/{}", config.chroot, contender.name)).await {
            Ok(Some((data, _))) if label::is_ours(&data) => return Ok(true),
            Ok(_) | Err(Failure { sign: Sign::Answered(Code::NO_AUTH), .. }) => {}
            Err(failure) => return Err(failure),
        }
    }
    Ok(false)
}

fn may_match_prefix(path: &str, prefix: &str) -> bool {
    let Some(text) = text_of(path) else { return false };
    text.starts_with(prefix) || prefix.starts_with(&format!("{text}/"))
}
