//! Scripts refuse stale writers with `leasehold fence`.

use std::io::{Seek as _, Write as _};
use std::process::Command;

use crate::lab::{Finished, LEASEHOLD, Lab, Process};
use serde_json::json;

/// Runs `leasehold fence write …` with these contents on its standard input.
fn write(lab: &Lab, arguments: &[&str], contents: &str) -> Finished {
    let mut new = tempfile::tempfile().unwrap();
    new.write_all(contents.as_bytes()).unwrap();
    new.rewind().unwrap();
    let mut command = lab.leasehold(&[&["fence", "write"], arguments].concat());
    Process::of(command.stdin(new)).finish()
}

#[test]
fn check_accepts_and_refuses_across_processes() {
    let lab = Lab::new();
    let check = |arguments: &[&str]| lab.run(&[&["fence", "check"], arguments].concat());
    for accepted in ["33", "33", "34"] {
        let done = check(&["jobs/42", "--fence", accepted]);
        assert_eq!((done.code, done.stdout.as_str()), (Some(0), ""), "{done:?}");
    }
    let done = check(&["jobs/42", "--fence", "33"]);
    assert_eq!(done.code, Some(98), "{done:?}");
    assert!(
        done.stderr
            .contains("\"jobs/42\" rejected fencing token 33, because it has already seen 34"),
        "{done:?}"
    );
    assert!(lab.path("state/leasehold/fences.db").exists());
    // Another resource and another file have not seen the fence.
    assert_eq!(check(&["jobs/43", "--fence", "1"]).code, Some(0));
    assert_eq!(check(&["jobs/42", "--fence", "1", "--fences", "other.db"]).code, Some(0));

    for (fence, accepted, code) in [(35, true, 0), (34, false, 98)] {
        let done = check(&["jobs/42", "--json", "--fence", &fence.to_string()]);
        assert_eq!((done.code, done.stderr.as_str()), (Some(code), ""), "{done:?}");
        let told = done.json();
        let expected = json!({
            "resource": "jobs/42", "accepted": accepted, "fence": fence, "greatest": 35,
        });
        assert_eq!(told, expected);
    }
}

/// The rest of the new contents kept a full disk full.
#[test]
fn a_write_that_fails_leaves_nothing_beside_the_file() {
    let lab = Lab::new();
    std::fs::write(lab.path("new"), [0_u8; 4096]).unwrap();
    // A limit for the size of files ends a write as a full disk does.
    let limited = ["--ignore-signal=XFSZ", "prlimit", "--fsize=512"];
    let arguments = ["fence", "write", "f", "--fence", "5"];
    let mut command = lab.leasehold_with_signals(&limited, &arguments);
    let new = std::fs::File::open(lab.path("new")).unwrap();
    let done = Process::of(command.stdin(new)).finish();
    assert_eq!(done.code, Some(69), "{done:?}");
    assert!(!lab.path("f").exists() && !lab.path("f.fence.data").exists());
}

#[test]
fn a_file_that_was_checked_refuses_an_older_writer() {
    let lab = Lab::new();
    let check = |fence| lab.run(&["fence", "check", "f", "--file", "--fence", fence]).code;
    assert_eq!(check("34"), Some(0));
    assert_eq!(write(&lab, &["f", "--fence", "33"], "stale").code, Some(98));
    assert!(!lab.path("f").exists());
    assert_eq!(write(&lab, &["f", "--fence", "35"], "new").code, Some(0));
    assert_eq!(check("34"), Some(98));
}

#[test]
fn the_fence_comes_from_run() {
    let lab = Lab::new();
    let script = format!("{LEASEHOLD} fence check r && echo mine | {LEASEHOLD} fence write f");
    let done = lab.run(&["run", "k", "--", "sh", "-c", &script]);
    assert_eq!(done.code, Some(0), "{done:?}");
    assert_eq!(std::fs::read_to_string(lab.path("f")).unwrap(), "mine\n");
    let check = |fence: &str| {
        let mut command = lab.leasehold(&["fence", "check", "r"]);
        Process::of(command.env("LEASEHOLD_FENCE", fence)).finish()
    };
    assert_eq!(check("1").code, Some(98));
    assert_eq!(check("soon").code, Some(78));
    assert_eq!(check("9223372036854775808").code, Some(64), "larger than 2^63 - 1");
    // The flag takes precedence over the variable.
    let mut said = lab.leasehold(&["fence", "check", "r", "--fence", "1"]);
    let said = Process::of(said.env("LEASEHOLD_FENCE", "9223372036854775807")).finish();
    assert_eq!(said.code, Some(98));
    assert_eq!(lab.run(&["fence", "check", "r"]).code, Some(64));
    assert_eq!(lab.run(&["fence", "check", "r", "--fence", "-1"]).code, Some(64));
    assert_eq!(lab.run(&["fence", "check", "", "--fence", "1"]).code, Some(64));
    assert_eq!(lab.run(&["fence"]).code, Some(64));
}

