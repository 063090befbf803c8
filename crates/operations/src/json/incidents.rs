//! The incidents of all keys.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::actions::OperatorAction;
use super::values::{millis, named};

/// The incidents across all keys. Times are Unix time in milliseconds, according to the store's
/// clock.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[expect(clippy::struct_field_names, reason = "the names are those of the JSON")]
pub struct Incidents {
    /// When the incidents were read.
    now_unix_ms: u64,
    /// The start of the requested time range.
    since_unix_ms: u64,
    /// The incidents, oldest first.
    incidents: Vec<Incident>,
    /// The operator actions, oldest first. Omitted if there are none. A `forget` deletes its key's
    /// earlier incidents, which does not affect `is_complete`.
    #[serde(skip_serializing_if = "Option::is_none")]
    actions: Option<Vec<OperatorAction>>,
    /// How far back the data goes without a gap. Missing job runs are detected, but not holds that
    /// clients did not record.
    complete_since_unix_ms: u64,
    /// Whether the data covers the whole requested time. If `false`, an empty list does not mean
    /// that there were no incidents.
    is_complete: bool,
    /// Human-readable reasons why the list is incomplete.
    gaps: Vec<String>,
    /// The estimated size of all histories in the store.
    history_bytes: u64,
    /// The size limit for all histories.
    history_budget_bytes: u64,
}

impl From<leasehold::Incidents> for Incidents {
    fn from(incidents: leasehold::Incidents) -> Self {
        let gaps = incidents.gaps();
        Self {
            now_unix_ms: millis(incidents.now),
            since_unix_ms: millis(incidents.since),
            complete_since_unix_ms: millis(incidents.complete_since()),
            is_complete: gaps.is_empty(),
            gaps: gaps.into_iter().map(str::to_owned).collect(),
            history_bytes: incidents.budget.used,
            history_budget_bytes: incidents.budget.limit,
            actions: OperatorAction::list(incidents.actions),
            incidents: incidents.list.into_iter().map(Incident::from).collect(),
        }
    }
}

/// A hold or run that ended abnormally, or a deadlock. Truncated strings end with `…`.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
struct Incident {
    /// `died`, `lost` or `broken` for a hold, `failed` or `interrupted` for a run, or `deadlock`.
    kind: String,
    /// The key. For a deadlock, one of the keys that was being waited for.
    key: String,
    /// The holder, the runner, or the waiter that detected the deadlock.
    owner: String,
    /// The latest time at which it can have happened.
    at_unix_ms: u64,
    /// The earliest time at which it can have happened. This only differs from `at_unix_ms` if the
    /// end of a hold was not observed.
    after_unix_ms: u64,
    /// The exit code of a failed run, if a program was run.
    code: Option<i32>,
    /// The number of the signal that killed a failed run's command.
    #[serde(skip_serializing_if = "Option::is_none")]
    signal: Option<i32>,
    /// Why the run failed, as one line of plain text: an exception's type and message, `exit code
    /// N`, `killed by signal N` or `reached max_hold`. Omitted if unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    failure_reason: Option<String>,
    /// The operator who broke the hold.
    broken_by: Option<String>,
    /// The operator's reason.
    reason: Option<String>,
    /// The first eight holds in a deadlock. Each holder was waiting for the next key.
    circle: Vec<CircleHold>,
    /// How many earlier incidents with the same key and kind were counted without their details,
    /// for lack of space.
    earlier: u64,
    /// When the first of those happened, or `at_unix_ms` if there were none.
    first_unix_ms: u64,
}

/// A hold in a deadlock cycle.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
struct CircleHold {
    /// The key.
    key: String,
    /// Its holder.
    owner: String,
}

impl From<leasehold::Incident> for Incident {
    fn from(incident: leasehold::Incident) -> Self {
        let circle = incident.circle.into_iter().map(|(key, owner)| CircleHold { key, owner });
        Self {
            kind: incident.kind.as_str().to_owned(),
            key: incident.key,
            owner: incident.owner,
            at_unix_ms: millis(incident.at),
            after_unix_ms: millis(incident.after),
            code: incident.code,
            signal: incident.signal,
            failure_reason: incident.failure_reason,
            broken_by: incident.broken_by,
            reason: incident.reason,
            circle: circle.collect(),
            earlier: incident.earlier,
            first_unix_ms: millis(incident.first),
        }
    }
}

// Conversions from JSON back to library types. They return `None` for an unknown name.

impl Incidents {
    /// Leaks the few `gaps`, which the library returns as static strings, so it only suits the CLI.
    #[doc(hidden)]
    #[must_use]
    pub fn read(self) -> Option<leasehold::Incidents> {
        let times = [self.since_unix_ms, self.complete_since_unix_ms, self.now_unix_ms];
        let gaps = self.gaps.into_iter().map(|gap| &*gap.leak()).collect();
        let mut all = leasehold::Incidents::reported(times.map(Duration::from_millis), gaps);
        all.list = self.incidents.into_iter().map(Incident::read).collect::<Option<_>>()?;
        all.actions = OperatorAction::read(self.actions);
        (all.budget.used, all.budget.limit) = (self.history_bytes, self.history_budget_bytes);
        Some(all)
    }
}

impl Incident {
    fn read(self) -> Option<leasehold::Incident> {
        let mut it = leasehold::Incident::reported(named(&self.kind)?, self.key, self.owner);
        [it.at, it.after, it.first] =
            [self.at_unix_ms, self.after_unix_ms, self.first_unix_ms].map(Duration::from_millis);
        (it.code, it.signal, it.failure_reason) = (self.code, self.signal, self.failure_reason);
        (it.broken_by, it.reason, it.earlier) = (self.broken_by, self.reason, self.earlier);
        it.circle = self.circle.into_iter().map(|hold| (hold.key, hold.owner)).collect();
        Some(it)
    }
}
