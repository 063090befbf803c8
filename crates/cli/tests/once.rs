//! `leasehold once` and `leasehold jobs`.

use crate::lab::{BRIEF, LONG_PERIOD, Lab, Process, SHORT_LEASE, children_of, eventually};
use serde_json::Value;

fn once<'a>(flags: &[&'a str], script: &'a str) -> Vec<&'a str> {
    [&["once", "job"], flags, &["--", "sh", "-c", script]].concat()
}

/// Starts a runner, and waits until its command has made the file `began`.
fn begin(lab: &Lab, arguments: &[&str]) -> Process {
    lab.until_new("began", || lab.start(arguments)).0
}

fn lines(lab: &Lab, file: &str) -> usize {
    std::fs::read_to_string(lab.path(file)).map_or(0, |text| text.lines().count())
}

#[test]
fn of_many_hosts_one_runs_it_and_the_others_say_who_did() {
    let lab = Lab::new();
    let arguments = once(&["--version", "v1", "--wait"], "echo ran >> log; sleep 0.2");
    let hosts: Vec<_> = (0..10).map(|_| lab.start(&arguments)).collect();
    for host in hosts {
        let done = host.finish();
        assert_eq!(done.code, Some(0), "{done:?}");
    }
    assert_eq!(lines(&lab, "log"), 1);
    let late = lab.run(&arguments);
    assert!(late.code == Some(0) && late.stderr.contains("is already done"), "{late:?}");
    // Another version is another run. The first version is not run again after it.
    assert_eq!(lab.run(&once(&["--version", "v2"], "echo ran >> log")).code, Some(0));
    let old = lab.run(&arguments);
    assert!(
        old.code == Some(0) && old.stderr.contains("another version has started since"),
        "{old:?}"
    );
    assert_eq!(lines(&lab, "log"), 2);
}

#[test]
fn while_it_is_run_others_are_told_so() {
    let lab = Lab::new();
    let script = "touch began; while ! test -e go; do sleep 0.02; done";
    assert_eq!(lab.run(&once(&["--version", "v1"], "true")).code, Some(0));
    let first = begin(&lab, &once(&["--every", LONG_PERIOD], script));
    let done = lab.run(&once(&["--version", "v1"], "echo ran >> log"));
    assert_eq!(done.code, Some(0), "that it was done needs no lock: {done:?}");
    let busy = lab.run(&once(&["--every", LONG_PERIOD], "echo ran >> log"));
    assert_eq!(busy.code, Some(75), "{busy:?}");
    let late = lab.run(&once(&["--every", LONG_PERIOD, BRIEF], "echo ran >> log"));
    assert_eq!(late.code, Some(124), "{late:?}");
    for (flag, wait) in [("--exit-code-busy=0", "--wait=0s"), ("--exit-code-timeout=0", BRIEF)] {
        let idle = lab.run(&once(&["--every", LONG_PERIOD, flag, wait], "echo ran >> log"));
        assert!(idle.code == Some(0) && !idle.stderr.contains("error"), "{idle:?}");
    }
    let listed = job(&lab);
    assert_eq!((&listed["key"], &listed["ok"]), (&"job".into(), &Value::Null), "{listed}");
    std::fs::write(lab.path("go"), "").unwrap();
    assert_eq!(first.finish().code, Some(0));
    assert_eq!(lines(&lab, "log"), 0);
}

/// Only the variable `LEASEHOLD_NOTE` could give a note to the runner of a job.
#[test]
fn the_runner_of_a_job_can_have_a_note() {
    let lab = Lab::new();
    let flags = ["--version", "v1", "--note", "nightly"];
    let _runner = begin(&lab, &once(&flags, "touch began; sleep 1000"));
    assert_eq!(lab.inspect("job")["holders"][0]["note"], "nightly");
}

