//! Every exit code, with a real process and a real store.

use std::fs::{Permissions, set_permissions};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::PermissionsExt as _;

use crate::lab::{ANSWERED, BRIEF, Lab, Process};

#[test]
fn the_commands_code_is_passed_through() {
    let lab = Lab::new();
    for code in [0, 1, 3, 75, 124, 255] {
        let done = lab.run(&["run", "k", "--", "sh", "-c", &format!("exit {code}")]);
        assert_eq!(done.code, Some(code), "{done:?}");
        assert_eq!(done.stderr, "");
    }
}

#[test]
fn a_command_that_a_signal_ended_gives_128_and_its_number() {
    let lab = Lab::new();
    for (name, code) in [("TERM", 143), ("KILL", 137), ("INT", 130), ("USR1", 138)] {
        let done = lab.run(&["run", "k", "--", "sh", "-c", &format!("kill -s {name} $$")]);
        assert_eq!(done.code, Some(code), "{name}: {done:?}");
    }
}

#[test]
fn a_script_without_a_first_line_is_run_by_the_shell() {
    let lab = Lab::new();
    // The file is written by another process. If this process had it open, a test that starts a
    // program at the same moment could keep it open, and it could not be run.
    let make = "mkdir bin; echo 'echo \"$1\" of $#; exit 7' > bin/script; chmod +x bin/script";
    assert_eq!(lab.run(&["run", "k", "--", "sh", "-c", make]).code, Some(0));
    let path = format!("{}:{}", lab.path("bin").display(), std::env::var("PATH").unwrap());
    for script in ["bin/script", "script"] {
        let mut command = lab.leasehold(&["run", "k", "--", script, "a b", "c"]);
        let done = Process::of(command.env("PATH", &path)).finish();
        assert_eq!((done.code, done.stdout.as_str()), (Some(7), "a b of 2\n"), "{done:?}");
    }
}

#[test]
fn what_cannot_be_run_is_126_and_what_is_not_found_127() {
    let lab = Lab::new();
    std::fs::write(lab.path("plain"), "").unwrap();
    let done = lab.run(&["run", "k", "--", "./plain"]);
    assert_eq!(done.code, Some(126), "{done:?}");
    assert!(done.stderr.contains("./plain"), "{done:?}");
    let done = lab.run(&["run", "k", "--", "./missing"]);
    assert_eq!(done.code, Some(127), "{done:?}");
    // The lock was released.
    assert_eq!(lab.run(&["run", "k", "--try", "--", "true"]).code, Some(0));
}

/// The error was "no such file", although the script was there.
#[test]
fn a_missing_interpreter_is_named_as_the_cause() {
    let lab = Lab::new();
    // As above, another process writes the file.
    let make = "printf '#!/bin/sh\\r\\nexit 0\\r\\n' > crlf; chmod +x crlf";
    assert_eq!(lab.run(&["run", "k", "--", "sh", "-c", make]).code, Some(0));
    let path = format!("{}:{}", lab.path("").display(), std::env::var("PATH").unwrap());
    for script in ["./crlf", "crlf"] {
        for verb in [&["run", "k"][..], &["limit", "k", "--rate", "100/s", "--wait=1m"]] {
            let mut command = lab.leasehold(&[verb, &["--", script]].concat());
            let done = Process::of(command.env("PATH", &path)).finish();
            assert_eq!(done.code, Some(127), "{done:?}");
            assert!(done.stderr.contains("its interpreter does not"), "{done:?}");
        }
    }
}

/// `flock -c` and `consul lock` take such a line.
#[test]
fn a_line_of_shell_is_answered_with_the_shell() {
    let lab = Lab::new();
    let long = format!("echo {}", "a ".repeat(200));
    for verb in [&["run", "k", "--"][..], &["limit", "k", "--rate", "100/s", "--"]] {
        for (line, code) in [("echo a && echo b", 127), (&long, 126)] {
            let done = lab.run(&[verb, &[line]].concat());
            assert_eq!(done.code, Some(code), "{done:?}");
            assert!(done.stderr.contains("put sh -c before it"), "{done:?}");
        }
    }
    let done = lab.run(&["run", "k", "--", "missing"]);
    assert!(!done.stderr.contains("sh -c"), "{done:?}");
}

