//! The process lifecycle that all servers share: start, wait, stop, kill, pause and restart.

use std::ffi::OsString;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::process::{Output, Process};

/// The timeout for a server to start or stop, or for several to converge. It is generous, because
/// the machine may be busy and only a failing test waits this long.
const SERVER_TIMEOUT: Duration = Duration::from_mins(1);

/// A kind of server: how to start it, and how to find out that it is ready.
pub struct Spec {
    /// The name for messages.
    pub name: &'static str,
    /// The program, as [`crate::require`] found it.
    pub program: PathBuf,
    /// Its arguments. It must stay in the foreground.
    pub args: Vec<OsString>,
    /// Environment variables to add.
    pub env: Vec<(OsString, OsString)>,
    /// The log file.
    pub log: PathBuf,
    /// Whether the server accepts requests. It is called until it returns `Ok`.
    pub ready: ReadyProbe,
}

/// See [`Spec::ready`].
pub type ReadyProbe = Box<dyn Fn() -> Result<(), String> + Send + Sync>;

impl fmt::Debug for Spec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, program, args, log, .. } = self;
        write!(f, "{name}: {} {args:?}, log {}", program.display(), log.display())
    }
}

/// Whether a server keeps its data across a restart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Memory {
    /// It shuts down cleanly and saves its data.
    Kept,
    /// It is killed and its data is deleted.
    Lost,
}

/// A server process that can be stopped and started again under the same [`Spec`].
#[derive(Debug)]
pub struct Server {
    spec: Spec,
    process: Mutex<Option<Process>>,
}

impl Server {
    /// Starts the server and waits until it is ready.
    #[must_use]
    pub fn start(spec: Spec) -> Self {
        let process = Mutex::new(Some(run(&spec)));
        Self { spec, process }
    }

    /// Starts the server again after it was stopped or killed.
    pub fn start_again(&self) {
        let mut process = self.process();
        assert!(process.is_none(), "{} runs already", self.spec.name);
        *process = Some(run(&self.spec));
    }

    /// Sends `SIGTERM` and waits for the server to exit.
    pub fn stop(&self) {
        let process = self.take();
        process.terminate();
        let name = self.spec.name;
        assert!(process.ended_within(SERVER_TIMEOUT), "{name} ignores SIGTERM: {}", process.log());
    }

    /// Kills the server (`SIGKILL`) and waits until it is dead.
    pub fn kill(&self) {
        self.take().kill();
    }

    /// Stops the server with `SIGSTOP`: its connections stay open, but it does not respond.
    pub fn pause(&self) {
        self.with(Process::pause);
    }

    /// Resumes the server after [`Server::pause`].
    pub fn resume(&self) {
        self.with(Process::resume);
    }

    /// Whether the server was started, and neither stopped nor killed since.
    pub fn is_running(&self) -> bool {
        self.process().is_some()
    }

    /// The process id.
    pub fn pid(&self) -> u32 {
        self.with(Process::pid)
    }

    /// The last lines of the log.
    pub fn log(&self) -> String {
        self.with(Process::log)
    }

    fn with<T>(&self, act: impl FnOnce(&Process) -> T) -> T {
        let process = self.process();
        act(process.as_ref().unwrap_or_else(|| panic!("{} does not run", self.spec.name)))
    }

    fn take(&self) -> Process {
        self.process().take().unwrap_or_else(|| panic!("{} does not run", self.spec.name))
    }

    fn process(&self) -> MutexGuard<'_, Option<Process>> {
        // A test may have failed while it held the lock. Its servers must still stop.
        self.process.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn run(spec: &Spec) -> Process {
    let process = Process::start(&spec.program, &spec.args, &spec.env, &spec.log, Output::Log);
    let until = Instant::now() + SERVER_TIMEOUT;
    loop {
        let Err(why) = (spec.ready)() else { return process };
        // Sleep between probes, but notice an early exit immediately.
        let has_ended = process.ended_within(Duration::from_millis(5));
        assert!(!has_ended, "{} ended while it started: {}", spec.name, process.log());
        let in_time = Instant::now() < until;
        assert!(in_time, "{} is not ready ({why}): {}", spec.name, process.log());
    }
}

/// Polls until `done` returns true.
pub(crate) fn until(servers: &impl fmt::Debug, what: &str, done: impl Fn() -> bool) {
    let until = Instant::now() + SERVER_TIMEOUT;
    while !done() {
        assert!(Instant::now() < until, "{what} takes longer than {SERVER_TIMEOUT:?}: {servers:?}");
        // sleep: the servers send no event, so poll them.
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Deletes the data of a server, but not its log.
pub(crate) fn forget(data: &Path) {
    std::fs::remove_dir_all(data).expect("cannot delete the data of a server");
    std::fs::create_dir(data).expect("cannot make the data directory of a server");
}