#[test]
fn what_cannot_be_kept_is_no_permission() {
    let lab = Lab::new();
    std::fs::write(lab.path("other.db"), "no database at all".repeat(99)).unwrap();
    let done = lab.run(&["fence", "check", "r", "--fence", "1", "--fences", "other.db"]);
    assert_eq!(done.code, Some(65), "{done:?}");
    assert!(done.stderr.contains("other.db"), "{done:?}");
    std::fs::write(lab.path("f.fence"), "garbled").unwrap();
    let done = write(&lab, &["f", "--fence", "1", "--json"], "x");
    assert_eq!((done.code, done.stdout.as_str()), (Some(65), ""), "{done:?}");
    assert!(done.stderr.contains("f.fence") && !lab.path("f").exists(), "{done:?}");
    let nowhere = write(&lab, &["no/such/directory", "--fence", "1"], "x");
    assert!(nowhere.code == Some(64) && nowhere.stderr.contains(".fence.lock"), "{nowhere:?}");
}

#[test]
fn a_newer_fence_file_is_told_from_a_damaged_one() {
    let lab = Lab::new();
    for (kept, says) in [("leasehold-fence/2 34\n", "Upgrade leasehold"), ("3", "is corrupt")] {
        std::fs::write(lab.path("f.fence"), kept).unwrap();
        let done = write(&lab, &["f", "--fence", "35"], "x");
        assert!(done.code == Some(65) && done.stderr.contains(says), "{done:?}");
    }
    // This is the cure that the error gives.
    let done = lab.run(&["run", "k", "--", "sh", "-c", "echo $LEASEHOLD_FENCE > f.fence"]);
    assert_eq!(done.code, Some(0), "{done:?}");
    let stale = write(&lab, &["f", "--fence", "35", "--json"], "x");
    assert_eq!((stale.code, &stale.json()["fence"]), (Some(98), &json!(35)), "{stale:?}");
    let greatest = stale.json()["greatest"].to_string();
    assert_eq!(write(&lab, &["f", "--fence", &greatest], "x").code, Some(0));
}

/// The command left the process group, so `run` cannot reach it. It is paused past the lease.
#[test]
fn a_write_that_comes_after_the_next_holders_is_refused() {
    let lab = Lab::new();
    let script = |text: &str| {
        format!(
            "echo \"$LEASEHOLD_FENCE\" > fence && {LEASEHOLD} fence check jobs/42 && \
             echo {text} | {LEASEHOLD} fence write report"
        )
    };
    let first = lab.run(&["run", "k", "--", "sh", "-c", &script("first")]);
    assert_eq!(first.code, Some(0), "{first:?}");
    // The fence is in the hands of a process that `run` cannot end.
    let stale = std::fs::read_to_string(lab.path("fence")).unwrap();
    let second = lab.run(&["run", "k", "--", "sh", "-c", &script("second")]);
    assert_eq!(second.code, Some(0), "{second:?}");

    for late in [["fence", "check", "jobs/42"], ["fence", "write", "report"]] {
        let text = std::fs::File::open(lab.path("fence")).unwrap();
        let mut command = lab.leasehold(&late);
        let done = Process::of(command.env("LEASEHOLD_FENCE", stale.trim()).stdin(text));
        let done = done.finish();
        assert_eq!(done.code, Some(98), "{late:?}: {done:?}");
    }
    assert_eq!(std::fs::read_to_string(lab.path("report")).unwrap(), "second\n");
}