#[test]
fn bad_usage_is_64_wherever_it_is() {
    let lab = Lab::new();
    let long = "k".repeat(513);
    let note = "n".repeat(1025);
    let bad: &[&[&str]] = &[
        &[],
        &["frobnicate"],
        &["run"],
        &["run", "k"],
        &["run", "k", "--"],
        &["run", "k", "true"],
        &["run", "", "--", "true"],
        &["run", &long, "--", "true"],
        &["run", "k", "--ttl", "30", "--", "true"],
        &["run", "k", "--ttl", "0", "--", "true"],
        &["run", "k", "--ttl", "1s", "--grace", "2s", "--", "true"],
        &["run", "k", "--ttl", "1ns", "--", "true"],
        &["run", "k", "--ttl", "1000000h", "--", "true"],
        &["run", "k", "--max-hold", "1ms", "--", "true"],
        &["run", "k", "--wait", "-1s", "--", "true"],
        &["run", "k", "--wait", "1s", "--try", "--", "true"],
        &["run", "k", "--exit-code-lost", "256", "--", "true"],
        // Once, the units were ignored.
        &["run", "k", "--shared", "--units", "2", "--", "true"],
        &["run", "k", "--store", "nosuch://x", "--", "true"],
        &["run", "k", "--store", "no scheme", "--", "true"],
        &["ls", "--system", "--store", "sqlite:x.db"],
        // Once, this was the store of the machine.
        &["--system", "ls", "--store", "sqlite:x.db"],
        &["run", "k", "--note", &note, "--", "true"],
        &["run", "k", "--demand", "speed", "--", "true"],
        &["run", "k", "--demand", "line,machines", "--", "true"],
        &["acquire", "k", "--ttl=30s", "--demand", "machines"],
        &["doctor", "--demand", "machines"],
        &["check", "k"],
        &["check", "k", "--token", "nonsense"],
        &["break"],
        &["man", "nosuch"],
    ];
    for arguments in bad {
        let done = lab.run(arguments);
        assert_eq!(done.code, Some(64), "{arguments:?}: {done:?}");
        assert!(!done.stderr.is_empty() && done.stdout.is_empty(), "{arguments:?}: {done:?}");
        // Without arguments, the program prints its help.
        let is_named = arguments.is_empty() || done.stderr.starts_with("leasehold: error: ");
        assert!(is_named, "{arguments:?}: {done:?}");
    }
}

#[test]
fn help_and_version_are_no_errors() {
    let lab = Lab::new();
    for arguments in [&["--help"][..], &["--version"], &["run", "-h"], &["help", "run"]] {
        let done = lab.run(arguments);
        assert_eq!(done.code, Some(0), "{done:?}");
        assert!(done.stderr.is_empty() && !done.stdout.is_empty(), "{done:?}");
    }
}

#[test]
fn a_store_in_memory_is_refused_by_every_verb() {
    let lab = Lab::new();
    for verb in [
        &["run", "k", "--", "touch", "ran"][..],
        &["acquire", "k", "--ttl=30s"],
        &["limit", "k", "--rate", "1/s"],
        &["once", "k", "--every", "1h", "--", "touch", "ran"],
        &["elect", "k", "--", "touch", "ran"],
        &["slots", "k", "5"],
        &["break", "k", "--yes"],
        &["leader", "k"],
        &["inspect", "k"],
        &["forget", "k"],
        &["jobs"],
        &["ls"],
        &["demo"],
    ] {
        let done =
            lab.run(&[verb[..1].to_vec(), vec!["--store=memory:"], verb[1..].to_vec()].concat());
        assert_eq!(done.code, Some(64), "{done:?}");
        assert!(done.stderr.contains("would not block any other process"), "{done:?}");
    }
    assert!(!lab.path("ran").exists());
}

#[test]
fn a_file_that_is_no_store_is_65() {
    let lab = Lab::new();
    std::fs::write(lab.path("text.db"), "no database at all").unwrap();
    let made = std::process::Command::new("sqlite3")
        .arg(lab.path("other.db"))
        .arg("CREATE TABLE another_program (x)")
        .status();
    assert!(made.unwrap().success());
    for file in ["text.db", "other.db"] {
        let store = format!("--store=sqlite:{}", lab.path(file).display());
        for verb in [&["run", "k", "--try", &store, "--", "true"][..], &["ls", &store]] {
            let done = lab.run(verb);
            assert_eq!(done.code, Some(65), "{done:?}");
            assert!(done.stderr.contains(file), "{done:?}");
        }
    }
}

