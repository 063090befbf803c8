//! The task that writes a client's updates to one shard's incident log and watch list (the keys to
//! check for dead holders).
//!
//! It batches all keys, and writes at most once a second unless a caller is waiting or the client
//! is shutting down.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use leasehold_core::{Key, Moment};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::incident_log::{self, LogChange};
use super::updates::{MAX_WRITE_FAILURES, WRITE_INTERVAL, retry_delay};
use super::watch_list;
use crate::clock;
use crate::session::Handle;

/// A key is only added to the watch list once its hold has lasted this long, so most holds cost
/// nothing.
const WATCH_DELAY: Duration = Duration::from_secs(1);
/// Matches the incident log's capacity.
const MAX_PENDING_CHANGES: usize = 400;

#[derive(Debug)]
pub(super) struct Reporter {
    handle: Arc<Handle>,
    outbox: Mutex<Outbox>,
    wake: Notify,
    /// Notified after each write.
    progress: Arc<Notify>,
}

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent")]
struct Outbox {
    changes: Vec<LogChange>,
    has_a_gap: bool,
    /// When to list each key, and whether its hold outlives this process.
    keys: BTreeMap<Key, (Moment, bool)>,
    has_a_task: bool,
    /// Whether a write that shutdown must wait for is in progress.
    is_writing: bool,
    /// Until this time, writes are not delayed, because the process may be exiting.
    urgent_until: Moment,
    /// Whether all clients are gone.
    has_ended: bool,
}

impl Outbox {
    fn must_flush(&self) -> bool {
        !self.changes.is_empty() || self.keys.values().any(|(_, is_detached)| *is_detached)
    }

    fn add(&mut self, changes: Vec<LogChange>) {
        self.changes.extend(changes);
        let excess = self.changes.len().saturating_sub(MAX_PENDING_CHANGES);
        self.changes.drain(..excess);
        self.has_a_gap |= excess > 0;
    }
}

struct Batch {
    changes: Vec<LogChange>,
    keys: Vec<Key>,
    is_urgent: bool,
}

enum ReporterStep {
    Write(Batch),
    Sleep(Moment),
    End,
}

impl Reporter {
    pub(super) fn new(handle: Arc<Handle>, progress: Arc<Notify>) -> Arc<Self> {
        Arc::new(Self { handle, outbox: Mutex::default(), wake: Notify::new(), progress })
    }

    pub(super) fn report(self: &Arc<Self>, changes: Vec<LogChange>) {
        if !changes.is_empty() {
            self.change(|outbox| outbox.add(changes));
        }
    }

    pub(super) fn watch(self: &Arc<Self>, key: &Key, is_detached: bool) {
        let due = clock::now() + WATCH_DELAY;
        self.change(|outbox| {
            outbox.keys.entry(key.clone()).or_insert((due, false)).1 |= is_detached;
        });
    }

    pub(super) fn unwatch(&self, key: &Key) {
        self.outbox.lock().keys.remove(key);
    }

    pub(super) fn discard(&self) {
        let mut outbox = self.outbox.lock();
        (outbox.changes, outbox.keys, outbox.has_a_gap) = (Vec::new(), BTreeMap::new(), false);
    }

    pub(super) fn expedite(&self, until: Moment) {
        self.outbox.lock().urgent_until = until;
        self.wake.notify_one();
    }

    pub(super) fn end(&self) {
        self.outbox.lock().has_ended = true;
        self.wake.notify_one();
    }

    pub(super) fn is_done(&self) -> bool {
        let outbox = self.outbox.lock();
        !outbox.has_a_task || !(outbox.is_writing || outbox.must_flush())
    }

    fn change(self: &Arc<Self>, change: impl FnOnce(&mut Outbox)) {
        let mut outbox = self.outbox.lock();
        change(&mut outbox);
        let runtime = tokio::runtime::Handle::try_current().ok().filter(|_| !outbox.has_a_task);
        outbox.has_a_task |= runtime.is_some();
        // Unlock first, because a runtime that has shut down drops the task immediately.
        drop(outbox);
        match runtime {
            Some(runtime) => drop(runtime.spawn(ReporterTask(Some(Arc::clone(self))).run())),
            None => self.wake.notify_one(),
        }
    }

