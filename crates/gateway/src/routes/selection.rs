//! Filters and sorts keys by their holders and waiters, for `/v1/lines`.

use std::cmp::Reverse;
use std::time::Duration;

use leasehold::internal::Contention;
use leasehold::{Key, Line, Moment, Party, clock};

use crate::gateway::Gateway;
use crate::request::input::{LineOrder, LinesWanted, search_text};

pub(crate) struct Selection<'a> {
    pub(crate) keys: Vec<&'a Key>,
    pub(crate) is_complete: bool,
    pub(crate) age: Option<Duration>,
}

/// Filters and sorts `keys`. Keys with waiters are few and cheap to read, so the full scan is only
/// used when the query needs it.
pub(crate) async fn select<'a>(
    gateway: &Gateway,
    mut keys: Vec<&'a Key>,
    wanted: &LinesWanted,
    contention: &Contention,
) -> leasehold::Result<Selection<'a>> {
    let text = search_text(&wanted.text);
    let is_by_time = matches!(wanted.sort, LineOrder::Age | LineOrder::Left);
    let needs_scan = is_by_time || !text.is_empty();
    let needs_waiters = wanted.waiting || wanted.sort == LineOrder::Waiters || !text.is_empty();
    let awaited = if needs_waiters { Some(gateway.cache.wait_graph().await?) } else { None };
    let scan = if needs_scan { Some(gateway.cache.scan().await?) } else { None };
    let line = |key: &Key| awaited.as_ref()?.lines.get(key);
    let snapshot = |key: &Key| scan.as_ref()?.snapshots.get(key);
    let waiters = |key: &Key| {
        line(key).map_or(0, |line| callers_in(line).count()) + contention.queued(key).unwrap_or(0)
    };
    keys.retain(|key| {
        let mut lines = line(key).into_iter().chain(snapshot(key).map(|seen| &seen.line));
        (!wanted.waiting || waiters(key) > 0)
            && (key.as_str().to_lowercase().contains(&text) || lines.any(|it| mentions(it, &text)))
    });
    let now = clock::now();
    keys.sort_by_cached_key(|key| {
        let rank = match wanted.sort {
            LineOrder::Key => Some(0),
            LineOrder::Waiters => i128::try_from(waiters(key)).ok().map(|waiters| -waiters),
            order => snapshot(key).and_then(|seen| by_time(order, &seen.line, seen.at, now)),
        };
        // Keys without a rank sort last in both directions.
        let rank = rank.map(|rank| if wanted.reverse { rank } else { -rank });
        Reverse(rank)
    });
    if wanted.reverse && wanted.sort == LineOrder::Key {
        keys.reverse();
    }
    let is_complete = awaited.as_ref().is_none_or(|awaited| awaited.are_complete)
        && scan.as_ref().is_none_or(|scan| scan.is_complete);
    Ok(Selection { keys, is_complete, age: scan.map(|scan| scan.age()) })
}

/// A line's waiters without any freeze, which also queues behind the holders.
pub(crate) fn callers_in(line: &Line) -> impl Iterator<Item = &Party> {
    line.waiters.iter().filter(|waiter| !waiter.is_freeze())
}

/// Whether any holder's or waiter's owner or note contains `text`, which must be lowercase.
fn mentions(line: &Line, text: &str) -> bool {
    let parties = line.holders.iter().chain(&line.waiters);
    let mut texts = parties.flat_map(|party| [&party.owner, &party.note]);
    texts.any(|it| it.as_str().to_lowercase().contains(text))
}

/// The sort rank of a queue that was read at `at`. Lower ranks sort first.
fn by_time(order: LineOrder, line: &Line, at: Moment, now: Moment) -> Option<i128> {
    let holder = line.holders.first()?;
    let nanos = |span: Duration| i128::try_from(span.as_nanos()).ok();
    let passed = nanos(now.since(at))?;
    match order {
        LineOrder::Left => Some(nanos(holder.left?)? - passed),
        _ => Some(-nanos(holder.age?)? - passed),
    }
}