#[test]
fn a_job_that_kills_its_runners_does_not_go_on_for_ever() {
    let lab = Lab::new();
    let deadly = once(&["--version", "v1", "--wait"], "echo ran >> log; touch began; sleep 60");
    for _ in 0..4 {
        let runner = begin(&lab, &deadly);
        runner.signal("KILL");
        runner.finish();
    }
    let told = lab.run(&deadly);
    assert!(told.code == Some(99) && told.stderr.contains("its last runs crashed"), "{told:?}");
    assert!(told.stderr.contains("--retry-failed 1 to run it again"), "{told:?}");
    assert_eq!(lines(&lab, "log"), 4);
    let allowed = once(&["--version", "v1", "--retry-failed", "1"], "true");
    assert_eq!(lab.run(&allowed).code, Some(0));
}

#[test]
fn a_failure_is_told_and_tried_again_as_often_as_wanted() {
    let lab = Lab::new();
    let failing = "echo ran >> log; exit 3";
    assert_eq!(lab.run(&once(&["--version", "v1"], failing)).code, Some(3), "its own code");
    let told = lab.run(&once(&["--version", "v1"], failing));
    assert!(told.code == Some(99) && told.stderr.contains("exit code 3"), "{told:?}");
    assert!(told.stderr.contains("--retry-failed 1 to run it again"), "{told:?}");
    assert_eq!(lines(&lab, "log"), 1);
    let again = once(&["--version", "v1", "--retry-failed", "1"], failing);
    assert_eq!(lab.run(&again).code, Some(3));
    let told = lab.run(&again);
    assert!(told.code == Some(99) && told.stderr.contains("--retry-failed 2 to run"), "{told:?}");
    assert_eq!(lines(&lab, "log"), 2);
    let listed = job(&lab);
    assert!(listed["ok"] == false && listed["code"] == 3 && listed["failures"] == 2, "{listed}");
    let shown = lab.run(&["jobs"]).stdout;
    assert!(shown.contains("job  failed with exit code 3"), "{shown}");
    assert_eq!(lab.run(&["jobs", "other"]).stdout, "");
}

#[test]
fn a_failed_version_is_not_run_after_a_later_one() {
    let lab = Lab::new();
    assert_eq!(lab.run(&once(&["--version", "v41"], "exit 3")).code, Some(3));
    assert_eq!(lab.run(&once(&["--version", "v42"], "true")).code, Some(0));
    let told = lab.run(&once(&["--version", "v41"], "echo ran >> log"));
    assert!(told.code == Some(99) && told.stderr.contains("after v42"), "{told:?}");
    assert_eq!(lines(&lab, "log"), 0);
    let allowed = once(&["--version", "v41", "--retry-failed", "1"], "echo ran >> log");
    assert_eq!((lab.run(&allowed).code, lines(&lab, "log")), (Some(0), 1));
}

#[test]
fn who_waits_for_one_that_fails_is_told_or_tries_again() {
    let lab = Lab::new();
    let script = "echo ran >> log; touch began; while ! test -e go; do sleep 0.02; done; exit 3";
    for (version, retries, runs) in [("v1", "0", 1), ("v2", "1", 2)] {
        let flags = ["--version", version, "--retry-failed", retries, "--wait"];
        for file in ["log", "go"] {
            let _ = std::fs::remove_file(lab.path(file));
        }
        let first = begin(&lab, &once(&flags, script));
        let waiting = [(); 2].map(|()| lab.start_queued(&once(&flags, script)));
        lab.wait_for_line("job", 1, 2);
        std::fs::write(lab.path("go"), "").unwrap();
        let [second, third] = waiting;
        let mut ended = [first, second, third].map(|host| host.finish().code.unwrap());
        ended.sort_unstable();
        // The host of the last run exits with the command's own code. So does the first host, if it
        // looks only after another host has taken the second try.
        let is_right = ended == [3, 99, 99] || (runs == 2 && ended == [3, 3, 99]);
        assert!(is_right && lines(&lab, "log") == runs, "{version}: {ended:?}");
    }
}

