//! The output and the exit codes of the verbs for scripts and for people.

use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::lab::{Finished, LEASEHOLD, Lab, Process, signal};
use serde_json::{Value, json};

fn acquire(lab: &Lab, options: &[&str]) -> Value {
    let mut arguments = vec!["acquire", "k"];
    arguments.extend(options);
    let done = lab.run(&arguments);
    assert_eq!(done.code, Some(0), "{done:?}");
    assert_eq!(done.stdout.lines().count(), 1);
    done.json()
}

fn names(of: &Value) -> Vec<&str> {
    of.as_object().unwrap().keys().map(String::as_str).collect()
}

#[test]
fn a_grant_is_renewed_checked_and_released_by_other_processes() {
    let lab = Lab::new();
    let grant = acquire(&lab, &["--ttl", "1h", "--note", "nightly"]);
    assert_eq!(names(&grant), ["deadline_unix_ms", "fence", "key", "store", "token", "ttl_ms"]);
    assert_eq!((&grant["key"], &grant["ttl_ms"]), (&json!("k"), &json!(3_600_000)));
    assert_eq!(grant["store"], json!(lab.store()));
    let token = grant["token"].as_str().unwrap();
    let seen = lab.inspect("k");
    assert_eq!(seen["holders"][0]["note"], json!("nightly"));
    assert_eq!(seen["holders"][0]["fence"], grant["fence"]);

    assert_eq!(lab.run(&["run", "k", "--try", "--", "true"]).code, Some(75));
    for (verb, fields) in [
        ("check", vec!["fence", "held", "key", "left_ms"]),
        ("renew", vec!["fence", "held", "key", "left_ms"]),
    ] {
        let done = lab.run(&[verb, "k", "--token", token, "--json"]);
        assert_eq!(done.code, Some(0), "{done:?}");
        let told = done.json();
        assert_eq!((names(&told), &told["held"]), (fields, &json!(true)));
        assert_eq!(told.get("fence").unwrap_or(&grant["fence"]), &grant["fence"]);
        let left = told["left_ms"].as_u64().unwrap();
        assert!((3_000_000..3_600_000).contains(&left), "{left}");
    }
    // Another token has no effect.
    let other = format!("{}{}", &token[..token.len() - 32], "0".repeat(32));
    for verb in ["check", "renew", "release"] {
        assert_eq!(lab.run(&[verb, "k", "--token", &other]).code, Some(97), "{verb}");
    }
    let done = lab.run(&["release", "k", "--token", token, "--json"]);
    assert_eq!(done.code, Some(0), "{done:?}");
    assert_eq!(done.stdout, "{\"key\":\"k\",\"held\":true}\n");
    for verb in ["check", "renew", "release"] {
        let done = lab.run(&[verb, "k", "--token", token]);
        assert_eq!(done.code, Some(97), "{verb}: {done:?}");
        assert!(!done.stderr.contains(token), "{done:?}");
    }
}

#[test]
fn check_and_renew_go_by_the_ttl_of_the_grant() {
    let lab = Lab::new();
    // Each grant has a margin that belongs to its own TTL. With the margin of the other TTL, no
    // time would be left of the first grant, and too much of the second.
    let short = acquire(&lab, &["--ttl", "20s"]);
    let token = short["token"].as_str().unwrap();
    for verb in ["check", "renew"] {
        let mut command = lab.leasehold(&[verb, "k", "--token", token]);
        let done = Process::of(command.env("LEASEHOLD_TTL", "24h")).finish();
        assert_eq!(done.code, Some(0), "{verb}: {done:?}");
    }
    assert_eq!(lab.run(&["release", "k", "--token", token]).code, Some(0));
    let long = acquire(&lab, &["--ttl", "10m"]);
    let done = lab.run(&["check", "k", "--token", long["token"].as_str().unwrap(), "--json"]);
    let told = done.json();
    assert!(told["left_ms"].as_u64().unwrap() <= 540_000, "past the deadline: {told}");
}

