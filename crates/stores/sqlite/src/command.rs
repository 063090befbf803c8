//! The commands that a store handle runs against its file, and how they are scheduled.

use tokio::sync::oneshot;

use super::failure::Failure;
use super::wire::{OnDisk, Wire};

/// A command's priority, cost and durability.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Manner {
    /// The command renews or releases a hold, so it runs before other commands.
    pub(super) first: bool,
    /// The command takes tens of microseconds.
    pub(super) brief: bool,
    pub(super) on_disk: OnDisk,
}

impl Manner {
    pub(super) const BRIEF: Self = Self { first: false, brief: true, on_disk: OnDisk::Fences };
    pub(super) const LONG: Self = Self { first: false, brief: false, on_disk: OnDisk::Fences };
    pub(super) const LASTING: Self = Self { first: false, brief: false, on_disk: OnDisk::All };
    pub(super) const RELEASE: Self = Self { first: true, brief: true, on_disk: OnDisk::Fences };
    pub(super) const RENEWAL: Self = Self { first: true, brief: true, on_disk: OnDisk::Nothing };
    pub(super) const LOOK: Self = Self { first: false, brief: true, on_disk: OnDisk::Nothing };

    /// A release must run even if its caller has given up. Other abandoned commands are skipped,
    /// including renewals: callers retry them, and a busy file must not run each one several times.
    fn ends_a_hold(self) -> bool {
        self.first && self.on_disk != OnDisk::Nothing
    }
}

/// Work that runs in a transaction and responds after the commit.
pub(super) trait Command: Send {
    fn manner(&self) -> Manner;
    /// Whether the caller has given up and the command can be skipped.
    fn is_abandoned(&self) -> bool;
    /// Does the work. Called again if another command caused a rollback.
    fn run(&mut self, wire: &mut Wire, now: i64) -> Result<(), Failure>;
    fn answer(self: Box<Self>, committed: Result<(), Failure>);
}

pub(super) struct ClosureCommand<F, T> {
    pub(super) manner: Manner,
    pub(super) work: F,
    pub(super) outcome: Option<T>,
    pub(super) reply: oneshot::Sender<Result<T, Failure>>,
}

impl<F, T> Command for ClosureCommand<F, T>
where
    F: FnMut(&mut Wire, i64) -> Result<T, Failure> + Send,
    T: Send,
{
    fn manner(&self) -> Manner {
        self.manner
    }

    fn is_abandoned(&self) -> bool {
        !self.manner.ends_a_hold() && self.reply.is_closed()
    }

    fn run(&mut self, wire: &mut Wire, now: i64) -> Result<(), Failure> {
        self.outcome = Some((self.work)(wire, now)?);
        Ok(())
    }

    fn answer(self: Box<Self>, committed: Result<(), Failure>) {
        let answer = match (committed, self.outcome) {
            (Err(failure), _) => Err(failure),
            // Dropping `reply` signals that the command did not run.
            (Ok(()), None) => return,
            (Ok(()), Some(outcome)) => Ok(outcome),
        };
        let _ = self.reply.send(answer);
    }
}
