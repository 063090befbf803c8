//! Runs the commands that `writer.rs` schedules, in transactions on the store's single connection.
//! It reconnects if the file was replaced or the connection broke.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use leasehold_core::Moment;
use leasehold_store::clock;
use leasehold_store::error::ErrorKind;
use leasehold_store::mailbox::Mailbox;

use super::aux_files;
use super::boot::Boot;
use super::command::Command;
use super::database_file::DatabaseFile;
use super::failure::Failure;
use super::wire::{Durability, HandleState, Wire};

const COMMITS_PER_CHECKPOINT: u32 = 256;

pub(super) const MIN_CHECKPOINT_INTERVAL: Duration = Duration::from_millis(100);

/// The number of retries after a permission error, and the delay before each.
const DENIED_RETRIES: (u32, Duration) = (50, Duration::from_millis(20));

/// The first process that used a file. Forked children must not use one: SQLite assumes that they
/// still hold the parent's locks, even on a new connection, and the stores' threads do not exist
/// there. See <https://www.sqlite.org/howtocorrupt.html>, section 2.6.
static OWNER_PID: OnceLock<u32> = OnceLock::new();

/// Fails in a forked child of a process that used a SQLite file.
pub fn refuse_fork() -> Result<(), Failure> {
    let process = std::process::id();
    if *OWNER_PID.get_or_init(|| process) == process {
        return Ok(());
    }
    Err(Failure::new(
        ErrorKind::Unsupported,
        "this process was forked from one that used a SQLite file, which is not safe. Start the \
         child with `exec`, or fork before taking the first lock",
    ))
}

/// Retries permission errors only while another user may be creating the database.
fn open_when_created<T>(
    path: &Path,
    mut open: impl FnMut() -> Result<T, Failure>,
) -> Result<T, Failure> {
    for _ in 0..DENIED_RETRIES.0 {
        match open() {
            Err(failure)
                if failure.kind == ErrorKind::Denied && aux_files::are_being_created(path) =>
            {
                std::thread::sleep(DENIED_RETRIES.1);
            }
            opened => return opened,
        }
    }
    open()
}

#[derive(Debug)]
pub(super) struct Executor {
    path: PathBuf,
    mailbox: Arc<Mailbox>,
    /// Opened lazily, and reopened if it becomes unusable.
    wire: Option<Wire>,
    /// Keeps the sessions and claims while there is no connection. Otherwise `wire` has them.
    state: HandleState,
    commits: u32,
    /// After a slow transaction, no command runs on its caller's thread until this time.
    pub(super) slow_until: Moment,
}

pub(super) struct BatchResult {
    pub(super) commands: Vec<Box<dyn Command>>,
    pub(super) outcome: Result<(), Failure>,
    /// The index of the failed command. `None` on success, or if beginning or committing failed.
    failed: Option<usize>,
}

impl Executor {
    pub(super) fn new(path: PathBuf, mailbox: Arc<Mailbox>) -> Self {
        let slow_until = Moment::ORIGIN;
        Self { path, mailbox, wire: None, state: HandleState::default(), commits: 0, slow_until }
    }

    /// Begins a transaction if that is possible without blocking.
    pub(super) fn try_begin(&mut self, durability: Durability) -> bool {
        self.wire.as_mut().is_some_and(|wire| wire.try_begin(durability))
    }

    /// Runs the batch in one transaction. If a command hits a corrupt row, only that command fails.
    ///
    /// The rest are retried together, because one transaction each would delay renewals for too
    /// long.
    pub(super) fn execute_batch(&mut self, batch: Vec<Box<dyn Command>>) -> Vec<BatchResult> {
        let (mut ended, mut rest) = (Vec::new(), batch);
        loop {
            let mut done = self.execute(rest, false);
            let is_unreadable =
                matches!(&done.outcome, Err(failure) if failure.kind == ErrorKind::Corrupt);
            let failed = done.failed.filter(|_| is_unreadable && done.commands.len() > 1);
            let Some(failed) = failed else {
                ended.push(done);
                return ended;
            };
            let alone = vec![done.commands.remove(failed)];
            rest = std::mem::replace(&mut done.commands, alone);
            ended.push(done);
        }
    }