/// A job of cron made the second file after the lock was taken. Once, the holder could not renew it
/// any more.
#[test]
fn a_second_default_store_takes_no_lock_from_its_holder() {
    let lab = Lab::new();
    let run = |arguments: &[&str]| {
        Process::of(lab.leasehold(arguments).env_remove("LEASEHOLD_STORE")).finish()
    };
    let grant = run(&["acquire", "k", "--ttl=30s"]);
    assert_eq!(grant.code, Some(0), "{grant:?}");
    let usual = lab.path(".local/state/leasehold");
    std::fs::create_dir_all(&usual).unwrap();
    std::fs::write(usual.join("leasehold.db"), "").unwrap();
    assert_eq!(run(&["acquire", "other", "--ttl=30s"]).code, Some(78));
    let grant = grant.json();
    for verb in ["check", "renew", "release"] {
        let done = run(&[verb, "k", "--token", grant["token"].as_str().unwrap()]);
        assert_eq!(done.code, Some(0), "{verb}: {done:?}");
    }
    // A look does no harm, and somebody who finds nothing learns why.
    let seen = run(&["ls"]);
    assert!(seen.code == Some(0) && seen.stderr.contains("XDG_STATE_HOME"), "{seen:?}");
}

#[test]
fn a_token_comes_from_the_environment_or_stdin() {
    let lab = Lab::new();
    let grant = acquire(&lab, &["--ttl=30s"]);
    let token = grant["token"].as_str().unwrap();
    let mut command = lab.leasehold(&["check", "k"]);
    assert_eq!(Process::of(command.env("LEASEHOLD_TOKEN", token)).finish().code, Some(0));
    let mut command = lab.leasehold(&["release", "k", "--token", "-"]);
    let mut child = command.stdin(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(format!("{token}\n").as_bytes()).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(0));
    // An operator has no token.
    let none = lab.run(&["release", "k"]);
    assert!(none.code == Some(64) && none.stderr.contains("`break` to release it"), "{none:?}");
}

/// Runs a script that finds `leasehold` by its name.
fn shell(lab: &Lab, script: &str) -> Finished {
    let program = Path::new(LEASEHOLD).parent().unwrap();
    let path = format!("{}:{}", program.display(), std::env::var("PATH").unwrap());
    let mut shell = Command::new("sh");
    shell.args(["-c", script]).env("PATH", path).env("USER", "o'neill");
    Process::of(lab.prepare(&mut shell)).finish()
}

/// The script of a recipe.
fn recipe(name: &str) -> String {
    let page = format!("{}/../../docs/recipes/{name}.md", env!("CARGO_MANIFEST_DIR"));
    let page = std::fs::read_to_string(page).unwrap();
    page.split("```sh\n").nth(1).unwrap().split("```").next().unwrap().to_owned()
}

#[test]
fn the_recipe_locks_the_steps_of_a_script() {
    let lab = Lab::new();
    // The shell writes the steps. If this process had a step open, a program that another test
    // starts at that moment could keep it open, and it could not be run.
    let steps = r#"
        echo 'leasehold run deploy --try -- true; test $? -eq 75' > build
        echo 'leasehold check deploy && test "$1" -eq "$LEASEHOLD_FENCE" && touch done' > upload
        chmod +x build upload"#;
    assert_eq!(shell(&lab, steps).code, Some(0));
    let done = shell(&lab, &format!("set -e\n{}", recipe("script")));
    assert!(done.code == Some(0) && lab.path("done").exists(), "{done:?}");
    assert_eq!(lab.run(&["run", "deploy", "--try", "--", "true"]).code, Some(0));
}

#[test]
fn the_recipe_uploads_no_failed_build() {
    let lab = Lab::new();
    let steps = "echo 'exit 3' > build; echo 'touch done' > upload; chmod +x build upload";
    assert_eq!(shell(&lab, steps).code, Some(0));
    let done = shell(&lab, &recipe("script"));
    assert!(done.code == Some(3) && !lab.path("done").exists(), "{done:?}");
}

#[test]
fn a_worker_of_the_queue_succeeds_only_with_all_results() {
    let lab = Lab::new();
    let step = r#"echo 'test "$1" -ne 2 -o -e mended && echo "$1"' > work; chmod +x work"#;
    assert_eq!(shell(&lab, step).code, Some(0));
    let worker = recipe("queue").replace("seq 20", "seq 3");
    assert_eq!(shell(&lab, &worker).code, Some(1));
    assert!(lab.path("result/3").exists() && !lab.path("result/2").exists());
    // The holder of the job dies.
    let done = shell(&lab, &format!("touch mended; leasehold acquire queue/2 --ttl 3s\n{worker}"));
    assert!(done.code == Some(0) && lab.path("result/2").exists(), "{done:?}");
}

