//! The program on a terminal, under a real shell with job control (in tmux).

use std::process::{Command, Stdio};

use crate::lab::{LEASEHOLD, Lab, PATIENCE, Process, eventually, state_of, wait_for_end, within};

/// A shell in a terminal. It ends with the test.
struct Terminal<'a> {
    lab: &'a Lab,
    _server: Process,
}

impl<'a> Terminal<'a> {
    fn new(lab: &'a Lab) -> Self {
        // The server runs in the foreground. The kernel kills it when the thread that started it
        // ends, which is the thread of the test.
        let mut server = Command::new("setpriv");
        server.args(["--pdeathsig", "KILL", "tmux", "-D", "-f", "/dev/null", "-S"]);
        server.arg(lab.path("tmux"));
        lab.prepare(&mut server);
        server.stdout(Stdio::null()).stderr(Stdio::null());
        let bin = std::path::Path::new(LEASEHOLD).parent().unwrap();
        let rc =
            format!("PS1='ready> '; PATH={}:$PATH; cd {}", bin.display(), lab.path("").display());
        std::fs::write(lab.path("rc"), rc).unwrap();
        let rc = lab.path("rc").display().to_string();
        let terminal = Self { lab, _server: Process::of(&mut server) };
        eventually("the terminal", || {
            let size = ["new-session", "-d", "-x", "150", "-y", "30"];
            let shell = ["bash", "--rcfile", &rc, "-i"];
            terminal.tmux(&[&size[..], &shell[..]].concat()).map(|_| ())
        });
        terminal.wait_for("ready>");
        terminal
    }

    fn tmux(&self, arguments: &[&str]) -> Option<String> {
        let mut command = Command::new("tmux");
        // This call must not start a server of its own, which would outlive the test.
        command.arg("-N");
        command.arg("-S").arg(self.lab.path("tmux")).args(arguments);
        let done = self.lab.prepare(&mut command).output().unwrap();
        done.status.success().then(|| String::from_utf8_lossy(&done.stdout).into_owned())
    }

    /// Types a line, and presses Enter.
    fn line(&self, text: &str) {
        self.tmux(&["send-keys", "-l", text]).unwrap();
        self.key("Enter");
    }

    /// Types a line that runs [`SCRIPT`]. Returns the script's process number once it runs.
    fn start(&self, text: &str) -> String {
        self.lab.until_new("started", || self.line(text)).1
    }

    fn key(&self, name: &str) {
        self.tmux(&["send-keys", name]).unwrap();
    }

    fn screen(&self) -> String {
        self.tmux(&["capture-pane", "-p"]).unwrap()
    }

    /// Waits until the screen shows the text.
    fn wait_for(&self, text: &str) {
        let started = std::time::Instant::now();
        within(PATIENCE * 2, text, || {
            let screen = self.screen();
            let is_shown = screen.contains(text);
            assert!(is_shown || started.elapsed() < PATIENCE, "no {text:?} on:\n{screen}");
            is_shown.then_some(())
        });
    }

    /// Asks the shell for the last exit code. The shell reads the question only when it has the
    /// terminal back.
    fn code(&self) -> String {
        self.lab.until_new("code", || self.line("echo $? > code.new; mv code.new code")).1
    }
}

/// The shell's exit code for a job that was stopped.
const STOPPED: &str = "147";
/// Runs until the file `stop` is there.
const SCRIPT: &str =
    "echo $$ > pid.new; mv pid.new started; until test -e stop; do sleep 0.01; done";

fn wait_for_state(process: &str, state: char) {
    eventually(&format!("state {state}"), || {
        state_of(process).filter(|now| (*now == 'T') == (state == 'T'))
    });
}

#[test]
fn a_waiting_line_shows_the_holder_and_goes_away() {
    let lab = Lab::new();
    let holder = lab.start_holding(&["--note", "nightly"], "sleep 1000");
    let terminal = Terminal::new(&lab);
    terminal.line("leasehold run k -- echo granted-$((1+1))");
    terminal.wait_for("for k (next in queue), held by ");
    terminal.wait_for(&format!(":{} (nightly)", holder.id()));
    holder.signal("TERM");
    terminal.wait_for("granted-2");
    assert!(!terminal.screen().contains("(next in queue)"), "{}", terminal.screen());
    assert_eq!(terminal.code(), "0");
}

