//! Operator actions.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::values::{millis, named};

/// An operator's action on a key. Truncated strings end with `…`.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct OperatorAction {
    /// `pause`, `resume`, `freeze`, `unfreeze`, `retry` or `forget`. Later releases may add kinds.
    kind: String,
    /// The key.
    key: String,
    /// The operator.
    by: String,
    /// The operator's reason, which may be empty.
    reason: String,
    /// The version that a retry applies to. `null` for a periodic job and for other kinds.
    version: Option<String>,
    /// When it happened.
    at_unix_ms: u64,
    /// When a pause or freeze ended or will end. `null` for an indefinite pause and for other
    /// kinds.
    until_unix_ms: Option<u64>,
    /// How many of a job's periods overlap this pause or freeze and have no run. `null` if that is
    /// unknown, and in the incident list.
    skipped_periods: Option<u64>,
}

impl OperatorAction {
    /// Converts a list. Returns `None` for an empty list, which responses omit.
    #[must_use]
    pub fn list(actions: Vec<leasehold::OperatorAction>) -> Option<Vec<Self>> {
        let convert = |action: leasehold::OperatorAction| Self {
            kind: action.kind.as_str().to_owned(),
            key: action.key,
            by: action.by,
            reason: action.reason,
            version: action.version,
            at_unix_ms: millis(action.at),
            until_unix_ms: action.until.map(millis),
            skipped_periods: action.skipped_periods,
        };
        (!actions.is_empty()).then(|| actions.into_iter().map(convert).collect())
    }

    /// The inverse of [`Self::list`]. Skips kinds that this version does not know.
    pub(crate) fn read(list: Option<Vec<Self>>) -> Vec<leasehold::OperatorAction> {
        let convert = |it: Self| {
            let kind = named(&it.kind)?;
            let mut action = leasehold::OperatorAction::reported(kind, it.key, it.by, it.reason);
            action.version = it.version;
            action.at = Duration::from_millis(it.at_unix_ms);
            action.until = it.until_unix_ms.map(Duration::from_millis);
            action.skipped_periods = it.skipped_periods;
            Some(action)
        };
        list.into_iter().flatten().filter_map(convert).collect()
    }
}
