//! Decides whether to reject a transfer to another store. A URL that looks wrong is reported first,
//! so that no error suggests a flag that would turn that mistake into data loss.

use std::collections::BTreeSet;
use std::time::Duration;

use leasehold_core::Key;
use leasehold_store::error::{ErrorKind, Result};
use leasehold_store::input::printable;
use leasehold_store::property::Property;

use super::diff::{Action, Diff, Request, Step};
use super::inventory::{Entry, Inventory, Role};
use super::options::{format_names, rejection};
use super::probe::PROBE_KEY;
use super::summaries::key_of;
use crate::client::Client;
use crate::clock;
use crate::records::JOBS;
use crate::stores::gate;
use crate::why::REPORT_BOARD_PREFIX;

/// How long a copy may outlive its original, because stores round retention times.
const RETENTION_SLACK: Duration = Duration::from_mins(2);
/// A store without a clock, such as etcd, may extend a record's retention by this factor.
const MAX_RETENTION_FACTOR: u32 = 5;

/// A client that finds the store closed releases its grant at once, so one listing that shows a lock
/// does not prove that the store is in use.
const MAX_LISTINGS: usize = 3;
const LISTING_INTERVAL: Duration = Duration::from_millis(300);

pub(super) async fn ensure_unlocked(request: &Request) -> Result<()> {
    // Locks under excluded prefixes may stay in the new store only if its tokens follow its clock.
    // Otherwise the tokens are raised by an offset, which also affects all longer prefixes.
    let follows_clock = request.new.store().guarantees().has(Property::FencesSurviveDataLoss);
    for (client, may_share) in [(request.old.as_ref(), true), (Some(&request.new), follows_clock)] {
        let Some(client) = client else { continue };
        let is_of_others = |key: &str| request.excluded.iter().any(|it| key.starts_with(it));
        ensure_no_locks(client, |key| !(may_share && is_of_others(key.as_str()))).await?;
    }
    Ok(())
}

/// Fails if a key that `counts` is held, awaited or frozen.
pub(super) async fn ensure_no_locks(client: &Client, counts: impl Fn(&Key) -> bool) -> Result<()> {
    // Ignore a probe lock left by a killed transfer, and a client's last contention report.
    let is_no_lock = |key: &str| key.ends_with(PROBE_KEY) || key.contains(REPORT_BOARD_PREFIX);
    let mut listings = 0;
    loop {
        let mut keys = client.store().all_keys("").await?;
        keys.retain(|key| !is_no_lock(key.as_str()) && counts(key));
        let Some(held) = format_names(keys.iter().map(Key::as_str)) else { return Ok(()) };
        listings += 1;
        if listings == MAX_LISTINGS {
            let detail = format!(
                "it has locks or freezes on {held}. Stop its clients, lift the freezes, and wait \
                 until `leasehold ls` is empty"
            );
            return Err(rejection(client, ErrorKind::InProgress, detail));
        }
        clock::sleep_until(clock::now() + LISTING_INTERVAL).await;
    }
}

/// The first problem with a plan, and how to fix it.
pub(super) fn objection(request: &Request, diff: &Diff) -> Option<String> {
    nesting(request, diff)
        .or_else(|| other_fleets(request, diff))
        .or_else(|| wrong_url(request, diff).filter(|_| !request.options.force))
        .or_else(|| wrong_source(request, diff).filter(|_| !request.options.force))
        .or_else(|| missing_option(request, diff))
}

/// Rejects an old store that an earlier move has replaced, or that no client appears to use.
fn wrong_source(Request { old, new, options, .. }: &Request, diff: &Diff) -> Option<String> {
    let (old, new) = (old.as_ref()?.store(), new.store());
    if let Some(closed) = diff.source.closure(&gate::layout(old.as_ref()))
        && closed.to != new.to_string()
    {
        return Some(format!(
            "the clients of {old} have already moved to {}, so its records are out of date. Move \
             from that store instead, or pass --force",
            printable(&closed.to)
        ));
    }
    (options.is_final && diff.moving(&diff.source).next().is_none()).then(|| {
        format!(
            "the old store {old} has no records, so its URL may be mistyped. Check the URL, or \
             pass --force if its clients only take locks"
        )
    })
}

