//! The schedules of `leasehold once` as people write them, and why a job is not due.

use crate::lab::{Finished, Lab, Process};

/// Three in the morning on the first day of 2020 and of 2999.
const RARE: &str = "0 0 3 1 1 ? 2020,2999";

fn once(lab: &Lab, flags: &[&str]) -> Finished {
    lab.run(&[&["once", "job"], flags, &["--", "echo", "ran"]].concat())
}

#[test]
fn a_job_that_is_not_due_names_its_times_and_their_zone() {
    let times = "Previous time: Wed 2020-01-01 03:00:00 +09:00; next time: Tue 2999-01-01 03:00:00 \
                 +09:00 (time zone Asia/Tokyo)";
    let (lab, own) = (Lab::new(), format!("CRON_TZ=Asia/Tokyo {RARE}"));
    let missed = once(&lab, &["--cron", RARE, "--tz", "Asia/Tokyo"]);
    assert!(missed.code == Some(99) && missed.stderr.contains(times), "{missed:?}");
    assert_eq!(once(&lab, &["--cron", &own, "--no-later-than", "forever"]).stdout, "ran\n");
    let done = once(&lab, &["--cron", RARE, "--zone", "Asia/Tokyo"]);
    assert!(done.code == Some(0) && done.stdout.is_empty(), "{done:?}");
    assert!(done.stderr.contains("is already done") && done.stderr.contains(times), "{done:?}");
    let both = once(&lab, &["--cron", &own, "--tz", "UTC"]);
    assert!(both.code == Some(64) && both.stderr.contains("Use only one"), "{both:?}");
}

#[test]
fn no_job_runs_before_its_first_time() {
    let early = once(&Lab::new(), &["--cron", "0 0 3 1 1 ? 2999", "--catch-up"]);
    assert_eq!((early.code, early.stdout.as_str()), (Some(99), ""), "{early:?}");
    assert!(early.stderr.contains("none; next time: Tue 2999-01-01 03:00:00"), "{early:?}");
}

#[test]
fn no_later_than_limits_each_kind_of_period() {
    for (flags, runs) in [
        (&["--cron", RARE][..], false),
        (&["--cron", RARE, "--no-later-than", "24h"], false),
        (&["--cron", "0 0 1 1 *", "--no-later-than", "9000h"], true),
        (&["--every", "80000h"], true),
        (&["--every", "80000h", "--no-later-than", "1s"], false),
        (&["--cron", "@every 80000h"], true),
    ] {
        let done = once(&Lab::new(), flags);
        let expected = if runs { (Some(0), "ran\n") } else { (Some(99), "") };
        assert_eq!((done.code, done.stdout.as_str()), expected, "{flags:?}: {done:?}");
    }
}