#[test]
fn the_printed_texts_are_those_of_the_library() {
    let lab = Lab::new();
    let print = |arguments: &[&str]| {
        let done = lab.run(&[&["fence"], arguments].concat());
        assert_eq!((done.code, done.stderr.as_str()), (Some(0), ""), "{done:?}");
        done.stdout
    };
    let sql = print(&["sql"]);
    assert!(sql.contains("FUNCTION \"public\".leasehold_fence(resource text, token bigint)"));
    assert!(!sql.contains("CREATE OR REPLACE TRIGGER"));
    let sql =
        print(&["sql", "--schema", "app", "--table", "jobs", "--key", "id", "--column", "fence"]);
    assert!(
        sql.contains("EXECUTE FUNCTION \"app\".leasehold_fence_write('jobs', 'id', 'fence')"),
        "{sql}"
    );
    let table = ["--table", "jobs", "--key", "id", "--column", "fence"];
    let sql = print(&[&["sql", "--dialect", "sqlite"], &table[..]].concat());
    assert!(sql.contains("'jobs/' || NEW.\"id\", NEW.\"fence\""), "{sql}");
    assert!(print(&["redis"]).ends_with("return write(KEYS, ARGV)\n"));
    assert!(print(&["redis", "--function"]).starts_with("#!lua name=leasehold_fence\n"));
    for bad in [
        &["sql", "--dialect", "sqlite", "--table", "jobs"][..],
        &["sql", "--dialect", "oracle"],
        &["sql", "--key", "id"],
        &["sql", "--table", "a\nb"],
    ] {
        assert_eq!(lab.run(&[&["fence"], bad].concat()).code, Some(64), "{bad:?}");
    }
}

#[test]
fn many_writers_at_once_leave_the_greatest() {
    let lab = Lab::new();
    let script = format!(
        "for n in $(seq 40 -1 1); do
            echo $n | {LEASEHOLD} fence write report --fence $n 2>/dev/null &
            {LEASEHOLD} fence check r --fence $n 2>>checks &
        done; wait"
    );
    let mut command = Command::new("sh");
    let done = Process::of(lab.prepare(command.args(["-c", &script]))).finish();
    assert_eq!(done.code, Some(0));
    assert_eq!(std::fs::read_to_string(lab.path("report")).unwrap(), "40\n");
    let refused = std::fs::read_to_string(lab.path("checks")).unwrap();
    assert!(refused.lines().all(|line| line.contains("it has already seen")), "{refused}");
    assert_eq!(lab.run(&["fence", "check", "r", "--fence", "39"]).code, Some(98));
    assert_eq!(lab.run(&["fence", "check", "r", "--fence", "40"]).code, Some(0));
}

#[test]
fn the_tables_of_transactions_fit_beside_the_other_sql() {
    let lab = Lab::new();
    let print = |more: &[&str]| lab.run(&[&["fence", "sql", "--dialect=sqlite"], more].concat());
    let (tables, view) = (print(&["--transactions"]).stdout, print(&[]).stdout);
    let script = format!(
        " {tables}{view}{tables} INSERT INTO leasehold_fence VALUES ('a', 7); \
         SELECT fence, (SELECT count(*) FROM leasehold_idempotency_keys) FROM leasehold_fences"
    );
    let ran = Command::new("sqlite3").args(["-bail", ":memory:", &script]).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&ran.stdout).trim(), "7|0", "{ran:?}");
}

#[test]
fn a_failed_producer_does_not_replace_the_file() {
    let lab = Lab::new();
    for (script, code, contents) in [
        ("true | $W", 0, ""),
        ("$W -- echo good", 0, "good\n"),
        ("false | $W", 65, "good\n"),
        ("$W -- sh -c 'echo half; exit 3'", 3, "good\n"),
        ("$W -- sh -c 'echo half; kill -KILL $$'", 70, "good\n"),
        ("$W -- no-such-program", 127, "good\n"),
        ("$W -- true", 0, ""),
        ("echo piped | $W", 0, "piped\n"),
        ("$W < /dev/null", 0, ""),
    ] {
        let mut shell = Command::new("sh");
        shell.args(["-c", script]).env("W", format!("{LEASEHOLD} fence write f --fence 1"));
        let done = Process::of(lab.prepare(&mut shell)).finish();
        let written = std::fs::read_to_string(lab.path("f")).unwrap();
        assert_eq!((done.code, written.as_str()), (Some(code), contents), "{script}: {done:?}");
    }
}
