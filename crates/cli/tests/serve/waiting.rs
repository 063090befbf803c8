//! Requests that wait: their places in line, and clients that hang up.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::json;

use crate::lab::{Lab, eventually};
use crate::serve::gateway::over_each;

#[test]
fn a_place_in_line_outlives_its_gateway() {
    over_each(|lab| {
        let [a, b] = [lab.gateway(&[]), lab.gateway(&[])];
        let holder = b.take("k", 600_000);
        let mut ask =
            json!({ "ttl_ms": 600_000, "keep_place": true, "wait_ms": 10, "owner": "first" });
        let waits = a.post("/v1/locks/k/acquire", &ask);
        assert_eq!((waits.status, &waits.body["rank"]), (202, &json!(0)), "{waits:?}");
        let second = b.begin("/v1/locks/k/acquire", &json!({ "wait_ms": 50_000 }));
        b.wait_for_line("k", 1, 2);
        a.process.kill();

        ask["place"] = waits.body["place"].clone();
        let still = b.post("/v1/locks/k/acquire", &ask);
        assert_eq!((still.status, &still.body["rank"]), (202, &json!(0)), "{still:?}");
        assert_eq!(b.release("k", &holder["token"]), true);
        ask["wait_ms"] = json!(50_000);
        let held = b.post("/v1/locks/k/acquire", &ask);
        assert_eq!(held.status, 200, "{held:?}");
        // The answer was lost, so the client asks again.
        let again = b.post("/v1/locks/k/acquire", &ask);
        assert_eq!((again.status, &again.body["fence"]), (200, &held.body["fence"]), "{again:?}");
        assert_eq!(again.body["token"], held.body["token"]);
        drop(second);
        assert_eq!(b.release("k", &held.body["token"]), true);
        // The claim has ended, and its place does not revive it.
        let over = b.post("/v1/locks/k/acquire", &ask);
        assert_eq!((over.status, over.problem()), (410, "lost"), "{over:?}");
        assert!(over.text.contains("without a `place`"), "{over:?}");
    });
}

/// While the gateways got another `--ttl` one after the other, the next gateway refused the place.
#[test]
fn a_place_goes_on_at_a_gateway_with_another_ttl() {
    let lab = Lab::new();
    let [a, b] = ["10m", "20m"].map(|ttl| lab.gateway(&["--ttl", ttl]));
    for verb in ["locks/k/acquire", "elections/k/campaign"] {
        let path = format!("/v1/{verb}");
        let holder = a.take("k", 600_000);
        let mut ask = json!({ "keep_place": true, "wait_ms": 1 });
        let waits = a.post(&path, &ask);
        assert_eq!(waits.status, 202, "{waits:?}");
        ask["place"] = waits.body["place"].clone();
        let still = b.post(&path, &ask);
        assert_eq!((still.status, &still.body["rank"]), (202, &json!(0)), "{still:?}");
        assert_eq!(b.release("k", &still.body["place"]), false);
        assert_eq!(b.release("k", &holder["token"]), true);
    }
}

#[test]
fn a_place_is_not_taken_for_a_hold_and_can_be_given_up() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let _holder = gateway.take("k", 600_000);
        let ask = json!({ "ttl_ms": 600_000, "keep_place": true, "wait_ms": 1 });
        let waits = gateway.post("/v1/locks/k/acquire", &ask).body;
        let place = json!({ "token": waits["place"] });
        for verb in ["renew", "check"] {
            let reply = gateway.post(&format!("/v1/locks/k/{verb}"), &place);
            assert_eq!((reply.status, reply.problem()), (422, "invalid"));
        }
        let changed = json!({ "ttl_ms": 1_000, "place": waits["place"] });
        let refused = gateway.post("/v1/locks/k/acquire", &changed);
        assert_eq!((refused.status, refused.problem()), (422, "invalid"), "another TTL");
        assert!(refused.text.contains("the `place` belongs"), "{refused:?}");
        gateway.wait_for_line("k", 1, 1);
        assert_eq!(gateway.release("k", &waits["place"]), false);
        gateway.wait_for_line("k", 1, 0);
    });
}

/// The TTL is so long that only the gateway can have removed the claims.
#[test]
fn a_client_that_hangs_up_leaves_nothing_behind() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let holder = gateway.take("k", 3_600_000);
        let ask = json!({ "ttl_ms": 3_600_000, "keep_place": true, "wait_ms": 50_000 });
        let waiting: Vec<_> = (0..5).map(|_| gateway.begin("/v1/locks/k/acquire", &ask)).collect();
        gateway.wait_for_line("k", 1, 5);
        drop(waiting);
        gateway.wait_for_line("k", 1, 0);

        // The lock is granted while the client hangs up.
        let waiting = gateway.begin("/v1/locks/k/acquire", &ask);
        gateway.wait_for_line("k", 1, 1);
        drop(waiting);
        assert_eq!(gateway.release("k", &holder["token"]), true);
        gateway.wait_for_line("k", 0, 0);
    });
}