    /// `idle_until` is when the delay after the last write is over.
    fn next_step(&self, idle_until: Moment) -> ReporterStep {
        let (mut outbox, now) = (self.outbox.lock(), clock::now());
        let is_urgent = (outbox.has_ended || now < outbox.urgent_until) && outbox.must_flush();
        let of_changes = (!outbox.changes.is_empty()).then_some(now);
        let due = of_changes.or_else(|| outbox.keys.values().map(|(due, _)| *due).min());
        if !is_urgent && (outbox.has_ended || (due.is_none() && idle_until <= now)) {
            outbox.has_a_task = false;
            return ReporterStep::End;
        }
        let next = due.map_or(idle_until, |due| due.max(idle_until));
        if !is_urgent && now < next {
            return ReporterStep::Sleep(next);
        }
        let mut changes = std::mem::take(&mut outbox.changes);
        changes.extend(std::mem::take(&mut outbox.has_a_gap).then_some(LogChange::Gap));
        let is_due = |_: &Key, (due, is_detached): &mut (Moment, bool)| {
            *due <= now || (is_urgent && *is_detached)
        };
        let keys: Vec<_> = outbox.keys.extract_if(.., is_due).collect();
        outbox.is_writing = !changes.is_empty() || keys.iter().any(|(_, (_, it))| *it);
        let keys = keys.into_iter().map(|(key, _)| key).collect();
        ReporterStep::Write(Batch { changes, keys, is_urgent })
    }

    /// Returns the new number of consecutive failures.
    async fn write(&self, Batch { changes, keys, is_urgent }: Batch, failures: u32) -> u32 {
        let (logged, listed) = futures::join!(
            incident_log::write(&self.handle, &changes),
            watch_list::add(&self.handle, &keys, is_urgent)
        );
        for error in logged.as_ref().err().into_iter().chain(listed.as_ref().err()) {
            tracing::debug!(%error, "could not record incidents");
        }
        let may_repeat = failures + 1 < if is_urgent { 2 } else { MAX_WRITE_FAILURES };
        let is_logged = matches!(logged, Ok(true));
        let logs_again =
            !is_logged && may_repeat && logged.err().is_none_or(|it| it.is_transient());
        let lists_again = may_repeat && listed.is_err_and(|error| error.is_transient());
        let mut outbox = self.outbox.lock();
        if logs_again {
            let newer = std::mem::replace(&mut outbox.changes, changes);
            outbox.add(newer);
        } else {
            outbox.has_a_gap |= !is_logged;
        }
        for key in keys.into_iter().filter(|_| lists_again) {
            outbox.keys.entry(key).or_insert((Moment::ORIGIN, is_urgent));
        }
        outbox.is_writing = false;
        drop(outbox);
        self.progress.notify_waiters();
        if logs_again || lists_again { failures + 1 } else { 0 }
    }
}

/// Lets a new task start if the runtime drops this one.
struct ReporterTask(Option<Arc<Reporter>>);

impl ReporterTask {
    async fn run(mut self) {
        let (mut idle_until, mut failures) = (Moment::ORIGIN, 0);
        while let Some(reporter) = &self.0 {
            match reporter.next_step(idle_until) {
                ReporterStep::End => self.0 = None,
                ReporterStep::Sleep(until) => {
                    let woken = reporter.wake.notified();
                    let _ = tokio::time::timeout(until.since(clock::now()), woken).await;
                }
                ReporterStep::Write(batch) => {
                    failures = Box::pin(reporter.write(batch, failures)).await;
                    idle_until = clock::now() + retry_delay(failures).max(WRITE_INTERVAL);
                }
            }
        }
    }
}

impl Drop for ReporterTask {
    fn drop(&mut self) {
        if let Some(reporter) = &self.0 {
            let mut outbox = reporter.outbox.lock();
            (outbox.has_a_task, outbox.is_writing) = (false, false);
            drop(outbox);
            reporter.progress.notify_waiters();
        }
    }
}
