//! The help, command lines of released versions and of other programs, and lines that cannot work.

use std::fs;

use crate::lab::{Finished, Lab, Process, eventually};

fn run(lab: &Lab, line: &str) -> Finished {
    lab.run(&line.split(' ').collect::<Vec<_>>())
}

#[test]
fn the_help_has_each_subcommand_in_one_group() {
    let lab = Lab::new();
    let help = run(&lab, "--help").stdout;
    assert!(help.lines().count() <= 65 && help.lines().all(|line| line.len() <= 80), "{help}");
    assert_eq!(run(&lab, "help").stdout, help);
    // The man page lists the subcommands without the groups.
    let man = run(&lab, "man").stdout;
    let pages = man.lines().filter_map(|line| line.strip_prefix(r"leasehold\-"));
    let names: Vec<_> = pages.filter_map(|page| page.strip_suffix("(1)")).collect();
    assert!(names.len() > 30, "{man}");
    for name in names {
        let rows = help.matches(&format!("\n  {} ", name.replace('\\', ""))).count();
        assert_eq!(rows, 1, "{name} needs one place in GROUPS of src/args/help.rs");
    }
}

#[test]
fn help_shows_topics_and_subcommands_and_refuses_others() {
    let lab = Lab::new();
    let (help, man) = (run(&lab, "--help").stdout, run(&lab, "man").stdout);
    for (topic, says) in
        [("stores", "shard:URL"), ("settings", "LEASEHOLD_GRACE"), ("exit-codes", "internal error")]
    {
        let done = run(&lab, &format!("--color never help {topic}"));
        assert!(done.code == Some(0) && done.stdout.contains(says), "{done:?}");
        assert!(help.contains(&format!("leasehold help {topic}")) && man.contains(says), "{topic}");
    }
    assert_eq!(run(&lab, "help fence sql").stdout, run(&lab, "fence sql --help").stdout);
    for line in ["help codes", "help stores redis", "help fence stores", "stores"] {
        let done = run(&lab, line);
        assert!(done.code == Some(64) && done.stderr.contains("help exit-codes"), "{done:?}");
    }
}

#[test]
fn the_help_of_run_has_the_common_options_first() {
    let help = run(&Lab::new(), "run --help").stdout;
    let common = help.split("\nOptions").nth(1).unwrap().lines();
    let names = common.filter_map(|line| line.strip_prefix("      --")?.split(' ').next());
    assert_eq!(names.collect::<Vec<_>>(), ["wait", "try", "ttl", "note", "max-hold"]);
}

#[test]
fn a_wait_without_a_duration_may_stand_before_the_key() {
    let lab = Lab::new();
    let held = run(&lab, "acquire job --ttl 1hr").json();
    let waiter = lab.start(&["-q", "once", "--wait", "job", "--version", "1", "--", "true"]);
    lab.wait_for_line("job", 1, 1);
    lab.run(&["release", "job", "--token", held["token"].as_str().unwrap()]);
    assert_eq!(waiter.finish().code, Some(0));
    for (line, key) in [
        ("limit --wait a --rate 1/s --json", "a"),
        ("--color never limit --rate 1/s --json --wait 24h", "24h"),
        ("limit --wait 24h b --rate 1/s --json", "b"),
    ] {
        assert_eq!(run(&lab, line).json()["key"], key, "{line}");
    }
    for (line, says) in [
        ("limit --wait k --rate 1/s --nonsense", "'--nonsense'"),
        ("limit --wait k", "--rate"),
        ("limit k --rate 1/s --wait 5", "no unit"),
    ] {
        let done = run(&lab, line);
        assert!(done.code == Some(64) && done.stderr.contains(says), "{line}: {done:?}");
    }
}

#[test]
fn a_key_that_ends_like_a_share_can_be_named() {
    let lab = Lab::new();
    for key in ["disk:shared", "disk:slots=2", "disk:unit=7"] {
        let line = format!("run a --try --and-key {key} -- true");
        assert_eq!(run(&lab, &line).code, Some(0));
        assert_eq!(run(&lab, &format!("acquire {key} --shared --ttl 1h")).code, Some(0));
        assert_eq!(run(&lab, &line).code, Some(75), "{key}");
    }
    assert!(run(&lab, "run a --and disk:unit=7 -- true").stderr.contains("--and-key"));
}

#[test]
fn the_advice_for_a_flag_of_flock_works() {
    let lab = Lab::new();
    for (flags, says, cure) in [
        ("-s", "`--shared`", "--shared"),
        ("--nb", "`--try`", "--try"),
        ("-xn", "remove -x: locks are exclusive by default\n`--try`", "--try"),
        ("-w10", "`--wait 30s`", "--wait 30s"),
        ("-E 0", "`--exit-code-busy 0 --exit-code-timeout 0`", "--exit-code-busy 0"),
        ("--conflict-exit-code=0", "--exit-code-timeout 0", "--exit-code-timeout 0"),
        ("-vo", "remove -o", "-v"),
    ] {
        for verb in ["run", "--color never run"] {
            let done = run(&lab, &format!("{verb} {flags} k -- true"));
            assert!(done.code == Some(64) && done.stderr.contains(says), "{flags}: {done:?}");
        }
        assert_eq!(run(&lab, &format!("run {cure} k -- true")).code, Some(0));
    }
    assert!(run(&lab, "-n /run/lock/k true").stderr.contains("leasehold run KEY -- CMD"));
}

