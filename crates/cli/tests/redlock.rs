//! The program over a quorum of Redis servers.

use crate::lab::{Finished, Lab};
use leasehold_testbed::Redis;

#[test]
fn a_command_runs_under_a_majority_and_not_without_one() {
    let servers = Redis::options().append_only().start_quorum(3);
    let lab = Lab::patient(servers.url());
    let run = ["run", "k", "--try", "--", "sh", "-c", "echo fence $LEASEHOLD_FENCE"];
    servers[1].kill();
    let done = lab.run(&run);
    assert_eq!(done.code, Some(0), "{done:?}");
    let fence = |done: &Finished| -> u64 {
        done.stdout.trim().strip_prefix("fence ").expect("a fence").parse().expect("a number")
    };
    let first = fence(&done);
    servers[1].start_again();
    servers[0].cli(&["SET", "k", "theirs"]);
    let done = lab.run(&run);
    assert_eq!(done.code, Some(0), "one of three is a minority: {done:?}");
    assert!(fence(&done) > first, "{done:?}");
    servers[2].cli(&["SET", "k", "theirs"]);
    let done = lab.run(&run);
    assert_eq!(done.code, Some(75), "busy: {done:?}");
    servers[1].kill();
    servers[2].kill();
    let done = lab.run(&run);
    assert_eq!(done.code, Some(69), "no majority: {done:?}");
    for redis in &*servers {
        let name = format!("127.0.0.1:{}", redis.port());
        assert!(done.stderr.contains(&name), "every vote is told: {done:?}");
    }
}

#[test]
fn servers_that_may_evict_are_rejected_with_the_fix() {
    let options = Redis::options().append_only().config("maxmemory", "1gb");
    let servers = options.config("maxmemory-policy", "volatile-lru").start_quorum(3);
    let lab = Lab::patient(servers.url());
    let done = lab.run(&["run", "k", "--", "echo", "ran"]);
    assert!(done.code != Some(0) && done.stdout.is_empty(), "{done:?}");
    assert!(done.stderr.contains("`maxmemory-policy` to `noeviction`"), "{done:?}");
    let done = lab.run(&["doctor"]);
    assert!(done.stdout.contains("CONFIG SET maxmemory-policy noeviction"), "{done:?}");
}
