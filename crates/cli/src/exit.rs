//! Exit codes, and the outcomes and failures that map to them.

use std::fmt::{self, Write as _};

use leasehold::Error;
pub(crate) use leasehold_operations::exit_code::*;
use leasehold_operations::{ErrorCodes, SettingError};
use leasehold_system::signal::Signal;

/// Shown in the help and the man page.
const CODE_MEANINGS: [(u8, &str); 19] = [
    (
        DOUBTFUL,
        "`doctor`: there is a warning, or something could not be read;\n\
         `leader`: there is no leader; `slots`: the number is not set;\n\
         `break`: you declined the prompt; `why`: there is a deadlock;\n\
         `advise`: no TTL can be recommended; `retry`: nothing was retried;\n\
         `history`: the requested time is not covered;\n\
         `jobs`: the list is incomplete, or with --check, there are no jobs\n\
         or a job has failed, is overdue or is running too long",
    ),
    (UNSAFE, "`doctor` and `torture`: locks are unsafe on this store, or do not work"),
    (USAGE, "invalid usage or argument, or the key is already used for something else"),
    (
        DATA,
        "the store contains unexpected, corrupt or newer data, or the id has a different\n\
         payload; retrying will not help",
    ),
    (UNAVAILABLE, "the store is unreachable or unusable; retrying may help"),
    (INTERNAL, "internal error, or the command's background processes did not finish"),
    (BUSY, "the lock or permit was not available, and you chose not to wait"),
    (DENIED, "the store rejected the credentials or the request"),
    (CONFIG, "invalid value in the environment or the configuration file"),
    (SUPERSEDED, "with --newest or --sequence: superseded by a newer request; nothing was run"),
    (DEADLOCK, "deadlock: the holder is waiting for this command"),
    (NOT_BEGUN, "the lock was lost before the command started; nothing was run"),
    (LOST, "the lock was lost while the command ran, or is no longer held"),
    (STALE, "`fence`: rejected, because the resource has seen a higher fencing token"),
    (FAILED, "`once`: not run, because the job failed or was missed, or its version is paused"),
    (TIMEOUT, "timed out waiting for the lock or permit (--wait)"),
    (CANNOT_RUN, "the command cannot be run"),
    (NOT_FOUND, "the command was not found"),
    (INTERRUPTED, "interrupted while waiting for the lock (128+n for signal n)"),
];

pub(crate) fn help() -> String {
    let mut text = "Exit codes:\n  0..255  if a command was run: its exit code, or 128+n if \
                    signal n killed it"
        .to_owned();
    for row in CODE_MEANINGS {
        push(&mut text, row);
    }
    text.push_str(
        "\nTo change these, use --exit-code-busy, -timeout, -unavailable, -deadlock and -lost.",
    );
    text
}

fn push(text: &mut String, (code, meaning): (u8, &str)) {
    let _ = write!(text, "\n  {code:<8}{}", meaning.replace('\n', "\n          "));
}

/// The help footer for a subcommand that describes its few exit codes itself.
pub(crate) const ELSEWHERE: &str = "See `leasehold help exit-codes` for all exit codes.";

/// The exit codes of subcommands that wait for a lock.
pub(crate) const OF_A_WAIT: &[u8] = &[UNAVAILABLE, BUSY, DEADLOCK, TIMEOUT, INTERRUPTED];
/// The exit codes of subcommands that run a command under a lock, besides the command's own.
pub(crate) const OF_A_COMMAND: &[u8] =
    &[UNAVAILABLE, BUSY, DEADLOCK, NOT_BEGUN, LOST, TIMEOUT, CANNOT_RUN, NOT_FOUND, INTERRUPTED];
/// The exit codes of `limit`, besides the command's own.
pub(crate) const OF_A_LIMIT: &[u8] = &[UNAVAILABLE, BUSY, TIMEOUT, CANNOT_RUN, NOT_FOUND];

pub(crate) fn some_help(codes: &[u8]) -> String {
    let mut text = "Exit codes:".to_owned();
    if codes.contains(&CANNOT_RUN) {
        text.push_str("\n  0..255  the command's exit code, or 128+n if signal n killed it");
    }
    for row in CODE_MEANINGS.into_iter().filter(|(code, _)| codes.contains(code)) {
        push(&mut text, row);
    }
    text.push_str("\n  others  see leasehold help exit-codes");
    text
}

pub(crate) type Result = std::result::Result<Outcome, Failure>;

/// How the process exits after a subcommand that did not fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    Code(u8),
    /// Exit with the command's code, which on Windows can be outside 0 to 255.
    WideCode(i32),
    /// The lock was lost. Exit with this code, which the user may have chosen.
    Lost(u8),
    /// Re-raise this signal, which was only caught in order to clean up.
    Interrupted(Signal),
    /// Send this keyboard signal to our process group, as the terminal would have done if the
    /// command had not owned it.
    KeyboardSignal(Signal),
}

impl Outcome {
    pub(crate) const OK: Self = Self::Code(0);
}

pub(crate) fn code(ended: &Result) -> u8 {
    match ended {
        Ok(Outcome::Code(code) | Outcome::Lost(code)) => *code,
        Ok(Outcome::WideCode(_)) => u8::MAX,
        Ok(Outcome::Interrupted(signal) | Outcome::KeyboardSignal(signal)) => {
            of_signal(signal.number())
        }
        Err(failure) => failure.code,
    }
}

/// Like [`code`], but never reports a lost lock as 0, which a monitor would treat as success.
pub(crate) fn monitor_code(ended: &Result) -> u8 {
    if matches!(ended, Ok(Outcome::Lost(0))) { LOST } else { code(ended) }
}

/// An error that makes the CLI exit without doing its work.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) code: u8,
    /// The error message, without a final full stop.
    pub(crate) message: String,
    /// The failure is an expected "no", such as a busy lock. It is printed as a note instead of an
    /// error, so `--quiet` hides it.
    pub(crate) is_expected: bool,
}

impl Failure {
    pub(crate) fn new(code: u8, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), is_expected: false }
    }

    /// The lock is busy, and the caller chose not to wait.
    pub(crate) fn busy(message: impl Into<String>) -> Self {
        Self { is_expected: true, ..Self::new(BUSY, message) }
    }

    /// Changes `LOST` to `NOT_BEGUN`, to distinguish a loss before the command started from a loss
    /// while it ran.
    pub(crate) fn before_command_start(mut self) -> Self {
        if self.code == LOST {
            self.code = NOT_BEGUN;
        }
        self
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::new(ErrorCodes::of(&error).program, format!("{error:?}"))
    }
}

impl From<SettingError> for Failure {
    fn from(error: SettingError) -> Self {
        Self::new(error.exit_code, error.message)
    }
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Self {
        Self::new(INTERNAL, error.to_string())
    }
}

/// The exit code that shells report for a process killed by signal `number`.
pub(crate) fn of_signal(number: i32) -> u8 {
    u8::try_from(128 + number).unwrap_or(u8::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_code_has_one_row_and_rows_ascend() {
        assert!(CODE_MEANINGS.windows(2).all(|pair| pair[0].0 < pair[1].0));
    }
}
