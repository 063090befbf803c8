//! Waits that take half a minute: a sign of life, and the end of a dead waiter's short lease.

use std::time::Duration;

use leasehold_testbed::{Postgres, Redis};

use crate::lab::{Finished, Lab, Process, eventually};

/// A TTL that no test outlasts.
pub(crate) const TTL: &str = "--ttl=45m";

/// The short lease of a waiter with such a TTL.
pub(crate) const WAITER_LEASE: Duration = Duration::from_secs(20);

#[test]
fn a_killed_waiter_does_not_keep_the_lock_for_its_ttl() {
    let lab = Lab::new();
    let holder = lab.start_holding(&[], "while ! test -e go; do sleep 0.02; done");
    let dead = lab.start(&["acquire", "k", "--ttl", "10m"]);
    lab.wait_for_line("k", 1, 1);
    let next = lab.start(&["run", "k", "--", "true"]);
    lab.wait_for_line("k", 1, 2);
    kill_with_short_leases(&lab, dead, &["k"]);
    std::fs::write(lab.path("go"), "").unwrap();
    assert_eq!(holder.finish().code, Some(0));
    assert_eq!(next.finish().code, Some(0));
}

#[test]
fn a_killed_waiter_keeps_no_member_of_a_pool_on_sqlite() {
    a_killed_waiter_keeps_no_member_of_a_pool(&Lab::new());
}

#[test]
fn a_killed_waiter_keeps_no_member_of_a_pool_on_redis() {
    let server = Redis::start();
    a_killed_waiter_keeps_no_member_of_a_pool(&Lab::patient(server.url()));
}

#[test]
fn a_killed_waiter_keeps_no_member_of_a_pool_on_postgres() {
    let server = Postgres::start();
    a_killed_waiter_keeps_no_member_of_a_pool(&Lab::at(server.url()));
}

fn a_killed_waiter_keeps_no_member_of_a_pool(lab: &Lab) {
    let members = ["a", "b", "c"];
    let holds = members.map(|key| (key, acquire(lab, key)));
    let dead = lab.start(&["acquire", "--any", "a,b,c", TTL]);
    for key in members {
        lab.wait_for_line(key, 1, 1);
    }
    kill_with_short_leases(lab, dead, &members);
    for (key, token) in holds {
        release(lab, key, &token);
    }
    let next = lab.run(&["run", "a", "--and", "b", "--and", "c", "--wait=45s", "--", "true"]);
    assert_eq!(next.code, Some(0), "{next:?}");
}

#[test]
fn a_waiter_without_a_terminal_gives_signs_of_life() {
    let lab = Lab::new();
    let _holder = lab.start_holding(&[], "sleep 1000");
    let log = std::fs::File::create(lab.path("log")).unwrap();
    let _waiter = Process::of(lab.leasehold(&["run", "k", "--", "true"]).stderr(log));
    eventually("a second line", || {
        let log = std::fs::read_to_string(lab.path("log")).unwrap();
        (log.matches("for k (next in queue), held by").count() == 2).then_some(())
    });
}

/// Kills the first waiter of the keys. Each of its requests may restore the whole TTL for a moment,
/// so it is stopped while the test looks at its leases.
fn kill_with_short_leases(lab: &Lab, waiter: Process, keys: &[&str]) {
    let is_short = |key: &&str| {
        let left = lab.inspect(key)["waiters"][0]["left_ms"].as_u64();
        left.is_some_and(|left| Duration::from_millis(left) <= WAITER_LEASE)
    };
    eventually("the short leases", || {
        lab.stop(&waiter);
        if keys.iter().all(is_short) {
            return Some(());
        }
        waiter.signal("CONT");
        None
    });
    drop(waiter);
}

/// Takes a detached hold, and returns its token.
pub(crate) fn acquire(lab: &Lab, key: &str) -> String {
    token_of(&lab.run(&["acquire", key, TTL]))
}

pub(crate) fn token_of(acquired: &Finished) -> String {
    acquired.json()["token"].as_str().unwrap_or_else(|| panic!("{acquired:?}")).to_owned()
}

/// Releases a hold that must have lasted until now.
pub(crate) fn release(lab: &Lab, key: &str, token: &str) {
    let done = lab.run(&["release", key, "--token", token]);
    assert_eq!(done.code, Some(0), "{key}: {done:?}");
}
