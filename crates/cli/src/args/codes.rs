//! The flags that override exit codes.

use clap::Args as Group;

use crate::exit;

/// Flags that set the exit codes for a lock that was not granted.
#[derive(Debug, Clone, Copy, Group)]
#[expect(clippy::struct_field_names, reason = "the fields have the names of the flags")]
pub(crate) struct ExitCodeArgs {
    /// Exit code when the lock is already held and you chose not to wait
    #[arg(long, value_name = "N", default_value_t = exit::BUSY, hide_short_help = true)]
    pub(crate) exit_code_busy: u8,
    /// Exit code when the wait for the lock times out
    #[arg(long, value_name = "N", default_value_t = exit::TIMEOUT, hide_short_help = true)]
    pub(crate) exit_code_timeout: u8,
    /// Exit code when the store is unreachable or unusable
    #[arg(long, value_name = "N", default_value_t = exit::UNAVAILABLE, hide_short_help = true)]
    pub(crate) exit_code_unavailable: u8,
    /// Exit code for a deadlock, where the holder is waiting for this command
    #[arg(long, value_name = "N", default_value_t = exit::DEADLOCK, hide_short_help = true)]
    pub(crate) exit_code_deadlock: u8,
}

impl ExitCodeArgs {
    /// Whether a failure to get the lock could exit with 0.
    pub(crate) fn have_zero(self) -> bool {
        [
            self.exit_code_busy,
            self.exit_code_timeout,
            self.exit_code_unavailable,
            self.exit_code_deadlock,
        ]
        .contains(&0)
    }

    /// Applies the user's exit codes. Call this once, and last: a chosen code may be another
    /// outcome's default, which a second call would replace again.
    pub(crate) fn apply(self, mut failure: exit::Failure) -> exit::Failure {
        failure.code = match failure.code {
            exit::BUSY => self.exit_code_busy,
            exit::TIMEOUT => self.exit_code_timeout,
            exit::UNAVAILABLE => self.exit_code_unavailable,
            exit::DEADLOCK => self.exit_code_deadlock,
            other => other,
        };
        failure
    }
}
