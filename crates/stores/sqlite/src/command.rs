//! A *command* is one request's work on the database, run inside a transaction. This file defines
//! commands and the options that `writer.rs` uses to schedule them.

use tokio::sync::oneshot;

use super::failure::Failure;
use super::wire::{Durability, Wire};

/// A command's priority, cost and durability.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct CommandOptions {
    /// The command renews or releases a hold, so it runs before other commands.
    pub(super) urgent: bool,
    /// The command takes tens of microseconds.
    pub(super) short: bool,
    pub(super) durability: Durability,
}

impl CommandOptions {
    pub(super) const SHORT: Self =
        Self { urgent: false, short: true, durability: Durability::Fences };
    pub(super) const LONG: Self =
        Self { urgent: false, short: false, durability: Durability::Fences };
    pub(super) const DURABLE: Self =
        Self { urgent: false, short: false, durability: Durability::All };
    pub(super) const RELEASE: Self =
        Self { urgent: true, short: true, durability: Durability::Fences };
    pub(super) const RENEWAL: Self =
        Self { urgent: true, short: true, durability: Durability::Nothing };
    pub(super) const NON_GRANTING: Self =
        Self { urgent: false, short: true, durability: Durability::Nothing };

    /// Whether the command is a release, which must run even if its caller has given up.
    ///
    /// Other abandoned commands are skipped. That includes renewals, because callers retry them,
    /// and the abandoned attempts would otherwise pile up while the file is busy.
    fn releases_a_hold(self) -> bool {
        self.urgent && self.durability != Durability::Nothing
    }
}

/// Work that runs in a transaction and responds after the commit.
pub(super) trait Command: Send {
    fn options(&self) -> CommandOptions;
    /// Whether the caller has given up and the command can be skipped.
    fn is_abandoned(&self) -> bool;
    /// Does the work. Called again if another command caused a rollback.
    fn run(&mut self, wire: &mut Wire, now: i64) -> Result<(), Failure>;
    fn respond(self: Box<Self>, committed: Result<(), Failure>);
}

pub(super) struct ClosureCommand<F, T> {
    pub(super) options: CommandOptions,
    pub(super) work: F,
    pub(super) outcome: Option<T>,
    pub(super) reply: oneshot::Sender<Result<T, Failure>>,
}

impl<F, T> Command for ClosureCommand<F, T>
where
    F: FnMut(&mut Wire, i64) -> Result<T, Failure> + Send,
    T: Send,
{
    fn options(&self) -> CommandOptions {
        self.options
    }

    fn is_abandoned(&self) -> bool {
        !self.options.releases_a_hold() && self.reply.is_closed()
    }

    fn run(&mut self, wire: &mut Wire, now: i64) -> Result<(), Failure> {
        self.outcome = Some((self.work)(wire, now)?);
        Ok(())
    }

    fn respond(self: Box<Self>, committed: Result<(), Failure>) {
        let response = match (committed, self.outcome) {
            (Err(failure), _) => Err(failure),
            // Dropping `reply` signals that the command did not run.
            (Ok(()), None) => return,
            (Ok(()), Some(outcome)) => Ok(outcome),
        };
        let _ = self.reply.send(response);
    }
}
