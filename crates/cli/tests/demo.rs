//! The demo, on real stores: everything in its picture happens.

use crate::lab::{Lab, Process, children_of, eventually, signal, wait_for_end};
use leasehold_testbed::Redis;

/// The events of the picture, in their order.
const STORY: [&str; 19] = [
    "granted, fence",
    "denied: held by Node",
    "wait in the queue behind Node",
    "woken and granted after",
    "killed (SIGKILL)",
    "freed and granted after",
    "paused (SIGSTOP)",
    "expired and granted after",
    "rejected: stale, has seen fence",
    "elected, fence",
    "the leader is at 10.0.0.1:8080",
    "the leader is at 10.0.0.1:9090",
    "killed (SIGKILL) while leading",
    "elected after",
    "the leader is at 10.0.0.2:8080",
    "Node A is running it",
    "killed (SIGKILL) before finishing",
    "run it, after",
    "Node B finished it",
];

/// The first events of the story, which are about the lock.
const OF_THE_LOCK: usize = 9;

fn tells_the_story(lab: &Lab, story: &[&str]) {
    let done = lab.start(&["demo", "--ttl", "6s", "--color", "always"]).finish_slowly();
    assert_eq!(done.code, Some(0), "{done:?}");
    assert!(done.stdout.contains('\u{1b}'), "{done:?}");
    let mut rest = done.stdout.as_str();
    for part in story {
        let at = rest.find(part).unwrap_or_else(|| panic!("no {part:?} where expected: {done:?}"));
        rest = &rest[at..];
    }
    let drawing = std::fs::read_to_string(lab.path("leasehold-demo.svg")).unwrap();
    assert!(story.iter().all(|part| drawing.contains(part)), "{drawing}");
    for part in STORY.iter().filter(|part| !story.contains(part)) {
        assert!(!drawing.contains(part), "{part:?}: {drawing}");
    }
}

#[test]
fn the_demo_tells_its_story_over_the_embedded_store() {
    let lab = Lab::new();
    tells_the_story(&lab, &STORY);
    let jobs = lab.run(&["jobs"]);
    assert_eq!((jobs.code, jobs.stdout.as_str()), (Some(0), ""), "it cleans up: {jobs:?}");
}

#[test]
fn the_demo_tells_its_story_over_redis() {
    let redis = Redis::start();
    tells_the_story(&Lab::patient(redis.url()), &STORY);
}

#[test]
fn the_demo_leaves_out_what_a_store_without_records_cannot_play() {
    let servers = Redis::options().append_only().start_quorum(3);
    tells_the_story(&Lab::patient(servers.url()), &STORY[..OF_THE_LOCK]);
}

#[test]
fn the_demo_says_where_it_cannot_be_drawn() {
    let lab = Lab::new();
    for place in ["/nowhere/demo.svg", "/proc/demo.svg", "."] {
        let done = lab.run(&["demo", "--svg", place]);
        assert_eq!(done.code, Some(64), "{done:?}");
        let told = done.stderr.contains(place) && done.stderr.contains("--svg");
        assert!(told && done.stdout.is_empty(), "{done:?}");
    }
}

#[test]
fn a_demo_that_fails_leaves_the_earlier_picture() {
    let lab = Lab::new();
    std::fs::write(lab.path("leasehold-demo.svg"), "earlier").unwrap();
    let done = lab.run(&["demo", "--store", "redis://127.0.0.1:1"]);
    assert_eq!(done.code, Some(69), "{done:?}");
    assert_eq!(std::fs::read_to_string(lab.path("leasehold-demo.svg")).unwrap(), "earlier");
    let left = std::fs::read_dir(lab.path(".")).unwrap().count();
    assert_eq!(left, 1, "nothing else is left");
}

/// The demo stops one of its nodes. Once, this node stayed for ever if the demo was killed then.
#[test]
fn a_stopped_node_ends_with_the_demo() {
    let lab = Lab::new();
    let told = std::fs::File::create(lab.path("told")).unwrap();
    let demo = Process::of(lab.leasehold(&["demo", "--ttl", "1m"]).stdout(told));
    eventually("an answer to each node", || {
        std::fs::read_to_string(lab.path("told")).unwrap().contains("denied").then_some(())
    });
    let node = children_of(demo.id())[0];
    signal(node, "STOP");
    demo.signal("KILL");
    wait_for_end(&node.to_string());
}
