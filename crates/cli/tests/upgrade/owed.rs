//! The results that today's program owes on a store that a release has filled.
//! `tests/formats/README.md` has the commands that filled it.

use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::Value;

use super::site::Store;
use crate::lab::{Finished, Lab, eventually};

/// The state of the hold on the key `held`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Hold {
    Lasts,
    Ended,
    /// Its node is there, but the session of its token is not.
    OfAnotherSession,
}

/// Runs a command line without quotes, and then a shell script under the lock if there is one.
pub(crate) fn run(lab: &Lab, line: &str, script: Option<&str>) -> Finished {
    let command = script.into_iter().flat_map(|script| ["--", "sh", "-c", script]);
    lab.run(&line.split(' ').chain(command).collect::<Vec<_>>())
}

#[track_caller]
pub(crate) fn exits(code: i32, lab: &Lab, line: &str, script: Option<&str>) -> Finished {
    let ended = run(lab, line, script);
    assert_eq!(ended.code, Some(code), "{line}: {ended:?}");
    ended
}

/// The fence that a command gets.
#[track_caller]
pub(crate) fn fence_of(lab: &Lab, line: &str) -> u64 {
    exits(0, lab, line, Some("echo $LEASEHOLD_FENCE")).stdout.trim().parse().unwrap()
}

/// The lines of `jobs --json`, as a list.
pub(crate) fn jobs_of(lab: &Lab) -> Value {
    let lines = exits(0, lab, "jobs --json", None).stdout;
    lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()).collect()
}

/// The items of a list. A release may lack the list.
pub(crate) fn list(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// `expected` is the part of `expected.json` for this store.
pub(crate) fn check(lab: &Lab, store: Store, expected: &Value, hold: Hold) {
    // The hold comes first, because its lease runs.
    check_hold(lab, &expected["grant_of_held"], hold);
    for history in list(&expected["histories"]) {
        check_history(lab, history);
    }
    if let Some(log) = expected.get("incidents") {
        check_incidents(lab, log);
    }
    for (line, last) in
        [("run fenced --try", "last_fence_of_fenced"), ("elect office --try", "term_of_office")]
    {
        let fence = fence_of(lab, line);
        // The fences of ZooKeeper count the transactions of its server, and this may be a new one.
        let goes_on = hold != Hold::OfAnotherSession;
        assert!(!goes_on || fence > expected[last].as_u64().unwrap(), "{line}: {fence}");
    }
    if store.keeps_records() {
        check_jobs(
            lab,
            &expected["jobs"],
            days_since(&expected["grant_of_held"]["deadline_unix_ms"]),
        );
        for job in list(&expected["jobs"]).filter(|job| is_paused(job)) {
            check_pause(lab, job["key"].as_str().unwrap());
        }
        assert_eq!(exits(0, lab, "slots pool", None).stdout.trim(), "5");
        check_limiter(lab, &expected["grant_of_held"]);
    }
}

/// On etcd and ZooKeeper, 0.0.1 used the commit number, which is now shown times 256.
fn has_fence_of(shown: &Value, grant: &Value) -> bool {
    let granted = grant["fence"].as_u64().unwrap();
    shown["fence"] == granted || (granted < 256 && shown["fence"] == granted * 256)
}

fn check_hold(lab: &Lab, grant: &Value, hold: Hold) {
    let with_token =
        |verb| format!("{verb} held --json --token {}", grant["token"].as_str().unwrap());
    if hold != Hold::Ended {
        exits(75, lab, "run held --try", Some("true"));
        let holder = &lab.inspect("held")["holders"][0];
        assert_eq!(holder["note"], "nightly", "{holder}");
        assert!(holder["owner"].as_str().unwrap().contains(':'), "{holder}");
        assert!(hold != Hold::Lasts || has_fence_of(holder, grant), "{holder}: {grant}");
    }
    if hold == Hold::Lasts {
        for verb in ["check", "renew"] {
            let said = exits(0, lab, &with_token(verb), None).json();
            assert!(has_fence_of(&said, grant), "{verb}: {said}");
            assert!(said["left_ms"].as_u64() <= Some(45_000), "{verb}: {said}");
        }
        exits(0, lab, &with_token("release"), None);
    }
    if hold == Hold::OfAnotherSession {
        exits(97, lab, &with_token("renew"), None);
        return;
    }
    for verb in ["check", "renew", "release"] {
        exits(97, lab, &with_token(verb), None);
    }
    assert!(Some(fence_of(lab, "run held --wait 20s")) > grant["fence"].as_u64());
}

pub(crate) fn now_unix_ms() -> u64 {
    u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis()).unwrap()
}

pub(crate) fn days_since(unix_ms: &Value) -> u64 {
    now_unix_ms().saturating_sub(unix_ms.as_u64().unwrap()) / 86_400_000
}

