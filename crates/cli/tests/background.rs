//! A command's background processes are part of its work, unless they are daemons.

use std::time::{Duration, Instant};

use leasehold_system::{BACKEND, Backend};

use crate::lab::{Finished, Lab, Process, is_running};

fn once(lab: &Lab, script: &str) -> Process {
    lab.start(&["once", "job", "--version=1", "--grace=1s", "--", "bash", "-c", script])
}

fn next_host(lab: &Lab) -> Finished {
    once(lab, "echo ran").finish()
}

#[test]
fn a_slow_filter_finishes_under_the_lock() {
    let filter = "echo dump > >(sleep 2; cat > file)";
    // `timeout` starts a new process group.
    for script in [filter.to_owned(), format!("exec timeout 1h bash -c '{filter}'")] {
        let lab = Lab::new();
        let done = once(&lab, &script).finish();
        assert_eq!((done.code, done.stderr.as_str()), (Some(0), ""), "{script}");
        assert_eq!(std::fs::read_to_string(lab.path("file")).unwrap(), "dump\n");
        assert_eq!(next_host(&lab).stdout, "");
    }
}

#[test]
fn a_daemon_does_not_delay_a_success() {
    if BACKEND != Backend::Linux {
        return;
    }
    let (lab, started) = (Lab::new(), Instant::now());
    let done = once(&lab, "setsid -f sleep 1000; echo dump > >(sleep 1; cat > file)").finish();
    assert!(done.code == Some(0) && done.stderr.contains("stopping sleep"), "{done:?}");
    assert!(started.elapsed() < Duration::from_secs(30), "it waited for the whole timeout");
    assert_eq!(std::fs::read_to_string(lab.path("file")).unwrap(), "dump\n");
}

#[test]
fn work_that_is_killed_after_the_timeout_is_a_failure() {
    let lab = Lab::new();
    let done = once(&lab, "sleep 1000 & echo $!").finish();
    assert!(done.code == Some(70) && done.stderr.contains("may be incomplete"), "{done:?}");
    assert!(!is_running(done.stdout.trim()));
    assert_eq!(next_host(&lab).code, Some(99));
}

#[test]
fn a_signal_during_the_wait_leaves_the_job_undone() {
    let lab = Lab::new();
    let job = once(&lab, "(while kill -0 $$; do sleep 0.01; done; touch alone; sleep 1000) &");
    lab.wait_for("alone");
    job.signal("TERM");
    assert_ne!(job.finish().code, Some(0));
    assert_eq!(next_host(&lab).stdout, "ran\n");
}