/// Once, an operator saw only the id of `acquire`, which had ended.
#[test]
fn the_holder_of_a_grant_names_the_script_that_has_it() {
    let lab = Lab::new();
    let done = shell(&lab, "leasehold acquire k --ttl 30s > grant; leasehold inspect k; echo $$");
    let script = done.stdout.lines().last().unwrap();
    let named = format!(" (acquire for process {script})  for ");
    assert!(done.code == Some(0) && done.stdout.contains(&named), "{done:?}");
}

#[test]
fn the_recipe_releases_the_lock_after_a_signal() {
    let lab = Lab::new();
    let steps = r"
        printf '#!/bin/sh\nkill -TERM $PPID\n' > build
        printf '#!/bin/sh\ntouch done\n' > upload
        chmod +x build upload";
    assert_eq!(shell(&lab, steps).code, Some(0));
    let done = shell(&lab, &recipe("script"));
    assert!(done.code == Some(1) && !lab.path("done").exists(), "{done:?}");
    assert_eq!(lab.run(&["run", "deploy", "--try", "--", "true"]).code, Some(0));
}

#[test]
fn an_eval_without_a_lock_fails() {
    let lab = Lab::new();
    let _holder = lab.start_holding(&[], "sleep 1000");
    for (options, code) in [
        ("--ttl 30s --try", 75),
        ("--try", 64),
        ("--ttl 5", 64),
        ("--nonsense", 64),
        // Once, the script went on beside the holder.
        ("--ttl 30s --try --exit-code-busy 0", 64),
        ("--ttl 30s --wait 1s --exit-code-timeout 0", 64),
    ] {
        let script = format!("eval \"$(leasehold acquire k {options} --shell)\" && touch ran");
        let done = shell(&lab, &script);
        assert!(done.code == Some(code) && !lab.path("ran").exists(), "{done:?}");
    }
    // Once, the script also went on if the program failed before its verb began.
    let limited =
        "eval \"$(prlimit --nofile=7 leasehold acquire k --ttl 30s --shell)\" && touch ran";
    let done = shell(&lab, limited);
    assert!(done.code == Some(70) && !lab.path("ran").exists(), "{done:?}");
}

#[test]
fn a_grant_that_nobody_renews_lapses() {
    let lab = Lab::new();
    let grant = acquire(&lab, &["--ttl", "5s"]);
    // The next command waits until the grant lapses.
    let done = lab.run(&["run", "k", "--", "sh", "-c", "echo $LEASEHOLD_FENCE"]);
    assert_eq!(done.code, Some(0), "{done:?}");
    assert!(done.stdout.trim().parse::<u64>().unwrap() > grant["fence"].as_u64().unwrap());
    let token = grant["token"].as_str().unwrap();
    assert_eq!(lab.run(&["check", "k", "--token", token]).code, Some(97));
}

#[test]
fn inspect_shows_the_holder_and_who_waits_in_order() {
    let lab = Lab::new();
    let free = lab.run(&["inspect", "k"]);
    assert_eq!((free.code, free.stdout), (Some(0), format!("k  free at {}\n", lab.store())));
    let holder = lab.start_holding(&["--note", "evil\x1b[2J"], "sleep 1000");
    let first = lab.start(&["run", "k", "--note", "first", "--", "true"]);
    lab.wait_for_line("k", 1, 1);
    let second = lab.start(&["run", "k", "--note", "second", "--", "true"]);
    lab.wait_for_line("k", 1, 2);

    let seen = lab.inspect("k");
    assert_eq!(names(&seen), ["holders", "key", "store", "waiters"]);
    let party = ["age_ms", "fence", "foreign", "left_ms", "limit", "note", "owner", "units"];
    assert_eq!(names(&seen["holders"][0]), party);
    let owner = seen["holders"][0]["owner"].as_str().unwrap();
    assert!(owner.ends_with(&format!(":{}", holder.id())), "{owner}");
    let notes: Vec<_> = seen["waiters"].as_array().unwrap().iter().map(|it| &it["note"]).collect();
    assert_eq!(notes, ["first", "second"]);

    let human = lab.run(&["inspect", "k"]).stdout;
    assert!(human.contains("(evil\\u{1b}[2J)") && !human.contains('\x1b'), "{human:?}");
    assert!(human.find("1. ").unwrap() < human.find("second").unwrap(), "{human}");
    drop((holder, first, second));
}

