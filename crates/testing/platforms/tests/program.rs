//! The program `leasehold`, with real commands.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use leasehold_system::control::Victim;
use tempfile::TempDir;

/// A folder with a blank in its name. It has the command and the command's files. The text is the
/// URL of the store.
struct Lab(TempDir, String);

/// The exit code, the output and the messages of a program that has ended.
#[derive(Debug)]
struct End(i32, String, String);

/// A program that is killed if its test fails.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Running {
    fn end(mut self) -> End {
        drop(self.0.stdin.take());
        let (mut output, mut messages) = (String::new(), String::new());
        self.0.stdout.take().unwrap().read_to_string(&mut output).unwrap();
        self.0.stderr.take().unwrap().read_to_string(&mut messages).unwrap();
        End(self.0.wait().unwrap().code().expect("no signal ends it"), output, messages)
    }

    fn victim(&self) -> Victim {
        Victim::process(self.0.id())
    }
}

impl Lab {
    fn new() -> Self {
        let folder = tempfile::Builder::new().prefix("a lab ").tempdir().unwrap();
        let store = format!("sqlite:{}", folder.path().join("locks.db").display());
        let lab = Self(folder, store);
        let name = format!("command{}", std::env::consts::EXE_SUFFIX);
        fs::copy(env!("CARGO_BIN_EXE_platform-command"), lab.path(&name)).unwrap();
        fs::write(lab.path("config.toml"), "").unwrap();
        lab
    }