/// The holds and runs of a saved history are there for as long as the manual says.
fn check_history(lab: &Lab, then: &Value) {
    let now = exits(0, lab, &format!("history {} --json", then["key"].as_str().unwrap()), None);
    let days = days_since(&then["now_unix_ms"]);
    for (list, kept_days) in [("holds", 7), ("runs", 399)] {
        let listed = now.json()[list].as_array().unwrap().clone();
        for entry in then[list].as_array().unwrap().iter().filter(|_| days < kept_days) {
            let fields = ["owner", "fence", "state", "began_unix_ms", "reason", "exit_code"];
            let fields =
                fields.into_iter().chain(entry.get("failure_reason").map(|_| "failure_reason"));
            let is_same = |one: &Value| fields.clone().all(|field| one[field] == entry[field]);
            assert!(listed.iter().any(is_same), "{entry} is not in {now:?}");
        }
    }
}

/// The saved incidents are listed for 30 days. The log never counts as damaged.
fn check_incidents(lab: &Lab, then: &Value) {
    // A young log names its own beginning, and its first incident may be a moment older.
    let times = list(&then["incidents"]).map(|incident| &incident["at_unix_ms"]);
    let since = times.chain([&then["since_unix_ms"]]).filter_map(Value::as_u64).min().unwrap();
    // The exit code is 1 if the list has a gap.
    let now = run(lab, &format!("history --json --since {since}"), None).json();
    assert!(!now["gaps"].to_string().contains("corrupt"), "{now}");
    let days = days_since(&then["now_unix_ms"]);
    for incident in list(&then["incidents"]).filter(|_| days < 29) {
        let fields = incident.as_object().unwrap();
        let is_same = |one: &Value| fields.iter().all(|(name, it)| one.get(name) == Some(it));
        assert!(list(&now["incidents"]).any(is_same), "{incident} is not in {now}");
    }
}

fn is_paused(job: &Value) -> bool {
    job["pause"].is_object()
}

/// A paused job runs only after `resume`. [`check_jobs`] compares the fields of the pause.
fn check_pause(lab: &Lab, key: &str) {
    let once = format!("once {key} --version v2");
    assert_eq!(exits(99, lab, &once, Some("echo ran")).stdout, "", "{once}");
    exits(0, lab, &format!("resume {key}"), None);
    assert_eq!(exits(0, lab, &once, Some("echo ran")).stdout, "ran\n", "{once}");
}

fn check_jobs(lab: &Lab, jobs: &Value, days: u64) {
    let listed = jobs_of(lab);
    // A job with one version leaves the list a week after its success. It stays done.
    let is_owed = |job: &&Value| days < 6 || job["key"] != "job/version";
    let [then, now] = [jobs, &listed].map(|jobs| list(jobs).filter(is_owed).collect::<Vec<_>>());
    assert_eq!(now.len(), then.len(), "{listed}");
    for (then, now) in then.into_iter().zip(now) {
        // These fields depend on the time of the question.
        let is_stored = |(field, _): &(&String, _)| {
            !["health", "health_reason", "runs"].contains(&field.as_str())
        };
        for (field, value) in then.as_object().unwrap().iter().filter(is_stored) {
            assert_eq!(now.get(field), Some(value), "{field} of {now}");
        }
    }
    for (line, code, output) in [
        ("once job/version --version v1", 0, ""),
        ("once job/failed --version v1", 99, ""),
        ("once job/version --version v2", 0, "ran\n"),
        ("once job/version --version v1", 0, ""),
        ("once job/new --version v1", 0, "ran\n"),
    ] {
        assert_eq!(exits(code, lab, line, Some("echo ran")).stdout, output, "{line}");
    }
    exits(0, lab, "forget job/failed", None);
    if list(jobs).any(|job| job["key"] == "job/reason") {
        exits(0, lab, "forget job/reason", None);
    }
    let listed = jobs_of(lab);
    let keys: Vec<_> = list(&listed).filter(|job| !is_paused(job)).map(|job| &job["key"]).collect();
    assert_eq!(keys, ["job/cron", "job/new", "job/version"]);
}

/// Two of three permits a day were taken just before the grant. One comes back in eight hours.
fn check_limiter(lab: &Lab, grant: &Value) {
    const MINUTE: u64 = 60_000;
    let since = now_unix_ms().saturating_sub(grant["deadline_unix_ms"].as_u64().unwrap());
    let [least, most] =
        [since, since + 5 * MINUTE].map(|since| (1 + since / (480 * MINUTE)).min(3));
    let ask = |line: &str| run(lab, line, None).in_time();
    let remaining = |ended: &Finished| ended.json()["remaining"].as_u64().unwrap();
    let seen = eventually("a look in time", || ask("limit api --rate 3/day --json --peek"));
    assert_eq!(seen.code, Some(0), "{seen:?}");
    let before = remaining(&seen);
    assert!((least..=most).contains(&before), "{before} is not in {least}..={most}");
    // Each late answer may have cost a permit.
    let mut left = least;
    let taken = eventually("an answer in time", || {
        let answer = ask("limit api --rate 3/day --json");
        left = left.saturating_sub(u64::from(answer.is_none()));
        answer
    });
    assert!(taken.code == Some(0) || (taken.code == Some(75) && left == 0), "{taken:?}");
    let after = remaining(&taken);
    assert!((left..=most).contains(&(after + 1)), "{after} after {before}");
}
