//! The values that all backends of a tree share.

use crate::Lifeline;
use crate::command::Ended;

/// The files that go to the guardian with a message.
#[derive(Debug, Clone, Copy)]
pub enum Attach<'a> {
    /// The standard input, output and error of this process.
    Streams,
    /// The same, with this file in place of the standard input.
    StreamsWithInput(&'a std::fs::File),
    /// A file that shows others that this process lives.
    Lifeline(&'a Lifeline),
}

/// The files that came with a message. They are open until this is dropped.
#[derive(Debug, Default)]
pub struct Attached(pub(super) Vec<Lifeline>);

/// The result of a look at the tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    /// The command was stopped by the signal with this number.
    Stopped(i32),
    /// The command has got a signal that asks it to end, and the program may not have got it.
    Asked,
    /// The command has ended.
    Ended(Ended),
    /// There is no further news, and a process may be left.
    Running,
    /// No process is left.
    Empty,
}