#[test]
fn a_killed_command_has_failed_a_command_that_never_ran_has_not() {
    let lab = Lab::new();
    let killed = lab.run(&once(&["--version", "v1"], "kill -KILL $$"));
    assert_eq!(killed.code, Some(137), "{killed:?}");
    let listed = job(&lab);
    assert_eq!((&listed["ok"], &listed["code"]), (&false.into(), &Value::Null), "{listed}");
    assert!(lab.run(&["jobs"]).stdout.contains("job  failed after"));
    let told = lab.run(&once(&["--version", "v1"], "touch ran"));
    assert!(told.code == Some(99) && !told.stderr.contains("exit code"), "{told:?}");
    let missing = lab.run(&["once", "job", "--version", "v2", "--", "./nowhere"]);
    assert_eq!(missing.code, Some(127), "{missing:?}");
    for words in [&["jobs"][..], &["history", "job"], &["history"]] {
        let listed = lab.run(words);
        assert!(listed.stdout.contains("could not start (exit code 127)"), "{words:?}: {listed:?}");
    }
    assert!(!lab.path("ran").exists());
    assert_eq!(lab.run(&once(&["--version", "v2"], "touch ran")).code, Some(0));
    assert!(lab.path("ran").exists(), "another host has it");
}

#[test]
fn a_command_that_was_interrupted_is_tried_by_the_next() {
    let lab = Lab::new();
    for (version, script, ended) in [
        ("killed", "touch began; sleep 60", (None, Some(15))),
        (
            "cut off",
            "trap 'exit 0' TERM; touch began; while :; do sleep 0.02; done",
            (None, Some(15)),
        ),
        (
            "gave up",
            "trap 'exit 3' TERM; touch began; while :; do sleep 0.02; done",
            (Some(3), None),
        ),
    ] {
        let first = begin(&lab, &once(&["--version", version], script));
        first.signal("TERM");
        let done = first.finish();
        assert_eq!((done.code, done.signal()), ended, "{version}");
        let next = lab.run(&once(&["--version", version], "echo ran >> log"));
        assert_eq!(next.code, Some(0), "{version}: {next:?}");
    }
    assert_eq!(lines(&lab, "log"), 3);
}

/// systemd signals all processes of a service at once. The command often ended first, and no other
/// host ran the job.
#[test]
fn a_command_that_was_told_to_end_has_not_failed() {
    let lab = Lab::new();
    for (signal, code) in [("TERM", 143), ("INT", 130), ("HUP", 129), ("QUIT", 131)] {
        let script = format!("kill -{signal} $$; sleep 60");
        let first = lab.run(&once(&["--version", signal], &script));
        assert_eq!((first.code, &job(&lab)["state"]), (Some(code), &"interrupted".into()));
        assert_eq!(lab.run(&once(&["--version", signal], "echo ran >> log")).code, Some(0));
    }
    assert_eq!(lab.run(&once(&["--version", "jvm"], "exit 143")).code, Some(143));
    assert_eq!((&job(&lab)["state"], lines(&lab, "log")), (&"interrupted".into(), 4));
}

#[test]
fn a_job_that_loses_its_lock_ends_with_97_and_is_tried_again() {
    let lab = Lab::new();
    let first = begin(&lab, &once(&["--version", "v1"], "echo a >> log; touch began; sleep 60"));
    let broken = lab.run(&["break", "job", "--yes"]);
    assert_eq!(broken.code, Some(0), "{broken:?}");
    let done = first.finish();
    assert_eq!(done.code, Some(97), "{done:?}");
    let listed = job(&lab);
    assert_eq!((&listed["ok"], &listed["failures"]), (&Value::Null, &0.into()), "{listed}");
    let next = lab.run(&once(&["--version", "v1"], "echo b >> log"));
    assert_eq!((next.code, lines(&lab, "log")), (Some(0), 2), "{next:?}");
}

#[test]
fn a_command_that_hangs_does_not_hang_on_every_host() {
    let lab = Lab::new();
    let flags = ["--version", "v1", "--max-hold", "8s", "--grace", "4s", "--wait"];
    let hosts = [(); 3].map(|()| lab.start(&once(&flags, "echo ran >> log; sleep 60")));
    let mut ended = hosts.map(|host| host.finish().code.unwrap());
    ended.sort_unstable();
    assert_eq!((ended, lines(&lab, "log")), ([97, 99, 99], 1));
    assert_eq!(job(&lab)["state"], "failed");
}