#[test]
fn a_waiting_line_shows_what_the_holder_waits_for() {
    let lab = Lab::new();
    let _last = lab.start(&["run", "b", "--", "sleep", "1000"]);
    lab.wait_for_line("b", 1, 0);
    let _holder = lab.start(&["run", "k", "--", LEASEHOLD, "run", "b", "--", "true"]);
    lab.wait_for_line("b", 1, 1);
    let terminal = Terminal::new(&lab);
    terminal.line("leasehold run k -- true");
    terminal.wait_for(", whose command is waiting for b");
}

/// Finding out what the holder waits for would scan the whole table.
#[cfg(feature = "dynamodb")]
#[test]
fn a_waiting_line_on_dynamodb_does_not_follow_the_holder() {
    let server = leasehold_testbed::Dynalite::start();
    let lab = Lab::at(server.url());
    let _last = lab.start(&["run", "b", "--", "sleep", "1000"]);
    lab.wait_for_line("b", 1, 0);
    let inner = [LEASEHOLD, "run", "b", "--store", &server.url(), "--", "true"];
    let _holder = lab.start(&[&["run", "k", "--"], &inner[..]].concat());
    lab.wait_for_line("b", 1, 1);
    let terminal = Terminal::new(&lab);
    terminal.line("leasehold run k --wait 8s -- true; echo ended-$?");
    within(PATIENCE * 2, "the end of the wait", || {
        let screen = terminal.screen();
        assert!(!screen.contains("whose command is waiting"), "{screen}");
        screen.contains("ended-124").then_some(())
    });
}

/// Once, the line was drawn again each second, over the line that the user typed.
#[test]
fn a_job_in_the_background_tells_its_wait_in_one_line() {
    let lab = Lab::new();
    let holder = lab.start_holding(&[], "sleep 1000");
    let terminal = Terminal::new(&lab);
    terminal.line("leasehold run k -- echo granted-$((1+1)) &");
    terminal.wait_for("for k (next in queue), held by ");
    holder.signal("TERM");
    terminal.wait_for("granted-2");
    assert!(terminal.screen().contains("(next in queue)"), "{}", terminal.screen());
}

#[test]
fn a_key_that_gives_up_the_wait_ends_the_script_around_it() {
    let lab = Lab::new();
    let _holder = lab.start_holding(&[], "sleep 1000");
    let terminal = Terminal::new(&lab);
    std::fs::write(lab.path("outer"), "leasehold run k -- touch first\ntouch second\n").unwrap();
    for shell in ["bash", "sh"] {
        terminal.line(&format!("{shell} outer"));
        lab.wait_for_line("k", 1, 1);
        terminal.key("C-c");
        assert_eq!(terminal.code(), "130", "{shell}");
        assert!(!lab.path("first").exists() && !lab.path("second").exists(), "{shell}");
    }
}

#[test]
fn a_key_reaches_a_command_that_made_a_group_of_its_own() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    std::fs::write(lab.path("script"), format!("{SCRIPT}; exit 5")).unwrap();
    for key in ["C-c", "C-\\"] {
        let command = terminal.start("leasehold run k -- timeout 1h sh script");
        terminal.key(key);
        wait_for_end(&command);
        assert!(["130", "131", "124"].contains(&terminal.code().as_str()), "{key}");
        lab.wait_for_line("k", 0, 0);
    }
    let command = terminal.start("leasehold run k --ttl 1h -- timeout 1h bash script");
    terminal.key("C-z");
    wait_for_state(&command, 'T');
    assert_eq!(terminal.code(), STOPPED);
    terminal.line("fg");
    wait_for_state(&command, 'S');
    std::fs::write(lab.path("stop"), "").unwrap();
    assert_eq!(terminal.code(), "5");
}

#[test]
#[ignore = "needs root"]
fn a_key_ends_the_first_process_of_a_namespace_with_130() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    std::fs::write(lab.path("script"), SCRIPT).unwrap();
    let unshare = "unshare -U -r --pid --fork --mount-proc";
    terminal.start(&format!("{unshare} leasehold run k -- sh script"));
    terminal.key("C-c");
    assert_eq!(terminal.code(), "130");
    let _holder = lab.start_holding(&[], "sleep 1000");
    terminal.line(&format!("{unshare} leasehold run k -- touch ran"));
    lab.wait_for_line("k", 1, 1);
    terminal.key("C-c");
    assert_eq!(terminal.code(), "130");
    assert!(!lab.path("ran").exists());
}

#[test]
fn a_key_reaches_the_command_once() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    std::fs::write(lab.path("script"), format!("trap 'echo INT >> ints; exit 7' INT; {SCRIPT}"))
        .unwrap();
    terminal.start("leasehold run k -- sh script");
    terminal.key("C-c");
    assert_eq!(terminal.code(), "7");
    assert_eq!(lab.wait_for("ints"), "INT");
}

