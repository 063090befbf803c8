//! `leasehold history`, and the health of jobs in `leasehold jobs`.

use std::time::Duration;

use leasehold::store::{Provided, Record};
use leasehold::{Client, Key};
use leasehold_testbed::{Etcd, Postgres, Redis, ZooKeeper};
use serde_json::{Value, json};

use crate::lab::{Finished, Lab, Process, SHORT_LEASE, eventually, patient};
use crate::serve::gateway::over_each;

/// A field of each entry of a list.
pub(crate) fn each(list: &Value, field: &str) -> Value {
    list.as_array().unwrap().iter().map(|entry| entry[field].clone()).collect()
}

fn history(lab: &Lab) -> Value {
    lab.run(&["history", "k", "--json"]).json()
}

pub(crate) fn write_record(lab: &Lab, key: &str, value: &Value) {
    let record = Record::new(value.to_string().as_bytes(), Duration::from_hours(1)).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let (client, key) = (Client::open(lab.direct_store()).unwrap(), Key::new(key).unwrap());
        // The record that `forget` leaves behind may expire between the read and the write.
        loop {
            let version = client.store().read(&key).await.unwrap().written.map(|it| it.version);
            if client.store().write(&key, Provided::Unchanged(version), &record).await.unwrap() {
                break;
            }
        }
    });
}

#[test]
fn the_history_says_who_held_a_key_and_how_it_ended() {
    over_each(|lab| {
        let hostile = "first \u{1b}[31m\nline";
        assert_eq!(lab.run(&["run", "k", "--note", hostile, "--", "false"]).code, Some(1));
        let broken = lab.start_holding(&[], "sleep 1000");
        assert_eq!(lab.run(&["break", "k", "--yes", "--reason", "it hangs"]).code, Some(0));
        assert_eq!(broken.finish().code, Some(97));
        let killed = lab.start(
            &[&["run", "k", "--note", "doomed"], &SHORT_LEASE[..], &["--", "sleep", "1000"]]
                .concat(),
        );
        // Only the record knows how long a holder waited.
        eventually("its beginning", || history(lab)["holds"][2]["waited_ms"].as_u64());
        drop(killed);
        let token =
            lab.run(&["acquire", "k", "--ttl=30s"]).json()["token"].as_str().unwrap().to_owned();
        assert_eq!(history(lab)["holds"][3]["state"], "held");
        assert_eq!(lab.run(&["release", "k", "--token", &token]).code, Some(0));

        let holds = &history(lab)["holds"];
        assert_eq!(each(holds, "state"), json!(["released", "broken", "died", "released"]));
        assert_eq!((&holds[0]["note"], &holds[1]["reason"]), (&json!(hostile), &json!("it hangs")));
        let time = holds[2]["seen_unix_ms"].to_string();
        let then = lab.run(&["history", "k", "--at", &time, "--json"]).json();
        assert_eq!(each(&then["holds"], "note"), json!(["doomed"]));
        let shown = lab.run(&["history", "k"]).stdout;
        for part in ["holder died", "broken by ", ": it hangs", "|="] {
            assert!(shown.contains(part) && !shown.contains('\u{1b}'), "{part}: {shown}");
        }
        let early = lab.run(&["history", "k", "--at", "20d"]).stdout;
        assert!(
            early.contains("no recorded hold") && early.contains("is only complete since"),
            "{early}"
        );
        assert_eq!(lab.run(&["ls"]).stdout, "");
        assert_eq!(lab.run(&["forget", "k"]).code, Some(0));
        assert_eq!(history(lab)["holds"], json!([]));
    });
}

fn keeps_the_holds_of_short_runs(store: String) {
    let lab = Lab::patient(store);
    for script in ["true", "true", "true", "sleep 0.2"] {
        assert_eq!(lab.run(&["run", "k", "--", "sh", "-c", script]).code, Some(0));
    }
    assert_eq!(each(&history(&lab)["holds"], "state"), json!(vec!["released"; 4]));
}

#[test]
fn etcd_keeps_the_holds_of_short_runs() {
    let server = Etcd::start();
    keeps_the_holds_of_short_runs(server.url());
}

#[test]
fn zookeeper_keeps_the_holds_of_short_runs() {
    let server = ZooKeeper::start();
    keeps_the_holds_of_short_runs(server.url());
}

