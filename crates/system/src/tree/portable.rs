//! Finds and signals a command's processes using only POSIX, as on macOS.
//!
//! The tree is the process group of the guardian (the watchdog process that starts the command),
//! plus a group that the command creates for itself, as `timeout` does. Processes in any other
//! group cannot be reached.

use std::io::{self, Read as _};
use std::os::fd::{AsFd as _, BorrowedFd};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use leasehold_core::Moment;
use nix::sys::signal::{SigSet, Signal as NixSignal};
use nix::unistd::{ForkResult, fork};
use rustix::io::Errno;
use rustix::process::{
    Pid, WaitOptions, getpgrp, kill_process, kill_process_group, setpgid, test_kill_process_group,
    waitpid,
};

use super::wait::{TERMINAL_SIGNALS, poll};
use crate::clock;
use crate::signal::{Signal, not_ignored};

#[expect(clippy::unnecessary_wraps, reason = "it can fail on Linux")]
pub(super) fn contain() -> io::Result<()> {
    Ok(())
}

pub(super) fn this_program() -> io::Result<PathBuf> {
    std::env::current_exe()
}

/// POSIX cannot list processes.
pub(super) fn descendant_names(_: Pid) -> io::Result<Vec<String>> {
    Err(io::ErrorKind::Unsupported.into())
}

/// A daemon leaves its process group and therefore the tree, so all members are attached.
pub(super) fn has_attached_descendants(_: Pid) -> bool {
    true
}

#[derive(Debug)]
pub(super) struct Members {
    /// The groups that may still have processes. An empty group is dropped, because its id may be
    /// reused.
    groups: Vec<Pid>,
    /// Whether a termination signal was already sent. Many programs abort on a second one.
    is_terminating: bool,
}

impl Members {
    /// Leftover processes are another process's children, so no signal reports their exit.
    pub(super) const DRAIN_POLL_INTERVAL: Option<Duration> = Some(Duration::from_millis(5));

    pub(super) fn new(group: Pid) -> Self {
        Self { groups: vec![group], is_terminating: false }
    }

    pub(super) fn add(&mut self, command: Pid) {
        self.groups.push(command);
    }

    pub(super) fn record_signal(&mut self, _: Signal, _: Option<Pid>, _: bool) {
        self.is_terminating = true;
    }

    pub(super) fn send(&mut self, signal: Signal) -> io::Result<()> {
        if signal == Signal::TERM && self.is_terminating {
            return Ok(());
        }
        let left = if signal == Signal::KILL { self.leave() } else { Ok(()) };
        for group in self.groups.iter().filter(|group| left.is_ok() || **group != getpgrp()) {
            let _ = kill_process_group(*group, signal.raw());
        }
        left
    }

    /// Whether the tree is empty, given that this process has no children.
    ///
    /// Only ESRCH proves this. EPERM means another user's process or, on macOS, an unreaped zombie.
    pub(super) fn are_gone(&mut self) -> bool {
        // If this fails, this process is still a member.
        let _ = self.leave();
        self.groups.retain(|group| test_kill_process_group(*group) != Err(Errno::SRCH));
        self.groups.is_empty()
    }

    /// Moves the guardian out of its group, so that it can kill the group and see it disappear.
    /// Until then, it stays in the group to receive signals from terminal keys such as Ctrl-C.
    ///
    /// A new group takes its creator's process id, but the guardian's id already names the group
    /// that it is leaving. It therefore joins the group of a temporary child.
    #[expect(unsafe_code, reason = "a new program would take longer, and may be missing")]
    fn leave(&self) -> io::Result<()> {
        if !self.groups.contains(&getpgrp()) {
            return Ok(());
        }
        // SAFETY: The child calls only async-signal-safe functions.
        let ForkResult::Parent { child } = unsafe { fork() }? else {
            // SAFETY: As above. The child exits by itself if the guardian is killed first.
            unsafe {
                libc::sleep(1);
                libc::_exit(0)
            }
        };
        let child = Pid::from_raw(child.as_raw()).ok_or(io::ErrorKind::InvalidData)?;
        let moved = setpgid(Some(child), Some(child)).and_then(|()| setpgid(None, Some(child)));
        let _ = kill_process(child, Signal::KILL.raw());
        let _ = rustix::io::retry_on_intr(|| waitpid(Some(child), WaitOptions::empty()));
        Ok(moved?)
    }
}

#[derive(Debug)]
pub(super) struct Waker {
    /// Each signal writes a byte to this socket.
    signals: UnixStream,
    keys: Vec<(Signal, Arc<AtomicBool>)>,
}

impl Waker {
    /// poll(2)'s timeout does not count suspended time, so waits are capped and the caller rechecks
    /// the clock.
    const MAX_WAIT: Duration = Duration::from_millis(100);

    /// The caller must block all signals first.
    pub(super) fn new() -> io::Result<Self> {
        let (signals, writer) = UnixStream::pair()?;
        signals.set_nonblocking(true)?;
        // Handling an ignored signal would keep the command from inheriting it as ignored.
        let keys: Vec<_> =
            not_ignored(&TERMINAL_SIGNALS).map(|key| (key, Arc::default())).collect();
        let mut awaited = SigSet::from(NixSignal::SIGCHLD);
        for (key, has_arrived) in &keys {
            signal_hook::flag::register(key.number(), Arc::clone(has_arrived))?;
            awaited.add(key.number().try_into()?);
        }
        for signal in &awaited {
            signal_hook::low_level::pipe::register(signal as i32, writer.try_clone()?)?;
        }
        awaited.thread_unblock()?;
        Ok(Self { signals, keys })
    }

    /// Returns the signals that the terminal may have sent since the last call.
    pub(super) fn keys(&self) -> Vec<Signal> {
        while (&self.signals).read(&mut [0; 64]).is_ok_and(|bytes| bytes > 0) {}
        let come =
            self.keys.iter().filter(|(_, has_arrived)| has_arrived.swap(false, Ordering::SeqCst));
        come.map(|(key, _)| *key).collect()
    }

    /// Discards a signal that this process sent to its own group, so that it is not mistaken for a
    /// key. Its handler ran before kill(2) returned.
    pub(super) fn sent(&self, signal: Signal) {
        for (_, has_arrived) in self.keys.iter().filter(|(key, _)| *key == signal) {
            has_arrived.store(false, Ordering::SeqCst);
        }
    }

    /// Waits until the socket is readable, a signal arrives, or `until` or `max_wait` is reached.
    pub(super) fn wait(
        &self,
        socket: Option<BorrowedFd<'_>>,
        until: Option<Moment>,
        max_wait: Option<Duration>,
    ) -> io::Result<()> {
        let left = until.map(|at| at.since(clock::now()));
        let files: Vec<_> = socket.into_iter().chain([self.signals.as_fd()]).collect();
        poll(&files, left.into_iter().chain(max_wait).chain([Self::MAX_WAIT]).min())
    }
}
