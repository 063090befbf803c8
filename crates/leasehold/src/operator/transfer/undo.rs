//! The undo file: a JSON backup of the records that a transfer overwrites or deletes.

use std::collections::BTreeSet;
use std::time::Duration;

use leasehold_core::shard::hash;
use leasehold_core::{Key, Record};
use leasehold_store::error::{Error, ErrorKind, Result};
use serde::{Deserialize, Serialize};

use super::diff::Step;
use super::inventory::{Entry, Inventory};
use crate::clock;
use crate::records::{self, millis};

pub(super) const ATTEMPT: &str = "restore records from an undo file";
const KIND: &str = "undo/1";
/// A restore keeps all records in memory.
pub(super) const MAX_MIB: usize = 256;

#[derive(Serialize, Deserialize)]
pub(super) struct Undo {
    /// The store's URL, without its password.
    pub(super) store: String,
    records: Vec<Saved>,
}

#[derive(Serialize, Deserialize)]
struct Saved {
    key: String,
    value: Bytes,
    /// When the record expires, in Unix milliseconds.
    until_ms: u64,
    replaced_by: String,
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Bytes {
    Text(String),
    Binary(Vec<u8>),
}

pub(super) fn digest(value: &[u8]) -> String {
    format!("{:016x}", hash(&String::from_utf8_lossy(value)))
}

fn corrupt_error(detail: impl Into<String>) -> Error {
    Error::new(ErrorKind::Corrupt, ATTEMPT, detail)
}

pub(super) fn text(store: &str, steps: &[Step]) -> Option<String> {
    steps.iter().find_map(Step::lost)?;
    let saved = |step: &Step| {
        let before = step.before.as_ref().filter(|_| step.writes())?;
        let text = String::from_utf8(before.value.to_vec());
        Some(Saved {
            key: before.key.to_string(),
            value: text.map_or_else(|error| Bytes::Binary(error.into_bytes()), Bytes::Text),
            until_ms: millis(clock::wall() + before.left()),
            replaced_by: digest(step.value()),
        })
    };
    let records: Vec<_> = steps.iter().filter_map(saved).collect();
    Some(format!(
        "{:#}\n",
        serde_json::json!({"leasehold": KIND, "store": store, "records": records})
    ))
}

impl Undo {
    pub(super) fn parse(text: &str) -> Result<Self> {
        if text.len() > MAX_MIB << 20 {
            let detail = format!("it exceeds the limit of {MAX_MIB} MiB. Check the file's path");
            return Err(Error::new(ErrorKind::Invalid, ATTEMPT, detail));
        }
        match records::parse(text.as_bytes(), KIND) {
            Ok(Some(undo)) => Ok(undo),
            Err((ErrorKind::Corrupt, detail)) => Err(corrupt_error(detail)),
            _ => Err(corrupt_error(
                "it is not an undo file. Pass the file that `leasehold move` saved",
            )),
        }
    }

    pub(super) fn inventory(&self) -> Result<Inventory> {
        let mut all = Inventory::default();
        for Saved { key, value, until_ms, .. } in &self.records {
            let key =
                Key::new(key).map_err(|error| corrupt_error(format!("it is corrupt: {error}")))?;
            let left = Duration::from_millis(*until_ms).saturating_sub(clock::wall());
            let value = match value {
                Bytes::Text(text) => text.as_bytes(),
                Bytes::Binary(bytes) => bytes,
            };
            if !left.is_zero() {
                let until = clock::now() + left.min(Record::MAX_KEEP);
                all.entries.push(Entry::new(0, key, value.into(), until));
            }
        }
        Ok(all)
    }

    /// Each key, with the digest of the value that the transfer wrote.
    pub(super) fn replacements(&self) -> BTreeSet<(&str, &str)> {
        self.records.iter().map(|it| (&*it.key, &*it.replaced_by)).collect()
    }
}