#[test]
fn a_key_that_ends_the_command_ends_the_script_around_it() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    std::fs::write(lab.path("script"), SCRIPT).unwrap();
    // In the second script, the command does not have the terminal. Once, bash went on with it.
    for output in ["", "> log"] {
        let outer = format!("leasehold run k -- sh script {output}\ntouch second\n");
        std::fs::write(lab.path("outer"), outer).unwrap();
        for shell in ["bash", "sh"] {
            terminal.start(&format!("{shell} outer"));
            terminal.key("C-c");
            assert_eq!(terminal.code(), "130", "{shell} {output}");
            assert!(!lab.path("second").exists(), "{shell} {output}");
            lab.wait_for_line("k", 0, 0);
        }
    }
}

#[test]
fn a_key_stops_the_job_and_the_shell_continues_it() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    std::fs::write(lab.path("script"), format!("{SCRIPT}; exit 5")).unwrap();
    // The script runs in bash. If dash is stopped in the middle of its vfork(2), its child is
    // stopped, and dash waits for this child.
    let command = terminal.start("leasehold run k --ttl 1h -- bash script");
    for _ in 0..2 {
        terminal.key("C-z");
        wait_for_state(&command, 'T');
        assert_eq!(terminal.code(), STOPPED);
        terminal.line("fg");
        wait_for_state(&command, 'S');
    }
    // The job is also continued in the background.
    terminal.key("C-z");
    wait_for_state(&command, 'T');
    assert_eq!(terminal.code(), STOPPED);
    terminal.line("bg");
    wait_for_state(&command, 'S');
    assert_eq!(terminal.code(), "0");
    terminal.line("fg");
    let owner = lab.inspect("k")["holders"][0]["owner"].as_str().unwrap().to_owned();
    let leasehold = owner.rsplit_once(':').unwrap().1.to_owned();
    eventually("the job in the foreground", || {
        let stat = std::fs::read_to_string(format!("/proc/{command}/stat")).ok()?;
        // This field is the group that has the terminal.
        let group = stat.rsplit_once(") ")?.1.split(' ').nth(5)?.to_owned();
        (group == leasehold).then_some(())
    });
    std::fs::write(lab.path("stop"), "").unwrap();
    assert_eq!(terminal.code(), "5");
}

#[test]
fn a_job_that_was_stopped_for_too_long_is_not_continued() {
    // A key may stop the program in a transaction of SQLite, which would block the next holder.
    let redis = leasehold_testbed::Redis::start();
    let lab = Lab::patient(redis.url());
    let terminal = Terminal::new(&lab);
    std::fs::write(lab.path("script"), format!("trap '' TERM; {SCRIPT}; touch went-on")).unwrap();
    let command = terminal.start("leasehold run k --ttl 10s -- bash script");
    terminal.key("C-z");
    wait_for_end(&command);
    // Somebody else can hold the lock meanwhile.
    assert_eq!(lab.run(&["run", "k", "--", "true"]).code, Some(0));
    terminal.line("fg");
    terminal.wait_for("lost the lock");
    assert_eq!(terminal.code(), "97");
    assert!(!lab.path("went-on").exists());
}

#[test]
fn a_shell_under_the_lock_has_the_terminal() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    terminal.line("leasehold run k -- bash --norc -i");
    lab.wait_for_line("k", 1, 0);
    terminal.line("echo inner-$((1+2)) $(tty)");
    terminal.wait_for("inner-3 /dev/");
    terminal.line("exit 4");
    assert_eq!(terminal.code(), "4");
}

#[test]
fn another_part_of_a_pipeline_can_have_the_terminal() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    let reader = "sh -c 'read x; echo ready; read y < /dev/tty; echo got-$x-$y'";
    terminal.line(&format!("leasehold run k -- echo hello | {reader}"));
    terminal.wait_for("\nready");
    terminal.line("there");
    terminal.wait_for("\ngot-hello-there");
    assert_eq!(terminal.code(), "0");
}

#[test]
fn a_command_in_a_pipeline_gets_the_terminal_when_it_reads() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    terminal.line("leasehold run k -- sh -c 'echo ready; read x; echo got-$x' | cat");
    terminal.wait_for("\nready");
    terminal.line("this");
    terminal.wait_for("\ngot-this");
    assert_eq!(terminal.code(), "0");
}

