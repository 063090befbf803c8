//! Locks through several gateways of one store.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::json;

use crate::lab::eventually;
use crate::serve::gateway::over_each;

#[test]
fn two_gateways_exclude_each_other_and_fences_grow() {
    const CLIENTS: usize = 8;
    const ROUNDS: usize = 10;
    over_each(|lab| {
        let gateways = [lab.gateway(&[]), lab.gateway(&[])];
        let (busy, fences) = (AtomicBool::new(false), Mutex::new(Vec::new()));
        std::thread::scope(|scope| {
            for client in 0..CLIENTS {
                let (gateways, busy, fences) = (&gateways, &busy, &fences);
                scope.spawn(move || {
                    for round in 0..ROUNDS {
                        let mut ask =
                            json!({ "ttl_ms": 60_000, "keep_place": true, "wait_ms": 50_000 });
                        // Each poll goes to the other gateway.
                        let mut polls = client + round;
                        let grant = loop {
                            let reply = gateways[polls % 2].post("/v1/locks/k/acquire", &ask);
                            if reply.status == 200 {
                                break reply.body;
                            }
                            assert_eq!(reply.status, 202, "{reply:?}");
                            ask["place"] = reply.body["place"].clone();
                            polls += 1;
                        };
                        assert!(!busy.swap(true, Ordering::SeqCst), "two hold the lock");
                        fences.lock().unwrap().push(grant["fence"].as_u64().unwrap());
                        busy.store(false, Ordering::SeqCst);
                        let other = &gateways[(polls + 1) % 2];
                        assert_eq!(other.release("k", &grant["token"]), true);
                    }
                });
            }
        });
        let fences = fences.into_inner().unwrap();
        assert_eq!(fences.len(), CLIENTS * ROUNDS);
        assert!(fences.is_sorted_by(|a, b| a < b), "{fences:?}");
    });
}

#[test]
fn any_gateway_renews_checks_and_releases_a_hold() {
    over_each(|lab| {
        let [a, b] = [lab.gateway(&[]), lab.gateway(&[])];
        let grant = a.take("jobs%2F42", 60_000);
        assert_eq!(grant["key"], "jobs/42");
        let hold = json!({ "token": grant["token"] });
        for gateway in [&a, &b] {
            for verb in ["renew", "check"] {
                let reply = gateway.post(&format!("/v1/locks/jobs%2F42/{verb}"), &hold);
                assert_eq!(reply.status, 200, "{reply:?}");
                // A tenth of the TTL is the margin for the clocks.
                assert!((1..=54_000).contains(&reply.body["left_ms"].as_u64().unwrap()));
            }
        }
        assert_eq!(a.post("/v1/locks/jobs%2F42/check", &hold).body["fence"], grant["fence"]);
        let other = b.take("other", 60_000);
        let many = json!({ "holds": [
            { "key": "jobs/42", "token": grant["token"] },
            { "key": "other", "token": other["token"] },
            { "key": "third", "token": other["token"] },
            { "key": "", "token": other["token"] },
        ] });
        let renewed = a.post("/v1/renew", &many).body["holds"].clone();
        assert!(renewed[0]["left_ms"].is_u64() && renewed[1]["left_ms"].is_u64(), "{renewed}");
        assert_eq!(renewed[2]["problem"]["status"], 422, "{renewed}");
        assert_eq!(renewed[3]["problem"]["status"], 422, "{renewed}");
        // This once ended the hold that the token belongs to.
        let mixed_up = json!({ "token": other["token"] });
        assert_eq!(b.post("/v1/locks/jobs%2F42/release", &mixed_up).problem(), "invalid");
        assert_eq!(a.post("/v1/locks/other/renew", &mixed_up).status, 200);

        assert_eq!(b.release("jobs%2F42", &grant["token"]), true);
        // The request may be repeated, for example after a lost answer.
        assert_eq!(a.release("jobs%2F42", &grant["token"]), false);
        for verb in ["renew", "check"] {
            let reply = a.post(&format!("/v1/locks/jobs%2F42/{verb}"), &hold);
            assert_eq!((reply.status, reply.problem()), (410, "lost"));
        }
    });
}

#[test]
fn a_hold_that_nobody_renews_goes_to_the_next() {
    over_each(|lab| {
        let [a, b] = [lab.gateway(&[]), lab.gateway(&[])];
        // A busy machine may need longer than this TTL to answer.
        let first = eventually("a short hold", || {
            let reply = a.post("/v1/locks/k/acquire", &json!({ "ttl_ms": 300 }));
            (reply.status == 200).then_some(reply.body)
        });
        let next = b.post("/v1/locks/k/acquire", &json!({ "wait_ms": 50_000, "ttl_ms": 60_000 }));
        assert_eq!(next.status, 200, "{next:?}");
        assert!(next.body["fence"].as_u64() > first["fence"].as_u64());
        let lost = a.post("/v1/locks/k/renew", &json!({ "token": first["token"] }));
        assert_eq!((lost.status, lost.problem()), (410, "lost"));
        assert_eq!(a.release("k", &first["token"]), false);
        assert_eq!(a.release("k", &next.body["token"]), true, "the next hold stands");
    });
}

#[test]
fn readers_share_a_key_and_slots_have_a_limit() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let ask = |key: &str, body| gateway.post(&format!("/v1/locks/{key}/acquire"), &body).status;
        assert_eq!(ask("rows", json!({ "shared": true })), 200);
        assert_eq!(ask("rows", json!({ "shared": true })), 200);
        assert_eq!(ask("rows", json!({})), 409);
        assert_eq!(ask("pool", json!({ "slots": 3, "units": 2 })), 200);
        assert_eq!(ask("pool", json!({ "slots": 3, "units": 2 })), 409);
        assert_eq!(ask("pool", json!({ "slots": 3 })), 200);
        let other = gateway.post("/v1/locks/pool/acquire", &json!({ "slots": 5 }));
        assert_eq!((other.status, other.problem()), (409, "disagrees"));
    });
}

#[test]
fn operators_see_the_line_and_end_one_hold() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let ask = json!({ "owner": "web-1", "note": "nightly", "ttl_ms": 60_000 });
        let grant = gateway.post("/v1/locks/jobs%2F1/acquire", &ask).body;
        gateway.take("other", 60_000);
        let listed = gateway.get("/v1/locks?prefix=jobs%2F").body;
        assert_eq!(listed, json!({ "found": 1, "keys": ["jobs/1"] }));
        let line = gateway.get("/v1/locks/jobs%2F1").text;
        assert!(line.contains("web-1") && line.contains("nightly"), "{line}");
        let secret = grant["token"].as_str().unwrap().rsplit_once('.').unwrap().1;
        assert!(!line.contains(secret), "the claim ends the hold: {line}");
        let refused = gateway.post("/v1/locks/jobs%2F1/acquire", &json!({}));
        assert_eq!((refused.status, refused.problem()), (409, "held"));
        assert_eq!(refused.body["holder"]["owner"], "web-1");

        // An operator saw an earlier hold. The present hold stands.
        let fence = grant["fence"].as_u64().unwrap();
        let end = |fence| gateway.post("/v1/locks/jobs%2F1/break", &json!({ "fence": fence })).body;
        assert_eq!(end(fence - 1)["holders"], json!([]));
        assert_eq!(end(fence)["holders"][0]["owner"], "web-1");
        let lost = gateway.post("/v1/locks/jobs%2F1/check", &json!({ "token": grant["token"] }));
        assert_eq!(lost.status, 410);
    });
}
