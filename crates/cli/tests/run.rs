//! `leasehold run`: the command, its surroundings and its end.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::io::Write as _;
use std::process::Stdio;

use crate::lab::{
    Finished, LEASEHOLD, Lab, Process, SHORT_LEASE, eventually, guardian_of, is_running, signal,
    wait_for_end,
};

#[test]
fn the_command_is_told_what_it_holds() {
    let lab = Lab::new();
    let done = lab.run(&["run", "jobs/42", "--", "env"]);
    assert_eq!(done.code, Some(0), "{done:?}");
    let told: HashMap<_, _> = done.stdout.lines().filter_map(|line| line.split_once('=')).collect();
    assert_eq!(told["LEASEHOLD_KEY"], "jobs/42");
    assert_eq!(told["LEASEHOLD_STORE"], lab.store());
    let fence: u64 = told["LEASEHOLD_FENCE"].parse().unwrap();
    let deadline: u128 = told["LEASEHOLD_DEADLINE"].parse().unwrap();
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis();
    assert!((now..now + 30_000).contains(&deadline), "{deadline} at {now}");
    // The next grant has a greater fence.
    let next = lab.run(&["run", "jobs/42", "--", "sh", "-c", "echo $LEASEHOLD_FENCE"]);
    assert!(next.stdout.trim().parse::<u64>().unwrap() > fence);
}

