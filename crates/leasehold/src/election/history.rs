//! An election's record, which lists recent leadership changes for observers.

use std::collections::VecDeque;

use leasehold_core::{Fence, Record};
use leasehold_store::error::{ErrorKind, Result};
use leasehold_store::property::Property;
use serde::{Deserialize, Serialize};

use super::{Election, Leadership};
use crate::key_list::{AddOptions, KeyList};
use crate::records;

const KIND: &str = "election/1";

const MAX_CHANGES: usize = 64;

/// Recent changes, oldest first.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct History {
    /// The sequence number of the latest change.
    last: u64,
    changes: VecDeque<OfficeChange>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct HistoryCursor {
    last: u64,
    /// The highest term seen.
    term: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OfficeChange {
    pub(super) term: u64,
    pub(super) owner: String,
    pub(super) note: String,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) resigned: bool,
}

impl Election {
    pub(super) async fn history(&self) -> Result<Option<History>> {
        let handle = self.lock.handle();
        if !handle.store().guarantees().has(Property::Records) {
            return Ok(None);
        }
        let (history, _) = records::read::<History>(handle, self.lock.key(), KIND).await?;
        Ok(Some(history.unwrap_or_default()))
    }

    /// Returns the record with `change` appended, if the store supports records. `change` is called
    /// after the read, because another task may update the note in the meantime.
    pub(super) async fn history_with(
        &self,
        change: impl FnOnce() -> OfficeChange,
    ) -> Result<Option<Record>> {
        let Some(mut history) = self.history().await? else { return Ok(None) };
        history.add(change());
        if self.lock.recorder().is_some() {
            drop(KeyList::OFFICES.enter(
                self.lock.handle(),
                self.lock.key(),
                AddOptions::default(),
            ));
        }
        let Some(record) = history.record() else {
            let detail = "the owner and the note are too long to store together";
            return Err(self.lock.error(ErrorKind::Invalid, "become the leader of", detail));
        };
        Ok(Some(record))
    }
}

impl History {
    fn add(&mut self, change: OfficeChange) {
        // If this is already the last change, an earlier attempt succeeded but its response was
        // lost.
        if self.changes.back() == Some(&change) {
            return;
        }
        self.last = self.last.saturating_add(1);
        self.changes.push_back(change);
        while self.changes.len() > MAX_CHANGES {
            self.changes.pop_front();
        }
    }

    /// Serializes the history, dropping the oldest changes until it fits.
    fn record(&mut self) -> Option<Record> {
        loop {
            if let Some(record) = records::record(KIND, self, Record::MAX_KEEP) {
                return Some(record);
            }
            if self.changes.len() < 2 {
                return None;
            }
            self.changes.pop_front();
        }
    }

    pub(super) fn cursor(&self) -> HistoryCursor {
        let terms = self.changes.iter().map(|change| change.term);
        HistoryCursor { last: self.last, term: terms.max().unwrap_or_default() }
    }

    /// Returns the number of missed changes, and the changes after `read`.
    ///
    /// A delayed duplicate write can undo a leader's later changes, and the next leader then reuses
    /// their sequence numbers. A higher term is therefore always new, whatever its number.
    pub(super) fn since(&self, read: HistoryCursor) -> (u64, impl Iterator<Item = &OfficeChange>) {
        let remembered = u64::try_from(self.changes.len()).unwrap_or(u64::MAX);
        let new = self.last.saturating_sub(read.last);
        let missed = new.saturating_sub(remembered);
        let skipped = usize::try_from(remembered.saturating_sub(new)).unwrap_or(usize::MAX);
        let leader = self.changes.iter().position(|change| change.term > read.term);
        (missed, self.changes.iter().skip(leader.map_or(skipped, |leader| leader.min(skipped))))
    }

    /// A leader that has resigned still holds the lock until its release arrives.
    pub(super) fn has_resigned(&self, leader: &Leadership) -> bool {
        let last = self.changes.back();
        last.is_some_and(|last| last.resigned && leader.term == Some(Fence::new(last.term)))
    }
}

#[cfg(test)]
mod tests {
    use leasehold_core::Note;

    use super::*;

    fn change(term: u64, note: &str) -> OfficeChange {
        OfficeChange { term, owner: "o".into(), note: note.into(), resigned: false }
    }

    #[test]
    fn the_oldest_changes_are_dropped_and_counted_as_missed() {
        let mut history = History::default();
        for term in 1..=100 {
            history.add(change(term, "n"));
            history.add(change(term, "n"));
        }
        assert_eq!((history.last, history.changes.len()), (100, MAX_CHANGES));
        let terms = |last| {
            let (missed, changes) = history.since(HistoryCursor { last, term: 100 });
            (missed, changes.map(|change| change.term).collect::<Vec<_>>())
        };
        assert_eq!(terms(100), (0, vec![]));
        assert_eq!(terms(98), (0, vec![99, 100]));
        assert_eq!(terms(36).0, 0);
        assert_eq!(terms(35).0, 1);
        assert_eq!(terms(0), (36, (37..=100).collect()));
        assert_eq!(terms(200), (0, vec![]), "the record was lost and recreated");
    }

    #[test]
    fn a_new_leader_is_seen_after_a_change_is_rolled_back() {
        let mut history = History::default();
        history.add(change(7, "first note"));
        history.add(change(7, "second note"));
        let cursor = history.cursor();
        // A duplicate of the first write arrives.
        history.changes.pop_back();
        history.last -= 1;
        history.add(change(9, "n"));
        let new: Vec<_> = history.since(cursor).1.map(|change| change.term).collect();
        assert_eq!(new, [9]);
    }

    #[test]
    fn the_change_counter_saturates_at_its_maximum() {
        let mut history = History { last: u64::MAX, ..History::default() };
        history.add(change(1, "n"));
        assert_eq!((history.last, history.changes.len()), (u64::MAX, 1));
        assert_eq!(history.since(HistoryCursor { last: 0, term: 0 }).0, u64::MAX - 1);
    }

    #[test]
    fn a_history_with_long_notes_fits_in_a_record() {
        let mut history = History::default();
        for term in 0..200 {
            // The worst case for JSON, which escapes each byte to six.
            history.add(change(term, &"\u{1}".repeat(Note::MAX_BYTES)));
        }
        let record = history.record().expect("the history should fit");
        assert!(record.value().len() <= Record::MAX_BYTES);
        assert!(history.changes.len() >= 2 && history.changes.back().unwrap().term == 199);
    }
}