#[test]
fn two_runs_do_not_begin_closer_than_they_may() {
    let lab = Lab::new();
    let flags = ["--every", "1s", "--at-least", "1h"];
    assert_eq!(lab.run(&once(&flags, "echo ran >> log")).code, Some(0));
    // The next run is asked for in this second or in a later one.
    let mut said = String::new();
    eventually("another second", || {
        let again = lab.run(&once(&flags, "echo ran >> log"));
        assert_eq!(again.code, Some(0), "{again:?}");
        said = again.stderr;
        said.contains("too recently").then_some(())
    });
    assert_eq!(lines(&lab, "log"), 1, "{said}");
    for huge in ["106751991167300d", "2000000000000h"] {
        let huge = ["--every", "1s", "--at-least", huge];
        let done = lab.run(&once(&huge, "echo ran >> log"));
        assert!(matches!(done.code, Some(0 | 64)) && lines(&lab, "log") == 1, "{done:?}");
    }
}

/// An hourly crontab asks only in the next period. So the host that failed has to try again itself.
#[test]
fn a_host_repeats_its_failed_run_whatever_at_least_says() {
    let lab = Lab::new();
    let flags = ["--version", "v1", "--retry-failed", "2", "--at-least", "1h"];
    let done = lab.run(&once(&flags, "echo ran >> log; test $(wc -l < log) = 3"));
    assert_eq!((done.code, lines(&lab, "log")), (Some(0), 3), "{done:?}");
    assert_eq!(done.stderr.matches("will be retried").count(), 2, "{done:?}");
    let flags = ["--version", "v2", "--retry-failed", "1"];
    let done = lab.run(&once(&flags, "echo ran >> log; exit 3"));
    assert_eq!((done.code, lines(&lab, "log")), (Some(3), 5), "{done:?}");
}

/// A retry must not run the next period instead of the one that failed.
#[test]
fn a_command_that_fails_in_each_period_is_not_repeated_for_ever() {
    let lab = Lab::new();
    let flags = ["--every", "1s", "--retry-failed", "1"];
    let done = lab.run(&once(&flags, "echo ran >> log; sleep 1; test $(wc -l < log) = 4"));
    assert_eq!((done.code, lines(&lab, "log")), (Some(1), 1), "{done:?}");
}

#[test]
fn a_signal_ends_the_pause_before_the_next_try() {
    let lab = Lab::new();
    let flags = ["--version", "v1", "--retry-failed", "9"];
    let host = lab.start(&once(&flags, "echo ran >> log; exit 3"));
    // The pause after the third failure has four seconds. All nine pauses have three minutes.
    eventually("the third failure", || (job(&lab)["failures"].as_u64() >= Some(3)).then_some(()));
    host.signal("TERM");
    let runs = lines(&lab, "log");
    host.finish();
    assert_eq!(lines(&lab, "log"), runs);
}

#[test]
fn a_job_that_outlasts_its_first_lease_still_runs_once() {
    let lab = Lab::new();
    let flags = [&SHORT_LEASE[..], &["--version", "v1", "--wait"]].concat();
    let slow = once(&flags, "echo ran >> log; sleep 7");
    let hosts: Vec<_> = (0..3).map(|_| lab.start(&slow)).collect();
    for host in hosts {
        assert_eq!(host.finish().code, Some(0));
    }
    assert_eq!(lines(&lab, "log"), 1);
}

#[test]
fn a_cron_job_is_run_at_its_time_or_caught_up() {
    let lab = Lab::new();
    // The job's time is the first of January. That is long ago, except for five minutes a year.
    let yearly = ["--cron", "0 0 1 1 *", "--tz", "Europe/Berlin"];
    let skipped = lab.run(&once(&yearly, "echo ran >> log"));
    let ran = usize::from(skipped.code == Some(0));
    assert!([Some(0), Some(99)].contains(&skipped.code) && lines(&lab, "log") == ran);
    // The present time cannot be near both the first of January and the first of July.
    let half = ["--cron", "0 0 1 7 *", "--tz", "Europe/Berlin"];
    let other = lab.run(&[&["once", "other"], &half[..], &["--", "touch", "ran"]].concat());
    assert_eq!(other.code == Some(0), lab.path("ran").exists(), "{other:?}");
    // A wrong time zone or clock would keep the job from ever running. So this is told even with
    // -q.
    let missed = [&skipped, &other].into_iter().find(|done| done.code == Some(99));
    let missed = &missed.expect("one of them").stderr;
    for advice in ["--catch-up", "--tz", "`leasehold doctor`"] {
        assert!(missed.contains(advice), "{missed}");
    }
    let caught_up = lab.run(&once(&[&yearly[..], &["--catch-up"]].concat(), "echo ran >> log"));
    assert_eq!((caught_up.code, lines(&lab, "log")), (Some(0), 1), "{caught_up:?}");
    let listed = job(&lab);
    assert!(listed["next"].as_str().unwrap().contains("-12-31T23:00:00Z"), "{listed}");
}

