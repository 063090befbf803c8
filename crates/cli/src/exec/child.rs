//! Explains why a command cannot start, and computes when a running command must be killed.

use std::ffi::{OsStr, OsString};
use std::io;
use std::time::Duration;

use leasehold::Moment;
use leasehold::internal::input::shown;
use leasehold_system::{BACKEND, Backend, command};

use crate::exit::{self, Failure};

/// Converts a spawn error into a failure with the exit code that a shell would use.
pub(crate) fn cannot_start(program: &OsStr, error: &io::Error) -> Failure {
    let name = shown(program);
    let is_missing = error.kind() == io::ErrorKind::NotFound;
    let code = if is_missing { exit::NOT_FOUND } else { exit::CANNOT_RUN };
    if is_missing && is_assignment(program) {
        // The value may be a secret.
        let name = name.split('=').next().unwrap_or_default();
        let advice = match BACKEND {
            Backend::Windows => "Set it before you start leasehold".to_owned(),
            _ => format!("Use env instead: -- env {name}=… CMD"),
        };
        let why = "only a shell can set a variable this way";
        return Failure::new(code, format!("cannot run {name}=…: {why}. {advice}"));
    }
    Failure::new(code, format!("cannot run {name}: {}", command::explain(program, error)))
}

fn is_assignment(word: &OsStr) -> bool {
    let is_name = |name: &str| name.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'_');
    word.to_string_lossy()
        .split_once('=')
        .is_some_and(|(name, _)| !name.is_empty() && is_name(name))
}

/// Predicts from the program's file whether starting it now would fail.
pub(crate) fn predict_start_failure(program: &OsStr) -> Option<Failure> {
    command::obstacle(program).map(|error| cannot_start(program, &error))
}

/// Rejects a command that could never start once leasehold has added `added` bytes to its
/// environment. A missing program is allowed, because the lock's current holder may be installing
/// it.
pub(crate) fn check(words: &[OsString], added: usize) -> Result<(), Failure> {
    let is_no_program = |word: &&OsString| word.is_empty() || is_assignment(word);
    if let Some(failure) =
        words.first().filter(is_no_program).and_then(|word| predict_start_failure(word))
    {
        return Err(failure);
    }
    command::flaw(words, added).map_or(Ok(()), |flaw| Err(Failure::new(exit::CANNOT_RUN, flaw)))
}

/// How long before the lease deadline the command is killed. This leaves time for the kernel to
/// tear down the command, and for a busy machine to schedule this process.
pub(crate) fn kill_margin(grace: Duration) -> Duration {
    (grace / 5).min(Duration::from_millis(500))
}

/// When to kill a command that was asked to stop: after its grace period, but early enough that it
/// is gone by the deadline.
pub(crate) fn kill_at(stop_requested: Moment, deadline: Moment, grace: Duration) -> Moment {
    (stop_requested + grace).min(deadline - kill_margin(grace))
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(millis: u64) -> Moment {
        Moment::from_nanos(millis * 1_000_000)
    }

    #[test]
    fn the_command_is_gone_before_the_deadline() {
        let second = Duration::from_secs(1);
        // The loss was signalled one grace period before the deadline, so the margin applies.
        assert_eq!(kill_at(at(9_000), at(10_000), second), at(9_800));
        assert_eq!(kill_at(at(5_000), at(10_000), 5 * second), at(9_500));
        // The lock was broken long before the deadline. It may already have a new holder, so the
        // command only gets its grace period.
        assert_eq!(kill_at(at(1_000), at(30_000), second), at(2_000));
        // The loss was noticed too late, so the kill is immediate.
        assert!(kill_at(at(50_000), at(30_000), second) < at(50_000));
        assert_eq!(kill_at(at(5), at(5), Duration::ZERO), at(5));
    }
}
