//! Clients that use other libraries: the scripts in tests/peers.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use crate::kept::kept;
use crate::missing::require;
use crate::process::{Output, Process};
use crate::zookeeper;

/// The directory in which `./test` installs the other libraries.
const PEERS_DIR_ENV: &str = "LEASEHOLD_PEERS_DIR";

/// A third-party lock library.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Library {
    /// Python's `redis.lock.Lock`.
    RedisPy,
    /// Node.js's `redlock` on `ioredis`.
    NodeRedlock,
    /// Python's `kazoo`: its locks, its semaphore and its election.
    Kazoo,
    /// Java's Curator: its locks, its semaphores, its leader selector and its leader latch.
    Curator,
}

impl Library {
    /// The libraries that lock in Redis.
    pub const ALL: [Self; 2] = [Self::RedisPy, Self::NodeRedlock];
}

pub(crate) fn root() -> &'static Path {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    here.ancestors().nth(3).expect("the crate is three below the root")
}

pub(crate) fn installed() -> PathBuf {
    env::var_os(PEERS_DIR_ENV).map_or_else(|| root().join("target/peers"), PathBuf::from)
}

/// Builds the command for a `tests/peers` script that uses the peers' Python packages. The process
/// is killed when the thread that starts it exits.
#[must_use]
pub fn python(script: &str) -> Command {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL"]).arg(installed().join("venv/bin/python"));
    command.arg(root().join("tests/peers").join(script));
    command
}

/// A process that locks with a [`Library`]. It is killed on drop or when the test exits.
#[derive(Debug)]
pub struct Peer {
    library: Library,
    process: Process,
    _home: TempDir,
}

impl Peer {
    /// Starts a process with the arguments that its script in `tests/peers` describes.
    #[must_use]
    pub fn start(library: Library, args: &[&str]) -> Self {
        let (root, installed) = (root(), installed());
        let (program, needed, script) = match library {
            Library::RedisPy => {
                let python = installed.join("venv/bin/python");
                (python.clone(), python, "redis_py.py")
            }
            Library::NodeRedlock => {
                let modules = installed.join("node/node_modules");
                (require("node", "nodejs"), modules.join("redlock"), "node_redlock.js")
            }
            Library::Kazoo => {
                let python = installed.join("venv/bin/python");
                (python.clone(), python, "kazoo_lock.py")
            }
            Library::Curator => {
                let java = require("java", "default-jdk-headless");
                (java, "/usr/share/java/curator-recipes.jar".into(), "CuratorLock.java")
            }
        };
        assert!(
            needed.exists(),
            "{library:?} is not installed ({} is missing): run `./test --install`",
            needed.display()
        );
        let script = root.join("tests/peers").join(script);
        let mut all = match library {
            Library::Curator => {
                let jars = zookeeper::peer_class_path();
                let classes = compiled(&script, &jars);
                let mut all = zookeeper::java_args(&format!("{jars}:{}", classes.display()));
                all.push("CuratorLock".into());
                all
            }
            _ => vec![script.into_os_string()],
        };
        all.extend(args.iter().map(OsString::from));
        let modules = installed.join("node/node_modules").into_os_string();
        let home = TempDir::with_prefix("leasehold-peer-").expect("cannot make a directory");
        let log = home.path().join("log");
        let env = [("NODE_PATH".into(), modules)];
        let process = Process::start(&program, &all, &env, &log, Output::Lines);
        Self { library, process, _home: home }
    }

    /// Waits for the next line of output, and asserts that it is `word`.
    pub fn expect(&mut self, word: &str) {
        let said = self.process.line();
        let (library, log) = (self.library, self.process.log());
        assert_eq!(said.as_deref(), Some(word), "{library:?} said something else: {log}");
    }

    /// Returns the next line of output, or `None` once the process has exited.
    #[must_use]
    pub fn word(&mut self) -> Option<String> {
        self.process.line()
    }

    /// Sends a line. A holder then releases its lock.
    pub fn tell(&mut self) {
        self.process.send("");
    }

    /// Kills it (`SIGKILL`).
    pub fn kill(&self) {
        self.process.kill();
    }
}

/// Compiles a Java program. The classes are cached, because compiling takes seconds.
fn compiled(source: &Path, class_path: &str) -> PathBuf {
    let text = std::fs::read(source).expect("the source is there");
    kept("java", (text, class_path), |classes| {
        std::fs::create_dir(classes).expect("cannot make a directory");
        let mut javac = Command::new(require("javac", "default-jdk-headless"));
        javac.args(["-cp", class_path, "-d"]).arg(classes).arg(source);
        assert!(javac.status().expect("cannot start javac").success(), "{javac:?} failed");
    })
}
