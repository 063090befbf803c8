//! Compares two stores' records and decides what a transfer does with each, without I/O.

use std::collections::{BTreeMap, BTreeSet};

use leasehold_core::Key;
use serde_json::Value;

use super::inventory::{Entry, Inventory, Role, Router};
use super::options::TransferOptions;
use super::probe::Overlap;
use super::summaries::{self, Summaries, key_of};
use crate::client::Client;
use crate::recorder::budget;
use crate::records::EXPERIENCES;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Copy,
    /// Add elements to a summary in the new store.
    Merge,
    Overwrite,
    Delete,
    /// The new store already has the record.
    Present,
    /// Leave the new store's record as it is.
    Keep,
    /// The record belongs to another fleet.
    Skip,
}

pub(super) struct Step {
    pub(super) action: Action,
    pub(super) entry: Entry,
    /// The record that the new store currently has under this key.
    pub(super) before: Option<Entry>,
}

impl Step {
    pub(super) const fn writes(&self) -> bool {
        matches!(self.action, Action::Copy | Action::Merge | Action::Overwrite | Action::Delete)
    }

    pub(super) fn value(&self) -> &[u8] {
        if self.action == Action::Delete { &[] } else { &self.entry.value }
    }

    /// The record that this step destroys.
    pub(super) fn lost(&self) -> Option<&Entry> {
        self.before.as_ref().filter(|_| matches!(self.action, Action::Overwrite | Action::Delete))
    }
}

#[derive(Debug, Clone)]
pub(super) struct Request {
    /// `None` when restoring from an undo file.
    pub(super) old: Option<Client>,
    pub(super) new: Client,
    pub(super) options: TransferOptions,
    pub(super) excluded: BTreeSet<String>,
    pub(super) overlap: Overlap,
}

pub(super) struct Diff {
    pub(super) source: Inventory,
    pub(super) target: Inventory,
    pub(super) fleets: BTreeSet<String>,
    /// Prefixes that the transfer ignores in both stores.
    pub(super) untouched: BTreeSet<String>,
    pub(super) steps: Vec<Step>,
}

type Places<'a> = BTreeMap<(usize, &'a Key), &'a Entry>;

impl Diff {
    pub(super) fn new(request: &Request, source: Inventory, target: Inventory) -> Self {
        let Overlap { new_in_old, old_in_new, .. } = &request.overlap;
        let untouched = &(new_in_old | old_in_new) | &request.excluded;
        let mut fleets = untouched.clone();
        fleets.extend(source.fleets().chain(target.fleets()).map(str::to_owned));
        let mut diff = Self { source, target, fleets, untouched, steps: Vec::new() };
        // Whatever the options, never delete another fleet's records if the old store has nothing
        // under that fleet's prefix.
        let is_absent = |fleet: &&String| !diff.moving(&diff.source).any(|it| it.is_under(fleet));
        let absent: Vec<_> = diff.fleets.iter().filter(is_absent).cloned().collect();
        diff.untouched.extend(absent);
        diff.steps = diff.of_single_keys(request);
        for shard in 0..request.new.handles().len() {
            diff.steps.extend(diff.of_summaries(request, shard));
        }
        for (action, side) in [(Action::Skip, &diff.source), (Action::Keep, &diff.target)] {
            let others = side.entries.iter().filter(|it| it.role != Role::Local && !diff.moves(it));
            let steps: Vec<_> =
                others.map(|it| Step { action, entry: it.clone(), before: None }).collect();
            diff.steps.extend(steps);
        }
        diff
    }

    fn moves(&self, entry: &Entry) -> bool {
        entry.role != Role::Local && !self.untouched.iter().any(|prefix| entry.is_under(prefix))
    }

    pub(super) fn moving<'a>(&'a self, side: &'a Inventory) -> impl Iterator<Item = &'a Entry> {
        side.entries.iter().filter(|it| self.moves(it))
    }

    /// The longest known prefix that matches a record.
    pub(super) fn fleet_of(&self, entry: &Entry) -> &str {
        self.fleets.iter().rfind(|prefix| entry.is_under(prefix)).map_or("", String::as_str)
    }

