//! The dashboard, in a headless Chromium.

mod on_call;

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use leasehold::store::{Claim, ClaimId, Terms, Together};
use leasehold::{Client, Key, Note};
use leasehold_testbed::{Output, Process, Redis, require};
use serde_json::json;

use crate::advise::note_holds;
use crate::lab::{LONG_PERIOD, Lab, eventually};
use crate::serve::access::{entry, guarded};
use crate::serve::gateway::Gateway;
use crate::serve::overview::make_trouble;

/// Starts a walk of `dashboard.mjs`. A picture of its end stays in `target/tmp`.
fn walk(lab: &Lab, gateway: &Gateway, name: &str) -> Process {
    start_script(lab, gateway, "dashboard.mjs", name)
}

fn start_script(lab: &Lab, gateway: &Gateway, script: &str, name: &str) -> Process {
    let _ = require("chromium", "chromium");
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/serve").join(script);
    let profile = lab.path("profile");
    let picture = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.png"));
    let address = gateway.address.clone().into();
    let arguments = [script.into(), name.into(), address, profile.into(), picture.into()];
    let log = lab.path("walk.log");
    // The browser keeps files in the home directory, too.
    let env = [("HOME".into(), lab.path("").into()), ("TZ".into(), "Asia/Tokyo".into())];
    Process::start(&require("node", "nodejs"), &arguments, &env, &log, Output::Lines)
}

fn succeeds(mut walk: Process) {
    assert_eq!(walk.wait(), 0, "{}", walk.log());
}

#[test]
fn a_click_breaks_a_hold_and_the_log_has_the_reason() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    succeeds(walk(&lab, &gateway, "a hold is seen and broken"));
    let log = gateway.logged("broke a hold");
    assert!(log.contains("it hangs"), "{log}");
    assert!(log.contains("(fence ") && !log.contains("Some("), "{log}");
}

#[test]
fn jobs_leaders_and_the_health_of_the_store_are_shown() {
    let lab = Lab::new();
    let job = lab.run(&["once", "report", "--every", LONG_PERIOD, "--", "sh", "-c", "exit 3"]);
    assert_eq!(job.code, Some(3), "{job:?}");
    let office = lab.run(&["elect", "scheduler", "--as", "10.0.0.7:8080", "--", "true"]);
    assert_eq!(office.code, Some(0), "{office:?}");
    let gateway = lab.gateway(&[]);
    succeeds(walk(&lab, &gateway, "jobs, leaders and the store are shown"));
}

#[test]
fn failure_reasons_freezes_and_all_holders_are_shown() {
    let lab = Lab::new();
    let late = ["once", "yearly", "--cron", "0 0 1 1 *", "--no-later-than", "1ms", "--", "true"];
    assert_eq!(lab.run(&late).code, Some(99));
    let gateway = lab.gateway(&[]);
    let turn = &gateway.post("/v1/jobs/sync/begin", &json!({ "version": "1" })).body["turn"];
    let reason = "ValueError: <b>no</b> table";
    let end = json!({
        "token": turn["token"], "fence": turn["fence"], "ok": false, "failure_reason": reason,
    });
    assert_eq!(gateway.post("/v1/jobs/sync/end", &end).status, 200);
    for owner in ["web-1", "web-2", "web-3", "web-4"] {
        gateway.take_or_queue("imports", json!({ "owner": owner, "slots": 3, "ttl_ms": 600_000 }));
    }
    // This freeze is queued behind a holder.
    gateway.take("deploy%2Feu", 600_000);
    for key in ["deploy/eu", "deploy/us"] {
        let frozen = lab.run(&["freeze", key, "--for", "2h", "--reason", "sale <b>week</b>"]);
        assert_eq!(frozen.code, Some(0), "{frozen:?}");
    }
    succeeds(walk(&lab, &gateway, "reasons, freezes and holders are shown"));
}

