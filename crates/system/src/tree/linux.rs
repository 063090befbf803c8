//! Finds and signals a command's processes on Linux. They are all the descendants of this process,
//! however they were started.
//!
//! An orphaned process is reparented to the nearest subreaper above it (`PR_SET_CHILD_SUBREAPER` in
//! prctl(2)), and [`contain`] makes this process a subreaper. Descendants therefore cannot escape,
//! and something is still running for as long as this process has children.

use std::io;
use std::os::fd::{AsFd as _, BorrowedFd, OwnedFd};
use std::path::PathBuf;
use std::time::Duration;

use leasehold_core::Moment;
use nix::sys::signal::{SigSet, Signal as NixSignal};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use rustix::process::{Pid, getpid, kill_process, set_child_subreaper};
use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, timerfd_create, timerfd_settime,
};

use super::procfs::{self, Signalled};
pub(super) use super::procfs::{descendant_names, has_attached_descendants};
use super::wait::{TERMINAL_SIGNALS, poll, timespec};
use crate::clock;
use crate::signal::Signal;

/// A full scan for descendants takes a few milliseconds on a machine with many processes.
const SCAN_INTERVAL: Duration = Duration::from_millis(5);

pub(super) fn contain() -> io::Result<()> {
    Ok(set_child_subreaper(Some(getpid()))?)
}

/// This program's executable. The path works even if an upgrade replaces or removes the file during
/// a long wait for the lock.
pub(super) fn this_program() -> io::Result<PathBuf> {
    let path = PathBuf::from("/proc/self/exe");
    if !path.exists() {
        return Err(io::Error::other("/proc is not mounted. Run: mount -t proc proc /proc"));
    }
    Ok(path)
}

#[derive(Debug, Default)]
pub(super) struct Members {
    signalled: Signalled,
    /// When KILL next goes to all descendants, and not just to this process's children. That is
    /// needed because a child that dies slowly, or belongs to another user, keeps its own children.
    next_scan: Option<Moment>,
}

#[expect(clippy::unused_self, reason = "the portable backend needs it")]
impl Members {
    /// No polling is needed for leftover processes, because SIGCHLD reports their exit.
    pub(super) const DRAIN_POLL_INTERVAL: Option<Duration> = None;

    pub(super) fn new(_group: Pid) -> Self {
        Self::default()
    }

    pub(super) fn add(&mut self, _command: Pid) {}

    pub(super) fn record_signal(&mut self, signal: Signal, command: Option<Pid>, is_key: bool) {
        self.signalled.record_signal(signal.raw(), command, is_key);
    }

    /// Signals all processes. They may start others in the meantime, so the caller repeats KILL
    /// after each SIGCHLD until none are left.
    ///
    /// A process can spawn a successor and exit before a scan finds it, so KILL goes straight to
    /// this process's children, which takes microseconds. When a child dies, its children are
    /// reparented to this process and SIGCHLD arrives.
    pub(super) fn send(&mut self, signal: Signal) -> io::Result<()> {
        if signal != Signal::KILL {
            return self.signalled.send_to_others(signal.raw());
        }
        let now = clock::now();
        let next_scan = *self.next_scan.get_or_insert(now + SCAN_INTERVAL);
        // Some kernels do not list a process's children (CONFIG_PROC_CHILDREN).
        if let Ok(children) = procfs::children() {
            for child in children {
                let _ = kill_process(child, signal.raw());
            }
            if now < next_scan {
                return Ok(());
            }
        }
        let sent = self.signalled.send_to_others(signal.raw());
        self.next_scan = Some(clock::now() + SCAN_INTERVAL);
        sent
    }

    /// Whether the tree is empty, given that this process has no children.
    pub(super) fn are_gone(&mut self) -> bool {
        true
    }
}

/// Waits for a deadline, child state changes and signals from terminal keys such as Ctrl-C.
///
/// The timer counts suspended time, so if the deadline passes during a suspend, the wait returns
/// immediately on resume.
#[derive(Debug)]
pub(super) struct Waker {
    timer: OwnedFd,
    signals: SignalFd,
}

impl Waker {
    /// The caller must block all signals first.
    pub(super) fn new() -> io::Result<Self> {
        let flags = TimerfdFlags::CLOEXEC | TimerfdFlags::NONBLOCK;
        let timer = timerfd_create(TimerfdClockId::Boottime, flags)?;
        let mut awaited = SigSet::from(NixSignal::SIGCHLD);
        for key in TERMINAL_SIGNALS {
            awaited.add(key.number().try_into()?);
        }
        let flags = SfdFlags::SFD_CLOEXEC | SfdFlags::SFD_NONBLOCK;
        Ok(Self { timer, signals: SignalFd::with_flags(&awaited, flags)? })
    }

    /// Returns the signals from the terminal since the last call. Signals sent by processes are
    /// omitted, because the CLI forwards the ones that it receives.
    pub(super) fn keys(&self) -> Vec<Signal> {
        /// See sigaction(2).
        const SI_KERNEL: i32 = 0x80;
        let mut keys = Vec::new();
        while let Ok(Some(info)) = self.signals.read_signal() {
            let signal = Signal::from_number(info.ssi_signo.cast_signed());
            keys.extend(signal.filter(|_| info.ssi_code == SI_KERNEL));
        }
        keys
    }

    #[expect(clippy::unused_self, reason = "the kernel tells who has sent a signal")]
    pub(super) fn sent(&self, _: Signal) {}

    /// Waits until the socket is readable, a signal arrives, or `until` or `max_wait` is reached.
    pub(super) fn wait(
        &self,
        socket: Option<BorrowedFd<'_>>,
        until: Option<Moment>,
        max_wait: Option<Duration>,
    ) -> io::Result<()> {
        // Zero would disarm the timer.
        let at = Duration::from_nanos(until.map_or(0, |at| at.as_nanos().max(1)));
        let spec = Itimerspec { it_interval: timespec(Duration::ZERO), it_value: timespec(at) };
        timerfd_settime(&self.timer, TimerfdTimerFlags::ABSTIME, &spec)?;
        let files = [self.timer.as_fd(), self.signals.as_fd()].into_iter().chain(socket);
        poll(&files.collect::<Vec<_>>(), max_wait)
    }
}
