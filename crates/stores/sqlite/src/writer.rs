//! Schedules commands on a store handle's single connection.
//!
//! **Short commands** run on the caller's thread if the file is idle, because switching threads
//! costs more than the transaction. They never sleep for a lock or sync there, so they take tens of
//! microseconds, with two exceptions. The kernel may stall a write if the disk is overloaded, and
//! SQLite syncs the first commit to a new log. The checkpoint normally makes that commit, but a
//! command can beat it by microseconds. At most one call per second pays for a slow disk
//! ([`SLOW`]).
//!
//! **All other commands** run on the handle's worker thread: long ones, those that must be synced,
//! and those that find the file busy. If they arrive faster than the thread can commit, several
//! share a transaction. Renewals and releases run before new lock requests.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt as _};
use leasehold_core::Moment;
use leasehold_store::clock;
use leasehold_store::error::ErrorKind;
use leasehold_store::mailbox::Mailbox;
use leasehold_system::thread::waits;
use parking_lot::{Condvar, Mutex, MutexGuard};
use tokio::sync::oneshot;

use super::command::{ClosureCommand, Command, Manner};
use super::failure::Failure;
use super::keeper::{Done, Keeper, REST, refuse_fork};
use super::wire::Wire;

/// A transaction blocks other processes while it runs.
const BATCH: usize = 64;

/// If a transaction on the caller's thread blocks and takes longer than this, all commands use the
/// worker thread for the next second.
const SLOW: Duration = Duration::from_millis(5);
const SLOW_FOR: Duration = Duration::from_secs(1);

/// A busy program may never become idle. The checkpoint syncs the whole log and blocks all
/// commands, including renewals. After a second of commits, that takes 0.4 s, or several seconds on
/// a busy disk.
const LOG_WAITS: Duration = Duration::from_millis(100);

/// Runs commands against the file. The worker thread starts on demand. When this is dropped, the
/// thread finishes the queued commands and exits.
pub(super) struct Writer {
    thread: Mutex<Option<JoinHandle<()>>>,
    desk: Arc<Desk>,
}

struct Desk {
    queue: Mutex<CommandQueue>,
    called: Condvar,
    keeper: Mutex<Keeper>,
}

#[derive(Default)]
struct CommandQueue {
    first: VecDeque<Box<dyn Command>>,
    others: VecDeque<Box<dyn Command>>,
    log_is_long_since: Option<Moment>,
    ended: bool,
}

enum NextWork {
    Commands,
    BringInLog,
    End,
}

impl Writer {
    pub(super) fn new(path: PathBuf, mailbox: Arc<Mailbox>) -> Self {
        let desk = Desk {
            queue: Mutex::default(),
            called: Condvar::new(),
            keeper: Mutex::new(Keeper::new(path, mailbox)),
        };
        Self { thread: Mutex::new(None), desk: Arc::new(desk) }
    }

    /// Submits a command immediately. The future resolves once its transaction has committed.
    pub(super) fn send<T: Send + 'static>(
        &self,
        manner: Manner,
        work: impl FnMut(&mut Wire, i64) -> Result<T, Failure> + Send + 'static,
    ) -> BoxFuture<'static, Result<T, Failure>> {
        let (reply, answer) = oneshot::channel();
        let sent = self.enqueue(Box::new(ClosureCommand { manner, work, outcome: None, reply }));
        async move {
            sent?;
            // The command was dropped, because it or another one in its transaction panicked.
            answer.await.unwrap_or_else(|_| {
                Err(Failure::new(
                    ErrorKind::Unavailable,
                    "an internal error in the embedded store interrupted the request. Please \
                     report it with the log output",
                )
                .outcome_unknown())
            })
        }
        .boxed()
    }

    fn enqueue(&self, command: Box<dyn Command>) -> Result<(), Failure> {
        // Check before taking any lock, whose owning thread may not exist in a forked child.
        refuse_fork()?;
        let Some(command) = self.desk.carry_out_here(command) else {
            return Ok(());
        };
        let mut thread = self.thread.lock();
        // The thread only exits early if its own loop panicked.
        if thread.as_ref().is_none_or(JoinHandle::is_finished) {
            let desk = Arc::clone(&self.desk);
            let started = thread::Builder::new()
                .name("leasehold-sqlite".into())
                .spawn(move || desk.serve())
                .map_err(|error| {
                    Failure::new(ErrorKind::Unavailable, "could not start a worker thread")
                        .because(error)
                })?;
            *thread = Some(started);
        }
        self.desk.put(command);
        Ok(())
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        self.desk.queue.lock().ended = true;
        self.desk.called.notify_one();
    }
}

