//! Collects a script's keys and arguments in one buffer, to avoid an allocation for each.

use std::fmt::Write as _;

use leasehold_core::Key;
use leasehold_core::slot::tag;

use super::keys;

pub(super) struct ArgBuffer {
    all: String,
    ends: Vec<usize>,
}

impl ArgBuffer {
    pub(super) fn with_capacity(capacity: usize) -> Self {
        Self { all: String::with_capacity(48 * capacity), ends: Vec::with_capacity(capacity) }
    }

    pub(super) const fn count(&self) -> usize {
        self.ends.len()
    }

    pub(super) fn add(&mut self, write: impl FnOnce(&mut String)) {
        write(&mut self.all);
        self.ends.push(self.all.len());
    }

    pub(super) fn add_number(&mut self, number: u128) {
        let number = u64::try_from(number).unwrap_or(u64::MAX);
        self.add(|text| write!(text, "{number}").unwrap_or_default());
    }

    /// Adds each key or, with `kind`, its auxiliary key of that kind (`keys.rs`).
    pub(super) fn add_each<'a>(&mut self, keys: impl Iterator<Item = &'a Key>, kind: Option<&str>) {
        for key in keys.map(Key::as_str) {
            self.add(|text| match kind {
                Some(kind) => keys::write_aux_name(text, tag(key), kind, key),
                None => text.push_str(key),
            });
        }
    }

    pub(super) fn add_names(&mut self, key: &Key) {
        let (key, tag) = (key.as_str(), tag(key.as_str()));
        self.add(|text| text.push_str(key));
        for kind in keys::KINDS {
            self.add(|text| keys::write_aux_name(text, tag, kind, key));
        }
        self.add(|text| keys::write_index(text, tag));
    }

    /// Adds the index of each key's slot.
    pub(super) fn add_indexes<'a>(&mut self, keys: impl Iterator<Item = &'a Key>) {
        for key in keys {
            self.add(|text| keys::write_index(text, tag(key.as_str())));
        }
    }

    pub(super) fn as_strs(&self) -> Vec<&str> {
        let mut start = 0;
        self.ends.iter().map(|end| &self.all[std::mem::replace(&mut start, *end)..*end]).collect()
    }
}
