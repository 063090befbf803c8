//! Splits and merges *summaries*, the records that cover many keys: lists, incidents, operator
//! actions and the budget.
//!
//! Every shard and every fleet has its own copy under the same name. Each is a JSON object whose
//! arrays merge as sets, and whose numbers are times that merge by maximum.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use leasehold_core::{Key, Moment, Record};
use serde_json::{Value, json};

use super::inventory::Entry;
use crate::clock;
use crate::key_list::{
    self, DIRECTORY_KIND, FIRST_RECORD_CAPACITY, MIN_INCOMPLETE_TIME, PAGE_KIND,
};
use crate::recorder::budget;
use crate::records::{JOBS, OFFICES, millis};

/// The key that an array element describes.
pub(super) fn key_of(element: &Value) -> Option<&str> {
    element.as_str().or_else(|| element[0].as_str()).or_else(|| element["key"].as_str())
}

pub(super) fn filtered(entry: &Entry, is_wanted: impl Fn(&Value) -> bool) -> Value {
    let mut body = entry.body();
    let fields = body.as_object_mut().into_iter().flat_map(|fields| fields.values_mut());
    for elements in fields.filter_map(Value::as_array_mut) {
        elements.retain(&is_wanted);
    }
    body
}

/// The total budget of all shards, if an operator has set one.
pub(super) fn whole_budget(summaries: &[&Entry]) -> Option<u64> {
    let ledgers = summaries.iter().filter(|it| it.key.as_str() == budget::NAME);
    ledgers.filter_map(|it| it.body()["limit"].as_u64()).reduce(u64::saturating_add)
}

struct Summary {
    body: Value,
    until: Moment,
    /// The size of the largest input, in bytes.
    largest: usize,
}

/// One new shard's summaries, by name.
#[derive(Default)]
pub(super) struct Summaries(BTreeMap<String, Summary>);

impl Summaries {
    pub(super) fn add(&mut self, name: &str, part: Value, until: Moment) {
        let empty = || Summary { body: json!({}), until, largest: 0 };
        let summary = self.0.entry(name.to_owned()).or_insert_with(empty);
        summary.until = summary.until.max(until);
        summary.largest = summary.largest.max(size(&part));
        let Value::Object(fields) = part else { return };
        for (field, new) in fields {
            match (&mut summary.body[&field], new) {
                (Value::Array(known), Value::Array(new)) => {
                    let ids: BTreeSet<_> = known.iter().map(identity).collect();
                    known.extend(new.into_iter().filter(|it| !ids.contains(&identity(it))));
                    // Keep incidents and actions in time order. Other elements have no `at` field.
                    known.sort_by_key(|it| it["at"].as_u64());
                }
                (known, new) if known.is_null() || new.as_u64() > known.as_u64() => *known = new,
                _ => {}
            }
        }
    }

    pub(super) fn into_entries(mut self, shard: usize) -> Vec<Entry> {
        let lists = self.0.keys().filter(|name| name.ends_with(JOBS) || name.ends_with(OFFICES));
        let lists: Vec<_> = lists.cloned().collect();
        for list in &lists {
            self.spill(list);
        }
        let entry = |(name, mut summary): (String, Summary)| {
            truncate(&mut summary.body);
            let value = summary.body.to_string().into_bytes().into();
            Some(Entry::new(shard, Key::new(&name).ok()?, value, summary.until))
        };
        self.0.into_iter().filter_map(entry).collect()
    }

    /// Moves keys that do not fit in a list's first record to its pages.
    fn spill(&mut self, list: &str) {
        let Some(first) = self.0.get_mut(list) else { return };
        let mut excess = size(&first.body).saturating_sub(first.largest.max(FIRST_RECORD_CAPACITY));
        let (until, mut pages) = (first.until, BTreeMap::<u64, Vec<Value>>::new());
        while excess > 0
            && let Some(key) = first.body["keys"].as_array_mut().and_then(Vec::pop)
        {
            excess = excess.saturating_sub(size(&key) + 1);
            pages.entry(key_list::page_of(key.as_str().unwrap_or_default())).or_default().push(key);
        }
        if !pages.is_empty() {
            let directory =
                json!({"leasehold": DIRECTORY_KIND, "pages": pages.keys().collect::<Vec<_>>()});
            self.add(&format!("{list}:pages"), directory, until);
        }
        for (page, keys) in pages {
            self.add(
                &format!("{list}:{page}"),
                json!({"leasehold": PAGE_KIND, "keys": keys}),
                until,
            );
        }
    }
}

fn size(value: &Value) -> usize {
    value.to_string().len()
}

/// Elements with the same identity are versions of the same item.
fn identity(element: &Value) -> String {
    element.get("id").or_else(|| element.get(0)).unwrap_or(element).to_string()
}

/// Drops the first elements of an oversized summary, and marks the gap.
fn truncate(body: &mut Value) {
    if size(body) <= Record::MAX_BYTES {
        return;
    }
    let (field, gap) = match body["leasehold"].as_str() {
        Some("incidents/1") => ("incidents", Some(("cut", Duration::ZERO))),
        Some("watched/1") => ("keys", Some(("crowded_until", Duration::ZERO))),
        Some(PAGE_KIND) => ("keys", Some(("incomplete_until", MIN_INCOMPLETE_TIME))),
        Some("actions/1") => ("actions", None),
        Some("budget/1") => ("samples", None),
        _ => ("keys", None),
    };
    if let Some((until, lasts)) = gap {
        body[until] = millis(clock::wall() + lasts).into();
    }
    let mut excess = size(body).saturating_sub(Record::MAX_BYTES);
    let Some(elements) = body[field].as_array_mut() else { return };
    while excess > 0 && !elements.is_empty() {
        excess = excess.saturating_sub(size(&elements.remove(0)) + 1);
    }
}