#[test]
fn ls_lists_the_keys_with_a_prefix() {
    let lab = Lab::new();
    for key in ["jobs/1", "jobs/\n2", "other"] {
        assert_eq!(lab.run(&["acquire", key, "--ttl=30s"]).code, Some(0));
    }
    assert_eq!(lab.run(&["ls"]).stdout, "jobs/\\n2\njobs/1\nother\n");
    assert_eq!(lab.run(&["ls", "jobs/1"]).stdout, "jobs/1\n");
    let json = lab.run(&["ls", "jobs/", "--json"]).stdout;
    assert_eq!(json, "{\"key\":\"jobs/\\n2\"}\n{\"key\":\"jobs/1\"}\n");
    let long = lab.run(&["ls", "-l", "--json", "other"]).stdout;
    let long: Value = serde_json::from_str(&long).unwrap();
    assert_eq!(long["holders"].as_array().unwrap().len(), 1);
}

/// Once, an operator whose shell did not name the store saw no lock, and no reason for this.
#[test]
fn a_verb_that_finds_nothing_names_the_store() {
    let lab = Lab::new();
    for (arguments, found) in [
        (&["ls"][..], "found no leasehold lock at "),
        (&["ls", "jobs/"], "found no leasehold lock that starts with \"jobs/\" at "),
        (&["jobs"], "found no job at "),
        (&["break", "k"], "\"k\" has no holder at "),
    ] {
        let done = lab.run(arguments);
        assert_eq!((done.code, done.stdout.as_str()), (Some(0), ""), "{done:?}");
        assert_eq!(done.stderr, format!("leasehold: {found}{}\n", lab.store()));
        assert_eq!(lab.run(&[arguments, &["-q"]].concat()).stderr, "");
    }
}

#[test]
fn break_asks_first_and_says_what_it_did() {
    let lab = Lab::new();
    let nobody = lab.run(&["break", "k", "--json", "--yes"]);
    assert_eq!(nobody.stdout, "{\"key\":\"k\",\"broken\":false,\"holders\":[]}\n");
    let grant = acquire(&lab, &["--ttl=30s"]);
    // There is no terminal on which to ask.
    let refused = lab.run(&["break", "k"]);
    assert_eq!(refused.code, Some(64), "{refused:?}");
    assert!(refused.stderr.contains("--yes"), "{refused:?}");
    assert_eq!(lab.inspect("k")["holders"][0]["fence"], grant["fence"]);
    let done = lab.run(&["break", "k", "--yes", "--json"]);
    assert_eq!(done.code, Some(0), "{done:?}");
    let told = done.json();
    assert_eq!((&told["broken"], &told["holders"][0]["fence"]), (&json!(true), &grant["fence"]));
    assert_eq!(lab.run(&["ls"]).stdout, "");
}

#[test]
fn break_with_a_fence_spares_a_later_holder() {
    let lab = Lab::new();
    let fence = acquire(&lab, &["--ttl=30s"])["fence"].to_string();
    let words = ["break", "k", "--yes", "--fence", &fence];
    assert!(lab.run(&words).stderr.contains("broke the hold"));
    let later = acquire(&lab, &["--ttl=30s"]);
    let spared = lab.run(&words);
    assert!(spared.stderr.contains(&format!("with fencing token {fence}")), "{spared:?}");
    assert_eq!(lab.inspect("k")["holders"][0]["fence"], later["fence"]);
}

#[test]
fn watch_tells_what_happens_and_ends_with_a_signal() {
    let lab = Lab::new();
    let mut command = lab.leasehold(&["watch", "k", "--json", "--every", "10ms"]);
    let mut watch = command.spawn().unwrap();
    let mut lines = BufReader::new(watch.stdout.take().unwrap()).lines();
    let mut next = || -> Value { serde_json::from_str(&lines.next().unwrap().unwrap()).unwrap() };
    assert_eq!(next()["event"], "free");
    let holder = lab.start_holding(&["--note", "one"], "sleep 1000");
    let held = next();
    assert_eq!(names(&held), ["at", "event", "fence", "key", "note", "owner"]);
    assert_eq!((&held["event"], &held["note"]), (&json!("held"), &json!("one")));
    let waiter = lab.start(&["run", "k", "--note", "two", "--", "sleep", "1000"]);
    let waits = next();
    assert_eq!((&waits["event"], &waits["note"]), (&json!("waiting"), &json!("two")));
    holder.signal("TERM");
    let (ended, held) = (next(), next());
    assert_eq!((&ended["event"], &ended["note"]), (&json!("ended"), &json!("one")));
    assert_eq!((&held["event"], &held["note"]), (&json!("held"), &json!("two")));
    waiter.signal("TERM");
    assert_eq!(next()["event"], "ended");
    assert_eq!(next()["event"], "free");
    signal(watch.id(), "INT");
    assert_eq!(watch.wait().unwrap().signal(), Some(2));
}

