//! Types shared by all process tree backends. The *guardian* is the watchdog process that starts a
//! command for the CLI.

use crate::Lifeline;
use crate::command::Ended;

/// The files to send to the guardian with a message.
#[derive(Debug, Clone, Copy)]
pub enum Attach<'a> {
    /// This process's stdin, stdout and stderr.
    Streams,
    /// The standard streams, with this file as stdin.
    StreamsWithInput(&'a std::fs::File),
    /// A file that shows other processes that this one is alive.
    Lifeline(&'a Lifeline),
}

/// The files received with a message. They stay open until this is dropped.
#[derive(Debug, Default)]
pub struct Attached(pub(super) Vec<Lifeline>);

/// The result of checking the tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    /// The command was stopped by the signal with this number.
    Stopped(i32),
    /// The command received a termination signal that the CLI may not have received.
    Asked,
    /// The command has terminated.
    Ended(Ended),
    /// Nothing else has changed, and processes may still be running.
    Running,
    /// No processes are left.
    Empty,
}
