//! Monitors after the store has lost, or never got, a record about a job.

use leasehold_testbed::Redis;

use crate::lab::{Finished, Lab};

fn once(lab: &Lab, key: &str, command: &str) -> Option<i32> {
    lab.run(&["once", key, "--version", "v1", "--", command]).code
}

/// Deletes the records whose keys match, as an eviction does.
fn evict(redis: &Redis, pattern: &str) {
    let keys = redis.cli(&["KEYS", pattern]);
    assert!(!keys.is_empty(), "{pattern} is not in {}", redis.cli(&["KEYS", "*"]));
    for key in keys.lines() {
        redis.cli(&["DEL", key]);
    }
}

fn nagios(lab: &Lab, prefix: &str) -> Finished {
    lab.run(&["jobs", prefix, "--nagios"])
}

/// A store with the failed job `report`, and a list that has only the job `other`.
fn with_an_unlisted_failure() -> (Redis, Lab) {
    let redis = Redis::start();
    let lab = Lab::at(redis.url());
    assert_eq!(once(&lab, "report", "false"), Some(1));
    evict(&redis, "*leasehold:jobs*");
    assert_eq!(once(&lab, "other", "true"), Some(0));
    (redis, lab)
}

#[test]
fn a_host_that_asks_repairs_the_entry_of_its_job() {
    let (redis, lab) = with_an_unlisted_failure();
    evict(&redis, "*leasehold:incidents*");
    assert_eq!(once(&lab, "report", "true"), Some(99));
    assert_eq!(nagios(&lab, "").code, Some(2));
    evict(&redis, "*leasehold:jobs*");
    assert_eq!(once(&lab, "other", "true"), Some(0));
    assert!(nagios(&lab, "").stdout.contains("1 fine"), "a job that is done is listed too");
}

#[test]
fn an_unlisted_job_is_found_by_its_incident_or_its_key() {
    let (redis, lab) = with_an_unlisted_failure();
    assert_eq!(nagios(&lab, "").code, Some(2));
    evict(&redis, "*leasehold:incidents*");
    assert_eq!(nagios(&lab, "report").code, Some(2));
}

#[test]
fn a_failure_that_the_log_lacks_is_an_incident() {
    let redis = Redis::start();
    let lab = Lab::at(redis.url());
    assert_eq!(once(&lab, "report", "false"), Some(1));
    let incidents = || lab.run(&["history", "--json"]).json()["incidents"].clone();
    let reported = incidents();
    assert_eq!(reported.as_array().map(Vec::len), Some(1), "{reported}");
    evict(&redis, "*leasehold:incidents*");
    assert_eq!(incidents(), reported);
    let retry = ["once", "report", "--version", "v1", "--retry-failed", "1", "--", "true"];
    assert_eq!(lab.run(&retry).code, Some(0));
    assert_eq!(incidents(), reported, "a later success hides no failure");
}

/// `forget` of the release 0.1.0 deletes the record of a job and its entry, and leaves its pause.
#[test]
fn a_pause_without_its_job_is_listed_and_can_be_ended() {
    let redis = Redis::start();
    let lab = Lab::at(redis.url());
    assert_eq!(once(&lab, "report", "true"), Some(0));
    assert_eq!(lab.run(&["pause", "report", "--reason", "it moves"]).code, Some(0));
    for key in redis.cli(&["KEYS", "*"]).lines().filter(|key| !key.contains("pause:")) {
        if key.contains("report") || key.contains("leasehold:jobs") {
            redis.cli(&["DEL", key]);
        }
    }
    assert_eq!(once(&lab, "report", "true"), Some(99));
    assert_eq!(lab.run(&["jobs", "--json"]).json()["pause"]["reason"], "it moves");
    assert_eq!(lab.run(&["resume", "report"]).code, Some(0));
    assert_eq!(lab.run(&["jobs"]).code, Some(0), "the list has no gap");
    assert_eq!(once(&lab, "report", "false"), Some(1), "it runs again");
}