    fn places(&self) -> Places<'_> {
        self.moving(&self.target).map(|it| ((it.shard, &it.key), it)).collect()
    }

    fn of_single_keys(&self, Request { old, new, options, .. }: &Request) -> Vec<Step> {
        let router = Router::new(self.source.entries.iter().chain(&self.target.entries));
        // Resharding can leave behind records that no client reads.
        let is_read = |it: &Entry| old.as_ref().is_none_or(|old| router.belongs(it, old, it.shard));
        let records =
            self.moving(&self.source).filter(|it| it.role != Role::Summary && is_read(it));
        let records: BTreeMap<_, _> = records.map(|it| (&it.key, it)).collect();
        let (mut places, mut steps) = (self.places(), Vec::new());
        for entry in records.into_values() {
            let yields = entry.role == Role::Report && options.merge && !options.overwrite;
            for shard in (0..new.handles().len()).filter(|at| router.belongs(entry, new, *at)) {
                let before = places.remove(&(shard, &entry.key)).cloned();
                let action = match &before {
                    None => Action::Copy,
                    Some(before) if before.value == entry.value => Action::Present,
                    Some(_) if yields => Action::Keep,
                    Some(_) => Action::Overwrite,
                };
                let mut entry = entry.clone();
                entry.shard = shard;
                steps.push(Step { action, entry, before });
            }
        }
        for entry in places.into_values() {
            if entry.role != Role::Summary && router.belongs(entry, new, entry.shard) {
                let deletes = options.delete && entry.role == Role::Work;
                let action = if deletes { Action::Delete } else { Action::Keep };
                steps.push(Step { action, entry: entry.clone(), before: Some(entry.clone()) });
            }
        }
        steps
    }

    fn of_summaries(&self, request: &Request, shard: usize) -> Vec<Step> {
        // If both stores share a shard, the old one still needs its summaries.
        let replaces = request.options.delete && !request.overlap.shared.contains(&shard);
        let deleted = self.steps.iter().filter(|it| it.action == Action::Delete);
        let deleted: BTreeSet<_> = deleted.map(|it| it.entry.key.as_str()).collect();
        let is_here = |it: &&Entry| it.role == Role::Summary && it.shard == shard;
        let (mut places, mut merged) = (self.places(), Summaries::default());
        for entry in places.values().copied().filter(is_here).filter(|_| !replaces) {
            let stays = |element: &Value| key_of(element).is_none_or(|key| !deleted.contains(key));
            merged.add(entry.key.as_str(), summaries::filtered(entry, stays), entry.until);
        }
        self.add_source(request, shard, &mut merged);
        let brought: BTreeSet<_> = self.moving(&self.source).map(|it| &it.key).collect();
        let mut steps = Vec::new();
        for entry in merged.into_entries(shard) {
            let before = places.get(&(shard, &entry.key)).map(|it| (*it).clone());
            let action =
                match &before {
                    None => Action::Copy,
                    Some(before) if before.body() == entry.body() => {
                        if brought.contains(&entry.key) { Action::Present } else { Action::Keep }
                    }
                    Some(before) if replaces || before.role != Role::Summary => Action::Overwrite,
                    Some(_) => Action::Merge,
                };
            steps.push(Step { action, entry, before });
        }
        places
            .retain(|_, entry| is_here(entry) && steps.iter().all(|it| it.entry.key != entry.key));
        for entry in places.into_values() {
            steps.push(Step {
                action: Action::Delete,
                entry: entry.clone(),
                before: Some(entry.clone()),
            });
        }
        steps
    }

    /// Adds the elements of the old summaries that belong on this new shard.
    fn add_source(&self, Request { old, new, .. }: &Request, shard: usize, to: &mut Summaries) {
        let is_at = |client: &Client, key: &str, shard: usize| {
            Key::new(key).is_ok_and(|key| client.store().shard_of(&key) == shard)
        };
        let moved = self.steps.iter().filter(|it| it.action != Action::Delete);
        let moved: BTreeSet<_> = moved.map(|it| it.entry.key.as_str()).collect();
        let all: Vec<_> = self.moving(&self.source).filter(|it| it.role == Role::Summary).collect();
        let shards = new.handles().len() as u64;
        for entry in &all {
            let name = entry.key.as_str();
            // A job's list entry moves even if its record was lost, so that monitors keep reporting
            // the loss.
            let counts = |key: &str| {
                moved.contains(key) || old.as_ref().is_none_or(|old| is_at(old, key, entry.shard))
            };
            let mut part = match name {
                // All shards share this list.
                EXPERIENCES if is_at(new, name, shard) => entry.body(),
                EXPERIENCES => continue,
                _ => summaries::filtered(entry, |element| match key_of(element) {
                    Some(key) => is_at(new, key, shard) && counts(key),
                    // A budget sample has a hash instead of a key, so the hash chooses its shard.
                    None => element[0].as_u64().is_none_or(|id| id % shards == shard as u64),
                }),
            };
            if name == budget::NAME
                && let Some(whole) = summaries::whole_budget(&all)
            {
                part["limit"] = (whole / shards).into();
            }
            to.add(name, part, entry.until);
        }
    }
}