impl Desk {
    /// Returns the command unless it is short and the file is idle.
    fn carry_out_here(&self, command: Box<dyn Command>) -> Option<Box<dyn Command>> {
        let Manner { first, brief, on_disk } = command.manner();
        if !brief || !self.queue.lock().lets_pass(first) {
            return Some(command);
        }
        let Some(mut keeper) = self.keeper.try_lock() else {
            return Some(command);
        };
        let (began, waits_before) = (clock::now(), waits());
        if began < keeper.slow_until || !keeper.begin_at_once(on_disk) {
            return Some(command);
        }
        let done = keeper.carry_out(vec![command], true);
        let ended = clock::now();
        // If the thread never blocked, it was slow because it was preempted, and the worker thread
        // would do no better.
        if ended.since(began) > SLOW && (waits_before.is_none() || waits() != waits_before) {
            keeper.slow_until = ended + SLOW_FOR;
        }
        self.answer(keeper, [done]);
        None
    }

    /// Unlocks the executor first, because a caller may send its next command immediately.
    fn answer(&self, keeper: MutexGuard<'_, Keeper>, done: impl IntoIterator<Item = Done>) {
        let log_is_long = keeper.log_is_long();
        drop(keeper);
        for Done { commands, outcome, .. } in done {
            for command in commands {
                command.answer(outcome.clone());
            }
        }
        if log_is_long {
            let mut queue = self.queue.lock();
            if queue.log_is_long_since.is_none() {
                queue.log_is_long_since = Some(clock::now());
                self.called.notify_one();
            }
        }
    }

    fn put(&self, command: Box<dyn Command>) {
        let mut queue = self.queue.lock();
        if command.manner().first {
            queue.first.push_back(command);
        } else {
            queue.others.push_back(command);
        }
        self.called.notify_one();
    }

    fn serve(&self) {
        let mut rested_at = Moment::ORIGIN;
        loop {
            match self.next(rested_at) {
                NextWork::Commands => {
                    let mut keeper = self.keeper.lock();
                    // Dequeue only after locking, because queued commands cannot be overtaken by
                    // new ones of the same priority.
                    let batch = self.queue.lock().take();
                    if batch.is_empty() {
                        continue;
                    }
                    let done = keeper.carry_out_batch(batch);
                    self.answer(keeper, done);
                }
                NextWork::BringInLog => {
                    self.queue.lock().log_is_long_since = None;
                    let path = self.keeper.lock().count_anew();
                    if let Some(path) = path
                        && let Err(failure) = super::wire::bring_in(&path)
                    {
                        tracing::debug!(?failure, "could not checkpoint the log into the database");
                    }
                    rested_at = clock::now() + REST;
                }
                NextWork::End => return self.keeper.lock().finish(),
            }
        }
    }

    fn next(&self, rested_at: Moment) -> NextWork {
        let mut queue = self.queue.lock();
        loop {
            let now = clock::now();
            let long_for = queue.log_is_long_since.map(|since| now.since(since.max(rested_at)));
            if long_for.is_some_and(|time| time >= LOG_WAITS) {
                return NextWork::BringInLog;
            }
            if !queue.is_empty() {
                return NextWork::Commands;
            }
            if queue.ended {
                return NextWork::End;
            }
            let rest = rested_at.since(now);
            match (long_for, rest.is_zero()) {
                (Some(_), true) => return NextWork::BringInLog,
                (Some(_), false) => {
                    self.called.wait_for(&mut queue, rest);
                }
                (None, _) => self.called.wait(&mut queue),
            }
        }
    }
}

impl CommandQueue {
    fn is_empty(&self) -> bool {
        self.first.is_empty() && self.others.is_empty()
    }

    /// Whether a new command may skip the queue. A renewal or release (`first`) may pass other
    /// commands, so that a queued long command does not make it wait for a checkpoint.
    fn lets_pass(&self, first: bool) -> bool {
        self.first.is_empty() && (first || self.others.is_empty())
    }

    fn take(&mut self) -> Vec<Box<dyn Command>> {
        let Self { first, others, .. } = self;
        let next = || next_wanted(first).or_else(|| next_wanted(others));
        std::iter::from_fn(next).take(BATCH).collect()
    }
}

fn next_wanted(commands: &mut VecDeque<Box<dyn Command>>) -> Option<Box<dyn Command>> {
    std::iter::from_fn(|| commands.pop_front()).find(|command| !command.is_abandoned())
}

#[cfg(test)]
#[path = "writer_tests.rs"]
mod tests;
