//! Owns a store handle's connection and runs commands in transactions. It reopens a replaced file
//! or a broken connection.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use leasehold_core::Moment;
use leasehold_store::clock;
use leasehold_store::error::ErrorKind;
use leasehold_store::mailbox::Mailbox;

use super::beside;
use super::boot::Boot;
use super::command::Command;
use super::failure::Failure;
use super::place::DatabaseFile;
use super::wire::{OnDisk, Part, Wire};

const COMMITS: u32 = 256;

pub(super) const REST: Duration = Duration::from_millis(100);

/// The number of retries after a permission error, and the delay before each.
const DENIED: (u32, Duration) = (50, Duration::from_millis(20));

/// The first process that used a file. Forked children must not use one: SQLite assumes that they
/// still hold the parent's locks, even on a new connection, and the stores' threads do not exist
/// there. See <https://www.sqlite.org/howtocorrupt.html>, section 2.6.
static FIRST_USER: OnceLock<u32> = OnceLock::new();

/// Fails in a forked child of a process that used a SQLite file.
pub fn refuse_fork() -> Result<(), Failure> {
    let process = std::process::id();
    if *FIRST_USER.get_or_init(|| process) == process {
        return Ok(());
    }
    Err(Failure::new(
        ErrorKind::Unsupported,
        "this process was forked from one that used a SQLite file, which is not safe. Start the \
         child with `exec`, or fork before taking the first lock",
    ))
}

/// Retries permission errors only while another user may be creating the database.
fn once_made<T>(path: &Path, mut open: impl FnMut() -> Result<T, Failure>) -> Result<T, Failure> {
    for _ in 0..DENIED.0 {
        match open() {
            Err(failure) if failure.kind == ErrorKind::Denied && beside::are_being_made(path) => {
                std::thread::sleep(DENIED.1);
            }
            opened => return opened,
        }
    }
    open()
}

#[derive(Debug)]
pub(super) struct Keeper {
    path: PathBuf,
    mailbox: Arc<Mailbox>,
    /// Opened lazily, and reopened if it becomes unusable.
    wire: Option<Wire>,
    /// Keeps the handle's state while there is no connection.
    part: Part,
    commits: u32,
    /// Until then, no command runs on its caller's thread.
    pub(super) slow_until: Moment,
}

pub(super) struct Done {
    pub(super) commands: Vec<Box<dyn Command>>,
    pub(super) outcome: Result<(), Failure>,
    /// The index of the failed command. `None` on success, or if beginning or committing failed.
    failed: Option<usize>,
}

impl Keeper {
    pub(super) fn new(path: PathBuf, mailbox: Arc<Mailbox>) -> Self {
        let slow_until = Moment::ORIGIN;
        Self { path, mailbox, wire: None, part: Part::default(), commits: 0, slow_until }
    }

    /// Begins a transaction if that is possible without blocking.
    pub(super) fn begin_at_once(&mut self, on_disk: OnDisk) -> bool {
        self.wire.as_mut().is_some_and(|wire| wire.begin_at_once(on_disk))
    }

