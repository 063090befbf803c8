//! Starts commands on Windows.

use std::ffi::{OsStr, OsString};
use std::io;
use std::os::windows::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::windows::io::OwnedHandle;
use std::os::windows::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use windows_sys::Win32::Foundation::{
    ERROR_ACCESS_DENIED, ERROR_BAD_ARGUMENTS, ERROR_BAD_EXE_FORMAT, ERROR_FILE_NOT_FOUND,
};
use windows_sys::Win32::System::Threading::{CREATE_NO_WINDOW, CREATE_SUSPENDED};

use crate::job_object::JobObject;
use crate::{console, control};

/// The prefix that runs a shell command line.
pub const SHELL: &str = "cmd /c";

const SHELL_BUILTINS: [&str; 16] = [
    "call", "cd", "cls", "copy", "del", "dir", "echo", "exit", "md", "mkdir", "move", "ren",
    "rmdir", "set", "start", "type",
];

/// The maximum length of one variable, in characters (Microsoft, "Environment Variables").
pub const LONGEST_VARIABLE: usize = 32_767;

/// Serializes arguments and extra environment variables for the process that starts the command.
#[must_use]
pub fn pack(texts: &[OsString]) -> Vec<u8> {
    texts.iter().flat_map(|text| text.encode_wide().chain([0])).flat_map(u16::to_le_bytes).collect()
}

/// Creates a command's process in a suspended state. `packed` comes from [`pack`]. Every error has
/// a Windows error code.
pub(crate) fn start_suspended(
    packed: &[u8],
    arguments: usize,
    streams: Vec<OwnedHandle>,
) -> io::Result<Child> {
    let units: Vec<_> = packed.as_chunks().0.iter().copied().map(u16::from_le_bytes).collect();
    let texts = units.split_inclusive(|unit| *unit == 0);
    let texts: Vec<_> = texts.map(|text| OsString::from_wide(&text[..text.len() - 1])).collect();
    let (Some(([program, arguments @ ..], added)), Ok([input, output, errors])) =
        (texts.split_at_checked(arguments), <[_; 3]>::try_from(streams))
    else {
        return Err(error(ERROR_BAD_ARGUMENTS));
    };
    let added = added.iter().filter_map(|variable| variable.to_str()?.split_once('='));
    let mut command = command(program, arguments)?;
    command.envs(added).stdin(input).stdout(output).stderr(errors);
    command.creation_flags(CREATE_SUSPENDED).spawn().map_err(|failed| {
        if failed.raw_os_error().is_some() { failed } else { error(ERROR_BAD_ARGUMENTS) }
    })
}

/// For a batch file, `Command` starts cmd.exe and applies its quoting rules, so `&` and `%` in
/// arguments stay literal.
fn command(program: &OsStr, arguments: &[OsString]) -> io::Result<Command> {
    let mut command = Command::new(find(program)?);
    command.args(arguments);
    Ok(command)
}

/// Finds a program's file. `Command` would try only `.exe`, but `npm` is `npm.cmd`. As in
/// PowerShell, a bare name is not looked up in the current folder.
fn find(program: &OsStr) -> io::Result<PathBuf> {
    which::which(program).or_else(|_| {
        // A scheduled task or service may lack PATH and PATHEXT.
        let (path, root) = (Path::new(program), std::env::var_os("SystemRoot"));
        let has_folder = path.components().count() > 1;
        let system = root.map(|root| Path::new(&root).join("System32"));
        let folders = std::env::var_os("PATH").unwrap_or_default();
        let folders: Vec<_> = if has_folder {
            vec![PathBuf::new()]
        } else {
            std::env::split_paths(&folders).filter(|it| it.is_absolute()).chain(system).collect()
        };
        let files = folders.iter().map(|folder| folder.join(path)).flat_map(|file| {
            ["exe", "cmd", "bat"].map(|it| file.with_added_extension(it)).into_iter().chain([file])
        });
        files.into_iter().find(|file| file.is_file()).ok_or_else(|| {
            error(if has_folder && path.is_dir() {
                ERROR_ACCESS_DENIED
            } else {
                ERROR_FILE_NOT_FOUND
            })
        })
    })
}