#[test]
fn a_schedule_that_is_none_is_bad_usage() {
    let lab = Lab::new();
    for flags in [
        &[][..],
        &["--every", "1h", "--version", "v1"],
        &["--every", "1ms"],
        &["--version", ""],
        &["--cron", "61 * * * *"],
        &["--cron", "* * * * *", "--tz", "Nowhere/At"],
        &["--every", "1h", "--tz", "UTC"],
    ] {
        let done = lab.run(&once(flags, "touch ran"));
        assert_eq!(done.code, Some(64), "{flags:?}: {done:?}");
        assert!(!done.stderr.is_empty() && !lab.path("ran").exists(), "{flags:?}");
    }
    let memory =
        lab.run(&["once", "k", "--every", "1h", "--store", "redlock://a,b,c", "--", "true"]);
    assert!(
        memory.code == Some(64) && memory.stderr.contains("does not keep records"),
        "{memory:?}"
    );
}

#[test]
fn what_an_operator_forgets_is_run_again() {
    let lab = Lab::new();
    let arguments = once(&["--version", "v1"], "echo ran >> log");
    assert_eq!(lab.run(&arguments).code, Some(0));
    assert_eq!(lab.run(&arguments).code, Some(0));
    assert_eq!(lines(&lab, "log"), 1);
    let forgot = lab.run(&["forget", "job"]);
    assert!(
        forgot.code == Some(0) && forgot.stderr.contains("deleted the stored state"),
        "{forgot:?}"
    );
    assert_eq!(lab.run(&["jobs"]).stdout, "");
    assert_eq!(lab.run(&arguments).code, Some(0));
    assert_eq!(lines(&lab, "log"), 2);
    let nothing = lab.run(&["forget", "other"]);
    assert!(nothing.code == Some(0) && nothing.stderr.contains("no stored state"), "{nothing:?}");
    let redlock =
        lab.run(&["forget", "job", "--store", "redlock://127.0.0.1:1,127.0.0.1:2,127.0.0.1:3"]);
    assert!(
        redlock.code == Some(64) && redlock.stderr.contains("does not keep records"),
        "{redlock:?}"
    );
}

/// The job `job`. Its runner adds it to the list in the background.
fn job(lab: &Lab) -> Value {
    let listed =
        || Some(lab.run(&["jobs", "job", "--json"])).filter(|done| !done.stdout.is_empty());
    eventually("the job in the list", listed).json()
}

/// Returns a cron expression for once a year, at `ahead` seconds from now.
fn in_seconds(ahead: i64) -> String {
    let now = jiff::Timestamp::now().as_second();
    let then = jiff::Timestamp::from_second(now + ahead).unwrap();
    then.to_zoned(jiff::tz::TimeZone::UTC).strftime("%-S %-M %-H %-d %-m *").to_string()
}

#[test]
fn a_job_whose_trigger_comes_a_moment_early_runs_at_its_time() {
    let lab = Lab::new();
    let soon = in_seconds(3);
    let done = lab.run(&once(&["--cron", &soon], "echo ran >> log"));
    assert!(done.code == Some(0) && lines(&lab, "log") == 1, "{done:?}");
    // The second request for the same time comes late.
    let again = lab.run(&once(&["--cron", &soon], "echo ran >> log"));
    assert!(again.code == Some(0) && lines(&lab, "log") == 1, "{again:?}");
    assert!(again.stderr.contains("is already done"), "{again:?}");
}