    /// Runs the commands in one transaction, which the caller has already started if `begun`. If
    /// one fails, they all fail, since a cause such as a full disk would usually affect the others
    /// too.
    pub(super) fn execute(&mut self, commands: Vec<Box<dyn Command>>, begun: bool) -> BatchResult {
        let executed = catch_unwind(AssertUnwindSafe(|| {
            let (mut commands, mut failed) = (commands, None);
            let outcome = self.transact(&mut commands, begun, &mut failed);
            if matches!(&outcome, Err(failure) if failure.kind == ErrorKind::Full) {
                // The log has used up its preallocated space. Force a checkpoint to restart it, or
                // renewals and releases would fail while the disk is full.
                self.commits = COMMITS_PER_CHECKPOINT;
            }
            if outcome.is_err() && self.wire.as_ref().is_some_and(|wire| !wire.is_usable()) {
                self.drop_connection();
            }
            BatchResult { commands, outcome, failed }
        }));
        executed.unwrap_or_else(|_| {
            // The panic dropped the commands, which notifies their callers.
            tracing::error!("internal error: a command in the embedded store panicked");
            self.drop_connection();
            BatchResult { commands: Vec::new(), outcome: Ok(()), failed: None }
        })
    }

    fn transact(
        &mut self,
        batch: &mut [Box<dyn Command>],
        begun: bool,
        failed: &mut Option<usize>,
    ) -> Result<(), Failure> {
        if !begun {
            let all_options = || batch.iter().map(|command| command.options());
            let durability =
                all_options().map(|it| it.durability).max().unwrap_or(Durability::Nothing);
            self.begin(durability, all_options().any(|it| it.urgent))?;
        }
        let Some(wire) = &mut self.wire else {
            return Ok(());
        };
        for (index, command) in batch.iter_mut().enumerate() {
            let now = wire.now();
            if let Err(failure) = command.run(wire, now) {
                wire.roll_back();
                *failed = Some(index);
                return Err(failure);
            }
        }
        // Renewals and releases need no new pages.
        let grows = batch.iter().any(|command| !command.options().urgent)
            && wire.grows().inspect_err(|_| wire.roll_back())?;
        // Checkpoint right away, so that the database grows before the disk can fill up.
        self.commits = if grows { COMMITS_PER_CHECKPOINT } else { self.commits + 1 };
        wire.commit()
    }

    /// Takes the write lock, and reopens the file if it was replaced.
    ///
    /// In that case this handle's sessions are lost. It unlocks its peer file (see `peers.rs`),
    /// which is how other processes and `Sqlite::renew` detect the loss.
    fn begin(&mut self, durability: Durability, urgent: bool) -> Result<(), Failure> {
        if let Some(wire) = &mut self.wire {
            wire.set_urgent(urgent);
            match wire.begin(durability) {
                Err(failure) if !wire.database.is_still_there() => {
                    let error = failure.clone().into_error("use the old file");
                    let file = self.path.display();
                    tracing::warn!(
                        %error,
                        "{file} was replaced, so the locks in the old file are lost"
                    );
                    self.drop_connection();
                    self.mailbox.disturb_all();
                    // Others can now acquire these locks, so notify the holders before reopening
                    // the file, which may take seconds.
                    let is_renewal = urgent && durability == Durability::Nothing;
                    if is_renewal {
                        return Err(failure);
                    }
                }
                begun => return begun,
            }
        }
        let wire = self.open()?;
        self.wire.insert(wire).begin(durability)
    }