#[test]
fn a_command_that_can_never_start_takes_no_lock() {
    let lab = Lab::new();
    for verb in ["run k", "elect k", "once k --every 1h", "limit k --rate 1/h"] {
        let done = run(&lab, &format!("{verb} -- TZ=Europe/Berlin true"));
        assert!(done.code == Some(127) && done.stderr.contains("-- env TZ="), "{done:?}");
    }
    assert_eq!(run(&lab, "limit k --rate 1/h -- ./missing").code, Some(127));
    let keys = |count: usize| (0..count).map(|at| format!("--and {at:0488} ")).collect::<Vec<_>>();
    let with_keys = |count| format!("run k {}-- true", keys(count).concat());
    let done = run(&lab, &with_keys(256));
    assert!(done.code == Some(64) && done.stderr.contains("at most 131072"), "{done:?}");
    // With this stack, the system allows 512 KiB for all arguments and variables. JSON doubles each
    // quote, so the program itself can start, and its command could not.
    let quotes = (0..100).map(|at| format!("--and={at}{}", "\"".repeat(500)));
    let small = ["-i", "/usr/bin/prlimit", "--stack=2097152"];
    let mut command = lab.leasehold_with_signals(&small, &["run", "k", "--store", &lab.store()]);
    command.args(quotes).args(["--", "true"]).args(vec!["a".repeat(1000); 440]);
    let done = Process::of(&mut command).finish();
    assert!(done.code == Some(126) && done.stderr.contains("ulimit -s"), "{done:?}");
    assert!(!lab.path("locks.db").exists(), "nothing has asked the store");
    assert_eq!(run(&lab, "limit k --rate 1/s --wait=1m -- env TZ=UTC true").code, Some(0));
    assert_eq!(run(&lab, &with_keys(255)).code, Some(0));
}

#[test]
fn a_waiter_hears_that_its_command_is_missing_and_goes_on() {
    let lab = Lab::new();
    let holder = lab.start_holding(&[], "until test -e go; do sleep 0.02; done; ln -s /bin/sh new");
    let mut command = lab.leasehold(&["run", "k", "--", "./new", "-c", "exit 7"]);
    let waiter = Process::of(command.stderr(fs::File::create(lab.path("said")).unwrap()));
    eventually("the warning", || lab.wait_for("said").contains("cannot run ./new").then_some(()));
    fs::write(lab.path("go"), "").unwrap();
    assert_eq!((holder.finish().code, waiter.finish().code), (Some(0), Some(7)));
}

#[test]
fn no_refusal_repeats_escapes_or_much_text() {
    let lab = Lab::new();
    let hostile = format!("\x1b]0;x\x07\u{9b}2J\r\u{202e}{}", "é".repeat(50_000));
    fs::write(lab.path("name.toml"), format!("\"\\u001b[2J{}\" = 1", "a".repeat(100_000))).unwrap();
    for line in [
        "{}",
        "ls --{}",
        "ls a {}",
        "ls --color {}",
        "ls --config {}",
        "ls --config name.toml",
        "run {} -- true",
        "run k {}",
        "run k --ttl {} -- true",
        "run k --demand {} -- true",
        "run k --and k:slots={} -- true",
        "run k --metrics-file /{}/m -- true",
        "run k -- {}",
        "limit k --rate {}",
        "man {}",
        "help {}",
    ] {
        let arguments: Vec<_> = line.split(' ').map(|it| it.replace("{}", &hostile)).collect();
        // Without colours, the program strips some sequences from all that it writes.
        let mut command = lab.leasehold(&["--color=always"]);
        let done = Process::of(command.args(arguments)).finish();
        assert!(done.code.is_some_and(|code| code >= 64), "{line}: {:?}", done.code);
        assert!(done.stderr.len() < 8000, "{line}: {} bytes", done.stderr.len());
        for raw in ["\x1b]", "\x1b[2J", "\x07", "\u{9b}", "\r", "\u{202e}"] {
            assert!(!done.stderr.contains(raw), "{line}: {:?}", done.stderr);
        }
    }
    let key = "a\\\u{9b}2J\u{202e}é";
    let done = lab.run(&["inspect", key, "--json"]);
    assert!(done.json()["key"] == key && !done.stdout.contains(['\u{9b}', '\u{202e}']), "{done:?}");
    let done = run(&lab, "inspect k redis://u:sesame@h");
    assert!(done.code == Some(64) && !done.stderr.contains("sesame"), "{done:?}");
}

#[test]
fn a_command_without_dashes_gets_the_right_usage() {
    let lab = Lab::new();
    for (line, usage) in [
        ("idempotent k ./handle.sh", "idempotent KEY -- ./handle.sh"),
        ("partitions orders --count 2 ./consume.sh", "partitions GROUP -- ./consume.sh"),
        ("fence write f ./produce.sh", "fence write FILE -- ./produce.sh"),
    ] {
        let done = run(&lab, line);
        assert!(done.code == Some(64) && done.stderr.contains(usage), "{done:?}");
    }
}
