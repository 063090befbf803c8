//! A process that cannot outlive the process that started it.

use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::pipe::{PipeFlags, pipe_with};
use rustix::process::{
    Pid, PidfdFlags, Signal, kill_process, kill_process_group, pidfd_open, test_kill_process,
};

use crate::missing::require;

/// A guardian script runs between the test and the process. It reads from a pipe whose write end
/// only the test has, and kills the process group when that closes. The kernel closes it even if
/// the test is killed.
///
/// Setting `PR_SET_PDEATHSIG` from the test would not work, because the signal is sent when the
/// spawning *thread* exits, and each test is a thread. The guardian is single-threaded, so it uses
/// that signal in case it is killed itself.
///
/// The pipe is the guardian's descriptor 2, because a `Command` can only pass 0, 1 and 2. The
/// process prints its PID as the first line of output, before it execs `$@`.
const GUARDIAN_SCRIPT: &str = r#"
exec 3<&2 4<&0 2>>"$1"
setsid setpriv --pdeathsig KILL sh -c '
    echo "$$"
    log=$1 output=$2
    shift 2
    if [ "$output" = log ]; then exec "$@" >>"$log" 2>&1; else exec "$@"; fi
' sh "$@" <&4 3<&- 4<&- &
process=$!
exec 4<&- </dev/null >/dev/null
read -r _ <&3
kill -s KILL -- "-$process"
wait "$process"
"#;

/// The destination of a process's standard output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Output {
    /// The log file, like its standard error.
    Log,
    /// The test, which reads it with [`Process::line`].
    Lines,
}

/// A running process in its own process group. The group is killed on drop, or when the test
/// process exits for any reason.
#[derive(Debug)]
pub struct Process {
    pid: Pid,
    /// `None` if the process exited immediately.
    pidfd: Option<OwnedFd>,
    guardian: Child,
    /// Never written to. The guardian waits for it to close.
    lifeline: Option<OwnedFd>,
    stdin: Option<ChildStdin>,
    stdout: BufReader<ChildStdout>,
    log: PathBuf,
}