#[test]
fn postgres_keeps_the_holds_of_short_runs() {
    let server = Postgres::start();
    keeps_the_holds_of_short_runs(server.url());
}

#[test]
fn the_history_of_a_long_key_is_at_its_shard() {
    let servers = [(); 2].map(|()| Redis::start());
    let urls = servers.each_ref().map(|server| patient(&format!("{}?prefix=team/", server.url())));
    let lab = Lab::at(format!("shard:{}", urls.join(",")));
    for key in ["a".to_owned(), "b".to_owned(), "c".to_owned(), "k".repeat(500)] {
        assert_eq!(lab.run(&["run", &key, "--", "true"]).code, Some(0));
        let holds = &lab.run(&["history", &key, "--json"]).json()["holds"];
        assert_eq!(each(holds, "state"), json!(["released"]), "{key}");
    }
}

#[test]
fn a_history_that_is_off_or_unwritable_changes_no_run() {
    let lab = Lab::new();
    assert_eq!(lab.run(&["run", "k", "--no-history", "--", "true"]).code, Some(0));
    let with = |value| {
        Process::of(lab.leasehold(&["run", "k", "--", "true"]).env("LEASEHOLD_HISTORY", value))
    };
    assert_eq!(["off", "possibly"].map(|it| with(it).finish().code), [Some(0), Some(78)]);
    let nothing = lab.run(&["history", "k"]);
    assert!(nothing.code == Some(0) && nothing.stderr.contains("has no history"), "{nothing:?}");
    write_record(&lab, "leasehold:history:k", &json!({ "leasehold": "history/2" }));
    let done = lab.run(&["once", "k", "--version", "v1", "--", "sh", "-c", "exit 7"]);
    assert_eq!((done.code, done.stderr.as_str()), (Some(7), ""));
    assert_eq!(lab.run(&["history", "k"]).code, Some(65));
    assert_eq!(lab.run(&["jobs", "--json"]).json()["health"], "failed");
}

#[test]
fn a_store_without_records_says_so() {
    let servers = [(); 3].map(|()| Redis::start());
    let hosts = servers.each_ref().map(|server| server.url().replace("redis://", ""));
    let hosts = hosts.each_ref().map(|host| host.split('/').next().unwrap());
    let refused = Lab::at(format!("redlock://{}", hosts.join(","))).run(&["history", "k"]);
    assert!(
        refused.code != Some(0) && refused.stderr.contains("does not keep records"),
        "{refused:?}"
    );
}

#[test]
fn jobs_marks_a_failed_a_long_and_an_overdue_job() {
    let lab = Lab::new();
    let check = |prefix| lab.run(&["jobs", prefix, "--check"]);
    let says = |done: &Finished, text: &str| done.code == Some(1) && done.stdout.contains(text);
    lab.run(&["once", "k", "--version", "v1", "--", "false"]);
    assert!(says(&check("k"), "failed with exit code 1"));
    assert_eq!(lab.run(&["jobs"]).code, Some(0));
    lab.run(&["once", "k", "--version", "v2", "--", "true"]);
    let fine = check("k");
    assert!(fine.code == Some(0) && fine.stdout.contains("[x+]"), "{fine:?}");
    assert_eq!(each(&history(&lab)["runs"], "code"), json!([1, 0]));

    let _long = lab.start(&["once", "long", "--every", "1s", "--", "sleep", "1000"]);
    lab.run(&["once", "tick", "--cron", "* * * * * *", "--", "true"]);
    eventually("a long job", || says(&check("long"), "running too long").then_some(()));
    let late = eventually("missed periods", || Some(check("tick")).filter(|it| says(it, "[+..")));
    assert!(late.stdout.contains("overdue") && !late.stdout.contains("done"), "{late:?}");
    lab.run(&["once", "tick", "--cron", "* * * * * *", "--", "true"]);
    let runs = &lab.run(&["history", "tick", "--json"]).json()["runs"];
    assert!(runs[1]["missed"].as_u64() >= Some(2) && runs[2]["state"] == "succeeded", "{runs}");
}