#[test]
fn a_click_retries_a_job_or_lifts_a_freeze() {
    let lab = Lab::new();
    let migrate = |command| lab.run(&["once", "db/schema", "--version", "v1", "--", command]).code;
    // Unlike the CLI, a library records the run without its hold.
    let client = leasehold::blocking::Client::open(&lab.store()).unwrap();
    let failed = client.migrate("db/schema", "v1", |_| Err::<(), Box<dyn Error>>("full".into()));
    assert_eq!((failed.is_err(), migrate("true")), (true, Some(99)));
    for line in [
        "once tick --every 1s -- true",
        "pause tick --reason <b>audit</b> --for 3s",
        "freeze deploy --for 2h --reason sale",
        "slots old 3",
        "forget old --reason retired",
    ] {
        let done = lab.run(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(done.code, Some(0), "{done:?}");
    }
    succeeds(walk(&lab, &lab.gateway(&[]), "a job is retried and a freeze is lifted"));
    assert_eq!(migrate("true"), Some(0));
}

#[test]
fn the_page_of_a_key_names_a_quarantine() {
    let redis = Redis::start();
    let lab = Lab::patient(format!("{}?quarantine=15m", redis.url()));
    succeeds(walk(&lab, &lab.gateway(&[]), "a key in quarantine is not free"));
}

#[test]
fn the_incidents_of_a_night_are_on_one_page() {
    let lab = Lab::new();
    crate::incidents::have_a_bad_night(&lab);
    succeeds(walk(&lab, &lab.gateway(&[]), "the incidents are listed"));
}

#[test]
fn the_page_of_a_key_shows_the_deadlock_and_the_advice() {
    let lab = Lab::new();
    note_holds(&lab, "a", 2);
    let gateway = lab.gateway(&[]);
    succeeds(walk(&lab, &gateway, "a deadlock is drawn and a TTL is advised"));
}

#[test]
fn the_printed_link_opens_the_dashboard() {
    let lab = Lab::new();
    let gateway = lab.gateway_with_token(&[]);
    gateway.take("k", 600_000);
    succeeds(walk(&lab, &gateway, "the link with the token is opened"));
}

#[test]
fn the_dashboard_asks_for_a_token_and_keeps_to_its_scope() {
    let lab = Lab::new();
    let tokens = [
        entry("writer", "writer", "{ verbs = [\"acquire\"] }"),
        entry("reader", "reader", "{ prefix = \"key\", verbs = [\"read\"] }"),
    ];
    let mut gateway = guarded(&lab, &tokens.concat());
    gateway.address = gateway.address.replace("0.0.0.0", "127.0.0.1");
    gateway.token = Some("writer".to_owned());
    for number in 0..120 {
        gateway.take(&format!("key-{number}"), 600_000);
    }
    gateway.take("other", 600_000);
    succeeds(walk(&lab, &gateway, "a token is asked for and a key is found"));
}

/// Takes so many keys in a few steps. The holds outlast this function.
fn take_many(lab: &Lab, keys: impl Iterator<Item = String>) {
    let claims = (0_u128..).zip(keys).map(|(number, key)| {
        let id = ClaimId::from_random(number.to_be_bytes());
        Claim::exclusive(id, Key::new(&key).unwrap(), Note::default())
    });
    let claims: Vec<Claim> = claims.collect();
    let terms = Terms { ttl: Duration::from_hours(1), owner: Note::default(), detached: true };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let client = Client::open(&lab.store()).unwrap();
        let session = client.store().open(&terms).await.unwrap();
        for some in claims.chunks(50) {
            let entered = client.store().enter_all(&session, some).await.unwrap();
            assert!(matches!(entered, Together::Held(_)), "{entered:?}");
        }
    });
}

#[test]
fn ten_thousand_keys_fit_on_a_phone() {
    let lab = Lab::new();
    take_many(&lab, (0..10_000).map(|number| format!("jobs/{}/{number}", number % 10)));
    let gateway = lab.gateway(&[]);
    succeeds(walk(&lab, &gateway, "ten thousand keys fit on a phone"));
}

#[test]
fn the_first_screen_shows_the_trouble_among_many_keys() {
    let server = Redis::start();
    let lab = Lab::at(format!("{}?timeout=20s", server.url()));
    take_many(&lab, (0..500).map(|number| format!("orders/{number}")));
    let gateway = lab.gateway(&[]);
    make_trouble(&lab, &gateway);
    succeeds(walk(&lab, &gateway, "trouble comes first"));
}

