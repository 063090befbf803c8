//! Hidden constructors with which the CLI rebuilds results from a gateway's JSON, so that it can
//! print them like local results. Not part of the public API.

use std::time::Duration;

use leasehold_core::{Key, Note, Party};

use crate::job::{JobHealth, JobStatus, Pause, Retry, Run, Times};
use crate::key_list::Gap;
use crate::operator::history::{KeyHistory, KeyKind, PastHold};
use crate::operator::incidents::{HistoryBudget, Incident, Incidents, RECORDING_STARTED};
use crate::recorder::action_log::{ActionKind, OperatorAction};
use crate::recorder::incident_log::IncidentKind;
use crate::recorder::stored::HoldState;
use crate::why::{Callers, Link, Why};

const ZERO: Duration = Duration::ZERO;

impl Why {
    /// The last `circle` links form a deadlock.
    #[doc(hidden)]
    #[must_use]
    pub fn reported(links: Vec<(Key, Party, Option<Party>)>, circle: usize) -> Self {
        let circle = links.len().checked_sub(circle).filter(|_| circle > 0);
        let links = links.into_iter().map(|(key, holder, waiter)| Link { key, holder, waiter });
        Self { links: links.collect(), circle, ..Self::default() }
    }
}

impl Callers {
    #[doc(hidden)]
    #[must_use]
    pub const fn reported(owner: Note, count: usize, longest_wait: Option<Duration>) -> Self {
        Self { owner, count, longest_wait }
    }
}

impl Gap {
    #[doc(hidden)]
    #[must_use]
    pub const fn reported(reason: String) -> Self {
        Self { key: None, reason }
    }
}

impl Pause {
    #[doc(hidden)]
    #[must_use]
    pub const fn reported(
        by: String,
        reason: String,
        since: Duration,
        until: Option<Duration>,
    ) -> Self {
        Self { by, reason, since, until, previous_end: ZERO }
    }
}

impl Retry {
    #[doc(hidden)]
    #[must_use]
    pub const fn reported(is_allowed: bool, detail: String) -> Self {
        Self { is_allowed, detail }
    }
}

impl Times {
    #[doc(hidden)]
    #[must_use]
    pub const fn reported(
        [previous, next]: [Option<Duration>; 2],
        zone: String,
        note: Option<String>,
    ) -> Self {
        Self { previous, next, zone, note }
    }
}

impl JobStatus {
    /// Uses the health that the gateway computed.
    #[doc(hidden)]
    #[must_use]
    pub fn reported(key: Key, last: Run, health: JobHealth, reason: String) -> Self {
        Self {
            key,
            last,
            runs: Vec::new(),
            now: ZERO,
            last_success: None,
            due_at: None,
            overdue_at: None,
            too_long_at: (health == JobHealth::TooLong).then_some(ZERO),
            pause: None,
            actions: Vec::new(),
            failure: None,
            alarm_after: None,
            postponed: None,
            is_in_doubt: false,
            unrecorded_until: None,
            reported: Some((health.as_str(), reason)),
        }
    }
}

impl KeyHistory {
    #[doc(hidden)]
    #[must_use]
    pub const fn reported(key: Key, kind: KeyKind, now: Duration) -> Self {
        Self {
            key,
            kind,
            now,
            holds: Vec::new(),
            runs: Vec::new(),
            actions: Vec::new(),
            left_out: 0,
            left_out_is_exact: false,
            complete_since: now,
            is_complete: false,
        }
    }
}

impl PastHold {
    #[doc(hidden)]
    #[must_use]
    pub const fn reported(owner: String, note: String, state: HoldState) -> Self {
        Self {
            owner,
            note,
            fence: None,
            units: 1,
            limit: 1,
            state,
            began: ZERO,
            seen: ZERO,
            ended: None,
            waited: None,
            broken_by: None,
            reason: None,
        }
    }
}

impl Incident {
    #[doc(hidden)]
    #[must_use]
    pub const fn reported(kind: IncidentKind, key: String, owner: String) -> Self {
        Self {
            kind,
            key,
            owner,
            at: ZERO,
            after: ZERO,
            code: None,
            signal: None,
            failure_reason: None,
            broken_by: None,
            reason: None,
            circle: Vec::new(),
            earlier: 0,
            first: ZERO,
        }
    }
}

impl OperatorAction {
    #[doc(hidden)]
    #[must_use]
    pub const fn reported(kind: ActionKind, key: String, by: String, reason: String) -> Self {
        Self { kind, key, by, reason, version: None, at: ZERO, until: None, skipped_periods: None }
    }
}

impl Incidents {
    /// `gaps` are the reasons why the list is incomplete between `since` and `complete_since`.
    #[doc(hidden)]
    #[must_use]
    pub fn reported([since, complete_since, now]: [Duration; 3], gaps: Vec<&'static str>) -> Self {
        // The second string comes from 0.2.2 gateways.
        let is_young =
            matches!(gaps[..], [RECORDING_STARTED | "the record of incidents began later"]);
        // A gap that ends before `since` is never shown, but determines `complete_since`.
        let gaps = if gaps.is_empty() { vec![""] } else { gaps };
        let until =
            if gaps == [""] || complete_since < now { complete_since } else { Duration::MAX };
        Self {
            now,
            since,
            list: Vec::new(),
            actions: Vec::new(),
            budget: HistoryBudget::default(),
            gaps: gaps.into_iter().map(|why| (until, why)).collect(),
            began: is_young.then_some(until),
        }
    }
}
