//! Files of the embedded store that need care.

use std::process::Command;

use crate::lab::{LEASEHOLD, Lab, Process, take_first_lock};

const PAGE: &str = include_str!("../../stores/sqlite/README.md");

#[test]
fn the_first_lock_of_the_page_is_granted() {
    take_first_lock(PAGE, |url, _| url.to_owned());
}

/// Runs the commands of the section that the error names.
#[test]
fn a_done_job_stays_done_when_a_damaged_file_is_repaired() {
    let lab = Lab::new();
    let shell = |script: &str| {
        let script = format!("leasehold() {{ {LEASEHOLD} \"$@\"; }}\n{script}");
        let done = Process::of(lab.prepare(Command::new("sh").args(["-ec", &script]))).finish();
        assert_eq!(done.code, Some(0), "{done:?}");
    };
    let once = || lab.run(&["once", "job", "--version", "v1", "--", "echo", "runs"]);
    assert_eq!(once().stdout, "runs\n");
    shell("sqlite3 locks.db 'PRAGMA wal_checkpoint(TRUNCATE)'");
    // The second page has the counter.
    let mut bytes = std::fs::read(lab.path("locks.db")).unwrap();
    bytes[1024..2048].fill(0xaa);
    std::fs::write(lab.path("locks.db"), bytes).unwrap();
    let refused = once();
    assert!(refused.code == Some(65) && refused.stderr.contains("A damaged file"), "{refused:?}");

    let (_, section) = PAGE.split_once("# A damaged file").unwrap();
    shell(section.split("```").nth(1).unwrap().strip_prefix("sh").unwrap());
    let done = once();
    assert_eq!((done.code, done.stdout.as_str()), (Some(0), ""), "{done:?}");
}

/// The release 2145e984 made such files, in a directory with the name `~`.
#[test]
fn a_file_below_a_tilde_opens_and_is_never_made() {
    let lab = Lab::new();
    let run = |store: &str| lab.run(&["run", "k", "--store", store, "--", "true"]);
    assert_eq!(run("sqlite:~/locks.db").code, Some(64));
    let missing = run("sqlite:./~/locks.db");
    assert!(missing.code == Some(64) && missing.stderr.contains("does not exist"), "{missing:?}");
    std::fs::create_dir(lab.path("~")).unwrap();
    assert_eq!(run("sqlite:./~/locks.db").code, Some(0));
    assert_eq!(run("sqlite:~/locks.db").code, Some(0));
}