    /// The same with keys of its own on the server that this variable names.
    fn on_server(variable: &str) -> Self {
        let (Self(folder, _), url) = (Self::new(), std::env::var(variable).expect(variable));
        let name = folder.path().file_name().unwrap().to_string_lossy().replace(' ', "");
        let mark = if url.contains('?') { '&' } else { '?' };
        Self(folder, format!("{url}{mark}prefix={name}/"))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// `CMD` in the line stands for the path of the command, without `.exe`.
    fn program(&self, line: &str) -> Command {
        let program = std::env::var_os("LEASEHOLD_TEST_PROGRAM").expect("LEASEHOLD_TEST_PROGRAM");
        let mut program = Command::new(std::path::absolute(program).unwrap());
        let word = |word: &str| if word == "CMD" { self.path("command") } else { word.into() };
        program.args(line.split(' ').map(word)).current_dir(&self.0);
        program.env("LEASEHOLD_STORE", &self.1);
        program.env("LEASEHOLD_CONFIG", self.path("config.toml"));
        program.env(leasehold_system::folders::STATE_VARIABLE, self.path("state"));
        program.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        program
    }

    fn start(&self, line: &str) -> Running {
        start(&mut self.program(line))
    }

    #[track_caller]
    fn run(&self, line: &str, code: i32) -> End {
        let end = self.start(line).end();
        assert_eq!(end.0, code, "{line}: {end:?}");
        end
    }

    #[track_caller]
    fn await_file(&self, name: &str) {
        eventually(name, || self.path(name).exists());
    }

    /// Starts a command with a grandchild under the key `k`. Both ignore all signals that they can.
    fn family(&self, options: &str) -> Running {
        let running = self.start(&format!("run k {options} -- CMD family"));
        self.await_file("child.ready");
        assert!(self.lives("child") && self.lives("grandchild"));
        running
    }

    fn guardian(&self) -> Victim {
        Victim::process(fs::read_to_string(self.path("guardian")).unwrap().parse().unwrap())
    }

    fn lives(&self, name: &str) -> bool {
        fs::File::options().write(true).open(self.path(name)).unwrap().try_lock().is_err()
    }

    /// Waits for the key `k`, and checks under it that the family is gone.
    fn next_holder(&self) -> Running {
        self.start("run k --wait 60s -- CMD dead child grandchild")
    }
}

fn start(program: &mut Command) -> Running {
    Running(program.spawn().unwrap())
}

#[track_caller]
fn eventually(what: &str, holds: impl Fn() -> bool) {
    let begun = Instant::now();
    while !holds() {
        assert!(begun.elapsed() < Duration::from_mins(1), "waited in vain for {what}");
        // sleep: another process has no other way to tell it.
        std::thread::sleep(Duration::from_millis(20));
    }
}

#[track_caller]
fn succeeds(running: Running) {
    let end = running.end();
    assert_eq!(end.0, 0, "{end:?}");
}

/// Arguments that a shell or the quoting of Windows could change.
const HARD: [&str; 9] =
    ["a b", "", "say \"hi\"", r"C:\a b\", "a&echo b", "%PATH%", "*", "ü€", "(x)^!"];

#[test]
fn a_command_gets_its_arguments_and_streams() {
    let lab = Lab::new();
    for verb in ["run k", "elect e", "once j --version 1", "limit l --rate 10/s"] {
        let mut running = start(lab.program(&format!("{verb} -- CMD tell")).args(HARD));
        running.0.stdin.as_mut().unwrap().write_all(b"in\r\nput").unwrap();
        let (End(code, output, messages), key) = (running.end(), verb.split(' ').nth(1).unwrap());
        assert_eq!((code, output), (0, format!("{HARD:?} Ok({key:?})\nin\r\nput")), "{messages}");
        assert!(messages.contains("to stderr"), "{messages}");
    }
}

#[test]
#[cfg(windows)]
fn a_batch_file_is_found_in_path_and_gets_its_arguments() {
    let lab = Lab::new();
    // npm has a script for Git Bash beside each batch file.
    fs::write(lab.path("tool"), "#!/bin/sh\n").unwrap();
    fs::write(lab.path("tool.cmd"), "@\"%~dp0command.exe\" tell %*\r\n@exit /b 3\r\n").unwrap();
    let tool = |words: &[&str]| {
        let mut program = lab.program("run k -- tool");
        start(program.args(words).env("PATH", lab.0.path()).current_dir("/")).end()
    };
    let words = ["a b", "a&echo b", "", r"C:\data\x"];
    let End(code, output, messages) = tool(&words);
    assert_eq!((code, output), (3, format!("{words:?} Ok(\"k\")\n")), "{messages}");
    let End(code, _, messages) = tool(&["a\nb"]);
    assert!(code == 126 && messages.contains("line break"), "{code} {messages}");
    assert!(lab.run("run k -- tool", 127).2.contains(r"Put .\ before it"));
}

#[test]
fn the_exit_code_is_that_of_the_command() {
    let lab = Lab::new();
    // The lowest 8 bits of the second code are those of a success.
    let codes: &[i32] = if cfg!(windows) { &[7, 256, -1] } else { &[7] };
    for code in codes {
        lab.run(&format!("run k -- CMD exit {code}"), *code);
        lab.run(&format!("limit l --rate 10/s -- CMD exit {code}"), *code);
        lab.run(&format!("once j{code} --version 1 -- CMD exit {code}"), *code);
        let again = lab.start(&format!("once j{code} --version 1 -- CMD exit 0")).end();
        assert!(again.2.contains(&format!("failed with exit code {code}")), "{again:?}");
    }
    lab.run("run k -- no-such-program", 127);
    let advice = format!("put {} before it", leasehold_system::command::SHELL);
    assert!(lab.run("run k -- set", 127).2.contains(&advice));
}

#[test]
fn contenders_hold_one_at_a_time_with_rising_tokens() {
    let servers = ["LEASEHOLD_TEST_REDIS", "LEASEHOLD_TEST_POSTGRES"].map(Lab::on_server);
    for lab in servers.into_iter().chain([Lab::new()]) {
        let contend = |_| lab.start("run k -- CMD alone");
        (0..6).map(contend).collect::<Vec<_>>().into_iter().for_each(succeeds);
        let fences = fs::read_to_string(lab.path("fences")).unwrap();
        let fences: Vec<u64> = fences.lines().map(|fence| fence.parse().unwrap()).collect();
        assert!(fences.len() == 6 && fences.is_sorted_by(|a, b| a < b), "{fences:?}");
    }
}

#[test]
fn a_killed_program_frees_its_lock_after_its_processes() {
    let lab = Lab::new();
    let holder = lab.family("--ttl 10m");
    let next = lab.next_holder();
    eventually("the waiter", || lab.run("inspect k --json", 0).1.contains("\"waiters\":[{"));
    holder.victim().kill().unwrap();
    succeeds(next);
}

/// Unix would continue the guardian when the program dies.
#[test]
#[cfg(windows)]
fn the_lock_of_a_killed_program_waits_for_its_guardian() {
    let lab = Lab::new();
    let holder = lab.family("--ttl 10m");
    lab.guardian().stop().unwrap();
    drop(holder);
    lab.run("run k --wait 1s -- CMD exit 0", 124);
    assert!(lab.lives("child"));
    lab.guardian().resume().unwrap();
    succeeds(lab.next_holder());
}

#[test]
fn a_stopped_program_leaves_its_deadline_to_the_guardian() {
    // A process that is stopped in a transaction would block a file.
    let lab = Lab::on_server("LEASEHOLD_TEST_REDIS");
    let holder = lab.family("--ttl 12s");
    holder.victim().stop().unwrap();
    succeeds(lab.next_holder());
    holder.victim().resume().unwrap();
    assert_eq!(holder.end().0, 97);
}

#[test]
#[cfg(windows)]
fn a_guardian_that_was_suspended_learns_of_the_renewals() {
    let lab = Lab::new();
    let _holder = lab.family("--ttl 12s");
    lab.guardian().stop().unwrap();
    // sleep: the deadline that the guardian knows has to pass.
    std::thread::sleep(Duration::from_secs(13));
    lab.guardian().resume().unwrap();
    lab.run("run k --wait 2s -- CMD exit 0", 124);
    assert!(lab.lives("child"));
}

#[test]
fn a_command_does_not_go_on_without_its_guardian() {
    let lab = Lab::new();
    let holder = lab.family("--grace 1s");
    let next = lab.next_holder();
    lab.guardian().kill().unwrap();
    succeeds(next);
    let End(code, _, messages) = holder.end();
    assert!(code == 70 && messages.contains("guardian"), "{code} {messages}");
}

#[test]
#[cfg(windows)]
fn a_command_ends_if_the_program_and_its_guardian_are_killed() {
    let lab = Lab::new();
    let holder = lab.family("--ttl 10m");
    let both = [holder.victim(), lab.guardian()];
    both.iter().try_for_each(|victim| victim.stop()).unwrap();
    both.iter().try_for_each(|victim| victim.kill()).unwrap();
    eventually("the end", || !lab.lives("child") && !lab.lives("grandchild"));
}

#[test]
fn a_broken_lock_asks_the_command_to_end() {
    let lab = Lab::new();
    let holder = lab.start("run k --ttl 30s --grace 9s -- CMD polite it");
    lab.await_file("it.ready");
    lab.run("break k --yes", 0);
    let end = holder.end();
    assert!(end.0 == 97 && lab.path("it.asked").exists(), "{end:?}");
}

#[test]
fn a_broken_lock_kills_the_command_and_runs_the_hook() {
    let lab = Lab::new();
    let mut program = lab.program("run k --ttl 12s --grace 1s --on-lost");
    let hook = "echo lost> \"the hook\"";
    let holder = start(program.args([hook, "--"]).arg(lab.path("command")).arg("family"));
    lab.await_file("child.ready");
    lab.run("break k --yes", 0);
    assert_eq!(holder.end().0, 97);
    eventually("the end", || !lab.lives("child") && !lab.lives("grandchild"));
    assert_eq!(fs::read_to_string(lab.path("the hook")).unwrap().trim(), "lost");
}

/// Without a console, the program misses the key, as it does when its console closes.
#[test]
#[cfg(windows)]
fn a_job_that_exits_with_0_after_ctrl_c_is_not_done() {
    use std::os::windows::process::CommandExt as _;
    const DETACHED_PROCESS: u32 = 0x8;
    const CREATE_NO_WINDOW: u32 = 0x0800_0000;
    for console in [CREATE_NO_WINDOW, DETACHED_PROCESS] {
        let lab = Lab::new();
        let mut job = lab.program("once job --version 1 -- CMD interrupted");
        let end = start(job.creation_flags(console)).end();
        assert!(end.0 == 130 && end.2.contains("is not done"), "{console:#x}: {end:?}");
        assert!(lab.path("it.asked").exists());
    }
}

#[test]
fn a_process_that_the_command_leaves_ends_under_the_lock() {
    let lab = Lab::new();
    // The process stays in the command's session, which only Windows treats as a daemon.
    let code = if cfg!(windows) { 0 } else { 70 };
    let End(_, _, messages) = lab.run("run k --grace 1s -- CMD leave daemon", code);
    assert!(messages.contains("which the command left running"), "{messages}");
    assert!(!lab.lives("daemon"));
}

#[test]
fn a_killed_program_ends_the_command_of_an_inner_one() {
    let lab = Lab::new();
    let mut outer = lab.program("run outer --");
    let inner = lab.program("run k -- CMD family");
    let holder = start(outer.arg(inner.get_program()).args(inner.get_args()));
    lab.await_file("child.ready");
    holder.victim().kill().unwrap();
    eventually("the end", || !lab.lives("child") && !lab.lives("grandchild"));
}

#[test]
fn an_operator_sees_and_changes_locks_and_jobs() {
    let lab = Lab::new();
    lab.run("once job --version 1 -- CMD alone", 0);
    lab.run("once job --version 1 -- CMD exit 1", 0);
    let holder = lab.start("elect office --note here -- CMD polite it");
    lab.await_file("it.ready");
    lab.run("acquire key --ttl 30s", 0);
    lab.run("run key --try -- CMD exit 0", 75);
    for (line, shows) in [
        ("ls", "office"),
        ("inspect office", &format!(":{}", holder.0.id())),
        ("why key", "key"),
        ("leader office", "here"),
        ("jobs", "job"),
        ("history job", "job"),
        ("completions powershell", "leasehold"),
    ] {
        let end = lab.start(line).end();
        assert!(end.0 <= 1 && end.1.contains(shows), "{line}: {end:?}");
    }
    let doctor = lab.start("doctor").end();
    assert!(doctor.0 <= 1, "{doctor:?}");
    for line in ["pause job --reason test", "resume job", "forget job", "break key --yes"] {
        lab.run(line, 0);
    }
    lab.run("run key --try -- CMD exit 0", 0);
}

#[test]
fn the_gateway_answers() {
    let lab = Lab::new();
    let mut gateway = lab.start("serve --listen 127.0.0.1:0");
    let mut lines = BufReader::new(gateway.0.stderr.take().unwrap()).lines().map(Result::unwrap);
    let address =
        lines.find_map(|line| Some(line.split_once(" at http://")?.1.to_owned())).unwrap();
    let (mut stream, mut answer) = (TcpStream::connect(&address).unwrap(), String::new());
    write!(stream, "GET /v1/locks HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n")
        .unwrap();
    stream.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 401"), "{answer}");
    // The CLI finds the gateway's generated token.
    lab.run(&format!("ls --store http://{address}"), 0);
    lab.run(&format!("serve --listen {address}"), 69);
}