/// `timeout` was stopped together with the program, and the script went on for ever.
#[test]
fn a_command_that_waits_for_the_terminal_ends_in_time() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    // In a script, `timeout` goes into the background, and `stty` may not change the terminal.
    std::fs::write(lab.path("outer"), "timeout 2 leasehold run k -- stty sane\n").unwrap();
    terminal.line("bash outer");
    assert_eq!(terminal.code(), "124");
}

#[test]
fn a_terminal_that_the_lost_command_had_changed_is_restored() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    std::fs::write(lab.path("script"), format!("trap '' TERM; stty raw -echo; {SCRIPT}")).unwrap();
    terminal.start("leasehold run k --grace 100ms -- sh script");
    lab.run(&["break", "k", "--yes"]);
    terminal.wait_for("lost the lock");
    assert_eq!(terminal.code(), "97");
    terminal.line("stty -a > modes.new; mv modes.new modes");
    let modes = lab.wait_for("modes");
    assert!(modes.contains(" icanon") && modes.contains(" echo "), "{modes}");
}

#[test]
fn a_command_on_a_terminal_inherits_no_blocked_signal() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    // The test does not use a shell, because a shell unblocks signals when it starts.
    let python = "import os, subprocess, sys
status = [line for line in open('/proc/self/status') if line.startswith('Sig')]
descriptors = [os.readlink(f'/proc/self/fd/{number}') for number in range(3)]
modes = subprocess.run(['stty', '-a'], capture_output=True).stdout.decode()
with open(sys.argv[1], 'w') as file:
    print(*[line for line in status if 'SigQ' not in line], descriptors, modes, file=file)
os.rename(sys.argv[1], sys.argv[1] + '.done')
";
    std::fs::write(lab.path("look.py"), python).unwrap();
    terminal.line("python3 look.py plain; leasehold run k -- python3 look.py under");
    let (plain, under) = (lab.wait_for("plain.done"), lab.wait_for("under.done"));
    assert!(plain.contains("SigBlk") && plain.contains("/dev/pts/"), "{plain}");
    assert_eq!(under, plain);
}

/// The program blocks a signal while a command can have the terminal.
#[test]
fn a_command_that_is_repeated_inherits_no_blocked_signal() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    // This fails, because one of the files is missing.
    let command = "grep -hs SigBlk /proc/self/status nowhere > masks";
    terminal.line(&format!("leasehold once job --version v1 --retry-failed 1 -- {command}"));
    assert_eq!(terminal.code(), "2");
    let masks = std::fs::read_to_string(lab.path("masks")).unwrap();
    let masks: Vec<_> = masks.lines().collect();
    assert!(masks.len() == 2 && masks[0] == masks[1], "{masks:?}");
}

#[test]
fn break_shows_the_holder_and_asks() {
    let lab = Lab::new();
    let holder = lab.start_holding(&["--note", "stuck"], "sleep 1000");
    let terminal = Terminal::new(&lab);
    terminal.line("leasehold break k");
    terminal.wait_for("(stuck)");
    terminal.wait_for("[y/N]");
    terminal.line("n");
    terminal.wait_for("leasehold: the hold was not broken");
    assert_eq!(terminal.code(), "1");
    assert_eq!(lab.inspect("k")["holders"].as_array().unwrap().len(), 1);
    terminal.line("clear");
    eventually("an empty screen", || (!terminal.screen().contains("[y/N]")).then_some(()));
    terminal.line("leasehold break k");
    terminal.wait_for("[y/N]");
    terminal.line("y");
    assert_eq!(terminal.code(), "0");
    assert_eq!(holder.finish().code, Some(97));
}

#[test]
fn a_job_that_a_key_interrupted_is_not_told_as_failed() {
    let lab = Lab::new();
    let terminal = Terminal::new(&lab);
    let script = "trap 'exit 130' INT; touch began; while :; do sleep 0.02; done";
    std::fs::write(lab.path("script"), script).unwrap();
    terminal.line("leasehold once job --version v1 -- sh script");
    lab.wait_for("began");
    terminal.key("C-c");
    assert_eq!(terminal.code(), "130");
    let told = lab.run(&["jobs", "--json"]).stdout;
    assert!(told.contains("\"state\":\"interrupted\""), "{told}");
    // No key was pressed, so the code is the command's own.
    terminal.line("leasehold once other --version v1 < /dev/null -- sh -c 'exit 130'");
    assert_eq!(terminal.code(), "130");
    let told = lab.run(&["jobs", "other", "--json"]).stdout;
    assert!(told.contains("\"state\":\"failed\"") && told.contains("130"), "{told}");
}