fn keys<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> Option<String> {
    format_names(entries.into_iter().map(|it| it.key.as_str()))
}

/// If one store is a prefix inside the other, keys under that prefix are both originals and copies.
fn nesting(request: &Request, diff: &Diff) -> Option<String> {
    let Request { overlap, options, excluded, .. } = request;
    let is_in = |entry: &Entry, all: &BTreeSet<String>| all.iter().any(|it| entry.is_under(it));
    let twice = diff.source.entries.iter().filter(|it| {
        it.role != Role::Local && is_in(it, &overlap.old_in_new) && !is_in(it, excluded)
    });
    let mut unclear: Vec<_> = twice.collect();
    if !overlap.new_in_old.is_empty() && options.merge && !options.force {
        unclear.extend(surplus(diff));
    }
    Some(format!(
        "one URL is a prefix inside the other, so {} could belong to either. Move to an empty \
         third store first, such as a SQLite file, and from there to the new URL",
        keys(unclear)?
    ))
}

fn other_fleets(request: &Request, diff: &Diff) -> Option<String> {
    if let Some(fleets) = format_names(diff.fleets.difference(&diff.untouched).map(String::as_str))
    {
        if request.old.iter().chain([&request.new]).any(|it| it.handles().len() > 1) {
            return Some(format!(
                "the old store has records of other fleets, with the prefixes {fleets}, and each \
                 fleet is sharded differently. Pass --exclude-prefix for each of them, and move \
                 each one with its own URL"
            ));
        }
        if !request.options.all_prefixes {
            return Some(format!(
                "the old store has records of other fleets, with the prefixes {fleets}. Check the \
                 `prefix` option in both URLs. Pass --exclude-prefix for each fleet that stays, \
                 or --all-prefixes if their clients are moving too"
            ));
        }
    }
    let skipped = diff.steps.iter().filter(|it| it.action == Action::Skip);
    let skipped: BTreeSet<_> = skipped.map(|it| it.entry.key.as_str()).collect();
    let lists = diff.moving(&diff.source).filter(|it| it.key.as_str().starts_with(JOBS));
    let lists: Vec<_> = lists.map(Entry::body).collect();
    let jobs = lists.iter().filter_map(|it| it["keys"].as_array()).flatten().filter_map(key_of);
    Some(format!(
        "this fleet's jobs {} start with an excluded prefix, so they would run again. Move to a \
         dedicated store, with --all-prefixes instead of --exclude-prefix",
        format_names(jobs.filter(|job| skipped.contains(job)))?
    ))
}

/// Records that decide whether work runs and exist only in the new store.
fn surplus(diff: &Diff) -> Vec<&Entry> {
    let departure = diff.source.departures().into_values().filter_map(Entry::fence).max();
    let notes = diff.source.departures().into_values();
    let first = notes.filter_map(|it| it.body()["since"].as_u64()).min().map(Duration::from_millis);
    let age = first.map_or(Duration::ZERO, |first| clock::wall().saturating_sub(first));
    // A record is ignored if it may just be a copy that outlived its original. On a store without a
    // clock, that allowance grows with the time since the fleet left, and after a few hours it
    // covers every idempotency key. It therefore must not apply when deleting from an unrelated
    // store.
    let wipes = diff.steps.iter().any(|it| it.action == Action::Delete) && !are_related(diff);
    let has_outlived = |it: &Entry| {
        let is_copy = it.kind == "limiter" || (it.kind == "idempotency" && it.fence() <= departure);
        let longest = if it.has_clock || wipes {
            RETENTION_SLACK
        } else {
            RETENTION_SLACK + age * MAX_RETENTION_FACTOR
        };
        departure.is_some() && it.left() <= longest && is_copy
    };
    let steps = diff.steps.iter().filter(|it| matches!(it.action, Action::Keep | Action::Delete));
    let entries = steps.filter_map(|it| it.before.as_ref());
    entries.filter(|it| it.role == Role::Work && !has_outlived(it)).collect()
}