    /// A command that hits a corrupt row fails alone, and the rest are retried together, because
    /// one transaction each would delay renewals for too long.
    pub(super) fn carry_out_batch(&mut self, batch: Vec<Box<dyn Command>>) -> Vec<Done> {
        let (mut ended, mut rest) = (Vec::new(), batch);
        loop {
            let mut done = self.carry_out(rest, false);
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

    /// The transaction may already have `begun`. If one command fails, they all fail, since a cause
    /// such as a full disk would usually affect the others too.
    pub(super) fn carry_out(&mut self, commands: Vec<Box<dyn Command>>, begun: bool) -> Done {
        let carried_out = catch_unwind(AssertUnwindSafe(|| {
            let (mut commands, mut failed) = (commands, None);
            let outcome = self.transact(&mut commands, begun, &mut failed);
            if matches!(&outcome, Err(failure) if failure.kind == ErrorKind::Full) {
                // The log has used up its preallocated space. Force a checkpoint to restart it, or
                // renewals and releases would fail while the disk is full.
                self.commits = COMMITS;
            }
            if outcome.is_err() && self.wire.as_ref().is_some_and(|wire| !wire.is_sound()) {
                self.give_up();
            }
            Done { commands, outcome, failed }
        }));
        carried_out.unwrap_or_else(|_| {
            // The panic dropped the commands, which notifies their callers.
            tracing::error!("internal error: a command in the embedded store panicked");
            self.give_up();
            Done { commands: Vec::new(), outcome: Ok(()), failed: None }
        })
    }

    /// If a command fails, stores its index in `failed`.
    fn transact(
        &mut self,
        batch: &mut [Box<dyn Command>],
        begun: bool,
        failed: &mut Option<usize>,
    ) -> Result<(), Failure> {
        if !begun {
            let manners = || batch.iter().map(|command| command.manner());
            let on_disk = manners().map(|it| it.on_disk).max().unwrap_or(OnDisk::Nothing);
            self.begin(on_disk, manners().any(|it| it.first))?;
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
        let grows = batch.iter().any(|command| !command.manner().first)
            && wire.grows().inspect_err(|_| wire.roll_back())?;
        // Checkpoint right away, so that the database grows before the disk can fill up.
        self.commits = if grows { COMMITS } else { self.commits + 1 };
        wire.commit()
    }

    /// Takes the write lock. If the file was replaced, this handle's sessions are lost. Other
    /// processes and `Sqlite::renew` detect that because its peer dies.
    fn begin(&mut self, on_disk: OnDisk, first: bool) -> Result<(), Failure> {
        if let Some(wire) = &mut self.wire {
            wire.hurry(first);
            match wire.begin(on_disk) {
                Err(failure) if !wire.place.is_still_there() => {
                    let error = failure.clone().into_error("use the old file");
                    let file = self.path.display();
                    tracing::warn!(
                        %error,
                        "{file} was replaced, so the locks in the old file are lost"
                    );
                    self.give_up();
                    self.mailbox.disturb_all();
                    // Others can now acquire these locks, so notify the holders before reopening
                    // the file, which may take seconds.
                    let is_renewal = first && on_disk == OnDisk::Nothing;
                    if is_renewal {
                        return Err(failure);
                    }
                }
                begun => return begun,
            }
        }
        let wire = self.open()?;
        self.wire.insert(wire).begin(on_disk)
    }

    fn open(&mut self) -> Result<Wire, Failure> {
        let place = DatabaseFile::prepare(&self.path)?;
        if !self.part.fits(&place) {
            // Drop the old peer first, because no process may use the new file while this handle
            // appears alive.
            self.part = Part::default();
        }
        let wall = i64::try_from(clock::wall_micros()).unwrap_or(i64::MAX).min(i64::MAX / 2);
        let open = || Wire::open(place.clone(), Boot::current()?, wall, Arc::clone(&self.mailbox));
        let mut wire = once_made(&place.path, open)?;
        wire.part = std::mem::take(&mut self.part);
        Ok(wire)
    }

    fn give_up(&mut self) {
        if let Some(wire) = self.wire.take() {
            self.part = wire.into_part();
        }
    }

    pub(super) fn log_is_long(&self) -> bool {
        self.commits >= COMMITS
    }

    /// Returns the path to checkpoint, or `None` if the files were replaced. A new connection would
    /// then read the new log through the old shared memory and copy the wrong pages.
    pub(super) fn count_anew(&mut self) -> Option<PathBuf> {
        self.commits = 0;
        let wire = self.wire.as_ref().filter(|wire| wire.place.is_still_there());
        wire.map(|wire| wire.place.path.clone())
    }

    /// Closes the sessions that are not detached. Otherwise other processes would have to wait for
    /// the TTL or for this process to exit.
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
        let ending = wire.part.sessions_to_end();
        if !ending.is_empty() {
            wire.hurry(true);
            let ended = wire.begin(OnDisk::Fences).and_then(|()| {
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
        wire.part.remove_peer();
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::super::command::{ClosureCommand, Manner};
    use super::*;

    /// Two users may take their first locks at the same moment.
    #[test]
    fn a_file_that_another_user_is_making_is_opened_again() {
        let root = tempfile::tempdir().unwrap();
        let database = root.path().join("l.db");
        let open = || {
            let mut tries = 0;
            once_made(&database, || {
                tries += 1;
                if tries < 3 { Err(Failure::new(ErrorKind::Denied, "not yet")) } else { Ok(tries) }
            })
        };
        std::fs::write(&database, "").unwrap();
        assert_eq!(open().unwrap_err().kind, ErrorKind::Denied, "nobody is making files beside it");
        std::fs::write(beside::with_suffix(&database, "-shm"), "").unwrap();
        assert_eq!(open().unwrap(), 3);
    }

    /// Otherwise renewals would wait for up to 64 separate transactions.
    #[test]
    fn a_row_that_cannot_be_read_costs_one_more_transaction() {
        let root = tempfile::tempdir().unwrap();
        let mut keeper = Keeper::new(root.path().join("l.db"), Arc::default());
        let outcomes = [Ok(()), Err(ErrorKind::Corrupt), Ok(())];
        let commands = outcomes.map(|outcome| -> Box<dyn Command> {
            let work = move |_: &mut Wire, _: i64| {
                outcome.map_err(|kind| Failure::new(kind, "on purpose"))
            };
            let reply = oneshot::channel::<Result<(), Failure>>().0;
            Box::new(ClosureCommand { manner: Manner::BRIEF, work, outcome: None, reply })
        });
        let done = keeper.carry_out_batch(commands.into());
        let done = done.iter().map(|done| (done.commands.len(), done.outcome.is_ok()));
        assert_eq!(done.collect::<Vec<_>>(), [(1, false), (2, true)]);
    }
}
