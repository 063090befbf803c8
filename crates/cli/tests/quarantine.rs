//! A store that may have forgotten holds grants nothing. No caller takes this for a busy lock.

use leasehold_testbed::{Postgres, Redis};

use crate::lab::{Lab, Process, eventually};

/// A PostgreSQL in a quarantine of this length.
fn postgres(length: &str) -> Postgres {
    let server = Postgres::start();
    let done = Lab::at(server.url()).run(&["ls"]);
    assert_eq!(done.code, Some(0), "{done:?}");
    begin_quarantine(&server, length);
    server
}

fn begin_quarantine(server: &Postgres, length: &str) {
    server.psql(&format!(
        "UPDATE leasehold.state SET longest = '{length}'; DELETE FROM leasehold.life"
    ));
}

fn over_each_store_in_quarantine(test: impl Fn(&Lab)) {
    let (postgres, redis) = (postgres("15 minutes"), Redis::start());
    let quorum = Redis::options().start_quorum(3);
    let with_grace = |url: String| format!("{url}?quarantine=15m");
    for store in [postgres.url(), with_grace(redis.url()), with_grace(quorum.url())] {
        test(&Lab::patient(store));
    }
}

/// Once, `--exit-code-busy 0` skipped a night's job without a word.
#[test]
fn no_verb_reports_a_holder_during_a_quarantine() {
    over_each_store_in_quarantine(|lab| {
        let has_records = !lab.store().starts_with("redlock");
        for words in [
            "run k --try --exit-code-busy 0 -- true",
            "run k --and l --try -- true",
            "run k --wait 1s -- true",
            "run k --and l --wait 1s -- true",
            "elect k --try -- true",
            "acquire k --ttl 30s --try",
            "once k --version 1 -- true",
        ] {
            if has_records || !words.starts_with("once") {
                let done = lab.run(&words.split(' ').collect::<Vec<_>>());
                let said = format!("{words} at {}: {done:?}", lab.store());
                assert_eq!(done.code, Some(69), "{said}");
                assert!(!done.stderr.contains("held by"), "{said}");
                // A slow machine may use up the wait before the first answer.
                assert!(
                    words.contains("--wait") || done.stderr.contains("may have lost"),
                    "{said}"
                );
            }
        }
    });
}

#[cfg(all(feature = "serve", feature = "sqlite", feature = "redis"))]
#[test]
fn the_gateway_reports_no_holder_during_a_quarantine() {
    over_each_store_in_quarantine(|lab| {
        let gateway = lab.gateway(&[]);
        for wait_ms in [0, 100] {
            let ask = serde_json::json!({ "ttl_ms": 10_000, "wait_ms": wait_ms });
            let reply = gateway.post("/v1/locks/k/acquire", &ask);
            assert_eq!(reply.status, 503, "{wait_ms} ms at {}: {reply:?}", lab.store());
        }
    });
}

#[cfg(all(feature = "serve", feature = "sqlite", feature = "redis"))]
#[test]
fn no_observer_calls_a_key_free_during_a_quarantine() {
    use crate::serve::elections::Events;
    over_each_store_in_quarantine(|lab| {
        let (gateway, store) = (lab.gateway(&[]), lab.store());
        for line in [lab.inspect("k"), gateway.get("/v1/locks/k").body] {
            assert!(line["quarantine_ms"].as_u64() > Some(0), "{store}: {line}");
        }
        assert_eq!(lab.run(&["leader", "k"]).code, Some(69), "{store}");
        for path in ["/v1/locks/k/events", "/v1/elections/k/events"] {
            assert_eq!(Events::of(lab, &gateway, path).told(), "trouble -", "{store}{path}");
        }
        let log = std::fs::File::create(lab.path("log")).unwrap();
        let _watch = Process::of(lab.leasehold(&["watch", "k"]).stdout(log));
        let told = eventually("an event", || Some(lab.wait_for("log")).filter(|it| !it.is_empty()));
        assert!(told.contains("store error") && !told.contains("free at"), "{store}: {told}");
    });
}