/// Once, the file was opened again and again, until the wait ended: "the store did not answer".
#[test]
fn a_file_that_may_not_be_written_is_77_after_a_short_wait() {
    let lab = Lab::new();
    assert_eq!(lab.run(&["run", "k", "--", "true"]).code, Some(0));
    set_permissions(lab.path("locks.db"), Permissions::from_mode(0o400)).unwrap();
    // With these capabilities, root may write to each file.
    let lesser_root =
        ["setpriv", "--inh-caps=-all", "--bounding-set=-dac_override,-dac_read_search"];
    let run = ["run", "k", ANSWERED, "--", "true"];
    let done = Process::of(&mut lab.leasehold_with_signals(&lesser_root, &run)).finish();
    assert_eq!(done.code, Some(77), "{done:?}");
}

#[test]
fn a_record_of_another_kind_is_64_and_not_an_outage() {
    let lab = crate::limit::exhausted();
    assert_eq!(lab.run(&["elect", "office", "--", "true"]).code, Some(0));
    for (verb, owner) in [
        (&["once", "k", "--every", "1h", "--", "true"][..], "a rate limiter"),
        (&["slots", "k"], "a rate limiter"),
        (&["slots", "office"], "an election"),
    ] {
        let done = lab.run(verb);
        assert_eq!(done.code, Some(64), "{verb:?}: {done:?}");
        assert!(done.stderr.contains(owner), "{done:?}");
    }
}

/// Nothing listens on this port of the loopback interface.
const DEAD: &str = "redis://127.0.0.1:1";

#[test]
fn a_dead_store_is_69_for_one_key_and_for_two() {
    let lab = Lab::new();
    for patience in [&["--try"][..], &["--wait", "1s"]] {
        for keys in [&["a"][..], &["a", "--and", "b"]] {
            let run = |more: &[&str]| {
                let mut arguments = vec!["run", "--store", DEAD];
                arguments.extend(keys.iter().chain(patience).chain(more));
                arguments.extend(["--", "true"]);
                lab.run(&arguments)
            };
            let done = run(&[]);
            assert_eq!(done.code, Some(69), "{done:?}");
            let done = run(&["--exit-code-unavailable", "7", "--exit-code-timeout", "8"]);
            assert_eq!(done.code, Some(7), "{done:?}");
        }
    }
}

#[test]
fn a_chosen_code_counts_before_the_lock_and_in_office() {
    let lab = Lab::new();
    for verb in [
        &["run", "k", "--slots", "stored", "--try"][..],
        &["acquire", "k", "--ttl=30s", "--slots", "stored", "--try"],
        &["elect", "k", "--try"],
    ] {
        let mut arguments = verb.to_vec();
        arguments.extend(["--store", DEAD, "--exit-code-unavailable", "7"]);
        if verb[0] != "acquire" {
            arguments.extend(["--", "true"]);
        }
        let done = lab.run(&arguments);
        assert_eq!(done.code, Some(7), "{done:?}");
    }
}

#[test]
fn a_store_that_never_answers_is_69_and_not_a_busy_lock() {
    let lab = Lab::new();
    // The server accepts connections and never answers.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let store = format!("redis://{}", silent.local_addr().unwrap());
    for keys in [&["a"][..], &["a", "--and", "b"]] {
        let mut arguments = vec!["run", "--store", &store, "--wait", "300ms"];
        arguments.extend(keys);
        arguments.extend(["--", "true"]);
        let done = lab.run(&arguments);
        assert_eq!(done.code, Some(69), "{done:?}");
    }
}

#[test]
fn a_grant_that_cannot_be_printed_is_70_and_given_back() {
    let lab = Lab::new();
    let full = std::fs::OpenOptions::new().write(true).open("/dev/full").unwrap();
    let done = Process::of(lab.leasehold(&["acquire", "k", "--ttl=30s"]).stdout(full)).finish();
    assert_eq!(done.code, Some(70), "{done:?}");
    assert_eq!(lab.run(&["run", "k", "--try", "--", "true"]).code, Some(0));
}