impl Process {
    /// Starts `program`. Its output is appended to `log`.
    #[must_use]
    pub fn start(
        program: &Path,
        args: &[OsString],
        env: &[(OsString, OsString)],
        log: &Path,
        output: Output,
    ) -> Self {
        for program in ["setsid", "setpriv"] {
            let _ = require(program, "util-linux");
        }
        let (lifeline_end, lifeline) = pipe_with(PipeFlags::CLOEXEC).expect("cannot make a pipe");
        let mut guardian = Command::new("/bin/sh")
            .args(["-c", GUARDIAN_SCRIPT, "guardian"])
            .arg(log)
            .arg(if output == Output::Log { "log" } else { "lines" })
            .arg(program)
            .args(args)
            .envs(env.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(lifeline_end)
            // Keep Ctrl-C and signals to the test's process group away from the guardian.
            .process_group(0)
            .spawn()
            .expect("cannot start /bin/sh");
        let stdin = guardian.stdin.take();
        let mut stdout = BufReader::new(guardian.stdout.take().expect("stdout is a pipe"));
        let pid = read_pid(&mut stdout).unwrap_or_else(|| {
            panic!("cannot start {}: {}", program.display(), tail(log));
        });
        let pidfd = match pidfd_open(pid, PidfdFlags::empty()) {
            Ok(pidfd) => Some(pidfd),
            Err(Errno::SRCH) => None,
            Err(error) => panic!("cannot watch {}: {error}", program.display()),
        };
        let (lifeline, log) = (Some(lifeline), log.to_owned());
        Self { pid, pidfd, guardian, lifeline, stdin, stdout, log }
    }

    /// The process id.
    #[must_use]
    pub fn pid(&self) -> u32 {
        self.pid.as_raw_nonzero().get().unsigned_abs()
    }

    /// The last lines of the log.
    #[must_use]
    pub fn log(&self) -> String {
        tail(&self.log)
    }

    /// Whether the process has not exited. This is true for a stopped process.
    #[must_use]
    pub fn is_running(&self) -> bool {
        !self.ended_within(Duration::ZERO)
    }

    /// Waits up to `patience` for the process to exit, and returns whether it did.
    #[must_use]
    pub fn ended_within(&self, patience: Duration) -> bool {
        let Some(pidfd) = &self.pidfd else { return true };
        let until = Instant::now() + patience;
        loop {
            let left = until.saturating_duration_since(Instant::now());
            let timeout = Timespec::try_from(left).expect("patience is a sensible time");
            let mut fds = [PollFd::new(pidfd, PollFlags::IN)];
            match poll(&mut fds, Some(&timeout)) {
                Ok(ready) => return ready > 0,
                Err(Errno::INTR) => {}
                Err(error) => panic!("cannot wait for process {}: {error}", self.pid()),
            }
        }
    }

    /// Sends `SIGTERM`.
    pub fn terminate(&self) {
        // The process may already have exited.
        let _ = kill_process(self.pid, Signal::TERM);
    }

    /// Kills the group (`SIGKILL`) and waits until it is dead.
    pub fn kill(&self) {
        let _ = kill_process_group(self.pid, Signal::KILL);
        assert!(self.ended_within(Duration::from_secs(30)), "{} survives SIGKILL", self.pid());
    }

    /// Stops the group (`SIGSTOP`) and waits until it has stopped.
    pub fn pause(&self) {
        kill_process_group(self.pid, Signal::STOP).expect("cannot stop a process that has ended");
        // The signal is asynchronous, but a paused server must not respond to the next request.
        while !matches!(state(self.pid()), 'T' | 't') {
            assert!(self.is_running(), "process {} ended while it was stopped", self.pid());
            std::thread::yield_now();
        }
    }

    /// Resumes a stopped group (`SIGCONT`).
    pub fn resume(&self) {
        kill_process_group(self.pid, Signal::CONT).expect("cannot resume a process that has ended");
    }

    /// Sends a line to the standard input of the process.
    pub fn send(&mut self, line: &str) {
        let stdin = self.stdin.as_mut().expect("the input was not closed");
        let sent = writeln!(stdin, "{line}").and_then(|()| stdin.flush());
        sent.unwrap_or_else(|error| panic!("cannot write to {}: {error}", self.pid));
    }

    /// Closes the standard input of the process.
    pub fn close_input(&mut self) {
        self.stdin = None;
    }

    /// Blocks until the next line of standard output. Returns `None` at EOF.
    pub fn line(&mut self) -> Option<String> {
        let mut line = String::new();
        let read = self.stdout.read_line(&mut line).expect("the output is UTF-8");
        (read > 0).then(|| line.trim_end_matches('\n').to_owned())
    }

    /// Waits for the process to exit. Returns its exit code, or 128 plus the signal number.
    pub fn wait(&mut self) -> i32 {
        while !self.ended_within(Duration::from_hours(1)) {}
        self.dismiss().expect("the guardian cannot be waited for").expect("the guardian was killed")
    }

    /// Closes the pipe and waits for the guardian, which exits with the process's exit code.
    fn dismiss(&mut self) -> io::Result<Option<i32>> {
        self.lifeline = None;
        self.guardian.wait().map(|status| status.code())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.dismiss();
    }
}

/// Whether a process exists and is not a zombie.
#[must_use]
pub fn is_alive(pid: u32) -> bool {
    let Some(id) = i32::try_from(pid).ok().and_then(Pid::from_raw) else { return false };
    test_kill_process(id).is_ok() && !matches!(state(pid), 'Z' | 'X' | '?')
}

/// The state of a process as in proc(5): `T` is stopped, `Z` a zombie, `?` an unknown process.
fn state(pid: u32) -> char {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    // The name in parentheses may itself contain spaces and parentheses.
    stat.rsplit_once(") ").and_then(|(_, rest)| rest.chars().next()).unwrap_or('?')
}

fn read_pid(stdout: &mut impl BufRead) -> Option<Pid> {
    let mut line = String::new();
    stdout.read_line(&mut line).ok()?;
    Pid::from_raw(line.trim().parse().ok()?)
}

/// The last lines of a log, for failure messages.
fn tail(log: &Path) -> String {
    let mut text = String::new();
    let read = std::fs::File::open(log).and_then(|mut file| file.read_to_string(&mut text));
    if let Err(error) = read {
        return format!("(no log at {}: {error})", log.display());
    }
    let lines: Vec<&str> = text.lines().collect();
    let last = &lines[lines.len().saturating_sub(40)..];
    format!("the last lines of {}:\n{}", log.display(), last.join("\n"))
}