#[cfg(all(feature = "serve", feature = "sqlite", feature = "redis"))]
#[test]
fn why_calls_no_key_free_during_a_quarantine() {
    over_each_store_in_quarantine(|lab| {
        let (gateway, store) = (lab.gateway(&[]), lab.store());
        let told = lab.run(&["why", "k"]).stdout;
        assert!(told.contains("lost track") && !told.contains("free at"), "{store}: {told}");
        for why in [lab.run(&["why", "k", "--json"]).json(), gateway.get("/v1/locks/k/why").body] {
            assert!(why["quarantine_ms"].as_u64() > Some(0), "{store}: {why}");
        }
    });
}

#[test]
fn ls_warns_of_a_quarantine() {
    over_each_store_in_quarantine(|lab| {
        for words in [&["ls"][..], &["ls", "orders/", "--json"]] {
            let done = lab.run(words);
            assert_eq!((done.code, done.stdout.as_str()), (Some(0), ""), "{done:?}");
            assert!(done.stderr.contains("may be incomplete"), "{}: {done:?}", lab.store());
        }
    });
}

/// The hidden holder may put its hold back.
#[cfg(all(feature = "serve", feature = "sqlite", feature = "redis"))]
#[test]
fn a_break_that_finds_no_holder_fails_during_a_quarantine() {
    over_each_store_in_quarantine(|lab| {
        let done = lab.run(&["break", "k", "--yes"]);
        assert_eq!(done.code, Some(69), "{}: {done:?}", lab.store());
        let reply = lab.gateway(&[]).post("/v1/locks/k/break", &serde_json::json!({}));
        assert_eq!(reply.status, 503, "{}: {reply:?}", lab.store());
    });
}

#[test]
fn a_run_that_a_quarantine_hides_is_not_called_dead() {
    let server = Postgres::start();
    let lab = Lab::at(server.url());
    let script = "echo began > began; sleep 1000";
    let runner =
        lab.start(&["once", "k", "--version", "1", "--ttl", "10m", "--", "sh", "-c", script]);
    lab.wait_for("began");
    eventually("the list", || lab.run(&["jobs"]).stdout.contains("is running").then_some(()));
    runner.signal("KILL");
    runner.finish();
    server.psql("DELETE FROM leasehold.claims; DELETE FROM leasehold.kept_claims");
    begin_quarantine(&server, "15 minutes");
    let done = lab.run(&["jobs", "--json"]);
    assert!(done.code == Some(1) && done.stderr.contains("quarantine"), "{done:?}");
    let job = done.json();
    assert!(job["state"] == "running" && job["list_is_complete"] == false, "{job}");
}

#[test]
fn a_try_waits_for_the_end_of_a_short_quarantine() {
    let server = postgres("2 seconds");
    let words = ["run", "k", "--try", "--exit-code-busy", "0", "--", "echo", "ran"];
    let done = Lab::at(server.url()).run(&words);
    assert_eq!((done.code, done.stdout.as_str()), (Some(0), "ran\n"), "{done:?}");
}

#[test]
fn a_wait_names_the_quarantine_as_its_reason() {
    let redis = Redis::start();
    let lab = Lab::at(format!("{}?quarantine=15m", redis.url()));
    let log = std::fs::File::create(lab.path("log")).unwrap();
    let _waiter = Process::of(lab.leasehold(&["run", "k", "--", "true"]).stderr(log));
    let line = eventually("the line about the wait", || {
        let log = std::fs::read_to_string(lab.path("log")).unwrap();
        let mut whole = log.split_inclusive('\n').filter(|line| line.ends_with('\n'));
        whole.find(|line| line.starts_with("leasehold: waiting ")).map(str::to_owned)
    });
    assert!(line.contains("may have lost track of holders") && !line.contains("held by"), "{line}");
}
