//! Fetches credentials from a file, command or callback, without blocking the runtime.

use std::ffi::OsString;
use std::fmt;
use std::io::{self, BufRead as _, BufReader, Read, Write as _};
use std::panic::AssertUnwindSafe;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt as _};
use leasehold_system::control::{self, Victim};
use parking_lot::Mutex;
use secrecy::ExposeSecret as _;
use tokio::sync::oneshot;

use super::output::{self, Credentials};
use crate::error::{ErrorKind, in_full};
use crate::failure::Failure;
use crate::input::{self, shown};
use crate::{clock, url};

const FETCH_TIMEOUT: Duration = Duration::from_secs(30);
/// Limits a source's threads, because one that is stuck in a read cannot be killed.
const MAX_THREADS: usize = 16;
/// Written to the output pipe after a command exits, to stop the reader. The pipe may never close,
/// because a background process that the command started can keep it open.
const END_MARKER: &[u8] = b"\0the command has exited\n";

pub(super) type Outcome = Result<Credentials, Box<dyn std::error::Error + Send + Sync>>;

pub(super) enum Source {
    /// The whole file is the password, even if it looks like JSON.
    PasswordFile(PathBuf),
    File(PathBuf),
    Command(Vec<OsString>),
    Shell(String),
    Callback(Box<dyn Fn() -> BoxFuture<'static, Outcome> + Send + Sync>),
}

impl Source {
    pub(super) const fn is_file(&self) -> bool {
        matches!(self, Self::PasswordFile(_) | Self::File(_))
    }

    pub(super) async fn fetch(self: &Arc<Self>) -> Result<Credentials, Failure> {
        let request = async {
            let Self::Callback(callback) = &**self else { return self.fetch_on_thread().await };
            let called = AssertUnwindSafe(async { callback().await }).catch_unwind().await;
            let called = called.map_err(|_| self.failed("it panicked"))?;
            called.map_err(|error| self.failed(in_full(&*error)))
        };
        let Ok(response) = tokio::time::timeout(FETCH_TIMEOUT, request).await else {
            return Err(self.unavailable(format!("it did not respond within {FETCH_TIMEOUT:?}")));
        };
        let response = response?;
        if response.password.expose_secret().is_empty() {
            return Err(self.failed("its password is empty"));
        }
        Ok(response)
    }

    /// Avoids `spawn_blocking`, because runtime shutdown would wait for a hung task.
    async fn fetch_on_thread(self: &Arc<Self>) -> Result<Credentials, Failure> {
        if Arc::strong_count(self) > MAX_THREADS {
            return Err(self.unavailable("earlier reads of it are still blocked"));
        }
        let ((sender, receiver), running) = (oneshot::channel(), KillOnDrop::default());
        let (source, process) = (Arc::clone(self), Arc::clone(&running.0));
        let thread = std::thread::Builder::new().name("leasehold-login".to_owned());
        let spawned = thread.spawn(move || {
            drop(sender.send(source.read(&process)));
            let killed = process.lock().kill();
            drop(killed.map(|mut child| child.wait()));
        });
        spawned.map_err(|error| self.unavailable(error))?;
        receiver.await.map_err(|_| self.failed("its thread panicked"))?
    }

    /// Blocks until the file has been read or the command has finished.
    pub(super) fn read(&self, process: &Mutex<Process>) -> Result<Credentials, Failure> {
        let text = match self {
            Self::PasswordFile(path) => return url::read_password(path).map(Credentials::new),
            Self::File(path) => input::read_file(path).map_err(|error| error.to_string()),
            Self::Shell(script) => run(&mut control::shell(script), process),
            Self::Command(words) => match words.split_first() {
                Some((program, arguments)) => run(Command::new(program).args(arguments), process),
                None => Err("it is empty. Specify a program to run".to_owned()),
            },
            Self::Callback(_) => Err("this store cannot call it".to_owned()),
        };
        let text = text.map_err(|why| self.failed(why))?;
        output::parse(&text, clock::wall()).map_err(|why| self.failed(why))
    }

    fn failed(&self, why: impl fmt::Display) -> Failure {
        let kind = if self.is_file() { ErrorKind::Invalid } else { ErrorKind::Denied };
        Failure::new(kind, format!("{self} returned no credentials: {why}"))
    }

    pub(super) fn unavailable(&self, why: impl fmt::Display) -> Failure {
        Failure { kind: ErrorKind::Unavailable, ..self.failed(why) }
    }
}

/// Omits a command's arguments, because they may contain a secret.
impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::PasswordFile(path) | Self::File(path) => f.write_str(&shown(path)),
            Self::Command(_) | Self::Shell(_) => f.write_str("the credentials command"),
            Self::Callback(_) => f.write_str("the credentials callback"),
        }
    }
}

/// A command's process. It is kept only until it is reaped, because its id can then be reused.
#[derive(Default)]
pub(super) struct Process {
    child: Option<Child>,
    is_cancelled: bool,
}

impl Process {
    /// Kills the process and its group, and returns it for reaping.
    fn kill(&mut self) -> Option<Child> {
        self.is_cancelled = true;
        self.child.take().inspect(|child| drop(Victim::group(child.id()).kill()))
    }
}

#[derive(Default)]
struct KillOnDrop(Arc<Mutex<Process>>);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let mut process = self.0.lock();
        process.child = process.kill();
    }
}

/// Returns a command's stdout. Stderr is discarded, because a trace or error may contain a secret.
fn run(command: &mut Command, process: &Mutex<Process>) -> Result<String, String> {
    let unstarted = |error: io::Error| format!("it could not be started: {error}");
    let (output, mut pipe) = io::pipe().map_err(unstarted)?;
    let stdout = pipe.try_clone().map_err(unstarted)?;
    control::lead_group(command.stdin(Stdio::null()).stdout(stdout).stderr(Stdio::null()));
    let child = command.spawn().map_err(unstarted)?;
    process.lock().child = Some(child);
    if process.lock().is_cancelled {
        return Err("it was cancelled".to_owned());
    }
    // Keep the read end open, so that writing `END_MARKER` cannot raise SIGPIPE.
    let copy = output.try_clone().map_err(unstarted)?;
    let thread = std::thread::Builder::new().name("leasehold-login".to_owned());
    let reading = thread.spawn(|| read_output(copy)).map_err(unstarted)?;
    while !reading.is_finished() {
        let mut process = process.lock();
        let Some(ended) = process.child.as_mut().and_then(|it| it.try_wait().transpose()) else {
            drop(process);
            std::thread::sleep(Duration::from_millis(2));
            continue;
        };
        process.child = None;
        drop(process);
        pipe.write_all(END_MARKER).map_err(|error| format!("its output: {error}"))?;
        match ended {
            Ok(status) if !status.success() => {
                return Err(format!(
                    "it failed ({status}). Run it manually to see its error output"
                ));
            }
            // The status is unavailable if the application reaps all children itself. The output is
            // then used anyway, and the server rejects it if it is wrong.
            _ => break,
        }
    }
    let text = reading.join().map_err(|_| "its thread panicked")?;
    text.map_err(|error| format!("its output: {error}"))
}

fn read_output(output: impl Read) -> io::Result<String> {
    let max_bytes = (input::MAX_MIB as u64 + 1) << 20;
    let (mut output, mut bytes) = (BufReader::new(output.take(max_bytes)), Vec::new());
    while !bytes.ends_with(END_MARKER) && output.read_until(b'\n', &mut bytes)? > 0 {}
    input::read_text(bytes.strip_suffix(END_MARKER).unwrap_or(&bytes))
}