/// A release writes the record of a job without the fields that it does not know.
#[test]
fn the_run_of_a_release_joins_the_history() {
    let lab = Lab::new();
    lab.run(&["once", "k", "--version", "v1", "--", "true"]);
    let started = history(&lab)["now_unix_ms"].as_u64().unwrap();
    let run = json!({
        "leasehold": "job/1", "period": "v2", "owner": "old:1", "fence": 7, "started": started,
        "ended": started, "ok": false, "code": 3, "failures": 1, "deaths": 0, "done": ["v1"],
    });
    write_record(&lab, "k", &run);
    assert!(lab.run(&["jobs", "--json"]).json()["last_success"].is_string());
    lab.run(&["once", "k", "--version", "v3", "--", "true"]);
    let runs = &history(&lab)["runs"];
    assert_eq!(each(runs, "state"), json!(["succeeded", "failed", "succeeded"]), "{runs}");
}

#[test]
fn a_broken_run_has_one_state() {
    let lab = Lab::new();
    let script = "touch started; sleep 1000";
    let runner = lab.start(&["once", "k", "--version", "v1", "--", "sh", "-c", script]);
    lab.wait_for("started");
    assert_eq!(lab.run(&["break", "k", "--yes"]).code, Some(0));
    assert_eq!(runner.finish().code, Some(97));
    assert_eq!(each(&history(&lab)["runs"], "state"), json!(["died"]));
    assert!(!lab.run(&["jobs"]).stdout.contains("interrupted"));
}

#[test]
fn forget_removes_a_history_that_the_store_cannot_read() {
    let redis = Redis::start();
    let lab = Lab::patient(redis.url());
    lab.run(&["once", "k", "--version", "v1", "--", "true"]);
    for pattern in ["*:record:leasehold:history:k", "*:record:k"] {
        redis.cli(&["SET", redis.cli(&["KEYS", pattern]).trim(), "garbage"]);
    }
    assert_eq!(lab.run(&["history", "k"]).code, Some(65));
    assert_eq!(lab.run(&["forget", "k"]).code, Some(0));
    assert_eq!(history(&lab)["holds"], json!([]));
}

#[test]
fn many_missed_periods_are_counted_or_called_a_bound() {
    let lab = Lab::new();
    lab.run(&["once", "k", "--cron", "* * * * *", "--catch-up", "--", "true"]);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let (client, key) = (Client::open(lab.direct_store()).unwrap(), Key::new("k").unwrap());
    let written = runtime.block_on(client.store().read(&key)).unwrap().written.unwrap();
    let record: Value = serde_json::from_slice(&written.value).unwrap();
    for (minutes, is_exact) in [(576, true), (9000, false)] {
        let mut old = record.clone();
        for field in ["period_begins", "started", "ended", "next"] {
            old[field] = json!(record[field].as_u64().unwrap() - minutes * 60_000);
        }
        assert_eq!(lab.run(&["forget", "k"]).code, Some(0));
        write_record(&lab, "k", &old);
        let missed = &history(&lab)["runs"][1];
        assert!(missed["missed"].as_u64() >= Some(575), "{missed}");
        assert_eq!(missed["missed_is_exact"], is_exact);
    }
}

#[test]
fn a_failure_from_a_library_is_shown_with_its_reason() {
    let lab = Lab::new();
    let client = leasehold::blocking::Client::open(lab.direct_store()).unwrap();
    let job = client.job("k", leasehold::Schedule::version("1").unwrap()).unwrap();
    let leasehold::Begin::Turn(turn) = job.begin().unwrap() else { panic!("it is due") };
    turn.fail_with("OSError: no \u{1b}[2Jdisk").unwrap();
    let reason = "OSError: no \\u{1b}[2Jdisk";
    for command in [&["jobs"][..], &["history"], &["history", "k"]] {
        let shown = lab.run(command).stdout;
        assert!(shown.contains(&format!(": {reason}\n")), "{shown}");
    }
    let refused = lab.run(&["once", "k", "--version", "1", "--", "true"]).stderr;
    assert!(refused.contains(reason), "{refused}");

    // A command's reason is its exit code, which the text shows only once.
    assert_eq!(lab.run(&["once", "k", "--version", "2", "--", "false"]).code, Some(1));
    assert_eq!(each(&history(&lab)["runs"], "failure_reason"), json!([reason, "exit code 1"]));
    assert_eq!(lab.run(&["jobs", "--json"]).json()["failure_reason"], "exit code 1");
    assert_eq!(lab.run(&["jobs"]).stdout.matches("exit code 1").count(), 1);
}
