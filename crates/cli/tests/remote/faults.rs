//! Gateways that die, freeze or lose responses. `clients/cases/faults.table` has the cases
//! that the CLI shares with the other clients.

use std::fs;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use leasehold_proxy::{Direction, Proxy};
use leasehold_testbed::Port;

use super::UNTIL_GO;
use crate::lab::{LEASEHOLD, Lab, Process, SHORT_LEASE, eventually, is_running};
use crate::serve::gateway::Gateway;

fn proxy_before(gateway: &Gateway) -> (Proxy, String) {
    let proxy = Proxy::to(gateway.address.clone()).unwrap();
    let url = format!("http://127.0.0.1:{}", proxy.port());
    (proxy, url)
}

/// Waits until a renewal has extended the lease of `k`.
fn renewal(lab: &Lab) {
    let mut least = u64::MAX;
    eventually("a renewal", || {
        let left = lab.inspect("k")["holders"][0]["left_ms"].as_u64().unwrap();
        least = least.min(left);
        (left > least).then_some(())
    });
}

/// Starts a holder and two waiters, lets `disturb` run, and expects that none of them is affected.
fn keeps_the_lock_and_the_queue<T>(lab: &Lab, url: &str, disturb: impl FnOnce() -> T) {
    let holder = lab.hold_through(url, &[], UNTIL_GO);
    let waiters = [1, 2].map(|number| {
        let script = format!("echo {number} >>order");
        let waiter = Process::of(&mut lab.through(url, &["run", "k", "--", "sh", "-c", &script]));
        // The waiter learns its place a moment after the store has queued it.
        let ages = || lab.inspect("k")["waiters"][number - 1]["age_ms"].as_u64();
        eventually("a waiter with a place", || ages().filter(|age| *age > 3000));
        waiter
    });
    let _kept = disturb();
    renewal(lab);
    let line = lab.inspect("k");
    assert_eq!(line["waiters"].as_array().unwrap().len(), 2, "{line}");
    fs::write(lab.path("go"), "").unwrap();
    for done in std::iter::once(holder).chain(waiters).map(Process::finish) {
        assert_eq!(done.code, Some(0), "{done:?}");
    }
    assert_eq!(lab.wait_for("order"), "1\n2");
}

#[test]
fn a_restart_costs_neither_the_lock_nor_a_place() {
    let (lab, port) = (Lab::new(), Port::take());
    let listen = ["--listen", &format!("127.0.0.1:{}", port.number())];
    let gateway = lab.gateway(&listen);
    keeps_the_lock_and_the_queue(&lab, &gateway.url(), || {
        gateway.process.kill();
        lab.gateway(&listen)
    });
}

#[test]
fn a_silent_gateway_leaves_the_work_to_the_next() {
    let lab = Lab::new();
    let gateways = [lab.gateway(&[]), lab.gateway(&[])];
    let (proxy, first) = proxy_before(&gateways[0]);
    let url = format!("{first},{}", gateways[1].url());
    keeps_the_lock_and_the_queue(&lab, &url, || proxy.set(leasehold_proxy::Mode::BlackHole));
}

#[test]
fn a_holder_that_is_cut_off_stops_its_command() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let (proxy, url) = proxy_before(&gateway);
    let holder = lab.hold_through(&url, &SHORT_LEASE, "trap '' TERM; started; sleep 600");
    proxy.set(leasehold_proxy::Mode::BlackHole);
    let command = lab.wait_for("started");
    let done = holder.finish();
    assert!(!is_running(&command) && done.code == Some(97), "{done:?}");
    assert!(done.stderr.contains("lost the lock on \"k\": not renewed in time"), "{done:?}");
}

#[test]
fn the_deadline_counts_from_before_the_request() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let (proxy, url) = proxy_before(&gateway);
    proxy.delay(Direction::Replies, Duration::from_millis(900));
    let grant = lab.run_through(&url, &["acquire", "k", "--ttl=10m"]).json();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    let deadline = Duration::from_millis(grant["deadline_unix_ms"].as_u64().unwrap());
    // The lease is nine minutes after the drift margin, and a slow machine only uses more of it.
    assert!(deadline + Duration::from_millis(900) <= now + Duration::from_mins(9), "{grant}");
}

#[test]
fn a_lost_response_is_not_reported_as_busy_or_lost() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let (proxy, url) = proxy_before(&gateway);
    proxy.drop_reply_to(b"/acquire ");
    let done = lab.run_through(&url, &["run", "k", "--try", "--ttl=10m", "--", "echo", "ran"]);
    assert_eq!((done.code, done.stdout.as_str()), (Some(0), "ran\n"), "{done:?}");
    assert_eq!(lab.inspect("k")["holders"], serde_json::json!([]));

    let token = lab.run(&["acquire", "other", "--ttl=10m"]).json()["token"].clone();
    proxy.drop_reply_to(b"/release ");
    let done = lab.run_through(&url, &["release", "other", "--token", token.as_str().unwrap()]);
    assert!(done.code == Some(69) && done.stderr.contains("may have taken effect"), "{done:?}");

    // A gateway that is down does not hide a busy lock.
    assert_eq!(lab.run(&["acquire", "k", "--ttl=10m"]).code, Some(0));
    let (down, url) = (Port::take(), gateway.url());
    let url = format!("http://127.0.0.1:{},{url}", down.number());
    assert_eq!(lab.run_through(&url, &["run", "k", "--try", "--", "true"]).code, Some(75));
}

#[test]
fn a_job_that_waits_inside_a_lock_finds_a_deadlock() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let nested = |outer: &str, other: &str, inner: &str| {
        let script = format!(
            "touch {outer}; until [ -e {other} ]; do sleep 0.05; done; {LEASEHOLD} {inner} -- true"
        );
        Process::of(&mut lab.through(&gateway.url(), &["run", outer, "--", "sh", "-c", &script]))
    };
    let both = [
        nested("a", "b", "once b --version=1 --wait"),
        nested("b", "a", "once a --version=1 --wait"),
    ];
    let codes = both.map(|it| it.finish().code);
    assert!(codes.contains(&Some(95)), "{codes:?}");
}
