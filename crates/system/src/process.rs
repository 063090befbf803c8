//! Information about this process: its parent, host, user and resource limits.

use std::ffi::OsString;
use std::io;

/// Returns the parent's process id, or 0 if it is unavailable.
#[must_use]
pub fn parent_id() -> u32 {
    #[cfg(unix)]
    return std::os::unix::process::parent_id();
    #[cfg(windows)]
    return crate::win32::processes()
        .find(|process| process.id == std::process::id())
        .map_or(0, |process| process.parent);
}

/// Restarts this program in the same process, with a new command line (including the program's
/// name) and additional variables. Returns `Ok` on Windows, which cannot do this.
#[cfg_attr(windows, expect(unused_variables))]
pub fn restart(line: &[OsString], variables: &[(&str, String)]) -> io::Result<()> {
    #[cfg(unix)]
    {
        use std::os::unix::process::CommandExt as _;
        let (name, arguments) = line.split_first().ok_or(io::ErrorKind::InvalidInput)?;
        let mut command = std::process::Command::new(std::env::current_exe()?);
        Err(command.arg0(name).args(arguments).envs(variables.iter().cloned()).exec())
    }
    #[cfg(windows)]
    Ok(())
}

/// Returns this machine's host name.
#[must_use]
pub fn host_name() -> String {
    gethostname::gethostname().to_string_lossy().into_owned()
}

/// Returns this process's PID namespace, such as `pid:[4026531836]`. Linux only.
#[must_use]
pub fn pid_namespace() -> Option<String> {
    let link = cfg!(linux).then(|| std::fs::read_link("/proc/self/ns/pid").ok()).flatten();
    Some(link?.to_str()?.to_owned())
}

/// Returns the id of the user who started this process, or `None` on Windows.
#[must_use]
pub fn user_id() -> Option<u32> {
    #[cfg(unix)]
    return Some(rustix::process::getuid().as_raw());
    #[cfg(windows)]
    return None;
}

/// The variables that may contain the user name, most trusted first.
pub const USER_VARIABLES: &[&str] =
    if cfg!(windows) { &["USERNAME"] } else { &["USER", "LOGNAME"] };

/// Raises the open file limit to the system maximum, since it often starts at only 256 or 1024.
/// Windows has no such limit.
pub fn allow_many_files() -> io::Result<()> {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
        /// macOS rejects a limit above `kern.maxfilesperproc`, which is at least `OPEN_MAX`
        /// (Apple's `setrlimit(2)`).
        const OPEN_MAX: u64 = 10_240;
        let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
        let raise = |current| setrlimit(Resource::Nofile, Rlimit { current, maximum });
        raise(maximum).or_else(|error| match current {
            Some(current) if current < OPEN_MAX => raise(Some(OPEN_MAX)),
            _ if cfg!(portable) => Ok(()),
            _ => Err(error),
        })?;
    }
    Ok(())
}

/// Fails if this process cannot open enough files for a Tokio runtime, which needs six and panics
/// if it gets only some of them.
pub fn check_room_for_runtime() -> io::Result<()> {
    let pipes: io::Result<Vec<_>> = (0..3).map(|_| io::pipe()).collect();
    pipes.map(drop).map_err(|error| {
        io::Error::other(format!("too many open files. Raise the limit with ulimit -n: {error}"))
    })
}