fn error(number: u32) -> io::Error {
    io::Error::from_raw_os_error(number.cast_signed())
}

fn has_extension(file: &Path, extensions: &[&str]) -> bool {
    file.extension().is_some_and(|its| extensions.iter().any(|it| its.eq_ignore_ascii_case(it)))
}

/// Explains why a program failed to start, and what to do about it.
#[must_use]
pub fn explain(program: &OsStr, error: &io::Error) -> String {
    let (name, is_missing) = (program.to_string_lossy(), error.kind() == io::ErrorKind::NotFound);
    let is_here = || which::which(Path::new(".").join(program)).is_ok();
    if has_extension(Path::new(program), &["ps1"]) {
        "Windows cannot run a PowerShell script directly. Put powershell -File before it".into()
    } else if error.raw_os_error() == Some(ERROR_BAD_EXE_FORMAT.cast_signed()) {
        "it is not an executable for this version of Windows. If it is a script, put its \
         interpreter before it"
            .into()
    } else if is_missing && is_here() {
        "it is in the current folder, but not in PATH. Put .\\ before it".into()
    } else if is_missing && (name.contains(' ') || SHELL_BUILTINS.contains(&&*name.to_lowercase()))
    {
        format!("{error}. If this is a shell command line, put {SHELL} before it")
    } else {
        error.to_string()
    }
}

/// Predicts the error from starting the program now, as far as its file reveals it.
#[must_use]
pub fn obstacle(program: &OsStr) -> Option<io::Error> {
    find(program).err()
}

/// Explains why a command cannot possibly start. Windows does not limit the environment's total
/// size.
#[must_use]
pub fn flaw(command: &[OsString], _: usize) -> Option<String> {
    let (program, arguments) = command.split_first()?;
    let has_break = |text: &OsString| text.to_string_lossy().contains(['\r', '\n']);
    let number = arguments.iter().position(has_break)? + 1;
    has_extension(&find(program).ok()?, &["bat", "cmd"]).then(|| {
        format!(
            "argument {number} contains a line break, which cannot be passed to a batch file. \
             Pass the value in a file or a variable"
        )
    })
}

/// Runs a command and exits with its exit code, because Windows cannot replace a process. Returns
/// only if the command fails to start.
#[must_use]
pub fn replace_this_process(
    program: &OsStr,
    arguments: &[OsString],
    added: &[(&str, String)],
) -> io::Error {
    // The console delivers Ctrl-C to the command, which decides how to react.
    let ended = console::survive_events()
        .and_then(|()| command(program, arguments)?.envs(added.iter().cloned()).status());
    match ended {
        Ok(status) => std::process::exit(status.code().unwrap_or(1)),
        Err(error) => error,
    }
}

/// Runs a cmd.exe command line with no stdin, sending its output to stderr. Returns `None` if it
/// outlasted `timeout` and its processes were killed.
pub async fn run_script(
    script: &str,
    added: &[(&str, String)],
    timeout: Duration,
) -> io::Result<Option<ExitStatus>> {
    let mut command = tokio::process::Command::from(control::shell(script));
    command.envs(added.iter().cloned());
    command.stdin(Stdio::null()).stdout(io::stderr()).kill_on_drop(true);
    if !console::exists() {
        command.creation_flags(CREATE_NO_WINDOW);
    }
    let (job, mut child) = (JobObject::new()?, command.spawn()?);
    // This fails if the script has already exited.
    let _ = child.raw_handle().map(|process| job.add(process));
    match tokio::time::timeout(timeout, child.wait()).await {
        Ok(ended) => ended.map(Some),
        Err(_) => job.kill().map(|()| None),
    }
}
