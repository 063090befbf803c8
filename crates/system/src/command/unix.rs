//! Starts commands on Unix.

use std::ffi::{CStr, CString, OsStr, OsString};
use std::io;
use std::os::fd::{AsFd as _, AsRawFd as _, OwnedFd};
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::path::PathBuf;
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use nix::errno::Errno;
use nix::spawn::{PosixSpawnAttr, PosixSpawnFileActions, PosixSpawnFlags, posix_spawnp};
use nix::sys::signal::{SigSet, Signal};
use rustix::fs::{Access, access};
use rustix::process::{Pid, Resource, getrlimit, kill_process_group};

use crate::{children, control};

/// The prefix that runs a shell command line.
pub const SHELL: &str = "sh -c";

const SH: &CStr = c"/bin/sh";

const SHELL_BUILTINS: [&str; 8] =
    ["cd", "source", "export", "exec", "eval", "set", "ulimit", "umask"];

/// The maximum size of one environment variable in bytes, including its name. This is Linux's
/// `MAX_ARG_STRLEN`.
pub const LONGEST_VARIABLE: usize = 128 << 10;

/// Serializes arguments and extra environment variables for the process that starts the command.
#[must_use]
pub fn pack(texts: &[OsString]) -> Vec<u8> {
    texts.iter().flat_map(|text| text.as_bytes().iter().copied().chain([0])).collect()
}

/// Starts a command in this process's group. `packed` comes from [`pack`], and `mask` is the signal
/// mask. Apart from its standard streams, the command inherits everything else.
///
/// Ignored signals stay ignored, except that PIPE gets its default action. Rust's runtime ignores
/// PIPE in every program, regardless of what it inherited.
pub(crate) fn start(
    packed: &[u8],
    arguments: usize,
    streams: &[OwnedFd],
    mask: SigSet,
) -> io::Result<Pid> {
    let texts = packed.split_inclusive(|&byte| byte == 0);
    let texts: Result<Vec<_>, _> =
        texts.map(|it| CString::from_vec_with_nul(it.to_vec())).collect();
    let texts = texts.map_err(|_| io::ErrorKind::InvalidData)?;
    let split = texts.split_at_checked(arguments).filter(|_| streams.len() == 3);
    let (arguments, added) = split.ok_or(io::ErrorKind::InvalidData)?;
    let program = arguments.first().ok_or(io::ErrorKind::NotFound)?;
    let mut actions = PosixSpawnFileActions::init()?;
    for (stream, number) in streams.iter().zip(0..) {
        actions.add_dup2(stream.as_raw_fd(), number)?;
    }
    let mut attributes = PosixSpawnAttr::init()?;
    attributes.set_sigmask(&mask)?;
    attributes.set_sigdefault(&SigSet::from(Signal::SIGPIPE))?;
    let flags = PosixSpawnFlags::POSIX_SPAWN_SETSIGMASK | PosixSpawnFlags::POSIX_SPAWN_SETSIGDEF;
    attributes.set_flags(flags)?;
    let environment = environment(added.to_vec());
    let spawn = |program: &CStr, arguments: &[CString]| {
        posix_spawnp(program, &actions, &attributes, arguments, &environment)
    };
    let pid = match spawn(program, arguments) {
        // Fall back to the shell like execvp(3), which `env`, `nice`, `timeout` and `flock` use.
        Err(Errno::ENOEXEC) => spawn(SH, &shell_arguments(program, arguments))?,
        started => started?,
    };
    Ok(Pid::from_raw(pid.as_raw()).ok_or(io::ErrorKind::InvalidData)?)
}

fn shell_arguments(program: &CStr, arguments: &[CString]) -> Vec<CString> {
    let file = find(OsStr::from_bytes(program.to_bytes()));
    let script = file.and_then(|file| CString::new(file.into_os_string().into_vec()).ok());
    let script = script.unwrap_or_else(|| program.to_owned());
    let others = arguments.iter().skip(1).cloned();
    [SH.to_owned(), script].into_iter().chain(others).collect()
}

/// Explains why a program failed to start, and what to do about it.
#[must_use]
pub fn explain(program: &OsStr, error: &io::Error) -> String {
    let (name, is_missing) = (program.to_string_lossy(), error.kind() == io::ErrorKind::NotFound);
    if is_missing && find(program).is_some() {
        // The kernel returns the same error for a missing interpreter.
        "the file exists, but its interpreter does not. Fix its first line, which must not end in \
         CR LF, or install the interpreter"
            .to_owned()
    } else if (name.contains(' ') || SHELL_BUILTINS.contains(&&*name))
        && (is_missing || error.kind() == io::ErrorKind::InvalidFilename)
    {
        // `flock -c` and `consul lock` take a shell command line, so users may pass one here.
        format!("{error}. If this is a shell command line, put {SHELL} before it")
    } else {
        error.to_string()
    }
}

