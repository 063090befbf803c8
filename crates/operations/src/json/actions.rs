//! Operator actions.

use std::time::Duration;

use leasehold::ActionKind;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::as_millis;

/// An operator's action on a key. Truncated strings end with `…`.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct OperatorAction {
    /// `pause`, `resume`, `freeze`, `unfreeze`, `retry` or `forget`. Later releases may add kinds.
    #[schema(value_type = String)]
    pub kind: ActionKind,
    /// The key.
    pub key: String,
    /// The operator.
    pub by: String,
    /// The operator's reason, which may be empty.
    pub reason: String,
    /// The version that a retry applies to. `null` for a periodic job and for other kinds.
    pub version: Option<String>,
    /// When it happened.
    #[serde(rename = "at_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub at: Duration,
    /// When a pause or freeze ended or will end. `null` for an indefinite pause and for other
    /// kinds.
    #[serde(rename = "until_unix_ms", with = "as_millis::option", default)]
    #[schema(value_type = Option<u64>)]
    pub until: Option<Duration>,
    /// How many of a job's periods overlap this pause or freeze and have no run. `null` if that is
    /// unknown, and in the incident list.
    pub skipped_periods: Option<u64>,
}

impl OperatorAction {
    /// Converts a list. Returns `None` for an empty list, which responses omit.
    #[must_use]
    pub fn list(actions: Vec<leasehold::OperatorAction>) -> Option<Vec<Self>> {
        let convert = |action: leasehold::OperatorAction| Self {
            kind: action.kind,
            key: action.key,
            by: action.by,
            reason: action.reason,
            version: action.version,
            at: action.at,
            until: action.until,
            skipped_periods: action.skipped_periods,
        };
        (!actions.is_empty()).then(|| actions.into_iter().map(convert).collect())
    }
}
