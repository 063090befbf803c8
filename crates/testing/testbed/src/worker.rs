//! Tests with more than one process. A test runs itself again, and can kill the new process.
//!
//! The function of such a test contains both sides:
//!
//! ```no_run
//! use leasehold_testbed::{Worker, test_name, worker};
//!
//! // #[test]
//! fn a_killed_worker_is_noticed() {
//!     if let Some(task) = worker::task() {
//!         worker::say(&format!("ready with {task}"));
//!         assert_eq!(worker::hear().as_deref(), Some("go on"));
//!         return;
//!     }
//!     let mut worker = Worker::start(&test_name!(), "whatever it needs to know");
//!     assert_eq!(worker.line(), "ready with whatever it needs to know");
//!     worker.kill();
//! }
//! ```

use std::env;
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::Path;

use tempfile::TempDir;

use crate::process::{Output, Process};

/// Contains a worker's task, and is only set in workers.
const TASK_ENV: &str = "LEASEHOLD_WORKER_TASK";

/// Separates a worker's messages from the test harness's output.
const OUTPUT_PREFIX: &str = "worker> ";

/// The enclosing test function's path, as the test harness names it.
#[macro_export]
macro_rules! test_name {
    () => {{
        fn here() {}
        $crate::worker::name_of(&here)
    }};
}

/// The task of this process; `None` if it is not a worker.
#[must_use]
pub fn task() -> Option<String> {
    env::var(TASK_ENV).ok()
}

/// The path of this test program.
#[must_use]
pub fn program() -> String {
    let path = env::current_exe().expect("a process knows its own program");
    path.into_os_string().into_string().expect("the path is UTF-8")
}

/// Prints a line that [`Worker::line`] returns.
pub fn say(line: &str) {
    let mut stdout = io::stdout().lock();
    let said = writeln!(stdout, "\n{OUTPUT_PREFIX}{line}").and_then(|()| stdout.flush());
    said.expect("nobody listens to this worker");
}

/// Blocks until the next line from [`Worker::send`]. Returns `None` at EOF.
#[must_use]
pub fn hear() -> Option<String> {
    let line = io::stdin().lines().next()?;
    Some(line.expect("standard input can be read"))
}

/// For [`test_name!`]: the name of the function that declares `inner`, without its crate.
#[must_use]
pub fn name_of<T>(_inner: &T) -> String {
    let path = std::any::type_name::<T>().trim_end_matches("::here");
    let path = path.replace("::{{closure}}", "");
    path.split_once("::").map_or(path.clone(), |(_crate, name)| name.to_owned())
}

/// A child process that runs the same test with a [`task`]. It is killed on drop, or when this
/// process exits for any reason.
#[derive(Debug)]
pub struct Worker {
    process: Process,
    _home: TempDir,
}

impl Worker {
    /// Runs the test called `name` (use [`test_name!`]) in another process.
    #[must_use]
    pub fn start(name: &str, task: &str) -> Self {
        Self::start_by(&[&program()], name, task)
    }

    /// Like `start`, but through a wrapper such as `env` or `unshare`. The last element of
    /// `command` must be the [`program`] or a copy of it.
    #[must_use]
    pub fn start_by(command: &[&str], name: &str, task: &str) -> Self {
        let (first, others) = command.split_first().expect("a command has a program");
        // Ignored tests are included, because the caller names the test.
        let test = [name, "--exact", "--nocapture", "--include-ignored"];
        let args: Vec<OsString> = others.iter().chain(&test).map(OsString::from).collect();
        let env = [(OsString::from(TASK_ENV), OsString::from(task))];
        let home = TempDir::with_prefix("leasehold-worker-").expect("cannot make a directory");
        let log = home.path().join("log");
        let process = Process::start(Path::new(first), &args, &env, &log, Output::Lines);
        Self { process, _home: home }
    }

    /// The next line that the worker [said](say). Blocks until there is a line.
    pub fn line(&mut self) -> String {
        self.next_line().unwrap_or_else(|| {
            panic!("the worker ended without the line that was due: {}", self.process.log())
        })
    }

    /// The next line that the worker [said](say), or `None` once it has exited.
    #[must_use]
    pub fn next_line(&mut self) -> Option<String> {
        loop {
            let line = self.process.line()?;
            match line.strip_prefix(OUTPUT_PREFIX) {
                Some(line) => return Some(line.to_owned()),
                None if line.starts_with("running 0 tests") => {
                    panic!("there is no test of that name: take it from test_name!()")
                }
                None => {}
            }
        }
    }

    /// Sends a line, which the worker [hears](hear).
    pub fn send(&mut self, line: &str) {
        self.process.send(line);
    }

    /// The process id.
    #[must_use]
    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    /// Kills the worker's process group (`SIGKILL`), and waits for it to exit.
    pub fn kill(&self) {
        self.process.kill();
    }

    /// Stops the worker (`SIGSTOP`) and waits until it has stopped.
    pub fn pause(&self) {
        self.process.pause();
    }

    /// Resumes the worker after [`Worker::pause`].
    pub fn resume(&self) {
        self.process.resume();
    }

    /// Closes the worker's input, waits for it to exit, and asserts that it succeeded.
    pub fn finish(mut self) {
        self.process.close_input();
        while self.next_line().is_some() {}
        let code = self.process.wait();
        assert_eq!(code, 0, "the worker failed: {}", self.process.log());
    }
}