#[test]
fn busy_is_75_and_waited_too_long_is_124_or_as_wanted() {
    let lab = Lab::new();
    let holder = lab.start_holding(&[], "sleep 1000");
    let run = |options: &[&str]| {
        let mut arguments = vec!["run", "k"];
        arguments.extend(options);
        arguments.extend(["--", "touch", "ran"]);
        lab.run(&arguments)
    };
    let done = run(&["--try"]);
    assert_eq!(done.code, Some(75), "{done:?}");
    assert!(done.stderr.contains("held by"), "{done:?}");
    let done = run(&[ANSWERED]);
    assert!(done.code == Some(124) && done.stderr.contains("\"k\" is held by"), "{done:?}");
    assert_eq!(run(&["--try", "--exit-code-busy", "3"]).code, Some(3));
    assert_eq!(run(&[BRIEF, "--exit-code-timeout", "4"]).code, Some(4));
    // A chosen code may be the default of another outcome. It is not replaced a second time.
    let both = ["--exit-code-busy", "124", "--exit-code-timeout", "0"];
    assert_eq!(run(&[&["--try"][..], &both].concat()).code, Some(124));
    assert_eq!(run(&[&[BRIEF][..], &both].concat()).code, Some(0));
    assert_eq!(lab.run(&["acquire", "k", "--ttl=30s", "--try"]).code, Some(75));
    assert_eq!(run(&["--wait", "0"]).code, Some(75), "no wait is a try");
    // cron would send a mail for each line.
    for verb in [&["run", "k"][..], &["run", "k", "--and", "free"], &["elect", "k"]] {
        let said = lab.run(&[verb, &["--try", "--", "true"]].concat());
        assert!(!said.stderr.contains("error"), "{said:?}");
        let quiet = lab.run(&[verb, &["--try", "-q", "--", "true"]].concat());
        assert_eq!((quiet.code, quiet.stderr.as_str()), (Some(75), ""), "{verb:?}");
    }
    let quiet = lab.run(&["acquire", "k", "--ttl=30s", "--try", "-q"]);
    assert_eq!((quiet.code, quiet.stderr.as_str()), (Some(75), ""));
    assert!(!lab.path("ran").exists());
    drop(holder);
    let free = ["run", "free", "--wait", "0s", "--", "true"];
    assert_eq!(lab.run(&free).code, Some(0));
}

/// The name of a file may have any bytes.
#[test]
fn a_key_that_looks_like_a_flag_gets_a_fitting_advice() {
    let lab = Lab::new();
    for verb in [&["run"][..], &["once", "--every", "1h"], &["elect"], &["limit", "--rate", "1/s"]]
    {
        let done = lab.run(&[verb, &["-x", "--", "true"]].concat());
        assert_eq!(done.code, Some(64), "{done:?}");
        assert!(done.stderr.contains("job/-x") && !done.stderr.contains("-- -x"), "{done:?}");
    }
}

#[test]
fn a_mistyped_flag_or_duration_is_not_taken_for_a_key() {
    let lab = Lab::new();
    for arguments in [
        &["run", "--waitt", "5s", "k", "--", "true"][..],
        &["run", "k", "--nonsense", "--", "true"],
        &["once", "k", "--version", "1", "--wait", "5", "--", "true"],
    ] {
        let done = lab.run(arguments);
        assert_eq!(done.code, Some(64), "{done:?}");
        assert!(!done.stderr.contains("is a key"), "{arguments:?}: {done:?}");
    }
}

#[test]
fn bad_usage_with_bytes_that_are_no_text_is_64() {
    let lab = Lab::new();
    let name = std::ffi::OsStr::from_bytes(b"caf\xe9.txt");
    for arguments in [&["run", "k", "--bogus", "--", "cat"][..], &["acquire"]] {
        let done = Process::of(lab.leasehold(arguments).arg(name)).finish();
        assert_eq!(done.code, Some(64), "{done:?}");
    }
}

#[test]
fn a_bad_setting_is_78_and_named() {
    let lab = Lab::new();
    let mut command = lab.leasehold(&["run", "k", "--", "true"]);
    let done = Process::of(command.env("LEASEHOLD_TTL", "soon")).finish();
    assert_eq!(done.code, Some(78), "{done:?}");
    assert!(done.stderr.contains("LEASEHOLD_TTL: invalid value \"soon\""), "{done:?}");
    let mut command = lab.leasehold(&["run", "k", "--", "true"]);
    let done = Process::of(command.env("LEASEHOLD_TTL", "1ms")).finish();
    assert_eq!(done.code, Some(78), "{done:?}");
    assert!(done.stderr.contains("TTL from LEASEHOLD_TTL"), "{done:?}");
}

