//! The guardian, a small process that keeps the command from outliving its lock.
//!
//! The guardian is this executable, started under another name. It spawns the command and can kill
//! the command's descendants ([`leasehold_system::tree`]). It takes orders over a channel whose
//! other end only `leasehold` holds.
//!
//! - If `leasehold` dies in any way, the channel closes and the guardian kills all processes. If
//!   the store frees a dead process's locks, as SQLite does, the guardian delays that until the
//!   processes are gone (see `keep_open`).
//! - If `leasehold` is stopped or not scheduled, the guardian kills the command before the last
//!   deadline that it received.
//! - If the guardian dies, the supervisor (`supervise.rs`) in `leasehold` stops the command.

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::time::Duration;

use leasehold::{Moment, clock};
use leasehold_system::signal::Signal;
use leasehold_system::tree::{self, Attach};
use leasehold_system::{Lifeline, command};

mod message;
mod process;

use message::{GuardianOrder, MESSAGE_LEN};

pub(crate) use message::GuardianReport;
pub(crate) use process::main;

const PROCESS_NAME: &str = "leasehold-guardian";

/// The guardian normally responds in microseconds, so this only matters on an overloaded machine.
/// Waiting this long is safe, because the guardian is sent the lease deadline before the command.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// How often an unresponsive guardian is resumed, in case a signal stopped it.
const RESUME_INTERVAL: Duration = Duration::from_millis(250);