#[test]
fn a_reader_that_goes_away_is_no_error() {
    let lab = Lab::new();
    let script = format!("{LEASEHOLD} man run | head -n 1; echo ${{PIPESTATUS[0]}}");
    let mut command = std::process::Command::new("bash");
    let done = Process::of(lab.prepare(command.args(["-c", &script]))).finish();
    assert!(done.stdout.ends_with("\n0\n") && done.stderr.is_empty(), "{done:?}");

    // If nobody can read the grant, the program releases the lock.
    let mut command = lab.leasehold(&["acquire", "k", "--ttl=30s"]);
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let done = Process::of(command.stdout(writer)).finish();
    assert_eq!(done.code, Some(70), "{done:?}");
    assert_eq!(lab.run(&["ls"]).stdout, "");
}

#[test]
fn completions_and_man_pages_are_made() {
    let lab = Lab::new();
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let done = lab.run(&["completions", shell]);
        assert_eq!(done.code, Some(0), "{done:?}");
        assert!(done.stdout.contains("inspect"), "{shell}");
    }
    let page = lab.run(&["man"]);
    assert!(page.stdout.contains(".TH leasehold 1") && page.stdout.contains("the lock was lost"));
    let dir = lab.path("man");
    assert_eq!(lab.run(&["man", "--dir", dir.to_str().unwrap()]).code, Some(0));
    // Each verb has a page.
    let reference = include_str!("../../../docs/reference.md").lines();
    let verbs: Vec<_> = reference.filter_map(|line| line.strip_prefix("## leasehold ")).collect();
    assert!(verbs.len() > 25, "{verbs:?}");
    for verb in verbs {
        assert!(dir.join(format!("leasehold-{}.1", verb.replace(' ', "-"))).exists(), "{verb}");
    }
    let page = lab.run(&["man", "run"]).stdout;
    assert!(page.contains("LEASEHOLD_FENCE") && page.contains(r"[KEY] \-\- <CMD>"), "{page}");
    // Once, these options had no text there.
    assert!(page.contains("Exit code when the lock was lost"), "{page}");
    let version = concat!("\"leasehold ", env!("CARGO_PKG_VERSION"), "\"");
    assert!(page.contains(version) && page.contains("\n.nh\n"), "{page}");
}

/// Once, the shells offered the flags of leasehold there.
#[test]
fn the_command_behind_the_dashes_is_completed_alone() {
    let lab = Lab::new();
    let completions = |shell| lab.run(&["completions", shell]).stdout;
    std::fs::write(lab.path("completions"), completions("bash")).unwrap();
    let script = r#"
        . ./completions
        complete_last() {
            COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMPREPLY=()
            _leasehold leasehold "${@: -1}" "${@: -2:1}"
            echo "${COMPREPLY[@]}"
        }
        a_command_of_this_test() { :; }
        complete_last leasehold run k --tr
        complete_last leasehold run k -- a_command_of
        complete_last leasehold run k -- ls --a
        _command_offset() { COMPREPLY=("word $1"); }
        complete_last leasehold run k -- ls --a"#;
    let done = Process::of(lab.prepare(Command::new("bash").args(["-c", script]))).finish();
    assert_eq!(done.stdout, "--try\na_command_of_this_test\n\nword 4\n", "{done:?}");
    assert!(completions("zsh").contains("{\n    local at=${words[(i)--]}"));
    assert!(completions("fish").contains("'(__fish_leasehold_command)'"));
}

/// Once, the script looked below the directory of its caller.
#[test]
fn the_script_finds_its_program_in_a_relative_directory() {
    let lab = Lab::new();
    std::fs::create_dir_all(lab.path("copy/tools")).unwrap();
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../leasehold");
    std::fs::copy(script, lab.path("copy/leasehold")).unwrap();
    // Nothing is installed or compiled.
    let functions = "build_packages() { :; }; rust_packages() { :; }; check_compiler() { :; }
        cargo() { install -D /bin/echo \"$CARGO_TARGET_DIR/quick/leasehold\"; }";
    std::fs::write(lab.path("copy/tools/install.sh"), functions).unwrap();
    let mut command = Command::new("bash");
    command.args(["copy/leasehold", "it", "ran"]).env("CARGO_TARGET_DIR", "out");
    let done = Process::of(lab.prepare(&mut command)).finish();
    assert_eq!(done.stdout, "it ran\n", "{done:?}");
}
