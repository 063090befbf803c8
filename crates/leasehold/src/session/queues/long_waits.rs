//! Publishes how many of a client's tasks are waiting for a key, once a wait gets long. Operators
//! could not see them otherwise, because only one of the tasks waits at the store.
//!
//! A report is a hold on a reserved key (a *board*), in its own session that is never renewed. In
//! the client's session, that hold would stop waiters from shortening their lease, and errors on a
//! board would affect renewals.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use leasehold_core::{Enter, Key, Moment, Place, SessionId, Terms};
use leasehold_store::error::{Effect, Result};
use leasehold_store::property::Property;
use leasehold_store::random;
use tokio::time::timeout;

use super::{KeyStatus, Queues};
use crate::clock;
use crate::session::Shared;
use crate::session::release::close_later;
use crate::why::{Backlog, Report};

/// A report uses the client's TTL, which the store is known to accept, clamped to this range. It is
/// replaced after a third of its TTL.
const REPORT_TTL_RANGE: (Duration, Duration) = (Duration::from_secs(3), Duration::from_secs(15));

const MAX_BOARD_ATTEMPTS: usize = 3;

/// The delay after a report fails with a permanent error. It is long because the server may log
/// every unauthorized request.
const PERMANENT_ERROR_DELAY: Duration = Duration::from_mins(10);

#[derive(Default)]
pub(super) struct LongWaits {
    by_key: BTreeMap<Key, KeyWaits>,
    last_number: u64,
    has_task: bool,
}

#[derive(Default)]
struct KeyWaits {
    /// The start time and sequence number of each wait.
    began: BTreeSet<(Moment, u64)>,
    /// Whether the local queue was ever non-empty. A lone waiter, such as a standby, needs no
    /// report.
    was_queued: bool,
}

/// Keeps a long wait in the reports until dropped.
pub(in crate::session) struct LongWait<'a> {
    queues: &'a Queues,
    key: &'a Key,
    id: (Moment, u64),
}

impl Drop for LongWait<'_> {
    fn drop(&mut self) {
        let mut long = self.queues.long_waits.lock();
        let Some(waits) = long.by_key.get_mut(self.key) else { return };
        waits.began.remove(&self.id);
        if waits.began.is_empty() {
            long.by_key.remove(self.key);
        }
    }
}

impl Queues {
    pub(in crate::session) fn register_long_wait<'a>(
        self: &'a Arc<Self>,
        key: &'a Key,
        began: Moment,
    ) -> LongWait<'a> {
        let mut long = self.long_waits.lock();
        long.last_number += 1;
        let id = (began, long.last_number);
        long.by_key.entry(key.clone()).or_default().began.insert(id);
        if let Some(runtime) = self.runtime.get()
            && !std::mem::replace(&mut long.has_task, true)
        {
            let ttl = self.shared.settings.terms.ttl.clamp(REPORT_TTL_RANGE.0, REPORT_TTL_RANGE.1);
            let ttl = ttl.max(self.shared.store.guarantees().min_ttl);
            let terms = Terms { ttl, owner: self.owner.clone(), detached: true };
            runtime.spawn(keep_reporting(Arc::downgrade(self), Arc::clone(&self.shared), terms));
        }
        LongWait { queues: self, key, id }
    }

    /// Returns the backlogs to report. `None` means that no long wait is left and the task must
    /// exit.
    fn backlogs(&self) -> Option<Vec<Backlog>> {
        let (now, has_line) = (clock::now(), self.shared.store.guarantees().has(Property::Line));
        let mut long = self.long_waits.lock();
        long.has_task = !long.by_key.is_empty();
        let backlogs = long.by_key.iter_mut().filter_map(|(key, waits)| {
            let by_key = self.by_key.lock();
            let tasks = by_key.get(key)?;
            let polls = match tasks.status {
                // Do not add load to a failing store.
                KeyStatus::NoResponse(_) | KeyStatus::Failing(_) => return None,
                KeyStatus::Behind(_) => !has_line,
                KeyStatus::Responding | KeyStatus::HeldLocally(..) => false,
            };
            let (queued, longest) = (tasks.queue.waiting(), now.since(waits.began.first()?.0));
            waits.was_queued |= queued > 0;
            waits.was_queued.then(|| Backlog::new(key, queued + usize::from(polls), longest))
        });
        let backlogs = backlogs.collect();
        long.has_task.then_some(backlogs)
    }
}

async fn keep_reporting(queues: Weak<Queues>, shared: Arc<Shared>, terms: Terms) {
    let (client, mut posted) = (random::seed(), None);
    while let Some(backlogs) = queues.upgrade().and_then(|queues| queues.backlogs()) {
        let response = post(&shared, &terms, &Report::new(client, backlogs)).await;
        let is_rejected = response.as_ref().is_err_and(|error| !error.is_transient());
        if let Some(old) = std::mem::replace(&mut posted, response.ok().flatten()) {
            close_later(Arc::clone(&shared), old, None).await;
        }
        let pause = if is_rejected { PERMANENT_ERROR_DELAY } else { terms.ttl / 3 };
        if timeout(pause, shared.ended.cancelled()).await.is_ok() {
            break;
        }
    }
    if let Some(last) = posted {
        close_later(shared, last, None).await;
    }
}

/// Returns the report's session, or `None` if the report is empty or the boards are full.
async fn post(shared: &Arc<Shared>, terms: &Terms, report: &Report) -> Result<Option<SessionId>> {
    let store = shared.store.as_ref();
    // These requests bypass the metrics, because a rejected report should not trigger an alert.
    let late = |_| shared.timeout_error(terms.ttl, "report the waiting callers");
    for _ in 0..MAX_BOARD_ATTEMPTS {
        let Some(claim) = report.claim(store, shared.ids.next()?) else { break };
        let opening = store.open_for(terms, &claim);
        let session = timeout(terms.ttl, opening).await.map_err(late)??;
        let entering = store.enter(&session, &claim, Enter::Try);
        let place = timeout(terms.ttl, entering).await.unwrap_or_else(|it| Err(late(it)));
        if matches!(place, Ok(Place::Held(_))) {
            return Ok(Some(session));
        }
        let may_hold = place.as_ref().is_err_and(|error| error.effect() == Effect::Unknown);
        close_later(Arc::clone(shared), session, may_hold.then_some(claim)).await;
        place?;
    }
    Ok(None)
}
