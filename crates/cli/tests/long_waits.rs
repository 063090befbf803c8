//! Waits that take half a minute: a sign of life, and the end of a dead waiter's short lease.

use crate::lab::{Lab, Process, eventually};

#[test]
fn a_killed_waiter_does_not_keep_the_lock_for_its_ttl() {
    let lab = Lab::new();
    let holder = lab.start_holding(&[], "while ! test -e go; do sleep 0.02; done");
    let dead = lab.start(&["acquire", "k", "--ttl", "10m"]);
    lab.wait_for_line("k", 1, 1);
    // The next waiter starts after the first heartbeat, unless the machine stalls.
    let next = lab.start(&["run", "k", "--", "true"]);
    lab.wait_for_line("k", 1, 2);
    dead.signal("KILL");
    std::fs::write(lab.path("go"), "").unwrap();
    assert_eq!(holder.finish().code, Some(0));
    assert_eq!(next.finish().code, Some(0));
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
