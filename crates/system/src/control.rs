//! Pauses, resumes and kills child processes, to test and demonstrate how a lock copes.

use std::fs::File;
use std::io;
use std::process::Command;

/// The system's name for [`Victim::kill`].
pub const KILLING: &str = if cfg!(windows) { "TerminateProcess" } else { "SIGKILL" };
/// The system's name for [`Victim::stop`].
pub const STOPPING: &str = if cfg!(windows) { "suspended" } else { "SIGSTOP" };

/// A child process. Its id stays valid until this process has reaped it.
#[derive(Debug, Clone, Copy)]
pub struct Victim {
    id: u32,
    #[cfg_attr(windows, expect(dead_code, reason = "Windows has no signals for a group"))]
    is_group: bool,
}

impl Victim {
    /// Targets the child with this id.
    #[must_use]
    pub const fn process(id: u32) -> Self {
        Self { id, is_group: false }
    }

    /// Targets a child that was started with [`lead_group`], and its group. On Windows, only the
    /// child is affected.
    #[must_use]
    pub const fn group(id: u32) -> Self {
        Self { id, is_group: true }
    }
}

/// Makes the command start in its own process group.
#[cfg_attr(windows, expect(unused_variables))]
pub fn lead_group(command: &mut Command) {
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(command, 0);
}

/// Makes this process die with its parent, even while it is stopped and cannot see EOF on stdin.
///
/// This is needed only on Linux. macOS sends `SIGHUP` to a stopped process whose group is orphaned
/// (POSIX, `_exit`), and on Windows [`Victim::stop`] handles it.
pub fn end_with_parent() {
    #[cfg(linux)]
    let _ = rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL));
}

/// Sends Ctrl-C to all processes on this console, as pressing the key would.
#[cfg(windows)]
#[expect(unsafe_code, reason = "std knows no console")]
pub fn press_ctrl_c() -> io::Result<()> {
    use windows_sys::Win32::System::Console::{CTRL_C_EVENT, GenerateConsoleCtrlEvent};
    // SAFETY: The call takes no pointer.
    crate::win32::checked(unsafe { GenerateConsoleCtrlEvent(CTRL_C_EVENT, 0) })
}

/// Makes the file writable by children that run as any user. On Windows, the folder's permissions
/// apply.
#[cfg_attr(windows, expect(unused_variables))]
pub fn share(file: &File) -> io::Result<()> {
    #[cfg(unix)]
    file.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o666))?;
    Ok(())
}

/// Builds a command that runs `script` in the system shell.
#[must_use]
pub fn shell(script: &str) -> Command {
    let mut command = Command::new(if cfg!(windows) { "cmd.exe" } else { "sh" });
    #[cfg(unix)]
    command.args(["-c", script]);
    // With `/S`, cmd.exe removes the outer quotes and keeps the rest (Microsoft, "cmd").
    #[cfg(windows)]
    std::os::windows::process::CommandExt::raw_arg(&mut command, format!("/D /S /C \"{script}\""));
    command
}

#[cfg(unix)]
mod unix {
    use std::io;

    use rustix::process::{
        Pid, Signal, WaitId, WaitIdOptions, kill_process, kill_process_group, waitid,
    };

    impl super::Victim {
        /// Stops all the process's threads. Call [`Self::resume`] before stopping it again.
        pub fn stop(self) -> io::Result<()> {
            self.signal(Signal::STOP)?;
            // Threads keep running briefly after the signal.
            let options = WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
            let pid = self.pid()?;
            rustix::io::retry_on_intr(|| waitid(WaitId::Pid(pid), options))?;
            Ok(())
        }

        /// Resumes a stopped process.
        pub fn resume(self) -> io::Result<()> {
            self.signal(Signal::CONT)
        }

        /// Kills the process immediately, even if it is stopped.
        pub fn kill(self) -> io::Result<()> {
            self.signal(Signal::KILL)
        }

        fn pid(self) -> io::Result<Pid> {
            let pid = self.id.try_into().ok().and_then(Pid::from_raw);
            pid.ok_or_else(|| io::ErrorKind::InvalidInput.into())
        }

        fn signal(self, signal: Signal) -> io::Result<()> {
            let send = if self.is_group { kill_process_group } else { kill_process };
            Ok(send(self.pid()?, signal)?)
        }
    }
}

#[cfg(windows)]
#[expect(unsafe_code, reason = "std cannot suspend a process")]
mod windows {
    use std::io;
    use std::os::windows::io::{AsRawHandle as _, OwnedHandle};
    use std::sync::LazyLock;

    use windows_sys::Win32::Foundation::{HANDLE, NTSTATUS, RtlNtStatusToDosError};
    use windows_sys::Win32::System::Threading::{
        OpenProcess, PROCESS_SET_QUOTA, PROCESS_SUSPEND_RESUME, PROCESS_TERMINATE, TerminateProcess,
    };

    use crate::job_object::JobObject;
    use crate::win32::{checked, owned};

    // These are undocumented, but unlike a `SuspendThread` loop they cannot miss a new thread. No
    // lock depends on them.
    #[link(name = "ntdll")]
    unsafe extern "system" {
        fn NtSuspendProcess(process: HANDLE) -> NTSTATUS;
        fn NtResumeProcess(process: HANDLE) -> NTSTATUS;
    }

    /// A job object with every process that was stopped. It closes when this process exits, which
    /// kills them (Microsoft, "Job Objects").
    static STOPPED: LazyLock<Option<JobObject>> =
        LazyLock::new(|| JobObject::new().and_then(JobObject::kill_on_close).ok());

    impl super::Victim {
        /// Stops all the process's threads. Call [`Self::resume`] before stopping it again.
        pub fn stop(self) -> io::Result<()> {
            let process = self.open()?;
            if let Some(job) = &*STOPPED {
                // If this fails, the process may merely outlive this one.
                let _ = job.add(process.as_raw_handle());
            }
            // SAFETY: The handle is open.
            succeeded(unsafe { NtSuspendProcess(process.as_raw_handle()) })
        }

        /// Resumes a stopped process.
        pub fn resume(self) -> io::Result<()> {
            let process = self.open()?;
            // SAFETY: The handle is open.
            succeeded(unsafe { NtResumeProcess(process.as_raw_handle()) })
        }

        /// Kills the process immediately, even if it is stopped.
        pub fn kill(self) -> io::Result<()> {
            let process = self.open()?;
            // SAFETY: The handle is open.
            checked(unsafe { TerminateProcess(process.as_raw_handle(), 1) })
        }

        fn open(self) -> io::Result<OwnedHandle> {
            let rights = PROCESS_SUSPEND_RESUME | PROCESS_TERMINATE | PROCESS_SET_QUOTA;
            // SAFETY: The call returns a new handle.
            unsafe { owned(OpenProcess(rights, 0, self.id)) }
        }
    }

    fn succeeded(status: NTSTATUS) -> io::Result<()> {
        if status >= 0 {
            return Ok(());
        }
        // SAFETY: The call accepts any number.
        Err(io::Error::from_raw_os_error(unsafe { RtlNtStatusToDosError(status) }.cast_signed()))
    }
}
