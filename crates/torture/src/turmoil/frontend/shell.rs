//! A shell that runs as the command of `leasehold run`, `once` or `idempotent`. The randomized
//! checker sends it lines to execute, and so controls when and how the command exits.

use std::process::{Command, ExitStatus, Stdio};

use leasehold::Fence;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout};

use super::{Problem, spawn};

const SCRIPT: &str =
    r#"echo "fence $LEASEHOLD_FENCE"; while read -r line; do eval "$line"; done; exit 1"#;

/// Dropping it kills the CLI.
pub(super) struct Shell {
    cli: Child,
    input: ChildStdin,
    output: Lines<BufReader<ChildStdout>>,
    pings: u64,
}

pub(super) enum Start {
    Running(Box<Shell>, Fence),
    /// The CLI exited without starting the shell. `line` is the first line that it printed.
    Exited {
        status: ExitStatus,
        line: Option<String>,
        errors: String,
    },
}

impl Shell {
    /// Appends the shell to the arguments of `cli`, and waits until it runs.
    pub(super) async fn start(mut cli: Command) -> Result<Start, Problem> {
        cli.args(["--", "/bin/sh", "-c", SCRIPT]);
        cli.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut cli = spawn(cli);
        let input = cli.stdin.take().expect("piped");
        let mut output = BufReader::new(cli.stdout.take().expect("piped")).lines();
        let line = output.next_line().await.map_err(Problem::no_response)?;
        if let Some(fence) = line.as_ref().and_then(|it| it.strip_prefix("fence ")?.parse().ok()) {
            let shell = Box::new(Self { cli, input, output, pings: 0 });
            return Ok(Start::Running(shell, Fence::new(fence)));
        }
        let done = cli.wait_with_output().await.map_err(Problem::no_response)?;
        let errors = String::from_utf8_lossy(&done.stderr).into_owned();
        Ok(Start::Exited { status: done.status, line, errors })
    }

    /// Whether the shell was still running after this call began. Cancel safe.
    pub(super) async fn is_alive(&mut self) -> bool {
        self.pings += 1;
        let ping = self.pings.to_string();
        self.send(&format!("echo {ping}")).await;
        while let Ok(Some(line)) = self.output.next_line().await {
            if line == ping {
                return true;
            }
        }
        false
    }

    /// Sends a script that exits the shell, and returns the CLI's exit code.
    pub(super) async fn end(&mut self, script: &str) -> Option<i32> {
        self.send(script).await;
        self.cli.wait().await.ok()?.code()
    }

    async fn send(&mut self, script: &str) {
        // This fails if the CLI has stopped the shell, which callers detect in their next step.
        let _ = self.input.write_all(format!("{script}\n").as_bytes()).await;
    }
}