    fn open(&mut self) -> Result<Wire, Failure> {
        let database = DatabaseFile::prepare(&self.path)?;
        if !self.state.fits(&database) {
            // Unlock the old peer file first, because no process may use the new database while
            // this handle appears alive on the old one.
            self.state = HandleState::default();
        }
        let wall = i64::try_from(clock::wall_micros()).unwrap_or(i64::MAX).min(i64::MAX / 2);
        let open =
            || Wire::open(database.clone(), Boot::current()?, wall, Arc::clone(&self.mailbox));
        let mut wire = open_when_created(&database.path, open)?;
        wire.state = std::mem::take(&mut self.state);
        Ok(wire)
    }

    fn drop_connection(&mut self) {
        if let Some(wire) = self.wire.take() {
            self.state = wire.into_state();
        }
    }

    pub(super) fn checkpoint_is_due(&self) -> bool {
        self.commits >= COMMITS_PER_CHECKPOINT
    }

    /// Returns the path to checkpoint, or `None` if the files were replaced. A new connection would
    /// then read the new log through the old shared memory and copy the wrong pages.
    pub(super) fn reset_commit_count(&mut self) -> Option<PathBuf> {
        self.commits = 0;
        let wire = self.wire.as_ref().filter(|wire| wire.database.is_still_there());
        wire.map(|wire| wire.database.path.clone())
    }

    /// Closes the sessions, except detached ones, which are meant to outlive this process.
    /// Otherwise other processes would have to wait for the TTL or for this process to exit.
    pub(super) fn finish(&mut self) {
        let finished = catch_unwind(AssertUnwindSafe(|| self.end_sessions()));
        if finished.is_err() {
            tracing::error!("internal error: the embedded store panicked while closing");
        }
    }

    fn end_sessions(&mut self) {
        let Some(wire) = &mut self.wire else {
            return;
        };
        let ending = wire.state.sessions_to_end();
        if !ending.is_empty() {
            wire.set_urgent(true);
            let ended = wire.begin(Durability::Fences).and_then(|()| {
                let now = wire.now();
                let ended = ending.iter().try_for_each(|id| wire.end_session(now, id));
                ended.inspect_err(|_| wire.roll_back())?;
                wire.commit()
            });
            if let Err(failure) = ended {
                tracing::debug!(
                    ?failure,
                    "could not close the sessions, so other processes will clean them up"
                );
                return;
            }
        }
        wire.state.remove_peer();
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::super::command::{ClosureCommand, CommandOptions};
    use super::*;

    /// Two users may take their first locks at the same moment.
    #[test]
    fn a_file_that_another_user_is_making_is_opened_again() {
        let root = tempfile::tempdir().unwrap();
        let database = root.path().join("l.db");
        let open = || {
            let mut tries = 0;
            open_when_created(&database, || {
                tries += 1;
                if tries < 3 { Err(Failure::new(ErrorKind::Denied, "not yet")) } else { Ok(tries) }
            })
        };
        std::fs::write(&database, "").unwrap();
        assert_eq!(open().unwrap_err().kind, ErrorKind::Denied, "nobody is making files beside it");
        std::fs::write(aux_files::with_suffix(&database, "-shm"), "").unwrap();
        assert_eq!(open().unwrap(), 3);
    }

    /// Otherwise renewals would wait for up to 64 separate transactions.
    #[test]
    fn a_row_that_cannot_be_read_costs_one_more_transaction() {
        let root = tempfile::tempdir().unwrap();
        let mut executor = Executor::new(root.path().join("l.db"), Arc::default());
        let outcomes = [Ok(()), Err(ErrorKind::Corrupt), Ok(())];
        let commands = outcomes.map(|outcome| -> Box<dyn Command> {
            let work = move |_: &mut Wire, _: i64| {
                outcome.map_err(|kind| Failure::new(kind, "on purpose"))
            };
            let reply = oneshot::channel::<Result<(), Failure>>().0;
            Box::new(ClosureCommand { options: CommandOptions::SHORT, work, outcome: None, reply })
        });
        let done = executor.execute_batch(commands.into());
        let done = done.iter().map(|done| (done.commands.len(), done.outcome.is_ok()));
        assert_eq!(done.collect::<Vec<_>>(), [(1, false), (2, true)]);
    }
}
