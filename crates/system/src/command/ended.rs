//! A command's exit status.

use crate::signal::{ENDING, Signal};

/// The exit code after Ctrl-C or Ctrl-Break.
const STATUS_CONTROL_C_EXIT: i32 = 0xC000_013A_u32.cast_signed();

/// How a command terminated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ended {
    /// It exited with this code, which has 8 bits on Unix and 32 on Windows.
    Exited(i32),
    /// It was killed by the signal with this number.
    Killed(i32),
}

impl Ended {
    /// Returns whether the command terminated because of a termination signal.
    #[must_use]
    pub fn was_asked(self) -> bool {
        match self {
            Self::Killed(number) => ENDING.iter().any(|signal| signal.number() == number),
            // The JVM exits with `128 + TERM` after a TERM.
            Self::Exited(code) => code == Signal::TERM.exit_code() || code == STATUS_CONTROL_C_EXIT,
        }
    }
}