#[test]
fn an_invalid_store_is_blamed_whatever_the_other_flags() {
    let lab = Lab::new();
    for url in
        ["nope://", "redis://host:port", "redis://127.0.0.1:1?unknown=1", "https://host:port"]
    {
        for arguments in [
            &["run", "k", "--ttl", "9s", "--", "true"][..],
            &["run", "k", "--grace", "1s", "--max-hold", "1h", "--", "true"],
            &["once", "k", "--every", "1h", "--ttl", "9s", "--", "true"],
            &["acquire", "k", "--ttl", "9s"],
        ] {
            let done = Process::of(lab.leasehold(arguments).env("LEASEHOLD_STORE", url)).finish();
            assert_eq!(done.code, Some(78), "{done:?}");
            assert!(done.stderr.contains("(store from LEASEHOLD_STORE)"), "{done:?}");
        }
    }
}

#[test]
fn a_missing_home_is_78_and_not_bad_usage() {
    let lab = Lab::new();
    for verb in [&["run", "k", "--", "true"][..], &["ls"], &["doctor"], &["demo"]] {
        let mut command = lab.leasehold(verb);
        for name in ["HOME", "XDG_STATE_HOME", "XDG_CONFIG_HOME", "LEASEHOLD_STORE"] {
            command.env_remove(name);
        }
        let done = Process::of(&mut command).finish();
        assert_eq!(done.code, Some(78), "{done:?}");
        assert!(done.stderr.contains("HOME"), "{done:?}");
    }
}

#[test]
fn what_is_demanded_and_not_there_is_all_named_with_who_has_it() {
    let lab = Lab::new();
    let run = |demand| lab.run(&["run", "k", "--demand", demand, "--", "true"]);
    assert_eq!(run("line, frees-at-once").code, Some(0));
    let done = run("line,machines,survives-failover");
    assert_eq!(done.code, Some(64), "{done:?}");
    for part in [
        "could not apply the settings at",
        "machines (Redis, ",
        "survives-failover (ZooKeeper",
        "demand from --demand",
    ] {
        assert!(done.stderr.contains(part), "{part}: {done:?}");
    }
    assert!(!done.stderr.contains("line ("), "that it has: {done:?}");
}

#[test]
fn a_command_without_its_dashes_is_told_where_they_go() {
    let lab = Lab::new();
    for verb in [&["run", "k", "echo", "hi"][..], &["limit", "k", "--rate", "1/s", "echo", "hi"]] {
        let done = lab.run(verb);
        assert_eq!(done.code, Some(64), "{done:?}");
        assert!(done.stderr.contains("KEY -- echo"), "{done:?}");
    }
    let done = lab.run(&["run", "k", "--nonsense", "--", "true"]);
    assert!(!done.stderr.contains("put the command after"), "{done:?}");
}

#[test]
fn a_verb_of_another_program_is_answered_with_ours() {
    let lab = Lab::new();
    for (verb, ours) in [
        ("status", "`ls`"),
        ("lock", "`run`"),
        ("unlock", "`release`"),
        ("show", "`inspect`"),
        // Once, this was answered with `jobs` alone, which runs nothing.
        ("job", "`once`"),
    ] {
        let done = lab.run(&[verb, "k"]);
        assert_eq!(done.code, Some(64), "{done:?}");
        assert!(done.stderr.contains(ours) && !done.stderr.contains("similar"), "{done:?}");
        assert!(!done.stderr.contains("\n\n\n"), "an empty tip: {done:?}");
    }
}

#[test]
fn a_flag_of_another_program_is_answered_with_ours() {
    let lab = Lab::new();
    for (arguments, ours) in [
        (&["run", "-n", "k", "--", "true"][..], "`--try` does not wait"),
        (&["run", "k", "--timeout=5", "--", "true"], "`--wait 30s` waits"),
        (&["elect", "k", "-c", "echo a && echo b"], "elect KEY -- sh -c"),
        (&["acquire", "k", "--timeout", "5s"], "`--wait 30s` waits"),
        (&["once", "k", "--every", "1h", "--try", "--", "true"], "`once` only waits if"),
        (&["limit", "k", "--rate", "1/s", "--nonblock"], "`limit` only waits if"),
    ] {
        let done = lab.run(arguments);
        assert_eq!(done.code, Some(64), "{done:?}");
        assert!(done.stderr.contains(ours) && !done.stderr.contains("tip:"), "{done:?}");
    }
    let done = lab.run(&["run", "-n", "--", "true"]);
    assert!(done.stderr.contains("job/-n"), "that is the key: {done:?}");
}