#[test]
fn numbers_of_quartz_are_named_and_the_clock_is_not_blamed() {
    let (lab, times) = (Lab::new(), "0 0 9 ? * 2-6 2020");
    let missed = once(&lab, &["--cron", times]);
    let caught_up = once(&lab, &["--cron", times, "--catch-up"]);
    assert_eq!((missed.code, caught_up.code), (Some(99), Some(0)));
    for said in [missed.stderr, caught_up.stderr] {
        assert!(
            said.contains(r#"as "TUE-SAT", like in cron and Spring. In Quartz it means "MON-FRI""#),
            "{said}"
        );
        assert!(!said.contains("clock") && !said.contains("--tz"), "{said}");
    }
}

#[test]
fn the_zone_of_the_crontab_is_named_if_it_is_another() {
    let lab = Lab::new();
    let said = |more: &[&str]| {
        let arguments = [&["once", "job", "--cron", RARE], more, &["--", "true"]].concat();
        Process::of(lab.leasehold(&arguments).env("CRON_TZ", "Asia/Tokyo")).finish().stderr
    };
    let in_utc = said(&["--tz", "UTC"]);
    assert!(in_utc.contains(r#"pass --tz "Asia/Tokyo""#), "{in_utc}");
    assert!(!said(&["--tz", "Asia/Tokyo"]).contains("CRON_TZ"));
}

#[test]
fn a_refused_schedule_is_repeated_as_short_and_plain_text() {
    let lab = Lab::new();
    for bad in ["\x1b]0;title\x07".to_owned(), "9".repeat(100_000)] {
        let field = format!("{bad} * * * *");
        let [zone, every, name] = ["CRON_TZ=", "@every ", "@"].map(|it| format!("{it}{bad}"));
        let cron =
            [&bad, &field, &zone, &every, &name].map(|times| ["--cron", times, "--tz", "UTC"]);
        for flags in cron.into_iter().chain([["--cron", "@daily", "--tz", &bad]]) {
            let done = once(&lab, &[&flags[..], &["--color", "always"]].concat());
            assert!(done.code == Some(64) && done.stderr.len() < 800, "{done:?}");
            assert!(!done.stderr.contains("\x1b]") && !done.stderr.contains('\x07'), "{done:?}");
        }
    }
}

#[test]
fn a_zone_is_required_if_it_would_change_the_times() {
    let lab = Lab::new();
    let cases = [
        ("TZ", "America/New_York", "0 3 * * *", true),
        ("TZ", "Europe/London", "@daily", true),
        ("TZ", "JST-9", "0 3 * * *", true),
        ("TZ", "Asia/Kolkata", "0 * * * *", true),
        ("TZ", "Asia/Tokyo", "*/5 * * * MON", true),
        ("TZ", "Asia/Tokyo", "*/5 * * 1 *", true),
        ("TZ", "America/New_York", "0 */2 * * *", true),
        ("CRON_TZ", "Europe/Berlin", "0 3 * * *", true),
        ("TZ", "America/New_York", "0 * * * *", false),
        ("TZ", "Asia/Kolkata", "*/5 * * * *", false),
        ("TZ", "Asia/Tokyo", "0 0 */3 1/1 * ? *", false),
        ("TZ", "Asia/Tokyo", "CRON_TZ=UTC 0 3 * * *", false),
        ("TZ", "Asia/Tokyo", "@every 80000h", false),
        ("TZ", "Atlantic/Reykjavik", "0 3 * * *", false),
        ("CRON_TZ", "UTC", "0 3 * * *", false),
    ];
    for (index, (variable, zone, times, is_required)) in cases.into_iter().enumerate() {
        let key = index.to_string();
        let mut command =
            lab.leasehold(&["once", &key, "--cron", times, "--catch-up", "--", "true"]);
        let done = Process::of(command.env(variable, zone)).finish();
        let code = if is_required { 64 } else { 0 };
        assert_eq!(done.code, Some(code), "{times} in {zone}: {done:?}");
        assert_eq!(done.stderr.contains("UTC keeps the periods"), is_required, "{done:?}");
    }
}

#[test]
fn naming_utc_or_spelling_out_names_keeps_the_period() {
    for (before, after) in [
        ("0 0 13 ? * MON 2020", "0 0 13 ? * MONDAY 2020"),
        ("0 0 13 * JAN,SEP TUE-THU 2020", "0 0 13 * January,sept tuesday-Thurs 2020"),
        ("0 0 13 ? JUL FRIL 2020", "0 0 13 ? july FridayL 2020"),
    ] {
        let lab = Lab::new();
        assert_eq!(once(&lab, &["--cron", before, "--catch-up"]).stdout, "ran\n");
        let again = once(&lab, &["--cron", after, "--tz", "UTC", "--catch-up"]);
        assert_eq!((again.code, again.stdout.as_str()), (Some(0), ""), "{again:?}");
    }
}

#[test]
fn a_long_cron_expression_is_rejected() {
    let times = format!("{}0 3 * * *", "0,".repeat(600));
    let done = once(&Lab::new(), &["--cron", &times, "--catch-up"]);
    assert!(done.code == Some(64) && done.stderr.contains("at most 1024 bytes"), "{done:?}");
}
