//! The incidents of all keys.

use std::time::Duration;

use leasehold::IncidentKind;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::actions::OperatorAction;
use super::as_millis;

/// The incidents across all keys. Times are Unix time in milliseconds, according to the store's
/// clock.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Incidents {
    /// When the incidents were read.
    #[serde(rename = "now_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub now: Duration,
    /// The start of the requested time range.
    #[serde(rename = "since_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub since: Duration,
    /// The incidents, oldest first.
    pub incidents: Vec<Incident>,
    /// The operator actions, oldest first. Omitted if there are none. A `forget` deletes its key's
    /// earlier incidents, which does not affect `is_complete`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub actions: Option<Vec<OperatorAction>>,
    /// Actions up to this time may be missing, because they were dropped to make room for others.
    /// Omitted if none were dropped.
    #[serde(rename = "actions_dropped_until_unix_ms", with = "as_millis::option", default)]
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<u64>)]
    pub actions_dropped_until: Option<Duration>,
    /// How far back the data goes without a gap. Missing job runs are detected, but not holds that
    /// clients did not record.
    #[serde(rename = "complete_since_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub complete_since: Duration,
    /// Whether the data covers the whole requested time. If `false`, an empty list does not mean
    /// that there were no incidents.
    pub is_complete: bool,
    /// Human-readable reasons why the list is incomplete.
    pub gaps: Vec<String>,
    /// The estimated size of all histories in the store.
    pub history_bytes: u64,
    /// The size limit for all histories.
    pub history_budget_bytes: u64,
}

impl From<leasehold::Incidents> for Incidents {
    fn from(incidents: leasehold::Incidents) -> Self {
        let gaps = incidents.gaps();
        Self {
            now: incidents.now,
            since: incidents.since,
            complete_since: incidents.complete_since(),
            is_complete: gaps.is_empty(),
            gaps: gaps.into_iter().map(str::to_owned).collect(),
            history_bytes: incidents.budget.used,
            history_budget_bytes: incidents.budget.limit,
            actions: OperatorAction::list(incidents.actions),
            actions_dropped_until: incidents.actions_dropped_until,
            incidents: incidents.list.into_iter().map(Incident::from).collect(),
        }
    }
}

/// A hold or run that ended abnormally, or a deadlock. Truncated strings end with `…`.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Incident {
    /// `died`, `lost` or `broken` for a hold, `failed` or `interrupted` for a run, or `deadlock`.
    #[schema(value_type = String)]
    pub kind: IncidentKind,
    /// The key. For a deadlock, one of the keys that was being waited for.
    pub key: String,
    /// The holder, the runner, or the waiter that detected the deadlock.
    pub owner: String,
    /// The latest time at which it can have happened.
    #[serde(rename = "at_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub at: Duration,
    /// The earliest time at which it can have happened. This only differs from `at_unix_ms` if the
    /// end of a hold was not observed.
    #[serde(rename = "after_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub after: Duration,
    /// The exit code of a failed run, if a program was run.
    pub code: Option<i32>,
    /// The number of the signal that killed a failed run's command.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signal: Option<i32>,
    /// Why the run failed, as one line of plain text: an exception's type and location, `exit code
    /// N`, `killed by signal N` or `reached max_hold`. Omitted if unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure_reason: Option<String>,
    /// The operator who broke the hold.
    pub broken_by: Option<String>,
    /// The operator's reason.
    pub reason: Option<String>,
    /// The first eight holds in a deadlock. Each holder was waiting for the next key.
    pub circle: Vec<CircleHold>,
    /// How many earlier incidents with the same key and kind were counted without their details,
    /// for lack of space.
    pub earlier: u64,
    /// When the first of those happened, or `at_unix_ms` if there were none.
    #[serde(rename = "first_unix_ms", with = "as_millis")]
    #[schema(value_type = u64)]
    pub first: Duration,
}

/// A hold in a deadlock cycle.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct CircleHold {
    /// The key.
    pub key: String,
    /// Its holder.
    pub owner: String,
}

impl From<leasehold::Incident> for Incident {
    fn from(incident: leasehold::Incident) -> Self {
        let circle = incident.circle.into_iter().map(|(key, owner)| CircleHold { key, owner });
        Self {
            kind: incident.kind,
            key: incident.key,
            owner: incident.owner,
            at: incident.at,
            after: incident.after,
            code: incident.code,
            signal: incident.signal,
            failure_reason: incident.failure_reason,
            broken_by: incident.broken_by,
            reason: incident.reason,
            circle: circle.collect(),
            earlier: incident.earlier,
            first: incident.first,
        }
    }
}