#[test]
fn the_dashboard_says_that_its_gateway_is_gone() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let mut walk = walk(&lab, &gateway, "a gateway that is gone is told");
    assert_eq!(walk.line().as_deref(), Some("kill it"), "{}", walk.log());
    gateway.process.kill();
    succeeds(walk);
}

#[test]
fn a_browser_runs_only_the_scripts_of_the_gateway() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let page = gateway.get("/");
    let policy = page.headers["content-security-policy"].to_str().unwrap();
    assert!(policy.contains("default-src 'none'") && !policy.contains("unsafe"), "{policy}");
    assert!(!page.text.contains("<script>") && !page.text.contains(" style="), "{}", page.text);
    let files = page.text.split("\"dashboard/").skip(1).map(|rest| rest.split('"').next().unwrap());
    for file in files {
        let reply = gateway.get(&format!("/dashboard/{file}"));
        assert_eq!(
            (reply.status, &reply.headers["x-content-type-options"]),
            (200, &"nosniff".parse().unwrap())
        );
    }
}

#[test]
fn lines_are_sorted_filtered_and_searched_on_the_server() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let claim = |key: &str, owner: &str, note: &str, hours: u64| {
        let ask = json!({ "owner": owner, "note": note, "ttl_ms": hours * 3_600_000 });
        gateway.take_or_queue(key, ask);
    };
    claim("c", "Web-1", "", 2);
    claim("a", "web-2", "Zürich", 3);
    claim("b", "cron", "", 1);
    for key in ["b", "c", "c"] {
        claim(key, &format!("waiter-{key}"), "", 1);
    }
    let keys = |query: &str| {
        let page = gateway.get(&format!("/v1/lines?{query}")).body;
        let lines = page["lines"].as_array().unwrap().iter();
        lines.map(|line| line["key"].as_str().unwrap()).collect::<String>()
    };
    for (query, expected) in [
        ("sort=waiters", "cba"),
        ("sort=waiters&skip=1&most=1", "b"),
        ("sort=left", "bca"),
        ("sort=left&reverse=true", "acb"),
        ("sort=age", "cab"),
        ("reverse=true", "cba"),
        ("waiting=true", "bc"),
        ("text=WEB", "ac"),
        ("text=Z%C3%9CRICH", "a"),
        ("text=waiter-b", "b"),
        ("text=web&waiting=true", "c"),
        ("search=web", ""),
    ] {
        // On a busy machine, two holds may seem to be of the same age for a round.
        eventually(query, || (keys(query) == expected).then_some(()));
    }
    assert_eq!(gateway.get("/v1/lines?sort=fence").status, 422);
}

/// Many dashboards cost the store as much as one, and so the list may be a second old.
#[test]
fn a_page_of_lines_has_the_keys_that_were_searched_for() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    for key in ["a", "b-1", "B-2", "b-3", "c"] {
        gateway.take(key, 600_000);
    }
    let keys = |query: &str| {
        let page = gateway.get(&format!("/v1/lines?{query}")).body;
        let lines = page["lines"].as_array().unwrap().iter().map(|line| line["key"].clone());
        let keys: Vec<_> = lines.map(|key| key.as_str().unwrap().to_owned()).collect();
        (page["keys"].as_u64().unwrap(), page["found"].as_u64().unwrap(), keys.join(" "))
    };
    eventually("the list", || (keys("").0 == 5).then_some(()));
    assert_eq!(keys("search=b-"), (5, 3, "B-2 b-1 b-3".to_owned()));
    assert_eq!(keys("search=b&skip=1&most=1"), (5, 3, "b-1".to_owned()));
    assert_eq!(gateway.get("/v1/lines?most=x").status, 422);
    // The list of keys has the same pages.
    let page = gateway.get("/v1/locks?prefix=b&skip=1&most=1").body;
    assert_eq!(page, json!({ "found": 2, "keys": ["b-3"] }));
}
