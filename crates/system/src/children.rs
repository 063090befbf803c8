//! Reaps this process's children on Unix.

use std::io;

use parking_lot::Mutex;
use rustix::io::Errno;
use rustix::process::{Pid, WaitOptions, WaitStatus};

#[derive(Debug, Clone, Copy)]
pub(crate) enum Child {
    /// This child was stopped, or has exited and been reaped.
    Changed(Pid, WaitStatus),
    Unchanged,
    NoneLeft,
}

/// Reaps one exited child or reports a stopped one, without blocking.
pub(crate) fn try_wait() -> io::Result<Child> {
    match rustix::process::wait(WaitOptions::NOHANG | WaitOptions::UNTRACED) {
        Ok(Some((pid, status))) => Ok(Child::Changed(pid, status)),
        Ok(None) | Err(Errno::INTR) => Ok(Child::Unchanged),
        Err(Errno::CHILD) => Ok(Child::NoneLeft),
        Err(error) => Err(error.into()),
    }
}

/// Reaps all exited children, including the orphans that PID 1 in a container inherits.
///
/// This may discard the exit status of the guardian, the watchdog process for a command. That is
/// harmless, because its closed socket shows that it has died.
pub(crate) fn reap() {
    // Reap only this thread's children (`__WNOTHREAD` in wait(2)), because another thread may be
    // waiting for a kubeconfig's login plugin or an AWS `credential_process`. Other systems lack
    // that option, but there only PID 1 inherits orphans.
    if !cfg!(linux) && !rustix::process::getpid().is_init() {
        return;
    }
    let of_this_thread = if cfg!(linux) { 0x2000_0000 } else { 0 };
    let options = WaitOptions::NOHANG | WaitOptions::from_bits_retain(of_this_thread);
    while let Ok(Some((pid, status))) = rustix::process::wait(options) {
        if let Some(awaited) = AWAITED.lock().iter_mut().find(|awaited| awaited.0 == pid) {
            awaited.1 = Some(status);
        }
    }
}

/// Children that are being awaited, with their exit status if [`reap`] got there first.
static AWAITED: Mutex<Vec<(Pid, Option<WaitStatus>)>> = Mutex::new(Vec::new());

pub(crate) fn save_exit_status(child: Pid) {
    AWAITED.lock().push((child, None));
}

/// The exit status of a child that [`reap`] has reaped.
pub(crate) fn take_exit_status(child: Pid) -> Option<WaitStatus> {
    let mut awaited = AWAITED.lock();
    let at = awaited.iter().position(|(pid, _)| *pid == child)?;
    awaited.swap_remove(at).1
}