#[test]
fn a_signal_ends_the_first_look_as_well() {
    let lab = Lab::new();
    // The job's time is less than thirty seconds away, so the program waits for it.
    let soon = in_seconds(25);
    let waiting = lab.start(&once(&["--cron", &soon], "touch ran"));
    // The program listens for signals before it starts its guardian.
    eventually("its guardian", || children_of(waiting.id()).first().copied());
    waiting.signal("TERM");
    let done = waiting.finish();
    assert_eq!(done.code.or(done.signal().map(|it| 128 + it)), Some(143), "{done:?}");
    assert!(!lab.path("ran").exists());
}

#[test]
fn a_failed_or_died_run_is_tried_again_however_late() {
    let lab = Lab::new();
    // The job's time was half a year or a whole year ago.
    let cron = ["--cron", &in_seconds(-60 * 60 * 24 * 183)];
    let flags = |more: &[&'static str]| [&cron[..], more].concat();
    let failed = lab.run(&once(&flags(&["--catch-up"]), "echo a >> log; exit 3"));
    assert_eq!(failed.code, Some(3), "{failed:?}");
    let skipped = lab.run(&once(&flags(&[]), "echo b >> log"));
    assert_eq!(skipped.code, Some(99), "a skip after a failure: {skipped:?}");
    let again = once(&flags(&["--retry-failed", "1"]), "echo c >> log; touch began; sleep 60");
    let again = begin(&lab, &again);
    again.signal("KILL");
    again.finish();
    let next = lab.run(&once(&flags(&["--wait", "--retry-failed", "1"]), "echo d >> log"));
    assert_eq!((next.code, lines(&lab, "log")), (Some(0), 3), "{next:?}");
    let done = lab.run(&once(&flags(&[]), "echo e >> log"));
    assert_eq!((done.code, lines(&lab, "log")), (Some(0), 3), "{done:?}");
}

#[test]
fn jobs_tells_how_a_run_ended_and_for_which_time() {
    let lab = Lab::new();
    let daily = ["--every", "24h"];
    let script = "touch began; sleep 60";
    let run = |version: &'static str, signal: &str| {
        let first = begin(&lab, &once(&["--version", version], script));
        assert_eq!(job(&lab)["state"], "running");
        first.signal(signal);
        first.finish();
    };
    run("v1", "TERM");
    assert_eq!(job(&lab)["state"], "interrupted");
    run("v2", "KILL");
    eventually("its death", || (job(&lab)["state"] == "died").then_some(()));
    assert_eq!(lab.run(&once(&daily, "exit 3")).code, Some(3));
    let failed = job(&lab);
    assert_eq!((&failed["state"], &failed["code"]), (&"failed".into(), &3.into()), "{failed}");
    let period = failed["period"].as_str().unwrap();
    assert!(period.ends_with("T00:00:00Z"), "{failed}");
    let shown = lab.run(&["jobs"]).stdout;
    assert!(shown.contains(&format!(", for {period}")), "{shown}");
}

#[test]
fn with_q_only_a_failure_is_told() {
    let lab = Lab::new();
    let quiet = |flags: &[&'static str], script| {
        let arguments = once(flags, script);
        lab.run(&[&["-q"], &arguments[..]].concat())
    };
    let first = begin(&lab, &once(&["--version", "v1"], "touch began; sleep 60"));
    let wait = ["--version", "v1", BRIEF];
    for (flags, code) in [(&wait[..2], 75), (&wait[..], 124)] {
        let done = quiet(flags, "true");
        assert_eq!((done.code, done.stderr.as_str()), (Some(code), ""), "{flags:?}");
    }
    first.signal("TERM");
    first.finish();
    assert_eq!(quiet(&["--version", "v1", "--wait"], "true").code, Some(0));
    let done = quiet(&["--version", "v1"], "true");
    assert_eq!((done.code, done.stderr.as_str()), (Some(0), ""));
    assert_eq!(quiet(&["--version", "v2"], "exit 3").code, Some(3));
    let skipped = quiet(&["--version", "v2"], "touch ran");
    assert_eq!(skipped.code, Some(99), "{skipped:?}");
    assert!(skipped.stderr.contains("failed") && !lab.path("ran").exists(), "{skipped:?}");
}
