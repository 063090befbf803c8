//! Terminal job control on Unix.

use std::fs::{File, OpenOptions};
use std::os::fd::AsFd as _;

use nix::sys::signal::{SigSet, SigmaskHow, Signal as NixSignal};
use nix::unistd::{Pid as NixPid, getpgid, getpgrp, getsid};
use rustix::io::Errno;
use rustix::process::{Pid, getppid};
use rustix::termios::{
    OptionalActions, Termios, isatty, tcgetattr, tcgetpgrp, tcsetattr, tcsetpgrp,
};

use crate::tree::Group;

/// This process's controlling terminal.
#[derive(Debug)]
pub struct Terminal {
    device: File,
    /// This process's group, which is the job that the shell knows. `None` if its leader is outside
    /// this PID namespace (`unshare -pf`, `nsenter`), so that it has no id here.
    own: Option<Pid>,
    /// The terminal settings from before the command started.
    before: Option<Termios>,
    mask: SigSet,
}

/// Unblocks TTOU, so that the next command does not inherit it as blocked.
impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = self.mask.thread_set_mask();
    }
}

impl Terminal {
    /// Opens the terminal. Returns `None` if there is none, as under cron or in a service.
    #[must_use]
    pub fn open() -> Option<Self> {
        let device = OpenOptions::new().read(true).write(true).open("/dev/tty").ok()?;
        // Block TTOU, or handing over the terminal from the background would stop this process. A
        // handler would not help, because the kernel would resend the signal forever.
        let blocked = SigSet::from(NixSignal::SIGTTOU);
        let mask = blocked.thread_swap_mask(SigmaskHow::SIG_BLOCK).ok()?;
        let before = tcgetattr(&device).ok();
        Some(Self { device, own: Pid::from_raw(getpgrp().as_raw()), before, mask })
    }

    /// Returns whether this process's job is in the foreground.
    #[must_use]
    pub fn is_ours(&self) -> bool {
        match tcgetpgrp(&self.device) {
            Ok(owner) => Some(owner) == self.own,
            // The kernel returns this error for a group outside this PID namespace.
            Err(error) => self.own.is_none() && error == Errno::OPNOTSUPP,
        }
    }

    /// Returns whether `group` is in the foreground.
    #[must_use]
    pub fn is_of(&self, group: Group) -> bool {
        // macOS forgets the group's id when its last process exits.
        tcgetpgrp(&self.device)
            .is_ok_and(|owner| owner == group.0 || (cfg!(portable) && is_empty(owner)))
    }

    /// Returns whether the command should get the terminal immediately.
    ///
    /// It should if we are in the foreground and both stdin and stdout are terminals. Otherwise
    /// this process may be in a pipeline where another part needs the terminal
    /// (`leasehold run … | less`), so the command gets it only on demand. The same applies if the
    /// terminal could not be taken back later.
    #[must_use]
    pub fn is_for_the_command(&self) -> bool {
        self.own.is_some()
            && isatty(std::io::stdin().as_fd())
            && isatty(std::io::stdout().as_fd())
            && self.is_ours()
    }

    /// Makes `group` the foreground group.
    pub fn give(&self, group: Group) {
        if let Err(error) = tcsetpgrp(&self.device, group.0) {
            tracing::debug!(%error, "cannot hand the terminal to the command");
        }
    }

    /// Takes the terminal back if `group` or no live group has it. If the shell took it, this
    /// process is in the background and must leave it alone.
    pub fn take_back(&self, group: Group) {
        let Some(own) = self.own else { return };
        let orphaned = match tcgetpgrp(&self.device) {
            Ok(owner) if owner == own => return,
            Ok(owner) => owner == group.0 || is_empty(owner),
            // The kernel returns an error if the foreground group is gone.
            Err(_) => true,
        };
        if orphaned {
            self.give(Group(own));
        }
    }

    /// Undoes settings left by a killed command, such as disabled echo.
    pub fn restore(&self) {
        if let Some(before) = &self.before
            && self.is_ours()
        {
            let _ = tcsetattr(&self.device, OptionalActions::Drain, before);
        }
    }
}

fn is_empty(group: Pid) -> bool {
    rustix::process::test_kill_process_group(group) == Err(Errno::SRCH)
}

/// Returns whether a shell could resume this process after it stops.
///
/// That requires a shell with job control in another group of the same session. The kernel applies
/// the same rule to orphaned groups, but not when a process stops itself.
#[must_use]
pub fn can_be_resumed() -> bool {
    let (Ok(session), own) = (getsid(None), getpgrp()) else { return false };
    let mut ancestor = getppid();
    while let Some(pid) = ancestor {
        let number = Some(NixPid::from_raw(pid.as_raw_pid()));
        if getsid(number) != Ok(session) {
            return false;
        }
        match getpgid(number) {
            // Without /proc, another process's parent is unknown. However, a group that does not
            // lead its session was usually created by such a shell.
            Ok(group) if group == own && cfg!(portable) => return own != session,
            Ok(group) if group == own => ancestor = parent_of(pid),
            Ok(_) => return true,
            Err(_) => return false,
        }
    }
    false
}

fn parent_of(pid: Pid) -> Option<Pid> {
    let stat = std::fs::read_to_string(format!("/proc/{}/stat", pid.as_raw_pid())).ok()?;
    // The process name comes first, in parentheses, and may contain any character.
    let (_, rest) = stat.rsplit_once(')')?;
    Pid::from_raw(rest.split_whitespace().nth(1)?.parse().ok()?)
}