/// The paths to try for a program. A name without a slash is looked up in PATH.
fn candidates(program: &OsStr) -> Option<Vec<PathBuf>> {
    if program.is_empty() || program.as_bytes().contains(&b'/') {
        return Some(vec![program.into()]);
    }
    let folders = std::env::var_os("PATH")?;
    Some(std::env::split_paths(&folders).map(|folder| folder.join(program)).collect())
}

fn find(program: &OsStr) -> Option<PathBuf> {
    let runs = |file: &PathBuf| file.is_file() && access(file, Access::EXEC_OK).is_ok();
    candidates(program)?.into_iter().find(runs)
}

/// Predicts the error from starting the program now, as far as its file reveals it.
#[must_use]
pub fn obstacle(program: &OsStr) -> Option<io::Error> {
    let files = candidates(program).filter(|_| find(program).is_none())?;
    let mut errors = files.iter().map(|file| file.metadata().err().unwrap_or(Errno::EACCES.into()));
    let is_missing = [io::ErrorKind::NotFound, io::ErrorKind::NotADirectory];
    let error = errors.find(|error| files.len() == 1 || !is_missing.contains(&error.kind()));
    Some(error.unwrap_or(Errno::ENOENT.into()))
}

/// Explains why a command cannot possibly start with `added` more bytes in its environment.
#[must_use]
pub fn flaw(command: &[OsString], added: usize) -> Option<String> {
    let (max_size, advice) = if cfg!(target_os = "macos") {
        // `ARG_MAX` in Apple's sys/syslimits.h.
        (1 << 20, "")
    } else {
        // execve(2): the strings and their pointers share a quarter of the stack.
        let stack = getrlimit(Resource::Stack).current.and_then(|it| usize::try_from(it).ok());
        let max_size = (stack.unwrap_or(usize::MAX) / 4).clamp(LONGEST_VARIABLE, 6 << 20);
        (max_size, ", or raise the stack limit (ulimit -s)")
    };
    let variables = std::env::vars_os().map(|(name, value)| name.len() + 1 + value.len());
    let texts = command.iter().map(|argument| argument.len()).chain(variables);
    let size = added + texts.map(|bytes| bytes + 1 + size_of::<usize>()).sum::<usize>();
    (size > max_size).then(|| {
        format!(
            "the command's arguments and environment would take {size} bytes, but the system \
             allows {max_size}. Pass fewer{advice}"
        )
    })
}

/// This process's environment, with `added` overriding variables of the same name.
fn environment(added: Vec<CString>) -> Vec<CString> {
    let name = |variable: &CString| {
        variable.as_bytes().split(|&byte| byte == b'=').next().unwrap_or_default().to_vec()
    };
    let names: Vec<_> = added.iter().map(name).collect();
    let own = std::env::vars_os()
        .filter(|(name, _)| !names.iter().any(|added| added.as_slice() == name.as_encoded_bytes()));
    let own = own.filter_map(|(name, value)| {
        let variable = [name.into_vec(), value.into_vec()].join(&b'=');
        // An inherited variable cannot contain NUL.
        CString::new(variable).ok()
    });
    own.chain(added).collect()
}

/// Replaces this process with a command, which takes over its signals, terminal and exit code.
/// Returns only if the command fails to start.
#[must_use]
pub fn replace_this_process(
    program: &OsStr,
    arguments: &[OsString],
    added: &[(&str, String)],
) -> io::Error {
    Command::new(program).args(arguments).envs(added.iter().cloned()).exec()
}

/// Runs a shell command line with no stdin, sending its output to stderr. Returns `None` if it
/// outlasted `timeout` and its process group was killed.
pub async fn run_script(
    script: &str,
    added: &[(&str, String)],
    timeout: Duration,
) -> io::Result<Option<ExitStatus>> {
    let mut command = tokio::process::Command::from(control::shell(script));
    command.envs(added.iter().cloned());
    let stderr = io::stderr().as_fd().try_clone_to_owned();
    command.stdin(Stdio::null()).stdout(stderr.map_or_else(|_| Stdio::null(), Stdio::from));
    let mut child = command.process_group(0).kill_on_drop(true).spawn()?;
    let group = child.id().and_then(|id| Pid::from_raw(id.cast_signed()));
    if let Some(child) = group {
        children::save_exit_status(child);
    }
    let Ok(ended) = tokio::time::timeout(timeout, child.wait()).await else {
        if let Some(group) = group {
            let _ = kill_process_group(group, rustix::process::Signal::KILL);
        }
        return Ok(None);
    };
    let reaped =
        group.and_then(children::take_exit_status).map(|end| ExitStatus::from_raw(end.as_raw()));
    reaped.map_or(ended, Ok).map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_added_replaces_what_is_inherited() {
        let variable = |text: &str| CString::new(text).unwrap();
        let made = environment(vec![variable("PATH=/nowhere"), variable("ANOTHER=a=b")]);
        let count = |start: &str| {
            made.iter().filter(|it| it.as_bytes().starts_with(start.as_bytes())).count()
        };
        assert_eq!((count("PATH="), count("PATH=/nowhere"), count("ANOTHER=a=b")), (1, 1, 1));
        // The result includes the variables that cargo sets for tests.
        assert!(made.len() > 2);
    }
}
