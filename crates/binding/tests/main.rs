//! The program `leasehold-pipe`. The tests of `leasehold pipe` cover the protocol.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};

const PROGRAM: &str = env!("CARGO_BIN_EXE_leasehold-pipe");

/// Starts `command` with no setting but this default store.
fn start(mut command: Command, home: &Path, store: &str) -> Child {
    command.arg("pipe").env_clear().env("HOME", home).env("LEASEHOLD_STORE", store);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap()
}

/// Returns the next line of the child, which is the answer unless the child logs something.
fn ask(child: &mut Child, request: &Value) -> Value {
    writeln!(child.stdin.as_mut().unwrap(), "{request}").unwrap();
    let mut line = String::new();
    BufReader::with_capacity(1, child.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
    serde_json::from_str(&line).unwrap()
}

fn open(child: &mut Child) -> Value {
    ask(child, &json!({ "id": 1, "op": "open", "protocol": 1 }))
}

fn try_lock(child: &mut Child) -> Value {
    let request = json!({ "id": 2, "op": "acquire", "key": "k", "wait_ms": 0 });
    ask(child, &request)
}

fn file_in(home: &Path) -> String {
    format!("sqlite:{}", home.join("locks.db").display())
}

#[test]
fn a_lock_outlasts_term_and_ends_with_the_input() {
    let home = tempfile::tempdir().unwrap();
    let [mut first, mut second] = [(); 2].map(|()| {
        let mut child = start(Command::new(PROGRAM), home.path(), &file_in(home.path()));
        assert_eq!(open(&mut child)["value"]["protocol"], 1);
        child
    });
    let fence = try_lock(&mut first)["value"]["holds"][0]["fence"].as_u64().unwrap();
    let term = format!("kill -TERM {}", first.id());
    assert!(Command::new("sh").args(["-c", &term]).status().unwrap().success());
    assert_eq!(try_lock(&mut second)["problem"]["type"], "/problems#held");

    assert_eq!(first.wait().unwrap().code(), Some(0));
    assert!(try_lock(&mut second)["value"]["holds"][0]["fence"].as_u64().unwrap() > fence);
    assert_eq!(second.wait().unwrap().code(), Some(0));
}

#[test]
fn memory_is_refused_as_the_default_store() {
    let home = tempfile::tempdir().unwrap();
    let mut child = start(Command::new(PROGRAM), home.path(), "memory:");
    let answer = open(&mut child);
    assert!(
        answer["problem"]["detail"].as_str().unwrap().contains("would not block any other process"),
        "{answer}"
    );
    child.wait().unwrap();
}

#[test]
fn another_subcommand_names_the_whole_program() {
    let ended = Command::new(PROGRAM).args(["run", "k", "--", "true"]).output().unwrap();
    assert_eq!(ended.status.code(), Some(64));
    assert!(
        String::from_utf8_lossy(&ended.stderr)
            .contains("For all other subcommands, use `leasehold`")
    );
}

#[test]
#[ignore = "needs root"]
fn sqlite_without_proc_is_refused_and_not_retried() {
    let home = tempfile::tempdir().unwrap();
    let mut hidden = Command::new("unshare");
    hidden.args(["--mount", "sh", "-c", r#"mount -t tmpfs none /proc && exec "$@""#, "-", PROGRAM]);
    let mut child = start(hidden, home.path(), &file_in(home.path()));
    open(&mut child);
    let answer = ask(&mut child, &json!({ "id": 2, "op": "acquire", "key": "k" }));
    assert_eq!(answer["problem"]["type"], "/problems#unsupported", "{answer}");
    assert!(answer["problem"]["detail"].as_str().unwrap().contains("Mount /proc"), "{answer}");
    child.wait().unwrap();
}

#[test]
fn a_client_without_a_url_needs_a_configured_store() {
    let home = tempfile::tempdir().unwrap();
    let mut command = Command::new(PROGRAM);
    command.arg("pipe").env_clear().env("HOME", home.path());
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let answer = open(&mut child);
    assert!(answer["problem"]["detail"].as_str().unwrap().contains("needs a store"), "{answer}");
    child.wait().unwrap();
}