/// Whether one store has received records from the other. Separate fleets never write the same
/// fencing token and time.
fn are_related(diff: &Diff) -> bool {
    let has_token = |it: &Entry| ["job", "idempotency", "election", "history"].contains(&&*it.kind);
    let beginnings = |side: &Inventory| -> BTreeSet<u64> {
        let ledgers = diff.moving(side).filter(|it| it.kind == "budget");
        ledgers.filter_map(|it| it.body()["since"].as_u64()).collect()
    };
    diff.steps.iter().any(|it| it.action == Action::Present && has_token(&it.entry))
        || !beginnings(&diff.source).is_disjoint(&beginnings(&diff.target))
}

fn wrong_url(Request { old, options, .. }: &Request, diff: &Diff) -> Option<String> {
    let old = old.as_ref()?.store();
    let surplus = if options.merge && !options.delete { Vec::new() } else { surplus(diff) };
    let replaced = diff.steps.iter().filter(|it| it.action == Action::Overwrite);
    let replaced: Vec<_> = replaced.filter(|it| it.entry.role == Role::Work).collect();
    let newer =
        replaced.iter().filter_map(|it| it.lost().filter(|own| own.fence() > it.entry.fence()));
    let lost = surplus.iter().copied().chain(replaced.iter().filter_map(|it| it.lost()));
    let departures = diff.target.departures();
    // Whether a record was written after the fleet left. Slot counts and limiters have no fencing
    // token, but most stores take all record versions from one counter.
    let is_later = |it: &&Entry| {
        departures
            .get(&it.shard)
            .is_some_and(|note| it.fence() > note.fence() || it.version > note.version)
    };
    let brought = diff.moving(&diff.source).filter(|it| it.role == Role::Work).count();
    let reason = if diff.moving(&diff.source).next().is_none() {
        let lost = keys(lost).or_else(|| keys(diff.steps.iter().filter_map(Step::lost)))?;
        format!("it has records for {lost}, but the old store {old} is empty")
    } else if let Some(later) = keys(lost.filter(is_later)) {
        format!(
            "it recorded {later} after the fleet moved away, so it is still in use, possibly by a \
             fleet that needs --exclude-prefix"
        )
    } else if surplus.len() > brought {
        let (count, keys) = (surplus.len(), keys(surplus)?);
        format!(
            "the old store {old} is missing {count} work records ({keys}), and only has {brought}"
        )
    } else if are_related(diff) {
        return None;
    } else {
        let keys = keys(surplus.iter().copied().chain(newer))?;
        format!(
            "it has its own records for {keys}, and no records in common with the old store {old}"
        )
    };
    Some(format!(
        "{reason}. Check both URLs and their order. --merge keeps records that exist only in the \
         new store. Discarding records requires --force, and their work will then run again"
    ))
}

fn missing_option(Request { options, .. }: &Request, diff: &Diff) -> Option<String> {
    let replaced = diff.steps.iter().filter(|it| it.action == Action::Overwrite);
    let differing = replaced.filter_map(Step::lost).filter(|it| it.role != Role::Summary);
    if let Some(keys) = keys(differing).filter(|_| !options.overwrite) {
        return Some(format!(
            "its records for {keys} differ from the old store's. If clients are already using it, \
             the move is complete. If the old store has the newer records, pass --overwrite"
        ));
    }
    let keys = keys(surplus(diff)).filter(|_| !options.delete && !options.merge)?;
    Some(format!(
        "it has records for {keys} that the old store lacks, so their work would be treated as \
         done. Pass --merge to keep them, or --delete if they are left over from a rehearsal"
    ))
}
