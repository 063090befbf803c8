//! Runs a leasehold client and its competitor in alternating turns.
//!
//! Every language except Rust runs in a child process. For each input line
//! `ours|theirs CALLERS MILLISECONDS`, it prints the pairs per second, and the median and 99th
//! percentile latency in microseconds.

use std::env::consts::{DLL_PREFIX, DLL_SUFFIX};
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Duration;
use std::{env, fs};

use leasehold::Client;
use leasehold_testbed::conda;
use tempfile::TempDir;
use tokio::process::Command;

use crate::built::{built, root};
use crate::effort::Effort;
use crate::partner::Partner;
use crate::peers::RawRedis;
use crate::table::{Row, ratio, show};
use crate::turn::Turn;

const WORKERS_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/workers");

#[derive(Debug, Clone, Copy)]
pub(crate) enum Language {
    Rust,
    Go,
    /// The major version.
    Node(u8),
    Java,
    /// The workload: `locks`, `unflushed` or `ids`.
    Python(&'static str),
}

pub(crate) enum Worker {
    Here(Client, RawRedis),
    /// The directory contains the files that the process needs.
    Process(Box<Partner>, TempDir),
}

impl Worker {
    /// The URL's scheme selects the competitor.
    pub(crate) async fn start(language: Language, url: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut command = match language {
            Language::Rust => {
                return Self::Here(Client::open(url).unwrap(), RawRedis::connect(url).await);
            }
            Language::Go => with_program(&go(folder.path()).await),
            Language::Node(version) => {
                node(&conda(&format!("nodejs={version}"), "node"), folder.path()).await
            }
            Language::Java => with_program(&root().join("clients/java/examples/benchmark/run.sh")),
            Language::Python(work) => python("python.py", &[work], folder.path()).await,
        };
        Self::Process(Box::new(Partner::of(command.arg(url))), folder)
    }

    /// Runs one turn with leasehold, and then one with the competitor.
    pub(crate) async fn round(&mut self, callers: usize, lasts: Duration) -> (Turn, Turn) {
        match self {
            Self::Here(ours, theirs) => (
                Turn::of(&mut vec![ours.clone(); callers], lasts).await,
                Turn::of(&mut vec![theirs.clone(); callers], lasts).await,
            ),
            Self::Process(process, _) => {
                let mut turn = async |side: &str| {
                    process.tell(&format!("{side} {callers} {}", lasts.as_millis())).await;
                    Turn::read(&process.hear().await)
                };
                (turn("ours").await, turn("theirs").await)
            }
        }
    }

    /// Returns both sides' rates, their ratio, the medians and the 99th percentiles. The first
    /// round is discarded, because connection pools are still growing.
    pub(crate) async fn compare(&mut self, callers: usize, effort: Effort) -> Row {
        let mut rounds = Vec::new();
        for _ in 0..=effort.rounds() {
            rounds.push(self.round(callers, effort.turn()).await);
        }
        let (ours, theirs): (Vec<Turn>, Vec<Turn>) = rounds.into_iter().skip(1).unzip();
        let rates = |turns: &[Turn]| turns.iter().map(|turn| turn.rate).collect::<Vec<_>>();
        let ratio = ratio(&rates(&ours), &rates(&theirs));
        let (ours, theirs) = (Turn::typical(&ours), Turn::typical(&theirs));
        let mut row = vec![show(ours.rate), show(theirs.rate), ratio];
        row.extend([ours.median, theirs.median, ours.p99, theirs.p99].map(show));
        row
    }

    pub(crate) async fn end(self) {
        match self {
            Self::Here(ours, _) => ours.close().await.unwrap(),
            Self::Process(process, _folder) => process.ends().await,
        }
    }
}

/// Tells the Java and Go clients which engine binary to start.
fn with_program(worker: &Path) -> Command {
    const PROGRAM_ENV: &str = "LEASEHOLD_PROGRAM";
    let mut command = Command::new(worker);
    command.env(
        PROGRAM_ENV,
        env::var_os(PROGRAM_ENV).unwrap_or_else(|| built("leasehold-pipe").into()),
    );
    command
}

/// Builds the Go worker.
async fn go(folder: &Path) -> PathBuf {
    let (worker, mut build) = (folder.join("worker"), Command::new("go"));
    build.args(["build", "-buildvcs=false", "-o"]).arg(&worker).env("GOWORK", "off");
    run(build.current_dir(root().join("clients/go/bench"))).await;
    worker
}

async fn node(program: &Path, folder: &Path) -> Command {
    let files = ["package.json", "package-lock.json", ".npmrc"];
    run(Command::new("cp").args(files).arg(folder).current_dir(WORKERS_DIR)).await;
    run(Command::new("npm").args(["ci", "--silent"]).current_dir(folder)).await;
    fs::copy(engine("node"), folder.join("leasehold-client-native.node")).unwrap();
    let modules = folder.join("node_modules");
    let mut command = Command::new(program);
    command.arg(format!("{WORKERS_DIR}/node.mjs"));
    command.env("NODE_PATH", env::join_paths([folder, &modules]).unwrap());
    command
}

pub(crate) async fn python(worker: &str, arguments: &[&str], folder: &Path) -> Command {
    let packages = ["clients/python/leasehold_client", "crates/python/leasehold_native"];
    run(Command::new("cp").arg("-R").args(packages).arg(folder).current_dir(root())).await;
    fs::copy(engine("python"), folder.join("leasehold_native/_native.abi3.so")).unwrap();
    let peers = Path::new(env!("CARGO_TARGET_TMPDIR")).join("python-peers");
    if !peers.join("bin/pip").exists() {
        run(Command::new("python3").args(["-m", "venv"]).arg(&peers)).await;
    }
    let install = ["install", "--quiet", "--disable-pip-version-check", "-r", "requirements.txt"];
    run(Command::new(peers.join("bin/pip")).args(install).current_dir(WORKERS_DIR)).await;
    let mut command = Command::new(peers.join("bin/python"));
    command.arg(format!("{WORKERS_DIR}/{worker}")).args(arguments).env("PYTHONPATH", folder);
    command
}

fn engine(language: &str) -> PathBuf {
    built(&format!("{DLL_PREFIX}leasehold_{language}{DLL_SUFFIX}"))
}

async fn run(command: &mut Command) {
    let status = command.kill_on_drop(true).status().await;
    assert!(status.as_ref().is_ok_and(ExitStatus::success), "{command:?} failed: {status:?}");
}