pub(crate) fn is_this_process() -> bool {
    tree::is_guardian(PROCESS_NAME)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StartResult {
    Started,
    /// The deadline had passed, so nothing was started.
    TooLate,
}

/// A handle to the guardian process. Dropping it terminates the guardian and all of the command's
/// remaining processes.
#[derive(Debug)]
pub(crate) struct Guardian {
    pub(crate) process: tree::Guardian,
    /// The command's stdin, if it does not inherit ours.
    pub(crate) input: Option<File>,
    /// Received bytes that have not been decoded yet.
    read: Vec<u8>,
}

impl Guardian {
    /// Spawns a guardian without waiting for it to be ready.
    pub(crate) fn start() -> io::Result<Self> {
        Ok(Self { process: tree::Guardian::start(PROCESS_NAME)?, input: None, read: Vec::new() })
    }

    /// Waits until the guardian ignores signals. Before that, a signal to its group would kill it.
    pub(crate) async fn ready(&mut self) -> io::Result<()> {
        match self.wait_for_response().await? {
            GuardianReport::Ready => Ok(()),
            other => Err(unexpected(other)),
        }
    }

    /// Starts the command with our standard streams, and with `added` in its environment.
    pub(crate) async fn run(
        &mut self,
        words: &[OsString],
        added: &[(&str, String)],
    ) -> io::Result<StartResult> {
        let added = added.iter().map(|(name, value)| format!("{name}={value}").into());
        let packed = command::pack(&words.iter().cloned().chain(added).collect::<Vec<_>>());
        let order = GuardianOrder::Start { length: packed.len(), arguments: words.len() };
        self.send_order_with(
            order,
            self.input.as_ref().map_or(Attach::Streams, Attach::StreamsWithInput),
        )?;
        self.process.write_all(&packed).await?;
        match self.wait_for_response().await {
            Ok(GuardianReport::Started { id }) => {
                self.process.note_command(id);
                Ok(StartResult::Started)
            }
            Ok(GuardianReport::TooLate) => Ok(StartResult::TooLate),
            Ok(GuardianReport::NotStarted { errno }) => Err(io::Error::from_raw_os_error(errno)),
            Ok(other) => Err(unexpected(other)),
            Err(error) => {
                // The command may be running, so the lock must not be released yet. Kill the
                // guardian and report a start, which makes the supervisor stop the command itself.
                tracing::debug!(%error, "the guardian process did not report whether the command \
                                         started");
                self.process.kill();
                Ok(StartResult::Started)
            }
        }
    }

    /// Schedules TERM and KILL, replacing the previous schedule.
    pub(crate) fn schedule_stop(&self, term: Option<Moment>, kill: Moment) {
        self.send_order(GuardianOrder::EndBy { term, kill });
    }

    /// Signals the command and its process group.
    pub(crate) fn send(&self, signal: Signal) {
        self.send_order(GuardianOrder::Send { signal });
    }

    /// Signals all of the command's remaining processes. KILL is repeated until none is left.
    pub(crate) fn send_all(&self, signal: Signal) {
        self.send_order(GuardianOrder::SendAll { signal });
    }

    /// Gives the guardian the lifeline, an open file through which the store detects this process's
    /// death. The guardian's copy keeps the lock held until all of the command's processes are
    /// gone.
    pub(crate) fn keep_open(&self, lifeline: &Lifeline) -> io::Result<()> {
        self.send_order_with(GuardianOrder::Lifeline, Attach::Lifeline(lifeline))
    }

    /// Waits for the next report. An error means that the guardian is dead. Cancel safe.
    pub(crate) async fn report(&mut self) -> io::Result<GuardianReport> {
        loop {
            if let Some(message) = self.read.first_chunk::<MESSAGE_LEN>() {
                let report = GuardianReport::decode(message).ok_or(io::ErrorKind::InvalidData)?;
                self.read.drain(..MESSAGE_LEN);
                return Ok(report);
            }
            self.process.read(&mut self.read).await?;
        }
    }

    /// Sends an order, and only logs a failure.
    ///
    /// Sending only fails if the guardian is dead, or was stopped until its channel filled up. That
    /// is safe, because a stopped guardian later acts on the earlier deadline that it knows.
    fn send_order(&self, order: GuardianOrder) {
        if let Err(error) = self.process.send(&order.encode()) {
            tracing::warn!(%error, ?order, "cannot send a message to the guardian process");
        }
    }

    fn send_order_with(&self, order: GuardianOrder, files: Attach<'_>) -> io::Result<()> {
        // The guardian may have been killed during a long wait for the lock.
        self.process.send_with(&order.encode(), files).map_err(|error| {
            io::Error::other(format!(
                "the guardian process was killed, and nothing was run: {error}"
            ))
        })
    }

    async fn wait_for_response(&mut self) -> io::Result<GuardianReport> {
        let until = clock::now() + RESPONSE_TIMEOUT;
        loop {
            match tokio::time::timeout(RESUME_INTERVAL, self.report()).await {
                Ok(response) => return response,
                Err(_) if clock::now() >= until => return Err(io::ErrorKind::TimedOut.into()),
                // The supervisor, which normally resumes the guardian, is not handling signals yet.
                Err(_) => self.process.keep_awake(),
            }
        }
    }
}

fn unexpected(report: GuardianReport) -> io::Error {
    io::Error::other(format!("unexpected response from the guardian process: {report:?}"))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// A fake guardian that runs a shell script.
    fn guardian(script: &str) -> Guardian {
        let process = tree::Guardian::start_as(Command::new("sh").args(["-c", script])).unwrap();
        Guardian { process, input: None, read: Vec::new() }
    }

    /// The error must name the guardian instead of blaming the command for a "Broken pipe".
    #[tokio::test]
    async fn a_guardian_that_died_during_the_wait_is_named() {
        let mut guardian = guardian("exit");
        guardian.report().await.unwrap_err();
        let error = guardian.run(&["true".into()], &[]).await.unwrap_err();
        assert!(error.to_string().contains("guardian"), "{error}");
    }

    /// Reporting a failed start would release the lock while the command may be running.
    #[tokio::test]
    async fn a_guardian_that_dies_may_have_started_the_command() {
        let mut guardian = guardian(&format!("head -c {}", MESSAGE_LEN + b"true\0".len()));
        let started = guardian.run(&["true".into()], &[]).await.unwrap();
        assert_eq!(started, StartResult::Started);
    }
}
