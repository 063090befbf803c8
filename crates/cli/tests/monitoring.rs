//! `jobs --check`, the plugin for Nagios, and pauses.

use crate::lab::{Lab, eventually};

fn run(lab: &Lab, line: &str) -> crate::lab::Finished {
    lab.run(&line.split(' ').collect::<Vec<_>>())
}

/// Expects this exit code of the plugin, and a single line with this beginning.
fn plugin(lab: &Lab, options: &str, code: i32, begins: &str) -> String {
    let done = run(lab, format!("jobs --nagios {options}").trim_end());
    assert!(done.code == Some(code) && done.stdout.starts_with(begins), "{done:?}");
    assert_eq!(done.stdout.lines().count(), 1, "{done:?}");
    done.stdout
}

#[test]
fn a_check_that_finds_no_job_fails() {
    let lab = Lab::new();
    run(&lab, "once report --version v1 -- true");
    assert_eq!(run(&lab, "jobs --check").code, Some(0));
    for line in ["jobs reprot --check -q", "jobs reprot --check --json"] {
        let none = run(&lab, line);
        assert!(none.code == Some(1) && none.stderr.contains("found no job"), "{none:?}");
    }
    assert_eq!(run(&lab, "jobs reprot").code, Some(0));
}

#[test]
fn an_exact_check_ignores_jobs_with_a_longer_key() {
    let lab = Lab::new();
    run(&lab, "once report-mail --version v1 -- true");
    let none = run(&lab, "jobs report --exact --check");
    assert!(none.code == Some(1) && none.stderr.contains("found no job"), "{none:?}");
    plugin(&lab, "report --exact", 3, "JOBS UNKNOWN - found no job");
    run(&lab, "once report --version v1 -- true");
    run(&lab, "once report-mail --version v2 -- false");
    assert_eq!(run(&lab, "jobs report --exact --check").code, Some(0));
    assert_eq!(run(&lab, "jobs --exact").code, Some(64));
}

#[test]
fn a_check_creates_no_store() {
    let lab = Lab::new();
    let url = format!("sqlite:{}", lab.path("typo/locks.db").display());
    for url in [format!("{url}?prefix=a"), url] {
        let done = lab.run(&["jobs", "--check", "--store", &url]);
        assert!(done.code == Some(1) && done.stderr.contains("found no job"), "{done:?}");
        assert!(!lab.path("typo").exists());
    }
}

#[test]
fn a_job_that_has_never_run_is_listed() {
    let lab = Lab::new();
    assert_eq!(run(&lab, "once k --every 80000h --no-later-than 1s -- true").code, Some(99));
    let done = run(&lab, "jobs --check");
    assert!(done.code == Some(1) && done.stdout.contains("has never run"), "{done:?}");
    assert_eq!(run(&lab, "jobs --json").json()["state"], "missed");
    assert_eq!(run(&lab, "once k --every 80000h -- echo ran").stdout, "ran\n");
    assert_eq!(run(&lab, "jobs --check").code, Some(0));
}

#[test]
fn a_killed_job_names_its_signal() {
    let lab = Lab::new();
    lab.run(&["once", "k", "--version", "v1", "--", "sh", "-c", "kill -KILL $$"]);
    assert_eq!(run(&lab, "jobs --json").json()["signal"], 9);
    for line in ["jobs", "history k"] {
        let done = run(&lab, line);
        assert!(done.stdout.contains("killed by signal 9"), "{done:?}");
    }
    run(&lab, "once k --version v2 -- true");
    assert!(run(&lab, "jobs --json").json()["signal"].is_null());
}

#[test]
fn an_incomplete_list_says_so_in_each_form() {
    let lab = Lab::new();
    for key in ["a", "b"] {
        run(&lab, &format!("once {key} --version v1 -- true"));
    }
    crate::history::write_record(&lab, "b", &serde_json::json!({ "leasehold": "job/9" }));
    let text = run(&lab, "jobs -q");
    assert!(text.code == Some(1) && text.stderr.contains("incomplete"), "{text:?}");
    assert_eq!(run(&lab, "jobs --json").json()["list_is_complete"], false);
    assert_eq!(run(&lab, "jobs a --json").json()["list_is_complete"], true);
    plugin(&lab, "", 3, "JOBS UNKNOWN - 1 fine, the list is incomplete");
}

#[test]
fn the_plugin_has_one_line_and_four_exit_codes() {
    let lab = Lab::new();
    plugin(&lab, "", 3, "JOBS UNKNOWN - found no job");
    plugin(&lab, "--nonsense", 3, "JOBS UNKNOWN - bad usage");
    plugin(&lab, "--store nonsense:", 3, "JOBS UNKNOWN - ");
    run(&lab, "once a --version v1 -- true");
    let data = "jobs=1 failed=0 overdue=0 too_long=0 retrying=0 paused=0 fine=1";
    plugin(&lab, "", 0, &format!("JOBS OK - 1 fine | {data}\n"));
    let long = ["once", "long", "--version", "v1", "--too-long-after", "1ms", "--", "sleep", "999"];
    let _long = lab.start(&long);
    eventually("a long run", || (run(&lab, "jobs --check").code == Some(1)).then_some(()));
    plugin(&lab, "", 1, "JOBS WARNING - 1 too_long (long), 1 fine |");
    run(&lab, "once x|\ny --version v1 -- false");
    assert_eq!(plugin(&lab, "", 2, "JOBS CRITICAL - 1 failed (x/").matches('|').count(), 1);
}

#[test]
fn a_paused_job_is_skipped_until_it_is_resumed() {
    let lab = Lab::new();
    assert_eq!(run(&lab, "pause k --reason typo").code, Some(64));
    run(&lab, "once k --version v1 -- false");
    assert_eq!(run(&lab, "pause k --reason old --until 2020-01-01").code, Some(64));
    assert_eq!(run(&lab, "pause k --reason moving --for 2h").code, Some(0));
    let (periodic, version) =
        ("once k --every 1000h -- echo ran", "once k --version v2 -- echo ran");
    for (line, code) in [(periodic, 0), (version, 99)] {
        let skipped = run(&lab, line);
        assert_eq!((skipped.code, skipped.stdout.as_str()), (Some(code), ""), "{skipped:?}");
        assert!(skipped.stderr.contains("paused by") && skipped.stderr.contains("moving"));
    }
    let job = run(&lab, "jobs --check --json");
    assert!(job.code == Some(0) && job.json()["pause"]["until"].is_string(), "{job:?}");
    assert!(run(&lab, "jobs").stdout.contains("moving; failed with exit code 1"));
    assert_eq!(run(&lab, "resume k").code, Some(0));
    assert_eq!(run(&lab, "jobs --check").code, Some(1));
    assert_eq!(run(&lab, version).stdout, "ran\n");
}
