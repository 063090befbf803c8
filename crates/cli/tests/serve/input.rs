//! Bad input of every kind, keys with every character, and rates.

use serde_json::json;

use crate::lab::{Lab, eventually};
use crate::serve::gateway::{Gateway, over_each};

#[test]
fn bad_input_is_refused_with_the_reason() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let json = Some("application/json");
    let large = format!("{{\"note\": \"{}\"}}", "x".repeat(300_000));
    let long = format!("/v1/locks/{}/acquire", "k".repeat(513));
    let acquire = "/v1/locks/k/acquire";
    let take = "/v1/limits/k/take";
    for (method, path, kind, body, status, problem, says) in [
        ("POST", acquire, json, "", 422, "invalid", "must be at least {}"),
        ("POST", acquire, json, "{", 422, "invalid", "line 1"),
        ("POST", acquire, json, "[]", 422, "invalid", "a JSON object"),
        ("POST", acquire, json, "\u{0}", 422, "invalid", "request body"),
        ("POST", acquire, json, r#"{"ttl": 1}"#, 422, "invalid", "ttl_ms"),
        ("POST", acquire, json, r#"{"ttl_ms": "1"}"#, 422, "invalid", "`ttl_ms`: "),
        ("POST", acquire, json, r#"{"ttl_ms": -1}"#, 422, "invalid", "whole"),
        ("POST", acquire, json, r#"{"ttl_ms": 0}"#, 422, "invalid", "apply the settings"),
        ("POST", acquire, json, r#"{"ttl_ms": 18446744073709551615}"#, 422, "invalid", "TTL"),
        ("POST", acquire, json, r#"{"slots": 0}"#, 422, "invalid", "limit"),
        ("POST", acquire, json, r#"{"slots": 2, "units": 3}"#, 422, "invalid", "2"),
        ("POST", acquire, json, r#"{"units": 2}"#, 422, "invalid", "slots"),
        ("POST", acquire, json, r#"{"shared": true, "slots": 2}"#, 422, "invalid", "shared"),
        ("POST", acquire, json, r#"{"note": "\u0000"}"#, 422, "invalid", "the note of \"k\""),
        ("POST", acquire, json, r#"{"owner": "\u0000"}"#, 422, "invalid", "NUL"),
        ("POST", acquire, json, r#"{"place": "x"}"#, 422, "invalid", "place"),
        ("POST", acquire, json, r#"{"place": "place.x"}"#, 422, "invalid", "place"),
        ("POST", acquire, json, &large, 413, "too-large", "262144"),
        ("POST", acquire, Some("text/plain"), "{}", 415, "not-json", "application/json"),
        ("POST", acquire, None, "{}", 415, "not-json", "application/json"),
        ("POST", "/v1/locks/k/renew", json, "{}", 422, "invalid", "token"),
        ("POST", "/v1/locks/k/renew", json, r#"{"token": "x"}"#, 422, "invalid", "token"),
        ("POST", "/v1/locks/%00/acquire", json, "{}", 422, "invalid", "NUL"),
        ("POST", "/v1/locks/%FF/acquire", json, "{}", 422, "invalid", "UTF-8"),
        ("POST", &long, json, "{}", 422, "invalid", "512"),
        ("POST", "/v1/locks//acquire", json, "{}", 422, "invalid", "empty"),
        ("POST", "/v1/locks/a/b/acquire", json, "{}", 404, "not-found", "%2F"),
        ("POST", "/v1/v1/renew", json, "{}", 404, "not-found", "`/v1/v1/renew`"),
        ("GET", acquire, None, "", 405, "not-allowed", "openapi"),
        ("POST", "/v1/locks/a?b/acquire", json, "{}", 405, "not-allowed", "`/v1/locks/a`"),
        ("POST", "/v1/locks/k/acquire?ttl_ms=5", json, "{}", 422, "invalid", "in its JSON body"),
        ("GET", "/v1/locks?prefx=a", None, "", 422, "invalid", "prefix"),
        ("GET", "/v1/locks/k?most=few", None, "", 422, "invalid", "most"),
        ("POST", "/v1/locks/k/break", json, r#"{"reason": "\u0000"}"#, 422, "invalid", "reason"),
        ("POST", "/v1/elections/k/campaign", json, r#"{"slots": 2}"#, 422, "invalid", "leader"),
        ("POST", "/v1/jobs/k/end", json, r#"{"token": "x"}"#, 422, "invalid", "fence"),
        ("POST", take, json, "{}", 422, "invalid", "rate"),
        ("POST", take, json, r#"{"rate": "fast"}"#, 422, "invalid", "100/s"),
        ("POST", take, json, r#"{"rate": "1/s", "burst": 0}"#, 422, "invalid", "burst"),
        ("POST", take, json, r#"{"rate": "1/s", "permits": 2}"#, 422, "invalid", "burst"),
    ] {
        let reply = gateway.send(method, path, kind, body.as_bytes());
        let request = format!("{method} {path} {}", &body[..body.len().min(80)]);
        assert_eq!((reply.status, reply.problem()), (status, problem), "{request}: {reply:?}");
        let detail = reply.body["detail"].as_str().unwrap();
        assert!(detail.contains(says), "{request}: {detail}");
    }
    assert_eq!(gateway.get("/v1/locks").body["found"], 0, "nothing was taken");
}

#[test]
fn a_client_can_require_a_version() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let version = env!("CARGO_PKG_VERSION");
    let acquire = |body| gateway.post("/v1/locks/k/acquire", &body);

    let too_old = acquire(json!({ "min_version": "10.0.0" }));
    assert_eq!(too_old.problem(), "unsupported");
    let detail = too_old.body["detail"].as_str().unwrap();
    assert!(detail.contains(version) && detail.contains("10.0.0"), "{detail}");
    for body in [
        json!({ "min_version": "new" }),
        json!({ "min_version": 3 }),
        json!({ "min_version": version, "ttl": 1 }),
    ] {
        let invalid = acquire(body);
        assert_eq!(invalid.problem(), "invalid");
        assert_eq!(invalid.headers["leasehold-version"], version);
    }
    assert_eq!(gateway.get("/v1/locks").body["found"], 0, "nothing was taken");

    for (key, minimum) in [("same", version), ("older", "0.2.10")] {
        let grant =
            gateway.take_or_queue(key, json!({ "min_version": minimum, "ttl_ms": 60_000.0 }));
        assert!(grant["left_ms"].as_u64() > Some(30_000), "{grant}");
    }
}

/// Each character that has a meaning in a URL, and some that have one in a store.
#[test]
fn any_key_fits_into_a_path() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let paths = [
            ("jobs%2F42", "jobs/42"),
            ("jobs%2f%2F", "jobs//"),
            ("%3F%23%26%3D%2B%25%3B%3A%40", "?#&=+%;:@"),
            ("%252F", "%2F"),
            ("a+b", "a+b"),
            ("a%20b", "a b"),
            ("%22%0A%5C%7B%7D%2A%5B", "\"\n\\{}*["),
            ("k%C3%B6nig%F0%9F%94%92", "könig🔒"),
            ("acquire", "acquire"),
        ];
        let grants = paths.map(|(path, key)| {
            let grant = gateway.take(path, 60_000);
            assert_eq!(grant["key"], key);
            grant
        });
        let listed = gateway.get("/v1/locks").body;
        for ((path, key), grant) in paths.into_iter().zip(grants) {
            assert!(listed["keys"].as_array().unwrap().contains(&json!(key)), "{listed}");
            assert_eq!(gateway.get(&format!("/v1/locks/{path}")).body["key"], key);
            assert_eq!(gateway.release(path, &grant["token"]), true);
        }
    });
}

#[test]
fn callers_with_different_rates_are_warned_of_once() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        for _ in 0..10 {
            for rate in ["100/s", "50/s"] {
                let reply = gateway.post("/v1/limits/api/take", &json!({ "rate": rate }));
                // An answer of the store that takes longer than a second is a 503.
                assert!(matches!(reply.status, 200 | 503), "{reply:?}");
            }
        }
        let log = gateway.logged("other clients limit this key");
        let warnings = log.matches("other clients limit this key").count();
        // A limiter is forgotten if the machine stands still for long.
        assert!((1..8).contains(&warnings), "{log}");
    });
}

/// Takes all permits of a key. `false` if an answer of the store was late, because nobody knows
/// then whether its permit was taken.
fn share_a_rate(gateways: &[Gateway; 2], key: &str) -> bool {
    // No permit comes back while the test runs.
    let ask = json!({ "rate": "4/d", "permits": 1 });
    let take = |gateway: &Gateway| gateway.post(&format!("/v1/limits/{key}/take"), &ask);
    for taken in 0..4_usize {
        let reply = take(&gateways[taken % 2]);
        if reply.status == 503 {
            return false;
        }
        assert_eq!((reply.status, &reply.body["allowed"]), (200, &json!(true)), "{reply:?}");
        assert_eq!(reply.headers["ratelimit-limit"], "4");
        assert_eq!(reply.headers["ratelimit-remaining"], (3 - taken).to_string());
    }
    let refused = take(&gateways[0]);
    if refused.status == 503 {
        return false;
    }
    assert_eq!((refused.status, refused.problem()), (429, "exceeded"));
    assert_eq!(refused.headers["ratelimit-remaining"], "0");
    let wait = refused.body["decision"]["retry_after_ms"].as_u64().unwrap();
    let header: u64 = refused.headers["retry-after"].to_str().unwrap().parse().unwrap();
    assert!(wait > 0 && header == wait.div_ceil(1_000), "{refused:?}");
    // Every other permit was taken at this gateway.
    let listed = json!({
        "key": key, "rate": "4/d", "limit": 4, "remaining": 0, "taken": 2, "refused": 1,
    });
    // The list lacks a rate for which the store answers late.
    let found = eventually("the rate in the list", || {
        let list = gateways[0].get("/v1/limits").body;
        list["rates"].as_array()?.iter().find(|rate| rate["key"] == key).cloned()
    });
    assert_eq!(found, listed);
    true
}

#[test]
fn callers_share_a_rate_across_gateways() {
    over_each(|lab| {
        let gateways = [lab.gateway(&[]), lab.gateway(&[])];
        let in_time = ["a", "b", "c", "d", "e"].into_iter().any(|key| share_a_rate(&gateways, key));
        assert!(in_time, "the store never answers within a second");
    });
}

#[test]
fn the_names_of_leasehold_are_refused_on_each_path() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let api = gateway.get("/openapi.json").body;
    let paths = api["paths"].as_object().unwrap().iter().filter(|(path, _)| path.contains('{'));
    for (path, methods) in paths {
        let method = methods.as_object().unwrap().keys().next().unwrap().to_uppercase();
        for key in ["leasehold:jobs", "leasehold.jobs", "leasehold%3Aexperience%3Ak"] {
            let path = path.replace("{key}", key).replace("{store}", key);
            let reply = gateway.send(&method, &path, Some("application/json"), b"{}");
            assert!(reply.status == 422 && reply.text.contains("reserved"), "{path}: {reply:?}");
            assert!(reply.text.contains("Use a different key"), "{path}: {reply:?}");
        }
    }
    let many = json!({ "holds": [{ "key": "leasehold:jobs", "token": "x" }] });
    assert!(gateway.post("/v1/renew", &many).text.contains("Use a different key"));
    gateway.take("leasehold.jobs2", 60_000);
}

#[test]
fn a_refusal_repeats_little_of_a_long_input() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let long = "é".repeat(100_000);
    let far = format!("/{}", "x".repeat(20_000));
    for (path, ask) in [
        ("/v1/jobs/k/begin", json!({ "cron": long })),
        ("/v1/jobs/k/begin", json!({ "cron": "0 3 * * *", "zone": long })),
        ("/v1/jobs/k/begin", json!({ "version": long })),
        ("/v1/limits/k/take", json!({ "rate": long })),
        ("/v1/renew", json!({ "holds": [{ "key": long, "token": "x" }] })),
        (far.as_str(), json!({})),
    ] {
        let reply = gateway.post(path, &ask);
        assert!(reply.text.contains("\"detail\""), "{}", reply.status);
        assert!(reply.text.len() < 10_000, "{} bytes from {path:.30}", reply.text.len());
    }
}

#[test]
fn a_label_of_the_metrics_keeps_its_backslashes() {
    let lab = Lab::new();
    let gateway = lab.gateway(&["--metric-key", r#"a\\b\"*"#]);
    gateway.take("a%5C%5Cb%5C%22c", 60_000);
    let page = gateway.get("/metrics").text;
    assert!(page.contains(r#"leasehold_held{key="a\\\\b\\\"*"} 1"#), "{page}");
}