#[test]
fn colour_is_left_out_of_usage_errors_as_well() {
    let lab = Lab::new();
    for never in [&["--color", "never"][..], &["--color=never"]] {
        let mut command = lab.leasehold(&[never, &["run"]].concat());
        let done = Process::of(command.env("CLICOLOR_FORCE", "1").env_remove("NO_COLOR"));
        let done = done.finish();
        assert!(done.code == Some(64) && !done.stderr.contains('\u{1b}'), "{done:?}");
    }
    let done = lab.run(&["--color=always", "run"]);
    assert!(done.stderr.contains('\u{1b}'), "{done:?}");
}

#[test]
fn what_is_demanded_counts_for_jobs_and_limits() {
    let lab = Lab::new();
    for verb in [
        &["once", "k", "--every", "1h", "--demand", "machines", "--", "touch", "ran"][..],
        &["limit", "k", "--rate", "1/s", "--demand", "machines", "--", "touch", "ran"],
    ] {
        let done = lab.run(verb);
        assert_eq!(done.code, Some(64), "{done:?}");
        assert!(done.stderr.contains("machines"), "{done:?}");
        let from = verb.iter().position(|word| *word == "--demand").unwrap();
        let without = [&verb[..from], &verb[from + 2..]].concat();
        let mut command = lab.leasehold(&without);
        let done = Process::of(command.env("LEASEHOLD_DEMAND", "machines")).finish();
        assert_eq!(done.code, Some(78), "{done:?}");
    }
    assert!(!lab.path("ran").exists());
}

/// The URL says that a crash may take the records, so no server has to answer. Once, the error did
/// not name the variable.
#[test]
fn a_demand_that_records_do_not_meet_names_its_origin() {
    let lab = Lab::at("redis://127.0.0.1:1?quarantine=30s");
    for verb in [
        &["once", "k", "--every", "1h", "--", "true"][..],
        &["limit", "k", "--rate", "1/s", "--", "true"],
    ] {
        let mut command = lab.leasehold(verb);
        let done = Process::of(command.env("LEASEHOLD_DEMAND", "survives-crash")).finish();
        assert_eq!(done.code, Some(78), "{done:?}");
        assert!(done.stderr.contains("demand from LEASEHOLD_DEMAND"), "{done:?}");
    }
}

/// Once, `acquire` accepted demands that only the locks of a living process meet, and `serve`
/// ignored all demands.
#[test]
fn a_demand_counts_for_locks_that_outlive_their_process() {
    let lab = Lab::new();
    for verb in [&["acquire", "k", "--ttl=30s"][..], &["serve", "--listen", "127.0.0.1:0"]] {
        let done = lab.run(&[verb, &["--demand", "frees-at-once"]].concat());
        assert_eq!(done.code, Some(64), "{done:?}");
        assert!(done.stderr.contains("not for detached holds"), "{done:?}");
    }
}

/// Once, a signal ended the program without a word, even if it held a lock.
#[test]
fn a_file_that_may_not_grow_is_an_error() {
    let lab = Lab::new();
    let mut command =
        lab.leasehold_with_signals(&["prlimit", "--fsize=0"], &["completions", "bash"]);
    let file = std::fs::File::create(lab.path("full")).unwrap();
    let done = Process::of(command.stdout(file)).finish();
    assert_eq!(done.code, Some(70), "{done:?}");
    assert!(done.stderr.contains("cannot write to stdout"), "{done:?}");
    // The signal ends the command of `run`, as it would without the program.
    let done = lab.run(&["run", "k", "--", "prlimit", "--fsize=0", "sh", "-c", "echo x > full"]);
    assert_eq!(done.code, Some(153), "{done:?}");
}

/// Once, the program panicked.
#[test]
fn too_few_open_files_are_an_error() {
    let lab = Lab::new();
    let limited = ["prlimit", "--nofile=7"];
    let done = Process::of(&mut lab.leasehold_with_signals(&limited, &["ls"])).finish();
    assert_eq!(done.code, Some(70), "{done:?}");
    assert!(done.stderr.contains("ulimit -n"), "{done:?}");
}