#[test]
fn the_command_has_the_standard_streams() {
    let lab = Lab::new();
    let mut command = lab.leasehold(&["run", "k", "--", "sh", "-c", "cat; echo oops >&2"]);
    let mut child = command.stdin(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(b"hello").unwrap();
    let done = child.wait_with_output().unwrap();
    assert_eq!((&done.stdout[..], &done.stderr[..]), (&b"hello"[..], &b"oops\n"[..]));
}

#[test]
fn the_command_inherits_no_other_descriptor() {
    let lab = Lab::new();
    let count = |done: Finished| {
        assert_eq!(done.code, Some(0), "{done:?}");
        done.stdout.lines().filter(|line| line.contains("->")).count()
    };
    // The command inherits the descriptors that the test itself was started with.
    let mut plain = std::process::Command::new("ls");
    let plain = lab.prepare(plain.args(["-l", "/proc/self/fd"]));
    let before = count(Process::of(plain).finish());
    assert_eq!(count(lab.run(&["run", "k", "--", "ls", "-l", "/proc/self/fd"])), before);
}

/// The attributes that a process inherits, from its status file in /proc.
fn inherited(status: &str) -> Vec<String> {
    let names =
        ["SigBlk", "SigIgn", "SigCgt", "SigPnd", "ShdPnd", "Umask", "NoNewPrivs", "Seccomp"];
    let more = ["Groups", "Uid", "Gid", "CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb"];
    let more = [&more[..], &["Cpus_allowed", "Mems_allowed", "Speculation_Store_Bypass"]].concat();
    let is_one = |line: &&str| {
        let name = line.split_once(':').map_or(*line, |(name, _)| name);
        names.contains(&name) || more.contains(&name)
    };
    let shown = |line: &str| {
        let Some(mask) = line.strip_prefix("SigIgn:") else { return line.to_owned() };
        let mask = u64::from_str_radix(mask.trim(), 16).unwrap();
        // The C library uses signals 32 and 33 for itself.
        format!("SigIgn:\t{:016x}", mask & !(3 << 31))
    };
    status.lines().filter(is_one).map(shown).collect()
}

#[test]
fn the_command_inherits_what_it_would_without_the_program() {
    let lab = Lab::new();
    // One signal is ignored, another is blocked, and another descriptor is open. A shell's job or a
    // service may be started like this.
    let signals = ["--ignore-signal=INT,QUIT,USR2", "--block-signal=USR1,TTOU"];
    let script = "cat /proc/self/status; echo ---; ulimit -a; umask; pwd; nice; cat /proc/self/\
                  oom_score_adj /proc/self/timerslack_ns; ls -l /proc/self/fd | grep -c -- '->'; \
                  cat <&9; echo x9 >&9";
    let look = |verb: &[&str]| {
        let mut command = std::process::Command::new("setpriv");
        command.args(["--pdeathsig", "KILL", "setsid", "env", "--default-signal"]).args(signals);
        // The shell opens descriptor 9 for all later commands.
        let exec = "ulimit -n 999; umask 027; exec 9<>nine; exec nice -n 3 \"$@\"";
        command.args(["sh", "-c", exec, "sh"]).args(verb).args(["sh", "-c", script]);
        std::fs::write(lab.path("nine"), "nine").unwrap();
        let done = Process::of(lab.prepare(&mut command)).finish();
        assert_eq!(done.code, Some(0), "{done:?}");
        let (status, rest) = done.stdout.split_once("---").unwrap();
        assert_eq!(std::fs::read_to_string(lab.path("nine")).unwrap(), "ninex9\n");
        (inherited(status), rest.to_owned())
    };
    let plain = look(&[]);
    assert!(plain.0.len() > 12 && plain.0.iter().any(|line| line.starts_with("SigBlk")));
    for verb in [
        &["run", "lock"][..],
        &["elect", "office"],
        &["once", "job", "--version", "v"],
        &["limit", "rate", "--rate", "9/s", "--wait=1m"],
    ] {
        assert_eq!(look(&[&[LEASEHOLD], verb, &["--"]].concat()), plain, "{verb:?}");
    }
}

#[test]
fn an_inherited_ignored_interrupt_is_respected() {
    let lab = Lab::new();
    let ignored = ["--ignore-signal=INT"];
    let holder = lab.start_holding(&[], "sleep 1000");
    let run =
        ["run", "k", "--", "sh", "-c", "touch began; until test -e stop; do sleep 0.01; done"];
    let waiting = Process::of(&mut lab.leasehold_with_signals(&ignored, &run));
    lab.wait_for_line("k", 1, 1);
    waiting.signal("INT");
    holder.signal("TERM");
    // The program still waits. Like its command, it ignores the signal.
    lab.wait_for("began");
    waiting.signal("INT");
    std::fs::write(lab.path("stop"), "").unwrap();
    let done = waiting.finish();
    assert_eq!(done.code, Some(0), "{done:?}");
}

#[test]
fn contenders_hold_one_at_a_time_with_growing_fences() {
    let lab = Lab::new();
    let script = "test ! -e busy || echo overlap >> log; touch busy; echo $LEASEHOLD_FENCE >> log; \
                  rm busy";
    let contenders: Vec<_> =
        (0..12).map(|_| lab.start(&["run", "k", "--", "sh", "-c", script])).collect();
    for contender in contenders {
        let done = contender.finish();
        assert_eq!(done.code, Some(0), "{done:?}");
    }
    let log = std::fs::read_to_string(lab.path("log")).unwrap();
    let fences: Vec<u64> = log.lines().map(|line| line.parse().expect(&log)).collect();
    assert_eq!(fences.len(), 12);
    assert!(fences.is_sorted_by(|earlier, later| earlier < later), "{fences:?}");
}

#[test]
fn the_lock_is_free_when_the_program_has_ended() {
    let lab = Lab::new();
    for _ in 0..5 {
        assert_eq!(lab.run(&["run", "k", "--try", "--", "true"]).code, Some(0));
    }
    assert_eq!(lab.run(&["ls"]).stdout, "");
}

/// Once, `-v` and `-vv` said nothing about a run that went well.
#[test]
fn more_messages_tell_of_the_wait_for_the_lock() {
    let lab = Lab::new();
    let done = lab.run(&["run", "k", "-v", "--", "true"]);
    assert!(done.code == Some(0) && done.stderr.contains("wait{key=\"k\""), "{done:?}");
}

#[test]
fn the_lock_is_kept_for_longer_than_its_ttl() {
    let lab = Lab::new();
    let script = format!("echo $LEASEHOLD_FENCE > fence; sleep 7; {LEASEHOLD} inspect k --json");
    let done = lab.start_holding(&SHORT_LEASE, &script).finish();
    assert_eq!(done.code, Some(0), "{done:?}");
    assert_eq!(done.json()["holders"][0]["fence"].to_string(), lab.wait_for("fence"));
}

#[test]
fn signals_reach_the_command() {
    let lab = Lab::new();
    let mut script = String::new();
    let names = ["TERM", "INT", "HUP", "QUIT", "USR1", "USR2", "WINCH"];
    for name in names {
        writeln!(script, "trap 'echo {name} >> got' {name}").unwrap();
    }
    script.push_str("touch ready; until test -e stop; do sleep 0.01; done");
    let holder = lab.start_holding(&[], &script);
    lab.wait_for("ready");
    for (count, name) in names.iter().enumerate() {
        holder.signal(name);
        let got = eventually("the signal", || {
            let got = std::fs::read_to_string(lab.path("got")).ok()?;
            (got.lines().count() > count).then_some(got)
        });
        assert_eq!(got.lines().last(), Some(*name));
    }
    std::fs::write(lab.path("stop"), "").unwrap();
    let done = holder.finish();
    assert_eq!(done.code, Some(0), "{done:?}");
    // Each signal arrived once.
    let got = std::fs::read_to_string(lab.path("got")).unwrap();
    assert_eq!(got.lines().collect::<Vec<_>>(), names);
}

#[test]
fn signals_reach_the_whole_group() {
    let lab = Lab::new();
    let holder =
        lab.start_holding(&[], "sleep 1000 & echo $! > new; mv new grandchild; sleep 1000");
    let grandchild = lab.wait_for("grandchild");
    holder.signal("TERM");
    // A unit of systemd has not failed if TERM ended it, but it has if it exits with 143.
    assert_eq!(holder.finish().signal(), Some(15));
    assert!(!is_running(&grandchild));
}

#[test]
fn a_wait_that_a_signal_ends_ends_by_that_signal() {
    let lab = Lab::new();
    let holder = lab.start_holding(&[], "sleep 1000");
    for (name, number) in [("INT", 2), ("TERM", 15), ("HUP", 1), ("QUIT", 3)] {
        for verb in ["run", "acquire", "elect", "once"] {
            let waiting = match verb {
                "acquire" => lab.start(&["acquire", "k", "--ttl=30s"]),
                "once" => lab.start_queued(&[
                    "once",
                    "k",
                    "--version",
                    "v",
                    "--wait",
                    "--",
                    "touch",
                    "ran",
                ]),
                verb => lab.start(&[verb, "k", "--", "touch", "ran"]),
            };
            lab.wait_for_line("k", 1, 1);
            waiting.signal(name);
            let done = waiting.finish();
            assert_eq!(done.signal(), Some(number), "{verb}: {done:?}");
            // The claim is gone from the line.
            lab.wait_for_line("k", 1, 0);
        }
    }
    assert!(!lab.path("ran").exists());
    drop(holder);
}

#[test]
fn what_the_command_leaves_running_ends_before_the_lock_is_free() {
    let lab = Lab::new();
    let script = "(trap 'echo told > told; exit' TERM; echo 1 > ready; while :; do sleep 0.01; done) & \
                  echo $! > left; until test -e ready; do sleep 0.01; done; exit 6";
    let done = lab.start_holding(&[], script).finish();
    assert_eq!(done.code, Some(6), "{done:?}");
    assert!(!is_running(&lab.wait_for("left")));
    assert_eq!(lab.wait_for("told"), "told");
}

/// The last lines of a log were missing.
#[test]
fn a_filter_of_the_output_can_write_the_rest() {
    let lab = Lab::new();
    // The shell does not wait for the filter.
    let script = "exec > >(cat > log; sleep 0.2; echo last >> log); echo first; exit 6";
    let done = lab.run(&["run", "k", "--ttl=2m", "--grace=30s", "--", "bash", "-c", script]);
    assert_eq!((done.code, done.stderr.as_str()), (Some(6), ""));
    assert_eq!(lab.wait_for("log"), "first\nlast");
}

/// The end of a daemon was a riddle, above all with `-q`.
#[test]
fn a_daemon_that_is_ended_with_its_command_is_named() {
    let lab = Lab::new();
    let script =
        "setsid sleep 1000 & until grep -q sleep /proc/$!/comm; do :; done; echo \"sleep ($!)\"";
    let done = lab.run(&["-q", "run", "k", "--", "sh", "-c", script]);
    let told = format!("warning: stopping {}, which", done.stdout.trim());
    assert!(done.code == Some(0) && done.stderr.contains(&told), "{done:?}");
    // A signal ended this command, which had no time to end its own processes.
    let done = lab.run(&["run", "k", "--", "sh", "-c", "sleep 1000 & kill -TERM $$"]);
    assert_eq!((done.code, done.stderr.as_str()), (Some(143), ""));
}

#[test]
fn when_the_program_is_killed_the_command_does_not_go_on() {
    let lab = Lab::new();
    let holder = lab.start_holding(
        &[],
        "trap '' TERM HUP; sleep 1000 & echo $! > new; mv new grandchild; sleep 1000",
    );
    let (child, grandchild) = (lab.wait_for("started"), lab.wait_for("grandchild"));
    assert!(is_running(&child) && is_running(&grandchild));
    holder.signal("KILL");
    wait_for_end(&child);
    wait_for_end(&grandchild);
    // The guardian is gone as well, so no process of its group is left.
    assert_eq!(holder.finish().code, None);
}

#[test]
fn the_guardian_outlives_every_other_signal() {
    let lab = Lab::new();
    let holder =
        lab.start_holding(&[], "trap '' TERM INT HUP QUIT USR1 USR2 ALRM; started; sleep 1000");
    let command = lab.wait_for("started");
    let guardian = guardian_of(&command);
    for name in ["TERM", "INT", "HUP", "QUIT", "USR1", "USR2", "ALRM", "TSTP", "TTIN", "34"] {
        signal(guardian, name);
    }
    assert!(is_running(&guardian.to_string()));
    holder.signal("KILL");
    wait_for_end(&command);
}

#[test]
fn the_guardian_keeps_the_store_from_seeing_the_program_dead() {
    let lab = Lab::new();
    let holder = lab.start_holding(&[], "sleep 1000");
    let command = lab.wait_for("started");
    let guardian = guardian_of(&command);
    // The kernel also keeps the file open until the guardian takes it from its socket.
    eventually("the guardian's lifeline", || {
        let mut open = std::fs::read_dir(format!("/proc/{guardian}/fd")).unwrap();
        open.any(|entry| {
            let target = std::fs::read_link(entry.unwrap().path()).unwrap_or_default();
            target.to_string_lossy().contains("locks.db-peers/")
        })
        .then_some(())
    });
    drop(holder);
}

#[test]
fn a_guardian_that_nobody_started_does_no_harm() {
    let lab = Lab::new();
    // The process does not lead its group. If it killed the group all the same, the shell would die
    // before it prints its line.
    let script = format!("(exec -a leasehold-guardian {LEASEHOLD} < /dev/null); echo alive $?");
    let mut command = std::process::Command::new("setsid");
    command.args(["bash", "-c", &script]);
    assert_eq!(Process::of(lab.prepare(&mut command)).finish().stdout, "alive 64\n");
}

#[test]
fn a_store_in_a_file_can_have_a_prefix() {
    let lab = Lab::new();
    let url = format!("{}?prefix=app%2F", lab.store());
    let script = format!("{LEASEHOLD} ls --store {}", lab.store());
    let done = lab.run(&["run", "k", "--store", &url, "--", "sh", "-c", &script]);
    assert_eq!((done.code, done.stdout.trim()), (Some(0), "app/k"), "{done:?}");
}

/// The lock went to a private file, because nobody had read where the store is.
#[test]
fn a_configuration_that_cannot_be_read_may_name_the_store() {
    let lab = Lab::new();
    let folder = lab.path("config/leasehold");
    let file = folder.join("config.toml");
    let run = |store: Option<&str>, options: &[&str]| {
        let mut command = lab.leasehold(&[options, &["run", "k", "--", "true"]].concat());
        command.env_remove("LEASEHOLD_STORE").envs(store.map(|store| ("LEASEHOLD_STORE", store)));
        Process::of(&mut command).finish()
    };
    assert_eq!(run(None, &[]).code, Some(0), "does not exist");
    std::fs::create_dir_all(&folder).unwrap();
    let is_unreadable = || {
        let done = run(None, &["-q"]);
        assert_eq!(done.code, Some(78), "{done:?}");
        assert!(done.stderr.contains(file.to_str().unwrap()), "{done:?}");
        for done in [run(Some(&lab.store()), &[]), run(None, &["--store", &lab.store()])] {
            assert_eq!(done.code, Some(0), "{done:?}");
            assert!(done.stderr.contains("Continuing without it"), "{done:?}");
        }
    };
    std::fs::write(&file, b"# caf\xe9\nstore = \"redis://locks\"\n").unwrap();
    is_unreadable();
    std::fs::remove_file(&file).unwrap();
    std::os::unix::fs::symlink(lab.path("nowhere"), &file).unwrap();
    is_unreadable();
    std::fs::remove_file(&file).unwrap();
    std::fs::remove_dir(&folder).unwrap();
    std::os::unix::fs::symlink(lab.path("nowhere"), &folder).unwrap();
    is_unreadable();
}

/// A process that inherits an empty variable would lock in a private file.
#[test]
fn an_empty_store_in_the_environment_is_78() {
    let lab = Lab::new();
    let done = Process::of(lab.leasehold(&["ls"]).env("LEASEHOLD_STORE", "")).finish();
    assert_eq!(done.code, Some(78), "{done:?}");
}
