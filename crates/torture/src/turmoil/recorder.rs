//! Collects the history of a randomized checker run while it is in progress.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use leasehold::{Moment, clock};
use tokio::sync::watch;

use super::judge::RunHistory;
use super::log::{Span, Step, StepKind};
use super::observation::{Event, Observation};
use super::resource::KEYS;

#[derive(Clone, Default)]
pub(super) struct Recorder {
    history: Arc<Mutex<RunHistory>>,
    pub(super) live: watch::Sender<LiveState>,
}

#[derive(Default)]
pub(super) struct LiveState {
    /// When each of the [`KEYS`] was last granted.
    pub(super) granted: BTreeMap<String, Moment>,
    /// The process and turn numbers of the current holders.
    pub(super) holding: BTreeSet<(usize, u64)>,
}

impl Recorder {
    pub(super) fn history(&self) -> MutexGuard<'_, RunHistory> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records a step. `key` is only needed if the step is a grant.
    pub(super) fn step(&self, process: usize, key: Option<&str>, step: Step) {
        match step.what {
            StepKind::Held { .. } => self.live.send_modify(|live| {
                live.holding.insert((process, step.turn));
                let key = key.filter(|key| KEYS.contains(key));
                live.granted.extend(key.map(|key| (key.to_owned(), step.at)));
            }),
            StepKind::Lost | StepKind::Leaving => self.live.send_modify(|live| {
                live.holding.remove(&(process, step.turn));
            }),
            _ => {}
        }
        self.history().steps.push((process, step));
    }

    /// Records the outcome of a request that was sent at `from` and has just returned.
    pub(super) fn observe(&self, key: &str, from: Moment, event: Event) {
        self.observe_during(key, Span { from, to: clock::now() }, event);
    }

    pub(super) fn observe_during(&self, key: &str, span: Span, event: Event) {
        self.history().observations.push(Observation { key: key.to_owned(), span, event });
    }

    /// Increments a coverage counter.
    pub(super) fn count(&self, what: &'static str) {
        *self.history().reached.entry(what).or_default() += 1;
    }
}