/// A proxy would cut off a longer wait, and the client would lose its place.
#[test]
fn a_request_waits_no_longer_than_the_gateway_allows() {
    let lab = Lab::new();
    let gateway = lab.gateway(&["--longest-wait", "1s"]);
    let _holder = gateway.take("k", 600_000);
    let ask = json!({ "ttl_ms": 600_000, "keep_place": true, "wait_ms": 3_600_000 });
    let waits = gateway.post("/v1/locks/k/acquire", &ask);
    assert_eq!((waits.status, &waits.body["rank"]), (202, &json!(0)), "{waits:?}");
}

/// Tells the other threads if this thread fails. They would wait for its lock for ever.
struct Alarm<'a>(&'a AtomicBool);

impl Drop for Alarm<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.store(true, Ordering::Relaxed);
        }
    }
}

#[test]
fn sixty_requests_wait_at_once_and_each_is_granted() {
    each_waiting_request_is_granted::<3, 20>();
}

#[test]
fn a_thousand_requests_wait_at_once_and_each_is_granted() {
    each_waiting_request_is_granted::<20, 50>();
}

fn each_waiting_request_is_granted<const KEYS: usize, const CLIENTS: usize>() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let keys: Vec<_> = (0..KEYS).map(|number| format!("k{number}")).collect();
        let holders: Vec<_> = keys.iter().map(|key| gateway.take(key, 600_000)).collect();
        let (fences, failed) = (Mutex::new(BTreeSet::new()), AtomicBool::new(false));
        // A store that was too slow may have carried out the release.
        let release = |key: &str, token: &serde_json::Value| {
            let mut is_repeated = false;
            let held = eventually("a release", || {
                let body = json!({ "token": token });
                let reply = gateway.post(&format!("/v1/locks/{key}/release"), &body);
                assert!(matches!(reply.status, 200 | 503), "{reply:?}");
                is_repeated |= reply.status == 503;
                reply.body["held"].as_bool()
            });
            assert!(held || is_repeated, "{key} was not held");
        };
        let one = |key: &str| {
            let _alarm = Alarm(&failed);
            let mut ask = json!({ "ttl_ms": 600_000, "keep_place": true, "wait_ms": 50_000 });
            while !failed.load(Ordering::Relaxed) {
                let reply = gateway.post(&format!("/v1/locks/{key}/acquire"), &ask);
                match reply.status {
                    200 => {
                        let fence = reply.body["fence"].as_u64();
                        fences.lock().unwrap().insert((key.to_owned(), fence));
                        return release(key, &reply.body["token"]);
                    }
                    202 => ask["place"] = reply.body["place"].clone(),
                    // The store was too slow. The gateway ends a claim without a place, and a claim
                    // with a place goes on.
                    503 => assert_eq!(reply.problem(), "store-away", "{reply:?}"),
                    _ => panic!("{reply:?}"),
                }
            }
        };
        std::thread::scope(|scope| {
            let _alarm = Alarm(&failed);
            for key in keys.iter().cycle().take(KEYS * CLIENTS) {
                let thread = std::thread::Builder::new().stack_size(256 * 1024);
                thread.spawn_scoped(scope, || one(key)).unwrap();
            }
            for key in &keys {
                eventually("all waiters", || {
                    assert!(!failed.load(Ordering::Relaxed), "a client failed");
                    let line = gateway.get(&format!("/v1/locks/{key}")).body;
                    let waiters = line["waiters"].as_array().map_or(0, Vec::len);
                    (waiters == CLIENTS).then_some(())
                });
            }
            // Other requests are answered meanwhile.
            let other = gateway.take("other", 60_000);
            assert_eq!(gateway.release("other", &other["token"]), true);
            for (key, holder) in keys.iter().zip(&holders) {
                release(key, &holder["token"]);
            }
        });
        assert_eq!(fences.into_inner().unwrap().len(), KEYS * CLIENTS);
    });
}

#[test]
fn more_requests_than_allowed_are_told_so() {
    let lab = Lab::new();
    for (option, status, problem) in
        [("--max-waiting-each", 429, "too-many-waiting"), ("--max-waiting", 503, "overloaded")]
    {
        let gateway = lab.gateway(&[option, "1"]);
        let holder = gateway.take("k", 600_000);
        let waiting = gateway.begin("/v1/locks/k/acquire", &json!({ "wait_ms": 50_000 }));
        gateway.wait_for_line("k", 1, 1);
        let refused = gateway.post("/v1/locks/k/acquire", &json!({ "wait_ms": 1 }));
        assert_eq!((refused.status, refused.problem()), (status, problem), "{refused:?}");
        assert_eq!(refused.headers["retry-after"], "1");
        // A request that does not wait needs no room.
        assert_eq!(gateway.post("/v1/locks/k/acquire", &json!({})).status, 409);
        drop(waiting);
        // The next holder would otherwise be the claim of a client that is gone.
        gateway.wait_for_line("k", 1, 0);
        gateway.release("k", &holder["token"]);
    }
}
