//! The output of `leasehold doctor` over real servers, for people and for programs.

use crate::lab::{LATE, Lab, eventually};
use leasehold_testbed::Redis;
use serde_json::Value;

fn keys(object: &Value) -> Vec<&str> {
    object.as_object().expect("an object").keys().map(String::as_str).collect()
}

#[test]
fn the_exit_code_is_that_of_the_worst_finding() {
    let safe = Redis::options().append_only().start();
    let lab = Lab::at(safe.url());
    let done = lab.run(&["doctor"]);
    assert_eq!(done.code, Some(0), "{done:?}");
    assert!(done.stdout.starts_with("No risks to locks were found.\n"));
    safe.cli(&["CONFIG", "SET", "appendfsync", "no"]);
    let done = lab.run(&["doctor"]);
    assert_eq!(done.code, Some(1), "{done:?}");
    assert!(done.stdout.contains("1 warning.") && done.stderr.is_empty(), "{done:?}");
    safe.cli(&["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]);
    safe.cli(&["CONFIG", "SET", "maxmemory", "100mb"]);
    let done = lab.run(&["doctor"]);
    assert_eq!(done.code, Some(2), "{done:?}");
    let change = "\n               CONFIG SET maxmemory-policy noeviction\n";
    assert!(done.stdout.contains("2 dangers, 1 warning.") && done.stdout.contains(change));
    assert!(!done.stdout.contains('\x1b'), "no colours in a pipe");
    // A setting that cannot be read must not count as good.
    let blind = Redis::options().append_only().config("rename-command", "CONFIG \"\"").start();
    let done = Lab::at(blind.url()).run(&["doctor"]);
    assert_eq!(done.code, Some(1), "{done:?}");
    assert!(done.stdout.starts_with("Locks work here, but their safety could not be verified"));
    // The embedded store has no settings to examine.
    let done = Lab::new().run(&["doctor"]);
    assert_eq!(done.code, Some(0), "{done:?}");
}

#[test]
fn what_keeps_it_from_looking_is_an_error_as_elsewhere() {
    let redis = Redis::options().password("right").start();
    let done = Lab::at(redis.url().replace("right", "wr0ng")).run(&["doctor", "-vv"]);
    assert_eq!(done.code, Some(77), "{done:?}");
    assert!(!done.stderr.contains("wr0ng") && done.stdout.is_empty(), "{done:?}");
    let lab = Lab::at(redis.url());
    let prefix = "k".repeat(500);
    for bad in [&[prefix.as_str()][..], &["--ttl", "1ms"], &["--ttl", "30"], &["a", "b"]] {
        let done = lab.run(&[&["doctor"], bad].concat());
        assert_eq!(done.code, Some(64), "{bad:?}: {done:?}");
    }
    redis.stop();
    let done = lab.run(&["doctor", "--json"]);
    assert_eq!(done.code, Some(69), "{done:?}");
    assert!(done.stdout.is_empty() && done.stderr.contains("could not check"), "{done:?}");
}

#[test]
fn json_has_the_documented_fields_and_no_password() {
    let redis = Redis::options().password("s3cret").append_only().start();
    let done = Lab::at(redis.url()).run(&["doctor", "--json", "-vv"]);
    assert!(!format!("{done:?}").contains("s3cret"), "{done:?}");
    assert_eq!(done.stdout.lines().count(), 1, "one document: {done:?}");
    let found = done.json();
    let fields = ["findings", "guarantees", "probe", "servers", "store", "ttl_ms", "worst"];
    assert_eq!(keys(&found), fields);
    let promised = ["detached_lack", "lapse_delay_ms", "min_ttl_ms", "properties", "records_lack"];
    assert_eq!(keys(&found["guarantees"]), promised);
    assert!(found["guarantees"]["properties"].as_array().unwrap().contains(&"line".into()));
    assert_eq!(found["store"], format!("redis://127.0.0.1:{}/0", redis.port()));
    assert_eq!((&found["ttl_ms"], &found["worst"]), (&30_000.into(), &"note".into()));
    let server = &found["servers"][0];
    assert_eq!(keys(server), ["clock", "name", "role", "round_trip", "version"]);
    assert_eq!(keys(&server["round_trip"]), ["exchanges", "max_us", "median_us", "min_us"]);
    assert_eq!(keys(&server["clock"]), ["ahead_us", "uncertainty_us"]);
    assert_eq!(keys(&found["probe"]), ["enter_us", "leave_us", "open_us", "renew_us"]);
    let findings = found["findings"].as_array().unwrap();
    for finding in findings {
        assert_eq!(keys(finding), ["change", "says", "server", "severity", "topic"]);
    }
    assert!(findings.iter().any(|finding| finding["topic"] == "durability"));

    let found = Lab::at("memory:").run(&["doctor", "--json"]).json();
    assert_eq!((&found["servers"], &found["worst"]), (&Value::Array(vec![]), &"warning".into()));
}

#[test]
fn the_ttl_comes_from_the_settings_like_any_other() {
    let lab = Lab::at("memory:");
    let config = lab.path("config/leasehold/config.toml");
    std::fs::create_dir_all(config.parent().unwrap()).unwrap();
    std::fs::write(&config, "ttl = \"7s\"\n").unwrap();
    let found = lab.run(&["doctor", "--json"]).json();
    assert_eq!(found["ttl_ms"], 7_000);
    let found = lab.run(&["doctor", "--json", "--ttl", "8s"]).json();
    assert_eq!(found["ttl_ms"], 8_000);
    assert!(found["findings"].to_string().contains("With a TTL of 8s"));
}

/// A shell names the store in a variable or in `XDG_CONFIG_HOME`. cron knows neither.
#[test]
fn a_default_store_that_others_use_is_told_of() {
    let lab = Lab::new();
    let told = || lab.run(&["doctor", "--json"]).json()["findings"].to_string();
    assert!(!told().contains("second-store"));
    let default = lab.path(".local/state/leasehold/leasehold.db");
    std::fs::create_dir_all(default.parent().unwrap()).unwrap();
    std::fs::write(&default, "").unwrap();
    let said = told();
    assert!(
        said.contains("set by LEASEHOLD_STORE") && said.contains("such as those started by cron")
    );
}

#[test]
fn a_key_ends_it_while_the_server_hangs() {
    let redis = Redis::start();
    let lab = Lab::at(format!("{}?timeout=1m", redis.url()));
    redis.pause();
    let mut process = lab.start(&["doctor"]);
    let sockets = || {
        let descriptors = std::fs::read_dir(format!("/proc/{}/fd", process.id())).ok()?;
        let targets = descriptors.filter_map(|file| std::fs::read_link(file.ok()?.path()).ok());
        let mut sockets = targets.filter(|target| target.to_string_lossy().starts_with("socket:"));
        sockets.next().map(drop)
    };
    eventually("a connection", sockets);
    assert!(!process.has_ended());
    process.signal("INT");
    let done = process.finish();
    assert_eq!(done.signal(), Some(2), "{done:?}");
    assert!(done.stdout.is_empty(), "{done:?}");
}

#[test]
fn a_reader_that_goes_away_does_not_change_the_exit_code() {
    let lab = crate::limit::exhausted();
    for (verb, code) in [
        (&["doctor", "--store", "memory:"][..], lab.run(&["doctor", "--store", "memory:"]).code),
        (&["limit", "k", "--rate", "1/h"], Some(75)),
        (&["ls"], Some(0)),
    ] {
        // A limiter takes a stalled store for one that is away.
        let ended = eventually("an answer in time", || {
            let mut child = lab.leasehold(verb).spawn().unwrap();
            // Nobody reads the output: the first write meets a closed pipe.
            drop(child.stdout.take());
            let ended = child.wait_with_output().unwrap();
            (!String::from_utf8_lossy(&ended.stderr).contains(LATE)).then_some(ended.status)
        });
        assert_eq!(ended.code(), code, "{verb:?}");
    }
}
