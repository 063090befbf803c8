//! A child process with a line-based protocol, for measurements that span processes.

use std::process::Stdio;

use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::{Child, ChildStdout, Command};

/// The process is killed on drop.
pub(crate) struct Partner {
    process: Child,
    told: BufReader<ChildStdout>,
}

impl Partner {
    /// Runs this binary again, with the environment variable `role` set to `work`.
    pub(crate) fn start(role: &str, work: &str) -> Self {
        Self::of(Command::new(std::env::current_exe().unwrap()).env(role, work))
    }

    pub(crate) fn of(program: &mut Command) -> Self {
        let mut process = program
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let told = BufReader::new(process.stdout.take().unwrap());
        Self { process, told }
    }

    pub(crate) async fn tell(&mut self, order: &str) {
        let line = format!("{order}\n");
        self.process.stdin.as_mut().unwrap().write_all(line.as_bytes()).await.unwrap();
    }

    pub(crate) async fn hear(&mut self) -> String {
        let mut line = String::new();
        let read = self.told.read_line(&mut line).await.unwrap();
        assert!(read > 0, "the other process has ended");
        line.trim_end().to_owned()
    }

    /// Closes the process's standard input and waits for it to exit.
    pub(crate) async fn ends(mut self) {
        let status = self.process.wait().await.unwrap();
        assert!(status.success(), "the other process ended with {status}");
    }
}
